/* node/topics/discovery.c - announcements, searches, roles and the check for a duplicate identity. */
#include "node/topics/discovery.h"

#include "base/check.h"
#include "base/delay.h"
#include "base/list.h"
#include "base/os_clock.h"
#include "base/rng.h"
#include "node/host/best_addr.h"
#include "overlay/msg/record.h"

/* The lifetime of a membership record. It is short so that departed members soon disappear. */
#define ANNOUNCE_FOR_S 3600U
/* The lifetime of the record of a node that only publishes and is not a lasting member. It ends before the node leaves.
 */
#define ANNOUNCE_BRIEFLY_S 60U
#define ANNOUNCE_EVERY GN_MINUTES(27)
#define ROLE_DELAY GN_MINUTES(10)
#define DELEGATE_ANNOUNCE_EVERY GN_MINUTES(50)
#define DELEGATE_SEARCH_AFTER GN_HOURS(2) /* After this time, a delegate carries out the engine's next search. */
#define DEFER_FIRST GN_SECONDS(45)        /* Longest time for which the first announcement waits for a search. */
/* In a large topic, only one member in this many announces itself, because all announcements reach the same nodes. */
#define LISTED_ONE_IN 8U
#define FOUND_KEPT 4U
#define RETRY_FIRST GN_SECONDS(2)
#define RETRY_MAX GN_SECONDS(256)

/* The outcome of the latest contact with a member. */
enum contact_state { CONTACT_PENDING, CONTACT_RESPONDED, CONTACT_SILENT };

/* A topic member that the latest DHT search returned. */
struct gn_topics_found {
    struct gn_id id;
    gn_time_us at; /* When a search first returned this member. */
    enum contact_state contact;
};

/* How this node is listed in the DHT as a member of a topic. A node that publishes once is normally not listed, because
 * the records of a fleet of such nodes would hide the subscribers for an hour. */
enum announcement {
    ANNOUNCED_NOT,
    ANNOUNCED_BRIEFLY,
    ANNOUNCED_DEFERRED, /* A lasting member waits for `announce_at`, or until a search finds few members. */
    ANNOUNCED_AS_MEMBER,
};

struct gn_topic_listing {
    struct gn_topic_discovery *discovery;
    struct gn_id target;
    gn_wall_s joined_wall;
    gn_time_us announce_at; /* When to announce membership again, or GN_TIME_NEVER if no announcement is scheduled. */
    enum announcement announcement;
    enum gn_topics_role role;
    gn_time_us role_from;     /* When the role takes effect. */
    gn_time_us searched_at;   /* When the latest search for the engine started. */
    bool is_unlisted;         /* This resting node has skipped its announcement. */
    unsigned announce_failed; /* The number of consecutive failed announcements. */
    bool announced_on_lan;    /* The latest announcement succeeded, but reached no node outside this node's LAN. */
    struct gn_topics_found found[GN_GOSSIP_MEMBERS_MAX];
    size_t found_len;
    enum gn_topic_search_result result;
    bool was_rechecked;
};

/* A DHT operation for a topic. The node may leave the topic before the operation ends. */
struct gn_topics_op {
    struct gn_list_node node;
    struct gn_topic_discovery *discovery; /* NULL after gn_topic_discovery_stop. */
    const struct gn_alloc *alloc;
    struct gn_id target;
    struct gn_contact found[GN_GOSSIP_MEMBERS_MAX];
    size_t found_len, found_all;
};

struct gn_topic_discovery {
    struct gn_topic_discovery_config config;
    gn_topics_members_fn members; /* The source from gn_topics_set_members, or NULL. */
    void *members_owner;
    struct gn_list ops;
    struct gn_addr own_addrs[16]; /* A ring of the addresses that this node has advertised since it started. */
    size_t own_addrs_next;
    gn_time_us searched_at;  /* When the latest search for any topic started. */
    gn_time_us duplicate_at; /* When another node with this node's identity last responded, or 0 if none has. */
};

