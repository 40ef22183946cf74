/* storage/store/lmdb_convert.c - appends the rows of a foreign LMDB file to a new environment. */
#include "storage/store/lmdb_convert.h"

#include <errno.h>
#include <string.h>

#include "storage/store/lmdb_check.h"

/* A transaction keeps its new pages in memory, so it is committed after this many bytes. */
#define COMMIT_BYTES (UINT64_C(16) * 1024U * 1024U)
#define TABLE_NAME_MAX 63U

struct conversion {
    MDB_env *env;
    MDB_txn *txn;
    MDB_dbi table;
    uint64_t uncommitted;
    int rc;
};

static MDB_val val_of(struct gn_slice bytes)
{
    MDB_val v = {.mv_size = bytes.len};
    memcpy(&v.mv_data, &bytes.data, sizeof bytes.data); /* memcpy drops the const. LMDB does not modify the data. */
    return v;
}

static int commit(struct conversion *c)
{
    MDB_txn *txn = c->txn;
    c->txn = NULL;
    c->uncommitted = 0;
    return mdb_txn_commit(txn);
}

static bool create_table(void *data, struct gn_slice name)
{
    struct conversion *c = data;
    char text[TABLE_NAME_MAX + 1U] = "";
    if (name.len > TABLE_NAME_MAX || memchr(name.data, 0, name.len)) {
        c->rc = MDB_INCOMPATIBLE;
        return false;
    }
    memcpy(text, name.data, name.len);
    c->rc = mdb_dbi_open(c->txn, text, MDB_CREATE, &c->table);
    return c->rc == 0;
}

static bool append_row(void *data, struct gn_slice key, struct gn_slice value)
{
    struct conversion *c = data;
    MDB_val k = val_of(key), v = val_of(value);
    c->rc = mdb_put(c->txn, c->table, &k, &v, MDB_APPEND);
    c->uncommitted += key.len + value.len;
    if (c->rc == MDB_KEYEXIST) /* The keys of the file are not in ascending order. */
        c->rc = MDB_CORRUPTED;
    if (c->rc == 0 && c->uncommitted >= COMMIT_BYTES && (c->rc = commit(c)) == 0)
        c->rc = mdb_txn_begin(c->env, NULL, 0, &c->txn);
    return c->rc == 0;
}

int gn_lmdb_convert(MDB_env *to, const struct gn_alloc *alloc, int fd)
{
    struct conversion c = {.env = to};
    const struct gn_lmdb_visitor visitor = {.on_table = create_table, .on_row = append_row, .data = &c};
    c.rc = mdb_txn_begin(to, NULL, 0, &c.txn);
    if (c.rc != 0)
        return c.rc;
    const enum gn_err e = gn_lmdb_check_visit(alloc, fd, &visitor);
    if (e == GN_OK)
        return commit(&c);
    if (c.txn)
        mdb_txn_abort(c.txn);
    if (c.rc != 0)
        return c.rc;
    return e == GN_E_CORRUPT ? MDB_CORRUPTED : e == GN_E_NO_MEMORY ? ENOMEM : EIO;
}
