/* examples/tutorials/filebox/filebox.c - an HTTPS service with logins, uploads and events.
 *
 * docs/library/web-service.md explains this program.
 */
#include <ghostnet/web.h>
#include <sodium.h>
#include <sqlite3.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/queue.h>
#include <uv.h>

#define UPLOAD_MAX (8 << 20)

static struct gn_os_log sink;
static const struct gn_log logger = {.level = GN_LOG_INFO, .sink = gn_os_log_sink, .sink_data = &sink};

/* A slice has no terminating NUL. Returns false if the slice is not a string that fits into `out`. */
static bool copy_text(char *out, size_t size, struct gn_slice text)
{
    if (text.len == 0 || text.len >= size || memchr(text.data, '\0', text.len))
        return false;
    memcpy(out, text.data, text.len);
    out[text.len] = '\0';
    return true;
}

/* ---- SQLite on a worker thread ---- */

struct job {
    const char *sql;
    char user[64], name[256], password[256], token[65]; /* The statement can use :user, :name, :token and :data. */
    struct gn_buffer data;
    struct gn_buffer result; /* The first column of the first row. */
    int status;              /* SQLITE_ROW, SQLITE_DONE or an error. It stays 0 if a shutdown skips the job. */
    void (*then)(struct gn_exchange *x, struct job *job);
};

static void free_job(struct job *job)
{
    if (!job)
        return;
    gn_buffer_fini(&job->data, NULL);
    gn_buffer_fini(&job->result, NULL);
    sodium_memzero(job, sizeof *job);
    free(job);
}

/* Runs on a worker. Each job opens its own connection, because several jobs can run at the same time. */
static void run_sql(void *data)
{
    struct job *job = data;
    sqlite3 *db;
    sqlite3_stmt *s = NULL;
    job->status = SQLITE_ERROR;
    if (sqlite3_open("filebox.db", &db) == SQLITE_OK && sqlite3_busy_timeout(db, 2000) == SQLITE_OK &&
        sqlite3_prepare_v2(db, job->sql, -1, &s, NULL) == SQLITE_OK) {
        sqlite3_bind_text(s, sqlite3_bind_parameter_index(s, ":user"), job->user, -1, SQLITE_STATIC);
        sqlite3_bind_text(s, sqlite3_bind_parameter_index(s, ":name"), job->name, -1, SQLITE_STATIC);
        sqlite3_bind_text(s, sqlite3_bind_parameter_index(s, ":token"), job->token, -1, SQLITE_STATIC);
        sqlite3_bind_blob64(s, sqlite3_bind_parameter_index(s, ":data"), job->data.data, job->data.len, SQLITE_STATIC);
        job->status = sqlite3_step(s);
    }
    if (job->status == SQLITE_ROW) {
        const void *bytes = sqlite3_column_blob(s, 0);
        if (bytes && !gn_buffer_append(&job->result, NULL, bytes, sqlite3_column_bytes(s, 0)))
            job->status = SQLITE_NOMEM;
    } else if (job->status != SQLITE_DONE) {
        GN_LOG(&logger, GN_LOG_ERROR, "database.failed", GN_F_STR("reason", sqlite3_errmsg(db)));
    }
    sqlite3_finalize(s);
    sqlite3_close(db);
}

/* Runs on the event loop. */
static void finish_job(struct gn_exchange *x, void *data)
{
    struct job *job = data;
    if (job->status == SQLITE_ROW || job->status == SQLITE_DONE)
        job->then(x, job);
    else if (x)
        gn_exchange_refuse(x, 500, "the database has failed");
    free_job(job);
}

/* Moves `input` to the heap and starts the job. Responds with 503 and returns false if that fails. */
static bool start_job(struct gn_exchange *x, void (*work)(void *data), struct job *input)
{
    struct job *job = malloc(sizeof *job);
    if (job) {
        *job = *input;
        sodium_memzero(input, sizeof *input);
        if (gn_uv_app_work(x, work, finish_job, job) == GN_OK)
            return true;
    }
    free_job(job);
    gn_exchange_refuse(x, 503, "the server is busy");
    return false;
}

/* ---- The login ---- */

static void check_password(void *data)
{
    struct job *job = data;
    char hash[crypto_pwhash_STRBYTES];
    unsigned char secret[32];
    job->sql = "SELECT hash FROM users WHERE name = :user";
    run_sql(job);
    if (!copy_text(hash, sizeof hash, gn_buffer_slice(&job->result)) ||
        crypto_pwhash_str_verify(hash, job->password, strlen(job->password)) != 0)
        return;
    randombytes_buf(secret, sizeof secret);
    sodium_bin2hex(job->token, sizeof job->token, secret, sizeof secret);
    job->sql = "UPDATE users SET token = :token, expires = unixepoch() + 86400 WHERE name = :user";
    run_sql(job);
}

