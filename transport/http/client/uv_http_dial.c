/* transport/http/client/uv_http_dial.c - resolves a host name and races connections to its addresses (RFC 8305). */
#include <stdio.h>
#include <string.h>
#include <sys/un.h>

#include "base/check.h"
#include "transport/http/client/uv_http_state.h"
#include "transport/http/uv_http_socket.h"

#define ADDRS_MAX 64U /* Maximum number of resolver results to consider. */

/* ---- Sockets ---- */

static void on_socket_closed(uv_handle_t *handle)
{
    struct gn_http_socket *s = handle->data;
    struct gn_http_link *l = s->link;
    gn_alloc_free(l->client->config.alloc, s);
    l->on_dial(l, GN_HTTP_DIAL_RELEASED, "");
}

void gn_http_dial_close_socket(struct gn_http_socket *s)
{
    gn_list_remove(&s->node);
    uv_close(&s->u.handle, on_socket_closed);
}

void gn_http_dial_close_tries(struct gn_http_link *l)
{
    GN_LIST_FOR_SAFE (node, after, &l->tries)
        gn_http_dial_close_socket(GN_CONTAINER_OF(node, struct gn_http_socket, node));
    if (l->lookup)
        gn_http_lookup_abandon(l->lookup); /* on_lookup still runs, and ignores the result. */
}

static enum gn_err dial_error_of(int status)
{
    enum gn_err err = gn_uv_http_socket_err(status);
    bool no_server = err == GN_E_NOT_FOUND || err == GN_E_REFUSED || err == GN_E_TIMEOUT || err == GN_E_CLOSED ||
                     err == GN_E_INVALID;
    return no_server ? GN_E_UNREACHABLE : err;
}

static void dial_due_addrs(struct gn_http_link *l);

static void on_connect(uv_connect_t *req, int status)
{
    struct gn_http_socket *s = GN_CONTAINER_OF(req, struct gn_http_socket, connect);
    struct gn_http_link *l = s->link;
    if (status == UV_ECANCELED || l->state != GN_HTTP_LINK_DIALING)
        return;
    if (status != 0) {
        l->last_rc = status;
        l->last_err = dial_error_of(status);
        gn_http_dial_close_socket(s);
        gn_eyeballs_fail(&l->eyeballs, gn_http_turns_now(&l->client->turns));
        dial_due_addrs(l);
        return;
    }
    gn_list_remove(&s->node);
    gn_http_dial_close_tries(l);
    l->origin->good = s->addr;
    l->socket = s;
    l->on_dial(l, GN_HTTP_DIAL_CONNECTED, "");
}

static struct gn_http_socket *new_socket(struct gn_http_link *l)
{
    struct gn_http_socket *s = gn_alloc_zeroed(l->client->config.alloc, 1, sizeof *s);
    if (!s)
        return NULL;
    uv_loop_t *loop = l->client->config.loop;
    int rc = l->origin->is_unix ? uv_pipe_init(loop, &s->u.pipe, 0) : uv_tcp_init(loop, &s->u.tcp);
    if (rc != 0) {
        gn_alloc_free(l->client->config.alloc, s);
        return NULL;
    }
    s->link = l;
    s->u.handle.data = s;
    l->handles++;
    gn_list_push_back(&l->tries, &s->node);
    return s;
}

static int connect_socket(struct gn_http_socket *s, const struct gn_addr *addr)
{
    struct sockaddr_storage sys;
    s->addr = *addr;
    gn_uv_http_socket_to_sys(&sys, addr);
    (void)uv_tcp_nodelay(&s->u.tcp, 1);
    return uv_tcp_connect(&s->connect, &s->u.tcp, (const struct sockaddr *)&sys, on_connect);
}

