/* cli/commands/kv_file.h - reads and writes the files of `kv import` and `kv export`.
 *
 * Each line is either KEY=VALUE or a JSON object. docs/guides/spaces.md, "Import and export", describes both forms.
 */
#ifndef GN_CLI_COMMANDS_KV_FILE_H
#define GN_CLI_COMMANDS_KV_FILE_H

#include <jansson.h>
#include <stdbool.h>
#include <stdio.h>

#include "base/err.h"
#include "base/slice.h"
#include "base/time.h"

struct gn_kv_file_item {
    struct gn_slice key, value; /* The key is non-empty UTF-8 text without NUL. */
    uint64_t ttl_s;             /* The value of the JSON field "ttl", or 0 if it is absent. */
    gn_wall_s expires;          /* The value of the JSON field "expires", or 0 if it is absent. */
    unsigned line;              /* Number of the input line on which the item starts. */
    /* True if the value includes a '#' that the file's author may have meant as the start of a comment. */
    bool keeps_hash;
};

/* The state of the parser for an import file. To start, point `at` and `end` at text with LF line endings, and zero
 * the other fields. */
struct gn_kv_file {
    uint8_t *at, *end;
    unsigned lines; /* Number of input lines that have been consumed. */
    char problem[200];
};

/* Parses the next key and value. They are decoded in place, so `out` points into the input text. Returns
 * GN_E_NOT_FOUND at the end of the text. If a line is invalid, returns GN_E_MALFORMED and sets f->problem and
 * out->line. */
GN_MUST_CHECK enum gn_err gn_kv_file_next(struct gn_kv_file *f, struct gn_kv_file_item *out);

/* Returns true if `bytes` is UTF-8 text whose only control characters are tabs and line endings. */
bool gn_kv_file_is_text(struct gn_slice bytes);
/* Returns a new JSON object with "key" and either "value" or "value_base64", or NULL if there is no memory. */
json_t *gn_kv_file_json(struct gn_slice key, struct gn_slice value);
/* Prints a KEY=VALUE line, with quotes where they are needed. Both slices must satisfy gn_kv_file_is_text. */
void gn_kv_file_print_pair(FILE *out, struct gn_slice key, struct gn_slice value);

#endif
