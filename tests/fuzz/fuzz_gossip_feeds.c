/* tests/fuzz/fuzz_gossip_feeds.c - a gossip engine stays sound and within its budget, whatever two neighbours note.
 *
 * Each action of the input has four bytes. Members 1 and 2 send member 0 notes, greetings and signed messages, while
 * time passes and streams fill. Member 3 is honest. No member may deliver a number twice, or skip one without a report.
 */
#include "base/check.h"
#include "base/rng.h"
#include "overlay/gossip/core.h"
#include "tests/support/fuzz.h"
#include "tests/support/fuzz_seeds.h"
#include "tests/support/gossip_puppet.h"

#define BUDGET ((size_t)256 << 10)
#define ACTION_BYTES 4U
#define ACTIONS_MAX 200U
#define SESSIONS 4U

static struct gossip_bus bus;

int LLVMFuzzerInitialize(int *, char ***)
{
    for (uint64_t seed = 1; seed <= 8U; seed++) {
        uint8_t actions[ACTION_BYTES * ACTIONS_MAX];
        struct gn_rng rng;
        gn_rng_init_test(&rng, seed, 0);
        gn_rng_bytes(&rng, actions, sizeof actions);
        fuzz_seed_put(actions, sizeof actions);
        fuzz_seed_end();
    }
    fuzz_set_cost(4);
    return 0;
}

static bool silence_puppets(void *, size_t from, size_t, uint8_t *bytes, size_t len)
{
    struct gn_gossip_frame frame;
    GN_CHECK(gn_gossip_frame_read(&frame, gn_slice_of(bytes, len)) == GN_OK);
    return from == 0 || from == 3 || frame.type < GN_GOSSIP_MESSAGE;
}

/* Half of the sessions have begun after the join, so their feeds start at the number 1. */
static uint32_t session_of(uint8_t choice)
{
    return choice % SESSIONS + (choice % 2U ? (uint32_t)bus.wall + 100U : 1U);
}

static uint32_t number_of(uint8_t choice)
{
    return choice < 240U ? choice % 24U : UINT32_MAX - choice % 4U;
}

static struct gn_gossip_note note_of(const uint8_t *action)
{
    const struct gossip_bus_member *self = &bus.members[0];
    const bool is_own = action[1] % 8U >= SESSIONS;
    struct gn_gossip_note note = {.feed = is_own ? gossip_puppet_feed(&self->contact.id, (uint32_t)bus.wall + 1U)
                                                 : gossip_puppet_feed(nullptr, session_of(action[1])),
                                  .next = number_of(action[2]),
                                  .supply = (enum gn_gossip_supply)(action[1] / 8U % 3U),
                                  .must_restart = action[1] >= 128U,
                                  .is_waiting = action[3] % 2U == 1U};
    note.credit = action[3] == UINT8_MAX ? UINT32_MAX : action[3] * 512U;
    note.first = action[3] % 4U == 0 && number_of(action[3]) <= note.next ? number_of(action[3]) : 0;
    return note;
}

static void act(const uint8_t *action)
{
    static const uint8_t payload[GN_GOSSIP_MESSAGE_MAX];
    static const enum gn_gossip_input_type inputs[] = {GN_GOSSIP_IN_FULL, GN_GOSSIP_IN_ROOM,
                                                       GN_GOSSIP_IN_ROOM, GN_GOSSIP_IN_POST_PROMPT,
                                                       GN_GOSSIP_IN_POST, GN_GOSSIP_IN_PUBLISH};
    const size_t from = 1U + action[0] % 2U, len = (size_t)action[3] * 64U;
    const unsigned kind = action[0] / 2U % 16U;
    struct gn_gossip_input in = {.type = inputs[action[1] % GN_ARRAY_LEN(inputs)],
                                 .peer = bus.members[1U + action[2] % 3U].contact,
                                 .data = gn_slice_of(payload, len)};
    if (kind < 5U) {
        (void)gossip_puppet_note(&bus, from, kind == 0 ? GN_GOSSIP_GREETING : GN_GOSSIP_NOTES, note_of(action));
    } else if (kind < 10U) {
        const struct gossip_puppet_message message = {session_of(action[1]), number_of(action[2]), len, action[1] * 3U};
        (void)gossip_puppet_message(&bus, from, message);
    } else if (kind < 13U) {
        (void)gossip_bus_step(&bus, 0, in);
    } else if (kind < 15U) {
        gossip_bus_run(&bus, GN_MS((gn_time_us)action[1] << action[2] % 10U));
    } else if (action[1] < 64U) {
        in.type = GN_GOSSIP_IN_DOWN;
        (void)gossip_bus_step(&bus, 0, in);
    } else if (action[1] < 128U) {
        (void)gossip_puppet_send(&bus, from, (struct gn_gossip_frame){.type = GN_GOSSIP_PRUNE});
    } else {
        gn_gossip_slow_down(bus.members[0].engine, &bus.topic, (enum gn_gossip_floor)(action[2] % 3U));
    }
}

static void check_order(const struct gossip_bus_member *m)
{
    for (size_t later = 1; later < m->heard_len; later++) {
        const struct gn_gossip_message *b = &m->heard[later].message;
        for (size_t earlier = later; earlier-- > 0;) {
            const struct gn_gossip_message *a = &m->heard[earlier].message;
            if (a->session == b->session && gn_id_eq(&a->publisher, &b->publisher)) {
                GN_CHECK(b->number > a->number && b->missed == b->number - a->number - 1U);
                break;
            }
        }
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    gossip_bus_init(&bus, 4, gn_alloc_default());
    for (size_t i = 0; i < bus.len; i++) {
        GN_CHECK(gossip_bus_join(&bus, i) == GN_OK);
        gn_gossip_set_budget(bus.members[i].engine, BUDGET);
    }
    gossip_bus_run(&bus, GN_SECONDS(2));
    bus.meddle = silence_puppets;
    for (size_t i = 0; i < size / ACTION_BYTES && i < ACTIONS_MAX; i++) {
        struct gn_gossip_topic_info info;
        act(data + ACTION_BYTES * i);
        GN_CHECK(gn_gossip_is_sound(bus.members[0].engine) &&
                 gn_gossip_topic(bus.members[0].engine, &info, &bus.topic));
        GN_CHECK(info.cached_bytes + info.cached * GN_GOSSIP_FRAME_COST <= 2U * BUDGET);
    }
    check_order(&bus.members[0]);
    check_order(&bus.members[3]);
    gossip_bus_fini(&bus);
    return 0;
}
