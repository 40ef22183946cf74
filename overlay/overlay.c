/* overlay/overlay.c - the step function of the DHT, which dispatches one input and then runs the timers that are
 * due. */
#include "overlay/overlay.h"

#include "base/check.h"
#include "base/prefetch.h"
#include "overlay/kad/kad.h"
#include "overlay/kad/lookup/holders.h"
#include "overlay/kad/op/op.h"
#include "overlay/kad/publish/publish.h"
#include "overlay/kad/publish/region.h"
#include "overlay/kad/reach/observed.h"
#include "overlay/kad/reach/probe.h"
#include "overlay/kad/reach/public_address.h"
#include "overlay/kad/server/key_transfer.h"
#include "overlay/kad/server/server.h"
#include "overlay/kad/table/failed_peers.h"
#include "overlay/kad/table/maintain.h"
#include "overlay/kad/table/merge.h"
#include "overlay/msg/msg.h"

struct gn_overlay {
    struct gn_server *server;
    gn_time_us skew; /* Offset that is added to the driver's time to compensate for backward jumps of its clock. */
    bool started;    /* The scan of the store for this node's own records has been started. */
    uint16_t departures;
    struct gn_kad kad;
    struct gn_observed *observed; /* Votes on this node's public address. NULL if the address is not tracked. */
    struct gn_maintain maintain;
    struct gn_key_transfer key_transfer;
};

/* Optional state that is allocated directly after struct gn_overlay. A simulated node omits it to save memory if the
 * node shares its address book and counters, and has a fixed mode. */
struct gn_overlay_own {
    struct gn_book book;
    struct gn_recent_sends sent;
    struct gn_observed observed;
    struct gn_overlay_counters counters;
};

/* ---- Read-only inspection ---- */

#define SERVER_BYTES 320U /* Bytes of struct gn_server to prefetch, which include its rate limits. */

const struct gn_overlay_counters *gn_overlay_counters(const struct gn_overlay *o)
{
    return o->kad.counters;
}

void gn_overlay_prefetch(const struct gn_overlay *o)
{
    gn_prefetch(o, offsetof(struct gn_overlay, kad.table.cluster));
    gn_prefetch(&o->kad.rpc, offsetof(struct gn_kad, alarms) + GN_CACHE_LINE - offsetof(struct gn_kad, rpc));
}

void gn_overlay_prefetch_parts(const struct gn_overlay *o)
{
    gn_prefetch(o->server, SERVER_BYTES);
    gn_prefetch(o->kad.publish, 1);
    gn_prefetch(o->kad.timers.heap.root, sizeof *o->kad.timers.heap.root);
    gn_prefetch(o->kad.table.buckets, o->kad.table.buckets_len * sizeof *o->kad.table.buckets);
    gn_prefetch(&o->kad.probe, 1);
}

void gn_overlay_prefetch_for(const struct gn_overlay *o, const struct gn_id *from, const struct gn_id *target)
{
    gn_table_prefetch(&o->kad.table, from);
    if (target) {
        gn_table_prefetch_closest(&o->kad.table, target);
        gn_server_prefetch(o->server);
    } else {
        gn_prefetch(o->kad.rpc.calls.objects, 1);
    }
}

size_t gn_overlay_peers_len(const struct gn_overlay *o)
{
    return o->kad.table.len;
}

unsigned gn_overlay_departures(const struct gn_overlay *o)
{
    return o->departures;
}

void gn_overlay_health(const struct gn_overlay *o, struct gn_overlay_health *out)
{
    const struct gn_table *t = &o->kad.table;

    *out = (struct gn_overlay_health){.heard_at = gn_time_sub(GN_SECONDS((gn_time_us)t->heard_s), o->skew)};
    for (unsigned i = 0; i < t->buckets_len; i++) {
        for (unsigned at = 0; at < t->buckets[i].len; at++) {
            out->responding += gn_bucket_misses(&t->buckets[i], at) == 0;
        }
    }
    for (uint32_t cursor = 0, call; o->kad.has_left && (call = gn_slab_next(&o->kad.rpc.calls, &cursor)) != 0;) {
        out->notices_pending += gn_rpc_get(&o->kad, call)->why == GN_WHY_LEAVE;
    }
    const bool may_serve = o->kad.server ? !gn_addr_is_loopback(&o->kad.addr) : gn_probe_may_succeed(&o->kad);
    out->may_serve = may_serve && o->kad.mode != GN_MODE_CLIENT;
    out->has_fetched = gn_key_transfer_has_fetched(&o->key_transfer);
    out->records_fetched = o->key_transfer.received;
    out->unreached = o->kad.rpc.unreached;
    out->is_cut_off = out->unreached > 5U && 2U * out->unreached >= out->responding;
    const struct gn_reach_probe *p = o->kad.probe;
    out->declined = p ? p->declined : 0;
    out->is_private = p && o->kad.all_private && !p->among_routed;
    out->is_untranslated = p && (p->is_direct[gn_probe_seen_at(GN_ADDR_V4)] || (p->among_routed && !p->among_public));
    out->is_narrow = gn_table_is_narrow(t);
    out->isolated = t->len > 0 && (out->responding == 0 || o->kad.rpc.lookup_unanswered);
}

/* Writes up to `cap` entries of a bucket, or of its replacement cache, to `out`. Returns the total number of such
 * entries. */
static size_t list_peers(const struct gn_kad *k, unsigned bucket, bool replacements, struct gn_peer_info *out,
                         size_t cap)
{
    const struct gn_bucket *b = &k->table.buckets[bucket];
    unsigned from = replacements ? b->len : 0, len = replacements ? b->replacements_len : b->len;

    gn_bucket_expect(b, k->book, from, len < cap ? len : (unsigned)cap);
    for (unsigned i = 0; i < len && i < cap; i++) {
        struct gn_table_entry e = gn_bucket_get(b, &k->table.clock, from + i);

        out[i] = (struct gn_peer_info){
            .contact = *gn_book_get(k->book, e.contact),
            .bucket = bucket,
            .live = gn_table_is_live(&k->table, e, k->now),
            .replacement = replacements,
            .srtt_us = gn_rtt_of(e.rtt).srtt_us,
            .last_seen = GN_SECONDS((gn_time_us)e.answered_s),
            .misses = e.misses,
        };
    }
    return len;
}

