/* tests/fuzz/fuzz_service.c - service requests, tickets and settings: whatever decodes can be encoded again. */
#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#include "base/base32.h"
#include "base/check.h"
#include "node/config/service_spec.h"
#include "node/streams/service_state.h"
#include "tests/support/fuzz.h"

static void check_request(struct gn_slice input)
{
    struct gn_service_request request;
    uint8_t encoded[GN_SERVICE_REQUEST_MAX];
    size_t len = 0, ignored = 0;
    const enum gn_err err = gn_link_service_decode(&request, &len, input);
    GN_CHECK(err != GN_E_AGAIN || input.len < GN_SERVICE_REQUEST_MAX);
    if (err)
        return;
    GN_CHECK(len <= input.len && gn_link_service_encode(encoded, &request) == len);
    GN_CHECK(memcmp(encoded, input.data, len) == 0);
    for (size_t part = 0; part < len; part++)
        GN_CHECK(gn_link_service_decode(&request, &ignored, gn_slice_of(input.data, part)) == GN_E_AGAIN);
}

/* The payload must not depend on how the input is split into packets. */
static void check_frames(struct gn_slice input)
{
    struct gn_service_frames whole = {0}, bytewise = {0};
    struct gn_slice payload, one;
    size_t at = 0;
    for (struct gn_slice rest = input; rest.len > 0;) {
        const enum gn_err err = gn_link_service_unframe(&whole, &payload, &rest);
        for (; at < input.len - rest.len; at++) {
            struct gn_slice byte = gn_slice_of(input.data + at, 1);
            GN_CHECK(gn_link_service_unframe(&bytewise, &one, &byte) == GN_OK && byte.len == 0);
            GN_CHECK(one.len == (!err && input.data + at >= payload.data));
        }
        GN_CHECK(whole.ended == bytewise.ended && whole.left == bytewise.left && (!err || whole.ended));
        if (err)
            return;
    }
}

static void check_ticket(struct gn_slice input)
{
    struct gn_service_remote a, b;
    char why[GN_SPEC_WHY_MAX], text[GN_SPEC_TICKET_MAX];
    if (gn_spec_remote(&a, why, input, gn_slice_str("")) != GN_OK)
        return;
    GN_CHECK(a.has_key); /* Only a ticket is valid without a service name. */
    gn_spec_print_ticket(text, &a);
    GN_CHECK(gn_spec_remote(&b, why, gn_slice_str(text), gn_slice_str(a.name)) == GN_OK);
    GN_CHECK(gn_id_eq(&a.peer, &b.peer) && memcmp(a.key, b.key, sizeof a.key) == 0 && a.hints_len == b.hints_len);
}

/* Uses the input as the body of a ticket with a correct checksum, which a fuzzer could not find by itself. */
static void check_ticket_body(struct gn_slice body)
{
    uint8_t bytes[300 + crypto_generichash_BYTES];
    char text[GN_SPEC_TICKET_MAX] = GN_SPEC_TICKET_PREFIX;
    const size_t prefix_len = strlen(text);
    if (body.len == 0 || body.len > 300)
        return;
    memcpy(bytes, body.data, body.len);
    (void)crypto_generichash(bytes + body.len, crypto_generichash_BYTES, body.data, body.len, NULL, 0);
    gn_base32_encode(text + prefix_len, sizeof text - prefix_len, bytes, body.len + 4);
    check_ticket(gn_slice_str(text));
}

static void check_settings(struct gn_slice input)
{
    struct gn_service_spec service;
    struct gn_forward_spec forward;
    char why[GN_SPEC_WHY_MAX], *line = calloc(input.len + 1, 1);
    GN_CHECK(line);
    if (input.len > 0)
        memcpy(line, input.data, input.len);
    if (gn_spec_service_line(&service, why, line, NULL) == GN_OK)
        GN_CHECK(!service.anyone || (strstr(line, "anyone") && !service.tickets && service.allow_len == 0));
    if (gn_spec_forward_line(&forward, why, line, false, NULL) == GN_OK)
        GN_CHECK(!forward.remote.has_key);
    free(line);
}

/* Uses the input both as a state's text and as its bytes. */
static void check_state(struct gn_slice input)
{
    struct gn_service_spec spec = {.name = "web"}, again = spec;
    struct gn_service_ticket ticket;
    char text[GN_SERVICE_STATE_TEXT_MAX], printed[GN_SERVICE_STATE_TEXT_MAX];
    struct gn_id node = {{0}};
    if (input.len > sizeof node) /* The id follows the format number. */
        memcpy(&node, input.data + 1, sizeof node);
    (void)!gn_service_state_parse(&ticket, &spec, &node, input);
    if (input.len > GN_SERVICE_STATE_BYTES_MAX)
        return;
    gn_base64_encode(text, input);
    if (gn_service_state_parse(&ticket, &spec, &node, gn_slice_str(text)))
        return;
    gn_service_state_print(text, &node, &spec, &ticket);
    GN_CHECK(gn_service_state_parse(&ticket, &again, &node, gn_slice_str(text)) == GN_OK);
    gn_service_state_print(printed, &node, &again, &ticket);
    GN_CHECK(strcmp(text, printed) == 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const struct gn_slice input = gn_slice_of(data, size);
    check_request(input);
    check_frames(input);
    check_ticket(input);
    check_ticket_body(input);
    check_settings(input);
    check_state(input);
    return 0;
}
