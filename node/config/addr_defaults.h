/* node/config/addr_defaults.h - addresses as people type them: "8080", "localhost:8080", "192.0.2.7". What they leave
 * out is added.
 *
 * Life: caller's memory. Threads: any. Purity: pure.
 */
#ifndef GN_NODE_CONFIG_ADDR_DEFAULTS_H
#define GN_NODE_CONFIG_ADDR_DEFAULTS_H

#include <stdbool.h>
#include <stddef.h>

#include "base/addr.h"
#include "base/err.h"

#define GN_TYPED_PORT "4747" /* of a node, unless it says otherwise */

/* "8080" or ":8080". */
GN_MUST_CHECK bool gn_typed_is_port(const char *typed);

/* An address to listen on, as gn_addr_parse takes it. Host or port that it lacks come from `standard`, which may be "";
 * GN_E_INVALID: it is none even so. */
GN_MUST_CHECK enum gn_err gn_typed_listener(char out[GN_ADDR_TEXT_MAX], const char *typed, const char *fallback);

/* [ID@]HOST[:PORT] with the port. Without an ID a name needs its port: else any word would be an address. GN_E_LIMIT:
 * it is longer than `size`. */
GN_MUST_CHECK enum gn_err gn_typed_peer(char *out, size_t size, const char *typed);

#endif
