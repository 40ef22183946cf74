/* node/folders/state.h - the states of a synced folder. */
#ifndef GN_NODE_FOLDERS_STATE_H
#define GN_NODE_FOLDERS_STATE_H

/* The numbers are sent to other members (docs/reference/protocol.md, "Folder states"). */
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

#endif
