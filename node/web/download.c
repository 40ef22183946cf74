/* node/web/download.c - produces the bytes of a file or an archive from any offset. */
#include "node/web/download.h"

#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>
#include <zlib.h>

#include "base/check.h"
#include "base/minmax.h"
#include "base/os_io.h"
#include "node/web/names.h"
#include "node/web/page.h"
#include "transport/http/conditional.h"
#include "transport/http/exchange.h"
#include "transport/http/uri.h"

#define PIECE_BYTES 65536U
/* The size of a part that the kernel sends directly from the file. Such bytes change with the file for as long as they
 * are in a socket buffer. The last part of a response is therefore copied, and is larger than those buffers. */
#define PART_BYTES (UINT64_C(16) << 20U)
#define CRC_BYTES_PER_TURN (UINT64_C(8) << 20U)
#define DISPOSITION_MAX (5U * GN_WEB_NAME_MAX)

struct download {
    struct gn_list_node node;
    struct gn_web_downloads *all;
    struct gn_exchange *x;
    struct gn_web_resource resource;
    uint64_t first, at, end;    /* The requested range, and the next byte to be queued. */
    struct gn_web_entry *entry; /* The file that was opened last, or NULL. */
    int fd;
    bool copies; /* The connection cannot send directly from a file. */
    struct gn_alarm resume;
    size_t ready; /* Number of bytes in `piece` that have not been queued. */
    uint8_t piece[PIECE_BYTES];
};

static enum gn_err open_entry(struct download *d, struct gn_web_entry *e)
{
    if (d->entry == e)
        return GN_OK;
    if (d->fd >= 0)
        (void)close(d->fd);
    d->entry = e;
    return gn_web_outbox_open(d->all->outbox, &d->fd, e);
}

/* Reads up to `max` bytes of a file from `offset`, and sets `ready`. Extends the file's CRC-32 if an archive needs it.
 */
static enum gn_err read_entry(struct download *d, uint8_t *out, size_t max, struct gn_web_entry *e, uint64_t offset)
{
    enum gn_err err = open_entry(d, e);
    if (err)
        return err;
    const size_t len = (size_t)gn_min(e->member.size - offset, max);
    err = gn_os_io_read_at(d->fd, out, len, &d->ready, offset);
    err = err ? err : d->ready < len ? GN_E_CHANGED : gn_web_outbox_check(e, d->fd);
    if (err)
        return err;
    if (d->resource.archive && offset <= e->crc_len && e->crc_len < offset + d->ready) {
        const size_t known = (size_t)(e->crc_len - offset);
        e->member.crc = (uint32_t)crc32(e->member.crc, out + known, (uInt)(d->ready - known));
        e->crc_len = offset + d->ready;
    }
    return GN_OK;
}

/* Reads the part of a file that a range request has skipped. Returns GN_E_AGAIN to let the event loop run. */
static enum gn_err complete_crc(struct download *d, struct gn_web_entry *e)
{
    const uint64_t limit = e->crc_len + CRC_BYTES_PER_TURN;
    enum gn_err err = GN_OK;
    while (!err && e->crc_len < e->member.size)
        err = e->crc_len < limit ? read_entry(d, d->piece, PIECE_BYTES, e, e->crc_len) : GN_E_AGAIN;
    d->ready = 0;
    return err;
}

/* Returns the index of the last offset that is not above `at`. */
static size_t find_segment(const struct gn_web_item *archive, uint64_t at)
{
    size_t low = 0, high = 2U * archive->len + 1U;
    while (high - low > 1U) {
        const size_t middle = low + (high - low) / 2U;
        if (archive->offsets[middle] <= at)
            low = middle;
        else
            high = middle;
    }
    return low;
}

/* Keeps the record in `w` from `offset`. */
static enum gn_err keep_record(struct download *d, const struct gn_writer *w, uint64_t offset)
{
    GN_CHECK(!w->overflow && offset < w->len);
    d->ready = w->len - (size_t)offset;
    memmove(d->piece, d->piece + offset, d->ready);
    return GN_OK;
}

/* Fills `piece` with the rest of the block that contains `offset` of the member's framed data. */
static enum gn_err read_block(struct download *d, struct gn_web_entry *e, uint64_t offset)
{
    const uint64_t stride = GN_ZIP_BLOCK_HEADER + GN_ZIP_BLOCK_BYTES, first = offset / stride * GN_ZIP_BLOCK_BYTES;
    struct gn_writer w;
    gn_writer_init(&w, d->piece, sizeof d->piece);
    gn_zip_block_header(&w, &e->member, first);
    const enum gn_err err = read_entry(d, d->piece + w.len, GN_ZIP_BLOCK_BYTES, e, first);
    w.len += d->ready;
    return err ? err : keep_record(d, &w, offset % stride);
}

