/* tests/unit/node/test_transfer_frames.c - the validation of frames, and the decision to compress. */
#include <sodium.h>
#include <string.h>

#include "node/transfer/backoff.h"
#include "node/transfer/frames.h"
#include "tests/support/gn_cmocka.h"
#include "transport/budget/budget.h"

#define MIB (UINT64_C(1) << 20U)

static uint8_t frame[GN_FRAMES_HEADER + GN_FRAMES_CONTENT_MAX];

static size_t compress_zeros(size_t len)
{
    memset(frame, 0, sizeof frame);
    gn_frames_write_header(frame, len, len);
    return gn_frames_compress(frame, GN_FRAMES_HEADER + len, &(struct gn_frames_cuts){0}, NULL) - GN_FRAMES_HEADER;
}

/* Decodes `frame` byte by byte with the given header, and checks the progress that a valid frame reports. */
static enum gn_err decode_as(size_t payload_len, size_t content_len)
{
    struct gn_frames_decoder decoder = {0};
    enum gn_err err = GN_OK;
    size_t saved = 0;
    gn_frames_write_header(frame, payload_len, content_len);
    for (size_t i = 0; !err && i < GN_FRAMES_HEADER + payload_len; i++) {
        struct gn_frames_output out;
        struct gn_slice byte = gn_slice_of(frame + i, 1);
        err = gn_frames_decode(&decoder, &out, &byte, NULL);
        assert_true(out.saved * payload_len <= content_len);
        saved += out.saved;
        gn_alloc_free(NULL, out.allocated);
    }
    gn_frames_decoder_fini(&decoder, NULL);
    assert_true(err || payload_len + saved == content_len);
    return err;
}

static void a_frame_with_a_false_length_is_rejected(void **state)
{
    (void)state;
    const size_t len = compress_zeros(1000);
    assert_int_equal(decode_as(len, 1000), GN_OK);
    assert_int_equal(decode_as(len, 999), GN_E_MALFORMED);
    assert_int_equal(decode_as(len, 1001), GN_E_MALFORMED);
    assert_int_equal(decode_as(len - 1U, 1000), GN_E_MALFORMED);
    assert_int_equal(decode_as(len + 1U, 1000), GN_E_MALFORMED);
    assert_int_equal(decode_as(len, UINT32_MAX), GN_E_MALFORMED);
    assert_int_equal(decode_as(INT32_MAX, 1000), GN_E_MALFORMED);
    assert_int_equal(decode_as(0, 0), GN_E_MALFORMED);
    assert_int_equal(decode_as(compress_zeros(GN_FRAMES_CONTENT_MAX), GN_FRAMES_CONTENT_MAX), GN_OK);
}

static void consecutive_frames_share_a_context_until_the_input_ends(void **state)
{
    (void)state;
    struct gn_frames_decoder decoder = {0};
    const size_t len = GN_FRAMES_HEADER + compress_zeros(30);
    size_t decoded = 0;
    memcpy(frame + len, frame, len);
    for (struct gn_slice data = gn_slice_of(frame, 2U * len); data.len > 0;) {
        struct gn_frames_output out;
        assert_int_equal(gn_frames_decode(&decoder, &out, &data, NULL), GN_OK);
        decoded += out.content.len;
        assert_true((decoder.zstd != NULL) == (decoded == 30U));
        gn_alloc_free(NULL, out.allocated);
    }
    assert_int_equal(decoded, 60);
}

static void a_sample_distinguishes_random_data_from_mixed_data(void **state)
{
    (void)state;
    randombytes_buf_deterministic(frame, sizeof frame, (const uint8_t[randombytes_SEEDBYTES]){0});
    assert_false(gn_frames_may_shrink(gn_slice_of(frame, sizeof frame)));
    for (size_t i = sizeof frame / 4U * 3U; i < sizeof frame; i++)
        frame[i] = (uint8_t)('a' + frame[i] % 26U);
    assert_true(gn_frames_may_shrink(gn_slice_of(frame, sizeof frame)));
}

