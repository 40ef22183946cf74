/* node/node.c - opens a node's services in dependency order and closes them in reverse order. */
#include "node/node.h"

#include <errno.h>
#include <limits.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>

#include "base/check.h"
#include "base/hash.h"
#include "base/os_clock.h"
#include "base/os_file.h"
#include "base/os_io.h"
#include "node/access/delivery.h"
#include "node/access/issuer.h"
#include "node/api/replicas.h"
#include "node/backup/backup.h"
#include "node/codes/codes.h"
#include "node/config/secret_files.h"
#include "node/config/validate.h"
#include "node/events/events.h"
#include "node/files/overlap.h"
#include "node/folders/folders.h"
#include "node/gateway/gateway.h"
#include "node/host/handover.h"
#include "node/host/journal.h"
#include "node/host/network_monitor.h"
#include "node/last_network.h"
#include "node/limits/limits.h"
#include "node/limits/memory.h"
#include "node/mainline/mainline.h"
#include "node/observe/health.h"
#include "node/observe/history.h"
#include "node/observe/sample.h"
#include "node/rotation/sender.h"
#include "node/spaces/marker.h"
#include "node/spaces/members/members.h"
#include "node/spaces/spaces.h"
#include "node/state.h"
#include "node/streams/streams.h"
#include "node/system/own_files.h"
#include "node/system/private_network.h"
#include "node/topics/topics.h"
#include "node/traversal/nat.h"
#include "node/traversal/resolve.h"
#include "node/traversal/traversal.h"
#include "storage/store/lmdb_store.h"

#define UPKEEP_MS 30000U
#define OTHER_PORTS_MAX 32U
#define LOGIN_FILE_MAX 4096U
#define WAITS_MAX 65536U /* Exceeds the limits that single operations have, such as that on held keys. */

/* ---- Creating the services from the settings ---- */

static void set_key_fingerprint(struct gn_node *n, struct gn_slice key)
{
    const struct gn_slice pieces[] = {gn_slice_str("ghostnet/1 key fingerprint"), key};
    gn_hash_pieces(n->key_fingerprint.b, GN_ID_BYTES, NULL, 0, pieces, GN_ARRAY_LEN(pieces));
}

static enum gn_err read_key_fingerprint(struct gn_node *n, char why[GN_WHY_MAX], const char *file)
{
    uint8_t *secret = NULL;
    size_t len = 0;
    const enum gn_err err = gn_settings_read_secret(&secret, &len, why, file);
    if (err)
        return err;
    set_key_fingerprint(n, gn_slice_of(secret, len));
    sodium_memzero(secret, len);
    gn_alloc_free(gn_alloc_default(), secret);
    return GN_OK;
}

/* Derives the network id from the network name and the optional key file. */
static enum gn_err read_net_id(struct gn_node *n, char why[GN_WHY_MAX])
{
    const struct gn_config *c = n->config;
    const char *name = gn_config_text(c, GN_CONF_NETWORK);
    const char *configured = gn_config_text(c, GN_CONF_NETWORK_KEY);
    char file[PATH_MAX] = "";
    uint8_t *secret = NULL;
    size_t len = 0;
    enum gn_err err = *configured ? gn_key_history_resolve(file, why, n->dir.path, configured) : GN_OK;
    const bool is_rotated = strcmp(file, configured) != 0;
    if (!err && is_rotated)
        err = read_key_fingerprint(n, why, configured);
    if (!err && *file)
        err = gn_settings_read_secret(&secret, &len, why, file);
    if (err)
        return err;
    if (*file && !is_rotated)
        set_key_fingerprint(n, gn_slice_of(secret, len));
    if (is_rotated)
        GN_LOG(&n->log, GN_LOG_INFO, "network.key.replaced", GN_F_STR("retired", configured), GN_F_STR("file", file));
    gn_hash_256(&n->key_digest, gn_slice_of(secret, len));
    if (*file && gn_secret_file_is_exposed(file))
        GN_LOG(&n->log, GN_LOG_WARN, "network.key.open", GN_F_STR("file", file),
               GN_F_STR("hint", "other users can read the network key file. Restrict it with chmod 600"));
    gn_seal_net_id(n->net_id, gn_slice_str(name), gn_slice_of(secret, len));
    if (secret)
        sodium_memzero(secret, len);
    gn_alloc_free(gn_alloc_default(), secret);
    n->is_hidden = gn_config_bool(c, GN_CONF_NETWORK_HIDDEN);
    return gn_last_network_pin(n, why, is_rotated);
}

static enum gn_err check_private_network(struct gn_node *n, char why[GN_WHY_MAX])
{
    const struct gn_private_network_node node = {
        .id = &n->identity.id, .store = n->store, .crypto = &n->crypto, .log = &n->log};
    return gn_private_network_check(why, n->dir.path, n->config, &node);
}

static void describe_store_error(char why[GN_WHY_MAX], enum gn_err err, const char *path, const char *detail)
{
    char move[96];
    (void)snprintf(move, sizeof move, "move %.16s/ away to start with an empty database, or restore a backup",
                   strrchr(path, '/') ? strrchr(path, '/') + 1 : path);
    const char *advice = err == GN_E_CORRUPT    ? move
                         : err == GN_E_NO_SPACE ? "free some disk space"
                         : err == GN_E_VERSION  ? "run the newer version, or restore a backup from before the upgrade"
                                                : "check the permissions and the disk of the data folder";
    if (*detail && detail[strlen(detail) - 1U] == '.') /* Complete sentences include their own advice. */
        (void)snprintf(why, GN_WHY_MAX, "%.400s", detail);
    else if (strstr(detail, path))
        (void)snprintf(why, GN_WHY_MAX, "%.400s: %s", detail, advice);
    else
        (void)snprintf(why, GN_WHY_MAX, "store %.200s: %.200s: %s", path, detail, advice);
}

static enum gn_err open_store(struct gn_node *n, char why[GN_WHY_MAX], bool is_temporary)
{
    char path[PATH_MAX], detail[GN_LMDB_STORE_WHY_MAX];
    enum gn_err err = gn_datadir_join(path, n->dir.path, "store");
    if (err)
        return gn_why_fail(why, err, "cannot use the data folder", n->dir.path, "use a shorter path");
    struct gn_lmdb_store_options options = {
        .path = path, .limit_bytes = gn_config_number(n->config, GN_CONF_DB_MAX), .no_sync = is_temporary};
    err = gn_lmdb_store_open(&n->store, detail, gn_alloc_default(), &options);
    if (err)
        describe_store_error(why, err, path, detail);
    else
        gn_lmdb_store_set_meter(n->store, &n->disk.meter);
    return err;
}

