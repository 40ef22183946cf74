/* node/backup/settle.c - examines the databases and settings of a restored node, before the node first starts. */
#include "node/backup/settle.h"

#include <errno.h>
#include <inttypes.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/os_clock.h"
#include "node/access/invitations.h"
#include "node/config/edit.h"
#include "node/config/validate.h"
#include "node/files/catalog/catalog.h"
#include "node/files/fetch/resume.h"
#include "node/folders/settings.h"
#include "node/names/names.h"
#include "node/spaces/members/roster.h"
#include "node/spaces/replica/default_note.h"
#include "node/spaces/replica/store.h"
#include "node/spaces/spaces.h"
#include "node/system/os_datadir.h"
#include "node/system/own_files.h"
#include "node/system/private_network.h"
#include "overlay/folder/disk.h"
#include "storage/blob/os_blob_folder.h"
#include "storage/spaces/lmdb_repair.h"
#include "storage/store/lmdb_store.h"

#define ENTRIES_AT_ONCE 128U
#define LOWEST_VERSION "lowest-version" /* The name of a value in the store, which is: format u8, version u64. */
#define LOWEST_VERSION_FORMAT 1U
#define LOWEST_VERSION_BYTES 9U
#define VERSION_STEP_MIN (UINT64_C(1) << 32U)

/* A number of files that share a problem, with the path of the first file. */
struct tally {
    uint64_t count;
    char first[304];
};

struct settling {
    const char *folder;
    const struct gn_id *original;
    const struct gn_backup_notices *notices;
    struct gn_files_env env; /* Only the store, the blob folder's path, the allocator and the log are set. */
    struct gn_blob_entry entries[ENTRIES_AT_ONCE];
    size_t len;
    struct tally missing, touched, denied;
    uint64_t lost_members;    /* Files of folders that were stored in the data folder. */
    char moved_key[PATH_MAX]; /* The former path of the network key that was restored as a copy, or "". */
};

/* ---- Shared and fetched files ---- */

static void add_to_tally(struct tally *t, const char *path)
{
    if (t->count++ == 0)
        (void)snprintf(t->first, sizeof t->first, "%.300s", path);
}

static bool has_entry_time(const struct stat *st, const struct gn_blob_entry *e)
{
    return (int64_t)st->st_mtim.tv_sec * 1000000000 + st->st_mtim.tv_nsec == e->mtime_ns;
}

/* Counts `path` and returns true if this user may not find out whether the path exists. */
static bool count_if_denied(struct settling *s, const char *path)
{
    const bool is_denied = access(path, F_OK) != 0 && errno == EACCES;
    if (is_denied)
        add_to_tally(&s->denied, path);
    return is_denied;
}

/* Names a listed file or folder that the node cannot serve. */
static void check_listed(struct settling *s, const struct gn_blob_entry *e, bool is_present)
{
    char name[GN_NAME_COMPONENT_MAX + 1U], path[GN_BLOB_PATH_MAX + 1U];
    const char *kind = e->flags & GN_BLOB_MANIFEST ? "folder" : "file";
    const bool is_fetched = (e->flags & GN_BLOB_FETCHED) != 0;
    gn_files_listing_read(s->env.store, name, path, e);
    if (!is_present && (e->flags & GN_BLOB_OWN_FILE))
        gn_backup_notice(s->notices, "the backup lacks the %s of the %s %.300s. %s it again",
                         e->flags & GN_BLOB_MANIFEST ? "index" : "content", kind, *path ? path : name,
                         is_fetched ? "Fetch" : "Share");
    else if ((!is_present || (*path && access(path, F_OK) != 0)) && !count_if_denied(s, *path ? path : e->path))
        gn_backup_notice(
            s->notices, "the %s %s %.300s is missing or differs on this machine. Copy it there, or %s it again",
            is_fetched ? "fetched" : "shared", kind, *path ? path : e->path, is_fetched ? "fetch" : "share");
}

