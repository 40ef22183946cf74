/* cli/swarm/sides.c - creates, locks and changes the file with the sides of a swarm's nodes. */
#include "cli/swarm/sides.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static_assert(GN_SWARM_SIDES_NODES == GN_SWARM_RECORD_NODES_MAX, "every node needs a side");

struct locked_sides {
    struct gn_swarm_sides *file; /* NULL if the file does not exist. */
    int fd;
};

static void sides_path(char out[GN_SWARM_FOLDER_PATH_MAX], const struct gn_swarm_folder *f)
{
    gn_swarm_folder_path(out, f, 0, "/" GN_SWARM_SIDES_FILE);
}

/* The blocks are allocated in advance, because a write to the mapping would otherwise crash on a full disk. */
static enum gn_err lock_and_map_sides(struct locked_sides *l)
{
    if (fcntl(l->fd, F_SETLKW, &(struct flock){.l_type = F_WRLCK, .l_whence = SEEK_SET}) != 0)
        return gn_err_from_errno(errno);
    const int error =
        lseek(l->fd, 0, SEEK_END) < (off_t)sizeof *l->file ? posix_fallocate(l->fd, 0, sizeof *l->file) : 0;
    return error ? gn_err_from_errno(error) : gn_os_swarm_sides_map(&l->file, l->fd);
}

/* Returns an exit code. Call close_sides in either case. A swarm that version 0.7.0 has started has no such file. */
static int open_sides(struct locked_sides *out, const struct gn_swarm_folder *f, bool creates)
{
    char path[GN_SWARM_FOLDER_PATH_MAX];

    sides_path(path, f);
    *out = (struct locked_sides){.fd = open(path, O_RDWR | O_CLOEXEC | O_NOFOLLOW | (creates ? O_CREAT : 0), 0600)};
    if (out->fd < 0 && errno == ENOENT && !creates)
        return GN_EXIT_DONE;
    const enum gn_err err = out->fd < 0 ? gn_err_from_errno(errno) : lock_and_map_sides(out);
    return err ? gn_cli_fail(GN_EXIT_FAILED, "cannot use %s: %s", path, gn_err_text(err)) : GN_EXIT_DONE;
}

static void close_sides(const struct locked_sides *l)
{
    gn_os_swarm_sides_unmap(l->file);
    if (l->fd >= 0)
        (void)close(l->fd);
}

int gn_swarm_sides_read(uint8_t out[GN_SWARM_SIDES_NODES], const struct gn_swarm_folder *f)
{
    struct locked_sides l;
    const int code = open_sides(&l, f, false);

    for (unsigned i = 0; i < GN_SWARM_SIDES_NODES; i++)
        out[i] = l.file ? atomic_load(&l.file->sides[i]) : 0;
    close_sides(&l);
    return code;
}

/* ---- Starting nodes ---- */

int gn_swarm_sides_prepare(struct gn_swarm_sides **out, const struct gn_swarm_folder *f, const unsigned *nodes,
                           unsigned count)
{
    bool is_stale[GN_SWARM_SIDES_NODES + 1U] = {false}; /* The index is a node's number plus 1. */
    char folder[GN_SWARM_FOLDER_PATH_MAX];
    struct locked_sides l;

    gn_swarm_folder_path(folder, f, 0, "");
    (void)mkdir(folder, 0700); /* open_sides reports a missing folder. */
    const int code = open_sides(&l, f, true);
    for (unsigned i = 0; i < count; i++)
        is_stale[nodes[i] + 1U] = true;
    for (unsigned port = 0; l.file && port < GN_SWARM_SIDES_PORTS; port++) {
        uint16_t owner = atomic_load(&l.file->owners[port]);
        if (owner <= GN_SWARM_SIDES_NODES && is_stale[owner]) /* A running node may be binding the port just now. */
            (void)atomic_compare_exchange_strong(&l.file->owners[port], &owner, 0);
    }
    *out = l.file;
    l.file = NULL;
    close_sides(&l);
    return code;
}

bool gn_swarm_sides_enrol(struct gn_swarm_sides *file, const struct gn_swarm_folder *f, unsigned node)
{
    char path[GN_SWARM_FOLDER_PATH_MAX], number[16];

    sides_path(path, f);
    (void)snprintf(number, sizeof number, "%u", node);
    atomic_store(&file->pids[node], (int32_t)getpid());
    return setenv(GN_SWARM_SIDES_VARIABLE, path, 1) == 0 && setenv(GN_SWARM_SIDES_NODE_VARIABLE, number, 1) == 0;
}

/* ---- Cutting and healing ---- */

/* Returns true if the node runs without the file. The second query tells that case from a concurrent replacement. */
static bool ignores_sides(const struct gn_swarm_sides *file, const struct gn_swarm_folder *f, unsigned node)
{
    const pid_t pid = gn_swarm_folder_pid(f, node), enrolled = file ? atomic_load(&file->pids[node]) : 0;

    return pid < 0 ? enrolled == 0 : pid != 0 && pid != enrolled && gn_swarm_folder_pid(f, node) == pid;
}

static int move_to_new_side(struct gn_swarm_sides *file, const struct gn_swarm_folder *f, unsigned *side,
                            const bool *is_listed)
{
    bool is_used[UINT8_MAX + 1U] = {false};

    for (unsigned i = 0; i < f->record.nodes; i++)
        if (ignores_sides(file, f, i))
            return gn_cli_fail(GN_EXIT_REFUSED,
                               "cannot cut the swarm, because an older version has started node %u. Run 'ghostnet "
                               "swarm restart%s %u', and repeat that for the other old nodes",
                               i, f->option, i);
    if (!file)
        return gn_cli_fail(
            GN_EXIT_REFUSED,
            "cannot cut the swarm, because no node is running. Start one with 'ghostnet swarm restart%s 0'", f->option);
    for (unsigned i = 0; i < GN_SWARM_SIDES_NODES; i++)
        is_used[atomic_load(&file->sides[i])] |= !is_listed[i];
    for (*side = 1; *side < GN_SWARM_SIDES_MAX && is_used[*side];)
        ++*side;
    if (*side == GN_SWARM_SIDES_MAX)
        return gn_cli_fail(GN_EXIT_REFUSED, "cannot cut the swarm again, because it has the maximum of %u sides",
                           GN_SWARM_SIDES_MAX);
    for (unsigned i = 0; i < f->record.nodes; i++)
        if (is_listed[i])
            atomic_store(&file->sides[i], (uint8_t)*side);
    return GN_EXIT_DONE;
}

int gn_swarm_sides_cut(const struct gn_swarm_folder *f, unsigned *side, const bool is_listed[GN_SWARM_SIDES_NODES])
{
    struct locked_sides l;
    int code = open_sides(&l, f, false);

    if (!code)
        code = move_to_new_side(l.file, f, side, is_listed);
    close_sides(&l);
    return code;
}

int gn_swarm_sides_heal(const struct gn_swarm_folder *f, unsigned *moved)
{
    struct locked_sides l;
    const int code = open_sides(&l, f, false);

    *moved = 0;
    for (unsigned i = 0; l.file && i < GN_SWARM_SIDES_NODES; i++)
        *moved += atomic_exchange(&l.file->sides[i], 0) != 0;
    close_sides(&l);
    return code;
}
