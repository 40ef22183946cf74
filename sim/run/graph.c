/* sim/run/graph.c - finds the connected components of the network, and samples nodes for the report's graph.
 *
 * Two nodes are connected if one has the other in its routing table and can reach it. In a large network, only a
 * sample of the routing tables is read. Each table covers the whole key space, so the sample still reveals a split.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/slice.h"
#include "sim/report/recorder.h"
#include "sim/run/state.h"

#define NEAR_EDGES 6U

struct walk {
    struct gn_sim *s;
    struct gn_graph *graph;
    uint32_t *parent; /* Each node's parent in the union-find structure, by node index. */
    uint32_t *size;   /* Number of routing tables read in each component, indexed by the component's root. */
    struct gn_oracle_entry *order;
    uint32_t len;  /* Number of joined nodes in `order`, which is sorted by id. */
    uint32_t step; /* One routing table in every `step` is read. */
};

static uint32_t root_of(struct walk *w, uint32_t place)
{
    while (w->parent[place] != place) {
        w->parent[place] = w->parent[w->parent[place]];
        place = w->parent[place];
    }
    return place;
}

static int by_head(const void *a, const void *b)
{
    const struct gn_oracle_entry *x = a, *y = b;

    return (x->head > y->head) - (x->head < y->head);
}

/* Returns the node index of a contact, or GN_ORACLE_NONE if the contact is down or unreachable from `from`. */
static uint32_t reachable_place(const struct gn_sim *s, uint32_t from, const struct gn_peer_info *p)
{
    uint32_t place = gn_oracle_find(&s->oracle, &p->contact.id);
    bool cut = s->cut;

    if (place == GN_ORACLE_NONE || (cut && !gn_testbed_reaches(s->testbed, from, place))) {
        return GN_ORACLE_NONE;
    }
    return place;
}

static unsigned buckets_of(const struct gn_sim *s, uint32_t place)
{
    return gn_overlay_buckets_len(gn_testbed_overlay(s->testbed, place));
}

static void connect_bucket(struct walk *w, uint32_t place, unsigned bucket)
{
    size_t len = gn_sim_peers(w->s, place, bucket);

    for (size_t i = 0; i < len; i++) {
        uint32_t other = reachable_place(w->s, place, &w->s->inspectors[0].peers[i]);
        if (other != GN_ORACLE_NONE) {
            w->parent[root_of(w, other)] = root_of(w, place);
        }
    }
}

static void connect_nodes(struct walk *w)
{
    for (uint32_t i = 0; i < w->len; i += w->step) {
        uint32_t place = w->order[i].place;
        for (unsigned bucket = 0; bucket < buckets_of(w->s, place); bucket++) {
            connect_bucket(w, place, bucket);
        }
    }
}

/* Counts the components, records the sizes of the largest components, and writes their roots to `largest`. */
static void measure_components(struct walk *w, uint32_t largest[GN_GRAPH_COMPONENTS])
{
    struct gn_graph *g = w->graph;
    uint32_t kept = 0;

    for (uint32_t i = 0; i < w->len; i += w->step) {
        w->size[root_of(w, w->order[i].place)]++;
        g->walked++;
    }
    for (uint32_t i = 0; i < w->s->head.nodes; i++) {
        if (w->size[i] == 0) {
            continue;
        }
        g->components++;
        if (kept == GN_GRAPH_COMPONENTS && w->size[i] <= g->size[kept - 1U]) {
            continue;
        }
        uint32_t at = kept < GN_GRAPH_COMPONENTS ? kept++ : kept - 1U;
        for (; at > 0 && g->size[at - 1U] < w->size[i]; at--) {
            g->size[at] = g->size[at - 1U];
            largest[at] = largest[at - 1U];
        }
        g->size[at] = w->size[i];
        largest[at] = i;
    }
}

static uint32_t find_sampled(const struct gn_graph *g, uint32_t place)
{
    uint32_t i = 0;

    while (i < g->len && g->nodes[i].place != place) {
        i++;
    }
    return i;
}

static void add_edge(struct gn_graph_node *n, uint32_t other)
{
    for (uint32_t i = 0; i < n->edges_len; i++) {
        if (n->edges[i] == other) {
            return;
        }
    }
    n->edges[n->edges_len++] = (uint8_t)other;
}

