/* cli/code/temp_node.h - the temporary node on which `send`, `receive` and `pair` meet their peer.
 *
 * The node has a new identity and a temporary data folder. Its event loop runs only while a function of this module
 * waits. SIGINT, SIGTERM and SIGHUP make a waiting function return GN_EXIT_INTERRUPTED, so that the command can clean
 * up. A function that returns an int returns an exit code, and has printed any other error.
 */
#ifndef GN_CLI_CODE_TEMP_NODE_H
#define GN_CLI_CODE_TEMP_NODE_H

#include "cli/code/internet.h"
#include "cli/code/settings.h"
#include "cli/code/supervisor.h"
#include "cli/term/progress.h"
#include "node/codes/lobby.h"
#include "node/rendezvous/rendezvous.h"
#include "node/state.h"

struct gn_temp_node {
    struct gn_cli *cli;
    enum gn_code_purpose purpose;
    struct gn_user_settings user;
    struct gn_config settings;
    struct gn_node *node;
    struct gn_rendezvous *rendezvous;
    struct gn_lobby_proxy *lobby; /* Set by `pair`, or NULL. */
    struct gn_internet_search internet;
    bool uses_mainline; /* The code is a code for the Internet. */
    struct gn_progress bar;
    char dir[PATH_MAX];
    char scratch[PATH_MAX]; /* A second temporary folder for the command's own files, or an empty string. */
    uv_timer_t tick;
    gn_time_us search_began, yielded_at;
    unsigned failures_shown; /* Number of wrong codes that have been reported to the user. */
    /* True if the guest fails for a reason that its user can correct, so that the host keeps the code valid. */
    bool is_retry;
    bool has_no_code; /* Set by a caller that needs only the node, and no search for a peer. */
    bool is_host, interrupted;
    bool peer_has_ended;     /* The peer has reported an error or has disconnected. */
    const char *relay_limit; /* The limit of a relay that the user was last warned of, or NULL. */
    const char *peer_role;   /* The name of the other side in messages, such as "the sender". */
};

/* Reads the code from the command's first argument, or else from stdin. */
int gn_temp_node_read_code(struct gn_code *out, struct gn_cli *cli);

/* Starts the node and the search for the peer. The caller zeroes `t` and sets `cli`, `purpose` and `peer_role`. If
 * `code` is NULL, the node is the host of a new code, which is printed to stdout. `blobs` is a folder in which the node
 * keeps the state of its downloads, or NULL. The caller must call gn_temp_node_close, even after an error. */
int gn_temp_node_open(struct gn_temp_node *t, const struct gn_code *code, const char *blobs);
/* Stops the node, and deletes its data folder. */
void gn_temp_node_close(struct gn_temp_node *t);

/* Returns the settings whose bootstrap nodes introduce the two sides. A member that invites a machine to a private
 * network uses the nodes of that network, unless it has passed --via. */
const struct gn_config *gn_temp_node_servers(const struct gn_temp_node *t);
/* Returns true if one of the bootstrap nodes in `config` has a host name, or an address outside this LAN. */
bool gn_temp_node_has_public_server(const struct gn_temp_node *t, const struct gn_config *config);
/* Creates the folder t->scratch, which gn_temp_node_close deletes. */
int gn_temp_node_create_scratch(struct gn_temp_node *t);

/* Lets the node run without waiting, if it has not run for a few milliseconds. Call this often during long work. */
int gn_temp_node_yield(struct gn_temp_node *t);
/* Runs one iteration of the event loop, which waits for at most 100 ms. */
int gn_temp_node_step(struct gn_temp_node *t);
/* Waits until a peer has proved that it knows the code. */
int gn_temp_node_connect(struct gn_temp_node *t);
/* Sends `message`, and takes ownership of it. */
int gn_temp_node_send(struct gn_temp_node *t, json_t *message);
/* Sets *message to the peer's next message, or to NULL if there is none yet. The caller releases the message. Fails if
 * the peer has reported an error or has disconnected. If a guest asks to try again, sets `is_retry` and fails without
 * a message. */
int gn_temp_node_poll(struct gn_temp_node *t, json_t **message);
/* Waits for the peer's next message, which must have this type. The caller releases the message. */
int gn_temp_node_expect(struct gn_temp_node *t, json_t **message, const char *type);
/* Asks the user or the supervisor a question. Returns GN_EXIT_REFUSED without printing an error unless the answer is
 * yes. */
int gn_temp_node_ask(struct gn_temp_node *t, const char *question);
/* Tells a connected peer that this side ends with the exit code `code`, and waits briefly until the peer has closed the
 * stream. */
void gn_temp_node_report(struct gn_temp_node *t, int code);

#endif
