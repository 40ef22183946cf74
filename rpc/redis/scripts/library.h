/* rpc/redis/scripts/library.h - the global variables of a script: KEYS, ARGV, `redis` and a list of Lua's functions. */
#ifndef GN_RPC_REDIS_SCRIPTS_LIBRARY_H
#define GN_RPC_REDIS_SCRIPTS_LIBRARY_H

#include <lua.h>

/* The addresses of the listed functions of Lua. No other function of Lua ever enters a script's interpreter. */
struct gn_script_library;

/* Returns NULL if there is no memory. The caller frees the result with gn_alloc_free. */
struct gn_script_library *gn_script_library_new(void);
/* Provides the global variables in the interpreter of a sandbox. */
void gn_script_library_open(lua_State *lua);

#endif
