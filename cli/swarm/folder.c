/* cli/swarm/folder.c - creates, reads, locks and deletes the folder of a swarm. */
#include "cli/swarm/folder.h"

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
#include "base/os_file.h"
#include "base/os_random.h"
#include "cli/commands/common/cmd.h"
#include "cli/demo/process.h"
#include "node/system/os_datadir.h"
#include "node/system/os_swarm_sides.h"
#include "rpc/server/os_swarm_ids.h"

static bool lock_swarm_file(int fd)
{
    return fcntl(fd, F_SETLK, &(struct flock){.l_type = F_WRLCK, .l_whence = SEEK_SET}) == 0;
}

/* Returns the process that holds the write lock of `fd`, 0 if there is no such lock, or -1 if the holder is unknown.
 * Read locks are ignored, because they belong to other programs, such as backup tools. */
static pid_t lock_holder_of(int fd)
{
    struct flock lock = {.l_type = F_RDLCK, .l_whence = SEEK_SET};

    if (fcntl(fd, F_GETLK, &lock) != 0)
        return -1;
    if (lock.l_type == F_UNLCK)
        return 0;
    return lock.l_pid > 0 ? lock.l_pid : -1;
}

static void record_path(char out[GN_SWARM_FOLDER_PATH_MAX], const struct gn_swarm_folder *f)
{
    (void)snprintf(out, GN_SWARM_FOLDER_PATH_MAX, "%s/swarm", f->path);
}

void gn_swarm_folder_path(char out[GN_SWARM_FOLDER_PATH_MAX], const struct gn_swarm_folder *f, unsigned node,
                          const char *suffix)
{
    (void)snprintf(out, GN_SWARM_FOLDER_PATH_MAX, "%s/node%u%.16s", f->path, node, suffix);
}

void gn_swarm_folder_ids_path(char out[GN_SWARM_FOLDER_PATH_MAX], const struct gn_swarm_folder *f)
{
    (void)snprintf(out, GN_SWARM_FOLDER_PATH_MAX, "%s/node0/" GN_SWARM_IDS_FILE, f->path);
}

