/* node/files/fetch/status.c - measures a transfer's rate, and writes the messages for its waits and errors. */
#include "node/files/fetch/status.h"

#include "base/name.h"
#include "base/utf8.h"
#include "node/files/fetch/os_part.h"
#include "storage/blob/os_blob_folder.h"

#define RATE_EVERY GN_MS(500)
#define NAME_SHOWN 100U

void gn_files_status_end_wait(struct gn_files_status *s, enum gn_files_wait wait)
{
    if (s->wait != wait)
        return;
    s->wait = GN_FILES_WAIT_NONE;
    s->detail[0] = '\0';
}

bool gn_files_status_measure(struct gn_files_status *s, uint64_t have, bool expects_bytes, gn_time_us stuck_after,
                             gn_time_us now)
{
    const gn_time_us took = gn_time_sub(now, s->rate_at);
    if (took < RATE_EVERY)
        return false;
    const uint64_t received = have > s->rate_have && s->rate_at > 0 ? have - s->rate_have : 0;
    const uint64_t rate = received * GN_SECONDS(1) / took;
    s->rate = s->rate == 0 ? rate : (s->rate + rate) / 2U;
    s->rate_have = have;
    s->rate_at = now;
    if (received > 0 || !expects_bytes || s->progress_at == 0)
        s->progress_at = now;
    const bool stuck = gn_time_sub(now, s->progress_at) >= stuck_after;
    if (!stuck)
        gn_files_status_end_wait(s, GN_FILES_WAIT_PROVIDERS);
    return stuck;
}

static void escape_name(char out[NAME_SHOWN + 1U], const char *name)
{
    char whole[3U * GN_BLOB_PATH_MAX + 1U];
    if (gn_name_escape(whole, sizeof whole, gn_slice_str(name), true))
        whole[0] = '\0';
    const size_t len = gn_utf8_cut((const uint8_t *)whole, strlen(whole), NAME_SHOWN);
    (void)snprintf(out, NAME_SHOWN + 1U, "%.*s", (int)len, whole);
}

void gn_files_status_stalled(struct gn_files_status *s, struct gn_files_providers *providers, const char *name)
{
    char detail[GN_FILES_DETAIL], shown[NAME_SHOWN + 1U];
    s->wait = GN_FILES_WAIT_PROVIDERS;
    escape_name(shown, name);
    gn_files_providers_explain(providers, detail, shown);
    if (strcmp(detail, s->detail) == 0)
        return;
    memcpy(s->detail, detail, sizeof detail);
    GN_LOG(s->log, GN_LOG_WARN, "files.transfer.waits", GN_F_U64("transfer", s->transfer), GN_F_STR("why", s->detail));
}

void gn_files_status_wait_for_disk(struct gn_files_status *s, const char *target)
{
    if (s->wait != GN_FILES_WAIT_DISK)
        GN_LOG(s->log, GN_LOG_WARN, "files.transfer.away", GN_F_U64("transfer", s->transfer),
               GN_F_STR("path", target ? target : ""));
    s->wait = GN_FILES_WAIT_DISK;
    (void)snprintf(s->detail, sizeof s->detail,
                   "waiting for %.160s: its disk is not mounted, or the folder was deleted",
                   target ? target : "the data folder");
}

void gn_files_status_fail(struct gn_files_status *s, enum gn_err err, const char *detail, const char *target)
{
    const char *where = target ? target : "the data folder";
    if (detail)
        (void)snprintf(s->detail, sizeof s->detail, "%s", detail);
    else if (err == GN_E_NO_SPACE)
        (void)snprintf(s->detail, sizeof s->detail,
                       "no space left on the disk for %.120s. Free some space and fetch again to resume the download",
                       where);
    else if (err == GN_E_EXISTS)
        (void)snprintf(s->detail, sizeof s->detail, "a different file already exists at %.160s", where);
    else
        (void)snprintf(s->detail, sizeof s->detail, "%s: %.160s", gn_err_text(err), where);
}

bool gn_files_status_part_error(char out[GN_FILES_DETAIL], const struct gn_files_part *g, enum gn_err err)
{
    const char *target = gn_files_part_target(g)->target;
    if (err == GN_E_REFUSED && !gn_files_part_is_guarded(g) && gn_os_part_is_special(target))
        (void)snprintf(out, GN_FILES_DETAIL,
                       "cannot write %.120s: it is a device, FIFO or socket. Use -o - to write to stdout", target);
    else if (err == GN_E_REFUSED)
        (void)snprintf(out, GN_FILES_DETAIL, "cannot write %.160s: %s", target,
                       gn_files_part_is_guarded(g)
                           ? "the node protects the files in its data folder. Choose another path"
                           : gn_blob_folder_link_refusal());
    else if (err == GN_E_INVALID)
        (void)snprintf(out, GN_FILES_DETAIL, "cannot create %.160s: the file system does not allow this name", target);
    else if (err == GN_E_EXISTS)
        (void)snprintf(out, GN_FILES_DETAIL, "%s already exists at %.160s",
                       gn_os_part_is_folder(target) ? "a folder" : "a different file", target);
    else
        return false;
    return true;
}
