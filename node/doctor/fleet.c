/* node/doctor/fleet.c - the operations that ask the members of a space for their health, and that track followers. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/os_clock.h"
#include "node/api/replicas.h"
#include "node/doctor/subjects.h"
#include "node/doctor/verdict.h"
#include "node/spaces/locks/locks.h"
#include "node/spaces/members/health.h"
#include "node/spaces/members/report.h"

#define ADVANCE_INTERVAL GN_MS(50)
#define MEMBER_TEXT_MAX 64U
#define NOT_A_MEMBER "this node is not a member of that space"

/* A call that waits for its poll. */
struct health_call {
    struct gn_wait wait;
    struct gn_node *node;
    struct gn_id space;
    struct gn_report_poll *poll;
    bool includes_self;
    gn_time_us voters_until;
};

static bool find_parts(const struct gn_node *n, struct gn_spaces_parts *out, const struct gn_id *space)
{
    return gn_spaces_state(n->spaces, space).is_member && gn_spaces_parts(n->spaces, space, out);
}

/* ---- The result ---- */

static void decode_report(struct gn_api_member_health *out, uint8_t *bytes, size_t len)
{
    out->has_report = len > 0 && gn_report_decode(&out->report, bytes, len) == GN_OK;
    if (!out->has_report)
        out->report = (struct gn_api_report){.disk_free = GN_API_DISK_UNKNOWN};
}

/* The strings of `out` point into `report`. */
static void describe_own_health(const struct health_call *c, struct gn_api_member_health *out,
                                uint8_t report[GN_KV_REPORT_MAX])
{
    struct gn_addr addrs[GN_HOST_ADDRS_MAX];
    const struct gn_api_replica_state state = gn_spaces_state(c->node->spaces, &c->space);
    *out = (struct gn_api_member_health){.member = gn_health_describe_self(gn_host_id(c->node->host)),
                                         .is_self = true,
                                         .is_behind = state.behind || (state.incomplete && !state.offline)};
    out->member.is_full = state.is_full;
    if (gn_host_addrs(c->node->host, addrs) > 0)
        out->member.address = addrs[0];
    decode_report(out, report, gn_reporter_write(c->node, report));
}

static void describe_member_health(struct gn_api_member_health *out, const struct gn_api_member *member,
                                   const struct gn_report_result *result)
{
    *out = (struct gn_api_member_health){.member = *member,
                                         .is_behind = member->state == GN_API_MEMBER_REACHED && !result->is_equal};
    decode_report(out, result->report, result->report_len);
}

static void finish_with_health(const struct health_call *c, struct gn_api_call *call)
{
    uint8_t own_report[GN_KV_REPORT_MAX];
    struct gn_api_members list;
    const bool has_list = gn_api_list_members(c->node, &list, &c->space);
    struct gn_api_member_health *items = has_list ? calloc(list.len + 1U, sizeof *items) : NULL;
    size_t len = 0;
    if (!items) {
        free(list.items);
        gn_api_fail(call, GN_E_NO_MEMORY, NULL);
        return;
    }
    if (c->includes_self)
        describe_own_health(c, &items[len++], own_report);
    for (size_t i = 0; i < list.len; i++) {
        const struct gn_report_result *result = gn_report_poll_result(c->poll, &list.items[i].id);
        if (result)
            describe_member_health(&items[len++], &list.items[i], result);
    }
    gn_verdict_rank_members(items, len);
    gn_api_done(call, &(struct gn_api_fleet_health){.items = items, .len = len});
    free(items);
    free(list.items);
}

/* ---- Waiting for the poll ---- */

static void release_health_call(struct gn_wait *w)
{
    const struct health_call *c = GN_CONTAINER_OF(w, struct health_call, wait);
    if (c->poll)
        gn_report_poll_free(c->poll);
}

static void interrupt_health_call(struct gn_wait *w, enum gn_err reason)
{
    gn_api_fail(gn_wait_end(w), reason, reason == GN_E_CLOSED ? "the node is stopping" : NULL);
}

static void advance_health_call(struct gn_wait *w)
{
    struct health_call *c = GN_CONTAINER_OF(w, struct health_call, wait);
    struct gn_spaces_parts parts;
    if (!find_parts(c->node, &parts, &c->space)) {
        gn_api_fail(gn_wait_end(w), GN_E_NOT_FOUND, NOT_A_MEMBER);
        return;
    }
    /* Only the voters' replies show whether this node can get a lock. One query of them is enough. */
    const bool awaits_voters =
        c->includes_self && gn_os_clock_now() < c->voters_until && gn_doctor_has_pending_voters(c->node);
    if (!awaits_voters)
        c->voters_until = 0;
    const bool is_complete = gn_report_poll_advance(c->poll, parts.members) && !awaits_voters;
    if (is_complete || gn_wait_is_overdue(w)) {
        const struct health_call ended = *c;
        c->poll = NULL; /* The result points into the poll, which must therefore outlive the wait. */
        finish_with_health(&ended, gn_wait_end(w));
        gn_report_poll_free(ended.poll);
    }
}

