/* tests/fuzz/fuzz_relay.c - frames of relays and tunnels, records of ways, and probes: what is accepted is what would
 * be written. */
#include <string.h>

#include "base/check.h"
#include "tests/support/fuzz.h"
#include "tests/support/fuzz_seeds.h"
#include "transport/nat/candidates.h"
#include "transport/nat/punch.h"
#include "transport/nat/relay/relay_wire.h"
#include "transport/nat/relay/tunnel.h"
#include "transport/nat/relay/tunnel_proof.h"

static void check_frames(struct gn_slice data)
{
    struct gn_relay_reader reader = {.len = 0};
    struct gn_relay_frame f, again;
    uint8_t bytes[GN_RELAY_FRAME_MAX];

    while (gn_relay_frame_read(&reader, &f, &data) == GN_OK) {
        struct gn_relay_reader second = {.len = 0};
        struct gn_slice written = gn_slice_of(bytes, gn_relay_frame_write(bytes, &f));
        GN_CHECK(gn_relay_frame_read(&second, &again, &written) == GN_OK);
        GN_CHECK(memcmp(&f, &again, sizeof f) == 0);
    }
}

static void check_ways(struct gn_slice data)
{
    struct gn_nat_candidates ways, again;
    uint8_t bytes[GN_NAT_CANDIDATES_BYTES_MAX];

    if (gn_nat_candidates_decode(&ways, data))
        return;
    for (size_t i = 0; i < ways.addrs_len; i++)
        GN_CHECK(gn_addr_is_usable(&ways.addrs[i]));
    GN_CHECK(gn_nat_candidates_decode(&again, gn_slice_of(bytes, gn_nat_candidates_encode(bytes, &ways))) == GN_OK);
    GN_CHECK(memcmp(&ways, &again, sizeof ways) == 0);
}

static void check_probe(struct gn_slice data)
{
    static const uint8_t secret[GN_PUNCH_SECRET] = {1};
    const struct gn_addr from = {.family = GN_ADDR_V4, .ip = {9, 9, 9, 9}, .port = 9};
    struct gn_punch_packet answer;
    struct gn_punch punch;
    struct gn_rng rng;

    if (data.len < GN_PUNCH_BYTES)
        return;
    gn_rng_init_test(&rng, 1, 1);
    gn_punch_begin(&punch, secret, true, &rng, 0);
    GN_CHECK(!gn_punch_receive(&punch, &answer, &from, data.data, 0) && punch.targets_len == 0);
}

static void check_tunnel(struct gn_slice data)
{
    static const uint8_t net_id[16] = {1};
    uint8_t header[GN_TUNNEL_HEADER_MAX], proof[GN_TUNNEL_PROOF_BYTES];
    struct gn_slice datagram;
    struct gn_addr addr;

    if (gn_tunnel_proof_respond(proof, net_id, data))
        GN_CHECK(gn_tunnel_proof_verify(data.data, net_id, gn_slice_of(proof, sizeof proof)));
    if (gn_tunnel_read(&addr, &datagram, data))
        return;
    const size_t len = 1U + data.data[0];
    GN_CHECK(len + datagram.len == data.len && datagram.data == data.data + len);
    /* An IPv4-mapped address is read as IPv4, and is therefore written in fewer bytes. */
    const bool is_mapped = addr.family == GN_ADDR_V4 && len == GN_TUNNEL_HEADER_MAX;
    GN_CHECK(gn_tunnel_header(header, &addr) == (is_mapped ? len - 12U : len));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    check_frames(gn_slice_of(data, size));
    check_ways(gn_slice_of(data, size));
    check_probe(gn_slice_of(data, size));
    check_tunnel(gn_slice_of(data, size));
    return 0;
}

int LLVMFuzzerInitialize(int *argc, char ***argv)
{
    const struct gn_addr addr = {.family = GN_ADDR_V4, .ip = {9, 9, 9, 9}, .port = 9};
    const struct gn_nat_candidates ways = {
        .addrs = {addr}, .addrs_len = 1, .seen = {addr}, .seen_len = 1, .search = true};
    uint8_t bytes[GN_RELAY_FRAME_MAX + GN_NAT_CANDIDATES_BYTES_MAX] = {0};

    (void)argc, (void)argv;
    for (uint8_t type = GN_RELAY_RESERVE; type <= GN_RELAY_ADDRESS; type++) {
        fuzz_seed_put(bytes, gn_relay_frame_write(bytes, &(struct gn_relay_frame){.type = type, .addr = addr}));
        fuzz_seed_end();
    }
    fuzz_seed_put(bytes, gn_nat_candidates_encode(bytes, &ways));
    fuzz_seed_end();
    fuzz_seed_put(bytes, gn_tunnel_header(bytes, &addr));
    fuzz_seed_put(bytes, GN_PUNCH_BYTES);
    fuzz_seed_end();
    return 0;
}
