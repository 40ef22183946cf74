/* cli/demo/process.h - starts `ghostnet run` processes on loopback, for the commands `demo` and `swarm`.
 *
 * All functions must be called on the main thread.
 */
#ifndef GN_CLI_DEMO_PROCESS_H
#define GN_CLI_DEMO_PROCESS_H

#include "base/contact.h"
#include "base/err.h"
#include "base/os_child.h"
#include "base/time.h"

#define GN_PROCESS_CONTACTS_MAX 64U /* A node accepts this many bootstrap addresses. */

/* The nodes to join through, as ID@HOST:PORT. */
struct gn_process_contacts {
    char texts[GN_PROCESS_CONTACTS_MAX][GN_CONTACT_TEXT_MAX];
    size_t len;
};

struct gn_process_config {
    const char *dir; /* The node's data folder. The node writes its log to DIR.log. */
    const char *network;
    const struct gn_process_contacts *contacts;
    /* Runs in the child process before the node starts, unless it is NULL. If it returns false, the child exits. */
    bool (*prepare)(const void *data);
    const void *data;
    bool outlives_parent;
};

struct gn_process {
    struct gn_os_child *child; /* NULL if the node is not running. */
    char id[GN_ID_TEXT_LEN + 1];
    char listen[64];
};

/* Blocks SIGINT and SIGTERM, so that the caller can stop its nodes before it exits. */
void gn_process_block_signals(void);
/* Returns true if SIGINT or SIGTERM is pending. */
bool gn_process_interrupted(void);

/* Appends a contact to a list that is not full. */
void gn_process_add_contact(struct gn_process_contacts *contacts, const char *id, const char *address);
/* Starts a node without mDNS and port mapping. Returns false and sets errno on failure. */
bool gn_process_spawn(struct gn_process *p, const struct gn_process_config *config);
/* Waits until the node has joined its network, and fills p->id and p->listen. Returns GN_E_CLOSED if the node exits,
 * GN_E_TIMEOUT at the time `until`, GN_E_CANCELLED after a signal, or GN_E_MALFORMED for unexpected output. */
GN_MUST_CHECK enum gn_err gn_process_await_ready(struct gn_process *p, gn_time_us until);
/* Closes the node's stdout and clears p->child. The process is not affected. */
void gn_process_release(struct gn_process *p);
/* Kills the node with SIGKILL, waits until it has exited, and releases it. Does nothing if p->child is NULL. */
void gn_process_kill(struct gn_process *p);

/* Replaces this process with a new instance of the program. Returns only on failure, and then sets errno. */
void gn_process_exec_self(char *const argv[]);
/* Removes a file or a folder with its contents, without following symbolic links. Returns true if `path` no longer
 * exists. */
bool gn_process_remove_files(const char *path);

#endif
