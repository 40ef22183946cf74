/* include/ghostnet/errors.h - the error codes of the library, each with a number, a class and a description.
 *
 * Functions return GN_OK on success and a GN_E_* code on failure. The functions in this header are thread-safe. The
 * class of an error says how to handle it:
 *   CALLER  The request cannot be carried out. Report the error.
 *   PEER    A peer sent invalid data. Drop the packet and lower the peer's score.
 *   RETRY   The operation may succeed later. Back off and try again.
 *   FATAL   The component cannot continue. Stop it, and keep its data on disk.
 */
#ifndef GN_GHOSTNET_ERRORS_H
#define GN_GHOSTNET_ERRORS_H

#ifdef __cplusplus
extern "C" {
#endif

#define GN_ERR_TABLE(X) \
    X(OK, 0, NONE, "success") \
    X(INVALID, 1, CALLER, "invalid argument") \
    X(LIMIT, 2, CALLER, "a limit was exceeded") \
    X(NOT_FOUND, 3, CALLER, "not found") \
    X(EXISTS, 4, CALLER, "already exists") \
    X(TIMEOUT, 5, RETRY, "timed out") \
    X(REFUSED, 6, CALLER, "refused") \
    X(FULL, 7, RETRY, "a queue or table is full") \
    X(AGAIN, 8, RETRY, "operation would block") \
    X(CANCELLED, 9, CALLER, "cancelled") \
    X(MALFORMED, 10, PEER, "malformed message") \
    X(AUTH, 11, PEER, "authentication failed") \
    X(STALE, 12, PEER, "a newer version exists") \
    X(CONFLICT, 13, CALLER, "the version does not match") \
    X(VERSION, 14, PEER, "unknown protocol version") \
    X(CLOSED, 15, RETRY, "closed") \
    X(UNREACHABLE, 16, RETRY, "unreachable") \
    X(EXPIRED, 17, PEER, "expired") \
    X(QUOTA, 18, CALLER, "quota exceeded") \
    X(CHANGED, 19, CALLER, "the data changed during the operation") \
    X(NO_MEMORY, 20, FATAL, "out of memory") \
    X(NO_SPACE, 21, FATAL, "no space left on the disk") \
    X(IO, 22, FATAL, "input/output error") \
    X(CORRUPT, 23, FATAL, "corrupt data") \
    X(LOCKED, 24, CALLER, "in use by another process") \
    X(PERMISSION, 25, CALLER, "permission denied") \
    X(DESCRIPTORS, 26, RETRY, "out of file descriptors") \
    X(UNSUPPORTED, 27, CALLER, "not supported") \
    X(CRYPTO, 28, FATAL, "a cryptographic library failed") \
    X(SYSTEM, 29, FATAL, "system call failed") \
    X(IN_USE, 30, CALLER, "address already in use")

#ifndef GN_ERR_ATTRIBUTE
/* An attribute of enum gn_err, which is empty by default. A C23 program can define this macro as `[[nodiscard]]`, so
 * that the compiler warns about every ignored error code. */
#define GN_ERR_ATTRIBUTE
#endif

enum GN_ERR_ATTRIBUTE gn_err {
#define X(name, number, class, text) GN_E_##name = (number),
    GN_ERR_TABLE(X)
#undef X
        GN_OK = GN_E_OK
};

enum gn_err_class {
    GN_ERR_CLASS_NONE,
    GN_ERR_CLASS_CALLER,
    GN_ERR_CLASS_PEER,
    GN_ERR_CLASS_RETRY,
    GN_ERR_CLASS_FATAL,
};

/* Makes the compiler warn if the caller ignores the function's result. */
#define GN_MUST_CHECK __attribute__((warn_unused_result))
/* Marks a function of the supported API. The shared library exports every function that has this mark. */
#define GN_EXPORT __attribute__((visibility("default")))

/* Returns the name of `e` without its prefix, such as "TIMEOUT", as a static string. An unknown code gives
 * "UNKNOWN". */
GN_EXPORT const char *gn_err_name(enum gn_err e);
/* Returns a lower-case description of `e`, such as "timed out", as a static string. Never returns NULL. */
GN_EXPORT const char *gn_err_text(enum gn_err e);
/* Returns the class of `e`. GN_OK has GN_ERR_CLASS_NONE, and an unknown code has GN_ERR_CLASS_FATAL. */
GN_EXPORT enum gn_err_class gn_err_class(enum gn_err e);

#ifdef __cplusplus
}
#endif

#endif
