/* tests/fuzz/fuzz_code.c - the decoders of `send` and `pair`: codes, handshakes, offers and invitations. */
#include <string.h>

#include "base/check.h"
#include "node/codes/offer.h"
#include "node/codes/pairing.h"
#include "node/rendezvous/messages.h"
#include "tests/support/fuzz.h"
#include "transport/pake/handshake.h"

static void check_code(struct gn_slice input)
{
    char why[GN_CODE_WHY_MAX], text[GN_CODE_TEXT_MAX];
    struct gn_code a, b;
    if (gn_code_parse(&a, why, input) != GN_OK)
        return;
    gn_code_print(text, &a);
    GN_CHECK(gn_code_parse(&b, why, gn_slice_str(text)) == GN_OK && memcmp(&a, &b, sizeof a) == 0);
}

/* Arbitrary bytes never prove a code, and use at most one guess. */
static void check_handshake(struct gn_slice input, bool is_host)
{
    struct gn_handshake_party party = {.code = {.channel = 0x2041}, .purpose = GN_CODE_SEND, .is_host = is_host};
    struct gn_handshake h;
    gn_rng_init_test(&party.rng, 1, 0);
    party.code.is_long = input.len % 2U == 1U;
    if (party.code.is_long && !is_host)
        (void)gn_handshake_start_guarded(&h, &party, &(struct gn_id){{1}});
    else
        (void)gn_handshake_start(&h, &party, &(struct gn_id){{1}});
    while (input.len > 0 && h.state <= GN_HANDSHAKE_SHARE_SENT)
        GN_CHECK(gn_handshake_feed(&h, &input).len <= GN_HANDSHAKE_MESSAGE_MAX);
    GN_CHECK(h.state != GN_HANDSHAKE_CONFIRMED && party.guesses <= 1);
}

/* An accepted name cannot leave the destination or control a terminal. */
static void check_offer(const json_t *message)
{
    struct gn_offer offer = {0};
    const enum gn_err err = gn_offer_decode(&offer, message);
    for (size_t i = 0; !err && i < offer.len; i++) {
        const struct gn_file_link *link = &offer.links[i];
        GN_CHECK(link->restricted && link->peers_len == 0 && gn_name_component_ok(gn_slice_str(link->name)));
        GN_CHECK(link->file_name[0] && !strchr(link->file_name, '/'));
        GN_CHECK(strcmp(link->file_name, ".") != 0 && strcmp(link->file_name, "..") != 0);
    }
    gn_offer_fini(&offer);
}

static void check_invitation(const json_t *message)
{
    struct gn_pairing a = {0}, b = {0};
    if (gn_pairing_decode(&a, message) == GN_OK) {
        json_t *again = gn_pairing_encode(&a);
        GN_CHECK(gn_pairing_decode(&b, again) == GN_OK && gn_pairing_is_same_network(&a, &b));
        GN_CHECK(!strchr(gn_config_text(&a.config, GN_CONF_NETWORK), '\n'));
        json_decref(again);
    }
    gn_pairing_fini(&a);
    gn_pairing_fini(&b);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const struct gn_slice input = gn_slice_of(data, size);
    struct gn_messages messages = {0};
    json_t *message = NULL;
    check_code(input);
    check_handshake(input, true);
    check_handshake(input, false);
    if (gn_messages_append(&messages, input) != GN_OK)
        return 0;
    while (gn_messages_next(&messages, &message) == GN_OK) {
        check_offer(message);
        check_invitation(message);
        json_decref(message);
    }
    gn_messages_fini(&messages);
    return 0;
}
