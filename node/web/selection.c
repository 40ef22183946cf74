/* node/web/selection.c - parses the lines of an upload's list, and groups the files by their first component. */
#include "node/web/selection.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <zlib.h>

#include <ghostnet/http.h>

#include "base/check.h"
#include "base/hash.h"
#include "base/map.h"
#include "base/name.h"
#include "node/web/names.h"

#define TAIL_BYTES 32U /* The end of a name that is long enough for every extension. */

uint64_t gn_web_selection_checksum(uint64_t checksum, struct gn_slice bytes)
{
    return (uint64_t)crc32_z((uint32_t)(checksum >> 32U), bytes.data, bytes.len) << 32U |
           adler32_z((uint32_t)checksum, bytes.data, bytes.len);
}

/* Removes the text before the first `separator`, and the separator, from `*rest`. Returns that text. */
static struct gn_slice split_at(struct gn_slice *rest, char separator)
{
    const uint8_t *end = rest->len > 0 ? memchr(rest->data, separator, rest->len) : NULL;
    const struct gn_slice head = gn_slice_of(rest->data, end ? (size_t)(end - rest->data) : rest->len);
    *rest = gn_slice_of(end ? end + 1 : rest->data, end ? rest->len - head.len - 1U : 0U);
    return head;
}

/* Works like gn_name_sanitize, but a name that is too long keeps its extension. */
static void sanitize_component(char out[GN_WEB_NAME_MAX], struct gn_slice raw)
{
    char tail[GN_WEB_NAME_MAX], joined[2U * GN_WEB_NAME_MAX];
    gn_name_sanitize(out, raw);
    if (raw.len <= TAIL_BYTES)
        return;
    gn_name_sanitize(tail, gn_slice_of(raw.data + raw.len - TAIL_BYTES, TAIL_BYTES));
    const char *extension = gn_path_extension(tail);
    if (strlen(out) < strlen(extension) || strcmp(out + strlen(out) - strlen(extension), extension) == 0)
        return;
    (void)snprintf(joined, sizeof joined, "%s%s", out, extension);
    gn_path_number(out, joined, 1, false);
}

static enum gn_err decode_path(char out[GN_NAME_PATH_MAX + 1U], struct gn_slice coded)
{
    uint8_t raw[GN_NAME_PATH_MAX];
    size_t raw_len = 0, len = 0, depth = 0;
    const enum gn_err err = coded.len > 0 ? gn_name_unescape(raw, &raw_len, sizeof raw, coded) : GN_E_INVALID;
    if (err)
        return err == GN_E_LIMIT ? err : GN_E_MALFORMED;
    for (struct gn_slice rest = gn_slice_of(raw, raw_len); rest.len > 0;) {
        char name[GN_NAME_COMPONENT_MAX + 1U];
        sanitize_component(name, split_at(&rest, '/'));
        if (depth == 0)
            gn_path_unhide(name);
        if (++depth > GN_WEB_SELECTION_DEPTH_MAX || len + strlen(name) >= GN_NAME_PATH_MAX)
            return GN_E_LIMIT;
        if (len > 0)
            out[len++] = '/';
        memcpy(out + len, name, strlen(name) + 1U);
        len += strlen(name);
    }
    return GN_OK;
}

static uint32_t count_new_folders(const char *path, const char *previous)
{
    uint32_t count = 0;
    for (const char *slash = strchr(path, '/'); slash; slash = strchr(slash + 1, '/'))
        count += !previous || strncmp(path, previous, (size_t)(slash - path) + 1U) != 0;
    return count;
}

/* Adds the last file to its root. Files with equal names stay separate, and folders with equal names are one. */
static enum gn_err assign_root(struct gn_web_selection *s, struct gn_map *folders)
{
    struct gn_web_file *file = &s->files[s->len - 1U];
    const char *slash = strchr(file->path, '/');
    struct gn_id key;
    void *index = NULL;
    gn_hash_256(&key, gn_slice_of(file->path, slash ? (size_t)(slash - file->path) : 0U));
    const enum gn_err err = slash ? gn_map_add(folders, &index, &key) : GN_OK;
    if (err && err != GN_E_EXISTS)
        return err;
    file->root = err ? *(uint32_t *)index : (uint32_t)s->roots_len;
    if (!err)
        s->roots[s->roots_len++] = (struct gn_web_root){.first = (uint32_t)s->len - 1U, .is_folder = slash != NULL};
    if (index)
        *(uint32_t *)index = file->root;
    const uint32_t added = count_new_folders(file->path, s->len > 1U ? file[-1].path : NULL);
    s->folders += added;
    s->roots[file->root].folders += added;
    s->roots[file->root].files++;
    s->roots[file->root].size += file->size;
    return GN_OK;
}

static enum gn_err decode_line(struct gn_web_selection *s, struct gn_map *folders, struct gn_slice line)
{
    char path[GN_NAME_PATH_MAX + 1U] = "";
    struct gn_web_file file = {.line = gn_web_selection_checksum(0, line)};
    if (gn_http_number(&file.size, split_at(&line, ' ')) || gn_http_number(&file.modified_ms, split_at(&line, ' ')) ||
        file.size > GN_WEB_SELECTION_TOTAL_MAX - s->total)
        return GN_E_MALFORMED;
    const enum gn_err err = decode_path(path, line);
    if (err)
        return err;
    file.path = strdup(path);
    if (!file.path)
        return GN_E_NO_MEMORY;
    s->total += file.size;
    s->files[s->len++] = file;
    return assign_root(s, folders);
}

