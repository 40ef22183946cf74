/* base/pasted.c - repairs a pasted link in place. The output is never longer than the input. */
#include "base/pasted.h"

#include <stdint.h>
#include <string.h>

#include "base/hex.h"
#include "base/id.h"
#include "base/plain.h"

#define ROUNDS_MAX 3U /* Limit on the rounds of percent-decoding that are tried on a link. */
/* A word of at least this many base32 characters is taken to be part of a link rather than ordinary text. */
#define LONG_WORD 20U

static char lower_letter(char c)
{
    return c >= 'A' && c <= 'Z' ? (char)(c - 'A' + 'a') : c;
}

static bool is_word_char(char c)
{
    return (c >= '0' && c <= '9') || (lower_letter(c) >= 'a' && lower_letter(c) <= 'z');
}

/* Returns how many leading characters of `text` match `word`, ignoring the case of `text`. `word` must be in lower
 * case. */
static size_t matching_prefix_len(const char *text, const char *word)
{
    size_t n = 0;

    while (word[n] != '\0' && lower_letter(text[n]) == word[n]) {
        n++;
    }
    return n;
}

static bool begins_with(const char *text, const char *word)
{
    return matching_prefix_len(text, word) == strlen(word);
}

/* ---- Finding the scheme ---- */

/* Returns true if `text` starts with a percent-encoded character other than a line feed, or with a character that
 * needs no encoding. */
static bool continues_encoded_line(const char *text)
{
    return *text != '\0' && (is_word_char(*text) || strchr("%-._~", *text)) && !begins_with(text, "%0a");
}

/* Removes one level of percent-encoding from `text`, in place. An encoded carriage return is dropped at the end of a
 * line. Elsewhere it stays encoded, because it can belong to a file name. */
static void decode_all(char *text)
{
    char *to = text;

    for (const char *at = text; *at != '\0'; at++) {
        uint8_t byte = 0;
        size_t len = 0;
        if (*at == '%' && at[1] != '\0' && at[2] != '\0' && gn_hex_decode(&byte, 1, &len, at + 1, 2) == GN_OK &&
            byte != 0 && !(byte == '\r' && continues_encoded_line(at + 3))) {
            if (byte != '\r') {
                *to++ = (char)byte;
            }
            at += 2;
        } else {
            *to++ = *at;
        }
    }
    *to = '\0';
}

/* Returns the text that follows the scheme and any slashes, or NULL if `text` does not start with the scheme. */
static char *skip_scheme(char *text, const char *scheme)
{
    const size_t colon = strlen(scheme) - 1U;

    for (unsigned round = 0; round < ROUNDS_MAX; round++) {
        const size_t same = matching_prefix_len(text, scheme);
        if (same > colon) {
            return text + same + strspn(text + same, "/");
        }
        if (same < colon || text[colon] != '%') {
            return NULL;
        }
        decode_all(text);
    }
    return NULL;
}

/* ---- Reading the rest of the link ---- */

struct body {
    const char *at;
    char *out;
    size_t len;
    size_t value; /* Offset in `out` of the last parameter, or 0 if there is none yet. */
    bool quoted;  /* True for quoted-printable mail, which writes "=3D" for '=' and ends wrapped lines with '='. */
    bool joined;  /* True if whitespace inside the link has been removed, which shows that the text was wrapped. */
};

/* Skips the rest of an HTML entity for '&', such as "amp;". Also skips a repeated "amp;", which comes from double
 * escaping. */
static const char *skip_entity(const char *at)
{
    static const char *const entities[] = {"amp;", "#38;", "#038;", "#x26;"};

    for (size_t i = 0; i < sizeof entities / sizeof *entities;) {
        const size_t len = strlen(entities[i]);
        const bool found = begins_with(at, entities[i]);
        at += found ? len : 0;
        i = found ? 0 : i + 1U;
    }
    return at;
}

static bool is_in(const struct body *b, const char *parameter)
{
    return b->value > 0 && b->len >= b->value + strlen(parameter) && begins_with(b->out + b->value, parameter);
}

static bool is_in_name(const struct body *b)
{
    return is_in(b, "name=");
}

/* Returns the part of the last parameter's value that has been read. The slice's pointer is NULL if the parameter's
 * '=' has not been read yet. */
static struct gn_slice last_value(const struct body *b)
{
    const char *equals = b->value > 0 ? memchr(b->out + b->value, '=', b->len - b->value) : NULL;

    return equals ? gn_slice_of(equals + 1, (size_t)(b->out + b->len - equals) - 1U) : gn_slice_of(NULL, 0);
}

/* Returns true if a peer's address has been read up to at least one digit of its port. */
static bool has_port(struct gn_slice peer)
{
    size_t colon = peer.len;

    while (colon > 0 && peer.data[colon - 1U] >= '0' && peer.data[colon - 1U] <= '9') {
        colon--;
    }
    if (colon < 2U || colon == peer.len) {
        return false;
    }
    if (peer.data[colon - 1U] != ':') { /* Some programs write the colon as "%3A". */
        return colon >= 4U && begins_with((const char *)peer.data + colon - 3U, "%3a") &&
               (!memchr(peer.data, 'B', colon) || peer.data[colon - 4U] == 'D');
    }
    return !memchr(peer.data, '[', colon) || peer.data[colon - 2U] == ']';
}

/* Decides whether the word after some white space continues a wrapped link, or belongs to the text around it. The
 * word continues the link if the last parameter is incomplete, or if it has the form that the parameter requires. */
