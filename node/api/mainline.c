/* node/api/mainline.c - converts the status of node/mainline to the control API's types. */
#include "node/api/mainline.h"

#include <string.h>

#include "base/check.h"
#include "node/mainline/mainline.h"

void gn_api_mainline_describe(const struct gn_node *n, struct gn_api_mainline *out)
{
    struct gn_node_mainline_status status;
    const struct gn_meeting_status *s = &status.meeting;
    gn_node_mainline_status(n->mainline, &status);
    *out = (struct gn_api_mainline){.state = !n->mainline               ? "off"
                                             : status.problem           ? "unreachable"
                                             : s->listener.is_published ? "published"
                                                                        : "publishing",
                                    .problem = status.problem,
                                    .public_role = gn_config_text(n->config, GN_CONF_PUBLIC),
                                    .ipv4 = s->endpoint.v4,
                                    .ipv6 = s->endpoint.v6,
                                    .ports_vary = s->endpoint.ports_vary || s->endpoint.is_mixed,
                                    .polling = s->listener.is_polling,
                                    .announced = s->is_volunteer,
                                    .nodes = s->mainline.nodes,
                                    .members = status.members,
                                    .volunteers = s->volunteers,
                                    .bytes_in = s->mainline.bytes_received,
                                    .bytes_out = s->mainline.bytes_sent};
}

void gn_api_mainline_emit(const struct gn_node *n, gn_api_metric_fn emit, void *data)
{
    struct gn_node_mainline_status status;
    const struct gn_meeting_status *s = &status.meeting;
    gn_node_mainline_status(n->mainline, &status);
    static const char bytes[] = "Bytes exchanged with Mainline nodes, including IP and UDP headers.";
    static const char requests[] = "Requests for hole punching that this node has found in its Mainline mailbox.";
    const struct {
        const char *name, *help, *label, *label_value;
        uint64_t value;
    } rows[] = {
        {"ghostnet_mainline_published", "1 if Mainline nodes store this node's record.", NULL, NULL,
         s->listener.is_published && !status.problem},
        {"ghostnet_mainline_nodes", "Known Mainline nodes that respond.", NULL, NULL, s->mainline.nodes},
        {"ghostnet_mainline_bytes_total", bytes, "direction", "in", s->mainline.bytes_received},
        {"ghostnet_mainline_bytes_total", bytes, "direction", "out", s->mainline.bytes_sent},
        {"ghostnet_mainline_queries_total", "Queries sent to Mainline nodes.", NULL, NULL, s->mainline.queries},
        {"ghostnet_mainline_timeouts_total", "Mainline queries that timed out.", NULL, NULL, s->mainline.timeouts},
        {"ghostnet_mainline_calls_total", "Peers that this node has looked up in Mainline.", NULL, NULL, s->calls},
        {"ghostnet_mainline_requests_total", requests, "outcome", "answered", s->listener.requests},
        {"ghostnet_mainline_requests_total", requests, "outcome", "ignored", s->listener.ignored},
    };
    for (size_t i = 0; i < GN_ARRAY_LEN(rows); i++)
        emit(data, &(struct gn_api_metric){.name = rows[i].name,
                                           .help = rows[i].help,
                                           .type = strstr(rows[i].name, "_total") ? GN_API_COUNTER : GN_API_GAUGE,
                                           .label = rows[i].label,
                                           .label_value = rows[i].label_value,
                                           .value = (double)rows[i].value});
}
