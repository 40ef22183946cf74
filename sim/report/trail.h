/* sim/report/trail.h - keeps the most recent events, so that a report can show what preceded a violation.
 *
 * The ring buffer holds GN_TRAIL_MAX events in 2 MB. With 1,000 nodes, that covers at least the last few seconds.
 */
#ifndef GN_SIM_REPORT_TRAIL_H
#define GN_SIM_REPORT_TRAIL_H

#include <stddef.h>
#include <stdint.h>

#include "base/alloc.h"
#include "base/err.h"
#include "base/time.h"

#define GN_TRAIL_MAX 65536U
/* A node index that means "no node", for example for an address that belongs to no node. */
#define GN_TRAIL_NOBODY UINT32_MAX

enum gn_trail_kind {
    GN_TRAIL_ARRIVES,      /* A message was sent and will arrive at `until`. */
    GN_TRAIL_LOST,         /* A message was lost in transit. */
    GN_TRAIL_CUT,          /* A message was blocked by a partition. */
    GN_TRAIL_NOBODY_THERE, /* A message arrived, but its recipient was down or unreachable. */
    GN_TRAIL_REFUSED,      /* A message arrived corrupted. */
    GN_TRAIL_STARTS,       /* A node started. */
    GN_TRAIL_CRASHES,      /* A node crashed or shut down. */
    GN_TRAIL_OP_BEGINS,    /* An operation started. `method` holds its enum gn_sim_op_type. */
    GN_TRAIL_OP_ENDS,      /* An operation finished. `error` holds its result. */
};

struct gn_trail_entry {
    gn_time_us at; /* Time since the start of the run. */
    gn_time_us until;
    /* Node indexes of a message's sender and recipient. For other events, both hold the index of the node concerned. */
    uint32_t from, to;
    uint8_t kind; /* An enum gn_trail_kind. */
    uint8_t method;
    uint8_t reply;  /* 1 if the message is a response. */
    uint8_t stream; /* 1 if the message was sent on a stream instead of in a datagram. */
    uint8_t error;  /* An enum gn_err. */
};

struct gn_trail {
    const struct gn_alloc *alloc;
    struct gn_trail_entry *entries;
    uint64_t next; /* Total number of entries added so far. */
};

GN_MUST_CHECK enum gn_err gn_trail_init(struct gn_trail *t, const struct gn_alloc *alloc);
void gn_trail_fini(struct gn_trail *t);
/* Inserts an entry in chronological order. Sorting is needed because operation events are reported up to a
 * millisecond late. */
void gn_trail_add(struct gn_trail *t, const struct gn_trail_entry *entry);
/* Copies the newest `cap` entries that involve the node `place` to `out`, oldest first, and returns their number.
 * GN_TRAIL_NOBODY selects all nodes. */
size_t gn_trail_last(const struct gn_trail *t, struct gn_trail_entry *out, size_t cap, uint32_t place);

#endif
