/* node/peer/fork.c - closes the file descriptors of embedded nodes in a child that was created by fork().
 *
 * A pthread_atfork handler receives no argument, so it has to find the nodes by itself. Each node lists its
 * resources in a memfd with a known name, called the guard, and the handler looks for such descriptors in
 * /proc/self/fd. This needs no global variable and no lock, because fork copies the descriptor table atomically.
 */
#include "node/peer/fork.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/check.h"

#ifndef __GLIBC__ /* musl has only the 64-bit versions, under the plain names. */
/* NOLINTBEGIN(readability-identifier-naming): the macros have the names of glibc. */
#define dirent64 dirent
#define getdents64(fd, entries, len) getdents(fd, (struct dirent *)(void *)(entries), len)
/* NOLINTEND(readability-identifier-naming) */
#endif

#define GUARD_NAME "ghostnet-peer"
/* The start of the abstract address that marks the node's end of a stream's socket pair. */
#define PAIR_MARK "\0ghostnet-stream-"
/* Maximum number of sockets that are recorded for closing in a forked child. A node that has just started has about
 * ten. */
#define SOCKETS_MAX 32U

/* Identifies the files and sockets that a forked child must close. They are identified by path and inode, because
 * the node closes and reuses descriptor numbers. */
struct guard {
    /* The data folder's path with symbolic links resolved, which is how it appears in /proc/self/fd. */
    char data_dir[PATH_MAX];
    ino_t sockets[SOCKETS_MAX];
    size_t sockets_len;
};

/* ---- Functions that run in the child, where only async-signal-safe calls are allowed ---- */

/* Calls `visit` with the number and the path of each open descriptor. */
static void visit_descriptors(void (*visit)(int fd, const char *path, const struct guard *g), const struct guard *g)
{
    alignas(struct dirent64) char entries[2048];
    char path[PATH_MAX];
    const int folder = open("/proc/self/fd", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (folder < 0)
        return;
    for (ssize_t len; (len = getdents64(folder, entries, sizeof entries)) > 0;) {
        for (ssize_t at = 0; at < len;) {
            const struct dirent64 *entry = (const void *)(entries + at);
            const ssize_t path_len = readlinkat(folder, entry->d_name, path, sizeof path - 1U);
            int fd = 0;
            at += entry->d_reclen;
            if (path_len <= 0)
                continue;
            path[path_len] = '\0';
            for (const char *digit = entry->d_name; *digit; digit++)
                fd = fd * 10 + (*digit - '0');
            visit(fd, path, g);
        }
    }
    (void)close(folder);
}

static bool is_node_file(const struct guard *g, const char *path)
{
    static const char *const names[] = {"/lock", "/store", "/spaces", "/blobs"};
    const size_t len = strlen(g->data_dir);
    if (strncmp(path, g->data_dir, len) != 0)
        return false;
    for (size_t i = 0; i < GN_ARRAY_LEN(names); i++) {
        const size_t end = len + strlen(names[i]);
        if (strncmp(path + len, names[i], end - len) == 0 && (path[end] == '\0' || path[end] == '/'))
            return true;
    }
    return false;
}

static bool is_node_socket(const struct guard *g, int fd)
{
    struct stat st;
    struct sockaddr_un name = {.sun_family = AF_UNSPEC};
    socklen_t len = sizeof name;
    if (fstat(fd, &st) != 0 || !S_ISSOCK(st.st_mode))
        return false;
    if (getsockname(fd, (struct sockaddr *)&name, &len) == 0 && name.sun_family == AF_UNIX &&
        memcmp(name.sun_path, PAIR_MARK, sizeof PAIR_MARK - 1U) == 0)
        return true;
    for (size_t i = 0; i < g->sockets_len; i++)
        if (g->sockets[i] == st.st_ino)
            return true;
    return false;
}

static void close_if_guarded(int fd, const char *path, const struct guard *g)
{
    if (is_node_file(g, path) || is_node_socket(g, fd))
        (void)close(fd);
}

static void apply_if_guard(int fd, const char *path, const struct guard *unused)
{
    struct guard g;
    (void)unused;
    if (strcmp(path, "/memfd:" GUARD_NAME " (deleted)") != 0)
        return;
    if (pread(fd, &g, sizeof g, 0) == (ssize_t)sizeof g)
        visit_descriptors(close_if_guarded, &g);
    (void)close(fd);
}

static void close_inherited(void)
{
    const int saved_errno = errno;
    visit_descriptors(apply_if_guard, NULL);
    errno = saved_errno;
}

/* ---- Functions that run in the parent ---- */

__attribute__((constructor)) static void install_handler(void)
{
    (void)pthread_atfork(NULL, NULL, close_inherited);
}

static void note_socket(uv_handle_t *handle, void *guard)
{
    struct guard *g = guard;
    struct stat st;
    int fd = -1;
    if (g->sockets_len < SOCKETS_MAX && uv_fileno(handle, &fd) == 0 && fstat(fd, &st) == 0 && S_ISSOCK(st.st_mode))
        g->sockets[g->sockets_len++] = st.st_ino;
}

enum gn_err gn_peer_fork_guard_open(int *guard, uv_loop_t *loop, const char *data_dir)
{
    struct guard g = {.sockets_len = 0};
    uv_walk(loop, note_socket, &g);
    *guard = realpath(data_dir, g.data_dir) ? memfd_create(GUARD_NAME, MFD_CLOEXEC) : -1;
    if (*guard < 0)
        return gn_err_from_errno(errno);
    if (write(*guard, &g, sizeof g) == (ssize_t)sizeof g)
        return GN_OK;
    (void)close(*guard);
    *guard = -1;
    return GN_E_NO_MEMORY;
}

void gn_peer_fork_guard_socket(int fd)
{
    const size_t len = sizeof PAIR_MARK - 1U;
    struct sockaddr_un name = {.sun_family = AF_UNIX, .sun_path = PAIR_MARK};
    struct stat st;
    if (fstat(fd, &st) != 0)
        return;
    /* The inode makes the address unique. Nobody can connect to the address, because the socket does not listen. */
    (void)snprintf(name.sun_path + len, sizeof name.sun_path - len, "%llu", (unsigned long long)st.st_ino);
    (void)bind(fd, (struct sockaddr *)&name, sizeof name);
}
