/* node/peer/peer.c - the front end for a node that is embedded in another program. It parses the options and runs
 * the node on its own thread. */
#include <fcntl.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "base/check.h"
#include "base/os_io.h"
#include "node/api/declared.h"
#include "node/api/server.h"
#include "node/node.h"
#include "node/peer/fork.h"
#include "node/peer/op.h"
#include "rpc/server/server.h"

#define JOIN_TIMEOUT_S 3U
#define JOIN_TIMEOUT_S_MAX 60U
#define FETCH_TIMEOUT_S 60U
#define API_DRAIN_TIMEOUT GN_MS(200) /* Time that pending API requests get to finish during gn_peer_close. */
#define OPTION_MAX 64U

static_assert(GN_PEER_WHY_MAX == GN_WHY_MAX, "the node's error messages must fit the caller's buffer");

/* ---- Options --------------------------------------------------------------------------------------------------- */

/* Copies the caller's configuration, whose size depends on the header that the caller was compiled with. Missing
 * fields are set to zero, and fields that this version does not know must be zero. */
static enum gn_err read_config(struct gn_peer_config *out, char why[GN_PEER_WHY_MAX], const struct gn_peer_config *from)
{
    const size_t least = offsetof(struct gn_peer_config, log_data) + sizeof from->log_data, most = 4096;
    memset(out, 0, sizeof *out);
    if (from->size < least || from->size > most)
        return gn_peer_explain(why, GN_E_INVALID, "cannot start the embedded node", "",
                               "the configuration was not initialized. Call gn_peer_config_init first");
    for (size_t i = sizeof *out; i < from->size; i++)
        if (((const unsigned char *)from)[i] != 0)
            return gn_peer_explain(
                why, GN_E_UNSUPPORTED, "cannot start the embedded node", "",
                "the program sets a configuration field that this version of libghostnet does not support");
    memcpy(out, from, from->size < sizeof *out ? from->size : sizeof *out);
    if (!out->data_dir || !*out->data_dir)
        return gn_peer_explain(why, GN_E_INVALID, "cannot start the embedded node", "",
                               "no data folder is configured. Set data_dir");
    return GN_OK;
}

/* Finds a setting by its flag, such as "network", or by its section and name, such as "limits.up". */
static bool find_option(enum gn_config_key *key, const char *name)
{
    for (unsigned i = 0; i < GN_CONF_KEYS; i++) {
        const struct gn_config_row *row = gn_config_row((enum gn_config_key)i);
        const size_t len = strlen(row->section);
        if (strncmp(name, row->section, len) == 0 && name[len] == '.' && strcmp(name + len + 1U, row->name) == 0) {
            *key = (enum gn_config_key)i;
            return true;
        }
    }
    return gn_config_by_flag(name, key) != NULL;
}

static enum gn_err set_option(struct gn_config *config, char why[GN_PEER_WHY_MAX], const char *option)
{
    static const enum gn_config_key daemon_only[] = {GN_CONF_API,         GN_CONF_API_TLS,    GN_CONF_REDIS,
                                                     GN_CONF_REDIS_SPACE, GN_CONF_REDIS_MODE, GN_CONF_LOG_FORMAT,
                                                     GN_CONF_LOG_FILE};
    enum gn_config_key key = GN_CONF_KEYS;
    char name[OPTION_MAX] = "", detail[GN_CONF_WHY_MAX];
    const char *value = strchr(option, '=');
    if (value && (size_t)(value - option) < sizeof name)
        memcpy(name, option, (size_t)(value - option));
    if (!*name || !find_option(&key, name))
        return gn_peer_explain(
            why, GN_E_INVALID, "option", option,
            "unknown option. Expected FLAG=VALUE for a flag of 'ghostnet run', or SECTION.NAME=VALUE for a setting");
    for (size_t i = 0; i < GN_ARRAY_LEN(daemon_only); i++)
        if (key == daemon_only[i])
            return gn_peer_explain(why, GN_E_INVALID, "option", option,
                                   "this option applies only to 'ghostnet run', not to an embedded peer");
    const enum gn_err err = gn_config_set(config, detail, key, value + 1, GN_CONF_FROM_FLAG);
    return gn_peer_explain(why, err, "option", option, *detail ? detail : gn_err_text(err));
}

/* Configures the node to listen on a free port, unless the application has set `listen`. The setting stays marked as
 * a default value, because the node then tolerates a missing IPv6 stack. */
static enum gn_err listen_anywhere(struct gn_config *config, char why[GN_PEER_WHY_MAX])
{
    struct gn_config_value *listen = &config->values[GN_CONF_LISTEN];
    if (listen->source != GN_CONF_FROM_DEFAULT)
        return GN_OK;
    enum gn_err err = gn_config_set(config, why, GN_CONF_LISTEN, "0.0.0.0:0", GN_CONF_FROM_FILE);
    if (!err)
        err = gn_config_set(config, why, GN_CONF_LISTEN, "[::]:0", GN_CONF_FROM_FILE);
    listen->source = GN_CONF_FROM_DEFAULT;
    return err;
}

