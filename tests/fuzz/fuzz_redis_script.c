/* tests/fuzz/fuzz_redis_script.c - any script gets exactly one reply, and uses only its declared keys. A read-only
 * script writes and publishes nothing. The first byte selects the protocol and the command, and the rest is the script.
 */
#include <stdio.h>
#include <string.h>

#include "rpc/api/space_topics.h"
#include "rpc/redis/scripts/commands.h"
#include "rpc/redis/session.h"
#include "tests/support/fuzz.h"
#include "tests/support/fuzz_seeds.h"

enum { IN_RESP3 = 1, READ_ONLY = 2 };

struct rig {
    struct gn_redis_session *session;
    bool may_write, is_woken;
    unsigned commits;
};

static bool name_find(void *, struct gn_api_name *out, struct gn_slice)
{
    out->id = (struct gn_id){{1}};
    return true;
}

static struct gn_api_replica_state replica_state(void *, const struct gn_id *)
{
    return (struct gn_api_replica_state){.is_member = true, .key_max = 255};
}

static bool is_declared(struct gn_slice key)
{
    return gn_resp_is(key, "present") || gn_resp_is(key, "absent");
}

static bool kv_peek(void *, struct gn_api_call *call, const struct gn_api_kv_get_request *req)
{
    GN_CHECK(is_declared(req->key));
    if (gn_resp_is(req->key, "present"))
        gn_api_done(call, &(struct gn_api_kv_value){.value = gn_slice_str("41"), .version = 1});
    else
        gn_api_fail(call, GN_E_NOT_FOUND, NULL);
    return false;
}

static bool kv_hold_turn(void *self, const struct gn_api_kv_turn *turn)
{
    GN_CHECK(((struct rig *)self)->may_write && turn->len == 2U);
    return true;
}

static void kv_batch(void *self, struct gn_api_call *call, const struct gn_api_kv_batch_request *req)
{
    struct rig *r = self;
    r->commits++;
    GN_CHECK(r->may_write && r->commits == 1U && req->has_turn);
    for (size_t i = 0; i < req->len; i++)
        GN_CHECK(is_declared(req->items[i].key) && (req->len == 1U || req->expiries[i].is_whole));
    gn_api_done(call, NULL);
}

static void space_audience(void *, struct gn_api_call *call, const struct gn_api_space_publish *)
{
    gn_api_done(call, &(struct gn_api_audience){.subscribers = 12});
}

/* A message that fails after the commit must leave the script's reply intact. */
static void space_publish(void *self, struct gn_api_call *call, const struct gn_api_space_publish *)
{
    GN_CHECK(((struct rig *)self)->may_write);
    gn_api_fail(call, GN_E_FULL, NULL);
}

static bool never_hangs_up(void *)
{
    return false;
}

static void on_wake(void *owner)
{
    ((struct rig *)owner)->is_woken = true;
}

static void check_single_reply(struct gn_slice output)
{
    size_t at = 0;
    for (int64_t missing = 1; missing > 0; missing--) {
        const uint8_t *line = output.data + at, *end = memchr(line, '\n', output.len - at);
        int64_t number = 0;
        GN_CHECK(end && end >= line + 2 && memchr(line, '\r', (size_t)(end - line)) == end - 1);
        GN_CHECK(strchr("+-_,(", *line) ||
                 gn_resp_parse_integer(&number, gn_slice_of(line + 1, (size_t)(end - line) - 2U)));
        at += (size_t)(end - line) + 1U + (*line == '$' && number >= 0 ? (size_t)number + 2U : 0);
        GN_CHECK(at <= output.len);
        missing += strchr("*~", *line) ? number : *line == '%' ? 2 * number : 0;
    }
    GN_CHECK(at == output.len);
}

static void finish_command(struct rig *r, struct gn_slice last_bytes)
{
    gn_redis_session_receive(r->session, last_bytes);
    do {
        r->is_woken = false;
        (void)gn_redis_session_run(r->session);
    } while (r->is_woken);
    const struct gn_slice output = gn_buffer_slice(gn_redis_session_output(r->session));
    check_single_reply(output);
    gn_redis_session_sent(r->session, output.len);
}

