/* transport/http/server/uv_http_conn.c - socket I/O and TLS for one server connection.
 *
 * pump_conn drives the connection. It runs when bytes arrive, when a write completes and when a handler acts, and it
 * continues until no more progress is possible. Output is appended to `out`. Only one libuv write is active at a
 * time, so small pieces that are queued meanwhile are sent together.
 *
 * With batching, libuv only reports which connections are readable. They are read with one system call and processed
 * with their output held back. All output is then sent with one system call, and each connection is pumped again.
 */
#include "transport/http/server/uv_http_conn.h"

#include <errno.h>
#include <string.h>
#include <sys/sendfile.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/check.h"
#include "base/fair_pool.h"
#include "base/minmax.h"
#include "base/prefetch.h"
#include "transport/http/h1/h1_server.h"
#include "transport/http/h2/h2.h"
#include "transport/http/server/os_ring.h"
#include "transport/http/uv_http_socket.h"
#include "transport/tls/tls.h"

#define RESPONSES_MAX 16U           /* Maximum pipelined requests that one connection serves per loop iteration. */
#define OUT_STEP 98304U             /* HTTP/2 frames are generated until this many bytes are waiting for the socket. */
#define FILE_TURN ((size_t)4 << 20) /* Maximum file bytes that one connection sends per loop iteration. */
#define FILE_PIECE 65536U
/* Larger output is sent without waiting for its batch, so that the next connection reuses memory that is still cached.
 */
#define HELD_MAX 16384U
#define SEAL_STEP 49152U /* Three TLS records are sent at a time, so the ciphertext needs only a small buffer. */
/* An urgent HTTP/2 response cannot overtake the unsent bytes in the kernel. The socket therefore holds only UNSENT_MS
 * of output at the connection's rate, which is measured over at least RATE_MS. A fixed limit would either delay a slow
 * line, or wake the server too often for a fast one. */
#define UNSENT_MS 10U
#define RATE_MS 50U
#define UNSENT_MIN 65536U
#define UNSENT_MAX (16U << 20)
#define EXTRA_MAX 16U
#define TLS_HANDSHAKE 22U /* The content type with which a TLS client starts (RFC 8446 section 5.1). */
/* A stream holds its request's header fields until the response has been read. This allows 5 KiB for each stream. */
#define SHARED_FIELDS_MAX (640U * 1024U)
#define EVICTABLE_MS 100U /* A connection is not evicted sooner, because its request may be about to arrive. */
/* Size of the read buffer that the connections of a batch share. */
#define BATCH_BYTES ((size_t)GN_OS_RING_MAX * 16384)

enum phase {
    /* The HTTP version is not known yet, because too few bytes have arrived or the TLS handshake is running. */
    OPENING,
    HTTP_1,
    HTTP_2,
    LINGERING, /* The server has shut down its side and waits for the client to close. */
    CLOSING,
};

/* The fields that every read and write needs are grouped at the start, because with many connections each access is
 * a cache miss. */
struct conn {
    union {
        uv_stream_t stream;
        uv_pipe_t pipe;
        uv_tcp_t tcp;
        uv_handle_t handle;
    } u;
    struct gn_uv_http_base *base;
    struct gn_h1_prefetch_hints hints;
    struct gn_uv_http_turn turn;
    uv_os_fd_t fd; /* The socket, which libuv owns. */
    enum phase phase;
    bool reading;
    bool eof;
    bool pumping;
    bool batched; /* The connection is in the pending read batch. */
    bool held;    /* Output is held back to be sent with the rest of the batch. */
    /* Time at which the connection last made progress or entered its current phase, whichever is later. */
    uint64_t progress_ms;
    struct gn_tls *tls;      /* The TLS session, or NULL for a plaintext connection. */
    struct gn_h1_server *h1; /* Either h1 or h2 is set once the HTTP version is known. */
    struct gn_h2 *h2;
    uint64_t written;        /* Number of bytes that the socket has accepted, without those of `flight`. */
    struct gn_list receipts; /* The struct gn_http_receipt of each response whose arrival is awaited. */
    struct gn_buffer stash;  /* Bytes that were read but not yet consumed. */
    struct gn_h1_output out; /* Output that has not been passed to libuv yet. */
    struct gn_buffer flight; /* Bytes that libuv is currently writing. */
    /* Unsent bytes of `flight` at the last timeout check, used to detect a client that does not read. */
    size_t flight_left;
    uv_write_t write;
    uv_shutdown_t shutdown;
    struct gn_list_node node;
    struct gn_addr local;
    struct gn_addr peer;
    uint64_t unacknowledged; /* The length of the socket's send queue when the receipts were last checked. */
    uint64_t rate_since_ms, rate_since_written; /* The time and `written` when the rate was last measured. */
    uint64_t acknowledged; /* HTTP/2 only: the bytes that the client had acknowledged at the last timeout check. */
    unsigned probe_s;      /* The shortest time of a strict gn_uv_http_socket_probe, or 0. */
    bool is_unix;
    bool may_skip_tls; /* The first byte decides whether the connection uses TLS, and has not arrived yet. */
    /* True if the connection was accepted although connections_max was reached. While the server is full, it serves
     * only urgent requests, such as health checks. */
    bool extra;
};

struct gn_uv_http_batch {
    struct gn_os_ring *ring;
    /* Deferred task that processes an incomplete batch of connections after libuv has polled the sockets. */
    struct gn_uv_http_turn turn;
    struct conn *conns[GN_OS_RING_MAX];
    size_t len;
    uint8_t *bytes; /* Read buffer of BATCH_BYTES bytes. */
};

static uint64_t now_ms(const struct conn *c)
{
    return uv_now(c->base->config.loop);
}

static uint64_t to_ms(gn_time_us t)
{
    return gn_time_add(t, 999) / 1000;
}

static bool is_all_sent(const struct conn *c)
{
    return c->out.bytes.len == 0 && c->flight.len == 0 && c->out.file_left == 0;
}

static bool has_exchanges(const struct conn *c)
{
    return (c->h1 && gn_h1_server_is_busy(c->h1)) || (c->h2 && gn_h2_streams(c->h2) > 0);
}

/* ---- Receipts ---- */

static bool on_receipt_requested(void *conn, struct gn_http_receipt *r)
{
    struct conn *c = conn;
    if (!c->is_unix)
        gn_list_push_back(&c->receipts, &r->node);
    return !c->is_unix;
}

