/* sim/replay/journal.c - feeds the inputs from a journal to a single overlay, without a simulated network. */
#include "sim/replay/journal.h"

#include <string.h>

#include "overlay/journal.h"
#include "overlay/sodium_crypto.h"
#include "transport/traversal/engine.h"

struct run {
    struct gn_replay *report;
    struct gn_sodium_identity identity;
    struct gn_crypto crypto;
    struct gn_rng rng;
    struct gn_env env;
    struct gn_overlay *overlay;
    struct gn_outbox *out;
    gn_time_us began;
    struct gn_journal_room room;
    uint8_t *reach; /* The concatenated NAT traversal records. The buffer is as large as the whole journal. */
    size_t reach_len;
    uint8_t table[GN_OVERLAY_TABLE_BYTES];
};

bool gn_replay_is_journal(struct gn_slice bytes)
{
    return bytes.len >= GN_JOURNAL_MAGIC_BYTES &&
           memcmp(bytes.data, GN_JOURNAL_MAGIC, GN_JOURNAL_MAGIC_BYTES - 1U) == 0;
}

static enum gn_err check_magic(struct gn_slice magic)
{
    if (!gn_replay_is_journal(magic)) {
        return GN_E_MALFORMED;
    }
    return memcmp(magic.data, GN_JOURNAL_MAGIC, GN_JOURNAL_MAGIC_BYTES) == 0 ? GN_OK : GN_E_VERSION;
}

/* Creates the overlay from the journal's header. The journal has no secret key, so the replay signs with a dummy
 * key. Those signatures are never verified. */
static enum gn_err begin_replay(struct run *run, const struct gn_journal_head *head)
{
    static const uint8_t dummy_secret[32] = {1};

    if (run->overlay) {
        return GN_E_MALFORMED;
    }
    gn_sodium_crypto_identity(&run->identity, dummy_secret);
    gn_sodium_crypto_init(&run->crypto, &run->identity);
    gn_rng_init(&run->rng, head->seed);
    run->began = head->now;
    return gn_overlay_new(&run->overlay, &head->config, &run->env, head->now, head->wall);
}

static enum gn_err replay_input(struct run *run, const struct gn_input *in)
{
    if (!run->overlay) {
        return GN_E_MALFORMED;
    }
    enum gn_err err = gn_overlay_step(run->overlay, run->out, in);

    run->report->inputs++;
    run->report->effects += gn_outbox_len(run->out);
    run->report->lasted_us = gn_time_sub(in->now, run->began);
    gn_outbox_clear(run->out);
    return err != GN_OK && gn_err_class(err) == GN_ERR_CLASS_FATAL ? err : GN_OK;
}

static enum gn_err compare_final_table(struct run *run, struct gn_slice table)
{
    if (!run->overlay) {
        return GN_E_MALFORMED;
    }
    size_t len = gn_overlay_table(run->overlay, run->table, sizeof run->table);

    run->report->has_end = true;
    run->report->same = gn_slice_eq(table, gn_slice_of(run->table, len));
    return GN_OK;
}

static enum gn_err replay_item(struct run *run, const struct gn_journal_item *item)
{
    switch (item->kind) {
    case GN_JOURNAL_HEAD:
        return begin_replay(run, &item->u.head);
    case GN_JOURNAL_INPUT:
        return replay_input(run, &item->u.input);
    case GN_JOURNAL_END:
        return compare_final_table(run, item->u.table);
    case GN_JOURNAL_REACH:
        memcpy(run->reach + run->reach_len, item->u.reach.data, item->u.reach.len);
        run->reach_len += item->u.reach.len;
        return GN_OK;
    }
    return GN_E_MALFORMED;
}

/* Replays the NAT traversal engine separately from the overlay. This works because its recording includes the
 * results of its calls to the overlay. */
static enum gn_err repeat_reach(const struct run *run, const struct gn_alloc *alloc,
                                const struct gn_replay_watch *watch)
{
    const struct gn_log log = {0};
    struct gn_traversal_engine *engine = NULL;
    struct gn_traversal_step step;
    uint64_t next = 0;
    enum gn_err err = gn_traversal_engine_again(&engine, alloc, &log, gn_slice_of(run->reach, run->reach_len));

    while (!err) {
        err = gn_traversal_engine_repeat(engine);
        run->report->reach_inputs += err == GN_OK;
        while (gn_traversal_trace_next(gn_traversal_engine_trace(engine), &step, &next, NULL)) {
            run->report->reach_steps++;
            if (watch) {
                watch->step(watch->owner, gn_time_sub(step.at, run->began), &step);
            }
        }
    }
    gn_traversal_engine_free(engine);
    run->report->reach_same = err == GN_E_NOT_FOUND;
    return err == GN_E_NOT_FOUND || err == GN_E_CHANGED ? GN_OK : err;
}

enum gn_err gn_replay_run(struct gn_replay *out, const struct gn_alloc *alloc, struct gn_slice journal,
                          const struct gn_replay_watch *watch)
{
    struct gn_log log = {0};
    struct gn_journal_item item;
    struct gn_reader r;
    struct run *run = gn_alloc_zeroed(alloc, 1, sizeof *run);
    enum gn_err err = run ? gn_outbox_new(&run->out, alloc) : GN_E_NO_MEMORY;

    memset(out, 0, sizeof *out);
    if (err == GN_OK) {
        run->report = out;
        run->reach = gn_alloc_zeroed(alloc, 1, journal.len + 1U);
        run->env = (struct gn_env){.alloc = alloc, .crypto = &run->crypto, .rng = &run->rng, .log = &log};
        gn_reader_init(&r, journal);
        err = check_magic(gn_reader_take(&r, GN_JOURNAL_MAGIC_BYTES));
        err = run->reach ? err : GN_E_NO_MEMORY;
    }
    while (err == GN_OK) {
        err = gn_journal_read(&item, &run->room, &r);
        err = err == GN_OK ? replay_item(run, &item) : err;
    }
    if (run && run->overlay) {
        out->contacts = gn_overlay_peers_len(run->overlay);
    }
    err = err == GN_E_NOT_FOUND ? GN_OK : err;
    if (err == GN_OK && run->reach_len > 0) {
        err = repeat_reach(run, alloc, watch);
    }
    if (run) {
        gn_alloc_free(alloc, run->reach);
        gn_overlay_free(run->overlay);
        gn_outbox_free(run->out);
        gn_alloc_free(alloc, run);
    }
    return err;
}
