/* sim/testbed/testbed_disk.c - storage requests of simulated nodes, and disk faults.
 *
 * A write is visible to its node immediately, but is durable only when its completion is delivered. A crash in
 * between may undo the write or leave half of it. If `disk_spare` is set, a fault is skipped when no other running
 * node has an identical copy of the record.
 */
#include <string.h>

#include "base/array.h"
#include "base/check.h"
#include "sim/engine/draw.h"
#include "sim/testbed/testbed_state.h"

#define READS_MAX 64U
#define COUNTER (UINT64_C(7) << 60U) /* First gn_draw counter for disk faults. Each request uses four. */

/* ---- Faults ---- */

enum fault { FAULT_ERROR, FAULT_SLOW, FAULT_FORGET, FAULT_TORN };

static bool does_fault_strike(const struct gn_testbed *w, const struct gn_testbed_node *n, enum fault fault,
                              uint32_t ppm)
{
    uint64_t counter = COUNTER + UINT64_C(4) * n->disk_ops + (uint64_t)fault;

    return ppm > 0 && gn_draw_hit(gn_draw(w->random_seed, gn_testbed_place(w, n), GN_DRAW_FAULT, counter), ppm);
}

/* Returns true if another running node stores an identical copy of the record. */
static bool is_elsewhere(struct gn_testbed *w, const struct gn_testbed_node *n, const struct gn_store_entry *e)
{
    for (uint32_t i = 0; i < w->config.places; i++) {
        struct gn_testbed_node *other = &w->nodes[i];
        struct gn_store_entry copy = *e;
        if (other != n && other->overlay && gn_disk_fetch(&other->disk, &copy) && gn_slice_eq(copy.record, e->record)) {
            return true;
        }
    }
    return false;
}

static bool may_lose_entry(struct gn_shard *l, const struct gn_testbed_node *n, const struct gn_store_entry *e)
{
    struct gn_testbed *w = l->testbed;
    bool may = !w->config.net.disk_spare || is_elsewhere(w, n, e);

    l->totals.disk_spared += !may;
    return may;
}

static void write_back(struct gn_shard *l, struct gn_testbed_node *n, const struct gn_store_entry *e, bool there)
{
    struct gn_store_request r = {.op = there ? GN_STORE_PUT : GN_STORE_DELETE, .entry = *e};
    uint32_t dropped;
    enum gn_err err = gn_disk_write(&n->disk, &dropped, &l->meter.alloc, &r);

    if (err == GN_E_NO_MEMORY) {
        gn_testbed_fail(l, err);
    }
}

/* Corrupts a stored record, by truncating it to half its length or by flipping one bit. */
static void damage_entry(struct gn_shard *l, struct gn_testbed_node *n, const struct gn_store_entry *e, bool half,
                         uint64_t draw)
{
    struct gn_store_entry bad = *e;
    uint8_t *bytes = gn_alloc_zeroed(&l->meter.alloc, e->record.len + 1U, 1);

    if (!bytes) {
        gn_testbed_fail(l, GN_E_NO_MEMORY);
        return;
    }
    memcpy(bytes, e->record.data, e->record.len);
    bad.record = gn_slice_of(bytes, half ? e->record.len / 2U + 1U : e->record.len);
    if (!half) {
        bytes[gn_draw_below(draw, (uint32_t)e->record.len)] ^= (uint8_t)(1U << (draw & 7U));
    }
    write_back(l, n, &bad, true);
    gn_alloc_free(&l->meter.alloc, bytes);
}

void gn_testbed_set_full(struct gn_testbed *w, uint32_t place, bool full)
{
    if (!w->full) {
        w->full = gn_alloc_zeroed(&w->meter.alloc, w->config.places, 1);
    }
    if (!w->full) {
        gn_testbed_fail(w->shards[0], GN_E_NO_MEMORY);
        return;
    }
    w->full[place] = full;
}

enum gn_err gn_testbed_rot(struct gn_testbed *w, uint32_t place, uint64_t draw)
{
    struct gn_shard *l = gn_testbed_shard(w, place);
    struct gn_testbed_node *n = &w->nodes[place];
    struct gn_store_entry e;

    if (gn_disk_pick(&n->disk, &e, gn_draw_mix(draw)) && may_lose_entry(l, n, &e) && gn_disk_fetch(&n->disk, &e)) {
        damage_entry(l, n, &e, false, draw);
        l->totals.disk_rotten++;
        gn_testbed_hash_value(l, n, draw);
    }
    return l->err;
}

