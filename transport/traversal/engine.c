/* transport/traversal/engine.c - dispatches packets and timers to the traversal modules, and publishes this node's
 * record. */
#include "transport/traversal/engine.h"

#include <sodium.h>
#include <string.h>

#include "transport/traversal/dial.h"
#include "transport/traversal/hole_punch.h"
#include "transport/traversal/io.h"
#include "transport/traversal/relay_client.h"
#include "transport/traversal/relay_server.h"

#define TICK GN_SECONDS(1)
/* Timer interval shortly after startup. It is shorter than normal, so that the node finds a relay quickly. */
#define TICK_STARTUP GN_MS(100)
#define STARTUP_PERIOD GN_SECONDS(10)
/* Rate limit of a relay circuit in the public network, in bytes per second. It applies after the first CIRCUIT_BURST
 * bytes. */
#define CIRCUIT_RATE ((uint64_t)256 * 1024)
#define CIRCUIT_BURST ((uint64_t)4 * 1024 * 1024)
/* Delay before this node publishes its relays in the DHT, so that two reservations made at about the same time need
 * only one update. */
#define PUBLISH_SOON GN_MS(50)
#define PUBLISH_EVERY GN_SECONDS(3600)
#define PUBLISH_FAILED GN_SECONDS(10)
#define RECORDING_HEADER_MAX 256U /* Maximum size of a recording's header. */

struct gn_traversal_engine {
    struct gn_traversal_env env;
    struct gn_circuits circuits;
    struct gn_rng rng;
    enum gn_traversal_relay relay;
    struct gn_traversal_relay_server *server;
    struct gn_traversal_relay_client *client;
    struct gn_traversal_dial *dial;
    struct gn_traversal_hole_punch *hole_punch;
    /* Bytes that this node has received and sent on its own connections through relays. */
    uint64_t bytes_in, bytes_out;
    gn_time_us started_at, ticked_at;
    /* Time at which this node next publishes its addresses and relays in the DHT, or GN_TIME_NEVER if that is not
     * scheduled. */
    gn_time_us publish_at;
    bool publishing;
};

/* ---- Publishing this node's addresses and relays ---- */

static void publish_candidates(struct gn_traversal_engine *e, gn_time_us now)
{
    const struct gn_traversal_env *env = &e->env;
    struct gn_addr addrs[GN_NAT_CANDIDATES_ADDRS_MAX];
    uint8_t value[GN_NAT_CANDIDATES_BYTES_MAX];
    struct gn_nat_candidates candidates = {.addrs_len = 0};
    const size_t len = gn_traversal_io_addrs(env->io, addrs);

    e->publish_at = GN_TIME_NEVER;
    candidates.relays_len = gn_traversal_relay_client_relays(e->client, candidates.relays);
    /* A node that has become a server replaces its earlier record, which names relays that it has left. */
    if (candidates.relays_len == 0 && !gn_traversal_io_is_dialled(env->io))
        return;
    for (size_t i = 0; i < len; i++)
        if (!gn_addr_is_private(&addrs[i]))
            candidates.addrs[candidates.addrs_len++] = addrs[i];
    e->publishing = gn_traversal_io_publish(env->io, gn_slice_of(value, gn_nat_candidates_encode(value, &candidates)));
    if (!e->publishing)
        e->publish_at = gn_time_add(now, PUBLISH_FAILED);
}

void gn_traversal_engine_published(struct gn_traversal_engine *e, enum gn_err err)
{
    gn_traversal_io_record_input(
        e->env.io, &(struct gn_traversal_event){.what = GN_TRAVERSAL_IN_PUBLISHED, .number = (uint64_t)err});
    e->publishing = false;
    /* If the relays changed while the record was being published, an earlier time is already set and is kept. */
    if (e->publish_at == GN_TIME_NEVER)
        e->publish_at = gn_time_add(gn_traversal_io_now(e->env.io), err ? PUBLISH_FAILED : PUBLISH_EVERY);
}

