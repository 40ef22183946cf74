/* tests/world/users/spaces.c - users who create and join spaces, write and watch keys, and revoke writers. */
#include "tests/world/users/spaces.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/log.h"
#include "overlay/spaces/version.h"

#define VALUE_MAX 60000U
#define ID_MAX 64U
#define MARK_MAX 80U
#define FILLERS_MAX 90U
#define SOME_MEMBER MACHINES_MAX /* The holder of a write that a leaving node did not save. */
#define BULK_MAX 2048U

enum right { RIGHT_WRITE, RIGHT_READ, RIGHT_KEEP };

struct member {
    struct space *space;
    unsigned node;
    char *ticket;
    char writer[ID_MAX]; /* Empty unless the ticket is a write ticket. */
    enum right right;
    bool invited, is_leaving;
    gn_time_us joined_at; /* When the node acknowledged the join. It is 0 if the node may not be a member. */
    /* The watcher's copy of the space. The version of an absent key is 0. */
    uint64_t view[KEYS_MAX], cursor;
    bool watching;
};

struct space {
    char id[ID_MAX]; /* Empty until the space has been created. */
    bool requested, sealed;
    struct member members[MACHINES_MAX];
    struct history history;
};

static struct space spaces[SPACES_MAX];

static struct member *member_of(unsigned space, unsigned node)
{
    struct member *m = &spaces[space].members[node];
    m->space = &spaces[space];
    m->node = node;
    return m;
}

const char *spaces_id(unsigned space)
{
    return spaces[space].id;
}

unsigned spaces_count_invited(unsigned space)
{
    unsigned count = 0;
    for (unsigned node = 0; node < MACHINES_MAX; node++)
        count += spaces[space].members[node].invited;
    return count;
}

gn_time_us spaces_joined_at(unsigned space, unsigned node)
{
    const struct member *m = &spaces[space].members[node];
    return m->right == RIGHT_KEEP || m->is_leaving ? 0 : m->joined_at;
}

bool spaces_may_write(unsigned space, unsigned node)
{
    return spaces_joined_at(space, node) != 0 && spaces[space].members[node].right == RIGHT_WRITE &&
           spaces[space].history.revocations[node].state == NOT_REVOKED;
}

const struct revocation *spaces_revocation(unsigned space, unsigned node)
{
    return &spaces[space].history.revocations[node];
}

static uint64_t clock_version(unsigned node)
{
    const struct timespec now = machine_wall_clock(machine_at(node));
    return gn_kv_version_at((uint64_t)now.tv_sec * 1000U + (uint64_t)now.tv_nsec / 1000000U);
}

/* Returns KEYS_MAX unless the object's field "key" is one of the keys "k0" to "k7". */
static unsigned key_of(const json_t *object)
{
    const char *name = text_field(object, "key");
    return name[0] == 'k' && name[1] >= '0' && name[1] < (char)('0' + KEYS_MAX) ? (unsigned)(name[1] - '0') : KEYS_MAX;
}

/* The fields of the event "spaces.purged" are `space`, `date_ms`, `signer` and `missed`. */
static void on_log(unsigned node, const char *event, const struct gn_field *fields, size_t len)
{
    char id[GN_ID_TEXT_LEN + 1];
    if (strcmp(event, "spaces.purged") != 0)
        return;
    GN_CHECK(len == 4 && strcmp(fields[1].name, "date_ms") == 0 && strcmp(fields[3].name, "missed") == 0);
    gn_id_print(id, fields[0].v.id);
    for (unsigned i = 0; i < SPACES_MAX; i++)
        if (fields[3].v.b && strcmp(spaces[i].id, id) == 0)
            spaces[i].history.missed_purge_ms[node] = fields[1].v.u64;
}

void spaces_observe_purges(void)
{
    nodes_set_log_observer(on_log);
}

/* ---- Watching ---- */

static void discard_view(struct member *m)
{
    memset(m->view, 0, sizeof m->view);
    m->cursor = 0;
}

