/* node/host/journal.h - records the inputs of a host's overlay for replay (`ghostnet run --record FILE`).
 *
 * overlay/journal.h defines the format. If a write fails, the error is logged once, the recording stops and the node
 * keeps running. All functions must be called on the event loop's thread.
 */
#ifndef GN_NODE_HOST_JOURNAL_H
#define GN_NODE_HOST_JOURNAL_H

#include "overlay/journal.h"

struct gn_host_journal;

/* Creates the journal file with mode 0600. Returns GN_E_EXISTS if the file already exists. Other errors are
 * GN_E_NO_MEMORY and those of open(2). */
GN_MUST_CHECK enum gn_err gn_host_journal_open(struct gn_host_journal **out, const char *path,
                                               const struct gn_alloc *alloc, const struct gn_log *log);
void gn_host_journal_item(struct gn_host_journal *j, const struct gn_journal_item *item);
void gn_host_journal_input(struct gn_host_journal *j, const struct gn_input *in);
/* Flushes and closes the file, and frees `j`, which may be NULL. */
void gn_host_journal_close(struct gn_host_journal *j);

#endif
