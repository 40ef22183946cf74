/* node/backup/contents.c - unpacks the databases of a backup into unnamed files, and lists spaces and keys. */
#include "node/backup/contents.h"

#include <errno.h>
#include <limits.h>
#include <signal.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/check.h"
#include "base/os_clock.h"
#include "base/os_io.h"
#include "base/os_remove.h"
#include "base/utf8.h"
#include "node/backup/spill.h"
#include "node/names/names.h"
#include "node/spaces/replica/default_note.h"
#include "node/spaces/replica/sealing.h"
#include "node/spaces/replica/store.h"
#include "node/spaces/spaces.h"
#include "node/system/os_datadir.h"
#include "storage/spaces/lmdb_repair.h"
#include "storage/spaces/lmdb_tables.h"
#include "storage/store/store.h"

static_assert(GN_CONTENTS_SPACES_MAX == GN_REPLICAS_MAX, "every space of a node must fit");

/* ---- Spaces ---- */

static struct gn_slice note_of(const struct gn_contents *c, uint32_t space, const char *name)
{
    struct gn_slice note;
    return gn_lmdb_space_info(c->db, &note, space, name) ? gn_slice_str("") : note;
}

static enum gn_err read_ticket(const struct gn_contents *c, struct gn_kv_ticket *out, uint32_t space)
{
    const struct gn_slice text = note_of(c, space, "ticket");
    return gn_kv_ticket_parse(out, (const char *)text.data, text.len);
}

/* node/spaces/sync/first_sync.c defines the last two notes. */
static const char *why_incomplete(const struct gn_contents *c, uint32_t space)
{
    if (gn_lmdb_space_is_damaged(c->db) || note_of(c, space, GN_SPACE_INFO_DAMAGED).len > 0)
        return GN_CONTENTS_DAMAGED;
    const size_t refused_len = note_of(c, space, "refused").len;
    if (refused_len > 0)
        return refused_len > GN_ID_BYTES ? "it is full" : "the members' clocks differ by more than 5 minutes";
    return gn_slice_eq(note_of(c, space, "first-sync"), gn_slice_str("\1")) ? GN_CONTENTS_UNSYNCED : NULL;
}

static enum gn_err list_spaces(struct gn_contents *c, const struct gn_names *names)
{
    struct gn_kv_ticket ticket;
    enum gn_err err = GN_OK;
    for (uint32_t n = 0; c->spaces_len < GN_REPLICAS_MAX && (err = gn_lmdb_space_number(c->db, &n, n)) == GN_OK;) {
        if (read_ticket(c, &ticket, n)) {
            c->has_lost_space |= note_of(c, n, GN_SPACE_INFO_DAMAGED).len > 0; /* Otherwise the node has left. */
            continue;
        }
        struct gn_contents_space *space = &c->spaces[c->spaces_len++];
        *space = (struct gn_contents_space){.id = ticket.space,
                                            .number = n,
                                            .is_folder = note_of(c, n, GN_SPACES_NOTE_RESERVED).len > 0,
                                            .is_storage_only = ticket.seal == GN_KV_SEAL_CLOSED,
                                            .why_incomplete = why_incomplete(c, n)};
        space->is_default = gn_default_note_read(c->db, n, &ticket.space) != GN_DEFAULT_NONE;
        const struct gn_slice name = names ? gn_names_of(names, &ticket.space) : gn_slice_str("");
        if (name.len > 0)
            (void)snprintf(space->name, sizeof space->name, "%.*s", (int)name.len, (const char *)name.data);
    }
    gn_kv_ticket_wipe(&ticket);
    return err == GN_E_NOT_FOUND ? GN_OK : err;
}

/* Fills `out`, and returns false if the folder lacks the database `name`. */
static bool find_database(struct gn_lmdb_store_options *out, char path[PATH_MAX], const char *folder, const char *name)
{
    char file[PATH_MAX];
    struct stat st;
    if (gn_datadir_join(path, folder, name) || gn_datadir_join(file, path, "data.mdb") || stat(file, &st) != 0)
        return false;
    out->path = path;
    out->limit_bytes = (uint64_t)st.st_size + GN_LMDB_STORE_LIMIT;
    return true;
}

static bool skip_record(void *data, const struct gn_store_record *record)
{
    (void)data, (void)record;
    return true;
}

/* The scan verifies the checksum of each record. */
static bool has_damaged_record(struct gn_store *store)
{
    struct gn_store_scan scan;
    gn_store_scan_start(&scan);
    return gn_store_scan(store, &scan, SIZE_MAX, skip_record, NULL) == GN_E_CORRUPT;
}