/* Lengthens a timeout according to the round-trip times that the DHT has measured. */
static gn_time_us stretch_timeout(const struct gn_topic_discovery *d, gn_time_us timeout)
{
    return gn_overlay_stretch(gn_host_overlay(d->config.host), timeout);
}

static bool has_neighbour(const struct gn_topic_discovery *d, const struct gn_id *target)
{
    return gn_gossip_neighbours(d->config.gossip, target, NULL, 0) > 0;
}

static void schedule_announcement(struct gn_topic_listing *l, gn_time_us at)
{
    l->announce_at = at;
    l->discovery->config.on_deadline(l->discovery->config.owner, &l->target);
}

/* ---- The members that a search has found ---- */

static void note_found(struct gn_topic_listing *l, const struct gn_contact *found, size_t len, enum gn_err err)
{
    GN_CHECK(len <= GN_GOSSIP_MEMBERS_MAX);
    struct gn_topics_found now[GN_GOSSIP_MEMBERS_MAX];
    for (size_t i = 0; i < len; i++) {
        now[i] = (struct gn_topics_found){.id = found[i].id, .at = gn_os_clock_now()};
        for (size_t j = 0; j < l->found_len; j++)
            if (gn_id_eq(&l->found[j].id, &found[i].id))
                now[i] = l->found[j]; /* Keep the history of a member that an earlier search returned. */
    }
    for (size_t i = 0; i < len; i++)
        l->found[i] = now[i];
    l->found_len = len;
    if (len > 0)
        l->result = GN_TOPIC_SEARCH_FOUND;
    else
        l->result = !err || err == GN_E_NOT_FOUND ? GN_TOPIC_SEARCH_DESERTED : GN_TOPIC_SEARCH_FAILED;
}

void gn_topic_listing_note_contact(struct gn_topic_listing *l, const struct gn_id *peer, bool responded)
{
    for (size_t i = 0; i < l->found_len; i++)
        if (gn_id_eq(&l->found[i].id, peer))
            l->found[i].contact = responded ? CONTACT_RESPONDED : CONTACT_SILENT;
}

enum gn_topic_search_result gn_topic_listing_result(const struct gn_topic_listing *l)
{
    return l->result;
}

bool gn_topic_listing_is_joining(const struct gn_topic_listing *l)
{
    for (size_t i = 0; i < l->found_len; i++)
        if (l->found[i].contact == CONTACT_PENDING)
            return true;
    return l->result == GN_TOPIC_SEARCH_PENDING;
}

enum gn_topics_alone gn_topic_listing_why_alone(const struct gn_topic_listing *l)
{
    const struct gn_topic_discovery *d = l->discovery;
    const gn_time_us now = gn_os_clock_now();
    size_t silent = 0;
    if (has_neighbour(d, &l->target))
        return GN_TOPICS_NOT_ALONE;
    if (gn_overlay_peers_len(gn_host_overlay(d->config.host)) == 0)
        return GN_TOPICS_OFFLINE;
    for (size_t i = 0; i < l->found_len; i++) {
        const struct gn_topics_found *f = &l->found[i];
        const bool is_overdue = now - f->at > stretch_timeout(d, GN_TOPIC_RESPONSE_TIMEOUT);
        if (f->contact == CONTACT_RESPONDED && is_overdue)
            return GN_TOPICS_REFUSED;
        silent += f->contact == CONTACT_SILENT || is_overdue;
    }
    if (l->found_len > 0)
        return silent == l->found_len ? GN_TOPICS_SILENT : GN_TOPICS_NOT_ALONE;
    return l->result == GN_TOPIC_SEARCH_PENDING ? GN_TOPICS_NOT_ALONE : GN_TOPICS_NOBODY;
}

/* ---- Roles ---- */