int LLVMFuzzerInitialize(int *, char ***)
{
    static const char *const scripts[] = {
        "local n = redis.call('incrby', KEYS[1], ARGV[1]) redis.call('set', KEYS[2], n, 'px', 5000) return {n, true}",
        "redis.call('mset', KEYS[1], 1, KEYS[2], 2) return {redis.call('publish', 'a', 'b'), redis.pcall('get', 'x')}",
        "redis.call('rename', KEYS[1], KEYS[2]) redis.call('publish', 'a', 1) return redis.call('mget', unpack(KEYS))",
        "return {{map = {a = {set = {b = 1}}}}, {double = 1 / 3}, {big_number = '1'}, {ok = 'a\\r\\n'}, {err = ''}}",
        "local t = {} for w in ARGV[2]:gmatch('%a+') do table.insert(t, 1, w:upper()) end table.sort(t) return t",
        "return {string.format('%5.2f %q', 1e9, ARGV[2]:rep(3)), ARGV[2]:find('(b)%s'), table.concat(KEYS, ',', 1, 2)}",
        "local function f(n, ...) return n > 0 and pcall(f, n - 1, n, ...) or error({err = 'E x'}) end return f(9)",
        "for k, v in pairs({math.max(1, 2), tostring(type), redis.sha1hex('')}) do redis.log(redis.LOG_DEBUG, v) end",
        "local s = [==[a]==] while #s < 99 do s = s .. s:sub(-2):reverse() end return redis.error_reply(s)",
    };
    for (size_t i = 0; i < GN_ARRAY_LEN(scripts); i++) {
        for (unsigned mode = 0; mode <= READ_ONLY; mode++) {
            fuzz_seed_put_u8(mode);
            fuzz_seed_put(scripts[i], strlen(scripts[i]));
            fuzz_seed_end();
        }
    }
    return 0;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const struct gn_api_ops ops = {.name_find = name_find,
                                          .replica_state = replica_state,
                                          .kv_hold_turn = kv_hold_turn,
                                          .kv_batch = kv_batch,
                                          .space_audience = space_audience,
                                          .space_publish = space_publish};
    static const struct gn_api_service services[] = {{.ops = &ops}, {.ops = NULL}};
    static const struct gn_api_peek_ops peek = {.get = kv_peek};
    static struct gn_redis_backend backend;
    char head[64];
    if (size == 0 || size > 100000U)
        return 0;
    struct rig r = {.may_write = !(data[0] & READ_ONLY)};
    struct gn_rpc_server api = {.config = {.services = services, .peek = &peek, .node = &r}};
    gn_auth_secret(&api.secret, gn_slice_str("t"));
    gn_rpc_budget_init(&api.budget, &api.config);
    gn_redis_backend_init(&backend, &api, "app", false);
    r.session = gn_redis_session_new(&backend, on_wake, never_hangs_up, &r);
    GN_CHECK(r.session != NULL);
    finish_command(&r, gn_slice_str(data[0] & IN_RESP3 ? "HELLO 3 AUTH app t\r\n" : "AUTH t\r\n"));

    (void)snprintf(head, sizeof head, "*7\r\n%s\r\n$%zu\r\n", r.may_write ? "$4\r\nEVAL" : "$7\r\nEVAL_RO", size - 1U);
    gn_redis_session_receive(r.session, gn_slice_str(head));
    gn_redis_session_receive(r.session, gn_slice_of(data + 1, size - 1U));
    finish_command(&r, gn_slice_str("\r\n$1\r\n2\r\n$7\r\npresent\r\n$6\r\nabsent\r\n$1\r\n5\r\n$5\r\nc b a\r\n"));

    gn_redis_session_end(r.session);
    (void)gn_redis_session_run(r.session);
    gn_redis_session_free(r.session);
    gn_redis_scripts_free(backend.scripts);
    backend.scripts = NULL;
    return 0;
}
