/* node/folders/settings.h - the settings of a synced folder, and their stored form.
 *
 * The settings are stored with the folder's space, so that a backup includes them. The record consists of a format
 * number, a byte of flags, and the root's absolute path without a NUL.
 */
#ifndef GN_NODE_FOLDERS_SETTINGS_H
#define GN_NODE_FOLDERS_SETTINGS_H

#include <limits.h>
#include <stdbool.h>
#include <stdint.h>

#include "base/slice.h"

#define GN_FOLDERS_SETTINGS_MAX (2U + PATH_MAX)

struct gn_folders_settings {
    bool paused;
    char root[PATH_MAX];
};

/* Writes the record to `out`, and returns the part of `out` that contains it. */
struct gn_slice gn_folders_settings_encode(uint8_t out[GN_FOLDERS_SETTINGS_MAX],
                                           const struct gn_folders_settings *settings);
/* Returns false if the record is damaged or has another format number. Unknown flags are ignored. */
bool gn_folders_settings_decode(struct gn_folders_settings *out, struct gn_slice bytes);

#endif