static enum gn_err read_archive(struct download *d)
{
    const struct gn_web_item *archive = d->resource.archive;
    const uint64_t *offsets = archive->offsets;
    const size_t segment = find_segment(archive, d->at), len = archive->len;
    uint64_t offset = d->at - offsets[segment];
    struct gn_writer w;
    gn_writer_init(&w, d->piece, sizeof d->piece);
    if (segment == 2U * len) {
        gn_zip_end(&w, len, offsets[len], offsets[segment] - offsets[len]);
        return keep_record(d, &w, offset);
    }
    struct gn_web_entry *e = &d->all->outbox->entries[archive->first + (segment < len ? segment : segment - len)];
    if (segment < len) {
        gn_zip_header(&w, &e->member);
        if (offset < w.len) {
            const enum gn_err err = e->member.is_folder ? GN_OK : open_entry(d, e);
            return err ? err : keep_record(d, &w, offset);
        }
        if (offset - w.len < gn_zip_framed_size(&e->member))
            return read_block(d, e, offset - w.len);
        offset -= w.len + gn_zip_framed_size(&e->member);
    }
    const enum gn_err err = complete_crc(d, e);
    gn_writer_init(&w, d->piece, sizeof d->piece);
    if (segment < len)
        gn_zip_descriptor(&w, &e->member);
    else
        gn_zip_directory_entry(&w, &e->member, offsets[segment - len]);
    return err ? err : keep_record(d, &w, offset);
}

/* Returns true if the connection is sending the next part of the file by itself. */
static bool send_directly(struct download *d)
{
    if (d->copies || !d->resource.file || d->end - d->at <= PART_BYTES || gn_web_outbox_check(d->entry, d->fd))
        return false;
    const uint64_t len = gn_min(d->end - d->at - PART_BYTES, PART_BYTES);
    const int fd = fcntl(d->fd, F_DUPFD_CLOEXEC, 0);
    d->copies = fd < 0 || gn_exchange_file_part(d->x, fd, d->at, len) != GN_OK;
    if (!d->copies)
        d->at += len;
    else if (fd >= 0)
        (void)close(fd);
    return !d->copies;
}

static void pump_download(void *data)
{
    struct download *d = data;
    enum gn_err err = GN_OK;
    while (!err && d->at < d->end) {
        if (d->ready == 0 && send_directly(d))
            return;
        if (d->ready == 0)
            err = d->resource.file ? read_entry(d, d->piece, PIECE_BYTES, d->resource.file, d->at) : read_archive(d);
        if (err && err != GN_E_AGAIN && err != GN_E_DESCRIPTORS) /* A later request may find a free descriptor. */
            d->all->on_failed(d->all->data, d->entry, err);
        d->ready = (size_t)gn_min(d->end - d->at, d->ready);
        err = err ? err : gn_exchange_write(d->x, gn_slice_of(d->piece, d->ready));
        if (!err) {
            d->at += d->ready;
            d->ready = 0;
        }
    }
    if (err == GN_E_AGAIN) {
        gn_alarm_after(&d->resume, GN_MS(1));
    } else if (err != GN_E_FULL) {
        gn_alarm_stop(&d->resume);
        if (err)
            gn_exchange_abort(d->x);
        else
            gn_exchange_end(d->x);
    }
}

static void on_download_writable(struct gn_exchange *x)
{
    if (!x->ended)
        pump_download(x->app);
}

static void free_download(struct download *d)
{
    gn_alarm_stop(&d->resume);
    if (d->fd >= 0)
        (void)close(d->fd);
    free(d);
}

static void record_range(void *data, struct gn_web_resource r, struct gn_range range)
{
    const struct gn_web_downloads *all = data;
    if (gn_web_outbox_record(all->outbox, r, range.first, range.first + range.len))
        all->on_sent(all->data, r);
}

static void on_download_closed(struct gn_exchange *x, bool complete)
{
    struct download *d = x->app;
    struct gn_web_downloads *all = d->all;
    /* A browser resumes at or before the bytes that were queued, so those bytes are recorded. The last byte of a
     * response counts only when the visitor has acknowledged it. */
    const uint64_t end = d->at < d->end || d->at == 0 ? d->at : d->at - 1U;
    if (end > d->first)
        record_range(all, d->resource, (struct gn_range){.first = d->first, .len = end - d->first});
    if (complete)
        gn_web_receipts_add(&all->receipts, x, d->resource,
                            (struct gn_range){.first = d->first, .len = d->end - d->first});
    /* The connection itself notices a file that shrinks while the kernel sends it. */
    if (!complete && d->fd >= 0 && gn_web_outbox_check(d->entry, d->fd))
        all->on_failed(all->data, d->entry, GN_E_CHANGED);
    gn_list_remove(&d->node);
    all->len--;
    free_download(d);
}

/* ---- The head of the response ---- */

struct head {
    struct gn_web_fields fields;
    char tag[24], range[GN_CONTENT_RANGE_MAX], disposition[DISPOSITION_MAX];
};

