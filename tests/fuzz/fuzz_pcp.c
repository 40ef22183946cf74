/* tests/fuzz/fuzz_pcp.c - any bytes as answers of a router, at any time: the engine never waits for ever, nor spins. */
#include <stdlib.h>
#include <string.h>

#include "tests/support/fuzz.h"
#include "transport/nat/portmap/portmap.h"

#define STEPS 64

/* Until nothing is due. More than a few effects at one moment would be a circle. */
static void settle(struct gn_portmap *p, gn_time_us now, unsigned byte)
{
    struct gn_portmap_event ev;
    unsigned effects = 0;
    for (gn_portmap_step(p, &ev, now); ev.type != GN_PORTMAP_NOTHING; gn_portmap_step(p, &ev, now)) {
        if (++effects > 16)
            abort();
        if (ev.type == GN_PORTMAP_ASK) {
            const struct gn_portmap_answer answer = {
                .err = byte & 1U   ? GN_OK
                       : byte & 2U ? GN_E_REFUSED
                                   : GN_E_UNREACHABLE,
                .external = {.ip = {(uint8_t)byte, 1, 2, 3}, .port = 4747, .family = GN_ADDR_V4},
                .lifetime_s = byte & 4U ? 1 : 7200};
            gn_portmap_answered(p, &answer, now);
        }
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const struct gn_addr client = {.ip = {192, 168, 1, 9}, .port = 4747, .family = GN_ADDR_V4};
    gn_time_us now = GN_SECONDS(1);
    struct gn_portmap p;
    struct gn_rng rng;
    gn_rng_init_test(&rng, 1, 1);
    gn_portmap_init(&p, &rng);
    gn_portmap_again(&p, &client, now);
    for (size_t at = 0, i = 0; at < size && i < STEPS; i++) {
        uint8_t packet[64];
        size_t len = size - at < sizeof packet ? size - at : sizeof packet;
        memcpy(packet, data + at, len);
        if (len > 36 && packet[0] & 4U) /* as if the sender had seen the request */
            memcpy(packet + 24, p.map.nonce, sizeof p.map.nonce);
        settle(&p, now, packet[0]);
        gn_portmap_receive(&p, packet, len, now);
        settle(&p, now, packet[0]);
        if (gn_portmap_deadline(&p) == GN_TIME_NEVER || gn_portmap_deadline(&p) <= now)
            abort();
        now = packet[0] & 8U ? gn_portmap_deadline(&p) : now + GN_MS(packet[0]);
        at += len;
    }
    gn_portmap_remove(&p, now);
    settle(&p, now, 0);
    return 0;
}
