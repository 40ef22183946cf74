/* overlay/kad/recent_sends.c - two rotating Bloom filters of recent destinations. */
#include "overlay/kad/recent_sends.h"

#include <string.h>

#define BITS (GN_RECENT_SENDS_WORDS * 64U)

static unsigned sent_bit(const struct gn_addr *addr, uint16_t port)
{
    uint64_t x = UINT64_C(0xcbf29ce484222325) ^ port;

    for (unsigned i = 0; i < (addr->family == GN_ADDR_V4 ? 4U : 16U); i++) {
        x = (x ^ addr->ip[i]) * UINT64_C(0x100000001b3);
    }
    return (unsigned)((x ^ x >> 29U) % BITS);
}

static void rotate_periods(struct gn_recent_sends *s, gn_time_us now)
{
    uint64_t period = now / GN_RECENT_SENDS_PERIOD_US;

    if (period != s->period) {
        memset(s->bits[period % 2U], 0, sizeof s->bits[0]);
        if (period != s->period + 1U) {
            memset(s->bits[(period + 1U) % 2U], 0, sizeof s->bits[0]);
        }
        s->period = period;
    }
}

static void set_sent_bit(struct gn_recent_sends *s, unsigned bit)
{
    s->bits[s->period % 2U][bit / 64U] |= UINT64_C(1) << (bit % 64U);
}

static bool has_sent_bit(const struct gn_recent_sends *s, unsigned bit)
{
    return ((s->bits[0][bit / 64U] | s->bits[1][bit / 64U]) >> (bit % 64U) & 1U) != 0;
}

void gn_recent_sends_note(struct gn_recent_sends *s, const struct gn_addr *addr, gn_time_us now)
{
    rotate_periods(s, now);
    set_sent_bit(s, sent_bit(addr, 0));
    set_sent_bit(s, sent_bit(addr, addr->port));
}

bool gn_recent_sends_lately(struct gn_recent_sends *s, const struct gn_addr *addr, gn_time_us now)
{
    rotate_periods(s, now);
    return has_sent_bit(s, sent_bit(addr, 0));
}

bool gn_recent_sends_lately_port(struct gn_recent_sends *s, const struct gn_addr *addr, gn_time_us now)
{
    rotate_periods(s, now);
    return has_sent_bit(s, sent_bit(addr, addr->port));
}
