/* rpc/json/kv_file.h - reads and writes the files of `kv import` and `kv export`.
 *
 * A file has KEY=VALUE lines, a table or JSON. docs/reference/spaces.md, "Import files", describes the forms.
 */
#ifndef GN_RPC_JSON_KV_FILE_H
#define GN_RPC_JSON_KV_FILE_H

#include <jansson.h>
#include <stdio.h>

#include "base/err.h"
#include "base/slice.h"
#include "base/time.h"

struct gn_kv_file_item {
    struct gn_slice key,
        value;         /* The key is UTF-8 text without NUL. It is empty only if the line is skipped with a warning. */
    uint64_t ttl_s;    /* The value of the JSON field "ttl", or 0 if it is absent. */
    gn_wall_s expires; /* The value of the JSON field "expires", or 0 if it is absent. */
    uint64_t version;  /* The value of the JSON field "version", or 0 if it is absent. */
    bool is_saved;     /* The line comes from a backup or a file of unsent writes, so the key may have changed since. */
    unsigned line;     /* Number of the input line on which the item starts. */
    unsigned entry;    /* Position of the item in a JSON array, starting at 1, or 0 outside an array. */
    bool is_sealed;    /* The key and the value are encrypted. */
    bool is_leased;    /* The key has a lease of etcd or a session of Consul, whose end the file does not state. */
    const char *warning; /* A static text that says how the author may have meant the item differently, or NULL. */
};

enum gn_kv_file_mode {
    GN_KV_FILE_STRICT,  /* For `kv import`. A line that appears to be in another format is an error. */
    GN_KV_FILE_LENIENT, /* For `kv put --from`. Such a line, and any line that is not read literally, has a warning. */
    GN_KV_FILE_LITERAL, /* Each line is split at its first '=' or tab, and both parts are kept byte for byte. */
};

/* The encoding of the JSON field "value", apart from etcd's. Consul's files have base64, but may lack "flags". */
enum gn_kv_file_values {
    GN_KV_VALUES_BY_FORM, /* The value is base64 if its entry has "flags". See gn_kv_file_ambiguity. */
    GN_KV_VALUES_BASE64,
    GN_KV_VALUES_PLAIN,
};

/* The evidence on the encoding of the values that have one form. */
struct gn_kv_file_evidence {
    bool has_encoded, has_plain;
};

/* The state of the parser for an import file. To start, point `at` and `end` at text with LF line endings, set `mode`
 * and `values`, and zero the other fields. */
struct gn_kv_file {
    uint8_t *at, *end;
    const uint8_t *first_row; /* The first line without a comment sign, or NULL before the form has been decided. */
    enum gn_kv_file_mode mode;
    enum gn_kv_file_values values;
    struct gn_kv_file_evidence with_flags, without_flags;
    bool accepts_sealed; /* The caller can decrypt the lines that a storage-only member has saved. */
    bool has_saved;      /* gn_kv_file_batch has warned of a saved line. */
    unsigned lines;      /* Number of input lines that have been consumed. */
    uint8_t separator;   /* The separator of the previous pair, or 0 before the first pair. */
    uint8_t delimiter;   /* The tab, ',' or ';' between the cells of a table, or 0 if the file is not a table. */
    enum { GN_KV_FILE_NO_DOCUMENT, GN_KV_FILE_ARRAY, GN_KV_FILE_ETCD } document; /* The open JSON document. */
    unsigned entries;                                                            /* Entries read from that document. */
    char problem[200];
};

/* Parses the next key and value. They are decoded in place, so `out` points into the input text. Returns
 * GN_E_NOT_FOUND at the end of the text. If a line is invalid, returns GN_E_MALFORMED and sets f->problem and
 * out->line. */
GN_MUST_CHECK enum gn_err gn_kv_file_next(struct gn_kv_file *f, struct gn_kv_file_item *out);

/* Call this at the end of the text. Returns a static message if the values contradict the encoding that their form
 * implies, in which case no item must be stored. Otherwise returns NULL. */
const char *gn_kv_file_ambiguity(const struct gn_kv_file *f);

/* Returns true if `bytes` is UTF-8 text whose only control characters are tabs and line endings. */
bool gn_kv_file_is_text(struct gn_slice bytes);
/* Returns a new JSON object with "key" and either "value" or "value_base64", or NULL if there is no memory. */
json_t *gn_kv_file_json(struct gn_slice key, struct gn_slice value);
/* Converts an import file with LF line endings to a new JSON object, which has the "operations" of one batch and the
 * "warnings". After an error, returns NULL and writes a message to `why`, which has GN_API_DETAIL_MAX bytes. */
json_t *gn_kv_file_batch(char *why, struct gn_slice text, gn_wall_s now);
/* Prints a KEY=VALUE line, with quotes where they are needed. Both slices must satisfy gn_kv_file_is_text. */
void gn_kv_file_print_pair(FILE *out, struct gn_slice key, struct gn_slice value);

#endif
