/* node/daemon/daemon.c - owns a node and connects it to the process: log output, API listeners, signals, the service
 * manager and the shutdown deadline. */
#include "node/daemon/daemon.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "base/check.h"
#include "base/os_clock.h"
#include "base/os_log.h"
#include "base/os_malloc.h"
#include "node/api/declared.h"
#include "node/api/server.h"
#include "node/codes/codes.h"
#include "node/daemon/https.h"
#include "node/daemon/reload.h"
#include "node/daemon/slow_start.h"
#include "node/state.h"
#include "node/streams/streams.h"
#include "node/system/os_notify.h"
#include "node/system/os_owner.h"
#include "rpc/redis/uv_listener.h"

#define API_DRAIN_TIMEOUT GN_MS(2000) /* How long a shutdown waits for pending API requests. */
/* Time limit for the shutdown, chosen so that the process exits within five seconds of a stop request. */
#define SHUTDOWN_TIMEOUT_MS 4750U

static const int signal_numbers[] = {SIGINT, SIGTERM, SIGHUP};

struct gn_daemon {
    struct gn_node *node;
    struct gn_rpc_server *api;
    struct gn_redis_listener *redis; /* NULL unless the setting is used. */
    const struct gn_daemon_started *started;
    struct gn_https https;
    struct gn_reload reload;
    struct gn_daemon_restart *restart;
    char program[PATH_MAX]; /* The path of the ghostnet program, which is running. */
    struct gn_os_log log_sink;
    int log_file; /* The descriptor of the log file, or 0 if the log is written to stderr. */
    uv_signal_t signals[GN_ARRAY_LEN(signal_numbers)];
    uv_timer_t watchdog; /* Sends keep-alive messages to the service manager. */
    uv_timer_t deadline; /* Exits the process if the shutdown takes too long. */
    clock_t cpu_at_upkeep;
    bool restarts;            /* True if the node is stopping in order to be started again. */
    bool stops_with_terminal; /* True if the process started in a terminal and without nohup. */
};

/* ---- Log output ---- */

/* Switches the log to a newly opened file. The previous file is closed last, so no line is lost. */
static enum gn_err open_log_file(struct gn_daemon *d, const char *path)
{
    const int old = d->log_file, file = open(path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0640);
    if (file < 0)
        return gn_err_from_errno(errno);
    if (file > 0)
        gn_os_log_set_fd(&d->log_sink, file);
    d->log_file = file;
    if (old > 0)
        (void)close(old);
    return GN_OK;
}

/* Opens the log file again, because logrotate may have renamed it. */
static void reopen_log(struct gn_daemon *d)
{
    const char *path = gn_config_text(d->node->config, GN_CONF_LOG_FILE);
    const enum gn_err err = d->log_file > 0 ? open_log_file(d, path) : GN_OK;
    if (err)
        GN_LOG(&d->node->log, GN_LOG_WARN, "log.not_reopened", GN_F_STR("file", path), GN_F_ERR("err", err));
}

static enum gn_err open_log(struct gn_daemon *d, char why[GN_WHY_MAX], const struct gn_config *settings)
{
    const bool json = strcmp(gn_config_text(settings, GN_CONF_LOG_FORMAT), "json") == 0;
    const char *no_color = getenv("NO_COLOR"), *path = gn_config_text(settings, GN_CONF_LOG_FILE);
    const bool colours = !json && !*path && isatty(STDERR_FILENO) && !(no_color && *no_color);
    enum gn_err err = gn_os_log_init(&d->log_sink, STDERR_FILENO, json ? GN_OS_LOG_JSON : GN_OS_LOG_TEXT, colours);
    if (err)
        return gn_why_fail(why, err, "cannot open", "the log", "try again");
    err = *path ? open_log_file(d, path) : GN_OK;
    if (!err)
        return GN_OK;
    gn_os_log_fini(&d->log_sink);
    return gn_why_fail(why, err, "cannot write the log to", path, "check the setting 'file' in section [log]");
}

static void warn_about_folder(struct gn_node *n)
{
    const char *remote = gn_datadir_remote(n->dir.path);
    if (remote)
        GN_LOG(&n->log, GN_LOG_WARN, "folder.remote", GN_F_STR("folder", n->dir.path), GN_F_STR("on", remote),
               GN_F_STR("advice", "the databases are not safe on a network file system. Use a local disk"));
    if (n->dir.open_to_others)
        GN_LOG(&n->log, GN_LOG_WARN, "folder.open", GN_F_STR("folder", n->dir.path),
               GN_F_STR("advice", "other users can write to the data folder. Restrict it with chmod go-w"));
}

