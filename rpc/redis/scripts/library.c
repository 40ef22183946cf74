/* rpc/redis/scripts/library.c - lists the functions that a script can call, and creates each global on its first use.
 */
#include "rpc/redis/scripts/library.h"

#include <lauxlib.h>
#include <lualib.h>
#include <string.h>

#include "rpc/redis/scripts/bounded.h"
#include "rpc/redis/scripts/calls.h"
#include "rpc/redis/scripts/sandbox.h"

#define GLOBAL "_G"

/* A script must not catch this error, because it would then skip work that Redis does. The code ERR would also hide
 * the error, because PHP's client returns it as false. */
[[noreturn]] static void refuse_omitted(lua_State *lua, const char *name)
{
    gn_sandbox_stop(lua, "the script uses '%s', which ghostnet does not offer", name);
}

static int refuse_gsub(lua_State *lua)
{
    refuse_omitted(lua, "string.gsub");
}

/* These global variables exist in Redis. */
static const char *const omitted_globals[] = {
    "_G",         "bit", "cjson",    "cmsgpack", "collectgarbage", "coroutine",    "gcinfo", "getmetatable", "load",
    "loadstring", "os",  "rawequal", "rawget",   "rawset",         "setmetatable", "struct", "xpcall"};

/* The list omits every function that loads code, reaches the system or the collector, changes an environment or a
 * metatable, or starts a coroutine. It also omits two functions whose time cannot be bounded: xpcall, whose handler
 * can run while the hook is disabled, and string.gsub. */
static const struct listed_function {
    const char *table, *name;
    lua_CFunction replacement; /* NULL selects Lua's own function. A replacement gets that function as its upvalue. */
} listed_functions[] = {
    {GLOBAL, "tonumber", NULL},
    {GLOBAL, "tostring", gn_bounded_tostring},
    {GLOBAL, "type", NULL},
    {GLOBAL, "ipairs", NULL},
    {GLOBAL, "pairs", NULL},
    {GLOBAL, "next", NULL},
    {GLOBAL, "select", NULL},
    {GLOBAL, "unpack", gn_bounded_unpack},
    {GLOBAL, "assert", NULL},
    {GLOBAL, "error", NULL},
    {GLOBAL, "pcall", gn_bounded_pcall},

    {"string", "byte", NULL},
    {"string", "char", gn_bounded_arguments},
    {"string", "find", gn_bounded_find},
    {"string", "format", gn_bounded_arguments},
    {"string", "gmatch", gn_bounded_gmatch},
    {"string", "gsub", refuse_gsub},
    {"string", "len", NULL},
    {"string", "lower", NULL},
    {"string", "match", gn_bounded_match},
    {"string", "rep", gn_bounded_rep},
    {"string", "reverse", NULL},
    {"string", "sub", NULL},
    {"string", "upper", NULL},

    {"table", "concat", gn_bounded_concat},
    {"table", "getn", NULL},
    {"table", "insert", gn_bounded_insert},
    {"table", "remove", gn_bounded_remove},
    {"table", "sort", gn_bounded_sort},

    {"math", "abs", NULL},
    {"math", "ceil", NULL},
    {"math", "exp", NULL},
    {"math", "floor", NULL},
    {"math", "fmod", NULL},
    {"math", "log", NULL},
    {"math", "log10", NULL},
    {"math", "max", gn_bounded_arguments},
    {"math", "min", gn_bounded_arguments},
    {"math", "modf", NULL},
    {"math", "pow", NULL},
    {"math", "random", gn_bounded_random},
    {"math", "sqrt", NULL},
};

struct gn_script_library {
    struct {
        lua_CFunction function;
        lua_CFunction iterator; /* The upvalue of pairs or ipairs, and otherwise NULL. */
    } originals[GN_ARRAY_LEN(listed_functions)];
};

/* ---- Finding Lua's functions, in an interpreter that runs no script ---- */

static int record_originals(lua_State *lua)
{
    struct gn_script_library *library = lua_touserdata(lua, 1);
    const lua_CFunction openers[] = {luaopen_base, luaopen_string, luaopen_table, luaopen_math};
    for (size_t i = 0; i < GN_ARRAY_LEN(openers); i++) {
        lua_pushcfunction(lua, openers[i]);
        lua_call(lua, 0, 0);
    }
    for (size_t i = 0; i < GN_ARRAY_LEN(listed_functions); i++) {
        lua_settop(lua, 0);
        lua_getglobal(lua, listed_functions[i].table);
        lua_getfield(lua, -1, listed_functions[i].name);
        library->originals[i].function = lua_tocfunction(lua, -1);
        GN_CHECK(library->originals[i].function != NULL);
        if (lua_getupvalue(lua, -1, 1))
            library->originals[i].iterator = lua_tocfunction(lua, -1);
    }
    return 0;
}

