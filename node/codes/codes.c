/* node/codes/codes.c - the list of exchanges, each of which follows the reports of one child process. */
#include "node/codes/codes.h"

#include <jansson.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "node/codes/child.h"
#include "transport/pake/code.h"

/* Older messages are dropped. The limit must cover an offer, which lists up to 1,000 items before its question. */
#define MESSAGES_MAX 1100U
#define TEXT_MAX 1024U /* Buffer size for a message, a question or an error. */
#define OPTION_MAX 320U
#define QUESTION_TIMEOUT GN_MINUTES(10)
#define STATUS_INTERRUPTED 130

struct exchange {
    struct gn_list_node node;
    struct gn_codes *all;
    struct gn_child *child; /* NULL once the process has ended. */
    struct gn_alarm unanswered;
    bool is_cancelled;
    struct gn_api_code view; /* Points to the following fields. */
    char *paths[GN_API_CODE_PATHS_MAX];
    char *messages[MESSAGES_MAX];
    char code[GN_CODE_TEXT_MAX], stage[TEXT_MAX], question[TEXT_MAX], error[TEXT_MAX];
};

struct gn_codes {
    struct gn_group group; /* Each running exchange holds the group. */
    const char *program, *data_dir;
    struct gn_list exchanges; /* Oldest first. */
    uint64_t last_id;
};

static struct exchange *exchange_of(struct gn_list_node *node)
{
    return GN_CONTAINER_OF(node, struct exchange, node);
}

static void free_exchange(struct exchange *e)
{
    gn_list_remove(&e->node);
    for (size_t i = 0; i < e->view.paths_len; i++)
        free(e->paths[i]);
    for (size_t i = 0; i < e->view.messages_len; i++)
        free(e->messages[i]);
    free(e);
}

/* ---- Reports of the process ---- */

static void add_message(struct exchange *e, const char *text)
{
    char *copy = strndup(text + strspn(text, " "), TEXT_MAX - 1U);
    if (!copy)
        return;
    if (e->view.messages_len == MESSAGES_MAX) {
        free(e->messages[0]);
        memmove(e->messages, e->messages + 1, --e->view.messages_len * sizeof *e->messages);
    }
    e->messages[e->view.messages_len++] = copy;
}

static void copy_field(char *out, size_t cap, const json_t *report, const char *name)
{
    const char *text = json_string_value(json_object_get(report, name));
    if (text)
        (void)snprintf(out, cap, "%s", text);
}

static void set_question(struct exchange *e, const char *text)
{
    (void)snprintf(e->question, sizeof e->question, "%s", text);
    e->view.state = *text ? GN_API_CODE_ASKING : GN_API_CODE_RUNNING;
    e->view.question_id += *text != '\0';
    if (*text)
        gn_alarm_after(&e->unanswered, QUESTION_TIMEOUT);
    else
        gn_alarm_stop(&e->unanswered);
}

static void apply_report(struct exchange *e, const json_t *report)
{
    const char *question = json_string_value(json_object_get(report, "question"));
    const json_t *peer = json_object_get(report, "id");
    copy_field(e->code, sizeof e->code, report, "code");
    if (!e->error[0]) /* The first error names the cause. */
        copy_field(e->error, sizeof e->error, report, "error");
    copy_field(e->stage, sizeof e->stage, report, "stage");
    if (json_object_get(report, "stage")) {
        e->view.done = (uint64_t)json_integer_value(json_object_get(report, "done"));
        e->view.total = (uint64_t)json_integer_value(json_object_get(report, "total"));
    }
    if (question && !e->is_cancelled)
        set_question(e, question);
    if (json_is_string(peer) && gn_id_parse(&e->view.peer, json_string_value(peer), json_string_length(peer)) == GN_OK)
        e->view.restart = json_is_true(json_object_get(report, "restart"));
}

static void on_exchange_line(void *owner, const char *text, bool is_stderr)
{
    struct exchange *e = owner;
    if (is_stderr) {
        add_message(e, text);
        return;
    }
    json_t *report = json_loads(text, 0, NULL);
    apply_report(e, report);
    json_decref(report);
}

static void on_exchange_ended(void *owner, int status)
{
    struct exchange *e = owner;
    /* A cancellation does not undo a pairing that only waits for the answer to its last question. */
    const bool is_done = status == 0 || (!gn_id_is_zero(&e->view.peer) && !e->error[0]);
    const bool is_cancelled = e->is_cancelled || status == STATUS_INTERRUPTED;
    set_question(e, "");
    e->child = NULL;
    e->code[0] = e->stage[0] = '\0';
    e->view.state = is_done                        ? GN_API_CODE_DONE
                    : is_cancelled && !e->error[0] ? GN_API_CODE_CANCELLED
                                                   : GN_API_CODE_FAILED;
    if (e->view.state == GN_API_CODE_FAILED && !e->error[0])
        (void)snprintf(e->error, sizeof e->error, "the command has ended with status %d", status);
    gn_group_release(&e->all->group);
}

