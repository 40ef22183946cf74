/* transport/quic/compat.h - hides the differences between the versions of ngtcp2, from 0.12 (Debian 12) onwards.
 *
 * All other code uses the names of 1.x. A difference that a macro cannot hide gets a gn_compat function here. Each
 * workaround that relies on ngtcp2's internals is limited to the versions that need it, so a newer version is used only
 * through its documented interface. All 1.x versions share one soname, so a program that uses the system's library
 * may run with a newer one than it was built with.
 */
#ifndef GN_QUIC_COMPAT_H
#define GN_QUIC_COMPAT_H

#include <ngtcp2/ngtcp2.h>
#include <ngtcp2/ngtcp2_crypto.h>
#include <ngtcp2/ngtcp2_crypto_gnutls.h>

#include "base/slice.h"

/* True if ngtcp2 and nghttp3 are the built-in copies, which have the changes of transport/quic/patches. */
#ifdef NGTCP2_GHOSTNET_PATCH
#define GN_COMPAT_BUILT_IN 1
#else
#define GN_COMPAT_BUILT_IN 0
#endif

/* ngtcp2 closes a connection when a stream has this many gaps. Some versions allow more. This is the lowest limit, and
 * also protects the sender, which counts the gaps in the acknowledged data from version 1.14. */
#define GN_COMPAT_GAPS_MAX 1000U
/* ngtcp2 remembers 256 gaps in the packet numbers, and discards older packets. A packet that this many others have
 * overtaken is never that old. A sender declares a packet lost after at most 256. */
#define GN_COMPAT_LATE_MAX 500U
/* True if ngtcp2 aborts when a peer repeats a connection id that is already being retired. */
#define GN_COMPAT_RETIRES_TWICE (NGTCP2_VERSION_NUM < 0x010400)
/* True if ngtcp2 reports a path as valid before its second validation; see follow_fallback. */
#define GN_COMPAT_REPORTS_PATH_EARLY (NGTCP2_VERSION_NUM < 0x010000)
/* True if a server must not set no_pmtud; see gn_qpath_begin_read. */
#define GN_COMPAT_SERVER_NEEDS_PMTUD (NGTCP2_VERSION_NUM < 0x010c00)

#if NGTCP2_VERSION_NUM < 0x010000

#define ngtcp2_ccerr ngtcp2_connection_close_error
#define NGTCP2_CCERR_TYPE_TRANSPORT NGTCP2_CONNECTION_CLOSE_ERROR_CODE_TYPE_TRANSPORT
#define NGTCP2_CCERR_TYPE_APPLICATION NGTCP2_CONNECTION_CLOSE_ERROR_CODE_TYPE_APPLICATION
#define ngtcp2_ccerr_default ngtcp2_connection_close_error_default
#define ngtcp2_ccerr_set_liberr ngtcp2_connection_close_error_set_transport_error_liberr
#define ngtcp2_ccerr_set_tls_alert ngtcp2_connection_close_error_set_transport_error_tls_alert
#define ngtcp2_ccerr_set_application_error ngtcp2_connection_close_error_set_application_error
#define ngtcp2_encryption_level ngtcp2_crypto_level
#define NGTCP2_ENCRYPTION_LEVEL_INITIAL NGTCP2_CRYPTO_LEVEL_INITIAL
#define ngtcp2_conn_info ngtcp2_conn_stat
#define ngtcp2_conn_get_conn_info ngtcp2_conn_get_conn_stat
#define ngtcp2_conn_shutdown_stream_write(conn, flags, stream, code) \
    (ngtcp2_conn_shutdown_stream_write)((conn), (stream), (code))
#define ngtcp2_conn_shutdown_stream_read(conn, flags, stream, code) \
    (ngtcp2_conn_shutdown_stream_read)((conn), (stream), (code))
/* The type of a connection id's state in the dcid_status callback, and the parameters of path_validation. */
#define GN_COMPAT_CID_STATUS int
#define GN_COMPAT_PATH_VALIDATION \
    ngtcp2_conn *conn, uint32_t flags, const ngtcp2_path *path, ngtcp2_path_validation_result result, void *user

static inline ngtcp2_ccerr gn_compat_peer_error(ngtcp2_conn *conn)
{
    ngtcp2_ccerr out;

    ngtcp2_conn_get_connection_close_error(conn, &out);
    return out;
}

static inline struct gn_slice gn_compat_token(const ngtcp2_pkt_hd *hd)
{
    return gn_slice_of(hd->token.base, hd->token.len);
}

static inline void gn_compat_set_retry_token(ngtcp2_settings *settings, const ngtcp2_pkt_hd *hd)
{
    settings->token = hd->token;
}

static inline void gn_compat_set_original_dcid(ngtcp2_transport_params *params, const ngtcp2_cid *original)
{
    params->original_dcid = *original;
}

static inline void gn_compat_set_qlog(ngtcp2_settings *settings, ngtcp2_qlog_write write)
{
    settings->qlog.write = write;
}

/* Disables the transport parameter grease_quic_bit, which ngtcp2 0.12 always offers. It lets the peer clear QUIC's
 * fixed bit, and the shared UDP port drops such packets (RFC 9443 section 3). The transport parameters are encoded
 * later, during the TLS handshake, so the change still takes effect. */
