/* cli/code/pair.c - the command `pair`, which exchanges ids and names, and passes on the network settings. */
#include <sodium.h>
#include <string.h>
#include <unistd.h>

#include "base/check.h"
#include "base/hex.h"
#include "cli/code/join.h"
#include "cli/code/own_node.h"
#include "cli/code/temp_node.h"
#include "node/rotation/key_history.h"
#include "node/system/private_network.h"

#define SIGNED_LABEL "ghostnet pair 1"
#define SIGNED_BYTES (sizeof SIGNED_LABEL + GN_HANDSHAKE_BINDING_BYTES)
#define OWN_ADDRS_MAX 4U

struct pairing {
    struct gn_temp_node temp;
    struct gn_sodium_identity identity; /* The permanent identity of the user's node. */
    char name[GN_API_NAME_MAX + 1U];    /* The name that this side suggests for itself. */
    struct gn_id peer;                  /* The peer's permanent id. */
    char peer_name[GN_API_NAME_MAX + 1U];
    struct gn_pairing own, received;
    bool has_switched;   /* The joining side has changed its network. */
    bool needs_restart;  /* The running node stays in its old network until the user starts it again. */
    bool defers_restart; /* A restart through the API completes the switch, and is left to the supervisor. */
    bool leaves_private; /* The joining side had a network key, and the new network has none. */
};

static int choose_own_name(struct pairing *p)
{
    char host[256] = "";
    const char *name = gn_cli_value(p->temp.cli, "name");
    if (name && !gn_names_is_valid(gn_slice_str(name)))
        return gn_cli_fail(GN_EXIT_USAGE, "invalid name '%.60s': expected " GN_NAMES_SYNTAX, name);
    (void)gethostname(host, sizeof host - 1U);
    host[strcspn(host, ".")] = '\0';
    (void)snprintf(p->name, sizeof p->name, "%.32s", name ? name : host);
    if (!gn_names_is_valid(gn_slice_str(p->name)))
        (void)snprintf(p->name, sizeof p->name, "peer");
    return GN_EXIT_DONE;
}

/* ---- cards, with which each side proves that it owns its permanent id ---- */

static void fill_signed(uint8_t out[SIGNED_BYTES], const struct pairing *p, bool of_host)
{
    memcpy(out, SIGNED_LABEL, sizeof SIGNED_LABEL);
    gn_rendezvous_binding(p->temp.rendezvous, out + sizeof SIGNED_LABEL, of_host);
}

/* Sends this side's card. The inviting side includes its network. */
static int send_card(struct pairing *p)
{
    uint8_t message[SIGNED_BYTES], signature[crypto_sign_BYTES];
    char id[GN_ID_TEXT_LEN + 1U], text[2U * crypto_sign_BYTES + 1U];
    fill_signed(message, p, p->temp.is_host);
    (void)crypto_sign_detached(signature, NULL, message, sizeof message, p->identity.secret);
    gn_hex_encode(text, sizeof text, signature, sizeof signature);
    gn_id_print(id, &p->identity.id);
    json_t *network = p->temp.is_host ? gn_pairing_encode(&p->own) : json_null();
    return gn_temp_node_send(&p->temp, json_pack("{s:s,s:s,s:s,s:s,s:o}", "type", "card", "id", id, "name", p->name,
                                                 "signature", text, "network", network));
}

static bool read_card(struct pairing *p, const json_t *card)
{
    uint8_t message[SIGNED_BYTES], signature[crypto_sign_BYTES];
    size_t len = 0;
    const char *id = gn_cli_text(card, "id"), *name = gn_cli_text(card, "name"), *text = gn_cli_text(card, "signature");
    fill_signed(message, p, !p->temp.is_host);
    (void)snprintf(p->peer_name, sizeof p->peer_name, "%s", name);
    return gn_id_parse(&p->peer, id, strlen(id)) == GN_OK && gn_names_is_valid(gn_slice_str(name)) &&
           gn_hex_decode(signature, sizeof signature, &len, text, strlen(text)) == GN_OK && len == sizeof signature &&
           crypto_sign_verify_detached(signature, message, sizeof message, p->peer.b) == 0 &&
           (p->temp.is_host || gn_pairing_decode(&p->received, json_object_get(card, "network")) == GN_OK);
}

