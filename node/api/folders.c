/* node/api/folders.c - connects node/folders/folders.h to the control API, the metrics and `ghostnet doctor`. */
#include "node/api/folders.h"

#include "node/folders/folders.h"

#define CHECKS_MAX 4U /* Maximum number of folders that `doctor` names. */

void *gn_api_folders_of(void *node)
{
    return ((struct gn_node *)node)->folders;
}

const struct gn_api_ops gn_api_folders_ops = {
    .folders = gn_folders_list,
    .folder_status = gn_folders_status,
    .folder_control = gn_folders_control,
    .folder_restore = gn_folders_restore,
    .folder_revert = gn_folders_revert,
    .folder_set = gn_folders_set,
    .folder_trash = gn_folders_trash,
    .folder_empty_trash = gn_folders_empty_trash,
    .folder_conflicts = gn_folders_conflicts,
    .folder_compare = gn_folders_compare,
    .folder_resolve = gn_folders_resolve,
    .folder_invite = gn_folders_invite,
    .folder_writers = gn_folders_writers,
    .folder_revoke = gn_folders_revoke,
    .folder_leave = gn_folders_leave,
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
