/* node/config/service_spec.c - parses service names, targets, tickets and the settings in [expose] and [forward]. */
#include "node/config/service_spec.h"

#include <sodium.h>
#include <stdio.h>
#include <string.h>

#include "base/base32.h"
#include "base/contact.h"
#include "base/os_file.h"
#include "base/plain.h"
#include "base/utf8.h"

#define SHOWN_MAX 64U /* Maximum number of bytes of invalid input that an error message quotes. */
#define PEER_NAME_MAX 32U
#define PEER_TEXT_MAX (GN_ID_TEXT_LEN + 1U + GN_ADDR_TEXT_MAX) /* Buffer size for ID@HOST:PORT. */
#define TICKET_VERSION 1U
#define CHECKSUM_BYTES 4U
#define TICKET_BYTES_MAX \
    (2U + sizeof(struct gn_id) + GN_SERVICE_KEY_BYTES + GN_SERVICE_NAME_MAX + \
     (size_t)GN_SPEC_HINTS_MAX * (1U + GN_ADDR_WIRE_MAX) + CHECKSUM_BYTES)

static enum gn_err reject(char why[GN_SPEC_WHY_MAX], const char *what, struct gn_slice text, const char *expected)
{
    char shown[SHOWN_MAX + 1] = "";
    for (size_t i = 0; i < text.len && i < SHOWN_MAX; i++)
        shown[i] = (char)(text.data[i] >= ' ' && text.data[i] < 0x7f ? text.data[i] : '?');
    (void)snprintf(why, GN_SPEC_WHY_MAX, "invalid %s '%s': expected %s", what, shown, expected);
    return GN_E_INVALID;
}

static enum gn_err explain(char why[GN_SPEC_WHY_MAX], const char *message)
{
    (void)snprintf(why, GN_SPEC_WHY_MAX, "%s", message);
    return GN_E_INVALID;
}

/* Removes `prefix` from the start of `text`. Returns false if the text does not start with the prefix. */
static bool strip_prefix(struct gn_slice *text, const char *prefix)
{
    const size_t len = strlen(prefix);
    if (text->len < len || memcmp(text->data, prefix, len) != 0)
        return false;
    *text = gn_slice_of(text->data + len, text->len - len);
    return true;
}

/* Returns the next word of `*line`, and advances `*line` past it. Returns an empty slice at the end of the line. */
static struct gn_slice next_word(const char **line)
{
    struct gn_slice rest = gn_slice_str(*line);
    const struct gn_slice word = gn_plain_word(&rest);
    *line = (const char *)rest.data;
    return word;
}

/* ---- Names, addresses and access ---- */

enum gn_err gn_spec_name(char out[GN_SERVICE_NAME_MAX + 1], char why[GN_SPEC_WHY_MAX], const char *what,
                         struct gn_slice text)
{
    if (!gn_link_service_is_name(text))
        return reject(why, what, text, "1 to 63 letters, digits, '.', '_' or '-', starting with a letter or digit");
    memcpy(out, text.data, text.len);
    out[text.len] = '\0';
    return GN_OK;
}

static bool parse_address(struct gn_addr *out, struct gn_slice text)
{
    char full[GN_ADDR_TEXT_MAX];
    if (text.len == 0 || text.len >= sizeof full || memchr(text.data, '\0', text.len))
        return false;
    if (!strip_prefix(&text, "localhost:") && memchr(text.data, ':', text.len))
        return gn_addr_parse(out, (const char *)text.data, text.len) == GN_OK;
    (void)snprintf(full, sizeof full, "127.0.0.1:%.*s", (int)text.len, (const char *)text.data);
    return gn_addr_parse(out, full, strlen(full)) == GN_OK;
}

enum gn_err gn_spec_listen(struct gn_addr *out, char why[GN_SPEC_WHY_MAX], struct gn_slice text)
{
    return parse_address(out, text) ? GN_OK : reject(why, "local port", text, "PORT or a numeric HOST:PORT");
}

