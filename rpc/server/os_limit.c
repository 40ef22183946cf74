/* rpc/server/os_limit.c - reads the limit on open files. */
#include "rpc/server/os_limit.h"

#include <sys/resource.h>

#define FILES_MAX 1048576U

size_t gn_os_limit_files(void)
{
    struct rlimit limit;
    if (getrlimit(RLIMIT_NOFILE, &limit) != 0)
        return 0;
    return limit.rlim_cur < FILES_MAX ? (size_t)limit.rlim_cur : FILES_MAX;
}
