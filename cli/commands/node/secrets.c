/* cli/commands/node/secrets.c - the command `secrets`, which creates the keys, tokens and tickets of a fleet offline.
 */
#include <errno.h>
#include <sodium.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/check.h"
#include "base/hex.h"
#include "base/os_file.h"
#include "cli/commands/common/cmd.h"
#include "cli/commands/node/secrets_tokens.h"
#include "node/config/secret_files.h"
#include "node/names/names.h"
#include "node/system/os_datadir.h"
#include "node/system/os_owner.h"
#include "overlay/sodium_crypto.h"
#include "rpc/json/json.h"

enum content { NETWORK_KEY, HEX_KEY, OWNER_TICKET, WRITE_TICKET, READ_TICKET };

/* The owner's ticket precedes the two tickets that are derived from it. */
static const struct secret {
    const char *kind, *file;
    enum content content;
    bool is_folder;
} secrets[] = {
    {"network", "network.key", NETWORK_KEY, false},
    {"identity", "identity.key", HEX_KEY, false},
    {"tokens", "api.token", HEX_KEY, false},
    {"tokens", "read.token", HEX_KEY, false},
    {"space", "owner.ticket", OWNER_TICKET, false},
    {"space", "write.ticket", WRITE_TICKET, false},
    {"space", "read.ticket", READ_TICKET, false},
    {"folder", "folder-owner.ticket", OWNER_TICKET, true},
    {"folder", "folder-write.ticket", WRITE_TICKET, true},
    {"folder", "folder-read.ticket", READ_TICKET, true},
};

static bool secret_exists(const struct gn_cli *cli, char path[PATH_MAX], const struct secret *s)
{
    return gn_datadir_join(path, cli->args[0], s->file) == GN_OK && access(path, F_OK) == 0;
}

/* Fills `seed` with a random secret key, and returns its public key. */
static struct gn_id generate_key_pair(uint8_t seed[32])
{
    struct gn_sodium_identity key;
    randombytes_buf(seed, 32);
    gn_sodium_crypto_identity(&key, seed);
    const struct gn_id id = key.id;
    gn_sodium_crypto_wipe(&key);
    return id;
}

static void generate_owner_ticket(const struct gn_cli *cli, struct gn_kv_ticket *t, const struct secret *s)
{
    const char *name = gn_cli_value(cli, "name");
    t->is_owner = true;
    t->has_large_values = !s->is_folder && gn_cli_value(cli, "large-values");
    t->space = generate_key_pair(t->owner_seed);
    t->seal = s->is_folder ? GN_KV_SEAL_OPEN : GN_KV_SEAL_NONE;
    randombytes_buf(t->read_key, sizeof t->read_key);
    randombytes_buf(t->seal_key, sizeof t->seal_key);
    (void)snprintf(t->name, sizeof t->name, "%s", s->is_folder ? "" : name ? name : "fleet");
}

static int derive_ticket(const struct gn_cli *cli, struct gn_kv_ticket *t, const struct secret *s)
{
    char path[PATH_MAX], why[GN_WHY_MAX];
    struct gn_sodium_identity owner;
    struct gn_crypto crypto;
    (void)secret_exists(cli, path, s - (s->content - OWNER_TICKET));
    if (gn_secret_file_read_ticket(t, why, path, s->is_folder))
        return gn_cli_fail(GN_EXIT_FAILED, "%s", why);
    if (!t->is_owner)
        return gn_cli_fail(GN_EXIT_REFUSED, "cannot create %s: %s is not an owner's ticket", s->file, path);
    t->is_owner = false;
    t->can_write = s->content == WRITE_TICKET;
    t->grant = (struct gn_kv_grant){.writer = generate_key_pair(t->writer_seed), .seq = 1, .until = GN_KV_VERSION_MAX};
    gn_sodium_crypto_identity(&owner, t->owner_seed);
    gn_sodium_crypto_init(&crypto, &owner);
    const enum gn_err err = gn_kv_grant_sign(&t->grant, &t->space, &crypto);
    gn_sodium_crypto_wipe(&owner);
    return err ? gn_cli_fail(GN_EXIT_FAILED, "cannot sign %s: %s", s->file, gn_err_text(err)) : GN_EXIT_DONE;
}