static inline void gn_compat_no_grease(ngtcp2_conn *conn)
{
    union {
        const ngtcp2_transport_params *in;
        ngtcp2_transport_params *out;
    } params = {.in = ngtcp2_conn_get_local_transport_params(conn)};

    params.out->grease_quic_bit = 0;
}

/* Updates ngtcp2's pacer after a batch of packets. Before the first round-trip sample, ngtcp2 0.12 assumes 333 ms
 * and keeps the resulting pause, which delays a loopback connection by 140 ms. The first window is therefore not
 * paced (RFC 9002 section 7.7). */
static inline void gn_compat_pace(ngtcp2_conn *conn, ngtcp2_tstamp ts)
{
    ngtcp2_conn_stat stat;

    ngtcp2_conn_get_conn_stat(conn, &stat);
    if (stat.pacing_rate > 0 || stat.first_rtt_sample_ts != UINT64_MAX) {
        ngtcp2_conn_update_pkt_tx_time(conn, ts);
    }
}

/* Returns true if a write has failed only because a server's second validation of a path has timed out. That validation
 * has a single attempt, so one lost packet is enough. The connection is intact, and can write again as soon as a packet
 * arrives on another path. Later versions return to the previous path by themselves. */
static inline bool gn_compat_lost_path(ngtcp2_ssize rv)
{
    return rv == NGTCP2_ERR_NO_VIABLE_PATH;
}

#else

#define GN_COMPAT_CID_STATUS ngtcp2_connection_id_status_type
#define GN_COMPAT_PATH_VALIDATION \
    ngtcp2_conn *conn, uint32_t flags, const ngtcp2_path *path, const ngtcp2_path *old_path __attribute__((unused)), \
        ngtcp2_path_validation_result result, void *user

static inline ngtcp2_ccerr gn_compat_peer_error(ngtcp2_conn *conn)
{
    return *ngtcp2_conn_get_ccerr(conn);
}

static inline struct gn_slice gn_compat_token(const ngtcp2_pkt_hd *hd)
{
    return gn_slice_of(hd->token, hd->tokenlen);
}

static inline void gn_compat_set_retry_token(ngtcp2_settings *settings, const ngtcp2_pkt_hd *hd)
{
    settings->token = hd->token;
    settings->tokenlen = hd->tokenlen;
    settings->token_type = NGTCP2_TOKEN_TYPE_RETRY;
}

static inline void gn_compat_set_original_dcid(ngtcp2_transport_params *params, const ngtcp2_cid *original)
{
    params->original_dcid = *original;
    params->original_dcid_present = 1;
}

static inline void gn_compat_set_qlog(ngtcp2_settings *settings, ngtcp2_qlog_write write)
{
    settings->qlog_write = write;
}

static inline void gn_compat_no_grease(ngtcp2_conn *conn)
{
    (void)conn; /* ngtcp2 1.x does not offer grease_quic_bit by default, so there is nothing to disable. */
}

static inline void gn_compat_pace(ngtcp2_conn *conn, ngtcp2_tstamp ts)
{
    ngtcp2_conn_update_pkt_tx_time(conn, ts);
}

static inline bool gn_compat_lost_path(ngtcp2_ssize rv)
{
    (void)rv;
    return false;
}

#endif

#if NGTCP2_VERSION_NUM < 0x010000 || GN_COMPAT_BUILT_IN

/* Keeps ngtcp2's congestion window out of the way of qbbr.h, because ngtcp2 has no interface for an external
 * controller. The window never falls below two packets of max_tx_udp_payload_size, so the largest legal value keeps it
 * at 32 MiB or more. The real packet size is the size of the buffer that each write call gets. This requires
 * no_tx_udp_payload_size_shaping. ngtcp2 does not pace unless gn_compat_pace is called. */
static inline void gn_compat_lift_window(ngtcp2_settings *settings)
{
    settings->cc_algo = NGTCP2_CC_ALGO_RENO;
    settings->max_tx_udp_payload_size = (1U << 24) - 1U;
}

#else

/* Keeps ngtcp2's congestion window out of the way of qbbr.h. The packet size is limited to 65,527 bytes from version
 * 1.17, which is too little to hold Reno's window open. However, BBR with that size starts with a large window, grows
 * quickly and tolerates random loss, so it limits the sender only under heavy loss. ngtcp2 does not pace unless
 * gn_compat_pace is called, and the real packet size is the size of the buffer that each write call gets. */
static inline void gn_compat_lift_window(ngtcp2_settings *settings)
{
    settings->cc_algo = NGTCP2_CC_ALGO_BBR;
#ifdef NGTCP2_MAX_TX_UDP_PAYLOAD_SIZE
    settings->max_tx_udp_payload_size = NGTCP2_MAX_TX_UDP_PAYLOAD_SIZE;
#else
    settings->max_tx_udp_payload_size = NGTCP2_DEFAULT_MAX_RECV_UDP_PAYLOAD_SIZE;
#endif
}

#endif

/* Returns how many packets may be in flight. All of them can be lost together, and from version 1.14, ngtcp2 closes the
 * connection if too many frames of a stream wait for retransmission. An eighth is left for retransmitted frames. */
static inline uint64_t gn_compat_packets_in_flight_max(void)
{
    const int version = ngtcp2_version(0)->version_num;

    return version < 0x010e00 ? UINT32_MAX : (version < 0x011400 ? 1000U : 8000U) * 7U / 8U;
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
