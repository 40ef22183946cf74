/* node/files/share/exclude.c - validates the patterns of a share, and matches paths and the destinations of links. */
#include "node/files/share/exclude.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/path.h"
#include "base/unfilled.h"
#include "base/utf8.h"
#include "overlay/folder/scan/ignore.h"

#define HOPS_MAX 40U /* The kernel follows no longer chain of symbolic links. */
#define PATTERN_SHOWN 80U

struct exclude_part {
    struct gn_folder_ignore rules; /* The input, with rsync's lines translated. */
    struct gn_buffer given;        /* The input as it was given, followed by a NUL. */
    bool has_matched, is_from_rsync;
};

/* The further spellings of the shared folder's path. The first two are relative. */
enum exclude_base { BASE_TYPED, BASE_NAME, BASE_ABSOLUTE, BASE_CANONICAL, BASES };

/* The spellings of an entry's path, each of which is empty if it is not known. */
struct exclude_entry {
    struct gn_slice relative;
    char full[BASES][2U * PATH_MAX];
    bool is_dir;
    bool is_named;        /* `relative` starts with the name of the shared folder or file, or with a name before it. */
    bool needs_certainty; /* A pattern that may not be meant as an absolute path is ignored. */
};

struct gn_files_exclude {
    const struct gn_alloc *alloc;
    unsigned references;
    char bases[BASES][PATH_MAX];
    char doubt[GN_FILES_EXCLUDE_PROBLEM];
    bool has_own;                /* Some lines of the text are from a file in the shared folder. */
    struct exclude_part foreign; /* With `has_own`, the text in which those lines are empty. */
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

static bool has_prefix(struct gn_slice s, const char *prefix)
{
    return s.len >= strlen(prefix) && memcmp(s.data, prefix, strlen(prefix)) == 0;
}

/* Appends a line in the syntax of gitignore. Sets fault->text if the line is one of rsync's that has no equivalent. */
static bool translate_line(struct gn_buffer *out, struct exclude_fault *fault, const struct gn_alloc *alloc,
                           struct gn_slice line)
{
    const char *start = "";
    if (has_prefix(line, "+ "))
        fault->text = "is an include rule of rsync, where the first match decides. Write '!' and put the line last";
    if (has_prefix(line, "- ") && line.len > 2U) {
        line = gn_slice_of(line.data + 2, line.len - 2U);
        if (memmem(line.data, line.len, "**", 2))
            fault->text = "is a rule of rsync with '**', which has another meaning here. Use the syntax of .gitignore";
        /* rsync matches a pattern without a leading slash at any depth, and has no negations or comments there. */
        start = line.data[0] == '/' ? "" : "**/";
    }
    return gn_buffer_append(out, alloc, start, strlen(start)) && gn_folder_ignore_append_line(out, alloc, line);
}

/* Parses `input` into the zeroed `part`. Sets `fault` for the first line that cannot be translated. */
static enum gn_err parse_rules(struct exclude_part *part, struct exclude_fault *fault, const struct gn_alloc *alloc,
                               struct gn_slice input)
{
    struct gn_buffer text = {0};
    struct gn_plain_error undecodable = {0};
    enum gn_err err = GN_OK;
    for (fault->line = 0; !err && !fault->text && input.len > 0; fault->line++) {
        const struct gn_slice line = gn_folder_ignore_next_line(&input);
        part->is_from_rsync |= has_prefix(line, "- /");
        err = translate_line(&text, fault, alloc, line) ? GN_OK : GN_E_NO_MEMORY;
    }
    if (!err)
        err = gn_folder_ignore_parse(&part->rules, &undecodable, alloc, gn_slice_of(text.data, text.len));
    if (err == GN_E_MALFORMED)
        *fault = (struct exclude_fault){.line = undecodable.line, .text = "has a NUL byte: expected text in UTF-8"};
    gn_buffer_fini(&text, alloc);
    return err;
}

static enum gn_err keep_given(struct exclude_part *part, const struct gn_alloc *alloc, struct gn_slice pattern)
{
    const bool is_kept = gn_buffer_append(&part->given, alloc, pattern.data, pattern.len) &&
                         gn_buffer_append(&part->given, alloc, "", 1);
    return is_kept ? GN_OK : GN_E_NO_MEMORY;
}

static bool is_one_line(struct gn_slice input)
{
    struct gn_slice rest = input;
    return input.len == 0 || gn_folder_ignore_next_line(&rest).len == input.len;
}

static enum gn_err parse_part(struct gn_files_exclude *x, char problem[GN_FILES_EXCLUDE_PROBLEM], struct gn_slice input)
{
    const bool is_single = x->len > 0;
    struct exclude_part *part = &x->parts[x->len++];
    const struct gn_folder_ignore *rules = &part->rules;
    struct exclude_fault fault = {0};
    const enum gn_err err = parse_rules(part, &fault, x->alloc, input);
    if (err == GN_E_NO_MEMORY)
        return err;
    if (is_single && !err && rules->patterns.len == 0)
        fault.text = "is empty or a comment. Write a leading '#' as '\\#'";
    else if (is_single && !is_one_line(input))
        fault.text = "has a line break or a byte order mark";
    else if (!fault.text && gn_folder_ignore_faults(rules, 1, keep_fault, &fault) == 0)
        return keep_given(part, x->alloc, input);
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
    for (size_t i = 0; i < x->len; i++) {
        gn_buffer_fini(&x->parts[i].given, x->alloc);
        gn_folder_ignore_fini(&x->parts[i].rules, x->alloc);
    }
    gn_folder_ignore_fini(&x->foreign.rules, x->alloc);
    gn_alloc_free(x->alloc, x);
}

/* ---- the folder's own files of patterns ---- */

struct line_range {
    size_t first, last;
};

/* Returns 0 if `text` does not start with a digit. */
static size_t take_line_number(struct gn_slice *text)
{
    size_t number = 0;
    for (; text->len > 0 && text->data[0] >= '0' && text->data[0] <= '9' && number <= GN_FILES_EXCLUDE_BYTES;
         *text = gn_slice_of(text->data + 1, text->len - 1U))
        number = number * 10U + (size_t)(text->data[0] - '0');
    return number;
}

static bool take_separator(struct gn_slice *text, const char *separator)
{
    const bool exists = has_prefix(*text, separator);
    if (exists)
        *text = gn_slice_of(text->data + 1, text->len - 1U);
    return exists;
}

/* Replaces `range` with the next range of `text`. Returns false if that range is malformed or out of order. */
static bool take_range(struct line_range *range, struct gn_slice *text)
{
    const size_t previous = range->last;
    range->first = take_line_number(text);
    if (range->first <= previous || !take_separator(text, "-"))
        return false;
    range->last = text->len > 0 ? take_line_number(text) : SIZE_MAX;
    return range->last >= range->first && (text->len == 0 || take_separator(text, ","));
}

/* The lines in `ranges` become empty, so that the other lines keep their numbers. */
static enum gn_err copy_foreign_lines(struct gn_buffer *out, const struct gn_files_exclude *x, struct gn_slice ranges)
{
    struct gn_slice text = gn_slice_of(x->parts[0].given.data, x->parts[0].given.len - 1U);
    size_t number = 1;
    for (struct line_range own = {0}; text.len > 0 || ranges.len > 0;) {
        if (ranges.len == 0)
            own.first = SIZE_MAX;
        else if (!take_range(&own, &ranges))
            return GN_E_INVALID;
        for (; text.len > 0 && (number < own.first || number <= own.last); number++) {
            const struct gn_slice line = gn_folder_ignore_next_line(&text);
            if (!gn_folder_ignore_append_line(out, x->alloc, number < own.first ? line : gn_slice_of(line.data, 0)))
                return GN_E_NO_MEMORY;
        }
    }
    return GN_OK;
}

enum gn_err gn_files_exclude_set_own(struct gn_files_exclude *x, char problem[GN_FILES_EXCLUDE_PROBLEM],
                                     struct gn_slice ranges)
{
    struct gn_buffer text = {0};
    struct exclude_fault fault = {0};
    if (!x)
        return GN_OK;
    gn_folder_ignore_fini(&x->foreign.rules, x->alloc);
    x->has_own = ranges.len > 0;
    enum gn_err err = x->has_own ? copy_foreign_lines(&text, x, ranges) : GN_OK;
    if (!err)
        err = parse_rules(&x->foreign, &fault, x->alloc, gn_slice_of(text.data, text.len));
    gn_buffer_fini(&text, x->alloc);
    if (err)
        (void)snprintf(problem, GN_FILES_EXCLUDE_PROBLEM, "%s",
                       err == GN_E_INVALID
                           ? "invalid \"exclude_own\": expected ascending ranges of lines, such as 1-20,35-"
                           : gn_err_text(err));
    return err;
}

/* ---- the spellings of a path ---- */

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

/* Returns true if `path` is absolute, and names only directories that contain its destination. */
static bool is_direct(const char *path)
{
    return path[0] == '/' && !strstr(path, "/..");
}

void gn_files_exclude_set_base(struct gn_files_exclude *x, struct gn_slice typed, const char *absolute)
{
    char path[PATH_MAX];
    if (!x)
        return;
    (void)snprintf(path, sizeof path, "%.*s", (int)typed.len, typed.len > 0 ? (const char *)typed.data : "");
    (void)trim_to_name(path);
    (void)snprintf(x->bases[BASE_TYPED], PATH_MAX, "%s", path[0] == '/' ? "" : after_last_dots(path));
    (void)snprintf(x->bases[BASE_ABSOLUTE], PATH_MAX, "%s", is_direct(absolute) ? absolute : "");
    char *name = trim_to_name(x->bases[BASE_ABSOLUTE]);
    if (is_direct(absolute) && strcmp(name, ".") == 0)
        name[-1] = '\0';
}

void gn_files_exclude_set_root(struct gn_files_exclude *x, const char *root)
{
    if (!x)
        return;
    (void)snprintf(x->bases[BASE_CANONICAL], PATH_MAX, "%s", root);
    /* rsync's anchored rules start with the folder's name, unless its source has had a final slash. */
    for (size_t i = 0; i < x->len; i++) {
        if (x->parts[i].is_from_rsync)
            (void)snprintf(x->bases[BASE_NAME], PATH_MAX, "%s", strrchr(root, '/') + 1);
    }
}

/* ---- matching ---- */

/* Finds the last pattern that matches the absolute `path`. In gitignore's syntax, a leading slash means the shared
 * folder. A pattern is therefore certainly absolute only if it spells out the first two names of the path. With only
 * the first name, as for a project in /tmp whose patterns name its own directory tmp, both meanings are plausible. */
static struct gn_folder_match find_absolute(bool *is_certain, const struct gn_folder_ignore *rules, const char *path,
                                            bool is_dir)
{
    char top[NAME_MAX + 3U];
    const size_t first_len = 1U + strcspn(path + 1, "/");
    if (!path[first_len])
        return (struct gn_folder_match){.verdict = GN_FOLDER_UNMATCHED};
    const size_t two_len = first_len + 1U + strcspn(path + first_len + 1U, "/");
    (void)snprintf(top, sizeof top, "%.*s/", (int)first_len, path);
    const struct gn_folder_match match = gn_folder_ignore_find(rules, gn_slice_str(path + 1), is_dir, top);
    *is_certain = match.line.len >= two_len && memcmp(match.line.data, path, two_len) == 0;
    return match;
}

/* Finds the last pattern that matches any spelling. Only the `foreign` rules match a spelling that has the typed name.
 * Sets *is_certain to false if the pattern may not be meant for the entry. */
static struct gn_folder_match find_last(bool *is_certain, const struct gn_folder_ignore *rules,
                                        const struct gn_folder_ignore *foreign, const struct exclude_entry *e)
{
    struct gn_folder_match last = gn_folder_ignore_find(e->is_named ? foreign : rules, e->relative, e->is_dir, "");
    *is_certain = true;
    for (size_t i = 0; i < BASES; i++) {
        bool is_meant = true;
        const char *path = e->full[i];
        const struct gn_folder_match match = path[0] == '/' ? find_absolute(&is_meant, rules, path, e->is_dir)
                                                            : gn_folder_ignore_find(i == BASE_TYPED ? foreign : rules,
                                                                                    gn_slice_str(path), e->is_dir, "");
        /* A doubtful pattern matters only if it would exclude an entry that is otherwise shared. */
        const bool matters = match.verdict == GN_FOLDER_IGNORED && last.verdict != GN_FOLDER_IGNORED;
        if (match.number > last.number && (is_meant || (matters && !e->needs_certainty))) {
            last = match;
            *is_certain = is_meant;
        }
    }
    return last;
}

static bool is_entry_excluded(struct gn_files_exclude *x, const struct exclude_entry *e)
{
    struct gn_folder_match last = {.verdict = GN_FOLDER_UNMATCHED};
    bool is_last_certain = true;
    for (size_t i = 0; i < x->len; i++) {
        bool is_certain = true;
        const struct gn_folder_ignore *rules = &x->parts[i].rules;
        const struct gn_folder_match match =
            find_last(&is_certain, rules, i == 0 && x->has_own ? &x->foreign.rules : rules, e);
        if (match.verdict == GN_FOLDER_UNMATCHED || (!is_certain && last.verdict == GN_FOLDER_IGNORED))
            continue;
        x->parts[i].has_matched = true;
        last = match;
        is_last_certain = is_certain;
    }
    if (!is_last_certain)
        (void)snprintf(x->doubt, sizeof x->doubt,
                       "the pattern '%.*s' may or may not be an absolute path. Write it relative to the shared folder, "
                       "without a leading slash",
                       (int)gn_utf8_cut(last.line.data, last.line.len, PATTERN_SHOWN), (const char *)last.line.data);
    return last.verdict == GN_FOLDER_IGNORED;
}

/* A relative path starts in the shared folder, leads to that folder, or leads to a place outside it. */
enum path_kind { PATH_INSIDE, PATH_NAMED, PATH_OUTSIDE };

/* Matches the relative `path` and its parents. */
static bool is_path_excluded(struct gn_files_exclude *x, const char *path, bool is_dir, enum path_kind kind)
{
    struct exclude_entry e GN_UNFILLED; /* An initializer would clear 24 KiB for each file. */
    e.needs_certainty = false;
    e.is_named = kind == PATH_NAMED;
    for (const char *end = path; x && *end;) {
        end = strchrnul(end + 1, '/');
        e.relative = gn_slice_of(path, (size_t)(end - path));
        e.is_dir = is_dir || *end;
        for (size_t i = 0; i < BASES; i++) {
            e.full[i][0] = '\0';
            if (kind == PATH_INSIDE && x->bases[i][0])
                (void)snprintf(e.full[i], sizeof e.full[i], "%s/%.*s", x->bases[i], (int)e.relative.len, path);
        }
        if (is_entry_excluded(x, &e))
            return true;
    }
    return false;
}

bool gn_files_exclude_has(struct gn_files_exclude *x, const char *path, bool is_dir)
{
    return is_path_excluded(x, path, is_dir, PATH_INSIDE);
}

/* Matches the absolute path of an entry that the user has named, and its parents. */
static bool is_absolute_excluded(struct gn_files_exclude *x, const char *path, bool is_dir)
{
    struct exclude_entry e = {.relative = gn_slice_str("")};
    if (!is_direct(path))
        return false;
    for (const char *end = path; *end;) {
        end = strchrnul(end + 1, '/');
        (void)snprintf(e.full[BASE_ABSOLUTE], sizeof e.full[BASE_ABSOLUTE], "%.*s", (int)(end - path), path);
        e.is_dir = is_dir || *end;
        e.needs_certainty = e.is_dir; /* The usual pattern for a directory tmp must not refuse a project in /tmp. */
        if (is_entry_excluded(x, &e))
            return true;
    }
    return false;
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
    if (is_dots(name))
        return false;
    if (is_path_excluded(x, name, is_dir, PATH_NAMED) || is_absolute_excluded(x, given, is_dir) ||
        (path[0] != '/' && is_path_excluded(x, after_last_dots(given), is_dir, PATH_NAMED)))
        return true;
    return realpath(path, real) &&
           (is_absolute_excluded(x, real, is_dir) || is_path_excluded(x, trim_to_name(real), is_dir, PATH_NAMED));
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

static bool is_destination_excluded(struct gn_files_exclude *x, const char *root, const char *path, bool is_dir)
{
    const bool is_inside = gn_path_below(root, path) != NULL;
    return is_path_excluded(x, below_common_folder(root, path), is_dir, is_inside ? PATH_INSIDE : PATH_OUTSIDE) ||
           (!is_inside && is_absolute_excluded(x, path, is_dir));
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
        if (is_destination_excluded(x, root, hop, is_dir))
            return true;
        const ssize_t len = readlink(hop, target, sizeof target - 1U);
        if (len <= 0)
            return false;
        target[len] = '\0';
        (void)snprintf(next, sizeof next, "%s/%s", target[0] == '/' ? "" : folder, target);
    }
    return x && realpath(path, folder) && is_destination_excluded(x, root, folder, is_dir);
}

const char *gn_files_exclude_doubt(const struct gn_files_exclude *x)
{
    return x && x->doubt[0] ? x->doubt : NULL;
}

size_t gn_files_exclude_unmatched(const struct gn_files_exclude *x, struct gn_slice out[GN_FILES_EXCLUDE_PATTERNS])
{
    size_t len = 0;
    for (size_t i = 1; x && i < x->len; i++) {
        if (!x->parts[i].has_matched)
            out[len++] = gn_slice_str((const char *)x->parts[i].given.data);
    }
    return len;
}
