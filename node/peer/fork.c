/* node/peer/fork.c - closes the descriptors of embedded peers in a child that was created by fork(). */
#include "node/peer/fork.h"

#include <dirent.h>
#include <fcntl.h>
#include <limits.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/list.h"

#define SOCKETS_MAX 32U /* A node that has just started has about ten sockets. */

/* Descriptors are recognized by their path or inode, because the node closes and reuses descriptor numbers. */
struct gn_peer_fork_guard {
    struct gn_list_node node;
    char *data_dir; /* The path without symbolic links, as /proc shows it. */
    ino_t sockets[SOCKETS_MAX];
    size_t sockets_len;
};

/* The list has to be global, because the handlers of pthread_atfork receive no argument. */
static pthread_once_t once = PTHREAD_ONCE_INIT;
static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static struct gn_list guards;

static bool is_node_file(const struct gn_peer_fork_guard *g, const char *path)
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

static bool is_guarded(const char *path, const struct stat *st)
{
    GN_LIST_FOR (n, &guards) {
        const struct gn_peer_fork_guard *g = GN_CONTAINER_OF(n, struct gn_peer_fork_guard, node);
        for (size_t i = 0; S_ISSOCK(st->st_mode) && i < g->sockets_len; i++)
            if (g->sockets[i] == st->st_ino)
                return true;
        if (is_node_file(g, path))
            return true;
    }
    return false;
}

/* Closes the descriptor that has the entry `name` in the folder /proc/self/fd, if it belongs to a peer. */
static void close_if_guarded(int folder, const char *name)
{
    char path[PATH_MAX];
    struct stat st;
    int fd = 0;
    const ssize_t len = readlinkat(folder, name, path, sizeof path - 1U);
    if (len <= 0)
        return;
    path[len] = '\0';
    for (const char *digit = name; *digit; digit++)
        fd = fd * 10 + (*digit - '0');
    if (fstat(fd, &st) == 0 && is_guarded(path, &st))
        (void)close(fd);
}

static void lock_guards(void)
{
    GN_CHECK(pthread_mutex_lock(&mutex) == 0);
}

static void unlock_guards(void)
{
    GN_CHECK(pthread_mutex_unlock(&mutex) == 0);
}

/* Runs in the child, where only async-signal-safe functions are allowed. It therefore avoids opendir. */
static void close_inherited(void)
{
    _Alignas(struct dirent64) char entries[4096];
    const int folder = gn_list_is_empty(&guards) ? -1 : open("/proc/self/fd", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    for (ssize_t len; folder >= 0 && (len = getdents64(folder, entries, sizeof entries)) > 0;) {
        for (ssize_t at = 0; at < len;) {
            const struct dirent64 *entry = (const void *)(entries + at);
            close_if_guarded(folder, entry->d_name);
            at += entry->d_reclen;
        }
    }
    if (folder >= 0)
        (void)close(folder);
    gn_list_init(&guards);
    unlock_guards();
}

static void install_handlers(void)
{
    gn_list_init(&guards);
    (void)pthread_atfork(lock_guards, unlock_guards, close_inherited);
}

static void note_socket(uv_handle_t *handle, void *guard)
{
    struct gn_peer_fork_guard *g = guard;
    struct stat st;
    int fd = -1;
    if (g->sockets_len < SOCKETS_MAX && uv_fileno(handle, &fd) == 0 && fstat(fd, &st) == 0 && S_ISSOCK(st.st_mode))
        g->sockets[g->sockets_len++] = st.st_ino;
}

struct gn_peer_fork_guard *gn_peer_fork_guard_new(uv_loop_t *loop, const char *data_dir)
{
    struct gn_peer_fork_guard *g = calloc(1, sizeof *g);
    if (g)
        g->data_dir = realpath(data_dir, NULL);
    if (!g || !g->data_dir) {
        free(g);
        return NULL;
    }
    uv_walk(loop, note_socket, g);
    (void)pthread_once(&once, install_handlers);
    lock_guards();
    gn_list_push_back(&guards, &g->node);
    unlock_guards();
    return g;
}

void gn_peer_fork_guard_free(struct gn_peer_fork_guard *guard)
{
    if (!guard)
        return;
    lock_guards();
    gn_list_remove(&guard->node);
    unlock_guards();
    free(guard->data_dir);
    free(guard);
}
