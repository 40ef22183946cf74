/* rpc/redis/scripts/sandbox.c - allocates the interpreter's memory, counts its steps, and reports its errors. */
#include "rpc/redis/scripts/sandbox.h"

#include <lauxlib.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "base/minmax.h"

#define MEMORY_MAX ((size_t)8 << 20)
#define GUARANTEED_MEMORY ((size_t)1 << 20) /* A script gets this much even while the clients' budget is full. */
#define BLOCK_SIZE 16384U
#define STEPS_MAX 200000U                      /* A step is an instruction or a call. */
#define UNCLOCKED_WORK_MAX ((size_t)256 << 10) /* The slowest instruction needs up to 20 ns for a byte. */
#define TEXT_PIECE 128U
#define HASH_SLOTS_MAX 2048U

struct gn_sandbox_block {
    struct gn_sandbox_block *next;
    alignas(max_align_t) uint8_t bytes[];
};

struct gn_sandbox *gn_sandbox_of(lua_State *lua)
{
    void *sandbox = NULL;
    (void)lua_getallocf(lua, &sandbox);
    return sandbox;
}

/* ---- Ending a script ---- */

/* The batch has the reason, so the error needs no value. */
[[noreturn]] static void unwind_script(lua_State *lua)
{
    lua_pushnil(lua);
    (void)lua_error(lua);
    unreachable();
}

void gn_sandbox_check(lua_State *lua)
{
    if (!gn_redis_batch_has_script_time(&gn_sandbox_of(lua)->context->batch))
        unwind_script(lua);
}

void gn_sandbox_stop(lua_State *lua, const char *format, ...)
{
    char reason[GN_API_DETAIL_MAX];
    va_list args;
    va_start(args, format);
    (void)vsnprintf(reason, sizeof reason, format, args);
    va_end(args);
    gn_redis_batch_fail(&gn_sandbox_of(lua)->context->batch, GN_E_LIMIT, reason);
    unwind_script(lua);
}

/* ---- Memory ---- */

/* Returns false if the batch has failed. */
static bool admit_memory(struct gn_sandbox *s, size_t bytes)
{
    struct gn_redis_batch *batch = &s->context->batch;
    s->memory += bytes;
    if (s->memory > MEMORY_MAX)
        gn_redis_batch_fail(batch, GN_E_LIMIT, "the script needs too much memory: the limit is 8 MiB");
    else if (s->memory > GUARANTEED_MEMORY && gn_rpc_budget_has_used(&s->context->backend->api->budget, 1))
        gn_redis_batch_fail(batch, GN_E_FULL, "the script needs over 1 MiB, and the buffers of all clients are full");
    return gn_redis_batch_has_script_time(batch);
}

void gn_sandbox_charge(lua_State *lua, size_t bytes)
{
    if (!admit_memory(gn_sandbox_of(lua), bytes))
        unwind_script(lua);
}

static uint8_t *add_block(struct gn_sandbox *s, size_t size)
{
    if (!admit_memory(s, size))
        return NULL;
    struct gn_sandbox_block *block = gn_alloc_resize(NULL, NULL, sizeof *block + size);
    if (!block) {
        gn_redis_batch_fail(&s->context->batch, GN_E_NO_MEMORY, NULL);
        return NULL;
    }
    block->next = s->blocks;
    s->blocks = block;
    return block->bytes;
}

/* Returns NULL if the batch has failed. */
static void *allocate_object(struct gn_sandbox *s, size_t size)
{
    if (size > GN_SANDBOX_OBJECT_MAX) {
        gn_redis_batch_fail(&s->context->batch, GN_E_LIMIT,
                            "the script needs too much memory: a string or table can have at most 1 MiB");
        return NULL;
    }
    if (size > BLOCK_SIZE / 4U)
        return add_block(s, size);
    size = (size + alignof(max_align_t) - 1U) / alignof(max_align_t) * alignof(max_align_t);
    if (size > s->unused_len) {
        uint8_t *block = add_block(s, BLOCK_SIZE);
        if (!block)
            return NULL;
        s->unused = block;
        s->unused_len = BLOCK_SIZE;
    }
    uint8_t *object = s->unused;
    s->unused += size;
    s->unused_len -= size;
    return object;
}

void *gn_sandbox_allocate(lua_State *lua, size_t size)
{
    void *object = allocate_object(gn_sandbox_of(lua), size);
    if (!object)
        unwind_script(lua);
    return object;
}

/* The hash part of a table consists of a power of two of these slots. Lua's headers do not declare their layout. */
struct hash_slot {
    struct {
        lua_Number value;
        int type;
    } value;
    struct {
        lua_Number value;
        int type;
        void *next;
    } key;
};

/* Lua moves all keys to a new hash part in one step, whose time is quadratic if the script has chosen colliding keys.
 * A long string can have the same size by chance, so the first such object is admitted. That object is harmless,
 * because it receives the keys of a small hash part. Returns false if the batch has failed. */
