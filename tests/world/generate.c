/* tests/world/generate.c - chooses a topology, a workload and faults.
 *
 * Each seed enables only some kinds of fault and of user, so that one kind does not always hide another. Faults and
 * user actions are often placed just after each other, because most bugs need such a coincidence. */
#include "tests/world/generate.h"

#include <stdarg.h>
#include <string.h>

#include "base/check.h"
#include "tests/world/users/trees.h"

#define PICK(g, ...) \
    pick(g, (const unsigned[]){__VA_ARGS__}, sizeof((const unsigned[]){__VA_ARGS__}) / sizeof(unsigned))
#define PICK_WORD(g, ...) \
    ((const char *const[]){__VA_ARGS__})[below(g, sizeof((const char *const[]){__VA_ARGS__}) / sizeof(char *))]
#define MOMENTS_MAX 256U
#define GROUP_MAX 6U

enum { DISTURBED_FILE = 3, BASE_FILE, NEXT_FILE };

/* C does not define the order in which arguments are evaluated, so no call in this file has two random arguments. */
struct generator {
    struct plan *plan;
    struct gn_rng rng;
    unsigned nodes, sites, duration_ms;
    bool is_smallest; /* The network has one public node with default settings, and two homes behind NAT. */
    bool needs_key;
    bool has_no_server; /* The homes depend on Mainline alone, and node 0 never starts. */
    unsigned site_of[MACHINES_MAX], start_ms[MACHINES_MAX];
    unsigned backup_min_ms[MACHINES_MAX]; /* The earliest time for a backup of each node. */
    /* The times at which a node does something that a fault could disturb. */
    struct moment {
        unsigned at_ms, node;
    } moments[MOMENTS_MAX];
    size_t moments_len;
};

static unsigned below(struct generator *g, size_t bound)
{
    return (unsigned)gn_rng_below(&g->rng, bound);
}

static bool chance(struct generator *g, unsigned percent)
{
    return below(g, 100) < percent;
}

static unsigned pick(struct generator *g, const unsigned *values, size_t len)
{
    return values[below(g, len)];
}

/* Returns a delay of up to `max_ms`. Each order of magnitude is about equally likely. */
static unsigned delay(struct generator *g, unsigned max_ms)
{
    const unsigned bound = max_ms >> below(g, 10);
    return 1 + below(g, bound + 1);
}

WORLD_PRINTF(3, 4) static void add(struct generator *g, unsigned at_ms, const char *format, ...)
{
    char line[GN_PLAN_TEXT_LINE_MAX];
    va_list args;
    va_start(args, format);
    vsnprintf(line, sizeof line, format, args);
    va_end(args);
    plan_add(g->plan, at_ms, line);
}

static void add_moment(struct generator *g, unsigned at_ms, unsigned node)
{
    if (g->moments_len < MOMENTS_MAX)
        g->moments[g->moments_len++] = (struct moment){.at_ms = at_ms, .node = node};
}

static unsigned any_node(struct generator *g)
{
    return chance(g, 10) && !g->has_no_server ? SEED_NODE : 1 + below(g, g->nodes - 1);
}

/* Returns a time after `earliest_ms` at which the node has been started. */
static unsigned time_for(struct generator *g, unsigned node, unsigned earliest_ms)
{
    return (earliest_ms > g->start_ms[node] ? earliest_ms : g->start_ms[node]) + delay(g, g->duration_ms / 2);
}

/* ---- Topology ---- */

static void add_site(struct generator *g, unsigned site)
{
    const char *nat = site == 0 ? "none"
                      : g->is_smallest
                          ? PICK_WORD(g, "port", "port", "symmetric", "carrier")
                          : PICK_WORD(g, "none", "full-cone", "address", "port", "port", "symmetric", "carrier");
    const unsigned delay_ms = PICK(g, 2, 5, 10, 10, 20, 40, 80, 150);
    const unsigned kbit = site == 0 ? PICK(g, 20000, 100000) : PICK(g, 2000, 5000, 20000, 100000);
    const char *clash = g->has_no_server && chance(g, 30) ? "yes" : "no";
    add(g, 0, "* site site=%u nat=%s delay-ms=%u kbit=%u nat-timeout-s=%u clash=%s", site, nat, delay_ms, kbit,
        PICK(g, 30, 120, 300), clash);
}

/* The last two sites are empty at first, so that machines can move to new networks. */
static void add_topology(struct generator *g)
{
    g->is_smallest = g->nodes == 3 && chance(g, 85);
    const unsigned homes = g->is_smallest ? 2 : 1 + g->nodes / 8 + below(g, g->nodes < 36 ? g->nodes : 36);
    const bool mixed_families = chance(g, 40), wrong_clocks = chance(g, 20);
    const char *usual_family = PICK_WORD(g, "v4", "v4", "both");
    g->sites = 1 + homes + 2;
    const char *kind = PICK_WORD(g, "open", "key");
    add(g, 0, "* network kind=%s server=%s", g->needs_key ? "key" : kind, g->is_smallest ? "default" : "configured");
    for (unsigned site = 0; site < g->sites; site++)
        add_site(g, site);
    for (unsigned node = 1; node < g->nodes; node++) {
        const char *family = mixed_families ? PICK_WORD(g, "v4", "v6", "both", "both") : usual_family;
        const char *bootstrap = PICK_WORD(g, "name", "name", "name", "name", "address", "address", "none");
        g->site_of[node] = g->is_smallest ? node : 1 + below(g, homes);
        add(g, 0, "%u machine site=%u ip=%s bootstrap=%s clock-ahead-s=%u", node, g->site_of[node], family, bootstrap,
            wrong_clocks ? below(g, 100) : 0);
    }
    for (unsigned node = 0; node < g->nodes; node++) {
        g->start_ms[node] = node == SEED_NODE && chance(g, 85) ? 1 : delay(g, 20000);
        add(g, g->start_ms[node], "%u start", node);
        add_moment(g, g->start_ms[node], node);
    }
    if (g->is_smallest && chance(g, 50)) {
        const unsigned crash_ms = g->start_ms[SEED_NODE] + below(g, g->duration_ms);
        add(g, crash_ms, "%u stop by=crash", SEED_NODE);
        add(g, crash_ms + delay(g, 20000), "%u start", SEED_NODE);
    }
}

/* ---- Users ---- */

/* Fills `group` with random nodes, which may repeat, and returns their number. */
static unsigned choose_group(struct generator *g, unsigned group[GROUP_MAX])
{
    const unsigned len = 2 + below(g, g->nodes < GROUP_MAX ? g->nodes - 1 : GROUP_MAX - 1);
    const unsigned first = below(g, g->nodes);
    for (unsigned i = 0; i < len; i++)
        group[i] = chance(g, 80) ? 1 + (first + i) % (g->nodes - 1) : any_node(g);
    return len;
}

static void add_write(struct generator *g, unsigned at_ms, unsigned node, unsigned space)
{
    const unsigned key = below(g, KEYS_MAX), bytes = PICK(g, 0, 10, 10, 100, 2000, 50000),
                   wait = PICK(g, 0, 0, 0, 2, 3);
    if (chance(g, 15))
        add(g, at_ms, "%u delete space=%u key=%u", node, space, key);
    else if (bytes == 10 && at_ms % 3 > 0)
        add(g, at_ms, "%u put-many space=%u keys=%u every=%u wait=%u", node, space,
            at_ms % (1U << KEYS_MAX) | 1U << key, at_ms % 7, wait);
    else if (bytes == 100)
        add(g, at_ms, "%u race space=%u key=%u", node, space, key);
    else
        add(g, at_ms, "%u put space=%u key=%u bytes=%u wait=%u ttl-s=%u", node, space, key, bytes, wait,
            chance(g, 5) ? 20U : 0U);
    add_moment(g, at_ms, node);
}

