/* rpc/redis/strings.c - the commands that read, write and expire keys. */
#include "base/os_clock.h"
#include "rpc/redis/command.h"

#define PAST 1U /* Represents any expiry time that has already passed. */
#define READ GN_REDIS_BATCHED
#define WRITE (GN_REDIS_BATCHED | GN_REDIS_WRITES)

/* ---- Arguments. These functions reply with an error if they return false. ---- */

bool gn_redis_parse_integer(struct gn_redis_context *c, int64_t *out, struct gn_slice text)
{
    const bool is_valid = gn_resp_parse_integer(out, text);
    if (!is_valid)
        gn_resp_error(&c->reply, GN_REDIS_INTEGER_ERROR);
    return is_valid;
}

/* A space stores whole seconds. The time is rounded up, so that a key never expires early. */
static bool parse_expiry(struct gn_redis_context *c, gn_wall_s *out, struct gn_slice text, unsigned flags, int64_t min)
{
    const int64_t now_ms = (int64_t)gn_os_clock_wall_ms(), unit = flags & GN_REDIS_MILLISECONDS ? 1 : 1000;
    const int64_t base = flags & GN_REDIS_ABSOLUTE ? 0 : now_ms, last = now_ms + (int64_t)GN_API_KV_TTL_MAX_S * 1000;
    int64_t number = 0;
    if (!gn_redis_parse_integer(c, &number, text))
        return false;
    if (number < min || number > (last - base) / unit) {
        gn_resp_error(&c->reply, "ERR invalid expire time in '%s' command%s", c->command->name,
                      number < min ? "" : ": expected at most 100 years");
        return false;
    }
    const int64_t at_ms = number > 0 ? base + number * unit : 0;
    *out = at_ms <= now_ms ? PAST : (gn_wall_s)(at_ms + 999) / 1000U;
    return true;
}

static bool reject_options(struct gn_redis_context *c, size_t first)
{
    static const char *const conditions[] = {"nx", "xx", "gt", "lt", "get", "ifeq"};
    for (size_t i = first; i < c->len; i++) {
        for (size_t k = 0; k < GN_ARRAY_LEN(conditions); k++) {
            if (!gn_resp_is(c->args[i], conditions[k]))
                continue;
            gn_resp_error(&c->reply, "ERR ghostnet refuses '%s' with '%s', because " GN_REDIS_NOT_ATOMIC,
                          c->command->name, conditions[k]);
            return false;
        }
    }
    gn_resp_error(&c->reply, GN_REDIS_SYNTAX_ERROR);
    return false;
}

/* Parses the words from `first` on, which are absent or an option such as "EX 10". */
static bool parse_expiry_option(struct gn_redis_context *c, gn_wall_s *out, size_t first)
{
    static const struct {
        const char *name;
        unsigned flags;
    } options[] = {{"ex", 0},
                   {"px", GN_REDIS_MILLISECONDS},
                   {"exat", GN_REDIS_ABSOLUTE},
                   {"pxat", GN_REDIS_ABSOLUTE | GN_REDIS_MILLISECONDS}};
    for (size_t i = 0; c->len == first + 2U && i < GN_ARRAY_LEN(options); i++)
        if (gn_resp_is(c->args[first], options[i].name))
            return parse_expiry(c, out, c->args[first + 1U], options[i].flags, 1);
    return c->len == first || reject_options(c, first);
}

/* ---- Reading ---- */

static struct gn_redis_value read_key(struct gn_redis_context *c, size_t arg)
{
    return gn_redis_batch_get(&c->batch, c->args[arg]);
}

static void reply_value(struct gn_redis_context *c, struct gn_redis_value v)
{
    if (v.exists)
        gn_resp_string(&c->reply, v.bytes);
    else
        gn_resp_null(&c->reply);
}

static void run_get(struct gn_redis_context *c)
{
    reply_value(c, read_key(c, 1));
}

static void run_mget(struct gn_redis_context *c)
{
    gn_resp_array(&c->reply, c->len - 1U);
    for (size_t i = 1; i < c->len && !c->reply.overflow; i++)
        reply_value(c, read_key(c, i));
}

static void run_exists(struct gn_redis_context *c)
{
    int64_t count = 0;
    for (size_t i = 1; i < c->len; i++)
        count += read_key(c, i).exists;
    gn_resp_integer(&c->reply, count);
}

static void run_strlen(struct gn_redis_context *c)
{
    gn_resp_integer(&c->reply, (int64_t)read_key(c, 1).bytes.len);
}

/* A negative index counts from the end of the value. */
static int64_t resolve_index(int64_t index, int64_t len)
{
    return index >= 0 ? index : index + len > 0 ? index + len : 0;
}

static void run_getrange(struct gn_redis_context *c)
{
    int64_t from = 0, to = 0;
    if (!gn_redis_parse_integer(c, &from, c->args[2]) || !gn_redis_parse_integer(c, &to, c->args[3]))
        return;
    const struct gn_slice value = read_key(c, 1).bytes;
    const int64_t len = (int64_t)value.len, first = resolve_index(from, len), last = resolve_index(to, len);
    const int64_t end = last < len ? last + 1 : len;
    const bool is_empty = first >= end || (from < 0 && from > to);
    gn_resp_string(&c->reply, is_empty ? gn_slice_str("") : gn_slice_of(value.data + first, (size_t)(end - first)));
}

static void run_type(struct gn_redis_context *c)
{
    gn_resp_status(&c->reply, read_key(c, 1).exists ? "string" : "none");
}

