/* node/host/journal.c - encodes journal items and appends them to a file. */
#include "node/host/journal.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "base/array.h"

#define BUFFER_INITIAL ((size_t)64 << 10)
/* Maximum size of the encoding buffer. It is twice the size of the largest journal item, which is a list of 512
 * records. */
#define BUFFER_MAX ((size_t)64 << 20)

struct gn_host_journal {
    const struct gn_alloc *alloc;
    const struct gn_log *log;
    FILE *file; /* The journal file, or NULL after a write has failed. */
    uint8_t *buffer;
    size_t buffer_len;
};

static void fail_journal(struct gn_host_journal *j, enum gn_err err)
{
    GN_LOG(j->log, GN_LOG_ERROR, "journal.write.failed", GN_F_ERR("err", err));
    (void)fclose(j->file);
    j->file = NULL;
}

enum gn_err gn_host_journal_open(struct gn_host_journal **out, const char *path, const struct gn_alloc *alloc,
                                 const struct gn_log *log)
{
    struct gn_host_journal *j = gn_alloc_zeroed(alloc, 1, sizeof *j);
    int fd = j ? open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600) : -1;
    enum gn_err err = j ? GN_OK : GN_E_NO_MEMORY;

    *out = NULL;
    if (j && fd < 0) {
        err = gn_err_from_errno(errno);
    }
    if (j) {
        *j = (struct gn_host_journal){.alloc = alloc, .log = log, .buffer_len = BUFFER_INITIAL};
    }
    if (fd >= 0) {
        j->buffer = gn_alloc_zeroed(alloc, 1, j->buffer_len);
        j->file = fdopen(fd, "w");
        if (!j->file) {
            (void)close(fd);
        }
        err = j->buffer && j->file ? GN_OK : GN_E_NO_MEMORY;
    }
    if (err != GN_OK) {
        gn_host_journal_close(j);
        return err;
    }
    /* The result is not checked here, because ferror reveals a failure when the first item is written. */
    (void)fwrite(GN_JOURNAL_MAGIC, 1, GN_JOURNAL_MAGIC_BYTES, j->file);
    *out = j;
    return GN_OK;
}

static bool grow_buffer(struct gn_host_journal *j)
{
    return !GN_ARRAY_RESERVE(j->alloc, &j->buffer, &j->buffer_len, j->buffer_len + 1U, BUFFER_INITIAL, BUFFER_MAX);
}

void gn_host_journal_item(struct gn_host_journal *j, const struct gn_journal_item *item)
{
    struct gn_writer w = {.overflow = true};
    enum gn_err err = GN_OK;

    if (!j || !j->file) {
        return;
    }
    for (bool retry = true; w.overflow && retry && err == GN_OK; retry = !w.overflow || grow_buffer(j)) {
        gn_writer_init(&w, j->buffer, j->buffer_len);
        err = gn_journal_write(&w, item);
    }
    if (err == GN_OK && w.overflow) {
        err = GN_E_NO_MEMORY;
    }
    if (err == GN_OK && (fwrite(j->buffer, 1, w.len, j->file) != w.len || ferror(j->file))) {
        err = gn_err_from_errno(errno);
    }
    if (err != GN_OK) {
        fail_journal(j, err);
    }
}

void gn_host_journal_input(struct gn_host_journal *j, const struct gn_input *in)
{
    struct gn_journal_item item = {.kind = GN_JOURNAL_INPUT};

    if (j) {
        item.u.input = *in;
        gn_host_journal_item(j, &item);
    }
}

void gn_host_journal_close(struct gn_host_journal *j)
{
    if (!j) {
        return;
    }
    if (j->file && fclose(j->file) != 0) {
        GN_LOG(j->log, GN_LOG_ERROR, "journal.write.failed", GN_F_ERR("err", gn_err_from_errno(errno)));
    }
    gn_alloc_free(j->alloc, j->buffer);
    gn_alloc_free(j->alloc, j);
}
