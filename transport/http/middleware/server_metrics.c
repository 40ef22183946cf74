/* transport/http/middleware/server_metrics.c - prints the metrics of a server and of its process for Prometheus. */
#include "transport/http/middleware/server_metrics.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/check.h"

#define TEXT_MAX 256U

struct series {
    const char *name, *labels, *type;
    const char *help; /* Only the first series of a family has a type and a help text. */
};

static const struct series traffic_series[GN_HTTP_TRAFFIC_KINDS] = {
    [GN_HTTP_TRAFFIC_OPEN] = {"http_connections", "", "gauge", "Open connections."},
    [GN_HTTP_TRAFFIC_ACCEPTED] = {"http_connections_accepted_total", "", "counter", "Accepted connections."},
    [GN_HTTP_TRAFFIC_BYTES_IN] = {"http_received_bytes_total", "", "counter", "Bytes received from clients."},
    [GN_HTTP_TRAFFIC_BYTES_OUT] = {"http_sent_bytes_total", "", "counter", "Bytes sent to clients."},
    [GN_HTTP_TRAFFIC_REJECTED] = {"http_connections_failed_total", "{reason=\"rejected\"}", "counter",
                                  "Connections that the server has turned away or given up."},
    [GN_HTTP_TRAFFIC_TLS_FAILED] = {"http_connections_failed_total", "{reason=\"tls\"}", NULL, NULL},
    [GN_HTTP_TRAFFIC_TIMED_OUT] = {"http_connections_failed_total", "{reason=\"timeout\"}", NULL, NULL},
    [GN_HTTP_TRAFFIC_WEBSOCKETS] = {"websocket_connections", "", "gauge", "Open WebSockets."},
    [GN_HTTP_TRAFFIC_MESSAGES_IN] = {"websocket_messages_total", "{direction=\"in\"}", "counter",
                                     "Text and binary messages of WebSockets."},
    [GN_HTTP_TRAFFIC_MESSAGES_OUT] = {"websocket_messages_total", "{direction=\"out\"}", NULL, NULL},
};

static bool has_sample(struct gn_slice text, const char *name)
{
    const size_t len = strlen(name);
    for (size_t at = 0; at + len < text.len; at++) {
        const bool begins_line = at == 0 || text.data[at - 1] == '\n';
        if (begins_line && memcmp(text.data + at, name, len) == 0)
            if (text.data[at + len] == ' ' || text.data[at + len] == '{')
                return true;
    }
    return false;
}

static bool print_series(struct gn_buffer *out, const struct gn_alloc *alloc, const struct series *s, const char *value)
{
    char text[TEXT_MAX];
    const int head =
        s->help ? snprintf(text, sizeof text, "# HELP %s %s\n# TYPE %s %s\n", s->name, s->help, s->name, s->type) : 0;
    GN_CHECK(head >= 0 && (size_t)head < sizeof text);
    const int len = head + snprintf(text + head, sizeof text - (size_t)head, "%s%s %s\n", s->name, s->labels, value);
    GN_CHECK(len > head && (size_t)len < sizeof text);
    return gn_buffer_append(out, alloc, text, (size_t)len);
}

/* Prints three decimals with a point. The conversion %f would use the separator of the program's locale. */
static void format_decimal(char *out, size_t cap, double value)
{
    const int len = snprintf(out, cap, "%04.0f", value * 1000);
    GN_CHECK(len >= 4 && (size_t)len + 1 < cap);
    memmove(out + len - 2, out + len - 3, 4);
    out[len - 3] = '.';
}

bool gn_server_metrics_print(struct gn_buffer *out, const struct gn_alloc *alloc, const struct gn_server_metrics *m,
                             struct gn_slice own)
{
    char value[32];
    for (size_t i = 0; i < GN_HTTP_TRAFFIC_KINDS; i++) {
        (void)snprintf(value, sizeof value, "%" PRIu64, m->traffic[i]);
        if (!has_sample(own, traffic_series[i].name) && !print_series(out, alloc, &traffic_series[i], value))
            return false;
    }
    for (const struct gn_process_metric *p = m->process; p < m->process + m->process_len; p++) {
        const struct series s = {p->name, "", p->is_counter ? "counter" : "gauge", p->help};
        format_decimal(value, sizeof value, p->value);
        if (!has_sample(own, p->name) && !print_series(out, alloc, &s, value))
            return false;
    }
    return true;
}
