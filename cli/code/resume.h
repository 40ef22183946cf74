/* cli/code/resume.h - the cache folder that lets `receive` continue an interrupted transfer.
 *
 * Each destination has a folder below $XDG_CACHE_HOME/ghostnet. The folder records which blocks are verified, and has
 * one journal for each item of an unfinished transfer. The received data itself is stored at the destination.
 * `fetch` uses empty marker files instead of journals, to recognize the copies that it has left in a node of another
 * user.
 */
#ifndef GN_CLI_CODE_RESUME_H
#define GN_CLI_CODE_RESUME_H

#include <jansson.h>
#include <limits.h>

#include "overlay/files/link.h"

struct gn_resume {
    char path[PATH_MAX];
    int fd; /* The folder, with a shared lock. If it is -1, there is no cache and the other functions do nothing. */
};

/* Opens or creates the folder for the canonical path `destination`. */
void gn_resume_open(struct gn_resume *r, const char *destination);
/* Returns true if an earlier transfer of this item to the same destination did not finish. */
bool gn_resume_has(const struct gn_resume *r, const struct gn_file_link *item);
/* Creates or deletes the marker of an item. */
void gn_resume_mark(const struct gn_resume *r, const struct gn_file_link *item, bool unfinished);
/* Returns the JSON object that was saved for an item with this name, whatever its content was, or NULL. */
json_t *gn_resume_load_journal(const struct gn_resume *r, const struct gn_file_link *item);
/* Replaces the journal for the item's name, or deletes it if `journal` is NULL. Borrows `journal`. An error is ignored,
 * because it only prevents a resume. */
void gn_resume_save_journal(const struct gn_resume *r, const struct gn_file_link *item, json_t *journal);
/* Deletes the folder if it has no marker or journal, and no other process uses it. */
void gn_resume_close(struct gn_resume *r);

#endif
