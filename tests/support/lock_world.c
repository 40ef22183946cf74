/* tests/support/lock_world.c - the services of each node, the clients, and the loop of events. */
#include "tests/support/lock_world.h"

#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/minmax.h"
#include "tests/support/step_crypto.h"

#define FIRST_WALL_MS INT64_C(1800000000000)
#define UPTIME GN_SECONDS(100)

struct packet {
    struct gn_heap_node node;
    enum { PACKET_MESSAGE, PACKET_GOSSIP, PACKET_SYNC } type;
    struct lock_node *from, *to;
    gn_time_us sent_at, arrives_at;
    uint64_t number;
    size_t len;
    uint8_t bytes[];
};

static uint64_t draw(struct lock_world *w, uint64_t bound)
{
    return gn_rng_u32(&w->rng) % bound;
}

static size_t index_of(const struct lock_node *n)
{
    return n->env.self.b[0];
}

/* ---- Clocks ---- */

struct gn_lock_time lock_world_time(const struct lock_node *n)
{
    const gn_time_us elapsed = n->world->now * n->rate / 1000U;
    return (struct gn_lock_time){.now = UPTIME + elapsed,
                                 .wall_ms = (uint64_t)(FIRST_WALL_MS + n->wall_off_ms) + n->world->now / 1000U};
}

/* Returns the first true time at which the node's clock shows `local`. */
static gn_time_us true_time(const struct lock_node *n, gn_time_us local)
{
    return local == GN_TIME_NEVER ? local : (gn_time_sub(local, UPTIME) * 1000U + n->rate - 1U) / n->rate;
}

/* ---- The network ---- */

static bool arrives_before(const struct gn_heap_node *left, const struct gn_heap_node *right)
{
    const struct packet *a = (const struct packet *)left, *b = (const struct packet *)right;
    return a->arrives_at != b->arrives_at ? a->arrives_at < b->arrives_at : a->number < b->number;
}

static void post_packet(struct lock_node *from, struct lock_node *to, unsigned type, struct gn_slice bytes)
{
    struct lock_world *w = from->world;
    const bool is_remote = from != to;
    if (is_remote && (w->is_cut[index_of(from)][index_of(to)] || draw(w, 100) < w->loss_percent))
        return;
    const bool is_late = is_remote && draw(w, 100) < w->late_percent;
    const unsigned copies = is_late && draw(w, 2) ? 2U : 1U;
    for (unsigned copy = 0; copy < copies; copy++) {
        const gn_time_us delay = is_late && copy == 0 ? draw(w, GN_SECONDS(6)) : w->delay - draw(w, w->delay / 2U);
        struct packet *p = malloc(sizeof *p + bytes.len);
        GN_CHECK(p);
        *p = (struct packet){.type = type, .from = from, .to = to, .sent_at = w->now, .len = bytes.len};
        p->arrives_at = w->now + (is_remote ? delay : 0);
        p->number = w->packets_sent++;
        if (bytes.len > 0)
            memcpy(p->bytes, bytes.data, bytes.len);
        gn_heap_insert(&w->packets, &p->node);
    }
}

static void send_message(void *data, const struct gn_id *to, const struct gn_lock_message *message)
{
    static uint8_t bytes[GN_LOCK_MESSAGE_MAX];
    struct lock_node *n = data;
    post_packet(n, &n->world->nodes[to->b[0]], PACKET_MESSAGE, gn_lock_wire_encode(bytes, message));
}

/* ---- Disks and replicas ---- */

static bool is_node_ephemeral(void *data)
{
    return ((const struct lock_node *)data)->is_ephemeral;
}

/* A write that has failed may nevertheless have reached the disk. */
static bool save_record(void *data, struct gn_slice record)
{
    struct lock_node *n = data;
    const bool fails = n->world->now < n->disk_fails_until;
    n->saves++;
    if (record.len > sizeof n->record.bytes || (fails && draw(n->world, 2)))
        return false;
    n->record.len = record.len;
    memcpy(n->record.bytes, record.data, record.len);
    return !fails;
}

static bool read_job(void *data, struct gn_lock_key *out, struct gn_slice key)
{
    const struct lock_node *n = data;
    const uint64_t version = n->memory.versions[key.data[0]];
    *out = (struct gn_lock_key){.version = version,
                                .is_live = version != 0,
                                .is_mark = version != 0,
                                .is_durable = version != 0 && version == n->disk.versions[key.data[0]]};
    return true;
}

static void commit_soon(struct lock_node *n)
{
    n->commits_at = gn_time_min(n->commits_at, n->world->now + draw(n->world, 2U * n->world->delay));
}

