/* node/mainline/mainline.c - implements the meeting's callbacks, and runs it on the host's port and the event loop. */
#include "node/mainline/mainline.h"

#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/os_clock.h"
#include "base/os_file.h"
#include "base/os_random.h"
#include "node/limits/saved.h"
#include "node/loop/loop.h"
#include "node/mainline/holes.h"
#include "node/mainline/presence.h"
#include "node/mainline/silent.h"
#include "node/system/os_datadir.h"
#include "transport/link/link_paths.h"

#define SAVED_NODES "mainline.nodes" /* The name of the output of gn_mainline_save in the store and in a folder. */
#define SAVE_FIRST GN_SECONDS(30)
#define SAVE_EVERY GN_MINUTES(60)
#define PEERS_SAMPLED 32U
#define SURVEY_EVERY GN_MS(500)
#define JOIN_TIMEOUT GN_SECONDS(5)
#define VOLUNTEER_AFTER GN_MINUTES(15)
#define SILENT_AFTER GN_SECONDS(15) /* Mainline counts as unreachable after queries have failed for this long. */
#define TIMEOUTS_SPAN GN_SECONDS(5) /* Timeouts that are this far apart cannot all be left over from one lookup. */

struct gn_node_mainline {
    struct gn_node_mainline_config config;
    struct gn_group group; /* Each attempt to join through a volunteer holds the group. */
    struct gn_alarm tick, save;
    struct gn_meeting *meeting;
    struct gn_traversal_meeting_calls traversal_calls;
    struct gn_mainline_hosts hosts;
    struct gn_selftest test;
    struct gn_presence presence;
    struct gn_holes holes;
    struct gn_silent silent;
    bool is_public, is_volunteer, has_punched;
    bool is_declared; /* The settings state that the node is reachable. */
    /* The latest description of the node, which is too slow to compute for every packet. */
    struct gn_meeting_node node;
    gn_time_us survey_at;
    gn_time_us unproved_at; /* The last time at which dial-backs had not proved that the node is reachable. */
    uint64_t network_changes;
    unsigned joins; /* Number of running attempts to join through a volunteer. */
    uint64_t responses, timeouts;
    gn_time_us silent_since; /* The first timeout since the last response, or GN_TIME_NEVER. */
    gn_time_us timed_out_at; /* The latest timeout. */
    const char *problem;
};

static struct gn_links *links_of(const struct gn_node_mainline *m)
{
    return gn_host_links(m->config.host);
}

/* ---- The description of the node ---- */

static bool is_own_public_addr(const struct gn_node_mainline *m, const struct gn_meeting_endpoint *own)
{
    return gn_host_is_own_ip(m->config.host, own->v4.family != GN_ADDR_NONE ? &own->v4 : &own->v6);
}

/* The first volunteer of a network has no peer that could dial it back, so a public address has to be enough. */
static bool may_volunteer(const struct gn_node_mainline *m, const struct gn_meeting_endpoint *own, gn_time_us now)
{
    return m->is_volunteer && (m->is_declared || gn_time_sub(now, m->unproved_at) >= VOLUNTEER_AFTER ||
                               (!m->node.has_network && is_own_public_addr(m, own)));
}

/* A neighbour on the LAN has a public IPv6 address too, and so has a peer behind a punched hole. Neither of them shows
 * that this node is in touch with a publicly reachable peer. */
static bool knows_reachable_peer(const struct gn_node_mainline *m, const struct gn_addr *own, size_t own_len)
{
    struct gn_peer_info peers[PEERS_SAMPLED];
    const size_t len = gn_overlay_peers(gn_host_overlay(m->config.host), peers, PEERS_SAMPLED);

    for (size_t i = 0; i < len && i < PEERS_SAMPLED; i++) {
        const struct gn_contact *c = &peers[i].contact;
        if (peers[i].live && !gn_addr_is_on_lan(&c->addr, own, own_len) &&
            !gn_holes_find(&m->holes, &(struct gn_addr){0}, &c->id, 0))
            return true;
    }
    return false;
}