/* Records where the responses of the newest receipts end, as soon as the socket has accepted all output. */
static void locate_receipts(struct conn *c)
{
    for (struct gn_list_node *n = gn_list_last(&c->receipts); n && is_all_sent(c); n = gn_list_prev(&c->receipts, n)) {
        struct gn_http_receipt *r = GN_CONTAINER_OF(n, struct gn_http_receipt, node);
        if (r->end > 0)
            return;
        r->end = c->written;
    }
}

/* Marks the receipts whose responses have arrived. If `is_closing` is true, no reset can be awaited any longer. Returns
 * false if the connection is broken. */
static bool check_receipts(struct conn *c, bool is_closing)
{
    if (gn_list_is_empty(&c->receipts))
        return true;
    const struct gn_uv_http_socket_delivery delivery = gn_uv_http_socket_delivery(c->fd);
    if (delivery.unacknowledged != c->unacknowledged)
        c->progress_ms = now_ms(c);
    c->unacknowledged = delivery.unacknowledged;
    GN_LIST_FOR (n, &c->receipts) {
        struct gn_http_receipt *r = GN_CONTAINER_OF(n, struct gn_http_receipt, node);
        if (delivery.is_broken || r->end == 0 || r->end + delivery.unacknowledged > c->written)
            break;
        r->acknowledged_ms = r->acknowledged_ms ? r->acknowledged_ms : now_ms(c);
        r->is_delivered =
            is_closing || delivery.is_finished || now_ms(c) - r->acknowledged_ms >= GN_HTTP_RECEIPT_GRACE_MS;
    }
    return !delivery.is_broken;
}

/* Reports the receipts whose responses have arrived. On a closed connection, it reports the other receipts too. */
static void report_receipts(struct conn *c)
{
    for (struct gn_list_node *n; (n = gn_list_first(&c->receipts)) != NULL;) {
        struct gn_http_receipt *r = GN_CONTAINER_OF(n, struct gn_http_receipt, node);
        if (!r->is_delivered && c->phase != CLOSING)
            return;
        gn_list_remove(n);
        r->on_done(r, r->is_delivered);
    }
}

/* Such a connection stays open and silent. A TLS close_notify that the client leaves unread would cause a reset. */
static bool awaits_only_receipts(const struct conn *c)
{
    return !gn_list_is_empty(&c->receipts) && !has_exchanges(c);
}

/* ---- Creation and destruction ---- */

static void forget_file(struct conn *c)
{
    if (c->out.file_left > 0)
        (void)close(c->out.file);
    c->out.file_left = 0;
}

/* Frees the HTTP state, which closes all open exchanges. */
static void free_http(struct conn *c)
{
    gn_h1_server_free(c->h1);
    gn_h2_free(c->h2);
    c->h1 = NULL;
    c->h2 = NULL;
}

static void on_closed(uv_handle_t *handle)
{
    struct conn *c = handle->data;
    struct gn_uv_http_base *b = c->base;
    const struct gn_alloc *alloc = &b->pool.alloc;
    free_http(c);
    report_receipts(c);
    /* The connection cannot be in a read batch, because libuv runs close callbacks after the check handle that
     * processes the batch. */
    GN_CHECK(!c->batched);
    gn_list_remove(&c->node);
    gn_list_remove(&c->turn.node);
    b->counters.connections--;
    b->open[c->is_unix]--;
    forget_file(c);
    gn_tls_free(c->tls);
    gn_buffer_fini(&c->stash, alloc);
    gn_buffer_fini(&c->out.bytes, alloc);
    gn_buffer_fini(&c->flight, alloc);
    gn_alloc_free(alloc, c);
    gn_uv_http_base_closed(b);
}

/* Closes the socket immediately. The exchanges are closed later, from the event loop. */
static void close_conn(struct conn *c)
{
    if (c->phase == CLOSING)
        return;
    (void)check_receipts(c, true);
    if (c->h1 && !c->is_unix && gn_h1_server_needs_reset(c->h1))
        gn_uv_http_socket_reset_on_close(c->fd);
    c->phase = CLOSING;
    gn_list_remove(&c->turn.node);
    uv_close(&c->u.handle, on_closed);
}

static void enqueue_conn(struct conn *c)
{
    if (c->phase != CLOSING)
        gn_uv_http_base_enqueue(c->base, &c->turn);
}

static void on_kick(void *conn)
{
    enqueue_conn(conn);
}

/* ---- Output ---- */

static void pump_conn(struct conn *c);

/* Returns a buffer's memory to the pool. Idle connections then hold no buffer memory, and the next connection that
 * sends can reuse it. */
static void empty_buffer(const struct conn *c, struct gn_buffer *b)
{
    gn_buffer_fini(b, &c->base->pool.alloc);
}

static void limit_unsent(struct conn *c, uint64_t bytes)
{
    c->rate_since_ms = now_ms(c);
    c->rate_since_written = c->written;
    if (!c->is_unix)
        gn_uv_http_socket_limit_unsent(c->fd, (unsigned)gn_min(gn_max(bytes, UNSENT_MIN), UNSENT_MAX));
}

static void adapt_unsent_limit(struct conn *c)
{
    const uint64_t elapsed_ms = now_ms(c) - c->rate_since_ms;
    if (elapsed_ms >= RATE_MS)
        limit_unsent(c, (c->written - c->rate_since_written) * UNSENT_MS / elapsed_ms);
}

static void on_write(uv_write_t *req, int status)
{
    struct conn *c = GN_CONTAINER_OF(req, struct conn, write);
    c->base->counters.bytes_out += c->flight.len;
    c->written += status < 0 ? 0U : c->flight.len;
    empty_buffer(c, &c->flight);
    if (status >= 0)
        locate_receipts(c);
    if (c->phase == HTTP_2)
        adapt_unsent_limit(c);
    c->out.flight = 0;
    c->flight_left = 0;
    c->progress_ms = now_ms(c);
    if (status < 0)
        close_conn(c);
    else
        pump_conn(c);
}

/* Starts a libuv write of c->flight. Returns false if that fails. */
static bool write_flight(struct conn *c)
{
    /* uv_buf_init would truncate a length of 4 GiB or more. */
    const uv_buf_t buf = {.base = (char *)c->flight.data + c->flight.at, .len = c->flight.len};
    c->out.flight = c->flight.len;
    c->flight_left = c->flight.len;
    return uv_write(&c->write, &c->u.stream, &buf, 1, on_write) == 0;
}

