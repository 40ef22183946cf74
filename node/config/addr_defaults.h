/* node/config/addr_defaults.h - completes addresses that users abbreviate, such as "8080" or "192.0.2.7". */
#ifndef GN_NODE_CONFIG_ADDR_DEFAULTS_H
#define GN_NODE_CONFIG_ADDR_DEFAULTS_H

#include <stddef.h>

#include "base/addr.h"
#include "base/err.h"

#define GN_TYPED_PORT "4747" /* The default UDP port of a node. */

/* Returns true if `typed` is only a port, such as "8080" or ":8080". */
GN_MUST_CHECK bool gn_typed_is_port(const char *typed);

/* Converts a listen address to the form that gn_addr_parse accepts. A missing host or port is taken from `fallback`,
 * which may be "". Returns GN_E_INVALID if the result is not a valid address. */
GN_MUST_CHECK enum gn_err gn_typed_listener(char out[GN_ADDR_TEXT_MAX], const char *typed, const char *fallback);

/* Copies [ID@]HOST[:PORT] to `out`, and adds the default port if it is missing. A host name without an id gets no
 * default port, because any word would then count as an address. Returns GN_E_LIMIT if the result does not fit. */
GN_MUST_CHECK enum gn_err gn_typed_peer(char *out, size_t size, const char *typed);

#endif
