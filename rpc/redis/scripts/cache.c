/* rpc/redis/scripts/cache.c - a list of scripts in the order of their last use. */
#include "rpc/redis/scripts/cache.h"

#include <nettle/sha1.h>
#include <string.h>

#include "base/hex.h"
#include "base/nettle_digest.h"
#include "rpc/redis/resp.h"

struct cached_script {
    struct gn_list_node node;
    struct gn_script_name name;
    size_t len;
    uint8_t text[];
};

struct gn_script_name gn_script_cache_name_of(struct gn_slice text)
{
    struct gn_script_name name;
    struct sha1_ctx hash;
    uint8_t digest[SHA1_DIGEST_SIZE];
    sha1_init(&hash);
    sha1_update(&hash, text.len, text.data);
    GN_NETTLE_DIGEST(sha1_digest, &hash, sizeof digest, digest);
    gn_hex_encode(name.hex, sizeof name.hex, digest, sizeof digest);
    return name;
}

void gn_script_cache_init(struct gn_script_cache *c)
{
    *c = (struct gn_script_cache){0};
    gn_list_init(&c->entries);
}

static void evict_script(struct gn_script_cache *c, struct cached_script *script)
{
    gn_list_remove(&script->node);
    c->len--;
    c->bytes -= script->len;
    gn_alloc_free(NULL, script);
}

void gn_script_cache_clear(struct gn_script_cache *c)
{
    GN_LIST_FOR_SAFE (n, after, &c->entries)
        evict_script(c, GN_CONTAINER_OF(n, struct cached_script, node));
}

bool gn_script_cache_find(struct gn_script_cache *c, struct gn_slice *out, struct gn_slice name)
{
    GN_LIST_EACH (struct cached_script, script, node, &c->entries) {
        if (!gn_resp_is(name, script->name.hex))
            continue;
        gn_list_remove(&script->node);
        gn_list_push_front(&c->entries, &script->node);
        *out = gn_slice_of(script->text, script->len);
        return true;
    }
    return false;
}

bool gn_script_cache_add(struct gn_script_cache *c, const struct gn_script_name *name, struct gn_slice text)
{
    struct gn_slice known;
    GN_CHECK(text.len <= GN_SCRIPT_TEXT_MAX);
    if (gn_script_cache_find(c, &known, gn_slice_str(name->hex)))
        return true;
    struct cached_script *script = gn_alloc_zeroed(NULL, 1, sizeof *script + text.len);
    if (!script)
        return false;
    script->name = *name;
    script->len = text.len;
    memcpy(script->text, text.data, text.len);
    gn_list_push_front(&c->entries, &script->node);
    c->len++;
    c->bytes += text.len;
    struct gn_list_node *oldest = gn_list_last(&c->entries);
    while (c->len > GN_SCRIPT_CACHE_LEN_MAX || c->bytes > GN_SCRIPT_CACHE_BYTES_MAX) {
        struct gn_list_node *newer = gn_list_prev(&c->entries, oldest);
        evict_script(c, GN_CONTAINER_OF(oldest, struct cached_script, node));
        oldest = newer;
    }
    return true;
}