static int receive_card(struct pairing *p)
{
    json_t *card = NULL;
    int code = gn_temp_node_expect(&p->temp, &card, "card");
    if (!code && !read_card(p, card))
        code = gn_cli_fail(GN_EXIT_FAILED, "the other machine sent an invalid id, name or network");
    else if (!code && gn_id_eq(&p->peer, &p->identity.id))
        code = gn_cli_fail(GN_EXIT_FAILED, "cannot pair a node with itself: both sides have the same identity");
    json_decref(card);
    return code;
}

static int store_peer_name(struct pairing *p)
{
    char wanted[GN_API_NAME_MAX + 1U], why[GN_WHY_MAX], id[GN_ID_TEXT_LEN + 1U];
    bool was_removed = false;
    memcpy(wanted, p->peer_name, sizeof wanted);
    if (gn_key_history_readmit(&was_removed, why, p->temp.cli->data_dir, &p->peer))
        return gn_cli_fail(GN_EXIT_FAILED, "%s", why);
    if (was_removed)
        gn_cli_warn("%s had been removed from the network, and this node now trusts it again", p->peer_name);
    const int code = gn_own_node_name_peer(p->peer_name, p->temp.cli, &p->temp.user.config, &p->peer, wanted);
    gn_id_print(id, &p->peer);
    /* Settings and scripts can refer to a name, so the other machine must not change it. */
    if (!code && strcmp(p->peer_name, wanted) != 0)
        gn_cli_say(p->temp.cli,
                   "note: the other machine suggested the name '%s', but its name on this node is '%s'. To rename it, "
                   "run 'ghostnet peers name NAME %s'",
                   wanted, p->peer_name, id);
    return code;
}

/* ---- the inviting side ---- */

/* Lists the addresses at which the user's node will listen as the bootstrap nodes. */
static void add_own_addresses(struct pairing *p)
{
    char text[GN_CONTACT_TEXT_MAX], why[GN_CONF_WHY_MAX];
    struct gn_addr addrs[GN_HOST_ADDRS_MAX], listen;
    const struct gn_config *user = &p->temp.user.config;
    const size_t announced = gn_config_len(user, GN_CONF_ANNOUNCE);
    const size_t len = announced > 0 ? announced : gn_host_addrs(p->temp.node->host, addrs);
    const char *given = gn_config_text(user, GN_CONF_LISTEN);
    if (gn_addr_parse(&listen, given, strlen(given)))
        return;
    for (size_t i = 0; i < len && i < OWN_ADDRS_MAX; i++) {
        given = announced > 0 ? gn_config_text_at(user, GN_CONF_ANNOUNCE, i) : NULL;
        if (given && gn_addr_parse(&addrs[i], given, strlen(given)))
            continue;
        addrs[i].port = given && addrs[i].port ? addrs[i].port : listen.port;
        gn_contact_print(text, &(struct gn_contact){.id = p->identity.id, .addr = addrs[i]});
        if (addrs[i].port != 0)
            (void)!gn_config_set(&p->own.config, why, GN_CONF_BOOTSTRAP, text, GN_CONF_FROM_FILE);
    }
}

/* Lets a machine without the key reach this one through the public nodes of the private network. */
static void open_lobby(struct pairing *p)
{
    uint8_t net_id[16];
    if (p->own.key_len == 0 || p->temp.uses_mainline || gn_config_bool(&p->own.config, GN_CONF_NETWORK_HIDDEN))
        return;
    gn_seal_net_id(net_id, gn_slice_str(gn_config_text(&p->own.config, GN_CONF_NETWORK)),
                   gn_slice_of(p->own.key, p->own.key_len));
    p->temp.lobby = gn_lobby_proxy_new(p->temp.node, p->temp.rendezvous, gn_temp_node_servers(&p->temp), net_id);
    sodium_memzero(net_id, sizeof net_id);
}

/* A machine on another network cannot bootstrap from the addresses of this LAN. */
static int omit_own_addresses(struct pairing *p)
{
    struct gn_config empty = {0};
    const enum gn_err err = gn_config_copy(&p->own.config, &empty, GN_CONF_BOOTSTRAP);
    return err ? gn_cli_fail(GN_EXIT_FAILED, "out of memory") : GN_EXIT_DONE;
}