/* Returns `cap - n`, or 0 if `n` is larger. */
static size_t slots_left(size_t cap, size_t n)
{
    return cap > n ? cap - n : 0;
}

size_t gn_overlay_peers(const struct gn_overlay *o, struct gn_peer_info *out, size_t cap)
{
    size_t n = 0;

    for (unsigned replacements = 0; replacements < 2U; replacements++) {
        for (unsigned i = 0; i < o->kad.table.buckets_len; i++) {
            n += list_peers(&o->kad, i, replacements > 0, n < cap ? out + n : NULL, slots_left(cap, n));
        }
    }
    return n;
}

unsigned gn_overlay_buckets_len(const struct gn_overlay *o)
{
    return o->kad.table.buckets_len;
}

size_t gn_overlay_bucket(const struct gn_overlay *o, unsigned bucket, struct gn_peer_info *out, size_t cap)
{
    GN_CHECK(bucket < o->kad.table.buckets_len);
    size_t n = list_peers(&o->kad, bucket, false, out, cap);

    return n + list_peers(&o->kad, bucket, true, n < cap ? out + n : NULL, slots_left(cap, n));
}

size_t gn_overlay_contacts(const struct gn_overlay *o, unsigned bucket, const struct gn_contact **out, size_t cap,
                           size_t *waiting)
{
    const struct gn_kad *k = &o->kad;

    GN_CHECK(bucket < k->table.buckets_len);
    const struct gn_bucket *b = &k->table.buckets[bucket];
    unsigned len = gn_bucket_held(b);

    gn_bucket_expect(b, k->book, 0, len < cap ? len : (unsigned)cap);
    for (unsigned i = 0; i < len && i < cap; i++) {
        out[i] = gn_book_get(k->book, gn_bucket_contact(b, i));
    }
    *waiting = b->replacements_len;
    return len;
}

bool gn_overlay_is_server(const struct gn_overlay *o)
{
    return o->kad.server;
}

struct gn_addr gn_overlay_observed(const struct gn_overlay *o)
{
    return o->observed ? o->observed->majority : (struct gn_addr){.family = GN_ADDR_NONE};
}

bool gn_overlay_is_proved(const struct gn_overlay *o, const struct gn_addr *addr)
{
    return gn_probe_is_proved(&o->kad, addr);
}

bool gn_overlay_is_dialled_back(const struct gn_overlay *o)
{
    for (unsigned i = 0; o->kad.probe && i < GN_PROBE_PROOFS; i++) {
        if (o->kad.probe->proofs[i].proved && o->kad.probe->proofs[i].dialled_back) {
            return true;
        }
    }
    return false;
}

bool gn_overlay_is_reachable_from(const struct gn_overlay *o, const struct gn_addr *peer)
{
    return o->kad.server && gn_probe_introduces(&o->kad, peer);
}

bool gn_overlay_is_public(const struct gn_overlay *o)
{
    return gn_probe_is_public(&o->kad);
}

bool gn_overlay_is_presumed(const struct gn_overlay *o)
{
    return gn_probe_is_presumed(&o->kad);
}

uint32_t gn_overlay_network_size(const struct gn_overlay *o, unsigned *samples)
{
    if (samples) {
        *samples = o->kad.size.len;
    }
    return gn_netsize_estimate(&o->kad.size);
}

gn_time_us gn_overlay_stretch(const struct gn_overlay *o, gn_time_us timeout)
{
    return gn_rpc_stretch(&o->kad.rpc, timeout);
}

size_t gn_overlay_ops_len(const struct gn_overlay *o)
{
    return gn_op_len(&o->kad);
}

void gn_overlay_publish_stats(const struct gn_overlay *o, struct gn_publish_stats *out)
{
    gn_publish_stats(o->kad.publish, out, o->kad.now);
}

size_t gn_overlay_table(const struct gn_overlay *o, uint8_t *out, size_t cap)
{
    return gn_maintain_snapshot(&o->kad, out, cap);
}

bool gn_overlay_is_sound(const struct gn_overlay *o)
{
    return gn_table_is_sound(&o->kad.table) && gn_heap_is_sound(&o->kad.timers.heap);
}

const char *gn_overlay_why(enum gn_query_why why)
{
    static const char *const words[GN_WHYS] = {
        [GN_WHY_USER] = "user",     [GN_WHY_PUBLISH] = "publish", [GN_WHY_JOIN] = "join",
        [GN_WHY_SELF] = "self",     [GN_WHY_REFRESH] = "refresh", [GN_WHY_LIVENESS] = "liveness",
        [GN_WHY_SUSPECT] = "doubt", [GN_WHY_CHECK] = "check",     [GN_WHY_CANDIDATE] = "candidate",
        [GN_WHY_PROBE] = "probe",   [GN_WHY_LEAVE] = "leave",
    };

    return (size_t)why < GN_WHYS ? words[why] : "unknown";
}

#define BOOK_CONTACTS_MAX 65536U
#define TUNING_K_MAX GN_HOLDERS_MAX /* Buckets and replies keep their sizes. */
#define REFRESH_LEAST_S 60U

static_assert(GN_OVERLAY_TABLE_BYTES == GN_TABLE_SAVE_BYTES,
              "the public size constant must equal the size of a saved routing table");

/* ---- Callbacks for the server and the publisher ---- */