/* ---- Service manager ---- */

static void notify_manager(struct gn_daemon *d, const char *state)
{
    const enum gn_err err = gn_os_notify(state);
    if (err && err != GN_E_NOT_FOUND)
        GN_LOG(&d->node->log, GN_LOG_WARN, "manager.not_told", GN_F_STR("state", state), GN_F_ERR("err", err));
}

static void on_watchdog(uv_timer_t *timer)
{
    notify_manager(timer->data, "WATCHDOG=1");
}

/* The service manager's watchdog keeps running during a restart inside the process, and READY=1 does not reset it.
 * Each run of the event loop therefore resets the watchdog at its start, at each half interval, and before a restart.
 */
static void run_with_watchdog(struct gn_daemon *d)
{
    const uint64_t half_interval_ms = gn_os_notify_watchdog() / 2000U;
    if (half_interval_ms > 0)
        (void)uv_timer_start(&d->watchdog, on_watchdog, 0, half_interval_ms);
    gn_node_run(d->node);
    if (half_interval_ms > 0 && d->restarts)
        on_watchdog(&d->watchdog);
}

static void on_ready(void *data)
{
    struct gn_daemon *d = data;
    struct gn_addr listen[2];
    char text[GN_ADDR_TEXT_MAX], id[GN_ID_TEXT_LEN + 1];
    if (!d->started->call(d->started->data)) {
        (void)raise(SIGTERM); /* The node must not be stopped from inside its own start. */
        return;
    }
    (void)gn_os_owner_hand_over(d->node->dir.path, d->node->dir.locked_at); /* The node may not stop cleanly. */
    if (d->log_file > 0)
        gn_os_owner_hand_over_new(gn_config_text(d->node->config, GN_CONF_LOG_FILE));
    (void)gn_host_listen(d->node->host, listen);
    gn_addr_print(text, &listen[0]);
    gn_id_print(id, gn_host_id(d->node->host));
    (void)printf("ready id=%s listen=%s api=%s%s%s%s%s\n", id, text, d->node->api_url,
                 d->https.url[0] ? " api-tls=" : "", d->https.url, d->redis ? " redis=" : "",
                 d->redis ? gn_redis_listener_address(d->redis) : "");
    (void)fflush(stdout);
    notify_manager(d, "READY=1");
}

/* ---- Reload and upkeep ---- */

/* Logs a failure, and describes that failure in `why`. */
static enum gn_err reload_token_list(struct gn_daemon *d, char why[GN_RELOAD_WHY_MAX])
{
    char detail[GN_WHY_MAX];
    const enum gn_err err = gn_api_server_load_token_list(d->api, detail, d->node);
    (void)snprintf(d->node->token_list_error, sizeof d->node->token_list_error, "%.200s", err ? detail : "");
    if (err) {
        (void)snprintf(why, GN_RELOAD_WHY_MAX, "%.450s. The previous tokens are still valid", detail);
        GN_LOG(&d->node->log, GN_LOG_WARN, "config.not_reloaded", GN_F_ERR("err", err), GN_F_STR("why", why));
    }
    return err;
}

/* Before systemd runs ExecReload, it gives the whole StateDirectory back to the unit's own group. */
static void readmit_group(struct gn_daemon *d)
{
    struct gn_node *n = d->node;
    const char *group = gn_config_text(n->config, GN_CONF_API_GROUP), *redis = gn_config_text(n->config, GN_CONF_REDIS);
    char api[PATH_MAX];
    if (!*group)
        return;
    enum gn_err err = gn_datadir_join(api, n->dir.path, "api.sock");
    if (!err)
        err = gn_datadir_admit_group(&n->dir, api, group);
    if (!err && redis[0] == '/')
        err = gn_datadir_admit_group(&n->dir, redis, group);
    if (err)
        GN_LOG(&n->log, GN_LOG_WARN, "config.not_reloaded", GN_F_ERR("err", err),
               GN_F_STR("why", "cannot give API access to the group in api.group"));
}

