/* node/spaces/members.h - the other members of a space: where they are, what they have, when to meet them.
 *
 * Life: gn_members_new .. gn_members_free. Threads: the loop's. Purity: reads the clocks.
 *
 * A change makes the other members `behind`; each of them is met soon, and what it learns makes others behind at its
 * place. Those that seem equal are met now and then all the same: a meeting without differences takes 400 bytes.
 */
#ifndef GN_NODE_SPACES_MEMBERS_H
#define GN_NODE_SPACES_MEMBERS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/contact.h"
#include "base/time.h"
#include "node/spaces/env.h"
#include "overlay/spaces/session.h"
#include "overlay/spaces/ticket.h"
#include "overlay/spaces/writers.h"

#define GN_MEMBERS_MAX 32U /* per space; the one that was silent for longest makes place */
#define GN_MEMBERS_TEXT_MAX (GN_MEMBERS_MAX * GN_CONTACT_TEXT_MAX)

struct gn_members;

#define GN_MEMBERS_WRITERS_MAX (GN_MEMBERS_MAX * 2U * GN_ID_BYTES)

/* The outcome of a completed session. Entries of revoked writers do not count as refused. */
struct gn_member_sync {
    gn_time_us began_at;
    bool initiated;                  /* this node opened the stream */
    bool cut;                        /* a limit was reached, so another session is needed */
    bool refused_there;              /* the member refused entries of this node */
    enum gn_kv_refusal refused_here; /* why this node refused entries; GN_KV_REFUSALS: it refused none */
    uint64_t adopted;                /* entries of frozen writers that this node accepted */
};

/* What is known of one; only members.c changes it. */
struct gn_member {
    struct gn_id id;
    struct gn_addr addr;        /* the last known one, which is only a hint for gn_links_open */
    bool behind;                /* something changed here since we last were equal */
    bool meeting;               /* it keeps its place so long */
    gn_time_us after;           /* not before: pause, or back-off */
    unsigned failures;          /* in a row */
    gn_time_us refused_at;      /* it answered, and would not; 0: never */
    gn_time_us begun_at;        /* when we last began a meeting; 0: never */
    gn_time_us lost_at;         /* the first of them */
    gn_time_us ping_at;         /* whether it is back */
    bool silent;                /* it did not answer that the last time */
    bool candidate;             /* it was seen in the topic, which anyone can join, and has not proved its membership */
    gn_time_us heard_at;        /* when it last sent data in a session; 0: never */
    gn_time_us synced_at;       /* when the last session was completed; 0: never */
    gn_time_us equal_at;        /* the same for the last session in which no entry was refused */
    struct gn_member_sync last; /* the last completed session */
    struct gn_id writer;        /* the key that it writes with; zero: unknown, or it only reads */
    uint64_t has;               /* our own writes up to this change are on its disk, or newer ones */
    gn_time_us rtt;             /* in the last session; 0: unknown */
    unsigned pushes;            /* in flight */
    gn_time_us push_after;      /* no push is tried before this time */
    bool clock_known;
    int64_t clock_ms;      /* as gn_members_clock_ms */
    struct gn_id clock_by; /* the writer that says so; when it agrees with ours none need */
};

/* Borrows env, and the writers of the space. NULL: no memory. */
struct gn_members *gn_members_new(const struct gn_spaces_env *env, const struct gn_kv_writers *writers);
void gn_members_free(struct gn_members *ms); /* NULL is fine */

/* ---- the list of members ---- */

size_t gn_members_len(const struct gn_members *ms);
/* Borrowed until the next one is added. i: below gn_members_len. */
const struct gn_member *gn_members_at(const struct gn_members *ms, size_t i);
const struct gn_member *gn_members_find(const struct gn_members *ms, const struct gn_id *id); /* NULL: unknown */
/* A new member is behind; for a known one the address is updated. */
void gn_members_add(struct gn_members *ms, const struct gn_contact *contact);
/* The same for a neighbour in the topic. A candidate is not saved, not counted, and never displaces a member. */
void gn_members_add_candidate(struct gn_members *ms, const struct gn_contact *contact);
/* Records the key that a member writes with. Keys without a grant are ignored. */
void gn_members_set_writer(struct gn_members *ms, const struct gn_id *id, const struct gn_id *writer);
/* Fills `out` with those that were reached lately, `but` one. Returns how many. */
size_t gn_members_reached(const struct gn_members *ms, struct gn_contact out[GN_MEMBERS_MAX], const struct gn_id *but);

