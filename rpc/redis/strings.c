/* rpc/redis/strings.c - the commands that read, write and expire keys. */
#include "base/os_clock.h"
#include <stdckdint.h>

#include "rpc/redis/command.h"

#define PAST 1U /* Represents any expiry time that has already passed. */
#define READ (GN_REDIS_BATCHED | GN_REDIS_ONE_KEY)
#define WRITE (READ | GN_REDIS_WRITES)
#define UPDATE (WRITE | GN_REDIS_CONDITIONAL)
#define RENEW (WRITE | GN_REDIS_RENEWS)

enum option {
    NX = 1U << 0U,
    XX = 1U << 1U,
    GT = 1U << 2U,
    LT = 1U << 3U,
    GET = 1U << 4U,
    KEEPTTL = 1U << 5U,
    PERSIST = 1U << 6U,
    EX = 1U << 7U,
    PX = 1U << 8U,
    EXAT = 1U << 9U,
    PXAT = 1U << 10U,
    CONDITIONS = NX | XX | GT | LT | GET, /* These options depend on the stored value. */
    TIMES = EX | PX | EXAT | PXAT,        /* A number follows these options. */
};

struct options {
    unsigned given; /* Bits of enum option. */
    uint64_t expires_ms;
};

/* Returns 0 if the word is not an option. */
static unsigned find_option(struct gn_slice word)
{
    static const struct {
        const char *name;
        enum option option;
    } names[] = {{"ex", EX},   {"px", PX},     {"nx", NX},     {"xx", XX},           {"gt", GT},          {"lt", LT},
                 {"get", GET}, {"exat", EXAT}, {"pxat", PXAT}, {"keepttl", KEEPTTL}, {"persist", PERSIST}};
    for (size_t i = 0; i < GN_ARRAY_LEN(names); i++)
        if (gn_resp_is(word, names[i].name))
            return names[i].option;
    return 0;
}

static bool has_several(unsigned options)
{
    return (options & (options - 1U)) != 0;
}

/* ---- Arguments. These functions reply with an error if they return false. ---- */

bool gn_redis_parse_integer(struct gn_redis_context *c, int64_t *out, struct gn_slice text)
{
    const bool is_valid = gn_resp_parse_integer(out, text);
    if (!is_valid)
        gn_resp_error(&c->reply, GN_REDIS_INTEGER_ERROR);
    return is_valid;
}

static bool parse_expiry(struct gn_redis_context *c, uint64_t *out, struct gn_slice text, unsigned flags, int64_t min)
{
    const int64_t now_ms = (int64_t)gn_os_clock_wall_ms(), unit = flags & GN_REDIS_MILLISECONDS ? 1 : 1000;
    const int64_t base = flags & GN_REDIS_ABSOLUTE ? 0 : now_ms, last = now_ms + (int64_t)GN_API_KV_TTL_MAX_S * 1000;
    int64_t number = 0, ms = 0;
    if (!gn_redis_parse_integer(c, &number, text))
        return false;
    if (number < min || ckd_mul(&ms, number, unit) || ms > INT64_MAX - base) {
        gn_resp_error(&c->reply, "ERR invalid expire time in '%s' command", c->command->name);
        return false;
    }
    if (base + ms > last) {
        gn_resp_error(&c->reply, "NOPERM invalid expire time in '%s' command: expected at most 100 years",
                      c->command->name);
        return false;
    }
    *out = base + ms <= now_ms ? PAST : (uint64_t)(base + ms);
    return true;
}

static bool admit_option(struct gn_redis_context *c, unsigned option, struct gn_slice word)
{
    const bool is_refused = !option && gn_resp_is(word, "ifeq");
    if (is_refused)
        gn_resp_error(&c->reply,
                      "NOPERM ghostnet refuses '%s' with '%.*s', because that option is not implemented. Use WATCH",
                      c->command->name, GN_RESP_QUOTE(word));
    return !is_refused;
}

/* Parses the options of SET or GETEX, which start at the word `first`. */
static bool parse_options(struct gn_redis_context *c, struct options *out, size_t first, unsigned allowed)
{
    size_t time_at = 0;
    for (size_t i = first; i < c->len; i++) {
        const unsigned option = find_option(c->args[i]) & allowed;
        if (!admit_option(c, option, c->args[i]))
            return false;
        out->given |= option;
        if (option & TIMES)
            time_at = ++i;
        if (!option || i == c->len || has_several(out->given & (NX | XX)) ||
            has_several(out->given & (TIMES | KEEPTTL | PERSIST))) {
            gn_resp_error(&c->reply, GN_REDIS_SYNTAX_ERROR);
            return false;
        }
    }
    if (time_at == 0)
        return true;
    const unsigned flags =
        (out->given & (PX | PXAT) ? GN_REDIS_MILLISECONDS : 0U) | (out->given & (EXAT | PXAT) ? GN_REDIS_ABSOLUTE : 0U);
    return parse_expiry(c, &out->expires_ms, c->args[time_at], flags, 1);
}

