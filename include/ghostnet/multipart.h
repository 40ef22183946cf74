/* include/ghostnet/multipart.h - a streaming parser for multipart/form-data, the format of file uploads (RFC 7578).
 *
 * Create a parser for each request, pass each piece of the body to gn_multipart_feed, and call gn_multipart_finish at
 * the end of the body. The parser does no I/O and stores no content, so it needs about 20 KiB for an upload of any
 * size. Any thread may use a parser, but only one thread at a time.
 */
#ifndef GN_GHOSTNET_MULTIPART_H
#define GN_GHOSTNET_MULTIPART_H

#include <stdint.h>

#include <ghostnet/errors.h>
#include <ghostnet/http.h>
#include <ghostnet/types.h>

#ifdef __cplusplus
extern "C" {
#endif

#define GN_MULTIPART_HEAD_MAX 8192U /* Maximum size of the header section of one part, in bytes. */
#define GN_MULTIPART_FIELDS_MAX 16U /* Maximum number of header fields of one part. */

struct gn_multipart;

/* One form field or file. The struct and its strings are valid until `on_part_end` returns or the parser is freed. The
 * client chooses all values. Percent signs in them are not decoded. Later versions may add fields at the end. */
struct gn_multipart_part {
    const char *name; /* Name of the form field. */
    /* The file's name, or NULL if the part is not a file. Everything up to the last slash or backslash is removed, and
     * "." and ".." become "". Browsers also send "" if the user has selected no file. */
    const char *filename;
    const char *content_type;       /* The part's Content-Type, or "text/plain" if the part has none. */
    struct gn_http_headers headers; /* All header fields of the part. */
};

/* The limits and callbacks of a parser. Each callback may be NULL. A callback runs inside gn_multipart_feed and must
 * not call the parser's functions. It returns GN_OK to continue, or any error to stop the parser. */
struct gn_multipart_config {
    const struct gn_alloc *alloc; /* Must outlive the parser. NULL selects the C library's allocator. */
    uint32_t parts_max;           /* Maximum number of parts. 0 selects 1,000. */
    uint64_t field_max;           /* Maximum size of a part that is not a file, in bytes. 0 selects 1 MiB. */
    uint64_t file_max;            /* Maximum size of one file, in bytes. 0 selects `body_max`. */
    uint64_t body_max;            /* Maximum size of the complete body, in bytes. 0 selects 1 GiB. */
    /* Reports the start of a part. */
    enum gn_err (*on_part)(void *data, const struct gn_multipart_part *part);
    /* Receives the next piece of the part's content. The piece is never empty, and is valid only during the call. */
    enum gn_err (*on_data)(void *data, const struct gn_multipart_part *part, struct gn_slice piece);
    /* Reports that the part is complete. It is not called for a part that was truncated or has failed. */
    enum gn_err (*on_part_end)(void *data, const struct gn_multipart_part *part);
    void *data; /* First argument of the callbacks. */
};

/* Creates a parser for the body of a request with the header fields `headers`, and copies `config`. Release `*out` with
 * gn_multipart_free. Returns GN_E_UNSUPPORTED unless there is one Content-Type and it is multipart/form-data (status
 * 415), GN_E_MALFORMED unless it has a boundary of 1 to 70 characters (status 400), or GN_E_NO_MEMORY. On failure,
 * `*out` is NULL. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_multipart_new(struct gn_multipart **out,
                                                     const struct gn_multipart_config *config,
                                                     struct gn_http_headers headers);
/* Parses the next piece of the body, which can have any size, and runs the callbacks. Returns GN_E_LIMIT if a limit is
 * exceeded (status 413), GN_E_MALFORMED if the body is invalid (status 400), or the error of a callback. After an
 * error, no callback runs, and every call returns the same error. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_multipart_feed(struct gn_multipart *m, struct gn_slice piece);
/* Reports the end of the body to the parser. Returns GN_OK only if the form is complete. Returns GN_E_MALFORMED if the
 * closing boundary is missing, or the earlier error of gn_multipart_feed. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_multipart_finish(struct gn_multipart *m);
/* Returns a message that names the cause of the parser's error, or "" if there was no error. The message contains no
 * text from the client, and is valid until gn_multipart_free. */
GN_EXPORT const char *gn_multipart_error(const struct gn_multipart *m);
/* Releases the parser, which may be NULL. No callback runs. */
GN_EXPORT void gn_multipart_free(struct gn_multipart *m);

#ifdef __cplusplus
}
#endif

#endif
