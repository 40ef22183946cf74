/* cli/code/internet.h - the parts of `send`, `receive` and `pair` that use the BitTorrent Mainline DHT.
 *
 * A function that returns an int returns an exit code, and has printed the error.
 */
#ifndef GN_CLI_CODE_INTERNET_H
#define GN_CLI_CODE_INTERNET_H

#include "cli/code/settings.h"
#include "cli/term/progress.h"
#include "node/rendezvous/rendezvous.h"
#include "node/state.h"

/* The state of a search through Mainline. The owner zeroes the struct. */
struct gn_internet_search {
    const char *warning;   /* The last warning that was printed, or NULL. */
    const char *failure;   /* The latest reason why the guest has not reached the host, or NULL. */
    gn_time_us blocked_at; /* The time since which that reason has been certain, or 0. */
    bool awaits_volunteer; /* The guest has started to search for the host through volunteers. */
    bool was_cut_off;      /* The host has warned that Mainline is unusable, and has not withdrawn that warning. */
    bool is_unpublished;   /* The warning only reports that no Mainline node has stored the host's record. */
};

/* Turns on Mainline and the public network in the settings of a temporary node, and prints a notice. Fails if the
 * user's network is hidden. */
int gn_internet_enable(struct gn_config *settings, const struct gn_cli *cli, const struct gn_config *user);
/* Adds the Mainline nodes that the user's node and earlier commands have saved. */
void gn_internet_load_contacts(const struct gn_node *node, const struct gn_cli *cli);
/* Saves the node's Mainline contacts in the user's cache folder, if there are any and the folder is writable. */
void gn_internet_save_contacts(const struct gn_node *node);
/* Passes the host that Mainline has named to the rendezvous, and warns a waiting host of problems. Returns true if a
 * guest should give up because of s->failure. Call this function after each iteration of the event loop. */
bool gn_internet_poll(struct gn_internet_search *s, const struct gn_node *node, struct gn_rendezvous *rendezvous,
                      const struct gn_cli *cli, struct gn_progress *bar);
/* Saves `mainline = on` and the chosen Mainline hosts if the user agrees, and applies them to a running node. Call this
 * function after the temporary node is closed. */
int gn_internet_offer_setting(struct gn_cli *cli, const char *peer_name);

#endif
