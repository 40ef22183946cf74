/* tests/world/users/users.c - describes an unfulfilled promise. */
#include "tests/world/users/users.h"

#include <stdarg.h>

bool unfulfilled(struct problem *out, const char *invariant, const char *format, ...)
{
    va_list args;
    out->invariant = invariant;
    va_start(args, format);
    vsnprintf(out->detail, sizeof out->detail, format, args);
    va_end(args);
    return false;
}
