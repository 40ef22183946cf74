/* include/ghostnet/peer.h - a ghostnet node that runs inside your program.
 *
 * In this header, "the peer" is that embedded node. It joins the same network as `ghostnet run`. It stores values
 * and keys, shares and downloads files, sends and receives messages, and opens and accepts byte streams. A program can
 * open several peers, each with its own data folder.
 *
 *     struct gn_peer_config config;
 *     struct gn_peer *peer;
 *     char why[GN_PEER_WHY_MAX], key[GN_PEER_KEY_MAX];
 *
 *     gn_peer_config_init(&config);
 *     config.data_dir = "peer-data";
 *     if (gn_peer_new(&peer, why, &config) || gn_peer_join(peer, why, "192.168.1.5:4747") ||
 *         gn_peer_put(peer, why, key, "hello", 5))
 *         fprintf(stderr, "%s\n", why);
 *     gn_peer_close(peer);
 *
 * Errors. Functions return GN_OK or a code from ghostnet/errors.h. On failure, `why` receives a one-line message for
 * the user. On success, it receives an empty string. `why` may be NULL. Besides the errors that are listed for each
 * function, a call can return GN_E_NO_MEMORY, GN_E_FULL if GN_PEER_OPS_MAX operations are running, and GN_E_CLOSED
 * or GN_E_CANCELLED if another thread closes the peer. The library prints nothing and installs no signal handlers.
 * A required string that is NULL causes an error.
 *
 * Ownership. The library copies all arguments before a function returns. A result that is returned through a pointer
 * to a pointer belongs to the caller, and is set to NULL on failure. Unless a function says otherwise, one call of
 * free() releases the result together with all strings that it points to.
 *
 * Threads. The network runs on the peer's own threads. Any number of threads may call these functions at the same
 * time. A function blocks until its work is done. The gn_peer_start_* functions return immediately instead.
 *
 * Processes. A child that is created by fork() cannot use its parent's peers. All calls on them fail with
 * GN_E_CLOSED, and gn_peer_close does nothing. The child does not keep their data folders locked or their ports
 * open, and it can open peers of its own.
 */
#ifndef GN_GHOSTNET_PEER_H
#define GN_GHOSTNET_PEER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <ghostnet/errors.h>

