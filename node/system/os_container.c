/* node/system/os_container.c - reads the limit of cgroup v2, because libuv 1.44 knows only cgroup v1. */
#include "node/system/os_container.h"

#include <stdio.h>
#include <stdlib.h>
#include <uv.h>

uint64_t gn_container_memory_limit(void)
{
    char text[32];
    FILE *in = fopen("/sys/fs/cgroup/memory.max", "re");
    const uint64_t limit = in && fgets(text, sizeof text, in) ? strtoull(text, NULL, 10) : 0;
    if (in)
        (void)fclose(in);
    return limit > 0 ? limit : uv_get_constrained_memory();
}
