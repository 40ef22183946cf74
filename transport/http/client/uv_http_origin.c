/* transport/http/client/uv_http_origin.c - an origin's connection pool and its queue of waiting requests. */
#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "transport/http/client/rules/pool.h"
#include "transport/http/client/uv_http_state.h"
#include "transport/http/uri.h"

#define ORIGINS_MAX 1024U
#define BACKOFF_FIRST GN_SECONDS(1)
#define BACKOFF_MAX GN_MINUTES(1)
#define DIAL_PAUSE GN_SECONDS(1)

/* ---- Creation and destruction ---- */

static void free_origin(struct gn_http_origin *o)
{
    struct gn_http_client *c = o->client;
    gn_list_remove(&o->node);
    gn_list_remove(&o->turn.node);
    gn_http_turns_cancel(&c->turns, &o->again);
    c->origins_len--;
    gn_alloc_free(c->config.alloc, o->ticket);
    gn_alloc_free(c->config.alloc, o);
}

/* Removes the least recently used idle origin if the table of origins is full. Returns false if the table is full
 * and every origin is in use. */
static bool evict_unused_origin(struct gn_http_client *c)
{
    if (c->origins_len < ORIGINS_MAX)
        return true;
    GN_LIST_FOR (node, &c->origins) {
        struct gn_http_origin *o = GN_CONTAINER_OF(node, struct gn_http_origin, node);
        if (o->links_len == 0 && gn_list_is_empty(&o->detached) && o->transfers == 0) {
            free_origin(o);
            return true;
        }
    }
    return false;
}

static enum gn_err set_origin_addr(struct gn_http_origin *o, const struct gn_url *url)
{
    struct gn_slice host = url->host;
    size_t len = 0;
    o->secure = gn_url_is_secure(url);
    o->is_unix = url->scheme == GN_URL_UNIX;
    o->port = url->port;
    if (!o->is_unix && host.data[0] == '[')
        host = gn_slice_of(host.data + 1, host.len - 2);
    if (!o->is_unix) {
        memcpy(o->host, host.data, host.len);
        memcpy(o->tls_name, host.data, host.len - (host.data[host.len - 1] == '.'));
        return GN_OK;
    }
    return gn_uri_decode((uint8_t *)o->host, &len, sizeof o->host - 1, host, false);
}

static void run_origin_turn(struct gn_http_turn *t)
{
    gn_http_origin_pump(GN_CONTAINER_OF(t, struct gn_http_origin, turn));
}

static void on_dial_pause_over(struct gn_http_timer *t)
{
    gn_http_origin_pump(GN_CONTAINER_OF(t, struct gn_http_origin, again));
}

enum gn_err gn_http_origin_get(struct gn_http_origin **out, struct gn_http_client *c, const struct gn_url *url,
                               enum gn_http_version version, bool upgrade)
{
    char name[GN_URL_ORIGIN_MAX];
    struct gn_http_origin route = {.client = c};
    gn_http_proxy_choose(&route, url, upgrade);
    if (version == GN_HTTP_3 && (route.proxy || url->scheme == GN_URL_UNIX))
        return GN_E_UNSUPPORTED;
    gn_url_origin(name, url);
    *out = NULL;
    GN_LIST_FOR (node, &c->origins) {
        struct gn_http_origin *o = GN_CONTAINER_OF(node, struct gn_http_origin, node);
        if (o->version == version && o->tunnels == route.tunnels && strcmp(o->name, name) == 0) {
            gn_list_move_back(&c->origins, node);
            *out = o;
            return GN_OK;
        }
    }
    if (!evict_unused_origin(c))
        return GN_E_FULL;
    struct gn_http_origin *o = gn_alloc_zeroed(c->config.alloc, 1, sizeof *o);
    if (!o)
        return GN_E_NO_MEMORY;
    enum gn_err err = set_origin_addr(o, url);
    if (err) {
        gn_alloc_free(c->config.alloc, o);
        return err;
    }
    memcpy(o->name, name, sizeof name);
    o->client = c;
    o->turn.run = run_origin_turn;
    o->again.fire = on_dial_pause_over;
    o->proxy = route.proxy;
    o->tunnels = route.tunnels;
    o->version = version;
    gn_list_init(&o->links);
    gn_list_init(&o->detached);
    gn_list_init(&o->waiting);
    gn_breaker_init(&o->breaker, c->config.failures_max, BACKOFF_FIRST, BACKOFF_MAX);
    gn_list_push_back(&c->origins, &o->node);
    c->origins_len++;
    *out = o;
    return GN_OK;
}

