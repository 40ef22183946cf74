/* node/folders/os_compat_inotify.h - inotify, or calls that always fail so that synced folders are polled.
 *
 * base/os_compat.h explains the scheme.
 */
#ifndef GN_NODE_FOLDERS_OS_COMPAT_INOTIFY_H
#define GN_NODE_FOLDERS_OS_COMPAT_INOTIFY_H

#include <errno.h>

#include "base/os_compat.h"

#if GN_LINUX

#include <sys/inotify.h>

#else

struct inotify_event {
    int wd;
    uint32_t mask, len;
};
/* No event is ever delivered, so the values do not matter. */
enum { IN_CLOSE_WRITE = 1, IN_IGNORED, IN_ISDIR, IN_MODIFY, IN_MOVED_FROM, IN_Q_OVERFLOW, IN_UNMOUNT };
#define inotify_init1(flags) gn_os_compat_fail(ENOSYS)
#define inotify_add_watch(fd, path, events) gn_os_compat_fail(ENOSYS)
#define inotify_rm_watch(fd, wd) gn_os_compat_fail(ENOSYS)

#endif

#endif