static void gossip(struct lock_node *n, const struct lock_replica *news)
{
    for (size_t i = 0; i < LOCK_NODES; i++)
        if (i != index_of(n))
            post_packet(n, &n->world->nodes[i], PACKET_GOSSIP, gn_slice_of(news, sizeof *news));
    commit_soon(n);
}

static void merge_replica(struct lock_node *n, const struct lock_replica *other)
{
    for (size_t i = 0; i < LOCK_SLOTS; i++)
        n->memory.versions[i] = gn_max(n->memory.versions[i], other->versions[i]);
    if (other->voters.generation >= n->memory.voters.generation &&
        memcmp(other->voters.signature, n->memory.voters.signature, sizeof other->voters.signature) != 0)
        gn_lock_machine_learn(&n->machine, &other->voters, lock_world_time(n));
    n->due = 0;
    commit_soon(n);
}

static void request_sync(void *data, const struct gn_id *member)
{
    struct lock_node *n = data;
    for (size_t i = 0; i < LOCK_NODES; i++)
        if (i != index_of(n) && (!member || member->b[0] == i))
            post_packet(n, &n->world->nodes[i], PACKET_SYNC, gn_slice_of(NULL, 0));
}

static void forget_syncs(void *data)
{
    struct lock_node *n = data;
    n->syncs_since = n->world->now;
}

static bool has_synced(void *data, const struct gn_id *member)
{
    const struct lock_node *n = data;
    for (size_t i = 0; i < LOCK_NODES; i++)
        if (i != index_of(n) && (!member || member->b[0] == i) && n->synced_at[i] <= n->syncs_since)
            return false;
    return true;
}

static void complete_sync(const struct packet *p)
{
    struct lock_node *a = p->from, *b = p->to;
    if (!a->is_running || a->paused_until > a->world->now || a->world->is_cut[index_of(b)][index_of(a)])
        return;
    merge_replica(a, &b->memory);
    merge_replica(b, &a->memory);
    a->disk = a->memory;
    b->disk = b->memory;
    a->synced_at[index_of(b)] = gn_time_max(a->synced_at[index_of(b)], p->sent_at);
}

/* ---- The clients, and the judgement ---- */

static void report_fault(struct lock_world *w, const char *fault)
{
    w->fault = w->fault ? w->fault : fault;
}

static bool is_worked_on(const struct lock_world *w, const struct lock_client *c)
{
    for (size_t i = 0; i < LOCK_NODES * LOCK_CLIENT_KINDS; i++) {
        const struct lock_client *other = &w->nodes[i / LOCK_CLIENT_KINDS].clients[i % LOCK_CLIENT_KINDS];
        if (other != c && other->key == c->key && other->works_until > w->now)
            return true;
    }
    return false;
}

/* The next request waits for the end of the work, so that `works_until` always belongs to `key`. */
static void make_idle(struct lock_world *w, struct lock_client *c)
{
    c->state = LOCK_IDLE;
    c->acts_at = w->work_max ? gn_time_max(w->now, c->works_until) + draw(w, GN_SECONDS(4)) : GN_TIME_NEVER;
}

static void start_work(struct lock_world *w, struct lock_client *c, uint64_t fence)
{
    if (fence <= w->fences[c->key])
        report_fault(w, "a fence fell");
    if (c->key != 0 && w->has_run[c->key])
        report_fault(w, "a slot ran twice");
    w->has_run[c->key] = true;
    w->jobs += c->key != 0;
    w->fences[c->key] = c->fence = fence;
    c->state = LOCK_WORKING;
    c->acquisitions++;
    c->acquired_at = w->now;
    c->acts_at = w->work_max ? w->now + draw(w, c->key == 0 && draw(w, 2) ? w->work_max : GN_MS(500)) : GN_TIME_NEVER;
}

static void handle_event(struct lock_node *n, const struct gn_holder_event *event)
{
    struct lock_world *w = n->world;
    struct lock_client *c = event->client;
    if (event->type == GN_HOLDER_MARK) {
        struct lock_replica news = {0};
        news.versions[c->key] = n->memory.versions[c->key] = gn_kv_version_at(lock_world_time(n).wall_ms);
        gossip(n, &news);
    } else if (event->type == GN_HOLDER_HELD) {
        if (is_worked_on(w, c))
            report_fault(w, "two holders overlap");
        if (c->state == LOCK_WAITING)
            start_work(w, c, event->fence);
        else if (event->fence != w->fences[c->key])
            report_fault(w, "a fence fell");
        c->secret = event->secret;
        c->works_until = true_time(n, event->until);
    } else {
        const bool is_loss = event->type == GN_HOLDER_LAPSED || event->type == GN_HOLDER_SUPERSEDED;
        if (is_loss && c->state != LOCK_WORKING)
            report_fault(w, "a client lost a lock that it never had");
        c->losses += is_loss;
        make_idle(w, c);
    }
}

