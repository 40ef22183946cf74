/* tests/unit/transport/http/test_os_ring.c - batches have the results of recv and send, with a ring and without. */
#include <errno.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "tests/support/failing_alloc.h"
#include "tests/support/gn_cmocka.h"
#include "transport/http/server/os_ring.h"

enum { BRINGS, SILENT, ENDED, NO_SOCKET, KINDS };

struct sockets {
    int ours[GN_OS_RING_MAX], theirs[GN_OS_RING_MAX]; /* blocking: a batch waits for none all the same */
};

static void open_sockets(struct sockets *s)
{
    for (unsigned i = 0; i < GN_OS_RING_MAX; i++) {
        int pair[2];
        assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM, 0, pair), 0);
        s->ours[i] = pair[0];
        s->theirs[i] = pair[1];
        if (i % KINDS == ENDED)
            assert_int_equal(shutdown(pair[1], SHUT_RDWR), 0);
    }
}

static void close_sockets(const struct sockets *s)
{
    for (unsigned i = 0; i < GN_OS_RING_MAX; i++)
        assert_true(close(s->ours[i]) == 0 && close(s->theirs[i]) == 0);
}

static void check_receives(struct gn_os_ring *r)
{
    static const ssize_t want[KINDS] = {[BRINGS] = 1, [SILENT] = -EAGAIN, [ENDED] = 0, [NO_SOCKET] = -EBADF};
    struct sockets s;
    struct gn_os_ring_transfer t[GN_OS_RING_MAX];
    uint8_t got[GN_OS_RING_MAX][4] = {{0}};
    open_sockets(&s);
    for (uint8_t i = 0; i < GN_OS_RING_MAX; i++) {
        if (i % KINDS == BRINGS)
            assert_int_equal(send(s.theirs[i], &i, 1, 0), 1);
        t[i] = (struct gn_os_ring_transfer){.fd = i % KINDS == NO_SOCKET ? -1 : s.ours[i], .to = got[i], .len = 4};
    }
    gn_os_ring_receive(r, t, GN_OS_RING_MAX);
    for (unsigned i = 0; i < GN_OS_RING_MAX; i++) {
        assert_int_equal(t[i].result, want[i % KINDS]);
        assert_true(i % KINDS != BRINGS || got[i][0] == i);
    }
    close_sockets(&s);
}

static void check_sends(struct gn_os_ring *r)
{
    static const uint8_t bytes[4 << 20] = {42};
    struct sockets s;
    uint8_t got[4];
    open_sockets(&s);
    struct gn_os_ring_transfer t[] = {{.fd = s.ours[BRINGS], .from = bytes, .len = 1},
                                      {.fd = s.ours[SILENT], .from = bytes, .len = sizeof bytes},
                                      {.fd = s.ours[ENDED], .from = bytes, .len = 1}};
    gn_os_ring_send(r, t, 3);
    assert_int_equal(t[0].result, 1);
    assert_true(recv(s.theirs[BRINGS], got, sizeof got, 0) == 1 && got[0] == 42);
    assert_in_range(t[1].result, 1, sizeof bytes - 1);
    assert_int_equal(t[2].result, -EPIPE); /* and no signal */
    gn_os_ring_send(r, t, 3);
    assert_int_equal(t[1].result, -EAGAIN);
    close_sockets(&s);
}

static void without_a_ring_each_transfer_has_the_result_of_its_call(void **state)
{
    (void)state;
    check_receives(NULL);
    check_sends(NULL);
}

static void a_ring_gives_the_same_results_again_and_again(void **state)
{
    struct gn_os_ring *r;
    (void)state;
    const enum gn_err err = gn_os_ring_new(&r, NULL);
    if (err == GN_E_UNSUPPORTED)
        skip();
    assert_int_equal(err, GN_OK);
    for (unsigned round = 0; round < 5; round++) {
        check_receives(r);
        check_sends(r);
    }
    gn_os_ring_free(r);
}

static void a_ring_whose_descriptor_is_gone_loses_no_transfer(void **state)
{
    struct gn_os_ring *r;
    (void)state;
    const int next = dup(STDERR_FILENO); /* the number that the ring gets */
    assert_int_equal(close(next), 0);
    if (gn_os_ring_new(&r, NULL) == GN_E_UNSUPPORTED)
        skip();
    assert_int_equal(dup2(STDERR_FILENO, next), next);
    check_receives(r);
    check_sends(r);
    gn_os_ring_free(r);
}

static void a_ring_without_memory_is_an_error(void **state)
{
    struct gn_failing_alloc memory;
    struct gn_os_ring *r;
    (void)state;
    gn_failing_alloc_init(&memory, 1);
    assert_int_equal(gn_os_ring_new(&r, &memory.alloc), GN_E_NO_MEMORY);
    assert_null(r);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(without_a_ring_each_transfer_has_the_result_of_its_call),
        cmocka_unit_test(a_ring_gives_the_same_results_again_and_again),
        cmocka_unit_test(a_ring_whose_descriptor_is_gone_loses_no_transfer),
        cmocka_unit_test(a_ring_without_memory_is_an_error),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
