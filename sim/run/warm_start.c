/* sim/run/warm_start.c - fills the routing tables directly, as if the network had been running for hours.
 *
 * Each bucket is filled with nodes that are spread evenly over its id range, which is the state that lookups and
 * prefix-based selection reach over time. The round-trip times of the contacts are taken from the latency model.
 */
#include "base/prefetch.h"
#include "base/slice.h"
#include "overlay/kad/table.h"
#include "sim/engine/draw.h"
#include "sim/run/state.h"

/* Number of contacts that are inserted as one batch. It is the largest batch that gn_book_expect accepts. */
#define GROUP 16U
/* Number of random nodes that are considered for each routing table entry. The node with the lowest latency is kept. */
#define TRIES 4U

struct warm_start {
    struct gn_sim *s;
    struct gn_oracle all;
    /* A copy of each node's contact, because a simulation thread must not read the data of another thread's nodes. */
    struct gn_contact *contacts;
    bool calm;
};

/* Draws up to TRIES nodes from entries[first..end), and returns the index of the one with the lowest latency from
 * node `place`. */
static uint32_t pick_near(const struct warm_start *w, uint32_t place, size_t first, size_t end)
{
    gn_time_us best = GN_TIME_NEVER;
    uint32_t near = 0;

    for (unsigned i = 0; i < TRIES && i < end - first; i++) {
        size_t at = first + gn_draw_below(gn_sim_draw(w->s, place), (uint32_t)(end - first));
        uint32_t other = w->all.entries[at].place;
        gn_time_us delay = gn_world_distance(w->s->world, place, other);
        if (delay < best) {
            best = delay;
            near = other;
        }
    }
    return near;
}

/* A batch of contacts to insert. Each insertion causes three dependent cache misses, so the batch is prefetched
 * together. */
struct group {
    size_t len;
    uint32_t others[GROUP];
};

static void introduce_group(const struct warm_start *w, uint32_t place, struct group *g)
{
    struct gn_contact contacts[GROUP];

    for (size_t i = 0; i < g->len; i++) {
        contacts[i] = w->contacts[g->others[i]];
    }
    gn_world_expect(w->s->world, place, contacts, g->len);
    for (size_t i = 0; i < g->len; i++) {
        gn_world_introduce(w->s->world, place, g->others[i], &contacts[i]);
    }
    g->len = 0;
}

/* Fills one bucket with nodes from entries[first..end). */
static void fill_bucket(const struct warm_start *w, uint32_t place, unsigned bucket, size_t first, size_t end)
{
    size_t size = end - first, cap = gn_table_bucket_cap(bucket), count = size < cap ? size : cap;
    struct group g = {.len = 0};

    for (size_t i = 0; i < count; i++) { /* Pick one node from each of `count` equal subranges. */
        size_t from = size * i / count, to = size * (i + 1U) / count;
        uint32_t other = pick_near(w, place, first + from, first + to);
        gn_prefetch(&w->contacts[other], sizeof w->contacts[other]);
        g.others[g.len++] = other;
        if (g.len == GROUP || i + 1U == count) {
            introduce_group(w, place, &g);
        }
    }
}

static void fill_table(const struct warm_start *w, uint32_t place)
{
    uint64_t head = gn_load_u64(w->contacts[place].id.b);
    size_t first, end;

    for (unsigned bucket = 0; bucket < 64U; bucket++) {
        /* Flip the bit in which this bucket's ids differ from the node's own id. */
        uint64_t other = head ^ UINT64_C(1) << (63U - bucket);
        gn_oracle_range(&w->all, &first, &end, other, bucket + 1U);
        fill_bucket(w, place, bucket, first, end);
        gn_oracle_range(&w->all, &first, &end, head, bucket + 1U);
        if (end - first <= 1U) {
            return; /* All deeper buckets would be empty. */
        }
    }
}

static void fill_tables(void *ctx, unsigned shard)
{
    const struct warm_start *w = ctx;
    const struct gn_world *world = w->s->world;

    for (uint32_t i = 0; i < w->s->head.nodes; i++) {
        if (gn_world_shard_of(world, i) == shard && gn_world_is_up(world, i)) {
            fill_table(w, i);
            gn_world_warm_start(w->s->world, i, w->calm, (uint32_t)w->all.len);
        }
    }
}

static enum gn_err list_all(struct warm_start *w)
{
    const struct gn_world *world = w->s->world;
    enum gn_err err = w->contacts ? GN_OK : GN_E_NO_MEMORY;

    gn_oracle_cluster_begins(&w->all);
    for (uint32_t i = 0; err == GN_OK && i < w->s->head.nodes; i++) {
        w->contacts[i] = *gn_world_contact(world, i);
        if (gn_world_is_up(world, i) && gn_overlay_is_server(gn_world_overlay(world, i))) {
            err = gn_oracle_add(&w->all, &w->contacts[i].id, i);
        }
    }
    gn_oracle_cluster_ends(&w->all);
    return err;
}

enum gn_err gn_sim_warm(struct gn_sim *s)
{
    struct warm_start w = {.s = s,
                           .contacts = gn_alloc_zeroed(&s->meter.alloc, s->head.nodes, sizeof *w.contacts),
                           .calm = s->head.warm_up == 0};

    gn_oracle_init(&w.all, &s->meter.alloc);
    enum gn_err err = list_all(&w);
    if (err == GN_OK) {
        gn_world_share(s->world, fill_tables, &w);
    }
    gn_oracle_cluster_begins(&s->oracle);
    for (uint32_t i = 0; err == GN_OK && i < s->head.nodes; i++) {
        err = gn_world_is_up(s->world, i) ? gn_sim_grown(s, i) : GN_OK;
    }
    gn_oracle_cluster_ends(&s->oracle);
    gn_oracle_fini(&w.all);
    gn_alloc_free(&s->meter.alloc, w.contacts);
    return err;
}
