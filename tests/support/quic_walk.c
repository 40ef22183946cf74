/* tests/support/quic_walk.c - applies the steps of quic_walk.h to a pair of endpoints under virtual time. */
#include "tests/support/quic_walk.h"

#include <string.h>

#include "base/check.h"
#include "base/minmax.h"
#include "tests/support/h3_pair.h"
#include "tests/support/quic_forge.h"
#include "transport/quic/qconn.h"

#define KEPT_MAX 8U
#define FIRST_FORGED_ID 20U /* The ordinary code rarely issues that many ids. */

struct edit {
    uint8_t b;
    struct gn_slice payload;
};

struct datagram {
    unsigned from;
    size_t len;
    uint8_t data[GN_QENGINE_PAYLOAD];
};

static struct h3_pair h3;
static struct quic_pair *const pair = &h3.quic;
static struct quic_side *const client = &h3.quic.side[0], *const server = &h3.quic.side[1];

static struct walk_state {
    struct quic_side *victim, *peer;
    const struct quic_walk_app *app; /* NULL unless an application makes the victim's calls. */
    bool is_h3, has_dialled;
    void (*on_h3_event)(struct quic_pair *p, unsigned side, const struct gn_qengine_event *event);
    struct edit parameters, mask, replacement;
    struct gn_slice early_frames;
    uint8_t omitted_type, outage, forged_ids;
    struct {
        bool is_kept, is_dropped, overtakes;
    } next[2]; /* The fate of each side's next datagram. */
    struct datagram kept[KEPT_MAX];
    size_t kept_len;
} walk;

/* ---- Plaintext ---- */

static size_t edit_parameters(void *user, bool is_server, uint8_t *bytes, size_t len, size_t cap)
{
    const struct edit *e = &walk.parameters;
    const size_t at = gn_min(e->b, len), added = gn_min(e->payload.len, cap - at);

    (void)user;
    if (walk.peer != &pair->side[is_server] || !e->payload.data)
        return len;
    memcpy(bytes + at, e->payload.data, added);
    return at + added;
}

static void edit_packet(void *user, uint8_t *frames, size_t len)
{
    struct edit *mask = &walk.mask, *replacement = &walk.replacement;

    (void)user;
    if (len == 0)
        return;
    if (walk.omitted_type != 0 && frames[0] == walk.omitted_type)
        memset(frames, 0, len);
    if (replacement->payload.len > 0 && replacement->b-- == 0) {
        memset(frames, 0, len);
        memcpy(frames, replacement->payload.data, gn_min(len, replacement->payload.len));
        replacement->payload.len = 0;
    }
    if (mask->payload.len >= 2 && mask->b-- == 0) {
        for (size_t i = 2, at = gn_load_u16(mask->payload.data) % len; i < mask->payload.len && at < len; i++)
            frames[at++] ^= mask->payload.data[i];
        mask->payload.len = 0;
    }
}

/* ---- Datagrams ---- */

static void deliver_now(unsigned from, const uint8_t *data, size_t len)
{
    const bool is_mapped = from == 0 && pair->mapped.family != GN_ADDR_NONE;

    quic_pair_inject(pair, 1U - from, is_mapped ? &pair->mapped : &pair->side[from].addr, data, len);
}

static bool pass_datagram(struct quic_pair *p, unsigned from, uint8_t *data, size_t len)
{
    const bool arrives = !walk.next[from].is_dropped && !(walk.outage & 1U << from);
    const bool overtakes = walk.next[from].overtakes;

    (void)p;
    if (walk.next[from].is_kept) {
        struct datagram *kept = &walk.kept[walk.kept_len++ % KEPT_MAX];

        GN_CHECK(len <= sizeof kept->data);
        kept->from = from;
        kept->len = len;
        memcpy(kept->data, data, len);
    }
    memset(&walk.next[from], 0, sizeof walk.next[from]);
    if (arrives && overtakes)
        deliver_now(from, data, len);
    return arrives && !overtakes;
}

static void replay(uint8_t number)
{
    if (walk.kept_len == 0)
        return;
    const struct datagram *kept =
        &walk.kept[(walk.kept_len - 1U - number % gn_min(walk.kept_len, KEPT_MAX)) % KEPT_MAX];

    deliver_now(kept->from, kept->data, kept->len);
}

/* ---- The endpoints ---- */

static void inform_app(struct quic_pair *p, unsigned side, const struct gn_qengine_event *e)
{
    if (walk.app && walk.victim == &p->side[side])
        walk.app->on_event(e);
}

static void on_event(struct quic_pair *p, unsigned side, const struct gn_qengine_event *e)
{
    p->side[side].got_len = 0;
    inform_app(p, side, e);
    /* A replayed handshake can start a second connection, but the fixture has one engine for each side. */
    if (walk.is_h3 && (side == 0 || (h3.server ? e->conn == h3.at[1].id : e->type == GN_QENGINE_CONNECTED)))
        walk.on_h3_event(p, side, e);
}

