/* node/web/shortfall.c - counts missing files by visitor and path, and lists incomplete folders. */
#include "node/web/shortfall.h"

#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/hash.h"
#include "base/id.h"

#define SHOWN_MAX 1024U /* A missing file's path is only displayed, so its start is enough. */

static struct gn_id missing_key(const char *visitor, const char *path)
{
    struct gn_id key;
    const struct gn_slice pieces[] = {gn_slice_of(visitor, strlen(visitor) + 1U), gn_slice_str(path)};
    gn_hash_pieces((uint8_t *)&key, sizeof key, NULL, 0, pieces, GN_ARRAY_LEN(pieces));
    return key;
}

void gn_web_shortfall_init(struct gn_web_shortfall *s, uint32_t paths_max)
{
    gn_map_init(&s->files, gn_alloc_default(), sizeof(struct gn_id), sizeof(struct gn_web_missing_file), paths_max);
    s->files_len = 0;
    gn_list_init(&s->folders);
}

void gn_web_shortfall_fini(struct gn_web_shortfall *s)
{
    const void *key = NULL;
    void *value = NULL;
    for (uint32_t cursor = 0; gn_map_next(&s->files, &cursor, &key, &value);)
        free(((struct gn_web_missing_file *)value)->path);
    gn_map_fini(&s->files);
    GN_LIST_FOR_SAFE (n, after, &s->folders)
        gn_web_shortfall_remove_folder(GN_CONTAINER_OF(n, struct gn_web_incomplete_folder, node));
}

enum gn_err gn_web_shortfall_add_file(struct gn_web_shortfall *s, const char *visitor, const char *path)
{
    const struct gn_id key = missing_key(visitor, path);
    void *value = NULL;
    const enum gn_err err = gn_map_add(&s->files, &value, &key);
    if (err && err != GN_E_EXISTS)
        return err;
    struct gn_web_missing_file *file = value;
    if (!err)
        *file = (struct gn_web_missing_file){.path = strndup(path, SHOWN_MAX)};
    if (!file->path) {
        (void)gn_map_remove(&s->files, &key);
        return GN_E_NO_MEMORY;
    }
    file->count++;
    s->files_len++;
    return GN_OK;
}

void gn_web_shortfall_remove_file(struct gn_web_shortfall *s, const char *visitor, const char *path)
{
    const struct gn_id key = missing_key(visitor, path);
    struct gn_web_missing_file *file = gn_map_get(&s->files, &key);
    if (!file)
        return;
    s->files_len--;
    if (--file->count > 0)
        return;
    free(file->path);
    (void)gn_map_remove(&s->files, &key);
}

struct gn_web_incomplete_folder *gn_web_shortfall_add_folder(struct gn_web_shortfall *s)
{
    struct gn_web_incomplete_folder *folder = calloc(1, sizeof *folder);
    if (folder)
        gn_list_push_back(&s->folders, &folder->node);
    return folder;
}

void gn_web_shortfall_remove_folder(struct gn_web_incomplete_folder *folder)
{
    gn_list_remove(&folder->node);
    free(folder);
}
