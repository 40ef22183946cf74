/* rpc/redis/scripts/commands.c - finds or stores a script in its space's cache, and runs it in a sandbox. */
#include "rpc/redis/scripts/commands.h"

#include "rpc/redis/scripts/cache.h"
#include "rpc/redis/scripts/library.h"
#include "rpc/redis/scripts/result.h"
#include "rpc/redis/scripts/sandbox.h"

struct gn_redis_scripts {
    struct gn_script_library *library;
    struct gn_list spaces;
};

struct space_scripts {
    struct gn_list_node node;
    struct gn_id space;
    struct gn_script_cache cache;
};

/* ---- The state of the backend ---- */

static struct gn_redis_scripts *new_scripts(void)
{
    struct gn_redis_scripts *scripts = gn_alloc_zeroed(NULL, 1, sizeof *scripts);
    if (!scripts || !(scripts->library = gn_script_library_new())) {
        gn_alloc_free(NULL, scripts);
        return NULL;
    }
    gn_list_init(&scripts->spaces);
    return scripts;
}

static void free_space_scripts(struct space_scripts *s)
{
    gn_list_remove(&s->node);
    gn_script_cache_clear(&s->cache);
    gn_alloc_free(NULL, s);
}

void gn_redis_scripts_free(struct gn_redis_scripts *scripts)
{
    if (!scripts)
        return;
    GN_LIST_FOR_SAFE (n, after, &scripts->spaces)
        free_space_scripts(GN_CONTAINER_OF(n, struct space_scripts, node));
    gn_alloc_free(NULL, scripts->library);
    gn_alloc_free(NULL, scripts);
}

/* First removes the caches of the spaces that the node has left, so that the number of caches stays bounded. */
static struct space_scripts *add_space_scripts(struct gn_redis_backend *b, const struct gn_id *space)
{
    GN_LIST_FOR_SAFE (n, after, &b->scripts->spaces) {
        struct space_scripts *old = GN_CONTAINER_OF(n, struct space_scripts, node);
        if (!b->ops.replica_state(b->node, &old->space).is_member)
            free_space_scripts(old);
    }
    struct space_scripts *s = gn_alloc_zeroed(NULL, 1, sizeof *s);
    if (!s)
        return NULL;
    s->space = *space;
    gn_script_cache_init(&s->cache);
    gn_list_push_back(&b->scripts->spaces, &s->node);
    return s;
}

/* Returns the cache of the client's space, or NULL after a failure of the batch. */
static struct gn_script_cache *open_cache(struct gn_redis_context *c)
{
    struct gn_redis_backend *b = c->backend;
    if (!b->scripts && !(b->scripts = new_scripts())) {
        gn_redis_batch_fail(&c->batch, GN_E_NO_MEMORY, NULL);
        return NULL;
    }
    GN_LIST_EACH (struct space_scripts, known, node, &b->scripts->spaces)
        if (gn_id_eq(&known->space, &c->login.space))
            return &known->cache;
    struct space_scripts *added = add_space_scripts(b, &c->login.space);
    if (!added)
        gn_redis_batch_fail(&c->batch, GN_E_NO_MEMORY, NULL);
    return added ? &added->cache : NULL;
}

/* ---- The work inside a sandbox ---- */

static int compile_and_cache(lua_State *lua)
{
    const struct gn_sandbox *s = gn_sandbox_of(lua);
    if (s->text.len > GN_SCRIPT_TEXT_MAX)
        gn_sandbox_stop(lua, "the script is too long: expected at most %u bytes, got %zu", GN_SCRIPT_TEXT_MAX,
                        s->text.len);
    gn_sandbox_compile(lua);
    const struct gn_script_name name = gn_script_cache_name_of(s->text);
    struct gn_script_cache *cache = open_cache(s->context);
    if (cache && !gn_script_cache_add(cache, &name, s->text))
        gn_redis_batch_fail(&s->context->batch, GN_E_NO_MEMORY, NULL);
    return 0;
}

static int call_compiled_script(lua_State *lua)
{
    gn_script_library_open(lua);
    lua_call(lua, 0, 1);
    gn_script_result_write(lua);
    return 0;
}

static int evaluate_new_script(lua_State *lua)
{
    (void)compile_and_cache(lua);
    return call_compiled_script(lua);
}

static int evaluate_cached_script(lua_State *lua)
{
    gn_sandbox_compile(lua);
    return call_compiled_script(lua);
}

/* ---- EVAL ---- */

