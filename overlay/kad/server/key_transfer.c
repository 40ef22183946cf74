/* overlay/kad/server/key_transfer.c - fetches missing records from neighbouring nodes. */
#include "overlay/kad/server/key_transfer.h"

#include "overlay/kad/kad.h"
#include "overlay/kad/op/op.h"
#include "overlay/kad/server/range.h"
#include "overlay/kad/server/server.h"
#include "overlay/msg/record.h"

/* Delay before this node first fetches records from its neighbours. By then, they have added it to their routing
 * tables. */
#define FIRST_US GN_SECONDS(10)
#define RETRY_US GN_SECONDS(2)
#define EVERY_US GN_MINUTES(5)
#define HIGH_CHURN_US GN_SECONDS(90) /* Interval at which records are fetched from a neighbour under high churn. */
#define TIMEOUT_US GN_SECONDS(30)    /* Time limit for reading the local store and receiving one reply. */
/* The delay before the first early attempt of a fleet's server. The delay doubles for each further attempt. */
#define EARLY_US GN_MS(50)
#define EARLY_ATTEMPTS 6U
#define EARLY_LIMIT_FACTOR 256U /* The first transfers of such a server may exceed the limits by this factor. */
#define CHANGES (GN_KAD_K / 4U) /* The early attempts start again after this many new or departed neighbours. */
#define PICKS 3U
/* Number of records per read of the local store. It is small because the store returns complete records. */
#define BATCH 16U

struct gn_key_transfer_run {
    gn_book_handle peer; /* The neighbour that is being queried. The transfer holds a reference. */
    uint32_t req;        /* Number of the pending request to the local store, or 0. */
    uint32_t call;       /* Handle of the query that awaits its reply, or 0. */
    uint8_t via;         /* A value of enum gn_via. */
    bool again;
    uint32_t queries, taken;
    /* The key range to scan locally, which is wider than the range that the neighbour returns. */
    struct gn_range range;
    struct gn_msg_place at; /* The position up to which the local store has been scanned. */
    struct gn_msg_query q;
};

static void arm_key_transfer(struct gn_kad *k, gn_time_us after)
{
    gn_alarms_set(&k->alarms, &k->timers, GN_ALARM_KEY_TRANSFER,
                  gn_time_add(k->now, gn_rng_jitter(k->env->rng, after, 20)));
}

unsigned gn_key_transfer_tenths(const struct gn_kad *k)
{
    unsigned replicas = k->tuning.replicas != 0 ? k->tuning.replicas : GN_KAD_K;

    return GN_KEY_TRANSFER_TENTHS * replicas / GN_KAD_K;
}

void gn_key_transfer_init(struct gn_kad *k, struct gn_key_transfer *h, struct gn_server *server)
{
    *h = (struct gn_key_transfer){.server = server};
    gn_growth_init(k);
    if ((k->without & GN_WITHOUT_KEY_TRANSFER) == 0) {
        arm_key_transfer(k, FIRST_US);
    }
}

/* Schedules the next early attempt. Returns false if the early attempts have ended or have not begun. */
static bool arm_early_attempt(struct gn_kad *k, struct gn_key_transfer *h)
{
    if (h->early == 0 || h->early == EARLY_ATTEMPTS) {
        return false;
    }
    arm_key_transfer(k, EARLY_US << h->early++);
    return true;
}

void gn_key_transfer_note_peer(struct gn_kad *k, struct gn_key_transfer *h, const struct gn_contact *from,
                               bool is_change)
{
    if (is_change && h->until_restart > 0 && gn_table_is_near(&k->table, &from->id)) {
        h->until_restart--;
    }
    if (h->until_restart > 0 || !k->server || !gn_table_relies_on(&k->table, &from->addr) ||
        (k->without & GN_WITHOUT_KEY_TRANSFER) != 0) {
        return;
    }
    h->until_restart = (uint8_t)(k->table.len / 2U < CHANGES ? k->table.len / 2U + 1U : CHANGES);
    h->finished = 0;
    h->early = 1;
    if (!h->run) {
        arm_key_transfer(k, EARLY_US);
    }
}

void gn_key_transfer_note_server(struct gn_kad *k, struct gn_key_transfer *h)
{
    if (!h->run && h->early == 0 && (k->without & GN_WITHOUT_KEY_TRANSFER) == 0) {
        arm_key_transfer(k, RETRY_US);
    }
}

bool gn_key_transfer_has_fetched(const struct gn_key_transfer *h)
{
    return h->finished == GN_KEY_TRANSFER_SOURCES;
}

static void drop_run(struct gn_kad *k, struct gn_key_transfer *h)
{
    if (h->run) {
        gn_rpc_disown(k, h->run->call);
        gn_book_drop(k->book, h->run->peer);
        gn_alloc_free(k->env->alloc, h->run);
        h->run = NULL;
    }
}

void gn_key_transfer_fini(struct gn_kad *k, struct gn_key_transfer *h)
{
    drop_run(k, h);
    gn_book_drop(k->book, h->again);
}

