/* transport/udp/os_udp.h - a non-blocking UDP socket with batching, segmentation offload and packet info.
 *
 * The caller owns the struct, and only one thread may use it at a time. Offload is detected when the socket is
 * opened. If it fails later (EIO, EINVAL), it is disabled for this socket and the datagrams are resent individually.
 * Datagrams have the Don't Fragment bit and ignore the kernel's path MTU estimate (IP_PMTUDISC_PROBE), because QUIC
 * discovers the path MTU itself (RFC 9000 section 14).
 */
#ifndef GN_UDP_OS_UDP_H
#define GN_UDP_OS_UDP_H

#include <stddef.h>
#include <stdint.h>

#include "base/addr.h"
#include "base/err.h"
#include "transport/udp/packet.h"

struct mmsghdr;

/* Replacements for sendmmsg(2) and recvmmsg(2), with the same results and errno values. Tests use them to inject
 * failures. */
struct gn_os_udp_calls {
    int (*sendmmsg)(void *ctx, int fd, struct mmsghdr *messages, unsigned count, int flags);
    int (*recvmmsg)(void *ctx, int fd, struct mmsghdr *messages, unsigned count, int flags);
    void *ctx;
};

struct gn_os_udp_counters {
    uint64_t packets_in, bytes_in, calls_in;
    uint64_t packets_out, bytes_out, calls_out;
    uint64_t coalesced_in;     /* Received messages that contained several datagrams (GRO). */
    uint64_t truncated_in;     /* Datagrams that were dropped because they exceeded the receive buffer. */
    uint64_t refused;          /* ECONNREFUSED and other errors that ICMP reported for earlier datagrams. */
    uint64_t again;            /* Sends that were postponed because the kernel's buffer was full (EAGAIN). */
    uint64_t too_big;          /* Sends that were dropped because they exceeded the MTU (EMSGSIZE). */
    uint64_t not_permitted;    /* Sends that a local firewall rejected (EPERM, EACCES). */
    uint64_t unreachable;      /* Sends that were dropped because there was no route or source address. */
    uint64_t other_errors;     /* Sends that were dropped for any other error, including ENOBUFS. */
    uint64_t dropped_full;     /* Datagrams that were dropped because the backlog was full. */
    uint64_t gso_fallbacks;    /* Number of times that segmentation offload was disabled. */
    uint64_t source_fallbacks; /* Sends that were repeated because their source address was no longer usable. */
};

struct gn_os_udp {
    int fd; /* The descriptor, or -1 if the socket is closed. */
    bool gso, gro;
    struct gn_addr bound;                /* The bound address, including the port that the kernel chose. */
    const struct gn_os_udp_calls *calls; /* The system calls in use, never NULL. */
    struct gn_os_udp_counters counters;
};

struct gn_os_udp_options {
    bool no_gso, no_gro;
    bool share_port; /* If true, other sockets of this user may bind the same port (SO_REUSEPORT). */
    const struct gn_os_udp_calls *calls; /* Borrowed replacement calls, or NULL for the real system calls. */
};

/* Opens a socket with large kernel buffers and binds it to `addr`. An IPv6 socket handles only IPv6. On failure,
 * sets s->fd to -1 and returns one of the errors listed for gn_uv_udp_open. */
GN_MUST_CHECK enum gn_err gn_os_udp_open(struct gn_os_udp *s, const struct gn_addr *addr,
                                         const struct gn_os_udp_options *options);
void gn_os_udp_close(struct gn_os_udp *s); /* Closes the socket. A second call does nothing. */

/* Size of the receive buffer. It holds 8 messages with receive offload (GRO), or 32 without it. */
#define GN_OS_UDP_RECV_BYTES ((size_t)512 * 1024)
#define GN_OS_UDP_SEND_BATCH 64U /* Maximum number of messages per sendmmsg call. */

/* Receives one batch into `buf`, which has GN_OS_UDP_RECV_BYTES, and passes each datagram to `receive`. If the
 * callback closes the socket, it must return false, and `s` is not used again. Sets `*more` if more datagrams may be
 * waiting. Returns GN_E_AGAIN if none were waiting, and GN_E_SYSTEM if the socket is broken. ICMP errors are only
 * counted. */
GN_MUST_CHECK enum gn_err gn_os_udp_receive(struct gn_os_udp *s, bool *more, uint8_t *buf,
                                            bool (*receive)(void *data, const struct gn_udp_packet *packet),
                                            void *data);

/* A batch of datagrams that is waiting to be sent. */
struct gn_os_udp_out {
    struct gn_udp_train train;
    const uint8_t *data; /* The borrowed bytes of the batch. */
    /* True if the kernel should choose the source address. gn_os_udp_send sets this after the requested source
     * address was rejected. */
    bool no_source;
};

/* Sends `count` batches in order, and returns how many were sent or dropped after a counted error. A result below
 * `count` means that the kernel's buffer is full, so send the rest when the socket is writable. In a partly sent
 * batch, the data pointer and length are advanced. */
size_t gn_os_udp_send(struct gn_os_udp *s, struct gn_os_udp_out *trains, size_t count);

/* Sends one datagram immediately and ignores errors. `ttl` is the IP hop limit, or 0 for the default. If the local
 * address `from` is NULL or no longer assigned, the kernel chooses one. */
void gn_os_udp_send_now(const struct gn_os_udp *s, const struct gn_addr *to, const struct gn_addr *from, uint8_t ttl,
                        const uint8_t *data, size_t len);

/* Returns the IP MTU that the kernel knows for the path to `to`, from the route, the interface or ICMP. It sends
 * nothing. Returns 0 if there is no route. */
size_t gn_os_udp_path_mtu(const struct gn_addr *to);
/* Returns the largest UDP payload of the loopback device (its MTU minus 48), or 0 if it is unknown. */
size_t gn_os_udp_loopback_payload(void);

/* Adds each counter of `b` to the same counter of `a`. */
void gn_os_udp_counters_add(struct gn_os_udp_counters *a, const struct gn_os_udp_counters *b);

#endif
