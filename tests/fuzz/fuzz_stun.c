/* tests/fuzz/fuzz_stun.c - any bytes as a STUN message: to the reader, the server and the client. */
#include <stdlib.h>
#include <string.h>

#include "tests/support/fuzz.h"
#include "tests/support/fuzz_seeds.h"
#include "transport/nat/stun/stun_client.h"
#include "transport/nat/stun/stun_server.h"

static void must(bool claim)
{
    if (!claim)
        abort();
}

static void read_all(const struct gn_stun *m)
{
    static const enum gn_stun_attribute types[] = {GN_STUN_MAPPED_ADDRESS,
                                                   GN_STUN_XOR_MAPPED_ADDRESS,
                                                   GN_STUN_XOR_PEER_ADDRESS,
                                                   GN_STUN_LIFETIME,
                                                   GN_STUN_XOR_RELAYED_ADDRESS,
                                                   GN_STUN_OTHER_ADDRESS,
                                                   GN_STUN_DATA,
                                                   GN_STUN_NONCE};
    uint16_t unknown[GN_STUN_UNKNOWN_MAX];
    struct gn_slice value;
    struct gn_addr a;
    uint32_t number;
    for (size_t i = 0; i < sizeof types / sizeof types[0]; i++) {
        if (gn_stun_find(m, &value, types[i]))
            must(value.data >= m->bytes.data && value.data + value.len <= m->bytes.data + m->bytes.len);
        (void)gn_stun_find_addr(m, &a, types[i]);
        (void)gn_stun_find_u32(m, &number, types[i]);
    }
    must(gn_stun_unknown(m, unknown, NULL, 0) <= GN_STUN_UNKNOWN_MAX);
    must(gn_stun_error(m) < 700);
    must(gn_stun_authentic(m, "key", 3) != GN_OK); /* nobody guesses an HMAC */
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const struct gn_addr from = {.ip = {192, 0, 2, 1}, .port = 3478, .family = GN_ADDR_V4};
    uint8_t answer[GN_STUN_ANSWER_MAX];
    struct gn_stun_server server;
    struct gn_stun_client client;
    struct gn_stun_event ev;
    struct gn_rng rng;
    struct gn_stun m;

    if (gn_stun_read(&m, data, size) == GN_OK)
        read_all(&m);
    gn_stun_server_init(&server, gn_alloc_default(), 1);
    must(gn_stun_server_answer(&server, answer, data, size, &from, 0) <= size + GN_STUN_GROWTH);
    gn_stun_server_fini(&server);
    gn_rng_init_test(&rng, 1, 1);
    gn_stun_client_init(&client, &rng);
    must(gn_stun_client_request(&client, &from, 0) == GN_OK);
    gn_stun_client_step(&client, &ev, 0);
    if (size >= GN_STUN_HEADER && size <= GN_STUN_MAX) { /* as if the sender knew the question's id */
        uint8_t copy[GN_STUN_MAX];
        memcpy(copy, data, size);
        memcpy(copy + 8, client.questions[0].id, GN_STUN_ID);
        gn_stun_client_receive(&client, &ev, copy, size, &from);
        must(ev.type != GN_STUN_ANSWER || ev.error || ev.mapped.family != GN_ADDR_NONE);
    }
    return 0;
}

int LLVMFuzzerInitialize(int *argc, char ***argv)
{
    const struct gn_addr v4 = {.ip = {192, 0, 2, 7}, .port = 9, .family = GN_ADDR_V4};
    const struct gn_addr v6 = {.ip = {0x20, 1, 0xd, 0xb8}, .port = 9, .family = GN_ADDR_V6};
    uint8_t bytes[GN_STUN_MAX];
    struct gn_writer w;

    (void)argc, (void)argv;
    for (enum gn_stun_class class = GN_STUN_REQUEST; class <= GN_STUN_ERROR; class ++) {
        gn_stun_begin(&w, bytes, sizeof bytes, class, GN_STUN_BINDING, (const uint8_t[GN_STUN_ID]){1});
        if (class == GN_STUN_ERROR)
            gn_stun_put_error(&w, 420);
        if (class == GN_STUN_INDICATION)
            gn_stun_put_u32(&w, GN_STUN_CHANGE_REQUEST, GN_STUN_CHANGE_PORT);
        if (class != GN_STUN_REQUEST) {
            gn_stun_put_addr(&w, GN_STUN_XOR_MAPPED_ADDRESS, &v4);
            gn_stun_put_addr(&w, GN_STUN_OTHER_ADDRESS, &v6);
            gn_stun_put_integrity(&w, "other", 5);
            gn_stun_put_integrity_sha256(&w, "other", 5);
        }
        gn_stun_put_fingerprint(&w);
        fuzz_seed_put(bytes, gn_stun_end(&w));
        fuzz_seed_end();
    }
    return 0;
}