static bool is_try_again(ssize_t result)
{
    return result == -EAGAIN || result == -EINTR || result == -ENOBUFS;
}

/* Records the `result` of a send, which is a byte count or -errno. Returns the bytes sent, or a negative value if
 * the connection is broken. */
static ssize_t count_sent(struct conn *c, ssize_t result)
{
    if (result > 0) {
        c->base->counters.bytes_out += (size_t)result;
        c->written += (size_t)result;
    }
    if (result > 0 && c->phase != OPENING) /* Progress restarts the timeout, except during the handshake. */
        c->progress_ms = now_ms(c);
    return is_try_again(result) ? 0 : result;
}

/* Sends as much as the socket accepts now. Returns the bytes sent, or a negative value if the connection is broken.
 * Uses send(2) because uv_try_write calls write(2), which takes a slower path through the kernel. */
static ssize_t try_write(struct conn *c, struct gn_slice data)
{
    GN_CHECK(c->flight.len == 0); /* No write may be pending, because these bytes would be sent before its data. */
    const ssize_t n = send(c->fd, data.data, data.len, MSG_NOSIGNAL);
    return count_sent(c, n < 0 ? -errno : n);
}

static void advance_file(struct conn *c, size_t len)
{
    c->out.file_at += len;
    c->out.file_left -= len;
    if (c->out.file_left == 0)
        (void)close(c->out.file);
}

/* Sends the next piece of the file with a libuv write, because libuv reports only completed writes and not socket
 * writability. */
static bool send_file_piece(struct conn *c)
{
    size_t len = c->out.file_left < FILE_PIECE ? (size_t)c->out.file_left : FILE_PIECE;
    uint8_t *room = gn_buffer_room(&c->flight, &c->base->pool.alloc, len);
    ssize_t n = room ? pread(c->out.file, room, len, (off_t)c->out.file_at) : -1;
    if (n <= 0)
        return false; /* Abort so that the client notices the truncated or unreadable file. */
    gn_buffer_grow(&c->flight, (size_t)n);
    advance_file(c, (size_t)n);
    return write_flight(c);
}

/* Sends as much of the pending file as the socket accepts. Returns false if the connection must be closed. */
static bool send_file(struct conn *c)
{
    off_t at = (off_t)c->out.file_at;
    size_t len = c->out.file_left < FILE_TURN ? (size_t)c->out.file_left : FILE_TURN;
    ssize_t n = sendfile(c->fd, c->out.file, &at, len);
    if (n < 0 && errno == EAGAIN)
        return send_file_piece(c);
    if (n <= 0)
        return false;
    c->base->counters.bytes_out += (uint64_t)n;
    c->written += (uint64_t)n;
    c->progress_ms = now_ms(c);
    advance_file(c, (size_t)n);
    if (c->out.file_left > 0)
        /* Send the rest in the next loop iteration, so that one fast client cannot starve the others. */
        enqueue_conn(c);
    return true;
}

/* Encrypts about SEAL_STEP bytes of the pending output into gn_tls_out. Returns false on failure. */
static bool seal_output(struct conn *c)
{
    struct gn_slice plain = gn_buffer_slice(&c->out.bytes);
    plain.len = plain.len < SEAL_STEP * 5 / 4 ? plain.len : SEAL_STEP; /* A short rest needs no call of its own. */
    if (plain.len > 0 && gn_tls_write(c->tls, plain))
        return false;
    gn_buffer_consume(&c->out.bytes, plain.len);
    if (c->out.bytes.len == 0)
        empty_buffer(c, &c->out.bytes);
    return true;
}

static bool send_tls_step(struct conn *c)
{
    const struct gn_alloc *alloc = &c->base->pool.alloc;
    if (!seal_output(c))
        return false;
    struct gn_slice sealed = gn_tls_out(c->tls);
    if (sealed.len == 0)
        return true;
    ssize_t n = try_write(c, sealed);
    if (n < 0)
        return false;
    gn_tls_sent(c->tls, (size_t)n);
    sealed = gn_tls_out(c->tls);
    if (sealed.len == 0)
        return true;
    if (!gn_buffer_append(&c->flight, alloc, sealed.data, sealed.len))
        return false;
    gn_tls_sent(c->tls, sealed.len);
    return write_flight(c);
}

static bool flush_tls(struct conn *c)
{
    do {
        if (!send_tls_step(c))
            return false;
    } while (c->flight.len == 0 && c->out.bytes.len > 0);
    return true;
}

static bool has_output(const struct conn *c)
{
    return (c->phase == HTTP_1 || c->phase == HTTP_2) && c->flight.len == 0 && c->out.bytes.len > 0;
}

/* Sends the pending output. Returns false if the connection is broken. */
static bool flush_conn(struct conn *c)
{
    struct gn_buffer *out = &c->out.bytes;
    if (c->flight.len > 0)
        return true;
    if (c->held && has_output(c) && out->len <= HELD_MAX) {
        enqueue_conn(c); /* Schedule deferred work, which keeps the connection open until the delayed output is sent. */
        return true;
    }
    if (c->tls)
        return flush_tls(c);
    if (out->len == 0)
        return c->out.file_left == 0 || send_file(c);
    ssize_t n = try_write(c, gn_buffer_slice(out));
    if (n < 0)
        return false;
    gn_buffer_consume(out, (size_t)n);
    if (out->len == 0) {
        empty_buffer(c, out);
        return c->out.file_left == 0 || send_file(c);
    }
    struct gn_buffer spare = c->flight;
    c->flight = *out;
    *out = spare;
    out->at = 0;
    return write_flight(c);
}

/* ---- Selecting the HTTP version ---- */

/* The streams of an HTTP/2 connection share one socket, so the shortest time applies. */
static void on_probe(void *conn, unsigned seconds, bool strict)
{
    struct conn *c = conn;
    if (c->is_unix || c->phase == CLOSING || (c->probe_s && (!strict || c->probe_s <= seconds)))
        return;
    c->probe_s = strict ? seconds : 0;
    gn_uv_http_socket_probe(c->fd, seconds, strict);
}

static uint64_t conn_backlog(void *conn)
{
    const struct conn *c = conn;
    const uint64_t in_kernel = c->is_unix || c->phase == CLOSING ? 0 : gn_uv_http_socket_delivery(c->fd).unacknowledged;
    return c->out.bytes.len + uv_stream_get_write_queue_size(&c->u.stream) + in_kernel;
}

