/* tests/support/spaces_world.c - members of spaces in one process. */
#include "tests/support/spaces_world.h"

#include <netinet/in.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/socket.h>

#include "base/check.h"
#include "base/os_clock.h"
#include "node/spaces/sync/intake.h"

/* ---- life ---- */

static void on_log(void *sink, enum gn_log_level level, const char *event, const struct gn_field *fields, size_t len)
{
    struct spaces_member *m = sink;
    (void)level;
    m->gave_up += strcmp(event, "spaces.sync.gave_up") == 0;
    m->outdated += strcmp(event, "spaces.member.outdated") == 0;
    if (strcmp(event, "spaces.sync.done") != 0)
        return;
    GN_CHECK(strcmp(fields[0].name, "space") == 0);
    if (m->counted && !gn_id_eq(fields[0].v.id, m->counted))
        return;
    for (size_t i = 0; i < len; i++) {
        if (strcmp(fields[i].name, "given") == 0)
            m->given += fields[i].v.u64;
        if (strcmp(fields[i].name, "equal") == 0)
            *(fields[i].v.b ? &m->equal : &m->ended) += 1U;
    }
}

static const char *folder_of(struct spaces_world *s, unsigned i)
{
    char name[16];
    (void)snprintf(name, sizeof name, "spaces%u", i);
    return world_path(&s->w, name);
}

void spaces_member_start(struct spaces_world *s, unsigned i)
{
    struct spaces_member *m = &s->members[i];
    char why[GN_LMDB_STORE_WHY_MAX];
    *m = (struct spaces_member){.log = {.level = GN_LOG_DEBUG, .sink = on_log, .sink_data = m}};
    const struct gn_spaces_config config = {.loop = &s->w.loop,
                                            .host = s->w.nodes[i].host,
                                            .alloc = s->alloc ? s->alloc : gn_alloc_default(),
                                            .log = &m->log,
                                            .path = folder_of(s, i),
                                            .limit_bytes = s->limit_bytes ? s->limit_bytes : 1U << 26U};
    GN_CHECK(gn_spaces_new(&m->spaces, why, &config) == GN_OK);
}

static void on_closed(void *data)
{
    *(bool *)data = true;
}

void spaces_member_stop(struct spaces_world *s, unsigned i)
{
    bool closed = false;
    gn_spaces_close(s->members[i].spaces, on_closed, &closed);
    GN_CHECK(world_run(&s->w, &closed));
    s->members[i].spaces = NULL;
}

void spaces_world_start(struct spaces_world *s, void (*prepare)(const char *folder))
{
    world_start(&s->w);
    if (prepare)
        prepare(folder_of(s, 0));
    for (unsigned i = 0; i < SPACES_MEMBERS; i++) {
        GN_CHECK(world_node_start(&s->w, i, false) == GN_OK);
        spaces_member_start(s, i);
    }
}

void spaces_world_end(struct spaces_world *s)
{
    for (unsigned i = 0; i < SPACES_MEMBERS; i++)
        spaces_member_stop(s, i);
    world_end(&s->w);
}

void spaces_disk_is_full(bool full)
{
    struct rlimit limit;
    GN_CHECK(getrlimit(RLIMIT_FSIZE, &limit) == 0 && signal(SIGXFSZ, SIG_IGN) != SIG_ERR);
    limit.rlim_cur = full ? 0 : limit.rlim_max;
    GN_CHECK(setrlimit(RLIMIT_FSIZE, &limit) == 0);
}

/* ---- a node that is no member ---- */

int spaces_silent_port(struct gn_addr *addr)
{
    struct sockaddr_in sin = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t len = sizeof sin;
    const int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    GN_CHECK(fd >= 0 && bind(fd, (const struct sockaddr *)&sin, len) == 0);
    GN_CHECK(getsockname(fd, (struct sockaddr *)&sin, &len) == 0);
    *addr = (struct gn_addr){.family = GN_ADDR_V4, .ip = {127, 0, 0, 1}, .port = ntohs(sin.sin_port)};
    return fd;
}

struct gn_spaces_parts spaces_parts(struct spaces_world *s, unsigned i, const struct gn_id *space)
{
    struct gn_spaces_parts parts;
    GN_CHECK(gn_spaces_parts(s->members[i].spaces, space, &parts));
    return parts;
}

struct gn_kv_session *spaces_session(struct spaces_world *s, unsigned i, const struct gn_id *space, unsigned with,
                                     bool begins)
{
    const struct gn_replica *r = spaces_parts(s, i, space).replica;
    struct gn_kv_session_config config = {.alloc = gn_alloc_default(),
                                          .crypto = gn_replica_crypto(r),
                                          .source = gn_replica_source(r),
                                          .writers = gn_replica_writers(r),
                                          .self = *gn_host_id(s->w.nodes[with].host),
                                          .peer = *gn_host_id(s->w.nodes[i].host),
                                          .begins = begins,
                                          .wall_ms = gn_os_clock_wall_ms()};
    struct gn_kv_session *session = NULL;
    memcpy(config.read_key, gn_replica_ticket(r)->read_key, sizeof config.read_key);
    GN_CHECK(gn_kv_session_new(&session, &config) == GN_OK);
    return session;
}

/* ---- asking ---- */

void spaces_ignore(struct gn_api_call *call, enum gn_err err, const char *detail, const void *result)
{
    (void)call;
    (void)err;
    (void)detail;
    (void)result;
}

static bool ends(struct gn_api_call *call, enum gn_err err)
{
    struct spaces_answer *a = call->asker;
    a->over = true;
    a->err = err;
    return !err;
}

