#include "transport/quic/qevent.h"

#include "base/check.h"
#include "transport/quic/qconn.h"
#include "transport/quic/qdatagram.h"
#include "transport/quic/qstream.h"

void gn_qevent_release(struct gn_qengine *q)
{
    if (q->lent_chunk) {
        gn_qstream_recycle(q, q->lent_chunk);
        q->lent_chunk = NULL;
    }
    if (q->lent_datagram || q->lent_why) {
        gn_alloc_free(q->alloc, q->lent_datagram);
        gn_alloc_free(q->alloc, q->lent_why);
        q->lent_datagram = NULL;
        q->lent_why = NULL;
    }
}

static bool take_event_bit(uint32_t *bits, uint32_t bit)
{
    const bool had = (*bits & bit) != 0;

    *bits &= ~bit;
    return had;
}

static bool data_event(struct gn_qstream *s, struct gn_qengine_event *out)
{
    if (s->in_over || s->paused) {
        return false;
    }
    const struct gn_qengine_chunk *chunk = gn_qstream_take(s);
    const bool last = s->fin_received && gn_list_is_empty(&s->chunks);

    if (!chunk && (!last || s->fin_given)) {
        return false;
    }
    out->type = GN_QENGINE_STREAM_DATA;
    out->offset = s->given;
    out->data = gn_slice_str(""); /* A handler may pass even an empty slice to memcpy, which forbids NULL. */
    if (chunk) {
        out->data = gn_slice_of(chunk->bytes, chunk->len);
        out->offset -= chunk->len;
    }
    out->fin = last;
    s->fin_given = last;
    return true;
}

static void free_closed_stream(struct gn_qstream *s)
{
    struct gn_qengine_link *link = s->link;

    if (link->q->config.foreign && link->state == GN_QENGINE_LIVE) {
        gn_qconn_replace_stream(link, s->id);
        gn_qconn_wake(link);
    }
    gn_qstream_free(s);
}

static bool stream_event(struct gn_qstream *s, struct gn_qengine_event *out)
{
    s->link->recent_stream = s;
    out->stream = s->id;
    out->stream_user = s->user;
    if (take_event_bit(&s->events, GN_QENGINE_WANT_OPENED)) {
        out->type = GN_QENGINE_STREAM_OPENED;
    } else if (data_event(s, out)) {
        return true;
    } else if (take_event_bit(&s->events, GN_QENGINE_WANT_RESET)) {
        out->type = GN_QENGINE_STREAM_RESET;
        out->app_error = s->reset_error;
    } else if (take_event_bit(&s->events, GN_QENGINE_WANT_STOPPED)) {
        out->type = GN_QENGINE_STREAM_STOPPED;
        out->app_error = s->stop_error;
    } else if (take_event_bit(&s->events, GN_QENGINE_WANT_WRITABLE)) {
        out->type = GN_QENGINE_WRITABLE;
    } else if (!gn_qstream_has_input(s) && take_event_bit(&s->events, GN_QENGINE_WANT_STREAM_CLOSED)) {
        out->type = GN_QENGINE_STREAM_CLOSED;
        out->app_error = s->close_error;
        free_closed_stream(s);
    } else {
        return false;
    }
    return true;
}

static bool any_stream_event(struct gn_qengine_link *link, struct gn_qengine_event *out)
{
    struct gn_list_node *n;

    while ((n = gn_list_first(&link->event_streams)) != NULL) {
        if (stream_event(GN_CONTAINER_OF(n, struct gn_qstream, event_node), out)) {
            return true;
        }
        gn_list_remove(n);
    }
    out->stream = -1;
    out->stream_user = NULL;
    return false;
}

/* Writes the connection's next event to `out`. Delivering CLOSED, which is the last event, may free the connection. */
static bool link_event(struct gn_qengine_link *link, struct gn_qengine_event *out)
{
    link->q->recent_link = link;
    *out = (struct gn_qengine_event){.conn = link->id,
                                     .conn_user = link->user,
                                     .stream = -1,
                                     .peer = link->peer,
                                     .addr = link->remote,
                                     .inbound = link->inbound,
                                     .small = link->small,
                                     .resumed = link->resumed};
    if (take_event_bit(&link->events, GN_QENGINE_WANT_CONNECTED)) {
        out->type = GN_QENGINE_CONNECTED;
    } else if (take_event_bit(&link->events, GN_QENGINE_WANT_PATH)) {
        out->type = GN_QENGINE_PATH_CHANGED;
    } else if (take_event_bit(&link->events, GN_QENGINE_WANT_STREAMS)) {
        out->type = GN_QENGINE_STREAMS_MORE;
    } else if (link->datagrams_in.len > 0) {
        link->q->lent_datagram = gn_qdatagram_take(&link->datagrams_in);
        out->type = GN_QENGINE_DATAGRAM;
        out->data = gn_slice_of(link->q->lent_datagram->bytes, link->q->lent_datagram->len);
    } else if (any_stream_event(link, out)) {
        return true;
    } else if (take_event_bit(&link->events, GN_QENGINE_WANT_CLOSED)) {
        out->type = GN_QENGINE_CLOSED;
        out->err = link->err;
        out->app_error = link->app_error;
        out->why = link->q->lent_why = link->why;
        link->why = NULL;
        gn_qend_reported(link);
    } else {
        return false;
    }
    return true;
}

static bool released_event(struct gn_qengine *q, struct gn_qengine_event *out)
{
    struct gn_list_node *n = gn_list_pop_front(&q->released);

    if (!n) {
        return false;
    }
    struct gn_qengine_segment *segment = GN_CONTAINER_OF(n, struct gn_qengine_segment, node);

    *out = (struct gn_qengine_event){.type = GN_QENGINE_RELEASED, .stream = -1, .token = segment->token};
    gn_alloc_free(q->alloc, segment);
    return true;
}

bool gn_qevent_next(struct gn_qengine *q, struct gn_qengine_event *out)
{
    struct gn_list_node *n;

    gn_qevent_release(q);
    if (released_event(q, out)) {
        return true;
    }
    while ((n = gn_list_first(&q->event_links)) != NULL) {
        if (link_event(GN_CONTAINER_OF(n, struct gn_qengine_link, event_node), out)) {
            return true;
        }
        gn_list_remove(n);
    }
    return false;
}
