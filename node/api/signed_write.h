/* node/api/signed_write.h - writes a new version of a mutable record that this node signs.
 *
 * Each of the node's own keys is a mutable record whose salt is "k" followed by the key, so a key is at most 63
 * bytes long. The key's version is the record's sequence number.
 *
 * The local store normally has the newest version. If the store has no version, for example after the data folder
 * was lost, the write first looks up the record in the DHT. If a peer reports a newer version, for example after a
 * restore, the write looks up that version and signs its successor. A write whose condition fails first stores
 * that version as this node's own, so that the caller's next read returns it. Writes to the same key run one at a time.
 * All functions must be called on the event loop's thread.
 */
#ifndef GN_NODE_API_SIGNED_WRITE_H
#define GN_NODE_API_SIGNED_WRITE_H

#include "node/api/op.h"
#include "overlay/msg/record.h"

#define GN_KV_KEY_MAX (GN_RECORD_SALT_MAX - 1U)

struct gn_signed_write_write {
    uint8_t salt[GN_RECORD_SALT_MAX];
    size_t salt_len;
    struct gn_slice value; /* The value to store, which is copied. */
    bool tombstone;
    uint64_t ttl_s; /* Time to live. 0 selects the default. */
    enum gn_api_kv_if cond;
    bool check_locally; /* Check `cond` only on this node, without a compare-and-set on the nodes that store the record.
                         */
    uint64_t version;
    /* Minimum number of nodes, including this node, that must acknowledge the write. With fewer, the write fails
     * with GN_E_TIMEOUT. */
    uint64_t wait;
};

/* Makes `command` wait for `wait` acknowledgements. Fails the op and returns false if that is more than GN_KAD_K. */
bool gn_signed_write_wait(struct gn_api_op *op, struct gn_command *command, uint64_t wait);
/* Returns true if `replicas` is at least `wait`. Otherwise fails the op with GN_E_TIMEOUT. Also fails the op if the
 * only replica is an isolated node that depends on Mainline. */
bool gn_signed_write_waited(struct gn_api_op *op, uint64_t wait, uint64_t replicas);

/* Fails the op with a message that explains a failed put. `is_kept` is true if the put stores the record locally even
 * when no peer responds. A compare-and-set does not. */
void gn_signed_write_fail(struct gn_api_op *op, enum gn_err err, bool is_kept);

struct gn_signed_write_result {
    struct gn_id target;
    uint64_t seq;
    gn_wall_s expires;
    uint32_t replicas;
};
/* Called after a successful write. The callback must finish `op`. */
typedef void (*gn_signed_write_fn)(struct gn_api_op *op, const struct gn_signed_write_result *result);

/* Starts a write. The call can fail with these errors, or with an error of the store:
 * - GN_E_LIMIT: the value or the time to live is too large.
 * - GN_E_CONFLICT: the condition is not met.
 * - GN_E_NOT_FOUND: the key to be deleted does not exist.
 * - GN_E_UNREACHABLE: no other node stored the record. Except after a compare-and-set, the record is kept locally and
 *   published later. */
void gn_signed_write_write(struct gn_node *n, struct gn_api_call *call, const struct gn_signed_write_write *write,
                           gn_signed_write_fn done);
/* Returns the write that `op` has completed. Valid only inside a gn_signed_write_fn. */
const struct gn_signed_write_write *gn_signed_write_written(const struct gn_api_op *op);
/* Reads this node's newest record for `salt` from the local store. `out` is valid until the next store call. Returns
 * GN_E_NOT_FOUND if there is no such record. */
GN_MUST_CHECK enum gn_err gn_signed_write_own(struct gn_node *n, struct gn_record *out, struct gn_slice salt);
/* Replaces a time to live of 0 with the configured default. Returns GN_E_LIMIT if the time exceeds 48 hours. */
GN_MUST_CHECK enum gn_err gn_signed_write_ttl(struct gn_node *n, uint64_t *ttl_s);

#endif
