/* node/files/share/exclude.c - validates the patterns of a share, and matches paths and the destinations of links. */
#include "node/files/share/exclude.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/utf8.h"
#include "overlay/folder/scan/ignore.h"

#define HOPS_MAX 40U /* The kernel follows no longer chain of symbolic links. */
#define PATTERN_SHOWN 80U

struct exclude_part {
    struct gn_folder_ignore rules;
    bool has_matched;
};

struct gn_files_exclude {
    const struct gn_alloc *alloc;
    unsigned references;
    size_t len;
    struct exclude_part parts[]; /* The text, followed by the single patterns. */
};

/* ---- life cycle ---- */

struct exclude_fault {
    unsigned line;
    const char *text;
};

static void keep_fault(void *data, unsigned line, const char *text)
{
    *(struct exclude_fault *)data = (struct exclude_fault){.line = line, .text = text};
}

static enum gn_err parse_part(struct gn_files_exclude *x, char problem[GN_FILES_EXCLUDE_PROBLEM], struct gn_slice input)
{
    const bool is_single = x->len > 0;
    struct gn_folder_ignore *rules = &x->parts[x->len++].rules;
    struct exclude_fault fault = {.line = 1};
    const enum gn_err err = gn_folder_ignore_parse(rules, x->alloc, input);
    if (err == GN_E_NO_MEMORY)
        return err;
    if (err)
        fault.text = "is not text";
    else if (is_single && rules->patterns.len == 0)
        fault.text = "is empty or a comment. Write a leading '#' as '\\#'";
    else if (is_single &&
             (memchr(input.data, '\n', input.len) || !gn_slice_eq(input, gn_slice_str((const char *)rules->text))))
        fault.text = "has a line break, a byte order mark or a control character";
    else if (gn_folder_ignore_faults(rules, 1, keep_fault, &fault) == 0)
        return GN_OK;
    if (is_single)
        (void)snprintf(problem, GN_FILES_EXCLUDE_PROBLEM, "the pattern '%.*s' %s",
                       (int)gn_utf8_cut(input.data, input.len, PATTERN_SHOWN), (const char *)input.data, fault.text);
    else
        (void)snprintf(problem, GN_FILES_EXCLUDE_PROBLEM, "line %u of the patterns %s", fault.line, fault.text);
    return GN_E_INVALID;
}

enum gn_err gn_files_exclude_new(struct gn_files_exclude **out, char problem[GN_FILES_EXCLUDE_PROBLEM],
                                 const struct gn_alloc *alloc, struct gn_slice text, const struct gn_slice *patterns,
                                 size_t len)
{
    size_t bytes = text.len;
    *out = NULL;
    if (len == 0 && text.len == 0)
        return GN_OK;
    for (size_t i = 0; i < len; i++)
        bytes += patterns[i].len + 1U;
    if (len > GN_FILES_EXCLUDE_PATTERNS || bytes > GN_FILES_EXCLUDE_BYTES) {
        (void)snprintf(problem, GN_FILES_EXCLUDE_PROBLEM,
                       "too many patterns to exclude: expected at most 256 single patterns, and 32 KiB in total");
        return GN_E_LIMIT;
    }
    (void)snprintf(problem, GN_FILES_EXCLUDE_PROBLEM, "%s", gn_err_text(GN_E_NO_MEMORY));
    struct gn_files_exclude *x = gn_alloc_zeroed(alloc, 1, sizeof *x + (len + 1U) * sizeof *x->parts);
    if (!x)
        return GN_E_NO_MEMORY;
    x->alloc = alloc;
    x->references = 1;
    enum gn_err err = parse_part(x, problem, text);
    for (size_t i = 0; !err && i < len; i++)
        err = parse_part(x, problem, patterns[i]);
    if (err)
        gn_files_exclude_release(x);
    else
        *out = x;
    return err;
}

struct gn_files_exclude *gn_files_exclude_hold(struct gn_files_exclude *x)
{
    if (x)
        x->references++;
    return x;
}

void gn_files_exclude_release(struct gn_files_exclude *x)
{
    if (!x || --x->references > 0)
        return;
    for (size_t i = 0; i < x->len; i++)
        gn_folder_ignore_fini(&x->parts[i].rules, x->alloc);
    gn_alloc_free(x->alloc, x);
}

/* ---- matching ---- */