static void on_change(void *context, json_t *line)
{
    struct member *m = context;
    const json_t *change = json_object_get(line, "data");
    const unsigned key = key_of(change);
    if (strcmp(text_field(line, "type"), "error") == 0)
        discard_view(m);
    if (strcmp(text_field(line, "type"), "kv.changed") != 0 || key == KEYS_MAX)
        return;
    if (number_field(change, "cursor") <= m->cursor)
        world_fail("watch", "the cursor of a watch on node %u did not increase", m->node);
    m->cursor = number_field(change, "cursor");
    m->view[key] = json_is_true(json_object_get(change, "deleted")) ? 0 : number_field(change, "version");
    if (m->view[key] != 0)
        history_add_sighting(&m->space->history, m->node, key, m->view[key]);
}

static void on_watch_ended(void *context, const struct response *r)
{
    struct member *m = context;
    m->watching = false;
    if (r->status == 400) /* The cursor is STALE or EXPIRED. */
        discard_view(m);
}

/* As docs/reference/api.md describes, a watcher continues from its last cursor until the node rejects the cursor. */
static void watch(struct member *m)
{
    if (m->watching || m->right == RIGHT_KEEP)
        return;
    m->watching = true;
    client_send(&(struct call){.node = m->node, .on_line = on_change, .on_done = on_watch_ended, .context = m},
                "GET /v1/kv/%s/watch?after=%" PRIu64, m->space->id, m->cursor);
}

/* ---- Membership ---- */

static void on_joined(void *context, const struct response *r)
{
    struct member *m = context;
    if (r->status != 201)
        return;
    snprintf(m->space->id, ID_MAX, "%s", text_field(r->json, "id"));
    m->joined_at = scheduler_now();
    watch(m);
}

static void run_create(struct action *a)
{
    struct member *m = member_of(a->args[1], a->args[0]);
    if (m->space->requested || !nodes_is_up(m->node))
        return;
    m->space->requested = m->invited = true;
    m->space->history.owner = m->node;
    m->space->sealed = a->args[2];
    json_t *options = json_pack("{sbsb}", "sealed", a->args[2], "public", a->args[3]);
    client_send(&(struct call){.node = m->node, .json = options, .on_done = on_joined, .context = m},
                "POST /v1/spaces");
}

static void join(struct member *m)
{
    json_t *body = json_pack("{ss}", "ticket", m->ticket);
    client_send(&(struct call){.node = m->node, .json = body, .on_done = on_joined, .context = m}, "POST /v1/spaces");
}

void spaces_join_again(unsigned space, unsigned node)
{
    if (member_of(space, node)->ticket)
        join(member_of(space, node));
}

static void on_ticket(void *context, const struct response *r)
{
    struct member *m = context;
    m->invited = r->status == 201;
    if (!m->invited)
        return;
    m->ticket = strdup(text_field(r->json, "ticket"));
    snprintf(m->writer, ID_MAX, "%s", text_field(r->json, "writer"));
    join(m);
}

/* The first join of a node exports a ticket on the owner's node. Later joins use the same ticket. */
static void run_join(struct action *a)
{
    static const char *const rights[] = {"write", "read", "keep"};
    struct member *m = member_of(a->args[1], a->args[0]);
    if (m->ticket)
        join(m);
    if (m->invited || !m->space->id[0])
        return;
    m->invited = true;
    m->right = a->args[2] == RIGHT_KEEP && !m->space->sealed ? RIGHT_READ : (enum right)a->args[2];
    json_t *body = json_pack("{ss}", "right", rights[m->right]);
    client_send(&(struct call){.node = m->space->history.owner, .json = body, .on_done = on_ticket, .context = m},
                "POST /v1/spaces/%s/tickets", m->space->id);
}

static void forget_replica(struct member *m, gn_time_us since)
{
    history_forget(&m->space->history, m->node, since);
    history_forget(&m->space->history, SOME_MEMBER, 0);
    if (m->joined_at >= since)
        m->joined_at = 0;
    for (unsigned i = 0; m->node == m->space->history.owner && i < MACHINES_MAX; i++) {
        struct revocation *r = &m->space->history.revocations[i];
        if (r->state != NOT_REVOKED) {
            r->state = MAYBE_REVOKED;
            r->abandoned = true;
        }
    }
}