/* The owner is often offline while the writer writes, and revokes the writer just after its return. */
static void add_revocation(struct generator *g, unsigned at_ms, unsigned owner, unsigned writer, unsigned space)
{
    if (chance(g, 60)) {
        add(g, at_ms, "%u stop by=%s", owner, PICK_WORD(g, "signal", "crash", "suspend"));
        at_ms += delay(g, 10000);
        add_write(g, at_ms, writer, space);
        at_ms += 500 + delay(g, 20000);
        add(g, at_ms, "%u start", owner);
        at_ms += delay(g, 5000);
    }
    const char *erase = PICK_WORD(g, "no", "no", "no", "yes");
    add(g, at_ms, "%u revoke space=%u erase=%s force=%s", writer, space, erase, PICK_WORD(g, "no", "no", "yes"));
    add_moment(g, at_ms, owner);
}

/* All members stop and return at new addresses. */
static void add_exodus(struct generator *g, unsigned at_ms, const unsigned *group, unsigned len, unsigned space)
{
    for (unsigned i = 0; i < len; i++) {
        const unsigned back_ms = at_ms + 6000 + delay(g, 60000);
        add(g, at_ms, "%u stop by=%s", group[i], PICK_WORD(g, "signal", "crash", "suspend"));
        add(g, at_ms + 5000, "%u move site=%u", group[i], 1 + below(g, g->sites - 1));
        add(g, back_ms, "%u start", group[i]);
        add_write(g, back_ms + delay(g, 5000), group[i], space);
    }
}

/* Programs hold keys, write batches and vanish. */
static void add_program(struct generator *g, unsigned at_ms, unsigned node, unsigned space)
{
    const unsigned holder = below(g, HOLDERS_MAX), ttl_s = PICK(g, 2, 5, 15);
    const unsigned end_ms = at_ms + (chance(g, 50) ? 31000 : 0) + delay(g, 30000);
    if (chance(g, 40)) {
        add(g, at_ms, "%u batch space=%u client=%s", node, space, PICK_WORD(g, "waits", "waits", "vanishes"));
        if (chance(g, 30)) {
            add(g, at_ms + below(g, 8), "%u stop by=crash", node);
            add(g, at_ms + 10 + delay(g, 10000), "%u start", node);
        }
    } else {
        add(g, at_ms, "%u hold space=%u holder=%u ttl-s=%u from=%s", node, space, holder, ttl_s,
            PICK_WORD(g, "local", "remote", "proxy"));
        add(g, end_ms, "* vanish holder=%u by=%s", holder, PICK_WORD(g, "kill", "power", "power"));
    }
    add_moment(g, at_ms, node);
}

/* Members update the same keys, often at nearly the same time. These actions have a random stream of their own. */
static void add_updates(struct generator *g, const unsigned *group, unsigned len, unsigned joined_ms, unsigned space)
{
    const struct gn_rng outer = g->rng;
    gn_rng_init_test(&g->rng, g->plan->seed, 1 + space);
    for (unsigned rounds = PICK(g, 0, 3, 8, 20); rounds > 0 && len > 0; rounds--) {
        const unsigned at_ms = joined_ms + below(g, g->duration_ms / 2), key = below(g, 2), first = below(g, len);
        for (unsigned i = 0, count = 1 + below(g, 3); i < count; i++) {
            const unsigned own_ms = at_ms + delay(g, 1000);
            add(g, own_ms, "%u update space=%u key=%u batch=%s", group[(first + i) % len], space, key,
                PICK_WORD(g, "no", "no", "yes"));
        }
    }
    g->rng = outer;
}

/* Without a server, new members know only the owner in their tickets. They could never find each other if a restore
 * made the owner forget the space, so the owner's backups must contain it. */
static void note_creation(struct generator *g, unsigned at_ms, unsigned owner)
{
    if (g->has_no_server && at_ms + 500 > g->backup_min_ms[owner])
        g->backup_min_ms[owner] = at_ms + 500;
}

static void add_space(struct generator *g, unsigned space)
{
    unsigned group[GROUP_MAX] = {0}, joined_ms[GROUP_MAX] = {0};
    const unsigned len = choose_group(g, group), owner = group[0];
    const char *sealed = PICK_WORD(g, "no", "no", "yes");
    unsigned latest_ms = joined_ms[0] = g->start_ms[owner] + delay(g, 10000);
    add(g, latest_ms, "%u create space=%u sealed=%s public=%s", owner, space, sealed, PICK_WORD(g, "no", "no", "yes"));
    note_creation(g, latest_ms, owner);
    add(g, latest_ms + 20, "%u configure space=%u", owner, space);
    for (unsigned i = 1; i < len; i++) {
        joined_ms[i] = time_for(g, group[i], joined_ms[0] + 50);
        latest_ms = joined_ms[i] > latest_ms ? joined_ms[i] : latest_ms;
        add(g, joined_ms[i], "%u join space=%u right=%s", group[i], space,
            PICK_WORD(g, "write", "write", "write", "write", "read", "keep"));
        add_moment(g, joined_ms[i], group[i]);
        const unsigned default_ms = joined_ms[i] + 5 + delay(g, 5000);
        add(g, default_ms, "%u default space=%u by=%s", group[i], space, PICK_WORD(g, "put", "batch", "get", "list"));
    }
    for (unsigned programs = PICK(g, 0, 0, 1, 3); programs > 0; programs--) {
        const unsigned i = below(g, len);
        add_program(g, joined_ms[i] + 100 + delay(g, g->duration_ms / 2), group[i], space);
    }
    for (unsigned writes = 2 + below(g, 16); writes > 0; writes--) {
        const unsigned i = below(g, len);
        add_write(g, joined_ms[i] + delay(g, g->duration_ms), group[i], space);
    }
    add_updates(g, group, len, latest_ms, space);
    const unsigned other = group[1 + below(g, len - 1)], later_ms = latest_ms + 3000 + delay(g, g->duration_ms / 2);
    if (chance(g, 40))
        add_revocation(g, later_ms, owner, other, space);
    else if (chance(g, 30))
        add_exodus(g, later_ms, group, len, space);
    if (chance(g, 10)) {
        add(g, later_ms, "%u leave space=%u", other, space);
        add(g, later_ms + 100 + delay(g, 30000), "%u join space=%u", other, space);
    }
}

static void add_file(struct generator *g, unsigned file)
{
    unsigned group[GROUP_MAX] = {0};
    const unsigned len = choose_group(g, group), kib = PICK(g, 0, 3, 20, 70, 70, 300, 300, 1200, 3000);
    const unsigned shared_ms = time_for(g, group[0], 0);
    add(g, shared_ms, "%u share file=%u kib=%u kind=%s data=%s", group[0], file, kib,
        PICK_WORD(g, "file", "file", "folder", "upload"), g->plan->seed % 3 == 0 ? "mixed" : "random");
    for (unsigned i = 1; i < len && (i < 3 || kib < 1000); i++) {
        const unsigned at_ms = time_for(g, group[i], shared_ms + 400);
        add(g, at_ms, "%u fetch file=%u to=%s", group[i], file, PICK_WORD(g, "path", "path", "data-folder"));
        add_moment(g, at_ms + 300, group[i]);
        add_moment(g, at_ms + 300, group[0]);
        if (chance(g, 10))
            add(g, at_ms + delay(g, 30000), "%u fetch file=%u", group[i], file);
        if (chance(g, 30)) {
            const unsigned node = group[chance(g, 80) ? i : 0], manage_ms = at_ms + delay(g, 60000);
            add(g, manage_ms, "%u manage file=%u task=%s", node, file,
                PICK_WORD(g, "pin", "public", "verify", "read", "unshare", "cancel", "clean", "clean"));
        }
    }
}

static void add_topic(struct generator *g, unsigned topic)
{
    const unsigned share = PICK(g, 40, 70, 100);
    for (unsigned node = 0; node < g->nodes; node++)
        if (chance(g, share))
            add(g, time_for(g, node, 0), "%u subscribe topic=%u", node, topic);
    for (unsigned bursts = below(g, 8); bursts > 0; bursts--) {
        const unsigned node = any_node(g), at_ms = g->start_ms[node] + below(g, g->duration_ms);
        add(g, at_ms, "%u publish topic=%u messages=%u", node, topic, PICK(g, 1, 1, 3, 10));
        add_moment(g, at_ms, node);
    }
    if (chance(g, 20))
        add(g, g->duration_ms + 20000, "* report topic=%u messages=1", topic);
}

