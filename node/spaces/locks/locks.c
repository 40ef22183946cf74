/* node/spaces/locks/locks.c - turns calls into requests of the state machines, and their events into results. */
#include "node/spaces/locks/locks.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/minmax.h"
#include "base/utf8.h"
#include "node/names/names.h"

#define MARK_TTL_S (UINT64_C(30) * 86400U)
#define NO_WRITER "this node may not write to the space, so it cannot take a lock"
#define FORCE_ADVICE ". If the unreachable members will stay off, use --force"

static_assert(GN_API_VOTERS_MAX == GN_VOTERS_MAX && GN_API_LOCKS_LISTED_MAX == GN_LOCK_LISTED_MAX,
              "the API must have room for all voters and all listed locks");

struct gn_locks {
    struct gn_lock_parts parts;
    struct gn_lock_driver *driver;
    struct gn_list clients;
    bool is_closed;
    bool is_survey_awaited; /* True if a client has asked for the current survey, and polls until it has ended. */

    struct gn_api_call *change_call; /* The call of the running change, which signs with the next two fields. */
    struct gn_sodium_identity owner;
    struct gn_crypto owner_crypto;
};

/* A call of gn_locks_acquire. The struct is freed when both the call and the write have finished. */
struct lock_client {
    struct gn_list_node node;
    struct gn_locks *locks;
    struct gn_api_call *call;
    struct gn_alarm timeout;
    struct gn_api_call write;
    bool is_writing, was_granted;
    struct gn_slice name;
    uint8_t bytes[];
};

static struct gn_lock_machine *machine_of(const struct gn_locks *l)
{
    return gn_lock_driver_machine(l->driver);
}

static const struct gn_voter_list *voters_of(const struct gn_locks *l)
{
    return gn_voter_latest(machine_of(l)->voter);
}

static bool is_this_node(const struct gn_locks *l, const struct gn_id *id)
{
    return gn_id_eq(id, gn_host_id(l->parts.env->host));
}

/* ---- The end of a request ---- */

static void finish_client(struct lock_client *c, enum gn_err err, const char *detail)
{
    struct gn_api_call *call = c->call;
    GN_CHECK(call != NULL);
    gn_holder_abandon(machine_of(c->locks)->holder, c);
    gn_alarm_stop(&c->timeout);
    gn_list_remove(&c->node);
    c->call = NULL;
    if (!c->is_writing)
        free(c);
    call->cancel = NULL;
    if (err)
        gn_api_fail(call, err, detail);
    else
        gn_api_done(call, NULL);
}

static void abort_client(struct lock_client *c, enum gn_err err, const char *detail)
{
    struct gn_lock_driver *driver = c->locks->driver;
    finish_client(c, err, detail);
    gn_lock_driver_run(driver);
}

static void on_lock_cancelled(struct gn_api_call *call)
{
    abort_client(call->work, GN_E_CANCELLED, NULL);
}

static void on_lock_timeout(void *data)
{
    struct lock_client *c = data;
    const struct gn_voter_list *list = voters_of(c->locks);
    unsigned connected = 0;
    for (size_t i = 0; i < list->len; i++) {
        const struct gn_id *id = &list->seats[i].id;
        if (is_this_node(c->locks, id) || gn_channel_status(c->locks->parts.channel, id, false).is_open)
            connected |= 1U << i;
    }
    abort_client(c, GN_E_TIMEOUT,
                 gn_voter_list_is_majority(list, connected)
                     ? "the lock was not granted in time. 'kv space members' shows its holder and the voters"
                     : "the lock was not granted in time, because no majority of the voters is reachable");
}

/* ---- Events ---- */

static void on_mark_written(struct gn_api_call *write, enum gn_err err, const char *detail, const void *result)
{
    struct lock_client *c = GN_CONTAINER_OF(write, struct lock_client, write);
    (void)result;
    c->is_writing = false;
    if (!c->call)
        free(c);
    else if (err)
        abort_client(c, err, detail);
}