/* The entry of a file in the data folder gets the new path and inode. Its time stays, so damage is still detected. */
static enum gn_err settle_entry(struct settling *s, struct gn_blob_entry *e)
{
    struct stat st;
    const bool is_own = (e->flags & GN_BLOB_OWN_FILE) != 0;
    const enum gn_err err = is_own ? gn_files_own_path(&s->env, e->path, &e->id) : GN_OK;
    if (err)
        return err;
    const bool is_present = stat(e->path, &st) == 0 && S_ISREG(st.st_mode) && (uint64_t)st.st_size == e->length;
    if (!(e->flags & GN_BLOB_MEMBER))
        check_listed(s, e, is_present);
    else if (!is_present && is_own)
        s->lost_members++;
    else if (!is_present && !count_if_denied(s, e->path))
        add_to_tally(&s->missing, e->path);
    if (is_present && !is_own && !has_entry_time(&st, e))
        add_to_tally(&s->touched, e->path);
    if (is_present && is_own) {
        e->inode = (uint64_t)st.st_ino;
        e->dev = (uint64_t)st.st_dev;
    }
    return is_own ? gn_blob_entry_put(s->env.store, e) : GN_OK;
}

/* Deletes the entry of e's patch if the backup has omitted its file. Downloads work without the patch. */
static enum gn_err drop_missing_patch(struct settling *s, struct gn_blob_entry *e)
{
    struct gn_blob_entry patch;
    if (e->flags & GN_BLOB_MEMBER)
        return GN_OK;
    const struct gn_patch_ref ref = gn_files_listing_read_patch(s->env.store, e);
    const struct gn_id id = gn_files_patch_id(&ref);
    if (ref.length == 0 || gn_blob_entry_get(s->env.store, &patch, &id) || !(patch.flags & GN_BLOB_MEMBER) ||
        !(patch.flags & GN_BLOB_OWN_FILE))
        return GN_OK;
    const enum gn_err err = gn_files_own_path(&s->env, patch.path, &id);
    return err || access(patch.path, F_OK) == 0 ? err : gn_store_file_del(s->env.store, &id);
}

static bool collect_restored_entry(void *data, const struct gn_blob_entry *e)
{
    struct settling *s = data;
    s->entries[s->len++] = *e;
    return true;
}

static enum gn_err visit_entries(struct settling *s, enum gn_err (*visit)(struct settling *s, struct gn_blob_entry *e))
{
    struct gn_id after;
    for (const struct gn_id *from = NULL;; from = &after) {
        s->len = 0;
        enum gn_err err = gn_blob_entry_list(s->env.store, NULL, from, ENTRIES_AT_ONCE, collect_restored_entry, s);
        if (!err && s->len > 0)
            err = gn_store_begin(s->env.store);
        if (err || s->len == 0)
            return err;
        for (size_t i = 0; !err && i < s->len; i++)
            err = visit(s, &s->entries[i]);
        if (err)
            gn_store_rollback(s->env.store);
        else
            err = gn_store_commit(s->env.store);
        if (err)
            return err;
        after = s->entries[s->len - 1U].id;
    }
}

static enum gn_err report_transfer(void *data, const struct gn_files_saved *saved)
{
    const struct settling *s = data;
    struct gn_file_link link;
    if (saved->path && saved->folder_ino != 0 && access(saved->path, F_OK) != 0)
        gn_backup_notice(s->notices,
                         "the unfinished download to %.300s starts again if its directory is on this machine. "
                         "Otherwise, cancel it and fetch it again",
                         saved->path);
    else
        gn_backup_notice(s->notices, "the unfinished download %.300s continues, but its incomplete files start again",
                         saved->path ? saved->path
                         : gn_file_link_parse(&link, saved->link, strlen(saved->link)) == GN_OK && *link.name
                             ? link.name
                             : saved->link);
    return GN_OK;
}

