/* cli/commands/node/top.c - the command `top`, a live view of the node's peers, transfers, lookups and traffic. */
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/signalfd.h>
#include <termios.h>
#include <unistd.h>

#include "base/check.h"
#include "base/os_clock.h"
#include "base/units.h"
#include "cli/commands/common/cmd.h"
#include "cli/term/table.h"

#define PIPE_WIDTH 80U     /* The line width to use when stdout is not a terminal. */
#define UNKNOWN_RTT_MS 1e9 /* Stands in for an unmeasured round-trip time, so that such peers are sorted last. */

/* The node's responses at one point in time. */
struct snapshot {
    json_t *node, *peers, *transfers, *history;
    gn_time_us at;
};

static void free_snapshot(struct snapshot *l)
{
    json_decref(l->node);
    json_decref(l->peers);
    json_decref(l->transfers);
    json_decref(l->history);
    *l = (struct snapshot){.node = NULL};
}

static int take_snapshot(struct gn_cli *cli, struct snapshot *out)
{
    *out = (struct snapshot){.at = gn_os_clock_now()};
    const struct {
        const char *target;
        json_t **answer;
    } wanted[] = {{"/v1/node", &out->node},
                  {"/v1/peers", &out->peers},
                  {"/v1/transfers", &out->transfers},
                  {"/v1/history", &out->history}};
    int code = GN_EXIT_DONE;
    for (size_t i = 0; !code && i < GN_ARRAY_LEN(wanted); i++)
        code = gn_cli_request(cli, &(struct gn_rpc_request){.method = "GET", .target = wanted[i].target}, GN_SECONDS(5),
                              NULL, wanted[i].answer);
    return code;
}

/* ---- Rendering ---- */

/* Formats the rate of the byte counter `name` between two snapshots, or since the node started if `before` is empty. */
static void show_rate(char out[GN_UNITS_TEXT_MAX + 2U], const struct snapshot *before, const struct snapshot *now,
                      const char *name)
{
    char size[GN_UNITS_TEXT_MAX];
    const double seconds =
        before->node ? (double)(now->at - before->at) / 1e6 : gn_cli_number(now->node, "uptime_ms") / 1e3;
    const double bytes = gn_cli_number(now->node, name) - (before->node ? gn_cli_number(before->node, name) : 0);
    gn_units_show_size(size, seconds > 0 && bytes > 0 ? (uint64_t)(bytes / seconds) : 0);
    (void)snprintf(out, GN_UNITS_TEXT_MAX + 2U, "%s/s", size);
}

static void show_node(FILE *out, const struct snapshot *before, const struct snapshot *now)
{
    char up[GN_UNITS_TEXT_MAX], in_rate[GN_UNITS_TEXT_MAX + 2U], out_rate[GN_UNITS_TEXT_MAX + 2U];
    gn_units_show_duration(up, (gn_time_us)(gn_cli_number(now->node, "uptime_ms") * 1000));
    show_rate(in_rate, before, now, "bytes_in");
    show_rate(out_rate, before, now, "bytes_out");
    (void)fprintf(out, "%.8s  up %s, %s, version %s\n", gn_cli_text(now->node, "id"), up,
                  json_is_true(json_object_get(now->node, "ready")) ? "ready" : "joining",
                  gn_cli_text(now->node, "version"));
    (void)fprintf(out, "peers    %.0f known, %.0f connected; estimated network size %.0f\n",
                  gn_cli_number(now->node, "peers"), gn_cli_number(now->node, "connections"),
                  gn_cli_number(now->node, "network_size"));
    (void)fprintf(out, "traffic  %s in, %s out\n", in_rate, out_rate);
}