static void report_dial_failure(struct gn_http_link *l)
{
    const struct gn_proxy_rule *proxy = l->origin->proxy;
    const bool has_code = l->last_err == GN_E_UNREACHABLE && l->last_rc != 0;
    char why[GN_HTTP_WHY_MAX];
    if (l->lookup)
        (void)snprintf(why, sizeof why, "%s%.100s: the name lookup timed out", proxy ? "the proxy " : "",
                       proxy ? proxy->host : l->origin->host);
    else if (proxy)
        (void)snprintf(why, sizeof why, "cannot connect to the proxy %.100s, port %u: %.80s", proxy->host, proxy->port,
                       has_code ? uv_strerror(l->last_rc) : gn_err_text(l->last_err));
    else if (has_code)
        (void)snprintf(why, sizeof why, "cannot connect to %.100s: %.50s", l->origin->name, uv_strerror(l->last_rc));
    else
        (void)snprintf(why, sizeof why, "%.100s: %s", l->origin->name, gn_err_text(l->last_err));
    l->on_dial(l, GN_HTTP_DIAL_FAILED, why);
}

/* Starts the connection attempts that are due, and sets the timer for the next attempt. */
static void dial_due_addrs(struct gn_http_link *l)
{
    struct gn_http_client *c = l->client;
    const struct gn_addr *addr;
    gn_time_us now = gn_http_turns_now(&c->turns);
    while ((addr = gn_eyeballs_next(&l->eyeballs, now)) != NULL) {
        struct gn_http_socket *s = new_socket(l);
        int rc = s ? connect_socket(s, addr) : UV_ENOMEM;
        if (rc == 0)
            continue;
        l->last_rc = rc;
        l->last_err = dial_error_of(rc);
        if (s)
            gn_http_dial_close_socket(s);
        gn_eyeballs_fail(&l->eyeballs, now);
    }
    if (gn_eyeballs_is_over(&l->eyeballs)) {
        report_dial_failure(l);
        return;
    }
    gn_time_us next = gn_eyeballs_deadline(&l->eyeballs);
    gn_http_turns_set(&c->turns, &l->timer, next < l->give_up_at ? next : l->give_up_at);
}

void gn_http_dial_on_timer(struct gn_http_link *l)
{
    if (gn_http_turns_now(&l->client->turns) < l->give_up_at) {
        dial_due_addrs(l);
        return;
    }
    l->last_err = GN_E_TIMEOUT;
    report_dial_failure(l);
}

/* ---- Name resolution ---- */

struct gn_http_name *gn_http_dial_name(const struct gn_http_client *c, const char *host)
{
    GN_LIST_FOR (node, &c->names) {
        struct gn_http_name *n = GN_CONTAINER_OF(node, struct gn_http_name, node);
        if (strcmp(n->host, host) == 0)
            return n;
    }
    return NULL;
}

static const char *host_of(const struct gn_http_link *l)
{
    return l->origin->proxy ? l->origin->proxy->host : l->origin->host;
}

static uint16_t port_of(const struct gn_http_link *l)
{
    if (l->is_quic && l->origin->quic_port)
        return l->origin->quic_port;
    return l->origin->proxy ? l->origin->proxy->port : l->origin->port;
}

static void dial_addrs(struct gn_http_link *l, struct gn_addr *addrs, size_t len)
{
    for (size_t i = 0; i < len; i++)
        addrs[i].port = port_of(l);
    l->last_err = GN_E_UNREACHABLE;
    gn_eyeballs_init(&l->eyeballs, addrs, len, &l->origin->good);
    if (l->is_quic)
        l->on_dial(l, GN_HTTP_DIAL_FOUND, "");
    else
        dial_due_addrs(l);
}

