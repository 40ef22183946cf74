/* sim/world/system/power.c - keeps the synced contents of a store's files, and mixes them with the current contents.
 */
#include "sim/world/system/power.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

#include "base/check.h"
#include "base/os_file.h"
#include "base/rng.h"
#include "sim/world/disk.h"
#include "sim/world/system/scheduler.h"

#define SECTOR 512U
#define CONTENT_MAX ((size_t)1 << 30U)

struct content {
    bool exists;
    uint8_t *bytes;
    size_t len;
};

static const char *const file_names[] = {"data.mdb", "log", "receipt"};

static struct {
    char folder[DISK_PATH_MAX];
    void (*on_write)(void); /* NULL while nothing is followed. */
    bool is_busy;           /* True during on_write, whose own writes are not followed. */
    struct gn_rng rng;
    struct content synced[GN_ARRAY_LEN(file_names)];
} power;

static struct content read_content(size_t file)
{
    char path[DISK_PATH_MAX];
    struct content c = {0};
    disk_join(path, power.folder, file_names[file]);
    c.exists = gn_os_file_read(gn_alloc_default(), &c.bytes, &c.len, path, CONTENT_MAX) == GN_OK;
    return c;
}

static void free_content(struct content *c)
{
    gn_alloc_free(gn_alloc_default(), c->bytes);
    *c = (struct content){0};
}

static void sync_everything(void)
{
    for (size_t i = 0; i < GN_ARRAY_LEN(file_names); i++) {
        free_content(&power.synced[i]);
        power.synced[i] = read_content(i);
    }
}

void power_follow(const char *folder, uint64_t seed, void (*on_write)(void))
{
    snprintf(power.folder, sizeof power.folder, "%s", folder);
    gn_rng_init_test(&power.rng, seed, 0);
    sync_everything();
    power.on_write = on_write;
}

void power_unfollow(void)
{
    power.on_write = NULL;
}

/* ---- Images ---- */

static bool survives(enum power_survivors survivors)
{
    return survivors == POWER_HALF ? gn_rng_below(&power.rng, 2) == 0 : survivors != POWER_NONE;
}

/* Returns a copy of `c` that is padded with zeros to `len` bytes. */
static uint8_t *padded(const struct content *c, size_t len)
{
    uint8_t *bytes = world_alloc(len);
    if (c->len > 0)
        memcpy(bytes, c->bytes, c->len);
    return bytes;
}

static void write_mixture(const char *path, const struct content *old, const struct content *now,
                          enum power_survivors survivors)
{
    const size_t cap = ((old->len > now->len ? old->len : now->len) / SECTOR + 1U) * SECTOR;
    uint8_t *before = padded(old, cap), *mixed = padded(now, cap);
    size_t changed = 0, victim = 0;
    for (size_t at = 0; at < cap; at += SECTOR) {
        if (memcmp(before + at, mixed + at, SECTOR) == 0)
            continue;
        if (gn_rng_below(&power.rng, ++changed) == 0)
            victim = at;
        if (!survives(survivors))
            memcpy(mixed + at, before + at, SECTOR);
    }
    if (survivors == POWER_ALL_BUT_ONE)
        memcpy(mixed + victim, before + victim, SECTOR);
    disk_write(path, gn_slice_of(mixed, survives(survivors) ? now->len : old->len));
    free(before);
    free(mixed);
}

void power_write_image(const char *to, enum power_survivors survivors)
{
    for (size_t i = 0; i < GN_ARRAY_LEN(file_names); i++) {
        char path[DISK_PATH_MAX];
        const struct content *old = &power.synced[i];
        struct content now = read_content(i);
        disk_join(path, to, file_names[i]);
        if (survives(survivors) ? now.exists : old->exists)
            write_mixture(path, old, now.exists ? &now : old, survivors);
        else
            unlink(path);
        free_content(&now);
    }
    if (strcmp(to, power.folder) == 0)
        sync_everything();
}

/* ---- Writes and syncs ---- */

#define THE_FOLDER GN_ARRAY_LEN(file_names)
#define UNFOLLOWED (THE_FOLDER + 1U)

/* Returns the index of the file that `fd` refers to, THE_FOLDER or UNFOLLOWED. Calls on_write for the first two. */
static size_t report_access(int fd)
{
    char link[32], target[DISK_PATH_MAX] = "";
    if (!power.on_write || power.is_busy)
        return UNFOLLOWED;
    const size_t len = strlen(power.folder);
    snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
    if (readlink(link, target, sizeof target - 1U) < 0 || strncmp(target, power.folder, len) != 0)
        return UNFOLLOWED;
    size_t file = 0;
    while (file < THE_FOLDER && (target[len] != '/' || strcmp(target + len + 1, file_names[file]) != 0))
        file++;
    GN_CHECK(file < THE_FOLDER || target[len] == '\0');
    power.is_busy = true;
    power.on_write();
    power.is_busy = false;
    return file;
}

void power_note_sync(int fd)
{
    const size_t file = report_access(fd);
    for (size_t i = 0; i < THE_FOLDER; i++) {
        if (file != i && file != THE_FOLDER)
            continue;
        struct content now = read_content(i), *synced = &power.synced[i];
        if (file == i) {
            now.exists = synced->exists;
            free_content(synced);
            *synced = now;
        } else {
            synced->exists = now.exists;
            free_content(&now);
        }
    }
}

/* These functions are defined under their own names, so that LMDB calls them too. */
/* NOLINTBEGIN(readability-inconsistent-declaration-parameter-name) */

ssize_t writev(int fd, const struct iovec *pieces, int count)
{
    const ssize_t written = syscall(SYS_writev, fd, pieces, count);
    if (written > 0)
        report_access(fd);
    return written;
}

ssize_t pwrite(int fd, const void *data, size_t len, off_t offset)
{
    struct iovec piece = {.iov_len = len};
    memcpy(&piece.iov_base, &data, sizeof data);
    const ssize_t written = pwritev(fd, &piece, 1, offset);
    const size_t file = written > 0 ? report_access(fd) : UNFOLLOWED;
    if (file < THE_FOLDER && (fcntl(fd, F_GETFL) & O_DSYNC)) { /* LMDB writes its meta pages in this way. */
        GN_CHECK((size_t)offset + (size_t)written <= power.synced[file].len);
        memcpy(power.synced[file].bytes + offset, data, (size_t)written);
    }
    return written;
}

/* NOLINTEND(readability-inconsistent-declaration-parameter-name) */
