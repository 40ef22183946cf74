/* transport/http/server/os_ring.c - submits a batch of socket operations to io_uring and collects the results in the
 * same call. */
#include "transport/http/server/os_ring.h"

#include <errno.h>
#include <liburing.h>
#include <limits.h>
#include <sys/socket.h>

#include "base/check.h"

#define SEND_FLAGS (MSG_DONTWAIT | MSG_NOSIGNAL)

struct gn_os_ring {
    struct io_uring ring;
    const struct gn_alloc *alloc;
    /* True if the io_uring queue holds entries that the kernel did not accept. The queue must then never be
     * submitted again. */
    bool failed;
};

enum gn_err gn_os_ring_new(struct gn_os_ring **out, const struct gn_alloc *alloc)
{
    struct gn_os_ring *r = gn_alloc_zeroed(alloc, 1, sizeof *r);
    *out = NULL;
    if (!r)
        return GN_E_NO_MEMORY;
    const int rc = io_uring_queue_init(GN_OS_RING_MAX, &r->ring, IORING_SETUP_SUBMIT_ALL);
    if (rc < 0) {
        gn_alloc_free(alloc, r);
        return rc == -EMFILE || rc == -ENFILE || rc == -ENOMEM ? gn_err_from_errno(-rc) : GN_E_UNSUPPORTED;
    }
    r->alloc = alloc;
    *out = r;
    return GN_OK;
}

void gn_os_ring_free(struct gn_os_ring *r)
{
    if (!r)
        return;
    io_uring_queue_exit(&r->ring);
    gn_alloc_free(r->alloc, r);
}

/* Runs the socket operations through io_uring. Returns n, where the first n operations have a result. */
static size_t run_in_ring(struct gn_os_ring *r, struct gn_os_ring_transfer *transfers, size_t len, bool sends)
{
    for (size_t i = 0; i < len; i++) {
        const struct gn_os_ring_transfer *t = &transfers[i];
        const size_t most = t->len < INT_MAX ? t->len : INT_MAX;
        struct io_uring_sqe *entry = io_uring_get_sqe(&r->ring);
        GN_CHECK(entry);
        if (sends)
            io_uring_prep_send(entry, t->fd, t->from, most, SEND_FLAGS);
        else
            io_uring_prep_recv(entry, t->fd, t->to, most, MSG_DONTWAIT);
        io_uring_sqe_set_data64(entry, i);
    }
    const int rc = io_uring_submit(&r->ring);
    const size_t taken = rc < 0 ? 0 : (size_t)rc;
    r->failed = taken < len;
    for (size_t done = 0; done < taken;) {
        struct io_uring_cqe *end = NULL;
        /* This does not block, because all operations use MSG_DONTWAIT. */
        const int waited = io_uring_wait_cqe(&r->ring, &end);
        if (waited == -EINTR)
            continue;
        GN_CHECK(waited == 0 && end->user_data < taken);
        transfers[end->user_data].result = end->res;
        io_uring_cqe_seen(&r->ring, end);
        done++;
    }
    return taken;
}

static void run_transfers(struct gn_os_ring *r, struct gn_os_ring_transfer *transfers, size_t len, bool sends)
{
    GN_CHECK(len <= GN_OS_RING_MAX);
    const size_t done = r && !r->failed && len > 1 ? run_in_ring(r, transfers, len, sends) : 0;
    for (size_t i = done; i < len; i++) {
        struct gn_os_ring_transfer *t = &transfers[i];
        const ssize_t n = sends ? send(t->fd, t->from, t->len, SEND_FLAGS) : recv(t->fd, t->to, t->len, MSG_DONTWAIT);
        t->result = n < 0 ? -errno : n;
    }
}

void gn_os_ring_receive(struct gn_os_ring *r, struct gn_os_ring_transfer *transfers, size_t len)
{
    run_transfers(r, transfers, len, false);
}

void gn_os_ring_send(struct gn_os_ring *r, struct gn_os_ring_transfer *transfers, size_t len)
{
    run_transfers(r, transfers, len, true);
}
