/* transport/quic/qevent.h - converts the pending flags of connections and streams into events. */
#ifndef GN_QUIC_QEVENT_H
#define GN_QUIC_QEVENT_H

#include "transport/quic/state.h"

/* Implements gn_qengine_next_event. */
bool gn_qevent_next(struct gn_qengine *q, struct gn_qengine_event *out);
/* Releases the buffer that holds the data of the previous event. */
void gn_qevent_release(struct gn_qengine *q);

#endif