#ifdef __cplusplus
extern "C" {
#endif

/* The following three buffer sizes include the terminating NUL. */
#define GN_PEER_WHY_MAX 512     /* Buffer size for an error message. */
#define GN_PEER_KEY_MAX 53      /* Buffer size for the text of a value's hash key, a node id or a space id. */
#define GN_PEER_ADDRESS_MAX 128 /* Buffer size for an address in the form ID@HOST:PORT. */
#define GN_PEER_OPS_MAX 4096    /* Maximum number of calls and operations that one peer runs at the same time. */

struct gn_peer;
struct gn_peer_op; /* An operation that runs in the background. See "Operations that do not block". */

/* ---- Opening and closing a peer ---- */

/* The settings for gn_peer_new. Only `data_dir` is required. Later versions may add fields at the end, and programs
 * that were compiled with an older header keep working. */
struct gn_peer_config {
    size_t size; /* Size of this struct, which gn_peer_config_init sets. */
    /* Folder for the peer's identity, stored data and unfinished downloads. It is created if it does not exist. */
    const char *data_dir;
    /* UDP address to listen on, such as "127.0.0.1:0". NULL selects a free port on all interfaces. */
    const char *listen;
    /* NULL-terminated list of options, or NULL. An option is a flag of `ghostnet run`, such as "network=team", or the
     * section and name of a setting, such as "limits.up=1MB". */
    const char *const *options;
    unsigned join_timeout_s;  /* Seconds that gn_peer_join waits for a response, at most 60. 0 selects 3. */
    unsigned fetch_timeout_s; /* A download fails if it receives no data for this many seconds. 0 selects 60. */
    /* Receives each log line, without a newline. The function runs on the peer's threads and during gn_peer_new, and
     * must not call gn_peer functions. NULL disables logging. */
    void (*log)(void *data, const char *line);
    void *log_data; /* First argument of `log`. */
    /* If true, the embedded node serves the control API on the socket api.sock in its data folder. Commands such as
     * `ghostnet status --data-dir FOLDER` can then control the node. No TCP port is opened for the API. */
    bool serve_api;
};

/* Sets all fields of `config` to their defaults. Call this function before you set any field. */
static inline void gn_peer_config_init(struct gn_peer_config *config)
{
    memset(config, 0, sizeof *config);
    config->size = sizeof *config;
}

/* Opens the data folder and the UDP port, and starts the peer's threads. Release `*peer` with gn_peer_close. Returns
 * GN_E_LOCKED if another node uses the folder, GN_E_IN_USE if the port is taken, or GN_E_INVALID if an option is
 * invalid. Disk errors include GN_E_PERMISSION, GN_E_CORRUPT and GN_E_NO_SPACE. Returns GN_E_REFUSED if the folder last
 * ran with a network key and the options have none. The option "node.require-key=no" leaves the private network
 * instead. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_peer_new(struct gn_peer **peer, char why[GN_PEER_WHY_MAX],
                                                const struct gn_peer_config *config);
/* Stops the peer, waits for a running message callback, and releases the peer. `peer` may be NULL. Running calls and
 * operations fail with GN_E_CANCELLED, and no thread may start another call. Operations stay valid until
 * gn_peer_op_free. Interrupted downloads continue when the data folder is next opened. Returns GN_E_REFUSED, and
 * leaves the peer open, if it is called from a callback. */
GN_EXPORT enum gn_err gn_peer_close(struct gn_peer *peer);

/* ---- The network ---- */

/* Joins the network through the node at `address`, which is "ID@HOST:PORT" or "HOST:PORT". HOST may be a DNS name.
 * The addresses of other nodes are saved in the data folder, so the call need not be repeated after a restart. To
 * join in the background instead, use the option "bootstrap=ADDRESS". Returns GN_E_TIMEOUT or GN_E_UNREACHABLE if
 * the node does not respond, GN_E_NOT_FOUND if the name cannot be resolved, or GN_E_INVALID if the address is
 * malformed. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_peer_join(struct gn_peer *peer, char why[GN_PEER_WHY_MAX], const char *address);
/* Writes this node's ID@HOST:PORT to `address`. Other nodes can pass that address to gn_peer_join. The address can
 * change when the local network changes. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_peer_address(struct gn_peer *peer, char why[GN_PEER_WHY_MAX],
                                                    char address[GN_PEER_ADDRESS_MAX]);

/* A snapshot of a peer's state. Later versions may add fields at the end. */
struct gn_peer_status {
    char id[GN_PEER_KEY_MAX]; /* The peer's node id. */
    bool ready;               /* True if the peer has joined the network, or has no bootstrap node. */
    /* How other nodes can reach this node: "public", "relayed", "private", "unproved", "behind-nat" or "unknown". */
    char reachability[16];
    uint64_t peers;        /* Number of nodes in the routing table. */
    uint64_t connections;  /* Number of open connections. */
    uint64_t network_size; /* Estimated number of nodes in the network, or 0 if unknown. */
    uint64_t records;      /* Number of DHT records that the peer stores. */
    uint64_t files;        /* Number of shared and downloaded files. */
    uint64_t bytes_in;     /* Bytes received since the peer was opened. */
    uint64_t bytes_out;    /* Bytes sent since the peer was opened. */
    /* Number of the peer's own messages that it had to discard unsent, in all topics and spaces, since it was opened.
     */
    uint64_t messages_evicted;
};
/* Returns the peer's current state in `*status`, which the caller frees. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_peer_get_status(struct gn_peer *peer, char why[GN_PEER_WHY_MAX],
                                                       struct gn_peer_status **status);

/* ---- Values that are stored under their hash ---- */

/* Stores a value of up to 64 KiB in the DHT for two hours, and writes the hash of the value to `key`. Returns
 * GN_E_LIMIT if the value is too long. Returns GN_E_UNREACHABLE if no node accepted the value. In that case, the
 * local node keeps the value and tries to publish it again later. Any node of the network can read the value. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_peer_put(struct gn_peer *peer, char why[GN_PEER_WHY_MAX],
                                                char key[GN_PEER_KEY_MAX], const void *value, size_t len);
/* Looks up the value for a key from gn_peer_put. `*value` has `*len` bytes followed by a NUL, and the caller frees it.
 * Returns GN_E_NOT_FOUND if no node has the value, or GN_E_INVALID if `key` is malformed. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_peer_get(struct gn_peer *peer, char why[GN_PEER_WHY_MAX], char **value,
                                                size_t *len, const char *key);

/* ---- Spaces ----
 *
 * A space is a key-value store of which every member has a complete replica. Reads and writes use the local replica,
 * so they work offline. If two members write the same key, the later write wins. The data folder remembers the peer's
 * spaces. The argument `space` is an id, a name from gn_peer_set_name or GN_PEER_DEFAULT_SPACE. Any other text causes
 * GN_E_INVALID. */

/* Selects the peer's default space, which its first write or ticket creates. That space is permanent, and only this
 * peer can read it until you pass on a ticket. */
#define GN_PEER_DEFAULT_SPACE "_default"

/* Flags for gn_peer_space_create. */
#define GN_PEER_SPACE_PUBLIC 1U /* Also publishes the keys in the DHT, where nodes that are not members read them. */
/* Encrypts the space's keys and values, so that only nodes with an access ticket can read them. */
#define GN_PEER_SPACE_SEALED 2U
/* Allows values of up to 1 MiB. Such a space cannot be public. */
#define GN_PEER_SPACE_LARGE_VALUES 4U

/* Marks the default space in the result of gn_peer_space_list. gn_peer_space_create refuses this flag. */
#define GN_PEER_SPACE_IS_DEFAULT 8U

/* The permission that an access ticket grants in a space. */
enum gn_peer_right {
    GN_PEER_READ,  /* The ticket's holder can read the space. */
    GN_PEER_WRITE, /* The ticket's holder can read and write the space. */
    GN_PEER_OWN,   /* The ticket's holder can read and write the space, and can add and revoke writers. */
    GN_PEER_KEEP,  /* The ticket's holder stores a replica of an encrypted space, but cannot decrypt it. */
};

/* Describes a space that the peer is a member of. Later versions may add fields at the end. */
struct gn_peer_space {
    char id[GN_PEER_KEY_MAX]; /* The space's id, which other functions accept as the argument `space`. */
    enum gn_peer_right right; /* The local node's permission in the space. */
    unsigned flags;           /* A combination of the GN_PEER_SPACE_* flags. */
    uint64_t members;         /* Number of known members of the space, not counting the local node. */
    uint64_t reached;         /* Number of members with which the last sync succeeded. */
};

/* Creates a space that this peer owns, and writes its id to `id`. `flags` is 0 or a combination of the
 * GN_PEER_SPACE_* flags. Returns GN_E_LIMIT if the peer has too many spaces. Only members can read the space, unless it
 * is public. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_peer_space_create(struct gn_peer *peer, char why[GN_PEER_WHY_MAX],
                                                         char id[GN_PEER_KEY_MAX], unsigned flags);
/* Joins the space that `ticket` grants access to, and writes its id to `id`. The keys arrive in the background after
 * the function has returned. Returns GN_E_INVALID if the ticket is malformed. The space gets the name in the ticket,
 * unless that name has another meaning on this peer. If `ticket` is an invitation, the function waits up to 45 seconds
 * for its issuer, and returns GN_E_REFUSED if the invitation has ended. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_peer_space_join(struct gn_peer *peer, char why[GN_PEER_WHY_MAX],
                                                       char id[GN_PEER_KEY_MAX], const char *ticket);
/* Waits until a joined space has completed its first sync. Returns GN_E_TIMEOUT after `timeout_s` seconds, where 0
 * selects 10.
 *
 * Before that sync, the replica is incomplete, and a missing key proves nothing. A conditional write, a listing, and
 * the read or deletion of a missing key therefore wait for up to 10 seconds, and then fail with GN_E_UNREACHABLE. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_peer_space_wait(struct gn_peer *peer, char why[GN_PEER_WHY_MAX],
                                                       const char *space, unsigned timeout_s);
/* Lets all calls use the replica of `space` as it is, even before its first sync. A conditional write can then replace
 * a value that has not arrived yet. The data folder remembers this choice. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_peer_space_work_offline(struct gn_peer *peer, char why[GN_PEER_WHY_MAX],
                                                               const char *space);
/* Creates a ticket with which another node can join `space`. The ticket is a secret, and the caller frees it. `name`
 * labels a new writer and may be NULL. Returns GN_E_REFUSED if the peer cannot grant `right`. Only an owner can grant
 * GN_PEER_WRITE and GN_PEER_OWN. Anyone who has the ticket can read the space, except with GN_PEER_KEEP. The ticket
 * contains the space's local name, unless the space is the default space. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_peer_space_ticket(struct gn_peer *peer, char why[GN_PEER_WHY_MAX], char **ticket,
                                                         const char *space, enum gn_peer_right right, const char *name);
/* Flags for gn_peer_space_revoke. */
#define GN_PEER_REVOKE_ERASE 1U /* Also deletes the writer's entries. */
#define GN_PEER_REVOKE_FORCE 2U /* Revokes even if the writer's entries cannot first be fetched from other members. */
/* Ends the write permission of `writer`, which is the name that was passed to gn_peer_space_ticket or a writer's id.
 * The writer can still read the space. `flags` is 0 or a combination of the GN_PEER_REVOKE_* flags. Returns
 * GN_E_REFUSED if the peer is not an owner, GN_E_NOT_FOUND if the space has no such writer, or GN_E_INVALID if several
 * writers have the name. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_peer_space_revoke(struct gn_peer *peer, char why[GN_PEER_WHY_MAX],
                                                         const char *space, const char *writer, unsigned flags);

enum gn_peer_member_state {
    GN_PEER_MEMBER_CURRENT,     /* The member has the current key, or would get the new key in a dry run. */
    GN_PEER_MEMBER_PENDING,     /* The member has not learned of the rekey yet. */
    GN_PEER_MEMBER_UNCONFIRMED, /* The member gets no key, because it may be the thief. */
    GN_PEER_MEMBER_REMOVED,
};
struct gn_peer_member {
    char id[GN_PEER_KEY_MAX];
    char name[33]; /* The local name, the name of the member's write ticket, or "". */
    enum gn_peer_member_state state;
    uint64_t first_seen; /* Unix time of the member's first sync with this peer, or 0 if there was none. */
    bool needs_upgrade;  /* The member runs an outdated release, and cannot sync until it is upgraded. */
    bool shares_ticket;  /* The member uses the same write ticket as a device that the rekey removes. */
};
#define GN_PEER_REKEY_DRY_RUN 1U /* Only reports who would get the key. */
#define GN_PEER_REKEY_EXACT 2U   /* Only the members in `with` get the key. */
#define GN_PEER_REKEY_FORCE 4U   /* Proceeds although a running member gets no key. */
/* Each list holds ids or local names, ends with NULL, and may itself be NULL. */
struct gn_peer_rekey {
    const char *const *without; /* The members to lock out. */
    const char *const *with;    /* Members that get the key even if they are unconfirmed. */
    unsigned flags;
};
/* Locks devices out of all later changes of `space`, and ends its old tickets. A removed device keeps what it has, and
 * each member is protected once it has learned of the rekey. Returns the members as gn_peer_space_members does. Returns
 * GN_E_NOT_FOUND if `without` names no member, or GN_E_REFUSED if the peer is not an owner, the space is public, or a
 * removed device is an owner. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_peer_space_rekey(struct gn_peer *peer, char why[GN_PEER_WHY_MAX],
                                                        struct gn_peer_member ***members, const char *space,
                                                        const struct gn_peer_rekey *rekey);
/* Works like gn_peer_space_rekey, and also gives the key to each member whose `first_seen` is at most the Unix time
 * `joined_before`. This keeps the members that share a ticket with a removed device. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_peer_space_rekey_keeping(struct gn_peer *peer, char why[GN_PEER_WHY_MAX],
                                                                struct gn_peer_member ***members, const char *space,
                                                                const struct gn_peer_rekey *rekey,
                                                                uint64_t joined_before);
/* Returns the known members of `space` in `*members`, as a NULL-terminated array of pointers that the caller frees. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_peer_space_members(struct gn_peer *peer, char why[GN_PEER_WHY_MAX],
                                                          struct gn_peer_member ***members, const char *space);

/* Leaves `space` and deletes the local replica. Returns GN_E_NOT_FOUND if the peer is not a member. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_peer_space_leave(struct gn_peer *peer, char why[GN_PEER_WHY_MAX],
                                                        const char *space);
/* Returns the peer's spaces in `*spaces`, as a NULL-terminated array of pointers that the caller frees. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_peer_space_list(struct gn_peer *peer, char why[GN_PEER_WHY_MAX],
                                                       struct gn_peer_space ***spaces);

/* Assigns a local name to the space or node `id`, and removes any previous name of that id. If `id` is NULL, deletes
 * `name`. A name has 1 to 32 letters, digits, '.', '_' or '-'. Only the tickets of a space reveal its name. Returns
 * GN_E_EXISTS if another id has the name, or GN_E_INVALID if the name or id is malformed. Returns GN_E_NOT_FOUND if the
 * name to delete does not exist. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_peer_set_name(struct gn_peer *peer, char why[GN_PEER_WHY_MAX], const char *name,
                                                     const char *id);

/* ---- Keys ----
 *
 * A key is 1 to 255 bytes of UTF-8, and a value has at most 64 KiB, or 1 MiB with GN_PEER_SPACE_LARGE_VALUES. A NULL
 * `space` means GN_PEER_DEFAULT_SPACE. The space "own" selects the peer's own keys. Those keys are stored in the DHT,
 * are at most 63 bytes long, and expire after two hours by default. Only this peer can write them, but any node of the
 * network can read them by passing this peer's id as `space`. */

