/* transport/traversal/io.c - records and replays the inputs and calls of the traversal engine. */
#include "transport/traversal/io.h"

#include <string.h>

#include "base/check.h"
#include "base/hash.h"
#include "base/list.h"
#include "transport/link/link_info.h"
#include "transport/link/link_paths.h"

#define PACKET_SEEN 64U /* Only this many bytes of a packet are recorded, because the engine reads no more. */
#define PIECE_MAX 4096U /* Maximum number of stream bytes in one entry of a recording. */
/* Maximum size of one entry of a recording. It is large enough for GN_TRAVERSAL_CANDIDATES contacts. */
#define ENTRY_MAX 8192U
#define BYTES_MAX 65536U

enum entry {
    /* Entry types for inputs from the connection manager. Their numbers continue after enum gn_traversal_input. */
    WANTED = GN_TRAVERSAL_INPUTS,
    ACCEPTED,
    DATA,
    CLOSED,
    /* Entry types for the calls that the engine makes. */
    USES,
    HEARS,
    CONNECTED,
    LOOK_AGAIN,
    LINK,
    WAY,
    WAYS_OVER,
    OPEN,
    WRITE,
    ABORT,
    KEEP_ALIVE,
    ADDR,
    PROBE,
    SEND,
    FORWARD,
    DELIVER,
    RELAYS,
    ADDRS,
    OBSERVED,
    IS_DIALLED,
    LOOK_UP,
    PUBLISH,
    PORTS,
    VERIFIED,
    FIND_NODE,
    NEED,
    MEET,
    IS_BOOTSTRAP
};

struct gn_traversal_stream {
    struct gn_list_node node;
    struct gn_traversal_io *io;
    uint64_t number;
    struct gn_link_stream *link; /* The real stream, or NULL during replay. */
    const struct gn_link_stream_ops *ops;
    void *user;
    struct gn_id peer;
    bool aborted;
};

struct served {
    struct gn_traversal_io *io;
    enum gn_link_kind kind;
    gn_traversal_accept_fn accept;
    void *owner;
};

struct gn_traversal_io {
    struct gn_traversal_io_config config;
    gn_time_us now;
    struct gn_list streams;
    uint64_t last_stream;
    struct served served[GN_LINK_KINDS];
    struct gn_reader record; /* The unread part of the recording, during replay. */
    enum gn_err err;         /* The error that stopped the replay. */
    struct gn_writer w;      /* Writer that builds the current recording entry in the buffer `room`. */
    uint8_t room[ENTRY_MAX];
};

/* ---- Entries ---- */

static bool is_recorded(const struct gn_traversal_io *n)
{
    return n->config.sink.put != NULL || !n->config.links;
}

static void fail_replay(struct gn_traversal_io *n, enum gn_err err)
{
    n->err = n->err ? n->err : err;
    /* Discard the rest of the recording, so that all further calls return zeros. */
    (void)gn_reader_take(&n->record, gn_reader_left(&n->record));
}

/* Returns a hash of a call's arguments, or 0 if neither recording nor replay is active. */
static uint64_t hash_call(const struct gn_traversal_io *n, const struct gn_id *peer, const struct gn_addr *addr,
                          struct gn_slice bytes, uint64_t number)
{
    uint8_t all[sizeof *peer + sizeof addr->ip + 4U * sizeof(uint64_t)];
    struct gn_writer w;

    if (!is_recorded(n))
        return 0;
    gn_writer_init(&w, all, sizeof all);
    gn_writer_u64(&w, number);
    gn_writer_u64(&w, bytes.len > 0 ? gn_hash_table(bytes.data, bytes.len) : 0);
    if (peer)
        gn_writer_bytes(&w, peer->b, sizeof peer->b);
    if (addr) {
        gn_writer_bytes(&w, addr->ip, sizeof addr->ip);
        gn_writer_u64(&w, addr->port);
        gn_writer_u64(&w, addr->family);
    }
    return gn_hash_table(all, w.len);
}

static struct gn_codec write_entry(struct gn_traversal_io *n, unsigned what)
{
    gn_writer_init(&n->w, n->room, sizeof n->room);
    gn_writer_u8(&n->w, (uint8_t)what);
    return (struct gn_codec){.w = &n->w};
}

