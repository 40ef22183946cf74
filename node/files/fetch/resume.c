/* node/files/fetch/resume.c - encodes the running transfers as two values of the store.
 *
 * Transfers of a part of a folder have their own value. An earlier release does not read that value, so it cannot
 * mistake them for transfers of the whole folder. After its entries, a value has an extension with further fields of
 * each entry, which release 0.4.0 and earlier ones ignore.
 */
#include "node/files/fetch/resume.h"

#include "node/files/selection.h"
#include "overlay/files/link.h"

#define SAVED_NAME "files.transfers"
#define SELECTIONS_NAME "files.selections" /* The same format, with the patterns at the end of each entry. */

/* Version 1 of the stored list had no folder_ino. */
#define SAVED_VERSION 2U
/* The value of the byte `overwrite` for a transfer that also deletes. An earlier release only overwrites. */
#define SAVED_PRUNES 2U
/* One byte for each transfer follows the extensions. Release 0.6.0 and earlier ones ignore these bytes. */
#define SAVED_KEEPS_NAME 1U
#define EXTENSION_VERSION 1U
#define EXTENSION_MAX (1U + 8U + 2U + 2U + GN_FILES_REUSE_MAX)
#define SAVED_ENTRY_MAX (8U + 1U + 8U + 2U + GN_FILE_LINK_MAX + 2U + GN_BLOB_PATH_MAX + EXTENSION_MAX + 1U)

static_assert(3U + GN_FILES_TRANSFERS_MAX * SAVED_ENTRY_MAX <= GN_STORE_META_MAX,
              "the list of transfers must fit into one stored value");
static_assert(3U + GN_FILES_SELECTIONS_MAX * (SAVED_ENTRY_MAX + 2U + GN_FILES_ONLY_BYTES) <= GN_STORE_META_MAX,
              "the list of selections must fit into one stored value");

static void write_saved_text(struct gn_writer *w, const char *text)
{
    size_t len = text ? strlen(text) : 0;
    gn_writer_u16(w, (uint16_t)len);
    gn_writer_bytes(w, text, len);
}

/* Stores either the transfers that have patterns, or the other transfers. */
static enum gn_err save_list(const struct gn_files_env *env, const struct gn_files_saved *saved, size_t len,
                             bool selections)
{
    struct gn_writer w;
    struct gn_slice stored;
    size_t count = 0;
    for (size_t i = 0; i < len; i++)
        count += (saved[i].only != NULL) == selections;
    if (selections && count == 0)
        return gn_store_meta_get(env->store, &stored, SELECTIONS_NAME) ? GN_OK
                                                                       : gn_store_meta_del(env->store, SELECTIONS_NAME);
    const size_t cap = 3U + count * (SAVED_ENTRY_MAX + (selections ? 2U + GN_FILES_ONLY_BYTES : 0U));
    uint8_t *bytes = gn_alloc_zeroed(env->alloc, 1, cap);
    if (!bytes)
        return GN_E_NO_MEMORY;
    gn_writer_init(&w, bytes, cap);
    gn_writer_u8(&w, SAVED_VERSION);
    gn_writer_u16(&w, (uint16_t)count);
    for (size_t i = 0; i < len; i++) {
        if ((saved[i].only != NULL) != selections)
            continue;
        gn_writer_u64(&w, saved[i].id);
        gn_writer_u8(&w, saved[i].prunes ? SAVED_PRUNES : saved[i].overwrite ? 1U : 0U);
        gn_writer_u64(&w, saved[i].folder_ino);
        write_saved_text(&w, saved[i].link);
        write_saved_text(&w, saved[i].path);
        if (selections)
            write_saved_text(&w, saved[i].only);
    }
    for (size_t i = 0; i < len; i++) {
        if ((saved[i].only != NULL) != selections)
            continue;
        gn_writer_u8(&w, EXTENSION_VERSION);
        gn_writer_u64(&w, saved[i].anchor.ino);
        gn_writer_u16(&w, saved[i].anchor.len);
        write_saved_text(&w, saved[i].reuse);
    }
    for (size_t i = 0; i < len; i++) {
        if ((saved[i].only != NULL) == selections)
            gn_writer_u8(&w, saved[i].keeps_name ? SAVED_KEEPS_NAME : 0U);
    }
    const enum gn_err err =
        gn_store_meta_put(env->store, selections ? SELECTIONS_NAME : SAVED_NAME, gn_slice_of(bytes, w.len));
    gn_alloc_free(env->alloc, bytes);
    return err;
}

enum gn_err gn_files_resume_save(const struct gn_files_env *env, const struct gn_files_saved *saved, size_t len)
{
    gn_host_flush(env->host);
    const enum gn_err err = save_list(env, saved, len, false);
    return err ? err : save_list(env, saved, len, true);
}