/* Only a copy is repaired. */
static enum gn_err open_databases(struct gn_contents *c, char why[GN_BACKUP_WHY_MAX], const char *folder, bool is_copy)
{
    char path[PATH_MAX], detail[GN_LMDB_STORE_WHY_MAX] = "";
    struct gn_lmdb_store_options options = {.no_sync = is_copy};
    struct gn_store *store = NULL;
    struct gn_names *names = NULL;
    enum gn_err err = GN_OK;
    if (find_database(&options, path, folder, "store"))
        err = gn_lmdb_store_open(&store, detail, gn_alloc_default(), &options);
    if (store)
        err = gn_names_new(&names, NULL, store);
    if (!err && find_database(&options, path, folder, "spaces"))
        err = is_copy ? gn_lmdb_repair_open(&c->db, &c->was_repaired, detail, gn_alloc_default(), &options)
                      : gn_lmdb_space_open(&c->db, detail, gn_alloc_default(), &options);
    if (c->db)
        err = list_spaces(c, names);
    if (err)
        (void)snprintf(why, GN_BACKUP_WHY_MAX, "cannot read the databases: %s", *detail ? detail : gn_err_text(err));
    c->has_damaged_record = is_copy && store && has_damaged_record(store);
    if (names)
        gn_names_free(names);
    if (store)
        gn_store_close(store);
    return err;
}

enum gn_err gn_contents_open_folder(struct gn_contents *c, char why[GN_BACKUP_WHY_MAX], const char *folder)
{
    *c = (struct gn_contents){.db = NULL};
    return open_databases(c, why, folder, false);
}

void gn_contents_close(struct gn_contents *c)
{
    if (c->db)
        gn_lmdb_space_tables(c->db)->may_have_log = false; /* This prevents a checkpoint. */
    gn_lmdb_space_close(c->db);
    c->db = NULL;
}

/* ---- Keys ---- */

struct key_walk {
    const struct gn_cipher *cipher;
    struct gn_buffer scratch;
    gn_wall_s now;
    gn_contents_key_fn fn;
    void *data;
    enum gn_err err;
};

static bool visit_stored_key(void *data, const struct gn_space_entry *row)
{
    struct key_walk *w = data;
    struct gn_kv_entry e;
    w->err = gn_kv_entry_decode(&e, row->bytes) ? GN_E_CORRUPT : GN_OK;
    if (w->err || !gn_kv_entry_is_live(&e, w->now) || !gn_utf8_is_text(row->key.data, row->key.len) ||
        gn_sealing_show_value(w->cipher, &w->scratch, &e))
        return !w->err;
    return w->fn(w->data, row->key, &e);
}

enum gn_err gn_contents_each_key(const struct gn_contents *c, const struct gn_contents_space *space,
                                 struct gn_slice prefix, gn_contents_key_fn fn, void *data)
{
    struct key_walk w = {.now = gn_os_clock_wall(), .fn = fn, .data = data};
    struct gn_kv_ticket ticket;
    struct gn_cipher cipher;
    enum gn_err err = read_ticket(c, &ticket, space->number);
    if (!err && ticket.seal == GN_KV_SEAL_OPEN) {
        gn_cipher_init(&cipher, &ticket.space, ticket.seal_key);
        w.cipher = &cipher;
        err = gn_buffer_room(&w.scratch, gn_alloc_default(), GN_SPACE_BYTES_MAX) ? GN_OK : GN_E_NO_MEMORY;
    }
    if (!err)
        err = gn_lmdb_space_list(c->db, space->number, prefix, gn_slice_str(""), visit_stored_key, &w);
    gn_buffer_fini(&w.scratch, gn_alloc_default());
    gn_cipher_wipe(&cipher);
    gn_kv_ticket_wipe(&ticket);
    return err ? err : w.err;
}

/* ---- Unpacking a backup ---- */

static const char *const unpacked_paths[] = {"store/data.mdb", "spaces/data.mdb", "spaces/log", "spaces/receipt"};

struct unpacking {
    struct gn_contents *contents;
    const char *base;
    int fds[GN_ARRAY_LEN(unpacked_paths)];
    char identity[64]; /* The secret key in hexadecimal, which never reaches the disk. */
};