/* A key with its value. Later versions may add fields at the end. */
struct gn_peer_entry {
    const char *key; /* The key as a NUL-terminated string. */
    /* The value, which is `len` bytes followed by a NUL. The pointer is NULL in the results of gn_peer_kv_list and
     * of a write. */
    const char *value;
    size_t len;       /* Length of the value in bytes. */
    uint64_t version; /* A number that increases with each write to the key. */
    uint64_t expires; /* Expiry time in seconds since 1970, or 0 if the key never expires. */
    bool deleted;     /* True if a watch reports that the key was deleted or has expired. */
    /* Position of this change in the sequence of changes. Pass it to gn_peer_kv_watch to resume watching after this
     * change. In the result of gn_peer_kv_list, it is the position at which the listing was made. */
    uint64_t cursor;
    /* Number of changes that were dropped just before this change because the reader was too slow. Changes are
     * dropped only when watching the node's own keys, not a space. */
    uint64_t missed;
};

/* A condition for a write. Connected members agree on the result, but each side of a partition decides by itself. */
enum gn_peer_condition {
    GN_PEER_ALWAYS,     /* The write has no condition. */
    GN_PEER_IF_VERSION, /* The key's current version must equal the field `version` of struct gn_peer_write. */
    GN_PEER_IF_EXISTS,  /* The write succeeds only if the key exists. */
    GN_PEER_IF_ABSENT,  /* The write succeeds only if the key does not exist. */
};