static void send_cookie(struct gn_exchange *x, struct job *job)
{
    char cookie[160];
    snprintf(cookie, sizeof cookie, "session=%s; Path=/; Secure; HttpOnly; SameSite=Strict", job->token);
    const struct gn_http_header field = gn_http_header_of("Set-Cookie", cookie);
    if (x && job->token[0])
        gn_exchange_respond(x, 204, (struct gn_http_headers){&field, 1}, gn_slice_str(""));
    else if (x)
        gn_exchange_refuse(x, 403, "the user name or the password is wrong");
}

static void on_login_form(struct gn_exchange *x, struct gn_slice form)
{
    struct job job = {.then = send_cookie};
    size_t len;
    if (gn_router_query((uint8_t *)job.user, &len, sizeof job.user - 1, form, "user") ||
        gn_router_query((uint8_t *)job.password, &len, sizeof job.password - 1, form, "password"))
        gn_exchange_refuse(x, 400, "expected the fields 'user' and 'password'");
    else
        start_job(x, check_password, &job);
}

static void log_in(struct gn_exchange *x, const struct gn_router_match *match)
{
    static const struct gn_exchange_handler handler = {.on_body = on_login_form};
    (void)match;
    x->handler = &handler;
    if (gn_exchange_collect(x, 1024))
        gn_exchange_abort(x);
}

/* ---- Middleware that waits ---- */

static void admit_user(struct gn_exchange *x, struct job *job)
{
    if (!x)
        return;
    if (!copy_text(job->user, sizeof job->user, gn_buffer_slice(&job->result))) {
        gn_exchange_refuse(x, 403, "the session is missing or has expired");
        return;
    }
    char *user = strdup(job->user);
    if (gn_middle_attach(x, "user", user, free) == GN_OK) {
        gn_middle_continue(x);
    } else {
        free(user);
        gn_exchange_refuse(x, 503, "out of memory");
    }
}

static bool require_login(struct gn_exchange *x, const void *config)
{
    struct job job = {.sql = "SELECT name FROM users WHERE token = :token AND expires > unixepoch()",
                      .then = admit_user};
    const struct gn_http_header *field = gn_http_headers_find(x->request.headers, "cookie");
    char cookies[8192], *rest = cookies;
    (void)config;
    if (field && copy_text(cookies, sizeof cookies, field->value))
        while (rest)
            sscanf(strsep(&rest, ";"), " session=%64[0-9a-f]", job.token);
    return start_job(x, run_sql, &job) && gn_middle_wait(x);
}

static const char *user_of(const struct gn_exchange *x)
{
    return gn_middle_attached(x, "user");
}

/* ---- Server-sent events ---- */

struct subscriber {
    LIST_ENTRY(subscriber) node;
    struct gn_exchange *x;
};
static LIST_HEAD(, subscriber) subscribers;

static void send_event(struct gn_exchange *x, const char *text)
{
    const enum gn_err err = gn_exchange_write(x, gn_slice_str(text));
    if (err && err != GN_E_CLOSED)
        gn_exchange_abort(x);
}

/* Sends `text` to the streams of `user`, or to all streams if `user` is NULL. */
static void broadcast(const char *user, const char *text)
{
    for (struct subscriber *s = LIST_FIRST(&subscribers), *next; s; s = next) {
        next = LIST_NEXT(s, node); /* An abort may free `s`. */
        if (!user || strcmp(user, user_of(s->x)) == 0)
            send_event(s->x, text);
    }
}

static void unsubscribe(struct gn_exchange *x, bool complete)
{
    struct subscriber *s = x->app;
    (void)complete;
    LIST_REMOVE(s, node);
    free(s);
}

static void subscribe(struct gn_exchange *x, const struct gn_router_match *match)
{
    static const struct gn_exchange_handler handler = {.on_drain = gn_exchange_end, .on_close = unsubscribe};
    const struct gn_http_header fields[] = {gn_http_header_of("Content-Type", "text/event-stream"),
                                            gn_http_header_of("Cache-Control", "no-store")};
    struct subscriber *s = malloc(sizeof *s);
    (void)match;
    if (!s || gn_exchange_start(x, 200, (struct gn_http_headers){fields, 2}, GN_EXCHANGE_UNKNOWN)) {
        free(s);
        gn_exchange_refuse(x, 503, "out of memory");
        return;
    }
    s->x = x;
    x->app = s;
    x->handler = &handler;
    LIST_INSERT_HEAD(&subscribers, s, node);
    send_event(x, ": connected\n\n");
}

