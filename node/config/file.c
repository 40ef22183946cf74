/* node/config/file.c - parses the configuration file, and reports every invalid line with a suggested fix. */
#include "node/config/file.h"

#include <ctype.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/edit_distance.h"
#include "base/ini.h"
#include "base/plain.h"
#include "base/utf8.h"

/* Maximum size of the configuration file in bytes. A realistic file is a few thousand bytes long. */
#define FILE_MAX ((size_t)1 << 20)
#define NAME_SHOWN 64
/* Buffer size for one value. It exceeds the longest valid path, so that an overlong value is reported instead of
 * truncated. */
#define VALUE_LEN_MAX 4200U

struct parser {
    struct gn_config *config;
    FILE *errors;
    const char *path;
    unsigned line, error_count;
    char section[NAME_SHOWN + 1];
    /* The repeatable setting to which indented lines add values, or GN_CONF_KEYS if there is none. */
    enum gn_config_key last;
    unsigned valueless_line; /* Line number of the setting `last` if it has no value yet, and 0 otherwise. */
    bool no_memory;
    const struct gn_config_observer *observer; /* May be NULL. */
};

static void report_line(struct parser *r, const char *what, const char *detail)
{
    r->error_count++;
    (void)fprintf(r->errors, "%s:%u: %s%s\n", r->path, r->line, what, detail);
}

/* ---- Paths ----------------------------------------------------------------------------------------------------- */

enum gn_err gn_config_resolve_path(char out[GN_CONF_PATH_MAX], const char *from, const char *path)
{
    const char *home = getenv("HOME"), *slash = from ? strrchr(from, '/') : NULL;
    char here[GN_CONF_PATH_MAX] = "";
    int n;
    if (from && from[0] != '/' && !getcwd(here, sizeof here))
        return GN_E_NOT_FOUND;
    if (path[0] == '~' && (path[1] == '/' || path[1] == '\0')) {
        if (!home || !*home)
            return GN_E_INVALID;
        n = snprintf(out, GN_CONF_PATH_MAX, "%s%s", home, path + 1);
    } else if (path[0] != '/' && from) {
        n = snprintf(out, GN_CONF_PATH_MAX, "%s%s%.*s%s", here, *here ? "/" : "", slash ? (int)(slash - from + 1) : 0,
                     from, path);
    } else {
        n = snprintf(out, GN_CONF_PATH_MAX, "%s", path);
    }
    return n >= 0 && (unsigned)n < GN_CONF_PATH_MAX ? GN_OK : GN_E_LIMIT;
}

/* Returns true if the relative path `text` exists in the current folder but its resolved form `path` does not. Such
 * a path is used as written, so that setups that rely on the current folder keep working. */
static bool exists_only_in_cwd(const char *path, const char *text)
{
    return text[0] != '/' && text[0] != '~' && access(path, F_OK) != 0 && access(text, F_OK) == 0;
}

/* ---- Values ---------------------------------------------------------------------------------------------------- */

static void set_value(struct parser *r, enum gn_config_key key, const char *text)
{
    char why[GN_CONF_WHY_MAX], label[160], path[GN_CONF_PATH_MAX];
    const struct gn_config_row *row = gn_config_row(key);
    if (row->type == GN_CONF_PATH && *text && strlen(text) <= row->max) {
        if (gn_config_resolve_path(path, r->path, text)) {
            report_line(r, row->name, ": cannot resolve the path. Use a shorter, absolute path");
            return;
        }
        if (!exists_only_in_cwd(path, text))
            text = path;
    } else if (row->type != GN_CONF_PATH && !gn_utf8_is_valid((const uint8_t *)text, strlen(text))) {
        report_line(r, row->name, ": the value is not valid UTF-8. Save the file as UTF-8");
        return;
    }
    enum gn_err err = gn_config_set(r->config, why, key, text, GN_CONF_FROM_FILE);
    if (err == GN_E_NO_MEMORY) {
        r->no_memory = true;
    } else if (err) {
        (void)snprintf(label, sizeof label, "%s: ", row->name);
        report_line(r, label, why);
    }
}

