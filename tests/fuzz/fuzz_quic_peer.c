/* tests/fuzz/fuzz_quic_peer.c - a peer with valid keys sends any QUIC frames, transport parameters, TLS messages and
 * HTTP/3 frames. The victim must keep a bounded heap, and must work with the next, honest connection.
 *
 * In the first byte, 1 makes the victim a server and 2 selects HTTP/3. A script of hostile_peer.h follows.
 */
#include <string.h>

#include "base/check.h"
#include "base/minmax.h"
#include "tests/support/fuzz.h"
#include "tests/support/fuzz_seeds.h"
#include "tests/support/h3_pair.h"
#include "tests/support/hostile_peer.h"
#include "tests/support/quic_forge.h"
#include "transport/quic/qconn.h"

#define HEAP_MAX ((size_t)12 << 20U)
#define BYTES(text) gn_slice_of(text, sizeof(text) - 1U)

enum work {
    CONNECT,
    FRAMES,     /* Sends the payload as the frames of a packet, 2^b times. */
    TLS,        /* Sends the payload as TLS data at the level `b`. */
    TLS_FILLER, /* Sends `b` times 64 KiB of zeros as TLS data. */
    PARAMETERS, /* The payload replaces the transport parameters from the position `b`, or follows them. */
    PACKET,     /* After `b` packets, XORs the frames of a packet of either side with `position u16 | bytes`. */
    EXCHANGE,   /* The ordinary code of the side `b` sends a request or data. */
    LOSE,       /* `b` of 256 packets are lost, and others are reordered. */
    REBIND,     /* The client's address changes. */
    KEY_UPDATE,
    TLS_MESSAGE, /* Sends the payload as a TLS message of the type `b`, after the handshake. */
    WORKS
};

static struct h3_pair h3;
static struct quic_pair *const pair = &h3.quic;
static struct quic_side *victim, *peer;
static struct hostile_step parameters, packet;
static bool is_h3, has_dialled;
static void (*on_h3_event)(struct quic_pair *p, unsigned side, const struct gn_quic_event *event);

static size_t edit_parameters(void *user, bool is_server, uint8_t *bytes, size_t len, size_t cap)
{
    const size_t at = gn_min(parameters.b, len), added = gn_min(parameters.payload.len, cap - at);

    (void)user;
    if (peer != &pair->side[is_server] || !parameters.payload.data)
        return len;
    memcpy(bytes + at, parameters.payload.data, added);
    return at + added;
}

static void edit_packet(void *user, uint8_t *frames, size_t len)
{
    (void)user;
    if (packet.payload.len < 2 || len == 0 || packet.b-- > 0)
        return;
    for (size_t i = 2, at = gn_load_u16(packet.payload.data) % len; i < packet.payload.len && at < len; i++)
        frames[at++] ^= packet.payload.data[i];
    packet.payload.len = 0;
}

static void on_event(struct quic_pair *p, unsigned side, const struct gn_quic_event *e)
{
    p->side[side].got_len = 0;
    /* A replayed handshake can start a second connection, but the fixture has one engine for each side. */
    if (is_h3 && (side == 0 || (h3.server ? e->conn == h3.at[1].id : e->type == GN_QUIC_CONNECTED)))
        on_h3_event(p, side, e);
}

static void pass_time(unsigned level)
{
    h3_pair_run(&h3, GN_MS(25) << level % 12U);
}

static void dial(void)
{
    struct quic_side *client = &pair->side[0], *server = &pair->side[1];

    GN_CHECK((client->config.foreign
                  ? gn_quic_dial_host(client->q, &client->conn, "localhost", &server->addr, &client->addr, pair->now)
                  : gn_quic_dial(client->q, &client->conn, gn_quic_id(server->q), &server->addr, &client->addr,
                                 pair->now)) == GN_OK);
}