static void on_relays_changed(void *owner)
{
    struct gn_traversal_engine *e = owner;

    e->publish_at = gn_time_add(gn_traversal_io_now(e->env.io), PUBLISH_SOON);
    gn_traversal_io_wake(e->env.io);
}

/* ---- Timers ---- */

static gn_time_us tick_interval(const struct gn_traversal_engine *e, gn_time_us now)
{
    struct gn_contact relays[GN_NAT_CANDIDATES_RELAYS_MAX];

    return gn_time_sub(now, e->started_at) < STARTUP_PERIOD && gn_traversal_relay_client_relays(e->client, relays) == 0
               ? TICK_STARTUP
               : TICK;
}

gn_time_us gn_traversal_engine_tick(struct gn_traversal_engine *e)
{
    gn_traversal_io_record_input(e->env.io, &(struct gn_traversal_event){.what = GN_TRAVERSAL_IN_TICK});
    const gn_time_us now = gn_traversal_io_now(e->env.io);

    if (gn_time_sub(now, e->ticked_at) >= tick_interval(e, now)) {
        e->ticked_at = now;
        gn_traversal_relay_client_tick(e->client, gn_traversal_io_need(e->env.io));
        gn_traversal_relay_server_tick(e->server);
        if (gn_traversal_io_retry(e->env.io))
            gn_traversal_relay_client_renew(e->client);
    }
    if (e->publish_at <= now && !e->publishing)
        publish_candidates(e, now);
    gn_time_us next = gn_time_min(gn_traversal_dial_tick(e->dial), gn_time_add(e->ticked_at, tick_interval(e, now)));
    next = gn_time_min(next, gn_traversal_hole_punch_tick(e->hole_punch));
    return e->publishing ? next : gn_time_min(next, e->publish_at);
}

/* ---- Inputs from the node and the links ---- */

bool gn_traversal_engine_packet(struct gn_traversal_engine *e, enum gn_demux_kind kind,
                                const struct gn_udp_packet *packet)
{
    const struct gn_traversal_event heard = {.what = GN_TRAVERSAL_IN_PACKET,
                                             .number = kind,
                                             .peer.addr = packet->remote,
                                             .bytes = gn_slice_of(packet->data, packet->len)};
    struct gn_udp_packet inner;

    gn_traversal_io_record_input(e->env.io, &heard);
    if (kind == GN_DEMUX_PROBE)
        return gn_traversal_hole_punch_packet(e->hole_punch, packet);
    if (kind != GN_DEMUX_RELAYED)
        return false;
    if (!gn_circuits_unwrap(&e->circuits, &inner, packet))
        return gn_traversal_relay_server_packet(e->server, packet);
    if (gn_demux_classify(NULL, inner.data, inner.len) != GN_DEMUX_QUIC)
        return false;
    e->bytes_in += inner.len;
    gn_circuits_count(&e->circuits, &inner.remote, inner.len);
    gn_traversal_io_deliver(e->env.io, &inner);
    return true;
}

/* A connection can return to a circuit that it has used before. The relay may not have refilled its bucket by then,
 * so all earlier traffic counts against the burst. */
static void lookup_circuit_limit(void *owner, struct gn_qlimit *out, const struct gn_addr *remote, gn_time_us now)
{
    const struct gn_traversal_engine *e = owner;
    const struct gn_circuit *circuit = gn_circuits_get(&e->circuits, remote);

    if (circuit)
        gn_qlimit_init(out, circuit->rate, circuit->burst, circuit->carried, now);
}

bool gn_traversal_engine_train(struct gn_traversal_engine *e, struct gn_udp_train *train, uint8_t *buf)
{
    e->bytes_out += train->len;
    gn_circuits_count(&e->circuits, &train->remote, train->len);
    return gn_circuits_wrap(&e->circuits, train, buf);
}

