/* node/spaces/turns/lending.c - passes requests to the lender, and sends its replies with the newer entries. */
#include "node/spaces/turns/lending.h"

#include "base/os_clock.h"
#include "node/spaces/sync/first_sync.h"
#include "node/spaces/turns/awaited.h"
#include "node/spaces/turns/outbox.h"
#include "overlay/turns/lender.h"

#define EXPIRY_INTERVAL GN_MS(100)
#define STALL GN_MS(400)
/* Entries beyond this backlog wait for the next round, so that a requester that reads nothing ties up little memory. */
#define REPLY_BACKLOG_MAX ((size_t)4 << 20U)

struct gn_lending {
    struct gn_lending_config config;
    const struct gn_spaces_env *env;
    struct gn_lender *lender;
    struct gn_awaited *awaited; /* A RETURN takes effect only when the returned entries have arrived. */
    struct gn_alarm expiry;
    gn_time_us expiry_due_at;
    uint64_t seen; /* The highest stamp, in microseconds since 1970. */
    bool is_stopped;
};

static bool is_own_request(const struct gn_lending *l, const struct gn_id *requester)
{
    return gn_id_eq(requester, gn_host_id(l->env->host));
}

/* ---- Stamps ---- */

static bool is_stamp_ahead(uint64_t stamp)
{
    return stamp / 1000U > gn_os_clock_wall_ms() + GN_KV_DRIFT_MS;
}

void gn_lending_see_stamp(struct gn_lending *l, uint64_t stamp)
{
    if (!is_stamp_ahead(stamp))
        l->seen = gn_time_max(l->seen, stamp);
}

uint64_t gn_lending_next_stamp(struct gn_lending *l)
{
    const uint64_t now = gn_os_clock_wall_ms() * 1000U;
    l->seen = is_stamp_ahead(l->seen) ? now : gn_time_max(l->seen + 1U, now);
    return l->seen;
}

/* ---- Replies ---- */

/* Such an entry belongs to no request, so that a failure to store it does not fail the request. */
static enum gn_err send_list(const struct gn_lending *l, struct gn_turn_outbox *out, const struct gn_id *to)
{
    struct gn_turn_place place;
    enum gn_err err = GN_OK;
    for (size_t i = 0; !err && gn_deciders_place_at(l->config.deciders, &place, i); i++) {
        struct gn_replica_slot slot;
        err = gn_turn_outbox_read(l->config.replica, &slot, &place);
        if (!err && slot.found)
            err = gn_turn_outbox_send_entry(out, to, 0, &slot);
    }
    return err;
}

/* Returns GN_E_AGAIN if the backlog has no room for all entries. */
static enum gn_err send_newer_entries(const struct gn_lending *l, struct gn_turn_outbox *out, const struct gn_id *to,
                                      const struct gn_turn_message *ask)
{
    enum gn_err err = ask->list_mark == gn_deciders_mark(l->config.deciders) ? GN_OK : send_list(l, out, to);
    for (size_t i = 0; i < gn_turn_wire_count_keys(ask) && !err; i++) {
        const struct gn_turn_key theirs = gn_turn_wire_key_at(ask, i);
        struct gn_replica_slot slot;
        err = gn_turn_outbox_read(l->config.replica, &slot, &theirs.place);
        if (err || !slot.found)
            continue;
        const struct gn_turn_key ours = gn_turn_outbox_key_of(&slot);
        if (ours.version < theirs.version || ours.hash == theirs.hash)
            continue;
        const bool has_room = gn_channel_status(l->config.channel, to, true).backlog < REPLY_BACKLOG_MAX;
        err = has_room ? gn_turn_outbox_send_entry(out, to, ask->request, &slot) : GN_E_AGAIN;
    }
    return err;
}

static void send_reply(struct gn_lending *l, const struct gn_id *to, enum gn_turn_type type,
                       const struct gn_turn_message *ask)
{
    struct gn_turn_message reply = {.type = type, .request = ask->request, .round = ask->round, .stamp = l->seen};
    struct gn_turn_outbox out;
    if (is_own_request(l, to)) {
        l->config.reply_to_self(l->config.owner, &reply);
        return;
    }
    gn_turn_outbox_begin(&out, l->config.replica, l->config.channel, true);
    const bool carries_entries = type != GN_TURN_AGAIN && type != GN_TURN_LATE;
    const enum gn_err err = carries_entries ? send_newer_entries(l, &out, to, ask) : GN_OK;
    if (err) /* A grant without the latest entry would give a wrong result. */
        reply.type = err == GN_E_AGAIN ? GN_TURN_AGAIN : GN_TURN_DECLINE;
    (void)!gn_turn_outbox_send(&out, to, &reply); /* A requester stops waiting for a reply that never comes. */
    gn_turn_outbox_end(&out);
}

static void send_replies(struct gn_lending *l)
{
    const gn_time_us now = gn_os_clock_now();
    for (struct gn_lender_reply reply; gn_lender_next(l->lender, &reply, now);)
        send_reply(l, &reply.requester, reply.type, &reply.ask);
    if (!gn_lender_is_idle(l->lender) && !gn_alarm_is_set(&l->expiry)) {
        l->expiry_due_at = now + EXPIRY_INTERVAL;
        gn_alarm_at(&l->expiry, l->expiry_due_at);
    }
}

