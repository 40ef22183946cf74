/* node/api/ticket_names.c - adds a space's local name to its tickets, and adopts that name when joining.
 *
 * A command such as `kv put team/password` then means the same on every member. gn_spaces_join, gn_spaces_export_ticket
 * and the listing of own keys complete synchronously, so the call structs that are passed to them can be on the stack.
 */
#include <sodium.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "base/check.h"
#include "node/access/messages.h"
#include "node/access/redeem.h"
#include "node/api/api.h"
#include "node/spaces/replica/store.h"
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

struct prefix_search {
    struct gn_slice name;
    bool found;
};

static void on_own_keys(struct gn_api_call *inner, enum gn_err err, const char *detail, const void *result)
{
    struct prefix_search *search = inner->asker;
    const struct gn_api_kv_entries *keys = result;
    const struct gn_slice name = search->name;
    (void)detail;
    search->found = err != GN_OK;
    for (size_t i = 0; !search->found && i < keys->len; i++) {
        const struct gn_slice key = keys->items[i].key;
        search->found = key.len > name.len && key.data[name.len] == '/' &&
                        strncasecmp((const char *)key.data, (const char *)name.data, name.len) == 0;
    }
}

static bool on_first_row(void *found, const struct gn_space_entry *row)
{
    (void)row;
    *(bool *)found = true;
    return false;
}

/* Returns true if a key or a deletion starts with `prefix`, and also after an error. */
static bool may_have_prefix(struct gn_replica *replica, struct gn_slice prefix)
{
    bool found = false;
    return gn_replica_list(replica, prefix, gn_slice_str(""), on_first_row, &found) != GN_OK || found;
}

static bool is_capital(uint8_t c)
{
    return c >= 'A' && c <= 'Z';
}

static uint8_t to_capital(uint8_t c)
{
    return c >= 'a' && c <= 'z' ? (uint8_t)(c - ('a' - 'A')) : c;
}

/* Returns true if a key of the default space starts with `name` and a slash. Names ignore case, and the space can have
 * millions of keys, so the search extends only those spellings of the name with which some key starts. */
static bool starts_default_key(struct gn_node *n, struct gn_slice name)
{
    const struct gn_id space = gn_spaces_default(n->spaces);
    struct gn_spaces_parts parts;
    uint8_t prefix[GN_API_NAME_MAX + 1U];
    GN_CHECK(name.len > 0 && name.len <= GN_API_NAME_MAX);
    if (!gn_spaces_parts(n->spaces, &space, &parts))
        return false;
    prefix[0] = to_capital(name.data[0]);
    for (size_t len = 1; len > 0;) {
        if (may_have_prefix(parts.replica, gn_slice_of(prefix, len))) {
            if (len > name.len)
                return true;
            prefix[len] = len < name.len ? to_capital(name.data[len]) : '/';
            len++;
            continue;
        }
        while (len > 0 && !is_capital(prefix[len - 1U])) /* Go back to the last letter that has an untried spelling. */
            len--;
        if (len > 0)
            prefix[len - 1U] += 'a' - 'A';
    }
    return false;
}

/* Returns true if the user may mean something else by the name. A name that a stranger chose must not redirect the
 * writes that are meant for the default space, for the node's own keys, or for a space that had the name before. */
static bool has_other_meaning(struct gn_node *n, const struct gn_api_name *entry)
{
    struct gn_api_name former;
    struct prefix_search search = {.name = entry->name, .found = true};
    if (gn_names_find_former(n->names, &former, entry->name) && !gn_id_eq(&former.id, &entry->id))
        return true;
    gn_api_kv_list_own(n, &(struct gn_api_call){.finish = on_own_keys, .asker = &search},
                       &(struct gn_api_kv_list_request){.limit = SIZE_MAX}, false);
    return search.found || starts_default_key(n, entry->name);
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
        if (gn_names_of(p->node->names, &entry.id).len == 0 && !has_other_meaning(p->node, &entry))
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
