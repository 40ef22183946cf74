/* node/folders/pull.c - chooses a member for each request, and feeds the streams to the members.
 *
 * Each member has two lanes with a stream each: one for files of up to 4 MiB, and one for larger files. A member
 * must hash a large file before it can send it, and small files should not wait for that. Every lane has its own
 * queue and window, so a slow member delays only the requests that were assigned to it.
 *
 * Callbacks from streams and jobs only mark a request as touched. All decisions are made in on_wake.
 */
#include "node/folders/pull.h"

#include "base/map.h"
#include "base/os_clock.h"
#include "node/folders/channel.h"
#include "node/folders/os_content.h"
#include "storage/blob/os_sha256.h"

#define TICK GN_MS(100)
#define LARGE_ACTIVE_MAX 8U /* Maximum number of large files that share a lane's stream. */
/* A member that was unreachable or sent MISMATCHES_MAX wrong contents in a row is asked last for this long. */
#define AVOID_FOR GN_SECONDS(30)
#define MISMATCHES_MAX 16U

_Static_assert(GN_FOLDER_PULL_MEMBERS_MAX <= 64U, "a request has one bit for each member");

struct lane {
    struct member *member;
    struct gn_folder_channel *channel; /* NULL until a request must be sent. */
    struct gn_list ready;              /* The active files that may have a request to send. */
    struct gn_list waiting;            /* The large files that are not active yet. */
    unsigned active;
};

struct member {
    struct gn_folder_pull *pull;
    struct gn_contact contact;
    gn_time_us avoid_until;
    unsigned mismatches;
    struct lane lanes[2];
};

struct want {
    struct gn_list_node touched; /* The node in puller->touched or puller->deferred. */
    struct gn_list_node queued;  /* The node in lane->ready or lane->waiting. */
    struct gn_folder_puller *puller;
    struct gn_folder_pull *pull; /* NULL after the request was cancelled. */
    struct gn_folder_staging *staging;
    uint64_t tag;
    struct gn_merkle_hash root;
    uint64_t length;
    struct gn_id author;
    uint64_t asked;    /* Bit i is set if pull->members[i] was asked. */
    enum gn_err why;   /* The most informative reason for which members have not delivered. */
    struct lane *lane; /* The lane of the current attempt, or NULL. */
    bool active;       /* True if the request counts in lane->active. */
    bool draining;     /* True if the request was cancelled and counts in puller->draining. */
    unsigned replies;  /* Number of outstanding replies. */
};

struct gn_folder_pull {
    struct gn_list_node node;
    struct gn_folder_puller *puller;
    struct gn_folder_copies copies;
    struct gn_folder_pull_owner owner;
    struct gn_map wants; /* Maps the tag of each unfinished request to its struct want pointer. */
    struct member *members[GN_FOLDER_PULL_MEMBERS_MAX];
    size_t members_len;
    uint64_t bytes;
    char path[];
};

struct gn_folder_puller {
    struct gn_folder_shared shared;
    struct gn_alarm wake;
    struct gn_list pulls;
    struct gn_list touched;
    /* Number of cancelled requests whose jobs may still write. New requests wait in `deferred` meanwhile, because
     * they may use the same staging files. */
    unsigned draining;
    struct gn_list deferred;
};

/* Makes the event loop call on_wake soon. */
static void wake(void *data)
{
    struct gn_folder_puller *puller = data;
    gn_alarm_soon(&puller->wake);
}

static void touch(void *data)
{
    struct want *w = data;
    if (gn_list_is_linked(&w->touched))
        return;
    gn_list_push_back(&w->puller->touched, &w->touched);
    wake(w->puller);
}

/* ---- lanes ---- */

static bool is_large(const struct want *w)
{
    return w->length > GN_FOLDER_CONTENT_GROUP;
}

static void activate(struct want *w)
{
    GN_CHECK(!w->active && (!is_large(w) || w->lane->active < LARGE_ACTIVE_MAX));
    w->active = true;
    w->lane->active++;
    gn_list_push_back(&w->lane->ready, &w->queued);
}

