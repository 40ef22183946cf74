/* rpc/redis/scripts/bounded.c - each function limits its work in advance, or checks the time while it works. */
#include "rpc/redis/scripts/bounded.h"

#include <lauxlib.h>
#include <string.h>

#include "base/minmax.h"
#include "base/os_random.h"
#include "rpc/redis/scripts/sandbox.h"

#define ARGUMENTS_MAX 256
#define ARGUMENT_BYTES_MAX (2U * GN_SANDBOX_OBJECT_MAX)
#define PATTERN_MAX 256U /* The matcher recurses at most once for each byte of the pattern. */
#define MATCH_STEPS_MAX 1e6
#define SHIFT_MAX 65536

static int call_original(lua_State *lua)
{
    return lua_tocfunction(lua, lua_upvalueindex(1))(lua);
}

/* ---- Basic functions ---- */

/* Lua would print the address of a table or a function. */
int gn_bounded_tostring(lua_State *lua)
{
    if (!lua_istable(lua, 1) && !lua_isfunction(lua, 1))
        return call_original(lua);
    lua_pushstring(lua, luaL_typename(lua, 1));
    return 1;
}

/* As in Redis, the error of redis.call becomes a string. */
int gn_bounded_pcall(lua_State *lua)
{
    const int results = call_original(lua);
    if (lua_toboolean(lua, 1))
        return results;
    gn_sandbox_check(lua);
    if (lua_istable(lua, 2)) {
        lua_getfield(lua, 2, "err");
        if (lua_isstring(lua, -1))
            lua_replace(lua, 2);
    }
    lua_settop(lua, 2);
    return 2;
}

/* Lua's own function overflows an int when it counts the results (CVE-2025-46817). */
int gn_bounded_unpack(lua_State *lua)
{
    luaL_checktype(lua, 1, LUA_TTABLE);
    const int64_t first = luaL_optint(lua, 2, 1), last = luaL_optint(lua, 3, (int)lua_objlen(lua, 1));
    const int64_t count = last >= first ? last - first + 1 : 0;
    if (count > LUAI_MAXCSTACK || !lua_checkstack(lua, (int)count))
        return luaL_error(lua, "too many results to unpack");
    for (int64_t i = first; i <= last; i++) {
        gn_sandbox_check(lua);
        lua_rawgeti(lua, 1, (int)i);
    }
    return (int)count;
}

/* Lua's own function uses rand, which all spaces would share, and whose numbers are the same on every member. */
int gn_bounded_random(lua_State *lua)
{
    const int len = lua_gettop(lua);
    uint64_t bits = 0;
    if (gn_os_random_fill(&bits, sizeof bits) != GN_OK)
        gn_sandbox_stop(lua, "the system provides no random numbers");
    if (len == 0) {
        lua_pushnumber(lua, (double)(bits >> 11U) * 0x1p-53);
        return 1;
    }
    luaL_argcheck(lua, len <= 2, len, "wrong number of arguments");
    const int64_t low = len == 2 ? luaL_checkint(lua, 1) : 1, high = luaL_checkint(lua, len);
    luaL_argcheck(lua, low <= high, len, "interval is empty");
    lua_pushnumber(lua, (double)(low + (int64_t)(bits % (uint64_t)(high - low + 1))));
    return 1;
}

/* Printing a number is slow, and the same long string can be parsed as a number once for each argument. */
int gn_bounded_arguments(lua_State *lua)
{
    const int len = lua_gettop(lua);
    size_t bytes = 0;
    for (int i = 1; i <= len && i <= ARGUMENTS_MAX; i++)
        bytes += lua_type(lua, i) == LUA_TSTRING ? lua_objlen(lua, i) : 0;
    if (len > ARGUMENTS_MAX || bytes > ARGUMENT_BYTES_MAX)
        gn_sandbox_stop(lua, "a function of the script has too many arguments: the limits are %d and 2 MiB",
                        ARGUMENTS_MAX);
    return call_original(lua);
}

/* ---- Strings ---- */

/* Lua's own function repeats even an empty string, and allocates the result several times. */
int gn_bounded_rep(lua_State *lua)
{
    size_t len = 0;
    const char *text = luaL_checklstring(lua, 1, &len);
    const lua_Number count = luaL_checknumber(lua, 2);
    if (len == 0 || !(count >= 1)) {
        lua_pushliteral(lua, "");
        return 1;
    }
    if (count * (double)len > (double)GN_SANDBOX_OBJECT_MAX)
        gn_sandbox_stop(lua, "the script needs too much memory: string.rep can return at most 1 MiB");
    const size_t size = (size_t)count * len;
    char *result = gn_sandbox_allocate(lua, size);
    memcpy(result, text, len);
    for (size_t filled = len; filled < size; filled *= 2U)
        memcpy(result + filled, result, (size_t)gn_min(filled, size - filled));
    lua_pushlstring(lua, result, size);
    return 1;
}

