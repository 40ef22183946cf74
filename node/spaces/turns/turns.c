/* node/spaces/turns/turns.c - borrows turns for the local requests, and returns them with the new entries.
 *
 * This file asserts these invariants:
 *
 * 1. A turn moves only along the arrows below, and a request joins only a turn that is ASKING.
 * 2. A request writes only under a turn that is HELD, which needs the grants of all lenders of one round.
 * 3. A turn is freed only when no request waits for it.
 *
 *     ASKING ---> HELD ---> COMMITTING
 *      |   ^
 *      |   +----> REFUTING, and back
 *      +--------> FAILED
 *
 * Two further rules keep a short mishap from giving a key to two members:
 *
 * 4. A loan outlasts a short outage, and so does the wait of a member that has lost its lenders.
 * 5. If this node stands still for so long that a loan may have ended, its earlier grants are void, and the writes
 *    under those grants are not acknowledged. Those writes have the date of their grant's use, so later ones win.
 *
 * The sections follow the steps of one turn. A turn serves every local request whose keys it covers. Only the alarms
 * finish calls, and only they and the store's callbacks free turns, so a call's callback may start and cancel other
 * requests.
 */
#include "node/spaces/turns/turns.h"

#include "base/check.h"
#include "base/os_clock.h"
#include "node/loop/wait.h"
#include "node/spaces/turns/awaited.h"
#include "node/spaces/turns/lending.h"
#include "node/spaces/turns/outbox.h"
#include "node/spaces/turns/places.h"
#include "overlay/spaces/conflict.h"
#include "overlay/turns/lender.h"

#define KEEP_MAX GN_MS(50)                           /* A turn waits this long for the write that follows a read. */
#define LEASE (GN_LINK_SHORT_OUTAGE + GN_SECONDS(1)) /* The shortest lease that this node asks for. */
#define STANDSTILL (LEASE / 4U * 3U)                 /* After a shorter pause, the next ping still renews every loan. */
#define STALL GN_MS(400) /* After a longer pause, the responses to pings may be waiting in the socket. */
#define PROBE_PERIOD (GN_SKIPS_PROBE_INTERVAL / 2U)
#define REFUSED_ENTRY_PAUSE GN_MS(100)
/* A lender that responds to pings but grants nothing for longer than any loan lasts is skipped. */
#define WRITER_DELAY_MAX (2U * GN_TURN_LOAN_MAX + GN_SECONDS(5))
/* A reader is asked only after a start, and must not be able to stop writes. */
#define READER_DELAY_MAX GN_SECONDS(6)
/* A plain write outwaits a stalled disk, but is stored before its client gives up. */
#define PLAIN_TIMEOUT_S 10U
#define PROGRESS_INTERVAL GN_SECONDS(1)
#define CLAIM_PATIENCE_MS 1000U /* After this time, a claim may fail without the lenders' replies. */
#define CLAIM_MARGIN_MS 1000U   /* A claim fails without the turn only if the key stays live for this long. */
#define IN_FLIGHT_MS 1000U      /* An entry that is this much later than a skip was not merely on its way. */
#define STOPPING "the node is stopping or has left the space. Nothing was written"

enum turn_phase {
    ASKING,
    REFUTING,   /* The key is live, and one claim may find that out without the turn. */
    FAILED,     /* The requests are receiving the turn's error. */
    HELD,       /* Requests may use the turn. */
    COMMITTING, /* The turn is returned after the commit, because its entries belong to an atomic batch. */
};

struct turn {
    struct gn_list_node node;
    struct gn_turn_places places;
    struct gn_list waits;
    struct gn_requester requester;
    enum turn_phase phase;
    bool has_received;      /* True if a lender has delivered an entry. */
    bool needs_loan;        /* True if the next round must not be a claim. */
    bool suspects_outage;   /* True while the turn waits for the return of its lenders. */
    enum gn_err error;      /* The reason why this node could not store a lender's entry. */
    gn_time_us pause_until; /* If this is not 0, the round has missed an entry, and is repeated at this time. */
    uint64_t lost, lapses;  /* The values of gn_spaces_store_lost and gn_turns.lapses at the start of the round. */
    uint64_t known_change;  /* The store's last change at the grant, and before that at `checked_at`. */
    gn_time_us began_at;    /* The first round. */
    gn_time_us checked_at;  /* The first round, or the last run of check_progress. */
    /* The remaining fields describe a turn that has been granted. */
    gn_time_us granted_at;
    uint64_t writes; /* The number of conditional requests that have used the turn in order to write. */
    bool is_kept;    /* True if a request has read, and is expected to write. */
    bool is_written;
    bool is_unprotected;
};

struct turn_wait {
    struct gn_wait wait;
    struct gn_list_node node; /* Links the request into the `waits` of its turn. */
    struct gn_turns *turns;
    gn_time_us deadline;   /* The probes check this time, because a silent lender extends it. */
    uint64_t began_ms;     /* The wall-clock time of the request. */
    uint64_t began_change; /* The store's last change at that time. */
    uint32_t joined_round; /* A reply to this round may be older than the request. */
    bool is_claim, is_plain;
};

struct gn_turns {
    struct gn_turns_config config;
    const struct gn_spaces_env *env;
    struct gn_spaces_store *store;
    struct gn_skips *skips;
    struct gn_deciders *deciders;
    struct gn_lending *lending;
    struct gn_awaited *awaited; /* The lenders' entries that must arrive with the rest of their batches. */
    struct gn_list turns;
    struct gn_waits waits; /* The requests of all turns. gn_turns_stop closes this set. */
    uint64_t last_request;
    struct gn_alarm work, probe;
    gn_time_us probe_due_at;
    gn_time_us returned_at; /* When the last turn was returned. */
    gn_time_us running_at;  /* The last probe by gn_os_clock_boot, which counts a suspend, or 0 while none is needed. */
    uint64_t lapses;        /* The number of times that this node may have kept a turn beyond the end of its loan. */
    struct gn_turn_use last_use;
    struct gn_api_turns report;
    gn_time_us unprotected_at;
};

