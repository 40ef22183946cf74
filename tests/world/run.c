/* tests/world/run.c - executes the actions of a plan, ends the faults, and waits for the promises to be fulfilled. */
#include "tests/world/run.h"

#include <string.h>
#include <sys/resource.h>

#include "base/check.h"
#include "sim/world/faults.h"
#include "tests/world/mainline_dht.h"
#include "tests/world/users/spaces.h"
#include "tests/world/users/trees.h"

#define RECOVERY_TIME GN_MINUTES(5) /* All promises must be fulfilled this long after the faults have ended. */
#define CHECK_INTERVAL GN_SECONDS(5)
#define RELAY_TIME GN_SECONDS(30) /* An undisturbed node must be reachable this long after the last fault. */
#define CPU_SECONDS_MAX 300U

/* The checks run in this order. Those that only observe are first, because a check that makes a node connect to a
 * peer could repair the fault that an earlier check would have found. */
static const struct users *const users[] = {
    &stream_users,   &file_users,  &registry_users, &damage_users, &queue_users,  &slow_disk_users, &space_users,
    &conflict_users, &tree_users,  &folder_users,   &topic_users,  &record_users, &meeting_users,   &rotation_users,
    &rekeying_users, &fleet_users, &network_users,  &power_users,  NULL};

const struct verb *const *run_verbs(void)
{
    static const struct verb *tables[GN_ARRAY_LEN(users) + 1] = {fault_verbs};
    for (size_t i = 0; users[i]; i++)
        tables[i + 1] = users[i]->verbs;
    return tables;
}

/* ---- The child process ---- */

static bool has_usable_relay(const struct response *r)
{
    const json_t *relays = json_object_get(r->json, "relays");
    for (size_t i = 0; i < json_array_size(relays); i++)
        if (machine_addr(machine_at(r->node),
                         text_field(json_array_get(relays, i), "address")[0] == '[' ? GN_ADDR_V6 : GN_ADDR_V4))
            return true;
    return false;
}

/* A node behind a NAT must have a relay, unless peers have proved that they can reach it directly. */
static void check_relays(void)
{
    /* After a key rotation, a node can have another key than its relay. */
    for (unsigned node = 0; node < MACHINES_MAX && !nodes_have_rotated(); node++) {
        if (!faults_spare(node) || network_uplink(network_site_of(machine_at(node)))->nat == GN_NAT_NONE)
            continue;
        const struct response *r = client_wait(&(struct call){.node = node}, "GET /v1/nat");
        if (strcmp(text_field(r->json, "reachability"), "public") != 0 && !has_usable_relay(r))
            world_fail("relay", "node %u has no usable relay 30 s after the last fault; its reachability is '%s'", node,
                       text_field(r->json, "reachability"));
    }
}

/* Advances the world, and checks the relays once in each quiet period that is long enough. */
static void advance_to(gn_time_us end)
{
    const gn_time_us check_at = faults_latest() + RELAY_TIME;
    if (scheduler_now() < check_at && check_at <= end) {
        scheduler_run_until(check_at);
        check_relays();
    }
    scheduler_run_until(end);
}

static void await_promises(void)
{
    const gn_time_us deadline = scheduler_now() + RECOVERY_TIME;
    struct problem problem;
    advance_to(scheduler_now() + RELAY_TIME);
    for (const struct users *const *u = users; *u; u++) {
        while ((*u)->check && !(*u)->check(&problem)) {
            world_trace("== not yet: %s", problem.detail);
            if (scheduler_now() >= deadline)
                world_fail(problem.invariant, "%s", problem.detail);
            scheduler_run_until(scheduler_now() + CHECK_INTERVAL);
        }
    }
}

static void run_child(void *context)
{
    struct plan *plan = context;
    char line[GN_PLAN_TEXT_LINE_MAX];
    setrlimit(RLIMIT_CPU, &(struct rlimit){.rlim_cur = CPU_SECONDS_MAX, .rlim_max = CPU_SECONDS_MAX + 1});
    mainline_dht_init(plan->seed);
    spaces_observe_purges();
    faults_init(users);
    for (struct action *a = plan->actions; a < plan->actions + plan->len; a++) {
        advance_to(GN_MS(a->at_ms));
        plan_format_action(line, a);
        world_trace("== %s", line);
        a->verb->run(a);
    }
    advance_to(scheduler_now() + GN_SECONDS(1));
    faults_heal();
    await_promises();
    world_pass();
}

/* ---- The parent process ---- */

const struct result *run_plan(const struct plan *plan, enum verbosity verbosity)
{
    static struct result *result;
    if (!result)
        result = process_share(sizeof *result);
    result->plan = *plan;
    result->cpu_s = process_run(&result->outcome, plan->seed, verbosity, run_child, &result->plan);
    return result;
}
