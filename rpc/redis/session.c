/* rpc/redis/session.c - admits and dispatches commands, and releases their replies after the commit.
 *
 * The commands that share a commit form a group. If a group fails, its commands run again one at a time, so that each
 * error reaches only the command that caused it. There are two exceptions. A group that has only lacked a turn runs
 * again as a whole, after the wait for that turn. A group whose turn has lapsed must not run again, because its writes
 * may still take effect.
 */
#include "rpc/redis/session.h"

#include "base/os_clock.h"
#include "rpc/api/kv_prefix.h"
#include "rpc/redis/publisher.h"
#include "rpc/redis/scripts/commands.h"
#include "rpc/redis/subscriber.h"
#include "rpc/redis/watched.h"

#define ANONYMOUS_BYTES_MAX 16384U /* The limit on input and on output before authentication. */
#define GROUP_MAX 512U             /* A group is complete when it has this many writes or commands. */
#define GROUP_BYTES ((size_t)1 << 20)
#define WAIT_MEMBERS_MAX 32  /* A node tracks the writes of this many other members. */
#define TURN_TIME GN_MS(5)   /* After this time, the session lets the event loop do other work. */
#define LONG_WAIT GN_MS(100) /* A client that closes its side after this much waiting may have timed out. */
#define ABANDONED "the command was not run, because the client closed its side of the connection during a wait"

struct transaction {
    enum { NO_TRANSACTION, QUEUING, REJECTED } state;
    bool lacks_watch; /* A WATCH has failed, and the client may have ignored the error. */
    struct gn_redis_watched watched;
    struct gn_buffer requests;
    size_t len;
    bool is_conditional; /* A queued command needs its turn. */
};

struct gn_redis_session {
    struct gn_redis_context context;
    struct gn_redis_subscriber subscriber;
    struct transaction transaction;
    enum gn_redis_state state;
    bool is_ending;
    bool is_throttled;
    bool has_waited, is_abandoned;
    bool awaits_start;   /* `call` waits until the replica has caught up. */
    bool lacks_database; /* The last SELECT was refused, so commands are not meant for database 0. */
    gn_time_us asked_at; /* When the latest wait for a turn began. */
    struct gn_api_call call;
    struct gn_buffer input;
    struct gn_buffer messages; /* The queue of publisher.h, which is sent after the group's commit. */
    struct gn_resp_writer output;
    size_t group_len, group_size; /* The group's commands, and their bytes at the start of `input`. */
    size_t next_size;             /* The minimum size of the incomplete command at the start of `input`, or 0. */
    size_t repeats;               /* The number of commands of a failed group that have yet to run alone. */
    size_t deferred_size;         /* The bytes of the last group if that group has lacked a turn, and otherwise 0. */
    void (*wake)(void *owner);
    bool (*has_given_up)(void *owner);
    void *owner;
};

static const struct gn_redis_command *find_command(struct gn_slice name);
static void run_command(struct gn_redis_context *c);

static struct gn_redis_session *session_of(struct gn_redis_context *c)
{
    return GN_CONTAINER_OF(c, struct gn_redis_session, context);
}

static bool is_resp2_subscriber(const struct gn_redis_session *s)
{
    return s->subscriber.len > 0 && !s->context.reply.is_resp3;
}

/* ---- Calls that finish later ---- */

static void resume_session(struct gn_redis_session *s)
{
    GN_CHECK(s->state == GN_REDIS_COMMITTING || s->state == GN_REDIS_WAITING);
    s->awaits_start = false;
    s->state = GN_REDIS_READY;
    s->wake(s->owner);
}

static void on_call_finished(struct gn_api_call *call, enum gn_err err, const char *detail, const void *result)
{
    struct gn_redis_session *s = call->asker;
    if (err && s->is_abandoned && s->state == GN_REDIS_WAITING)
        gn_redis_batch_fail(&s->context.batch, GN_E_CLOSED, ABANDONED);
    else if (err)
        gn_redis_batch_fail(&s->context.batch, err, detail);
    else if (s->state == GN_REDIS_WAITING && !s->awaits_start)
        gn_resp_integer(&s->context.reply, ((const struct gn_api_kv_value *)result)->replicas - 1U);
    resume_session(s);
}

static void on_batch_committed(struct gn_api_call *call, enum gn_err err, const char *detail, const void *result)
{
    struct gn_redis_session *s = call->asker;
    (void)result;
    if (err)
        gn_redis_batch_fail_commit(&s->context.batch, err, detail);
    resume_session(s);
}

static struct gn_api_call *begin_call(struct gn_redis_session *s, enum gn_redis_state state)
{
    GN_CHECK(s->state == GN_REDIS_READY);
    s->state = state;
    s->has_waited |= state == GN_REDIS_WAITING;
    s->call = (struct gn_api_call){.finish = on_call_finished, .asker = s};
    return &s->call;
}

static struct gn_api_call *begin_commit(struct gn_redis_session *s)
{
    struct gn_api_call *call = begin_call(s, GN_REDIS_COMMITTING);
    call->finish = on_batch_committed;
    return call;
}

/* ---- The commands that use the session's state ---- */

