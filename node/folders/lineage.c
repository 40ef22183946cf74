/* node/folders/lineage.c - remembers which folder a takeover has replaced. */
#include "node/folders/lineage.h"

#include <string.h>

#include "node/spaces/replica/store.h"
#include "node/spaces/spaces.h"
#include "overlay/spaces/version.h"

#define LINEAGE_NOTE "lineage"
#define LINEAGE_FORMAT 1U

struct gn_api_folder_lineage gn_folders_lineage_load(struct gn_spaces *spaces, const struct gn_id *folder)
{
    struct gn_api_folder_lineage lineage = {0};
    struct gn_spaces_parts parts;
    struct gn_slice note;
    if (gn_spaces_parts(spaces, folder, &parts) && gn_replica_note(parts.replica, &note, LINEAGE_NOTE) == GN_OK &&
        note.len == 1U + sizeof lineage && note.data[0] == LINEAGE_FORMAT)
        memcpy(&lineage, note.data + 1, sizeof lineage);
    return lineage;
}

enum gn_err gn_folders_lineage_save(struct gn_spaces *spaces, const struct gn_id *folder,
                                    const struct gn_api_folder_lineage *lineage)
{
    uint8_t note[1U + sizeof *lineage] = {LINEAGE_FORMAT};
    struct gn_spaces_parts parts;
    memcpy(note + 1, lineage, sizeof *lineage);
    return gn_spaces_parts(spaces, folder, &parts)
               ? gn_replica_set_urgent_note(parts.replica, LINEAGE_NOTE, gn_slice_of(note, sizeof note))
               : GN_E_NOT_FOUND;
}

struct gn_id gn_folders_lineage_first(struct gn_spaces *spaces, const struct gn_id *folder)
{
    const struct gn_id first = gn_folders_lineage_load(spaces, folder).first;
    return gn_id_is_zero(&first) ? *folder : first;
}

bool gn_folders_lineage_explains_losses(struct gn_spaces *spaces, const struct gn_id *folder)
{
    const struct gn_id first = gn_folders_lineage_load(spaces, folder).first;
    struct gn_spaces_parts parts;
    if (gn_id_is_zero(&first) || !gn_spaces_parts(spaces, folder, &parts))
        return false;
    const struct gn_kv_writers *writers = gn_replica_writers(parts.replica);
    for (size_t i = 0; i < writers->len; i++)
        if (writers->items[i].until != GN_KV_VERSION_MAX)
            return false;
    return gn_replica_ticket(parts.replica)->epoch == 0;
}

bool gn_folders_lineage_replaces(struct gn_spaces *spaces, const struct gn_api_folder_lineage *lineage,
                                 const struct gn_id *folder)
{
    const struct gn_id first = gn_folders_lineage_first(spaces, folder);
    return gn_id_eq(&lineage->previous, folder) || gn_id_eq(&lineage->first, &first);
}
