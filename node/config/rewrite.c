/* node/config/rewrite.c - rewrites the lines of one setting in the text of a configuration file. */
#include "node/config/rewrite.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/ini.h"
#include "node/config/file.h"

#define LINES_MAX 1024U

/* The lines of one setting, in the order of the file. */
struct lines {
    enum gn_config_key key;
    struct line {
        unsigned number;
        char *value;
        bool has_name, stays;
    } at[LINES_MAX];
    size_t len;
    enum gn_err err;
};

struct rewrite {
    const struct gn_config_change *change;
    struct lines old, result;
    const char *added[LINES_MAX];
    size_t added_len, printed; /* `printed` counts the values of `added` that are already in the output. */
    FILE *out;
    bool can_continue; /* True if an indented value would now belong to the setting. */
};

static void on_line(void *data, const struct gn_config_line *line)
{
    struct lines *l = data;
    if (line->key != l->key || l->err)
        return;
    char *value = l->len < LINES_MAX ? strdup(line->value) : NULL;
    if (value)
        l->at[l->len++] = (struct line){.number = line->number, .value = value, .has_name = line->has_name};
    else
        l->err = l->len < LINES_MAX ? GN_E_NO_MEMORY : GN_E_LIMIT;
}

/* Errors in the file are ignored here, so that an edit can repair the setting. */
static enum gn_err scan_lines(const char *text, const struct gn_config_observer *observer)
{
    struct gn_config config;
    char *report = NULL;
    size_t report_len = 0;
    enum gn_err err = gn_config_init(&config);
    FILE *errors = err ? NULL : open_memstream(&report, &report_len);
    if (errors) {
        err = gn_config_scan_text(&config, "/", text, strlen(text), errors, observer);
        (void)fclose(errors);
    }
    free(report);
    gn_config_fini(&config);
    return !errors || err == GN_E_NO_MEMORY ? GN_E_NO_MEMORY : GN_OK;
}

static enum gn_err find_lines(struct lines *out, const char *text, enum gn_config_key key)
{
    out->key = key;
    const enum gn_err err = scan_lines(text, &(struct gn_config_observer){.on_line = on_line, .data = out});
    return err ? err : out->err;
}

static bool has_value(const struct lines *l, const char *value, bool must_stay)
{
    for (size_t i = 0; i < l->len; i++)
        if ((l->at[i].stays || !must_stay) && strcmp(l->at[i].value, value) == 0)
            return true;
    return false;
}

/* Decides which lines stay, and which values are added. */
static void plan(struct rewrite *r, void *data)
{
    const struct gn_config_change *c = r->change;
    for (size_t i = 0; i < r->old.len; i++)
        r->old.at[i].stays = c->keeps && *r->old.at[i].value && c->keeps(data, r->old.at[i].value);
    for (size_t i = 1; i < r->old.len; i++) /* A name without a value stays if its first indented value stays. */
        if (r->old.at[i].stays && !r->old.at[i].has_name && !*r->old.at[i - 1].value)
            r->old.at[i - 1].stays = true;
    for (size_t i = 0; i < c->len; i++) {
        bool is_new = !has_value(&r->old, c->values[i], true);
        for (size_t k = 0; is_new && k < i; k++)
            is_new = strcmp(c->values[k], c->values[i]) != 0;
        if (is_new)
            r->added[r->added_len++] = c->values[i];
    }
}

static bool starts_section(const struct gn_ini_line *line, const char *section)
{
    return line->kind == GN_INI_SECTION && line->name.len == strlen(section) &&
           strncasecmp((const char *)line->name.data, section, line->name.len) == 0;
}

static void print_slice(FILE *out, const char *before, struct gn_slice text, const char *after)
{
    (void)fprintf(out, "%s%.*s%s", before, (int)text.len, (const char *)text.data, after);
}

static void print_value(FILE *out, const char *value)
{
    const bool plain = *value && !strchr(" \"'=>$%", *value) && (*value & 0x80) == 0 && !strpbrk(value, "#;*") &&
                       !*gn_ini_mark_for(value) && !strstr(value, " //") && !strstr(value, " --");
    const char *mark = plain ? "" : strchr(value, '"') ? "'" : "\"";
    (void)fprintf(out, "%s%s%s", mark, value, mark);
}

static void print_remaining_values(struct rewrite *r)
{
    for (; r->printed < r->added_len; r->can_continue = true) {
        (void)fprintf(r->out, "%s = ", gn_config_row(r->change->key)->name);
        print_value(r->out, r->added[r->printed++]);
        (void)fputc('\n', r->out);
    }
}

