/* tests/support/loop_disk.h - a small disk that really fails: a sparse image on a file system that is full, mounted by
 * loop.
 *
 * Writes to it succeed; what does not fit the file system below is lost when it is written back, and one sync says so.
 *
 * Life: gn_loop_disk_make .. _remove. Threads: one. Purity: not pure, tests only; needs root and mke2fs.
 */
#ifndef GN_TESTS_SUPPORT_LOOP_DISK_H
#define GN_TESTS_SUPPORT_LOOP_DISK_H

#include <stddef.h>

struct gn_loop_disk {
    char host[300]; /* the file system that gets full */
    char path[300]; /* where the disk is mounted */
    char device[32];
    int loop; /* the device while it is attached; else -1 */
    bool host_mounted, mounted;
};

/* Makes both in the folder `in`, which exists, and in a mount namespace that this process enters: they end with it.
 * False: no right or no tool, and nothing is left. */
bool gn_loop_disk_make(struct gn_loop_disk *d, const char *in);
/* So many bytes can be written to the image from now on. */
void gn_loop_disk_leave(const struct gn_loop_disk *d, size_t bytes);
/* Unmounts and mounts the disk: from now on reads give what it really has. */
bool gn_loop_disk_remount(struct gn_loop_disk *d);
void gn_loop_disk_remove(struct gn_loop_disk *d);

#endif