static void abort_key_transfer(struct gn_kad *k, struct gn_key_transfer *h)
{
    drop_run(k, h);
    if (!arm_early_attempt(k, h)) {
        arm_key_transfer(k, RETRY_US);
    }
}

static uint32_t source_mark(const struct gn_kad *k, gn_book_handle peer)
{
    return gn_load_u32(gn_book_get(k->book, peer)->id.b + GN_ID_BYTES - 4U);
}

static void finish_key_transfer(struct gn_kad *k, struct gn_key_transfer *h)
{
    GN_LOG(k->env->log, GN_LOG_DEBUG, "kad.handover.done", GN_F_U64("queries", h->run->queries),
           GN_F_U64("records", h->run->taken));
    if (!gn_key_transfer_has_fetched(h)) {
        h->sources[h->finished++] = source_mark(k, h->run->peer);
    }
    drop_run(k, h);
    if (!gn_key_transfer_has_fetched(h)) {
        arm_key_transfer(k, EARLY_US);
    } else if (!arm_early_attempt(k, h)) {
        arm_key_transfer(k, gn_rpc_is_high_churn(&k->rpc) ? HIGH_CHURN_US : EVERY_US);
    }
}

/* ---- Listing the local records ---- */

static void send_records_query(struct gn_kad *k, struct gn_key_transfer *h)
{
    struct gn_key_transfer_run *run = h->run;
    struct gn_call_for purpose = {.owner = GN_CALL_KEY_TRANSFER, .why = GN_WHY_PUBLISH};

    GN_CHECK_SLOW(run->call == 0 && run->req == 0); /* A transfer has one pending request at a time. */
    run->queries++;
    if (run->queries > GN_KEY_TRANSFER_DATAGRAMS) {
        run->via = GN_VIA_STREAM;
    }
    if (gn_rpc_send(k, &run->call, run->peer, (enum gn_via)run->via, &run->q, purpose) != GN_OK) {
        abort_key_transfer(k, h);
    }
}

/* Reads the next batch of local records, whose fingerprints are listed in the query so that the reply omits them. At
 * the end of the key range, sends the query instead. */
static void read_own_records(struct gn_kad *k, struct gn_key_transfer *h)
{
    struct gn_key_transfer_run *run = h->run;
    struct gn_effect fx = {.type = GN_FX_STORE};

    if (!gn_range_enter(&run->range, &run->at)) {
        send_records_query(k, h);
        return;
    }
    k->next_req = (k->next_req + 1U) & GN_REQ_NUMBER_MAX;
    fx.u.store = gn_range_scan(&run->at, BATCH);
    fx.u.store.req = GN_REQ_MAKE(GN_REQ_KEY_TRANSFER, k->next_req);
    run->req = fx.u.store.req;
    if (gn_outbox_push(k->out, &fx) != GN_OK) {
        k->counters->outbox_full++;
        abort_key_transfer(k, h);
    }
}

/* Starts the query for the part of the range that follows q.from. */
static void query_next_range(struct gn_kad *k, struct gn_key_transfer *h)
{
    struct gn_key_transfer_run *run = h->run;

    /* The record fingerprints depend on the txid, so a new txid keeps a fingerprint collision from repeating. */
    run->q.txid = (uint64_t)gn_rng_u32(k->env->rng) << 32U;
    run->q.marks_len = 0;
    run->q.has_until = false;
    run->at = run->q.from;
    gn_alarms_set(&k->alarms, &k->timers, GN_ALARM_KEY_TRANSFER, gn_time_add(k->now, TIMEOUT_US));
    read_own_records(k, h);
}

void gn_key_transfer_stored(struct gn_kad *k, struct gn_key_transfer *h, const struct gn_store_answer *answer)
{
    struct gn_key_transfer_run *run = h->run;
    struct gn_msg_query *q = run ? &run->q : NULL;

    if (!run || run->req != answer->req) {
        return;
    }
    run->req = 0;
    if (answer->err != GN_OK && answer->err != GN_E_NOT_FOUND) {
        abort_key_transfer(k, h);
        return;
    }
    for (size_t i = 0; i < answer->entries_len; i++) {
        const struct gn_store_entry *e = &answer->entries[i];

        run->at = gn_range_place(e);
        if (!gn_range_has(&run->range, &e->target)) {
            read_own_records(k, h);
            return;
        }
        GN_CHECK(q->marks_len < GN_MSG_MARKS_MAX);
        q->marks[q->marks_len++] = gn_msg_mark_record(q->txid, &run->at, e->seq);
        if (q->marks_len == GN_MSG_MARKS_MAX) {
            q->has_until = true;
            q->until = run->at;
            send_records_query(k, h);
            return;
        }
    }
    if (answer->entries_len == BATCH) {
        read_own_records(k, h);
    } else {
        send_records_query(k, h);
    }
}

/* ---- Querying a neighbour ---- */

/* Samples a few of the k closest nodes, and returns the one that replied most recently, or 0 if there is none. The
 * choice is random so that neighbours that all lack a record do not query only each other. The first transfers use
 * different nodes. */