/* A current write that the node has not saved in a file must remain in the space. */
static void on_left(void *context, const struct response *r)
{
    struct member *m = context;
    struct history *h = &m->space->history;
    const char *file = text_field(r->json, "file");
    m->is_leaving = false;
    forget_replica(m, 0);
    for (unsigned key = 0; r->status == 200 && key < KEYS_MAX; key++) {
        char version[40];
        snprintf(version, sizeof version, "\"version\":%" PRIu64, m->view[key]);
        if (m->view[key] != 0 && !(*file && disk_find_text(file, version)))
            history_add_sighting(h, SOME_MEMBER, key, m->view[key]);
    }
}

static void run_leave(struct action *a)
{
    struct member *m = member_of(a->args[1], a->args[0]);
    if (m->joined_at == 0 || m->node == m->space->history.owner || !nodes_is_up(m->node))
        return;
    m->is_leaving = true;
    client_send(&(struct call){.node = m->node, .on_done = on_left, .context = m}, "DELETE /v1/spaces/%s?report=1",
                m->space->id);
}

static void on_revoked(void *context, const struct response *r)
{
    const struct member *m = context;
    struct revocation *revocation = &m->space->history.revocations[m->node];
    if (r->status == 403 || r->status == 404)
        *revocation = (struct revocation){.state = NOT_REVOKED};
    if (r->status != 200)
        return;
    revocation->state = REVOKED;
    for (unsigned node = 0; node < MACHINES_MAX; node++)
        revocation->latest = gn_time_max(revocation->latest, clock_version(node));
    revocation->reached_writer = json_is_false(json_object_get(r->json, "writer_unreached"));
}

static void on_members_counted(void *context, const struct response *r)
{
    const struct member *m = context;
    uint64_t invited = 0;
    for (unsigned node = 0; node < MACHINES_MAX; node++)
        invited += m->space->members[node].ticket != NULL;
    m->space->history.revocations[m->node].knew_members =
        json_array_size(json_object_get(r->json, "members")) >= invited;
}

static void run_revoke(struct action *a)
{
    struct member *m = member_of(a->args[1], a->args[0]);
    struct revocation *r = &m->space->history.revocations[m->node];
    if (!m->writer[0] || r->state != NOT_REVOKED || !nodes_is_up(m->space->history.owner))
        return;
    *r = (struct revocation){.state = MAYBE_REVOKED, .requested_at = scheduler_now(), .erase = a->args[2]};
    r->earliest = clock_version(m->space->history.owner);
    client_send(&(struct call){.node = m->space->history.owner, .on_done = on_members_counted, .context = m},
                "GET /v1/spaces/%s/rekey", m->space->id);
    client_send(&(struct call){.node = m->space->history.owner, .on_done = on_revoked, .context = m},
                "DELETE /v1/spaces/%s/writers/%s?report=1&erase=%u&force=%u", m->space->id, m->writer, a->args[2],
                a->args[3]);
}

/* ---- Writing ---- */

/* A value starts with the index of its write. The result is valid until the next call. */
static struct gn_slice value_of(const struct history *h, const struct write *w)
{
    static char value[VALUE_MAX + 16];
    const size_t index = (size_t)(w - h->writes), prefix = (size_t)snprintf(value, sizeof value, "%zu:", index);
    memset(value + prefix, 'a' + (int)(index % 26), w->size);
    return gn_slice_of(value, prefix + w->size);
}

struct pending_write {
    struct space *space;
    struct write *write;
};

static void send_write(struct space *s, struct write write, unsigned replicas, unsigned ttl_s);

static void on_written(void *context, const struct response *r)
{
    struct pending_write *p = context;
    struct write *w = p->write;
    if (r->status == 200) {
        w->state = WRITE_ACKNOWLEDGED;
        w->version = number_field(r->json, "version");
        history_add_sighting(&p->space->history, w->node, w->key, w->version);
        if (w->if_version > 0)
            history_check_condition(&p->space->history, w);
        for (unsigned i = 0; w->starts_race && i < 2; i++)
            send_write(p->space, (struct write){.node = w->node, .key = w->key, .if_version = w->version}, 0, 0);
    } else if (r->status >= 400 && r->status < 499) {
        w->state = WRITE_REFUSED;
    }
    free(p);
}

