/* overlay/folder/scan/damage.h - detects files whose bytes have changed although nobody wrote to them.
 *
 * Bytes are damage, and not an edit, if the size, mtime, ctime and inode are unchanged and no write event occurred. A
 * damaged file is never published or served. It stays in place until the planner has the good content, and then moves
 * to the trash.
 *
 * A rename or a change of permissions also sets the ctime. Other bytes can then be either damage or an edit that kept
 * the size and the mtime. Such a doubtful file is treated as damaged, but becomes a conflict copy after the repair.
 */
#ifndef GN_OVERLAY_FOLDER_SCAN_DAMAGE_H
#define GN_OVERLAY_FOLDER_SCAN_DAMAGE_H

#include "overlay/folder/local.h"

/* Reads the row's file from the disk, and saves the row if the file has become damaged or intact. Returns GN_OK if the
 * file is intact, GN_E_CORRUPT if it is damaged, GN_E_CHANGED if it may have been edited, or the error of the disk. */
enum gn_err gn_folder_damage_verify(const struct gn_folder_local *local, struct gn_folder_row *row);
/* Returns true if a file with the fingerprint `st` and the hash `root` is the damaged file of `base`, after a
 * rename or a change of its permissions. */
bool gn_folder_damage_is_known(const struct gn_folder_base *base, const struct gn_folder_stat *st,
                               const struct gn_folder_root *root);
/* Returns true if the file at `path`, which has the fingerprint `st` and other bytes than the row's base, is doubtful.
 * `had_event` means that an event other than a write has named the path. */
bool gn_folder_damage_is_possible(const struct gn_folder_local *local, const struct gn_folder_row *row,
                                  const char *path, const struct gn_folder_stat *st, bool had_event);

#endif
