/* tests/support/folder/oracle.h - knows which contents the users wrote and gave up, and judges the members' trees.
 *
 * Every write has a unique text. The oracle looks only at the disks, and knows nothing about records or versions.
 */
#ifndef GN_TESTS_SUPPORT_FOLDER_ORACLE_H
#define GN_TESTS_SUPPORT_FOLDER_ORACLE_H

#include "tests/support/folder/swarm.h"

#define GN_FORACLE_TEXTS_MAX 2048U
#define GN_FORACLE_TEXT_SIZE 16U
#define GN_FORACLE_VERDICT_SIZE 400U

struct gn_foracle_text {
    uint8_t writer;   /* The member that wrote the text, or that still had it when the writer lost it. */
    uint8_t moved_by; /* One bit for each member whose user has moved a file with this text. */
    bool released;    /* A user replaced or deleted the text, or a fault destroyed its only copy. */
};

/* A zeroed struct is ready for use. */
struct gn_foracle {
    struct gn_foracle_text texts[GN_FORACLE_TEXTS_MAX];
    size_t len;
    char verdict[GN_FORACLE_VERDICT_SIZE]; /* The first violation, or "". */
};

/* The texts that a disk holds. */
struct gn_foracle_set {
    bool has[GN_FORACLE_TEXTS_MAX];
};

/* Records a violation, unless there is one already. */
__attribute__((format(printf, 2, 3))) void gn_foracle_fail(struct gn_foracle *o, const char *format, ...);

/* Creates a new text for the member's user. */
void gn_foracle_write(struct gn_foracle *o, const struct gn_fmember *m, char out[GN_FORACLE_TEXT_SIZE]);
/* Records that the member's user knowingly replaces or deletes a text, or all texts at and below a path. */
void gn_foracle_release_text(struct gn_foracle *o, const struct gn_fmember *m, const char *text);
void gn_foracle_release(struct gn_foracle *o, const struct gn_fmember *m, const char *path);
/* Records that the member's user moves `path`. */
void gn_foracle_move(struct gn_foracle *o, const struct gn_fmember *m, const char *path);
/* Adds the texts of a disk to `set`. The trash and the staging files count only if `with_own` is true. */
void gn_foracle_collect(struct gn_foracle_set *set, const struct gn_fmember *m, bool with_own);
/* Excuses the texts of `before` that a fault took from the member, unless another writer's tree has them. The member's
 * trash counts as kept if `with_own` is true. */
void gn_foracle_excuse(struct gn_foracle *o, const struct gn_fmember *m, const struct gn_foracle_set *before,
                       bool with_own);

/* Checks that every text that was not released is in a tree, and that no tree has a text that nobody wrote. */
void gn_foracle_check_texts(struct gn_foracle *o, const struct gn_fswarm *s);
/* Checks that two disks have equal trees, as far as both can store modes and times. */
void gn_foracle_check_equal(struct gn_foracle *o, const char *claim, const struct gn_fdisk *a,
                            const struct gn_fdisk *b);
/* Checks that a read-only member has the tree `expected`, apart from the local changes that its status lists. */
void gn_foracle_check_reader(struct gn_foracle *o, struct gn_fmember *reader, const struct gn_fdisk *expected);

#endif