static void on_reload_request(void *data, struct gn_api_call *call)
{
    struct gn_daemon *d = data;
    struct gn_reload_change changes[GN_CONF_KEYS];
    struct gn_api_change items[GN_CONF_KEYS];
    char why[GN_RELOAD_WHY_MAX];
    size_t len = 0;
    reopen_log(d);
    readmit_group(d);
    const enum gn_err err = gn_reload_settings(&d->reload, d->node, changes, &len, why);
    const enum gn_err cert_err = gn_https_reload(&d->https);
    const enum gn_err tokens_err = reload_token_list(d, why);
    if (err || tokens_err) {
        gn_api_fail(call, tokens_err ? tokens_err : err, why);
        return;
    }
    if (cert_err) {
        gn_api_fail(call, GN_E_INVALID,
                    "the settings were reloaded, but the API's certificate or key was rejected, so the previous "
                    "certificate stays in use. Check that the key belongs to the certificate");
        return;
    }
    for (size_t i = 0; i < len; i++) {
        const struct gn_config_row *row = gn_config_row(changes[i].key);
        items[i] = (struct gn_api_change){.section = row->section, .name = row->name, .applied = changes[i].applied};
    }
    gn_api_done(call, &(struct gn_api_changes){.items = items, .len = len});
}

static enum gn_err save_setting(void *data, char *why, enum gn_config_key key, const char *value)
{
    struct gn_daemon *d = data;
    return gn_reload_save(&d->reload, d->node, why, key, value);
}

/* Reloads the settings after SIGHUP. It sends RELOADING and then READY to systemd, which meanwhile delays the jobs
 * that depend on the new settings. */
static void reload_on_signal(struct gn_daemon *d)
{
    struct gn_reload_change changes[GN_CONF_KEYS];
    char state[64], why[GN_RELOAD_WHY_MAX];
    size_t len = 0;
    (void)snprintf(state, sizeof state, "RELOADING=1\nMONOTONIC_USEC=%llu", (unsigned long long)gn_os_clock_now());
    notify_manager(d, state);
    reopen_log(d);
    readmit_group(d);
    /* The result is ignored, because gn_reload_settings logs its own errors. */
    (void)gn_reload_settings(&d->reload, d->node, changes, &len, why);
    (void)gn_https_reload(&d->https); /* It logs its own errors. */
    (void)reload_token_list(d, why);
    notify_manager(d, "READY=1");
}

#define BUSY_CPU_S 10U /* A node that uses this much CPU time between two upkeeps is busy. */

static void on_upkeep(void *data)
{
    struct gn_daemon *d = data;
    char why[GN_RELOAD_WHY_MAX];
    if (*gn_config_text(d->node->config, GN_CONF_API_TOKEN_LIST))
        (void)reload_token_list(d, why);
    gn_https_upkeep(&d->https);
    gn_api_declared_upkeep(d->node);
    /* Trimming a large heap pauses the requests, and a busy node would soon need the memory again. */
    const clock_t cpu = clock();
    if ((unsigned long)cpu - (unsigned long)d->cpu_at_upkeep < BUSY_CPU_S * (unsigned long)CLOCKS_PER_SEC)
        (void)malloc_trim(0);
    d->cpu_at_upkeep = cpu;
}

/* ---- Shutdown and signals ---- */

static void on_deadline(uv_timer_t *timer)
{
    struct gn_daemon *d = timer->data;
    if (gn_node_is_handing_over(d->node)) {
        (void)uv_timer_start(timer, on_deadline, SHUTDOWN_TIMEOUT_MS, 0);
        return;
    }
    /* It is safe to exit now, because acknowledged writes are already on disk. Peers are merely not notified of the
     * shutdown. */
    GN_LOG_PLAIN(&d->node->log, GN_LOG_WARN, "node.drain.late");
    gn_store_close(d->node->store);
    _exit(0);
}

static void on_api_drained(void *node)
{
    gn_node_close(node);
}

static void drain_daemon(struct gn_daemon *d)
{
    const gn_time_us departure = gn_config_bool(d->node->config, GN_CONF_EPHEMERAL) ? GN_NODE_DEPARTURE_TIME : 0;
    gn_node_drain(d->node);
    (void)uv_timer_start(&d->deadline, on_deadline, SHUTDOWN_TIMEOUT_MS + departure / GN_MS(1), 0);
    gn_redis_listener_close(d->redis);
    gn_rpc_server_drain(d->api, API_DRAIN_TIMEOUT, on_api_drained, d->node);
}

static void stop_daemon(void *data)
{
    struct gn_daemon *d = data;
    d->restarts = false;
    d->started->stopping();
    if (d->node->draining)
        return;
    notify_manager(d, "STOPPING=1");
    drain_daemon(d);
}