static void leave_lane(struct want *w)
{
    struct lane *lane = w->lane;
    gn_list_remove(&w->queued);
    w->lane = NULL;
    if (!lane || !w->active)
        return;
    w->active = false;
    GN_CHECK(lane->active > 0);
    lane->active--;
    struct gn_list_node *next = gn_list_pop_front(&lane->waiting);
    if (next)
        activate(GN_CONTAINER_OF(next, struct want, queued));
}

/* Ends the request's attempt because its member did not deliver. */
static void fail_attempt(struct want *w, enum gn_err why)
{
    gn_folder_staging_stop(w->staging);
    if (why != GN_E_UNREACHABLE && (why != GN_E_NOT_FOUND || w->why == GN_E_UNREACHABLE))
        w->why = why;
    touch(w);
}

static void on_replied(void *token, struct gn_folder_reply *reply, enum gn_err err)
{
    struct want *w = token;
    GN_CHECK(w->replies > 0);
    w->replies--;
    if (err) {
        fail_attempt(w, err);
        return;
    }
    if (w->pull)
        w->pull->bytes += reply->len;
    gn_folder_staging_receive(w->staging, reply);
    touch(w);
}

static void close_channel(struct lane *lane)
{
    gn_folder_channel_close(lane->channel);
    lane->channel = NULL;
}

/* Moves all requests of a lane on to their next member. */
static void fail_lane(struct lane *lane, gn_time_us now)
{
    void *value;
    close_channel(lane);
    lane->member->avoid_until = gn_time_add(now, AVOID_FOR);
    for (uint32_t cursor = 0; gn_map_next(&lane->member->pull->wants, &cursor, NULL, &value);) {
        struct want *w = *(struct want **)value;
        if (w->lane == lane)
            fail_attempt(w, GN_E_UNREACHABLE);
    }
}

static bool open_channel(struct lane *lane)
{
    struct gn_folder_pull *pull = lane->member->pull;
    const struct gn_folder_channel_owner owner = {.data = pull->puller, .replied = on_replied, .changed = wake};
    return gn_folder_channel_new(&lane->channel, &pull->puller->shared, &lane->member->contact, pull->copies.seal_key,
                                 &owner) == GN_OK;
}

/* Sends requests until the lane's window is full. Large files take turns, and small files finish in order. */
static void feed_lane(struct lane *lane, gn_time_us now)
{
    struct gn_list_node *n;
    while ((n = gn_list_first(&lane->ready)) && (!lane->channel || gn_folder_channel_has_room(lane->channel))) {
        struct want *w = GN_CONTAINER_OF(n, struct want, queued);
        struct gn_folder_wire_request r;
        enum gn_err err;
        if (!gn_folder_staging_next(w->staging, &r)) {
            gn_list_remove(&w->queued);
            if (gn_folder_staging_state(w->staging, &err) != GN_FOLDER_STAGING_RUNNING)
                touch(w);
            continue;
        }
        if (!lane->channel && !open_channel(lane)) {
            fail_lane(lane, now);
            return;
        }
        gn_folder_channel_send(lane->channel, &r, w);
        w->replies++;
        if (is_large(w))
            gn_list_move_back(&lane->ready, &w->queued);
    }
}

/* Checks the lane's stream and sends its requests. Returns true if the lane has a stream. */
static bool run_lane(struct lane *lane, gn_time_us now)
{
    const enum gn_folder_channel_state state =
        lane->channel ? gn_folder_channel_check(lane->channel, now) : GN_FOLDER_CHANNEL_UNUSED;
    if (state == GN_FOLDER_CHANNEL_FAILED)
        fail_lane(lane, now);
    else if (state == GN_FOLDER_CHANNEL_UNUSED)
        close_channel(lane);
    else
        gn_folder_channel_resume(lane->channel);
    feed_lane(lane, now);
    return lane->channel != NULL;
}

/* ---- members ---- */

static void free_members(struct gn_folder_pull *pull)
{
    while (pull->members_len > 0) {
        struct member *m = pull->members[--pull->members_len];
        close_channel(&m->lanes[0]);
        close_channel(&m->lanes[1]);
        gn_alloc_free(pull->puller->shared.env.alloc, m);
    }
}

