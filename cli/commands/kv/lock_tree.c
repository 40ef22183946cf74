/* cli/commands/kv/lock_tree.c - reads all processes from /proc, and follows their parents up to this process. */
#include "cli/commands/kv/lock_tree.h"

#include <dirent.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/buffer.h"
#include "base/check.h"

struct process {
    pid_t pid, parent, group, session;
    bool is_in_job;
};

struct process_list {
    struct process *items; /* The items are sorted by their ids. */
    size_t len;
};

/* ---- Reading the processes ---- */

/* `name` is an entry of /proc. Returns false if that entry is not a process, or no longer exists. */
static bool read_process(struct process *out, const char *name)
{
    char path[32], text[256] = "";
    (void)snprintf(path, sizeof path, "/proc/%.16s/stat", name);
    const int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return false;
    (void)!read(fd, text, sizeof text - 1U);
    (void)close(fd);
    char *rest = strrchr(text, ')'); /* The name may contain any character, and the state follows the name. */
    if (!rest || strlen(rest) < sizeof ") S")
        return false;
    *out = (struct process){.pid = (pid_t)strtol(text, NULL, 10)};
    out->parent = (pid_t)strtol(rest + strlen(") S"), &rest, 10);
    out->group = (pid_t)strtol(rest, &rest, 10);
    out->session = (pid_t)strtol(rest, NULL, 10);
    return true;
}

static int compare_processes(const void *left, const void *right)
{
    return ((const struct process *)left)->pid - ((const struct process *)right)->pid;
}

static bool is_job_session(const struct gn_lock_tree *t, pid_t session)
{
    for (size_t i = 0; i < t->sessions_len; i++)
        if (t->sessions[i] == session)
            return true;
    return session == getsid(0);
}

/* The ancestor that is a child of this process decides, because that ancestor is the command or an orphan. */
static bool belongs_to_job(const struct gn_lock_tree *t, struct process_list all, const struct process *p)
{
    const pid_t self = getpid();
    for (size_t steps = 0; p && steps < all.len; steps++) { /* An id that was reused could form a circle. */
        if (p->parent == self)
            return p->group != getpgrp() && is_job_session(t, p->session);
        p = bsearch(&(struct process){.pid = p->parent}, all.items, all.len, sizeof *p, compare_processes);
    }
    return false;
}

/* The caller frees the items. */
static struct process_list list_processes(const struct gn_lock_tree *t)
{
    struct gn_buffer bytes = {0};
    struct process p;
    const bool is_own_namespace = read_process(&p, "self") && p.pid == getpid();
    DIR *proc = is_own_namespace ? opendir("/proc") : NULL;
    if (!proc)
        return (struct process_list){0};
    for (const struct dirent *entry; (entry = readdir(proc));)
        if (strtol(entry->d_name, NULL, 10) > 0 && read_process(&p, entry->d_name) &&
            !gn_buffer_append(&bytes, NULL, &p, sizeof p))
            break;
    (void)closedir(proc);
    const struct process_list all = {(void *)bytes.data, bytes.len / sizeof p};
    if (all.len > 0)
        qsort(all.items, all.len, sizeof p, compare_processes);
    for (size_t i = 0; i < all.len; i++)
        all.items[i].is_in_job = belongs_to_job(t, all, &all.items[i]);
    return all;
}

/* ---- The job ---- */

static bool has_child(idtype_t type, pid_t id)
{
    siginfo_t unused;
    return waitid(type, (id_t)id, &unused, WEXITED | WNOHANG | WNOWAIT) == 0;
}

/* Each process of the job is a child or has one among its ancestors. A child that exits during the search stays in
 * /proc until it is reaped, so no fork can hide the job. */
bool gn_lock_tree_is_empty(struct gn_lock_tree *t)
{
    if (!has_child(P_ALL, 0))
        return true;
    const bool has_witness = t->witness && has_child(P_PID, t->witness) && is_job_session(t, getsid(t->witness));
    if (has_witness || has_child(P_PGID, t->group))
        return false;
    const struct process_list all = list_processes(t);
    t->witness = 0;
    for (size_t i = 0; i < all.len && !t->witness; i++)
        if (all.items[i].is_in_job && all.items[i].parent == getpid())
            t->witness = all.items[i].pid;
    free(all.items);
    return !t->witness;
}

void gn_lock_tree_retain(struct gn_lock_tree *t)
{
    const struct process_list all = list_processes(t);
    for (size_t i = 0; i < all.len && t->sessions_len < GN_LOCK_TREE_SESSIONS_MAX; i++)
        if (all.items[i].is_in_job && !is_job_session(t, all.items[i].session))
            t->sessions[t->sessions_len++] = all.items[i].session;
    free(all.items);
}

static void signal_processes(const struct gn_lock_tree *t, int number, bool skips_group)
{
    const struct process_list all = list_processes(t);
    for (size_t i = 0; i < all.len; i++)
        if (all.items[i].is_in_job && !(skips_group && all.items[i].group == t->group))
            (void)kill(all.items[i].pid, number);
    free(all.items);
}

void gn_lock_tree_signal(const struct gn_lock_tree *t, int number)
{
    GN_CHECK(t->group > 1); /* kill gives smaller numbers a far wider meaning. */
    /* Without a child in the group, the system may have given its id to another program. */
    const bool owns_group = has_child(P_PGID, t->group);
    if (owns_group)
        (void)kill(-t->group, number);
    signal_processes(t, number, owns_group);
}

void gn_lock_tree_signal_other_groups(const struct gn_lock_tree *t, int number)
{
    signal_processes(t, number, true);
}