static size_t view_closest(void *ctx, struct gn_contact *out, size_t cap, const struct gn_id *target,
                           const struct gn_id *exclude)
{
    struct gn_kad *k = &((struct gn_overlay *)ctx)->kad;
    struct gn_table_filter filter = {.target = target, .except = exclude, .which = GN_TABLE_LIKELY, .now = k->now};
    gn_book_handle handles[GN_KAD_K];
    size_t wanted = cap < GN_KAD_K ? cap : GN_KAD_K;
    size_t n = gn_table_closest(&k->table, handles, wanted, &filter);

    if (n < wanted / 2U) {
        /* The requester may know no other node, so it is better to include contacts that have been idle for longer
         * than to return too few. */
        filter.which = GN_TABLE_LIVE;
        n = gn_table_closest(&k->table, handles, wanted, &filter);
    }
    for (size_t i = 0; i < n; i++) {
        out[i] = *gn_book_get(k->book, handles[i]);
    }
    return n;
}

static bool view_is_live(void *ctx, const struct gn_id *id, const struct gn_addr *addr)
{
    const struct gn_kad *k = &((const struct gn_overlay *)ctx)->kad;
    struct gn_table_entry e = gn_table_find_any(&k->table, id);

    return e.contact != 0 && gn_table_is_live(&k->table, e, k->now) &&
           gn_addr_eq(&gn_book_get(k->book, e.contact)->addr, addr);
}

static bool view_is_foreign(void *ctx, const struct gn_addr *dialled)
{
    return gn_probe_is_foreign(&((const struct gn_overlay *)ctx)->kad, dialled);
}

static uint32_t view_reach(void *ctx)
{
    const struct gn_kad *k = &((const struct gn_overlay *)ctx)->kad;

    return gn_netsize_reach(&k->size, gn_key_transfer_tenths(k));
}

static uint32_t view_share(void *ctx)
{
    return gn_growth_reach(&((const struct gn_overlay *)ctx)->kad, 10U * GN_KAD_K);
}

static bool view_is_high_churn(void *ctx)
{
    return gn_rpc_is_high_churn(&((const struct gn_overlay *)ctx)->kad.rpc);
}

static bool view_relies_on(void *ctx, const struct gn_addr *addr)
{
    return gn_table_relies_on(&((const struct gn_overlay *)ctx)->kad.table, addr);
}

static void view_updated(void *ctx)
{
    gn_merge_note_update(&((struct gn_overlay *)ctx)->kad, true);
}

static bool view_is_merging(void *ctx)
{
    return gn_merge_is_running(&((const struct gn_overlay *)ctx)->kad);
}

static const struct gn_providers *view_check_providers(void *ctx, const struct gn_store_answer *list)
{
    struct gn_kad *k = &((struct gn_overlay *)ctx)->kad;

    gn_providers_check(k, list, 1);
    return k->providers;
}

static bool view_declines(void *ctx, const struct gn_input_query *in, unsigned method)
{
    return gn_probe_declines(&((struct gn_overlay *)ctx)->kad, in, method);
}

static enum gn_err view_probe(void *ctx, struct gn_outbox *box, const struct gn_server_probe *probe)
{
    struct gn_overlay *o = ctx;

    GN_CHECK(box == o->kad.out);
    return gn_probe_help(&o->kad, probe);
}

static enum gn_err publish_put(void *ctx, struct gn_outbox *box, const struct gn_publish_put *put)
{
    struct gn_kad *k = &((struct gn_overlay *)ctx)->kad;

    GN_CHECK(box == k->out);
    return gn_op_put_own(k, put);
}

static unsigned publish_region_bits(void *ctx)
{
    const struct gn_kad *k = &((const struct gn_overlay *)ctx)->kad;

    return (k->without & GN_WITHOUT_SWEEP) == 0 ? gn_region_bits(k) : 0;
}

static void publish_kept(void *ctx, uint8_t kind, const struct gn_id *target, enum gn_err err)
{
    gn_op_kept(&((struct gn_overlay *)ctx)->kad, kind, target, err);
}

static const struct gn_server_calls server_calls = {
    .closest = view_closest,
    .probe = view_probe,
    .declines = view_declines,
    .is_live = view_is_live,
    .reach = view_reach,
    .share = view_share,
    .is_foreign = view_is_foreign,
    .is_high_churn = view_is_high_churn,
    .relies_on = view_relies_on,
    .updated = view_updated,
    .is_merging = view_is_merging,
    .check_providers = view_check_providers,
};

static const struct gn_publish_calls publish_calls = {
    .start_put = publish_put,
    .region_bits = publish_region_bits,
    .kept = publish_kept,
};

/* ---- Creation and destruction ---- */

/* Initialises the shared DHT state. `own` is NULL if the node shares its address book and counters, and has a fixed
 * mode. */
static void init_kad(struct gn_kad *k, struct gn_overlay_own *own, const struct gn_overlay_config *config,
                     const struct gn_env *env)
{
    uint8_t hash_key[16];

    k->env = env;
    k->mode = (uint8_t)config->mode;
    k->paths = config->paths;
    k->without = config->without;
    k->tuning = config->tuning;
    k->tuning.refresh_s = k->tuning.refresh_s ? k->tuning.refresh_s : GN_TABLE_REFRESH_S;
    k->tuning.refresh_s = k->tuning.refresh_s < REFRESH_LEAST_S ? REFRESH_LEAST_S : k->tuning.refresh_s;
    GN_CHECK(k->tuning.k <= TUNING_K_MAX && k->tuning.replicas <= TUNING_K_MAX && k->tuning.alpha <= GN_KAD_K);
    GN_CHECK(k->tuning.timeout_us <= GN_TUNING_TIMEOUT_MAX);
    k->lookups_max = config->lookups_max ? config->lookups_max : GN_OPS_MAX;
    gn_rng_bytes(env->rng, hash_key, sizeof hash_key);
    k->book = config->book;
    if (!k->book) {
        gn_book_init(&own->book, env->alloc, hash_key, BOOK_CONTACTS_MAX);
        k->book = k->own_book = &own->book;
    }
    k->counters = config->counters ? config->counters : &own->counters;
    k->sent = config->mode == GN_MODE_AUTO || k->own_book ? &own->sent : NULL;
    gn_table_init(&k->table, env->alloc, k->book, &config->self, config->allow_private);
    k->table.has_network_key = (config->without & GN_WITHOUT_SUBNET_LIMITS) != 0;
    k->table.refresh_s = k->tuning.refresh_s;
    gn_rtt_first_init(&k->first);
    gn_rpc_init(&k->rpc, env->alloc);
    gn_pace_init(k);
    gn_timer_queue_init(&k->timers);
    gn_alarms_init(&k->alarms);
    gn_slab_init(&k->ops, env->alloc, sizeof(struct gn_op), 1, k->lookups_max + GN_OPS_OWN);
}

