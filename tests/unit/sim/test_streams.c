/* tests/unit/sim/test_streams.c - testbeds with real QUIC: values go over damaged lines, goodbyes and crashes are
 * noticed, and any limit of memory ends a run cleanly. */
#include "tests/support/gn_cmocka.h"

#include <sodium.h>
#include <string.h>

#include "overlay/msg/record.h"
#include "sim/engine/meter.h"
#include "sim/testbed/testbed.h"

#define NODES 6U
#define LARGE 5000U

struct rig {
    struct gn_testbed *w;
    struct gn_meter memory;
    unsigned done, good; /* operations that have ended, and well */
};

static void on_op(void *ctx, uint32_t place, const struct gn_op_event *event)
{
    struct rig *r = ctx;

    (void)place;
    r->done += event->type == GN_OPEV_DONE;
    r->good += event->type == GN_OPEV_DONE && event->err == GN_OK;
}

static enum gn_err on_alarm(void *ctx, uint32_t place, uint32_t what)
{
    (void)ctx;
    (void)place;
    (void)what;
    return GN_OK;
}

static const struct gn_testbed_net quiet = {.jitter_percent = 5, .disk_spare = 1, .fidelity = GN_TESTBED_QUIC};

static enum gn_err start_all(struct rig *r, uint64_t memory)
{
    struct gn_testbed_config config = {
        .seed = 3, .places = NODES, .net = quiet, .store_us = GN_MS(2), .meter = &r->memory};
    struct gn_testbed_hooks hooks = {.ctx = r, .op = on_op, .alarm = on_alarm};

    gn_meter_init(&r->memory, memory);
    enum gn_err err = gn_testbed_new(&r->w, &config, &hooks);

    for (uint32_t i = 0; err == GN_OK && i < NODES; i++) {
        err = gn_testbed_start(r->w, i, true);
        struct gn_command c = {.type = GN_CMD_BOOTSTRAP, .op = 1, .contact = *gn_testbed_contact(r->w, 0)};
        if (err == GN_OK && i > 0) {
            err = gn_testbed_command(r->w, i, &c);
        }
        if (err == GN_OK) {
            err = gn_testbed_run(r->w, gn_testbed_now(r->w) + GN_SECONDS(3));
        }
    }
    return err;
}

static enum gn_err put(struct rig *r, uint32_t place, uint8_t fill)
{
    struct gn_crypto crypto = gn_testbed_crypto(r->w, place);
    uint8_t value[LARGE], bytes[LARGE + 100U];
    struct gn_record record = {.kind = GN_RECORD_IMMUTABLE, .expiry = gn_testbed_wall(r->w) + GN_RECORD_TTL_MAX};
    struct gn_command c = {.type = GN_CMD_PUT, .op = 2U + fill};
    size_t len = 0;

    memset(value, fill, sizeof value);
    record.value = gn_slice_of(value, sizeof value);
    gn_record_set_target(&record, &crypto);
    assert_int_equal(gn_record_sign(&record, bytes, &len, sizeof bytes, &crypto), GN_OK);
    c.record = gn_slice_of(bytes, len);
    enum gn_err err = gn_testbed_command(r->w, place, &c);
    return err == GN_OK ? gn_testbed_run(r->w, gn_testbed_now(r->w) + GN_SECONDS(8)) : err;
}

static struct gn_testbed_totals totals(const struct rig *r)
{
    struct gn_testbed_totals t;

    gn_testbed_totals(r->w, &t);
    return t;
}

static void begin(struct rig *r)
{
    *r = (struct rig){0};
    assert_int_equal(start_all(r, 0), GN_OK);
    assert_int_equal(r->good, NODES - 1U);
}

static void a_large_value_goes_to_all_in_packets_of_their_own(void **state)
{
    struct rig r;

    (void)state;
    begin(&r);
    assert_int_equal(totals(&r).streams.packets, 0);
    assert_int_equal(put(&r, 1, 7), GN_OK);
    assert_int_equal(r.good, NODES);
    struct gn_testbed_totals t = totals(&r);
    assert_int_equal(t.streams.dials, NODES - 1U);
    assert_true(t.streams.connected == t.streams.dials && t.streams.answered == t.stream_queries);
    assert_true(t.streams.packets > 8U * (NODES - 1U) && t.streams.repeated == 0);
    gn_testbed_free(r.w);
}

static void damaged_packets_are_refused_and_sent_again(void **state)
{
    struct gn_testbed_net net = quiet;
    struct rig r;

    (void)state;
    begin(&r);
    uint64_t before = totals(&r).corrupted;
    net.corrupt_ppm = 150000;
    gn_testbed_set_net(r.w, &net);
    assert_int_equal(put(&r, 1, 7), GN_OK);
    assert_int_equal(r.good, NODES);
    struct gn_testbed_totals t = totals(&r);
    assert_true(t.corrupted > before + 5U && t.streams.repeated > 0 && t.streams.broken == 0);
    assert_int_equal(t.refused, t.corrupted);
    assert_int_equal(t.forged, 0);
    gn_testbed_free(r.w);
}

static void a_node_that_leaves_says_goodbye_and_one_that_crashes_does_not(void **state)
{
    struct rig r;

    (void)state;
    begin(&r);
    assert_int_equal(put(&r, 1, 7), GN_OK);
    uint64_t sent = totals(&r).streams.packets;
    gn_testbed_leave(r.w, 2);
    assert_int_equal(totals(&r).streams.packets, sent + 1U);
    gn_testbed_stop(r.w, 3);
    assert_int_equal(totals(&r).streams.packets, sent + 1U);
    assert_int_equal(gn_testbed_start(r.w, 3, false), GN_OK);
    assert_int_equal(put(&r, 1, 8), GN_OK); /* 3 does not know the connection any more, and says so */
    assert_int_equal(totals(&r).streams.broken, 1);
    assert_int_equal(r.good, NODES + 1U);
    gn_testbed_free(r.w);
}

/* Whatever fails to be allocated, the testbed says so once and gives everything back (gn_testbed_free checks). */
static void any_limit_of_memory_ends_a_run_cleanly(void **state)
{
    unsigned ended = 0, whole = 0;

    (void)state;
    for (uint64_t memory = 20000; memory < 4000000; memory += 1 + memory / 29U) {
        struct rig r = {0};
        enum gn_err err = start_all(&r, memory);
        if (err == GN_OK) {
            err = put(&r, 1, 7);
        }
        assert_true(err == GN_OK || err == GN_E_NO_MEMORY);
        ended += err == GN_E_NO_MEMORY;
        whole += err == GN_OK && r.good == NODES;
        gn_testbed_free(r.w);
    }
    assert_true(ended > 40 && whole > 3);
}

static int begin_crypto(void **state)
{
    (void)state;
    return sodium_init() < 0;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_large_value_goes_to_all_in_packets_of_their_own),
        cmocka_unit_test(damaged_packets_are_refused_and_sent_again),
        cmocka_unit_test(a_node_that_leaves_says_goodbye_and_one_that_crashes_does_not),
        cmocka_unit_test(any_limit_of_memory_ends_a_run_cleanly),
    };

    return cmocka_run_group_tests(tests, begin_crypto, NULL);
}
