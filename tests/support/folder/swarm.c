/* tests/support/folder/swarm.c - several members of a synced folder, each with a real engine on a model disk and
 * database. */
#include "tests/support/folder/swarm.h"

#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "overlay/folder/path.h"

#define SPIN_ROUNDS 3000U
#define SLOW_TICK GN_MS(100) /* The pause before delayed batches and requests get another chance. */

enum presence { UNKNOWN, PRESENT, DELETED };

struct batch {
    struct gn_id key;
    struct gn_buffer bytes;
    const struct gn_fmember *writer;
    gn_wall_s published_at;
    bool refused; /* The writer was revoked before member 0 received the batch. */
};

struct output {
    size_t batch;
    enum presence presence;
};

struct fetch {
    struct gn_folder_root root;
    const struct gn_fmember *author;
    char staging[96];
    uint64_t length;
    bool started, cancelled;
};

static size_t batch_count(const struct gn_fswarm *s)
{
    return s->batches.len / sizeof(struct batch);
}

static struct batch *batch_at(const struct gn_fswarm *s, size_t i)
{
    return (struct batch *)(void *)s->batches.data + i;
}

static struct fetch *fetch_at(const struct gn_fmember *m, size_t i)
{
    return (struct fetch *)(void *)m->fetches.data + i;
}

static enum presence presence_of(const struct gn_fmember *m, size_t batch)
{
    return batch < m->space.len && !batch_at(m->swarm, batch)->refused ? (enum presence)m->space.data[batch] : UNKNOWN;
}

static void set_presence(struct gn_fmember *m, size_t batch, enum presence presence)
{
    while (m->space.len <= batch)
        GN_CHECK(gn_buffer_append(&m->space, NULL, "", 1));
    m->space.data[batch] = (uint8_t)presence;
}

static bool happens(struct gn_fswarm *s, unsigned percent)
{
    return percent >= 100U || (percent > 0 && gn_rng_below(&s->rng, 100) < percent);
}

static bool connected(const struct gn_fmember *a, const struct gn_fmember *b)
{
    return a != b && a->engine && b->engine && a->partition == b->partition && a->takeovers == b->takeovers;
}

/* ---- The engine's outputs ---- */

static size_t find_batch(const struct gn_fswarm *s, const struct gn_id *key)
{
    size_t i = 0;
    while (i < batch_count(s) && !gn_id_eq(&batch_at(s, i)->key, key))
        i++;
    return i;
}

static void on_publish(void *ctx, const struct gn_id *key, struct gn_slice bytes)
{
    struct gn_fmember *m = ctx;
    struct gn_fswarm *s = m->swarm;
    const struct output output = {find_batch(s, key), PRESENT};
    GN_CHECK(m->writable);
    if (output.batch == batch_count(s)) {
        struct batch batch = {.key = *key, .writer = m};
        GN_CHECK(gn_buffer_append(&batch.bytes, NULL, bytes.data, bytes.len));
        batch.published_at = (gn_wall_s)(gn_fdisk_interface(&m->disk).clock_ns(&m->disk) / 1000000000);
        GN_CHECK(gn_buffer_append(&s->batches, NULL, &batch, sizeof batch));
        s->published++;
        s->published_bytes += bytes.len;
    }
    GN_CHECK(gn_buffer_append(&m->outputs, NULL, &output, sizeof output));
}

static void on_retract(void *ctx, const struct gn_id *key)
{
    struct gn_fmember *m = ctx;
    const struct output output = {find_batch(m->swarm, key), DELETED};
    GN_CHECK(output.batch < batch_count(m->swarm) && gn_buffer_append(&m->outputs, NULL, &output, sizeof output));
    m->swarm->retracted++;
}

static struct fetch *find_fetch(const struct gn_fmember *m, const struct gn_folder_root *root)
{
    for (size_t i = 0; i < m->fetches.len / sizeof(struct fetch); i++) {
        if (memcmp(&fetch_at(m, i)->root, root, sizeof *root) == 0)
            return fetch_at(m, i);
    }
    return NULL;
}

static void on_fetch(void *ctx, const struct gn_folder_fetch *request)
{
    struct gn_fmember *m = ctx;
    struct fetch fetch = {.root = request->root,
                          .length = request->length,
                          .author = &m->swarm->members[(request->author.b[0] >> 3U) % m->swarm->len]};
    const struct gn_folder_path_id id = gn_folder_path_id(gn_slice_str(request->path));
    GN_CHECK(gn_map_set(&m->requested, &id, &(bool){true}) == GN_OK);
    for (size_t i = 0; i < m->fetches.len / sizeof fetch; i++)
        m->swarm->overstaged |= strcmp(fetch_at(m, i)->staging, request->staging) == 0;
    (void)snprintf(fetch.staging, sizeof fetch.staging, "%s", request->staging);
    GN_CHECK(!find_fetch(m, &request->root) && gn_buffer_append(&m->fetches, NULL, &fetch, sizeof fetch));
}

