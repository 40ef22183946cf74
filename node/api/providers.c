/* node/api/providers.c - announces this node as a provider of a name, and finds the providers of a name or a link. */
#include "rpc/api/providers.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/delay.h"
#include "base/utf8.h"
#include "node/api/op.h"
#include "node/api/periodic.h"
#include "node/host/best_addr.h"
#include "node/spaces/members/members.h"
#include "overlay/io.h"
#include "overlay/provided_name.h"

#define RETRY_FIRST GN_SECONDS(1)
#define RETRY_MAX GN_SECONDS(16)
#define FOUND_MAX 64U /* A lookup ends when it has found this many providers. */

/* Fails the call if it returns false. */
static bool check_provided_name(struct gn_api_call *call, struct gn_slice name)
{
    if (name.len > 0 && name.len <= GN_API_PROVIDED_NAME_MAX && gn_utf8_is_text(name.data, name.len))
        return true;
    gn_api_fail(call, GN_E_INVALID, "invalid name: expected 1 to 255 bytes of UTF-8");
    return false;
}

/* ---- Providing ---- */

struct announcement {
    struct gn_api_periodic periodic;
    bool is_stored_here; /* This node has counted itself among the holders in the current attempt. */
    bool has_reported;
    unsigned failures; /* The number of consecutive attempts that no other node has stored. */
};

static void on_announcement_event(struct gn_api_periodic *p, const struct gn_op_event *event)
{
    struct announcement *a = (struct announcement *)p;
    a->is_stored_here |= event->type == GN_OPEV_STORED && gn_id_eq(&event->stored_by.id, gn_host_id(p->node->host));
    if (event->type != GN_OPEV_DONE)
        return;
    const struct gn_api_provided provided = {.replicas = event->err ? 0 : event->stored - a->is_stored_here};
    const bool has_failed = provided.replicas == 0;
    const bool is_news = !a->has_reported || has_failed != (a->failures > 0);
    gn_alarm_after(&p->next,
                   has_failed ? gn_delay_doubled(RETRY_FIRST, a->failures, RETRY_MAX) : GN_PROVIDED_NAME_RENEW);
    a->failures = has_failed ? a->failures + 1U : 0;
    a->is_stored_here = false;
    a->has_reported = true;
    if (is_news)
        gn_api_part(p->wait.call, &provided);
}

static const struct gn_api_periodic_type announcement_type = {
    .kind = {.size = sizeof(struct announcement), .release = gn_api_periodic_release},
    .max = 256,
    .too_many = "this node already provides 256 names, which is the limit",
    .on_event = on_announcement_event,
};

static void provide_name(void *node, struct gn_api_call *call, const struct gn_slice *name)
{
    const struct gn_command command = {
        .type = GN_CMD_PROVIDE, .target = gn_provided_name_key(*name), .ttl_s = GN_PROVIDED_NAME_TTL_S};
    if (check_provided_name(call, *name))
        (void)gn_api_periodic_start(node, call, &announcement_type, &command);
}

/* ---- Finding ---- */

struct search {
    struct gn_api_provider items[FOUND_MAX];
    size_t len;
    char contacts[FOUND_MAX][GN_CONTACT_TEXT_MAX];
    struct gn_addr addresses[FOUND_MAX][GN_RECORD_ADDRS_MAX];
};

/* Reports a new provider. A further record of a provider is always newer, and replaces the earlier one. */
static void add_provider(struct gn_api_op *op, const struct gn_record *r)
{
    struct search *s = op->extra;
    const struct gn_addr *best = gn_host_best_addr(op->node->host, r);
    size_t i = 0;
    while (i < s->len && !gn_id_eq(&s->items[i].id, &r->owner))
        i++;
    if (i == FOUND_MAX)
        return;
    if (best)
        gn_contact_print(s->contacts[i], &(struct gn_contact){.id = r->owner, .addr = *best});
    else
        gn_id_print(s->contacts[i], &r->owner);
    s->items[i] = (struct gn_api_provider){.id = r->owner,
                                           .contact = s->contacts[i],
                                           .addresses = memcpy(s->addresses[i], r->addrs, sizeof r->addrs),
                                           .addresses_len = r->addrs_len,
                                           .expires = r->expiry};
    if (i == s->len)
        gn_api_part(op->call, &s->items[s->len++]);
}