static bool continues_link(const struct body *b, const char *next)
{
    const size_t word = strcspn(next, " \t\n");
    const struct gn_slice value = last_value(b);
    const size_t digits = strspn(next, "0123456789"), base32 = strspn(next, "abcdefghijklmnopqrstuvwxyz234567");

    if (word == 0) {
        return false;
    }
    if (b->value == 0) {
        return b->len < GN_ID_TEXT_LEN || strchr("?&", *next);
    }
    if (*next == '&' || *next == ',') {
        return true;
    }
    if (is_in(b, "peer=") || is_in(b, "size=")) {
        return (is_in(b, "peer=") && !has_port(value)) || (digits > 0 && !is_word_char(next[digits]));
    }
    if (is_in(b, "read=") || is_in(b, "large=") || is_in(b, "owner=") ||
        (is_in(b, "seal=") && (value.len > 0 || b->joined))) {
        return value.len < GN_ID_TEXT_LEN && base32 > 0;
    }
    if (is_in(b, "write=") && base32 > 0 && !is_word_char(next[base32]) && (b->joined || base32 >= LONG_WORD)) {
        return true;
    }
    return digits == word || strcspn(next, "=&@:?%") < word ||
           (b->joined && (!value.data || is_in(b, "kind=")) && value.len < strlen("folder") && base32 > 0);
}

/* Returns true if the text starts with the rest of a parameter's name, followed by '=' and a value. */
static bool continues_key(const char *text)
{
    const size_t len = strcspn(text, "=&, \n");

    return text[len] == '=' && text[len + 1U] != '\n';
}

/* Returns true if the '=' just read, at the end of a line, is a soft line break (RFC 2045 section 6.7). */
static bool is_soft_break(const struct body *b)
{
    return *b->at == '\n' && (b->quoted || b->value == 0 || last_value(b).data || continues_key(b->at + 1));
}

/* Handles whitespace in the input. Returns false if the whitespace ends the link. */
static bool read_whitespace(struct body *b)
{
    const bool broken = memchr(b->at, '\n', strspn(b->at, " \t\n")) != NULL;
    const char *next = b->at + strspn(b->at, " \t\n");

    if (broken) {
        next += strspn(next, "> \t"); /* Skip the quote markers of a mail reply. */
    }
    if (is_in_name(b) && *next != '\0') {
        if (!broken) {
            b->out[b->len++] = ' ';
        }
    } else if (!continues_link(b, next)) {
        return false;
    }
    b->joined = true;
    b->at = next;
    return true;
}

static bool is_quoted(const char *text)
{
    size_t quoted = 0;

    for (const char *c = strchr(text, '='); c; c = strchr(c + 1, '=')) {
        quoted += strncmp(c, "=3D", 3) == 0;
        if (c[1] != '\n' && strncmp(c, "=3D", 3) != 0) {
            return false;
        }
    }
    /* Quoted-printable encoding is assumed only if "=3D" occurs more than once. A single "=3D" could be a file name
     * that starts with "3D". */
    return quoted > 1;
}

static bool read_link_char(struct body *b)
{
    const char c = *b->at;

    if (c == ' ' || c == '\t' || c == '\n') {
        return read_whitespace(b);
    }
    if (strchr("<>\"`{}|^", c) || ((strchr("'()", c) || (uint8_t)c >= 0x80U) && !is_in_name(b))) {
        return false;
    }
    b->at++;
    if (c == '\\') { /* Drop a backslash that was added as a shell escape. */
        return true;
    }
    if (c == '=' && is_soft_break(b)) {
        b->at++;
        b->at += strspn(b->at, "> \t");
        return true;
    }
    b->at += b->quoted && c == '=' ? 2 : 0;
    b->out[b->len++] = c;
    if (c == '&') {
        b->at = skip_entity(b->at);
    }
    if (c == '&' || c == '?' || c == ',') {
        b->value = b->len;
    }
    return true;
}

/* Removes trailing punctuation, such as a full stop. The values of `name` and `private` may end with some of these
 * characters, which are then kept. */
static void trim_punctuation(struct body *b)
{
    while (b->len > 0 && !is_word_char(b->out[b->len - 1U]) && b->out[b->len - 1U] != '=') {
        const char last = b->out[b->len - 1U];
        if ((is_in_name(b) || is_in(b, "private=")) && ((uint8_t)last >= 0x80U || strchr("-._~:@[]%", last))) {
            break;
        }
        b->len--;
    }
}

/* Skips quotes, brackets, whitespace and other non-alphanumeric characters. */
static char *next_word(char *text)
{
    while (*text != '\0' && !is_word_char(*text)) {
        text++;
    }
    return text;
}

enum gn_err gn_pasted_link(char *out, size_t *len, size_t cap, const char *scheme, struct gn_slice text)
{
    static const char letters[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789";

    *len = 0;
    if (text.len >= cap) {
        out[0] = '\0';
        return GN_E_LIMIT;
    }
    if (text.len > 0) {
        memcpy(out, text.data, text.len);
    }
    out[gn_plain_simplify((uint8_t *)out, text.len)] = '\0';
    char *begin = next_word(out), *after_scheme = NULL;
    for (char *word = begin; *word != '\0' && !after_scheme; word = next_word(word + strspn(word, letters))) {
        after_scheme = skip_scheme(word, scheme); /* The link may be preceded by other words. */
    }
    struct body b = {.at = after_scheme ? after_scheme : begin, .out = out, .quoted = is_quoted(begin)};
    while (*b.at != '\0' && read_link_char(&b)) {
    }
    trim_punctuation(&b);
    out[b.len] = '\0';
    *len = b.len;
    return after_scheme ? GN_OK : GN_E_NOT_FOUND;
}
