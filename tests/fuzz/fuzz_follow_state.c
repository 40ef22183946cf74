/* tests/fuzz/fuzz_follow_state.c - the file DIR/.ghostnet-follow, and the link that a followed key holds. */
#include <string.h>

#include "base/check.h"
#include "cli/commands/files/follow_state.h"
#include "tests/support/fuzz.h"

static void check_round_trip(const struct gn_follow_state *state)
{
    struct gn_follow_state again;
    char text[GN_FOLLOW_STATE_MAX], second[GN_FOLLOW_STATE_MAX];
    const size_t len = gn_follow_state_print(text, state);
    for (size_t i = 0; i < state->versions_len; i++)
        GN_CHECK(gn_follow_is_version_name(state->versions[i].name));
    GN_CHECK(!state->current[0] || gn_follow_state_find(state, state->current));
    GN_CHECK(gn_follow_state_parse(&again, text, len) == GN_OK && again.versions_len == state->versions_len);
    GN_CHECK(gn_follow_state_print(second, &again) == len && memcmp(text, second, len) == 0);
    GN_CHECK(gn_follow_state_parse(&again, text, len - 1U) == GN_E_MALFORMED);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct gn_follow_state state;
    struct gn_follow_release release, again;
    if (gn_follow_state_parse(&state, (const char *)data, size) == GN_OK)
        check_round_trip(&state);
    else
        GN_CHECK(!state.done && !state.current[0] && !state.previous[0] && state.versions_len == 0);
    if (gn_follow_release_parse(&release, (const char *)data, size) == GN_OK) {
        GN_CHECK(gn_follow_release_parse(&again, release.link, strlen(release.link)) == GN_OK);
        GN_CHECK(strcmp(again.id, release.id) == 0 && gn_follow_is_version_name(release.discovery_key));
    }
    return 0;
}