/* Replies with an error if it returns false. */
static bool parse_wait(struct gn_redis_context *c, int64_t *others, int64_t *timeout_ms)
{
    if (!gn_redis_parse_integer(c, others, c->args[1]))
        return false;
    if (*others < 0 || *others > WAIT_MEMBERS_MAX)
        gn_resp_error(&c->reply, "NOPERM invalid number of replicas: expected 0 to %d other members, got %lld",
                      WAIT_MEMBERS_MAX, (long long)*others);
    else if (!gn_resp_parse_integer(timeout_ms, c->args[2]) || *timeout_ms < 0)
        gn_resp_error(&c->reply, "ERR invalid timeout: expected a whole number of milliseconds, or 0 for one hour");
    else
        return true;
    return false;
}

static void run_wait(struct gn_redis_context *c)
{
    int64_t others = 0, timeout_ms = 0;
    if (!parse_wait(c, &others, &timeout_ms))
        return;
    const struct gn_api_kv_count_replicas req = {c->login.space, (uint64_t)others + 1U, (uint64_t)timeout_ms};
    c->backend->ops.kv_count_replicas(c->backend->node, begin_call(session_of(c), GN_REDIS_WAITING), &req);
}

static void run_flushdb(struct gn_redis_context *c)
{
    if (c->len > 2U || (c->len == 2U && !gn_resp_is(c->args[1], "sync") && !gn_resp_is(c->args[1], "async"))) {
        gn_resp_error(&c->reply, GN_REDIS_SYNTAX_ERROR);
    } else if (gn_redis_batch_require_replica(&c->batch)) {
        gn_resp_status(&c->reply, "OK"); /* A failure replaces this reply. */
        c->backend->ops.kv_del_prefix(
            c->backend->node, begin_commit(session_of(c)),
            &(struct gn_api_kv_prefix){.space = c->login.space, .prefix = gn_slice_str(""), .may_delete_all = true});
    }
}

static void run_watch(struct gn_redis_context *c)
{
    struct transaction *t = &session_of(c)->transaction;
    if (t->state != NO_TRANSACTION) {
        gn_resp_error(&c->reply, "ERR WATCH inside MULTI is not allowed");
        return;
    }
    for (size_t i = 1; i < c->len; i++)
        gn_redis_watched_add(&t->watched, &c->batch, c->args[i]);
    t->lacks_watch |= c->batch.error[0] != '\0';
    gn_resp_status(&c->reply, "OK");
}

static void end_watch(struct transaction *t)
{
    gn_redis_watched_clear(&t->watched);
    t->lacks_watch = false;
}

static void run_multi(struct gn_redis_context *c)
{
    struct transaction *t = &session_of(c)->transaction;
    if (t->state != NO_TRANSACTION) {
        gn_resp_error(&c->reply, "ERR MULTI calls can not be nested");
        return;
    }
    GN_CHECK(t->requests.len == 0);
    t->state = QUEUING;
    t->len = 0;
    t->is_conditional = false;
    gn_resp_status(&c->reply, "OK");
}

static void dispatch_request(struct gn_redis_context *c, const struct gn_redis_command *command)
{
    GN_CHECK(command != NULL);
    c->command = command;
    c->args = c->backend->request.args;
    c->len = c->backend->request.len;
    command->run(c);
}

static void run_queued_commands(struct gn_redis_context *c, struct transaction *t)
{
    struct gn_resp_request *request = &c->backend->request;
    struct gn_slice rest = gn_buffer_slice(&t->requests); /* The queue stays until the group ends. */
    gn_resp_array(&c->reply, t->len);
    c->batch.is_whole = true;
    while (rest.len > 0 && !c->batch.error[0] && !c->reply.overflow) {
        const enum gn_err err = gn_resp_parse(request, rest, SIZE_MAX);
        GN_CHECK(err == GN_OK);
        rest = gn_slice_of(rest.data + request->size, rest.len - request->size);
        dispatch_request(c, find_command(request->args[0]));
    }
}

/* Runs EXEC or DISCARD. */
static void end_transaction(struct gn_redis_context *c)
{
    struct transaction *t = &session_of(c)->transaction;
    const bool discards = gn_resp_is(c->args[0], "discard");
    if (t->state == NO_TRANSACTION) {
        gn_resp_error(&c->reply, "ERR %s without MULTI", discards ? "DISCARD" : "EXEC");
        return;
    }
    if (discards)
        gn_resp_status(&c->reply, "OK");
    else if (t->lacks_watch)
        gn_resp_error(&c->reply, "EXECABORT Transaction discarded, because WATCH was refused");
    else if (t->state == REJECTED)
        gn_resp_error(&c->reply, "EXECABORT Transaction discarded because of previous errors.");
    else if (gn_redis_watched_has_changed(&t->watched, &c->batch))
        gn_resp_null_array(&c->reply);
    else
        run_queued_commands(c, t);
    t->state = NO_TRANSACTION;
    end_watch(t);
}

static void run_unwatch(struct gn_redis_context *c)
{
    end_watch(&session_of(c)->transaction);
    gn_resp_status(&c->reply, "OK");
}