static bool is_address_type(enum gn_config_type type)
{
    return type == GN_CONF_ADDR || type == GN_CONF_HOST || type == GN_CONF_PEER;
}

/* Returns true for a repeatable address setting, where users often put several values on one line by mistake. */
static bool is_address_row(const struct gn_config_row *row)
{
    return row->repeatable && is_address_type(row->type);
}

/* Returns true if `text` contains a comment or variable in the syntax of a different file format. If such text were
 * accepted as part of a network name, the node would silently join a different network. */
static bool looks_like_foreign_syntax(const char *text)
{
    return strchr("=>$%", text[0]) ? *text != '\0' : strstr(text, " //") || strstr(text, " --") || strstr(text, "/*");
}

static void notify_observer(const struct parser *r, enum gn_config_key key, const char *value, bool has_name)
{
    if (r->observer && r->observer->on_line)
        r->observer->on_line(r->observer->data, &(struct gn_config_line){key, r->line, value, has_name});
}

/* Returns a message if `value`, whose text is `text`, is probably not what its author meant. Otherwise returns NULL. */
static const char *find_slip(const struct gn_config_row *row, const struct gn_ini_value *value, const char *text)
{
    const bool is_bare = value->quotes == GN_INI_BARE;
    if (value->quotes == GN_INI_TRAILING)
        return ": unexpected text after the closing quotation mark. Write one value per line";
    if (is_address_row(row) && strpbrk(text, " \t,"))
        return ": expected one value per line. Repeat the setting for each value";
    if (row->type == GN_CONF_TEXT && is_bare && looks_like_foreign_syntax(text))
        return ": the value appears to include a comment or a variable. Start a comment with '#', or put the value in "
               "quotes";
    return NULL;
}

/* Returns `text` without the invisible characters at its ends, which come with a path that is copied from a dialog. */
static struct gn_slice trim_invisible(struct gn_slice text)
{
    size_t start = text.len, end = text.len;
    for (size_t at = 0; at < text.len;) {
        const struct gn_plain_char c = gn_plain_char_at(text, at);
        if (c.kind != GN_PLAIN_INVISIBLE) {
            start = start == text.len ? at : start;
            end = at + c.len;
        }
        at += c.len;
    }
    return gn_slice_of(text.data + start, end - start);
}

/* An address and a network's name are read as they look, because a hidden difference would lead to another host or to
 * another network. The inside of any other value is kept. */
static void copy_value(char out[VALUE_LEN_MAX], enum gn_config_key key, struct gn_slice text)
{
    text = trim_invisible(text);
    (void)snprintf(out, VALUE_LEN_MAX, "%.*s", (int)text.len, (const char *)text.data);
    if (key == GN_CONF_NETWORK || is_address_type(gn_config_row(key)->type))
        out[gn_plain_simplify((uint8_t *)out, strlen(out))] = '\0';
}

static void read_value(struct parser *r, enum gn_config_key key, struct gn_ini_value value, bool has_name)
{
    const struct gn_config_row *row = gn_config_row(key);
    char text[VALUE_LEN_MAX];
    copy_value(text, key, value.text);
    notify_observer(r, key, text, has_name);

    const char *slip = find_slip(row, &value, text);
    const bool awaits_values = row->repeatable && value.written.len == 0;
    if (value.quotes == GN_INI_UNCLOSED)
        report_line(r, "missing closing quotation mark", "");
    else if (slip)
        report_line(r, row->name, slip);
    else if (!awaits_values)
        set_value(r, key, text);
    r->last = row->repeatable ? key : GN_CONF_KEYS;
    r->valueless_line = awaits_values ? r->line : 0;
}

/* Ends the continuation lines of a repeatable setting, and reports an error if the setting got no value. */
static void end_values(struct parser *r)
{
    const unsigned line = r->line;
    if (r->valueless_line > 0) {
        r->line = r->valueless_line;
        set_value(r, r->last, "");
        r->line = line;
    }
    r->valueless_line = 0;
    r->last = GN_CONF_KEYS;
}

/* ---- Names ----------------------------------------------------------------------------------------------------- */