static void put_entry(struct gn_traversal_io *n)
{
    n->config.sink.put(n->config.sink.owner, gn_slice_of(n->room, n->w.len));
}

/* Checks that the next entry of the recording is the call `what`. First replays any requests for a path search that
 * the connection manager made during that call. */
static bool find_record_entry(struct gn_traversal_io *n, enum entry what)
{
    struct gn_reader *r = &n->record;

    while (!n->err && gn_reader_left(r) > 0 && r->data[r->at] == WANTED)
        (void)!gn_traversal_io_replay(n);
    if (gn_reader_left(r) == 0)
        fail_replay(n, GN_E_NOT_FOUND);
    else if (gn_reader_u8(r) != (uint8_t)what)
        fail_replay(n, GN_E_CHANGED);
    return n->err == GN_OK;
}

/* Starts recording or replaying a call's result. If it returns true, the caller passes the result through the codec
 * and calls close_answer. */
static bool open_answer(struct gn_traversal_io *n, struct gn_codec *x, enum entry what, uint64_t asked)
{
    if (!is_recorded(n))
        return false;
    if (n->config.sink.put) {
        *x = write_entry(n, what);
        (void)gn_codec_num(x, asked);
        return true;
    }
    *x = (struct gn_codec){.r = &n->record};
    if (find_record_entry(n, what) && gn_codec_num(x, 0) != asked)
        fail_replay(n, GN_E_CHANGED);
    return true;
}

static void close_answer(struct gn_traversal_io *n, const struct gn_codec *x)
{
    if (x->w)
        put_entry(n);
    else if (!n->err && (x->bad || x->r->failed))
        fail_replay(n, GN_E_MALFORMED);
}

static uint64_t code_number(struct gn_traversal_io *n, enum entry what, uint64_t asked, uint64_t live)
{
    struct gn_codec x;

    if (open_answer(n, &x, what, asked)) {
        live = gn_codec_num(&x, live);
        close_answer(n, &x);
    }
    return live;
}

static struct gn_addr answer_addr(struct gn_traversal_io *n, enum entry what, uint64_t asked, struct gn_addr live)
{
    struct gn_codec x;

    if (open_answer(n, &x, what, asked)) {
        gn_codec_addr(&x, &live);
        close_answer(n, &x);
    }
    return live;
}

static size_t answer_addrs(struct gn_traversal_io *n, enum entry what, uint64_t asked, struct gn_addr *addrs,
                           size_t len, size_t cap)
{
    struct gn_codec x;

    if (!open_answer(n, &x, what, asked))
        return len;
    len = (size_t)gn_codec_up_to(&x, len, cap);
    for (size_t i = 0; i < len; i++)
        gn_codec_addr(&x, &addrs[i]);
    close_answer(n, &x);
    return len;
}

static bool io_is_live(const struct gn_traversal_io *n)
{
    return n->config.links != NULL;
}

static struct gn_slice empty_slice(void)
{
    return gn_slice_of(NULL, 0);
}

/* ---- Inputs ---- */

/* Encodes or decodes an input. `len` is the original length, which exceeds the stored bytes for a truncated packet. */
static void codec_input(struct gn_codec *x, struct gn_traversal_io *n, struct gn_traversal_event *in, size_t *len)
{
    n->now = gn_codec_num(x, n->now);
    in->number = gn_codec_num(x, in->number);
    gn_codec_contact(x, &in->peer);
    *len = (size_t)gn_codec_up_to(x, *len, BYTES_MAX);
    gn_codec_slice(x, &in->bytes);
}

static void record_input(struct gn_traversal_io *n, unsigned what, const struct gn_traversal_event *in)
{
    struct gn_traversal_event copy = *in;
    size_t len = in->bytes.len;

    if (!io_is_live(n))
        return;
    n->now = gn_links_now(n->config.links);
    if (!n->config.sink.put)
        return;
    struct gn_codec x = write_entry(n, what);

    if (what == GN_TRAVERSAL_IN_PACKET && len > PACKET_SEEN)
        copy.bytes.len = PACKET_SEEN;
    codec_input(&x, n, &copy, &len);
    put_entry(n);
}

