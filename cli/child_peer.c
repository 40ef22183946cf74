/* cli/child_peer.c - runs an embedded peer for a parent process that cannot load libghostnet. */
#include "cli/child_peer.h"

#include <ghostnet/peer.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/check.h"

#define PARENT_CHECK_MS 1000
#define VARIABLE_MAX 40U
#define OPTIONS_MAX 4096U

static enum gn_err open_peer(struct gn_peer **peer, char why[GN_PEER_WHY_MAX], const char *data_dir)
{
    const char *options[OPTIONS_MAX + 1U];
    char name[VARIABLE_MAX];
    const struct gn_peer_config config = {
        .size = sizeof config, .data_dir = data_dir, .options = options, .serve_api = true};
    for (size_t i = 0; i < GN_ARRAY_LEN(options); i++) {
        (void)snprintf(name, sizeof name, "GHOSTNET_PEER_OPTION%zu", i);
        options[i] = getenv(name);
        if (!options[i])
            return gn_peer_new(peer, why, &config);
    }
    (void)snprintf(why, GN_PEER_WHY_MAX, "too many options: expected at most %u", OPTIONS_MAX);
    return GN_E_LIMIT;
}

/* Returns false if the parent has ended without closing the peer. The parent's id is checked too, because a process
 * that the parent has forked can keep the socket open. */
static bool wait_for_close(pid_t parent)
{
    struct pollfd input = {.fd = STDIN_FILENO, .events = POLLIN};
    char byte;
    while (getppid() == parent)
        if (poll(&input, 1, PARENT_CHECK_MS) > 0)
            return read(STDIN_FILENO, &byte, 1) == 1;
    return false;
}

struct gn_peer *gn_cli_child_peer_open(const char *data_dir)
{
    /* A service manager signals all processes of a service, but the parent may need the peer for its own shutdown. */
    static const int ignored[] = {SIGINT, SIGTERM, SIGHUP, SIGQUIT, SIGUSR1, SIGUSR2, SIGPIPE, SIGXFSZ};
    struct gn_peer *peer = NULL;
    char why[GN_PEER_WHY_MAX] = "";
    for (size_t i = 0; i < GN_ARRAY_LEN(ignored); i++)
        (void)signal(ignored[i], SIG_IGN);
    const enum gn_err err = open_peer(&peer, why, data_dir);
    /* These calls fail only if the parent has ended. */
    (void)dprintf(STDIN_FILENO, "%s %s", gn_err_name(err), why);
    (void)shutdown(STDIN_FILENO, SHUT_WR);
    return peer;
}

int gn_cli_child_peer_run(const char *data_dir)
{
    const pid_t parent = getppid();
    struct gn_peer *peer = gn_cli_child_peer_open(data_dir);
    if (!peer || !wait_for_close(parent))
        _exit(EXIT_FAILURE);
    return gn_peer_close(peer) ? EXIT_FAILURE : EXIT_SUCCESS;
}