/* A code that a dashboard shows can be seen by others, so a supervisor confirms the machine that has entered it. */
static int confirm_handover(struct pairing *p)
{
    char question[512], network[128], id[GN_ID_TEXT_LEN + 1U];
    if (p->own.key_len == 0 || !gn_supervisor_is_present(p->temp.cli))
        return GN_EXIT_DONE;
    gn_cli_sanitize(network, sizeof network, gn_config_text(&p->own.config, GN_CONF_NETWORK));
    gn_id_print(id, &p->peer);
    (void)snprintf(question, sizeof question, "Give the key of the network '%s' to %s, whose id starts with %.8s?",
                   network, p->peer_name, id);
    return gn_temp_node_ask(&p->temp, question);
}

static int invite_peer(struct pairing *p)
{
    json_t *done = NULL;
    if (p->own.key_len > 0 && !gn_supervisor_is_present(p->temp.cli))
        gn_cli_say(p->temp.cli, "whoever enters the code gets the key of the network '%s'",
                   gn_config_text(&p->own.config, GN_CONF_NETWORK));
    open_lobby(p);
    int code = gn_temp_node_connect(&p->temp);
    if (!code)
        code = receive_card(p);
    if (!code)
        code = confirm_handover(p);
    if (!code && p->temp.uses_mainline && p->temp.user.is_own_bootstrap)
        code = omit_own_addresses(p);
    if (!code && !p->temp.uses_mainline && gn_config_len(&p->own.config, GN_CONF_BOOTSTRAP) == 0)
        add_own_addresses(p);
    if (!code)
        code = send_card(p);
    if (!code)
        code = gn_temp_node_expect(&p->temp, &done, "done");
    json_decref(done);
    if (code)
        gn_temp_node_report(&p->temp, code);
    return code ? code : store_peer_name(p);
}

/* ---- the joining side ---- */

/* Obtains the user's consent if the node would leave a network that the user has configured. */
static int confirm_switch(struct pairing *p)
{
    char question[512], from[128], to[128];
    const struct gn_config *user = &p->temp.user.config;
    const bool has_peers = gn_config_len(user, GN_CONF_BOOTSTRAP) > 0 && !p->temp.user.is_own_bootstrap;
    const bool is_fresh = !gn_user_settings_has_network(user) && !has_peers;
    if (gn_cli_value(p->temp.cli, "replace") || (is_fresh && !gn_supervisor_is_present(p->temp.cli)))
        return GN_EXIT_DONE;
    gn_cli_sanitize(from, sizeof from, gn_config_text(user, GN_CONF_NETWORK));
    gn_cli_sanitize(to, sizeof to, gn_config_text(&p->received.config, GN_CONF_NETWORK));
    (void)snprintf(question, sizeof question, "Leave the network '%s' (%s), and join %s's network '%s' (%s)?", from,
                   p->own.key_len ? "with a key" : "no key", p->peer_name, to,
                   p->received.key_len ? "with a key" : "no key");
    const bool is_new_key =
        p->own.key_len > 0 && p->received.key_len > 0 && strcmp(from, to) == 0 &&
        (p->own.key_len != p->received.key_len || sodium_memcmp(p->own.key, p->received.key, p->own.key_len) != 0);
    if (is_new_key)
        (void)snprintf(question, sizeof question, "Replace this node's key of the network '%s' with %s's key?", from,
                       p->peer_name);
    if (gn_supervisor_can_ask(p->temp.cli))
        return gn_temp_node_ask(&p->temp, question);
    if (is_new_key)
        return gn_cli_fail(GN_EXIT_REFUSED,
                           "%s has a different key for the network '%s'. Nothing was changed. To replace this node's "
                           "key, pass --replace",
                           p->peer_name, from);
    return gn_cli_fail(GN_EXIT_REFUSED,
                       "this node is set up for the network '%s', and %s is in another one. Nothing was changed. To "
                       "switch networks, pass --replace",
                       from, p->peer_name);
}

