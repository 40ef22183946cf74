/* cli/commands/streams/pipe.c - the command `pipe`, which connects stdin and stdout to a peer's service, or to one
 * caller of a temporary service.
 *
 * The data travels over a WebSocket to the local node, with credit-based flow control. stdin and stdout can be
 * files, terminals or pipes that other processes share, so they are left in blocking mode, and worker threads read
 * and write them.
 */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>
#include <uv.h>

#include "base/buffer.h"
#include "base/check.h"
#include "base/os_clock.h"
#include "cli/commands/common/cmd.h"
#include "cli/commands/streams/streams.h"
#include "rpc/api/streams.h"
#include "transport/ws/uv_ws.h"

#define PIECE_MAX ((size_t)65536)
#define LOGOUT_WAIT_S 2U

struct pipe {
    struct gn_cli *cli;
    uv_loop_t loop;
    uv_timer_t timeout; /* Timer that fails the command if the stream does not open within --timeout. */
    struct gn_http_client *http;
    struct gn_uv_ws *ws; /* NULL unless the WebSocket is open. */
    int code;            /* The exit code of the first failure. */
    /* State for copying data from stdin to the node. */
    uv_work_t reader;
    int cancel; /* An eventfd that interrupts the thread that reads stdin. */
    bool reading, input_started, input_ended, skip_input;
    uint8_t input[PIECE_MAX];
    ssize_t input_len; /* Number of bytes that the last read from stdin returned, or a negative errno. */
    size_t unacknowledged;
    /* State for copying data from the node to stdout. */
    uv_work_t writer;
    bool writing, fin_received, output_closed;
    bool must_confirm; /* The node has asked whether all data has been written, and accepts no earlier answer. */
    /* `queued` holds data that is waiting for stdout. `flight` holds the data that the worker thread is currently
     * writing. */
    struct gn_buffer queued, flight;
    int write_error;
};

static void fail(struct pipe *p, int code, const char *message, const char *detail)
{
    if (!p->code)
        p->code = message ? gn_cli_fail(code, "pipe: %s%s", message, detail) : code;
    if (p->ws)
        gn_uv_ws_close(p->ws, GN_WS_CODE_GOING_AWAY, "");
}

/* Sends a WebSocket message to the node. Flow control keeps the send queue from filling up, so a send normally fails
 * only if the WebSocket is closing. */
static void send_message(struct pipe *p, bool text, struct gn_slice data)
{
    const enum gn_err err = p->ws ? gn_uv_ws_send(p->ws, text, data, true, true) : GN_E_CLOSED;
    if (err == GN_E_FULL || err == GN_E_NO_MEMORY)
        fail(p, GN_EXIT_FAILED, "cannot send to the node: ", gn_err_text(err));
}

/* ---- stdin ---- */

static void read_input(uv_work_t *work)
{
    struct pipe *p = work->data;
    struct pollfd fds[] = {{.fd = STDIN_FILENO, .events = POLLIN}, {.fd = p->cancel, .events = POLLIN}};
    do {
        const int ready = poll(fds, GN_ARRAY_LEN(fds), -1);
        p->input_len = ready < 0 ? -1 : fds[1].revents ? 0 : read(STDIN_FILENO, p->input, sizeof p->input);
    } while (p->input_len < 0 && (errno == EINTR || errno == EAGAIN));
    if (p->input_len < 0)
        p->input_len = -errno;
}

static void on_input(uv_work_t *work, int status);

static void start_reader(struct pipe *p)
{
    if (p->reading || p->input_ended || !p->ws || p->code || p->unacknowledged + PIECE_MAX > GN_API_STREAM_WINDOW)
        return;
    p->reading = true;
    (void)uv_queue_work(&p->loop, &p->reader, read_input, on_input);
}

/* At a logout, ssh closes its pipes and immediately sends SIGHUP to its proxy, which would abort the stream. For other
 * programs that abort is necessary, because their receivers cannot detect truncated data. */
static void on_ssh_hangup(int number)
{
    (void)number;
    (void)alarm(LOGOUT_WAIT_S);
}

