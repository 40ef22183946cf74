/* node/api/server.c - connects the RPC server to a node and listens on api.sock. */
#include "node/api/server.h"

#include <limits.h>
#include <string.h>

#include "base/hex.h"
#include "base/os_clock.h"
#include "node/api/api.h"
#include "node/config/secret_files.h"
#include "node/limits/memory.h"
#include "node/spaces/spaces.h"
#include "node/system/name_service.h"
#include "rpc/server/access.h"

static enum gn_err load_tokens(struct gn_rpc_server *s, char why[GN_WHY_MAX], const struct gn_node *n)
{
    char path[PATH_MAX], text[GN_DATADIR_TOKEN_MAX] = "";
    uint8_t token[32];
    const char *file = gn_config_text(n->config, GN_CONF_API_READ_TOKEN);
    enum gn_err err = *file ? gn_secret_file_read_key(token, why, file, false) : GN_OK;
    if (err)
        return err;
    if (*file)
        gn_hex_encode(text, sizeof text, token, sizeof token);
    if (strcmp(text, n->dir.token) == 0)
        return gn_why_fail(why, GN_E_INVALID, "cannot use --api-read-token", file,
                           "the token equals api.token, which has full access");
    err = gn_datadir_join(path, n->dir.path, "tokens.json");
    if (!err)
        err = gn_tokens_configure(path, text, gn_os_clock_wall());
    if (!err)
        err = gn_rpc_server_load_tokens(s, path);
    return err ? gn_why_fail(why, err, "cannot read", path,
                             err == GN_E_VERSION ? "run the newer version"
                                                 : "repair the file, or delete it to revoke all limited API tokens")
               : GN_OK;
}

enum gn_err gn_api_server_load_token_list(struct gn_rpc_server *s, char why[GN_WHY_MAX], const struct gn_node *n)
{
    struct gn_tokens shared;
    const char *path = gn_config_text(n->config, GN_CONF_API_TOKEN_LIST);
    enum gn_err err = gn_secret_file_read_tokens(&shared, why, path);
    if (err)
        return err;
    err = gn_rpc_access_set_shared(s, &shared);
    gn_tokens_fini(&shared);
    return err ? gn_why_fail(why, err, "cannot load the token list", path, NULL) : GN_OK;
}

static bool peek_key(void *node, struct gn_api_call *call, const struct gn_api_kv_get_request *key)
{
    return gn_spaces_peek(((struct gn_node *)node)->spaces, call, key);
}

static void await_disk(void *node, struct gn_api_call *call)
{
    gn_spaces_await_disk(((struct gn_node *)node)->spaces, call);
}

static const struct gn_api_peek_ops peek_ops = {.get = peek_key, .await_disk = await_disk};

static uint64_t memory_limit(void *node)
{
    return gn_memory_limit(((struct gn_node *)node)->memory);
}

static void set_memory_used(void *node, uint64_t bytes)
{
    gn_memory_set_external(((struct gn_node *)node)->memory, bytes);
}

static void count_dropped(void *node, uint64_t messages)
{
    const struct gn_node *n = node;
    if (n->topics)
        gn_topics_note_dropped(n->topics, messages);
}

enum gn_err gn_api_server_open(struct gn_rpc_server **out, char why[GN_WHY_MAX], struct gn_node *n)
{
    *out = NULL;
    char path[PATH_MAX];
    struct gn_rpc_server_config config = {.alloc = gn_alloc_default(),
                                          .log = &n->log,
                                          .loop = &n->loop,
                                          .services = gn_api_services,
                                          .peek = &peek_ops,
                                          .memory_limit = n->memory ? memory_limit : NULL,
                                          .set_memory_used = n->memory ? set_memory_used : NULL,
                                          .count_dropped = count_dropped,
                                          .node = n,
                                          .token = n->dir.token,
                                          .version = GN_VERSION};
    enum gn_err err = gn_datadir_join(path, n->dir.path, "api.sock");
    if (!err)
        err = gn_rpc_server_new(out, &config);
    if (!err)
        err = gn_rpc_server_listen_unix(*out, path);
    if (err)
        return gn_why_fail(why, err, "cannot listen on", path,
                           err == GN_E_INVALID ? "a socket path is limited to 107 bytes, so use a shorter --data-dir"
                                               : "check the data folder");
    err = load_tokens(*out, why, n);
    if (!err)
        err = gn_api_server_load_token_list(*out, why, n);
    if (err)
        return err;
    const char *group = gn_config_text(n->config, GN_CONF_API_GROUP);
    err = *group ? gn_datadir_admit_group(&n->dir, path, group) : GN_OK;
    if (err)
        return gn_why_fail(why, err, "cannot give API access to the group", group,
                           "'group' in [api] must be a group that this user belongs to" GN_NAME_SERVICE_ADVICE);
    err = gn_api_open_events(n);
    return err ? gn_why_fail(why, err, "cannot start", "the event stream", "free some memory") : GN_OK;
}
