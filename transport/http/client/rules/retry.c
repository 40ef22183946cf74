/* transport/http/client/rules/retry.c - decides which requests may be retried. */
#include "transport/http/client/rules/retry.h"

#include "base/check.h"
#include "transport/http/date.h"

#define WAIT_MAX_S (UINT64_C(365) * 86400)

bool gn_retry_is_idempotent(struct gn_slice method, struct gn_http_headers headers)
{
    static const char *const methods[] = {"GET", "HEAD", "OPTIONS", "TRACE", "PUT", "DELETE"};
    for (size_t i = 0; i < GN_ARRAY_LEN(methods); i++)
        if (gn_http_slice_is(method, methods[i]))
            return true;
    return gn_http_headers_find(headers, "idempotency-key") != NULL;
}

bool gn_retry_is_retryable_status(unsigned status)
{
    return status == 429 || status == 502 || status == 503 || status == 504;
}

bool gn_retry_is_transient(enum gn_err err)
{
    return err == GN_E_CLOSED || err == GN_E_UNREACHABLE || err == GN_E_REFUSED || err == GN_E_DESCRIPTORS;
}

gn_time_us gn_retry_after(struct gn_http_headers headers, gn_wall_s now)
{
    struct gn_slice value;
    uint64_t seconds;
    gn_wall_s then;
    if (gn_http_headers_one(&value, headers, "retry-after"))
        return 0;
    if (gn_http_number(&seconds, value)) {
        if (gn_date_parse(&then, value) || then <= now)
            return 0;
        seconds = then - now;
    }
    return GN_SECONDS(seconds < WAIT_MAX_S ? seconds : WAIT_MAX_S);
}