static void add_operator_action(struct generator *g)
{
    const unsigned node = any_node(g), peer = any_node(g), kind = below(g, 10);
    const unsigned at_ms = g->start_ms[node] + delay(g, g->duration_ms);
    if (kind < 4)
        add(g, at_ms, "%u store key=%u", node, below(g, 2));
    else if (kind < 8)
        add(g, at_ms, "%u contact peer=%u by=%s", node, peer,
            PICK_WORD(g, "connect", "connect", "ping", "find", "forget"));
    else if (kind < 9)
        add(g, at_ms, "%u inspect", node);
    else
        add(g, at_ms, "%u limit name=%s kb=300", node, PICK_WORD(g, "up", "down", "peer-up", "peer-down"));
    add_moment(g, at_ms, node);
}

/* ---- The synced folder ---- */

static void add_edit(struct generator *g, unsigned at_ms, unsigned node, unsigned path)
{
    const unsigned bytes = PICK(g, 0, 10, 10, 5000, 70000);
    const char *by = PICK_WORD(g, "rename", "overwrite");
    const bool is_shifted = g->plan->seed % 3 == 0 && bytes > 0; /* Only large files are searched for moved data. */
    add(g, at_ms, "%u edit path=%u bytes=%u by=%s mode=%s data=%s", node, path, is_shifted ? 130000 + bytes : bytes, by,
        PICK_WORD(g, "644", "644", "640", "600"), is_shifted ? "shifted" : "uniform");
}

static void add_change(struct generator *g, unsigned at_ms, unsigned node, unsigned path)
{
    const unsigned kind = below(g, 10);
    if (kind < 6)
        add_edit(g, at_ms, node, path);
    else if (kind < 7)
        add(g, at_ms, "%u remove path=%u", node, path);
    else if (kind < 8)
        add(g, at_ms, "%u rename path=%u to=%u", node, path, below(g, TREE_FILES));
    else
        add(g, at_ms, "%u chmod path=%u mode=%s", node, path, PICK_WORD(g, "600", "600", "640", "644"));
    if (chance(g, 50))
        add(g, at_ms + delay(g, 2000), "%u await", node);
    add_moment(g, at_ms, node);
}

enum folder_fault { FULL, FAILING, FAILING_CHMOD, UNWATCHED, OVERFLOW, PAUSE, POWER_CUT, CLOCK, FOLDER_FAULTS };

/* The fault surrounds a change at the time `at_ms`. */
static void add_folder_fault(struct generator *g, enum folder_fault fault, unsigned at_ms, unsigned node)
{
    const unsigned start_ms = at_ms - 1, cut_ms = at_ms + delay(g, 4000), end_ms = cut_ms + delay(g, 40000);
    const char *call = PICK_WORD(g, "read", "write", "create", "chmod", "rename", "remove", "sync");
    const char *error = PICK_WORD(g, "EIO", "EPERM", "ENOSPC");
    if (fault == FAILING)
        add(g, start_ms, "%u fail call=%s error=%s percent=%u", node, call, error, PICK(g, 30, 100));
    else if (fault == FAILING_CHMOD)
        add(g, start_ms, "%u fail call=chmod error=EPERM percent=100", node);
    else if (fault == UNWATCHED)
        add(g, 0, "%u disk state=unwatched", node);
    else if (fault == FULL || fault == OVERFLOW)
        add(g, start_ms, "%u disk state=%s", node, fault == FULL ? "full" : "overflow");
    else if (fault == PAUSE)
        add(g, start_ms, "%u folder task=pause", node);
    else if (fault == POWER_CUT)
        add(g, cut_ms, "%u stop by=power", node);
    else
        add(g, cut_ms, "%u clock %s", node,
            PICK_WORD(g, "ahead-s=100", "behind-s=3", "behind-s=100", "behind-s=86400"));
    if (fault == PAUSE)
        add(g, end_ms, "%u folder task=resume", node);
    else if (fault == POWER_CUT)
        add(g, end_ms, "%u start", node);
    else if (fault == CLOCK)
        add(g, end_ms, "%u clock", node);
    else if (fault != UNWATCHED)
        add(g, end_ms, "%u disk state=healthy", node);
}

/* A node reads a damaged file when a new member requests the file, or when its user checks the folder. */
static void add_damage(struct generator *g, unsigned at_ms, unsigned node)
{
    add(g, at_ms, "%u await", node);
    add(g, at_ms + 4000, "%u damage path=%u", node, below(g, 2));
    if (chance(g, 70))
        add(g, at_ms + 5000, "%u sync", any_node(g));
    else
        add(g, at_ms + 5000, "%u folder task=check", node);
}

static void add_remount(struct generator *g, unsigned at_ms, unsigned node)
{
    add(g, 0, "%u exfat umask=077", node);
    add(g, at_ms, "%u stop by=signal", node);
    add(g, at_ms + 5000, "%u exfat umask=022", node);
    add(g, at_ms + 5001, "%u start", node);
}

/* Most changes concern the first two paths, so that they conflict. */
static void add_folder(struct generator *g)
{
    unsigned group[GROUP_MAX] = {0};
    const unsigned chosen = choose_group(g, group), len = chosen < 4 ? chosen : 4;
    const enum folder_fault faults[] = {(enum folder_fault)below(g, FOLDER_FAULTS), POWER_CUT};
    const unsigned added_ms = g->start_ms[group[0]] + 1 + delay(g, 10000);
    const bool ignores = chance(g, 30);
    unsigned joined_ms = added_ms;
    note_creation(g, added_ms, group[0]);
    add_edit(g, added_ms - 1, group[0], 0);
    add_edit(g, added_ms - 1, group[0], 1);
    for (unsigned i = 0; i < len; i++) {
        const unsigned at_ms = i == 0 ? added_ms : time_for(g, group[i], added_ms + 400);
        joined_ms = at_ms > joined_ms ? at_ms : joined_ms;
        if (chance(g, 30))
            add_edit(g, at_ms - 1, group[i], below(g, TREE_FILES));
        if (ignores) {
            const unsigned ignored_ms = chance(g, 50) ? at_ms - 1 : at_ms + delay(g, g->duration_ms);
            add(g, ignored_ms, "%u ignore rules=%s", group[i],
                PICK_WORD(g, "shared", "shared", "shared", "local", "local-bom", "local-utf16"));
        }
        add(g, at_ms, "%u sync right=%s", group[i], chance(g, 15) ? "read" : "write");
        add_moment(g, at_ms, group[i]);
    }
    for (unsigned changes = 2 + below(g, 12); changes > 0; changes--) {
        const unsigned at_ms = joined_ms + 2 + below(g, g->duration_ms / 2), node = group[below(g, len)];
        const unsigned path = below(g, chance(g, 60) ? 2 : TREE_FILES), other = group[below(g, len)];
        add_change(g, at_ms, node, path);
        if (chance(g, 20))
            add_change(g, at_ms + delay(g, 2000), other, path);
        if (chance(g, 25))
            add_folder_fault(g, faults[chance(g, 15)], at_ms, other);
    }
    if (chance(g, 25))
        add_damage(g, joined_ms + 3000 + delay(g, g->duration_ms), group[0]);
    if (chance(g, 12))
        add_remount(g, joined_ms + 3000 + delay(g, g->duration_ms), group[len - 1]);
}

/* ---- Faults ---- */

enum fault { OUTAGE, LATE_UPLINK, MTU, LOSS, MOVE, RENUMBER, FAMILIES, RESTART, RESTORE, FAULTS };

