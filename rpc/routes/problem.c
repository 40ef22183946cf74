/* rpc/routes/problem.c - the schema of the problem documents that rpc/json/problem.c writes. */
#include "rpc/routes/common.h"

GN_JSON_TABLE(gn_rpc_problem_json, char, "Problem", GN_FIELD_COMPUTED("type", GN_TYPE_STRING),
              GN_FIELD_COMPUTED("title", GN_TYPE_STRING, GN_OPTIONAL), GN_FIELD_COMPUTED("status", GN_TYPE_UINT),
              GN_FIELD_COMPUTED("detail", GN_TYPE_STRING, GN_OPTIONAL), GN_FIELD_COMPUTED("code", GN_TYPE_STRING));