/* Prints the lookup statistics of the last complete interval in the node's history. */
static void show_lookups(FILE *out, const struct snapshot *now)
{
    const json_t *samples = json_object_get(now->history, "samples");
    const size_t len = json_array_size(samples);
    if (len < 2) {
        (void)fputs("lookups  not measured yet\n", out);
        return;
    }
    const json_t *last = json_array_get(samples, len - 1), *previous = json_array_get(samples, len - 2);
    const double count = gn_cli_number(last, "lookups") - gn_cli_number(previous, "lookups");
    const double seconds = gn_cli_number(last, "at") - gn_cli_number(previous, "at");
    (void)fprintf(out, "lookups  %.0f per minute", seconds > 0 ? count * 60 / seconds : 0);
    if (json_is_number(json_object_get(last, "lookup_ms")))
        (void)fprintf(out, ", %.0f ms each", gn_cli_number(last, "lookup_ms"));
    if (json_is_number(json_object_get(last, "rtt_ms")))
        (void)fprintf(out, "; round trip %.1f ms", gn_cli_number(last, "rtt_ms"));
    (void)fputc('\n', out);
}

static bool is_running(const json_t *transfer)
{
    const char *state = gn_cli_text(transfer, "state");
    return strcmp(state, "done") != 0 && strcmp(state, "failed") != 0 && strcmp(state, "cancelled") != 0;
}

static void show_transfers(FILE *out, const struct snapshot *now, size_t width)
{
    static const struct gn_listing_column columns[] = {{.title = "transfer"},
                                                       {.title = "done", .right = true},
                                                       {.title = "size", .right = true, .drop = 1},
                                                       {.title = "speed", .right = true},
                                                       {.title = "providers", .right = true, .drop = 2},
                                                       {.title = "state", .drop = 3},
                                                       {0}};
    struct gn_listing l;
    const json_t *t = NULL;
    size_t i = 0;
    gn_listing_init(&l, columns);
    json_array_foreach(json_object_get(now->transfers, "transfers"), i, t)
    {
        char done[16], size[GN_UNITS_TEXT_MAX], rate[GN_UNITS_TEXT_MAX], speed[GN_UNITS_TEXT_MAX + 2U], from[32];
        const double all = gn_cli_number(t, "size"), have = gn_cli_number(t, "have");
        if (!is_running(t))
            continue;
        (void)snprintf(done, sizeof done, "%.0f%%", all > 0 ? (double)(uint64_t)(100 * have / all) : 0);
        gn_units_show_size(size, (uint64_t)all);
        gn_units_show_size(rate, (uint64_t)gn_cli_number(t, "rate"));
        (void)snprintf(speed, sizeof speed, "%s/s", rate);
        (void)snprintf(from, sizeof from, "%.0f", gn_cli_number(t, "providers"));
        const char *const cells[] = {gn_cli_text(t, "name"), done, size, speed, from, gn_cli_text(t, "state")};
        gn_listing_add(&l, cells);
    }
    if (l.rows > 0)
        (void)fputc('\n', out);
    gn_listing_print(&l, out, width);
    gn_listing_fini(&l);
}

static void show_uploads(FILE *out, const struct snapshot *now, size_t width)
{
    static const struct gn_listing_column columns[] = {
        {.title = "upload"}, {.title = "to peer", .id = true}, {.title = "sent", .right = true}, {0}};
    struct gn_listing l;
    const json_t *upload = NULL;
    size_t i = 0;
    gn_listing_init(&l, columns);
    json_array_foreach(json_object_get(now->transfers, "uploads"), i, upload)
    {
        char sent[GN_UNITS_TEXT_MAX];
        const char *name = json_string_value(json_object_get(upload, "name"));
        gn_units_show_size(sent, (uint64_t)gn_cli_number(upload, "sent"));
        const char *const cells[] = {name ? name : gn_cli_text(upload, "root"), gn_cli_text(upload, "peer"), sent};
        gn_listing_add(&l, cells);
    }
    if (l.rows > 0)
        (void)fputc('\n', out);
    gn_listing_print(&l, out, width);
    gn_listing_fini(&l);
}

static int by_round_trip(const void *a, const void *b)
{
    const json_t *const *x = a, *const *y = b;
    const json_t *p = json_object_get(*x, "rtt_ms"), *q = json_object_get(*y, "rtt_ms");
    const double first = json_is_number(p) ? json_number_value(p) : UNKNOWN_RTT_MS;
    const double second = json_is_number(q) ? json_number_value(q) : UNKNOWN_RTT_MS;
    return (first > second) - (first < second);
}

