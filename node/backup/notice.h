/* node/backup/notice.h - reports the things that a backup or a restore had to leave out. */
#ifndef GN_NODE_BACKUP_NOTICE_H
#define GN_NODE_BACKUP_NOTICE_H

/* `say` receives a sentence that may contain unescaped file names. */
struct gn_backup_notices {
    void (*say)(void *data, const char *text);
    void *data;
};

/* Formats a notice and passes it on. Does nothing if `to` is NULL. */
__attribute__((format(printf, 2, 3))) void gn_backup_notice(const struct gn_backup_notices *to, const char *format,
                                                            ...);

#endif
