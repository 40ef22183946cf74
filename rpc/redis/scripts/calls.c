/* rpc/redis/scripts/calls.c - admits and runs the commands of a script, and converts their replies to Lua's values. */
#include "rpc/redis/scripts/calls.h"

#include <lauxlib.h>
#include <stdio.h>
#include <string.h>

#include "rpc/redis/scripts/cache.h"
#include "rpc/redis/scripts/sandbox.h"
#include "rpc/redis/turn.h"

#define COMMANDS_MAX 10000U

struct script_command {
    struct gn_slice *words;
    size_t len;
};

/* ---- Replies ---- */

/* Pushes {ok = text} or {err = text}. */
static void push_line_table(lua_State *lua, const char *field, struct gn_slice text)
{
    lua_createtable(lua, 0, 1);
    lua_pushlstring(lua, (const char *)text.data, text.len);
    lua_setfield(lua, -2, field);
}

/* Consumes a line of a reply in RESP2, and returns the text after its type. The node itself has written the reply. */
static struct gn_slice take_reply_line(struct gn_reader *reply, struct gn_slice all, uint8_t *type)
{
    const uint8_t *start = all.data + all.len - gn_reader_left(reply);
    const uint8_t *end = memchr(start, '\r', gn_reader_left(reply));
    GN_CHECK(end && end > start);
    const struct gn_slice line = gn_reader_take(reply, (size_t)(end - start) + 2U);
    *type = line.data[0];
    return gn_slice_of(line.data + 1, line.len - 3U);
}

/* The commands of a script have no nested arrays, so Lua's initial stack suffices. */
static void push_reply(lua_State *lua, struct gn_reader *reply, struct gn_slice all)
{
    uint8_t type = 0;
    int64_t number = 0;
    const struct gn_slice line = take_reply_line(reply, all, &type);
    if (type == '+' || type == '-') {
        push_line_table(lua, type == '+' ? "ok" : "err", line);
        return;
    }
    const bool has_number = gn_resp_parse_integer(&number, line);
    GN_CHECK(has_number);
    if (type == ':') {
        lua_pushnumber(lua, (lua_Number)number);
    } else if (number < 0) {
        lua_pushboolean(lua, false);
    } else if (type == '$') {
        lua_pushlstring(lua, (const char *)gn_reader_take(reply, (size_t)number + 2U).data, (size_t)number);
    } else {
        lua_createtable(lua, (int)number, 0);
        for (int i = 1; i <= number; i++) {
            gn_sandbox_check(lua);
            push_reply(lua, reply, all);
            lua_rawseti(lua, -2, i);
        }
    }
}

/* ---- Commands ---- */

/* Returns false if an argument is neither a string nor a number. */
static bool collect_words(lua_State *lua, struct script_command *out)
{
    const int len = lua_gettop(lua);
    out->len = (size_t)len;
    out->words = gn_sandbox_allocate(lua, out->len * sizeof *out->words);
    for (int i = 1; i <= len; i++) {
        if (lua_type(lua, i) == LUA_TNUMBER) { /* Lua's own conversion keeps only 14 digits. */
            char digits[32];
            (void)snprintf(digits, sizeof digits, "%.17g", lua_tonumber(lua, i));
            lua_pushstring(lua, digits);
            lua_replace(lua, i);
        }
        size_t size = 0;
        const char *word = lua_tolstring(lua, i, &size);
        if (!word)
            return false;
        gn_sandbox_charge(lua, size); /* The batch or the queue of messages may copy the word. */
        out->words[i - 1] = gn_slice_of(word, size);
    }
    return true;
}

static bool is_allowed_in_scripts(const struct gn_redis_command *command)
{
    static const char *const keyless[] = {"publish", "time", "ping", "echo", "select"};
    if (command->flags & GN_REDIS_ONE_KEY)
        return (command->flags & GN_REDIS_BATCHED) != 0;
    for (size_t i = 0; i < GN_ARRAY_LEN(keyless); i++)
        if (strcmp(command->name, keyless[i]) == 0)
            return true;
    return false;
}

/* Replies with an error if it returns NULL. */
static const struct gn_redis_command *admit_script_command(struct gn_sandbox *s, const struct script_command *request)
{
    const struct gn_redis_command *command = s->context->find_command(request->words[0]);
    if (!command)
        gn_redis_refuse(&s->reply, request->words[0]);
    else if (!is_allowed_in_scripts(command))
        gn_resp_error(&s->reply, "NOPERM '%s' is not allowed from scripts", command->name);
    else if (request->len < command->min || (command->max > 0 && request->len > command->max))
        gn_resp_error(&s->reply, "ERR Wrong number of args calling Redis command from script: '%s'", command->name);
    else if ((command->flags & GN_REDIS_WRITES) && !s->may_write)
        gn_resp_error(&s->reply, "ERR Write commands are not allowed from read-only scripts");
    else if (strcmp(command->name, "select") == 0 && !gn_resp_is(request->words[1], "0"))
        gn_resp_error(&s->reply, GN_REDIS_DATABASE_ERROR);
    else
        return command;
    return NULL;
}

/* The node has only the turn of the declared keys. A script must not catch this error, because it would then skip a
 * command that Redis runs. */
static struct gn_slice find_declared_key(lua_State *lua, struct gn_slice key)
{
    const struct gn_sandbox *s = gn_sandbox_of(lua);
    gn_sandbox_check(lua);
    for (size_t i = 0; i < s->keys_len; i++)
        if (gn_slice_eq(s->keys[i], key))
            return s->keys[i];
    gn_sandbox_stop(lua, "the script uses the undeclared key '%.*s': expected one of KEYS", GN_RESP_QUOTE(key));
}

