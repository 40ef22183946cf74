/* tests/unit/overlay/test_fetch_paths.c - the scheduler on long round trips and among other downloaders. */
#include "overlay/files/fetch.h"
#include "overlay/files/wire.h"
#include "tests/support/gn_cmocka.h"

#define BLOCK ((uint64_t)256 * 1024U)
#define BLOCKS 16U

static struct gn_fetch *f;
static struct gn_rng rng;
static uint32_t file;
static gn_time_us now;

static int start(void **state)
{
    (void)state;
    now = GN_SECONDS(100);
    gn_rng_init_test(&rng, 1, 2);
    assert_int_equal(gn_fetch_new(&f, &(struct gn_fetch_config){.alloc = gn_alloc_default(), .rng = &rng}), GN_OK);
    gn_fetch_set_range_bytes(f, BLOCK);
    assert_int_equal(gn_fetch_file_add(f, &file, BLOCKS * BLOCK), GN_OK);
    return 0;
}

static int end(void **state)
{
    (void)state;
    gn_fetch_free(f);
    return 0;
}

/* Skips other acts until there is one of this type. Returns false if there is none. */
static bool next_act(enum gn_fetch_act_type type, struct gn_fetch_act *act)
{
    while (gn_fetch_next(f, act, now)) {
        if (act->type == type)
            return true;
    }
    return false;
}

static uint32_t add_provider(uint8_t name)
{
    uint32_t provider = 0;
    assert_int_equal(gn_fetch_provider_add(f, &provider, &(struct gn_id){{name}}, now), GN_OK);
    return provider;
}

static void connect_provider(uint32_t provider, gn_time_us rtt)
{
    struct gn_fetch_act act;
    assert_true(next_act(GN_FETCH_CONNECT, &act));
    assert_int_equal(act.provider, provider);
    gn_fetch_set_path(f, provider, &(struct gn_fetch_path){.rtt = rtt, .pto = rtt, .requests_max = 32});
    gn_fetch_connected(f, provider, now);
}

/* Lets time pass until a stream is closed, and returns that time. */
static gn_time_us time_until_close(void)
{
    struct gn_fetch_act act;
    const gn_time_us began = now;
    while (!next_act(GN_FETCH_CLOSE, &act)) {
        now += GN_MS(100);
        assert_true(now - began < GN_MINUTES(5));
    }
    return now - began;
}

static void the_stall_timeout_follows_the_round_trip_and_doubles(void **state)
{
    (void)state;
    const uint32_t slow = add_provider(1), other = add_provider(2);
    struct gn_fetch_act act;
    connect_provider(slow, GN_MS(2500));
    assert_true(next_act(GN_FETCH_CONNECT, &act)); /* This provider stays in its handshake. */
    assert_int_equal(act.provider, other);
    assert_int_equal(time_until_close(), GN_SECONDS(10));
    now += GN_SECONDS(1);
    connect_provider(slow, GN_MS(2500));
    assert_int_equal(time_until_close(), GN_SECONDS(20));
}

static void the_last_provider_keeps_its_stream_through_a_long_silence(void **state)
{
    (void)state;
    connect_provider(add_provider(1), GN_MS(30));
    assert_int_equal(time_until_close(), GN_FETCH_LAST_STALL);
}

static void a_referred_block_is_requested_last_and_cannot_be_referred_again(void **state)
{
    struct gn_fetch_act act;
    (void)state;
    const uint32_t source = add_provider(1);
    connect_provider(source, GN_MS(30));
    assert_true(next_act(GN_FETCH_REQUEST, &act));
    assert_true(act.range == 0 && act.may_refer);
    gn_fetch_failed(f, source, file, 0, GN_FETCH_F_ELSEWHERE, now);
    bool in_order = true;
    for (uint32_t i = 1; i < BLOCKS; i++) {
        assert_true(next_act(GN_FETCH_REQUEST, &act));
        assert_true(act.range != 0 && act.may_refer);
        in_order = in_order && act.range == i;
        gn_fetch_done(f, source, file, act.range, now);
    }
    assert_false(in_order);
    assert_true(next_act(GN_FETCH_REQUEST, &act));
    assert_true(act.range == 0 && !act.may_refer);
}