static enum gn_err read_options(struct gn_peer *p, char why[GN_PEER_WHY_MAX], const struct gn_peer_config *from)
{
    char listen[OPTION_MAX + 8U];
    enum gn_err err = GN_OK;
    if (from->listen) {
        (void)snprintf(listen, sizeof listen, "listen=%s", from->listen);
        err = set_option(&p->config, why, listen);
    }
    for (const char *const *option = from->options; !err && option && *option; option++)
        err = set_option(&p->config, why, *option);
    if (!err)
        err = listen_anywhere(&p->config, why);
    const unsigned join = from->join_timeout_s ? from->join_timeout_s : JOIN_TIMEOUT_S;
    p->join_timeout_s = join < JOIN_TIMEOUT_S_MAX ? join : JOIN_TIMEOUT_S_MAX;
    p->fetch_timeout = GN_SECONDS(from->fetch_timeout_s ? from->fetch_timeout_s : FETCH_TIMEOUT_S);
    p->log = from->log;
    p->log_data = from->log_data;
    return err;
}

static void on_log(void *data, enum gn_log_level level, const char *event, const struct gn_field *fields,
                   size_t fields_len)
{
    const struct gn_peer *p = data;
    char line[GN_LOG_LINE_MAX];
    size_t len = gn_log_format_text(line, "", level, event, fields, fields_len);
    while (len > 0 && line[len - 1] == '\n')
        line[--len] = '\0';
    p->log(p->log_data, line);
}

/* ---- The event loop's thread ---- */

static void begin_closing(struct gn_peer *p)
{
    gn_peer_lock(p);
    if (!p->closing)
        (void)uv_async_send(&p->wake);
    p->closing = true;
    GN_CHECK(pthread_cond_broadcast(&p->changed) == 0);
    gn_peer_unlock(p);
}

static bool is_closing(struct gn_peer *p)
{
    gn_peer_lock(p);
    const bool closing = p->closing;
    gn_peer_unlock(p);
    return closing;
}

static void on_api_drained(void *node)
{
    gn_node_close(node);
}

/* Closes the API server, if there is one, and then the node's services. */
static void close_node(struct gn_peer *p)
{
    if (p->api)
        gn_rpc_server_drain(p->api, API_DRAIN_TIMEOUT, on_api_drained, p->node);
    else
        gn_node_close(p->node);
}

static void on_wake(uv_async_t *wake)
{
    struct gn_peer *p = wake->data;
    /* Read the closing flag before draining the queue. No operation can be queued once the flag is set, so none is
     * left behind at shutdown. */
    const bool closing = is_closing(p);
    gn_peer_run_queued(p);
    if (!closing)
        return;
    gn_peer_cancel_running(p);
    gn_peer_end_subscriptions(p);
    uv_close((uv_handle_t *)wake, NULL);
    gn_node_drain(p->node);
    close_node(p);
}

/* Frees the node and unlocks its data folder. Closing the lock file is not enough, because a child that was forked a
 * moment ago may not have closed its copy of the descriptor yet. */
static void free_node(struct gn_peer *p)
{
    const int lock = p->node->dir.lock_fd;
    p->node->dir.lock_fd = -1;
    gn_node_free(p->node);
    gn_rpc_server_free(p->api);
    (void)fcntl(lock, F_OFD_SETLK, &(struct flock){.l_type = F_UNLCK, .l_whence = SEEK_SET});
    (void)close(lock);
    if (p->fork_guard >= 0)
        (void)close(p->fork_guard);
}

static void *run_node(void *peer)
{
    struct gn_peer *p = peer;
    /* This call takes the mutex, which makes the thread wait until start_threads has stored both thread ids. */
    (void)is_closing(p);
    gn_node_run(p->node);
    gn_peer_fail_running(p);
    free_node(p);
    return NULL;
}

/* ---- Startup and shutdown ---- */

/* Starts the callback thread and the event loop's thread. Returns false, with neither thread running, on failure. */
static bool start_threads(struct gn_peer *p)
{
    gn_peer_lock(p);
    const bool first = pthread_create(&p->callback_thread, NULL, gn_peer_deliver_messages, p) == 0;
    const bool both = first && pthread_create(&p->loop_thread, NULL, run_node, p) == 0;
    p->closing = !both;
    gn_peer_unlock(p);
    if (first && !both)
        (void)pthread_join(p->callback_thread, NULL);
    return both;
}

static enum gn_err start_loop(struct gn_peer *p, char why[GN_PEER_WHY_MAX])
{
    const enum gn_err err = gn_peer_fork_guard_open(&p->fork_guard, &p->node->loop, p->node->dir.path);
    if (err)
        return gn_peer_explain(why, err, "cannot start the embedded node", "", gn_err_text(err));
    /* This cannot fail, because the loop has already created its eventfd. */
    (void)uv_async_init(&p->node->loop, &p->wake, on_wake);
    p->wake.data = p;
    if (start_threads(p))
        return GN_OK;
    uv_close((uv_handle_t *)&p->wake, NULL);
    return gn_peer_explain(why, GN_E_SYSTEM, "cannot start the embedded node", "",
                           "the system refused to start another thread");
}

