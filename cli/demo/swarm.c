/* cli/demo/swarm.c - starts and stops the node processes of the demo. */
#include "cli/demo/swarm.h"

#include <errno.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/os_clock.h"
#include "node/system/os_datadir.h"

#define READY_TIMEOUT GN_SECONDS(20)

static enum gn_err fail_swarm(struct gn_swarm *s, enum gn_err err, const char *what, const char *detail)
{
    (void)snprintf(s->why, sizeof s->why, "%s: %.400s", what, *detail ? detail : gn_err_text(err));
    return err;
}

enum gn_err gn_swarm_init(struct gn_swarm *s)
{
    gn_process_block_signals();
    memset(s, 0, sizeof *s);
    const char *tmp = getenv("TMPDIR");
    int n = snprintf(s->dir, sizeof s->dir, "%s/ghostnet-demo-XXXXXX", tmp && tmp[0] == '/' ? tmp : "/tmp");
    if (n < 0 || n >= (int)sizeof s->dir || !mkdtemp(s->dir)) {
        s->dir[0] = '\0';
        return fail_swarm(s, GN_E_PERMISSION, "cannot create a temporary folder",
                          "TMPDIR must be a writable folder with a path of at most 38 characters");
    }
    return GN_OK;
}

static enum gn_err spawn_node(struct gn_swarm *s)
{
    if (s->len == GN_SWARM_MAX)
        return fail_swarm(s, GN_E_LIMIT, "too many nodes", "");
    struct gn_swarm_node *node = &s->nodes[s->len];
    struct gn_process_contacts contacts = {0};
    char dir[sizeof node->dir];
    if (snprintf(dir, sizeof dir, "%s/node%zu", s->dir, s->len) >= (int)sizeof dir)
        return fail_swarm(s, GN_E_LIMIT, "cannot start a node", "the path of its folder is too long");
    memcpy(node->dir, dir, sizeof dir);
    if (s->len > 0)
        gn_process_add_contact(&contacts, s->nodes[0].process.id, s->nodes[0].process.listen);
    const struct gn_process_config config = {.dir = dir, .network = "ghostnet-demo", .contacts = &contacts};
    if (!gn_process_spawn(&node->process, &config))
        return fail_swarm(s, gn_err_from_errno(errno), "cannot start a node", strerror(errno));
    s->len++;
    return GN_OK;
}

/* Waits until a node is ready, and creates the client for its socket. */
static enum gn_err await_ready(struct gn_swarm *s, struct gn_swarm_node *node, gn_time_us until)
{
    char sock[PATH_MAX];
    enum gn_err err = gn_process_await_ready(&node->process, until);
    if (err == GN_E_CANCELLED)
        return fail_swarm(s, err, "stopped", "interrupted");
    if (err)
        return fail_swarm(s, err, "a node did not become ready", "run the demo with --preserve to read the node's log");
    err = gn_datadir_join(sock, node->dir, "api.sock");
    if (!err)
        err = gn_rpc_client_new(&node->client, gn_alloc_default(), sock);
    return err ? fail_swarm(s, err, "cannot connect to a node's socket", "") : GN_OK;
}

enum gn_err gn_swarm_add_many(struct gn_swarm *s, size_t count)
{
    size_t first = s->len;
    gn_time_us until = gn_os_clock_now() + READY_TIMEOUT;
    enum gn_err err = GN_OK;
    for (size_t i = 0; i < count && !err; i++)
        err = spawn_node(s);
    for (size_t i = first; i < s->len && !err; i++)
        err = await_ready(s, &s->nodes[i], until);
    return err;
}

enum gn_err gn_swarm_add(struct gn_swarm *s)
{
    return gn_swarm_add_many(s, 1);
}

enum gn_err gn_swarm_request(struct gn_swarm *s, size_t node, const struct gn_rpc_request *request,
                             struct gn_rpc_response *response, json_t **body)
{
    char what[160];
    struct gn_rpc_response own;
    struct gn_rpc_request req = *request;
    response = response ? response : &own;
    if (body)
        *body = NULL;
    req.interruptible = true;
    if (req.timeout_us == 0)
        req.timeout_us = GN_SECONDS(20);
    if (gn_process_interrupted())
        return fail_swarm(s, GN_E_CANCELLED, "stopped", "interrupted");
    enum gn_err err = gn_rpc_call(s->nodes[node].client, response, &req);
    (void)snprintf(what, sizeof what, "%s %.100s on node %zu", req.method, req.target, node);
    if (err)
        return fail_swarm(s, err, what, response->detail);
    if (body) {
        *body = json_loadb((const char *)response->body.data, response->body.len, 0, NULL);
        if (!*body)
            return fail_swarm(s, GN_E_MALFORMED, what, "the response is not valid JSON");
    }
    return GN_OK;
}

void gn_swarm_kill(struct gn_swarm *s, size_t index)
{
    struct gn_swarm_node *node = &s->nodes[index];
    gn_process_kill(&node->process);
    gn_rpc_client_free(node->client);
    node->client = NULL;
}

size_t gn_swarm_drain(struct gn_swarm *s, size_t *running, gn_time_us timeout)
{
    const gn_time_us until = gn_os_clock_now() + timeout;
    size_t clean = 0;
    *running = 0;
    for (size_t i = 0; i < s->len; i++) {
        if (s->nodes[i].process.child) {
            gn_os_child_signal(s->nodes[i].process.child, SIGTERM);
            ++*running;
        }
    }
    for (size_t i = 0; i < s->len; i++) {
        struct gn_os_child_exit exit;
        if (s->nodes[i].process.child && gn_os_child_finish(s->nodes[i].process.child, &exit, until) == GN_OK) {
            clean += exit.code == 0;
            gn_swarm_kill(s, i);
        }
    }
    return clean;
}

void gn_swarm_end(struct gn_swarm *s, bool keep)
{
    for (size_t i = 0; i < s->len; i++)
        gn_swarm_kill(s, i);
    if (s->dir[0] && !keep)
        (void)gn_process_remove_files(s->dir);
}