static void add_fault(struct generator *g, enum fault fault, unsigned at_ms, unsigned node)
{
    if (fault == RESTORE && at_ms < g->backup_min_ms[node])
        at_ms = g->backup_min_ms[node];
    const unsigned site = g->site_of[node], end_ms = at_ms + 2 * delay(g, 60000);
    switch (fault) {
    case OUTAGE:
    case LATE_UPLINK:
        add(g, fault == OUTAGE ? at_ms : 0, "* uplink site=%u state=down", site);
        add(g, end_ms, "* uplink site=%u state=up", site);
        break;
    case MTU:
        add(g, at_ms, "* mtu site=%u bytes=%u", site, PICK(g, 1280, 1280, 1340, 1420));
        break;
    case LOSS:
        add(g, at_ms, "* loss site=%u percent=%u", site, PICK(g, 2, 10, 30));
        add(g, end_ms, "* loss site=%u percent=0", site);
        break;
    case MOVE:
        add(g, at_ms, "%u move site=%u", node, 1 + below(g, g->sites - 1));
        break;
    case RENUMBER:
        add(g, at_ms, "* renumber site=%u", site);
        if (site == 0)
            add(g, end_ms, "* dns");
        break;
    case FAMILIES:
        add(g, at_ms, "%u families ip=%s", node, PICK_WORD(g, "v4", "v6", "v6", "both"));
        break;
    case RESTART:
        add(g, at_ms, "%u stop by=%s", node, PICK_WORD(g, "signal", "crash", "crash", "suspend"));
        add(g, end_ms, "%u start", node);
        break;
    case RESTORE:
    case FAULTS:
        add(g, at_ms, "%u backup", node);
        add(g, end_ms, "%u restore", node);
        break;
    }
    add_moment(g, end_ms, node);
}

/* Some faults matter only to a running bulk transfer between two sites, which the ordinary workload rarely has. */
static void add_disturbed_transfer(struct generator *g)
{
    const unsigned source = any_node(g), receiver = any_node(g);
    const unsigned at_ms = 3000 + time_for(g, source, g->start_ms[receiver]);
    const enum fault fault = (enum fault)PICK(g, MTU, MTU, MTU, MOVE, RENUMBER, OUTAGE, LOSS, RESTART);
    const unsigned node = chance(g, 50) ? source : receiver;
    if (g->site_of[source] == g->site_of[receiver])
        return;
    add(g, at_ms, "* site site=%u nat=port delay-ms=10 kbit=2000 nat-timeout-s=120", g->site_of[receiver]);
    add(g, at_ms, "%u share file=%u kib=1500", source, DISTURBED_FILE);
    add(g, at_ms + 500, "%u fetch file=%u", receiver, DISTURBED_FILE);
    add_fault(g, fault, at_ms + 2500 + below(g, 4000), node);
}

/* A stream must survive only a fault that is alone, so the fault often follows the other actions after a pause. */
/* Up to three nodes fetch a file or a folder, and then its next version, in which data has moved. */
static void add_next_version(struct generator *g)
{
    unsigned group[GROUP_MAX] = {0};
    const unsigned len = choose_group(g, group), shared_ms = time_for(g, group[0], 0);
    const bool is_sparse = chance(g, 25);
    const unsigned kib = is_sparse ? PICK(g, 2500, 2500, 9000) : PICK(g, 100, 300, 300, 1200, 1200, 4400);
    const char *data = is_sparse ? "sparse" : PICK_WORD(g, "random", "text", "mixed", "mixed");
    const unsigned next_ms = shared_ms + 5000 + below(g, 30000);
    add(g, shared_ms, "%u share file=%u kib=%u kind=%s data=%s", group[0], BASE_FILE, kib,
        PICK_WORD(g, "file", "folder"), data);
    add(g, next_ms, "%u share-next file=%u base=%u shift=%u", group[0], NEXT_FILE, BASE_FILE,
        PICK(g, 1, 100, 16384, 20001));
    for (unsigned i = 1; i < len && i < (kib < 2000 ? 4U : 2U); i++) {
        const unsigned at_ms = next_ms + 400 + delay(g, 3000);
        add(g, shared_ms + 400 + delay(g, 4000), "%u fetch file=%u", group[i], BASE_FILE);
        add(g, at_ms, "%u fetch file=%u to=%s", group[i], NEXT_FILE, PICK_WORD(g, "path", "base"));
        if (chance(g, 30)) {
            const enum fault fault = (enum fault)PICK(g, OUTAGE, LOSS, RESTART, RESTART);
            const unsigned node = group[chance(g, 70) ? i : 0];
            add_fault(g, fault, at_ms + delay(g, 2000), node);
        }
    }
}

static void add_stream(struct generator *g)
{
    const unsigned caller = any_node(g), service = any_node(g), node = chance(g, 50) ? caller : service;
    const bool is_late = chance(g, 60);
    const unsigned last_ms = g->plan->actions[g->plan->len - 1].at_ms;
    const unsigned at_ms = is_late ? last_ms + 25000 : 1000 + time_for(g, caller, g->start_ms[service]);
    const unsigned kib = PICK(g, 0, 1, 30, 30, 300), back_kib = PICK(g, 0, 1, 30, 30, 300);
    const unsigned seconds = is_late ? 40 : PICK(g, 0, 0, 5, 40), fault_ms = at_ms + 5100 + delay(g, 20000);
    add(g, at_ms, "%u stream peer=%u kib=%u back-kib=%u seconds=%u reader=%s", caller, service, kib, back_kib, seconds,
        PICK_WORD(g, "fast", "fast", "slow"));
    if (seconds > 5 && chance(g, 35)) {
        const unsigned site = g->site_of[chance(g, 80) ? node : SEED_NODE];
        add(g, fault_ms, "* uplink site=%u state=down", site);
        add(g, fault_ms + PICK(g, 3000, 10000, 16000, 19800), "* uplink site=%u state=up", site);
    } else if (seconds > 5) {
        add_fault(g, (enum fault)PICK(g, MOVE, MOVE, MOVE, RENUMBER, RENUMBER, FAMILIES, MTU, RESTART), fault_ms, node);
    }
}

static void add_faults(struct generator *g)
{
    enum fault enabled[4];
    const unsigned kinds = 1 + below(g, GN_ARRAY_LEN(enabled));
    for (unsigned i = 0; i < GN_ARRAY_LEN(enabled); i++)
        enabled[i] = (enum fault)below(g, FAULTS);
    for (unsigned count = 1 + below(g, 6 + g->nodes / 2); count > 0; count--) {
        struct moment m = g->moments[below(g, g->moments_len)];
        if (chance(g, 30)) {
            m.node = any_node(g);
            m.at_ms = below(g, g->duration_ms);
        }
        m.at_ms += delay(g, 8000);
        add_fault(g, enabled[below(g, kinds)], m.at_ms, m.node);
    }
}

/* ---- Swarms ---- */

static void add_split(struct generator *g, unsigned at_ms)
{
    const unsigned owner = any_node(g), keys = PICK(g, 20, 40), end_ms = at_ms + 2000 + PICK(g, 20000, 30000, 60000);
    add(g, at_ms, "%u revise keys=%u", owner, keys);
    add(g, at_ms + 2000, "* split before-site=%u", 2 + below(g, g->nodes - 3));
    add(g, at_ms + 2001, "%u revise keys=%u deletions=%u", owner, keys, keys / 4);
    add(g, end_ms, "* split before-site=0");
    add(g, end_ms, "%u reread", owner);
}

/* Nodes 1 and 2 write and read. The crashed nodes are still in their routing tables. */
static void add_burst(struct generator *g, unsigned at_ms)
{
    const unsigned share = PICK(g, 40, 70, 90), records = PICK(g, 150, 300);
    for (unsigned node = 3; node < g->nodes; node++)
        if (chance(g, share))
            add(g, at_ms, "%u stop by=crash", node);
    add(g, at_ms, "1 burst reader=2 records=%u parallel=120 stop=%s", records, PICK_WORD(g, "yes", "yes", "no"));
}

/* A swarm consists of public nodes, each at its own site. It is expensive, so it has only one workload. */
static void add_swarm(struct generator *g)
{
    const unsigned kind = below(g, 3);
    add(g, 0, "* network kind=%s", PICK_WORD(g, "open", "key"));
    for (unsigned node = 0; node < g->nodes; node++) {
        add(g, 0, "* site site=%u nat=none delay-ms=%u kbit=100000", node, PICK(g, 2, 5, 10, 20, 40));
        add(g, node == SEED_NODE ? 1 : 2 + below(g, 2000), "%u start", node);
    }
    if (kind == 0 && g->nodes > 3) {
        add_split(g, 20000);
    } else if (kind == 1) {
        add_burst(g, 33000);
    } else {
        for (unsigned count = PICK(g, 1, 1, 2); count > 0; count--)
            add(g, 20000, "%u subscribe topic=0", any_node(g));
        add(g, 30000, "* report topic=0 messages=%u", PICK(g, 1, 1, 3));
    }
}

