/* cli/web/site.c - runs the event loop and the HTTP server of a link. */
#include "cli/web/site.h"

#include <errno.h>
#include <signal.h>
#include <unistd.h>

#include "base/os_clock.h"
#include "cli/commands/common/cmd.h"
#include "cli/term/qr.h"
#include "cli/web/via.h"
#include "node/web/page.h"
#include "transport/http/receipt.h"
#include "transport/http/server/admission.h"
#include "transport/http/uri.h"

#define TICK GN_MS(100)
#define LINK_LIFETIME GN_MINUTES(60)
/* A browser may ask its user where to save a file, and then request the file again. */
#define LINGER GN_MINUTES(1)
#define LINGER_CHOOSING GN_MINUTES(10) /* A phone suspends the page while its user picks photos. */
#define LINGER_FAILED GN_SECONDS(2)    /* An uploading page needs this long to learn of a failure. */
#define LINGER_NOTICE GN_SECONDS(5)    /* An open page asks for the notice every 3 s. */
#define CONFIRMATION_WAIT GN_MS(GN_HTTP_RECEIPT_GRACE_MS + 1000U) /* The longest delay of Ctrl-C. */
#define HINT_DELAY GN_SECONDS(30)
#define IDLE_TIMEOUT GN_SECONDS(20)
#define QUEUE_MAX (128U * 1024U)
#define VISITORS_SHOWN_MAX 100U
#define PASS_WARNING "to select 'Advanced' or 'Show Details', and then to proceed to the site"

/* Returns the sentences that explain the end of the link, or an empty string while the link is open. */
static const char *explain_end(const struct gn_web_site *s)
{
    if (s->has_expired)
        return "This link has expired. Ask for a new link.";
    return s->interrupted_at || s->status.code ? "This link has ended. Ask for a new link." : "";
}

/* The page asks with HEAD, so the text is in a header field. */
static void respond_to_watcher(const struct gn_web_site *s, struct gn_exchange *x)
{
    char text[GN_WEB_NOTICE_MAX + 64U], coded[3U * sizeof text] = "";
    const char *end = explain_end(s);
    struct gn_web_fields fields;
    struct gn_writer w;
    (void)snprintf(text, sizeof text, "%s%s%s", s->notice, s->notice[0] && end[0] ? " " : "", end);
    gn_writer_init(&w, (uint8_t *)coded, sizeof coded - 1U);
    gn_uri_encode(&w, gn_slice_str(text));
    gn_web_fields_init(&fields, "text/plain; charset=utf-8");
    if (text[0])
        gn_web_fields_add(&fields, "X-Notice", coded);
    gn_web_respond(x, end[0] ? 410 : 204, &fields, gn_slice_str(""));
}

static void on_site_request(struct gn_exchange *x)
{
    struct gn_web_site *s = x->server_app;
    struct gn_web_request request;
    if (!gn_web_gate_admit(&s->gate, &request, x))
        return;
    const bool is_watcher = gn_http_slice_is(request.path, "/link"); /* The request is from page/link.js. */
    if (!s->status.code && (!is_watcher || x->request.method != GN_HTTP_HEAD))
        s->active_at = gn_os_clock_boot();
    if (is_watcher) {
        s->is_page_open = x->request.method != GN_HTTP_DELETE;
        respond_to_watcher(s, x);
    } else {
        s->app->on_request(s->data, &request);
    }
}

static void on_visitor(void *data, const char *address, bool is_admitted)
{
    char shown[GN_ADDR_TEXT_MAX];
    struct gn_web_site *s = data;
    if (s->visitors_shown == VISITORS_SHOWN_MAX)
        return;
    s->visitors_shown++;
    gn_cli_sanitize(shown, sizeof shown, address);
    gn_progress_end(&s->bar);
    if (s->status.is_asking && !s->is_question_hidden && !s->cli->quiet) {
        (void)fputc('\n', stderr);
        s->is_question_hidden = true;
    }
    if (is_admitted)
        gn_cli_say(s->cli, "a browser at %s has opened the link", shown);
    else
        gn_cli_say(s->cli, "refused a second browser, at %s. Pass --many to admit several browsers", shown);
}

static void end_site(struct gn_web_site *s, int code)
{
    s->has_ended = true;
    s->code = s->status.code ? s->status.code : s->status.is_complete ? GN_EXIT_DONE : code;
}

/* Explains why no request has arrived. A browser that shows its certificate warning has connected, but sent nothing. */
static void print_hint(const struct gn_web_site *s)
{
    if (s->listener.fingerprint[0] && gn_uv_http_server_counters(s->server)->accepted > 0)
        gn_cli_say(s->cli, "a device has connected, but has not opened the link yet. If its browser warns about the "
                           "certificate, tell the visitor " PASS_WARNING);
    else
        gn_cli_say(s->cli,
                   "no browser has connected yet. The other device may be in another Wi-Fi network or in a guest "
                   "network, or this machine's firewall may block TCP port %u. Use --port or --listen to choose the "
                   "address",
                   s->listener.port);
}

