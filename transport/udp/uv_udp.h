/* transport/udp/uv_udp.h - a node's UDP port on a libuv event loop, with one socket per address family.
 *
 * All functions must be called on the event loop's thread. The ports of one loop share the buffers of a pool, which
 * must outlive them.
 *
 * Datagrams are received with recvmmsg and UDP_GRO, and delivered one at a time. Outgoing datagrams are staged in
 * the pool's buffer. They are sent with sendmmsg and UDP_SEGMENT just before the loop sleeps, when the buffer is
 * full, or by gn_uv_udp_flush. If the kernel's buffer is full, they wait in a bounded backlog. Beyond that they are
 * dropped and counted.
 *
 * On a socket that is bound to a wildcard address, a datagram without a source address is sent from the address that
 * its recipient contacted within the last 30 s. Otherwise the kernel chooses.
 */
#ifndef GN_UDP_UV_UDP_H
#define GN_UDP_UV_UDP_H

#include <stddef.h>
#include <stdint.h>
#include <uv.h>

#include "base/alloc.h"
#include "base/err.h"
#include "base/log.h"
#include "transport/udp/os_udp.h"
#include "transport/udp/packet.h"

struct gn_uv_udp_pool;
struct gn_uv_udp;

/* Creates the buffers that all ports of `loop` share (about 0.8 MB). The caller frees them with
 * gn_uv_udp_pool_close. Returns GN_E_NO_MEMORY on failure. */
GN_MUST_CHECK enum gn_err gn_uv_udp_pool_new(struct gn_uv_udp_pool **out, uv_loop_t *loop,
                                             const struct gn_alloc *alloc);
/* Returns unused buffer pages to the system and keeps the queued datagrams. It must not be called from a port's
 * callback. */
void gn_uv_udp_pool_trim(struct gn_uv_udp_pool *pool);
/* Frees the pool asynchronously. All its ports must be closed first. `pool` may be NULL. */
void gn_uv_udp_pool_close(struct gn_uv_udp_pool *pool);

/* Drops datagrams without an error, as a broken network would. The callbacks must not call into the pool. */
struct gn_uv_udp_filter {
    /* Called after a socket was bound, and before a socket is closed. */
    void (*on_port)(void *data, const struct gn_addr *bound, bool is_open);
    /* Returns false to drop a datagram that a socket is about to send to `remote`, or has received from there. */
    bool (*allows)(void *data, const struct gn_addr *remote);
    void *data;
};
/* Borrows `filter` for the sockets that are opened afterwards. */
void gn_uv_udp_pool_set_filter(struct gn_uv_udp_pool *pool, const struct gn_uv_udp_filter *filter);

struct gn_uv_udp_config {
    struct gn_uv_udp_pool *pool; /* The buffer pool, which must outlive the port. */
    const struct gn_alloc *alloc;
    const struct gn_log *log;
    /* Receives each datagram, which is valid only during the call. The callback may send datagrams or close the
     * port. */
    void (*receive)(void *owner, const struct gn_udp_packet *packet);
    /* Called after each batch of `receive` calls, which is a good time to send responses. May be NULL. */
    void (*received)(void *owner);
    /* Called when the backlog is empty again after gn_uv_udp_blocked returned true. May be NULL. */
    void (*writable)(void *owner);
    void *owner;
    size_t backlog_max;                  /* Maximum backlog per socket in bytes. 0 selects 1 MiB. */
    bool no_gso, no_gro;                 /* These flags disable send offload (GSO) and receive offload (GRO). */
    bool share_port;                     /* If true, the sockets are bound with SO_REUSEPORT. */
    const struct gn_os_udp_calls *calls; /* Replacement system calls for tests, or NULL. */
};

/* Creates a port without sockets from a copy of `config`. The caller frees it with gn_uv_udp_close. Returns
 * GN_E_NO_MEMORY on failure. */
GN_MUST_CHECK enum gn_err gn_uv_udp_new(struct gn_uv_udp **out, const struct gn_uv_udp_config *config);
/* Opens or replaces the socket for the family of `addr`. The IP may be unspecified, and port 0 lets the kernel
 * choose. An existing socket is closed only after the new one is bound, unless both use the same port. Returns
 * GN_E_IN_USE, GN_E_PERMISSION, GN_E_DESCRIPTORS, GN_E_UNSUPPORTED (the family is unavailable), GN_E_UNREACHABLE
 * (the address is not local) or GN_E_SYSTEM on failure. */
