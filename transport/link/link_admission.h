/* transport/link/link_admission.h - collects the first message of inbound streams, before a service trusts the peer.
 *
 * A stream waits here until the service takes it over. If a limit is exceeded, the oldest waiting stream is reset with
 * GN_LINK_BUSY, because an honest peer sends its message in the stream's first packet.
 */
#ifndef GN_LINK_LINK_ADMISSION_H
#define GN_LINK_LINK_ADMISSION_H

#include "base/list.h"
#include "transport/link/links.h"

#define GN_LINK_ADMISSION_MAX 256U     /* Maximum number of waiting streams of one kind. */
#define GN_LINK_ADMISSION_PER_PEER 64U /* Maximum number of one peer's streams of one kind without a whole message. */
/* A stream may wait this long, or four probe timeouts if that is longer. The next gn_links_sweep then resets it. */
#define GN_LINK_ADMISSION_TIMEOUT GN_SECONDS(10)

struct gn_link_protocol {
    enum gn_link_kind kind;
    bool is_bulk;       /* True if a stream gets a large receive window as soon as it opens. */
    size_t message_max; /* Size of the first message, or its maximum size if `measure` is set. */
    /* If this is not 0, an incomplete message of at least this size is admitted when the peer ends the stream. */
    size_t message_min;
    /* Returns the size of the message at the start of `data`, or 0 if more bytes are needed. It is NULL if the size is
     * fixed. */
    size_t (*measure)(struct gn_slice data);
    /* Handles the first message, which is valid only during the call. The function must do one of three things:
     * - Call gn_link_hand_over. The new `data` callback then receives the bytes after the message, even if there are
     *   none.
     * - Write a final response. The stream then waits until it has closed, and further input is ignored.
     * - Call gn_link_abort. */
    void (*admit)(void *owner, struct gn_link_stream *stream, struct gn_slice message);
};

/* A service embeds this struct. Its fields are private. */
struct gn_link_admission {
    struct gn_links *links;
    const struct gn_link_protocol *protocol;
    void *owner;
    struct gn_list waiting; /* The oldest stream is first. */
};

/* Starts to accept streams of protocol->kind. Borrows `protocol`. */
void gn_link_admission_start(struct gn_link_admission *a, struct gn_links *links,
                             const struct gn_link_protocol *protocol, void *owner);
/* Resets the waiting streams and rejects new ones. Does nothing if `a` is zeroed or was stopped before. */
void gn_link_admission_stop(struct gn_link_admission *a);

#endif
