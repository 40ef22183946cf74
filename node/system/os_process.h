/* node/system/os_process.h - prepares the heap of this process for large simulations. */
#ifndef GN_NODE_SYSTEM_OS_PROCESS_H
#define GN_NODE_SYSTEM_OS_PROCESS_H

#include <stddef.h>

/* Asks the kernel to back the next `bytes` of heap with huge pages. A large simulation accesses its memory randomly,
 * so small pages cause many TLB misses. This function is not thread-safe. */
void gn_os_expect_memory(size_t bytes);

#endif
