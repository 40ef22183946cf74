/* node/config/config.c - the table of settings, and the checks of individual values. */
#include "node/config/config.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/addr.h"
#include "base/check.h"
#include "base/contact.h"
#include "base/time.h"
#include "base/units.h"
#include "node/config/addr_defaults.h"
#include "node/config/schedule.h"
#include "node/config/service_spec.h"

#define MIB (UINT64_C(1) << 20)
#define TIB (UINT64_C(1) << 40)
#define PEER_MAX 384U

static const struct gn_config_row rows[GN_CONF_KEYS] = {
    [GN_CONF_MODE] = {.section = "node",
                      .name = "mode",
                      .flag = "mode",
                      .metavar = "MODE",
                      .type = GN_CONF_CHOICE,
                      .choices = "auto|client|server",
                      .default_text = "auto",
                      .help = "role in the DHT: a server stores records for peers, a client does not, and auto is a "
                              "server while the node is publicly reachable"},
    [GN_CONF_NETWORK] = {.section = "node",
                         .name = "network",
                         .flag = "network",
                         .metavar = "NAME",
                         .type = GN_CONF_TEXT,
                         .default_text = "ghostnet",
                         .max = 64,
                         .help = "name of the network; nodes connect only if their network names match"},
    [GN_CONF_NETWORK_KEY] = {.section = "node",
                             .name = "network-key",
                             .flag = "network-key",
                             .metavar = "FILE",
                             .type = GN_CONF_PATH,
                             .max = 4095,
                             .help = "file that contains the key of a private network (16 to 4096 bytes)"},
    [GN_CONF_NETWORK_HIDDEN] =
        {.section = "node",
         .name = "network-hidden",
         .flag = "network-hidden",
         .metavar = "yes|no",
         .type = GN_CONF_BOOL,
         .default_text = "no",
         .help = "hide membership from eavesdroppers; turns off LAN discovery. Set it on all nodes or none"},
    [GN_CONF_NETWORK_GENERATION] =
        {.section = "node",
         .name = "network-generation",
         .flag = "network-generation",
         .metavar = "N",
         .type = GN_CONF_COUNT,
         .default_text = "0",
         .max = 1000000,
         .help = "stay in the previous network, and be unready, if its name, key or network-hidden "
                 "changes without an increase of this number; 0 turns this off"},
    [GN_CONF_REQUIRE_KEY] = {.section = "node",
                             .name = "require-key",
                             .flag = "no-network-key",
                             .type = GN_CONF_BOOL,
                             .default_text = "yes",
                             .help = "insist on a network key if the node last ran with one; leaving a private "
                                     "network deletes the node's own keys and values, and the records of other nodes"},
    [GN_CONF_LISTEN] = {.section = "node",
                        .name = "listen",
                        .flag = "listen",
                        .metavar = "HOST:PORT",
                        .type = GN_CONF_ADDR,
                        .default_text = "0.0.0.0:4747 [::]:4747",
                        .repeatable = true,
                        .help = "UDP address to listen on, one per address family; port 0 picks a free port"},
    [GN_CONF_BOOTSTRAP] =
        {.section = "node",
         .name = "bootstrap",
         .flag = "bootstrap",
         .metavar = "ID@HOST:PORT",
         .type = GN_CONF_PEER,
         .repeatable = true,
         .max = 320,
         .help =
             "address of a node through which to join the network. Without ID@, any node at that address is trusted"},
    [GN_CONF_MAINLINE] = {.section = "node",
                          .name = "mainline",
                          .flag = "mainline",
                          .metavar = "on|off",
                          .type = GN_CONF_BOOL,
                          .default_text = "off",
                          .help = "find peers behind NAT, and let them find this node, through the BitTorrent "
                                  "Mainline DHT"},
    [GN_CONF_MAINLINE_BOOTSTRAP] =
        {.section = "node",
         .name = "mainline-bootstrap",
         .flag = "mainline-bootstrap",
         .metavar = "HOST:PORT",
         .type = GN_CONF_HOST,
         .default_text = "dht.libtorrent.org:25401 dht.transmissionbt.com:6881 router.bt.ouinet.work:6881",
         .max = 255,
         .repeatable = true,
         .values_max = 8,
         .help = "host through which to enter the Mainline DHT; it is contacted only if Mainline is used"},
    [GN_CONF_PUBLIC] = {.section = "node",
                        .name = "public",
                        .flag = "public",
                        .metavar = "off|join|volunteer",
                        .type = GN_CONF_CHOICE,
                        .choices = "off|join|volunteer",
                        .default_text = "off",
                        .help = "find the public network through Mainline: join uses its relays, and volunteer also "
                                "serves and relays for strangers"},
    [GN_CONF_IDENTITY] = {.section = "node",
                          .name = "identity",
                          .flag = "identity",
                          .metavar = "FILE",
                          .type = GN_CONF_PATH,
                          .max = 4095,
                          .help = "file that contains the node's private key; by default, the node generates a key"},
    [GN_CONF_JOIN_SPACE] = {.section = "node",
                            .name = "join-space",
                            .flag = "join-space",
                            .metavar = "FILE",
                            .type = GN_CONF_PATH,
                            .max = 4095,
                            .repeatable = true,
                            .help = "file that contains the ticket of a space to join at each start"},
    [GN_CONF_JOIN_FOLDER] = {.section = "node",
                             .name = "join-folder",
                             .flag = "join-folder",
                             .metavar = "FILE",
                             .type = GN_CONF_PATH,
                             .max = 4095,
                             .repeatable = true,
                             .help = "file that contains the ticket of a synced folder to join at each start"},
    [GN_CONF_FOLDER_PATH] = {.section = "node",
                             .name = "folder-path",
                             .flag = "folder-path",
                             .metavar = "DIR",
                             .type = GN_CONF_PATH,
                             .max = 4095,
                             .repeatable = true,
                             .help = "directory for each join-folder, in the same order"},
    [GN_CONF_FOUNDERS] = {.section = "node",
                          .name = "founders",
                          .flag = "founders",
                          .metavar = "N",
                          .type = GN_CONF_COUNT,
                          .default_text = "0",
                          .max = 4096,
                          .help = "with an owner's ticket, treat the space or folder as new once this many members "
                                  "have met and none has synced before; 0 means never"},
    [GN_CONF_EPHEMERAL] =
        {.section = "node",
         .name = "ephemeral",
         .flag = "ephemeral",
         .metavar = "yes|no",
         .type = GN_CONF_BOOL,
         .default_text = "no",
         .help = "when stopping, deliver the data of spaces and folders for up to 50 s, and announce that this node "
                 "will not return"},
    [GN_CONF_REPORT_TO] = {.section = "node",
                           .name = "report-to",
                           .flag = "report-to",
                           .metavar = "SPACE",
                           .type = GN_CONF_TEXT,
                           .max = 64,
                           .repeatable = true,
                           .help = "name or id of a space whose writers may read this machine's health"},
    [GN_CONF_ROTATION_SPACE] = {.section = "node",
                                .name = "rotation-space",
                                .flag = "rotation-space",
                                .metavar = "SPACE",
                                .type = GN_CONF_TEXT,
                                .max = 64,
                                .help = "name or id of a space whose owner may replace this node's network key"},
    [GN_CONF_API] = {.section = "api",
                     .name = "listen",
                     .flag = "api",
                     .metavar = "HOST:PORT",
                     .type = GN_CONF_ADDR,
                     .default_text = "127.0.0.1:0",
                     .help = "TCP address of the control API; clients need the token from api.token"},
    [GN_CONF_API_GROUP] = {.section = "api",
                           .name = "group",
                           .type = GN_CONF_TEXT,
                           .max = 64,
                           .help = "system group whose members may also control the node through api.sock"},
    [GN_CONF_API_TOKEN] = {.section = "api",
                           .name = "token",
                           .flag = "api-token",
                           .metavar = "FILE",
                           .type = GN_CONF_PATH,
                           .max = 4095,
                           .help = "file whose token replaces api.token at each start"},
    [GN_CONF_API_READ_TOKEN] = {.section = "api",
                                .name = "read-token",
                                .flag = "api-read-token",
                                .metavar = "FILE",
                                .type = GN_CONF_PATH,
                                .max = 4095,
                                .help = "file that contains an additional read-only token for the entire node"},
    [GN_CONF_API_TOKEN_LIST] = {.section = "api",
                                .name = "token-list",
                                .flag = "api-token-list",
                                .metavar = "FILE",
                                .type = GN_CONF_PATH,
                                .max = 4095,
                                .help = "file that lists limited tokens, from 'ghostnet secrets --token'"},
    [GN_CONF_API_TLS] = {.section = "api",
                         .name = "tls",
                         .flag = "api-tls",
                         .metavar = "HOST:PORT",
                         .type = GN_CONF_ADDR,
                         .help = "additional address that serves the control API over HTTPS (TCP) and HTTP/3 (UDP)"},
    [GN_CONF_API_CERT] = {.section = "api",
                          .name = "cert",
                          .flag = "api-cert",
                          .metavar = "FILE",
                          .type = GN_CONF_PATH,
                          .max = 4095,
                          .help = "TLS certificate chain (PEM); by default, api.crt is generated for localhost"},
    [GN_CONF_API_KEY] = {.section = "api",
                         .name = "key",
                         .flag = "api-key",
                         .metavar = "FILE",
                         .type = GN_CONF_PATH,
                         .max = 4095,
                         .help =
                             "private key of the TLS certificate (PEM); key and certificate are read again on SIGHUP"},
    [GN_CONF_REDIS] = {.section = "redis",
                       .name = "listen",
                       .flag = "redis",
                       .metavar = "ADDRESS",
                       .type = GN_CONF_SOCKET,
                       .max = 107,
                       .help =
                           "serve spaces to Redis clients on HOST:PORT, or on the Unix socket with this absolute path"},
    [GN_CONF_REDIS_SPACE] = {.section = "redis",
                             .name = "space",
                             .flag = "redis-space",
                             .metavar = "SPACE",
                             .type = GN_CONF_TEXT,
                             .max = 64,
                             .help = "name or id of the space for Redis clients that send no user name"},
    [GN_CONF_REDIS_MODE] =
        {.section = "redis",
         .name = "mode",
         .flag = "redis-mode",
         .metavar = "MODE",
         .type = GN_CONF_CHOICE,
         .choices = "shared|primary",
         .default_text = "shared",
         .help = "shared, or primary to allow FLUSHDB and FLUSHALL, which delete the keys on all members"},
    [GN_CONF_LOG_LEVEL] = {.section = "log",
                           .name = "level",
                           .flag = "log-level",
                           .metavar = "LEVEL",
                           .type = GN_CONF_CHOICE,
                           .choices = "error|warn|info|debug|off",
                           .default_text = "info",
                           .help = "lowest severity to log: error, warn, info, debug or off"},
    [GN_CONF_RECORD] = {.section = "log",
                        .name = "record",
                        .flag = "record",
                        .metavar = "FILE",
                        .type = GN_CONF_PATH,
                        .max = 4095,
                        .help = "record all DHT input to this new file, for 'ghostnet sim replay'"},
    [GN_CONF_LOG_FORMAT] = {.section = "log",
                            .name = "format",
                            .flag = "log-format",
                            .metavar = "FORMAT",
                            .type = GN_CONF_CHOICE,
                            .choices = "text|json",
                            .default_text = "text",
                            .help = "log format: text, or json for one JSON object per line"},
    [GN_CONF_LOG_FILE] =
        {.section = "log",
         .name = "file",
         .type = GN_CONF_PATH,
         .max = 4095,
         .help = "append the log to this file instead of stderr; 'ghostnet config reload' and SIGHUP reopen the file"},
    [GN_CONF_RECORD_TTL] = {.section = "dht",
                            .name = "ttl",
                            .type = GN_CONF_DURATION,
                            .default_text = "2h",
                            .min = GN_MINUTES(1),
                            .max = GN_HOURS(48),
                            .help = "time until a value expires if --ttl is not given"},
    [GN_CONF_STORE_MAX] = {.section = "dht",
                           .name = "store-max",
                           .type = GN_CONF_SIZE,
                           .default_text = "64MiB",
                           .min = MIB,
                           .max = TIB,
                           .help = "maximum bytes of DHT records to store for other nodes"},
    [GN_CONF_DB_MAX] = {.section = "storage",
                        .name = "db-max",
                        .type = GN_CONF_SIZE,
                        .default_text = "1GiB",
                        .min = 4 * MIB,
                        .max = TIB,
                        .help = "maximum size of the database file"},
    [GN_CONF_SPACES_MAX] = {.section = "storage",
                            .name = "spaces-max",
                            .type = GN_CONF_SIZE,
                            .default_text = "4GiB",
                            .min = 4 * MIB,
                            .max = TIB,
                            .help = "maximum total size of the replicas of key-value spaces"},
    [GN_CONF_HISTORY] = {.section = "storage",
                         .name = "history",
                         .type = GN_CONF_TEXT,
                         .max = 320,
                         .repeatable = true,
                         .help = "SPACE/PREFIX of the keys whose replaced and deleted values this node keeps for 30 "
                                 "days, for 'kv history' and 'kv restore'"},
    [GN_CONF_PRIVATE] = {.section = "dht",
                         .name = "private-addresses",
                         .type = GN_CONF_BOOL,
                         .default_text = "yes",
                         .help =
                             "accept peers on loopback and private addresses, as needed on a LAN or a single machine"},
    [GN_CONF_CONGESTION] = {.section = "transport",
                            .name = "congestion",
                            .type = GN_CONF_CHOICE,
                            .choices = "auto|bbr|cubic",
                            .default_text = "auto",
                            .help = "QUIC congestion control; auto uses cubic on loopback and bbr elsewhere"},
    [GN_CONF_CONNECTIONS_MAX] = {.section = "transport",
                                 .name = "connections-max",
                                 .type = GN_CONF_COUNT,
                                 .default_text = "1024",
                                 .min = 4,
                                 .max = 65536,
                                 .help = "maximum number of open QUIC connections; up to 75% of them may be incoming"},
    [GN_CONF_COMPRESSION] =
        {.section = "transport",
         .name = "compression",
         .flag = "no-compression",
         .type = GN_CONF_BOOL,
         .default_text = "yes",
         .help = "compress the files and the syncs of spaces that this node sends and receives, if that is faster"},
    [GN_CONF_MDNS] = {.section = "nat",
                      .name = "mdns",
                      .flag = "no-mdns",
                      .type = GN_CONF_BOOL,
                      .default_text = "yes",
                      .help = "use multicast DNS to discover peers on the LAN and to announce this node"},
    [GN_CONF_PORTMAP] = {.section = "nat",
                         .name = "portmap",
                         .flag = "no-portmap",
                         .type = GN_CONF_BOOL,
                         .default_text = "yes",
                         .help = "ask the router to forward this node's port (PCP, NAT-PMP or UPnP)"},
    [GN_CONF_ANNOUNCE] =
        {.section = "nat",
         .name = "announce",
         .flag = "announce",
         .metavar = "IP:PORT",
         .type = GN_CONF_ADDR,
         .repeatable = true,
         .help = "address to advertise, such as a forwarded port or a cloud address; one per address family"},
    [GN_CONF_SEARCH] = {.section = "nat",
                        .name = "search",
                        .flag = "no-search",
                        .type = GN_CONF_BOOL,
                        .default_text = "yes",
                        .help = "probe many ports to open a direct path through a symmetric NAT"},
    [GN_CONF_RELAY] = {.section = "nat",
                       .name = "relay",
                       .flag = "relay",
                       .metavar = "auto|on|off",
                       .type = GN_CONF_CHOICE,
                       .choices = "auto|on|off",
                       .default_text = "auto",
                       .help = "relay traffic for nodes that cannot connect directly: on, off, or auto to relay while "
                               "this node is publicly reachable"},
    [GN_CONF_RELAY_RATE] = {.section = "nat",
                            .name = "relay-rate",
                            .flag = "relay-rate",
                            .metavar = "RATE",
                            .type = GN_CONF_RATE,
                            .default_text = "1MiB",
                            .max = TIB,
                            .help = "maximum bytes per second to relay for all peers together; 0 means no limit"},
    [GN_CONF_RELAY_MONTH] = {.section = "nat",
                             .name = "relay-month",
                             .flag = "relay-month",
                             .metavar = "SIZE",
                             .type = GN_CONF_SIZE,
                             .default_text = "200GB",
                             .max = 1024 * TIB,
                             .help = "maximum bytes to relay in any 30 days; 0 means no limit"},
    [GN_CONF_RELAY_LISTEN] = {.section = "nat",
                              .name = "relay-listen",
                              .flag = "relay-listen",
                              .metavar = "HOST:PORT",
                              .type = GN_CONF_ADDR,
                              .help = "relay over TCP for nodes whose UDP is blocked; those nodes connect to port 443"},
    [GN_CONF_TURN] = {.section = "nat",
                      .name = "turn",
                      .flag = "turn",
                      .metavar = "HOST:PORT",
                      .type = GN_CONF_HOST,
                      .max = 255,
                      .help = "TURN server to use if the firewall allows UDP only to that server"},
    [GN_CONF_TURN_LOGIN] = {.section = "nat",
                            .name = "turn-login",
                            .flag = "turn-login",
                            .metavar = "FILE",
                            .type = GN_CONF_PATH,
                            .max = 4095,
                            .help = "file that contains USER:PASSWORD for the TURN server"},
    [GN_CONF_STUN] = {.section = "nat",
                      .name = "stun",
                      .flag = "stun",
                      .metavar = "HOST:PORT",
                      .type = GN_CONF_HOST,
                      .max = 255,
                      .repeatable = true,
                      .values_max = 4,
                      .help = "STUN server that helps to detect the NAT type when few peers are known"},
    [GN_CONF_LIMIT_PROFILE] = {.section = "limits",
                               .name = "profile",
                               .flag = "profile",
                               .metavar = "PROFILE",
                               .type = GN_CONF_CHOICE,
                               .choices = "normal|gentle",
                               .default_text = "normal",
                               .help = "default limits: normal, or gentle for home routers and mobile connections"},
    [GN_CONF_LIMIT_UP] = {.section = "limits",
                          .name = "up",
                          .type = GN_CONF_RATE,
                          .default_text = "0",
                          .max = TIB,
                          .help = "maximum bytes per second to send; 0 means no limit"},
    [GN_CONF_LIMIT_DOWN] = {.section = "limits",
                            .name = "down",
                            .type = GN_CONF_RATE,
                            .default_text = "0",
                            .max = TIB,
                            .help = "maximum bytes per second to receive; 0 means no limit"},
    [GN_CONF_LIMIT_PEER_UP] = {.section = "limits",
                               .name = "peer-up",
                               .type = GN_CONF_RATE,
                               .default_text = "0",
                               .max = TIB,
                               .help = "maximum bytes per second to send to each peer; 0 means no limit"},
    [GN_CONF_LIMIT_PEER_DOWN] = {.section = "limits",
                                 .name = "peer-down",
                                 .type = GN_CONF_RATE,
                                 .default_text = "0",
                                 .max = TIB,
                                 .help = "maximum bytes per second to receive from each peer; 0 means no limit"},
    [GN_CONF_LIMIT_SCHEDULE] =
        {.section = "limits",
         .name = "schedule",
         .type = GN_CONF_SCHEDULE,
         .repeatable = true,
         .help = "rate limits for certain hours in local time, such as mon-fri 08:00-18:00 up=200kB down=1MB"},
    [GN_CONF_LIMIT_MONTH] =
        {.section = "limits",
         .name = "month",
         .type = GN_CONF_SIZE,
         .default_text = "0",
         .max = 1024 * TIB,
         .help = "maximum bytes to send and receive in any 30 days, including idle traffic; 0 means no limit"},
    [GN_CONF_LIMIT_MEMORY] =
        {.section = "limits",
         .name = "memory",
         .type = GN_CONF_SIZE,
         .default_text = "0",
         .max = TIB,
         .help = "maximum memory for connections, transfers, topics and tables together; 0 means no limit"},
    [GN_CONF_LIMIT_NEW_PEERS] = {.section = "limits",
                                 .name = "new-peers",
                                 .type = GN_CONF_COUNT,
                                 .default_text = "0",
                                 .max = 100000,
                                 .help = "maximum number of new incoming peers per second; 0 means no limit"},
    [GN_CONF_LIMIT_FETCHED] = {.section = "limits",
                               .name = "fetched",
                               .type = GN_CONF_SIZE,
                               .default_text = "0",
                               .max = 1024 * TIB,
                               .help = "maximum size of all downloads in the data folder; the least recently used are "
                                       "deleted first; 0 means no limit"},
    [GN_CONF_LIMIT_UPLOADED] =
        {.section = "limits",
         .name = "uploaded",
         .type = GN_CONF_SIZE,
         .default_text = "0",
         .max = 1024 * TIB,
         .help = "maximum size of all files uploaded to the data folder through the API; 0 means no limit"},
    [GN_CONF_EXPOSE] = {.section = "expose",
                        .name = "service",
                        .type = GN_CONF_SERVICE,
                        .repeatable = true,
                        .help = "local socket to offer to peers, such as ssh 127.0.0.1:22 allow=ID"},
    [GN_CONF_FORWARD] = {.section = "forward",
                         .name = "port",
                         .type = GN_CONF_PORT,
                         .repeatable = true,
                         .help = "local port that leads to a peer's service, such as 2222 ID ssh"},
    [GN_CONF_WEB_GATEWAY] = {.section = "web",
                             .name = "gateway",
                             .flag = "web-gateway",
                             .metavar = "HOST:PORT",
                             .type = GN_CONF_ADDR,
                             .help = "address on which browsers reach 'send --web --via'; requires --api-cert"},
    [GN_CONF_WEB_URL] = {.section = "web",
                         .name = "url",
                         .flag = "web-url",
                         .metavar = "URL",
                         .type = GN_CONF_TEXT,
                         .max = 255,
                         .help =
                             "public URL of the web gateway; by default, the certificate's first name and the port"},
    [GN_CONF_WEB_ALLOW] = {.section = "web",
                           .name = "allow",
                           .flag = "web-allow",
                           .metavar = "ID",
                           .type = GN_CONF_TEXT,
                           .max = 255,
                           .repeatable = true,
                           .help = "complete id of a peer that may use the web gateway"},
    [GN_CONF_DASHBOARD_ROOT] =
        {.section = "dashboard",
         .name = "root",
         .type = GN_CONF_PATH,
         .max = 4095,
         .repeatable = true,
         .help = "directory under which the dashboard and the API token may share, sync and save files"},
    [GN_CONF_DASHBOARD_PAIR] =
        {.section = "dashboard",
         .name = "pair-private",
         .type = GN_CONF_BOOL,
         .default_text = "no",
         .help = "let the dashboard and the API token pair a node that has a network key, which passes the key on"},
};

