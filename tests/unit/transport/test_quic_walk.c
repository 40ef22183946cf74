/* tests/unit/transport/test_quic_walk.c - random walks through the steps of quic_walk.h, in all four arrangements,
 * and with an application of <ghostnet/quic.h> in both roles.
 *
 * GN_SEEDS sets the number of walks of each case, and GN_SEED sets the first seed. A crash prints its seed. */
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/check.h"
#include "tests/support/gn_cmocka.h"
#include "tests/support/quic_walk_app.h"

#define BYTES(text) \
    { \
        (const uint8_t *)(text), sizeof(text) - 1U \
    }
#define STEPS 24U
#define WALKS_DEFAULT 200U

struct choice {
    enum quic_walk_verb verb;
    unsigned weight, b_count;
};

/* The first entries are possible between honest peers. */
#define HONEST_CHOICES 10U
static const struct choice choices[] = {
    {QUIC_WALK_EXCHANGE, 3, 32}, {QUIC_WALK_LOSE, 1, 32},    {QUIC_WALK_REBIND, 1, 4},   {QUIC_WALK_KEY_UPDATE, 2, 2},
    {QUIC_WALK_MOVE, 4, 4},      {QUIC_WALK_MIGRATE, 3, 4},  {QUIC_WALK_OUTAGE, 2, 4},   {QUIC_WALK_KEEP, 3, 4},
    {QUIC_WALK_REPLAY, 3, 8},    {QUIC_WALK_OVERTAKE, 2, 2}, {QUIC_WALK_NEW_IDS, 4, 16}, {QUIC_WALK_PROBE, 2, 8},
    {QUIC_WALK_FRAMES, 2, 2},    {QUIC_WALK_REPLACE, 1, 3},  {QUIC_WALK_OMIT, 1, 0x1f},
};

/* These frames are well formed, so that a wrong moment is their only fault. */
static const struct gn_slice frames[] = {
    BYTES("\x01"),                                     /* PING */
    BYTES("\x02\x00\x00\x00\x00\x01"),                 /* ACK of packet 0, and PING */
    BYTES("\x02\x01\x00\x00\x01"),                     /* ACK of the packets 0 and 1 */
    BYTES("\x04\x00\x00\x00"),                         /* RESET_STREAM */
    BYTES("\x05\x00\x00"),                             /* STOP_SENDING */
    BYTES("\x07\x02tk"),                               /* NEW_TOKEN */
    BYTES("\x0a\x01\x01x"),                            /* STREAM */
    BYTES("\x18\x01\x00\x08ownid..1token...token..1"), /* NEW_CONNECTION_ID 1 */
    BYTES("\x18\x09\x01\x08ownid..9token...token..9"), /* NEW_CONNECTION_ID 9, which retires the first id */
    BYTES("\x19\x00"),                                 /* RETIRE_CONNECTION_ID 0 */
    BYTES("\x19\x01"),                                 /* RETIRE_CONNECTION_ID 1 */
    BYTES("\x1a........"),                             /* PATH_CHALLENGE */
    BYTES("\x1b........"),                             /* PATH_RESPONSE */
    BYTES("\x1e"),                                     /* HANDSHAKE_DONE */
};

static struct gn_rng rng;
static char crash_message[64];

static void report_crash(int signal_number)
{
    (void)!write(STDERR_FILENO, crash_message, strlen(crash_message));
    _exit(128 + signal_number);
}

static unsigned long number_from(const char *variable, unsigned long otherwise)
{
    const char *text = getenv(variable);

    return text ? strtoul(text, NULL, 10) : otherwise;
}

static struct gn_slice random_frames(void)
{
    return frames[gn_rng_below(&rng, GN_ARRAY_LEN(frames))];
}

static void take_random_step(size_t choices_len, uint64_t allowed)
{
    size_t i = 0;

    do
        i = (size_t)gn_rng_below(&rng, choices_len);
    while (!(allowed >> i & 1U) || gn_rng_below(&rng, 4) >= choices[i].weight);
    const uint8_t b = (uint8_t)gn_rng_below(&rng, choices[i].b_count);

    quic_walk_step(choices[i].verb, b, random_frames());
}

/* Each walk uses only some of the verbs, so that one verb can fill a table before another verb ends the connection.
 * Half of the walks pause only briefly, so that their steps meet within one handshake or path validation. */
