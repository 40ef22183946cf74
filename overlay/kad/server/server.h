/* overlay/kad/server/server.h - replies to the queries of other nodes, and enforces rate limits, write tokens and
 * quotas.
 *
 * A query that needs the store waits for the store's response, for at most GN_SERVER_WAIT_US. The reply is BUSY if
 * that time passes or if GN_SERVER_WAITING_MAX queries are already waiting. The writes of one key run one after the
 * other, so that compare-and-set is atomic.
 *
 * Each waiting write holds a copy of its record, up to GN_SERVER_COPIES_MAX bytes in total.
 */
#ifndef GN_OVERLAY_KAD_SERVER_SERVER_H
#define GN_OVERLAY_KAD_SERVER_SERVER_H

#include <stddef.h>
#include <stdint.h>

#include "base/contact.h"
#include "base/err.h"
#include "base/time.h"
#include "overlay/env.h"
#include "overlay/io.h"
#include "overlay/kad/providers.h"
#include "overlay/msg/msg.h"
#include "overlay/overlay.h"

#define GN_SERVER_WAITING_MAX 256U
#define GN_SERVER_WAIT_US GN_SECONDS(3)
#define GN_SERVER_COPIES_MAX ((size_t)4 << 20)
/* Maximum queries per second from one IPv4 address or IPv6 /64. The burst allowance lets a node write a few hundred
 * keys at once in a small network, where every write goes to every node. */
#define GN_SERVER_RATE_IP 20U
#define GN_SERVER_BURST_IP 500U
#define GN_SERVER_RATE_GROUP 200U /* Maximum queries per second from one /24 or /48 subnet. */
#define GN_SERVER_BURST_GROUP 1000U
#define GN_SERVER_RATE_NODE 2000U /* Maximum queries per second from all senders together. */
#define GN_SERVER_BURST_NODE 4000U
/* An address is banned after this many of its queries have exceeded the rate limit. The count falls by one per
 * second. */
#define GN_SERVER_STRIKES 500U
#define GN_SERVER_BAN_US GN_MINUTES(5)

/* The module that sent a store request. It is encoded in the top 4 bits of gn_store_request.req. */
enum gn_req_owner {
    GN_REQ_CORE = 1,
    GN_REQ_SERVER = 2,
    GN_REQ_PUBLISH = 3,
    GN_REQ_KEY_TRANSFER = 4,
    GN_REQ_PROVIDERS = 5,
};
#define GN_REQ_OWNER(req) ((req) >> 28)
#define GN_REQ_NUMBER_MAX 0x0fffffffU
#define GN_REQ_MAKE(owner, number) (((uint32_t)(owner) << 28) | ((uint32_t)(number)&GN_REQ_NUMBER_MAX))

/* A dial-back that another node has requested. */
struct gn_server_probe {
    uint8_t nonce[GN_MSG_NONCE_BYTES]; /* The nonce to send to `subject` in a PING. */
    bool hand_on;              /* If true, forward the request to another node. If false, send the PING directly. */
    struct gn_contact subject; /* The node to dial. Its id is nonzero and its address is usable. */
};

/* The callbacks through which the server uses the rest of the overlay. */
struct gn_server_calls {
    /* Writes up to `cap` live contacts to `out`, closest to `target` first, and returns their number. `exclude` is a
     * node to omit, or NULL. */
    size_t (*closest)(void *ctx, struct gn_contact *out, size_t cap, const struct gn_id *target,
                      const struct gn_id *exclude);
    /* Starts a dial-back. GN_OK, GN_E_REFUSED and GN_E_NOT_FOUND become the reply status of the same name, and other
     * errors become BUSY. */
    enum gn_err (*probe)(void *ctx, struct gn_outbox *box, const struct gn_server_probe *probe);
    /* Returns true if the query must get the status CLIENT. May be NULL. */
    bool (*declines)(void *ctx, const struct gn_input_query *in, unsigned method);
    /* Returns true if the routing table has the node as live at this address. If NULL, all RECORDS queries are
     * refused. */
    bool (*is_live)(void *ctx, const struct gn_id *id, const struct gn_addr *addr);
    /* Returns the distance (first 32 bits) from its id within which a node should store keys, or 0 for all keys. May
     * be NULL only if is_live is NULL. */
    uint32_t (*reach)(void *ctx);
    /* Returns the distance (first 32 bits) of this node's k-th closest peer, or 0 if it has fewer. May be NULL. */
    uint32_t (*share)(void *ctx);
    /* Returns true if `dialled` is certainly not a local address, which means that the query was forwarded. May be
     * NULL. */
    bool (*is_foreign)(void *ctx, const struct gn_addr *dialled);
    /* Returns true if the subnet of `addr` may exceed its rate limit and quotas (gn_table_relies_on). May be NULL. */
    bool (*relies_on)(void *ctx, const struct gn_addr *addr);
    /* Returns true if the network has high churn (gn_rpc_is_high_churn). May be NULL. */
    bool (*is_high_churn)(void *ctx);
    /* Reports that a later version of a mutable record has been stored. May be NULL. */
    void (*updated)(void *ctx);
    /* Returns true while the updates of a healed partition are being spread (merge.h). May be NULL. */
    bool (*is_merging)(void *ctx);
    /* Reports the use of a key's provider records, and returns the results of earlier pings or NULL. May be NULL. */
    const struct gn_providers *(*check_providers)(void *ctx, const struct gn_store_answer *list);
};