static void show_progress(struct gn_web_site *s, gn_time_us now)
{
    if (!s->has_hinted && !s->gate.was_reached && !s->via && now - s->began >= HINT_DELAY) {
        s->has_hinted = true;
        print_hint(s);
    }
    if (s->status.is_busy && !s->status.is_asking)
        gn_progress_update(&s->bar, s->app->activity, s->status.done, s->status.total, 0);
    else
        gn_progress_end(&s->bar);
}

static void on_site_tick(void *data)
{
    struct gn_web_site *s = data;
    const gn_time_us now = gn_os_clock_boot();
    s->status = (struct gn_web_status){.code = GN_EXIT_DONE};
    s->app->poll(s->data, &s->status);
    const enum gn_web_via_state via = s->via ? gn_web_via_poll(s->via, &s->bar) : GN_WEB_VIA_IDLE;
    s->is_gateway_busy = via == GN_WEB_VIA_BUSY;
    /* A gateway buffers data, so its response to the browser ends later than ours. */
    const bool is_busy = s->status.is_busy || s->status.is_confirming || (s->is_gateway_busy && s->status.is_complete);
    if (!s->interrupted_at && (s->is_interrupted || via == GN_WEB_VIA_INTERRUPTED))
        s->interrupted_at = now;
    if (s->status.is_busy || s->status.is_confirming)
        s->active_at = now;
    s->has_expired = now - s->began >= (s->cli->timeout_us ? s->cli->timeout_us : LINK_LIFETIME);
    show_progress(s, now);
    const gn_time_us linger = s->is_page_open && s->app->has_chooser ? LINGER_CHOOSING : LINGER;
    const gn_time_us linger_failed = s->is_page_open && s->notice[0] ? LINGER_NOTICE : LINGER_FAILED;
    const bool awaits_result = s->status.is_confirming && !s->status.is_complete && !s->status.code;
    if (s->interrupted_at && (!awaits_result || now - s->interrupted_at >= CONFIRMATION_WAIT))
        end_site(s, GN_EXIT_INTERRUPTED);
    else if (via == GN_WEB_VIA_REFUSED)
        end_site(s, GN_EXIT_REFUSED);
    else if (s->has_expired && !is_busy)
        end_site(s, GN_EXIT_TIMEOUT);
    else if (s->status.code && !is_busy && now - s->active_at >= linger_failed)
        end_site(s, s->status.code);
    else if (s->status.is_complete && !s->gate.admits_many && !is_busy && now - s->active_at >= linger)
        end_site(s, GN_EXIT_DONE);
}

/* The first command presses Continue, and can be repeated because it also reads the cookie. */
static void print_curl_commands(const struct gn_web_site *s, const char *url)
{
    const char *path = s->app->download_path(s->data), *flags = s->listener.fingerprint[0] ? "-fk" : "-f";
    if (s->gate.admits_many)
        gn_cli_say(s->cli, "without a browser, run:\n  curl %s -OJ '%s%s'", flags, url, path);
    else
        gn_cli_say(s->cli,
                   "without a browser, run:\n  curl %ssS -b ghostnet.cookies -c ghostnet.cookies -d '' '%s' &&\n"
                   "  curl %s -b ghostnet.cookies -OJ '%s%s'",
                   flags, url, flags, url, path);
}

static int print_link(const struct gn_web_site *s)
{
    char url[GN_WEB_ORIGIN_MAX + GN_WEB_TOKEN_LEN + 2U];
    const struct gn_cli *cli = s->cli;
    (void)snprintf(url, sizeof url, "%s/%s/", s->gate.origin, s->gate.secret);
    if (!cli->quiet && !cli->json && isatty(STDERR_FILENO))
        gn_qr_print(stderr, url);
    (void)printf(cli->json ? "{\"url\":\"%s\"}\n" : "%s\n", url);
    if (fflush(stdout) != 0)
        return gn_cli_fail(GN_EXIT_FAILED, "cannot write the link to stdout: %s", strerror(errno));
    if (!cli->json && s->app->on_started)
        s->app->on_started(s->data);
    if (!cli->json)
        gn_cli_say(cli, "open this link in a browser%s, and keep this command running",
                   s->via ? "" : " that can reach this machine, for example in the same LAN");
    if (!cli->json && s->app->download_path)
        print_curl_commands(s, url);
    if (s->via)
        gn_cli_warn("the gateway sees the files. Use it only if you trust its operator");
    else if (!s->listener.is_encrypted)
        gn_cli_warn("this link is not encrypted, so others in the network can read the files. Use it only on a network "
                    "that you trust");
    else if (s->listener.fingerprint[0])
        gn_cli_say(cli,
                   "the link is encrypted with a self-signed certificate, so the browser will show a warning. Tell the "
                   "visitor " PASS_WARNING ". The certificate's SHA-256 fingerprint is\n%s",
                   s->listener.fingerprint);
    return GN_EXIT_DONE;
}

