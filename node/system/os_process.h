/* node/system/os_process.h - what this process takes of the machine.
 *
 * Life: plain calls. Threads: any, but for gn_os_expect_memory. Purity: reads /proc, which answers at once.
 */
#ifndef GN_NODE_SYSTEM_OS_PROCESS_H
#define GN_NODE_SYSTEM_OS_PROCESS_H

#include <stddef.h>

/* 0: the system does not tell. */
struct gn_process_use {
    double started_s; /* since 1970 */
    double cpu_s;
    double resident_bytes;
    double descriptors, descriptors_max;
};

void gn_os_process_use(struct gn_process_use *out);

/* The heap will soon grow by about so many bytes: in large pages, where the system gives them on request. A world of
 * many nodes reads all over its memory, and with small pages it waits for the table of pages, too. One thread only.
 */
void gn_os_expect_memory(size_t bytes);

#endif
