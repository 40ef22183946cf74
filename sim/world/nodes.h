/* sim/world/nodes.h - the front end that starts, stops and kills the complete node of each machine. */
#ifndef GN_SIM_WORLD_NODES_H
#define GN_SIM_WORLD_NODES_H

#include "base/id.h"
#include "sim/world/disk.h"
#include "sim/world/system/network.h"

#define SEED_NODE 0U /* The public bootstrap and relay node. Its machine never leaves site 0. */
/* clang-format off */
#define NODE_PARAMETER {"node", MACHINES_MAX - 1, NULL}
/* clang-format on */

struct gn_config;
struct gn_field;

enum bootstrap { BOOTSTRAP_NAME, BOOTSTRAP_ADDRESS, BOOTSTRAP_NONE };
enum network_kind { NETWORK_OPEN, NETWORK_KEY };
/* The role of the seed node. Other nodes have a bootstrap setting only with SERVER_BOOTSTRAP. */
enum server { SERVER_NONE, SERVER_VOLUNTEER, SERVER_BOOTSTRAP };

/* Borrows `root`, the folder that receives a subfolder for each machine. */
void nodes_init(const char *root, bool debug_log);
/* With `has_default_server`, the seed node must find out by itself that it can serve and relay. */
void nodes_set_network(enum network_kind kind, bool has_default_server);
enum network_kind nodes_network(void);
/* Enables Mainline on all nodes, except on the seed node with SERVER_BOOTSTRAP. A volunteer's network has no key. */
void nodes_use_mainline(enum server server);
enum server nodes_server(void);
/* Gives all nodes the same settings, as in a container: NETWORK_PODS_NAME for bootstrapping, and no LAN discovery. */
void nodes_use_pod_settings(void);
void nodes_make_ephemeral(unsigned node); /* Applies to the next stop of a running node. */
/* `configure` can change the settings of each node that starts. */
void nodes_set_configurator(void (*configure)(unsigned node, struct gn_config *settings));
/* `observe` receives the log events of each node that starts afterwards. */
void nodes_set_log_observer(void (*observe)(unsigned node, const char *event, const struct gn_field *fields,
                                            size_t len));
/* The setting takes effect at the node's next start. */
void nodes_set_bootstrap(unsigned node, enum bootstrap bootstrap);
/* Returns true if the node's bootstrap setting leads to the seed node's present address. */
bool nodes_knows_seed(unsigned node);

/* Returns false if the node was already running. A node that fails to start ends the run. */
bool nodes_start(unsigned node);
/* Starts an orderly shutdown. As in the daemon, the node is killed after five seconds, except during a handover. */
void nodes_stop(unsigned node);
void nodes_crash(unsigned node);
/* Deletes the data folder of a stopped node, which then counts as never started. */
void nodes_erase(unsigned node);
bool nodes_was_started(unsigned node);
/* Returns true if the node's process exists. */
bool nodes_is_running(unsigned node);
/* Returns true if the node has started and is neither stopping nor suspended. */
bool nodes_is_up(unsigned node);
/* Returns true if the node is up, and its first attempt to join the network has ended. */
bool nodes_is_ready(unsigned node);
/* Returns true if a peer has recently replied to a running node. */
bool nodes_has_live_peer(unsigned node);
/* Returns the node's id as text, which is empty before its first start. */
const char *nodes_id(unsigned node);
/* Returns true if any node has saved a new network key. */
bool nodes_have_rotated(void);
/* Returns the digest of the network key that a running node uses. */
struct gn_id nodes_key_digest(unsigned node);
/* Configures a stopped node with the network key of the node `from`. */
void nodes_copy_key(unsigned node, unsigned from);
/* Returns true if the routing table of `node` has the present address of `peer`. Both nodes must be running. */
bool nodes_routes_to(unsigned node, unsigned peer);
/* Returns true if the store of a running node has this immutable record. */
bool nodes_stores_value(unsigned node, const struct gn_id *key);
/* Returns the number of peers that a running node has banned from its topics. */
uint64_t nodes_count_bans(unsigned node);
/* Returns the bytes that a node has relayed since its start, or 0 if it is not up. */
uint64_t nodes_relayed_bytes(unsigned node);
/* Returns the API token of a running node. */
const char *nodes_token(unsigned node);
/* Fills `out` with the path of `name` on the node's machine. The data folder is named "data". */
void nodes_path(char out[DISK_PATH_MAX], unsigned node, const char *name);

#endif