/* ---- Writes that are not durable yet ---- */

static void forget_unsynced(struct gn_shard *l, size_t at)
{
    GN_CHECK(at < l->unsynced_len);
    gn_alloc_free(&l->meter.alloc, l->unsynced[at].copy);
    l->unsynced_len--;
    memmove(&l->unsynced[at], &l->unsynced[at + 1U], (l->unsynced_len - at) * sizeof l->unsynced[0]);
}

/* Saves the current record before a PUT overwrites it. If allocation fails, records the error, which ends the run,
 * and returns false. */
static bool keep_unsynced(struct gn_shard *l, struct gn_testbed_node *n, const struct gn_store_entry *key)
{
    struct gn_testbed_unsynced u = {.place = gn_testbed_place(l->testbed, n), .was = *key};

    if (GN_ARRAY_RESERVE(&l->meter.alloc, &l->unsynced, &l->unsynced_cap, l->unsynced_len + 1U, 16U, SIZE_MAX)) {
        gn_testbed_fail(l, GN_E_NO_MEMORY);
        return false;
    }
    if (gn_disk_fetch(&n->disk, &u.was)) {
        u.copy = gn_alloc_zeroed(&l->meter.alloc, u.was.record.len, 1);
        if (!u.copy) {
            gn_testbed_fail(l, GN_E_NO_MEMORY);
            return false;
        }
        memcpy(u.copy, u.was.record.data, u.was.record.len);
    }
    u.was.record = gn_slice_of(u.copy, u.copy ? u.was.record.len : 0);
    l->unsynced[l->unsynced_len++] = u;
    return true;
}

/* Decides at random whether a crash keeps, undoes or tears a write that was not yet durable. */
static void undo_write(struct gn_shard *l, struct gn_testbed_node *n, const struct gn_testbed_unsynced *u)
{
    struct gn_testbed *w = l->testbed;
    struct gn_store_entry now = u->was;

    if (!does_fault_strike(w, n, FAULT_FORGET, w->config.net.disk_forget_ppm) || !gn_disk_fetch(&n->disk, &now) ||
        !may_lose_entry(l, n, &now)) {
        return;
    }
    if (does_fault_strike(w, n, FAULT_TORN, w->config.net.disk_torn_ppm) && gn_disk_fetch(&n->disk, &now)) {
        l->totals.disk_torn++;
        damage_entry(l, n, &now, true, 0);
    } else {
        l->totals.disk_forgotten++;
        write_back(l, n, &u->was, u->copy != NULL);
    }
}

/* Writes are undone from newest to oldest, so that the original record is restored last. */
void gn_testbed_crash_disk(struct gn_shard *l, struct gn_testbed_node *n)
{
    uint32_t place = gn_testbed_place(l->testbed, n);

    for (size_t i = l->unsynced_len; i > 0; i--) {
        if (l->unsynced[i - 1U].place == place) {
            n->disk_ops++;
            undo_write(l, n, &l->unsynced[i - 1U]);
            forget_unsynced(l, i - 1U);
        }
    }
}

void gn_testbed_disks_fini(struct gn_shard *l)
{
    while (l->unsynced_len > 0) {
        forget_unsynced(l, l->unsynced_len - 1U);
    }
    gn_alloc_free(&l->meter.alloc, l->unsynced);
    l->unsynced = NULL;
}

/* ---- Requests ---- */

/* Schedules the completion of a write and returns its packet handle. The completion is a packet without a body, in
 * which `txid` is the request id and `life` identifies the node instance. */
static uint32_t queue_stored(struct gn_shard *l, struct gn_testbed_node *n, const struct gn_store_answer *a,
                             gn_time_us after)
{
    uint32_t handle = 0;
    struct gn_packet *p;
    enum gn_err err = gn_packets_take(&l->packets, &handle, &p, 0);

    if (err != GN_OK) {
        gn_testbed_fail(l, err);
        return 0;
    }
    p->txid = a->req;
    p->tag = (uint64_t)a->err;
    p->to_id = a->records_total;
    p->contact = 0;
    p->life = n->life;
    gn_testbed_queue(l, l->now + after, gn_testbed_place(l->testbed, n), n,
                     (uint32_t)GN_TESTBED_STORED << GN_TESTBED_REF_BITS | handle);
    return handle;
}