static const struct gn_turn_lenders nobody;

static bool is_own_id(const struct gn_turns *t, const struct gn_id *id)
{
    return gn_id_eq(id, gn_host_id(t->env->host));
}

static bool has_other_member(const struct gn_turns *t, const struct gn_turn_lenders *set)
{
    return set->len > (gn_turn_lenders_has(set, gn_host_id(t->env->host)) ? 1U : 0U);
}

/* A member's own word does not count, because it could claim anything. */
static bool is_known_writer(const struct gn_turns *t, const struct gn_id *id)
{
    const struct gn_member *m = gn_members_record(t->config.members, id);
    return (m && !gn_id_is_zero(&m->writer)) || gn_deciders_is_listed(t->deciders, id);
}

static struct turn *find_turn(const struct gn_turns *t, uint64_t request)
{
    GN_LIST_FOR (n, &t->turns) {
        struct turn *turn = GN_CONTAINER_OF(n, struct turn, node);
        if (turn->requester.request == request)
            return turn;
    }
    return NULL;
}

static void enter_phase(struct turn *turn, enum turn_phase phase)
{
    const enum turn_phase origin = phase == ASKING ? REFUTING : phase == COMMITTING ? HELD : ASKING;
    GN_CHECK(turn->phase == origin); /* Invariant 1. */
    turn->phase = phase;
}

/* Rule 5. Call this before any decision that relies on a grant. */
static void detect_standstill(struct gn_turns *t)
{
    const gn_time_us now = t->running_at ? gn_os_clock_boot() : 0;
    if (now - t->running_at < STANDSTILL)
        return;
    t->lapses++;
    t->running_at = now;
}

static bool read_new_entry(const struct gn_turns *t, struct gn_replica_slot *slot, const struct turn *turn,
                           size_t index)
{
    return gn_turn_outbox_read(t->config.replica, slot, &turn->places.items[index]) == GN_OK && slot->found &&
           slot->change > turn->known_change;
}

static bool has_new_entry(const struct gn_turns *t, const struct turn *turn)
{
    struct gn_replica_slot slot;
    for (size_t i = 0; i < turn->places.len; i++)
        if (read_new_entry(t, &slot, turn, i))
            return true;
    return false;
}

static void note_progress(const struct gn_turns *t, const struct turn *turn)
{
    for (size_t i = 0; i < turn->requester.asked.len; i++)
        gn_skips_note_progress(t->skips, &turn->requester.asked.ids[i]);
}

/* ---- Step 1: a request waits for a turn ---- */

static void release_wait(struct gn_wait *wait)
{
    gn_list_remove(&GN_CONTAINER_OF(wait, struct turn_wait, wait)->node);
}

/* The alarm returns a turn that has lost its last request. */
static void interrupt_wait(struct gn_wait *wait, enum gn_err reason)
{
    gn_alarm_soon(&GN_CONTAINER_OF(wait, struct turn_wait, wait)->turns->work);
    gn_api_fail(gn_wait_end(wait), reason, reason == GN_E_CLOSED ? STOPPING : NULL);
}

static struct turn_wait *first_wait(const struct turn *turn)
{
    struct gn_list_node *n = gn_list_first(&turn->waits);
    return n ? GN_CONTAINER_OF(n, struct turn_wait, node) : NULL;
}

/* Returns a turn that is being asked for and covers `places`. A new turn takes the places. */
static struct turn *need_turn(struct gn_turns *t, struct gn_turn_places *places)
{
    GN_LIST_FOR (n, &t->turns) {
        struct turn *turn = GN_CONTAINER_OF(n, struct turn, node);
        if (turn->phase == ASKING && !turn->error && gn_turn_places_cover(&turn->places, places))
            return turn;
    }
    struct turn *turn = gn_alloc_zeroed(t->env->alloc, 1, sizeof *turn);
    if (!turn)
        return NULL;
    turn->places = *places;
    *places = (struct gn_turn_places){0};
    turn->requester.request = ++t->last_request;
    turn->requester.stamp = gn_lending_next_stamp(t->lending);
    gn_list_init(&turn->waits);
    gn_list_push_back(&t->turns, &turn->node);
    gn_alarm_soon(&t->work);
    return turn;
}

static enum gn_err join_turn(struct gn_turns *t, struct turn_wait *w, struct gn_turn_places *places)
{
    struct turn *turn = need_turn(t, places);
    if (!turn)
        return GN_E_NO_MEMORY;
    GN_CHECK(turn->phase == ASKING); /* Invariant 1. */
    w->joined_round = turn->requester.round;
    gn_list_push_back(&turn->waits, &w->node);
    return GN_OK;
}

