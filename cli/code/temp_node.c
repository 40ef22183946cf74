/* cli/code/temp_node.c - starts a temporary node, and waits on its event loop for the peer, messages and the user. */
#include "cli/code/temp_node.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/os_clock.h"
#include "base/os_remove.h"
#include "base/units.h"
#include "cli/args/misplaced.h"
#include "cli/code/os_abandoned.h"
#include "cli/commands/common/prompt.h"
#include "node/traversal/traversal.h"
#include "transport/traversal/relay_limit.h"

#define TICK_MS 100U
#define YIELD_INTERVAL GN_MS(5)
#define ADVICE_MAX 1024U
#define ADVICE_VIA_MAX 3U
#define CODE_LIFETIME GN_MINUTES(60)
#define SEARCH_TIMEOUT GN_SECONDS(45)
#define VOLUNTEER_SEARCH_TIMEOUT GN_SECONDS(80) /* After failing puts, that search starts late. */
#define USED_CODE_HINT "The code may also have expired or been used already"
#define HINT_DELAY GN_SECONDS(8)
#define OTHER_COMMAND_DELAY GN_SECONDS(5)
#define REPORT_TIMEOUT GN_SECONDS(10)
#define REPORT_TIMEOUT_FAILED GN_SECONDS(1)

/* Reads a code from stdin. Skips empty lines, and joins a code that was wrapped at a hyphen. */
static bool read_code_lines(char *text, size_t cap)
{
    for (size_t len = 0; len + 1U < cap && fgets(text + len, (int)(cap - len), stdin);) {
        size_t end = len = strlen(text);
        while (end > 0 && strchr(" \t\r\n", text[end - 1U]))
            end--;
        if (end > 0 && text[end - 1U] != '-')
            break;
    }
    return text[0] != '\0';
}

int gn_temp_node_read_code(struct gn_code *out, struct gn_cli *cli)
{
    char line[256] = "", why[GN_CODE_WHY_MAX];
    const bool from_stdin = cli->args_len == 0 || strcmp(cli->args[0], "-") == 0;
    if (from_stdin && isatty(STDIN_FILENO))
        (void)fputs("Code: ", stderr);
    if (from_stdin && !read_code_lines(line, sizeof line))
        return gn_cli_fail(GN_EXIT_USAGE, "missing code: pass it as an argument, or as a line on stdin");
    for (int i = 0; !from_stdin && i < cli->args_len; i++)
        (void)snprintf(line + strlen(line), sizeof line - strlen(line), " %s", cli->args[i]);
    if (gn_cli_misplaced(gn_slice_str(line), GN_CLI_CODE, "a code"))
        return GN_EXIT_USAGE;
    return gn_code_parse(out, why, gn_slice_str(line)) ? gn_cli_fail(GN_EXIT_USAGE, "invalid code: %s", why)
                                                       : GN_EXIT_DONE;
}

/* ---- life cycle ---- */

/* The signals stay blocked until the process exits, and the timer polls for them. */
static void block_stop_signals(void)
{
    struct sigaction hangup;
    sigset_t set;
    (void)sigemptyset(&set);
    (void)sigaddset(&set, SIGINT);
    (void)sigaddset(&set, SIGTERM);
    if (sigaction(SIGHUP, NULL, &hangup) == 0 && hangup.sa_handler != SIG_IGN) /* nohup ignores SIGHUP. */
        (void)sigaddset(&set, SIGHUP);
    (void)sigprocmask(SIG_BLOCK, &set, NULL);
}

static void warn_of_relay_limit(struct gn_temp_node *t)
{
    const char *limit =
        t->node->reach ? gn_traversal_relay_limit(gn_traversal_trace(t->node->reach), NULL, gn_os_clock_now()) : NULL;
    if (!limit || limit == t->relay_limit)
        return;
    t->relay_limit = limit;
    gn_progress_end(&t->bar);
    gn_cli_say(t->cli, "warning: %s", limit);
}

static void on_signal_tick(uv_timer_t *timer)
{
    struct gn_temp_node *t = timer->data;
    sigset_t set;
    warn_of_relay_limit(t);
    t->interrupted = sigpending(&set) == 0 && (sigismember(&set, SIGINT) == 1 || sigismember(&set, SIGTERM) == 1 ||
                                               sigismember(&set, SIGHUP) == 1);
    t->interrupted = t->interrupted || gn_supervisor_has_left(t->cli);
}

