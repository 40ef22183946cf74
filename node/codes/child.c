/* node/codes/child.c - watches the outputs of a child process on the event loop, and stops that process. */
#include "node/codes/child.h"

#include <signal.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/os_child.h"

#define KILL_DELAY GN_SECONDS(2)

struct child_output {
    uv_poll_t poll;
    struct gn_child *child; /* NULL until `poll` is initialized. */
    enum gn_os_child_stream stream;
};

struct gn_child {
    struct gn_group group;
    struct gn_child_events events;
    struct gn_os_child *process;
    struct child_output outputs[2];
    struct gn_alarm kill;
};

static void free_child(void *child)
{
    struct gn_child *c = child;
    gn_os_child_free(c->process);
    free(c);
}

static void close_child(struct gn_child *c)
{
    for (size_t i = 0; i < GN_ARRAY_LEN(c->outputs); i++)
        if (c->outputs[i].child)
            gn_group_close_handle(&c->group, &c->outputs[i].poll);
    gn_group_close(&c->group, NULL, NULL);
}

static void on_child_output(uv_poll_t *poll, int status, int events)
{
    struct child_output *o = GN_CONTAINER_OF(poll, struct child_output, poll);
    struct gn_child *c = o->child;
    struct gn_os_child_exit exit;
    (void)events;
    const bool is_open = status == 0 && gn_os_child_read(c->process, o->stream);
    for (const char *line; (line = gn_os_child_next_line(c->process, o->stream));)
        c->events.line(c->events.owner, line, o->stream == GN_OS_CHILD_STDERR);
    if (is_open)
        return;
    (void)uv_poll_stop(poll); /* libuv must stop watching a descriptor before that descriptor is closed. */
    gn_os_child_close(c->process, o->stream);
    if (!gn_os_child_has_ended(c->process, &exit))
        return;
    c->events.ended(c->events.owner, exit.code);
    close_child(c);
}

static enum gn_err watch_output(struct gn_child *c, struct child_output *o, enum gn_os_child_stream stream)
{
    int rc = uv_poll_init(c->group.loop, &o->poll, gn_os_child_fd(c->process, stream));
    if (rc == 0) {
        o->child = c;
        o->stream = stream;
        rc = uv_poll_start(&o->poll, UV_READABLE, on_child_output);
    }
    return rc == 0 ? GN_OK : gn_err_from_errno(-rc);
}

static void on_kill_due(void *child)
{
    const struct gn_child *c = child;
    gn_os_child_signal(c->process, SIGKILL);
}

enum gn_err gn_child_start(struct gn_child **out, uv_loop_t *loop, const char *const *args,
                           const struct gn_child_events *events)
{
    /* The process must outlive a killed node, in order to delete its temporary files. */
    const struct gn_os_child_config config = {
        .argv = args, .pipes_stdin = true, .pipes_stdout = true, .pipes_stderr = true, .outlives_parent = true};
    struct gn_child *c = calloc(1, sizeof *c);
    if (!c)
        return GN_E_NO_MEMORY;
    c->events = *events;
    gn_group_init(&c->group, loop, NULL, free_child, c);
    gn_alarm_init(&c->kill, &c->group, on_kill_due, c);
    enum gn_err err = gn_os_child_start(&c->process, &config);
    if (!err)
        err = watch_output(c, &c->outputs[0], GN_OS_CHILD_STDOUT);
    if (!err)
        err = watch_output(c, &c->outputs[1], GN_OS_CHILD_STDERR);
    if (err)
        close_child(c);
    else
        *out = c;
    return err;
}

enum gn_err gn_child_write_line(struct gn_child *c, const char *text)
{
    char line[256];
    const int len = snprintf(line, sizeof line, "%.254s\n", text);
    return gn_os_child_write(c->process, line, (size_t)len);
}

void gn_child_stop(struct gn_child *c)
{
    gn_os_child_signal(c->process, SIGTERM);
    gn_alarm_within(&c->kill, KILL_DELAY);
}