static bool conn_has_hung_up(void *conn)
{
    const struct conn *c = conn;
    return c->phase == CLOSING || gn_uv_http_socket_has_hung_up(c->fd);
}

static struct gn_slice tls_client_cert(void *conn)
{
    const struct conn *c = conn;
    return gn_tls_peer(c->tls);
}

static struct gn_http_streams_config streams_of(struct conn *c)
{
    struct gn_http_streams_config config = gn_uv_http_base_streams(c->base, c->tls != NULL, c->extra);
    config.kick = on_kick;
    config.probe = on_probe;
    config.backlog = conn_backlog;
    config.has_hung_up = conn_has_hung_up;
    config.window_growth = &c->base->window_growth;
    config.request_receipt = on_receipt_requested;
    config.client_cert = c->tls ? tls_client_cert : NULL;
    config.conn = c;
    config.from_unix = c->is_unix;
    config.peer = c->peer;
    config.local = c->local;
    return config;
}

static bool begin_http2(struct conn *c)
{
    const bool sanitized = GN_HTTP_POOL_HELD == 0; /* AddressSanitizer tracks only memory from the C library. */
    const struct gn_h2_config config = {.http = streams_of(c),
                                        .fields_max = c->base->shares_fairly ? SHARED_FIELDS_MAX : 0,
                                        .library = &c->base->library_pool.alloc,
                                        .home = sanitized ? NULL : &c->base->h2_arenas.alloc};
    c->phase = HTTP_2;
    limit_unsent(c, UNSENT_MIN);
    return gn_h2_new(&c->h2, &config) == GN_OK;
}

/* Switches to HTTP/2 if the request asks for h2c (RFC 7540 section 3.2). A request with a body stays on HTTP/1.1,
 * because the body would have to be read first. */
static bool upgrade_to_http2(void *conn, const struct gn_h1_head *head)
{
    struct conn *c = conn;
    const struct gn_http_headers fields = {.items = head->fields, .len = head->fields_len};
    struct gn_h2_settings settings;
    if (head->minor != 1 || c->tls || head->framing != GN_H1_NO_BODY || !gn_h2_is_upgrade_request(&settings, fields))
        return false;
    const struct gn_exchange_request request = {.method = gn_http_method_parse(head->method),
                                                .method_text = head->method,
                                                .target = head->target,
                                                .host = head->host,
                                                .headers = fields};
    if (gn_h1_server_switch(c->h1, "h2c") || !begin_http2(c) ||
        gn_h2_upgrade(c->h2, &request, gn_slice_of(settings.bytes, settings.len), now_ms(c)))
        close_conn(c); /* Memory ran out, or the client's settings are invalid. */
    return true;
}

static bool begin_http1(struct conn *c)
{
    const struct gn_h1_server_config config = {.http = streams_of(c),
                                               .log = c->base->config.log,
                                               .out = &c->out,
                                               .sends_files = !c->tls,
                                               .upgrade = upgrade_to_http2};
    c->phase = HTTP_1;
    return gn_h1_server_new(&c->h1, &config, c->progress_ms) == GN_OK;
}

/* Selects HTTP/2 if the connection starts with its preface (prior knowledge, RFC 9113 section 3.3), and HTTP/1.1
 * otherwise. */
static void detect_version(struct conn *c, struct gn_slice in)
{
    enum gn_h2_guess guess = gn_h2_detect(in);
    if (guess != GN_H2_TOO_FEW && !(guess == GN_H2_YES ? begin_http2(c) : begin_http1(c)))
        close_conn(c);
}

/* ---- Input ---- */

/* Returns true if the socket should be read. Reading stops for a paused body or too many pipelined requests, which
 * slows the client down through TCP. HTTP/2 has its own flow control, and must receive requests and cancellations
 * during a download. It stops only if a client that does not read has provoked many frames. */
static bool wants_input(const struct conn *c)
{
    if (c->eof || c->stash.len >= GN_UV_HTTP_STASH_MAX)
        return false;
    if (c->phase == HTTP_2)
        return c->flight.len == 0 || !gn_h2_is_backed_up(c->h2);
    return c->phase != HTTP_1 || c->stash.len == 0 || !gn_h1_server_is_paused(c->h1);
}

/* Supplies the read buffer. With batching, the buffer is empty, so libuv reads nothing and passes UV_ENOBUFS to
 * on_read. */
static void on_alloc(uv_handle_t *handle, size_t suggested, uv_buf_t *buf)
{
    struct conn *c = handle->data;
    (void)suggested;
    gn_prefetch(&c->base, offsetof(struct conn, write) - offsetof(struct conn, base));
    /* Prefetch the connection's state now, so that it loads into the CPU cache during the read system call. */
    gn_h1_server_prefetch(&c->hints);
    *buf = uv_buf_init((char *)c->base->read_buffer, c->base->batch ? 0 : sizeof c->base->read_buffer);
}

static void on_read(uv_stream_t *stream, ssize_t n, const uv_buf_t *buf);

static void read_if_wanted(struct conn *c)
{
    bool want = wants_input(c);
    if (want == c->reading)
        return;
    c->reading = want;
    if (!want)
        (void)uv_read_stop(&c->u.stream);
    else if (uv_read_start(&c->u.stream, on_alloc, on_read) != 0)
        close_conn(c);
}

/* Shuts down the sending side and waits for the client to close. Closing with unread input would send a TCP reset,
 * which can overtake the response (RFC 9112 section 9.6). */
static void begin_lingering(struct conn *c)
{
    (void)check_receipts(c, true);
    c->phase = LINGERING;
    c->progress_ms = now_ms(c);
    empty_buffer(c, &c->stash);
    if (c->tls)
        gn_tls_close(c->tls);
    if ((c->tls && !flush_conn(c)) || c->eof || uv_shutdown(&c->shutdown, &c->u.stream, NULL) != 0)
        close_conn(c);
    else
        read_if_wanted(c);
}