static void requests_that_another_provider_has_served_are_cancelled(void **state)
{
    struct gn_fetch_act act;
    (void)state;
    for (uint32_t range = 1; range < BLOCKS - 1U; range++)
        gn_fetch_file_mark(f, file, range);
    const uint32_t slow = add_provider(1);
    connect_provider(slow, GN_MS(30));
    assert_true(next_act(GN_FETCH_REQUEST, &act));
    now += GN_SECONDS(1);
    gn_fetch_progress(f, slow, 1000, now);
    gn_fetch_done(f, add_provider(2), file, act.range, now);
    assert_true(gn_fetch_next(f, &act, now));
    assert_true(act.type == GN_FETCH_CLOSE && act.provider == slow);
}

static void a_progress_map_decides_which_files_are_requested_and_queried(void **state)
{
    uint8_t map[GN_FILE_WIRE_PAGE] = {0};
    uint32_t complete = 0, missing = 0;
    struct gn_fetch_act act;
    (void)state;
    gn_fetch_file_set_entry(f, file, 64);
    assert_int_equal(gn_fetch_file_add(f, &missing, 1000), GN_OK);
    gn_fetch_file_set_entry(f, missing, 65);
    assert_int_equal(gn_fetch_file_add(f, &complete, 1000), GN_OK);
    gn_fetch_file_set_entry(f, complete, 66);
    const uint32_t peer = add_provider(1);
    gn_fetch_provider_is_partial(f, peer);
    connect_provider(peer, GN_MS(30));
    assert_true(next_act(GN_FETCH_MAP, &act) && act.range == 1 && act.pages == 1);
    assert_false(next_act(GN_FETCH_REQUEST, &act));

    gn_file_wire_map_set(map, 0, GN_FILE_WIRE_STARTED);
    gn_file_wire_map_set(map, 2, GN_FILE_WIRE_COMPLETE);
    assert_int_equal(map[0], 0x48);
    gn_fetch_mapped(f, peer, 1, gn_slice_of(map, sizeof map), now);
    assert_true(next_act(GN_FETCH_QUERY, &act) && act.file == file);
    assert_true(next_act(GN_FETCH_REQUEST, &act) && act.file == complete && !act.may_refer);
    assert_false(next_act(GN_FETCH_REQUEST, &act));

    now += GN_FETCH_REQUERY_SWARM;
    assert_true(next_act(GN_FETCH_MAP, &act));
    gn_fetch_mapped(f, peer, 1, gn_slice_of(NULL, 0), now); /* The peer has finished. */
    assert_true(next_act(GN_FETCH_REQUEST, &act) && act.file == missing);
}

static void a_downloader_that_has_nothing_yet_is_asked_again_soon(void **state)
{
    static const uint8_t nothing[BLOCKS / 8U];
    struct gn_fetch_act act;
    (void)state;
    const uint32_t peer = add_provider(1);
    gn_fetch_provider_is_partial(f, peer);
    connect_provider(peer, GN_MS(1));
    for (unsigned i = 0; i < 8U; i++) {
        assert_true(next_act(GN_FETCH_QUERY, &act));
        gn_fetch_progress(f, peer, 100, now); /* These are the bytes of the reply. */
        gn_fetch_available(f, peer, file, false, gn_slice_of(nothing, sizeof nothing), now);
        now += GN_FETCH_REQUERY / 4U;
    }
}

