/* node/spaces/turns/deciders.c - reads and maintains the list of the members that offer to lend. */
#include "node/spaces/turns/deciders.h"

#include <string.h>

#include "base/os_clock.h"
#include "node/spaces/replica/dates.h"
#include "node/spaces/replica/hidden.h"
#include "node/spaces/sync/first_sync.h"
#include "overlay/locks/voter_list.h"

#define DECIDERS 2U
#define CANDIDATES 5U /* The list should have this many running members. */
#define CATCH_UP_MAX GN_MINUTES(5)
#define EPHEMERAL_AGE GN_MINUTES(10) /* An ephemeral node that has run this long is no short job. */
#define SUSPEND_MS 5000U             /* A longer pause between two ticks counts as a suspend. */
#define STALE_MS UINT64_C(86400000)
#define WRITE_RETRY GN_SECONDS(30)
/* Two quick changes of the list could replace both deciders before their loans have ended. */
#define YIELD_DELAY GN_TURN_LEASE_MAX

struct listing {
    struct gn_id id;
    uint64_t version;
    bool is_withdrawn;
    bool is_voter;
};

struct gn_deciders {
    struct gn_deciders_config config;
    const struct gn_id *self;
    /* The entries of running members are first, the oldest first. The tombstones follow, the newest first. */
    struct listing *list;
    size_t len, listed_len;
    uint64_t mark;
    gn_time_us marked_at; /* When `mark` last changed. */
    bool is_voter;        /* True if this node is a voter of locks. */
    uint64_t changes;     /* The value of gn_replica_hidden_changes when the list was read, plus 1. */
    gn_time_us started_at;
    uint64_t ran_ms;         /* The wall-clock time of the last gn_deciders_note_running, or 0. */
    bool must_renew;         /* True if this node's entry is from before its start or suspend. */
    gn_time_us volunteer_at; /* When this node lists itself if the list is still too short, or 0. */
    gn_time_us write_after;  /* A write that has failed is not repeated before this time. */
};

/* ---- Reading the list ---- */

static bool is_listed_before(const struct listing *a, const struct listing *b)
{
    if (a->is_withdrawn != b->is_withdrawn)
        return b->is_withdrawn;
    if (a->version != b->version)
        return (a->version < b->version) != a->is_withdrawn;
    return gn_id_cmp(&a->id, &b->id) < 0;
}

static void insert_listing(void *data, const struct gn_kv_entry *e, const struct gn_space_entry *row)
{
    struct gn_deciders *d = data;
    const struct gn_kv_grant *grant = gn_kv_writers_find(gn_replica_writers(d->config.replica), &e->writer);
    const bool is_of_revoked = grant && grant->until == GN_KV_UNTIL_HEIR; /* The owner has signed the entry again. */
    struct listing item = {.version = e->version, .is_withdrawn = (e->flags & GN_KV_TOMBSTONE) || is_of_revoked};
    (void)row;
    if (!gn_kv_hidden_parse(&item.id, GN_KV_HIDDEN_DECIDER, e->key))
        return;
    if (!d->list) /* A space with one member needs no memory for a list. */
        d->list = gn_alloc_zeroed(gn_replica_env(d->config.replica)->alloc, GN_DECIDERS_LISTED_MAX + 1U, sizeof item);
    if (!d->list) {
        d->changes = 0;
        return;
    }
    size_t at = d->len;
    for (; at > 0 && is_listed_before(&item, &d->list[at - 1U]); at--)
        d->list[at] = d->list[at - 1U];
    d->list[at] = item;
    d->len += d->len < GN_DECIDERS_LISTED_MAX;
}

/* The signature does not matter here, because any writer can already choose its place in the list. */
static void mark_voters(struct gn_deciders *d)
{
    const struct gn_kv_hidden_key key = gn_kv_hidden_key(GN_KV_HIDDEN_VOTERS, NULL);
    struct gn_voter_list voters;
    struct gn_kv_entry e;
    const bool has_voters = !gn_hidden_get(d->config.replica, &e, &key) && gn_voter_list_decode(&voters, e.value);
    d->is_voter = has_voters && gn_voter_list_find(&voters, d->self) < voters.len;
    for (size_t i = 0; i < d->listed_len && has_voters; i++)
        d->list[i].is_voter = gn_voter_list_find(&voters, &d->list[i].id) < voters.len;
}

