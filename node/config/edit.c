/* node/config/edit.c - replaces a configuration file with an edited version, after parsing that version. */
#include "node/config/edit.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/os_file.h"
#include "base/os_owned.h"
#include "base/plain.h"
#include "node/config/rewrite.h"
#include "node/config/validate.h"

#define FILE_MAX ((size_t)1 << 20U)
#define LINKS_MAX 16U
#define LOCK_TRIES 500U
#define LOCK_RETRY_US 10000U
#define UNSUPPORTED_LAYOUT "the file has a layout that must be edited by hand"

struct editor {
    const struct gn_config_edit *edit;
    const char *path;
    char target[PATH_MAX], folder[PATH_MAX]; /* The file after following symbolic links, and its folder. */
    int folder_fd;
    uid_t link_owner;  /* The user other than root who owns one of those links, or 0. */
    uint8_t *original; /* The bytes of the old file, or NULL if it does not exist. */
    size_t original_len;
    char *text; /* The text with the changes so far. */
    struct gn_config old, edited;
    char old_error[GN_CONF_WHY_MAX]; /* The parser's first message about the old file, or an empty string. */
    size_t old_errors;               /* The number of errors in the old file. */
    char cause[GN_WHY_MAX];
};

static enum gn_err parse(const struct editor *e, struct gn_config *out, char first_error[GN_CONF_WHY_MAX],
                         size_t *count)
{
    char *report = NULL;
    size_t report_len = 0;
    enum gn_err err = gn_config_init(out);
    FILE *errors = err ? NULL : open_memstream(&report, &report_len);
    if (!errors)
        return GN_E_NO_MEMORY;
    err = gn_config_read_text(out, e->path, e->text, strlen(e->text), errors);
    if (fclose(errors) == 0)
        (void)snprintf(first_error, GN_CONF_WHY_MAX, "%.*s", (int)strcspn(report, "\n"), report);
    for (size_t i = 0; i < report_len; i++)
        *count += report[i] == '\n';
    free(report);
    return err;
}

/* Follows symbolic links, including a link whose target does not exist yet. */
static enum gn_err find_target(struct editor *e)
{
    char link[PATH_MAX];
    int len = snprintf(e->target, sizeof e->target, "%s%s", *e->path == '/' ? "" : "./", e->path);
    for (unsigned i = 0; i < LINKS_MAX && len > 0 && len < PATH_MAX; i++) {
        (void)snprintf(e->folder, sizeof e->folder, "%.*s", (int)(strrchr(e->target, '/') + 1 - e->target), e->target);
        struct stat st;
        const bool is_link = lstat(e->target, &st) == 0 && S_ISLNK(st.st_mode);
        const ssize_t link_len = is_link ? readlink(e->target, link, sizeof link) : 0;
        if (link_len <= 0)
            return GN_OK;
        e->link_owner = e->link_owner ? e->link_owner : st.st_uid;
        len = snprintf(e->target, sizeof e->target, "%s%.*s", *link == '/' ? "" : e->folder, (int)link_len, link);
    }
    return GN_E_LIMIT;
}