/* admit_command has refused every database except 0. */
static void run_select(struct gn_redis_context *c)
{
    session_of(c)->lacks_database = false;
    gn_resp_status(&c->reply, "OK");
}

static void run_publish(struct gn_redis_context *c)
{
    gn_redis_publisher_add(c, &session_of(c)->messages);
}

static void run_subscribe(struct gn_redis_context *c)
{
    gn_redis_subscriber_add(&session_of(c)->subscriber);
}

static void run_unsubscribe(struct gn_redis_context *c)
{
    gn_redis_subscriber_remove(&session_of(c)->subscriber);
}

static void run_ping(struct gn_redis_context *c)
{
    if (is_resp2_subscriber(session_of(c))) {
        gn_resp_array(&c->reply, 2);
        gn_resp_text(&c->reply, "pong");
        gn_resp_string(&c->reply, c->len > 1U ? c->args[1] : gn_slice_str(""));
    } else if (c->len > 1U) {
        gn_resp_string(&c->reply, c->args[1]);
    } else {
        gn_resp_status(&c->reply, "PONG");
    }
}

static void run_quit(struct gn_redis_context *c)
{
    gn_resp_status(&c->reply, "OK");
    session_of(c)->is_ending = true;
}

static const struct gn_redis_command session_commands[] = {
    {"wait", run_wait, 3, 3, GN_REDIS_WRITES},
    {"multi", run_multi, 1, 1, GN_REDIS_NOT_QUEUED},
    {"exec", end_transaction, 1, 1, GN_REDIS_NOT_QUEUED},
    {"discard", end_transaction, 1, 1, GN_REDIS_NOT_QUEUED},
    {"watch", run_watch, 2, 0, GN_REDIS_CONDITIONAL | GN_REDIS_NOT_QUEUED | GN_REDIS_ALL_KEYS},
    {"unwatch", run_unwatch, 1, 1, GN_REDIS_BATCHED | GN_REDIS_NO_DATABASE},
    {"flushdb", run_flushdb, 1, 0, GN_REDIS_PRIMARY | GN_REDIS_WRITES | GN_REDIS_KEYSPACE},
    {"flushall", run_flushdb, 1, 0, GN_REDIS_PRIMARY | GN_REDIS_WRITES | GN_REDIS_KEYSPACE},
    {"command", run_command, 1, 0, GN_REDIS_NO_DATABASE},
    /* SELECT would affect the earlier commands of a group that is repeated. PUBLISH can fail after the commit. */
    {"select", run_select, 2, 2, GN_REDIS_BATCHED | GN_REDIS_ALONE | GN_REDIS_NO_DATABASE},
    {"publish", run_publish, 3, 3, GN_REDIS_BATCHED | GN_REDIS_ALONE | GN_REDIS_WRITES},
    {"subscribe", run_subscribe, 2, 0, GN_REDIS_WHILE_SUBSCRIBED},
    {"psubscribe", run_subscribe, 2, 0, GN_REDIS_WHILE_SUBSCRIBED | GN_REDIS_PATTERNS},
    {"unsubscribe", run_unsubscribe, 1, 0, GN_REDIS_WHILE_SUBSCRIBED},
    {"punsubscribe", run_unsubscribe, 1, 0, GN_REDIS_WHILE_SUBSCRIBED | GN_REDIS_PATTERNS},
    {"ping", run_ping, 1, 2, GN_REDIS_WHILE_SUBSCRIBED | GN_REDIS_BATCHED | GN_REDIS_NO_DATABASE},
    {"quit", run_quit, 1, 0, GN_REDIS_WHILE_SUBSCRIBED | GN_REDIS_BEFORE_AUTH | GN_REDIS_NOT_QUEUED},
    {.name = NULL},
};

/* ---- One command ---- */

static const struct gn_redis_command *const tables[] = {
    gn_redis_string_commands,  gn_redis_update_commands,    gn_redis_script_commands, session_commands,
    gn_redis_listing_commands, gn_redis_handshake_commands, gn_redis_info_commands,   NULL};

static void run_command(struct gn_redis_context *c)
{
    gn_redis_describe_commands(c, tables);
}

static const struct gn_redis_command *find_command(struct gn_slice name)
{
    for (size_t i = 0; tables[i]; i++)
        for (const struct gn_redis_command *command = tables[i]; command->name; command++)
            if (gn_resp_is(name, command->name))
                return command;
    return NULL;
}

