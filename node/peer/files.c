/* node/peer/files.c - library functions that share, unshare and download files through the embedded node. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/os_clock.h"
#include "base/os_umask.h"
#include "node/api/api.h"
#include "node/peer/op.h"
#include "overlay/files/link.h"

/* Makes `path` absolute, because the node accepts only absolute paths. */
static enum gn_err make_absolute(char out[PATH_MAX], char why[GN_PEER_WHY_MAX], const struct gn_peer_op_type *type,
                                 const char *subject, const char *path)
{
    char folder[PATH_MAX] = "";
    int len = -1;
    if (path && *path && (path[0] == '/' || getcwd(folder, sizeof folder)))
        len = snprintf(out, PATH_MAX, "%s%s%s", folder, *folder ? "/" : "", path);
    return gn_peer_explain(why, len > 0 && len < PATH_MAX ? GN_OK : GN_E_INVALID, type->failure, subject,
                           "invalid path: it is empty or too long, or the current directory is inaccessible");
}

/* ---- Sharing ---- */

static void begin_share(struct gn_peer_op *op)
{
    const uint64_t flags = op->args.number;
    const struct gn_files_share share = {.path = op->args.text,
                                         .omits_sensitive = !(flags & GN_PEER_SHARE_ALL),
                                         .has_silent_caller = true,
                                         .umask = gn_os_umask_read()};
    if (flags & ~(uint64_t)GN_PEER_SHARE_ALL)
        gn_api_fail(&op->call, GN_E_INVALID, "invalid flags: expected 0 or GN_PEER_SHARE_ALL");
    else
        gn_files_share(op->peer->node->files, &op->call, &share);
}

static void note_share_progress(struct gn_peer_op *op, const void *part)
{
    const struct gn_api_progress *progress = part;
    if (strcmp(progress->stage, "hash") == 0)
        gn_peer_op_set_progress(op, progress->done, progress->total);
}

static void *copy_link(struct gn_peer_op *op, const void *result)
{
    const struct gn_api_file *file = result;
    if (!file->link) {
        gn_peer_op_set_error(op, GN_E_CHANGED, NULL);
        return NULL;
    }
    gn_peer_op_set_progress(op, file->size, file->size);
    return strdup(file->link);
}

static const struct gn_peer_op_type share_op = {.failure = "cannot share",
                                                .begin = begin_share,
                                                .copy_result = copy_link,
                                                .part = note_share_progress,
                                                .result_kind = GN_PEER_RESULT_TEXT};

enum gn_err gn_peer_share(struct gn_peer *peer, char why[GN_PEER_WHY_MAX], char **link, const char *path)
{
    return gn_peer_share_with_flags(peer, why, link, path, 0);
}

enum gn_err gn_peer_share_with_flags(struct gn_peer *peer, char why[GN_PEER_WHY_MAX], char **link, const char *path,
                                     unsigned flags)
{
    char full[PATH_MAX];
    const struct gn_peer_args args = {.subject = path, .text = full, .number = flags};
    void *result = NULL;
    enum gn_err err = make_absolute(full, why, &share_op, path, path);
    if (!err)
        err = gn_peer_op_run(peer, why, &result, &share_op, &args);
    *link = result;
    return err;
}

enum gn_err gn_peer_start_share(struct gn_peer *peer, char why[GN_PEER_WHY_MAX], struct gn_peer_op **op,
                                const char *path)
{
    return gn_peer_start_share_with_flags(peer, why, op, path, 0);
}

enum gn_err gn_peer_start_share_with_flags(struct gn_peer *peer, char why[GN_PEER_WHY_MAX], struct gn_peer_op **op,
                                           const char *path, unsigned flags)
{
    char full[PATH_MAX];
    const struct gn_peer_args args = {.subject = path, .text = full, .number = flags};
    const enum gn_err err = make_absolute(full, why, &share_op, path, path);
    *op = NULL;
    return err ? err : gn_peer_op_start(peer, why, op, &share_op, &args);
}

static void begin_unshare(struct gn_peer_op *op)
{
    struct gn_file_link link;
    if (gn_file_link_parse(&link, op->args.subject, strlen(op->args.subject)))
        gn_api_fail(&op->call, GN_E_INVALID, "invalid link: expected 'ghost:' followed by a 52-character id");
    else
        gn_files_api_unshare(op->peer->node->files, &op->call, &link.root);
}

