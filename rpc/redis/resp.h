/* rpc/redis/resp.h - parses the requests of the Redis protocol, and encodes replies in RESP2 or RESP3. */
#ifndef GN_RPC_REDIS_RESP_H
#define GN_RPC_REDIS_RESP_H

#include "base/buffer.h"
#include "base/err.h"

#define GN_RESP_ARGS_MAX 65537U /* The number of words in a command, including its name. */
#define GN_RESP_REPLY_MAX ((size_t)16 << 20)
/* The arguments for "%.*s" that quote the start of a client's text. */
#define GN_RESP_QUOTE(text) (int)((text).len < 64U ? (text).len : 64U), (const char *)(text).data

struct gn_resp_request {
    size_t size;     /* The number of input bytes that the request occupies. After GN_E_AGAIN, a lower bound. */
    size_t len;      /* The number of words, including the command's name. A blank line has none. */
    const char *why; /* Explains GN_E_MALFORMED. */
    struct gn_slice args[GN_RESP_ARGS_MAX];
};

/* Parses the first request in `input`, which is an array of strings or a line of words. The result borrows `input`.
 * Returns GN_E_AGAIN if the request is incomplete, GN_E_LIMIT if it is longer than `size_max` or has too many words,
 * GN_E_REFUSED if it looks like HTTP, or GN_E_MALFORMED. */
GN_MUST_CHECK enum gn_err gn_resp_parse(struct gn_resp_request *out, struct gn_slice input, size_t size_max);
/* Parses a decimal integer without a plus sign or leading zeros. */
bool gn_resp_parse_integer(int64_t *out, struct gn_slice text);
/* Compares `arg` with the lower-case `word`, and ignores the case of `arg`. */
bool gn_resp_is(struct gn_slice arg, const char *word);

/* A reply that exceeds GN_RESP_REPLY_MAX or the memory sets `overflow`, and leaves incomplete bytes in the buffer. */
struct gn_resp_writer {
    struct gn_buffer bytes;
    bool is_resp3;
    bool overflow;
};

void gn_resp_raw(struct gn_resp_writer *w, struct gn_slice encoded);
void gn_resp_status(struct gn_resp_writer *w, const char *text);
/* The message starts with a code such as NOPERM. PHP's client returns the code ERR as `false` and raises no exception,
 * so use ERR only where Redis does, or where clients probe for a feature. Bytes that are not printable ASCII are
 * replaced. */
__attribute__((format(printf, 2, 3))) void gn_resp_error(struct gn_resp_writer *w, const char *format, ...);
void gn_resp_integer(struct gn_resp_writer *w, int64_t value);
void gn_resp_string(struct gn_resp_writer *w, struct gn_slice value);
/* Writes only the header of a string. Its bytes and CRLF must follow. */
void gn_resp_string_header(struct gn_resp_writer *w, size_t len);
void gn_resp_text(struct gn_resp_writer *w, const char *text);
void gn_resp_null(struct gn_resp_writer *w);
void gn_resp_null_array(struct gn_resp_writer *w);
/* These functions write the header of an aggregate. In RESP2, maps, sets and pushes are arrays. */
void gn_resp_array(struct gn_resp_writer *w, size_t len);
void gn_resp_map(struct gn_resp_writer *w, size_t pairs);
void gn_resp_set(struct gn_resp_writer *w, size_t len);
void gn_resp_push(struct gn_resp_writer *w, size_t len);

#endif