static gn_book_handle pick_key_source(struct gn_kad *k, const struct gn_key_transfer *t)
{
    struct gn_table_filter filter = {.target = &k->table.self, .which = GN_TABLE_LIVE, .now = k->now};
    gn_book_handle near[GN_KAD_K], best = 0;
    size_t n = gn_table_closest(&k->table, near, GN_KAD_K, &filter);
    uint32_t best_s = 0;

    for (unsigned used = 0; used < t->finished && !gn_key_transfer_has_fetched(t); used++) {
        for (size_t i = 0; i < n && n > 1; i++) {
            if (source_mark(k, near[i]) == t->sources[used]) {
                near[i] = near[--n];
            }
        }
    }
    for (unsigned i = 0; i < PICKS && n > 0; i++) {
        gn_book_handle h = near[gn_rng_below(k->env->rng, n)];
        struct gn_table_entry e = gn_table_find(&k->table, &gn_book_get(k->book, h)->id);

        if (best == 0 || e.answered_s > best_s) {
            best = h;
            best_s = e.answered_s;
        }
    }
    return best;
}

void gn_key_transfer_alarm(struct gn_kad *k, struct gn_key_transfer *h)
{
    bool again = h->again != 0;

    if (h->early > 0 && !h->run && gn_op_bootstraps(k)) { /* The bootstrap lookup is still finding the neighbours. */
        arm_key_transfer(k, EARLY_US);
        return;
    }
    (void)gn_growth_check(k);
    gn_book_handle peer = again ? h->again : gn_book_hold(k->book, pick_key_source(k, h));

    h->again = 0;
    drop_run(k, h); /* If the previous key transfer is still running, it has timed out. */
    if (k->server && !k->has_left && peer != 0) {
        h->run = gn_alloc_zeroed(k->env->alloc, 1, sizeof *h->run);
    }
    if (!h->run) { /* There is no neighbour to query, this node is a client, or memory ran out. */
        gn_book_drop(k->book, peer);
        arm_key_transfer(k, k->server ? RETRY_US : EVERY_US);
        return;
    }
    h->run->peer = peer;
    h->run->again = again;
    h->run->via = GN_VIA_DATAGRAM;
    h->run->range = gn_range_around(&k->table.self, gn_netsize_reach(&k->size, 2U * gn_key_transfer_tenths(k)));
    h->run->q.method = GN_MSG_RECORDS;
    query_next_range(k, h);
}

static void store_received_records(struct gn_kad *k, struct gn_key_transfer *h, const struct gn_msg_reply *reply)
{
    const struct gn_addr *source = &gn_book_get(k->book, h->run->peer)->addr;

    for (size_t i = 0; i < reply->values_len; i++) {
        /* A record that cannot be stored now is offered again in the next transfer. */
        if (gn_server_take(h->server, k->out, reply->values[i], source, k->now, k->wall) == GN_OK) {
            h->run->taken++;
            h->received++;
        }
    }
}

void gn_key_transfer_stalled(struct gn_kad *k, struct gn_key_transfer *h, const struct gn_call *call)
{
    if (call->stage == GN_CALL_SLOW && call->via == GN_VIA_DATAGRAM) {
        /* If the retransmission fails, the original query is still pending. */
        (void)gn_rpc_resend(k, h->run->call, &h->run->q);
    } else if (call->stage == GN_CALL_DEAD) {
        gn_key_transfer_replied(k, h, NULL);
    }
}

void gn_key_transfer_replied(struct gn_kad *k, struct gn_key_transfer *h, const struct gn_msg_reply *reply)
{
    struct gn_key_transfer_run *run = h->run;
    const struct gn_msg_place *next;

    GN_CHECK(run != NULL && h->again == 0);
    run->call = 0;
    if (reply && reply->status == GN_MSG_TOO_BIG && run->via == GN_VIA_DATAGRAM) {
        run->via = GN_VIA_STREAM;
        send_records_query(k, h);
        return;
    }
    if (reply && reply->status == GN_MSG_REFUSED && !run->again) {
        /* The neighbour now pings this node to verify it, so a second attempt can succeed. */
        h->again = gn_book_hold(k->book, run->peer);
    }
    if (!reply || reply->status != GN_MSG_OK) {
        abort_key_transfer(k, h);
        return;
    }
    store_received_records(k, h, reply);
    next = reply->has_next ? &reply->next : &run->q.until;
    const uint32_t factor = h->early > 0 && !gn_key_transfer_has_fetched(h) ? EARLY_LIMIT_FACTOR : 1U;
    if ((!reply->has_next && !run->q.has_until) || gn_msg_place_compare(next, &run->q.from) <= 0 ||
        run->taken >= factor * GN_KEY_TRANSFER_RECORDS || run->queries >= factor * GN_KEY_TRANSFER_QUERIES) {
        finish_key_transfer(k, h);
        return;
    }
    run->q.from = *next;
    query_next_range(k, h);
}
