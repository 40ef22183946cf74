/* rpc/routes/rekey.c - the routes that rekey a space or a folder, and report which members have followed. */
#include "rpc/api/rekey.h"

#include "rpc/routes/common.h"

#define REKEY_JSON_MAX (UINT64_C(2) * GN_API_REKEY_MEMBERS_MAX * 64U)

#define REQUEST_FIELDS \
    GN_FIELD_VALUES("without", without, without_len, GN_OPTIONAL, .max = GN_API_REKEY_MEMBERS_MAX), \
        GN_FIELD_VALUES("with", keep, keep_len, GN_OPTIONAL, .max = GN_API_REKEY_MEMBERS_MAX), \
        GN_FIELD(exact, GN_OPTIONAL), GN_FIELD(skip_removed, GN_OPTIONAL), GN_FIELD(dry_run, GN_OPTIONAL), \
        GN_FIELD(force, GN_OPTIONAL), GN_FIELD(joined_before, GN_OPTIONAL)

static GN_JSON_TABLE(space_rekey_json, struct gn_api_rekey, NULL, GN_FIELD(space, GN_AS_PATH), REQUEST_FIELDS);
static GN_JSON_TABLE(folder_rekey_json, struct gn_api_rekey, NULL, GN_FIELD_AS("folder", space, GN_AS_PATH),
                     REQUEST_FIELDS);
static GN_JSON_TABLE(space_id_json, struct gn_id, NULL, GN_FIELD_SELF("space", GN_AS_PATH));
static GN_JSON_TABLE(folder_id_json, struct gn_id, NULL, GN_FIELD_SELF("folder", GN_AS_PATH));

static json_t *write_rekey_name(const void *object)
{
    const struct gn_api_rekey_member *member = object;
    return gn_json_text(member->name[0] ? member->name : NULL);
}

static json_t *write_admission_id(const void *object)
{
    const struct gn_api_admission *admission = object;
    return gn_json_text(admission->id[0] ? admission->id : NULL);
}

static json_t *write_admission_label(const void *object)
{
    const struct gn_api_admission *admission = object;
    return gn_json_text(admission->label[0] ? admission->label : NULL);
}

GN_JSON_TABLE(gn_rpc_admission_json, struct gn_api_admission, "Admission", GN_FIELD(kind, .choices = GN_API_ADMISSIONS),
              GN_FIELD_COMPUTED("id", GN_TYPE_STRING, GN_NULLABLE, .write = write_admission_id),
              GN_FIELD_COMPUTED("label", GN_TYPE_STRING, GN_NULLABLE, .write = write_admission_label));

/* The API of 0.8.0 has this member, which is always false. */
static json_t *write_accepts_removed(const void *object)
{
    (void)object;
    return json_false();
}

GN_JSON_TABLE(gn_rpc_rekey_member_json, struct gn_api_rekey_member, NULL, GN_FIELD(id),
              GN_FIELD_COMPUTED("name", GN_TYPE_STRING, GN_NULLABLE, .write = write_rekey_name),
              GN_RPC_TEXT_FIELD("host", host), GN_FIELD_AS("left_out", is_left_out),
              GN_FIELD(state, .choices = GN_API_REKEY_STATES), GN_FIELD(role, .choices = GN_API_REKEY_ROLES),
              GN_FIELD(first_seen, GN_NULL_IF_ZERO), GN_FIELD(last_seen, GN_NULL_IF_ZERO), GN_FIELD(needs_upgrade),
              GN_FIELD_COMPUTED("accepts_removed", GN_TYPE_BOOL, .write = write_accepts_removed),
              GN_FIELD(shares_ticket), GN_FIELD_AS("forgotten", is_forgotten), GN_FIELD_AS("unchecked", is_unchecked),
              GN_FIELD_OBJECT("admission", admission, gn_rpc_admission_json));

static GN_JSON_TABLE(ticket_json, struct gn_api_writer, NULL, GN_FIELD(id), GN_FIELD(name));

static GN_JSON_TABLE(report_json, struct gn_api_rekey_report, "Rekey", GN_FIELD_AS("id", space), GN_FIELD(epoch),
                     GN_FIELD(rekeyed_at, GN_NULL_IF_ZERO), GN_FIELD_AS("removed", is_removed),
                     GN_FIELD_AS("merged", is_merged), GN_FIELD(refusal, GN_NULLABLE),
                     GN_FIELD_LIST("members", members, members_len, gn_rpc_rekey_member_json),
                     GN_FIELD_LIST("unused_tickets", tickets, tickets_len, ticket_json));

const struct gn_rpc_route gn_rpc_rekey_routes[] = {
    {GN_HTTP_POST, "/v1/spaces/{space}/rekey", "rekeySpace",
     "Lock devices out of all later changes of a space, or plan that",
     GN_RPC_PLAIN(rekey, space_rekey_json, report_json), .json_max = REKEY_JSON_MAX},
    {GN_HTTP_GET, "/v1/spaces/{space}/rekey", "getSpaceRekey",
     "List the members of a space, and whether each has the current key",
     GN_RPC_PLAIN(rekey_state, space_id_json, report_json)},
    {GN_HTTP_POST, "/v1/folders/{folder}/rekey", "rekeyFolder",
     "Lock devices out of all later changes of a folder, or plan that",
     GN_RPC_PLAIN(rekey, folder_rekey_json, report_json), .json_max = REKEY_JSON_MAX},
    {GN_HTTP_GET, "/v1/folders/{folder}/rekey", "getFolderRekey",
     "List the members of a folder, and whether each has the current key",
     GN_RPC_PLAIN(rekey_state, folder_id_json, report_json)},
    {.pattern = NULL},
};
