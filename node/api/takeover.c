/* node/api/takeover.c - replaces a folder whose owner is lost, and offers the new folder to the former members. */
#include <stdio.h>
#include <stdlib.h>

#include "node/api/roots.h"
#include "node/folders/folders.h"
#include "node/spaces/members/members.h"
#include "node/spaces/rekey/rekey.h"
#include "node/spaces/spaces.h"
#include "node/state.h"
#include "rpc/api/access.h"

extern const struct gn_api_ops gn_api_offers_ops;

/* The call that delivers one offer, and the texts of its result. */
struct recipient {
    struct gn_api_call call;
    char name[GN_API_NAME_MAX + 1U], error[GN_API_DETAIL_MAX];
};

/* A takeover cannot be cancelled, because the members need their offers once the old folder is gone. */
struct takeover {
    struct gn_node *node;
    struct gn_api_call *call, replacing;
    struct gn_id folder; /* The old folder, and then the new folder. */
    char path[PATH_MAX];
    uint64_t cancelled_removals;
    size_t pending;                       /* The unfinished calls, including `replacing`. */
    struct gn_api_takeover_offer *offers; /* One for each recipient. */
    size_t len;
    struct recipient recipients[];
};

static void free_takeover(struct takeover *t)
{
    free(t->offers);
    free(t);
}

static void release_takeover(struct takeover *t)
{
    if (--t->pending > 0)
        return;
    gn_api_done(t->call, &(struct gn_api_takeover){.id = t->folder,
                                                   .path = t->path,
                                                   .keeps_history = true,
                                                   .cancelled_removals = t->cancelled_removals,
                                                   .offers = t->offers,
                                                   .offers_len = t->len});
    free_takeover(t);
}

static void on_takeover_offered(struct gn_api_call *call, enum gn_err err, const char *detail, const void *result)
{
    struct recipient *r = GN_CONTAINER_OF(call, struct recipient, call);
    struct takeover *t = call->asker;
    (void)result;
    t->offers[r - t->recipients].waits = err == GN_E_UNREACHABLE;
    if (err)
        (void)snprintf(r->error, sizeof r->error, "%s", detail ? detail : gn_err_text(err));
    release_takeover(t);
}

static void offer_new_folder(struct takeover *t, struct recipient *r, const struct gn_api_takeover_offer *offer)
{
    char id[GN_ID_TEXT_LEN + 1];
    gn_id_print(id, &offer->device);
    if (!*r->name) {
        (void)snprintf(r->error, sizeof r->error,
                       "cannot offer the folder to %.8s, which is not paired with this device", id);
        return;
    }
    t->pending++;
    r->call = (struct gn_api_call){.finish = on_takeover_offered, .asker = t};
    gn_api_offers_ops.offer_send(
        t->node, &r->call,
        &(struct gn_api_offer_send){.folder = t->folder, .device = gn_slice_str(id), .write = offer->write});
}

static void on_folder_replaced(struct gn_api_call *call, enum gn_err err, const char *detail, const void *result)
{
    struct takeover *t = GN_CONTAINER_OF(call, struct takeover, replacing);
    const struct gn_api_folder *folder = result;
    if (err) {
        gn_api_fail(t->call, err, detail);
        free_takeover(t);
        return;
    }
    t->folder = folder->id;
    t->cancelled_removals = folder->cancelled_removals;
    (void)snprintf(t->path, sizeof t->path, "%s", folder->path);
    for (size_t i = 0; i < t->len; i++)
        offer_new_folder(t, &t->recipients[i], &t->offers[i]);
    release_takeover(t);
}

/* The lost owner and the devices that were locked out get no offer. The other members keep their permissions. */
static void add_recipient(struct takeover *t, const struct gn_id *folder, const struct gn_member *m)
{
    const struct gn_node *n = t->node;
    if (m->candidate || (m->flags & (GN_ROSTER_OWNER | GN_ROSTER_REMOVED | GN_ROSTER_FORGOTTEN)) ||
        gn_id_eq(&m->writer, folder) || gn_names_is_removed(n->names, &m->id) ||
        gn_rekeying_refuses(gn_spaces_rekeying(n->spaces, folder), &m->id))
        return;
    struct recipient *r = &t->recipients[t->len];
    const struct gn_slice name = gn_names_of(n->names, &m->id);
    if (name.len > 0)
        (void)snprintf(r->name, sizeof r->name, "%.*s", (int)name.len, (const char *)name.data);
    t->offers[t->len++] = (struct gn_api_takeover_offer){
        .device = m->id, .name = r->name, .write = gn_folders_is_writer(n->folders, folder, &m->id), .error = r->error};
}

static void copy_folder_path(void *takeover, const struct gn_api_folder *folder, enum gn_folders_state state)
{
    struct takeover *t = takeover;
    (void)state;
    if (gn_id_eq(&folder->id, &t->folder))
        (void)snprintf(t->path, sizeof t->path, "%s", folder->path);
}

static void take_over_folder(void *node, struct gn_api_call *call, const struct gn_api_folder_takeover *req)
{
    struct gn_node *n = node;
    char why[GN_API_DETAIL_MAX];
    struct gn_spaces_parts parts = {.members = NULL};
    if (n->closing) {
        gn_api_fail(call, GN_E_CLOSED, "the node is stopping");
        return;
    }
    const size_t known = gn_spaces_parts(n->spaces, &req->folder, &parts) ? gn_members_known_len(parts.members) : 0;
    struct takeover *t = calloc(1, sizeof *t + known * sizeof *t->recipients);
    if (!t || !(t->offers = calloc(known + 1U, sizeof *t->offers))) {
        free(t);
        gn_api_fail(call, GN_E_NO_MEMORY, NULL);
        return;
    }
    t->folder = req->folder;
    gn_folders_visit(n->folders, copy_folder_path, t);
    const enum gn_err err = req->is_on_tcp && *t->path ? gn_api_check_path(n, why, t->path, true) : GN_OK;
    if (err) {
        free_takeover(t);
        gn_api_fail(call, err, why);
        return;
    }
    t->node = n;
    t->call = call;
    t->replacing.finish = on_folder_replaced;
    t->pending = 1;
    for (size_t i = 0; i < known; i++)
        add_recipient(t, &req->folder, gn_members_record_at(parts.members, i));
    gn_folders_take_over(n->folders, &t->replacing, req);
}

const struct gn_api_ops gn_api_takeover_ops = {.folder_takeover = take_over_folder};