static int serve_link(struct gn_web_site *s)
{
    const struct gn_uv_http_server_config config = {.alloc = gn_alloc_default(),
                                                    .loop = s->loop,
                                                    .connections_max = GN_WEB_CONNECTIONS_MAX,
                                                    .write_queue_max = QUEUE_MAX,
                                                    .idle_timeout_us = IDLE_TIMEOUT,
                                                    .on_request = on_site_request,
                                                    .app = s};
    s->gate = (struct gn_web_gate){.title = s->app->title,
                                   .invitation = s->app->invitation,
                                   .admits_many = gn_cli_value(s->cli, "many") != NULL,
                                   .is_behind_gateway = s->via != NULL,
                                   .on_visitor = on_visitor,
                                   .data = s};
    enum gn_err err = gn_web_gate_token(s->gate.secret);
    err = err ? err : gn_uv_http_server_new(&s->server, &config);
    if (err)
        return gn_cli_fail(GN_EXIT_FAILED, "cannot start the web server: %s", gn_err_text(err));
    gn_uv_http_server_share_fairly(s->server);
    if (s->via)
        gn_web_via_watch(s->via, s->app->on_delivered, s->data);
    int code = s->via ? gn_web_via_register(s->via, s->listener.origin, s->server, s->gate.secret)
                      : gn_web_listen(&s->listener, s->server, s->cli);
    memcpy(s->gate.origin, s->listener.origin, sizeof s->gate.origin);
    code = code ? code : print_link(s);
    if (code)
        return code;
    s->began = s->active_at = gn_os_clock_boot();
    gn_alarm_init(&s->tick, &s->group, on_site_tick, s);
    gn_alarm_repeat(&s->tick, TICK, TICK);
    while (!s->has_ended)
        (void)uv_run(s->loop, UV_RUN_ONCE);
    gn_alarm_stop(&s->tick);
    return s->code;
}

static void on_site_signal(uv_signal_t *handle, int number)
{
    (void)number;
    ((struct gn_web_site *)handle->data)->is_interrupted = true;
}

/* With a gateway, the temporary node blocks the signals and reports them instead. */
static void watch_site_signals(struct gn_web_site *s)
{
    static const int numbers[GN_WEB_SITE_SIGNALS] = {SIGINT, SIGTERM, SIGHUP};
    for (size_t i = 0; i < GN_WEB_SITE_SIGNALS; i++) {
        struct sigaction action;
        (void)uv_signal_init(s->loop, &s->signals[i]);
        s->signals[i].data = s;
        if (numbers[i] != SIGHUP || (sigaction(SIGHUP, NULL, &action) == 0 && action.sa_handler != SIG_IGN))
            (void)uv_signal_start(&s->signals[i], on_site_signal, numbers[i]); /* nohup ignores SIGHUP. */
    }
}

static void on_site_part_closed(void *data)
{
    ((struct gn_web_site *)data)->closing--;
}

static void close_site(struct gn_web_site *s)
{
    gn_progress_end(&s->bar);
    s->closing = s->server ? 1U : 0U;
    if (s->server)
        gn_uv_http_server_drain(s->server, 0, on_site_part_closed, s);
    while (s->closing > 0)
        (void)uv_run(s->loop, UV_RUN_ONCE);
    gn_uv_http_server_free(s->server);
    for (size_t i = 0; i < GN_WEB_SITE_SIGNALS; i++)
        gn_group_close_handle(&s->group, &s->signals[i]);
    s->closing = 1;
    gn_group_close(&s->group, on_site_part_closed, s);
    while (s->closing > 0)
        (void)uv_run(s->loop, UV_RUN_ONCE);
}

int gn_web_site_run(struct gn_web_site *s)
{
    int code = GN_EXIT_DONE;
    gn_progress_init(&s->bar, s->cli);
    if (gn_cli_value(s->cli, "via"))
        code = gn_web_via_open(&s->via, &s->loop, s->cli);
    else if (uv_loop_init(&s->own_loop) == 0)
        s->loop = &s->own_loop;
    else
        code = gn_cli_fail(GN_EXIT_FAILED, "cannot start the web server: too many open files");
    if (!code) {
        gn_group_init(&s->group, s->loop, NULL, NULL, NULL);
        watch_site_signals(s);
        code = serve_link(s);
        close_site(s);
    }
    gn_web_via_close(s->via);
    if (s->loop == &s->own_loop)
        (void)uv_loop_close(s->loop);
    return code;
}
