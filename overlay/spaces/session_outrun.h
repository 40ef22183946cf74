/* overlay/spaces/session_outrun.h - tells a receiver that the peer's latest changes have outrun their session.
 *
 * A side that has sent a part of a batch ends with its latest changes. If those grow faster than the line carries them,
 * that side stops, and sends an empty WRITERS frame before GIVEN. The session has then delivered everything from before
 * its start, so it is complete, but its parts of batches need not form a whole state.
 */
#ifndef GN_OVERLAY_SPACES_SESSION_OUTRUN_H
#define GN_OVERLAY_SPACES_SESSION_OUTRUN_H

#include "overlay/spaces/session.h"

bool gn_kv_session_is_peer_outrun(const struct gn_kv_session *s);

#endif
