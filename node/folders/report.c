/* node/folders/report.c - encodes and decodes the message of a probe. */
#include "node/folders/report.h"

#include "base/check.h"
#include "base/hash.h"

#define SEAL_KEY_BYTES 32U
#define STATE_AT (GN_PROBE_PROOF_BYTES + 8U)
#define CAUSE_AT (STATE_AT + 1U)
#define FLAGS_AT (STATE_AT + 2U)
#define FLAG_SCAN 1U
#define FLAG_DEPARTING 2U
#define FLAG_ESTABLISHED 4U

static void make_proof(uint8_t out[GN_PROBE_PROOF_BYTES], const struct gn_probe_parties *parties)
{
    const struct gn_slice pieces[] = {gn_slice_str("ghostnet/1 folder state"),
                                      gn_slice_of(parties->from->b, GN_ID_BYTES),
                                      gn_slice_of(parties->to->b, GN_ID_BYTES)};
    gn_hash_pieces(out, GN_PROBE_PROOF_BYTES, parties->seal_key, SEAL_KEY_BYTES, pieces, GN_ARRAY_LEN(pieces));
}

void gn_probe_report_encode(uint8_t out[GN_PROBE_REPORT_BYTES], const struct gn_probe_parties *parties,
                            const struct gn_probe_report *report)
{
    make_proof(out, parties);
    gn_store_u64(out + GN_PROBE_PROOF_BYTES, report->mark);
    out[STATE_AT] = (uint8_t)report->state;
    out[CAUSE_AT] = (uint8_t)report->cause;
    out[FLAGS_AT] = (uint8_t)((report->wants_scan ? FLAG_SCAN : 0) | (report->is_departing ? FLAG_DEPARTING : 0) |
                              (report->is_established ? FLAG_ESTABLISHED : 0));
}

bool gn_probe_report_decode(struct gn_probe_report *out, const struct gn_probe_parties *parties, struct gn_slice bytes)
{
    uint8_t proof[GN_PROBE_PROOF_BYTES];
    if (bytes.len != GN_PROBE_REPORT_BYTES)
        return false;
    const uint8_t state = bytes.data[STATE_AT], cause = bytes.data[CAUSE_AT], flags = bytes.data[FLAGS_AT];
    make_proof(proof, parties);
    *out = (struct gn_probe_report){.mark = gn_load_u64(bytes.data + GN_PROBE_PROOF_BYTES),
                                    .state = state < GN_FOLDERS_STATES ? state : GN_FOLDERS_SYNCING,
                                    .cause = cause < GN_FOLDERS_CAUSES ? cause : GN_FOLDERS_CAUSE_UNKNOWN,
                                    .is_departing = (flags & FLAG_DEPARTING) != 0,
                                    .is_established = (flags & FLAG_ESTABLISHED) != 0,
                                    .wants_scan = (flags & FLAG_SCAN) != 0};
    return gn_hash_equal(proof, bytes.data, sizeof proof);
}