/* The backup does not know which invitations and tickets for one device have since been used or revoked. */
static enum gn_err end_invitations(const struct settling *s)
{
    struct gn_stored_list tickets = {.items = NULL};
    struct gn_slice stored;
    const gn_wall_s now = gn_os_clock_wall();
    enum gn_err err = GN_OK;
    if (gn_store_meta_get(s->env.store, &stored, GN_INVITATIONS_VALUE) == GN_OK && stored.len > 1U) {
        gn_backup_notice(s->notices, "the restore has ended all invitations to spaces and folders. Issue new ones");
        err = gn_store_meta_del(s->env.store, GN_INVITATIONS_VALUE);
    }
    err = err ? err : gn_service_tickets_load(&tickets, s->env.alloc, s->env.store);
    for (size_t i = 0; !err && i < tickets.len;) {
        const struct gn_service_ticket *ticket = gn_service_tickets_at(&tickets, i++);
        if (!ticket->once || ticket->expires <= now)
            continue;
        gn_backup_notice(s->notices, "the restore has ended the one-device ticket '%s' of the service '%s'",
                         ticket->name, ticket->service);
        err = gn_service_tickets_delete(&tickets, ticket->service, ticket->name, now);
        i = 0;
    }
    gn_stored_list_fini(&tickets);
    return err;
}

enum gn_err gn_backup_lowest_version(struct gn_store *store, uint64_t *out)
{
    struct gn_slice stored;
    const enum gn_err err = gn_store_meta_get(store, &stored, LOWEST_VERSION);
    *out = 0;
    if (err)
        return err == GN_E_NOT_FOUND ? GN_OK : err;
    if (stored.len != LOWEST_VERSION_BYTES || stored.data[0] != LOWEST_VERSION_FORMAT)
        return GN_E_VERSION;
    *out = gn_load_u64(stored.data + 1);
    return GN_OK;
}

/* The time in microseconds orders two restores of one backup. The minimum step covers a clock that is not set. */
enum gn_err gn_backup_raise_lowest_version(struct gn_store *store)
{
    uint8_t bytes[LOWEST_VERSION_BYTES] = {LOWEST_VERSION_FORMAT};
    const uint64_t now_us = gn_os_clock_wall_ms() * 1000U;
    uint64_t before = 0;
    if (gn_backup_lowest_version(store, &before) == GN_E_VERSION) /* A damaged value is replaced. */
        return GN_E_VERSION;
    gn_store_u64(bytes + 1, now_us > before ? gn_time_max(now_us, VERSION_STEP_MIN) : before + VERSION_STEP_MIN);
    return gn_store_meta_put(store, LOWEST_VERSION, gn_slice_of(bytes, sizeof bytes));
}

static enum gn_err settle_files(struct settling *s, char why[GN_LMDB_STORE_WHY_MAX],
                                const struct gn_lmdb_store_options *options)
{
    char blobs[PATH_MAX], real[PATH_MAX];
    const struct gn_log silent = {.level = GN_LOG_OFF};
    enum gn_err err = gn_datadir_join(blobs, s->folder, "blobs");
    s->env = (struct gn_files_env){
        .path = !err && realpath(blobs, real) ? real : blobs, .alloc = gn_alloc_default(), .log = &silent};
    if (!err)
        err = gn_lmdb_store_open(&s->env.store, why, gn_alloc_default(), options);
    if (!err)
        err = end_invitations(s);
    if (!err)
        err = gn_names_note_restore(s->env.store);
    if (!err)
        err = gn_backup_raise_lowest_version(s->env.store);
    if (!err)
        err = visit_entries(s, drop_missing_patch);
    if (!err)
        err = visit_entries(s, settle_entry);
    if (!err)
        gn_files_resume_load(&s->env, report_transfer, s);
    if (s->env.store)
        gn_store_close(s->env.store);
    s->env = (struct gn_files_env){.store = NULL};
    if (s->missing.count > 0)
        gn_backup_notice(s->notices,
                         "files of shared or fetched folders are missing or differ (%" PRIu64 "), such as %s",
                         s->missing.count, s->missing.first);
    if (s->denied.count > 0)
        gn_backup_notice(
            s->notices, "the node's user has no permission to access shared or fetched paths (%" PRIu64 "), such as %s",
            s->denied.count, s->denied.first);
    if (s->touched.count > 0)
        gn_backup_notice(s->notices,
                         "shared files have a different modification time (%" PRIu64 "), such as %s. The node verifies "
                         "them when it starts, and 'ghostnet files' shows the result",
                         s->touched.count, s->touched.first);
    if (s->lost_members > 0)
        gn_backup_notice(
            s->notices,
            "the backup lacks files of folders that were uploaded or fetched into the data folder (%" PRIu64
            "). 'ghostnet files' shows these folders as changed. Share or fetch them again",
            s->lost_members);
    return err;
}

