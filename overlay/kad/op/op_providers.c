/* overlay/kad/op/op_providers.c - GET_PROVIDERS, which reports each provider as soon as a lookup or a page has it. */
#include "base/hash.h"
#include "overlay/kad/kad.h"
#include "overlay/kad/op/op_state.h"
#include "overlay/kad/providers.h"
#include "overlay/kad/server/crowding.h"
#include "overlay/msg/msg.h"
#include "overlay/msg/withdrawal.h"

/* Silent providers in a long local list do not fill the result beyond this position, so other nodes are queried too. */
#define LOCAL_SILENT_MAX 48U
#define PAGES_MAX 32U /* Maximum number of pages that one operation requests. */
#define LONG_LIST 3U  /* A reply to a lookup with this many records may be only a part of the holder's list. */
#define PACE_WAIT_US GN_MS(100)

/* Returns the entry for a provider, or an unused entry if the provider is new. Returns NULL if the list is full or
 * memory runs out. */
static struct gn_op_provider *provider_entry(struct gn_kad *k, struct gn_op *op, const struct gn_id *node)
{
    uint64_t tag = gn_load_u64(node->b);

    for (unsigned i = 0; i < op->read.providers_len; i++) {
        if (op->read.providers[i].tag == tag) {
            return &op->read.providers[i];
        }
    }
    if (!op->read.providers) {
        op->read.providers = gn_alloc_zeroed(k->env->alloc, GN_OP_PROVIDERS_MAX, sizeof *op->read.providers);
    }
    if (!op->read.providers || op->read.providers_len == GN_OP_PROVIDERS_MAX) {
        return NULL;
    }
    op->read.providers[op->read.providers_len] = (struct gn_op_provider){.tag = tag};
    return &op->read.providers[op->read.providers_len];
}

/* Reports a provider record unless it is already known, has expired or is a withdrawal. Returns false if the record is
 * invalid or is for other content. */
static bool accept_provider(struct gn_kad *k, struct gn_op *op, struct gn_slice bytes)
{
    struct gn_record r;
    struct gn_op_event event = {.type = GN_OPEV_RECORD, .record = bytes};

    if (gn_record_decode(&r, bytes, k->env->crypto) != GN_OK || r.kind != GN_RECORD_PROVIDER ||
        !gn_id_eq(&r.target, &op->target)) {
        return false;
    }
    struct gn_op_provider *p = provider_entry(k, op, &r.owner);
    if (!p || p->expiry >= r.expiry || gn_withdrawal_is(&r)) {
        return true; /* Skip the record before the expensive signature check. */
    }
    enum gn_err err = gn_record_verify(&r, k->env->crypto, k->wall);
    if (err != GN_OK) {
        return err == GN_E_EXPIRED;
    }
    if (p->expiry == 0) {
        op->read.providers_len++;
    }
    p->expiry = r.expiry;
    gn_op_emit(k, op, &event);
    return true;
}

static bool accept_providers(struct gn_kad *k, struct gn_op *op, const struct gn_msg_reply *reply, size_t max)
{
    for (size_t i = 0; i < reply->values_len && i < max; i++) {
        if (!accept_provider(k, op, reply->values[i])) {
            k->counters->records_bad++;
            return false;
        }
    }
    return true;
}

static size_t list_entries(const struct gn_store_entry *list[GN_CROWDING_MAX], const struct gn_store_answer *answer)
{
    size_t len = 0;

    for (; answer && answer->err == GN_OK && len < answer->entries_len && len < GN_CROWDING_MAX; len++) {
        list[len] = &answer->entries[len];
    }
    return len;
}

static bool providers_has_result(const struct gn_op *op)
{
    return op->read.providers_len > 0;
}

/* ---- Pages ---- */

/* A list that cannot be read any further ends like a complete one. */
static void end_list(struct gn_kad *k, struct gn_op *op, enum gn_err err)
{
    op->read.cursor = (struct gn_provider_cursor){0};
    gn_op_done(k, op, providers_has_result(op) ? GN_OK : err);
}

static struct gn_msg_query page_query(const struct gn_op *op)
{
    return (struct gn_msg_query){.method = GN_MSG_GET_PROVIDERS,
                                 .flags = GN_MSG_NO_CONTACTS,
                                 .target = op->target,
                                 .has_position = true,
                                 .position = op->read.cursor.position};
}