static void read_list(struct gn_deciders *d)
{
    const uint64_t changes = gn_replica_hidden_changes(d->config.replica) + 1U, earlier_mark = d->mark;
    if (changes == d->changes)
        return;
    d->changes = changes;
    d->len = d->listed_len = 0;
    d->mark = 0;
    if (gn_hidden_list(d->config.replica, insert_listing, d))
        d->changes = 0;
    for (; d->listed_len < d->len && !d->list[d->listed_len].is_withdrawn; d->listed_len++) {
        const struct listing *item = &d->list[d->listed_len];
        d->mark += gn_load_u64(item->id.b) ^ item->version;
        gn_skips_note_listing(d->config.skips, &item->id, item->version);
    }
    if (d->mark != earlier_mark)
        d->marked_at = gn_os_clock_now();
    mark_voters(d);
}

static const struct listing *find_listing(const struct gn_deciders *d, const struct gn_id *id)
{
    for (size_t i = 0; i < d->len; i++)
        if (gn_id_eq(&d->list[i].id, id))
            return &d->list[i];
    return NULL;
}

static bool is_listed(const struct gn_deciders *d, const struct gn_id *id)
{
    const struct listing *item = find_listing(d, id);
    return item && !item->is_withdrawn;
}

static bool is_self(const struct gn_deciders *d, const struct gn_id *id)
{
    return gn_id_eq(id, d->self);
}

/* A retired key is not revoked, because its member gets a new key in the rekey. */
static bool is_revoked_member(const struct gn_deciders *d, const struct gn_member *m)
{
    const struct gn_kv_writers *writers = gn_replica_writers(d->config.replica);
    return !gn_id_is_zero(&m->writer) && !gn_kv_writers_is_retired(writers, &m->writer) &&
           gn_kv_writers_check(writers, &m->writer, gn_kv_version_at(gn_os_clock_wall_ms())) == GN_E_PERMISSION;
}

/* A revoked writer counts too, because it must have no influence on the other members' writes. */
static bool has_left(const struct gn_deciders *d, const struct gn_id *id)
{
    const struct gn_member *m = gn_members_record(d->config.members, id);
    return (m && (gn_members_has_left(m) || is_revoked_member(d, m))) || gn_replica_refuses(d->config.replica, id);
}

static bool seems_to_run(const struct gn_deciders *d, const struct gn_id *id)
{
    return is_self(d, id) || (!has_left(d, id) && !gn_skips_has(d->config.skips, id));
}

bool gn_deciders_is_listed(struct gn_deciders *d, const struct gn_id *id)
{
    read_list(d);
    return is_listed(d, id);
}

uint64_t gn_deciders_mark(struct gn_deciders *d)
{
    read_list(d);
    return d->mark;
}

bool gn_deciders_place_at(struct gn_deciders *d, struct gn_turn_place *place, size_t index)
{
    struct gn_replica *r = d->config.replica;
    read_list(d);
    if (index >= d->len)
        return false;
    const struct gn_kv_hidden_key key = gn_kv_hidden_key(GN_KV_HIDDEN_DECIDER, &d->list[index].id);
    gn_kv_entry_place(place->b, &gn_replica_ticket(r)->space, gn_slice_of(key.b, sizeof key.b), gn_replica_crypto(r));
    return true;
}

/* ---- Choosing the lenders ---- */

static void take_running(struct gn_deciders *d, struct gn_turn_lenders *out, const struct gn_turn_lenders *declined,
                         size_t len)
{
    read_list(d);
    out->len = 0;
    for (size_t i = 0; i < d->listed_len && out->len < len; i++) {
        const struct gn_id *id = &d->list[i].id;
        if (!(declined && gn_turn_lenders_has(declined, id)) && seems_to_run(d, id))
            (void)gn_turn_lenders_add(out, id);
    }
}

void gn_deciders_list(struct gn_deciders *d, struct gn_turn_lenders *out)
{
    take_running(d, out, NULL, DECIDERS);
}

/* Such a member may be the only one with a write that this node has missed before its start. */
static bool is_unsynced_neighbour(const struct gn_deciders *d, const struct gn_member *m)
{
    const bool is_neighbour = m->is_neighbour || m->delivering_at || !gn_members_is_large(d->config.members);
    const bool is_synced = m->schedule.synced_at && !m->last.cut;
    return is_neighbour && !is_synced && gn_os_clock_now() - d->started_at < CATCH_UP_MAX;
}