enum gn_err gn_overlay_new(struct gn_overlay **out, const struct gn_overlay_config *config, const struct gn_env *env,
                           gn_time_us now, gn_wall_s wall)
{
    bool has_own = !config->book || !config->counters || config->mode == GN_MODE_AUTO;
    struct gn_overlay *o = gn_alloc_zeroed(env->alloc, 1, sizeof *o + (has_own ? sizeof(struct gn_overlay_own) : 0U));

    *out = NULL;
    if (!o) {
        return GN_E_NO_MEMORY;
    }
    o->kad.now = now;
    o->kad.wall = wall;
    struct gn_overlay_own *own = has_own ? (struct gn_overlay_own *)(void *)(o + 1) : NULL;
    init_kad(&o->kad, own, config, env);
    if (own) {
        o->observed = &own->observed;
        gn_observed_init(o->observed, now);
    }
    const struct gn_id *self = &o->kad.table.self;
    struct gn_server_view view = {.calls = &server_calls, .ctx = o, .self = self, .addr = &o->kad.addr};
    struct gn_publish_config publish = {
        .self = self, .calls = &publish_calls, .ctx = o, .no_handoff = (config->without & GN_WITHOUT_HANDOFF) != 0};
    gn_candidates_init(&o->kad);
    gn_maintain_init(&o->kad, &o->maintain);
    gn_probe_init(&o->kad);
    enum gn_err err = gn_server_new(&o->server, config, env, &view, o->kad.counters, now);
    gn_key_transfer_init(&o->kad, &o->key_transfer, o->server);
    if (err == GN_OK) {
        err = gn_publish_new(&o->kad.publish, &publish, env, o->kad.counters, now);
    }
    if (err != GN_OK) {
        gn_overlay_free(o);
        return err;
    }
    *out = o;
    return GN_OK;
}

void gn_overlay_free(struct gn_overlay *o)
{
    if (!o) {
        return;
    }
    struct gn_kad *k = &o->kad;
    gn_op_fini(k);
    gn_merge_fini(k);
    gn_providers_fini(k);
    gn_region_drop(k);
    gn_failed_peers_fini(k);
    gn_rpc_fini(k);
    gn_pace_fini(k);
    gn_candidates_fini(k);
    gn_maintain_fini(k, &o->maintain);
    gn_key_transfer_fini(k, &o->key_transfer);
    gn_probe_fini(k);
    gn_publish_free(k->publish);
    gn_server_free(o->server);
    gn_table_fini(&k->table);
    if (k->own_book) {
        gn_book_fini(k->own_book);
    }
    gn_alloc_free(k->env->alloc, o);
}

/* ---- Calls ---- */

/* Returns true if the error suggests that the peer is unreachable. Local failures, unsupported transports and
 * refusals do not count. */
static bool is_silence(enum gn_err err)
{
    return !gn_rpc_is_shortage(err) && err != GN_E_LIMIT && err != GN_E_CANCELLED && err != GN_E_UNSUPPORTED &&
           err != GN_E_REFUSED;
}

/* Returns true if the recipient of a query is taken for a DHT server. The recipient of an explicit PING or a dial-back
 * may be a client, which must not enter the routing table, and whose silence is not a sign of a failure. */
static bool is_sent_to_server(struct gn_kad *k, const struct gn_call *call, const struct gn_id *to)
{
    return (call->purpose.owner != GN_CALL_PROBE &&
            (call->purpose.owner != GN_CALL_PING || gn_op_is_bootstrap(k, call->purpose.op))) ||
           gn_table_find(&k->table, to).contact != 0;
}

/* Fetches the values whose holders have changed, after a peer has stopped with or without a notice. */
static void replace_holder(struct gn_overlay *o, const struct gn_contact *peer)
{
    gn_key_transfer_note_peer(&o->kad, &o->key_transfer, peer, true);
    if (gn_table_relies_on(&o->kad.table, &peer->addr)) {
        gn_growth_note_departure(&o->kad);
    }
}

/* A timeout counts against a table entry only if the query was sent to the entry's address. The peer may have moved
 * while the query was pending, or another node may have supplied an outdated address. */
static void note_timeout(struct gn_overlay *o, const struct gn_contact *to)
{
    struct gn_kad *k = &o->kad;
    const bool is_holder = gn_table_find(&k->table, &to->id).contact != 0 && gn_table_relies_on(&k->table, &to->addr);
    const gn_book_handle known = gn_table_find_any(&k->table, &to->id).contact;

    if (known != 0 && gn_addr_eq(&gn_book_get(k->book, known)->addr, &to->addr)) {
        gn_table_missed(&k->table, &to->id, k->now);
    }
    if (is_holder && gn_table_find(&k->table, &to->id).contact == 0) {
        replace_holder(o, to);
    }
    gn_failed_peers_note(k, to, false);
    gn_merge_note_timeout(k, to);
}

static void note_heard(struct gn_kad *k, const struct gn_contact *from)
{
    gn_failed_peers_heard(k, from);
    gn_merge_note_heard(k, from);
}

/* The contact is a copy, because the routing table may release the original. */
static void note_departure(struct gn_kad *k, struct gn_contact peer)
{
    gn_table_missed(&k->table, &peer.id, k->now);
    gn_failed_peers_note(k, &peer, true);
}