static void write_mark(struct lock_client *c)
{
    const struct gn_api_kv_write_request req = {.space = gn_replica_ticket(c->locks->parts.replica)->space,
                                                .key = c->name,
                                                .value = gn_slice_of(GN_LOCK_MARK, sizeof GN_LOCK_MARK - 1U),
                                                .ttl_s = MARK_TTL_S};
    c->is_writing = true;
    c->write = (struct gn_api_call){.finish = on_mark_written};
    gn_writes_start(c->locks->parts.writes, &c->write, &req, false, true);
}

static void report_holder_event(const struct gn_holder_event *event)
{
    struct lock_client *c = event->client;
    gn_alarm_stop(&c->timeout);
    c->was_granted = true;
    switch (event->type) {
    case GN_HOLDER_HELD:
        gn_api_part(c->call,
                    &(struct gn_api_lock_held){.fence = event->fence, .secret = event->secret, .until = event->until});
        break;
    case GN_HOLDER_MARK:
        write_mark(c);
        break;
    case GN_HOLDER_RELEASED:
        finish_client(c, GN_OK, NULL);
        break;
    case GN_HOLDER_LAPSED:
        finish_client(c, GN_E_EXPIRED, "the lock was lost, because no majority of the voters has renewed it");
        break;
    case GN_HOLDER_SUPERSEDED:
        finish_client(c, GN_E_EXPIRED, "the lock was lost, because the owner has changed the voters");
        break;
    case GN_HOLDER_HAS_RUN:
        finish_client(c, GN_E_EXISTS, "the job has already been started");
        break;
    case GN_HOLDER_FOREIGN_KEY:
        finish_client(c, GN_E_CONFLICT, "cannot record the job, because the key of that name has another value");
        break;
    case GN_HOLDER_UNCONFIRMED:
        finish_client(c, GN_E_TIMEOUT,
                      "the job was not started, because its key could not be synced with a majority of the voters. "
                      "If that key was stored, later attempts skip the job until you delete the key with 'kv del'");
        break;
    }
}

static enum gn_err explain_change(char why[GN_API_DETAIL_MAX], const struct gn_locks *l,
                                  const struct gn_voter_change_result *outcome)
{
    static const struct {
        enum gn_err err;
        const char *text;
    } failures[] = {
        [GN_CHANGE_SILENT] = {GN_E_UNREACHABLE, "does not respond, has not finished its sync, or runs 0.8.0"},
        [GN_CHANGE_EPHEMERAL] = {GN_E_REFUSED, "is ephemeral"},
        [GN_CHANGE_UNSAVED] = {GN_E_IO, "cannot write to its disk"},
        [GN_CHANGE_UNSYNCED] = {GN_E_UNREACHABLE,
                                "a member that may know of earlier voters has not synced" FORCE_ADVICE},
        [GN_CHANGE_NO_MAJORITY] = {GN_E_UNREACHABLE, "no majority of the current voters has agreed" FORCE_ADVICE},
        [GN_CHANGE_CONTENDED] = {GN_E_IN_USE, "another owner is changing them"},
    };
    char id[GN_ID_TEXT_LEN + 1U];
    const struct gn_slice name =
        l->parts.env->names ? gn_names_of(l->parts.env->names, &outcome->culprit) : gn_slice_of(NULL, 0);
    const char *text = failures[outcome->state].text;
    gn_id_print(id, &outcome->culprit);
    if (text && gn_id_is_zero(&outcome->culprit))
        (void)snprintf(why, GN_API_DETAIL_MAX, "cannot set the voters, because %s", text);
    else if (text)
        (void)snprintf(why, GN_API_DETAIL_MAX, "cannot set the voters, because the member %.*s %s",
                       name.len ? (int)name.len : 8, name.len ? (const char *)name.data : id, text);
    return failures[outcome->state].err;
}

static void finish_change(struct gn_locks *l, enum gn_err err, const char *detail)
{
    struct gn_api_call *call = l->change_call;
    l->change_call = NULL;
    gn_sodium_crypto_wipe(&l->owner);
    if (err)
        gn_api_fail(call, err, detail);
    else
        gn_api_done(call, NULL);
}

static bool report_next_event(void *owner)
{
    struct gn_locks *l = owner;
    const struct gn_lock_machine *m = machine_of(l);
    struct gn_holder_event event;
    char why[GN_API_DETAIL_MAX];
    if (gn_holder_next(m->holder, &event))
        report_holder_event(&event);
    else if (l->change_call && !m->change)
        finish_change(l, explain_change(why, l, &m->outcome), why);
    else
        return false;
    return true;
}

