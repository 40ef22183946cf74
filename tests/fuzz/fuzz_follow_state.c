/* tests/fuzz/fuzz_follow_state.c - the file DIR/.ghostnet-follow, and the link that a followed key holds. */
#include <string.h>

#include "base/check.h"
#include "cli/commands/files/follow_state.h"
#include "tests/support/fuzz.h"

static void check_round_trip(const struct gn_follow_state *state)
{
    struct gn_follow_state again;
    char text[GN_FOLLOW_STATE_MAX];
    const size_t len = gn_follow_state_print(text, state);
    GN_CHECK(gn_follow_is_id(state->version.id) && (!state->previous[0] || gn_follow_is_id(state->previous)));
    GN_CHECK(gn_follow_state_parse(&again, text, len) == GN_OK && again.done == state->done);
    GN_CHECK(strcmp(again.previous, state->previous) == 0 && strcmp(again.version.id, state->version.id) == 0);
    GN_CHECK(gn_follow_state_parse(&again, text, len - 1U) == GN_E_MALFORMED);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct gn_follow_state state;
    if (gn_follow_state_parse(&state, (const char *)data, size) == GN_OK)
        check_round_trip(&state);
    else
        GN_CHECK(!state.done && !state.previous[0] && !state.version.id[0]);
    if (gn_follow_version_parse(&state.version, (const char *)data, size) == GN_OK)
        check_round_trip(&state);
    return 0;
}
