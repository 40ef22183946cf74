/* rpc/server/lasting.c - admits lasting responses, and notices when their clients have died. */
#include "rpc/server/lasting.h"

#include "rpc/server/state.h"
#include "rpc/server/uv_heartbeat.h"
#include "transport/http/stream.h"

#define DEAD_AFTER_S 60U /* A client that ignores TCP keepalive probes for this long is disconnected. */

bool gn_rpc_lasting_begin(struct gn_rpc_task *t)
{
    t->on_closed = gn_rpc_heartbeat_stop;
    gn_http_stream_set_lasting(t->x);
    gn_http_stream_probe(t->x, DEAD_AFTER_S, false);
    return true;
}

void gn_rpc_lasting_expire_with_client(struct gn_rpc_task *t, uint64_t ttl_s, uint64_t holder)
{
    /* The remaining quarter allows for late timers, and for the deletion to reach the other members. */
    const uint64_t ms = ttl_s * 750U;
    gn_http_stream_probe(t->x, (unsigned)(ms / 1000U), true);
    if (holder && gn_rpc_heartbeat_expect(t, holder, ms))
        gn_rpc_task_fail(t, GN_E_NO_MEMORY, NULL);
}

bool gn_rpc_lasting_open_feed(struct gn_rpc_task *t, uint64_t heartbeat_s,
                              void (*on_message)(struct gn_rpc_task *t, struct gn_slice text))
{
    if (!gn_rpc_feed_open(t, on_message))
        return false;
    if (heartbeat_s == 0 ||
        gn_rpc_heartbeat_send(t, heartbeat_s < GN_RPC_HEARTBEAT_MAX_S ? heartbeat_s : GN_RPC_HEARTBEAT_MAX_S) == GN_OK)
        return true;
    gn_rpc_feed_end(t);
    return false;
}
