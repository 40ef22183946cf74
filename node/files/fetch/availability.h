/* node/files/fetch/availability.h - reports to a transfer's scheduler which ranges this node and the providers have. */
#ifndef GN_NODE_FILES_FETCH_AVAILABILITY_H
#define GN_NODE_FILES_FETCH_AVAILABILITY_H

#include "node/files/fetch/channel.h"

/* Marks the ranges of the open file `g` that are already on disk, or that need no probe. */
void gn_files_availability_local(struct gn_fetch *fetch, uint32_t file, const struct gn_files_part *g);
/* Reports a provider's INFO reply. `g` is NULL if the file is no longer being fetched. */
void gn_files_availability_info(struct gn_fetch *fetch, const struct gn_files_part *g, uint32_t provider, uint32_t file,
                                const struct gn_file_wire_info *info);
/* Reports a REFUSED event. `info_file` is the scheduler's number of the request for the content's length and root. */
void gn_files_availability_refusal(struct gn_fetch *fetch, const struct gn_files_channel_event *ev, uint32_t info_file);

#endif