static void on_lookup(void *data, const struct addrinfo *info, int status)
{
    struct gn_http_link *l = data;
    struct gn_addr addrs[ADDRS_MAX];
    char why[GN_HTTP_WHY_MAX];
    size_t len = 0;
    l->lookup = NULL;
    for (const struct addrinfo *i = info; i && len < ADDRS_MAX; i = i->ai_next) {
        struct sockaddr_storage sys = {0};
        memcpy(&sys, i->ai_addr, i->ai_addrlen);
        gn_uv_http_socket_from_sys(&addrs[len], &sys);
        len += addrs[len].family != GN_ADDR_NONE;
    }
    if (l->state == GN_HTTP_LINK_DIALING && len > 0) {
        dial_addrs(l, addrs, len);
    } else if (l->state == GN_HTTP_LINK_DIALING) {
        (void)snprintf(why, sizeof why, "%s%.100s: %s", l->origin->proxy ? "the proxy " : "", host_of(l),
                       info ? "the host name has no address" : gai_strerror(status));
        l->last_err = GN_E_UNREACHABLE;
        l->on_dial(l, GN_HTTP_DIAL_FAILED, why);
    }
    l->on_dial(l, GN_HTTP_DIAL_RELEASED, "");
}

static enum gn_err look_up_host(struct gn_http_link *l)
{
    const enum gn_err err =
        gn_http_lookup_start(&l->lookup, &l->client->resolver, l->client->config.loop, host_of(l), on_lookup, l);
    if (err)
        return err;
    l->handles++;
    gn_http_turns_set(&l->client->turns, &l->timer, l->give_up_at);
    return GN_OK;
}

static enum gn_err dial_unix(struct gn_http_link *l)
{
    size_t len = strlen(l->origin->host);
    if (len >= sizeof((struct sockaddr_un *)NULL)->sun_path)
        return GN_E_INVALID;
    struct gn_http_socket *s = new_socket(l);
    if (!s)
        return GN_E_NO_MEMORY;
    l->eyeballs = (struct gn_eyeballs){.len = 1, .tried = 1};
    gn_http_turns_set(&l->client->turns, &l->timer, l->give_up_at);
    uv_pipe_connect(&s->connect, &s->u.pipe, l->origin->host, on_connect);
    return GN_OK;
}

/* Returns true for "localhost" and its subdomains, which are never sent to a resolver (RFC 6761 section 6.3). */
static bool is_localhost(const char *host)
{
    static const char name[] = "localhost";
    size_t len = strlen(host), own = sizeof name - 1;
    return len >= own && strcmp(host + len - own, name) == 0 && (len == own || host[len - own - 1] == '.');
}

/* Fills `out` with the host's addresses if no DNS lookup is needed. That is the case for localhost, an IP address,
 * or a host whose addresses the application has set. Returns the number of addresses, or 0 if a lookup is needed. */
static size_t known_addrs(struct gn_addr out[GN_EYEBALLS_MAX], const struct gn_http_link *l)
{
    static const struct gn_addr loopback[] = {{.family = GN_ADDR_V6, .ip = {[15] = 1}},
                                              {.family = GN_ADDR_V4, .ip = {127, 0, 0, 1}}};
    const char *host = host_of(l);
    const struct gn_http_name *name = gn_http_dial_name(l->client, host);
    char text[GN_URL_HOST_MAX + 8];
    if (name) {
        memcpy(out, name->addrs, name->len * sizeof *out);
        return name->len;
    }
    if (is_localhost(host)) {
        memcpy(out, loopback, sizeof loopback);
        return GN_ARRAY_LEN(loopback);
    }
    bool six = strchr(host, ':') != NULL;
    int n = snprintf(text, sizeof text, "%s%s%s:1", six ? "[" : "", host, six ? "]" : "");
    return gn_addr_parse(&out[0], text, (size_t)n) ? 0 : 1;
}

enum gn_err gn_http_dial(struct gn_http_link *l)
{
    struct gn_addr addrs[GN_EYEBALLS_MAX];
    l->give_up_at = gn_time_add(gn_http_turns_now(&l->client->turns), l->client->config.connect_timeout_us);
    if (l->origin->is_unix)
        return dial_unix(l);
    size_t len = known_addrs(addrs, l);
    if (len == 0)
        return look_up_host(l);
    dial_addrs(l, addrs, len);
    return GN_OK;
}
