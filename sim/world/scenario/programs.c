/* sim/world/scenario/programs.c - starts and ends the programs' processes, and gives them their turns. */
#include "sim/world/scenario/programs.h"

#include <errno.h>
#include <jansson.h>
#include <limits.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/personality.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/check.h"
#include "base/map.h"
#include "base/os_child.h"
#include "base/os_remove.h"
#include "sim/world/nodes.h"
#include "sim/world/scenario/bridges.h"
#include "sim/world/scenario/results.h"
#include "sim/world/scenario/watchdog.h"
#include "sim/world/system/volume.h"

#define FINISHER MACHINES_MAX /* The number of the process that runs the final checks. */
#define LAUNCHERS 2U /* Each has its own seed for the hashes of strings, which a forked process cannot change. */
#define READY_POLL GN_MS(100)
#define STOP_TIMEOUT GN_SECONDS(5)
#define UNFINISHED_MIN GN_SECONDS(10) /* A younger operation is not counted if its program or the run ends. */
#define MESSAGE_MAX 16384U
#define INPUT_MAX 2048U /* A longer line for the debugger is sent in parts. */

struct operation {
    char name[GN_PLAN_NAME_MAX];
    gn_time_us began;
};

struct program {
    struct gn_map operations; /* The operations in progress, by their ids. */
    struct bridges bridges;
    int fd; /* The socket for the turns, or 0 while there is no process. */
    pid_t pid, previous_pid;
    unsigned starts;
    gn_time_us kill_at; /* 0 unless the program has been asked to end. */
};

static struct {
    const struct gn_plan_head *head;
    program_fault_fn on_fault;
    int launchers[LAUNCHERS]; /* The sockets of the processes that fork the programs, or 0 without a program. */
    struct program list[MACHINES_MAX + 1];
} programs;

/* ---- Operations ---- */

static unsigned node_of(const struct program *p)
{
    return p == &programs.list[FINISHER] ? SEED_NODE : (unsigned)(p - programs.list);
}

static void begin_operation(struct program *p, json_int_t id, const char *name)
{
    struct operation o = {.began = scheduler_now()};
    snprintf(o.name, sizeof o.name, "%s", name);
    GN_CHECK(gn_map_set(&p->operations, &id, &o) == GN_OK);
}

static void end_operation(struct program *p, json_int_t id, const char *result)
{
    const struct operation *o = gn_map_get(&p->operations, &id);
    if (o)
        results_add_operation(node_of(p), o->name, scheduler_now() - o->began, result);
    gn_map_remove(&p->operations, &id);
}

static void abandon_operations(struct program *p)
{
    void *value = NULL;
    for (uint32_t cursor = 0; gn_map_next(&p->operations, &cursor, NULL, &value);) {
        const struct operation *o = value;
        if (scheduler_now() - o->began >= UNFINISHED_MIN)
            results_add_operation(node_of(p), o->name, scheduler_now() - o->began, "unfinished");
    }
    gn_map_fini(&p->operations);
}

/* ---- Messages ---- */

/* Takes `message`. Passes the descriptor `attached` along, unless it is negative. The next read detects a failure. */
static void send_message(int fd, json_t *message, int attached)
{
    char text[MESSAGE_MAX];
    alignas(struct cmsghdr) char control[CMSG_SPACE(sizeof attached)] = "";
    struct iovec body = {.iov_base = text, .iov_len = json_dumpb(message, text, sizeof text, JSON_COMPACT)};
    const struct cmsghdr rights = {
        .cmsg_len = CMSG_LEN(sizeof attached), .cmsg_level = SOL_SOCKET, .cmsg_type = SCM_RIGHTS};
    GN_CHECK(body.iov_len > 0 && body.iov_len <= sizeof text);
    memcpy(control, &rights, sizeof rights);
    memcpy(control + CMSG_LEN(0), &attached, sizeof attached);
    sendmsg(fd,
            &(struct msghdr){.msg_iov = &body,
                             .msg_iovlen = 1,
                             .msg_control = control,
                             .msg_controllen = attached < 0 ? 0 : sizeof control},
            MSG_NOSIGNAL);
    json_decref(message);
}

/* This process reads for the debugger, because the programs' process group cannot read from the terminal. */
static void send_input(const struct program *p)
{
    char line[INPUT_MAX];
    results_add_event(GN_WHOLE_DEBUGGER, node_of(p), "", "");
    const char *text = fgets(line, sizeof line, stdin) ? line : "continue\n";
    clearerr(stdin);
    send(p->fd, text, *text ? strlen(text) : 1, MSG_NOSIGNAL);
}