void lock_world_acquire(struct lock_node *n, enum lock_client_kind kind)
{
    struct lock_client *c = &n->clients[kind];
    GN_CHECK(c->state == LOCK_IDLE && c->works_until <= n->world->now);
    c->key = kind == LOCK_ONCE ? (uint8_t)gn_min(1U + n->world->now / LOCK_SLOT_LENGTH, LOCK_SLOTS - 1U) : 0;
    c->state = LOCK_WAITING;
    c->acts_at = GN_TIME_NEVER;
    const struct gn_holder_request request = {
        .key = gn_slice_of(&c->key, 1), .is_once = kind == LOCK_ONCE, .client = c};
    const enum gn_err err = gn_holder_acquire(n->machine.holder, &request, lock_world_time(n));
    GN_CHECK(!err);
    n->due = 0;
}

void lock_world_release(struct lock_node *n, enum lock_client_kind kind)
{
    struct lock_client *c = &n->clients[kind];
    c->works_until = 0;
    c->acts_at = GN_TIME_NEVER;
    (void)gn_holder_release(n->machine.holder, gn_slice_of(&c->key, 1), c->secret);
    n->due = 0;
}

static void run_client(struct lock_node *n, enum lock_client_kind kind)
{
    struct lock_client *c = &n->clients[kind];
    if (c->state == LOCK_IDLE && gn_voter_latest(n->machine.voter)->len > 0) {
        lock_world_acquire(n, kind);
    } else if (c->state == LOCK_WORKING && draw(n->world, 10) > 0) {
        lock_world_release(n, kind);
    } else {
        gn_holder_abandon(n->machine.holder, c);
        make_idle(n->world, c);
    }
}

/* ---- Voters ---- */

void lock_world_change(struct lock_node *n, unsigned voters, bool force)
{
    struct gn_voter_change_request request = {.force = force, .owner = &n->world->owner};
    if (!n->is_running || n->machine.change)
        return;
    for (size_t i = 0; i < LOCK_NODES; i++)
        if (voters >> i & 1U)
            request.ids[request.len++] = n->world->nodes[i].env.self;
    n->machine.change = gn_voter_change_new(&n->env, gn_voter_latest(n->machine.voter), &request);
    n->due = 0;
}

bool lock_world_has_lost_majority(const struct lock_world *w)
{
    unsigned intact = 0;
    for (size_t i = 0; i < w->latest.len; i++)
        intact |= (unsigned)!w->nodes[w->latest.seats[i].id.b[0]].has_lost_vote << i;
    return !gn_voter_list_is_majority(&w->latest, intact);
}

static void note_list(struct lock_node *n)
{
    struct lock_world *w = n->world;
    const struct gn_voter_list *list = gn_voter_latest(n->machine.voter);
    if (memcmp(list->signature, n->memory.voters.signature, sizeof list->signature) == 0)
        return;
    n->memory.voters = *list;
    commit_soon(n);
    if (list->generation <= w->latest.generation)
        return;
    gossip(n, &(struct lock_replica){.voters = *list});
    if (list->generation > w->latest.generation + 1U) { /* The keys of jobs may have been lost with the majority. */
        memset(w->has_run, 0, sizeof w->has_run);
        w->forced_changes++;
    }
    w->latest = *list;
    w->changes++;
    for (size_t i = 0; i < LOCK_NODES; i++)
        w->nodes[i].has_lost_vote = false;
}

/* ---- The life of a node ---- */

static void start_node(struct lock_node *n)
{
    const struct gn_slice record = gn_slice_of(n->record.bytes, n->record.len);
    const bool is_ready = gn_lock_machine_init(&n->machine, &n->env, record, lock_world_time(n));
    GN_CHECK(is_ready);
    n->is_running = true;
    n->memory = n->disk;
    gn_lock_machine_learn(&n->machine, &n->disk.voters, lock_world_time(n));
    for (size_t i = 0; i < LOCK_CLIENT_KINDS; i++)
        make_idle(n->world, &n->clients[i]);
}

void lock_world_stop(struct lock_node *n, enum lock_stop how, gn_time_us downtime)
{
    if (n->is_running && how == LOCK_STOP_CLEANLY) {
        gn_voter_stop(n->machine.voter, lock_world_time(n));
        n->disk = n->memory;
    }
    if (how == LOCK_RESTORE) {
        n->record.len = 0;
        n->disk = n->backup;
        n->has_lost_vote = true;
    }
    gn_lock_machine_fini(&n->machine);
    GN_CHECK(n->heap.live == 0);
    n->is_running = false;
    n->paused_until = 0;
    n->commits_at = GN_TIME_NEVER;
    n->starts_at = downtime == GN_TIME_NEVER ? downtime : n->world->now + downtime;
}

