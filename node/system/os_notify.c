/* node/system/os_notify.c - implements the sd_notify(3) protocol without libsystemd. */
#include "node/system/os_notify.h"

#include <errno.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

/* Parses a socket name, which is either "/path" or "@name" for the abstract namespace. */
static enum gn_err parse_socket_name(struct sockaddr_un *addr, socklen_t *len, const char *name)
{
    const size_t name_len = strlen(name);
    if ((name[0] != '/' && name[0] != '@') || name_len < 2 || name_len >= sizeof addr->sun_path)
        return GN_E_UNSUPPORTED;
    *addr = (struct sockaddr_un){.sun_family = AF_UNIX};
    memcpy(addr->sun_path, name, name_len);
    if (name[0] == '@')
        addr->sun_path[0] = '\0';
    *len = (socklen_t)(offsetof(struct sockaddr_un, sun_path) + name_len);
    return GN_OK;
}

enum gn_err gn_os_notify(const char *state)
{
    const char *name = getenv("NOTIFY_SOCKET");
    struct sockaddr_un addr;
    socklen_t len = 0;
    if (!name || !*name)
        return GN_E_NOT_FOUND;
    enum gn_err err = parse_socket_name(&addr, &len, name);
    if (err)
        return err;
    int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return gn_err_from_errno(errno);
    const size_t state_len = strlen(state);
    if (sendto(fd, state, state_len, MSG_NOSIGNAL, (const struct sockaddr *)&addr, len) != (ssize_t)state_len)
        err = gn_err_from_errno(errno);
    (void)close(fd);
    return err;
}

static uint64_t environment_number(const char *name)
{
    const char *text = getenv(name);
    return text ? strtoull(text, NULL, 10) : 0;
}

gn_time_us gn_os_notify_watchdog(void)
{
    /* If WATCHDOG_PID names a different process, the watchdog is not meant for this process. */
    const char *pid = getenv("WATCHDOG_PID");
    if (pid && environment_number("WATCHDOG_PID") != (uint64_t)getpid())
        return 0;
    return environment_number("WATCHDOG_USEC");
}