void gn_traversal_io_record_input(struct gn_traversal_io *n, const struct gn_traversal_event *in)
{
    record_input(n, in->what, in);
}

static void on_wanted(void *owner, const struct gn_contact *peer, enum gn_link_kind kind)
{
    struct gn_traversal_io *n = owner;

    record_input(n, WANTED, &(struct gn_traversal_event){.number = kind, .peer = *peer});
    n->config.wanted(n->config.owner, peer, kind);
}

/* ---- Streams ---- */

static struct gn_traversal_stream *add_stream(struct gn_traversal_io *n, struct gn_link_stream *link,
                                              const struct gn_id *peer)
{
    struct gn_traversal_stream *s = gn_alloc_zeroed(n->config.alloc, 1, sizeof *s);

    if (!s)
        return NULL;
    s->io = n;
    s->number = ++n->last_stream;
    s->link = link;
    s->peer = *peer;
    gn_list_push_back(&n->streams, &s->node);
    return s;
}

static void remove_stream(struct gn_traversal_stream *s)
{
    gn_list_remove(&s->node);
    gn_alloc_free(s->io->config.alloc, s);
}

static void deliver_stream_data(struct gn_traversal_stream *s, struct gn_slice data, bool fin)
{
    if (s->ops->data)
        s->ops->data(s->user, data, fin);
}

static void on_data(void *user, struct gn_slice data, bool fin)
{
    struct gn_traversal_stream *s = user;

    gn_link_consume(s->link, data.len);
    do {
        const struct gn_slice piece = gn_slice_of(data.data, data.len < PIECE_MAX ? data.len : PIECE_MAX);
        data = data.len > piece.len ? gn_slice_of(data.data + piece.len, data.len - piece.len) : empty_slice();
        record_input(s->io, DATA,
                     &(struct gn_traversal_event){.number = s->number << 1U | (fin && data.len == 0), .bytes = piece});
        deliver_stream_data(s, piece, fin && data.len == 0);
    } while (data.len > 0 && !s->aborted);
}

static void deliver_stream_closed(struct gn_traversal_stream *s, enum gn_err err)
{
    const struct gn_link_stream_ops *ops = s->ops;
    void *user = s->user;

    remove_stream(s);
    if (ops->closed)
        ops->closed(user, err);
}

static void on_closed(void *user, enum gn_err err)
{
    struct gn_traversal_stream *s = user;

    record_input(s->io, CLOSED, &(struct gn_traversal_event){.number = s->number << 8U | (uint8_t)err});
    deliver_stream_closed(s, err);
}

static const struct gn_link_stream_ops stream_ops = {.data = on_data, .closed = on_closed};

/* Passes an inbound stream to its service. Returns NULL if the stream is rejected. */
static struct gn_traversal_stream *deliver_stream_accept(const struct served *served, struct gn_link_stream *link,
                                                         const struct gn_contact *peer)
{
    struct gn_traversal_stream *s = served->accept ? add_stream(served->io, link, &peer->id) : NULL;

    if (!s)
        return NULL;
    s->user = served->accept(served->owner, s, peer, &s->ops);
    if (s->user)
        return s;
    remove_stream(s);
    return NULL;
}

static void *on_accept(void *owner, struct gn_link_stream *link, const struct gn_contact *peer,
                       const struct gn_link_stream_ops **ops)
{
    const struct served *served = owner;

    record_input(served->io, ACCEPTED, &(struct gn_traversal_event){.number = served->kind, .peer = *peer});
    *ops = &stream_ops;
    return deliver_stream_accept(served, link, peer);
}

void gn_traversal_io_serve(struct gn_traversal_io *n, enum gn_link_kind kind, gn_traversal_accept_fn accept,
                           void *owner)
{
    n->served[kind] = (struct served){.io = n, .kind = kind, .accept = accept, .owner = owner};
    if (io_is_live(n))
        gn_links_serve(n->config.links, kind, on_accept, &n->served[kind]);
}

