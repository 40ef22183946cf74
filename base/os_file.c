/* base/os_file.c - reads entire files, replaces files atomically, and creates folders. */
#include "base/os_file.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/array.h"
#include "base/os_io.h"
#include "base/os_replace.h"
#include "base/plain.h"

/* A buffer that grows while a file is read. One of its `cap` bytes is reserved for the NUL. */
struct content {
    const struct gn_alloc *alloc;
    uint8_t *data;
    size_t len;
    size_t cap;
};

/* Reads until end of file. The size from fstat is only a guess, because files in /proc report 0 and other files can
 * grow. */
static enum gn_err read_all(struct content *c, int fd, size_t guess, size_t max_len)
{
    do {
        size_t n = 0;
        /* Add one byte for the NUL and one for detecting end of file. */
        enum gn_err err = GN_ARRAY_RESERVE(c->alloc, &c->data, &c->cap, c->len + 2U, guess + 2U, SIZE_MAX);

        err = err ? err : gn_os_io_read(fd, c->data + c->len, c->cap - 1U - c->len, &n);
        c->len += n;
        if (err || c->len > max_len) {
            return err ? err : GN_E_LIMIT;
        }
    } while (c->len == c->cap - 1U);
    c->data[c->len] = '\0';
    return GN_OK;
}

enum gn_err gn_os_file_read(const struct gn_alloc *alloc, uint8_t **data, size_t *len, const char *path, size_t max_len)
{
    struct content c = {.alloc = alloc};
    struct stat st;
    enum gn_err err;
    int fd;

    *data = NULL;
    *len = 0;
    fd = open(path, O_RDONLY | O_CLOEXEC | O_NOCTTY | O_NONBLOCK); /* O_NONBLOCK keeps open from blocking on a FIFO. */
    if (fd < 0) {
        return gn_err_from_errno(errno);
    }
    if (fstat(fd, &st) != 0) {
        err = gn_err_from_errno(errno);
    } else if (!S_ISREG(st.st_mode)) {
        err = GN_E_INVALID;
    } else if ((uint64_t)st.st_size > max_len) {
        err = GN_E_LIMIT;
    } else {
        err = read_all(&c, fd, (size_t)st.st_size, max_len);
    }
    (void)close(fd);
    if (err) {
        gn_alloc_free(alloc, c.data);
        return err;
    }
    *data = c.data;
    *len = c.len;
    return GN_OK;
}

enum gn_err gn_os_file_read_text(const struct gn_alloc *alloc, uint8_t **data, size_t *len,
                                 char why[GN_OS_FILE_WHY_MAX], const char *path, size_t max_len)
{
    struct gn_plain_error fault = {0};
    /* UTF-16 needs two bytes for each ASCII character, and two for the byte order mark. */
    enum gn_err err = gn_os_file_read(alloc, data, len, path, 2U * max_len + 2U);

    if (err == GN_OK) {
        err = gn_plain_lines(alloc, data, len, &fault);
    }
    if (err == GN_OK && *len > max_len) {
        err = GN_E_LIMIT;
    }
    if (err == GN_OK) {
        return GN_OK;
    }
    if (fault.cause) {
        (void)snprintf(why, GN_OS_FILE_WHY_MAX, "line %u: %s", fault.line, fault.cause);
    } else {
        (void)snprintf(why, GN_OS_FILE_WHY_MAX, "%s", gn_err_text(err));
    }
    gn_alloc_free(alloc, *data);
    *data = NULL;
    *len = 0;
    return err;
}

enum gn_err gn_os_file_read_pasted(const struct gn_alloc *alloc, uint8_t **data, size_t *len,
                                   char why[GN_OS_FILE_WHY_MAX], const char *path, size_t max_len)
{
    const enum gn_err err = gn_os_file_read_text(alloc, data, len, why, path, max_len);

    if (err == GN_OK) {
        *len = gn_plain_simplify(*data, *len);
        (*data)[*len] = '\0';
    }
    return err;
}

enum gn_err gn_os_file_write(const char *path, const void *data, size_t len, mode_t mode)
{
    struct gn_os_replacement r;
    enum gn_err err = gn_os_replace_begin(&r, AT_FDCWD, path, 0600);

    if (err) {
        return err;
    }
    err = gn_os_io_write(r.fd, data, len);
    if (!err && fchmod(r.fd, mode) != 0) {
        err = gn_err_from_errno(errno);
    }
    if (err) {
        gn_os_replace_discard(&r);
        return err;
    }
    return gn_os_replace_commit(&r, path, GN_OS_REPLACE_DURABLE);
}

enum gn_err gn_os_file_sync_dir(const char *path)
{
    enum gn_err err = GN_OK;
    int fd = open(path, O_RDONLY | O_CLOEXEC | O_DIRECTORY);

    if (fd < 0) {
        return gn_err_from_errno(errno);
    }
    /* EINVAL means that the file system cannot sync folders, which is not treated as an error. */
    if (fsync(fd) != 0 && errno != EINVAL) {
        err = gn_err_from_errno(errno);
    }
    (void)close(fd);
    return err;
}

static enum gn_err make_one_folder(const char *path, mode_t mode)
{
    struct stat st;
    int saved;

    if (mkdir(path, mode) == 0) {
        return GN_OK;
    }
    /* Check whether the folder exists, because mkdir may report an error other than EEXIST in a read-only parent. */
    saved = errno;
    if (stat(path, &st) == 0) {
        return S_ISDIR(st.st_mode) ? GN_OK : GN_E_EXISTS;
    }
    return gn_err_from_errno(saved);
}

enum gn_err gn_os_file_mkdirs(const char *path, mode_t mode)
{
    char part[PATH_MAX];
    size_t len = strlen(path);

    if (len == 0) {
        return GN_E_INVALID;
    }
    if (len >= sizeof part) {
        return GN_E_LIMIT;
    }
    memcpy(part, path, len + 1U);
    for (size_t i = 1; i <= len; i++) {
        enum gn_err err;

        if (part[i] != '/' && part[i] != '\0') {
            continue;
        }
        part[i] = '\0';
        err = make_one_folder(part, mode);
        if (err) {
            return err;
        }
        part[i] = path[i];
    }
    return GN_OK;
}
