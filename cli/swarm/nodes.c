/* cli/swarm/nodes.c - manages the detached node processes of a swarm. */
#include "cli/swarm/nodes.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/statvfs.h>
#include <sys/wait.h>
#include <unistd.h>
#include <uv.h>

#include "base/os_clock.h"
#include "base/units.h"
#include "cli/commands/common/cmd.h"
#include "cli/demo/process.h"
#include "cli/swarm/sides.h"
#include "node/loop/loop.h"
#include "rpc/server/os_swarm_ids.h"

#define BATCH_MAX 16U /* Number of nodes that start concurrently. */
#define JOIN_TIMEOUT GN_SECONDS(60)
#define STOP_TIMEOUT GN_SECONDS(30) /* A node may hand over messages and values for 20 s. */
#define QUERY_TIMEOUT GN_SECONDS(3)
#define INHERITED_FDS_MIN 256 /* These descriptors are closed even if /dev/fd does not list them. */

/* Estimates of the resources that one node needs. */
#define NODE_MEMORY (UINT64_C(4) << 20)
#define NODE_DISK (UINT64_C(1) << 20)
#define NODE_THREADS 5U /* The main thread, and the four threads that libuv starts on demand. */
#define NODE_DESCRIPTORS 64

/* ---- Limits ---- */

static uint64_t available_memory(void)
{
#if UV_VERSION_HEX >= 0x012d00
    return uv_get_available_memory();
#else
    /* This libuv does not count the page cache as free, so half of the memory is assumed to be reclaimable. */
    const uint64_t unused = uv_get_free_memory(), half = uv_get_total_memory() / 2;
    const uint64_t estimate = unused > half ? unused : half, limit = uv_get_constrained_memory();
    return limit != 0 && limit < estimate ? limit : estimate;
#endif
}

/* Returns the free space for the swarm's folder, which may not exist yet, or UINT64_MAX if the space is unknown. */
static uint64_t available_disk(const struct gn_swarm_folder *f)
{
    char path[sizeof f->path];
    struct statvfs disk;

    memcpy(path, f->path, sizeof path);
    while (statvfs(*path ? path : "/", &disk) != 0) {
        char *slash = strrchr(path, '/');
        if (!slash)
            return UINT64_MAX;
        *slash = '\0';
    }
    return disk.f_blocks ? (uint64_t)disk.f_bavail * disk.f_frsize : UINT64_MAX;
}

static int check_bytes(const char *resource, unsigned count, uint64_t per_node, uint64_t available)
{
    char needed_text[GN_UNITS_TEXT_MAX], available_text[GN_UNITS_TEXT_MAX];

    if (count * per_node <= available)
        return GN_EXIT_DONE;
    gn_units_show_size(needed_text, count * per_node);
    gn_units_show_size(available_text, available);
    const unsigned fitting = (unsigned)(available / per_node);
    char advice[48] = "";
    if (fitting > 0)
        (void)snprintf(advice, sizeof advice, ". Start at most %u node%s", fitting, gn_cli_plural(fitting));
    return gn_cli_fail(GN_EXIT_REFUSED, "the swarm needs about %s of %s, but only %s is available%s", needed_text,
                       resource, available_text, advice);
}

int gn_swarm_nodes_check_limits(const struct gn_swarm_folder *f, unsigned count)
{
    const long descriptors = sysconf(_SC_OPEN_MAX), processes = sysconf(_SC_CHILD_MAX);
    const uint64_t memory = available_memory();

    if (descriptors > 0 && descriptors < NODE_DESCRIPTORS)
        return gn_cli_fail(GN_EXIT_REFUSED,
                           "a node needs %d open files, but the limit is %ld. Raise it with 'ulimit -n'",
                           NODE_DESCRIPTORS, descriptors);
    if (processes > 0 && (unsigned long)processes < (unsigned long)count * NODE_THREADS)
        return gn_cli_fail(GN_EXIT_REFUSED,
                           "the swarm needs up to %u processes and threads, but the limit is %ld. Raise it with "
                           "'ulimit -u'",
                           count * NODE_THREADS, processes);
    const int code = check_bytes("memory", count, NODE_MEMORY, memory ? memory : UINT64_MAX);
    return code ? code : check_bytes("disk space", count, NODE_DISK, available_disk(f));
}

/* ---- Starting ---- */

struct swarm_member {
    const struct gn_swarm_folder *folder;
    struct gn_swarm_sides *sides;
    unsigned node;
    pid_t parent;
};