static bool is_entry_excluded(struct gn_files_exclude *x, struct gn_slice path, bool is_dir)
{
    bool is_excluded = false;
    for (size_t i = 0; i < x->len; i++) {
        const enum gn_folder_verdict verdict = gn_folder_ignore_judge(&x->parts[i].rules, path, is_dir);
        if (verdict == GN_FOLDER_UNMATCHED)
            continue;
        x->parts[i].has_matched = true;
        is_excluded = verdict == GN_FOLDER_IGNORED;
    }
    return is_excluded;
}

bool gn_files_exclude_has(struct gn_files_exclude *x, const char *path, bool is_dir)
{
    for (const char *slash = x ? strchr(path, '/') : NULL; slash; slash = strchr(slash + 1, '/')) {
        if (is_entry_excluded(x, gn_slice_of(path, (size_t)(slash - path)), true))
            return true;
    }
    return x && is_entry_excluded(x, gn_slice_str(path), is_dir);
}

static bool is_dots(const char *name)
{
    return strcmp(name, ".") == 0 || strcmp(name, "..") == 0;
}

/* Removes the final slashes from `path`, and returns its last component. */
static char *trim_to_name(char *path)
{
    for (size_t len = strlen(path); len > 1U && path[len - 1U] == '/'; len--)
        path[len - 1U] = '\0';
    char *slash = strrchr(path, '/');
    return slash ? slash + 1 : path;
}

/* Returns the part of `path` after its last "." or ".." component. */
static const char *after_last_dots(const char *path)
{
    const char *rest = path;
    for (const char *at = path; *at; at += strspn(at, "/")) {
        const size_t len = strcspn(at, "/");
        const bool is_dots_only = len <= 2U && strspn(at, ".") == len;
        at += len;
        rest = is_dots_only ? at + strspn(at, "/") : rest;
    }
    return rest;
}

bool gn_files_exclude_has_named(struct gn_files_exclude *x, const char *path)
{
    char given[PATH_MAX], real[PATH_MAX];
    struct stat st;
    if (!x)
        return false;
    (void)snprintf(given, sizeof given, "%s", path);
    const char *name = trim_to_name(given);
    const bool is_dir = stat(path, &st) == 0 && S_ISDIR(st.st_mode);
    return !is_dots(name) && (gn_files_exclude_has(x, name, is_dir) ||
                              (path[0] != '/' && gn_files_exclude_has(x, after_last_dots(given), is_dir)) ||
                              (realpath(path, real) && gn_files_exclude_has(x, trim_to_name(real), is_dir)));
}

/* Returns the part of the absolute `path` below the nearest folder that also contains `root`. */
static const char *below_common_folder(const char *root, const char *path)
{
    size_t common = 0;
    for (size_t i = 0; i == 0 || (root[i - 1U] && root[i - 1U] == path[i - 1U]); i++) {
        if ((root[i] == '/' || !root[i]) && (path[i] == '/' || !path[i]))
            common = i;
    }
    return path + common + (path[common] == '/');
}

bool gn_files_exclude_has_destination(struct gn_files_exclude *x, const char *root, const char *path, bool is_dir)
{
    char next[2U * PATH_MAX], hop[2U * PATH_MAX], folder[PATH_MAX], target[PATH_MAX];
    (void)snprintf(next, sizeof next, "%s", path);
    for (unsigned i = 0; x && i < HOPS_MAX; i++) {
        char *name = trim_to_name(next);
        if (is_dots(name) || name == next + 1)
            break;
        name[-1] = '\0';
        if (!realpath(next, folder))
            break;
        (void)snprintf(hop, sizeof hop, "%s/%.255s", folder[1] ? folder : "", name);
        if (gn_files_exclude_has(x, below_common_folder(root, hop), is_dir))
            return true;
        const ssize_t len = readlink(hop, target, sizeof target - 1U);
        if (len <= 0)
            return false;
        target[len] = '\0';
        (void)snprintf(next, sizeof next, "%s/%s", target[0] == '/' ? "" : folder, target);
    }
    return x && realpath(path, folder) && gn_files_exclude_has(x, below_common_folder(root, folder), is_dir);
}

size_t gn_files_exclude_unmatched(const struct gn_files_exclude *x, struct gn_slice out[GN_FILES_EXCLUDE_PATTERNS])
{
    size_t len = 0;
    for (size_t i = 1; x && i < x->len; i++) {
        if (!x->parts[i].has_matched)
            out[len++] = gn_slice_str((const char *)x->parts[i].rules.text);
    }
    return len;
}
