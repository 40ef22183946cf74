/* sim/run/warm_start.c - fills the routing tables directly, as if the network had been running for hours.
 *
 * Each bucket is filled with nodes that are spread evenly over its id range, which is the state that lookups and
 * prefix-based selection reach over time. The round-trip times of the contacts are taken from the latency model.
 *
 * A large network needs hundreds of insertions per node, so the loops are arranged to avoid and to overlap cache
 * misses.
 */
#include "base/slice.h"
#include "overlay/kad/table/table.h"
#include "sim/engine/draw.h"
#include "sim/run/state.h"

/* Number of random nodes that are considered for each routing table entry. The node with the lowest latency is kept. */
#define TRIES 4U

struct warm_start {
    struct gn_sim *s;
    struct gn_oracle up;  /* The running nodes. */
    struct gn_oracle all; /* The running nodes that are DHT servers. */
    /* The next two arrays are in the order of `all`, which is sorted by id. */
    uint32_t *places;
    gn_book_handle *contacts; /* The references of the first shard, then those of the second shard, and so on. */
    bool calm;
};

/* Fills one bucket with nodes from entries[first..end). Picks one node from each of `count` equal subranges. */
static void fill_bucket(const struct warm_start *w, uint32_t place, unsigned bucket, size_t first, size_t end)
{
    const uint32_t size = (uint32_t)(end - first), cap = gn_table_bucket_cap(bucket), count = size < cap ? size : cap;
    const gn_book_handle *references = w->contacts + gn_testbed_shard_of(w->s->testbed, place) * w->all.len;
    const uint64_t stream = gn_draw_stream(w->s->head.seed, place, GN_DRAW_WORKLOAD);
    uint32_t ranks[GN_TABLE_WIDEST * TRIES], others[GN_TABLE_WIDEST * TRIES], delays[GN_TABLE_WIDEST * TRIES];
    gn_book_handle contacts[GN_TABLE_WIDEST];

    if (count == 0) {
        return;
    }
    for (uint32_t i = 0, from = 0; i < count; i++) {
        uint32_t width = size * (i + 1U) / count - from, rank = 0;
        for (uint32_t j = 0; j < TRIES; j++) {
            if (j < width) {
                rank = (uint32_t)first + from + gn_draw_below(gn_draw_at(stream, w->s->places[place].draws++), width);
            }
            ranks[i * TRIES + j] = rank;
            others[i * TRIES + j] = w->places[rank];
        }
        from += width;
    }
    gn_testbed_distances(w->s->testbed, delays, place, others, (size_t)count * TRIES);
    for (uint32_t i = 0; i < count; i++) {
        uint64_t best = UINT64_MAX; /* The upper half is the delay, and the lower half is the index. */
        for (uint32_t j = i * TRIES; j < (i + 1U) * TRIES; j++) {
            uint64_t candidate = (uint64_t)delays[j] << 32U | j;
            best = candidate < best ? candidate : best;
        }
        others[i] = others[(uint32_t)best];
        contacts[i] = references[ranks[(uint32_t)best]];
    }
    gn_testbed_introduce(w->s->testbed, place, others, contacts, count);
}

static void fill_table(const struct warm_start *w, uint32_t place, uint64_t head)
{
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

/* Visits the nodes in the order of their ids, because neighbours choose from the same contacts. */
static void fill_tables(void *ctx, unsigned shard)
{
    const struct warm_start *w = ctx;

    for (size_t i = 0; i < w->up.len; i++) {
        const struct gn_oracle_entry *node = &w->up.entries[i];
        if (gn_testbed_shard_of(w->s->testbed, node->place) == shard) {
            fill_table(w, node->place, node->head);
            gn_testbed_warm_start(w->s->testbed, node->place, w->calm, (uint32_t)w->all.len);
        }
    }
}

static enum gn_err list_nodes(struct gn_sim *s, struct gn_oracle *out, bool only_servers)
{
    enum gn_err err = GN_OK;

    gn_oracle_cluster_begins(out);
    for (uint32_t i = 0; err == GN_OK && i < s->head.nodes; i++) {
        if (gn_testbed_is_up(s->testbed, i) &&
            (!only_servers || gn_overlay_is_server(gn_testbed_overlay(s->testbed, i)))) {
            err = gn_oracle_add(out, &gn_testbed_contact(s->testbed, i)->id, i);
        }
    }
    gn_oracle_cluster_ends(out);
    return err;
}

/* Adds each server to the address books only once, and then fills the tables. Because the servers are added in the
 * order of their ids, the contacts of a reply are later close together in memory. */
static enum gn_err introduce_servers(struct warm_start *w)
{
    const struct gn_alloc *alloc = &w->s->meter.alloc;
    const size_t len = w->all.len, total = len * gn_testbed_shards(w->s->testbed);
    size_t held = 0;

    w->places = gn_alloc_zeroed(alloc, len + 1U, sizeof *w->places);
    w->contacts = gn_alloc_zeroed(alloc, total + 1U, sizeof *w->contacts);
    enum gn_err err = w->places && w->contacts ? GN_OK : GN_E_NO_MEMORY;
    for (; err == GN_OK && held < total; held++) {
        w->places[held % len] = w->all.entries[held % len].place;
        err = gn_testbed_hold_contact(w->s->testbed, &w->contacts[held], (unsigned)(held / len), w->places[held % len]);
    }
    if (err == GN_OK) {
        gn_testbed_share(w->s->testbed, fill_tables, w);
    }
    for (size_t i = 0; i < held; i++) {
        gn_testbed_drop_contact(w->s->testbed, (unsigned)(i / len), w->contacts[i]);
    }
    gn_alloc_free(alloc, w->contacts);
    gn_alloc_free(alloc, w->places);
    return err;
}

enum gn_err gn_sim_warm(struct gn_sim *s)
{
    struct warm_start w = {.s = s, .calm = s->head.warm_up == 0};

    gn_oracle_init(&w.up, &s->meter.alloc);
    gn_oracle_init(&w.all, &s->meter.alloc);
    enum gn_err err = list_nodes(s, &w.up, false);
    err = err == GN_OK ? list_nodes(s, &w.all, true) : err;
    err = err == GN_OK ? introduce_servers(&w) : err;
    gn_oracle_cluster_begins(&s->oracle);
    for (uint32_t i = 0; err == GN_OK && i < s->head.nodes; i++) {
        err = gn_testbed_is_up(s->testbed, i) ? gn_sim_grown(s, i) : GN_OK;
    }
    gn_oracle_cluster_ends(&s->oracle);
    gn_oracle_fini(&w.all);
    gn_oracle_fini(&w.up);
    return err;
}
