/* tests/fuzz/fuzz_mainline.c - arbitrary bytes as a Mainline message, as saved nodes, and as a script for the client.
 *
 * The script starts operations, moves the clock and decides the fate of each query. The model of the DHT writes the
 * responses, and the script may damage them, so that the input does not have to guess transaction ids or signatures. */
#include <stdlib.h>
#include <string.h>

#include "tests/support/fuzz.h"
#include "tests/support/mainline_model.h"

#define TARGETS 3U /* The last target is a swarm. */
#define QUEUE_MAX 16U
#define ACTIONS_MAX 40U

struct script {
    struct gn_reader input;
    struct mainline_model *model;
    struct gn_mainline *client;
    struct gn_mainline_target *targets[TARGETS];
    gn_time_us now, ends_at[TARGETS]; /* `ends_at` is 0 while the target has no operation. */
    uint8_t host;                     /* The last byte of the client's public addresses. */
    struct response {
        struct gn_addr from;
        size_t len;
        uint8_t data[GN_KRPC_RESPONSE_MAX];
    } queue[QUEUE_MAX];
    size_t queued;
};

static void must(bool claim)
{
    if (!claim)
        abort();
}

static void decode(struct gn_slice datagram)
{
    struct gn_krpc_response r;
    struct gn_mainline_contact c;
    if (!gn_krpc_read(&r, datagram))
        return;
    must(r.transaction && (r.is_error || r.id) && r.token.len <= GN_KRPC_TOKEN_MAX && r.item.seq >= GN_KRPC_NO_SEQ);
    while (gn_krpc_next_node(&r.nodes, &c, GN_ADDR_V4) || gn_krpc_next_node(&r.nodes6, &c, GN_ADDR_V6))
        (void)gn_mainline_id_is_valid(&c);
    while (gn_krpc_next_peer(&r.peers, &c.addr))
        must(c.addr.family != GN_ADDR_NONE);
    (void)gn_mainline_item_verify(&r.item);
}

static void answer(struct script *s, const struct gn_mainline_event *ev)
{
    const struct gn_addr own = {.family = ev->to.family, .ip = {42, 1, 1, s->host}, .port = 4747};
    must(gn_mainline_id_is_public(&ev->to) && ev->packet.len <= GN_KRPC_QUERY_MAX);
    if (s->queued == QUEUE_MAX)
        return;
    struct response *r = &s->queue[s->queued];
    r->from = ev->to;
    r->len = mainline_model_respond(s->model, r->data, ev->packet, &own, &ev->to, s->now);
    s->queued += r->len > 0;
}

static void settle(struct script *s)
{
    struct gn_mainline_event ev;
    unsigned events = 0;
    do {
        gn_mainline_step(s->client, &ev, s->now);
        must(++events <= 40);
        if (ev.type == GN_MAINLINE_SEND) {
            answer(s, &ev);
        } else if (ev.type == GN_MAINLINE_BOOTSTRAP) {
            const struct gn_addr hosts[] = {mainline_model_addr(0, GN_ADDR_V4), mainline_model_addr(1, GN_ADDR_V6)};
            gn_mainline_set_bootstrap(s->client, hosts, 2);
        } else if (ev.type == GN_MAINLINE_DONE) {
            gn_time_us *ends_at = ev.user;
            must(*ends_at != 0 && ev.peers_len <= GN_MAINLINE_PEERS_MAX && (ev.err != GN_OK || ev.nodes > 0));
            *ends_at = 0;
        }
    } while (ev.type != GN_MAINLINE_NOTHING);
    must(gn_mainline_deadline(s->client) > s->now);
    for (size_t i = 0; i < TARGETS; i++)
        must(s->ends_at[i] == 0 || gn_mainline_deadline(s->client) <= s->ends_at[i]);
}

