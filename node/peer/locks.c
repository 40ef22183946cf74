/* node/peer/locks.c - library functions that acquire locks, and name the voters of a space. */
#include "rpc/api/locks.h"

#include <limits.h>

#include "base/minmax.h"
#include "base/os_clock.h"
#include "node/api/api.h"
#include "node/peer/spaces.h"

extern const struct gn_api_ops gn_api_locks_ops;

/* ---- Locks ---- */

struct lock_state {
    struct gn_api_lock_request request;
    struct gn_api_lock_held held; /* The latest renewal. The peer's mutex protects this field. */
    struct gn_api_call release;
};

static void begin_lock(struct gn_peer_op *op)
{
    const struct gn_peer_lock_request *wanted = op->args.pointer;
    struct lock_state *state = op->state;
    state->request = (struct gn_api_lock_request){
        .name = gn_slice_str(op->args.subject), .once = wanted->once, .timeout_s = wanted->timeout_s};
    if (gn_peer_resolve_key_space(op, &state->request.space, false))
        gn_api_locks_ops.lock_acquire(op->peer->node, &op->call, &state->request);
}

static void on_lock_renewed(struct gn_peer_op *op, const void *part)
{
    struct lock_state *state = op->state;
    gn_peer_lock(op->peer);
    state->held = *(const struct gn_api_lock_held *)part;
    if (state->request.once) /* The job's key stops all other machines, so the job needs no renewal. */
        state->held.until = GN_TIME_NEVER;
    gn_peer_unlock(op->peer);
    gn_peer_op_establish(op);
}

static bool is_started_job(const struct gn_peer_op *op, enum gn_err err)
{
    const struct lock_state *state = op->state;
    return err == GN_E_EXPIRED && state->request.once && state->held.fence != 0;
}

/* A release fails only if the lock has already lapsed. */
static void ignore_release(struct gn_api_call *call, enum gn_err err, const char *detail, const void *result)
{
    (void)call;
    (void)err;
    (void)detail;
    (void)result;
}

/* Cancelling the call alone would keep the next holder waiting until the lock has lapsed. */
static void release_peer_lock(struct gn_peer_op *op, bool cancelled)
{
    struct lock_state *state = op->state;
    const struct gn_api_lock_release request = {state->request.space, state->request.name, state->held.secret};
    (void)cancelled;
    gn_peer_op_set_error(op, GN_E_CANCELLED, NULL);
    state->release = (struct gn_api_call){.finish = ignore_release};
    gn_api_locks_ops.lock_release(op->peer->node, &state->release, &request);
}

static const struct gn_peer_op_type lock_op = {.failure = "cannot hold the lock",
                                               .begin = begin_lock,
                                               .part = on_lock_renewed,
                                               .stop = release_peer_lock,
                                               .survives = is_started_job,
                                               .state_size = sizeof(struct lock_state)};

enum gn_err gn_peer_kv_lock(struct gn_peer *peer, char why[GN_PEER_WHY_MAX], struct gn_peer_op **lock,
                            const char *space, const struct gn_peer_lock_request *request)
{
    struct gn_peer_lock_request wanted = *request;
    const struct gn_peer_args args = {.subject = wanted.name, .space = space, .pointer = &wanted};
    return gn_peer_op_open(peer, why, lock, &lock_op, &args);
}

/* Returns the latest renewal, whose time is 0 if the lock has ended. */
static struct gn_api_lock_held latest_renewal(struct gn_peer_op *op)
{
    if (op->type != &lock_op || gn_peer_is_inherited(op->peer))
        return (struct gn_api_lock_held){0};
    gn_peer_lock(op->peer);
    struct gn_api_lock_held held = ((const struct lock_state *)op->state)->held;
    if (op->finished || op->stop_requested)
        held.until = 0;
    gn_peer_unlock(op->peer);
    return held;
}

uint64_t gn_peer_lock_fence(struct gn_peer_op *lock)
{
    return latest_renewal(lock).fence;
}

unsigned gn_peer_lock_remaining_ms(struct gn_peer_op *lock)
{
    const gn_time_us until = latest_renewal(lock).until;
    return (unsigned)gn_min(gn_time_sub(until, gn_os_clock_boot()) / 1000U, UINT_MAX);
}

/* ---- Voters ---- */

static void begin_set_voters(struct gn_peer_op *op)
{
    struct gn_api_voters_request *request = op->args.pointer;
    if (op->args.number & ~(uint64_t)GN_PEER_VOTERS_FORCE)
        gn_api_fail(&op->call, GN_E_INVALID, "invalid flags: expected 0 or GN_PEER_VOTERS_FORCE");
    else if (gn_peer_resolve_space(op, &request->space))
        gn_api_locks_ops.space_voters(op->peer->node, &op->call, request);
}

enum gn_err gn_peer_space_set_voters(struct gn_peer *peer, char why[GN_PEER_WHY_MAX], const char *space,
                                     const char *const *voters, unsigned flags)
{
    static const struct gn_peer_op_type type = {.failure = "cannot change the space", .begin = begin_set_voters};
    struct gn_api_voters_request request = {.voters = voters, .force = flags & GN_PEER_VOTERS_FORCE};
    while (voters && voters[request.voters_len])
        request.voters_len++;
    const struct gn_peer_args args = {.subject = space, .space = space, .number = flags, .pointer = &request};
    return gn_peer_op_run(peer, why, NULL, &type, &args);
}