void gn_turns_wait(struct gn_turns *t, struct gn_api_call *call, const struct gn_api_kv_turn *req)
{
    static const struct gn_wait_kind kind = {
        .size = sizeof(struct turn_wait), .release = release_wait, .interrupt = interrupt_wait};
    struct turn_wait *w = gn_wait_new(&t->waits, call, &kind, GN_TIME_NEVER);
    if (!w)
        return;
    w->turns = t;
    w->is_claim = req->use == GN_API_TURN_CLAIM;
    w->is_plain = req->use == GN_API_TURN_PLAIN;
    w->began_ms = gn_os_clock_wall_ms();
    w->began_change = gn_spaces_store_last_change(t->store);
    const uint64_t wanted_s = req->timeout_s ? req->timeout_s : GN_TURNS_TIMEOUT_S;
    const uint64_t timeout_s = gn_time_min(wanted_s, w->is_plain ? PLAIN_TIMEOUT_S : UINT32_MAX);
    w->deadline = gn_os_clock_now() + GN_SECONDS(timeout_s);

    struct gn_turn_places places;
    enum gn_err err = gn_turn_places_init(&places, t->config.replica, req->keys, req->len);
    if (!err)
        err = places.len > 0 ? join_turn(t, w, &places) : GN_E_INVALID;
    gn_turn_places_fini(&places, t->config.replica);
    if (err)
        gn_api_fail(gn_wait_end(&w->wait), err,
                    err == GN_E_LIMIT ? "a conditional request can use at most 20000 keys" : NULL);
}

/* ---- Step 2: a round asks the lenders ---- */

static void send_to_lender(struct gn_turns *t, const struct gn_turn_outbox *out, const struct gn_id *lender,
                           const struct gn_turn_message *m)
{
    if (is_own_id(t, lender)) {
        gn_lending_receive(t->lending, lender, true, m);
        return;
    }
    const enum gn_err err = gn_turn_outbox_send(out, lender, m);
    if (err) {
        gn_skips_add(t->skips, lender, err);
        gn_alarm_soon(&t->work);
    }
}

static void send_return(struct gn_turns *t, const struct gn_turn_outbox *out, const struct turn *turn, size_t index)
{
    const bool is_forgotten = turn->requester.existing & 1U << index;
    if (!is_forgotten)
        send_to_lender(t, out, &turn->requester.asked.ids[index],
                       &(struct gn_turn_message){.type = GN_TURN_RETURN, .request = turn->requester.request});
}

/* A lender has last heard this node up to a probe and a round trip before an outage. After the outage, a keep-alive,
 * its acknowledgement and the repeated RETURN must travel. A longer lease would delay a lender that is cut off. */
static gn_time_us choose_lease(const struct gn_turns *t, const struct gn_turn_lenders *lenders)
{
    gn_time_us rtt = 0;
    for (size_t i = 0; i < lenders->len; i++)
        rtt = gn_time_max(rtt, gn_channel_status(t->config.channel, &lenders->ids[i], false).rtt);
    const gn_time_us before = GN_SKIPS_PROBE_INTERVAL + PROBE_PERIOD + rtt;
    const gn_time_us after = GN_LINK_URGE_INTERVAL + rtt + rtt / 2U;
    return gn_time_min(gn_time_max(LEASE, before + GN_LINK_SHORT_OUTAGE + after), GN_TURN_LEASE_MAX);
}

static bool has_only_claims(const struct turn *turn)
{
    GN_LIST_FOR (n, &turn->waits)
        if (!GN_CONTAINER_OF(n, struct turn_wait, node)->is_claim)
            return false;
    return turn->places.len == 1;
}

static enum gn_err describe_entries(const struct gn_turns *t, struct gn_writer *out, const struct turn *turn)
{
    for (size_t i = 0; i < turn->places.len; i++) {
        struct gn_replica_slot slot;
        const enum gn_err err = gn_turn_outbox_read(t->config.replica, &slot, &turn->places.items[i]);
        if (err)
            return err;
        const struct gn_turn_key key = gn_turn_outbox_key_of(&slot);
        gn_turn_wire_write_key(out, &key);
    }
    return GN_OK;
}

static void send_ask(struct gn_turns *t, const struct gn_turn_outbox *out, struct turn *turn,
                     const struct gn_turn_lenders *lenders, struct gn_slice keys)
{
    struct gn_requester *a = &turn->requester;
    const gn_time_us lease = choose_lease(t, lenders);
    for (size_t i = 0; i < a->asked.len; i++)
        if (!gn_turn_lenders_has(lenders, &a->asked.ids[i]))
            send_return(t, out, turn, i);
    gn_requester_begin_round(a, lenders, gn_lending_next_stamp(t->lending), lease, gn_os_clock_now());
    turn->lost = gn_spaces_store_lost(t->store);
    turn->lapses = t->lapses;
    turn->pause_until = 0;
    gn_awaited_forget(t->awaited, a->request); /* The lenders send the missing entries again. */
    if (a->round == 1) {
        turn->known_change = gn_spaces_store_last_change(t->store);
        turn->began_at = turn->checked_at = a->asked_at;
    }
    const struct gn_turn_message ask = {.type = GN_TURN_ASK,
                                        .request = a->request,
                                        .round = a->round,
                                        .stamp = a->stamp,
                                        .body = keys,
                                        .is_claim = !turn->needs_loan && has_only_claims(turn),
                                        .lease = lease,
                                        .list_mark = gn_deciders_mark(t->deciders)};
    for (size_t i = 0; i < lenders->len; i++)
        send_to_lender(t, out, &lenders->ids[i], &ask);
    if (lenders->len == 0) /* No reply will set the alarm. */
        gn_alarm_soon(&t->work);
}

static void begin_round(struct gn_turns *t, const struct gn_turn_outbox *out, struct turn *turn,
                        const struct gn_turn_lenders *lenders)
{
    const size_t size = turn->places.len * GN_TURN_KEY_BYTES;
    struct gn_writer keys;
    uint8_t *bytes = gn_alloc_resize(t->env->alloc, NULL, size);
    gn_writer_init(&keys, bytes, bytes ? size : 0);
    turn->error = bytes ? describe_entries(t, &keys, turn) : GN_E_NO_MEMORY;
    if (turn->error)
        gn_alarm_soon(&t->work);
    else
        send_ask(t, out, turn, lenders, gn_slice_of(bytes, size));
    gn_alloc_free(t->env->alloc, bytes);
}

