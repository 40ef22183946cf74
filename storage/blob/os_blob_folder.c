/* storage/blob/os_blob_folder.c - opens download folders safely, and copies files in them. */
#include "storage/blob/os_blob_folder.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/os_beneath.h"
#include "base/os_io.h"
#include "base/os_sync.h"
#include "storage/blob/blob_entry.h"
#include "storage/blob/os_blob_tree.h"

#define FOLDER_MODE 0777
#define COPY_BYTES ((size_t)256 * 1024U)
#define FLAGS (O_RDONLY | O_DIRECTORY | O_CLOEXEC)

const char *gn_blob_folder_name(const char *path)
{
    const char *slash = strrchr(path, '/');
    return slash ? slash + 1 : path;
}

/* ---- Opening folders ---- */

/* Users link a folder of a download to another folder of that download, or mount a larger disk there. */
static const struct gn_os_beneath_policy download_policy = {.follows_inner_links = true, .enters_mounts = true};

static int open_beneath(int root, const char *path)
{
    return gn_os_beneath_open_dir(root, path, O_RDONLY, download_policy);
}

/* Creates the folder `path` in `at` unless that name exists. Returns false and sets errno on failure. */
static bool make_directory(int at, const char *path)
{
    char parent[GN_BLOB_PATH_MAX + 2U];
    struct stat st;
    if (mkdirat(at, path, FOLDER_MODE) == 0) {
        (void)snprintf(parent, sizeof parent, "%.*s.", (int)(gn_blob_folder_name(path) - path), path);
        return gn_os_sync_written_dir(at, parent) == 0;
    }
    const int error = errno; /* In a read-only parent, mkdirat may report another error for a folder that exists. */
    const bool exists = error == EEXIST || fstatat(at, path, &st, 0) == 0;
    errno = error;
    return exists;
}

/* Creates the missing components of `path` under `root`, and opens the folder. Modifies `path` temporarily. */
static int make_beneath(int root, char *path)
{
    int at = openat(root, ".", FLAGS);
    for (char *end = path; at >= 0 && *end;) {
        char *name = end;
        end += strcspn(end, "/");
        const char after = *end;
        *end = '\0';
        const bool exists = make_directory(at, name);
        const int error = errno;
        (void)close(at);
        errno = error;
        if (!exists)
            return -1;
        at = open_beneath(root, path);
        *end = after;
        end += after ? 1 : 0;
    }
    return at;
}

static enum gn_err open_error(int error, bool beneath)
{
    if (error == EXDEV || (beneath && error == ELOOP))
        return GN_E_REFUSED;
    return error == ENOTDIR ? GN_E_EXISTS : gn_err_from_errno(error);
}

const char *gn_blob_folder_link_refusal(void)
{
    if (!gn_os_beneath_can_follow_links())
        return "its path has a symbolic link, and this system lacks openat2 (Linux 5.6), which is needed to follow "
               "links safely";
    return "a symbolic link in its path points outside the target folder, is absolute, or forms a loop";
}

/* Creates a folder and its missing parents like `mkdir -p`, and follows symbolic links. */
static bool make_folder_path(char *path)
{
    for (char *end = path + 1; *end;) {
        end += strcspn(end, "/");
        const char after = *end;
        *end = '\0';
        const bool there = make_directory(AT_FDCWD, path);
        *end = after;
        end += after ? 1 : 0;
        if (!there)
            return false;
    }
    return true;
}

/* Opens the root folder that the user chose, and creates it first if it is missing and `make` is true. */
static int open_root(char *path, bool make)
{
    int fd = open(path, FLAGS);
    return fd < 0 && errno == ENOENT && make && make_folder_path(path) ? open(path, FLAGS) : fd;
}

enum gn_err gn_blob_folder_open(int *fd, const char *path, size_t root_len, bool make)
{
    char root_path[GN_BLOB_PATH_MAX + 1U] = "/", below[GN_BLOB_PATH_MAX + 1U] = "";
    const char *slash = strrchr(path, '/');
    *fd = -1;
    if (path[0] != '/' || strlen(path) > GN_BLOB_PATH_MAX)
        return GN_E_INVALID;
    const size_t len = (size_t)(slash - path);
    const bool beneath = root_len > 0 && root_len < len;
    const size_t first = beneath ? root_len : len;
    if (first > 0)
        memcpy(root_path, path, first);
    root_path[first > 0 ? first : 1U] = '\0';
    int root = open_root(root_path, make);
    if (root < 0)
        return open_error(errno, false);
    if (!beneath) {
        *fd = root;
        return GN_OK;
    }
    const char *rest = path + first + strspn(path + first, "/");
    if (rest < slash)
        memcpy(below, rest, (size_t)(slash - rest)); /* `below` is zero-initialized, so the copy is NUL-terminated. */
    *fd = open_beneath(root, below);
    if (*fd < 0 && errno == ENOENT && make)
        *fd = make_beneath(root, below);
    const int error = errno;
    (void)close(root);
    return *fd >= 0 ? GN_OK : open_error(error, true);
}