/* ---- Mainline ---- */

/* The shares have a random stream of their own, so that they do not influence the rest of the plan. */
static void add_mainline_programs(struct generator *g)
{
    const struct gn_rng rest = g->rng;
    gn_rng_init_test(&g->rng, g->plan->seed, 6881);
    const unsigned utorrent = PICK(g, 0, 35, 70), transmission = PICK(g, 0, 10, 20), crawlers = PICK(g, 0, 3, 10);
    const unsigned churn = PICK(g, 0, 10, 20), busy = PICK(g, 0, 2, 5);
    add(g, 0, "* programs utorrent=%u transmission=%u crawlers=%u churn=%u busy=%u", utorrent, transmission, crawlers,
        churn, busy);
    g->rng = rest;
}

/* The keys of a day are in use from 15 minutes before that day until 15 minutes after it. Returns true if the homes
 * have no bootstrap node. */
static bool add_mainline(struct generator *g)
{
    const char *server = PICK_WORD(g, "none", "none", "none", "none", "none", "volunteer", "volunteer", "bootstrap");
    const unsigned dead = PICK(g, 0, 20, 40, 40), old = PICK(g, 0, 15), lying = PICK(g, 0, 5, 10);
    const unsigned change_s = PICK(g, 43200, 43200, 43200, 86400 - 900, 86400, 900);
    const unsigned start_s = change_s - 1 - below(g, g->duration_ms / 1000 + 30);
    add_mainline_programs(g);
    add(g, 0, "* mainline server=%s dead=%u old=%u lying=%u common-ip=%s time-of-day-s=%u", server, dead, old, lying,
        chance(g, 10) ? "v6" : "v4", start_s);
    g->has_no_server = strcmp(server, "none") == 0;
    return strcmp(server, "bootstrap") != 0;
}

/* Two homes share a space. After the other actions, each of a few faults is followed by a write that must arrive. */
static void add_meetings(struct generator *g)
{
    const unsigned space = SPACES_MAX - 1, a = 1 + below(g, g->nodes - 1), b = 1 + a % (g->nodes - 1);
    unsigned at_ms = g->plan->actions[g->plan->len - 1].at_ms + 1000;
    add(g, at_ms, "%u create space=%u", a, space);
    add(g, at_ms + 1000, "%u join space=%u", b, space);
    add(g, at_ms + 2000, "%u meet peer=%u space=%u", a, b, space);
    for (unsigned count = 1 + below(g, 2); count > 0; count--) {
        const unsigned affected = 1 + below(g, 3), writer = chance(g, 50) ? a : b;
        const enum fault fault = (enum fault)PICK(g, RENUMBER, RENUMBER, MOVE, RESTART, RESTART, OUTAGE);
        at_ms += 20000 + below(g, 50000);
        for (unsigned i = 0; i < 2; i++)
            if (affected >> i & 1U)
                add_fault(g, fault, at_ms, i ? b : a);
        at_ms = g->plan->actions[g->plan->len - 1].at_ms + 100;
        add(g, at_ms, "%u meet peer=%u space=%u", writer, a + b - writer, space);
    }
}

/* ---- Key rotations ---- */

/* One or two nodes confirm their plans at almost the same time, and the faults follow within a few round trips. */
static void add_rotation(struct generator *g, unsigned at_ms)
{
    const unsigned confirm_ms = at_ms + 12000;
    for (unsigned node = 0; node < g->nodes; node++)
        if (chance(g, 95))
            add(g, at_ms, "%u introduce", node);
    for (unsigned count = PICK(g, 1, 1, 2); count > 0; count--) {
        const unsigned sender = any_node(g), without = 1 + below(g, g->nodes - 1);
        add(g, at_ms + 1000, "%u plan-rotation without=%u", sender, without);
        add(g, confirm_ms + delay(g, 300), "%u rotate", sender);
    }
    for (unsigned count = below(g, 4); count > 0; count--) {
        const enum fault fault = (enum fault)PICK(g, RESTART, RESTART, RESTART, OUTAGE, LOSS, MOVE, RENUMBER, RESTORE);
        const unsigned fault_ms = confirm_ms + (chance(g, 70) ? below(g, 400) : delay(g, 3000));
        add_fault(g, fault, fault_ms, any_node(g));
    }
}

void generate_rotation_plan(struct plan *out, uint64_t seed, unsigned nodes)
{
    struct generator generator = {.plan = out, .duration_ms = 60000, .needs_key = true}, *g = &generator;
    out->seed = seed;
    out->len = 0;
    gn_rng_init_test(&g->rng, seed, 1);
    g->nodes = nodes > 0 ? nodes : 3 + below(g, 4);
    if (chance(g, 25))
        add_mainline(g);
    add_topology(g);
    add_rotation(g, 30000);
    if (chance(g, 50))
        add_rotation(g, 50000 + below(g, 30000));
}

/* ---- Rekeys ---- */

static void add_contributions(struct generator *g, unsigned count, unsigned from_ms, unsigned span_ms)
{
    for (; count > 0; count--) {
        const unsigned at_ms = from_ms + below(g, span_ms), node = 1 + below(g, g->nodes - 1);
        add(g, at_ms, "%u contribute contested=%u", node, PICK(g, 0, 0, 1, 2));
    }
}

/* The faults begin shortly before the rekey, so that some members learn of it much later than others. */
static void add_rekey_faults(struct generator *g, unsigned at_ms)
{
    if (chance(g, 50)) {
        const unsigned split_ms = at_ms - below(g, 5000), site = 1 + below(g, g->sites - 2);
        add(g, split_ms, "* split before-site=%u", site);
        add(g, split_ms + 5000 + below(g, 40000), "* split before-site=0");
    }
    for (unsigned count = below(g, 4); count > 0; count--) {
        const enum fault fault = (enum fault)PICK(g, RESTART, RESTART, OUTAGE, LOSS, MOVE, RESTORE, RESTORE);
        const unsigned fault_ms = at_ms - 3000 + below(g, 8000);
        add_fault(g, fault, fault_ms, 1 + below(g, g->nodes - 1));
    }
    if (chance(g, 50)) {
        const unsigned node = 1 + below(g, g->nodes - 1);
        add(g, at_ms + (node == 1 ? 5000 : 0) - below(g, 4000), "%u stop by=crash", node);
        add(g, at_ms + 20000 + below(g, 60000), "%u start", node);
    }
}

static void add_member_changes(struct generator *g, unsigned at_ms, unsigned lost)
{
    for (unsigned count = below(g, 3); count > 0; count--) {
        const unsigned node = chance(g, 70) ? 1 : 1 + below(g, g->nodes - 1);
        const unsigned member = chance(g, 60) ? lost : 1 + below(g, g->nodes - 1);
        add(g, at_ms - 5000 + below(g, 15000), "%u forget member=%u", node, member);
    }
    for (unsigned count = below(g, 3); count > 0; count--) {
        const unsigned issuer = 1 + below(g, g->nodes - 1);
        add(g, at_ms + 3000 + below(g, 20000), "%u reinvite by=%u", lost, issuer);
    }
}

static void add_rekeyed_space(struct generator *g)
{
    add(g, 21000, "1 found sealed=%s", PICK_WORD(g, "no", "yes"));
    for (unsigned node = 2; node < g->nodes - 1; node++) {
        const char *role = node == 2 ? "writer" : PICK_WORD(g, "writer", "writer", "reader", "sharer");
        add(g, 21000 + 500 * node, "%u enrol as=%s like=2", node, role);
    }
    add_contributions(g, 8, 25000, 15000);
    const bool has_substitute = chance(g, 40); /* The last node then replaces node 2, and is not a thief. */
    if (has_substitute) {
        add(g, 30000 + below(g, 10000), "2 backup");
        add(g, 40000, "%u backup", g->nodes - 1);
        add(g, 54000 + below(g, 20000), "%u substitute for=2", g->nodes - 1);
    }
    for (unsigned i = 0, count = PICK(g, 1, 1, 2, 3), at_ms = 45000; i < count; i++, at_ms += 10000 + below(g, 30000)) {
        const unsigned lost = i == 0 ? 2 : 2 + below(g, g->nodes - 2 - has_substitute);
        add(g, at_ms, "* rekey without=%u", lost);
        add_member_changes(g, at_ms, lost);
        if (!has_substitute)
            add(g, at_ms - 5000 + below(g, 20000), "%u enrol as=thief like=%u", g->nodes - 1, lost);
        add_contributions(g, 20, at_ms - 5000, 30000);
        add_rekey_faults(g, at_ms);
    }
}