bool gn_traversal_engine_answered(struct gn_traversal_engine *e, uint64_t cookie, const struct gn_contact *from)
{
    gn_traversal_io_record_input(
        e->env.io, &(struct gn_traversal_event){.what = GN_TRAVERSAL_IN_ANSWERED, .number = cookie, .peer = *from});
    return gn_traversal_dial_answered(e->dial, cookie, from) ||
           gn_traversal_relay_client_answered(e->client, cookie, from);
}

void gn_traversal_engine_record(struct gn_traversal_engine *e, const struct gn_id *peer, struct gn_slice candidates)
{
    gn_traversal_io_record_input(
        e->env.io, &(struct gn_traversal_event){.what = GN_TRAVERSAL_IN_RECORD, .peer.id = *peer, .bytes = candidates});
    gn_traversal_dial_record(e->dial, peer, candidates);
}

void gn_traversal_engine_record_over(struct gn_traversal_engine *e, const struct gn_id *peer)
{
    gn_traversal_io_record_input(e->env.io,
                                 &(struct gn_traversal_event){.what = GN_TRAVERSAL_IN_RECORD_OVER, .peer.id = *peer});
    gn_traversal_dial_record_over(e->dial, peer);
}

void gn_traversal_engine_hint(struct gn_traversal_engine *e, const struct gn_contact *peer)
{
    gn_traversal_io_record_input(e->env.io, &(struct gn_traversal_event){.what = GN_TRAVERSAL_IN_HINT, .peer = *peer});
    gn_traversal_dial_peer(e->dial, peer, GN_LINK_FILE);
    gn_traversal_io_wake(e->env.io);
}

static void on_wanted(void *owner, const struct gn_contact *peer, enum gn_link_kind kind)
{
    struct gn_traversal_engine *e = owner;

    /* A request for hole punching needs no path search, because the next timer call finds the relayed connection and
     * starts hole punching for it. */
    if (kind != GN_LINK_PUNCH)
        gn_traversal_dial_peer(e->dial, peer, kind);
    gn_traversal_io_wake(e->env.io);
}

static bool is_willing(void *owner)
{
    const struct gn_traversal_engine *e = owner;

    return e->relay == GN_TRAVERSAL_RELAY_ON ||
           (e->relay == GN_TRAVERSAL_RELAY_AUTO && gn_traversal_io_is_dialled(e->env.io));
}

static size_t addrs_seen_by_relays(void *owner, struct gn_addr out[GN_NAT_CANDIDATES_SEEN_MAX])
{
    const struct gn_traversal_engine *e = owner;

    return gn_traversal_relay_client_seen(e->client, out);
}

/* ---- Status ---- */

void gn_traversal_engine_status(const struct gn_traversal_engine *e, struct gn_traversal_status *out)
{
    const struct gn_relay *tables = gn_traversal_relay_server_tables(e->server);

    memset(out, 0, sizeof *out);
    out->direct = gn_traversal_io_peek_dialled(e->env.io);
    out->relays_len = gn_traversal_relay_client_relays(e->client, out->relays);
    out->seen_len = gn_traversal_relay_client_seen(e->client, out->seen);
    out->relaying = e->relay == GN_TRAVERSAL_RELAY_ON || (e->relay == GN_TRAVERSAL_RELAY_AUTO && out->direct);
    out->reservations = gn_relay_reservations(tables);
    out->circuits = gn_relay_circuits(tables);
    out->counters = *gn_relay_counters(tables);
    out->bytes_in = e->bytes_in;
    out->bytes_out = e->bytes_out;
}

const struct gn_traversal_trace *gn_traversal_engine_trace(const struct gn_traversal_engine *e)
{
    return e->env.trace;
}

void gn_traversal_engine_add_step(struct gn_traversal_engine *e, const struct gn_traversal_step *step)
{
    gn_traversal_trace_tell(e->env.trace, step->at, step->what, &step->peer, &step->via, step->why);
}

struct gn_relay *gn_traversal_engine_book(const struct gn_traversal_engine *e)
{
    return gn_traversal_relay_server_tables(e->server);
}

const struct gn_circuit *gn_traversal_engine_circuit(const struct gn_traversal_engine *e, const struct gn_addr *name)
{
    return gn_circuits_get(&e->circuits, name);
}

