/* rpc/server/lasting.c - admits lasting responses, and notices when their clients have died. */
#include "rpc/server/lasting.h"

#include <stdio.h>

#include "rpc/server/os_limit.h"
#include "rpc/server/state.h"
#include "rpc/server/uv_heartbeat.h"
#include "transport/http/server/admission.h"
#include "transport/http/stream.h"

#define DEAD_AFTER_S 60U /* A client that ignores TCP keepalive probes for this long is disconnected. */
#define LIMIT_MIN 256U
#define CONNECTIONS_MAX 1024U
#define LASTING_MAX 16384U
#define QUEUES_BYTES ((size_t)8 << 20) /* Memory for the send queues of all watches. */

static size_t clamp_limit(size_t value, size_t max)
{
    return value < LIMIT_MIN ? LIMIT_MIN : value > max ? max : value;
}

void gn_rpc_lasting_set_limits(struct gn_rpc_server *s)
{
    const size_t files = gn_os_limit_files();
    if (s->config.connections_max == 0)
        s->config.connections_max = clamp_limit(files / 16U, CONNECTIONS_MAX);
    /* TCP and the Unix socket each have connections_max. An eighth is left for the node's own files. */
    const size_t reserved = 2U * s->config.connections_max + files / 8U + LIMIT_MIN;
    s->lasting_max = clamp_limit(files > reserved ? files - reserved : 0, LASTING_MAX);
}

static void count_lasting(struct gn_rpc_task *t, bool begins)
{
    struct gn_rpc_server *s = t->server;
    s->lasting[t->from_unix] = begins ? s->lasting[t->from_unix] + 1U : s->lasting[t->from_unix] - 1U;
    gn_uv_http_server_set_exempt(s->http, t->from_unix, s->lasting[t->from_unix]);
}

static void on_lasting_closed(struct gn_rpc_task *t)
{
    t->on_closed = NULL;
    gn_rpc_heartbeat_stop(t);
    count_lasting(t, false);
}

bool gn_rpc_lasting_begin(struct gn_rpc_task *t)
{
    const struct gn_rpc_server *s = t->server;
    char why[GN_API_DETAIL_MAX];
    if (s->lasting[0] + s->lasting[1] >= s->lasting_max) {
        (void)snprintf(why, sizeof why,
                       "the node already has %zu watches, held keys, subscriptions and streams, which is the limit%s",
                       s->lasting_max,
                       s->lasting_max < LASTING_MAX ? ". Raise the node's limit on open files (ulimit -n)" : "");
        gn_rpc_task_fail(t, GN_E_LIMIT, why);
        return false;
    }
    t->from_unix = t->x->request.from_unix;
    t->on_closed = on_lasting_closed;
    count_lasting(t, true);
    gn_http_stream_set_lasting(t->x);
    gn_http_stream_probe(t->x, DEAD_AFTER_S, false);
    return true;
}

void gn_rpc_lasting_share_memory(struct gn_rpc_task *t)
{
    const struct gn_rpc_server *s = t->server;
    gn_http_stream_limit_queue(t->x, QUEUES_BYTES / (s->lasting[0] + s->lasting[1]));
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
    if (!t->feed.open && !gn_rpc_feed_open(t, on_message))
        return false;
    if (heartbeat_s == 0 ||
        gn_rpc_heartbeat_send(t, heartbeat_s < GN_RPC_HEARTBEAT_MAX_S ? heartbeat_s : GN_RPC_HEARTBEAT_MAX_S) == GN_OK)
        return true;
    gn_rpc_feed_end(t);
    return false;
}
