/* node/spaces/marker.h - notices that the database of the spaces has vanished, as with a disk that is not mounted.
 *
 * A marker file beside the store's folder shows that the store has been used. Without that marker, an empty folder may
 * be a new mount point. In all functions, `folder` is the path of the store's folder.
 */
#ifndef GN_NODE_SPACES_MARKER_H
#define GN_NODE_SPACES_MARKER_H

#include "base/err.h"
#include "base/log.h"
#include "base/why.h"

/* Returns true unless the folder is known to have neither a database nor a log. */
bool gn_spaces_marker_has_store(const char *folder);
/* Returns GN_E_IO and fills `why` if the marker and the name `folder` exist, but the database does not. */
GN_MUST_CHECK enum gn_err gn_spaces_marker_check(char why[GN_WHY_MAX], const char *folder);
/* Logs a warning if the name `folder` exists without a database. An upgraded or restored node has no marker yet. */
void gn_spaces_marker_warn(const struct gn_log *log, const char *folder);
/* Creates or deletes the marker. Errors are ignored, so that a node on a full disk still starts. */
void gn_spaces_marker_set(const char *folder, bool is_used);

#endif
