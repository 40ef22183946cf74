/* rpc/redis/refusals.c - explains why a space cannot offer a command of Redis. */
#include <string.h>

#include "rpc/redis/command.h"
#include "rpc/redis/pattern.h"

/* The names are patterns, and the first matching row applies. CLUSTER and SENTINEL count as unknown, because clients
 * probe for them. */
static const struct {
    const char *names, *reason;
} refusals[] = {
    {"eval evalsha eval*_ro script", "this program was built without scripts"},
    {"fcall* function", "a space runs scripts only with EVAL and EVALSHA"},
    {"[gs]etbit bitcount bitfield* bitop bitpos copy dump lcs migrate object randomkey reset restore",
     "that command is not implemented"},
    {"spublish ssubscribe pubsub", "a space has no shards, and a member knows only its own subscribers"},
    {"acl bgsave bgrewriteaof debug failover lastsave monitor move psync replicaof save shutdown slaveof "
     "swapdb sync",
     "the node is managed with the ghostnet program"},
    {"hget* hset* hm[gs]et hdel hexists hincr* hkeys hlen hrandfield hscan hstrlen hvals [lr]push* *pop* *lmove lindex "
     "linsert llen lpos "
     "lrange lrem lset ltrim sadd scard sdiff* sinter* s*member* smove sort* srem sscan sunion* z* x* pf* geo* json.*",
     "a space stores only strings"},
};

static bool lists_command(const char *names, struct gn_slice name)
{
    while (*names) {
        const size_t len = strcspn(names, " ");
        if (gn_redis_pattern_matches(gn_slice_of(names, len), name))
            return true;
        names += len + (names[len] == ' ');
    }
    return false;
}

void gn_redis_refuse(struct gn_resp_writer *reply, struct gn_slice name)
{
    uint8_t lower[32];
    const size_t len = name.len < sizeof lower ? name.len : sizeof lower;
    for (size_t i = 0; i < len; i++)
        lower[i] = name.data[i] | 0x20U;
    for (size_t i = 0; i < GN_ARRAY_LEN(refusals); i++) {
        if (!lists_command(refusals[i].names, gn_slice_of(lower, len)))
            continue;
        gn_resp_error(reply, "NOPERM ghostnet refuses '%.*s', because %s", GN_RESP_QUOTE(name), refusals[i].reason);
        return;
    }
    gn_resp_error(reply, "ERR unknown command '%.*s'. ghostnet supports the commands for strings and expiry",
                  GN_RESP_QUOTE(name));
}
