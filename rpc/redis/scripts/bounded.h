/* rpc/redis/scripts/bounded.h - replaces the functions of Lua that could run for long, or reveal the process's state.
 *
 * Each function is a closure whose upvalue is the function that it replaces.
 */
#ifndef GN_RPC_REDIS_SCRIPTS_BOUNDED_H
#define GN_RPC_REDIS_SCRIPTS_BOUNDED_H

#include <lua.h>

int gn_bounded_tostring(lua_State *lua);
int gn_bounded_pcall(lua_State *lua);
int gn_bounded_unpack(lua_State *lua);
int gn_bounded_random(lua_State *lua);
/* Replaces a function that converts any number of arguments. */
int gn_bounded_arguments(lua_State *lua);

int gn_bounded_rep(lua_State *lua);
int gn_bounded_find(lua_State *lua);
int gn_bounded_match(lua_State *lua);
int gn_bounded_gmatch(lua_State *lua);

int gn_bounded_concat(lua_State *lua);
int gn_bounded_insert(lua_State *lua);
int gn_bounded_remove(lua_State *lua);
int gn_bounded_sort(lua_State *lua);

#endif
