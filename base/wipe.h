/* base/wipe.h - erases secrets from memory. */
#ifndef GN_BASE_WIPE_H
#define GN_BASE_WIPE_H

#include <stddef.h>

/* Sets `len` bytes to zero. Unlike a call of memset, the compiler cannot remove this call. */
void gn_wipe(void *data, size_t len);

#endif
