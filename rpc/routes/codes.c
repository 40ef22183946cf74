/* rpc/routes/codes.c - routes that send, receive and pair with a short code.
 *
 * Limited tokens may use none of them, because anyone who can read a code can use it.
 */
#include "rpc/api/codes.h"

#include "rpc/routes/common.h"

static GN_JSON_TABLE(code_json, struct gn_api_code, "Exchange", GN_FIELD(id),
                     GN_FIELD(action, .choices = GN_API_CODE_ACTIONS), GN_FIELD(state, .choices = GN_API_CODE_STATES),
                     GN_FIELD_VALUES("paths", paths, paths_len), GN_FIELD(code, GN_NULL_IF_ZERO),
                     GN_FIELD(stage, GN_NULL_IF_ZERO), GN_FIELD(done), GN_FIELD(total),
                     GN_FIELD(question, GN_NULL_IF_ZERO), GN_FIELD(question_id),
                     GN_FIELD_VALUES("messages", messages, messages_len), GN_FIELD(error, GN_NULL_IF_ZERO),
                     GN_FIELD(peer, GN_NULL_IF_ZERO), GN_FIELD(restart));
static GN_JSON_TABLE(codes_json, struct gn_api_codes, NULL, GN_FIELD_LIST("codes", items, len, code_json));
static GN_JSON_TABLE(start_json, struct gn_api_code_start, NULL, GN_FIELD(action, .choices = GN_API_CODE_ACTIONS),
                     GN_FIELD_VALUES("paths", paths, paths_len, GN_OPTIONAL, .max = GN_API_CODE_PATHS_MAX),
                     GN_FIELD(code, GN_OPTIONAL), GN_FIELD(name, GN_OPTIONAL), GN_FIELD(via, GN_OPTIONAL),
                     GN_FIELD(internet, GN_OPTIONAL));
static GN_JSON_TABLE(answer_json, struct gn_api_code_answer, NULL, GN_FIELD(id, GN_AS_PATH), GN_FIELD(question_id),
                     GN_FIELD(accept));
static GN_JSON_TABLE(code_id_json, uint64_t, NULL, GN_FIELD_SELF("id", GN_AS_PATH));

static void begin_exchange(struct gn_rpc_task *t, void *request)
{
    struct gn_api_code_start req = *(const struct gn_api_code_start *)request;
    for (size_t i = 0; i < req.paths_len; i++)
        if (!gn_rpc_path_check(t, req.paths[i], GN_RPC_PATH_CONTENT))
            return;
    req.is_on_tcp = !t->x->request.from_unix;
    GN_RPC_CALL(t, code_start, &req, gn_rpc_respond, NULL);
}

const struct gn_rpc_route gn_rpc_codes_routes[] = {
    {GN_HTTP_GET, "/v1/codes", "listExchanges", "List the running and recently finished exchanges with a code",
     GN_RPC_PLAIN(codes, gn_json_none, codes_json)},
    {GN_HTTP_POST, "/v1/codes", "startExchange",
     "Start to send, receive or pair with a code. Anyone who has a new code can fetch the files, or ask to pair",
     .op = GN_RPC_OP(code_start), .request = start_json, .response = code_json, .status = 202, .begin = begin_exchange},
    {GN_HTTP_POST, "/v1/codes/{id}/answer", "answerExchange",
     "Answer the question of an exchange. Anyone who is accepted in a pairing can then join this node's network",
     GN_RPC_PLAIN(code_answer, answer_json, code_json)},
    {GN_HTTP_DELETE, "/v1/codes/{id}", "cancelExchange",
     "Cancel a running exchange, or remove a finished exchange from the list",
     GN_RPC_PLAIN(code_cancel, code_id_json, code_json)},
    {.pattern = NULL},
};