static enum gn_qengine_cc congestion_control_of(const struct gn_config *c)
{
    const char *text = gn_config_text(c, GN_CONF_CONGESTION);
    if (strcmp(text, "bbr") == 0)
        return GN_QENGINE_CC_BBR;
    return strcmp(text, "cubic") == 0 ? GN_QENGINE_CC_CUBIC : GN_QENGINE_CC_AUTO;
}

/* A node that has only joined the public network serves no unknown peers, unless its settings say so. */
static bool is_public_client(const struct gn_config *c)
{
    return strcmp(gn_config_text(c, GN_CONF_PUBLIC), "join") == 0;
}

static enum gn_overlay_mode overlay_mode_of(const struct gn_config *c)
{
    const char *text = gn_config_text(c, GN_CONF_MODE);
    if (strcmp(text, "client") == 0)
        return GN_MODE_CLIENT;
    return strcmp(text, "server") == 0 ? GN_MODE_SERVER : is_public_client(c) ? GN_MODE_CLIENT : GN_MODE_AUTO;
}

/* Returns the configured connection limit, reduced if the open-file limit is low. Connections share one socket, but
 * each connection can keep files open. */
static uint32_t connections_max(const struct gn_config *c)
{
    uint64_t wanted = gn_config_number(c, GN_CONF_CONNECTIONS_MAX);
    struct rlimit limit;
    if (getrlimit(RLIMIT_NOFILE, &limit) == 0 && limit.rlim_cur != RLIM_INFINITY &&
        (uint64_t)limit.rlim_cur < wanted * 2)
        wanted = limit.rlim_cur / 2;
    return (uint32_t)(wanted < 4 ? 4 : wanted);
}

/* Parses the addresses of the setting `key`. At most one IPv4 and one IPv6 address are allowed. */
static enum gn_err read_addrs(const struct gn_config *c, char why[GN_WHY_MAX], struct gn_addr out[2], size_t *len,
                              enum gn_config_key key)
{
    *len = 0;
    for (size_t i = 0; i < gn_config_len(c, key); i++) {
        const char *text = gn_config_text_at(c, key, i);
        struct gn_addr a;
        enum gn_err err = gn_addr_parse(&a, text, strlen(text));
        if (!err && *len > 0 && (*len == 2 || out[0].family == a.family))
            err = GN_E_LIMIT;
        if (err)
            return gn_why_fail(why, err, key == GN_CONF_LISTEN ? "--listen" : "--announce", text,
                               "expected at most one IPv4 and one IPv6 address");
        out[(*len)++] = a;
    }
    return GN_OK;
}

static enum gn_err open_journal(struct gn_node *n, char why[GN_WHY_MAX])
{
    const char *path = gn_config_text(n->config, GN_CONF_RECORD);
    enum gn_err err = path && *path ? gn_host_journal_open(&n->journal, path, gn_alloc_default(), &n->log) : GN_OK;

    return err ? gn_why_fail(why, err, "cannot record to", path,
                             "choose a file that does not exist yet, in a writable folder")
               : GN_OK;
}

/* Returns true if the machine has a system service, and this node is not that service. */
static bool is_beside_service(const struct gn_node *n)
{
    char real[PATH_MAX];
    const char *system = gn_datadir_system();
    return system && realpath(system, real) && strcmp(real, n->dir.path) != 0;
}

/* Creates the host. Only the default addresses are adapted: IPv6 is optional, and a node beside the system service uses
 * the next free port. That port is usually the same after a restart, so the node's links stay valid. */
static enum gn_err bind_host(struct gn_node *n, struct gn_addr *failed, struct gn_host_config *config,
                             struct gn_addr listen[2])
{
    const bool is_default = n->config->values[GN_CONF_LISTEN].source == GN_CONF_FROM_DEFAULT;
    for (unsigned moves = 0;;) {
        const enum gn_err err = gn_host_new(&n->host, failed, config);
        if (!err && moves > 0)
            GN_LOG(&n->log, GN_LOG_INFO, "net.other_port", GN_F_U64("port", listen[0].port));
        if (!err || !is_default)
            return err;
        if (err != GN_E_IN_USE && failed->family == GN_ADDR_V6 && config->listen_len > 1) {
            GN_LOG(&n->log, GN_LOG_INFO, "net.no_ipv6", GN_F_ERR("err", err));
            config->listen_len = 1;
        } else if (err == GN_E_IN_USE && moves++ < OTHER_PORTS_MAX && is_beside_service(n)) {
            for (size_t i = 0; i < config->listen_len; i++)
                listen[i].port++;
        } else {
            return err;
        }
    }
}

/* Works like bind_host, but first tries the ports from before a restart, under which the peers know this node. */
static enum gn_err rebind_host(struct gn_node *n, struct gn_addr *failed, struct gn_host_config *config,
                               struct gn_addr listen[2], const struct gn_addr previous[2])
{
    struct gn_addr same[2];
    struct gn_host_config again = *config;
    bool is_different = false;
    for (size_t i = 0; i < config->listen_len; i++) {
        same[i] = listen[i];
        for (size_t k = 0; k < 2; k++)
            if (listen[i].port == 0 && previous[k].family == listen[i].family)
                same[i].port = previous[k].port;
        is_different = is_different || same[i].port != listen[i].port;
    }
    again.listen = same;
    const bool is_bound = is_different && gn_host_new(&n->host, NULL, &again) == GN_OK;
    sodium_memzero(again.identity_seed, sizeof again.identity_seed);
    return is_bound ? GN_OK : bind_host(n, failed, config, listen);
}

static enum gn_err open_udp_pool(struct gn_node *n, char why[GN_WHY_MAX])
{
    enum gn_err err = gn_uv_udp_pool_new(&n->pool, &n->loop, gn_alloc_default());
    if (err)
        return gn_why_fail(why, err, "cannot set up", "UDP",
                           "check the free memory and the limit on open files (ulimit -n)");
    err = gn_os_swarm_sides_join(&n->swarm);
    if (err)
        return gn_why_fail(why, err, "cannot use the file in", GN_SWARM_SIDES_VARIABLE,
                           "only 'ghostnet swarm' may set that variable");
    if (n->swarm.file)
        gn_uv_udp_pool_set_filter(n->pool, &n->swarm.filter);
    return GN_OK;
}

