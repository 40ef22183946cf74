/* node/daemon/daemon.c - what only a node has that is a program of its own: a log on stderr, the control API, signals,
 * what the service manager is told, the line that says that it is ready, and an end that waits for nothing too long. */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/check.h"
#include "base/os_clock.h"
#include "node/api/api.h"
#include "node/daemon/reload.h"
#include "node/state.h"
#include "node/system/os_notify.h"

/* ---- The log --------------------------------------------------------------------------------------------------- */

static void on_log(void *data, enum gn_log_level level, const char *event, const struct gn_field *fields,
                   size_t fields_len)
{
    struct gn_node *n = data;
    if (level <= n->log_level)
        gn_os_log_sink(&n->log_sink, level, event, fields, fields_len);
    if (level <= GN_LOG_INFO)
        gn_log_tail_add(&n->log_tail, level, event, fields, fields_len);
    gn_recent_errors_note(&n->troubles, level, event, fields, fields_len, gn_os_clock_boot());
}

/* Until it is closed the old file takes what is written. */
static enum gn_err open_log_file(struct gn_node *n)
{
    const char *path = gn_config_text(n->config, GN_CONF_LOG_FILE);
    const int old = n->log_file, file = *path ? open(path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0640) : 0;
    if (file < 0)
        return gn_err_from_errno(errno);
    if (file > 0)
        gn_os_log_set_fd(&n->log_sink, file);
    n->log_file = file;
    if (old > 0)
        (void)close(old);
    return GN_OK;
}

void gn_daemon_reopen_log(struct gn_node *n)
{
    const enum gn_err err = n->log_file > 0 ? open_log_file(n) : GN_OK;
    if (err)
        GN_LOG(&n->log, GN_LOG_WARN, "log.not_reopened", GN_F_STR("file", gn_config_text(n->config, GN_CONF_LOG_FILE)),
               GN_F_ERR("err", err));
}

enum gn_err gn_daemon_open_log(struct gn_node *n, char why[GN_WHY_MAX])
{
    bool json = strcmp(gn_config_text(n->config, GN_CONF_LOG_FORMAT), "json") == 0;
    const char *no_color = getenv("NO_COLOR"), *path = gn_config_text(n->config, GN_CONF_LOG_FILE);
    bool colours = !json && !*path && isatty(STDERR_FILENO) && !(no_color && *no_color);
    enum gn_err err = gn_os_log_init(&n->log_sink, STDERR_FILENO, json ? GN_OS_LOG_JSON : GN_OS_LOG_TEXT, colours);
    if (!err) {
        err = gn_log_tail_init(&n->log_tail);
        if (!err) {
            err = gn_recent_errors_init(&n->troubles);
            if (err)
                gn_log_tail_fini(&n->log_tail);
        }
        if (err)
            gn_os_log_fini(&n->log_sink);
    }
    if (err)
        return gn_why_fail(why, err, "cannot open the log", "", "try again");
    n->log_ready = true;
    err = open_log_file(n);
    if (err)
        return gn_why_fail(why, err, "cannot write the log into", path, "check the setting file in [log]");
    err = gn_log_level_parse(&n->log_level, gn_config_text(n->config, GN_CONF_LOG_LEVEL));
    n->log = (struct gn_log){
        .level = n->log_level < GN_LOG_INFO ? GN_LOG_INFO : n->log_level, .sink = on_log, .sink_data = n};
    return err;
}

void gn_daemon_close_log(struct gn_node *n)
{
    if (!n->log_ready)
        return;
    gn_recent_errors_fini(&n->troubles);
    gn_log_tail_fini(&n->log_tail);
    gn_os_log_fini(&n->log_sink);
    if (n->log_file > 0)
        (void)close(n->log_file);
}

/* ---- The control API ------------------------------------------------------------------------------------------- */

enum gn_err gn_daemon_open_api(struct gn_node *n, char why[GN_WHY_MAX])
{
    char path[PATH_MAX];
    struct gn_rpc_server_config config = {.alloc = gn_alloc_default(),
                                          .log = &n->log,
                                          .loop = &n->loop,
                                          .ops = &gn_node_api_ops,
                                          .node = n,
                                          .token = n->dir.token,
                                          .version = GN_VERSION};
    enum gn_err err = gn_datadir_join(path, n->dir.path, "api.sock");
    if (!err)
        err = gn_rpc_server_new(&n->rpc, &config);
    if (!err)
        err = gn_rpc_server_listen_unix(n->rpc, path);
    if (err)
        return gn_why_fail(why, err, "cannot listen on", path,
                           err == GN_E_INVALID ? "a socket path has at most 107 bytes: use a shorter --data-dir"
                                               : "check the data folder");
    const char *group = gn_config_text(n->config, GN_CONF_API_GROUP);
    err = *group ? gn_datadir_admit_group(&n->dir, path, group) : GN_OK;
    if (err)
        return gn_why_fail(why, err, "cannot let use the API the group", group,
                           "the setting group in [api] names a group that this user is in");
    const char *text = gn_config_text(n->config, GN_CONF_API);
    struct gn_addr addr, bound;
    char bound_text[GN_ADDR_TEXT_MAX];
    err = gn_addr_parse(&addr, text, strlen(text));
    if (!err)
        err = gn_rpc_server_listen_tcp(n->rpc, &bound, &addr);
    if (err)
        return gn_why_fail(why, err, "cannot listen on", text, "choose another address with --api (port 0 picks one)");
    gn_addr_print(bound_text, &bound);
    (void)snprintf(n->api_url, sizeof n->api_url, "http://%s", bound_text);
    if (!gn_addr_is_loopback(&bound))
        GN_LOG(&n->log, GN_LOG_WARN, "api.clear_text", GN_F_STR("api", bound_text),
               GN_F_STR("hint", "who sees the traffic sees the token: use --api-tls"));
    return gn_https_open(n, why);
}

