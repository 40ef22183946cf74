/* cli/web/site.h - the web server of one link: starts it, prints the link, and decides when the command ends. */
#ifndef GN_CLI_WEB_SITE_H
#define GN_CLI_WEB_SITE_H

#include "cli/term/progress.h"
#include "cli/web/listen.h"
#include "node/loop/loop.h"
#include "node/web/gate.h"

#define GN_WEB_CONNECTIONS_MAX 256U
#define GN_WEB_SITE_SIGNALS 3U
#define GN_WEB_NOTICE_MAX 512U

struct gn_web_via;

struct gn_web_status {
    uint64_t done, total; /* The bytes of the progress bar. */
    bool is_busy;         /* A transfer is making progress, so the command must not end. */
    bool is_confirming;   /* The arrival of a response is awaited, which briefly delays the effect of Ctrl-C. */
    bool is_complete;     /* No further transfer is expected. */
    bool is_asking;       /* A question is on the terminal, so no progress bar may be drawn. */
    int code;             /* If this is not 0, the command ends with this exit code as soon as it is not busy. */
};

/* The part of a site that sends or receives the files. */
struct gn_web_app {
    const char *title, *invitation; /* The markup of the first page. */
    const char *activity;           /* The label of the progress bar. */
    bool has_chooser; /* The visitor can start further transfers, so an open page keeps the link open for longer. */
    /* The path after the link that downloads everything, or NULL if the site has no downloads. */
    const char *(*download_path)(void *data);
    void (*on_started)(void *data); /* Is called after the link was printed. May be NULL. */
    void (*on_request)(void *data, const struct gn_web_request *r);
    /* Is called ten times per second, and fills the zeroed `out`. */
    void (*poll)(void *data, struct gn_web_status *out);
    /* Reports that the gateway has delivered the response to its request with this number. May be NULL. */
    void (*on_delivered)(void *data, uint64_t request);
};

/* The caller zeroes the struct, and sets `cli`, `app` and `data`. The application may use the fields from `group` to
 * `is_gateway_busy`, and may set `notice`, and `status.is_asking` before the next poll. */
struct gn_web_site {
    struct gn_cli *cli;
    const struct gn_web_app *app;
    void *data;
    struct gn_group group;
    struct gn_progress bar;
    bool has_expired;          /* The timeout has passed. Running transfers may finish, but no new one may start. */
    gn_time_us interrupted_at; /* The time at which the user pressed Ctrl-C, or 0. */
    bool is_question_hidden;   /* A message has followed the question, which the application must repeat. */
    bool is_gateway_busy;      /* The gateway has reported that it is responding to a browser. */
    char notice[GN_WEB_NOTICE_MAX]; /* Sentences in UTF-8 that every open page shows, or an empty string. */
    uv_loop_t own_loop, *loop;
    uv_signal_t signals[GN_WEB_SITE_SIGNALS];
    struct gn_uv_http_server *server;
    struct gn_web_gate gate;
    struct gn_web_listener listener;
    struct gn_web_via *via; /* NULL without --via. */
    struct gn_alarm tick;
    struct gn_web_status status;
    gn_time_us began, active_at;
    unsigned visitors_shown, closing;
    bool is_interrupted, is_page_open, has_hinted, has_ended;
    int code;
};

/* Serves the link until the command ends. When the function returns, every request and job has ended. The result is
 * GN_EXIT_DONE only if the status is complete. GN_EXIT_TIMEOUT and GN_EXIT_INTERRUPTED after the link was printed are
 * left for the caller to explain, and then `has_ended` is true. */
int gn_web_site_run(struct gn_web_site *s);

#endif
