/* node/files/fetch/leftovers.c - a set of content ids whose state files may exist. */
#include "node/files/fetch/leftovers.h"

#include "storage/blob/os_blob_part.h"

static bool add_leftover_id(void *data, const struct gn_id *id)
{
    struct gn_files_leftover_ids *set = data;
    for (size_t i = 0; i < set->len; i++) {
        if (gn_id_eq(&set->ids[i], id))
            return true;
    }
    if (set->len == GN_FILES_LEFTOVERS_MAX)
        return false;
    set->ids[set->len++] = *id;
    return true;
}

static void run_scan_leftovers(struct gn_job *w)
{
    struct gn_files_leftovers *l = GN_CONTAINER_OF(w, struct gn_files_leftovers, work);
    (void)!gn_blob_dir_list(l->env->dir, ".state", add_leftover_id, &l->found); /* The next start scans again. */
}

static void on_leftovers_scanned(struct gn_job *w)
{
    struct gn_files_leftovers *l = GN_CONTAINER_OF(w, struct gn_files_leftovers, work);
    for (size_t i = 0; i < l->found.len; i++)
        gn_files_leftovers_add(l, &l->found.ids[i]);
}

void gn_files_leftovers_scan(struct gn_files_leftovers *l)
{
    gn_job_start(&l->work, l->env->group, GN_JOB_HEAVY, run_scan_leftovers, on_leftovers_scanned);
}

void gn_files_leftovers_add(struct gn_files_leftovers *l, const struct gn_id *id)
{
    (void)add_leftover_id(&l->known, id);
}

bool gn_files_leftovers_next(struct gn_files_leftovers *l, struct gn_blob_state *out, size_t *cursor)
{
    while (*cursor < l->known.len) {
        const enum gn_err err = gn_blob_part_find(out, l->env->dir, &l->known.ids[(*cursor)++]);
        if (!err)
            return true;
        if (err == GN_E_NOT_FOUND)
            l->known.ids[--*cursor] = l->known.ids[--l->known.len];
    }
    return false;
}
