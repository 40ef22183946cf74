/* transport/quic/qsend.h - builds batches of outgoing packets, serving connections in round-robin order. */
#ifndef GN_QUIC_QSEND_H
#define GN_QUIC_QSEND_H

#include "transport/quic/state.h"

/* Implements gn_qengine_send. */
bool gn_qsend_train(struct gn_qengine *q, struct gn_udp_train *out, uint8_t *buf, size_t cap, gn_time_us now);

#endif
