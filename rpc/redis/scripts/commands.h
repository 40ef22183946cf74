/* rpc/redis/scripts/commands.h - the commands EVAL, EVALSHA, their read-only forms and SCRIPT.
 *
 * A script is a conditional transaction on its declared keys. It changes nothing but the batch and the queue of
 * messages, so the session can repeat it like any other command. Only the cache of scripts changes immediately, and
 * those changes are idempotent. A build without scripts has the file without.c instead of the others in this folder.
 */
#ifndef GN_RPC_REDIS_SCRIPTS_COMMANDS_H
#define GN_RPC_REDIS_SCRIPTS_COMMANDS_H

#include "rpc/redis/command.h"

extern const struct gn_redis_command gn_redis_script_commands[];

/* Frees the state that the first of these commands has stored in the backend. `scripts` may be NULL. */
void gn_redis_scripts_free(struct gn_redis_scripts *scripts);

#endif
