/* sim/world/system/machine.h - the virtual machines, each with its clocks, random numbers and network interface. */
#ifndef GN_SIM_WORLD_SYSTEM_MACHINE_H
#define GN_SIM_WORLD_SYSTEM_MACHINE_H

#include <time.h>

#include "base/addr.h"
#include "base/rng.h"
#include "sim/world/system/scheduler.h"

#ifndef MACHINES_MAX /* The build raises this limit for ghostnet-world. */
#define MACHINES_MAX 50U
#endif
#define MACHINE_INTERFACE 2U /* The index of eth0. */

/* Declares the original of a function that the linker's --wrap option replaces. */
#define REAL(type, name, parameters) type real_##name parameters __asm__("__real_" #name)
/* Declares a replacement that the linker's --wrap option substitutes for `name`, and the original function. */
#define WRAP(type, name, parameters) \
    REAL(type, name, parameters); \
    type wrap_##name parameters __asm__("__wrap_" #name); \
    type wrap_##name parameters

/* The plan or the scenario sets the first five fields directly. */
struct machine_disk {
    uint32_t slow_ppm; /* The share of the syncs that take `slow_by`. */
    gn_time_us slow_by;
    gn_time_us queue_max;     /* Each job also waits up to this long before it starts, so its writes stay unsynced. */
    gn_time_us stalled_until; /* No sync ends before this time. */
    unsigned fails_in;        /* If this is not 0, the sync that decrements it to 0 fails. */
    gn_time_us owed;          /* The duration of the syncs of the running job, thread or loop iteration. */
    unsigned loop_stalls;     /* The number of loop iterations that have waited for a slow sync. */
};

struct machine {
    unsigned index;
    /* The IPv4 and IPv6 addresses of eth0. The family is GN_ADDR_NONE if the address is missing. The network module
     * assigns them. */
    struct gn_addr addrs[2];
    struct event iteration; /* The next iteration of the machine's event loop. The loop module sets `run`. */
    struct gn_rng random;   /* The source of getrandom. */
    struct gn_rng timing;   /* The source of the delays of the thread pool and the resolver. */
    int64_t wall_offset_s;  /* The error of the wall clock. */
    gn_time_us slept, suspended_at;
    gn_time_us paused_until; /* The node runs no code before this time, but its clocks run and its packets queue. */
    struct machine_disk disk;
    bool suspended;
};

void machine_init_all(uint64_t seed);
/* Sets the time of day (UTC) at which the run starts. */
void machine_set_time_of_day(unsigned seconds);
void machine_skip_days(unsigned days); /* Advances all wall clocks. No node may be running. */
struct machine *machine_at(unsigned index) __attribute__((returns_nonnull));
/* Returns the machine whose code is running, or NULL while the world's own code is running. */
struct machine *machine_current(void);
/* Like machine_current, for system calls that only a node may make. */
struct machine *machine_caller(void) __attribute__((returns_nonnull));
/* Attributes the following system calls to `m`, which may be NULL. */
void machine_enter(struct machine *m);
/* Schedules an iteration of the machine's event loop, if it has one. */
void machine_wake(struct machine *m);
/* A suspended machine runs no code and receives no packets, and its monotonic clock stands still. */
void machine_set_suspended(struct machine *m, bool suspended);
/* Returns the time that the running code has spent in a stalled sync. The machine's clocks include that time. */
gn_time_us machine_stall_time(const struct machine *m);
gn_time_us machine_monotonic(const struct machine *m);
struct timespec machine_wall_clock(const struct machine *m);
/* Returns a random time for which a job or a thread waits before it runs. */
gn_time_us machine_work_delay(struct machine *m);
/* Charges one sync to the running code. Returns false if the sync fails. `m` may be NULL. */
bool machine_sync(struct machine *m);
/* Returns and clears disk.owed. Code runs without interruption, so its caller applies that delay afterwards. */
gn_time_us machine_take_sync_time(struct machine *m);
/* Returns the machine's address of the family, or NULL if it has none. */
const struct gn_addr *machine_addr(const struct machine *m, uint8_t family);
bool machine_is_on_link(const struct machine *m, const struct gn_addr *addr);

#endif