static void exchange(unsigned choice)
{
    static const char *const paths[] = {"/hello", "/echo",   "/stream", "/upload",
                                        "/late",  "/tunnel", "/ignore", "/abort"};
    static const uint8_t bytes[128U * 255U];
    const struct quic_side *s = &pair->side[choice % 2U];
    int64_t stream = 0;

    if (is_h3 && h3.client && h3.client->type->capacity(h3.client) > 0)
        (void)h3_pair_ask(&h3, choice % 2U ? "POST" : "GET", paths[choice % 8U], choice % 2U * (size_t)choice * 100U,
                          NULL);
    else if (!is_h3 && gn_quic_stream_open(s->q, &stream, s->conn) == GN_OK)
        (void)gn_quic_stream_write(s->q, s->conn, stream, gn_slice_of(bytes, (size_t)128 * choice), choice & 2U);
}

static void work(const struct hostile_step *step)
{
    static const uint8_t zeros[65536];
    const gn_quic_conn conn = peer->q->last_id;
    const struct gn_quic_link *link = gn_qconn_find(peer->q, conn);
    const enum work type = (enum work)(step->a % WORKS);

    if (type == CONNECT && !has_dialled)
        dial();
    has_dialled = has_dialled || type == CONNECT;
    for (unsigned i = 0; type == FRAMES && i < 1U << step->b % 6U; i++)
        (void)quic_forge_frames(peer->q, conn, step->payload);
    if (type == TLS && step->payload.len > 0)
        (void)quic_forge_tls(peer->q, conn, (enum quic_forge_level)(step->b % 3U), step->payload);
    for (unsigned i = 0; type == TLS_FILLER && i < step->b; i++)
        (void)quic_forge_tls(peer->q, conn, QUIC_FORGE_APPLICATION, gn_slice_of(zeros, sizeof zeros));
    if (type == TLS_MESSAGE) {
        const uint8_t head[] = {step->b, 0, (uint8_t)(step->payload.len >> 8U), (uint8_t)step->payload.len};

        if (quic_forge_tls(peer->q, conn, QUIC_FORGE_APPLICATION, gn_slice_of(head, sizeof head)))
            (void)quic_forge_tls(peer->q, conn, QUIC_FORGE_APPLICATION, step->payload);
    }
    if (type == PARAMETERS || type == PACKET)
        *(type == PACKET ? &packet : &parameters) = *step;
    if (type == EXCHANGE)
        exchange(step->b);
    if (type == LOSE) {
        pair->loss = step->b * 1000U / 256U;
        pair->jitter = GN_MS(step->b);
    }
    if (type == REBIND)
        pair->mapped = (struct gn_addr){.family = GN_ADDR_V4, .ip = {10, 9, 0, step->b & 1U}, .port = 5000U + step->b};
    if (type == KEY_UPDATE && link && link->conn && link->confirmed)
        (void)ngtcp2_conn_initiate_key_update(link->conn, gn_quic_ts(pair->now));
}

static void check_honest_connection(void)
{
    pair->loss = 0;
    pair->jitter = 0;
    for (unsigned i = 0; i < 2; i++)
        for (gn_quic_conn conn = 1; conn <= pair->side[i].q->last_id; conn++)
            (void)gn_quic_close(pair->side[i].q, conn, 0, pair->now);
    pass_time(8);
    pair->on_event = NULL;
    victim->got_len = 0;
    dial();
    (void)quic_pair_run(pair, GN_SECONDS(1), NULL);
    (void)quic_pair_send(pair, peer == &pair->side[1], 3000);
    (void)quic_pair_run(pair, GN_SECONDS(1), NULL);
    GN_CHECK(quic_pair_got(pair, victim == &pair->side[1], 3000));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const struct quic_forge_editor editor = {.parameters = edit_parameters, .packet = edit_packet};

    if (size == 0)
        return 0;
    is_h3 = data[0] & 2U;
    has_dialled = false;
    parameters = packet = (struct hostile_step){.payload.data = NULL};
    if (is_h3) {
        h3_pair_begin(&h3, 1);
        h3.wanted = 100000;
        h3.is_hostile = true;
    } else {
        memset(&h3, 0, sizeof h3);
        quic_pair_init(pair, 1);
    }
    on_h3_event = pair->on_event;
    pair->on_event = on_event;
    quic_pair_start(pair);
    for (unsigned i = 0; i < 2; i++)
        gn_tls_cred_free(pair->side[i].config.foreign);
    victim = &pair->side[data[0] & 1U];
    peer = &pair->side[!(data[0] & 1U)];
    const struct hostile_target target = {.peer = peer->q, .victim = victim->q, .work = work, .wait = pass_time};

    quic_forge_set_editor(&editor);
    hostile_begin(&target);
    hostile_run(gn_slice_of(data + 1, size - 1U), HEAP_MAX);
    hostile_end();
    quic_forge_set_editor(NULL);
    check_honest_connection();
    h3_pair_finish(&h3);
    return 0;
}

