/* node/spaces/members/admission.c - encodes the stored record of how a member was admitted. */
#include "node/spaces/members/admission.h"

#include <string.h>

#include "base/utf8.h"

void gn_admission_encode(struct gn_writer *w, const struct gn_admission *a)
{
    gn_writer_bytes(w, a->member.b, GN_ID_BYTES);
    gn_writer_u64(w, a->listed_ms);
    gn_writer_bytes(w, a->invitation.id, sizeof a->invitation.id - 1U);
    gn_writer_bytes(w, a->invitation.label, sizeof a->invitation.label - 1U);
}

static void read_padded_text(struct gn_reader *in, char *out, size_t cap)
{
    gn_reader_copy(in, out, cap - 1U);
    out[cap - 1U] = '\0';
    if (!gn_utf8_is_text((const uint8_t *)out, strlen(out)))
        memset(out, 0, cap);
}

bool gn_admission_decode(struct gn_admission *out, struct gn_reader *in)
{
    if (gn_reader_left(in) < GN_ADMISSION_BYTES)
        return false;
    gn_reader_copy(in, out->member.b, GN_ID_BYTES);
    out->listed_ms = gn_reader_u64(in);
    read_padded_text(in, out->invitation.id, sizeof out->invitation.id);
    read_padded_text(in, out->invitation.label, sizeof out->invitation.label);
    out->invitation.kind = *out->invitation.id ? GN_API_ADMISSION_INVITATION : GN_API_ADMISSION_UNKNOWN;
    return true;
}
