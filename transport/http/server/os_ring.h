/* transport/http/server/os_ring.h - receives from or sends to many sockets with one system call (io_uring).
 *
 * Life: gn_os_ring_new .. gn_os_ring_free. Threads: one at a time. Purity: system.
 *
 * Nothing waits for a socket and nothing stays with the kernel: when a call returns, each of its transfers has the
 * result that recv(2) or send(2) would have had. A ring that fails is not used again; those calls then do the work.
 */
#ifndef GN_TRANSPORT_HTTP_SERVER_OS_RING_H
#define GN_TRANSPORT_HTTP_SERVER_OS_RING_H

#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "base/alloc.h"
#include "base/err.h"

#define GN_OS_RING_MAX 32U /* transfers of one call: more are no cheaper, and their connections leave the cache */

struct gn_os_ring;

struct gn_os_ring_transfer {
    int fd;
    union {
        uint8_t *to;         /* of a receive */
        const uint8_t *from; /* of a send */
    };
    size_t len;
    ssize_t result; /* bytes, or -errno */
};

/* Gives out; borrows alloc. UNSUPPORTED: the kernel is older than 5.18, or refuses io_uring. DESCRIPTORS, NO_MEMORY. */
GN_MUST_CHECK enum gn_err gn_os_ring_new(struct gn_os_ring **out, const struct gn_alloc *alloc);
void gn_os_ring_free(struct gn_os_ring *r); /* NULL is fine */

/* These fill the results of at most GN_OS_RING_MAX transfers, each of another socket. r may be NULL: a call for each.
 */
void gn_os_ring_receive(struct gn_os_ring *r, struct gn_os_ring_transfer *transfers, size_t len);
void gn_os_ring_send(struct gn_os_ring *r, struct gn_os_ring_transfer *transfers, size_t len);

#endif
