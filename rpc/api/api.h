/* rpc/api/api.h - what a node can be asked: the functions that node/ implements and the control API calls.
 *
 * Life: struct gn_api_ops is a constant of node/. A struct gn_api_call belongs to the caller, from the op call until
 * finish. Threads: everything here happens on the thread of the node's loop. Purity: declarations only.
 *
 * One question = one op call with a request, and a call (the completion token):
 *   - the op borrows the request (and every slice and text in it) only until it returns: copy what is needed later;
 *   - it returns nothing: it finishes the call exactly once, by gn_api_done or gn_api_fail, inside the op or
 *     any time later;
 *   - before that it may report progress any number of times (gn_api_part), if the table below names a part type;
 *   - results and parts are borrowed by the asker only during that call: they may live on the stack;
 *   - when the asker loses interest (its client went away, a deadline passed) it sets call->gone and calls
 * call->cancel, if the node has set one. The node should then stop the work, and must still finish the call exactly
 * once (GN_E_CANCELLED is usual). It may do so inside cancel. Parts of a gone call are ignored. An op that is NULL
 * answers GN_E_UNSUPPORTED.
 *
 * op              | request                  | part                   | result
 * ----------------+--------------------------+------------------------+---------------------------
 * node_info       | -                        | -                      | struct gn_api_node
 * config          | -                        | -                      | struct gn_api_settings
 * nat             | -                        | -                      | struct gn_api_nat
 * limits          | -                        | -                      | struct gn_api_limits
 * limit_set       | struct gn_api_limit_set  | -                      | struct gn_api_limits, as they are then
 * events          | -                        | struct gn_api_event    | NULL, when the node ends
 * history         | -                        | -                      | struct gn_api_history
 * peers           | -                        | -                      | struct gn_api_peers
 * peer_connect    | struct gn_api_connect    | -                      | struct gn_api_peer
 * peer_forget     | struct gn_id             | -                      | NULL
 * peer_ping       | struct gn_id             | -                      | struct gn_api_pong
 * reach           | struct gn_api_reach      | struct gn_api_reach_step | struct gn_api_reached
 * dht_find        | struct gn_api_find       | struct gn_api_hop      | struct gn_api_found
 * dht_republish   | struct gn_api_republish  | -                      | struct gn_api_republished
 * record_put      | struct gn_api_record_put | -                      | struct gn_api_stored
 * record_get      | struct gn_id             | -                      | struct gn_api_record
 * kv_get          | struct gn_api_kv_key     | -                      | struct gn_api_kv_value
 * kv_put          | struct gn_api_kv_write   | -                      | struct gn_api_kv_value (value empty)
 * kv_del          | struct gn_api_kv_write   | -                      | struct gn_api_kv_value (value empty)
 * kv_list         | struct gn_api_kv_list    | -                      | struct gn_api_kv_entries
 * spaces          | -                        | -                      | struct gn_api_spaces
 * space_new       | struct gn_api_space_new  | -                      | struct gn_api_space
 * space_join      | struct gn_api_space_join | -                      | struct gn_api_space
 * space_export    | struct gn_api_space_export | -                    | struct gn_api_ticket
 * space_writers   | struct gn_id             | -                      | struct gn_api_writers
 * space_revoke    | struct gn_api_space_revoke | -                    | NULL
 * space_leave     | struct gn_id             | -                      | NULL
 * kv_watch        | struct gn_api_kv_watch   | struct gn_api_kv_change | NULL, when the space is left
 * share           | struct gn_api_share      | struct gn_api_progress | struct gn_api_file
 * upload_open     | struct gn_api_share      | -                      | struct gn_api_handle
 * upload_write    | struct gn_api_chunk      | -                      | NULL
 * upload_commit   | struct gn_api_handle     | -                      | struct gn_api_file (the handle is gone)
 * files           | -                        | -                      | struct gn_api_files
 * unshare         | struct gn_id (root)      | -                      | NULL
 * file_pin        | struct gn_api_pin        | -                      | struct gn_api_file
 * files_clean     | struct gn_api_clean      | -                      | struct gn_api_cleaned
 * files_check     | struct gn_api_check_files | struct gn_api_progress | struct gn_api_checked
 * file_open       | struct gn_id (root)      | -                      | struct gn_api_open_file
 * file_read       | struct gn_api_read       | -                      | struct gn_slice (1..len bytes)
 * fetch           | struct gn_api_fetch      | -                      | struct gn_api_transfer (as it starts)
 * transfers       | -                        | -                      | struct gn_api_transfers
 * transfer_watch  | uint64_t (transfer id)   | struct gn_api_transfer | struct gn_api_transfer (as it ended)
 * transfer_cancel | uint64_t (transfer id)   | -                      | struct gn_api_transfer
 * topics          | -                        | -                      | struct gn_api_topics
 * topic_publish   | struct gn_api_publish    | -                      | struct gn_api_published
 * topic_subscribe | struct gn_slice (name)   | struct gn_api_topic_event | none: it lasts until it is cancelled
 * reload          | -                        | -                      | struct gn_api_changes
 * backup          | -                        | -                      | const char (path of the copies' folder)
 * stop            | -                        | -                      | NULL, then the node drains
 */
