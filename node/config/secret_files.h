/* node/config/secret_files.h - reads the files that hold an identity, an API token or a ticket.
 *
 * After an error, `why` holds a message that never quotes the file's content.
 */
#ifndef GN_NODE_CONFIG_SECRET_FILES_H
#define GN_NODE_CONFIG_SECRET_FILES_H

#include "base/why.h"
#include "overlay/spaces/ticket.h"

#define GN_SECRET_TICKET_MAX (GN_KV_TICKET_MAX + 2U) /* Buffer size for the ticket of a space or a folder. */

/* Returns true if every user may access the file. Access for the group is accepted, because Kubernetes and systemd
 * pass secrets in that way. */
bool gn_secret_file_is_exposed(const char *path);
/* Returns `path` for a message, or a placeholder if `path` names no file and looks like a key, a token, a ticket or a
 * login. */
const char *gn_secret_file_shown_path(const char *path);
/* Reads 64 hexadecimal digits. Returns a file error, GN_E_CORRUPT for other content, or GN_E_PERMISSION if
 * `must_be_private` is true and the file is exposed. */
GN_MUST_CHECK enum gn_err gn_secret_file_read_key(uint8_t out[32], char why[GN_WHY_MAX], const char *path,
                                                  bool must_be_private);
/* Reads the ticket of a space or a folder. Returns a file error, or GN_E_INVALID for other content. */
GN_MUST_CHECK enum gn_err gn_secret_file_read_ticket(struct gn_kv_ticket *out, char why[GN_WHY_MAX], const char *path,
                                                     bool is_folder);
void gn_secret_file_print_ticket(char out[GN_SECRET_TICKET_MAX], const struct gn_kv_ticket *ticket, bool is_folder);

struct gn_tokens;
/* Reads a list of limited tokens, which the caller frees with gn_tokens_fini. An empty `path` gives an empty list.
 * Returns a file error, or GN_E_INVALID for other content. */
GN_MUST_CHECK enum gn_err gn_secret_file_read_tokens(struct gn_tokens *out, char why[GN_WHY_MAX], const char *path);

#endif