/* Closes every descriptor above stderr, so that a node does not keep a pipe or a lock of the calling script. */
static void close_inherited_fds(void)
{
    DIR *dir = opendir("/dev/fd");

    for (const struct dirent *e; dir && (e = readdir(dir)) != NULL;) {
        const int fd = (int)strtol(e->d_name, NULL, 10);
        if (fd >= INHERITED_FDS_MIN && fd != dirfd(dir))
            (void)close(fd);
    }
    if (dir)
        (void)closedir(dir);
    for (int fd = STDERR_FILENO + 1; fd < INHERITED_FDS_MIN; fd++)
        (void)close(fd);
}

/* Detaches the child process from the terminal, the pipes and the working folder of the command. */
static bool detach_member(const void *data)
{
    const struct swarm_member *m = data;
    const int null = open("/dev/null", O_RDONLY);
    const bool detached = null >= 0 && dup2(null, STDIN_FILENO) >= 0 && setsid() >= 0 && chdir("/") == 0;
    const char *pool = getenv("UV_THREADPOOL_SIZE");
    const bool has_default_pool = pool && strcmp(pool, GN_JOB_POOL_SIZE) == 0;
    char ids[GN_SWARM_FOLDER_PATH_MAX];

    close_inherited_fds();
    gn_swarm_folder_ids_path(ids, m->folder);
    (void)setenv(GN_SWARM_IDS_VARIABLE, ids, 1);
    if (has_default_pool) /* With the program's default, fewer nodes would fit. */
        (void)setenv("UV_THREADPOOL_SIZE", "4", 1);
    (void)unsetenv("NOTIFY_SOCKET");
    /* If the command was killed before this claim, `swarm down` may already have looked for the node. */
    if (detached && gn_swarm_sides_enrol(m->sides, m->folder, m->node) && gn_swarm_folder_claim(m->folder, m->node))
        return getppid() == m->parent;
    perror("cannot detach the node");
    return false;
}

/* Prints why a node has not joined, with the last line of its log. Returns an exit code. */
static int report_failed_start(const struct gn_swarm_folder *f, unsigned node, enum gn_err err)
{
    char path[GN_SWARM_FOLDER_PATH_MAX], line[400], last[sizeof line] = "";

    if (err == GN_E_CANCELLED)
        return GN_EXIT_INTERRUPTED;
    gn_swarm_folder_path(path, f, node, ".log");
    FILE *log = fopen(path, "r");
    while (log && fgets(line, sizeof line, log)) {
        line[strcspn(line, "\n")] = '\0';
        gn_cli_sanitize(last, sizeof last, line);
    }
    if (log)
        (void)fclose(log);
    return gn_cli_fail(err == GN_E_TIMEOUT ? GN_EXIT_TIMEOUT : GN_EXIT_FAILED, "node %u %s. Its last log line: %s",
                       node, err == GN_E_TIMEOUT ? "did not join within a minute" : "failed to start",
                       *last ? last : "none");
}

/* A failure is only reported, because the node also works without a number in the dashboards. */
static void record_member_id(const struct gn_swarm_folder *f, unsigned node, const char *text)
{
    char path[GN_SWARM_FOLDER_PATH_MAX];
    struct gn_id id;

    gn_swarm_folder_ids_path(path, f);
    enum gn_err err = gn_id_parse(&id, text, strlen(text));
    if (!err)
        err = gn_os_swarm_ids_record(path, node, &id);
    if (err)
        (void)gn_cli_fail(GN_EXIT_FAILED, "cannot record the id of node %u in %s: %s", node, path, gn_err_text(err));
}

/* Starts up to BATCH_MAX nodes. With `adds_contact`, the first of them is then added to `contacts`. */
static int start_batch(const struct gn_swarm_folder *f, struct gn_swarm_sides *sides,
                       struct gn_process_contacts *contacts, const unsigned *nodes, unsigned count, bool adds_contact)
{
    struct gn_process batch[BATCH_MAX] = {{0}};
    const gn_time_us until = gn_os_clock_now() + JOIN_TIMEOUT;
    int code = GN_EXIT_DONE;

    for (unsigned i = 0; i < count && !code; i++) {
        char dir[GN_SWARM_FOLDER_PATH_MAX];
        const struct swarm_member member = {f, sides, nodes[i], getpid()};
        const struct gn_process_config config = {.dir = dir,
                                                 .network = f->record.network,
                                                 .contacts = contacts,
                                                 .prepare = detach_member,
                                                 .data = &member,
                                                 .outlives_parent = true};
        gn_swarm_folder_path(dir, f, nodes[i], "");
        if (!gn_process_spawn(&batch[i], &config))
            code = gn_cli_fail(GN_EXIT_FAILED, "cannot start node %u: %s", nodes[i],
                               errno == EAGAIN ? "the limit on processes has been reached" : strerror(errno));
    }
    for (unsigned i = 0; i < count; i++) {
        const enum gn_err err = code ? GN_OK : gn_process_await_ready(&batch[i], until);
        if (err)
            code = report_failed_start(f, nodes[i], err);
        if (code)
            gn_process_kill(&batch[i]);
        else
            record_member_id(f, nodes[i], batch[i].id);
        gn_process_release(&batch[i]);
    }
    if (!code && adds_contact)
        gn_process_add_contact(contacts, batch[0].id, batch[0].listen);
    return code;
}