#ifndef GN_RPC_API_API_H
#define GN_RPC_API_API_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/addr.h"
#include "base/contact.h"
#include "base/err.h"
#include "base/id.h"
#include "base/slice.h"
#include "base/time.h"

#define GN_API_DETAIL_MAX 256U /* a longer detail of an error is cut */

/* The completion token of one question. */
struct gn_api_call {
    /* Set by the asker; use gn_api_done, gn_api_fail and gn_api_part instead of calling them. */
    void (*finish)(struct gn_api_call *call, enum gn_err err, const char *detail, const void *result);
    void (*part)(struct gn_api_call *call, const void *part); /* NULL: no parts are wanted */
    void *asker;
    bool gone; /* the asker does not listen any more */
    bool full; /* the last part was not taken; on_room comes when there is room again */
    /* Set by the node, if it wants to; all NULL when the op is called. */
    void (*cancel)(struct gn_api_call *call);
    void (*on_room)(struct gn_api_call *call); /* NULL: what a slow asker cannot take is lost, and it is told so */
    void *work;
};

/* Finishes the call with its result (borrowed). The call must not be touched afterwards. */
static inline void gn_api_done(struct gn_api_call *call, const void *result)
{
    call->finish(call, GN_OK, NULL, result);
}
/* Finishes the call with an error (not GN_OK). detail: one lower-case phrase for people that says what was wrong with
 * which value ("peer 3xk.. does not answer"), borrowed; NULL: the text of err. Call must not be touched afterwards. */
static inline void gn_api_fail(struct gn_api_call *call, enum gn_err err, const char *detail)
{
    call->finish(call, err, detail, NULL);
}
/* Reports progress (borrowed). */
static inline void gn_api_part(struct gn_api_call *call, const void *part)
{
    if (call->part && !call->gone)
        call->part(call, part);
}

/* ---- the node ---- */

/* This machine's clock, as others see it. */
struct gn_api_clock {
    const char *state; /* "right", "wrong", "unknown": too few have told the time, or they do not agree */
    int64_t ahead_s;   /* of the clock that `peers` share; negative: behind */
    uint64_t peers;
};

struct gn_api_node {
    struct gn_id id;
    const char *version;  /* "0.1.0" */
    const char *network;  /* its name; "" = the public one */
    const char *mode;     /* "server" or "client" of the DHT */
    const char *data_dir; /* absolute */
    const char *api_url;  /* "http://127.0.0.1:1234"; NULL: only the Unix socket */
    uint64_t pid;
    gn_time_us uptime_us;
    bool ready;                   /* bootstrapped, or no peer to bootstrap from */
    const struct gn_addr *listen; /* as bound */
    size_t listen_len;
    const struct gn_addr *external; /* as others see us, most certain first */
    size_t external_len;
    uint64_t peers;        /* contacts in the table */
    uint64_t network_size; /* nodes there are, estimated; 0: not known yet */
    uint64_t connections;  /* open QUIC connections */
    uint64_t records;      /* records held for others and for us */
    uint64_t record_bytes;
    uint64_t files; /* shared and fetched */
    uint64_t bytes_in;
    uint64_t bytes_out;
    struct gn_api_clock clock;
    const char *reachability; /* this and the rest as in struct gn_api_nat */
    const char *tunnel;
    const struct gn_contact *relays;
    size_t relays_len;
};

struct gn_api_setting {
    const char *section;
    const char *name;
    const char *value;  /* "" when secret */
    const char *source; /* "default", "file", "flag" */
};
struct gn_api_settings {
    const struct gn_api_setting *items;
    size_t len;
};

