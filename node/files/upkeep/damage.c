/* node/files/upkeep/damage.c - stores the list as encoded index entries, each preceded by its length as a u16. Each
 * entry has its own version and checksum. */
#include "node/files/upkeep/damage.h"

#define STORED_NAME "files.damaged"
#define LENGTH_BYTES 2U

void gn_files_damage_load(struct gn_files_damage *out, const struct gn_files_env *env)
{
    struct gn_slice stored;
    *out = (struct gn_files_damage){0};
    if (gn_store_meta_get(env->store, &stored, STORED_NAME) || stored.len == 0)
        return;
    out->bytes = gn_alloc_zeroed(env->alloc, 1, stored.len);
    if (!out->bytes)
        return;
    memcpy(out->bytes, stored.data, stored.len);
    out->len = stored.len;
}

bool gn_files_damage_next(struct gn_files_damage *list, struct gn_blob_entry *out)
{
    while (list->len - list->at >= LENGTH_BYTES) {
        const uint8_t *start = list->bytes + list->at;
        const size_t len = gn_load_u16(start);
        if (len > list->len - list->at - LENGTH_BYTES)
            break;
        list->at += LENGTH_BYTES + len;
        if (gn_blob_entry_decode(out, gn_slice_of(start + LENGTH_BYTES, len)) == GN_OK)
            return true;
    }
    list->at = list->len;
    return false;
}

enum gn_err gn_files_damage_add(struct gn_files_damage *list, const struct gn_files_env *env,
                                const struct gn_blob_entry *entry)
{
    uint8_t encoded[GN_BLOB_ENTRY_MAX];
    const size_t len = gn_blob_entry_encode(encoded, entry);
    const size_t total = list->len + LENGTH_BYTES + len;
    if (total > GN_STORE_META_MAX)
        return GN_E_FULL;
    uint8_t *bytes = gn_alloc_resize(env->alloc, list->bytes, total);
    if (!bytes)
        return GN_E_NO_MEMORY;
    gn_store_u16(bytes + list->len, (uint16_t)len);
    memcpy(bytes + list->len + LENGTH_BYTES, encoded, len);
    list->bytes = bytes;
    list->len = total;
    return GN_OK;
}

enum gn_err gn_files_damage_save(const struct gn_files_damage *list, const struct gn_files_env *env)
{
    gn_host_flush(env->host);
    if (list->len > 0)
        return gn_store_meta_put(env->store, STORED_NAME, gn_slice_of(list->bytes, list->len));
    const enum gn_err err = gn_store_meta_del(env->store, STORED_NAME);
    return err == GN_E_NOT_FOUND ? GN_OK : err;
}

void gn_files_damage_fini(struct gn_files_damage *list, const struct gn_files_env *env)
{
    gn_alloc_free(env->alloc, list->bytes);
    *list = (struct gn_files_damage){0};
}
