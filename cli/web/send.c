/* cli/web/send.c - the command `send --web`: the page that lists the files, and the messages on the terminal. */
#include <stdlib.h>

#include "base/check.h"
#include "base/units.h"
#include "base/utf8.h"
#include "cli/commands/common/cmd.h"
#include "cli/web/listing.h"
#include "cli/web/options.h"
#include "cli/web/site.h"
#include "node/gateway/messages.h"
#include "node/web/download.h"
#include "node/web/page.h"

#define LISTED_MAX 1000U /* Maximum number of files inside folders that the page lists. */
#define SHOWN_MAX 512U
#define NOTICE_NAME_MAX 300U
#define FAILURES_SHOWN_MAX 100U
#define REPORT_TIMEOUT (3U * GN_GATEWAY_HEARTBEAT) /* An idle gateway will not confirm a response of this age. */

struct web_sending {
    struct gn_web_site site;
    struct gn_web_outbox outbox;
    struct gn_web_downloads downloads;
    bool was_complete;
};

/* ---- The page ---- */

static void add_link(struct gn_web_page *page, const char *kind, size_t number, const char *name, uint64_t bytes)
{
    char size[GN_UNITS_TEXT_MAX];
    gn_units_show_size(size, bytes);
    gn_web_page_markup(page, "<a href=\"%s/%zu\"><span class=\"name\">", kind, number);
    gn_web_page_text(page, name);
    gn_web_page_markup(page, "%s</span> <span class=\"size\">%s</span></a>\n", strcmp(kind, "zip") == 0 ? ".zip" : "",
                       size);
}

/* Lists at most `*budget` files of a folder, and reduces the budget. */
static void list_folder(struct gn_web_page *page, size_t *budget, const struct gn_web_outbox *o,
                        const struct gn_web_item *item)
{
    size_t listed = 0;
    gn_web_page_markup(page, "<details><summary>%zu file%s in this folder</summary>\n<ul>\n", item->files,
                       gn_cli_plural((double)item->files));
    for (size_t i = item->first; i < item->first + item->len && listed < *budget; i++) {
        const struct gn_zip_member *member = &o->entries[i].member;
        if (member->is_folder)
            continue;
        gn_web_page_markup(page, "<li>");
        add_link(page, "file", i + 1U, member->name + strlen(item->name) + 1U, member->size);
        gn_web_page_markup(page, "</li>\n");
        listed++;
    }
    if (listed < item->files)
        gn_web_page_markup(page, "<li class=\"more\">%zu more in the archive</li>\n", item->files - listed);
    gn_web_page_markup(page, "</ul>\n</details>\n");
    *budget -= listed;
}

static const char *download_advice(const struct gn_web_site *site)
{
    /* Chromium applies the visitor's exception for the certificate only to the page's own connections, so a download
     * can resume only over a connection that page/link.js has opened. */
    if (site->listener.fingerprint[0])
        return "<p class=\"advice\">Keep this page open, so that your browser can resume an interrupted "
               "download.</p>\n";
    if (!site->via && !site->listener.is_encrypted)
        return "<p class=\"advice\">If your browser blocks a download as insecure, choose Keep in its list of "
               "downloads.</p>\n";
    return "";
}

static void show_files(const struct gn_web_outbox *o, const struct gn_web_request *r, const char *advice)
{
    char size[GN_UNITS_TEXT_MAX];
    struct gn_web_page page;
    size_t budget = LISTED_MAX;
    gn_units_show_size(size, o->items[0].size);
    gn_web_page_init(&page, "Files for you");
    gn_web_page_markup(&page, "%s\n<p>%zu file%s, %s. Select a name to download it.</p>\n", r->notice,
                       o->items[0].files, gn_cli_plural((double)o->items[0].files), size);
    gn_web_page_markup(&page, "%s", advice);
    if (o->items[0].is_folder)
        gn_web_page_markup(&page, "<p><a class=\"button\" href=\"zip/0\">Download all</a></p>\n");
    gn_web_page_markup(&page, "<ul class=\"files\">\n");
    for (size_t i = 1; i < o->items_len; i++) {
        const struct gn_web_item *item = &o->items[i];
        gn_web_page_markup(&page, "<li>");
        add_link(&page, item->is_folder ? "zip" : "file", item->is_folder ? i : item->first + 1U, item->name,
                 item->size);
        if (item->is_folder && item->files > 0)
            list_folder(&page, &budget, o, item);
        gn_web_page_markup(&page, "</li>\n");
    }
    gn_web_page_respond(&page, r->x, 200, "</ul>\n" GN_WEB_LINK_WATCHER);
}

