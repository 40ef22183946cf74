/* node/nat_settings.c - what the section [nat] of the settings says becomes the node's ways to others (node/traversal).
 */
#include <limits.h>
#include <sodium.h>
#include <string.h>

#include "base/os_file.h"
#include "node/state.h"
#include "node/topics/topics.h"
#include "node/traversal/nat.h"
#include "node/traversal/traversal.h"

#define LOGIN_FILE_MAX 4096U

static void on_other_way_out(void *data)
{
    struct gn_node *n = data;
    gn_host_network_changed(n->host);
    gn_topics_network_changed(n->topics);
    gn_spaces_network_changed(n->spaces);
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

static enum gn_traversal_relay relay_mode(const struct gn_config *c)
{
    const char *text = gn_config_text(c, GN_CONF_RELAY);
    if (strcmp(text, "on") == 0)
        return GN_TRAVERSAL_RELAY_ON;
    return strcmp(text, "off") == 0 ? GN_TRAVERSAL_RELAY_OFF : GN_TRAVERSAL_RELAY_AUTO;
}

/* The port for nodes without UDP shows the certificate of the API, or one of its own. */
static enum gn_err read_exits(struct gn_node *n, struct gn_traversal_config *out, char cert[PATH_MAX],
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

/* "USER:PASSWORD" of the TURN server; *text is the caller's to wipe and free, also after an error. */
static enum gn_err read_login(struct gn_traversal_config *out, uint8_t **text, size_t *len, const char *file)
{
    enum gn_err err = gn_os_file_read_text(gn_alloc_default(), text, len, file, LOGIN_FILE_MAX);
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

static enum gn_err start_reach(struct gn_node *n, struct gn_traversal_config *config, char why[GN_WHY_MAX])
{
    const char *login = gn_config_text(n->config, GN_CONF_TURN_LOGIN), *turn = gn_config_text(n->config, GN_CONF_TURN);
    uint8_t *text = NULL;
    size_t len = 0;
    config->turn = *turn ? turn : NULL;
    enum gn_err err = *turn && *login ? read_login(config, &text, &len, login) : GN_OK;
    if (err) {
        (void)gn_why_fail(why, err, "cannot read the login of the TURN server", login, "it is one line, USER:PASSWORD");
    } else {
        err = gn_traversal_new(&n->reach, config);
        if (err && config->exits.family != GN_ADDR_NONE)
            (void)gn_why_fail(why, err, "cannot listen on", gn_config_text(n->config, GN_CONF_RELAY_LISTEN),
                              "choose another address with --relay-listen, and see --api-cert and --api-key");
        else if (err == GN_E_INVALID || err == GN_E_LIMIT)
            (void)gn_why_fail(why, err, "no TURN server", turn,
                              "--turn takes HOST:PORT, and a login at most 128 bytes a part");
        else if (err)
            (void)gn_why_fail(why, err, "cannot set up", "relays", "free some memory");
    }
    if (text)
        sodium_memzero(text, len);
    gn_alloc_free(gn_alloc_default(), text);
    return err;
}

enum gn_err gn_node_open_reach(struct gn_node *n, char why[GN_WHY_MAX])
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
                                         .network_changed = on_other_way_out,
                                         .find_neighbour = find_lan_neighbour,
                                         .owner = n};
    for (size_t i = 0; i < config.peers_len; i++)
        peers[i] = gn_config_text_at(n->config, GN_CONF_BOOTSTRAP, i);
    memcpy(config.tunnel.net_id, n->net_id, sizeof n->net_id);
    config.tunnel.hidden = gn_config_bool(n->config, GN_CONF_NETWORK_HIDDEN);
    const enum gn_err err = read_exits(n, &config, cert, key);
    if (err)
        return gn_why_fail(why, err, "cannot listen on", gn_config_text(n->config, GN_CONF_RELAY_LISTEN),
                           "use a shorter path for the data folder");
    return start_reach(n, &config, why);
}
