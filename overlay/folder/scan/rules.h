/* overlay/folder/scan/rules.h - keeps the ignore rules of a folder up to date with the files that contain them.
 *
 * The shared rules can have conflict copies. A path is ignored if any of these versions ignores it, unless the local
 * rules decide otherwise.
 */
#ifndef GN_OVERLAY_FOLDER_SCAN_RULES_H
#define GN_OVERLAY_FOLDER_SCAN_RULES_H

#include "overlay/folder/engine.h"
#include "overlay/folder/index/index.h"
#include "overlay/folder/index/tree.h"
#include "overlay/folder/scan/ignore.h"

#define GN_FOLDER_RULE_FILES_MAX 18U /* The shared rules, the local rules and 16 conflict copies. */

enum gn_folder_rules_state {
    GN_FOLDER_RULES_READY,
    GN_FOLDER_RULES_CHANGED,    /* New rules are in force, so the whole folder must be scanned. */
    GN_FOLDER_RULES_SETTLING,   /* A file is being edited, and may be incomplete. Nothing may be scanned yet. */
    GN_FOLDER_RULES_EXPECTED,   /* Another member's rules are not on the disk yet. Only they may be scanned and planned.
                                 */
    GN_FOLDER_RULES_UNREADABLE, /* Nothing may be scanned or planned. */
};

struct gn_folder_rule_file {
    char path[GN_FOLDER_NAME_MAX + 1U];
    struct gn_folder_ignore rules;
};

/* The place at which a file with rules is not text. */
struct gn_folder_undecodable {
    size_t file;   /* An index into `files`, whose path stays valid after the rules have been dropped. */
    unsigned line; /* 0 if every file is text. */
};

struct gn_folder_rules {
    struct gn_folder_index *index;
    struct gn_folder_tree *tree;
    struct gn_slice only;  /* See struct gn_folder_config. */
    uint64_t only_unknown; /* One bit for each selected path that does not exist. */
    enum gn_folder_rules_state state;
    const char *refusal; /* A static sentence that explains GN_FOLDER_RULES_UNREADABLE. */
    enum gn_err error;
    struct gn_folder_undecodable undecodable;
    char expected[GN_FOLDER_NAME_MAX + 1U]; /* The file that causes GN_FOLDER_RULES_EXPECTED. */
    bool expected_exists;                   /* The disk has another version of that file. */
    bool expected_failed;                   /* The last attempt to install that file has failed. */
    uint64_t candidate_hash; /* Hash of changed rules, which take effect if they are unchanged at `settled_at`. */
    gn_time_us settled_at;
    /* The names of the conflict copies that the root had at the start. After a crash, the index may lack them. The
     * engine clears `has_listed` whenever it recovers. */
    struct gn_buffer listed;
    bool has_listed;
    struct gn_folder_rule_file files[GN_FOLDER_RULE_FILES_MAX]; /* The rules in force. */
    size_t files_len, notices;
    uint64_t parsed_hash;
    char kept_dir[GN_FOLDER_PATH_MAX + 1U]; /* A directory that is not ignored. Most queries are about its entries. */
};

void gn_folder_rules_fini(struct gn_folder_rules *r);
/* Reads all files, and sets `state`. */
void gn_folder_rules_update(struct gn_folder_rules *r);
/* Returns true if the path or one of its parents is ignored, or if the path is not selected. The shared rules
 * themselves are never ignored. */
bool gn_folder_rules_ignore(struct gn_folder_rules *r, const char *path, enum gn_folder_kind kind);
/* Returns true if only the selection excludes the path. The caller has already checked the path's parents. */
bool gn_folder_rules_is_unselected(const struct gn_folder_rules *r, const char *path, enum gn_folder_kind kind);
/* Returns true if the rules of this machine have a pattern. */
bool gn_folder_rules_has_local(const struct gn_folder_rules *r);
/* Returns true if moving a directory to or from `dir` may change which of its files are ignored. */
bool gn_folder_rules_depend_on(const struct gn_folder_rules *r, const char *dir);
/* Reports at most `max` of the `notices` about the rules, and returns their number. `fn` may be NULL. */
size_t gn_folder_rules_list_notices(const struct gn_folder_rules *r, size_t max, gn_folder_problem_fn fn, void *data);

#endif