/* ---- Calls ---- */

/* Converts the name of a lock to its stored key. On an error, fails the call and returns false. */
static bool need_lock_key(const struct gn_locks *l, struct gn_api_call *call, uint8_t out[GN_KV_ENTRY_KEY_MAX],
                          struct gn_slice *key, struct gn_slice name)
{
    struct gn_kv_entry e = {.flags = GN_KV_TOMBSTONE};
    const bool is_text = name.len > 0 && gn_utf8_is_text(name.data, name.len);
    const enum gn_err err = is_text ? gn_replica_seal(l->parts.replica, &e, name) : GN_E_INVALID;
    if (err)
        gn_api_fail(
            call, GN_E_INVALID,
            "invalid name of a lock: expected UTF-8 text of 1 to 255 bytes (223 in a sealed space), without NUL");
    else
        *key = gn_slice_of(memcpy(out, e.key.data, e.key.len), e.key.len);
    return !err;
}

static bool may_write(const struct gn_locks *l)
{
    const struct gn_replica *r = l->parts.replica;
    const struct gn_kv_grant *grant = gn_kv_writers_find(gn_replica_writers(r), gn_replica_writer(r));
    const bool has_grant = gn_replica_ticket(r)->is_owner || (grant && grant->until == GN_KV_VERSION_MAX);
    return has_grant && gn_replica_key_state(r) != GN_REPLICA_KEY_WITHHELD;
}

static void start_client(struct gn_locks *l, struct gn_api_call *call, const struct gn_api_lock_request *req,
                         struct gn_slice key)
{
    struct lock_client *c = calloc(1, sizeof *c + req->name.len);
    const struct gn_holder_request request = {.key = key, .is_once = req->once, .client = c};
    const enum gn_err err =
        c ? gn_holder_acquire(machine_of(l)->holder, &request, gn_lock_driver_time()) : GN_E_NO_MEMORY;
    if (err) {
        free(c);
        gn_api_fail(call, err,
                    err == GN_E_LIMIT ? "this node already holds or awaits 1024 locks of the space, which is the limit"
                                      : NULL);
        return;
    }
    c->locks = l;
    c->call = call;
    c->name = gn_slice_of(memcpy(c->bytes, req->name.data, req->name.len), req->name.len);
    gn_list_push_back(&l->clients, &c->node);
    gn_alarm_init(&c->timeout, l->parts.env->group, on_lock_timeout, c);
    if (req->timeout_s > 0)
        gn_alarm_after(&c->timeout, GN_SECONDS(gn_min(req->timeout_s, UINT32_MAX)));
    call->work = c;
    call->cancel = on_lock_cancelled;
    gn_lock_driver_run(l->driver);
}

void gn_locks_acquire(struct gn_locks *l, struct gn_api_call *call, const struct gn_api_lock_request *req)
{
    uint8_t bytes[GN_KV_ENTRY_KEY_MAX];
    struct gn_slice key;
    if (l->is_closed)
        gn_api_fail(call, GN_E_CLOSED, NULL);
    else if (!may_write(l))
        gn_api_fail(call, GN_E_REFUSED, NO_WRITER);
    else if (!gn_locks_has_voters(l))
        gn_api_fail(call, GN_E_UNSUPPORTED, "the space has no voters, which locks need");
    else if (need_lock_key(l, call, bytes, &key, req->name))
        start_client(l, call, req, key);
}

void gn_locks_release(struct gn_locks *l, struct gn_api_call *call, const struct gn_api_lock_release *req)
{
    uint8_t bytes[GN_KV_ENTRY_KEY_MAX];
    struct gn_slice key;
    if (!need_lock_key(l, call, bytes, &key, req->name))
        return;
    const bool was_held = gn_holder_release(machine_of(l)->holder, key, req->secret);
    gn_lock_driver_run(l->driver);
    if (was_held)
        gn_api_done(call, NULL);
    else
        gn_api_fail(call, GN_E_NOT_FOUND, "this node holds no lock with that name and secret");
}