/* Returns true for this node's own record of a name that it no longer provides. */
static bool is_withdrawn(const struct gn_node *n, const struct gn_record *r)
{
    return gn_id_eq(&r->owner, gn_host_id(n->host)) && gn_api_periodic_count(n, &announcement_type, &r->target) == 0;
}

static int compare_newest_first(const void *a, const void *b)
{
    const struct gn_api_provider *x = a, *y = b;
    return (x->expires < y->expires) - (x->expires > y->expires);
}

static void on_search_event(struct gn_api_op *op, const struct gn_op_event *event)
{
    struct search *s = op->extra;
    struct gn_record r;
    if (event->type == GN_OPEV_RECORD && gn_record_decode(&r, event->record, &op->node->crypto) == GN_OK &&
        !is_withdrawn(op->node, &r))
        add_provider(op, &r);
    if (event->type != GN_OPEV_DONE)
        return;
    qsort(s->items, s->len, sizeof *s->items, compare_newest_first);
    if (!event->err || event->err == GN_E_NOT_FOUND)
        gn_api_op_done(op, &(struct gn_api_providers){.items = s->items, .len = s->len});
    else if (event->err == GN_E_UNREACHABLE)
        gn_api_op_fail(op, event->err,
                       "cannot look up the name, because this node knows no peers. See 'ghostnet doctor'");
    else
        gn_api_op_fail(op, event->err, event->err == GN_E_TIMEOUT ? "the lookup timed out" : NULL);
}

static void find_providers(void *node, struct gn_api_call *call, const struct gn_slice *name)
{
    const struct gn_command command = {
        .type = GN_CMD_GET_PROVIDERS, .flags = GN_CMDF_FILL_FROM_PAGES, .target = gn_provided_name_key(*name)};
    struct gn_api_op *op = check_provided_name(call, *name) ? gn_api_op_new(node, call) : NULL;
    if (!op)
        return;
    op->extra = calloc(1, sizeof(struct search));
    if (op->extra)
        gn_api_op_run(op, &command, on_search_event);
    else
        gn_api_op_fail(op, GN_E_NO_MEMORY, NULL);
}

/* ---- The copies of a link ---- */

/* Returns the host name that `peer` has stated in one of the spaces, or NULL. */
static const char *find_host(const struct gn_node *n, const struct gn_api_replicas *spaces, const struct gn_id *peer)
{
    for (size_t i = 0; i < spaces->len; i++) {
        struct gn_spaces_parts parts;
        const bool is_joined = gn_spaces_parts(n->spaces, &spaces->items[i].id, &parts);
        const struct gn_member *member = is_joined ? gn_members_record(parts.members, peer) : NULL;
        if (member && member->profile.host[0])
            return member->profile.host;
    }
    return NULL;
}

static void respond_with_hosts(void *node, struct gn_api_call *call, struct gn_api_copy *copies, size_t len)
{
    const struct gn_node *n = node;
    char own_host[256] = "";
    size_t spaces_len = 0;
    struct gn_api_replica *replicas = n->spaces ? gn_spaces_replicas(n->spaces, &spaces_len) : NULL;
    const struct gn_api_replicas spaces = {.items = replicas, .len = replicas ? spaces_len : 0};
    (void)gethostname(own_host, sizeof own_host - 1U);
    for (struct gn_api_copy *copy = copies; copy < copies + len; copy++)
        copy->host = gn_id_eq(&copy->id, gn_host_id(n->host)) ? own_host : find_host(n, &spaces, &copy->id);
    gn_api_done(call, &(struct gn_api_copies){.items = copies, .len = len});
    free(replicas);
}

static void find_copies(void *node, struct gn_api_call *call, const struct gn_api_copies_request *req)
{
    const struct gn_node *n = node;
    if (n->files)
        gn_files_find_copies(n->files, call, req, respond_with_hosts, node);
    else
        gn_api_fail(call, GN_E_CLOSED, NULL);
}

const struct gn_api_ops gn_api_providers_ops = {
    .provide = provide_name, .providers = find_providers, .copies = find_copies};