static void on_input(uv_work_t *work, int status)
{
    struct pipe *p = work->data;
    (void)status;
    p->reading = false;
    p->input_ended = p->input_len <= 0;
    if (p->input_len < 0) {
        fail(p, GN_EXIT_FAILED, "cannot read from stdin: ", strerror((int)-p->input_len));
        return;
    }
    if (!p->input_started && p->input_len >= 8 && memcmp(p->input, "SSH-2.0-", 8) == 0 &&
        signal(SIGHUP, on_ssh_hangup) == SIG_IGN)
        (void)signal(SIGHUP, SIG_IGN);
    p->input_started = true;
    p->unacknowledged += (size_t)p->input_len;
    send_message(p, false, gn_slice_of(p->input, (size_t)p->input_len));
    start_reader(p);
}

/* Interrupts the thread that reads stdin, which then behaves as if stdin had reached end of file. */
static void end_input(struct pipe *p)
{
    (void)eventfd_write(p->cancel, 1);
}

/* ---- stdout ---- */

static void write_output(uv_work_t *work)
{
    struct pipe *p = work->data;
    struct pollfd out = {.fd = STDOUT_FILENO, .events = POLLOUT};
    for (struct gn_slice rest = gn_buffer_slice(&p->flight); rest.len > 0 && !p->write_error;) {
        const ssize_t len = write(STDOUT_FILENO, rest.data, rest.len);
        if (len >= 0)
            rest = gn_slice_of(rest.data + len, rest.len - (size_t)len);
        else if (errno == EAGAIN)
            (void)poll(&out, 1, -1);
        else if (errno != EINTR)
            p->write_error = errno;
    }
}

/* Closes stdout, so that the program that reads it sees end of file while this process continues to send stdin to
 * the peer. */
static void close_output(struct pipe *p)
{
    struct stat in, out;
    p->output_closed = true;
    if (fstat(STDIN_FILENO, &in) == 0 && fstat(STDOUT_FILENO, &out) == 0 && in.st_dev == out.st_dev &&
        in.st_ino == out.st_ino)
        /* If stdin and stdout are the same socket, closing stdout alone would not signal end of file. */
        (void)shutdown(STDOUT_FILENO, SHUT_WR);
    if (close(STDOUT_FILENO) != 0)
        fail(p, GN_EXIT_FAILED, "cannot write to stdout: ", strerror(errno));
    /* Occupy descriptor 1, so that a file that is opened later does not become stdout. */
    (void)open("/dev/null", O_WRONLY | O_CLOEXEC);
    if (isatty(STDIN_FILENO))
        end_input(p);
}

static void on_output(uv_work_t *work, int status);

static void start_writer(struct pipe *p)
{
    if (p->writing || p->write_error)
        return;
    if (gn_buffer_slice(&p->queued).len > 0) {
        const struct gn_buffer empty = p->flight;
        p->flight = p->queued;
        p->queued = empty;
        p->writing = true;
        (void)uv_queue_work(&p->loop, &p->writer, write_output, on_output);
    } else if (p->fin_received && !p->output_closed) {
        close_output(p);
    }
    if (p->must_confirm && p->output_closed && !p->code) {
        p->must_confirm = false;
        send_message(p, true, gn_slice_str("done"));
    }
}

static void on_output(uv_work_t *work, int status)
{
    struct pipe *p = work->data;
    const size_t len = gn_buffer_slice(&p->flight).len;
    char count[24];
    (void)status;
    p->writing = false;
    gn_buffer_consume(&p->flight, len);
    (void)snprintf(count, sizeof count, "%zu", len);
    if (p->write_error)
        fail(p, GN_EXIT_FAILED, p->write_error == EPIPE ? NULL : "cannot write to stdout: ", strerror(p->write_error));
    else
        send_message(p, true, gn_slice_str(count));
    start_writer(p);
}

/* ---- The WebSocket ---- */

static void on_message(struct gn_uv_ws *ws, const struct gn_ws_event *message)
{
    struct pipe *p = gn_uv_ws_app(ws);
    uint64_t count = 0;
    if (message->text && gn_http_number(&count, message->data) == GN_OK) {
        p->unacknowledged -= count < p->unacknowledged ? (size_t)count : p->unacknowledged;
        start_reader(p);
    } else if (message->text) {
        (void)uv_timer_stop(&p->timeout);
        p->must_confirm = gn_slice_eq(message->data, gn_slice_str("confirm"));
    } else if (p->code) {
        return;
    } else if (message->data.len == 0) {
        p->fin_received = true;
    } else if (!gn_buffer_append(&p->queued, gn_alloc_default(), message->data.data, message->data.len)) {
        fail(p, GN_EXIT_FAILED, "out of memory", "");
    }
    start_writer(p);
}