static gn_time_us next_step_of(const struct lock_node *n)
{
    if (!n->is_running)
        return n->starts_at;
    const gn_time_us client_at = gn_time_min(n->clients[LOCK_PLAIN].acts_at, n->clients[LOCK_ONCE].acts_at);
    return gn_time_max(n->paused_until, gn_time_min(gn_time_min(n->due, n->commits_at), client_at));
}

static void step_node(struct lock_node *n)
{
    struct gn_holder_event event;
    if (!n->is_running)
        start_node(n);
    if (n->commits_at <= n->world->now) {
        n->disk = n->memory;
        n->commits_at = GN_TIME_NEVER;
    }
    for (unsigned kind = 0; kind < LOCK_CLIENT_KINDS; kind++)
        if (n->clients[kind].acts_at <= n->world->now)
            run_client(n, (enum lock_client_kind)kind);
    for (bool has_event = true; has_event;) {
        n->due = true_time(n, gn_lock_machine_tick(&n->machine, lock_world_time(n)));
        has_event = gn_holder_next(n->machine.holder, &event);
        if (has_event)
            handle_event(n, &event);
    }
    note_list(n);
}

static void deliver_packet(struct lock_world *w, struct packet *p)
{
    struct lock_node *n = p->to;
    struct lock_replica news;
    if (n->paused_until > w->now) {
        p->arrives_at = n->paused_until;
        gn_heap_insert(&w->packets, &p->node);
        return;
    }
    if (n->is_running && p->type == PACKET_MESSAGE)
        gn_lock_machine_receive(&n->machine, &p->from->env.self, true, gn_slice_of(p->bytes, p->len),
                                lock_world_time(n));
    else if (n->is_running && p->type == PACKET_GOSSIP)
        merge_replica(n, memcpy(&news, p->bytes, sizeof news));
    else if (n->is_running)
        complete_sync(p);
    if (n->is_running)
        step_node(n);
    free(p);
}

void lock_world_run(struct lock_world *w, gn_time_us duration)
{
    const gn_time_us end = w->now + duration;
    while (!w->fault) {
        struct packet *p = (struct packet *)gn_heap_peek(&w->packets);
        struct lock_node *first = NULL;
        gn_time_us at = p ? p->arrives_at : GN_TIME_NEVER;
        for (size_t i = 0; i < LOCK_NODES; i++) {
            if (next_step_of(&w->nodes[i]) < at) {
                first = &w->nodes[i];
                at = next_step_of(first);
            }
        }
        w->now = gn_time_max(w->now, gn_time_min(at, end));
        if (at > end)
            return;
        if (first)
            step_node(first);
        else
            deliver_packet(w, (struct packet *)gn_heap_pop(&w->packets));
    }
}

struct lock_world *lock_world_new(uint64_t seed)
{
    struct lock_world *w = calloc(1, sizeof *w);
    GN_CHECK(w);
    gn_rng_init_test(&w->rng, seed, 0);
    gn_heap_init(&w->packets, arrives_before);
    step_crypto_init(&w->owner, &w->space);
    w->delay = GN_MS(20);
    for (size_t i = 0; i < LOCK_NODES; i++) {
        struct lock_node *n = &w->nodes[i];
        gn_failing_alloc_init(&n->heap, 0);
        n->world = w;
        n->rate = 1000;
        n->commits_at = GN_TIME_NEVER;
        n->env = (struct gn_lock_env){.alloc = &n->heap.alloc,
                                      .crypto = &w->owner,
                                      .rng = &w->rng,
                                      .space = w->space,
                                      .self = {{(uint8_t)i, 1}},
                                      .is_ephemeral = is_node_ephemeral,
                                      .send = send_message,
                                      .save = save_record,
                                      .read_key = read_job,
                                      .sync = request_sync,
                                      .forget_syncs = forget_syncs,
                                      .has_synced = has_synced,
                                      .data = n};
        start_node(n);
    }
    return w;
}

void lock_world_free(struct lock_world *w)
{
    for (size_t i = 0; i < LOCK_NODES; i++)
        lock_world_stop(&w->nodes[i], LOCK_CRASH, GN_TIME_NEVER);
    for (struct gn_heap_node *n; (n = gn_heap_pop(&w->packets));)
        free(n);
    free(w);
}