static void keep_read(struct gn_shard *l, const struct gn_store_request *r)
{
    if (GN_ARRAY_RESERVE(&l->meter.alloc, &l->reads, &l->reads_cap, l->reads_len + 1U, READS_MAX, SIZE_MAX)) {
        gn_testbed_fail(l, GN_E_NO_MEMORY);
        return;
    }
    l->reads[l->reads_len++] = *r;
}

/* Applies disk faults to a write. Returns GN_OK if the write may proceed, and adds any extra delay to *after. */
static enum gn_err admit_request(struct gn_shard *l, struct gn_testbed_node *n, const struct gn_store_request *r,
                                 gn_time_us *after)
{
    struct gn_testbed *w = l->testbed;
    bool full = w->full && w->full[gn_testbed_place(w, n)];

    n->disk_ops += w->disks_fail;
    if (full && (r->op == GN_STORE_PUT || r->op == GN_STORE_SAVE_TABLE)) {
        return GN_E_NO_SPACE;
    }
    if (w->disks_fail && does_fault_strike(w, n, FAULT_ERROR, w->config.net.disk_error_ppm)) {
        l->totals.disk_errors++;
        return GN_E_IO;
    }
    *after += w->disks_fail && does_fault_strike(w, n, FAULT_SLOW, w->config.net.disk_slow_ppm)
                  ? w->config.net.disk_slow_us
                  : 0;
    return GN_OK;
}

void gn_testbed_query_store(struct gn_shard *l, struct gn_testbed_node *n, const struct gn_store_request *r)
{
    struct gn_testbed *w = l->testbed;
    struct gn_store_answer a = {.req = r->req};
    gn_time_us after = w->config.store_us;
    uint32_t dropped = 0;

    if (gn_disk_is_read(r->op)) {
        keep_read(l, r);
        return;
    }
    if (r->op == GN_STORE_SAVE_TABLE && !w->config.keep_tables) {
        return;
    }
    a.err = admit_request(l, n, r, &after);
    bool may_be_forgotten = a.err == GN_OK && r->op == GN_STORE_PUT && w->config.net.disk_forget_ppm > 0;
    if (may_be_forgotten && !keep_unsynced(l, n, &r->entry)) {
        return;
    }
    if (a.err == GN_OK) {
        a.err = gn_disk_write(&n->disk, &dropped, &l->meter.alloc, r);
        a.records_total = dropped;
    }
    if (a.err == GN_E_NO_MEMORY) {
        gn_testbed_fail(l, a.err);
        return;
    }
    if (r->op != GN_STORE_SAVE_TABLE) { /* The overlay expects no completion when it saves its routing table. */
        uint32_t handle = queue_stored(l, n, &a, after);
        if (may_be_forgotten) {
            l->unsynced[l->unsynced_len - 1U].packet = handle;
        }
    }
}

void gn_testbed_read_store(struct gn_shard *l, struct gn_testbed_node *n, struct gn_store_answer *answer,
                           const struct gn_store_request *request)
{
    struct gn_testbed *w = l->testbed;

    n->disk_ops += w->disks_fail;
    if (w->disks_fail && does_fault_strike(w, n, FAULT_ERROR, w->config.net.disk_error_ppm)) {
        l->totals.disk_errors++;
        *answer = (struct gn_store_answer){.req = request->req, .err = GN_E_IO};
        return;
    }
    gn_disk_read(&n->disk, answer, &l->scratch, request);
    if (answer->err == GN_E_NO_MEMORY) {
        gn_testbed_fail(l, GN_E_NO_MEMORY);
    }
}

static void settle_unsynced(struct gn_shard *l, uint32_t place, uint32_t handle)
{
    for (size_t i = 0; i < l->unsynced_len; i++) {
        if (l->unsynced[i].place == place && l->unsynced[i].packet == handle) {
            forget_unsynced(l, i);
            return;
        }
    }
}

void gn_testbed_finish_write(struct gn_shard *l, struct gn_testbed_node *n, uint32_t handle)
{
    const struct gn_packet *p = gn_packets_get(&l->packets, handle);
    struct gn_input in = {.type = GN_IN_STORE};

    if (n->overlay && p->life == n->life) {
        settle_unsynced(l, gn_testbed_place(l->testbed, n), handle);
        in.u.store.req = (uint32_t)p->txid;
        in.u.store.err = (enum gn_err)p->tag;
        in.u.store.records_total = p->to_id;
        (void)gn_testbed_deliver(l, n, &in); /* The overlay rejects the result if its operation has already finished. */
    }
    gn_testbed_drop_packet(l, handle);
}