void gn_http_origin_free_all(struct gn_http_client *c)
{
    GN_LIST_FOR_SAFE (node, after, &c->origins)
        free_origin(GN_CONTAINER_OF(node, struct gn_http_origin, node));
}

/* ---- Waiting requests ---- */

void gn_http_origin_wait(struct gn_http_origin *o, struct gn_http_waiter *w)
{
    gn_list_push_back(&o->waiting, &w->node);
    o->waiting_len++;
}

void gn_http_origin_unwait(struct gn_http_origin *o, struct gn_http_waiter *w)
{
    if (!gn_list_is_linked(&w->node))
        return;
    gn_list_remove(&w->node);
    o->waiting_len--;
}

enum gn_http_wait_stage gn_http_origin_stage(const struct gn_http_origin *o)
{
    enum gn_http_wait_stage stage = GN_HTTP_WAIT_QUEUE;
    GN_LIST_FOR (node, &o->links) {
        const struct gn_http_link *l = GN_CONTAINER_OF(node, struct gn_http_link, node);
        if (l->state == GN_HTTP_LINK_READY)
            return GN_HTTP_WAIT_QUEUE;
        stage = l->lookup ? GN_HTTP_WAIT_LOOKUP : GN_HTTP_WAIT_CONNECT;
    }
    return stage;
}

static struct gn_http_waiter *first_waiter(const struct gn_http_origin *o)
{
    struct gn_list_node *node = gn_list_first(&o->waiting);
    return node ? GN_CONTAINER_OF(node, struct gn_http_waiter, node) : NULL;
}

static void refuse_waiter(struct gn_http_origin *o, struct gn_http_waiter *w, enum gn_err err, const char *why)
{
    gn_http_origin_unwait(o, w);
    (void)w->on_turn(w, NULL, err, why);
}

static const struct gn_http_link *quic_link(const struct gn_http_origin *o)
{
    GN_LIST_FOR (node, &o->links) {
        const struct gn_http_link *l = GN_CONTAINER_OF(node, struct gn_http_link, node);
        if (l->is_quic)
            return l;
    }
    return NULL;
}

static struct gn_http_link *pick_link_for(const struct gn_http_origin *o, const struct gn_http_waiter *w)
{
    const gn_time_us now = gn_http_turns_now(&o->client->turns);
    struct gn_pool_link pair[2] = {{0}}; /* The best connection so far, and the next candidate. */
    struct gn_http_link *best = NULL;
    const struct gn_http_link *quic = quic_link(o);
    bool quic_takes =
        quic && quic->state == GN_HTTP_LINK_READY && !quic->dropped && quic->session->type->capacity(quic->session) > 0;
    GN_LIST_FOR (node, &o->links) {
        struct gn_http_link *l = GN_CONTAINER_OF(node, struct gn_http_link, node);
        bool ready = l->state == GN_HTTP_LINK_READY && !l->send_broken && !l->dropped && (l->is_quic || !quic_takes);
        pair[1] = (struct gn_pool_link){.busy = l->busy,
                                        .capacity = ready ? l->session->type->capacity(l->session) : 0,
                                        .heard_at = l->heard_at,
                                        .certain = l->version >= GN_HTTP_2 || !l->used};
        if (pair[1].capacity > 0 && gn_pool_pick(pair, GN_ARRAY_LEN(pair), w->risk, now) == 1) {
            pair[0] = pair[1];
            best = l;
        }
    }
    return best;
}

/* Returns the expected number of concurrent requests per connection. Before the first TLS handshake, HTTP/2 is
 * assumed, so that only one connection is opened. */
static size_t per_link(const struct gn_http_origin *o)
{
    uint32_t many = o->client->config.streams_max ? o->client->config.streams_max : 100;
    enum gn_http_version version = o->negotiated != GN_HTTP_ANY ? o->negotiated : o->version;
    if (version == GN_HTTP_ANY)
        version = o->secure ? GN_HTTP_2 : GN_HTTP_1;
    return version >= GN_HTTP_2 ? many : 1;
}

static size_t count_connecting(const struct gn_http_origin *o)
{
    size_t n = 0;
    GN_LIST_FOR (node, &o->links)
        n += GN_CONTAINER_OF(node, struct gn_http_link, node)->state < GN_HTTP_LINK_READY;
    return n;
}