static void a_distant_provider_gets_only_the_ranges_that_a_near_provider_cannot_take(void **state)
{
    struct gn_fetch_act act;
    (void)state;
    const uint32_t distant = add_provider(1), near = add_provider(2);
    connect_provider(distant, GN_MS(100));
    connect_provider(near, GN_MS(1));
    for (unsigned i = 0; i < 3U; i++) {
        assert_true(next_act(GN_FETCH_REQUEST, &act));
        assert_int_equal(act.provider, i < 2U ? near : distant);
    }
}

static unsigned count_dials(void)
{
    struct gn_fetch_act act;
    unsigned dials = 0;
    while (next_act(GN_FETCH_CONNECT, &act))
        dials++;
    return dials;
}

static void overdue_dials_free_their_slots_without_raising_the_connection_limit(void **state)
{
    struct gn_fetch_stats stats;
    (void)state;
    for (uint8_t name = 1; name <= 20U; name++)
        (void)add_provider(name);
    assert_int_equal(count_dials(), GN_FETCH_CONNECTED_MAX);
    assert_int_equal(gn_fetch_deadline(f), now + GN_SECONDS(2));
    now += GN_SECONDS(2);
    assert_int_equal(count_dials(), GN_FETCH_CONNECTED_MAX);
    for (uint32_t i = 0; i < 2U * GN_FETCH_CONNECTED_MAX; i++)
        gn_fetch_connected(f, i, now);
    gn_fetch_stats(f, &stats);
    assert_int_equal(stats.connected, GN_FETCH_CONNECTED_MAX);
    assert_int_equal(time_until_close(), 0);
}

static void a_table_of_departed_providers_searches_again_and_dials_a_new_provider_first(void **state)
{
    struct gn_fetch_act act;
    (void)state;
    for (uint8_t name = 1; name <= GN_FETCH_PROVIDERS_MAX; name++)
        (void)add_provider(name);
    gn_fetch_allow_page(f, now + GN_MINUTES(5));
    for (unsigned round = 0; round < GN_FETCH_PROVIDERS_MAX / GN_FETCH_CONNECTED_MAX; round++, now += GN_SECONDS(2))
        assert_false(next_act(GN_FETCH_SEARCH, &act));
    assert_true(next_act(GN_FETCH_SEARCH, &act));
    for (uint32_t provider = 0; provider < GN_FETCH_PROVIDERS_MAX; provider++)
        gn_fetch_disconnected(f, provider, now);
    const uint32_t mirror = add_provider(100);
    (void)add_provider(101);
    connect_provider(mirror, GN_MS(30));
    gn_fetch_disconnected(f, mirror, now);
    now += GN_SECONDS(1);
    connect_provider(mirror, GN_MS(30)); /* The untried providers do not delay the reconnection. */
}

/* Connects each provider, and lets it refuse. Returns the number of pages that the scheduler has asked for. */
static unsigned refuse_all(bool is_quiet)
{
    struct gn_fetch_act act;
    unsigned pages = 0;
    while (gn_fetch_next(f, &act, now)) {
        pages += act.type == GN_FETCH_PAGE;
        if (act.type == GN_FETCH_CONNECT)
            gn_fetch_connected(f, act.provider, now);
        else if (act.type == GN_FETCH_REQUEST)
            gn_fetch_failed(f, act.provider, act.file, act.range, GN_FETCH_F_NOT_FOUND, now);
        else if (act.type == GN_FETCH_CLOSE && is_quiet)
            gn_fetch_provider_is_quiet(f, act.provider);
    }
    return pages;
}

static void pages_replace_the_providers_that_have_refused_unless_their_data_may_follow(void **state)
{
    uint32_t provider = 0;
    uint8_t name = 0;
    (void)state;
    gn_fetch_allow_page(f, 0);
    assert_int_equal(refuse_all(true), 0);
    now += GN_SECONDS(2);
    for (unsigned page = 0; page < 8; page++) {
        assert_int_equal(refuse_all(page < 7), 1);
        for (unsigned i = 0; i < GN_FETCH_PAGE_PROVIDERS; i++)
            (void)add_provider(++name);
        gn_fetch_allow_page(f, 0);
    }
    assert_int_equal(refuse_all(false), 0);
    for (unsigned i = 0; i < GN_FETCH_PROVIDERS_MAX - 2U * GN_FETCH_PAGE_PROVIDERS; i++)
        (void)add_provider(++name);
    assert_int_equal(gn_fetch_provider_add(f, &provider, &(struct gn_id){{++name}}, now), GN_E_FULL);
}