/* Two writers that have just met have not received each other's entries yet, and would each ask only themselves. */
static bool may_be_listed_soon(const struct gn_deciders *d, const struct gn_member *m)
{
    const struct gn_links *links = gn_host_links(gn_replica_env(d->config.replica)->host);
    return !gn_id_is_zero(&m->writer) && (!find_listing(d, &m->id) || gn_links_connected(links, &m->id));
}

void gn_deciders_choose(struct gn_deciders *d, struct gn_turn_lenders *out, const struct gn_turn_lenders *declined)
{
    take_running(d, out, declined, DECIDERS);
    const bool is_short = out->len < DECIDERS;
    if (is_short && !gn_turn_lenders_has(declined, d->self))
        (void)gn_turn_lenders_add(out, d->self);
    for (size_t i = 0; i < gn_members_len(d->config.members); i++) {
        const struct gn_member *m = gn_members_at(d->config.members, i);
        const bool is_needed = is_unsynced_neighbour(d, m) || (is_short && may_be_listed_soon(d, m));
        if (is_needed && !m->candidate && !gn_turn_lenders_has(declined, &m->id) && seems_to_run(d, &m->id))
            (void)gn_turn_lenders_add(out, &m->id);
    }
}

/* Counts the members that would be lenders if they had not fallen silent a moment ago. */
static size_t count_recently_skipped(struct gn_deciders *d, const struct gn_turn_lenders *lenders)
{
    size_t skipped = 0, chosen = 0;
    for (size_t i = 0; i < d->listed_len && chosen < DECIDERS; i++) {
        const struct gn_id *id = &d->list[i].id;
        if (gn_turn_lenders_has(lenders, id))
            chosen++;
        else
            skipped += gn_skips_is_recent(d->config.skips, id) && !has_left(d, id);
    }
    for (size_t i = 0; i < gn_members_len(d->config.members) && chosen < DECIDERS; i++) {
        const struct gn_member *m = gn_members_at(d->config.members, i);
        const bool is_unlisted_writer = !m->candidate && !gn_id_is_zero(&m->writer) && !find_listing(d, &m->id);
        skipped += is_unlisted_writer && gn_skips_is_recent(d->config.skips, &m->id) && !has_left(d, &m->id);
    }
    return skipped;
}

/* Any two of the first three members have one member in common, so a requester may skip one of them immediately. */
bool gn_deciders_suspect_outage(struct gn_deciders *d, const struct gn_turn_lenders *lenders)
{
    const bool is_alone = lenders->len == (gn_turn_lenders_has(lenders, d->self) ? 1U : 0U);
    return count_recently_skipped(d, lenders) > (is_alone ? 0U : 1U);
}

void gn_deciders_probe_candidates(struct gn_deciders *d)
{
    struct gn_turn_lenders candidates;
    size_t responding = 0;
    take_running(d, &candidates, NULL, GN_TURN_LENDERS_MAX);
    for (size_t i = 0; i < d->listed_len; i++)
        gn_skips_retry(d->config.skips, &d->list[i].id);
    for (size_t i = 0; i < candidates.len; i++) {
        const struct gn_id *id = &candidates.ids[i];
        if (!is_self(d, id))
            gn_skips_probe(d->config.skips, id);
        responding += !gn_skips_is_overdue(d->config.skips, id);
    }
    /* Without two deciders, the request will ask the other writers next. */
    for (size_t i = 0; responding < DECIDERS && i < gn_members_len(d->config.members); i++) {
        const struct gn_member *m = gn_members_at(d->config.members, i);
        if (!m->candidate && may_be_listed_soon(d, m) && seems_to_run(d, &m->id))
            gn_skips_probe(d->config.skips, &m->id);
    }
}

bool gn_deciders_have_rivals(struct gn_deciders *d)
{
    read_list(d);
    for (size_t i = 0; i < d->listed_len; i++)
        if (!is_self(d, &d->list[i].id) && !has_left(d, &d->list[i].id))
            return true;
    for (size_t i = 0; i < gn_members_len(d->config.members); i++) {
        const struct gn_member *m = gn_members_at(d->config.members, i);
        /* A member that has withdrawn its entry has stopped, or is not needed as a decider. */
        if (!gn_id_is_zero(&m->writer) && !has_left(d, &m->id) && !find_listing(d, &m->id))
            return true;
    }
    return false;
}

