/* node/files/selection.c - matches the entries of a manifest against patterns, and tracks which were handed out. */
#include "node/files/selection.h"

#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "base/utf8.h"
#include "node/files/resolve.h"
#include "overlay/files/manifest_path.h"
#include "overlay/folder/scan/ignore.h"

#define PATTERN_SHOWN 100U

enum entry_state { ENTRY_SKIPPED, ENTRY_SELECTED, ENTRY_TAKEN };

struct pattern {
    struct gn_slice text; /* The pattern without a leading '!'. */
    struct gn_slice line; /* The pattern as it was given. */
    bool negated, matched;
    bool literal; /* Only '/' has a special meaning in `text`. */
};

struct patterns {
    struct pattern items[GN_FILES_ONLY_PATTERNS];
    size_t len;
};

const char *gn_files_selection_join(char out[GN_FILES_ONLY_BYTES + 1U], const char *const *patterns, size_t len)
{
    size_t at = 0;
    out[0] = '\0';
    for (size_t i = 0; i < len; i++) {
        const size_t size = strlen(patterns[i]);
        if (size == 0 || strchr(patterns[i], '\n'))
            return "invalid pattern: expected one non-empty line";
        if (at + (i > 0) + size > GN_FILES_ONLY_BYTES)
            return "the patterns are too long: expected at most 16384 bytes in total";
        if (i > 0)
            out[at++] = '\n';
        memcpy(out + at, patterns[i], size + 1U);
        at += size;
    }
    return NULL;
}

/* Returns false if there are too many patterns. */
static bool split_patterns(struct patterns *out, const char *only)
{
    for (out->len = 0; *only && out->len < GN_FILES_ONLY_PATTERNS; only += *only == '\n') {
        const bool negated = *only == '!';
        const size_t len = strcspn(only + negated, "\n");
        const size_t dot = len > 2U && strncmp(only + negated, "./", 2) == 0; /* "./name" means "/name". */
        out->items[out->len++] = (struct pattern){.text = gn_slice_of(only + negated + dot, len - dot),
                                                  .line = gn_slice_of(only, negated + len),
                                                  .negated = negated};
        only += negated + len;
    }
    return *only == '\0';
}

static bool matches_literally(struct gn_slice text, struct gn_slice path, bool is_folder)
{
    const bool needs_folder = text.len > 0 && text.data[text.len - 1U] == '/';
    text.len -= needs_folder;
    const bool anchored = text.len > 0 && memchr(text.data, '/', text.len);
    if (anchored && text.data[0] == '/')
        text = gn_slice_of(text.data + 1, text.len - 1U);
    for (size_t at = 0; at + text.len <= path.len && (at == 0 || !anchored); at++) {
        const size_t end = at + text.len;
        if ((at == 0 || path.data[at - 1U] == '/') &&
            (end < path.len ? path.data[end] == '/' : is_folder || !needs_folder) &&
            memcmp(path.data + at, text.data, text.len) == 0)
            return true;
    }
    return false;
}

static bool matches_path(const struct pattern *p, struct gn_slice path, bool is_folder)
{
    return p->literal ? matches_literally(p->text, path, is_folder) : gn_folder_ignore_match(p->text, path, is_folder);
}

/* Tests the manifest's path, and also the form with escapes such as %E9 that `ls` displays. */
static bool matches_entry(const struct pattern *p, const struct gn_manifest_entry *e)
{
    char raw[GN_NAME_PATH_MAX + 1U], shown[3U * GN_NAME_PATH_MAX + 1U];
    const bool is_folder = e->type == GN_MANIFEST_FOLDER;
    if (matches_path(p, e->path, is_folder))
        return true;
    if (p->text.len == 0 || !memchr(p->text.data, '%', p->text.len))
        return false;
    gn_manifest_path_decode(raw, e->path);
    return !gn_slice_eq(gn_slice_str(raw), e->path) &&
           gn_name_escape(shown, sizeof shown, gn_slice_str(raw), true) == GN_OK &&
           matches_path(p, gn_slice_str(shown), is_folder);
}

/* Returns true if the text has a character with a special meaning, and may still be meant as a name. */
static bool is_ambiguous(struct gn_slice text)
{
    bool special = text.len > 0 && (text.data[0] == '#' || text.data[0] == '!' || text.data[text.len - 1U] == ' ');
    for (size_t i = 0; i < text.len; i++) {
        if (text.data[i] == '*' && (i == 0 || text.data[i - 1U] == '/'))
            return false;
        special = special || strchr("*?[\\", text.data[i]);
    }
    return special;
}

/* Replaces `p` with `candidate` if that text, read literally, names an entry. */
static bool try_literal(struct pattern *p, struct pattern candidate, const struct gn_manifest *manifest)
{
    struct gn_manifest_entry e;
    candidate.literal = true;
    for (size_t at = 0; is_ambiguous(candidate.text) && gn_manifest_next(manifest, &e, &at);) {
        if (matches_entry(&candidate, &e)) {
            *p = candidate;
            return true;
        }
    }
    return false;
}