enum gn_err gn_traversal_io_open(struct gn_traversal_io *n, struct gn_traversal_stream **out,
                                 const struct gn_contact *peer, enum gn_link_kind kind,
                                 const struct gn_link_stream_ops *ops, void *user)
{
    struct gn_traversal_stream *s = add_stream(n, NULL, &peer->id);

    *out = NULL;
    if (!s)
        return GN_E_NO_MEMORY;
    s->ops = ops;
    s->user = user;
    enum gn_err err = io_is_live(n) ? gn_links_open(n->config.links, &s->link, peer, kind, &stream_ops, s) : GN_OK;

    err = (enum gn_err)code_number(n, OPEN, hash_call(n, &peer->id, &peer->addr, empty_slice(), kind), (uint64_t)err);
    if (err)
        remove_stream(s);
    else
        *out = s;
    return err;
}

enum gn_err gn_traversal_stream_write(struct gn_traversal_stream *s, struct gn_slice data, bool fin)
{
    struct gn_traversal_io *n = s->io;
    const enum gn_err err = io_is_live(n) ? gn_link_write_control(s->link, data, fin) : GN_OK;

    return (enum gn_err)code_number(n, WRITE, hash_call(n, NULL, NULL, data, s->number << 1U | fin), (uint64_t)err);
}

void gn_traversal_stream_abort(struct gn_traversal_stream *s, enum gn_link_code code)
{
    struct gn_traversal_io *n = s->io;

    s->aborted = true;
    if (io_is_live(n))
        gn_link_abort(s->link, code);
    (void)code_number(n, ABORT, hash_call(n, NULL, NULL, empty_slice(), s->number << 8U | (uint8_t)code), 0);
}

void gn_traversal_stream_keep_alive(struct gn_traversal_stream *s, gn_time_us interval)
{
    struct gn_traversal_io *n = s->io;

    if (io_is_live(n))
        gn_link_keep_alive(s->link, interval);
    (void)code_number(n, KEEP_ALIVE, hash_call(n, &s->peer, NULL, empty_slice(), interval), 0);
}

const struct gn_id *gn_traversal_stream_peer(const struct gn_traversal_stream *s)
{
    return &s->peer;
}

struct gn_addr gn_traversal_stream_addr(const struct gn_traversal_stream *s)
{
    struct gn_traversal_io *n = s->io;
    const struct gn_addr live = io_is_live(n) ? gn_link_addr(s->link) : (struct gn_addr){.family = GN_ADDR_NONE};

    return answer_addr(n, ADDR, s->number, live);
}

/* ---- The links ---- */

bool gn_traversal_io_uses(struct gn_traversal_io *n, const struct gn_addr *addr)
{
    return code_number(n, USES, hash_call(n, NULL, addr, empty_slice(), 0),
                       io_is_live(n) && gn_links_uses(n->config.links, addr)) != 0;
}

bool gn_traversal_io_hears(struct gn_traversal_io *n, const struct gn_id *peer)
{
    return code_number(n, HEARS, hash_call(n, peer, NULL, empty_slice(), 0),
                       io_is_live(n) && gn_links_hears(n->config.links, peer)) != 0;
}

bool gn_traversal_io_connected(struct gn_traversal_io *n, const struct gn_id *peer)
{
    return code_number(n, CONNECTED, hash_call(n, peer, NULL, empty_slice(), 0),
                       io_is_live(n) && gn_links_connected(n->config.links, peer)) != 0;
}

bool gn_traversal_io_retry(struct gn_traversal_io *n)
{
    return code_number(n, LOOK_AGAIN, 0, io_is_live(n) && gn_links_retry(n->config.links)) != 0;
}

bool gn_traversal_io_link(struct gn_traversal_io *n, struct gn_traversal_link *out, const struct gn_id *peer)
{
    struct gn_link_info info = {.since = 0};
    bool found = io_is_live(n) && gn_link_info_find(n->config.links, &info, peer);
    struct gn_codec x;

    *out = (struct gn_traversal_link){.addr = info.peer.addr, .since = info.since, .path_since = info.path_since};
    if (open_answer(n, &x, LINK, hash_call(n, peer, NULL, empty_slice(), 0))) {
        found = gn_codec_flag(&x, found);
        gn_codec_addr(&x, &out->addr);
        out->since = gn_codec_num(&x, out->since);
        out->path_since = gn_codec_num(&x, out->path_since);
        close_answer(n, &x);
    }
    return found;
}

