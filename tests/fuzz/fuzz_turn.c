/* tests/fuzz/fuzz_turn.c - any answers of a TURN server, in any order and at any time. */
#include <stdlib.h>
#include <string.h>

#include "tests/support/fuzz.h"
#include "tests/support/fuzz_seeds.h"
#include "transport/nat/stun/turn.h"

static void must(bool claim)
{
    if (!claim)
        abort();
}

static void settle(struct gn_turn *t, gn_time_us now)
{
    struct gn_turn_event ev;
    unsigned effects = 0;
    for (gn_turn_step(t, &ev, now); ev.type != GN_TURN_NOTHING; gn_turn_step(t, &ev, now))
        must(++effects <= 8);
    must(gn_turn_deadline(t) > now);
}

/* The first byte chooses what happens; a message gets the id of a request on its way, so that it is looked at. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct gn_addr peer = {.ip = {203, 0, 113, 5}, .port = 4747, .family = GN_ADDR_V4}, from;
    gn_time_us now = GN_SECONDS(1);
    struct gn_slice payload;
    struct gn_turn t;
    struct gn_rng rng;
    gn_rng_init_test(&rng, 1, 1);
    must(gn_turn_init(&t, gn_slice_str("ann"), gn_slice_str("secret"), &rng) == GN_OK);
    (void)gn_turn_bind(&t, &peer, now);
    for (size_t at = 0; at + 1 < size;) {
        uint8_t packet[128], what = data[at++];
        size_t len = size - at < sizeof packet ? size - at : sizeof packet;
        memcpy(packet, data + at, len);
        at += len;
        settle(&t, now);
        if (len >= GN_STUN_HEADER && what & 1U) {
            memcpy(packet + 8, what & 2U ? t.peers[0].bind.id : t.allocation.id, GN_STUN_ID);
            gn_store_u16(packet + 2, (uint16_t)(len - GN_STUN_HEADER));
            gn_store_u32(packet + 4, 0x2112A442);
        }
        if (gn_turn_receive(&t, &from, &payload, packet, len, now))
            must(payload.data + payload.len <= packet + len);
        settle(&t, now);
        if (what & 4U)
            gn_turn_unbind(&t, &peer);
        else if (what & 8U)
            (void)gn_turn_bind(&t, &peer, now);
        else if (what & 16U)
            (void)gn_turn_indicate(&t, (uint8_t[GN_TURN_INDICATION_OVERHEAD + 4]){0}, &peer, gn_slice_str("ping"), now);
        now = what & 16U && gn_turn_deadline(&t) != GN_TIME_NEVER ? gn_turn_deadline(&t) : now + GN_MS(what);
        if (what == 255)
            gn_turn_close(&t, now);
    }
    gn_turn_wipe(&t);
    return 0;
}

/* Appends the byte `what` and a message of 128 bytes with the attributes that any response needs. */
static void put_message(unsigned what, enum gn_stun_class class, enum gn_stun_method method, unsigned error)
{
    const struct gn_addr peer = {.ip = {203, 0, 113, 5}, .port = 4747, .family = GN_ADDR_V4};
    static const uint8_t zeros[128];
    uint8_t bytes[128];
    struct gn_writer w;
    gn_stun_begin(&w, bytes, sizeof bytes, class, method, zeros);
    if (error) {
        gn_stun_put_error(&w, error);
        gn_stun_put(&w, GN_STUN_REALM, "realm", 5);
        gn_stun_put(&w, GN_STUN_NONCE, "nonce", 5);
        gn_stun_put_addr(&w, GN_STUN_ALTERNATE_SERVER, &peer);
    }
    gn_stun_put_addr(&w, GN_STUN_XOR_RELAYED_ADDRESS, &peer);
    gn_stun_put_addr(&w, GN_STUN_XOR_MAPPED_ADDRESS, &peer);
    gn_stun_put_addr(&w, GN_STUN_XOR_PEER_ADDRESS, &peer);
    gn_stun_put_u32(&w, GN_STUN_LIFETIME, 600);
    gn_stun_put(&w, GN_STUN_DATA, zeros, sizeof bytes - w.len - 4U);
    fuzz_seed_put_u8(what);
    fuzz_seed_put(bytes, gn_stun_end(&w));
}

int LLVMFuzzerInitialize(int *argc, char ***argv)
{
    (void)argc, (void)argv;
    put_message(1, GN_STUN_SUCCESS, GN_STUN_ALLOCATE, 0);
    put_message(3, GN_STUN_SUCCESS, GN_STUN_CHANNEL_BIND, 0);
    put_message(17, GN_STUN_INDICATION, GN_STUN_DATA_FROM, 0);
    put_message(1, GN_STUN_SUCCESS, GN_STUN_REFRESH, 0);
    fuzz_seed_put("\0\x40\0\0\4data", 9); /* ChannelData */
    fuzz_seed_end();
    put_message(1, GN_STUN_ERROR, GN_STUN_ALLOCATE, 401);
    put_message(1, GN_STUN_ERROR, GN_STUN_ALLOCATE, 438);
    put_message(1, GN_STUN_ERROR, GN_STUN_ALLOCATE, 300);
    fuzz_seed_end();
    return 0;
}