/* ---- Creation and replay ---- */

/* Passes a replayed input to the function that originally received it. */
static void replay_input(void *owner, const struct gn_traversal_event *in)
{
    struct gn_traversal_engine *e = owner;
    const struct gn_udp_packet packet = {.remote = in->peer.addr, .data = in->bytes.data, .len = in->bytes.len};

    switch (in->what) {
    case GN_TRAVERSAL_IN_TICK:
        (void)gn_traversal_engine_tick(e);
        return;
    case GN_TRAVERSAL_IN_PACKET:
        /* Skip a damaged entry. */
        if (gn_demux_classify(NULL, packet.data, packet.len) == (enum gn_demux_kind)in->number)
            (void)gn_traversal_engine_packet(e, (enum gn_demux_kind)in->number, &packet);
        return;
    case GN_TRAVERSAL_IN_ANSWERED:
        (void)gn_traversal_engine_answered(e, in->number, &in->peer);
        return;
    case GN_TRAVERSAL_IN_RECORD:
        gn_traversal_engine_record(e, &in->peer.id, in->bytes);
        return;
    case GN_TRAVERSAL_IN_RECORD_OVER:
        gn_traversal_engine_record_over(e, &in->peer.id);
        return;
    case GN_TRAVERSAL_IN_PUBLISHED:
        gn_traversal_engine_published(e, (enum gn_err)in->number);
        return;
    case GN_TRAVERSAL_IN_HINT:
        gn_traversal_engine_hint(e, &in->peer);
        return;
    case GN_TRAVERSAL_INPUTS:
        return;
    }
}

static enum gn_err make_parts(struct gn_traversal_engine *e, const struct gn_traversal_engine_config *c)
{
    const struct gn_traversal_relay_server_config server = {.env = &e->env,
                                                            .relay = {.circuit_rate = c->own_network ? 0 : CIRCUIT_RATE,
                                                                      .circuit_burst = CIRCUIT_BURST,
                                                                      .has_network_key = c->own_network,
                                                                      .rate = c->relay_rate,
                                                                      .month = c->relay_month},
                                                            .willing = is_willing,
                                                            .owner = e};
    const struct gn_traversal_relay_client_config client = {.env = &e->env, .changed = on_relays_changed, .owner = e};
    const struct gn_traversal_hole_punch_config hole_punch = {.env = &e->env, .seen = addrs_seen_by_relays, .owner = e};
    enum gn_err err = gn_traversal_trace_new(&e->env.trace, c->alloc);

    if (!err)
        err = gn_traversal_relay_server_new(&e->server, &server);
    if (!err)
        err = gn_traversal_relay_client_new(&e->client, &client);
    if (!err)
        err = gn_traversal_dial_new(&e->dial, &e->env, e->client);
    if (!err)
        err = gn_traversal_hole_punch_new(&e->hole_punch, &hole_punch);
    return err;
}

struct recording_header {
    struct gn_traversal_engine_config config;
    gn_time_us now;
    bool searches;
};

static void codec_recording_header(struct gn_codec *x, struct recording_header *b)
{
    struct gn_traversal_engine_config *c = &b->config;

    gn_codec_raw(x, c->self.b, sizeof c->self.b);
    gn_codec_raw(x, c->rng_seed, sizeof c->rng_seed);
    c->relay = (enum gn_traversal_relay)gn_codec_up_to(x, c->relay, GN_TRAVERSAL_RELAY_OFF);
    c->relay_rate = gn_codec_num(x, c->relay_rate);
    c->relay_month = gn_codec_num(x, c->relay_month);
    c->own_network = gn_codec_flag(x, c->own_network);
    b->now = gn_codec_num(x, b->now);
    b->searches = gn_codec_flag(x, b->searches);
}

