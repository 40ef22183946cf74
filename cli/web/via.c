/* cli/web/via.c - finds a web gateway, proves the user's right to use it, and keeps a link registered there. */
#include "cli/web/via.h"

#include <sodium.h>
#include <stdlib.h>

#include "base/os_clock.h"
#include "cli/code/temp_node.h"
#include "node/gateway/messages.h"
#include "node/streams/streams.h"

#define CONTACT_TIMEOUT GN_SECONDS(15)
#define SILENCE_TIMEOUT (10U * GN_GATEWAY_HEARTBEAT)
#define REDIAL_DELAY GN_SECONDS(1)

static_assert(GN_WEB_TOKEN_LEN == GN_GATEWAY_SECRET_LEN, "the gateway finds a link by its secret");

struct gn_web_via {
    struct gn_temp_node temp;
    const char *typed; /* The gateway's host name and port, or NULL if `remote` was known from the start. */
    struct gn_service_remote remote;
    struct gn_sodium_identity owner; /* The identity of the user's data folder. Unused with a ticket. */
    struct gn_gateway_registration registration;
    char origin[GN_GATEWAY_ORIGIN_MAX];
    struct gn_bridge *stream; /* NULL between two attempts. */
    uint8_t input[GN_GATEWAY_REPLY_MAX];
    size_t input_len;
    gn_time_us changed_at; /* The time at which the stream was opened, last received data, or ended. */
    bool is_resolving, is_registered, is_busy;
    bool is_denied;     /* The gateway runs, but has refused the owner. */
    bool has_redialled; /* The running or last attempt has not registered the link. */
    bool is_reported;   /* The user has been notified that the link is down. */
    enum gn_err err;    /* The reason why the last attempt has ended. */
    char why[GN_BRIDGE_WHY_MAX];
    void (*on_delivered)(void *data, uint64_t request); /* May be NULL. */
    void *data;
};

/* ---- Starting ---- */

static int parse_gateway(struct gn_web_via *v, const char *text)
{
    char why[GN_SPEC_WHY_MAX], ticket[GN_SPEC_TICKET_MAX];
    const bool is_file = strncmp(text, GN_SPEC_FILE_PREFIX, strlen(GN_SPEC_FILE_PREFIX)) == 0;
    const bool is_ticket = is_file || strncmp(text, GN_SPEC_TICKET_PREFIX, strlen(GN_SPEC_TICKET_PREFIX)) == 0;
    if (strstr(text, "://"))
        return gn_cli_fail(GN_EXIT_USAGE, "invalid --via: expected the gateway node's ID@HOST:PORT with its UDP port, "
                                          "or a ticket, but got a URL");
    enum gn_err err = is_file ? gn_spec_read_ticket(ticket, why, text + strlen(GN_SPEC_FILE_PREFIX)) : GN_OK;
    if (!err)
        err = gn_spec_remote(&v->remote, why, gn_slice_str(is_file ? ticket : text), gn_slice_str(GN_GATEWAY_SERVICE));
    sodium_memzero(ticket, sizeof ticket);
    if (err && is_ticket)
        return gn_cli_fail(GN_EXIT_USAGE, "invalid --via: %s", why);
    v->typed = err ? text : NULL;
    return GN_EXIT_DONE;
}

static int load_owner(struct gn_web_via *v, const struct gn_cli *cli)
{
    char why[GN_DATADIR_WHY_MAX];
    uint8_t seed[32];
    const enum gn_err err = cli->data_dir[0] ? gn_datadir_read_identity(seed, why, cli->data_dir) : GN_E_NOT_FOUND;
    if (!err)
        gn_sodium_crypto_identity(&v->owner, seed);
    sodium_memzero(seed, sizeof seed);
    if (err == GN_E_NOT_FOUND)
        return gn_cli_fail(GN_EXIT_REFUSED, "cannot use the gateway, because the data folder has no identity. Pass a "
                                            "ticket of the gateway to --via, or start 'ghostnet run' once");
    return err ? gn_cli_fail(GN_EXIT_FAILED, "%s", why) : GN_EXIT_DONE;
}

