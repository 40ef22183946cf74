/* node/limits/saved.c - writes a usage counter to the store. */
#include "node/limits/saved.h"

void gn_saved_put(struct gn_host *host, struct gn_store *store, const struct gn_log *log, const char *name,
                  struct gn_slice bytes)
{
    gn_host_flush(host);
    enum gn_err err = gn_store_begin(store);
    if (!err) {
        err = gn_store_meta_put(store, name, bytes);
        const enum gn_err done = gn_store_commit(store);
        err = err ? err : done;
    }
    if (err)
        GN_LOG(log, GN_LOG_WARN, "limits.save.failed", GN_F_ERR("err", err));
}
