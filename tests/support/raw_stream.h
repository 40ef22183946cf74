/* tests/support/raw_stream.h - one end of a stream, with which a test speaks a peer protocol byte by byte. */
#ifndef GN_TESTS_SUPPORT_RAW_STREAM_H
#define GN_TESTS_SUPPORT_RAW_STREAM_H

#include "transport/link/links.h"

struct raw_stream {
    struct gn_link_stream *link; /* NULL after the stream has closed. */
    bool is_deaf;                /* If true, the peer gets no flow control credit. */
    bool has_fin, is_closed;
    enum gn_err err;
    uint8_t first[512]; /* The start of the received data. */
    size_t received;
};

/* The callbacks of a stream whose `user` is a struct raw_stream. */
extern const struct gn_link_stream_ops raw_stream_ops;

/* Resets `s`, opens the stream, and writes `request`. */
void raw_stream_open(struct raw_stream *s, struct gn_links *links, const struct gn_contact *peer,
                     enum gn_link_kind kind, struct gn_slice request);
/* Limits the receive window of each stream on the future connections of `links`. */
void raw_stream_limit_windows(struct gn_links *links, uint64_t bytes);

#endif
