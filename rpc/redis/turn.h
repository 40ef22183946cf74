/* rpc/redis/turn.h - collects the keys whose turn a command, a transaction or a pipeline needs.
 *
 * A command that derives a write from a read needs the turn before it runs. Any other write can turn out to need the
 * turn because of its key's entry. The keys borrow the bytes of the commands.
 */
#ifndef GN_RPC_REDIS_TURN_H
#define GN_RPC_REDIS_TURN_H

#include "rpc/redis/command.h"

/* A zeroed struct has no keys. */
struct gn_redis_turn {
    struct gn_slice *keys;
    size_t len, cap;
    enum gn_api_turn_use use;
    bool lacks_memory;
};

/* The positions of the keys among the words of a command. */
struct gn_redis_keys {
    size_t first, end, step;
};

struct gn_redis_keys gn_redis_turn_find_keys(const struct gn_redis_command *command, const struct gn_slice *words,
                                             size_t len);
/* Returns true if the command, whose words are in `request`, needs the turn of its keys before it runs. */
bool gn_redis_turn_is_needed(const struct gn_redis_command *command, const struct gn_resp_request *request);
void gn_redis_turn_add_key(struct gn_redis_turn *t, struct gn_slice key);
void gn_redis_turn_add_command(struct gn_redis_turn *t, const struct gn_redis_command *command,
                               const struct gn_resp_request *request);
struct gn_api_kv_turn gn_redis_turn_request(const struct gn_redis_turn *t, const struct gn_id *space);
/* Removes all keys, and frees their memory. */
void gn_redis_turn_clear(struct gn_redis_turn *t);

#endif
