/* overlay/folder/index/trashed.c - stores the entries that describe the files in the trash. */
#include "overlay/folder/index/trashed.h"

#include <string.h>

#include "base/check.h"
#include "overlay/folder/index/index.h"
#include "overlay/folder/index/problems.h"
#include "overlay/folder/path.h"

enum { WAS_REMOVED = 1, WAS_DAMAGED = 2, WAS_LINKED = 4, IS_INHERITED = 8, IS_OWN = 16 };

static bool decode(struct gn_folder_store *s, struct gn_folder_trash_entry *e, struct gn_slice value)
{
    struct gn_reader r;
    gn_reader_init(&r, value);
    e->serial = gn_reader_u64(&r);
    e->trashed_at = gn_reader_u64(&r);
    const uint8_t flags = gn_reader_u8(&r);
    e->removed = (flags & WAS_REMOVED) != 0;
    e->damaged = (flags & WAS_DAMAGED) != 0;
    e->doubtful = false;
    e->linked = (flags & WAS_LINKED) != 0;
    e->is_own = (flags & IS_OWN) != 0;
    gn_folder_content_read(&r, &e->content);
    gn_folder_stat_read(&r, &e->stat);
    e->path = gn_folder_string_read(&r);
    e->slot = gn_folder_string_read(&r);
    const bool is_format_1 = gn_reader_left(&r) == 0;
    e->is_inherited = is_format_1 || (flags & IS_INHERITED) != 0;
    e->aged_from = is_format_1 ? e->trashed_at : gn_reader_u64(&r);
    e->since = is_format_1 ? 0 : gn_reader_u64(&r);
    return gn_folder_store_decoded(s, &r);
}

bool gn_folder_trashed_load(struct gn_folder_store *s, struct gn_folder_trash_entry *e, uint64_t serial)
{
    const struct gn_folder_key key = gn_folder_key_number(GN_FOLDER_T_TRASH, serial);
    struct gn_slice value;
    return gn_folder_store_get(s, &key, &value) && decode(s, e, value);
}

struct gn_folder_cursor gn_folder_trashed_from(const struct gn_folder_store *s, uint64_t serial)
{
    struct gn_folder_cursor c = gn_folder_store_cursor(s, gn_folder_key_table(GN_FOLDER_T_TRASH));
    gn_folder_key_add_number(&c.key, serial);
    return c;
}

bool gn_folder_trashed_next(struct gn_folder_store *s, struct gn_folder_cursor *c, struct gn_folder_trash_entry *e)
{
    return gn_folder_store_next(s, c) && decode(s, e, c->value);
}

struct gn_folder_key gn_folder_trashed_roots(const struct gn_folder_content *content)
{
    struct gn_folder_key key = gn_folder_key_root(GN_FOLDER_T_ROOTS, &content->root);
    const uint8_t place = GN_FOLDER_IN_TRASH;
    gn_folder_key_add(&key, &place, 1);
    return key;
}

struct gn_folder_key gn_folder_trashed_versions(const char *path)
{
    return gn_folder_key_children(GN_FOLDER_T_VERSIONS, path);
}

bool gn_folder_trashed_next_older(struct gn_folder_store *s, struct gn_folder_cursor *c,
                                  struct gn_folder_trash_entry *e)
{
    while (gn_folder_store_next(s, c)) {
        if (c->key.len == c->prefix_len + 8U &&
            gn_folder_trashed_load(s, e, UINT64_MAX - gn_load_u64(c->key.b + c->prefix_len)))
            return true;
    }
    return false;
}

static struct gn_folder_key version_key(const struct gn_folder_trash_entry *e)
{
    struct gn_folder_key key = gn_folder_trashed_versions(e->path);
    GN_CHECK(!e->removed);
    gn_folder_key_add_number(&key, UINT64_MAX - e->serial);
    return key;
}

void gn_folder_trashed_add_version(struct gn_folder_store *s, const struct gn_folder_trash_entry *e)
{
    const struct gn_folder_key key = version_key(e);
    if (!gn_folder_store_get(s, &key, NULL))
        gn_folder_store_put(s, &key, gn_slice_str(""));
}