static void run_ttl(struct gn_redis_context *c)
{
    const unsigned flags = c->command->flags;
    const struct gn_redis_value v = read_key(c, 1);
    const uint64_t at_ms = gn_time_min(v.expires, INT64_MAX / 1000) * 1000U;
    const int64_t ms = (int64_t)gn_time_sub(at_ms, flags & GN_REDIS_ABSOLUTE ? 0 : gn_os_clock_wall_ms());
    if (v.expires == 0)
        gn_resp_integer(&c->reply, v.exists ? -1 : -2);
    else
        gn_resp_integer(&c->reply, flags & GN_REDIS_MILLISECONDS ? ms : ms / 1000);
}

/* ---- Writing ---- */

/* Deletes the key if `expires` is PAST. Returns the key's earlier state. */
static struct gn_redis_value change_expiry(struct gn_redis_context *c, size_t arg, gn_wall_s expires)
{
    const struct gn_redis_value old = read_key(c, arg);
    if (old.exists && expires == PAST)
        gn_redis_batch_delete(&c->batch, c->args[arg]);
    else if (old.exists && expires != old.expires)
        gn_redis_batch_renew(&c->batch, c->args[arg], &old, expires);
    return old;
}

static void set_key(struct gn_redis_context *c, struct gn_slice value, gn_wall_s expires)
{
    if (expires == PAST)
        (void)change_expiry(c, 1, PAST);
    else
        gn_redis_batch_put(&c->batch, c->args[1], value, expires);
    gn_resp_status(&c->reply, "OK");
}

static void run_set(struct gn_redis_context *c)
{
    gn_wall_s expires = 0;
    if (c->len == 4U && gn_resp_is(c->args[3], "keepttl"))
        set_key(c, c->args[2], read_key(c, 1).expires);
    else if (parse_expiry_option(c, &expires, 3))
        set_key(c, c->args[2], expires);
}

static void run_setex(struct gn_redis_context *c)
{
    gn_wall_s expires = 0;
    if (parse_expiry(c, &expires, c->args[2], c->command->flags, 1))
        set_key(c, c->args[3], expires);
}

static void run_mset(struct gn_redis_context *c)
{
    if (c->len % 2U == 0) {
        gn_resp_error(&c->reply, GN_REDIS_ARITY_ERROR, "mset");
        return;
    }
    for (size_t i = 1; i < c->len; i += 2U)
        gn_redis_batch_put(&c->batch, c->args[i], c->args[i + 1U], 0);
    gn_resp_status(&c->reply, "OK");
}

static void run_del(struct gn_redis_context *c)
{
    int64_t count = 0;
    for (size_t i = 1; i < c->len; i++)
        count += change_expiry(c, i, PAST).exists;
    gn_resp_integer(&c->reply, count);
}

static void run_expire(struct gn_redis_context *c)
{
    gn_wall_s expires = 0;
    if (c->len > 3U)
        (void)reject_options(c, 3);
    else if (parse_expiry(c, &expires, c->args[2], c->command->flags, INT64_MIN))
        gn_resp_integer(&c->reply, change_expiry(c, 1, expires).exists);
}

static void run_persist(struct gn_redis_context *c)
{
    gn_resp_integer(&c->reply, change_expiry(c, 1, 0).expires != 0);
}

static void run_getex(struct gn_redis_context *c)
{
    gn_wall_s expires = 0;
    if (c->len == 2U)
        run_get(c);
    else if ((c->len == 3U && gn_resp_is(c->args[2], "persist")) || parse_expiry_option(c, &expires, 2))
        reply_value(c, change_expiry(c, 1, expires));
}

const struct gn_redis_command gn_redis_string_commands[] = {
    {"get", run_get, 2, 2, READ},
    {"set", run_set, 3, 0, WRITE},
    {"mget", run_mget, 2, 0, READ},
    {"mset", run_mset, 3, 0, WRITE},
    {"del", run_del, 2, 0, WRITE},
    {"unlink", run_del, 2, 0, WRITE},
    {"exists", run_exists, 2, 0, READ},
    {"touch", run_exists, 2, 0, READ},
    {"strlen", run_strlen, 2, 2, READ},
    {"getrange", run_getrange, 4, 4, READ},
    {"type", run_type, 2, 2, READ},
    {"setex", run_setex, 4, 4, WRITE},
    {"psetex", run_setex, 4, 4, WRITE | GN_REDIS_MILLISECONDS},
    {"getex", run_getex, 2, 0, WRITE},
    {"expire", run_expire, 3, 0, WRITE},
    {"pexpire", run_expire, 3, 0, WRITE | GN_REDIS_MILLISECONDS},
    {"expireat", run_expire, 3, 0, WRITE | GN_REDIS_ABSOLUTE},
    {"pexpireat", run_expire, 3, 0, WRITE | GN_REDIS_ABSOLUTE | GN_REDIS_MILLISECONDS},
    {"persist", run_persist, 2, 2, WRITE},
    {"ttl", run_ttl, 2, 2, READ},
    {"pttl", run_ttl, 2, 2, READ | GN_REDIS_MILLISECONDS},
    {"expiretime", run_ttl, 2, 2, READ | GN_REDIS_ABSOLUTE},
    {"pexpiretime", run_ttl, 2, 2, READ | GN_REDIS_ABSOLUTE | GN_REDIS_MILLISECONDS},
    {.name = NULL},
};
