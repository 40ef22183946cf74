/* cli/sim/output.c - writes an output file under a temporary name and renames it when it is complete. */
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/sim/cli_sim.h"

#define TRIES 100U

/* Creates a temporary file with an unused name next to the output path. Returns its descriptor, or -1 with errno
 * set. */
static int create_part(struct gn_cli_sim_output *o)
{
    for (unsigned i = 0; i < TRIES; i++) {
        int n = snprintf(o->part, sizeof o->part, "%s.part%u", o->path, i);
        if (n < 0 || (size_t)n >= sizeof o->part) {
            errno = ENAMETOOLONG;
            return -1;
        }
        int fd = open(o->part, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0666);
        if (fd >= 0 || errno != EEXIST) {
            return fd;
        }
    }
    return -1;
}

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
    return create_part(o);
}

int gn_cli_sim_open_output(struct gn_cli_sim_output *o, const char *path)
{
    *o = (struct gn_cli_sim_output){.path = path};
    int fd = open_target(o);

    o->file = fd >= 0 ? fdopen(fd, "w") : NULL;
    if (!o->file) {
        int error = errno;
        if (fd >= 0) {
            (void)close(fd);
        }
        return gn_cli_fail(GN_EXIT_FAILED, "cannot write %s: %s", path, strerror(error));
    }
    return -1;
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
    if (o->part[0] != '\0' && err == GN_OK && rename(o->part, o->path) != 0) {
        err = gn_err_from_errno(errno);
    }
    if (o->part[0] != '\0' && err != GN_OK) {
        (void)unlink(o->part);
    }
    return err;
}