int gn_swarm_nodes_start(const struct gn_swarm_folder *f, struct gn_process_contacts *contacts, const unsigned *nodes,
                         unsigned count, bool is_first_on_side)
{
    struct gn_swarm_sides *sides = NULL;
    int code = gn_swarm_sides_prepare(&sides, f, nodes, count);

    for (unsigned done = 0, len = 0; done < count && !code; done += len) {
        const bool is_founder =
            is_first_on_side && done == 0; /* It starts alone, because the others need its address. */
        const unsigned len_max = is_founder ? 1U : BATCH_MAX;
        len = count - done < len_max ? count - done : len_max;
        code = start_batch(f, sides, contacts, nodes + done, len, is_founder);
    }
    gn_os_swarm_sides_unmap(sides);
    return code;
}

/* ---- Stopping ---- */

/* Signals the listed nodes that are running, and returns true if all of them exit in time. */
static bool signal_and_wait(const struct gn_swarm_folder *f, const unsigned *nodes, unsigned count, int signal)
{
    unsigned stopped = 0;

    for (unsigned i = 0; i < count; i++) {
        const pid_t pid = gn_swarm_folder_pid(f, nodes[i]);
        if (pid > 0 && kill(pid, signal) == 0 && signal != SIGKILL)
            (void)kill(pid, SIGCONT); /* A suspended node must run to handle the signal. */
    }
    for (const gn_time_us until = gn_os_clock_now() + STOP_TIMEOUT; stopped < count && gn_os_clock_now() < until;) {
        if (gn_swarm_folder_pid(f, nodes[stopped]) == 0)
            stopped++;
        else
            (void)poll(NULL, 0, 10);
    }
    while (waitpid(-1, NULL, WNOHANG) > 0) { /* Collect the nodes that this command has started itself. */
    }
    return stopped == count;
}

int gn_swarm_nodes_stop(const struct gn_swarm_folder *f, const unsigned *nodes, unsigned count, int signal)
{
    for (unsigned i = 0; i < count; i++)
        if (gn_swarm_folder_pid(f, nodes[i]) < 0)
            return gn_cli_fail(GN_EXIT_FAILED,
                               "cannot identify the process of node %u. Run the command as the same user, and in the "
                               "same container, as 'swarm up'",
                               nodes[i]);
    if (signal_and_wait(f, nodes, count, signal) || signal_and_wait(f, nodes, count, SIGKILL))
        return GN_EXIT_DONE;
    return gn_cli_fail(GN_EXIT_TIMEOUT, "some nodes are still running after SIGKILL. See 'ghostnet swarm status%s'",
                       f->option);
}

/* ---- Querying ---- */

/* Returns the node's response to GET /v1/node, or NULL. */
static json_t *query_member(const struct gn_swarm_folder *f, unsigned node)
{
    const struct gn_rpc_request request = {.method = "GET", .target = "/v1/node", .timeout_us = QUERY_TIMEOUT};
    char socket[GN_SWARM_FOLDER_PATH_MAX];
    struct gn_rpc_client *client = NULL;
    struct gn_rpc_response response;
    json_t *info = NULL;

    gn_swarm_folder_path(socket, f, node, "/api.sock");
    if (gn_rpc_client_new(&client, gn_alloc_default(), socket))
        return NULL;
    if (gn_rpc_call(client, &response, &request) == GN_OK)
        info = json_loadb((const char *)response.body.data, response.body.len, 0, NULL);
    gn_rpc_client_free(client);
    return info;
}

json_t *gn_swarm_nodes_describe(const struct gn_swarm_folder *f, unsigned node)
{
    const pid_t pid = gn_swarm_folder_pid(f, node);
    json_t *info = pid != 0 ? query_member(f, node) : NULL;
    const char *state = pid == 0 ? "stopped" : "unresponsive";

    json_t *description =
        json_pack("{s:i,s:s,s:o?,s:O?,s:O?,s:O?}", "node", (int)node, "state", info ? "running" : state, "pid",
                  pid > 0 ? json_integer(pid) : NULL, "id", json_object_get(info, "id"), "address",
                  json_array_get(json_object_get(info, "listen"), 0), "peers", json_object_get(info, "peers"));
    json_decref(info);
    return description;
}
