/* cli/commands/files/follow_files.c - writes and reads the list of the entries that a version's download has written.
 */
#include "cli/commands/files/follow_files.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/hash.h"
#include "base/os_file.h"

#define FORMAT 1
#define HEAD_LEN 16U                     /* Each entry starts with its size and its modification time. */
#define DIRECTORY_SIZE UINT64_MAX        /* This size marks a directory. */
#define LIST_LEN_MAX ((size_t)1U << 30U) /* A longer list counts as missing. */

struct entry {
    uint64_t size, modified_ns;
    const char *path;
};

/* The status change time is of no use, because commands run chmod and chown over the whole version. */
static struct entry entry_of(const struct stat *st)
{
    return (struct entry){.size = S_ISDIR(st->st_mode) ? DIRECTORY_SIZE : (uint64_t)st->st_size,
                          .modified_ns = (uint64_t)st->st_mtim.tv_sec * 1000000000U + (uint64_t)st->st_mtim.tv_nsec};
}

static void name_list(char out[PATH_MAX], const char *dir, const char *name)
{
    (void)snprintf(out, PATH_MAX, "%s/" GN_FOLLOW_FILES_DIR "/%s", dir, name);
}

/* ---- Recording ---- */

static void print_entry(FILE *list, const char *path, const struct stat *st)
{
    const struct entry entry = entry_of(st);
    uint8_t head[HEAD_LEN];
    gn_store_u64(head, entry.size);
    gn_store_u64(head + 8, entry.modified_ns);
    (void)fwrite(head, sizeof head, 1, list);
    (void)fwrite(path, strlen(path) + 1U, 1, list);
}

/* Lists the contents of the directory `name`. `path` is its path inside the version, and is restored afterwards. */
/* NOLINTNEXTLINE(misc-no-recursion): PATH_MAX limits the depth. */
static void print_directory(FILE *list, char path[PATH_MAX], int parent, const char *name)
{
    const size_t len = strlen(path), room = PATH_MAX - len;
    const int fd = openat(parent, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    DIR *dir = fd >= 0 ? fdopendir(fd) : NULL;
    if (!dir) {
        if (fd >= 0)
            (void)close(fd);
        return;
    }
    for (const struct dirent *entry; (entry = readdir(dir)); path[len] = '\0') {
        const char *child = entry->d_name;
        const bool fits = (size_t)snprintf(path + len, room, "%s%s", len > 0 ? "/" : "", child) < room;
        struct stat st;
        if (!fits || strcmp(child, ".") == 0 || strcmp(child, "..") == 0 ||
            fstatat(fd, child, &st, AT_SYMLINK_NOFOLLOW) != 0)
            continue;
        print_entry(list, path, &st);
        if (S_ISDIR(st.st_mode))
            print_directory(list, path, fd, child);
    }
    (void)closedir(dir);
}

enum gn_err gn_follow_files_record(const char *dir, const char *name)
{
    char path[PATH_MAX], inside[PATH_MAX] = "", *bytes = NULL;
    size_t len = 0;
    FILE *list = open_memstream(&bytes, &len);
    if (!list)
        return GN_E_NO_MEMORY;
    (void)fputc(FORMAT, list);
    (void)snprintf(path, sizeof path, "%s/%s", dir, name);
    print_directory(list, inside, AT_FDCWD, path);
    const bool is_complete = !ferror(list);
    enum gn_err err = fclose(list) == 0 && is_complete ? GN_OK : GN_E_NO_MEMORY;
    name_list(path, dir, "");
    if (!err)
        err = gn_os_file_mkdirs(path, 0700);
    name_list(path, dir, name);
    if (!err)
        err = gn_os_file_write(path, bytes, len, 0600);
    free(bytes);
    return err;
}

/* ---- Reading ---- */

enum gn_err gn_follow_files_parse(struct gn_follow_files *out, struct gn_slice bytes)
{
    *out = (struct gn_follow_files){0};
    gn_map_init(&out->entries, gn_alloc_default(), sizeof(struct gn_id), sizeof(struct entry), 0);
    enum gn_err err = bytes.len > 0 && bytes.data[0] == FORMAT ? GN_OK : GN_E_MALFORMED;
    for (size_t at = 1; !err && at < bytes.len;) {
        const uint8_t *head = bytes.data + at;
        const size_t left = bytes.len - at;
        if (left <= HEAD_LEN || !memchr(head + HEAD_LEN, '\0', left - HEAD_LEN))
            return GN_E_MALFORMED;
        const struct entry entry = {gn_load_u64(head), gn_load_u64(head + 8), (const char *)head + HEAD_LEN};
        struct gn_id key;
        gn_hash_256(&key, gn_slice_str(entry.path));
        err = gn_map_set(&out->entries, &key, &entry);
        at += HEAD_LEN + strlen(entry.path) + 1U;
    }
    return err;
}

enum gn_err gn_follow_files_load(struct gn_follow_files *out, const char *dir, const char *name)
{
    char path[PATH_MAX];
    uint8_t *bytes = NULL;
    size_t len = 0;
    name_list(path, dir, name);
    const enum gn_err read_err = gn_os_file_read(gn_alloc_default(), &bytes, &len, path, LIST_LEN_MAX);
    const enum gn_err parse_err = gn_follow_files_parse(out, gn_slice_of(bytes, len));
    out->bytes = bytes;
    return read_err ? read_err : parse_err;
}

void gn_follow_files_fini(struct gn_follow_files *files)
{
    gn_map_fini(&files->entries);
    gn_alloc_free(gn_alloc_default(), files->bytes);
    files->bytes = NULL;
}

static const struct entry *find_entry(const struct gn_follow_files *files, const char *path)
{
    struct gn_id key;
    gn_hash_256(&key, gn_slice_str(path));
    return gn_map_get(&files->entries, &key);
}

bool gn_follow_files_has(const struct gn_follow_files *files, const char *path)
{
    return find_entry(files, path) != NULL;
}

bool gn_follow_files_is_unchanged(const struct gn_follow_files *files, const char *path, const struct stat *st)
{
    const struct entry *listed = find_entry(files, path), found = entry_of(st);
    return listed && listed->size == found.size && listed->modified_ns == found.modified_ns;
}

const char *gn_follow_files_find_missing(const struct gn_follow_files *files, int version)
{
    void *value;
    for (uint32_t cursor = 0; gn_map_next(&files->entries, &cursor, NULL, &value);) {
        const struct entry *entry = value;
        struct stat st;
        if (entry->size != DIRECTORY_SIZE && fstatat(version, entry->path, &st, AT_SYMLINK_NOFOLLOW) != 0 &&
            (errno == ENOENT || errno == ENOTDIR))
            return entry->path;
    }
    return NULL;
}
