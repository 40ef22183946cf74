/* node/spaces/space.c - creates, ticks and closes the modules of one space. */
#include "node/spaces/space.h"

#include "base/os_clock.h"
#include "node/spaces/conflicts/absence.h"
#include "node/spaces/conflicts/conflict_store.h"
#include "node/spaces/conflicts/purge.h"
#include "node/spaces/conflicts/undo_store.h"
#include "node/spaces/history/history.h"
#include "node/spaces/leaving.h"
#include "node/spaces/locks/locks.h"
#include "node/spaces/members/members.h"
#include "node/spaces/rekey/rekey.h"
#include "node/spaces/rekey/revoke.h"
#include "node/spaces/rekey/revoked_writers.h"
#include "node/spaces/replica/dates.h"
#include "node/spaces/replica/hidden.h"
#include "node/spaces/replica/page.h"
#include "node/spaces/replica/purged_keys.h"
#include "node/spaces/replica/recheck.h"
#include "node/spaces/replica/store.h"
#include "node/spaces/sync/first_sync.h"
#include "node/spaces/sync/sync.h"
#include "node/spaces/topics/space_topics.h"
#include "node/spaces/turns/channel.h"
#include "node/spaces/write/announce.h"
#include "node/spaces/write/author.h"
#include "node/spaces/write/push.h"
#include "node/spaces/write/writes.h"

#define REMOVED_MAX 125U /* Maximum number of revoked entries that are removed in one tick. */

size_t gn_space_count_reached(const struct gn_space *sp)
{
    size_t reached = 0;
    for (size_t i = 0; i < gn_members_len(sp->members); i++)
        reached += gn_members_at(sp->members, i)->schedule.reach == GN_MEMBER_REACHED;
    return reached;
}

bool gn_space_lacks_room(const struct gn_space *sp)
{
    return gn_members_why_incomplete(sp->members) == GN_KV_REFUSED_SPACE;
}

void gn_space_save_members(struct gn_space *sp)
{
    char text[GN_MEMBERS_TEXT_MAX];
    uint8_t writers[GN_MEMBERS_WRITERS_MAX];
    size_t len = gn_members_save(sp->members, text);
    if (len > 0)
        (void)!gn_replica_set_note(sp->replica, "members", gn_slice_of(text, len));
    len = gn_members_save_writers(sp->members, writers);
    if (len > 0)
        (void)!gn_replica_set_note(sp->replica, "member-writers", gn_slice_of(writers, len));
}

/* ---- Callbacks of the modules ---- */

static void attach_topics(struct gn_space *sp)
{
    sp->is_dormant = gn_replica_is_unshared(sp->replica);
    if (!sp->is_dormant)
        gn_space_topics_attach(sp->topics, gn_announce_topic(sp->announce));
}

void gn_space_wake_if_shared(struct gn_space *sp)
{
    if (!sp->is_dormant || (gn_replica_is_unshared(sp->replica) && gn_space_count_reached(sp) == 0))
        return;
    gn_replica_mark_shared(sp->replica);
    gn_announce_rejoin(sp->announce);
    attach_topics(sp);
}

/* Ends everything that was admitted with the previous read key. */
static void on_rekeyed(void *owner)
{
    struct gn_space *sp = owner;
    gn_sync_interrupt(sp->sync);
    gn_channel_interrupt(sp->channel);
    gn_pushes_close(sp->pushes);
    gn_announce_rejoin(sp->announce);
    attach_topics(sp);
}

static void on_write_progress(void *owner)
{
    const struct gn_space *sp = owner;
    gn_writes_check_flush(sp->services.writes);
    if (gn_departure_is_stopping(sp->services.departure))
        return;
    gn_writes_check_waits(sp->services.writes);
    gn_writes_continue_pushes(sp->writes);
}

static enum gn_err write_hidden(void *owner, const struct gn_kv_hidden_key *key, const struct gn_slice *value)
{
    return gn_writes_hidden(((struct gn_space *)owner)->writes, key, value);
}