static void on_send_request(void *data, const struct gn_web_request *r)
{
    enum { PAGE, FILE_BY_NUMBER, ARCHIVE };
    static const struct gn_route routes[] = {{GN_HTTP_GET, "/", PAGE},
                                             {GN_HTTP_GET, "/file/{number}", FILE_BY_NUMBER},
                                             {GN_HTTP_GET, "/zip/{number}", ARCHIVE}};
    struct web_sending *s = data;
    struct gn_web_outbox *o = &s->outbox;
    struct gn_web_resource resource = {.file = NULL};
    struct gn_router_match match;
    uint64_t n = 0;
    gn_router_find(&match, routes, GN_ARRAY_LEN(routes), r->x->request.method, r->path);
    const bool has_number =
        match.status == 200 && match.params_len == 1 && gn_http_number(&n, match.params[0]) == GN_OK;
    if (has_number && match.route->id == FILE_BY_NUMBER && n > 0 && n <= o->len && !o->entries[n - 1U].member.is_folder)
        resource.file = &o->entries[n - 1U];
    if (has_number && match.route->id == ARCHIVE && n < o->items_len && o->items[n].is_folder)
        resource.archive = &o->items[n];
    if (s->site.has_expired || s->site.interrupted_at)
        gn_web_respond_ended(r->x, 410);
    else if ((resource.file && resource.file->has_failed) || (resource.archive && resource.archive->has_failed))
        gn_web_respond_error(r->x, 410, s->site.notice);
    else if (match.status == 200 && match.route->id == PAGE)
        show_files(o, r, download_advice(&s->site));
    else if (!resource.file && !resource.archive)
        gn_web_respond_ended(r->x, 404);
    else if (s->downloads.len == GN_WEB_DOWNLOADS_MAX || s->downloads.receipts.len >= GN_WEB_RECEIPTS_MAX)
        gn_web_respond_error(r->x, 503, "Too many downloads are running. Try again when one has finished.\n");
    else
        gn_web_download_start(&s->downloads, r->x, resource);
}

/* ---- The terminal ---- */

static void on_resource_sent(void *data, struct gn_web_resource r)
{
    char shown[SHOWN_MAX];
    struct web_sending *s = data;
    gn_cli_sanitize(shown, sizeof shown, r.file ? r.file->member.name : r.archive->name);
    gn_progress_end(&s->site.bar);
    gn_cli_say(s->site.cli, "sent %s%s", shown, r.file ? "" : ".zip");
    if (!s->was_complete && gn_web_outbox_is_sent(&s->outbox))
        gn_cli_say(s->site.cli, "every file has been sent. The link stays open %s, or until you press Ctrl-C",
                   gn_cli_value(s->site.cli, "many") ? "until the timeout" : "for one more minute");
    s->was_complete = gn_web_outbox_is_sent(&s->outbox);
}

/* A browser gives no reason for a download that fails after its start, so the page does. */
static void tell_visitor(struct web_sending *s, const struct gn_web_entry *e, enum gn_err err)
{
    const char *name = e->member.name;
    (void)snprintf(s->site.notice, sizeof s->site.notice,
                   "The file %.*s %s on the other computer%s. Such a file needs a new link, and so does a ZIP archive "
                   "that contains it.",
                   (int)gn_utf8_cut((const uint8_t *)name, strlen(name), NOTICE_NAME_MAX), name,
                   err == GN_E_CHANGED ? "was changed or deleted" : "cannot be read",
                   s->outbox.failed_len > 1U ? ", and other files have failed too" : "");
}

static void on_entry_failed(void *data, struct gn_web_entry *e, enum gn_err err)
{
    char path[2U * PATH_MAX], shown[SHOWN_MAX];
    struct web_sending *s = data;
    if (!gn_web_outbox_fail(&s->outbox, e))
        return;
    tell_visitor(s, e, err);
    if (s->outbox.failed_len > FAILURES_SHOWN_MAX)
        return;
    (void)snprintf(path, sizeof path, "%s%s%s", s->outbox.items[e->item].root, *e->path ? "/" : "", e->path);
    gn_cli_sanitize(shown, sizeof shown, path);
    gn_progress_end(&s->site.bar);
    (void)gn_cli_fail(GN_EXIT_FAILED, "cannot send %s: %s", shown,
                      err == GN_E_CHANGED ? "the file was changed or deleted after this command had listed it. "
                                            "New permissions and new hard links count as changes"
                                          : gn_err_text(err));
}