/* The server's access to the rest of the overlay. All pointers must outlive the server. */
struct gn_server_view {
    const struct gn_server_calls *calls;
    void *ctx;
    const struct gn_id *self;
    const struct gn_addr *addr; /* This node's preferred address. May be NULL. */
};

struct gn_server;

/* Creates a server. `view` and the needed parts of `config` are copied. `env` and `counters` must outlive the
 * server. */
GN_MUST_CHECK enum gn_err gn_server_new(struct gn_server **out, const struct gn_overlay_config *config,
                                        const struct gn_env *env, const struct gn_server_view *view,
                                        struct gn_overlay_counters *counters, gn_time_us now);
void gn_server_free(struct gn_server *s);
/* Sets whether private addresses are exempt from rate limits and quotas. The initial value is config->allow_private.
 * The overlay ends the exemption when it finds that the network is public. */
void gn_server_exempt_private(struct gn_server *s, bool exempt);

/* The fields of a query that the rest of the overlay needs. */
struct gn_server_query_info {
    uint16_t method; /* A value of enum gn_msg_method. */
    uint32_t flags;  /* Bits of enum gn_msg_flags. */
    bool has_nonce;
    uint8_t nonce[GN_MSG_NONCE_BYTES]; /* The nonce of a dial-back PING. */
    struct gn_addr dialled, reached;   /* These addresses are described in struct gn_msg_query. */
};

/* Handles one query by replying or by sending a store request. `heard` is valid if the result is GN_OK. Returns
 * GN_E_LIMIT without a reply if the sender is rate limited or banned, or if the query was meant for another node.
 * Returns GN_E_MALFORMED for an invalid query, which gets an error reply if its txid is readable. Other errors mean
 * that the outbox is full or memory ran out. */
GN_MUST_CHECK enum gn_err gn_server_query(struct gn_server *s, struct gn_outbox *box,
                                          struct gn_server_query_info *heard, const struct gn_input_query *in,
                                          gn_time_us now, gn_wall_s wall);
/* Stores a record that was received by key transfer, with the checks and quotas of a PUT from `source`. Returns an
 * error if the record is invalid or the server is busy. */
GN_MUST_CHECK enum gn_err gn_server_take(struct gn_server *s, struct gn_outbox *box, struct gn_slice record,
                                         const struct gn_addr *source, gn_time_us now, gn_wall_s wall);
/* Handles the response to a store request whose owner is GN_REQ_SERVER. A response for a query that has timed out is
 * ignored. Returns an error if the outbox is full or memory runs out. */
GN_MUST_CHECK enum gn_err gn_server_store(struct gn_server *s, struct gn_outbox *box,
                                          const struct gn_store_answer *answer, gn_time_us now, gn_wall_s wall);
/* Replies BUSY to the queries that have waited too long for the store. */
GN_MUST_CHECK enum gn_err gn_server_timer(struct gn_server *s, struct gn_outbox *box, gn_time_us now);
gn_time_us gn_server_deadline(const struct gn_server *s);
size_t gn_server_waiting(const struct gn_server *s);
/* Prefetches the rate limit tables into the CPU cache before a query is handled. */
void gn_server_prefetch(const struct gn_server *s);
/* Returns true if the address is currently banned. */
bool gn_server_is_banned(const struct gn_server *s, const struct gn_addr *addr, gn_time_us now);

#endif
