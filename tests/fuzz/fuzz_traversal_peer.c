/* tests/fuzz/fuzz_traversal_peer.c - a node breaks the protocols of relays and hole punching, under virtual time. The
 * victim must keep a bounded heap, and must still serve an honest node behind NAT.
 *
 * The first byte selects the roles of the peer and of the victim. A script of hostile_peer.h follows.
 */
#include "base/check.h"
#include "sim/models/traversal/lab.h"
#include "tests/support/fuzz.h"
#include "tests/support/fuzz_seeds.h"
#include "tests/support/hostile_peer.h"
#include "transport/link/link_stream.h"
#include "transport/nat/relay/relay_wire.h"

#define HEAP_MAX ((size_t)24 << 20U) /* The heap includes the data that the honest nodes fetch. */
#define FETCH_MAX 32768U             /* The model's file service has no budget of its own, unlike that of a node. */

enum node { RELAY, PEER, VICTIM, HONEST, NODES };
enum work { VICTIM_FETCHES, PEER_FETCHES, HONEST_FETCHES, ROAM, WORKS };

/* The NATs of the peer and of the victim. A node without NAT relays. */
static const char *const roles[][2] = {
    {"symmetric", "symmetric"}, {"none", "symmetric"}, {"symmetric", "none"}, {"portres", "portres"}};

static struct gn_lab *lab;
static struct gn_lab_fetch fetches[80];
static size_t fetches_len;

static void pass_time(unsigned level)
{
    gn_links_touch(gn_lab_links(lab, PEER));
    GN_CHECK(gn_lab_run(lab, gn_lab_now(lab) + (GN_MS(100) << level % 9U)) == GN_OK);
}

static const struct gn_lab_fetch *fetch(enum node to, enum node from, uint64_t bytes)
{
    GN_CHECK(fetches_len < GN_ARRAY_LEN(fetches));
    if (gn_lab_fetch(lab, &fetches[fetches_len], to, from, bytes) != GN_OK)
        fetches[fetches_len].failed = true;
    return &fetches[fetches_len++];
}

static void work(const struct hostile_step *step)
{
    const enum work type = (enum work)(step->a % WORKS);

    if (type == ROAM)
        gn_lab_roam(lab, step->b % 2U ? PEER : VICTIM);
    else
        (void)fetch(type == VICTIM_FETCHES ? VICTIM
                    : type == PEER_FETCHES ? PEER
                                           : HONEST,
                    type == PEER_FETCHES ? VICTIM : PEER, 1U + step->b * 100U);
}

static void start_node(const char *router)
{
    uint32_t number = 0;

    GN_CHECK(gn_lab_start(lab, &number, gn_sim_router_find(router)) == GN_OK);
}