static const struct gn_wait_kind health_kind = {.size = sizeof(struct health_call),
                                                .interval = ADVANCE_INTERVAL,
                                                .check = advance_health_call,
                                                .release = release_health_call,
                                                .interrupt = interrupt_health_call};

/* ---- Choosing the members ---- */

/* Marks the member that `name` selects. `is_chosen` has one flag for each member of `list`, and one for this node. */
static enum gn_err choose_member(const struct gn_node *n, bool *is_chosen, char why[GN_API_DETAIL_MAX],
                                 const struct gn_api_members *list, struct gn_slice name)
{
    char text[MEMBER_TEXT_MAX + 1U];
    struct gn_id id;
    (void)snprintf(text, sizeof text, "%.*s", (int)name.len, (const char *)name.data);
    const enum gn_err err = gn_api_resolve_member(n, &id, why, list, text);
    if (err)
        return err;
    size_t i = 0;
    while (i < list->len && !gn_id_eq(&list->items[i].id, &id))
        i++;
    if (i == list->len && !gn_id_eq(&id, gn_host_id(n->host))) {
        (void)snprintf(why, GN_API_DETAIL_MAX, "the peer %s is not a member of that space", text);
        return GN_E_NOT_FOUND;
    }
    is_chosen[i] = true;
    return GN_OK;
}

static enum gn_err start_poll(struct health_call *c, char why[GN_API_DETAIL_MAX], const struct gn_api_members *list,
                              struct gn_slice names)
{
    bool is_chosen[GN_MEMBERS_KNOWN_MAX + 1U] = {};
    const bool chooses_all = names.len == 0;
    GN_CHECK(list->len <= GN_MEMBERS_KNOWN_MAX);
    while (names.len > 0) {
        const uint8_t *comma = memchr(names.data, ',', names.len);
        const size_t len = comma ? (size_t)(comma - names.data) : names.len, used = comma ? len + 1U : len;
        const enum gn_err err = choose_member(c->node, is_chosen, why, list, gn_slice_of(names.data, len));
        if (err)
            return err;
        names = gn_slice_of(names.data + used, names.len - used);
    }
    c->includes_self = chooses_all || is_chosen[list->len];
    struct gn_id *ids = calloc(list->len + 1U, sizeof *ids);
    size_t len = 0;
    for (size_t i = 0; ids && i < list->len; i++)
        if (chooses_all || is_chosen[i])
            ids[len++] = list->items[i].id;
    const enum gn_err err = ids ? gn_report_poll_new(&c->poll, &c->node->reports, &c->space, ids, len) : GN_E_NO_MEMORY;
    free(ids);
    (void)snprintf(why, GN_API_DETAIL_MAX, "%s",
                   err == GN_E_FULL ? "too many health checks are running on this node" : gn_err_text(err));
    return err;
}

static void space_health(void *node, struct gn_api_call *call, const struct gn_api_space_health *req)
{
    struct gn_node *n = node;
    char why[GN_API_DETAIL_MAX] = "out of memory";
    struct gn_spaces_parts parts;
    struct gn_api_members list = {};
    if (n->closing || !find_parts(n, &parts, &req->space)) {
        gn_api_fail(call, n->closing ? GN_E_CLOSED : GN_E_NOT_FOUND, n->closing ? NULL : NOT_A_MEMBER);
        return;
    }
    const uint64_t timeout_s = req->timeout_s ? gn_time_min(req->timeout_s, UINT32_MAX) : GN_API_HEALTH_TIMEOUT_S;
    struct health_call *c = gn_wait_new(&n->waits, call, &health_kind, GN_SECONDS(timeout_s));
    if (!c)
        return;
    c->node = n;
    c->space = req->space;
    c->voters_until = gn_os_clock_now() + GN_LOCK_SURVEY_PATIENCE + ADVANCE_INTERVAL;
    const enum gn_err err =
        gn_api_list_members(n, &list, &req->space) ? start_poll(c, why, &list, req->members) : GN_E_NO_MEMORY;
    free(list.items);
    if (err)
        gn_api_fail(gn_wait_end(&c->wait), err, why);
}

/* ---- Followers ---- */

static void follower_post(void *node, struct gn_api_call *call, const struct gn_api_follower_post *req)
{
    gn_followers_post(&((struct gn_node *)node)->followers, call, req);
}

static void follower_remove(void *node, struct gn_api_call *call, const struct gn_slice *id)
{
    gn_followers_remove(&((struct gn_node *)node)->followers, *id);
    gn_api_done(call, NULL);
}

const struct gn_api_ops gn_doctor_fleet_ops = {
    .space_health = space_health, .follower_post = follower_post, .follower_remove = follower_remove};
