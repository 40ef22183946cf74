/* storage/spaces/entry_cache.c - appends copies of entries to one buffer, which is freed as a whole. */
#include "storage/spaces/entry_cache.h"

#include <string.h>

#include "base/hash.h"

#define BYTES_MAX ((size_t)16 * 1024U * 1024U)
#define COPY_MAX 4096U
#define CHAINS 65536U
#define CHAIN_MAX 8U /* Names that were chosen to collide cannot make a chain longer than this. */

/* A read touches only its chain and its copy, because each further access would miss the processor's cache. */
struct copy {
    uint32_t next; /* A link is the offset of a copy plus 1, or 0 at the end of a chain. */
    uint32_t space;
    uint16_t name_len, entry_len;
    uint8_t bytes[]; /* The name, followed by the entry. */
};

static struct copy *copy_at(const struct gn_entry_cache *c, uint32_t link)
{
    return (void *)(c->copies.data + (link - 1U));
}

/* Returns the link to the name's copy, or else the end of its chain. Returns NULL if that chain cannot grow. */
static uint32_t *find_link(const struct gn_entry_cache *c, uint32_t space, struct gn_slice name)
{
    if (!c->chains)
        return NULL;
    uint32_t *link = &c->chains[(gn_hash_table(name.data, name.len) + space) % CHAINS];
    for (unsigned i = 0; i < CHAIN_MAX; i++) {
        struct copy *copy = *link ? copy_at(c, *link) : NULL;
        if (!copy || (copy->space == space && gn_slice_eq(gn_slice_of(copy->bytes, copy->name_len), name)))
            return link;
        link = &copy->next;
    }
    return NULL;
}

void gn_entry_cache_init(struct gn_entry_cache *c, const struct gn_alloc *alloc)
{
    *c = (struct gn_entry_cache){.alloc = alloc};
}

void gn_entry_cache_clear(struct gn_entry_cache *c)
{
    gn_alloc_free(c->alloc, c->chains);
    gn_buffer_fini(&c->copies, c->alloc);
    gn_entry_cache_init(c, c->alloc);
}

bool gn_entry_cache_get(const struct gn_entry_cache *c, struct gn_slice *out, uint32_t space, struct gn_slice name)
{
    const uint32_t *link = find_link(c, space, name);
    if (!link || !*link)
        return false;
    const struct copy *copy = copy_at(c, *link);
    *out = gn_slice_of(copy->bytes + copy->name_len, copy->entry_len);
    return true;
}

void gn_entry_cache_add(struct gn_entry_cache *c, uint32_t space, struct gn_slice name, struct gn_slice entry)
{
    const size_t unit = alignof(struct copy),
                 size = (sizeof(struct copy) + name.len + entry.len + unit - 1U) / unit * unit;
    if (++c->offered <= GN_ENTRY_CACHE_IGNORED || size > COPY_MAX || c->copies.len + size > BYTES_MAX)
        return;
    if (!c->chains)
        c->chains = gn_alloc_zeroed(c->alloc, CHAINS, sizeof *c->chains);
    struct copy *copy = (void *)gn_buffer_room(&c->copies, c->alloc, size); /* This call can move the links. */
    uint32_t *link = copy ? find_link(c, space, name) : NULL;
    if (!link || *link)
        return;
    *copy = (struct copy){.space = space, .name_len = (uint16_t)name.len, .entry_len = (uint16_t)entry.len};
    memcpy(copy->bytes, name.data, name.len);
    memcpy(copy->bytes + name.len, entry.data, entry.len);
    *link = (uint32_t)c->copies.len + 1U;
    gn_buffer_grow(&c->copies, size);
}

void gn_entry_cache_remove(struct gn_entry_cache *c, uint32_t space, struct gn_slice name)
{
    uint32_t *link = find_link(c, space, name);
    if (link && *link)
        *link = copy_at(c, *link)->next;
}