/* Returns an upper bound on the steps of Lua's matcher, which backtracks. With k choices, which are the start of the
 * match and the length of each repetition, a subject of n bytes can be divided in (n + k choose k) ways. Each optional
 * item doubles that number, and each way reads the pattern once. To stay independent of the pattern's syntax, every
 * byte that can be a quantifier counts as one. */
static double count_match_steps(struct gn_slice pattern, size_t subject_len, bool is_anchored)
{
    const double n = (double)subject_len;
    double ways = is_anchored ? 1 : n + 1, choices = is_anchored ? 0 : 1, steps_per_way = (double)pattern.len;
    for (size_t i = 0; i < pattern.len; i++) {
        const uint8_t byte = pattern.data[i];
        const bool is_escaped = i > 0 && pattern.data[i - 1U] == '%';
        if (byte == '*' || byte == '+' || byte == '-') {
            choices++;
            ways *= (n + choices) / choices;
        } else if (byte == '?') {
            ways *= 2;
        } else if (is_escaped && (byte == 'b' || (byte >= '0' && byte <= '9'))) {
            steps_per_way += n; /* A balanced pair or a back reference can read the whole subject. */
        }
    }
    return ways * steps_per_way;
}

static int match_within_bound(lua_State *lua, bool is_plain, bool has_anchors)
{
    size_t subject_len = 0, len = 0;
    (void)luaL_checklstring(lua, 1, &subject_len);
    const char *pattern = luaL_checklstring(lua, 2, &len);
    const double steps =
        is_plain ? (double)subject_len * (double)len
                 : count_match_steps(gn_slice_of(pattern, len), subject_len, has_anchors && pattern[0] == '^');
    if (steps > MATCH_STEPS_MAX || (!is_plain && len > PATTERN_MAX))
        gn_sandbox_stop(lua, "the pattern of %zu bytes could be too slow for a string of %zu bytes", len, subject_len);
    return call_original(lua);
}

int gn_bounded_find(lua_State *lua)
{
    return match_within_bound(lua, lua_toboolean(lua, 4), true);
}

int gn_bounded_match(lua_State *lua)
{
    return match_within_bound(lua, false, true);
}

int gn_bounded_gmatch(lua_State *lua)
{
    return match_within_bound(lua, false, false);
}

/* ---- Tables. The length of a table with gaps can be billions, whatever its memory. ---- */

int gn_bounded_concat(lua_State *lua)
{
    size_t separator_len = 0;
    luaL_Buffer result;
    luaL_checktype(lua, 1, LUA_TTABLE);
    const char *separator = luaL_optlstring(lua, 2, "", &separator_len);
    const int64_t first = luaL_optint(lua, 3, 1), last = luaL_optint(lua, 4, (int)lua_objlen(lua, 1));
    luaL_buffinit(lua, &result);
    for (int64_t i = first; i <= last; i++) {
        gn_sandbox_check(lua);
        lua_rawgeti(lua, 1, (int)i);
        if (!lua_isstring(lua, -1))
            return luaL_error(lua, "invalid value (%s) at index %d in table for 'concat'", luaL_typename(lua, -1),
                              (int)i);
        luaL_addvalue(&result);
        if (i < last)
            luaL_addlstring(&result, separator, separator_len);
    }
    luaL_pushresult(&result);
    return 1;
}

static int shift_within_bound(lua_State *lua, bool has_position)
{
    luaL_checktype(lua, 1, LUA_TTABLE);
    if (lua_objlen(lua, 1) > SHIFT_MAX || (has_position && luaL_checkint(lua, 2) < 0))
        gn_sandbox_stop(lua, "table.insert and table.remove expect at most %d elements, and no negative position",
                        SHIFT_MAX);
    return call_original(lua);
}

int gn_bounded_insert(lua_State *lua)
{
    return shift_within_bound(lua, lua_gettop(lua) == 3);
}

int gn_bounded_remove(lua_State *lua)
{
    return shift_within_bound(lua, false); /* Lua ignores a position outside the table. */
}

static int is_less(lua_State *lua)
{
    lua_pushboolean(lua, lua_lessthan(lua, 1, 2));
    return 1;
}

/* With a function, each comparison is a call, which counts as a step. */
int gn_bounded_sort(lua_State *lua)
{
    luaL_checktype(lua, 1, LUA_TTABLE);
    if (lua_isnoneornil(lua, 2)) {
        lua_settop(lua, 1);
        lua_pushcfunction(lua, is_less);
    }
    return call_original(lua);
}