/* Notifies the module that sent a query that the reply is overdue, or that the query has timed out. A timed-out
 * query is also freed. */
static void report_call_stage(struct gn_overlay *o, struct gn_call *call)
{
    struct gn_kad *k = &o->kad;
    struct gn_call copy = *call;
    gn_book_handle to = gn_book_hold(k->book, call->to), instead = gn_book_hold(k->book, call->instead);

    if (call->stage == GN_CALL_DEAD) {
        gn_rpc_end(k, call);
        if (is_silence(copy.err) && copy.purpose.owner != GN_CALL_PROVIDER &&
            is_sent_to_server(k, &copy, &gn_book_get(k->book, to)->id)) {
            note_timeout(o, gn_book_get(k->book, to));
        }
        if (is_silence(copy.err) && instead != 0) {
            gn_candidates_silent(k, &copy);
        }
    }
    if (copy.why == GN_WHY_LEAVE && copy.stage == GN_CALL_DEAD) {
        note_departure(k, *gn_book_get(k->book, to)); /* A node that stops has no time for a second timeout. */
    } else if (copy.why == GN_WHY_LEAVE && copy.stage == GN_CALL_LATE) {
        (void)gn_rpc_resend(k, gn_slab_handle(call),
                            &(struct gn_msg_query){.method = GN_MSG_PING, .flags = GN_MSG_LEAVING});
    }
    if (copy.purpose.op != 0) {
        gn_op_stalled(k, &copy);
    } else if (copy.purpose.owner == GN_CALL_KEY_TRANSFER) {
        gn_key_transfer_stalled(k, &o->key_transfer, &copy);
    } else if (copy.purpose.owner == GN_CALL_PROVIDER) {
        gn_providers_stalled(k, &copy, GN_REQ_MAKE(GN_REQ_PROVIDERS, 0));
    }
    gn_book_drop(k->book, to);
    gn_book_drop(k->book, instead);
}

/* Updates the routing table after a reply. If the table has the node at another address, the new address is verified
 * first. */
static void note_answered_contact(struct gn_overlay *o, const struct gn_contact *c, gn_time_us rtt_us)
{
    struct gn_kad *k = &o->kad;
    gn_book_handle h;

    if (!gn_candidates_address_is_plausible(k, c)) {
        gn_candidates_offer(k, c, true);
    } else if (gn_book_take(k->book, &h, c) == GN_OK) {
        (void)gn_table_answered(&k->table, h, rtt_us, k->now);
        gn_book_drop(k->book, h);
    }
}

static void learn_from_answer(struct gn_overlay *o, const struct gn_call *call, const struct gn_input_reply *in)
{
    struct gn_kad *k = &o->kad;
    gn_time_us took = gn_time_sub(k->now, call->sent_at);
    const gn_time_us sample = gn_rpc_sample_of(call, k->now);
    const size_t known = k->table.len;

    note_heard(k, &in->from);
    if (sample > 0) {
        gn_rtt_sample(&k->rpc.path, sample);
    }
    if (call->first && call->measured) {
        gn_rtt_first_sample(&k->first, took);
    }
    if (is_sent_to_server(k, call, &in->from.id) && gn_addr_is_usable(&in->from.addr)) {
        note_answered_contact(o, &in->from, sample);
        gn_publish_server_replied(k->publish, &in->from.addr, k->now);
    }
    if (!k->server && known == 1 && k->table.len > known) {
        gn_publish_grown(k->publish, false, k->now); /* The only server so far may have had every copy. */
    }
    if (in->via == GN_VIA_DATAGRAM) {
        gn_probe_heard(k, &in->from.addr, &in->observed);
    }
    gn_key_transfer_note_peer(k, &o->key_transfer, &in->from, k->table.len > known);
    if (o->observed) {
        gn_public_address_heard(k, o->observed,
                                k->all_private ? gn_load_u64(in->from.id.b) : gn_addr_wide_group(&in->from.addr),
                                &in->observed);
    }
}

/* A reply that arrives after its query has timed out shows that the peer is alive and that the timeout was too
 * short. */
static void learn_from_overdue_reply(struct gn_overlay *o, const struct gn_input_reply *in)
{
    struct gn_kad *k = &o->kad;
    struct gn_msg_reply reply;
    uint8_t owner = GN_CALL_NO_OWNER;
    const gn_time_us took = gn_rpc_take_expired(k, &owner, in->txid, &in->from.id);

    if (took == 0 || gn_msg_reply_decode(&reply, in->body) != GN_OK || reply.txid != in->txid) {
        return;
    }
    gn_rtt_sample(&k->rpc.path, took);
    note_heard(k, &in->from);
    const bool may_enter = owner != GN_CALL_PROBE && owner != GN_CALL_PING;
    if ((may_enter || gn_table_find(&k->table, &in->from.id).contact != 0) && gn_addr_is_usable(&in->from.addr)) {
        note_answered_contact(o, &in->from, took);
    }
}

/* Removes the private addresses that the peer at `source` is too remote to know. That peer could otherwise direct this
 * node's queries at the hosts of its LAN, or at its loopback ports. A configured or listed server of a network with a
 * key assumes that the network's private addresses are routed. */
static void drop_contacts_out_of_scope(const struct gn_kad *k, struct gn_msg_reply *reply, const struct gn_addr *source)
{
    const bool is_routed =
        (k->table.has_network_key && (k->mode == GN_MODE_SERVER || (k->all_private && k->probe->is_listed))) ||
        (k->all_private && gn_probe_is_inside(k->probe, source));
    size_t kept = 0;

    for (size_t i = 0; i < reply->contacts_len; i++) {
        const struct gn_addr *addr = &reply->contacts[i].addr;

        if ((gn_addr_is_in_scope(addr, source) || (is_routed && !gn_addr_is_loopback(addr))) && kept++ != i) {
            reply->contacts[kept - 1U] = reply->contacts[i];
        }
    }
    reply->contacts_len = kept;
}

