/* tests/bench/bench_relay.c - many homes and many who want to reach them, all at one relay: a load for a real node.
 *
 *     bench_relay ID@HOST:PORT [--homes 128] [--askers 1000] [--kib 64] [--seconds 30]
 *
 * Each end has an address and a port of its own in 127.0.0.0/8, a QUIC endpoint, and the engine that nodes use
 * (transport/traversal); its probes are thrown away, so that nothing becomes direct. Each asker fetches so many KiB
 * from a home. Prints one line of JSON: how many homes have a reservation, how many askers were connected and served,
 * how soon.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/os_clock.h"
#include "base/os_random.h"
#include "transport/link/uv_links.h"
#include "transport/seal/seal.h"
#include "transport/traversal/engine.h"
#include "transport/udp/demux.h"

#define TICK_MS 50U
#define PIECE 16384U

struct end {
    struct gn_uv_udp *udp;
    struct gn_uv_links *uv_links;
    struct gn_links *links;
    struct gn_traversal_engine *engine;
    struct gn_id home; /* an asker's */
    struct gn_link_stream *stream;
    uint64_t left; /* bytes to send, or to come */
    gn_time_us asked_at, connected_at, done_at;
    bool is_home, looks_up, probed;
    uint64_t cookie;
};

static struct bench {
    uv_loop_t loop;
    uv_timer_t timer;
    struct gn_uv_udp_pool *pool;
    struct gn_contact relay;
    uint8_t net_id[16];
    struct end *ends;
    size_t homes, askers;
    uint64_t bytes;
    gn_time_us began, until;
} b;

static void die(const char *what)
{
    (void)fprintf(stderr, "bench_relay: %s\n", what);
    exit(1);
}

/* ---- What an engine needs ---- */

/* The relay is there: the answer comes with the next tick. */
static void probe(void *ctx, uint64_t cookie, const struct gn_contact *to)
{
    struct end *e = ctx;

    (void)to;
    e->probed = true;
    e->cookie = cookie;
}

static void no_send(void *ctx, const struct gn_addr *to, uint8_t ttl, struct gn_slice datagram)
{
    (void)ctx;
    (void)to;
    (void)ttl;
    (void)datagram;
}

static void no_forward(void *ctx, const struct gn_addr *to, uint64_t token, const struct gn_udp_packet *packet)
{
    (void)ctx;
    (void)to;
    (void)token;
    (void)packet;
}

static void deliver(void *ctx, const struct gn_udp_packet *packet)
{
    struct end *e = ctx;

    gn_uv_links_receive(e->uv_links, packet);
}

static size_t relays(void *ctx, struct gn_contact *out, size_t cap)
{
    (void)ctx;
    if (cap > 0)
        *out = b.relay;
    return cap > 0;
}

static size_t no_addrs(void *ctx, struct gn_addr out[GN_NAT_CANDIDATES_ADDRS_MAX])
{
    (void)ctx;
    (void)out;
    return 0;
}

static struct gn_addr not_observed(void *ctx)
{
    (void)ctx;
    return (struct gn_addr){.family = GN_ADDR_NONE};
}

/* An asker wants no reservation. */
static bool is_dialled(void *ctx)
{
    const struct end *e = ctx;

    return !e->is_home;
}

static bool look_up(void *ctx, const struct gn_id *peer, bool is_frugal)
{
    struct end *e = ctx;

    (void)is_frugal;
    e->looks_up = gn_id_eq(peer, &e->home); /* answered with the next tick */
    return e->looks_up;
}

static void answer(struct end *e)
{
    const struct gn_nat_candidates ways = {.relays = {b.relay}, .relays_len = 1};
    uint8_t value[GN_NAT_CANDIDATES_BYTES_MAX];

    if (e->probed)
        (void)gn_traversal_engine_answered(e->engine, e->cookie, &b.relay);
    e->probed = false;
    if (!e->looks_up)
        return;
    e->looks_up = false;
    gn_traversal_engine_record(e->engine, &e->home, gn_slice_of(value, gn_nat_candidates_encode(value, &ways)));
    gn_traversal_engine_record_over(e->engine, &e->home);
}

static bool publish(void *ctx, struct gn_slice ways)
{
    (void)ctx;
    (void)ways;
    return false;
}

static void wake(void *ctx)
{
    (void)ctx; /* the timer comes soon */
}