size_t gn_traversal_io_verified(struct gn_traversal_io *n, struct gn_addr out[GN_LINKS_VERIFIED_MAX],
                                const struct gn_id *peer)
{
    const size_t len = io_is_live(n) ? gn_links_verified(n->config.links, out, peer) : 0;

    return answer_addrs(n, VERIFIED, hash_call(n, peer, NULL, empty_slice(), 0), out, len, GN_LINKS_VERIFIED_MAX);
}

void gn_traversal_io_way(struct gn_traversal_io *n, const struct gn_id *peer, const struct gn_addr *addr)
{
    if (io_is_live(n))
        gn_links_way(n->config.links, peer, addr);
    (void)code_number(n, WAY, hash_call(n, peer, addr, empty_slice(), 0), 0);
}

void gn_traversal_io_ways_over(struct gn_traversal_io *n, const struct gn_id *peer)
{
    if (io_is_live(n))
        gn_links_ways_over(n->config.links, peer);
    (void)code_number(n, WAYS_OVER, hash_call(n, peer, NULL, empty_slice(), 0), 0);
}

/* ---- The node ---- */

void gn_traversal_io_probe(struct gn_traversal_io *n, uint64_t cookie, const struct gn_contact *to, bool aside)
{
    if (io_is_live(n) && aside && n->config.calls->probe_aside)
        n->config.calls->probe_aside(n->config.ctx, cookie, to);
    else if (io_is_live(n))
        n->config.calls->probe(n->config.ctx, cookie, to);
    (void)code_number(n, PROBE, hash_call(n, &to->id, &to->addr, empty_slice(), cookie), 0);
}

void gn_traversal_io_send(struct gn_traversal_io *n, const struct gn_punch_packet *packet)
{
    const struct gn_slice bytes = gn_slice_of(packet->bytes, sizeof packet->bytes);

    if (io_is_live(n))
        n->config.calls->send(n->config.ctx, &packet->to, packet->ttl, bytes);
    (void)code_number(n, SEND, hash_call(n, NULL, &packet->to, bytes, packet->ttl), 0);
}

void gn_traversal_io_forward(struct gn_traversal_io *n, const struct gn_addr *to, uint64_t token,
                             const struct gn_udp_packet *packet)
{
    if (io_is_live(n))
        n->config.calls->forward(n->config.ctx, to, token, packet);
    (void)code_number(n, FORWARD, hash_call(n, NULL, to, empty_slice(), token), 0);
}

void gn_traversal_io_deliver(struct gn_traversal_io *n, const struct gn_udp_packet *packet)
{
    (void)code_number(n, DELIVER, hash_call(n, NULL, &packet->remote, empty_slice(), packet->len), 0);
    if (io_is_live(n))
        n->config.calls->deliver(n->config.ctx, packet);
}

size_t gn_traversal_io_relays(struct gn_traversal_io *n, struct gn_contact out[GN_TRAVERSAL_CANDIDATES],
                              bool dual_stack)
{
    size_t len = 0;
    struct gn_codec x;

    if (io_is_live(n) && !dual_stack)
        len = n->config.calls->relays(n->config.ctx, out, GN_TRAVERSAL_CANDIDATES);
    else if (io_is_live(n) && n->config.calls->dual_stack_relays)
        len = n->config.calls->dual_stack_relays(n->config.ctx, out, GN_TRAVERSAL_CANDIDATES);
    if (!open_answer(n, &x, RELAYS, dual_stack))
        return len;
    len = (size_t)gn_codec_up_to(&x, len, GN_TRAVERSAL_CANDIDATES);
    for (size_t i = 0; i < len; i++)
        gn_codec_contact(&x, &out[i]);
    close_answer(n, &x);
    return len;
}

bool gn_traversal_io_is_bootstrap(struct gn_traversal_io *n, const struct gn_id *peer)
{
    const struct gn_traversal_calls *calls = n->config.calls;

    return code_number(n, IS_BOOTSTRAP, hash_call(n, peer, NULL, empty_slice(), 0),
                       io_is_live(n) && calls->is_bootstrap && calls->is_bootstrap(n->config.ctx, peer)) != 0;
}