static enum gn_err unpack_part(void *data, const struct gn_entries_reader *r, const struct gn_entries_part *part)
{
    struct unpacking *u = data;
    size_t i = 0;
    u->contents->files += part->completes;
    u->contents->bytes += part->completes ? part->offset + part->bytes.len : 0;
    if (strcmp(r->path, "identity.key") == 0)
        for (size_t k = 0; k < part->bytes.len && part->offset + k < sizeof u->identity; k++)
            u->identity[part->offset + k] = (char)part->bytes.data[k];
    while (i < GN_ARRAY_LEN(u->fds) && strcmp(r->path, unpacked_paths[i]) != 0)
        i++;
    if (i == GN_ARRAY_LEN(u->fds))
        return GN_OK;
    if (u->fds[i] < 0)
        u->fds[i] = gn_spill_open_unnamed(u->base);
    if (u->fds[i] < 0 || (part->completes && ftruncate(u->fds[i], (off_t)part->offset) != 0))
        return gn_err_from_errno(errno);
    return gn_os_io_write_at(u->fds[i], part->bytes.data, part->bytes.len, part->offset);
}

static enum gn_err link_unpacked(const char *top, const char *name, int fd)
{
    char path[PATH_MAX], target[32];
    if (gn_datadir_join(path, top, name))
        return GN_E_LIMIT;
    char *slash = strrchr(path, '/');
    *slash = '\0';
    (void)mkdir(path, 0700);
    *slash = '/';
    (void)snprintf(target, sizeof target, "/proc/self/fd/%d", fd);
    return symlink(target, path) == 0 && access(path, F_OK) == 0 ? GN_OK : gn_err_from_errno(errno);
}

/* The stores need paths while they open, so a temporary folder gets symbolic links to the unnamed files. A repair or a
 * conversion creates real files there. Signals therefore wait until that folder has been removed. */
static enum gn_err open_unpacked(const struct unpacking *u, char why[GN_BACKUP_WHY_MAX])
{
    char top[PATH_MAX];
    sigset_t all, before;
    (void)sigfillset(&all);
    (void)pthread_sigmask(SIG_BLOCK, &all, &before);
    enum gn_err err = gn_datadir_join(top, u->base, "ghostnet-backup-XXXXXX");
    if (!err && mkdtemp(top)) {
        for (size_t i = 0; !err && i < GN_ARRAY_LEN(u->fds); i++)
            err = u->fds[i] < 0 ? GN_OK : link_unpacked(top, unpacked_paths[i], u->fds[i]);
        err = err ? err : open_databases(u->contents, why, top, true);
        gn_os_remove_tree(top);
    } else if (!err) {
        err = gn_err_from_errno(errno);
    }
    (void)pthread_sigmask(SIG_SETMASK, &before, NULL);
    return err;
}

static enum gn_err derive_node_id(const struct unpacking *u, char why[GN_BACKUP_WHY_MAX])
{
    uint8_t seed[sizeof u->identity / 2U];
    struct gn_sodium_identity identity;
    if (sodium_hex2bin(seed, sizeof seed, u->identity, sizeof u->identity, NULL, NULL, NULL) != 0) {
        (void)snprintf(why, GN_BACKUP_WHY_MAX, "the file identity.key in the backup is damaged");
        return GN_E_CORRUPT;
    }
    gn_sodium_crypto_identity(&identity, seed);
    u->contents->node = identity.id;
    gn_sodium_crypto_wipe(&identity);
    sodium_memzero(seed, sizeof seed);
    return GN_OK;
}

enum gn_err gn_contents_open_backup(struct gn_contents *c, char why[GN_BACKUP_WHY_MAX], const struct gn_backup_job *job)
{
    const char *base = getenv("TMPDIR");
    struct unpacking u = {.contents = c, .base = base && *base ? base : "/tmp", .fds = {-1, -1, -1, -1}};
    *c = (struct gn_contents){.db = NULL};
    enum gn_err err = gn_backup_read(why, job, unpack_part, &u);
    err = err ? err : derive_node_id(&u, why);
    err = err ? err : open_unpacked(&u, why);
    if (err && !*why)
        (void)snprintf(why, GN_BACKUP_WHY_MAX,
                       "cannot unpack the databases in %.300s: %s. Set TMPDIR to another folder", u.base,
                       gn_err_text(err));
    for (size_t i = 0; i < GN_ARRAY_LEN(u.fds); i++)
        if (u.fds[i] >= 0)
            (void)close(u.fds[i]);
    sodium_memzero(&u, sizeof u);
    return err;
}
