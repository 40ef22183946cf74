/* storage/blob/os_blob_watch.c - watches files with inotify.
 *
 * The kernel removes a one-shot watch at its first event. A watch that can still be removed has therefore had no event,
 * even if the event queue has overflowed.
 */
#include "storage/blob/os_blob_watch.h"

#include <pthread.h>
#include <stdio.h>
#include <sys/inotify.h>
#include <unistd.h>

#include "storage/blob/os_blob_tree.h"

int gn_blob_watch_start(struct gn_blob_dir *d, int fd)
{
    char path[32];
    (void)snprintf(path, sizeof path, "/proc/self/fd/%d", fd);
    (void)pthread_mutex_lock(&d->disks_lock);
    if (d->inotify_fd < 0)
        d->inotify_fd = inotify_init1(IN_NONBLOCK | IN_CLOEXEC);
    const int inotify_fd = d->inotify_fd;
    (void)pthread_mutex_unlock(&d->disks_lock);
    /* IN_CLOSE_WRITE reveals a writer that opened the file before the watch started. */
    return inotify_fd < 0 ? -1 : inotify_add_watch(inotify_fd, path, IN_OPEN | IN_CLOSE_WRITE | IN_ONESHOT);
}

bool gn_blob_watch_end(struct gn_blob_dir *d, int *watch)
{
    char events[4U * sizeof(struct inotify_event)];
    if (*watch < 0)
        return false;
    const bool is_untouched = inotify_rm_watch(d->inotify_fd, *watch) == 0;
    (void)!read(d->inotify_fd, events, sizeof events); /* Unread events would occupy kernel memory. */
    *watch = -1;
    return is_untouched;
}