static void stop_exchange(struct exchange *e)
{
    e->is_cancelled = true;
    set_question(e, "");
    gn_child_stop(e->child);
}

static void on_unanswered(void *exchange)
{
    add_message(exchange, "the question was not answered within ten minutes");
    stop_exchange(exchange);
}

/* ---- Starting ---- */

/* Returns a message if the fields do not fit the action, and NULL otherwise. */
static const char *check_fields(const struct gn_api_code_start *req)
{
    if (req->action == GN_API_CODE_SEND && (req->paths_len == 0 || req->code || req->name))
        return "\"send\" requires \"paths\", and accepts neither \"code\" nor \"name\"";
    if (req->action == GN_API_CODE_RECEIVE && (req->paths_len != 1 || !req->code || req->name))
        return "\"receive\" requires \"code\" and one directory in \"paths\", and does not accept \"name\"";
    if (req->action == GN_API_CODE_PAIR && req->paths_len > 0)
        return "\"pair\" does not accept \"paths\"";
    if ((req->name && strlen(req->name) > 255U) || (req->via && strlen(req->via) > 255U))
        return "invalid field \"name\" or \"via\": expected at most 255 bytes";
    return NULL;
}

/* Checks a request, and writes its code in the standard spelling. */
static enum gn_err check_start(char code[GN_CODE_TEXT_MAX], char why[GN_API_DETAIL_MAX],
                               const struct gn_api_code_start *req)
{
    char reason[GN_CODE_WHY_MAX];
    struct gn_code parsed;
    const char *problem = check_fields(req);
    (void)snprintf(why, GN_API_DETAIL_MAX, "%s", problem ? problem : "");
    if (problem || !req->code)
        return problem ? GN_E_INVALID : GN_OK;
    if (gn_code_parse(&parsed, reason, gn_slice_str(req->code))) {
        (void)snprintf(why, GN_API_DETAIL_MAX, "invalid code: %s", reason);
        return GN_E_INVALID;
    }
    gn_code_print(code, &parsed);
    (void)snprintf(why, GN_API_DETAIL_MAX,
                   "a code with five words needs the BitTorrent Mainline DHT, which then sees this machine's address. "
                   "To agree, set \"internet\" to true");
    return parsed.is_long && !req->internet ? GN_E_REFUSED : GN_OK;
}

/* Checks the limits, and drops the oldest finished exchange if the list is full. */
static const char *make_capacity(struct gn_codes *all, enum gn_api_code_action action)
{
    struct exchange *oldest = NULL;
    size_t len = 0, running = 0;
    GN_LIST_FOR (at, &all->exchanges) {
        struct exchange *e = exchange_of(at);
        len++;
        running += e->child != NULL;
        oldest = oldest || e->child ? oldest : e;
        if (e->child && action == GN_API_CODE_PAIR && e->view.action == action)
            return "another pairing is running. Cancel it first";
    }
    if (running >= GN_API_CODES_RUNNING_MAX)
        return "4 exchanges with a code are running, which is the limit. Cancel one first";
    if (len >= GN_API_CODES_MAX && oldest)
        free_exchange(oldest);
    return NULL;
}

static struct exchange *new_exchange(struct gn_codes *all, const struct gn_api_code_start *req)
{
    struct exchange *e = calloc(1, sizeof *e);
    if (!e)
        return NULL;
    e->all = all;
    e->view = (struct gn_api_code){.id = ++all->last_id,
                                   .action = req->action,
                                   .paths = (const char *const *)e->paths,
                                   .code = e->code,
                                   .stage = e->stage,
                                   .question = e->question,
                                   .messages = (const char *const *)e->messages,
                                   .error = e->error};
    gn_alarm_init(&e->unanswered, &all->group, on_unanswered, e);
    gn_list_push_back(&all->exchanges, &e->node);
    for (size_t i = 0; i < req->paths_len; i++) {
        e->paths[e->view.paths_len++] = strdup(req->paths[i]);
        if (!e->paths[i]) {
            free_exchange(e);
            return NULL;
        }
    }
    return e;
}

/* The text of a client is either an absolute path or follows "=", so it cannot become an option. */
static enum gn_err spawn_command(struct exchange *e, const struct gn_api_code_start *req)
{
    static const char *const commands[] = {"send", "receive", "pair"};
    char data_dir[PATH_MAX + 16U], name[OPTION_MAX], via[OPTION_MAX];
    const char *args[GN_API_CODE_PATHS_MAX + 10U] = {e->all->program, "--json-errors", commands[req->action],
                                                     "--supervised", data_dir};
    size_t len = 5;
    (void)snprintf(data_dir, sizeof data_dir, "--data-dir=%s", e->all->data_dir);
    if (req->name && snprintf(name, sizeof name, "--name=%s", req->name) > 0)
        args[len++] = name;
    if (req->via && snprintf(via, sizeof via, "--via=%s", req->via) > 0)
        args[len++] = via;
    if (req->internet && !req->code)
        args[len++] = "--internet";
    if (req->code)
        args[len++] = req->action == GN_API_CODE_PAIR ? "--join" : "--output";
    for (size_t i = 0; i < e->view.paths_len; i++)
        args[len++] = e->paths[i];
    GN_CHECK(len < GN_ARRAY_LEN(args));
    return gn_child_start(&e->child, e->all->group.loop, args,
                          &(struct gn_child_events){.line = on_exchange_line, .ended = on_exchange_ended, .owner = e});
}