static bool pump_http2(struct conn *c, struct gn_slice *in)
{
    uint64_t now = now_ms(c);
    if (in->len > 0) {
        enum gn_err err = gn_h2_read(c->h2, *in, now);
        *in = gn_slice_of(in->data + in->len, 0);
        if (c->flight.len == 0) /* Input must not postpone the write timeout of a client that does not read. */
            c->progress_ms = now;
        if (err)
            return false;
    }
    if (c->base->draining)
        gn_h2_drain(c->h2);
    if (c->flight.len > 0)
        return true; /* on_write continues when the pending write completes. */
    if (gn_h2_write(c->h2, &c->out.bytes, OUT_STEP, now))
        return false;
    if (c->out.bytes.len >= OUT_STEP)
        /* Send the rest in the next loop iteration, so that one fast client cannot starve the others. */
        enqueue_conn(c);
    return flush_conn(c);
}

/* Consumes as much HTTP/1.1 input as possible. Returns true if the caller should call again, because a response
 * finished or the protocol changed. */
static bool pump_http1(struct conn *c, struct gn_slice *in)
{
    bool stays = gn_h1_server_read(c->h1, in, now_ms(c));
    if (c->phase == HTTP_2) { /* The connection was just upgraded, so the remaining input is HTTP/2. */
        gn_h1_server_free(c->h1);
        c->h1 = NULL;
        return true;
    }
    if (c->phase == CLOSING || !stays)
        return false;
    if (!flush_conn(c)) {
        close_conn(c);
        return false;
    }
    bool again = gn_h1_server_sent(c->h1, now_ms(c));
    gn_h1_server_get_hints(c->h1, &c->hints);
    if (c->flight.len == 0 && !is_all_sent(c))
        /* The handler wrote more. Send it in the next loop iteration, so that one fast client cannot starve the
         * others. */
        enqueue_conn(c);
    return again;
}

static bool consume_input(struct conn *c, struct gn_slice *in)
{
    if (c->phase == OPENING && !c->tls)
        detect_version(c, *in);
    if (c->phase == HTTP_1)
        return pump_http1(c, in);
    bool fine = c->phase == HTTP_2 ? pump_http2(c, in) : c->phase == CLOSING || flush_conn(c);
    if (!fine)
        close_conn(c);
    return false;
}

static enum gn_h1_disposition disposition_of(const struct conn *c)
{
    if (c->phase == HTTP_1)
        return gn_h1_server_disposition(c->h1, c->eof);
    /* An HTTP/2 connection is aborted once the client has closed its sending side. */
    if (c->phase == HTTP_2 && !c->eof)
        return gn_h2_is_over(c->h2) && is_all_sent(c) ? GN_H1_CLOSE_AFTER_RESPONSE : GN_H1_KEEP_OPEN;
    return c->eof || c->base->draining ? GN_H1_ABORT : GN_H1_KEEP_OPEN;
}

/* Decides, after input has been processed, whether to close the connection, to wait for the client to close it, or
 * to keep reading. */
static void settle_conn(struct conn *c)
{
    if (c->phase >= LINGERING)
        return;
    locate_receipts(c);
    const bool is_broken = c->eof && !check_receipts(c, false);
    report_receipts(c);
    /* Keep the connection open while it has deferred work. */
    const bool has_work = gn_list_is_linked(&c->turn.node) || awaits_only_receipts(c);
    const enum gn_h1_disposition disposition = is_broken ? GN_H1_ABORT : has_work ? GN_H1_KEEP_OPEN : disposition_of(c);
    if (disposition == GN_H1_ABORT)
        close_conn(c);
    else if (disposition == GN_H1_CLOSE_AFTER_RESPONSE)
        begin_lingering(c);
    else
        read_if_wanted(c);
}

static void pump_input(struct conn *c, struct gn_slice *in)
{
    unsigned responses = 0;
    c->pumping = true;
    gn_list_remove(&c->turn.node);
    if (c->base->draining && c->phase == HTTP_1)
        gn_h1_server_drain(c->h1);
    while (consume_input(c, in)) {
        if (++responses == RESPONSES_MAX) {
            enqueue_conn(c); /* Continue in the next loop iteration, so that other connections are served too. */
            break;
        }
    }
    c->pumping = false;
}

static void pump_conn(struct conn *c)
{
    if (c->phase == CLOSING || c->pumping)
        return;
    struct gn_slice in = gn_buffer_slice(&c->stash);
    size_t before = in.len;
    pump_input(c, &in);
    gn_buffer_consume(&c->stash, before - in.len);
    if (c->stash.len == 0)
        empty_buffer(c, &c->stash);
    settle_conn(c);
}

static void run_conn_turn(struct gn_uv_http_turn *t)
{
    pump_conn(GN_CONTAINER_OF(t, struct conn, turn));
}

/* Processes plaintext from the client and buffers the part that cannot be consumed yet. */
static void process_input(struct conn *c, struct gn_slice in)
{
    const struct gn_alloc *alloc = &c->base->pool.alloc;
    bool waits = c->stash.len > 0;
    if (!waits)
        pump_input(c, &in);
    if (c->phase != CLOSING && in.len > 0 && !gn_buffer_append(&c->stash, alloc, in.data, in.len))
        close_conn(c);
    if (waits)
        pump_conn(c);
    else
        settle_conn(c);
}

/* Starts HTTP after the TLS handshake. HTTP/2 is used only if ALPN selected it (RFC 9113 section 3.2). */
static void begin_http(struct conn *c)
{
    struct gn_tls_info info;
    gn_tls_info(c->tls, &info);
    c->progress_ms = now_ms(c);
    if (!(gn_http_slice_is(info.alpn, "h2") ? begin_http2(c) : begin_http1(c)))
        close_conn(c);
    else
        process_input(c, gn_slice_of(NULL, 0)); /* For HTTP/2, this sends the server's SETTINGS frame. */
}

static void fail_tls(struct conn *c, const char *reason)
{
    GN_LOG(c->base->config.log, GN_LOG_DEBUG, "http.tls.failed", GN_F_STR("reason", reason),
           GN_F_ADDR("peer", &c->peer));
    c->base->counters.refused++;
    c->base->traffic.counts[GN_HTTP_TRAFFIC_TLS_FAILED]++;
    free_http(c);
    empty_buffer(c, &c->out.bytes);
    begin_lingering(c); /* Wait for the client to close the connection, so that it receives the TLS alert. */
}

static void end_input(struct conn *c)
{
    c->eof = true;
    pump_conn(c); /* Serve the requests that arrived before the EOF, and then close. */
}

