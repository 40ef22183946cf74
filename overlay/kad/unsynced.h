/* overlay/kad/unsynced.h - extends the store requests of overlay/io.h, whose types are frozen, for a store whose reads
 * see writes that are not durable yet.
 *
 * In its response to a GET or LIST, such a store sets `records_total` to the number of those writes for the target.
 * Before the overlay acknowledges a duplicate of such a record, it sends a barrier. A barrier is a PUT without a
 * record, which writes nothing and succeeds once the stored record is durable. Other stores never receive a barrier.
 */
#ifndef GN_OVERLAY_KAD_UNSYNCED_H
#define GN_OVERLAY_KAD_UNSYNCED_H

#include "overlay/io.h"

static inline bool gn_unsynced_needs_barrier(const struct gn_store_answer *read)
{
    return read->records_total > 0;
}

static inline struct gn_store_request gn_unsynced_barrier(const struct gn_store_entry *held)
{
    return (struct gn_store_request){.op = GN_STORE_PUT,
                                     .entry = {.kind = held->kind, .target = held->target, .sub = held->sub}};
}

static inline bool gn_unsynced_is_barrier(const struct gn_store_request *request)
{
    return request->op == GN_STORE_PUT && request->entry.record.len == 0;
}

#endif