/* Replies with an error if it returns false. `command` is NULL if the name is unknown. */
static bool admit_command(struct gn_redis_session *s, const struct gn_redis_command *command)
{
    struct gn_redis_context *c = &s->context;
    const struct gn_resp_request *request = &c->backend->request;
    const unsigned flags = command ? command->flags : 0;
    /* A new login would apply the permissions of one space to the watch of another. */
    const bool disturbs_watch = s->subscriber.len > 0 && (flags & GN_REDIS_BEFORE_AUTH);
    if (!c->login.is_authenticated && !(flags & GN_REDIS_BEFORE_AUTH)) {
        c->backend->api->denied++;
        gn_resp_error(&c->reply,
                      "NOAUTH Authentication required. The user name is a space, and the password is an API token");
    } else if (!command) {
        gn_redis_refuse(&c->reply, request->args[0]);
    } else if ((flags & GN_REDIS_PRIMARY) && !c->backend->is_primary) {
        gn_resp_error(&c->reply,
                      "NOPERM ghostnet refuses '%s', because it would delete the keys on all members. To allow that, "
                      "start the node with --redis-mode primary",
                      command->name);
    } else if (request->len < command->min || (command->max > 0 && request->len > command->max)) {
        gn_resp_error(&c->reply, GN_REDIS_ARITY_ERROR, command->name);
    } else if ((flags & GN_REDIS_WRITES) && !gn_redis_backend_allows(c->backend, &c->login, true)) {
        c->backend->api->denied++;
        gn_resp_error(&c->reply, "NOPERM this token is read-only, and '%s' requires permission to write",
                      command->name);
    } else if ((is_resp2_subscriber(s) || disturbs_watch) && !(flags & GN_REDIS_WHILE_SUBSCRIBED)) {
        gn_resp_error(&c->reply, "ERR '%s' is not allowed while the connection has subscriptions", command->name);
    } else if (s->transaction.state != NO_TRANSACTION && !(flags & (GN_REDIS_BATCHED | GN_REDIS_NOT_QUEUED))) {
        gn_resp_error(&c->reply, "NOPERM '%s' is not allowed in a transaction", command->name);
    } else if (command->run == run_select && !gn_resp_is(request->args[1], "0")) {
        gn_resp_error(&c->reply, GN_REDIS_DATABASE_ERROR);
    } else if (s->lacks_database && !(flags & (GN_REDIS_NO_DATABASE | GN_REDIS_BEFORE_AUTH | GN_REDIS_NOT_QUEUED))) {
        gn_resp_error(&c->reply, "NOPERM cannot run '%s', because SELECT was refused. Select database 0",
                      command->name);
    } else {
        return true;
    }
    return false;
}

/* Some clients ignore errors, so the commands that depend on a refused command must fail too. */
static void record_refusal(struct gn_redis_session *s)
{
    const struct gn_slice name = s->context.backend->request.args[0];
    struct transaction *t = &s->transaction;
    t->state = t->state == QUEUING ? REJECTED : t->state;
    t->lacks_watch |= gn_resp_is(name, "watch");
    if (t->state != NO_TRANSACTION && gn_resp_is(name, "exec") && s->context.batch.error[0]) {
        t->state = NO_TRANSACTION; /* The client expects that, and would take QUEUED for a later command's result. */
        end_watch(t);
    }
    s->lacks_database |= gn_resp_is(name, "select");
}

static void run_request(struct gn_redis_session *s, const struct gn_redis_command *command, struct gn_slice bytes)
{
    struct transaction *t = &s->transaction;
    if (s->is_abandoned)
        gn_redis_batch_fail(&s->context.batch, GN_E_CLOSED, ABANDONED);
    if (s->context.batch.error[0] || !admit_command(s, command)) {
        record_refusal(s);
    } else if (t->state == NO_TRANSACTION || (command->flags & GN_REDIS_NOT_QUEUED)) {
        gn_redis_batch_begin_command(&s->context.batch);
        dispatch_request(&s->context, command);
    } else if (t->lacks_watch) { /* After EXECABORT, phpredis would wait for the replies of queued commands. */
        gn_resp_error(&s->context.reply, "NOPERM cannot queue '%s', because WATCH was refused", command->name);
    } else if (t->requests.len + bytes.len <= GN_REDIS_BATCH_BYTES &&
               gn_buffer_append(&t->requests, NULL, bytes.data, bytes.len)) {
        t->len++;
        t->is_conditional |= gn_redis_turn_is_needed(command, &s->context.backend->request);
        gn_resp_status(&s->context.reply, "QUEUED");
    } else {
        t->state = REJECTED;
        gn_resp_error(&s->context.reply, "NOPERM the transaction is too large: expected at most 16 MiB");
    }
}

/* ---- Groups ---- */

static size_t request_size_max(const struct gn_redis_session *s)
{
    return s->context.login.is_authenticated ? GN_API_KV_BATCH_BYTES : ANONYMOUS_BYTES_MAX;
}

static void reject_input(struct gn_redis_session *s, enum gn_err err)
{
    s->context.backend->api->redis.refused++;
    s->is_ending = true;
    if (err == GN_E_MALFORMED)
        gn_resp_error(&s->output, "ERR Protocol error: %s", s->context.backend->request.why);
    else if (err == GN_E_LIMIT)
        gn_resp_error(&s->output, "NOPERM Protocol error: expected a command of at most %zu bytes%s",
                      request_size_max(s),
                      s->context.login.is_authenticated ? " and 65536 arguments" : " before authentication");
}

/* Returns true if the command must wait for the writes that the replica has missed before the node's start. The command
 * stays in the input. If the wait fails, the command receives that error. */
