/* transport/http/mux/mux.h - the server stream state that HTTP/2 and HTTP/3 share.
 *
 * It converts between header sections with pseudo-header fields and exchanges, and queues response bytes until the
 * connection can send them.
 */
#ifndef GN_TRANSPORT_HTTP_MUX_MUX_H
#define GN_TRANSPORT_HTTP_MUX_MUX_H

#include <stddef.h>
#include <stdint.h>

#include "base/buffer.h"
#include "base/err.h"
#include "base/list.h"
#include "base/ratelimit.h"
#include "base/slice.h"
#include "base/unfilled.h"
#include "transport/http/fields.h"
#include "transport/http/mux/window.h"
#include "transport/http/stream.h"

#define GN_MUX_FIELDS_MAX 100U
/* Maximum number of header fields in a response, including :status and the fields that the server adds. */
#define GN_MUX_RESPONSE_MAX (GN_MUX_FIELDS_MAX + 5U)

struct gn_mux_stream {
    struct gn_http_stream *s;
    struct gn_http_streams *all;
    int64_t id;
    struct gn_list_node whole; /* HTTP/2 only: entry in the list of bodyless requests that await dispatch. */
    struct gn_http_fields head;
    size_t pseudo_len; /* Number of pseudo-header fields in `head`. nghttp2 and nghttp3 ensure that they come first. */
    struct gn_buffer cookies; /* All Cookie fields, joined into one value. */
    size_t head_cost;         /* Size of the header section as defined in RFC 9113 section 6.5.2. */
    bool head_too_big;
    bool is_realtime;        /* See gn_mux_response_is_realtime. */
    bool has_priority;       /* HTTP/2 only: the request has a Priority field. */
    bool asleep;             /* HTTP/2 only: nghttp2 found `out` empty and must be resumed after a write. */
    struct gn_buffer out;    /* Response bytes that have not been sent. */
    size_t lent;             /* Bytes at the start of `out` that nghttp3 is about to send. */
    struct gn_window window; /* HTTP/2 only: the receive window of the request body. */
    /* HTTP/3 only: QUIC's unacknowledged bytes at the last sweep, and the time at which the response last advanced. */
    uint64_t unacked, advanced_ms;
    uint32_t urgency; /* HTTP/3 only: the urgency that the request asked for. */
};

/* Creates a stream. Returns NULL if memory runs out. */
struct gn_mux_stream *gn_mux_stream_new(struct gn_http_streams *all, int64_t id);
/* Frees the stream and ends its request, which calls the handler's on_close. */
void gn_mux_stream_free(struct gn_mux_stream *m, bool complete);
void gn_mux_free_all(struct gn_http_streams *all);
/* Adds a request field. `waste`, set up by gn_mux_waste_init, limits how many bytes of oversized header sections the
 * connection may decode, because a few bytes of HPACK can expand to megabytes. Returns GN_E_LIMIT if that budget is
 * exhausted, and the caller must then close the connection. Returns GN_E_NO_MEMORY if allocation fails. */
GN_MUST_CHECK enum gn_err gn_mux_stream_field(struct gn_mux_stream *m, struct gn_ratelimit *waste, struct gn_slice name,
                                              struct gn_slice value);
/* Counts and discards a trailer field. Returns GN_E_LIMIT as gn_mux_stream_field does. */
GN_MUST_CHECK enum gn_err gn_mux_stream_trailer(struct gn_mux_stream *m, struct gn_ratelimit *waste,
                                                struct gn_slice name, struct gn_slice value);
void gn_mux_waste_init(struct gn_ratelimit *waste);
/* Starts the exchange after all request fields have arrived. `version` is "2" or "3". Rejects a request that
 * violates RFC 9113 section 8.3 or RFC 9114 section 4.3. */
void gn_mux_stream_begin(struct gn_mux_stream *m, const char *version, bool has_body);

/* A response head as a list of fields that starts with ":status". */
struct gn_mux_response {
    struct gn_http_header fields[GN_MUX_RESPONSE_MAX];
    size_t len;
    size_t own; /* Number of leading fields that the server added. Their names are static strings. */
    char status[GN_HTTP_DIGITS], length[GN_HTTP_DIGITS];
};
/* Builds a response head in *out, which borrows `headers`. Returns GN_E_INVALID if the status or a field cannot be
 * sent. */
GN_MUST_CHECK enum gn_err gn_mux_response_head(struct gn_mux_response *out, const struct gn_mux_stream *m,
                                               unsigned status, struct gn_http_headers headers, uint64_t length);

/* Returns true for a tunnel or an event stream. Such a response gets a share of the connection beside more urgent ones,
 * because it would otherwise miss its heartbeat or overflow its queue (RFC 9218 section 10.1). */
bool gn_mux_response_is_realtime(unsigned status, struct gn_http_headers headers, uint64_t length);

/* Queues response bytes. Returns false if memory runs out. */
bool gn_mux_stream_write(struct gn_mux_stream *m, struct gn_slice data);
/* Removes the first `len` bytes from the send queue after they were sent. */
void gn_mux_stream_sent(struct gn_mux_stream *m, size_t len);

#endif
