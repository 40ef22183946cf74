/* tests/world/users/history.h - the writes and revocations of one space, and the final values that they permit. */
#ifndef GN_TESTS_WORLD_USERS_HISTORY_H
#define GN_TESTS_WORLD_USERS_HISTORY_H

#include "tests/world/users/users.h"

#define SIGHTINGS_MAX 16384U /* Further sightings are ignored, which can only weaken the check. */

struct write {
    unsigned node, key, size;
    bool is_delete, expires;
    bool starts_race;    /* Two conditional writes follow as soon as this write is acknowledged. */
    uint64_t if_version; /* The version that a conditional write requires, or 0. */
    enum { WRITE_UNCERTAIN, WRITE_ACKNOWLEDGED, WRITE_REFUSED } state;
    bool is_listed;   /* A member lists the write as a conflict. */
    uint64_t version; /* Known once the write is acknowledged. */
};

/* Records that a node's replica contained a version of a key. */
struct sighting {
    unsigned node, key;
    uint64_t version;
    gn_time_us at; /* GN_TIME_NEVER if the replica has since been removed, or replaced by an older backup. */
};

struct revocation {
    enum { NOT_REVOKED, MAYBE_REVOKED, REVOKED } state;
    gn_time_us requested_at;
    /* The owner dated the revocation between these two versions. The second is known in the state REVOKED. */
    uint64_t earliest, latest;
    bool erase;
    bool reached_writer; /* The owner reported that it had collected the entries of the writer's own node. */
    bool knew_members;   /* The owner knew every node that had been invited. */
    bool abandoned;      /* The owner lost its replica, and with it the list of members to collect from. */
};

struct history {
    unsigned owner;
    struct write writes[PLAN_ACTIONS_MAX];
    struct sighting sightings[SIGHTINGS_MAX];
    size_t writes_len, sightings_len;
    struct revocation revocations[MACHINES_MAX]; /* Each node has a writer key of its own. */
    uint64_t missed_purge_ms[MACHINES_MAX];      /* The date of the last purge that each node had not confirmed. */
};

void history_add_sighting(struct history *h, unsigned node, unsigned key, uint64_t version);
/* Records that the node has lost everything that its replica received at or after `since`. */
void history_forget(struct history *h, unsigned node, gn_time_us since);
/* Ends the run unless the acknowledged conditional write `w` is newer than the version that it required, and is the
 * only write of its node that has succeeded with that condition. */
void history_check_condition(const struct history *h, const struct write *w);
/* Checks the final state of a key. `found` is the write whose value the key has, or NULL if the key is absent. */
bool history_permits(const struct history *h, struct problem *out, unsigned key, const struct write *found);

#endif