/* ---- Step 3: the lenders send their entries and their replies ---- */

static void receive_reply(struct gn_turns *t, const struct gn_id *lender, const struct gn_turn_message *m)
{
    struct turn *turn = find_turn(t, m->request);
    gn_lending_see_stamp(t->lending, m->stamp);
    if (turn && turn->phase == ASKING) {
        gn_requester_receive(&turn->requester, lender, m);
        gn_alarm_soon(&t->work);
    }
}

static void on_own_reply(void *owner, const struct gn_turn_message *reply)
{
    struct gn_turns *t = owner;
    receive_reply(t, gn_host_id(t->env->host), reply);
}

static void receive_item(struct gn_turns *t, const struct gn_id *lender, const struct gn_turn_message *m)
{
    const enum gn_err err = gn_awaited_take(t->awaited, lender, m->request, m->body);
    const enum gn_kv_refusal refusal = gn_kv_refusal_of(err);
    struct turn *turn = find_turn(t, m->request);
    if (turn && !err)
        turn->has_received = true;
    if (refusal == GN_KV_REFUSALS || refusal == GN_KV_REFUSED_REVOKED || refusal == GN_KV_REFUSED_SIGNATURE)
        return; /* Either the replica has the entry, or no replica will keep it. */
    gn_members_want(t->config.members, lender, false);
    if (!turn || turn->phase != ASKING || !gn_turn_lenders_has(&turn->requester.asked, lender))
        return;
    /* That sync delivers the permission of an unknown writer. A reader's entry must not be able to fail a request. */
    const bool is_worth_repeating = refusal == GN_KV_REFUSED_WRITER || !is_known_writer(t, lender);
    if (!is_worth_repeating)
        turn->error = refusal == GN_KV_REFUSED_AHEAD ? GN_E_REFUSED : err;
    else if (turn->pause_until == 0)
        turn->pause_until = gn_os_clock_now() + REFUSED_ENTRY_PAUSE;
    gn_alarm_soon(&t->work);
}

static void on_lent_entries_arrived(void *owner, const struct gn_id *, uint64_t, bool)
{
    gn_alarm_soon(&((struct gn_turns *)owner)->work);
}

static void on_channel_message(void *owner, const struct gn_channel_peer *peer, struct gn_slice bytes)
{
    struct gn_turns *t = owner;
    struct gn_turn_message m;
    if (gn_replica_conflicts(t->config.replica)->is_reserved || gn_turn_wire_decode(&m, bytes))
        return;
    gn_skips_note_message(t->skips, &peer->id);
    if (peer->is_opener)
        gn_lending_receive(t->lending, &peer->id, peer->is_writer, &m);
    else if (m.type == GN_TURN_ITEM)
        receive_item(t, &peer->id, &m);
    else
        receive_reply(t, &peer->id, &m);
}

/* A stream that has worked is opened again, because the member may only have restarted or lost its connection. */
static void on_channel_closed(void *owner, const struct gn_channel_peer *peer, enum gn_err err)
{
    struct gn_turns *t = owner;
    if (peer->is_opener) {
        gn_lending_lose(t->lending, &peer->id);
        return;
    }
    if (!peer->is_member || err == GN_E_REFUSED)
        gn_skips_add(t->skips, &peer->id, err);
    GN_LIST_FOR (n, &t->turns) {
        struct turn *turn = GN_CONTAINER_OF(n, struct turn, node);
        if (turn->phase == ASKING)
            gn_requester_lose(&turn->requester, &peer->id);
    }
    gn_alarm_soon(&t->work);
}

/* ---- Step 4: the replies refute a claim, or grant the turn ---- */

/* Reads the claimed key. The key must not expire before the claim is checked, because the claim would then succeed
 * without a turn. */
static bool stays_live(const struct gn_turns *t, struct gn_replica_slot *slot, const struct turn *turn)
{
    return gn_turn_outbox_read(t->config.replica, slot, turn->places.items) == GN_OK && slot->found &&
           gn_kv_entry_is_live_ms(&slot->entry, gn_os_clock_wall_ms() + CLAIM_MARGIN_MS);
}

static void refute_claim(struct turn *turn, struct turn_wait *w)
{
    GN_CHECK(w->is_claim);
    enter_phase(turn, REFUTING);
    gn_api_done(gn_wait_end(&w->wait), NULL);
    if (turn->phase == REFUTING) /* The caller has not tried its claim again. */
        enter_phase(turn, ASKING);
}

/* Lets the claims fail that were waiting when the round began. The later requests need another round. */
static void refute_claims(struct gn_turns *t, struct turn *turn)
{
    for (struct turn_wait *w; (w = first_wait(turn)) && w->is_claim && w->joined_round < turn->requester.round;) {
        struct gn_replica_slot slot;
        turn->needs_loan = !stays_live(t, &slot, turn);
        if (turn->needs_loan)
            return;
        refute_claim(turn, w);
    }
}

/* A key that was written during the claim has existed at some moment of that claim, so one server could refuse it.
 * Any member's fast clock can give an earlier write such a date, so the entry must also have arrived during the claim.
 * The delay gives a deletion time to arrive. */
static bool is_overtaken(const struct gn_turns *t, const struct turn *turn, const struct turn_wait *w)
{
    const uint64_t now_ms = gn_os_clock_wall_ms();
    const bool has_waited = now_ms >= w->began_ms + CLAIM_PATIENCE_MS;
    struct gn_replica_slot slot;
    if (!w->is_claim || turn->places.len != 1 || !has_waited || !stays_live(t, &slot, turn))
        return false;
    const uint64_t written_ms = gn_kv_version_ms(slot.entry.version);
    return slot.change > w->began_change && written_ms > w->began_ms && written_ms <= now_ms;
}

