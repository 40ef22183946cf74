/* sim/testbed/testbed_shards.c - runs the shards in parallel, with the same result for any number of shards.
 *
 * This is conservative parallel simulation (Chandy and Misra, 1979). Every packet takes at least one window
 * (GN_TESTBED_WINDOW), so nodes cannot affect each other within a window. Messages between shards are read at the
 * start of the next window. Hook calls are made after the window, ordered by time and node slot. Alarms, and calls
 * made outside gn_testbed_run, see all shards at the same virtual time.
 */
#include <string.h>

#include "base/check.h"
#include "sim/engine/draw.h"
#include "sim/testbed/sealed.h"
#include "sim/testbed/streams.h"
#include "sim/testbed/testbed_state.h"

#define TRIM_EVERY 10U /* Unused memory is freed at this interval, in virtual seconds. */
#define BOOK_MAX (UINT32_C(1) << 28U)

static_assert(GN_SECONDS(1) % GN_TESTBED_WINDOW == 0, "a thread's time window must not span two virtual seconds");

static const uint8_t book_key[16] = "ghostnet sim bk";

/* ---- Setup and teardown ---- */

static unsigned count_shards(const struct gn_testbed *w)
{
    const struct gn_testbed_threads *threads = w->config.threads;

    if (!threads || threads->size == 0 ||
        w->hooks.watch /* An observer needs the events in order, so a testbed with an observer runs on one thread. */ ||
        w->config.net.fidelity != GN_TESTBED_MODEL) {
        return 1;
    }
    return threads->size < GN_TESTBED_SHARDS_MAX ? threads->size : GN_TESTBED_SHARDS_MAX;
}

static enum gn_err new_shard(struct gn_testbed *w, unsigned number)
{
    struct gn_shard *l = gn_alloc_zeroed(&w->meter.alloc, 1, sizeof *l);

    w->shards[number] = l;
    if (!l) {
        return GN_E_NO_MEMORY;
    }
    l->testbed = w;
    l->number = number;
    l->now = gn_testbed_start_time(w);
    l->mail_at = GN_TIME_NEVER;
    gn_meter_init(&l->meter, 0);
    l->meter.whole = w->config.meter;
    l->scratch.alloc = &l->meter.alloc;
    l->env = (struct gn_env){.alloc = &l->meter.alloc, .crypto = &l->crypto};
    gn_wheel_init(&l->wheel, &l->meter.alloc);
    gn_packets_init(&l->packets, &l->meter.alloc);
    gn_book_init(&l->book, &l->meter.alloc, book_key, BOOK_MAX);
    if (w->shards_len > 1U) {
        l->mail = gn_alloc_zeroed(&l->meter.alloc, w->shards_len, sizeof *l->mail);
        if (!l->mail) {
            return GN_E_NO_MEMORY;
        }
    }
    return gn_outbox_new(&l->out, &l->meter.alloc) == GN_OK ? gn_outbox_new(&l->ops, &l->meter.alloc) : GN_E_NO_MEMORY;
}

enum gn_err gn_testbed_shards_new(struct gn_testbed *w)
{
    enum gn_err err = GN_OK;

    w->shards_len = count_shards(w);
    for (unsigned i = 0; err == GN_OK && i < w->shards_len; i++) {
        err = new_shard(w, i);
    }
    return err;
}

static void free_shard(struct gn_shard *l)
{
    const struct gn_alloc *alloc = &l->meter.alloc;

    gn_streams_free(l);
    gn_sealed_free(l);
    gn_book_fini(&l->book);
    gn_packets_fini(&l->packets);
    gn_wheel_fini(&l->wheel);
    gn_disk_scratch_fini(&l->scratch);
    gn_outbox_free(l->out);
    gn_outbox_free(l->ops);
    for (unsigned i = 0; l->mail && i < l->testbed->shards_len; i++) {
        gn_alloc_free(alloc, l->mail[i][0].bytes);
        gn_alloc_free(alloc, l->mail[i][1].bytes);
    }
    gn_alloc_free(alloc, l->mail);
    gn_alloc_free(alloc, l->reports);
    gn_alloc_free(alloc, l->reads);
    gn_alloc_free(alloc, l->unsent);
    gn_alloc_free(alloc, l->asked);
    gn_testbed_disks_fini(l);
    GN_CHECK(l->meter.bytes == 0); /* No memory may leak, even after an error. */
}

