/* node/observe/crawl.c - splits the id space into regions, and collects the nodes that their lookups query. */
#include "node/observe/crawl.h"

#include <stdlib.h>

#include "base/map.h"
#include "base/rng.h"

/* A lookup returns up to 16 nodes, but only this many count as covered. The resulting overlap gives a second chance
 * to a node that one lookup has missed. */
#define COVERED_NODES 12U
/* Regions with a longer prefix are not split. Honest networks stay far below this depth. */
#define DEPTH_MAX 48U
#define LOOKUP_ATTEMPTS 3U
#define PINGS_MAX 3U
/* A crawl needs about one lookup for six nodes. It may use this many lookups, plus one for every two nodes. */
#define LOOKUPS_BASE 64U

struct crawl_region {
    struct gn_id prefix;
    unsigned depth; /* Number of bits of `prefix` that are significant. */
    unsigned failures;
};

struct crawl_entry {
    struct gn_api_crawl_node node;
    uint8_t pings;
    bool pinging;
};

struct gn_crawl {
    const struct gn_alloc *alloc;
    struct gn_rng rng;
    struct gn_map nodes; /* Maps an id to a struct crawl_entry. */
    /* A queue of the regions that need a lookup. Its slots are not reused, so `regions_max` limits the lookups. */
    struct crawl_region *regions;
    uint32_t regions_next, regions_len, regions_max;
    uint32_t max_nodes, queries;
    uint32_t lookups_running, pings_running;
    uint32_t pings_due; /* Number of nodes for which needs_ping returns true. */
    struct gn_api_crawl_progress counts;
    bool node_limit, lookup_limit, lookups_failed, no_memory;
    bool omitted_listed; /* True if a listed node did not fit, so that the result may lack it. */
};

/* ---- Nodes ---- */

static bool needs_ping(const struct crawl_entry *e)
{
    return !e->node.reachable && !e->pinging && e->pings < PINGS_MAX;
}

/* Returns the entry of a node, and creates the entry if necessary. Returns NULL if the node does not fit. */
static struct crawl_entry *entry_of(struct gn_crawl *c, const struct gn_contact *contact, const struct gn_id *via)
{
    void *value = gn_map_get(&c->nodes, &contact->id);

    if (value)
        return value;
    if (gn_map_add(&c->nodes, &value, &contact->id)) {
        c->no_memory = true;
        return NULL;
    }
    struct crawl_entry *e = value;
    e->node = (struct gn_api_crawl_node){.contact = *contact, .via = *via};
    c->counts.unreachable++;
    c->pings_due++;
    return e;
}

/* Returns true if the peer `via` is too remote to know a node at `addr`, because the address is private or loopback.
 * `via` is zero for a contact from the routing table. */
static bool is_out_of_scope(const struct gn_crawl *c, const struct gn_addr *addr, const struct gn_id *via)
{
    const struct crawl_entry *peer = gn_map_get(&c->nodes, via);

    if (gn_id_is_zero(via) || !gn_addr_is_private(addr))
        return false;
    return !peer || !gn_addr_is_in_scope(addr, &peer->node.contact.addr);
}

static void record_listed(struct gn_crawl *c, const struct gn_contact *contact, const struct gn_id *via)
{
    if (gn_map_get(&c->nodes, &contact->id))
        return;
    if (c->counts.unreachable >= c->max_nodes) {
        c->omitted_listed = true;
        return;
    }
    struct crawl_entry *e = entry_of(c, contact, via);
    if (e && is_out_of_scope(c, &contact->addr, via)) {
        e->pings = PINGS_MAX;
        c->pings_due--;
    }
}

void gn_crawl_add(struct gn_crawl *c, const struct gn_contact *contact)
{
    record_listed(c, contact, &(struct gn_id){{0}});
}

static void record_reply(struct gn_crawl *c, const struct gn_contact *contact, const struct gn_id *via,
                         gn_time_us rtt_us)
{
    struct crawl_entry *e = gn_map_get(&c->nodes, &contact->id);

    if (!e || !e->node.reachable) {
        c->node_limit = c->node_limit || c->counts.size == c->max_nodes;
        e = c->node_limit ? NULL : entry_of(c, contact, via);
        if (!e)
            return;
        c->pings_due -= needs_ping(e);
        c->counts.unreachable--;
        c->counts.size++;
        e->node.reachable = true;
        e->node.contact = *contact; /* The node may have been listed at an old address before. */
    }
    if (e->node.rtt_us == 0 || (rtt_us != 0 && rtt_us < e->node.rtt_us))
        e->node.rtt_us = rtt_us;
}

/* ---- Lookups ---- */