static enum gn_err open_host(struct gn_node *n, char why[GN_WHY_MAX], const struct gn_addr previous[2])
{
    struct gn_addr listen[2], announce[2], failed = {0};
    struct gn_host_config config = {.loop = &n->loop,
                                    .alloc = n->alloc,
                                    .log = &n->log,
                                    .store = n->store,
                                    .listen = listen,
                                    .announce = announce,
                                    .links = true,
                                    .stun = !*gn_config_text(n->config, GN_CONF_NETWORK_KEY),
                                    .connections_max = connections_max(n->config),
                                    .congestion = congestion_control_of(n->config)};
    config.overlay.mode = overlay_mode_of(n->config);
    config.overlay.allow_private = gn_config_bool(n->config, GN_CONF_PRIVATE);
    config.overlay.without = *gn_config_text(n->config, GN_CONF_NETWORK_KEY) ? GN_WITHOUT_SUBNET_LIMITS : 0;
    config.overlay.store_bytes_max = gn_config_number(n->config, GN_CONF_STORE_MAX);
    enum gn_err err = read_addrs(n->config, why, listen, &config.listen_len, GN_CONF_LISTEN);
    if (!err)
        err = read_addrs(n->config, why, announce, &config.announce_len, GN_CONF_ANNOUNCE);
    if (!err)
        err = gn_settings_check_start(why, n->config);
    if (!err)
        err = read_net_id(n, why);
    if (!err && !n->pinned_generation)
        err = check_private_network(n, why);
    if (err)
        return err;
    config.hidden = n->is_hidden;
    memcpy(config.net_id, n->net_id, sizeof config.net_id);
    err = open_journal(n, why);
    if (err)
        return err;
    config.journal = n->journal;
    err = open_udp_pool(n, why);
    if (err)
        return err;
    config.pool = n->pool;
    err = gn_budget_new(&n->budget, gn_alloc_default());
    if (err)
        return gn_why_fail(why, err, "cannot set up", "limits", "free some memory");
    config.budget = n->budget;
    config.epoch = n->dir.epoch;
    memcpy(config.identity_seed, n->dir.seed, sizeof config.identity_seed);
    err = rebind_host(n, &failed, &config, listen, previous);
    sodium_memzero(config.identity_seed, sizeof config.identity_seed);
    if (err) {
        char text[GN_ADDR_TEXT_MAX] = "";
        if (failed.family != GN_ADDR_NONE)
            gn_addr_print(text, &failed);
        return gn_why_fail(why, err, "cannot listen on", text,
                           err == GN_E_IN_USE ? "another program is using the port. Choose a different one with "
                                                "--listen HOST:PORT (port 0 picks a free port)"
                           : err == GN_E_UNREACHABLE
                               ? "this machine has no such address. Choose a different one with --listen"
                               : "choose another address with --listen");
    }
    return GN_OK;
}

static void notify_network_change(void *data)
{
    struct gn_node *n = data;
    gn_host_network_changed(n->host);
    gn_topics_network_changed(n->topics);
    gn_spaces_network_changed(n->spaces);
}

static bool is_bootstrap_peer(void *owner, const struct gn_id *peer)
{
    const struct gn_node *n = owner;
    return n->bootstrap && gn_bootstrap_has_node(n->bootstrap, peer);
}

static bool find_lan_neighbour(void *data, struct gn_addr *out, const struct gn_id *peer)
{
    const struct gn_node *n = data;
    struct gn_traversal_nat_report report;
    if (!n->nat)
        return false;
    gn_traversal_nat_report(n->nat, &report);
    for (size_t i = 0; i < report.neighbours_len; i++)
        if (gn_id_eq(&report.neighbours[i].id, peer)) {
            *out = report.neighbours[i].addr;
            return true;
        }
    return false;
}

static bool can_spare_peer(void *owner, const struct gn_id *peer)
{
    const struct gn_node *n = owner;
    return n->spaces && gn_spaces_can_spare(n->spaces, peer);
}

static enum gn_traversal_relay relay_mode(const struct gn_config *c)
{
    const char *text = gn_config_text(c, GN_CONF_RELAY);
    if (strcmp(text, "on") == 0)
        return GN_TRAVERSAL_RELAY_ON;
    return strcmp(text, "off") == 0 || is_public_client(c) ? GN_TRAVERSAL_RELAY_OFF : GN_TRAVERSAL_RELAY_AUTO;
}

/* Configures the TLS listener for peers whose UDP is blocked. The listener uses the API's certificate if one is
 * configured, and a self-signed certificate otherwise. */
static enum gn_err read_tunnel_listener(struct gn_node *n, struct gn_traversal_config *out, char cert[PATH_MAX],
                                        char key[PATH_MAX])
{
    const char *text = gn_config_text(n->config, GN_CONF_RELAY_LISTEN);
    if (!*text)
        return GN_OK;
    out->own_cert = *gn_config_text(n->config, GN_CONF_API_CERT) == '\0';
    out->cert = out->own_cert ? cert : gn_config_text(n->config, GN_CONF_API_CERT);
    out->key = out->own_cert ? key : gn_config_text(n->config, GN_CONF_API_KEY);
    enum gn_err err = gn_datadir_join(cert, n->dir.path, "relay.crt");
    if (!err)
        err = gn_datadir_join(key, n->dir.path, "relay.key");
    return err ? err : gn_addr_parse(&out->exits, text, strlen(text));
}

/* Reads "USER:PASSWORD" for the TURN server from `file`. The caller must wipe and free *text, even after an error. */
static enum gn_err read_login(struct gn_traversal_config *out, uint8_t **text, size_t *len, const char *file)
{
    char cause[GN_OS_FILE_WHY_MAX];
    enum gn_err err = gn_os_file_read_text(gn_alloc_default(), text, len, cause, file, LOGIN_FILE_MAX);
    if (err)
        return err;
    const uint8_t *colon = *len > 0 ? memchr(*text, ':', *len) : NULL;
    size_t end = *len;
    while (end > 0 && ((*text)[end - 1] == '\n' || (*text)[end - 1] == '\r'))
        end--;
    if (!colon || (size_t)(colon - *text) >= end)
        return GN_E_INVALID;
    out->turn_user = gn_slice_of(*text, (size_t)(colon - *text));
    out->turn_password = gn_slice_of(colon + 1, end - out->turn_user.len - 1);
    return GN_OK;
}