/* Starts the node. A host name in --via also becomes the node's bootstrap address, but the other forms do not. */
static int start_via_node(struct gn_web_via *v, struct gn_cli *cli, size_t option)
{
    static const struct gn_cli_option hidden = {.name = "gateway"};
    const struct gn_cli_option *via = cli->given[option].option;
    cli->given[option].option = v->typed ? via : &hidden;
    const int code = gn_temp_node_open(&v->temp, NULL, NULL);
    cli->given[option].option = via;
    return code;
}

int gn_web_via_open(struct gn_web_via **out, uv_loop_t **loop, struct gn_cli *cli)
{
    size_t option = 0, count = 0;
    struct gn_web_via *v = *out = calloc(1, sizeof *v);
    if (!v)
        return gn_cli_fail(GN_EXIT_FAILED, "out of memory");
    v->temp = (struct gn_temp_node){.cli = cli, .purpose = GN_CODE_SEND, .has_no_code = true};
    for (size_t i = 0; i < cli->given_len; i++) {
        const bool is_via = strcmp(cli->given[i].option->name, "via") == 0;
        option = is_via ? i : option;
        count += is_via;
    }
    int code = count > 1 ? gn_cli_fail(GN_EXIT_USAGE, "--web can use only one gateway, but --via is repeated")
                         : parse_gateway(v, cli->given[option].value);
    if (!code && !v->remote.has_key)
        code = load_owner(v, cli);
    code = code ? code : start_via_node(v, cli, option);
    if (!code)
        *loop = &v->temp.node->loop;
    return code;
}

/* ---- The stream to the gateway ---- */

static void handle_reply(struct gn_web_via *v, const struct gn_gateway_reply *reply)
{
    if (reply->type == GN_GATEWAY_DELIVERED) {
        if (v->on_delivered)
            v->on_delivered(v->data, reply->request);
        return;
    }
    v->is_busy = reply->type == GN_GATEWAY_BUSY;
    v->is_denied = reply->type == GN_GATEWAY_DENIED;
    if (v->is_denied) {
        gn_bridge_abort(v->stream, GN_E_REFUSED, "access denied");
    } else if (reply->type == GN_GATEWAY_FULL) {
        gn_bridge_abort(v->stream, GN_E_FULL, "the gateway has too many links");
    } else if (reply->type == GN_GATEWAY_REGISTERED && v->origin[0] && strcmp(v->origin, reply->origin) != 0) {
        gn_bridge_abort(v->stream, GN_E_CONFLICT, "the gateway's URL has changed");
    } else if (reply->type == GN_GATEWAY_REGISTERED) {
        memcpy(v->origin, reply->origin, sizeof v->origin);
        v->is_registered = true;
    }
}

static size_t on_gateway_input(void *end, struct gn_slice data)
{
    struct gn_web_via *v = end;
    struct gn_gateway_reply reply;
    size_t len = 0;
    v->changed_at = gn_os_clock_now();
    for (size_t i = 0; i < data.len && !v->stream->ended; i++) {
        v->input[v->input_len++] = data.data[i];
        const enum gn_err err = gn_gateway_reply_decode(&reply, &len, gn_slice_of(v->input, v->input_len));
        if (err == GN_E_AGAIN)
            continue;
        v->input_len = 0;
        if (err)
            gn_bridge_abort(v->stream, err, "the gateway sent an invalid message");
        else
            handle_reply(v, &reply);
    }
    return data.len;
}

static bool on_gateway_finished(void *end)
{
    gn_bridge_abort(((struct gn_web_via *)end)->stream, GN_E_CLOSED, "the gateway has closed the link");
    return true;
}

static void on_gateway_resumed(void *end)
{
    (void)end; /* The registration is the only message, and it is sent with the request. */
}

