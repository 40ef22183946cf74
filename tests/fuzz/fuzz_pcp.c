/* tests/fuzz/fuzz_pcp.c - any bytes as answers of a router, at any time: the engine never waits for ever, nor spins. */
#include <stdlib.h>
#include <string.h>

#include "tests/support/fuzz.h"
#include "tests/support/fuzz_seeds.h"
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
        if (len > 36 && packet[24] % 2U == 0) /* as if the sender had seen the request */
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

int LLVMFuzzerInitialize(int *argc, char ***argv)
{
    const struct gn_addr client = {.ip = {192, 168, 1, 9}, .port = 4747, .family = GN_ADDR_V4};
    const struct gn_pcp_map map = {
        .client = client, .external = {.ip = {99, 1, 2, 3}, .port = 4747, .family = GN_ADDR_V4}, .lifetime_s = 120};
    (void)argc, (void)argv;
    /* A response has the layout of its request, with the highest bit of the opcode set. */
    for (uint8_t result = 0; result <= 13; result++) {
        uint8_t packet[GN_PCP_MAP];
        for (unsigned is_map = 0; is_map < 2; is_map++) {
            if (is_map)
                gn_pcp_write_map(packet, &map);
            else
                gn_pcp_write_announce(packet, &client);
            packet[1] |= 0x80U;
            packet[3] = result;
            fuzz_seed_put(packet, is_map ? GN_PCP_MAP : GN_PCP_HEADER);
            fuzz_seed_end();
        }
    }
    return 0;
}