static void find_literals(struct patterns *all, const struct gn_manifest *manifest)
{
    for (struct pattern *p = all->items; p < all->items + all->len; p++)
        if (!p->negated || !try_literal(p, (struct pattern){.text = p->line}, manifest))
            (void)try_literal(p, *p, manifest);
}

/* Returns the last matching pattern, or NULL. Each pattern is tested by itself. Unlike in a gitignore file, a negated
 * pattern therefore also applies inside a folder that an earlier pattern has matched. */
static const struct pattern *find_deciding(struct patterns *all, const struct gn_manifest_entry *e)
{
    const struct pattern *deciding = NULL;
    for (size_t i = all->len; i > 0; i--) {
        struct pattern *p = &all->items[i - 1U];
        if ((deciding && p->matched) || !matches_entry(p, e))
            continue;
        p->matched = true;
        deciding = deciding ? deciding : p;
    }
    return deciding;
}

static void select_entry(struct gn_files_selection *s, uint32_t index, const struct gn_manifest_entry *e)
{
    s->states[index] = ENTRY_SELECTED;
    s->count++;
    s->total += e->type == GN_MANIFEST_FOLDER ? 0 : e->length;
}

/* ---- the destinations of symbolic links ---- */

/* An entry of the manifest that was looked up by its path. */
struct found_entry {
    enum { FOUND_NOTHING, FOUND_ENTRY, FOUND_PARENT } kind;
    uint32_t index;
    struct gn_manifest_entry entry;
};

static struct gn_manifest_entry read_entry_at(const struct gn_files_selection *s, uint32_t index)
{
    struct gn_manifest_entry e;
    size_t at = s->offsets[index];
    const bool exists = gn_manifest_next(s->manifest, &e, &at);
    GN_CHECK(exists);
    return e;
}

static struct found_entry find_path(const struct gn_files_selection *s, struct gn_slice decoded)
{
    char coded[GN_NAME_PATH_MAX + 1U];
    struct found_entry found = {.kind = FOUND_NOTHING};
    if (decoded.len == 0 || gn_manifest_path_encode(coded, decoded))
        return found;
    const struct gn_slice path = gn_slice_str(coded);
    for (uint32_t high = s->manifest->entries; found.index < high;) {
        const uint32_t middle = found.index + (high - found.index) / 2U;
        if (gn_manifest_compare(read_entry_at(s, middle).path, path) < 0)
            found.index = middle + 1U;
        else
            high = middle;
    }
    if (found.index == s->manifest->entries)
        return found;
    found.entry = read_entry_at(s, found.index);
    const struct gn_slice next = found.entry.path;
    if (gn_slice_eq(next, path))
        found.kind = FOUND_ENTRY;
    else if (next.len > path.len && next.data[path.len] == '/' && memcmp(next.data, path.data, path.len) == 0)
        found.kind = FOUND_PARENT;
    return found;
}

static struct gn_slice read_listed_link(void *data, struct gn_slice path)
{
    const struct found_entry found = find_path(data, path);
    return found.kind == FOUND_ENTRY ? found.entry.target : gn_slice_of(NULL, 0);
}

static struct gn_slice imply_and_read_link(void *data, struct gn_slice path)
{
    struct gn_files_selection *s = data;
    const struct found_entry found = find_path(s, path);
    if (found.kind != FOUND_ENTRY)
        return gn_slice_of(NULL, 0);
    if (s->states[found.index] == ENTRY_SKIPPED && !(s->marks[found.index] & GN_FILES_DESELECTED)) {
        select_entry(s, found.index, &found.entry);
        s->marks[found.index] |= GN_FILES_IMPLIED;
    }
    return found.entry.target;
}

/* A link that is unsafe or that dangles in the whole folder implies nothing. */
static void imply_destinations(struct gn_files_selection *s)
{
    char path[GN_NAME_PATH_MAX + 1U], destination[GN_FILES_RESOLVED_MAX];
    struct gn_manifest_entry e;
    for (size_t at = 0, i = 0; gn_manifest_next(s->manifest, &e, &at); i++) {
        if (e.type != GN_MANIFEST_SYMLINK || s->states[i] == ENTRY_SKIPPED || (s->marks[i] & GN_FILES_IMPLIED))
            continue;
        gn_manifest_path_decode(path, e.path);
        if (!gn_files_resolve_link(destination, path, e.target, read_listed_link, s) ||
            (destination[0] && find_path(s, gn_slice_str(destination)).kind == FOUND_NOTHING))
            continue;
        s->marks[i] |= GN_FILES_RESOLVES;
        (void)gn_files_resolve_link(destination, path, e.target, imply_and_read_link, s);
    }
}

/* ---- the selection ---- */