/* A local edit of the `reader` would suspend the comparison of its tree. */
static void add_team_changes(struct generator *g, unsigned count, unsigned from_ms, unsigned span_ms, unsigned reader)
{
    for (; count > 0; count--) {
        const unsigned at_ms = from_ms + below(g, span_ms), node = 1 + below(g, g->nodes - 1);
        if (node == reader)
            continue;
        add(g, at_ms, "* review");
        if (chance(g, 40))
            add(g, at_ms, "%u draft", node);
        else
            add_change(g, at_ms, node, below(g, chance(g, 60) ? 2 : TREE_FILES));
    }
}

/* A restore pauses the folder. Its user resumes it while the removed devices are still running. */
static void add_resumptions(struct generator *g)
{
    for (size_t i = 0; i < g->plan->len; i++) {
        const struct action a = g->plan->actions[i];
        if (strcmp(a.verb->name, "restore") == 0 && chance(g, 70))
            add(g, a.at_ms + 1100 + delay(g, 10000), "%u folder task=resume", a.args[0]);
    }
}

static void add_rekeyed_folder(struct generator *g)
{
    const unsigned reader = chance(g, 30) ? 3 + below(g, g->nodes - 4) : 0;
    add_edit(g, 20999, 1, 0);
    add(g, 21000, "1 sync");
    for (unsigned node = 2; node < g->nodes - 1; node++) {
        if (node != 2 && node != reader && chance(g, 25))
            add(g, 21000 + 500 * node, "%u copy-ticket like=2 as=sharer", node);
        else
            add(g, 21000 + 500 * node, "%u sync right=%s", node, node == reader ? "read" : "write");
    }
    add_team_changes(g, 6, 25000, 15000, reader);
    for (unsigned i = 0, count = PICK(g, 1, 1, 2, 3), at_ms = 45000; i < count; i++, at_ms += 10000 + below(g, 30000)) {
        const unsigned lost = i == 0 ? 2 : 2 + below(g, g->nodes - 2);
        add(g, at_ms, "* rekey-folder without=%u", lost);
        add(g, at_ms - 5000 + below(g, 20000), "%u copy-ticket like=%u as=thief", g->nodes - 1, lost);
        add_team_changes(g, 4, at_ms - 1500, 2000, reader);
        add_team_changes(g, 12, at_ms - 5000, 30000, reader);
        add_rekey_faults(g, at_ms);
    }
    add_resumptions(g);
}

/* Node 1 is the owner, and the last node is a thief's new id. Even seeds have a folder, and odd seeds have a space. */
void generate_rekey_plan(struct plan *out, uint64_t seed, unsigned nodes)
{
    struct generator generator = {.plan = out, .duration_ms = 60000}, *g = &generator;
    out->seed = seed;
    out->len = 0;
    gn_rng_init_test(&g->rng, seed, 1);
    g->nodes = nodes >= 5 ? nodes : 5 + below(g, 3);
    add_topology(g);
    if (seed % 2 == 0)
        add_rekeyed_folder(g);
    else
        add_rekeyed_space(g);
}

/* ---- Histories of keys ---- */

static void add_key_updates(struct generator *g, unsigned count, unsigned from_ms, unsigned span_ms)
{
    for (; count > 0; count--) {
        const unsigned at_ms = from_ms + below(g, span_ms), node = 1 + below(g, g->nodes - 1), key = below(g, 4);
        add(g, at_ms, "%u update key=%u batch=%s task=%s", node, key, at_ms % 3 ? "no" : "yes",
            PICK_WORD(g, "put", "put", "delete"));
        add(g, at_ms + 1000, "%u update key=%u task=read", 1 + below(g, g->nodes - 1), key);
    }
}

typedef void add_updates_fn(struct generator *g, unsigned count, unsigned from_ms, unsigned span_ms);

static void add_file_updates(struct generator *g, unsigned count, unsigned from_ms, unsigned span_ms)
{
    add_team_changes(g, count, from_ms, span_ms, 0);
    for (count /= 3; count > 0; count--) {
        const unsigned at_ms = from_ms + below(g, span_ms);
        add(g, at_ms, "%u discard", 1 + below(g, g->nodes - 1));
    }
}

/* The clock is wrong at boot, or is set while the node runs. The following nodes may have the same error. */
static void add_wrong_clock(struct generator *g, unsigned at_ms, unsigned first)
{
    const char *direction = chance(g, 40) ? "ahead" : "behind";
    const unsigned error_s = PICK(g, 1200, 1200, 7200, 60 * 86400), count = PICK(g, 1, 1, 2, g->nodes);
    for (unsigned i = 0; i < 2; i++, at_ms += 5000 + below(g, 20000)) {
        const bool reboots = chance(g, 50);
        for (unsigned k = 0; k < count; k++) {
            const unsigned node = (first + k) % g->nodes;
            if (reboots)
                add(g, at_ms, "%u stop by=crash", node);
            add(g, at_ms + 1, "%u clock %s-s=%u", node, direction, i == 0 ? error_s : 0);
            add(g, at_ms + 2, "%u start", node);
        }
    }
}

/* For 40 days, some members stop or the network is split. The other members sync every ten days, or are away too.
 * Stopped members may first be away for a year, so that no tombstones are kept for them. */
static void add_absence(struct generator *g, unsigned at_ms, add_updates_fn *add_writes)
{
    const unsigned steps = PICK(g, 1, 4, 4);
    const unsigned stopped = PICK(g, 0, 1, 1, 2);
    const unsigned more_days = stopped > 0 && chance(g, 50) ? 360 : 0;
    if (stopped == 0) {
        add(g, at_ms, "* split before-site=%u", g->nodes > 4 ? 3U : 2U);
        add(g, at_ms + 20000 * steps + 90000, "* split before-site=0");
    }
    for (unsigned count = stopped; count > 0; count--) {
        const unsigned node = 1 + below(g, g->nodes - 1);
        if (chance(g, 50))
            add(g, at_ms, "* uplink site=%u state=down", g->site_of[node]);
        add(g, at_ms + 5000, "%u stop by=%s", node, PICK_WORD(g, "signal", "crash"));
        add(g, at_ms + 10000, "* uplink site=%u state=up", g->site_of[node]);
        const unsigned back_ms = at_ms + 20000 * steps + 15000 + below(g, 120000);
        if (chance(g, 25)) { /* The machine has no battery for its clock. */
            add(g, back_ms - 1, "%u clock behind-s=%u", node, (40 + more_days) * 86400);
            add(g, back_ms + delay(g, 60000), "%u clock", node);
        }
        add(g, back_ms, "%u start", node);
    }
    add_writes(g, 12, at_ms, 15000);
    for (unsigned i = 1; i <= steps; i++)
        add(g, at_ms + 10000 + 20000 * i, "* skip days=%u", 40 / steps + (i == 1 ? more_days : 0));
    add_writes(g, PICK(g, 0, 0, 4), at_ms + 30000, 200000);
}

