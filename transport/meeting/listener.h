/* transport/meeting/listener.h - publishes this node's record, polls its mailbox, and sends probes to callers.
 *
 * The listener acts on at most six requests in any minute, and ignores further requests.
 */
#ifndef GN_TRANSPORT_MEETING_LISTENER_H
#define GN_TRANSPORT_MEETING_LISTENER_H

#include "transport/meeting/env.h"

struct gn_meeting_listener;

struct gn_meeting_listener_status {
    bool is_published; /* A Mainline node has returned a record with this node's current public address. */
    bool is_polling;
    bool needs_relay;     /* Hole punching has not reached the latest caller. */
    bool is_woken;        /* A volunteer has reported a caller that cannot reach the mailbox. */
    bool cannot_publish;  /* A put has failed, and no record has been stored so far. */
    unsigned outages;     /* Number of times that Mainline has responded again after an outage. */
    uint64_t requests;    /* Number of requests that the listener has acted on. */
    uint64_t ignored;     /* Number of requests beyond the rate limit. */
    const char *obstacle; /* A string literal if hole punching cannot reach the latest caller, or NULL. */
    /* The address of another machine that has recently stored a record with this node's identity, or GN_ADDR_NONE. */
    struct gn_addr twin;
};

/* Creates a listener for this node's id, or for `code` unless it is NULL. Returns NULL if there is no memory. */
struct gn_meeting_listener *gn_meeting_listener_new(struct gn_meeting_env *env, const struct gn_id *code);
void gn_meeting_listener_free(struct gn_meeting_listener *l); /* `l` may be NULL. */
/* Starts the operations that are due, and returns the time of the next call. */
gn_time_us gn_meeting_listener_tick(struct gn_meeting_listener *l);
/* Works like gn_punch_attempt_receive for all of the listener's attempts. */
bool gn_meeting_listener_receive(struct gn_meeting_listener *l, const uint8_t probe[GN_PUNCH_BYTES],
                                 const struct gn_addr *from);
/* Stores the record again even if it is unchanged, so that callers that have given up try again. */
void gn_meeting_listener_republish(struct gn_meeting_listener *l);
struct gn_meeting_listener_status gn_meeting_listener_status(const struct gn_meeting_listener *l);

#endif
