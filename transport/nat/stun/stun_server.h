/* transport/nat/stun/stun_server.h - a basic STUN server (RFC 8489 section 12.1).
 *
 * To prevent amplification, a response is at most GN_STUN_GROWTH bytes longer than its request, and each client gets
 * GN_STUN_RATE responses per second after a burst of GN_STUN_BURST. The server has only one address and port, so it
 * rejects a CHANGE-REQUEST (RFC 5780) with error 420.
 */
#ifndef GN_TRANSPORT_NAT_STUN_STUN_SERVER_H
#define GN_TRANSPORT_NAT_STUN_STUN_SERVER_H

#include "base/addr.h"
#include "base/ratelimit.h"

#define GN_STUN_GROWTH 24U
#define GN_STUN_RATE 5U
#define GN_STUN_BURST 20U
#define GN_STUN_ANSWER_MAX 64U

struct gn_stun_server {
    struct gn_ratelimit_table asked;
    uint64_t answered;
    uint64_t limited; /* Requests that were dropped because of the rate limit. */
};

/* Initializes the server, which borrows `alloc`. `salt` is a secret for gn_ratelimit_table_salt. */
void gn_stun_server_init(struct gn_stun_server *s, const struct gn_alloc *alloc, uint64_t salt);
void gn_stun_server_fini(struct gn_stun_server *s);
/* Writes the response to `out` and returns its length. Returns 0 if the datagram is not a Binding request or the
 * client exceeds the rate limit. */
size_t gn_stun_server_answer(struct gn_stun_server *s, uint8_t out[GN_STUN_ANSWER_MAX], const uint8_t *data, size_t len,
                             const struct gn_addr *from, gn_time_us now);

#endif
