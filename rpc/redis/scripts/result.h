/* rpc/redis/scripts/result.h - converts the value that a script returns to a reply, as Redis does. */
#ifndef GN_RPC_REDIS_SCRIPTS_RESULT_H
#define GN_RPC_REDIS_SCRIPTS_RESULT_H

#include <lua.h>

/* Appends the value at the top of the stack to the client's reply, in the interpreter of a sandbox. */
void gn_script_result_write(lua_State *lua);

#endif
