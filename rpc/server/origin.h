/* rpc/server/origin.h - converts the URL of a web site to the origin that browsers send for it (RFC 6454). */
#ifndef GN_RPC_SERVER_ORIGIN_H
#define GN_RPC_SERVER_ORIGIN_H

#include "base/slice.h"

#define GN_ORIGIN_TEXT_MAX 256U

/* Writes `url` in lower case, without a default port or a final slash. Returns false unless `url` has the form
 * http://HOST[:PORT] or https://HOST[:PORT], and is shorter than GN_ORIGIN_TEXT_MAX. A path is refused, because
 * browsers do not separate the pages of one origin. */
bool gn_origin_parse(char out[GN_ORIGIN_TEXT_MAX], struct gn_slice url);

#endif
