/* node/files/fetch/demand.h - tells the running transfers which data a reader needs. */
#ifndef GN_NODE_FILES_FETCH_DEMAND_H
#define GN_NODE_FILES_FETCH_DEMAND_H

#include "base/id.h"
#include "node/files/selection.h"

struct gn_files_demand {
    const struct gn_id *root;              /* The id of the link that the reader has opened. */
    const struct gn_files_position *entry; /* The file within the folder `root`, or NULL for `root` itself. */
    const struct gn_id *content;           /* The id of the file that is being read, or NULL if no read is pending. */
    uint64_t reader;                       /* Identifies the reader. */
    uint64_t offset;
    bool waits; /* The data at `offset` is missing. */
    bool seek;  /* The reader waits for the first time, so earlier requests to providers may be cancelled. */

    /* The transfers set the following fields. */
    bool coming;       /* A running transfer will deliver the file. */
    bool has_provider; /* Such a transfer has a provider, or is still searching for one. */
    bool focused;      /* A scheduler now prefers the data at `offset`. */
    /* The name and the length of `root`, if it is being fetched as a single file. Otherwise `name` is NULL. The name is
     * valid until the event loop runs again. */
    const char *name;
    uint64_t length;
};

#endif
