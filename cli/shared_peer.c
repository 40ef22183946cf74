/* cli/shared_peer.c - detaches from the first user, and stops the peer after its last user or for a service. */
#include "cli/shared_peer.h"

#include <errno.h>
#include <fcntl.h>
#include <ghostnet/peer.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/os_child.h"
#include "base/os_clock.h"
#include "cli/args/cli.h"
#include "cli/child_peer.h"
#include "node/system/os_datadir.h"

#define CHECK_EVERY_US 200000U
#define LINGER GN_SECONDS(3) /* A server's reload replaces its workers within this time. */
#define EVICT_WAIT GN_SECONDS(30)
#define EVICT_POLL_US 10000U

struct shared_files {
    int gate, users, node;
    char users_path[PATH_MAX];
    struct stat users_seen; /* The state of the users' file at the last check. */
};

static int open_shared_file(char path[PATH_MAX], const char *data_dir, const char *name)
{
    errno = ENAMETOOLONG;
    return gn_datadir_join(path, data_dir, name) ? -1 : open(path, O_RDWR | O_CLOEXEC | O_NOFOLLOW);
}

/* Returns false and sets errno on failure. */
static bool open_shared_files(struct shared_files *f, const char *data_dir)
{
    char path[PATH_MAX];
    return (f->gate = open_shared_file(path, data_dir, ".shared-gate")) >= 0 &&
           (f->node = open_shared_file(path, data_dir, ".shared-node")) >= 0 &&
           (f->users = open_shared_file(f->users_path, data_dir, ".shared-users")) >= 0 &&
           fstat(f->users, &f->users_seen) == 0 && flock(f->node, LOCK_EX | LOCK_NB) == 0;
}

/* Returns true if the data folder has been deleted or moved. Another node may then use its path. */
static bool has_lost_folder(const struct shared_files *f)
{
    struct stat st;
    if (stat(f->users_path, &st) != 0)
        return errno == ENOENT;
    return st.st_ino != f->users_seen.st_ino || st.st_dev != f->users_seen.st_dev;
}

/* Returns true if the peer has a user, or has been opened since the last check. Requires the gate. */
static bool was_used(struct shared_files *f)
{
    const struct timespec before = f->users_seen.st_mtim;
    if (flock(f->users, LOCK_EX | LOCK_NB) != 0)
        return true;
    (void)flock(f->users, LOCK_UN);
    return fstat(f->users, &f->users_seen) == 0 &&
           (f->users_seen.st_mtim.tv_sec != before.tv_sec || f->users_seen.st_mtim.tv_nsec != before.tv_nsec);
}

static bool is_stopping(const struct shared_files *f)
{
    struct stat st;
    return fstat(f->node, &st) == 0 && st.st_size == 0;
}

/* Returns false if the node has lost its folder. */
static bool wait_for_last_user(struct shared_files *f)
{
    for (gn_time_us used_at = gn_os_clock_now(); !is_stopping(f) && !has_lost_folder(f);) {
        (void)usleep(CHECK_EVERY_US);
        if (flock(f->gate, LOCK_EX | LOCK_NB) != 0)
            continue;
        if (was_used(f))
            used_at = gn_os_clock_now();
        else if (gn_os_clock_now() - used_at >= LINGER)
            (void)!ftruncate(f->node, 0);
        (void)flock(f->gate, LOCK_UN);
    }
    return !has_lost_folder(f);
}

struct shared_node {
    struct shared_files files;
    const char *data_dir;
    int gate; /* The descriptor through which the first user holds the gate. */
};

static int run_shared_node(void *data)
{
    struct shared_node *n = data;
    struct gn_peer *peer = gn_cli_child_peer_open(n->data_dir);
    if (!peer) {
        (void)!ftruncate(n->files.node, 0);
        return EXIT_FAILURE;
    }
    (void)close(n->gate);
    if (!wait_for_last_user(&n->files))
        return EXIT_FAILURE; /* A clean stop would delete the socket of the path's new node. */
    return gn_peer_close(peer) ? EXIT_FAILURE : EXIT_SUCCESS;
}

int gn_cli_shared_peer_run(const char *data_dir, const char *gate_number)
{
    struct shared_node node = {.data_dir = data_dir, .gate = (int)strtol(gate_number, NULL, 10)};
    /* The node must not be a child of its first user, which may wait for all of its children. */
    const struct gn_os_child_config config = {.run = run_shared_node, .data = &node, .outlives_parent = true};
    struct gn_os_child *child = NULL;
    if (!open_shared_files(&node.files, data_dir) || gn_os_child_start(&child, &config)) {
        (void)dprintf(STDIN_FILENO, "SYSTEM cannot start the shared node in %s: %s", data_dir, strerror(errno));
        return EXIT_FAILURE;
    }
    gn_os_child_detach(child);
    return EXIT_SUCCESS;
}

bool gn_cli_shared_peer_is_running(const char *data_dir)
{
    char path[PATH_MAX];
    const int node = open_shared_file(path, data_dir, ".shared-node");
    if (node < 0)
        return false;
    const bool is_running = flock(node, LOCK_SH | LOCK_NB) != 0 && errno == EWOULDBLOCK;
    (void)close(node);
    return is_running;
}

/* Requires the gate. */
static void stop_shared_node(const struct gn_cli *cli, gn_time_us until)
{
    const char *data_dir = cli->data_dir;
    char path[PATH_MAX];
    const int node = gn_cli_shared_peer_is_running(data_dir) ? open_shared_file(path, data_dir, ".shared-node") : -1;
    if (node < 0)
        return;
    gn_cli_say(cli, "stopping the shared node that a Python program has started in %s", data_dir);
    if (ftruncate(node, 0) == 0)
        while ((gn_cli_shared_peer_is_running(data_dir) || gn_datadir_is_locked(data_dir)) && gn_os_clock_now() < until)
            (void)usleep(EVICT_POLL_US);
    (void)close(node);
}

int gn_cli_shared_peer_evict(const struct gn_cli *cli)
{
    const char *data_dir = cli->data_dir;
    char path[PATH_MAX];
    const gn_time_us until = gn_time_add(gn_os_clock_now(), EVICT_WAIT);
    if (gn_datadir_join(path, data_dir, ".shared-service") || access(path, F_OK) != 0)
        return -1;
    const int gate = open_shared_file(path, data_dir, ".shared-gate");
    if (gate < 0)
        return -1;
    while (flock(gate, LOCK_EX | LOCK_NB) != 0) {
        if (errno != EWOULDBLOCK || gn_os_clock_now() >= until) {
            (void)close(gate);
            return -1;
        }
        (void)usleep(EVICT_POLL_US);
    }
    stop_shared_node(cli, until);
    return gate;
}
