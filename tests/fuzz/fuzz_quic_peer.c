/* tests/fuzz/fuzz_quic_peer.c - a peer with valid keys sends any QUIC frames, transport parameters, TLS messages and
 * HTTP/3 frames, over a network that reorders, repeats and drops packets. The victim must keep a bounded heap, and must
 * work with the next, honest connection.
 *
 * The first byte is an arrangement of quic_walk.h. A script of hostile_peer.h follows, in which `a` of HOSTILE_WORK is
 * a verb of quic_walk.h.
 */
#include "base/check.h"
#include "tests/support/fuzz.h"
#include "tests/support/fuzz_seeds.h"
#include "tests/support/hostile_peer.h"
#include "tests/support/quic_forge.h"
#include "tests/support/quic_walk.h"

#define HEAP_MAX ((size_t)12 << 20U)
#define BYTES(text) gn_slice_of(text, sizeof(text) - 1U)

static void work(const struct hostile_step *step)
{
    quic_walk_step((enum quic_walk_verb)(step->a % QUIC_WALK_VERBS), step->b, step->payload);
}

static void pass_time(unsigned level)
{
    quic_walk_wait(GN_MS(25) << level % 12U);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (size == 0)
        return 0;
    const struct quic_walk w = quic_walk_begin(data[0] % QUIC_WALK_ARRANGEMENTS, 1);
    const struct hostile_target target = {.peer = w.peer->q, .victim = w.victim->q, .work = work, .wait = pass_time};

    hostile_begin(&target);
    hostile_run(gn_slice_of(data + 1, size - 1U), HEAP_MAX);
    hostile_end();
    quic_walk_end();
    return 0;
}

/* ---- Seeds ---- */

static void begin_seed(unsigned arrangement)
{
    fuzz_seed_put_u8(arrangement);
    hostile_seed(HOSTILE_WORK, QUIC_WALK_CONNECT, 0);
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
        hostile_seed(HOSTILE_WORK, QUIC_WALK_EXCHANGE, 17);
        hostile_seed_step(HOSTILE_WORK, QUIC_WALK_FRAMES, 0, frames[i]);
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
    hostile_seed_step(HOSTILE_WORK, QUIC_WALK_PARAMETERS, 255, more);
    hostile_seed(HOSTILE_WORK, QUIC_WALK_CONNECT, 0);
    hostile_seed(HOSTILE_WAIT, 2, 0);
    hostile_seed_step(HOSTILE_WORK, QUIC_WALK_TLS, QUIC_FORGE_APPLICATION, ticket);
    hostile_seed(HOSTILE_WORK, QUIC_WALK_TLS_FILLER, 1);
    fuzz_seed_end();
    for (size_t i = 0; i < sizeof message_types; i++) {
        begin_seed(arrangement);
        hostile_seed(HOSTILE_WORK, QUIC_WALK_TLS_MESSAGE, message_types[i]);
        fuzz_seed_end();
    }
    fuzz_seed_put_u8(arrangement);
    hostile_seed_step(HOSTILE_WORK, QUIC_WALK_XOR, 1, BYTES("\x00\x40\x01"));
    hostile_seed(HOSTILE_WORK, QUIC_WALK_CONNECT, 0);
    hostile_seed_step(HOSTILE_WORK, QUIC_WALK_TLS, QUIC_FORGE_HANDSHAKE, BYTES("\x08\x00\x00\x02\x00\x00"));
    fuzz_seed_end();
    begin_seed(arrangement);
    hostile_seed(HOSTILE_WORK, QUIC_WALK_LOSE, 20);
    for (unsigned i = 0; i < 8; i++)
        hostile_seed(HOSTILE_WORK, QUIC_WALK_EXCHANGE, 64U + i);
    hostile_seed(HOSTILE_WORK, QUIC_WALK_KEY_UPDATE, 0);
    hostile_seed(HOSTILE_WORK, QUIC_WALK_REBIND, 1);
    hostile_seed(HOSTILE_WAIT, 6, 0);
    fuzz_seed_end();
}

/* Moves, repeated packets and early packets. */
static void seed_walks(unsigned arrangement)
{
    static const uint8_t steps[][2] = {{QUIC_WALK_KEEP, 0},   {QUIC_WALK_MOVE, 1},     {QUIC_WALK_OUTAGE, 2},
                                       {QUIC_WALK_PROBE, 3},  {QUIC_WALK_OUTAGE, 0},   {QUIC_WALK_NEW_IDS, 2},
                                       {QUIC_WALK_REPLAY, 0}, {QUIC_WALK_OVERTAKE, 1}, {QUIC_WALK_OMIT, 2},
                                       {QUIC_WALK_MIGRATE, 2}};

    begin_seed(arrangement);
    for (size_t i = 0; i < GN_ARRAY_LEN(steps); i++)
        hostile_seed(HOSTILE_WORK, steps[i][0], steps[i][1]);
    fuzz_seed_end();
    fuzz_seed_put_u8(arrangement);
    hostile_seed_step(HOSTILE_WORK, QUIC_WALK_EARLY, 0, BYTES("\x01"));
    hostile_seed(HOSTILE_WORK, QUIC_WALK_CONNECT, 1);
    hostile_seed_step(HOSTILE_WORK, QUIC_WALK_REPLACE, 0, BYTES("\x01"));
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
        hostile_seed(HOSTILE_WORK, QUIC_WALK_EXCHANGE, 0);
        fuzz_seed_end();
    }
    begin_seed(arrangement);
    hostile_seed(HOSTILE_MUTE, 0, 0);
    hostile_seed(HOSTILE_WORK, QUIC_WALK_EXCHANGE, 4);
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
        seed_walks(arrangement);
        if (arrangement & 2U)
            seed_http3(arrangement);
    }
    return 0;
}