const struct gn_config_row *gn_config_row(enum gn_config_key key)
{
    GN_CHECK(key < GN_CONF_KEYS);
    return &rows[key];
}

const struct gn_config_row *gn_config_by_flag(const char *flag, enum gn_config_key *key)
{
    for (size_t i = 0; i < GN_CONF_KEYS; i++)
        if (rows[i].flag && strcmp(rows[i].flag, flag) == 0) {
            *key = (enum gn_config_key)i;
            return &rows[i];
        }
    return NULL;
}

bool gn_config_uses_mainline(const struct gn_config *c)
{
    return gn_config_bool(c, GN_CONF_MAINLINE) || strcmp(gn_config_text(c, GN_CONF_PUBLIC), "off") != 0;
}

const char *gn_config_source_name(enum gn_config_source source)
{
    static const char *const names[] = {"default", "profile", "file", "saved", "environment", "flag"};
    return names[source];
}

/* ---- Descriptions of allowed values ---- */

static void show_range(char min[GN_UNITS_TEXT_MAX], char max[GN_UNITS_TEXT_MAX], const struct gn_config_row *row)
{
    if (row->type == GN_CONF_DURATION) {
        gn_units_print_duration(min, row->min);
        gn_units_print_duration(max, row->max);
    } else if (row->type == GN_CONF_SIZE || row->type == GN_CONF_RATE) {
        gn_units_print_size(min, row->min);
        gn_units_print_size(max, row->max);
    } else {
        (void)snprintf(min, GN_UNITS_TEXT_MAX, "%llu", (unsigned long long)row->min);
        (void)snprintf(max, GN_UNITS_TEXT_MAX, "%llu", (unsigned long long)row->max);
    }
}

