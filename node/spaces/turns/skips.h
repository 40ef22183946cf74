/* node/spaces/turns/skips.h - finds the members that do not respond, so that requests skip them until they return.
 *
 * All functions must be called on the event loop's thread.
 */
#ifndef GN_NODE_SPACES_TURNS_SKIPS_H
#define GN_NODE_SPACES_TURNS_SKIPS_H

#include "node/spaces/turns/channel.h"
#include "transport/link/links.h"

#define GN_SKIPS_MAX 128U /* The number of records. A full table forgets the record that was used least recently. */
#define GN_SKIPS_PROBE_INTERVAL GN_MS(200)
/* A silence may be a short outage until it has lasted this long. The margin is for the recovery of the connection. */
#define GN_SKIPS_PATIENCE (GN_LINK_SHORT_OUTAGE + GN_MS(750))

struct gn_skips;

/* Borrows the arguments. Returns NULL if there is no memory. */
struct gn_skips *gn_skips_new(const struct gn_spaces_env *env, struct gn_members *members, struct gn_channel *channel);
void gn_skips_free(struct gn_skips *s); /* `s` may be NULL. */

/* Returns true if requests must not wait for the member. */
bool gn_skips_has(struct gn_skips *s, const struct gn_id *id);
/* Returns true if the member is skipped for a silence that is still shorter than GN_SKIPS_PATIENCE. */
bool gn_skips_is_recent(struct gn_skips *s, const struct gn_id *id);
/* Returns the wall-clock time in milliseconds since which this node's probes have skipped the member, or 0. */
uint64_t gn_skips_since_ms(const struct gn_skips *s, const struct gn_id *id);
/* Returns true if the member has rejected the channel, because it runs 0.8.0 or earlier. */
bool gn_skips_is_outdated(const struct gn_skips *s, const struct gn_id *id);

/* Pings a member for which a request is waiting, and skips it after one second of silence, or three for a dial. Call
 * this at least every GN_SKIPS_PROBE_INTERVAL during the wait. */
void gn_skips_probe(struct gn_skips *s, const struct gn_id *id);
/* Returns true if the member is late in responding to that ping, so that it will probably be skipped. */
bool gn_skips_is_overdue(const struct gn_skips *s, const struct gn_id *id);
/* Skips the member for ten minutes, even if it responds to pings. */
void gn_skips_shun(struct gn_skips *s, const struct gn_id *id);
/* Records that a request has waited for the member since `since`, while no member has written its keys. If such waits
 * add up to `limit`, the member is shunned. */
void gn_skips_note_delay(struct gn_skips *s, const struct gn_id *id, gn_time_us since, gn_time_us limit);
/* Forgets those waits, because the member has served a request. */
void gn_skips_note_progress(struct gn_skips *s, const struct gn_id *id);
/* Restarts the probes, because a stall of this node is not the silence of another member. */
void gn_skips_note_stall(struct gn_skips *s);
/* Skips a member because of `err`, which is an error of the channel. */
void gn_skips_add(struct gn_skips *s, const struct gn_id *id, enum gn_err err);
/* Records that the member has sent a message. */
void gn_skips_note_message(struct gn_skips *s, const struct gn_id *id);
/* Records the version of the member's entry in the list. A new entry shows that the member has returned. */
void gn_skips_note_listing(struct gn_skips *s, const struct gn_id *id, uint64_t version);

/* Pings a skipped member at growing intervals. Call this every second, and with each probe of a waiting request. */
void gn_skips_retry(struct gn_skips *s, const struct gn_id *id);
/* Finds out once whether a writer that has no entry in the list knows the channel. Call this every second. */
void gn_skips_check_release(struct gn_skips *s, const struct gn_member *m);

#endif