/* Returns the member's index, and adds the member if it is new. Returns SIZE_MAX if it cannot be added. */
static size_t find_member(struct gn_folder_pull *pull, const struct gn_contact *contact)
{
    for (size_t i = 0; i < pull->members_len; i++) {
        if (!gn_id_eq(&pull->members[i]->contact.id, &contact->id))
            continue;
        if (contact->addr.family != GN_ADDR_NONE)
            pull->members[i]->contact.addr = contact->addr;
        return i;
    }
    struct member *m = pull->members_len < GN_FOLDER_PULL_MEMBERS_MAX
                           ? gn_alloc_zeroed(pull->puller->shared.env.alloc, 1, sizeof *m)
                           : NULL;
    if (!m)
        return SIZE_MAX;
    m->pull = pull;
    m->contact = *contact;
    for (size_t i = 0; i < 2; i++) {
        m->lanes[i].member = m;
        gn_list_init(&m->lanes[i].ready);
        gn_list_init(&m->lanes[i].waiting);
    }
    pull->members[pull->members_len] = m;
    return pull->members_len++;
}

/* Returns the index of the next member to ask, or SIZE_MAX if all were asked. The order is: the author, the other
 * listed members, the members that failed recently, and an author that the owner does not list. */
static size_t choose_member(const struct want *w)
{
    struct gn_folder_pull *pull = w->pull;
    struct gn_contact contacts[GN_FOLDER_PULL_MEMBERS_MAX + 1U];
    const size_t listed = pull->owner.members(pull->copies.data, contacts, GN_FOLDER_PULL_MEMBERS_MAX);
    const gn_time_us now = gn_os_clock_now();
    size_t best = SIZE_MAX;
    unsigned best_rank = UINT_MAX;
    contacts[listed] = (struct gn_contact){.id = w->author};
    for (size_t i = 0; i < listed + !gn_id_is_zero(&w->author); i++) {
        const bool is_self = gn_id_eq(&contacts[i].id, &pull->puller->shared.env.self);
        const size_t index = is_self ? SIZE_MAX : find_member(pull, &contacts[i]);
        if (index == SIZE_MAX || (w->asked >> index & 1U))
            continue;
        const unsigned rank = (i == listed ? 4U : 0U) + (now < pull->members[index]->avoid_until ? 2U : 0U) +
                              !gn_id_eq(&contacts[i].id, &w->author);
        if (rank < best_rank) {
            best = index;
            best_rank = rank;
        }
    }
    return best;
}

/* ---- requests ---- */

static void free_want(struct want *w)
{
    const struct gn_alloc *alloc = w->puller->shared.env.alloc;
    GN_CHECK(w->replies == 0 && !w->active && !w->draining && !gn_list_is_linked(&w->queued));
    gn_list_remove(&w->touched);
    gn_folder_staging_free(w->staging);
    gn_alloc_free(alloc, w);
}

static void finish(struct want *w, enum gn_folder_pull_outcome outcome, enum gn_err err)
{
    struct gn_folder_pull *pull = w->pull;
    const uint64_t tag = w->tag;
    leave_lane(w);
    (void)gn_map_remove(&pull->wants, &tag);
    free_want(w);
    pull->owner.done(pull->copies.data, tag, outcome, err);
}

/* Notifies the member of the last attempt that its file has other content. */
static void report_mismatch(struct want *w)
{
    struct member *m = w->lane->member;
    struct gn_folder_wire_request r = {.op = GN_FOLDER_WIRE_MISMATCH, .length = w->length};
    memcpy(r.root, w->root.b, sizeof r.root);
    if (w->lane->channel)
        gn_folder_channel_send(w->lane->channel, &r, NULL);
    if (++m->mismatches >= MISMATCHES_MAX)
        m->avoid_until = gn_time_add(gn_os_clock_now(), AVOID_FOR);
    w->why = GN_E_CHANGED;
}

static void try_next_member(struct want *w)
{
    const size_t index = choose_member(w);
    if (index == SIZE_MAX) {
        finish(w, GN_FOLDER_PULL_UNAVAILABLE, w->why);
        return;
    }
    leave_lane(w);
    w->asked |= UINT64_C(1) << index;
    w->lane = &w->pull->members[index]->lanes[is_large(w)];
    gn_folder_staging_start(w->staging);
    if (is_large(w) && w->lane->active >= LARGE_ACTIVE_MAX)
        gn_list_push_back(&w->lane->waiting, &w->queued);
    else
        activate(w);
}