enum gn_err gn_web_selection_decode(struct gn_web_selection *out, const char **why, struct gn_slice text)
{
    struct gn_map folders;
    size_t lines = 0;
    *out = (struct gn_web_selection){.text_len = text.len};
    for (struct gn_slice rest = text; rest.len > 0; lines++)
        (void)split_at(&rest, '\n');
    *why = lines == 0 ? "The list of files is empty." : "One upload can have at most 100000 files.";
    if (lines == 0 || lines > GN_WEB_SELECTION_FILES_MAX)
        return lines == 0 ? GN_E_MALFORMED : GN_E_LIMIT;
    out->files = calloc(lines, sizeof *out->files);
    out->roots = calloc(lines, sizeof *out->roots);
    enum gn_err err = out->files && out->roots ? GN_OK : GN_E_NO_MEMORY;
    gn_map_init(&folders, gn_alloc_default(), sizeof(struct gn_id), sizeof(uint32_t), 0);
    while (!err && text.len > 0)
        err = decode_line(out, &folders, split_at(&text, '\n'));
    gn_map_fini(&folders);
    *why = err == GN_E_LIMIT       ? "A path is too long. The limits are 4000 bytes and 128 levels."
           : err == GN_E_NO_MEMORY ? "The other computer is out of memory."
                                   : "The list of files is invalid.";
    return err;
}

static struct gn_id version_key(const struct gn_web_file *file)
{
    struct gn_id key;
    const struct gn_slice pieces[] = {gn_slice_of(&file->size, sizeof file->size),
                                      gn_slice_of(&file->modified_ms, sizeof file->modified_ms),
                                      gn_slice_str(file->path)};
    gn_hash_pieces((uint8_t *)&key, sizeof key, NULL, 0, pieces, GN_ARRAY_LEN(pieces));
    return key;
}

bool gn_web_selection_has_finished(const struct gn_web_selection *s, const struct gn_web_file *file)
{
    return file->is_done && s->roots[file->root].files_done > 0;
}

/* Marks each file that `earlier` has stored, and records in `origins` which earlier root each root continues. */
static void match_stored_files(struct gn_web_selection *s, uint32_t *origins, const struct gn_web_selection *earlier)
{
    struct gn_map stored;
    enum gn_err err = GN_OK;
    gn_map_init(&stored, gn_alloc_default(), sizeof(struct gn_id), sizeof(uint32_t), 0);
    for (const struct gn_web_file *file = earlier->files; !err && file < earlier->files + earlier->len; file++) {
        const struct gn_id key = version_key(file);
        const uint32_t index = (uint32_t)(file - earlier->files);
        /* Without a time, a change could go unnoticed by a script that compares no checksums. */
        if (gn_web_selection_has_finished(earlier, file) && !file->is_outdated && file->modified_ms > 0)
            err = gn_map_set(&stored, &key, &index);
    }
    for (struct gn_web_file *file = s->files; !err && file < s->files + s->len; file++) {
        const struct gn_id key = version_key(file);
        const uint32_t *origin = gn_map_get(&stored, &key);
        if (!origin || s->roots[file->root].origin)
            continue;
        origins[file->root] = earlier->files[*origin].root;
        file->checksum = earlier->files[*origin].checksum;
        file->is_numbered = earlier->files[*origin].is_numbered;
        file->is_done = true;
        s->roots[file->root].files_done++;
        (void)gn_map_remove(&stored, &key);
    }
    gn_map_fini(&stored);
}

uint64_t gn_web_selection_continue(struct gn_web_selection *s, const struct gn_web_selection *earlier)
{
    uint64_t bytes = 0;
    uint32_t *origins = calloc(s->roots_len, sizeof *origins);
    if (!origins)
        return 0;
    match_stored_files(s, origins, earlier);
    for (size_t i = 0; i < s->roots_len; i++) {
        struct gn_web_root *root = &s->roots[i], *origin = &earlier->roots[origins[i]];
        if (root->origin || root->files_done == 0)
            continue;
        /* A root that already has its final name gets no further files. */
        if (root->files_done != origin->files_done || (!origin->folder && root->files_done != root->files)) {
            root->files_done = 0;
            continue;
        }
        root->origin = origin;
        root->folder = origin->folder;
        root->counted_folders = origin->counted_folders;
    }
    for (struct gn_web_file *file = s->files; file < s->files + s->len; file++) {
        file->is_done = gn_web_selection_has_finished(s, file);
        file->checksum = file->is_done ? file->checksum : 0U;
        bytes += file->is_done ? file->size - file->stored : 0U;
        file->stored = file->is_done ? file->size : 0U;
    }
    free(origins);
    return bytes;
}

void gn_web_selection_take_over(struct gn_web_selection *s)
{
    for (struct gn_web_root *root = s->roots; root < s->roots + s->roots_len; root++) {
        if (!root->origin)
            continue;
        root->origin->files_done = 0;
        root->origin->folder = NULL;
        root->origin = NULL;
    }
}

void gn_web_selection_fini(struct gn_web_selection *s)
{
    for (size_t i = 0; i < s->len; i++)
        free(s->files[i].path);
    free(s->files);
    free(s->roots);
    *s = (struct gn_web_selection){.files = NULL};
}
