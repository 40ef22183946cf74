/* node/names/names.c - stores local names, former names of spaces and removed peers as values in the store.
 *
 * Each value is a format number (1 byte), followed by the entries: kind (1), id (32), name length (1) and name.
 */
#include "node/names/names.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "node/host/host.h"
#include "storage/store/store.h"

#define FORMAT 1U
#define REMOVED_VALUE "names.removed"
#define RESTORED_VALUE "names.restored"
#define ENTRY_HEAD (2U + sizeof(struct gn_id))

struct list {
    const char *stored_as; /* The name of the value in the store. */
    uint8_t *value;        /* The encoded list as it is saved in the store, or NULL if no list has been saved. */
    size_t len;
};

struct gn_names {
    struct gn_host *host;
    struct gn_store *store;
    struct list current;
    struct list former; /* Oldest first. A name stays in this list when it is assigned again. */
    struct list removed;
    struct list restored; /* The removals from a backup that the user has not repeated since the restore. */
    struct list adopted;  /* The current names that the user has not chosen. */
};

static bool is_same_name(struct gn_slice a, struct gn_slice b)
{
    return a.len == b.len && (a.len == 0 || strncasecmp((const char *)a.data, (const char *)b.data, a.len) == 0);
}

bool gn_names_is_valid(struct gn_slice name)
{
    for (size_t i = 0; i < name.len; i++) {
        const uint8_t c = name.data[i];
        const bool alnum = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9');
        if (!alnum && (i == 0 || (c != '.' && c != '_' && c != '-')))
            return false;
    }
    return name.len >= 1 && name.len <= GN_API_NAME_MAX && !is_same_name(name, gn_slice_str("own"));
}

bool gn_names_next(struct gn_api_name *out, struct gn_slice *entries)
{
    if (entries->len < ENTRY_HEAD || entries->data[0] > GN_API_NAME_SPACE)
        return false;
    out->kind = (enum gn_api_name_kind)entries->data[0];
    memcpy(out->id.b, entries->data + 1, sizeof out->id.b);
    out->name = gn_slice_of(entries->data + ENTRY_HEAD, entries->data[ENTRY_HEAD - 1U]);
    const size_t size = ENTRY_HEAD + out->name.len;
    if (size > entries->len || !gn_names_is_valid(out->name))
        return false;
    *entries = gn_slice_of(entries->data + size, entries->len - size);
    return true;
}

static struct gn_slice entries_of(const struct list *list)
{
    return list->value ? gn_slice_of(list->value + 1, list->len - 1U) : gn_slice_of(NULL, 0);
}

struct gn_slice gn_names_entries(const struct gn_names *names)
{
    return entries_of(&names->current);
}

struct gn_slice gn_names_former_entries(const struct gn_names *names)
{
    return entries_of(&names->former);
}

struct gn_slice gn_names_removed_entries(const struct gn_names *names)
{
    return entries_of(&names->removed);
}

/* ---- Lookups ---- */

static bool find_in(const struct list *list, struct gn_api_name *out, struct gn_slice name)
{
    for (struct gn_slice rest = entries_of(list); gn_names_next(out, &rest);)
        if (is_same_name(out->name, name))
            return true;
    return false;
}

bool gn_names_find(const struct gn_names *names, struct gn_api_name *out, struct gn_slice name)
{
    return find_in(&names->current, out, name);
}

bool gn_names_find_former(const struct gn_names *names, struct gn_api_name *out, struct gn_slice name)
{
    return !find_in(&names->current, out, name) && find_in(&names->former, out, name);
}

bool gn_names_find_peer(const struct gn_names *names, struct gn_id *out, struct gn_slice name)
{
    struct gn_api_name entry;
    if (!gn_names_find(names, &entry, name) || entry.kind != GN_API_NAME_PEER)
        return false;
    *out = entry.id;
    return true;
}

static struct gn_slice name_in(const struct list *list, const struct gn_id *id)
{
    struct gn_api_name entry;
    for (struct gn_slice rest = entries_of(list); gn_names_next(&entry, &rest);)
        if (gn_id_eq(&entry.id, id))
            return entry.name;
    return gn_slice_of(NULL, 0);
}

struct gn_slice gn_names_of(const struct gn_names *names, const struct gn_id *id)
{
    return name_in(&names->current, id);
}

bool gn_names_is_removed(const struct gn_names *names, const struct gn_id *peer)
{
    return name_in(&names->removed, peer).len > 0;
}

bool gn_names_is_restored_removal(const struct gn_names *names, const struct gn_id *peer)
{
    return name_in(&names->restored, peer).len > 0;
}

const char *gn_names_label(const struct gn_names *names, char out[GN_NAMES_LABEL_MAX], const struct gn_id *id,
                           const char *hint)
{
    const struct gn_slice name = gn_names_of(names, id);
    gn_id_print(out, id);
    if (name.len > 0)
        (void)snprintf(out, GN_NAMES_LABEL_MAX, "%.*s", (int)name.len, (const char *)name.data);
    else
        (void)snprintf(out + 8, GN_NAMES_LABEL_MAX - 8U, "%s%s%s", *hint ? " (" : "", hint, *hint ? ")" : "");
    return out;
}

