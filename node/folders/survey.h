/* node/folders/survey.h - finds the local changes of a folder whose content no reachable member has.
 *
 * The worker lists the files that may be unsent, and the survey requests one hash of each file from the members. All
 * functions must be called on the event loop's thread. A worker can have only one survey at a time.
 */
#ifndef GN_NODE_FOLDERS_SURVEY_H
#define GN_NODE_FOLDERS_SURVEY_H

#include "node/folders/contents.h"

struct gn_folders_survey;

struct gn_folders_paths {
    uint64_t count;
    char names[120]; /* The first paths, separated by commas. */
};

struct gn_folders_unsent {
    enum gn_err err; /* GN_E_CHANGED if the folder is still being scanned. */
    struct gn_folders_paths files;
    struct gn_folders_paths deletions; /* Deletions that no member has confirmed. */
    struct gn_folders_paths held;      /* Those of the deletions that are not even published. */
};

/* Starts a survey of the paths outside the selection `only`, or of all paths if `only` is empty. message.h defines the
 * `flags`. If the node neither deselects paths nor leaves, the survey omits deletions, and ends early once it has found
 * unsent files. Returns NULL if there is no memory. */
struct gn_folders_survey *gn_folders_survey_new(const struct gn_folders_contents_config *config, struct gn_slice only,
                                                unsigned flags);
/* Frees `s`, which may be NULL. An unfinished survey may be freed only if its worker is stopping. */
void gn_folders_survey_free(struct gn_folders_survey *s);
/* Takes a GN_FOLDERS_UNSENT, GN_FOLDERS_DELETED or GN_FOLDERS_SURVEY message of the worker. */
void gn_folders_survey_receive(struct gn_folders_survey *s, struct gn_folders_message *m);
/* Returns the result, or NULL if the survey has not finished. */
const struct gn_folders_unsent *gn_folders_survey_result(const struct gn_folders_survey *s);

#endif
