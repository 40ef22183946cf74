/* storage/store/stored_list.c - loads a list, and changes it by saving a modified copy. */
#include "storage/store/stored_list.h"

#include <string.h>

#include "base/check.h"
#include "base/wipe.h"

#define FORMAT 1U

static void *item_at(const struct gn_stored_list *list, size_t index)
{
    return (uint8_t *)list->items + index * list->type->item_size;
}

static void free_wiped(const struct gn_alloc *alloc, void *data, size_t len)
{
    gn_wipe(data, len);
    gn_alloc_free(alloc, data);
}

/* The array always has one spare item after the last item. */
void gn_stored_list_fini(struct gn_stored_list *list)
{
    if (list->items)
        free_wiped(list->alloc, list->items, (list->len + 1U) * list->type->item_size);
    list->items = NULL;
    list->len = 0;
}

/* Copies all items except `omitted` into an array that has room for another item, in addition to the spare one. */
static enum gn_err copy_list(struct gn_stored_list *out, const struct gn_stored_list *list, const void *omitted)
{
    *out = *list;
    out->len = 0;
    out->items = gn_alloc_zeroed(list->alloc, list->len + 2U, list->type->item_size);
    for (size_t i = 0; out->items && i < list->len; i++)
        if (item_at(list, i) != omitted)
            memcpy(item_at(out, out->len++), item_at(list, i), list->type->item_size);
    return out->items ? GN_OK : GN_E_NO_MEMORY;
}

static enum gn_err load_entry(struct gn_stored_list *list, const struct gn_stored_list_value *value,
                              struct gn_reader *r)
{
    struct gn_stored_list grown;
    if (copy_list(&grown, list, NULL))
        return GN_E_NO_MEMORY;
    gn_stored_list_fini(list);
    *list = grown;
    void *item = item_at(list, list->len);
    if (!value->read(item, r) || r->failed)
        return GN_E_CORRUPT;
    if (value->merge && !value->merge(list, item))
        return GN_OK;
    if (list->len == list->type->len_max)
        return GN_E_CORRUPT;
    list->len++;
    return GN_OK;
}

static enum gn_err load_value(struct gn_stored_list *list, const struct gn_stored_list_value *value)
{
    struct gn_slice bytes;
    struct gn_reader r;
    enum gn_err err = gn_store_meta_get(list->store, &bytes, value->name);
    if (err)
        return err == GN_E_NOT_FOUND ? GN_OK : err;
    gn_reader_init(&r, bytes);
    if (gn_reader_u8(&r) != FORMAT)
        return r.failed ? GN_E_CORRUPT : GN_E_VERSION;
    while (!err && gn_reader_left(&r) > 0)
        err = load_entry(list, value, &r);
    return err;
}

enum gn_err gn_stored_list_load(struct gn_stored_list *out, const struct gn_stored_list_type *type,
                                const struct gn_alloc *alloc, struct gn_store *store)
{
    enum gn_err err = GN_OK;
    *out = (struct gn_stored_list){.type = type, .alloc = alloc, .store = store};
    for (size_t i = 0; !err && i < GN_ARRAY_LEN(type->values) && type->values[i].name; i++)
        err = load_value(out, &type->values[i]);
    return err;
}

void gn_stored_list_prune(struct gn_stored_list *list, gn_stored_list_filter_fn is_live, const void *data)
{
    size_t kept = 0;
    for (size_t i = 0; i < list->len; i++)
        if (is_live(data, item_at(list, i)))
            memmove(item_at(list, kept++), item_at(list, i), list->type->item_size);
    if (kept < list->len)
        gn_wipe(item_at(list, kept), (list->len + 1U - kept) * list->type->item_size);
    list->len = kept;
}

static enum gn_err save_value(const struct gn_stored_list *list, const struct gn_stored_list_value *value)
{
    const size_t cap = 1U + list->len * value->entry_max;
    struct gn_writer w;
    uint8_t *bytes = gn_alloc_zeroed(list->alloc, cap, 1);
    if (!bytes)
        return GN_E_NO_MEMORY;
    gn_writer_init(&w, bytes, cap);
    gn_writer_u8(&w, FORMAT);
    for (size_t i = 0; i < list->len; i++)
        value->write(&w, item_at(list, i));
    GN_CHECK(!w.overflow);
    const enum gn_err err = gn_store_meta_put(list->store, value->name, gn_slice_of(bytes, w.len));
    free_wiped(list->alloc, bytes, cap);
    return err;
}

static enum gn_err save_list(const struct gn_stored_list *list)
{
    enum gn_err err = gn_store_begin(list->store);
    if (err)
        return err;
    for (size_t i = 0; !err && i < GN_ARRAY_LEN(list->type->values) && list->type->values[i].name; i++)
        err = save_value(list, &list->type->values[i]);
    if (!err)
        return gn_store_commit(list->store);
    gn_store_rollback(list->store);
    return err;
}

enum gn_err gn_stored_list_replace(struct gn_stored_list *list, const void *removed, const void *added,
                                   gn_stored_list_filter_fn is_live, const void *data)
{
    struct gn_stored_list next;
    if (copy_list(&next, list, removed))
        return GN_E_NO_MEMORY;
    GN_CHECK(next.len + (removed != NULL) == list->len);
    if (is_live)
        gn_stored_list_prune(&next, is_live, data);
    if (added)
        memcpy(item_at(&next, next.len++), added, list->type->item_size);
    const enum gn_err err = next.len > list->type->len_max ? GN_E_FULL : save_list(&next);
    gn_stored_list_fini(err ? &next : list);
    if (!err)
        *list = next;
    return err;
}