void gn_config_show_allowed(char out[GN_CONF_WHY_MAX], const struct gn_config_row *row)
{
    static const char *const words[] = {
        [GN_CONF_TEXT] = "text",
        [GN_CONF_PATH] = "path of a file or directory",
        [GN_CONF_ADDR] = "numeric HOST:PORT",
        [GN_CONF_SOCKET] = "numeric HOST:PORT, or absolute path",
        [GN_CONF_HOST] = "HOST:PORT",
        [GN_CONF_PEER] = "ID@HOST:PORT or HOST:PORT",
        [GN_CONF_DURATION] = "duration",
        [GN_CONF_SIZE] = "size",
        [GN_CONF_RATE] = "rate",
        [GN_CONF_COUNT] = "number",
        [GN_CONF_BOOL] = "yes|no",
        [GN_CONF_SCHEDULE] = "[DAY[-DAY] ]HH:MM-HH:MM up=RATE down=RATE",
        [GN_CONF_SERVICE] = "NAME TARGET, then allow=PEER, ticket or anyone",
        [GN_CONF_PORT] = "PORT PEER SERVICE or PORT file:PATH",
    };
    char min[GN_UNITS_TEXT_MAX], max[GN_UNITS_TEXT_MAX];
    if (row->type == GN_CONF_CHOICE) {
        (void)snprintf(out, GN_CONF_WHY_MAX, "%s", row->choices);
    } else if (row->type == GN_CONF_BOOL && strcmp(row->default_text, "off") == 0) {
        (void)snprintf(out, GN_CONF_WHY_MAX, "on|off");
    } else if (row->type == GN_CONF_DURATION || row->type == GN_CONF_SIZE || row->type == GN_CONF_RATE ||
               row->type == GN_CONF_COUNT) {
        show_range(min, max, row);
        (void)snprintf(out, GN_CONF_WHY_MAX, "%s from %s to %s", words[row->type], min, max);
    } else {
        (void)snprintf(out, GN_CONF_WHY_MAX, "%s", words[row->type]);
    }
}

