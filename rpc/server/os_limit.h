/* rpc/server/os_limit.h - the process's limit on open files, from which the server derives its own limits. */
#ifndef GN_RPC_SERVER_OS_LIMIT_H
#define GN_RPC_SERVER_OS_LIMIT_H

#include <stddef.h>

/* Returns the soft limit on open files, but at most 1,048,576. Returns 0 if the limit is unknown. */
size_t gn_os_limit_files(void);

#endif
