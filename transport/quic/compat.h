/* transport/quic/compat.h - gives ngtcp2 0.12 (Debian 12) the interface of ngtcp2 1.x (Debian 13).
 *
 * All other code uses the names of 1.x. A difference that a macro cannot hide gets a gn_compat function here.
 */
#ifndef GN_QUIC_COMPAT_H
#define GN_QUIC_COMPAT_H

#include <ngtcp2/ngtcp2.h>
#include <ngtcp2/ngtcp2_crypto.h>
#include <ngtcp2/ngtcp2_crypto_gnutls.h>

#include "base/slice.h"

#if NGTCP2_VERSION_NUM < 0x010000

#define ngtcp2_ccerr ngtcp2_connection_close_error
#define NGTCP2_CCERR_TYPE_TRANSPORT NGTCP2_CONNECTION_CLOSE_ERROR_CODE_TYPE_TRANSPORT
#define NGTCP2_CCERR_TYPE_APPLICATION NGTCP2_CONNECTION_CLOSE_ERROR_CODE_TYPE_APPLICATION
#define ngtcp2_ccerr_default ngtcp2_connection_close_error_default
#define ngtcp2_ccerr_set_liberr ngtcp2_connection_close_error_set_transport_error_liberr
#define ngtcp2_ccerr_set_tls_alert ngtcp2_connection_close_error_set_transport_error_tls_alert
#define ngtcp2_ccerr_set_application_error ngtcp2_connection_close_error_set_application_error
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

#endif

/* Overwrites ngtcp2's copy of the peer's transport parameter max_udp_payload_size. The handshake must be complete. */
static inline void gn_compat_set_peer_payload_max(ngtcp2_conn *conn, uint64_t size)
{
    union {
        const ngtcp2_transport_params *in;
        ngtcp2_transport_params *out;
    } params = {.in = ngtcp2_conn_get_remote_transport_params(conn)};

    params.out->max_udp_payload_size = size;
}

/* ngtcp2 has no interface for an external congestion controller. However, its window never falls below two packets of
 * max_tx_udp_payload_size, so the largest legal value keeps the window at 32 MiB or more. The real packet size is the
 * size of the buffer that each write call gets. This requires no_tx_udp_payload_size_shaping, and holds in 0.12 and in
 * 1.11. ngtcp2 does not pace unless gn_compat_pace is called. */
static inline void gn_compat_lift_window(ngtcp2_settings *settings)
{
    settings->cc_algo = NGTCP2_CC_ALGO_RENO;
    settings->max_tx_udp_payload_size = (1U << 24) - 1U;
}

#endif