static void poll_sending(void *data, struct gn_web_status *out)
{
    struct web_sending *s = data;
    const struct gn_web_outbox *o = &s->outbox;
    if (!s->site.is_gateway_busy)
        gn_web_receipts_expire(&s->downloads.receipts, REPORT_TIMEOUT);
    gn_web_download_progress(&s->downloads, &out->done, &out->total);
    out->is_busy = s->downloads.len > 0;
    out->is_confirming = s->downloads.receipts.len > 0;
    /* After a failure, the other files stay available until the visitor has been idle for a minute. */
    out->is_complete = gn_web_outbox_is_sent(o) || o->failed_len > 0;
    out->code = o->failed_len > 0 && o->failed_len + o->files_sent >= o->items[0].files ? GN_EXIT_FAILED : GN_EXIT_DONE;
}

static const char *find_download_path(void *data)
{
    const struct gn_web_item *items = ((const struct web_sending *)data)->outbox.items;
    return items[0].is_folder ? "zip/0" : items[1].is_folder ? "zip/1" : "file/1";
}

static void on_gateway_delivered(void *data, uint64_t request)
{
    gn_web_receipts_confirm(&((struct web_sending *)data)->downloads.receipts, request);
}

static void print_offer(void *data)
{
    const struct web_sending *s = data;
    const struct gn_web_item *all = &s->outbox.items[0];
    char size[GN_UNITS_TEXT_MAX];
    gn_units_show_size(size, all->size);
    gn_cli_say(s->site.cli, "offering %zu file%s (%s)", all->files, gn_cli_plural((double)all->files), size);
}

static void name_unsent_folders(const struct gn_web_outbox *o)
{
    char shown[SHOWN_MAX];
    for (size_t i = 0, named = 0; i < o->len && named < FAILURES_SHOWN_MAX; i++) {
        if (o->entries[i].is_sent)
            continue;
        named++;
        gn_cli_sanitize(shown, sizeof shown, o->entries[i].member.name);
        gn_cli_warn("the empty folder %s was not sent, because the visitor did not download its archive", shown);
    }
}

static void print_sending_result(const struct web_sending *s, int code)
{
    char size[GN_UNITS_TEXT_MAX];
    const struct gn_web_item *all = &s->outbox.items[0];
    const size_t sent = s->outbox.files_sent;
    gn_units_show_size(size, all->size);
    if (code == GN_EXIT_DONE)
        name_unsent_folders(&s->outbox);
    if (code == GN_EXIT_DONE)
        gn_cli_say(s->site.cli, "%s sent", size);
    else if (code == GN_EXIT_TIMEOUT)
        (void)gn_cli_fail(code, "the link has expired after %zu of %zu files were sent", sent, all->files);
    else if (code == GN_EXIT_INTERRUPTED)
        gn_cli_say(s->site.cli, "the link was closed after %zu of %zu files were sent", sent, all->files);
}

static int check_paths(const struct gn_cli *cli)
{
    if (cli->args_len == 0)
        return gn_cli_fail(GN_EXIT_USAGE, "missing argument: expected PATH");
    if ((size_t)cli->args_len > GN_WEB_ITEMS_MAX)
        return gn_cli_fail(GN_EXIT_USAGE, "too many paths: expected at most %u. Send their folder instead",
                           GN_WEB_ITEMS_MAX);
    for (int i = 0; i < cli->args_len; i++)
        if (strcmp(cli->args[i], "-") == 0)
            return gn_cli_fail(GN_EXIT_USAGE, "--web cannot send stdin. Save the data to a file first");
    return GN_EXIT_DONE;
}

int gn_web_send(struct gn_cli *cli, struct gn_cli_exclude *exclude)
{
    static const struct gn_web_app app = {.title = "Files for you",
                                          .invitation = "Someone wants to send files to you.",
                                          .activity = "sending",
                                          .download_path = find_download_path,
                                          .on_started = print_offer,
                                          .on_request = on_send_request,
                                          .poll = poll_sending,
                                          .on_delivered = on_gateway_delivered};
    struct web_sending s = {.site = {.cli = cli, .app = &app, .data = &s}};
    s.downloads = (struct gn_web_downloads){.outbox = &s.outbox,
                                            .group = &s.site.group,
                                            .on_sent = on_resource_sent,
                                            .on_failed = on_entry_failed,
                                            .data = &s};
    gn_web_download_init(&s.downloads, gn_cli_value(cli, "via") != NULL);
    uint64_t unreadable = 0;
    int code = gn_web_options_check(cli);
    code = code ? code : check_paths(cli);
    code = code ? code : gn_web_listing_load(&s.outbox, &unreadable, cli, exclude);
    if (!code)
        gn_cli_exclude_warn(exclude);
    code = code ? code : gn_web_site_run(&s.site);
    code = s.outbox.failed_len > 0 ? GN_EXIT_FAILED : code;
    gn_web_receipts_expire(&s.downloads.receipts, 0);
    if (s.site.has_ended)
        print_sending_result(&s, code);
    gn_web_outbox_fini(&s.outbox);
    return code ? code : gn_cli_fail_if_unreadable(unreadable);
}