static void dial(void)
{
    if (walk.app && walk.victim == client) {
        walk.app->dial();
        return;
    }
    GN_CHECK((walk.is_h3 || walk.app
                  ? gn_qengine_dial_host(client->q, &client->conn, "localhost", &server->addr, &client->addr, pair->now)
                  : gn_qengine_dial(client->q, &client->conn, gn_qengine_id(server->q), &server->addr, &client->addr,
                                    pair->now)) == GN_OK);
}

static void close_all(void)
{
    for (unsigned i = 0; i < 2; i++)
        for (gn_qengine_conn conn = 1; conn <= pair->side[i].q->last_id; conn++)
            (void)!gn_qengine_close(pair->side[i].q, conn, 0, pair->now);
    quic_walk_wait(GN_MS(6400));
}

static void begin_faults(void)
{
    static const struct quic_forge_editor editor = {.parameters = edit_parameters, .packet = edit_packet};

    quic_forge_set_editor(&editor);
    pair->tap = pass_datagram;
    pair->on_event = on_event;
}

static void end_faults(void)
{
    quic_forge_set_editor(NULL);
    pair->tap = NULL;
    pair->loss = 0;
    pair->jitter = 0;
}

/* A node's server requests a certificate in a full handshake, and then has its 1-RTT key only at the end. */
static void get_session_ticket(void)
{
    end_faults();
    pair->on_event = inform_app;
    dial();
    quic_walk_wait(GN_SECONDS(1));
    close_all();
    for (unsigned i = 0; i < 2; i++)
        memset(pair->side[i].events, 0, sizeof pair->side[i].events);
    begin_faults();
}

static void connect_once(bool resumes)
{
    if (walk.has_dialled)
        return;
    walk.has_dialled = true;
    if (resumes)
        get_session_ticket();
    dial();
    if (walk.early_frames.len > 0) {
        quic_walk_wait(pair->delay); /* The server's first flight has then just left. */
        walk.next[1].overtakes = quic_forge_early_frames(server->q, server->q->last_id, walk.early_frames);
    }
}

static void exchange(unsigned choice)
{
    static const char *const paths[] = {"/hello", "/echo",   "/stream", "/upload",
                                        "/late",  "/tunnel", "/ignore", "/abort"};
    static const uint8_t bytes[128U * 255U];
    const struct quic_side *s = &pair->side[choice % 2U];
    int64_t stream = 0;

    if (walk.app && s == walk.victim)
        walk.app->exchange(choice);
    else if (walk.is_h3 && h3.client && h3.client->type->capacity(h3.client) > 0)
        (void)h3_pair_ask(&h3, choice % 2U ? "POST" : "GET", paths[choice % 8U], choice % 2U * (size_t)choice * 100U,
                          NULL);
    else if (!walk.is_h3 && gn_qengine_stream_open(s->q, &stream, s->conn) == GN_OK)
        (void)!gn_qengine_stream_write(s->q, s->conn, stream, gn_slice_of(bytes, (size_t)128 * choice), choice & 2U);
}

static void rebind(uint8_t number)
{
    pair->mapped = (struct gn_addr){.family = GN_ADDR_V4, .ip = {10, 9, 0, number & 1U}, .port = 5000U + number};
}

static void move_client(uint8_t number, bool takes_new_id)
{
    rebind(number);
    if (takes_new_id)
        (void)!gn_qengine_restart_path(client->q, client->conn, &server->addr, &client->addr, pair->now);
    (void)quic_forge_frames(client->q, client->conn, gn_slice_str("\x01")); /* PING */
}

static void probe_path(uint8_t number)
{
    static const uint8_t path_challenge[9] = {0x1a};
    const struct gn_addr home = pair->mapped;

    quic_pair_pump(pair);
    move_client(number, false);
    walk.replacement = (struct edit){.payload = gn_slice_of(path_challenge, sizeof path_challenge)};
    quic_pair_pump(pair);
    walk.replacement.payload.len = 0;
    pair->mapped = home;
}

static void update_keys(const struct quic_side *side)
{
    const struct gn_qengine_link *link = gn_qconn_find(side->q, side->q->last_id);

    if (link && link->conn && link->confirmed)
        (void)ngtcp2_conn_initiate_key_update(link->conn, gn_qengine_ts(pair->now));
}

static void issue_ids(uint8_t b)
{
    for (unsigned i = 0; i <= b % 4U; i++) {
        const uint8_t number = (uint8_t)(FIRST_FORGED_ID + walk.forged_ids++);
        const uint8_t retired = (uint8_t)(number - gn_min(number, b / 4U));
        const uint8_t frame[30] = {0x18, 0x40, number, 0x40, retired, 8, number, [14] = number};

        (void)quic_forge_frames(walk.peer->q, walk.peer->q->last_id, gn_slice_of(frame, sizeof frame));
    }
}

static void send_tls(enum quic_forge_level level, struct gn_slice bytes, unsigned times)
{
    for (unsigned i = 0; i < times && bytes.len > 0; i++)
        (void)quic_forge_tls(walk.peer->q, walk.peer->q->last_id, level, bytes);
}