void gn_folder_trashed_set_last_removed(struct gn_folder_store *s, const struct gn_folder_trash_entry *e)
{
    const struct gn_folder_key key = gn_folder_key_entry(GN_FOLDER_T_DELETED, e->path);
    uint8_t serial[8];
    gn_store_u64(serial, e->serial);
    gn_folder_store_put(s, &key, gn_slice_of(serial, sizeof serial));
}

/* Returns 0 if the trash has no file that was removed from `path`. */
static uint64_t last_removed_serial(struct gn_folder_store *s, const char *path)
{
    const struct gn_folder_key key = gn_folder_key_entry(GN_FOLDER_T_DELETED, path);
    struct gn_slice value;
    return gn_folder_store_get(s, &key, &value) && value.len == 8U ? gn_load_u64(value.data) : 0;
}

bool gn_folder_trashed_load_last_removed(struct gn_folder_store *s, struct gn_folder_trash_entry *e, const char *path)
{
    const uint64_t serial = last_removed_serial(s, path);
    return serial != 0 && gn_folder_trashed_load(s, e, serial);
}

void gn_folder_trashed_set_findable(struct gn_folder_store *s, const struct gn_folder_trash_entry *e, bool findable)
{
    struct gn_folder_key key = gn_folder_trashed_roots(&e->content);
    gn_folder_key_add_number(&key, UINT64_MAX - e->serial); /* The newest file sorts first. */
    if (findable && e->content.kind == GN_FOLDER_FILE && e->content.length > 0)
        gn_folder_store_put(s, &key, gn_slice_str(e->slot));
    else
        (void)gn_folder_store_del(s, &key);
}

void gn_folder_trashed_save(struct gn_folder_store *s, const struct gn_folder_trash_entry *e)
{
    const struct gn_folder_key key = gn_folder_key_number(GN_FOLDER_T_TRASH, e->serial);
    struct gn_writer w = gn_folder_store_writer(s, sizeof *e + strlen(e->path) + strlen(e->slot));
    if (!gn_folder_store_get(s, &key, NULL))
        s->meta.trash_bytes += e->content.length;
    gn_writer_u64(&w, e->serial);
    gn_writer_u64(&w, e->trashed_at);
    gn_writer_u8(&w, (uint8_t)((e->removed ? WAS_REMOVED : 0) | (e->damaged ? WAS_DAMAGED : 0) |
                               (e->linked ? WAS_LINKED : 0) | (e->is_inherited ? IS_INHERITED : 0) |
                               (e->is_own ? IS_OWN : 0)));
    gn_folder_content_write(&w, &e->content);
    gn_folder_stat_write(&w, &e->stat);
    gn_folder_string_write(&w, e->path);
    gn_folder_string_write(&w, e->slot);
    gn_writer_u64(&w, e->aged_from);
    gn_writer_u64(&w, e->since);
    GN_CHECK(!w.overflow || s->error != GN_OK);
    gn_folder_store_put(s, &key, gn_slice_of(w.data, w.len));
    gn_folder_trashed_set_findable(s, e, true);
}

void gn_folder_trashed_drop(struct gn_folder_store *s, const struct gn_folder_trash_entry *e)
{
    const struct gn_folder_key key = gn_folder_key_number(GN_FOLDER_T_TRASH, e->serial);
    if (gn_folder_store_del(s, &key))
        s->meta.trash_bytes -= e->content.length;
    if (!e->removed) {
        const struct gn_folder_key version = version_key(e);
        (void)gn_folder_store_del(s, &version);
    } else if (last_removed_serial(s, e->path) == e->serial) {
        gn_folder_problems_clear(s, GN_FOLDER_T_DELETED, e->path);
    }
    if (e->damaged)
        gn_folder_problems_clear(s, GN_FOLDER_T_REPAIRED, e->path);
    gn_folder_trashed_set_findable(s, e, false);
}