static struct gn_http_link *idle_link(const struct gn_http_origin *o)
{
    GN_LIST_FOR (node, &o->links) {
        struct gn_http_link *l = GN_CONTAINER_OF(node, struct gn_http_link, node);
        if (l->state == GN_HTTP_LINK_READY && l->busy == 0)
            return l;
    }
    return NULL;
}

/* Returns true if links_max allows another connection. Otherwise returns false, and tries to free capacity by
 * closing an idle connection. Connections of other origins that have waiting requests are not closed. */
static bool may_connect(const struct gn_http_origin *o)
{
    struct gn_http_client *c = o->client;
    if (c->links_len - c->detached_len < c->config.links_max)
        return true;
    GN_LIST_FOR (node, &c->origins) {
        const struct gn_http_origin *other = GN_CONTAINER_OF(node, struct gn_http_origin, node);
        struct gn_http_link *l = other == o || other->waiting_len == 0 ? idle_link(other) : NULL;
        if (l) {
            gn_http_link_close(l, GN_E_CLOSED, "");
            return false; /* gn_http_origin_wake tries again once the idle connection has finished closing. */
        }
    }
    return false;
}

void gn_http_origin_wake(struct gn_http_client *c)
{
    if (c->links_len - c->detached_len + 1 < c->config.links_max)
        return;
    GN_LIST_FOR (node, &c->origins) {
        struct gn_http_origin *o = GN_CONTAINER_OF(node, struct gn_http_origin, node);
        if (o->waiting_len > 0)
            gn_http_turns_later(&c->turns, &o->turn);
    }
}

static void fail_origin(struct gn_http_origin *o, enum gn_err err, const char *why);
static void on_link(struct gn_http_link *l, enum gn_http_link_event event, enum gn_err err, const char *why);

/* Opens a QUIC connection if the server supports HTTP/3. Returns true if TCP connections should not be opened now. */
static bool open_quic(struct gn_http_origin *o)
{
    const struct gn_http_link *quic = quic_link(o);
    if (!quic && gn_http_quic_is_wanted(o) && may_connect(o)) {
        enum gn_err err = gn_http_quic_link(o, on_link);
        if (!err)
            o->quic_raced = false;
        else if (o->version == GN_HTTP_3)
            fail_origin(o, err, gn_err_text(err));
        quic = quic_link(o);
    }
    return o->version == GN_HTTP_3 || (quic && quic->state < GN_HTTP_LINK_READY && !o->quic_raced);
}

/* If the pool is full, returns an idle HTTP/1.1 connection that the first waiting request considers too risky to
 * reuse. Otherwise returns NULL. */
static struct gn_http_link *link_to_replace(const struct gn_http_origin *o)
{
    struct gn_http_link *l = o->links_len >= o->client->config.links_per_origin ? idle_link(o) : NULL;
    return l && l->version == GN_HTTP_1 && l->session->type->capacity(l->session) > 0 ? l : NULL;
}

/* Returns true if a connection is being established or is busy, so that a later event will advance the queue. */
static bool is_any_link_at_work(const struct gn_http_origin *o)
{
    GN_LIST_FOR (node, &o->links) {
        const struct gn_http_link *l = GN_CONTAINER_OF(node, struct gn_http_link, node);
        if (l->state < GN_HTTP_LINK_READY || l->busy > 0)
            return true;
    }
    return false;
}

static void open_links(struct gn_http_origin *o)
{
    if (open_quic(o))
        return;
    if (is_any_link_at_work(o) && gn_http_turns_now(&o->client->turns) < o->no_dial_until)
        return;
    struct gn_http_link *old = link_to_replace(o);
    if (old) {
        gn_http_link_close(old, GN_E_CLOSED, ""); /* Closing the link calls gn_http_origin_pump again. */
        return;
    }
    size_t more = gn_pool_more(o->waiting_len, count_connecting(o), o->links_len, o->client->config.links_per_origin,
                               per_link(o));
    for (; more > 0 && may_connect(o); more--) {
        enum gn_err err = gn_http_link_new(o, NULL, on_link);
        if (err) {
            fail_origin(o, err, gn_err_text(err));
            return;
        }
    }
}

/* Returns true if an idle connection must be replaced. When a server crashes, its kernel closes the TCP connections,
 * but a QUIC connection only becomes silent. */
