/* transport/http/server/uv_http_files.h - serves static files from a folder, with media types, ranges, conditional
 * requests and compression.
 *
 * If NAME.br, NAME.zst or NAME.gz exists and the client accepts that coding, it is sent instead of NAME. A request
 * for a folder gets its index.html, after a redirect if the trailing slash is missing. Names that start with a dot
 * get 404. A request path cannot escape the folder, but a symbolic link in the folder can.
 *
 * Files are read synchronously on the event loop's thread. This suits files in the page cache, but a slow disk
 * blocks the loop.
 */
#ifndef GN_TRANSPORT_HTTP_SERVER_UV_HTTP_FILES_H
#define GN_TRANSPORT_HTTP_SERVER_UV_HTTP_FILES_H

#include <stdbool.h>
#include <stddef.h>

#include "base/alloc.h"
#include "base/slice.h"
#include "transport/http/exchange.h"

struct gn_uv_http_files {
    const struct gn_alloc *alloc; /* Borrowed. It must outlive every response. */
    const char *folder;           /* Path of the folder to serve. The string is borrowed. */
    bool pack;                    /* Compress text files on the fly if they have no precompressed version. */
};

/* Responds to `x` with the file at `path`, which is percent-encoded and starts with a slash. Replaces x->handler.
 * The status is 200, 206, 301, 304, 404, 405, 412 or 416. Uses sendfile on HTTP/1.1 connections without TLS. */
void gn_uv_http_files_answer(const struct gn_uv_http_files *files, struct gn_exchange *x, struct gn_slice path);

#endif
