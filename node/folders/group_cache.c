/* node/folders/group_cache.c - a map from content ids to group hashes, with a list in the order of use. */
#include "node/folders/group_cache.h"

#include <pthread.h>
#include <string.h>

#include "base/check.h"
#include "base/list.h"
#include "base/map.h"
#include "node/folders/os_content.h"

#define BYTES_MAX ((size_t)4 * 1024U * 1024U)

struct entry {
    struct gn_list_node node;
    struct gn_id content;
    size_t bytes; /* The size of this allocation. */
    struct gn_merkle_hash groups[];
};

struct gn_group_cache {
    const struct gn_alloc *alloc;
    pthread_mutex_t mutex; /* Guards the remaining fields. */
    struct gn_map by_content;
    struct gn_list entries; /* The least recently used entry is first. */
    size_t bytes;
};

static struct entry *use_entry(struct gn_group_cache *c, const struct gn_id *content)
{
    struct entry **found = gn_map_get(&c->by_content, content);
    if (!found)
        return NULL;
    gn_list_move_back(&c->entries, &(*found)->node);
    return *found;
}

static void shrink_cache(struct gn_group_cache *c, size_t bytes_max)
{
    for (struct gn_list_node *n; c->bytes > bytes_max && (n = gn_list_pop_front(&c->entries));) {
        struct entry *e = GN_CONTAINER_OF(n, struct entry, node);
        c->bytes -= e->bytes;
        (void)gn_map_remove(&c->by_content, &e->content);
        gn_alloc_free(c->alloc, e);
    }
}

struct gn_group_cache *gn_group_cache_new(const struct gn_alloc *alloc)
{
    struct gn_group_cache *c = gn_alloc_zeroed(alloc, 1, sizeof *c);
    if (!c)
        return NULL;
    c->alloc = alloc;
    GN_CHECK(pthread_mutex_init(&c->mutex, NULL) == 0);
    gn_map_init(&c->by_content, alloc, sizeof(struct gn_id), sizeof(struct entry *), 0);
    gn_list_init(&c->entries);
    return c;
}

void gn_group_cache_free(struct gn_group_cache *c)
{
    if (!c)
        return;
    shrink_cache(c, 0);
    gn_map_fini(&c->by_content);
    (void)pthread_mutex_destroy(&c->mutex);
    gn_alloc_free(c->alloc, c);
}

void gn_group_cache_put(struct gn_group_cache *c, const struct gn_merkle_hash *root, uint64_t length,
                        const struct gn_merkle_hash *groups)
{
    const size_t groups_bytes = (size_t)gn_folder_content_groups(length) * sizeof *groups;
    struct entry *e = gn_alloc_zeroed(c->alloc, 1, sizeof *e + groups_bytes);
    if (!e)
        return;
    e->bytes = sizeof *e + groups_bytes;
    gn_merkle_content_id(&e->content, length, root);
    memcpy(e->groups, groups, groups_bytes);
    GN_CHECK(pthread_mutex_lock(&c->mutex) == 0);
    if (!use_entry(c, &e->content) && gn_map_set(&c->by_content, &e->content, &e) == GN_OK) {
        shrink_cache(c, BYTES_MAX);
        gn_list_push_back(&c->entries, &e->node);
        c->bytes += e->bytes;
    } else {
        gn_alloc_free(c->alloc, e);
    }
    GN_CHECK(pthread_mutex_unlock(&c->mutex) == 0);
}

bool gn_group_cache_get(struct gn_group_cache *c, struct gn_merkle_hash *out, const struct gn_merkle_hash *root,
                        uint64_t length, uint64_t first, size_t count)
{
    struct gn_id content;
    GN_CHECK(first + count <= gn_folder_content_groups(length));
    gn_merkle_content_id(&content, length, root);
    GN_CHECK(pthread_mutex_lock(&c->mutex) == 0);
    const struct entry *e = use_entry(c, &content);
    const bool is_cached = e != NULL;
    if (is_cached)
        memcpy(out, &e->groups[first], count * sizeof *out);
    GN_CHECK(pthread_mutex_unlock(&c->mutex) == 0);
    return is_cached;
}
