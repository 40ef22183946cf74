/* transport/meeting/env.c - keeps the daily allowance, and opens, writes and closes the item of a slot. */
#include "transport/meeting/env.h"

/* The allowance grows by 8.64 MB a day. The node may be ahead of that rate by the following numbers of bytes. */
#define ALLOWANCE_PER_BYTE (GN_SECONDS(1) / 100U)
#define LOW_AFTER_BYTES 900000U
#define SPENT_AFTER_BYTES 1150000U

enum gn_meeting_allowance gn_meeting_allowance(const struct gn_meeting_env *env)
{
    const uint64_t ahead = gn_time_sub(env->paid_at, env->now) / ALLOWANCE_PER_BYTE;

    return ahead >= SPENT_AFTER_BYTES ? GN_MEETING_SPENT : ahead >= LOW_AFTER_BYTES ? GN_MEETING_LOW : GN_MEETING_AMPLE;
}

void gn_meeting_charge(struct gn_meeting_env *env, uint64_t bytes)
{
    env->paid_at = gn_time_add(gn_time_max(env->paid_at, env->now), bytes * ALLOWANCE_PER_BYTE);
}

void gn_meeting_refund(struct gn_meeting_env *env, uint64_t bytes)
{
    env->paid_at = gn_time_sub(env->paid_at, bytes * ALLOWANCE_PER_BYTE);
}

bool gn_meeting_slot_open(struct gn_meeting_slot *slot, const struct gn_meeting_env *env, enum gn_meeting_kind kind,
                          const struct gn_id *topic, uint64_t day)
{
    gn_meeting_slot_close(slot, env);
    gn_meeting_derive_keys(&slot->keys, kind, env->net_id, topic, day);
    slot->day = day;
    slot->target = gn_mainline_open_item(env->mainline, slot->keys.seed, slot);
    return slot->target != NULL;
}

void gn_meeting_slot_close(struct gn_meeting_slot *slot, const struct gn_meeting_env *env)
{
    gn_mainline_close(env->mainline, slot->target);
    slot->target = NULL;
}

bool gn_meeting_slot_is_idle(const struct gn_meeting_slot *slot)
{
    return slot->target && !gn_mainline_is_busy(slot->target);
}

void gn_meeting_slot_put(const struct gn_meeting_slot *slot, const struct gn_meeting_env *env, struct gn_slice value,
                         bool cas)
{
    /* A node silently ignores a value with an equal number, so concurrent writers need random low bits. `cas` needs a
     * number below 2^31, so a shared item counts from the first use of its key. A record counts from 1970, because
     * its readers ignore a number below the last one that they have seen. */
    const uint64_t age = env->wall + GN_MEETING_SKEW_S - slot->day * GN_MEETING_DAY_S;
    const uint64_t seq =
        (cas ? (age & 0x1ffffU) << 14U : (env->wall & 0xffffffffffU) << 16U) | gn_rng_below(env->rng, 1U << 14U);
    const struct gn_mainline_put put = {.value = value, .seq_min = (int64_t)seq, .cas = cas};

    gn_mainline_put(env->mainline, slot->target, &put, env->now);
}

bool gn_meeting_current_day(uint64_t *day, gn_wall_s wall, unsigned parity)
{
    *day = (wall + GN_MEETING_SKEW_S) / GN_MEETING_DAY_S;
    if (*day % 2U != parity)
        *day = (wall > GN_MEETING_SKEW_S ? wall - GN_MEETING_SKEW_S : 0) / GN_MEETING_DAY_S;
    return *day % 2U == parity;
}
