/* sim/world/faults.c - applies the plan's topology and faults to the nodes and the virtual network. */
#include "sim/world/faults.h"

#include <stdio.h>
#include <unistd.h>

#include "base/check.h"
#include "base/os_remove.h"
#include "node/backup/settle.h"
#include "sim/world/system/interfaces.h"
#include "sim/world/system/mainline.h"
#include "sim/world/system/volume.h"
#include "storage/store/lmdb_store.h"
#include "storage/store/store.h"
#include "transport/nat/relay/relay.h"

#define CLOCK_ERROR_MAX_S 120U
#define CLOCK_STEP_MAX_S (400U * 86400U)
#define MTU_MIN 1280U
#define KBIT_MIN 1000U

static struct {
    const struct users *const *users;
    gn_time_us stopped_at, latest; /* The times of the latest stop, and of the latest other fault. */
    gn_time_us path_changed_at[MACHINES_MAX];
    bool site_in_use[SITES_MAX];
    gn_time_us backup_at[MACHINES_MAX];
    bool has_backup[MACHINES_MAX];
    enum families common_family; /* Every machine has this family, if the network has no server. Otherwise it is 0. */
} faults;

gn_time_us faults_latest(void)
{
    return gn_time_max(faults.latest, faults.stopped_at);
}

gn_time_us faults_path_changed_at(unsigned node)
{
    return faults.path_changed_at[node];
}

static void note_site_change(unsigned site)
{
    for (unsigned i = 0; i < MACHINES_MAX; i++)
        if (network_site_of(machine_at(i)) == site)
            faults.path_changed_at[i] = scheduler_now();
}

/* Marks the start of a fault, and returns the counter of the packets that it drops. */
static uint64_t *begin_packet_fault(struct action *a)
{
    faults.latest = scheduler_now();
    a->is_packet_fault = true;
    return &a->hits;
}

/* ---- Topology ---- */

static void attach(unsigned node, unsigned site, enum families families, uint64_t *hits)
{
    faults.site_in_use[site] = true;
    faults.path_changed_at[node] = scheduler_now();
    network_attach(machine_at(node), site, families | faults.common_family, hits);
    interfaces_notify(machine_at(node));
}

/* A relay accepts only a limited number of reservations from one address, so nothing is promised for larger sites. */
static bool has_room(unsigned site)
{
    unsigned machines = 0;
    for (unsigned i = 0; i < MACHINES_MAX; i++)
        machines += network_families_of(machine_at(i)) != 0 && network_site_of(machine_at(i)) == site;
    return machines < GN_RELAY_PER_CLIENT_MAX;
}

void faults_init(const struct users *const *users)
{
    faults.users = users;
    attach(SEED_NODE, 0, FAMILY_BOTH, NULL);
    network_publish_name(machine_at(SEED_NODE));
}

static void run_network(struct action *a)
{
    if (a->at_ms == 0)
        nodes_set_network((enum network_kind)a->args[0], a->args[1] != 0);
}

/* The action must precede the description of all sites and machines. */
static void run_mainline(struct action *a)
{
    for (unsigned i = 0; i < MACHINES_MAX; i++)
        if (nodes_was_started(i) || (i > 0 && (faults.site_in_use[i] || network_uplink(i)->nat != GN_NAT_NONE)))
            return;
    nodes_use_mainline((enum server)a->args[0]);
    mainline_create(a->args[1], a->args[2], a->args[3]);
    if (nodes_server() == SERVER_NONE)
        faults.common_family = a->args[4] ? FAMILY_V6 : FAMILY_V4;
    machine_set_time_of_day(a->args[5]);
}

/* Without a relay, a symmetric NAT needs a port search. That works only between the members of a network with a key,
 * and only if the other NAT is not symmetric too. */
static enum gn_nat_kind passable_nat(unsigned site, enum gn_nat_kind nat)
{
    const bool is_passable = nodes_server() != SERVER_NONE || (nodes_network() == NETWORK_KEY && site == 1);
    return nat == GN_NAT_SYMMETRIC && !is_passable ? GN_NAT_PORT_BOTH : nat;
}

/* The NAT of a site is fixed once a machine has used the site. Site 0 therefore never has one. */
static void run_site(struct action *a)
{
    struct uplink *u = network_uplink(a->args[0]);
    if (!faults.site_in_use[a->args[0]]) {
        u->nat = passable_nat(a->args[0], (enum gn_nat_kind)a->args[1]);
        u->nat_clashes = a->args[5] != 0 && u->nat == GN_NAT_PORT_BOTH;
    }
    u->delay_ms = a->args[2];
    u->kbit = a->args[3] < KBIT_MIN ? KBIT_MIN : a->args[3];
    /* The model has one timeout, and Linux remembers an unsolicited packet for only 30 s. */
    u->nat_timeout_s = a->args[4] < 30 || u->nat_clashes ? 30 : a->args[4];
    faults.latest = scheduler_now();
}

