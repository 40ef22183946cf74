/* transport/nat/relay/tunnel_proof.h - the challenge with which a tunnel's client proves the network key.
 *
 * The query that opens a tunnel may have been recorded. A response to the exit's random challenge is valid for only one
 * tunnel. Both messages start with a zero byte, so neither is a datagram.
 */
#ifndef GN_TRANSPORT_NAT_RELAY_TUNNEL_PROOF_H
#define GN_TRANSPORT_NAT_RELAY_TUNNEL_PROOF_H

#include <stdint.h>

#include "base/slice.h"

#define GN_TUNNEL_PROOF_BYTES 33U /* The size of a challenge and of a response, including the zero byte. */

/* Writes the response to `message`. Returns false if the message is not a challenge. */
bool gn_tunnel_proof_respond(uint8_t out[GN_TUNNEL_PROOF_BYTES], const uint8_t net_id[16], struct gn_slice message);
/* Returns true if `message` is the response to `challenge`. */
bool gn_tunnel_proof_verify(const uint8_t challenge[GN_TUNNEL_PROOF_BYTES], const uint8_t net_id[16],
                            struct gn_slice message);

#endif