/* Makes the running node use the new settings, unless its command-line options override them. */
static int update_running_node(struct pairing *p)
{
    static const enum gn_config_key keys[] = {GN_CONF_NETWORK, GN_CONF_NETWORK_KEY, GN_CONF_NETWORK_HIDDEN,
                                              GN_CONF_BOOTSTRAP, GN_CONF_PUBLIC};
    struct gn_rpc_request reload = {.method = "POST", .target = "/v1/config/reload"};
    if (p->leaves_private)
        return GN_EXIT_DONE;
    if (!p->has_switched)
        return gn_cli_request(p->temp.cli, &reload, GN_SECONDS(10), NULL, NULL);
    for (size_t i = 0; i < GN_ARRAY_LEN(keys); i++)
        p->needs_restart = p->needs_restart || p->temp.user.config.values[keys[i]].source == GN_CONF_FROM_FLAG;
    /* A hidden network would refuse to start with the option --mainline on. */
    p->needs_restart = p->needs_restart || (gn_config_bool(&p->received.config, GN_CONF_NETWORK_HIDDEN) &&
                                            p->temp.user.config.values[GN_CONF_MAINLINE].source == GN_CONF_FROM_FLAG);
    /* The supervisor may be the node itself, whose restart would end this command. */
    p->defers_restart = !p->needs_restart && gn_supervisor_is_present(p->temp.cli);
    return p->needs_restart || p->defers_restart ? GN_EXIT_DONE : gn_own_node_restart(p->temp.cli);
}

static int join_peer(struct pairing *p)
{
    char why[GN_WHY_MAX];
    bool changed = false;
    struct gn_cli *cli = p->temp.cli;
    if (!p->temp.uses_mainline)
        p->temp.lobby = gn_lobby_proxy_new(p->temp.node, p->temp.rendezvous, &p->temp.settings, NULL);
    int code = gn_temp_node_connect(&p->temp);
    if (!code)
        code = send_card(p);
    if (!code)
        code = receive_card(p);
    p->has_switched = !code && !gn_pairing_is_same_network(&p->own, &p->received);
    if (p->has_switched)
        code = confirm_switch(p);
    p->leaves_private = p->has_switched && p->received.key_len == 0 && gn_private_network_is_remembered(cli->data_dir);
    p->needs_restart = p->leaves_private && p->temp.user.is_running;
    if (!code)
        code = store_peer_name(p);
    if (!code)
        code = gn_join_write(cli, &changed, &p->received, p->has_switched);
    if (!code && p->has_switched && p->received.key_len > 0 &&
        gn_key_history_reinstate(why, cli->data_dir, gn_slice_of(p->received.key, p->received.key_len)))
        code = gn_cli_fail(GN_EXIT_FAILED, "%s", why);
    gn_temp_node_report(&p->temp, code);
    return !code && changed && p->temp.user.is_running ? update_running_node(p) : code;
}

/* ---- the command ---- */

static void print_paired(const struct pairing *p)
{
    char id[GN_ID_TEXT_LEN + 1U], network[128];
    const struct gn_cli *cli = p->temp.cli;
    gn_id_print(id, &p->peer);
    if (cli->json)
        (void)printf("{\"id\":\"%s\",\"name\":\"%s\",\"restart\":%s}\n", id, p->peer_name,
                     (gn_supervisor_is_present(cli) ? p->defers_restart : p->needs_restart) ? "true" : "false");
    else
        (void)printf("%s  %s\n", id, p->peer_name);
    gn_cli_say(cli, "paired with %s", p->peer_name);
    if (!p->has_switched)
        return;
    gn_cli_sanitize(network, sizeof network, gn_config_text(&p->received.config, GN_CONF_NETWORK));
    const char *stop =
        gn_datadir_is_embedded(cli->data_dir) ? "end the program that embeds the node" : "run 'ghostnet stop'";
    if (p->leaves_private)
        gn_cli_say(cli,
                   "the network '%s' is saved in the settings, but it has no key. To leave the private network and "
                   "delete its DHT records, %s%s'ghostnet run --no-network-key' once",
                   network, p->needs_restart ? stop : "", p->needs_restart ? ", and then run " : "run ");
    else if (p->needs_restart)
        gn_cli_say(cli,
                   "the network '%s' is saved in the settings, but the running node is still in its old network. To "
                   "change the network, %s, and then run 'ghostnet run' without network or bootstrap options",
                   network, stop);
    else if (p->defers_restart)
        gn_cli_say(cli, "the network '%s' is saved in the settings, and the node joins it when it restarts", network);
    else if (p->temp.user.is_running)
        gn_cli_say(cli, "the node has restarted in the network '%s'", network);
    else
        gn_cli_say(cli, "the network '%s' is saved in the settings", network);
}

