/* node/doctor/doctor.c - runs the checks of `ghostnet doctor` on a running node. */
#include "node/doctor/doctor.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/os_clock.h"
#include "base/units.h"
#include "node/api/mainline.h"
#include "node/api/replicas.h"
#include "node/doctor/health.h"
#include "node/doctor/mtu.h"
#include "node/doctor/nat.h"
#include "node/doctor/reach_test.h"
#include "node/doctor/subjects.h"
#include "node/host/advice.h"
#include "node/loop/wait.h"
#include "node/mainline/mainline.h"
#include "node/observe/health.h"
#include "node/spaces/spaces.h"
#include "node/streams/streams.h"
#include "node/system/checks.h"
#include "node/system/name_service.h"
#include "node/traversal/traversal.h"

#define TEST_POLL GN_MS(100)
#define FORWARDS_REPORTED 3U

static void check_sockets(struct gn_node *n, struct gn_machine_report *r)
{
    struct gn_addr bound[2];
    char text[GN_ADDR_TEXT_MAX];
    bool v4 = false, v6 = false;
    size_t len = gn_host_listen(n->host, bound);
    for (size_t i = 0; i < len; i++) {
        gn_addr_print(text, &bound[i]);
        v4 = v4 || bound[i].family == GN_ADDR_V4;
        v6 = v6 || bound[i].family == GN_ADDR_V6;
        gn_machine_say(r, bound[i].family == GN_ADDR_V4 ? "udp4" : "udp6", "ok", NULL, "listening on %s", text);
    }
    if (len == 1 && gn_addr_is_loopback(&bound[0])) {
        gn_machine_say(r, v4 ? "udp6" : "udp4", "ok", NULL, "not needed, because the node listens only on loopback");
        return;
    }
    if (!v4)
        gn_machine_say(r, "udp4", "warn", "add --listen 0.0.0.0:4747 if the node should also use IPv4",
                       "no IPv4 socket");
    if (!v6)
        gn_machine_say(r, "udp6", "warn", "add --listen [::]:4747 if the node should also use IPv6", "no IPv6 socket");
}

static void check_peers(struct gn_node *n, struct gn_machine_report *r)
{
    size_t peers = gn_overlay_peers_len(gn_host_overlay(n->host));
    size_t wanted = n->bootstrap ? gn_bootstrap_others(n->bootstrap) : 0;
    struct gn_traversal_status reach;
    enum gn_err err = GN_OK;
    const char *failed = n->bootstrap ? gn_bootstrap_failure(n->bootstrap, &err) : NULL;
    gn_traversal_status(n->reach, &reach);
    const bool is_silent = peers > 0 && !gn_advice_knows_public_peer(n->host) && !r->is_for_members;
    if (failed && (err == GN_E_NOT_FOUND || is_silent))
        gn_machine_say(r, "bootstrap", "warn",
                       "check the bootstrap address, the network key and this machine's Internet connection. The node "
                       "keeps trying",
                       "no bootstrap peer can be reached: %.120s %s", failed,
                       err == GN_E_NOT_FOUND ? "does not resolve to an address" : "does not respond");
    if (gn_api_health_check(n, r))
        return;
    if (peers > 0)
        gn_machine_say(r, "peers", "ok", NULL, "%zu peer%s in the routing table", peers, peers == 1 ? "" : "s");
    else if (reach.reservations > 0 && wanted == 0)
        gn_machine_say(r, "peers", "ok", NULL,
                       "relaying for %zu node%s; the routing table is empty because it lists only public nodes",
                       reach.reservations, reach.reservations == 1 ? "" : "s");
    else if (wanted == 0 && n->mainline)
        gn_machine_say(r, "peers", "ok", NULL, "the routing table is empty, and peers are found through Mainline");
    else if (wanted == 0)
        gn_machine_say(
            r, "peers", "warn",
            gn_host_is_local(n->host) || gn_config_bool(n->config, GN_CONF_NETWORK_HIDDEN)
                ? "pass another node's address with --bootstrap ID@HOST:PORT"
                : "pass another node's address with --bootstrap ID@HOST:PORT, or start both nodes with --mainline on",
            "no peers are known, and %s",
            gn_config_len(n->config, GN_CONF_BOOTSTRAP) > 0 ? "the bootstrap setting leads only to this node"
                                                            : "no bootstrap peer is configured");
    else if (failed && err == GN_E_NOT_FOUND && wanted == 1)
        gn_machine_say(r, "peers", "fail",
                       "check the spelling of the name, and this machine's DNS resolver" GN_NAME_SERVICE_ADVICE,
                       "no peers are known, because the bootstrap name has no address");
    else
        gn_machine_say(r, "peers", "fail",
                       "check that the bootstrap peers are running, and that their ids, the network name "
                       "and the key match. If a bootstrap address leads to this node, pass it to --announce",
                       "no peers are known, because no bootstrap peer responds");
}