static void queue_region(struct gn_crawl *c, const struct gn_id *prefix, unsigned depth, unsigned failures)
{
    if (c->regions_len == c->regions_max)
        c->lookup_limit = true;
    else
        c->regions[c->regions_len++] = (struct crawl_region){*prefix, depth, failures};
}

static void start_lookup(struct gn_crawl *c, struct gn_crawl_task *task)
{
    const struct crawl_region *r = &c->regions[c->regions_next++];

    *task = (struct gn_crawl_task){
        .command = {.type = GN_CMD_FIND, .flags = GN_CMDF_EXPLAIN}, .depth = r->depth, .failures = r->failures};
    gn_rng_bytes(&c->rng, &task->command.target, sizeof task->command.target);
    for (unsigned i = 0; i < r->depth; i++)
        gn_id_set_bit(&task->command.target, i, gn_id_bit(&r->prefix, i));
    c->lookups_running++;
}

/* Queues the parts of a lookup's region that lie beyond the nodes which the lookup has found. */
static void split_region(struct gn_crawl *c, const struct gn_crawl_task *task, const struct gn_op_event *event)
{
    const struct gn_id *target = &task->command.target;
    const size_t covered = event->closest_len < COVERED_NODES ? event->closest_len : COVERED_NODES;
    const unsigned shared = gn_id_common_bits(target, &event->closest[covered - 1].id);

    /* No split can separate a single node from itself, so the regions would shrink forever. */
    if (covered == 1)
        return;
    c->lookup_limit = c->lookup_limit || shared >= DEPTH_MAX;
    for (unsigned bit = task->depth; bit <= shared && bit < DEPTH_MAX; bit++) {
        struct gn_id sibling = *target;
        gn_id_set_bit(&sibling, bit, !gn_id_bit(target, bit));
        queue_region(c, &sibling, bit + 1, 0);
    }
}

static void finish_lookup(struct gn_crawl *c, const struct gn_crawl_task *task, const struct gn_op_event *event)
{
    c->lookups_running--;
    if (event->err == GN_E_FULL) { /* The lookup has not run, so it gets its slot in the queue back. */
        c->regions[--c->regions_next] = (struct crawl_region){task->command.target, task->depth, task->failures};
        return;
    }
    c->counts.lookups++;
    /* A single result may mean that all other replies were lost, so it is accepted only in the last attempt. */
    if ((event->err || event->closest_len < 2) && task->failures + 1 < LOOKUP_ATTEMPTS) {
        queue_region(c, &task->command.target, task->depth, task->failures + 1);
        return;
    }
    const bool lone_result = event->closest_len == 1 && c->counts.size > 2;
    c->lookups_failed = c->lookups_failed || event->err || event->closest_len == 0 || lone_result;
    if (event->closest_len > 0)
        split_region(c, task, event);
}

/* ---- Pings ---- */

static bool start_ping(struct gn_crawl *c, struct gn_crawl_task *task)
{
    void *value = NULL;

    for (uint32_t cursor = 0; c->pings_due > 0 && gn_map_next(&c->nodes, &cursor, NULL, &value);) {
        struct crawl_entry *e = value;
        if (!needs_ping(e))
            continue;
        *task = (struct gn_crawl_task){.command = {.type = GN_CMD_PING, .contact = e->node.contact}};
        e->pinging = true;
        c->pings_due--;
        c->pings_running++;
        return true;
    }
    return false;
}

static void finish_ping(struct gn_crawl *c, const struct gn_crawl_task *task, const struct gn_op_event *event)
{
    struct crawl_entry *e = gn_map_get(&c->nodes, &task->command.contact.id);

    c->pings_running--;
    e->pinging = false;
    if (event->err != GN_E_FULL)
        e->pings++;
    c->pings_due += needs_ping(e);
    if (!event->err)
        record_reply(c, &task->command.contact, &e->node.via, event->rtt_us);
}

/* ---- The crawl ---- */

enum gn_err gn_crawl_new(struct gn_crawl **out, const struct gn_alloc *alloc, const uint8_t seed[32],
                         const struct gn_contact *self, uint32_t max_nodes)
{
    static const struct gn_id zero;
    struct gn_crawl *c = gn_alloc_zeroed(alloc, 1, sizeof *c);
    uint8_t hash_key[16];

    *out = NULL;
    if (!c)
        return GN_E_NO_MEMORY;
    c->alloc = alloc;
    c->max_nodes = max_nodes;
    c->regions_max = LOOKUPS_BASE + max_nodes / 2;
    c->regions = gn_alloc_zeroed(alloc, c->regions_max, sizeof *c->regions);
    gn_rng_init(&c->rng, seed);
    gn_rng_bytes(&c->rng, hash_key, sizeof hash_key);
    gn_map_init(&c->nodes, alloc, sizeof(struct gn_id), sizeof(struct crawl_entry), 0);
    gn_map_set_hash_key(&c->nodes, hash_key);
    if (self)
        record_reply(c, self, &zero, 0);
    if (!c->regions || c->no_memory) {
        gn_crawl_free(c);
        return GN_E_NO_MEMORY;
    }
    struct crawl_entry *own = self ? gn_map_get(&c->nodes, &self->id) : NULL;
    if (own)
        own->node.self = true;
    queue_region(c, &zero, 0, 0);
    *out = c;
    return GN_OK;
}

