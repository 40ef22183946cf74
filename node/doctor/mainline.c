/* node/doctor/mainline.c - the checks of the Mainline DHT, and the report of its test. */
#include "node/doctor/subjects.h"

#include <stdio.h>
#include <string.h>

#include "node/api/mainline.h"
#include "node/host/advice.h"
#include "node/mainline/mainline.h"

static void check_public_network(const struct gn_node *n, const struct gn_api_mainline *m, struct gn_machine_report *r)
{
    const bool is_volunteer = strcmp(m->public_role, "volunteer") == 0;
    if (m->announced)
        gn_machine_say(r, "public", "ok", NULL, "this node is announced as a volunteer");
    else if (is_volunteer)
        gn_machine_say(r, "public", "warn", "forward the UDP port on the router, and pass its address to --announce",
                       "this node is not announced as a volunteer until peers have reached it for 15 minutes");
    else if (gn_advice_knows_public_peer(n->host))
        gn_machine_say(r, "public", "ok", NULL, "this node has joined the public network");
    else
        gn_machine_say(r, "public", "warn", "run a node with --public volunteer on a reachable machine",
                       "no volunteer has responded, so no relay is available");
}

/* Returns true if it has added a finding. */
static bool check_twin(const struct gn_node *n, struct gn_machine_report *r)
{
    struct gn_node_mainline_status status;
    char addr[GN_ADDR_TEXT_MAX];
    gn_node_mainline_status(n->mainline, &status);
    if (status.meeting.listener.twin.family == GN_ADDR_NONE)
        return false;
    gn_addr_print(addr, &status.meeting.listener.twin);
    gn_machine_say(r, "mainline", "fail", "stop one of the two nodes. A second machine needs an identity of its own",
                   "a node at %s has this node's identity, and takes over its callers. It may be a restored copy",
                   addr);
    return true;
}

static void check_names(const struct gn_mainline_hosts *h, struct gn_machine_report *r)
{
    char text[GN_MACHINE_TEXT_MAX] = "";
    bool has_failure = false;
    for (const struct gn_mainline_host *host = h->hosts; host < h->hosts + h->len; host++) {
        const size_t len = strlen(text);
        has_failure = has_failure || host->addrs_len == 0;
        (void)snprintf(text + len, sizeof text - len, "%s%.60s has %zu address%s", len ? ", " : "", host->text,
                       host->addrs_len, host->addrs_len == 1 ? "" : "es");
    }
    gn_machine_say(r, "mainline-dns", has_failure ? "warn" : "ok",
                   has_failure ? "if the name server blocks these hosts, pass others with --mainline-bootstrap" : NULL,
                   "%s", text);
}

static void check_public_address(const struct gn_selftest *t, struct gn_machine_report *r)
{
    char v4[GN_ADDR_TEXT_MAX], v6[GN_ADDR_TEXT_MAX], second[GN_ADDR_TEXT_MAX] = "";
    gn_addr_print(v4, &t->v4.addr);
    gn_addr_print(v6, &t->v6.addr);
    if (t->v4.second.family != GN_ADDR_NONE)
        gn_addr_print(second, &t->v4.second);
    if (t->v4.addr.family != GN_ADDR_NONE || t->v6.addr.family != GN_ADDR_NONE)
        gn_machine_say(r, "mainline-ip", "ok", NULL, "IPv4 %s%s%s%s%s, IPv6 %s", v4,
                       t->v4.ports_vary ? " with varying ports" : "", *second ? " and " : "", second,
                       t->v4.second_varies ? " with varying ports" : "", v6);
    else
        gn_machine_say(r, "mainline-ip", "warn", "the router may use many public addresses",
                       "fewer than four networks have reported the same public address");
}

