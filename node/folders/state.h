/* node/folders/state.h - the states of a synced folder, and the pure functions that decide them. */
#ifndef GN_NODE_FOLDERS_STATE_H
#define GN_NODE_FOLDERS_STATE_H

#include <stddef.h>
#include <stdint.h>

#include "base/id.h"

#define GN_FOLDERS_CUT_OFF_REASON "it runs a release before 0.8.0, and must be upgraded"

struct gn_folder_status;
struct gn_probe_report;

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

/* Returns true for a state in which the member has work. */
static inline bool gn_folders_state_is_busy(enum gn_folders_state state)
{
    return state == GN_FOLDERS_SCANNING || state == GN_FOLDERS_SYNCING;
}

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

/* ---- This node ---- */

struct gn_folders_local_facts {
    const struct gn_folder_status *engine; /* NULL unless the engine is running. */
    bool is_restored;                      /* The folder has no database, and waits for the user to resume it. */
    bool is_paused;
    bool is_removed;                     /* A rekey has left this node out. */
    bool is_partial;                     /* This node keeps only selected paths. */
    bool is_dropping_files;              /* This node is deselecting paths or leaving. */
    bool has_unseen_input;               /* An event, a message, a batch or a sync is still pending. */
    enum gn_folders_cause problem_cause; /* Summarizes the paths that have problems. */
    const char *start_error, *publish_error, *receive_error; /* Each is NULL unless that operation has failed. */
};

/* The state of this node alone, in which GN_FOLDERS_SYNCED only means that the node is idle. */
struct gn_folders_local {
    enum gn_folders_state state;
    enum gn_folders_cause cause; /* The cause that is reported to the members. */
    bool is_settling;            /* The engine has no work, but has not seen all of its inputs yet. */
    const char *fault, *error;   /* A problem of the whole folder, and the error that caused it. Each may be NULL. */
};

/* Decides the state of this node. The result borrows the strings of `facts`. */
struct gn_folders_local gn_folders_state_local(const struct gn_folders_local_facts *facts);

/* ---- The other members ---- */

enum gn_folders_presence {
    GN_FOLDERS_MEMBER_IGNORED,     /* The peer is only a candidate, has left, or is departing with this node. */
    GN_FOLDERS_MEMBER_CUT_OFF,     /* The member is running, but this node does not sync with its release. */
    GN_FOLDERS_MEMBER_EXPECTED,    /* The member will report after it learns of a rekey, or later in a roll call. */
    GN_FOLDERS_MEMBER_UNREACHABLE, /* The last attempt to reach the member has failed. */
    GN_FOLDERS_MEMBER_UNCONFIRMED, /* The member seems reachable, but has not responded yet. */
    GN_FOLDERS_MEMBER_OUTDATED,    /* The member has responded, but the caller needs a newer report. */
    GN_FOLDERS_MEMBER_CURRENT,     /* The member's report is recent enough. */
};

struct gn_folders_member_facts {
    struct gn_id id;
    enum gn_folders_presence presence;
    const struct gn_probe_report *report; /* The last report. May be NULL unless the member is current. */
};

struct gn_probe_summary {
    size_t partial; /* Members that have last reported a selection or their own ignore rules. */
    size_t known, reached;
    size_t were_complete; /* Members that were complete at their last report, even if they are absent now. */
    size_t lacking;       /* Established members that have the same index, and cannot get some of its files. */
    size_t complete;      /* Members that are synced with the same index, and that keep all paths. */
    bool waiting; /* True if a member that is believed to be reachable has work, another index, or has not responded. */
    struct gn_id waiting_for;
    const char *stuck_reason; /* Why the reachable member `stuck` cannot sync, or NULL if no member is stuck. */
    struct gn_id stuck;
};

/* Adds a member to `summary`, which starts zeroed. `mark` is the fingerprint of this node's index. */
void gn_folders_state_count(struct gn_probe_summary *summary, const struct gn_folders_member_facts *member,
                            uint64_t mark);
/* Returns true if the reachable members are synced, but may have left out some of the `undelivered` changes. */
bool gn_folders_state_needs_survey(const struct gn_probe_summary *members, uint64_t undelivered);

/* ---- The folder ---- */

struct gn_folders_facts {
    struct gn_folders_local local;
    struct gn_probe_summary members;
    uint64_t pending, undelivered; /* See struct gn_folder_status. */
    const char *unsent_names;      /* Files that a survey of the latest changes found on no member, or NULL. */
    bool lacks_source;             /* This node waits for a member that has a complete copy. */
    /* The remaining facts affect only the explanation. */
    uint64_t held;
    bool is_owner, was_repaired, is_polling;
};

enum gn_folders_reason {
    GN_FOLDERS_REASON_NONE,         /* The folder simply has the state of this node. */
    GN_FOLDERS_REASON_DELETIONS,    /* Deletions wait for confirmation. */
    GN_FOLDERS_REASON_PROBLEMS,     /* This node has a fault, or cannot sync some paths. */
    GN_FOLDERS_REASON_MEMBER_BUSY,  /* The member `waiting_for` is not known to be synced yet. */
    GN_FOLDERS_REASON_MEMBER_STUCK, /* The member `stuck` cannot sync. */
    GN_FOLDERS_REASON_NO_MEMBER,    /* No member is reachable. */
    GN_FOLDERS_REASON_NO_SOURCE,    /* No member with a complete copy was found yet. */
    GN_FOLDERS_REASON_SURVEY,       /* A survey must show whether the members have this node's changes. */
    GN_FOLDERS_REASON_UNSENT,       /* No reachable member keeps some files of this node. */
};

struct gn_folders_decision {
    enum gn_folders_state state;
    enum gn_folders_reason reason;
};

/* Decides the state that users see. */
struct gn_folders_decision gn_folders_state_decide(const struct gn_folders_facts *facts);
/* Writes a sentence about the local fault if there is one, and otherwise about `reason`. The sentence may be empty.
 * `member` is the label of the member to which the reason refers. */
void gn_folders_state_explain(char *out, size_t cap, const struct gn_folders_facts *facts,
                              enum gn_folders_reason reason, const char *member);

#endif
