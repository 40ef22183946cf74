/* node/transfer/server.h - queues the requests of peers, and lends the buffers with the replies to QUIC.
 *
 * A protocol parses the requests and fills the replies. A stream has one job at a time, which reads the next data
 * while earlier data is in flight. All streams together may use `bufs_max` buffers, and the streams of one peer may
 * use half of them. Streams wait for free buffers in FIFO order, so that every download makes progress. Small replies
 * are copied to QUIC within a budget for each stream. A stream whose peer stops reading is reset. All functions must be
 * called on the event loop's thread.
 */
#ifndef GN_NODE_TRANSFER_SERVER_H
#define GN_NODE_TRANSFER_SERVER_H

#include "base/collect.h"
#include "base/log.h"
#include "node/transfer/backoff.h"
#include "node/transfer/buffers.h"
#include "node/transfer/frames.h"
#include "node/transfer/queue.h"

#define GN_TRANSFER_READ_BUFS 4U    /* Maximum number of buffers that one job fills. */
#define GN_TRANSFER_REQUEST_MAX 64U /* Maximum size of an encoded request. */

struct gn_budget;
struct gn_transfer_stream;

struct gn_transfer_protocol {
    size_t stream_size;    /* Size of the protocol's stream, which starts with a struct gn_transfer_stream. */
    size_t encoded_size;   /* Size of an encoded request. */
    size_t request_size;   /* Size of a request in the queue. */
    unsigned requests_max; /* Capacity of the queue. */
    unsigned streams_max;  /* Beyond this number, a new stream replaces an older stream. */
    unsigned bufs_max;     /* Maximum number of buffers of all streams. */
    unsigned read_bufs;    /* Number of buffers that one job fills. */
    size_t copy_max;       /* A buffer with at most this many bytes is copied to QUIC if the budget allows that. */
    /* Decodes a request, and usually appends it to the queue. Any result but GN_LINK_DONE resets the stream. */
    enum gn_link_code (*parse)(struct gn_transfer_stream *s, const uint8_t *bytes);
    /* Takes the next step towards a reply. The stream is open, has a request, and has no job and no unsent buffer.
     * Returns false if the stream must wait. */
    bool (*serve)(struct gn_transfer_stream *s);
    /* Frees the protocol's resources, after the stream has closed and its job has finished. */
    void (*release)(struct gn_transfer_stream *s);
    /* Called regularly for an open stream while any stream has a job or unfinished replies. May be NULL. */
    void (*tick)(struct gn_transfer_stream *s, gn_time_us now);
};

/* The owner embeds this struct, and sets the fields up to `budget` before it calls gn_transfer_server_init. The owner
 * may read the other fields. */
struct gn_transfer_server {
    const struct gn_transfer_protocol *protocol;
    struct gn_group *group;
    struct gn_transfer_buffers *buffers;
    const struct gn_alloc *alloc;
    const struct gn_log *log;
    bool no_compression;
    const struct gn_budget *budget; /* The bandwidth limits of the connections, or NULL. */
    struct gn_list streams;         /* All streams, with the least recently active stream first. */
    struct gn_list starved;         /* The streams that wait for any buffer to be released. */
    struct gn_list held_back;       /* The streams that wait because their peer has its share of the buffers. */
    size_t bufs_lent;               /* Number of buffers that are being filled or that QUIC is still sending. */
    uint64_t saved_bytes;           /* Number of bytes that compression has saved. */
    struct gn_alarm tick;
};