/* Leaves the reply in the sandbox. No Lua error can occur while the context describes the script's command. */
static void dispatch_script_command(struct gn_sandbox *s, const struct gn_redis_command *command,
                                    const struct script_command *request)
{
    struct gn_redis_context *c = s->context;
    const struct gn_resp_writer outer_reply = c->reply;
    c->reply = s->reply;
    c->command = command;
    c->args = request->words;
    c->len = request->len;
    command->run(c);
    s->reply = c->reply;
    c->reply = outer_reply;
}

static void run_script_command(lua_State *lua, struct gn_sandbox *s)
{
    struct script_command request;
    if (lua_gettop(lua) == 0) {
        gn_resp_error(&s->reply, "ERR Please specify at least one argument for this redis lib call");
        return;
    }
    if (!collect_words(lua, &request)) {
        gn_resp_error(&s->reply, "ERR Lua redis lib command arguments must be strings or integers");
        return;
    }
    const struct gn_redis_command *command = admit_script_command(s, &request);
    if (!command)
        return;
    /* The batch borrows its keys, so they must be those of the client's request, which outlasts the interpreter. */
    const struct gn_redis_keys keys = gn_redis_turn_find_keys(command, request.words, request.len);
    for (size_t i = keys.first; i < keys.end; i += keys.step)
        request.words[i] = find_declared_key(lua, request.words[i]);
    dispatch_script_command(s, command, &request);
}

/* Pushes the reply, and returns true if that reply is an error. */
static bool call_command(lua_State *lua)
{
    struct gn_sandbox *s = gn_sandbox_of(lua);
    struct gn_reader reader;
    if (++s->commands > COMMANDS_MAX)
        gn_sandbox_stop(lua, "the script runs too many commands: the limit is %u", COMMANDS_MAX);
    gn_buffer_clear(&s->reply.bytes, NULL);
    run_script_command(lua, s);
    gn_sandbox_charge(lua, s->reply.overflow ? GN_RESP_REPLY_MAX : s->reply.bytes.len);
    const struct gn_slice reply = gn_buffer_slice(&s->reply.bytes);
    gn_reader_init(&reader, reply);
    lua_settop(lua, 0);
    push_reply(lua, &reader, reply);
    return reply.data[0] == '-';
}

/* ---- The functions of the table ---- */

static int redis_call(lua_State *lua)
{
    return call_command(lua) ? lua_error(lua) : 1;
}

static int redis_pcall(lua_State *lua)
{
    (void)call_command(lua);
    return 1;
}

static struct gn_slice only_argument(lua_State *lua)
{
    size_t len = 0;
    if (lua_gettop(lua) != 1)
        (void)luaL_error(lua, "wrong number of arguments: expected one string");
    const char *text = luaL_checklstring(lua, 1, &len);
    return gn_slice_of(text, len);
}

/* As in Redis, a message of one word gets the code ERR. */
static int redis_error_reply(lua_State *lua)
{
    const char *text = (const char *)only_argument(lua).data;
    text += text[0] == '-';
    push_line_table(lua, "err", gn_slice_str(strchr(text, ' ') ? text : lua_pushfstring(lua, "ERR %s", text)));
    return 1;
}

static int redis_status_reply(lua_State *lua)
{
    push_line_table(lua, "ok", only_argument(lua));
    return 1;
}

static int redis_sha1hex(lua_State *lua)
{
    const struct gn_script_name digest = gn_script_cache_name_of(only_argument(lua));
    lua_pushstring(lua, digest.hex);
    return 1;
}

/* The members always replicate a script's writes, and never the script. */
static int redis_replicate_commands(lua_State *lua)
{
    lua_pushboolean(lua, true);
    return 1;
}

/* A client must not be able to fill the node's log. */
static int redis_log(lua_State *)
{
    return 0;
}

/* Creates the fields that few scripts use. The arguments are the table and a name. */
static int find_rare_field(lua_State *lua)
{
    static const luaL_Reg functions[] = {{"error_reply", redis_error_reply},
                                         {"status_reply", redis_status_reply},
                                         {"sha1hex", redis_sha1hex},
                                         {"replicate_commands", redis_replicate_commands},
                                         {"log", redis_log}};
    static const char *const levels[] = {"LOG_DEBUG", "LOG_VERBOSE", "LOG_NOTICE", "LOG_WARNING"};
    const char *name = luaL_checkstring(lua, 2);
    lua_pushnil(lua);
    for (size_t i = 0; i < GN_ARRAY_LEN(functions); i++)
        if (strcmp(name, functions[i].name) == 0)
            lua_pushcfunction(lua, functions[i].func);
    for (size_t i = 0; i < GN_ARRAY_LEN(levels); i++)
        if (strcmp(name, levels[i]) == 0)
            lua_pushnumber(lua, (lua_Number)i);
    return 1;
}

void gn_script_calls_push(lua_State *lua)
{
    lua_createtable(lua, 0, 2);
    lua_pushcfunction(lua, redis_call);
    lua_setfield(lua, -2, "call");
    lua_pushcfunction(lua, redis_pcall);
    lua_setfield(lua, -2, "pcall");
    lua_createtable(lua, 0, 1);
    lua_pushcfunction(lua, find_rare_field);
    lua_setfield(lua, -2, "__index");
    (void)lua_setmetatable(lua, -2);
}
