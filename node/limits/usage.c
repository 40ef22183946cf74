#include "node/limits/usage.h"

#include <string.h>

#include "base/codec.h"

#define VERSION 1U
#define DAY_S 86400U
#define KNOWN_AFTER GN_MINUTES(2)
#define IDLE_STREAM_BYTES_PER_S 2000U
#define IDLE_REQUESTS_PER_S 2U
#define SAVE_EVERY GN_MINUTES(10)
#define SAVE_BUSY_EVERY GN_SECONDS(10)
#define BUSY_BYTES (UINT64_C(1) << 20)
/* Minimum number of unsaved bytes that triggers an early save, so that idle traffic alone does not cause a write
 * every second. */
#define SAVE_BYTES_MIN 16384U
/* A large jump of the clock is trusted after it has lasted this many seconds. A machine without a real-time clock
 * usually gets the correct time within ten minutes. */
#define TRUST_JUMP_AFTER_S 600U

/* Returns true if `now` should be used for accounting. A time that is 30 days or more from the last counted day may
 * be wrong, and is trusted only after it has persisted for TRUST_JUMP_AFTER_S. */
static bool is_clock_trusted(struct gn_usage *u, gn_wall_s now)
{
    const uint64_t day = now / DAY_S, apart = day > u->day ? day - u->day : u->day - day;
    if (apart < GN_USAGE_DAYS || u->day == 0) {
        u->jumped_at = 0;
        return true;
    }
    if (now < u->jumped_at || now - u->jumped_at > DAY_S)
        u->jumped_at = now;
    return now - u->jumped_at >= TRUST_JUMP_AFTER_S;
}

/* Shifts the daily counters so that the newest one belongs to `day`. This is needed after a clock that was far ahead
 * has been corrected. Every counter keeps its age. */
static void rebase_days(struct gn_usage *u, uint64_t day)
{
    uint64_t bytes[GN_USAGE_DAYS];
    for (uint64_t i = 0; i < GN_USAGE_DAYS; i++)
        bytes[(day + GN_USAGE_DAYS - i) % GN_USAGE_DAYS] = u->bytes[(u->day + GN_USAGE_DAYS - i) % GN_USAGE_DAYS];
    memcpy(u->bytes, bytes, sizeof bytes);
    u->day = day;
}

/* Advances to the day of `now` and clears the days that have left the 30-day window. If the clock went back by less
 * than 30 days, counting continues on the latest day. */
static void advance_to(struct gn_usage *u, gn_wall_s now)
{
    const uint64_t day = now / DAY_S;
    if (!is_clock_trusted(u, now))
        return;
    if (day + GN_USAGE_DAYS <= u->day)
        rebase_days(u, day);
    if (day <= u->day)
        return;
    const uint64_t expired = day - u->day < GN_USAGE_DAYS ? day - u->day : GN_USAGE_DAYS;
    for (uint64_t i = 0; i < expired; i++)
        u->bytes[(day - i) % GN_USAGE_DAYS] = 0;
    u->day = day;
}

void gn_usage_add(struct gn_usage *u, uint64_t bytes, gn_wall_s now)
{
    advance_to(u, now);
    uint64_t *today = &u->bytes[u->day % GN_USAGE_DAYS];
    *today = *today > UINT64_MAX - bytes ? UINT64_MAX : *today + bytes;
}

uint64_t gn_usage_month(struct gn_usage *u, gn_wall_s now)
{
    uint64_t sum = 0;
    advance_to(u, now);
    for (size_t i = 0; i < GN_USAGE_DAYS; i++)
        sum = sum > UINT64_MAX - u->bytes[i] ? UINT64_MAX : sum + u->bytes[i];
    return sum;
}

void gn_usage_add_idle(struct gn_usage *u, uint64_t bytes, gn_time_us us)
{
    if (u->idle_us > GN_HOURS(24)) {
        u->idle_us /= 2U;
        u->idle_bytes /= 2U;
    }
    u->idle_us += us;
    u->idle_bytes += bytes;
}

uint64_t gn_usage_idle_month(const struct gn_usage *u)
{
    if (u->idle_us < KNOWN_AFTER)
        return 0;
    const double bytes = (double)u->idle_bytes * (double)GN_USAGE_MONTH / (double)u->idle_us;
    return bytes < (double)UINT64_MAX ? (uint64_t)bytes : UINT64_MAX; /* A damaged record can hold any number. */
}

bool gn_usage_was_idle(const struct gn_usage_work *before, const struct gn_usage_work *after, gn_time_us interval)
{
    const uint64_t seconds = interval / GN_SECONDS(1);
    return after->file_bytes == before->file_bytes &&
           after->stream_bytes - before->stream_bytes <= IDLE_STREAM_BYTES_PER_S * seconds &&
           after->dht_requests - before->dht_requests <= IDLE_REQUESTS_PER_S * seconds;
}

bool gn_usage_save_is_due(uint64_t unsaved_bytes, gn_time_us since_save, uint64_t month)
{
    return since_save >= SAVE_EVERY || (since_save >= SAVE_BUSY_EVERY && unsaved_bytes >= BUSY_BYTES) ||
           (month > 0 && unsaved_bytes > month / 200U && unsaved_bytes >= SAVE_BYTES_MIN);
}

void gn_usage_encode(uint8_t out[GN_USAGE_BYTES], const struct gn_usage *u)
{
    struct gn_writer w;
    gn_writer_init(&w, out, GN_USAGE_BYTES);
    gn_writer_u8(&w, VERSION);
    gn_writer_u64(&w, u->day);
    for (size_t i = 0; i < GN_USAGE_DAYS; i++)
        gn_writer_u64(&w, u->bytes[i]);
    gn_writer_u64(&w, u->idle_bytes);
    gn_writer_u64(&w, u->idle_us);
}

void gn_usage_decode(struct gn_usage *out, struct gn_slice bytes)
{
    struct gn_reader r;
    memset(out, 0, sizeof *out);
    if (bytes.len != GN_USAGE_BYTES || bytes.data[0] != VERSION)
        return;
    gn_reader_init(&r, gn_slice_of(bytes.data + 1, bytes.len - 1));
    out->day = gn_reader_u64(&r);
    for (size_t i = 0; i < GN_USAGE_DAYS; i++)
        out->bytes[i] = gn_reader_u64(&r);
    out->idle_bytes = gn_reader_u64(&r);
    out->idle_us = gn_reader_u64(&r);
}
