/* base/why.c - formats the one-line explanation that accompanies an error code. */
#include "base/why.h"

#include <stdio.h>

enum gn_err gn_why_fail(char why[GN_WHY_MAX], enum gn_err err, const char *action, const char *subject,
                        const char *advice)
{
    const int len = snprintf(why, GN_WHY_MAX, "%s%s%.300s: %s", action, *subject ? " " : "", subject, gn_err_text(err));
    if (advice && *advice && len > 0 && (unsigned)len < GN_WHY_MAX) {
        const int capital = *advice >= 'a' && *advice <= 'z' ? *advice - 'a' + 'A' : *advice;
        (void)snprintf(why + len, GN_WHY_MAX - (unsigned)len, ". %c%s", capital, advice + 1);
    }
    return err;
}
