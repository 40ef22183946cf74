/* tests/fuzz/fuzz_meeting_step.c - two meeting state machines and a model of Mainline, under faults that the input
 * selects.
 *
 * The first byte selects the roles. Each further pair of bytes is an action and its argument. The machines must respect
 * their deadlines and the rate limit, must report paths and records only of the other machine, and must free their
 * memory. */
#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "tests/support/fuzz.h"
#include "tests/support/mainline_model.h"
#include "transport/meeting/meeting.h"

#define NODES 4U /* This is the smallest DHT that can confirm a public address. */
#define ACTIONS_MAX 32U
#define QUEUE_MAX 64U
#define QUERIES_PER_SECOND 20U
#define START GN_SECONDS(1000)
#define START_WALL (20000U * (gn_wall_s)GN_MEETING_DAY_S + 3600U)

enum action { WAIT, JUMP, LOSE, CORRUPT, SET_CLOCK, MOVE, SET_NODE, SET_WANT, DESCRIBE, ACTIONS };

struct side {
    struct gn_meeting *meeting;
    struct gn_meeting_identity self;
    struct side *peer;
    struct gn_punch_limit limit;
    struct gn_addr addr;
    gn_wall_s wall_at_start;
    gn_time_us search; /* The start of the search for the peer, or 0. */
    unsigned to_lose, queries;
    uint8_t corrupt_at; /* The position of the damage in the next datagram, or 0. */
    uint8_t description;
    bool needs_bootstrap;
};

struct datagram {
    struct side *to;
    struct gn_addr from;
    size_t len;
    uint8_t bytes[GN_KRPC_RESPONSE_MAX];
};

static struct {
    struct mainline_model *model;
    struct side sides[2];
    gn_time_us now;
    size_t queued;
} world;
static struct datagram queue[QUEUE_MAX];

static void send_datagram(void *ctx, const struct gn_addr *to, uint8_t ttl, struct gn_slice bytes)
{
    struct side *s = ctx;
    const bool is_query = mainline_model_node_at(world.model, to) >= 0;
    s->queries += is_query;
    GN_CHECK(bytes.len > 0 && bytes.len <= GN_KRPC_RESPONSE_MAX && !gn_addr_is_private(to));
    if (ttl > 0 || world.queued == QUEUE_MAX || !(is_query || gn_addr_eq(to, &s->peer->addr)))
        return;
    struct datagram *d = &queue[world.queued];
    d->to = is_query ? s : s->peer;
    d->from = is_query ? *to : s->addr;
    d->len = is_query ? mainline_model_respond(world.model, d->bytes, bytes, &s->addr, to, world.now) : bytes.len;
    if (!is_query)
        memcpy(d->bytes, bytes.data, bytes.len);
    world.queued += d->len > 0;
}

static void request_bootstrap(void *ctx)
{
    struct side *s = ctx;
    s->needs_bootstrap = true;
}

static void describe(void *ctx, struct gn_meeting_node *out, const struct gn_meeting_endpoint *own)
{
    const struct side *s = ctx;
    (void)own;
    *out = (struct gn_meeting_node){.is_reachable = (s->description & 1U) != 0,
                                    .seeks_relay = (s->description & 2U) != 0,
                                    .has_network = (s->description & 4U) != 0,
                                    .may_volunteer = (s->description & 8U) != 0,
                                    .port = s->addr.port};
}

static void check_peer(void *ctx, const struct gn_id *peer)
{
    const struct side *s = ctx;
    GN_CHECK(gn_id_eq(peer, &s->peer->self.id));
}

static void check_record(void *ctx, const struct gn_id *peer, struct gn_slice candidates)
{
    check_peer(ctx, peer);
    GN_CHECK(candidates.len <= GN_NAT_CANDIDATES_BYTES_MAX);
}

static void check_path(void *ctx, const struct gn_contact *peer, bool is_caller)
{
    (void)is_caller;
    check_peer(ctx, &peer->id);
}

static enum gn_meeting_demand find_demand(void *ctx, const struct gn_id *peer)
{
    check_peer(ctx, peer);
    return GN_MEETING_FOR_UPKEEP;
}

static bool is_named(void *ctx, const struct gn_id *peer)
{
    check_peer(ctx, peer);
    return true;
}

static bool check_ports(void *ctx, const struct gn_punch_request *r)
{
    struct side *s = ctx;
    const bool is_from_caller = (r->packet.bytes[1] & 2U) != 0;
    GN_CHECK(r->action != GN_PUNCH_SEND_FROM_SPARE ||
             (r->spare >= 49152U && r->packet.ttl == (is_from_caller ? GN_PUNCH_TTL : 0)));
    return gn_punch_attempt_admit(&s->limit, r);
}

static void check_step(void *ctx, enum gn_traversal_what what, const struct gn_id *peer, const struct gn_addr *addr,
                       const char *why)
{
    (void)ctx, (void)peer, (void)addr;
    GN_CHECK(what != GN_TRAVERSAL_MAINLINE_FAILED || why);
}

static void check_volunteer(void *ctx, const struct gn_addr *addr)
{
    (void)ctx;
    GN_CHECK(!gn_addr_is_private(addr));
}

static const struct gn_meeting_calls calls = {.send = send_datagram,
                                              .bootstrap = request_bootstrap,
                                              .describe = describe,
                                              .record = check_record,
                                              .path = check_path,
                                              .is_named = is_named,
                                              .demand = find_demand,
                                              .ports = check_ports,
                                              .note = check_step,
                                              .member = check_peer,
                                              .volunteer = check_volunteer,
                                              .forget = check_volunteer};

