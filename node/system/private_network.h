/* node/system/private_network.h - remembers that a data folder belongs to a network with a key.
 *
 * The DHT records of such a folder are private. A node that started without the key would give them to any node of the
 * open network, so that start is refused unless the user asks to leave the private network.
 *
 * The file GN_PRIVATE_NETWORK_FILE has three lines: the format number 1, the network's name, and the absolute path of
 * the key file. Only the existence of the file decides; its lines serve the advice in the error message, and give a
 * backup the path of the key.
 */
#ifndef GN_NODE_SYSTEM_PRIVATE_NETWORK_H
#define GN_NODE_SYSTEM_PRIVATE_NETWORK_H

#include <limits.h>

#include "base/log.h"
#include "base/why.h"
#include "node/config/config.h"
#include "overlay/env.h"
#include "storage/store/store.h"

#define GN_PRIVATE_NETWORK_FILE "network.id"

struct gn_private_network_node {
    const struct gn_id *id;
    struct gn_store *store;
    const struct gn_crypto *crypto;
    const struct gn_log *log;
};

/* Returns true if the node of the data folder `dir` last ran with a network key, or if that cannot be ruled out. */
bool gn_private_network_is_remembered(const char *dir);
/* Decides whether a node may start from `dir` with `settings`. Call this function before the node uses its store.
 * Returns GN_E_REFUSED if the settings omit the key of a remembered network. If they turn `require-key` off instead,
 * forgets the network and deletes the DHT records, except those of the node's own files and public spaces. Can also
 * return a disk or database error. */
GN_MUST_CHECK enum gn_err gn_private_network_check(char why[GN_WHY_MAX], const char *dir,
                                                   const struct gn_config *settings,
                                                   const struct gn_private_network_node *node);
/* Records the network durably if `settings` have a network key. Call this function before the node handles packets. */
GN_MUST_CHECK enum gn_err gn_private_network_remember(char why[GN_WHY_MAX], const char *dir,
                                                      const struct gn_config *settings);
/* Fills `out` with the recorded path of the key file. Returns false if the data folder records none. */
bool gn_private_network_key_path(char out[PATH_MAX], const char *dir);
/* Records that the key of the remembered network is now in the file `key`. */
GN_MUST_CHECK enum gn_err gn_private_network_move_key(char why[GN_WHY_MAX], const char *dir, const char *key);

#endif
