/* base/wipe.c - gives the folders that may not call libsodium its function for erasing memory. */
#include "base/wipe.h"

#include <sodium.h>

void gn_wipe(void *data, size_t len)
{
    sodium_memzero(data, len);
}
