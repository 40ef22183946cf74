/* node/config/secret_files.c - parses the files of identities, API tokens and tickets. */
#include "node/config/secret_files.h"

#include <ctype.h>
#include <sodium.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "base/hex.h"
#include "base/os_file.h"
#include "rpc/api/folders.h"
#include "rpc/server/tokens.h"

#define FILE_MAX 4096U
#define SECRET_LOOK_MIN 32U
#define SPACE_PREFIX "ghostspace:"

bool gn_secret_file_is_exposed(const char *path)
{
    struct stat st;
    return stat(path, &st) == 0 && (st.st_mode & S_IRWXO) != 0;
}

const char *gn_secret_file_shown_path(const char *path)
{
    struct stat st;
    const char *slash = strrchr(path, '/'), *name = slash ? slash + 1 : path;
    /* Tickets and TURN credentials contain a colon. */
    const bool may_be_secret = strchr(path, ':') || strncmp(path, GN_TOKEN_PREFIX, strlen(GN_TOKEN_PREFIX)) == 0 ||
                               strcspn(name, "._-") >= SECRET_LOOK_MIN;
    return may_be_secret && stat(path, &st) != 0 ? "(a value that looks like the secret itself instead of its path)"
                                                 : path;
}

/* Reads a file without its trailing whitespace. A file that is too long is read as empty, which no caller accepts. */
static enum gn_err read_secret_line(char out[FILE_MAX + 1U], char why[GN_WHY_MAX], const char *path)
{
    uint8_t *data = NULL;
    size_t len = 0;
    const enum gn_err err = gn_os_file_read(gn_alloc_default(), &data, &len, path, FILE_MAX);
    out[0] = '\0';
    if (err)
        return err == GN_E_LIMIT ? GN_OK
                                 : gn_why_fail(why, err, "cannot read", gn_secret_file_shown_path(path),
                                               err == GN_E_INVALID ? "it is not a regular file" : NULL);
    while (len > 0 && isspace(data[len - 1]))
        len--;
    (void)snprintf(out, FILE_MAX + 1U, "%.*s", (int)len, (const char *)data);
    sodium_memzero(data, len);
    gn_alloc_free(gn_alloc_default(), data);
    return GN_OK;
}

enum gn_err gn_secret_file_read_key(uint8_t out[32], char why[GN_WHY_MAX], const char *path, bool must_be_private)
{
    char text[FILE_MAX + 1U];
    size_t len = 0;
    enum gn_err err = read_secret_line(text, why, path);
    if (!err && (gn_hex_decode(out, 32, &len, text, strlen(text)) || len != 32))
        err = gn_why_fail(why, GN_E_CORRUPT, "cannot parse", path,
                          "expected 64 hexadecimal digits. Restore the file from a backup, or remove it and generate a "
                          "new secret");
    if (!err && must_be_private && gn_secret_file_is_exposed(path))
        err = gn_why_fail(why, GN_E_PERMISSION, "other users can read", path, "restrict the file with chmod 600");
    sodium_memzero(text, sizeof text);
    return err;
}

enum gn_err gn_secret_file_read_ticket(struct gn_kv_ticket *out, char why[GN_WHY_MAX], const char *path, bool is_folder)
{
    char text[FILE_MAX + 1U], of_space[sizeof SPACE_PREFIX + FILE_MAX] = "";
    const char *prefix = is_folder ? GN_API_FOLDER_TICKET_PREFIX : SPACE_PREFIX;
    enum gn_err err = read_secret_line(text, why, path);
    if (strncmp(text, prefix, strlen(prefix)) == 0 && !strchr(text, '\n'))
        (void)snprintf(of_space, sizeof of_space, SPACE_PREFIX "%s", text + strlen(prefix));
    if (!err && gn_kv_ticket_parse(out, of_space, strlen(of_space))) {
        (void)snprintf(why, GN_WHY_MAX,
                       "invalid ticket in %.300s: expected a %s's ticket from 'ghostnet secrets', or from 'ghostnet %s "
                       "invite' without --once and --expires",
                       path, is_folder ? "folder" : "space", is_folder ? "folder" : "kv space");
        err = GN_E_INVALID;
    }
    sodium_memzero(text, sizeof text);
    sodium_memzero(of_space, sizeof of_space);
    return err;
}

enum gn_err gn_secret_file_read_tokens(struct gn_tokens *out, char why[GN_WHY_MAX], const char *path)
{
    *out = (struct gn_tokens){.items = NULL};
    if (!*path)
        return GN_OK;
    const enum gn_err err = gn_tokens_load(out, path);
    if (err == GN_E_CORRUPT || err == GN_E_VERSION) {
        (void)snprintf(why, GN_WHY_MAX, "invalid token list in %.250s: %.150s%s", path,
                       err == GN_E_VERSION ? "" : out->error,
                       err == GN_E_VERSION ? "the file requires a newer version of ghostnet"
                                           : ". Expected token-list.json from 'ghostnet secrets DIR --token'");
        return GN_E_INVALID;
    }
    if (err || out->format == 0)
        return gn_why_fail(why, err ? err : GN_E_NOT_FOUND, "cannot read the token list",
                           gn_secret_file_shown_path(path), NULL);
    return GN_OK;
}

void gn_secret_file_print_ticket(char out[GN_SECRET_TICKET_MAX], const struct gn_kv_ticket *ticket, bool is_folder)
{
    char text[GN_KV_TICKET_MAX + 1U];
    gn_kv_ticket_print(text, ticket);
    (void)snprintf(out, GN_SECRET_TICKET_MAX, "%s%s", is_folder ? GN_API_FOLDER_TICKET_PREFIX : SPACE_PREFIX,
                   text + strlen(SPACE_PREFIX));
    sodium_memzero(text, sizeof text);
}
