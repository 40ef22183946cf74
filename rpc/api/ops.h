/* rpc/api/ops.h - the list of operations that the control API calls, and the services that implement them.
 *
 * rpc/api/call.h describes how an operation reports progress and finishes. All operations are called on the thread of
 * the node's event loop.
 */
#ifndef GN_RPC_API_OPS_H
#define GN_RPC_API_OPS_H

#include <stdint.h>

#include "base/id.h"
#include "base/slice.h"
#include "rpc/api/call.h"
#include "rpc/api/kv.h"
#include "rpc/api/metrics.h"
#include "rpc/api/names.h"

/* Every operation has one row, in one of four forms. A result type of void means that the result is NULL.
 *
 *   PLAIN(name, result)               void name(void *self, struct gn_api_call *call)
 *   REQUEST(name, request, result)    void name(void *self, struct gn_api_call *call, const request *req)
 *   NUMBER(name, result)              void name(void *self, struct gn_api_call *call, uint64_t number)
 *   DIRECT(name, type, parameters)    type name parameters, which is synchronous and has no call
 *
 * An action has one operation, and an option is a field of its request.
 */
/* clang-format off */
#define GN_API_OPERATIONS(PLAIN, REQUEST, NUMBER, DIRECT) \
    PLAIN(node_info, struct gn_api_node) \
    PLAIN(config, struct gn_api_settings) \
    PLAIN(nat, struct gn_api_nat) \
    PLAIN(limits, struct gn_api_limits) \
    REQUEST(limit_set, struct gn_api_limit_set_request, struct gn_api_limit_saved) \
    /* Reports a struct gn_api_event for each event, and finishes when the node stops. */ \
    PLAIN(events, void) \
    PLAIN(history, struct gn_api_history) \
    PLAIN(peers, struct gn_api_peers) \
    REQUEST(peer_connect, struct gn_api_connect, struct gn_api_peer) \
    REQUEST(peer_forget, struct gn_id, void) \
    REQUEST(peer_ping, struct gn_id, struct gn_api_pong) \
    /* Reports a struct gn_api_reach_step for each step of the connection attempt. */ \
    REQUEST(reach, struct gn_api_reach_request, struct gn_api_reached) \
    /* Reports a struct gn_api_hop for each peer that the lookup queries. */ \
    REQUEST(dht_find, struct gn_api_find, struct gn_api_found) \
    REQUEST(dht_republish, struct gn_api_republish, struct gn_api_republished) \
    REQUEST(record_put, struct gn_api_record_put_request, struct gn_api_stored) \
    REQUEST(record_get, struct gn_id, struct gn_api_record) \
    REQUEST(kv_get, struct gn_api_kv_get_request, struct gn_api_kv_value) \
    REQUEST(kv_put, struct gn_api_kv_write_request, struct gn_api_kv_value) \
    REQUEST(kv_del, struct gn_api_kv_write_request, struct gn_api_kv_value) \
    REQUEST(kv_list, struct gn_api_kv_list_request, struct gn_api_kv_entries) \
    PLAIN(spaces, struct gn_api_spaces) \
    PLAIN(spaces_reclaim, void) \
    /* Returns the id of the default space, or gn_api_absent_space. */ \
    DIRECT(default_space, struct gn_id, (void *self)) \
    /* Creates the default space unless it exists. `why` has GN_API_DETAIL_MAX bytes, and explains an error. */ \
    DIRECT(default_space_create, enum gn_err, (void *self, char *why)) \
    REQUEST(space_create, struct gn_api_space_create, struct gn_api_space) \
    REQUEST(space_join, struct gn_api_space_join_request, struct gn_api_space) \
    REQUEST(space_export, struct gn_api_space_export_request, struct gn_api_ticket) \
    REQUEST(space_writers, struct gn_id, struct gn_api_writers) \
    REQUEST(space_revoke, struct gn_api_space_revoke_request, struct gn_api_space_revoked) \
    REQUEST(space_leave, struct gn_api_space_leave, struct gn_api_space_left) \
    /* Reports a struct gn_api_kv_event for each change, and finishes when the node leaves the space. */ \
    REQUEST(kv_watch, struct gn_api_kv_watch_request, void) \
    /* Reports its progress as struct gn_api_progress. */ \
    REQUEST(share, struct gn_api_share_request, struct gn_api_shared) \
    REQUEST(upload_open, struct gn_api_upload, struct gn_api_handle) \
    REQUEST(upload_write, struct gn_api_chunk, void) \
    /* Closes the upload handle, even if the commit fails. */ \
    REQUEST(upload_commit, struct gn_api_handle, struct gn_api_shared) \
    /* Discards an upload. Must not be called while a write is pending. */ \
    DIRECT(upload_abort, void, (void *self, uint64_t handle)) \
    PLAIN(files, struct gn_api_files) \
    REQUEST(unshare, struct gn_id, void) \
    REQUEST(file_pin, struct gn_api_pin, struct gn_api_file) \
    REQUEST(files_clean, struct gn_api_clean, struct gn_api_cleaned) \
    /* Reports its progress as struct gn_api_progress. */ \
    REQUEST(files_check, struct gn_api_check_files, struct gn_api_checked) \
    REQUEST(entries, struct gn_api_entries_request, struct gn_api_entries) \
    REQUEST(file_open, struct gn_api_file_open, struct gn_api_open_file) \
    /* Returns at least one byte, but may return fewer bytes than requested. */ \
    REQUEST(file_read, struct gn_api_read, struct gn_slice) \
    /* Closes a file handle. Must not be called while a read is pending. */ \
    DIRECT(file_close, void, (void *self, uint64_t handle)) \
    /* Finishes as soon as the transfer has started, unless the request sets `is_attached`. */ \
    REQUEST(fetch, struct gn_api_fetch_request, struct gn_api_transfer) \
    PLAIN(transfers, struct gn_api_transfers) \
    /* Reports a struct gn_api_transfer immediately and then up to 10 times a second, until the transfer ends. */ \
    NUMBER(transfer_watch, struct gn_api_transfer) \
    NUMBER(transfer_cancel, struct gn_api_transfer) \
    PLAIN(topics, struct gn_api_topics) \
    REQUEST(topic_publish, struct gn_api_publish, struct gn_api_published) \
    /* Waits until a neighbour has acknowledged this node's earlier messages, or until 18 s pass without progress. */ \
    REQUEST(topic_confirm, struct gn_api_confirm, struct gn_api_confirmed) \
    /* Subscribes to the named topic, and reports struct gn_api_topic_event until the call is cancelled. */ \
    REQUEST(topic_subscribe, struct gn_slice, void) \
    /* Publishes a message to the topic of an existing subscription. Can return GN_E_LIMIT, GN_E_AGAIN or GN_E_CLOSED. */ \
    DIRECT(topic_say, enum gn_err, (void *self, struct gn_api_call *subscription, struct gn_slice data)) \
    /* Fails with GN_E_INVALID if the configuration file has errors. The detail describes the first error. */ \
    PLAIN(reload, struct gn_api_changes) \
    /* Finishes the call and then starts to shut the node down. */ \
    PLAIN(stop, void) \
    /* Returns true if the node has joined the network and is not shutting down. */ \
    DIRECT(ready, bool, (void *self)) \
    /* Calls `emit` once for each metric sample. */ \
    DIRECT(metrics, void, (void *self, gn_api_metric_fn emit, void *data)) \
    REQUEST(file_set_public, struct gn_api_set_public, struct gn_api_file) \
    /* Returns the identity of the file or folder that the node sees at a path. The request is the absolute path. */ \
    REQUEST(path_stat, char, struct gn_api_path_stat) \
    REQUEST(kv_batch, struct gn_api_kv_batch_request, struct gn_api_kv_batch_result) \
    /* Stores a key, reports one struct gn_api_kv_value, and renews the key until the call is cancelled. Then deletes \
     * the key and fails with GN_E_CANCELLED. Fails with GN_E_CONFLICT if another write replaces the key. */ \
    REQUEST(kv_hold, struct gn_api_kv_write_request, void) \
    PLAIN(names, struct gn_api_names) \
    REQUEST(name_set, struct gn_api_name, struct gn_api_name) \
    REQUEST(name_remove, struct gn_slice, void) \
    /* Looks up a local name. Returns false if no peer or space has the name. */ \
    DIRECT(name_find, bool, (void *self, struct gn_api_name *out, struct gn_slice name)) \
    /* Returns the local name of an id, or an empty slice. The result is valid until the names change. */ \
    DIRECT(name_of, struct gn_slice, (void *self, const struct gn_id *id)) \
    /* Finds a writer by name. Returns GN_E_NOT_FOUND, or GN_E_INVALID if several writers have the name. */ \
    DIRECT(writer_find, enum gn_err, (void *self, struct gn_id *out, const struct gn_id *space, struct gn_slice name)) \
    /* Sets `*name` to the name of a space's writer, or to an empty slice. Returns false if `space` has no replica. */ \
    DIRECT(writer_name, bool, \
           (void *self, struct gn_slice *name, const struct gn_id *space, const struct gn_id *writer)) \
    REQUEST(kv_get_many, struct gn_api_kv_many_request, struct gn_api_kv_many) \
    /* Fills `out` if the author of a write belongs to this node or to a recorded member of `space`. */ \
    DIRECT(machine_find, void, (void *self, struct gn_api_machine *out, const struct gn_id *space, uint64_t author)) \
    REQUEST(kv_page, struct gn_api_kv_list_request, struct gn_api_kv_page) \
    PLAIN(network_scenario, struct gn_api_scenario) \
    PLAIN(streams, struct gn_api_streams) \
    /* Exposes a service, and reports struct gn_api_stream_event until the call is cancelled. */ \
    REQUEST(expose, struct gn_api_expose, void) \
    /* Forwards a port, and reports struct gn_api_stream_event until the call is cancelled. */ \
    REQUEST(forward, struct gn_api_forward_request, void) \
    REQUEST(service_issue, struct gn_api_service_issue, struct gn_api_service_ticket) \
    REQUEST(service_revoke_ticket, struct gn_api_service_access, void) \
    REQUEST(service_revoke_peer, struct gn_api_service_access, void) \
    /* Reports struct gn_api_stream_part, and succeeds when both directions of the stream are complete. */ \
    REQUEST(stream_open, struct gn_api_stream_open, void) \
    /* Accepts a stream that an "incoming" event has announced, and then works like stream_open. */ \
    REQUEST(stream_accept, struct gn_api_stream_open, void) \
    /* Sends on an opened or accepted stream. Returns false if the caller must wait for GN_API_STREAM_WRITABLE. */ \
    DIRECT(stream_send, bool, (void *self, struct gn_api_call *stream, struct gn_slice data, bool fin)) \
    REQUEST(file_peers, struct gn_id, struct gn_api_file_peers) \
    REQUEST(copies, struct gn_api_copies_request, struct gn_api_copies) \
    PLAIN(folders, struct gn_api_folders) \
    REQUEST(folder_add, struct gn_api_folder_add, struct gn_api_folder) \
    REQUEST(folder_status, struct gn_id, struct gn_api_folder) \
    REQUEST(folder_control, struct gn_api_folder_control, struct gn_api_folder) \
    REQUEST(folder_restore, struct gn_api_folder_restore, struct gn_api_folder_restored) \
    REQUEST(folder_revert, struct gn_api_folder_restore, struct gn_api_folder_count) \
    REQUEST(folder_set, struct gn_api_folder_set, struct gn_api_folder) \
    REQUEST(folder_trash, struct gn_api_folder_filter, struct gn_api_folder_trash) \
    REQUEST(folder_empty_trash, struct gn_api_folder_filter, struct gn_api_folder_count) \
    REQUEST(folder_conflicts, struct gn_id, struct gn_api_folder_conflicts) \
    REQUEST(folder_resolve, struct gn_api_folder_resolve, struct gn_api_folder) \
    REQUEST(folder_invite, struct gn_api_folder_invite, struct gn_api_ticket) \
    REQUEST(folder_writers, struct gn_id, struct gn_api_writers) \
    REQUEST(folder_revoke, struct gn_api_folder_revoke, struct gn_api_space_revoked) \
    REQUEST(folder_leave, struct gn_id, void) \
    PLAIN(restart, void) \
    /* Reports a struct gn_api_crawl_progress twice a second. Fails with GN_E_IN_USE if a crawl is running. */ \
    REQUEST(dht_crawl, struct gn_api_crawl, struct gn_api_crawled) \
    /* Finishes when the space's replica has completed its first sync. Can fail with GN_E_TIMEOUT. */ \
    REQUEST(space_wait, struct gn_api_space_wait, void) \
    REQUEST(space_offline, struct gn_id, void) \
    /* Returns the state of a replica. All fields are zero if this node is not a member of the space. */ \
    DIRECT(replica_state, struct gn_api_replica_state, (void *self, const struct gn_id *space)) \
    REQUEST(kv_del_prefix, struct gn_api_kv_prefix, struct gn_api_kv_deleted) \
    PLAIN(replicas, struct gn_api_replicas) \
    PLAIN(gateway, struct gn_api_gateway) \
    REQUEST(space_forget, struct gn_api_space_member, void) \
    PLAIN(roots, struct gn_api_roots) \
    /* The request of the next four operations is an absolute path. */ \
    REQUEST(root_add, char, struct gn_api_roots) \
    REQUEST(root_remove, char, struct gn_api_roots) \
    REQUEST(directory_list, char, struct gn_api_directory) \
    REQUEST(directory_create, char, void) \
    /* Decides whether a client on TCP may use a path. `why` has GN_API_DETAIL_MAX bytes, and explains a refusal. */ \
    DIRECT(path_check, enum gn_err, (void *self, char *why, const char *path, bool is_for_sync)) \
    PLAIN(codes, struct gn_api_codes) \
    REQUEST(code_start, struct gn_api_code_start, struct gn_api_code) \
    REQUEST(code_answer, struct gn_api_code_answer, struct gn_api_code) \
    NUMBER(code_cancel, struct gn_api_code) \
    /* Plans or performs a rotation of the network key. The node restarts one second after a rotation. */ \
    REQUEST(network_rotate_key, struct gn_api_rotate_key, struct gn_api_rotation) \
    PLAIN(access, struct gn_api_access) \
    REQUEST(access_remove, struct gn_api_access_remove, struct gn_api_removal) \
    REQUEST(invitation_new, struct gn_api_invitation_new, struct gn_api_invitation) \
    REQUEST(invitation_revoke, struct gn_slice, void) \
    /* These two operations accept the id of a space or of a folder. */ \
    REQUEST(rekey, struct gn_api_rekey, struct gn_api_rekey_report) \
    REQUEST(rekey_state, struct gn_id, struct gn_api_rekey_report) \
    REQUEST(kv_conflicts, struct gn_api_kv_conflict_list, struct gn_api_kv_conflicts) \
    REQUEST(kv_history, struct gn_api_kv_history_list, struct gn_api_kv_history) \
    REQUEST(kv_dismiss, struct gn_api_kv_dismiss, struct gn_api_kv_dismissed) \
    REQUEST(access_readmit, struct gn_id, void) \
    REQUEST(folder_compare, struct gn_api_folder_filter, struct gn_api_folder_comparison) \
    REQUEST(offer_send, struct gn_api_offer_send, struct gn_api_invitation) \
    PLAIN(offers, struct gn_api_offers) \
    REQUEST(offer_accept, struct gn_api_offer_accept, struct gn_api_folder) \
    REQUEST(offer_decline, struct gn_slice, void) \
    REQUEST(kv_count_replicas, struct gn_api_kv_count_replicas, struct gn_api_kv_value) \
    /* Reports each key as a struct gn_api_kv_entry. The result is the next cursor, or 0 after the last key. */ \
    REQUEST(kv_scan, struct gn_api_kv_scan, uint64_t) \
    PLAIN(nat_test, struct gn_api_nat) \
    REQUEST(space_members, struct gn_api_space_members, struct gn_api_members) \
    REQUEST(space_health, struct gn_api_space_health, struct gn_api_fleet_health) \
    REQUEST(follower_post, struct gn_api_follower_post, void) \
    REQUEST(follower_remove, struct gn_slice, void) \
    REQUEST(host_find, struct gn_slice, struct gn_api_host) \
    /* Sets `*out` to a number that changes when the key is written or deleted, and when it expires. */ \
    DIRECT(kv_revision, enum gn_err, (void *self, uint64_t *out, const struct gn_api_kv_get_request *key)) \
    /* Returns true if the caller may run a conditional operation now. Otherwise `kv_await_turn` waits for that. */ \
    DIRECT(kv_hold_turn, bool, (void *self, const struct gn_api_kv_turn *turn)) \
    REQUEST(kv_await_turn, struct gn_api_kv_turn, void) \
    /* Announces a name until the call is cancelled. Reports a struct gn_api_provided after the first attempt, and \
     * whenever the attempts start or stop failing. */ \
    REQUEST(provide, struct gn_slice, void) \
    /* Reports each struct gn_api_provider as soon as it is found. */ \
    REQUEST(providers, struct gn_slice, struct gn_api_providers) \
    /* node/spaces/topics/space_topics.h describes these three operations. */ \
    REQUEST(space_publish, struct gn_api_space_publish, struct gn_api_published) \
    REQUEST(space_audience, struct gn_api_space_publish, struct gn_api_audience) \
    REQUEST(space_subscribe, struct gn_api_space_subscribe, void) \
    /* node/spaces/locks/locks.h describes these three operations. */ \
    REQUEST(lock_acquire, struct gn_api_lock_request, void) \
    REQUEST(lock_release, struct gn_api_lock_release, void) \
    REQUEST(space_voters, struct gn_api_voters_request, struct gn_api_voters) \
    REQUEST(folder_takeover, struct gn_api_folder_takeover, struct gn_api_takeover)

