/* storage/store/os_commit_gate.c - sets and tests the byte-range locks that stand for commits. */
#include "storage/store/os_commit_gate.h"

#include <fcntl.h>
#include <unistd.h>

#define PAUSE_US 500U

static struct flock range_of(short type, uint64_t first, uint64_t len)
{
    return (struct flock){.l_type = type, .l_whence = SEEK_SET, .l_start = (off_t)first, .l_len = (off_t)len};
}

void gn_commit_gate_hold(int fd, uint64_t first, uint64_t last)
{
    struct flock held = range_of(F_RDLCK, first, last - first + 1U), released = range_of(F_UNLCK, 0, first);
    (void)fcntl(fd, F_SETLK, &held);
    (void)fcntl(fd, F_SETLK, &released);
}

void gn_commit_gate_pass(int fd, uint64_t number)
{
    for (unsigned i = 0; i < GN_COMMIT_GATE_WAIT_US / PAUSE_US; i++) {
        struct flock found = range_of(F_WRLCK, number, 1);
        /* No commit has the number 0, so a lock from that offset belongs to an unrelated program. */
        if (fcntl(fd, F_GETLK, &found) != 0 || found.l_type == F_UNLCK || found.l_start == 0)
            return;
        (void)usleep(PAUSE_US);
    }
}
