/* storage/spaces/entry_cache.c - appends copies of entries to one buffer, which is freed as a whole. */
#include "storage/spaces/entry_cache.h"

#include <string.h>

#define BYTES_MAX ((size_t)16 * 1024U * 1024U)
#define COPY_MAX 4096U

struct address {
    uint32_t space;
    uint8_t place[GN_SPACE_PLACE];
};

static struct address address_of(uint32_t space, const uint8_t place[GN_SPACE_PLACE])
{
    struct address a = {.space = space};
    memcpy(a.place, place, sizeof a.place);
    return a;
}

void gn_entry_cache_init(struct gn_entry_cache *c, const struct gn_alloc *alloc)
{
    *c = (struct gn_entry_cache){.alloc = alloc};
    gn_map_init(&c->offsets, alloc, sizeof(struct address), sizeof(size_t), 0);
}

void gn_entry_cache_clear(struct gn_entry_cache *c)
{
    gn_map_fini(&c->offsets);
    gn_buffer_fini(&c->copies, c->alloc);
    gn_entry_cache_init(c, c->alloc);
}

bool gn_entry_cache_get(const struct gn_entry_cache *c, struct gn_space_entry *out, uint32_t space,
                        const uint8_t place[GN_SPACE_PLACE])
{
    const struct address address = address_of(space, place);
    const size_t *offset = gn_map_get(&c->offsets, &address);
    if (!offset)
        return false;
    const uint8_t *copy = gn_buffer_slice(&c->copies).data + *offset;
    memcpy(out, copy, sizeof *out);
    out->key.data = copy + sizeof *out;
    out->bytes.data = out->key.data + out->key.len;
    return true;
}

void gn_entry_cache_add(struct gn_entry_cache *c, uint32_t space, const struct gn_space_entry *e)
{
    const struct address address = address_of(space, e->place);
    const size_t offset = c->copies.len, size = sizeof *e + e->key.len + e->bytes.len;
    if (++c->offered <= GN_ENTRY_CACHE_IGNORED || size > COPY_MAX || offset + size > BYTES_MAX)
        return;
    uint8_t *copy = gn_buffer_room(&c->copies, c->alloc, size);
    if (!copy || gn_map_set(&c->offsets, &address, &offset) != GN_OK)
        return;
    memcpy(copy, e, sizeof *e);
    memcpy(copy + sizeof *e, e->key.data, e->key.len);
    memcpy(copy + sizeof *e + e->key.len, e->bytes.data, e->bytes.len);
    gn_buffer_grow(&c->copies, size);
}

void gn_entry_cache_remove(struct gn_entry_cache *c, uint32_t space, const uint8_t place[GN_SPACE_PLACE])
{
    const struct address address = address_of(space, place);
    (void)gn_map_remove(&c->offsets, &address);
}
