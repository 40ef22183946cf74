/* node/folders/state.h - the states of a synced folder. */
#ifndef GN_NODE_FOLDERS_STATE_H
#define GN_NODE_FOLDERS_STATE_H

#include <stdbool.h>
#include <stddef.h>

/* The numbers are sent to other members (docs/protocol/files.md, "Folder states"). */
enum gn_folders_state {
    GN_FOLDERS_SYNCED = 0,
    GN_FOLDERS_SCANNING = 1,
    GN_FOLDERS_SYNCING = 2,
    GN_FOLDERS_ALONE = 3,
    GN_FOLDERS_HELD = 4,
    GN_FOLDERS_BLOCKED = 5,
    GN_FOLDERS_PAUSED = 6,
    GN_FOLDERS_MISSING = 7,
    GN_FOLDERS_STATES = 8
};

static inline const char *gn_folders_state_name(enum gn_folders_state state)
{
    static const char *const names[GN_FOLDERS_STATES] = {"synced", "scanning", "syncing", "alone",
                                                         "held",   "blocked",  "paused",  "missing"};
    return names[state];
}

/* The main reason for the state GN_FOLDERS_BLOCKED. The numbers are sent to other members. */
enum gn_folders_cause {
    GN_FOLDERS_CAUSE_UNKNOWN = 0,
    GN_FOLDERS_CAUSE_DISK_FULL = 1,
    GN_FOLDERS_CAUSE_LOCAL_CHANGES = 2,
    GN_FOLDERS_CAUSE_UNAVAILABLE = 3,
    GN_FOLDERS_CAUSE_BUSY = 4,
    GN_FOLDERS_CAUSE_PATHS = 5,
    GN_FOLDERS_CAUSE_PARTIAL = 6, /* This cause and the next qualify GN_FOLDERS_SYNCED instead. */
    GN_FOLDERS_CAUSE_LOCAL_RULES = 7,
    GN_FOLDERS_CAUSES = 8
};

/* Returns true for a state that usually lasts until a user acts. */
static inline bool gn_folders_state_is_stuck(enum gn_folders_state state)
{
    return state >= GN_FOLDERS_HELD;
}

/* Returns a clause that explains why another member is stuck or lacks files, or NULL. */
static inline const char *gn_folders_state_reason(enum gn_folders_state state, enum gn_folders_cause cause)
{
    static const char *const causes[GN_FOLDERS_CAUSES] = {
        "the folder is blocked there",           "its disk is full",
        "it is read-only and has local changes", "it cannot get the content of some files",
        "a file is still being written there",   "some paths cannot be read or written there",
        "it keeps only selected paths",          "it has its own ignore rules, so it may lack files"};
    return state == GN_FOLDERS_HELD                                           ? "deletions wait for confirmation there"
           : state == GN_FOLDERS_PAUSED                                       ? "the folder is paused there"
           : state == GN_FOLDERS_MISSING                                      ? "its directory is missing"
           : state == GN_FOLDERS_BLOCKED || cause >= GN_FOLDERS_CAUSE_PARTIAL ? causes[cause]
                                                                              : NULL;
}

#endif