/* ---- Uploads and downloads ---- */

struct upload {
    struct gn_multipart *parser;
    struct job job;
};

static enum gn_err on_part(void *data, const struct gn_multipart_part *part)
{
    struct job *job = data;
    /* A line break in the name would end the event that announces the file. */
    if (!part->filename || strpbrk(part->filename, "\r\n"))
        return GN_E_INVALID;
    return copy_text(job->name, sizeof job->name, gn_slice_str(part->filename)) ? GN_OK : GN_E_INVALID;
}

static enum gn_err on_part_data(void *data, const struct gn_multipart_part *part, struct gn_slice piece)
{
    struct job *job = data;
    (void)part;
    return gn_buffer_append(&job->data, NULL, piece.data, piece.len) ? GN_OK : GN_E_NO_MEMORY;
}

static void announce_upload(struct gn_exchange *x, struct job *job)
{
    char event[300];
    snprintf(event, sizeof event, "event: upload\ndata: %s\n\n", job->name);
    broadcast(job->user, event);
    GN_LOG(&logger, GN_LOG_INFO, "upload.saved", GN_F_STR("user", job->user), GN_F_U64("bytes", job->data.len));
    if (x)
        gn_exchange_respond(x, 201, (struct gn_http_headers){NULL, 0}, gn_slice_str("saved\n"));
}

static void on_upload_data(struct gn_exchange *x, struct gn_slice piece)
{
    struct upload *u = x->app;
    const enum gn_err err = gn_multipart_feed(u->parser, piece);
    if (err)
        gn_exchange_refuse(x, err == GN_E_LIMIT ? 413 : 400,
                           err == GN_E_INVALID ? "expected a file with a name" : gn_multipart_error(u->parser));
}

static void on_upload_end(struct gn_exchange *x)
{
    struct upload *u = x->app;
    if (gn_multipart_finish(u->parser) || !u->job.name[0])
        gn_exchange_refuse(x, 400, "expected a complete form with one file");
    else
        start_job(x, run_sql, &u->job);
}

static void on_upload_close(struct gn_exchange *x, bool complete)
{
    struct upload *u = x->app;
    (void)complete;
    gn_multipart_free(u->parser);
    gn_buffer_fini(&u->job.data, NULL);
    free(u);
}

static void upload(struct gn_exchange *x, const struct gn_router_match *match)
{
    static const struct gn_exchange_handler handler = {
        .on_data = on_upload_data, .on_end = on_upload_end, .on_close = on_upload_close};
    struct upload *u = calloc(1, sizeof *u);
    (void)match;
    if (!u) {
        gn_exchange_refuse(x, 503, "out of memory");
        return;
    }
    x->app = u;
    x->handler = &handler;
    u->job = (struct job){.sql = "REPLACE INTO files VALUES (:user, :name, :data)", .then = announce_upload};
    snprintf(u->job.user, sizeof u->job.user, "%s", user_of(x));
    const struct gn_multipart_config form = {
        .parts_max = 1, .on_part = on_part, .on_data = on_part_data, .data = &u->job};
    if (gn_multipart_new(&u->parser, &form, x->request.headers))
        gn_exchange_refuse(x, 415, "expected multipart/form-data");
    else if (gn_exchange_stream(x, UPLOAD_MAX))
        gn_exchange_abort(x);
}

static void send_file(struct gn_exchange *x, struct job *job)
{
    const struct gn_http_header type = gn_http_header_of("Content-Type", "application/octet-stream");
    if (x && job->status == SQLITE_ROW)
        gn_exchange_respond(x, 200, (struct gn_http_headers){&type, 1}, gn_buffer_slice(&job->result));
    else if (x)
        gn_exchange_refuse(x, 404, "you have no file with this name");
}

static void download(struct gn_exchange *x, const struct gn_router_match *match)
{
    struct job job = {.sql = "SELECT data FROM files WHERE user = :user AND name = :name", .then = send_file};
    snprintf(job.user, sizeof job.user, "%s", user_of(x));
    if (copy_text(job.name, sizeof job.name, gn_router_param(match, "name")))
        start_job(x, run_sql, &job);
    else
        gn_exchange_refuse(x, 400, "expected a file name of up to 255 bytes");
}

