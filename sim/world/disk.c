/* sim/world/disk.c - writes, compares, copies and removes files. */
#include "sim/world/disk.h"

#include <dirent.h>
#include <fcntl.h>
#include <ftw.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/check.h"
#include "base/os_file.h"

#define FILE_MAX ((size_t)1 << 30U)

void disk_join(char out[DISK_PATH_MAX], const char *folder, const char *name)
{
    GN_CHECK(snprintf(out, DISK_PATH_MAX, "%s/%s", folder, name) < (int)DISK_PATH_MAX);
}

static void create_parents(const char *path)
{
    char parent[DISK_PATH_MAX];
    for (const char *slash = strchr(path + 1, '/'); slash; slash = strchr(slash + 1, '/')) {
        snprintf(parent, sizeof parent, "%.*s", (int)(slash - path), path);
        mkdir(parent, 0700);
    }
}

void disk_write(const char *path, struct gn_slice data)
{
    create_parents(path);
    const int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    GN_CHECK(fd >= 0 && write(fd, data.data, data.len) == (ssize_t)data.len);
    close(fd);
}

bool disk_equals(const char *path, struct gn_slice data)
{
    uint8_t *bytes = NULL;
    size_t len = 0;
    const bool equal = gn_os_file_read(gn_alloc_default(), &bytes, &len, path, FILE_MAX) == GN_OK &&
                       gn_slice_eq(gn_slice_of(bytes, len), data);
    gn_alloc_free(gn_alloc_default(), bytes);
    return equal;
}

static struct {
    const char *text;
    char path[2 * DISK_PATH_MAX];
} search;

static int search_file(const char *path, const struct stat *st, int type, struct FTW *position)
{
    (void)position;
    if (type != FTW_F || !S_ISREG(st->st_mode) || st->st_size == 0)
        return 0;
    const int fd = openat(AT_FDCWD, path, O_RDONLY | O_CLOEXEC);
    void *bytes = mmap(NULL, (size_t)st->st_size, PROT_READ, MAP_SHARED, fd, 0);
    GN_CHECK(bytes != MAP_FAILED && close(fd) == 0);
    const bool is_found = memmem(bytes, (size_t)st->st_size, search.text, strlen(search.text)) != NULL;
    munmap(bytes, (size_t)st->st_size);
    snprintf(search.path, sizeof search.path, "%s", path);
    return is_found;
}

const char *disk_find_text(const char *folder, const char *text)
{
    search.text = text;
    return nftw(folder, search_file, 16, FTW_PHYS) > 0 ? search.path : NULL;
}

void disk_copy(const char *to, const char *from)
{
    uint8_t *bytes = NULL;
    size_t len = 0;
    GN_CHECK(gn_os_file_read(gn_alloc_default(), &bytes, &len, from, FILE_MAX) == GN_OK);
    disk_write(to, gn_slice_of(bytes, len));
    gn_alloc_free(gn_alloc_default(), bytes);
}

void disk_close_all(const char *folder)
{
    const size_t len = strlen(folder);
    DIR *descriptors = opendir("/proc/self/fd");
    GN_CHECK(descriptors);
    for (const struct dirent *e = readdir(descriptors); e; e = readdir(descriptors)) {
        char target[DISK_PATH_MAX] = "";
        if (readlinkat(dirfd(descriptors), e->d_name, target, sizeof target - 1) > 0 &&
            strncmp(target, folder, len) == 0 && (target[len] == '/' || target[len] == '\0'))
            close((int)strtol(e->d_name, NULL, 10));
    }
    closedir(descriptors);
}
