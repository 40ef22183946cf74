/* base/err.h - the public error codes, and the conversion from errno. */
#ifndef GN_BASE_ERR_H
#define GN_BASE_ERR_H

#include <ghostnet/errors.h>

/* Returns the error code that corresponds to `errno_value`, or GN_E_SYSTEM if no specific code matches. */
enum gn_err gn_err_from_errno(int errno_value);

#endif
