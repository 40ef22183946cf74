/* overlay/folder/record.h - the records of a synced folder, and the batches that carry them.
 *
 * docs/protocol/files.md, "Batches and records", defines the format. Decoded records point into the bytes from which
 * they were read.
 */
#ifndef GN_OVERLAY_FOLDER_RECORD_H
#define GN_OVERLAY_FOLDER_RECORD_H

#include "base/id.h"
#include "overlay/folder/disk.h"

#define GN_FOLDER_STAMP_LEN 16U
#define GN_FOLDER_VECTOR_MAX 256U /* Maximum number of stamps in a vector. */
#define GN_FOLDER_PARTS_MAX 2048U /* Maximum number of batches in a group. */
#define GN_FOLDER_LENGTH_MAX (UINT64_C(1) << 44)
/* Upper bound on the size of an encoded record without its path. */
#define GN_FOLDER_BODY_MAX (GN_FOLDER_VECTOR_MAX * GN_FOLDER_STAMP_LEN + GN_FOLDER_TARGET_MAX + 96U)

/* Identifies a version. An actor is one run of one member, and numbers its versions from 1. No actor has the id 0. */
struct gn_folder_stamp {
    uint64_t actor, counter;
};

/* A set of stamps in their encoded form, GN_FOLDER_STAMP_LEN bytes each. */
struct gn_folder_vector {
    const uint8_t *data;
    size_t len; /* Number of stamps. */
};

/* The synced state of a path. For a symbolic link, `length` and `root` describe the target. */
struct gn_folder_content {
    enum gn_folder_kind kind;
    uint8_t mode;
    int64_t mtime_ns;
    uint64_t length;
    struct gn_folder_root root;
};

/* A version of a path, or a removal if the content's kind is GN_FOLDER_ABSENT. A removal has only `replaces`. */
struct gn_folder_record {
    struct gn_folder_content content;
    struct gn_folder_vector replaces; /* The versions that the author's disk held before the change. */
    struct gn_folder_stamp stamp;
    uint32_t rank;          /* Of several concurrent versions, the one with the highest rank keeps the name. */
    struct gn_slice target; /* The target of a symbolic link. */
};

/* Introduces an actor. Its stamps cover `previous`, which is the last stamp of the member's previous run, or zero. */
struct gn_folder_actor {
    uint64_t id;
    struct gn_id member;
    struct gn_folder_stamp previous;
};

/* The contents of a batch. Only the last kind needs format 2, which a node of 0.9.0 reports instead of reading it. */
enum gn_folder_batch_kind { GN_FOLDER_BATCH_RECORDS, GN_FOLDER_BATCH_ACTOR, GN_FOLDER_BATCH_PROTECTED_RECORDS };

/* A batch that is being read. It holds either one actor or at least one record. */
struct gn_folder_batch {
    uint64_t group;
    uint16_t part, total;
    bool has_actor;
    bool allows_protected; /* The records may have protected paths. */
    struct gn_folder_actor actor;
    char path[GN_FOLDER_PATH_MAX + 1U]; /* The path of the current record. */
    struct gn_folder_record record;
    struct gn_reader reader;
};

struct gn_folder_stamp gn_folder_vector_at(struct gn_folder_vector v, size_t index);
/* Compares the kinds and the bytes, but not the modes or times. */
bool gn_folder_content_eq(const struct gn_folder_content *a, const struct gn_folder_content *b);
/* Sets the length and root of a symbolic link's content. */
void gn_folder_content_set_target(struct gn_folder_content *c, struct gn_slice target);

/* These functions write and read fields that both batches and the database contain. A reader that finds an invalid
 * value sets `failed`. */
void gn_folder_vector_write(struct gn_writer *w, struct gn_folder_vector v);
struct gn_folder_vector gn_folder_vector_read(struct gn_reader *r);
void gn_folder_record_write(struct gn_writer *w, const struct gn_folder_record *record);
void gn_folder_record_read(struct gn_reader *r, struct gn_folder_record *out);
void gn_folder_actor_write(struct gn_writer *w, const struct gn_folder_actor *actor);
void gn_folder_actor_read(struct gn_reader *r, struct gn_folder_actor *out);

/* Starts a batch. The header must be followed by one gn_folder_actor_write for GN_FOLDER_BATCH_ACTOR, and otherwise by
 * pairs of gn_folder_batch_write_path and gn_folder_record_write. */
void gn_folder_batch_write_header(struct gn_writer *w, uint64_t group, uint16_t part, uint16_t total,
                                  enum gn_folder_batch_kind kind);
/* Writes `path` without the prefix that it shares with `previous`, which is "" for the first record. */
void gn_folder_batch_write_path(struct gn_writer *w, const char *path, const char *previous);

/* Reads a batch's header. Returns GN_E_VERSION for an unknown format, or GN_E_MALFORMED. */
GN_MUST_CHECK enum gn_err gn_folder_batch_open(struct gn_folder_batch *b, struct gn_slice bytes);
/* Reads the next record. Returns false at the end, or at a record that cannot be decoded. */
bool gn_folder_batch_next(struct gn_folder_batch *b);
/* Validates a whole batch from a peer, including its paths. Returns the same errors as gn_folder_batch_open. */
GN_MUST_CHECK enum gn_err gn_folder_batch_check(struct gn_slice bytes);

#endif
