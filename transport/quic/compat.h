/* transport/quic/compat.h - hides the differences between the built-in ngtcp2 1.11 and a system's library, which is
 * version 1.27.1 or later (see cmake/GnQuic.cmake).
 *
 * Each workaround that relies on ngtcp2's internals is limited to the built-in copy, so a system's library is used only
 * through its documented interface. All 1.x versions share one soname, so a program may run with a newer library than
 * it was built with.
 */
#ifndef GN_QUIC_COMPAT_H
#define GN_QUIC_COMPAT_H

#include <ngtcp2/ngtcp2.h>
#include <ngtcp2/ngtcp2_crypto.h>
#include <ngtcp2/ngtcp2_crypto_gnutls.h>

/* True if ngtcp2 and nghttp3 are the built-in copies, which have the changes of transport/quic/patches. */
#ifdef NGTCP2_GHOSTNET_PATCH
#define GN_COMPAT_BUILT_IN 1
#elif NGTCP2_VERSION_NUM >= 0x011b01
#define GN_COMPAT_BUILT_IN 0
#else
#error "These headers belong to an unpatched ngtcp2 before 1.27.1, through which a peer can crash the process."
#endif

/* ngtcp2 closes a connection when a stream has too many gaps. This is the lowest limit of any version, because it also
 * protects the peer, whose ngtcp2 may count the gaps in the acknowledged data. */
#define GN_COMPAT_GAPS_MAX 1000U
/* ngtcp2 remembers 256 gaps in the packet numbers, and discards older packets. A packet that this many others have
 * overtaken is never that old. A sender declares a packet lost after at most 256. */
#define GN_COMPAT_LATE_MAX 500U
/* True if a server must not set no_pmtud; see gn_qpath_begin_read. */
#define GN_COMPAT_SERVER_NEEDS_PMTUD (NGTCP2_VERSION_NUM < 0x010c00)

#if GN_COMPAT_BUILT_IN

/* Keeps ngtcp2's congestion window out of the way of qbbr.h, because ngtcp2 has no interface for an external
 * controller. The window never falls below two packets of max_tx_udp_payload_size, so the largest legal value keeps it
 * at 32 MiB or more. The real packet size is the size of the buffer that each write call gets. This requires
 * no_tx_udp_payload_size_shaping. ngtcp2 does not pace unless ngtcp2_conn_update_pkt_tx_time is called. */
static inline void gn_compat_lift_window(ngtcp2_settings *settings)
{
    settings->cc_algo = NGTCP2_CC_ALGO_RENO;
    settings->max_tx_udp_payload_size = (1U << 24) - 1U;
}

#else

/* Keeps ngtcp2's congestion window out of the way of qbbr.h. The packet size is limited to 65,527 bytes from version
 * 1.17, which is too little to hold Reno's window open. However, BBR with that size starts with a large window, grows
 * quickly and tolerates random loss, so it limits the sender only under heavy loss. ngtcp2 does not pace unless
 * ngtcp2_conn_update_pkt_tx_time is called, and the real packet size is the size of the buffer that each write call
 * gets. */
static inline void gn_compat_lift_window(ngtcp2_settings *settings)
{
    settings->cc_algo = NGTCP2_CC_ALGO_BBR;
    settings->max_tx_udp_payload_size = NGTCP2_MAX_TX_UDP_PAYLOAD_SIZE;
}

#endif

/* Returns how many packets may be in flight. All of them can be lost together, and from version 1.14, ngtcp2 closes the
 * connection if too many frames of a stream wait for retransmission. An eighth is left for retransmitted frames. */
static inline uint64_t gn_compat_packets_in_flight_max(void)
{
    return NGTCP2_VERSION_NUM < 0x010e00 ? UINT32_MAX : 8000U * 7U / 8U;
}

/* From version 1.15, ngtcp2 closes a connection that receives too many useless frames. A cancelled stream or a needless
 * retransmission produces a whole window of those, so the limit must exceed the packets of the largest window. */
static inline void gn_compat_allow_late_frames(ngtcp2_settings *settings)
{
#if NGTCP2_VERSION_NUM >= 0x010f00
    settings->glitch_ratelim_burst = 60000;
    settings->glitch_ratelim_rate = 2000;
#else
    (void)settings;
#endif
}

/* Overwrites ngtcp2's copy of the peer's transport parameter max_udp_payload_size. The handshake must be complete. */
static inline void gn_compat_set_peer_payload_max(ngtcp2_conn *conn, uint64_t size)
{
    union {
        const ngtcp2_transport_params *in;
        ngtcp2_transport_params *out;
    } params = {.in = ngtcp2_conn_get_remote_transport_params(conn)};

    params.out->max_udp_payload_size = size;
}

#endif
