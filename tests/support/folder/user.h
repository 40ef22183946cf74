/* tests/support/folder/user.h - makes random changes to a member's tree, and reports them to the oracle. */
#ifndef GN_TESTS_SUPPORT_FOLDER_USER_H
#define GN_TESTS_SUPPORT_FOLDER_USER_H

#include "tests/support/folder/oracle.h"

#define GN_FUSER_NOTE_SIZE 700U

/* The user of one member. */
struct gn_fuser {
    struct gn_fmember *member;
    struct gn_foracle *oracle;
    char note[GN_FUSER_NOTE_SIZE]; /* Describes the latest action. */
};

/* Makes one change. Names come from a small set, so that the users of different members often collide. A change
 * `during_step` always updates the mtime, because no program can see an edit that leaves no trace at all. */
void gn_fuser_act(struct gn_fuser *u, struct gn_rng *rng, bool during_step);
/* Creates or replaces the file at `path`. */
void gn_fuser_save(struct gn_fuser *u, const char *path);
/* Appends a new text to the file `path`, or saves a new file if that is not possible. */
void gn_fuser_append(struct gn_fuser *u, const char *path);

#endif
