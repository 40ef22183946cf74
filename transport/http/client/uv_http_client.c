/* transport/http/client/uv_http_client.c - creates and closes the HTTP client, and accepts its requests. */
#include <ghostnet/http_client.h>

#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "base/os_random.h"
#include "transport/http/client/uv_http_state.h"
#include "transport/http/uv_http_socket.h"
#include "transport/tls/tls_cred.h"
#include <ghostnet/http.h>

#define LINKS_PER_ORIGIN 8U
#define LINKS_MAX 256U
#define TRANSFERS_MAX 4096U
#define WRITE_QUEUE_MAX ((size_t)256 * 1024)
#define CONNECT_TIMEOUT GN_SECONDS(10)
#define IDLE_TIMEOUT GN_SECONDS(60)
#define FAILURES_MAX 5U
#define NAMES_MAX 64U

/* ---- Name resolution overrides ---- */

static void drop_name(struct gn_http_client *c, struct gn_http_name *n)
{
    gn_list_remove(&n->node);
    c->names_len--;
    gn_alloc_free(c->config.alloc, n);
}

enum gn_err gn_http_client_resolve(struct gn_http_client *c, const char *host, const struct gn_addr *addrs, size_t len)
{
    struct gn_http_name *n = gn_http_dial_name(c, host);
    if (len == 0) {
        if (n)
            drop_name(c, n);
        return GN_OK;
    }
    if (len > GN_EYEBALLS_MAX || strlen(host) > GN_URL_HOST_MAX || (!n && c->names_len == NAMES_MAX))
        return GN_E_LIMIT;
    if (!n) {
        n = gn_alloc_zeroed(c->config.alloc, 1, sizeof *n);
        if (!n)
            return GN_E_NO_MEMORY;
        gn_list_push_back(&c->names, &n->node);
        c->names_len++;
        memcpy(n->host, host, strlen(host) + 1);
    }
    memcpy(n->addrs, addrs, len * sizeof *addrs);
    n->len = len;
    return GN_OK;
}

/* ---- Client certificate ---- */

static void free_credentials(struct gn_http_client *c)
{
    for (size_t i = 0; i < GN_ARRAY_LEN(c->creds); i++) {
        gn_tls_cred_free(c->creds[i]);
        c->creds[i] = NULL;
    }
    gn_tls_cert_fini(&c->cert);
}

enum gn_err gn_http_client_set_cert(struct gn_http_client *c, const struct gn_tls_cert *cert)
{
    struct gn_tls_cert copy;
    const enum gn_err err = gn_tls_cert_read(&copy, c->config.alloc, cert->chain, cert->key);
    if (err)
        return err;
    free_credentials(c);
    c->cert = copy;
    return GN_OK;
}

/* ---- Creation and destruction ---- */

static void fill_defaults(struct gn_http_client_config *c)
{
    c->alloc = c->alloc ? c->alloc : gn_alloc_default();
    c->links_per_origin = c->links_per_origin ? c->links_per_origin : LINKS_PER_ORIGIN;
    if (c->links_max == 0)
        c->links_max = c->links_per_origin > LINKS_MAX ? c->links_per_origin : LINKS_MAX;
    c->write_queue_max = c->write_queue_max ? c->write_queue_max : WRITE_QUEUE_MAX;
    c->asks_max = c->asks_max ? c->asks_max : TRANSFERS_MAX;
    c->connect_timeout_us = c->connect_timeout_us ? c->connect_timeout_us : CONNECT_TIMEOUT;
    c->idle_timeout_us = c->idle_timeout_us ? c->idle_timeout_us : IDLE_TIMEOUT;
    c->failures_max = c->failures_max ? c->failures_max : FAILURES_MAX;
}

static enum gn_err copy_config(struct gn_http_client *c, const struct gn_http_client_config *config)
{
    const char *agent = config->user_agent ? config->user_agent : "";
    if (strlen(agent) >= sizeof c->user_agent || !gn_http_is_field_value(gn_slice_str(agent)))
        return GN_E_INVALID;
    memcpy(c->user_agent, agent, strlen(agent) + 1);
    c->config.user_agent = NULL;
    if (gn_http_proxy_init(c, config))
        return GN_E_INVALID;
    if (config->trust.len == 0)
        return gn_os_random_seed(&c->rng);
    c->trust = gn_alloc_zeroed(c->config.alloc, 1, config->trust.len);
    if (!c->trust)
        return GN_E_NO_MEMORY;
    memcpy(c->trust, config->trust.data, config->trust.len);
    c->config.trust.data = c->trust;
    struct gn_tls_cred *cred;
    /* Create the TLS credentials now, so that invalid CA certificates in `trust` are reported early. */
    enum gn_err err = gn_http_link_cred(&cred, c, GN_HTTP_ANY);
    return err ? err : gn_os_random_seed(&c->rng);
}