/* A protocol may write the fields up to `working`, and read the others. */
struct gn_transfer_stream {
    struct gn_transfer_queue queue;
    struct gn_slice head;        /* Bytes that are copied to QUIC before the buffers. */
    struct gn_frames_cuts cuts;  /* Applies to the next buffer, which must be the only buffer of its job. */
    bool working;                /* A request that has left the queue is not answered completely. */
    struct gn_list_node node;    /* The node in server->streams. */
    struct gn_list_node starved; /* The node in server->starved or server->held_back. */
    struct gn_transfer_server *server;
    struct gn_link_stream *link; /* The QUIC stream, or NULL once it has closed. */
    struct gn_id peer;
    unsigned siblings; /* Number of the peer's open streams, including this stream. */
    /* The buffers of the next replies, in order. The server sends them as soon as the stream has no job. */
    struct gn_transfer_buf *bufs[GN_TRANSFER_READ_BUFS];
    unsigned bufs_len;
    struct gn_list lent_bufs; /* The buffers that QUIC holds. */
    unsigned lent;
    struct gn_job job;
    void (*done)(struct gn_transfer_stream *s); /* The completion callback of the running job, or NULL. */
    bool ended;                                 /* The peer has finished sending requests. */
    /* True if the stream was just removed from server->starved, so it may get buffers before the other waiting
     * streams. */
    bool fed;
    /* True if the stream was just removed from server->held_back, so it may get buffers before the other streams of
     * its peer. */
    bool turn;
    uint64_t unacked; /* Number of bytes that the peer had not acknowledged at the last tick, or were sent since. */
    /* Time at which the peer last read any data, or sent a request while none of its data was waiting to be sent. */
    gn_time_us active_at;
    /* Time at which the peer last read fast enough. Unlike for active_at, reads count only once they add up to PACE
     * bytes for each buffer that is waiting to be sent. */
    gn_time_us paced_at;
    uint64_t read;  /* Bytes that the peer has read since paced_at. */
    bool has_offer; /* The offer of frames, which must be the first request, has been accepted. */
    bool allows_compression;
    bool has_shrunk; /* The most recent buffers were compressed. */
    struct gn_transfer_backoff backoff;
    /* The start of the running compression job, and the bytes that were unacknowledged at that time. */
    gn_time_us compress_at;
    uint64_t compress_unacked;
    struct gn_collect in;
    uint8_t in_bytes[GN_TRANSFER_REQUEST_MAX];
};

void gn_transfer_server_init(struct gn_transfer_server *server);
/* Serves every inbound stream of type `kind`, until the owner calls gn_links_serve with NULL. */
void gn_transfer_server_listen(struct gn_transfer_server *server, struct gn_links *links, enum gn_link_kind kind);
/* Takes over a stream that the protocol has admitted. The protocol's fields of the result are zero. If memory has run
 * out, resets the stream and returns NULL. */
struct gn_transfer_stream *gn_transfer_server_adopt(struct gn_transfer_server *server, struct gn_link_stream *link);
/* Resets all streams. A stream is freed now or when its job has finished. No stream may be accepted afterwards. */
void gn_transfer_server_close(struct gn_transfer_server *server);

/* Returns false if the stream was reset or has closed. Its job and its lent buffers may still be outstanding. */
bool gn_transfer_stream_is_open(const struct gn_transfer_stream *s);
/* Answers a stream's first request, which is for the content `name`. Returns the result for the protocol's `parse`,
 * which is GN_LINK_BAD_REQUEST unless that request is the offer of frames. */
enum gn_link_code gn_transfer_stream_accept_offer(struct gn_transfer_stream *s, const uint8_t name[32]);
/* Returns false while too many copied bytes are unacknowledged. A protocol must then start no request that it may
 * answer without a buffer. The server calls `serve` again later. */
bool gn_transfer_stream_may_copy(const struct gn_transfer_stream *s);
/* Copies `bytes` to QUIC, ahead of any unsent buffers. Returns GN_E_NO_MEMORY or an error of gn_link_write. */
GN_MUST_CHECK enum gn_err gn_transfer_stream_write(struct gn_transfer_stream *s, struct gn_slice bytes);
/* Returns true if enough compressed data waits for the network. Compressed buffers take little space in the send
 * buffer, so a slow peer would occupy many buffers if the protocol continued to read. */
bool gn_transfer_stream_has_compressed_enough(const struct gn_transfer_stream *s);
/* Takes buffers for up to `left` bytes into s->bufs, and sets their lengths. Returns false if the stream was queued to
 * wait for a buffer. */
bool gn_transfer_stream_take_bufs(struct gn_transfer_stream *s, uint64_t left);
/* Returns the stream's unsent buffers to the pool, and continues the streams that wait for buffers. */
void gn_transfer_stream_drop_bufs(struct gn_transfer_stream *s);
/* Calls `run` with s->job on a worker thread, and then `done` on the event loop if the stream is still open. */
void gn_transfer_stream_start_job(struct gn_transfer_stream *s, enum gn_job_class job_class,
                                  void (*run)(struct gn_job *), void (*done)(struct gn_transfer_stream *));
/* Serves the stream's requests until it has to wait for a job, a buffer or the peer. A protocol calls this function
 * after any other wait. */
void gn_transfer_stream_pump(struct gn_transfer_stream *s);

#endif
