/* transport/nat/relay/tunnel_proof.c - computes and verifies the response to a tunnel's challenge. */
#include "transport/nat/relay/tunnel_proof.h"

#include <sodium.h>

bool gn_tunnel_proof_respond(uint8_t out[GN_TUNNEL_PROOF_BYTES], const uint8_t net_id[16], struct gn_slice message)
{
    static const uint8_t label[] = "ghostnet tunnel";
    crypto_generichash_state state;

    if (message.len != GN_TUNNEL_PROOF_BYTES || message.data[0] != 0)
        return false;
    out[0] = 0;
    (void)crypto_generichash_init(&state, net_id, 16, GN_TUNNEL_PROOF_BYTES - 1U);
    (void)crypto_generichash_update(&state, label, sizeof label - 1U);
    (void)crypto_generichash_update(&state, message.data, message.len);
    (void)crypto_generichash_final(&state, out + 1, GN_TUNNEL_PROOF_BYTES - 1U);
    return true;
}

bool gn_tunnel_proof_verify(const uint8_t challenge[GN_TUNNEL_PROOF_BYTES], const uint8_t net_id[16],
                            struct gn_slice message)
{
    uint8_t expected[GN_TUNNEL_PROOF_BYTES];

    return message.len == sizeof expected &&
           gn_tunnel_proof_respond(expected, net_id, gn_slice_of(challenge, GN_TUNNEL_PROOF_BYTES)) &&
           sodium_memcmp(expected, message.data, sizeof expected) == 0;
}