struct gn_api_limit {
    const char *name; /* "up", "peer-up", "month", ... */
    uint64_t value;   /* in force now; 0: none */
    const char *unit; /* "bytes/s", "bytes", "connections", "peers/s" */
    uint64_t used;    /* UINT64_MAX: nothing to say */
    bool binds;       /* something had to wait, or was refused, in the last minute */
    bool scheduled;   /* the hour has set it */
    const char *help;
};
struct gn_api_limits {
    const struct gn_api_limit *items;
    size_t len;
    uint64_t idle_month; /* bytes that a month of idling takes, at the pace of the last day; 0: not known yet */
};
struct gn_api_limit_set {
    const char *name;
    const char *value; /* as in the settings: "200kB"; not checked yet */
};

/* A setting that differs from what was in force. */
struct gn_api_change {
    const char *section;
    const char *name;
    bool applied; /* else it needs a restart */
};
struct gn_api_changes {
    const struct gn_api_change *items;
    size_t len;
};

/* One finding of the doctor. */
struct gn_api_check {
    const char *name;   /* "udp4", "reachability", "clock" */
    const char *status; /* "ok", "warn", "fail", "unknown" */
    const char *text;   /* what was found */
    const char *advice; /* what to do; NULL: nothing */
};
/* What this node does as a relay of others. */
struct gn_api_relaying {
    bool on; /* it would, if a node asked */
    uint64_t reservations, circuits;
    uint64_t bytes; /* handed on since the start */
    uint64_t exits; /* nodes whose network blocks UDP, and that are let out here */
};
/* What the router said when it was asked to pass the node's port on. */
struct gn_api_portmap {
    const char *state;       /* "asking", "mapped", "carrier-nat", "refused", "no-service", "not-needed", "off" */
    const char *by;          /* "pcp", "nat-pmp", "upnp"; NULL: it grants nothing */
    struct gn_addr external; /* family NONE: the same */
    bool reached;            /* others got through to it */
};
struct gn_api_nat {
    /* "public" (dial-backs prove it), "relayed" (through relays), "private", "unproved", "behind-nat", "unknown" */
    const char *reachability;
    const char *mapping; /* of the port: "port-preserving", "port-changed", "unknown" */
    const struct gn_addr *external;
    size_t external_len;
    const char *nat;  /* "unknown", "none", "endpoint-independent", "endpoint-dependent" */
    bool carrier_nat; /* there is another one behind the router */
    struct gn_api_portmap portmap;
    const struct gn_contact *neighbours; /* in the LAN */
    size_t neighbours_len;
    const struct gn_contact *relays; /* through which others reach us */
    size_t relays_len;
    const char *tunnel; /* UDP is blocked, and the node at this URL lets us out; NULL: it is not */
    struct gn_api_relaying relaying;
    const struct gn_api_check *checks;
    size_t checks_len;
};

/* ---- peers ---- */

struct gn_api_peer {
    struct gn_contact contact;
    const char *state;       /* "good", "questionable", "silent", "spare" */
    gn_time_us rtt_us;       /* 0 = not measured */
    gn_time_us seen_ago_us;  /* GN_TIME_NEVER = never heard */
    gn_time_us known_us;     /* for how long */
    unsigned common_bits;    /* shared with our id: the bucket */
    bool connected;          /* a QUIC connection is open */
    bool bootstrap;          /* from the configuration */
    bool in_table;           /* else only a connection says that it is there */
    const char *path;        /* "direct", "relayed" */
    gn_time_us path_us;      /* for how long so; GN_TIME_NEVER: no connection is open */
    struct gn_contact relay; /* of a relayed one; id zero: none */
};
struct gn_api_peers {
    const struct gn_api_peer *items;
    size_t len;
};
struct gn_api_connect {
    const char *address; /* "ID@HOST:PORT" or "HOST:PORT", not checked yet; host may be a name */
    uint64_t timeout_s;  /* 0 = the default */
};
struct gn_api_pong {
    struct gn_contact contact;
    gn_time_us rtt_us;
};
struct gn_api_reach {
    const char *peer;   /* an id, "ID@HOST:PORT", "HOST:PORT" or a link, not checked yet */
    uint64_t timeout_s; /* 0 = the default */
};
/* Something that was tried to reach it, or came of it. */
struct gn_api_reach_step {
    int64_t at_us;          /* since the question; negative: it led to a connection that was there already */
    const char *what;       /* "asked", "answered", "relay-ready", "open", ... */
    const char *text;       /* the same for people */
    const char *why;        /* of a failure; NULL: nothing to say */
    struct gn_addr address; /* family NONE: none is meant */
    struct gn_id relay;     /* zero: none is meant */
};
struct gn_api_reached {
    struct gn_api_peer peer; /* with its path */
    gn_time_us took_us;
    const char *why, *advice; /* it is not direct, and what would make it so; NULL: it is */
};