/* ---- Checks for each type ---- */

static enum gn_err reject_value(char why[GN_CONF_WHY_MAX], const char *text, const char *allowed)
{
    (void)snprintf(why, GN_CONF_WHY_MAX, "invalid value '%.80s': expected %s", text, allowed);
    return GN_E_INVALID;
}

static bool choice_has(const char *choices, const char *text)
{
    size_t len = strlen(text);
    for (const char *c = choices; c;) {
        const char *end = strchr(c, '|');
        size_t n = end ? (size_t)(end - c) : strlen(c);
        if (n == len && memcmp(c, text, n) == 0)
            return true;
        c = end ? end + 1 : NULL;
    }
    return false;
}

static bool parse_bool(bool *out, const char *text)
{
    static const char *const yes[] = {"yes", "true", "on", "1"};
    static const char *const no[] = {"no", "false", "off", "0"};
    for (size_t i = 0; i < GN_ARRAY_LEN(yes); i++) {
        if (strcasecmp(text, yes[i]) == 0)
            return *out = true, true;
        if (strcasecmp(text, no[i]) == 0)
            return *out = false, true;
    }
    return false;
}

static enum gn_err parse_number(uint64_t *out, const struct gn_config_row *row, const char *text)
{
    if (row->type == GN_CONF_SIZE)
        return gn_units_parse_size(out, text, strlen(text));
    if (row->type == GN_CONF_RATE) {
        uint64_t bits = 0;
        const enum gn_err err = gn_units_parse_rate(&bits, text, strlen(text));
        *out = bits / 8U;
        return err;
    }
    if (row->type == GN_CONF_DURATION)
        return gn_units_parse_duration(out, text, strlen(text));
    size_t digits = strspn(text, "0123456789");
    if (digits == 0 || text[digits] != '\0' || digits > 18)
        return GN_E_INVALID;
    *out = strtoull(text, NULL, 10);
    return GN_OK;
}