/* Reloads the settings first, so that an invalid file is reported while the node can still keep running. */
static void restart_daemon(void *data, struct gn_api_call *call)
{
    struct gn_daemon *d = data;
    struct gn_reload_change changes[GN_CONF_KEYS];
    char why[GN_RELOAD_WHY_MAX] = "the node is already stopping";
    size_t len = 0;
    const enum gn_err err =
        d->node->draining ? GN_E_CLOSED : gn_reload_settings(&d->reload, d->node, changes, &len, why);
    if (err) {
        gn_api_fail(call, err, why);
        return;
    }
    gn_api_done(call, NULL);
    d->restarts = true;
    (void)gn_host_listen(d->node->host, d->restart->listen);
    drain_daemon(d);
}

/* Returns true if the process has a controlling terminal that is still open. */
static bool has_terminal(void)
{
    const int fd = open("/dev/tty", O_RDWR | O_NOCTTY | O_CLOEXEC | O_NONBLOCK);
    if (fd >= 0)
        (void)close(fd);
    return fd >= 0;
}

/* SIGINT and SIGTERM stop the node. SIGHUP reloads the settings, unless it was sent because the terminal was closed. */
static void on_signal(uv_signal_t *handle, int number)
{
    struct gn_daemon *d = handle->data;
    GN_LOG(&d->node->log, GN_LOG_INFO, "node.signal", GN_F_I64("number", number));
    if (number != SIGHUP || (d->stops_with_terminal && !has_terminal()))
        stop_daemon(d);
    else if (!d->node->draining) /* During a shutdown, the services that would apply the settings may be closed. */
        reload_on_signal(d);
}

/* ---- Startup ---- */

/* Prefers the port from before a restart, so that an open dashboard and other clients can reconnect. */
static enum gn_err listen_for_api(struct gn_daemon *d, struct gn_addr *bound, const struct gn_addr *addr)
{
    struct gn_addr same = *addr;
    same.port = d->restart->api_port;
    if (addr->port == 0 && same.port != 0 && gn_rpc_server_listen_tcp(d->api, bound, &same) == GN_OK)
        return GN_OK;
    return gn_rpc_server_listen_tcp(d->api, bound, addr);
}

static enum gn_err open_api(struct gn_daemon *d, char why[GN_WHY_MAX])
{
    struct gn_node *n = d->node;
    enum gn_err err = gn_api_server_open(&d->api, why, n);
    if (err)
        return err;
    const char *text = gn_config_text(n->config, GN_CONF_API);
    struct gn_addr addr, bound;
    char bound_text[GN_ADDR_TEXT_MAX];
    err = gn_addr_parse(&addr, text, strlen(text));
    if (!err)
        err = listen_for_api(d, &bound, &addr);
    if (err)
        return gn_why_fail(why, err, "cannot listen on", text,
                           "choose another address with --api (port 0 picks a free port)");
    d->restart->api_port = bound.port;
    gn_services_protect_port(&n->streams->services, bound.port);
    gn_addr_print(bound_text, &bound);
    (void)snprintf(n->api_url, sizeof n->api_url, "http://%s", bound_text);
    if (!gn_addr_is_loopback(&bound))
        GN_LOG(&n->log, GN_LOG_WARN, "api.clear_text", GN_F_STR("api", bound_text),
               GN_F_STR("hint", "anyone who can see the traffic can read the API token. Use --api-tls"));
    return gn_https_open(&d->https, why, n, d->api);
}

static enum gn_err open_redis(struct gn_daemon *d, char why[GN_WHY_MAX])
{
    const struct gn_node *n = d->node;
    const char *address = gn_config_text(n->config, GN_CONF_REDIS),
               *group = gn_config_text(n->config, GN_CONF_API_GROUP);
    if (!*address)
        return GN_OK;
    const bool is_primary = strcmp(gn_config_text(n->config, GN_CONF_REDIS_MODE), "primary") == 0;
    enum gn_err err =
        gn_redis_listener_new(&d->redis, d->api, address, gn_config_text(n->config, GN_CONF_REDIS_SPACE), is_primary);
    if (!err && *group && address[0] == '/')
        err = gn_datadir_admit_group(&n->dir, address, group);
    return err ? gn_why_fail(why, err, "cannot listen on", address, "choose another address with --redis") : GN_OK;
}

static enum gn_err open_codes(struct gn_daemon *d, char why[GN_WHY_MAX])
{
    size_t len = sizeof d->program;
    if (uv_exepath(d->program, &len) != 0 || access(d->program, X_OK) != 0) /* An upgrade has replaced the file. */
        (void)snprintf(d->program, sizeof d->program, "/proc/self/exe");
    d->node->codes = gn_codes_new(&d->node->loop, d->program, d->node->dir.path);
    return d->node->codes ? GN_OK : gn_why_fail(why, GN_E_NO_MEMORY, "cannot start", "the API", "free some memory");
}

