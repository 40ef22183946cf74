/* tests/fuzz/fuzz_redis.c - a Redis session survives any input and failing operations, always sends well-formed
 * replies, and reaches no key before authentication. The first byte selects the chunk size and the failures. */
#include <string.h>

#include "rpc/api/kv_conflicts.h"
#include "rpc/api/kv_prefix.h"
#include "rpc/api/kv_replica.h"
#include "rpc/api/kv_watch.h"
#include "rpc/api/space_topics.h"
#include "rpc/redis/scripts/commands.h"
#include "rpc/redis/session.h"
#include "tests/support/fuzz.h"

struct rig {
    struct gn_redis_session *session;
    struct gn_api_call *pending, *watch;
    unsigned calls, failure_period, subscriptions;
    bool is_woken;
};

static bool fails(struct rig *r, struct gn_api_call *call)
{
    GN_CHECK(gn_redis_session_is_authenticated(r->session));
    if (++r->calls % r->failure_period != 0)
        return false;
    gn_api_fail(call, GN_E_IO, NULL);
    return true;
}

static bool name_find(void *self, struct gn_api_name *out, struct gn_slice name)
{
    (void)self;
    out->id = (struct gn_id){{1}};
    return name.len == 3;
}

static struct gn_api_replica_state replica_state(void *self, const struct gn_id *space)
{
    return (struct gn_api_replica_state){
        .is_member = space->b[0] == 1, .key_max = 255, .incomplete = ((struct rig *)self)->calls > 100};
}

static void kv_get(void *self, struct gn_api_call *call, const struct gn_api_kv_get_request *req)
{
    if (fails(self, call))
        return;
    if (req->key.data[0] % 2U == 0)
        gn_api_fail(call, GN_E_NOT_FOUND, NULL);
    else
        gn_api_done(call, &(struct gn_api_kv_value){
                              .value = req->key, .version = 1, .expires_ms = req->key.len % 2U ? INT64_MAX : 0});
}

static void kv_list(void *self, struct gn_api_call *call, const struct gn_api_kv_list_request *req)
{
    const struct gn_api_kv_entry entry = {.key = gn_slice_str("abc")};
    if (!fails(self, call))
        gn_api_done(call, &(struct gn_api_kv_entries){.items = &entry, .len = 1, .more = req->after.len == 0});
}

static bool kv_peek(void *self, struct gn_api_call *call, const struct gn_api_kv_get_request *req)
{
    kv_get(self, call, req);
    return req->key.len % 2U == 0;
}

static void kv_await_disk(void *self, struct gn_api_call *call)
{
    if (!fails(self, call))
        gn_api_done(call, NULL);
}

static void kv_scan(void *self, struct gn_api_call *call, const struct gn_api_kv_scan *req)
{
    gn_api_part(call, &(struct gn_api_kv_entry){.key = gn_slice_str("abc")});
    if (!fails(self, call))
        gn_api_done(call, &req->cursor);
}

static void on_cancel(struct gn_api_call *call)
{
    *(struct gn_api_call **)call->work = NULL;
    gn_api_fail(call, GN_E_CANCELLED, NULL);
}

static void on_room(struct gn_api_call *call)
{
    GN_CHECK(!call->full);
}

static void defer(struct rig *r, struct gn_api_call **slot, struct gn_api_call *call)
{
    GN_CHECK(!*slot);
    call->work = slot;
    call->cancel = on_cancel;
    call->on_room = on_room;
    *slot = fails(r, call) ? NULL : call;
}

static void kv_batch(void *self, struct gn_api_call *call, const struct gn_api_kv_batch_request *req)
{
    for (size_t i = 1; i < req->len; i++)
        GN_CHECK(!gn_slice_eq(req->items[0].key, req->items[i].key));
    /* A key of five bytes has the conditional mark. */
    if (!req->forgoes_turn && req->items[0].key.len == 5U)
        gn_api_fail(call, GN_E_STALE, NULL);
    else
        defer(self, &((struct rig *)self)->pending, call);
}

static void kv_count_replicas(void *self, struct gn_api_call *call, const struct gn_api_kv_count_replicas *req)
{
    GN_CHECK(req->wait > 0);
    defer(self, &((struct rig *)self)->pending, call);
}

static void kv_del_prefix(void *self, struct gn_api_call *call, const struct gn_api_kv_prefix *req)
{
    GN_CHECK(req->space.b[0] == 1 && req->may_delete_all);
    defer(self, &((struct rig *)self)->pending, call);
}

/* A key of seven bytes never gets its turn. */
static bool kv_hold_turn(void *self, const struct gn_api_kv_turn *turn)
{
    (void)self;
    return turn->len == 0 || turn->keys[turn->len - 1U].len != 7U;
}

static void kv_await_turn(void *self, struct gn_api_call *call, const struct gn_api_kv_turn *req)
{
    (void)self;
    GN_CHECK(req->len > 0);
    gn_api_fail(call, GN_E_TIMEOUT, NULL);
}

static enum gn_err kv_revision(void *self, uint64_t *out, const struct gn_api_kv_get_request *key)
{
    *out = key->key.data[0] % 2U ? ((struct rig *)self)->calls : 0;
    return key->key.len > 3U ? GN_E_IO : GN_OK;
}

