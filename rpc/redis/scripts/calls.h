/* rpc/redis/scripts/calls.h - the table `redis`, through which a script runs commands on its declared keys. */
#ifndef GN_RPC_REDIS_SCRIPTS_CALLS_H
#define GN_RPC_REDIS_SCRIPTS_CALLS_H

#include <lua.h>

/* Pushes the table, in the interpreter of a sandbox. */
void gn_script_calls_push(lua_State *lua);

#endif
