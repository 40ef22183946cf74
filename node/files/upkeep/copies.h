/* node/files/upkeep/copies.h - asks the providers of a link whether they have a whole copy of its content.
 *
 * A survey queries the peers in the link, and the first 64 providers of the whole content and of its parts. At most 8
 * surveys run at the same time, and a further one is refused. All functions must be called on the event loop's thread.
 */
#ifndef GN_NODE_FILES_UPKEEP_COPIES_H
#define GN_NODE_FILES_UPKEEP_COPIES_H

#include "node/files/fetch/part.h"
#include "rpc/api/copies.h"

struct gn_files_copies;

GN_MUST_CHECK enum gn_err gn_files_copies_new(struct gn_files_copies **out, const struct gn_files_env *env,
                                              struct gn_files_catalog *catalog, struct gn_files_parts *parts);
/* Fails the waiting calls and all later ones with GN_E_CLOSED. */
void gn_files_copies_close(struct gn_files_copies *all);
void gn_files_copies_free(struct gn_files_copies *all);
/* Repeats failed queries, and finishes the calls. Returns true while a survey remains. */
bool gn_files_copies_tick(struct gn_files_copies *all);

/* Calls `respond` when every provider has responded or the time is over, unless `call` has failed. */
void gn_files_copies_find(struct gn_files_copies *all, struct gn_api_call *call,
                          const struct gn_api_copies_request *req, gn_api_copies_fn respond, void *data);

#endif