const struct gn_id *gn_deciders_first_skipped(struct gn_deciders *d)
{
    read_list(d);
    for (size_t i = 0, running = 0; i < d->listed_len && running < DECIDERS; i++) {
        const struct gn_id *id = &d->list[i].id;
        if (seems_to_run(d, id))
            running++;
        else if (!has_left(d, id))
            return id;
    }
    return NULL;
}

/* ---- Maintaining the list ---- */

/* The members would refuse an entry that a fast clock has dated, and would then count as behind. */
static bool is_date_acceptable(const struct gn_deciders *d)
{
    for (size_t i = 0; i < gn_members_len(d->config.members); i++)
        if (gn_clocks_agrees(&gn_members_at(d->config.members, i)->clock))
            return true;
    return gn_os_clock_wall() < gn_dates_shared(d->config.replica) + GN_KV_DRIFT_MS / 1000U;
}

static bool write_listing(struct gn_deciders *d, const struct gn_id *id, bool is_withdrawn)
{
    const struct gn_kv_hidden_key key = gn_kv_hidden_key(GN_KV_HIDDEN_DECIDER, id);
    const struct gn_slice empty = gn_slice_str("");
    const struct gn_spaces_store *store = gn_replica_store(d->config.replica);
    if (gn_os_clock_now() < d->write_after || gn_spaces_store_is_full(store) || gn_spaces_store_failure(store))
        return false;
    if (!is_date_acceptable(d))
        return false;
    if (d->listed_len > 0) /* A slow clock must not put a new entry before the others. */
        gn_replica_see(d->config.replica, d->list[d->listed_len - 1U].version);
    const enum gn_err err = d->config.write(d->config.owner, &key, is_withdrawn ? NULL : &empty);
    if (err)
        d->write_after = gn_os_clock_now() + WRITE_RETRY;
    read_list(d);
    return !err;
}

/* Counts the running members that precede this node, or all of them if this node is not listed. A voter counts only
 * voters, because the other members make way for it. */
static size_t count_running_before_self(const struct gn_deciders *d)
{
    size_t count = 0;
    for (size_t i = 0; i < d->listed_len && !is_self(d, &d->list[i].id); i++)
        count += (d->list[i].is_voter || !d->is_voter) && seems_to_run(d, &d->list[i].id);
    return count;
}

/* The other members may have skipped this node, so it lacks their latest writes and must not be their decider. */
void gn_deciders_note_running(struct gn_deciders *d)
{
    const uint64_t now_ms = gn_os_clock_wall_ms();
    d->must_renew |= now_ms > d->ran_ms + SUSPEND_MS;
    d->ran_ms = now_ms;
    read_list(d);
    if (d->must_renew)
        d->must_renew = is_listed(d, d->self) && !write_listing(d, d->self, false);
}

static size_t count_running_writers(const struct gn_deciders *d)
{
    size_t count = 0;
    for (size_t i = 0; i < gn_members_len(d->config.members); i++) {
        const struct gn_member *m = gn_members_at(d->config.members, i);
        count += !gn_id_is_zero(&m->writer) && seems_to_run(d, &m->id);
    }
    return count;
}

/* Each short job would leave a tombstone behind. The writers of a small space can ask each other without a list. */
static bool is_needless_job(const struct gn_deciders *d)
{
    const bool is_young = gn_os_clock_now() - d->started_at < EPHEMERAL_AGE;
    const bool is_needed = count_running_before_self(d) < DECIDERS && count_running_writers(d) >= CANDIDATES;
    return gn_replica_env(d->config.replica)->is_ephemeral && is_young && !is_needed;
}

static bool may_volunteer(const struct gn_deciders *d)
{
    const struct gn_kv_ticket *ticket = gn_replica_ticket(d->config.replica);
    const bool is_writer = ticket->is_owner || ticket->can_write;
    return is_writer && !is_needless_job(d) && gn_members_known_len(d->config.members) > 0 &&
           !gn_first_sync_lacks_entries(d->config.replica, d->config.members);
}

/* The members of a large space wait for a random time, because they would otherwise all list themselves together. */
static gn_time_us choose_volunteer_delay(const struct gn_deciders *d)
{
    const uint64_t known = gn_time_min(gn_members_known_len(d->config.members), GN_MEMBERS_MAX);
    if (known < CANDIDATES || d->is_voter)
        return 0;
    return gn_rng_below(gn_replica_env(d->config.replica)->rng, GN_MS(60) * known * known);
}

