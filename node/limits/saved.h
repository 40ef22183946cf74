/* node/limits/saved.h - writes a usage counter to the store. */
#ifndef GN_NODE_LIMITS_SAVED_H
#define GN_NODE_LIMITS_SAVED_H

#include "base/log.h"
#include "node/host/host.h"
#include "storage/store/store.h"

/* Commits the host's pending writes, then commits `bytes` under the metadata key `name`. A failure is logged. */
void gn_saved_put(struct gn_host *host, struct gn_store *store, const struct gn_log *log, const char *name,
                  struct gn_slice bytes);

#endif