static enum gn_err open_node(struct gn_peer *p, char why[GN_PEER_WHY_MAX], const struct gn_peer_config *from)
{
    struct gn_node_config config = {.settings = &p->config, .data_dir = from->data_dir, .log.level = GN_LOG_OFF};
    enum gn_err err = GN_OK;
    if (p->log) {
        config.log = (struct gn_log){.sink = on_log, .sink_data = p};
        err = gn_log_level_parse(&config.log.level, gn_config_text(&p->config, GN_CONF_LOG_LEVEL));
    }
    if (!err)
        err = gn_node_new(&p->node, why, &config);
    if (err)
        return err;
    if (from->serve_api)
        err = gn_api_server_open(&p->api, why, p->node);
    if (!err)
        err = gn_api_declared_join(p->node, why);
    if (!err)
        err = gn_node_start(p->node, why);
    if (!err)
        err = start_loop(p, why);
    if (err) {
        close_node(p);
        free_node(p);
    }
    return err;
}

/* Opens the node with signals blocked, so that the new threads inherit that mask. The application's threads then
 * receive all signals, and a broken connection cannot kill the process with SIGPIPE. Signals that indicate a crash
 * stay unblocked. */
static enum gn_err open_without_signals(struct gn_peer *p, char why[GN_PEER_WHY_MAX], const struct gn_peer_config *from)
{
    static const int crashes[] = {SIGSEGV, SIGBUS, SIGFPE, SIGILL, SIGTRAP, SIGSYS, SIGABRT};
    sigset_t blocked, before;
    (void)sigfillset(&blocked);
    for (size_t i = 0; i < GN_ARRAY_LEN(crashes); i++)
        (void)sigdelset(&blocked, crashes[i]);
    (void)pthread_sigmask(SIG_BLOCK, &blocked, &before);
    const enum gn_err err = open_node(p, why, from);
    (void)pthread_sigmask(SIG_SETMASK, &before, NULL);
    return err;
}

/* Allocates and initializes a struct gn_peer, without creating its node. Returns NULL if memory runs out. */
static struct gn_peer *allocate_peer(void)
{
    pthread_condattr_t monotonic;
    struct gn_peer *p = calloc(1, sizeof *p);
    if (!p || gn_config_init(&p->config)) {
        free(p);
        return NULL;
    }
    GN_CHECK(pthread_condattr_init(&monotonic) == 0 && pthread_condattr_setclock(&monotonic, CLOCK_MONOTONIC) == 0);
    GN_CHECK(pthread_mutex_init(&p->mutex, NULL) == 0 && pthread_cond_init(&p->changed, &monotonic) == 0);
    (void)pthread_condattr_destroy(&monotonic);
    struct gn_list *const lists[] = {&p->running, &p->subscriptions, &p->queued, &p->ready, &p->unread.queues};
    for (size_t i = 0; i < GN_ARRAY_LEN(lists); i++)
        gn_list_init(lists[i]);
    p->pid = getpid();
    p->fork_guard = -1;
    p->refs = 1;
    return p;
}

enum gn_err gn_peer_new(struct gn_peer **peer, char why[GN_PEER_WHY_MAX], const struct gn_peer_config *config)
{
    struct gn_peer_config from;
    char reason[GN_PEER_WHY_MAX] = "";
    *peer = NULL;
    enum gn_err err = read_config(&from, why, config);
    if (err)
        return err;
    struct gn_peer *p = allocate_peer();
    if (!p)
        return gn_peer_explain(why, GN_E_NO_MEMORY, "cannot start the embedded node", "", gn_err_text(GN_E_NO_MEMORY));
    gn_os_io_reserve_standard_streams();
    p->ready_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    if (p->ready_fd < 0)
        err = gn_peer_explain(reason, GN_E_DESCRIPTORS, "cannot start the embedded node", "",
                              gn_err_text(GN_E_DESCRIPTORS));
    if (!err)
        err = read_options(p, reason, &from);
    if (!err)
        err = open_without_signals(p, reason, &from);
    if (why)
        memcpy(why, reason, sizeof reason);
    if (err)
        gn_peer_release(p);
    else
        *peer = p;
    return err;
}

enum gn_err gn_peer_close(struct gn_peer *peer)
{
    if (!peer || gn_peer_is_inherited(peer))
        return GN_OK;
    if (pthread_equal(pthread_self(), peer->callback_thread) || pthread_equal(pthread_self(), peer->loop_thread))
        return GN_E_REFUSED;
    begin_closing(peer);
    (void)pthread_join(peer->loop_thread, NULL);
    (void)pthread_join(peer->callback_thread, NULL);
    gn_peer_free_messages(peer);
    gn_peer_release(peer);
    return GN_OK;
}
