#include "transport/quic/qscreen.h"

#include "transport/quic/qframe.h"
#include "transport/quic/qstream.h"

#define LONG_HEADER 0x80U
#define FRAME_UNKNOWN 0x37U    /* ngtcp2 rejects this frame type. */
#define FULL_PAYLOAD_MIN 1100U /* A shorter payload shows that the peer had no further data to send. */
/* A packet may open gaps in a stream up to this number. */
#define GAPS_USUAL (GN_COMPAT_GAPS_MAX * 85U / 100U)
/* A packet that lets any stream advance may open gaps up to this number, so that streams cannot block each other. */
#define GAPS_URGENT (GN_COMPAT_GAPS_MAX * 95U / 100U)
static_assert(GAPS_URGENT < GN_QGAPS_MAX, "every allowed gap must be recorded");

/* The connection that is reading a packet. ngtcp2 passes no user data to its `decrypt` callback. The pointer is set
 * only during gn_qscreen_read, so any number of nodes can share a thread. */
static thread_local struct gn_qengine_link *reading;

/* The effect that a packet would have. */
struct survey {
    uint32_t gaps;   /* The most gaps of any stream in which the packet would open another gap. */
    bool has_data;   /* The packet has stream data. */
    bool advances;   /* The packet has the next bytes of a stream. */
    bool retires;    /* The packet asks this endpoint to retire connection ids. */
    bool is_routine; /* The packet changes none of the state that record_frames keeps. */
};

static struct gn_qstream *stream_of(const struct gn_qengine_link *link, const struct gn_qframe *f)
{
    return f->type == GN_QFRAME_STREAM && f->end > f->begin ? gn_qstream_find(link, (int64_t)f->stream) : NULL;
}

static struct survey survey_frames(const struct gn_qengine_link *link, struct gn_slice payload)
{
    struct survey out = {.is_routine = true};
    struct gn_reader r;
    struct gn_qframe f;

    gn_reader_init(&r, payload);
    while (gn_qframe_next(&r, &f)) {
        const struct gn_qstream *s = stream_of(link, &f);

        out.retires = out.retires || f.retire_prior_to > 0;
        out.is_routine = out.is_routine && f.type == GN_QFRAME_STREAM;
        if (!s) {
            continue;
        }
        out.has_data = true;
        out.advances = out.advances || (f.begin <= s->received && f.end > s->received);
        out.is_routine = out.is_routine && f.begin <= s->received && s->gaps.len == 0;
        if (s->gaps.len > out.gaps &&
            gn_qgaps_would_grow(&s->gaps, s->received, (struct gn_qgaps_range){f.begin, f.end})) {
            out.gaps = s->gaps.len;
        }
    }
    return out;
}

/* ngtcp2 reveals STOP_SENDING only to a later write. A writer that waits for room or closes would never learn of it. */
static void record_stop(const struct gn_qengine_link *link, const struct gn_qframe *f)
{
    struct gn_qstream *s = gn_qstream_find(link, (int64_t)f->stream);

    if (s && !s->forgotten && !gn_qstream_is_delivered(s)) {
        gn_qstream_stopped(s, f->app_error);
    }
}

/* Returns false if memory runs out. */
static bool record_frames(struct gn_qengine_link *link, uint8_t *payload, size_t len)
{
    struct gn_reader r;
    struct gn_qframe f;

    gn_reader_init(&r, gn_slice_of(payload, len));
    while (gn_qframe_next(&r, &f)) {
        struct gn_qstream *s = stream_of(link, &f);

        if (s && !gn_qgaps_add(&s->gaps, link->q->alloc, s->received, (struct gn_qgaps_range){f.begin, f.end})) {
            return false;
        }
        if (f.type == GN_QFRAME_STOP && link->q->config.foreign) {
            record_stop(link, &f);
        }
        if (f.type == GN_QFRAME_INVALID) {
            payload[f.at] = FRAME_UNKNOWN; /* ngtcp2 must not read further than this screen can. */
        }
    }
    return true;
}

/* Returns the packet number that ends the header (RFC 9000 appendix A.3). */
static uint64_t packet_number(struct gn_slice header, uint64_t largest)
{
    const size_t len = (header.data[0] & 3U) + 1U;
    const uint64_t window = UINT64_C(1) << (8U * len), expected = largest + 1U;
    uint64_t number = 0;

    for (size_t i = header.len - len; i < header.len; i++) {
        number = number << 8U | header.data[i];
    }
    number |= expected & ~(window - 1U);
    if (number + window / 2U <= expected) {
        return number + window;
    }
    return number > expected + window / 2U && number >= window ? number - window : number;
}

bool gn_qscreen_admit(struct gn_qengine_link *link, struct gn_slice header, uint8_t *payload, size_t len)
{
    struct gn_qengine_screen *state = &link->screen;
    const uint64_t number = packet_number(header, state->largest_number);
    const struct survey s = survey_frames(link, gn_slice_of(payload, len));

    if (s.gaps >= (s.advances ? GAPS_URGENT : GAPS_USUAL)) {
        return false;
    }
    /* ngtcp2 might discard so late a packet after it was recorded here. The peer has already declared it lost. */
    if (s.has_data && number + GN_COMPAT_LATE_MAX < state->largest_number) {
        return false;
    }
    /* Before version 1.22, a client aborts if its first connection id is retired before it has ended the handshake. */
    if (s.retires && !link->path.has_sent_connected) {
        return false;
    }
    if (!s.is_routine && !record_frames(link, payload, len)) {
        return false;
    }
    gn_qack_received(&link->path.ack, number == state->largest_number + 1U,
                     s.has_data && s.is_routine && len >= FULL_PAYLOAD_MIN, link->q->now);
    state->largest_number = number > state->largest_number ? number : state->largest_number;
    return true;
}

/* ngtcp2 dictates the parameter list. NOLINTNEXTLINE(readability-function-size) */
static int decrypt_and_screen(uint8_t *dest, const ngtcp2_crypto_aead *aead, const ngtcp2_crypto_aead_ctx *key,
                              const uint8_t *ciphertext, size_t len, const uint8_t *nonce, size_t nonce_len,
                              const uint8_t *header, size_t header_len)
{
    const int rv = ngtcp2_crypto_decrypt_cb(dest, aead, key, ciphertext, len, nonce, nonce_len, header, header_len);

    if (rv != 0 || !reading || (header[0] & LONG_HEADER) != 0) {
        return rv;
    }
    return gn_qscreen_admit(reading, gn_slice_of(header, header_len), dest, len - aead->max_overhead)
               ? 0
               : NGTCP2_ERR_DECRYPT;
}

ngtcp2_decrypt gn_qscreen_callback(void)
{
    return decrypt_and_screen;
}

int gn_qscreen_read(struct gn_qengine_link *link, const ngtcp2_path *path, const struct gn_udp_packet *packet,
                    gn_time_us now)
{
    const ngtcp2_pkt_info pi = {.ecn = packet->ecn};

    reading = link;
    const int rv = ngtcp2_conn_read_pkt(link->conn, path, &pi, packet->data, packet->len, gn_qengine_ts(now));

    reading = NULL;
    return rv;
}