static bool admit_new_object(struct gn_sandbox *s, size_t size)
{
    const size_t slots = size / sizeof(struct hash_slot);
    const bool may_be_large_hash =
        slots > HASH_SLOTS_MAX && size % sizeof(struct hash_slot) == 0 && (slots & (slots - 1U)) == 0;
    if (may_be_large_hash && s->may_have_large_hash) {
        gn_redis_batch_fail(&s->context->batch, GN_E_LIMIT,
                            "a table of the script has too many keys: the limit is 2048, apart from its array");
        return false;
    }
    s->may_have_large_hash |= may_be_large_hash;
    return true;
}

/* Lua requires that shrinking never fails. */
static void *resize_object(void *sandbox, void *old, size_t old_size, size_t size)
{
    if (size <= old_size)
        return size > 0 ? old : NULL;
    if (!old && !admit_new_object(sandbox, size))
        return NULL;
    void *object = allocate_object(sandbox, size);
    if (object && old)
        memcpy(object, old, old_size);
    return object;
}

/* ---- Time ---- */

/* An instruction can process all of the script's memory, so a script with more memory reads the clock more often. A
 * call can take milliseconds even with little memory. */
static void on_script_step(lua_State *lua, lua_Debug *step)
{
    struct gn_sandbox *s = gn_sandbox_of(lua);
    if (++s->steps > STEPS_MAX)
        gn_sandbox_stop(lua, "the script has run for too long: the limit is %u instructions", STEPS_MAX);
    s->unclocked_work += s->memory;
    if (step->event == LUA_HOOKCALL || s->unclocked_work > UNCLOCKED_WORK_MAX || s->context->batch.error[0]) {
        s->unclocked_work = 0;
        gn_sandbox_check(lua);
    }
}

/* The compiler's time can be quadratic in the text, so the text ends early if the time runs out. */
static const char *read_text_piece(lua_State *lua, void *data, size_t *len)
{
    struct gn_slice *rest = data;
    const uint8_t *piece = rest->data;
    const bool has_time = gn_redis_batch_has_script_time(&gn_sandbox_of(lua)->context->batch);
    *len = has_time ? (size_t)gn_min(rest->len, TEXT_PIECE) : 0;
    *rest = gn_slice_of(piece + *len, rest->len - *len);
    return (const char *)piece;
}

/* ---- Running ---- */

void gn_sandbox_compile(lua_State *lua)
{
    struct gn_slice rest = gn_sandbox_of(lua)->text;
    /* Lua does not verify bytecode, with which a script could read and write any memory. */
    if (rest.len > 0 && rest.data[0] == (uint8_t)LUA_SIGNATURE[0])
        gn_sandbox_stop(lua, "expected the text of a script, got bytecode");
    if (rest.len >= 2U && memcmp(rest.data, "#!", 2) == 0)
        gn_sandbox_stop(lua, "the script begins with '#!', but ghostnet does not offer flags");
    const int status = lua_load(lua, read_text_piece, &rest, "@user_script");
    gn_sandbox_check(lua);
    if (status != 0)
        (void)luaL_error(lua, "Error compiling script: %s", lua_tostring(lua, -1));
}

/* A table with the field "err" holds a complete error reply. Any other value is a message without a code. */
static int report_script_error(lua_State *lua)
{
    const bool is_reply = lua_istable(lua, 1);
    if (is_reply) {
        lua_pushliteral(lua, "err");
        lua_rawget(lua, 1);
    }
    const char *message = lua_tostring(lua, -1);
    const bool has_code = is_reply && message && message[0];
    gn_redis_batch_fail_with_reply(&gn_sandbox_of(lua)->context->batch, has_code ? "" : "ERR ",
                                   message ? message : "unknown error");
    return 0;
}

/* Reading the error can allocate memory, so that step is also protected. */
static int call_and_report(lua_State *lua)
{
    const lua_CFunction *function = lua_touserdata(lua, 1);
    lua_pushcfunction(lua, report_script_error);
    lua_pushcfunction(lua, *function);
    (void)lua_sethook(lua, on_script_step, LUA_MASKCOUNT | LUA_MASKCALL, 1);
    if (lua_pcall(lua, 0, 0, 0) != 0)
        lua_call(lua, 1, 0);
    return 0;
}

void gn_sandbox_run(struct gn_sandbox *s, lua_CFunction function)
{
    lua_State *lua = lua_newstate(resize_object, s);
    if (lua)
        (void)lua_gc(lua, LUA_GCSTOP, 0);
    if (!lua || lua_cpcall(lua, call_and_report, (void *)&function) != 0)
        gn_redis_batch_fail(&s->context->batch, GN_E_NO_MEMORY, NULL); /* An exceeded limit is recorded already. */
    while (s->blocks) {
        struct gn_sandbox_block *next = s->blocks->next;
        gn_alloc_free(NULL, s->blocks);
        s->blocks = next;
    }
    gn_buffer_fini(&s->reply.bytes, NULL);
}