static void on_gateway_closed(void *end, const struct gn_bridge *b)
{
    struct gn_web_via *v = end;
    v->stream = NULL;
    v->is_registered = v->is_busy = false;
    v->changed_at = gn_os_clock_now();
    v->err = b->err;
    memcpy(v->why, b->why, sizeof v->why);
}

static void dial_gateway(struct gn_web_via *v)
{
    static const struct gn_bridge_end ops = {.write = on_gateway_input,
                                             .finish = on_gateway_finished,
                                             .resume = on_gateway_resumed,
                                             .closed = on_gateway_closed};
    uint8_t bytes[GN_GATEWAY_REGISTRATION_BYTES];
    v->input_len = 0;
    v->is_denied = false;
    v->changed_at = gn_os_clock_now();
    v->err = gn_bridge_dial(&v->temp.node->streams->bridges, &v->stream, &v->remote, NULL);
    (void)snprintf(v->why, sizeof v->why, "%s", gn_err_text(v->err));
    if (v->err)
        return;
    gn_bridge_attach(v->stream, &ops, v);
    gn_gateway_registration_encode(bytes, &v->registration);
    gn_bridge_send(v->stream, gn_slice_of(bytes, sizeof bytes), false);
}

static int fail_registration(const struct gn_web_via *v)
{
    char id[GN_ID_TEXT_LEN + 1];
    gn_id_print(id, &v->owner.id);
    if (v->err == GN_E_REFUSED && v->remote.has_key)
        return gn_cli_fail(GN_EXIT_REFUSED,
                           "the gateway refuses the ticket, which was revoked or has expired, or the gateway is off");
    if (v->is_denied)
        return gn_cli_fail(GN_EXIT_REFUSED,
                           "the gateway does not allow this data folder's identity. Ask its operator for a ticket, or "
                           "to add 'allow = %s' to the section [web]",
                           id);
    if (v->err == GN_E_REFUSED || v->err == GN_E_UNSUPPORTED)
        return gn_cli_fail(GN_EXIT_REFUSED, "the node in --via runs no web gateway");
    if (v->err == GN_E_UNREACHABLE || v->err == GN_E_TIMEOUT)
        return gn_cli_fail(
            GN_EXIT_TIMEOUT,
            "cannot reach the gateway's node in the network '%s'. Check that --via has the node's UDP port. A node in "
            "a private network responds only if you pass the same --network and --network-key",
            gn_config_text(&v->temp.settings, GN_CONF_NETWORK));
    return gn_cli_fail(v->err == GN_E_FULL ? GN_EXIT_REFUSED : GN_EXIT_FAILED, "cannot use the gateway: %s", v->why);
}

static void on_gateway_found(void *data, enum gn_err err, const struct gn_contact *peer, gn_time_us rtt_us)
{
    struct gn_web_via *v = data;
    (void)rtt_us;
    v->is_resolving = false;
    v->err = err;
    (void)snprintf(v->why, sizeof v->why, "%s", err == GN_E_NOT_FOUND ? "its host name is unknown" : gn_err_text(err));
    if (!err)
        v->remote = (struct gn_service_remote){
            .peer = peer->id, .name = GN_GATEWAY_SERVICE, .hints = {peer->addr}, .hints_len = 1};
}

static int find_gateway(struct gn_web_via *v)
{
    int code = GN_EXIT_DONE;
    v->is_resolving = true;
    const enum gn_err err = gn_bootstrap_peer(v->temp.node->bootstrap, v->typed, CONTACT_TIMEOUT, on_gateway_found, v);
    if (err)
        on_gateway_found(v, err, NULL, 0);
    while (!code && v->is_resolving)
        code = gn_temp_node_step(&v->temp);
    return code ? code : v->err ? fail_registration(v) : GN_EXIT_DONE;
}

