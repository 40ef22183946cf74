/* tests/e2e/test_peer_streams.c - tests streams between embedded peers: access, endings, polling and fork. */
#include <fcntl.h>
#include <ftw.h>
#include <ghostnet/ghostnet.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "tests/support/gn_cmocka.h"

#define PATIENCE_MS 60000
#define ASSERT_OK(call) assert_int_equal((call), GN_OK)

struct end {
    struct gn_peer_op *op;
    int fd;
};

/* Each test runs in a temporary current directory with two peers. */
struct rig {
    char folder[32];
    struct gn_peer *server, *client;
    struct gn_peer_op *listener;
    char address[GN_PEER_ADDRESS_MAX], client_id[GN_PEER_ADDRESS_MAX], why[GN_PEER_WHY_MAX];
    struct end dialled, accepted;
};

static struct gn_peer *open_peer(const char *folder, char address[GN_PEER_ADDRESS_MAX])
{
    struct gn_peer *peer = NULL;
    struct gn_peer_config config;
    char why[GN_PEER_WHY_MAX];
    gn_peer_config_init(&config);
    config.data_dir = folder;
    config.listen = "127.0.0.1:0";
    if (gn_peer_new(&peer, why, &config) || gn_peer_address(peer, why, address))
        fail_msg("%s", why);
    return peer;
}

static int set_up(void **state)
{
    struct rig *r = calloc(1, sizeof *r);
    *state = r;
    (void)snprintf(r->folder, sizeof r->folder, "/tmp/gn-streams-XXXXXX");
    if (!mkdtemp(r->folder) || chdir(r->folder) != 0)
        return -1;
    r->server = open_peer("server", r->address);
    r->client = open_peer("client", r->client_id);
    r->client_id[GN_PEER_KEY_MAX - 1] = '\0';
    r->dialled.fd = r->accepted.fd = -1;
    return 0;
}

static void release(struct end *end)
{
    gn_peer_op_free(end->op);
    if (end->fd >= 0)
        (void)close(end->fd);
    *end = (struct end){.fd = -1};
}

static int remove_entry(const char *path, const struct stat *st, int type, struct FTW *position)
{
    (void)st;
    (void)type;
    (void)position;
    return remove(path);
}

static int tear_down(void **state)
{
    struct rig *r = *state;
    const bool failed = gn_peer_close(r->client) || gn_peer_close(r->server) || chdir("/") != 0 ||
                        nftw(r->folder, remove_entry, 8, FTW_DEPTH | FTW_PHYS) != 0;
    release(&r->dialled);
    release(&r->accepted);
    gn_peer_op_free(r->listener);
    free(r);
    return failed ? -1 : 0;
}

static void listen_for_client(struct rig *r)
{
    ASSERT_OK(gn_peer_listen(r->server, r->why, &r->listener, "app", (const char *[]){r->client_id, NULL}, 0));
}

/* Replaces the rig's stream with a new one. */
static void connect_to(struct rig *r, const char *remote)
{
    char caller[GN_PEER_KEY_MAX];
    release(&r->dialled);
    release(&r->accepted);
    ASSERT_OK(gn_peer_start_dial(r->client, r->why, &r->dialled.op, &r->dialled.fd, remote, "app"));
    ASSERT_OK(gn_peer_accept(r->listener, r->why, &r->accepted.op, &r->accepted.fd, caller, PATIENCE_MS));
    assert_string_equal(caller, r->client_id);
}

static void expect_text(const struct end *end, const char *text)
{
    char data[64] = "";
    assert_int_equal(poll(&(struct pollfd){.fd = end->fd, .events = POLLIN}, 1, PATIENCE_MS), 1);
    assert_int_equal(read(end->fd, data, sizeof data - 1), strlen(text));
    assert_string_equal(data, text);
}

static void transfer(const struct end *from, const struct end *to, const char *text)
{
    assert_int_equal(send(from->fd, text, strlen(text), MSG_NOSIGNAL), strlen(text));
    expect_text(to, text);
}

/* Reads end of file, and checks that the result of the input is already known. */
static void expect_end(const struct end *end, enum gn_err result)
{
    expect_text(end, "");
    assert_int_equal(gn_peer_stream_result(end->op, NULL, GN_PEER_STREAM_INPUT, 0), result);
}

static void expect_denied(struct rig *r, const char *remote)
{
    struct end end;
    assert_int_equal(gn_peer_dial(r->client, r->why, &end.op, &end.fd, remote, "app"), GN_E_REFUSED);
    assert_true(!end.op && end.fd == -1 && !strstr(r->why, "ghostservice:"));
    assert_int_equal(gn_peer_accept(r->listener, r->why, &end.op, &end.fd, NULL, 0), GN_E_AGAIN);
}