static void read_tls(struct conn *c, struct gn_slice in)
{
    struct gn_tls_event ev;
    do {
        gn_tls_read(c->tls, &ev, &in);
        if (ev.type == GN_TLS_OPENED)
            begin_http(c);
        else if (ev.type == GN_TLS_DATA)
            process_input(c, ev.data);
    } while (c->phase < LINGERING && (ev.type == GN_TLS_OPENED || ev.type == GN_TLS_DATA));
    if (c->phase >= LINGERING)
        return;
    if (ev.type == GN_TLS_FAILED)
        fail_tls(c, ev.reason);
    else if (ev.type == GN_TLS_CLOSED)
        end_input(c);
    else if (!flush_conn(c)) /* Send the TLS handshake's own output. */
        close_conn(c);
}

/* Handles the result of a read. `n` is the number of bytes or a libuv error. */
static void handle_read(struct conn *c, const uint8_t *bytes, ssize_t n)
{
    if (c->phase == CLOSING || n == 0)
        return;
    if (n < 0) {
        c->reading = false;
        (void)uv_read_stop(&c->u.stream);
        if (n != UV_EOF || c->phase == LINGERING)
            close_conn(c);
        else
            end_input(c);
        return;
    }
    const struct gn_slice in = gn_slice_of(bytes, (size_t)n);
    c->base->counters.bytes_in += in.len;
    if (c->phase == LINGERING)
        return;
    if (c->may_skip_tls && bytes[0] != TLS_HANDSHAKE) {
        gn_tls_free(c->tls);
        c->tls = NULL;
    }
    c->may_skip_tls = false;
    if (c->tls)
        read_tls(c, in);
    else
        process_input(c, in);
}

/* ---- Batched I/O ---- */

/* Reads and processes the connections. Moves those that have output to the front of `conns` and returns their
 * number. */
static size_t receive_batch(struct gn_uv_http_batch *batch, struct conn **conns, size_t len)
{
    struct gn_os_ring_transfer reads[GN_OS_RING_MAX];
    const size_t share = BATCH_BYTES / len < GN_UV_HTTP_READ_MAX ? BATCH_BYTES / len : GN_UV_HTTP_READ_MAX;
    size_t writers = 0;
    for (size_t i = 0; i < len; i++)
        reads[i] = (struct gn_os_ring_transfer){.fd = conns[i]->fd, .to = batch->bytes + i * share, .len = share};
    gn_os_ring_receive(batch->ring, reads, len);
    for (size_t i = 0; i < len; i++) {
        const ssize_t n = reads[i].result;
        conns[i]->held = true;
        handle_read(conns[i], reads[i].to, n == 0 ? UV_EOF : is_try_again(n) ? 0 : n);
        conns[i]->held = false;
    }
    for (size_t i = 0; i < len; i++) {
        struct conn *c = conns[i];
        if (!has_output(c))
            continue;
        if (!c->tls || seal_output(c))
            conns[writers++] = c;
        else
            close_conn(c);
    }
    return writers;
}

/* Sends the output of the connections with one system call. pump_conn then sends any remainder in the normal way. */
static void send_batch(struct gn_uv_http_batch *batch, struct conn **conns, size_t len)
{
    struct gn_os_ring_transfer writes[GN_OS_RING_MAX];
    for (size_t i = 0; i < len; i++) {
        const struct conn *c = conns[i];
        const struct gn_slice out = c->tls ? gn_tls_out(c->tls) : gn_buffer_slice(&c->out.bytes);
        writes[i] = (struct gn_os_ring_transfer){.fd = c->fd, .from = out.data, .len = out.len};
    }
    gn_os_ring_send(batch->ring, writes, len);
    for (size_t i = 0; i < len; i++) {
        /* Record all results before any handler runs, because a handler may write to any connection. */
        struct conn *c = conns[i];
        const ssize_t n = count_sent(c, writes[i].result);
        if (n < 0)
            close_conn(c);
        else if (c->tls)
            gn_tls_sent(c->tls, (size_t)n);
        else if ((size_t)n < writes[i].len)
            gn_buffer_consume(&c->out.bytes, (size_t)n);
        else
            empty_buffer(c, &c->out.bytes);
    }
    for (size_t i = 0; i < len; i++)
        pump_conn(conns[i]);
}

static void serve_batch(struct gn_uv_http_turn *turn)
{
    struct gn_uv_http_batch *batch = GN_CONTAINER_OF(turn, struct gn_uv_http_batch, turn);
    struct conn *conns[GN_OS_RING_MAX];
    size_t len = 0;
    for (size_t i = 0; i < batch->len; i++) {
        struct conn *c = batch->conns[i];
        c->batched = false;
        if (c->reading && c->phase != CLOSING) /* A closed connection's descriptor may already have been reused. */
            conns[len++] = c;
    }
    batch->len = 0;
    if (len > 0)
        send_batch(batch, conns, receive_batch(batch, conns, len));
}

static void join_batch(struct conn *c)
{
    struct gn_uv_http_batch *batch = c->base->batch;
    if (c->batched)
        return;
    c->batched = true;
    batch->conns[batch->len++] = c;
    if (batch->len == GN_OS_RING_MAX)
        serve_batch(&batch->turn);
    else
        gn_uv_http_base_after_poll(c->base, &batch->turn);
}

static void on_read(uv_stream_t *stream, ssize_t n, const uv_buf_t *buf)
{
    struct conn *c = stream->data;
    if (n == UV_ENOBUFS && buf->len == 0)
        join_batch(c);
    else
        handle_read(c, (const uint8_t *)buf->base, n);
}

enum gn_err gn_uv_http_conn_begin_batches(struct gn_uv_http_base *b)
{
    const struct gn_alloc *alloc = b->config.alloc;
    if (b->batch)
        return GN_OK;
    b->batch = gn_alloc_zeroed(alloc, 1, sizeof *b->batch);
    if (!b->batch)
        return GN_E_NO_MEMORY;
    b->batch->turn.run = serve_batch;
    /* The buffer is not zeroed, so unused pages stay untouched. */
    b->batch->bytes = gn_alloc_resize(alloc, NULL, BATCH_BYTES);
    const enum gn_err err = b->batch->bytes ? gn_os_ring_new(&b->batch->ring, alloc) : GN_E_NO_MEMORY;
    if (err)
        gn_uv_http_conn_end_batches(b);
    return err;
}