/* ---- lookups and records ---- */

struct gn_api_find {
    struct gn_id target;
    bool explain;     /* report each hop as a part, as it happens */
    bool secure;      /* over disjoint paths: a malicious node on the way spoils one of them */
    const char *want; /* "nodes" (default), "value", "providers" */
};
struct gn_api_hop {
    uint32_t seq;     /* 0, 1, 2.. */
    uint32_t round;   /* depth: 0 = from our own table */
    gn_time_us at_us; /* since the start of the lookup */
    struct gn_contact peer;
    unsigned common_bits; /* of the peer's id with the target */
    gn_time_us rtt_us;    /* 0 = no answer */
    const char *outcome;  /* "answered", "value", "slow", "late", "timeout", "lied", "refused"; "asked": none yet */
    const char *reason;   /* why this peer was asked, or why not */
    uint32_t learned;     /* contacts that the answer brought */
};
struct gn_api_found_peer {
    struct gn_contact contact;
    unsigned common_bits;
    gn_time_us rtt_us; /* 0 = it is not in the routing table */
};
struct gn_api_found {
    struct gn_id target;
    const struct gn_api_found_peer *nearest; /* nearest first */
    size_t nearest_len;
    const struct gn_contact *providers;
    size_t providers_len;
    bool value_found;
    uint32_t hops; /* depth that found the nearest */
    uint32_t asked;
    uint32_t answered;
    uint32_t timeouts;
    gn_time_us took_us;
};

struct gn_api_republish {
    uint64_t timeout_s; /* 0 = the default */
};
struct gn_api_republished {
    uint64_t published;  /* keys that at least one node took */
    uint64_t failed;     /* keys that no node took; they are tried again later */
    uint64_t copies;     /* acknowledgements of all keys together */
    uint64_t copies_min; /* of the published key that the fewest nodes took */
    gn_time_us took_us;
};

struct gn_api_record_put {
    struct gn_slice value;
    uint64_t ttl_s;       /* 0 = the default */
    bool is_mutable;      /* signed by this node under `salt` */
    struct gn_slice salt; /* mutable only, at most 64 bytes */
    uint64_t wait;        /* replicas that must acknowledge, else TIMEOUT; 0 = any */
    bool has_seq;         /* compare-and-set: only if the stored seq is `seq` (0 = none stored), else CONFLICT */
    uint64_t seq;
};
struct gn_api_stored {
    struct gn_id key; /* what to GET */
    uint64_t seq;     /* mutable: the new one */
    gn_wall_s expires;
    uint32_t replicas; /* nodes that acknowledged, ourselves included */
};
struct gn_api_record {
    struct gn_slice value;
    bool is_mutable;
    struct gn_id owner; /* mutable only */
    struct gn_slice salt;
    uint64_t seq;
    gn_wall_s expires;
};

/* ---- key-value spaces ---- */

#define GN_API_KV_KEY_MAX 1024U /* bytes of UTF-8; the node may allow less (LIMIT) */