/* Writes the name in ASCII for old clients, and then in UTF-8 (RFC 6266). */
static void write_disposition(char out[DISPOSITION_MAX], struct gn_web_resource r)
{
    const char *path = r.file ? r.file->member.name : r.archive->name, *extension = r.file ? "" : ".zip";
    const char *name = strrchr(path, '/') ? strrchr(path, '/') + 1 : path;
    struct gn_writer w;
    gn_writer_init(&w, (uint8_t *)out, DISPOSITION_MAX);
    gn_writer_bytes(&w, "attachment; filename=\"", 22);
    for (const uint8_t *c = (const uint8_t *)name; *c; c++)
        gn_writer_u8(&w, *c < 0x7fU && !strchr("\"\\%;", *c) ? *c : '_');
    gn_writer_bytes(&w, extension, strlen(extension));
    gn_writer_bytes(&w, "\"; filename*=UTF-8''", 20);
    gn_uri_encode(&w, gn_slice_str(name));
    gn_writer_bytes(&w, extension, strlen(extension) + 1U);
    GN_CHECK(!w.overflow);
}

/* Fills `h` and the range of `d`, and returns the status. The content of a link's URL never changes, so the entity tag
 * needs to differ only between URLs. */
static unsigned prepare_head(struct head *h, struct download *d)
{
    const struct gn_exchange_request *request = &d->x->request;
    const struct gn_web_resource r = d->resource;
    const uint64_t length = gn_web_outbox_length(r);
    const uint64_t version = r.file ? r.file->version : d->all->outbox->entries[r.archive->first].version + length;
    struct gn_range range = {.len = length};
    (void)snprintf(h->tag, sizeof h->tag, "\"%016llx\"", (unsigned long long)version);
    const struct gn_validators validators = {.tag = gn_slice_of(h->tag + 1, strlen(h->tag) - 2U)};
    gn_web_fields_init(&h->fields, r.file ? "application/octet-stream" : "application/zip");
    gn_web_fields_add(&h->fields, "ETag", h->tag);
    gn_web_fields_add(&h->fields, "Accept-Ranges", "bytes");
    const enum gn_condition condition = gn_conditional_check(request->method, request->headers, &validators);
    if (condition != GN_CONDITION_HOLDS)
        return condition == GN_CONDITION_FAILED ? 412 : 304;
    const unsigned status = gn_conditional_select(&range, h->range, request, length, &validators);
    if (status != 200)
        gn_web_fields_add(&h->fields, "Content-Range", h->range);
    if (status == 416)
        return status;
    d->first = d->at = range.first;
    d->end = range.first + range.len;
    write_disposition(h->disposition, r);
    gn_web_fields_add(&h->fields, "Content-Disposition", h->disposition);
    return status;
}

void gn_web_download_init(struct gn_web_downloads *all, bool is_behind_gateway)
{
    all->receipts =
        (struct gn_web_receipts){.on_delivered = record_range, .data = all, .is_behind_gateway = is_behind_gateway};
    gn_list_init(&all->receipts.at_gateway);
    gn_list_init(&all->list);
}

void gn_web_download_start(struct gn_web_downloads *all, struct gn_exchange *x, struct gn_web_resource r)
{
    static const struct gn_exchange_handler handler = {.on_room = on_download_writable, .on_close = on_download_closed};
    struct head head;
    struct download *d = calloc(1, sizeof *d);
    if (!d) {
        gn_web_respond_error(x, 503, "The other computer is out of memory.\n");
        return;
    }
    d->all = all;
    d->x = x;
    d->resource = r;
    d->fd = -1;
    gn_alarm_init(&d->resume, all->group, pump_download, d);
    const unsigned status = prepare_head(&head, d);
    const enum gn_err err = r.file ? open_entry(d, r.file) : GN_OK;
    if (err == GN_E_DESCRIPTORS) {
        gn_web_respond_error(x, 503, "The other computer has too many open files. Try again later.\n");
    } else if (err) {
        all->on_failed(all->data, r.file, err);
        gn_web_respond_error(x, 410,
                             err == GN_E_CHANGED ? "The file was changed or deleted. Ask for a new link.\n"
                                                 : "The other computer cannot read the file. Ask for a new link.\n");
    } else if (status >= 300) {
        gn_web_respond(x, status, &head.fields, gn_slice_str(""));
    } else if (gn_exchange_start(x, status, (struct gn_http_headers){head.fields.items, head.fields.len},
                                 d->end - d->first)) {
        gn_exchange_abort(x);
    } else if (x->request.method == GN_HTTP_HEAD) {
        gn_exchange_end(x);
    } else {
        gn_web_outbox_forget(r, d->first, d->end);
        gn_list_push_back(&all->list, &d->node);
        all->len++;
        x->handler = &handler;
        x->app = d;
        pump_download(d);
        return;
    }
    free_download(d);
}

void gn_web_download_progress(const struct gn_web_downloads *all, uint64_t *done, uint64_t *total)
{
    GN_LIST_FOR (n, &all->list) {
        const struct download *d = GN_CONTAINER_OF(n, struct download, node);
        *done += d->at;
        *total += d->end;
    }
}