/* Delivers the oldest response. With `damage`, a part of it is first overwritten with bytes of the input. */
static void deliver(struct script *s, bool damage)
{
    struct gn_mainline_event ev;
    if (s->queued == 0)
        return;
    struct response *r = &s->queue[0];
    if (damage) {
        const size_t at = gn_reader_u16(&s->input) % r->len, len = gn_reader_u8(&s->input) % 8U;
        gn_reader_copy(&s->input, r->data + at, len < r->len - at ? len : r->len - at);
    }
    if (gn_mainline_receive(s->client, &ev, gn_slice_of(r->data, r->len), &r->from, s->now))
        must(ev.type == GN_MAINLINE_NOTHING || gn_slice_eq(ev.item.value, gn_slice_str("value")));
    memmove(r, r + 1, --s->queued * sizeof *r);
}

static void open_target(struct script *s, size_t i)
{
    static const uint8_t seed[32] = {1}; /* Both items have this key, so that their writes conflict. */
    gn_mainline_close(s->client, s->targets[i]);
    s->ends_at[i] = 0;
    s->targets[i] = i == TARGETS - 1 ? gn_mainline_open_swarm(s->client, seed, &s->ends_at[i])
                                     : gn_mainline_open_item(s->client, seed, &s->ends_at[i]);
}

static void start(struct script *s, size_t i, unsigned choice)
{
    const struct gn_mainline_put put = {
        .value = gn_slice_str("value"), .cas = choice & 4U, .seq_min = choice == 63 ? INT64_MAX : choice};
    s->ends_at[i] = s->now + GN_SECONDS(30);
    if (i == TARGETS - 1 && choice & 1U)
        gn_mainline_announce(s->client, s->targets[i], 1, s->now);
    else if (i == TARGETS - 1)
        gn_mainline_get_peers(s->client, s->targets[i], s->now);
    else if (choice % 4 == 0)
        gn_mainline_get(s->client, s->targets[i], s->now);
    else if (choice % 4 == 1)
        gn_mainline_poll(s->client, s->targets[i], 1 + choice / 4 % 4, s->now);
    else
        gn_mainline_put(s->client, s->targets[i], &put, s->now);
}

static void act(struct script *s, unsigned action, unsigned argument)
{
    if (action < 4) {
        start(s, argument % TARGETS, argument / 4);
    } else if (action < 9) {
        for (unsigned i = 0; i <= argument % 16U; i++, settle(s))
            deliver(s, action == 8 && i == 0);
    } else if (action < 12 && gn_mainline_deadline(s->client) != GN_TIME_NEVER) {
        s->now = gn_mainline_deadline(s->client);
    } else if (action < 13) {
        s->now += GN_MS(1) << argument % 23U;
    } else if (action == 13) {
        s->queued = 0;
        s->host = (uint8_t)(argument % 2U);
    } else if (action == 14) {
        gn_mainline_set_families(s->client, argument % 4U != 0, argument & 4U);
    } else if (argument % 4U == TARGETS) {
        gn_mainline_check_address(s->client, s->now);
    } else {
        open_target(s, argument % 4U);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    uint8_t saved[GN_MAINLINE_SAVED_MAX];
    struct script s = {.now = 1};
    struct gn_rng rng;
    decode(gn_slice_of(data, size));
    gn_rng_init_test(&rng, 1, 1);
    gn_reader_init(&s.input, gn_slice_of(data, size));
    s.model = mainline_model_new(gn_reader_u8(&s.input), 24, (struct mainline_mix){.dead = 10, .old = 15, .lying = 20});
    s.client = gn_mainline_new(NULL, &rng);
    (void)gn_mainline_load(s.client, gn_slice_of(data, size));
    for (size_t i = 0; i < TARGETS; i++)
        open_target(&s, i);
    for (unsigned i = 0; i < ACTIONS_MAX && gn_reader_left(&s.input) >= 2; i++) {
        const unsigned action = gn_reader_u8(&s.input) % 16U;
        act(&s, action, gn_reader_u8(&s.input));
        settle(&s);
    }
    const size_t len = gn_mainline_save(s.client, saved);
    must(len == 0 || gn_mainline_load(s.client, gn_slice_of(saved, len)) == GN_OK);
    gn_mainline_free(s.client);
    mainline_model_free(s.model);
    return 0;
}
