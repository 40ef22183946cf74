/* cli/commands/table.c - the table of commands. */
#include "base/check.h"
#include "cli/commands/cmd.h"

static const struct gn_cli_option run_options[] = {
    {"listen", 0, "HOST:PORT", "UDP address, one per family; port 0 picks one (default 0.0.0.0:4747 and [::]:4747)"},
    {"api", 0, "HOST:PORT", "TCP address of the control API (default 127.0.0.1:0)"},
    {"api-tls", 0, "HOST:PORT", "the same over HTTPS and HTTP/3, beside the other"},
    {"api-cert", 0, "FILE", "its certificates (PEM); without it one for localhost is made"},
    {"api-key", 0, "FILE", "their private key; both are read again on SIGHUP"},
    {"bootstrap", 0, "ID@HOST:PORT", "a node to join through; may be given several times"},
    {"network", 0, "NAME", "name of the network; others do not see this node"},
    {"network-key", 0, "FILE", "secret of a private network, 16 to 4096 bytes"},
    {"network-hidden", 0, "yes|no", "a recorded packet finds no member; all nodes of the network must have it"},
    {"mode", 0, "MODE", "auto, client or server of the DHT"},
    {"config", 0, "FILE", "settings (default: config.ini in the data folder)"},
    {"log-level", 0, "LEVEL", "error, warn, info, debug or off"},
    {"log-format", 0, "FORMAT", "text or json"},
    {"record", 0, "FILE", "write what the node hears of others into a new file, for `ghostnet sim replay`"},
    {"announce", 0, "HOST:PORT", "public address that leads to this node: a forwarded port, a cloud address"},
    {"relay", 0, "auto|on|off", "auto, on or off: pass packets on between nodes that cannot reach each other"},
    {"relay-rate", 0, "SIZE", "bytes per second of all that is passed on for others (default 1MiB; 0: no limit)"},
    {"relay-month", 0, "SIZE", "bytes in any 30 days of the same (default 200GB; 0: no limit)"},
    {"relay-listen", 0, "HOST:PORT", "let nodes out here whose network blocks UDP; they look on TCP port 443"},
    {"turn", 0, "HOST:PORT", "a TURN server of yours, for a network that lets UDP out to nobody else"},
    {"turn-login", 0, "FILE", "file with its USER:PASSWORD"},
    {"stun", 0, "HOST:PORT", "a STUN server to ask what the NAT does, where few peers can tell; several times"},
    {"profile", 0, "PROFILE", "normal, or gentle: defaults for home routers and mobile links"},
    {"no-search", 0, NULL, "do not try many ports to open a direct path past a difficult router"},
    {"no-mdns", 0, NULL, "do not look for nodes in the LAN, and do not be found there"},
    {"no-portmap", 0, NULL, "do not ask the router to pass this node's port on"},
    {0},
};
static const struct gn_cli_option connect_options[] = {
    {"explain", 0, NULL, "print each address and relay as it is tried, and what came of it"},
    {0},
};
static const struct gn_cli_option find_options[] = {
    {"explain", 0, NULL, "print each hop as it happens, and why it was asked"},
    {"secure", 0, NULL, "search over four disjoint paths, against nodes that lie"},
    {"want", 0, "WHAT", "nodes (default), value, providers, or public-providers (which reveals the id)"},
    {0},
};
static const struct gn_cli_option ttl_options[] = {
    {"ttl", 0, "T", "how long it lives, at most 48h (default 2h)"},
    {"wait", 0, "N", "until N nodes have stored it, 1 to 16; exit 5 when fewer did"},
    {0},
};
static const struct gn_cli_option output_options[] = {
    {"output", 'o', "PATH", "write to this file instead of stdout"},
    {0},
};
static const struct gn_cli_option kv_put_options[] = {
    {"ttl", 0, "T", "how long it lives, at most 48h (default 2h)"},
    {"if-version", 0, "V", "only if the version is V; 0: only if the key does not exist"},
    {"wait", 0, "N", "until N nodes have it, in a replicated space this one counted; exit 5 when fewer did"},
    {"space", 0, "ID", "the space (default: the node's own)"},
    {"from", 0, "FILE", "many keys: a line KEY=VALUE for each, from a file, or '-' for a pipe; '#' begins a remark"},
    {0},
};
static const struct gn_cli_option kv_get_options[] = {
    {"space", 0, "ID", "a space that was joined, the id of the node that owns it, or a ticket (default: the own one)"},
    {"output", 'o', "PATH", "write to this file instead of stdout"},
    {0},
};
static const struct gn_cli_option kv_del_options[] = {
    {"if-version", 0, "V", "only if the version is V"},
    {"space", 0, "ID", "the space (default: the own one)"},
    {0},
};
static const struct gn_cli_option space_options[] = {
    {"space", 0, "ID", "the space (default: the own one)"},
    {0},
};
static const struct gn_cli_option watch_options[] = {
    {"space", 0, "ID", "a replicated space (default: the node's own)"},
    {"after", 0, "CURSOR", "go on behind this change; 0: begin with all that is there"},
    {0},
};
static const struct gn_cli_option kv_space_options[] = {
    {"public", 0, NULL, "new: everybody may read it, with 'kv get KEY --space ID' from any node"},
    {"sealed", 0, NULL, "new: keys and values are encrypted for members; with --public others need a ticket to read"},
    {"write", 0, NULL, "export: a ticket that lets one write, too"},
    {"owner", 0, NULL, "export: everything this node may do, to move or keep the ownership"},
    {"keep", 0, NULL, "export: a ticket to keep a sealed space without reading it, for a machine that is not trusted"},
    {"name", 0, "NAME", "export --write: whom it is for, shown by 'writers'"},
    {"erase", 0, NULL, "revoke: take back all that the writer wrote"},
    {"force", 0, NULL, "revoke: also if no member is reachable; entries that only the writer's node has are lost"},
    {0},
};
static const struct gn_cli_option share_options[] = {
    {"public", 0, NULL, "announce the content id itself, so that any node of the network can fetch the content"},
    {0},
};
static const struct gn_cli_option fetch_options[] = {
    {"output", 'o', "PATH", "file or folder to write, - for stdout (default: its own name in the current folder)"},
    {"force", 'f', NULL, "replace a file that is there"},
    {"public", 0, NULL, "also search for older nodes that have the content; this reveals the link to the network"},
    {0},
};
static const struct gn_cli_option files_options[] = {
    {"unshare", 0, "ROOT", "stop sharing it; files of yours stay where they are, fetched ones go"},
    {"cancel", 0, "ROOT", "stop fetching it, and drop what has come of it"},
    {"pin", 0, "ROOT", "let it stay when room is made"},
    {"unpin", 0, "ROOT", "let it go again when room is made"},
    {"gc", 0, NULL, "remove fetched files that others have, the longest unused first, until the limit 'fetched' holds"},
    {"keep", 0, "SIZE", "with --gc: until so much is left; 0 removes all that others have"},
    {"dry-run", 'n', NULL, "with --gc: only say what would go"},
    {"force", 'f', NULL, "with --gc: also what nobody else has"},
    {"check", 0, NULL, "read all files again, and compare them with what was shared"},
    {"repair", 0, NULL, "with --check: fetch anew what is damaged"},
    {0},
};
static const struct gn_cli_option demo_options[] = {
    {"nodes", 0, "N", "how many, 8 to 64 (default 10)"},
    {"size", 0, "SIZE", "of the large file (default 256MiB)"},
    {"keep", 0, NULL, "leave the folder and the logs behind"},
    {0},
};
static const struct gn_cli_option config_options[] = {
    {"config", 0, "FILE", "settings (default: config.ini in the data folder)"},
    {0},
};
static const struct gn_cli_option top_options[] = {
    {"interval", 0, "T", "how often it looks, 100ms to 1h (default 1s)"},
    {0},
};
static const struct gn_cli_option backup_options[] = {
    {"passphrase-file", 0, "FILE", "its first line is the passphrase (default: asked for on the terminal)"},
    {"move", 0, NULL, "stop the node, and let none start here again: it goes on where the backup is restored"},
    {0},
};
static const struct gn_cli_option restore_options[] = {
    {"passphrase-file", 0, "FILE", "its first line is the passphrase (default: asked for on the terminal)"},
    {0},
};
static const struct gn_cli_option logs_options[] = {
    {"follow", 'f', NULL, "print new lines as they come, until Ctrl-C"},
    {"level", 0, "LEVEL", "error, warn or info: these and what is worse (default info)"},
    {0},
};
static const struct gn_cli_option help_options[] = {
    {"man", 0, NULL, "as a man page (roff)"},
    {"completion", 0, NULL, "completion for bash, or for zsh or fish: 'help --completion zsh'"},
    {"names", 0, NULL, "only the names of the commands, one per line"},
    {0},
};

