/* rpc/server/tokens.h - API tokens with limited permissions, and the file that stores them.
 *
 * The file is JSON and holds only the hash of each token. A change takes effect only after the file has been replaced
 * durably. A list can also hold shared tokens, which are read from the file of token-list, and are never saved.
 * All functions must be called on the event loop's thread.
 */
#ifndef GN_RPC_SERVER_TOKENS_H
#define GN_RPC_SERVER_TOKENS_H

#include <jansson.h>

#include "base/id.h"
#include "base/time.h"
#include "rpc/server/auth.h"

#define GN_TOKENS_CONFIGURED "(read-token)" /* Users cannot choose this name. */
#define GN_TOKENS_MAX 256U                  /* The maximum number of tokens in one file. */
#define GN_TOKEN_TTL_MAX_S (UINT64_C(3650) * 86400U)
#define GN_TOKEN_NAME_MAX 64U
#define GN_TOKEN_NAME_SYNTAX "1 to 64 letters, digits, '.', '_' or '-', starting with a letter or digit"
#define GN_TOKEN_SCOPES_MAX 64U /* The maximum number of spaces, and of topics, for one token. */
#define GN_TOKEN_ORIGINS_MAX 16U
#define GN_TOKEN_PREFIX "gnt_" /* Lets secret scanners and people recognize a token. */
#define GN_TOKEN_TEXT_MAX (sizeof GN_TOKEN_PREFIX + GN_ID_TEXT_LEN)

/* An API token with limited permissions. A token without spaces, topics, `files` and `metrics` can read everything on
 * the node, and is always read-only. */
struct gn_token {
    const char *name;
    struct gn_id hash;
    gn_wall_s created;
    gn_wall_s expires; /* The first second in which the token is invalid, or 0 if it never expires. */
    bool read_only;
    /* The spaces that the token may access. The all-zero id stands for the node's own keys. */
    const struct gn_id *spaces;
    size_t spaces_len;
    const struct gn_slice *topics;
    size_t topics_len;
    bool files;   /* The token may read files by their content ids and, unless it is read-only, add files. */
    bool metrics; /* The token may read /metrics. */
    bool shared;  /* The token belongs to the setting token-list. */
    const char *const *origins; /* The web origins whose pages may use the token, from gn_origin_parse. */
    size_t origins_len;
};

/* A zeroed struct is an empty list. Pointers into the list are valid until the list changes. */
struct gn_tokens {
    const struct gn_token *items;
    size_t len;
    unsigned format;
    json_t *doc;        /* The parsed JSON document, which owns the strings in `items`. */
    bool is_fleet_list; /* Other users keep their access to the file, because a node may read it as any user. */
    char error[256];    /* After GN_E_CORRUPT, the position or the field of the error. */
};

/* Loads the tokens from the file at `path`. A missing file gives an empty list with the format 0. Returns GN_E_CORRUPT
 * if the file is invalid, or GN_E_VERSION if its format is too new. Can also return a file error. */
GN_MUST_CHECK enum gn_err gn_tokens_load(struct gn_tokens *out, const char *path);
/* Parses the content of a token file. Returns GN_E_CORRUPT if the text is invalid, or GN_E_VERSION if its format is
 * too new. */
GN_MUST_CHECK enum gn_err gn_tokens_parse(struct gn_tokens *out, struct gn_slice text);
void gn_tokens_fini(struct gn_tokens *tokens);

/* Creates a random token, writes its text to `text`, and saves its hash with a copy of `token`. Fills token->hash.
 * Deletes the tokens that have expired by token->created. Returns GN_E_EXISTS if the name is in use, GN_E_LIMIT if
 * there are GN_TOKENS_MAX tokens, or a file error. */
GN_MUST_CHECK enum gn_err gn_tokens_add(struct gn_tokens *tokens, char text[GN_TOKEN_TEXT_MAX], struct gn_token *token,
                                        const char *path);
/* Stores `text` in the file at `path` as the read-only token of the settings, in place of the previous such token. An
 * empty `text` only removes that token. Returns an error of gn_tokens_load or gn_tokens_add. */
GN_MUST_CHECK enum gn_err gn_tokens_configure(const char *path, const char *text, gn_wall_s now);
/* Removes `token`, which is an element of the list. Returns a file error if the change cannot be saved. */
GN_MUST_CHECK enum gn_err gn_tokens_remove(struct gn_tokens *tokens, const struct gn_token *token, const char *path);

/* Fills `out` with copies of the unshared tokens of `own`, followed by all tokens of `shared`. Returns GN_E_NO_MEMORY
 * if an allocation fails. */
GN_MUST_CHECK enum gn_err gn_tokens_merge(struct gn_tokens *out, const struct gn_tokens *own,
                                          const struct gn_tokens *shared);

bool gn_tokens_is_name(const char *name);
/* Returns true if all fields of both tokens are equal. */
bool gn_tokens_is_same(const struct gn_token *a, const struct gn_token *b);
bool gn_tokens_has_expired(const struct gn_token *token, gn_wall_s now);
bool gn_tokens_reads_everything(const struct gn_token *token);
/* Returns true if the token may read the space, and also write to it if `writes` is true. */
bool gn_tokens_allows_space(const struct gn_token *token, const struct gn_id *space, bool writes);
/* Returns the element of token->origins that equals `origin`, or NULL. */
const char *gn_tokens_find_origin(const struct gn_token *token, struct gn_slice origin);

/* These functions return NULL if there is no such token. */
const struct gn_token *gn_tokens_by_name(const struct gn_tokens *tokens, struct gn_slice name);
const struct gn_token *gn_tokens_by_hash(const struct gn_tokens *tokens, const struct gn_id *hash);

/* Derives the secret that authenticates `token` and signs its browser session tokens. The signing key also depends
 * on the node's secret, so the token file alone is not enough to forge a session token. */
void gn_tokens_secret(struct gn_auth_secret *out, const struct gn_token *token, const struct gn_auth_secret *node);

#endif
