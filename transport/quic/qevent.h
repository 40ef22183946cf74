/* transport/quic/qevent.h - converts the pending flags of connections and streams into events. */
#ifndef GN_QUIC_QEVENT_H
#define GN_QUIC_QEVENT_H

#include "transport/quic/state.h"

/* Implements gn_quic_next_event. */
bool gn_qevent_next(struct gn_quic *q, struct gn_quic_event *out);
/* Releases the buffer that holds the data of the previous event. */
void gn_qevent_release(struct gn_quic *q);

#endif
