/* rpc/redis/scripts/without.c - replaces the other files of this folder in a build with -DGN_SCRIPTS=OFF. */
#include "rpc/redis/scripts/commands.h"

const struct gn_redis_command gn_redis_script_commands[] = {{.name = NULL}};

void gn_redis_scripts_free(struct gn_redis_scripts *scripts)
{
    GN_CHECK(!scripts);
}