static enum gn_err on_reply(struct gn_overlay *o, const struct gn_input *in)
{
    const struct gn_input_reply *r = &in->u.reply;
    struct gn_kad *k = &o->kad;
    struct gn_call *call = gn_rpc_match(k, r->txid, &r->from.id);
    struct gn_msg_reply reply;

    if (!call) {
        k->counters->replies_unknown++;
        learn_from_overdue_reply(o, r);
        return GN_E_NOT_FOUND;
    }
    struct gn_call copy = *call;
    gn_book_handle to = gn_book_hold(k->book, call->to);
    gn_rpc_end(k, call);
    k->counters->replies_received++;
    gn_rpc_note_answer(&k->rpc);
    if (gn_rpc_was_lost(&copy, k->now)) {
        gn_rpc_note_lost(&k->rpc, 1);
    }
    k->counters->replies_late += copy.stage != GN_CALL_WAITING;
    enum gn_err err = gn_msg_reply_decode(&reply, r->body);
    if (err == GN_OK && reply.txid != r->txid) {
        err = GN_E_MALFORMED;
    }
    if (copy.purpose.owner == GN_CALL_PROVIDER) {
        gn_providers_replied(k, &copy);
    } else if (err == GN_OK && reply.status == GN_MSG_CLIENT) {
        reply.contacts_len = 0; /* An honest client lists no contacts, and these have not been filtered. */
        gn_probe_declined(k, &r->from.id);
    } else if (err == GN_OK) {
        drop_contacts_out_of_scope(k, &reply, &gn_book_get(k->book, to)->addr);
        learn_from_answer(o, &copy, r);
    } else {
        k->counters->malformed++;
        gn_table_missed(&k->table, &r->from.id, k->now);
    }
    if (copy.purpose.op != 0) {
        gn_op_replied(k, &copy, err == GN_OK ? &reply : NULL);
    } else if (copy.purpose.owner == GN_CALL_PROBE && err == GN_OK && reply.status == GN_MSG_OK) {
        gn_probe_accepted(k, copy.purpose.slot);
    } else if (copy.purpose.owner == GN_CALL_KEY_TRANSFER) {
        gn_key_transfer_replied(k, &o->key_transfer, err == GN_OK ? &reply : NULL);
    }
    gn_book_drop(k->book, to);
    return err;
}

static enum gn_err on_query_failed(struct gn_overlay *o, const struct gn_input *in)
{
    struct gn_kad *k = &o->kad;
    struct gn_call *call = gn_rpc_by_txid(k, in->u.failed.txid);

    if (!call) {
        return GN_E_NOT_FOUND;
    }
    call->stage = GN_CALL_DEAD;
    call->err = (uint8_t)in->u.failed.err;
    report_call_stage(o, call);
    return GN_OK;
}

void gn_overlay_assume(struct gn_overlay *o, uint32_t contact, gn_time_us rtt_us, gn_time_us now)
{
    GN_CHECK(!o->kad.own_book);
    (void)gn_table_answered(&o->kad.table, contact, rtt_us, now);
}

void gn_overlay_assume_size(struct gn_overlay *o, uint32_t nodes, gn_time_us now)
{
    struct gn_id target = o->kad.table.self;
    struct gn_netsize_found found = {.target = &target, .answered = nodes > 0 ? nodes - 1U : 0};

    if (nodes > GN_NETSIZE_RANK) {
        found.distance = (uint32_t)(((uint64_t)GN_NETSIZE_RANK << 32U) / nodes);
    }
    for (unsigned i = 0; i < GN_NETSIZE_SAMPLES; i++) {
        target.b[0]++; /* Each sample must come from a different region. */
        gn_netsize_add(&o->kad.size, &found, now);
    }
}

void gn_overlay_ripen(struct gn_overlay *o, gn_time_us now)
{
    o->kad.now = now;
    gn_maintain_warm_start(&o->kad, &o->maintain, false);
}

void gn_overlay_ripen_calm(struct gn_overlay *o, gn_time_us now)
{
    o->kad.now = now;
    gn_maintain_warm_start(&o->kad, &o->maintain, true);
}

/* ---- Other inputs ---- */

/* Handles a PING with the LEAVING flag. An attacker could replay a node's contact with a spoofed source address. The
 * notice therefore counts only from the known address with a valid source token, and otherwise the node is pinged. */
static void on_leaving(struct gn_overlay *o, const struct gn_contact *from, bool addr_proved)
{
    struct gn_kad *k = &o->kad;

    if (!view_is_live(o, &from->id, &from->addr)) {
        return;
    }
    if (addr_proved) {
        o->departures++;
        note_departure(k, *from);
        replace_holder(o, from);
    } else {
        gn_candidates_ping_now(k, from);
    }
}

/* Returns the sender's contact with the source IP address of its packet. The port may be replaced by a mapped port
 * that the sender reports. */
static struct gn_contact sender_at(const struct gn_contact *self, const struct gn_addr *from,
                                   const struct gn_addr *reached)
{
    struct gn_contact sender = *self;

    sender.addr = *from;
    if (gn_addr_same_ip(reached, from) && reached->port != 0) {
        sender.addr.port = reached->port;
    }
    return sender;
}

bool gn_overlay_wants_sender(struct gn_overlay *o, const struct gn_contact *sender, struct gn_slice body)
{
    struct gn_kad *k = &o->kad;
    struct gn_msg_query q;

    if (gn_msg_query_decode(&q, NULL, body) != GN_OK) {
        return false;
    }
    if (q.method == GN_MSG_PING || q.method == GN_MSG_PROBE_ME || q.method == GN_MSG_RECORDS) {
        return true; /* The handling of these methods depends on the sender's identity. */
    }
    struct gn_contact there = sender_at(sender, &sender->addr, &q.reached);
    return gn_failed_peers_awaits(k, &there) || gn_candidates_want(k, &there, true);
}