static void start_change(struct gn_locks *l, struct gn_api_call *call, struct gn_voter_change_request request)
{
    struct gn_lock_machine *m = machine_of(l);
    gn_sodium_crypto_identity(&l->owner, gn_replica_ticket(l->parts.replica)->owner_seed);
    gn_sodium_crypto_init(&l->owner_crypto, &l->owner);
    request.owner = &l->owner_crypto;
    l->change_call = call;
    m->change = gn_voter_change_new(gn_lock_driver_env(l->driver), voters_of(l), &request);
    if (m->change)
        gn_lock_driver_run(l->driver);
    else
        finish_change(l, GN_E_NO_MEMORY, NULL);
}

void gn_locks_set_voters(struct gn_locks *l, struct gn_api_call *call, const struct gn_voter_change_request *request)
{
    if (l->is_closed)
        gn_api_fail(call, GN_E_CLOSED, NULL);
    else if (!gn_replica_ticket(l->parts.replica)->is_owner)
        gn_api_fail(call, GN_E_REFUSED, "only an owner of the space can set its voters");
    else if (l->change_call)
        gn_api_fail(call, GN_E_IN_USE, "this node is already changing the voters of the space");
    else
        start_change(l, call, *request);
}

/* ---- Listings ---- */

static enum gn_api_voter_state describe_seat(struct gn_lock_survey_seat seat)
{
    if (!seat.has_replied)
        return seat.is_silent ? GN_API_VOTER_UNREACHABLE : GN_API_VOTER_UNKNOWN;
    if (seat.role == GN_LOCK_WAITING)
        return GN_API_VOTER_WAITING;
    return seat.role == GN_LOCK_VOTING ? GN_API_VOTER_VOTING : GN_API_VOTER_LOST;
}

static const char *name_of_member(const struct gn_api_members *list, const struct gn_id *id)
{
    for (size_t i = 0; i < list->len; i++)
        if (gn_id_eq(&list->items[i].id, id) && *list->items[i].name)
            return list->items[i].name;
    return NULL;
}

bool gn_locks_has_voters(struct gn_locks *l)
{
    return voters_of(l)->len > 0;
}

static void start_survey(struct gn_locks *l, bool is_awaited)
{
    struct gn_lock_machine *m = machine_of(l);
    if (!m->survey)
        m->survey = gn_lock_survey_new(gn_lock_driver_env(l->driver), gn_voter_latest(m->voter));
    const bool is_new = m->survey && gn_lock_survey_refresh(m->survey, gn_lock_driver_time().now);
    l->is_survey_awaited = is_awaited || (l->is_survey_awaited && !is_new);
    gn_lock_driver_run(l->driver);
}

static void list_seats(const struct gn_locks *l, struct gn_api_members *list)
{
    const struct gn_voter_list *voters = voters_of(l);
    list->voters.len = voters->len;
    for (size_t i = 0; i < voters->len; i++) {
        const struct gn_id *id = &voters->seats[i].id;
        list->voters.items[i] = (struct gn_api_voter){
            .id = *id, .name = name_of_member(list, id), .is_self = is_this_node(l, id), .state = GN_API_VOTER_UNKNOWN};
    }
}

static void read_survey(const struct gn_locks *l, struct gn_api_members *list)
{
    const struct gn_lock_survey *survey = machine_of(l)->survey;
    for (size_t i = 0; survey && i < list->voters.len; i++) {
        const struct gn_lock_survey_seat seat = gn_lock_survey_seat(survey, i, gn_lock_driver_time().now);
        list->voters.items[i].state = describe_seat(seat);
        list->pending += seat.is_pending && l->is_survey_awaited;
    }
}

void gn_locks_list_voters(struct gn_locks *l, struct gn_api_members *list, bool is_awaited)
{
    if (!l->is_closed && gn_locks_has_voters(l))
        start_survey(l, is_awaited);
    list_seats(l, list);
    read_survey(l, list);
}

void gn_locks_sample_voters(struct gn_locks *l, struct gn_api_members *list)
{
    const bool is_voter = gn_voter_list_find(voters_of(l), gn_host_id(l->parts.env->host)) < voters_of(l)->len;
    list_seats(l, list);
    if (l->is_closed || !is_voter)
        return;
    read_survey(l, list);
    start_survey(l, false);
}