/* If a thousand members claim a key together, gossip delivers the winner's entry long before the deciders have accepted
 * all of their connections. */
static void refute_overtaken_claims(const struct gn_turns *t, struct turn *turn)
{
    for (struct turn_wait *w; (w = first_wait(turn)) && is_overtaken(t, turn, w);)
        refute_claim(turn, w);
}

/* Such a decider has other requesters, with which this node may have no lender in common. */
static bool has_entry_of_skipped(const struct gn_turns *t, const struct turn *turn, const struct gn_id *skipped)
{
    struct gn_replica *r = t->config.replica;
    const uint64_t since_ms = gn_skips_since_ms(t->skips, skipped);
    const uint64_t author = gn_kv_conflict_author(&gn_replica_ticket(r)->space, skipped, gn_replica_crypto(r));
    for (size_t i = 0; i < turn->places.len && since_ms > 0; i++) {
        struct gn_replica_slot slot;
        if (gn_turn_outbox_read(r, &slot, &turn->places.items[i]) == GN_OK && slot.found &&
            gn_kv_conflict_is_same_node(slot.entry.author, author) &&
            gn_kv_version_ms(slot.entry.version) > since_ms + IN_FLIGHT_MS)
            return true;
    }
    return false;
}

static void check_protection(struct gn_turns *t, struct turn *turn, const struct gn_turn_lenders *lenders)
{
    const struct gn_id *first = gn_deciders_first_skipped(t->deciders);
    const struct gn_id skipped = first ? *first : (struct gn_id){{0}};
    const bool is_alone = !has_other_member(t, lenders) && gn_deciders_have_rivals(t->deciders);
    turn->is_unprotected = is_alone || (first && has_entry_of_skipped(t, turn, &skipped));
    if (turn->is_unprotected)
        t->report.skipped = skipped;
}

static void hold_turn(struct gn_turns *t, struct turn *turn, const struct gn_turn_lenders *lenders)
{
    for (size_t i = 0; i < lenders->len; i++) /* Invariant 2. */
        GN_CHECK(turn->requester.granted & 1U << gn_turn_lenders_find(&turn->requester.asked, &lenders->ids[i]));
    enter_phase(turn, HELD);
    turn->granted_at = gn_os_clock_now();
    turn->known_change = gn_spaces_store_last_change(t->store);
    check_protection(t, turn, lenders);
    for (struct turn_wait *w; (w = first_wait(turn));)
        gn_api_done(gn_wait_end(&w->wait), NULL);
}

/* A batch that fails takes the recent entries with it. A store that is nearly full finds that out at once. If no entry
 * has come from a lender, another round is enough, so that a full member can still delete its keys. */
static bool has_kept_entries(struct gn_turns *t, struct turn *turn)
{
    (void)gn_spaces_store_settle(t->store);
    const bool has_lost = turn->lost != gn_spaces_store_lost(t->store);
    if (has_lost && turn->has_received)
        turn->error = gn_spaces_store_why_lost(t->store);
    return !has_lost;
}

static void fail_turn(struct turn *turn)
{
    const char *why =
        turn->error == GN_E_NO_SPACE
            ? "cannot store the key's latest entry: the disk is full, or the limit 'spaces-max' is reached. "
              "Nothing was written"
            : "cannot store the key's latest entry, which another member has sent. Nothing was written. See "
              "'ghostnet doctor'";
    enter_phase(turn, FAILED); /* A callback that tries again gets a new turn. */
    for (struct turn_wait *w; (w = first_wait(turn));)
        gn_api_fail(gn_wait_end(&w->wait), turn->error, why);
}

static bool awaits_entries(const struct gn_turns *t, const struct turn *turn, const struct gn_turn_lenders *lenders)
{
    for (size_t i = 0; i < lenders->len; i++)
        if (gn_awaited_is_pending(t->awaited, &lenders->ids[i], turn->requester.request))
            return true;
    return false;
}

static enum gn_requester_step decide_step(struct gn_turns *t, struct turn *turn, const struct gn_turn_lenders *lenders)
{
    const bool is_round_void = turn->pause_until != 0 || turn->lapses != t->lapses;
    if (is_round_void)
        return GN_REQUESTER_ASK;
    const enum gn_requester_step step = gn_requester_decide(&turn->requester, lenders, gn_os_clock_now());
    const bool has_all_replies = step == GN_REQUESTER_HOLD || step == GN_REQUESTER_EXISTS;
    if (!has_all_replies)
        return step;
    if (awaits_entries(t, turn, lenders))
        return GN_REQUESTER_WAIT;
    note_progress(t, turn);
    return has_kept_entries(t, turn) ? step : GN_REQUESTER_ASK;
}

static void advance_asking(struct gn_turns *t, const struct gn_turn_outbox *out, struct turn *turn)
{
    struct gn_turn_lenders lenders;
    if (gn_os_clock_now() < turn->pause_until)
        return;
    gn_deciders_choose(t->deciders, &lenders, &turn->requester.declined);
    turn->suspects_outage = gn_deciders_suspect_outage(t->deciders, &lenders);
    if (turn->suspects_outage) /* Rule 4. */
        return;
    const enum gn_requester_step step = decide_step(t, turn, &lenders);
    if (step == GN_REQUESTER_WAIT || turn->error)
        return;
    if (step == GN_REQUESTER_HOLD) {
        hold_turn(t, turn, &lenders);
        return;
    }
    if (step == GN_REQUESTER_EXISTS)
        refute_claims(t, turn);
    if (first_wait(turn))
        begin_round(t, out, turn, &lenders);
}