/* The operator has named the best machines as voters, whereas the oldest entry belongs to the least maintained one.
 * Only the first decider that is not a voter makes way, so that the other decider stays. */
static bool must_yield_to_voter(const struct gn_deciders *d)
{
    const struct gn_id *first_non_voter = NULL;
    bool has_spare_voter = false;
    for (size_t i = 0, running = 0; i < d->listed_len; i++) {
        const struct listing *item = &d->list[i];
        if (!seems_to_run(d, &item->id))
            continue;
        if (running++ >= DECIDERS)
            has_spare_voter |= item->is_voter;
        else if (!item->is_voter && !first_non_voter)
            first_non_voter = &item->id;
    }
    const bool is_settled = gn_os_clock_now() - d->marked_at >= YIELD_DELAY;
    return first_non_voter && is_self(d, first_non_voter) && has_spare_voter && is_settled;
}

static void update_own_listing(struct gn_deciders *d)
{
    const bool is_wanted = count_running_before_self(d) < CANDIDATES;
    const bool has_entry = is_listed(d, d->self);
    if (has_entry && !is_wanted)
        (void)write_listing(d, d->self, true);
    else if (must_yield_to_voter(d))
        (void)write_listing(d, d->self, false);
    if (has_entry || !is_wanted || !may_volunteer(d)) {
        d->volunteer_at = 0;
        return;
    }
    if (d->volunteer_at == 0)
        d->volunteer_at = gn_os_clock_now() + choose_volunteer_delay(d);
    if (gn_os_clock_now() >= d->volunteer_at && d->listed_len < GN_DECIDERS_LISTED_MAX)
        (void)write_listing(d, d->self, false);
}

static bool is_stale(const struct gn_deciders *d, const struct listing *item)
{
    const struct gn_member *m = gn_members_record(d->config.members, &item->id);
    const uint64_t seen_ms = gn_time_max(gn_kv_version_ms(item->version), m ? m->last_ms : 0);
    const bool is_gone = !seems_to_run(d, &item->id) && gn_os_clock_wall_ms() > seen_ms + STALE_MS;
    return !is_self(d, &item->id) && (is_gone || has_left(d, &item->id));
}

/* A member that reaches no other listed member may be the one that is cut off. */
static void delete_stale_listing(struct gn_deciders *d)
{
    const struct listing *stale = NULL;
    bool reaches_listed = false;
    for (size_t i = 0; i < d->listed_len; i++) {
        const struct gn_member *m = gn_members_record(d->config.members, &d->list[i].id);
        if (is_stale(d, &d->list[i]))
            stale = &d->list[i];
        else
            reaches_listed |= m && m->schedule.reach == GN_MEMBER_REACHED;
    }
    if (stale && reaches_listed)
        (void)write_listing(d, &stale->id, true);
}

void gn_deciders_tick(struct gn_deciders *d)
{
    gn_deciders_note_running(d);
    update_own_listing(d);
    if (is_listed(d, d->self))
        delete_stale_listing(d);
    for (size_t i = 0; i < d->listed_len; i++)
        gn_skips_retry(d->config.skips, &d->list[i].id);
    for (size_t i = 0; i < gn_members_len(d->config.members); i++) {
        const struct gn_member *m = gn_members_at(d->config.members, i);
        if (!find_listing(d, &m->id))
            gn_skips_check_release(d->config.skips, m);
    }
}

void gn_deciders_withdraw(struct gn_deciders *d)
{
    read_list(d);
    if (is_listed(d, d->self))
        (void)write_listing(d, d->self, true);
}

/* ---- Life cycle ---- */

struct gn_deciders *gn_deciders_new(const struct gn_deciders_config *config)
{
    const struct gn_spaces_env *env = gn_replica_env(config->replica);
    struct gn_deciders *d = gn_alloc_zeroed(env->alloc, 1, sizeof *d);
    if (d)
        *d = (struct gn_deciders){.config = *config, .self = gn_host_id(env->host), .started_at = gn_os_clock_now()};
    return d;
}

void gn_deciders_free(struct gn_deciders *d)
{
    if (!d)
        return;
    const struct gn_alloc *alloc = gn_replica_env(d->config.replica)->alloc;
    gn_alloc_free(alloc, d->list);
    gn_alloc_free(alloc, d);
}