/* Returns how many of 1,000 reads are compressed if each job takes 8 ms and each read takes `gap`. */
static unsigned count_jobs(uint64_t acked, uint64_t unsent, gn_time_us gap)
{
    struct gn_transfer_backoff backoff = {0};
    struct gn_transfer_backoff_sample job = {.input = MIB, .acked = acked, .unsent = unsent};
    unsigned jobs = 0;
    for (unsigned i = 0; i < 1000U; i++) {
        job.started_at = i * gap + jobs * GN_MS(8);
        job.ended_at = job.started_at + GN_MS(8);
        if (!gn_transfer_backoff_admit(&backoff, MIB))
            continue;
        gn_transfer_backoff_record(&backoff, &job);
        jobs++;
    }
    return jobs;
}

static void compression_pauses_only_if_the_processor_is_the_limit(void **state)
{
    (void)state;
    assert_int_equal(count_jobs(50000, MIB, GN_MS(1)), 1000);    /* The network is slow. */
    assert_int_equal(count_jobs(0, 0, GN_MS(30)), 1000);         /* The peer sends one request at a time. */
    assert_in_range(count_jobs(2U * MIB, MIB, GN_MS(1)), 2, 20); /* The network is fast. */
    assert_in_range(count_jobs(0, 0, GN_MS(1)), 2, 50);          /* The network waits for every job. */
}

/* Returns how many jobs of 8 ms an idle network waits for, after 100 jobs that ended with unsent data. */
static unsigned count_jobs_after_backlog(uint64_t acked)
{
    struct gn_transfer_backoff backoff = {0};
    struct gn_transfer_backoff_sample job = {.input = MIB, .acked = acked};
    unsigned jobs = 0;
    for (; jobs < 1000U && gn_transfer_backoff_admit(&backoff, MIB); jobs++) {
        job.started_at = job.ended_at;
        job.ended_at += GN_MS(8);
        job.unsent = jobs < 100U ? MIB : 0;
        gn_transfer_backoff_record(&backoff, &job);
    }
    return jobs - 100U;
}

static void only_a_slow_network_postpones_the_next_pause(void **state)
{
    (void)state;
    assert_in_range(count_jobs_after_backlog(50000), 30, 60); /* The network delivers 50 Mbit/s. */
    assert_in_range(count_jobs_after_backlog(400000), 2, 4);  /* The network delivers 400 Mbit/s. */
    assert_in_range(count_jobs_after_backlog(0), 2, 4);       /* The peer has stalled. */
}

/* The network delivers `burst` bytes at 1 Gbit/s, and then `rate` bytes per millisecond for a second. */
static bool is_fast_after(uint64_t burst, uint64_t rate, const struct gn_budget *budget)
{
    struct gn_transfer_backoff_gauge gauge = {0};
    uint64_t acked = 0;
    bool is_fast = false;
    for (unsigned ms = 1; ms < 1000U; ms++) {
        is_fast = gn_transfer_backoff_is_fast(&gauge, acked, budget, GN_MS(ms));
        acked += acked < burst ? 125000U : rate;
    }
    return is_fast;
}

static void a_network_is_fast_even_if_the_receiver_falls_behind_later(void **state)
{
    struct gn_budget *budget = NULL;
    (void)state;
    assert_int_equal(gn_budget_new(&budget, gn_alloc_default()), GN_OK);
    assert_true(is_fast_after(0, 25000, NULL));
    assert_true(is_fast_after(MIB, 2000, budget));
    assert_false(is_fast_after(0, 10000, budget));
    assert_false(is_fast_after(MIB / 4U, 2000, budget)); /* A traffic shaper allows a short burst. */
    gn_budget_set(budget, &(struct gn_budget_limits){.all[GN_BUDGET_UP] = 10000000}, 0);
    assert_false(is_fast_after(MIB, 10000, budget));
    gn_budget_free(budget);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_frame_with_a_false_length_is_rejected),
        cmocka_unit_test(consecutive_frames_share_a_context_until_the_input_ends),
        cmocka_unit_test(a_sample_distinguishes_random_data_from_mixed_data),
        cmocka_unit_test(compression_pauses_only_if_the_processor_is_the_limit),
        cmocka_unit_test(only_a_slow_network_postpones_the_next_pause),
        cmocka_unit_test(a_network_is_fast_even_if_the_receiver_falls_behind_later),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
