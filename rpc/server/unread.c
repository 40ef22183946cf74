/* rpc/server/unread.c - counts the references to each message, and shortens the longest queues. */
#include "rpc/server/unread.h"

#include <string.h>

#include "base/alloc.h"
#include "base/minmax.h"
#include "base/os_clock.h"

#define STALLED_AFTER GN_SECONDS(3)

struct gn_unread_copy {
    uint32_t entries, senders; /* The entries that refer to this copy, and those that are the first of their queue. */
    uint64_t number;
    size_t len;
    uint8_t bytes[];
};

static struct gn_unread_copy *share_copy(struct gn_unread_pool *pool, struct gn_slice data, uint64_t number)
{
    for (size_t i = 0; i < GN_ARRAY_LEN(pool->recent); i++) {
        struct gn_unread_copy *known = pool->recent[i];
        if (known && known->number == number && gn_slice_eq(gn_slice_of(known->bytes, known->len), data))
            return known;
    }
    struct gn_unread_copy *copy = gn_alloc_resize(NULL, NULL, sizeof *copy + data.len);
    if (!copy)
        return NULL;
    *copy = (struct gn_unread_copy){.number = number, .len = data.len};
    if (data.len > 0)
        memcpy(copy->bytes, data.data, data.len);
    pool->waiting += sizeof *copy + data.len;
    pool->recent[pool->copies++ % GN_ARRAY_LEN(pool->recent)] = copy;
    return copy;
}

static size_t size_of_entry(const struct gn_unread_entry *e)
{
    return sizeof *e + e->head_len + e->copy->len;
}

static void free_unread_entry(struct gn_unread_pool *pool, struct gn_unread_entry *e)
{
    pool->waiting -= sizeof *e + e->head_len;
    if (--e->copy->entries == 0) {
        for (size_t i = 0; i < GN_ARRAY_LEN(pool->recent); i++)
            pool->recent[i] = pool->recent[i] == e->copy ? NULL : pool->recent[i];
        pool->waiting -= sizeof *e->copy + e->copy->len;
        gn_alloc_free(NULL, e->copy);
    }
    gn_alloc_free(NULL, e);
}

static void set_first_entry(struct gn_unread *q, struct gn_unread_entry *e)
{
    const size_t ended = q->first && --q->first->copy->senders == 0 ? q->first->copy->len : 0;
    const size_t started = e && e->copy->senders++ == 0 ? e->copy->len : 0;
    q->pool->sending = q->pool->sending + started - ended;
    q->pool->waiting = q->pool->waiting + ended - started;
    q->first = e;
    q->offset = 0;
    q->read_at = e ? gn_os_clock_now() : 0;
}

bool gn_unread_push(struct gn_unread *q, struct gn_slice head, struct gn_slice data, uint64_t number)
{
    struct gn_unread_entry *e = gn_alloc_resize(NULL, NULL, sizeof *e + head.len);
    struct gn_unread_copy *copy = e ? share_copy(q->pool, data, number) : NULL;
    if (!copy) {
        gn_alloc_free(NULL, e);
        return false;
    }
    *e = (struct gn_unread_entry){.copy = copy, .head_len = head.len};
    memcpy(e->head, head.data, head.len);
    copy->entries++;
    q->pool->waiting += sizeof *e + head.len;
    q->bytes += size_of_entry(e);
    if (q->first) {
        q->last->next = e;
    } else {
        set_first_entry(q, e);
        gn_list_push_back(&q->pool->queues, &q->node);
        q->pool->queues_len++;
    }
    q->last = e;
    return true;
}

struct gn_slice gn_unread_peek(const struct gn_unread *q)
{
    return gn_slice_of(q->first->copy->bytes + q->offset, q->first->copy->len - q->offset);
}

void gn_unread_advance(struct gn_unread *q, size_t len)
{
    q->offset += len;
    q->read_at = gn_os_clock_now();
}

void gn_unread_pop(struct gn_unread *q)
{
    struct gn_unread_entry *e = q->first;
    set_first_entry(q, e->next);
    q->bytes -= size_of_entry(e);
    free_unread_entry(q->pool, e);
    if (q->first)
        return;
    gn_list_remove(&q->node);
    q->pool->queues_len--;
}

void gn_unread_clear(struct gn_unread *q)
{
    while (q->first)
        gn_unread_pop(q);
}

static size_t waiting_bytes(const struct gn_unread *q)
{
    return q->first ? q->bytes - size_of_entry(q->first) : 0;
}

void gn_unread_drop_next(struct gn_unread *q, struct gn_unread_entry *previous)
{
    struct gn_unread_entry *e = previous->next;
    previous->next = e->next;
    q->last = e->next ? q->last : previous;
    q->bytes -= size_of_entry(e);
    q->on_lost(q, e->head);
    free_unread_entry(q->pool, e);
}

static void shorten_queue(struct gn_unread *q, size_t bytes)
{
    while (waiting_bytes(q) > bytes)
        gn_unread_drop_next(q, q->first);
}

void gn_unread_trim(struct gn_unread_pool *pool, size_t limit)
{
    while (pool->waiting > limit) {
        size_t longest = 0;
        GN_LIST_FOR (n, &pool->queues)
            longest = (size_t)gn_max(longest, waiting_bytes(GN_CONTAINER_OF(n, struct gn_unread, node)));
        if (longest == 0)
            return;
        /* Each pass removes a sixteenth, so that a full pool is not searched for every message. */
        GN_LIST_FOR_SAFE (n, after, &pool->queues)
            shorten_queue(GN_CONTAINER_OF(n, struct gn_unread, node), longest / 16U * 15U);
    }
}

bool gn_unread_is_behind(const struct gn_unread *q, size_t limit)
{
    const bool is_half_full =
        q->first && q->pool->waiting >= limit / 2U && waiting_bytes(q) >= limit / 2U / q->pool->queues_len;
    return is_half_full && gn_os_clock_now() - q->read_at < STALLED_AFTER;
}
