/* base/slab.c - allocates objects in chunks. Each object is preceded by an 8-byte header that holds its handle. */
#include "base/slab.h"

#include <string.h>

#include "base/array.h"
#include "base/check.h"

#define PLACE_BITS 24U
#define PLACE_MASK ((UINT32_C(1) << PLACE_BITS) - 1U)
#define LIVE UINT32_MAX

struct header {
    uint32_t handle; /* Handle of the live object, or the handle that the slot's next object will get. */
    uint32_t next; /* LIVE if the slot is in use. Otherwise the next free slot + 1, or 0 at the end of the free list. */
};

/* The counters of a slab. The first chunk of objects follows this struct in the same allocation. */
struct gn_slab_objects {
    /* All chunks except the first, so that a small slab needs no chunk array. The alignment keeps the objects that
     * follow this struct aligned on 32-bit systems. */
    alignas(8) uint8_t **chunks;
    uint32_t chunks_len;
    size_t chunks_cap;
    uint32_t used; /* Number of slots that have ever been used. */
    uint32_t len;
    uint32_t free_first; /* One plus the number of the slot that has been free for longest, or 0 if no slot is free. */
    uint32_t free_last;
};

static struct header *header_at(const struct gn_slab *s, uint32_t place)
{
    uint8_t *chunk = (uint8_t *)(s->objects + 1);

    if (place >= s->chunk_objects) {
        chunk = s->objects->chunks[place / s->chunk_objects - 1U];
        place %= s->chunk_objects;
    }
    return (struct header *)(void *)(chunk + (size_t)place * s->object_len);
}

void gn_slab_init(struct gn_slab *s, const struct gn_alloc *alloc, size_t object_len, uint32_t chunk_objects,
                  uint32_t limit)
{
    GN_CHECK(object_len >= 1 && object_len <= UINT32_MAX / 2U && chunk_objects >= 1 && limit <= GN_SLAB_LIMIT_MAX);
    *s = (struct gn_slab){
        .alloc = alloc,
        .object_len = (uint32_t)((sizeof(struct header) + object_len + 7U) & ~(size_t)7U),
        .chunk_objects = chunk_objects,
        .limit = limit ? limit : GN_SLAB_LIMIT_MAX,
    };
}

void gn_slab_fini(struct gn_slab *s)
{
    struct gn_slab_objects *o = s->objects;

    if (o) {
        for (uint32_t i = 0; i < o->chunks_len; i++) {
            gn_alloc_free(s->alloc, o->chunks[i]);
        }
        gn_alloc_free(s->alloc, o->chunks);
        gn_alloc_free(s->alloc, o);
    }
    s->objects = NULL;
    s->age = 0;
    s->span = 0;
}

static enum gn_err allocate_object_lists(struct gn_slab *s)
{
    size_t chunk_len = (size_t)s->chunk_objects * s->object_len;

    s->objects = (struct gn_slab_objects *)gn_alloc_zeroed(s->alloc, 1, sizeof *s->objects + chunk_len);
    return s->objects ? GN_OK : GN_E_NO_MEMORY;
}

static enum gn_err add_chunk(struct gn_slab *s)
{
    struct gn_slab_objects *o = s->objects;

    if (GN_ARRAY_RESERVE(s->alloc, &o->chunks, &o->chunks_cap, o->chunks_len + 1U, 4U, UINT32_MAX)) {
        return GN_E_NO_MEMORY;
    }
    uint8_t *chunk = (uint8_t *)gn_alloc_zeroed(s->alloc, s->chunk_objects, s->object_len);
    if (!chunk) {
        return GN_E_NO_MEMORY;
    }
    o->chunks[o->chunks_len++] = chunk;
    return GN_OK;
}

/* Ensures that memory is allocated for the first slot that has never been used. */
static enum gn_err make_room_for_object(struct gn_slab *s)
{
    if (!s->objects) {
        return allocate_object_lists(s);
    }
    return s->objects->used / s->chunk_objects == s->objects->chunks_len + 1U ? add_chunk(s) : GN_OK;
}

enum gn_err gn_slab_take(struct gn_slab *s, uint32_t *handle, void **object)
{
    struct gn_slab_objects *o = s->objects;
    struct header *h;

    *handle = 0;
    if (object) {
        *object = NULL;
    }
    if (gn_slab_len(s) == s->limit) {
        return GN_E_FULL;
    }
    if (o && o->free_first) {
        h = header_at(s, o->free_first - 1U);
        o->free_first = h->next;
        if (o->free_first == 0) {
            o->free_last = 0;
        }
        memset(h + 1, 0, s->object_len - sizeof *h);
    } else {
        enum gn_err err = make_room_for_object(s);

        if (err) {
            return err;
        }
        o = s->objects;
        h = header_at(s, o->used);
        o->used++;
        h->handle = o->used | (uint32_t)s->age << PLACE_BITS;
    }
    h->next = LIVE;
    o->len++;
    *handle = h->handle;
    if (object) {
        *object = h + 1;
    }
    return GN_OK;
}

static struct header *live_header(const struct gn_slab *s, uint32_t handle)
{
    /* For handle 0, the subtraction wraps around and gives an invalid slot number. */
    uint32_t place = (handle & PLACE_MASK) - 1U;
    struct header *h;

    if (!s->objects || place >= s->objects->used) {
        return NULL;
    }
    h = header_at(s, place);
    return h->next == LIVE && h->handle == handle ? h : NULL;
}

void *gn_slab_get(const struct gn_slab *s, uint32_t handle)
{
    struct header *h = live_header(s, handle);

    return h ? h + 1 : NULL;
}

uint32_t gn_slab_handle(const void *object)
{
    const struct header *h = (const struct header *)object - 1;

    GN_CHECK(h->next == LIVE);
    return h->handle;
}

enum gn_err gn_slab_release(struct gn_slab *s, uint32_t handle)
{
    struct header *h = live_header(s, handle);
    struct gn_slab_objects *o = s->objects;
    uint32_t number = handle & PLACE_MASK;

    if (!h) {
        return GN_E_INVALID;
    }
    h->handle += UINT32_C(1) << PLACE_BITS; /* Increment the generation, which wraps around after 255. */
    uint8_t span = (uint8_t)((h->handle >> PLACE_BITS) - s->age);
    s->span = span > s->span ? span : s->span;
    h->next = 0;
    if (o->free_last) {
        header_at(s, o->free_last - 1U)->next = number;
    } else {
        o->free_first = number;
    }
    o->free_last = number;
    o->len--;
    return GN_OK;
}

void gn_slab_trim(struct gn_slab *s)
{
    uint8_t age = (uint8_t)(s->age + s->span);

    if (s->objects && s->objects->len == 0) {
        gn_slab_fini(s);
        s->age = age;
    }
}

uint32_t gn_slab_len(const struct gn_slab *s)
{
    return s->objects ? s->objects->len : 0;
}

uint32_t gn_slab_next(const struct gn_slab *s, uint32_t *cursor)
{
    while (s->objects && *cursor < s->objects->used) {
        const struct header *h = header_at(s, (*cursor)++);

        if (h->next == LIVE) {
            return h->handle;
        }
    }
    return 0;
}
