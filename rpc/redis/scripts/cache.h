/* rpc/redis/scripts/cache.h - keeps the texts of one space's scripts in memory, by their SHA-1 digests.
 *
 * A full cache evicts the script that has not been used for the longest time. Clients load a missing script again.
 */
#ifndef GN_RPC_REDIS_SCRIPTS_CACHE_H
#define GN_RPC_REDIS_SCRIPTS_CACHE_H

#include "base/list.h"
#include "base/slice.h"

#define GN_SCRIPT_TEXT_MAX 65536U
#define GN_SCRIPT_CACHE_LEN_MAX 256U
#define GN_SCRIPT_CACHE_BYTES_MAX ((size_t)1 << 20)

struct gn_script_name {
    char hex[41]; /* The digest in lower case. */
};

struct gn_script_cache {
    struct gn_list entries; /* The most recently used script is first. */
    size_t len, bytes;
};

struct gn_script_name gn_script_cache_name_of(struct gn_slice text);

void gn_script_cache_init(struct gn_script_cache *c);
/* Removes all scripts, and frees their memory. */
void gn_script_cache_clear(struct gn_script_cache *c);
/* Returns false if the script is missing. `name` may have any case. `out` is valid until the cache changes. */
bool gn_script_cache_find(struct gn_script_cache *c, struct gn_slice *out, struct gn_slice name);
/* Copies `text`, which has at most GN_SCRIPT_TEXT_MAX bytes. Returns false if there is no memory. */
bool gn_script_cache_add(struct gn_script_cache *c, const struct gn_script_name *name, struct gn_slice text);

#endif