void gn_uv_http_conn_end_batches(struct gn_uv_http_base *b)
{
    if (!b->batch)
        return;
    GN_CHECK(b->batch->len == 0);
    gn_os_ring_free(b->batch->ring);
    gn_alloc_free(b->config.alloc, b->batch->bytes);
    gn_alloc_free(b->config.alloc, b->batch);
    b->batch = NULL;
}

/* ---- Timeouts ---- */

/* Returns the timeout for the connection's current phase, or 0 if the HTTP layer's timeouts apply. */
static uint64_t conn_timeout_ms(const struct conn *c)
{
    const struct gn_uv_http_server_config *config = &c->base->config;
    if (c->phase == LINGERING)
        return to_ms(config->linger_us);
    if (awaits_only_receipts(c))
        return to_ms(config->write_timeout_us);
    if (c->phase == OPENING) /* The header timeout covers the entire TLS handshake. */
        return to_ms(c->tls ? config->head_timeout_us : config->idle_timeout_us);
    return c->flight.len > 0 && !(c->h1 && gn_h1_server_is_lasting(c->h1)) ? to_ms(config->write_timeout_us) : 0;
}

static void sweep_http2(struct conn *c, uint64_t now)
{
    const struct gn_uv_http_server_config *config = &c->base->config;
    if (gn_h2_streams(c->h2) == 0 && now - c->progress_ms >= to_ms(config->idle_timeout_us)) {
        c->base->counters.timeouts++;
        gn_h2_drain(c->h2);
    } else {
        gn_h2_sweep(c->h2, now, to_ms(config->body_timeout_us), to_ms(config->write_timeout_us));
    }
    enqueue_conn(c);
}

/* After limit_unsent has lowered its limit, the socket accepts nothing until it has sent what it holds, which can be
 * megabytes. Only the acknowledgements then show that a slow client still reads. */
static void note_acknowledgements(struct conn *c, uint64_t now)
{
    const uint64_t acknowledged = c->written + c->flight.len + c->out.bytes.len - conn_backlog(c);
    if (acknowledged > c->acknowledged)
        c->progress_ms = now;
    c->acknowledged = acknowledged;
}

static void sweep_conn(struct conn *c, uint64_t now)
{
    const struct gn_uv_http_server_config *config = &c->base->config;
    if (c->phase < LINGERING && !gn_list_is_empty(&c->receipts)) {
        if (check_receipts(c, false))
            enqueue_conn(c); /* settle_conn reports the receipts, and may then close the connection. */
        else
            close_conn(c);
    }
    uint64_t timeout = conn_timeout_ms(c);
    if (c->flight.len > 0) {
        size_t left = uv_stream_get_write_queue_size(&c->u.stream);
        if (left < c->flight_left)
            c->progress_ms = now;
        c->flight_left = left < c->flight_left ? left : c->flight_left;
        if (c->phase == HTTP_2)
            note_acknowledgements(c, now);
    }
    if (timeout > 0 && now - c->progress_ms >= timeout) {
        c->base->counters.timeouts += c->phase != LINGERING;
        const bool is_unused = c->phase == OPENING && !c->tls;
        c->base->traffic.counts[GN_HTTP_TRAFFIC_TIMED_OUT] += c->phase != LINGERING && !is_unused;
        close_conn(c);
    } else if (timeout == 0 && c->phase == HTTP_2) {
        sweep_http2(c, now);
    } else if (timeout == 0 && c->phase == HTTP_1) {
        gn_h1_server_sweep(c->h1, now, to_ms(config->idle_timeout_us), to_ms(config->head_timeout_us),
                           to_ms(config->body_timeout_us));
    }
}

void gn_uv_http_conn_sweep_all(struct gn_uv_http_base *b, bool force)
{
    GN_LIST_FOR_SAFE (node, after, &b->conns) { /* close_conn frees a connection later, from the event loop. */
        struct conn *c = GN_CONTAINER_OF(node, struct conn, node);
        if (force)
            close_conn(c);
        else
            sweep_conn(c, uv_now(b->config.loop));
    }
}

void gn_uv_http_conn_drain_all(struct gn_uv_http_base *b)
{
    GN_LIST_FOR (node, &b->conns)
        enqueue_conn(GN_CONTAINER_OF(node, struct conn, node));
}

/* ---- Accepting connections ---- */

static void on_rejected(uv_handle_t *handle)
{
    struct conn *c = handle->data;
    struct gn_uv_http_base *b = c->base;
    gn_alloc_free(&b->pool.alloc, c);
    gn_uv_http_base_closed(b);
}

/* Closes a connection that cannot be admitted. A plaintext client first gets a best-effort 503 response. */
static void reject_conn(struct conn *c, bool is_tls)
{
    static const char text[] = "HTTP/1.1 503 Service Unavailable\r\nContent-Length: 0\r\nConnection: close\r\n"
                               "Retry-After: 1\r\n\r\n";
    if (!is_tls)
        (void)send(c->fd, text, sizeof text - 1, MSG_NOSIGNAL);
    c->base->counters.rejected++;
    uv_close(&c->u.handle, on_rejected);
}

static void read_addresses(struct conn *c)
{
    struct sockaddr_storage sys;
    int len = sizeof sys;
    memset(&sys, 0, sizeof sys);
    if (uv_tcp_getpeername(&c->u.tcp, (struct sockaddr *)&sys, &len) == 0)
        gn_uv_http_socket_from_sys(&c->peer, &sys);
    len = sizeof sys; /* A wildcard listener needs getsockname to learn which address the client used. */
    if (uv_tcp_getsockname(&c->u.tcp, (struct sockaddr *)&sys, &len) == 0)
        gn_uv_http_socket_from_sys(&c->local, &sys);
}

static void begin_conn(struct conn *c, enum gn_uv_http_kind kind)
{
    struct gn_uv_http_base *b = c->base;
    if (!c->is_unix)
        (void)uv_tcp_nodelay(&c->u.tcp, 1);
    b->counters.accepted++;
    b->counters.connections++;
    b->open[c->is_unix]++;
    gn_list_push_back(&b->conns, &c->node);
    b->on_opened(b);
    c->progress_ms = now_ms(c);
    c->may_skip_tls = kind == GN_UV_HTTP_TLS && b->admits_plaintext;
    if (kind == GN_UV_HTTP_TLS && gn_tls_new(&c->tls, b->cred, NULL, gn_slice_of(NULL, 0)))
        close_conn(c);
    else
        read_if_wanted(c);
}

