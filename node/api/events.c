/* node/api/events.c - serves the event stream and the history, and lets node/events read the state of the node. */
#include "node/events/events.h"

#include "node/api/api.h"
#include "node/doctor/nat.h"

static struct gn_api_peer *list_peers(void *node, size_t *len)
{
    return gn_api_list_peers(node, len);
}

static struct gn_peer_info *table_peers(void *node, size_t *len)
{
    return gn_api_table_peers(node, len);
}

static const char *reachability(void *node)
{
    return gn_api_reachability(node);
}

enum gn_err gn_api_open_events(struct gn_node *n)
{
    const struct gn_events_config config = {.loop = &n->loop,
                                            .host = n->host,
                                            .traversal = n->reach,
                                            .crypto = &n->crypto,
                                            .log_tail = &n->log_tail,
                                            .list_peers = list_peers,
                                            .table_peers = table_peers,
                                            .node_info = gn_api_node_info,
                                            .transfers = gn_api_list_transfers,
                                            .reachability = reachability,
                                            .owner = n};
    return gn_events_new(&n->events, &config);
}

static void subscribe_events(void *node, struct gn_api_call *call)
{
    const struct gn_node *n = node;
    if (n->events && !n->draining)
        gn_events_subscribe(n->events, call);
    else
        gn_api_fail(call, GN_E_CLOSED, NULL);
}

void gn_api_history(void *node, struct gn_api_call *call)
{
    const struct gn_node *n = node;
    gn_events_history(n->events, call);
}

const struct gn_api_ops gn_api_events_ops = {.events = subscribe_events, .history = gn_api_history};
