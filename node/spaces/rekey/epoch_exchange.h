/* node/spaces/rekey/epoch_exchange.h - compares rekeys with the other members, and fetches and serves their records.
 *
 * A query is one stream with one request. A status query shows both sides which records the other has, and whichever
 * side lacks one then fetches it. All functions must be called on the event loop's thread.
 */
#ifndef GN_NODE_SPACES_REKEY_EPOCH_EXCHANGE_H
#define GN_NODE_SPACES_REKEY_EPOCH_EXCHANGE_H

#include "node/spaces/members/roster.h"
#include "node/spaces/rekey/epochs.h"

struct gn_epoch_server;
struct gn_epoch_exchange; /* The queries of one space. */

/* Starts to accept queries. Borrows `env`. Returns NULL if there is no memory. */
struct gn_epoch_server *gn_epoch_server_new(const struct gn_spaces_env *env);
void gn_epoch_server_close(struct gn_epoch_server *server); /* Stops accepting queries. */
void gn_epoch_server_free(struct gn_epoch_server *server);  /* `server` may be NULL. */
const struct gn_spaces_env *gn_epoch_server_env(const struct gn_epoch_server *server);
/* Returns a peer whose query has recently matched no read key of this node, or NULL. */
const struct gn_id *gn_epoch_server_unmatched_peer(const struct gn_epoch_server *server);

/* Borrows all arguments. Returns NULL if there is no memory. */
struct gn_epoch_exchange *gn_epoch_exchange_new(struct gn_epoch_server *server, struct gn_replica *replica,
                                                struct gn_members *members, struct gn_epochs *epochs,
                                                struct gn_roster *roster);
/* Resets the streams of the space and frees `x`, which may be NULL. */
void gn_epoch_exchange_free(struct gn_epoch_exchange *x);
/* Starts the queries that are due, and ends those that have timed out. */
void gn_epoch_exchange_tick(struct gn_epoch_exchange *x);
/* Schedules a query to every member that is not removed. In a large space, only an owner queries inactive members. */
void gn_epoch_exchange_ask_all(struct gn_epoch_exchange *x);
/* Makes each later query ask whether the member knows `device`, which then enters the roster. NULL ends the search. */
void gn_epoch_exchange_seek(struct gn_epoch_exchange *x, const struct gn_id *device);
/* Returns true during a search if a query to `member` is due or pending. Its other messages do not answer the search.
 */
bool gn_epoch_exchange_is_seeking(struct gn_epoch_exchange *x, const struct gn_id *member);
/* Returns the version at which this node has removed `device` from any of its own spaces, or 0. */
uint64_t gn_epoch_exchange_removed_at(const struct gn_epoch_exchange *x, const struct gn_id *device);
/* Resets the responses that refer to records. Call this when the records have changed. */
void gn_epoch_exchange_reset(struct gn_epoch_exchange *x);

#endif