static enum families families_of(unsigned choice)
{
    return choice == 0 ? FAMILY_V4 : choice == 1 ? FAMILY_V6 : FAMILY_BOTH;
}

static void run_machine(struct action *a)
{
    const unsigned node = a->args[0];
    if (node == SEED_NODE || nodes_was_started(node) || !has_room(a->args[1]))
        return;
    attach(node, a->args[1], families_of(a->args[2]), NULL);
    nodes_set_bootstrap(node, (enum bootstrap)a->args[3]);
    machine_at(node)->wall_offset_s = a->args[4];
}

/* ---- Nodes ---- */

/* A machine that the plan has not described has IPv4 and the site of its own number. */
void faults_start(unsigned node)
{
    if (node == SEED_NODE && nodes_server() == SERVER_NONE)
        return;
    if (network_families_of(machine_at(node)) == 0)
        attach(node, node, FAMILY_V4, NULL);
    faults.latest = scheduler_now();
    machine_set_suspended(machine_at(node), false);
    if (!nodes_start(node))
        return;
    scheduler_run_until(scheduler_now()); /* Let the users notice that their earlier connections have closed. */
    for (const struct users *const *u = faults.users; *u; u++)
        if ((*u)->node_started)
            (*u)->node_started(node);
}

static void run_start(struct action *a)
{
    faults_start(a->args[0]);
}

void faults_crash(unsigned node)
{
    faults.stopped_at = scheduler_now();
    nodes_crash(node);
}

void faults_stop(unsigned node)
{
    faults.stopped_at = scheduler_now();
    nodes_stop(node);
}

static void run_stop(struct action *a)
{
    enum { SIGNAL, CRASH, SUSPEND, POWER };
    const unsigned node = a->args[0];
    faults.stopped_at = scheduler_now();
    if (a->args[1] == SIGNAL)
        nodes_stop(node);
    else if (a->args[1] != SUSPEND)
        nodes_crash(node);
    else if (nodes_is_up(node))
        machine_set_suspended(machine_at(node), true);
    for (const struct users *const *u = faults.users; a->args[1] == POWER && *u; u++)
        if ((*u)->power_lost)
            (*u)->power_lost(node);
}

static void run_clock(struct action *a)
{
    faults.latest = scheduler_now();
    machine_at(a->args[0])->wall_offset_s = (int64_t)a->args[1] - a->args[2];
}

static void run_slow_disk(struct action *a)
{
    faults.latest = scheduler_now();
    machine_at(a->args[0])->disk =
        (struct machine_disk){.slow_ppm = 1000000, .slow_by = GN_MS(a->args[1]), .queue_max = GN_MS(a->args[2])};
}

/* Copies the files that `ghostnet backup` saves. Its encryption is skipped, because it needs a second of CPU time. */
static void copy_backup(unsigned node, const char *to, unsigned from, const char *from_folder)
{
    static const char *const names[] = {"identity.key", "store/data.mdb", "spaces/data.mdb", "spaces/log",
                                        "spaces/receipt"};
    char folder[DISK_PATH_MAX], target[DISK_PATH_MAX], source[DISK_PATH_MAX];
    for (size_t i = 0; i < GN_ARRAY_LEN(names); i++) {
        nodes_path(folder, node, to);
        disk_join(target, folder, names[i]);
        nodes_path(folder, i == 0 ? node : from, from_folder);
        disk_join(source, folder, names[i]);
        if (access(source, F_OK) == 0) /* The database of the spaces is created on first use. */
            disk_copy(target, source);
    }
}

/* A snapshot is the state that a crash would leave (node/backup/snapshot.h), and no node runs during an action. */
static void run_backup(struct action *a)
{
    const unsigned node = a->args[0];
    char saved[DISK_PATH_MAX];
    if (!nodes_is_up(node))
        return;
    nodes_path(saved, node, "saved");
    gn_os_remove_tree(saved); /* The log of an earlier backup must not remain. */
    copy_backup(node, "saved", node, "data");
    faults.backup_at[node] = scheduler_now();
    faults.has_backup[node] = true;
}

