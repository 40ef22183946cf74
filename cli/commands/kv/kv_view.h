/* cli/commands/kv/kv_view.h - the keys that the command of `kv watch --exec` receives.
 *
 * On a node that is cut off, the held keys of all other nodes expire. A view therefore keeps such a key until a sync
 * has shown that no node renews it. Two nodes that are cut off together can still sync with each other. If all renewals
 * have stopped, the view therefore needs a sync with the node that has written one of the kept keys.
 *
 * A node that starts without its network has no earlier keys to keep. Its view can start with the replica's keys, but
 * offers no empty list before the first sync.
 */
#ifndef GN_CLI_COMMANDS_KV_KV_VIEW_H
#define GN_CLI_COMMANDS_KV_KV_VIEW_H

#include "base/buffer.h"
#include "cli/commands/common/cmd.h"

#define GN_KV_VIEW_BYTES_MAX ((size_t)32 << 20) /* The limit on the keys and values. More are an error. */

/* A new sync that a view needs, or that has succeeded. */
struct gn_kv_proof {
    enum { GN_KV_PROOF_NONE, GN_KV_PROOF_ANY_MEMBER, GN_KV_PROOF_WRITER } kind;
    char writer[GN_ID_TEXT_LEN + 1U]; /* The id of that node, which is empty if the node is unknown. */
};
#define GN_KV_NO_PROOF ((struct gn_kv_proof){.kind = GN_KV_PROOF_NONE})

struct gn_kv_view;

/* Borrows all arguments. `space` is an id or GN_API_DEFAULT_SPACE, and `self` is this node's id. Returns NULL if there
 * is no memory. */
struct gn_kv_view *gn_kv_view_new(struct gn_cli *cli, const char *space, const char *prefix, const char *self);
void gn_kv_view_free(struct gn_kv_view *v); /* Accepts NULL. */

/* Records a change that the API's watch has reported. The next update needs no proof to drop a key that was deleted, or
 * that has expired without ever being renewed. */
void gn_kv_view_note_change(struct gn_kv_view *v, const json_t *change);
/* Lets the next update read the replica although no sync has succeeded. Returns false if the view has already started.
 */
bool gn_kv_view_start_offline(struct gn_kv_view *v);
/* Reads the keys again. `proof` is the sync that has just succeeded. Returns a result of gn_cli_request, and leaves the
 * view unchanged after a failure. */
int gn_kv_view_update(struct gn_kv_view *v, struct gn_kv_proof proof);
/* Returns the sync that the view needs. That is its first sync, or one that lets it drop the kept keys. */
struct gn_kv_proof gn_kv_view_needs(const struct gn_kv_view *v);

/* Returns a borrowed value for which json_equal is true if the keys and values are the same. Returns NULL while the
 * view has neither keys nor its first sync. */
json_t *gn_kv_view_content(const struct gn_kv_view *v);
/* Appends the keys to `out` in the format of `kv export`. Returns false if there is no memory. */
bool gn_kv_view_export(const struct gn_kv_view *v, struct gn_buffer *out);

#endif
