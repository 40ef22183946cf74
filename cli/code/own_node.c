/* cli/code/own_node.c - uses the API of a running node, and the data folder of a node that is stopped. */
#include "cli/code/own_node.h"

#include <poll.h>
#include <sodium.h>
#include <string.h>
#include <strings.h>

#include "base/hex.h"
#include "base/os_clock.h"
#include "base/os_file.h"
#include "node/names/names.h"
#include "node/system/os_datadir.h"
#include "storage/store/lmdb_store.h"
#include "storage/store/store.h"

#define REQUEST_TIMEOUT GN_SECONDS(15)
#define RESTART_TIMEOUT GN_SECONDS(40) /* The node may first hand over messages and values for 20 s. */

static int read_running_identity(struct gn_sodium_identity *out, const struct gn_cli *cli)
{
    char path[PATH_MAX];
    uint8_t seed[32], *text = NULL;
    size_t len = 0, got = 0;
    enum gn_err err = gn_datadir_join(path, cli->data_dir, "identity.key");
    if (!err)
        err = gn_os_file_read(gn_alloc_default(), &text, &len, path, 4096);
    if (!err &&
        (len < 2U * sizeof seed || gn_hex_decode(seed, sizeof seed, &got, (const char *)text, 2U * sizeof seed)))
        err = GN_E_CORRUPT;
    if (!err)
        gn_sodium_crypto_identity(out, seed);
    if (text)
        sodium_memzero(text, len);
    sodium_memzero(seed, sizeof seed);
    gn_alloc_free(gn_alloc_default(), text);
    return err ? gn_cli_fail(GN_EXIT_FAILED, "cannot read the identity in %s: %s. Run the command as the node's user",
                             cli->data_dir, gn_err_text(err))
               : GN_EXIT_DONE;
}

int gn_own_node_identity(struct gn_sodium_identity *out, const struct gn_cli *cli)
{
    char why[GN_DATADIR_WHY_MAX];
    struct gn_datadir dir;
    if (sodium_init() < 0)
        return gn_cli_fail(GN_EXIT_FAILED, "cannot initialize libsodium");
    if (gn_datadir_is_locked(cli->data_dir))
        return read_running_identity(out, cli);
    if (gn_datadir_open(&dir, why, cli->data_dir))
        return gn_cli_fail(GN_EXIT_FAILED, "%s", why);
    gn_sodium_crypto_identity(out, dir.seed);
    gn_datadir_close(&dir);
    return GN_EXIT_DONE;
}

/* Writes `wanted` for the first try, and `wanted` with a number for later tries. */
static void print_candidate(char out[GN_API_NAME_MAX + 1U], const char *wanted, uint16_t number)
{
    (void)snprintf(out, GN_API_NAME_MAX + 1U, "%s", wanted);
    if (number > 1U)
        (void)snprintf(out, GN_API_NAME_MAX + 1U, "%.26s-%u", wanted, number);
}

static const json_t *find_entry(const json_t *names, const char *field, const char *value)
{
    for (size_t i = 0; i < json_array_size(names); i++) {
        if (strcasecmp(gn_cli_text(json_array_get(names, i), field), value) == 0)
            return json_array_get(names, i);
    }
    return NULL;
}

static int readmit_through_api(struct gn_cli *cli, const char *id)
{
    char target[GN_ID_TEXT_LEN + 32U];
    (void)snprintf(target, sizeof target, "/v1/access/removed/%s", id);
    cli->allow_not_found = true;
    const int code = gn_cli_request(cli, &(struct gn_rpc_request){.method = "DELETE", .target = target},
                                    REQUEST_TIMEOUT, NULL, NULL);
    cli->allow_not_found = false;
    return code == GN_EXIT_NOT_FOUND ? GN_EXIT_DONE : code;
}

