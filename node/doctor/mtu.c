#include "node/doctor/mtu.h"

#include "node/host/host.h"
#include "node/system/checks.h"
#include "overlay/overlay.h"
#include "transport/quic/qmtu.h"
#include "transport/udp/os_udp.h"

#define PEERS_MAX 32U

static size_t required_mtu(const struct gn_addr *addr)
{
    return GN_QMTU_MIN + (addr->family == GN_ADDR_V6 ? 48U : 28U); /* Add the size of the IP and UDP headers. */
}

void gn_api_check_mtu(struct gn_host *host, struct gn_machine_report *r)
{
    static const char advice[] = "raise the MTU of the interface, VPN or tunnel on that path to at least 1280";
    struct gn_peer_info peers[PEERS_MAX];
    struct gn_host_counters counters;
    char text[GN_ADDR_TEXT_MAX];
    const size_t known = gn_overlay_peers(gn_host_overlay(host), peers, PEERS_MAX);

    for (size_t i = 0; i < known && i < PEERS_MAX; i++) {
        const struct gn_addr *addr = &peers[i].contact.addr;
        const size_t mtu = gn_os_udp_path_mtu(addr);

        if (mtu > 0 && mtu < required_mtu(addr)) {
            gn_addr_print(text, addr);
            gn_machine_say(r, "mtu", "fail", advice,
                           "the path to %s has an MTU of %zu bytes, but QUIC requires %zu, so transfers cannot use it",
                           text, mtu, required_mtu(addr));
            return;
        }
    }
    /* If ICMP is blocked, the kernel does not learn the path MTU. Small datagrams then arrive, but handshakes fail. */
    gn_host_counters(host, &counters);
    if (known > 0 && counters.quic.handshakes_timed_out > 0 && counters.quic.handshakes_done == 0)
        gn_machine_say(r, "mtu", "warn", advice,
                       "peers have answered small datagrams, but no QUIC handshake has succeeded. If those peers are "
                       "still running, the path may drop UDP payloads of %u bytes",
                       GN_QMTU_MIN);
}
