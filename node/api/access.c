/* node/api/access.c - the operation that lists the devices with their permissions. */
#include <stdlib.h>
#include <string.h>

#include "node/access/permissions.h"
#include "node/access/removal.h"
#include "node/api/api.h"
#include "node/folders/folders.h"
#include "node/spaces/members/members.h"
#include "node/spaces/spaces.h"

static int compare_permissions(const void *left, const void *right)
{
    const struct gn_api_permission *a = left, *b = right;
    int order = memcmp(&a->peer, &b->peer, sizeof a->peer);
    if (order == 0)
        order = (int)a->resource.kind - (int)b->resource.kind;
    if (order == 0)
        order = strcmp(a->resource.name, b->resource.name);
    return order ? order : memcmp(&a->resource.id, &b->resource.id, sizeof a->resource.id);
}

static int compare_device(const void *id, const void *device)
{
    return memcmp(id, &((const struct gn_api_device *)device)->id, sizeof(struct gn_id));
}

static const char *find_version(const struct gn_node *n, const struct gn_api_device *device)
{
    struct gn_spaces_parts parts;
    for (size_t i = 0; i < device->permissions_len; i++) {
        if (!gn_spaces_parts(n->spaces, &device->permissions[i].resource.id, &parts))
            continue;
        const struct gn_member *m = gn_members_record(parts.members, &device->id);
        if (m && *m->profile.version)
            return m->profile.version;
    }
    return NULL;
}

/* Lists the devices that have a permission, and then the other named or removed peers. Returns their number. */
static size_t list_devices(const struct gn_node *n, struct gn_api_device *out, struct gn_permissions *p)
{
    struct gn_api_name entry;
    size_t len = 0;
    if (p->granted_len > 0)
        qsort(p->granted, p->granted_len, sizeof *p->granted, compare_permissions);
    for (size_t i = 0; i < p->granted_len; i++) {
        const struct gn_id *peer = &p->granted[i].peer;
        if (len == 0 || !gn_id_eq(&out[len - 1U].id, peer))
            out[len++] =
                (struct gn_api_device){.id = *peer, .name = gn_names_of(n->names, peer), .permissions = &p->granted[i]};
        out[len - 1U].permissions_len++;
    }
    const size_t sorted = len;
    for (struct gn_slice rest = gn_names_entries(n->names); gn_names_next(&entry, &rest);)
        if (entry.kind == GN_API_NAME_PEER && !bsearch(&entry.id, out, sorted, sizeof *out, compare_device))
            out[len++] = (struct gn_api_device){.id = entry.id, .name = entry.name};
    for (struct gn_slice rest = gn_names_removed_entries(n->names); gn_names_next(&entry, &rest);)
        if (gn_names_of(n->names, &entry.id).len == 0 && !bsearch(&entry.id, out, sorted, sizeof *out, compare_device))
            out[len++] = (struct gn_api_device){.id = entry.id};
    for (size_t i = 0; i < len; i++) {
        out[i].label = gn_permissions_label(p, n, &out[i].id);
        out[i].version = find_version(n, &out[i]);
        out[i].is_removed = gn_names_is_removed(n->names, &out[i].id);
    }
    return len;
}

struct device_list {
    struct gn_api_device *items;
    size_t len;
};

static void mark_online(const struct device_list *devices, const struct gn_id *id)
{
    for (size_t i = 0; i < devices->len; i++)
        devices->items[i].is_online |= gn_id_eq(&devices->items[i].id, id);
}

static void mark_reached_members(void *devices, const struct gn_api_folder *folder, enum gn_folders_state state)
{
    (void)state;
    for (size_t i = 0; i < folder->members_len; i++)
        if (folder->members[i].reached)
            mark_online(devices, &folder->members[i].id);
}

/* A device is online if it has a connection, or has responded to the latest request of the DHT or of a folder. */
static void mark_online_devices(struct gn_node *n, struct device_list *devices)
{
    size_t len = 0;
    struct gn_api_peer *peers = gn_api_list_peers(n, &len);
    for (size_t i = 0; peers && i < len; i++)
        if (peers[i].connected || strcmp(peers[i].state, "good") == 0)
            mark_online(devices, &peers[i].contact.id);
    free(peers);
    gn_folders_visit(n->folders, mark_reached_members, devices);
}

static void list_access(void *node, struct gn_api_call *call)
{
    struct gn_permissions p;
    const enum gn_err err = gn_permissions_collect(&p, node);
    struct gn_api_device *devices =
        err ? NULL : calloc(p.granted_len + GN_NAMES_MAX + GN_NAMES_REMOVED_MAX, sizeof *devices);
    struct device_list list = {devices, devices ? list_devices(node, devices, &p) : 0};
    if (list.len > 0)
        mark_online_devices(node, &list);
    if (devices)
        gn_api_done(call, &(struct gn_api_access){.devices = devices,
                                                  .devices_len = list.len,
                                                  .open = p.open,
                                                  .open_len = p.open_len,
                                                  .tickets = p.tickets,
                                                  .tickets_len = p.tickets_len});
    else
        gn_api_fail(call, err ? err : GN_E_NO_MEMORY, NULL);
    free(devices);
    gn_permissions_fini(&p);
}

const struct gn_api_ops gn_api_access_ops = {
    .access = list_access, .access_remove = gn_api_access_remove, .access_readmit = gn_api_access_readmit};