/* ---- Seeds ---- */

static void begin_seed(unsigned arrangement)
{
    fuzz_seed_put_u8(arrangement);
    hostile_seed(HOSTILE_WORK, CONNECT, 0);
    hostile_seed(HOSTILE_WAIT, 2, 0);
}

/* Each frame type of RFC 9000 and RFC 9221. */
static void seed_frames(unsigned arrangement)
{
    const struct gn_slice frames[] = {
        BYTES("\x00\x01\x02\x00\x00\x00\x00\x03\x00\x00\x00\x00\x01\x00\x00"),
        BYTES("\x0e\x08\x05\x03"
              "abc\x0b\x0c\x01"
              "a\x08\x08"
              "start"),
        BYTES("\x04\x08\x01\x20\x05\x08\x01"),
        BYTES("\x06\x44\x00\x01"
              "c"),
        BYTES("\x10\x80\x10\x00\x00\x11\x0c\x80\x10\x00\x00\x12\x41\x00\x13\x20"),
        BYTES("\x14\x10\x15\x0c\x10\x16\x04\x17\x04"),
        BYTES("\x18\x09\x09\x08"
              "firstcid"
              "0123456789abcdef"
              "\x18\x0a\x0a\x08"
              "othercid"
              "fedcba9876543210"),
        BYTES("\x19\x01"),
        BYTES("\x1a"
              "12345678"
              "\x1b"
              "12345678"),
        BYTES("\x07\x02"
              "tk\x1e"),
        BYTES("\x31\x02"
              "dg\x30"
              "last"),
        BYTES("\x1c\x0a\x00\x02"
              "no"),
        BYTES("\x1d\x00\x02"
              "no"),
    };

    for (size_t i = 0; i < GN_ARRAY_LEN(frames); i++) {
        begin_seed(arrangement);
        hostile_seed(HOSTILE_WORK, EXCHANGE, 17);
        hostile_seed_step(HOSTILE_WORK, FRAMES, 0, frames[i]);
        fuzz_seed_end();
    }
}

