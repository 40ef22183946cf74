/* node/system/os_process.h - reports the resource usage of this process, and prepares its heap for large
 * simulations. */
#ifndef GN_NODE_SYSTEM_OS_PROCESS_H
#define GN_NODE_SYSTEM_OS_PROCESS_H

#include <stddef.h>

/* The resource usage of this process. A field is 0 if the system does not report it. */
struct gn_process_use {
    double started_s; /* The start time of the process, in seconds since 1970. */
    double cpu_s;
    double resident_bytes;
    double descriptors, descriptors_max;
};

void gn_os_process_use(struct gn_process_use *out);

/* Asks the kernel to back the next `bytes` of heap with huge pages. A large simulation accesses its memory randomly,
 * so small pages cause many TLB misses. This function is not thread-safe. */
void gn_os_expect_memory(size_t bytes);

#endif