static void on_http_closed(void *data)
{
    (void)data;
}

static void finish(struct pipe *p)
{
    p->ws = NULL;
    end_input(p);
    uv_close((uv_handle_t *)&p->timeout, NULL);
    gn_http_client_close(p->http, on_http_closed, NULL);
}

static void on_close(struct gn_uv_ws *ws, unsigned code, struct gn_slice reason)
{
    struct pipe *p = gn_uv_ws_app(ws);
    char text[GN_WS_REASON_MAX + 1];
    (void)snprintf(text, sizeof text, "%.*s", (int)reason.len, reason.len ? (const char *)reason.data : "");
    finish(p);
    if (code > GN_API_STREAM_CLOSE_BASE)
        fail(p, gn_cli_exit_of((enum gn_err)(code - GN_API_STREAM_CLOSE_BASE)), text, "");
    else if (code != GN_WS_CODE_NORMAL || !p->fin_received)
        fail(p, GN_EXIT_FAILED, "the node stopped before the stream was complete", "");
}

static void on_timeout(uv_timer_t *timer)
{
    fail(timer->data, GN_EXIT_TIMEOUT, "timed out before the stream opened", "");
}

static void on_open(struct gn_uv_ws *ws)
{
    struct pipe *p = gn_uv_ws_app(ws);
    p->ws = ws;
    if (p->cli->timeout_us > 0)
        (void)uv_timer_start(&p->timeout, on_timeout, p->cli->timeout_us / 1000U, 0);
    if (p->skip_input)
        end_input(p);
    start_reader(p);
}

static void on_refused(void *app, enum gn_err err, unsigned status, const char *why)
{
    (void)err, (void)status;
    finish(app);
    fail(app, GN_EXIT_FAILED, "the node did not open the stream: ", why);
}

/* Starts the URL of a route on the node's Unix socket. */
static void start_url(struct gn_rpc_target *url, const struct gn_cli *cli, const char *path)
{
    gn_rpc_target_init(url, "unix:");
    gn_rpc_target_segment(url, gn_slice_str(cli->data_dir));
    gn_rpc_target_raw(url, "/api.sock:");
    gn_rpc_target_raw(url, path);
}

static enum gn_err open_socket(struct pipe *p, const char *url, const char *ticket)
{
    static const struct gn_uv_ws_handler handler = {.on_message = on_message, .on_close = on_close};
    const struct gn_http_header header = gn_http_header_of("Ghostnet-Ticket", ticket);
    const struct gn_uv_ws_client_config config = {
        .url = url,
        .headers = {.items = &header, .len = *ticket ? 1 : 0},
        .ws = {.message_max = GN_API_STREAM_MESSAGE_MAX, .out_max = 4 * GN_API_STREAM_WINDOW},
        .handler = &handler,
        .on_open = on_open,
        .on_fail = on_refused,
        .app = p};
    return gn_uv_ws_client_open(NULL, p->http, &config);
}

static void run_loop(struct pipe *p, const char *url, const char *ticket)
{
    enum gn_err err = gn_http_client_new(&p->http, &(struct gn_http_client_config){.loop = &p->loop});
    if (!err) {
        (void)uv_timer_init(&p->loop, &p->timeout);
        p->timeout.data = p->reader.data = p->writer.data = p;
        err = open_socket(p, url, ticket);
        if (err)
            finish(p);
    }
    if (err)
        fail(p, GN_EXIT_FAILED, "cannot connect to the node: ", gn_err_text(err));
    (void)uv_run(&p->loop, UV_RUN_DEFAULT);
    gn_http_client_free(p->http);
    gn_buffer_fini(&p->queued, gn_alloc_default());
    gn_buffer_fini(&p->flight, gn_alloc_default());
}