static void take_random_steps(size_t choices_len)
{
    static const unsigned pauses_ms[] = {0, 0, 1, 5, 10, 15, 25, 45, 100, 400, 1200};
    const size_t pauses_len = gn_rng_below(&rng, 2) ? 7U : GN_ARRAY_LEN(pauses_ms);
    const uint64_t allowed = gn_rng_below(&rng, UINT32_MAX) | 1U;

    for (unsigned i = 0; i < STEPS; i++) {
        take_random_step(choices_len, allowed);
        quic_walk_wait(GN_MS(pauses_ms[gn_rng_below(&rng, pauses_len)]));
    }
}

static void dial(void)
{
    quic_walk_step(QUIC_WALK_CONNECT, (uint8_t)gn_rng_below(&rng, 2), gn_slice_of(NULL, 0));
}

static void walk_seeds(void (*walk)(const struct quic_walk *w), const struct quic_walk_app *app)
{
    const unsigned arrangements = app ? QUIC_WALK_HTTP3 : QUIC_WALK_ARRANGEMENTS;
    const unsigned long first = number_from("GN_SEED", 0), end = first + number_from("GN_SEEDS", WALKS_DEFAULT);

    (void)signal(SIGABRT, report_crash);
    (void)signal(SIGSEGV, report_crash);
    for (unsigned long seed = first; seed < end; seed++) {
        (void)snprintf(crash_message, sizeof crash_message, "the walk with GN_SEED=%lu has failed\n", seed);
        gn_rng_init_test(&rng, seed, 2);
        const struct quic_walk w = quic_walk_begin_with_app((unsigned)(seed % arrangements), seed, app);

        walk(&w);
        quic_walk_end();
    }
}

static void walk_with_hostile_peer(const struct quic_walk *w)
{
    static const uint8_t preferred_address[51] = {0x0d, 49, 10, 0, 0, 2, 0x0f, 0xa1, [26] = 8, 7, [35] = 9};
    const uint64_t start = gn_rng_below(&rng, 4);

    if (w->victim == &w->pair->side[0] && gn_rng_below(&rng, 4) == 0)
        quic_walk_step(QUIC_WALK_PARAMETERS, 255, gn_slice_of(preferred_address, sizeof preferred_address));
    for (unsigned i = 0; start == 0 && i < 3; i++)
        take_random_step(GN_ARRAY_LEN(choices), UINT64_MAX);
    if (start == 1)
        quic_walk_step(QUIC_WALK_EARLY, 0, random_frames());
    dial();
    if (start > 1)
        quic_walk_wait(GN_MS(200));
    if (start == 3)
        quic_walk_step(QUIC_WALK_OUTAGE, w->victim == &w->pair->side[0] ? 1U : 2U, gn_slice_of(NULL, 0));
    take_random_steps(GN_ARRAY_LEN(choices));
}

static void walk_with_honest_peer(const struct quic_walk *w)
{
    dial();
    quic_walk_wait(GN_MS(200));
    take_random_steps(HONEST_CHOICES);
    GN_CHECK(w->victim->events[GN_QENGINE_CONNECTED] == 1);
    GN_CHECK(w->victim->events[GN_QENGINE_CLOSED] + w->peer->events[GN_QENGINE_CLOSED] == 0);
}

/* quic_walk_end has the assertions of this case. */
static void no_walk_of_a_hostile_peer_crashes_an_endpoint_or_spoils_its_next_connection(void **state)
{
    (void)state;
    walk_seeds(walk_with_hostile_peer, NULL);
}

static void no_walk_through_faults_of_the_network_closes_the_connection(void **state)
{
    (void)state;
    walk_seeds(walk_with_honest_peer, NULL);
}

/* The application's handler has further assertions. */
static void no_walk_of_a_hostile_peer_breaks_a_promise_of_the_public_interface(void **)
{
    walk_seeds(walk_with_hostile_peer, &quic_walk_echo_app);
}

static void no_walk_through_faults_of_the_network_closes_a_connection_of_the_public_interface(void **)
{
    walk_seeds(walk_with_honest_peer, &quic_walk_echo_app);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(no_walk_of_a_hostile_peer_crashes_an_endpoint_or_spoils_its_next_connection),
        cmocka_unit_test(no_walk_through_faults_of_the_network_closes_the_connection),
        cmocka_unit_test(no_walk_of_a_hostile_peer_breaks_a_promise_of_the_public_interface),
        cmocka_unit_test(no_walk_through_faults_of_the_network_closes_a_connection_of_the_public_interface),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