static void seed_handshakes(unsigned arrangement)
{
    static const uint8_t message_types[] = {1, 2, 4, 5, 8, 11, 13, 15, 20, 24}; /* RFC 8446 section 4 */
    const struct gn_slice ticket = BYTES("\x04\x00\x00\x11\x00\x00\x0e\x10\x00\x00\x00\x01\x00\x00\x04"
                                         "data\x00\x00");
    const struct gn_slice more = BYTES("\x0a\x01\x03\x0b\x01\x19\x0c\x00\x1b\x02"
                                       "gr");

    fuzz_seed_put_u8(arrangement);
    hostile_seed_step(HOSTILE_WORK, PARAMETERS, 255, more);
    hostile_seed(HOSTILE_WORK, CONNECT, 0);
    hostile_seed(HOSTILE_WAIT, 2, 0);
    hostile_seed_step(HOSTILE_WORK, TLS, QUIC_FORGE_APPLICATION, ticket);
    hostile_seed(HOSTILE_WORK, TLS_FILLER, 1);
    fuzz_seed_end();
    for (size_t i = 0; i < sizeof message_types; i++) {
        begin_seed(arrangement);
        hostile_seed(HOSTILE_WORK, TLS_MESSAGE, message_types[i]);
        fuzz_seed_end();
    }
    fuzz_seed_put_u8(arrangement);
    hostile_seed_step(HOSTILE_WORK, PACKET, 1, BYTES("\x00\x40\x01"));
    hostile_seed(HOSTILE_WORK, CONNECT, 0);
    hostile_seed_step(HOSTILE_WORK, TLS, QUIC_FORGE_HANDSHAKE, BYTES("\x08\x00\x00\x02\x00\x00"));
    fuzz_seed_end();
    begin_seed(arrangement);
    hostile_seed(HOSTILE_WORK, LOSE, 20);
    for (unsigned i = 0; i < 8; i++)
        hostile_seed(HOSTILE_WORK, EXCHANGE, 64U + i);
    hostile_seed(HOSTILE_WORK, KEY_UPDATE, 0);
    hostile_seed(HOSTILE_WORK, REBIND, 1);
    hostile_seed(HOSTILE_WAIT, 6, 0);
    fuzz_seed_end();
}

/* Each frame type of RFC 9114 and RFC 9218, and each instruction of RFC 9204. The peer's own code has opened its
 * control stream and its two QPACK streams, in that order. */
static void seed_http3(unsigned arrangement)
{
    const unsigned control = 2U << 4U, encoder = 1U << 4U, decoder = 0, newest = 0;
    const struct {
        unsigned stream;
        struct gn_slice bytes;
    } writes[] = {
        {control, BYTES("\x0d\x01\x05\x03\x01\x00")},
        {control, BYTES("\x80\x0f\x07\x00\x04\x00u=1")},
        {control, BYTES("\x80\x0f\x07\x01\x04\x00u=1")},
        {control, BYTES("\x21\x02"
                        "gr\x07\x01\x00")},
        {encoder, BYTES("\x3f\x21\xc0\x01"
                        "a\x41n\x01v\x00")},
        {decoder, BYTES("\x40\x80\x01")},
    };

    for (size_t i = 0; i < GN_ARRAY_LEN(writes); i++) {
        begin_seed(arrangement);
        hostile_seed_step(HOSTILE_WRITE, writes[i].stream, 0, writes[i].bytes);
        hostile_seed(HOSTILE_WORK, EXCHANGE, 0);
        fuzz_seed_end();
    }
    begin_seed(arrangement);
    hostile_seed(HOSTILE_MUTE, 0, 0);
    hostile_seed(HOSTILE_WORK, EXCHANGE, 4);
    if (arrangement & 1U)
        hostile_seed_step(HOSTILE_OPEN, 0, 0,
                          BYTES("\x01\x0f\x00\x00\xd4\xd7\x50\x01"
                                "a\x51\x05/echo\xc4"));
    else
        hostile_seed_step(HOSTILE_WRITE, newest, 0, BYTES("\x01\x03\x00\x00\xd8\x01\x03\x00\x00\xd9"));
    hostile_seed_step(HOSTILE_FINISH, newest, 0,
                      BYTES("\x00\x02"
                            "ab\x01\x06\x00\x00\x21t\x01v\x05\x03\x00\x00\x00"));
    hostile_seed_step(HOSTILE_OPEN, 0, 2, BYTES("\x01\x00"));
    fuzz_seed_end();
}

int LLVMFuzzerInitialize(int *argc, char ***argv)
{
    (void)argc, (void)argv;
    fuzz_set_cost(20);
    for (unsigned arrangement = 0; arrangement < 4; arrangement++) {
        seed_frames(arrangement);
        seed_handshakes(arrangement);
        if (arrangement & 2U)
            seed_http3(arrangement);
    }
    return 0;
}