static bool delay_command(struct gn_redis_session *s, const struct gn_redis_command *command)
{
    struct gn_redis_context *c = &s->context;
    if (c->login.has_caught_up || !c->login.is_authenticated || c->batch.error[0] || s->is_abandoned ||
        !(command->flags & (GN_REDIS_ONE_KEY | GN_REDIS_ALL_KEYS | GN_REDIS_COUNTED_KEYS | GN_REDIS_KEYSPACE)))
        return false;
    const struct gn_api_replica_state state = c->backend->ops.replica_state(c->backend->node, &c->login.space);
    c->login.has_caught_up = !state.is_starting;
    if (!state.is_starting)
        return false;
    GN_CHECK(s->group_len == 0);
    s->awaits_start = true;
    c->backend->ops.space_wait(c->backend->node, begin_call(s, GN_REDIS_WAITING),
                               &(struct gn_api_space_wait){.space = c->login.space, .delays_request = true});
    return true;
}

/* ---- Turns ---- */

static bool is_exec_of_queue(const struct gn_redis_session *s)
{
    return s->transaction.state == QUEUING && gn_resp_is(s->context.backend->request.args[0], "exec");
}

static bool needs_turn(const struct gn_redis_session *s, const struct gn_redis_command *command)
{
    const struct gn_redis_context *c = &s->context;
    const struct transaction *t = &s->transaction;
    if (!c->login.is_authenticated || c->batch.error[0] || s->is_abandoned)
        return false;
    if (t->state != NO_TRANSACTION)
        return is_exec_of_queue(s) && (t->is_conditional || t->watched.len > 0);
    return gn_redis_turn_is_needed(command, &c->backend->request);
}

/* Adds the keys of the commands in `input` that are conditional or have one of `flags`. In a pipeline, only the
 * commands of the next group count. This overwrites the backend's request. */
static void add_keys_of_commands(struct gn_redis_session *s, struct gn_redis_turn *turn, struct gn_slice input,
                                 unsigned flags, bool is_pipeline)
{
    struct gn_resp_request *request = &s->context.backend->request;
    for (size_t i = 0; input.len > 0 && !gn_resp_parse(request, input, SIZE_MAX) && request->len > 0; i++) {
        const struct gn_redis_command *command = find_command(request->args[0]);
        const bool is_batched = command && (command->flags & GN_REDIS_BATCHED);
        if (!is_batched || (is_pipeline && (i == GROUP_MAX || turn->len + request->len > GROUP_MAX * 4U)))
            return;
        if ((command->flags & flags) || gn_redis_turn_is_needed(command, request))
            gn_redis_turn_add_command(turn, command, request);
        input = gn_slice_of(input.data + request->size, input.len - request->size);
    }
}

/* A client that has timed out may repeat its command, which would then count twice or undo a later write. */
static void detect_abandonment(struct gn_redis_session *s)
{
    const bool has_waited_long = gn_os_clock_now() - s->asked_at >= LONG_WAIT;
    s->is_abandoned |= has_waited_long && s->has_given_up(s->owner);
}

/* The turn is valid only during this callback, so the session cannot wait for its owner to run it. */
static void on_turn_finished(struct gn_api_call *call, enum gn_err err, const char *detail, const void *result)
{
    struct gn_redis_session *s = call->asker;
    detect_abandonment(s);
    on_call_finished(call, err, detail, result);
    if (!err) /* Only a failure can arrive before kv_await_turn has returned. */
        (void)gn_redis_session_run(s);
}

/* A plain write never fails for lack of a turn, so the group runs again after a failure too. */
static void on_deferred_turn_finished(struct gn_api_call *call, enum gn_err err, const char *detail, const void *result)
{
    struct gn_redis_session *s = call->asker;
    s->context.batch.is_resumed = true;
    s->context.batch.turn_error = err;
    if (!err) {
        on_turn_finished(call, err, detail, result);
        return;
    }
    detect_abandonment(s);
    resume_session(s);
}

static void await_turn(struct gn_redis_session *s, const struct gn_redis_turn *turn)
{
    struct gn_redis_context *c = &s->context;
    const struct gn_api_kv_turn req = gn_redis_turn_request(turn, &c->login.space);
    struct gn_api_call *call = begin_call(s, GN_REDIS_COMMITTING);
    call->finish = turn->use == GN_API_TURN_PLAIN ? on_deferred_turn_finished : on_turn_finished;
    s->asked_at = gn_os_clock_now();
    c->backend->ops.kv_await_turn(c->backend->node, call, &req);
}

/* Asks once for the keys that the last group has written, and for those of the writes that follow in the pipeline. */
static void await_turn_of_deferred_group(struct gn_redis_session *s)
{
    const struct gn_slice input = gn_buffer_slice(&s->input);
    const size_t size = s->deferred_size;
    struct gn_redis_turn turn = {0};
    s->deferred_size = 0;
    if (s->transaction.state == QUEUING) {
        add_keys_of_commands(s, &turn, gn_buffer_slice(&s->transaction.requests), GN_REDIS_WRITES, false);
    } else {
        add_keys_of_commands(s, &turn, gn_slice_of(input.data, size), GN_REDIS_WRITES, false);
        add_keys_of_commands(s, &turn, gn_slice_of(input.data + size, input.len - size), GN_REDIS_WRITES, true);
    }
    turn.use = GN_API_TURN_PLAIN;
    if (turn.lacks_memory)
        s->context.batch.turn_error = GN_E_NO_MEMORY;
    else
        await_turn(s, &turn);
    gn_redis_turn_clear(&turn);
}

