/* cli/code/internet.c - enables Mainline for a temporary node, watches the search, and saves the user's consent. */
#include "cli/code/internet.h"

#include <poll.h>
#include <signal.h>
#include <string.h>
#include <unistd.h>

#include "base/os_clock.h"
#include "base/os_file.h"
#include "cli/code/supervisor.h"
#include "cli/commands/common/prompt.h"
#include "node/config/edit.h"
#include "node/mainline/mainline.h"
#include "node/system/os_datadir.h"

/* Time for which the LAN and a forwarded port can still succeed after Mainline has failed. */
#define BLOCKED_GRACE GN_SECONDS(3)

int gn_internet_enable(struct gn_config *settings, const struct gn_cli *cli, const struct gn_config *user)
{
    char why[GN_CONF_WHY_MAX];
    const bool is_private = *gn_config_text(settings, GN_CONF_NETWORK_KEY) != '\0';
    if (gn_config_bool(user, GN_CONF_NETWORK_HIDDEN))
        return gn_cli_fail(GN_EXIT_USAGE, "cannot use the BitTorrent Mainline DHT, because this machine's network is "
                                          "hidden. Use a code without --internet, and pass --via on both sides");
    if (gn_config_set(settings, why, GN_CONF_MAINLINE, "on", GN_CONF_FROM_FLAG) ||
        gn_config_set(settings, why, GN_CONF_PUBLIC, is_private ? "off" : "join", GN_CONF_FROM_FLAG))
        return gn_cli_fail(GN_EXIT_FAILED, "out of memory");
    gn_cli_say(cli, "using the BitTorrent Mainline DHT to find the other machine. It sees this address, but no data");
    return GN_EXIT_DONE;
}

void gn_internet_load_contacts(const struct gn_node *node, const struct gn_cli *cli)
{
    char cache[PATH_MAX];
    if (node->mainline && gn_datadir_cache(cache) == GN_OK)
        gn_node_mainline_load(node->mainline, cache);
    if (node->mainline && cli->data_dir[0])
        gn_node_mainline_load(node->mainline, cli->data_dir);
}

void gn_internet_save_contacts(const struct gn_node *node)
{
    char cache[PATH_MAX];
    if (node->mainline && gn_datadir_cache(cache) == GN_OK && gn_os_file_mkdirs(cache, 0700) == GN_OK)
        gn_node_mainline_save(node->mainline, cache);
}

static void warn_host(struct gn_internet_search *s, const struct gn_node_mainline_status *status,
                      const struct gn_cli *cli, struct gn_progress *bar)
{
    const char *warning = status->problem ? status->problem : status->meeting.listener.obstacle;
    s->is_unpublished = !warning && status->meeting.needs_dht && status->meeting.listener.cannot_publish;
    if (s->is_unpublished)
        warning = "no Mainline node has stored this machine's address. A firewall may drop large UDP packets";
    if (warning && warning != s->warning) {
        gn_progress_end(bar);
        gn_cli_say(cli, "warning: %s: %s",
                   status->problem ? "the code does not work across the Internet" : "the other machine cannot connect",
                   warning);
    }
    s->warning = warning;
    s->was_cut_off |= status->problem || s->is_unpublished;
    if (s->was_cut_off && !warning && status->meeting.listener.is_published) {
        s->was_cut_off = false;
        gn_progress_end(bar);
        gn_cli_say(cli, "Mainline has now stored this machine's address, so the code can be used");
    }
}

/* Whoever knows the topic can overwrite the code's items in Mainline, so no node of the DHT receives the topic. */
static void choose_dht_keys(struct gn_rendezvous *r, const struct gn_meeting_status *meeting, const struct gn_cli *cli)
{
    const struct gn_id alias = gn_meeting_alias(&gn_rendezvous_status(r)->topic);
    const bool has_via = gn_cli_value(cli, "via") != NULL;
    gn_rendezvous_set_key(r, GN_RENDEZVOUS_ALIAS, has_via || meeting->needs_dht ? &alias : NULL);
    gn_rendezvous_set_key(r, GN_RENDEZVOUS_WAKEUP, &meeting->wakeup);
}

bool gn_internet_poll(struct gn_internet_search *s, const struct gn_node *node, struct gn_rendezvous *rendezvous,
                      const struct gn_cli *cli, struct gn_progress *bar)
{
    struct gn_node_mainline_status status;
    const struct gn_meeting_call_status *call = &status.meeting.code;
    gn_node_mainline_status(node->mainline, &status);
    if (status.meeting.needs_dht || status.meeting.listener.needs_relay)
        gn_host_mute_overlay(node->host, false);
    choose_dht_keys(rendezvous, &status.meeting, cli);
    if (!call->is_code) {
        warn_host(s, &status, cli, bar);
        return false;
    }
    const bool has_record = !gn_id_is_zero(&call->peer);
    const bool is_cut_off = status.problem && gn_overlay_peers_len(gn_host_overlay(node->host)) == 0;
    s->awaits_volunteer = (s->awaits_volunteer || status.meeting.needs_dht) && !status.meeting.lacks_volunteers;
    if (has_record)
        gn_rendezvous_add_host(rendezvous, &call->peer);
    s->failure = status.problem ? status.problem : has_record ? call->failure : NULL;
    if (!call->is_blocked && !is_cut_off)
        s->blocked_at = 0;
    else if (s->blocked_at == 0)
        s->blocked_at = gn_os_clock_now();
    /* A handshake through another path is not interrupted. */
    return s->blocked_at != 0 && gn_os_clock_now() - s->blocked_at >= BLOCKED_GRACE &&
           !gn_links_connected(gn_host_links(node->host), &call->peer);
}