/* ---- Synced folders ---- */

static void report_folder(const struct settling *s, const char *root)
{
    char path[PATH_MAX];
    if (gn_datadir_join(path, root, GN_FOLDER_MARKER) || access(path, F_OK) != 0)
        gn_backup_notice(
            s->notices,
            "the synced folder %.300s is paused, and its files and trash are not on this machine. Copy the "
            "directory there with its .ghostnet, and run 'ghostnet folder resume'. To download the files "
            "instead, create the directory, resume the folder, and run 'ghostnet folder confirm'",
            root);
    else if (gn_datadir_join(path, s->folder, "folders") || access(path, F_OK) != 0)
        gn_backup_notice(s->notices,
                         "the synced folder %.300s is paused, and the backup lacks the state of its files and its "
                         "trash. After 'ghostnet folder resume', files that other members have deleted or renamed "
                         "return, unless you first remove them from this directory",
                         root);
    else
        gn_backup_notice(s->notices, "the synced folder %.300s is paused. Run 'ghostnet folder resume' to continue",
                         root);
}

/* A folder must not start by itself, because the original node may still be syncing the same directory. */
static enum gn_err pause_folder(const struct settling *s, struct gn_space_store *db, uint32_t space)
{
    uint8_t bytes[GN_FOLDERS_SETTINGS_MAX];
    struct gn_folders_settings settings;
    struct gn_slice stored;
    enum gn_err err = gn_lmdb_space_info(db, &stored, space, GN_SPACES_NOTE_RESERVED);
    if (err || !gn_folders_settings_decode(&settings, stored))
        return err == GN_E_NOT_FOUND ? GN_OK : err;
    report_folder(s, settings.root);
    settings.paused = true;
    err = gn_lmdb_space_begin(db, false);
    if (err)
        return err;
    err = gn_lmdb_space_set_info(db, space, GN_SPACES_NOTE_RESERVED, gn_folders_settings_encode(bytes, &settings));
    if (err)
        gn_lmdb_space_rollback(db);
    return err ? err : gn_lmdb_space_commit(db);
}

static enum gn_err settle_folders(struct settling *s, char why[GN_LMDB_STORE_WHY_MAX],
                                  const struct gn_lmdb_store_options *options)
{
    struct gn_space_store *db = NULL;
    bool repaired = false;
    enum gn_err err = gn_lmdb_repair_open(&db, &repaired, why, gn_alloc_default(), options);
    if (repaired)
        gn_backup_notice(s->notices, "the restored database spaces/ was damaged, and has been rebuilt");
    if (err)
        return err;
    for (uint32_t space = 0; !err;) {
        err = gn_lmdb_space_number(db, &space, space);
        if (!err)
            err = pause_folder(s, db, space);
        /* As a member of a private default space, the lost machine would be sent every later key. */
        if (!err && s->original && !gn_default_note_is_unshared(db, space))
            err = gn_roster_note_original(db, space, s->original);
    }
    gn_lmdb_space_close(db);
    return err == GN_E_NOT_FOUND ? GN_OK : err;
}