static void write_recording_header(const struct recording_header *b)
{
    uint8_t bytes[RECORDING_HEADER_MAX];
    struct recording_header copy = *b; /* The codec needs a mutable struct even for encoding. */
    struct gn_writer w;

    gn_writer_init(&w, bytes, sizeof bytes);
    codec_recording_header(&(struct gn_codec){.w = &w}, &copy);
    b->config.sink.put(b->config.sink.owner, gn_slice_of(bytes, w.len));
    sodium_memzero(bytes, sizeof bytes);
    sodium_memzero(&copy, sizeof copy);
}

static enum gn_err make_engine(struct gn_traversal_engine **out, const struct recording_header *b,
                               struct gn_slice record)
{
    const struct gn_traversal_engine_config *c = &b->config;
    struct gn_traversal_engine *e = gn_alloc_zeroed(c->alloc, 1, sizeof *e);
    const struct gn_traversal_io_config io = {.alloc = c->alloc,
                                              .links = c->links,
                                              .calls = c->calls,
                                              .ctx = c->ctx,
                                              .now = b->now,
                                              .sink = c->sink,
                                              .record = record,
                                              .searches = b->searches,
                                              .wanted = on_wanted,
                                              .take = replay_input,
                                              .lookup_limit = lookup_circuit_limit,
                                              .owner = e};
    uint8_t hash_key[16];

    *out = NULL;
    if (!e)
        return GN_E_NO_MEMORY;
    gn_rng_init(&e->rng, c->rng_seed);
    gn_rng_bytes(&e->rng, hash_key, sizeof hash_key);
    gn_circuits_init(&e->circuits, c->alloc, hash_key);
    e->relay = c->relay;
    e->publish_at = GN_TIME_NEVER;
    e->started_at = b->now;
    e->env = (struct gn_traversal_env){.alloc = c->alloc,
                                       .log = c->log,
                                       .circuits = &e->circuits,
                                       .rng = &e->rng,
                                       .self = c->self,
                                       .has_network_key = c->own_network};
    enum gn_err err = gn_traversal_io_new(&e->env.io, &io);

    if (!err)
        err = make_parts(e, c);
    if (err) {
        gn_traversal_engine_free(e);
        return err;
    }
    *out = e;
    return GN_OK;
}

enum gn_err gn_traversal_engine_new(struct gn_traversal_engine **out, const struct gn_traversal_engine_config *config)
{
    const struct recording_header b = {
        .config = *config, .now = gn_links_now(config->links), .searches = config->calls->ports != NULL};

    if (config->sink.put)
        write_recording_header(&b);
    return make_engine(out, &b, gn_slice_of(NULL, 0));
}

enum gn_err gn_traversal_engine_again(struct gn_traversal_engine **out, const struct gn_alloc *alloc,
                                      const struct gn_log *log, struct gn_slice record)
{
    struct recording_header b = {.config = {.alloc = alloc, .log = log}};
    struct gn_reader r;
    struct gn_codec x = {.r = &r};

    *out = NULL;
    gn_reader_init(&r, record);
    codec_recording_header(&x, &b);
    return x.bad || r.failed ? GN_E_MALFORMED : make_engine(out, &b, gn_reader_take(&r, gn_reader_left(&r)));
}

enum gn_err gn_traversal_engine_repeat(struct gn_traversal_engine *e)
{
    return gn_traversal_io_replay(e->env.io);
}

void gn_traversal_engine_stop(struct gn_traversal_engine *e)
{
    gn_traversal_io_stop(e->env.io);
}

void gn_traversal_engine_free(struct gn_traversal_engine *e)
{
    if (!e)
        return;
    if (e->env.io)
        gn_traversal_io_close(e->env.io);
    gn_traversal_hole_punch_free(e->hole_punch);
    gn_traversal_dial_free(e->dial);
    gn_traversal_relay_client_free(e->client);
    gn_traversal_relay_server_free(e->server);
    gn_traversal_io_free(e->env.io);
    gn_traversal_trace_free(e->env.trace);
    gn_circuits_fini(&e->circuits);
    gn_rng_wipe(&e->rng);
    gn_alloc_free(e->env.alloc, e);
}
