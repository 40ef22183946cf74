/* node/files/sensitive.h - the names of the entries that usually hold credentials.
 *
 * Downloaders pass a share on, so a leaked secret cannot be taken back. A share therefore omits these entries by
 * default, and an exact copy does not delete them. The functions may be called on any thread.
 */
#ifndef GN_NODE_FILES_SENSITIVE_H
#define GN_NODE_FILES_SENSITIVE_H

#include "base/slice.h"

/* Returns the names as the text of an ignore file. The packages for Python and JavaScript have the same list. */
struct gn_slice gn_files_sensitive_patterns(void);
/* Returns true if the last component of `path` is a sensitive name. */
bool gn_files_sensitive_has(const char *path);

#endif
