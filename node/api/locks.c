/* node/api/locks.c - the operations that acquire and release locks, and set the voters of a space. */
#include <stdio.h>
#include <stdlib.h>

#include "node/api/first_sync.h"
#include "node/api/replicas.h"
#include "node/loop/wait.h"
#include "node/spaces/locks/locks.h"
#include "node/spaces/spaces.h"

#define MEETING_TIMEOUT GN_SECONDS(10)
#define VOTER_TEXT_MAX 128U /* This exceeds the length of every id, name and host name. */

static void start_lock(struct gn_node *n, struct gn_api_call *call, const struct gn_api_kv_write_request *req,
                       bool once)
{
    struct gn_locks *locks = gn_spaces_need_locks(n->spaces, call, &req->space);
    const struct gn_api_lock_request lock = {
        .space = req->space, .name = req->key, .once = once, .timeout_s = req->timeout_s};
    if (locks)
        gn_locks_acquire(locks, call, &lock);
}

static void start_plain_lock(void *node, struct gn_api_call *call, const struct gn_api_kv_write_request *req)
{
    start_lock(node, call, req, false);
}

static void start_once_lock(void *node, struct gn_api_call *call, const struct gn_api_kv_write_request *req)
{
    start_lock(node, call, req, true);
}

/* A replica that knows no voters may have missed their entry, so the request then waits as a conditional write does. */
static void lock_acquire(void *node, struct gn_api_call *call, const struct gn_api_lock_request *req)
{
    struct gn_spaces_parts parts;
    const bool has_voters =
        gn_spaces_parts(((struct gn_node *)node)->spaces, &req->space, &parts) && gn_locks_has_voters(parts.locks);
    const struct gn_api_kv_write_request hold = {.space = req->space,
                                                 .key = req->name,
                                                 .cond = has_voters ? GN_API_KV_ALWAYS : GN_API_KV_IF_ABSENT,
                                                 .timeout_s = req->timeout_s};
    const gn_api_write_fn start = req->once ? start_once_lock : start_plain_lock;
    if (!gn_api_delay_hold(node, call, &hold, start))
        start(node, call, &hold);
}

static void lock_release(void *node, struct gn_api_call *call, const struct gn_api_lock_release *req)
{
    struct gn_locks *locks = gn_spaces_need_locks(((struct gn_node *)node)->spaces, call, &req->space);
    if (locks)
        gn_locks_release(locks, call, req);
}

/* ---- Names ---- */

static enum gn_err resolve_voters(const struct gn_node *n, struct gn_voter_change_request *out,
                                  char why[GN_API_DETAIL_MAX], const struct gn_api_members *list,
                                  const struct gn_api_voters_request *req)
{
    (void)snprintf(why, GN_API_DETAIL_MAX, "invalid voters: expected 1 to %u different members", GN_VOTERS_MAX);
    if (req->voters_len == 0 || req->voters_len > GN_VOTERS_MAX)
        return GN_E_INVALID;
    *out = (struct gn_voter_change_request){.len = req->voters_len, .force = req->force};
    for (size_t i = 0; i < out->len; i++) {
        const enum gn_err err = gn_api_resolve_member(n, &out->ids[i], why, list, req->voters[i]);
        if (err == GN_E_NOT_FOUND && gn_api_is_unmet_member(n, &req->space, req->voters[i]))
            (void)snprintf(why, GN_API_DETAIL_MAX,
                           "no member has synced with this node with the ticket '%s'. Start that member, and let it "
                           "join the space",
                           req->voters[i]);
        if (err)
            return err;
        for (size_t k = 0; k < i; k++)
            if (gn_id_eq(&out->ids[k], &out->ids[i]))
                return GN_E_INVALID;
    }
    return GN_OK;
}

/* ---- Setting the voters ---- */

struct voters_call {
    struct gn_api_call inner, *call;
    struct gn_locks *locks;
    struct gn_api_members members;
};

