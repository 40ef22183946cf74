/* base/os_umask.h - reads the umask of this process without changing it. */
#ifndef GN_BASE_OS_UMASK_H
#define GN_BASE_OS_UMASK_H

#include <stdint.h>

/* Returns the umask, or 022 if /proc is not mounted. This function is thread-safe. */
uint32_t gn_os_umask_read(void);

#endif
