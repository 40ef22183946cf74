/* tests/support/files_villain.c - a small file server with one fault each. */
#include "tests/support/files_villain.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "node/transfer/frames.h"
#include "overlay/files/wire.h"

struct stream {
    struct gn_list_node node;
    struct villain *villain;
    bool is_trickling;
    struct gn_link_stream *stream;
    uint8_t in[GN_FILE_WIRE_BLIND];
    struct gn_collect part;
    uint8_t *out; /* what could not be written yet */
    size_t out_len, out_at, out_cap;
};

static void flush(struct stream *s)
{
    if (s->villain->requests > 1U && s->villain->requests < s->villain->held_until)
        return;
    while (s->out_at < s->out_len) {
        size_t n = s->out_len - s->out_at < 65536U ? s->out_len - s->out_at : 65536U;
        if (gn_link_write(s->stream, gn_slice_of(s->out + s->out_at, n), false))
            return; /* writable comes */
        s->out_at += n;
    }
    free(s->out);
    s->out = NULL;
    s->out_len = s->out_at = s->out_cap = 0;
}

static void append(struct stream *s, const void *data, size_t len)
{
    if (s->out_len + len >= s->out_cap) {
        s->out_cap = 2U * (s->out_len + len) + 1U;
        s->out = realloc(s->out, s->out_cap);
    }
    GN_CHECK(s->out != NULL);
    memcpy(s->out + s->out_len, data, len);
    s->out_len += len;
}

static void say(struct stream *s, const void *data, size_t len)
{
    const size_t start = s->out_len;
    const bool is_framed = s->villain->how != VILLAIN_UNFRAMED;
    uint8_t header[GN_FRAMES_HEADER];
    gn_frames_write_header(header, len, len);
    append(s, header, is_framed && len > 0 ? sizeof header : 0);
    append(s, data, len);
    if (s->villain->how >= VILLAIN_COMPRESSING && len > 0)
        s->out_len = start + gn_frames_compress(s->out + start, s->out_len - start, &(struct gn_frames_cuts){0}, NULL);
}

static void answer_offer(struct stream *s)
{
    uint8_t refusal[GN_FILE_WIRE_REPLY];
    gn_file_wire_reply_write(
        refusal, &(struct gn_file_wire_reply){.op = GN_FILE_WIRE_OP_INFO, .status = GN_FILE_WIRE_NOT_FOUND});
    append(s, s->villain->how != VILLAIN_UNFRAMED ? (const uint8_t *)GN_FRAMES_ACCEPT : refusal, sizeof refusal);
}

static void send_bad_frame(struct stream *s, size_t content_len)
{
    uint8_t frame[GN_FRAMES_HEADER + 32U] = {0};
    gn_frames_write_header(frame, 32, content_len);
    append(s, frame, sizeof frame);
}

static void say_info(struct stream *s)
{
    struct villain *v = s->villain;
    uint8_t reply[GN_FILE_WIRE_REPLY], info[GN_FILE_WIRE_INFO];
    struct gn_merkle_hash root = v->entry.root;
    if (v->how == VILLAIN_WRONG_ROOT)
        root.b[5] ^= 1U;
    const bool longer = v->how == VILLAIN_WRONG_LENGTH && v->requests > 0;
    const bool trickles = v->how == VILLAIN_TRICKLING;
    const uint8_t promise = v->how == VILLAIN_WRONG_ROOT ? GN_FILE_WIRE_PROMISED : 0;
    s->is_trickling = trickles;
    gn_file_wire_reply_write(reply, &(struct gn_file_wire_reply){.op = GN_FILE_WIRE_OP_INFO,
                                                                 .flags = trickles ? 0 : GN_FILE_WIRE_ALL | promise,
                                                                 .len = trickles ? 100000U : sizeof info});
    gn_file_wire_info_write(info, v->entry.length + longer, root.b);
    say(s, reply, sizeof reply);
    say(s, info, sizeof info);
}