static void survey_relays(struct gn_node_mainline *m)
{
    struct gn_meeting_node *node = &m->node;
    struct gn_traversal_status status;

    gn_traversal_status(m->config.traversal, &status);
    node->candidates.relays_len = status.relays_len;
    memcpy(node->candidates.relays, status.relays, sizeof status.relays);
    node->seeks_relay = status.relays_len == 0 && (m->joins > 0 || node->has_network);
    /* Any other relay may be a peer behind a firewall, which only this node can reach through a punched hole. */
    for (size_t i = 0; i < status.relays_len; i++)
        node->is_reachable = node->is_reachable || gn_bootstrap_is_peer(m->config.bootstrap, &status.relays[i].addr) ||
                             (m->is_public && !gn_holes_find(&m->holes, &(struct gn_addr){0}, &status.relays[i].id, 0));
}

static void survey_node(struct gn_node_mainline *m, const struct gn_meeting_endpoint *own, gn_time_us now)
{
    struct gn_meeting_node *node = &m->node;
    struct gn_nat_candidates *c = &node->candidates;
    struct gn_traversal_nat_report report;
    struct gn_addr addrs[GN_HOST_ADDRS_MAX];
    const size_t len = gn_host_addrs(m->config.host, addrs);

    *node = (struct gn_meeting_node){.has_network = knows_reachable_peer(m, addrs, len)};
    const bool is_proved = node->has_network && gn_overlay_is_dialled_back(gn_host_overlay(m->config.host));

    /* A node behind a NAT keeps polling, because the proof may cover only IPv6, and because only a poll shows promptly
     * that the router has a new address. */
    node->is_reachable = is_proved && own->v4.family != GN_ADDR_NONE && is_own_public_addr(m, own);
    gn_traversal_nat_report(m->config.nat, &report);
    if (report.mapping.state == GN_PORTMAP_MAPPED && !report.carrier_nat)
        c->addrs[c->addrs_len++] = report.mapping.external;
    for (size_t i = 0; i < len && c->addrs_len < GN_NAT_CANDIDATES_ADDRS_MAX; i++)
        c->addrs[c->addrs_len++] = addrs[i];
    if (!is_proved)
        m->unproved_at = now;
    node->may_volunteer = may_volunteer(m, own, now);
    node->port = gn_host_listen(m->config.host, addrs) > 0 ? addrs[0].port : 0;
    survey_relays(m);
}

static void describe_own_node(void *ctx, struct gn_meeting_node *out, const struct gn_meeting_endpoint *own)
{
    struct gn_node_mainline *m = ctx;
    const gn_time_us now = gn_os_clock_now();

    if (now >= m->survey_at) {
        m->survey_at = gn_time_add(now, SURVEY_EVERY);
        survey_node(m, own, now);
        gn_holes_refresh(&m->holes, links_of(m), now);
    }
    *out = m->node;
}

/* ---- Other callbacks of the meeting ---- */

static void send_for_meeting(void *ctx, const struct gn_addr *to, uint8_t ttl, struct gn_slice datagram)
{
    const struct gn_node_mainline *m = ctx;

    gn_traversal_send(m->config.traversal, to, ttl, datagram);
}

static void resolve_hosts(void *ctx)
{
    struct gn_node_mainline *m = ctx;

    if (!gn_host_is_local(m->config.host)) /* Without a route to the Internet, no host could respond. */
        gn_mainline_hosts_resolve(&m->hosts);
}

static void on_hosts_resolved(void *owner, const struct gn_addr *addrs, size_t len)
{
    struct gn_node_mainline *m = owner;

    gn_mainline_set_bootstrap(gn_meeting_client(m->meeting), addrs, len);
    gn_alarm_soon(&m->tick);
}

static void pass_record(void *ctx, const struct gn_id *peer, struct gn_slice candidates)
{
    const struct gn_node_mainline *m = ctx;

    gn_traversal_add_record(m->config.traversal, peer, candidates);
}

