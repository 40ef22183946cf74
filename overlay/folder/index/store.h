/* overlay/folder/index/store.h - the tables of a folder's database, its counters, and scratch memory for their values.
 *
 * The first failure of the database or the allocator is kept in `error`. After it, reads find nothing and writes do
 * nothing, and the transaction cannot be committed. Callers therefore check the error only before they change the disk.
 *
 * Values are copied to scratch memory, with a NUL after the last byte. The copies stay valid until the transaction
 * ends, or until the scratch memory is released to an earlier mark.
 */
#ifndef GN_OVERLAY_FOLDER_INDEX_STORE_H
#define GN_OVERLAY_FOLDER_INDEX_STORE_H

#include "base/alloc.h"
#include "base/buffer.h"
#include "overlay/folder/db.h"
#include "overlay/folder/path.h"
#include "overlay/folder/record.h"

/* The first byte of every key. These numbers are part of the stored format. An entry key consists of the id of the
 * path's parent and the path's name, so the entries of a directory are adjacent. */
enum gn_folder_table {
    GN_FOLDER_T_META,        /* Holds struct gn_folder_meta. */
    GN_FOLDER_T_ROWS,        /* Maps an entry key to the path's base and records. */
    GN_FOLDER_T_ROOTS,       /* Maps a root to the paths in the trash and the tree that have this content. */
    GN_FOLDER_T_INODES,      /* Maps an inode number to a path. */
    GN_FOLDER_T_ACTORS,      /* Maps an actor's id to its introduction. */
    GN_FOLDER_T_QUEUE,       /* Paths that must be planned, in order of priority. */
    GN_FOLDER_T_WAITING,     /* Paths that wait for a scan or for content. */
    GN_FOLDER_T_FETCHING,    /* Maps a root to the paths that wait for this content. */
    GN_FOLDER_T_FAILED,      /* Paths that could not be changed. */
    GN_FOLDER_T_UNREADABLE,  /* Paths that could not be scanned. */
    GN_FOLDER_T_SKIPPED,     /* Paths that are listed in the status, but block nothing. */
    GN_FOLDER_T_MISSING,     /* Paths that left the disk, and whose removal is not published yet. */
    GN_FOLDER_T_INTENTS,     /* Changes of the disk that may be in progress. */
    GN_FOLDER_T_TRASH,       /* Maps a serial number to a file in the trash. */
    GN_FOLDER_T_UNSENT,      /* Own records that belong to no batch yet. */
    GN_FOLDER_T_OUTBOX,      /* Keys of own batches that the space has not acknowledged. */
    GN_FOLDER_T_GROUPS,      /* Maps a group's id to its state. */
    GN_FOLDER_T_BATCHES,     /* Maps a group's id and a part number to a batch. */
    GN_FOLDER_T_KEYS,        /* Maps the key of a batch that is in the space or the outbox to its group and part. */
    GN_FOLDER_T_READY,       /* Complete groups that are not merged yet. */
    GN_FOLDER_T_DEFERRED,    /* Maps an unknown actor to the groups that mention it. */
    GN_FOLDER_T_BROKEN,      /* Merged groups that have lost a batch. Format 3 adds the value 1 for a revocation. */
    GN_FOLDER_T_RETIRED,     /* Own groups that a compaction has replaced. */
    GN_FOLDER_T_LOCAL,       /* Paths that a read-only member has changed. */
    GN_FOLDER_T_DAMAGED,     /* Paths whose base is damaged. */
    GN_FOLDER_T_REPAIRED,    /* Paths whose damaged bytes are in the trash, and copies of doubtful bytes. */
    GN_FOLDER_T_REMOVED,     /* Maps an entry key to the short form of a row that holds only a removal. */
    GN_FOLDER_T_VERSIONS,    /* Maps a path to the serial numbers of its replaced versions in the trash. */
    GN_FOLDER_T_CONFLICTS,   /* Paths of the conflict copies on this disk. */
    GN_FOLDER_T_SHELVED,     /* Maps an entry key to the base that the path had when it became ignored. */
    GN_FOLDER_T_DELETED,     /* Maps an entry key to the serial number of the path's last removed file in the trash. */
    GN_FOLDER_T_ORPHANED,    /* Paths with a dropped record. A final NUL marks a version that was given up. */
    GN_FOLDER_T_HISTORY,     /* Maps a time and a serial number to a period that ended then. */
    GN_FOLDER_T_OVERFULL,    /* Paths of which a record was dropped, because the row was full. */
    GN_FOLDER_T_OLD_ROWS,    /* During a rebuild, the surviving entries of GN_FOLDER_T_ROWS. */
    GN_FOLDER_T_OLD_REMOVED, /* During a rebuild, the surviving entries of GN_FOLDER_T_REMOVED. */
    GN_FOLDER_T_RETURNED,    /* Paths whose deletion a rebuild may have undone. */
    GN_FOLDER_T_ARRIVALS,    /* Each writer's unfinished downloads and removals. See removals.h. */
    GN_FOLDER_T_LEAVING,     /* Paths whose removal waits. Version 0.5.0 ignores these two tables. */
    GN_FOLDER_TABLES = 40,   /* The number of counters that the stored format has for tables. */
};

