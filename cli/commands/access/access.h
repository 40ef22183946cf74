/* cli/commands/access/access.h - formats the devices and the permissions that `access` and `access remove` print. */
#ifndef GN_CLI_COMMANDS_ACCESS_ACCESS_H
#define GN_CLI_COMMANDS_ACCESS_ACCESS_H

#include "cli/commands/common/cmd.h"

#define GN_CLI_RESOURCE_MAX 512U

/* Describes a JSON object with the fields "kind", "id", "name" and "ticket", such as "folder k56kxuj3 /srv/photos".
 */
void gn_cli_describe_resource(char out[GN_CLI_RESOURCE_MAX], const json_t *resource);
/* Returns true if `text` is the device's name, one of its labels, or a prefix of its id. */
bool gn_cli_device_is_called(const json_t *device, const char *text);
/* Fills `id` from an id, a local name, or else a label or id prefix that only one device has. `members` are those of a
 * rekey, or NULL for all devices that the node knows. A removed device matches only if no other device does. Returns an
 * exit code. */
int gn_cli_find_device(struct gn_cli *cli, char id[GN_ID_TEXT_LEN + 1U], const json_t *members, const char *text);
/* Finds the devices that the repeatable `option` names in the same way, and appends their ids to the array `out`. */
int gn_cli_collect_devices(struct gn_cli *cli, json_t *out, const json_t *members, const char *option);

#endif
