/* transport/http/middleware/route_metrics.c - counts the responses of each route, and prints them for Prometheus. */
#include "transport/http/middleware/route_metrics.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

static const char *const class_names[GN_ROUTE_METRICS_CLASSES] = {"none", "1xx", "2xx", "3xx", "4xx", "5xx"};
static const struct {
    gn_time_us us;
    const char *seconds;
} bounds[GN_ROUTE_METRICS_BUCKETS] = {{1000, "0.001"},  {2500, "0.0025"},       {5000, "0.005"},  {10000, "0.01"},
                                      {25000, "0.025"}, {50000, "0.05"},        {100000, "0.1"},  {250000, "0.25"},
                                      {500000, "0.5"},  {1000000, "1"},         {2500000, "2.5"}, {5000000, "5"},
                                      {10000000, "10"}, {GN_TIME_NEVER, "+Inf"}};

void gn_route_metrics_count(struct gn_route_metrics *row, unsigned status, gn_time_us took_us)
{
    size_t bucket = 0;
    while (took_us > bounds[bucket].us)
        bucket++;
    row->buckets[bucket]++;
    row->classes[status < 600 ? status / 100 : 5]++;
    row->count++;
    row->total_us += took_us;
}

struct printer {
    struct gn_buffer *out;
    const struct gn_uv_app_config *config;
    bool failed;
};

static void print_text(struct printer *p, const char *text)
{
    p->failed |= text[0] && !gn_buffer_append(p->out, p->config->alloc, text, strlen(text));
}

/* Prints the name and the route's labels. `rest` completes the line. */
static void print_sample(struct printer *p, const char *name, size_t route, const char *rest)
{
    const bool is_routed = route < p->config->routes_len;
    print_text(p, name);
    print_text(p, "{method=\"");
    print_text(p, is_routed ? gn_http_method_name(p->config->routes[route].method) : "");
    print_text(p, "\",route=\"");
    for (const char *c = is_routed ? p->config->routes[route].pattern : ""; *c; c++) {
        const char escaped[] = {'\\', *c, '\0'};
        print_text(p, *c == '"' || *c == '\\' ? escaped : escaped + 1);
    }
    print_text(p, "\"");
    print_text(p, rest);
}

static void print_classes(struct printer *p, const struct gn_route_metrics *row, size_t route)
{
    char rest[64];
    for (size_t i = 0; i < GN_ROUTE_METRICS_CLASSES; i++) {
        (void)snprintf(rest, sizeof rest, ",status=\"%s\"} %" PRIu64 "\n", class_names[i], row->classes[i]);
        print_sample(p, "http_requests_total", route, rest);
    }
}

static void print_histogram(struct printer *p, const struct gn_route_metrics *row, size_t route)
{
    char rest[64];
    uint64_t count = 0;
    for (size_t i = 0; i < GN_ROUTE_METRICS_BUCKETS; i++) {
        count += row->buckets[i];
        (void)snprintf(rest, sizeof rest, ",le=\"%s\"} %" PRIu64 "\n", bounds[i].seconds, count);
        print_sample(p, "http_response_seconds_bucket", route, rest);
    }
    (void)snprintf(rest, sizeof rest, "} %" PRIu64 ".%06" PRIu64 "\n", row->total_us / GN_SECONDS(1),
                   row->total_us % GN_SECONDS(1));
    print_sample(p, "http_response_seconds_sum", route, rest);
    (void)snprintf(rest, sizeof rest, "} %" PRIu64 "\n", count);
    print_sample(p, "http_response_seconds_count", route, rest);
}

bool gn_route_metrics_print(struct gn_buffer *out, const struct gn_route_metrics *rows,
                            const struct gn_uv_app_config *config)
{
    struct printer p = {.out = out, .config = config};
    print_text(&p, "# HELP http_requests_total Requests that have ended.\n"
                   "# TYPE http_requests_total counter\n");
    for (size_t i = 0; i <= config->routes_len; i++)
        if (rows[i].count > 0)
            print_classes(&p, &rows[i], i);
    print_text(&p, "# HELP http_response_seconds Time from the arrival of a request to the start of its response.\n"
                   "# TYPE http_response_seconds histogram\n");
    for (size_t i = 0; i <= config->routes_len; i++)
        if (rows[i].count > 0)
            print_histogram(&p, &rows[i], i);
    return !p.failed;
}
