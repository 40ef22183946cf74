/* storage/store/mem_store.h - an in-memory back end for storage/store/store.h, for the simulator, benchmarks and
 * tests. */
#ifndef GN_STORAGE_STORE_MEM_STORE_H
#define GN_STORAGE_STORE_MEM_STORE_H

#include <stdint.h>

#include "base/alloc.h"
#include "base/err.h"

struct gn_store;

/* Creates an empty store, which the caller frees with gn_store_close. Borrows `alloc` until then. `limit_bytes`
 * limits the stored data including its overhead, and a write that would exceed it fails with GN_E_NO_SPACE. An empty
 * store uses less than 512 bytes. Returns GN_E_NO_MEMORY if the store cannot be allocated. */
GN_MUST_CHECK enum gn_err gn_mem_store_new(struct gn_store **out, const struct gn_alloc *alloc, uint64_t limit_bytes);

#endif
