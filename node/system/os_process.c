/* node/system/os_process.c - reads the resource usage of this process from /proc/self, as described in proc(5). */
#include "node/system/os_process.h"

#include <dirent.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <unistd.h>

#include "base/os_malloc.h"

#define LARGE_PAGE ((size_t)2 << 20)
#define MAPS_MAX 65536   /* The default value of M_MMAP_MAX in glibc. */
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

void gn_os_process_use(struct gn_process_use *out)
{
    struct rusage use;
    struct rlimit limit;
    *out = (struct gn_process_use){
        .started_s = process_start_time(), .resident_bytes = read_resident_bytes(), .descriptors = count_descriptors()};
    if (getrusage(RUSAGE_SELF, &use) == 0)
        out->cpu_s = seconds_of(use.ru_utime) + seconds_of(use.ru_stime);
    if (getrlimit(RLIMIT_NOFILE, &limit) == 0)
        out->descriptors_max = (double)limit.rlim_cur;
}

void gn_os_expect_memory(size_t bytes)
{
    if (bytes < 2 * LARGE_PAGE)
        return;
    (void)mallopt(M_TRIM_THRESHOLD, -1); /* Keep the block in the heap after it is freed below. */
    /* Make all threads use this heap, because other malloc arenas would not use huge pages. */
    (void)mallopt(M_ARENA_MAX, 1);
    (void)mallopt(M_MMAP_MAX, 0); /* Allocate the block from the heap instead of a separate mapping. */
    char *room = malloc(bytes);
    (void)mallopt(M_MMAP_MAX, MAPS_MAX);
    if (room) {
        const size_t skip = LARGE_PAGE - (uintptr_t)room % LARGE_PAGE;
        /* The kernel may ignore this advice. */
        (void)madvise(room + skip, (bytes - skip) / LARGE_PAGE * LARGE_PAGE, MADV_HUGEPAGE);
    }
    free(room);
}