/* ---- Step 5: the requests use the turn ---- */

/* A folder has no conditional writes, and only a writer can ask. */
static bool can_ask(const struct gn_turns *t)
{
    struct gn_replica *r = t->config.replica;
    const struct gn_kv_ticket *ticket = gn_replica_ticket(r);
    return !gn_replica_conflicts(r)->is_reserved && (ticket->is_owner || ticket->can_write);
}

static bool needs_turns(struct gn_turns *t)
{
    struct gn_turn_lenders lenders;
    if (!can_ask(t))
        return false;
    if (gn_deciders_have_rivals(t->deciders) || !gn_lending_is_idle(t->lending))
        return true;
    gn_deciders_choose(t->deciders, &lenders, &nobody);
    return has_other_member(t, &lenders);
}

static bool use_turn(struct gn_turns *t, struct turn *turn, enum gn_api_turn_use use)
{
    if (turn->phase == REFUTING && use == GN_API_TURN_CLAIM) {
        enter_phase(turn, ASKING);
        return true;
    }
    if (turn->phase != HELD) /* Invariant 2. */
        return false;
    const uint64_t now_ms = gn_os_clock_wall_ms(); /* A pause after the checks below must not make the date later. */
    detect_standstill(t);
    const bool has_lost_entries = turn->lost != gn_spaces_store_lost(t->store);
    const bool has_expired = turn->lapses != t->lapses || gn_os_clock_now() >= turn->requester.usable_until;
    if (has_lost_entries || has_expired)
        return false;
    t->last_use = (struct gn_turn_use){.dated_ms = now_ms, .lapses = t->lapses};
    turn->is_kept |= use == GN_API_TURN_READ;
    turn->writes += use == GN_API_TURN_WRITE || use == GN_API_TURN_CLAIM;
    return true;
}

bool gn_turns_hold(struct gn_turns *t, const struct gn_api_kv_turn *req)
{
    struct gn_turn_places places;
    if (!needs_turns(t)) {
        t->last_use = (struct gn_turn_use){0};
        return true;
    }
    const bool is_valid = gn_turn_places_init(&places, t->config.replica, req->keys, req->len) == GN_OK;
    bool is_held = is_valid && places.len == 0;
    if (is_held)
        t->last_use = (struct gn_turn_use){0};
    for (struct gn_list_node *n = gn_list_first(&t->turns); n && is_valid && !is_held; n = gn_list_next(&t->turns, n)) {
        struct turn *turn = GN_CONTAINER_OF(n, struct turn, node);
        is_held = turn->phase != ASKING && gn_turn_places_cover(&turn->places, &places) && use_turn(t, turn, req->use);
    }
    gn_turn_places_fini(&places, t->config.replica);
    return is_held;
}

struct gn_turn_use gn_turns_last_use(const struct gn_turns *t)
{
    return t->last_use;
}

/* ---- Step 6: the turn returns with the new entries ---- */

static bool check_written(const struct gn_turns *t, struct turn *turn)
{
    turn->is_written = turn->is_written || has_new_entry(t, turn);
    return turn->is_written;
}

static enum gn_err send_new_entries(const struct gn_turns *t, struct gn_turn_outbox *out, const struct turn *turn,
                                    const struct gn_id *lender)
{
    enum gn_err err = GN_OK;
    for (size_t i = 0; i < turn->places.len && !err; i++) {
        struct gn_replica_slot slot;
        if (read_new_entry(t, &slot, turn, i))
            err = gn_turn_outbox_send_entry(out, lender, turn->requester.request, &slot);
    }
    return err;
}

static void free_turn(const struct gn_turns *t, struct turn *turn)
{
    GN_CHECK(gn_list_is_empty(&turn->waits)); /* Invariant 3. */
    gn_list_remove(&turn->node);
    gn_awaited_forget(t->awaited, turn->requester.request);
    gn_turn_places_fini(&turn->places, t->config.replica);
    gn_alloc_free(t->env->alloc, turn);
}

static void return_turn(struct gn_turns *t, struct gn_turn_outbox *out, struct turn *turn)
{
    const struct gn_requester *a = &turn->requester;
    t->returned_at = gn_os_clock_now();
    /* Pings renew a loan while the disk stalls, but not beyond its limit. */
    const bool may_have_ended = t->returned_at - a->asked_at >= GN_TURN_LOAN_MAX - LEASE;
    t->lapses += turn->is_written && may_have_ended && has_other_member(t, &a->asked);
    if (turn->is_written && turn->is_unprotected && turn->writes > 0) {
        t->report.unprotected_writes += turn->writes;
        t->unprotected_at = t->returned_at;
    }
    for (size_t i = 0; i < a->asked.len; i++) {
        const bool needs_entries = turn->is_written && !gn_requester_awaits(a, i) && !is_own_id(t, &a->asked.ids[i]);
        /* A lender that has missed an entry keeps the loan until it lapses, so that gossip has time to deliver. */
        if (!needs_entries || send_new_entries(t, out, turn, &a->asked.ids[i]) == GN_OK)
            send_return(t, out, turn, i);
    }
    free_turn(t, turn);
}

static void return_written_turns(struct gn_turns *t, enum turn_phase phase, bool awaits_commit)
{
    struct gn_turn_outbox out;
    if (gn_list_is_empty(&t->turns))
        return;
    gn_turn_outbox_begin(&out, t->config.replica, t->config.channel, false);
    GN_LIST_FOR_SAFE (n, after, &t->turns) {
        struct turn *turn = GN_CONTAINER_OF(n, struct turn, node);
        if (turn->phase != phase || !check_written(t, turn))
            continue;
        if (awaits_commit)
            enter_phase(turn, COMMITTING);
        else
            return_turn(t, &out, turn);
    }
    gn_turn_outbox_end(&out);
    gn_alarm_soon(&t->work); /* Further turns may have waited for the limit of a lender. */
}

