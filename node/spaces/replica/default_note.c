/* node/spaces/replica/default_note.c - reads and writes the note of the default space. */
#include "node/spaces/replica/default_note.h"

#include <string.h>

#include "base/check.h"

#define NOTE_NAME "default"
#define FORMAT 1U
#define NOTE_BYTES (2U + GN_ID_BYTES)

static enum gn_default_state read_state(struct gn_space_store *db, struct gn_id *space, uint32_t number)
{
    struct gn_slice note;
    if (gn_lmdb_space_info(db, &note, number, NOTE_NAME) || note.len != NOTE_BYTES || note.data[0] != FORMAT)
        return GN_DEFAULT_NONE;
    memcpy(space->b, note.data + 2, GN_ID_BYTES);
    return note.data[1] == GN_DEFAULT_UNSHARED ? GN_DEFAULT_UNSHARED : GN_DEFAULT_SHARED;
}

enum gn_default_state gn_default_note_read(struct gn_space_store *db, uint32_t number, const struct gn_id *space)
{
    struct gn_id noted;
    const enum gn_default_state state = read_state(db, &noted, number);
    if (state == GN_DEFAULT_NONE || !gn_id_eq(&noted, space))
        return GN_DEFAULT_NONE;
    /* While damage locks the default space, a write creates another one. That newer space remains the default. */
    while (gn_lmdb_space_number(db, &number, number) == GN_OK)
        if (read_state(db, &noted, number) != GN_DEFAULT_NONE)
            return GN_DEFAULT_NONE;
    return state;
}

bool gn_default_note_is_unshared(struct gn_space_store *db, uint32_t number)
{
    struct gn_id space;
    return read_state(db, &space, number) == GN_DEFAULT_UNSHARED;
}

enum gn_err gn_default_note_write(struct gn_space_store *db, uint32_t number, const struct gn_id *space,
                                  enum gn_default_state state)
{
    uint8_t note[NOTE_BYTES] = {FORMAT, (uint8_t)state};
    GN_CHECK(state != GN_DEFAULT_NONE);
    memcpy(note + 2, space->b, GN_ID_BYTES);
    return gn_lmdb_space_set_info(db, number, NOTE_NAME, gn_slice_of(note, sizeof note));
}
