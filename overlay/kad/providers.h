/* overlay/kad/providers.h - finds the departed providers in the long lists that this node stores.
 *
 * A record outlives its provider by up to a day. Each use of a long list therefore pings one of its providers, and each
 * failed ping causes several more. A healthy list costs few pings, and a list of departed nodes is checked in seconds.
 *
 * A provider is silent if it has failed a ping since its record was stored, and has not connected to this node since.
 * If the record has no suitable address, only a connection counts as a reply. A running provider behind a NAT can be
 * silent too, so its record is still served, and is deleted only to make room in a full list.
 */
#ifndef GN_OVERLAY_KAD_PROVIDERS_H
#define GN_OVERLAY_KAD_PROVIDERS_H

#include "base/rng.h"
#include "overlay/io.h"

struct gn_call;
struct gn_kad;
struct gn_providers;

/* Pings up to `count` providers of one key, if `list` is too long for a reply and the rate limit permits the pings. */
void gn_providers_check(struct gn_kad *k, const struct gn_store_answer *list, unsigned count);
void gn_providers_replied(struct gn_kad *k, const struct gn_call *call);
/* Handles GN_IN_CONNECTED: the peer's pending pings succeed, and its failed pings no longer count. */
void gn_providers_connected(struct gn_kad *k, const struct gn_id *peer);
/* Handles a ping that is overdue or has failed. After a failure, the list is read with the store request `req` plus
 * a count. The caller passes the response and that count to gn_providers_check. */
void gn_providers_stalled(struct gn_kad *k, const struct gn_call *call, uint32_t req);
void gn_providers_fini(struct gn_kad *k);

bool gn_providers_is_silent(const struct gn_providers *p, const struct gn_store_entry *e); /* `p` may be NULL. */
/* Moves the `count` records that a search should get to the front of `list`. They are alternately the newest record
 * and a random record, which spreads the load. Three of four newest records prefer providers that are not silent. `p`
 * may be NULL. */
void gn_providers_choose(const struct gn_providers *p, struct gn_rng *rng, const struct gn_store_entry **list,
                         size_t len, size_t count);
/* Returns the position of a record in the order that the low 32 bits of `from` salt. Silent providers are last, and a
 * hash of the id decides the rest. Neither an offset nor a time would do, because pings and renewals would move records
 * past a reader. `p` may be NULL. */
uint64_t gn_providers_position(const struct gn_providers *p, const struct gn_store_entry *e, uint64_t from);
/* Moves the first `count` records at or after the position `from` to the front of `list`, in their order. Returns their
 * number, which is smaller at the end of the list. */
size_t gn_providers_page(const struct gn_providers *p, const struct gn_store_entry **list, size_t len, uint64_t from,
                         size_t count);

#endif