static void a_transfer_with_a_source_asks_for_no_page(void **state)
{
    struct gn_fetch_act act;
    (void)state;
    const uint32_t source = add_provider(1);
    gn_fetch_allow_page(f, 0);
    connect_provider(source, GN_MS(30));
    for (unsigned i = 0; i < 10; i++, now += GN_SECONDS(1)) {
        assert_false(next_act(GN_FETCH_PAGE, &act));
        gn_fetch_progress(f, source, 100, now);
    }
    gn_fetch_done(f, source, file, 0, now);
    gn_fetch_disconnected(f, source, now);
    assert_false(next_act(GN_FETCH_PAGE, &act));
    now += GN_SECONDS(2);
    assert_true(next_act(GN_FETCH_PAGE, &act));
}

static void repeated_dials_of_departed_providers_make_room_for_a_page(void **state)
{
    struct gn_fetch_act act;
    (void)state;
    for (uint8_t name = 1; name <= GN_FETCH_PROVIDERS_MAX; name++)
        (void)add_provider(name);
    while (next_act(GN_FETCH_CONNECT, &act))
        gn_fetch_disconnected(f, act.provider, now);
    for (unsigned round = 0; round < 20; round++, now += GN_SECONDS(2))
        (void)count_dials();
    gn_fetch_allow_page(f, 0);
    while (gn_fetch_next(f, &act, now) && act.type != GN_FETCH_PAGE)
        if (act.type == GN_FETCH_CLOSE)
            gn_fetch_provider_is_quiet(f, act.provider);
    assert_int_equal(act.type, GN_FETCH_PAGE);
}

static void a_search_that_is_due_during_a_slow_page_precedes_the_next_page(void **state)
{
    struct gn_fetch_act act;
    (void)state;
    gn_fetch_allow_page(f, 0);
    assert_true(next_act(GN_FETCH_SEARCH, &act));
    now += GN_SECONDS(2);
    assert_true(gn_fetch_next(f, &act, now) && act.type == GN_FETCH_PAGE);
    now += GN_SECONDS(9);
    assert_false(gn_fetch_next(f, &act, now)); /* The caller would ignore a search now. */
    assert_true(gn_fetch_deadline(f) > now);
    gn_fetch_allow_page(f, 0);
    assert_true(gn_fetch_next(f, &act, now) && act.type == GN_FETCH_SEARCH);
}

int main(void)
{
#define T(name) cmocka_unit_test_setup_teardown(name, start, end)
    const struct CMUnitTest tests[] = {
        T(the_stall_timeout_follows_the_round_trip_and_doubles),
        T(a_progress_map_decides_which_files_are_requested_and_queried),
        T(a_downloader_that_has_nothing_yet_is_asked_again_soon),
        T(a_distant_provider_gets_only_the_ranges_that_a_near_provider_cannot_take),
        T(overdue_dials_free_their_slots_without_raising_the_connection_limit),
        T(a_table_of_departed_providers_searches_again_and_dials_a_new_provider_first),
        T(pages_replace_the_providers_that_have_refused_unless_their_data_may_follow),
        T(a_transfer_with_a_source_asks_for_no_page),
        T(a_search_that_is_due_during_a_slow_page_precedes_the_next_page),
        T(repeated_dials_of_departed_providers_make_room_for_a_page),
        T(the_last_provider_keeps_its_stream_through_a_long_silence),
        T(a_referred_block_is_requested_last_and_cannot_be_referred_again),
        T(requests_that_another_provider_has_served_are_cancelled),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
