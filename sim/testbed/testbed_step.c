/* sim/testbed/testbed_step.c - passes one input to a node's overlay, and executes the network and disk effects. */
#include "base/array.h"
#include "base/check.h"
#include "sim/testbed/sealed.h"
#include "sim/testbed/streams.h"
#include "sim/testbed/testbed_state.h"

static void fill_node_crypto(const struct gn_testbed *w, struct gn_testbed_node *n, struct gn_crypto *out)
{
    if (w->sealed) {
        gn_sealed_crypto(w, n, out);
    } else {
        gn_null_crypto_init(out, &n->signer);
    }
}

struct gn_crypto gn_testbed_crypto(const struct gn_testbed *w, uint32_t place)
{
    struct gn_crypto crypto;

    fill_node_crypto(w, &w->nodes[place], &crypto);
    return crypto;
}

/* ---- Effects ---- */

/* Remembers a query that was not sent, so that the overlay is notified after its step, as it is in a real node. */
static void note_unsent(struct gn_shard *l, uint64_t txid, enum gn_err err)
{
    if (GN_ARRAY_RESERVE(&l->meter.alloc, &l->unsent, &l->unsent_cap, l->unsent_len + 1U, 16U, SIZE_MAX)) {
        gn_testbed_fail(l, GN_E_NO_MEMORY);
        return;
    }
    l->unsent[l->unsent_len++] = (struct gn_testbed_unsent){.txid = txid, .err = err};
}

static void send_query(struct gn_shard *l, struct gn_testbed_node *n, const struct gn_effect *fx)
{
    const struct gn_testbed *w = l->testbed;

    if (fx->u.query.via == GN_VIA_DATAGRAM && fx->u.query.to.addr.family == GN_ADDR_NONE) {
        return; /* The testbed's nodes keep no connections, so the ping times out. */
    }
    if (w->sealed && fx->u.query.via == GN_VIA_DATAGRAM) {
        enum gn_err err = gn_sealed_query(l, n, fx);
        if (err != GN_OK) {
            note_unsent(l, fx->u.query.txid, err);
        }
    } else if (w->streams) {
        gn_streams_query(l, n, fx);
    } else {
        gn_testbed_send_query(l, n, fx);
    }
}

static void send_reply(struct gn_shard *l, struct gn_testbed_node *n, const struct gn_effect *fx)
{
    const struct gn_testbed *w = l->testbed;
    struct gn_testbed_query *a = gn_testbed_close_query(l, fx->u.reply.reply_to);

    if (!a) {
        return;
    }
    if (w->sealed && a->via == GN_VIA_DATAGRAM) {
        gn_sealed_reply(l, n, fx->u.reply.reply_to, a, fx->u.reply.body);
    } else if (w->streams) {
        gn_streams_answer(l, n, a, fx->u.reply.body);
    } else {
        gn_testbed_send_reply(l, n, a, fx->u.reply.body);
    }
}

static void handle_effect(struct gn_shard *l, struct gn_testbed_node *n, const struct gn_effect *fx)
{
    switch (fx->type) {
    case GN_FX_QUERY:
        send_query(l, n, fx);
        break;
    case GN_FX_REPLY:
        send_reply(l, n, fx);
        break;
    case GN_FX_STORE:
        gn_testbed_hash_value(l, n, (uint64_t)fx->u.store.op);
        gn_testbed_query_store(l, n, &fx->u.store);
        break;
    case GN_FX_OP:
        gn_testbed_hash_value(l, n, (uint64_t)fx->u.op.type << 32U | (uint64_t)fx->u.op.err);
        gn_testbed_report_op(l, gn_testbed_place(l->testbed, n), fx);
        break;
    }
}

/* ---- Steps ---- */

void gn_testbed_select_node(struct gn_shard *l, struct gn_testbed_node *n)
{
    fill_node_crypto(l->testbed, n, &l->crypto);
    l->env.rng = &n->rng;
}

