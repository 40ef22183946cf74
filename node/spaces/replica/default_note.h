/* node/spaces/replica/default_note.h - the stored note that makes a replica the node's default space.
 *
 * The note is: format u8 | state u8 | the space's id 32. It is stored with the replica, so a backup has the note, and
 * leaving the space deletes it. Only the creation of the default space writes a first note, and a ticket never does.
 */
#ifndef GN_NODE_SPACES_REPLICA_DEFAULT_NOTE_H
#define GN_NODE_SPACES_REPLICA_DEFAULT_NOTE_H

#include "base/id.h"
#include "storage/spaces/lmdb_space.h"

/* These numbers are stored. */
enum gn_default_state {
    GN_DEFAULT_NONE,     /* The replica is not the default space. */
    GN_DEFAULT_UNSHARED, /* The default space has had neither a ticket nor another member. */
    GN_DEFAULT_SHARED,
};

/* Returns the state of the stored replica `number`, whose ticket is for `space`. */
enum gn_default_state gn_default_note_read(struct gn_space_store *db, uint32_t number, const struct gn_id *space);
/* Returns true if the stored replica `number` has the note of a default space that was never shared. */
bool gn_default_note_is_unshared(struct gn_space_store *db, uint32_t number);
/* Writes the note to the open batch. Returns an error of the database. */
GN_MUST_CHECK enum gn_err gn_default_note_write(struct gn_space_store *db, uint32_t number, const struct gn_id *space,
                                                enum gn_default_state state);

#endif
