/* node/spaces/locks/lock_driver.c - implements struct gn_lock_env, and keeps the hidden entry of the voters. */
#include "node/spaces/locks/lock_driver.h"

#include <limits.h>
#include <stdio.h>
#include <unistd.h>

#include "base/buffer.h"
#include "base/check.h"
#include "base/os_clock.h"
#include "node/spaces/locks/vote_file.h"
#include "node/spaces/replica/hidden.h"

#define PUBLISH_INTERVAL GN_SECONDS(1)
#define STATUS_BACKLOG_MAX 16384U /* Any member can ask for a STATUS, and not only a writer. */
#define GRANT_BACKLOG_MAX 262144U /* This has room for a round of all requests of one node. */

struct gn_lock_driver {
    struct gn_lock_parts parts;
    struct gn_lock_env env;
    struct gn_lock_machine machine;
    bool (*report)(void *owner);
    void *owner;
    struct gn_alarm alarm;
    struct gn_buffer own_messages; /* The messages to this node, each after its length as a u32. */
    bool is_running, is_closed, has_failed_to_save;
    gn_time_us syncs_since;

    bool has_read_entry;
    uint64_t hidden_changes;    /* The replica's count when `entry` was read. */
    struct gn_voter_list entry; /* The unverified list in the hidden entry. */
    gn_time_us publish_at;
};

struct gn_lock_time gn_lock_driver_time(void)
{
    return (struct gn_lock_time){.now = gn_os_clock_boot(), .wall_ms = gn_os_clock_wall_ms()};
}

static const char *format_vote_path(char out[PATH_MAX], const struct gn_lock_driver *d)
{
    char space[GN_ID_TEXT_LEN + 1U];
    gn_id_print(space, &d->env.space);
    (void)snprintf(out, PATH_MAX, "%s/%s.vote", d->parts.folder, space);
    return out;
}

/* ---- The services of the state machines ---- */

/* A member that asks and does not read must not fill the backlog that all streams of the node share. */
static bool has_room_for_reply(const struct gn_lock_driver *d, const struct gn_id *to, enum gn_lock_type type)
{
    const size_t limit = type == GN_LOCK_STATUS ? STATUS_BACKLOG_MAX : GRANT_BACKLOG_MAX;
    return gn_channel_status(d->parts.channel, to, true).backlog < limit;
}

/* A message that cannot be sent is lost, and the next round repeats it. */
static void send_lock_message(void *data, const struct gn_id *to, const struct gn_lock_message *message)
{
    struct gn_lock_driver *d = data;
    uint8_t frame[4U + GN_LOCK_MESSAGE_MAX];
    const struct gn_slice bytes = gn_lock_wire_encode(frame + 4, message);
    gn_store_u32(frame, (uint32_t)bytes.len);
    if (gn_id_eq(to, &d->env.self))
        (void)!gn_buffer_append(&d->own_messages, d->env.alloc, frame, 4U + bytes.len);
    else if (!gn_lock_wire_is_reply(message->type))
        (void)!gn_channel_send(d->parts.channel, to, GN_CHANNEL_LOCKS, bytes);
    else if (has_room_for_reply(d, to, message->type))
        (void)!gn_channel_reply(d->parts.channel, to, GN_CHANNEL_LOCKS, bytes);
}

static bool is_node_ephemeral(void *data)
{
    return ((const struct gn_lock_driver *)data)->parts.env->is_ephemeral;
}

static bool save_vote(void *data, struct gn_slice record)
{
    struct gn_lock_driver *d = data;
    char path[PATH_MAX];
    const enum gn_err err = gn_vote_file_write(format_vote_path(path, d), record);
    if (err && !d->has_failed_to_save)
        GN_LOG(d->parts.env->log, GN_LOG_ERROR, "spaces.vote.unsaved", GN_F_STR("path", path), GN_F_ERR("err", err));
    d->has_failed_to_save = err != GN_OK;
    return !err;
}

static bool read_lock_key(void *data, struct gn_lock_key *out, struct gn_slice key)
{
    const struct gn_lock_driver *d = data;
    struct gn_spaces_store *store = gn_replica_store(d->parts.replica);
    struct gn_replica_slot slot;
    *out = (struct gn_lock_key){0};
    /* Such a replica may lack the key of a job that it has confirmed before. */
    const bool may_lack_keys = gn_repair_is_damaged(d->parts.repair) || gn_members_is_incomplete(d->parts.members);
    if (may_lack_keys || gn_replica_lookup(d->parts.replica, &slot, key))
        return false;
    if (!slot.found)
        return true;
    out->version = slot.entry.version;
    out->is_live = gn_kv_entry_is_live(&slot.entry, gn_os_clock_wall());
    out->is_durable = slot.change <= gn_spaces_store_last_durable(store);
    out->is_mark = out->is_live && gn_replica_unseal(d->parts.replica, &slot.entry) == GN_OK &&
                   gn_slice_eq(slot.entry.value, gn_slice_of(GN_LOCK_MARK, sizeof GN_LOCK_MARK - 1U));
    if (!out->is_durable)
        gn_spaces_store_commit_soon(store);
    return true;
}