static enum gn_err on_query(struct gn_overlay *o, const struct gn_input *in)
{
    const struct gn_input_query *in_query = &in->u.query;
    struct gn_kad *k = &o->kad;
    struct gn_server_query_info q;
    enum gn_err err = gn_server_query(o->server, k->out, &q, in_query, k->now, k->wall);

    if (err != GN_OK) {
        return err;
    }
    const struct gn_probe_query visit = {.from = &in_query->addr,
                                         .dialled = &q.dialled,
                                         .nonce = q.method == GN_MSG_PING && q.has_nonce ? q.nonce : NULL,
                                         .is_request = q.method != GN_MSG_PING && q.method != GN_MSG_PROBE_ME,
                                         .is_acquainted = in_query->is_acquainted};
    gn_probe_on_query(k, o->observed, &visit);
    if (in_query->has_self && q.method != GN_MSG_PROBE_ME) {
        struct gn_contact self = sender_at(&in_query->self, &in_query->addr, &q.reached);

        if (q.method == GN_MSG_PING && (q.flags & GN_MSG_LEAVING) != 0) {
            on_leaving(o, &self, in_query->addr_proved);
            return GN_OK;
        }
        note_heard(k, &self);
        if (q.method == GN_MSG_RECORDS && !view_is_live(o, &self.id, &self.addr)) {
            /* The query was refused, so ping the sender to verify it before it retries. */
            gn_candidates_ping_now(k, &self);
        } else {
            gn_candidates_offer(k, &self, true);
        }
    }
    return GN_OK;
}

static enum gn_err on_store(struct gn_overlay *o, const struct gn_input *in)
{
    const struct gn_store_answer *answer = &in->u.store;
    struct gn_kad *k = &o->kad;
    enum gn_err err = GN_OK;

    switch (GN_REQ_OWNER(answer->req)) {
    case GN_REQ_SERVER:
        return gn_server_store(o->server, k->out, answer, k->now, k->wall);
    case GN_REQ_PUBLISH:
        err = gn_publish_store(k->publish, k->out, answer, k->now, k->wall);
        gn_op_settle_kept(k);
        return err;
    case GN_REQ_CORE:
        gn_op_stored(k, answer);
        return GN_OK;
    case GN_REQ_PROVIDERS:
        gn_providers_check(k, answer, answer->req & GN_REQ_NUMBER_MAX);
        return GN_OK;
    case GN_REQ_KEY_TRANSFER:
        gn_key_transfer_stored(k, &o->key_transfer, answer);
        return GN_OK;
    default:
        return GN_OK; /* The response to GN_STORE_SAVE_TABLE is ignored. */
    }
}

static enum gn_err on_command(struct gn_overlay *o, const struct gn_input *in)
{
    const struct gn_command *c = &in->u.command;

    if (c->type == GN_CMD_BOOTSTRAP && gn_addr_is_usable(&c->contact.addr)) {
        gn_lost_peers_add_seed(&o->kad, &c->contact);
    }
    return gn_op_command(&o->kad, c);
}

static enum gn_err on_cancel(struct gn_overlay *o, const struct gn_input *in)
{
    return gn_op_cancel(&o->kad, in->u.cancel);
}

static enum gn_err on_self(struct gn_overlay *o, const struct gn_input *in)
{
    struct gn_kad *k = &o->kad;
    size_t n = in->u.self.addrs_len < GN_SELF_ADDRS_MAX ? in->u.self.addrs_len : GN_SELF_ADDRS_MAX;

    if (!gn_id_eq(&in->u.self.contact.id, &k->table.self)) {
        return GN_E_INVALID;
    }
    k->addr = in->u.self.contact.addr;
    memset(k->table.own_groups, 0, sizeof k->table.own_groups);
    for (size_t i = n; i-- > 0;) {
        k->table.own_groups[in->u.self.addrs[i].family == GN_ADDR_V6] = gn_addr_group(&in->u.self.addrs[i]);
    }
    gn_probe_self(k, &in->u.self);
    gn_publish_set_addrs(k->publish, in->u.self.addrs, n, k->now);
    return GN_OK;
}

static enum gn_err on_listed(struct gn_overlay *o, const struct gn_input *in)
{
    (void)in;
    gn_probe_listed(&o->kad);
    return GN_OK;
}

static enum gn_err on_connected(struct gn_overlay *o, const struct gn_input *in)
{
    gn_providers_connected(&o->kad, &in->u.peer);
    return GN_OK;
}

static enum gn_err on_table(struct gn_overlay *o, const struct gn_input *in)
{
    return gn_maintain_restore(&o->kad, &o->maintain, in->u.table);
}

static enum gn_err on_net_changed(struct gn_overlay *o, const struct gn_input *in)
{
    (void)in;
    gn_maintain_net_changed(&o->kad, &o->maintain);
    gn_probe_reset(&o->kad);
    gn_failed_peers_fini(&o->kad);
    if (o->observed) {
        gn_observed_init(o->observed, o->kad.now);
    }
    return GN_OK;
}

static enum gn_err on_timer(struct gn_overlay *o, const struct gn_input *in)
{
    (void)o;
    (void)in; /* There is nothing to do, because every step runs the due timers. */
    return GN_OK;
}

/* ---- Timers ---- */

static void dispatch_timer(struct gn_overlay *o, struct gn_timer *t)
{
    struct gn_kad *k = &o->kad;

    switch ((enum gn_kad_timer)t->kind) {
    case GN_KAD_TIMER_CALL: {
        struct gn_call *call = GN_CONTAINER_OF(t, struct gn_call, timer);

        if (!gn_rpc_postpone(k, call)) {
            gn_rpc_advance(k, call);
            report_call_stage(o, call);
        }
        return;
    }
    case GN_KAD_TIMER_OP_DEADLINE:
        gn_op_deadline(k, GN_CONTAINER_OF(t, struct gn_op, deadline));
        return;
    case GN_KAD_TIMER_OP_WAKE:
        gn_op_wake(k, GN_CONTAINER_OF(t, struct gn_op, wake));
        return;
    case GN_KAD_TIMER_MERGE:
        gn_merge_timer(k);
        return;
    case GN_KAD_TIMERS:
        break;
    }
    GN_CHECK(false);
}

