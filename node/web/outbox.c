/* node/web/outbox.c - lays out the archives of `send --web`, and tracks the ranges that were sent. */
#include "node/web/outbox.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/hash.h"

uint64_t gn_web_outbox_version(const struct stat *st)
{
    const uint64_t fields[] = {st->st_dev,
                               st->st_ino,
                               (uint64_t)st->st_size,
                               (uint64_t)st->st_mtim.tv_sec,
                               (uint64_t)st->st_mtim.tv_nsec,
                               (uint64_t)st->st_ctim.tv_sec,
                               (uint64_t)st->st_ctim.tv_nsec};
    return gn_hash_table(fields, sizeof fields);
}

void gn_web_outbox_join(char out[GN_WEB_FULL_PATH_MAX], const char *root, const char *path)
{
    (void)snprintf(out, GN_WEB_FULL_PATH_MAX, "%s%s%s", root, *path ? "/" : "", path);
}

enum gn_err gn_web_outbox_lay_out(const struct gn_web_outbox *o, struct gn_web_item *item)
{
    uint8_t record[GN_WEB_PATH_MAX + 2U * GN_ZIP_RECORD_MAX];
    struct gn_writer w;
    uint64_t *at = item->offsets = calloc(2U * item->len + 2U, sizeof *at);
    if (!at)
        return GN_E_NO_MEMORY;
    for (size_t i = 0; i <= 2U * item->len; i++) {
        const bool is_member = i < item->len;
        const size_t index = is_member ? i : i - item->len;
        const struct gn_zip_member *member = index < item->len ? &o->entries[item->first + index].member : NULL;
        gn_writer_init(&w, record, sizeof record);
        if (!member) {
            gn_zip_end(&w, item->len, at[item->len], at[i] - at[item->len]);
        } else if (is_member) {
            gn_zip_header(&w, member);
            gn_zip_descriptor(&w, member);
        } else {
            gn_zip_directory_entry(&w, member, at[index]);
        }
        at[i + 1U] = at[i] + w.len + (member && is_member ? gn_zip_framed_size(member) : 0U);
    }
    return GN_OK;
}

void gn_web_outbox_fini(struct gn_web_outbox *o)
{
    for (size_t i = 0; i < o->len; i++) {
        free(o->entries[i].path);
        free(o->entries[i].sent);
    }
    for (size_t i = 0; i < o->items_len; i++) {
        free(o->items[i].root);
        free(o->items[i].name);
        free(o->items[i].offsets);
    }
    free(o->entries);
    free(o->items);
}

/* ---- Sending ---- */

uint64_t gn_web_outbox_length(struct gn_web_resource r)
{
    return r.file ? r.file->member.size : r.archive->offsets[2U * r.archive->len + 1U];
}

enum gn_err gn_web_outbox_check(const struct gn_web_entry *e, int fd)
{
    struct stat st;
    if (fstat(fd, &st) != 0)
        return gn_err_from_errno(errno);
    return gn_web_outbox_version(&st) == e->version ? GN_OK : GN_E_CHANGED;
}

enum gn_err gn_web_outbox_open(const struct gn_web_outbox *o, int *fd, const struct gn_web_entry *e)
{
    char full[GN_WEB_FULL_PATH_MAX];
    gn_web_outbox_join(full, o->items[e->item].root, e->path);
    *fd = open(full, O_RDONLY | O_CLOEXEC | O_NOCTTY | O_NONBLOCK | O_NOFOLLOW);
    if (*fd < 0)
        return errno == ENOENT || errno == ENOTDIR || errno == ELOOP ? GN_E_CHANGED : gn_err_from_errno(errno);
    const enum gn_err err = gn_web_outbox_check(e, *fd);
    if (err) {
        (void)close(*fd);
        *fd = -1;
    }
    return err;
}

/* Adds a range, and returns true if the list then covers all `length` bytes. */
static bool add_range(struct gn_web_ranges *r, uint64_t first, uint64_t end, uint64_t length)
{
    for (size_t i = r->len; i-- > 0;) {
        if (r->items[i].first > end || r->items[i].end < first)
            continue;
        first = r->items[i].first < first ? r->items[i].first : first;
        end = r->items[i].end > end ? r->items[i].end : end;
        r->items[i] = r->items[--r->len];
    }
    if (first == 0 && end == length)
        return true;
    if (r->len < GN_WEB_RANGES_MAX) {
        r->items[r->len].first = first;
        r->items[r->len++].end = end;
    }
    return false;
}

bool gn_web_outbox_fail(struct gn_web_outbox *o, struct gn_web_entry *e)
{
    if (e->has_failed)
        return false;
    e->has_failed = o->items[0].has_failed = o->items[e->item].has_failed = true;
    o->failed_len++;
    return true;
}

bool gn_web_outbox_is_sent(const struct gn_web_outbox *o)
{
    return o->items[0].files > 0 ? o->files_sent == o->items[0].files : o->sent_len == o->len;
}

void gn_web_outbox_forget(struct gn_web_resource r, uint64_t first, uint64_t end)
{
    struct gn_web_ranges *sent = r.file ? r.file->sent : &r.archive->sent;
    for (size_t i = sent ? sent->len : 0U; i-- > 0;)
        if (sent->items[i].first >= first && sent->items[i].end <= end)
            sent->items[i] = sent->items[--sent->len];
}

bool gn_web_outbox_record(struct gn_web_outbox *o, struct gn_web_resource r, uint64_t first, uint64_t end)
{
    if (r.file && !r.file->sent)
        r.file->sent = calloc(1, sizeof *r.file->sent);
    struct gn_web_ranges *sent = r.file ? r.file->sent : &r.archive->sent;
    if (!sent || !add_range(sent, first, end, gn_web_outbox_length(r)))
        return false;
    struct gn_web_entry *entries = r.file ? r.file : &o->entries[r.archive->first];
    for (size_t i = 0; i < (r.file ? 1U : r.archive->len); i++) {
        o->sent_len += !entries[i].is_sent;
        o->files_sent += !entries[i].is_sent && !entries[i].member.is_folder;
        entries[i].is_sent = true;
        free(entries[i].sent);
        entries[i].sent = NULL;
    }
    return true;
}
