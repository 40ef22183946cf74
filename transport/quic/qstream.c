#include "transport/quic/qstream.h"

#include <string.h>

#include "base/check.h"
#include "base/poison.h"
#include "transport/quic/qwindow.h"

#define SEGMENT_MIN 512U /* Minimum capacity of a send buffer segment, so that small writes share one allocation. */
/* Size of the send buffer as a multiple of the bandwidth-delay product. Bytes are released in order, so a packet
 * that is lost twice keeps three round trips of data in the buffer. The startup phase needs more than that. */
#define BUFFERED_BDPS 5U
#define SEND_BUFFER_MAX (UINT64_C(32) * 1024U * 1024U)
/* While a connection has more than config.conn_send_buffer unacknowledged bytes, each stream's send buffer limit is
 * divided by this number. */
#define CROWDED_PARTS 16U

static struct gn_qengine_segment *segment_of(struct gn_list_node *n)
{
    return n ? GN_CONTAINER_OF(n, struct gn_qengine_segment, node) : NULL;
}

static void add_unacked(struct gn_qstream *s, uint64_t len)
{
    s->link->unacked += len;
    s->link->unacked_by_urgency[s->urgency] += len;
}

static void remove_unacked(struct gn_qstream *s, uint64_t len)
{
    s->link->unacked -= len;
    s->link->unacked_by_urgency[s->urgency] -= len;
}

enum gn_err gn_qstream_new(struct gn_qengine_link *link, struct gn_qstream **out, int64_t id)
{
    struct gn_qstream *s = gn_alloc_zeroed(link->q->alloc, 1, sizeof *s);

    if (!s) {
        return GN_E_NO_MEMORY;
    }
    s->id = id;
    s->link = link;
    s->urgency = GN_QENGINE_URGENCY_DEFAULT;
    gn_list_init(&s->segments);
    gn_list_init(&s->chunks);
    const enum gn_err err = gn_map_set(&link->streams, &id, &s);

    if (err != GN_OK) {
        gn_alloc_free(link->q->alloc, s);
        return err;
    }
    gn_qwindow_open(s);
    link->recent_stream = s;
    *out = s;
    return GN_OK;
}

struct gn_qstream *gn_qstream_find(const struct gn_qengine_link *link, int64_t id)
{
    if (link->recent_stream && link->recent_stream->id == id) {
        return link->recent_stream;
    }
    struct gn_qstream **found = gn_map_get(&link->streams, &id);

    return found ? *found : NULL;
}

static void release_segment(struct gn_qengine *q, struct gn_qengine_segment *segment)
{
    gn_list_remove(&segment->node);
    if (segment->cap == 0) {
        gn_list_push_back(&q->released, &segment->node);
    } else {
        gn_alloc_free(q->alloc, segment);
    }
}

void gn_qstream_recycle(struct gn_qengine *q, struct gn_qengine_chunk *chunk)
{
    if (q->chunks_free_len < GN_QENGINE_CHUNKS_KEPT) {
        gn_poison(chunk->bytes, sizeof chunk->bytes);
        gn_list_push_front(&q->chunks_free, &chunk->node);
        q->chunks_free_len++;
    } else {
        gn_alloc_free(q->alloc, chunk);
    }
}

void gn_qstream_trim(struct gn_qengine *q)
{
    struct gn_list_node *n;

    while ((n = gn_list_pop_front(&q->chunks_free)) != NULL) {
        gn_alloc_free(q->alloc, GN_CONTAINER_OF(n, struct gn_qengine_chunk, node));
    }
    q->chunks_free_len = 0;
}

void gn_qstream_drop_input(struct gn_qstream *s)
{
    struct gn_list_node *n;

    s->in_over = true;
    while ((n = gn_list_pop_front(&s->chunks)) != NULL) {
        gn_qstream_recycle(s->link->q, GN_CONTAINER_OF(n, struct gn_qengine_chunk, node));
    }
    s->consumed = s->received;
}

void gn_qstream_end_output(struct gn_qstream *s)
{
    s->out_over = true;
    gn_list_remove(&s->send_node);
    gn_qmtu_forget(&s->link->path.mtu, s->id);
    for (; s->cursor; s->cursor_at = 0) {
        struct gn_qengine_segment *segment = segment_of(s->cursor);
        const size_t unsent = segment->cap > 0 ? segment->len - s->cursor_at : 0;

        s->cursor = gn_list_next(&s->segments, s->cursor);
        s->queued -= unsent;
        remove_unacked(s, unsent);
        segment->len -= unsent;
        if (segment->len == 0) {
            release_segment(s->link->q, segment);
        }
    }
}