static void say_range(struct stream *s, const struct gn_file_wire_request *r)
{
    struct villain *v = s->villain;
    struct gn_merkle_hash leaves[GN_MERKLE_GROUP_LEAVES], uncles[GN_MERKLE_UNCLES_MAX];
    uint8_t head[GN_FILE_WIRE_REPLY], proof[GN_FILE_WIRE_PROOF];
    uint64_t first = 0;
    size_t uncles_len = 0;
    uint64_t count = gn_merkle_range_at(&first, v->entry.length, r->first, GN_MERKLE_GROUP_LEAVES);
    uint64_t at = (uint64_t)r->first * GN_MERKLE_LEAF;
    size_t len = (size_t)gn_merkle_range_len(v->entry.length, r->first, r->count);
    uint8_t *data = malloc(len);
    GN_CHECK(data && gn_blob_prove(v->blob, leaves, uncles, &uncles_len, first, count) == GN_OK);
    GN_CHECK(gn_blob_read(v->blob, data, at, len) == GN_OK);
    if (v->how == VILLAIN_WRONG_BYTE && v->requests > v->honest_requests)
        data[len - 1U] ^= 0x40U;
    if (v->how == VILLAIN_WRONG_PROOF)
        leaves[0].b[0] ^= 1U;
    const bool proved = (r->flags & GN_FILE_WIRE_WANT_PROOF) != 0;
    uint32_t body = (uint32_t)((proved ? GN_FILE_WIRE_PROOF + 32U * (uncles_len + count) : 0U) + len);
    gn_file_wire_reply_write(head, &(struct gn_file_wire_reply){.op = GN_FILE_WIRE_OP_RANGE,
                                                                .flags = proved ? GN_FILE_WIRE_HAS_PROOF : 0U,
                                                                .len = body});
    gn_file_wire_proof_write(proof, uncles_len, (size_t)count);
    say(s, head, sizeof head);
    if (proved) {
        say(s, proof, sizeof proof);
        say(s, uncles, 32U * uncles_len);
        say(s, leaves, 32U * (size_t)count);
    }
    say(s, data, v->how == VILLAIN_HALF ? len / 2U : len);
    if (v->how == VILLAIN_EAGER)
        say(s, head, sizeof head);
    free(data);
}

static void refuse_range(struct stream *s, uint8_t status)
{
    uint8_t reply[GN_FILE_WIRE_REPLY];
    gn_file_wire_reply_write(reply, &(struct gn_file_wire_reply){.op = GN_FILE_WIRE_OP_RANGE, .status = status});
    say(s, reply, sizeof reply);
}

static void send_false_sums(struct stream *s, const struct gn_file_wire_request *r)
{
    static const uint8_t sums[GN_FILE_WIRE_GROUP * GN_FILE_WIRE_SUM];
    const struct gn_file_wire_reply reply = {.op = GN_FILE_WIRE_OP_SUMS, .len = r->count * GN_FILE_WIRE_SUM};
    uint8_t head[GN_FILE_WIRE_REPLY];
    GN_CHECK(reply.len <= sizeof sums);
    gn_file_wire_reply_write(head, &reply);
    say(s, head, sizeof head);
    say(s, sums, reply.len);
}

static void answer(struct stream *s, const struct gn_file_wire_request *r)
{
    static const uint8_t garbage[64] = {9, 9, 9, 9, 9};
    struct villain *v = s->villain;
    v->sums_requests += r->op == GN_FILE_WIRE_OP_SUMS;
    if (v->how == VILLAIN_SILENT_SUMS && v->sums_requests > 0)
        return;
    if (r->op == GN_FILE_WIRE_OP_SUMS) {
        send_false_sums(s, r);
        return;
    }
    if (r->op == GN_FILE_WIRE_OP_INFO) {
        if (v->how != VILLAIN_LATE_INFO)
            say_info(s);
        return;
    }
    if (v->how == VILLAIN_LATE_INFO && v->requests == 0)
        say_info(s);
    v->requests++;
    v->proof_requests += (r->flags & GN_FILE_WIRE_WANT_PROOF) != 0;
    v->swarm_requests += (r->flags & GN_FILE_WIRE_IN_BLOCKS) != 0;
    if (v->how == VILLAIN_GARBAGE)
        say(s, garbage, sizeof garbage);
    else if (v->how >= VILLAIN_HUGE_FRAME)
        send_bad_frame(s, v->how == VILLAIN_HUGE_FRAME ? UINT32_MAX : 1000U);
    else if (v->how == VILLAIN_WRONG_LENGTH)
        refuse_range(s, GN_FILE_WIRE_NOT_HERE);
    else if (v->refused >> (v->requests < 32U ? v->requests - 1U : 31U) & 1U)
        refuse_range(s, GN_FILE_WIRE_BUSY);
    else if (v->how != VILLAIN_SILENT)
        say_range(s, r);
}