static bool has_exchanged_all_entries(const struct gn_lock_driver *d, const struct gn_member *m)
{
    return m && m->last.began_at > d->syncs_since && !m->last.cut && !m->last.refused_there &&
           m->last.refused_here == GN_KV_REFUSALS;
}

static bool lacks_required_sync(const struct gn_lock_driver *d, const struct gn_member *m)
{
    return gn_members_is_listed(m) && !gn_members_has_left(m) && !has_exchanged_all_entries(d, m);
}

static void require_sync(const struct gn_lock_driver *d, const struct gn_member *m)
{
    gn_members_require_sync(d->parts.members, m);
    gn_members_want(d->parts.members, &m->id, true);
}

static void sync_for_locks(void *data, const struct gn_id *member)
{
    const struct gn_lock_driver *d = data;
    struct gn_members *members = d->parts.members;
    const struct gn_member *m = member ? gn_members_enrol(members, member, false) : NULL;
    if (m)
        require_sync(d, m);
    for (size_t i = 0; !member && i < gn_members_known_len(members); i++)
        if (lacks_required_sync(d, gn_members_record_at(members, i)))
            require_sync(d, gn_members_record_at(members, i));
}

static void forget_syncs(void *data)
{
    ((struct gn_lock_driver *)data)->syncs_since = gn_os_clock_now();
}

static bool has_synced_for_locks(void *data, const struct gn_id *member)
{
    const struct gn_lock_driver *d = data;
    const struct gn_members *members = d->parts.members;
    if (member)
        return gn_id_eq(member, &d->env.self) || has_exchanged_all_entries(d, gn_members_record(members, member));
    for (size_t i = 0; i < gn_members_known_len(members); i++)
        if (lacks_required_sync(d, gn_members_record_at(members, i)))
            return false;
    return true;
}

/* ---- The hidden entry ---- */

struct gn_lock_machine *gn_lock_driver_machine(struct gn_lock_driver *d)
{
    const uint64_t changes = gn_replica_hidden_changes(d->parts.replica);
    if (d->is_closed || (d->has_read_entry && changes == d->hidden_changes))
        return &d->machine;
    const struct gn_kv_hidden_key key = gn_kv_hidden_key(GN_KV_HIDDEN_VOTERS, NULL);
    struct gn_kv_entry e;
    const enum gn_err err = gn_hidden_get(d->parts.replica, &e, &key);
    if (err || !gn_voter_list_decode(&d->entry, e.value))
        d->entry = (struct gn_voter_list){0};
    d->has_read_entry = !err || err == GN_E_NOT_FOUND;
    d->hidden_changes = changes;
    gn_lock_machine_learn(&d->machine, &d->entry, gn_lock_driver_time());
    return &d->machine;
}

/* The voters also repair the entry, because any writer can replace it, and the owner may crash before writing it. */
static void publish_voters(struct gn_lock_driver *d, gn_time_us now)
{
    const struct gn_kv_ticket *ticket = gn_replica_ticket(d->parts.replica);
    const struct gn_voter_list *list = gn_voter_latest(d->machine.voter);
    const bool is_voter = ticket->can_write && gn_voter_role(d->machine.voter, now) == GN_LOCK_VOTING;
    if (list->len == 0 || !(ticket->is_owner || is_voter) || now < d->publish_at)
        return;
    uint8_t bytes[GN_VOTER_LIST_BYTES_MAX], published[GN_VOTER_LIST_BYTES_MAX];
    const struct gn_slice value = gn_voter_list_encode(bytes, list);
    if (gn_slice_eq(value, gn_voter_list_encode(published, &d->entry)))
        return;
    d->publish_at = now + PUBLISH_INTERVAL;
    if (gn_voter_list_cmp(list, &d->entry) == 0 && gn_voter_list_verify(&d->entry, &d->env.space, d->env.crypto) &&
        d->entry.ready)
        return; /* Another owner has finished the same change. */
    const struct gn_kv_hidden_key key = gn_kv_hidden_key(GN_KV_HIDDEN_VOTERS, NULL);
    (void)!gn_writes_hidden(d->parts.writes, &key, &value); /* After an error, a later tick tries again. */
}

/* ---- Running ---- */