/* Reports an unknown setting, and suggests its correct section or a similar name. */
static void report_name(struct parser *r, const char *name)
{
    char label[160], hint[160] = " in this section";
    struct gn_similar similar = gn_similar_to(name);
    const char *home = NULL;
    for (size_t i = 0; i < GN_CONF_KEYS; i++) {
        const struct gn_config_row *row = gn_config_row((enum gn_config_key)i);
        if (strcmp(row->section, r->section) == 0)
            gn_similar_try(&similar, row->name);
        else if (!home && strcmp(row->name, name) == 0)
            home = row->section;
    }
    if (home)
        (void)snprintf(hint, sizeof hint, " in this section. It belongs in [%s]", home);
    else if (similar.best)
        (void)snprintf(hint, sizeof hint, " in this section. Did you mean '%s'?", similar.best);
    (void)snprintf(label, sizeof label, "unknown setting '%.64s'", name);
    report_line(r, label, hint);
}

static void report_no_section(struct parser *r, const char *name)
{
    char label[160];
    const char *home = "node";
    for (size_t i = GN_CONF_KEYS; i-- > 0;) /* If several sections have the name, the first one is suggested. */
        if (strcmp(gn_config_row((enum gn_config_key)i)->name, name) == 0)
            home = gn_config_row((enum gn_config_key)i)->section;
    (void)snprintf(label, sizeof label, "'%.64s' is not in a section. Add [%s] above it", name, home);
    report_line(r, label, "");
}

static void report_section(struct parser *r)
{
    char label[200];
    struct gn_similar similar = gn_similar_to(r->section);
    for (size_t i = 0; i < GN_CONF_KEYS; i++)
        gn_similar_try(&similar, gn_config_row((enum gn_config_key)i)->section);
    if (similar.best)
        (void)snprintf(label, sizeof label, "unknown section '%.64s'. Did you mean [%s]?", r->section, similar.best);
    else
        (void)snprintf(
            label, sizeof label,
            "unknown section '%.64s': expected [node], [api], [log], [dht], [storage], [transport], [nat], [limits], "
            "[expose] or [forward]",
            r->section);
    report_line(r, label, "");
}

/* Compares setting names, ignoring case and treating '_' as '-'. */
static bool names_match(const char *text, const char *name)
{
    while (*text && (*text == '_' ? '-' : tolower((unsigned char)*text)) == *name) {
        text++;
        name++;
    }
    return *text == *name;
}

/* Returns the setting `name` of the current section. Reports an error and returns GN_CONF_KEYS if there is no such
 * setting. */
static enum gn_config_key find_setting(struct parser *r, const char *name)
{
    bool section_known = false;
    for (size_t i = 0; i < GN_CONF_KEYS; i++) {
        const struct gn_config_row *row = gn_config_row((enum gn_config_key)i);
        const bool here = strcmp(row->section, r->section) == 0;
        section_known = section_known || here;
        if (here && names_match(name, row->name))
            return (enum gn_config_key)i;
    }
    if (r->section[0] == '\0')
        report_no_section(r, name);
    else if (strpbrk(name, " \t"))
        report_line(r, "a setting name cannot contain a space", ". Is the '=' missing after the name?");
    else if (section_known)
        report_name(r, name);
    else
        report_section(r);
    return GN_CONF_KEYS;
}

/* ---- Lines ----------------------------------------------------------------------------------------------------- */

static void read_section(struct parser *r, struct gn_slice name)
{
    (void)snprintf(r->section, sizeof r->section, "%.*s", (int)name.len, (const char *)name.data);
    for (char *c = r->section; *c; c++)
        *c = (char)tolower((unsigned char)*c);
}

