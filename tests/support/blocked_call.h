/* tests/support/blocked_call.h - makes a system call fail, as an old kernel or a sandbox does. */
#ifndef GN_TESTS_SUPPORT_BLOCKED_CALL_H
#define GN_TESTS_SUPPORT_BLOCKED_CALL_H

/* Makes the system call `number` fail with the errno value `error` for the rest of the calling thread's life. A later
 * call can change the error. Returns false if seccomp is unavailable, as under qemu. */
bool gn_blocked_call_add(long number, int error);

#endif