static enum gn_err check_number(char why[GN_CONF_WHY_MAX], const struct gn_config_row *row, const char *text)
{
    static const char *const examples[] = {
        [GN_CONF_SIZE] = "a size such as 64MiB",
        [GN_CONF_RATE] = "a rate such as 2.5MB/s or 20Mbit/s",
        [GN_CONF_DURATION] = "a duration such as 30s or 2h",
        [GN_CONF_COUNT] = "a whole number",
    };
    uint64_t n = 0;
    GN_CHECK((size_t)row->type < GN_ARRAY_LEN(examples) && examples[row->type]);
    if (parse_number(&n, row, text))
        return reject_value(why, text, examples[row->type]);
    if (n >= row->min && n <= row->max)
        return GN_OK;
    char min[GN_UNITS_TEXT_MAX], max[GN_UNITS_TEXT_MAX];
    show_range(min, max, row);
    (void)snprintf(why, GN_CONF_WHY_MAX, "'%.80s' is out of range: expected %s to %s", text, min, max);
    return GN_E_LIMIT;
}

static enum gn_err check_text(char why[GN_CONF_WHY_MAX], const struct gn_config_row *row, const char *text)
{
    if (text[0] != '\0' && strlen(text) <= row->max)
        return GN_OK;
    (void)snprintf(why, GN_CONF_WHY_MAX, "invalid value '%.80s': expected 1 to %llu bytes, got %zu", text,
                   (unsigned long long)row->max, strlen(text));
    return GN_E_INVALID;
}

