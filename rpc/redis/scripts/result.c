/* rpc/redis/scripts/result.c - writes Lua's values in RESP2 or RESP3. The tables may share parts, or form cycles. */
#include "rpc/redis/scripts/result.h"

#include <lauxlib.h>
#include <stdio.h>
#include <string.h>

#include "rpc/redis/scripts/sandbox.h"

#define NESTING_MAX 32U
#define SLOTS_PER_LEVEL 8
#define ELEMENT_BYTES 32U /* Any element fits, apart from its text. */

static void write_value(lua_State *lua, struct gn_resp_writer *out, unsigned depth);

/* The text counts towards the script's memory, because one string can occur many times. */
static struct gn_slice top_text(lua_State *lua)
{
    size_t len = 0;
    const char *text = lua_tolstring(lua, -1, &len);
    gn_sandbox_charge(lua, len);
    return gn_slice_of(text, len);
}

/* Returns a copy of the top string without line breaks, which would inject further replies (CVE-2025-67733). */
static const char *top_line(lua_State *lua)
{
    const struct gn_slice text = top_text(lua);
    char *line = memcpy(gn_sandbox_allocate(lua, text.len + 1U), text.data, text.len + 1U);
    for (char *c = line; *c; c++)
        if (*c == '\r' || *c == '\n')
            *c = ' ';
    return line;
}

/* Redis truncates a number, and returns the lowest integer for one that does not fit. */
static int64_t truncate_number(lua_Number number)
{
    return number >= -0x1p63 && number < 0x1p63 ? (int64_t)number : INT64_MIN;
}

/* Writes a type of RESP3 that consists of one line, or a string in RESP2. */
static void write_typed_line(struct gn_resp_writer *out, const char *type, const char *text)
{
    if (!out->is_resp3) {
        gn_resp_text(out, text);
        return;
    }
    gn_resp_raw(out, gn_slice_str(type));
    gn_resp_raw(out, gn_slice_str(text));
    gn_resp_raw(out, gn_slice_str("\r\n"));
}

/* Writes a map, or a set of the table's keys. */
static void write_entries(lua_State *lua, struct gn_resp_writer *out, unsigned depth, bool is_map)
{
    size_t len = 0;
    for (lua_pushnil(lua); lua_next(lua, -2); lua_pop(lua, 1)) {
        gn_sandbox_check(lua);
        len++;
    }
    if (is_map)
        gn_resp_map(out, len);
    else
        gn_resp_set(out, len);
    for (lua_pushnil(lua); lua_next(lua, -2); lua_pop(lua, 1)) {
        lua_pushvalue(lua, -2);
        write_value(lua, out, depth + 1U);
        lua_pop(lua, 1);
        if (is_map)
            write_value(lua, out, depth + 1U);
    }
}

/* An array ends before its first nil. */
static void write_elements(lua_State *lua, struct gn_resp_writer *out, unsigned depth)
{
    int len = 0;
    for (lua_rawgeti(lua, -1, 1); !lua_isnil(lua, -1); lua_rawgeti(lua, -1, len + 1)) {
        lua_pop(lua, 1);
        len++;
    }
    lua_pop(lua, 1);
    gn_resp_array(out, (size_t)len);
    for (int i = 1; i <= len; i++) {
        lua_rawgeti(lua, -1, i);
        write_value(lua, out, depth + 1U);
        lua_pop(lua, 1);
    }
}

/* Pushes the field of the top table and returns true, if that field has the given type. */
static bool push_field(lua_State *lua, const char *name, int type)
{
    lua_pushstring(lua, name);
    lua_rawget(lua, -2);
    if (lua_type(lua, -1) == type)
        return true;
    lua_pop(lua, 1);
    return false;
}

static void write_table(lua_State *lua, struct gn_resp_writer *out, unsigned depth)
{
    const int top = lua_gettop(lua);
    if (depth == NESTING_MAX)
        gn_sandbox_stop(lua, "the script's reply is nested too deeply: the limit is %u levels", NESTING_MAX);
    luaL_checkstack(lua, SLOTS_PER_LEVEL, "in the reply");
    if (push_field(lua, "err", LUA_TSTRING)) {
        gn_resp_error(out, "%s", top_line(lua));
    } else if (push_field(lua, "ok", LUA_TSTRING)) {
        gn_resp_status(out, top_line(lua));
    } else if (push_field(lua, "double", LUA_TNUMBER)) {
        char digits[ELEMENT_BYTES];
        const lua_Number number = lua_tonumber(lua, -1);
        (void)snprintf(digits, sizeof digits, "%.17g", number);
        write_typed_line(out, ",", __builtin_isnan(number) ? "nan" : digits);
    } else if (push_field(lua, "big_number", LUA_TSTRING)) {
        write_typed_line(out, "(", top_line(lua));
    } else if (push_field(lua, "map", LUA_TTABLE)) {
        write_entries(lua, out, depth, true);
    } else if (push_field(lua, "set", LUA_TTABLE)) {
        write_entries(lua, out, depth, false);
    } else {
        write_elements(lua, out, depth);
    }
    lua_settop(lua, top);
}

static void write_value(lua_State *lua, struct gn_resp_writer *out, unsigned depth)
{
    const int type = lua_type(lua, -1);
    gn_sandbox_charge(lua, ELEMENT_BYTES);
    if (type == LUA_TSTRING)
        gn_resp_string(out, top_text(lua));
    else if (type == LUA_TNUMBER)
        gn_resp_integer(out, truncate_number(lua_tonumber(lua, -1)));
    else if (type == LUA_TBOOLEAN && lua_toboolean(lua, -1))
        gn_resp_integer(out, 1);
    else if (type == LUA_TTABLE)
        write_table(lua, out, depth);
    else
        gn_resp_null(out);
}

void gn_script_result_write(lua_State *lua)
{
    write_value(lua, &gn_sandbox_of(lua)->context->reply, 0);
}
