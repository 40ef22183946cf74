/* rpc/redis/scripts/sandbox.h - a Lua interpreter for one run of one script, with limits on its memory and its time.
 *
 * The script is hostile input. These invariants hold:
 *
 * 1. The garbage collector never runs, and no memory is freed or reused before the end of the run. The end of the run
 *    frees all blocks of memory, and runs no Lua code.
 * 2. A Lua error is a longjmp. A function that Lua calls therefore owns no memory except that of gn_sandbox_allocate.
 * 3. An exceeded limit is a failure of the batch. The batch is checked before each instruction and each call, so a
 *    script that catches the error cannot continue.
 * 4. A C function is not interrupted. It must end within a few milliseconds, or call gn_sandbox_check repeatedly.
 */
#ifndef GN_RPC_REDIS_SCRIPTS_SANDBOX_H
#define GN_RPC_REDIS_SCRIPTS_SANDBOX_H

#include <lua.h>

#include "rpc/redis/command.h"

/* The largest string or table. A value of 1 MiB fits. This limit bounds the time of one instruction. */
#define GN_SANDBOX_OBJECT_MAX (((size_t)1 << 20) + 65536U)

/* The caller sets the first group of fields, and zeroes the others. */
struct gn_sandbox {
    struct gn_redis_context *context;
    const struct gn_script_library *library;
    struct gn_slice text;
    const struct gn_slice *keys, *arguments;
    size_t keys_len, arguments_len;
    bool may_write;

    struct gn_resp_writer reply; /* The reply of the script's latest command. */
    unsigned commands, steps;
    size_t memory;            /* The bytes of all blocks, and of the copies that gn_sandbox_charge has counted. */
    size_t unclocked_work;    /* The bytes that the steps may have processed since the last reading of the clock. */
    bool may_have_large_hash; /* An object has had the size of a hash part that exceeds the limit. */
    struct gn_sandbox_block *blocks;
    uint8_t *unused; /* The rest of the latest block for small objects. */
    size_t unused_len;
};

/* Calls `function` in a new interpreter that has no global variables. Records any error as a failure of the batch. */
void gn_sandbox_run(struct gn_sandbox *s, lua_CFunction function);

/* The following functions can be called only inside gn_sandbox_run. All except the first can raise a Lua error. */
struct gn_sandbox *gn_sandbox_of(lua_State *lua);
/* Compiles the script's text, and pushes the resulting function. */
void gn_sandbox_compile(lua_State *lua);
/* Ends the script if the batch has failed or the time has run out. */
void gn_sandbox_check(lua_State *lua);
/* Ends the script with an error that it cannot catch. */
[[noreturn, gnu::format(printf, 2, 3)]] void gn_sandbox_stop(lua_State *lua, const char *format, ...);
/* Counts a copy that the script causes outside the interpreter towards its memory, and then checks the limits. */
void gn_sandbox_charge(lua_State *lua, size_t bytes);
/* Returns memory that lasts until the end of the run. */
void *gn_sandbox_allocate(lua_State *lua, size_t size);

#endif