static void request_fault(enum program_fault fault, const char *machine, json_int_t duration)
{
    const unsigned long node = strtoul(machine, NULL, 10);
    if (node < programs.head->nodes)
        programs.on_fault(fault, (unsigned)node, (gn_time_us)duration);
}

/* Handles the messages that do not enter the trace hash, so that a user can add them to a replay. Returns false for
 * any other message. */
static bool observe(struct program *p, const char *verb, const char *name, json_int_t number, const char *text)
{
    const unsigned node = p == &programs.list[FINISHER] ? GN_WHOLE_NO_NODE : node_of(p);
    if (strcmp(verb, "start") == 0)
        p->pid = (pid_t)number;
    else if (strcmp(verb, "fail") == 0)
        world_fail(name, "%s", text);
    else if (strcmp(verb, "input") == 0)
        send_input(p);
    else if (strcmp(verb, "print") == 0)
        results_add_event(GN_WHOLE_OUTPUT, node, "", text);
    else if (strcmp(verb, "read") == 0)
        results_add_event(GN_WHOLE_READ, node, "", text);
    else if (strcmp(verb, "counter") == 0)
        results_add_event(GN_WHOLE_COUNTER, (unsigned)number, name, text);
    else if (strcmp(verb, "gauge") == 0)
        results_add_event(GN_WHOLE_GAUGE, (unsigned)number, name, text);
    else
        return false;
    return true;
}

static void apply(struct program *p, const char *verb, const char *name, json_int_t number, const char *text)
{
    world_hash(&number, sizeof number);
    if (strcmp(verb, "record") == 0)
        results_add_operation(node_of(p), name, (gn_time_us)number, text);
    else if (strcmp(verb, "begin") == 0)
        begin_operation(p, number, name);
    else if (strcmp(verb, "end") == 0)
        end_operation(p, number, text);
    else if (strcmp(verb, "check") == 0)
        results_add_check(name, number != 0, text);
    else if (strcmp(verb, "warn") == 0)
        results_add_warning(node_of(p), text);
    else if (strcmp(verb, "crash") == 0)
        request_fault(PROGRAM_CRASH, text, number);
    else if (strcmp(verb, "shut_down") == 0)
        request_fault(PROGRAM_SHUT_DOWN, text, number);
    else if (strcmp(verb, "isolate") == 0)
        request_fault(PROGRAM_ISOLATE, text, number);
    else if (strcmp(verb, "pause") == 0)
        request_fault(PROGRAM_PAUSE, text, number);
    else if (strcmp(verb, "stall_disk") == 0)
        request_fault(PROGRAM_STALL_DISK, text, number);
}

/* Handles the messages of a process until it waits or exits. Returns the duration of its wait, or -1 after an exit. */
static int64_t serve_turn(struct program *p, unsigned node)
{
    for (bool is_debugged = false;;) {
        char bytes[MESSAGE_MAX];
        const char *verb = "", *name = "", *text = "";
        json_int_t number = 0;
        if (p->pid > 0 && !is_debugged && !watchdog_await(p->fd, p->pid))
            world_fail("program.blocked", "machine %u: the program has not yielded for %d seconds", node,
                       WATCHDOG_SECONDS);
        const ssize_t len = recv(p->fd, bytes, sizeof bytes, 0);
        json_t *message = len > 0 ? json_loadb(bytes, (size_t)len, 0, NULL) : NULL;
        if (!message && p->pid == 0)
            world_fail(GN_WHOLE_SETUP, "cannot start the workload, which requires python3, version 3.10 or later");
        if (json_unpack(message, "[ssIs]", &verb, &name, &number, &text) != 0)
            world_fail("program.died", "machine %u: the program's process has died", node);
        const bool has_ended = strcmp(verb, "wait") == 0;
        is_debugged |= strcmp(verb, "input") == 0;
        if (!observe(p, verb, name, number, text))
            apply(p, verb, name, number, text);
        json_decref(message);
        if (has_ended)
            return number;
    }
}

/* ---- Processes ---- */

static void open_pair(int ends[2])
{
    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) != 0)
        world_fail(GN_WHOLE_SETUP, "cannot start a program: %s", strerror(errno));
}

/* The previous process of a machine may still hold locks on the machine's files. Its launcher has not reaped it yet, so
 * its id cannot have been reused. */
static void await_previous_exit(const struct program *p)
{
    struct pollfd process = {.fd = (int)syscall(SYS_pidfd_open, p->previous_pid, 0), .events = POLLIN};
    if (process.fd >= 0) {
        poll(&process, 1, -1);
        close(process.fd);
    }
}

