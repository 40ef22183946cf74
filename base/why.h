/* base/why.h - formats the one-line explanation that accompanies an error code. */
#ifndef GN_BASE_WHY_H
#define GN_BASE_WHY_H

#include "base/err.h"

/* The size of a buffer for an explanation, including the terminating zero. */
#define GN_WHY_MAX 512U

/* Writes "ACTION SUBJECT: ERROR TEXT. Advice" to `why` and returns `err`. `subject` may be empty and is truncated to
 * 300 bytes. `advice` is a sentence, whose first letter is capitalised, or NULL. */
enum gn_err gn_why_fail(char why[GN_WHY_MAX], enum gn_err err, const char *action, const char *subject,
                        const char *advice);

#endif
