/* node/api/ticket_names.c - adds a space's local name to its tickets, and adopts that name when joining.
 *
 * A command such as `kv put team/password` then means the same on every member. gn_spaces_join and
 * gn_spaces_export_ticket complete synchronously, so the call structs that are passed to them can be on the stack.
 */
#include <sodium.h>
#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "node/access/messages.h"
#include "node/access/redeem.h"
#include "node/api/api.h"
#include "node/spaces/spaces.h"
#include "overlay/spaces/ticket.h"

static_assert(GN_KV_TICKET_NAME_MAX == GN_API_NAME_MAX, "a ticket must be able to hold every local name");

struct pending {
    struct gn_node *node;
    struct gn_api_call *call;
    const char *ticket; /* The ticket that is being joined. */
};

static void on_exported(struct gn_api_call *inner, enum gn_err err, const char *detail, const void *result)
{
    const struct pending *p = inner->asker;
    struct gn_kv_ticket ticket;
    char text[GN_KV_TICKET_MAX + 1U];
    if (err) {
        gn_api_fail(p->call, err, detail);
        return;
    }
    struct gn_api_ticket named = *(const struct gn_api_ticket *)result;
    err = gn_kv_ticket_parse(&ticket, named.text, strlen(named.text));
    GN_CHECK(err == GN_OK);
    const struct gn_slice name = gn_names_of(p->node->names, &ticket.space);
    if (name.len > 0 && !gn_spaces_is_default(p->node->spaces, &ticket.space))
        memcpy(ticket.name, name.data, name.len);
    gn_kv_ticket_print(text, &ticket);
    named.text = text;
    gn_api_done(p->call, &named);
    gn_kv_ticket_wipe(&ticket);
    sodium_memzero(text, sizeof text);
}

void gn_api_export_ticket(void *node, struct gn_api_call *call, const struct gn_api_space_export_request *req)
{
    struct pending p = {.node = node, .call = call};
    gn_spaces_export_ticket(p.node->spaces, &(struct gn_api_call){.finish = on_exported, .asker = &p}, req);
}

/* The name in a ticket must not redirect the writes that are meant for a space that had the name before. */
static bool was_name_of_another_space(const struct gn_node *n, const struct gn_api_name *entry)
{
    struct gn_api_name former;
    return gn_names_find_former(n->names, &former, entry->name) && !gn_id_eq(&former.id, &entry->id);
}

static void on_joined(struct gn_api_call *inner, enum gn_err err, const char *detail, const void *result)
{
    const struct pending *p = inner->asker;
    struct gn_kv_ticket ticket;
    if (err) {
        gn_api_fail(p->call, err, detail);
        return;
    }
    if (gn_kv_ticket_parse(&ticket, p->ticket, strlen(p->ticket)) == GN_OK && ticket.name[0]) {
        const struct gn_api_name entry = {
            .name = gn_slice_str(ticket.name), .kind = GN_API_NAME_SPACE, .id = ticket.space};
        /* The join has succeeded even if the name is taken. The response shows whether the space has a name. */
        if (gn_names_of(p->node->names, &entry.id).len == 0 && !was_name_of_another_space(p->node, &entry))
            (void)!gn_names_adopt(p->node->names, &entry);
    }
    gn_kv_ticket_wipe(&ticket);
    gn_api_done(p->call, result);
}

static void join_space(struct gn_node *n, struct gn_api_call *call, const char *ticket, const char *const *texts,
                       size_t len)
{
    struct pending p = {.node = n, .call = call, .ticket = ticket};
    (void)texts;
    (void)len;
    gn_spaces_join(n->spaces, &(struct gn_api_call){.finish = on_joined, .asker = &p},
                   &(struct gn_api_space_join){.ticket = ticket});
}

void gn_api_join_unnamed(struct gn_node *n, struct gn_api_call *call, const char *ticket)
{
    const struct gn_api_join join = {.scheme = GN_INVITATION_SPACE_SCHEME, .run = join_space};
    if (!gn_api_redeem(n, call, ticket, &join))
        join_space(n, call, ticket, NULL, 0);
}