/* ---- Routes, TLS and shutdown ---- */

static struct gn_ratelimit_table attempts;
static const struct gn_middle_rate login_rate = {.table = &attempts};
static const struct gn_middle every_request[] = {{gn_middle_log, NULL}, {NULL, NULL}};
static const struct gn_middle rate_limited[] = {{gn_middle_rate, &login_rate}, {NULL, NULL}};
static const struct gn_middle logged_in[] = {{require_login, NULL}, {NULL, NULL}};
static const struct gn_uv_app_route routes[] = {
    {GN_HTTP_POST, "/login", log_in, rate_limited},
    {GN_HTTP_POST, "/files", upload, logged_in},
    {GN_HTTP_GET, "/files/{name}", download, logged_in},
    {GN_HTTP_GET, "/events", subscribe, logged_in},
    /* On a public address, add gn_middle_bearer. */
    {GN_HTTP_GET, "/metrics", gn_uv_app_metrics, NULL},
};

static void keep_streams_alive(uv_timer_t *timer)
{
    (void)timer;
    broadcast(NULL, ": keep-alive\n\n");
}

static void on_ready(const struct gn_addr *bound, void *timer)
{
    char text[GN_ADDR_TEXT_MAX];
    uv_timer_init(uv_default_loop(), timer);
    uv_timer_start(timer, keep_streams_alive, 15000, 15000);
    gn_addr_print(text, bound);
    printf("https://%s\n", text);
    fflush(stdout);
}

static void on_stop(void *timer)
{
    uv_close(timer, NULL);
}

static bool serve(const char *address)
{
    static uv_timer_t timer;
    const struct gn_uv_app_config config = {.loop = uv_default_loop(),
                                            .log = &logger,
                                            .data = &timer,
                                            .chain = every_request,
                                            .routes = routes,
                                            .routes_len = sizeof routes / sizeof *routes,
                                            .tls_cert = "cert.pem",
                                            .tls_key = "key.pem"};
    struct gn_uv_app_options options = {.on_ready = on_ready, .on_stop = on_stop};
    gn_ratelimit_table_init(&attempts, NULL, 1, 10, 4096); /* Each client gets ten attempts, and then one per second. */
    enum gn_err err = gn_addr_parse(&options.addr, address, strlen(address));
    if (!err)
        err = gn_uv_app_run(&config, &options);
    if (err)
        fprintf(stderr, "cannot serve on %s with cert.pem and key.pem: %s\n", address, gn_err_text(err));
    gn_ratelimit_table_fini(&attempts);
    return !err;
}

/* Creates the tables if necessary, and stores a user with the password from standard input. */
static bool add_user(const char *name)
{
    static const char *const statements[] = {
        "CREATE TABLE IF NOT EXISTS users (name PRIMARY KEY, hash, token UNIQUE, expires)",
        "CREATE TABLE IF NOT EXISTS files (user, name, data, PRIMARY KEY (user, name))",
        "REPLACE INTO users (name, hash) VALUES (:user, :data)"};
    struct job job = {.status = SQLITE_DONE};
    char hash[crypto_pwhash_STRBYTES];
    if (!copy_text(job.user, sizeof job.user, gn_slice_str(name)) || scanf("%255[^\n]", job.password) != 1 ||
        crypto_pwhash_str(hash, job.password, strlen(job.password), crypto_pwhash_OPSLIMIT_INTERACTIVE,
                          crypto_pwhash_MEMLIMIT_INTERACTIVE) != 0 ||
        !gn_buffer_append(&job.data, NULL, hash, strlen(hash))) {
        fprintf(stderr, "cannot add the user: expected a name of up to 63 bytes, and a password on standard input\n");
        return false;
    }
    for (size_t i = 0; i < 3 && job.status == SQLITE_DONE; i++) {
        job.sql = statements[i];
        run_sql(&job);
    }
    gn_buffer_fini(&job.data, NULL);
    return job.status == SQLITE_DONE;
}

int main(int argc, char **argv)
{
    bool ok = false;
    if (sodium_init() < 0 || gn_os_log_init(&sink, 2, GN_OS_LOG_TEXT, false))
        return 1;
    if (argc == 3 && strcmp(argv[1], "add") == 0)
        ok = add_user(argv[2]);
    else if (argc == 3 && strcmp(argv[1], "serve") == 0)
        ok = serve(argv[2]);
    else
        fprintf(stderr, "usage: filebox add USER | filebox serve IP:PORT\n");
    gn_os_log_fini(&sink);
    return ok ? 0 : 1;
}
