/* base/unfilled.h - stops hardened builds from zero-filling a large local variable of which only a part is used. */
#ifndef GN_BASE_UNFILLED_H
#define GN_BASE_UNFILLED_H

#if defined __has_attribute
#if __has_attribute(uninitialized)
#define GN_UNFILLED __attribute__((uninitialized))
#endif
#endif
#ifndef GN_UNFILLED
#define GN_UNFILLED
#endif

#endif
