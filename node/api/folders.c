/* node/api/folders.c - connects node/folders/folders.h to the control API and the metrics. */
#include "node/api/folders.h"

#include "node/folders/folders.h"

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