struct gn_api_kv_key {
    struct gn_id space;     /* all zero = the node's own */
    struct gn_slice key;    /* valid UTF-8 without NUL, 1..GN_API_KV_KEY_MAX bytes */
    struct gn_slice ticket; /* to read a sealed space that this node is not in; may be empty */
};
enum gn_api_kv_if {
    GN_API_KV_ALWAYS,
    GN_API_KV_IF_VERSION, /* only if the version is `version`, else CONFLICT */
    GN_API_KV_IF_EXISTS,  /* else CONFLICT */
    GN_API_KV_IF_ABSENT,  /* else CONFLICT */
};
struct gn_api_kv_write {
    struct gn_id space;
    struct gn_slice key;
    struct gn_slice value; /* put only */
    uint64_t ttl_s;        /* put only; 0 = the default */
    enum gn_api_kv_if cond;
    uint64_t version;
    uint64_t wait;      /* replicas that must have it, this node counted, else TIMEOUT; 0 = any */
    uint64_t timeout_s; /* of that, in a replicated space; 0 = the default */
};
struct gn_api_kv_value {
    struct gn_slice value;
    uint64_t version;
    gn_wall_s expires;
    uint32_t replicas; /* put, del */
};
struct gn_api_kv_list {
    struct gn_id space;
    struct gn_slice prefix;
    struct gn_slice after; /* keys greater than this only; empty: from the first */
    size_t limit;          /* most entries wanted, 1..1000 */
};
struct gn_api_kv_entry {
    struct gn_slice key;
    uint64_t version;
    uint64_t size;
    gn_wall_s expires;
};
struct gn_api_kv_entries { /* sorted by key, bytewise */
    const struct gn_api_kv_entry *items;
    size_t len;
    bool more; /* there are more after the last */
};

/* ---- files ---- */

struct gn_api_share {
    const char *path; /* share: absolute path; upload_open: the name to show, never a path */
};
struct gn_api_progress {
    const char *stage; /* "scan", "hash", "skip", "announce" */
    const char *name;  /* of the file at work; "skip": what is left out, and why */
    uint64_t done;     /* bytes */
    uint64_t total;    /* 0 = not known yet */
    uint64_t files;
};
struct gn_api_file {
    struct gn_id root;
    const char *name;
    const char *path;  /* NULL when unknown */
    const char *kind;  /* "file", "folder" */
    const char *state; /* "shared", "complete" (fetched), "fetching", "changed" */
    const char *link;  /* ghost:<root>?... ; NULL when it is not served */
    uint64_t size;
    uint64_t have;   /* verified bytes */
    uint64_t served; /* bytes sent to others; of a folder, also of the files in it */
    bool kept;       /* in the data folder */
    bool pinned;     /* stays when room is made there */
    bool is_public;  /* the DHT knows the content id, so any node can fetch the content */
};
struct gn_api_set_public {
    struct gn_id root;
    bool is_public;
};
struct gn_api_files {
    const struct gn_api_file *items;
    size_t len;
};
struct gn_api_pin {
    struct gn_id root;
    bool pinned;
};
/* Fetched files that are kept in the data folder: those that were not used for the longest time go. */
struct gn_api_clean {
    const char *keep; /* how much may stay: "5GB", not checked yet; NULL: as the limit `fetched` says */
    bool dry_run;     /* only say what would go */
    bool force;       /* also what nobody else has */
};
struct gn_api_cleaned {
    struct gn_api_files removed, only_here; /* root, name and size; only_here: they stay, since nobody else has them */
    bool enough;                            /* what is left has room */
};
struct gn_api_check_files {
    bool repair; /* fetch anew what is damaged */
};
struct gn_api_damaged {
    struct gn_id root;
    const char *path;
};
struct gn_api_checked {
    uint64_t files, bytes; /* that were read */
    uint64_t damaged_files;
    uint64_t repairing; /* transfers that were begun */
    const struct gn_api_damaged *damaged;
    size_t damaged_len;        /* at most 1,000 */
    const uint64_t *transfers; /* the ids of the `repairing` transfers */
};
/* The file or folder that the node finds at a path. */
struct gn_api_path_stat {
    enum gn_err err; /* of stat(2) */
    uint64_t device, inode;
};
struct gn_api_handle {
    uint64_t handle;
};
struct gn_api_chunk {
    uint64_t handle;
    struct gn_slice data; /* unlike other requests: stays valid until the call is finished */
};
struct gn_api_open_file {
    uint64_t handle; /* given back by file_close, always */
    uint64_t size;
    const char *name;
    const char *kind; /* "folder": the bytes are the manifest */
};
struct gn_api_read {
    uint64_t handle;
    uint64_t offset; /* offset + len <= size */
    size_t len;      /* 1..GN_API_READ_MAX */
};
#define GN_API_READ_MAX 262144U