static void check_packets(struct gn_node *n, struct gn_machine_report *r)
{
    struct gn_host_counters c;
    gn_host_counters(n->host, &c);
    const struct gn_seal_counters *s = gn_host_seal_counters(n->host);
    struct gn_traversal_status reach;
    gn_traversal_status(n->reach, &reach);
    if (c.udp.packets_out > 10 && c.udp.packets_in == 0 && !reach.tunnel) /* Tunnelled packets are not counted. */
        gn_machine_say(r, "packets", "fail", NULL, "%llu packets sent and none received",
                       (unsigned long long)c.udp.packets_out);
    else
        gn_machine_say(r, "packets", "ok", NULL, "%llu received, %llu sent, %llu blocked by a local firewall",
                       (unsigned long long)c.udp.packets_in, (unsigned long long)c.udp.packets_out,
                       (unsigned long long)c.udp.not_permitted);
    if (s->dropped_auth > 100 && s->replies_opened == 0)
        gn_machine_say(r, "network", "fail",
                       "check that this node uses the same --network and --network-key as the other nodes",
                       "%llu packets could not be decrypted, probably because they belong to a different network",
                       (unsigned long long)s->dropped_auth);
    if (c.udp.dropped_full > 0 || c.udp.again > c.udp.calls_out / 10)
        gn_machine_say(r, "buffers", "warn", "raise net.core.wmem_max and net.core.rmem_max",
                       "the kernel's UDP buffers are sometimes full");
}

static void check_stores(struct gn_node *n, struct gn_machine_report *r)
{
    const struct gn_spaces_storage spaces = n->spaces ? gn_spaces_storage(n->spaces) : (struct gn_spaces_storage){0};
    const size_t before = r->len;
    char id[GN_ID_TEXT_LEN + 1];
    struct gn_host_counters c;
    gn_host_counters(n->host, &c);
    gn_id_print(id, &spaces.damaged);
    if (c.store_last_error)
        gn_machine_say(r, "store", "fail", c.store_last_error == GN_E_NO_SPACE ? "free some space" : "check the disk",
                       "the last write failed: %s",
                       *gn_store_error_text(n->store) ? gn_store_error_text(n->store)
                                                      : gn_err_text(c.store_last_error));
    if (spaces.failure == GN_E_CORRUPT)
        gn_machine_say(r, "store", "fail",
                       "the node tries a repair every minute, which needs room for a copy of spaces/",
                       "the database of the spaces is damaged");
    else if (spaces.failure)
        gn_machine_say(r, "store", "fail",
                       spaces.failure == GN_E_NO_SPACE ? "free some disk space, or raise spaces-max" : "check the disk",
                       "the last write to a space failed: %s",
                       spaces.failure == GN_E_NO_SPACE ? "no space left on the disk, or within spaces-max"
                                                       : gn_err_text(spaces.failure));
    if (spaces.locked > 0)
        gn_machine_say(r, "store", "fail", "join each missing space or folder with a new ticket, or restore a backup",
                       "damage has destroyed the permissions of %zu replica%s, which the node no longer serves",
                       spaces.locked, spaces.locked == 1 ? "" : "s");
    if (spaces.has_lost_space)
        gn_machine_say(r, "store", "fail",
                       "join each missing one again or restore a backup, then delete spaces/damaged.mdb",
                       "damage may have destroyed a whole space or synced folder");
    if (!gn_id_is_zero(&spaces.damaged))
        gn_machine_say(r, "store", "fail",
                       "start another member, join again with a ticket, restore a backup, or accept the loss with "
                       "'ghostnet kv space offline ID'",
                       "damage may have removed entries of %s", id);
    if (r->len == before)
        gn_machine_say(r, "store", "ok", NULL, "%llu commits, no error",
                       (unsigned long long)gn_commit_meter_read(&n->disk.meter).commits);
}

/* An error can quote a line of its file, so other members do not get that text. */
static void check_reloads(const struct gn_node *n, struct gn_machine_report *r)
{
    if (*n->settings_error)
        gn_machine_say(r, "reload", "warn",
                       "the previous settings still apply. Fix the error, and run 'ghostnet config reload'", "%s",
                       r->is_for_members ? "the settings could not be reloaded" : n->settings_error);
    if (*n->token_list_error)
        gn_machine_say(r, "reload", "fail", "revoked tokens stay valid until the node can load this file", "%s",
                       r->is_for_members ? "the token list could not be reloaded" : n->token_list_error);
}