const struct gn_cli_command gn_cli_commands[] = {
    {"run", "", "a node in the foreground",
     "Runs a node until Ctrl-C, SIGTERM or 'ghostnet stop'. When it is ready it prints one line to stdout:\n"
     "  ready id=<id> listen=<host:port> api=<http url>\n"
     "with api-tls=<https url> behind it when there is one. "
     "Logs go to stderr. The other commands talk to it through api.sock in the data folder.\n\n"
     "The first node of a network needs no --bootstrap; give its address ('ghostnet id') to the others.",
     run_options, 0, 0, gn_cli_cmd_run},
    {"stop", "", "ask the running node to drain and end", "Waits until the node has ended.", NULL, 0, 0,
     gn_cli_cmd_stop},
    {"status", "", "what the running node is and does",
     "Prints identity, addresses, how others reach it, peers, records, files, traffic, what idling costs a month,\n"
     "limits that were reached, and whether the clock is right.",
     NULL, 0, 0, gn_cli_cmd_status},
    {"limits", "[NAME=VALUE...]", "what the node may use, and has used",
     "Prints each limit, what is used of it, and whether it was reached in the last minute. With up=200kB, or up=0 "
     "for\n"
     "no limit, it changes one until the node ends; the section [limits] of config.ini keeps it.",
     NULL, 0, -1, gn_cli_cmd_limits},
    {"id", "", "the node's addresses to hand out",
     "Prints ID@HOST:PORT, one per line, the most certain first: what others give to --bootstrap.", NULL, 0, 0,
     gn_cli_cmd_id},
    {"peers", "", "whom the node knows",
     "Prints the routing table and who else is connected: address, state (good, questionable, silent, spare),\n"
     "round-trip time, and whether the connection is direct or goes through a relay.",
     NULL, 0, 0, gn_cli_cmd_peers},
    {"ping", "PEER", "whether a peer answers",
     "PEER is an id, which is looked up, or ID@HOST:PORT, which is also added to the known peers. Of an id that\n"
     "'ghostnet peers' lists the first characters are enough.",
     NULL, 1, 1, gn_cli_cmd_ping},
    {"connect", "PEER", "reach a peer, directly or through a relay",
     "PEER is an id, ID@HOST:PORT, HOST:PORT or the link of a file. Prints how the peer is reached and, when a relay "
     "is\n"
     "between, what would make it direct. Exits 0 when it is reached. Guide: docs/operate/network-and-nat.md.",
     connect_options, 1, 1, gn_cli_cmd_connect},
    {"find", "TARGET", "a DHT lookup",
     "Finds the nodes closest to an id or key. With --explain each hop is printed as it happens: when, whom, how "
     "close\n"
     "(shared leading bits), round-trip time, outcome, how many contacts it named, and why it was asked.",
     find_options, 1, 1, gn_cli_cmd_find},
    {"put", "[VALUE|-]", "store a value, print its key",
     "Stores up to 64 KiB on the nodes closest to its hash and prints the key. '-' or no argument reads stdin.\n"
     "The node publishes it again until its time is over.",
     ttl_options, 0, 2, gn_cli_cmd_put},
    {"get", "KEY", "read a value", "Writes the value's bytes to stdout, exactly.", output_options, 1, 1,
     gn_cli_cmd_get},
    {"republish", "", "publish everything of this node again, now",
     "Stores all values, kv keys and announcements of shared files that this node owns on the nodes closest to them, "
     "as it\n"
     "does by itself now and then: after many nodes have left. Waits for the end (--timeout, default 60s) and prints "
     "how\n"
     "many keys were stored on how many nodes. Exits 1 if a key found no node; the node tries it again.",
     NULL, 0, 0, gn_cli_cmd_republish},
    {"kv put", "[KEY [VALUE|-]]", "set a key, print its version",
     "In the own space keys have up to 63 bytes, values up to 64 KiB; others read them with 'kv get KEY --space ID', "
     "ID\n"
     "being this node's. In a replicated space ('kv space') keys have up to 255 bytes and stay until they are "
     "deleted,\n"
     "unless --ttl is given.",
     kv_put_options, 0, 2, gn_cli_cmd_kv_put},
    {"kv get", "KEY", "read a key",
     "Writes the value's bytes to stdout, exactly. SPACE/KEY is the same as KEY with --space SPACE.", kv_get_options, 1,
     1, gn_cli_cmd_kv_get},
    {"kv del", "KEY", "delete a key",
     "Leaves a signed mark that it is gone: for 48 hours in the own space, for 30 days in a replicated one.",
     kv_del_options, 1, 1, gn_cli_cmd_kv_del},
    {"kv list", "[PREFIX]", "the keys of a space", "Sorted, with version, size and time left.", space_options, 0, 1,
     gn_cli_cmd_kv_list},
    {"kv watch", "[PREFIX]", "changes in a space, as they come",
     "One line per change, with its cursor in front: 'kv watch --after CURSOR' goes on behind it. Ends with Ctrl-C.",
     watch_options, 0, 1, gn_cli_cmd_kv_watch},
    {"kv space", "ACTION [ARG...]", "replicated spaces that a team uses together",
     "Every member holds all keys on its own disk; changes travel between members, also after days apart.\n"
     "  new                make a space, print its id; --sealed: encrypted for its members\n"
     "  join TICKET        become a member, print the space's id; '-': the ticket comes from stdin\n"
     "  list               the spaces of this node, and how well others are reached\n"
     "  export ID          print a ticket to read; with --write one to write, too (only its owner can); with --keep\n"
     "                     one to hold a sealed space without reading it\n"
     "  writers ID         who may write\n"
     "  revoke ID WRITER   end a writer's right\n"
     "  leave ID           remove the replica from this node; the others keep theirs\n"
     "Then 'kv put', 'kv get', 'kv list' and 'kv watch' take --space ID. Guide: docs/guides/spaces.md.",
     kv_space_options, 1, 3, gn_cli_cmd_kv_space},
    {"share", "PATH...", "share files and folders, print links",
     "Hashes each PATH, announces it and keeps serving it from where it is. Prints a link per PATH:\n"
     "  ghost:<root>?name=...&size=...&peer=...\n"
     "Only holders of the link can fetch the content, unless you pass --public.",
     share_options, 1, -1, gn_cli_cmd_share},
    {"fetch", "LINK [PATH]", "download a shared file or folder",
     "Fetches from all providers at once and verifies every 16 KiB. Run it again to resume. Prints where it is.\n"
     "Put the link into quotes: a shell takes '&' in it for its own.",
     fetch_options, 1, 2, gn_cli_cmd_fetch},
    {"files", "", "what is shared and fetched",
     "One line per file: root, state, kind, size, served bytes, name. On a terminal roots are shortened; their first\n"
     "characters are enough for --unshare and --cancel.",
     files_options, 0, 0, gn_cli_cmd_files},
    {"dashboard", "", "a link to the node's dashboard",
     "Prints a link that lets a browser of this machine in. It is good for ten minutes; the page then stays logged in.",
     NULL, 0, 0, gn_cli_cmd_dashboard},
    {"publish", "TOPIC [MESSAGE|-]", "a message to all who are subscribed",
     "Sends up to 16 KiB to every subscriber of the topic, wherever it is; '-' or no message reads stdin. This node "
     "need\n"
     "not be subscribed itself. Messages are signed by the node and are not kept: who subscribes later does not get "
     "them.",
     NULL, 1, 2, gn_cli_cmd_publish},
    {"subscribe", "TOPIC", "print the messages of a topic",
     "A line per message, as they come, until Ctrl-C: the first characters of the publisher's id, and the text. With "
     "--json\n"
     "all there is to say of it; bytes that are no text come in hexadecimal. -v tells of neighbours.",
     NULL, 1, 1, gn_cli_cmd_subscribe},
    {"topics", "", "the topics that this node is in", "One line each: neighbours, messages, and how many are missing.",
     NULL, 0, 0, gn_cli_cmd_topics},
    {"doctor", "", "what network and machine allow",
     "Checks sockets, peers, reachability, limits, disk and clock, and tells what went wrong in the last hour,\n"
     "each with what to do. Exits 1 if something is broken.",
     NULL, 0, 0, gn_cli_cmd_doctor},
    {"top", "", "watch peers, transfers, lookups and traffic",
     "A live view on a terminal; q or Ctrl-C ends it. In a pipe it is printed once.", top_options, 0, 0,
     gn_cli_cmd_top},
    {"logs", "", "the node's latest log lines",
     "Prints the latest 256 lines from 'info' up, whatever the node's --log-level is. All of the log is where the\n"
     "node's stderr leads: 'journalctl -u ghostnet' for the service.",
     logs_options, 0, 0, gn_cli_cmd_logs},
    {"backup", "FILE", "the node's identity, settings, records and spaces, sealed",
     "Writes one file that only the passphrase opens, also while the node runs. Files that are shared or fetched are\n"
     "not in it, nor is the key of a private network.\n\n"
     "Two nodes of one identity harm each other. To move a node: 'ghostnet backup FILE --move' here, then\n"
     "'ghostnet restore FILE' on the other machine.",
     backup_options, 1, 1, gn_cli_cmd_backup},
    {"restore", "FILE", "make the data folder of a node from its backup",
     "The folder must hold no node. Start it with 'ghostnet run' afterwards; what others wrote since the backup comes\n"
     "from them.",
     restore_options, 1, 1, gn_cli_cmd_restore},
    {"demo", "", "a swarm of real nodes on this machine",
     "Starts nodes as processes of their own, stores, finds, shares and fetches, kills two of them, and shows that "
     "all\n"
     "still works. Leaves nothing behind.",
     demo_options, 0, 0, gn_cli_cmd_demo},
    {"network new-key", "[FILE|-]", "make the secret of a private network",
     "Writes 256 random bits into a new file that only you can read (network.key), and prints where it is.\n"
     "'ghostnet run --network-key FILE' takes it; every node of the network needs a copy. '-' writes the key to\n"
     "stdout, unless that is a terminal.",
     NULL, 0, 1, gn_cli_cmd_network_new_key},
    {"config check", "FILE", "validate a settings file", "Prints every mistake with its line and what is allowed.",
     NULL, 1, 1, gn_cli_cmd_config_check},
    {"config reload", "", "let the running node read its settings again",
     "Prints each setting that changed, and whether it is in force or needs a restart. Flags of 'ghostnet run' stay.\n"
     "SIGHUP does the same; its result is in the log.",
     NULL, 0, 0, gn_cli_cmd_config_reload},
    {"config show", "", "print the settings in force", "Default, file or flag: each with its source.", config_options,
     0, 0, gn_cli_cmd_config_show},
    {"version", "", "version, build, libraries", "Prints what this program was built from and runs with.", NULL, 0, 0,
     gn_cli_cmd_version},
    {"help", "[COMMAND]", "help", "Prints help for a command, or for all; 'help config.ini' for the settings.",
     help_options, 0, 2, gn_cli_cmd_help},
    {0},
};

void gn_cli_join(struct gn_cli_command *out, size_t cap, const struct gn_cli_command *more)
{
    size_t len = 0;
    for (const struct gn_cli_command *c = gn_cli_commands; c->name; c++) {
        GN_CHECK(len < cap);
        out[len++] = *c;
    }
    for (const struct gn_cli_command *c = more; c->name; c++) {
        GN_CHECK(len < cap);
        out[len++] = *c;
    }
    GN_CHECK(len < cap);
    out[len] = (struct gn_cli_command){0};
}
