/* node/state.h - the fields of struct gn_node.
 *
 * Only code that combines several services includes this header, such as node/api/ and the front ends. A service
 * receives its dependencies in its own config struct.
 */
#ifndef GN_NODE_STATE_H
#define GN_NODE_STATE_H

#include <uv.h>

#include "base/list.h"
#include "node/access/offers.h"
#include "node/config/config.h"
#include "node/doctor/followers.h"
#include "node/doctor/reporter.h"
#include "node/events/log_tail.h"
#include "node/events/recent_errors.h"
#include "node/files/files.h"
#include "node/host/bootstrap.h"
#include "node/host/host.h"
#include "node/host/last_holder.h"
#include "node/loop/loop.h"
#include "node/loop/wait.h"
#include "node/names/names.h"
#include "node/node.h"
#include "node/observe/disk_health.h"
#include "node/spaces/members/report_polls.h"
#include "node/spaces/spaces.h"
#include "node/system/os_datadir.h"
#include "node/system/os_swarm_sides.h"
#include "overlay/sodium_crypto.h"
#include "rpc/api/api.h"
#include "storage/store/store.h"

struct gn_node {
    uv_loop_t loop;
    struct gn_workers workers; /* The job queues that all services share. */
    struct gn_group group;
    struct gn_alarm upkeep;
    struct gn_node_hooks hooks;
    const struct gn_config *config; /* The settings in effect. A reload replaces this pointer. */
    struct gn_datadir dir;
    struct gn_blob_guard *guard;           /* The node's own files, which shares and downloads must not reach. */
    struct gn_log log;                     /* Forwards events to `output`, `log_tail` and `recent_errors`. */
    struct gn_log output;                  /* The front end's log. */
    struct gn_log_tail log_tail;           /* The latest lines of level info or higher, for the control API. */
    struct gn_recent_errors recent_errors; /* The problems that `ghostnet doctor` lists. */
    /* The reasons why the last reloads of the settings and of the token list failed, or empty strings. */
    char settings_error[GN_MACHINE_TEXT_MAX], token_list_error[GN_MACHINE_TEXT_MAX];
    struct gn_store *store;
    struct gn_disk_health disk;
    struct gn_followers followers;
    struct gn_reports reports;   /* The running polls for the reports of other members. */
    struct gn_reporter reporter; /* This node's own report. */
    struct gn_uv_udp_pool *pool;
    struct gn_swarm_member swarm;    /* The filter of `pool`, if `ghostnet swarm` has started the node. */
    struct gn_host_journal *journal; /* The journal, or NULL unless the node records its inputs for replay. */
    struct gn_budget *budget;        /* The bandwidth budget that all connections share. */
    struct gn_memory *memory;        /* The allocator that enforces the memory limit, or NULL if no limit is set. */
    const struct gn_alloc *alloc;    /* The allocator of the host and the services. It enforces the memory limit. */
    struct gn_host *host;
    struct gn_limits *limits; /* The resource limits. NULL in the last phase of the shutdown. */
    struct gn_traversal *reach;
    struct gn_files *files;
    struct gn_spaces *spaces;
    struct gn_folders *folders; /* NULL once the node is closing. */
    struct gn_issuer *issuer;   /* Issues invitations. NULL once the node is closing. */
    struct gn_offers offers;
    struct gn_list deliveries; /* The offers that this node is sending. See node/access/delivery.h. */
    struct gn_names *names;
    struct gn_topics *topics;
    struct gn_node_streams *streams; /* NULL once the node is closing. */
    struct gn_gateway *gateway;      /* NULL unless the web gateway is running. */
    struct gn_codes *codes;          /* NULL unless the front end is the daemon, and once the node is closing. */
    struct gn_bootstrap *bootstrap;
    struct gn_network_monitor *monitor;
    struct gn_peer_history *peer_history;
    struct gn_health *health;
    struct gn_events *events;          /* The event service, or NULL unless the front end has opened the API server. */
    struct gn_traversal_nat *nat;      /* LAN discovery, port mapping and STUN. NULL once the shutdown has started. */
    struct gn_node_mainline *mainline; /* NULL unless the node uses Mainline, and once the shutdown has started. */
    struct gn_mutable_writing *writes; /* Signed writes that are running or queued behind a write to the same key. */
    struct gn_rotation_member *rotation;        /* NULL without a network key, and once the shutdown has started. */
    struct gn_rotation_sender *rotation_sender; /* The key rotation that this node's user has requested, or NULL. */
    struct gn_waits waits;                      /* The calls that wait for the node as a whole. */
    struct gn_waits holds;                      /* The calls of kv_hold. Every poll of `waits` visits its whole set. */
    size_t delayed_bytes;                       /* Memory of the requests that wait for the first sync of a space. */
    struct gn_declared {
        struct gn_id id;
        bool was_complete;
    } declared[2U * GN_CONF_VALUES_MAX]; /* The spaces and folders of `join-space` and `join-folder`. */
    size_t declared_len;
    uint8_t net_id[16];
    bool is_hidden;
    uint32_t pinned_generation;   /* Not 0 if the node ignores its configured network. See gn_last_network_pin. */
    struct gn_id key_digest;      /* Identifies the network key in use. */
    struct gn_id key_fingerprint; /* Identifies the configured key in the API. A rotation does not change it. */
    struct gn_crypto crypto;      /* Signs records with the node's identity key. */
    struct gn_sodium_identity identity;
    gn_time_us started;
    char api_url[GN_ADDR_TEXT_MAX + 8]; /* The URL of the front end's TCP listener, or an empty string. */
    bool is_temporary, ready_reported, draining, closing;
    gn_time_us draining_since, closing_since;
    size_t shutdown_step;  /* The number of steps of the shutdown that have started or were skipped. */
    gn_time_us flushed_at; /* The end of the handover of topic messages, or GN_TIME_NEVER while the handover runs. */
    bool awaits_flush;     /* The shutdown continues when that handover ends. */
    struct gn_last_holder last_holder;
};

#endif