static void add_folder_history(struct generator *g)
{
    enum { ABSENCE, CLOCKS, LEAVING, DAMAGE, KINDS };
    const unsigned kind = below(g, KINDS);
    for (unsigned node = 0; node < g->nodes; node++) {
        g->site_of[node] = node;
        add(g, 1 + 100 * node, "%u start", node);
        if (node > 0)
            add(g, node == 1 ? 6000 : 7000, "%u sync", node);
    }
    add_file_updates(g, 20, 10000, 50000);
    if (kind == ABSENCE)
        add_absence(g, 60000, add_file_updates);
    for (unsigned count = kind == ABSENCE ? 0 : 1 + below(g, 3); count > 0; count--) {
        const unsigned at_ms = 12000 + below(g, 35000), node = 1 + below(g, g->nodes - 1);
        if (chance(g, 30))
            add_fault(g, OUTAGE, at_ms - 3000, node);
        if (kind == CLOCKS) {
            add_wrong_clock(g, at_ms, node);
        } else if (kind == DAMAGE) {
            add(g, at_ms, "%u flip-index bits=%u", node, PICK(g, 1, 4, 16));
        } else {
            add(g, at_ms, "%u membership task=leave", node);
            add(g, at_ms + 100 + delay(g, 30000), "%u membership task=rejoin", node);
        }
    }
}

void generate_history_plan(struct plan *out, uint64_t seed, unsigned nodes)
{
    struct generator generator = {.plan = out, .duration_ms = 60000}, *g = &generator;
    out->seed = seed;
    out->len = 0;
    gn_rng_init_test(&g->rng, seed, 3);
    g->nodes = nodes > 0 ? nodes : 3 + below(g, 3);
    if (seed % 4 == 0) {
        add_folder_history(g);
        return;
    }
    for (unsigned node = 0; node < g->nodes; node++) {
        g->site_of[node] = node;
        add(g, 1 + 100 * node, "%u start", node);
        if (node > 1)
            add(g, 7000, "%u join right=%s", node, node > 2 && chance(g, 25) ? "read" : "write");
    }
    add(g, 6000, "1 create sealed=%s", PICK_WORD(g, "no", "no", "yes"));
    add_key_updates(g, PICK(g, 10, 30, 60), 10000, 50000);
    if (chance(g, 40)) {
        add_absence(g, 60000, add_key_updates);
        return;
    }
    for (unsigned count = 2 + below(g, 5); count > 0; count--) {
        const unsigned at_ms = 12000 + below(g, 35000), node = 1 + below(g, g->nodes - 1);
        if (chance(g, 35)) {
            add_wrong_clock(g, at_ms, node);
        } else if (chance(g, 15)) {
            add(g, at_ms, "%u leave", node);
            add(g, at_ms + 4000 + delay(g, 20000), "%u join", node);
        } else {
            add_fault(g, (enum fault)PICK(g, OUTAGE, OUTAGE, RESTART, RESTORE), at_ms, node);
        }
    }
    if (chance(g, 40)) {
        add(g, 15000, "* split before-site=2");
        add(g, 15000 + below(g, 20000), "2 revoke force=yes");
        add(g, 30000 + below(g, 40000), "* split before-site=0");
    }
}

/* ---- Queues ---- */

/* The last node is away for a while, or returns to a backup that has live jobs. */
void generate_disk_plan(struct plan *out, uint64_t seed, unsigned nodes)
{
    struct generator generator = {.plan = out}, *g = &generator;
    out->seed = seed;
    out->len = 0;
    gn_rng_init_test(&g->rng, seed, 9);
    g->nodes = nodes > 3 ? nodes : 3;
    for (unsigned node = 0; node < g->nodes; node++)
        add(g, 1 + 100 * node, "%u start", node);
    add(g, 6000, "1 create sealed=no");
    add(g, 7000, "2 join right=write");
    add(g, 8000, "1 put"); /* The first entry raises the format of the store, which blocks. */
    for (unsigned node = 1; node <= 2; node++) {
        const unsigned sync_ms = PICK(g, 1, 10, 100, 500);
        add(g, 15000, "%u slow-disk sync-ms=%u queue-ms=%u", node, sync_ms, PICK(g, 5, 50, 300));
    }
    for (unsigned round = 0, at_ms = 16000; round < 4; round++, at_ms += PICK(g, 100, 3000, 15000)) {
        const char *fault = round == 0 ? "none" : PICK_WORD(g, "cut", "failure", "failure", "both");
        add(g, at_ms, "* contend writes=%u fault=%s", 12 + below(g, 30), fault);
    }
}

/* The backup of `node` has tokens whose expiry is shortened later. The other stores need room before the restore. */
static void add_expiry_before_restore(struct generator *g, unsigned at_ms, unsigned node)
{
    add(g, at_ms, "* tokens");
    add(g, at_ms, "%u backup", node);
    add(g, at_ms, "* tokens ttl-s=%u", PICK(g, 1, 60, 60));
    if (chance(g, 75))
        add(g, at_ms, "%u stop by=crash", node);
    add(g, at_ms, "* jobs count=600 bytes=40");
    add(g, at_ms, "%u restore", node);
}

void generate_queue_plan(struct plan *out, uint64_t seed, unsigned nodes)
{
    struct generator generator = {.plan = out}, *g = &generator;
    out->seed = seed;
    out->len = 0;
    gn_rng_init_test(&g->rng, seed, 4);
    g->nodes = nodes > 4 ? nodes : 4;
    const unsigned last = g->nodes - 1, owner = 1 + below(g, last), small = 1 + below(g, last);
    const unsigned leaves = below(g, 4), returns = leaves + below(g, 3);
    const bool restores = chance(g, 40);
    for (unsigned node = 0; node < g->nodes; node++) {
        add(g, 0, "%u spaces-max mib=%u", node, node == small ? 4U : PICK(g, 4, 4, 6, 4096));
        add(g, 0, "%u clock ahead-s=%u", node, PICK(g, 0, 0, 0, 20));
        add(g, 1 + 100 * node, "%u start", node);
        if (node > 0 && node != owner)
            add(g, 7000, "%u join right=%s", node, node > 2 && chance(g, 30) ? "read" : "write");
    }
    add(g, 6000, "%u create sealed=%s", owner, PICK_WORD(g, "no", "no", "yes"));
    add(g, 10000, "* ballast count=52");
    for (unsigned step = 0, at_ms = 15000; step < 5; step++, at_ms += 20000) {
        add(g, at_ms, "* jobs %s",
            step == returns ? "count=1000 bytes=40"
            : chance(g, 80) ? "count=100 bytes=40"
                            : "count=20 bytes=60000");
        if (step == leaves || chance(g, 10))
            add(g, at_ms, "* backlog %s", chance(g, 30) ? "count=20 bytes=60000" : "count=10 bytes=40");
        if (step == leaves)
            add(g, at_ms, "%u %s", last, restores ? "backup" : "stop by=crash");
        add(g, at_ms, "* jobs count=1");
        if (step == returns)
            add(g, at_ms, "%u %s", last, restores ? "restore" : "start");
        if (step < 4)
            add(g, at_ms + 15000, "* skip days=10");
    }
    if (restores)
        add_expiry_before_restore(g, 115000, last);
}

/* ---- Data centres ---- */

static unsigned fleet_size(struct generator *g)
{
    return 20 + below(g, MACHINES_MAX - 20 + 1);
}

/* Returns the approximate duration of the change. */
static unsigned add_fleet_change(struct generator *g, unsigned at_ms)
{
    enum { SEED, PODS, SCALE, ROLLOUT, REINSTALL, SHRINK };
    const unsigned kind = PICK(g, SEED, SEED, PODS, SCALE, SCALE, ROLLOUT, REINSTALL, SHRINK);
    if (kind == REINSTALL) {
        add(g, at_ms, "* reinstall group=%u", 1 + below(g, 5));
        return g->nodes * 1000;
    }
    if (kind == SHRINK) {
        add(g, at_ms, "* scale pods=%u", 2 + below(g, 8));
        add(g, at_ms, "* audit");
    }
    if (kind == ROLLOUT) {
        const unsigned pause_s = PICK(g, 0, 1, 3);
        add(g, at_ms, "* rollout pause-s=%u", pause_s);
        return g->nodes * (pause_s + 1) * 1000;
    }
    if (kind == SEED)
        add(g, at_ms, "%u replace volume=%s", SEED_NODE, PICK_WORD(g, "empty", "reinstalled"));
    for (unsigned count = kind == PODS ? 1 + below(g, 6) : 0; count > 0; count--) {
        const unsigned node = below(g, g->nodes);
        add(g, at_ms, "%u replace volume=%s", node, PICK_WORD(g, "kept", "empty"));
    }
    if (kind == SCALE || kind == SHRINK || chance(g, 40)) {
        g->nodes = fleet_size(g);
        add(g, at_ms, "* scale pods=%u", g->nodes);
    }
    return 0;
}

