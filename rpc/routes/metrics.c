/* rpc/routes/metrics.c - routes for Prometheus metrics and for the health and readiness checks. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/buffer.h"
#include "rpc/routes/common.h"
#include "rpc/server/state.h"
#include <ghostnet/http_server.h>

struct page {
    const struct gn_alloc *alloc;
    struct gn_buffer text;
    bool bad;
    char last[128]; /* Name of the previous sample, because HELP and TYPE are written once per name. */
};

static void put_page_text(struct page *p, const char *text)
{
    if (!gn_buffer_append(&p->text, p->alloc, text, strlen(text)))
        p->bad = true;
}

/* Appends a label value, and escapes backslashes, quotes and line feeds. */
static void put_escaped(struct page *p, const char *text)
{
    for (const char *c = text; *c; c++) {
        const char one[2] = {*c, '\0'};
        put_page_text(p, *c == '\\' ? "\\\\" : *c == '"' ? "\\\"" : *c == '\n' ? "\\n" : one);
    }
}

static void put_label(struct page *p, const char *before, const char *name, const char *value)
{
    put_page_text(p, before);
    put_page_text(p, name);
    put_page_text(p, "=\"");
    put_escaped(p, value ? value : "");
    put_page_text(p, "\"");
}

static void put_number(struct page *p, double value)
{
    char number[40];
    (void)snprintf(number, sizeof number, " %.17g\n", value);
    put_page_text(p, number);
}

/* Appends a histogram with cumulative buckets, as the Prometheus format requires. */
static void put_histogram(struct page *p, const char *name, const struct gn_api_histogram *h)
{
    char line[160];
    uint64_t below = 0;
    for (size_t i = 0; i < h->len; i++) {
        below += h->counts[i];
        (void)snprintf(line, sizeof line, "%s_bucket{le=\"%g\"} %" PRIu64 "\n", name, h->bounds[i], below);
        put_page_text(p, line);
    }
    (void)snprintf(line, sizeof line, "%s_bucket{le=\"+Inf\"} %" PRIu64 "\n", name, h->count);
    put_page_text(p, line);
    (void)snprintf(line, sizeof line, "%s_sum %.9g\n", name, h->sum);
    put_page_text(p, line);
    (void)snprintf(line, sizeof line, "%s_count %" PRIu64 "\n", name, h->count);
    put_page_text(p, line);
}

static void emit_metric(void *data, const struct gn_api_metric *m)
{
    static const char *const types[] = {" counter\n", " gauge\n", " histogram\n"};
    struct page *p = data;
    if (strncmp(p->last, m->name, sizeof p->last) != 0) {
        (void)snprintf(p->last, sizeof p->last, "%s", m->name);
        put_page_text(p, "# HELP ");
        put_page_text(p, m->name);
        put_page_text(p, " ");
        put_page_text(p, m->help);
        put_page_text(p, "\n# TYPE ");
        put_page_text(p, m->name);
        put_page_text(p, types[m->type]);
    }
    if (m->histogram) {
        put_histogram(p, m->name, m->histogram);
        return;
    }
    put_page_text(p, m->name);
    if (m->label)
        put_label(p, "{", m->label, m->label_value);
    for (size_t i = 0; i < m->labels_len; i++)
        put_label(p, i == 0 && !m->label ? "{" : ",", m->labels[i].name, m->labels[i].value);
    put_page_text(p, m->label || m->labels_len > 0 ? "}" : "");
    put_number(p, m->value);
}

