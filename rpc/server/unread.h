/* rpc/server/unread.h - queues the messages that local subscribers have not read yet.
 *
 * The queues of a pool share one copy of each message. When the pool is full, the longest queues lose their oldest
 * messages. The first message of a queue is being delivered, so that message is never lost. A queue that
 * is behind slows its topic before the pool is full.
 */
#ifndef GN_RPC_SERVER_UNREAD_H
#define GN_RPC_SERVER_UNREAD_H

#include "base/list.h"
#include "base/slice.h"
#include "base/time.h"

/* The owner initialises `queues`, and zeroes the other fields. */
struct gn_unread_pool {
    struct gn_list queues; /* The queues that are not empty. */
    size_t queues_len;
    struct gn_unread_copy *recent[4]; /* The latest copies. A message has one copy for each of its encodings. */
    size_t copies;                    /* The number of copies that have been made. */
    size_t sending;                   /* The bytes of the messages that are the first of any queue. */
    size_t waiting;                   /* All other bytes. */
};

struct gn_unread_entry {
    struct gn_unread_entry *next;
    struct gn_unread_copy *copy;
    size_t head_len;
    uint64_t head[]; /* The bytes that belong to this subscriber alone. The type aligns them for a struct. */
};

/* The owner sets the first two fields, and zeroes the others. */
struct gn_unread {
    struct gn_unread_pool *pool;
    void (*on_lost)(struct gn_unread *q, const void *head); /* This callback may clear `q`. */
    struct gn_list_node node;
    struct gn_unread_entry *first, *last;
    size_t bytes;
    size_t offset;      /* The bytes of the first message that the owner has sent. */
    gn_time_us read_at; /* When the owner last sent a part of a message, or when the queue was last empty. */
    bool is_loss_fatal; /* The owner sets this flag if a loss ends its connection. */
};

/* Appends a message. Copies `head`, and shares `data` with a recent message that has the same bytes and `number`.
 * Returns false if allocation fails. */
bool gn_unread_push(struct gn_unread *q, struct gn_slice head, struct gn_slice data, uint64_t number);
/* Returns the data of the first message, from `offset` on. The queue must not be empty. */
struct gn_slice gn_unread_peek(const struct gn_unread *q);
/* Records that the owner has sent `len` further bytes of the first message, but not its end. */
void gn_unread_advance(struct gn_unread *q, size_t len);
void gn_unread_pop(struct gn_unread *q);
void gn_unread_clear(struct gn_unread *q);
/* Discards the message after `previous`, which must exist, and calls `on_lost`. */
void gn_unread_drop_next(struct gn_unread *q, struct gn_unread_entry *previous);
/* Discards messages until `waiting` is at most `limit`, and calls `on_lost` for each of them. */
void gn_unread_trim(struct gn_unread_pool *pool, size_t limit);
/* Returns true if the queue has half of its share of a pool of `limit` bytes, and that pool is half full. Returns false
 * if the subscriber has read nothing for 3 s, because a stalled subscriber must not slow the others. */
bool gn_unread_is_behind(const struct gn_unread *q, size_t limit);

#endif