/* Closes the oldest of the connections that were accepted beyond connections_max, so that idle clients cannot block
 * urgent requests. */
static void close_oldest_extra(struct gn_uv_http_base *b, bool is_unix)
{
    GN_LIST_FOR (node, &b->conns) {
        struct conn *c = GN_CONTAINER_OF(node, struct conn, node);
        if (c->extra && c->is_unix == is_unix && c->phase != CLOSING) {
            close_conn(c);
            return;
        }
    }
}

static bool is_busy(const struct conn *c)
{
    return has_exchanges(c) || !gn_list_is_empty(&c->receipts);
}

/* Applies the policy of gn_uv_http_server_limit_clients. Returns true if the new connection is admitted. */
static bool admit_client(const struct conn *incoming)
{
    struct gn_uv_http_base *b = incoming->base;
    const uint64_t client = gn_addr_client(&incoming->peer);
    struct conn *oldest_idle = NULL;
    size_t all = 0, of_client = 0;
    GN_LIST_FOR (node, &b->conns) {
        struct conn *c = GN_CONTAINER_OF(node, struct conn, node);
        if (c->is_unix || c->phase == CLOSING)
            continue;
        all++;
        of_client += gn_addr_client(&c->peer) == client;
        if (!oldest_idle && !is_busy(c))
            oldest_idle = c;
    }
    if (of_client >= b->client_max(b->config.app, &incoming->peer))
        return false;
    if (all < b->config.connections_max)
        return true;
    if (oldest_idle)
        close_conn(oldest_idle);
    return oldest_idle != NULL;
}

static bool has_same_client(const struct conn *a, const struct conn *b)
{
    return gn_addr_client(&a->peer) == gn_addr_client(&b->peer);
}

/* Closes the connection that has been idle longest. Returns false if all connections are in use. */
static bool evict_idle_conn(const struct conn *incoming, bool of_same_client)
{
    struct conn *oldest = NULL;
    uint8_t byte;
    GN_LIST_FOR (node, &incoming->base->conns) {
        struct conn *c = GN_CONTAINER_OF(node, struct conn, node);
        if (c->is_unix == incoming->is_unix && c->phase != CLOSING && now_ms(c) - c->progress_ms >= EVICTABLE_MS &&
            (!oldest || c->progress_ms < oldest->progress_ms) && !is_busy(c) && is_all_sent(c) &&
            (!of_same_client || has_same_client(c, incoming)) && recv(c->fd, &byte, 1, MSG_PEEK) <= 0)
            oldest = c;
    }
    if (oldest)
        close_conn(oldest);
    return oldest != NULL;
}

static bool has_large_share(const struct conn *of)
{
    size_t count = 0;
    GN_LIST_FOR (node, &of->base->conns) {
        const struct conn *c = GN_CONTAINER_OF(node, struct conn, node);
        count += c->phase != CLOSING && has_same_client(c, of);
    }
    return count > of->base->config.connections_max / 16U;
}

/* Applies the policy of gn_uv_http_server_share_fairly. Returns true if a connection was closed. */
static bool evict_fairly(struct conn *incoming)
{
    struct gn_uv_http_base *b = incoming->base;
    struct gn_fair_place *places = gn_alloc_zeroed(b->config.alloc, b->open[0] + b->open[1] + 1U, sizeof *places);
    size_t len = 0;
    if (!places)
        return false;
    places[len++] = (struct gn_fair_place){.holder = gn_addr_client(&incoming->peer), .size = 1, .rank = UINT64_MAX};
    GN_LIST_FOR (node, &b->conns) {
        struct conn *c = GN_CONTAINER_OF(node, struct conn, node);
        /* A client loses its idle connections first, and then the connection that has stalled longest. */
        const uint64_t rank = (uint64_t)!is_busy(c) << 62U | (now_ms(c) - c->progress_ms) << 20U | len;
        if (c->phase != CLOSING && c->is_unix == incoming->is_unix)
            places[len++] =
                (struct gn_fair_place){.holder = gn_addr_client(&c->peer), .size = 1, .rank = rank, .item = c};
    }
    struct conn *loser = gn_fair_pool_choose(places, len);
    gn_alloc_free(b->config.alloc, places);
    if (!loser || !has_large_share(loser))
        return evict_idle_conn(incoming, has_large_share(incoming));
    if (!is_busy(loser) || !evict_idle_conn(incoming, has_large_share(incoming)))
        close_conn(loser);
    return true;
}

static bool admit_conn(struct conn *c)
{
    struct gn_uv_http_base *b = c->base;
    if (!c->is_unix)
        read_addresses(c);
    if (b->client_max && !c->is_unix)
        return !b->draining && admit_client(c);
    const size_t open = b->open[c->is_unix], max = b->config.connections_max + b->exempt[c->is_unix];
    c->extra = open >= max && !(b->shares_fairly ? evict_fairly(c) : b->evicts_idle && evict_idle_conn(c, false));
    if (b->draining || (c->extra && !b->config.is_urgent))
        return false;
    if (c->extra && open >= max + EXTRA_MAX)
        close_oldest_extra(b, c->is_unix);
    return true;
}

enum gn_err gn_uv_http_conn_accept(struct gn_uv_http_base *b, uv_stream_t *listener, enum gn_uv_http_kind kind)
{
    struct conn *c = gn_alloc_zeroed(&b->pool.alloc, 1, sizeof *c);
    if (!c)
        return GN_E_NO_MEMORY;
    c->base = b;
    c->turn.run = run_conn_turn;
    gn_list_init(&c->receipts);
    c->is_unix = kind == GN_UV_HTTP_UNIX;
    int rc = c->is_unix ? uv_pipe_init(b->config.loop, &c->u.pipe, 0) : uv_tcp_init(b->config.loop, &c->u.tcp);
    if (rc != 0) {
        gn_alloc_free(&b->pool.alloc, c);
        return gn_uv_http_socket_err(rc);
    }
    b->handles++;
    c->u.handle.data = c;
    if (uv_accept(listener, &c->u.stream) != 0 || uv_fileno(&c->u.handle, &c->fd) != 0)
        uv_close(&c->u.handle, on_rejected);
    else if (!admit_conn(c))
        reject_conn(c, kind == GN_UV_HTTP_TLS);
    else
        begin_conn(c, kind);
    return GN_OK;
}