static enum gn_err settle_database(struct settling *s, const char *name,
                                   enum gn_err (*settle)(struct settling *s, char why[GN_LMDB_STORE_WHY_MAX],
                                                         const struct gn_lmdb_store_options *options))
{
    char path[PATH_MAX], file[PATH_MAX], why[GN_LMDB_STORE_WHY_MAX] = "";
    struct stat st;
    if (gn_datadir_join(path, s->folder, name) || gn_datadir_join(file, path, "data.mdb") || stat(file, &st) != 0)
        return GN_OK;
    const struct gn_lmdb_store_options options = {.path = path,
                                                  .limit_bytes = (uint64_t)st.st_size + GN_LMDB_STORE_LIMIT};
    const enum gn_err err = settle(s, why, &options);
    if (err != GN_E_CORRUPT && err != GN_E_VERSION)
        return err;
    gn_backup_notice(s->notices, "the restored database %s/ cannot be read: %s", name, *why ? why : gn_err_text(err));
    return GN_OK;
}

/* ---- Files that the settings name ---- */

struct configured_key {
    char path[PATH_MAX];
    size_t folder_len; /* The length of the data folder at the start of `path`, or 0 if the setting is absolute. */
};

/* Fills `out` with the setting `network-key` of the config.ini in `folder`. Returns false if there is none. */
static bool read_configured_key(struct configured_key *out, const char *folder)
{
    char *errors = NULL, settings[PATH_MAX];
    size_t len = 0;
    struct gn_config config;
    FILE *ignored = open_memstream(&errors, &len);
    *out = (struct configured_key){.folder_len = 0};
    /* A relative setting inherits this "./", which distinguishes it from an absolute path in the data folder. */
    if (ignored && gn_datadir_join(settings, folder, "./config.ini") == GN_OK && gn_config_init(&config) == GN_OK) {
        const bool is_read = gn_config_read_file(&config, settings, ignored) == GN_OK;
        const char *key = is_read ? gn_config_text(&config, GN_CONF_NETWORK_KEY) : "";
        const size_t base_len = strlen(settings) - strlen("config.ini");
        out->folder_len = strncmp(key, settings, base_len) == 0 ? strlen(folder) : 0;
        if (out->folder_len > 0)
            (void)snprintf(out->path, sizeof out->path, "%s/%s", folder, key + base_len);
        else
            (void)snprintf(out->path, sizeof out->path, "%s", key);
        gn_config_fini(&config);
    }
    if (ignored)
        (void)fclose(ignored);
    free(errors);
    return out->path[0] != '\0';
}

/* Returns true if `copy` and `original` are two files with the same key. */
static bool is_redundant_key(const char *copy, const char *original)
{
    char why[GN_WHY_MAX];
    struct stat a, b;
    uint8_t *keys[2] = {NULL, NULL};
    size_t lens[2] = {0, 0};
    const bool is_other_file = stat(copy, &a) == 0 && stat(original, &b) == 0 && S_ISREG(b.st_mode) &&
                               (a.st_dev != b.st_dev || a.st_ino != b.st_ino);
    const bool is_equal = is_other_file && gn_settings_read_secret(&keys[0], &lens[0], why, copy) == GN_OK &&
                          gn_settings_read_secret(&keys[1], &lens[1], why, original) == GN_OK && lens[0] == lens[1] &&
                          sodium_memcmp(keys[0], keys[1], lens[0]) == 0;
    for (size_t i = 0; i < 2U && keys[i]; i++) {
        sodium_memzero(keys[i], lens[i]);
        gn_alloc_free(gn_alloc_default(), keys[i]);
    }
    return is_equal;
}

/* Returns true if the setting `key` names the path `recorded`. The folder to which a relative setting referred is
 * unknown, so such a setting is compared with the end of that path. */
static bool names_recorded_key(const struct configured_key *key, const char *recorded)
{
    const char *end = key->path + key->folder_len;
    const size_t len = strlen(recorded);
    const size_t skipped = key->folder_len > 0 && len > strlen(end) ? len - strlen(end) : 0;
    return strcmp(recorded + skipped, end) == 0;
}

/* The saved network key replaces only the file from which it was read, and only if that file is missing, because the
 * user may have chosen a newer key. */
