/* node/roots/directory.c - opens a directory one component at a time, and lists it or creates a directory in it. */
#include "node/roots/directory.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/check.h"
#include "base/os_beneath.h"
#include "base/utf8.h"
#include "rpc/api/roots.h"

struct found_entry {
    char name[NAME_MAX + 1U];
    bool is_directory;
    uint64_t size;
};

struct directory_job {
    struct gn_job job;
    struct gn_api_call *call;
    char path[PATH_MAX];
    int error; /* An errno value, or 0. */
    struct gn_api_directory result;
    struct gn_api_directory_entry items[GN_API_DIRECTORY_MAX];
    /* Whenever this array is full, it is sorted, and its second half is dropped. */
    struct found_entry found[2U * GN_API_DIRECTORY_MAX];
    size_t found_len;
};

/* Returns a descriptor that only serves as the base of other paths, or -1. */
static int open_without_links(const char *path)
{
    const int root = open("/", O_PATH | O_DIRECTORY | O_CLOEXEC);
    if (root < 0)
        return -1;
    const struct gn_os_beneath_policy policy = {.follows_inner_links = false, .enters_mounts = true};
    const int at = gn_os_beneath_open_dir(root, path + strspn(path, "/"), O_PATH, policy), error = errno;
    (void)close(root);
    errno = error == ELOOP ? ENOTDIR : error;
    return at;
}

static int compare_found_entries(const void *a, const void *b)
{
    const struct found_entry *x = a, *y = b;
    return x->is_directory != y->is_directory ? y->is_directory - x->is_directory : strverscmp(x->name, y->name);
}

static void keep_first_entries(struct directory_job *j)
{
    qsort(j->found, j->found_len, sizeof *j->found, compare_found_entries);
    if (j->found_len > GN_API_DIRECTORY_MAX) {
        j->found_len = GN_API_DIRECTORY_MAX;
        j->result.more = true;
    }
}

static void add_directory_entry(struct directory_job *j, int folder, const char *name)
{
    struct stat st;
    if (name[0] == '.' || !gn_utf8_is_printable(name) || fstatat(folder, name, &st, AT_SYMLINK_NOFOLLOW) != 0 ||
        !(S_ISDIR(st.st_mode) || S_ISREG(st.st_mode)))
        return;
    if (j->found_len == GN_ARRAY_LEN(j->found))
        keep_first_entries(j);
    struct found_entry *e = &j->found[j->found_len++];
    (void)snprintf(e->name, sizeof e->name, "%s", name);
    e->is_directory = S_ISDIR(st.st_mode);
    e->size = e->is_directory ? 0 : (uint64_t)st.st_size;
}

static void run_listing(struct gn_job *job)
{
    struct directory_job *j = GN_CONTAINER_OF(job, struct directory_job, job);
    const int base = open_without_links(j->path);
    const int fd = base < 0 ? -1 : openat(base, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    DIR *dir = fd < 0 ? NULL : fdopendir(fd);
    j->error = dir ? 0 : errno;
    while (dir) {
        errno = 0;
        const struct dirent *entry = readdir(dir);
        j->error = errno;
        if (!entry)
            break;
        add_directory_entry(j, fd, entry->d_name);
    }
    if (dir)
        (void)closedir(dir);
    else if (fd >= 0)
        (void)close(fd);
    if (base >= 0)
        (void)close(base);
    keep_first_entries(j);
    for (const struct found_entry *e = j->found; e < j->found + j->found_len; e++)
        j->items[j->result.len++] = (struct gn_api_directory_entry){
            .name = e->name, .kind = e->is_directory ? "directory" : "file", .size = e->size};
    j->result.items = j->items;
}

static void run_creation(struct gn_job *job)
{
    struct directory_job *j = GN_CONTAINER_OF(job, struct directory_job, job);
    char *slash = strrchr(j->path, '/');
    GN_CHECK(slash); /* The path is absolute. */
    *slash = '\0';
    const int parent = open_without_links(j->path);
    j->error = parent >= 0 && mkdirat(parent, slash + 1, 0777) == 0 ? 0 : errno;
    if (parent >= 0)
        (void)close(parent);
}

static void on_directory_done(struct gn_job *job)
{
    char why[GN_API_DETAIL_MAX];
    struct directory_job *j = GN_CONTAINER_OF(job, struct directory_job, job);
    const bool is_listing = j->result.items != NULL;
    if (j->error) {
        char cause[80];
        (void)snprintf(why, sizeof why, "cannot %s the directory: %s", is_listing ? "list" : "create",
                       uv_strerror_r(uv_translate_sys_error(j->error), cause, sizeof cause));
        gn_api_fail(j->call, j->error == ENOTDIR ? GN_E_INVALID : gn_err_from_errno(j->error), why);
    } else {
        gn_api_done(j->call, is_listing ? &j->result : NULL);
    }
    free(j);
}

static void start_directory_job(struct gn_group *group, struct gn_api_call *call, const char *path,
                                void (*run)(struct gn_job *))
{
    struct directory_job *j = calloc(1, sizeof *j);
    if (!j) {
        gn_api_fail(call, GN_E_NO_MEMORY, NULL);
        return;
    }
    j->call = call;
    (void)snprintf(j->path, sizeof j->path, "%s", path);
    gn_job_start(&j->job, group, GN_JOB_NORMAL, run, on_directory_done);
}

void gn_directory_list(struct gn_group *group, struct gn_api_call *call, const char *path)
{
    start_directory_job(group, call, path, run_listing);
}

void gn_directory_create(struct gn_group *group, struct gn_api_call *call, const char *path)
{
    start_directory_job(group, call, path, run_creation);
}
