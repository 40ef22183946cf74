/* node/host/replies.c - a growing ring of the queries that await a reply. */
#include "node/host/replies.h"

#include <sodium.h>
#include <string.h>

#include "base/os_clock.h"

#define SLOTS_MIN 8U
#define SLOTS_MAX 1024U
#define STALE_AFTER GN_SECONDS(10)

static struct gn_reply_route *slot_of(struct gn_replies *ring, uint64_t token)
{
    for (uint32_t i = 0; i < ring->cap; i++)
        if (ring->slots[i].token == token)
            return &ring->slots[i];
    return NULL;
}

/* Returns a slot for a new entry. If no slot is free and the next entry is still recent, the ring is doubled up to
 * SLOTS_MAX. Otherwise that entry is overwritten. */
static struct gn_reply_route *slot_new(struct gn_replies *ring, gn_time_us now)
{
    for (uint32_t i = 0; i < ring->cap; i++) {
        struct gn_reply_route *r = &ring->slots[(ring->next + i) % ring->cap];
        if (r->token == 0) {
            ring->next = (ring->next + i + 1) % ring->cap;
            return r;
        }
    }
    struct gn_reply_route *oldest = ring->cap ? &ring->slots[ring->next] : NULL;
    bool young = !oldest || gn_time_sub(now, oldest->since) < STALE_AFTER;
    if (young && ring->cap < SLOTS_MAX) {
        uint32_t cap = ring->cap ? ring->cap * 2 : SLOTS_MIN;
        struct gn_reply_route *grown = gn_alloc_resize(ring->alloc, ring->slots, cap * sizeof *grown);
        if (grown) {
            memset(grown + ring->cap, 0, (cap - ring->cap) * sizeof *grown);
            ring->next = ring->cap + 1;
            ring->slots = grown;
            ring->cap = cap;
            return &grown[ring->next - 1];
        }
    }
    if (oldest)
        ring->next = (ring->next + 1) % ring->cap;
    return oldest;
}

uint64_t gn_replies_add(struct gn_replies *ring, const struct gn_seal_reply_key *key, struct gn_link_query *stream)
{
    gn_time_us now = gn_os_clock_now();
    struct gn_reply_route *r = slot_new(ring, now);
    if (!r)
        return 0;
    *r = (struct gn_reply_route){.token = ++ring->last_token, .since = now, .stream = stream};
    if (key)
        r->key = *key;
    return r->token;
}

bool gn_replies_take(struct gn_replies *ring, struct gn_reply_route *out, uint64_t token)
{
    struct gn_reply_route *r = token ? slot_of(ring, token) : NULL;
    if (!r)
        return false;
    *out = *r;
    memset(r, 0, sizeof *r);
    return true;
}

void gn_replies_forget_stream(struct gn_replies *ring, const struct gn_link_query *stream)
{
    for (uint32_t i = 0; i < ring->cap; i++)
        if (ring->slots[i].stream == stream)
            memset(&ring->slots[i], 0, sizeof ring->slots[i]);
}

void gn_replies_fini(struct gn_replies *ring)
{
    if (ring->slots)
        sodium_memzero(ring->slots, ring->cap * sizeof *ring->slots);
    gn_alloc_free(ring->alloc, ring->slots);
}