static void on_data(void *user, struct gn_slice data, bool fin)
{
    struct stream *s = user;
    size_t len = data.len;
    (void)fin;
    while (gn_collect_feed(&s->part, &data)) {
        struct gn_file_wire_request r;
        GN_CHECK(gn_file_wire_blind_read(&r, s->in) == GN_OK);
        if (memcmp(r.content.b, GN_FRAMES_OFFER, GN_FRAMES_OFFER_FLAGS_AT) == 0)
            answer_offer(s);
        else
            answer(s, &r);
        gn_collect_begin(&s->part, s->in, sizeof s->in);
    }
    gn_link_consume(s->stream, len);
    flush(s);
}

static void on_writable(void *user)
{
    flush(user);
}

static void forget(struct stream *s)
{
    gn_list_remove(&s->node);
    free(s->out);
    free(s);
}

static void on_closed(void *user, enum gn_err err)
{
    (void)err;
    forget(user);
}

static const struct gn_link_stream_ops ops = {.data = on_data, .writable = on_writable, .closed = on_closed};

static void *on_accept(void *owner, struct gn_link_stream *stream, const struct gn_contact *peer,
                       const struct gn_link_stream_ops **out)
{
    struct villain *v = owner;
    (void)peer;
    if (++v->streams_opened <= v->rejected_first)
        return NULL;
    struct stream *s = calloc(1, sizeof *s);
    GN_CHECK(s != NULL);
    s->villain = v;
    s->stream = stream;
    gn_collect_begin(&s->part, s->in, sizeof s->in);
    gn_list_push_back(&v->streams, &s->node);
    *out = &ops;
    return s;
}

void villain_start(struct villain *v, struct world *w, unsigned i, const char *path, enum villainy how)
{
    char dir[2 * WORLD_PATH];
    struct gn_blob_hash *h = NULL;
    memset(v, 0, sizeof *v);
    v->how = how;
    v->links = gn_host_links(w->nodes[i].host);
    gn_list_init(&v->streams);
    (void)snprintf(dir, sizeof dir, "%s/villain", w->nodes[i].dir);
    GN_CHECK(gn_blob_dir_open(&v->dir, gn_alloc_default(), dir) == GN_OK);
    GN_CHECK(gn_blob_hash_open(&h, v->dir, path) == GN_OK);
    while (!gn_blob_hash_done(h))
        GN_CHECK(gn_blob_hash_step(h, UINT64_MAX) == GN_OK);
    GN_CHECK(gn_blob_hash_finish(h, &v->entry) == GN_OK);
    gn_blob_hash_close(h);
    GN_CHECK(gn_blob_open(&v->blob, v->dir, &v->entry) == GN_OK);
    gn_links_serve(v->links, GN_LINK_FILE, on_accept, v);
}

bool villain_has_unsent(const struct villain *v)
{
    GN_LIST_FOR (n, &v->streams) {
        const struct stream *s = GN_CONTAINER_OF(n, struct stream, node);
        if (s->out_at < s->out_len)
            return true;
    }
    return false;
}

void villain_trickle(struct villain *v)
{
    GN_LIST_FOR (n, &v->streams) {
        struct stream *s = GN_CONTAINER_OF(n, struct stream, node);
        say(s, "", s->is_trickling);
        flush(s);
    }
}

void villain_stop(struct villain *v)
{
    gn_links_serve(v->links, GN_LINK_FILE, NULL, NULL);
    for (struct gn_list_node *n; (n = gn_list_first(&v->streams));) {
        struct stream *s = GN_CONTAINER_OF(n, struct stream, node);
        gn_link_drop(s->stream, GN_LINK_SHUTDOWN);
        forget(s);
    }
    gn_blob_close(v->blob);
    gn_blob_dir_close(v->dir);
}

void villain_send_offer(struct gn_link_stream *stream)
{
    uint8_t bytes[GN_FILE_WIRE_BLIND] = {GN_FILE_WIRE_BLIND_VERSION, GN_FILE_WIRE_OP_INFO};
    memcpy(bytes + 4, GN_FRAMES_OFFER, GN_FRAMES_OFFER_FLAGS_AT);
    GN_CHECK(gn_link_write(stream, gn_slice_of(bytes, sizeof bytes), false) == GN_OK);
}