/* Parses NAME:PORT. A mistyped IPv4 address is not a name. */
static bool parse_named_target(struct gn_service_target *out, struct gn_slice text)
{
    struct gn_addr local;
    if (text.len == 0 || text.len >= sizeof out->text)
        return false;
    *out = (struct gn_service_target){.is_named = true};
    memcpy(out->text, text.data, text.len);
    const size_t len = strspn(out->text, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-");
    return strspn(out->text, "0123456789.") < len && strrchr(out->text, ':') == out->text + len &&
           parse_address(&local, gn_slice_of(text.data + len + 1U, text.len - len - 1U)) && local.port != 0;
}

enum gn_err gn_spec_target(struct gn_service_target *out, char why[GN_SPEC_WHY_MAX], struct gn_slice text)
{
    struct gn_slice path = text;
    *out = (struct gn_service_target){.addr.family = GN_ADDR_NONE};
    if (!strip_prefix(&path, "unix:")) {
        if (!parse_address(&out->addr, text) || !gn_addr_is_usable(&out->addr))
            return parse_named_target(out, text)
                       ? GN_OK
                       : reject(why, "target", text, "PORT, HOST:PORT of at most 119 bytes, or unix:PATH");
        gn_addr_print(out->text, &out->addr);
        if (strip_prefix(&text, "localhost:") || !memchr(text.data, ':', text.len))
            out->fallback = (struct gn_addr){.family = GN_ADDR_V6, .port = out->addr.port, .ip[15] = 1};
        return GN_OK;
    }
    if (path.len == 0 || path.data[0] != '/' || path.len >= sizeof out->path || !gn_utf8_is_text(path.data, path.len))
        return reject(why, "target", text, "unix: followed by an absolute UTF-8 path of at most 107 bytes");
    memcpy(out->path, path.data, path.len);
    memcpy(out->text, text.data, text.len);
    return GN_OK;
}

bool gn_spec_allows(const struct gn_service_spec *spec, const struct gn_id *peer)
{
    for (size_t i = 0; i < spec->allow_len; i++)
        if (gn_id_eq(&spec->allow[i], peer))
            return true;
    return false;
}

bool gn_spec_disallow(struct gn_service_spec *spec, const struct gn_id *peer)
{
    const size_t len = spec->allow_len;
    spec->allow_len = 0;
    for (size_t i = 0; i < len; i++)
        if (!gn_id_eq(&spec->allow[i], peer))
            spec->allow[spec->allow_len++] = spec->allow[i];
    return spec->allow_len < len;
}

enum gn_err gn_spec_allow(struct gn_service_spec *spec, char why[GN_SPEC_WHY_MAX], struct gn_slice text)
{
    struct gn_id id;
    if (gn_id_parse(&id, (const char *)text.data, text.len))
        return reject(why, "peer", text, "a complete id of 52 characters");
    if (gn_spec_allows(spec, &id))
        return GN_OK;
    if (spec->allow_len == GN_SPEC_ALLOW_MAX)
        return explain(why, "a service can allow at most 64 peers. Use tickets for more");
    spec->allow[spec->allow_len++] = id;
    return GN_OK;
}

enum gn_err gn_spec_check_access(char why[GN_SPEC_WHY_MAX], const struct gn_service_spec *spec)
{
    const bool restricted = spec->allow_len > 0 || spec->tickets;
    if (spec->anyone && restricted)
        return explain(why, "'anyone' lets every peer connect, so it cannot be combined with 'allow' or 'ticket'");
    return GN_OK;
}

enum gn_err gn_spec_check_admits(char why[GN_SPEC_WHY_MAX], const struct gn_service_spec *spec)
{
    if (spec->anyone || spec->allow_len > 0 || spec->tickets)
        return GN_OK;
    return explain(why, "the service admits nobody: expected 'allow' with a peer's id, 'ticket' or 'anyone'");
}

/* ---- Tickets ---- */

static void checksum(uint8_t out[crypto_generichash_BYTES], const uint8_t *data, size_t len)
{
    (void)crypto_generichash(out, crypto_generichash_BYTES, data, len, NULL, 0);
}

static size_t append(uint8_t *out, size_t at, const void *data, size_t len)
{
    memcpy(out + at, data, len);
    return at + len;
}

void gn_spec_print_ticket(char out[GN_SPEC_TICKET_MAX], const struct gn_service_remote *remote)
{
    const size_t prefix_len = sizeof GN_SPEC_TICKET_PREFIX - 1;
    uint8_t bytes[TICKET_BYTES_MAX] = {TICKET_VERSION, (uint8_t)strlen(remote->name)}, sum[crypto_generichash_BYTES];
    size_t len = append(bytes, 2, &remote->peer, sizeof remote->peer);
    len = append(bytes, len, remote->key, sizeof remote->key);
    len = append(bytes, len, remote->name, bytes[1]);
    for (size_t i = 0; i < remote->hints_len; i++) {
        bytes[len] = (uint8_t)gn_addr_to_wire(bytes + len + 1, &remote->hints[i]);
        len += 1U + bytes[len];
    }
    checksum(sum, bytes, len);
    len = append(bytes, len, sum, CHECKSUM_BYTES);
    memcpy(out, GN_SPEC_TICKET_PREFIX, prefix_len);
    gn_base32_encode(out + prefix_len, GN_SPEC_TICKET_MAX - prefix_len, bytes, len);
    sodium_memzero(bytes, sizeof bytes);
}

static bool decode_ticket(struct gn_service_remote *out, const uint8_t *bytes, size_t len)
{
    uint8_t sum[crypto_generichash_BYTES];
    size_t at = 2U + sizeof out->peer + sizeof out->key;
    if (len < at + CHECKSUM_BYTES)
        return false;
    len -= CHECKSUM_BYTES;
    checksum(sum, bytes, len);
    if (memcmp(sum, bytes + len, CHECKSUM_BYTES) != 0 || bytes[0] != TICKET_VERSION || bytes[1] > len - at ||
        !gn_link_service_is_name(gn_slice_of(bytes + at, bytes[1])))
        return false;
    memcpy(&out->peer, bytes + 2, sizeof out->peer);
    memcpy(out->key, bytes + 2 + sizeof out->peer, sizeof out->key);
    memcpy(out->name, bytes + at, bytes[1]);
    for (at += bytes[1]; at < len; at += 1U + bytes[at])
        if (out->hints_len == GN_SPEC_HINTS_MAX || bytes[at] >= len - at ||
            gn_addr_from_wire(&out->hints[out->hints_len++], bytes + at + 1, bytes[at]))
            return false;
    out->has_key = true;
    return true;
}

/* Parses an access ticket whose "ghostservice:" prefix has been removed. The error messages do not quote the ticket,
 * because it is a secret. */
static enum gn_err parse_ticket(struct gn_service_remote *out, char why[GN_SPEC_WHY_MAX], struct gn_slice text,
                                struct gn_slice service)
{
    uint8_t bytes[TICKET_BYTES_MAX];
    size_t len = 0;
    if (sizeof GN_SPEC_TICKET_PREFIX + text.len > GN_SPEC_TICKET_MAX)
        return explain(why, "invalid ticket: it is longer than the limit of 511 characters");
    const bool valid = gn_base32_decode(bytes, sizeof bytes, &len, (const char *)text.data, text.len) == GN_OK &&
                       decode_ticket(out, bytes, len);
    sodium_memzero(bytes, sizeof bytes);
    if (!valid)
        return explain(why, "invalid ticket: it is incomplete, mistyped or from a newer version. Copy it again");
    if (service.len == 0 || gn_slice_eq(service, gn_slice_str(out->name)))
        return GN_OK;
    (void)snprintf(why, GN_SPEC_WHY_MAX, "the ticket is valid only for the service '%s'", out->name);
    return GN_E_INVALID;
}

enum gn_err gn_spec_remote(struct gn_service_remote *out, char why[GN_SPEC_WHY_MAX], struct gn_slice peer,
                           struct gn_slice service)
{
    struct gn_contact contact;
    *out = (struct gn_service_remote){.has_key = false};
    if (strip_prefix(&peer, GN_SPEC_TICKET_PREFIX))
        return parse_ticket(out, why, peer, service);
    if (gn_contact_parse(&contact, (const char *)peer.data, peer.len) == GN_OK) {
        out->peer = contact.id;
        out->hints[out->hints_len++] = contact.addr;
    } else if (gn_id_parse(&out->peer, (const char *)peer.data, peer.len)) {
        return reject(why, "peer", peer, "a complete id of 52 characters, ID@HOST:PORT or a ticket");
    }
    return gn_spec_name(out->name, why, "service name", service);
}

enum gn_err gn_spec_read_ticket(char out[GN_SPEC_TICKET_MAX], char why[GN_SPEC_WHY_MAX], const char *path)
{
    char cause[GN_OS_FILE_WHY_MAX];
    uint8_t *data = NULL;
    size_t len = 0;
    const enum gn_err err =
        gn_os_file_read_pasted(gn_alloc_default(), &data, &len, cause, path, (size_t)2 * GN_SPEC_TICKET_MAX);
    if (err) {
        (void)snprintf(why, GN_SPEC_WHY_MAX, "cannot read a ticket from %.110s: %.115s", path,
                       err == GN_E_LIMIT ? "the file is larger than the limit of 1 KiB" : cause);
        return err;
    }
    const char *text = (const char *)data + strspn((const char *)data, " \t\n");
    (void)snprintf(out, GN_SPEC_TICKET_MAX, "%.*s", (int)strcspn(text, " \t\n"), text);
    sodium_memzero(data, len);
    gn_alloc_free(gn_alloc_default(), data);
    if (strncmp(out, GN_SPEC_TICKET_PREFIX, sizeof GN_SPEC_TICKET_PREFIX - 1) == 0)
        return GN_OK;
    (void)snprintf(why, GN_SPEC_WHY_MAX, "%.150s contains no ticket: expected text that starts with %s", path,
                   GN_SPEC_TICKET_PREFIX);
    return GN_E_INVALID;
}

/* ---- Settings ---- */

/* If `*peer` is NAME or NAME@HOST:PORT, replaces it with a copy in `buffer` that has the peer's id in place of NAME. */
static enum gn_err resolve_name(struct gn_slice *peer, char buffer[PEER_TEXT_MAX], char why[GN_SPEC_WHY_MAX],
                                const struct gn_spec_names *names)
{
    const uint8_t *at = memchr(peer->data, '@', peer->len);
    const struct gn_slice name = gn_slice_of(peer->data, at ? (size_t)(at - peer->data) : peer->len);
    const size_t rest = peer->len - name.len;
    struct gn_id id = {{0}};
    if (name.len > PEER_NAME_MAX || !gn_link_service_is_name(name) || rest >= PEER_TEXT_MAX - GN_ID_TEXT_LEN)
        return GN_OK;
    if (names && !names->find(names->data, &id, name)) {
        (void)snprintf(why, GN_SPEC_WHY_MAX,
                       "unknown peer '%.*s' in config.ini: expected a complete id, or a name that was assigned with "
                       "'ghostnet peers name' before the entry was added",
                       (int)name.len, (const char *)name.data);
        return GN_E_INVALID;
    }
    gn_id_print(buffer, &id);
    memcpy(buffer + GN_ID_TEXT_LEN, peer->data + name.len, rest);
    *peer = gn_slice_of(buffer, GN_ID_TEXT_LEN + rest);
    return GN_OK;
}

static enum gn_err allow_peer(struct gn_service_spec *spec, char why[GN_SPEC_WHY_MAX], struct gn_slice peer,
                              const struct gn_spec_names *names)
{
    char buffer[PEER_TEXT_MAX];
    const enum gn_err err = memchr(peer.data, '@', peer.len) ? GN_OK : resolve_name(&peer, buffer, why, names);
    return err ? err : gn_spec_allow(spec, why, peer);
}

enum gn_err gn_spec_service_line(struct gn_service_spec *out, char why[GN_SPEC_WHY_MAX], const char *line,
                                 const struct gn_spec_names *names)
{
    *out = (struct gn_service_spec){.anyone = false};
    enum gn_err err = gn_spec_name(out->name, why, "service name", next_word(&line));
    if (!err)
        err = gn_spec_target(&out->target, why, next_word(&line));
    for (struct gn_slice word; !err && (word = next_word(&line)).len > 0;) {
        if (strip_prefix(&word, "allow="))
            err = allow_peer(out, why, word, names);
        else if (gn_slice_eq(word, gn_slice_str("ticket")))
            out->tickets = true;
        else if (gn_slice_eq(word, gn_slice_str("anyone")))
            out->anyone = true;
        else
            err = reject(why, "access rule", word, "allow=PEER, ticket or anyone");
    }
    return err ? err : gn_spec_check_access(why, out);
}

static enum gn_err remote_from_file(struct gn_service_remote *out, char why[GN_SPEC_WHY_MAX], const char *path)
{
    char ticket[GN_SPEC_TICKET_MAX];
    enum gn_err err = gn_spec_read_ticket(ticket, why, path);
    if (!err)
        err = gn_spec_remote(out, why, gn_slice_str(ticket), gn_slice_str(""));
    sodium_memzero(ticket, sizeof ticket);
    return err;
}

enum gn_err gn_spec_forward_line(struct gn_forward_spec *out, char why[GN_SPEC_WHY_MAX], const char *line,
                                 bool read_file, const struct gn_spec_names *names)
{
    char buffer[PEER_TEXT_MAX];
    *out = (struct gn_forward_spec){.listen.family = GN_ADDR_NONE};
    enum gn_err err = gn_spec_listen(&out->listen, why, next_word(&line));
    if (err)
        return err;
    struct gn_slice peer = next_word(&line);
    if (strip_prefix(&peer, GN_SPEC_TICKET_PREFIX))
        return explain(why, "a setting must not contain a secret ticket, because API clients can read settings. Save "
                            "the ticket in a file, and "
                            "write file:PATH instead");
    if (strip_prefix(&peer, GN_SPEC_FILE_PREFIX)) {
        const char *path = (const char *)peer.data; /* The path is the rest of the line, and may contain spaces. */
        if (*path != '/')
            return reject(why, "ticket file", peer, "an absolute path");
        return read_file ? remote_from_file(&out->remote, why, path) : GN_OK;
    }
    err = resolve_name(&peer, buffer, why, names);
    if (!err)
        err = gn_spec_remote(&out->remote, why, peer, next_word(&line));
    const struct gn_slice rest = next_word(&line);
    return err || rest.len == 0 ? err : reject(why, "word", rest, "only PORT PEER SERVICE");
}
