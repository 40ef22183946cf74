/* rpc/api/replicas.h - requests and results that describe how current this node's replica of a space is. */
#ifndef GN_RPC_API_REPLICAS_H
#define GN_RPC_API_REPLICAS_H

#include "base/addr.h"
#include "rpc/api/locks.h"
#include "rpc/api/spaces.h"

#define GN_API_FIRST_SYNC_S 10U /* Default time in seconds for which a request waits for the first sync. */
#define GN_API_FRESH_SYNC_S 2U
#define GN_API_SPACE_RECEIVING "the node is still receiving the writes that it has missed"
#define GN_API_SPACE_PARTS "a large sync has delivered only parts of its batches so far"

struct gn_api_replica_state {
    bool is_member;
    /* The space was joined, and its replica has not yet synced with a complete replica. Keys may be missing. */
    bool incomplete;
    bool offline;      /* The replica is incomplete, and the user has chosen to use it anyway. */
    bool damaged;      /* The replica is incomplete, because damage on the disk may have removed entries. */
    bool is_full;      /* The replica is behind for lack of space. */
    bool is_removed;   /* A rekey has left this node out, so the replica receives no changes. */
    bool is_starting;  /* The node has just started, and conditions must wait for the writes that it has missed. */
    bool is_receiving; /* The first sync after the start is delivering the writes that the node has missed. */
    /* The reason why the replica has refused entries, GN_API_SPACE_PARTS, GN_API_SPACE_RECEIVING after `is_starting`
     * has ended, or NULL. */
    const char *behind;
    uint64_t cursor;             /* A watch that resumes after this cursor reports every later change. */
    uint32_t key_max, value_max; /* The limits of the space in bytes. */
};

struct gn_api_space_create {
    bool is_public;
    bool is_sealed;
    struct gn_slice name; /* The local name. Its `data` is NULL if the space gets no name. */
    bool has_large_values;
};

struct gn_api_space_wait {
    struct gn_id space;
    uint64_t timeout_s; /* 0 selects GN_API_FIRST_SYNC_S. */
    /* The wait delays another request. It then ignores `is_receiving`, and fails early if no member sends entries to
     * an incomplete replica. */
    bool delays_request;
    bool is_fresh;       /* Also waits for a sync that begins after the request, by default for GN_API_FRESH_SYNC_S. */
    struct gn_id member; /* With `is_fresh`, the member of that sync. Zero accepts any member. */
};

#define GN_API_MEMBERS_MAX 32U
#define GN_API_MEMBER_NAME_MAX 33U

#define GN_API_MEMBER_STATES "reached|connecting|unreachable|refusing|outdated"
enum gn_api_member_state {
    GN_API_MEMBER_REACHED,     /* The last sync succeeded. */
    GN_API_MEMBER_CONNECTING,  /* No sync has ended since this node started. */
    GN_API_MEMBER_UNREACHABLE, /* The last sync failed. */
    GN_API_MEMBER_REFUSING,    /* The member responds but refuses to sync, usually because it has left the space. */
    GN_API_MEMBER_OUTDATED,    /* The member runs a release with which this node does not sync. */
};
struct gn_api_member {
    struct gn_id id;
    char name[GN_API_MEMBER_NAME_MAX]; /* The peer's local name, the name of its write ticket, or "". */
    char host[64], version[12];        /* The member's own statements, or "". See overlay/spaces/profile.h. */
    struct gn_addr address;
    enum gn_api_member_state state;
    gn_time_us lag_us;         /* Age of the oldest change that no sync has confirmed the member to have, or 0. */
    gn_time_us contact_ago_us; /* Time since the member last sent data in a sync, or GN_TIME_NEVER. */
    bool is_full;              /* True if the member had no room for the entries of the last sync. */
    bool is_decider;           /* True if this node borrows its turns from the member. */
    bool lacks_turns;          /* True if the member is a writer whose release does not take turns. */
};
/* The conditional writes that may have run concurrently with those of another member. */
struct gn_api_turns {
    uint64_t unprotected_writes;   /* The number of such writes since the node's start. */
    gn_time_us unprotected_ago_us; /* The time since the last one, or GN_TIME_NEVER. */
    struct gn_id skipped;          /* The decider that this node did not reach at that time, or zero. */
};
struct gn_api_replica {
    struct gn_id id;
    char name[GN_API_MEMBER_NAME_MAX]; /* The space's local name, or "". */
    struct gn_api_replica_state state;
    uint64_t entries;
    uint64_t conflicts;       /* Conflicts that this node lists now, counted up to 10,000. */
    uint64_t conflicts_total; /* Conflicts that this node has found since it started. */
    struct gn_api_turns turns;
    bool is_default; /* True for the node's default space. */
    bool is_full;    /* True if the replica lacks entries that it could not store. */
    struct gn_api_member members[GN_API_MEMBERS_MAX];
    size_t members_len;
    uint64_t members_total; /* The number of all other members. `members` has only those that this node tracks. */
};
struct gn_api_replicas {
    const struct gn_api_replica *items;
    size_t len;
};

struct gn_api_space_leave {
    struct gn_id space;
    bool force; /* Saves nothing, and also deletes a replica that damage has locked. */
};
/* The data that no other member was known to have. */
struct gn_api_space_left {
    char file[4096]; /* The path of the file that holds the data, or "" if there was none. */
    uint64_t writes, conflicts;
};

struct gn_api_space_member {
    struct gn_id space, peer;
};

struct gn_api_space_members {
    struct gn_id space;
    bool ask; /* Starts a sync with each member, and does not wait for the results. */
};
struct gn_api_members {
    struct gn_api_voters voters;
    const struct gn_api_lock *locks; /* The held locks. */
    size_t locks_len;
    struct gn_api_member *items;
    size_t len;
    uint32_t pending; /* Number of members that were asked, and may still respond. */
    bool is_decider;  /* True if this node is one of the deciders. */
};

#endif