void generate_fleet_plan(struct plan *out, uint64_t seed, unsigned nodes)
{
    struct generator generator = {.plan = out}, *g = &generator;
    out->seed = seed;
    out->len = 0;
    gn_rng_init_test(&g->rng, seed, 2);
    g->nodes = nodes > 0 ? nodes : fleet_size(g);
    const char *prefix = PICK_WORD(g, "private", "private", "public", "v6");
    const unsigned subnets = PICK(g, 1, 1, 2, 2, 3);
    add(g, 0, "* network kind=%s", PICK_WORD(g, "key", "key", "open"));
    add(g, 0, "* datacentre prefix=%s subnets=%u name=%s", prefix, subnets,
        PICK_WORD(g, "first", "all", "balancer", "partial"));
    add(g, 1, "* scale pods=%u", g->nodes);
    add(g, 1, "* audit");
    for (unsigned count = 1 + below(g, 3), at_ms = 0; count > 0; count--) {
        at_ms += PICK(g, 15000, 30000, 90000);
        const unsigned duration_ms = add_fleet_change(g, at_ms);
        add(g, at_ms, "* audit");
        at_ms += duration_ms;
        if (count == 1 && chance(g, 30))
            add(g, at_ms + 1, "* depart pods=%u", g->nodes * 2 / 3);
    }
}

/* ---- Plans ---- */

static void add_services(struct generator *g)
{
    for (unsigned i = 0, count = PICK(g, 0, 1, 1, 1, 2); i < count; i++)
        add_space(g, i);
    for (unsigned i = 0, count = PICK(g, 0, 0, 1, 1, 2); i < count; i++)
        add_file(g, i);
    for (unsigned i = 0, count = PICK(g, 0, 0, 0, 1, 1, 2); i < count; i++)
        add_topic(g, i);
}

/* A node's files are damaged, or the node leaves a space and returns, shortly after some of its writes. */
static void add_losses(struct generator *g)
{
    const bool leaves = chance(g, 30);
    for (size_t i = g->plan->len, left = 4; i-- > 0 && left > 0;) {
        const struct action a = g->plan->actions[i];
        const bool is_put = strcmp(a.verb->name, "put") == 0 || strcmp(a.verb->name, "put-many") == 0;
        if ((!is_put && strcmp(a.verb->name, "edit") != 0) || !chance(g, 25))
            continue;
        const unsigned at_ms = a.at_ms + delay(g, 20000), bits = PICK(g, 1, 4, 16);
        left--;
        if (leaves && is_put) {
            add(g, at_ms, "%u leave space=%u", a.args[0], a.args[1]);
            add(g, at_ms + 100 + delay(g, 30000), "%u join space=%u", a.args[0], a.args[1]);
        } else {
            add(g, at_ms, "%u flip file=%s bits=%u", a.args[0], PICK_WORD(g, "database", "database", "log"), bits);
        }
    }
}

/* The members of a space may then purge its deletions during the faults. */
static void add_small_stores(struct generator *g)
{
    for (unsigned node = 0; node < g->nodes; node++)
        add(g, 0, "%u spaces-max mib=%u", node, PICK(g, 4, 4, 8, 4096));
    for (size_t i = g->plan->len; i-- > 0;) {
        const struct action a = g->plan->actions[i];
        if (strcmp(a.verb->name, "put") == 0 && chance(g, 30)) {
            add(g, a.at_ms, "%u clutter space=%u", a.args[0], a.args[1]);
            return;
        }
    }
}

static void generate_any_plan(struct plan *out, uint64_t seed, unsigned nodes, bool always_meets)
{
    struct generator generator = {.plan = out}, *g = &generator;
    out->seed = seed;
    out->len = 0;
    gn_rng_init_test(&g->rng, seed, 0);
    const unsigned size = always_meets ? 20 : below(g, 200); /* 20 selects 3 to 6 nodes with Mainline. */
    const bool is_swarm = size >= 196;
    g->nodes = is_swarm ? 10 + below(g, 11) : 3 + below(g, size == 0 ? MACHINES_MAX - 2 : size < 12 ? 12 : 4);
    g->nodes = nodes > 0 ? nodes : g->nodes;
    if (is_swarm) {
        add_swarm(g);
        return;
    }
    g->duration_ms = PICK(g, 20000, 60000, 60000, 120000);
    const bool needs_mainline = g->nodes <= 6 && size % 10 < 3 && add_mainline(g);
    add_topology(g);
    if (chance(g, 25)) /* A synced folder is expensive, so it replaces the other services. */
        add_folder(g);
    else
        add_services(g);
    for (unsigned count = PICK(g, 0, 0, 3, 10); count > 0; count--)
        add_operator_action(g);
    add_faults(g);
    if (chance(g, 25))
        add_disturbed_transfer(g);
    if (chance(g, 35))
        add_stream(g);
    if (needs_mainline && chance(g, 60))
        add_meetings(g);
    if (chance(g, 3))
        add(g, g->plan->actions[g->plan->len - 1].at_ms + 1000, "%u power-cuts batches=20", 1 + below(g, g->nodes - 1));
    else if (chance(g, 30))
        add_losses(g);
    if (chance(g, 15))
        add_small_stores(g);
    if (!needs_mainline && chance(g, 25)) /* A late fault would disturb the meetings. */
        add_next_version(g);
}

void generate_bursts_plan(struct plan *out, uint64_t seed, unsigned nodes)
{
    struct generator generator = {.plan = out}, *g = &generator;
    out->seed = seed;
    out->len = 0;
    gn_rng_init_test(&g->rng, seed, 0);
    g->nodes = nodes > 0 ? nodes : 3 + below(g, 8);
    for (unsigned node = 0; node < g->nodes; node++) {
        const unsigned delay_ms = PICK(g, 2, 10, 40, 100), kbit = PICK(g, 1000, 5000, 10000, 100000);
        add(g, 0, "* site site=%u nat=none delay-ms=%u kbit=%u", node, delay_ms, kbit);
        add(g, node == SEED_NODE ? 1 : 2 + below(g, 2000), "%u start", node);
        if (node > 1 || chance(g, 70))
            add(g, 10000 + below(g, 5000), "%u subscribe topic=0", node);
        if (chance(g, 15))
            add(g, 30000, "* loss site=%u percent=2", node);
    }
    for (unsigned round = PICK(g, 1, 1, 2); round > 0; round--) {
        const unsigned bytes = PICK(g, 16, 256, 1000, 4000, 16000), publishers = 2 + below(g, 3);
        const unsigned lines = PICK(g, 1, 4, 60), at_ms = 40000 + below(g, 40000);
        add(g, at_ms, "* flood topic=0 publishers=%u messages=%u bytes=%u lines=%u", publishers,
            bytes < 1000 ? 1000 : 800000 / bytes, bytes, lines);
    }
    const unsigned bytes = PICK(g, 1000, 4000, 16000), absent = g->nodes - 1;
    const bool stops = g->nodes < 4 || chance(g, 60);
    add(g, 240000, "* flood topic=1 publishers=2 messages=%u bytes=%u lines=60 stop=%s", 800000 / bytes, bytes,
        stops ? "yes" : "no");
    for (unsigned node = 2; node < g->nodes; node++)
        add(g, 200000, "%u subscribe topic=1", node);
    if (!stops) {
        const unsigned back_ms = 260000 + below(g, 340000);
        add(g, 230000 + below(g, 10000), "%u stop by=suspend", absent);
        add(g, back_ms, "%u start", absent);
        add(g, back_ms + 1000, "* catch-up topic=1");
    }
}

void generate_plan(struct plan *out, uint64_t seed, unsigned nodes)
{
    generate_any_plan(out, seed, nodes, false);
}

void generate_mainline_plan(struct plan *out, uint64_t seed, unsigned nodes)
{
    generate_any_plan(out, seed, nodes, true);
}