struct gn_api_fetch {
    const char *link; /* ghost:<root>?..., not checked yet */
    const char *path; /* absolute file or folder to write; NULL: keep it in the data folder only */
    bool overwrite;   /* a file that is there already may be replaced */
};
struct gn_api_transfer {
    uint64_t id;
    struct gn_id root;
    const char *name;
    const char *path;  /* where it goes; NULL: data folder */
    const char *state; /* "searching", "fetching", "verifying", "done", "failed", "cancelled" */
    uint64_t size;     /* 0 = not known yet */
    uint64_t have;     /* verified bytes */
    uint64_t rate;     /* bytes per second, lately */
    uint32_t providers;
    uint32_t dropped;   /* providers that lied or stalled */
    enum gn_err err;    /* of a failed one */
    const char *detail; /* why it failed, or what it waits for; NULL: nothing to say */
};
struct gn_api_transfers {
    const struct gn_api_transfer *items;
    size_t len;
};

/* ---- topics ---- */

struct gn_api_publish {
    struct gn_slice topic; /* its name: 1..GN_API_TOPIC_MAX bytes of UTF-8 */
    struct gn_slice data;
};
#define GN_API_TOPIC_MAX 255U
struct gn_api_published {
    size_t neighbours; /* nodes that it was sent to; 0: no other is there */
};
/* A message, or a new number of neighbours. */
struct gn_api_topic_event {
    uint64_t at_ms;                       /* wall clock */
    const struct gn_api_message *message; /* NULL: */
    size_t neighbours;
};
struct gn_api_message {
    struct gn_id id;
    struct gn_id publisher;
    uint64_t number; /* of the publisher's messages in this session, from 1 */
    uint64_t session;
    gn_wall_s at;    /* by the publisher's clock */
    uint64_t missed; /* messages of this publisher just before this one that did not come */
    bool late;       /* later ones were told before */
    struct gn_slice data;
};
struct gn_api_topic_neighbour {
    struct gn_contact contact;
    gn_time_us rtt_us; /* 0 = not measured */
    bool eager;        /* gets messages at once; others are told what there is */
};
#define GN_API_TOPIC_NEIGHBOURS 6U
struct gn_api_topic {
    const char *name;
    struct gn_id id;    /* its target in the DHT */
    size_t subscribers; /* on this node */
    struct gn_api_topic_neighbour neighbours[GN_API_TOPIC_NEIGHBOURS];
    size_t neighbours_len;
    size_t known; /* other members that are known */
    uint64_t published, delivered, received, duplicates, missed;
};
struct gn_api_topics {
    const struct gn_api_topic *items;
    size_t len;
};

/* ---- metrics ---- */

enum gn_api_metric_type { GN_API_COUNTER, GN_API_GAUGE, GN_API_HISTOGRAM };

struct gn_api_label {
    const char *name, *value;
};
/* What was measured, in steps: counts[i] of them were at most bounds[i], and more than the bound before. */
struct gn_api_histogram {
    const double *bounds;
    const uint64_t *counts;
    size_t len;
    uint64_t count; /* all, those above the last bound, too */
    double sum;
};

struct gn_api_metric {
    const char *name; /* "ghostnet_packets_total": [a-z_:][a-z0-9_:]*; all samples of a name come one after the other */
    const char *help; /* one sentence */
    enum gn_api_metric_type type;
    const char *label; /* NULL: none; else one label of this name */
    const char *label_value;
    double value;
    const struct gn_api_label *labels; /* more of them */
    size_t labels_len;
    const struct gn_api_histogram *histogram; /* of a HISTOGRAM, in place of `value`, and without labels */
};
typedef void (*gn_api_metric_fn)(void *data, const struct gn_api_metric *metric);

/* ---- the functions ---- */

struct gn_api_space_new;
struct gn_api_space_join;
struct gn_api_space_export;
struct gn_api_space_revoke;
struct gn_api_kv_watch;

/* `node` is what the server was configured with. `call` as described above. */
typedef void (*gn_api_plain_fn)(void *node, struct gn_api_call *call);
typedef void (*gn_api_id_fn)(void *node, struct gn_api_call *call, const struct gn_id *id);
typedef void (*gn_api_number_fn)(void *node, struct gn_api_call *call, uint64_t number);