void gn_doctor_report_mainline_test(const struct gn_selftest *t, struct gn_machine_report *r)
{
    const struct gn_mainline_stats *s = &t->stats;
    const struct gn_selftest_result *lookup = &t->results[GN_SELFTEST_LOOKUP], *put = &t->results[GN_SELFTEST_PUT],
                                    *get = &t->results[GN_SELFTEST_GET];
    const char *advice = s->queries == 0
                             ? "the node knows no usable address. Pass other hosts with --mainline-bootstrap"
                             : "allow outgoing UDP to all ports, or pass other hosts with --mainline-bootstrap";
    check_names(&t->hosts, r);
    gn_machine_say(r, "mainline-udp", lookup->err ? "fail" : "ok", lookup->err ? advice : NULL,
                   "a lookup found %u storing nodes in %.1f s. The test had %llu queries, %llu responses, %llu errors "
                   "and %llu forged items",
                   lookup->nodes, (double)lookup->duration / 1e6, (unsigned long long)s->queries,
                   (unsigned long long)s->responses, (unsigned long long)s->errors, (unsigned long long)s->invalid);
    if (lookup->err)
        return;
    check_public_address(t, r);
    if (put->err) {
        gn_machine_say(r, "mainline-put", "fail",
                       put->err == GN_E_REFUSED ? "the router may change its public address too often"
                                                : "a firewall may drop UDP packets of 1,200 bytes",
                       "no test item was stored in %.1f s, because the nodes %s", (double)put->duration / 1e6,
                       put->err == GN_E_UNREACHABLE || put->err == GN_E_TIMEOUT ? "did not respond" : "refused it");
        return;
    }
    gn_machine_say(r, "mainline-put", "ok", NULL, "%u nodes accepted a test item in %.1f s", put->nodes,
                   (double)put->duration / 1e6);
    gn_machine_say(r, "mainline-get", get->err ? "fail" : "ok",
                   get->err ? "if a second test fails too, a firewall may drop incoming UDP packets of 1,400 bytes"
                            : NULL,
                   "a new lookup reached %u storing nodes in %.1f s, and %s the test item", get->nodes,
                   (double)get->duration / 1e6, get->err ? "did not find" : "found");
}

void gn_doctor_check_mainline(const struct gn_node *n, struct gn_machine_report *r)
{
    struct gn_api_mainline m;
    gn_api_mainline_describe(n, &m);
    const bool is_public = strcmp(m.public_role, "off") != 0, is_alone = !gn_advice_knows_public_peer(n->host);
    if (!n->mainline) {
        if (is_alone && !gn_host_is_local(n->host) && !gn_config_bool(n->config, GN_CONF_NETWORK_HIDDEN))
            gn_machine_say(r, "mainline", "ok", NULL,
                           "off. With --mainline on, peers behind other routers can find this node without a server");
        return;
    }
    if (check_twin(n, r))
        return;
    if (m.problem)
        gn_machine_say(r, "mainline", "fail", "check the Internet connection, the firewall and --mainline-bootstrap",
                       "%s", m.problem);
    else if (strcmp(m.state, "published") != 0)
        gn_machine_say(r, "mainline", "warn", "if this lasts for a minute, try other hosts with --mainline-bootstrap",
                       "Mainline nodes have not stored this node's record yet");
    else if (m.ports_vary && is_alone)
        gn_machine_say(
            r, "mainline", "warn",
            *gn_config_text(n->config, GN_CONF_NETWORK_KEY) || is_public
                ? "peers behind a similar router need a relay on a reachable machine"
                : "name your peers with 'ghostnet peers name', and pass --public join to use volunteers' relays",
            "the record is stored, but the router uses a different port for each destination");
    else
        gn_machine_say(r, "mainline", "ok", NULL, "peers can find this node's record. %llu Mainline nodes are known",
                       (unsigned long long)m.nodes);
    if (is_public && !m.problem)
        check_public_network(n, &m, r);
    if (gn_config_bool(n->config, GN_CONF_MDNS) && !*gn_config_text(n->config, GN_CONF_NETWORK_KEY))
        gn_machine_say(r, "privacy", "warn",
                       "on a machine that visits other networks, pass --no-mdns or use a network key",
                       "mDNS announces this node's id in each LAN, and Mainline reveals the node's later addresses to "
                       "anyone with that id");
}
