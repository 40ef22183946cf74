/* node/folders/report.h - the message in which a member of a folder reports its state to another member.
 *
 * The request and the response of a probe have the same format (docs/protocol/files.md, "Folder states").
 */
#ifndef GN_NODE_FOLDERS_REPORT_H
#define GN_NODE_FOLDERS_REPORT_H

#include <stdbool.h>
#include <stdint.h>

#include "base/id.h"
#include "base/slice.h"
#include "node/folders/state.h"

#define GN_PROBE_PROOF_BYTES 32U
#define GN_PROBE_REPORT_MIN (GN_PROBE_PROOF_BYTES + 8U + 1U) /* The proof, the mark and the state. */
#define GN_PROBE_REPORT_BYTES (GN_PROBE_REPORT_MIN + 2U)     /* Earlier releases omit the cause and the flags. */

/* A member's own state, which does not depend on the other members. */
struct gn_probe_report {
    uint64_t mark;
    enum gn_folders_state state;
    enum gn_folders_cause cause;
    bool lacks_cause;    /* The sender runs 0.1.0, which does not report its own ignore rules. */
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
