/* transport/quic/deprecated.c - released functions that the product no longer calls. */
#include "transport/quic/qreceive.h"
#include "transport/quic/quic.h"
#include "transport/quic/state.h"

bool gn_quic_claims(const struct gn_quic *q, const uint8_t *data, size_t len)
{
    return gn_qreceive_claims(q, data, len);
}

uint32_t gn_quic_conns(const struct gn_quic *q)
{
    return q->live;
}
