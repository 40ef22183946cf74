/* sim/world/disk.h - file operations on the temporary folder of a run. */
#ifndef GN_SIM_WORLD_DISK_H
#define GN_SIM_WORLD_DISK_H

#include "base/slice.h"

#define DISK_PATH_MAX 256U

void disk_join(char out[DISK_PATH_MAX], const char *folder, const char *name);
/* Creates the file with mode 0600, together with any missing parent folders. Aborts on failure. */
void disk_write(const char *path, struct gn_slice data);
/* Returns true if the file exists and contains exactly `data`. */
bool disk_equals(const char *path, struct gn_slice data);
/* Returns the path of a file below `folder` that contains `text`, or NULL. The result is valid until the next call. */
const char *disk_find_text(const char *folder, const char *text);
void disk_copy(const char *to, const char *from);
/* Closes every descriptor of this process that refers to something in `folder`. */
void disk_close_all(const char *folder);

#endif
