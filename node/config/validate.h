/* node/config/validate.h - checks the files that settings refer to, and conflicts between settings.
 *
 * These checks run before a node starts, and in `ghostnet config check`.
 */
#ifndef GN_NODE_CONFIG_VALIDATE_H
#define GN_NODE_CONFIG_VALIDATE_H

#include <stddef.h>
#include <stdint.h>

#include "node/config/config.h"
#include "node/node.h"

/* Checks that a node could start with the setting `key`. On failure, returns GN_E_INVALID, GN_E_LIMIT, GN_E_IN_USE
 * or a file error, and explains the problem in `why`. */
GN_MUST_CHECK enum gn_err gn_settings_check(char why[GN_WHY_MAX], const struct gn_config *c, enum gn_config_key key);

/* Runs gn_settings_check on every setting that the node will use. A certificate that no listener uses is not
 * checked. */
GN_MUST_CHECK enum gn_err gn_settings_check_start(char why[GN_WHY_MAX], const struct gn_config *c);

/* Reads a network key into *out, which the caller wipes and frees. Only trailing line endings are removed, because
 * changing any other byte would select a different network. Returns GN_E_INVALID if the key is too short or looks
 * damaged by an editor. Errors from reading the file are passed on. */
GN_MUST_CHECK enum gn_err gn_settings_read_secret(uint8_t **out, size_t *len, char why[GN_WHY_MAX], const char *path);

/* Returns true if the setting names a credential of a systemd unit, and this process runs outside of the unit and
 * cannot read the file. gn_settings_check skips such a setting. */
bool gn_settings_is_unit_credential(const struct gn_config *c, enum gn_config_key key);

#endif
