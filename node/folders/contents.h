/* node/folders/contents.h - serves a folder's files to its members, and downloads the content that its worker requests.
 *
 * All functions must be called on the event loop's thread.
 */
#ifndef GN_NODE_FOLDERS_CONTENTS_H
#define GN_NODE_FOLDERS_CONTENTS_H

#include "node/folders/pull.h"
#include "node/folders/serve.h"
#include "node/folders/worker.h"
#include "node/spaces/attachment.h"

struct gn_folders_contents;

struct gn_folders_contents_config {
    const struct gn_alloc *alloc;
    struct gn_folder_server *server;
    struct gn_folder_puller *puller;
    struct gn_attachment *space;
    struct gn_folders_worker *worker;
    struct gn_blob_guard *guard;
    const char *root;
};

/* Attaches the folder to the server and the puller. Borrows the pointers in `config`. Returns NULL if there is no
 * memory. */
struct gn_folders_contents *gn_folders_contents_new(const struct gn_folders_contents_config *config);
void gn_folders_contents_free(struct gn_folders_contents *c); /* `c` may be NULL. */

/* Takes a GN_FOLDERS_FETCH or GN_FOLDERS_CANCEL request. */
void gn_folders_contents_request(struct gn_folders_contents *c, struct gn_folders_message *m);
/* Adds the bytes that were received and sent to the two counters. `c` may be NULL. */
void gn_folders_contents_count(const struct gn_folders_contents *c, uint64_t *received, uint64_t *sent);
/* Resets all streams, and continues with the folder's new key. The worker repeats the downloads that were running.
 * After an error, `c` must be freed. */
GN_MUST_CHECK enum gn_err gn_folders_contents_rekey(struct gn_folders_contents *c);
/* Lists up to `max` members that are probably reachable, and returns their number. */
size_t gn_folders_contents_sources(struct gn_attachment *space, struct gn_contact *out, size_t max);

#endif