/* Describes one write. Set unused fields to zero. */
struct gn_peer_write {
    const char *key;                  /* The key to write or delete. */
    const void *value;                /* The new value, which has `len` bytes. */
    size_t len;                       /* Length of the value in bytes. */
    bool deleted;                     /* If true, the key is deleted and `value` is ignored. */
    unsigned ttl_s;                   /* Seconds until the key expires. With 0, a key in a space never expires. */
    enum gn_peer_condition condition; /* The write fails with GN_E_CONFLICT unless this condition holds. */
    uint64_t version;                 /* The version that GN_PEER_IF_VERSION expects. */
};

/* Reads `key` into `*entry`, which the caller frees. Returns GN_E_NOT_FOUND if the key does not exist. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_peer_kv_get(struct gn_peer *peer, char why[GN_PEER_WHY_MAX],
                                                   struct gn_peer_entry **entry, const char *space, const char *key);
/* Reads `len` keys of a replicated space. `*entries` is an array that the caller frees. It has a pointer for each key,
 * which is NULL if that key does not exist. Up to 1,000 keys with less than 512 KiB of values are read at one moment.
 * Returns GN_E_LIMIT if there are more than 1,000,000 keys, or GN_E_INVALID if a key is invalid or the peer has not
 * joined the space. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_peer_kv_get_many(struct gn_peer *peer, char why[GN_PEER_WHY_MAX],
                                                        struct gn_peer_entry ***entries, const char *space,
                                                        const char *const *keys, size_t len);
/* Sets `key` to `len` bytes at `value`, and returns when the write is on the local disk. Returns GN_E_REFUSED if the
 * peer may not write to the space, or GN_E_LIMIT if the key or the value is too long. Any node of the network can read
 * a key that is written to the space "own". */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_peer_kv_put(struct gn_peer *peer, char why[GN_PEER_WHY_MAX], const char *space,
                                                   const char *key, const void *value, size_t len);
/* Deletes `key`. Returns GN_E_NOT_FOUND if `space` is a replicated space that does not contain the key. Other errors
 * are the same as for gn_peer_kv_put. If another machine wrote the value, the members keep an undo copy for 30 days. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_peer_kv_delete(struct gn_peer *peer, char why[GN_PEER_WHY_MAX],
                                                      const char *space, const char *key);
/* Deletes all keys that start with `prefix`, and stores their number in `*deleted` unless that is NULL. Up to 4,096
 * keys of a space are deleted in one commit. A key that is written meanwhile may remain. `replicas` and the errors are
 * those of gn_peer_kv_write. Also returns GN_E_INVALID if `prefix` is empty. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_peer_kv_delete_prefix(struct gn_peer *peer, char why[GN_PEER_WHY_MAX],
                                                             uint64_t *deleted, const char *space, const char *prefix,
                                                             unsigned replicas);
/* Writes or deletes one key, optionally with a time to live or a condition. The new version is stored in `*version`
 * unless `version` is NULL. If `replicas` is above 1, the function waits until that many replicas, including the
 * local one, have stored the write. If that takes more than 10 seconds, it returns GN_E_TIMEOUT, but the write is
 * not undone. Returns GN_E_CONFLICT if the condition does not hold. Other errors are the same as for
 * gn_peer_kv_delete. Any node of the network can read a key that is written to the space "own". */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_peer_kv_write(struct gn_peer *peer, char why[GN_PEER_WHY_MAX], uint64_t *version,
                                                     const char *space, const struct gn_peer_write *write,
                                                     unsigned replicas);
/* Applies `len` writes to `space` in one commit. Either all of them take effect on the local replica, or none does.
 * Other members can see a part of the batch for a while. Deleting a missing key is not an error. `replicas` and the
 * errors are those of gn_peer_kv_write. Also returns GN_E_LIMIT if there are more than 4,096 writes, and GN_E_INVALID
 * if a key appears twice. The peer's own keys cannot be written in batches. Only members can read the keys, unless the
 * space is public. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_peer_kv_batch(struct gn_peer *peer, char why[GN_PEER_WHY_MAX], const char *space,
                                                     const struct gn_peer_write *writes, size_t len, unsigned replicas);
/* Sets a key that exists only while this program runs, for example to announce a service. The node keeps renewing
 * the key, and deletes it when you pass `*hold` to gn_peer_op_free or call gn_peer_close. If the process dies, the
 * key expires within `write->ttl_s` seconds. That time must be at least 2 seconds, and 0 selects 15.
 *
 * The key is not a lock. If another write replaces it, gn_peer_op_wait on `*hold` returns GN_E_CONFLICT. This
 * function returns the errors of gn_peer_kv_write, or GN_E_LIMIT if the node is already renewing 16,384 keys. Any node
 * of the network can read a key that is written to the space "own". */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_peer_kv_hold(struct gn_peer *peer, char why[GN_PEER_WHY_MAX],
                                                    struct gn_peer_op **hold, const char *space,
                                                    const struct gn_peer_write *write);
