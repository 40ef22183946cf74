/* transport/quic/qtimer.h - schedules each connection's single timer in the endpoint's heap. */
#ifndef GN_QUIC_QTIMER_H
#define GN_QUIC_QTIMER_H

#include "transport/quic/state.h"

void gn_qtimer_set(struct gn_qengine_link *link, gn_time_us deadline);
void gn_qtimer_stop(struct gn_qengine_link *link);
/* Wakes the connection at `until`, when the bandwidth budget allows its streams to send and receive again. */
void gn_qtimer_hold(struct gn_qengine_link *link, gn_time_us until);
/* Sets the timer to the earliest deadline of ngtcp2, the bandwidth budget and the pacer. */
void gn_qtimer_rearm(struct gn_qengine_link *link);

#endif