/* Returns true if the command at the start of `input` cannot run yet, because this node lacks the turn of its keys. The
 * command stays in the input. If the wait fails, the command receives that error. */
static bool lacks_turn(struct gn_redis_session *s, const struct gn_redis_command *command, struct gn_slice input)
{
    struct gn_redis_context *c = &s->context;
    struct gn_resp_request *request = &c->backend->request;
    const struct gn_slice following = gn_slice_of(input.data + request->size, input.len - request->size);
    struct gn_redis_turn turn = {0};
    c->batch.is_conditional = needs_turn(s, command);
    if (!c->batch.is_conditional)
        return false;
    if (s->transaction.state == NO_TRANSACTION) {
        gn_redis_turn_add_command(&turn, command, request);
    } else {
        add_keys_of_commands(s, &turn, gn_buffer_slice(&s->transaction.requests), GN_REDIS_BATCHED, false);
        gn_redis_watched_list(&s->transaction.watched, &turn);
        turn.use = GN_API_TURN_WRITE;
        const enum gn_err err = gn_resp_parse(request, input, SIZE_MAX); /* This restores the request of EXEC. */
        GN_CHECK(err == GN_OK);
    }
    const struct gn_api_kv_turn req = gn_redis_turn_request(&turn, &c->login.space);
    if (turn.lacks_memory)
        gn_redis_batch_fail(&c->batch, GN_E_NO_MEMORY, NULL);
    const bool must_wait = !turn.lacks_memory && !c->backend->ops.kv_hold_turn(c->backend->node, &req);
    c->batch.has_turn |= !must_wait;
    if (must_wait && s->group_len == 0) {
        /* One request also asks for the keys of the commands that follow in the pipeline. */
        if (s->transaction.state == NO_TRANSACTION && turn.use != GN_API_TURN_READ)
            add_keys_of_commands(s, &turn, following, GN_REDIS_RENEWS, true);
        await_turn(s, &turn);
    }
    gn_redis_turn_clear(&turn);
    return must_wait;
}

/* ---- Running the commands ---- */

/* Runs the next command as a part of the group. Returns true if another command may follow. */
static bool extend_group(struct gn_redis_session *s)
{
    const struct gn_redis_context *c = &s->context;
    struct gn_resp_request *request = &c->backend->request;
    if (s->group_size == s->input.len)
        return false;
    const uint8_t *next = gn_buffer_slice(&s->input).data + s->group_size;
    const enum gn_err err =
        gn_resp_parse(request, gn_slice_of(next, s->input.len - s->group_size), request_size_max(s));
    const struct gn_redis_command *command = !err && request->len > 0 ? find_command(request->args[0]) : NULL;
    const bool is_batched = command && (command->flags & GN_REDIS_BATCHED) && !(command->flags & GN_REDIS_ALONE);
    s->next_size = err == GN_E_AGAIN && s->group_len == 0 ? request->size : 0;
    if (err == GN_E_AGAIN || (s->group_len > 0 && !is_batched) || (command && delay_command(s, command)))
        return false;
    if (command && lacks_turn(s, command, gn_slice_of(next, s->input.len - s->group_size)))
        return false;
    if (err) {
        reject_input(s, err);
        return false;
    }
    s->group_len++;
    s->group_size += request->size;
    if (request->len > 0)
        run_request(s, command, gn_slice_of(next, request->size));
    return is_batched && s->repeats == 0 && c->batch.len > 0 && c->batch.len < GROUP_MAX && !c->batch.error[0] &&
           s->group_len < GROUP_MAX &&
           c->batch.bytes + c->batch.work + c->reply.bytes.len + s->messages.len < GROUP_BYTES &&
           c->batch.script_time.elapsed < TURN_TIME;
}

/* The store has copied the values and needs no turn, so a single command will not be repeated. */
static void on_batch_accepted(struct gn_api_call *call, const void *part)
{
    struct gn_redis_session *s = call->asker;
    (void)part;
    if (s->context.batch.bytes > GN_RPC_BUDGET_SMALL && s->group_len == 1U && s->group_size == s->input.len) {
        gn_buffer_clear(&s->input, NULL);
        s->group_size = 0;
    }
}

static void submit_group(struct gn_redis_session *s)
{
    struct gn_api_call *call = begin_commit(s);
    call->part = on_batch_accepted;
    gn_redis_batch_submit(&s->context.batch, call);
}

static void start_group(struct gn_redis_session *s)
{
    struct gn_redis_context *c = &s->context;
    GN_CHECK(s->group_len == 0 && c->batch.len == 0 && c->reply.bytes.len == 0);
    if (s->deferred_size > 0)
        await_turn_of_deferred_group(s);
    if (s->state != GN_REDIS_READY)
        return;
    while (extend_group(s))
        continue;
    if (c->reply.overflow)
        gn_redis_batch_fail(&c->batch, GN_E_LIMIT, "the reply is too large: the limit is 16 MiB. Nothing was written");
    if (c->batch.len > 0 && !c->batch.error[0])
        submit_group(s);
    else if (c->batch.awaits_disk && (!c->batch.error[0] || c->batch.has_script))
        c->backend->api->config.peek->await_disk(c->backend->node, begin_call(s, GN_REDIS_COMMITTING));
}