/* Lists up to 1,000 keys that start with `prefix` and sort after the key `after`. Both may be NULL. `*entries` is a
 * sorted, NULL-terminated array of pointers that the caller frees. To list more keys, pass the last key as `after`
 * until the array is empty. Returns GN_E_UNSUPPORTED if `space` is neither "own" nor one of the peer's spaces. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_peer_kv_list(struct gn_peer *peer, char why[GN_PEER_WHY_MAX],
                                                    struct gn_peer_entry ***entries, const char *space,
                                                    const char *prefix, const char *after);

/* Makes gn_peer_space_set_voters proceed without the unreachable members. Those machines must stay off. */
#define GN_PEER_VOTERS_FORCE 1U
/* Names the members that grant the locks of `space`, and ends all held locks. `voters` ends with NULL, and has up to
 * seven ids, names or host names, or "self" for this peer. `flags` is 0 or GN_PEER_VOTERS_FORCE. Returns GN_E_REFUSED
 * if the peer is not an owner, GN_E_NOT_FOUND for an unknown name, or GN_E_UNREACHABLE if a member does not respond. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_peer_space_set_voters(struct gn_peer *peer, char why[GN_PEER_WHY_MAX],
                                                             const char *space, const char *const *voters,
                                                             unsigned flags);

/* Describes a request for a lock. Set unused fields to zero. */
struct gn_peer_lock_request {
    const char *name;   /* The name of the lock, which has the limits of a key. */
    bool once;          /* If true, only the first request for this name in 30 days gets the lock. */
    unsigned timeout_s; /* The longest wait for the lock in seconds, or 0 for no limit. */
};
/* Waits for a lock that no other program holds on any member of `space`. The node renews the lock until you pass
 * `*lock` to gn_peer_op_free or gn_peer_op_cancel, so stop the protected work first. If the lock is lost,
 * gn_peer_op_wait on `*lock` returns an error, usually GN_E_EXPIRED. Returns GN_E_UNSUPPORTED if the space has no
 * voters, GN_E_TIMEOUT, or GN_E_EXISTS if `once` is set and the job has been started before. Only members can read the
 * name, but a public space publishes the key that `once` writes. That key stops all other machines, so a lock with
 * `once` is never lost, and its remaining time is UINT_MAX. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_peer_kv_lock(struct gn_peer *peer, char why[GN_PEER_WHY_MAX],
                                                    struct gn_peer_op **lock, const char *space,
                                                    const struct gn_peer_lock_request *request);
/* Returns the lock's fence, which is higher for each new holder. A paused program can outlive its lock, so other
 * systems are protected only if they refuse a lower fence. Returns 0 if `lock` is another kind of operation. */
GN_EXPORT uint64_t gn_peer_lock_fence(struct gn_peer_op *lock);
/* Returns the milliseconds for which the lock is certain without a further renewal, or 0 if it was lost or released. */
GN_EXPORT unsigned gn_peer_lock_remaining_ms(struct gn_peer_op *lock);

/* Makes gn_peer_kv_watch report all existing keys before it reports changes. The space must not be "own". */
#define GN_PEER_WATCH_ALL UINT64_C(0)
#define GN_PEER_WATCH_NEW UINT64_MAX /* Makes gn_peer_kv_watch report only future changes. */

/* Starts to watch the keys that begin with `prefix`, which may be NULL. `after` is GN_PEER_WATCH_ALL,
 * GN_PEER_WATCH_NEW or the cursor of an earlier change. Read the changes with gn_peer_watch_next, and end the watch
 * with gn_peer_op_free. A slow reader of a space misses only values that have since been overwritten. Returns
 * GN_E_STALE if the cursor is unknown to this replica, and GN_E_EXPIRED if it is too old. In both cases, discard your
 * copy of the keys and use GN_PEER_WATCH_ALL. Returns GN_E_LIMIT if the peer already has 16,384 watches.
 *
 * If `space` is the id of another node, `prefix` must be one complete key, and `after` must not be a cursor. The peer
 * reports the key's current value, and then looks for changes every 5 seconds. The watch ends with GN_E_NOT_FOUND if
 * the first lookup finds no key and the node is not among this node's peers. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_peer_kv_watch(struct gn_peer *peer, char why[GN_PEER_WHY_MAX],
                                                     struct gn_peer_op **watch, const char *space, const char *prefix,
                                                     uint64_t after);
/* Works like gn_peer_kv_watch for a replicated space, and also reports one change with the key "" when all earlier
 * changes have been reported. With GN_PEER_WATCH_ALL, your copy of the keys is complete at that point. For a joined
 * space, that change follows the first sync. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_peer_kv_follow(struct gn_peer *peer, char why[GN_PEER_WHY_MAX],
                                                      struct gn_peer_op **watch, const char *space, const char *prefix,
                                                      uint64_t after);
/* Works like gn_peer_kv_watch, but omits the renewals of held keys, which change only the expiry time. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_peer_kv_watch_values(struct gn_peer *peer, char why[GN_PEER_WHY_MAX],
                                                            struct gn_peer_op **watch, const char *space,
                                                            const char *prefix, uint64_t after);
/* Starts to watch this node's peers. gn_peer_watch_next returns each current peer and then each peer that joins, with
 * the id in `key` and ID@HOST:PORT in `value`. `deleted` is true if the peer has left. A crashed peer leaves when it
 * misses a request, which can take minutes. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_peer_watch_peers(struct gn_peer *peer, char why[GN_PEER_WHY_MAX],
                                                        struct gn_peer_op **watch);
/* Returns the next change in `*change`, which the caller frees. Waits for up to `timeout_ms` milliseconds, or without
 * a limit if `timeout_ms` is negative. Returns GN_E_AGAIN if no change arrived in that time. Any other error means
 * that the watch has ended. GN_E_CLOSED is returned if the peer has left the space. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_peer_watch_next(struct gn_peer_op *watch, char why[GN_PEER_WHY_MAX],
                                                       struct gn_peer_entry **change, int timeout_ms);

/* A write that lost against a concurrent write of another member. Later versions may add fields at the end. */
struct gn_peer_conflict {
    const char *key;
    const char *value; /* The losing value, which is `len` bytes followed by a NUL. */
    size_t len;
    bool deleted; /* True if the losing write was a deletion. */
    bool local;   /* True if this peer made the losing write. */
    uint64_t version;
    uint64_t current_version; /* The key's version now, or 0 if the key does not exist. */
    uint64_t kept_until;      /* Time in seconds since 1970 at which the conflict is discarded. */
    char writer[GN_PEER_KEY_MAX];
};

/* Lists the conflicts of up to 1,000 keys of a replicated space. `prefix`, `after` and `*conflicts` work as in
 * gn_peer_kv_list. The peer that made a losing write lists it, and so does every peer that received both writes. A
 * conflict stays until it expires or is dismissed, even if the key is written again. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_peer_kv_conflicts(struct gn_peer *peer, char why[GN_PEER_WHY_MAX],
                                                         struct gn_peer_conflict ***conflicts, const char *space,
                                                         const char *prefix, const char *after);
/* Discards the losing write of `key` with this `version` on this peer, or all losing writes of the key if `version` is
 * 0. Returns GN_E_NOT_FOUND if there is no such conflict. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_peer_kv_dismiss(struct gn_peer *peer, char why[GN_PEER_WHY_MAX],
                                                       const char *space, const char *key, uint64_t version);
/* Returns true if the key had a conflict when the change was reported. `change` must be the pointer that
 * gn_peer_watch_next has returned, not a copy of the struct. */
