/* base/os_malloc.h - malloc.h, with tuning calls that do nothing if the C library is not glibc. */
#ifndef GN_BASE_OS_MALLOC_H
#define GN_BASE_OS_MALLOC_H

#include <malloc.h>

#ifndef __GLIBC__
/* NOLINTBEGIN(readability-identifier-naming): the macros have the names of the calls that they replace. */
#define mallopt(option, value) 0
#define malloc_trim(pad) 0
/* NOLINTEND(readability-identifier-naming) */
#endif

#endif