static void launch(struct program *p, unsigned number)
{
    const struct gn_plan_head *h = programs.head;
    json_t *machines = json_array(), *groups = json_array(), *stopped = json_array();
    int ends[2];
    p->starts++;
    for (unsigned i = 0; i < h->nodes; i++)
        if (i == number || (number == FINISHER && programs.list[i].starts > 0))
            json_array_append_new(machines, json_pack("[ii]", i, programs.list[i].starts));
    for (unsigned i = 0; number == FINISHER && i < h->nodes; i++)
        if (!nodes_is_running(i))
            json_array_append_new(stopped, json_integer(i));
    for (unsigned i = 0; i < h->population.len; i++)
        json_array_append_new(groups, json_pack("[is]", h->population.first[i], h->population.names[i]));
    await_previous_exit(p);
    open_pair(ends);
    send_message(programs.launchers[(number + p->starts) % LAUNCHERS],
                 json_pack("{sosososbsisIsIsI}", "machines", machines, "stopped", stopped, "groups", groups, "finish",
                           number == FINISHER, "count", h->nodes, "seed", (json_int_t)h->seed, "begin",
                           (json_int_t)h->begin, "end", (json_int_t)h->work_end),
                 ends[1]);
    close(ends[1]);
    p->fd = ends[0];
}

static int64_t give_turn(struct program *p, const char *order)
{
    const struct machine *m = machine_at(node_of(p));
    const struct timespec wall = machine_wall_clock(m);
    volume_catch_up(false);
    send_message(p->fd,
                 json_pack("[IIIs]", (json_int_t)scheduler_now(), (json_int_t)machine_monotonic(m),
                           (json_int_t)wall.tv_sec * 1000000 + wall.tv_nsec / 1000, order),
                 -1);
    const int64_t wait = serve_turn(p, m->index);
    volume_catch_up(true);
    if (wait < 0) {
        close(p->fd);
        p->previous_pid = p->pid;
        p->fd = p->pid = 0;
    }
    return wait;
}

void programs_kill(unsigned node)
{
    struct program *p = &programs.list[node];
    if (p->fd > 0 && p->kill_at > 0)
        results_add_warning(node, "a program was killed during its cleanup, because its machine has crashed");
    abandon_operations(p);
    bridges_close(&p->bridges);
    if (p->fd > 0)
        give_turn(p, "crash");
    p->kill_at = 0;
}

static void on_turn(struct event *e)
{
    struct program *p = GN_CONTAINER_OF(e, struct program, bridges.turn);
    const unsigned number = (unsigned)(p - programs.list), node = node_of(p);
    const bool is_stopping = p->kill_at > 0;
    if (p->fd == 0 && !nodes_is_ready(node) && (number != FINISHER || nodes_is_running(node))) {
        scheduler_add(e, scheduler_now() + READY_POLL);
        return;
    }
    if (machine_at(node)->suspended)
        return;
    if (p->fd == 0)
        launch(p, number);
    bridges_deliver(&p->bridges);
    const int64_t wait = give_turn(p, is_stopping ? "stop" : "run");
    for (unsigned i = node; i < (number == FINISHER ? programs.head->nodes : node + 1); i++)
        bridges_accept(&p->bridges, i);
    bridges_collect(&p->bridges);
    if (wait >= 0 && (!is_stopping || scheduler_now() < p->kill_at)) {
        scheduler_add(e, gn_time_min(scheduler_now() + (gn_time_us)wait, is_stopping ? p->kill_at : GN_TIME_NEVER));
        return;
    }
    if (wait >= 0)
        results_add_warning(node, "a program was killed, because its cleanup has exceeded five seconds");
    p->kill_at = 0;
    programs_kill(number);
    if (number == FINISHER) {
        for (unsigned i = 0; i < programs.head->nodes; i++)
            programs_kill(i);
        world_pass();
    }
    if (is_stopping)
        nodes_stop(node);
    else
        results_add_event(GN_WHOLE_STATE, node, "exit", "");
}

struct launcher {
    int fd;
    uint32_t hash_seed;
    char **environment;
};

/* The launcher leads a process group, which it kills when its socket is closed. Python starts only when the first order
 * has arrived, because the start costs more than a short run. */