static enum gn_err watch_signals(struct gn_daemon *d, char why[GN_WHY_MAX])
{
    struct sigaction hangup;
    d->stops_with_terminal = sigaction(SIGHUP, NULL, &hangup) == 0 && hangup.sa_handler != SIG_IGN && has_terminal();
    for (size_t i = 0; i < GN_ARRAY_LEN(d->signals); i++)
        if (uv_signal_start(&d->signals[i], on_signal, signal_numbers[i]) != 0)
            return gn_why_fail(why, GN_E_SYSTEM, "cannot install", "the signal handlers", "try again");
    return GN_OK;
}

/* Opens the API and runs the node. Before returning, starts to close the daemon's handles in the node's loop. */
static enum gn_err serve(struct gn_daemon *d, char why[GN_WHY_MAX])
{
    uv_handle_t *const handles[] = {(uv_handle_t *)&d->signals[0], (uv_handle_t *)&d->signals[1],
                                    (uv_handle_t *)&d->signals[2], (uv_handle_t *)&d->watchdog,
                                    (uv_handle_t *)&d->deadline};
    for (size_t i = 0; i < GN_ARRAY_LEN(d->signals); i++)
        (void)uv_signal_init(&d->node->loop, &d->signals[i]);
    (void)uv_timer_init(&d->node->loop, &d->watchdog);
    (void)uv_timer_init(&d->node->loop, &d->deadline);
    for (size_t i = 0; i < GN_ARRAY_LEN(handles); i++) {
        handles[i]->data = d;
        uv_unref(handles[i]); /* These handles must not keep the event loop running after the node has closed. */
    }
    enum gn_err err = open_api(d, why);
    if (!err)
        err = open_redis(d, why);
    if (!err)
        err = open_codes(d, why);
    if (!err)
        err = watch_signals(d, why);
    if (!err)
        err = gn_api_declared_join(d->node, why);
    if (!err) {
        warn_about_folder(d->node);
        err = gn_node_start(d->node, why);
    }
    if (!err)
        run_with_watchdog(d);
    else if (d->api)
        gn_rpc_server_drain(d->api, 0, on_api_drained, d->node);
    gn_redis_listener_close(d->redis);
    for (size_t i = 0; i < GN_ARRAY_LEN(handles); i++)
        uv_close(handles[i], NULL);
    return err;
}

enum gn_err gn_daemon_run(char why[GN_WHY_MAX], struct gn_daemon_restart *restart, const struct gn_config *settings,
                          const char *data_dir, const struct gn_daemon_started *started)
{
    struct gn_daemon d = {.started = started, .restart = restart};
    struct gn_node_config config = {.settings = settings,
                                    .data_dir = data_dir,
                                    .previous = {restart->listen[0], restart->listen[1]},
                                    .log = {.sink = gn_os_log_sink, .sink_data = &d.log_sink},
                                    .hooks = {.ready = on_ready,
                                              .upkeep = on_upkeep,
                                              .stop = stop_daemon,
                                              .reload = on_reload_request,
                                              .restart = restart_daemon,
                                              .save_setting = save_setting,
                                              .owner = &d}};
    enum gn_err err = gn_log_level_parse(&config.log.level, gn_config_text(settings, GN_CONF_LOG_LEVEL));
    GN_CHECK(err == GN_OK); /* The level was validated when the setting was parsed. */
    restart->is_requested = false;
    err = open_log(&d, why, settings);
    if (err)
        return err;
    gn_reload_init(&d.reload, settings);
    struct gn_slow_start *slow_start = gn_slow_start_watch();
    /* A new node has large buffers that stay mostly unused. Whenever the heap grows for one of them, calloc clears the
     * padding at the heap's old top, and thereby makes those pages resident. */
    (void)mallopt(M_TOP_PAD, 0);
    err = gn_node_new(&d.node, why, &config);
    (void)mallopt(M_TOP_PAD, 128 * 1024); /* This is the default. */
    gn_slow_start_end(slow_start);
    if (!err)
        err = serve(&d, why);
    gn_node_free(d.node);
    gn_redis_listener_free(d.redis);
    gn_rpc_server_free(d.api);
    gn_reload_fini(&d.reload);
    gn_os_log_fini(&d.log_sink);
    if (d.log_file > 0)
        (void)close(d.log_file);
    restart->is_requested = !err && d.restarts;
    return err;
}
