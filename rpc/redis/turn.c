/* rpc/redis/turn.c - finds the conditional commands and their keys. */
#include "rpc/redis/turn.h"

#include "base/array.h"
#include "base/minmax.h"

#define SET_FIRST_OPTION 3U
#define EXPIRE_RENEWAL_WORDS 3U /* EXPIRE key time */
#define GETEX_RENEWAL_WORDS 4U  /* GETEX key unit time */

static bool has_set_option(const struct gn_resp_request *request, const char *option)
{
    for (size_t i = SET_FIRST_OPTION; i < request->len; i++)
        if (gn_resp_is(request->args[i], option))
            return true;
    return false;
}

/* Returns 0 if the number is invalid. The command then fails without using a key. */
static size_t count_declared_keys(const struct gn_slice *words, size_t len)
{
    int64_t count = 0;
    const bool is_valid = len > GN_REDIS_FIRST_COUNTED_KEY && gn_resp_parse_integer(&count, words[2]) && count >= 0 &&
                          count <= (int64_t)(len - GN_REDIS_FIRST_COUNTED_KEY);
    return is_valid ? (size_t)count : 0;
}

struct gn_redis_keys gn_redis_turn_find_keys(const struct gn_redis_command *command, const struct gn_slice *words,
                                             size_t len)
{
    const unsigned flags = command->flags;
    if (flags & GN_REDIS_COUNTED_KEYS)
        return (struct gn_redis_keys){GN_REDIS_FIRST_COUNTED_KEY,
                                      GN_REDIS_FIRST_COUNTED_KEY + count_declared_keys(words, len), 1};
    if (flags & (GN_REDIS_ALL_KEYS | GN_REDIS_PAIRS))
        return (struct gn_redis_keys){1, len, flags & GN_REDIS_PAIRS ? 2U : 1U};
    const size_t count = flags & GN_REDIS_TWO_KEYS ? 2U : flags & GN_REDIS_ONE_KEY ? 1U : 0U;
    return (struct gn_redis_keys){1, (size_t)gn_min(1U + count, len), 1};
}

bool gn_redis_turn_is_needed(const struct gn_redis_command *command, const struct gn_resp_request *request)
{
    if ((command->flags & GN_REDIS_COUNTED_KEYS) && count_declared_keys(request->args, request->len) == 0)
        return false;
    if (command->flags & GN_REDIS_CONDITIONAL_OPTIONS)
        return has_set_option(request, "nx") || has_set_option(request, "xx") || has_set_option(request, "get") ||
               has_set_option(request, "keepttl");
    if (command->flags & GN_REDIS_RENEWS)
        return request->len != (gn_resp_is(request->args[0], "getex") ? GETEX_RENEWAL_WORDS : EXPIRE_RENEWAL_WORDS);
    return (command->flags & GN_REDIS_CONDITIONAL) != 0;
}

/* Returns true if the command changes nothing when its only key exists. */
static bool is_claim(const struct gn_redis_command *command, const struct gn_resp_request *request)
{
    if (command->flags & GN_REDIS_CONDITIONAL_OPTIONS)
        return has_set_option(request, "nx");
    return (command->flags & GN_REDIS_IF_ABSENT) && !(command->flags & GN_REDIS_TWO_KEYS) && request->len == 3U;
}

void gn_redis_turn_add_key(struct gn_redis_turn *t, struct gn_slice key)
{
    t->use = GN_API_TURN_WRITE;
    if (GN_ARRAY_RESERVE(NULL, &t->keys, &t->cap, t->len + 1U, 4, UINT32_MAX) == GN_OK)
        t->keys[t->len++] = key;
    else
        t->lacks_memory = true;
}

void gn_redis_turn_add_command(struct gn_redis_turn *t, const struct gn_redis_command *command,
                               const struct gn_resp_request *request)
{
    const unsigned flags = command->flags;
    const bool is_first = t->len == 0;
    const struct gn_redis_keys keys = gn_redis_turn_find_keys(command, request->args, request->len);
    for (size_t i = keys.first; i < keys.end; i += keys.step)
        gn_redis_turn_add_key(t, request->args[i]);
    if (is_first && !(flags & GN_REDIS_WRITES))
        t->use = GN_API_TURN_READ;
    else if (is_first && is_claim(command, request))
        t->use = GN_API_TURN_CLAIM;
}

struct gn_api_kv_turn gn_redis_turn_request(const struct gn_redis_turn *t, const struct gn_id *space)
{
    return (struct gn_api_kv_turn){.space = *space, .keys = t->keys, .len = t->len, .use = t->use};
}

void gn_redis_turn_clear(struct gn_redis_turn *t)
{
    gn_alloc_free(NULL, t->keys);
    *t = (struct gn_redis_turn){0};
}
