/* node/system/os_process.c - prepares the heap of this process for large simulations. */
#include "node/system/os_process.h"

#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>

#include "base/os_malloc.h"

#define LARGE_PAGE ((size_t)2 << 20)
#define MAPS_MAX 65536 /* The default value of M_MMAP_MAX in glibc. */

void gn_os_expect_memory(size_t bytes)
{
    if (bytes < 2 * LARGE_PAGE)
        return;
    (void)mallopt(M_TRIM_THRESHOLD, -1); /* Keep the block in the heap after it is freed below. */
    /* Make all threads use this heap, because other malloc arenas would not use huge pages. */
    (void)mallopt(M_ARENA_MAX, 1);
    (void)mallopt(M_MMAP_MAX, 0); /* Allocate the block from the heap instead of a separate mapping. */
    char *room = malloc(bytes);
    (void)mallopt(M_MMAP_MAX, MAPS_MAX);
    if (room) {
        const size_t skip = LARGE_PAGE - (uintptr_t)room % LARGE_PAGE;
        /* The kernel may ignore this advice. */
        (void)madvise(room + skip, (bytes - skip) / LARGE_PAGE * LARGE_PAGE, MADV_HUGEPAGE);
    }
    free(room);
}