static char *read_saved_text(const struct gn_files_env *env, struct gn_reader *r)
{
    struct gn_slice s = gn_reader_take(r, gn_reader_u16(r));
    char *text = r->failed ? NULL : gn_alloc_zeroed(env->alloc, 1, s.len + 1U);
    if (text && s.len > 0)
        memcpy(text, s.data, s.len);
    return text;
}

struct stored_list {
    struct gn_reader entries, extension, names;
    uint8_t version;
    bool selections;
};

static void find_extension(struct stored_list *list, uint16_t count)
{
    struct gn_reader *r = &list->extension;
    *r = list->entries;
    for (uint16_t i = 0; i < count; i++) {
        (void)gn_reader_take(r, list->version >= 2U ? 8U + 1U + 8U : 8U + 1U);
        for (unsigned texts = list->selections ? 3U : 2U; texts > 0; texts--)
            (void)gn_reader_take(r, gn_reader_u16(r));
    }
    for (list->names = *r; count > 0; count--) {
        (void)gn_reader_take(&list->names, 1U + 8U + 2U);
        (void)gn_reader_take(&list->names, gn_reader_u16(&list->names));
    }
}

/* Returns the text that saved->reuse borrows, or NULL. */
static char *read_extension(const struct gn_files_env *env, struct gn_reader *r, struct gn_files_saved *saved)
{
    if (gn_reader_u8(r) != EXTENSION_VERSION)
        r->failed = true;
    const uint64_t ino = gn_reader_u64(r);
    const uint16_t len = gn_reader_u16(r);
    char *reuse = read_saved_text(env, r);
    if (reuse) {
        saved->anchor = (struct gn_files_anchor){.ino = ino, .len = len};
        saved->reuse = reuse[0] == '/' && strlen(reuse) <= GN_FILES_REUSE_MAX ? reuse : NULL;
    }
    return reuse;
}

static void load_transfer(const struct gn_files_env *env, struct stored_list *list, gn_files_resume_fn fn, void *data)
{
    struct gn_reader *r = &list->entries;
    const bool selections = list->selections;
    struct gn_files_saved saved = {.id = gn_reader_u64(r), .is_chosen = true};
    const uint8_t overwrite = gn_reader_u8(r);
    saved.overwrite = overwrite != 0;
    saved.prunes = overwrite == SAVED_PRUNES;
    saved.folder_ino = list->version >= 2U ? gn_reader_u64(r) : 0;
    char *link = read_saved_text(env, r);
    char *path = read_saved_text(env, r);
    char *only = selections ? read_saved_text(env, r) : NULL;
    char *reuse = read_extension(env, &list->extension, &saved);
    saved.keeps_name = gn_reader_u8(&list->names) == SAVED_KEEPS_NAME;
    saved.link = link;
    saved.only = only;
    saved.path = path && path[0] ? path : NULL;
    const enum gn_err err = link && path && (only || !selections) ? fn(data, &saved) : GN_E_CORRUPT;
    if (err)
        GN_LOG(env->log, GN_LOG_WARN, "files.transfer.lost", GN_F_U64("transfer", saved.id), GN_F_ERR("err", err));
    gn_alloc_free(env->alloc, link);
    gn_alloc_free(env->alloc, path);
    gn_alloc_free(env->alloc, only);
    gn_alloc_free(env->alloc, reuse);
}

static void load_list(const struct gn_files_env *env, bool selections, gn_files_resume_fn fn, void *data)
{
    struct gn_slice stored;
    struct gn_reader r;
    if (gn_store_meta_get(env->store, &stored, selections ? SELECTIONS_NAME : SAVED_NAME))
        return;
    /* The value is copied because `fn` uses the store, which invalidates `stored`. */
    uint8_t *copy = gn_alloc_zeroed(env->alloc, 1, stored.len + 1U);
    if (!copy)
        return;
    if (stored.len > 0)
        memcpy(copy, stored.data, stored.len);
    gn_reader_init(&r, gn_slice_of(copy, stored.len));
    const uint8_t version = gn_reader_u8(&r);
    const uint16_t n = gn_reader_u16(&r);
    struct stored_list list = {.entries = r, .version = version, .selections = selections};
    find_extension(&list, n);
    for (uint16_t i = 0; version >= 1U && version <= SAVED_VERSION && i < n && !list.entries.failed; i++)
        load_transfer(env, &list, fn, data);
    gn_alloc_free(env->alloc, copy);
}

void gn_files_resume_load(const struct gn_files_env *env, gn_files_resume_fn fn, void *data)
{
    load_list(env, false, fn, data);
    load_list(env, true, fn, data);
}