/* Calls the overlay once and executes its effects. Disk reads are only queued, and the caller executes them. */
static enum gn_err step_once(struct gn_shard *l, struct gn_testbed_node *n, struct gn_input *in)
{
    enum gn_err err;

    in->now = gn_testbed_node_now(l, n);
    in->wall = gn_testbed_node_wall(l, n);
    gn_testbed_select_node(l, n);
    err = gn_overlay_step(n->overlay, l->out, in);
    for (size_t i = 0; i < gn_outbox_len(l->out); i++) {
        handle_effect(l, n, gn_outbox_at(l->out, i));
    }
    gn_outbox_clear(l->out);
    if (err == GN_E_NO_MEMORY) {
        gn_testbed_fail(l, err);
    }
    return err;
}

static void set_timer(struct gn_shard *l, struct gn_testbed_node *n, gn_time_us due)
{
    due = gn_time_max(due, l->now);
    if (due < n->timer_at) {
        n->timer_at = due;
        gn_testbed_queue(l, due, gn_testbed_place(l->testbed, n), n, (uint32_t)GN_TESTBED_TIMER << GN_TESTBED_REF_BITS);
    }
}

void gn_testbed_arm(struct gn_shard *l, struct gn_testbed_node *n)
{
    const struct gn_testbed *w = l->testbed;
    gn_time_us due = gn_overlay_deadline(n->overlay);

    if (w->sealed) {
        due = gn_time_min(due, gn_sealed_deadline(l, n));
    }
    if (w->clocks) {
        due = gn_clock_when(&w->clocks[gn_testbed_place(w, n)], due);
    }
    set_timer(l, n, due);
}

static enum gn_err step_hostile(struct gn_shard *l, struct gn_testbed_node *n, struct gn_input *in)
{
    const struct gn_testbed *w = l->testbed;

    in->now = l->now;
    in->wall = gn_testbed_wall(w);
    w->hooks.hostile(w->hooks.hostile_ctx, gn_testbed_place(w, n), in);
    return GN_OK;
}

enum gn_err gn_testbed_step(struct gn_shard *l, struct gn_testbed_node *n, struct gn_input *in)
{
    if (n->hostile) {
        return step_hostile(l, n, in);
    }
    enum gn_err err = step_once(l, n, in);

    /* Both lists can grow during this loop. The overlay rejects an input whose operation has already finished. */
    for (size_t read = 0, unsent = 0; read < l->reads_len || unsent < l->unsent_len;) {
        struct gn_input next = {.type = read < l->reads_len ? GN_IN_STORE : GN_IN_QUERY_FAILED};
        struct gn_store_request request;
        if (next.type == GN_IN_STORE) {
            request = l->reads[read++];
            gn_testbed_read_store(l, n, &next.u.store, &request);
        } else {
            next.u.failed.txid = l->unsent[unsent].txid;
            next.u.failed.err = l->unsent[unsent++].err;
        }
        (void)step_once(l, n, &next);
    }
    l->reads_len = l->unsent_len = 0;
    if (l->testbed->streams) {
        gn_streams_pump(l, n);
    }
    gn_testbed_arm(l, n);
    return err;
}

/* ---- Hostile nodes ---- */

void gn_testbed_hostile_wake(struct gn_testbed *w, uint32_t place, gn_time_us at)
{
    struct gn_shard *l = gn_testbed_shard(w, place);

    GN_CHECK(w->nodes[place].hostile);
    set_timer(l, &w->nodes[place], at);
}

void gn_testbed_hostile_emit(struct gn_testbed *w, uint32_t place, const struct gn_effect *fx)
{
    struct gn_shard *l = gn_testbed_shard(w, place);
    struct gn_testbed_node *n = &w->nodes[place];

    GN_CHECK(n->hostile && (fx->type == GN_FX_QUERY || fx->type == GN_FX_REPLY));
    handle_effect(l, n, fx);
}