/* Defines gn_api_NAME_request and gn_api_NAME_result for each operation, so that routes can be type-checked. */
#define GN_API_TYPES_(name, request, result) \
    typedef request gn_api_##name##_request; \
    typedef result gn_api_##name##_result;
#define GN_API_PLAIN_TYPES_(name, result) GN_API_TYPES_(name, void, result)
#define GN_API_NUMBER_TYPES_(name, result) GN_API_TYPES_(name, uint64_t, result)
#define GN_API_SKIP_(...)
GN_API_OPERATIONS(GN_API_PLAIN_TYPES_, GN_API_TYPES_, GN_API_NUMBER_TYPES_, GN_API_SKIP_)

typedef void (*gn_api_plain_fn)(void *self, struct gn_api_call *call);
typedef void (*gn_api_id_fn)(void *self, struct gn_api_call *call, const struct gn_id *id);
typedef void (*gn_api_number_fn)(void *self, struct gn_api_call *call, uint64_t number);

#define GN_API_PLAIN_(name, result) gn_api_plain_fn name;
#define GN_API_REQUEST_(name, request, result) void (*name)(void *self, struct gn_api_call *call, const request *req);
#define GN_API_NUMBER_(name, result) gn_api_number_fn name;
#define GN_API_DIRECT_(name, type, parameters) type (*name) parameters;

/* One function pointer for each operation. A service sets the operations that it implements and leaves the rest NULL. */
struct gn_api_ops {
    GN_API_OPERATIONS(GN_API_PLAIN_, GN_API_REQUEST_, GN_API_NUMBER_, GN_API_DIRECT_)
};
/* clang-format on */

struct gn_api_service {
    const struct gn_api_ops *ops;
    /* Returns the `self` argument for the service's operations, or NULL if the service has closed. If this pointer is
     * NULL, the operations receive the node itself. */
    void *(*self)(void *node);
};

#endif
