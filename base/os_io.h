/* base/os_io.h - reads and writes that continue after EINTR and after a short transfer.
 *
 * All functions block. After a failure, errno is set, the result is errno converted with gn_err_from_errno, and a part
 * of the data may have been transferred. The functions with an `offset` do not move the position of the file.
 */
#ifndef GN_BASE_OS_IO_H
#define GN_BASE_OS_IO_H

#include <stddef.h>
#include <stdint.h>

#include "base/err.h"

/* These functions read `cap` bytes, or fewer if the file ends, and store the number of bytes in `*len`. */
GN_MUST_CHECK enum gn_err gn_os_io_read(int fd, void *out, size_t cap, size_t *len);
GN_MUST_CHECK enum gn_err gn_os_io_read_at(int fd, void *out, size_t cap, size_t *len, uint64_t offset);
/* These functions write all `len` bytes. */
GN_MUST_CHECK enum gn_err gn_os_io_write(int fd, const void *data, size_t len);
GN_MUST_CHECK enum gn_err gn_os_io_write_at(int fd, const void *data, size_t len, uint64_t offset);

/* Opens a placeholder for each closed standard stream, on which reads or writes still fail. Otherwise a socket could
 * get that descriptor number and receive the program's output, and libuv aborts when it closes such a number. */
void gn_os_io_reserve_standard_streams(void);

#endif