/* ---- the setting ---- */

/* A script's stdin is read only if an answer is waiting there. */
static bool user_agrees(const struct gn_cli *cli, const char *peer_name)
{
    char answer[64] = "", question[256];
    sigset_t none;
    if (gn_cli_value(cli, "yes"))
        return true;
    if (!gn_supervisor_can_ask(cli) && poll(&(struct pollfd){.fd = STDIN_FILENO, .events = POLLIN}, 1, 0) <= 0)
        return false;
    (void)sigemptyset(&none);
    (void)sigprocmask(SIG_SETMASK, &none, NULL); /* The temporary node has blocked Ctrl-C. */
    (void)snprintf(question, sizeof question,
                   "Keep using the Mainline DHT, so that your node and %s find each other? Anyone who knows your "
                   "node's id can then learn its address.",
                   peer_name);
    if (gn_supervisor_can_ask(cli))
        gn_supervisor_ask(cli, question);
    return fgets(answer, sizeof answer, stdin) && gn_prompt_is_yes(answer);
}

/* The settings that the user's node needs to find the peer again. */
struct offer {
    struct gn_user_settings user;
    struct gn_config saved;  /* The configuration file. */
    struct gn_config chosen; /* The settings of the temporary node. */
    bool has_new_hosts;      /* An option has chosen other Mainline hosts than the file has. */
};

static int load_offer(struct offer *o, struct gn_cli *cli)
{
    if (gn_config_init(&o->saved) || gn_config_init(&o->chosen))
        return gn_cli_fail(GN_EXIT_FAILED, "out of memory");
    int code = gn_user_settings_load(&o->user, cli);
    if (!code)
        code = gn_user_settings_read_file(&o->saved, cli);
    if (!code)
        code = gn_user_settings_derive(&o->chosen, cli, &o->user.config, false);
    const bool has_option = gn_cli_value(cli, "mainline-bootstrap") ||
                            o->user.config.values[GN_CONF_MAINLINE_BOOTSTRAP].source == GN_CONF_FROM_FLAG;
    o->has_new_hosts = !code && has_option && !gn_config_is_same(&o->chosen, &o->saved, GN_CONF_MAINLINE_BOOTSTRAP);
    return code;
}

static int save_offer(const struct offer *o, struct gn_cli *cli)
{
    char path[PATH_MAX], why[GN_CONF_EDIT_WHY_MAX] = "the path of the settings is too long";
    struct gn_rpc_request reload = {.method = "POST", .target = "/v1/config/reload"};
    const struct gn_config_value *hosts = &o->chosen.values[GN_CONF_MAINLINE_BOOTSTRAP];
    const struct gn_config_change changes[] = {
        {.key = GN_CONF_MAINLINE, .values = &(const char *){"on"}, .len = 1},
        {.key = GN_CONF_MAINLINE_BOOTSTRAP, .values = (const char *const *)hosts->texts, .len = hosts->len}};
    const struct gn_config_edit edit = {.changes = changes, .len = o->has_new_hosts ? 2U : 1U};
    if (gn_datadir_settings(path, cli->data_dir) || gn_config_edit_apply(why, path, &edit))
        return gn_cli_fail(GN_EXIT_FAILED, "the machines are paired, but %s", why);
    const bool is_overridden = o->user.config.values[GN_CONF_MAINLINE].source == GN_CONF_FROM_FLAG &&
                               !gn_config_uses_mainline(&o->user.config);
    const int code = o->user.is_running ? gn_cli_request(cli, &reload, GN_SECONDS(10), NULL, NULL) : GN_EXIT_DONE;
    if (!code)
        gn_cli_say(cli, "saved 'mainline = on'%s in %s%s", o->has_new_hosts ? " and 'mainline-bootstrap'" : "", path,
                   is_overridden ? ". The running node ignores it, because it was started with --mainline off" : "");
    return code;
}

static void advise_on_offer(const struct offer *o, const struct gn_cli *cli, const char *peer_name)
{
    char hosts[1024] = "";
    for (size_t i = 0; o->has_new_hosts && i < gn_config_len(&o->chosen, GN_CONF_MAINLINE_BOOTSTRAP); i++)
        (void)snprintf(hosts + strlen(hosts), sizeof hosts - strlen(hosts), " --mainline-bootstrap %s",
                       gn_config_text_at(&o->chosen, GN_CONF_MAINLINE_BOOTSTRAP, i));
    gn_cli_say(cli,
               "%s. To reach %s without a server, start both nodes once with 'ghostnet run --mainline on%s --save'",
               gn_config_uses_mainline(&o->user.config)
                   ? "warning: the Mainline options are not saved, so a restart loses them"
                   : "Mainline stays off",
               peer_name, hosts);
}

int gn_internet_offer_setting(struct gn_cli *cli, const char *peer_name)
{
    struct offer o = {.has_new_hosts = false};
    int code = load_offer(&o, cli);
    const bool is_needed =
        !code && !gn_config_bool(&o.user.config, GN_CONF_NETWORK_HIDDEN) &&
        !gn_config_bool(&o.saved, GN_CONF_NETWORK_HIDDEN) &&
        (!gn_config_uses_mainline(&o.user.config) || !gn_config_uses_mainline(&o.saved) || o.has_new_hosts);
    if (is_needed && user_agrees(cli, peer_name))
        code = save_offer(&o, cli);
    else if (is_needed)
        advise_on_offer(&o, cli, peer_name);
    gn_config_fini(&o.user.config);
    gn_config_fini(&o.saved);
    gn_config_fini(&o.chosen);
    return code;
}