static void raise_own_versions(unsigned node)
{
    char path[DISK_PATH_MAX], why[GN_LMDB_STORE_WHY_MAX];
    struct gn_store *store = NULL;
    nodes_path(path, node, "data/store");
    if (gn_lmdb_store_open(&store, why, gn_alloc_default(), &(struct gn_lmdb_store_options){.path = path}) ||
        gn_backup_raise_lowest_version(store))
        world_fail("start", "cannot write to the restored store of node %u", node);
    gn_store_close(store);
}

bool faults_restore(unsigned node, unsigned from)
{
    char folder[DISK_PATH_MAX];
    if (!faults.has_backup[node] || !faults.has_backup[from])
        return false;
    faults.stopped_at = scheduler_now();
    nodes_crash(node);
    scheduler_run_until(scheduler_now() + GN_SECONDS(1)); /* A real restore takes at least this long. */
    nodes_path(folder, node, "data");
    gn_os_remove_tree(folder);
    copy_backup(node, "data", from, "saved");
    raise_own_versions(node);
    for (const struct users *const *u = faults.users; *u; u++)
        if ((*u)->node_restored)
            (*u)->node_restored(node, faults.backup_at[node]);
    faults_start(node);
    return true;
}

static void run_restore(struct action *a)
{
    (void)faults_restore(a->args[0], a->args[0]);
}

/* ---- Networks ---- */

static void run_move(struct action *a)
{
    const struct machine *m = machine_at(a->args[0]);
    if (m->index != SEED_NODE && network_families_of(m) != 0 && network_site_of(m) != a->args[1] &&
        has_room(a->args[1]))
        attach(m->index, a->args[1], network_families_of(m), begin_packet_fault(a));
}

static void run_families(struct action *a)
{
    const struct machine *m = machine_at(a->args[0]);
    const enum families before = network_families_of(m), after = families_of(a->args[1]);
    faults.latest = scheduler_now();
    if (m->index != SEED_NODE && before != 0)
        attach(m->index, network_site_of(m), after, before & ~after ? begin_packet_fault(a) : NULL);
}

/* A machine is notified only if its own addresses change. A new public address of its router is invisible to it. */
static void run_renumber(struct action *a)
{
    const unsigned site = a->args[0];
    network_renumber(site, begin_packet_fault(a));
    note_site_change(site);
    for (unsigned i = 0; i < MACHINES_MAX; i++) {
        struct machine *m = machine_at(i);
        if (network_site_of(m) == site && (network_uplink(site)->nat == GN_NAT_NONE || machine_addr(m, GN_ADDR_V6)))
            interfaces_notify(m);
    }
}

static void run_dns(struct action *a)
{
    (void)a;
    faults.latest = scheduler_now();
    network_publish_name(machine_at(SEED_NODE));
}

static void run_uplink(struct action *a)
{
    enum { UP, DOWN, V4_DOWN, V6_DOWN };
    struct uplink *u = network_uplink(a->args[0]);
    faults.latest = scheduler_now();
    u->down = a->args[1] == DOWN;
    u->dead_family = a->args[1] == V4_DOWN ? GN_ADDR_V4 : a->args[1] == V6_DOWN ? GN_ADDR_V6 : GN_ADDR_NONE;
    u->down_hits = a->args[1] != UP ? begin_packet_fault(a) : NULL;
}

static void run_split(struct action *a)
{
    faults.latest = scheduler_now();
    network_split(a->args[0], a->args[0] > 0 ? begin_packet_fault(a) : NULL);
}

static void run_mtu(struct action *a)
{
    struct uplink *u = network_uplink(a->args[0]);
    u->mtu = a->args[1] < MTU_MIN ? MTU_MIN : a->args[1];
    note_site_change(a->args[0]);
    u->mtu_hits = u->mtu < NETWORK_LAN_MTU ? begin_packet_fault(a) : NULL;
}

static void run_loss(struct action *a)
{
    struct uplink *u = network_uplink(a->args[0]);
    faults.latest = scheduler_now();
    u->loss_ppm = a->args[1] * 10000U;
    u->loss_hits = u->loss_ppm > 0 ? begin_packet_fault(a) : NULL;
}

/* ---- Recovery ---- */

static bool is_clean(const struct uplink *u)
{
    return !u->down && u->dead_family == GN_ADDR_NONE && u->loss_ppm == 0 && !network_is_split();
}

bool faults_leave_alone(unsigned node)
{
    return nodes_is_up(node) && is_clean(network_uplink(network_site_of(machine_at(node))));
}

bool faults_spare(unsigned node)
{
    return faults_leave_alone(node) && faults_leave_alone(SEED_NODE) && nodes_knows_seed(node);
}