static void free_client(struct gn_http_client *c)
{
    free_credentials(c);
    GN_LIST_FOR_SAFE (node, after, &c->names)
        drop_name(c, GN_CONTAINER_OF(node, struct gn_http_name, node));
    gn_http_resolver_release(c->resolver);
    gn_rng_wipe(&c->rng);
    gn_alloc_free(c->config.alloc, c->trust);
    gn_alloc_free(c->config.alloc, c);
}

static void finish_close(struct gn_http_client *c)
{
    if (!c->closing || !c->turns_closed || c->links_len > 0)
        return;
    if (c->quic)
        gn_http_quic_close(c); /* finish_close is called again when QUIC has closed. */
    if (c->quic || !c->closed)
        return;
    void (*closed)(void *) = c->closed;
    c->closed = NULL;
    closed(c->closed_data);
}

static void on_part_closed(struct gn_http_client *c)
{
    gn_http_origin_wake(c);
    finish_close(c);
}

enum gn_err gn_http_client_new(struct gn_http_client **out, const struct gn_http_client_config *config)
{
    struct gn_http_client_config full = *config;
    fill_defaults(&full);
    *out = NULL;
    if (!full.loop)
        return GN_E_INVALID;
    struct gn_http_client *c = gn_alloc_zeroed(full.alloc, 1, sizeof *c);
    if (!c)
        return GN_E_NO_MEMORY;
    c->config = full;
    gn_list_init(&c->transfers);
    gn_list_init(&c->origins);
    gn_list_init(&c->names);
    enum gn_err err = copy_config(c, config);
    if (err) {
        free_client(c);
        return err;
    }
    gn_uv_http_socket_ignore_sigpipe();
    gn_http_turns_init(&c->turns, full.loop);
    c->part_closed = on_part_closed;
    *out = c;
    return GN_OK;
}

const struct gn_http_client_config *gn_http_client_config(const struct gn_http_client *c)
{
    return &c->config;
}

static void on_turns_closed(struct gn_http_turns *turns)
{
    struct gn_http_client *c = GN_CONTAINER_OF(turns, struct gn_http_client, turns);
    gn_http_transfer_drop_all(c); /* The callback must run from the event loop, not from inside the caller. */
    gn_http_link_free_all(c);
    c->turns_closed = true; /* From now on, finish_close may call the application, which may free the client. */
    finish_close(c);
}

void gn_http_client_close(struct gn_http_client *c, void (*done)(void *data), void *data)
{
    if (c->closing || gn_http_process_adopt(c))
        return;
    c->closing = true;
    c->closed = done;
    c->closed_data = data;
    gn_http_turns_close(&c->turns, on_turns_closed);
}

void gn_http_client_free(struct gn_http_client *c)
{
    if (!c)
        return;
    GN_CHECK(c->turns_closed && c->links_len == 0 && c->transfers_len == 0);
    gn_http_origin_free_all(c);
    free_client(c);
}

void gn_http_client_counters(struct gn_http_client_counters *out, const struct gn_http_client *c)
{
    *out = c->counters;
    out->links = c->links_len;
    GN_LIST_FOR (node, &c->origins)
        out->waiting += GN_CONTAINER_OF(node, struct gn_http_origin, node)->waiting_len;
}

/* ---- Requests ---- */

enum gn_err gn_http_client_request(struct gn_http_transfer **out, struct gn_http_client *c,
                                   const struct gn_http_request *request)
{
    if (out)
        *out = NULL;
    if (c->closing)
        return GN_E_CLOSED;
    if (!gn_http_speaks(request->version))
        return GN_E_UNSUPPORTED;
    if (c->transfers_len == c->config.asks_max)
        return GN_E_FULL;
    const enum gn_err err = gn_http_process_adopt(c);
    return err ? err : gn_http_transfer_new(out, c, request);
}

enum gn_err gn_http_client_get(struct gn_http_client *c, const char *url,
                               void (*on_done)(struct gn_http_transfer *a, enum gn_err err), void *app)
{
    const struct gn_http_request request = {.url = url, .on_done = on_done, .app = app};
    return gn_http_client_request(NULL, c, &request);
}
