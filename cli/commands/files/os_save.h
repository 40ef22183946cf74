/* cli/commands/files/os_save.h - writes one downloaded file with the user's own permissions.
 *
 * The bytes go to a locked temporary file next to the target, which is verified and then renamed. A later command
 * continues a temporary file that an interrupted command has left behind.
 */
#ifndef GN_CLI_COMMANDS_FILES_OS_SAVE_H
#define GN_CLI_COMMANDS_FILES_OS_SAVE_H

#include "storage/blob/blob_entry.h"

struct gn_save_target {
    char path[GN_BLOB_PATH_MAX + 1U]; /* An absolute path. */
    size_t
        root_len; /* Length of the fetched folder's path, which no symbolic link may leave, or 0 for a single file. */
    struct gn_id id;
    uint64_t size;   /* Size of the content, or UINT64_MAX if it is not known yet. */
    bool folder;     /* The target is an empty folder. */
    uint32_t access; /* GN_BLOB_PRIVATE, GN_BLOB_PROTECTED or 0. */
    bool executable, overwrite;
};

/* Sets *present if the target already has the right content, and then applies its flags if `overwrite` is set. Returns
 * GN_E_EXISTS if another file is at the target and may not be replaced, GN_E_INVALID if the target is of a type that is
 * never replaced, and GN_E_REFUSED if a symbolic link leaves the fetched folder. Can also return a system error. */
GN_MUST_CHECK enum gn_err gn_os_save_check(bool *present, const struct gn_save_target *target);
/* Creates an empty folder and its parents. */
GN_MUST_CHECK enum gn_err gn_os_save_folder(const struct gn_save_target *target);

struct gn_save {
    const struct gn_save_target *target;
    int folder, fd;
    char name[GN_ID_TEXT_LEN + 32];
    uint64_t length; /* The number of bytes in the temporary file. */
};
/* Opens the temporary file. Borrows `target`. Returns GN_E_LOCKED if another command is writing the same file. Call
 * gn_os_save_close even after an error. */
GN_MUST_CHECK enum gn_err gn_os_save_open(struct gn_save *s, const struct gn_save_target *target);
GN_MUST_CHECK enum gn_err gn_os_save_write(struct gn_save *s, struct gn_slice bytes);
/* Moves the file to its target. Returns GN_E_CORRUPT if the content is wrong, or GN_E_EXISTS as gn_os_save_check does.
 * The files of a folder are durable only after gn_os_save_sync. */
GN_MUST_CHECK enum gn_err gn_os_save_finish(struct gn_save *s);
/* Closes the file. An unfinished temporary file is deleted, unless `resumable` is true and it contains data. */
void gn_os_save_close(struct gn_save *s, bool resumable);
/* Syncs the file system that contains the folder `path`. */
GN_MUST_CHECK enum gn_err gn_os_save_sync(const char *path);
/* Copies the file `source` to the target if it has the right content. Returns true if the target is now complete. */
bool gn_os_save_reuse(const struct gn_save_target *target, const char *source);

#endif