/* Prints the connected peers, sorted by round-trip time. */
static void show_peers(FILE *out, const struct snapshot *now, size_t width)
{
    static const struct gn_listing_column columns[] = {{.title = "connected peer", .id = true, .drop = 2},
                                                       {.title = "address"},
                                                       {.title = "round trip", .right = true},
                                                       {.title = "path", .drop = 1},
                                                       {0}};
    const json_t *peers = json_object_get(now->peers, "peers"), *peer = NULL;
    const json_t **sorted = calloc(json_array_size(peers) + 1, sizeof *sorted);
    struct gn_listing l;
    size_t i = 0, len = 0;
    json_array_foreach(peers, i, peer)
    {
        if (sorted && json_is_true(json_object_get(peer, "connected")))
            sorted[len++] = peer;
    }
    if (len > 0)
        qsort(sorted, len, sizeof(const json_t *), by_round_trip);
    gn_listing_init(&l, columns);
    for (i = 0; i < len; i++) {
        char rtt[32] = "-";
        if (json_is_number(json_object_get(sorted[i], "rtt_ms")))
            (void)snprintf(rtt, sizeof rtt, "%.1f ms", gn_cli_number(sorted[i], "rtt_ms"));
        const char *const cells[] = {gn_cli_text(sorted[i], "id"), gn_cli_text(sorted[i], "address"), rtt,
                                     gn_cli_text(sorted[i], "path")};
        gn_listing_add(&l, cells);
    }
    if (len > 0)
        (void)fputc('\n', out);
    gn_listing_print(&l, out, width);
    gn_listing_fini(&l);
    free(sorted);
}

static char *draw(const struct snapshot *before, const struct snapshot *now, size_t width)
{
    char *text = NULL;
    size_t len = 0;
    FILE *out = open_memstream(&text, &len);
    if (!out)
        return NULL;
    show_node(out, before, now);
    show_lookups(out, now);
    show_transfers(out, now, width);
    show_uploads(out, now, width);
    show_peers(out, now, width);
    (void)fclose(out);
    return text;
}

/* ---- The terminal ---------------------------------------------------------------------------------------------- */

struct screen {
    int signals; /* A signalfd that receives termination signals and SIGWINCH. */
    struct termios before;
    bool changed; /* True if the terminal settings in `before` must be restored. */
};

static void open_screen(struct screen *s)
{
    sigset_t wanted;
    (void)sigemptyset(&wanted);
    const int numbers[] = {SIGINT, SIGTERM, SIGHUP, SIGWINCH};
    for (size_t i = 0; i < GN_ARRAY_LEN(numbers); i++)
        (void)sigaddset(&wanted, numbers[i]);
    (void)sigprocmask(SIG_BLOCK, &wanted, NULL);
    s->signals = signalfd(-1, &wanted, SFD_CLOEXEC);
    s->changed = tcgetattr(STDIN_FILENO, &s->before) == 0;
    if (s->changed) { /* Read each key immediately, and do not echo it. */
        struct termios raw = s->before;
        raw.c_lflag &= ~(tcflag_t)(ICANON | ECHO);
        (void)tcsetattr(STDIN_FILENO, TCSANOW, &raw);
    }
    (void)fputs("\033[?1049h\033[?25l", stdout); /* Switch to the alternate screen and hide the cursor. */
}

static void close_screen(struct screen *s)
{
    (void)fputs("\033[?25h\033[?1049l", stdout);
    (void)fflush(stdout);
    if (s->changed)
        (void)tcsetattr(STDIN_FILENO, TCSANOW, &s->before);
    if (s->signals >= 0)
        (void)close(s->signals);
}