static enum gn_topics_role current_role(const struct gn_topic_discovery *d, const struct gn_topic_listing *l)
{
    return gn_os_clock_now() >= l->role_from && has_neighbour(d, &l->target) ? l->role : GN_TOPICS_SEEKER;
}

/* Schedules the announcement that this node has skipped while it was resting. */
static void resume_listing(struct gn_topic_discovery *d, struct gn_topic_listing *l)
{
    if (!l->is_unlisted || current_role(d, l) == GN_TOPICS_RESTING)
        return;
    l->is_unlisted = false;
    schedule_announcement(l, gn_os_clock_now());
}

void gn_topic_listing_set_role(struct gn_topic_listing *l, enum gn_topics_role role)
{
    if (l->role == GN_TOPICS_SEEKER)
        l->role_from = gn_time_add(gn_os_clock_now(), ROLE_DELAY);
    l->role = role;
    resume_listing(l->discovery, l);
}

/* ---- DHT operations ---- */

/* No user waits for a lookup of a topic that has a neighbour. */
static uint32_t upkeep_flag(const struct gn_topic_discovery *d, const struct gn_id *target)
{
    return has_neighbour(d, target) ? GN_CMDF_UPKEEP : 0;
}

/* Starts a DHT operation. `fn` receives a struct gn_topics_op, which it must free with end_op. */
static enum gn_err begin_op(struct gn_topic_discovery *d, const struct gn_command *command, gn_host_op_fn fn)
{
    gn_op_id id = 0;
    struct gn_topics_op *op = gn_alloc_zeroed(d->config.env.alloc, 1, sizeof *op);
    if (!op)
        return GN_E_NO_MEMORY;
    op->discovery = d;
    op->alloc = d->config.env.alloc;
    op->target = command->target;
    op->found[0] = command->contact;
    enum gn_err err = gn_host_command(d->config.host, &id, command, fn, op);
    if (err)
        gn_alloc_free(d->config.env.alloc, op);
    else
        gn_list_push_back(&d->ops, &op->node);
    return err;
}

static void end_op(struct gn_topics_op *op)
{
    gn_list_remove(&op->node);
    gn_alloc_free(op->alloc, op);
}

/* Returns NULL if the operation is detached, or if the node has left its topic. */
static struct gn_topic_listing *listing_of(const struct gn_topics_op *op)
{
    const struct gn_topic_discovery *d = op->discovery;
    return d ? d->config.find(d->config.owner, &op->target) : NULL;
}

/* ---- Detecting a second node with the same identity ----
 *
 * If a copy of the data folder runs elsewhere, members treat both nodes as one and messages get lost. Each node
 * announces itself in its topics, including the topics of spaces. A node that finds an announcement with its own id
 * and a foreign address pings that address, and the host warns of the reply. Former addresses of this node are
 * skipped, because they may still lead back to it.
 */

#define DUPLICATE_PING_INTERVAL GN_MINUTES(10) /* The pause after a duplicate has replied. */
#define DUPLICATE_PING_TIMEOUT GN_SECONDS(3)
/* The delay before announcing again after a duplicate identity was detected. It allows for clock skew, and for
 * timestamps that count whole seconds. */
#define DUPLICATE_ANNOUNCE_DELAY GN_SECONDS(3)

static bool is_known_own_addr(const struct gn_topic_discovery *d, const struct gn_addr *addr)
{
    bool found = false;
    for (size_t i = 0; i < GN_ARRAY_LEN(d->own_addrs) && !found; i++)
        found = gn_addr_eq(&d->own_addrs[i], addr);
    return found;
}

static void note_addrs(struct gn_topic_discovery *d)
{
    struct gn_addr ours[GN_HOST_ADDRS_MAX];
    const size_t len = gn_host_addrs(d->config.host, ours);
    for (size_t i = 0; i < len; i++)
        if (!is_known_own_addr(d, &ours[i]))
            d->own_addrs[d->own_addrs_next++ % GN_ARRAY_LEN(d->own_addrs)] = ours[i];
}