static void emit_own(struct page *p, const struct gn_rpc_server *s)
{
    const struct gn_uv_http_server_counters *c = gn_uv_http_server_counters(s->http);
    const struct {
        const char *name;
        const char *help;
        enum gn_api_metric_type type;
        uint64_t value;
    } own[] = {
        {"ghostnet_api_requests_total", "Requests that the control API has received.", GN_API_COUNTER,
         c->requests + s->redis.requests},
        {"ghostnet_api_denied_total", "Requests that were denied because of their token, Host or Origin.",
         GN_API_COUNTER, s->denied},
        {"ghostnet_api_malformed_total", "Requests that were malformed or too large.", GN_API_COUNTER,
         c->refused + s->redis.refused},
        {"ghostnet_api_timeouts_total", "API connections that were closed because they were slow or idle.",
         GN_API_COUNTER, c->timeouts + s->redis.timeouts},
        {"ghostnet_api_gone_total", "API clients that disconnected before their response was complete.", GN_API_COUNTER,
         c->gone + s->redis.gone},
        {"ghostnet_api_connections", "Open connections of the control API.", GN_API_GAUGE,
         c->connections + s->redis.connections},
        {"ghostnet_api_streams", "Open watches, held keys, subscriptions and streams.", GN_API_GAUGE,
         s->lasting[0] + s->lasting[1]},
        {"ghostnet_api_streams_max", "Limit on watches, held keys, subscriptions and streams.", GN_API_GAUGE,
         s->lasting_max},
        {"ghostnet_api_received_bytes_total", "Bytes received by the control API.", GN_API_COUNTER,
         c->bytes_in + s->redis.bytes_in},
        {"ghostnet_api_sent_bytes_total", "Bytes sent by the control API.", GN_API_COUNTER,
         c->bytes_out + s->redis.bytes_out},
    };
    for (size_t i = 0; i < GN_ARRAY_LEN(own); i++) {
        const struct gn_api_metric m = {
            .name = own[i].name, .help = own[i].help, .type = own[i].type, .value = (double)own[i].value};
        emit_metric(p, &m);
    }
}

static void respond_text(struct gn_rpc_task *t, unsigned status, const char *type, struct gn_slice text)
{
    const struct gn_http_header fields[] = {
        gn_http_header_of("Content-Type", type),
        gn_http_header_of("Cache-Control", "no-store"),
    };
    t->answered = true;
    gn_exchange_respond(t->x, status, (struct gn_http_headers){fields, GN_ARRAY_LEN(fields)}, text);
}

static void begin_metrics(struct gn_rpc_task *t, void *request)
{
    void *self;
    const struct gn_api_ops *ops = gn_rpc_task_service(t, &self, GN_RPC_OP(metrics));
    struct page p = {.alloc = t->server->config.alloc};
    (void)request;
    if (ops)
        ops->metrics(self, emit_metric, &p);
    emit_own(&p, t->server);
    if (p.bad)
        gn_rpc_task_fail(t, GN_E_NO_MEMORY, NULL);
    else
        respond_text(t, 200, "text/plain; version=0.0.4; charset=utf-8", gn_buffer_slice(&p.text));
    gn_buffer_fini(&p.text, p.alloc);
}

static void begin_healthz(struct gn_rpc_task *t, void *request)
{
    (void)request;
    respond_text(t, 200, "text/plain; charset=utf-8", gn_slice_str("ok\n"));
}

static void begin_readyz(struct gn_rpc_task *t, void *request)
{
    void *self;
    const struct gn_api_ops *ops = gn_rpc_task_service(t, &self, GN_RPC_OP(ready));
    (void)request;
    bool ready = !ops || ops->ready(self);
    respond_text(t, ready ? 200 : 503, "text/plain; charset=utf-8", gn_slice_str(ready ? "ok\n" : "not ready\n"));
}

const struct gn_rpc_route gn_rpc_metrics_routes[] = {
    {GN_HTTP_GET, "/metrics", "getMetrics", "Get the metrics in the Prometheus text format",
     .right = GN_RPC_RIGHT_METRICS, .media = "text/plain", .begin = begin_metrics},
    {GN_HTTP_GET, "/healthz", "checkHealth", "Check that the node is running", .right = GN_RPC_RIGHT_NONE,
     .media = "text/plain", .begin = begin_healthz},
    {GN_HTTP_GET, "/readyz", "checkReadiness",
     "Check that the node has joined the network, and has synced the spaces and folders of its settings. The status is "
     "503 until then",
     .right = GN_RPC_RIGHT_NONE, .media = "text/plain", .begin = begin_readyz},
    {.pattern = NULL},
};