static void use_path(void *ctx, const struct gn_contact *peer, bool is_caller)
{
    struct gn_node_mainline *m = ctx;

    GN_LOG(m->config.log, GN_LOG_DEBUG, "mainline.path", GN_F_ID("peer", &peer->id), GN_F_ADDR("addr", &peer->addr),
           GN_F_BOOL("caller", is_caller));
    m->has_punched = true;
    gn_silent_remove(&m->silent, &peer->addr);
    gn_holes_add(&m->holes, peer, gn_os_clock_now());
    gn_links_way(links_of(m), &peer->id, &peer->addr);
}

static bool is_named_peer(void *ctx, const struct gn_id *peer)
{
    const struct gn_node_mainline *m = ctx;

    /* Only the members of a private network can derive the keys of its mailboxes. */
    return m->presence.host || gn_names_of(m->config.names, peer).len > 0;
}

static enum gn_meeting_demand find_demand(void *ctx, const struct gn_id *peer)
{
    const struct gn_links *links = links_of(ctx);

    if (gn_links_hears(links, peer))
        return GN_MEETING_CONNECTED;
    return gn_links_has_user_stream(links, peer) ? GN_MEETING_FOR_USER : GN_MEETING_FOR_UPKEEP;
}

static bool use_extra_ports(void *ctx, const struct gn_punch_request *request)
{
    const struct gn_node_mainline *m = ctx;

    return gn_traversal_request_ports(m->config.traversal, request);
}

static void note_meeting_step(void *ctx, enum gn_traversal_what what, const struct gn_id *peer,
                              const struct gn_addr *addr, const char *why)
{
    const struct gn_node_mainline *m = ctx;
    struct gn_traversal_step step = {.what = what, .at = gn_os_clock_now(), .peer = *peer, .why = why};

    if (addr)
        step.via = (struct gn_contact){.id = *peer, .addr = *addr};
    GN_LOG(m->config.log, GN_LOG_DEBUG, "mainline.step", GN_F_ID("peer", peer),
           GN_F_STR("step", gn_traversal_what_name(what)), GN_F_STR("why", why ? why : ""));
    gn_traversal_add_step(m->config.traversal, &step);
    /* Commands take their cause from the trace, and may time out before the lookup has failed. */
    if (m->problem && what == GN_TRAVERSAL_MAINLINE_ASKED) {
        step.what = GN_TRAVERSAL_MAINLINE_FAILED;
        step.why = m->problem;
        gn_traversal_add_step(m->config.traversal, &step);
    }
}

static void dial_member(void *ctx, const struct gn_id *peer)
{
    struct gn_node_mainline *m = ctx;

    gn_presence_add(&m->presence, peer);
}

static void on_volunteer_joined(void *data, const struct gn_op_event *ev)
{
    struct gn_node_mainline *m = data;

    if (ev->type != GN_OPEV_DONE)
        return;
    m->joins--;
    gn_group_release(&m->group);
}

static void join_volunteer(void *ctx, const struct gn_addr *addr)
{
    struct gn_node_mainline *m = ctx;
    const struct gn_command command = {.type = GN_CMD_BOOTSTRAP, .contact.addr = *addr, .timeout_us = JOIN_TIMEOUT};
    gn_op_id op = 0;

    gn_silent_renew(&m->silent, addr);
    if (gn_host_command(m->config.host, &op, &command, on_volunteer_joined, m))
        return;
    m->joins++;
    m->survey_at = 0;
    gn_group_hold(&m->group);
}

static void forget_volunteer(void *ctx, const struct gn_addr *addr)
{
    const struct gn_node_mainline *m = ctx;
    const struct gn_command command = {.type = GN_CMD_FORGET, .contact.addr = *addr};
    gn_op_id op = 0;

    if (!gn_bootstrap_is_peer(m->config.bootstrap, addr))
        (void)!gn_host_command(m->config.host, &op, &command, NULL, NULL); /* The next lookup repeats the request. */
}

