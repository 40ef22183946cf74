/* node/spaces/turns/skips.c - the probes of lenders, and their results. */
#include "node/spaces/turns/skips.h"

#include <string.h>

#include "base/array.h"
#include "base/os_clock.h"

#define SILENCE_MIN GN_SECONDS(1)
#define PING_OVERDUE GN_MS(400)
#define SILENT_PTOS 4U
#define DIAL_SILENCE GN_SECONDS(3)
#define RETRY_MIN GN_SECONDS(1)
#define RETRY_MAX GN_SECONDS(60)
#define SHUN_TIME GN_MINUTES(10)
#define RELEASE_CHECK_DELAY GN_SECONDS(2) /* A current writer of a small space lists itself within this time. */

struct skip {
    struct gn_id id;
    gn_time_us used_at;
    gn_time_us probed_at;  /* The ping that has had no response yet, or 0. */
    gn_time_us checked_at; /* The last call of gn_skips_probe. */
    gn_time_us skipped_at; /* 0 unless the member is skipped. */
    uint64_t skipped_ms;
    gn_time_us silent_since; /* The first message that a skipped member has ignored, or 0 if it has refused one. */
    gn_time_us retry_at;
    gn_time_us delay, delay_ended_at; /* The sum of the waits without progress, and the end of the last one. */
    gn_time_us shunned_until;
    uint64_t version; /* The version of the member's entry in the list, or 0. */
    bool is_outdated;
    bool is_release_checked;
};

struct gn_skips {
    const struct gn_spaces_env *env;
    struct gn_members *members;
    struct gn_channel *channel;
    struct skip *items;
    size_t len, cap;
};

static struct skip *find_skip(const struct gn_skips *s, const struct gn_id *id)
{
    for (size_t i = 0; i < s->len; i++)
        if (gn_id_eq(&s->items[i].id, id))
            return &s->items[i];
    return NULL;
}

/* Returns NULL only if there is no memory for the first record. */
static struct skip *need_skip(struct gn_skips *s, const struct gn_id *id)
{
    struct skip *skip = find_skip(s, id);
    if (!skip && GN_ARRAY_RESERVE(s->env->alloc, &s->items, &s->cap, s->len + 1U, 4, GN_SKIPS_MAX) == GN_OK) {
        skip = &s->items[s->len++];
        *skip = (struct skip){.id = *id};
    } else if (!skip && s->len > 0) {
        skip = s->items;
        for (size_t i = 1; i < s->len; i++)
            skip = s->items[i].used_at < skip->used_at ? &s->items[i] : skip;
        *skip = (struct skip){.id = *id};
    }
    if (skip)
        skip->used_at = gn_os_clock_now();
    return skip;
}

/* The bytes of a sync count too, because they can delay the channel on a slow link. */
static gn_time_us last_heard_at(const struct gn_skips *s, const struct gn_id *id)
{
    const struct gn_member *m = gn_members_record(s->members, id);
    return gn_time_max(gn_channel_status(s->channel, id, false).heard_at, m ? m->heard_at : 0);
}

/* The syncs have already waited for such a member, so the first request need not wait again. */
static bool is_unreachable_by_sync(const struct gn_skips *s, const struct gn_id *id)
{
    const struct gn_member *m = gn_members_find(s->members, id);
    if (!m)
        return false;
    const bool is_dial_overdue = m->schedule.meeting && m->heard_at < m->schedule.begun_at &&
                                 gn_os_clock_now() - m->schedule.begun_at >= DIAL_SILENCE;
    return (m->schedule.reach == GN_MEMBER_UNREACHABLE || is_dial_overdue) &&
           !gn_links_connected(gn_host_links(s->env->host), id);
}

bool gn_skips_has(struct gn_skips *s, const struct gn_id *id)
{
    struct skip *skip = find_skip(s, id);
    if (skip && skip->skipped_at && !skip->is_outdated && last_heard_at(s, id) > skip->skipped_at)
        skip->skipped_at = 0;
    return (skip && (skip->skipped_at || gn_os_clock_now() < skip->shunned_until)) || is_unreachable_by_sync(s, id);
}

bool gn_skips_is_recent(struct gn_skips *s, const struct gn_id *id)
{
    const gn_time_us now = gn_os_clock_now();
    if (!gn_skips_has(s, id))
        return false;
    const struct skip *skip = find_skip(s, id);
    if (skip && skip->skipped_at)
        return skip->silent_since != 0 && now - skip->silent_since < GN_SKIPS_PATIENCE;
    const struct gn_member *m = is_unreachable_by_sync(s, id) ? gn_members_find(s->members, id) : NULL;
    return m && m->schedule.reach != GN_MEMBER_UNREACHABLE && now - m->schedule.begun_at < GN_SKIPS_PATIENCE;
}

uint64_t gn_skips_since_ms(const struct gn_skips *s, const struct gn_id *id)
{
    const struct skip *skip = find_skip(s, id);
    return skip && skip->skipped_at ? skip->skipped_ms : 0;
}

bool gn_skips_is_outdated(const struct gn_skips *s, const struct gn_id *id)
{
    const struct skip *skip = find_skip(s, id);
    return skip && skip->is_outdated;
}

void gn_skips_add(struct gn_skips *s, const struct gn_id *id, enum gn_err err)
{
    struct skip *skip = need_skip(s, id);
    if (!skip)
        return;
    const gn_time_us now = gn_os_clock_now();
    const bool is_being_probed = skip->probed_at != 0 && now - skip->checked_at < SILENCE_MIN;
    const gn_time_us ignored_at = is_being_probed ? skip->probed_at : now;
    const bool may_be_outage = err == GN_E_TIMEOUT || err == GN_E_UNREACHABLE || err == GN_E_CLOSED;
    skip->is_outdated |= err == GN_E_UNSUPPORTED;
    skip->probed_at = 0;
    if (skip->skipped_at)
        return;
    skip->skipped_at = now;
    skip->skipped_ms = gn_os_clock_wall_ms();
    skip->silent_since = may_be_outage ? ignored_at : 0;
    skip->retry_at = now + (may_be_outage ? GN_SKIPS_PROBE_INTERVAL : RETRY_MIN);
}

