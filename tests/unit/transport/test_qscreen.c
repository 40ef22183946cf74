/* tests/unit/transport/test_qscreen.c - the inspection of received QUIC packets, with hand-made frames. */
#include "tests/support/gn_cmocka.h"
#include "tests/support/quic_pair.h"
#include "transport/quic/qconn.h"
#include "transport/quic/qscreen.h"
#include "transport/quic/qstream.h"

static struct quic_pair pair;
static struct gn_qengine_link *client;
static struct gn_qstream *stream;
static uint32_t next_number;

static int connect_pair(void **state)
{
    int64_t id = -1;

    (void)state;
    quic_pair_init(&pair, 1);
    quic_pair_start(&pair);
    assert_true(quic_pair_connect(&pair));
    assert_int_equal(gn_qengine_stream_open(pair.side[0].q, &id, pair.side[0].conn), GN_OK);
    client = gn_qconn_find(pair.side[0].q, pair.side[0].conn);
    stream = gn_qstream_find(client, id);
    next_number = 100;
    return 0;
}

static int free_pair(void **state)
{
    (void)state;
    quic_pair_fini(&pair);
    return 0;
}

static bool admit(uint32_t number, uint8_t *payload, size_t len)
{
    uint8_t header[5] = {0x43};

    gn_store_u32(header + 1, number);
    return gn_qscreen_admit(client, gn_slice_of(header, sizeof header), payload, len);
}

/* The packet has an ACK frame with two ranges, a MAX_DATA frame, and one byte of stream 0. */
static bool admit_byte(uint32_t number, uint32_t offset)
{
    uint8_t payload[] = {0x02, 9, 0, 1, 0, 0, 0, 0x10, 0x40, 1, 0x0e, 0, 0, 0, 0, 0, 1, 'x'};

    gn_store_u32(payload + 12, offset | UINT32_C(0x80000000));
    return admit(number, payload, sizeof payload);
}

static void only_a_packet_that_opens_one_gap_too_many_is_dropped(void **state)
{
    uint32_t gaps = 0;

    (void)state;
    while (gaps < GN_COMPAT_GAPS_MAX && admit_byte(next_number++, 10U * (gaps + 1U))) {
        gaps++;
    }
    assert_in_range(gaps, 800, 900);
    assert_false(admit_byte(next_number++, 15));
    assert_true(admit_byte(next_number++, 10)); /* a duplicate */
    assert_true(admit_byte(next_number++, 0));
    for (uint32_t offset = 11; offset < 20; offset++) {
        assert_true(admit_byte(next_number++, offset));
    }
    assert_int_equal(stream->gaps.len, gaps - 1U);
    assert_true(admit_byte(next_number++, 25));
    assert_false(admit_byte(next_number++, 35));
}

static void very_late_stream_data_is_dropped(void **state)
{
    uint8_t ping[] = {0x01};

    (void)state;
    assert_true(admit_byte(1000, 10));
    assert_true(admit_byte(1000 - GN_COMPAT_LATE_MAX, 20));
    assert_false(admit_byte(999 - GN_COMPAT_LATE_MAX, 30));
    assert_true(admit(200, ping, sizeof ping));
    assert_int_equal(stream->gaps.len, 2);
}

static void retired_connection_ids_cannot_abort_ngtcp2(void **state)
{
    uint8_t retire[21] = {0x18, 5, 5, 1};

    (void)state;
    client->path.has_sent_connected = false;
    assert_false(admit(next_number++, retire, sizeof retire));
    client->path.has_sent_connected = true;
    assert_true(admit(next_number++, retire, sizeof retire));
    assert_int_equal(retire[0], 0x18);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(only_a_packet_that_opens_one_gap_too_many_is_dropped, connect_pair, free_pair),
        cmocka_unit_test_setup_teardown(very_late_stream_data_is_dropped, connect_pair, free_pair),
        cmocka_unit_test_setup_teardown(retired_connection_ids_cannot_abort_ngtcp2, connect_pair, free_pair),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