static void warn_if_lan_only(const struct pairing *p)
{
    const struct gn_config *user = &p->temp.user.config,
                           *shared = p->temp.is_host ? &p->own.config : &p->received.config;
    if (!p->temp.uses_mainline && !gn_config_uses_mainline(user) && !gn_config_bool(shared, GN_CONF_NETWORK_HIDDEN) &&
        !gn_temp_node_has_public_server(&p->temp, shared) &&
        (p->has_switched || !gn_temp_node_has_public_server(&p->temp, user)))
        gn_cli_say(p->temp.cli,
                   "warning: %s is reachable only in this LAN. To reach it away from home, run 'ghostnet config set "
                   "mainline on' on both devices, which publishes their addresses in the BitTorrent DHT",
                   p->peer_name);
}

static void print_next_steps(const struct gn_cli *cli, const char *peer_name)
{
    gn_cli_say(cli, "To keep this device's node running, run 'ghostnet autostart on'. On a server, add --boot");
    if (gn_cli_is_brief(cli, stderr))
        return;
    gn_cli_say(cli, "To sync a folder, run 'ghostnet folder add DIR', and then 'ghostnet folder offer DIR %s --write'",
               peer_name);
    gn_cli_say(cli, "To let %s reach this device's ssh, run 'ghostnet expose ssh 22 --allow %s'", peer_name, peer_name);
    gn_cli_say(cli, "If you have more devices, pair each of them with both of these");
}

static int cmd_pair(struct gn_cli *cli)
{
    char why[GN_WHY_MAX];
    struct gn_code entered;
    struct pairing p = {.temp = {.cli = cli, .purpose = GN_CODE_PAIR, .peer_role = "the other machine"}};
    const bool joins = gn_cli_value(cli, "join") || cli->args_len > 0;
    int code = gn_cli_require_data_dir(cli);
    if (!code)
        code = choose_own_name(&p);
    if (!code && joins)
        code = gn_temp_node_read_code(&entered, cli);
    if (!code)
        code = gn_own_node_identity(&p.identity, cli);
    if (!code)
        code = gn_temp_node_open(&p.temp, joins ? &entered : NULL, NULL);
    if (!code && gn_pairing_load(&p.own, why, &p.temp.user.config))
        code = gn_cli_fail(GN_EXIT_FAILED, "%s", why);
    if (!code)
        code = joins ? join_peer(&p) : invite_peer(&p);
    if (!code) {
        print_paired(&p);
        warn_if_lan_only(&p);
    }
    gn_temp_node_close(&p.temp);
    gn_pairing_fini(&p.own);
    gn_pairing_fini(&p.received);
    gn_sodium_crypto_wipe(&p.identity);
    if (!code && p.temp.uses_mainline)
        code = gn_internet_offer_setting(cli, p.peer_name);
    if (!code && !gn_supervisor_is_present(cli))
        print_next_steps(cli, p.peer_name);
    return code;
}

static const struct gn_cli_option pair_options[] = {
    {"join", 0, NULL, "enter the code that the other machine has printed"},
    {"name", 0, "NAME", "the name to suggest for this machine (default: its host name)"},
    {"replace", 0, NULL, "when joining: leave a network that is already configured without asking"},
    {"internet", 0, NULL, "print a longer code that works across the Internet, through the BitTorrent Mainline DHT"},
    {"yes", 'y', NULL, "with a code for the Internet: save 'mainline = on' and --mainline-bootstrap without asking"},
    GN_TEMP_NODE_OPTIONS,
    GN_SUPERVISOR_OPTION,
    {0},
};

const struct gn_cli_command gn_cli_cmd_pair = {
    .name = "pair",
    .args = "[CODE]",
    .summary = "introduce two machines with a short code",
    .help = "Run 'ghostnet pair' on a machine of your network, and enter its code in 'ghostnet pair --join' on the\n"
            "new machine. Each side stores the other's id under a name. The joining side also saves the network's\n"
            "name, key and bootstrap nodes in its settings. Pairing gives no access to services or files,\n"
            "but each side accepts a new network key from the other ('ghostnet network rotate-key').\n"
            "The nodes need not be running. The commands find each other in one LAN, with --internet, or with\n"
            "--via through a public node of your network or of the default network.\n"
            "Anyone who has the code can join your network, so pass it on privately.\n\n"
            "To sync a folder, run 'ghostnet folder add DIR', and then 'ghostnet folder offer DIR DEVICE --write'.\n"
            "To let a device reach this device's ssh, run 'ghostnet expose ssh 22 --allow DEVICE'.\n"
            "If you have more devices, pair each of them with all others.",
    .options = pair_options,
    .args_max = 6,
    .run = cmd_pair,
};
