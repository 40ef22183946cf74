/* node/spaces/sync/stream.c - the buffers between a QUIC stream and its sync session. */
#include "node/spaces/sync/stream.h"

#include "base/buffer.h"
#include "base/check.h"
#include "base/minmax.h"
#include "base/os_clock.h"
#include "node/spaces/sync/compression.h"
#include "node/transfer/backoff.h"
#include "node/transfer/frames.h"

#define OUT_BYTES (2U * GN_KV_FRAME_MAX)
#define GATHERED_MAX (UINT32_C(1) << 20U) /* The largest push of this release fits into this many bytes. */

struct gn_sync_stream {
    const struct gn_spaces_env *env;
    struct gn_spaces_store *store;
    gn_sync_stream_feed_fn feed;
    void (*compressed)(void *owner);
    void *owner;
    struct gn_buffer gathered; /* The received bytes that have not been read yet. */
    /* The gathered bytes whose flow-control credit is withheld, so that the peer waits for this node. */
    size_t withheld;
    bool has_owner_paused; /* True if the last call of `feed` has left work. */
    bool awaits_store;     /* True if the input waits for gn_sync_resume. */
    size_t out_len, out_cap, out_sent;
    /* Output that the stream has not accepted yet. The buffer is allocated with the session, so a stream from a
     * non-member uses little memory. */
    uint8_t *out;
    struct gn_job job; /* Compresses `out`, and sets `shrunk_len`. */
    bool is_compressing;
    size_t shrunk_len;
    struct gn_transfer_backoff backoff;
    struct gn_transfer_backoff_sample sample;
    struct gn_transfer_backoff_gauge gauge;
    uint64_t written; /* The output that the link has accepted, in bytes. */
    uint64_t unacked; /* The link's unacknowledged bytes when the job started. */
};

struct gn_sync_stream *gn_sync_stream_new(const struct gn_spaces_env *env, struct gn_spaces_store *store,
                                          gn_sync_stream_feed_fn feed, void (*compressed)(void *owner), void *owner)
{
    struct gn_sync_stream *s = gn_alloc_zeroed(env->alloc, 1, sizeof *s);
    if (s)
        *s =
            (struct gn_sync_stream){.env = env, .store = store, .feed = feed, .compressed = compressed, .owner = owner};
    return s;
}

void gn_sync_stream_free(struct gn_sync_stream *s)
{
    if (!s)
        return;
    GN_CHECK(!s->is_compressing);
    gn_buffer_fini(&s->gathered, s->env->alloc);
    gn_alloc_free(s->env->alloc, s->out);
    gn_alloc_free(s->env->alloc, s);
}

/* ---- Input ---- */

/* Consumes `in` until the store is congested or the owner pauses. */
static enum gn_err feed_while_room(struct gn_sync_stream *s, struct gn_slice *in)
{
    while (in->len > 0 || s->has_owner_paused) {
        s->awaits_store = gn_spaces_store_is_congested(s->store, 1);
        if (s->awaits_store)
            break;
        const size_t len = (size_t)gn_min(in->len, GN_KV_FRAME_MAX);
        struct gn_slice piece = gn_slice_of(in->data, len);
        const enum gn_err err = s->feed(s->owner, &s->has_owner_paused, &piece);
        *in = gn_slice_of(piece.data, in->len - len + piece.len);
        if (err || s->has_owner_paused)
            return err;
    }
    return GN_OK;
}

bool gn_sync_stream_gather(struct gn_sync_stream *s, struct gn_slice data)
{
    return s->gathered.len + data.len <= GATHERED_MAX &&
           gn_buffer_append(&s->gathered, s->env->alloc, data.data, data.len);
}

enum gn_err gn_sync_stream_read(struct gn_sync_stream *s, size_t *credit, struct gn_slice data)
{
    struct gn_slice earlier = gn_buffer_slice(&s->gathered);
    s->withheld += data.len;
    s->awaits_store = false;
    enum gn_err err = feed_while_room(s, &earlier);
    gn_buffer_consume(&s->gathered, s->gathered.len - earlier.len);
    if (!err && s->gathered.len == 0 && !gn_sync_stream_is_paused(s)) {
        gn_buffer_fini(&s->gathered, s->env->alloc);
        err = feed_while_room(s, &data);
    }
    if (!err && data.len > 0 && !gn_buffer_append(&s->gathered, s->env->alloc, data.data, data.len))
        err = GN_E_NO_MEMORY;
    *credit = (size_t)gn_time_sub(s->withheld, s->gathered.len);
    s->withheld -= *credit;
    if (s->awaits_store)
        gn_spaces_store_commit_soon(s->store);
    return err;
}