/* Fills `text` for the next start if there is news for it; returns its length, or 0. */
size_t gn_members_save(struct gn_members *ms, char text[GN_MEMBERS_TEXT_MAX]);
void gn_members_load(struct gn_members *ms, struct gn_slice text);
/* The same for the members' writer keys, as pairs of a node id and a key. Load the members first. */
size_t gn_members_save_writers(struct gn_members *ms, uint8_t out[GN_MEMBERS_WRITERS_MAX]);
void gn_members_load_writers(struct gn_members *ms, struct gn_slice bytes);

/* ---- when to meet them ---- */

/* Something changed here; `by` (may be NULL) knows it already. */
void gn_members_changed(struct gn_members *ms, const struct gn_id *by);
/* There is something that this member has and we lack. at_once: it is there now, whatever happened before. */
void gn_members_want(struct gn_members *ms, const struct gn_id *id, bool at_once);
/* A write waits until the member has our changes up to this one, and they cannot be pushed. */
void gn_members_hurry(struct gn_members *ms, const struct gn_id *id, uint64_t change);
void gn_members_pushing(struct gn_members *ms, const struct gn_id *id);
/* A push of the changes up to this one has ended. After an error the changes are delivered in a session. REFUSED: the
 * member may be too old to understand a push. */
void gn_members_pushed(struct gn_members *ms, const struct gn_id *id, uint64_t change, enum gn_err err);
/* How many have it. */
size_t gn_members_have(const struct gn_members *ms, uint64_t change);
/* No member has found us equal for so long that there may be much to catch up with. */
bool gn_members_were_offline(const struct gn_members *ms);

bool gn_members_is_due(const struct gn_member *m);
/* We begin a meeting: what changes from now on counts again. */
void gn_members_begin(struct gn_members *ms, const struct gn_id *id);
/* Whether one runs, no matter which side began it. */
void gn_members_set_meeting(struct gn_members *ms, const struct gn_id *id, bool meeting);
/* The member has sent data in a session, on a connection with this round-trip time. */
void gn_members_heard(struct gn_members *ms, const struct gn_id *id, gn_time_us rtt);
/* This node's network has changed: ends the back-off and syncs with all members. */
void gn_members_retry(struct gn_members *ms);
/* A session was completed. */
void gn_members_synced(struct gn_members *ms, const struct gn_id *id, const struct gn_member_sync *sync);
/* A session that this node began has failed. The member is tried again with back-off. */
void gn_members_failed(struct gn_members *ms, const struct gn_id *id, enum gn_err err);
/* Returns why this replica lacks entries that a member has offered, or GN_KV_REFUSALS if it lacks none. */
enum gn_kv_refusal gn_members_why_incomplete(const struct gn_members *ms);
/* All our changes up to this one are on a member's disk. */
void gn_members_note_has(struct gn_members *ms, const struct gn_id *id, uint64_t change);

/* ---- those that were lost ---- */

/* Is it time to ask whether it is back? `silent`: nothing comes from it in a meeting that runs. */
bool gn_members_is_lost(const struct gn_member *m, bool silent);
/* It is being asked: the longer it is away, the later again. */
void gn_members_pinged(struct gn_members *ms, const struct gn_id *id);
/* Whether a ping to this address was answered. `was_cut`: connections to it could not stand before. */
void gn_members_ponged(struct gn_members *ms, const struct gn_contact *member, bool answered, bool was_cut);

/* ---- their clocks ---- */

/* This machine's clock less the time since its start, which cannot be set. */
int64_t gn_members_clock_ms(void);
/* From its HELLO or CLOCK. True: our clock is wrong, as is known since now. */
bool gn_members_note_clock(struct gn_members *ms, const struct gn_id *id, const struct gn_kv_event *event);
/* How far most members' clocks are from ours, when that is too far; else 0. A member that may not write forbids
 * nothing. */
int64_t gn_members_clock_off(const struct gn_members *ms);

#endif