static const struct gn_meeting_calls meeting_calls = {.send = send_for_meeting,
                                                      .bootstrap = resolve_hosts,
                                                      .describe = describe_own_node,
                                                      .record = pass_record,
                                                      .path = use_path,
                                                      .is_named = is_named_peer,
                                                      .demand = find_demand,
                                                      .ports = use_extra_ports,
                                                      .note = note_meeting_step,
                                                      .member = dial_member,
                                                      .volunteer = join_volunteer,
                                                      .forget = forget_volunteer};

/* ---- Callbacks of the other services ---- */

static bool on_mainline_datagram(void *owner, const struct gn_udp_packet *packet)
{
    struct gn_node_mainline *m = owner;
    const struct gn_slice datagram = gn_slice_of(packet->data, packet->len);
    const gn_time_us now = gn_os_clock_now();

    if (!gn_meeting_receive(m->meeting, datagram, &packet->remote, now) &&
        !gn_selftest_receive(&m->test, datagram, &packet->remote, now))
        return false;
    gn_alarm_soon(&m->tick);
    return true;
}

static bool is_in_own_subnet(const struct gn_node_mainline *m, const struct gn_addr *addr)
{
    struct gn_addr own[GN_HOST_ADDRS_MAX];

    for (size_t i = gn_host_addrs(m->config.host, own); i-- > 0;)
        if (gn_addr_group(&own[i]) == gn_addr_group(addr) && gn_host_is_own_ip(m->config.host, &own[i]))
            return true;
    return gn_addr_is_loopback(addr);
}

/* A node without a reachable peer pays for its retries from the daily allowance. */
static bool admit_peer_query(void *owner, const struct gn_contact *to, size_t len)
{
    struct gn_node_mainline *m = owner;

    if (m->config.role != GN_MEETING_NODE || m->node.has_network || is_in_own_subnet(m, &to->addr) ||
        gn_meeting_needs_probes(m->meeting, &to->id))
        return true;
    const enum gn_silent_result result =
        gn_silent_admit(&m->silent, &to->addr, gn_bootstrap_is_peer(m->config.bootstrap, &to->addr), gn_os_clock_now());

    if (result == GN_SILENT_RETRY)
        gn_meeting_count_retry(m->meeting, len + (to->addr.family == GN_ADDR_V6 ? 48U : 28U));
    return result != GN_SILENT_DROP;
}

static void on_sealed_datagram(void *owner, const struct gn_addr *from)
{
    struct gn_node_mainline *m = owner;

    gn_silent_remove(&m->silent, from);
}

static const struct gn_host_mainline host_calls = {
    .receive = on_mainline_datagram, .admit_query = admit_peer_query, .on_sealed = on_sealed_datagram};

static bool on_meeting_probe(void *owner, const struct gn_udp_packet *packet)
{
    struct gn_node_mainline *m = owner;

    if (!gn_meeting_receive_probe(m->meeting, packet->data, &packet->remote, gn_os_clock_now()))
        return false;
    gn_alarm_soon(&m->tick);
    return true;
}

static enum gn_traversal_meeting meet_peer(void *owner, const struct gn_id *peer, gn_time_us search)
{
    struct gn_node_mainline *m = owner;

    gn_alarm_soon(&m->tick);
    return gn_meeting_want(m->meeting, peer, search, gn_links_now(links_of(m)));
}

static bool copy_target(void *out, const struct gn_store_record *record)
{
    *(struct gn_id *)out = record->key.target;
    return true;
}

/* Reports a lookup that finds no provider. An alias has no mailbox, so its lookup can wake no host. */
static void on_providers_read(void *owner, const struct gn_id *key)
{
    struct gn_node_mainline *m = owner;
    struct gn_store_scan scan = {.next = {.kind = GN_STORE_PROVIDER, .target = *key}};
    struct gn_id next = {{0}};
    const struct gn_id alias = gn_meeting_alias(key);

    if (!m->is_volunteer || gn_id_eq(key, &alias))
        return;
    if (gn_store_scan(m->config.store, &scan, 1, copy_target, &next) == GN_OK && !gn_id_eq(&next, key))
        gn_meeting_count_lookup(m->meeting, key);
}