enum gn_err gn_blob_folder_open_file(int *fd, const char *root, const char *path, int flags)
{
    const char *name = NULL;
    *fd = -1;
    const int top = open(root, FLAGS);
    if (top < 0)
        return open_error(errno, false);
    const int parent = gn_os_beneath_open_parent(top, &name, path, download_policy);
    if (parent >= 0)
        *fd = gn_os_beneath_open_name(parent, name, flags);
    const int error = errno;
    if (parent >= 0)
        (void)close(parent);
    (void)close(top);
    return *fd >= 0 ? GN_OK : open_error(error, true);
}

/* ---- Caching an open folder ---- */

bool gn_blob_folder_find_held(const struct gn_blob_folder_held *h, int *fd, const char *path, size_t root_len)
{
    const size_t len = (size_t)(gn_blob_folder_name(path) - path);
    if (!h || !h->open || h->path_len != len || h->root_len != root_len || memcmp(h->path, path, len) != 0)
        return false;
    *fd = h->fd;
    return true;
}

void gn_blob_folder_hold(struct gn_blob_folder_held *h, int fd, const char *path, size_t root_len, uint64_t ino)
{
    gn_blob_folder_release(h);
    h->path_len = (size_t)(gn_blob_folder_name(path) - path);
    memcpy(h->path, path, h->path_len);
    h->root_len = root_len;
    h->ino = ino;
    h->fd = fd;
    h->open = true;
}

void gn_blob_folder_release(struct gn_blob_folder_held *h)
{
    if (h->open)
        (void)close(h->fd);
    h->open = false;
}

enum gn_err gn_blob_folder_sync(int fd)
{
    /* EINVAL and EOPNOTSUPP mean that the file system cannot sync folders, which is not treated as an error. */
    return fsync(fd) == 0 || errno == EINVAL || errno == EOPNOTSUPP ? GN_OK : gn_err_from_errno(errno);
}

/* ---- Copying ---- */

static enum gn_err copy_through_buffer(int to, int from, uint64_t at, uint64_t end)
{
    enum gn_err e = GN_OK;
    uint8_t *buf = malloc(COPY_BYTES);
    if (!buf)
        return GN_E_NO_MEMORY;
    for (; e == GN_OK && at < end; at += COPY_BYTES) {
        const size_t n = (size_t)(end - at < COPY_BYTES ? end - at : COPY_BYTES);
        e = gn_blob_tree_pread(from, buf, n, at);
        if (e == GN_OK)
            e = gn_os_io_write_at(to, buf, n, at);
    }
    free(buf);
    return e;
}

static enum gn_err copy_run(int to, int from, uint64_t at, uint64_t end)
{
    off_t in = (off_t)at, out = (off_t)at;
    while ((uint64_t)in < end) {
        const uint64_t left = end - (uint64_t)in;
        const ssize_t n = copy_file_range(from, &in, to, &out, left < INT32_MAX ? (size_t)left : INT32_MAX, 0);
        if (n <= 0)
            /* Fall back to copying through a buffer. If the failure was a real I/O error, that copy reports it too. */
            return copy_through_buffer(to, from, (uint64_t)in, end);
    }
    return GN_OK;
}

enum gn_err gn_blob_folder_copy(int to, int from, uint64_t length)
{
    enum gn_err e = ftruncate(to, (off_t)length) == 0 ? GN_OK : gn_err_from_errno(errno);
    for (uint64_t at = 0; e == GN_OK && at < length;) {
        const off_t data = lseek(from, (off_t)at, SEEK_DATA);
        if (data < 0 && errno == ENXIO)
            break; /* The rest of the file is a hole. */
        const off_t hole = data < 0 ? -1 : lseek(from, data, SEEK_HOLE);
        const uint64_t first = data < 0 ? at : (uint64_t)data;
        const uint64_t end = hole <= data || (uint64_t)hole > length ? length : (uint64_t)hole;
        e = copy_run(to, from, first, end);
        at = end;
    }
    struct stat st;
    if (e == GN_OK && (fstat(from, &st) != 0 || (uint64_t)st.st_size < length))
        e = GN_E_CHANGED;
    return e;
}

/* ---- Detecting an unmounted disk ---- */

static bool is_empty(const char *path)
{
    DIR *dir = opendir(path);
    bool empty = true;
    for (const struct dirent *e = dir ? readdir(dir) : NULL; e && empty; e = readdir(dir))
        empty = strcmp(e->d_name, ".") == 0 || strcmp(e->d_name, "..") == 0;
    if (dir)
        (void)closedir(dir);
    return empty;
}

bool gn_blob_folder_is_away(const char *path, uint64_t ino)
{
    struct stat st;
    if (stat(path, &st) != 0)
        return errno == ENOENT || errno == ENOTDIR || errno == ENOTCONN || errno == ENODEV || errno == EIO;
    return (ino == 0 || (uint64_t)st.st_ino != ino) && S_ISDIR(st.st_mode) && is_empty(path);
}

bool gn_blob_folder_is_special(int folder, const char *name)
{
    char start[sizeof "/proc/"] = "";
    struct stat st;
    return (readlinkat(folder, name, start, sizeof start - 1U) > 0 && strcmp(start, "/proc/") == 0) ||
           (fstatat(folder, name, &st, 0) == 0 && !S_ISREG(st.st_mode) && !S_ISDIR(st.st_mode));
}