/* Returns true for a host name, an IPv4 address, or an IPv6 address in brackets. The last label of a host name
 * cannot be numeric (RFC 1123, section 2.1). */
static bool is_host(const char *host, size_t len)
{
    struct gn_addr addr;
    char text[GN_ADDR_TEXT_MAX + 8U];
    if (len == 0 || len > 255U)
        return false;
    const size_t end = len - (host[len - 1U] == '.'); /* A fully qualified name ends with a dot. */
    size_t label = end;
    while (label > 0 && host[label - 1] != '.')
        label--;
    const bool numeric = host[0] == '[' || strspn(host + label, "0123456789") == end - label;
    if (numeric)
        return snprintf(text, sizeof text, "%.*s:1", (int)len, host) < (int)sizeof text &&
               gn_addr_parse(&addr, text, strlen(text)) == GN_OK;
    for (size_t i = 0; i < len; i++)
        if ((unsigned char)host[i] < 0x80U && !isalnum((unsigned char)host[i]) && !strchr("-._", host[i]))
            return false;
    return true;
}

static bool is_host_port(const char *text)
{
    const char *colon = strrchr(text, ':');
    if (!colon || colon[1] == '\0' || !is_host(text, (size_t)(colon - text)))
        return false;
    size_t digits = strspn(colon + 1, "0123456789");
    if (colon[1 + digits] != '\0' || digits > 5)
        return false;
    unsigned long port = strtoul(colon + 1, NULL, 10);
    return port >= 1 && port <= 65535;
}