static enum gn_err start_traversal(struct gn_node *n, struct gn_traversal_config *config, char why[GN_WHY_MAX])
{
    const char *login = gn_config_text(n->config, GN_CONF_TURN_LOGIN), *turn = gn_config_text(n->config, GN_CONF_TURN);
    uint8_t *text = NULL;
    size_t len = 0;
    config->turn = *turn ? turn : NULL;
    enum gn_err err = *turn && *login ? read_login(config, &text, &len, login) : GN_OK;
    if (err) {
        (void)gn_why_fail(why, err, "cannot read the TURN credentials from", gn_secret_file_shown_path(login),
                          "expected a file with one line, USER:PASSWORD");
    } else {
        err = gn_traversal_new(&n->reach, config);
        if (err && config->exits.family != GN_ADDR_NONE)
            (void)gn_why_fail(
                why, err, "cannot listen on", gn_config_text(n->config, GN_CONF_RELAY_LISTEN),
                "choose another address with --relay-listen, or check the files given by --api-cert and --api-key");
        else if (err == GN_E_INVALID || err == GN_E_LIMIT)
            (void)gn_why_fail(why, err, "cannot use the TURN server", turn,
                              "expected HOST:PORT for --turn, and a user name and password of at most 128 bytes each");
        else if (err)
            (void)gn_why_fail(why, err, "cannot set up", "relays", "free some memory");
    }
    if (text)
        sodium_memzero(text, len);
    gn_alloc_free(gn_alloc_default(), text);
    return err;
}

static enum gn_err open_traversal(struct gn_node *n, char why[GN_WHY_MAX])
{
    const char *peers[GN_CONF_VALUES_MAX];
    char cert[PATH_MAX], key[PATH_MAX];
    struct gn_traversal_config config = {.loop = &n->loop,
                                         .host = n->host,
                                         .alloc = gn_alloc_default(),
                                         .log = &n->log,
                                         .crypto = &n->crypto,
                                         .relay = relay_mode(n->config),
                                         .relay_rate = gn_config_number(n->config, GN_CONF_RELAY_RATE),
                                         .relay_month = gn_config_number(n->config, GN_CONF_RELAY_MONTH),
                                         .own_network = *gn_config_text(n->config, GN_CONF_NETWORK_KEY) != '\0',
                                         .journal = n->journal,
                                         .pool = n->pool,
                                         .peers = peers,
                                         .peers_len = gn_config_len(n->config, GN_CONF_BOOTSTRAP),
                                         .search = gn_config_bool(n->config, GN_CONF_SEARCH),
                                         .network_changed = notify_network_change,
                                         .is_bootstrap = is_bootstrap_peer,
                                         .find_neighbour = find_lan_neighbour,
                                         .can_spare = can_spare_peer,
                                         .owner = n};
    for (size_t i = 0; i < config.peers_len; i++)
        peers[i] = gn_config_text_at(n->config, GN_CONF_BOOTSTRAP, i);
    memcpy(config.tunnel.net_id, n->net_id, sizeof n->net_id);
    config.tunnel.hidden = n->is_hidden;
    const enum gn_err err = read_tunnel_listener(n, &config, cert, key);
    if (err)
        return gn_why_fail(why, err, "cannot listen on", gn_config_text(n->config, GN_CONF_RELAY_LISTEN),
                           "use a shorter path for the data folder");
    return start_traversal(n, &config, why);
}

static enum gn_err open_limits(struct gn_node *n, char why[GN_WHY_MAX])
{
    const struct gn_config *c = n->config;
    struct gn_schedule_slot slots[GN_LIMITS_SLOTS_MAX];
    struct gn_limits_config config = {.loop = &n->loop,
                                      .alloc = n->alloc,
                                      .log = &n->log,
                                      .host = n->host,
                                      .store = n->store,
                                      .budget = n->budget,
                                      .memory = n->memory,
                                      .relay = gn_traversal_relay_book(n->reach),
                                      .slots = slots};
    for (unsigned i = 0; i < GN_LIMIT_KINDS; i++)
        config.values[i] = gn_config_number(c, gn_limits_setting((enum gn_limit_kind)i));
    config.slots_len = gn_limits_read_schedule(slots, c);
    const enum gn_err err = gn_limits_new(&n->limits, &config);
    return err ? gn_why_fail(why, err, "cannot set up", "limits", "free some memory") : GN_OK;
}

static enum gn_err open_guard(struct gn_node *n, char why[GN_WHY_MAX])
{
    enum gn_err err = gn_own_files_guard(&n->guard, n->dir.path);
    if (!err)
        err = gn_own_files_add_settings(n->guard, n->config);
    if (!err)
        err = gn_own_files_record(n->dir.path, n->config);
    if (!err)
        err = gn_own_files_add_node(n->guard, n->dir.path);
    return err ? gn_why_fail(why, err, "cannot list the secret files in", n->dir.path,
                             "check the free disk space and the permissions")
               : GN_OK;
}

static enum gn_err open_files(struct gn_node *n, char why[GN_WHY_MAX])
{
    char path[PATH_MAX];
    enum gn_err err = gn_datadir_join(path, n->dir.path, "blobs");
    struct gn_files_config config = {.loop = &n->loop,
                                     .workers = &n->workers,
                                     .host = n->host,
                                     .store = n->store,
                                     .path = path,
                                     .limits = n->limits,
                                     .budget = n->budget,
                                     .trace = gn_traversal_trace(n->reach),
                                     .names = n->names,
                                     .never = n->dir.path,
                                     .guard = n->guard,
                                     .no_compression = !gn_config_bool(n->config, GN_CONF_COMPRESSION),
                                     .is_temporary = n->is_temporary,
                                     .alloc = n->alloc,
                                     .log = &n->log};
    if (!err)
        err = gn_files_new(&n->files, &config);
    return err ? gn_why_fail(why, err, "cannot open", path, "check the permissions and the disk of the data folder")
               : GN_OK;
}

static enum gn_err open_topics(struct gn_node *n, char why[GN_WHY_MAX])
{
    struct gn_topics_config config = {.loop = &n->loop,
                                      .host = n->host,
                                      .alloc = n->alloc,
                                      .log = &n->log,
                                      .crypto = &n->crypto,
                                      .epoch = n->dir.epoch,
                                      .allow_private = gn_config_bool(n->config, GN_CONF_PRIVATE)};
    memcpy(config.net_id, n->net_id, sizeof config.net_id);
    enum gn_err err = gn_topics_new(&n->topics, &config);
    if (!err)
        gn_topics_set_memory(n->topics, n->memory);
    return err ? gn_why_fail(why, err, "cannot set up", "topics", "free some memory") : GN_OK;
}

static enum gn_err open_streams(struct gn_node *n, char why[GN_WHY_MAX])
{
    const struct gn_node_streams_config config = {.loop = &n->loop,
                                                  .host = n->host,
                                                  .store = n->store,
                                                  .names = n->names,
                                                  .trace = gn_traversal_trace(n->reach),
                                                  .alloc = n->alloc,
                                                  .log = &n->log,
                                                  .data_dir = n->dir.path};
    const enum gn_err err = gn_node_streams_new(&n->streams, &config);
    return err ? gn_why_fail(why, err, "cannot read the tickets of services in", n->dir.path, NULL) : GN_OK;
}

