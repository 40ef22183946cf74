/* cli/web/selection.c - parses the lines of an upload's list, and groups the files by their first component. */
#include "cli/web/selection.h"

#include <stdlib.h>
#include <string.h>

#include <ghostnet/http.h>

#include "base/hash.h"
#include "base/map.h"
#include "base/name.h"

/* Removes the text before the first `separator`, and the separator, from `*rest`. Returns that text. */
static struct gn_slice split_at(struct gn_slice *rest, char separator)
{
    const uint8_t *end = rest->len > 0 ? memchr(rest->data, separator, rest->len) : NULL;
    const struct gn_slice head = gn_slice_of(rest->data, end ? (size_t)(end - rest->data) : rest->len);
    *rest = gn_slice_of(end ? end + 1 : rest->data, end ? rest->len - head.len - 1U : 0U);
    return head;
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
        gn_name_sanitize(name, split_at(&rest, '/'));
        if (++depth > GN_WEB_SELECTION_DEPTH_MAX || len + strlen(name) >= GN_NAME_PATH_MAX)
            return GN_E_LIMIT;
        if (len > 0)
            out[len++] = '/';
        memcpy(out + len, name, strlen(name) + 1U);
        len += strlen(name);
    }
    return GN_OK;
}

static size_t count_new_folders(const char *path, const char *previous)
{
    size_t count = 0;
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
    s->roots[file->root].files++;
    s->roots[file->root].size += file->size;
    return GN_OK;
}

static enum gn_err decode_line(struct gn_web_selection *s, struct gn_map *folders, struct gn_slice line)
{
    char path[GN_NAME_PATH_MAX + 1U] = "";
    struct gn_web_file file = {.path = NULL};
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
    const char *previous = s->len > 0 ? s->files[s->len - 1U].path : NULL;
    s->folders += count_new_folders(path, previous);
    s->files[s->len++] = file;
    return assign_root(s, folders);
}

enum gn_err gn_web_selection_decode(struct gn_web_selection *out, const char **why, struct gn_slice text)
{
    struct gn_map folders;
    size_t lines = 0;
    *out = (struct gn_web_selection){.files = NULL};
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

void gn_web_selection_fini(struct gn_web_selection *s)
{
    for (size_t i = 0; i < s->len; i++)
        free(s->files[i].path);
    free(s->files);
    free(s->roots);
    *s = (struct gn_web_selection){.files = NULL};
}
