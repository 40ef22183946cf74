/* tests/fuzz/fuzz_turns_wire.c - decodes any bytes as a message of turns, as a HELLO and as a hidden key.
 *
 * A valid message must decode to the same fields after it has been encoded.
 */
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "overlay/sodium_crypto.h"
#include "overlay/spaces/hidden.h"
#include "overlay/turns/hello.h"
#include "overlay/turns/wire.h"
#include "tests/support/fuzz.h"
#include "tests/support/fuzz_seeds.h"

static const uint8_t read_key[32] = {1};
static struct gn_sodium_identity writer;
static struct gn_crypto crypto;
static const struct gn_turn_hello_context context = {&crypto, read_key, {{2}}, {{3}}, {{4}}};

static void check_message(struct gn_slice in)
{
    struct gn_turn_message m, again;
    struct gn_writer w;
    if (gn_turn_wire_decode(&m, in))
        return;
    GN_CHECK(gn_turn_wire_size(&m) == in.len);
    uint8_t *bytes = malloc(in.len);
    gn_writer_init(&w, bytes, in.len);
    gn_turn_wire_encode(&w, &m);
    GN_CHECK(!w.overflow && gn_turn_wire_decode(&again, gn_slice_of(bytes, w.len)) == GN_OK);
    GN_CHECK(again.type == m.type && again.request == m.request && again.round == m.round && again.stamp == m.stamp);
    GN_CHECK(again.is_claim == m.is_claim && again.lease == m.lease && again.list_mark == m.list_mark);
    GN_CHECK(gn_slice_eq(again.body, m.body));
    free(bytes);
}

static void check_hello(const uint8_t hello[GN_TURN_HELLO])
{
    struct gn_id proved;
    if (gn_turn_hello_check(&proved, hello, &context) == GN_OK)
        GN_CHECK(gn_id_is_zero(&proved) || gn_id_eq(&proved, &writer.id));
}

int LLVMFuzzerInitialize(int *argc, char ***argv)
{
    uint8_t bytes[GN_TURN_HELLO], keys[2U * GN_TURN_KEY_BYTES] = {[GN_TURN_KEY_BYTES] = 1};
    const struct gn_turn_message messages[] = {
        {.type = GN_TURN_ASK, .lease = GN_TURN_LEASE_MIN, .body = {keys, sizeof keys}},
        {.type = GN_TURN_ITEM, .body = {keys, sizeof keys}},
        {.type = GN_TURN_GRANT, .request = 1, .round = 2, .stamp = 3}};
    (void)argc;
    (void)argv;
    gn_sodium_crypto_identity(&writer, read_key);
    gn_sodium_crypto_init(&crypto, &writer);
    gn_turn_hello_encode(bytes, &context, &writer.id);
    fuzz_seed_put(bytes, sizeof bytes);
    fuzz_seed_end();
    fuzz_seed_put(gn_kv_hidden_key(GN_KV_HIDDEN_DECIDER, &writer.id).b, sizeof(struct gn_kv_hidden_key));
    fuzz_seed_end();
    for (size_t i = 0; i < GN_ARRAY_LEN(messages); i++) {
        struct gn_writer w;
        gn_writer_init(&w, bytes, sizeof bytes);
        gn_turn_wire_encode(&w, &messages[i]);
        fuzz_seed_put(bytes, w.len);
        fuzz_seed_end();
    }
    return 0;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct gn_id id;
    check_message(gn_slice_of(data, size));
    if (size >= GN_TURN_HELLO)
        check_hello(data);
    if (gn_kv_hidden_parse(&id, GN_KV_HIDDEN_DECIDER, gn_slice_of(data, size)))
        GN_CHECK(memcmp(gn_kv_hidden_key(GN_KV_HIDDEN_DECIDER, &id).b, data, size) == 0);
    return 0;
}