static void on_select(void *ctx, const char *path)
{
    struct gn_fmember *m = ctx;
    (void)snprintf(m->moved_to, sizeof m->moved_to, "%s", path);
}

static void on_grow(void *ctx, const struct gn_folder_root *earlier, const struct gn_folder_root *current)
{
    gn_folder_growth_add(&((struct gn_fmember *)ctx)->growth, earlier, current);
}

static void on_cancel(void *ctx, const struct gn_folder_root *root)
{
    struct fetch *fetch = find_fetch(ctx, root);
    GN_CHECK(fetch);
    fetch->cancelled = true;
}

/* ---- Members ---- */

static enum gn_err on_operation(void *data, const char *operation, const char *path)
{
    struct gn_fmember *m = data;
    enum gn_err err = GN_OK;
    if (!m->killed && m->hook.fn) {
        m->disk.hook.fn = NULL; /* The hook may use the disk, as a user does. */
        err = m->hook.fn(m->hook.data, operation, path);
        m->disk.hook.fn = on_operation;
    }
    return m->killed ? GN_E_IO : err;
}

static void enter_engine(struct gn_fmember *m)
{
    m->disk.hook = m->db.hook = (struct gn_fmodel_hook){on_operation, m};
}

/* Carries out the engine's outputs, or stops a member that was killed. */
static void leave_engine(struct gn_fmember *m)
{
    m->disk.hook.fn = m->db.hook.fn = NULL;
    for (size_t at = 0; !m->killed && at < m->outputs.len; at += sizeof(struct output)) {
        struct output output;
        memcpy(&output, m->outputs.data + at, sizeof output);
        const struct gn_id *key = &batch_at(m->swarm, output.batch)->key;
        if (presence_of(m, output.batch) < output.presence)
            set_presence(m, output.batch, output.presence);
        if (output.presence == PRESENT)
            gn_folder_engine_published(m->engine, key);
        if (presence_of(m, output.batch) == DELETED)
            gn_folder_engine_remove_batch(m->engine, key, false);
    }
    m->outputs.len = 0;
    if (m->killed)
        gn_fmember_stop(m);
}

/* Returns false if the engine could not store the batch. */
static bool offer_batch(struct gn_fmember *m, size_t i)
{
    const struct batch *batch = batch_at(m->swarm, i);
    const enum gn_err err =
        gn_folder_engine_add_batch(m->engine, &batch->key, gn_buffer_slice(&batch->bytes), batch->published_at,
                                   1U + (uint64_t)(batch->writer - m->swarm->members));
    GN_CHECK(err == GN_OK || err == GN_E_NO_MEMORY);
    return err == GN_OK;
}

static void report_space(struct gn_fmember *m)
{
    struct gn_buffer keys = {0};
    for (size_t i = 0; i < batch_count(m->swarm); i++) {
        const struct gn_id *key = &batch_at(m->swarm, i)->key;
        if (batch_at(m->swarm, i)->refused)
            gn_folder_engine_remove_batch(m->engine, key, true);
        if (presence_of(m, i) != PRESENT)
            continue;
        while (!offer_batch(m, i))
            continue;
        GN_CHECK(gn_buffer_append(&keys, NULL, key, sizeof *key));
    }
    gn_folder_engine_retain(m->engine, (const struct gn_id *)(const void *)keys.data, keys.len / sizeof(struct gn_id));
    gn_buffer_fini(&keys, NULL);
}

struct gn_id gn_fmember_id(const struct gn_fmember *m)
{
    return (struct gn_id){{(uint8_t)((m - m->swarm->members) << 3U), 1}};
}

void gn_fmember_start(struct gn_fmember *m)
{
    struct gn_folder_config config = {.alloc = m->swarm->alloc,
                                      .disk = gn_fdisk_interface(&m->disk),
                                      .db = gn_fdb_interface(&m->db),
                                      .output = {m, on_publish, on_retract, on_fetch, on_cancel, on_select, on_grow},
                                      .folder = {{7, m->takeovers}},
                                      .is_successor = m->is_successor,
                                      .member = gn_fmember_id(m),
                                      .writable = m->writable,
                                      .removed_ms = m->removed_ms,
                                      .only = m->only,
                                      .joined = m != m->swarm->members,
                                      .trash_bytes_max = m->swarm->trash_bytes_max,
                                      .compact_after = m->swarm->compact_after};
    gn_rng_bytes(&m->swarm->rng, config.seed, sizeof config.seed);
    if (!m->engine && gn_folder_engine_new(&m->engine, &config) == GN_OK)
        report_space(m);
}