void gn_qstream_stopped(struct gn_qstream *s, uint64_t app_error)
{
    if (!s->out_over) {
        s->stopped = true;
        s->stop_error = app_error;
        gn_qstream_notify(s, GN_QENGINE_WANT_STOPPED);
    }
    gn_qstream_end_output(s);
}

bool gn_qstream_has_input(const struct gn_qstream *s)
{
    return !s->in_over && (!gn_list_is_empty(&s->chunks) || (s->fin_received && !s->fin_given));
}

void gn_qstream_drop_output(struct gn_qstream *s)
{
    while (!gn_list_is_empty(&s->segments)) {
        release_segment(s->link->q, segment_of(gn_list_first(&s->segments)));
    }
    s->cursor = NULL;
    remove_unacked(s, s->queued - s->acked);
    s->acked = s->queued;
    s->out_over = true;
    gn_list_remove(&s->send_node);
}

void gn_qstream_free(struct gn_qstream *s)
{
    struct gn_qengine *q = s->link->q;

    gn_qstream_drop_input(s);
    gn_qstream_drop_output(s);
    gn_list_remove(&s->event_node);
    gn_qwindow_close(s);
    gn_qgaps_fini(&s->gaps, q->alloc);
    (void)gn_map_remove(&s->link->streams, &s->id);
    s->link->recent_stream = NULL;
    gn_alloc_free(q->alloc, s);
}

void gn_qstream_notify(struct gn_qstream *s, uint32_t bits)
{
    s->events |= bits;
    if (!gn_list_is_linked(&s->event_node)) {
        gn_list_push_back(&s->link->event_streams, &s->event_node);
    }
    if (!gn_list_is_linked(&s->link->event_node)) {
        gn_list_push_back(&s->link->q->event_links, &s->link->event_node);
    }
}

/* ---- Sending ---- */

static void add_segment(struct gn_qstream *s, struct gn_qengine_segment *segment)
{
    gn_list_push_back(&s->segments, &segment->node);
    if (!s->cursor) {
        s->cursor = &segment->node;
        s->cursor_at = 0;
    }
}

/* Returns the last segment if it has unused capacity, or NULL. Appending there is safe, because no packet refers to
 * the unused bytes. */
static struct gn_qengine_segment *last_with_room(struct gn_qstream *s)
{
    struct gn_qengine_segment *last = segment_of(gn_list_last(&s->segments));

    return last && last->len < last->cap ? last : NULL;
}

enum gn_err gn_qstream_append(struct gn_qstream *s, struct gn_slice data)
{
    const struct gn_alloc *alloc = s->link->q->alloc;
    struct gn_qengine_segment *last = last_with_room(s);
    const size_t head = !last ? 0 : last->cap - last->len < data.len ? last->cap - last->len : data.len;
    struct gn_list fresh;
    size_t at = head;

    gn_list_init(&fresh);
    while (at < data.len) {
        const size_t left = data.len - at;
        const size_t len = left < GN_QENGINE_CHUNK ? left : GN_QENGINE_CHUNK;
        const size_t cap = len < SEGMENT_MIN ? SEGMENT_MIN : len;
        struct gn_qengine_segment *segment = gn_alloc_resize(alloc, NULL, sizeof *segment + cap);

        if (!segment) {
            goto fail;
        }
        *segment = (struct gn_qengine_segment){.data = segment->bytes, .cap = cap, .len = len};
        memcpy(segment->bytes, data.data + at, len);
        gn_list_push_back(&fresh, &segment->node);
        at += len;
    }
    if (last) {
        memcpy(last->bytes + last->len, data.data, head);
        last->len += head;
        if (!s->cursor) { /* The segment had been sent completely, so resume at the appended bytes. */
            s->cursor = &last->node;
            s->cursor_at = last->len - head;
        }
    }
    for (struct gn_list_node *n; (n = gn_list_pop_front(&fresh)) != NULL;) {
        add_segment(s, segment_of(n));
    }
    s->queued += data.len;
    add_unacked(s, data.len);
    return GN_OK;
fail:
    for (struct gn_list_node *n; (n = gn_list_pop_front(&fresh)) != NULL;) {
        gn_alloc_free(alloc, segment_of(n));
    }
    return GN_E_NO_MEMORY;
}