static enum gn_err open_spaces(struct gn_node *n, char why[GN_WHY_MAX])
{
    char path[PATH_MAX], detail[GN_LMDB_STORE_WHY_MAX] = "";
    enum gn_err err = gn_datadir_join(path, n->dir.path, "spaces");
    const struct gn_spaces_config config = {.loop = &n->loop,
                                            .host = n->host,
                                            .topics = n->topics,
                                            .alloc = n->alloc,
                                            .log = &n->log,
                                            .path = path,
                                            .limit_bytes = gn_config_number(n->config, GN_CONF_SPACES_MAX)};
    /* A member of a fleet joins again, and is incomplete until it has synced. A sole founder would start an empty
     * space. */
    const bool joins_again =
        gn_config_len(n->config, GN_CONF_JOIN_SPACE) > 0 && gn_config_number(n->config, GN_CONF_FOUNDERS) != 1;
    if (!err && !joins_again && gn_spaces_marker_check(why, path))
        return GN_E_IO;
    if (!err) {
        gn_spaces_marker_warn(&n->log, path);
        err = gn_spaces_new(&n->spaces, detail, &config);
    }
    if (!err) {
        gn_spaces_keep_marker(n->spaces);
        gn_spaces_set_names(n->spaces, n->names);
        gn_spaces_set_meter(n->spaces, &n->disk.meter);
        n->reports = (struct gn_reports){.describe_self = gn_reporter_describe, .data = n};
        gn_list_init(&n->reports.polls);
        gn_spaces_set_reports(n->spaces, &n->reports);
        const struct gn_config_value *history = &n->config->values[GN_CONF_HISTORY];
        err = gn_spaces_set_history(n->spaces, history->texts, history->len);
    }
    if (!err && gn_config_bool(n->config, GN_CONF_EPHEMERAL))
        gn_spaces_set_ephemeral(n->spaces);
    if (!err && gn_config_bool(n->config, GN_CONF_COMPRESSION))
        gn_spaces_allow_compression(n->spaces, n->budget);
    if (err)
        describe_store_error(why, err, path, detail);
    return err;
}

static void warn_about_synced_path(void *data, char *out, size_t cap, const char *root)
{
    const struct gn_node *n = data;
    gn_files_overlap_warn(n->files, out, cap, n->dir.path, root);
}

static enum gn_err open_folders(struct gn_node *n, char why[GN_WHY_MAX])
{
    const struct gn_folders_config config = {.loop = &n->loop,
                                             .workers = &n->workers,
                                             .alloc = n->alloc,
                                             .log = &n->log,
                                             .host = n->host,
                                             .spaces = n->spaces,
                                             .budget = n->budget,
                                             .data_dir = n->dir.path,
                                             .guard = n->guard,
                                             .names = n->names,
                                             .no_compression = !gn_config_bool(n->config, GN_CONF_COMPRESSION),
                                             .warn = warn_about_synced_path,
                                             .owner = n};
    const enum gn_err err = gn_folders_new(&n->folders, &config);
    return err ? gn_why_fail(why, err, "cannot open the synced folders of", n->dir.path,
                             err == GN_E_VERSION ? "run the newer version" : "free some memory")
               : GN_OK;
}

static enum gn_err open_names(struct gn_node *n, char why[GN_WHY_MAX])
{
    const enum gn_err err = gn_names_new(&n->names, n->host, n->store);
    return err ? gn_why_fail(why, err, "cannot read the names of peers and spaces in", n->dir.path,
                             err == GN_E_VERSION ? "run the newer version" : "restore a backup")
               : GN_OK;
}

static enum gn_err open_nat(struct gn_node *n, char why[GN_WHY_MAX])
{
    const char *stun[GN_CONF_VALUES_MAX];
    const struct gn_config *c = n->config;
    /* A node of a hidden network must not announce itself on the LAN. */
    const bool hidden = n->is_hidden;
    struct gn_traversal_nat_config config = {.loop = &n->loop,
                                             .host = n->host,
                                             .alloc = n->alloc,
                                             .log = &n->log,
                                             .own_network = *gn_config_text(c, GN_CONF_NETWORK_KEY) != '\0',
                                             .mdns = gn_config_bool(c, GN_CONF_MDNS) && !hidden,
                                             .portmap = gn_config_bool(c, GN_CONF_PORTMAP),
                                             .stun = stun,
                                             .stun_len = gn_config_len(c, GN_CONF_STUN)};
    for (size_t i = 0; i < config.stun_len; i++)
        stun[i] = gn_config_text_at(c, GN_CONF_STUN, i);
    memcpy(config.net_id, n->net_id, sizeof config.net_id);
    const enum gn_err err = gn_traversal_nat_new(&n->nat, &config);
    if (err == GN_E_INVALID || err == GN_E_LIMIT)
        return gn_why_fail(why, err, "cannot use the STUN server", gn_config_text(c, GN_CONF_STUN),
                           "expected HOST:PORT for --stun, and at most four servers");
    return err ? gn_why_fail(why, err, "cannot start", "NAT discovery", "free some memory") : GN_OK;
}

static void on_restart_result(struct gn_api_call *call, enum gn_err err, const char *detail, const void *result)
{
    const struct gn_node *n = call->asker;
    (void)result;
    if (err)
        GN_LOG(&n->log, GN_LOG_ERROR, "network.key.not_used", GN_F_STR("why", detail ? detail : gn_err_text(err)));
}

static bool is_fleet_owner(void *node, const struct gn_id *peer)
{
    const struct gn_node *n = node;
    struct gn_spaces_parts parts;
    struct gn_id space;
    if (!gn_api_find_space(n, &space, gn_config_text(n->config, GN_CONF_ROTATION_SPACE)) ||
        !gn_spaces_parts(n->spaces, &space, &parts))
        return false;
    const struct gn_member *m = gn_members_record(parts.members, peer);
    return m && (m->flags & (GN_ROSTER_OWNER | GN_ROSTER_REMOVED | GN_ROSTER_FORGOTTEN)) == GN_ROSTER_OWNER;
}

static void restart_with_new_key(void *data)
{
    struct gn_node *n = data;
    n->hooks.restart(n->hooks.owner, &(struct gn_api_call){.finish = on_restart_result, .asker = n});
}