void gn_codes_start(struct gn_codes *all, struct gn_api_call *call, const struct gn_api_code_start *req)
{
    char code[GN_CODE_TEXT_MAX] = "", why[GN_API_DETAIL_MAX];
    enum gn_err err = check_start(code, why, req);
    const char *full = err ? NULL : make_capacity(all, req->action);
    if (err || full) {
        gn_api_fail(call, err ? err : GN_E_IN_USE, err ? why : full);
        return;
    }
    struct exchange *e = new_exchange(all, req);
    err = e ? spawn_command(e, req) : GN_E_NO_MEMORY;
    if (err) {
        if (e)
            free_exchange(e);
        (void)snprintf(why, sizeof why, "cannot start the ghostnet program: %s", gn_err_text(err));
        gn_api_fail(call, err, why);
        return;
    }
    gn_group_hold(&all->group);
    /* The code is not an argument, because every user of the machine can read the arguments of a process. If the write
     * fails, the process has already ended, and reports why. */
    if (code[0])
        (void)!gn_child_write_line(e->child, code);
    gn_api_done(call, &e->view);
}

/* ---- The list ---- */

/* Returns the exchange with this id. If there is none, fails the call and returns NULL. */
static struct exchange *need_exchange(const struct gn_codes *all, struct gn_api_call *call, uint64_t id)
{
    GN_LIST_FOR (at, &all->exchanges)
        if (exchange_of(at)->view.id == id)
            return exchange_of(at);
    gn_api_fail(call, GN_E_NOT_FOUND, "no exchange has this id");
    return NULL;
}

void gn_codes_answer(struct gn_codes *all, struct gn_api_call *call, const struct gn_api_code_answer *req)
{
    struct exchange *e = need_exchange(all, call, req->id);
    if (!e)
        return;
    if (e->view.state != GN_API_CODE_ASKING || e->view.question_id != req->question_id ||
        gn_child_write_line(e->child, req->accept ? "yes" : "no")) {
        gn_api_fail(call, GN_E_CONFLICT, "the exchange is not waiting for an answer to this question");
        return;
    }
    e->is_cancelled = !req->accept;
    set_question(e, "");
    gn_api_done(call, &e->view);
}

void gn_codes_cancel(struct gn_codes *all, struct gn_api_call *call, uint64_t id)
{
    struct exchange *e = need_exchange(all, call, id);
    if (!e)
        return;
    if (e->child)
        stop_exchange(e);
    gn_api_done(call, &e->view);
    if (!e->child)
        free_exchange(e);
}

void gn_codes_list(struct gn_codes *all, struct gn_api_call *call)
{
    struct gn_api_code items[GN_API_CODES_MAX];
    size_t len = 0;
    GN_LIST_FOR (at, &all->exchanges) {
        GN_CHECK(len < GN_API_CODES_MAX);
        items[len++] = exchange_of(at)->view;
    }
    gn_api_done(call, &(struct gn_api_codes){.items = items, .len = len});
}

void gn_codes_visit_busy_paths(const struct gn_codes *all, void (*visit)(void *data, const char *path), void *data)
{
    if (!all)
        return;
    GN_LIST_FOR (at, &all->exchanges)
        for (size_t i = 0; exchange_of(at)->child && i < exchange_of(at)->view.paths_len; i++)
            visit(data, exchange_of(at)->paths[i]);
}

static void free_codes(void *owner)
{
    struct gn_codes *all = owner;
    GN_LIST_FOR_SAFE (at, after, &all->exchanges)
        free_exchange(exchange_of(at));
    free(all);
}

struct gn_codes *gn_codes_new(uv_loop_t *loop, const char *program, const char *data_dir)
{
    struct gn_codes *all = calloc(1, sizeof *all);
    if (!all)
        return NULL;
    all->program = program;
    all->data_dir = data_dir;
    gn_list_init(&all->exchanges);
    gn_group_init(&all->group, loop, NULL, free_codes, all);
    return all;
}

void gn_codes_close(struct gn_codes *all)
{
    if (!all)
        return;
    GN_LIST_FOR (at, &all->exchanges)
        if (exchange_of(at)->child)
            stop_exchange(exchange_of(at));
    gn_group_close(&all->group, NULL, NULL);
}
