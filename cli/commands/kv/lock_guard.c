/* cli/commands/kv/lock_guard.c - starts the command, reports the state of its job, and obeys signals and deadlines. */
#include "cli/commands/kv/lock_guard.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/check.h"
#include "base/os_clock.h"
#include "cli/commands/kv/lock_tree.h"

#define GUARD_NAME "lock-guard"
#define STAT_ARG_START 48U /* The number of the field arg_start in proc_pid_stat(5). The field arg_end follows. */
/* The guard wakes this often, because poll does not count a suspend, and no signal announces a new session. */
#define CHECK_INTERVAL GN_MS(100)
#define KILL_INTERVAL GN_MS(20)

/* A message to the guard, which has either a signal to forward or new deadlines. */
struct order {
    int signal;
    struct gn_lock_deadlines deadlines;
};

/* A message from the guard. */
struct report {
    struct gn_lock_job_state job;
    unsigned continuations; /* The number of orders with SIGCONT that the guard had obeyed when the job stopped. */
    enum gn_err err;        /* The reason why the command has not started. */
};

struct gn_lock_guard {
    struct gn_os_child *process;
    int socket;
    unsigned continuations; /* The number of orders with SIGCONT that were sent. */
};

/* The state inside the guard's process. */
struct guard_process {
    struct gn_lock_guard_config config;
    int socket, other_end;
    int children; /* A signalfd for SIGCHLD. */
    struct gn_lock_tree tree;
    struct report report;
    bool has_news;
    unsigned continuations;
    bool has_forwarded_termination;
};

/* ---- The guard's name ---- */

