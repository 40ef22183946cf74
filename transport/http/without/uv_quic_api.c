/* transport/http/without/uv_quic_api.c - stubs for a build without QUIC. No endpoint can be created, so the other
 * objects never exist. */
#include <ghostnet/quic.h>

enum gn_err gn_quic_endpoint_new(struct gn_quic_endpoint **out, struct gn_addr *,
                                 const struct gn_quic_endpoint_config *)
{
    *out = NULL;
    return GN_E_UNSUPPORTED;
}

enum gn_err gn_quic_endpoint_set_tls(struct gn_quic_endpoint *, struct gn_tls_cred *)
{
    return GN_E_UNSUPPORTED;
}

void gn_quic_endpoint_close(struct gn_quic_endpoint *, gn_time_us, void (*)(void *), void *)
{
}

enum gn_err gn_quic_connect(struct gn_quic_connection **, struct gn_quic_endpoint *, const char *, uint16_t,
                            const struct gn_addr *, void *)
{
    return GN_E_UNSUPPORTED;
}

void gn_quic_connection_close(struct gn_quic_connection *, uint64_t, const char *)
{
}

void gn_quic_connection_info(const struct gn_quic_connection *, struct gn_quic_connection_info *)
{
}

enum gn_err gn_quic_connection_peer_cert(const struct gn_quic_connection *, struct gn_tls_identity *)
{
    return GN_E_UNSUPPORTED;
}

void *gn_quic_connection_app(const struct gn_quic_connection *)
{
    return NULL;
}

void gn_quic_connection_set_app(struct gn_quic_connection *, void *)
{
}

enum gn_err gn_quic_send_datagram(struct gn_quic_connection *, struct gn_slice)
{
    return GN_E_UNSUPPORTED;
}

enum gn_err gn_quic_stream_open(struct gn_quic_stream **, struct gn_quic_connection *, bool, void *)
{
    return GN_E_UNSUPPORTED;
}

enum gn_err gn_quic_stream_write(struct gn_quic_stream *, struct gn_slice, bool)
{
    return GN_E_UNSUPPORTED;
}

size_t gn_quic_stream_room(const struct gn_quic_stream *)
{
    return 0;
}

void gn_quic_stream_pause(struct gn_quic_stream *, bool)
{
}

void gn_quic_stream_set_urgency(struct gn_quic_stream *, uint32_t)
{
}

void gn_quic_stream_reset(struct gn_quic_stream *, uint64_t)
{
}

void gn_quic_stream_stop(struct gn_quic_stream *, uint64_t)
{
}

void gn_quic_stream_abort(struct gn_quic_stream *, uint64_t)
{
}

uint64_t gn_quic_stream_id(const struct gn_quic_stream *)
{
    return 0;
}

bool gn_quic_stream_is_oneway(const struct gn_quic_stream *)
{
    return false;
}

struct gn_quic_connection *gn_quic_stream_connection(const struct gn_quic_stream *)
{
    return NULL;
}

void *gn_quic_stream_app(const struct gn_quic_stream *)
{
    return NULL;
}

void gn_quic_stream_set_app(struct gn_quic_stream *, void *)
{
}
