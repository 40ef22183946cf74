/* overlay/folder/rules.h - keeps the ignore rules of a folder up to date with the two files that contain them. */
#ifndef GN_OVERLAY_FOLDER_RULES_H
#define GN_OVERLAY_FOLDER_RULES_H

#include "overlay/folder/index.h"
#include "overlay/folder/tree.h"

enum gn_folder_rules_state {
    GN_FOLDER_RULES_READY,
    GN_FOLDER_RULES_CHANGED,    /* New rules are in force, so the whole folder must be scanned. */
    GN_FOLDER_RULES_SETTLING,   /* A file is being edited, and may be incomplete. Nothing may be scanned yet. */
    GN_FOLDER_RULES_EXPECTED,   /* Another member's rules are not on the disk yet. Only they may be planned. */
    GN_FOLDER_RULES_UNREADABLE, /* Nothing may be scanned or planned. */
};

struct gn_folder_rules {
    struct gn_folder_index *index;
    struct gn_folder_tree *tree;
    struct gn_buffer text; /* The shared rules, followed by the local rules, which therefore take precedence. */
    enum gn_folder_rules_state state;
    enum gn_err error;
    uint64_t candidate_hash; /* Hash of changed rules, which take effect if they are unchanged at `settled_at`. */
    gn_time_us settled_at;
};

void gn_folder_rules_fini(struct gn_folder_rules *r);
/* Reads both files, and sets `state`. */
void gn_folder_rules_update(struct gn_folder_rules *r);
/* Returns true if the path or one of its parents is ignored. The shared rules themselves are never ignored. */
bool gn_folder_rules_ignore(const struct gn_folder_rules *r, const char *path, enum gn_folder_kind kind);
/* Returns true if some line has a slash before its end, so that moving a directory may change which files are ignored.
 */
bool gn_folder_rules_depend_on_parents(const struct gn_folder_rules *r);

#endif
