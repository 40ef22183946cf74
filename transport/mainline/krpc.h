/* transport/mainline/krpc.h - writes the queries and reads the responses of the Mainline DHT (BEP 5, 32 and 44). */
#ifndef GN_TRANSPORT_MAINLINE_KRPC_H
#define GN_TRANSPORT_MAINLINE_KRPC_H

#include "base/addr.h"
#include "base/slice.h"
#include "transport/mainline/mainline_id.h"
#include "transport/mainline/mainline_item.h"

#define GN_KRPC_QUERY_MAX 1232U    /* Maximum size of a query. It fits the minimum IPv6 MTU. */
#define GN_KRPC_RESPONSE_MAX 2048U /* Larger datagrams are not parsed. */
#define GN_KRPC_TRANSACTION 4U     /* Size of this client's transaction ids. */
#define GN_KRPC_TOKEN_MAX 40U      /* A longer write token is treated as absent. */
#define GN_KRPC_NO_SEQ INT64_C(-1)
#define GN_KRPC_CAS_MISMATCH 301
#define GN_KRPC_OLD_SEQ 302

enum gn_krpc_method { GN_KRPC_FIND_NODE, GN_KRPC_GET, GN_KRPC_PUT, GN_KRPC_GET_PEERS, GN_KRPC_ANNOUNCE_PEER };

/* The nodes that a response should list (BEP 32). */
enum gn_krpc_want { GN_KRPC_WANT_SAME_FAMILY, GN_KRPC_WANT_BOTH, GN_KRPC_WANT_NONE };

struct gn_krpc_query {
    enum gn_krpc_method method;
    uint8_t transaction[GN_KRPC_TRANSACTION];
    const uint8_t *id, *target;
    enum gn_krpc_want want;
    /* For get, the version that this node already has. For put, the `cas` field. GN_KRPC_NO_SEQ omits the field. */
    int64_t seq;
    struct gn_slice token;                 /* For put and announce_peer. */
    const struct gn_mainline_signed *item; /* For put. */
    uint16_t port;                         /* For announce_peer. */
};

/* A response or an error. The slices point into the datagram, and are empty if their field is absent or invalid. */
struct gn_krpc_response {
    const uint8_t *transaction;
    bool is_error;
    int64_t error_code;
    struct gn_addr seen_as; /* The `ip` field (BEP 42), or family GN_ADDR_NONE. */
    const uint8_t *id;      /* NULL in an error. */
    struct gn_slice token, nodes, nodes6;
    struct gn_slice peers; /* The elements of `values`, for gn_krpc_next_peer. */
    /* `item.seq` is GN_KRPC_NO_SEQ if the node has no item. `item.encoded` is empty if the node omitted the value, and
     * the key and the signature are NULL if they are absent. Nothing has been verified. */
    struct gn_mainline_signed item;
};

/* Writes a query with `ro=1` (BEP 43) and without a client version. Returns its length. */
size_t gn_krpc_write(uint8_t out[GN_KRPC_QUERY_MAX], const struct gn_krpc_query *q);
/* Parses a response or an error. Returns false for any other datagram, which includes every query. */
bool gn_krpc_read(struct gn_krpc_response *out, struct gn_slice datagram);
/* Removes the first entry from a `nodes` or `nodes6` field. Returns false at the end. */
bool gn_krpc_next_node(struct gn_slice *nodes, struct gn_mainline_contact *out, enum gn_addr_family family);
/* Removes the next valid address from the `peers` field. Returns false at the end. */
bool gn_krpc_next_peer(struct gn_slice *peers, struct gn_addr *out);

#endif