const char *gn_names_expand_peer(const struct gn_names *names, char buffer[GN_NAMES_ADDRESS_MAX], const char *text)
{
    struct gn_id id;
    const size_t len = strcspn(text, "@");
    if (strlen(text + len) >= GN_NAMES_ADDRESS_MAX - GN_ID_TEXT_LEN ||
        !gn_names_find_peer(names, &id, gn_slice_of(text, len)))
        return text;
    gn_id_print(buffer, &id);
    (void)snprintf(buffer + GN_ID_TEXT_LEN, GN_NAMES_ADDRESS_MAX - GN_ID_TEXT_LEN, "%s", text + len);
    return buffer;
}

/* ---- Changes ---- */

static void write_entry(struct gn_writer *w, const struct gn_api_name *entry)
{
    gn_writer_u8(w, (uint8_t)entry->kind);
    gn_writer_bytes(w, entry->id.b, sizeof entry->id.b);
    gn_writer_u8(w, (uint8_t)entry->name.len);
    gn_writer_bytes(w, entry->name.data, entry->name.len);
}

/* Starts a new version of `list`, with space for one more entry. Returns the buffer, or NULL. */
static uint8_t *begin_list(struct gn_writer *w, const struct list *list)
{
    const size_t cap = 1U + list->len + ENTRY_HEAD + GN_API_NAME_MAX;
    uint8_t *value = malloc(cap);
    if (value) {
        gn_writer_init(w, value, cap);
        gn_writer_u8(w, FORMAT);
    }
    return value;
}

/* Saves `value` and takes its ownership. The list in memory changes only if it was saved successfully. */
static enum gn_err save_list(struct gn_names *names, struct list *list, uint8_t *value, size_t len)
{
    /* Commit the pending database transaction, so that the next write is committed to disk immediately. */
    if (names->host)
        gn_host_flush(names->host);
    const enum gn_err err = gn_store_meta_put(names->store, list->stored_as, gn_slice_of(value, len));
    if (err) {
        free(value);
        return err;
    }
    free(list->value);
    list->value = value;
    list->len = len;
    return GN_OK;
}

/* Appends `retired` to the former names. A full list drops its oldest entry. */
static enum gn_err add_former(struct gn_names *names, const struct gn_api_name *retired)
{
    struct gn_api_name entry;
    struct gn_writer w;
    size_t others = 0;
    uint8_t *value = begin_list(&w, &names->former);
    if (!value)
        return GN_E_NO_MEMORY;
    for (struct gn_slice rest = entries_of(&names->former); gn_names_next(&entry, &rest);)
        others += !is_same_name(entry.name, retired->name);
    for (struct gn_slice rest = entries_of(&names->former); gn_names_next(&entry, &rest);)
        if (!is_same_name(entry.name, retired->name) && others-- < GN_NAMES_MAX)
            write_entry(&w, &entry);
    write_entry(&w, retired);
    return save_list(names, &names->former, value, w.len);
}

/* Removes the entry of `id`, adds the entry `added` unless it is NULL, and saves the list. */
static enum gn_err replace_in(struct gn_names *names, struct list *list, const struct gn_id *id,
                              const struct gn_api_name *added)
{
    struct gn_api_name entry;
    struct gn_writer w;
    uint8_t *value = begin_list(&w, list);
    if (!value)
        return GN_E_NO_MEMORY;
    for (struct gn_slice rest = entries_of(list); gn_names_next(&entry, &rest);)
        if (!gn_id_eq(&entry.id, id))
            write_entry(&w, &entry);
    if (added)
        write_entry(&w, added);
    return save_list(names, list, value, w.len);
}

/* The previous name of a space is saved as a former name first, so that no crash can leave it in neither list. */
static enum gn_err replace_entry(struct gn_names *names, const struct gn_id *id, const struct gn_api_name *added)
{
    struct gn_api_name entry;
    const bool retires = gn_names_find(names, &entry, gn_names_of(names, id)) && entry.kind == GN_API_NAME_SPACE &&
                         !(added && is_same_name(added->name, entry.name));
    enum gn_err err = retires ? add_former(names, &entry) : GN_OK;
    if (!err && name_in(&names->adopted, id).len > 0)
        err = replace_in(names, &names->adopted, id, NULL);
    return err ? err : replace_in(names, &names->current, id, added);
}

bool gn_names_is_adopted(const struct gn_names *names, const struct gn_id *id)
{
    const struct gn_slice name = gn_names_of(names, id);
    return name.len > 0 && is_same_name(name_in(&names->adopted, id), name);
}

/* An adopted name does not pass to another space, because that would redirect writes. */
static bool yields_to(const struct gn_names *names, const struct gn_api_name *holder, const struct gn_api_name *entry)
{
    return entry->kind == GN_API_NAME_PEER && is_same_name(holder->name, entry->name) &&
           gn_names_is_adopted(names, &holder->id);
}

