/* rpc/json/schema.h - generates JSON Schema (2020-12) from field tables.
 *
 * Both functions return a new reference, or NULL if memory runs out. They add each schema that has a name to the object
 * `named`, and refer to that schema as #/components/schemas/NAME.
 */
#ifndef GN_RPC_JSON_SCHEMA_H
#define GN_RPC_JSON_SCHEMA_H

#include "rpc/json/table.h"

/* Describes the JSON object of a table. Fields in the path, the query or the headers are left out. */
json_t *gn_schema_of_table(json_t *named, const struct gn_json_table *table);
json_t *gn_schema_of_field(json_t *named, const struct gn_json_field *field);

#endif