static int become_launcher(void *data)
{
    const struct launcher *launcher = data;
    const int fd = launcher->fd;
    const struct gn_plan_workload *w = &programs.head->workload;
    char own[PATH_MAX] = "", script[PATH_MAX + 32], folder[DISK_PATH_MAX], seed[16];
    for (unsigned i = 0; i < LAUNCHERS && programs.launchers[i] > 0; i++)
        close(programs.launchers[i]);
    if (recv(fd, &(char){0}, 1, MSG_PEEK) <= 0)
        return EXIT_SUCCESS;
    GN_CHECK(readlink("/proc/self/exe", own, sizeof own - 1) > 0);
    snprintf(script, sizeof script, "%.*s/workloads/launcher.py", (int)(strrchr(own, '/') - own), own);
    nodes_path(folder, SEED_NODE, "..");
    environ = launcher->environment;
    snprintf(seed, sizeof seed, "%u", (unsigned)launcher->hash_seed);
    setenv("PYTHONHASHSEED", seed, 1);
    setenv("TZ", "UTC0", 1);
    unsetenv("PYTHONOPTIMIZE"); /* This variable would remove the program's assert statements. */
    unsetenv("PYTHONWARNINGS");
    unsetenv("PYTHONSAFEPATH");
    personality(ADDR_NO_RANDOMIZE); /* Python hashes None and many objects by address. A container may refuse this. */
    if (setpgid(0, 0) == 0 && dup2(fd, STDIN_FILENO) == STDIN_FILENO)
        execlp("python3", "python3", "-B", script, folder, w->program, w->arguments, (char *)NULL);
    return EXIT_FAILURE;
}

static void start_launcher(struct launcher *launcher)
{
    /* The launcher must survive a crash of the run, in order to kill its programs. */
    const struct gn_os_child_config config = {.run = become_launcher, .data = launcher, .outlives_parent = true};
    struct gn_os_child *child;
    GN_CHECK(gn_os_child_start(&child, &config) == GN_OK);
    gn_os_child_detach(child);
}

void programs_init(const struct gn_plan_head *head, char **environment, program_fault_fn on_fault)
{
    int ends[2];
    programs.head = head;
    programs.on_fault = on_fault;
    for (struct program *p = programs.list; p <= programs.list + FINISHER; p++) {
        gn_map_init(&p->operations, gn_alloc_default(), sizeof(json_int_t), sizeof(struct operation), 0);
        gn_list_init(&p->bridges.list);
        p->bridges.turn.run = on_turn;
    }
    if (!head->workload.program[0])
        return;
    volume_share_all();
    for (unsigned i = 0; i < LAUNCHERS; i++) {
        open_pair(ends);
        programs.launchers[i] = ends[0];
        start_launcher(&(struct launcher){ends[1], (uint32_t)(head->seed * LAUNCHERS + i), environment});
        close(ends[1]);
    }
}

void programs_start(unsigned node, bool is_fresh)
{
    const unsigned percent = programs.head->workload.percent;
    char home[DISK_PATH_MAX];
    if (programs.launchers[0] == 0 || node * percent % 100 >= percent)
        return;
    if (is_fresh) {
        nodes_path(home, node, "home");
        gn_os_remove_tree(home);
        GN_CHECK(volume_create(machine_at(node), home));
        volume_catch_up(false);
    }
    bridges_listen(node);
    scheduler_add(&programs.list[node].bridges.turn, 0);
}

void programs_resume(unsigned node)
{
    if (programs.list[node].fd > 0)
        scheduler_add(&programs.list[node].bridges.turn, 0);
}

void programs_stop(unsigned node)
{
    programs.list[node].kill_at = scheduler_now() + STOP_TIMEOUT;
    programs_resume(node);
    if (programs.list[node].fd == 0) {
        programs_kill(node);
        nodes_stop(node);
    }
}

bool programs_are_built_in(void)
{
    return !strchr(programs.head->workload.program, '.');
}

void programs_finish(void)
{
    scheduler_add(&programs.list[FINISHER].bridges.turn, 0);
}

/* Returns the proportional set size, in which the processes divide their shared pages among them. */
static uint64_t memory_of(pid_t pid)
{
    char text[256];
    uint64_t kib = 0;
    snprintf(text, sizeof text, "/proc/%d/smaps_rollup", pid);
    FILE *file = pid > 0 ? fopen(text, "re") : NULL;
    while (file && kib == 0 && fgets(text, sizeof text, file))
        kib = strncmp(text, "Pss:", 4) == 0 ? strtoull(text + 4, NULL, 10) : 0;
    if (file)
        fclose(file);
    return kib * 1024;
}

uint64_t programs_memory(void)
{
    uint64_t bytes = memory_of(getpid());
    for (unsigned i = 0; i < programs.head->nodes; i++)
        bytes += memory_of(programs.list[i].pid);
    return bytes;
}