void gn_testbed_shards_free(struct gn_testbed *w)
{
    for (unsigned i = 0; i < w->shards_len; i++) {
        if (w->shards[i]) {
            free_shard(w->shards[i]);
            gn_alloc_free(&w->meter.alloc, w->shards[i]);
        }
    }
}

/* ---- Deferred hook calls ---- */

static void set_shard_times(struct gn_testbed *w, gn_time_us now)
{
    for (unsigned i = 0; i < w->shards_len; i++) {
        w->shards[i]->now = now;
    }
}

/* Returns true if the next deferred hook call of shard `l` precedes that of `other`. There are no ties, because each
 * node belongs to one shard. */
static bool is_report_before(const struct gn_shard *l, const struct gn_shard *other)
{
    const struct gn_shard_report *a = &l->reports[l->reports_at], *b = &other->reports[other->reports_at];

    return a->at != b->at ? a->at < b->at : a->place < b->place;
}

/* Returns the shard with the earliest deferred hook call, or NULL if all such calls have been made. */
static struct gn_shard *first_reporting_shard(const struct gn_testbed *w)
{
    struct gn_shard *first = NULL;

    for (unsigned i = 0; i < w->shards_len; i++) {
        struct gn_shard *l = w->shards[i];
        if (l->reports_at < l->reports_len && (!first || is_report_before(l, first))) {
            first = l;
        }
    }
    return first;
}

static void deliver_next_report(struct gn_testbed *w, struct gn_shard *l)
{
    const struct gn_shard_report *report = &l->reports[l->reports_at++];

    set_shard_times(w, report->at);
    if (report->is_packet) {
        w->hooks.packet(w->hooks.ctx, &report->packet);
    } else if (l->ops_at < gn_outbox_len(l->ops)) {
        /* The event is missing only if allocation failed, which ends the run. */
        w->hooks.op(w->hooks.ctx, report->place, &gn_outbox_at(l->ops, l->ops_at++)->u.op);
    }
}

static void deliver_reports(struct gn_testbed *w)
{
    struct gn_shard *l;

    while ((l = first_reporting_shard(w)) != NULL) {
        deliver_next_report(w, l);
    }
    for (unsigned i = 0; i < w->shards_len; i++) {
        l = w->shards[i];
        if (l->reports_len > 0) {
            gn_outbox_clear(l->ops);
            l->reports_len = l->reports_at = l->ops_at = 0;
        }
    }
}

/* ---- Windows ---- */

static enum gn_err first_error(const struct gn_testbed *w)
{
    for (unsigned i = 0; i < w->shards_len; i++) {
        if (w->shards[i]->err != GN_OK) {
            return w->shards[i]->err;
        }
    }
    return GN_OK;
}

static void update_next_time(struct gn_shard *l)
{
    gn_time_us at;

    gn_testbed_fail(l, gn_wheel_first(&l->wheel, &at));
    l->next_at = gn_time_min(at, l->mail_at);
}

static void run_shard(void *ctx, unsigned number)
{
    const struct gn_testbed *w = ctx;
    struct gn_shard *l = w->shards[number];

    if (w->shards_len > 1U) {
        gn_testbed_empty_mail(l);
        gn_testbed_read_mail(l);
    }
    GN_CHECK(!l->runs && l->reports_len == 0);
    l->runs = true;
    gn_testbed_process_events(l, w->window_end);
    l->runs = false;
    update_next_time(l);
}

/* Divides the remaining memory equally among the shards while their threads run. */
static void detach_meters(struct gn_testbed *w)
{
    for (unsigned i = 0; i < w->shards_len; i++) {
        gn_meter_detach(&w->shards[i]->meter, w->shards_len);
    }
}

static void attach_meters(struct gn_testbed *w)
{
    for (unsigned i = 0; i < w->shards_len; i++) {
        gn_meter_attach(&w->shards[i]->meter);
    }
}

unsigned gn_testbed_shards(const struct gn_testbed *w)
{
    return w->shards_len;
}

