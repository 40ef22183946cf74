/* tests/unit/node/test_os_notify.c - a service manager's socket hears what the node says, whole and in order. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "node/system/os_notify.h"
#include "tests/support/gn_cmocka.h"

/* Binds a socket as systemd does and names it in the environment. `name` begins with '/' or '@'. */
static int open_manager(const char *name)
{
    struct sockaddr_un addr = {.sun_family = AF_UNIX};
    const size_t len = strlen(name);
    assert_true(len < sizeof addr.sun_path);
    memcpy(addr.sun_path, name, len);
    if (name[0] == '@')
        addr.sun_path[0] = '\0';
    int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    assert_int_equal(
        bind(fd, (const struct sockaddr *)&addr, (socklen_t)(offsetof(struct sockaddr_un, sun_path) + len)), 0);
    assert_int_equal(setenv("NOTIFY_SOCKET", name, 1), 0);
    return fd;
}

static void assert_heard(int fd, const char *expected)
{
    char got[256] = "";
    const ssize_t len = recv(fd, got, sizeof got - 1, MSG_DONTWAIT);
    assert_int_equal(len, (ssize_t)strlen(expected));
    assert_string_equal(got, expected);
}

static void manager_hears_each_state_as_one_datagram(void **state)
{
    char dir[] = "/tmp/gn-notify-XXXXXX", name[64];
    assert_non_null(mkdtemp(dir));
    (void)snprintf(name, sizeof name, "%s/notify", dir);
    int fd = open_manager(name);
    assert_int_equal(gn_os_notify("RELOADING=1\nMONOTONIC_USEC=7"), GN_OK);
    assert_int_equal(gn_os_notify("READY=1"), GN_OK);
    assert_heard(fd, "RELOADING=1\nMONOTONIC_USEC=7");
    assert_heard(fd, "READY=1");
    assert_int_equal(close(fd), 0);
    assert_int_not_equal(gn_os_notify("READY=1"), GN_OK); /* nobody listens any more */
    assert_int_equal(unlink(name), 0);
    assert_int_equal(gn_os_notify("READY=1"), GN_E_NOT_FOUND);
    assert_int_equal(rmdir(dir), 0);
    (void)state;
}

static void manager_in_the_abstract_namespace_hears_it(void **state)
{
    char name[64];
    (void)snprintf(name, sizeof name, "@gn-notify-%ld", (long)getpid());
    int fd = open_manager(name);
    assert_int_equal(gn_os_notify("STOPPING=1"), GN_OK);
    assert_heard(fd, "STOPPING=1");
    assert_int_equal(close(fd), 0);
    (void)state;
}

static void without_a_manager_nothing_is_sent(void **state)
{
    assert_int_equal(unsetenv("NOTIFY_SOCKET"), 0);
    assert_int_equal(gn_os_notify("READY=1"), GN_E_NOT_FOUND);
    (void)state;
}

static void socket_of_another_kind_or_too_long_is_refused(void **state)
{
    char name[200] = "/";
    memset(name + 1, 'a', sizeof name - 2);
    assert_int_equal(setenv("NOTIFY_SOCKET", name, 1), 0);
    assert_int_equal(gn_os_notify("READY=1"), GN_E_UNSUPPORTED);
    assert_int_equal(setenv("NOTIFY_SOCKET", "vsock:2:1234", 1), 0);
    assert_int_equal(gn_os_notify("READY=1"), GN_E_UNSUPPORTED);
    (void)state;
}

static void watchdog_is_for_the_process_that_it_names(void **state)
{
    char pid[32];
    assert_int_equal(unsetenv("WATCHDOG_USEC"), 0);
    assert_int_equal(unsetenv("WATCHDOG_PID"), 0);
    assert_int_equal(gn_os_notify_watchdog(), 0);
    assert_int_equal(setenv("WATCHDOG_USEC", "60000000", 1), 0);
    assert_int_equal(gn_os_notify_watchdog(), GN_SECONDS(60));
    assert_int_equal(setenv("WATCHDOG_PID", "1", 1), 0);
    assert_int_equal(gn_os_notify_watchdog(), 0);
    (void)snprintf(pid, sizeof pid, "%ld", (long)getpid());
    assert_int_equal(setenv("WATCHDOG_PID", pid, 1), 0);
    assert_int_equal(gn_os_notify_watchdog(), GN_SECONDS(60));
    (void)state;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(manager_hears_each_state_as_one_datagram),
        cmocka_unit_test(manager_in_the_abstract_namespace_hears_it),
        cmocka_unit_test(without_a_manager_nothing_is_sent),
        cmocka_unit_test(socket_of_another_kind_or_too_long_is_refused),
        cmocka_unit_test(watchdog_is_for_the_process_that_it_names),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
