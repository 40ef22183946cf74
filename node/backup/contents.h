/* node/backup/contents.h - reads the spaces of a backup or of a stopped node, without running a node. */
#ifndef GN_NODE_BACKUP_CONTENTS_H
#define GN_NODE_BACKUP_CONTENTS_H

#include "base/id.h"
#include "base/time.h"
#include "node/backup/backup.h"
#include "overlay/spaces/entry.h"
#include "rpc/api/names.h"

#define GN_CONTENTS_SPACES_MAX 65U
/* These phrases complete the sentence "The replica is incomplete, because ...". */
#define GN_CONTENTS_DAMAGED "it was damaged"
#define GN_CONTENTS_UNSYNCED "it has never synced"

struct gn_contents_space {
    struct gn_id id;
    uint32_t number;
    char name[GN_API_NAME_MAX + 1U]; /* The local name, or "". */
    bool is_folder;                  /* The space describes the files of a synced folder. */
    bool is_storage_only, is_default;
    const char *why_incomplete; /* A static phrase, or NULL if the replica is complete. */
};

struct gn_contents {
    struct gn_contents_space spaces[GN_CONTENTS_SPACES_MAX];
    size_t spaces_len;
    bool has_lost_space; /* Damage has destroyed the ticket of a space that `spaces` lacks. */
    /* The next fields are set only for a backup. The counts describe its files after a restore. */
    bool was_repaired;
    bool has_damaged_record; /* A DHT record has a wrong checksum. */
    struct gn_id node;
    uint64_t files, bytes;
    struct gn_space_store *db;
};

/* Verifies the entire backup, and opens its databases in unnamed files under $TMPDIR, which end with the process. */
GN_MUST_CHECK enum gn_err gn_contents_open_backup(struct gn_contents *c, char why[GN_BACKUP_WHY_MAX],
                                                  const struct gn_backup_job *job);
/* Opens the databases in a data folder that the caller has locked. */
GN_MUST_CHECK enum gn_err gn_contents_open_folder(struct gn_contents *c, char why[GN_BACKUP_WHY_MAX],
                                                  const char *folder);
void gn_contents_close(struct gn_contents *c); /* Call this also after an error. */

/* Receives a key and its decrypted entry. The function returns false to stop. */
typedef bool (*gn_contents_key_fn)(void *data, struct gn_slice key, const struct gn_kv_entry *entry);
/* Visits, in order, the keys that start with `prefix` and have not expired. Returns an error of the database. */
GN_MUST_CHECK enum gn_err gn_contents_each_key(const struct gn_contents *c, const struct gn_contents_space *space,
                                               struct gn_slice prefix, gn_contents_key_fn fn, void *data);

#endif