void gn_turns_submitted(struct gn_turns *t)
{
    return_written_turns(t, HELD, gn_spaces_store_has_atomic(t->store));
}

void gn_turns_committed(struct gn_turns *t)
{
    return_written_turns(t, COMMITTING, false);
}

bool gn_turns_has_lapsed(struct gn_turns *t, struct gn_turn_use use)
{
    if (use.dated_ms == 0)
        return false;
    detect_standstill(t);
    return use.lapses != t->lapses;
}

/* ---- Running the steps ---- */

/* Returns true if the turn is still needed. */
static bool advance_held(struct gn_turns *t, struct turn *turn)
{
    if (check_written(t, turn)) {
        gn_spaces_store_commit_soon(t->store);
        return true;
    }
    const gn_time_us left = turn->is_kept ? gn_time_sub(turn->granted_at + KEEP_MAX, gn_os_clock_now()) : 0;
    if (left > 0)
        gn_alarm_within(&t->work, left);
    return left > 0;
}

/* Returns true if the turn is still needed. */
static bool advance_turn(struct gn_turns *t, const struct gn_turn_outbox *out, struct turn *turn)
{
    if (turn->phase == ASKING)
        refute_overtaken_claims(t, turn);
    if (turn->phase == ASKING && first_wait(turn) && !turn->error)
        advance_asking(t, out, turn);
    if (turn->phase == ASKING && turn->error)
        fail_turn(turn);
    return turn->phase == HELD ? advance_held(t, turn) : turn->phase == COMMITTING || first_wait(turn);
}

/* The probes also watch a turn that has just been returned, because its RETURN may not have left this node yet. */
static void arm_probe(struct gn_turns *t)
{
    if (gn_alarm_is_set(&t->probe))
        return;
    const gn_time_us now = gn_os_clock_now();
    const bool is_needed = !gn_list_is_empty(&t->turns) || now - t->returned_at < PROBE_PERIOD;
    const gn_time_us running_at = is_needed ? gn_os_clock_boot() : 0;
    detect_standstill(t);
    t->running_at = running_at;
    t->probe_due_at = now + PROBE_PERIOD;
    if (is_needed)
        gn_alarm_at(&t->probe, t->probe_due_at);
}

/* The turns beyond a lender's limits wait here, because they would be declined. */
static void on_work_alarm(void *owner)
{
    struct gn_turns *t = owner;
    size_t requests = 0, keys = 0;
    arm_probe(t);
    detect_standstill(t);
    GN_LIST_FOR_SAFE (n, after, &t->turns) {
        struct turn *turn = GN_CONTAINER_OF(n, struct turn, node);
        struct gn_turn_outbox out;
        if (requests == GN_LENDER_REQUESTS_PER_REQUESTER || keys + turn->places.len > GN_LENDER_KEYS_PER_REQUESTER)
            break;
        gn_turn_outbox_begin(&out, t->config.replica, t->config.channel, false);
        if (advance_turn(t, &out, turn)) {
            requests++;
            keys += turn->places.len;
        } else {
            return_turn(t, &out, turn);
        }
        gn_turn_outbox_end(&out);
    }
}

/* ---- Lenders that are slow or silent ---- */

static void check_progress(struct gn_turns *t, struct turn *turn, gn_time_us now)
{
    const struct gn_requester *a = &turn->requester;
    if (turn->phase != ASKING || turn->suspects_outage || now - turn->checked_at < PROGRESS_INTERVAL)
        return;
    /* A suspend of this node is no delay of a lender. */
    const gn_time_us since = gn_time_max(turn->checked_at, gn_time_sub(now, 2U * PROGRESS_INTERVAL));
    /* While the keys change, the lenders are serving a long queue, and skipping them would give a wrong result. */
    if (has_new_entry(t, turn))
        note_progress(t, turn);
    for (size_t i = 0; i < a->asked.len; i++) {
        const struct gn_id *lender = &a->asked.ids[i];
        if (is_own_id(t, lender))
            continue;
        const bool is_writer = is_known_writer(t, lender);
        if (is_writer && gn_requester_awaits(a, i))
            gn_skips_note_delay(t->skips, lender, since, WRITER_DELAY_MAX);
        /* A reader's replies do not count as progress, because each of them can cause another round. */
        if (!is_writer && now - turn->began_at >= READER_DELAY_MAX)
            gn_skips_shun(t->skips, lender);
    }
    turn->known_change = gn_spaces_store_last_change(t->store);
    turn->checked_at = now;
}

static void probe_lenders(struct gn_turns *t, const struct turn *turn)
{
    for (size_t i = 0; i < turn->requester.asked.len; i++) {
        const struct gn_id *lender = &turn->requester.asked.ids[i];
        if (!is_own_id(t, lender) && !gn_skips_has(t->skips, lender))
            gn_skips_probe(t->skips, lender);
    }
}

static bool awaits_silent_lender(const struct gn_turns *t, const struct turn *turn, gn_time_us now)
{
    const struct gn_requester *a = &turn->requester;
    for (size_t i = 0; i < a->asked.len; i++) {
        const gn_time_us heard_at = gn_channel_status(t->config.channel, &a->asked.ids[i], false).heard_at;
        if (gn_requester_awaits(a, i) && !is_own_id(t, &a->asked.ids[i]) && now > heard_at + STALL)
            return true;
    }
    return turn->suspects_outage;
}

/* A silent lender is skipped within seconds. A shorter timeout must not keep a member that is cut off from writing,
 * and only a plain write is stored after its timeout. */
