/* cli/code/resume.c - creates, locks and deletes the cache folder of a destination. */
#include "cli/code/resume.h"

#include <fcntl.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/os_file.h"
#include "base/os_io.h"
#include "base/os_remove.h"
#include "base/os_replace.h"
#include "cli/code/temp_node.h"

#define MARKERS "unfinished"
#define MARKER_MAX (sizeof MARKERS + GN_ID_TEXT_LEN + 1U)
#define OPEN_TRIES 3U
#define JOURNAL_FORMAT 1
#define JOURNAL_PATH_MAX (PATH_MAX + MARKER_MAX + 8U)

/* Writes the hash of `text` in base32. `key` may be NULL. */
static void print_digest(char out[GN_ID_TEXT_LEN + 1U], const char *text, const struct gn_id *key)
{
    struct gn_id digest;
    (void)crypto_generichash(digest.b, sizeof digest.b, (const uint8_t *)text, strlen(text), key ? key->b : NULL,
                             key ? sizeof key->b : 0);
    gn_id_print(out, &digest);
}

void gn_resume_open(struct gn_resume *r, const char *destination)
{
    char digest[GN_ID_TEXT_LEN + 1U], cache[PATH_MAX];
    struct stat st;
    r->fd = -1;
    if (gn_datadir_cache(cache) || sodium_init() < 0)
        return;
    print_digest(digest, destination, NULL);
    const int len = snprintf(r->path, sizeof r->path, "%s/receive-%.16s", cache, digest);
    /* Another process may delete the folder before this process has locked it. */
    for (unsigned i = 0; i < OPEN_TRIES && len < PATH_MAX && gn_os_file_mkdirs(r->path, 0700) == GN_OK; i++) {
        const int fd = open(r->path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        if (fd < 0)
            continue;
        if (flock(fd, LOCK_SH) == 0 && fstat(fd, &st) == 0 && st.st_nlink > 0 && access(r->path, W_OK) == 0) {
            r->fd = fd;
            return;
        }
        (void)close(fd);
    }
}

static void marker_name(char out[MARKER_MAX], const struct gn_file_link *item)
{
    memcpy(out, MARKERS "/", sizeof MARKERS);
    print_digest(out + sizeof MARKERS, item->file_name, &item->root);
}

bool gn_resume_has(const struct gn_resume *r, const struct gn_file_link *item)
{
    char name[MARKER_MAX];
    marker_name(name, item);
    return r->fd >= 0 && faccessat(r->fd, name, F_OK, 0) == 0;
}

void gn_resume_mark(const struct gn_resume *r, const struct gn_file_link *item, bool unfinished)
{
    char name[MARKER_MAX];
    marker_name(name, item);
    if (r->fd >= 0 && unfinished) {
        (void)mkdirat(r->fd, MARKERS, 0700);
        (void)mknodat(r->fd, name, S_IFREG | 0600, 0);
    } else if (r->fd >= 0) {
        (void)unlinkat(r->fd, name, 0);
    }
}

static void journal_path(char out[JOURNAL_PATH_MAX], const struct gn_resume *r, const struct gn_file_link *item)
{
    char digest[GN_ID_TEXT_LEN + 1U];
    print_digest(digest, item->file_name, NULL);
    (void)snprintf(out, JOURNAL_PATH_MAX, "%s/" MARKERS "/%s.json", r->path, digest);
}

json_t *gn_resume_load_journal(const struct gn_resume *r, const struct gn_file_link *item)
{
    char path[JOURNAL_PATH_MAX];
    if (r->fd < 0)
        return NULL;
    journal_path(path, r, item);
    json_t *file = json_load_file(path, 0, NULL), *journal = json_object_get(file, "entries");
    const bool valid = json_integer_value(json_object_get(file, "format")) == JOURNAL_FORMAT && json_is_object(journal);
    journal = valid ? json_incref(journal) : NULL;
    json_decref(file);
    return journal;
}

/* `name` is relative to the folder. */
static void write_journal(const struct gn_resume *r, const char *name, const char *text)
{
    struct gn_os_replacement fresh;
    (void)mkdirat(r->fd, MARKERS, 0700);
    /* The temporary file is outside MARKERS, where the file of a killed process would keep the folder forever. */
    if (gn_os_replace_begin(&fresh, r->fd, "journal", 0600))
        return;
    /* A sync would delay every item of a transfer, and a lost journal only prevents a resume. */
    if (gn_os_io_write(fresh.fd, text, strlen(text)) == GN_OK)
        (void)!gn_os_replace_commit(&fresh, name, GN_OS_REPLACE_UNSYNCED);
    else
        gn_os_replace_discard(&fresh);
}

void gn_resume_save_journal(const struct gn_resume *r, const struct gn_file_link *item, json_t *journal)
{
    char path[JOURNAL_PATH_MAX];
    if (r->fd < 0)
        return;
    journal_path(path, r, item);
    if (!journal) {
        (void)unlink(path);
        return;
    }
    json_t *file = json_pack("{s:i,s:O}", "format", JOURNAL_FORMAT, "entries", journal);
    char *text = file ? json_dumps(file, JSON_COMPACT) : NULL;
    if (text)
        write_journal(r, path + strlen(r->path) + 1U, text);
    free(text);
    json_decref(file);
}

void gn_resume_close(struct gn_resume *r)
{
    if (r->fd < 0)
        return;
    if (flock(r->fd, LOCK_EX | LOCK_NB) == 0 &&
        (unlinkat(r->fd, MARKERS, AT_REMOVEDIR) == 0 || faccessat(r->fd, MARKERS, F_OK, 0) != 0))
        gn_os_remove_tree(r->path);
    (void)close(r->fd);
    r->fd = -1;
}