static bool deliver_own_messages(struct gn_lock_driver *d)
{
    struct gn_buffer messages = d->own_messages;
    struct gn_reader r;
    d->own_messages = (struct gn_buffer){0};
    gn_reader_init(&r, gn_buffer_slice(&messages));
    while (gn_reader_left(&r) > 0) {
        const struct gn_slice bytes = gn_reader_take(&r, gn_reader_u32(&r));
        gn_lock_machine_receive(&d->machine, &d->env.self, true, bytes, gn_lock_driver_time());
    }
    gn_buffer_fini(&messages, d->env.alloc);
    return r.len > 0;
}

void gn_lock_driver_run(struct gn_lock_driver *d)
{
    if (d->is_running || d->is_closed)
        return;
    d->is_running = true;
    for (bool has_worked = true; has_worked && !d->is_closed;) {
        const struct gn_lock_time t = gn_lock_driver_time();
        const gn_time_us due = gn_lock_machine_tick(gn_lock_driver_machine(d), t);
        publish_voters(d, t.now);
        if (due != GN_TIME_NEVER)
            gn_alarm_within(&d->alarm, gn_time_sub(due, t.now));
        has_worked = deliver_own_messages(d) || d->report(d->owner);
    }
    d->is_running = false;
}

static void on_lock_alarm(void *data)
{
    gn_lock_driver_run(data);
}

static void on_lock_message(void *owner, const struct gn_channel_peer *peer, struct gn_slice message)
{
    struct gn_lock_driver *d = owner;
    if (d->is_closed)
        return;
    gn_lock_machine_receive(gn_lock_driver_machine(d), &peer->id, peer->is_writer, message, gn_lock_driver_time());
    gn_lock_driver_run(d);
}

/* ---- Life cycle ---- */

const struct gn_lock_env *gn_lock_driver_env(const struct gn_lock_driver *d)
{
    return &d->env;
}

static bool load_vote(struct gn_lock_driver *d)
{
    char path[PATH_MAX];
    uint8_t *buffer = NULL;
    struct gn_slice record;
    const enum gn_err err = gn_vote_file_read(d->env.alloc, &buffer, &record, format_vote_path(path, d));
    if (err && err != GN_E_NOT_FOUND)
        GN_LOG(d->parts.env->log, GN_LOG_WARN, "spaces.vote.lost", GN_F_STR("path", path), GN_F_ERR("err", err));
    const bool is_ready = gn_lock_machine_init(&d->machine, &d->env, record, gn_lock_driver_time());
    gn_alloc_free(d->env.alloc, buffer);
    return is_ready;
}

struct gn_lock_driver *gn_lock_driver_new(const struct gn_lock_parts *parts, bool (*report)(void *owner), void *owner)
{
    struct gn_lock_driver *d = gn_alloc_zeroed(parts->env->alloc, 1, sizeof *d);
    if (!d)
        return NULL;
    d->parts = *parts;
    d->report = report;
    d->owner = owner;
    d->env = (struct gn_lock_env){.alloc = parts->env->alloc,
                                  .crypto = gn_replica_crypto(parts->replica),
                                  .rng = parts->env->rng,
                                  .space = gn_replica_ticket(parts->replica)->space,
                                  .self = *gn_host_id(parts->env->host),
                                  .is_ephemeral = is_node_ephemeral,
                                  .send = send_lock_message,
                                  .save = save_vote,
                                  .read_key = read_lock_key,
                                  .sync = sync_for_locks,
                                  .forget_syncs = forget_syncs,
                                  .has_synced = has_synced_for_locks,
                                  .data = d};
    gn_alarm_init(&d->alarm, parts->env->group, on_lock_alarm, d);
    if (!load_vote(d)) {
        gn_lock_driver_free(d);
        return NULL;
    }
    gn_channel_listen(parts->channel, GN_CHANNEL_LOCKS,
                      &(struct gn_channel_listener){.received = on_lock_message, .owner = d});
    return d;
}

void gn_lock_driver_close(struct gn_lock_driver *d, bool is_leaving)
{
    char path[PATH_MAX];
    if (!d->is_closed) {
        gn_lock_driver_run(d);
        gn_voter_stop(d->machine.voter, gn_lock_driver_time());
    }
    d->is_closed = true;
    gn_alarm_stop(&d->alarm);
    if (is_leaving) /* The keys of the jobs are deleted with the replica, so the vote must not survive them. */
        (void)unlink(format_vote_path(path, d));
}

void gn_lock_driver_free(struct gn_lock_driver *d)
{
    if (!d)
        return;
    gn_alarm_stop(&d->alarm);
    gn_lock_machine_fini(&d->machine);
    gn_buffer_fini(&d->own_messages, d->env.alloc);
    gn_alloc_free(d->env.alloc, d);
}
