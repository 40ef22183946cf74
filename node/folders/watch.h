/* node/folders/watch.h - watches the directories of one folder with inotify.
 *
 * Events only name the paths that must be examined. libuv's watcher is not used, because it hides queue overflows.
 * One thread must make all calls, except that any thread may call gn_folders_watch_has_events.
 */
#ifndef GN_NODE_FOLDERS_WATCH_H
#define GN_NODE_FOLDERS_WATCH_H

#include "base/alloc.h"
#include "base/err.h"

/* Receives the path of an entry that has changed, relative to the root. `written` means that the content has changed,
 * even if the size and the times have not. `path` is NULL if events were lost or the root itself has changed. */
typedef void (*gn_folders_event_fn)(void *data, const char *path, bool written);

struct gn_folders_watch;

/* Creates a watch without directories. Returns NULL if there is no memory. */
struct gn_folders_watch *gn_folders_watch_new(const struct gn_alloc *alloc);
void gn_folders_watch_free(struct gn_folders_watch *w); /* `w` may be NULL. */

/* Watches the open directory `fd`, whose path is `path` below the absolute path `root`. The root itself has the path
 * "". Returns GN_E_UNSUPPORTED if inotify is unavailable or the file system is remote, and GN_E_NO_SPACE if the
 * kernel's limit on watches is reached. */
GN_MUST_CHECK enum gn_err gn_folders_watch_add(struct gn_folders_watch *w, int fd, const char *root, const char *path);
/* Returns true if `fd` is on a file system that other machines can change without causing events here. */
bool gn_folders_watch_is_remote(int fd);

/* Returns the descriptor that becomes readable when there are events, or -1. */
int gn_folders_watch_fd(const struct gn_folders_watch *w);
bool gn_folders_watch_has_events(const struct gn_folders_watch *w);
/* Passes a bounded number of waiting events to `report`. */
void gn_folders_watch_read(struct gn_folders_watch *w, gn_folders_event_fn report, void *data);

#endif
