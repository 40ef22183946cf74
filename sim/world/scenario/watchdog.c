/* sim/world/scenario/watchdog.c - samples the state of a silent process once per second. */
#include "sim/world/scenario/watchdog.h"

#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { FIELD_STATE = 3, FIELD_USER_TIME = 14, FIELD_SYSTEM_TIME = 15 }; /* proc(5) numbers the fields of stat. */

struct sample {
    bool is_asleep; /* False while the process is stopped, or waits for a CPU or a disk. */
    long cpu_ticks;
};

static struct sample sample_process(pid_t pid)
{
    struct sample s = {0};
    char text[512];
    snprintf(text, sizeof text, "/proc/%d/stat", pid);
    FILE *file = fopen(text, "re");
    const char *at = file && fgets(text, sizeof text, file) ? strrchr(text, ')') : NULL;
    for (int field = FIELD_STATE; field <= FIELD_SYSTEM_TIME && at && (at = strchr(at + 1, ' ')); field++) {
        s.is_asleep |= field == FIELD_STATE && at[1] == 'S';
        s.cpu_ticks += field >= FIELD_USER_TIME ? strtol(at, NULL, 10) : 0;
    }
    if (file)
        fclose(file);
    return s;
}

static bool is_ready(int fd, short events, int timeout_ms)
{
    return poll(&(struct pollfd){.fd = fd, .events = events}, 1, timeout_ms) != 0;
}

bool watchdog_await(int fd, pid_t pid)
{
    for (long slept = 0, first_ticks = -1; !is_ready(fd, POLLIN, 1000);) {
        const struct sample s = sample_process(pid);
        first_ticks = first_ticks < 0 ? s.cpu_ticks : first_ticks;
        /* A process also sleeps after its turn, and while a pager does not read its output. */
        if (s.is_asleep && !is_ready(fd, POLLIN, 0) && is_ready(STDERR_FILENO, POLLOUT, 0)) {
            kill(pid, SIGALRM);
            slept++;
        }
        if (slept + (s.cpu_ticks - first_ticks) / sysconf(_SC_CLK_TCK) >= WATCHDOG_SECONDS)
            return false;
    }
    return true;
}