static void send_write(struct space *s, struct write write, unsigned replicas, unsigned ttl_s)
{
    char query[48] = "";
    if (!s->id[0] || !nodes_is_up(write.node) || s->history.writes_len == PLAN_ACTIONS_MAX)
        return;
    struct pending_write *p = world_alloc(sizeof *p);
    *p = (struct pending_write){.space = s, .write = &s->history.writes[s->history.writes_len++]};
    *p->write = write;
    struct call call = {.node = write.node, .if_version = write.if_version, .on_done = on_written, .context = p};
    if (!write.is_delete)
        call.bytes = value_of(&s->history, p->write);
    if (ttl_s > 0)
        snprintf(query, sizeof query, "?ttl=%u", ttl_s);
    else if (replicas > 0)
        snprintf(query, sizeof query, "?wait=%u", replicas);
    client_send(&call, "%s /v1/kv/%s/k%u%s", write.is_delete ? "DELETE" : "PUT", s->id, write.key, query);
}

static void run_put(struct action *a)
{
    const struct write w = {.node = a->args[0], .key = a->args[2], .size = a->args[3], .expires = a->args[5] > 0};
    send_write(&spaces[a->args[1]], w, a->args[4], a->args[5]);
}

static void run_race(struct action *a)
{
    send_write(&spaces[a->args[1]], (struct write){.node = a->args[0], .key = a->args[2], .starts_race = true}, 0, 0);
}

static void run_delete(struct action *a)
{
    send_write(&spaces[a->args[1]], (struct write){.node = a->args[0], .key = a->args[2], .is_delete = true}, 0, 0);
}

/* The writes of one batch are consecutive in the history. */
struct pending_batch {
    struct space *space;
    size_t first, len;
};

static void on_batch_written(void *context, const struct response *r)
{
    struct pending_batch *p = context;
    for (size_t i = 0; i < p->len; i++) {
        struct write *w = &p->space->history.writes[p->first + i];
        if (r->status >= 400 && r->status < 499)
            w->state = WRITE_REFUSED;
        if (r->status != 200)
            continue;
        w->state = WRITE_ACKNOWLEDGED;
        w->version = (uint64_t)json_integer_value(json_array_get(json_object_get(r->json, "versions"), i));
        history_add_sighting(&p->space->history, w->node, w->key, w->version);
    }
    free(p);
}

/* Writes the keys in a bit mask, every n-th of FILLERS_MAX other keys, and `bulk` further keys. The entries are signed
 * in groups, which later writes partly replace. Only the comparison of the replicas checks the other keys. */
static void run_put_many(struct action *a)
{
    struct space *s = &spaces[a->args[1]];
    struct history *h = &s->history;
    char key[16];
    if (!s->id[0] || !nodes_is_up(a->args[0]) || h->writes_len + KEYS_MAX > PLAN_ACTIONS_MAX)
        return;
    struct pending_batch *p = world_alloc(sizeof *p);
    json_t *operations = json_array();
    *p = (struct pending_batch){.space = s, .first = h->writes_len};
    for (unsigned i = 0; i < KEYS_MAX; i++) {
        if (!(a->args[2] >> i & 1U))
            continue;
        struct write *w = &h->writes[h->writes_len++];
        *w = (struct write){.node = a->args[0], .key = i};
        const struct gn_slice value = value_of(h, w);
        snprintf(key, sizeof key, "k%u", i);
        json_array_append_new(operations, json_pack("{ssss%}", "key", key, "value", value.data, value.len));
        p->len++;
    }
    for (unsigned i = 0; a->args[3] > 0 && i < FILLERS_MAX; i += a->args[3]) {
        snprintf(key, sizeof key, "f%u", i);
        json_array_append_new(operations, json_pack("{ssss}", "key", key, "value", "filler"));
    }
    for (unsigned i = 0; i < a->args[5]; i++) {
        snprintf(key, sizeof key, "b%u", i);
        json_array_append_new(operations, json_pack("{ssss}", "key", key, "value", "bulk"));
    }
    client_send(&(struct call){.node = a->args[0],
                               .json = json_pack("{so}", "operations", operations),
                               .on_done = on_batch_written,
                               .context = p},
                "POST /v1/kv/%s?wait=%u", s->id, a->args[4] ? a->args[4] : 1U);
}

