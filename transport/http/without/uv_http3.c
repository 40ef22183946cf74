/* transport/http/without/uv_http3.c - stubs for a build without HTTP/3. The server cannot listen for QUIC, and the
 * client ignores Alt-Svc. */
#include "base/check.h"
#include "transport/http/client/uv_http_state.h"
#include "transport/http/server/uv_http_quic.h"

/* ---- Server: b->quics is always empty ---- */

enum gn_err gn_uv_http_quic_open(struct gn_uv_http_base *b, struct gn_addr *bound, const struct gn_addr *addr)
{
    (void)b;
    (void)bound;
    (void)addr;
    return GN_E_UNSUPPORTED;
}

struct gn_uv_http_quic *gn_uv_http_quic_of(struct gn_list_node *node)
{
    GN_CHECK(!node);
    return NULL;
}

void gn_uv_http_quic_drain(struct gn_uv_http_quic *q)
{
    GN_CHECK(!q);
}

void gn_uv_http_quic_sweep(struct gn_uv_http_quic *q, uint64_t now_ms, bool force)
{
    GN_CHECK(!q);
    (void)now_ms;
    (void)force;
}

void gn_uv_http_quic_set_tls(struct gn_uv_http_quic *q, struct gn_tls_cred *cred)
{
    GN_CHECK(!q);
    (void)cred;
}

size_t gn_uv_http_quic_conns(const struct gn_uv_http_quic *q)
{
    GN_CHECK(!q);
    return 0;
}

/* ---- Client: no link uses QUIC ---- */

bool gn_http_quic_is_wanted(const struct gn_http_origin *o)
{
    (void)o;
    return false;
}

void gn_http_quic_learn(struct gn_http_origin *o, struct gn_http_headers headers)
{
    (void)o;
    (void)headers;
}

void gn_http_quic_drop(struct gn_http_origin *o)
{
    (void)o;
}

void gn_http_quic_failed(struct gn_http_origin *o)
{
    (void)o;
}

void gn_http_quic_close(struct gn_http_client *c)
{
    (void)c;
}

enum gn_err gn_http_quic_link(struct gn_http_origin *o, gn_http_link_event_fn *on_link)
{
    (void)o;
    (void)on_link;
    return GN_E_UNSUPPORTED;
}
