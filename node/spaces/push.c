/* node/spaces/push.c - the sending side of a push. */
#include "node/spaces/push.h"

#include <string.h>

#include "base/os_clock.h"

/* Maximum size of a message that pushes new writes to a member, chosen so that the largest entry fits. */
#define PUSH_BYTES (GN_KV_FRAME_MAX + 4096U)
#define ROWS_MAX 20000U      /* Maximum number of changes that are examined for one push. */
#define MEMBER_PUSHES_MAX 4U /* Limit on pushes in flight to one member. Further writes are delivered in a session. */
#define TIMEOUT_MIN GN_SECONDS(2)
#define TIMEOUT_PTOS 4U

struct gn_pushes {
    const struct gn_spaces_env *env;
    struct gn_replica *replica;
    struct gn_members *members;
    struct gn_list list;
};

struct push {
    struct gn_list_node node;
    struct gn_pushes *all;
    struct gn_link_stream *stream;
    struct gn_id member;
    uint64_t change;
    gn_time_us began_at;
    bool reported;
    size_t reply_len;
    uint8_t reply[GN_KV_PUSH_REPLY];
};

static void report_push(struct push *p, enum gn_err err)
{
    if (!p->reported)
        gn_members_pushed(p->all->members, &p->member, p->change, err);
    p->reported = true;
}

static void free_push(struct push *p, enum gn_err err)
{
    report_push(p, err);
    gn_list_remove(&p->node);
    gn_alloc_free(p->all->env->alloc, p);
}

static void drop_push(struct push *p, enum gn_err err)
{
    gn_link_drop(p->stream, GN_LINK_DONE);
    free_push(p, err);
}

static void on_push_data(void *user, struct gn_slice data, bool fin)
{
    struct push *p = user;
    const size_t missing = sizeof p->reply - p->reply_len, len = data.len < missing ? data.len : missing;
    (void)fin;
    if (len == 0)
        return;
    memcpy(p->reply + p->reply_len, data.data, len);
    p->reply_len += len;
    gn_link_consume(p->stream, len);
    if (p->reply_len == sizeof p->reply)
        report_push(p, gn_kv_push_succeeded(p->reply) ? GN_OK : GN_E_AGAIN);
}

static void on_push_closed(void *user, enum gn_err err)
{
    free_push(user, err ? err : GN_E_CLOSED);
}

struct collection {
    const struct gn_id *writer;
    uint64_t first;
    size_t rows;
    struct gn_writer out;
};

/* Adds this node's entries to the outgoing message. An entry of a different writer is included if it may have
 * replaced a write that a caller is waiting for. */
static bool collect_entry(void *data, const struct gn_space_entry *row)
{
    struct collection *c = data;
    struct gn_kv_entry e;
    if (row->change >= c->first || (gn_kv_entry_decode(&e, row->bytes) == GN_OK && gn_id_eq(&e.writer, c->writer)))
        gn_kv_push_entry(&c->out, row->bytes);
    return ++c->rows < ROWS_MAX && !c->out.overflow;
}

/* Encodes a push with the writes that the member lacks. Returns GN_E_LIMIT if they do not fit into one push. */
static enum gn_err encode_push(struct gn_pushes *all, uint8_t *out, size_t *len, const struct gn_member *m,
                               uint64_t first)
{
    struct collection c = {.writer = gn_replica_writer(all->replica), .first = first};
    struct gn_kv_session_config config = {.crypto = gn_replica_crypto(all->replica),
                                          .writers = gn_replica_writers(all->replica),
                                          .self = *gn_host_id(all->env->host),
                                          .peer = m->id,
                                          .begins = true,
                                          .wall_ms = gn_os_clock_wall_ms()};
    memcpy(config.read_key, gn_replica_ticket(all->replica)->read_key, sizeof config.read_key);
    gn_writer_init(&c.out, out, PUSH_BYTES);
    gn_kv_push_begin(&c.out, &config);
    enum gn_err err = gn_replica_changes(all->replica, m->has, collect_entry, &c);
    gn_kv_push_end(&c.out);
    *len = c.out.len;
    return !err && (c.out.overflow || c.rows == ROWS_MAX) ? GN_E_LIMIT : err;
}

static enum gn_err send_push(struct gn_pushes *all, const struct gn_member *m, struct gn_slice bytes, uint64_t last)
{
    static const struct gn_link_stream_ops ops = {.data = on_push_data, .closed = on_push_closed};
    const struct gn_contact peer = {.id = m->id, .addr = m->addr};
    struct push *p = gn_alloc_zeroed(all->env->alloc, 1, sizeof *p);
    if (!p)
        return GN_E_NO_MEMORY;
    *p = (struct push){.all = all, .member = m->id, .change = last, .began_at = gn_os_clock_now()};
    enum gn_err err = gn_links_open(gn_host_links(all->env->host), &p->stream, &peer, GN_LINK_SPACE, &ops, p);
    if (err) {
        gn_alloc_free(all->env->alloc, p);
        return err;
    }
    gn_list_push_back(&all->list, &p->node);
    gn_members_pushing(all->members, &m->id);
    err = gn_link_write(p->stream, bytes, true);
    if (err)
        drop_push(p, err);
    return err;
}

/* Returns true if new writes may be pushed to the member now. A push sends entries before the member has replied, so
 * it requires an earlier completed sync, which proves that the member has the space's read key. */
static bool may_push(const struct gn_member *m)
{
    return m->synced_at && m->failures == 0 && m->pushes < MEMBER_PUSHES_MAX && gn_os_clock_now() >= m->push_after;
}

void gn_pushes_deliver(struct gn_pushes *all, uint64_t first, uint64_t last)
{
    uint8_t *bytes = gn_alarms_are_closing(all->env->alarms) ? NULL : gn_alloc_zeroed(all->env->alloc, 1, PUSH_BYTES);
    for (size_t i = 0; i < gn_members_len(all->members); i++) {
        const struct gn_member *m = gn_members_at(all->members, i);
        size_t len = 0;
        if (m->has >= last)
            continue;
        if (!bytes || !may_push(m) || encode_push(all, bytes, &len, m, first) ||
            send_push(all, m, gn_slice_of(bytes, len), last))
            gn_members_hurry(all->members, &m->id, last);
    }
    gn_alloc_free(all->env->alloc, bytes);
}

void gn_pushes_tick(struct gn_pushes *all)
{
    GN_LIST_FOR_SAFE (n, after, &all->list) {
        struct push *p = GN_CONTAINER_OF(n, struct push, node);
        if (gn_os_clock_now() - p->began_at > gn_time_max(TIMEOUT_MIN, TIMEOUT_PTOS * gn_link_pto(p->stream)))
            drop_push(p, GN_E_TIMEOUT);
    }
}

struct gn_pushes *gn_pushes_new(const struct gn_spaces_env *env, struct gn_replica *replica, struct gn_members *members)
{
    struct gn_pushes *all = gn_alloc_zeroed(env->alloc, 1, sizeof *all);
    if (!all)
        return NULL;
    *all = (struct gn_pushes){.env = env, .replica = replica, .members = members};
    gn_list_init(&all->list);
    return all;
}

void gn_pushes_close(struct gn_pushes *all)
{
    GN_LIST_FOR_SAFE (n, after, &all->list)
        drop_push(GN_CONTAINER_OF(n, struct push, node), GN_E_CANCELLED);
}

void gn_pushes_free(struct gn_pushes *all)
{
    if (!all)
        return;
    gn_pushes_close(all);
    gn_alloc_free(all->env->alloc, all);
}