enum gn_err gn_qstream_lend(struct gn_qstream *s, struct gn_slice data, void *token)
{
    struct gn_qengine_segment *segment = gn_alloc_zeroed(s->link->q->alloc, 1, sizeof *segment);

    if (!segment) {
        return GN_E_NO_MEMORY;
    }
    segment->data = data.data;
    segment->len = data.len;
    segment->token = token;
    add_segment(s, segment);
    s->queued += data.len;
    add_unacked(s, data.len);
    return GN_OK;
}

void gn_qstream_enqueue(struct gn_qstream *s)
{
    struct gn_list *list = &s->link->sendable;
    struct gn_list_node *n = gn_list_last(list);

    while (n && GN_CONTAINER_OF(n, struct gn_qstream, send_node)->urgency > s->urgency) {
        n = gn_list_prev(list, n);
    }
    if (n) {
        gn_list_insert_before(n->next, &s->send_node);
    } else {
        gn_list_push_front(list, &s->send_node);
    }
}

void gn_qstream_wake(struct gn_qstream *s)
{
    const bool wants = s->cursor != NULL || (s->fin_wanted && !s->fin_sent);

    if (wants && !s->out_over && !s->forgotten && !gn_list_is_linked(&s->send_node)) {
        gn_qstream_enqueue(s);
    }
}

void gn_qstream_set_urgency(struct gn_qstream *s, uint32_t urgency)
{
    GN_CHECK(urgency <= GN_QENGINE_URGENCY_MAX);
    remove_unacked(s, s->queued - s->acked);
    s->urgency = urgency;
    add_unacked(s, s->queued - s->acked);
    gn_list_remove(&s->send_node);
    gn_qstream_wake(s);
}

size_t gn_qstream_gather(const struct gn_qstream *s, ngtcp2_vec *vectors, size_t max, size_t limit, bool *fin)
{
    size_t count = 0;
    size_t bytes = 0;
    size_t at = s->cursor_at;
    struct gn_list_node *n = s->cursor;

    for (; n && count < max && bytes < limit; n = gn_list_next(&s->segments, n)) {
        struct gn_qengine_segment *segment = segment_of(n);
        union {
            const uint8_t *in;
            uint8_t *out;
        } data = {.in = segment->data + at}; /* ngtcp2_vec has no const pointer, but ngtcp2 only reads the data. */

        vectors[count++] = (ngtcp2_vec){.base = data.out, .len = segment->len - at};
        bytes += segment->len - at;
        at = 0;
    }
    *fin = !n && s->fin_wanted;
    return count;
}

void gn_qstream_sent(struct gn_qstream *s, size_t len, bool fin)
{
    s->sent += len;
    s->link->bytes_sent += len;
    s->fin_sent = s->fin_sent || fin;
    s->fin_has_data = s->fin_has_data || (fin && len > 0);
    while (s->cursor) {
        const struct gn_qengine_segment *segment = segment_of(s->cursor);
        const size_t left = segment->len - s->cursor_at;

        if (len < left) {
            s->cursor_at += len;
            break;
        }
        len -= left;
        s->cursor = gn_list_next(&s->segments, s->cursor);
        s->cursor_at = 0;
    }
    if (!s->cursor && (!s->fin_wanted || s->fin_sent)) {
        gn_list_remove(&s->send_node);
    }
}

uint64_t gn_qstream_send_buffer(const struct gn_qengine_link *link)
{
    const uint64_t first = link->q->config.send_buffer;
    const uint64_t needed = link->q->send_buffer_grows ? BUFFERED_BDPS * gn_qbbr_bdp(&link->path.bbr) : 0;

    return needed <= first ? first : needed < SEND_BUFFER_MAX ? needed : SEND_BUFFER_MAX;
}

/* Returns the unacknowledged bytes of all streams that are at least as urgent as `s`. The other streams do not count,
 * because their data waits for `s` and would keep its buffer small. */
static uint64_t competing_bytes(const struct gn_qstream *s)
{
    uint64_t sum = 0;

    for (uint32_t urgency = 0; urgency <= s->urgency; urgency++) {
        sum += s->link->unacked_by_urgency[urgency];
    }
    return sum;
}

