/* node/folders/delivery.h - tracks whether other members have the files of this node.
 *
 * The folder's state depends on the result, and so does each request that drops files. The node reports that it is
 * busy before such a request asks the members, so two members never rely on each other's copies. All functions must be
 * called on the event loop's thread. docs/design/folders.md has a diagram of the phases.
 */
#ifndef GN_NODE_FOLDERS_DELIVERY_H
#define GN_NODE_FOLDERS_DELIVERY_H

#include "node/folders/delivery_plan.h"
#include "node/folders/probe.h"
#include "node/folders/settings.h"
#include "node/folders/survey.h"

#define GN_DELIVERY_REPORT_WAIT GN_SECONDS(3) /* A request waits this long for the members' reports. */
#define GN_DELIVERY_SEND_WAIT GN_SECONDS(20)  /* A request waits this long for running transfers of unsent files. */
#define GN_DELIVERY_UNCHECKED_WARNING \
    "the paths that have left the selection may have changes that no other member has. Check that before you delete " \
    "them"

struct gn_folders_delivery;

struct gn_folders_delivery_request {
    enum gn_folders_delivery_phase phase;
    struct gn_api_call *call;
    const struct gn_folders_settings *settings; /* The new settings, or NULL for GN_DELIVERY_LEAVING. */
    gn_time_us until;                           /* The end of the wait for running transfers. */
};

struct gn_folders_delivery_result {
    struct gn_folders_unsent unsent;
    struct gn_folders_delivery_plan plan; /* The plan of the survey that has found `unsent`. */
};

struct gn_folders_delivery_owner {
    const struct gn_folder_status *status;      /* The engine's latest status, which the owner keeps current. */
    const struct gn_folders_settings *settings; /* The settings that are in effect. */
    /* Must finish the request's call. Runs from gn_folders_delivery_collect or gn_folders_delivery_abort. */
    void (*ended)(void *data, const struct gn_folders_delivery_request *request,
                  const struct gn_folders_delivery_result *result);
    void *data;
};

/* Borrows `probes` and the pointers in `owner`. Returns NULL if there is no memory. */
struct gn_folders_delivery *gn_folders_delivery_new(const struct gn_alloc *alloc, struct gn_probes *probes,
                                                    const struct gn_folders_delivery_owner *owner);
/* Frees `d`, which may be NULL. It must have neither a worker nor a request. */
void gn_folders_delivery_free(struct gn_folders_delivery *d);
/* Starts to use a new worker, and borrows the pointers in `config`. */
void gn_folders_delivery_attach(struct gn_folders_delivery *d, const struct gn_folders_contents_config *config);
/* Stops using the worker, and discards the running survey. Call gn_folders_delivery_abort once the worker is stopping.
 */
void gn_folders_delivery_detach(struct gn_folders_delivery *d);

/* Starts a request, and copies its settings. A worker must be attached, and no other request may be waiting. */
void gn_folders_delivery_start(struct gn_folders_delivery *d, const struct gn_folders_delivery_request *request,
                               gn_time_us now);
/* Ends the waiting request, if there is one, with GN_E_CHANGED. */
void gn_folders_delivery_abort(struct gn_folders_delivery *d);
/* Reports that the node is stopping, and that its files will be deleted. */
void gn_folders_delivery_depart(struct gn_folders_delivery *d);
/* Makes a later update check the delivered files again, if no member keeps all paths. */
void gn_folders_delivery_recheck(struct gn_folders_delivery *d);

/* Runs the next step. `has_waiters` is true if a call is waiting for the folder's state. */
void gn_folders_delivery_update(struct gn_folders_delivery *d, const struct gn_folders_local *local,
                                const struct gn_attachment_view *space, bool has_waiters);
/* Takes a message of the worker for the running survey. */
void gn_folders_delivery_receive(struct gn_folders_delivery *d, struct gn_folders_message *m);
/* Applies the result of a finished survey, which may end the request. Returns false if no survey has finished. */
bool gn_folders_delivery_collect(struct gn_folders_delivery *d);

/* Returns true while a request is waiting. */
bool gn_folders_delivery_has_request(const struct gn_folders_delivery *d);
/* Returns true while a survey is running. */
bool gn_folders_delivery_is_surveying(const struct gn_folders_delivery *d);
/* Returns true after gn_folders_delivery_depart. */
bool gn_folders_delivery_is_departing(const struct gn_folders_delivery *d);
/* Returns true if a forced request has waited so long that the owner must stop the worker. */
bool gn_folders_delivery_is_overdue(const struct gn_folders_delivery *d, gn_time_us now);
/* Returns the first files that a survey of the latest changes found on no member, or NULL. */
const char *gn_folders_delivery_unsent_names(const struct gn_folders_delivery *d);

/* Returns the warning for a node that leaves, or NULL. The text is valid until the next warning is written to `buf`. */
const char *gn_folders_delivery_warn_leaving(const struct gn_folders_delivery *d, char *buf, size_t cap,
                                             const struct gn_folders_delivery_result *result);
/* Returns the warning for a deselection that takes effect, in the same way. */
const char *gn_folders_delivery_warn_deselected(char *buf, size_t cap, const struct gn_folders_delivery_result *result);

#endif
