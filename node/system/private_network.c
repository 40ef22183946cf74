/* node/system/private_network.c - refuses a start that omits the network key, and leaves a private network. */
#include "node/system/private_network.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/os_file.h"
#include "base/os_owned.h"
#include "node/system/os_datadir.h"
#include "overlay/msg/record.h"

#define FORMAT_LINE "1\n"
#define NOTE_MAX (PATH_MAX + 128U)
#define DELETE_BATCH 256U

bool gn_private_network_is_remembered(const char *dir)
{
    char path[PATH_MAX];
    struct stat st;
    return gn_datadir_join(path, dir, GN_PRIVATE_NETWORK_FILE) || lstat(path, &st) == 0 || errno != ENOENT;
}

/* Fills `out` with the contents of the file at `path`, or with an empty string if the file cannot be read. */
static void read_note(char out[NOTE_MAX], const char *path)
{
    uint8_t *data = NULL;
    size_t len = 0;
    const enum gn_err err = gn_os_file_read(gn_alloc_default(), &data, &len, path, NOTE_MAX - 1U);
    (void)snprintf(out, NOTE_MAX, "%s", err ? "" : (const char *)data);
    gn_alloc_free(gn_alloc_default(), data);
}

struct note {
    char text[NOTE_MAX];
    const char *name, *key; /* Both point into `text`. */
};

/* Returns false if the data folder `dir` has no valid note. */
static bool parse_note(struct note *out, const char *dir)
{
    char path[PATH_MAX], *rest = out->text + strlen(FORMAT_LINE);
    if (gn_datadir_join(path, dir, GN_PRIVATE_NETWORK_FILE))
        return false;
    read_note(out->text, path);
    out->name = strncmp(out->text, FORMAT_LINE, strlen(FORMAT_LINE)) == 0 ? strsep(&rest, "\n") : NULL;
    out->key = out->name && rest ? strsep(&rest, "\n") : NULL;
    return out->key != NULL;
}

bool gn_private_network_key_path(char out[PATH_MAX], const char *dir)
{
    struct note note;
    return parse_note(&note, dir) && snprintf(out, PATH_MAX, "%s", note.key) < PATH_MAX;
}

static enum gn_err refuse_start(char why[GN_WHY_MAX], const char *dir)
{
    struct note note;
    const bool is_valid = parse_note(&note, dir);
    (void)snprintf(why, GN_WHY_MAX,
                   "refusing to start without a network key: this node belongs to a private network, and strangers "
                   "could read its records. Pass --network '%.64s' --network-key '%.170s', or set both in config.ini. "
                   "To leave the private network and delete its DHT records, pass --no-network-key once",
                   is_valid ? note.name : "NAME", is_valid ? note.key : "FILE");
    return GN_E_REFUSED;
}

struct batch {
    const struct gn_private_network_node *node;
    struct gn_store_key keys[DELETE_BATCH];
    size_t len;
};

/* Returns true for the announcement of one of the node's files, and for an entry of one of its public spaces. */
static bool describes_kept_data(const struct gn_private_network_node *node, const struct gn_store_record *stored)
{
    struct gn_record record;
    if (!(stored->flags & GN_STORE_OWNED) || stored->key.kind == GN_STORE_IMMUTABLE)
        return false;
    return stored->key.kind == GN_STORE_PROVIDER ||
           (gn_record_decode(&record, stored->data, node->crypto) == GN_OK && !gn_id_eq(&record.owner, node->id));
}

static bool collect_key(void *data, const struct gn_store_record *record)
{
    struct batch *b = data;
    if (!describes_kept_data(b->node, record))
        b->keys[b->len++] = record->key;
    return true;
}

static enum gn_err delete_records(const struct gn_private_network_node *node, uint64_t *deleted)
{
    struct gn_store *store = node->store;
    struct gn_store_scan scan;
    enum gn_err err = GN_OK;
    for (gn_store_scan_start(&scan); !err && !scan.done;) {
        struct batch b = {.node = node};
        err = gn_store_scan(store, &scan, DELETE_BATCH, collect_key, &b);
        if (!err)
            err = gn_store_begin(store);
        for (size_t i = 0; !err && i < b.len; i++)
            err = gn_store_del(store, &b.keys[i]);
        if (!err)
            err = gn_store_commit(store);
        *deleted += b.len;
    }
    gn_store_rollback(store);
    return err;
}

enum gn_err gn_private_network_check(char why[GN_WHY_MAX], const char *dir, const struct gn_config *settings,
                                     const struct gn_private_network_node *node)
{
    char path[PATH_MAX];
    uint64_t deleted = 0;
    if (*gn_config_text(settings, GN_CONF_NETWORK_KEY) || !gn_private_network_is_remembered(dir))
        return GN_OK;
    enum gn_err err = gn_datadir_join(path, dir, GN_PRIVATE_NETWORK_FILE);
    if (!err && gn_config_bool(settings, GN_CONF_REQUIRE_KEY))
        return refuse_start(why, dir);
    /* The file is removed last, so that the next start is still refused after a crash between the two steps. */
    if (!err)
        err = delete_records(node, &deleted);
    if (!err && unlink(path) != 0)
        err = gn_err_from_errno(errno);
    if (err)
        return gn_why_fail(why, err, "cannot leave the private network of", dir,
                           "check the free disk space and the permissions");
    GN_LOG(node->log, GN_LOG_INFO, "network.left", GN_F_U64("records_deleted", deleted));
    return GN_OK;
}

/* The key's path keeps its symbolic links, because Kubernetes deletes their targets whenever a Secret changes. */
static enum gn_err write_note(char why[GN_WHY_MAX], const char *dir, const char *name, const char *key)
{
    char path[PATH_MAX], cwd[PATH_MAX], old[NOTE_MAX], note[NOTE_MAX];
    enum gn_err err = gn_datadir_join(path, dir, GN_PRIVATE_NETWORK_FILE);
    if (!err) {
        char joined[PATH_MAX];
        const bool is_joined = key[0] != '/' && getcwd(cwd, sizeof cwd) && gn_datadir_join(joined, cwd, key) == GN_OK;
        (void)snprintf(note, sizeof note, FORMAT_LINE "%.64s\n%s\n", name, is_joined ? joined : key);
        read_note(old, path);
        /* An unchanged file is not written again, so that the node also starts on a full disk. */
        err = strcmp(old, note) == 0 ? GN_OK : gn_os_owned_write(path, note, strlen(note), GN_OWNED_SECRET);
    }
    return err ? gn_why_fail(why, err, "cannot record the private network in", dir,
                             "check the free disk space and the permissions")
               : GN_OK;
}

enum gn_err gn_private_network_remember(char why[GN_WHY_MAX], const char *dir, const struct gn_config *settings)
{
    const char *key = gn_config_text(settings, GN_CONF_NETWORK_KEY);
    return *key ? write_note(why, dir, gn_config_text(settings, GN_CONF_NETWORK), key) : GN_OK;
}

enum gn_err gn_private_network_move_key(char why[GN_WHY_MAX], const char *dir, const char *key)
{
    struct note note;
    return parse_note(&note, dir) ? write_note(why, dir, note.name, key) : GN_OK;
}
