/* tests/fuzz/fuzz_mdns.c - any bytes as messages of Multicast DNS, with time going by: to the reader and the engine. */
#include <stdlib.h>
#include <string.h>

#include "tests/support/fuzz.h"
#include "transport/mdns/mdns.h"

static void must(bool claim)
{
    if (!claim)
        abort();
}

static void settle(struct gn_mdns *m, gn_time_us now)
{
    struct gn_mdns_event ev;
    unsigned events = 0;
    for (gn_mdns_step(m, &ev, now); ev.type != GN_MDNS_NOTHING; gn_mdns_step(m, &ev, now)) {
        must(++events <= GN_MDNS_NEIGHBOURS_MAX * 2 + 2);
        must(ev.type != GN_MDNS_SEND || (ev.len > 12 && ev.len <= GN_MDNS_PACKET_MAX));
        must(ev.type == GN_MDNS_SEND || ev.who.instance_len > 0);
    }
    must(gn_mdns_deadline(m) > now);
}

/* Messages of two bytes of length each, and a byte that says how much time goes by. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const struct gn_addr addr = {.ip = {192, 168, 1, 2}, .family = GN_ADDR_V4};
    const struct gn_mdns_config config = {
        .service = "_ghostnet", .instance = "a", .txt = gn_slice_str("\4id=x"), .port = 4747, .listed = true};
    struct gn_reader r;
    struct gn_rng rng;
    struct gn_mdns m;
    gn_time_us now = 1;
    gn_rng_init_test(&rng, 1, 1);
    must(gn_mdns_init(&m, &config, &rng) == GN_OK);
    gn_mdns_begin(&m, &addr, 1, now);
    gn_reader_init(&r, gn_slice_of(data, size));
    while (gn_reader_left(&r) > 3) {
        const uint8_t time = gn_reader_u8(&r);
        size_t len = gn_reader_u16(&r);
        if (len > gn_reader_left(&r))
            len = gn_reader_left(&r);
        struct gn_slice message = gn_reader_take(&r, len);
        gn_mdns_receive(&m, message.data, message.len, now);
        settle(&m, now);
        now += time & 1U ? gn_time_sub(gn_mdns_deadline(&m), now) : GN_MS(time);
        settle(&m, now);
    }
    return 0;
}