static enum gn_err check_matches(struct gn_files_selection *s, const struct patterns *all)
{
    for (size_t i = 0; i < all->len; i++) {
        const struct pattern *p = &all->items[i];
        if (p->matched)
            continue;
        (void)snprintf(s->problem, sizeof s->problem, "the pattern '%s%.*s' matches no entry of the folder",
                       p->negated ? "!" : "", (int)gn_utf8_cut(p->text.data, p->text.len, PATTERN_SHOWN),
                       (const char *)p->text.data);
        return GN_E_NOT_FOUND;
    }
    if (s->count > 0)
        return GN_OK;
    (void)snprintf(s->problem, sizeof s->problem,
                   "the patterns select no entry of the folder. A pattern with '!' only narrows earlier patterns");
    return GN_E_NOT_FOUND;
}

enum gn_err gn_files_selection_init(struct gn_files_selection *s, const struct gn_alloc *alloc,
                                    const struct gn_manifest *manifest, const char *only)
{
    struct patterns patterns;
    struct gn_manifest_entry e;
    *s = (struct gn_files_selection){.alloc = alloc, .manifest = manifest};
    if (!split_patterns(&patterns, only ? only : "")) {
        (void)snprintf(s->problem, sizeof s->problem, "too many patterns: expected at most %u", GN_FILES_ONLY_PATTERNS);
        return GN_E_INVALID;
    }
    find_literals(&patterns, manifest);
    const bool follows_links = only && manifest->symlinks > 0;
    s->states = gn_alloc_zeroed(alloc, manifest->entries + 1U, 1);
    if (follows_links) {
        s->marks = gn_alloc_zeroed(alloc, manifest->entries, 1);
        s->offsets = gn_alloc_zeroed(alloc, manifest->entries + 1U, sizeof *s->offsets);
    }
    if (!s->states || (follows_links && (!s->marks || !s->offsets)))
        return GN_E_NO_MEMORY;
    for (struct gn_files_position at = {0}; gn_manifest_next(manifest, &e, &at.at); at.index++) {
        const struct pattern *deciding = find_deciding(&patterns, &e);
        if (!only || (deciding && !deciding->negated))
            select_entry(s, at.index, &e);
        if (follows_links) {
            s->marks[at.index] = deciding && deciding->negated ? GN_FILES_DESELECTED : 0U;
            s->offsets[at.index + 1U] = (uint32_t)at.at;
        }
    }
    if (follows_links)
        imply_destinations(s);
    return only ? check_matches(s, &patterns) : GN_OK;
}

void gn_files_selection_fini(struct gn_files_selection *s)
{
    if (s->alloc) {
        gn_alloc_free(s->alloc, s->states);
        gn_alloc_free(s->alloc, s->marks);
        gn_alloc_free(s->alloc, s->offsets);
    }
    *s = (struct gn_files_selection){0};
}

bool gn_files_selection_has(const struct gn_files_selection *s, const struct gn_files_position *entry)
{
    return s->states && entry->index < s->manifest->entries && s->states[entry->index] != ENTRY_SKIPPED;
}

bool gn_files_selection_is_marked(const struct gn_files_selection *s, uint32_t index, enum gn_files_mark mark)
{
    return s->marks && (s->marks[index] & mark);
}

bool gn_files_selection_is_path_marked(const struct gn_files_selection *s, const char *path, enum gn_files_mark mark)
{
    if (!s->marks)
        return false;
    const struct found_entry found = find_path(s, gn_slice_str(path));
    return found.kind == FOUND_ENTRY && gn_files_selection_is_marked(s, found.index, mark);
}

bool gn_files_selection_next(struct gn_files_selection *s, struct gn_manifest_entry *out, size_t *end)
{
    while (s->states && gn_manifest_next(s->manifest, out, &s->next.at)) {
        uint8_t *state = &s->states[s->next.index++];
        if (*state != ENTRY_SELECTED)
            continue;
        *state = ENTRY_TAKEN;
        *end = s->next.at;
        return true;
    }
    return false;
}

bool gn_files_selection_take(struct gn_files_selection *s, struct gn_manifest_entry *out, size_t *end,
                             const struct gn_files_position *entry)
{
    if (!gn_files_selection_has(s, entry) || s->states[entry->index] != ENTRY_SELECTED)
        return false;
    s->states[entry->index] = ENTRY_TAKEN;
    *end = entry->at;
    return gn_manifest_next(s->manifest, out, end);
}

void gn_files_selection_rewind(struct gn_files_selection *s)
{
    for (uint32_t i = 0; s->states && i < s->manifest->entries; i++)
        s->states[i] = s->states[i] == ENTRY_SKIPPED ? ENTRY_SKIPPED : ENTRY_SELECTED;
    s->next = (struct gn_files_position){0};
}

bool gn_files_entry_find(struct gn_manifest_entry *out, struct gn_files_position *position,
                         const struct gn_manifest *manifest, struct gn_slice path)
{
    *position = (struct gn_files_position){0};
    for (size_t at = 0; gn_manifest_next(manifest, out, &at); position->index++) {
        if (gn_slice_eq(out->path, path))
            return true;
        position->at = at;
    }
    return false;
}

struct gn_slice gn_files_entry_name(struct gn_slice path)
{
    size_t start = path.len;
    while (start > 0 && path.data[start - 1U] != '/')
        start--;
    return gn_slice_of(path.data + start, path.len - start);
}