void gn_crawl_free(struct gn_crawl *c)
{
    if (!c)
        return;
    gn_map_fini(&c->nodes);
    gn_alloc_free(c->alloc, c->regions);
    gn_alloc_free(c->alloc, c);
}

bool gn_crawl_next(struct gn_crawl *c, struct gn_crawl_task *task)
{
    if (gn_crawl_is_finished(c))
        return false;
    if (c->regions_next == c->regions_len)
        return c->lookups_running == 0 && start_ping(c, task);
    start_lookup(c, task);
    return true;
}

void gn_crawl_event(struct gn_crawl *c, const struct gn_crawl_task *task, const struct gn_op_event *event)
{
    const struct gn_hop *hop = &event->hop;

    if (event->type == GN_OPEV_HOP && hop->status == GN_HOP_ASKED)
        record_listed(c, &hop->contact, &hop->learned_from);
    else if (event->type == GN_OPEV_HOP && hop->rtt_us != 0)
        record_reply(c, &hop->contact, &hop->learned_from, hop->rtt_us);
    if (event->type != GN_OPEV_DONE)
        return;
    c->queries += event->queries;
    if (task->command.type == GN_CMD_PING)
        finish_ping(c, task, event);
    else
        finish_lookup(c, task, event);
}

bool gn_crawl_is_finished(const struct gn_crawl *c)
{
    const bool idle = c->lookups_running == 0 && c->pings_running == 0;

    return c->node_limit || c->no_memory || (idle && c->regions_next == c->regions_len && c->pings_due == 0);
}

struct gn_api_crawl_progress gn_crawl_progress(const struct gn_crawl *c)
{
    return c->counts;
}

/* ---- The result ---- */

static int compare_node_rtts(const void *a, const void *b)
{
    const struct gn_api_crawl_node *x = a, *y = b;

    return (x->rtt_us > y->rtt_us) - (x->rtt_us < y->rtt_us);
}

static int compare_node_ids(const void *a, const void *b)
{
    const struct gn_api_crawl_node *x = a, *y = b;

    return gn_id_cmp(&x->contact.id, &y->contact.id);
}

/* Computes the distribution of the round-trip times. This function reorders `nodes`. */
static struct gn_api_crawl_rtt summarize_rtts(struct gn_api_crawl_node *nodes, size_t len)
{
    qsort(nodes, len, sizeof *nodes, compare_node_rtts);
    for (; len > 0 && nodes->rtt_us == 0; len--)
        nodes++;
    if (len == 0)
        return (struct gn_api_crawl_rtt){0};
    return (struct gn_api_crawl_rtt){nodes[0].rtt_us, nodes[len / 2].rtt_us, nodes[len * 9 / 10].rtt_us,
                                     nodes[len - 1].rtt_us};
}

/* Returns the reason why the result is partial, or NULL if the result is complete. */
static const char *shortfall_of(const struct gn_crawl *c)
{
    if (c->node_limit)
        return "node-limit";
    if (!gn_crawl_is_finished(c))
        return "timeout";
    if (c->lookup_limit)
        return "lookup-limit";
    if (c->omitted_listed)
        return "node-limit";
    return c->lookups_failed ? "lookups-failed" : NULL;
}

enum gn_err gn_crawl_result(const struct gn_crawl *c, struct gn_api_crawled *out)
{
    const char *shortfall = shortfall_of(c);
    void *value = NULL;

    *out = (struct gn_api_crawled){.counts = c->counts,
                                   .complete = !shortfall,
                                   .ended = shortfall ? shortfall : "complete",
                                   .queries = c->queries};
    out->nodes = c->no_memory ? NULL : gn_alloc_zeroed(c->alloc, gn_map_len(&c->nodes) + 1U, sizeof *out->nodes);
    if (!out->nodes)
        return GN_E_NO_MEMORY;
    for (uint32_t cursor = 0; gn_map_next(&c->nodes, &cursor, NULL, &value);)
        out->nodes[out->nodes_len++] = ((const struct crawl_entry *)value)->node;
    out->rtt = summarize_rtts(out->nodes, out->nodes_len);
    qsort(out->nodes, out->nodes_len, sizeof *out->nodes, compare_node_ids);
    return GN_OK;
}
