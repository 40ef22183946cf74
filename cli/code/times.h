/* cli/code/times.h - carries the modification times of files from `send` to `receive`.
 *
 * The offer has one time for each item, and the receiver requests the times of a folder's entries page by page. The
 * times of the folders that a manifest omits follow those of its entries, and are added to the listing. A function that
 * returns an int returns an exit code.
 */
#ifndef GN_CLI_CODE_TIMES_H
#define GN_CLI_CODE_TIMES_H

#include "cli/code/contents.h"

/* Reads the times of the listed entries, which are stored under `root`. */
void gn_times_read(struct gn_contents *l, const char *root);
/* Returns the time of an entry as a JSON value, which is null if the time is unknown. */
json_t *gn_times_encode(const struct gn_contents_entry *entry);
int64_t gn_times_decode(const json_t *value);
/* Responds to the receiver's request. `listings` has one element for each of the `len` items. */
int gn_times_respond(struct gn_temp_node *t, const json_t *request, const struct gn_contents *listings, size_t len);
/* Requests the times of the folder that is the item number `item`, and stores them in `l`. */
int gn_times_request(struct gn_contents *l, struct gn_temp_node *t, size_t item);
/* Sets the times of the listed entries under `root`, without following symbolic links. Returns false if that failed for
 * any entry. */
bool gn_times_apply(const struct gn_contents *l, struct gn_temp_node *t, const char *root);

#endif