enum gn_err gn_names_check(const struct gn_names *names, const struct gn_api_name *entry)
{
    struct gn_api_name other;
    size_t others = 0;
    if (!gn_names_is_valid(entry->name))
        return GN_E_INVALID;
    for (struct gn_slice rest = gn_names_entries(names); gn_names_next(&other, &rest);) {
        if (gn_id_eq(&other.id, &entry->id) || yields_to(names, &other, entry))
            continue;
        if (is_same_name(other.name, entry->name))
            return GN_E_EXISTS;
        others++;
    }
    return others < GN_NAMES_MAX ? GN_OK : GN_E_LIMIT;
}

enum gn_err gn_names_set(struct gn_names *names, const struct gn_api_name *entry)
{
    struct gn_api_name holder;
    enum gn_err err = gn_names_check(names, entry);
    if (!err && gn_names_find(names, &holder, entry->name) && yields_to(names, &holder, entry))
        err = replace_entry(names, &holder.id, NULL);
    return err ? err : replace_entry(names, &entry->id, entry);
}

enum gn_err gn_names_adopt(struct gn_names *names, const struct gn_api_name *entry)
{
    const enum gn_err err = gn_names_set(names, entry);
    return err ? err : replace_in(names, &names->adopted, &entry->id, entry);
}

enum gn_err gn_names_remove(struct gn_names *names, const struct gn_id *id)
{
    return gn_names_of(names, id).len > 0 ? replace_entry(names, id, NULL) : GN_E_NOT_FOUND;
}

enum gn_err gn_names_mark_removed(struct gn_names *names, const struct gn_id *peer, struct gn_slice label)
{
    char id[GN_ID_TEXT_LEN + 1U];
    struct gn_api_name entry;
    size_t count = 0;
    const enum gn_err err =
        gn_names_is_restored_removal(names, peer) ? replace_in(names, &names->restored, peer, NULL) : GN_OK;
    if (err || gn_names_is_removed(names, peer))
        return err;
    for (struct gn_slice rest = entries_of(&names->removed); gn_names_next(&entry, &rest);)
        count++;
    gn_id_print(id, peer);
    entry = (struct gn_api_name){
        .kind = GN_API_NAME_PEER, .id = *peer, .name = gn_names_is_valid(label) ? label : gn_slice_of(id, 8)};
    return count < GN_NAMES_REMOVED_MAX ? replace_in(names, &names->removed, peer, &entry) : GN_E_LIMIT;
}

enum gn_err gn_names_readmit(struct gn_names *names, const struct gn_id *peer)
{
    return gn_names_is_removed(names, peer) ? replace_in(names, &names->removed, peer, NULL) : GN_OK;
}

/* ---- Lifetime ---- */

static enum gn_err load_list(struct list *list, struct gn_store *store)
{
    struct gn_slice stored;
    struct gn_api_name entry;
    const enum gn_err err = gn_store_meta_get(store, &stored, list->stored_as);
    if (err)
        return err == GN_E_NOT_FOUND ? GN_OK : err;
    if (stored.len == 0 || stored.data[0] != FORMAT)
        return stored.len > 0 && stored.data[0] > FORMAT ? GN_E_VERSION : GN_E_CORRUPT;
    list->value = malloc(stored.len);
    if (!list->value)
        return GN_E_NO_MEMORY;
    memcpy(list->value, stored.data, stored.len);
    list->len = stored.len;
    struct gn_slice rest = entries_of(list);
    while (gn_names_next(&entry, &rest))
        continue;
    return rest.len == 0 ? GN_OK : GN_E_CORRUPT;
}

enum gn_err gn_names_note_restore(struct gn_store *store)
{
    struct list removed = {.stored_as = REMOVED_VALUE};
    enum gn_err err = load_list(&removed, store);
    if (!err && removed.value)
        err = gn_store_meta_put(store, RESTORED_VALUE, gn_slice_of(removed.value, removed.len));
    free(removed.value);
    return err;
}

enum gn_err gn_names_new(struct gn_names **out, struct gn_host *host, struct gn_store *store)
{
    struct gn_names *names = calloc(1, sizeof *names);
    *out = NULL;
    if (!names)
        return GN_E_NO_MEMORY;
    *names = (struct gn_names){.host = host,
                               .store = store,
                               .current.stored_as = "names",
                               .former.stored_as = "names.former",
                               .adopted.stored_as = "names.adopted",
                               .removed.stored_as = REMOVED_VALUE,
                               .restored.stored_as = RESTORED_VALUE};
    enum gn_err err = load_list(&names->current, store);
    if (!err)
        err = load_list(&names->former, store);
    if (!err)
        err = load_list(&names->adopted, store);
    if (!err)
        err = load_list(&names->removed, store);
    if (!err)
        err = load_list(&names->restored, store);
    if (err)
        gn_names_free(names);
    else
        *out = names;
    return err;
}

void gn_names_free(struct gn_names *names)
{
    if (!names)
        return;
    free(names->current.value);
    free(names->former.value);
    free(names->adopted.value);
    free(names->removed.value);
    free(names->restored.value);
    free(names);
}