static void each_direction_ends_separately(void **state)
{
    struct rig *r = *state;
    listen_for_client(r);
    connect_to(r, r->address);
    assert_int_equal(fcntl(r->dialled.fd, F_GETFD) & fcntl(r->accepted.fd, F_GETFD), FD_CLOEXEC);
    transfer(&r->dialled, &r->accepted, "request");
    assert_int_equal(gn_peer_stream_result(r->accepted.op, NULL, GN_PEER_STREAM_INPUT, 0), GN_E_AGAIN);
    assert_int_equal(shutdown(r->dialled.fd, SHUT_WR), 0);
    expect_end(&r->accepted, GN_OK);
    assert_int_equal(gn_peer_stream_result(r->accepted.op, NULL, GN_PEER_STREAM_BOTH, 0), GN_E_AGAIN);
    transfer(&r->accepted, &r->dialled, "response");
    assert_int_equal(close(r->accepted.fd), 0);
    r->accepted.fd = -1;
    expect_end(&r->dialled, GN_OK);
    ASSERT_OK(gn_peer_stream_result(r->accepted.op, NULL, GN_PEER_STREAM_BOTH, PATIENCE_MS));
    ASSERT_OK(gn_peer_stream_result(r->dialled.op, NULL, GN_PEER_STREAM_BOTH, PATIENCE_MS));
    assert_ptr_equal(gn_peer_next_ready(r->client), r->dialled.op);
}

static void a_truncated_stream_never_looks_complete(void **state)
{
    struct rig *r = *state;
    listen_for_client(r);
    for (unsigned i = 0; i < 20; i++) { /* Releasing the operation races with closing its descriptor. */
        connect_to(r, r->address);
        transfer(&r->dialled, &r->accepted, "half");
        release(i % 2 ? &r->dialled : &r->accepted);
        expect_end(i % 2 ? &r->accepted : &r->dialled, GN_E_IO);
    }
    connect_to(r, r->address);
    transfer(&r->accepted, &r->dialled, "half");
    ASSERT_OK(gn_peer_close(r->server));
    r->server = NULL;
    expect_end(&r->accepted, GN_E_PERMISSION);
    expect_text(&r->dialled, "");
    const enum gn_err err = gn_peer_stream_result(r->dialled.op, NULL, GN_PEER_STREAM_INPUT, 0);
    assert_true(err == GN_E_IO || err == GN_E_REFUSED);
}

static void only_admitted_callers_are_accepted(void **state)
{
    struct rig *r = *state;
    char *ticket = NULL;
    assert_int_equal(gn_peer_listen(r->server, r->why, &r->listener, "app", NULL, 0), GN_E_INVALID);
    ASSERT_OK(gn_peer_listen(r->server, r->why, &r->listener, "app", (const char *[]){r->client_id, NULL},
                             GN_PEER_LISTEN_TICKETS));
    connect_to(r, r->address);
    ASSERT_OK(gn_peer_service_revoke_peer(r->server, r->why, "app", r->client_id));
    expect_end(&r->accepted, GN_E_PERMISSION);
    expect_denied(r, r->address);

    ASSERT_OK(gn_peer_service_ticket(r->server, r->why, &ticket, "app", "bob", 0));
    connect_to(r, ticket);
    transfer(&r->accepted, &r->dialled, "secret");
    while (gn_peer_next_ready(r->server))
        continue;
    struct end waiting; /* This caller is admitted, but loses its access before it is accepted. */
    ASSERT_OK(gn_peer_start_dial(r->client, r->why, &waiting.op, &waiting.fd, ticket, NULL));
    assert_int_equal(poll(&(struct pollfd){.fd = gn_peer_fd(r->server), .events = POLLIN}, 1, PATIENCE_MS), 1);
    assert_ptr_equal(gn_peer_next_ready(r->server), r->listener);
    ASSERT_OK(gn_peer_service_revoke_ticket(r->server, r->why, "app", "bob"));
    expect_end(&r->dialled, GN_E_REFUSED);
    expect_end(&waiting, GN_E_REFUSED);
    release(&waiting);
    expect_denied(r, ticket);
    free(ticket);
    gn_peer_op_cancel(r->listener);
    assert_int_equal(gn_peer_accept(r->listener, r->why, &waiting.op, &waiting.fd, NULL, -1), GN_E_CANCELLED);
}