/* ---- Checks ---- */

/* Fills `mark` with the digest of the node's replica, or with an empty string if the node is not a member. */
static void read_mark(const struct member *m, char mark[MARK_MAX])
{
    const json_t *list =
        json_object_get(client_wait(&(struct call){.node = m->node}, "GET /v1/spaces")->json, "spaces");
    mark[0] = '\0';
    for (size_t i = 0; i < json_array_size(list); i++)
        if (strcmp(text_field(json_array_get(list, i), "id"), m->space->id) == 0)
            snprintf(mark, MARK_MAX, "%s", text_field(json_array_get(list, i), "mark"));
}

static void read_versions(const struct member *m, uint64_t versions[KEYS_MAX])
{
    const struct response *r = client_wait(&(struct call){.node = m->node}, "GET /v1/kv/%s?prefix=k", m->space->id);
    const json_t *entries = json_object_get(r->json, "entries");
    for (size_t i = 0; i < json_array_size(entries); i++)
        if (key_of(json_array_get(entries, i)) < KEYS_MAX)
            versions[key_of(json_array_get(entries, i))] = number_field(json_array_get(entries, i), "version");
}

static void note_conflicts(const struct member *m, unsigned key)
{
    struct history *h = &m->space->history;
    const struct response *r =
        client_wait(&(struct call){.node = m->node}, "GET /v1/spaces/%s/conflicts?key=k%u", m->space->id, key);
    const json_t *list = json_object_get(r->json, "conflicts");
    for (size_t i = 0; i < json_array_size(list); i++)
        for (struct write *w = h->writes; w < h->writes + h->writes_len; w++)
            w->is_listed |= w->key == key && w->version == number_field(json_array_get(list, i), "version");
}

static bool check_values(const struct member *m, struct problem *out)
{
    const struct history *h = &m->space->history;
    for (unsigned key = 0; key < KEYS_MAX; key++) {
        const struct response *r = client_wait(&(struct call){.node = m->node}, "GET /v1/kv/%s/k%u", m->space->id, key);
        const struct write *found = NULL;
        for (size_t i = 0; r->status == 200 && i < h->writes_len; i++)
            if (h->writes[i].key == key && gn_slice_eq(r->body, value_of(h, &h->writes[i])))
                found = &h->writes[i];
        if (r->status == 502)
            return unfulfilled(out, "first-sync", "the replica on node %u is still incomplete", m->node);
        /* A node with a fast clock refuses the read until the key has also expired for the other members. */
        if (r->status == 403 && strstr(text_field(r->json, "detail"), "expired only by this node's clock"))
            return unfulfilled(out, "value", "node %u still refuses to read key k%u", m->node, key);
        if (!found && r->status != 404)
            world_fail("value", "node %u returned status %u or an unknown value for key k%u", m->node, r->status, key);
        if (!history_permits(h, out, key, found))
            return false;
    }
    return true;
}

static bool check_reader(struct member *m, struct problem *out)
{
    uint64_t versions[KEYS_MAX] = {0};
    watch(m);
    read_versions(m, versions);
    for (unsigned key = 0; key < KEYS_MAX; key++)
        if (versions[key] != m->view[key])
            return unfulfilled(out, "watch",
                               "node %u stores version %" PRIu64 " of key k%u, but its watcher has %" PRIu64, m->node,
                               versions[key], key, m->view[key]);
    return check_values(m, out);
}