/* Keeps, replaces or removes the value of a line. The spelling of the name and a trailing comment are kept. */
static void print_line(struct rewrite *r, const struct gn_ini_line *parsed, const struct line *line)
{
    const struct gn_slice whole = parsed->whole;
    const struct gn_ini_value old = line->has_name ? parsed->value : gn_ini_value_of(whole);
    const struct gn_slice before = gn_slice_of(whole.data, (size_t)(old.written.data - whole.data));
    const struct gn_slice after =
        gn_slice_of(old.written.data + old.written.len, whole.len - before.len - old.written.len);
    const bool is_list_head = !*line->value && gn_config_row(r->change->key)->repeatable;
    if (!line->stays && (is_list_head || r->printed == r->added_len || r->change->comments_out)) {
        if (r->change->comments_out)
            print_slice(r->out, "# ", whole, "\n");
        else if (old.comment.len > 0)
            print_slice(r->out, "", old.comment, "\n");
        r->can_continue = r->can_continue && !line->has_name;
        return;
    }
    const char *value = line->stays ? line->value : r->added[r->printed++];
    if (line->has_name || (r->can_continue && !strchr(value, '=')))
        print_slice(r->out, "", before, "");
    else
        (void)fprintf(r->out, "%s = ", gn_config_row(r->change->key)->name);
    if (line->stays)
        print_slice(r->out, "", old.written, "");
    else
        print_value(r->out, value);
    const bool touches_comment = old.comment.len > 0 && old.comment.data == after.data;
    print_slice(r->out, touches_comment ? " " : "", after, "\n");
    r->can_continue = true;
}

/* A setting that the file does not have is added at the start of its section, or in a new section at the end. */
static void print_file(struct rewrite *r, const char *text)
{
    const char *section = gn_config_row(r->change->key)->section;
    size_t next = 0;
    unsigned number = 1;
    struct gn_ini_line line;
    for (struct gn_slice rest = gn_slice_str(text); gn_ini_next(&line, &rest); number++) {
        const bool is_setting = next < r->old.len && r->old.at[next].number == number;
        if (is_setting)
            print_line(r, &line, &r->old.at[next++]);
        else
            print_slice(r->out, "", line.whole, "\n");
        if (r->old.len > 0 ? is_setting && next == r->old.len : starts_section(&line, section))
            print_remaining_values(r);
    }
    if (r->printed < r->added_len)
        (void)fprintf(r->out, "%s[%s]\n", *text ? "\n" : "", section);
    print_remaining_values(r);
}

static bool has_intended_values(const struct rewrite *r)
{
    size_t expected = r->added_len;
    for (size_t i = 0; i < r->old.len; i++)
        expected += r->old.at[i].stays;
    for (size_t i = 0; i < r->added_len; i++)
        if (!has_value(&r->result, r->added[i], false))
            return false;
    return r->result.len == expected;
}

enum gn_err gn_config_rewrite(char **out, const char *text, const struct gn_config_change *change, void *data)
{
    size_t len = 0;
    *out = NULL;
    struct rewrite *r = calloc(1, sizeof *r);
    if (!r)
        return GN_E_NO_MEMORY;
    r->change = change;
    enum gn_err err = change->len > LINES_MAX ? GN_E_LIMIT : find_lines(&r->old, text, change->key);
    r->out = err ? NULL : open_memstream(out, &len);
    if (r->out) {
        plan(r, data);
        print_file(r, text);
    }
    if (!err)
        err = r->out && fclose(r->out) == 0 ? find_lines(&r->result, *out, change->key) : GN_E_NO_MEMORY;
    if (!err && !has_intended_values(r))
        err = GN_E_INVALID;
    for (size_t i = 0; i < LINES_MAX; i++) {
        free(r->old.at[i].value);
        free(r->result.at[i].value);
    }
    free(r);
    return err;
}

/* ---- Unknown settings ---- */

struct removal {
    const char *name;
    unsigned numbers[LINES_MAX];
    size_t len;
};

static void on_unknown_line(void *data, const char *section, const char *name, unsigned number)
{
    struct removal *r = data;
    const size_t len = strlen(section);
    const bool has_section = strncasecmp(r->name, section, len) == 0 && r->name[len] == '.';
    if (r->len < LINES_MAX && strcasecmp(has_section ? r->name + len + 1 : r->name, name) == 0)
        r->numbers[r->len++] = number;
}

enum gn_err gn_config_remove_unknown(char **out, const char *text, const char *name)
{
    struct removal r = {.name = name};
    size_t out_len = 0, next = 0;
    unsigned number = 1;
    bool removes = false;
    *out = NULL;
    const enum gn_err err = scan_lines(text, &(struct gn_config_observer){.on_unknown = on_unknown_line, .data = &r});
    if (err || r.len == 0)
        return err ? err : GN_E_NOT_FOUND;
    FILE *file = open_memstream(out, &out_len);
    struct gn_ini_line line;
    for (struct gn_slice rest = gn_slice_str(text); file && gn_ini_next(&line, &rest); number++) {
        const bool is_comment = line.kind == GN_INI_EMPTY;
        const bool is_named = next < r.len && r.numbers[next] == number;
        next += is_named;
        /* Indented values are removed with their name, because they would otherwise join the preceding setting. */
        removes = is_named || (removes && (is_comment || (line.may_continue && line.kind != GN_INI_SECTION)));
        if (!removes || is_comment)
            print_slice(file, "", line.whole, "\n");
    }
    return file && fclose(file) == 0 ? GN_OK : GN_E_NO_MEMORY;
}