/* Locks the folder, because the file itself is replaced. A folder that cannot be locked at all is used unlocked. */
static enum gn_err lock_folder(struct editor *e)
{
    e->folder_fd = open(e->folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (e->folder_fd < 0)
        return gn_err_from_errno(errno);
    for (unsigned i = 0; i < LOCK_TRIES; i++) {
        if (flock(e->folder_fd, LOCK_EX | LOCK_NB) == 0 || errno != EWOULDBLOCK)
            return GN_OK;
        (void)usleep(LOCK_RETRY_US);
    }
    (void)snprintf(e->cause, sizeof e->cause, "another program has locked the file's folder");
    return GN_E_IN_USE;
}

/* Root follows a user's link only to valid settings, or into a folder of that user. */
static enum gn_err check_link_owner(struct editor *e)
{
    struct stat st;
    if (geteuid() != 0 || e->link_owner == 0 || (e->original && e->old_errors == 0) ||
        (fstat(e->folder_fd, &st) == 0 && st.st_uid == e->link_owner))
        return GN_OK;
    (void)snprintf(e->cause, sizeof e->cause,
                   "root does not follow another user's symbolic link to %.200s. Name that file with --config",
                   e->target);
    return GN_E_REFUSED;
}

/* Sets e->text to the old file as UTF-8 with LF line endings. */
static enum gn_err normalise(struct editor *e)
{
    size_t len = e->original_len;
    uint8_t *copy = gn_alloc_zeroed(gn_alloc_default(), len + 1U, 1);
    if (!copy)
        return GN_E_NO_MEMORY;
    if (e->original)
        memcpy(copy, e->original, len);
    struct gn_plain_error fault = {0};
    enum gn_err err = gn_plain_lines(gn_alloc_default(), &copy, &len, &fault);
    if (err == GN_E_MALFORMED) {
        (void)snprintf(e->cause, sizeof e->cause, "line %u: %s", fault.line, fault.cause);
        err = GN_E_INVALID;
    }
    e->text = err ? NULL : strndup((const char *)copy, len);
    gn_alloc_free(gn_alloc_default(), copy);
    return err || e->text ? err : GN_E_NO_MEMORY;
}

static enum gn_err read_old_file(struct editor *e)
{
    enum gn_err err = gn_os_file_read(gn_alloc_default(), &e->original, &e->original_len, e->target, FILE_MAX);
    if (err == GN_E_INVALID)
        (void)snprintf(e->cause, sizeof e->cause, "it is not a regular file");
    if (err && err != GN_E_NOT_FOUND)
        return err;
    /* A rename could replace a write-protected file, but its owner does not want it to change. */
    if ((!err && access(e->target, W_OK) != 0) || access(e->folder, W_OK) != 0)
        return gn_err_from_errno(errno);
    struct stat st;
    if (geteuid() != 0 && stat(e->target, &st) == 0 && st.st_uid != geteuid())
        return GN_E_PERMISSION; /* Only root can keep another user as the owner. */
    err = normalise(e);
    if (err)
        return err;
    err = parse(e, &e->old, e->old_error, &e->old_errors);
    return err == GN_E_INVALID ? GN_OK : err; /* The edit may repair the error. */
}

static bool has_side_effect(const struct editor *e, enum gn_config_key key)
{
    for (size_t i = 0; i < e->edit->len; i++)
        if (e->edit->changes[i].key == key)
            return false;
    const bool is_in_file = e->old.values[key].line > 0 || e->edited.values[key].line > 0;
    return is_in_file && !gn_config_is_same(&e->old, &e->edited, key);
}

/* A problem that the old file already had is not held against the edit. */
static enum gn_err check_start(struct editor *e)
{
    char before[GN_WHY_MAX] = "", after[GN_WHY_MAX] = "";
    if (gn_settings_check_start(after, &e->edited) == GN_OK ||
        (gn_settings_check_start(before, &e->old) && strcmp(before, after) == 0))
        return GN_OK;
    memcpy(e->cause, after, sizeof after);
    return GN_E_INVALID;
}

static enum gn_err apply_changes(struct editor *e)
{
    char error[GN_CONF_WHY_MAX] = "";
    size_t errors = 0;
    enum gn_err err = GN_OK;
    if (e->edit->unknown) {
        char *next = NULL;
        err = gn_config_remove_unknown(&next, e->text, e->edit->unknown);
        free(e->text);
        e->text = next;
    }
    for (size_t i = 0; !err && i < e->edit->len; i++) {
        char *next = NULL;
        err = gn_config_rewrite(&next, e->text, &e->edit->changes[i], e->edit->data);
        free(e->text);
        e->text = next;
    }
    if (!err)
        err = strlen(e->text) > FILE_MAX ? GN_E_LIMIT : parse(e, &e->edited, error, &errors);
    if (err == GN_E_INVALID && e->edit->remaining_error && errors > 0 && errors < e->old_errors) {
        memcpy(e->edit->remaining_error, error, sizeof error);
        err = GN_OK;
    }
    for (unsigned key = 0; !err && key < GN_CONF_KEYS; key++)
        if (has_side_effect(e, (enum gn_config_key)key))
            err = GN_E_INVALID;
    if (err == GN_E_INVALID)
        (void)snprintf(e->cause, sizeof e->cause, "%s",
                       *e->old_error ? e->old_error
                       : *error      ? error
                                     : UNSUPPORTED_LAYOUT);
    return err || !e->edit->validates ? err : check_start(e);
}

static enum gn_err replace_file(const struct editor *e, const void *data, size_t len)
{
    return gn_os_owned_write_at(e->folder_fd, e->target + strlen(e->folder), data, len, GN_OWNED_SETTINGS);
}

/* Converts e->text to CRLF line endings if the first line of the old file has one. */
static enum gn_err restore_line_endings(struct editor *e)
{
    const uint8_t *end = e->original ? memchr(e->original, '\n', e->original_len) : NULL;
    if (!end || !memchr(e->original, '\r', (size_t)(end - e->original)))
        return GN_OK;
    char *text = malloc(2U * strlen(e->text) + 1U);
    size_t len = 0;
    if (!text)
        return GN_E_NO_MEMORY;
    for (const char *p = e->text; *p; p++) {
        if (*p == '\n')
            text[len++] = '\r';
        text[len++] = *p;
    }
    text[len] = '\0';
    free(e->text);
    e->text = text;
    return len > FILE_MAX ? GN_E_LIMIT : GN_OK;
}

static enum gn_err write_new_file(struct editor *e)
{
    const size_t len = strlen(e->text);
    const bool is_same = len == e->original_len && (len == 0 || memcmp(e->text, e->original, len) == 0);
    enum gn_err err = is_same ? GN_OK : replace_file(e, e->text, len);
    if (err || !e->edit->confirm || e->edit->confirm(e->edit->data))
        return err;
    if (!is_same && e->original)
        err = replace_file(e, e->original, e->original_len);
    else if (!is_same && unlinkat(e->folder_fd, e->target + strlen(e->folder), 0) != 0)
        err = gn_err_from_errno(errno);
    if (err)
        (void)snprintf(e->cause, sizeof e->cause, "the refused value could not be removed again: %s", gn_err_text(err));
    return err ? err : GN_E_CANCELLED;
}

enum gn_err gn_config_edit_apply(char why[GN_CONF_EDIT_WHY_MAX], const char *path, const struct gn_config_edit *edit)
{
    struct editor e = {.edit = edit, .path = path, .folder_fd = -1};
    enum gn_err err = find_target(&e);
    if (!err)
        err = lock_folder(&e);
    if (!err)
        err = read_old_file(&e);
    if (!err)
        err = check_link_owner(&e);
    if (!err)
        err = apply_changes(&e);
    if (!err)
        err = restore_line_endings(&e);
    if (!err)
        err = write_new_file(&e);
    if (err)
        (void)snprintf(why, GN_CONF_EDIT_WHY_MAX, "cannot save the setting in %.150s: %.325s", path,
                       e.cause[0] ? e.cause : gn_err_text(err));
    if (e.folder_fd >= 0)
        (void)close(e.folder_fd);
    gn_alloc_free(gn_alloc_default(), e.original);
    free(e.text);
    gn_config_fini(&e.old);
    gn_config_fini(&e.edited);
    return err;
}

enum gn_err gn_config_edit(char why[GN_CONF_EDIT_WHY_MAX], const char *path, enum gn_config_key key, const char *value)
{
    const struct gn_config_change change = {.key = key, .values = &value, .len = 1};
    return gn_config_edit_apply(why, path, &(struct gn_config_edit){.changes = &change, .len = 1});
}