static void invalidate_cached_reply(struct gn_redis_session *s)
{
    struct gn_redis_context *c = &s->context;
    if (c->caching == GN_REDIS_CACHING_REQUESTED) {
        c->caching = GN_REDIS_CACHING_NEXT;
    } else if (c->caching == GN_REDIS_CACHING_NEXT && s->transaction.state == NO_TRANSACTION) {
        c->caching = GN_REDIS_NOT_CACHING;
        gn_resp_raw(&s->output, gn_slice_str(c->reply.is_resp3 ? ">2\r\n$10\r\ninvalidate\r\n_\r\n" : ""));
    }
}

static void release_replies(struct gn_redis_session *s)
{
    struct gn_redis_context *c = &s->context;
    if (c->batch.error[0]) {
        for (size_t i = 0; i < s->group_len; i++)
            gn_resp_error(&s->output, "%s", c->batch.error);
    } else if (c->reply.overflow || s->output.overflow ||
               !gn_buffer_append(&s->output.bytes, NULL, c->reply.bytes.data, c->reply.bytes.len)) {
        s->output.overflow = true;
    }
    s->output.is_resp3 = c->reply.is_resp3;
    invalidate_cached_reply(s);
    s->repeats -= s->repeats > 0;
    c->backend->api->redis.requests += s->group_len;
    gn_buffer_consume(&s->input, s->group_size);
}

static void defer_group(struct gn_redis_session *s)
{
    const bool is_exec = s->transaction.requests.len > 0;
    GN_CHECK(s->group_size > 0 && s->transaction.state == NO_TRANSACTION);
    s->deferred_size = s->group_size;
    if (is_exec)
        s->transaction.state = QUEUING;
}

static void finish_group(struct gn_redis_session *s)
{
    struct gn_redis_context *c = &s->context;
    if (c->batch.is_deferred)
        defer_group(s);
    else if (c->batch.error[0] && s->group_len > 1U && !c->batch.has_lapsed)
        s->repeats = s->group_len;
    else
        release_replies(s);
    s->group_len = s->group_size = 0;
    s->has_waited &= s->transaction.state != NO_TRANSACTION;
    c->reply.overflow = false;
    gn_buffer_clear(&c->reply.bytes, NULL);
    gn_buffer_clear(&s->messages, NULL);
    gn_redis_batch_clear(&c->batch);
    if (s->transaction.state == NO_TRANSACTION)
        gn_buffer_clear(&s->transaction.requests, NULL);
    if (s->input.len == 0)
        gn_buffer_clear(&s->input, NULL);
}

/* Many clients send a whole pipeline before they read, so an authenticated client may have much unsent output. */
static bool has_output_space(const struct gn_redis_session *s)
{
    if (s->is_throttled && s->output.bytes.len >= GN_RPC_BUDGET_SMALL)
        return false;
    return s->output.bytes.len <
           (s->context.login.is_authenticated ? GN_RESP_REPLY_MAX - GROUP_BYTES : ANONYMOUS_BYTES_MAX);
}

enum gn_redis_state gn_redis_session_run(struct gn_redis_session *s)
{
    const struct gn_redis_context *c = &s->context;
    const bool is_revoked = c->login.is_authenticated && !gn_redis_backend_allows(c->backend, &c->login, false);
    if (s->state == GN_REDIS_WAITING && (s->is_ending || s->is_abandoned || is_revoked)) {
        s->call.gone = true;
        s->call.cancel(&s->call);
    }
    const gn_time_us turn_end = gn_os_clock_now() + TURN_TIME;
    while (s->state == GN_REDIS_READY) {
        if (c->listing) {
            if (s->is_ending)
                gn_redis_batch_fail(&s->context.batch, GN_E_CLOSED, NULL);
            gn_redis_continue_listing(&s->context, begin_call(s, GN_REDIS_COMMITTING));
            if (c->listing && gn_os_clock_now() > turn_end)
                break; /* The end of the page wakes the owner. */
            continue;
        }
        if (s->messages.len > 0 && !c->batch.error[0]) {
            gn_redis_publisher_send(c, &s->messages, begin_call(s, GN_REDIS_COMMITTING));
            if (s->messages.len > 0 && gn_os_clock_now() > turn_end)
                break; /* The end of the message's call wakes the owner. */
            continue;
        }
        if (s->group_len > 0)
            finish_group(s);
        if (is_revoked && s->input.len > 0) /* A reply without a command crashes some clients. */
            gn_resp_error(&s->output, "NOAUTH the token has expired or has been revoked");
        if (is_revoked || s->is_ending || s->output.overflow || s->subscriber.has_ended) {
            gn_redis_subscriber_clear(&s->subscriber);
            s->state = GN_REDIS_ENDED;
        } else if (gn_os_clock_now() > turn_end) {
            s->wake(s->owner);
        } else if (has_output_space(s)) {
            start_group(s);
        }
        if (s->group_len == 0 && !s->is_ending)
            break;
    }
    return s->state;
}

