/* node/folders/settings.h - the settings of a synced folder, and their stored form.
 *
 * The settings are stored with the folder's space, so that a backup includes them. The record starts with a format
 * number and a byte of flags. In format 1, the root's absolute path follows, without a NUL. In format 2, a table
 * follows, whose rows consist of a key (u8), a length (u16) and a value, in ascending order of the keys. Format 1 is
 * still written if all other settings have their defaults.
 */
#ifndef GN_NODE_FOLDERS_SETTINGS_H
#define GN_NODE_FOLDERS_SETTINGS_H

#include <limits.h>
#include <stdint.h>

#include "base/slice.h"

#define GN_FOLDERS_ONLY_BYTES 4000U
#define GN_FOLDERS_SETTINGS_MAX (64U + PATH_MAX + GN_FOLDERS_ONLY_BYTES)

struct gn_folders_settings {
    bool paused;
    char root[PATH_MAX];
    uint64_t trash_age_s, trash_size; /* 0 selects the default. */
    char only[GN_FOLDERS_ONLY_BYTES]; /* The paths that this node keeps, as consecutive strings. */
    size_t only_len;                  /* 0 selects the whole folder. */
};

/* Writes the record to `out`, and returns the part of `out` that contains it. */
struct gn_slice gn_folders_settings_encode(uint8_t out[GN_FOLDERS_SETTINGS_MAX],
                                           const struct gn_folders_settings *settings);
/* Returns false if the record is damaged or has an unknown format number or key. Unknown flags are ignored. */
bool gn_folders_settings_decode(struct gn_folders_settings *out, struct gn_slice bytes);

bool gn_folders_settings_eq(const struct gn_folders_settings *a, const struct gn_folders_settings *b);
/* Adds a path to the selection. Returns false if the selection is full. */
bool gn_folders_settings_select(struct gn_folders_settings *s, const char *path);
/* Returns true if `before` selects a path that `after` does not select. */
bool gn_folders_settings_deselects(const struct gn_folders_settings *before, const struct gn_folders_settings *after);

#endif