void gn_fmember_stop(struct gn_fmember *m)
{
    gn_folder_engine_free(m->engine);
    m->engine = NULL;
    m->killed = m->is_successor = false;
    m->fetches.len = m->disk.events.len = 0;
    gn_map_fini(&m->disk.watched);
}

void gn_fmember_replace_folder(struct gn_fmember *m, uint8_t takeovers)
{
    gn_fmember_stop(m);
    m->space.len = 0;
    m->takeovers = takeovers;
    m->is_successor = true;
    gn_fmember_start(m);
}

enum gn_err gn_fmember_confirm(struct gn_fmember *m, uint64_t *count)
{
    enter_engine(m);
    const enum gn_err err = gn_folder_engine_confirm(m->engine, m->swarm->now, count);
    leave_engine(m);
    return err;
}

enum gn_err gn_fmember_restore(struct gn_fmember *m, const char *path, uint64_t *count)
{
    enter_engine(m);
    const enum gn_err err = gn_folder_engine_restore(m->engine, m->swarm->now, path, 0, count);
    leave_engine(m);
    return err;
}

void gn_fswarm_init(struct gn_fswarm *s, unsigned len, uint64_t seed)
{
    GN_CHECK(len <= GN_FSWARM_MEMBERS_MAX);
    *s = (struct gn_fswarm){.len = len, .now = GN_SECONDS(1)};
    gn_rng_init_test(&s->rng, seed, 0);
    for (unsigned i = 0; i < len; i++) {
        s->members[i] = (struct gn_fmember){.swarm = s, .writable = true};
        gn_fdisk_init(&s->members[i].disk, &s->now);
        gn_map_init(&s->members[i].requested, NULL, sizeof(struct gn_folder_path_id), sizeof(bool), 0);
    }
}

void gn_fswarm_fini(struct gn_fswarm *s)
{
    for (struct gn_fmember *m = s->members; m < s->members + s->len; m++) {
        gn_fmember_stop(m);
        gn_fdisk_fini(&m->disk);
        gn_fdb_fini(&m->db);
        gn_map_fini(&m->requested);
        gn_buffer_fini(&m->space, NULL);
        gn_buffer_fini(&m->fetches, NULL);
        gn_buffer_fini(&m->outputs, NULL);
    }
    for (size_t i = 0; i < batch_count(s); i++)
        gn_buffer_fini(&batch_at(s, i)->bytes, NULL);
    gn_buffer_fini(&s->batches, NULL);
}

/* ---- The network ---- */

/* Passes some of the batches and deletions that `to` lacks. Returns the number of those that were missing. */
static size_t pass_batches(struct gn_fmember *to, const struct gn_fmember *from, unsigned percent)
{
    size_t missing = 0;
    for (size_t i = 0; i < from->space.len; i++) {
        const enum presence presence = presence_of(from, i);
        if (presence <= presence_of(to, i))
            continue;
        missing++;
        if (!happens(to->swarm, percent) || (presence == PRESENT && !offer_batch(to, i)))
            continue;
        set_presence(to, i, presence);
        if (presence == DELETED)
            gn_folder_engine_remove_batch(to->engine, &batch_at(to->swarm, i)->key, false);
    }
    return missing;
}

void gn_fswarm_sync(struct gn_fmember *a, struct gn_fmember *b)
{
    if (!connected(a, b))
        return;
    (void)pass_batches(a, b, 100);
    (void)pass_batches(b, a, 100);
    gn_folder_engine_synced(a->engine);
    gn_folder_engine_synced(b->engine);
}

void gn_fswarm_revoke(struct gn_fmember *m)
{
    struct gn_fswarm *s = m->swarm;
    gn_fmember_stop(m);
    m->writable = false;
    for (size_t i = 0; i < batch_count(s); i++) {
        if (batch_at(s, i)->writer == m && presence_of(s->members, i) == UNKNOWN)
            batch_at(s, i)->refused = true;
    }
    for (unsigned i = 0; i < s->len; i++) {
        if (s->members[i].engine)
            report_space(&s->members[i]);
    }
}

struct search {
    const struct gn_fmember *holder;
    const struct gn_folder_root *root;
    uint64_t length;
    struct gn_fdisk_inode file;
    bool has_candidate, found;
};

static bool try_candidate(void *data, const char *path)
{
    struct search *search = data;
    search->has_candidate = true;
    if (gn_fdisk_find(&search->holder->disk, path, &search->file) && search->file.stat.kind == GN_FOLDER_FILE) {
        search->file.data[search->length] = '\0';
        const struct gn_folder_root root = gn_fdisk_root(search->file.data);
        search->found = memcmp(&root, search->root, sizeof root) == 0;
        if (!search->found)
            gn_folder_engine_suspect(search->holder->engine, search->holder->swarm->now, path);
    }
    return !search->found;
}