/* A database has format 3 until it stores a record of a protected path, so that 0.9.0 can open most databases. */
#define GN_FOLDER_FORMAT_PROTECTED 4U

/* The durable counters and flags. Every field is a uint64_t, and the order is part of the stored format. Format 1 ends
 * after the counter of GN_FOLDER_T_RETIRED. Format 2 has 32 counters, and ends after `history_from`. Missing fields are
 * 0. */
struct gn_folder_meta {
    uint64_t format;
    uint64_t epoch;      /* Random number that the marker repeats. It is 0 until the marker has been created. */
    uint64_t generation; /* Number of commits that changed a base. The marker repeats it. */
    uint64_t last_actor, last_counter; /* The latest stamp of this database. */
    uint64_t has_synced;               /* Non-zero once a sync with a member has finished. */
    uint64_t joining;                  /* Non-zero while a scan merges files that have no base. */
    uint64_t held;                     /* Number of files whose deletion is held. */
    uint64_t rules_hash;               /* Hash of the ignore rules that are in force. */
    uint64_t files, dirs, bytes;
    uint64_t unused; /* Format 1 counts the conflict copies here. */
    uint64_t trash_serial, trash_bytes;
    uint64_t serial; /* The latest serial number of an unsent record or an outgoing batch. */
    uint64_t unsent_bytes;
    uint64_t obsoleted; /* Records that became obsolete since the last compaction. */
    uint64_t entries[GN_FOLDER_TABLES];
    uint64_t trash_clock, trash_wall; /* The trash's own clock, and the wall-clock time at which it last advanced. */
    uint64_t history_from;            /* The wall-clock time since which the rows have their times. */
    uint64_t periods_from;            /* The wall-clock time since which GN_FOLDER_T_HISTORY is complete. */
    uint64_t delivered;        /* Other members have the contents of this database's versions up to this counter. */
    uint64_t rebuild;          /* An enum gn_folder_rebuild. */
    uint64_t has_lost_paths;   /* Non-zero if the rebuild may lack the old rows of some paths. */
    uint64_t adoptions;        /* Counts the merges of existing files with published versions. */
    uint64_t has_adopted;      /* Non-zero from an adoption until other members are known to have all files. */
    uint64_t watched_until;    /* The bases include all changes of the disk before this wall-clock time. */
    uint64_t removed_ms;       /* The latest removal of this member whose changes have been reviewed. */
    uint64_t knows_protection; /* Zero while fingerprints of 0.9.0 remain, which lack GN_FOLDER_MODE_PROTECTED. */
};

struct gn_folder_scratch;

struct gn_folder_store {
    struct gn_folder_db db;
    const struct gn_alloc *alloc;
    struct gn_folder_meta meta;
    struct gn_folder_meta committed; /* The value of `meta` in the database. */
    enum gn_err error;
    bool open;            /* True during a transaction. */
    bool base_changed;    /* True if the transaction has changed a base, so that the marker must advance. */
    bool has_bad_value;   /* A value could not be decoded. The store then begins no more transactions. */
    uint32_t wall_s;      /* The wall-clock time of the step that uses the disk. */
    uint32_t published_s; /* The latest date of the batches that the engine has received since its start. */
    uint32_t setback_s;   /* The amount by which the clock was recently set back. Either time may be right. */
    uint32_t first_guess_s, last_guess_s; /* The dates of this disk's changes during that setback, or 0. */
    uint32_t unwatched_since; /* If this is not 0, a change that a scan finds may be as old as this wall-clock time. */
    struct gn_folder_scratch *scratch;
    size_t scratch_used;
};

struct gn_folder_key {
    uint8_t b[GN_FOLDER_DB_KEY_MAX];
    size_t len;
};

/* Iterates over the keys with a prefix. The loop's body may change the table. */
struct gn_folder_cursor {
    struct gn_folder_key key;
    struct gn_slice value;
    size_t prefix_len;
    size_t mark;
    bool started;
};