static enum gn_err open_rotation(struct gn_node *n, char why[GN_WHY_MAX])
{
    const struct gn_rotation_member_config config = {
        .loop = &n->loop,
        .links = gn_host_links(n->host),
        .names = n->names,
        .spaces = n->spaces,
        .log = &n->log,
        .self = n->identity.id,
        .home = {n->dir.path, gn_config_text(n->config, GN_CONF_NETWORK_KEY), n->key_digest},
        .restart = n->hooks.restart ? restart_with_new_key : NULL,
        .is_fleet_owner = is_fleet_owner,
        .owner = n};
    const enum gn_err err = *config.home.configured ? gn_rotation_member_new(&n->rotation, &config) : GN_OK;
    return err ? gn_why_fail(why, err, "cannot set up", "key rotation", "free some memory") : GN_OK;
}

enum gn_err gn_node_apply_mainline(struct gn_node *n, const struct gn_id *code, bool is_host)
{
    struct gn_node_mainline_config config = {.loop = &n->loop,
                                             .log = &n->log,
                                             .settings = n->config,
                                             .host = n->host,
                                             .store = n->store,
                                             .data_dir = n->dir.path,
                                             .traversal = n->reach,
                                             .topics = n->topics,
                                             .nat = n->nat,
                                             .bootstrap = n->bootstrap,
                                             .names = n->names,
                                             .secret = n->identity.secret,
                                             .role = !code     ? GN_MEETING_NODE
                                                     : is_host ? GN_MEETING_HOST
                                                               : GN_MEETING_GUEST};
    gn_node_mainline_close(n->mainline);
    n->mainline = NULL;
    if (code)
        config.code = *code;
    memcpy(config.net_id, n->net_id, sizeof config.net_id);
    return n->nat && gn_config_uses_mainline(n->config) ? gn_node_mainline_new(&n->mainline, &config) : GN_OK;
}

/* ---- Upkeep ---- */

/* Periodically updates the traffic statistics, and releases cached database pages and unused packet buffers so that
 * an idle node stays small. */
static void on_upkeep(void *data)
{
    struct gn_node *n = data;
    struct gn_files_stats files = {0};
    if (n->files)
        gn_files_stats(n->files, &files);
    if (n->limits)
        gn_limits_count(n->limits, files.served_bytes + files.fetched_bytes);
    if (!n->draining && !n->closing) {
        gn_peer_history_observe(n->peer_history, n->host);
        gn_disk_health_log(&n->disk, n->dir.path, &n->log);
        n->health->scaled_down_at = n->spaces ? gn_spaces_scaled_down_at(n->spaces) : 0;
        gn_health_sample(n->health, &(struct gn_api_health){0}, n->host, n->bootstrap, n->topics);
    }
    gn_store_trim(n->store);
    gn_spaces_trim(n->spaces);
    gn_uv_udp_pool_trim(n->pool);
    if (n->hooks.upkeep)
        n->hooks.upkeep(n->hooks.owner);
}

/* ---- Startup ---- */

static enum gn_err open_issuer(struct gn_node *n, char why[GN_WHY_MAX])
{
    const struct gn_issuer_config config = {
        .alloc = n->alloc, .log = &n->log, .host = n->host, .store = n->store, .spaces = n->spaces, .names = n->names};
    n->offers = (struct gn_offers){.host = n->host, .store = n->store, .names = n->names, .log = &n->log};
    gn_offers_start(&n->offers);
    const enum gn_err err = gn_issuer_new(&n->issuer, &config);
    return err ? gn_why_fail(why, err, "cannot read the invitations in", n->dir.path, NULL) : GN_OK;
}

static enum gn_err open_services(struct gn_node *n, char why[GN_WHY_MAX], const struct gn_node_config *config)
{
    const char *data_dir = config->data_dir;
    const uint64_t memory = gn_config_number(n->config, GN_CONF_LIMIT_MEMORY);
    enum gn_err err = gn_datadir_open_with(&n->dir, why, data_dir, gn_config_text(n->config, GN_CONF_IDENTITY),
                                           gn_config_text(n->config, GN_CONF_API_TOKEN), !n->hooks.stop);
    n->peer_history = calloc(1, sizeof *n->peer_history);
    n->health = calloc(1, sizeof *n->health);
    if (!err && (!n->peer_history || !n->health))
        err = gn_why_fail(why, GN_E_NO_MEMORY, "cannot set up", "the peer history", "free some memory");
    if (!err && memory > 0 && gn_memory_new(&n->memory, memory))
        err = gn_why_fail(why, GN_E_NO_MEMORY, "cannot set up", "limits", "free some memory");
    n->alloc = n->memory ? gn_memory_alloc(n->memory) : gn_alloc_default();
    if (!err && gn_datadir_note_settings(&n->dir, n->config->file))
        err = gn_why_fail(why, GN_E_IO, "cannot write to", data_dir, "check the free disk space and the permissions");
    if (!err)
        gn_backup_remove_copies(n->dir.path); /* An interrupted backup may have left database copies behind. */
    if (!err)
        err = open_store(n, why, config->is_temporary);
    if (!err) {
        gn_sodium_crypto_identity(&n->identity, n->dir.seed);
        gn_sodium_crypto_init(&n->crypto, &n->identity);
        err = open_host(n, why, config->previous);
    }
    if (!err)
        err = gn_private_network_remember(why, n->dir.path, n->config);
    if (!err)
        err = open_traversal(n, why);
    if (!err)
        err = open_names(n, why);
    if (!err)
        err = open_limits(n, why);
    if (!err)
        err = open_guard(n, why);
    if (!err)
        err = open_files(n, why);
    if (!err)
        err = open_topics(n, why);
    if (!err)
        err = open_streams(n, why);
    if (!err)
        err = open_spaces(n, why);
    if (!err)
        err = open_issuer(n, why);
    return err ? err : open_folders(n, why);
}

static void on_log(void *data, enum gn_log_level level, const char *event, const struct gn_field *fields,
                   size_t fields_len)
{
    struct gn_node *n = data;
    const int saved_errno = errno;
    if (n->output.sink && level <= n->output.level)
        n->output.sink(n->output.sink_data, level, event, fields, fields_len);
    if (level <= GN_LOG_INFO)
        gn_log_tail_add(&n->log_tail, level, event, fields, fields_len);
    gn_recent_errors_note(&n->recent_errors, level, event, fields, fields_len, gn_os_clock_boot());
    errno = saved_errno;
}

void gn_node_set_log_level(struct gn_node *n, enum gn_log_level level)
{
    n->output.level = level;
    n->log.level = level < GN_LOG_INFO ? GN_LOG_INFO : level;
}

