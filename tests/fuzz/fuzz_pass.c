/* tests/fuzz/fuzz_pass.c - what strangers show in the place of a pass: nothing but a pass of ours is good. */
#include <string.h>

#include "base/check.h"
#include "rpc/server/auth.h"
#include "rpc/server/session.h"
#include "tests/support/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const char target[] = "/v1/files/x";
    const struct gn_slice text = gn_slice_of(data, size);
    struct gn_auth_secret secret;
    char good[GN_SESSION_MAX];
    gn_auth_secret(&secret, gn_slice_str("a-token-that-nobody-knows"));
    gn_session_make(good, &secret.pass_key, GN_SESSION_SESSION, gn_slice_of(NULL, 0), 1000);
    bool same = size == strlen(good) && memcmp(data, good, size) == 0;
    GN_CHECK((gn_session_check(&secret.pass_key, GN_SESSION_SESSION, gn_slice_of(NULL, 0), text, 0) == GN_OK) == same);
    GN_CHECK(gn_session_check(&secret.pass_key, GN_SESSION_PATH, gn_slice_str(target), text, 0) != GN_OK);

    /* The same bytes as a field of a WebSocket's handshake, and as a query. */
    const struct gn_http_header field = {.name = gn_slice_str("Sec-WebSocket-Protocol"), .value = text};
    const struct gn_exchange_request req = {.method = GN_HTTP_GET,
                                            .path = gn_slice_str(target),
                                            .query = text,
                                            .headers = {&field, 1},
                                            .tunnel = gn_slice_str("websocket")};
    enum gn_auth_verdict verdict = gn_auth_check_right(&req, &secret, 0);
    GN_CHECK(verdict == GN_AUTH_NO_TOKEN || size >= strlen(good));
    return 0;
}
