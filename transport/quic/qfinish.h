/* transport/quic/qfinish.h - decides when a connection may close without losing the data of its finished streams. */
#ifndef GN_QUIC_QFINISH_H
#define GN_QUIC_QFINISH_H

#include "transport/quic/state.h"

/* Creates link->finish, or shortens its deadline. Returns false if memory is exhausted. */
bool gn_qfinish_begin(struct gn_qengine_link *link, uint64_t app_error, const char *reason, gn_time_us deadline);
/* Returns when gn_qfinish_is_due must be called again at the latest. */
gn_time_us gn_qfinish_deadline(const struct gn_qengine_link *link);
/* Returns true if the connection must close now, and sets `*err` to the error of its CLOSED event. Call this function
 * after each attempt to send. */
bool gn_qfinish_is_due(struct gn_qengine_link *link, enum gn_err *err);
/* Returns true if a finished stream has bytes that the peer has neither acknowledged nor refused, or an unsent FIN. */
bool gn_qfinish_owes_data(const struct gn_qengine_link *link);

#endif