static bool is_peer(const char *text)
{
    struct gn_id id;
    const char *at = strchr(text, '@');
    if (at && gn_id_parse(&id, text, (size_t)(at - text)))
        return false;
    return is_host_port(at ? at + 1 : text);
}

static enum gn_err check_value(char why[GN_CONF_WHY_MAX], const struct gn_config_row *row, const char *text)
{
    struct gn_schedule_slot slot;
    struct gn_addr addr;
    bool b;
    switch (row->type) {
    case GN_CONF_TEXT:
    case GN_CONF_PATH:
        return check_text(why, row, text);
    case GN_CONF_CHOICE:
        return choice_has(row->choices, text) ? GN_OK : reject_value(why, text, row->choices);
    case GN_CONF_ADDR:
        return gn_addr_parse(&addr, text, strlen(text))
                   ? reject_value(why, text, "a numeric address such as 127.0.0.1:4747, 0.0.0.0:4747 or [::1]:4747")
                   : GN_OK;
    case GN_CONF_SOCKET:
        if (text[0] == '/')
            return check_text(why, row, text);
        return gn_addr_parse(&addr, text, strlen(text))
                   ? reject_value(why, text, "a numeric address such as 127.0.0.1:6379, or an absolute path")
                   : GN_OK;
    case GN_CONF_HOST:
        return is_host_port(text) ? GN_OK : reject_value(why, text, "HOST:PORT, with a port from 1 to 65535");
    case GN_CONF_PEER:
        return is_peer(text) ? GN_OK
                             : reject_value(why, text, "ID@HOST:PORT or HOST:PORT, with an IPv6 address in brackets");
    case GN_CONF_DURATION:
    case GN_CONF_SIZE:
    case GN_CONF_RATE:
    case GN_CONF_COUNT:
        return check_number(why, row, text);
    case GN_CONF_BOOL:
        return parse_bool(&b, text) ? GN_OK : reject_value(why, text, "yes or no");
    case GN_CONF_SCHEDULE:
        return gn_schedule_parse(&slot, text)
                   ? reject_value(why, text, "hours and rates such as mon-fri 08:00-18:00 up=200kB down=1MB")
                   : GN_OK;
    case GN_CONF_SERVICE:
        return gn_spec_service_line(&(struct gn_service_spec){.anyone = false}, why, text, NULL);
    case GN_CONF_PORT:
        return gn_spec_forward_line(&(struct gn_forward_spec){.listen.port = 0}, why, text, false, NULL);
    }
    return GN_E_INVALID;
}

/* ---- Values ---------------------------------------------------------------------------------------------------- */

static void value_clear(struct gn_config_value *v)
{
    for (size_t i = 0; i < v->len; i++)
        free(v->texts[i]);
    free(v->texts);
    v->texts = NULL;
    v->len = 0;
}

static enum gn_err value_add(struct gn_config_value *v, const char *text, size_t len)
{
    char **texts = realloc(v->texts, (v->len + 1) * sizeof *texts);
    if (!texts)
        return GN_E_NO_MEMORY;
    v->texts = texts;
    texts[v->len] = strndup(text, len);
    if (!texts[v->len])
        return GN_E_NO_MEMORY;
    v->len++;
    return GN_OK;
}

/* Rejects a second listen address of the same family, because the node has one socket per address family. */
static enum gn_err check_families(char why[GN_CONF_WHY_MAX], const struct gn_config_value *v, const char *text)
{
    struct gn_addr added, existing;
    if (gn_addr_parse(&added, text, strlen(text)))
        return GN_E_INVALID;
    for (size_t i = 0; i < v->len; i++) {
        if (gn_addr_parse(&existing, v->texts[i], strlen(v->texts[i])) || existing.family != added.family)
            continue;
        (void)snprintf(why, GN_CONF_WHY_MAX,
                       "'%.60s' conflicts with '%.60s': expected at most one address per address family", text,
                       v->texts[i]);
        return GN_E_INVALID;
    }
    return GN_OK;
}

/* The defaults of the "gentle" profile, chosen so that a node does not overload a home router or mobile connection. */
static const struct {
    enum gn_config_key key;
    const char *value;
} gentle[] = {
    {GN_CONF_LIMIT_UP, "250kB"},      {GN_CONF_LIMIT_DOWN, "2MB"},  {GN_CONF_LIMIT_MONTH, "20GB"},
    {GN_CONF_LIMIT_NEW_PEERS, "5"},   {GN_CONF_RELAY, "off"},       {GN_CONF_SEARCH, "no"},
    {GN_CONF_CONNECTIONS_MAX, "128"}, {GN_CONF_STORE_MAX, "16MiB"},
};

/* Applies the gentle or the normal defaults to every setting that the user has not set. */
static enum gn_err apply_profile(struct gn_config *c, bool is_gentle)
{
    enum gn_err err = GN_OK;
    for (size_t i = 0; !err && i < GN_ARRAY_LEN(gentle); i++) {
        struct gn_config_value *v = &c->values[gentle[i].key];
        const char *text = is_gentle ? gentle[i].value : rows[gentle[i].key].default_text;
        if (v->source > GN_CONF_FROM_PROFILE)
            continue;
        value_clear(v);
        v->source = is_gentle ? GN_CONF_FROM_PROFILE : GN_CONF_FROM_DEFAULT;
        err = value_add(v, text, strlen(text));
    }
    return err;
}

