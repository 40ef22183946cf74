/* node/limits/relay_month.c - keeps the daily counters of relayed traffic, and passes their sum to the relay. */
#include "node/limits/relay_month.h"

#include "base/os_clock.h"
#include "node/host/store.h"
#include "node/loop/loop.h"

#define META "limits.relayed"
#define FORMAT 2U
#define FORMAT_1_BYTES 17U
#define COUNT_EVERY_MS 1000U
#define SAVE_PARTS 2000U
#define SAVE_DELAY_MS 1000U

struct gn_relay_month {
    struct gn_relay_month_config config;
    uv_check_t check; /* Checks the usage after each loop iteration. Unlike a timer, it does not wake an idle node. */
    struct gn_group group;
    struct gn_alarm timer;
    struct gn_usage usage;
    uint64_t counted_at_ms;
    uint64_t counted_bytes, saved_bytes; /* The relay's byte counter when `usage` was last updated, and last saved. */
};

void gn_relay_month_encode(uint8_t out[GN_RELAY_MONTH_BYTES], const struct gn_usage *usage)
{
    out[0] = FORMAT;
    gn_usage_encode(out + 1, usage);
}

void gn_relay_month_decode(struct gn_usage *out, struct gn_slice saved)
{
    *out = (struct gn_usage){0};
    if (saved.len == GN_RELAY_MONTH_BYTES && saved.data[0] == FORMAT)
        gn_usage_decode(out, gn_slice_of(saved.data + 1, saved.len - 1));
    else if (saved.len == FORMAT_1_BYTES && saved.data[0] == 1)
        gn_usage_add(out, gn_load_u64(saved.data + 9), gn_load_u64(saved.data + 1));
}

static void count_relay_usage(struct gn_relay_month *m)
{
    const uint64_t bytes = gn_relay_counters(m->config.relay)->bytes;
    const gn_wall_s now = gn_os_clock_wall();
    gn_usage_add(&m->usage, bytes - m->counted_bytes, now);
    gn_relay_set_month_used(m->config.relay, gn_usage_month(&m->usage, now));
    m->counted_bytes = bytes;
    m->counted_at_ms = uv_now(m->config.loop);
}

static void save_relay_usage(struct gn_relay_month *m)
{
    uint8_t bytes[GN_RELAY_MONTH_BYTES];
    count_relay_usage(m);
    gn_relay_month_encode(bytes, &m->usage);
    m->saved_bytes = m->counted_bytes;
    gn_host_save_value(m->config.host, META, gn_slice_of(bytes, sizeof bytes));
}

static void restore_relay_usage(struct gn_relay_month *m)
{
    struct gn_slice saved;
    if (gn_store_meta_get(m->config.store, &saved, META) == GN_OK)
        gn_relay_month_decode(&m->usage, saved);
    count_relay_usage(m);
}

static void on_save_due(void *data)
{
    save_relay_usage(data);
}

static void on_loop_iteration(uv_check_t *check)
{
    struct gn_relay_month *m = check->data;
    const uint64_t unsaved = gn_relay_counters(m->config.relay)->bytes - m->saved_bytes;
    if (uv_now(m->config.loop) - m->counted_at_ms >= COUNT_EVERY_MS)
        count_relay_usage(m);
    if (unsaved > gn_relay_month(m->config.relay) / SAVE_PARTS && !gn_alarm_is_set(&m->timer))
        gn_alarm_after(&m->timer, GN_MS(SAVE_DELAY_MS));
}

static void free_relay_month(void *data)
{
    struct gn_relay_month *m = data;
    gn_alloc_free(m->config.alloc, m);
}

enum gn_err gn_relay_month_new(struct gn_relay_month **out, const struct gn_relay_month_config *config)
{
    struct gn_relay_month *m = gn_alloc_zeroed(config->alloc, 1, sizeof *m);
    *out = m;
    if (!m)
        return GN_E_NO_MEMORY;
    m->config = *config;
    restore_relay_usage(m);
    gn_group_init(&m->group, config->loop, NULL, free_relay_month, m);
    gn_alarm_init(&m->timer, &m->group, on_save_due, m);
    (void)uv_check_init(config->loop, &m->check); /* These calls cannot fail. */
    m->check.data = m;
    (void)uv_check_start(&m->check, on_loop_iteration);
    return GN_OK;
}

void gn_relay_month_close(struct gn_relay_month *m)
{
    if (!m)
        return;
    if (gn_relay_counters(m->config.relay)->bytes != m->saved_bytes)
        save_relay_usage(m);
    gn_group_close_handle(&m->group, &m->check);
    gn_group_close(&m->group, NULL, NULL);
}