static void end_contacts(void *owner)
{
    struct gn_space *sp = owner;
    gn_locks_close(sp->locks, gn_leaving_is_deleting(sp->leaving));
    gn_page_cancel(sp->services.pages, sp->replica);
    gn_space_topics_close(sp->topics, gn_leaving_is_deleting(sp->leaving));
    gn_announce_leave(sp->announce);
    gn_turns_stop(sp->turns);
    gn_writes_leave(sp->writes);
    gn_channel_close(sp->channel);
    gn_first_sync_close(sp->first_sync);
    gn_revocations_close(sp->revocations);
    gn_rekeying_close(sp->rekeying);
    gn_pushes_close(sp->pushes);
    gn_sync_leave(sp->sync);
}

static void on_space_deleted(void *owner)
{
    gn_space_free(owner);
}

/* ---- Life cycle ---- */

static struct gn_sync_space *add_to_sync(const struct gn_space *sp)
{
    const struct gn_sync_parts parts = {.replica = sp->replica,
                                        .members = sp->members,
                                        .first_sync = sp->first_sync,
                                        .revocations = sp->revocations,
                                        .rekeying = sp->rekeying,
                                        .forgetting = sp->forgetting};
    return gn_sync_add(sp->services.sync, &parts);
}

static struct gn_turns *create_turns(struct gn_space *sp)
{
    const struct gn_turns_config config = {.replica = sp->replica,
                                           .members = sp->members,
                                           .channel = sp->channel,
                                           .write_hidden = write_hidden,
                                           .owner = sp};
    return gn_turns_new(&config);
}

static struct gn_writes_space *add_to_writes(struct gn_space *sp)
{
    const struct gn_writes_parts parts = {.replica = sp->replica,
                                          .members = sp->members,
                                          .pushes = sp->pushes,
                                          .announce = sp->announce,
                                          .turns = sp->turns,
                                          .progress = &sp->progress};
    return gn_writes_add(sp->services.writes, &parts);
}

static struct gn_locks *create_locks(struct gn_space *sp)
{
    const struct gn_lock_parts parts = {.env = sp->services.env,
                                        .replica = sp->replica,
                                        .members = sp->members,
                                        .channel = sp->channel,
                                        .writes = sp->writes,
                                        .repair = &sp->repair,
                                        .folder = sp->services.folder};
    return gn_locks_new(&parts);
}

static struct gn_leaving *create_leaving(struct gn_space *sp)
{
    const struct gn_leaving_space space = {.replica = sp->replica,
                                           .members = sp->members,
                                           .first_sync = sp->first_sync,
                                           .rekeying = sp->rekeying,
                                           .pushes = sp->pushes,
                                           .sync = sp->sync,
                                           .announce = sp->announce,
                                           .end_contacts = end_contacts,
                                           .deleted = on_space_deleted,
                                           .owner = sp};
    return gn_leaving_new(sp->services.departure, &space);
}

/* Attaches the state of each module in enum gn_replica_module. */
static enum gn_err open_replica_modules(struct gn_replica *r)
{
    gn_history_open(r);
    enum gn_err err = gn_absence_open(r);
    err = err ? err : gn_author_open(r);
    err = err ? err : gn_dates_open(r);
    err = err ? err : gn_revoked_writers_open(r);
    err = err ? err : gn_purged_keys_open(r);
    err = err ? err : gn_recheck_open(r);
    err = err ? err : gn_undo_store_open(r);
    return err ? err : gn_purge_open(r);
}

