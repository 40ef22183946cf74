/* rpc/routes/locks.c - the routes that acquire and release locks, and name the voters of a space. */
#include "rpc/api/locks.h"

#include <stdlib.h>

#include "base/os_clock.h"
#include "rpc/routes/common.h"
#include "rpc/server/lasting.h"

struct acquire_request {
    struct gn_api_lock_request lock;
    uint64_t holder;
};

static GN_JSON_TABLE(acquire_json, struct acquire_request, NULL, GN_FIELD_AS("space", lock.space, GN_AS_PATH),
                     GN_FIELD_AS("name", lock.name, GN_AS_PATH), GN_FIELD_AS("once", lock.once, GN_AS_QUERY),
                     GN_FIELD_AS("timeout", lock.timeout_s, GN_AS_QUERY), GN_FIELD(holder, GN_AS_QUERY));

/* A line can wait in a buffer, so it states its own time relative to the request, whose time the client knows. */
struct held_line {
    uint64_t fence, secret;
    gn_time_us at, trust;
};

static GN_JSON_TABLE(held_json, struct held_line, "LockHeld", GN_FIELD(fence), GN_FIELD(secret),
                     GN_FIELD_AS("at_ms", at, GN_AS_MS), GN_FIELD_AS("trust_ms", trust, GN_AS_MS));

struct lock_stream {
    gn_time_us began_at;
    uint64_t holder;
};

static void on_lock_held(struct gn_rpc_task *t, const void *part)
{
    const struct gn_api_lock_held *held = part;
    const struct lock_stream *stream = t->route_state;
    const gn_time_us now = gn_os_clock_boot();
    const struct held_line line = {held->fence, held->secret, now - stream->began_at, gn_time_sub(held->until, now)};
    const bool is_first = !t->started;
    t->lines = true; /* Switch to a streamed response only now, so that an earlier error gets its own HTTP status. */
    gn_rpc_task_line(t, t->route->part_name, gn_json_write(held_json, &line), false);
    if (is_first && t->x && !t->answered)
        gn_rpc_lasting_expire_with_client(t, GN_API_KV_HOLD_TTL_S, stream->holder);
}

static void on_lock_released(struct gn_rpc_task *t, const void *result)
{
    (void)result;
    gn_rpc_task_result(t, 200, json_object());
}

static void free_lock_stream(struct gn_rpc_task *t)
{
    free(t->route_state);
}

static void begin_acquire(struct gn_rpc_task *t, void *request)
{
    const struct acquire_request *req = request;
    if (!gn_rpc_lasting_begin(t))
        return;
    struct lock_stream *stream = malloc(sizeof *stream);
    if (!stream) {
        gn_rpc_task_fail(t, GN_E_NO_MEMORY, NULL);
        return;
    }
    *stream = (struct lock_stream){.began_at = gn_os_clock_boot(), .holder = req->holder};
    t->route_state = stream;
    t->on_free = free_lock_stream;
    t->endless = true;
    GN_RPC_CALL(t, lock_acquire, &req->lock, on_lock_released, on_lock_held);
}

static GN_JSON_TABLE(release_json, struct gn_api_lock_release, NULL, GN_FIELD(space, GN_AS_PATH),
                     GN_FIELD(name, GN_AS_PATH), GN_FIELD(secret, GN_AS_QUERY));

static GN_JSON_TABLE(set_voters_json, struct gn_api_voters_request, NULL, GN_FIELD(space, GN_AS_PATH),
                     GN_FIELD_VALUES("voters", voters, voters_len, .max = GN_API_VOTERS_MAX),
                     GN_FIELD(force, GN_OPTIONAL));

GN_JSON_TABLE(gn_rpc_voter_json, struct gn_api_voter, "Voter", GN_FIELD(id), GN_FIELD(name, GN_NULLABLE),
              GN_FIELD_AS("self", is_self), GN_FIELD(state, .choices = GN_API_VOTER_STATES));

GN_JSON_TABLE(gn_rpc_lock_json, struct gn_api_lock, "Lock", GN_FIELD(name, GN_NULLABLE), GN_FIELD(holder),
              GN_FIELD(holder_name, GN_NULLABLE), GN_FIELD_AS("self", is_self), GN_FIELD(fence));

static GN_JSON_TABLE(voters_json, struct gn_api_voters, NULL, GN_FIELD_LIST("voters", items, len, gn_rpc_voter_json));

const struct gn_rpc_route gn_rpc_locks_routes[] = {
    {GN_HTTP_POST, "/v1/spaces/{space}/locks/{name}", "acquireLock",
     "Wait for a lock, and report its renewals until it is released or lost. Only members can read the name, but a "
     "public space publishes the key that once writes",
     .right = GN_RPC_RIGHT_SPACE_WRITE, .op = GN_RPC_OP(lock_acquire), .request = acquire_json,
     .response = gn_json_none, .part_name = "held", .part = held_json, .begin = begin_acquire},
    {GN_HTTP_DELETE, "/v1/spaces/{space}/locks/{name}", "releaseLock", "Release a lock after its work has stopped",
     .right = GN_RPC_RIGHT_SPACE_WRITE, GN_RPC_PLAIN(lock_release, release_json, gn_json_none), .status = 204},
    {GN_HTTP_PUT, "/v1/spaces/{space}/voters", "setSpaceVoters", "Name the members that grant the locks of a space",
     GN_RPC_PLAIN(space_voters, set_voters_json, voters_json)},
    {.pattern = NULL},
};
