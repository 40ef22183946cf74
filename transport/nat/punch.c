/* transport/nat/punch.c - schedules and authenticates hole punching probes. */
#include "transport/nat/punch.h"

#include <sodium.h>
#include <string.h>

#define OPENERS 2U
/* Interval between probes to random ports. This gives about 150 probes per second, which home routers tolerate. */
#define GUESS_EVERY GN_MS(7)
#define FIRST_PORT 1024U /* The lowest port that NATs assign. */
#define OPENER_EVERY GN_MS(100)
/* Interval between probes. Jitter is added, because some NATs drop the probes if both sides always send at the same
 * moment. */
#define EVERY GN_MS(150)

enum what { PROBE = 0, ANSWER = 1, FROM_INITIATOR = 2 }; /* Bits of a probe's type byte. */

enum { AT_WHAT = 1, AT_NUMBER = 2, AT_NAME = 3, AT_MAC = 11 };

static void compute_punch_mac(uint8_t out[GN_PUNCH_BYTES - AT_MAC], const struct gn_punch *p, const uint8_t *bytes)
{
    (void)crypto_generichash(out, GN_PUNCH_BYTES - AT_MAC, bytes, AT_MAC, p->secret, sizeof p->secret);
}

static void write_packet(const struct gn_punch *p, struct gn_punch_packet *out, unsigned what, uint8_t number)
{
    out->bytes[0] = GN_PUNCH_PACKET;
    out->bytes[AT_WHAT] = (uint8_t)(what | (p->initiator ? FROM_INITIATOR : 0U));
    out->bytes[AT_NUMBER] = number;
    memcpy(out->bytes + AT_NAME, p->name, sizeof p->name);
    compute_punch_mac(out->bytes + AT_MAC, p, out->bytes);
}

void gn_punch_begin(struct gn_punch *p, const uint8_t secret[GN_PUNCH_SECRET], bool initiator, struct gn_rng *rng,
                    gn_time_us now)
{
    uint8_t hash[crypto_generichash_BYTES_MIN];

    memset(p, 0, sizeof *p);
    memcpy(p->secret, secret, sizeof p->secret);
    /* Every probe carries the attempt's name in clear text, so the name is a hash of the secret and does not reveal
     * it. */
    (void)crypto_generichash(hash, sizeof hash, (const uint8_t *)"name", 4, secret, GN_PUNCH_SECRET);
    memcpy(p->name, hash, sizeof p->name);
    p->initiator = initiator;
    p->rng = rng;
    p->began_at = now;
    p->until = gn_time_add(now, GN_PUNCH_LASTS);
}

static void add_punch_target(struct gn_punch *p, const struct gn_addr *addr, unsigned sent, gn_time_us now)
{
    if (!gn_addr_is_usable(addr) || p->targets_len == GN_PUNCH_TARGETS_MAX)
        return;
    for (size_t i = 0; i < p->targets_len; i++)
        if (gn_addr_eq(&p->targets[i].addr, addr))
            return;
    p->targets[p->targets_len++] = (struct gn_punch_target){.addr = *addr, .next_at = now, .sent = sent};
}

void gn_punch_add(struct gn_punch *p, const struct gn_addr *addr, gn_time_us now)
{
    add_punch_target(p, addr, 0, now);
}

void gn_punch_add_open(struct gn_punch *p, const struct gn_addr *addr, gn_time_us now)
{
    add_punch_target(p, addr, OPENERS, now);
}

void gn_punch_hold(struct gn_punch *p, gn_time_us now)
{
    p->until = gn_time_add(now, GN_PUNCH_SEARCH_LASTS);
}

void gn_punch_guess(struct gn_punch *p, const struct gn_addr *first, const struct gn_addr *second, gn_time_us now)
{
    gn_punch_hold(p, now);
    p->guess[0] = *first;
    p->guess[1] = *second;
    p->guess_at = now;
    p->guesses = 0;
}

void gn_punch_probe(const struct gn_punch *p, struct gn_punch_packet *out, const struct gn_addr *to)
{
    out->to = *to;
    out->ttl = 0;
    write_packet(p, out, PROBE, 0);
}

static bool next_guess(struct gn_punch *p, struct gn_punch_packet *out, gn_time_us now)
{
    if (p->guess[0].family == GN_ADDR_NONE || p->found.family != GN_ADDR_NONE || p->guesses == GN_PUNCH_GUESSES) {
        p->guess_at = GN_TIME_NEVER;
        return false;
    }
    if (p->guess_at > now) {
        return false;
    }
    gn_punch_probe(p, out, &p->guess[p->guesses % 2U]);
    out->to.port = (uint16_t)(FIRST_PORT + gn_rng_below(p->rng, 65536U - FIRST_PORT));
    p->guess_at = gn_time_add(p->guess_at, GUESS_EVERY);
    p->guesses++;
    return true;
}

gn_time_us gn_punch_deadline(const struct gn_punch *p)
{
    gn_time_us next = p->guess[0].family != GN_ADDR_NONE ? p->guess_at : GN_TIME_NEVER;

    for (size_t i = 0; i < p->targets_len; i++)
        next = gn_time_min(next, p->targets[i].next_at);
    return next;
}

bool gn_punch_next(struct gn_punch *p, struct gn_punch_packet *out, gn_time_us now)
{
    const bool over = p->found.family != GN_ADDR_NONE || now >= p->until;

    for (size_t i = 0; i < p->targets_len; i++) {
        struct gn_punch_target *t = &p->targets[i];
        if (over)
            t->next_at = GN_TIME_NEVER;
        if (t->next_at > now)
            continue;
        const bool opener = t->sent < OPENERS;
        out->to = t->addr;
        out->ttl = opener ? GN_PUNCH_TTL : 0;
        write_packet(p, out, PROBE, (uint8_t)t->sent++);
        t->next_at = gn_time_add(now, opener ? OPENER_EVERY : gn_rng_jitter(p->rng, EVERY, 30));
        return true;
    }
    return next_guess(p, out, now);
}

const uint8_t *gn_punch_name_of(const uint8_t bytes[GN_PUNCH_BYTES])
{
    return bytes + AT_NAME;
}

bool gn_punch_receive(struct gn_punch *p, struct gn_punch_packet *answer, const struct gn_addr *from,
                      const uint8_t bytes[GN_PUNCH_BYTES], gn_time_us now)
{
    uint8_t right[GN_PUNCH_BYTES - AT_MAC];
    const bool by_initiator = (bytes[AT_WHAT] & FROM_INITIATOR) != 0;

    compute_punch_mac(right, p, bytes);
    if (by_initiator == p->initiator || sodium_memcmp(right, bytes + AT_MAC, sizeof right) != 0)
        return false;
    if (bytes[AT_WHAT] & ANSWER) {
        if (p->found.family == GN_ADDR_NONE)
            p->found = *from;
        return false;
    }
    answer->to = *from;
    answer->ttl = 0;
    write_packet(p, answer, ANSWER, bytes[AT_NUMBER]);
    if (p->found.family == GN_ADDR_NONE)
        /* Also send probes to the address from which this probe arrived. The peer's NAT is already open there, so
         * skip the initial low-TTL probes. */
        add_punch_target(p, from, OPENERS, now);
    return true;
}
