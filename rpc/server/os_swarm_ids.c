/* rpc/server/os_swarm_ids.c - updates and reads the ids of a local swarm. */
#include "rpc/server/os_swarm_ids.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/os_file.h"

static enum gn_err push_swarm_id(int fd, off_t offset, const struct gn_id *id)
{
    struct gn_swarm_ids slot = {0};

    if (pread(fd, &slot, sizeof slot, offset) < 0)
        return gn_err_from_errno(errno);
    if (gn_id_eq(&slot.ids[0], id))
        return GN_OK;
    memmove(&slot.ids[1], &slot.ids[0], sizeof slot - sizeof *id);
    slot.ids[0] = *id;
    const ssize_t written = pwrite(fd, &slot, sizeof slot, offset);
    if (written < 0)
        return gn_err_from_errno(errno);
    return written == (ssize_t)sizeof slot ? GN_OK : GN_E_NO_SPACE;
}

enum gn_err gn_os_swarm_ids_record(const char *path, unsigned node, const struct gn_id *id)
{
    const int fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);

    if (fd < 0)
        return gn_err_from_errno(errno);
    const enum gn_err err = push_swarm_id(fd, (off_t)node * (off_t)sizeof(struct gn_swarm_ids), id);
    (void)close(fd);
    return err;
}

enum gn_err gn_os_swarm_ids_read(const struct gn_alloc *alloc, struct gn_swarm_ids **nodes, size_t *len)
{
    const char *path = getenv(GN_SWARM_IDS_VARIABLE);
    uint8_t *data = NULL;
    size_t size = 0;

    const enum gn_err err = path ? gn_os_file_read(alloc, &data, &size, path, GN_SWARM_IDS_FILE_MAX) : GN_OK;
    *nodes = (struct gn_swarm_ids *)data;
    *len = size / sizeof **nodes;
    return err;
}
