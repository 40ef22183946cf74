/* transport/http/without/uv_http2.c - stubs for a build without HTTP/2, in which every TCP connection uses HTTP/1.1. */
#include "base/check.h"
#include "transport/http/client/session/session.h"
#include "transport/http/h2/h2.h"

enum gn_h2_guess gn_h2_detect(struct gn_slice first)
{
    return first.len > 0 ? GN_H2_NO : GN_H2_TOO_FEW; /* The HTTP/1.1 parser rejects an HTTP/2 preface. */
}

bool gn_h2_is_upgrade_request(struct gn_h2_settings *out, struct gn_http_headers fields)
{
    (void)out;
    (void)fields;
    return false; /* The upgrade is ignored, and the response uses HTTP/1.1. */
}

enum gn_err gn_h2_new(struct gn_h2 **out, const struct gn_h2_config *config)
{
    (void)config;
    *out = NULL;
    return GN_E_UNSUPPORTED;
}

enum gn_err gn_session_h2(struct gn_session **out, const struct gn_session_config *config)
{
    (void)config;
    *out = NULL;
    return GN_E_UNSUPPORTED;
}

/* ---- No HTTP/2 connection can exist, so these functions never receive one ---- */

void gn_h2_free(struct gn_h2 *h)
{
    GN_CHECK(!h);
}

enum gn_err gn_h2_upgrade(struct gn_h2 *h, const struct gn_exchange_request *request, struct gn_slice settings,
                          uint64_t now_ms)
{
    (void)request;
    (void)settings;
    (void)now_ms;
    GN_CHECK(!h);
    return GN_E_UNSUPPORTED;
}

enum gn_err gn_h2_read(struct gn_h2 *h, struct gn_slice bytes, uint64_t now_ms)
{
    (void)bytes;
    (void)now_ms;
    GN_CHECK(!h);
    return GN_E_UNSUPPORTED;
}

enum gn_err gn_h2_write(struct gn_h2 *h, struct gn_buffer *out, size_t max, uint64_t now_ms)
{
    (void)out;
    (void)max;
    (void)now_ms;
    GN_CHECK(!h);
    return GN_E_UNSUPPORTED;
}

bool gn_h2_is_backed_up(const struct gn_h2 *h)
{
    GN_CHECK(!h);
    return false;
}

bool gn_h2_is_over(const struct gn_h2 *h)
{
    GN_CHECK(!h);
    return true;
}

void gn_h2_drain(struct gn_h2 *h)
{
    GN_CHECK(!h);
}

void gn_h2_sweep(struct gn_h2 *h, uint64_t now_ms, uint64_t body_ms, uint64_t write_ms)
{
    GN_CHECK(!h);
    (void)now_ms;
    (void)body_ms;
    (void)write_ms;
}

size_t gn_h2_streams(const struct gn_h2 *h)
{
    GN_CHECK(!h);
    return 0;
}