void gn_skips_probe(struct gn_skips *s, const struct gn_id *id)
{
    const gn_time_us now = gn_os_clock_now(), heard_at = last_heard_at(s, id);
    const struct gn_channel_status status = gn_channel_status(s->channel, id, false);
    const gn_time_us limit = status.is_open ? gn_time_max(SILENCE_MIN, SILENT_PTOS * status.pto) : DIAL_SILENCE;
    struct skip *skip = need_skip(s, id);
    if (!skip)
        return;
    const bool is_from_earlier_wait = now - skip->checked_at >= SILENCE_MIN;
    if (heard_at >= skip->probed_at || is_from_earlier_wait)
        skip->probed_at = 0;
    skip->checked_at = now;
    if (skip->probed_at && now - skip->probed_at >= limit) {
        gn_skips_add(s, id, GN_E_TIMEOUT);
    } else if (!skip->probed_at) { /* The ping also shows the lender that this node is still running. */
        skip->probed_at = now;
        (void)!gn_channel_ping(s->channel, id);
    }
}

bool gn_skips_is_overdue(const struct gn_skips *s, const struct gn_id *id)
{
    const struct skip *skip = find_skip(s, id);
    const bool is_ping_overdue = skip && skip->probed_at && gn_os_clock_now() - skip->probed_at >= PING_OVERDUE;
    return is_ping_overdue || (skip && skip->skipped_at);
}

void gn_skips_shun(struct gn_skips *s, const struct gn_id *id)
{
    struct skip *skip = need_skip(s, id);
    if (!skip)
        return;
    skip->delay = 0;
    skip->shunned_until = gn_os_clock_now() + SHUN_TIME;
}

void gn_skips_note_delay(struct gn_skips *s, const struct gn_id *id, gn_time_us since, gn_time_us limit)
{
    const gn_time_us now = gn_os_clock_now();
    struct skip *skip = need_skip(s, id);
    if (!skip)
        return;
    skip->delay += now - gn_time_max(since, skip->delay_ended_at); /* Concurrent waits count once. */
    skip->delay_ended_at = now;
    if (skip->delay >= limit)
        gn_skips_shun(s, id);
}

void gn_skips_note_progress(struct gn_skips *s, const struct gn_id *id)
{
    struct skip *skip = find_skip(s, id);
    if (skip)
        skip->delay = 0;
}

void gn_skips_note_stall(struct gn_skips *s)
{
    for (size_t i = 0; i < s->len; i++)
        s->items[i].probed_at = 0;
}

void gn_skips_note_message(struct gn_skips *s, const struct gn_id *id)
{
    struct skip *skip = find_skip(s, id);
    if (skip) {
        skip->skipped_at = 0;
        skip->is_outdated = false;
    }
}

void gn_skips_note_listing(struct gn_skips *s, const struct gn_id *id, uint64_t version)
{
    struct skip *skip = need_skip(s, id);
    if (!skip || skip->version == version)
        return;
    skip->version = version;
    gn_skips_note_message(s, id);
}

void gn_skips_retry(struct gn_skips *s, const struct gn_id *id)
{
    const gn_time_us now = gn_os_clock_now();
    struct skip *skip = find_skip(s, id);
    if (!skip || !skip->skipped_at || skip->is_outdated || now < skip->retry_at)
        return;
    const gn_time_us back_off = gn_time_min(gn_time_max((now - skip->skipped_at) / 4U, RETRY_MIN), RETRY_MAX);
    skip->retry_at = now + (gn_skips_is_recent(s, id) ? GN_SKIPS_PROBE_INTERVAL : back_off);
    const bool is_dialled_by_sync = gn_members_find(s->members, id) && is_unreachable_by_sync(s, id);
    if (!is_dialled_by_sync)
        (void)!gn_channel_ping(s->channel, id);
}

void gn_skips_check_release(struct gn_skips *s, const struct gn_member *m)
{
    const bool may_be_outdated = strncmp(m->profile.version, "0.8.", 4) == 0 || gn_members_is_outdated(m);
    if (gn_id_is_zero(&m->writer) || m->schedule.reach != GN_MEMBER_REACHED || gn_members_is_large(s->members))
        return;
    struct skip *skip = may_be_outdated ? need_skip(s, &m->id) : find_skip(s, &m->id);
    if (skip && !may_be_outdated && skip->is_outdated) /* The member has been upgraded. */
        gn_skips_note_message(s, &m->id);
    if (!skip || !may_be_outdated || skip->is_release_checked || gn_os_clock_now() - m->listed_at < RELEASE_CHECK_DELAY)
        return;
    skip->is_release_checked = true;
    (void)!gn_channel_ping(s->channel, &m->id);
}

struct gn_skips *gn_skips_new(const struct gn_spaces_env *env, struct gn_members *members, struct gn_channel *channel)
{
    struct gn_skips *s = gn_alloc_zeroed(env->alloc, 1, sizeof *s);
    if (s)
        *s = (struct gn_skips){.env = env, .members = members, .channel = channel};
    return s;
}

void gn_skips_free(struct gn_skips *s)
{
    if (!s)
        return;
    gn_alloc_free(s->env->alloc, s->items);
    gn_alloc_free(s->env->alloc, s);
}
