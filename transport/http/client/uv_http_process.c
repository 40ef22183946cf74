/* transport/http/client/uv_http_process.c - gives a blocking client its own event loop and connections in each process.
 *
 * A forked child never touches the inherited loop, connections or resolver, not even to free them. Closing a libuv
 * handle would remove the socket from the parent's epoll set, a daemon may have reused the descriptor numbers, and a
 * thread of the parent may have held the resolver's lock.
 */
#include <unistd.h>

#include "base/check.h"
#include "base/os_io.h"
#include "base/os_random.h"
#include "transport/http/client/uv_http_state.h"
#include "transport/http/uv_http_socket.h"

enum gn_err gn_http_process_new_loop(uv_loop_t **out, const struct gn_alloc *alloc)
{
    gn_os_io_reserve_standard_streams();
    uv_loop_t *loop = gn_alloc_zeroed(alloc, 1, sizeof *loop);
    const enum gn_err err = loop ? gn_uv_http_socket_err(uv_loop_init(loop)) : GN_E_NO_MEMORY;
    if (err)
        gn_alloc_free(alloc, loop);
    else
        *out = loop;
    return err;
}

static void abandon_links(struct gn_http_client *c, struct gn_list *links)
{
    for (struct gn_list_node *node; (node = gn_list_pop_front(links)) != NULL;) {
        struct gn_http_link *l = GN_CONTAINER_OF(node, struct gn_http_link, node);
        gn_http_turns_cancel(&c->turns, &l->timer);
        gn_list_remove(&l->turn.node);
    }
}

enum gn_err gn_http_process_adopt(struct gn_http_client *c)
{
    if (!c->owns_loop || c->is_waiting || c->process == getpid())
        return GN_OK;
    enum gn_err err = gn_os_random_seed(&c->rng);
    if (!err)
        err = gn_http_process_new_loop(&c->config.loop, c->config.alloc);
    if (err)
        return err;
    c->process = getpid();
    c->resolver = NULL;
    c->quic = NULL;
    c->links_len = c->detached_len = c->window_growth = 0;
    gn_http_turns_move(&c->turns, c->config.loop);
    gn_http_turns_ref(&c->turns, c->transfers_len > 0);
    GN_LIST_FOR (node, &c->origins) {
        struct gn_http_origin *o = GN_CONTAINER_OF(node, struct gn_http_origin, node);
        abandon_links(c, &o->links);
        abandon_links(c, &o->detached);
        o->links_len = 0;
        gn_http_turns_later(&c->turns, &o->turn);
    }
    gn_http_transfer_abandon_links(c);
    return GN_OK;
}