static void on_duplicate_ping(void *data, const struct gn_op_event *event)
{
    struct gn_topics_op *op = data;
    if (event->type != GN_OPEV_DONE)
        return;
    struct gn_topic_discovery *d = op->discovery;
    struct gn_topic_listing *l = listing_of(op);
    const struct gn_addr addr = op->found[0].addr;
    end_op(op);
    if (!d || event->err || is_known_own_addr(d, &addr))
        return;
    d->duplicate_at = gn_os_clock_now();
    /* Announce again, so that the other node with this identity finds a record that is newer than its own start and
     * also logs a warning. */
    if (l) {
        l->role = GN_TOPICS_SEEKER;
        schedule_announcement(l, gn_time_add(d->duplicate_at, DUPLICATE_ANNOUNCE_DELAY));
    }
}

/* Checks whether a different node is using this node's identity. `own` is a DHT announcement that was signed with
 * this node's key. If a different node could have published the announcement, the address in it is pinged. */
static void check_for_duplicate(struct gn_topic_discovery *d, const struct gn_topic_listing *l,
                                const struct gn_record *own)
{
    const gn_time_us now = gn_os_clock_now();
    note_addrs(d);
    const bool is_paused = d->duplicate_at && now - d->duplicate_at < DUPLICATE_PING_INTERVAL;
    const bool has_foreign_addr = own->addrs_len > 0 && !is_known_own_addr(d, &own->addrs[0]);
    const bool is_newer_than_join = own->expiry > l->joined_wall + ANNOUNCE_FOR_S;
    if (is_paused || !has_foreign_addr || !is_newer_than_join)
        return;
    const struct gn_command ping = {.type = GN_CMD_PING,
                                    .contact = {.id = own->owner, .addr = own->addrs[0]},
                                    .target = l->target,
                                    .timeout_us = stretch_timeout(d, DUPLICATE_PING_TIMEOUT)};
    (void)!begin_op(d, &ping, on_duplicate_ping);
}

/* ---- Announcing ---- */

static bool is_lasting_member(const struct gn_topic_listing *l)
{
    return l->announcement == ANNOUNCED_DEFERRED || l->announcement == ANNOUNCED_AS_MEMBER;
}

/* Returns true if a node outside this node's LAN replied to the finished operation. */
static bool reached_beyond_lan(const struct gn_topic_discovery *d, const struct gn_op_event *done)
{
    struct gn_addr ours[GN_HOST_ADDRS_MAX];
    const size_t ours_len = gn_host_addrs(d->config.host, ours);
    for (size_t i = 0; i < done->closest_len; i++)
        if (!gn_addr_is_on_lan(&done->closest[i].addr, ours, ours_len))
            return true;
    return false;
}

static void on_announced(void *data, const struct gn_op_event *ev)
{
    struct gn_topics_op *op = data;
    if (ev->type != GN_OPEV_DONE)
        return;
    struct gn_topic_discovery *d = op->discovery;
    struct gn_topic_listing *l = listing_of(op);
    end_op(op);
    if (!l || !is_lasting_member(l))
        return;
    bool done = !ev->err && ev->stored > 0;
    const gn_time_us retry = gn_delay_doubled(RETRY_FIRST, l->announce_failed, RETRY_MAX);
    l->announced_on_lan = done && !reached_beyond_lan(d, ev);
    l->announce_failed = done ? 0 : l->announce_failed + 1U;
    const gn_time_us every = current_role(d, l) == GN_TOPICS_DELEGATE ? DELEGATE_ANNOUNCE_EVERY : ANNOUNCE_EVERY;
    schedule_announcement(l, gn_time_add(gn_os_clock_now(), done ? every : retry));
}