static void on_space(struct gn_api_call *call, enum gn_err err, const char *detail, const void *result)
{
    struct spaces_answer *a = call->asker;
    (void)detail;
    if (!ends(call, err))
        return;
    a->space = *(const struct gn_api_space *)result;
    (void)snprintf(a->trouble, sizeof a->trouble, "%s", a->space.trouble);
    a->space.trouble = a->trouble;
}

static void on_ticket(struct gn_api_call *call, enum gn_err err, const char *detail, const void *result)
{
    struct spaces_answer *a = call->asker;
    const struct gn_api_ticket *ticket = result;
    (void)detail;
    if (!ends(call, err))
        return;
    (void)snprintf(a->ticket, sizeof a->ticket, "%s", ticket->text);
    a->writer = ticket->writer;
}

static void on_value(struct gn_api_call *call, enum gn_err err, const char *detail, const void *result)
{
    struct spaces_answer *a = call->asker;
    const struct gn_api_kv_value *value = result;
    (void)detail;
    if (!ends(call, err))
        return;
    a->version = value->version;
    (void)snprintf(a->value, sizeof a->value, "%.*s", (int)value->value.len, (const char *)value->value.data);
}

static void on_end(struct gn_api_call *call, enum gn_err err, const char *detail, const void *result)
{
    (void)detail;
    (void)result;
    (void)ends(call, err);
}

static struct gn_api_call *begin(struct spaces_answer *a,
                                 void (*finish)(struct gn_api_call *, enum gn_err, const char *, const void *))
{
    *a = (struct spaces_answer){.call = {.finish = finish, .asker = a}};
    return &a->call;
}

static enum gn_err wait_for(struct spaces_world *s, const struct spaces_answer *a)
{
    GN_CHECK(a->over || world_run(&s->w, &a->over)); /* at once: this may be a check of a longer wait */
    return a->err;
}

enum gn_err spaces_make(struct spaces_world *s, unsigned i, struct spaces_answer *a, bool sealed)
{
    gn_spaces_create(s->members[i].spaces, begin(a, on_space), &(struct gn_api_space_create){.is_sealed = sealed});
    return wait_for(s, a);
}

enum gn_err spaces_make_public(struct spaces_world *s, unsigned i, struct spaces_answer *a)
{
    gn_spaces_create(s->members[i].spaces, begin(a, on_space), &(struct gn_api_space_create){.is_public = true});
    return wait_for(s, a);
}

enum gn_err spaces_join(struct spaces_world *s, unsigned i, struct spaces_answer *a, const char *ticket)
{
    char text[GN_KV_TICKET_MAX + 1U]; /* it may lie in the answer */
    (void)snprintf(text, sizeof text, "%s", ticket);
    gn_spaces_join(s->members[i].spaces, begin(a, on_space), &(struct gn_api_space_join){.ticket = text});
    return wait_for(s, a);
}

enum gn_err spaces_invite(struct spaces_world *s, unsigned i, struct spaces_answer *a, const struct gn_id *space,
                          enum gn_api_space_right right)
{
    const struct gn_api_space_export_request req = {.space = *space, .right = right, .name = ""};
    gn_spaces_export_ticket(s->members[i].spaces, begin(a, on_ticket), &req);
    return wait_for(s, a);
}

enum gn_err spaces_revoke(struct spaces_world *s, unsigned i, struct spaces_answer *a, const struct gn_id *space,
                          const struct gn_id *writer, bool erase)
{
    const struct gn_api_space_revoke_request req = {.space = *space, .writer = *writer, .erase = erase};
    gn_spaces_revoke_writer(s->members[i].spaces, begin(a, on_end), &req);
    return wait_for(s, a);
}

enum gn_err spaces_put(struct spaces_world *s, unsigned i, struct spaces_answer *a, const struct gn_id *space,
                       const char *key, const char *value)
{
    const struct gn_api_kv_write_request req = {
        .space = *space, .key = gn_slice_str(key), .value = gn_slice_str(value)};
    gn_spaces_write_key(s->members[i].spaces, begin(a, on_value), &req, false);
    return wait_for(s, a);
}

enum gn_err spaces_get(struct spaces_world *s, unsigned i, struct spaces_answer *a, const struct gn_id *space,
                       const char *key)
{
    const struct gn_api_kv_get_request req = {.space = *space, .key = gn_slice_str(key)};
    gn_spaces_get_key(s->members[i].spaces, begin(a, on_value), &req);
    return wait_for(s, a);
}

static void on_spaces(struct gn_api_call *call, enum gn_err err, const char *detail, const void *result)
{
    struct spaces_answer *a = call->asker;
    const struct gn_api_spaces *all = result;
    (void)detail;
    GN_CHECK(!err);
    for (size_t i = 0; i < all->len; i++)
        if (gn_id_eq(&all->items[i].id, &a->wanted))
            on_space(call, GN_OK, NULL, &all->items[i]);
    a->over = true;
}

void spaces_look(struct spaces_world *s, unsigned i, struct spaces_answer *a, const struct gn_id *space)
{
    struct gn_api_call *call = begin(a, on_spaces);
    a->wanted = *space;
    gn_spaces_all(s->members[i].spaces, call);
    (void)wait_for(s, a);
}

enum gn_err spaces_take(struct gn_replica *r, struct gn_slice item)
{
    struct gn_intake in = {0};
    const enum gn_err err = gn_kv_item_decode(&in.item, item);
    return err ? err : gn_intake_store(r, &in);
}
