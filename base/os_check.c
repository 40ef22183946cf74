/* base/os_check.c - reports a failed GN_CHECK and aborts the program. */
#include "base/check.h"

#include <stdio.h>
#include <stdlib.h>

[[noreturn]] void gn_check_failed(const char *file, int line, const char *expression)
{
    fprintf(stderr, "ghostnet: %s:%d: check failed: %s\n", file, line, expression);
    abort();
}
