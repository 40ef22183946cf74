/* node/limits/relay_month.c - saves and restores the token bucket that enforces `relay-month`. */
#include "node/limits/relay_month.h"

#include "base/os_clock.h"
#include "node/limits/saved.h"

/* Metadata key under which the usage is saved. The value consists of the format version 1 (u8), a Unix time (u64),
 * and the bytes used from the allowance (u64). */
#define META "limits.relayed"
#define VERSION 1U
#define SAVED_BYTES 17U
#define SAVE_DELAY_MS 1000U

struct gn_relay_month {
    struct gn_relay_month_config config;
    uv_check_t check; /* Checks the usage after each loop iteration. Unlike a timer, it does not wake an idle node. */
    uv_timer_t timer;
    unsigned handles;
    uint64_t saved_bytes; /* The relay's byte counter when the usage was last saved. */
};

static void save_relay_usage(struct gn_relay_month *m)
{
    uint8_t bytes[SAVED_BYTES] = {VERSION};
    struct gn_ratelimit *bucket = gn_relay_month_bucket(m->config.relay);
    gn_store_u64(bytes + 1, gn_os_clock_wall());
    gn_store_u64(bytes + 9, bucket->burst - gn_ratelimit_level(bucket, gn_links_now(gn_host_links(m->config.host))));
    m->saved_bytes = gn_relay_counters(m->config.relay)->bytes;
    gn_saved_put(m->config.host, m->config.store, m->config.log, META, gn_slice_of(bytes, sizeof bytes));
}

static void restore_relay_usage(const struct gn_relay_month *m)
{
    struct gn_slice saved;
    struct gn_ratelimit *bucket = gn_relay_month_bucket(m->config.relay);
    if (gn_store_meta_get(m->config.store, &saved, META) || saved.len != SAVED_BYTES || saved.data[0] != VERSION)
        return;
    const gn_wall_s saved_at = gn_load_u64(saved.data + 1), now = gn_os_clock_wall();
    const uint64_t stopped_s = now > saved_at ? now - saved_at : 0, used = gn_load_u64(saved.data + 9);
    if (bucket->rate > 0 && stopped_s > used / bucket->rate)
        return;
    const uint64_t owed = used - stopped_s * bucket->rate;
    (void)gn_ratelimit_take(bucket, owed < bucket->burst ? owed : bucket->burst,
                            gn_links_now(gn_host_links(m->config.host)));
}

static void on_save_due(uv_timer_t *timer)
{
    save_relay_usage(timer->data);
}

static void on_loop_iteration(uv_check_t *check)
{
    struct gn_relay_month *m = check->data;
    const uint64_t unsaved = gn_relay_counters(m->config.relay)->bytes - m->saved_bytes;
    if (unsaved > gn_relay_month_bucket(m->config.relay)->burst / 100U && !uv_is_active((uv_handle_t *)&m->timer))
        (void)uv_timer_start(&m->timer, on_save_due, SAVE_DELAY_MS, 0);
}

enum gn_err gn_relay_month_new(struct gn_relay_month **out, const struct gn_relay_month_config *config)
{
    struct gn_relay_month *m = gn_alloc_zeroed(config->alloc, 1, sizeof *m);
    *out = m;
    if (!m)
        return GN_E_NO_MEMORY;
    m->config = *config;
    restore_relay_usage(m);
    (void)uv_timer_init(config->loop, &m->timer); /* These calls cannot fail. */
    (void)uv_check_init(config->loop, &m->check);
    m->timer.data = m->check.data = m;
    m->handles = 2;
    (void)uv_check_start(&m->check, on_loop_iteration);
    return GN_OK;
}

static void on_handle_closed(uv_handle_t *handle)
{
    struct gn_relay_month *m = handle->data;
    if (--m->handles == 0)
        gn_alloc_free(m->config.alloc, m);
}

void gn_relay_month_close(struct gn_relay_month *m)
{
    if (!m)
        return;
    if (gn_relay_counters(m->config.relay)->bytes != m->saved_bytes)
        save_relay_usage(m);
    uv_close((uv_handle_t *)&m->check, on_handle_closed);
    uv_close((uv_handle_t *)&m->timer, on_handle_closed);
}