static int name_through_api(char out[GN_API_NAME_MAX + 1U], struct gn_cli *cli, const struct gn_id *peer,
                            const char *wanted)
{
    char id[GN_ID_TEXT_LEN + 1U], target[64], body[128];
    json_t *response = NULL;
    gn_id_print(id, peer);
    int code = gn_cli_request(cli, &(struct gn_rpc_request){.method = "GET", .target = "/v1/names"}, REQUEST_TIMEOUT,
                              NULL, &response);
    const json_t *names = json_object_get(response, "names"), *known = find_entry(names, "id", id);
    print_candidate(out, known ? gn_cli_text(known, "name") : wanted, 1);
    for (uint16_t n = 2; !known && find_entry(names, "name", out); n++)
        print_candidate(out, wanted, n);
    (void)snprintf(target, sizeof target, "/v1/names/%s", out);
    (void)snprintf(body, sizeof body, "{\"kind\":\"peer\",\"id\":\"%s\"}", id);
    struct gn_rpc_request put = {.method = "PUT", .target = target, .body = gn_slice_str(body)};
    if (!code && !known)
        code = gn_cli_request(cli, &put, REQUEST_TIMEOUT, NULL, NULL);
    json_decref(response);
    return code ? code : readmit_through_api(cli, id);
}

static enum gn_err name_in_store(char out[GN_API_NAME_MAX + 1U], struct gn_store *store, const struct gn_id *peer,
                                 const char *wanted)
{
    struct gn_names *names = NULL;
    enum gn_err err = gn_names_new(&names, NULL, store);
    if (err)
        return err;
    const struct gn_slice known = gn_names_of(names, peer);
    if (known.len > 0)
        (void)snprintf(out, GN_API_NAME_MAX + 1U, "%.*s", (int)known.len, (const char *)known.data);
    err = known.len > 0 ? GN_OK : GN_E_EXISTS;
    for (uint16_t n = 1; err == GN_E_EXISTS; n++) {
        print_candidate(out, wanted, n);
        err = gn_names_set(names, &(struct gn_api_name){.name = gn_slice_str(out), .id = *peer});
    }
    if (!err)
        err = gn_names_readmit(names, peer);
    gn_names_free(names);
    return err;
}

int gn_own_node_name_peer(char out[GN_API_NAME_MAX + 1U], struct gn_cli *cli, const struct gn_config *config,
                          const struct gn_id *peer, const char *wanted)
{
    char why[GN_DATADIR_WHY_MAX] = "", path[PATH_MAX];
    struct gn_datadir dir;
    struct gn_store *store = NULL;
    if (gn_datadir_is_locked(cli->data_dir))
        return name_through_api(out, cli, peer, wanted);
    if (gn_datadir_lock(&dir, why, cli->data_dir))
        return gn_cli_fail(GN_EXIT_FAILED, "%s", why);
    const struct gn_lmdb_store_options options = {.path = path,
                                                  .limit_bytes = gn_config_number(config, GN_CONF_DB_MAX)};
    enum gn_err err = gn_datadir_join(path, dir.path, "store");
    if (!err)
        err = gn_lmdb_store_open(&store, why, gn_alloc_default(), &options);
    if (!err) {
        err = name_in_store(out, store, peer, wanted);
        gn_store_close(store);
    }
    gn_datadir_close(&dir);
    return err ? gn_cli_fail(GN_EXIT_FAILED, "cannot store the peer's name in %s: %s", cli->data_dir,
                             *why ? why : gn_err_text(err))
               : GN_EXIT_DONE;
}

/* Returns true if a node responds that was started after `since`. */
static bool has_restarted(struct gn_cli *cli, gn_time_us since)
{
    struct gn_rpc_response response;
    struct gn_rpc_request request = {.method = "GET", .target = "/v1/node", .timeout_us = GN_SECONDS(2)};
    const gn_time_us elapsed = gn_os_clock_now() - since;
    if (gn_rpc_call(cli->client, &response, &request))
        return false;
    json_t *node = json_loadb((const char *)response.body.data, response.body.len, 0, NULL);
    const bool is_new = json_object_get(node, "uptime_ms") && gn_cli_number(node, "uptime_ms") * 1000 < (double)elapsed;
    json_decref(node);
    return is_new;
}

int gn_own_node_restart(struct gn_cli *cli)
{
    const gn_time_us began = gn_os_clock_now();
    const int code = gn_cli_request(cli, &(struct gn_rpc_request){.method = "POST", .target = "/v1/node/restart"},
                                    REQUEST_TIMEOUT, NULL, NULL);
    return code ? code : gn_own_node_await_restart(cli, began);
}

int gn_own_node_await_restart(struct gn_cli *cli, gn_time_us began)
{
    while (!has_restarted(cli, began)) {
        if (gn_os_clock_now() - began >= RESTART_TIMEOUT)
            return gn_cli_fail(GN_EXIT_FAILED, "the settings are saved, but the node did not restart. Check its log");
        (void)poll(NULL, 0, 50);
    }
    return GN_EXIT_DONE;
}