struct gn_api_ops {
    gn_api_plain_fn node_info;
    gn_api_plain_fn config;
    gn_api_plain_fn nat;
    gn_api_plain_fn limits;
    void (*limit_set)(void *node, struct gn_api_call *call, const struct gn_api_limit_set *req);
    gn_api_plain_fn events; /* this one and the next: rpc/api/events.h */
    gn_api_plain_fn history;
    gn_api_plain_fn peers;
    void (*peer_connect)(void *node, struct gn_api_call *call, const struct gn_api_connect *req);
    gn_api_id_fn peer_forget;
    gn_api_id_fn peer_ping;
    void (*reach)(void *node, struct gn_api_call *call, const struct gn_api_reach *req);
    void (*dht_find)(void *node, struct gn_api_call *call, const struct gn_api_find *req);
    void (*dht_republish)(void *node, struct gn_api_call *call, const struct gn_api_republish *req);
    void (*record_put)(void *node, struct gn_api_call *call, const struct gn_api_record_put *req);
    gn_api_id_fn record_get;
    void (*kv_get)(void *node, struct gn_api_call *call, const struct gn_api_kv_key *req);
    void (*kv_put)(void *node, struct gn_api_call *call, const struct gn_api_kv_write *req);
    void (*kv_del)(void *node, struct gn_api_call *call, const struct gn_api_kv_write *req);
    void (*kv_list)(void *node, struct gn_api_call *call, const struct gn_api_kv_list *req);
    gn_api_plain_fn spaces; /* this one to kv_watch: rpc/api/spaces.h */
    void (*space_new)(void *node, struct gn_api_call *call, const struct gn_api_space_new *req);
    void (*space_join)(void *node, struct gn_api_call *call, const struct gn_api_space_join *req);
    void (*space_export)(void *node, struct gn_api_call *call, const struct gn_api_space_export *req);
    gn_api_id_fn space_writers;
    void (*space_revoke)(void *node, struct gn_api_call *call, const struct gn_api_space_revoke *req);
    gn_api_id_fn space_leave;
    void (*kv_watch)(void *node, struct gn_api_call *call, const struct gn_api_kv_watch *req);
    void (*share)(void *node, struct gn_api_call *call, const struct gn_api_share *req);
    void (*upload_open)(void *node, struct gn_api_call *call, const struct gn_api_share *req);
    void (*upload_write)(void *node, struct gn_api_call *call, const struct gn_api_chunk *req);
    void (*upload_commit)(void *node, struct gn_api_call *call, const struct gn_api_handle *req);
    void (*upload_abort)(void *node, uint64_t handle); /* at once, no answer; never while a write is pending */
    gn_api_plain_fn files;
    gn_api_id_fn unshare;
    void (*file_pin)(void *node, struct gn_api_call *call, const struct gn_api_pin *req);
    void (*files_clean)(void *node, struct gn_api_call *call, const struct gn_api_clean *req);
    void (*files_check)(void *node, struct gn_api_call *call, const struct gn_api_check_files *req);
    gn_api_id_fn file_open;
    void (*file_read)(void *node, struct gn_api_call *call, const struct gn_api_read *req);
    void (*file_close)(void *node, uint64_t handle); /* at once, no answer; never while a read is pending */
    void (*fetch)(void *node, struct gn_api_call *call, const struct gn_api_fetch *req);
    gn_api_plain_fn transfers;
    gn_api_number_fn transfer_watch; /* a part at once, then at most 10 a second */
    gn_api_number_fn transfer_cancel;
    gn_api_plain_fn topics;
    void (*topic_publish)(void *node, struct gn_api_call *call, const struct gn_api_publish *req);
    void (*topic_subscribe)(void *node, struct gn_api_call *call, const struct gn_slice *topic);
    /* Publishes to the topic of a subscription, at once. LIMIT, AGAIN, CLOSED. */
    enum gn_err (*topic_say)(void *node, struct gn_api_call *subscription, struct gn_slice data);
    gn_api_plain_fn reload; /* INVALID: the file has mistakes, the first is in the detail */
    gn_api_plain_fn backup;
    gn_api_plain_fn stop;
    /* These answer at once. ready: may clients be sent here (GET /readyz)? metrics: calls emit once per sample. */
    bool (*ready)(void *node);
    void (*metrics)(void *node, gn_api_metric_fn emit, void *data);
    /* Result: struct gn_api_file. */
    void (*file_set_public)(void *node, struct gn_api_call *call, const struct gn_api_set_public *req);
    /* Result: struct gn_api_path_stat. The path is absolute. */
    void (*path_stat)(void *node, struct gn_api_call *call, const char *path);
};

#endif