static void check_report_to(const struct gn_node *n, struct gn_machine_report *r)
{
    struct gn_id space;
    for (size_t i = 0; i < gn_config_len(n->config, GN_CONF_REPORT_TO); i++) {
        const char *name = gn_config_text_at(n->config, GN_CONF_REPORT_TO, i);
        if (gn_api_find_space(n, &space, name))
            continue;
        gn_machine_say(r, "report-to", "warn", "correct the setting, or join that space",
                       "the setting report-to names '%s', which is not a space of this node", name);
        return;
    }
}

static void check_machine(struct gn_node *n, struct gn_machine_report *r)
{
    gn_machine_check_descriptors(r);
    gn_disk_health_check(&n->disk, n->dir.path, r);
    check_stores(n, r);
    check_reloads(n, r);
    gn_followers_check(&n->followers, r);
    struct gn_seal_time time;
    gn_host_time(n->host, &time);
    gn_machine_check_clock(r, &time);
}

static void check_forwards(const struct gn_node *n, struct gn_machine_report *r)
{
    char text[GN_ADDR_TEXT_MAX];
    size_t reported = 0;
    if (!n->streams)
        return;
    GN_LIST_FOR (at, &n->streams->forwards.list) {
        const struct gn_forward *f = GN_CONTAINER_OF(at, struct gn_forward, node);
        gn_addr_print(text, &f->bound);
        if (f->listen_error && reported++ < FORWARDS_REPORTED)
            gn_machine_say(r, "forward", "warn", "free the port, or change it in [forward]",
                           "cannot forward %s: %s. The node keeps trying", text, uv_strerror(-f->listen_error));
    }
}

/* Adds a warning for each error of the last hour, even if the cause has been fixed since. */
static void add_recent_errors(struct gn_node *n, struct gn_machine_report *r)
{
    struct gn_recent_error errors[GN_RECENT_ERRORS_MAX];
    gn_time_us now = gn_os_clock_boot();
    size_t len = gn_recent_errors_list(&n->recent_errors, errors, now);
    for (size_t i = 0; i < len; i++) {
        const struct gn_recent_error *t = &errors[i];
        char ago[GN_UNITS_TEXT_MAX], times[32] = "";
        gn_units_show_duration(ago, gn_time_sub(now, t->at));
        if (t->times > 1)
            (void)snprintf(times, sizeof times, ", %llu times", (unsigned long long)t->times);
        if (r->is_for_members) /* The fields of an event can have content ids and paths. */
            gn_machine_say(r, "recently", "warn", NULL, "%s ago%s: %s", ago, times, t->event);
        else
            gn_machine_say(r, "recently", "warn", t->advice, "%s ago%s: %s %s", ago, times, t->event, t->text);
    }
}

static size_t list_checks(struct gn_api_check out[GN_MACHINE_CHECKS_MAX], const struct gn_machine_report *r)
{
    for (size_t i = 0; i < r->len; i++)
        out[i] = (struct gn_api_check){.name = r->checks[i].name,
                                       .status = r->checks[i].status,
                                       .text = r->checks[i].text,
                                       .advice = r->checks[i].advice};
    return r->len;
}

static void finish_with_report(struct gn_node *n, struct gn_api_call *call, const struct gn_machine_report *r,
                               const char *reachability)
{
    struct gn_api_nat_storage storage;
    struct gn_api_nat nat = {.reachability = NULL};
    struct gn_api_check checks[GN_MACHINE_CHECKS_MAX];
    gn_api_describe_nat(n, &nat, &storage);
    gn_api_mainline_describe(n, &nat.mainline);
    nat.reachability = reachability;
    nat.checks = checks;
    nat.checks_len = list_checks(checks, r);
    gn_api_done(call, &nat);
}

/* Returns the node's reachability. `reach` and the Mainline test `test` have ended. Each may be NULL.
 * Every node of a fleet takes a sample at each scrape, so a sample pings no peer. */
static const char *add_checks(struct gn_node *node, struct gn_machine_report *r, const struct gn_reach_test *reach,
                              const struct gn_selftest *test, bool is_sample)
{
    check_sockets(node, r);
    check_peers(node, r);
    if (!is_sample)
        gn_health_verify(node->health, node->host);
    gn_doctor_check_network_key(node, r);
    const char *reachability = gn_api_check_reachability(node, r, reach);
    gn_doctor_check_mainline(node, r);
    if (test)
        gn_doctor_report_mainline_test(test, r);
    check_packets(node, r);
    check_machine(node, r);
    gn_doctor_check_folders(node, r);
    check_forwards(node, r);
    gn_doctor_check_replicas(node, r);
    check_report_to(node, r);
    gn_doctor_check_voters(node, r, is_sample);
    gn_doctor_check_rekeys(node, r);
    add_recent_errors(node, r);
    gn_api_check_nat(node, r);
    gn_api_check_mtu(node->host, r);
    return reachability;
}