static void kv_watch(void *self, struct gn_api_call *call, const struct gn_api_kv_watch_request *req)
{
    GN_CHECK(req->space.b[0] == 1);
    defer(self, &((struct rig *)self)->watch, call);
}

static void space_audience(void *self, struct gn_api_call *call, const struct gn_api_space_publish *req)
{
    if (req->topic.len + req->data.len > 1000U)
        gn_api_fail(call, GN_E_LIMIT, NULL);
    else if (!fails(self, call))
        gn_api_done(call, &(struct gn_api_audience){.subscribers = ((struct rig *)self)->subscriptions});
}

static void space_publish(void *self, struct gn_api_call *call, const struct gn_api_space_publish *req)
{
    GN_CHECK(req->space.b[0] == 1);
    defer(self, &((struct rig *)self)->pending, call);
}

static void on_unsubscribe(struct gn_api_call *call)
{
    ((struct rig *)call->work)->subscriptions--;
    gn_api_fail(call, GN_E_CANCELLED, NULL);
}

static void space_subscribe(void *self, struct gn_api_call *call, const struct gn_api_space_subscribe *req)
{
    GN_CHECK(req->space.b[0] == 1);
    if (fails(self, call))
        return;
    ((struct rig *)self)->subscriptions++;
    call->work = self;
    call->cancel = on_unsubscribe;
}

static bool never_hangs_up(void *owner)
{
    (void)owner;
    return false;
}

static void on_wake(void *owner)
{
    ((struct rig *)owner)->is_woken = true;
}

static void check_replies(struct gn_slice output)
{
    int64_t missing = 0;
    for (size_t at = 0; at < output.len;) {
        const uint8_t *line = output.data + at, *end = memchr(line, '\n', output.len - at);
        int64_t number = 0;
        GN_CHECK(end && end >= line + 2 && end[-1] == '\r' && strchr("+-_,(:$*%>~", *line));
        GN_CHECK(strchr("+-_,(", *line) ||
                 gn_resp_parse_integer(&number, gn_slice_of(line + 1, (size_t)(end - line) - 2U)));
        at += (size_t)(end - line) + 1U + (*line == '$' && number >= 0 ? (size_t)number + 2U : 0);
        GN_CHECK(at <= output.len);
        missing += (strchr("*>~", *line) && number > 0 ? number : *line == '%' ? 2 * number : 0) - (missing > 0);
    }
    GN_CHECK(missing == 0);
}

static void run_session(struct rig *r)
{
    if (r->watch)
        gn_api_part(r->watch, &(struct gn_api_kv_event){.base.key = gn_slice_str("abc")});
    do {
        r->is_woken = false;
        (void)gn_redis_session_run(r->session);
        const struct gn_slice output = gn_buffer_slice(gn_redis_session_output(r->session));
        check_replies(output);
        gn_redis_session_sent(r->session, output.len);
        if (r->pending && !fails(r, r->pending))
            gn_api_done(r->pending, &(struct gn_api_kv_value){.replicas = 1});
        r->pending = NULL;
    } while (r->is_woken);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const struct gn_api_ops ops = {.name_find = name_find,
                                          .replica_state = replica_state,
                                          .kv_del_prefix = kv_del_prefix,
                                          .kv_revision = kv_revision,
                                          .kv_hold_turn = kv_hold_turn,
                                          .kv_await_turn = kv_await_turn,
                                          .kv_list = kv_list,
                                          .kv_scan = kv_scan,
                                          .kv_batch = kv_batch,
                                          .kv_count_replicas = kv_count_replicas,
                                          .kv_watch = kv_watch,
                                          .space_audience = space_audience,
                                          .space_publish = space_publish,
                                          .space_subscribe = space_subscribe};
    static const struct gn_api_service services[] = {{.ops = &ops}, {.ops = NULL}};
    static const struct gn_api_peek_ops peek = {.get = kv_peek, .await_disk = kv_await_disk};
    static struct gn_redis_backend backend;
    if (size == 0)
        return 0;
    const size_t chunk = (size_t)1 << (data[0] & 15U);
    struct rig r = {.failure_period = 1U + (data[0] >> 4U)};
    struct gn_rpc_server api = {.config = {.services = services, .peek = &peek, .node = &r}};
    gn_auth_secret(&api.secret, gn_slice_str("t"));
    gn_rpc_budget_init(&api.budget, &api.config);
    gn_redis_backend_init(&backend, &api, "app", size % 4U != 0);
    r.session = gn_redis_session_new(&backend, on_wake, never_hangs_up, &r);
    GN_CHECK(r.session != NULL);
    for (size_t at = 1; at < size; at += chunk) {
        GN_CHECK(gn_redis_session_wants_input(r.session));
        gn_redis_session_receive(r.session, gn_slice_of(data + at, size - at < chunk ? size - at : chunk));
        run_session(&r);
    }
    gn_redis_session_end(r.session);
    run_session(&r);
    GN_CHECK(!r.watch && r.subscriptions == 0);
    gn_redis_session_free(r.session);
    gn_redis_scripts_free(backend.scripts);
    backend.scripts = NULL;
    return 0;
}