static enum gn_err settle_network_key(struct settling *s)
{
    char copy[PATH_MAX], settings[PATH_MAX], recorded[PATH_MAX], why[GN_CONF_EDIT_WHY_MAX + GN_WHY_MAX];
    struct configured_key configured;
    if (gn_datadir_join(copy, s->folder, GN_BACKUP_NETWORK_KEY) || access(copy, F_OK) != 0 ||
        gn_datadir_join(settings, s->folder, "config.ini") || !gn_private_network_key_path(recorded, s->folder))
        return GN_OK;
    const bool is_configured = read_configured_key(&configured, s->folder);
    const char *original = is_configured ? configured.path : recorded;
    if (strcmp(original, copy) == 0)
        return GN_OK;
    if (is_redundant_key(copy, original))
        return unlink(copy) == 0 ? GN_OK : gn_err_from_errno(errno);
    memcpy(s->moved_key, recorded, sizeof recorded);
    if (is_configured && !names_recorded_key(&configured, recorded)) {
        gn_backup_notice(s->notices,
                         "the settings name the network key %.150s, but the backup has the key %.150s, with which the "
                         "node last started. That key was restored as %.150s",
                         original, recorded, copy);
        return GN_OK;
    }
    if (access(original, F_OK) == 0 || errno == EACCES) {
        gn_backup_notice(s->notices,
                         "the network key %.200s is unreadable or differs from the saved key, which is in %.200s",
                         original, copy);
        return GN_OK;
    }
    const bool is_set = is_configured && gn_config_edit(why, settings, GN_CONF_NETWORK_KEY, copy) == GN_OK;
    gn_backup_notice(s->notices, "the network key %.200s is missing, and was restored as %.200s. %s", original, copy,
                     is_set ? "The data folder's config.ini now names that file" : "Pass that file to --network-key");
    return gn_private_network_move_key(why, s->folder, copy);
}

static enum gn_err check_secret_file(void *data, const char *path)
{
    const struct settling *s = data;
    char copy[PATH_MAX];
    if (strcmp(path, s->moved_key) == 0)
        return GN_OK;
    if (gn_datadir_join(copy, s->folder, gn_blob_folder_name(path)) == GN_OK && strcmp(copy, path) != 0 &&
        access(copy, F_OK) == 0)
        gn_backup_notice(s->notices, "the node used the secret file %.300s, which is now %.300s. Correct the setting",
                         path, copy);
    else if (access(path, F_OK) != 0)
        gn_backup_notice(s->notices,
                         "the node used the secret file %.300s, which is not in the backup. Copy it to this machine",
                         path);
    return GN_OK;
}

/* Finds the paths in config.ini that are wrong here, such as a relative path of a file that was passed to --config. */
static void check_setting_files(const struct settling *s)
{
    char path[PATH_MAX], why[GN_WHY_MAX], *errors = NULL;
    size_t len = 0;
    struct gn_config config;
    FILE *out = open_memstream(&errors, &len);
    if (out && gn_config_init(&config) == GN_OK) {
        const bool is_read =
            gn_datadir_join(path, s->folder, "config.ini") == GN_OK && gn_config_read_file(&config, path, out) == GN_OK;
        for (enum gn_config_key key = 0; is_read && key < GN_CONF_KEYS; key++)
            if (gn_config_row(key)->type == GN_CONF_PATH && gn_settings_check(why, &config, key))
                gn_backup_notice(s->notices, "the restored config.ini does not fit this machine: %s", why);
        gn_config_fini(&config);
    }
    if (out)
        (void)fclose(out);
    free(errors);
}

enum gn_err gn_backup_settle(const char *data_folder, const struct gn_id *original,
                             const struct gn_backup_notices *notices)
{
    struct settling *s = calloc(1, sizeof *s);
    if (!s)
        return GN_E_NO_MEMORY;
    s->folder = data_folder;
    s->original = original;
    s->notices = notices;
    enum gn_err err = settle_database(s, "store", settle_files);
    if (!err)
        err = settle_database(s, "spaces", settle_folders);
    if (!err)
        err = settle_network_key(s);
    if (!err)
        err = gn_own_files_each_recorded(data_folder, check_secret_file, s);
    if (!err)
        check_setting_files(s);
    free(s);
    return err;
}