static void tick_side(struct side *s)
{
    const gn_wall_s elapsed = (world.now - START) / GN_SECONDS(1);
    struct gn_addr hosts[MAINLINE_MODEL_BOOTSTRAP];
    struct gn_meeting_status status;
    if (s->needs_bootstrap) {
        for (unsigned i = 0; i < MAINLINE_MODEL_BOOTSTRAP; i++)
            hosts[i] = mainline_model_addr(i, GN_ADDR_V4);
        gn_mainline_set_bootstrap(gn_meeting_client(s->meeting), hosts, MAINLINE_MODEL_BOOTSTRAP);
        s->needs_bootstrap = false;
    }
    if (s->search != 0)
        (void)gn_meeting_want(s->meeting, &s->peer->self.id, s->search, world.now);
    gn_meeting_count_lookup(s->meeting, &s->peer->self.id);
    GN_CHECK(gn_meeting_tick(s->meeting, world.now, s->wall_at_start + elapsed) <= world.now + GN_SECONDS(1));
    GN_CHECK(s->queries <= (elapsed + 2U) * QUERIES_PER_SECOND);
    gn_meeting_status(s->meeting, &status);
    GN_CHECK(status.members <= 1 &&
             (gn_id_is_zero(&status.code.peer) || gn_id_eq(&status.code.peer, &s->peer->self.id)));
}

static void deliver(struct datagram *d)
{
    struct side *s = d->to;
    if (s->to_lose > 0) {
        s->to_lose--;
        return;
    }
    if (s->corrupt_at != 0)
        d->bytes[d->len * s->corrupt_at / 256U] ^= s->corrupt_at;
    s->corrupt_at = 0;
    if (!gn_meeting_receive(s->meeting, gn_slice_of(d->bytes, d->len), &d->from, world.now) && d->len == GN_PUNCH_BYTES)
        (void)gn_meeting_receive_probe(s->meeting, d->bytes, &d->from, world.now);
}

static void advance(gn_time_us duration)
{
    world.now += duration;
    tick_side(&world.sides[0]);
    tick_side(&world.sides[1]);
    for (size_t i = 0; i < world.queued; i++)
        deliver(&queue[i]);
    world.queued = 0;
}

static void act(struct side *s, enum action action, uint8_t value)
{
    switch (action) {
    case JUMP:
        world.now += GN_SECONDS(value) * 20U;
        break;
    case LOSE:
        s->to_lose = value % 32U;
        break;
    case CORRUPT:
        s->corrupt_at = value;
        break;
    case SET_CLOCK:
        s->wall_at_start = START_WALL - GN_MEETING_DAY_S / 2U + (gn_wall_s)value * 600U;
        break;
    case MOVE:
        s->addr.ip[3] = value;
        if (value % 2U == 0)
            gn_meeting_network_changed(s->meeting, world.now);
        break;
    case SET_NODE:
        mainline_model_set(world.model, value % NODES, (enum mainline_behaviour)(value / NODES % MAINLINE_BEHAVIOURS));
        break;
    case SET_WANT:
        s->search = value % 2U ? world.now : 0;
        break;
    case DESCRIBE:
        s->description = value;
        break;
    case WAIT:
    case ACTIONS:
        break;
    }
    advance(action == WAIT ? GN_MS(value) * 10U : GN_MS(100));
}

static void create_side(uint8_t index, uint8_t roles)
{
    struct side *s = &world.sides[index];
    const uint8_t seed[32] = {(uint8_t)(index + 1U)};
    struct gn_meeting_config config = {.alloc = gn_alloc_default(),
                                       .calls = &calls,
                                       .ctx = s,
                                       .rng_seed = {index},
                                       .role = !(roles & 1U) ? GN_MEETING_NODE
                                               : index       ? GN_MEETING_GUEST
                                                             : GN_MEETING_HOST,
                                       .code = {{7}},
                                       .may_search = (roles & 2U) != 0,
                                       .has_member_list = (roles & 4U) != 0,
                                       .is_public = (roles & 8U) != 0};
    *s = (struct side){.peer = &world.sides[1U - index],
                       .addr = {.family = GN_ADDR_V4, .ip = {(uint8_t)(81U + index), 1, 1, 1}, .port = 4747},
                       .wall_at_start = START_WALL};
    (void)crypto_sign_seed_keypair(s->self.id.b, s->self.secret, seed);
    config.self = s->self;
    GN_CHECK(gn_meeting_new(&s->meeting, &config, world.now) == GN_OK);
    gn_mainline_set_families(gn_meeting_client(s->meeting), true, false);
}

/* One input costs several milliseconds of signing, so the replay driver runs fewer mutations than usual. */
int LLVMFuzzerInitialize(int *argc, char ***argv)
{
    (void)argc, (void)argv;
    GN_CHECK(sodium_init() >= 0 && setenv("GN_FUZZ_RUNS", "400", 0) == 0);
    return 0;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (size < 3U || size > 1U + 2U * ACTIONS_MAX)
        return 0;
    memset(&world, 0, sizeof world);
    world.now = START;
    world.model = mainline_model_new(1, NODES, (struct mainline_mix){0});
    create_side(0, data[0]);
    create_side(1, data[0]);
    for (size_t i = 1; i + 1U < size; i += 2U)
        act(&world.sides[data[i] % 2U], (enum action)(data[i] / 2U % ACTIONS), data[i + 1U]);
    gn_meeting_free(world.sides[0].meeting);
    gn_meeting_free(world.sides[1].meeting);
    mainline_model_free(world.model);
    return 0;
}
