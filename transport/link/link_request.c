/* transport/link/link_request.c - sends a request, repeats it once after a stale connection, and collects the reply. */
#include "transport/link/link_request.h"

#include <sodium.h>

#include "base/check.h"
#include "base/collect.h"
#include "transport/link/link_stream.h"

struct gn_link_request {
    struct gn_link_request **slot;
    struct gn_links *links;
    struct gn_link_request_config config;
    struct gn_link_stream *stream;
    gn_time_us deadline;
    bool may_repeat;
    struct gn_collect reply;
    uint8_t bytes[]; /* The message, followed by the reply. Both may contain secrets. */
};

static void free_request(struct gn_link_request *r)
{
    sodium_memzero(r->bytes, r->config.message.len + r->config.reply_max);
    gn_alloc_free(r->links->alloc, r);
}

static void clear_slot(const struct gn_link_request *r)
{
    GN_CHECK(*r->slot == r);
    *r->slot = NULL;
}

static void on_reply_data(void *user, struct gn_slice data, bool fin)
{
    struct gn_link_request *r = user;
    struct gn_link_stream *s = r->stream;
    const size_t earlier = r->reply.got;
    const bool is_full = gn_collect_feed(&r->reply, &data);
    gn_link_consume(s, r->reply.got - earlier);
    if (!is_full && !fin)
        return;
    clear_slot(r);
    s->expires_at = 0;
    r->config.done(r->config.user, GN_OK, gn_slice_of(r->reply.buf, r->reply.got), s);
    if (s->user == r)
        gn_link_drop(s, GN_LINK_DONE);
    else if (s->ops && !s->ended)
        s->ops->data(s->user, data, fin);
    free_request(r);
}

static enum gn_err send_request(struct gn_link_request *r);

static void on_request_closed(void *user, enum gn_err err)
{
    struct gn_link_request *r = user;
    const bool repeats = r->may_repeat && err != GN_E_REFUSED && err != GN_E_CANCELLED;
    r->may_repeat = false;
    if (gn_link_was_bad_request(r->stream))
        err = GN_E_UNSUPPORTED;
    else if (gn_links_now(r->links) >= r->deadline)
        err = GN_E_TIMEOUT;
    else if (repeats && send_request(r) == GN_OK)
        return;
    clear_slot(r);
    r->config.done(r->config.user, err ? err : GN_E_CLOSED, gn_slice_of(NULL, 0), NULL);
    free_request(r);
}

static enum gn_err send_request(struct gn_link_request *r)
{
    static const struct gn_link_stream_ops ops = {.data = on_reply_data, .closed = on_request_closed};
    enum gn_err err = gn_links_open(r->links, &r->stream, &r->config.peer, r->config.kind, &ops, r);
    if (err)
        return err;
    r->stream->expires_at = r->deadline;
    gn_collect_begin(&r->reply, r->bytes + r->config.message.len, r->config.reply_max);
    err = gn_link_write(r->stream, r->config.message, !r->config.has_more);
    if (err)
        gn_link_drop(r->stream, GN_LINK_INTERNAL);
    return err;
}

enum gn_err gn_link_request_start(struct gn_link_request **slot, struct gn_links *links,
                                  const struct gn_link_request_config *config)
{
    const size_t len = config->message.len, connections = gn_links_len(links);
    GN_CHECK(!*slot && len > 0 && len < GN_LINK_EARLY_MAX && config->reply_max > 0);
    struct gn_link_request *r = gn_alloc_zeroed(links->alloc, 1, sizeof *r + len + config->reply_max);
    if (!r)
        return GN_E_NO_MEMORY;
    *r = (struct gn_link_request){
        .slot = slot, .links = links, .config = *config, .deadline = gn_links_now(links) + GN_LINK_REQUEST_TIMEOUT};
    r->config.message.data = memcpy(r->bytes, config->message.data, len);
    const enum gn_err err = send_request(r);
    if (err) {
        free_request(r);
        return err;
    }
    r->may_repeat = gn_links_len(links) == connections;
    *slot = r;
    return GN_OK;
}

void gn_link_request_cancel(struct gn_link_request *r)
{
    if (!r)
        return;
    clear_slot(r);
    gn_link_drop(r->stream, GN_LINK_DONE);
    free_request(r);
}