size_t gn_doctor_check_passively(struct gn_node *n, struct gn_api_check out[GN_MACHINE_CHECKS_MAX],
                                 struct gn_machine_report *r)
{
    (void)add_checks(n, r, NULL, NULL, false);
    return list_checks(out, r);
}

/* A check can have several findings, but a metric has one sample for each label. */
static void emit_check(const struct gn_machine_report *r, size_t at, gn_api_metric_fn emit, void *data)
{
    bool is_failing = false;
    for (size_t i = 0; i < r->len; i++) {
        if (strcmp(r->checks[i].name, r->checks[at].name) != 0)
            continue;
        if (i < at)
            return;
        is_failing |= strcmp(r->checks[i].status, "fail") == 0;
    }
    emit(data, &(struct gn_api_metric){.name = "ghostnet_check_failing",
                                       .help = "1 if this check of doctor fails. A check without a finding is absent.",
                                       .type = GN_API_GAUGE,
                                       .label = "check",
                                       .label_value = r->checks[at].name,
                                       .value = is_failing});
}

void gn_doctor_emit(struct gn_node *n, gn_api_metric_fn emit, void *data)
{
    struct gn_machine_report report = {0};
    if (n->closing) /* The checks use services that a closing node has already freed. */
        return;
    (void)add_checks(n, &report, NULL, NULL, true);
    for (size_t i = 0; i < report.len; i++)
        emit_check(&report, i, emit, data);
}

static void run_checks(struct gn_node *node, struct gn_api_call *call, const struct gn_reach_test *reach,
                       const struct gn_selftest *test)
{
    struct gn_machine_report *r = calloc(1, sizeof *r);
    if (!r) {
        gn_api_fail(call, GN_E_NO_MEMORY, NULL);
        return;
    }
    finish_with_report(node, call, r, add_checks(node, r, reach, test, false));
    free(r);
}

void gn_api_nat(void *node, struct gn_api_call *call)
{
    run_checks(node, call, NULL, NULL);
}

/* A call that waits for the tests. Concurrent calls share one Mainline test. */
struct test_wait {
    struct gn_wait wait;
    struct gn_node *node;
    struct gn_reach_test reach;
    bool tests_mainline;
};

static void release_test_wait(struct gn_wait *wait)
{
    gn_reach_test_fini(&GN_CONTAINER_OF(wait, struct test_wait, wait)->reach);
}

static void abandon_tests(struct gn_wait *wait, enum gn_err)
{
    gn_api_fail(gn_wait_end(wait), GN_E_CANCELLED,
                "the node has stopped or changed its Mainline settings during the test");
}

static void poll_test(struct gn_wait *wait)
{
    struct test_wait *w = GN_CONTAINER_OF(wait, struct test_wait, wait);
    struct gn_node_mainline_status status;
    gn_node_mainline_status(w->node->mainline, &status);
    if (w->tests_mainline && !status.test) {
        abandon_tests(wait, GN_E_CANCELLED);
    } else if (gn_reach_test_poll(&w->reach, gn_os_clock_now()) && !(w->tests_mainline && status.test->client)) {
        const struct test_wait ended = *w;
        run_checks(ended.node, gn_wait_end(wait), &ended.reach, ended.tests_mainline ? status.test : NULL);
    }
}

static const struct gn_wait_kind test_kind = {.size = sizeof(struct test_wait),
                                              .interval = TEST_POLL,
                                              .check = poll_test,
                                              .release = release_test_wait,
                                              .interrupt = abandon_tests};

static void start_tests(void *node, struct gn_api_call *call)
{
    struct gn_node *n = node;
    struct gn_traversal_status status;
    if (gn_host_is_local(n->host)) {
        run_checks(n, call, NULL, NULL);
        return;
    }
    struct test_wait *w = gn_wait_new(&n->waits, call, &test_kind, GN_TIME_NEVER);
    if (!w)
        return;
    w->node = n;
    w->tests_mainline = n->mainline != NULL;
    enum gn_err err = n->mainline ? gn_node_mainline_test(n->mainline) : GN_OK;
    if (!err) {
        gn_traversal_status(n->reach, &status);
        err = gn_reach_test_init(&w->reach, n->host, &status);
    }
    if (err)
        gn_api_fail(gn_wait_end(&w->wait), err, NULL);
}

static void nat_test(void *node, struct gn_api_call *call)
{
    gn_doctor_await_voters(node, call, start_tests);
}

const struct gn_api_ops gn_api_doctor_ops = {.nat = gn_api_nat, .nat_test = nat_test};