/* Parses the time and the conditions of EXPIRE. */
static bool parse_expire_arguments(struct gn_redis_context *c, struct options *out)
{
    for (size_t i = 3; i < c->len; i++) {
        const unsigned option = find_option(c->args[i]) & (NX | XX | GT | LT);
        if (!option) {
            gn_resp_error(&c->reply, "ERR Unsupported option %.*s", GN_RESP_QUOTE(c->args[i]));
            return false;
        }
        out->given |= option;
    }
    if (has_several(out->given & NX ? out->given : out->given & (GT | LT))) {
        gn_resp_error(&c->reply, "ERR %s options at the same time are not compatible",
                      out->given & NX ? "NX and XX, GT or LT" : "GT and LT");
        return false;
    }
    return parse_expiry(c, &out->expires_ms, c->args[2], c->command->flags, INT64_MIN);
}

/* ---- Reading ---- */

static struct gn_redis_value read_key(struct gn_redis_context *c, size_t arg)
{
    return gn_redis_batch_get(&c->batch, c->args[arg]);
}

static struct gn_redis_value skim_key(struct gn_redis_context *c, size_t arg)
{
    return gn_redis_batch_skim(&c->batch, c->args[arg]);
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
        count += skim_key(c, i).exists;
    gn_resp_integer(&c->reply, count);
}

static void run_strlen(struct gn_redis_context *c)
{
    gn_resp_integer(&c->reply, (int64_t)skim_key(c, 1).bytes.len);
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
    gn_resp_status(&c->reply, skim_key(c, 1).exists ? "string" : "none");
}

static void run_ttl(struct gn_redis_context *c)
{
    const unsigned flags = c->command->flags;
    const struct gn_redis_value v = skim_key(c, 1);
    const uint64_t ms = gn_time_sub(v.expires_ms, flags & GN_REDIS_ABSOLUTE ? 0 : gn_os_clock_wall_ms());
    if (v.expires_ms == 0)
        gn_resp_integer(&c->reply, v.exists ? -1 : -2);
    else
        gn_resp_integer(&c->reply, (int64_t)(flags & GN_REDIS_MILLISECONDS ? ms : (ms + 500U) / 1000U));
}

/* ---- Writing ---- */

/* Deletes the command's key if `expires_ms` is PAST. */
static void change_expiry(struct gn_redis_context *c, const struct gn_redis_value *old, uint64_t expires_ms)
{
    if (expires_ms == PAST)
        gn_redis_batch_delete(&c->batch, c->args[1]);
    else if (old->exists && expires_ms != old->expires_ms)
        gn_redis_batch_renew(&c->batch, c->args[1], old, expires_ms);
}

/* Reads the key of a command that sets an expiry. Renewing a key that already expires is a plain write, because a
 * renewal that loses against a concurrent write leaves the earlier expiry. Any other key could stay for ever. */
static struct gn_redis_value read_key_to_expire(struct gn_redis_context *c)
{
    const struct gn_redis_value old = read_key(c, 1);
    if (old.expires_ms == 0 && !gn_redis_batch_has_written(&c->batch, c->args[1]))
        gn_redis_batch_require_turn(&c->batch, c->args[1]);
    return old;
}

static void set_key(struct gn_redis_context *c, struct gn_slice value, struct options o)
{
    const bool reads = (o.given & (CONDITIONS | KEEPTTL)) || o.expires_ms == PAST;
    const struct gn_redis_value old = reads ? read_key(c, 1) : (struct gn_redis_value){0};
    const bool applies = !(o.given & (old.exists ? NX : XX));
    if (o.given & GET)
        reply_value(c, old);
    else if (applies)
        gn_resp_status(&c->reply, "OK");
    else
        gn_resp_null(&c->reply);
    if (applies && o.expires_ms == PAST)
        gn_redis_batch_delete(&c->batch, c->args[1]);
    else if (applies)
        gn_redis_batch_put(&c->batch, c->args[1], value, o.given & KEEPTTL ? old.expires_ms : o.expires_ms);
}

static void run_set(struct gn_redis_context *c)
{
    struct options o = {0};
    if (parse_options(c, &o, 3, NX | XX | GET | KEEPTTL | TIMES))
        set_key(c, c->args[2], o);
}

static void run_setex(struct gn_redis_context *c)
{
    struct options o = {0};
    if (parse_expiry(c, &o.expires_ms, c->args[2], c->command->flags, 1))
        set_key(c, c->args[3], o);
}

static void run_getset(struct gn_redis_context *c)
{
    set_key(c, c->args[2], (struct options){.given = GET});
}

