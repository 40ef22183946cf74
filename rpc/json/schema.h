/* rpc/json/schema.h - a short notation for the shape of JSON values, and JSON Schema (2020-12) made from it.
 *
 * Life: gives a document. Threads: any. Purity: pure (jansson).
 *
 *   str, int, num, bool, any       a string, a whole number, a number, true or false, anything
 *   id, addr                       52 characters of base32; "1.2.3.4:5"
 *   (a|b|c)                        one of these strings
 *   Name                           a type that has a name of its own
 *   {id:id rtt_ms:num? note?:str}  an object: a type with ? may be null, a name with ? may be missing
 *   [Peer]                         a list
 */
#ifndef GN_RPC_JSON_SCHEMA_H
#define GN_RPC_JSON_SCHEMA_H

#include <jansson.h>
#include <stdbool.h>

/* Gives the schema of a type; names become references to #/components/schemas. NULL: out of memory. The notation is
 * ours: a mistake in it is a failed check. */
json_t *gn_schema_of(const char *type);
/* Reads the next member of "name:type name?:type" and gives its type (NULL: out of memory). False at the end. */
#define GN_SCHEMA_NAME_MAX 32U
bool gn_schema_member(json_t **type, char name[GN_SCHEMA_NAME_MAX], bool *required, const char **members);

#endif
