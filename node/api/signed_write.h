/* node/api/signed_write.h - writing a record that this node's user signs: what is there now, the condition, the next
 * version.
 *
 * Life: one call of the control API. Threads: the loop's. Purity: none.
 *
 * A key of the own key-value space is a mutable record with salt "k" + key, so KEY has at most 63 bytes. A version is
 * the record's seq. The own store knows the newest version; when it knows none (a lost data folder) the network is
 * asked first. When a holder says that it has a newer one (a data folder put back from a backup), the network is asked,
 * too, and the write is signed again above what it has. Writes of one key go one after the other.
 */
#ifndef GN_NODE_API_SIGNED_WRITE_H
#define GN_NODE_API_SIGNED_WRITE_H

#include "node/api/op.h"
#include "overlay/msg/record.h"

#define GN_KV_KEY_MAX (GN_RECORD_SALT_MAX - 1U)

struct gn_signed_write_write {
    uint8_t salt[GN_RECORD_SALT_MAX];
    size_t salt_len;
    struct gn_slice value; /* copied */
    bool tombstone;
    uint64_t ttl_s; /* 0 = the default */
    enum gn_api_kv_if cond;
    uint64_t version;
    uint64_t wait; /* nodes that must acknowledge, ourselves counted, else the call fails with TIMEOUT; 0 = any */
};

/* Is that many possible, and right in a command? Else fails the op. */
bool gn_signed_write_wait(struct gn_api_op *op, struct gn_command *command, uint64_t wait);
/* Fails the op when fewer nodes than that acknowledged. */
bool gn_signed_write_waited(struct gn_api_op *op, uint64_t wait, uint64_t replicas);

/* Why a put of our own failed, for its user; NULL: the error says it. */
const char *gn_signed_write_not_stored(enum gn_err err);

struct gn_signed_write_result {
    struct gn_id target;
    uint64_t seq;
    gn_wall_s expires;
    uint32_t replicas;
};
/* Finishes the call through op: gn_api_op_done with what the API wants. */
typedef void (*gn_signed_write_fn)(struct gn_api_op *op, const struct gn_signed_write_result *result);

/* Starts a write; errors fail the call: LIMIT (value, ttl), CONFLICT (condition), NOT_FOUND (deleting what is not
 * there), UNREACHABLE (no node stored it; it is kept here and published later), those of the store. */
void gn_signed_write_write(struct gn_node *n, struct gn_api_call *call, const struct gn_signed_write_write *write,
                           gn_signed_write_fn done);
/* Inside gn_signed_write_fn: what was written. */
const struct gn_signed_write_write *gn_signed_write_written(const struct gn_api_op *op);
/* The newest own version in the store. NOT_FOUND. Borrowed until the next call of the store. */
GN_MUST_CHECK enum gn_err gn_signed_write_own(struct gn_node *n, struct gn_record *out, struct gn_slice salt);
/* Seconds of life: 0 = the configured default. LIMIT: more than 48 h. */
GN_MUST_CHECK enum gn_err gn_signed_write_ttl(struct gn_node *n, uint64_t *ttl_s);

#endif