enum gn_err gn_node_new(struct gn_node **out, char why[GN_WHY_MAX], const struct gn_node_config *config)
{
    *out = NULL;
    why[0] = '\0';
    struct gn_node *n = calloc(1, sizeof *n);
    if (!n)
        return gn_why_fail(why, GN_E_NO_MEMORY, "cannot start", "the node", "free some memory");
    gn_os_io_reserve_standard_streams();
    if (sodium_init() < 0 || uv_loop_init(&n->loop) != 0) {
        free(n);
        return gn_why_fail(why, GN_E_SYSTEM, "cannot start", "the event loop",
                           "check the limit on open files (ulimit -n)");
    }
    gn_commit_meter_init(&n->disk.meter);
    /* On Linux, the initialization of a mutex with default attributes cannot fail. */
    GN_CHECK(gn_log_tail_init(&n->log_tail) == GN_OK && gn_recent_errors_init(&n->recent_errors) == GN_OK);
    n->config = config->settings;
    n->hooks = config->hooks;
    n->is_temporary = config->is_temporary;
    n->dir.lock_fd = -1;
    gn_list_init(&n->deliveries);
    gn_workers_init(&n->workers);
    n->started = gn_os_clock_now();
    n->output = config->log;
    n->log = (struct gn_log){.sink = on_log, .sink_data = n};
    gn_node_set_log_level(n, config->log.level);
    gn_group_init(&n->group, &n->loop, &n->workers, NULL, NULL);
    gn_alarm_init(&n->upkeep, &n->group, on_upkeep, n);
    const struct gn_waits_config waits = {.group = &n->group,
                                          .max = WAITS_MAX,
                                          .too_many =
                                              "65536 requests are already waiting in this node, which is the limit"};
    gn_waits_init(&n->waits, &waits);
    gn_waits_init(&n->holds, &waits);
    const enum gn_err err = open_services(n, why, config);
    if (err)
        gn_node_free(n);
    else
        *out = n;
    return err;
}

static void on_network_change(void *data, enum gn_network_change change)
{
    struct gn_node *n = data;
    if (change == GN_NETWORK_CHANGE_PATHS)
        notify_network_change(n);
    if (n->nat && change == GN_NETWORK_CHANGE_PATHS)
        gn_traversal_nat_network_changed(n->nat);
    else if (n->nat)
        gn_traversal_nat_interfaces_changed(n->nat);
}

static void report_ready(void *data)
{
    struct gn_node *n = data;
    struct gn_addr listen[2];
    if (n->ready_reported || n->draining)
        return;
    n->ready_reported = true;
    (void)gn_host_listen(n->host, listen);
    if (n->hooks.ready)
        n->hooks.ready(n->hooks.owner);
    GN_LOG(&n->log, GN_LOG_INFO, "node.ready", GN_F_ID("id", gn_host_id(n->host)), GN_F_ADDR("listen", &listen[0]));
}

static void save_network(void *node)
{
    gn_last_network_save(node);
}

enum gn_err gn_node_start(struct gn_node *n, char why[GN_WHY_MAX])
{
    const struct gn_network_monitor_config monitor = {
        .loop = &n->loop, .host = n->host, .log = &n->log, .on_change = on_network_change, .owner = n};
    const struct gn_bootstrap_config bootstrap = {.loop = &n->loop,
                                                  .host = n->host,
                                                  .log = &n->log,
                                                  .settings = n->config,
                                                  .is_new = gn_config_len(n->config, GN_CONF_BOOTSTRAP) > 0 &&
                                                            gn_last_network_is_new(n),
                                                  .on_member = save_network,
                                                  .on_ready = report_ready,
                                                  .owner = n};
    gn_alarm_repeat(&n->upkeep, GN_MS(UPKEEP_MS), GN_MS(UPKEEP_MS));
    gn_delivery_resume(n);
    enum gn_err err = gn_network_monitor_new(&n->monitor, &monitor);
    if (err)
        return gn_why_fail(why, err, "cannot start", "the network monitor",
                           "check the limit on open files (ulimit -n)");
    err = gn_node_streams_configure(n->streams, why, n->config);
    if (!err)
        err = gn_gateway_new(&n->gateway, why, &n->streams->services, n->config);
    if (!err)
        err = open_nat(n, why);
    if (!err)
        err = open_rotation(n, why);
    if (err)
        return err;
    /* An open lobby responds to nodes without the key, which a hidden network must never do. */
    if (*gn_config_text(n->config, GN_CONF_NETWORK_KEY) && !n->is_hidden &&
        relay_mode(n->config) != GN_TRAVERSAL_RELAY_OFF && gn_host_serve_lobbies(n->host))
        return gn_why_fail(why, GN_E_NO_MEMORY, "cannot set up", "pairing", "free some memory");
    err = gn_bootstrap_new(&n->bootstrap, &bootstrap);
    if (!err && !n->is_temporary)
        err = gn_node_apply_mainline(n, NULL, false);
    return err ? gn_why_fail(why, err, "cannot join", "the network", "free some memory") : GN_OK;
}

void gn_node_run(struct gn_node *n)
{
    (void)uv_run(&n->loop, UV_RUN_DEFAULT);
    GN_LOG(&n->log, GN_LOG_INFO, "node.ended", GN_F_U64("uptime_us", gn_os_clock_now() - n->started));
}

/* ---- Shutdown ---- */

#define FOLDER_DELIVERY_TIME GN_SECONDS(40) /* The spaces get the rest of GN_NODE_DEPARTURE_TIME. */
#define TOPIC_FLUSH_TIME GN_SECONDS(20)
#define LAST_STEPS_TIME GN_SECONDS(1) /* The time that the remaining steps get after the topics have been flushed. */

static void continue_shutdown(void *data);

static void hand_over_values(struct gn_node *n)
{
    gn_handover_run(n->host, &n->log, continue_shutdown, n);
}

static void close_topics(struct gn_node *n)
{
    n->awaits_flush = n->flushed_at == GN_TIME_NEVER;
    if (n->awaits_flush)
        return;
    gn_topics_close(n->topics);
    n->topics = NULL;
    continue_shutdown(n);
}

static void close_topics_if_flushed(struct gn_node *n)
{
    n->spaces = NULL;
    if (n->flushed_at == GN_TIME_NEVER)
        continue_shutdown(n);
    else
        close_topics(n);
}

static void on_topics_flushed(void *data)
{
    struct gn_node *n = data;
    n->flushed_at = gn_os_clock_now();
    const struct gn_datadir_unsent unsent = {gn_topics_unsent(n->topics), gn_topics_undelivered(n->topics)};
    if (unsent.slow > 0 || unsent.unreachable > 0)
        gn_datadir_note_unsent(&n->dir, unsent);
    if (n->awaits_flush)
        close_topics(n);
}