/* ---- The service manager ---------------------------------------------------------------------------------------- */

static void notify_manager(struct gn_node *n, const char *state)
{
    const enum gn_err err = gn_os_notify(state);
    if (err && err != GN_E_NOT_FOUND)
        GN_LOG(&n->log, GN_LOG_WARN, "manager.not_told", GN_F_STR("state", state), GN_F_ERR("err", err));
}

static void on_watchdog(uv_timer_t *timer)
{
    notify_manager(timer->data, "WATCHDOG=1");
}

static void start_watchdog(struct gn_node *n)
{
    const uint64_t half_ms = gn_os_notify_watchdog() / 2000U;
    if (half_ms > 0 && n->signals_ready)
        (void)uv_timer_start(&n->watchdog, on_watchdog, half_ms, half_ms);
}

/* Between both messages the manager lets others wait who need the settings in force. */
static void reload(struct gn_node *n)
{
    char state[64];
    (void)snprintf(state, sizeof state, "RELOADING=1\nMONOTONIC_USEC=%llu", (unsigned long long)gn_os_clock_now());
    notify_manager(n, state);
    struct gn_reload_change changes[GN_CONF_KEYS];
    char why[GN_RELOAD_WHY_MAX];
    size_t len = 0;
    (void)gn_reload_settings(n, changes, &len, why); /* the log has it */
    gn_https_reload(n);
    notify_manager(n, "READY=1");
}

void gn_daemon_tell_ready(struct gn_node *n)
{
    struct gn_addr listen[2];
    char text[GN_ADDR_TEXT_MAX], id[GN_ID_TEXT_LEN + 1];
    (void)gn_host_listen(n->host, listen);
    gn_addr_print(text, &listen[0]);
    gn_id_print(id, gn_host_id(n->host));
    (void)printf("ready id=%s listen=%s api=%s%s%s\n", id, text, n->api_url, n->api_tls_url[0] ? " api-tls=" : "",
                 n->api_tls_url);
    (void)fflush(stdout);
    notify_manager(n, "READY=1");
    start_watchdog(n);
}

/* ---- Signals --------------------------------------------------------------------------------------------------- */

/* Does the process have a terminal, open and its own? */
static bool has_terminal(void)
{
    const int fd = open("/dev/tty", O_RDWR | O_NOCTTY | O_CLOEXEC | O_NONBLOCK);
    if (fd >= 0)
        (void)close(fd);
    return fd >= 0;
}

static void on_signal(uv_signal_t *handle, int number)
{
    struct gn_node *n = handle->data;
    GN_LOG(&n->log, GN_LOG_INFO, "node.signal", GN_F_I64("number", number));
    if (number != SIGHUP || (n->hangs_up && !has_terminal()))
        n->stop(n);
    else if (!n->draining) /* else parts that would take new settings are gone */
        reload(n);
}

enum gn_err gn_daemon_watch_signals(struct gn_node *n)
{
    uv_signal_t *const handles[] = {&n->sigint, &n->sigterm, &n->sighup};
    static const int numbers[] = {SIGINT, SIGTERM, SIGHUP};
    for (size_t i = 0; i < GN_ARRAY_LEN(handles); i++) {
        (void)uv_signal_init(&n->loop, handles[i]);
        handles[i]->data = n;
    }
    struct sigaction hangup;
    n->hangs_up = sigaction(SIGHUP, NULL, &hangup) == 0 && hangup.sa_handler != SIG_IGN && has_terminal();
    (void)uv_timer_init(&n->loop, &n->watchdog);
    n->watchdog.data = n;
    (void)uv_timer_init(&n->loop, &n->deadline);
    n->deadline.data = n;
    n->deadline_ready = true;
    n->signals_ready = true;
    for (size_t i = 0; i < GN_ARRAY_LEN(handles); i++)
        if (uv_signal_start(handles[i], on_signal, numbers[i]) != 0)
            return GN_E_SYSTEM;
    return GN_OK;
}

void gn_daemon_close_signals(struct gn_node *n)
{
    if (!n->signals_ready)
        return;
    n->signals_ready = false;
    uv_close((uv_handle_t *)&n->sigint, NULL);
    uv_close((uv_handle_t *)&n->sigterm, NULL);
    uv_close((uv_handle_t *)&n->sighup, NULL);
    uv_close((uv_handle_t *)&n->watchdog, NULL);
}

/* ---- The end --------------------------------------------------------------------------------------------------- */

static void on_deadline(uv_timer_t *timer)
{
    struct gn_node *n = timer->data;
    /* What is acknowledged is on the disk already: leaving now loses nothing but politeness. */
    GN_LOG_PLAIN(&n->log, GN_LOG_WARN, "node.drain.late");
    if (n->store)
        gn_store_close(n->store);
    _exit(0);
}

void gn_daemon_limit_drain(struct gn_node *n)
{
    notify_manager(n, "STOPPING=1");
    (void)uv_timer_start(&n->deadline, on_deadline, GN_NODE_DRAIN / 1000 - 250, 0);
    uv_unref((uv_handle_t *)&n->deadline);
}

void gn_daemon_close_deadline(struct gn_node *n)
{
    if (n->deadline_ready)
        uv_close((uv_handle_t *)&n->deadline, NULL);
    n->deadline_ready = false;
}
