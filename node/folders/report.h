/* node/folders/report.h - the message in which a member of a folder reports its state to another member.
 *
 * The request and the response of a probe have the same format (docs/protocol/files.md, "Folder states").
 */
#ifndef GN_NODE_FOLDERS_REPORT_H
#define GN_NODE_FOLDERS_REPORT_H

#include <stdint.h>

#include "base/id.h"
#include "base/slice.h"
#include "node/folders/state.h"

#define GN_PROBE_PROOF_BYTES 32U
/* The proof is followed by the mark, the state, the cause and the flags. */
#define GN_PROBE_REPORT_BYTES (GN_PROBE_PROOF_BYTES + 8U + 3U)

/* A member's own state, which does not depend on the other members. */
struct gn_probe_report {
    uint64_t mark;
    enum gn_folders_state state;
    enum gn_folders_cause cause;
    bool is_departing;   /* The sender is stopping, and its files will be deleted. */
    bool is_established; /* The sender has finished its first download. */
    bool wants_scan;     /* In a request, asks the receiver to scan the directories that it cannot watch. */
};

struct gn_probe_parties {
    const uint8_t *seal_key; /* The 32-byte key of the folder's space. */
    const struct gn_id *from, *to;
};

void gn_probe_report_encode(uint8_t out[GN_PROBE_REPORT_BYTES], const struct gn_probe_parties *parties,
                            const struct gn_probe_report *report);
/* Returns false if the message has the wrong length, or does not prove that the sender is a member of the folder. An
 * unknown state is decoded as GN_FOLDERS_SYNCING. */
bool gn_probe_report_decode(struct gn_probe_report *out, const struct gn_probe_parties *parties, struct gn_slice bytes);

#endif