/* These functions start a key, and append to it. */
struct gn_folder_key gn_folder_key_table(enum gn_folder_table table);
struct gn_folder_key gn_folder_key_number(enum gn_folder_table table, uint64_t number);
struct gn_folder_key gn_folder_key_entry(enum gn_folder_table table, const char *path);
/* Returns the prefix that the entry keys of the directory's children share. */
struct gn_folder_key gn_folder_key_children(enum gn_folder_table table, const char *dir);
/* Returns a key that starts with the first half of `root`. */
struct gn_folder_key gn_folder_key_root(enum gn_folder_table table, const struct gn_folder_root *root);
void gn_folder_key_add(struct gn_folder_key *key, const void *data, size_t len);
void gn_folder_key_add_number(struct gn_folder_key *key, uint64_t number);
void gn_folder_key_add_entry(struct gn_folder_key *key, struct gn_folder_path_id parent, const char *path);

/* Starts a transaction, clears `error`, and loads `meta`. An unknown stored format sets GN_E_VERSION. */
void gn_folder_store_begin(struct gn_folder_store *s);
/* Commits the transaction, or aborts it if `error` is set. Frees the scratch memory. Returns true on success. */
bool gn_folder_store_end(struct gn_folder_store *s);
void gn_folder_store_fail(struct gn_folder_store *s, enum gn_err error);

/* `value` may be NULL. */
bool gn_folder_store_get(struct gn_folder_store *s, const struct gn_folder_key *key, struct gn_slice *value);
void gn_folder_store_put(struct gn_folder_store *s, const struct gn_folder_key *key, struct gn_slice value);
/* Returns true if the key existed. */
bool gn_folder_store_del(struct gn_folder_store *s, const struct gn_folder_key *key);
void gn_folder_store_del_prefix(struct gn_folder_store *s, struct gn_folder_key prefix);
uint64_t gn_folder_store_count(const struct gn_folder_store *s, enum gn_folder_table table);
/* Counts a table's entries by reading them. */
uint64_t gn_folder_store_recount(struct gn_folder_store *s, enum gn_folder_table table);
/* Deletes GN_FOLDER_DB_LOSS_KEY, and returns true if that key existed. */
bool gn_folder_store_take_loss(struct gn_folder_store *s);
/* Reports GN_E_CORRUPT if a stored value could not be decoded. Returns true if the store has no error. */
bool gn_folder_store_decoded(struct gn_folder_store *s, const struct gn_reader *r);

struct gn_folder_cursor gn_folder_store_cursor(const struct gn_folder_store *s, struct gn_folder_key prefix);
/* Advances the cursor, and releases the scratch memory that was allocated since the cursor was created. */
bool gn_folder_store_next(struct gn_folder_store *s, struct gn_folder_cursor *c);

/* Returns uninitialized scratch memory, or NULL after a failure. */
void *gn_folder_store_scratch(struct gn_folder_store *s, size_t size);
/* Returns a writer for `cap` bytes of scratch memory. After a failure, the writer has no capacity. */
struct gn_writer gn_folder_store_writer(struct gn_folder_store *s, size_t cap);
/* These two functions build a string in scratch memory. They return "" after a failure. */
const char *gn_folder_store_string(struct gn_folder_store *s, struct gn_slice text);
const char *gn_folder_store_join(struct gn_folder_store *s, const char *dir, struct gn_slice name);
/* Frees the scratch memory that was allocated since `scratch_used` had the value `mark`. */
void gn_folder_store_release(struct gn_folder_store *s, size_t mark);

/* These functions use a buffer as a stack of paths, each with one byte of flags. A popped path is copied to scratch
 * memory. gn_folder_store_pop returns NULL if the stack is empty. */
void gn_folder_store_push(struct gn_folder_store *s, struct gn_buffer *stack, const char *path, uint8_t flags);
const char *gn_folder_store_pop(struct gn_folder_store *s, struct gn_buffer *stack, uint8_t *flags);
/* Appends to a buffer, and reports GN_E_NO_MEMORY if that fails. */
void gn_folder_store_append(struct gn_folder_store *s, struct gn_buffer *b, const void *data, size_t len);

/* These functions write and read the parts of stored values. */
void gn_folder_content_write(struct gn_writer *w, const struct gn_folder_content *c);
void gn_folder_content_read(struct gn_reader *r, struct gn_folder_content *out);
void gn_folder_stat_write(struct gn_writer *w, const struct gn_folder_stat *st);
void gn_folder_stat_read(struct gn_reader *r, struct gn_folder_stat *out);
void gn_folder_string_write(struct gn_writer *w, const char *text);
const char *gn_folder_string_read(struct gn_reader *r);

#endif