static void reap_cancelled(struct want *w)
{
    struct gn_folder_puller *puller = w->puller;
    if (gn_folder_staging_is_busy(w->staging))
        return;
    GN_CHECK(!w->draining || puller->draining > 0);
    if (w->draining && --puller->draining == 0)
        for (struct gn_list_node *n; (n = gn_list_pop_front(&puller->deferred));)
            gn_list_push_back(&puller->touched, n);
    w->draining = false;
    if (w->replies == 0)
        free_want(w);
}

static void advance(struct want *w)
{
    enum gn_err err;
    const enum gn_folder_staging_state state = gn_folder_staging_state(w->staging, &err);
    if (!w->pull) {
        reap_cancelled(w);
    } else if (w->asked == 0 && w->puller->draining > 0) {
        gn_list_push_back(&w->puller->deferred, &w->touched);
    } else if (state == GN_FOLDER_STAGING_RUNNING) {
        if (w->active && !gn_list_is_linked(&w->queued))
            gn_list_push_front(&w->lane->ready, &w->queued);
    } else if (gn_folder_staging_is_busy(w->staging) || w->replies > 0) {
        return; /* The attempt has ended, and its last job or reply will touch the request again. */
    } else if (state == GN_FOLDER_STAGING_DONE) {
        w->lane->member->mismatches = 0;
        finish(w, GN_FOLDER_PULL_STAGED, GN_OK);
    } else if (state == GN_FOLDER_STAGING_FAILED) {
        finish(w, GN_FOLDER_PULL_FAILED, err);
    } else {
        if (state == GN_FOLDER_STAGING_MISMATCH)
            report_mismatch(w);
        try_next_member(w);
    }
}

enum gn_err gn_folder_pull_add(struct gn_folder_pull *pull, const struct gn_folder_pull_want *want)
{
    struct gn_folder_puller *puller = pull->puller;
    void *slot;
    if (want->length == 0)
        return GN_E_INVALID;
    if (want->length > GN_MERKLE_LENGTH_MAX || strlen(want->staging) > GN_FOLDER_COPY_PATH_MAX ||
        (want->old && strlen(want->old) > GN_FOLDER_COPY_PATH_MAX))
        return GN_E_LIMIT;
    /* Requests refer to members by index, so a full table can be emptied only while there is no request. */
    if (pull->members_len == GN_FOLDER_PULL_MEMBERS_MAX && gn_map_len(&pull->wants) == 0)
        free_members(pull);
    const enum gn_err err = gn_map_add(&pull->wants, &slot, &want->tag);
    if (err)
        return err;
    struct want *w = gn_alloc_zeroed(puller->shared.env.alloc, 1, sizeof *w);
    const struct gn_folder_staging_config config = {.root = want->root,
                                                    .length = want->length,
                                                    .folder = pull->path,
                                                    .path = want->staging,
                                                    .old = want->old,
                                                    .data = w,
                                                    .changed = touch};
    struct gn_folder_staging *staging = w ? gn_folder_staging_new(&puller->shared, &config) : NULL;
    if (!staging) {
        gn_alloc_free(puller->shared.env.alloc, w);
        (void)gn_map_remove(&pull->wants, &want->tag);
        return GN_E_NO_MEMORY;
    }
    *w = (struct want){.puller = puller,
                       .pull = pull,
                       .staging = staging,
                       .tag = want->tag,
                       .root = want->root,
                       .length = want->length,
                       .author = want->author,
                       .why = GN_E_UNREACHABLE};
    *(struct want **)slot = w;
    touch(w);
    return GN_OK;
}

void gn_folder_pull_cancel(struct gn_folder_pull *pull, uint64_t tag)
{
    struct want **slot = gn_map_get(&pull->wants, &tag);
    if (!slot)
        return;
    struct want *w = *slot;
    (void)gn_map_remove(&pull->wants, &tag);
    leave_lane(w);
    gn_folder_staging_stop(w->staging);
    w->pull = NULL;
    w->draining = gn_folder_staging_is_busy(w->staging);
    pull->puller->draining += w->draining;
    gn_list_remove(&w->touched);
    touch(w);
}

/* ---- the event loop ---- */

