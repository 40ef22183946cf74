/* tests/unit/rpc/test_redis_publisher.c - a message that fails after the commit does not fail its transaction. */
#include "tests/support/gn_cmocka.h"

#include "rpc/api/space_topics.h"
#include "rpc/redis/publisher.h"

static void report_audience(void *node, struct gn_api_call *call, const struct gn_api_space_publish *req)
{
    (void)node;
    (void)req;
    gn_api_done(call, &(struct gn_api_audience){.subscribers = 120});
}

static void fail_empty_message(void *node, struct gn_api_call *call, const struct gn_api_space_publish *req)
{
    (void)node;
    call->finish(call, req->data.len == 0 ? GN_E_AGAIN : GN_OK, NULL, NULL);
}

static void count_failure(struct gn_api_call *call, enum gn_err err, const char *detail, const void *result)
{
    (void)detail;
    (void)result;
    *(unsigned *)call->asker += err != GN_OK;
}

static void expect_replies(size_t writes, unsigned expected_failures, const char *replies)
{
    static struct gn_redis_backend backend = {
        .ops = {.space_audience = report_audience, .space_publish = fail_empty_message}};
    struct gn_slice args[] = {gn_slice_str("publish"), gn_slice_str("chat"), gn_slice_str("x")};
    struct gn_redis_context c = {.backend = &backend, .args = args, .batch.len = writes};
    struct gn_buffer queue = {0};
    unsigned failures = 0;
    for (size_t i = 0; i < 3U; i++) {
        args[2].len = i % 2U;
        gn_redis_publisher_add(&c, &queue);
    }
    while (queue.len > 0)
        gn_redis_publisher_send(&c, &queue, &(struct gn_api_call){.finish = count_failure, .asker = &failures});
    assert_int_equal(failures, expected_failures);
    assert_true(gn_slice_eq(gn_buffer_slice(&c.reply.bytes), gn_slice_str(replies)));
    gn_buffer_fini(&c.reply.bytes, NULL);
    gn_buffer_fini(&queue, NULL);
}

static void a_failed_message_is_an_error_only_if_nothing_was_stored(void **state)
{
    (void)state;
    expect_replies(1, 0, ":0\r\n:120\r\n:0\r\n");
    expect_replies(0, 2, ":120\r\n:120\r\n:120\r\n");
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_failed_message_is_an_error_only_if_nothing_was_stored)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