static struct turn_wait *find_overdue_wait(const struct gn_turns *t, const struct turn *turn, gn_time_us now)
{
    const bool is_extended = awaits_silent_lender(t, turn, now);
    GN_LIST_FOR (n, &turn->waits) {
        struct turn_wait *w = GN_CONTAINER_OF(n, struct turn_wait, node);
        if (w->deadline <= now && (w->is_plain || !is_extended))
            return w;
    }
    return NULL;
}

static void on_probe_alarm(void *owner)
{
    struct gn_turns *t = owner;
    const gn_time_us now = gn_os_clock_now();
    bool has_slow_turn = false;
    if (now >= t->probe_due_at + STALL)
        gn_skips_note_stall(t->skips);
    GN_LIST_FOR (n, &t->turns) {
        struct turn *turn = GN_CONTAINER_OF(n, struct turn, node);
        const struct gn_requester *a = &turn->requester;
        for (struct turn_wait *w; (w = find_overdue_wait(t, turn, now));)
            gn_api_fail(gn_wait_end(&w->wait), GN_E_TIMEOUT,
                        "timed out while waiting for the other members' turns. Nothing was written");
        const bool is_slow = a->round > 1 || (a->round == 1 && now - a->asked_at >= GN_SKIPS_PROBE_INTERVAL);
        has_slow_turn |= is_slow || turn->suspects_outage;
        if (is_slow) {
            check_progress(t, turn, now);
            probe_lenders(t, turn);
        }
    }
    if (has_slow_turn)
        gn_deciders_probe_candidates(t->deciders);
    gn_alarm_soon(&t->work);
}

/* ---- Reports ---- */

bool gn_turns_is_decider(struct gn_turns *t, const struct gn_id *id)
{
    struct gn_turn_lenders deciders;
    gn_deciders_list(t->deciders, &deciders);
    return gn_turn_lenders_has(&deciders, id);
}

void gn_turns_describe(struct gn_turns *t, struct gn_api_replica *out)
{
    out->turns = t->report;
    out->turns.unprotected_ago_us = t->unprotected_at ? gn_os_clock_now() - t->unprotected_at : GN_TIME_NEVER;
    for (size_t i = 0; i < out->members_len; i++) {
        struct gn_api_member *item = &out->members[i];
        const struct gn_member *m = gn_members_record(t->config.members, &item->id);
        item->is_decider = gn_turns_is_decider(t, &item->id);
        item->lacks_turns = m && !gn_id_is_zero(&m->writer) && gn_skips_is_outdated(t->skips, &item->id);
    }
}

/* ---- Life cycle ---- */

void gn_turns_tick(struct gn_turns *t)
{
    if (!t->waits.is_closed && can_ask(t))
        gn_deciders_tick(t->deciders);
}

struct gn_turns *gn_turns_new(const struct gn_turns_config *config)
{
    const struct gn_spaces_env *env = gn_replica_env(config->replica);
    struct gn_turns *t = gn_alloc_zeroed(env->alloc, 1, sizeof *t);
    if (!t)
        return NULL;
    /* A lender may still have a loan of this node's previous run, whose number must not be used again. */
    *t = (struct gn_turns){.config = *config,
                           .env = env,
                           .store = gn_replica_store(config->replica),
                           .last_request = gn_rng_below(env->rng, UINT64_MAX / 2U)};
    const struct gn_waits_config waits = {.group = env->group,
                                          .alloc = env->alloc,
                                          .max = GN_TURNS_WAITS_MAX,
                                          .too_many =
                                              "too many conditional requests are waiting for other members. Try again",
                                          .closed = STOPPING};
    gn_waits_init(&t->waits, &waits);
    gn_list_init(&t->turns);
    gn_alarm_init(&t->work, env->group, on_work_alarm, t);
    gn_alarm_init(&t->probe, env->group, on_probe_alarm, t);
    t->skips = gn_skips_new(env, config->members, config->channel);
    t->deciders = gn_deciders_new(&(struct gn_deciders_config){.replica = config->replica,
                                                               .members = config->members,
                                                               .skips = t->skips,
                                                               .write = config->write_hidden,
                                                               .owner = config->owner});
    t->lending = gn_lending_new(&(struct gn_lending_config){.replica = config->replica,
                                                            .members = config->members,
                                                            .channel = config->channel,
                                                            .deciders = t->deciders,
                                                            .reply_to_self = on_own_reply,
                                                            .owner = t});
    t->awaited = gn_awaited_new(config->replica, config->members, on_lent_entries_arrived, t);
    if (!t->skips || !t->deciders || !t->lending || !t->awaited) {
        gn_turns_free(t);
        return NULL;
    }
    gn_channel_listen(config->channel, GN_CHANNEL_TURNS,
                      &(struct gn_channel_listener){on_channel_message, on_channel_closed, t});
    return t;
}

void gn_turns_withdraw(struct gn_turns *t)
{
    if (!t->waits.is_closed && can_ask(t))
        gn_deciders_withdraw(t->deciders);
}

void gn_turns_stop(struct gn_turns *t)
{
    gn_lending_stop(t->lending);
    gn_waits_close(&t->waits);
    gn_alarm_soon(&t->work);
}

void gn_turns_free(struct gn_turns *t)
{
    if (!t)
        return;
    GN_LIST_FOR_SAFE (n, after, &t->turns)
        free_turn(t, GN_CONTAINER_OF(n, struct turn, node));
    gn_alarm_stop(&t->work);
    gn_alarm_stop(&t->probe);
    gn_awaited_free(t->awaited);
    gn_lending_free(t->lending);
    gn_deciders_free(t->deciders);
    gn_skips_free(t->skips);
    gn_alloc_free(t->env->alloc, t);
}
