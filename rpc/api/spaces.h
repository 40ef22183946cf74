/* rpc/api/spaces.h - requests and results for managing and watching replicated key-value spaces.
 *
 * rpc/api/kv.h has the types for reading and writing keys. rpc/api/call.h states the ownership and threading rules.
 */
#ifndef GN_RPC_API_SPACES_H
#define GN_RPC_API_SPACES_H

#include "rpc/api/api.h"

/* The warning in gn_api_space.trouble starts with this text while the replica lacks entries that it could not store. */
#define GN_API_SPACE_INCOMPLETE "this replica is incomplete"

struct gn_api_space {
    struct gn_id id;
    const char *role;        /* "owner", "writer", "reader", or "keeper" for a storage-only replica. */
    bool is_sealed;          /* Keys and values are encrypted, and only members can read them. */
    bool is_public;          /* This node publishes the space in the DHT, where any node can read it. */
    uint64_t entries;        /* Entries in the local replica, including tombstones. */
    uint64_t mark;           /* Fingerprint of the entries. Equal replicas have equal fingerprints. */
    uint64_t members;        /* Known members other than this node. */
    uint64_t reached;        /* Members whose last sync succeeded. */
    gn_time_us equal_ago_us; /* Time since a sync last left both replicas equal, or GN_TIME_NEVER. */
    const char *trouble;     /* A warning for the user, or "". */
};
struct gn_api_spaces {
    const struct gn_api_space *items;
    size_t len;
    uint64_t store_used, store_room; /* The bytes that all replicas use, and may use. Each is 0 if it is unknown. */
};

struct gn_api_space_join_request {
    const char *ticket;   /* An unvalidated ticket or invitation. */
    struct gn_slice name; /* The local name. If its `data` is NULL, the space may adopt the name in the ticket. */
};
/* The argument of gn_spaces_join, which knows neither names nor invitations. */
struct gn_api_space_join {
    const char *ticket; /* An unvalidated ticket, which starts with "ghostspace:". */
};

enum gn_api_space_right { GN_API_SPACE_READ, GN_API_SPACE_WRITE, GN_API_SPACE_OWN, GN_API_SPACE_KEEP };
struct gn_api_space_export_request {
    struct gn_id space;
    enum gn_api_space_right right;
    const char *name; /* Display name of the new writer, or "". */
};
struct gn_api_ticket {
    const char *text;
    struct gn_id writer; /* The id by which the writer can be revoked. Zero unless this is a write ticket. */
};

struct gn_api_writer {
    struct gn_id id;
    struct gn_slice name;
    bool revoked;
};
struct gn_api_writers {
    const struct gn_api_writer *items;
    size_t len;
};
struct gn_api_space_revoke_request {
    struct gn_id space;
    struct gn_id writer;
    bool erase; /* Also delete the writer's entries. */
    bool force; /* Revoke the writer even if its entries cannot first be fetched from the other members. */
};
struct gn_api_space_revoked {
    /* Number of members that were unreachable. The revoked writer's entries are fetched from them later. */
    uint64_t pending;
    /* This node could not sync with the revoked writer's node, so entries that exist only there are discarded. */
    bool writer_unreached;
};

struct gn_api_kv_change {
    struct gn_slice key;
    struct gn_slice value;
    bool deleted; /* The key was deleted or has expired. */
    uint64_t version;
    gn_wall_s expires; /* Time at which the key expires, or 0 if it never expires. */
    struct gn_id writer;
    uint64_t at_ms;  /* Time of the report in milliseconds since 1970. */
    uint64_t cursor; /* A later watch on the same node can resume after this cursor. */
};

#endif