static void send_tls_message(uint8_t type, struct gn_slice body)
{
    const uint8_t head[] = {type, 0, (uint8_t)(body.len >> 8U), (uint8_t)body.len};

    send_tls(QUIC_FORGE_APPLICATION, gn_slice_of(head, sizeof head), 1);
    send_tls(QUIC_FORGE_APPLICATION, body, 1);
}

static void send_frames(struct gn_slice frames, unsigned times)
{
    for (unsigned i = 0; i < times; i++)
        (void)quic_forge_frames(walk.peer->q, walk.peer->q->last_id, frames);
}

void quic_walk_step(enum quic_walk_verb verb, uint8_t b, struct gn_slice payload)
{
    static const uint8_t zeros[65536];
    const struct edit edit = {.b = b, .payload = payload};

    /* clang-format off */
    switch (verb) {
    case QUIC_WALK_CONNECT: connect_once(b == 1); break;
    case QUIC_WALK_FRAMES: send_frames(payload, 1U << b % 6U); break;
    case QUIC_WALK_TLS: send_tls((enum quic_forge_level)(b % 3U), payload, 1); break;
    case QUIC_WALK_TLS_FILLER: send_tls(QUIC_FORGE_APPLICATION, gn_slice_of(zeros, sizeof zeros), b); break;
    case QUIC_WALK_PARAMETERS: walk.parameters = edit; break;
    case QUIC_WALK_XOR: walk.mask = edit; break;
    case QUIC_WALK_EXCHANGE: exchange(b); break;
    case QUIC_WALK_LOSE: pair->loss = b * 1000U / 256U; pair->jitter = GN_MS(b); break;
    case QUIC_WALK_REBIND: rebind(b); break;
    case QUIC_WALK_KEY_UPDATE: update_keys(b & 1U ? walk.victim : walk.peer); break;
    case QUIC_WALK_TLS_MESSAGE: send_tls_message(b, payload); break;
    case QUIC_WALK_MOVE: move_client(b, false); break;
    case QUIC_WALK_MIGRATE: move_client(b, true); break;
    case QUIC_WALK_PROBE: probe_path(b); break;
    case QUIC_WALK_OUTAGE: walk.outage = b; break;
    case QUIC_WALK_KEEP: walk.next[b & 1U].is_kept = true; walk.next[b & 1U].is_dropped = b & 2U; break;
    case QUIC_WALK_REPLAY: replay(b); break;
    case QUIC_WALK_OVERTAKE: walk.next[b & 1U].overtakes = true; break;
    case QUIC_WALK_NEW_IDS: issue_ids(b); break;
    case QUIC_WALK_EARLY: walk.early_frames = payload; break;
    case QUIC_WALK_REPLACE: walk.replacement = edit; break;
    case QUIC_WALK_OMIT: walk.omitted_type = b; break;
    case QUIC_WALK_VERBS: break;
    }
    /* clang-format on */
}

void quic_walk_wait(gn_time_us span)
{
    h3_pair_run(&h3, span);
    if (walk.app)
        walk.app->run();
}

struct quic_walk quic_walk_begin_with_app(unsigned arrangement, uint64_t seed, const struct quic_walk_app *app)
{
    walk = (struct walk_state){.victim = arrangement & QUIC_WALK_SERVER ? server : client,
                               .peer = arrangement & QUIC_WALK_SERVER ? client : server,
                               .app = app,
                               .is_h3 = arrangement & QUIC_WALK_HTTP3};
    GN_CHECK(!walk.is_h3 || !app);
    if (walk.is_h3) {
        h3_pair_begin(&h3, seed);
        h3.wanted = 100000;
        h3.is_hostile = true;
    } else if (app) {
        h3_pair_begin(&h3, seed); /* Only the credentials are needed. */
        walk.peer->hold = false;
        walk.peer->config.accepts_datagrams = true;
    } else {
        memset(&h3, 0, sizeof h3);
        quic_pair_init(pair, seed);
    }
    walk.on_h3_event = pair->on_event;
    quic_pair_start(pair);
    if (app)
        app->start(pair, walk.victim == server);
    for (unsigned i = 0; i < 2; i++)
        gn_tls_cred_free(pair->side[i].config.foreign);
    begin_faults();
    return (struct quic_walk){.pair = pair, .victim = walk.victim, .peer = walk.peer};
}

struct quic_walk quic_walk_begin(unsigned arrangement, uint64_t seed)
{
    return quic_walk_begin_with_app(arrangement, seed, NULL);
}

void quic_walk_end(void)
{
    end_faults();
    close_all();
    pair->on_event = inform_app;
    walk.victim->got_len = 0;
    dial();
    (void)quic_pair_run(pair, GN_SECONDS(1), NULL);
    (void)quic_pair_send(pair, walk.peer == server, 3000);
    (void)quic_pair_run(pair, GN_SECONDS(1), NULL);
    GN_CHECK(quic_pair_got(pair, walk.victim == server, 3000));
    if (walk.app)
        walk.app->stop(3000);
    h3_pair_finish(&h3);
}