/* Returns the number of open descriptors that are Unix sockets. */
static int count_unix_sockets(void)
{
    int count = 0;
    for (int fd = 3; fd < 256; fd++) {
        int domain = 0;
        socklen_t len = sizeof domain;
        count += getsockopt(fd, SOL_SOCKET, SO_DOMAIN, &domain, &len) == 0 && domain == AF_UNIX;
    }
    return count;
}

static void a_forked_child_keeps_only_the_applications_descriptors(void **state)
{
    struct rig *r = *state;
    int status = -1;
    listen_for_client(r);
    const int before = count_unix_sockets();
    connect_to(r, r->address);
    const pid_t child = fork();
    if (child == 0) {
        struct end end;
        _exit(gn_peer_dial(r->client, NULL, &end.op, &end.fd, r->address, "app") != GN_E_CLOSED ||
              gn_peer_accept(r->listener, NULL, &end.op, &end.fd, NULL, -1) != GN_E_CLOSED ||
              gn_peer_stream_result(r->dialled.op, NULL, GN_PEER_STREAM_INPUT, -1) != GN_E_CLOSED ||
              count_unix_sockets() != before + 2 || write(r->dialled.fd, "child", 5) != 5);
    }
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_int_equal(status, 0);
    expect_text(&r->accepted, "child");
}

#define MANY 250 /* This is more than the limits on opening and on open streams. */

static void start_many(struct rig *r, struct end dials[MANY])
{
    listen_for_client(r);
    for (size_t i = 0; i < MANY; i++) {
        ASSERT_OK(gn_peer_start_dial(r->client, r->why, &dials[i].op, &dials[i].fd, r->address, "app"));
        assert_int_equal(send(dials[i].fd, "request", 7, MSG_NOSIGNAL), 7);
        assert_int_equal(shutdown(dials[i].fd, SHUT_WR), 0);
    }
}

static void dials_beyond_the_limits_wait_for_a_free_stream(void **state)
{
    struct rig *r = *state;
    struct end dials[MANY], accepted[MANY];
    size_t answered = 0;
    start_many(r, dials);
    for (size_t i = 0; i < MANY; i++) {
        ASSERT_OK(gn_peer_accept(r->listener, r->why, &accepted[i].op, &accepted[i].fd, NULL, PATIENCE_MS));
        for (; i >= 191 && answered <= i; answered++) { /* No stream ends before 192 are open. */
            expect_text(&accepted[answered], "request");
            assert_int_equal(send(accepted[answered].fd, "response", 8, MSG_NOSIGNAL), 8);
            assert_int_equal(close(accepted[answered].fd), 0);
        }
    }
    for (size_t i = 0; i < MANY; i++) {
        expect_text(&dials[i], "response");
        expect_end(&dials[i], GN_OK);
        release(&dials[i]);
    }
    for (size_t i = 0; i < MANY; i++)
        gn_peer_op_free(accepted[i].op);
}

static void waiting_dials_block_no_other_service_and_can_be_cancelled(void **state)
{
    struct rig *r = *state;
    struct end dials[MANY];
    start_many(r, dials);
    assert_int_equal(gn_peer_dial(r->client, r->why, &r->dialled.op, &r->dialled.fd, r->address, "other"),
                     GN_E_REFUSED);
    gn_peer_op_cancel(dials[MANY - 1].op);
    assert_int_equal(gn_peer_op_wait(dials[MANY - 1].op, NULL, PATIENCE_MS), GN_E_CANCELLED);
    ASSERT_OK(gn_peer_close(r->client));
    r->client = NULL;
    assert_int_equal(gn_peer_op_wait(dials[MANY - 2].op, NULL, 0), GN_E_CANCELLED);
    for (size_t i = 0; i < MANY; i++)
        release(&dials[i]);
}

static void one_write_can_be_larger_than_all_buffers(void **state)
{
    static char data[8 << 20];
    struct rig *r = *state;
    int status = -1;
    listen_for_client(r);
    connect_to(r, r->address);
    const pid_t child = fork();
    if (child == 0)
        _exit(write(r->dialled.fd, data, sizeof data) != (ssize_t)sizeof data);
    assert_int_equal(recv(r->accepted.fd, data, sizeof data, MSG_WAITALL), sizeof data);
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_int_equal(status, 0);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(each_direction_ends_separately),
        TEST(a_truncated_stream_never_looks_complete),
        TEST(only_admitted_callers_are_accepted),
        TEST(a_forked_child_keeps_only_the_applications_descriptors),
        TEST(dials_beyond_the_limits_wait_for_a_free_stream),
        TEST(waiting_dials_block_no_other_service_and_can_be_cancelled),
        TEST(one_write_can_be_larger_than_all_buffers),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
