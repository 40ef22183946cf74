/* tests/world/users/lockout.h - an owner who rekeys a space or a folder without its lost devices.
 *
 * A set of nodes is a uint64_t with one bit for each node.
 */
#ifndef GN_TESTS_WORLD_USERS_LOCKOUT_H
#define GN_TESTS_WORLD_USERS_LOCKOUT_H

#include "tests/world/users/users.h"

#define NODE_BIT(node) (UINT64_C(1) << (node))

/* The users set the first five fields. */
struct lockout {
    const char *collection; /* "spaces" or "folders". */
    const char *id;         /* Empty until the space or folder exists. */
    unsigned owner;
    uint64_t invited;
    uint64_t lost;                    /* No further rekey gives these nodes the key. */
    uint64_t excluded;                /* The nodes that the rekey in progress leaves out. */
    unsigned locked_in[MACHINES_MAX]; /* The number of the first acknowledged rekey without the node, or 0. */
    unsigned named_in[MACHINES_MAX];  /* The same for the first rekey that has named the node as lost. */
    uint64_t named;                   /* The nodes that the rekey in progress names. */
    bool has_rekeyed, is_rekeying, was_owner_restored;
};

/* Declares an invited node as lost, and requests a rekey. Does nothing while another rekey is in progress. */
void lockout_remove(struct lockout *l, unsigned node);
bool lockout_is_lost(const struct lockout *l, unsigned node);
/* Returns the nodes of whose removal a member knows, according to its `report` from the route "rekey". */
uint64_t lockout_removed(const struct lockout *l, const json_t *report);
/* Ends the run if the report of a member that has the rekey lists a removed id as a member. */
void lockout_check_report(const struct lockout *l, unsigned member, const json_t *report);
/* Returns the state of a node in a report, or NULL if the report does not list that node. */
const char *lockout_state(const json_t *report, unsigned node);
/* Repeats a rekey that has failed or that a restore has undone. Returns true if none is needed. */
bool lockout_finish(struct lockout *l);
void lockout_note_restore(struct lockout *l, unsigned node);

#endif