/* After a stall of this node, a RETURN may be waiting in the socket. */
static void on_expiry_alarm(void *owner)
{
    struct gn_lending *l = owner;
    const gn_time_us now = gn_os_clock_now();
    if (now < l->expiry_due_at + STALL)
        gn_lender_expire(l->lender, now);
    send_replies(l);
}

/* ---- Requests ---- */

/* A replica that cannot store the returned entries, or that lacks others, would pass on outdated entries. */
static bool can_lend(const struct gn_lending *l)
{
    const struct gn_replica *r = l->config.replica;
    const struct gn_spaces_store *store = gn_replica_store(r);
    return !l->is_stopped && !gn_first_sync_lacks_entries(r, l->config.members) && !gn_spaces_store_is_full(store) &&
           !gn_spaces_store_failure(store);
}

static void receive_ask(struct gn_lending *l, const struct gn_id *requester, bool is_writer,
                        const struct gn_turn_message *ask)
{
    const gn_time_us now = gn_os_clock_now();
    if (!l->is_stopped)
        gn_deciders_note_running(l->config.deciders);
    if (is_writer)
        gn_lending_see_stamp(l, ask->stamp);
    else /* A sync delivers the permission of a new writer. */
        gn_members_want(l->config.members, requester, false);
    const bool is_admitted = is_writer && can_lend(l) && !is_stamp_ahead(ask->stamp);
    if (is_admitted && gn_lender_ask(l->lender, requester, ask, now) == GN_OK)
        return;
    gn_lender_return(l->lender, requester, ask->request, now);
    /* A member that cannot write gets no entries, so that its requests cost this node no memory. */
    const struct gn_turn_message bare = {.type = GN_TURN_ASK,
                                         .request = ask->request,
                                         .round = ask->round,
                                         .list_mark = gn_deciders_mark(l->config.deciders)};
    send_reply(l, requester, GN_TURN_DECLINE, is_writer ? ask : &bare);
}

static void store_returned_item(const struct gn_lending *l, const struct gn_id *requester,
                                const struct gn_turn_message *m)
{
    if (gn_kv_refusal_of(gn_awaited_take(l->awaited, requester, m->request, m->body)) != GN_KV_REFUSALS)
        gn_members_want(l->config.members, requester, false); /* The sync records that this replica is behind. */
}

static void on_returned_entries_arrived(void *owner, const struct gn_id *requester, uint64_t request, bool has_returned)
{
    struct gn_lending *l = owner;
    if (has_returned)
        gn_lender_return(l->lender, requester, request, gn_os_clock_now());
    send_replies(l);
}

void gn_lending_receive(struct gn_lending *l, const struct gn_id *requester, bool is_writer,
                        const struct gn_turn_message *m)
{
    if (m->type == GN_TURN_ASK)
        receive_ask(l, requester, is_writer, m);
    else if (m->type == GN_TURN_RETURN && !gn_awaited_close(l->awaited, requester, m->request))
        gn_lender_return(l->lender, requester, m->request, gn_os_clock_now());
    else if (m->type == GN_TURN_ITEM && is_writer)
        store_returned_item(l, requester, m);
    send_replies(l);
}

void gn_lending_lose(struct gn_lending *l, const struct gn_id *requester)
{
    gn_lender_lose(l->lender, requester);
    send_replies(l);
}

bool gn_lending_is_idle(const struct gn_lending *l)
{
    return gn_lender_is_idle(l->lender);
}

/* ---- Life cycle ---- */

static bool is_place_live(void *data, const struct gn_turn_place *place)
{
    const struct gn_lending *l = data;
    struct gn_replica_slot slot;
    return gn_turn_outbox_read(l->config.replica, &slot, place) == GN_OK && slot.found &&
           gn_kv_entry_is_live(&slot.entry, gn_os_clock_wall());
}

static gn_time_us requester_heard_at(void *data, const struct gn_id *requester)
{
    const struct gn_lending *l = data;
    if (is_own_request(l, requester))
        return gn_os_clock_now();
    /* A loan must outlast the sync that delivers its returned entries. */
    const struct gn_member *m =
        gn_awaited_has_peer(l->awaited, requester) ? gn_members_record(l->config.members, requester) : NULL;
    return gn_time_max(m ? m->heard_at : 0, gn_channel_status(l->config.channel, requester, true).heard_at);
}

struct gn_lending *gn_lending_new(const struct gn_lending_config *config)
{
    const struct gn_spaces_env *env = gn_replica_env(config->replica);
    struct gn_lending *l = gn_alloc_zeroed(env->alloc, 1, sizeof *l);
    struct gn_lender_config lender = {
        .alloc = env->alloc, .is_live = is_place_live, .heard_at = requester_heard_at, .data = l};
    if (!l)
        return NULL;
    gn_rng_bytes(env->rng, lender.hash_key, sizeof lender.hash_key);
    *l = (struct gn_lending){.config = *config, .env = env, .lender = gn_lender_new(&lender)};
    gn_alarm_init(&l->expiry, env->group, on_expiry_alarm, l);
    l->awaited = gn_awaited_new(config->replica, config->members, on_returned_entries_arrived, l);
    if (l->lender && l->awaited)
        return l;
    gn_lending_free(l);
    return NULL;
}

void gn_lending_stop(struct gn_lending *l)
{
    l->is_stopped = true;
}

void gn_lending_free(struct gn_lending *l)
{
    if (!l)
        return;
    gn_alarm_stop(&l->expiry);
    gn_awaited_free(l->awaited);
    gn_lender_free(l->lender);
    gn_alloc_free(l->env->alloc, l);
}