static bool check_space(unsigned space, struct problem *out)
{
    char first[MARK_MAX] = "", mark[MARK_MAX];
    bool is_member[MACHINES_MAX] = {false};
    unsigned first_node = 0;
    for (unsigned node = 0; node < MACHINES_MAX; node++) {
        const struct member *m = member_of(space, node);
        if (!m->invited || !nodes_was_started(node))
            continue;
        read_mark(m, mark);
        if (!mark[0] && m->joined_at != 0)
            world_fail("membership", "node %u joined space %u, but no longer lists it", node, space);
        is_member[node] = mark[0] != '\0';
        for (unsigned key = 0; is_member[node] && key < KEYS_MAX; key++)
            note_conflicts(m, key);
        if (mark[0] && first[0] && strcmp(mark, first) != 0)
            return unfulfilled(out, "convergence", "the replicas of space %u on nodes %u and %u differ", space,
                               first_node, node);
        if (!first[0]) {
            memcpy(first, mark, sizeof first);
            first_node = node;
        }
    }
    for (unsigned node = 0; node < MACHINES_MAX; node++) {
        struct member *m = member_of(space, node);
        /* The owner may have had the only complete replica, so the guide's advice for that case applies. */
        if (is_member[node] && !is_member[m->space->history.owner])
            client_wait(&(struct call){.node = node}, "POST /v1/spaces/%s/offline", m->space->id);
        if (is_member[node] && m->right != RIGHT_KEEP && !check_reader(m, out))
            return false;
        if (is_member[node] && m->space->history.revocations[node].state == REVOKED &&
            client_wait(&(struct call){.node = node}, "PUT /v1/kv/%s/revoked", m->space->id)->status != 403)
            return unfulfilled(out, "revocation", "node %u can still write to space %u", node, space);
    }
    return true;
}

static bool check_spaces(struct problem *out)
{
    for (unsigned i = 0; i < SPACES_MAX; i++)
        if (spaces[i].id[0] && !check_space(i, out))
            return false;
    return true;
}

static void resume_watches(unsigned node)
{
    for (unsigned i = 0; i < SPACES_MAX; i++)
        if (spaces[i].members[node].joined_at != 0)
            watch(member_of(i, node));
}

static void forget_replicas(unsigned node, gn_time_us backup_at)
{
    for (unsigned i = 0; i < SPACES_MAX; i++)
        forget_replica(member_of(i, node), backup_at);
}

/* clang-format off */
#define KEY_PARAMETER {"key", KEYS_MAX - 1, NULL}
/* clang-format on */

static const struct verb verbs[] = {
    {"create", run_create, {NODE_PARAMETER, SPACE_PARAMETER, {"sealed", 0, "no|yes"}, {"public", 0, "no|yes"}}},
    {"join", run_join, {NODE_PARAMETER, SPACE_PARAMETER, {"right", 0, "write|read|keep"}}},
    {"leave", run_leave, {NODE_PARAMETER, SPACE_PARAMETER}},
    {"revoke", run_revoke, {NODE_PARAMETER, SPACE_PARAMETER, {"erase", 0, "no|yes"}, {"force", 0, "no|yes"}}},
    {"put",
     run_put,
     {NODE_PARAMETER,
      SPACE_PARAMETER,
      KEY_PARAMETER,
      {"bytes", VALUE_MAX, NULL},
      {"wait", 16, NULL},
      {"ttl-s", 3600, NULL}}},
    {"put-many",
     run_put_many,
     {NODE_PARAMETER,
      SPACE_PARAMETER,
      {"keys", (1U << KEYS_MAX) - 1, NULL},
      {"every", FILLERS_MAX, NULL},
      {"wait", 16, NULL},
      {"bulk", BULK_MAX, NULL}}},
    {"race", run_race, {NODE_PARAMETER, SPACE_PARAMETER, KEY_PARAMETER}},
    {"delete", run_delete, {NODE_PARAMETER, SPACE_PARAMETER, KEY_PARAMETER}},
    {.name = NULL},
};

const struct users space_users = {
    .verbs = verbs, .node_started = resume_watches, .node_restored = forget_replicas, .check = check_spaces};