static enum gn_err set_complete(struct gn_config *c, char why[GN_CONF_WHY_MAX], enum gn_config_key key,
                                const char *text, enum gn_config_source source)
{
    const struct gn_config_row *row = gn_config_row(key);
    struct gn_config_value *v = &c->values[key];
    why[0] = '\0';
    if (source < v->source)
        return GN_OK;
    enum gn_err err = check_value(why, row, text);
    if (err)
        return err;
    if (source > v->source || !row->repeatable)
        value_clear(v);
    v->source = source;
    const unsigned values_max = row->values_max ? row->values_max : GN_CONF_VALUES_MAX;
    if (v->len == values_max) {
        (void)snprintf(why, GN_CONF_WHY_MAX, "too many values: expected at most %u", values_max);
        return GN_E_LIMIT;
    }
    if (key == GN_CONF_LISTEN)
        err = check_families(why, v, text);
    if (!err)
        err = value_add(v, text, strlen(text));
    return err || key != GN_CONF_LIMIT_PROFILE ? err : apply_profile(c, strcmp(text, "gentle") == 0);
}

/* Sets a listen address, taking a missing host or port from the default. A bare port is combined with each default
 * host. */
static enum gn_err set_listener(struct gn_config *c, char why[GN_CONF_WHY_MAX], enum gn_config_key key,
                                const char *text, enum gn_config_source source)
{
    const char *default_text = rows[key].default_text ? rows[key].default_text : "";
    enum gn_err err;
    do {
        char whole[GN_ADDR_TEXT_MAX], word[GN_ADDR_TEXT_MAX];
        const size_t len = strcspn(default_text, " ");
        (void)snprintf(word, sizeof word, "%.*s", (int)len, default_text);
        err = set_complete(c, why, key, gn_typed_listener(whole, text, word) ? text : whole, source);
        default_text += len + (default_text[len] == ' ');
    } while (!err && *default_text && gn_typed_is_port(text));
    return err;
}

enum gn_err gn_config_set(struct gn_config *c, char why[GN_CONF_WHY_MAX], enum gn_config_key key, const char *text,
                          enum gn_config_source source)
{
    char peer[PEER_MAX];
    if (rows[key].type == GN_CONF_ADDR)
        return set_listener(c, why, key, text, source);
    if (key == GN_CONF_REDIS && gn_typed_listener(peer, text, "127.0.0.1:6379") == GN_OK)
        return set_complete(c, why, key, peer, source);
    if (rows[key].type == GN_CONF_PEER && gn_typed_peer(peer, sizeof peer, text) == GN_OK)
        return set_complete(c, why, key, peer, source);
    return set_complete(c, why, key, text, source);
}

enum gn_err gn_config_init(struct gn_config *c)
{
    memset(c, 0, sizeof *c);
    for (size_t i = 0; i < GN_CONF_KEYS; i++) {
        for (const char *s = rows[i].default_text; s && *s;) {
            size_t n = rows[i].repeatable ? strcspn(s, " ") : strlen(s);
            if (value_add(&c->values[i], s, n)) {
                gn_config_fini(c);
                return GN_E_NO_MEMORY;
            }
            s += n + (s[n] == ' ');
        }
    }
    return GN_OK;
}

void gn_config_fini(struct gn_config *c)
{
    for (size_t i = 0; i < GN_CONF_KEYS; i++)
        value_clear(&c->values[i]);
    free(c->file);
    c->file = NULL;
}

bool gn_config_is_same(const struct gn_config *a, const struct gn_config *b, enum gn_config_key key)
{
    bool same = gn_config_len(a, key) == gn_config_len(b, key);
    for (size_t i = 0; same && i < gn_config_len(a, key); i++)
        same = strcmp(gn_config_text_at(a, key, i), gn_config_text_at(b, key, i)) == 0;
    return same;
}

enum gn_err gn_config_copy(struct gn_config *to, const struct gn_config *from, enum gn_config_key key)
{
    enum gn_err err = GN_OK;
    value_clear(&to->values[key]);
    for (size_t i = 0; !err && i < gn_config_len(from, key); i++)
        err = value_add(&to->values[key], gn_config_text_at(from, key, i), strlen(gn_config_text_at(from, key, i)));
    if (err)
        value_clear(&to->values[key]);
    to->values[key].source = from->values[key].source;
    return err;
}

const char *gn_config_text(const struct gn_config *c, enum gn_config_key key)
{
    return gn_config_text_at(c, key, 0);
}

size_t gn_config_len(const struct gn_config *c, enum gn_config_key key)
{
    return c->values[key].len;
}

const char *gn_config_text_at(const struct gn_config *c, enum gn_config_key key, size_t index)
{
    return index < c->values[key].len ? c->values[key].texts[index] : "";
}

uint64_t gn_config_number(const struct gn_config *c, enum gn_config_key key)
{
    uint64_t n = 0;
    enum gn_err err = parse_number(&n, gn_config_row(key), gn_config_text(c, key));
    GN_CHECK(!err); /* gn_config_set has validated the value, and a test validates the defaults. */
    return n;
}

bool gn_config_bool(const struct gn_config *c, enum gn_config_key key)
{
    bool b = false;
    bool ok = parse_bool(&b, gn_config_text(c, key));
    GN_CHECK(ok);
    return b;
}