size_t gn_traversal_io_addrs(struct gn_traversal_io *n, struct gn_addr out[GN_NAT_CANDIDATES_ADDRS_MAX])
{
    const size_t len = io_is_live(n) ? n->config.calls->addrs(n->config.ctx, out) : 0;

    return answer_addrs(n, ADDRS, 0, out, len, GN_NAT_CANDIDATES_ADDRS_MAX);
}

struct gn_addr gn_traversal_io_observed(struct gn_traversal_io *n)
{
    return answer_addr(n, OBSERVED, 0,
                       io_is_live(n) ? n->config.calls->observed(n->config.ctx)
                                     : (struct gn_addr){.family = GN_ADDR_NONE});
}

bool gn_traversal_io_peek_dialled(const struct gn_traversal_io *n)
{
    return io_is_live(n) && n->config.calls->is_dialled(n->config.ctx);
}

bool gn_traversal_io_is_dialled(struct gn_traversal_io *n)
{
    return code_number(n, IS_DIALLED, 0, gn_traversal_io_peek_dialled(n)) != 0;
}

enum gn_traversal_need gn_traversal_io_need(struct gn_traversal_io *n)
{
    enum gn_traversal_need live =
        gn_traversal_io_peek_dialled(n) ? GN_TRAVERSAL_NEEDS_NOTHING : GN_TRAVERSAL_NEEDS_RELAYS;

    if (io_is_live(n) && n->config.calls->need)
        live = n->config.calls->need(n->config.ctx);
    return (enum gn_traversal_need)(code_number(n, NEED, 0, live) % (GN_TRAVERSAL_NEEDS_RELAYS + 1U));
}

bool gn_traversal_io_lookup(struct gn_traversal_io *n, const struct gn_id *peer, bool is_frugal)
{
    return code_number(n, LOOK_UP, hash_call(n, peer, NULL, empty_slice(), 0),
                       io_is_live(n) && n->config.calls->look_up(n->config.ctx, peer, is_frugal)) != 0;
}

void gn_traversal_io_find_node(struct gn_traversal_io *n, const struct gn_id *peer)
{
    if (io_is_live(n) && n->config.calls->find_node)
        n->config.calls->find_node(n->config.ctx, peer);
    (void)code_number(n, FIND_NODE, hash_call(n, peer, NULL, empty_slice(), 0), 0);
}

enum gn_traversal_meeting gn_traversal_io_meet(struct gn_traversal_io *n, const struct gn_id *peer, gn_time_us search)
{
    const enum gn_traversal_meeting live = io_is_live(n) && n->config.calls->meet
                                               ? n->config.calls->meet(n->config.ctx, peer, search)
                                               : GN_TRAVERSAL_MEETING_NONE;

    return (enum gn_traversal_meeting)(code_number(n, MEET, hash_call(n, peer, NULL, empty_slice(), search), live) %
                                       3U);
}

bool gn_traversal_io_publish(struct gn_traversal_io *n, struct gn_slice candidates)
{
    return code_number(n, PUBLISH, hash_call(n, NULL, NULL, candidates, 0),
                       io_is_live(n) && n->config.calls->publish(n->config.ctx, candidates)) != 0;
}

bool gn_traversal_io_searches(const struct gn_traversal_io *n)
{
    return io_is_live(n) ? n->config.calls->ports != NULL : n->config.searches;
}

bool gn_traversal_io_ports(struct gn_traversal_io *n, const struct gn_punch_request *request)
{
    return gn_traversal_io_searches(n) &&
           code_number(n, PORTS, hash_call(n, NULL, &request->packet.to, empty_slice(), request->action),
                       io_is_live(n) && n->config.calls->ports(n->config.ctx, request)) != 0;
}

void gn_traversal_io_wake(struct gn_traversal_io *n)
{
    if (io_is_live(n))
        n->config.calls->wake(n->config.ctx);
}

/* ---- Replay ---- */

static struct gn_traversal_stream *stream_of(const struct gn_traversal_io *n, uint64_t number)
{
    GN_LIST_FOR (node, &n->streams) {
        struct gn_traversal_stream *s = GN_CONTAINER_OF(node, struct gn_traversal_stream, node);
        if (s->number == number)
            return s;
    }
    return NULL;
}

