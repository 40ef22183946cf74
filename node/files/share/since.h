/* node/files/share/since.h - adds a patch from an older version to a finished share, and then responds to its call.
 *
 * The share is complete without its patch, so a patch that cannot be created only causes a warning. All functions must
 * be called on the event loop's thread.
 */
#ifndef GN_NODE_FILES_SHARE_SINCE_H
#define GN_NODE_FILES_SHARE_SINCE_H

#include "node/files/catalog/catalog.h"
#include "node/files/share/share.h"

/* Sets *older to the content id in req->since, or to zeros if that field is empty. Fails the call and returns false if
 * the link is invalid, if either version is restricted, or if the client has a limited token. */
bool gn_files_since_parse(struct gn_files_catalog *catalog, struct gn_id *older, struct gn_api_call *call,
                          const struct gn_files_share *req);
/* Finishes the call with `result`, whose link gains the patch from `older`. If `older` is zero, the call is finished
 * immediately. Borrows `result` only until the function returns. The patch uses no old file that `exclude` matches. */
void gn_files_since_respond(const struct gn_files_env *env, struct gn_files_catalog *catalog, struct gn_api_call *call,
                            const struct gn_api_shared *result, const struct gn_id *older,
                            struct gn_files_exclude *exclude);

#endif
