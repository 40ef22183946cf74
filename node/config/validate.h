/* node/config/validate.h - what is wrong with settings that are right by themselves: files that they name, and what
 * does not fit together. Told before a node starts, and by `config check`.
 *
 * Life: plain calls. Threads: any. Purity: reads files.
 */
#ifndef GN_NODE_CONFIG_VALIDATE_H
#define GN_NODE_CONFIG_VALIDATE_H

#include <stddef.h>
#include <stdint.h>

#include "node/config/config.h"
#include "node/node.h"

/* Could a node start with this setting? `why` says what is wrong and what to do. INVALID, and errors of files. */
GN_MUST_CHECK enum gn_err gn_settings_check(char why[GN_WHY_MAX], const struct gn_config *c, enum gn_config_key key);

/* The same of all that a node would use: a certificate that is named for nothing may be gone. */
GN_MUST_CHECK enum gn_err gn_settings_check_start(char why[GN_WHY_MAX], const struct gn_config *c);

/* Gives the secret in a key file, which is its bytes without line ends behind them; the caller wipes and frees it. No
 * other byte is ever left out: another network would come of it. INVALID: it is too short, or another program has
 * changed how it is saved. Errors of files. */
GN_MUST_CHECK enum gn_err gn_settings_read_secret(uint8_t **out, size_t *len, char why[GN_WHY_MAX], const char *path);

#endif
