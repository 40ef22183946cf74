/* node/spaces/spaces.h - replicated key-value spaces: full replicas on this node's disk, kept equal with other
 * members'.
 *
 * Life: gn_spaces_new .. gn_spaces_close (asynchronous). Borrows loop, host and log. Threads: the loop's.
 * Purity: none.
 *
 * Reads and writes answer from the replica here; a write is acknowledged when it is on the disk, and then travels to
 * the members that are known. The functions of the control API take a call of rpc/api/api.h and finish it.
 */
#ifndef GN_NODE_SPACES_SPACES_H
#define GN_NODE_SPACES_SPACES_H

#include <stdbool.h>
#include <stdint.h>
#include <uv.h>

#include "base/log.h"
#include "node/host/host.h"
#include "node/topics/topics.h"
#include "overlay/msg/record.h"
#include "rpc/api/spaces.h"
#include "storage/store/lmdb_store.h"

struct gn_spaces;

struct gn_spaces_config {
    uv_loop_t *loop;
    struct gn_host *host;     /* with links */
    struct gn_topics *topics; /* NULL: members are only met, and known from tickets and from each other */
    const struct gn_alloc *alloc;
    const struct gn_log *log;
    const char *path;     /* the folder of the replicas; made when missing */
    uint64_t limit_bytes; /* of all of them together */
};

/* Opens the replicas. Errors as gn_lmdb_store_open, `why` says more; *out, if it is not NULL, is to be closed then,
 * too. */
GN_MUST_CHECK enum gn_err gn_spaces_new(struct gn_spaces **out, char why[GN_LMDB_STORE_WHY_MAX],
                                        const struct gn_spaces_config *config);
/* Ends watches and streams, commits what is open. `closed` comes from the loop. NULL: it comes at once. */
void gn_spaces_close(struct gn_spaces *s, void (*closed)(void *data), void *data);
/* Syncs with all members now, because an address or a route has changed. NULL is fine. */
void gn_spaces_network_changed(struct gn_spaces *s);
/* Gives memory back, as gn_store_trim. */
void gn_spaces_trim(struct gn_spaces *s);

bool gn_spaces_has(const struct gn_spaces *s, const struct gn_id *space);

void gn_spaces_get(struct gn_spaces *s, struct gn_api_call *call, const struct gn_api_kv_key *req);
void gn_spaces_write(struct gn_spaces *s, struct gn_api_call *call, const struct gn_api_kv_write *req, bool del);
void gn_spaces_list(struct gn_spaces *s, struct gn_api_call *call, const struct gn_api_kv_list *req);
void gn_spaces_watch(struct gn_spaces *s, struct gn_api_call *call, const struct gn_api_kv_watch *req);

/* The salt of the records with which an entry of a public space lies in the DHT. 0: the key is too long for one. */
size_t gn_spaces_salt(uint8_t salt[GN_RECORD_SALT_MAX], struct gn_slice key, bool sealed);

/* The node's own space is no replica, but can be watched: another module writes it and tells (at_ms and cursor are
 * filled in here). It has no history to resume from. */
void gn_spaces_tell_own(struct gn_spaces *s, const struct gn_api_kv_change *change);

void gn_spaces_all(struct gn_spaces *s, struct gn_api_call *call);
void gn_spaces_make(struct gn_spaces *s, struct gn_api_call *call, const struct gn_api_space_new *req);
void gn_spaces_join(struct gn_spaces *s, struct gn_api_call *call, const struct gn_api_space_join *req);
void gn_spaces_export(struct gn_spaces *s, struct gn_api_call *call, const struct gn_api_space_export *req);
void gn_spaces_writers(struct gn_spaces *s, struct gn_api_call *call, const struct gn_id *space);
/* Without `erase` the call finishes after the writer's entries have been collected from the reachable members. It fails
 * with REFUSED if no member is reachable. The result is a struct gn_api_space_revoked. */
void gn_spaces_revoke(struct gn_spaces *s, struct gn_api_call *call, const struct gn_api_space_revoke *req);
/* The same with further options. */
void gn_spaces_revoke_with(struct gn_spaces *s, struct gn_api_call *call,
                           const struct gn_api_space_revocation *revocation);
void gn_spaces_leave(struct gn_spaces *s, struct gn_api_call *call, const struct gn_id *space);

/* The modules below that hold a space, for tests. False: this node is in no such space. */
struct gn_spaces_parts {
    struct gn_replica *replica;
    struct gn_members *members;
    struct gn_rng *rng;
};
bool gn_spaces_parts(struct gn_spaces *s, const struct gn_id *space, struct gn_spaces_parts *out);

#endif