/* The peer may be the relay of either node, and may then refuse its work. The peer therefore leaves first. */
static void check_honest_fetch(void)
{
    gn_lab_stop(lab, PEER);
    for (unsigned attempt = 0;; attempt++) {
        GN_CHECK(attempt < 8);
        const struct gn_lab_fetch *f = fetch(HONEST, VICTIM, 1000);

        for (unsigned i = 0; i < 60 && !f->failed && f->done_at == 0; i++)
            GN_CHECK(gn_lab_run(lab, gn_lab_now(lab) + GN_SECONDS(1)) == GN_OK);
        if (f->done_at > 0)
            return;
        GN_CHECK(gn_lab_run(lab, gn_lab_now(lab) + GN_SECONDS(30)) == GN_OK);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const struct gn_lab_config config = {
        .alloc = gn_alloc_default(), .seed = 7, .nodes = NODES, .fetch_max = FETCH_MAX, .line_most = GN_MS(10)};

    if (size == 0)
        return 0;
    fetches_len = 0;
    GN_CHECK(gn_lab_new(&lab, &config) == GN_OK);
    start_node("none");
    start_node(roles[data[0] % GN_ARRAY_LEN(roles)][0]);
    start_node(roles[data[0] % GN_ARRAY_LEN(roles)][1]);
    start_node("symmetric");
    const struct hostile_target target = {.peer = gn_links_quic(gn_lab_links(lab, PEER)),
                                          .victim = gn_links_quic(gn_lab_links(lab, VICTIM)),
                                          .work = work,
                                          .wait = pass_time};

    hostile_begin(&target);
    hostile_run(gn_slice_of(data + 1, size - 1U), HEAP_MAX);
    hostile_end();
    check_honest_fetch();
    gn_lab_free(lab);
    return 0;
}

/* ---- Seeds ---- */

static void seed_relay_frames(unsigned role)
{
    for (unsigned type = GN_RELAY_RESERVE; type <= GN_RELAY_ADDRESS; type++) {
        const struct gn_relay_frame frame = {.type = (uint8_t)type,
                                             .reason = GN_RELAY_BUSY,
                                             .seconds = 600,
                                             .rate = 1000,
                                             .token = 1,
                                             .id = {.b = {1}},
                                             .addr = {.family = GN_ADDR_V4, .ip = {9, 9, 9, 9}, .port = 9}};
        uint8_t bytes[GN_RELAY_FRAME_MAX];

        fuzz_seed_put_u8(role);
        hostile_seed(HOSTILE_WAIT, 4, 0);
        for (unsigned newer = 0; newer < 2; newer++)
            hostile_seed_step(HOSTILE_WRITE, newer << 4U | GN_LINK_RELAY, 0,
                              gn_slice_of(bytes, gn_relay_frame_write(bytes, &frame)));
        hostile_seed(HOSTILE_WORK, role == 1 ? HONEST_FETCHES : VICTIM_FETCHES, 1);
        hostile_seed(HOSTILE_WAIT, 4, 0);
        fuzz_seed_end();
    }
}

/* The peer withholds the fetched data, which keeps the connection open, and answers the hole punching by script. */
static void seed_hole_punching(unsigned role, enum work direction)
{
    uint8_t message[1U + GN_NAT_CANDIDATES_BYTES_MAX] = {1};
    const struct gn_nat_candidates candidates = {.addrs = {{.family = GN_ADDR_V4, .ip = {9, 9, 9, 9}, .port = 9}},
                                                 .addrs_len = 1};
    const size_t len = 1U + gn_nat_candidates_encode(message + 1, &candidates);

    fuzz_seed_put_u8(role);
    hostile_seed(HOSTILE_WAIT, 4, 0);
    hostile_seed(HOSTILE_MUTE, GN_LINK_FILE, 0);
    hostile_seed(HOSTILE_MUTE, GN_LINK_PUNCH, 0);
    hostile_seed(HOSTILE_WORK, direction, 100);
    hostile_seed(HOSTILE_WAIT, 3, 0);
    for (unsigned attempt = 0; attempt < 2; attempt++) {
        hostile_seed_step(HOSTILE_FINISH, GN_LINK_PUNCH, 0, gn_slice_of(message, len));
        hostile_seed(HOSTILE_WAIT, 7, 0);
    }
    fuzz_seed_end();
}

int LLVMFuzzerInitialize(int *argc, char ***argv)
{
    (void)argc, (void)argv;
    fuzz_set_cost(50);
    for (unsigned role = 0; role < GN_ARRAY_LEN(roles); role++) {
        fuzz_seed_put_u8(role);
        hostile_seed(HOSTILE_WAIT, 4, 0);
        for (unsigned type = 0; type < WORKS; type++) {
            hostile_seed(HOSTILE_WORK, type, 101);
            hostile_seed(HOSTILE_WAIT, 5, 0);
        }
        fuzz_seed_end();
        fuzz_seed_put_u8(role);
        hostile_seed(HOSTILE_WINDOW, 20, 0);
        hostile_seed(HOSTILE_WAIT, 4, 0);
        hostile_seed(HOSTILE_DEAF, 0, 0);
        hostile_seed(HOSTILE_WORK, VICTIM_FETCHES, 100);
        hostile_seed(HOSTILE_WAIT, 5, 0);
        hostile_seed(HOSTILE_RESET, 0, 0);
        hostile_seed(HOSTILE_STOP, 1U << 4U, 0);
        fuzz_seed_end();
        if (role == 1 || role == 2) {
            seed_relay_frames(role);
        } else {
            seed_hole_punching(role, VICTIM_FETCHES);
            seed_hole_punching(role, PEER_FETCHES);
        }
    }
    return 0;
}