static int run_pipe(struct gn_cli *cli, const char *url, const char *ticket)
{
    struct pipe p = {.cli = cli, .cancel = eventfd(0, EFD_CLOEXEC)};
    /* If stdin is a terminal but stdout is redirected, assume that the user only wants to receive data. Reading the
     * terminal would keep the command running after the transfer has finished. */
    p.skip_input = gn_cli_value(cli, "recv-only") || (isatty(STDIN_FILENO) && !isatty(STDOUT_FILENO));
    if (p.cancel >= 0 && uv_loop_init(&p.loop) == 0) {
        run_loop(&p, url, ticket);
        (void)uv_loop_close(&p.loop);
    } else {
        fail(&p, GN_EXIT_FAILED, "cannot start the event loop. Check the limit on open files", "");
    }
    if (p.cancel >= 0)
        (void)close(p.cancel);
    return p.code;
}

/* ---- Waiting for a caller ---- */

struct listener {
    struct gn_cli *cli;
    const char *service;
    bool done; /* True if the command has its result. */
    int code;  /* The command's exit code, which is valid if `done` is true. */
};

static int accept_stream(const struct listener *l, const json_t *event)
{
    struct gn_rpc_target url;
    char rest[64];
    (void)snprintf(rest, sizeof rest, "/streams/%.0f?credit=1&confirm=1", gn_cli_number(event, "stream"));
    start_url(&url, l->cli, "/v1/services/");
    gn_rpc_target_segment(&url, gn_slice_str(l->service));
    gn_rpc_target_raw(&url, rest);
    /* The request for the service's events handles these signals, but its event loop does not run during the stream. */
    (void)signal(SIGINT, SIG_DFL);
    (void)signal(SIGTERM, SIG_DFL);
    return run_pipe(l->cli, url.text, "");
}

/* Handles an event of the service. The whole stream runs inside this callback, because the service, and its stream
 * with it, ends when the request ends. */
static enum gn_err on_service_event(void *data, struct gn_slice line)
{
    struct listener *l = data;
    json_t *event = json_loadb((const char *)line.data, line.len, 0, NULL);
    if (!event)
        return GN_E_MALFORMED;
    const json_t *fields = json_object_get(event, "data");
    const char *type = gn_cli_text(event, "type");
    const char *peer = gn_cli_text(fields, *gn_cli_text(fields, "peer_name") ? "peer_name" : "peer");
    if (strcmp(type, "ready") == 0) {
        if (gn_cli_value(l->cli, "ticket"))
            l->code = gn_cli_stream_print_default_ticket(l->cli, stderr, l->service);
        l->cli->stream_complete = true; /* From now on, listen_once reports why the request has ended. */
        l->done = l->code != GN_EXIT_DONE;
        if (!l->code)
            gn_cli_say(l->cli, "waiting for one caller of '%s'", l->service);
    } else if (strcmp(type, "incoming") == 0) {
        gn_cli_say(l->cli, "connected to %s", peer);
        l->code = accept_stream(l, fields);
        l->done = true;
    } else if (strcmp(type, "denied") == 0) {
        gn_cli_say(l->cli, "%s: access denied", peer);
    }
    json_decref(event);
    return l->done ? GN_E_CANCELLED : GN_OK;
}

static int listen_once(struct gn_cli *cli, const char *service)
{
    struct listener l = {.cli = cli, .service = service};
    json_t *body = NULL;
    if (cli->args_len > 0)
        return gn_cli_fail(GN_EXIT_USAGE, "unexpected peer: with --listen, choose the callers with --allow PEER");
    int code = gn_cli_stream_service(cli, &body, service);
    if (code)
        return code;
    const bool built =
        json_object_set_new(body, "accept", json_true()) == 0 && json_object_set_new(body, "once", json_true()) == 0;
    if (!built) {
        json_decref(body);
        return gn_cli_fail(GN_EXIT_FAILED, "pipe: out of memory");
    }
    const struct gn_rpc_request request = {.target = "/v1/services", .on_line = on_service_event, .data = &l};
    const gn_time_us started = gn_os_clock_now();
    code = gn_cli_post(cli, &request, 0, body, NULL);
    if (l.done || code)
        return l.done ? l.code : code;
    if (gn_rpc_client_interrupted(cli->client))
        return GN_EXIT_INTERRUPTED;
    /* The margin allows for the millisecond resolution of the request's timer. */
    if (cli->timeout_us > 0 && gn_os_clock_now() - started + GN_MS(10) >= cli->timeout_us)
        return gn_cli_fail(GN_EXIT_TIMEOUT, "pipe: timed out before a peer connected");
    return gn_cli_fail(GN_EXIT_FAILED, "pipe: the node stopped before a peer connected");
}

