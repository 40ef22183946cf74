/* cli/commands/kv/kv_spool.c - appends pieces to memory and to unnamed files. */
#include "cli/commands/kv/kv_spool.h"

#include <fcntl.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "base/buffer.h"
#include "base/check.h"
#include "base/os_io.h"

#define MEMORY_FIRST ((size_t)32 << 20U)
/* A file leaves this much of its disk free, so that a listing does not make the node's writes fail. */
#define DISK_RESERVE ((uint64_t)256 << 20U)

enum area { DATA_FOLDER, TEMPORARY_FOLDER, MEMORY };

struct file {
    const char *folder;
    int fd; /* -1 until the file is needed. */
    uint64_t size;
    bool is_full; /* True if the file accepts no more pieces, for whatever reason. */
};

struct gn_kv_spool {
    struct file files[MEMORY];
    struct gn_buffer memory;
    struct gn_buffer last_read;
};

struct gn_kv_spool *gn_kv_spool_new(const char *data_dir)
{
    const char *temporary = getenv("TMPDIR");
    struct gn_kv_spool *s = calloc(1, sizeof *s);
    if (!s)
        return NULL;
    s->files[DATA_FOLDER] = (struct file){.folder = data_dir, .fd = -1};
    s->files[TEMPORARY_FOLDER] = (struct file){.folder = temporary && *temporary ? temporary : "/tmp", .fd = -1};
    return s;
}

void gn_kv_spool_free(struct gn_kv_spool *s)
{
    if (!s)
        return;
    for (size_t i = 0; i < GN_ARRAY_LEN(s->files); i++)
        if (s->files[i].fd >= 0)
            (void)close(s->files[i].fd);
    gn_buffer_fini(&s->memory, NULL);
    gn_buffer_fini(&s->last_read, NULL);
    free(s);
}

/* A write beyond the limit of `ulimit -f` would end the process. */
static bool has_room(const struct file *f, size_t len)
{
    struct statvfs disk;
    struct rlimit limit;
    if (getrlimit(RLIMIT_FSIZE, &limit) != 0 || f->size + len > limit.rlim_cur)
        return false;
    return fstatvfs(f->fd, &disk) == 0 && (uint64_t)disk.f_bavail * disk.f_frsize >= DISK_RESERVE + len;
}

static bool append_to_file(struct file *f, struct gn_slice bytes)
{
    if (f->is_full)
        return false;
    if (f->fd < 0)
        f->fd = open(f->folder, O_TMPFILE | O_EXCL | O_RDWR | O_CLOEXEC, 0600);
    f->is_full =
        f->fd < 0 || !has_room(f, bytes.len) || gn_os_io_write_at(f->fd, bytes.data, bytes.len, f->size) != GN_OK;
    if (!f->is_full)
        f->size += bytes.len;
    return !f->is_full;
}

static uint64_t half_of_memory(void)
{
    return (uint64_t)sysconf(_SC_PHYS_PAGES) * (uint64_t)sysconf(_SC_PAGESIZE) / 2U;
}

enum gn_err gn_kv_spool_add(struct gn_kv_spool *s, struct gn_kv_piece *out, struct gn_slice bytes)
{
    GN_CHECK(bytes.len <= UINT32_MAX);
    const bool prefers_file = s->memory.len + bytes.len > MEMORY_FIRST;
    for (uint8_t area = 0; prefers_file && area < MEMORY; area++) {
        *out = (struct gn_kv_piece){.offset = s->files[area].size, .len = (uint32_t)bytes.len, .area = area};
        if (append_to_file(&s->files[area], bytes))
            return GN_OK;
    }
    if (prefers_file && s->memory.len + bytes.len > half_of_memory())
        return GN_E_NO_MEMORY;
    *out = (struct gn_kv_piece){.offset = s->memory.len, .len = (uint32_t)bytes.len, .area = MEMORY};
    return gn_buffer_append(&s->memory, NULL, bytes.data, bytes.len) ? GN_OK : GN_E_NO_MEMORY;
}

enum gn_err gn_kv_spool_read(struct gn_kv_spool *s, struct gn_slice *out, struct gn_kv_piece piece)
{
    if (piece.area == MEMORY) {
        *out = gn_slice_of(gn_buffer_slice(&s->memory).data + piece.offset, piece.len);
        return GN_OK;
    }
    uint8_t *room = gn_buffer_room(&s->last_read, NULL, piece.len);
    size_t len = 0;
    if (!room)
        return GN_E_NO_MEMORY;
    const enum gn_err err = gn_os_io_read_at(s->files[piece.area].fd, room, piece.len, &len, piece.offset);
    *out = gn_slice_of(room, len);
    return !err && len < piece.len ? GN_E_IO : err;
}