/* Replays a DATA or CLOSED entry. Returns false if its stream does not exist or accepts no data. */
static bool replay_stream_entry(struct gn_traversal_io *n, unsigned what, const struct gn_traversal_event *in)
{
    struct gn_traversal_stream *s = stream_of(n, what == DATA ? in->number >> 1U : in->number >> 8U);

    if (!s || (what == DATA && s->aborted))
        return false;
    if (what == DATA)
        deliver_stream_data(s, in->bytes, (in->number & 1U) != 0);
    else
        deliver_stream_closed(s, (enum gn_err)(uint8_t)in->number);
    return true;
}

static bool dispatch_input(struct gn_traversal_io *n, unsigned what, struct gn_traversal_event *in)
{
    if (what < GN_TRAVERSAL_INPUTS) {
        in->what = (enum gn_traversal_input)what;
        n->config.take(n->config.owner, in);
        return true;
    }
    if (what == DATA || what == CLOSED)
        return replay_stream_entry(n, what, in);
    if (in->number == 0 || in->number >= GN_LINK_KINDS)
        return false;
    if (what == WANTED)
        n->config.wanted(n->config.owner, &in->peer, (enum gn_link_kind)in->number);
    else
        (void)deliver_stream_accept(&n->served[in->number], NULL, &in->peer);
    return true;
}

enum gn_err gn_traversal_io_replay(struct gn_traversal_io *n)
{
    struct gn_reader *r = &n->record;
    struct gn_codec x = {.r = r};
    struct gn_traversal_event in = {.number = 0};
    size_t len = 0;

    if (n->err || gn_reader_left(r) == 0)
        return n->err ? n->err : GN_E_NOT_FOUND;
    const unsigned what = gn_reader_u8(r);

    if (what >= USES) { /* The recording has a call here that the engine did not make. */
        fail_replay(n, GN_E_CHANGED);
        return n->err;
    }
    codec_input(&x, n, &in, &len);
    if (what == 0 || x.bad || r->failed || in.bytes.len > len) {
        fail_replay(n, GN_E_MALFORMED);
        return n->err;
    }
    /* The unrecorded part of a packet is replayed as zeros. */
    uint8_t *bytes = gn_alloc_zeroed(n->config.alloc, 1, len + 1U);

    if (!bytes) {
        fail_replay(n, GN_E_NO_MEMORY);
        return n->err;
    }
    if (in.bytes.len > 0)
        memcpy(bytes, in.bytes.data, in.bytes.len);
    in.bytes = gn_slice_of(bytes, len);
    if (!dispatch_input(n, what, &in))
        fail_replay(n, GN_E_MALFORMED);
    gn_alloc_free(n->config.alloc, bytes);
    return n->err;
}

/* ---- Creation and destruction ---- */

gn_time_us gn_traversal_io_now(const struct gn_traversal_io *n)
{
    return n->now;
}

enum gn_err gn_traversal_io_new(struct gn_traversal_io **out, const struct gn_traversal_io_config *config)
{
    struct gn_traversal_io *n = gn_alloc_zeroed(config->alloc, 1, sizeof *n);

    *out = NULL;
    if (!n)
        return GN_E_NO_MEMORY;
    n->config = *config;
    n->now = config->now;
    gn_reader_init(&n->record, config->record);
    gn_list_init(&n->streams);
    if (config->links) {
        gn_links_set_finder(config->links, on_wanted, n);
        gn_qlimit_set_lookup(gn_links_quic(config->links), config->lookup_limit, config->owner);
    }
    *out = n;
    return GN_OK;
}

void gn_traversal_io_stop(struct gn_traversal_io *n)
{
    if (io_is_live(n)) {
        gn_links_set_finder(n->config.links, NULL, NULL);
        gn_qlimit_set_lookup(gn_links_quic(n->config.links), NULL, NULL);
    }
}

void gn_traversal_io_close(struct gn_traversal_io *n)
{
    if (io_is_live(n))
        return;
    for (struct gn_list_node *node; (node = gn_list_first(&n->streams));)
        deliver_stream_closed(GN_CONTAINER_OF(node, struct gn_traversal_stream, node), GN_E_CANCELLED);
}

void gn_traversal_io_free(struct gn_traversal_io *n)
{
    if (!n)
        return;
    GN_CHECK(gn_list_is_empty(&n->streams));
    gn_alloc_free(n->config.alloc, n);
}
