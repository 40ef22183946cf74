/* base/os_umask.c - reads the umask from /proc, because umask(2) would change it for all threads. */
#include "base/os_umask.h"

#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/os_io.h"

uint32_t gn_os_umask_read(void)
{
    static const char label[] = "\nUmask:";
    char text[512] = "";
    size_t len = 0;
    const int fd = open("/proc/self/status", O_RDONLY | O_CLOEXEC);
    if (fd >= 0) {
        (void)!gn_os_io_read(fd, text, sizeof text - 1U, &len);
        (void)close(fd);
    }
    const char *line = strstr(text, label);
    return line ? (uint32_t)strtoul(line + strlen(label), NULL, 8) : 022U;
}