static bool find_open_hole(void *owner, struct gn_addr *out, const struct gn_id *peer)
{
    const struct gn_node_mainline *m = owner;

    return gn_holes_find(&m->holes, out, peer, gn_os_clock_now());
}

static size_t list_present_members(void *owner, struct gn_contact *out, size_t cap)
{
    const struct gn_node_mainline *m = owner;

    return gn_presence_list(&m->presence, out, cap);
}

/* ---- Timers ---- */

/* Uses IPv6 only with a public address, because queries from any other address would only time out. */
static void select_families(const struct gn_node_mainline *m)
{
    struct gn_addr addrs[GN_HOST_ADDRS_MAX];
    const size_t len = gn_host_addrs(m->config.host, addrs);
    bool ipv4 = false, ipv6 = false;

    for (size_t i = 0; i < len && !gn_host_is_local(m->config.host); i++) {
        ipv4 = ipv4 || (addrs[i].family == GN_ADDR_V4 && !gn_addr_is_loopback(&addrs[i]));
        ipv6 = ipv6 || (addrs[i].family == GN_ADDR_V6 && !gn_addr_is_private(&addrs[i]));
    }
    gn_mainline_set_families(gn_meeting_client(m->meeting), ipv4, ipv6);
    if (m->test.client)
        gn_mainline_set_families(m->test.client, ipv4, ipv6);
}

static const char *find_problem(struct gn_node_mainline *m, gn_time_us now)
{
    const struct gn_mainline_stats stats = gn_mainline_stats(gn_meeting_client(m->meeting));

    if (stats.responses != m->responses)
        m->silent_since = GN_TIME_NEVER;
    else if (stats.timeouts != m->timeouts)
        m->silent_since = gn_time_min(m->silent_since, now);
    if (stats.timeouts != m->timeouts)
        m->timed_out_at = now;
    m->responses = stats.responses;
    m->timeouts = stats.timeouts;
    if (gn_host_is_local(m->config.host))
        return "the node listens only on loopback, or the machine has no route to the Internet";
    if (stats.nodes == 0 && gn_mainline_hosts_have_failed(&m->hosts))
        return "no host of --mainline-bootstrap can be resolved";
    /* A lookup often ends with the timeouts of dead nodes, and the client may send no query afterwards. */
    return gn_time_sub(now, m->silent_since) >= SILENT_AFTER &&
                   gn_time_sub(m->timed_out_at, m->silent_since) >= TIMEOUTS_SPAN
               ? "no Mainline node responds. This network may block UDP or BitTorrent, or the hosts of "
                 "--mainline-bootstrap may be down"
               : NULL;
}

static void on_mainline_tick(void *data)
{
    struct gn_node_mainline *m = data;
    const gn_time_us now = gn_os_clock_now();
    const uint64_t changes = gn_host_network_changes(m->config.host);

    if (changes != m->network_changes) {
        m->network_changes = changes;
        m->survey_at = 0;
        select_families(m);
        if (gn_mainline_stats(gn_meeting_client(m->meeting)).responses == 0)
            resolve_hosts(m); /* The node has started before the network was up. */
        gn_silent_renew(&m->silent, NULL);
        gn_meeting_network_changed(m->meeting, now);
    }
    const gn_time_us next = gn_meeting_tick(m->meeting, now, gn_host_wall(m->config.host));
    const gn_time_us test_at = gn_selftest_tick(&m->test, m->config.traversal, now);
    const char *problem = find_problem(m, now);

    if (problem && problem != m->problem)
        GN_LOG(m->config.log, GN_LOG_WARN, "mainline.unreachable", GN_F_STR("why", problem));
    if (m->problem && !problem)
        gn_silent_renew(&m->silent, NULL);
    m->problem = problem;
    gn_alarm_at(&m->tick, gn_time_max(gn_time_min(next, test_at), gn_time_add(now, GN_MS(1))));
}