static int create_secret(const struct gn_cli *cli, const struct secret *s, const char *path)
{
    char text[GN_SECRET_TICKET_MAX];
    struct gn_kv_ticket ticket = {0};
    struct gn_id random;
    int code = GN_EXIT_DONE;
    randombytes_buf(random.b, sizeof random.b);
    if (s->content == NETWORK_KEY) {
        gn_id_print(text, &random);
    } else if (s->content == HEX_KEY) {
        gn_hex_encode(text, sizeof text, random.b, sizeof random.b);
    } else {
        if (s->content == OWNER_TICKET)
            generate_owner_ticket(cli, &ticket, s);
        else
            code = derive_ticket(cli, &ticket, s);
        gn_secret_file_print_ticket(text, &ticket, s->is_folder);
    }
    /* The file has no line ending, so that a token from a Secret can be used in a header as it is. */
    const enum gn_err err = code ? GN_OK : gn_os_file_write(path, text, strlen(text), 0600);
    gn_os_owner_hand_over_new(path);
    gn_kv_ticket_wipe(&ticket);
    sodium_memzero(&random, sizeof random);
    sodium_memzero(text, sizeof text);
    return err ? gn_cli_fail(GN_EXIT_FAILED, "cannot write %s: %s", path, gn_err_text(err)) : code;
}

/* An existing space cannot get large values, so the option must not appear to succeed. */
static int check_kept_secret(const struct gn_cli *cli, const struct secret *s, const char *path)
{
    char why[GN_WHY_MAX];
    struct gn_kv_ticket ticket;
    if (!gn_cli_value(cli, "large-values") || strcmp(s->kind, "space") != 0)
        return GN_EXIT_DONE;
    if (gn_secret_file_read_ticket(&ticket, why, path, false))
        return gn_cli_fail(GN_EXIT_FAILED, "%s", why);
    const bool has_large_values = ticket.has_large_values;
    gn_kv_ticket_wipe(&ticket);
    return has_large_values ? GN_EXIT_DONE
                            : gn_cli_fail(GN_EXIT_REFUSED, "the space of %s was created without --large-values", path);
}

/* Refuses a secret that would not match the existing files. */
static int check_requested_secret(const struct gn_cli *cli, const struct secret *s)
{
    char path[PATH_MAX];
    if (secret_exists(cli, path, s))
        return check_kept_secret(cli, s, path);
    if (s->content == OWNER_TICKET && (secret_exists(cli, path, s + 1) || secret_exists(cli, path, s + 2)))
        return gn_cli_fail(
            GN_EXIT_REFUSED,
            "cannot create %s, because it would not match %s. Restore the missing files from your backup", s->file,
            path);
    return GN_EXIT_DONE;
}

static void report_secret(const struct gn_cli *cli, const char *path, bool is_created)
{
    if (cli->json) {
        json_t *line = json_pack("{s:o,s:b}", "file", gn_json_text(path), "created", is_created);
        gn_cli_print_json(line);
        json_decref(line);
    } else {
        gn_cli_say(cli, "%s %s", is_created ? "created" : "kept", path);
    }
}

static int ensure_secret(const struct gn_cli *cli, const struct secret *s)
{
    char path[PATH_MAX];
    const bool exists = secret_exists(cli, path, s);
    const int code = exists ? GN_EXIT_DONE : create_secret(cli, s, path);
    if (!code)
        report_secret(cli, path, !exists);
    return code;
}

