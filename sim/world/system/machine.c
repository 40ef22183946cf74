/* sim/world/system/machine.c - keeps the machines, and replaces the C library's clocks and getrandom.
 *
 * These functions are defined under their own names instead of being wrapped, so that GnuTLS, libsodium and LMDB call
 * them too. */
#include "sim/world/system/machine.h"

#include <string.h>
#include <sys/random.h>
#include <sys/resource.h>
#include <time.h>

#include "base/check.h"

#define UPTIME GN_SECONDS(1000) /* The value of the monotonic clocks when a run starts. */
/* Runs start in the year 2096. The modification times of real files are then always in a node's past. */
#define EPOCH_S INT64_C(4000000000)
#define WAKE_LATENCY 20U
#define WORK_DELAY_MAX GN_MS(3)
#define SLOW_WORK_DELAY_MAX GN_MS(300) /* One job in SLOW_WORK_ONE_IN waits for a busy disk. */
#define SLOW_WORK_ONE_IN 32U
#define OPEN_FILES_MAX 4096U

static struct machine machines[MACHINES_MAX];
static struct machine *current;
static int64_t epoch_s = EPOCH_S;

void machine_init_all(uint64_t seed)
{
    for (unsigned i = 0; i < MACHINES_MAX; i++) {
        machines[i].index = i;
        gn_rng_init_test(&machines[i].random, seed, 1000U + i);
        gn_rng_init_test(&machines[i].timing, seed, 2000U + i);
    }
}

void machine_set_time_of_day(unsigned seconds)
{
    epoch_s = EPOCH_S - EPOCH_S % 86400 + seconds - gn_time_seconds(UPTIME);
}

void machine_skip_days(unsigned days)
{
    epoch_s += (int64_t)days * 86400;
}

struct machine *machine_at(unsigned index)
{
    GN_CHECK(index < MACHINES_MAX);
    return &machines[index];
}

struct machine *machine_current(void)
{
    return current;
}

struct machine *machine_caller(void)
{
    GN_CHECK(current);
    return current;
}

void machine_enter(struct machine *m)
{
    current = m;
}

void machine_wake(struct machine *m)
{
    if (m->iteration.run && !m->suspended)
        scheduler_add(&m->iteration, scheduler_now() + WAKE_LATENCY);
}

void machine_set_suspended(struct machine *m, bool suspended)
{
    if (m->suspended == suspended)
        return;
    m->suspended = suspended;
    if (suspended) {
        m->suspended_at = scheduler_now();
        scheduler_cancel(&m->iteration);
    } else {
        m->slept += scheduler_now() - m->suspended_at;
        machine_wake(m);
    }
}

gn_time_us machine_stall_time(const struct machine *m)
{
    return m && scheduler_now() < m->disk.stalled_until ? m->disk.owed : 0;
}

gn_time_us machine_monotonic(const struct machine *m)
{
    return UPTIME + scheduler_now() + machine_stall_time(m) - m->slept;
}

static struct timespec timespec_of(gn_time_us us, int64_t offset_s)
{
    return (struct timespec){.tv_sec = (time_t)((int64_t)(us / 1000000U) + offset_s),
                             .tv_nsec = (long)(us % 1000000U) * 1000};
}

struct timespec machine_wall_clock(const struct machine *m)
{
    return timespec_of(UPTIME + scheduler_now() + machine_stall_time(m), epoch_s + (m ? m->wall_offset_s : 0));
}

gn_time_us machine_work_delay(struct machine *m)
{
    const gn_time_us longest = gn_rng_below(&m->timing, SLOW_WORK_ONE_IN) == 0 ? SLOW_WORK_DELAY_MAX : WORK_DELAY_MAX;
    return gn_rng_below(&m->timing, longest + m->disk.queue_max);
}

bool machine_sync(struct machine *m)
{
    if (m)
        m->disk.owed = gn_time_max(m->disk.owed, gn_time_sub(m->disk.stalled_until, scheduler_now()));
    if (m && m->disk.slow_ppm > 0 && gn_rng_below(&m->timing, 1000000) < m->disk.slow_ppm)
        m->disk.owed += m->disk.slow_by;
    return !m || m->disk.fails_in == 0 || --m->disk.fails_in > 0;
}

gn_time_us machine_take_sync_time(struct machine *m)
{
    const gn_time_us owed = m->disk.owed;
    m->disk.owed = 0;
    return owed;
}

const struct gn_addr *machine_addr(const struct machine *m, uint8_t family)
{
    const struct gn_addr *addr = &m->addrs[family == GN_ADDR_V6];
    return addr->family == GN_ADDR_NONE ? NULL : addr;
}

bool machine_is_on_link(const struct machine *m, const struct gn_addr *addr)
{
    const struct gn_addr *own = machine_addr(m, addr->family);
    return own && memcmp(own->ip, addr->ip, addr->family == GN_ADDR_V4 ? 3 : 8) == 0;
}

/* The C library's headers use reserved names for the parameters. */
/* NOLINTBEGIN(readability-inconsistent-declaration-parameter-name) */

int clock_gettime(clockid_t clock, struct timespec *out)
{
    if (clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE)
        *out = machine_wall_clock(current);
    else if (current && clock != CLOCK_BOOTTIME)
        *out = timespec_of(machine_monotonic(current), 0);
    else
        *out = timespec_of(UPTIME + scheduler_now() + machine_stall_time(current), 0);
    return 0;
}

time_t time(time_t *out)
{
    struct timespec now;
    clock_gettime(CLOCK_REALTIME, &now);
    if (out)
        *out = now.tv_sec;
    return now.tv_sec;
}

/* Libraries also request random bytes while they initialize, before any machine exists. */
ssize_t getrandom(void *out, size_t len, unsigned flags)
{
    static uint8_t counter;
    (void)flags;
    if (current)
        gn_rng_bytes(&current->random, out, len);
    for (size_t i = 0; !current && i < len; i++)
        ((uint8_t *)out)[i] = ++counter;
    return (ssize_t)len;
}

/* NOLINTEND(readability-inconsistent-declaration-parameter-name) */

/* A node derives its connection limit from the open-file limit, which must not depend on the real machine. */
WRAP(int, getrlimit, (int resource, struct rlimit *out))
{
    if (!current || resource != RLIMIT_NOFILE)
        return real_getrlimit(resource, out);
    *out = (struct rlimit){.rlim_cur = OPEN_FILES_MAX, .rlim_max = OPEN_FILES_MAX};
    return 0;
}