static void on_temp_log(void *data, enum gn_log_level level, const char *event, const struct gn_field *fields,
                        size_t fields_len)
{
    char line[GN_LOG_LINE_MAX];
    (void)data;
    (void)fwrite(line, 1, gn_log_format_text(line, "", level, event, fields, fields_len), stderr);
}

static int create_temporary(char out[PATH_MAX])
{
    const char *base = getenv("TMPDIR");
    base = base && base[0] == '/' ? base : "/tmp";
    gn_os_abandoned_find(base, gn_os_remove_tree);
    if (gn_datadir_join(out, base, GN_ABANDONED_PREFIX "XXXXXX") == GN_OK && mkdtemp(out)) {
        gn_os_abandoned_mark(out);
        return GN_EXIT_DONE;
    }
    out[0] = '\0';
    return gn_cli_fail(GN_EXIT_FAILED, "cannot create a temporary folder in %s: %s. Set TMPDIR to another folder", base,
                       strerror(errno));
}

int gn_temp_node_create_scratch(struct gn_temp_node *t)
{
    return create_temporary(t->scratch);
}

static int create_folder(struct gn_temp_node *t, const char *blobs)
{
    char path[PATH_MAX];
    const int code = create_temporary(t->dir);
    if (code)
        return code;
    if (blobs && (gn_datadir_join(path, t->dir, "blobs") || symlink(blobs, path) != 0))
        return gn_cli_fail(GN_EXIT_FAILED, "cannot write to %s: %s", t->dir, strerror(errno));
    return GN_EXIT_DONE;
}

static int start_node(struct gn_temp_node *t, const struct gn_code *code)
{
    char why[GN_WHY_MAX];
    const struct gn_log log = {.sink = t->cli->verbose ? on_temp_log : NULL, .level = GN_LOG_INFO};
    const struct gn_node_config node = {.settings = &t->settings, .data_dir = t->dir, .log = log, .is_temporary = true};
    if (gn_node_new(&t->node, why, &node))
        return gn_cli_fail(GN_EXIT_FAILED, "%s", why);
    struct gn_node *n = t->node;
    (void)uv_timer_init(&n->loop, &t->tick);
    t->tick.data = t;
    (void)uv_timer_start(&t->tick, on_signal_tick, TICK_MS, TICK_MS);
    if (gn_node_start(n, why))
        return gn_cli_fail(GN_EXIT_FAILED, "%s", why);
    if (t->has_no_code)
        return GN_EXIT_DONE;
    /* A LAN neighbour or the user's running node could introduce a waiting sender to the volunteers. */
    const bool has_server = gn_cli_value(t->cli, "via") ||
                            (gn_config_len(&t->settings, GN_CONF_BOOTSTRAP) > 0 && !t->user.is_own_bootstrap);
    gn_host_mute_overlay(n->host, t->uses_mainline && t->is_host && !has_server);
    struct gn_rendezvous_config config = {.loop = &n->loop,
                                          .host = n->host,
                                          .nat = n->nat,
                                          .crypto = &n->crypto,
                                          .purpose = t->purpose,
                                          .code = code,
                                          .is_long = t->uses_mainline};
    memcpy(config.net_id, n->net_id, sizeof config.net_id);
    enum gn_err err = gn_rendezvous_new(&t->rendezvous, &config);
    if (!err && t->uses_mainline)
        err = gn_node_apply_mainline(n, &gn_rendezvous_status(t->rendezvous)->topic, t->is_host);
    if (!err && t->uses_mainline)
        gn_internet_load_contacts(n, t->cli);
    return err ? gn_cli_fail(GN_EXIT_FAILED, "cannot start the search for %s: %s", t->peer_role, gn_err_text(err))
               : GN_EXIT_DONE;
}

