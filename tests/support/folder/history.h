/* tests/support/folder/history.h - runs a random history of edits and faults on a synced folder, and checks its
 * outcome.
 *
 * After the history, all faults end and the members settle. Then every engine must be idle, the trees must be equal,
 * every content that no user replaced must be in the tree, and no content may be invented. If only one user edited,
 * that user's tree must win exactly. A restart of the settled members must publish nothing. A member never has more
 * staging files than paths, and has none when it is synced.
 */
#ifndef GN_TESTS_SUPPORT_FOLDER_HISTORY_H
#define GN_TESTS_SUPPORT_FOLDER_HISTORY_H

#include "tests/support/folder/oracle.h"

#define GN_FHISTORY_EVENTS 120U

enum gn_fhistory_event {
    GN_FHISTORY_EDIT,
    GN_FHISTORY_WAIT,
    GN_FHISTORY_SYNC,
    GN_FHISTORY_PARTITION,
    GN_FHISTORY_RESTART,
    GN_FHISTORY_CRASH, /* This event and the next three strike in the middle of a later step. */
    GN_FHISTORY_POWER_CUT,
    GN_FHISTORY_DISK_ERROR,
    GN_FHISTORY_RACING_EDIT,
    GN_FHISTORY_LOSE_EVENTS,
    GN_FHISTORY_SET_CLOCK,
    GN_FHISTORY_UNMOUNT,
    GN_FHISTORY_IGNORE,
    GN_FHISTORY_BACKUP,
    GN_FHISTORY_RESTORE,
    GN_FHISTORY_REVOKE,
    GN_FHISTORY_TAKEOVER,  /* Member 0 takes the folder over, or another member accepts its offer. */
    GN_FHISTORY_BUSY_FILE, /* A file gets several versions while another member downloads it. */
    GN_FHISTORY_EVENT_KINDS,
};

/* The seed determines the members and the events. */
struct gn_fhistory {
    uint64_t seed;
    bool skipped[GN_FHISTORY_EVENTS];
    void (*log)(void *data, const char *line); /* Receives each event and the final trees. May be NULL. */
    void *log_data;
};

struct gn_fhistory_report {
    char verdict[GN_FORACLE_VERDICT_SIZE]; /* "" if the outcome is correct. A violation starts with its kind. */
    uint64_t happened[GN_FHISTORY_EVENT_KINDS];
    uint64_t steps, batches, retracted, conflicts;
};

void gn_fhistory_run(const struct gn_fhistory *h, struct gn_fhistory_report *out);
/* Skips as many events of a failing history as possible, while the same kind of violation remains. */
void gn_fhistory_shrink(struct gn_fhistory *h);

#endif
