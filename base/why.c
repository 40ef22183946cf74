/* base/why.c - formats the one-line explanation that accompanies an error code. */
#include "base/why.h"

#include <stdio.h>

enum gn_err gn_why_fail(char why[GN_WHY_MAX], enum gn_err err, const char *action, const char *subject,
                        const char *advice)
{
    (void)snprintf(why, GN_WHY_MAX, "%s %.300s: %s: %s", action, subject, gn_err_text(err), advice);
    return err;
}
