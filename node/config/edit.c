/* node/config/edit.c - rewrites one line of a configuration file, and parses the result before it replaces the file. */
#include "node/config/edit.h"

#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/os_file.h"
#include "base/plain.h"

#define FILE_MAX ((size_t)1 << 20U)

struct edit {
    char path[PATH_MAX];
    enum gn_config_key key;
    const char *value;
    uint8_t *text; /* The old file, or NULL if it does not exist. */
    size_t len;
    struct gn_config old;
    char first_error[GN_CONF_WHY_MAX]; /* The first message of the parser, or an empty string. */
};

static enum gn_err parse(struct edit *e, struct gn_config *out, const void *text, size_t len)
{
    char *report = NULL;
    size_t report_len = 0;
    enum gn_err err = gn_config_init(out);
    FILE *errors = err ? NULL : open_memstream(&report, &report_len);
    if (!errors)
        return GN_E_NO_MEMORY;
    err = gn_config_read_text(out, e->path, text, len, errors);
    if (fclose(errors) == 0)
        (void)snprintf(e->first_error, sizeof e->first_error, "%.*s", (int)strcspn(report, "\n"), report);
    free(report);
    return err;
}

static bool starts_section(const char *line, const char *section)
{
    const size_t len = strlen(section);
    line += strspn(line, " \t");
    if (*line != '[')
        return false;
    line += 1 + strspn(line + 1, " \t");
    return strncasecmp(line, section, len) == 0 && line[len + strspn(line + len, " \t")] == ']';
}

/* Prints the line of a setting with a new value. The spelling of the name and a trailing comment are kept. */
static void print_changed_line(FILE *out, const char *line, const char *value)
{
    size_t start = strcspn(line, "=:\n");
    if (line[start] == '=' || line[start] == ':')
        start += 1 + strspn(line + start + 1, " \t");
    size_t end = start + strcspn(line + start, "#;\n");
    while (end > start && (line[end - 1] == ' ' || line[end - 1] == '\t'))
        end--;
    const char *gap = line[end] == '#' || line[end] == ';' ? " " : "";
    (void)fprintf(out, "%.*s%s%s%.*s\n", (int)start, line, value, gap, (int)strcspn(line + end, "\n"), line + end);
}

/* A setting that the file does not have is added at the start of its section, or in a new section at the end. */
static void print_new_file(FILE *out, const struct edit *e)
{
    const struct gn_config_row *row = gn_config_row(e->key);
    const unsigned old_line = e->old.values[e->key].line;
    bool is_missing = old_line == 0;
    unsigned number = 1;
    for (const char *line = (const char *)e->text; line && *line; number++) {
        const size_t len = strcspn(line, "\n");
        if (number == old_line)
            print_changed_line(out, line, e->value);
        else
            (void)fprintf(out, "%.*s\n", (int)len, line);
        if (is_missing && starts_section(line, row->section)) {
            (void)fprintf(out, "%s = %s\n", row->name, e->value);
            is_missing = false;
        }
        line += len + (line[len] == '\n');
    }
    if (is_missing)
        (void)fprintf(out, "%s[%s]\n%s = %s\n", e->len > 0 ? "\n" : "", row->section, row->name, e->value);
}

/* Returns true if `text` is valid, has the new value, and changes no other setting. */
static bool is_edit_correct(struct edit *e, const char *text, size_t len)
{
    char why[GN_CONF_WHY_MAX];
    struct gn_config edited = {0};
    bool correct = parse(e, &edited, text, len) == GN_OK &&
                   gn_config_set(&e->old, why, e->key, e->value, GN_CONF_FROM_FLAG) == GN_OK;
    for (unsigned key = 0; correct && key < GN_CONF_KEYS; key++)
        correct = gn_config_is_same(&edited, &e->old, (enum gn_config_key)key);
    gn_config_fini(&edited);
    return correct;
}

static enum gn_err read_old_file(struct edit *e)
{
    enum gn_err err = gn_os_file_read(gn_alloc_default(), &e->text, &e->len, e->path, FILE_MAX);
    if (err == GN_E_NOT_FOUND)
        return gn_config_init(&e->old);
    if (err == GN_E_INVALID)
        (void)snprintf(e->first_error, sizeof e->first_error, "it is not a regular file");
    /* A rename could replace a write-protected file, but its owner does not want it to change. */
    if (!err && access(e->path, W_OK) != 0)
        err = gn_err_from_errno(errno);
    if (!err)
        err = gn_plain_lines(gn_alloc_default(), &e->text, &e->len);
    return err ? err : parse(e, &e->old, e->text, e->len);
}

static enum gn_err write_new_file(struct edit *e)
{
    char *text = NULL;
    size_t len = 0;
    struct stat st;
    FILE *out = open_memstream(&text, &len);
    if (out)
        print_new_file(out, e);
    enum gn_err err = out && fclose(out) == 0 ? GN_OK : GN_E_NO_MEMORY;
    if (!err && !is_edit_correct(e, text, len)) {
        (void)snprintf(e->first_error, sizeof e->first_error, "the file has a layout that must be edited by hand");
        err = GN_E_INVALID;
    }
    if (!err)
        err = gn_os_file_write(e->path, text, len, stat(e->path, &st) == 0 ? st.st_mode & 0777U : 0600U);
    free(text);
    return err;
}

enum gn_err gn_config_edit(char why[GN_CONF_EDIT_WHY_MAX], const char *path, enum gn_config_key key, const char *value)
{
    struct edit e = {.key = key, .value = value};
    if (!realpath(path, e.path))
        (void)snprintf(e.path, sizeof e.path, "%s", path);
    enum gn_err err = read_old_file(&e);
    if (!err)
        err = write_new_file(&e);
    if (err)
        (void)snprintf(why, GN_CONF_EDIT_WHY_MAX, "cannot save the setting in %.200s: %s", path,
                       e.first_error[0] ? e.first_error : gn_err_text(err));
    gn_alloc_free(gn_alloc_default(), e.text);
    gn_config_fini(&e.old);
    return err;
}
