/* overlay/folder/mode.h - compares and encodes the GN_FOLDER_MODE_* bits of a path. */
#ifndef GN_OVERLAY_FOLDER_MODE_H
#define GN_OVERLAY_FOLDER_MODE_H

#include "overlay/folder/disk.h"

/* Returns true if a path with this mode is protected, but not private. */
bool gn_folder_mode_is_protected(unsigned mode);
/* Returns a valid mode, in which GN_FOLDER_MODE_NO_GROUP implies GN_FOLDER_MODE_PROTECTED. This also decodes a mode. */
uint8_t gn_folder_mode_complete(unsigned bits);
/* Returns the byte that stands for a mode in a batch or a database. That byte omits the implied bit. */
uint8_t gn_folder_mode_encode(uint8_t mode);
/* Returns the argument of `set_attributes` for a path whose synced mode changes from `old` to `mode`. */
uint8_t gn_folder_mode_change(uint8_t old, uint8_t mode);
/* Returns true if `set_attributes` with `wanted` leaves a path with the mode `actual` as it is. */
bool gn_folder_mode_fits(uint8_t actual, uint8_t wanted);

#endif
