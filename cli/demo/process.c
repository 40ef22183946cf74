/* cli/demo/process.c - starts a node, and reads the line with which the node reports that it is ready. */
#include "cli/demo/process.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include <uv.h>

#include "base/check.h"
#include "base/os_clock.h"
#include "base/os_remove.h"

#define SIGNAL_POLL GN_MS(50)
#define FIXED_ARGUMENTS 7U /* The words of `ghostnet run` that precede the contacts. */

void gn_process_block_signals(void)
{
    sigset_t set;
    (void)sigemptyset(&set);
    (void)sigaddset(&set, SIGINT);
    (void)sigaddset(&set, SIGTERM);
    (void)sigprocmask(SIG_BLOCK, &set, NULL);
}

bool gn_process_interrupted(void)
{
    sigset_t set;
    return sigpending(&set) == 0 && (sigismember(&set, SIGINT) == 1 || sigismember(&set, SIGTERM) == 1);
}

void gn_process_exec_self(char *const argv[])
{
    char program[PATH_MAX];
    size_t len = sizeof program;
    const int failed = uv_exepath(program, &len);

    if (failed)
        errno = -failed;
    else
        (void)execv(program, argv);
}

/* Replaces the forked child with `ghostnet run`. */
static int exec_node(void *launch)
{
    const struct gn_process_config *config = launch;
    char log[PATH_MAX], data[PATH_MAX + 16], network[128];
    char bootstrap[GN_PROCESS_CONTACTS_MAX][GN_CONTACT_TEXT_MAX + 16];
    char words[][24] = {"ghostnet", "run", "--listen=127.0.0.1:0", "--no-mdns", "--no-portmap"};
    char *argv[FIXED_ARGUMENTS + GN_PROCESS_CONTACTS_MAX + 1U] = {words[0], words[1], data,   words[2],
                                                                  words[3], words[4], network};

    /* The log is outside the data folder, because a node rejects a folder that contains unrelated files. */
    (void)snprintf(log, sizeof log, "%s.log", config->dir);
    const int log_fd = open(log, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
    if (log_fd < 0 || dup2(log_fd, STDERR_FILENO) < 0 || (config->prepare && !config->prepare(config->data)))
        return GN_OS_CHILD_NOT_RUN;
    (void)snprintf(data, sizeof data, "--data-dir=%s", config->dir);
    (void)snprintf(network, sizeof network, "--network=%s", config->network);
    for (size_t i = 0; i < config->contacts->len; i++) {
        (void)snprintf(bootstrap[i], sizeof bootstrap[i], "--bootstrap=%s", config->contacts->texts[i]);
        argv[FIXED_ARGUMENTS + i] = bootstrap[i];
    }
    gn_process_exec_self(argv);
    perror("cannot execute ghostnet");
    return GN_OS_CHILD_NOT_RUN;
}

void gn_process_add_contact(struct gn_process_contacts *contacts, const char *id, const char *address)
{
    GN_CHECK(contacts->len < GN_PROCESS_CONTACTS_MAX);
    (void)snprintf(contacts->texts[contacts->len++], GN_CONTACT_TEXT_MAX, "%s@%s", id, address);
}

bool gn_process_spawn(struct gn_process *p, const struct gn_process_config *config)
{
    struct gn_process_config launch = *config;
    const struct gn_os_child_config child = {
        .run = exec_node, .data = &launch, .pipes_stdout = true, .outlives_parent = config->outlives_parent};

    *p = (struct gn_process){0};
    if (mkdir(config->dir, 0700) != 0 && errno != EEXIST)
        return false;
    return gn_os_child_start(&p->child, &child) == GN_OK;
}

enum gn_err gn_process_await_ready(struct gn_process *p, gn_time_us until)
{
    const char *line;

    while (!(line = gn_os_child_next_line(p->child, GN_OS_CHILD_STDOUT))) {
        if (gn_process_interrupted())
            return GN_E_CANCELLED;
        if (gn_os_child_fd(p->child, GN_OS_CHILD_STDOUT) < 0)
            return GN_E_CLOSED;
        const bool is_silent = gn_os_child_wait(&p->child, 1, -1, gn_os_clock_now() + SIGNAL_POLL) != GN_OK;
        if (is_silent && gn_os_clock_now() >= until)
            return GN_E_TIMEOUT;
    }
    return sscanf(line, "ready id=%52s listen=%63s", p->id, p->listen) == 2 ? GN_OK : GN_E_MALFORMED;
}

void gn_process_release(struct gn_process *p)
{
    gn_os_child_detach(p->child);
    p->child = NULL;
}

void gn_process_kill(struct gn_process *p)
{
    gn_os_child_free(p->child);
    p->child = NULL;
}

bool gn_process_remove_files(const char *path)
{
    struct stat st;

    gn_os_remove_tree(path);
    return lstat(path, &st) != 0 && errno == ENOENT;
}
