/* node/web/download.h - responds with a file or an archive of the outbox, or with a range of either.
 *
 * Files are read on the event loop, because the process has nothing else to do. A file is checked for changes after its
 * bytes were read and before they are sent, so a browser never completes a download that mixes two versions.
 */
#ifndef GN_NODE_WEB_DOWNLOAD_H
#define GN_NODE_WEB_DOWNLOAD_H

#include <ghostnet/http_server.h>

#include "node/loop/loop.h"
#include "node/web/receipts.h"

/* The running responses. The caller sets the fields from `outbox` to `data`, and calls
 * gn_web_download_init. */
struct gn_web_downloads {
    struct gn_web_outbox *outbox;
    struct gn_group *group;
    void (*on_sent)(void *data, struct gn_web_resource r);
    /* Reports that the file of `e` cannot be sent. */
    void (*on_failed)(void *data, struct gn_web_entry *e, enum gn_err err);
    void *data;
    struct gn_list list;
    size_t len;
    struct gn_web_receipts receipts;
};

void gn_web_download_init(struct gn_web_downloads *all, bool is_behind_gateway);
/* Responds to the GET or HEAD request `x`. */
void gn_web_download_start(struct gn_web_downloads *all, struct gn_exchange *x, struct gn_web_resource r);
/* Adds the positions and the lengths of the running downloads to `*done` and `*total`. */
void gn_web_download_progress(const struct gn_web_downloads *all, uint64_t *done, uint64_t *total);

#endif
