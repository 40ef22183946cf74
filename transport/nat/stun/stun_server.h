/* transport/nat/stun/stun_server.h - tells strangers under which address this node sees them (RFC 8489 section 12.1).
 *
 * Life: gn_stun_server_init .. fini, caller's memory. Threads: one owner. Purity: pure.
 *
 * Nothing to misuse: an answer is the bare address, at most GN_STUN_GROWTH bytes longer than the question, and one
 * client (gn_addr_client) gets GN_STUN_RATE answers a second after a burst of GN_STUN_BURST. There is one address and
 * one port, so a CHANGE-REQUEST (RFC 5780) is refused with 420.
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
    uint64_t limited; /* not answered, because the client asked too often */
};

/* Borrows alloc until fini. salt: a secret number, see gn_ratelimit_table_salt. */
void gn_stun_server_init(struct gn_stun_server *s, const struct gn_alloc *alloc, uint64_t salt);
void gn_stun_server_fini(struct gn_stun_server *s);
/* Fills `out` with the answer to a datagram from `from`. Returns its length; 0: no answer, because it is no Binding
 * request, or too many came. */
size_t gn_stun_server_answer(struct gn_stun_server *s, uint8_t out[GN_STUN_ANSWER_MAX], const uint8_t *data, size_t len,
                             const struct gn_addr *from, gn_time_us now);

#endif
