/* node/daemon/slow_start.h - asks the service manager for more time while a node's start makes progress.
 *
 * A node checks its databases before its event loop runs, and may repair them. With a full store on a slow disk, that
 * takes longer than systemd allows for a start, or than the watchdog allows during a restart inside the process.
 * A second thread therefore sends EXTEND_TIMEOUT_USEC after each second in which the main thread has read or written.
 * That message extends both limits. A start that hangs causes no I/O, so the service manager still ends that start.
 */
#ifndef GN_NODE_DAEMON_SLOW_START_H
#define GN_NODE_DAEMON_SLOW_START_H

struct gn_slow_start;

/* Starts to watch the calling thread, which runs the start. Returns NULL if there is no service manager, if
 * the system has no I/O counters in /proc, or if resources are lacking. The usual time limits then apply. */
struct gn_slow_start *gn_slow_start_watch(void);
/* Stops watching, and frees `s`, which may be NULL. */
void gn_slow_start_end(struct gn_slow_start *s);

#endif