/* Adds edges from `n` to the sampled nodes in one of its buckets, until `n` has `most` edges. */
static void draw_bucket(struct walk *w, struct gn_graph_node *n, unsigned bucket, uint32_t most)
{
    const struct gn_graph *g = w->graph;
    size_t len = n->edges_len < most ? gn_sim_peers(w->s, n->place, bucket) : 0;

    for (size_t i = 0; i < len && n->edges_len < most; i++) {
        uint32_t place = reachable_place(w->s, n->place, &w->s->inspectors[0].peers[i]);
        uint32_t other = place == GN_ORACLE_NONE ? g->len : find_sampled(g, place);
        if (other < g->len) {
            add_edge(n, other);
        }
    }
}

/* Adds edges to a node's closest contacts first, and then to its farthest contacts. Bucket 0 is the farthest. */
static void draw_edges(struct walk *w, uint32_t at)
{
    struct gn_graph_node *n = &w->graph->nodes[at];
    unsigned buckets = buckets_of(w->s, n->place);

    for (unsigned i = buckets; i > 0; i--) {
        draw_bucket(w, n, i - 1U, NEAR_EDGES);
    }
    n->near_len = (uint8_t)n->edges_len;
    for (unsigned i = 0; i < buckets; i++) {
        draw_bucket(w, n, i, GN_GRAPH_EDGES);
    }
}

static void sample_nodes(struct walk *w, const uint32_t largest[GN_GRAPH_COMPONENTS])
{
    struct gn_graph *g = w->graph;

    g->len = w->len < GN_GRAPH_NODES ? w->len : GN_GRAPH_NODES;
    for (uint32_t i = 0; i < g->len; i++) {
        const struct gn_oracle_entry *e = &w->order[(uint64_t)w->len * i / g->len];
        uint32_t root = root_of(w, e->place), component = 0;
        while (component < GN_GRAPH_COMPONENTS - 1U && largest[component] != root) {
            component++;
        }
        g->nodes[i] =
            (struct gn_graph_node){.place = e->place, .head = (uint32_t)(e->head >> 32U), .component = component};
    }
    for (uint32_t i = 0; i < g->len; i++) {
        draw_edges(w, i);
    }
}

static void walk_network(struct walk *w)
{
    struct gn_sim *s = w->s;
    uint32_t largest[GN_GRAPH_COMPONENTS];

    for (uint32_t i = 0; i < s->head.nodes; i++) {
        w->parent[i] = i;
        if (s->places[i].joined) {
            w->order[w->len++] =
                (struct gn_oracle_entry){.head = gn_load_u64(gn_testbed_contact(s->testbed, i)->id.b), .place = i};
        }
    }
    qsort(w->order, w->len, sizeof *w->order, by_head);
    w->step = w->len / GN_SIM_RECORD_TABLES + 1U;
    w->graph->up = w->len;
    memset(largest, 0xff, sizeof largest);
    connect_nodes(w);
    measure_components(w, largest);
    sample_nodes(w, largest);
}

void gn_sim_record_graph(struct gn_sim *s, const char *label)
{
    struct gn_recorder *r = s->recorder;
    struct walk w = {.s = s};

    if (!r || r->graphs_len == GN_RECORDER_GRAPHS) {
        return;
    }
    w.parent = gn_alloc_zeroed(r->alloc, s->head.nodes, sizeof *w.parent);
    w.size = gn_alloc_zeroed(r->alloc, s->head.nodes, sizeof *w.size);
    w.order = gn_alloc_zeroed(r->alloc, s->head.nodes, sizeof *w.order);
    if (w.parent && w.size && w.order) { /* If allocation fails, the report simply omits the graph. */
        w.graph = &r->graphs[r->graphs_len++];
        (void)snprintf(w.graph->label, sizeof w.graph->label, "%s", label);
        w.graph->at = gn_testbed_now(s->testbed) - s->origin;
        walk_network(&w);
    }
    gn_alloc_free(r->alloc, w.order);
    gn_alloc_free(r->alloc, w.size);
    gn_alloc_free(r->alloc, w.parent);
}
