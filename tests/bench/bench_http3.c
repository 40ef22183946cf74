/* tests/bench/bench_http3.c - requests per second over HTTP/3 and over HTTP/2, our client against our server, one
 * thread each: GET of 13 bytes, many at once on one connection. The load generators of Debian do not speak HTTP/3.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <uv.h>

#include "base/check.h"
#include "base/os_clock.h"
#include <ghostnet/http_client.h>
#include <ghostnet/http_server.h>

#define AT_ONCE 64U
#define SECONDS 3U
#define NS_PER_S 1000000000.0

struct run {
    struct gn_http_client *client;
    enum gn_http_version version;
    char url[64];
    uint64_t until, done;
    unsigned open;
};

static void on_close(struct gn_exchange *x, bool complete)
{
    (void)x;
    (void)complete;
}

static void on_request(struct gn_exchange *x)
{
    static const struct gn_exchange_handler handler = {.on_close = on_close};
    x->handler = &handler;
    gn_exchange_respond(x, 200, (struct gn_http_headers){NULL, 0}, gn_slice_str("Hello, world!"));
}

static void on_closed(void *data)
{
    (void)data;
}

static void ask(struct run *r);

static void on_done(struct gn_http_transfer *a, enum gn_err err)
{
    struct run *r = a->app;
    GN_CHECK(!err && a->status == 200 && a->version == r->version);
    r->open--;
    r->done++;
    if (uv_hrtime() < r->until)
        ask(r);
}

static void ask(struct run *r)
{
    const struct gn_http_request q = {.url = r->url, .version = r->version, .on_done = on_done, .app = r};
    GN_CHECK(gn_http_client_request(NULL, r->client, &q) == GN_OK);
    r->open++;
}

static double cpu_seconds(void)
{
    struct rusage u;
    (void)getrusage(RUSAGE_SELF, &u);
    return (double)(u.ru_utime.tv_sec + u.ru_stime.tv_sec) + (double)(u.ru_utime.tv_usec + u.ru_stime.tv_usec) / 1e6;
}

static void measure(uint16_t port, enum gn_http_version version, const char *name)
{
    uv_loop_t loop;
    struct run r = {.version = version};
    const struct gn_http_client_config config = {.loop = &loop, .insecure = true};
    GN_CHECK(uv_loop_init(&loop) == 0 && gn_http_client_new(&r.client, &config) == GN_OK);
    (void)snprintf(r.url, sizeof r.url, "https://127.0.0.1:%u/", port);
    const uint64_t began = uv_hrtime();
    const double cpu = cpu_seconds();
    r.until = began + SECONDS * (uint64_t)NS_PER_S;
    for (unsigned i = 0; i < AT_ONCE; i++)
        ask(&r);
    while (r.open > 0)
        (void)uv_run(&loop, UV_RUN_ONCE);
    const double took = (double)(uv_hrtime() - began) / NS_PER_S;
    (void)printf("%s: %.0f requests/s, %.0f per CPU second of client and server\n", name, (double)r.done / took,
                 (double)r.done / (cpu_seconds() - cpu));
    gn_http_client_close(r.client, on_closed, NULL);
    (void)uv_run(&loop, UV_RUN_DEFAULT);
    gn_http_client_free(r.client);
    GN_CHECK(uv_loop_close(&loop) == 0);
}

int main(void)
{
    static const char *const names[] = {"127.0.0.1"};
    static const char *const alpn[] = {"h2"};
    struct gn_tls_cert cert;
    struct gn_uv_http_threads *server;
    struct gn_uv_http_listen listen = {.addr = {.family = GN_ADDR_V4, .ip = {127, 0, 0, 1}}, .tls = true, .quic = true};
    GN_CHECK(gn_tls_cert_make(&cert, gn_alloc_default(), names, 1, gn_os_clock_wall(), 30) == GN_OK);
    const struct gn_tls_cred_config tls = {
        .alloc = gn_alloc_default(), .server = true, .certs = &cert, .certs_len = 1, .alpn = alpn, .alpn_len = 1};
    const struct gn_uv_http_threads_config config = {
        .server = {.alloc = gn_alloc_default(), .on_request = on_request}, .threads = 1, .tls = &tls};
    GN_CHECK(gn_uv_http_threads_start(&server, &config, &listen, 1) == GN_OK);
    measure(listen.addr.port, GN_HTTP_2, "HTTP/2");
    measure(listen.addr.port, GN_HTTP_3, "HTTP/3");
    gn_uv_http_threads_stop(server, 0);
    gn_tls_cert_fini(&cert);
    return 0;
}