/* Each module needs those before it. Returns false if there is no memory. */
static bool create_modules(struct gn_space *sp)
{
    const struct gn_space_services *s = &sp->services;
    struct gn_replica *replica = sp->replica;
    sp->members = open_replica_modules(replica) ? NULL : gn_members_new(s->env, gn_replica_writers(replica));
    sp->first_sync = sp->members ? gn_first_sync_new(s->env, s->store, replica, sp->members) : NULL;
    sp->pushes = sp->first_sync ? gn_pushes_new(s->env, replica, sp->members, &sp->progress) : NULL;
    sp->revocations = sp->pushes ? gn_revocations_new(s->env, s->store, replica, sp->members) : NULL;
    sp->rekeying = sp->revocations ? gn_rekeying_new(s->epoch_server, replica, sp->members, on_rekeyed, sp) : NULL;
    if (sp->rekeying)
        sp->forgetting = gn_forgetting_new(s->env, replica, sp->members, gn_rekeying_roster(sp->rekeying));
    if (sp->forgetting)
        sp->sync = add_to_sync(sp);
    sp->announce = sp->sync ? gn_announce_add(s->announce, replica, sp->members, sp->first_sync, sp->rekeying) : NULL;
    sp->channel = sp->announce ? gn_channel_new(s->channels, replica, sp->members) : NULL;
    sp->turns = sp->channel ? create_turns(sp) : NULL;
    sp->writes = sp->turns ? add_to_writes(sp) : NULL;
    sp->topics = sp->writes ? gn_space_topics_new(s->env, replica, sp->members) : NULL;
    sp->locks = sp->topics ? create_locks(sp) : NULL;
    sp->leaving = sp->locks ? create_leaving(sp) : NULL;
    return sp->leaving != NULL;
}

/* Gives the modules the state that is stored with the replica. */
static void load_modules(struct gn_space *sp)
{
    struct gn_replica *replica = sp->replica;
    struct gn_slice members;
    sp->reserved = gn_replica_note(replica, &members, GN_SPACES_NOTE_RESERVED) == GN_OK;
    gn_conflict_store_configure(gn_replica_conflicts(sp->replica), sp->reserved);
    if (gn_replica_note(replica, &members, "members") == GN_OK)
        gn_members_load(sp->members, members);
    if (gn_replica_note(replica, &members, "member-writers") == GN_OK)
        gn_members_load_writers(sp->members, members);
    gn_dates_load(replica);
    gn_absence_load(replica, sp->members);
    gn_rekeying_resume(sp->rekeying);
    if (sp->reserved) /* A folder has few entries, and has its own conflicts. */
        gn_author_avoid_groups(replica);
    gn_repair_load(&sp->repair, replica, sp->members);
}

struct gn_space *gn_space_new(const struct gn_space_services *services, struct gn_list *list,
                              struct gn_replica *replica)
{
    struct gn_space *sp = gn_alloc_zeroed(services->env->alloc, 1, sizeof *sp);
    if (!sp) {
        gn_replica_free(replica);
        return NULL;
    }
    sp->services = *services;
    sp->replica = replica;
    sp->opened_at = gn_os_clock_now();
    gn_alarm_init(&sp->progress, services->env->group, on_write_progress, sp);
    gn_list_push_back(list, &sp->node);
    if (!create_modules(sp)) {
        gn_space_free(sp);
        return NULL;
    }
    attach_topics(sp);
    load_modules(sp);
    gn_alarm_within(services->env->tick, GN_SPACES_SOON);
    return sp;
}

void gn_space_close(struct gn_space *sp)
{
    gn_turns_stop(sp->turns);
    gn_leaving_cancel(sp->leaving);
    gn_space_topics_close(sp->topics, false);
    gn_first_sync_close(sp->first_sync);
    gn_revocations_close(sp->revocations);
    gn_rekeying_close(sp->rekeying);
    gn_pushes_close(sp->pushes);
    gn_leaving_close(sp->leaving);
}

void gn_space_free(struct gn_space *sp)
{
    gn_leaving_free(sp->leaving);
    gn_locks_free(sp->locks);
    gn_space_topics_free(sp->topics);
    gn_writes_remove(sp->writes);
    gn_turns_free(sp->turns);
    gn_channel_free(sp->channel);
    if (sp->announce)
        gn_announce_remove(sp->announce);
    if (sp->sync)
        gn_sync_remove(sp->sync);
    gn_forgetting_free(sp->forgetting);
    gn_rekeying_free(sp->rekeying);
    gn_pushes_free(sp->pushes);
    gn_alarm_stop(&sp->progress);
    gn_revocations_free(sp->revocations);
    gn_first_sync_free(sp->first_sync);
    gn_members_free(sp->members);
    gn_purge_close(sp->replica);
    gn_purged_keys_close(sp->replica);
    gn_replica_free(sp->replica);
    gn_list_remove(&sp->node);
    gn_alloc_free(sp->services.env->alloc, sp);
}

/* ---- Periodic work ---- */

