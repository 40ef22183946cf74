/* base/os_process_metrics.c - reads the resource usage of this process from /proc/self, as described in proc(5). */
#include "base/os_process_metrics.h"

#include <dirent.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

#define STARTED_FIELD 22 /* The position of `starttime` in /proc/self/stat, counted from 1. */

static double seconds_of(struct timeval t)
{
    return (double)t.tv_sec + (double)t.tv_usec / 1e6;
}

static double read_resident_bytes(void)
{
    unsigned long long all = 0, pages = 0;
    FILE *f = fopen("/proc/self/statm", "re");
    if (!f)
        return 0;
    /* NOLINTNEXTLINE(cert-err34-c,bugprone-unchecked-string-to-number-conversion): the kernel writes numbers */
    bool read = fscanf(f, "%llu %llu", &all, &pages) == 2;
    (void)fclose(f);
    return read ? (double)pages * (double)sysconf(_SC_PAGESIZE) : 0;
}

static double boot_time(void)
{
    char line[256];
    double at = 0;
    FILE *f = fopen("/proc/stat", "re");
    while (f && at == 0 && fgets(line, sizeof line, f))
        if (strncmp(line, "btime ", 6) == 0)
            at = strtod(line + 6, NULL);
    if (f)
        (void)fclose(f);
    return at;
}

static double process_start_time(void)
{
    char text[1024] = "";
    const double boot = boot_time();
    FILE *f = fopen("/proc/self/stat", "re");
    /* Skip the command name, which may contain spaces. */
    const char *at = f && fgets(text, sizeof text, f) ? strrchr(text, ')') : NULL;
    for (int field = 2; at && field < STARTED_FIELD; field++)
        at = strchr(at + 1, ' ');
    if (f)
        (void)fclose(f);
    return at && boot > 0 ? boot + strtod(at + 1, NULL) / (double)sysconf(_SC_CLK_TCK) : 0;
}

static double count_descriptors(void)
{
    double n = 0;
    DIR *dir = opendir("/proc/self/fd");
    while (dir && readdir(dir))
        n++;
    if (dir)
        (void)closedir(dir);
    return n > 3 ? n - 3 : 0; /* Do not count ".", ".." and the descriptor that opendir used. */
}

static double read_cpu_seconds(void)
{
    struct rusage use;
    return getrusage(RUSAGE_SELF, &use) == 0 ? seconds_of(use.ru_utime) + seconds_of(use.ru_stime) : 0;
}

static double read_descriptor_limit(void)
{
    struct rlimit limit;
    return getrlimit(RLIMIT_NOFILE, &limit) == 0 ? (double)limit.rlim_cur : 0;
}

size_t gn_os_process_metrics(struct gn_process_metric out[GN_PROCESS_METRICS_MAX])
{
    const struct gn_process_metric all[GN_PROCESS_METRICS_MAX] = {
        {"process_cpu_seconds_total", "User and system CPU time.", true, read_cpu_seconds()},
        {"process_start_time_seconds", "Start time of the process, in seconds since 1970.", false,
         process_start_time()},
        {"process_resident_memory_bytes", "Resident memory of the process.", false, read_resident_bytes()},
        {"process_open_fds", "Open file descriptors.", false, count_descriptors()},
        {"process_max_fds", "Maximum number of open file descriptors.", false, read_descriptor_limit()},
    };
    size_t len = 0;
    for (size_t i = 0; i < GN_PROCESS_METRICS_MAX; i++)
        if (all[i].is_counter || all[i].value > 0)
            out[len++] = all[i];
    return len;
}