static const struct gn_traversal_calls calls = {.probe = probe,
                                                .send = no_send,
                                                .forward = no_forward,
                                                .deliver = deliver,
                                                .relays = relays,
                                                .addrs = no_addrs,
                                                .observed = not_observed,
                                                .is_dialled = is_dialled,
                                                .look_up = look_up,
                                                .publish = publish,
                                                .wake = wake};

static void on_packet(void *owner, const struct gn_udp_packet *packet)
{
    struct end *e = owner;
    const enum gn_demux_kind kind = gn_demux_classify(NULL, packet->data, packet->len);

    if (kind == GN_DEMUX_QUIC)
        gn_uv_links_receive(e->uv_links, packet);
    else if (kind == GN_DEMUX_RELAYED)
        (void)gn_traversal_engine_packet(e->engine, kind, packet);
}

static void on_received(void *owner)
{
    struct end *e = owner;

    gn_links_pump(e->links);
}

static bool on_train(void *owner, struct gn_udp_train *train, uint8_t *buf)
{
    struct end *e = owner;

    return gn_traversal_engine_train(e->engine, train, buf);
}

/* ---- Streams ---- */

static void send_more(struct end *e)
{
    static const uint8_t piece[PIECE];

    while (e->left > 0) {
        const size_t len = e->left < PIECE ? (size_t)e->left : PIECE;
        if (gn_link_write(e->stream, gn_slice_of(piece, len), len == e->left))
            return;
        e->left -= len;
    }
}

static void on_service_writable(void *user)
{
    send_more(user);
}

static void on_service_closed(void *user, enum gn_err err)
{
    (void)err;
    free(user);
}

static void *on_accept(void *owner, struct gn_link_stream *stream, const struct gn_contact *peer,
                       const struct gn_link_stream_ops **ops)
{
    static const struct gn_link_stream_ops service = {.writable = on_service_writable, .closed = on_service_closed};
    struct end *e = calloc(1, sizeof *e);

    (void)owner;
    (void)peer;
    if (!e)
        return NULL;
    e->stream = stream;
    e->left = b.bytes;
    *ops = &service;
    send_more(e);
    return e;
}

static void on_data(void *user, struct gn_slice data, bool fin)
{
    struct end *e = user;

    if (e->connected_at == 0)
        e->connected_at = gn_links_now(e->links);
    e->left -= data.len < e->left ? data.len : e->left;
    gn_link_consume(e->stream, data.len);
    if (fin && e->left == 0)
        e->done_at = gn_links_now(e->links);
}

static void on_closed(void *user, enum gn_err err)
{
    struct end *e = user;

    (void)err;
    e->stream = NULL;
}

static void ask(struct end *e)
{
    static const struct gn_link_stream_ops ops = {.data = on_data, .closed = on_closed};
    const struct gn_contact home = {.id = e->home};

    e->asked_at = gn_links_now(e->links);
    if (gn_links_open(e->links, &e->stream, &home, GN_LINK_FILE, &ops, e) ||
        gn_link_write(e->stream, gn_slice_str("?"), true))
        die("a stream cannot be opened");
}

/* ---- Ends ---- */

/* A /24 of its own, as people have. */
static struct gn_addr address_of(size_t i)
{
    return (struct gn_addr){.family = GN_ADDR_V4, .ip = {127, (uint8_t)(1 + i / 250), (uint8_t)(i % 250), 1}};
}

static void begin_end(struct end *e, size_t i)
{
    const struct gn_addr addr = address_of(i);
    const struct gn_uv_udp_config udp = {
        .pool = b.pool, .alloc = gn_alloc_default(), .receive = on_packet, .received = on_received, .owner = e};
    struct gn_uv_links_config links = {.loop = &b.loop, .relay = on_train, .relay_owner = e};
    struct gn_traversal_engine_config engine = {.alloc = gn_alloc_default(), .calls = &calls, .ctx = e};

    e->is_home = i < b.homes;
    e->left = b.bytes;
    if (gn_uv_udp_new(&e->udp, &udp) || gn_uv_udp_open(e->udp, &addr))
        die("a port cannot be opened");
    links.udp = e->udp;
    links.quic.alloc = gn_alloc_default();
    memcpy(links.quic.net_id, b.net_id, sizeof b.net_id);
    if (gn_os_random_fill(links.quic.seed, 32) || gn_os_random_fill(links.quic.rng_seed, 32) ||
        gn_os_random_fill(engine.rng_seed, 32) || gn_uv_links_new(&e->uv_links, &links))
        die("an endpoint cannot be made");
    e->links = gn_uv_links_links(e->uv_links);
    engine.links = e->links;
    engine.self = *gn_qengine_id(gn_links_quic(e->links));
    if (gn_traversal_engine_new(&e->engine, &engine))
        die("an engine cannot be made");
    if (e->is_home)
        gn_links_serve(e->links, GN_LINK_FILE, on_accept, e);
}