unsigned gn_testbed_shard_of(const struct gn_testbed *w, uint32_t place)
{
    return gn_testbed_shard(w, place)->number;
}

void gn_testbed_share(struct gn_testbed *w, void (*job)(void *ctx, unsigned shard), void *ctx)
{
    if (w->shards_len > 1U) {
        detach_meters(w);
        w->config.threads->run(w->config.threads->ctx, job, ctx);
        attach_meters(w);
    } else {
        job(ctx, 0);
    }
}

static void run_window(struct gn_testbed *w)
{
    const struct gn_testbed_threads *threads = w->config.threads;

    w->round++;
    if (w->shards_len > 1U) {
        detach_meters(w);
        threads->run_brief(threads->ctx, run_shard, w);
        attach_meters(w);
    } else {
        run_shard(w, 0);
    }
}

static gn_time_us next_window_time(const struct gn_testbed *w)
{
    gn_time_us next = GN_TIME_NEVER;

    for (unsigned i = 0; i < w->shards_len; i++) {
        next = gn_time_min(next, w->shards[i]->next_at);
    }
    return next;
}

/* Periodically frees the unused memory that a burst of activity, such as the joining phase, leaves behind. */
static void trim_shards(const struct gn_testbed *w)
{
    for (unsigned i = 0; w->second % TRIM_EVERY == 0 && i < w->shards_len; i++) {
        gn_packets_trim(&w->shards[i]->packets);
        gn_wheel_trim(&w->shards[i]->wheel);
    }
}

static void fold_seconds(struct gn_testbed *w, gn_time_us now)
{
    for (uint64_t second = now / GN_SECONDS(1); w->second < second; w->second++) {
        uint64_t sum = gn_testbed_sum(w);
        if (w->hooks.watch) {
            w->hooks.watch->second(w->hooks.watch->ctx, sum, gn_testbed_events(w));
        }
        w->fold = gn_draw_mix(w->fold ^ sum) + w->second;
        trim_shards(w);
    }
}

static enum gn_err run_windows(struct gn_testbed *w, gn_time_us until)
{
    enum gn_err err = first_error(w);
    gn_time_us next;

    for (unsigned i = 0; i < w->shards_len; i++) {
        update_next_time(w->shards[i]);
    }
    while (err == GN_OK && (next = next_window_time(w)) <= until) {
        fold_seconds(w, next);
        w->window_end = gn_time_min(next - next % GN_TESTBED_WINDOW + GN_TESTBED_WINDOW - 1U, until);
        run_window(w);
        deliver_reports(w);
        err = first_error(w);
    }
    if (err == GN_OK) {
        set_shard_times(w, gn_time_max(until, gn_testbed_now(w)));
        fold_seconds(w, until);
    }
    return err;
}

/* ---- Alarms ---- */

enum gn_err gn_testbed_alarm(struct gn_testbed *w, gn_time_us at, uint32_t place, uint32_t what)
{
    struct gn_event e = {
        .at = at, .to = place, .from = place, .ref = (uint32_t)GN_TESTBED_ALARM << GN_TESTBED_REF_BITS | what};

    GN_CHECK(place < w->config.places && what <= GN_TESTBED_WHAT_MAX);
    e.seq = w->nodes[place].seq++;
    return gn_event_heap_push(&w->alarms, &e);
}

static enum gn_err handle_alarm(struct gn_testbed *w, const struct gn_event *e)
{
    w->alarmed++;
    gn_testbed_hash_event(gn_testbed_shard(w, e->to), e);
    enum gn_err err = w->hooks.alarm(w->hooks.ctx, e->to, e->ref & GN_TESTBED_REF_MASK);
    gn_testbed_report_event(w, e);
    return err;
}

enum gn_err gn_testbed_run(struct gn_testbed *w, gn_time_us until)
{
    enum gn_err err = GN_OK;
    gn_time_us at = 0;

    while (err == GN_OK && at <= until) {
        at = gn_event_heap_first(&w->alarms);
        err = run_windows(w, gn_time_min(at, until));
        if (err == GN_OK && at <= until) {
            struct gn_event alarm = gn_event_heap_pop(&w->alarms);
            err = handle_alarm(w, &alarm);
        }
    }
    gn_testbed_fail(w->shards[0], err);
    return err;
}
