/* node/files/fetch/target.c - chooses the kind, the name and the path of a download. */
#include "node/files/fetch/target.h"

#include <stdio.h>
#include <string.h>

#include "base/path.h"
#include "node/files/fetch/os_part.h"
#include "overlay/files/manifest.h"

/* Returns true for "DIR/" and "DIR/.", which mean that the content is placed inside DIR under its own name. */
static bool is_for_inside(const char *path)
{
    size_t len = strlen(path);
    return len == 0 || path[len - 1U] == '/' || (len >= 2U && strcmp(path + len - 2U, "/.") == 0);
}

void gn_files_target_name(struct gn_file_link *link, const char *path)
{
    const char *slash = path ? strrchr(path, '/') : NULL;
    char id[GN_ID_TEXT_LEN + 1U];
    if (link->name[0])
        return;
    if (slash && !is_for_inside(path)) {
        gn_name_sanitize(link->name, gn_slice_str(slash + 1));
        return;
    }
    gn_id_print(id, &link->root);
    (void)snprintf(link->name, sizeof link->name, "ghost-%.16s", id);
}

static bool has_hidden_name(const struct gn_file_link *link)
{
    return link->file_name[0] == '.' || link->name[0] == '.';
}

static void unhide_name(struct gn_file_link *link, bool is_in_home)
{
    const bool is_reserved = gn_path_is_part(link->file_name) || gn_path_is_part(link->name);
    if (has_hidden_name(link) && (link->folder || is_reserved || is_in_home)) {
        gn_path_unhide(link->file_name);
        gn_path_unhide(link->name);
    }
}

void gn_files_target_unhide(struct gn_file_link *link, const char *folder)
{
    unhide_name(link, has_hidden_name(link) && gn_os_part_is_home(folder));
}

void gn_files_target_inspect(struct gn_files_target_facts *facts, const struct gn_file_link *link, const char *path)
{
    /* The user database may be slow, so it is read only if the name is hidden or may become hidden. */
    const bool may_be_hidden = has_hidden_name(link) || (!link->name[0] && strstr(path, "/."));
    facts->path_is_folder = gn_os_part_is_folder(path);
    facts->path_is_home = may_be_hidden && gn_os_part_is_home(path);
}

static enum gn_err join_target(char out[GN_BLOB_PATH_MAX + 1U], struct gn_file_link *link, const char *path,
                               const struct gn_files_target_facts *facts)
{
    size_t len = strlen(path);
    bool inside = is_for_inside(path) || (!link->folder && facts->path_is_folder);
    if (len >= 2U && strcmp(path + len - 2U, "/.") == 0)
        len--;
    while (len > 0 && path[len - 1U] == '/')
        len--;
    const char *name = link->file_name[0] ? link->file_name : link->name;
    if (inside)
        unhide_name(link, facts->path_is_home);
    const int n =
        snprintf(out, GN_BLOB_PATH_MAX + 1U, "%.*s%s%s", (int)len, path, inside ? "/" : "", inside ? name : "");
    return n < 0 || (size_t)n > GN_BLOB_PATH_MAX || out[0] != '/' ? GN_E_INVALID : GN_OK;
}

enum gn_err gn_files_target_choose(char out[GN_BLOB_PATH_MAX + 1U], struct gn_file_link *link, const char *path)
{
    struct gn_files_target_facts facts = {.event = GN_FILES_TARGET_REQUESTED};
    gn_files_target_inspect(&facts, link, path);
    return join_target(out, link, path, &facts);
}

bool gn_files_target_shows_file(const struct gn_file_link *link)
{
    return link->name[0] && !link->folder;
}

/* ---- the decision of a transfer ---- */

/* Keeps the target of an earlier transfer. If that transfer expected a file and has not started to write a folder, a
 * hidden name from the link is replaced as in join_target. */
static enum gn_err restore_target(struct gn_files_target_decision *out, const struct gn_files_placement *p,
                                  const struct gn_file_link *link, bool is_started)
{
    if (p->path[0] != '/' || (size_t)snprintf(out->target, sizeof out->target, "%s", p->path) > GN_BLOB_PATH_MAX)
        return GN_E_INVALID;
    char *name = strrchr(out->target, '/') + 1;
    out->is_unhidden = name[0] == '.' && !p->keeps_name && link->folder && p->shows_file && !is_started &&
                       strcmp(name, link->file_name[0] ? link->file_name : link->name) == 0;
    if (out->is_unhidden)
        gn_path_unhide(name);
    return GN_OK;
}

/* The rules for merging depend on the link as it was given, so they are recorded before its labels are corrected. */
static void read_labels(struct gn_files_placement *p, struct gn_file_link *link,
                        const struct gn_files_target_facts *facts)
{
    p->lacks_kind = !link->folder;
    p->shows_file = gn_files_target_shows_file(link) && !p->selects;
    if (facts->is_known_file || facts->is_known_folder)
        link->folder = facts->is_known_folder;
    if (p->selects || p->lists) {
        p->link_is_file = !link->folder;
        link->folder = true;
    }
    gn_files_target_name(link, p->path);
}

/* The link's `kind` is only a hint, and the content's length can rule out a manifest. If the content may be a manifest
 * and a folder exists at the target, an earlier fetch has probably created that folder. */
static bool seems_other_kind(const struct gn_files_placement *p, const struct gn_file_link *link,
                             const struct gn_files_target_facts *facts)
{
    const bool may_be_manifest = facts->length >= GN_MANIFEST_BEGIN && facts->length <= GN_MANIFEST_BYTES_MAX;
    const bool size_fits_file = link->has_size && link->size == facts->length;
    if (p->is_kind_known)
        return false;
    if (link->folder)
        return !may_be_manifest || (p->link_is_file && size_fits_file);
    return may_be_manifest && !size_fits_file && facts->target_is_folder;
}

enum gn_err gn_files_target_decide(struct gn_files_target_decision *out, struct gn_files_placement *p,
                                   struct gn_file_link *link, const struct gn_files_target_facts *facts)
{
    const bool is_first = facts->event == GN_FILES_TARGET_REQUESTED;
    *out = (struct gn_files_target_decision){.is_new = false};
    p->is_kind_known |= facts->event == GN_FILES_TARGET_OTHER_KIND;
    if (is_first)
        read_labels(p, link, facts);
    else if (facts->event == GN_FILES_TARGET_MEASURED && !seems_other_kind(p, link, facts))
        return GN_OK;
    else if (p->selects || p->lists)
        return GN_E_UNSUPPORTED;
    else
        link->folder = !link->folder;
    out->is_new = true;
    if (!p->path)
        return GN_OK;
    return p->is_chosen ? restore_target(out, p, link, is_first && facts->path_is_started)
                        : join_target(out->target, link, p->path, facts);
}
