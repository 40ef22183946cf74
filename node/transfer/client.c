/* node/transfer/client.c - negotiates frames, and decodes replies no faster than the worker threads write them. */
#include "node/transfer/client.h"

#include "base/minmax.h"

void gn_transfer_client_offer(struct gn_transfer_client *c, uint8_t name[32], bool allows_compression)
{
    memcpy(name, GN_FRAMES_OFFER, sizeof GN_FRAMES_OFFER);
    name[GN_FRAMES_OFFER_FLAGS_AT] = allows_compression ? GN_FRAMES_OFFER_ZSTD : 0U;
    c->is_negotiating = true;
    gn_collect_begin(&c->offer_reply, c->offer_reply_bytes, sizeof c->offer_reply_bytes);
}

static enum gn_err receive_offer_reply(struct gn_transfer_client *c, struct gn_slice *data)
{
    const struct gn_slice reply = gn_slice_of(c->offer_reply_bytes, sizeof c->offer_reply_bytes);
    if (!gn_collect_feed(&c->offer_reply, data))
        return GN_OK;
    c->offer_reply.got = 0;
    if (c->parser->is_interim && c->parser->is_interim(reply.data))
        return c->parser->parse(c, reply, false);
    c->is_negotiating = false;
    c->is_extended = memcmp(reply.data, GN_FRAMES_ACCEPT, reply.len) == 0;
    return GN_OK;
}

static enum gn_err receive_frame(struct gn_transfer_client *c, struct gn_slice *data)
{
    struct gn_frames_output out;
    enum gn_err err = gn_frames_decode(&c->decoder, &out, data, c->alloc);
    if (!err && out.saved > 0 && c->parser->saved)
        c->parser->saved(c, out.saved);
    if (!err && out.content.len > 0)
        err = c->parser->parse(c, out.content, out.allocated != NULL);
    gn_alloc_free(c->alloc, out.allocated);
    return err;
}

/* Flow control alone cannot limit the backlog, because 30 bytes can expand to a whole frame. */
static bool may_decode(struct gn_transfer_client *c)
{
    return !c->err && c->link && !gn_link_is_over(c->link) &&
           !(gn_frames_expects_compressed(&c->decoder) && c->parser->is_backlog_full(c));
}

/* Parses the front of `data`, and returns the rest. */
static struct gn_slice decode_replies(struct gn_transfer_client *c, struct gn_slice data)
{
    while (data.len > 0 && may_decode(c)) {
        if (c->is_negotiating) {
            c->err = receive_offer_reply(c, &data);
        } else if (c->is_extended) {
            c->err = receive_frame(c, &data);
        } else { /* The peer has declined frames. The parser decides whether to accept that. */
            c->err = c->parser->parse(c, data, false);
            data.len = 0;
        }
    }
    return data;
}

static enum gn_err defer_bytes(struct gn_transfer_client *c, struct gn_slice data)
{
    if (!c->storage || data.len > c->storage_cap - c->storage_len) {
        const size_t cap = 2U * (c->deferred + data.len);
        uint8_t *storage = gn_alloc_resize(c->alloc, NULL, cap);
        if (!storage)
            return GN_E_NO_MEMORY;
        if (c->storage)
            memcpy(storage, c->storage + c->storage_len - c->deferred, c->deferred);
        gn_alloc_free(c->alloc, c->storage);
        c->storage = storage;
        c->storage_cap = cap;
        c->storage_len = c->deferred;
    }
    memcpy(c->storage + c->storage_len, data.data, data.len);
    c->storage_len += data.len;
    c->deferred += data.len;
    return GN_OK;
}

enum gn_err gn_transfer_client_receive(struct gn_transfer_client *c, struct gn_slice data)
{
    if (c->deferred > 0)
        c->deferred = decode_replies(c, gn_slice_of(c->storage + c->storage_len - c->deferred, c->deferred)).len;
    if (c->deferred == 0) {
        gn_alloc_free(c->alloc, c->storage);
        c->storage = NULL;
        data = decode_replies(c, data);
    }
    if (!c->err && data.len > 0)
        c->err = defer_bytes(c, data);
    return c->err;
}

void gn_transfer_client_credit(struct gn_transfer_client *c, uint64_t received, uint64_t withheld_max)
{
    const uint64_t due = c->withheld + received;
    c->withheld = gn_min(due, gn_max(withheld_max, c->deferred));
    if (c->link)
        gn_link_consume(c->link, due - c->withheld);
    if (c->deferred > 0 && may_decode(c))
        gn_alarm_soon(&c->resume);
}

void gn_transfer_client_fini(struct gn_transfer_client *c)
{
    gn_alarm_stop(&c->resume);
    gn_frames_decoder_fini(&c->decoder, c->alloc);
    gn_alloc_free(c->alloc, c->storage);
}
