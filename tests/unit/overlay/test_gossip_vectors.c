/* tests/unit/overlay/test_gossip_vectors.c - a fixed seed gives the frames of tests/vectors/gossip.json.
 *
 * With GN_VECTORS_WRITE in the environment the file is written anew. tests/lint/gossip_vectors.py checks the same file
 * with an implementation of its own.
 */
#include "tests/support/gn_cmocka.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/hex.h"
#include "overlay/gossip/frame.h"
#include "overlay/sodium_crypto.h"

#define FILE_NAME GN_SOURCE_DIR "/tests/vectors/gossip.json"
#define WALL 1800000000U

struct world {
    struct gn_gossip *g;
    struct gn_gossip_outbox *out;
    struct gn_contact peer;
    struct gn_id topic;
    char text[8192];
    size_t len;
};

static void put(struct world *w, const char *name, struct gn_slice bytes)
{
    char hex[2048];
    gn_hex_encode(hex, sizeof hex, bytes.data, bytes.len);
    int n =
        snprintf(w->text + w->len, sizeof w->text - w->len, "%s  \"%s\": \"%s\"", w->len > 2 ? ",\n" : "", name, hex);
    assert_true(n > 0 && (size_t)n < sizeof w->text - w->len);
    w->len += (size_t)n;
}

/* Gives an input; frames of this type that leave are kept under this name. */
static void step(struct world *w, struct gn_gossip_input in, enum gn_gossip_frame_type type, const char *name)
{
    in.now = GN_SECONDS(1);
    in.wall = WALL;
    in.topic = w->topic;
    in.peer = w->peer;
    assert_int_equal(gn_gossip_step(w->g, w->out, &in), GN_OK);
    for (size_t i = 0; i < gn_gossip_outbox_len(w->out); i++) {
        struct gn_gossip_effect fx = gn_gossip_outbox_at(w->out, i);
        if (fx.type == GN_GOSSIP_FX_SEND && fx.data.data[0] == type)
            put(w, name, fx.data);
        if (fx.type == GN_GOSSIP_FX_DELIVER)
            put(w, "id", gn_slice_of(fx.message.id.b, GN_ID_BYTES));
    }
    gn_gossip_outbox_clear(w->out);
}

static void make(struct world *w)
{
    uint8_t seed[32], bytes[512];
    struct gn_sodium_identity identity;
    struct gn_crypto crypto;
    struct gn_rng rng;
    struct gn_env env = {.alloc = gn_alloc_default(), .crypto = &crypto, .rng = &rng};
    memset(w, 0, sizeof *w);
    memset(seed, 7, sizeof seed);
    memset(w->topic.b, 0x55, GN_ID_BYTES);
    memset(w->peer.id.b, 9, GN_ID_BYTES);
    w->peer.addr = (struct gn_addr){.ip = {192, 0, 2, 1}, .port = 4747, .family = GN_ADDR_V4};
    gn_rng_init_test(&rng, 1, 1);
    gn_sodium_crypto_identity(&identity, seed);
    gn_sodium_crypto_init(&crypto, &identity);
    struct gn_gossip_config config = {.self = identity.id, .allow_private = true};
    assert_int_equal(gn_gossip_new(&w->g, &config, &env, GN_SECONDS(1)), GN_OK);
    assert_int_equal(gn_gossip_outbox_new(&w->out, env.alloc), GN_OK);
    w->len = (size_t)snprintf(w->text, sizeof w->text, "{\n");
    struct gn_gossip_frame ask = {.type = GN_GOSSIP_NEIGHBOR, .topic = gn_load_u64(w->topic.b), .target = w->topic};
    ask.window.minute = UINT32_MAX;
    size_t len = gn_gossip_frame_write(bytes, sizeof bytes, &ask);
    put(w, "ask", gn_slice_of(bytes, len));
    step(w, (struct gn_gossip_input){.type = GN_GOSSIP_IN_JOIN}, GN_GOSSIP_NEIGHBOR, "none");
    step(w, (struct gn_gossip_input){.type = GN_GOSSIP_IN_FRAME, .data = gn_slice_of(bytes, len)}, GN_GOSSIP_ACCEPT,
         "yes");
    const struct gn_gossip_frame greeting = {.type = GN_GOSSIP_GREETING, .topic = ask.topic};
    uint8_t greeting_bytes[16];
    const struct gn_slice greeted =
        gn_slice_of(greeting_bytes, gn_gossip_frame_write(greeting_bytes, sizeof greeting_bytes, &greeting));
    step(w, (struct gn_gossip_input){.type = GN_GOSSIP_IN_FRAME, .data = greeted}, GN_GOSSIP_NOTES, "none");
    step(w, (struct gn_gossip_input){.type = GN_GOSSIP_IN_PUBLISH, .data = gn_slice_str("hello")}, GN_GOSSIP_MESSAGE,
         "message");
    step(w, (struct gn_gossip_input){.type = GN_GOSSIP_IN_FRAME, .data = gn_slice_of(bytes, len)}, GN_GOSSIP_GREETING,
         "greeting");
    uint8_t note_bytes[GN_GOSSIP_NOTE_MAX];
    struct gn_writer note;
    gn_writer_init(&note, note_bytes, sizeof note_bytes);
    const struct gn_gossip_note fields = {
        .feed = 1, .next = 300, .credit = 70000, .first = 5, .supply = GN_GOSSIP_SUPPLY_CREDIT, .must_restart = true};
    gn_gossip_note_write(&note, &fields);
    put(w, "note", gn_slice_of(note_bytes, note.len));
    w->len += (size_t)snprintf(w->text + w->len, sizeof w->text - w->len, "\n}\n");
    gn_gossip_free(w->g);
    gn_gossip_outbox_free(w->out);
}

static void frames_are_those_of_the_vectors(void **state)
{
    struct world w;
    char known[sizeof w.text];
    (void)state;
    make(&w);
    if (getenv("GN_VECTORS_WRITE")) {
        FILE *f = fopen(FILE_NAME, "w");
        assert_non_null(f);
        assert_int_equal(fwrite(w.text, 1, w.len, f), w.len);
        assert_int_equal(fclose(f), 0);
    }
    FILE *f = fopen(FILE_NAME, "r");
    assert_non_null(f);
    size_t len = fread(known, 1, sizeof known, f);
    (void)fclose(f);
    assert_int_equal(len, w.len);
    assert_memory_equal(known, w.text, len);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(frames_are_those_of_the_vectors)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
