/* node/system/os_container.h - finds the memory limit of the container that runs this process. */
#ifndef GN_NODE_SYSTEM_OS_CONTAINER_H
#define GN_NODE_SYSTEM_OS_CONTAINER_H

#include <stdint.h>

/* Returns the limit in bytes. Without a limit, the result is 0 or exceeds the machine's memory. */
uint64_t gn_container_memory_limit(void);

#endif