static int cmd_secrets(struct gn_cli *cli)
{
    bool is_requested[GN_ARRAY_LEN(secrets)] = {false};
    const char *name = gn_cli_value(cli, "name");
    const bool edits_tokens = gn_cli_value(cli, "token") || gn_cli_value(cli, "revoke");
    for (size_t i = 0; cli->args_len == 1 && !edits_tokens && i < GN_ARRAY_LEN(secrets); i++)
        is_requested[i] = !secrets[i].is_folder;
    for (int arg = 1; arg < cli->args_len; arg++) {
        bool is_known = false;
        for (size_t i = 0; i < GN_ARRAY_LEN(secrets); i++)
            if (strcmp(cli->args[arg], secrets[i].kind) == 0)
                is_known = is_requested[i] = true;
        if (!is_known)
            return gn_cli_fail(GN_EXIT_USAGE,
                               "unknown kind '%.40s': expected network, identity, tokens, space or folder",
                               cli->args[arg]);
    }
    if (name && !gn_names_is_valid(gn_slice_str(name)))
        return gn_cli_fail(GN_EXIT_USAGE, "invalid --name '%.60s': expected " GN_NAMES_SYNTAX, name);
    int code = gn_secrets_tokens_check(cli);
    if (code)
        return code;
    if (edits_tokens && cli->args_len == 1 && access(cli->args[0], F_OK) != 0)
        return gn_cli_fail(GN_EXIT_FAILED, "cannot open %.300s: %s. --token and --revoke require an existing folder",
                           cli->args[0], gn_err_text(gn_err_from_errno(errno)));
    const enum gn_err err = sodium_init() < 0                            ? GN_E_SYSTEM
                            : strlen(cli->args[0]) > PATH_MAX - NAME_MAX ? GN_E_LIMIT
                                                                         : gn_os_file_mkdirs(cli->args[0], 0700);
    if (err)
        return gn_cli_fail(GN_EXIT_FAILED, "cannot create %.300s: %s", cli->args[0], gn_err_text(err));
    for (size_t i = 0; !code && i < GN_ARRAY_LEN(secrets); i++)
        if (is_requested[i])
            code = check_requested_secret(cli, &secrets[i]);
    for (size_t i = 0; !code && i < GN_ARRAY_LEN(secrets); i++)
        if (is_requested[i])
            code = ensure_secret(cli, &secrets[i]);
    return !code && edits_tokens ? gn_secrets_tokens_apply(cli, report_secret) : code;
}

static const struct gn_cli_option secrets_options[] = {
    {"name", 0, "NAME", "the name of a new space (default fleet)"},
    {"large-values", 0, NULL, "let a new space hold values of 1 MiB instead of 64 KiB"},
    {"token", 0, "NAME=ACCESS", "create NAME.token with the access read, write or metrics; can be repeated"},
    {"space", 0, "ID", "the space that those tokens read or write (default: the space of read.ticket)"},
    {"revoke", 0, "NAME", "delete this token, and remove it from the list; can be repeated"},
    {0},
};

const struct gn_cli_command gn_cli_cmd_secrets = {
    .name = "secrets",
    .args = "DIR [KIND...]",
    .summary = "create the keys, tokens and tickets of a fleet",
    .help = "Creates files for the options of 'ghostnet run' in DIR, and keeps the files that exist. No node needs to\n"
            "run. Without KIND, --token and --revoke, all kinds except 'folder' are created.\n"
            "  network    network.key, for --network-key\n"
            "  identity   identity.key, for --identity on one node\n"
            "  tokens     api.token and read.token, for --api-token and --api-read-token\n"
            "  space      owner.ticket, write.ticket and read.ticket, for --join-space\n"
            "  folder     folder-owner.ticket, folder-write.ticket and folder-read.ticket, for --join-folder\n"
            "Give an owner's ticket to only one node, and set --founders there to the number of nodes.\n\n"
            "--token creates a limited token for an application, and adds its hash to token-list.json. Give that\n"
            "list to --api-token-list on every node. A new list also gets metrics.token, which reads only /metrics.",
    .options = secrets_options,
    .args_min = 1,
    .args_max = 6,
    .run = cmd_secrets,
};