static void request_page(struct gn_kad *k, struct gn_op *op)
{
    const struct gn_call_for purpose = {.owner = GN_CALL_PING, .why = op->why, .op = op->handle};
    const struct gn_contact *holder = &op->read.cursor.holder;
    struct gn_msg_query q = page_query(op);

    op->state = GN_OP_SINGLE;
    if (!gn_pace_allows(k, &holder->addr, gn_time_sub(k->now, op->began))) {
        gn_timer_set(&k->timers, &op->wake, gn_time_add(k->now, PACE_WAIT_US));
        return;
    }
    enum gn_err err = op->single.contact ? GN_OK : gn_book_take(k->book, &op->single.contact, holder);
    if (err == GN_OK) {
        err = gn_rpc_send(k, &op->single.call, op->single.contact, GN_VIA_DATAGRAM, &q, purpose);
    }
    if (err == GN_OK) {
        op->read.pages++;
        op->lookup.queries++;
    } else if (gn_rpc_is_shortage(err)) {
        gn_op_await_capacity(k, op);
    } else {
        end_list(k, op, err);
    }
}

/* A holder of a release before 0.8.0 ignores the position, so only one page of its list can be read. */
static void report_outdated_holder(struct gn_kad *k, const struct gn_op *op)
{
    if (!k->has_reported_outdated) {
        k->has_reported_outdated = true;
        GN_LOG(k->env->log, GN_LOG_WARN, "kad.peer.outdated", GN_F_ID("peer", &op->read.cursor.holder.id));
    }
}

static void receive_page(struct gn_kad *k, struct gn_op *op, const struct gn_msg_reply *reply)
{
    const bool is_valid = accept_providers(k, op, reply, GN_MSG_PAGE_MAX);
    const bool is_full = (op->flags & GN_CMDF_NEXT_PAGES) ? op->read.providers_len + GN_MSG_PAGE_MAX > GN_PROVIDER_BATCH
                                                          : op->read.providers_len == GN_OP_PROVIDERS_MAX;

    op->lookup.answers++;
    if (!is_valid || reply->status != GN_MSG_OK) {
        end_list(k, op, is_valid ? gn_msg_status_err(reply->status) : GN_E_MALFORMED);
        return;
    }
    if (!reply->has_position) {
        report_outdated_holder(k, op);
        end_list(k, op, GN_OK);
        return;
    }
    /* A position that does not grow would make the reader repeat a page. */
    if (reply->position == GN_MSG_POSITION_END || reply->position <= op->read.cursor.position) {
        end_list(k, op, GN_OK);
        return;
    }
    op->read.cursor.position = reply->position;
    if (is_full || op->read.pages == PAGES_MAX) {
        gn_op_done(k, op, GN_OK);
    } else {
        request_page(k, op);
    }
}

static void page_single(struct gn_kad *k, struct gn_op *op, const struct gn_call *call,
                        const struct gn_msg_reply *reply)
{
    struct gn_msg_query q = page_query(op);

    if (reply) {
        receive_page(k, op, reply);
    } else if (!call && op->single.call == 0) {
        request_page(k, op);
    } else if (call && op->single.call == 0) {
        end_list(k, op, call->stage == GN_CALL_DEAD ? (enum gn_err)call->err : GN_E_MALFORMED);
    } else if (call) {
        (void)gn_rpc_resend(k, op->single.call, &q); /* After a failure, the original query is still pending. */
    }
}

static void page_local(struct gn_kad *k, struct gn_op *op, const struct gn_store_answer *answer)
{
    const struct gn_store_entry *list[GN_CROWDING_MAX];
    const uint64_t from = op->read.cursor.position;
    const size_t len = gn_providers_page(k->providers, list, list_entries(list, answer), from, GN_PROVIDER_BATCH + 1U);

    for (size_t i = 0; i < len && i < GN_PROVIDER_BATCH; i++) {
        (void)accept_provider(k, op, list[i]->record); /* A corrupt local copy is ignored. */
    }
    if (len > GN_PROVIDER_BATCH) {
        op->read.cursor.position = gn_providers_position(k->providers, list[GN_PROVIDER_BATCH], from);
    } else if (answer) {
        op->read.cursor = (struct gn_provider_cursor){0};
    }
    gn_op_done(k, op, answer ? answer->err : GN_E_TIMEOUT);
}

static bool is_own_list(const struct gn_kad *k, const struct gn_op *op)
{
    return gn_id_eq(&op->read.cursor.holder.id, &k->table.self);
}