void gn_node_mainline_renew(struct gn_node_mainline *m, const struct gn_id *peer)
{
    if (m)
        gn_meeting_renew(m->meeting, peer);
}

enum gn_err gn_node_mainline_test(struct gn_node_mainline *m)
{
    if (m->test.client)
        return GN_OK;
    const enum gn_err err = gn_selftest_start(&m->test, &m->hosts, gn_meeting_client(m->meeting), gn_os_clock_now());

    if (m->test.client)
        gn_mainline_set_port(m->test.client, m->node.port);
    select_families(m);
    gn_alarm_soon(&m->tick);
    return err;
}

/* ---- Saved nodes ---- */

void gn_node_mainline_load(struct gn_node_mainline *m, const char *folder)
{
    char path[PATH_MAX];
    uint8_t *bytes = NULL;
    size_t len = 0;

    if (!gn_datadir_join(path, folder, SAVED_NODES) &&
        !gn_os_file_read(gn_alloc_default(), &bytes, &len, path, GN_MAINLINE_SAVED_MAX))
        (void)!gn_mainline_load(gn_meeting_client(m->meeting), gn_slice_of(bytes, len));
    gn_alloc_free(gn_alloc_default(), bytes);
}

static void load_from_store(struct gn_node_mainline *m, struct gn_store *store)
{
    struct gn_slice saved;

    if (gn_store_meta_get(store, &saved, SAVED_NODES) == GN_OK)
        (void)!gn_mainline_load(gn_meeting_client(m->meeting), saved);
}

void gn_node_mainline_save(const struct gn_node_mainline *m, const char *folder)
{
    char path[PATH_MAX];
    uint8_t bytes[GN_MAINLINE_SAVED_MAX];
    const size_t len = gn_mainline_save(gn_meeting_client(m->meeting), bytes);

    if (len > 0 && !gn_datadir_join(path, folder, SAVED_NODES))
        (void)!gn_os_file_write(path, bytes, len, 0600);
}

/* The file is a copy for `send`, `receive` and `pair`, which cannot open the node's store. */
static void save_nodes(void *data)
{
    const struct gn_node_mainline *m = data;
    uint8_t bytes[GN_MAINLINE_SAVED_MAX];
    const size_t len = gn_mainline_save(gn_meeting_client(m->meeting), bytes);

    if (len > 0)
        gn_saved_put(m->config.host, m->config.store, m->config.log, SAVED_NODES, gn_slice_of(bytes, len));
    if (m->config.role == GN_MEETING_NODE)
        gn_node_mainline_save(m, m->config.data_dir);
}

/* ---- Startup, status and shutdown ---- */

static enum gn_err create_meeting(struct gn_node_mainline *m)
{
    const struct gn_node_mainline_config *c = &m->config;
    struct gn_meeting_config config = {.alloc = gn_alloc_default(),
                                       .calls = &meeting_calls,
                                       .ctx = m,
                                       .self.id = *gn_host_id(c->host),
                                       .role = c->role,
                                       .code = c->code,
                                       .may_search = gn_config_bool(c->settings, GN_CONF_SEARCH),
                                       .has_member_list = *gn_config_text(c->settings, GN_CONF_NETWORK_KEY) != '\0',
                                       .is_public = m->is_public};
    enum gn_err err = gn_os_random_fill(config.rng_seed, sizeof config.rng_seed);

    memcpy(config.self.secret, c->secret, sizeof config.self.secret);
    memcpy(config.net_id, c->net_id, sizeof config.net_id);
    if (!err)
        err = gn_meeting_new(&m->meeting, &config, gn_os_clock_now());
    sodium_memzero(&config, sizeof config);
    return err;
}