bool gn_sync_stream_has_input(const struct gn_sync_stream *s)
{
    return s->gathered.len > 0;
}

bool gn_sync_stream_is_paused(const struct gn_sync_stream *s)
{
    return s->has_owner_paused || s->awaits_store;
}

bool gn_sync_stream_awaits_store(const struct gn_sync_stream *s)
{
    return s->awaits_store;
}

/* ---- Output ---- */

enum gn_err gn_sync_stream_open_output(struct gn_sync_stream *s, bool has_large_values)
{
    GN_CHECK(!s->out);
    s->out_cap = GN_KV_LIMIT(OUT_BYTES, has_large_values);
    s->out = gn_alloc_resize(s->env->alloc, NULL, s->out_cap);
    return s->out ? GN_OK : GN_E_NO_MEMORY;
}

enum gn_err gn_sync_stream_fill(struct gn_sync_stream *s, struct gn_kv_session *session)
{
    GN_CHECK(s->out && s->out_len == 0);
    return gn_kv_session_write(session, s->out, &s->out_len, s->out_cap);
}

static void shrink_output(struct gn_job *job)
{
    struct gn_sync_stream *s = GN_CONTAINER_OF(job, struct gn_sync_stream, job);
    s->shrunk_len = gn_sync_compression_shrink(s->out, s->out_len, s->env->alloc);
}

static void on_output_shrunk(struct gn_job *job)
{
    struct gn_sync_stream *s = GN_CONTAINER_OF(job, struct gn_sync_stream, job);
    s->is_compressing = false;
    s->out_len = s->shrunk_len;
    s->compressed(s->owner);
}

/* On a fast network, a sync waits for the receiver's verification and disk, so compression would save no time. The
 * back-off cannot detect that, because the waiting output looks like the backlog of a slow network. */
static bool is_network_fast(struct gn_sync_stream *s, const struct gn_link_stream *link)
{
    uint64_t in_flight = 0;
    const uint64_t acked = s->written - gn_min(s->written, gn_link_unacked(link, &in_flight));
    return gn_transfer_backoff_is_local(gn_link_addr(link), s->env->budget) ||
           gn_transfer_backoff_is_fast(&s->gauge, acked, s->env->budget, gn_os_clock_now());
}

void gn_sync_stream_compress(struct gn_sync_stream *s, const struct gn_link_stream *link)
{
    uint64_t in_flight = 0;
    GN_CHECK(s->out_sent == 0 && !s->is_compressing);
    if (s->out_len < GN_SYNC_COMPRESSION_MIN || is_network_fast(s, link) ||
        !gn_transfer_backoff_admit(&s->backoff, s->out_len) || !gn_frames_may_shrink(gn_slice_of(s->out, s->out_len)))
        return;
    s->is_compressing = true;
    s->sample = (struct gn_transfer_backoff_sample){.started_at = gn_os_clock_now(), .input = s->out_len};
    s->unacked = gn_link_unacked(link, &in_flight);
    gn_job_start(&s->job, s->env->group, GN_JOB_NORMAL, shrink_output, on_output_shrunk);
}

bool gn_sync_stream_is_compressing(const struct gn_sync_stream *s)
{
    return s->is_compressing;
}

void gn_sync_stream_measure(struct gn_sync_stream *s, const struct gn_link_stream *link)
{
    uint64_t in_flight = 0;
    const uint64_t unacked = gn_link_unacked(link, &in_flight);
    s->sample.ended_at = gn_os_clock_now();
    s->sample.acked = s->unacked - gn_min(unacked, s->unacked);
    s->sample.unsent = unacked - in_flight;
    gn_transfer_backoff_record(&s->backoff, &s->sample);
}

enum gn_err gn_sync_stream_send(struct gn_sync_stream *s, size_t *len, struct gn_link_stream *link)
{
    GN_CHECK(s->out_sent < s->out_len && !s->is_compressing);
    *len = (size_t)gn_min(s->out_len - s->out_sent, OUT_BYTES); /* A large value takes several turns. */
    const enum gn_err err = gn_link_write(link, gn_slice_of(s->out + s->out_sent, *len), false);
    if (err == GN_E_FULL)
        return err;
    s->out_sent += *len;
    s->written += *len;
    if (s->out_sent == s->out_len)
        s->out_len = s->out_sent = 0;
    return err;
}

bool gn_sync_stream_has_output(const struct gn_sync_stream *s)
{
    return s->out_len > 0;
}