/* Runs MSET, MSETNX or SETNX. */
static void set_pairs(struct gn_redis_context *c)
{
    const bool is_conditional = (c->command->flags & GN_REDIS_IF_ABSENT) != 0;
    bool applies = true;
    if (c->len % 2U == 0) {
        gn_resp_error(&c->reply, GN_REDIS_ARITY_ERROR, c->command->name);
        return;
    }
    for (size_t i = 1; i < c->len && applies && is_conditional; i += 2U)
        applies = !skim_key(c, i).exists;
    c->batch.is_whole = true;
    for (size_t i = 1; i < c->len && applies; i += 2U)
        gn_redis_batch_put(&c->batch, c->args[i], c->args[i + 1U], 0);
    if (is_conditional)
        gn_resp_integer(&c->reply, applies);
    else
        gn_resp_status(&c->reply, "OK");
}

static void run_del(struct gn_redis_context *c)
{
    int64_t count = 0;
    for (size_t i = 1; i < c->len; i++) {
        count += skim_key(c, i).exists;
        gn_redis_batch_delete(&c->batch, c->args[i]);
    }
    gn_resp_integer(&c->reply, count);
}

static void run_getdel(struct gn_redis_context *c)
{
    run_get(c);
    gn_redis_batch_delete(&c->batch, c->args[1]);
}

static void run_expire(struct gn_redis_context *c)
{
    struct options o = {0};
    if (!parse_expire_arguments(c, &o))
        return;
    const struct gn_redis_value old = read_key_to_expire(c);
    const uint64_t current = old.expires_ms ? old.expires_ms : UINT64_MAX;
    const unsigned met =
        (old.expires_ms ? XX : NX) | (o.expires_ms > current ? GT : 0U) | (o.expires_ms < current ? LT : 0U);
    const bool applies = !o.given || (old.exists && !(o.given & ~met));
    gn_resp_integer(&c->reply, applies && old.exists);
    if (applies)
        change_expiry(c, &old, o.expires_ms);
}

static void run_persist(struct gn_redis_context *c)
{
    const struct gn_redis_value old = read_key(c, 1);
    gn_resp_integer(&c->reply, old.expires_ms != 0);
    change_expiry(c, &old, 0);
}

static void run_getex(struct gn_redis_context *c)
{
    struct options o = {0};
    if (!parse_options(c, &o, 2, PERSIST | TIMES))
        return;
    const struct gn_redis_value old = read_key_to_expire(c);
    reply_value(c, old);
    if (o.given)
        change_expiry(c, &old, o.expires_ms);
}

const struct gn_redis_command gn_redis_string_commands[] = {
    {"get", run_get, 2, 2, READ},
    {"set", run_set, 3, 0, WRITE | GN_REDIS_CONDITIONAL_OPTIONS},
    {"mget", run_mget, 2, 0, READ | GN_REDIS_ALL_KEYS},
    {"mset", set_pairs, 3, 0, WRITE | GN_REDIS_PAIRS},
    {"del", run_del, 2, 0, WRITE | GN_REDIS_ALL_KEYS},
    {"unlink", run_del, 2, 0, WRITE | GN_REDIS_ALL_KEYS},
    {"exists", run_exists, 2, 0, READ | GN_REDIS_ALL_KEYS},
    {"touch", run_exists, 2, 0, READ | GN_REDIS_ALL_KEYS},
    {"strlen", run_strlen, 2, 2, READ},
    {"getrange", run_getrange, 4, 4, READ},
    {"type", run_type, 2, 2, READ},
    {"setex", run_setex, 4, 4, WRITE},
    {"psetex", run_setex, 4, 4, WRITE | GN_REDIS_MILLISECONDS},
    {"getex", run_getex, 2, 0, RENEW},
    {"expire", run_expire, 3, 0, RENEW},
    {"pexpire", run_expire, 3, 0, RENEW | GN_REDIS_MILLISECONDS},
    {"expireat", run_expire, 3, 0, RENEW | GN_REDIS_ABSOLUTE},
    {"pexpireat", run_expire, 3, 0, RENEW | GN_REDIS_ABSOLUTE | GN_REDIS_MILLISECONDS},
    {"persist", run_persist, 2, 2, UPDATE},
    {"ttl", run_ttl, 2, 2, READ},
    {"pttl", run_ttl, 2, 2, READ | GN_REDIS_MILLISECONDS},
    {"expiretime", run_ttl, 2, 2, READ | GN_REDIS_ABSOLUTE},
    {"pexpiretime", run_ttl, 2, 2, READ | GN_REDIS_ABSOLUTE | GN_REDIS_MILLISECONDS},
    {"substr", run_getrange, 4, 4, READ},
    {"setnx", set_pairs, 3, 3, UPDATE | GN_REDIS_IF_ABSENT},
    {"msetnx", set_pairs, 3, 0, UPDATE | GN_REDIS_IF_ABSENT | GN_REDIS_PAIRS},
    {"getset", run_getset, 3, 3, UPDATE},
    {"getdel", run_getdel, 2, 2, UPDATE},
    {.name = NULL},
};
