/* storage/blob/os_blob_watch.h - proves that no other program has opened a file. All calls are thread-safe. */
#ifndef GN_STORAGE_BLOB_OS_BLOB_WATCH_H
#define GN_STORAGE_BLOB_OS_BLOB_WATCH_H

struct gn_blob_dir;

/* Starts to watch the open file `fd`. Returns the watch, or -1 if the system cannot watch the file. */
int gn_blob_watch_start(struct gn_blob_dir *d, int fd);
/* Ends `*watch` and sets it to -1. Returns true only if the file was watched, and was not opened in the meantime. */
bool gn_blob_watch_end(struct gn_blob_dir *d, int *watch);

#endif