/* Sets f->option, with the path quoted for a shell if necessary. */
static void set_dir_option(struct gn_swarm_folder *f)
{
    static const char plain[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789/._-";
    const char *quote = f->path[strspn(f->path, plain)] ? "\"" : "";
    char escaped[2 * GN_SWARM_FOLDER_MAX] = "", *end = escaped;

    for (const char *c = f->path; *c; c++) {
        if (strchr("\"$`\\", *c))
            *end++ = '\\';
        *end++ = *c;
    }
    (void)snprintf(f->option, sizeof f->option, " --dir %s%s%s", quote, escaped, quote);
}

static bool is_json_text(const char *text)
{
    json_t *string = json_string(text);

    json_decref(string);
    return string != NULL;
}

int gn_swarm_folder_locate(struct gn_swarm_folder *f, const struct gn_cli *cli)
{
    const char *dir = gn_cli_value(cli, "dir"), *system = gn_datadir_system();
    char path[PATH_MAX], own[PATH_MAX];

    *f = (struct gn_swarm_folder){.fd = -1};
    if (dir && !*dir)
        return gn_cli_fail(GN_EXIT_USAGE, "invalid --dir '': expected the path of a folder");
    /* A swarm belongs to its user, even if the user's other commands are sent to the system service. */
    const bool is_default = !dir && gn_datadir_default(own) == GN_OK &&
                            (strcmp(cli->data_dir, own) == 0 || (system && strcmp(cli->data_dir, system) == 0));
    const char *data_dir = is_default ? own : cli->data_dir;
    int code = dir ? GN_EXIT_DONE : gn_cli_require_data_dir(cli);
    if (!code)
        code = gn_cli_absolute(path, dir ? dir : data_dir);
    if (code)
        return code;
    size_t len = strlen(path);
    while (len > 1 && path[len - 1] == '/')
        len--;
    if (snprintf(f->path, sizeof f->path, "%.*s%s", (int)len, path, dir ? "" : "-swarm") >= (int)sizeof f->path)
        return gn_cli_fail(GN_EXIT_USAGE,
                           "the path of the swarm's folder has more than %u bytes, which is too long for the nodes' "
                           "sockets. Choose a shorter path with --dir",
                           GN_SWARM_FOLDER_MAX - 1U);
    if (cli->json && !is_json_text(f->path))
        return gn_cli_fail(GN_EXIT_USAGE, "cannot use --json, because the path of the swarm's folder is not UTF-8");
    if (!is_default)
        set_dir_option(f);
    return GN_EXIT_DONE;
}

/* Another user who can write to the folder could link a node's lock file to the lock of an unrelated process. */
static int check_folder_is_private(const struct gn_swarm_folder *f)
{
    struct stat st;

    if (stat(f->path, &st) != 0)
        return gn_cli_fail(GN_EXIT_FAILED, "cannot open %s: %s", f->path, strerror(errno));
    if (st.st_uid != geteuid() || (st.st_mode & (S_IWGRP | S_IWOTH)) != 0)
        return gn_cli_fail(GN_EXIT_REFUSED, "refusing to use %s, because another user owns it or can write to it",
                           f->path);
    return GN_EXIT_DONE;
}

static bool is_empty_folder(const char *path)
{
    DIR *dir = opendir(path);
    bool empty = dir != NULL;

    for (const struct dirent *e; empty && (e = readdir(dir)) != NULL;)
        empty = strcmp(e->d_name, ".") == 0 || strcmp(e->d_name, "..") == 0;
    if (dir)
        (void)closedir(dir);
    return empty;
}

bool gn_swarm_folder_exists(const struct gn_swarm_folder *f)
{
    char path[GN_SWARM_FOLDER_PATH_MAX];

    record_path(path, f);
    return access(path, F_OK) == 0 || (errno != ENOENT && errno != ENOTDIR);
}

static int refuse_second_swarm(const struct gn_swarm_folder *f)
{
    return gn_cli_fail(GN_EXIT_REFUSED,
                       "%s already contains a swarm. Remove it with 'ghostnet swarm down%s', or choose another --dir",
                       f->path, f->option);
}

int gn_swarm_folder_create(struct gn_swarm_folder *f, unsigned nodes)
{
    char path[GN_SWARM_FOLDER_PATH_MAX], line[GN_SWARM_RECORD_MAX];
    uint32_t random = 0;

    enum gn_err err = gn_os_random_fill(&random, sizeof random);
    if (!err)
        err = gn_os_file_mkdirs(f->path, 0700);
    if (err)
        return gn_cli_fail(GN_EXIT_FAILED, "cannot create the folder %s: %s", f->path, gn_err_text(err));
    if (!is_empty_folder(f->path))
        return gn_swarm_folder_exists(f)
                   ? refuse_second_swarm(f)
                   : gn_cli_fail(GN_EXIT_REFUSED, "cannot create a swarm in %s, because the folder is not empty",
                                 f->path);
    struct stat st;
    if (stat(f->path, &st) == 0 && st.st_uid == geteuid())
        (void)chmod(f->path, st.st_mode & (mode_t) ~(S_IFMT | S_IWGRP | S_IWOTH));
    const int code = check_folder_is_private(f);
    if (code)
        return code;
    f->record.nodes = nodes;
    (void)snprintf(f->record.network, sizeof f->record.network, "swarm-%08x", (unsigned)random);
    record_path(path, f);
    f->fd = open(path, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (f->fd < 0 && errno == EEXIST)
        return refuse_second_swarm(f);
    (void)gn_swarm_record_print(line, &f->record);
    if (f->fd >= 0 && lock_swarm_file(f->fd) && dprintf(f->fd, "%s", line) > 0 && fsync(f->fd) == 0)
        return GN_EXIT_DONE;
    const int error = errno;
    if (f->fd >= 0)
        (void)unlink(path);
    (void)rmdir(f->path);
    return gn_cli_fail(GN_EXIT_FAILED, "cannot write %s: %s", path, strerror(error));
}

/* Returns the number of nodes that the lock files in the folder imply. */
static unsigned count_lock_files(const struct gn_swarm_folder *f)
{
    DIR *dir = opendir(f->path);
    unsigned count = 0;

    for (const struct dirent *e; dir && (e = readdir(dir)) != NULL;) {
        if (strncmp(e->d_name, "node", 4) != 0 || e->d_name[4] < '0' || e->d_name[4] > '9')
            continue;
        char *rest = NULL;
        const unsigned long node = strtoul(e->d_name + 4, &rest, 10);
        if (strcmp(rest, ".lock") == 0 && node >= count && node < GN_SWARM_RECORD_NODES_MAX)
            count = (unsigned)node + 1U;
    }
    if (dir)
        (void)closedir(dir);
    return count;
}

/* Parses the file `swarm`, and checks that it covers every node. Returns an exit code. A damaged file is not repaired
 * automatically, because the folder may belong to another program. */
static int accept_record(struct gn_swarm_folder *f, const char *path, const char *text, size_t len)
{
    const bool parsed = gn_swarm_record_parse(&f->record, text, len);
    const unsigned found = count_lock_files(f);

    /* The file is empty if `swarm up` was killed before it had started a node. */
    if ((parsed || len == 0) && found <= f->record.nodes)
        return GN_EXIT_DONE;
    if (found == 0)
        return gn_cli_fail(GN_EXIT_FAILED, "%s was not written by this version of 'ghostnet swarm up'", path);
    return gn_cli_fail(GN_EXIT_FAILED,
                       "%s is damaged, or belongs to another version. To remove the swarm, replace the file's contents "
                       "with the line '" GN_SWARM_RECORD_PREFIX "%u unknown' and run 'ghostnet swarm down%s'",
                       path, found, f->option);
}

static int report_no_swarm(const struct gn_swarm_folder *f)
{
    return gn_cli_fail(GN_EXIT_NO_NODE, "there is no swarm in %s. Start one with 'ghostnet swarm up N%s'", f->path,
                       f->option);
}

int gn_swarm_folder_open(struct gn_swarm_folder *f, bool lock)
{
    char path[GN_SWARM_FOLDER_PATH_MAX], text[GN_SWARM_RECORD_MAX];
    struct stat st;

    if (!gn_swarm_folder_exists(f))
        return report_no_swarm(f);
    const int code = check_folder_is_private(f);
    if (code)
        return code;
    record_path(path, f);
    f->fd = open(path, O_RDWR | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK); /* O_NONBLOCK keeps a FIFO from blocking. */
    if (f->fd >= 0 && lock && !lock_swarm_file(f->fd))
        return errno == EAGAIN || errno == EACCES
                   ? gn_cli_fail(GN_EXIT_REFUSED,
                                 "another command (pid %ld) is changing the swarm. Stop it or wait for it",
                                 (long)lock_holder_of(f->fd))
                   : gn_cli_fail(GN_EXIT_FAILED, "cannot lock %s: %s", path, strerror(errno));
    const ssize_t len = f->fd >= 0 && fstat(f->fd, &st) == 0 ? read(f->fd, text, sizeof text) : -1;
    if (len < 0)
        return gn_cli_fail(GN_EXIT_FAILED, "cannot read %s: %s", path, strerror(errno));
    /* `swarm down` may have deleted the file before this command got the lock. */
    return st.st_nlink == 0 ? report_no_swarm(f) : accept_record(f, path, text, (size_t)len);
}

int gn_swarm_folder_grow(struct gn_swarm_folder *f, unsigned count)
{
    char line[GN_SWARM_RECORD_MAX];

    f->record.nodes += count;
    const size_t len = gn_swarm_record_print(line, &f->record);
    if (pwrite(f->fd, line, len, 0) == (ssize_t)len && fsync(f->fd) == 0)
        return GN_EXIT_DONE;
    return gn_cli_fail(GN_EXIT_FAILED, "cannot write to %s: %s", f->path, strerror(errno));
}

void gn_swarm_folder_close(struct gn_swarm_folder *f)
{
    if (f->fd >= 0)
        (void)close(f->fd);
    f->fd = -1;
}

bool gn_swarm_folder_claim(const struct gn_swarm_folder *f, unsigned node)
{
    char path[GN_SWARM_FOLDER_PATH_MAX];

    gn_swarm_folder_path(path, f, node, ".lock");
    /* The descriptor deliberately stays open across exec, because closing it would release the lock. */
    const int fd = open(path, O_RDWR | O_CREAT | O_NOFOLLOW, 0600);
    return fd >= 0 && lock_swarm_file(fd);
}

pid_t gn_swarm_folder_pid(const struct gn_swarm_folder *f, unsigned node)
{
    char path[GN_SWARM_FOLDER_PATH_MAX];

    gn_swarm_folder_path(path, f, node, ".lock");
    const int fd = open(path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);
    if (fd < 0)
        return errno == ENOENT ? 0 : -1;
    const pid_t pid = lock_holder_of(fd);
    (void)close(fd);
    return pid;
}

static int remove_swarm_path(const char *path)
{
    return gn_process_remove_files(path)
               ? GN_EXIT_DONE
               : gn_cli_fail(GN_EXIT_FAILED,
                             "cannot delete %s. Check its permissions, and that nothing is mounted in it", path);
}

/* Empties node0/, except for the files of the whole swarm. The other nodes have mapped one of those files. */
static int empty_first_folder(const char *folder)
{
    static const char *const kept[] = {".", "..", GN_SWARM_IDS_FILE, GN_SWARM_SIDES_FILE};
    char path[GN_SWARM_FOLDER_PATH_MAX + NAME_MAX + 1];
    DIR *dir = opendir(folder);
    int code = GN_EXIT_DONE;

    if (!dir)
        return remove_swarm_path(folder);
    for (const struct dirent *e; !code && (e = readdir(dir)) != NULL;) {
        bool is_kept = false;
        for (size_t i = 0; i < GN_ARRAY_LEN(kept); i++)
            is_kept |= strcmp(e->d_name, kept[i]) == 0;
        (void)snprintf(path, sizeof path, "%s/%s", folder, e->d_name);
        code = is_kept ? GN_EXIT_DONE : remove_swarm_path(path);
    }
    (void)closedir(dir);
    return code;
}

static int remove_node_files(const struct gn_swarm_folder *f, unsigned node, bool keeps_shared_files)
{
    static const char *const suffixes[] = {"", ".log", ".lock"};
    char path[GN_SWARM_FOLDER_PATH_MAX];
    struct stat st;
    int code = GN_EXIT_DONE;

    for (size_t i = 0; i < GN_ARRAY_LEN(suffixes) && !code; i++) {
        gn_swarm_folder_path(path, f, node, suffixes[i]);
        const bool is_emptied = keeps_shared_files && lstat(path, &st) == 0 && S_ISDIR(st.st_mode);
        code = is_emptied ? empty_first_folder(path) : remove_swarm_path(path);
    }
    return code;
}

int gn_swarm_folder_remove_node(const struct gn_swarm_folder *f, unsigned node)
{
    return remove_node_files(f, node, node == 0);
}

int gn_swarm_folder_remove(const struct gn_swarm_folder *f)
{
    char path[GN_SWARM_FOLDER_PATH_MAX];

    for (unsigned node = 0; node < f->record.nodes; node++) {
        const int code = remove_node_files(f, node, false);
        if (code)
            return code;
    }
    /* The record is deleted last, so that an interrupted `swarm down` can be repeated. */
    record_path(path, f);
    if (unlink(path) != 0)
        return gn_cli_fail(GN_EXIT_FAILED, "cannot delete %s: %s", path, strerror(errno));
    (void)rmdir(f->path);
    return GN_EXIT_DONE;
}