/* Advances the touched requests, and then feeds all lanes. Runs every TICK while any lane has a stream. */
static void on_wake(void *data)
{
    struct gn_folder_puller *puller = data;
    for (struct gn_list_node *n; (n = gn_list_pop_front(&puller->touched));)
        advance(GN_CONTAINER_OF(n, struct want, touched));
    const gn_time_us now = gn_os_clock_now();
    bool has_streams = false;
    GN_LIST_FOR (n, &puller->pulls) {
        const struct gn_folder_pull *pull = GN_CONTAINER_OF(n, struct gn_folder_pull, node);
        for (size_t i = 0; i < 2U * pull->members_len; i++)
            has_streams |= run_lane(&pull->members[i / 2U]->lanes[i % 2U], now);
    }
    gn_folder_staging_flush(&puller->shared);
    if (has_streams)
        gn_alarm_within(&puller->wake, TICK);
}

/* ---- life cycle ---- */

static void destroy_puller(void *data)
{
    struct gn_folder_puller *puller = data;
    on_wake(puller); /* This frees the cancelled requests. */
    GN_CHECK(puller->draining == 0 && puller->shared.backlog == 0 && gn_list_is_empty(&puller->deferred));
    gn_transfer_buffers_fini(&puller->shared.buffers);
    gn_alloc_free(puller->shared.env.alloc, puller);
}

enum gn_err gn_folder_puller_new(struct gn_folder_puller **out, const struct gn_folder_transfer_env *env)
{
    struct gn_folder_puller *puller = gn_alloc_zeroed(env->alloc, 1, sizeof *puller);
    *out = NULL;
    if (!puller)
        return GN_E_NO_MEMORY;
    puller->shared = (struct gn_folder_shared){.env = *env, .sha256 = gn_os_sha256_choose()};
    gn_group_init(&puller->shared.group, env->loop, env->workers, destroy_puller, puller);
    puller->shared.group.after_jobs = on_wake;
    gn_alarm_init(&puller->wake, &puller->shared.group, on_wake, puller);
    gn_transfer_buffers_init(&puller->shared.buffers, &puller->shared.group, env->alloc, GN_TRANSFER_BUF);
    gn_list_init(&puller->shared.unflushed);
    gn_list_init(&puller->pulls);
    gn_list_init(&puller->touched);
    gn_list_init(&puller->deferred);
    *out = puller;
    return GN_OK;
}

void gn_folder_puller_close(struct gn_folder_puller *puller, void (*closed)(void *data), void *data)
{
    GN_CHECK(gn_list_is_empty(&puller->pulls));
    gn_folder_staging_flush(&puller->shared);
    gn_group_close(&puller->shared.group, closed, data);
}

enum gn_err gn_folder_pull_attach(struct gn_folder_pull **out, struct gn_folder_puller *puller,
                                  const struct gn_folder_copies *copies, const struct gn_folder_pull_owner *owner)
{
    const size_t path_size = strlen(copies->path) + 1U;
    struct gn_folder_pull *pull = gn_alloc_zeroed(puller->shared.env.alloc, 1, sizeof *pull + path_size);
    *out = pull;
    if (!pull)
        return GN_E_NO_MEMORY;
    pull->puller = puller;
    pull->owner = *owner;
    pull->copies = *copies;
    pull->copies.path = memcpy(pull->path, copies->path, path_size);
    gn_map_init(&pull->wants, puller->shared.env.alloc, sizeof(uint64_t), sizeof(struct want *),
                GN_FOLDER_PULL_WANTS_MAX);
    gn_list_push_back(&puller->pulls, &pull->node);
    return GN_OK;
}

void gn_folder_pull_detach(struct gn_folder_pull *pull)
{
    void *value;
    if (!pull)
        return;
    for (uint32_t cursor = 0; gn_map_next(&pull->wants, &cursor, NULL, &value);)
        gn_folder_pull_cancel(pull, (*(struct want **)value)->tag);
    free_members(pull);
    gn_map_fini(&pull->wants);
    gn_list_remove(&pull->node);
    gn_alloc_free(pull->puller->shared.env.alloc, pull);
}

uint64_t gn_folder_pull_bytes(const struct gn_folder_pull *pull)
{
    return pull->bytes;
}
