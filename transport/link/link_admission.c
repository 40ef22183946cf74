/* transport/link/link_admission.c - limits the streams that wait for admission, and collects their first message. */
#include "transport/link/link_admission.h"

#include "base/collect.h"
#include "transport/link/link_stream.h"
#include "transport/quic/qengine_stream.h"

struct waiter {
    struct gn_list_node node;
    struct gn_link_admission *admission;
    struct gn_link_stream *stream;
    bool answered; /* True if the service has seen the message, and has not taken the stream over. */
    struct gn_collect in;
    uint8_t message[];
};

static void free_waiter(struct waiter *w)
{
    gn_list_remove(&w->node);
    gn_alloc_free(w->admission->links->alloc, w);
}

static void drop_waiter(struct gn_list_node *node, enum gn_link_code code)
{
    struct waiter *w = GN_CONTAINER_OF(node, struct waiter, node);
    gn_link_drop(w->stream, code);
    free_waiter(w);
}

static void on_waiter_data(void *user, struct gn_slice data, bool fin)
{
    struct waiter *w = user;
    struct gn_link_stream *s = w->stream;
    const struct gn_link_protocol *protocol = w->admission->protocol;
    if (w->answered)
        return;
    const size_t earlier = w->in.got;
    struct gn_slice unread = data;
    const bool full = gn_collect_feed(&w->in, &unread);
    size_t len = protocol->measure ? protocol->measure(gn_slice_of(w->message, w->in.got)) : 0;
    if (len == 0 && (full || (fin && protocol->message_min > 0 && w->in.got >= protocol->message_min)))
        len = w->in.got;
    if (len == 0) {
        if (fin)
            gn_link_abort(s, GN_LINK_BAD_REQUEST);
        return;
    }
    GN_CHECK(earlier <= len && len <= w->in.got);
    w->answered = true;
    gn_link_consume(s, len);
    protocol->admit(w->admission->owner, s, gn_slice_of(w->message, len));
    if (s->user == w && s->ops)
        return;
    free_waiter(w);
    s->expires_at = 0;
    if (s->ops && !s->ended)
        s->ops->data(s->user, len > earlier ? gn_slice_of(data.data + len - earlier, data.len - (len - earlier)) : data,
                     fin);
}

static void on_waiter_closed(void *user, enum gn_err err)
{
    (void)err;
    free_waiter(user);
}

/* Resets one stream if another stream from `peer` would exceed a limit. */
static void evict_waiter(struct gn_link_admission *a, const struct gn_id *peer)
{
    struct gn_list_node *oldest_of_peer = NULL;
    size_t total = 0, of_peer = 0;
    GN_LIST_FOR (n, &a->waiting) {
        const struct waiter *w = GN_CONTAINER_OF(n, struct waiter, node);
        total++;
        if (!w->answered && gn_id_eq(&w->stream->peer.id, peer) && of_peer++ == 0)
            oldest_of_peer = n;
    }
    GN_CHECK(total <= GN_LINK_ADMISSION_MAX && of_peer <= GN_LINK_ADMISSION_PER_PEER);
    struct gn_list_node *victim = total == GN_LINK_ADMISSION_MAX ? gn_list_first(&a->waiting) : NULL;
    if (of_peer == GN_LINK_ADMISSION_PER_PEER)
        victim = oldest_of_peer;
    if (victim)
        drop_waiter(victim, GN_LINK_BUSY);
}

static void *accept_waiter(void *owner, struct gn_link_stream *stream, const struct gn_contact *peer,
                           const struct gn_link_stream_ops **ops)
{
    static const struct gn_link_stream_ops waiter_ops = {.data = on_waiter_data, .closed = on_waiter_closed};
    struct gn_link_admission *a = owner;
    evict_waiter(a, &peer->id);
    struct waiter *w = gn_alloc_zeroed(a->links->alloc, 1, sizeof *w + a->protocol->message_max);
    if (!w) {
        gn_link_abort(stream, GN_LINK_BUSY); /* The default code would mean that this node does not know the kind. */
        return NULL;
    }
    w->admission = a;
    w->stream = stream;
    gn_collect_begin(&w->in, w->message, a->protocol->message_max);
    gn_list_push_back(&a->waiting, &w->node);
    stream->expires_at = gn_links_now(a->links) + gn_time_max(GN_LINK_ADMISSION_TIMEOUT, 4U * gn_link_pto(stream));
    if (a->protocol->is_bulk)
        gn_qengine_stream_widen(a->links->quic, stream->conn->conn, stream->id);
    *ops = &waiter_ops;
    return w;
}

void gn_link_admission_start(struct gn_link_admission *a, struct gn_links *links,
                             const struct gn_link_protocol *protocol, void *owner)
{
    *a = (struct gn_link_admission){.links = links, .protocol = protocol, .owner = owner};
    gn_list_init(&a->waiting);
    gn_links_serve(links, protocol->kind, accept_waiter, a);
}

void gn_link_admission_stop(struct gn_link_admission *a)
{
    if (!a->links)
        return;
    gn_links_serve(a->links, a->protocol->kind, NULL, NULL);
    GN_LIST_FOR_SAFE (n, after, &a->waiting)
        drop_waiter(n, GN_LINK_SHUTDOWN);
    a->links = NULL;
}
