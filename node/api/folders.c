/* node/api/folders.c - connects node/folders/folders.h to the control API, the metrics and `ghostnet doctor`. */
#include "node/api/folders.h"

#include "node/folders/folders.h"

#define CHECKS_MAX 4U /* Maximum number of folders that `doctor` names. */

void *gn_api_folders_of(void *node)
{
    return ((struct gn_node *)node)->folders;
}

static void list_folders(void *folders, struct gn_api_call *call)
{
    gn_folders_list(folders, call);
}

static void folder_add(void *folders, struct gn_api_call *call, const struct gn_api_folder_add *req)
{
    gn_folders_add(folders, call, req);
}

static void folder_status(void *folders, struct gn_api_call *call, const struct gn_id *id)
{
    gn_folders_status(folders, call, id);
}

static void folder_control(void *folders, struct gn_api_call *call, const struct gn_api_folder_control *req)
{
    gn_folders_control(folders, call, req);
}

static void folder_restore(void *folders, struct gn_api_call *call, const struct gn_api_folder_restore *req)
{
    gn_folders_restore(folders, call, req);
}

static void folder_revert(void *folders, struct gn_api_call *call, const struct gn_api_folder_restore *req)
{
    gn_folders_revert(folders, call, req);
}

static void folder_set(void *folders, struct gn_api_call *call, const struct gn_api_folder_set *req)
{
    gn_folders_set(folders, call, req);
}

static void folder_trash(void *folders, struct gn_api_call *call, const struct gn_api_folder_filter *req)
{
    gn_folders_trash(folders, call, req);
}

static void folder_empty_trash(void *folders, struct gn_api_call *call, const struct gn_api_folder_filter *req)
{
    gn_folders_empty_trash(folders, call, req);
}

static void folder_conflicts(void *folders, struct gn_api_call *call, const struct gn_id *id)
{
    gn_folders_conflicts(folders, call, id);
}

static void folder_resolve(void *folders, struct gn_api_call *call, const struct gn_api_folder_resolve *req)
{
    gn_folders_resolve(folders, call, req);
}

static void folder_invite(void *folders, struct gn_api_call *call, const struct gn_api_folder_invite *req)
{
    gn_folders_invite(folders, call, req);
}

static void folder_writers(void *folders, struct gn_api_call *call, const struct gn_id *id)
{
    gn_folders_writers(folders, call, id);
}

static void folder_revoke(void *folders, struct gn_api_call *call, const struct gn_api_folder_revoke *req)
{
    gn_folders_revoke(folders, call, req);
}

static void folder_leave(void *folders, struct gn_api_call *call, const struct gn_id *id)
{
    gn_folders_leave(folders, call, id);
}

const struct gn_api_ops gn_api_folders_ops = {
    .folders = list_folders,
    .folder_add = folder_add,
    .folder_status = folder_status,
    .folder_control = folder_control,
    .folder_restore = folder_restore,
    .folder_revert = folder_revert,
    .folder_set = folder_set,
    .folder_trash = folder_trash,
    .folder_empty_trash = folder_empty_trash,
    .folder_conflicts = folder_conflicts,
    .folder_resolve = folder_resolve,
    .folder_invite = folder_invite,
    .folder_writers = folder_writers,
    .folder_revoke = folder_revoke,
    .folder_leave = folder_leave,
};

struct totals {
    size_t in_state[GN_FOLDERS_STATES];
    uint64_t received, sent, conflicts, damaged;
};

static void count_folder(void *data, const struct gn_api_folder *folder, enum gn_folders_state state)
{
    struct totals *t = data;
    t->in_state[state]++;
    t->received += folder->received_bytes;
    t->sent += folder->sent_bytes;
    t->conflicts += folder->conflicts;
    t->damaged += folder->damaged;
}

void gn_api_folders_emit(struct gn_node *n, gn_api_metric_fn emit, void *data)
{
    struct totals totals = {0};
    gn_folders_visit(n->folders, count_folder, &totals);
    for (unsigned state = 0; state < GN_FOLDERS_STATES; state++)
        emit(data, &(struct gn_api_metric){.name = "ghostnet_folders",
                                           .help = "Synced folders in each state.",
                                           .type = GN_API_GAUGE,
                                           .label = "state",
                                           .label_value = gn_folders_state_name((enum gn_folders_state)state),
                                           .value = (double)totals.in_state[state]});
    emit(data, &(struct gn_api_metric){.name = "ghostnet_folder_conflicts",
                                       .help = "Conflict copies in synced folders.",
                                       .type = GN_API_GAUGE,
                                       .value = (double)totals.conflicts});
    emit(data, &(struct gn_api_metric){.name = "ghostnet_folder_damaged_files",
                                       .help = "Damaged files in synced folders that are not repaired yet.",
                                       .type = GN_API_GAUGE,
                                       .value = (double)totals.damaged});
    for (unsigned out = 0; out <= 1; out++)
        emit(data, &(struct gn_api_metric){.name = "ghostnet_folder_bytes_total",
                                           .help = "Content of synced folders that was received or sent.",
                                           .type = GN_API_COUNTER,
                                           .label = "direction",
                                           .label_value = out ? "out" : "in",
                                           .value = (double)(out ? totals.sent : totals.received)});
}

struct checking {
    struct gn_machine_report *report;
    size_t folders, reported;
};

/* The text omits the folder's path, because read-only tokens may read the report. */
static void check_folder(void *data, const struct gn_api_folder *folder, enum gn_folders_state state)
{
    struct checking *c = data;
    char id[GN_ID_TEXT_LEN + 1];
    const bool fails = state == GN_FOLDERS_HELD || state == GN_FOLDERS_BLOCKED || state == GN_FOLDERS_MISSING;
    const bool warns = state == GN_FOLDERS_PAUSED || (state == GN_FOLDERS_ALONE && folder->members_len > 0);
    c->folders++;
    gn_id_print(id, &folder->id);
    if (!fails && !warns && folder->conflicts > 0 && c->reported++ < CHECKS_MAX)
        gn_machine_say(c->report, "folders", "warn", "run 'ghostnet folder conflicts' with this id",
                       "the synced folder %.8s has conflict copies", id);
    if (!(fails || warns) || c->reported++ >= CHECKS_MAX)
        return;
    if (gn_id_is_zero(&folder->blocked_by))
        gn_machine_say(c->report, "folders", fails ? "fail" : "warn", "run 'ghostnet folder status' with this id",
                       "the synced folder %.8s is %s", id, folder->state);
    else
        gn_machine_say(c->report, "folders", "warn", "run 'ghostnet folder status' with this id on that member",
                       "the synced folder %.8s is blocked: %s", id, folder->detail);
}

void gn_api_folders_check(struct gn_node *n, struct gn_machine_report *r)
{
    struct checking c = {.report = r};
    gn_folders_visit(n->folders, check_folder, &c);
    if (c.folders > 0 && c.reported == 0)
        gn_machine_say(r, "folders", "ok", NULL, "%zu synced folder%s, no problem", c.folders,
                       c.folders == 1 ? "" : "s");
}
