/* tests/support/folder/situation.h - the fixture of the tests that act as the users of three members, a, b and c. */
#ifndef GN_TESTS_SUPPORT_FOLDER_SITUATION_H
#define GN_TESTS_SUPPORT_FOLDER_SITUATION_H

#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "overlay/folder/index/index.h"
#include "overlay/folder/path.h"
#include "tests/support/folder/oracle.h"
#include "tests/support/gn_cmocka.h"

#define SECOND_NS INT64_C(1000000000)
#define DAY_NS (86400 * SECOND_NS)
#define LISTING_SIZE 4096U

/* A hook that acts on one kind of operation. */
struct trap {
    struct gn_fmember *member;
    const char *operation, *path; /* A NULL path matches every path. */
    enum gn_err error;
    void (*once)(struct gn_fmember *m);
};

extern struct gn_fswarm swarm;
extern struct trap trap;
static struct gn_fmember *const a = &swarm.members[0], *const b = &swarm.members[1], *const c = &swarm.members[2];

struct gn_folder_disk ops(struct gn_fmember *m);
struct gn_fdisk_inode inode_at(const struct gn_fmember *m, const char *path);
void put(struct gn_fmember *m, const char *path, const char *text);
void put_many(struct gn_fmember *m, const char *dir, unsigned count);
void rm(struct gn_fmember *m, const char *path);
void mv(struct gn_fmember *m, const char *from, const char *to);
void set_attributes(struct gn_fmember *m, const char *path, uint8_t mode, int64_t mtime_ns);
void run(gn_time_us duration);
void settle(void);
void restart(struct gn_fmember *m);
/* Lets every member publish its changes alone, and then connects them again. */
void settle_concurrently(void);
void set_trap(struct trap t);
/* Describes a tree as "dir/ file=text link>target". The name of a copy is cut to its stem and a tilde. */
const char *listing(const struct gn_fmember *m);
struct gn_folder_status status(const struct gn_fmember *m);
const char *problems(const struct gn_fmember *m);

#define EXPECT_STATE(m, name) assert_string_equal(gn_folder_state_name(status(m).state), name)
#define EXPECT_TREE(m, text) assert_string_equal(listing(m), text)
#define EXPECT_EVERYWHERE(text) (expect_equal(), EXPECT_TREE(a, text))

void expect_equal(void);
/* Checks that every member has each of the space-separated texts, under any name. */
void expect_texts(const char *texts, uint64_t files);
int start_members(void **state);
int stop_members(void **state);

#define CASE(name) cmocka_unit_test_setup_teardown(name, start_members, stop_members)
#define TEST(name) static void name(__attribute__((unused)) void **state)

/* Replaces a member with a new machine that has not started yet. */
void wipe(struct gn_fmember *m);
void find_conflict(void *data, const char *path, const struct gn_fdisk_inode *inode);
void edit_x(struct gn_fmember *m);
bool has(const struct gn_fmember *m, const char *path);
bool trash_has(const struct gn_fmember *m, const char *text);
void select_only(struct gn_fmember *m, const char *path);
/* Rewrites the counters as format 1 or 2 stores them, and deletes the tables that the format lacks. */
void convert_to_format(struct gn_fmember *m, unsigned format);

#endif