struct gn_script_library *gn_script_library_new(void)
{
    struct gn_script_library *library = gn_alloc_zeroed(NULL, 1, sizeof *library);
    lua_State *lua = library ? luaL_newstate() : NULL;
    const bool is_complete = lua && lua_cpcall(lua, record_originals, library) == 0;
    if (lua)
        lua_close(lua);
    if (is_complete)
        return library;
    gn_alloc_free(NULL, library);
    return NULL;
}

/* ---- The global variables ---- */

static void push_listed_function(lua_State *lua, size_t index)
{
    const struct gn_script_library *library = gn_sandbox_of(lua)->library;
    const lua_CFunction iterator = library->originals[index].iterator;
    if (iterator)
        lua_pushcfunction(lua, iterator);
    lua_pushcclosure(lua, library->originals[index].function, iterator ? 1 : 0);
    if (listed_functions[index].replacement)
        lua_pushcclosure(lua, listed_functions[index].replacement, 1);
}

static void push_listed_table(lua_State *lua, const char *name)
{
    lua_createtable(lua, 0, 16);
    for (size_t i = 0; i < GN_ARRAY_LEN(listed_functions); i++) {
        if (strcmp(listed_functions[i].table, name) != 0)
            continue;
        push_listed_function(lua, i);
        lua_setfield(lua, -2, listed_functions[i].name);
    }
    if (strcmp(name, "math") == 0) {
        lua_pushnumber(lua, __builtin_huge_val());
        lua_setfield(lua, -2, "huge");
    }
}

static void push_words(lua_State *lua, const struct gn_slice *words, size_t len)
{
    lua_createtable(lua, (int)len, 0);
    for (size_t i = 0; i < len; i++) {
        gn_sandbox_check(lua); /* The words can have colliding hashes. */
        lua_pushlstring(lua, (const char *)words[i].data, words[i].len);
        lua_rawseti(lua, -2, (int)i + 1);
    }
}

static size_t find_global_function(lua_State *lua, const char *name)
{
    for (size_t i = 0; i < GN_ARRAY_LEN(listed_functions); i++)
        if (strcmp(listed_functions[i].name, name) == 0 && strcmp(listed_functions[i].table, GLOBAL) == 0)
            return i;
    for (size_t i = 0; i < GN_ARRAY_LEN(omitted_globals); i++)
        if (strcmp(omitted_globals[i], name) == 0)
            refuse_omitted(lua, name);
    return (size_t)luaL_error(lua, "Script attempted to access nonexistent global variable '%s'", name);
}

/* Creating all globals would cost more than a typical script. The arguments are the table of globals and a name. */
static int create_global(lua_State *lua)
{
    const struct gn_sandbox *s = gn_sandbox_of(lua);
    const char *name = luaL_checkstring(lua, 2);
    if (strcmp(name, "redis") == 0)
        gn_script_calls_push(lua);
    else if (strcmp(name, "KEYS") == 0)
        push_words(lua, s->keys, s->keys_len);
    else if (strcmp(name, "ARGV") == 0)
        push_words(lua, s->arguments, s->arguments_len);
    else if (strcmp(name, "string") == 0 || strcmp(name, "table") == 0 || strcmp(name, "math") == 0)
        push_listed_table(lua, name);
    else
        push_listed_function(lua, find_global_function(lua, name));
    lua_pushvalue(lua, 2);
    lua_pushvalue(lua, -2);
    lua_rawset(lua, 1);
    return 1;
}

/* Redis refuses new globals, so a script that works here also works there. */
static int refuse_global(lua_State *lua)
{
    return luaL_error(lua, "Attempt to modify a readonly table: declare '%s' as local", luaL_checkstring(lua, 2));
}

/* Finds the function for a call such as key:upper(). The arguments are the string and the name. */
static int find_string_method(lua_State *lua)
{
    lua_getglobal(lua, "string");
    luaL_checktype(lua, -1, LUA_TTABLE);
    lua_pushvalue(lua, 2);
    lua_rawget(lua, -2);
    return 1;
}

void gn_script_library_open(lua_State *lua)
{
    lua_createtable(lua, 0, 2);
    lua_pushcfunction(lua, create_global);
    lua_setfield(lua, -2, "__index");
    lua_pushcfunction(lua, refuse_global);
    lua_setfield(lua, -2, "__newindex");
    (void)lua_setmetatable(lua, LUA_GLOBALSINDEX);

    lua_pushliteral(lua, "");
    lua_createtable(lua, 0, 1);
    lua_pushcfunction(lua, find_string_method);
    lua_setfield(lua, -2, "__index");
    (void)lua_setmetatable(lua, -2);
    lua_pop(lua, 1);
}