static void announce_member(struct gn_topic_discovery *d, struct gn_topic_listing *l)
{
    struct gn_command command = {.type = GN_CMD_PROVIDE,
                                 .flags = GN_CMDF_BACKGROUND | upkeep_flag(d, &l->target),
                                 .target = l->target,
                                 .ttl_s = ANNOUNCE_FOR_S};
    l->announcement = ANNOUNCED_AS_MEMBER;
    schedule_announcement(l, GN_TIME_NEVER);
    l->announced_on_lan = false;
    note_addrs(d);
    if (begin_op(d, &command, on_announced))
        schedule_announcement(l, gn_time_add(gn_os_clock_now(), RETRY_FIRST));
}

static void defer_announcement(struct gn_topic_listing *l, gn_time_us delay)
{
    l->announcement = ANNOUNCED_DEFERRED;
    schedule_announcement(l, gn_time_add(gn_os_clock_now(), delay));
}

void gn_topic_listing_become_member(struct gn_topic_listing *l, bool defer)
{
    if (is_lasting_member(l))
        return;
    if (defer)
        defer_announcement(l, DEFER_FIRST);
    else
        announce_member(l->discovery, l);
}

void gn_topic_listing_announce_briefly(struct gn_topic_listing *l)
{
    const struct gn_command command = {
        .type = GN_CMD_PROVIDE, .flags = GN_CMDF_BACKGROUND, .target = l->target, .ttl_s = ANNOUNCE_BRIEFLY_S};
    if (l->announcement == ANNOUNCED_NOT && begin_op(l->discovery, &command, on_announced) == GN_OK)
        l->announcement = ANNOUNCED_BRIEFLY;
}

void gn_topic_listing_network_changed(struct gn_topic_listing *l)
{
    if (!is_lasting_member(l))
        return;
    l->role = GN_TOPICS_SEEKER;
    l->announce_failed = 0;
    schedule_announcement(l, gn_time_min(l->announce_at, gn_time_add(gn_os_clock_now(), RETRY_FIRST)));
}

/* ---- Searching ---- */

/* Adds the member in a provider record to the search result. The first records are the most likely to name running
 * members, and are always kept. Reservoir sampling gives every other member the same chance. */
static void sample_member(struct gn_topics_op *op, struct gn_slice record)
{
    struct gn_topic_discovery *d = op->discovery;
    struct gn_record r;
    if (gn_record_decode(&r, record, d->config.env.crypto) || r.kind != GN_RECORD_PROVIDER)
        return;
    if (gn_id_eq(&r.owner, gn_host_id(d->config.host))) {
        const struct gn_topic_listing *l = listing_of(op);
        if (l)
            check_for_duplicate(d, l, &r);
        return;
    }
    const struct gn_addr *addr = gn_host_best_addr(d->config.host, &r);
    if (!addr)
        return;
    for (size_t i = 0; i < op->found_len; i++) {
        if (gn_id_eq(&op->found[i].id, &r.owner)) {
            op->found[i].addr = *addr; /* Use the address from the later record, because the member may have moved. */
            return;
        }
    }
    op->found_all++;
    size_t slot = op->found_len < GN_GOSSIP_MEMBERS_MAX
                      ? op->found_len++
                      : FOUND_KEPT + (size_t)gn_rng_below(d->config.env.rng, op->found_all - FOUND_KEPT);
    if (slot < GN_GOSSIP_MEMBERS_MAX)
        op->found[slot] = (struct gn_contact){.id = r.owner, .addr = *addr};
}

/* Appends the peers from gn_topics_set_members that the search has not found. */
static void add_listed_members(const struct gn_topic_discovery *d, struct gn_topics_op *op)
{
    struct gn_contact listed[GN_GOSSIP_MEMBERS_MAX];
    const size_t len = d->members ? d->members(d->members_owner, listed, GN_ARRAY_LEN(listed)) : 0;
    for (size_t i = 0; i < len && op->found_len < GN_GOSSIP_MEMBERS_MAX; i++) {
        size_t same = 0;
        while (same < op->found_len && !gn_id_eq(&op->found[same].id, &listed[i].id))
            same++;
        if (same == op->found_len)
            op->found[op->found_len++] = listed[i];
    }
}