GN_MUST_CHECK enum gn_err gn_uv_udp_open(struct gn_uv_udp *u, const struct gn_addr *addr);
/* Stores the bound address for `family` in `out`. Returns GN_E_NOT_FOUND if no socket of that family is open. */
GN_MUST_CHECK enum gn_err gn_uv_udp_bound(const struct gn_uv_udp *u, struct gn_addr *out, uint8_t family);
/* Sends the queued datagrams, closes the sockets and frees `u`. Calls `closed` afterwards, unless it is NULL. */
void gn_uv_udp_close(struct gn_uv_udp *u, void (*closed)(void *data), void *data);

/* Queues a copy of a batch of train->len bytes for sending. Network errors occur later and are only counted. Returns
 * GN_E_INVALID if the batch is empty, exceeds GN_UV_UDP_TRAIN_MAX or has no valid address. Returns GN_E_UNREACHABLE
 * if no socket of that family is open, and GN_E_FULL if the backlog is full. */
enum gn_err gn_uv_udp_send(struct gn_uv_udp *u, const struct gn_udp_train *train, const uint8_t *data);
/* Queues one datagram for sending, like gn_uv_udp_send. If `local` is NULL, the source address is chosen
 * automatically. */
enum gn_err gn_uv_udp_send_one(struct gn_uv_udp *u, const struct gn_addr *to, const struct gn_addr *local,
                               const uint8_t *data, size_t len);
#define GN_UV_UDP_TRAIN_MAX 65000U
/* Sends one datagram immediately, ahead of the queued datagrams, and ignores errors. `ttl` is the IP hop limit, or 0
 * for the default. A low limit opens the local NAT without reaching the peer. */
void gn_uv_udp_send_now(const struct gn_uv_udp *u, const struct gn_addr *to, uint8_t ttl, const uint8_t *data,
                        size_t len);

/* Returns a buffer of GN_UV_UDP_TRAIN_MAX bytes for building a batch in place. The buffer is valid until the next
 * call on any port of the pool. Committing it is optional. */
uint8_t *gn_uv_udp_reserve(struct gn_uv_udp *u);
/* Queues a batch for sending. The caller has written it to the buffer from gn_uv_udp_reserve. Returns the same
 * errors as gn_uv_udp_send. */
enum gn_err gn_uv_udp_commit(struct gn_uv_udp *u, const struct gn_udp_train *train);

/* An outlet diverts outgoing datagrams, for example to a tunnel where UDP is blocked. `packet` is valid only during
 * the call. If the outlet returns false, the socket sends the datagram. */
typedef bool (*gn_uv_udp_outlet_fn)(void *owner, const struct gn_udp_packet *packet);
/* Sends the queued datagrams, and then sets the callback that can divert outgoing datagrams into a tunnel. NULL
 * removes the callback. */
void gn_uv_udp_set_outlet(struct gn_uv_udp *u, gn_uv_udp_outlet_fn outlet, void *owner);
/* `observe` sees each datagram that arrives at a socket, before the owner does. It does not see the datagrams of
 * gn_uv_udp_deliver, and it must not close the port. NULL removes the observer. */
void gn_uv_udp_set_observer(struct gn_uv_udp *u, void (*observe)(void *data, const struct gn_udp_packet *packet),
                            void *data);
/* Passes a datagram that arrived through a tunnel instead of a socket to the `receive` callback. `packet` is not
 * copied. */
void gn_uv_udp_deliver(struct gn_uv_udp *u, const struct gn_udp_packet *packet);

/* Sets the local addresses that no longer have a route to the internet. If a datagram would be sent from one of
 * them, the kernel chooses its source address instead. Copies at most GN_UV_UDP_STRANDED_MAX addresses, which
 * replace the previous list. */
#define GN_UV_UDP_STRANDED_MAX 4U
void gn_uv_udp_set_stranded(struct gn_uv_udp *u, const struct gn_addr *addrs, size_t len);

/* Sets whether the open sockets keep the event loop running. */
void gn_uv_udp_ref(struct gn_uv_udp *u, bool on);
/* Sends all queued datagrams of the pool now. */
void gn_uv_udp_flush(struct gn_uv_udp *u);
/* Returns true while a socket has a backlog. Senders that can wait should then wait for `writable`. */
bool gn_uv_udp_blocked(const struct gn_uv_udp *u);
/* Stores the summed counters of all current and previous sockets of the port in `out`. */
void gn_uv_udp_counters(const struct gn_uv_udp *u, struct gn_os_udp_counters *out);

#endif