bool faults_await_calm(gn_time_us duration)
{
    for (unsigned node = 0; node < MACHINES_MAX; node++)
        if ((node == SEED_NODE || nodes_is_up(node)) && !faults_spare(node))
            return false;
    scheduler_run_until(faults.latest + duration);
    return true;
}

void faults_heal(void)
{
    world_trace("== the faults end");
    faults.latest = scheduler_now();
    for (unsigned site = 0; site < SITES_MAX; site++) {
        network_uplink(site)->down = false;
        network_uplink(site)->dead_family = GN_ADDR_NONE;
        network_uplink(site)->loss_ppm = 0;
    }
    for (unsigned node = 0; node < MACHINES_MAX; node++) {
        struct machine *m = machine_at(node);
        *volume_faults(m) = (struct volume_faults){0};
        m->disk = (struct machine_disk){0};
        m->wall_offset_s = m->wall_offset_s < 0 || m->wall_offset_s > CLOCK_ERROR_MAX_S ? 0 : m->wall_offset_s;
    }
    network_split(0, NULL);
    network_publish_name(machine_at(SEED_NODE));
    for (unsigned node = 0; node < MACHINES_MAX; node++)
        if (node == SEED_NODE || nodes_was_started(node))
            faults_start(node);
    for (unsigned node = 0; node < MACHINES_MAX; node++) {
        if (!nodes_was_started(node) || nodes_knows_seed(node) || nodes_server() != SERVER_BOOTSTRAP)
            continue;
        world_trace("== node %u restarts with the seed node's name", node);
        nodes_crash(node);
        nodes_set_bootstrap(node, BOOTSTRAP_NAME);
        faults_start(node);
    }
}

/* clang-format off */
#define SITE_PARAMETER {"site", SITES_MAX - 1, NULL}
#define FAMILIES_PARAMETER {"ip", 0, "v4|v6|both"}
/* clang-format on */

const struct verb fault_verbs[] = {
    {"network", run_network, {{"kind", 0, "open|key"}, {"server", 0, "configured|default"}}},
    {"mainline",
     run_mainline,
     {{"server", 0, "none|volunteer|bootstrap"},
      {"dead", 40, NULL}, /* These three shares are percentages. */
      {"old", 15, NULL},
      {"lying", 10, NULL},
      {"common-ip", 0, "v4|v6"},
      {"time-of-day-s", 86399, NULL}}},
    {"site",
     run_site,
     {SITE_PARAMETER,
      {"nat", 0, "none|full-cone|address|port|symmetric|carrier"}, /* In the order of enum gn_nat_kind. */
      {"delay-ms", 1000, NULL},
      {"kbit", 1000000, NULL},
      {"nat-timeout-s", 3600, NULL},
      {"clash", 0, "no|yes"}}},
    {"machine",
     run_machine,
     {NODE_PARAMETER,
      SITE_PARAMETER,
      FAMILIES_PARAMETER,
      {"bootstrap", 0, "name|address|none"},
      {"clock-ahead-s", CLOCK_ERROR_MAX_S, NULL}}},
    {"start", run_start, {NODE_PARAMETER}},
    {"stop", run_stop, {NODE_PARAMETER, {"by", 0, "signal|crash|suspend|power"}}},
    {"clock", run_clock, {NODE_PARAMETER, {"ahead-s", CLOCK_STEP_MAX_S, NULL}, {"behind-s", CLOCK_STEP_MAX_S, NULL}}},
    {"slow-disk", run_slow_disk, {NODE_PARAMETER, {"sync-ms", 60000, NULL}, {"queue-ms", 60000, NULL}}},
    {"backup", run_backup, {NODE_PARAMETER}},
    {"restore", run_restore, {NODE_PARAMETER}},
    {"move", run_move, {NODE_PARAMETER, SITE_PARAMETER}},
    {"families", run_families, {NODE_PARAMETER, FAMILIES_PARAMETER}},
    {"renumber", run_renumber, {SITE_PARAMETER}},
    {"dns", run_dns, {{.name = NULL}}},
    {"uplink", run_uplink, {SITE_PARAMETER, {"state", 0, "up|down|v4-down|v6-down"}}},
    {"split", run_split, {{"before-site", SITES_MAX - 1, NULL}}},
    {"mtu", run_mtu, {SITE_PARAMETER, {"bytes", NETWORK_LAN_MTU, NULL}}},
    {"loss", run_loss, {SITE_PARAMETER, {"percent", 100, NULL}}},
    {.name = NULL},
};
