/* rpc/api/kv.h - requests and results for reading and writing keys. */
#ifndef GN_RPC_API_KV_H
#define GN_RPC_API_KV_H

#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "base/id.h"
#include "base/slice.h"
#include "base/time.h"

#define GN_API_KV_KEY_MAX 1024U /* Maximum key length in bytes. A space may have a lower limit. */
/* Default time to live in seconds of a key that the operation `kv_hold` keeps renewing. */
#define GN_API_KV_HOLD_TTL_S 15U
/* Minimum time to live in seconds for `kv_hold`. Expiry times are whole seconds, so a key with 1 s could expire
 * immediately. */
#define GN_API_KV_HOLD_TTL_MIN_S 2U

/* This word selects the node's default space wherever a local name is accepted. It is not a valid name, so neither a
 * ticket nor a node without default spaces can give it another meaning. */
#define GN_API_DEFAULT_SPACE "_default"
/* The message for a key that the default space lacks. The clients recognise its start. */
#define GN_API_KV_ONLY_OWN \
    "the default space has no such key, but this node has published an own key of that name. To use that key, " \
    "select the space 'own', as with --space own"

/* Returns the id that stands for the default space until that space is created. To reads and watches, it is an empty
 * space. No real space has this id, because it is not a valid public key. */
static inline struct gn_id gn_api_absent_space(void)
{
    struct gn_id id;
    memset(id.b, 0xff, sizeof id.b);
    return id;
}

static inline bool gn_api_is_absent_space(const struct gn_id *space)
{
    const struct gn_id absent = gn_api_absent_space();
    return gn_id_eq(space, &absent);
}

struct gn_api_kv_get_request {
    struct gn_id space;     /* The id of the key's space. The all-zero id selects this node's own keys. */
    struct gn_slice key;    /* 1 to GN_API_KV_KEY_MAX bytes of UTF-8, without NUL. */
    struct gn_slice ticket; /* Optional ticket for reading an encrypted space that this node has not joined. */
    /* Takes the key's turn, so that the value is the latest one, and a conditional write that follows at once wins. */
    bool latest;
    /* Allows a replica to report only the length of a long value, with a NULL pointer. Only a peek may set this. */
    bool omits_long_value;
    /* The time for the expiry of a replica's key, so that the reads of one request agree. 0 selects the clock. */
    gn_wall_s at;
};
enum gn_api_kv_if {
    GN_API_KV_ALWAYS,
    GN_API_KV_IF_VERSION, /* Fail with GN_E_CONFLICT unless the current version is `version`. */
    GN_API_KV_IF_EXISTS,  /* Fail with GN_E_CONFLICT if the key does not exist. */
    GN_API_KV_IF_ABSENT,  /* Fail with GN_E_CONFLICT if the key exists. */
};
struct gn_api_kv_write_request {
    struct gn_id space;
    struct gn_slice key;
    struct gn_slice value; /* The value to store. It is ignored by a delete. */
    uint64_t ttl_s;        /* Time to live of a put. 0 selects the default. */
    enum gn_api_kv_if cond;
    uint64_t version;
    uint64_t wait; /* Fail with GN_E_TIMEOUT unless this many replicas, including this node, store the write. */
    /* Seconds to wait for the key's turn, and then for the `wait` replicas. 0 selects the default. */
    uint64_t timeout_s;
    bool stays_local; /* The write takes no turn, and its condition is checked against this replica only. */
    bool lingers;     /* A held key is not deleted when its node stops, so that the client can resume the hold. */
    bool resumes;     /* A hold fails with GN_E_CONFLICT if another write has replaced or deleted the lingering key. */
};
struct gn_api_kv_value {
    struct gn_slice value;
    uint64_t version;
    gn_wall_s expires;
    uint64_t expires_ms;     /* The exact expiry of a value that was read from a replica. `expires` is rounded up. */
    uint32_t replicas;       /* Number of nodes that stored a put or delete. */
    bool is_removed;         /* True if the value was read from a replica that a rekey has left out. */
    const char *readable_by; /* "network" after a write to the node's own keys, and NULL otherwise. */
    struct gn_id writer;     /* The writer of a value that was read. It is zero if the writer is unknown. */
    uint64_t author;         /* Identifies the machine that wrote that value, or is 0. See `machine_find`. */
    bool lingers;            /* True if a held key will outlive a stop of this node. */
};
/* The machine that has made a write, by the writer's own statement. Unknown fields are zero. */
struct gn_api_machine {
    struct gn_id node;
    char host[64];
};
struct gn_api_kv_list_request {
    struct gn_id space;
    struct gn_slice prefix;
    struct gn_slice after; /* List only keys that sort after this key. Empty starts at the first key. */
    size_t limit;          /* Maximum number of entries, from 1 to 1000. */
    /* Lists the keys that have changed since the cursor `changed_after`, including deleted ones, in the order of their
     * changes. `after` must be empty. Only a replica has cursors. */
    bool lists_changes;
    uint64_t changed_after;
};
struct gn_api_kv_entry {
    struct gn_slice key;
    uint64_t version;
    uint64_t size;
    gn_wall_s expires;
    uint64_t expires_ms; /* The exact expiry of a replica's key. `expires` is rounded up. */
};
struct gn_api_kv_entries { /* The entries are sorted bytewise by key, unless they are changes. */
    const struct gn_api_kv_entry *items;
    size_t len;
    bool more;                   /* More keys follow the last listed entry. */
    const struct gn_id *writers; /* The writer of each entry, or NULL if the writers are unknown. */
    const uint64_t *authors;     /* The author of each entry, or NULL if the authors are unknown. */
    const bool *deleted;         /* For each change, true if its key has ended. NULL unless the entries are changes. */
    /* The current time if the page completes a snapshot of a replica, and otherwise 0. That is the page that reaches
     * the last change, or a whole listing that was read in one step. */
    gn_wall_s snapshot_at;
};

#endif