/* Offers the web server as a service that only the gateway may use. */
static int expose_server(struct gn_web_via *v, struct gn_uv_http_server *server)
{
    char why[GN_SPEC_WHY_MAX];
    const struct gn_addr loopback = {.family = GN_ADDR_V4, .ip = {127, 0, 0, 1}};
    struct gn_service_spec spec = {.name = GN_GATEWAY_SITE_SERVICE, .allow = {v->remote.peer}, .allow_len = 1};
    struct gn_service *service = NULL;
    enum gn_err err = gn_uv_http_server_listen_tcp(server, &spec.target.addr, &loopback);
    err = err ? err : gn_services_add(&v->temp.node->streams->services, &service, why, &spec);
    return err ? gn_cli_fail(GN_EXIT_FAILED, "cannot start the web server: %s", gn_err_text(err)) : GN_EXIT_DONE;
}

int gn_web_via_register(struct gn_web_via *v, char origin[GN_WEB_ORIGIN_MAX], struct gn_uv_http_server *server,
                        const char *secret)
{
    int code = v->typed ? find_gateway(v) : GN_EXIT_DONE;
    code = code ? code : expose_server(v, server);
    if (code)
        return code;
    memcpy(v->registration.secret, secret, sizeof v->registration.secret);
    if (!v->remote.has_key)
        gn_gateway_registration_sign(&v->registration, &v->owner, gn_host_id(v->temp.node->host), &v->remote.peer);
    sodium_memzero(v->owner.secret, sizeof v->owner.secret);
    dial_gateway(v);
    const gn_time_us timeout = v->temp.cli->timeout_us && v->temp.cli->timeout_us < SILENCE_TIMEOUT
                                   ? v->temp.cli->timeout_us
                                   : SILENCE_TIMEOUT;
    for (const gn_time_us began = gn_os_clock_now(); !code && v->stream && !v->is_registered;) {
        if (gn_os_clock_now() - began > timeout)
            gn_bridge_abort(v->stream, GN_E_TIMEOUT, "the gateway does not respond");
        code = gn_temp_node_step(&v->temp);
    }
    (void)snprintf(origin, GN_WEB_ORIGIN_MAX, "%s", v->origin);
    return code ? code : v->is_registered ? GN_EXIT_DONE : fail_registration(v);
}

enum gn_web_via_state gn_web_via_poll(struct gn_web_via *v, struct gn_progress *bar)
{
    const gn_time_us elapsed = gn_os_clock_now() - v->changed_at;
    if (v->temp.interrupted)
        return GN_WEB_VIA_INTERRUPTED;
    if (v->is_reported == v->is_registered) {
        v->is_reported = !v->is_registered;
        gn_progress_end(bar);
        gn_cli_say(v->temp.cli, "%s",
                   v->is_registered ? "the link works again"
                                    : "the gateway has dropped the link. Registering it again");
    }
    /* Only a new attempt shows whether the end of a working link was a refusal. */
    if (!v->stream && v->has_redialled && (v->err == GN_E_REFUSED || v->err == GN_E_CONFLICT)) {
        gn_progress_end(bar);
        (void)fail_registration(v);
        return GN_WEB_VIA_REFUSED;
    }
    v->has_redialled = v->has_redialled && !v->is_registered;
    if (v->stream && elapsed > SILENCE_TIMEOUT) {
        gn_bridge_abort(v->stream, GN_E_TIMEOUT, "the gateway does not respond");
    } else if (!v->stream && elapsed > REDIAL_DELAY) {
        v->has_redialled = true;
        dial_gateway(v);
    }
    return v->is_busy ? GN_WEB_VIA_BUSY : GN_WEB_VIA_IDLE;
}

void gn_web_via_watch(struct gn_web_via *v, void (*on_delivered)(void *data, uint64_t request), void *data)
{
    v->on_delivered = on_delivered;
    v->data = data;
}

void gn_web_via_close(struct gn_web_via *v)
{
    if (!v)
        return;
    gn_temp_node_close(&v->temp);
    sodium_memzero(v, sizeof *v);
    free(v);
}