/* Returns the size of the arguments that start at `first`, as the kernel knows them, or 0 if that size is unknown. */
static size_t size_of_arguments(const char *first)
{
    char text[1024] = "", *rest = NULL;
    const int fd = open("/proc/self/stat", O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return 0;
    (void)!read(fd, text, sizeof text - 1U);
    (void)close(fd);
    const char *field = strrchr(text, ')'); /* The second field is the name, which may contain spaces. */
    for (unsigned number = 2; field && number < STAT_ARG_START; number++)
        field = strchr(field + 1, ' ');
    if (!field)
        return 0;
    const uintmax_t start = strtoumax(field, &rest, 10), end = strtoumax(rest, NULL, 10);
    return start == (uintptr_t)first && end > start ? (size_t)(end - start) : 0;
}

/* A user who kills this program or the command by name, as with pkill, must not kill the guard too. */
static void rename_guard(void)
{
    char *title = program_invocation_name;
    const size_t size = size_of_arguments(title);
    memset(title, 0, size);
    (void)snprintf(title, size, "%s", GUARD_NAME);
    (void)prctl(PR_SET_NAME, GUARD_NAME);
}

/* ---- Following the job ---- */

static bool asks_to_end(int number)
{
    return number == SIGHUP || number == SIGINT || number == SIGQUIT || number == SIGTERM;
}

/* A running command decides what its children in other groups receive. Afterwards, only the guard is left. */
static void forward_signal(struct guard_process *p, int number)
{
    struct gn_lock_job_state *job = &p->report.job;
    GN_CHECK(job->group > 1);
    p->continuations += number == SIGCONT;
    p->has_forwarded_termination |= number == SIGTERM;
    if (!job->has_ended) {
        (void)kill(-job->group, number);
    } else if (!asks_to_end(number)) {
        gn_lock_tree_signal(&p->tree, number);
    } else if (!job->is_gone) {
        /* A shell makes its background processes ignore SIGINT and SIGQUIT. */
        gn_lock_tree_signal(&p->tree, number == SIGHUP ? SIGHUP : SIGTERM);
        gn_lock_tree_signal(&p->tree, SIGCONT);
        job->exit = (struct gn_os_child_exit){.code = 128 + number, .signal = number};
    }
}

static void on_command_ended(struct guard_process *p, const siginfo_t *child)
{
    const int number = child->si_code == CLD_EXITED ? 0 : child->si_status;
    p->report.job.exit = (struct gn_os_child_exit){.code = number ? 128 + number : child->si_status, .signal = number};
    p->report.job.has_ended = p->has_news = true;
    /* The request to end has reached only the command's group, and a shell does not pass it on to `timeout`. */
    if (p->has_forwarded_termination || asks_to_end(number)) {
        gn_lock_tree_signal_other_groups(&p->tree, SIGTERM);
        gn_lock_tree_signal_other_groups(&p->tree, SIGCONT);
    }
}

/* After the command's end, the orphans stand for the job. Only the command's group can get the terminal. */
static bool has_stopped_job(const struct gn_lock_job_state *job, const siginfo_t *child)
{
    if (!job->has_ended)
        return child->si_pid == job->group;
    return child->si_status == SIGTSTP ? getsid(child->si_pid) == getsid(0) : getpgid(child->si_pid) == job->group;
}

static void reap_children(struct guard_process *p)
{
    struct gn_lock_job_state *job = &p->report.job;
    struct signalfd_siginfo unused;
    (void)!read(p->children, &unused, sizeof unused);
    for (siginfo_t child = {0}; waitid(P_ALL, 0, &child, WEXITED | WSTOPPED | WNOHANG) == 0 && child.si_pid != 0;) {
        const bool is_stopped = child.si_code == CLD_STOPPED;
        if (is_stopped && has_stopped_job(job, &child)) {
            job->stop_signal = child.si_status;
            p->report.continuations = p->continuations;
            p->has_news = true;
        } else if (!is_stopped && !job->has_ended && child.si_pid == job->group) {
            on_command_ended(p, &child);
        }
    }
    if (job->has_ended && !job->is_gone && gn_lock_tree_is_empty(&p->tree))
        job->is_gone = p->has_news = true;
}

/* ---- The guard's loop ---- */

/* Returns the size of a message, 0 if none is waiting, or -1 if the other process has ended. */
static ssize_t receive_message(int socket, void *out, size_t size)
{
    const ssize_t len = recv(socket, out, size, MSG_DONTWAIT);
    if (len < 0 && (errno == EAGAIN || errno == EINTR))
        return 0;
    return len == (ssize_t)size ? len : -1;
}

/* Returns false if `kv lock` has died. */
static bool obey_orders(struct guard_process *p)
{
    struct order order;
    ssize_t len = 0;
    while ((len = receive_message(p->socket, &order, sizeof order)) > 0) {
        if (order.signal)
            forward_signal(p, order.signal);
        else
            p->config.deadlines = order.deadlines;
    }
    return len == 0;
}

/* A stopped `kv lock` must not block the guard, so a report that does not fit is sent later. */
static void send_news(struct guard_process *p)
{
    if (p->has_news && send(p->socket, &p->report, sizeof p->report, MSG_DONTWAIT | MSG_NOSIGNAL) > 0) {
        p->has_news = false;
        p->report.job.stop_signal = 0;
    }
}

/* Returns true when `*due`, which an order may change, has passed. Returns false if `kv lock` has died. */
static bool serve_until(struct guard_process *p, const gn_time_us *due)
{
    for (;;) {
        /* The clock is read first, so that no deadline is missed which was sent in time. */
        const gn_time_us now = gn_os_clock_boot();
        if (!obey_orders(p))
            return false;
        reap_children(p);
        send_news(p);
        if (now >= *due)
            return true;
        struct pollfd inputs[] = {{.fd = p->socket, .events = POLLIN}, {.fd = p->children, .events = POLLIN}};
        (void)poll(inputs, GN_ARRAY_LEN(inputs), (int)((gn_time_min(*due - now, CHECK_INTERVAL) + 999U) / 1000U));
    }
}

static bool has_job(const struct guard_process *p)
{
    return p->report.job.group != 0 && !p->report.job.is_gone;
}

static void terminate_job(struct guard_process *p)
{
    gn_lock_tree_retain(&p->tree);
    gn_lock_tree_signal(&p->tree, SIGTERM);
    /* A stopped job may clean up only while it has the lock. */
    if (gn_os_clock_boot() < p->config.deadlines.kill_at)
        gn_lock_tree_signal(&p->tree, SIGCONT);
}

static void kill_job(struct guard_process *p)
{
    const gn_time_us until = gn_os_clock_boot() + GN_LOCK_GUARD_KILL_TIME;
    while (has_job(p) && gn_os_clock_boot() < until) {
        gn_lock_tree_signal(&p->tree, SIGKILL);
        (void)poll(&(struct pollfd){.fd = p->children, .events = POLLIN}, 1, (int)(KILL_INTERVAL / 1000U));
        reap_children(p);
    }
}

static enum gn_err start_command(struct guard_process *p)
{
    struct gn_os_child *command = NULL;
    sigset_t child;
    (void)sigemptyset(&child);
    (void)sigaddset(&child, SIGCHLD);
    p->children = signalfd(-1, &child, SFD_CLOEXEC | SFD_NONBLOCK);
    if (p->children < 0)
        return gn_err_from_errno(errno);
    (void)prctl(PR_SET_CHILD_SUBREAPER, 1);
    const enum gn_err err =
        gn_os_child_start(&command, &(struct gn_os_child_config){.run = p->config.command, .data = p->config.data});
    if (err)
        return err;
    p->tree.group = p->report.job.group = gn_os_child_pid(command);
    gn_os_child_detach(command); /* reap_children waits for all children alike. */
    return setpgid(p->tree.group, 0) == 0 ? GN_OK : gn_err_from_errno(errno);
}

static int run_guard(void *data)
{
    struct guard_process *p = data;
    sigset_t all;
    (void)sigfillset(&all);
    (void)sigprocmask(SIG_SETMASK, &all, NULL);
    (void)setpgid(0, 0);
    (void)close(p->other_end);
    if (p->config.command) /* The new name overwrites the command's arguments, so the command starts first. */
        p->report.err = start_command(p);
    rename_guard();
    p->has_news = true;

    if (serve_until(p, &p->config.deadlines.terminate_at)) {
        if (has_job(p))
            terminate_job(p);
        (void)kill(p->config.renewer, SIGKILL);
        (void)serve_until(p, &p->config.deadlines.kill_at);
    } else if (has_job(p)) {
        gn_lock_tree_retain(&p->tree);
    }
    kill_job(p);
    (void)serve_until(p, &(gn_time_us){GN_TIME_NEVER});
    return EXIT_SUCCESS;
}

/* ---- Inside `kv lock` ---- */

/* Until the guard has sent its first report, a signal for `kv lock` could end the guard too. */
static enum gn_err await_guard(const struct gn_lock_guard *g, struct gn_lock_job_state *state, gn_time_us deadline)
{
    struct report report;
    ssize_t len = 0;
    while ((len = receive_message(g->socket, &report, sizeof report)) == 0) {
        const gn_time_us left = gn_time_sub(deadline, gn_os_clock_boot());
        if (left == 0)
            return GN_E_TIMEOUT;
        (void)!gn_os_child_wait(NULL, 0, g->socket, gn_os_clock_now() + gn_time_min(left, CHECK_INTERVAL));
    }
    if (len < 0)
        return GN_E_CLOSED;
    *state = report.job;
    return report.err;
}

enum gn_err gn_lock_guard_start(struct gn_lock_guard **out, struct gn_lock_job_state *state,
                                struct gn_lock_guard_config config)
{
    int ends[2];
    GN_CHECK(config.renewer > 1); /* kill gives smaller numbers a far wider meaning. */
    struct gn_lock_guard *g = *out = malloc(sizeof *g);
    if (!g)
        return GN_E_NO_MEMORY;
    *g = (struct gn_lock_guard){.socket = -1};
    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) != 0)
        return gn_err_from_errno(errno);
    g->socket = ends[0];
    struct guard_process process = {.config = config, .socket = ends[1], .other_end = ends[0], .children = -1};
    const enum gn_err err = gn_os_child_start(
        &g->process, &(struct gn_os_child_config){.run = run_guard, .data = &process, .outlives_parent = true});
    (void)close(ends[1]);
    return err ? err : await_guard(g, state, config.deadlines.terminate_at);
}