static void on_voters_set(struct gn_api_call *inner, enum gn_err err, const char *detail, const void *result)
{
    struct voters_call *v = GN_CONTAINER_OF(inner, struct voters_call, inner);
    (void)result;
    if (err) {
        gn_api_fail(v->call, err, detail);
    } else {
        gn_locks_list_new_voters(v->locks, &v->members);
        gn_api_done(v->call, &v->members.voters);
    }
    free(v->members.items);
    free(v);
}

static void set_voters(const struct gn_node *n, struct gn_api_call *call, const struct gn_api_voters_request *req)
{
    struct gn_locks *locks = gn_spaces_need_locks(n->spaces, call, &req->space);
    if (!locks)
        return;
    if (gn_api_awaits_first_sync(n, &req->space)) {
        gn_api_fail_incomplete(call);
        return;
    }
    struct voters_call *v = calloc(1, sizeof *v);
    if (!v) {
        gn_api_fail(call, GN_E_NO_MEMORY, NULL);
        return;
    }
    char why[GN_API_DETAIL_MAX] = "";
    struct gn_voter_change_request request;
    *v = (struct voters_call){.inner = {.finish = on_voters_set}, .call = call, .locks = locks};
    const enum gn_err err = gn_api_list_members(n, &v->members, &req->space)
                                ? resolve_voters(n, &request, why, &v->members, req)
                                : GN_E_NO_MEMORY;
    if (err)
        gn_api_fail(&v->inner, err, *why ? why : NULL);
    else
        gn_locks_set_voters(locks, &v->inner, &request);
}

/* ---- Waiting for new members ---- */

/* A new member can finish its first sync with any member. A script that names it as a voter right after that sync can
 * therefore be ahead of the member's first contact with the owner. */
struct meeting {
    struct gn_wait wait;
    const struct gn_node *node;
    struct gn_api_voters_request req; /* Its `voters` is NULL. */
    char voters[GN_VOTERS_MAX][VOTER_TEXT_MAX];
};

static bool names_unmet_member(const struct gn_node *n, const struct gn_api_voters_request *req)
{
    for (size_t i = 0; i < req->voters_len; i++)
        if (gn_api_is_unmet_member(n, &req->space, req->voters[i]))
            return true;
    return false;
}

static void check_meeting(struct gn_wait *w)
{
    struct meeting m = *GN_CONTAINER_OF(w, struct meeting, wait); /* The request must outlive the wait. */
    const char *voters[GN_VOTERS_MAX];
    for (size_t i = 0; i < GN_VOTERS_MAX; i++)
        voters[i] = m.voters[i];
    m.req.voters = voters;
    if (gn_wait_is_overdue(w) || !names_unmet_member(m.node, &m.req))
        set_voters(m.node, gn_wait_end(w), &m.req);
}

static void await_meeting(struct gn_node *n, struct gn_api_call *call, const struct gn_api_voters_request *req)
{
    static const struct gn_wait_kind kind = {
        .size = sizeof(struct meeting), .interval = GN_MS(100), .check = check_meeting};
    struct meeting *m = gn_wait_new(&n->waits, call, &kind, MEETING_TIMEOUT);
    if (!m)
        return;
    m->node = n;
    m->req = *req;
    m->req.voters = NULL;
    for (size_t i = 0; i < req->voters_len; i++)
        (void)snprintf(m->voters[i], sizeof m->voters[i], "%s", req->voters[i]);
}

static void space_voters(void *node, struct gn_api_call *call, const struct gn_api_voters_request *req)
{
    const struct gn_node *n = node;
    if (!gn_spaces_need_locks(n->spaces, call, &req->space))
        return;
    if (req->voters_len <= GN_VOTERS_MAX && names_unmet_member(n, req))
        await_meeting(node, call, req);
    else
        set_voters(n, call, req);
}

const struct gn_api_ops gn_api_locks_ops = {
    .lock_acquire = lock_acquire, .lock_release = lock_release, .space_voters = space_voters};
