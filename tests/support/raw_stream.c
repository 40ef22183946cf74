/* tests/support/raw_stream.c - records the events of a stream. */
#include "tests/support/raw_stream.h"

#include "base/check.h"
#include "transport/quic/state.h"

static void on_data(void *user, struct gn_slice data, bool fin)
{
    struct raw_stream *s = user;

    for (size_t i = 0; i < data.len && s->received + i < sizeof s->first; i++)
        s->first[s->received + i] = data.data[i];
    s->received += data.len;
    s->has_fin = s->has_fin || fin;
    if (!s->is_deaf)
        gn_link_consume(s->link, data.len);
}

static void on_closed(void *user, enum gn_err err)
{
    struct raw_stream *s = user;

    s->link = NULL;
    s->is_closed = true;
    s->err = err;
}

const struct gn_link_stream_ops raw_stream_ops = {.data = on_data, .closed = on_closed};

void raw_stream_open(struct raw_stream *s, struct gn_links *links, const struct gn_contact *peer,
                     enum gn_link_kind kind, struct gn_slice request)
{
    *s = (struct raw_stream){.link = NULL};
    GN_CHECK(gn_links_open(links, &s->link, peer, kind, &raw_stream_ops, s) == GN_OK);
    GN_CHECK(gn_link_write(s->link, request, false) == GN_OK);
}

void raw_stream_limit_windows(struct gn_links *links, uint64_t bytes)
{
    gn_links_quic(links)->config.stream_window = bytes;
    gn_links_quic(links)->stream_window_grows = false;
}