GN_EXPORT bool gn_peer_change_has_conflict(const struct gn_peer_entry *change);

/* ---- Files ---- */

/* Shares the file or folder at `path` without copying it, and returns a download link in `*link`, which the caller
 * frees. The link works whenever a node is running with this data folder. Returns GN_E_NOT_FOUND or GN_E_PERMISSION
 * if `path` cannot be read. Anyone who has the link can fetch the content. Inside a folder, the entries that usually
 * hold credentials, such as .env, .git and .ssh, are omitted, and the log event files.share.omitted names them. Returns
 * GN_E_REFUSED and shares nothing if a symbolic link of the folder leads to such an entry. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_peer_share(struct gn_peer *peer, char why[GN_PEER_WHY_MAX], char **link,
                                                  const char *path);
#define GN_PEER_SHARE_ALL 1U /* Also shares the entries that usually hold credentials. */
/* Works like gn_peer_share. `flags` is 0 or GN_PEER_SHARE_ALL, and any other value gives GN_E_INVALID. Anyone
 * who has the link can fetch the content. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_peer_share_with_flags(struct gn_peer *peer, char why[GN_PEER_WHY_MAX],
                                                             char **link, const char *path, unsigned flags);
/* Stops sharing the content that `link` names. `link` may also be a content id. Files outside the data folder are not
 * deleted. Returns GN_E_NOT_FOUND if the peer does not share the content, or GN_E_INVALID if the link is malformed. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_peer_unshare(struct gn_peer *peer, char why[GN_PEER_WHY_MAX], const char *link);
/* Downloads and verifies a file or folder, and stores it at `path`. If `path` is an existing folder, the download is
 * placed inside it. Returns GN_E_EXISTS if different content is at the destination, or GN_E_INVALID if the link is
 * malformed. Returns GN_E_TIMEOUT if no data arrives for `fetch_timeout_s` seconds. The verified data is then kept, and
 * another call with the same link and path continues the download. Anyone who has the link can then fetch the content
 * from this peer too, unless the link is restricted. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_peer_fetch(struct gn_peer *peer, char why[GN_PEER_WHY_MAX], const char *link,
                                                  const char *path);

/* ---- Topics ---- */

/* Sends up to 16 KiB to all subscribers of `topic`. If no subscriber is known yet, the function first searches for
 * one. Returns GN_E_LIMIT if the message is too long, or GN_E_INVALID if the topic name is invalid. Any node of the
 * network can read the message. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_peer_publish(struct gn_peer *peer, char why[GN_PEER_WHY_MAX], const char *topic,
                                                    const void *data, size_t len);

/* A received message, which is valid until the callback returns. Later versions may add fields at the end. */
struct gn_peer_message {
    const char *topic; /* Name of the topic. */
    /* Id of the node that signed the message. This can be the local node, because a subscriber also receives its own
     * messages. */
    const char *publisher;
    const void *data; /* The payload, which has `len` bytes. */
    size_t len;       /* Length of the payload in bytes. */
    /* Number of messages that were lost just before this one, either in the network or because 32 MiB of messages
     * were already waiting for the callback. */
    uint64_t missed;
};
/* Receives a message. All callbacks of a peer run one at a time on a dedicated thread. A callback may block, and may
 * call any function in this header except gn_peer_close. */
typedef void (*gn_peer_message_fn)(void *data, const struct gn_peer_message *message);

/* Calls `fn` with `data` for each message in `topic`, until gn_peer_unsubscribe. A topic name is 1 to 255 bytes of
 * UTF-8. Returns GN_E_EXISTS if the peer is already subscribed, or GN_E_FULL if it has too many topics. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_peer_subscribe(struct gn_peer *peer, char why[GN_PEER_WHY_MAX],
                                                      const char *topic, gn_peer_message_fn fn, void *data);
/* Ends the subscription to `topic`. If its callback is running on another thread, the function waits for the callback
 * to return. Returns GN_E_NOT_FOUND if the peer is not subscribed. */
GN_EXPORT enum gn_err gn_peer_unsubscribe(struct gn_peer *peer, char why[GN_PEER_WHY_MAX], const char *topic);
/* Stores in `*count` the number of neighbours through which a subscriber of `topic` may be reached. A published
 * message reaches other subscribers only if the count is above 0. The count is 0 if the peer has not joined the topic.
 */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_peer_topic_neighbours(struct gn_peer *peer, char why[GN_PEER_WHY_MAX],
                                                             size_t *count, const char *topic);

/* Sends up to 15 KiB to the subscribers of a topic of `space`. Only members can read the message and the topic's name.
 * Returns GN_E_REFUSED if the peer may not write to the space, or an error of gn_peer_publish.
 * A space with large values permits 1 MiB. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_peer_space_publish(struct gn_peer *peer, char why[GN_PEER_WHY_MAX],
                                                          const char *space, const char *topic, const void *data,
                                                          size_t len);
/* Works like gn_peer_subscribe for a topic of `space`. `topic` may be a pattern with the wildcards `*`, `?` and
 * `[a-z]`. No further messages arrive once the peer has left the space or has been removed from it. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_peer_space_subscribe(struct gn_peer *peer, char why[GN_PEER_WHY_MAX],
                                                            const char *space, const char *topic, gn_peer_message_fn fn,
                                                            void *data);
/* Works like gn_peer_unsubscribe for a subscription of gn_peer_space_subscribe. */
GN_EXPORT enum gn_err gn_peer_space_unsubscribe(struct gn_peer *peer, char why[GN_PEER_WHY_MAX], const char *space,
                                                const char *topic);
/* Works like gn_peer_topic_neighbours for a topic of `space`, and returns the errors of gn_peer_space_publish. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_peer_space_topic_neighbours(struct gn_peer *peer, char why[GN_PEER_WHY_MAX],
                                                                   size_t *count, const char *space, const char *topic);

/* ---- Providers of a name ---- */