static enum gn_err transfer(struct gn_fmember *m, const struct fetch *fetch)
{
    struct search search = {.root = &fetch->root, .length = fetch->length};
    for (struct gn_fmember *peer = m->swarm->members; peer < m->swarm->members + m->swarm->len; peer++) {
        const struct gn_folder_db db = gn_fdb_interface(&peer->db);
        search.holder = peer;
        const struct gn_folder_root *roots[] = {&fetch->root, gn_folder_growth_find(&peer->growth, &fetch->root)};
        for (size_t i = 0; connected(m, peer) && i < GN_ARRAY_LEN(roots) && roots[i]; i++) {
            if (gn_folder_locate(&db, roots[i], try_candidate, &search) != GN_OK || !search.found)
                continue;
            m->fetched++;
            return gn_fdisk_interface(&m->disk).write(&m->disk, fetch->staging, gn_slice_str(search.file.data));
        }
    }
    return connected(m, fetch->author) && !search.has_candidate ? GN_E_NOT_FOUND : GN_E_UNREACHABLE;
}

static void count_staged(void *count, const char *path, const struct gn_fdisk_inode *inode)
{
    (void)path;
    *(size_t *)count += inode->name[strspn(inode->name, "0123456789abcdef")] == '\0';
}

size_t gn_fmember_staged(const struct gn_fmember *m)
{
    size_t count = 0;
    gn_fdisk_walk(&m->disk, GN_FOLDER_TMP_DIR, true, count_staged, &count);
    return count;
}

/* A delayed transfer leaves a partial staging file. */
static struct fetch delay(struct gn_fmember *m, struct fetch fetch)
{
    if (!fetch.started) {
        (void)gn_fdisk_interface(&m->disk).write(&m->disk, fetch.staging, gn_slice_str("parts"));
        m->swarm->overstaged |= gn_fmember_staged(m) > gn_map_len(&m->requested);
    }
    fetch.started = true;
    return fetch;
}

static void answer_fetches(struct gn_fmember *m, unsigned percent)
{
    size_t kept = 0;
    enter_engine(m);
    for (size_t i = 0; i < m->fetches.len / sizeof(struct fetch); i++) {
        const struct fetch fetch = *fetch_at(m, i);
        if (happens(m->swarm, percent) && (!m->holds_fetches || fetch.cancelled))
            gn_folder_engine_fetched(m->engine, &fetch.root, fetch.cancelled ? GN_E_CANCELLED : transfer(m, &fetch));
        else
            *fetch_at(m, kept++) = delay(m, fetch);
    }
    m->fetches.len = kept * sizeof(struct fetch);
    leave_engine(m);
}

/* ---- Running ---- */

static void deliver_events(struct gn_fmember *m)
{
    const char *events = (const char *)m->disk.events.data;
    for (size_t at = 0; at < m->disk.events.len; at += strlen(events + at) + 1U) {
        if (!happens(m->swarm, m->lost_events))
            gn_folder_engine_dirty(m->engine, m->swarm->now, events + at + 1U, events[at] == 'w');
    }
    m->disk.events.len = 0;
}

/* Gives a running member its inputs and one step. Returns the time at which it may have more to do. */
static gn_time_us run_member(struct gn_fmember *m, unsigned percent)
{
    struct gn_fswarm *s = m->swarm;
    bool delayed = false;
    for (struct gn_fmember *peer = s->members; peer < s->members + s->len; peer++) {
        if (!connected(m, peer) || pass_batches(m, peer, percent) == 0)
            continue;
        delayed = true;
        if (percent >= 100U)
            gn_fswarm_sync(m, peer);
    }
    answer_fetches(m, percent);
    if (!m->engine)
        return GN_TIME_NEVER;
    deliver_events(m);
    const gn_time_us deadline = gn_folder_engine_deadline(m->engine);
    if (deadline > s->now)
        return percent > 0 && (delayed || m->fetches.len > 0) ? gn_time_min(deadline, s->now + SLOW_TICK) : deadline;
    enter_engine(m);
    gn_folder_engine_step(m->engine, s->now);
    leave_engine(m);
    m->steps++;
    return s->now;
}

void gn_fswarm_run(struct gn_fswarm *s, gn_time_us duration, unsigned percent)
{
    const gn_time_us end = s->now + duration;
    for (unsigned i = 0; percent >= 100U && i < s->len * s->len; i++)
        gn_fswarm_sync(&s->members[i / s->len], &s->members[i % s->len]);
    for (unsigned rounds = 0; !s->spinning;) {
        gn_time_us next = GN_TIME_NEVER;
        for (unsigned i = 0; i < s->len; i++) {
            if (s->members[i].engine)
                next = gn_time_min(next, run_member(&s->members[i], percent));
        }
        if (next > end)
            break;
        rounds = next > s->now ? 0 : rounds + 1U;
        s->spinning = rounds > SPIN_ROUNDS;
        s->now = next;
    }
    s->now = end;
}