/* Replies with an error if it returns false. */
static bool parse_keys_and_arguments(struct gn_redis_context *c, struct gn_sandbox *out)
{
    const size_t words = c->len - GN_REDIS_FIRST_COUNTED_KEY;
    int64_t keys_len = 0;
    if (!gn_redis_parse_integer(c, &keys_len, c->args[2]))
        return false;
    if (keys_len < 0 || keys_len > (int64_t)words) {
        gn_resp_error(&c->reply, "ERR Number of keys can't be %s",
                      keys_len < 0 ? "negative" : "greater than number of args");
        return false;
    }
    out->keys = c->args + GN_REDIS_FIRST_COUNTED_KEY;
    out->keys_len = (size_t)keys_len;
    out->arguments = out->keys + keys_len;
    out->arguments_len = words - out->keys_len;
    return true;
}

static void evaluate_script(struct gn_redis_context *c, struct gn_sandbox *s, lua_CFunction evaluate)
{
    s->context = c;
    s->library = c->backend->scripts->library;
    s->may_write = (c->command->flags & GN_REDIS_WRITES) != 0;
    gn_redis_batch_begin_script(&c->batch);
    gn_sandbox_run(s, evaluate);
    gn_redis_batch_end_script(&c->batch);
}

static void run_eval(struct gn_redis_context *c)
{
    struct gn_sandbox s = {.text = c->args[1]};
    if (open_cache(c) && parse_keys_and_arguments(c, &s))
        evaluate_script(c, &s, evaluate_new_script);
}

static void run_evalsha(struct gn_redis_context *c)
{
    struct gn_script_cache *cache = open_cache(c);
    struct gn_sandbox s = {0};
    if (!cache || !parse_keys_and_arguments(c, &s))
        return;
    if (gn_script_cache_find(cache, &s.text, c->args[1]))
        evaluate_script(c, &s, evaluate_cached_script);
    else
        gn_resp_error(&c->reply, "NOSCRIPT No matching script. Please use EVAL.");
}

/* ---- SCRIPT ---- */

static void load_script(struct gn_redis_context *c)
{
    struct gn_sandbox s = {.context = c, .text = c->args[2]};
    gn_sandbox_run(&s, compile_and_cache);
    if (c->batch.error[0])
        return;
    const struct gn_script_name name = gn_script_cache_name_of(s.text);
    gn_resp_text(&c->reply, name.hex);
}

static void report_known_scripts(struct gn_redis_context *c, struct gn_script_cache *cache)
{
    struct gn_slice text;
    gn_resp_array(&c->reply, c->len - 2U);
    for (size_t i = 2; i < c->len && gn_redis_batch_has_script_time(&c->batch); i++)
        gn_resp_integer(&c->reply, gn_script_cache_find(cache, &text, c->args[i]));
}

static void flush_scripts(struct gn_redis_context *c, struct gn_script_cache *cache)
{
    if (c->len == 3U && !gn_resp_is(c->args[2], "sync") && !gn_resp_is(c->args[2], "async")) {
        gn_resp_error(&c->reply, GN_REDIS_SYNTAX_ERROR);
    } else if (!gn_redis_backend_allows(c->backend, &c->login, true)) {
        c->backend->api->denied++;
        gn_resp_error(&c->reply, "NOPERM this token is read-only, and SCRIPT FLUSH requires permission to write");
    } else {
        gn_script_cache_clear(cache);
        gn_resp_status(&c->reply, "OK");
    }
}

/* A read-only token can load a script, because EVALSHA_RO needs that. */
static void run_script(struct gn_redis_context *c)
{
    struct gn_script_cache *cache = open_cache(c);
    if (!cache)
        return;
    if (gn_resp_is(c->args[1], "load") && c->len == 3U)
        load_script(c);
    else if (gn_resp_is(c->args[1], "exists") && c->len >= 3U)
        report_known_scripts(c, cache);
    else if (gn_resp_is(c->args[1], "flush") && c->len <= 3U)
        flush_scripts(c, cache);
    else
        gn_resp_error(&c->reply, "ERR unknown subcommand or arguments: expected SCRIPT LOAD, EXISTS or FLUSH");
}

#define READING_SCRIPT (GN_REDIS_BATCHED | GN_REDIS_COUNTED_KEYS)
#define WRITING_SCRIPT (READING_SCRIPT | GN_REDIS_WRITES | GN_REDIS_CONDITIONAL)

const struct gn_redis_command gn_redis_script_commands[] = {
    {"evalsha", run_evalsha, 3, 0, WRITING_SCRIPT},
    {"eval", run_eval, 3, 0, WRITING_SCRIPT},
    {"evalsha_ro", run_evalsha, 3, 0, READING_SCRIPT},
    {"eval_ro", run_eval, 3, 0, READING_SCRIPT},
    {"script", run_script, 2, 0, GN_REDIS_BATCHED | GN_REDIS_ALONE | GN_REDIS_NO_DATABASE},
    {.name = NULL},
};
