/* rpc/redis/updates.c - the commands that derive a new value from a stored value, and keep its expiry. */
#include <float.h>
#include <inttypes.h>
#include <stdckdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "rpc/redis/command.h"

#define UPDATE (GN_REDIS_BATCHED | GN_REDIS_WRITES | GN_REDIS_CONDITIONAL | GN_REDIS_ONE_KEY)
#define FLOAT_TEXT_MAX (LDBL_MAX_10_EXP + 32) /* Any number fits, with 17 decimals and without an exponent. */
#define OFFSET_MAX 1048576                    /* No space holds a longer value. */

/* ---- Counters ---- */

static void run_incr(struct gn_redis_context *c)
{
    const bool subtracts = (c->command->flags & GN_REDIS_SUBTRACTS) != 0;
    int64_t step = 1, number = 0;
    char text[24];
    if (c->len == 3U && !gn_redis_parse_integer(c, &step, c->args[2]))
        return;
    if (subtracts && step == INT64_MIN) {
        gn_resp_error(&c->reply, "ERR decrement would overflow");
        return;
    }
    const struct gn_redis_value old = gn_redis_batch_get(&c->batch, c->args[1]);
    if (old.exists && !gn_redis_parse_integer(c, &number, old.bytes))
        return;
    if (ckd_add(&number, number, subtracts ? -step : step)) {
        gn_resp_error(&c->reply, "ERR increment or decrement would overflow");
        return;
    }
    (void)snprintf(text, sizeof text, "%" PRId64, number);
    gn_redis_batch_put_copy(&c->batch, c->args[1], gn_slice_str(text), old.expires_ms);
    gn_resp_integer(&c->reply, number);
}

static bool parse_float(long double *out, struct gn_slice word)
{
    char text[FLOAT_TEXT_MAX], *end = NULL;
    if (word.len == 0 || word.len >= sizeof text || word.data[0] <= ' ')
        return false;
    memcpy(text, word.data, word.len);
    text[word.len] = '\0';
    *out = strtold(text, &end);
    return end == text + word.len && !__builtin_isnan(*out);
}

static struct gn_slice format_float(char out[FLOAT_TEXT_MAX], long double number)
{
    size_t len = (size_t)snprintf(out, FLOAT_TEXT_MAX, "%.17Lf", number);
    while (out[len - 1U] == '0')
        len--;
    const struct gn_slice text = gn_slice_of(out, len - (out[len - 1U] == '.'));
    return gn_resp_is(text, "-0") ? gn_slice_str("0") : text;
}

static void run_incrbyfloat(struct gn_redis_context *c)
{
    const struct gn_redis_value old = gn_redis_batch_get(&c->batch, c->args[1]);
    long double step = 0, number = 0;
    char text[FLOAT_TEXT_MAX];
    if ((old.exists && !parse_float(&number, old.bytes)) || !parse_float(&step, c->args[2])) {
        gn_resp_error(&c->reply, "ERR value is not a valid float");
    } else if (!__builtin_isfinite(number + step)) {
        gn_resp_error(&c->reply, "ERR increment would produce NaN or Infinity");
    } else {
        const struct gn_slice sum = format_float(text, number + step);
        gn_redis_batch_put_copy(&c->batch, c->args[1], sum, old.expires_ms);
        gn_resp_string(&c->reply, sum);
    }
}

/* ---- Parts of a value ---- */

static void run_append(struct gn_redis_context *c)
{
    const struct gn_redis_value old = gn_redis_batch_get(&c->batch, c->args[1]);
    gn_resp_integer(&c->reply, (int64_t)gn_redis_batch_patch(&c->batch, c->args[1], &old, old.bytes.len, c->args[2]));
}

static void run_setrange(struct gn_redis_context *c)
{
    const struct gn_slice key = c->args[1], patch = c->args[3];
    int64_t offset = 0;
    if (!gn_redis_parse_integer(c, &offset, c->args[2]))
        return;
    const struct gn_redis_value old = gn_redis_batch_get(&c->batch, key);
    if (offset < 0)
        gn_resp_error(&c->reply, "ERR offset is out of range");
    else if (patch.len == 0)
        gn_resp_integer(&c->reply, (int64_t)old.bytes.len);
    else if (offset > OFFSET_MAX)
        gn_redis_batch_fail(
            &c->batch, GN_E_LIMIT,
            "the offset exceeds the maximum allowed size of a value, which is 1 MiB with --large-values");
    else
        gn_resp_integer(&c->reply, (int64_t)gn_redis_batch_patch(&c->batch, key, &old, (size_t)offset, patch));
}

/* ---- Moving a value to another key ---- */

static void run_rename(struct gn_redis_context *c)
{
    const struct gn_slice from = c->args[1], to = c->args[2];
    const bool is_conditional = (c->command->flags & GN_REDIS_IF_ABSENT) != 0;
    const bool moves = !gn_slice_eq(from, to) && !(is_conditional && gn_redis_batch_get(&c->batch, to).exists);
    const struct gn_redis_value value = gn_redis_batch_get(&c->batch, from);
    if (!value.exists) {
        gn_resp_error(&c->reply, "ERR no such key");
        return;
    }
    if (moves) {
        c->batch.is_whole = true;
        gn_redis_batch_put_copy(&c->batch, to, value.bytes, value.expires_ms);
        gn_redis_batch_delete(&c->batch, from);
    }
    if (is_conditional)
        gn_resp_integer(&c->reply, moves);
    else
        gn_resp_status(&c->reply, "OK");
}

const struct gn_redis_command gn_redis_update_commands[] = {
    {"incr", run_incr, 2, 2, UPDATE},
    {"incrby", run_incr, 3, 3, UPDATE},
    {"decr", run_incr, 2, 2, UPDATE | GN_REDIS_SUBTRACTS},
    {"decrby", run_incr, 3, 3, UPDATE | GN_REDIS_SUBTRACTS},
    {"incrbyfloat", run_incrbyfloat, 3, 3, UPDATE},
    {"append", run_append, 3, 3, UPDATE},
    {"setrange", run_setrange, 4, 4, UPDATE},
    {"rename", run_rename, 3, 3, UPDATE | GN_REDIS_TWO_KEYS},
    {"renamenx", run_rename, 3, 3, UPDATE | GN_REDIS_TWO_KEYS | GN_REDIS_IF_ABSENT},
    {.name = NULL},
};