/* ---- The owner's calls ---- */

bool gn_redis_session_wants_input(const struct gn_redis_session *s)
{
    return s->state == GN_REDIS_ENDED || s->input.len < request_size_max(s);
}

void gn_redis_session_receive(struct gn_redis_session *s, struct gn_slice input)
{
    if (s->state != GN_REDIS_ENDED && !gn_buffer_append(&s->input, NULL, input.data, input.len))
        s->is_ending = true;
}

void gn_redis_session_sent(struct gn_redis_session *s, size_t len)
{
    if (!has_output_space(s))
        s->wake(s->owner);
    struct gn_buffer *output = gn_redis_subscriber_output(&s->subscriber);
    gn_buffer_consume(output, len);
    if (output->len == 0)
        gn_buffer_clear(output, NULL);
    gn_redis_subscriber_resume(&s->subscriber);
}

const struct gn_buffer *gn_redis_session_output(struct gn_redis_session *s)
{
    return gn_redis_subscriber_output(&s->subscriber);
}

bool gn_redis_session_is_authenticated(const struct gn_redis_session *s)
{
    return s->context.login.is_authenticated;
}

size_t gn_redis_session_input_bytes(const struct gn_redis_session *s)
{
    return s->state == GN_REDIS_ENDED ? 0 : s->input.len + s->transaction.requests.len;
}

size_t gn_redis_session_missing_bytes(const struct gn_redis_session *s)
{
    return (size_t)gn_time_sub(s->next_size, s->input.len);
}

void gn_redis_session_end_wait(struct gn_redis_session *s, bool is_granted)
{
    s->has_waited = true;
    if (!is_granted && s->group_len == 0)
        gn_resp_error(&s->output, "TRYAGAIN " GN_RPC_BUDGET_TIMED_OUT);
    s->is_ending |= !is_granted;
}

size_t gn_redis_session_buffer_bytes(const struct gn_redis_session *s)
{
    const struct gn_unread_entry *first = s->subscriber.unread.first; /* The pool cannot discard this entry. */
    const size_t commands = s->input.len + s->context.batch.bytes;    /* The store has a copy of the batch. */
    return (first ? first->head_len : 0) + commands + s->output.bytes.len + s->context.reply.bytes.len +
           s->transaction.requests.len + s->transaction.watched.records.len + s->messages.len + s->subscriber.wire.len;
}

void gn_redis_session_throttle(struct gn_redis_session *s, bool is_throttled)
{
    s->is_throttled = is_throttled;
}

void gn_redis_session_discard_output(struct gn_redis_session *s)
{
    gn_redis_subscriber_discard(&s->subscriber);
}

bool gn_redis_session_has_waited(const struct gn_redis_session *s)
{
    return s->has_waited;
}

void gn_redis_session_abandon(struct gn_redis_session *s)
{
    s->is_abandoned = true;
}

void gn_redis_session_end(struct gn_redis_session *s)
{
    s->is_ending = true;
}

void gn_redis_session_break_deadlock(struct gn_redis_session *s)
{
    if (s->state != GN_REDIS_READY || s->group_len > 0 || s->is_ending || s->is_throttled || has_output_space(s) ||
        gn_redis_session_wants_input(s))
        return;
    s->context.backend->api->redis.refused++;
    s->is_ending = true;
    gn_resp_error(&s->output,
                  "NOPERM the pipeline is too large: expected at most 15 MiB of unread replies. This command "
                  "and the later commands were not run");
}

struct gn_redis_session *gn_redis_session_new(struct gn_redis_backend *backend, void (*wake)(void *owner),
                                              bool (*has_given_up)(void *owner), void *owner)
{
    struct gn_redis_session *s = gn_alloc_zeroed(NULL, 1, sizeof *s);
    if (!s)
        return NULL;
    s->context.backend = backend;
    s->context.find_command = find_command;
    s->context.id = ++backend->last_session_id;
    s->context.batch = (struct gn_redis_batch){.backend = backend, .space = &s->context.login.space};
    s->subscriber =
        (struct gn_redis_subscriber){.context = &s->context, .output = &s->output, .wake = wake, .owner = owner};
    gn_redis_subscriber_init(&s->subscriber);
    s->wake = wake;
    s->has_given_up = has_given_up;
    s->owner = owner;
    return s;
}

void gn_redis_session_free(struct gn_redis_session *s)
{
    GN_CHECK(s->state == GN_REDIS_ENDED);
    gn_redis_batch_fini(&s->context.batch);
    gn_buffer_fini(&s->context.reply.bytes, NULL);
    gn_buffer_fini(&s->transaction.requests, NULL);
    gn_redis_watched_clear(&s->transaction.watched);
    gn_redis_subscriber_discard(&s->subscriber);
    gn_buffer_fini(&s->input, NULL);
    gn_buffer_fini(&s->messages, NULL);
    gn_alloc_free(NULL, s);
}