static void read_setting(struct parser *r, const struct gn_ini_line *line)
{
    char label[160], name[VALUE_LEN_MAX];
    (void)snprintf(name, sizeof name, "%.*s", (int)line->name.len, (const char *)line->name.data);
    enum gn_config_key key = find_setting(r, name);
    if (key == GN_CONF_KEYS && r->observer && r->observer->on_unknown)
        r->observer->on_unknown(r->observer->data, r->section, name, r->line);
    if (key == GN_CONF_KEYS)
        return;
    struct gn_config_value *v = &r->config->values[key];
    if (v->line > 0 && !gn_config_row(key)->repeatable) {
        (void)snprintf(label, sizeof label, "%s is already set on line %u", gn_config_row(key)->name, v->line);
        report_line(r, label, ". Remove one of the two lines");
        notify_observer(r, key, "", true);
        return;
    }
    v->line = r->line;
    read_value(r, key, line->value, true);
}

static void read_line(struct parser *r, const struct gn_ini_line *line)
{
    if (line->kind == GN_INI_EMPTY)
        return;
    if (line->may_continue && r->last != GN_CONF_KEYS) {
        read_value(r, r->last, gn_ini_value_of(line->whole), false);
        return;
    }
    end_values(r);
    if (line->kind == GN_INI_SECTION)
        read_section(r, line->name);
    else if (line->kind == GN_INI_SETTING)
        read_setting(r, line);
    else
        report_line(r, "expected [section] or name = value", "");
}

/* ---- The file -------------------------------------------------------------------------------------------------- */

/* Reads a whole file, which may be a pipe, into a NUL-terminated buffer that the caller frees. */
static enum gn_err read_all(uint8_t **text, size_t *len, const char *path)
{
    FILE *file = fopen(path, "re");
    if (!file)
        return gn_err_from_errno(errno);
    *text = gn_alloc_zeroed(gn_alloc_default(), FILE_MAX + 1U, 1);
    *len = *text ? fread(*text, 1, FILE_MAX + 1U, file) : 0;
    enum gn_err err = !*text ? GN_E_NO_MEMORY : ferror(file) ? GN_E_IO : *len > FILE_MAX ? GN_E_LIMIT : GN_OK;
    (void)fclose(file);
    return err;
}

/* Parses `text` and frees it. The buffer must have space for a NUL byte after `len` bytes. */
static enum gn_err read_lines(struct parser *r, uint8_t *text, size_t len)
{
    struct gn_plain_error fault = {0};
    struct gn_ini_line line;
    enum gn_err err = gn_plain_lines(gn_alloc_default(), &text, &len, &fault);
    if (err == GN_E_MALFORMED) {
        r->line = fault.line;
        report_line(r, fault.cause, "");
        err = GN_E_INVALID;
    }
    for (struct gn_slice rest = gn_slice_of(text, len); !err && gn_ini_next(&line, &rest);) {
        r->line++;
        read_line(r, &line);
    }
    end_values(r);
    gn_alloc_free(gn_alloc_default(), text);
    if (r->no_memory)
        return GN_E_NO_MEMORY;
    return err ? err : r->error_count ? GN_E_INVALID : GN_OK;
}

enum gn_err gn_config_read_text(struct gn_config *c, const char *path, const void *text, size_t len, FILE *errors)
{
    return gn_config_scan_text(c, path, text, len, errors, NULL);
}

enum gn_err gn_config_scan_text(struct gn_config *c, const char *path, const void *text, size_t len, FILE *errors,
                                const struct gn_config_observer *observer)
{
    struct parser r = {.config = c, .errors = errors, .path = path, .last = GN_CONF_KEYS, .observer = observer};
    uint8_t *copy = gn_alloc_zeroed(gn_alloc_default(), len + 1U, 1);
    if (!copy)
        return GN_E_NO_MEMORY;
    if (len > 0)
        memcpy(copy, text, len);
    return read_lines(&r, copy, len);
}

enum gn_err gn_config_read_file(struct gn_config *c, const char *path, FILE *errors)
{
    struct parser r = {.config = c, .errors = errors, .path = path, .last = GN_CONF_KEYS};
    uint8_t *text = NULL;
    size_t len = 0;
    enum gn_err err = read_all(&text, &len, path);
    free(c->file);
    c->file = strdup(path); /* The node needs the path to reload its settings. */
    if (!err)
        return read_lines(&r, text, len);
    gn_alloc_free(gn_alloc_default(), text);
    return err;
}
