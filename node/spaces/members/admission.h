/* node/spaces/members/admission.h - encodes the stored record of how a member was admitted.
 *
 *   id 32 | listed u64 | invitation 16 | label 32, both padded with zeros
 */
#ifndef GN_NODE_SPACES_MEMBERS_ADMISSION_H
#define GN_NODE_SPACES_MEMBERS_ADMISSION_H

#include "base/slice.h"
#include "rpc/api/rekey.h"

#define GN_ADMISSION_BYTES (GN_ID_BYTES + 56U)

struct gn_admission {
    struct gn_id member;
    uint64_t listed_ms; /* When this node first learned of the member. */
    struct gn_api_admission invitation;
};

void gn_admission_encode(struct gn_writer *w, const struct gn_admission *a);
/* Reads the next record, and returns false if no complete record is left. A string that is not text becomes empty. */
bool gn_admission_decode(struct gn_admission *out, struct gn_reader *in);

#endif
