/* tests/unit/node/test_peer_history.c - the peer history, and the simulator scenario that is exported from it. */
#include "tests/support/gn_cmocka.h"

#include <stdlib.h>
#include <string.h>

#include "node/observe/export.h"

static struct gn_peer_sighting sighting(uint32_t number, uint8_t site, enum gn_peer_reach reach)
{
    struct gn_peer_sighting s = {.addr = {.family = GN_ADDR_V4, .port = 1, .ip = {198, 51, site, 7}},
                                 .rtt_us = GN_MS(20) * site,
                                 .reach = reach};

    memcpy(s.id.b, &number, sizeof number);
    return s;
}

static void assert_contains(const struct gn_buffer *file, const char *text)
{
    const char *all = (const char *)gn_buffer_slice(file).data;

    if (!strstr(all, text))
        fail_msg("'%s' is missing from:\n%s", text, all);
}

static void free_files(struct gn_buffer files[GN_EXPORT_FILES])
{
    for (size_t i = 0; i < GN_EXPORT_FILES; i++)
        gn_buffer_fini(&files[i], gn_alloc_default());
}

static void export_has_the_observed_sessions_sites_and_nats(void **state)
{
    struct gn_peer_history *h = calloc(1, sizeof *h);
    struct gn_buffer files[GN_EXPORT_FILES] = {0};
    const struct gn_peer_sighting peers[] = {sighting(1, 1, GN_PEER_SERVER),  sighting(1, 1, GN_PEER_CLIENT),
                                             sighting(2, 9, GN_PEER_RELAYED), sighting(3, 1, GN_PEER_CLIENT),
                                             sighting(4, 1, GN_PEER_SERVER),  sighting(5, 3, GN_PEER_SERVER)};

    (void)state;
    assert_int_equal(gn_peer_history_export(files, gn_alloc_default(), h, 0), GN_E_NOT_FOUND);
    for (unsigned minute = 0; minute <= 6; minute++) /* The last peer is absent in every other minute. */
        gn_peer_history_sample(h, peers, 6U - minute % 2U, GN_HOURS(5) + GN_MINUTES(minute));
    assert_int_equal(gn_peer_history_export(files, gn_alloc_default(), h, 0), GN_OK);
    assert_contains(&files[GN_EXPORT_SCENARIO], "session = exponential mean 300s\noffline = exponential mean 60s\n");
    assert_contains(&files[GN_EXPORT_SCENARIO], "new_identity = 0%\n");
    assert_contains(&files[GN_EXPORT_SCENARIO], "places = site1 75%, site2 25%\n");
    assert_contains(&files[GN_EXPORT_SCENARIO], "# site2: 198.51.3.0/24");
    assert_contains(&files[GN_EXPORT_SCENARIO], "port_restricted = 20%\nsymmetric = 20%\n");
    assert_contains(&files[GN_EXPORT_LATENCY], "site1,1.00,60.00\nsite2,60.00,1.00\n");
    assert_contains(&files[GN_EXPORT_SESSIONS], "peer5,0,60\npeer5,120,180\npeer5,240,300\npeer1,0,-\n");
    free_files(files);
    free(h);
}

static void history_keeps_its_limits_when_peers_are_replaced(void **state)
{
    struct gn_peer_history *h = calloc(1, sizeof *h);
    struct gn_buffer files[GN_EXPORT_FILES] = {0};
    struct gn_peer_sighting peers[100];

    (void)state;
    for (uint32_t round = 0; round < 30; round++) {
        for (uint32_t i = 0; i < 100; i++)
            peers[i] = sighting(round * 100U + i, (uint8_t)i, GN_PEER_SERVER);
        gn_peer_history_sample(h, peers, 100, GN_MINUTES(round));
    }
    assert_int_equal(h->peers_len, GN_PEER_HISTORY_PEERS);
    assert_int_equal(h->departures, 2900);
    assert_int_equal(gn_peer_history_export(files, gn_alloc_default(), h, 1000000), GN_OK);
    assert_contains(&files[GN_EXPORT_SCENARIO], "nodes = 10000\n");
    assert_contains(&files[GN_EXPORT_SCENARIO], "# site6: all other networks");
    assert_contains(&files[GN_EXPORT_SCENARIO], "new_identity = 100%\n");
    assert_contains(&files[GN_EXPORT_SESSIONS], "peer3000,1740,-\n");
    free_files(files);
    free(h);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(export_has_the_observed_sessions_sites_and_nats),
        cmocka_unit_test(history_keeps_its_limits_when_peers_are_replaced),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