static enum gn_err page_start(struct gn_kad *k, struct gn_op *op)
{
    op->kind = GN_RECORD_PROVIDER;
    if (is_own_list(k, op)) {
        gn_op_get_read_local(k, op, GN_STORE_LIST, GN_CROWDING_MAX);
    } else if (gn_addr_is_usable(&op->read.cursor.holder.addr)) {
        request_page(k, op);
    } else {
        return GN_E_INVALID;
    }
    return GN_OK;
}

const struct gn_op_hooks gn_op_providers_page_hooks = {
    .start = page_start, .local = page_local, .single = page_single, .has_result = providers_has_result};

/* ---- The lookup ---- */

/* Chooses the holder for pages at random, but prefers long lists, because a new holder may lack most records. The time
 * replaces a random number, and also yields the salt of the list's order. */
static void consider_holder(struct gn_op *op, const struct gn_contact *holder, size_t records)
{
    uint8_t key[16] = {0};

    gn_store_u64(key, op->began);
    const uint64_t hash = gn_hash_short(key, holder->id.b, sizeof holder->id.b);
    const uint32_t rank = (uint32_t)(records < LONG_LIST ? records : LONG_LIST) << 24U | (uint32_t)(hash >> 40U);

    if (records > 0 && op->state != GN_OP_SINGLE && rank > op->read.holder_rank) {
        op->read.holder_rank = rank;
        op->read.cursor = (struct gn_provider_cursor){.holder = *holder, .position = (uint32_t)hash};
    }
}

static void providers_local(struct gn_kad *k, struct gn_op *op, const struct gn_store_answer *answer)
{
    const struct gn_store_entry *list[GN_CROWDING_MAX];
    const size_t len = list_entries(list, answer);
    const size_t count = len < GN_OP_PROVIDERS_MAX ? len : GN_OP_PROVIDERS_MAX;
    if (len > GN_MSG_VALUES_MAX) {
        gn_providers_check(k, answer, 1);
        gn_providers_choose(k->providers, k->env->rng, list, len, count);
    }
    for (size_t i = 0; i < count; i++) {
        if (i < LOCAL_SILENT_MAX || count == len || !gn_providers_is_silent(k->providers, list[i])) {
            (void)accept_provider(k, op, list[i]->record); /* A corrupt local copy is ignored. */
        }
    }
    consider_holder(op, &(struct gn_contact){.id = k->table.self}, len);
    gn_op_get_note_local(op, answer);
    gn_op_lookup_begin(k, op, GN_MSG_GET_PROVIDERS, false);
    gn_op_advance(k, op);
}

static enum gn_err providers_start(struct gn_kad *k, struct gn_op *op)
{
    op->kind = GN_RECORD_PROVIDER;
    gn_op_get_read_local(k, op, GN_STORE_LIST, GN_CROWDING_MAX);
    return GN_OK;
}

static enum gn_op_value providers_value(struct gn_kad *k, struct gn_op *op, unsigned slot,
                                        const struct gn_msg_reply *reply)
{
    if (reply->status == GN_MSG_TOO_BIG) {
        return GN_OP_VALUE_BIG;
    }
    if (!accept_providers(k, op, reply, GN_MSG_VALUES_MAX)) {
        return GN_OP_VALUE_INVALID;
    }
    consider_holder(op, gn_book_get(k->book, op->lookup.nodes[slot].contact), reply->values_len);
    return reply->values_len > 0 ? GN_OP_VALUE_GOOD : GN_OP_VALUE_NONE;
}

static bool providers_is_enough(const struct gn_op *op)
{
    return op->read.providers_len == GN_OP_PROVIDERS_MAX;
}

static void providers_found(struct gn_kad *k, struct gn_op *op)
{
    /* The lookup has already read the local list. */
    const bool needs_pages = (op->flags & GN_CMDF_FILL_FROM_PAGES) && !providers_is_enough(op) && !is_own_list(k, op);

    if (providers_has_result(op) && needs_pages) {
        request_page(k, op);
    } else if (providers_has_result(op)) {
        gn_op_done(k, op, GN_OK);
    } else if (!gn_op_advance_widen(k, op)) {
        gn_op_done(k, op, gn_op_get_missing_error(op));
    }
}

const struct gn_op_hooks gn_op_providers_hooks = {
    .start = providers_start,
    .value = providers_value,
    .is_enough = providers_is_enough,
    .found = providers_found,
    .local = providers_local,
    .single = page_single,
    .has_result = providers_has_result,
    .has_lookup = true,
};
