/* node/system/os_swarm_sides.c - maps the sides of a local swarm, and filters the datagrams of one of its nodes. */
#include "node/system/os_swarm_sides.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

enum gn_err gn_os_swarm_sides_map(struct gn_swarm_sides **out, int fd)
{
    struct stat st;

    if (fstat(fd, &st) != 0)
        return gn_err_from_errno(errno);
    if (st.st_size != (off_t)sizeof **out)
        return GN_E_MALFORMED;
    void *file = mmap(NULL, sizeof **out, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    if (file == MAP_FAILED)
        return gn_err_from_errno(errno);
    *out = file;
    return GN_OK;
}

void gn_os_swarm_sides_unmap(struct gn_swarm_sides *file)
{
    if (file)
        (void)munmap(file, sizeof *file);
}

static _Atomic uint16_t *owner_of_port(const struct gn_swarm_member *m, const struct gn_addr *addr)
{
    return &m->file->owners[(addr->family == GN_ADDR_V6 ? GN_SWARM_SIDES_PORTS / 2U : 0U) + addr->port];
}

static void record_swarm_port(void *data, const struct gn_addr *bound, bool is_open)
{
    const struct gn_swarm_member *m = data;
    uint16_t self = (uint16_t)(m->node + 1U);

    if (is_open)
        atomic_store(owner_of_port(m, bound), self);
    else
        (void)atomic_compare_exchange_strong(owner_of_port(m, bound), &self, 0);
}

static bool is_on_own_side(void *data, const struct gn_addr *remote)
{
    const struct gn_swarm_member *m = data;
    const unsigned owner = atomic_load(owner_of_port(m, remote));
    const unsigned side = owner > 0 && owner <= GN_SWARM_SIDES_NODES ? atomic_load(&m->file->sides[owner - 1U]) : 0U;

    return side == atomic_load(&m->file->sides[m->node]);
}

enum gn_err gn_os_swarm_sides_join(struct gn_swarm_member *out)
{
    const char *path = getenv(GN_SWARM_SIDES_VARIABLE), *number = getenv(GN_SWARM_SIDES_NODE_VARIABLE);
    char *end = NULL;

    *out = (struct gn_swarm_member){.filter = {.on_port = record_swarm_port, .allows = is_on_own_side, .data = out}};
    if (!path || !number)
        return GN_OK;
    const unsigned long node = strtoul(number, &end, 10);
    if (end == number || *end != '\0' || node >= GN_SWARM_SIDES_NODES)
        return GN_E_INVALID;
    out->node = (unsigned)node;
    const int fd = open(path, O_RDWR | O_CLOEXEC | O_NOFOLLOW);
    if (fd < 0)
        return gn_err_from_errno(errno);
    const enum gn_err err = gn_os_swarm_sides_map(&out->file, fd);
    (void)close(fd);
    return err;
}