/* The flush runs concurrently with the steps up to close_topics. */
static void flush_topics(struct gn_node *n)
{
    n->flushed_at = GN_TIME_NEVER;
    gn_topics_flush(n->topics, n->closing_since + TOPIC_FLUSH_TIME, on_topics_flushed, n);
    continue_shutdown(n);
}

bool gn_node_is_handing_over(const struct gn_node *n)
{
    return gn_last_holder_is_running(&n->last_holder) ||
           gn_time_sub(gn_os_clock_now(), n->flushed_at) < LAST_STEPS_TIME;
}

static void deliver_folders(struct gn_node *n)
{
    if (n->folders && gn_config_bool(n->config, GN_CONF_EPHEMERAL))
        gn_folders_deliver(n->folders, n->draining_since + FOLDER_DELIVERY_TIME, continue_shutdown, n);
    else
        continue_shutdown(n);
}

static void close_folders(struct gn_node *n)
{
    struct gn_folders *folders = n->folders;
    n->folders = NULL;
    gn_folders_close(folders, continue_shutdown, n);
}

static void flush_spaces(struct gn_node *n)
{
    if (n->spaces && gn_config_bool(n->config, GN_CONF_EPHEMERAL))
        gn_spaces_depart(n->spaces, n->draining_since + GN_NODE_DEPARTURE_TIME, continue_shutdown, n);
    else
        gn_spaces_flush(n->spaces, continue_shutdown, n);
}

static void close_spaces(struct gn_node *n)
{
    gn_spaces_close(n->spaces, continue_shutdown, n);
}

static void pass_on_last_copies(struct gn_node *n)
{
    n->last_holder = (struct gn_last_holder){.host = n->host,
                                             .log = &n->log,
                                             .until = n->closing_since + GN_LAST_HOLDER_TIME_MAX,
                                             .is_store_full = n->limits && gn_limits_is_store_full(n->limits),
                                             .done = continue_shutdown,
                                             .data = n};
    gn_last_holder_run(&n->last_holder, &n->group);
}

static void close_files(struct gn_node *n)
{
    gn_files_close(n->files, continue_shutdown, n);
}

static void close_host(struct gn_node *n)
{
    n->files = NULL;
    gn_bootstrap_stop(n->bootstrap);
    gn_bootstrap_close(n->bootstrap);
    n->bootstrap = NULL;
    gn_traversal_close(n->reach);
    gn_limits_close(n->limits);
    n->limits = NULL;
    gn_host_close(n->host, continue_shutdown, n);
}

static void close_sockets(struct gn_node *n)
{
    n->host = NULL;
    gn_traversal_free(n->reach);
    n->reach = NULL;
    gn_uv_udp_pool_close(n->pool);
    n->pool = NULL;
    gn_group_close(&n->group, NULL, NULL);
}

/* The steps of a shutdown, in order. Each step except the last calls continue_shutdown when it has finished. */
static void (*const shutdown_steps[])(struct gn_node *n) = {
    flush_topics, hand_over_values,        deliver_folders,     close_folders, flush_spaces,
    close_spaces, close_topics_if_flushed, pass_on_last_copies, close_topics,  close_files,
    close_host,   close_sockets,
};

static void continue_shutdown(void *data)
{
    struct gn_node *n = data;
    GN_CHECK(n->closing && n->shutdown_step < GN_ARRAY_LEN(shutdown_steps));
    shutdown_steps[n->shutdown_step++](n);
}

static void start_shutdown_at(struct gn_node *n, void (*first)(struct gn_node *n))
{
    GN_CHECK(n->shutdown_step == 0);
    while (shutdown_steps[n->shutdown_step] != first)
        n->shutdown_step++;
    continue_shutdown(n);
}

static void stop_joining(struct gn_node *n)
{
    if (!n->draining)
        n->draining_since = gn_os_clock_now();
    n->draining = true;
    gn_rotation_sender_stop(n->rotation_sender);
    gn_rotation_member_close(n->rotation);
    n->rotation = NULL;
    if (!gn_config_bool(n->config, GN_CONF_EPHEMERAL)) /* A departing node may still have to find a member. */
        gn_bootstrap_stop(n->bootstrap);
    gn_node_mainline_close(n->mainline);
    n->mainline = NULL;
    gn_traversal_nat_close(n->nat);
    n->nat = NULL;
}

void gn_node_drain(struct gn_node *n)
{
    GN_LOG_PLAIN(&n->log, GN_LOG_INFO, "node.draining");
    stop_joining(n);
}

void gn_node_close(struct gn_node *n)
{
    if (n->closing)
        return;
    n->closing = true;
    n->closing_since = gn_os_clock_now();
    gn_waits_close(&n->waits);
    gn_waits_close(&n->holds);
    gn_delivery_stop(n);
    stop_joining(n);
    gn_offers_stop(&n->offers);
    gn_issuer_free(n->issuer);
    n->issuer = NULL;
    gn_codes_close(n->codes);
    n->codes = NULL;
    gn_gateway_close(n->gateway);
    n->gateway = NULL;
    gn_node_streams_close(n->streams);
    n->streams = NULL;
    gn_network_monitor_close(n->monitor);
    n->monitor = NULL;
    gn_events_close(n->events);
    n->events = NULL;
    /* If gn_node_new failed, only some services are open. Skip the steps for those that were never opened. */
    if (!n->host && n->pool) /* A host that failed to start may still be closing its sockets. */
        (void)uv_run(&n->loop, UV_RUN_DEFAULT);
    start_shutdown_at(n, n->files ? flush_topics : n->host ? close_host : close_sockets);
}

void gn_node_free(struct gn_node *n)
{
    if (!n)
        return;
    gn_node_close(n);
    (void)uv_run(&n->loop, UV_RUN_DEFAULT);
    gn_resolve_release(&n->loop);
    const int busy = uv_loop_close(&n->loop);
    GN_CHECK_SLOW(busy == 0);
    (void)busy;
    gn_host_journal_close(n->journal);
    gn_os_swarm_sides_unmap(n->swarm.file);
    free(n->peer_history);
    free(n->health);
    gn_budget_free(n->budget);
    gn_memory_free(n->memory);
    gn_names_free(n->names);
    gn_store_close(n->store);
    gn_commit_meter_fini(&n->disk.meter);
    gn_blob_guard_free(n->guard);
    gn_datadir_close(&n->dir);
    gn_sodium_crypto_wipe(&n->identity);
    gn_recent_errors_fini(&n->recent_errors);
    gn_log_tail_fini(&n->log_tail);
    free(n);
}
