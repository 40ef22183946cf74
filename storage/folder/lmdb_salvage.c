/* storage/folder/lmdb_salvage.c - reads the intact rows of a folder's database without trusting the file. */
#include "storage/folder/lmdb_salvage.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "storage/folder/row_check.h"

/* These limits bound the time of the corrections. Longer or further damaged rows are lost. */
#define CORRECTED_LEN_MAX 1024U
#define CORRECTED_ROWS_MAX 1000U

struct salvage_walk {
    struct gn_lmdb_salvage result;
    bool in_meta, in_table, has_damaged_table;
    enum gn_err err;
};

static bool on_salvaged_table(void *data, struct gn_slice name)
{
    struct salvage_walk *w = data;
    w->in_meta = gn_slice_eq(name, gn_slice_str("meta"));
    w->in_table = name.len > 0;
    return true;
}

static void on_salvage_damage(void *data, bool loses_rows)
{
    (void)loses_rows;
    struct salvage_walk *w = data;
    w->result.has_loss = true;
    w->has_damaged_table |= w->in_table;
}

static bool correct_row(uint8_t row[CORRECTED_LEN_MAX], struct gn_slice *key, struct gn_slice *stored)
{
    if (key->len + stored->len > CORRECTED_LEN_MAX)
        return false;
    key->data = memcpy(row, key->data, key->len);
    stored->data = memcpy(row + key->len, stored->data, stored->len);
    return gn_row_check_correct(row, key->len + stored->len, key->len);
}

static bool on_salvaged_row(void *data, struct gn_slice key, struct gn_slice stored)
{
    struct salvage_walk *w = data;
    struct gn_lmdb_salvage *s = &w->result;
    uint8_t row[CORRECTED_LEN_MAX];
    if (w->in_meta)
        return true;
    if (s->lacks_checksums || gn_row_check_all(key, stored)) {
        s->intact++;
    } else if (++s->damaged > CORRECTED_ROWS_MAX || !correct_row(row, &key, &stored)) {
        s->has_loss = true;
        return true;
    }
    stored.len -= s->lacks_checksums ? 0 : GN_ROW_CHECK_LEN;
    w->err = s->on_row ? s->on_row(s->data, key, stored) : GN_OK;
    return w->err == GN_OK;
}

enum gn_err gn_lmdb_salvage_read(struct gn_lmdb_salvage *s, const struct gn_alloc *alloc, const char *file)
{
    struct salvage_walk w;
    struct gn_lmdb_visitor visitor = {
        .on_table = on_salvaged_table, .on_row = on_salvaged_row, .on_damage = on_salvage_damage, .data = &w};
    const int fd = open(file, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return gn_err_from_errno(errno);
    /* The first walks only find a usable header, so that the rows of two commits are not mixed. */
    enum gn_err err = GN_E_CORRUPT;
    for (unsigned i = GN_LMDB_HEADER_NEWER; err == GN_E_CORRUPT && i <= GN_LMDB_HEADER_SECOND; i++) {
        w = (struct salvage_walk){.result.lacks_checksums = s->lacks_checksums};
        visitor.header = (enum gn_lmdb_header)i;
        err = gn_lmdb_check_visit(alloc, fd, &visitor);
    }
    s->intact = w.result.intact;
    s->damaged = w.result.damaged;
    s->has_loss = w.result.has_loss || visitor.header != GN_LMDB_HEADER_NEWER;
    if (!err && s->on_row) {
        visitor.finds_orphans = w.has_damaged_table && visitor.header == GN_LMDB_HEADER_NEWER;
        w.result = *s;
        w.result.damaged = 0;
        err = gn_lmdb_check_visit(alloc, fd, &visitor);
        s->has_loss = w.result.has_loss || err != GN_OK;
    }
    (void)close(fd);
    return w.err ? w.err : err == GN_E_CORRUPT ? GN_OK : err;
}
