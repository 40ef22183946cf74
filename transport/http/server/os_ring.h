/* transport/http/server/os_ring.h - receives from or sends to many sockets with one io_uring system call.
 *
 * The calls never block and leave nothing pending in the kernel. On return, each transfer has the result that
 * recv(2) or send(2) would have given. If the ring fails, those system calls are used from then on. A ring must be
 * used by one thread at a time.
 */
#ifndef GN_TRANSPORT_HTTP_SERVER_OS_RING_H
#define GN_TRANSPORT_HTTP_SERVER_OS_RING_H

#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "base/alloc.h"
#include "base/err.h"

/* Maximum number of socket operations per call. Larger batches save no more time and push connection state out of
 * the CPU cache. */
#define GN_OS_RING_MAX 32U

struct gn_os_ring;

struct gn_os_ring_transfer {
    int fd;
    union {
        uint8_t *to;         /* Destination buffer of a receive. */
        const uint8_t *from; /* Source buffer of a send. */
    };
    size_t len;
    ssize_t result; /* Number of bytes transferred, or -errno. */
};

/* Creates an io_uring instance. `alloc` must outlive it. Returns GN_E_UNSUPPORTED if the kernel is older than 5.18
 * or refuses io_uring. Other errors are GN_E_DESCRIPTORS and GN_E_NO_MEMORY. */
GN_MUST_CHECK enum gn_err gn_os_ring_new(struct gn_os_ring **out, const struct gn_alloc *alloc);
void gn_os_ring_free(struct gn_os_ring *r); /* Does nothing if the argument is NULL. */

/* Both functions run up to GN_OS_RING_MAX transfers, each on a different socket, and store their results. If `r` is
 * NULL, they make one system call per transfer. */
void gn_os_ring_receive(struct gn_os_ring *r, struct gn_os_ring_transfer *transfers, size_t len);
void gn_os_ring_send(struct gn_os_ring *r, struct gn_os_ring_transfer *transfers, size_t len);

#endif
