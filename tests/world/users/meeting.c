/* tests/world/users/meeting.c - users who expect their homes to find each other again soon after a fault. */
#include "sim/world/faults.h"
#include "tests/world/mainline_dht.h"
#include "tests/world/users/spaces.h"
#include "tests/world/users/trees.h"

#define MEETING_TIME GN_SECONDS(60)
#define READ_EVERY GN_SECONDS(2)

/* The time is promised only if no port search or relay is needed, and if nothing obstructs any node. Two members
 * may know each other only through a third member. */
static bool is_promised(void)
{
    for (unsigned node = 0; node < MACHINES_MAX; node++) {
        const struct machine *m = machine_at(node);
        const struct uplink *u = network_uplink(network_site_of(m));
        if (!nodes_was_started(node))
            continue;
        if (!faults_leave_alone(node) || m->wall_offset_s < 0 || u->nat == GN_NAT_SYMMETRIC)
            return false;
    }
    return nodes_server() != SERVER_BOOTSTRAP;
}

/* Writes a new key on one member of a space, and runs the world until another member has it. */
static void run_meet(struct action *a)
{
    static unsigned key;
    const unsigned writer = a->args[0], reader = a->args[1], space = a->args[2];
    const gn_time_us deadline = scheduler_now() + MEETING_TIME;
    if (!spaces_may_write(space, writer) || !spaces_may_write(space, reader) || !is_promised())
        return;
    const struct call put = {.node = writer, .bytes = gn_slice_str("a value for the other home")};
    if (client_wait(&put, "PUT /v1/kv/%s/meeting/%u", spaces_id(space), ++key)->status != 200)
        return;
    while (client_wait(&(struct call){.node = reader}, "GET /v1/kv/%s/meeting/%u", spaces_id(space), key)->status !=
           200) {
        if (scheduler_now() >= deadline)
            world_fail("meeting", "a write on node %u did not reach node %u within 60 s", writer, reader);
        scheduler_run_until(scheduler_now() + READ_EVERY);
    }
}

static void run_compare_trees(struct action *a)
{
    if ((a->args[2] || is_promised()) && trees_digest(a->args[0]) != trees_digest(a->args[1]))
        world_fail("meeting", "the folder is not in sync: %s", trees_difference(a->args[0], a->args[1]));
}

/* The action must precede the action `mainline`. */
static void run_programs(struct action *a)
{
    mainline_set_programs((struct mainline_mix){.utorrent = a->args[0],
                                                .transmission = a->args[1],
                                                .crawlers = a->args[2],
                                                .churn = a->args[3],
                                                .busy = a->args[4]});
}

/* With `peers=yes`, the limit includes the traffic that `peer-traffic` checks. */
static void run_mainline_traffic(struct action *a)
{
    const struct response *r = client_wait(&(struct call){.node = a->args[0]}, "GET /v1/nat");
    const json_t *mainline = json_object_get(r->json, "mainline");
    const unsigned kb = (unsigned)((number_field(mainline, "bytes_in") + number_field(mainline, "bytes_out")) / 1000) +
                        (a->args[2] ? (unsigned)(mainline_take_peer_bytes(a->args[0]) / 1000) : 0);
    world_trace("node %u has exchanged %u kB with Mainline", a->args[0], kb);
    if (kb > a->args[1])
        world_fail("mainline-traffic", "node %u has exchanged %u kB with Mainline, expected at most %u", a->args[0], kb,
                   a->args[1]);
}

/* Checks the traffic since the previous action of this kind. */
static void run_peer_traffic(struct action *a)
{
    const unsigned kb = (unsigned)(mainline_take_peer_bytes(a->args[0]) / 1000);
    world_trace("node %u has sent %u kB to its peers", a->args[0], kb);
    if (kb > a->args[1])
        world_fail("mainline-traffic", "node %u has sent %u kB to its peers, expected at most %u", a->args[0], kb,
                   a->args[1]);
}

static const struct verb verbs[] = {
    {"meet", run_meet, {NODE_PARAMETER, {"peer", MACHINES_MAX - 1, NULL}, SPACE_PARAMETER}},
    {"compare-trees",
     run_compare_trees,
     {NODE_PARAMETER, {"peer", MACHINES_MAX - 1, NULL}, {"when", 0, "promised|always"}}},
    {"programs",
     run_programs,
     {{"utorrent", 70, NULL},
      {"transmission", 20, NULL},
      {"crawlers", 10, NULL},
      {"churn", 20, NULL},
      {"busy", 10, NULL}}},
    {"mainline-traffic", run_mainline_traffic, {NODE_PARAMETER, {"max-kb", 1000000, NULL}, {"peers", 0, "no|yes"}}},
    {"peer-traffic", run_peer_traffic, {NODE_PARAMETER, {"max-kb", 1000000, NULL}}},
    {.name = NULL},
};

const struct users meeting_users = {.verbs = verbs};