static void start_mainline(struct gn_node_mainline *m)
{
    const struct gn_node_mainline_config *c = &m->config;

    gn_group_init(&m->group, c->loop, NULL, free, m);
    gn_alarm_init(&m->tick, &m->group, on_mainline_tick, m);
    gn_alarm_init(&m->save, &m->group, save_nodes, m);
    gn_alarm_soon(&m->tick);
    gn_alarm_repeat(&m->save, SAVE_FIRST, SAVE_EVERY);
    m->hosts = (struct gn_mainline_hosts){.loop = c->loop, .resolved = on_hosts_resolved, .owner = m};
    for (size_t i = 0; i < gn_config_len(c->settings, GN_CONF_MAINLINE_BOOTSTRAP); i++)
        gn_mainline_hosts_add(&m->hosts, gn_config_text_at(c->settings, GN_CONF_MAINLINE_BOOTSTRAP, i));
    select_families(m);
    load_from_store(m, c->store);
    if (*gn_config_text(c->settings, GN_CONF_NETWORK_KEY) && c->role == GN_MEETING_NODE) {
        gn_presence_init(&m->presence, c->host, &m->group, m->is_declared);
        gn_topics_set_members(c->topics, list_present_members, m);
    }
    m->traversal_calls = (struct gn_traversal_meeting_calls){
        .meet = meet_peer, .probe = on_meeting_probe, .find_hole = find_open_hole, .owner = m};
    gn_traversal_set_meeting(c->traversal, &m->traversal_calls);
    gn_host_set_mainline_client(c->host, &host_calls, m);
    gn_host_watch_providers(c->host, on_providers_read, m);
    GN_LOG(c->log, GN_LOG_INFO, "mainline.started", GN_F_STR("public", gn_config_text(c->settings, GN_CONF_PUBLIC)));
}

enum gn_err gn_node_mainline_new(struct gn_node_mainline **out, const struct gn_node_mainline_config *config)
{
    struct gn_node_mainline *m = calloc(1, sizeof *m);
    const struct gn_config *settings = config->settings;

    *out = NULL;
    if (!m)
        return GN_E_NO_MEMORY;
    m->config = *config;
    m->is_public = strcmp(gn_config_text(settings, GN_CONF_PUBLIC), "off") != 0;
    m->is_volunteer = strcmp(gn_config_text(settings, GN_CONF_PUBLIC), "volunteer") == 0;
    m->is_declared =
        strcmp(gn_config_text(settings, GN_CONF_MODE), "server") == 0 || gn_config_len(settings, GN_CONF_ANNOUNCE) > 0;
    m->network_changes = gn_host_network_changes(config->host);
    m->unproved_at = gn_os_clock_now();
    m->silent_since = GN_TIME_NEVER;
    const enum gn_err err = create_meeting(m);

    if (err) {
        free(m);
        return err;
    }
    start_mainline(m);
    *out = m;
    return GN_OK;
}

void gn_node_mainline_status(const struct gn_node_mainline *m, struct gn_node_mainline_status *out)
{
    struct gn_contact members[GN_ARRAY_LEN(m->presence.streams)];

    memset(out, 0, sizeof *out);
    if (!m)
        return;
    gn_meeting_status(m->meeting, &out->meeting);
    out->members = gn_presence_list(&m->presence, members, GN_ARRAY_LEN(members));
    /* A hole outlasts a restart, so a member may also use a hole that is not in the table. */
    out->has_holes = !m->is_declared && (m->has_punched || out->members > 0);
    out->test = m->test.reader ? &m->test : NULL;
    out->problem = m->problem;
}

void gn_node_mainline_close(struct gn_node_mainline *m)
{
    if (!m)
        return;
    save_nodes(m);
    gn_host_set_mainline_client(m->config.host, NULL, NULL);
    gn_host_watch_providers(m->config.host, NULL, NULL);
    gn_traversal_set_meeting(m->config.traversal, NULL);
    gn_topics_set_members(m->config.topics, NULL, NULL);
    gn_presence_fini(&m->presence);
    gn_mainline_hosts_cancel(&m->hosts);
    gn_selftest_stop(&m->test);
    gn_meeting_free(m->meeting);
    gn_group_close(&m->group, NULL, NULL);
}
