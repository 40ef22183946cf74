/* storage/blob/blob_entry.h - the metadata of one shared or downloaded file, and its encoding in the file index. */
#ifndef GN_STORAGE_BLOB_BLOB_ENTRY_H
#define GN_STORAGE_BLOB_BLOB_ENTRY_H

#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "base/id.h"
#include "base/slice.h"
#include "base/time.h"
#include "storage/blob/merkle.h"
#include "storage/store/store.h"

#define GN_BLOB_PATH_MAX 4095U /* Maximum length of a path in bytes, excluding the NUL. */

enum gn_blob_flag {
    GN_BLOB_EXECUTABLE = 1U,
    GN_BLOB_MANIFEST = 2U, /* The content is the manifest of a folder, which lists the folder's files. */
    GN_BLOB_FETCHED = 4U,  /* The file was downloaded from peers. */
    GN_BLOB_MEMBER = 8U,   /* The file is part of a shared folder, and is not listed separately. */
    /* The file is stored in the node's own blob folder, and is deleted together with its index entry. */
    GN_BLOB_OWN_FILE = 16U,
    GN_BLOB_PRIVATE = 32U, /* The file's permissions allow only its owner to read it. */
    /* The content is announced in the DHT under its real id, in addition to the derived key that hides the id. */
    GN_BLOB_PUBLIC = 64U,
    /* Only restricted shares contain the file, so it is served only to the peers that those shares name. */
    GN_BLOB_RESTRICTED = 128U,
    /* The entry is a restricted share, or was downloaded from one. It is never announced in the DHT. */
    GN_BLOB_UNANNOUNCED = 256U,
    GN_BLOB_SYMLINKS = 512U,   /* The content is a manifest that has a symbolic link. */
    GN_BLOB_PROTECTED = 1024U, /* A new copy of the file gives no permission to the users outside its group. */
};

struct gn_blob_entry {
    struct gn_id id;
    struct gn_merkle_hash root;
    uint64_t length;
    int64_t mtime_ns;
    uint64_t inode;
    uint64_t dev; /* Device number, for information only. It can change after a reboot, so it is never compared. */
    gn_wall_s added_at;
    uint32_t flags;                   /* Bits of enum gn_blob_flag. */
    char path[GN_BLOB_PATH_MAX + 1U]; /* Absolute path of the file. */
};

#define GN_BLOB_ENTRY_MAX (GN_BLOB_PATH_MAX + 160U)
static_assert(GN_BLOB_ENTRY_MAX <= GN_STORE_FILE_MAX, "an entry must fit into a value of the index");

/* Encodes `e` and returns the length. Returns 0 if the path is empty, relative or too long. */
size_t gn_blob_entry_encode(uint8_t out[GN_BLOB_ENTRY_MAX], const struct gn_blob_entry *e);
/* Decodes an entry. Returns GN_E_VERSION if the format is unknown. Returns GN_E_CORRUPT if the size, checksum or
 * path is invalid, or if the id does not match the file's length and Merkle root. */
GN_MUST_CHECK enum gn_err gn_blob_entry_decode(struct gn_blob_entry *out, struct gn_slice bytes);

/* These two functions store and read an entry in the file index. They return the errors of storage/store/store.h and
 * of gn_blob_entry_decode. */
GN_MUST_CHECK enum gn_err gn_blob_entry_put(struct gn_store *s, const struct gn_blob_entry *e);
GN_MUST_CHECK enum gn_err gn_blob_entry_get(struct gn_store *s, struct gn_blob_entry *out, const struct gn_id *id);
/* gn_blob_entry_list visits up to `limit` entries whose ids are greater than `after`, or from the start if `after`
 * is NULL. It skips entries that cannot be decoded, and counts them in `*broken` unless `broken` is NULL. */
typedef bool (*gn_blob_entry_visit_fn)(void *data, const struct gn_blob_entry *e);
GN_MUST_CHECK enum gn_err gn_blob_entry_list(struct gn_store *s, size_t *broken, const struct gn_id *after,
                                             size_t limit, gn_blob_entry_visit_fn visit, void *data);

#endif
