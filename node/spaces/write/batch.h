/* node/spaces/write/batch.h - prepares several writes to one space, and stores all of them or none.
 *
 * Entries of format 2 are signed in groups as they are stored. A large batch of format 1 is signed beforehand, on
 * worker threads, and the replica can change meanwhile. Conditions are therefore checked in the same step that stores
 * the entries. All functions must be called on the event loop's thread.
 */
#ifndef GN_NODE_SPACES_WRITE_BATCH_H
#define GN_NODE_SPACES_WRITE_BATCH_H

#include "node/spaces/env.h"
#include "node/spaces/replica/store.h"
#include "rpc/api/call.h"
#include "rpc/api/kv_replica.h"

struct gn_batch;

/* Converts a put or delete from the control API's struct to the struct that the replication code (overlay/spaces)
 * uses. */
struct gn_kv_change gn_batch_change_of(const struct gn_api_kv_operation *op);

#define GN_BATCH_PROBLEM_MAX 144U
/* Returns true and fills `problem` if a key or value of these sizes is too large for the space of `ticket`. */
bool gn_batch_exceeds_limits(char problem[GN_BATCH_PROBLEM_MAX], const struct gn_kv_ticket *ticket, size_t key_len,
                             size_t value_len);

/* Copies and encrypts the operations of `timed`, and gives them timestamps. The batch borrows `env`, but keeps no
 * pointer to `replica`. Returns GN_E_INVALID or GN_E_LIMIT with a message in `why` if an operation is invalid.
 * Returns GN_E_NO_MEMORY if allocation fails. */
GN_MUST_CHECK enum gn_err gn_batch_new(struct gn_batch **out, char why[GN_API_DETAIL_MAX],
                                       const struct gn_spaces_env *env, struct gn_replica *replica,
                                       const struct gn_api_kv_batch_request *req);
/* Frees the batch, which must not happen while it is being signed. `b` may be NULL. */
void gn_batch_free(struct gn_batch *b);

/* Returns the keys whose turn the batch needs, which are valid until the batch is freed. A batch with a condition needs
 * all of its keys, because its other writes depend on that condition too. Any other batch needs only the keys for which
 * gn_batch_store has returned GN_E_STALE. */
struct gn_api_kv_turn gn_batch_turn(const struct gn_batch *b);
/* Lets a batch without a condition be stored without any turn. */
void gn_batch_forgo_turn(struct gn_batch *b);
/* Sets gn_kv_change.dated_ms for all entries. */
void gn_batch_set_date(struct gn_batch *b, uint64_t dated_ms);
/* Returns true if an operation requires a particular version of an existing key. */
bool gn_batch_has_version_condition(const struct gn_batch *b);

/* Signs the entries of format 1, if any, and calls `done`, either before this function returns or later from the event
 * loop. */
void gn_batch_sign(struct gn_batch *b, void (*done)(void *data), void *data);

/* Checks the conditions, and writes the entries in the store's current transaction. Fills `versions` with the
 * new version for each operation, and sets `*written` to the number of entries. After an error nothing is written.
 * Returns GN_E_CONFLICT if a condition fails, or GN_E_AGAIN if the node's ticket for the space has changed. In both
 * cases, `why` receives a message. Returns GN_E_STALE at most once, if plain writes must wait for their turn. Can also
 * return a database error. */
GN_MUST_CHECK enum gn_err gn_batch_store(struct gn_batch *b, uint64_t *versions, size_t *written,
                                         char why[GN_API_DETAIL_MAX], struct gn_replica *replica);
/* Returns true if a condition reads a key whose state is not on disk yet. */
bool gn_batch_has_pending_condition(const struct gn_batch *b, struct gn_replica *replica);

#endif
