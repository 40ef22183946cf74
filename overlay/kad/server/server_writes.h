/* overlay/kad/server/server_writes.h - validates and stores the records of PUT and ADD_PROVIDER, within the quotas.
 *
 * The writes of one key run one after the other. server.c checks the rate limit and the write token beforehand.
 */
#ifndef GN_OVERLAY_KAD_SERVER_SERVER_WRITES_H
#define GN_OVERLAY_KAD_SERVER_SERVER_WRITES_H

#include "overlay/kad/server/crowding.h"
#include "overlay/kad/server/server_wait.h"

/* Maximum number of provider records that one GET_PROVIDERS chooses from. */
#define GN_SERVER_LIST_MAX GN_CROWDING_MAX

struct gn_server_writes {
    const struct gn_server_context *context;
    struct gn_server_waits *waits;
    uint64_t bytes_max;
    uint32_t keys_max;
    uint32_t providers_max;
};

/* The sender of a record, and the time at which the record arrived. */
struct gn_server_writer {
    uint64_t group; /* The sender's subnet, from gn_addr_group. */
    bool exempt;    /* The sender is exempt from the storage quotas per subnet. */
    gn_time_us now;
    gn_wall_s wall;
};

/* Borrows `context` and `waits`, and copies the quotas from `config`. */
void gn_server_writes_init(struct gn_server_writes *s, const struct gn_server_context *context,
                           struct gn_server_waits *waits, const struct gn_overlay_config *config);
/* If there is no space for `query`, replies BUSY to one write that waits for an earlier write of its key. Otherwise the
 * writes of a single key could block all keys. Does nothing if `query` would have to wait for such a write itself. */
void gn_server_writes_make_room(struct gn_server_writes *s, struct gn_outbox *box,
                                const struct gn_server_request *query);
/* Validates and queues a PUT or ADD_PROVIDER whose writer has proved its address, or replies with the reason for a
 * refusal. */
enum gn_err gn_server_writes_begin(struct gn_server_writes *s, struct gn_outbox *box,
                                   const struct gn_server_request *query, const struct gn_server_writer *writer);
/* Implements gn_server_take. */
enum gn_err gn_server_writes_take(struct gn_server_writes *s, struct gn_outbox *box, struct gn_slice record,
                                  const struct gn_server_writer *writer);
/* Advances a write with the store's response. `w` is freed if the write finishes. */
enum gn_err gn_server_writes_answer(struct gn_server_writes *s, struct gn_outbox *box, struct gn_server_wait *w,
                                    const struct gn_store_answer *answer, gn_wall_s wall);
/* Replies to a write with `status`, frees the write, and starts the next queued write for its key. */
enum gn_err gn_server_writes_end(struct gn_server_writes *s, struct gn_outbox *box, struct gn_server_wait *w,
                                 enum gn_msg_status status);

#endif