enum gn_err gn_peer_unshare(struct gn_peer *peer, char why[GN_PEER_WHY_MAX], const char *link)
{
    static const struct gn_peer_op_type type = {.failure = "cannot unshare", .begin = begin_unshare};
    return gn_peer_op_run(peer, why, NULL, &type, &(struct gn_peer_args){.subject = link});
}

/* ---- Downloading ---- */

/* The state of a download. The API call `start` creates the transfer, and a second call, op->call, then receives its
 * progress. */
struct fetch {
    struct gn_api_call start;
    uint64_t transfer, have;
    gn_time_us progress_at; /* When the transfer last received data. */
};

static void on_transfer_started(struct gn_api_call *call, enum gn_err err, const char *detail, const void *result)
{
    struct gn_peer_op *op = call->asker;
    struct fetch *f = op->state;
    if (err) {
        gn_api_fail(&op->call, err, detail);
        return;
    }
    f->transfer = ((const struct gn_api_transfer *)result)->id;
    f->progress_at = gn_os_clock_now();
    gn_files_api_transfer_watch(op->peer->node->files, &op->call, f->transfer);
}

static void begin_fetch(struct gn_peer_op *op)
{
    struct fetch *f = op->state;
    f->start = (struct gn_api_call){.finish = on_transfer_started, .asker = op};
    gn_files_api_fetch(op->peer->node->files, &f->start,
                       &(struct gn_api_fetch_request){.link = op->args.subject, .path = op->args.text});
}

static void note_fetch_progress(struct gn_peer_op *op, const void *part)
{
    const struct gn_api_transfer *t = part;
    struct fetch *f = op->state;
    const gn_time_us now = gn_os_clock_now();
    gn_peer_op_set_progress(op, t->have, t->size);
    if (t->have != f->have || strcmp(t->state, "verifying") == 0)
        f->progress_at = now;
    f->have = t->have;
    if (op->err || gn_time_sub(now, f->progress_at) < op->peer->fetch_timeout)
        return;
    gn_peer_op_set_error(op, GN_E_TIMEOUT, t->detail ? t->detail : "no provider is sending data");
    gn_peer_op_stop_soon(op);
}

/* Stops the download, unless another operation is still waiting for the same download (the same link and
 * destination). */
static void stop_fetch(struct gn_peer_op *op, bool cancelled)
{
    const struct fetch *f = op->state;
    GN_LIST_FOR (n, &op->peer->running) {
        const struct gn_peer_op *other = GN_CONTAINER_OF(n, struct gn_peer_op, running_node);
        if (other != op && other->type == op->type && ((const struct fetch *)other->state)->transfer == f->transfer)
            return;
    }
    gn_files_stop_transfer(op->peer->node->files, f->transfer, cancelled);
}

static void *copy_destination(struct gn_peer_op *op, const void *result)
{
    const struct gn_api_transfer *t = result;
    if (strcmp(t->state, "done") != 0) {
        gn_peer_op_set_error(op, t->err ? t->err : GN_E_CANCELLED, t->detail);
        return NULL;
    }
    gn_peer_op_set_progress(op, t->size, t->size);
    return strdup(t->path ? t->path : op->args.text);
}

static const struct gn_peer_op_type fetch_op = {.failure = "cannot fetch",
                                                .begin = begin_fetch,
                                                .copy_result = copy_destination,
                                                .part = note_fetch_progress,
                                                .stop = stop_fetch,
                                                .result_kind = GN_PEER_RESULT_TEXT,
                                                .state_size = sizeof(struct fetch)};

enum gn_err gn_peer_fetch(struct gn_peer *peer, char why[GN_PEER_WHY_MAX], const char *link, const char *path)
{
    char full[PATH_MAX];
    const struct gn_peer_args args = {.subject = link, .text = full};
    const enum gn_err err = make_absolute(full, why, &fetch_op, link, path);
    return err ? err : gn_peer_op_run(peer, why, NULL, &fetch_op, &args);
}

enum gn_err gn_peer_start_fetch(struct gn_peer *peer, char why[GN_PEER_WHY_MAX], struct gn_peer_op **op,
                                const char *link, const char *path)
{
    char full[PATH_MAX];
    const struct gn_peer_args args = {.subject = link, .text = full};
    const enum gn_err err = make_absolute(full, why, &fetch_op, link, path);
    *op = NULL;
    return err ? err : gn_peer_op_start(peer, why, op, &fetch_op, &args);
}