/* One machine of the owner can revoke a key while another gives that key a successor. */
static void revoke_successors(const struct gn_space *sp)
{
    const struct gn_kv_writers *writers = gn_replica_writers(sp->replica);
    for (size_t i = 0; i < writers->len && gn_replica_ticket(sp->replica)->is_owner; i++) {
        const struct gn_kv_grant revoked = writers->items[i];
        if (revoked.until == GN_KV_VERSION_MAX)
            continue;
        const struct gn_id successor = gn_rekeying_current_writer(sp->rekeying, &revoked.writer);
        const struct gn_kv_grant *grant = gn_kv_writers_find(writers, &successor);
        if (!grant || grant->until != GN_KV_VERSION_MAX)
            continue;
        if (revoked.seq & GN_KV_SEQ_ERASED)
            (void)!gn_rekeying_erase(sp->rekeying, &successor); /* After an error, the next tick tries again. */
        else
            gn_revocations_force(sp->revocations, &successor);
    }
}

/* Continues the check of all entries. Before an entry is removed from a public space, a tombstone for it is sent to
 * the DHT. */
static void check_space(struct gn_space *sp)
{
    struct gn_kv_entry removed;
    if (!gn_replica_is_checking(sp->replica) || gn_rekeying_delays_check(sp->rekeying))
        return;
    enum gn_replica_check more = GN_REPLICA_CHECKS;
    gn_recheck_expect_replacements(sp->replica, gn_members_are_delivering(sp->members));
    if (!gn_replica_can_wait(sp->replica) || !gn_sync_is_hearing(sp->sync))
        more = gn_replica_check(sp->replica, &removed, false);
    for (unsigned i = 0; i < REMOVED_MAX && more == GN_REPLICA_REMOVES; i++) {
        enum gn_err err = gn_announce_end_entry(sp->announce, &removed);
        if (err)
            break;
        more = gn_replica_check(sp->replica, &removed, true);
    }
    if (more != GN_REPLICA_CHECKED)
        gn_alarm_within(sp->services.env->tick, GN_SPACES_SOON);
}

/* The fingerprint is read at most twice a second, because the tick runs much more often during syncs. */
static void note_mark(struct gn_space *sp)
{
    const gn_time_us now = gn_os_clock_now();
    const uint64_t change = gn_spaces_store_last_change(sp->services.store);
    if (change != sp->mark_change && now - sp->mark_at >= GN_SPACE_TICK / 2U) {
        sp->mark_change = change;
        sp->mark_at = now;
        uint64_t mark = 0;
        (void)gn_hidden_count_others(sp->replica, &mark);
        gn_members_note_mark(sp->members, mark);
    }
}

void gn_space_tick(struct gn_space *sp, bool clock_was_set, bool batch_was_lost)
{
    gn_space_wake_if_shared(sp);
    gn_absence_tick(sp->replica, sp->members);
    gn_purge_tick(sp->replica, sp->members, gn_announce_published(sp->announce), gn_os_clock_now());
    gn_purged_keys_tick(sp->replica);
    check_space(sp);
    revoke_successors(sp);
    gn_revocations_tick(sp->revocations);
    gn_rekeying_tick(sp->rekeying, gn_announce_is_public(sp->announce));
    gn_writes_continue_pushes(sp->writes);
    const bool has_news = gn_replica_take_news(sp->replica);
    if (has_news)
        gn_replica_erase_orphans(sp->replica);
    /* A write batch that failed to reach the disk may have held entries that arrived by gossip. A sync fetches them
     * again or reports that they are missing. */
    const bool may_lack = batch_was_lost && !gn_space_lacks_room(sp);
    if (gn_replica_take_deletions(sp->replica) || has_news)
        gn_members_expect_progress(sp->members);
    if (has_news || clock_was_set || may_lack)
        gn_members_changed(sp->members, NULL);
    note_mark(sp);
    gn_space_save_members(sp);
    gn_repair_tick(&sp->repair);
    gn_locks_tick(sp->locks);
    gn_space_topics_tick(sp->topics);
    gn_first_sync_tick(sp->first_sync);
    gn_turns_tick(sp->turns);
    gn_leaving_tick(sp->leaving, sp->reserved);
}
