/* transport/meeting/call.h - reaches one peer through its record and its mailbox.
 *
 * A call works in rounds. A round reads the record, writes a request and punches a hole. After a failed round, the call
 * pauses for up to two hours and only polls the record. A new record ends the pause, unless it is the hourly renewal. A
 * call sends no packet once the node has stopped searching for the peer.
 *
 * The calls for which no user is waiting share one budget of bytes, and pause while it is empty. That budget is their
 * share of the node's allowance (env.h). A call that reaches its peer returns its bytes to both. The first rounds for a
 * waiting user are free, and only the allowance limits the later rounds.
 */
#ifndef GN_TRANSPORT_MEETING_CALL_H
#define GN_TRANSPORT_MEETING_CALL_H

#include "transport/meeting/env.h"
#include "transport/traversal/env.h"

struct gn_meeting_call;

struct gn_meeting_call_status {
    struct gn_id peer; /* The peer's id. For a code, it is zero until the record has been found. */
    bool is_code;
    bool has_requested;   /* A request has been stored in the mailbox. */
    unsigned families;    /* The IP versions of the peer's record, as bits of enum gn_meeting_family. */
    gn_time_us found_at;  /* When the record of a code was first found. */
    bool is_searching;    /* The call is running a port search. */
    bool needs_probes;    /* See gn_meeting_needs_probes. */
    gn_time_us wanted_at; /* When a search last asked for the peer. */
    enum gn_traversal_meeting state;
    const char *failure; /* A string literal that explains why the peer has not been reached, or NULL. */
    bool is_blocked;     /* The failure is certain, so that waiting will not help. */
};

/* Creates a call to the node or the code `topic`. Returns NULL if there is no memory. */
struct gn_meeting_call *gn_meeting_call_new(struct gn_meeting_env *env, const struct gn_id *topic, bool is_code);
void gn_meeting_call_free(struct gn_meeting_call *c); /* `c` may be NULL. */
/* Records that the search that began at `search` still needs a path. Only the callback `demand` runs. */
void gn_meeting_call_want(struct gn_meeting_call *c, gn_time_us search);
/* Gives the next waiting user new free rounds, and ends or shortens a pause after a failure. */
void gn_meeting_call_renew(struct gn_meeting_call *c);
/* Starts a new round and refills the budget's reserve, because this node has a new address or is online again. */
void gn_meeting_call_restart(struct gn_meeting_call *c);
/* Advances the call, and returns the time of the next tick. */
gn_time_us gn_meeting_call_tick(struct gn_meeting_call *c);
/* Works like gn_punch_attempt_receive. */
bool gn_meeting_call_receive(struct gn_meeting_call *c, const uint8_t probe[GN_PUNCH_BYTES],
                             const struct gn_addr *from);
struct gn_meeting_call_status gn_meeting_call_status(const struct gn_meeting_call *c);

#endif