static size_t reserved(void)
{
    struct gn_traversal_status status;
    size_t count = 0;

    for (size_t i = 0; i < b.homes; i++) {
        gn_traversal_engine_status(b.ends[i].engine, &status);
        count += status.relays_len > 0;
    }
    return count;
}

static int by_time(const void *left, const void *right)
{
    const gn_time_us a = *(const gn_time_us *)left, c = *(const gn_time_us *)right;

    return (a > c) - (a < c);
}

static void report(void)
{
    gn_time_us *took = calloc(b.askers + 1, sizeof *took);
    size_t connected = 0, served = 0;

    if (!took)
        die("no memory");
    for (size_t i = b.homes; i < b.homes + b.askers; i++) {
        const struct end *e = &b.ends[i];
        if (e->connected_at > 0)
            took[connected++] = e->connected_at - e->asked_at;
        served += e->done_at > 0;
    }
    qsort(took, connected, sizeof *took, by_time);
    (void)printf("{\"reserved\": %zu, \"connected\": %zu, \"served\": %zu, \"first_byte_p50_ms\": %llu, "
                 "\"first_byte_p95_ms\": %llu}\n",
                 reserved(), connected, served, (unsigned long long)took[connected / 2] / 1000,
                 (unsigned long long)took[connected * 95 / 100] / 1000);
    free(took);
}

/* The askers come one after the other, over a third of the time. */
static void on_tick(uv_timer_t *timer)
{
    static size_t asked;
    const gn_time_us now = gn_links_now(b.ends[0].links);
    const gn_time_us span = (b.until - b.began) / 3U;

    (void)timer;
    for (size_t i = 0; i < b.homes + asked; i++) {
        (void)gn_traversal_engine_tick(b.ends[i].engine);
        answer(&b.ends[i]);
    }
    while (now > b.began && asked < b.askers && asked < b.askers * (now - b.began) / span) {
        struct end *e = &b.ends[b.homes + asked];
        e->home = *gn_qengine_id(gn_links_quic(b.ends[asked % b.homes].links));
        ask(e);
        asked++;
    }
    if (now >= b.until) {
        report();
        exit(0); /* the kernel closes a thousand sockets quicker than we do */
    }
}

static void read_relay(const char *text)
{
    const char *at = strchr(text, '@');

    if (!at || gn_id_parse(&b.relay.id, text, (size_t)(at - text)) ||
        gn_addr_parse(&b.relay.addr, at + 1, strlen(at + 1)))
        die("usage: bench_relay ID@HOST:PORT [--homes N] [--askers N] [--kib N] [--seconds N]");
}

static uint64_t option(int argc, char **argv, const char *name, uint64_t standard)
{
    for (int i = 2; i + 1 < argc; i++)
        if (strcmp(argv[i], name) == 0)
            return strtoull(argv[i + 1], NULL, 10);
    return standard;
}

int main(int argc, char **argv)
{
    read_relay(argc > 1 ? argv[1] : "");
    b.homes = (size_t)option(argc, argv, "--homes", 128);
    b.askers = (size_t)option(argc, argv, "--askers", 1000);
    b.bytes = option(argc, argv, "--kib", 64) * 1024U;
    gn_seal_net_id(b.net_id, gn_slice_str("ghostnet"), gn_slice_of(NULL, 0));
    b.ends = calloc(b.homes + b.askers, sizeof *b.ends);
    if (!b.ends || b.homes == 0 || uv_loop_init(&b.loop) || gn_uv_udp_pool_new(&b.pool, &b.loop, gn_alloc_default()))
        die("no memory");
    for (size_t i = 0; i < b.homes + b.askers; i++)
        begin_end(&b.ends[i], i);
    b.began = gn_time_add(gn_links_now(b.ends[0].links), GN_SECONDS(3)); /* the homes reserve first */
    b.until = gn_time_add(b.began, GN_SECONDS(option(argc, argv, "--seconds", 30)));
    (void)uv_timer_init(&b.loop, &b.timer);
    (void)uv_timer_start(&b.timer, on_tick, 0, TICK_MS);
    return uv_run(&b.loop, UV_RUN_DEFAULT);
}