/* Draws as many lines of `text` as fit on the screen. The old frame is overwritten in place to avoid flicker. */
static void paint(const char *text)
{
    struct winsize size;
    if (ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) != 0 || size.ws_row < 2)
        size.ws_row = 24; /* The terminal does not report its size. */
    (void)fputs("\033[H", stdout);
    for (unsigned row = 1; *text && row < size.ws_row; row++) {
        const size_t len = strcspn(text, "\n");
        (void)printf("%.*s\033[K\n", (int)len, text);
        text += len + (text[len] == '\n');
    }
    (void)fputs("\033[J", stdout);
    (void)fflush(stdout);
}

/* Waits until the next frame is due. Returns false if the user wants to quit. */
static bool wait_for_frame(const struct screen *s, gn_time_us interval)
{
    struct pollfd ready[] = {{.fd = s->signals, .events = POLLIN},
                             {.fd = s->changed ? STDIN_FILENO : -1, .events = POLLIN}};
    struct signalfd_siginfo info;
    char key = 0;
    if (poll(ready, GN_ARRAY_LEN(ready), (int)(interval / 1000U)) <= 0)
        return true;
    if (ready[0].revents && read(s->signals, &info, sizeof info) == (ssize_t)sizeof info)
        return info.ssi_signo == SIGWINCH;
    if (ready[1].revents && read(STDIN_FILENO, &key, 1) != 1)
        return false; /* The terminal was closed. */
    return key != 'q' && key != 'Q';
}

static int watch_node(struct gn_cli *cli, gn_time_us interval)
{
    struct screen screen;
    struct snapshot before = {.node = NULL}, now;
    /* Fetch the first snapshot before switching to the alternate screen, so that an error message stays visible. */
    int code = take_snapshot(cli, &now);
    bool ended = false;
    if (code) {
        free_snapshot(&now);
        return code;
    }
    open_screen(&screen);
    while (!code) {
        char *text = draw(&before, &now, gn_listing_width());
        paint(text ? text : "out of memory\n");
        free(text);
        if (!wait_for_frame(&screen, interval))
            break;
        ended = !gn_cli_has_node(cli);
        if (ended)
            break;
        free_snapshot(&before);
        before = now;
        code = take_snapshot(cli, &now);
    }
    free_snapshot(&before);
    free_snapshot(&now);
    close_screen(&screen);
    return ended ? gn_cli_fail(GN_EXIT_NO_NODE, "top: the node has stopped") : code;
}

static int cmd_top(struct gn_cli *cli)
{
    const char *text = gn_cli_value(cli, "interval");
    gn_time_us interval = GN_SECONDS(1);
    struct snapshot none = {.node = NULL}, now;
    if (text && (gn_units_parse_duration(&interval, text, strlen(text)) != GN_OK || interval < GN_MS(100) ||
                 interval > GN_HOURS(1)))
        return gn_cli_fail(GN_EXIT_USAGE, "invalid --interval '%.40s': expected a duration from 100ms to 1h", text);
    const size_t width = gn_listing_width();
    if (width && !cli->json)
        return watch_node(cli, interval);
    int code = take_snapshot(cli, &now);
    char *frame = code || cli->json ? NULL : draw(&none, &now, PIPE_WIDTH);
    if (frame)
        (void)fputs(frame, stdout);
    if (!code && cli->json) {
        json_t *all = json_pack("{s:O,s:O,s:O,s:O*}", "node", now.node, "peers", json_object_get(now.peers, "peers"),
                                "transfers", json_object_get(now.transfers, "transfers"), "uploads",
                                json_object_get(now.transfers, "uploads"));
        gn_cli_print_json(all);
        json_decref(all);
    }
    free(frame);
    free_snapshot(&now);
    return code;
}

static const struct gn_cli_option top_options[] = {
    {"interval", 0, "T", "time between updates, from 100ms to 1h (default 1s)"},
    {0},
};

const struct gn_cli_command gn_cli_cmd_top = {
    .name = "top",
    .args = "",
    .summary = "monitor peers, transfers, lookups and traffic",
    .help = "Shows a live view of the node until you press q or Ctrl-C. In a pipe, prints the view once.",
    .options = top_options,
    .run = cmd_top,
};
