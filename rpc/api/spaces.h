/* rpc/api/spaces.h - what a node can be asked about replicated key-value spaces, beside kv_get, kv_put, kv_del,
 * kv_list.
 *
 * Life: as in rpc/api/api.h. Threads: the loop's thread. Purity: declarations only.
 */
#ifndef GN_RPC_API_SPACES_H
#define GN_RPC_API_SPACES_H

#include "rpc/api/api.h"

/* `trouble` begins with this text while the replica lacks entries that it could not store. */
#define GN_API_SPACE_INCOMPLETE "this replica is incomplete"

struct gn_api_space {
    struct gn_id id;
    const char *role;        /* "owner", "writer", "reader"; "keeper" of what it cannot read */
    bool is_sealed;          /* names and values are encrypted for members */
    bool is_public;          /* this node places it in the DHT, where any node can read it */
    uint64_t entries;        /* in the replica here; marks of deleted keys count */
    uint64_t mark;           /* of what is in it: the same where replicas are equal */
    uint64_t members;        /* known beside this node */
    uint64_t reached;        /* of these, those whose last reconciliation went well */
    gn_time_us equal_ago_us; /* since the last one that left both replicas equal; GN_TIME_NEVER */
    const char *trouble;     /* what a person should know; "" */
};
struct gn_api_spaces {
    const struct gn_api_space *items;
    size_t len;
};

struct gn_api_space_new {
    bool is_public;
    bool is_sealed;
};
struct gn_api_space_join {
    const char *ticket; /* "ghostspace:...", not checked yet */
};

enum gn_api_space_right { GN_API_SPACE_READ, GN_API_SPACE_WRITE, GN_API_SPACE_OWN, GN_API_SPACE_KEEP };
struct gn_api_space_export {
    struct gn_id space;
    enum gn_api_space_right right;
    const char *name; /* of the new writer, for people; "" */
};
struct gn_api_ticket {
    const char *text;
    struct gn_id writer; /* what to revoke; zero unless it lets one write */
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
struct gn_api_space_revoke {
    struct gn_id space;
    struct gn_id writer;
    bool erase; /* what it wrote goes, too */
};
/* The operation space_revoke receives a pointer to the `base` of this struct. */
struct gn_api_space_revocation {
    struct gn_api_space_revoke base;
    bool force; /* revoke even if the writer's entries cannot be collected first */
};
struct gn_api_space_revoked {
    uint64_t pending;      /* members from which the writer's entries are collected when they return */
    bool writer_unreached; /* the writer's own node was not synced, so entries that only it has are discarded */
};

struct gn_api_kv_watch {
    struct gn_id space;
    struct gn_slice prefix;
    bool resume;    /* from `after` on; else only what changes from now on */
    uint64_t after; /* a cursor; 0: everything that is there first */
};
struct gn_api_kv_change {
    struct gn_slice key;
    struct gn_slice value;
    bool deleted; /* or expired */
    uint64_t version;
    gn_wall_s expires; /* 0: never */
    struct gn_id writer;
    uint64_t at_ms;  /* when it is told, since 1970 */
    uint64_t cursor; /* of this node: a later watch goes on behind it */
};

#endif