/* Announces this peer as a provider of `name`, which is 1 to 255 bytes of UTF-8. The announcement expires within three
 * minutes after gn_peer_op_free. The function returns after the first attempt. While no other node stores the
 * announcement, the peer keeps trying, and `done` of gn_peer_op_progress is 0. Returns GN_E_LIMIT beyond 256
 * announcements. Any node of the network can read the peer's id and addresses. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_peer_provide(struct gn_peer *peer, char why[GN_PEER_WHY_MAX],
                                                    struct gn_peer_op **announcement, const char *name);

/* A node that provides a name. Later versions may add fields at the end. */
struct gn_peer_provider {
    char id[GN_PEER_KEY_MAX];          /* The provider's node id. */
    char contact[GN_PEER_ADDRESS_MAX]; /* The provider's ID@HOST:PORT, for gn_peer_dial. */
};
/* Finds up to 64 providers of `name`. `*providers` is a NULL-terminated array of pointers that the caller frees, and
 * starts with the most recent announcement. Any node can provide any name, and a listed node may have stopped. Returns
 * GN_E_UNREACHABLE or GN_E_TIMEOUT if no other node responds. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_peer_providers(struct gn_peer *peer, char why[GN_PEER_WHY_MAX],
                                                      struct gn_peer_provider ***providers, const char *name);

/* ---- Streams ----
 *
 * A stream is a reliable byte stream to a named service of another node. Your program gets a blocking, close-on-exec
 * Unix socket, which works with read, write, poll and O_NONBLOCK. shutdown(fd, SHUT_WR) ends your direction, and so
 * does close(fd). Use send with MSG_NOSIGNAL, or ignore SIGPIPE, because writing to a failed stream raises SIGPIPE.
 *
 * A Unix socket cannot signal a reset, so read can return 0 for a failed stream too. Only gn_peer_stream_result proves
 * that the data is complete.
 *
 * Each stream also has an operation. To end a stream normally, close the descriptor, wait with gn_peer_stream_result,
 * and call gn_peer_op_free. To abort a stream, call gn_peer_op_free or gn_peer_op_cancel before you close the
 * descriptor. The other node then sees a failure. A child process can use an inherited descriptor while the parent's
 * peer is open. */

/* Opens a stream to `service` of the node `remote`, which is an id, a local name or ID@HOST:PORT. `remote` can also be
 * a service ticket, and `service` may then be NULL. Waits until the service has accepted the stream, for at most 60
 * seconds. Returns GN_E_REFUSED if access is denied or the service does not exist, and GN_E_UNSUPPORTED if the other
 * node is too old. Other errors include GN_E_UNREACHABLE, GN_E_TIMEOUT and GN_E_INVALID. On failure, `*fd` is -1.
 *
 * The peer keeps about 192 streams open to one node, and 768 to all nodes. Further dials wait for a free stream within
 * their 60 seconds. If 2,048 dials are already waiting, the function returns GN_E_FULL. Each stream or waiting dial
 * uses two file descriptors. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_peer_dial(struct gn_peer *peer, char why[GN_PEER_WHY_MAX],
                                                 struct gn_peer_op **stream, int *fd, const char *remote,
                                                 const char *service);

/* Flags for gn_peer_listen. */
#define GN_PEER_LISTEN_TICKETS 1U /* Admits callers that have a ticket from gn_peer_service_ticket. */
#define GN_PEER_LISTEN_ANYONE 2U  /* Admits every node of the network. No other rule may be given. */

/* Offers the service `service`, whose name is 1 to 63 letters, digits, '.', '_' or '-'. `allow` is NULL or a
 * NULL-terminated list of up to 64 ids or local names of the nodes that may connect. Releasing `*listener` with
 * gn_peer_op_free ends the service, and its open streams fail with GN_E_PERMISSION. Returns GN_E_INVALID if neither
 * `allow` nor `flags` admits anybody, or GN_E_EXISTS if the name is in use. Only the nodes that `allow` and `flags`
 * admit can connect. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_peer_listen(struct gn_peer *peer, char why[GN_PEER_WHY_MAX],
                                                   struct gn_peer_op **listener, const char *service,
                                                   const char *const *allow, unsigned flags);
/* Accepts the next stream of `listener`, and writes the caller's authenticated id to `caller`, which may be NULL.
 * Waits for up to `timeout_ms` milliseconds, or without a limit if `timeout_ms` is negative. Returns GN_E_AGAIN if no
 * caller is waiting. A caller fails if it is not accepted within 10 seconds. gn_peer_next_ready returns a listener that
 * has callers, and gn_peer_op_cancel makes this function return GN_E_CANCELLED. On failure, `*fd` is -1. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_peer_accept(struct gn_peer_op *listener, char why[GN_PEER_WHY_MAX],
                                                   struct gn_peer_op **stream, int *fd, char caller[GN_PEER_KEY_MAX],
                                                   int timeout_ms);

/* The part of a stream that gn_peer_stream_result checks. */
enum gn_peer_stream_part {
    GN_PEER_STREAM_BOTH,  /* Both directions have ended normally, and the other node has acknowledged all data. */
    GN_PEER_STREAM_INPUT, /* The other side has ended its direction normally, so end of file means complete input. */
};

/* Returns GN_OK if `part` of the stream is complete, and otherwise the error with which the stream failed. Waits for up
 * to `timeout_ms` milliseconds, or without a limit if `timeout_ms` is negative. Returns GN_E_AGAIN if the result is
 * still unknown. After read has returned 0, the result for GN_PEER_STREAM_INPUT is always known. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_peer_stream_result(struct gn_peer_op *stream, char why[GN_PEER_WHY_MAX],
                                                          enum gn_peer_stream_part part, int timeout_ms);

/* Returns the ticket called `name` for a service that was opened with GN_PEER_LISTEN_TICKETS, and creates the ticket if
 * necessary. The ticket is a secret, and the caller frees it. It survives restarts, and expires in `ttl_s` seconds
 * unless `ttl_s` is 0. Returns GN_E_NOT_FOUND if the peer does not offer the service. Anyone who has the ticket can
 * connect. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_peer_service_ticket(struct gn_peer *peer, char why[GN_PEER_WHY_MAX],
                                                           char **ticket, const char *service, const char *name,
                                                           uint32_t ttl_s);
/* Deletes the ticket called `name`, and aborts its streams. Returns GN_E_NOT_FOUND if the service has no such ticket.
 */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_peer_service_revoke_ticket(struct gn_peer *peer, char why[GN_PEER_WHY_MAX],
                                                                  const char *service, const char *name);