static void dispatch_alarm(struct gn_overlay *o, enum gn_alarm which)
{
    struct gn_kad *k = &o->kad;

    switch (which) {
    case GN_ALARM_CANDIDATES:
        gn_candidates_alarm(k);
        return;
    case GN_ALARM_PROBE:
        gn_probe_alarm(k, o->observed);
        return;
    case GN_ALARM_KEY_TRANSFER:
        gn_key_transfer_alarm(k, &o->key_transfer);
        return;
    case GN_ALARM_LIVENESS:
        gn_maintain_alarm(k, &o->maintain, which);
        if (o->observed) {
            gn_public_address_check(k, o->observed);
        }
        return;
    case GN_ALARM_SWEEP:
    case GN_ALARM_REFRESH:
    case GN_ALARM_SELF_LOOKUP:
    case GN_ALARM_SAVE:
    case GN_ALARM_BOOTSTRAP:
        gn_maintain_alarm(k, &o->maintain, which);
        return;
    case GN_ALARMS:
        break;
    }
    GN_CHECK(false);
}

/* Counts a full outbox. The step continues, and the affected module retries later. */
static void count_full_outbox(struct gn_kad *k, enum gn_err err)
{
    if (err == GN_E_FULL) {
        k->counters->outbox_full++;
    }
}

static void run_clock(struct gn_overlay *o)
{
    struct gn_kad *k = &o->kad;
    enum gn_alarm which;
    struct gn_timer *t;

    for (;;) {
        if (gn_alarms_pop(&k->alarms, &which, &k->timers, k->now)) {
            dispatch_alarm(o, which);
        } else if ((t = gn_timer_pop(&k->timers, k->now)) != NULL) {
            dispatch_timer(o, t);
        } else {
            break;
        }
    }
    if (gn_server_deadline(o->server) <= k->now) {
        count_full_outbox(k, gn_server_timer(o->server, k->out, k->now));
    }
    if (gn_publish_deadline(k->publish) <= k->now) {
        count_full_outbox(k, gn_publish_timer(k->publish, k->out, k->now, k->wall));
    }
}

static void collect_counters(struct gn_kad *k)
{
    if (!k->table.counted) {
        return;
    }
    k->counters->contacts_added += k->table.counters.added;
    k->counters->contacts_replaced += k->table.counters.replaced;
    k->counters->contacts_dropped += k->table.counters.dropped;
    k->counters->contacts_refused_diversity += k->table.counters.refused_diversity;
    k->table.counters = (struct gn_table_counters){0};
    k->table.counted = false;
}

static enum gn_err on_stop(struct gn_overlay *o, const struct gn_input *in)
{
    (void)in;
    if (!o->kad.has_left) { /* The neighbours that stop together with this node may also return with it. */
        gn_maintain_save(&o->kad);
    }
    gn_failed_peers_send_leaving(&o->kad);
    return GN_OK;
}

static enum gn_err (*const inputs[])(struct gn_overlay *o, const struct gn_input *in) = {
    [GN_IN_TIMER] = on_timer,         [GN_IN_QUERY] = on_query,
    [GN_IN_REPLY] = on_reply,         [GN_IN_QUERY_FAILED] = on_query_failed,
    [GN_IN_STORE] = on_store,         [GN_IN_COMMAND] = on_command,
    [GN_IN_CANCEL] = on_cancel,       [GN_IN_SELF] = on_self,
    [GN_IN_TABLE] = on_table,         [GN_IN_NET_CHANGED] = on_net_changed,
    [GN_IN_STOP] = on_stop,           [GN_IN_LISTED] = on_listed,
    [GN_IN_CONNECTED] = on_connected,
};

enum gn_err gn_overlay_step(struct gn_overlay *o, struct gn_outbox *out, const struct gn_input *in)
{
    struct gn_kad *k = &o->kad;
    bool was_server = k->server;

    if ((size_t)in->type >= GN_ARRAY_LEN(inputs)) {
        return GN_E_INVALID;
    }
    if (gn_time_add(in->now, o->skew) < k->now) { /* The clock jumped backwards, so continue from the previous time. */
        o->skew = k->now - in->now;
    }
    GN_CHECK(k->out == NULL); /* Steps must not be nested. */
    k->now = gn_time_add(in->now, o->skew);
    k->wall = in->wall;
    k->out = out;
    if (!o->started) {
        /* After a failure, the next step tries again. */
        o->started = gn_publish_start(k->publish, out, k->now) == GN_OK;
    }
    enum gn_err err = inputs[in->type](o, in);
    run_clock(o);
    if (gn_publish_round_ends(k->publish)) {
        gn_op_settle_round(k);
    }
    if (k->server && !was_server) {
        gn_key_transfer_note_server(k, &o->key_transfer);
        gn_maintain_introduce(k, &o->maintain);
    }
    if (k->probe) {
        gn_server_exempt_private(o->server, k->table.exempt_private);
    }
    collect_counters(k);
    k->out = NULL;
    GN_CHECK_SLOW(k->table.len <= gn_book_len(k->book));
    return err;
}

gn_time_us gn_overlay_deadline(const struct gn_overlay *o)
{
    gn_time_us t = gn_time_min(gn_timer_next(&o->kad.timers), o->kad.alarms.next_us);

    t = gn_time_min(t, gn_server_deadline(o->server));
    t = gn_time_min(t, gn_publish_deadline(o->kad.publish));
    return t == GN_TIME_NEVER ? t : gn_time_sub(t, o->skew);
}