/* Appends an option to a shell command, unless the command would become too long. */
static void add_option(char out[ADVICE_MAX], const char *name, const char *value)
{
    static const char plain[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789@:./_-";
    const char *quote = value[strspn(value, plain)] ? "\"" : "";
    const size_t len = strlen(out);
    if ((size_t)snprintf(out + len, ADVICE_MAX - len, " --%s %s%s%s", name, quote, value, quote) >= ADVICE_MAX - len)
        out[len] = '\0';
}

static void add_hosts(char out[ADVICE_MAX], const char *name, const struct gn_config *c, enum gn_config_key key)
{
    for (size_t i = 0; i < gn_config_len(c, key) && i < ADVICE_VIA_MAX; i++)
        add_option(out, name, gn_config_text_at(c, key, i));
}

const struct gn_config *gn_temp_node_servers(const struct gn_temp_node *t)
{
    const struct gn_config *user = &t->user.config;
    const bool has_lobby = t->purpose == GN_CODE_PAIR && t->is_host && !t->uses_mainline &&
                           *gn_config_text(user, GN_CONF_NETWORK_KEY) && !gn_config_bool(user, GN_CONF_NETWORK_HIDDEN);
    return has_lobby && !gn_cli_value(t->cli, "via") ? user : &t->settings;
}

static const char *without_id(const char *server)
{
    return strchr(server, '@') ? strchr(server, '@') + 1 : server;
}

/* A public IPv6 address counts as a LAN address if this machine has the same prefix. */
static bool is_in_lan(const struct gn_temp_node *t, const char *server)
{
    struct gn_addr addr, own[GN_HOST_ADDRS_MAX];
    const char *text = without_id(server);
    return gn_addr_parse(&addr, text, strlen(text)) == GN_OK &&
           gn_addr_is_on_lan(&addr, own, addr.family == GN_ADDR_V6 ? gn_host_addrs(t->node->host, own) : 0);
}

bool gn_temp_node_has_public_server(const struct gn_temp_node *t, const struct gn_config *config)
{
    for (size_t i = 0; i < gn_config_len(config, GN_CONF_BOOTSTRAP); i++)
        if (!is_in_lan(t, gn_config_text_at(config, GN_CONF_BOOTSTRAP, i)))
            return true;
    return false;
}

/* Returns true if the other side does not need to know a bootstrap node, because mDNS reaches as far as that node. */
static bool is_redundant(const struct gn_temp_node *t, const char *server)
{
    struct gn_addr bound[2];
    const bool listens_in_lan = gn_host_listen(t->node->host, bound) > 0 && !gn_addr_is_loopback(&bound[0]);
    return !gn_cli_value(t->cli, "via") && gn_config_bool(&t->settings, GN_CONF_MDNS) &&
           !gn_config_bool(&t->settings, GN_CONF_NETWORK_HIDDEN) && listens_in_lan && is_in_lan(t, server);
}

/* Appends the options --via that the other side needs, and returns their number. Only a hidden network needs ids. */
static size_t add_servers(char out[ADVICE_MAX], const struct gn_temp_node *t)
{
    const struct gn_config *servers = gn_temp_node_servers(t);
    const bool keeps_ids = gn_cli_value(t->cli, "via") || gn_config_bool(servers, GN_CONF_NETWORK_HIDDEN);
    size_t added = 0;
    for (size_t i = 0; i < gn_config_len(servers, GN_CONF_BOOTSTRAP) && added < ADVICE_VIA_MAX; i++) {
        const char *server = gn_config_text_at(servers, GN_CONF_BOOTSTRAP, i);
        if (is_redundant(t, server))
            continue;
        add_option(out, "via", keeps_ids ? server : without_id(server));
        added++;
    }
    return added;
}

/* Returns true if --internet bypasses a bootstrap node of the user's settings that the command would otherwise use. */
static bool bypasses_bootstrap(const struct gn_temp_node *t)
{
    const struct gn_config *user = &t->user.config;
    /* `pair` uses the user's network only for inviting a machine into a network with a key. */
    const bool would_use = t->purpose == GN_CODE_SEND || (t->is_host && *gn_config_text(user, GN_CONF_NETWORK_KEY));
    return t->uses_mainline && would_use && !gn_cli_value(t->cli, "network") && !t->user.is_own_bootstrap &&
           gn_config_len(user, GN_CONF_BOOTSTRAP) > 0 && gn_config_len(&t->settings, GN_CONF_BOOTSTRAP) == 0;
}

/* Prints the command with which a machine without any settings reaches this node. Returns true if that command
 * works only in this LAN. */
static bool print_advice(const struct gn_temp_node *t)
{
    char options[ADVICE_MAX] = "";
    const struct gn_cli *cli = t->cli;
    const char *command = t->purpose == GN_CODE_SEND ? "receive" : "pair --join";
    const char *network = gn_config_text(&t->settings, GN_CONF_NETWORK), *key = gn_cli_value(cli, "network-key");
    const bool has_own_key = !key && *gn_config_text(&t->settings, GN_CONF_NETWORK_KEY);
    const struct gn_config *servers = gn_temp_node_servers(t);
    if (t->uses_mainline && gn_cli_value(cli, "mainline-bootstrap"))
        add_hosts(options, "mainline-bootstrap", servers, GN_CONF_MAINLINE_BOOTSTRAP);
    const size_t vias = !t->uses_mainline || gn_cli_value(cli, "via") ? add_servers(options, t) : 0;
    if (gn_cli_value(cli, "network") || strcmp(network, gn_config_row(GN_CONF_NETWORK)->default_text) != 0)
        add_option(options, "network", network);
    if (key || has_own_key)
        add_option(options, "network-key", key ? key : "KEY_FILE");
    if (has_own_key)
        gn_cli_say(cli, "on another member of this private network, run 'ghostnet %s' and enter this code", command);
    gn_cli_say(cli, "on %s, run 'ghostnet %s%s' and enter this code",
               has_own_key ? "a machine that has only the network's key" : "the other machine", command, options);
    return !t->uses_mainline && vias == 0;
}

/* Prints the code, and the command that the other side has to run. */
static int print_code(const struct gn_temp_node *t)
{
    char code[GN_CODE_TEXT_MAX];
    const struct gn_cli *cli = t->cli;
    gn_code_print(code, &gn_rendezvous_status(t->rendezvous)->code);
    (void)printf(cli->json ? "{\"code\":\"%s\"}\n" : "%s\n", code);
    if (fflush(stdout) != 0)
        return gn_cli_fail(GN_EXIT_FAILED, "cannot write the code to stdout: %s", strerror(errno));
    const bool is_lan_only = print_advice(t);
    const bool is_direct = !t->uses_mainline && t->user.is_own_bootstrap && !gn_cli_value(cli, "via");
    if ((is_lan_only || is_direct) && gn_supervisor_is_present(cli))
        gn_cli_say(cli, "this code works only if the other machine can reach this one, as in one LAN");
    else if (is_lan_only)
        gn_cli_say(cli,
                   "that command works in this LAN only. For another network, repeat this command with --internet");
    else if (is_direct)
        gn_cli_say(cli, "if the other machine cannot reach this one, pass --internet instead");
    else if (bypasses_bootstrap(t) && !gn_supervisor_is_present(cli))
        gn_cli_say(cli, "note: --internet does not use the bootstrap node in your settings. To use that node and its "
                        "relay, omit --internet");
    return GN_EXIT_DONE;
}

int gn_temp_node_open(struct gn_temp_node *t, const struct gn_code *code, const char *blobs)
{
    t->is_host = !code;
    t->uses_mainline = code ? code->is_long != 0 : gn_cli_value(t->cli, "internet") != NULL;
    if (gn_cli_value(t->cli, "internet") && !t->uses_mainline)
        return gn_cli_fail(GN_EXIT_USAGE, "--internet requires a code with five words. Pass the option on the other "
                                          "machine, which prints the code");
    const bool is_supervised = gn_supervisor_is_present(t->cli);
    gn_supervisor_attach(t->cli);
    gn_progress_init(&t->bar, t->cli);
    t->bar.on |= is_supervised;
    t->bar.report = is_supervised ? gn_supervisor_report : NULL;
    if (gn_config_init(&t->settings))
        return gn_cli_fail(GN_EXIT_FAILED, "out of memory");
    int exit_code = gn_user_settings_load(&t->user, t->cli);
    /* A machine that is being paired does not have the key of the user's network yet, and a long code needs no option.
     */
    const bool use_network = !exit_code && ((t->purpose == GN_CODE_SEND && !t->uses_mainline) ||
                                            !gn_user_settings_has_network(&t->user.config));
    if (!exit_code)
        exit_code = gn_user_settings_derive(&t->settings, t->cli, &t->user.config, use_network);
    if (!exit_code && t->uses_mainline)
        exit_code = gn_internet_enable(&t->settings, t->cli, &t->user.config);
    block_stop_signals();
    if (!exit_code)
        exit_code = create_folder(t, blobs);
    if (!exit_code)
        exit_code = start_node(t, code);
    return exit_code || code || t->has_no_code ? exit_code : print_code(t);
}

void gn_temp_node_close(struct gn_temp_node *t)
{
    gn_progress_end(&t->bar);
    if (t->node) {
        gn_internet_save_contacts(t->node);
        gn_lobby_proxy_close(t->lobby);
        gn_rendezvous_close(t->rendezvous);
        uv_close((uv_handle_t *)&t->tick, NULL);
        gn_node_free(t->node);
    }
    if (t->dir[0])
        gn_os_remove_tree(t->dir);
    if (t->scratch[0])
        gn_os_remove_tree(t->scratch);
    gn_config_fini(&t->settings);
    gn_config_fini(&t->user.config);
}

/* ---- waiting ---- */

int gn_temp_node_yield(struct gn_temp_node *t)
{
    if (gn_os_clock_now() - t->yielded_at >= YIELD_INTERVAL) {
        (void)uv_run(&t->node->loop, UV_RUN_NOWAIT);
        t->yielded_at = gn_os_clock_now();
    }
    return t->interrupted ? GN_EXIT_INTERRUPTED : GN_EXIT_DONE;
}

int gn_temp_node_step(struct gn_temp_node *t)
{
    (void)uv_run(&t->node->loop, UV_RUN_ONCE);
    return t->interrupted ? GN_EXIT_INTERRUPTED : GN_EXIT_DONE;
}

/* The codes of `send` and `pair` look alike, but the two commands never find each other. */
static const char *name_other_command(const struct gn_temp_node *t)
{
    return t->purpose == GN_CODE_PAIR ? "For a code from 'ghostnet send', use 'ghostnet receive'"
                                      : "For a code from 'ghostnet pair', use 'ghostnet pair --join'";
}

static int fail_search(const struct gn_temp_node *t, gn_time_us timeout)
{
    char waited[GN_UNITS_TEXT_MAX];
    enum gn_err err = GN_OK;
    const char *via = gn_bootstrap_failure(t->node->bootstrap, &err);
    gn_units_print_duration(waited, timeout);
    if (t->relay_limit)
        return gn_cli_fail(GN_EXIT_TIMEOUT, "cannot connect to %s within %s: %s", t->peer_role, waited, t->relay_limit);
    if (t->is_host && t->internet.warning)
        return gn_cli_fail(t->internet.is_unpublished ? GN_EXIT_TIMEOUT : GN_EXIT_FAILED,
                           "the code has expired after %s, and could not work across the Internet: %s", waited,
                           t->internet.warning);
    if (t->is_host)
        return gn_cli_fail(GN_EXIT_TIMEOUT, "the code has expired, because nobody used it within %s", waited);
    if (t->internet.failure)
        return gn_cli_fail(GN_EXIT_TIMEOUT,
                           "cannot connect to %s within %s. The code may have been used already or have expired. The "
                           "last attempt failed, because %s",
                           t->peer_role, waited, t->internet.failure);
    if (gn_rendezvous_status(t->rendezvous)->has_unreachable)
        return gn_cli_fail(GN_EXIT_TIMEOUT,
                           "cannot connect to %s within %s. Check that its command is still running. " USED_CODE_HINT,
                           t->peer_role, waited);
    const char *other = name_other_command(t);
    if (t->uses_mainline)
        return gn_cli_fail(
            GN_EXIT_TIMEOUT,
            "cannot find %s in Mainline within %s. Check the code's number and first two words, both clocks, and "
            "that both sides pass the same --network options. If one side has only IPv4 and the other only IPv6, pass "
            "--via with the same public node on both sides. " USED_CODE_HINT ". %s",
            t->peer_role, waited, other);
    /* A node with a network key responds to a machine without the key only while a code is open. */
    if (via && t->purpose == GN_CODE_PAIR)
        return gn_cli_fail(GN_EXIT_TIMEOUT,
                           "cannot find %s: it is not in this LAN, and the node %s does not respond in the network "
                           "'%s'. A node with a network key responds only to a valid code, so the code may be "
                           "mistyped, have expired or been used already",
                           t->peer_role, via, gn_config_text(&t->settings, GN_CONF_NETWORK));
    if (via)
        return gn_cli_fail(
            GN_EXIT_TIMEOUT,
            "cannot find %s: it is not in this LAN, and the node %s does not respond in the network '%s'", t->peer_role,
            via, gn_config_text(&t->settings, GN_CONF_NETWORK));
    return gn_cli_fail(
        GN_EXIT_TIMEOUT,
        "cannot find %s in the network '%s' within %s. Check the code's number. Outside one LAN, the "
        "other side needs --internet, or both sides need --via HOST:PORT with the same public node. " USED_CODE_HINT
        ". %s",
        t->peer_role, gn_config_text(&t->settings, GN_CONF_NETWORK), waited, other);
}

static int fail_rejected(const struct gn_temp_node *t)
{
    if (t->is_host)
        return gn_cli_fail(GN_EXIT_REFUSED,
                           "the code is void after %u failed attempts. Run the command again for a new code",
                           GN_HANDSHAKE_GUESSES_MAX);
    return gn_cli_fail(GN_EXIT_REFUSED, "wrong code: %s has a code with this number, but with other words",
                       t->peer_role);
}

static void warn_if_unjoined(struct gn_temp_node *t)
{
    enum gn_err err = GN_OK;
    const char *via = gn_bootstrap_failure(t->node->bootstrap, &err);
    gn_progress_end(&t->bar);
    if (via && !is_redundant(t, via) && !t->uses_mainline && !gn_lobby_proxy_is_open(t->lobby))
        gn_cli_say(t->cli, "warning: the node %s does not respond in the network '%s', so only this LAN is searched",
                   via, gn_config_text(&t->settings, GN_CONF_NETWORK));
}

static gn_time_us search_timeout(const struct gn_temp_node *t)
{
    if (t->cli->timeout_us)
        return t->cli->timeout_us;
    return t->is_host ? CODE_LIFETIME : t->internet.awaits_volunteer ? VOLUNTEER_SEARCH_TIMEOUT : SEARCH_TIMEOUT;
}

int gn_temp_node_connect(struct gn_temp_node *t)
{
    char waiting[64];
    const struct gn_rendezvous_status *status = gn_rendezvous_status(t->rendezvous);
    bool warned = false, hinted = t->is_host || gn_supervisor_is_present(t->cli);
    t->search_began = t->search_began ? t->search_began : gn_os_clock_boot();
    (void)snprintf(waiting, sizeof waiting, "%s for %s", t->is_host ? "waiting" : "searching", t->peer_role);
    for (;;) {
        const gn_time_us waited = gn_os_clock_boot() - t->search_began, timeout = search_timeout(t);
        for (; t->is_host && t->failures_shown < status->failed; t->failures_shown++) {
            gn_progress_end(&t->bar);
            gn_cli_say(t->cli, "warning: a peer tried a wrong code (attempt %u of %u)", t->failures_shown + 1U,
                       GN_HANDSHAKE_GUESSES_MAX);
        }
        if (status->state != GN_RENDEZVOUS_SEARCHING || waited >= timeout)
            break;
        if (t->uses_mainline && gn_internet_poll(&t->internet, t->node, t->rendezvous, t->cli, &t->bar)) {
            gn_progress_end(&t->bar);
            return gn_cli_fail(
                GN_EXIT_FAILED, "cannot connect to %s: %s. %s", t->peer_role, t->internet.failure,
                bypasses_bootstrap(t)
                    ? "A code from --internet does not use the bootstrap node in your settings. To use that node "
                      "and its relay, the sender must omit --internet"
                    : "With a public node, pass --via on both sides");
        }
        if (!warned && waited >= HINT_DELAY)
            warn_if_unjoined(t);
        warned = waited >= HINT_DELAY;
        if (!hinted && waited >= gn_time_min(OTHER_COMMAND_DELAY, timeout / 2U)) {
            hinted = true;
            gn_progress_end(&t->bar);
            gn_cli_say(t->cli, "still searching for %s. %s", t->peer_role, name_other_command(t));
        }
        gn_progress_wait(&t->bar, waiting);
        if (gn_temp_node_step(t))
            return GN_EXIT_INTERRUPTED;
    }
    gn_progress_end(&t->bar);
    if (status->state == GN_RENDEZVOUS_SEARCHING)
        return fail_search(t, search_timeout(t));
    return status->state == GN_RENDEZVOUS_REJECTED ? fail_rejected(t) : GN_EXIT_DONE;
}

int gn_temp_node_send(struct gn_temp_node *t, json_t *message)
{
    const enum gn_err err = gn_rendezvous_send(t->rendezvous, message);
    if (!err || err == GN_E_CLOSED) /* The next gn_temp_node_poll reports why the stream has ended. */
        return GN_EXIT_DONE;
    gn_progress_end(&t->bar);
    return gn_cli_fail(GN_EXIT_FAILED, "cannot send a message to %s: %s", t->peer_role, gn_err_text(err));
}

int gn_temp_node_poll(struct gn_temp_node *t, json_t **message)
{
    *message = gn_rendezvous_receive(t->rendezvous);
    const char *type = gn_cli_text(*message, "type");
    const char *problem = strcmp(type, "declined") == 0    ? "has declined"
                          : strcmp(type, "cancelled") == 0 ? "has cancelled"
                          : strcmp(type, "failed") == 0    ? "has stopped because of an error on its side"
                                                           : NULL;
    if (!*message && gn_rendezvous_status(t->rendezvous)->state == GN_RENDEZVOUS_ENDED)
        problem = "has disconnected";
    if (!problem)
        return GN_EXIT_DONE;
    const int code = strcmp(type, "declined") == 0 ? GN_EXIT_REFUSED : GN_EXIT_FAILED;
    t->is_retry = t->is_host && t->purpose == GN_CODE_SEND && json_is_true(json_object_get(*message, "retry")) &&
                  gn_rendezvous_can_restart(t->rendezvous);
    json_decref(*message);
    *message = NULL;
    t->peer_has_ended = true;
    gn_progress_end(&t->bar);
    return t->is_retry
               ? code
               : gn_cli_fail(code, "%s %s%s", t->peer_role, problem,
                             t->is_host ? ". The code is used up, so run the command again for a new code" : "");
}

int gn_temp_node_expect(struct gn_temp_node *t, json_t **message, const char *type)
{
    int code = gn_temp_node_poll(t, message);
    while (!code && !*message) {
        code = gn_temp_node_step(t);
        code = code ? code : gn_temp_node_poll(t, message);
    }
    if (code || strcmp(gn_cli_text(*message, "type"), type) == 0)
        return code;
    json_decref(*message);
    *message = NULL;
    return gn_cli_fail(GN_EXIT_FAILED, "%s sent an unexpected message: expected '%s'", t->peer_role, type);
}

static bool has_input(void)
{
    return poll(&(struct pollfd){.fd = STDIN_FILENO, .events = POLLIN}, 1, 0) != 0;
}

int gn_temp_node_ask(struct gn_temp_node *t, const char *question)
{
    char answer[64] = "";
    json_t *message = NULL;
    int code = GN_EXIT_DONE;
    bool answered = false;
    /* An empty line before the question is not an answer. A code that is pasted with its line break leaves one. */
    while (!answered && has_input() && fgets(answer, sizeof answer, stdin))
        answered = *gn_cli_trim(answer) != '\0';
    gn_supervisor_ask(t->cli, question);
    while (!code && !answered && !feof(stdin) && !has_input()) {
        code = gn_temp_node_step(t);
        if (code || gn_rendezvous_status(t->rendezvous)->state == GN_RENDEZVOUS_ENDED)
            (void)fputc('\n', stderr);
        code = code ? code : gn_temp_node_poll(t, &message);
        json_decref(message);
        message = NULL;
    }
    if (code || (!answered && !fgets(answer, sizeof answer, stdin)))
        return code ? code : GN_EXIT_REFUSED;
    return gn_prompt_is_yes(answer) ? GN_EXIT_DONE : GN_EXIT_REFUSED;
}

void gn_temp_node_report(struct gn_temp_node *t, int code)
{
    const char *type = code == GN_EXIT_DONE          ? "done"
                       : code == GN_EXIT_REFUSED     ? "declined"
                       : code == GN_EXIT_INTERRUPTED ? "cancelled"
                                                     : "failed";
    const gn_time_us began = gn_os_clock_now();
    gn_progress_end(&t->bar);
    if (!t->rendezvous || t->peer_has_ended ||
        gn_rendezvous_send(t->rendezvous, json_pack("{s:s,s:b}", "type", type, "retry", t->is_retry && !t->is_host)))
        return;
    while (gn_rendezvous_status(t->rendezvous)->state == GN_RENDEZVOUS_CONNECTED &&
           gn_os_clock_now() - began < (t->interrupted || code ? REPORT_TIMEOUT_FAILED : REPORT_TIMEOUT))
        (void)gn_temp_node_step(t);
}
