/* overlay/files/manifest_path.h - encodes file names with invalid UTF-8 or control characters for a manifest.
 *
 * A byte b that a manifest cannot contain is written as the private-use character U+EF00 + b. Characters of that
 * range in a real name are encoded in the same way, byte by byte, so decoding restores every name exactly. A program
 * that does not decode the name creates a file with private-use characters in its name.
 */
#ifndef GN_OVERLAY_FILES_MANIFEST_PATH_H
#define GN_OVERLAY_FILES_MANIFEST_PATH_H

#include <stddef.h>

#include "base/err.h"
#include "base/name.h"
#include "base/slice.h"

/* Encodes the relative path `raw` as a NUL-terminated string. Returns GN_E_LIMIT if a component or the path becomes
 * too long, and GN_E_INVALID for a component that is empty, "." or "..". */
GN_MUST_CHECK enum gn_err gn_manifest_path_encode(char out[GN_NAME_PATH_MAX + 1U], struct gn_slice raw);
/* Decodes a manifest's path as a NUL-terminated string. A component that the encoder could not have produced is
 * copied unchanged, so no path leaves the folder and no two entries decode to the same name. */
void gn_manifest_path_decode(char out[GN_NAME_PATH_MAX + 1U], struct gn_slice path);

#endif
