/* tests/fuzz/fuzz_admission.c - the stored admissions of a space's members. */
#include <string.h>

#include "base/check.h"
#include "base/utf8.h"
#include "node/spaces/members/admission.h"
#include "tests/support/fuzz.h"

static void check_text(const char *text, const char *again, size_t cap)
{
    GN_CHECK(strlen(text) < cap && gn_utf8_is_text((const uint8_t *)text, strlen(text)) && strcmp(text, again) == 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    uint8_t bytes[GN_ADMISSION_BYTES];
    struct gn_admission a, b;
    struct gn_reader in, encoded;
    struct gn_writer w;
    gn_reader_init(&in, gn_slice_of(data, size));
    while (gn_admission_decode(&a, &in)) {
        gn_writer_init(&w, bytes, sizeof bytes);
        gn_admission_encode(&w, &a);
        gn_reader_init(&encoded, gn_slice_of(bytes, w.len));
        GN_CHECK(!w.overflow && gn_admission_decode(&b, &encoded));
        GN_CHECK(gn_id_eq(&a.member, &b.member) && a.listed_ms == b.listed_ms);
        check_text(a.invitation.id, b.invitation.id, sizeof a.invitation.id);
        check_text(a.invitation.label, b.invitation.label, sizeof a.invitation.label);
    }
    GN_CHECK(gn_reader_left(&in) == size % GN_ADMISSION_BYTES);
    return 0;
}
