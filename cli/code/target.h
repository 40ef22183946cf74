/* cli/code/target.h - decides whether `receive` may write an item of an offer, and clears the way for it.
 *
 * An existing file or folder is accepted if it already has the offered content, if it contains only unchanged files of
 * the offer, or if an unfinished transfer has created it. The journal of that transfer lists its files with their
 * content ids. Such a file is deleted if the sender has changed or removed it since, unless the user has changed it
 * too. A function that returns an int returns an exit code.
 */
#ifndef GN_CLI_CODE_TARGET_H
#define GN_CLI_CODE_TARGET_H

#include "cli/code/contents.h"
#include "cli/code/resume.h"

#define GN_TARGET_PATH_MAX (PATH_MAX + GN_NAME_COMPONENT_MAX + 2U)

/* The caller zeroes the struct, and sets the fields from `temp` to `path`. */
struct gn_target {
    struct gn_temp_node *temp;
    const struct gn_resume *resume;
    const struct gn_file_link *link; /* The link must name the sender as its peer. */
    char path[GN_TARGET_PATH_MAX];
    struct gn_contents listing;
    json_t *journal;  /* Maps the entries of an unfinished transfer to their content ids. NULL if there is none. */
    bool is_checked;  /* Something exists at `path`, and has been accepted. */
    bool is_resumed;  /* An unfinished transfer has created `path`. */
    bool is_complete; /* The user already has the item, so nothing is written. */
    uint64_t reused, transferred; /* The caller copies these fields from the result of the download. */
};

/* Loads the journal. Sets `*is_related` to true if the item shares a file with the unfinished transfer. */
int gn_target_open(struct gn_target *t, bool *is_related);
/* Writes the path of a file that is in the way to `conflict`, or an empty string. `is_related` is true if any item
 * of the offer shares a file with an unfinished transfer. If none does, no file of such a transfer will be deleted. */
int gn_target_check(struct gn_target *t, char conflict[GN_CONTENTS_PATH_MAX], bool is_related);
/* Deletes the outdated files of the unfinished transfer. No download may be running. */
int gn_target_remove_outdated(struct gn_target *t);
/* Loads the listing, and saves the journal of the download that is about to start. */
int gn_target_begin(struct gn_target *t);
/* Makes the files executable that are executable for the sender, because the user may have had them already. Returns
 * false if that failed for any file. */
bool gn_target_make_executable(const struct gn_target *t);
/* Deletes the journal after the whole offer has been received. */
void gn_target_finish(const struct gn_target *t);
void gn_target_fini(struct gn_target *t);

#endif
