/* cli/sim/output.c - writes an output file under a temporary name and renames it when it is complete. */
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/sim/cli_sim.h"

/* ---- Conflicting paths ---- */

/* Gets the status of the folder that contains `path`, and returns the name in that folder, or NULL on failure. */
static const char *stat_parent(struct stat *out, const char *path)
{
    char parent[PATH_MAX];
    const char *slash = strrchr(path, '/'), *name = slash ? slash + 1 : path;

    (void)snprintf(parent, sizeof parent, "%.*s.", (int)(name - path), path);
    return stat(parent, out) == 0 ? name : NULL;
}

/* Returns true if both paths lead to one regular file, which need not exist yet. */
static bool is_same_file(const char *a, const char *b)
{
    struct stat x, y;

    if (stat(a, &x) == 0 && stat(b, &y) == 0) {
        return S_ISREG(x.st_mode) && x.st_dev == y.st_dev && x.st_ino == y.st_ino;
    }
    const char *name_a = stat_parent(&x, a), *name_b = stat_parent(&y, b);
    return name_a && name_b && x.st_dev == y.st_dev && x.st_ino == y.st_ino && strcmp(name_a, name_b) == 0;
}

static bool is_output_option(const char *name)
{
    static const char *const names[] = {"record",     "failed-plan", "ladder", "report",
                                        "operations", "copies",      "csv",    "summary"};

    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        if (strcmp(name, names[i]) == 0) {
            return true;
        }
    }
    return false;
}

/* Returns true if the output option `output` would destroy the file of the option `other`. A report may replace its
 * baseline, which is read first. */
static bool is_threat(const char *output, const char *other)
{
    return is_output_option(other) || strcmp(other, "latency") == 0 ||
           (strcmp(other, "baseline") == 0 && strcmp(output, "report") != 0);
}

int gn_cli_sim_check_outputs(const struct gn_cli *cli, const char *input)
{
    for (size_t i = 0; i < cli->given_len; i++) {
        const char *name = cli->given[i].option->name, *path = cli->given[i].value;

        if (!is_output_option(name)) {
            continue;
        }
        if (input && is_same_file(path, input)) {
            return gn_cli_fail(GN_EXIT_USAGE, "--%s would overwrite the input file %s", name, input);
        }
        for (size_t j = 0; j < cli->given_len; j++) {
            const char *other = cli->given[j].option->name;

            if (strcmp(name, other) != 0 && is_threat(name, other) && is_same_file(path, cli->given[j].value)) {
                return gn_cli_fail(GN_EXIT_USAGE, "--%s and --%s must name different files", name, other);
            }
        }
    }
    return -1;
}

/* ---- Writing ---- */

/* Returns a descriptor for the stream, or -1 with errno set. */
static int open_target(struct gn_cli_sim_output *o)
{
    struct stat st;

    if (stat(o->path, &st) == 0 && S_ISDIR(st.st_mode)) {
        errno = EISDIR;
        return -1;
    }
    if (stat(o->path, &st) == 0 && !S_ISREG(st.st_mode)) {
        return open(o->path, O_WRONLY | O_CLOEXEC);
    }
    if (access(o->path, F_OK) == 0 && access(o->path, W_OK) != 0) {
        return -1;
    }
    o->has_part = gn_os_replace_begin(&o->part, AT_FDCWD, o->path, 0666) == GN_OK;
    return o->has_part ? fcntl(o->part.fd, F_DUPFD_CLOEXEC, 0) : -1;
}

int gn_cli_sim_open_output(struct gn_cli_sim_output *o, const char *path)
{
    const char *ending = strrchr(path, '.');

    *o = (struct gn_cli_sim_output){.path = path};
    if (ending && (strcmp(ending, ".py") == 0 || strcmp(ending, ".ini") == 0) && access(path, F_OK) == 0) {
        return gn_cli_fail(GN_EXIT_USAGE, "refusing to overwrite %s, which is named like a program or a scenario",
                           path);
    }
    int fd = open_target(o);

    o->file = fd >= 0 ? fdopen(fd, "w") : NULL;
    if (!o->file) {
        int error = errno;
        if (fd >= 0) {
            (void)close(fd);
        }
        if (o->has_part) {
            gn_os_replace_discard(&o->part);
        }
        return gn_cli_fail(GN_EXIT_FAILED, "cannot write %s: %s", path, strerror(error));
    }
    return -1;
}

static enum gn_err commit_output(struct gn_cli_sim_output *o)
{
    char partial[PATH_MAX];

    if (!o->is_partial || access(o->path, F_OK) != 0) {
        return gn_os_replace_commit(&o->part, o->path, GN_OS_REPLACE_INTACT);
    }
    const char *dot = strrchr(o->path, '.'), *extension = dot && !strchr(dot, '/') ? dot : strchr(o->path, '\0');
    if (snprintf(partial, sizeof partial, "%.*s.partial%s", (int)(extension - o->path), o->path, extension) >=
        PATH_MAX) {
        gn_os_replace_discard(&o->part);
        return GN_E_LIMIT;
    }
    const enum gn_err err = gn_os_replace_commit(&o->part, partial, GN_OS_REPLACE_INTACT);
    if (err != GN_OK) {
        return err;
    }
    gn_cli_warn("%s is from an earlier run, and was kept. The results until the interruption are in %s", o->path,
                partial);
    return GN_OK;
}

enum gn_err gn_cli_sim_close_output(struct gn_cli_sim_output *o, enum gn_err err)
{
    if (!o->file) {
        return err;
    }
    if (fclose(o->file) != 0 && err == GN_OK) {
        err = gn_err_from_errno(errno);
    }
    o->file = NULL;
    if (!o->has_part) {
        return err;
    }
    if (err != GN_OK) {
        gn_os_replace_discard(&o->part);
        return err;
    }
    return commit_output(o);
}