void gn_locks_list_new_voters(struct gn_locks *l, struct gn_api_members *list)
{
    list_seats(l, list);
    const unsigned voting = machine_of(l)->outcome.voting;
    for (size_t i = 0; i < list->voters.len; i++)
        list->voters.items[i].state = voting >> i & 1U ? GN_API_VOTER_VOTING : GN_API_VOTER_WAITING;
}

/* Returns `out`, or NULL if the name cannot be decrypted or is not text. */
static const char *show_lock_name(const struct gn_locks *l, char out[GN_KV_ENTRY_KEY_MAX + 1U], struct gn_slice key)
{
    uint8_t bytes[GN_KV_ENTRY_KEY_MAX];
    const struct gn_slice name = gn_replica_show_name(l->parts.replica, bytes, key);
    const bool can_decrypt = gn_replica_ticket(l->parts.replica)->seal != GN_KV_SEAL_CLOSED;
    if (!can_decrypt || name.len == 0 || !gn_utf8_is_text(name.data, name.len))
        return NULL;
    out[name.len] = '\0';
    return memcpy(out, name.data, name.len);
}

void gn_locks_describe(struct gn_locks *l, struct gn_api_members *list, struct gn_locks_listing *held, bool is_awaited)
{
    struct gn_lock_grant grants[GN_LOCK_LISTED_MAX];
    gn_locks_list_voters(l, list, is_awaited);
    const struct gn_lock_machine *m = machine_of(l);
    size_t len = gn_holder_list(m->holder, grants, GN_LOCK_LISTED_MAX);
    if (m->survey)
        len = gn_lock_survey_list(m->survey, grants, len, gn_lock_driver_time().now);
    for (size_t i = 0; i < len; i++)
        held->items[i] = (struct gn_api_lock){.name = show_lock_name(l, held->names[i], grants[i].key),
                                              .holder = grants[i].requester,
                                              .holder_name = name_of_member(list, &grants[i].requester),
                                              .is_self = is_this_node(l, &grants[i].requester),
                                              .fence = grants[i].number};
    list->locks = held->items;
    list->locks_len = len;
}

/* ---- Life cycle ---- */

struct gn_locks *gn_locks_new(const struct gn_lock_parts *parts)
{
    struct gn_locks *l = gn_alloc_zeroed(parts->env->alloc, 1, sizeof *l);
    if (!l)
        return NULL;
    l->parts = *parts;
    gn_list_init(&l->clients);
    l->driver = gn_lock_driver_new(parts, report_next_event, l);
    if (l->driver)
        return l;
    gn_locks_free(l);
    return NULL;
}

static struct lock_client *first_waiter(const struct gn_locks *l)
{
    GN_LIST_FOR (n, &l->clients)
        if (!GN_CONTAINER_OF(n, struct lock_client, node)->was_granted)
            return GN_CONTAINER_OF(n, struct lock_client, node);
    return NULL;
}

void gn_locks_tick(struct gn_locks *l)
{
    /* The voters ignore a revoked writer, so its wait would never end. */
    for (struct lock_client *c; (c = first_waiter(l)) && !may_write(l);)
        finish_client(c, GN_E_REFUSED, NO_WRITER);
    gn_lock_driver_run(l->driver);
}

void gn_locks_close(struct gn_locks *l, bool is_leaving)
{
    struct gn_lock_machine *m = machine_of(l);
    l->is_closed = true;
    for (struct gn_list_node *n; (n = gn_list_pop_front(&l->clients));)
        finish_client(GN_CONTAINER_OF(n, struct lock_client, node), GN_E_CLOSED,
                      "the lock ends, because the node is stopping or has left the space");
    gn_voter_change_free(m->change);
    m->change = NULL;
    if (l->change_call)
        finish_change(l, GN_E_CLOSED, NULL);
    gn_lock_driver_close(l->driver, is_leaving);
}

void gn_locks_free(struct gn_locks *l)
{
    if (!l)
        return;
    GN_CHECK(gn_list_is_empty(&l->clients) && !l->change_call);
    gn_lock_driver_free(l->driver);
    gn_alloc_free(l->parts.env->alloc, l);
}