/* Completes the result of a finished search, and adapts the announcement to that result. */
static void finish_search(struct gn_topic_listing *l, struct gn_topics_op *op, const struct gn_op_event *ev)
{
    struct gn_topic_discovery *d = l->discovery;
    if (l->announcement == ANNOUNCED_DEFERRED && op->found_len < GN_GOSSIP_MEMBERS_MAX)
        announce_member(d, l);
    else if (l->announcement == ANNOUNCED_DEFERRED) /* The delay shows whether the listed members respond. */
        defer_announcement(l, RETRY_FIRST);
    if (op->found_len == 0)
        gn_topic_listing_announce_briefly(l);
    /* The nodes of one LAN form a DHT of their own, which lists no member of another LAN. */
    if (op->found_len == 0 || !reached_beyond_lan(d, ev))
        add_listed_members(d, op);
    note_found(l, op->found, op->found_len, ev->err);
    d->config.on_deadline(d->config.owner, &l->target);
    /* Members elsewhere cannot read a record that is stored only on this LAN, so announce again once that can help. */
    if (l->announced_on_lan && reached_beyond_lan(d, ev))
        schedule_announcement(l, gn_time_min(l->announce_at, gn_time_add(gn_os_clock_now(), RETRY_FIRST)));
}

static void on_found(void *data, const struct gn_op_event *ev)
{
    struct gn_topics_op *op = data;
    struct gn_topic_discovery *d = op->discovery;
    if (d && ev->type == GN_OPEV_RECORD)
        sample_member(op, ev->record);
    if (ev->type != GN_OPEV_DONE)
        return;
    struct gn_topic_listing *l = listing_of(op);
    if (l)
        finish_search(l, op, ev);
    struct gn_gossip_input in = {
        .type = GN_GOSSIP_IN_MEMBERS, .topic = op->target, .members = op->found, .members_len = op->found_len};
    if (d)
        (void)d->config.step(d->config.owner, &in);
    end_op(op);
}

void gn_topic_discovery_set_members(struct gn_topic_discovery *d, gn_topics_members_fn members, void *owner)
{
    d->members = members;
    d->members_owner = owner;
}

/* Returns true if the search has started. */
static bool start_search(struct gn_topic_discovery *d, const struct gn_topic_listing *l)
{
    struct gn_command command = {
        .type = GN_CMD_GET_PROVIDERS, .flags = upkeep_flag(d, &l->target), .target = l->target};
    /* If the search cannot start, the engine requests another search after 30 seconds. */
    enum gn_err err = begin_op(d, &command, on_found);
    if (err)
        GN_LOG(d->config.env.log, GN_LOG_DEBUG, "topics.search", GN_F_ERR("err", err));
    else
        d->searched_at = gn_os_clock_now();
    return !err;
}

void gn_topic_listing_search(struct gn_topic_listing *l)
{
    struct gn_topic_discovery *d = l->discovery;
    struct gn_gossip_neighbour neighbour;
    /* Only the engine's own search joins the parts of a split in which every member has enough neighbours. */
    const enum gn_topics_role role = current_role(d, l);
    const bool is_split_check_due =
        role == GN_TOPICS_DELEGATE && gn_time_sub(gn_os_clock_now(), l->searched_at) >= DELEGATE_SEARCH_AFTER;
    if (role == GN_TOPICS_SEEKER || is_split_check_due) {
        if (start_search(d, l))
            l->searched_at = gn_os_clock_now();
        return;
    }
    (void)gn_gossip_neighbours(d->config.gossip, &l->target, &neighbour, 1);
    struct gn_gossip_input in = {
        .type = GN_GOSSIP_IN_MEMBERS, .topic = l->target, .members = &neighbour.contact, .members_len = 1};
    (void)d->config.step(d->config.owner, &in);
}