void gn_lock_guard_free(struct gn_lock_guard *g)
{
    if (!g)
        return;
    gn_os_child_free(g->process);
    if (g->socket >= 0)
        (void)close(g->socket);
    free(g);
}

static bool send_order(const struct gn_lock_guard *g, struct order order)
{
    return send(g->socket, &order, sizeof order, MSG_NOSIGNAL) > 0;
}

enum gn_err gn_lock_guard_move(struct gn_lock_guard *g, struct gn_lock_deadlines deadlines)
{
    return send_order(g, (struct order){.deadlines = deadlines}) ? GN_OK : GN_E_CLOSED;
}

void gn_lock_guard_forward(struct gn_lock_guard *g, int number)
{
    GN_CHECK(number > 0);
    g->continuations += number == SIGCONT;
    (void)send_order(g, (struct order){.signal = number}); /* The next read reports a guard that has ended. */
}

int gn_lock_guard_fd(const struct gn_lock_guard *g)
{
    return g->socket;
}

enum gn_err gn_lock_guard_read(struct gn_lock_guard *g, struct gn_lock_job_state *state)
{
    struct report report;
    ssize_t len = 0;
    int stop_signal = 0;
    while ((len = receive_message(g->socket, &report, sizeof report)) > 0) {
        *state = report.job;
        /* A later SIGCONT has ended an earlier stop. */
        if (report.job.stop_signal && report.continuations == g->continuations)
            stop_signal = report.job.stop_signal;
    }
    state->stop_signal = state->is_gone ? 0 : stop_signal;
    if (len == 0)
        return GN_OK;
    gn_os_child_free(g->process); /* A dying process closes its descriptors before it gives up its children. */
    g->process = NULL;
    return GN_E_CLOSED;
}