/* ---- The command ---- */

static int dial(struct gn_cli *cli)
{
    struct gn_rpc_target url;
    char peer[GN_SPEC_TICKET_MAX], id[GN_ID_TEXT_LEN + 1], why[GN_SPEC_WHY_MAX];
    struct gn_service_remote remote;
    const char *service = cli->args_len > 1 ? cli->args[1] : NULL;
    int code = gn_cli_stream_peer(peer, cli->args[0], service);
    if (code)
        return code;
    const bool has_ticket = gn_cli_stream_is_ticket(peer);
    const struct gn_slice name = gn_slice_str(service ? service : "");
    if (has_ticket ? gn_spec_remote(&remote, why, gn_slice_str(peer), name)
                   : gn_spec_name(remote.name, why, "service name", name))
        return gn_cli_fail(GN_EXIT_USAGE, "%s", why);
    code = gn_cli_expect_stdin(cli, NULL);
    if (code)
        return code;
    /* Close the API connection before opening the WebSocket, because the node limits the number of API connections. */
    gn_rpc_client_free(cli->client);
    cli->client = NULL;
    if (has_ticket)
        gn_id_print(id, &remote.peer);
    start_url(&url, cli, "/v1/streams/");
    gn_rpc_target_segment(&url, gn_slice_str(has_ticket ? id : peer));
    gn_rpc_target_raw(&url, "/");
    gn_rpc_target_segment(&url, gn_slice_str(remote.name));
    gn_rpc_target_raw(&url, "?credit=1&confirm=1");
    return run_pipe(cli, url.text, has_ticket ? peer : "");
}

static int cmd_pipe(struct gn_cli *cli)
{
    if (gn_cli_value(cli, "listen"))
        return listen_once(cli, gn_cli_value(cli, "listen"));
    if (gn_cli_value(cli, "allow") || gn_cli_value(cli, "ticket") || gn_cli_value(cli, "ttl") ||
        gn_cli_value(cli, "anyone"))
        return gn_cli_fail(GN_EXIT_USAGE, "--allow, --ticket, --ttl and --anyone require --listen NAME");
    if (cli->args_len == 0)
        return gn_cli_fail(GN_EXIT_USAGE, "missing argument: expected PEER SERVICE, a ticket, or --listen NAME");
    return dial(cli);
}

static const struct gn_cli_option pipe_options[] = {
    {"recv-only", 0, NULL, "send nothing, and do not read stdin"},
    {"listen", 0, "NAME", "offer the service NAME, and connect stdin and stdout to its first caller"},
    {"allow", 0, "PEER", "with --listen, allow the peer with this name or complete id (repeatable)"},
    {"ticket", 0, NULL,
     "with --listen, print a secret ticket for this one transfer to stderr, and allow peers with a valid ticket"},
    {"ttl", 0, "TIME", "make the printed ticket expire after this time"},
    {"anyone", 0, NULL, "with --listen, allow every peer in the network"},
    {0},
};

const struct gn_cli_command gn_cli_cmd_pipe = {
    .name = "pipe",
    .args = "[PEER [SERVICE]]",
    .summary = "connect stdin and stdout to a peer's service",
    .help = "Sends stdin to the service of PEER, and writes the service's output to stdout. Each direction ends\n"
            "separately. The exit code is 0 only if both directions were complete. If the other side is a pipe\n"
            "too, it has then written every byte. If stdin is a terminal and stdout is not, nothing is sent.\n"
            "--timeout limits the time to open the stream.\n\n"
            "PEER is a name, a complete id or ID@HOST:PORT. A ticket, or file:PATH for a file that contains one,\n"
            "replaces both arguments. For ssh, use -o ProxyCommand='ghostnet pipe %h ssh'.\n\n"
            "With --listen, the command waits for one caller instead, and exits when that stream has ended. No\n"
            "peer can connect unless you pass --allow, --ticket or --anyone.",
    .options = pipe_options,
    .args_max = 2,
    .run = cmd_pipe,
};
