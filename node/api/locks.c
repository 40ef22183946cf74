/* node/api/locks.c - the operations that acquire and release locks, and set the voters of a space. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "node/api/first_sync.h"
#include "node/api/replicas.h"
#include "node/spaces/locks/locks.h"
#include "node/spaces/spaces.h"

#define SHORT_ID_MIN 6U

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

/* Returns the number of members with this name, or else with this host name. Sets `*id` to one of them. */
static size_t match_members(struct gn_id *id, const struct gn_api_members *list, const char *text)
{
    size_t matches = 0;
    for (int by_host = 0; by_host <= 1 && matches == 0 && *text; by_host++) {
        for (size_t i = 0; i < list->len; i++) {
            const struct gn_api_member *m = &list->items[i];
            if (strcasecmp(text, by_host ? m->host : m->name) == 0) {
                *id = m->id;
                matches++;
            }
        }
    }
    return matches;
}

/* Works like match_members for the beginning of an id, as messages print it. */
static size_t match_short_id(struct gn_id *id, const struct gn_api_members *list, const char *text)
{
    size_t matches = 0;
    for (size_t i = 0; i < list->len && strlen(text) >= SHORT_ID_MIN; i++) {
        char whole[GN_ID_TEXT_LEN + 1U];
        gn_id_print(whole, &list->items[i].id);
        if (strncmp(whole, text, strlen(text)) == 0) {
            *id = list->items[i].id;
            matches++;
        }
    }
    return matches;
}

static enum gn_err resolve_voter(const struct gn_node *n, struct gn_id *id, char why[GN_API_DETAIL_MAX],
                                 const struct gn_api_members *list, const char *text)
{
    *id = *gn_host_id(n->host);
    if (strcmp(text, "self") == 0 || gn_id_parse(id, text, strlen(text)) == GN_OK)
        return GN_OK;
    const size_t named = match_members(id, list, text), matches = named ? named : match_short_id(id, list, text);
    if (matches == 1)
        return GN_OK;
    (void)snprintf(why, GN_API_DETAIL_MAX,
                   "%s the name '%.64s'. Expected an id or a name from 'kv space members', or 'self' for this node",
                   matches ? "several members have" : "no other member has", text);
    return matches ? GN_E_INVALID : GN_E_NOT_FOUND;
}

static enum gn_err resolve_voters(const struct gn_node *n, struct gn_voter_change_request *out,
                                  char why[GN_API_DETAIL_MAX], const struct gn_api_members *list,
                                  const struct gn_api_voters_request *req)
{
    (void)snprintf(why, GN_API_DETAIL_MAX, "invalid voters: expected 1 to %u different members", GN_VOTERS_MAX);
    if (req->voters_len == 0 || req->voters_len > GN_VOTERS_MAX)
        return GN_E_INVALID;
    *out = (struct gn_voter_change_request){.len = req->voters_len, .force = req->force};
    for (size_t i = 0; i < out->len; i++) {
        const enum gn_err err = resolve_voter(n, &out->ids[i], why, list, req->voters[i]);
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

static void space_voters(void *node, struct gn_api_call *call, const struct gn_api_voters_request *req)
{
    const struct gn_node *n = node;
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

const struct gn_api_ops gn_api_locks_ops = {
    .lock_acquire = lock_acquire, .lock_release = lock_release, .space_voters = space_voters};