uint64_t gn_qstream_send_max(const struct gn_qstream *s)
{
    const struct gn_qengine_config *c = &s->link->q->config;
    const uint64_t buffer = gn_qstream_send_buffer(s->link), growth = buffer - c->send_buffer;
    const bool crowded = c->conn_send_buffer > 0 && competing_bytes(s) >= c->conn_send_buffer + growth;

    return crowded ? c->send_buffer / CROWDED_PARTS : buffer;
}

/* Returns the send buffer level below which GN_QENGINE_WRITABLE is reported. A buffer that has grown beyond its
 * configured size is refilled in steps of half the configured size, so that it stays nearly full. */
static uint64_t writable_below(const struct gn_qstream *s)
{
    const uint64_t max = gn_qstream_send_max(s), first = s->link->q->config.send_buffer;

    return max > first ? max - first / 2 : max / 2;
}

void gn_qstream_acked(struct gn_qstream *s, uint64_t len)
{
    struct gn_list_node *n;

    s->acked += len;
    s->fin_acked = s->fin_acked || len == 0; /* ngtcp2 reports no bytes only for a FIN. */
    remove_unacked(s, len);
    gn_qbbr_confirmed(&s->link->path.bbr, len);
    gn_qmtu_acked(&s->link->path.mtu, s->id, s->acked, s->link->q->now);
    while ((n = gn_list_first(&s->segments)) != NULL && n != s->cursor) {
        struct gn_qengine_segment *segment = segment_of(n);

        if (s->first + segment->len > s->acked) {
            break;
        }
        s->first += segment->len;
        release_segment(s->link->q, segment);
    }
    if (s->want_room && s->queued - s->acked <= writable_below(s)) {
        s->want_room = false;
        gn_qstream_notify(s, GN_QENGINE_WANT_WRITABLE);
    }
}

/* ---- Receiving ---- */

static struct gn_qengine_chunk *chunk_new(struct gn_qengine *q)
{
    struct gn_list_node *n = gn_list_pop_front(&q->chunks_free);
    struct gn_qengine_chunk *chunk;

    if (n) {
        q->chunks_free_len--;
        chunk = GN_CONTAINER_OF(n, struct gn_qengine_chunk, node);
    } else {
        /* The bytes are written before they are read, so they need no zeroing. */
        chunk = gn_alloc_resize(q->alloc, NULL, sizeof *chunk);
    }
    if (chunk) {
        chunk->node = (struct gn_list_node){.prev = NULL};
        chunk->len = 0;
        gn_poison(chunk->bytes, sizeof chunk->bytes);
    }
    return chunk;
}

enum gn_err gn_qstream_received(struct gn_qstream *s, const uint8_t *data, size_t len, bool fin)
{
    s->received += len;
    gn_qwindow_received(s, len);
    if (s->in_over) {
        s->consumed = s->received;
        return GN_OK;
    }
    s->link->bytes_received += len;
    s->fin_received = s->fin_received || fin;
    while (len > 0) {
        struct gn_list_node *n = gn_list_last(&s->chunks);
        struct gn_qengine_chunk *chunk = n ? GN_CONTAINER_OF(n, struct gn_qengine_chunk, node) : NULL;

        if (!chunk || chunk->len == GN_QENGINE_CHUNK) {
            chunk = chunk_new(s->link->q);
            if (!chunk) {
                return GN_E_NO_MEMORY;
            }
            gn_list_push_back(&s->chunks, &chunk->node);
        }
        const size_t room = GN_QENGINE_CHUNK - chunk->len;
        const size_t part = len < room ? len : room;

        gn_unpoison(chunk->bytes + chunk->len, part);
        memcpy(chunk->bytes + chunk->len, data, part);
        chunk->len += part;
        data += part;
        len -= part;
    }
    gn_qstream_notify(s, 0);
    return GN_OK;
}

struct gn_qengine_chunk *gn_qstream_take(struct gn_qstream *s)
{
    struct gn_list_node *n = gn_list_pop_front(&s->chunks);

    if (!n) {
        return NULL;
    }
    struct gn_qengine_chunk *chunk = GN_CONTAINER_OF(n, struct gn_qengine_chunk, node);

    s->given += chunk->len;
    s->link->q->lent_chunk = chunk;
    return chunk;
}
