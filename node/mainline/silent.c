/* node/mainline/silent.c - a table of the addresses with unanswered queries. */
#include "node/mainline/silent.h"

#define SILENT_ADDR_AFTER GN_SECONDS(30)
#define SILENCE_DIVISOR 16U /* The pause is at most the duration of the silence divided by this number. */
#define SHARED_PAUSE GN_SECONDS(30)
#define IN_USE_FOR GN_MINUTES(30) /* Spaces and the member list repeat a search sooner. */
#define RETRY_CREDIT 4U           /* A path search probes an address this many times. */

static struct gn_silent_addr *find_or_add_silent(struct gn_silent *s, const struct gn_addr *addr, gn_time_us now)
{
    struct gn_silent_addr *slot = s->addrs;

    for (struct gn_silent_addr *a = s->addrs; a < s->addrs + s->len; a++) {
        if (gn_addr_eq(&a->addr, addr))
            return a;
        if (a->used_at < slot->used_at)
            slot = a;
    }
    if (s->len < GN_SILENT_MAX)
        slot = &s->addrs[s->len++];
    *slot = (struct gn_silent_addr){.addr = *addr, .since = now, .credit = RETRY_CREDIT};
    return slot;
}

static gn_time_us retry_pause(const struct gn_silent *s, const struct gn_silent_addr *a, gn_time_us now)
{
    size_t sharing = 0;

    for (size_t i = 0; i < s->len; i++)
        sharing += s->addrs[i].is_bootstrap == a->is_bootstrap && gn_time_sub(now, s->addrs[i].used_at) < IN_USE_FOR;
    return gn_time_min(gn_time_sub(now, a->since) / SILENCE_DIVISOR, sharing * SHARED_PAUSE);
}

enum gn_silent_result gn_silent_admit(struct gn_silent *s, const struct gn_addr *to, bool is_bootstrap, gn_time_us now)
{
    struct gn_silent_addr *a = find_or_add_silent(s, to, now);

    a->used_at = now;
    a->is_bootstrap = is_bootstrap;
    if (gn_time_sub(now, a->since) < SILENT_ADDR_AFTER)
        return GN_SILENT_SEND;
    if (a->credit > 0)
        a->credit--;
    else if (gn_time_sub(now, a->sent_at) < retry_pause(s, a, now))
        return GN_SILENT_DROP;
    a->sent_at = now;
    return GN_SILENT_RETRY;
}

void gn_silent_remove(struct gn_silent *s, const struct gn_addr *addr)
{
    for (size_t i = s->len; i-- > 0;)
        if (gn_addr_eq(&s->addrs[i].addr, addr))
            s->addrs[i] = s->addrs[--s->len];
}

void gn_silent_renew(struct gn_silent *s, const struct gn_addr *addr)
{
    for (size_t i = 0; i < s->len; i++)
        if (!addr || gn_addr_eq(&s->addrs[i].addr, addr))
            s->addrs[i].credit = RETRY_CREDIT;
}
