/* tests/support/quic_walk_app.h - an application of <ghostnet/quic.h> that is the victim of a walk (quic_walk.h).
 *
 * The module replaces the UDP port and the clock of that interface in the whole program, so only a test that includes
 * this header is linked with the module. The application echoes every stream, and aborts if a callback breaks a promise
 * of the header.
 */
#ifndef GN_TESTS_SUPPORT_QUIC_WALK_APP_H
#define GN_TESTS_SUPPORT_QUIC_WALK_APP_H

#include "tests/support/quic_walk.h"

extern const struct quic_walk_app quic_walk_echo_app;

#endif