bool gn_topic_listing_needs_recheck(const struct gn_topic_listing *l)
{
    return l->result == GN_TOPIC_SEARCH_DESERTED && !l->was_rechecked;
}

void gn_topic_listing_recheck(struct gn_topic_listing *l)
{
    GN_CHECK(gn_topic_listing_needs_recheck(l));
    l->was_rechecked = true;
    if (start_search(l->discovery, l))
        l->result = GN_TOPIC_SEARCH_PENDING;
}

/* ---- Renewing the announcement ---- */

bool gn_topics_skips_announcement(enum gn_gossip_pace pace, size_t neighbours, struct gn_rng *rng)
{
    return pace >= GN_GOSSIP_PACE_SLOW && neighbours > 0 && gn_rng_below(rng, LISTED_ONE_IN) > 0;
}

/* A copy of this node announces itself in all its topics, so a regular search in any one topic reveals the copy. */
static bool is_search_due(const struct gn_topic_discovery *d, enum gn_topics_role role)
{
    return role == GN_TOPICS_SEEKER || gn_time_sub(gn_os_clock_now(), d->searched_at) >= ANNOUNCE_EVERY;
}

gn_time_us gn_topic_listing_deadline(const struct gn_topic_listing *l)
{
    return l->announce_at;
}

void gn_topic_listing_renew(struct gn_topic_listing *l, enum gn_gossip_pace pace)
{
    struct gn_topic_discovery *d = l->discovery;
    const enum gn_topics_role role = current_role(d, l);
    if (role == GN_TOPICS_RESTING) {
        if (is_search_due(d, role))
            (void)start_search(d, l);
        l->is_unlisted = true;
        schedule_announcement(l, gn_time_add(gn_os_clock_now(), ANNOUNCE_EVERY));
    } else if (gn_topics_skips_announcement(pace, gn_gossip_neighbours(d->config.gossip, &l->target, NULL, 0),
                                            d->config.env.rng)) {
        defer_announcement(l, gn_rng_jitter(d->config.env.rng, ANNOUNCE_EVERY, 50));
    } else {
        /* Search before announcing, because the new announcement would overwrite the record of another node that
         * uses the same identity. */
        if (is_search_due(d, role))
            (void)start_search(d, l);
        announce_member(d, l);
    }
}

/* ---- Startup and shutdown ---- */

enum gn_err gn_topic_listing_new(struct gn_topic_listing **out, struct gn_topic_discovery *d,
                                 const struct gn_id *target)
{
    struct gn_topic_listing *l = gn_alloc_zeroed(d->config.env.alloc, 1, sizeof *l);
    *out = l;
    if (!l)
        return GN_E_NO_MEMORY;
    l->discovery = d;
    l->target = *target;
    l->announce_at = GN_TIME_NEVER;
    l->joined_wall = gn_host_wall(d->config.host);
    return GN_OK;
}

void gn_topic_listing_free(struct gn_topic_listing *l)
{
    gn_alloc_free(l->discovery->config.env.alloc, l);
}

enum gn_err gn_topic_discovery_new(struct gn_topic_discovery **out, const struct gn_topic_discovery_config *config)
{
    struct gn_topic_discovery *d = gn_alloc_zeroed(config->env.alloc, 1, sizeof *d);
    *out = d;
    if (!d)
        return GN_E_NO_MEMORY;
    d->config = *config;
    gn_list_init(&d->ops);
    return GN_OK;
}

void gn_topic_discovery_stop(struct gn_topic_discovery *d)
{
    for (struct gn_list_node *n; (n = gn_list_pop_front(&d->ops));)
        GN_CONTAINER_OF(n, struct gn_topics_op, node)->discovery = NULL;
}

void gn_topic_discovery_free(struct gn_topic_discovery *d)
{
    if (!d)
        return;
    GN_CHECK(gn_list_is_empty(&d->ops));
    gn_alloc_free(d->config.env.alloc, d);
}
