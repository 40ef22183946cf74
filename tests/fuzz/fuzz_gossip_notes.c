/* tests/fuzz/fuzz_gossip_notes.c - notes that are decoded have exactly one encoding.
 *
 * The input is the body of a NOTES frame.
 */
#include <string.h>

#include "base/check.h"
#include "overlay/gossip/frame.h"
#include "tests/support/fuzz.h"
#include "tests/support/fuzz_seeds.h"

int LLVMFuzzerInitialize(int *, char ***)
{
    static const struct gn_gossip_note notes[] = {{.feed = 1, .next = 2, .is_waiting = true},
                                                  {.feed = 2, .supply = GN_GOSSIP_SUPPLY_NONE, .must_restart = true},
                                                  {.feed = 3,
                                                   .next = UINT32_MAX,
                                                   .credit = UINT32_MAX,
                                                   .first = UINT32_MAX,
                                                   .check = UINT32_MAX,
                                                   .supply = GN_GOSSIP_SUPPLY_CREDIT}};
    for (size_t i = 0; i < GN_ARRAY_LEN(notes); i++) {
        uint8_t bytes[GN_GOSSIP_NOTE_MAX];
        struct gn_writer out;
        gn_writer_init(&out, bytes, sizeof bytes);
        gn_gossip_note_write(&out, &notes[i]);
        GN_CHECK(!out.overflow);
        fuzz_seed_put(bytes, out.len);
    }
    fuzz_seed_end();
    return 0;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static uint8_t again[GN_GOSSIP_NOTES_MAX], bytes[GN_GOSSIP_LONG_FRAME_MAX];
    struct gn_gossip_frame frame = {.type = GN_GOSSIP_NOTES, .data = gn_slice_of(data, size)};
    struct gn_reader in;
    struct gn_writer out;
    if (size > GN_GOSSIP_NOTES_MAX)
        return 0;
    gn_reader_init(&in, frame.data);
    gn_writer_init(&out, again, sizeof again);
    for (struct gn_gossip_note note; gn_gossip_note_read(&in, &note);) {
        gn_gossip_note_write(&out, &note);
        GN_CHECK(note.first <= note.next && out.len == in.at);
    }
    GN_CHECK(out.len == 0 || memcmp(again, data, out.len) == 0);
    const struct gn_slice encoded = gn_slice_of(bytes, gn_gossip_frame_write(bytes, sizeof bytes, &frame));
    GN_CHECK((gn_gossip_frame_read(&frame, encoded) == GN_OK) == (out.len == size));
    return 0;
}