static bool is_link_stale(const struct gn_http_link *l, const struct gn_http_waiter *w)
{
    if (!l->is_quic)
        return l->used && !gn_http_link_is_alive(l);
    return w->risk != GN_POOL_RISK_ANY &&
           gn_time_sub(gn_http_turns_now(&l->client->turns), l->heard_at) > GN_POOL_FRESH;
}

void gn_http_origin_pump(struct gn_http_origin *o)
{
    struct gn_http_waiter *w;
    while ((w = first_waiter(o)) != NULL) {
        struct gn_http_link *l = pick_link_for(o, w);
        if (!l)
            break;
        if (l->busy == 0 && is_link_stale(l, w)) {
            gn_http_link_close(l, GN_E_CLOSED, "");
            continue;
        }
        gn_http_origin_unwait(o, w);
        /* Try QUIC for later requests. A blocking client would leave that handshake unfinished between its calls. */
        if (w->on_turn(w, l, GN_OK, "") && !l->is_quic && !o->client->owns_loop)
            (void)open_quic(o);
    }
    if (o->waiting_len > 0)
        open_links(o);
}

/* Fails the waiting requests that allow only one attempt. Their callers can then try a different server instead of
 * waiting for this server, which refuses new connections. */
static void fail_single_try_waiters(struct gn_http_origin *o, enum gn_err err, const char *why)
{
    GN_LIST_FOR_SAFE (node, after, &o->waiting) {
        struct gn_http_waiter *w = GN_CONTAINER_OF(node, struct gn_http_waiter, node);
        if (w->single_try)
            refuse_waiter(o, w, err, why);
    }
}

void gn_http_origin_bad(struct gn_http_origin *o, gn_time_us started, const char *why)
{
    gn_breaker_bad(&o->breaker, &o->client->rng, started, gn_http_turns_now(&o->client->turns));
    (void)snprintf(o->last, sizeof o->last, "%.159s", why);
}

/* Handles a failed connection attempt. */
static void fail_origin(struct gn_http_origin *o, enum gn_err err, const char *why)
{
    struct gn_http_waiter *w;
    /* Process only the requests that are queued now. A request that is queued again during the loop waits for the
     * next connection attempt. */
    size_t n = o->waiting_len;
    if (is_any_link_at_work(o)) {
        o->no_dial_until =
            /* Use the existing connections for a while before dialing again. */
            gn_time_add(gn_http_turns_now(&o->client->turns), DIAL_PAUSE);
        gn_http_turns_set(&o->client->turns, &o->again, o->no_dial_until);
        gn_http_origin_pump(o);
        if (count_connecting(o) == 0)
            fail_single_try_waiters(o, err, why);
        return;
    }
    for (; n > 0 && (w = first_waiter(o)) != NULL; n--)
        refuse_waiter(o, w, err, why);
}

/* Returns true if the connection attempt `l` has probably timed out because the server pauses. The kernel of such a
 * server keeps the silent connection open, and accepts new connections until its backlog is full. */
static bool has_met_pause(const struct gn_http_link *l, enum gn_err err)
{
    if (err != GN_E_TIMEOUT || !l->origin->may_be_paused || l->is_quic)
        return false;
    GN_LIST_FOR (node, &l->origin->detached)
        if (GN_CONTAINER_OF(node, struct gn_http_link, node)->dropped)
            return true;
    return l->tls != NULL;
}

static void on_link(struct gn_http_link *l, enum gn_http_link_event event, enum gn_err err, const char *why)
{
    struct gn_http_origin *o = l->origin;
    bool failed = event == GN_HTTP_LINK_FAILED;
    o->client->counters.failures += failed;
    o->may_be_paused = o->may_be_paused || (l->ping_due_at <= gn_http_turns_now(&o->client->turns) &&
                                            (event == GN_HTTP_LINK_DETACHED || event == GN_HTTP_LINK_LOST));
    if (failed && l->is_quic)
        gn_http_quic_failed(o);
    if (failed && has_met_pause(l, err)) { /* The other requests wait until their own deadlines. */
        fail_single_try_waiters(o, err, why);
        gn_http_origin_pump(o);
    } else if (failed && (!l->is_quic || o->version == GN_HTTP_3)) {
        fail_origin(o, err, why);
    } else if (event == GN_HTTP_LINK_DETACHED) {
        gn_http_origin_wake(o->client);
    } else {
        gn_http_origin_pump(o);
    }
}