/* Removes the node `remote` from the service's allow list, and aborts its streams unless a ticket admits them. Returns
 * GN_E_NOT_FOUND if the node is not in the list. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_peer_service_revoke_peer(struct gn_peer *peer, char why[GN_PEER_WHY_MAX],
                                                                const char *service, const char *remote);

/* ---- Operations that do not block ----
 *
 * Each gn_peer_start_* function starts the work of the blocking function with the same name, and returns an operation
 * in `*op`. Release the operation with gn_peer_op_free. gn_peer_op_wait reports the errors of the work itself.
 *
 * To use operations in an event loop, poll the descriptor from gn_peer_fd. When it is readable, call
 * gn_peer_next_ready until it returns NULL. */

/* Non-blocking version of gn_peer_join. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_peer_start_join(struct gn_peer *peer, char why[GN_PEER_WHY_MAX],
                                                       struct gn_peer_op **op, const char *address);
/* Non-blocking version of gn_peer_put. When the operation has succeeded, gn_peer_op_text returns the key. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_peer_start_put(struct gn_peer *peer, char why[GN_PEER_WHY_MAX],
                                                      struct gn_peer_op **op, const void *value, size_t len);
/* Non-blocking version of gn_peer_get. When the operation has succeeded, gn_peer_op_entry returns the value. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_peer_start_get(struct gn_peer *peer, char why[GN_PEER_WHY_MAX],
                                                      struct gn_peer_op **op, const char *key);
/* Non-blocking version of gn_peer_kv_get. When the operation has succeeded, gn_peer_op_entry returns the entry. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_peer_start_kv_get(struct gn_peer *peer, char why[GN_PEER_WHY_MAX],
                                                         struct gn_peer_op **op, const char *space, const char *key);
/* Non-blocking version of gn_peer_kv_write. When the operation has succeeded, gn_peer_op_entry returns the new
 * version and expiry time. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_peer_start_kv_write(struct gn_peer *peer, char why[GN_PEER_WHY_MAX],
                                                           struct gn_peer_op **op, const char *space,
                                                           const struct gn_peer_write *write, unsigned replicas);
/* Non-blocking version of gn_peer_share. gn_peer_op_progress reports how many bytes have been hashed. When the
 * operation has succeeded, gn_peer_op_text returns the link. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_peer_start_share(struct gn_peer *peer, char why[GN_PEER_WHY_MAX],
                                                        struct gn_peer_op **op, const char *path);
/* Non-blocking version of gn_peer_share_with_flags, which otherwise works like gn_peer_start_share. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_peer_start_share_with_flags(struct gn_peer *peer, char why[GN_PEER_WHY_MAX],
                                                                   struct gn_peer_op **op, const char *path,
                                                                   unsigned flags);
/* Non-blocking version of gn_peer_fetch. gn_peer_op_progress reports how many bytes have been verified. When the
 * operation has succeeded, gn_peer_op_text returns the path of the download. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_peer_start_fetch(struct gn_peer *peer, char why[GN_PEER_WHY_MAX],
                                                        struct gn_peer_op **op, const char *link, const char *path);
/* Non-blocking version of gn_peer_publish. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_peer_start_publish(struct gn_peer *peer, char why[GN_PEER_WHY_MAX],
                                                          struct gn_peer_op **op, const char *topic, const void *data,
                                                          size_t len);
/* Non-blocking version of gn_peer_providers. gn_peer_watch_next returns each provider as soon as it is found, with the
 * id in `key` and the contact in `value`. It returns GN_E_CLOSED after the last provider. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_peer_start_providers(struct gn_peer *peer, char why[GN_PEER_WHY_MAX],
                                                            struct gn_peer_op **op, const char *name);
/* Non-blocking version of gn_peer_dial. `*fd` can be written to immediately. If the stream cannot be opened, reading
 * ends and gn_peer_stream_result returns the error. The operation finishes when the stream has ended. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_peer_start_dial(struct gn_peer *peer, char why[GN_PEER_WHY_MAX],
                                                       struct gn_peer_op **stream, int *fd, const char *remote,
                                                       const char *service);

/* Returns a descriptor that is readable while gn_peer_next_ready has an operation to return. The descriptor belongs to
 * the peer. Do not read or close it, and stop polling it before gn_peer_close. Returns -1 in a forked child. */
GN_EXPORT int gn_peer_fd(struct gn_peer *peer);
/* Returns an operation that has finished, a watch that has received changes, or a listener that has callers. Returns
 * NULL if there is none. Each event is reported once, so call gn_peer_watch_next or gn_peer_accept until the function
 * returns GN_E_AGAIN. Does not block. */
GN_EXPORT struct gn_peer_op *gn_peer_next_ready(struct gn_peer *peer);

/* Waits until `op` has finished, and returns its outcome. Waits for up to `timeout_ms` milliseconds, or without a limit
 * if `timeout_ms` is negative. Returns GN_E_AGAIN only if the operation is still running. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_peer_op_wait(struct gn_peer_op *op, char why[GN_PEER_WHY_MAX], int timeout_ms);
/* Stores the bytes that a share or fetch has processed in `*done`, and the total in `*total`. The total is 0 while it
 * is unknown. Both numbers are 0 for other operations, except for gn_peer_provide. */
GN_EXPORT void gn_peer_op_progress(struct gn_peer_op *op, uint64_t *done, uint64_t *total);
/* Returns the key, link or path that an operation has produced, or NULL if the operation has not succeeded or has no
 * such result. The text is valid until gn_peer_op_free. */
GN_EXPORT const char *gn_peer_op_text(struct gn_peer_op *op);
/* Returns the entry that an operation has read or written, or NULL if the operation has not succeeded or has no such
 * result. The entry is valid until gn_peer_op_free. */
GN_EXPORT const struct gn_peer_entry *gn_peer_op_entry(struct gn_peer_op *op);
/* Attaches a pointer to `op`, so that you can find your own state after gn_peer_next_ready. */
GN_EXPORT void gn_peer_op_set_data(struct gn_peer_op *op, void *data);
/* Returns the pointer from gn_peer_op_set_data, or NULL if none was set. */
GN_EXPORT void *gn_peer_op_data(struct gn_peer_op *op);
/* Asks `op` to stop, and returns immediately. The operation fails with GN_E_CANCELLED unless it finishes first. A
 * cancelled write may still take effect. Cancelling a fetch deletes its partial data. */
GN_EXPORT void gn_peer_op_cancel(struct gn_peer_op *op);
/* Releases `op`, which may be NULL. No other thread may be using it. A running operation is stopped, but a fetch keeps
 * its verified data for a later attempt. */
GN_EXPORT void gn_peer_op_free(struct gn_peer_op *op);

#ifdef __cplusplus
}
#endif

#endif
