/* tests/fuzz/fuzz_folder_wire.c - greetings, requests and reply headers of the stream that carries folder contents. */
#include <string.h>

#include "base/check.h"
#include "overlay/folder/wire.h"
#include "tests/support/fuzz.h"

static const uint8_t seal_key[32] = {1};
static const struct gn_id client = {{2}}, server = {{3}};

/* Changing any byte of a greeting, or swapping the two nodes, must invalidate it. */
static void check_greeting(struct gn_folder_wire_session *session, const uint8_t *input)
{
    const struct gn_folder_wire_parties parties = {seal_key, &client, &server}, swapped = {seal_key, &server, &client};
    struct gn_folder_wire_session other;
    uint8_t greeting[GN_FOLDER_WIRE_GREETING];
    gn_folder_wire_greet(greeting, session, &parties, input);
    GN_CHECK(gn_folder_wire_accept(&other, &parties, greeting) && memcmp(other.key, session->key, 32) == 0);
    GN_CHECK(!gn_folder_wire_accept(&other, &swapped, greeting));
    greeting[input[4] % sizeof greeting] ^= (uint8_t)(input[5] | 1U);
    GN_CHECK(!gn_folder_wire_accept(&other, &parties, greeting));
}

static void check_reply(const struct gn_folder_wire_request *r, const uint8_t *input)
{
    enum gn_folder_wire_status status;
    uint8_t again[GN_FOLDER_WIRE_REPLY];
    if (gn_folder_wire_reply_read(&status, r, input))
        return;
    gn_folder_wire_reply_write(again, status, status == GN_FOLDER_WIRE_OK ? gn_folder_wire_body_len(r) : 0);
    GN_CHECK(memcmp(again, input, sizeof again) == 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    uint8_t input[GN_FOLDER_WIRE_REQUEST + GN_FOLDER_WIRE_REPLY] = {0};
    uint8_t encrypted[GN_FOLDER_WIRE_REQUEST], again[GN_FOLDER_WIRE_REQUEST];
    struct gn_folder_wire_session session, writer, reader;
    struct gn_folder_wire_request r = {0};
    if (size > 0)
        memcpy(input, data, size < sizeof input ? size : sizeof input);
    check_greeting(&session, input);
    /* An encrypted request of zeros is the key stream, with which the input is encrypted as a request. */
    writer = reader = session;
    gn_folder_wire_request_write(encrypted, &session, &r);
    for (size_t i = 0; i < sizeof encrypted; i++)
        encrypted[i] ^= input[i];
    if (gn_folder_wire_request_read(&r, &reader, encrypted))
        return 0;
    gn_folder_wire_request_write(again, &writer, &r);
    GN_CHECK(memcmp(again, encrypted, sizeof again) == 0);
    const size_t len = gn_folder_wire_body_len(&r);
    GN_CHECK(len <= GN_FOLDER_WIRE_BODY_MAX && (len == 0) == (r.op == GN_FOLDER_WIRE_MISMATCH));
    GN_CHECK(r.op != GN_FOLDER_WIRE_DATA || (uint64_t)r.first * GN_FILE_WIRE_LEAF + len <= r.length);
    check_reply(&r, input + GN_FOLDER_WIRE_REQUEST);
    return 0;
}
