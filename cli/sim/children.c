/* cli/sim/children.c - keeps a numbered set of children, and finds the next one that has ended. */
#include "cli/sim/children.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/check.h"
#include "base/os_clock.h"

struct child_task {
    int (*run)(void *ctx, uint64_t number);
    void *ctx;
    uint64_t number;
};

void gn_children_init(struct gn_children *c)
{
    memset(c, 0, sizeof *c);
}

void gn_children_end(struct gn_children *c)
{
    for (size_t i = 0; i < c->running; i++) {
        gn_os_child_free(c->children[i]);
    }
    gn_os_child_free(c->ended);
    memset(c, 0, sizeof *c);
}

void gn_children_signal(const struct gn_children *c, int signal_number)
{
    for (size_t i = 0; i < c->running; i++) {
        gn_os_child_signal(c->children[i], signal_number);
    }
}

/* The child gets no input, because a debugger's prompt would be hidden. */
static int run_task(void *data)
{
    const struct child_task *task = data;

    return freopen("/dev/null", "r", stdin) ? task->run(task->ctx, task->number) : GN_OS_CHILD_NOT_RUN;
}

enum gn_err gn_children_fork(struct gn_children *c, uint64_t number, int (*run)(void *ctx, uint64_t number), void *ctx)
{
    struct child_task task = {.run = run, .ctx = ctx, .number = number};
    const struct gn_os_child_config config = {
        .run = run_task, .data = &task, .pipes_stdout = true, .pipes_stderr = true};

    if (c->running == GN_CHILDREN_MAX) {
        return GN_E_FULL;
    }
    const enum gn_err err = gn_os_child_start(&c->children[c->running], &config);
    if (err == GN_OK) {
        c->numbers[c->running++] = number;
    }
    return err;
}

static int exec_self(void *argv, uint64_t number)
{
    (void)number;
    (void)execv("/proc/self/exe", *(char *const **)argv);
    return GN_OS_CHILD_NOT_RUN;
}

enum gn_err gn_children_start(struct gn_children *c, uint64_t number, char *const *argv)
{
    return gn_children_fork(c, number, exec_self, &argv);
}

static bool take_ended_child(struct gn_children *c, struct gn_child_end *out)
{
    struct gn_os_child_exit exit;

    for (size_t i = 0; i < c->running; i++) {
        if (!gn_os_child_has_ended(c->children[i], &exit)) {
            continue;
        }
        gn_os_child_free(c->ended);
        c->ended = c->children[i];
        *out = (struct gn_child_end){.number = c->numbers[i],
                                     .killed = exit.signal != 0,
                                     .code = exit.signal != 0 ? exit.signal : exit.code,
                                     .out = gn_os_child_text(c->ended, GN_OS_CHILD_STDOUT),
                                     .err = gn_os_child_text(c->ended, GN_OS_CHILD_STDERR)};
        c->running--;
        c->children[i] = c->children[c->running];
        c->numbers[i] = c->numbers[c->running];
        return true;
    }
    return false;
}

enum gn_err gn_children_wait(struct gn_children *c, struct gn_child_end *out, gn_time_us timeout_us)
{
    const gn_time_us deadline = gn_time_add(gn_os_clock_now(), timeout_us);
    enum gn_err err = c->running > 0 ? GN_OK : GN_E_NOT_FOUND;

    while (err == GN_OK && !take_ended_child(c, out)) {
        err = gn_os_child_wait(c->children, c->running, -1, deadline);
    }
    return err;
}
