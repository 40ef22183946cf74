/* transport/http/server/os_blocks.h - an allocator for large fixed-size blocks that are mostly left untouched.
 *
 * An HTTP/2 connection needs 28 KiB, mostly for frame buffers that are rarely filled. Each block is page-aligned, so
 * untouched pages use no memory. Blocks share mappings because a process can have only vm.max_map_count of them
 * (65,530 by default).
 *
 * The allocator belongs to one thread. Free all blocks before calling gn_os_blocks_fini.
 */
#ifndef GN_TRANSPORT_HTTP_SERVER_OS_BLOCKS_H
#define GN_TRANSPORT_HTTP_SERVER_OS_BLOCKS_H

#include <stddef.h>

#include "base/alloc.h"
#include "base/list.h"

/* Maximum number of free blocks whose memory is kept for reuse instead of being returned to the kernel. */
#define GN_OS_BLOCKS_WARM 64U

struct gn_os_blocks {
    struct gn_alloc alloc; /* The allocator interface. Requests for more than `size` bytes fail. */
    size_t size;
    size_t stride;
    struct gn_list open; /* Slabs that have a free block. */
    struct gn_list full;
    unsigned warm;
    unsigned empty; /* Number of completely unused slabs. At most one is kept. */
};

/* Initializes an allocator for blocks of up to `size` bytes. */
void gn_os_blocks_init(struct gn_os_blocks *b, size_t size);
void gn_os_blocks_fini(struct gn_os_blocks *b);

#endif
