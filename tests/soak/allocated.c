/* tests/soak/allocated.c - a library for LD_PRELOAD that counts the bytes that a process has allocated and not freed.
 *
 * The counters are shared through the file $GN_ALLOCATED/PID, so reading them does not disturb the process. Counter i
 * is a 64-bit sum of the blocks whose size divided by 16 is i. The last counter also includes all larger blocks.
 * With GN_LEAK=N, the process leaks N bytes an hour.
 */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <malloc.h>
#include <pthread.h>
#include <signal.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

#define COUNTERS 8192U
#define PAGE_SIZE_MAX 65536U
#define LEAKED_BLOCK 104U /* glibc does not round this size up. */

void *real_malloc(size_t size) __asm__("__libc_malloc");
void *real_calloc(size_t count, size_t size) __asm__("__libc_calloc");
void *real_realloc(void *block, size_t size) __asm__("__libc_realloc");
void *real_memalign(size_t alignment, size_t size) __asm__("__libc_memalign");
void real_free(void *block) __asm__("__libc_free");

/* Other libraries allocate before the constructor runs, so the constructor maps the file over this array. */
static alignas(PAGE_SIZE_MAX) _Atomic int64_t counters[COUNTERS];

static void count(size_t size, int sign)
{
    counters[size / 16 < COUNTERS ? size / 16 : COUNTERS - 1] += sign * (int64_t)size;
}

static void *counted(void *block)
{
    count(malloc_usable_size(block), 1);
    return block;
}

void *malloc(size_t size)
{
    return counted(real_malloc(size));
}

void *calloc(size_t nmemb, size_t size)
{
    return counted(real_calloc(nmemb, size));
}

void *aligned_alloc(size_t alignment, size_t size)
{
    return counted(real_memalign(alignment, size));
}

void *memalign(size_t alignment, size_t size)
{
    return aligned_alloc(alignment, size);
}

int posix_memalign(void **memptr, size_t alignment, size_t size)
{
    *memptr = aligned_alloc(alignment, size);
    return *memptr ? 0 : ENOMEM;
}

void *realloc(void *ptr, size_t size)
{
    const size_t old_size = malloc_usable_size(ptr);
    void *block = real_realloc(ptr, size);
    if (block || size == 0)
        count(old_size, -1);
    return counted(block);
}

void free(void *ptr)
{
    count(malloc_usable_size(ptr), -1);
    real_free(ptr);
}

static void *leak(void *bytes_per_hour)
{
    sigset_t all;
    sigfillset(&all);
    pthread_sigmask(SIG_BLOCK, &all, NULL);
    while (counted(real_malloc(LEAKED_BLOCK)))
        usleep((useconds_t)(3600e6 * LEAKED_BLOCK / strtod(bytes_per_hour, NULL)));
    return NULL;
}

__attribute__((constructor)) static void start(void)
{
    const char *folder = getenv("GN_ALLOCATED");
    char *rate = getenv("GN_LEAK");
    char path[PATH_MAX];
    pthread_t thread;
    if (!folder)
        return;
    snprintf(path, sizeof path, "%s/%d", folder, getpid());
    const int fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    if (fd < 0 || write(fd, (void *)counters, sizeof counters) != sizeof counters ||
        mmap((void *)counters, sizeof counters, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_FIXED, fd, 0) == MAP_FAILED) {
        perror(path);
        abort();
    }
    close(fd);
    if (rate && strtod(rate, NULL) > 0 && pthread_create(&thread, NULL, leak, rate) != 0)
        abort();
}
