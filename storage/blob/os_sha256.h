/* storage/blob/os_sha256.h - chooses the variant of SHA-256 for this processor. */
#ifndef GN_STORAGE_BLOB_OS_SHA256_H
#define GN_STORAGE_BLOB_OS_SHA256_H

#include "storage/blob/sha256.h"

const char *gn_os_sha256_name(enum gn_sha256_variant variant);
bool gn_os_sha256_is_supported(enum gn_sha256_variant variant);
/* Returns the supported variant that the environment variable GHOSTNET_SHA256 names, or else the fastest variant.
 * Cache the result, because CPUID can take over 10 us in a virtual machine. */
enum gn_sha256_variant gn_os_sha256_choose(void);

#endif
