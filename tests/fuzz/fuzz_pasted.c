/* tests/fuzz/fuzz_pasted.c - links and tickets from anywhere: what is left of a text is no longer than it, in one line,
 * and a ticket that is read prints to one that means the same. */
#include <string.h>

#include "base/check.h"
#include "base/pasted.h"
#include "overlay/spaces/ticket.h"
#include "tests/support/fuzz.h"

static void check_ticket(struct gn_slice text)
{
    static struct gn_kv_ticket a, b;
    char printed[GN_KV_TICKET_MAX + 1U];

    if (gn_kv_ticket_parse(&a, (const char *)text.data, text.len) != GN_OK) {
        return;
    }
    gn_kv_ticket_print(printed, &a);
    GN_CHECK(gn_kv_ticket_parse(&b, printed, strlen(printed)) == GN_OK);
    GN_CHECK(gn_id_eq(&a.space, &b.space) && a.seal == b.seal && a.can_write == b.can_write &&
             a.is_owner == b.is_owner);
    GN_CHECK(memcmp(a.read_key, b.read_key, sizeof a.read_key) == 0 && a.peers_len == b.peers_len);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char out[2048];
    size_t len = 0;
    const enum gn_err err = gn_pasted_link(out, &len, sizeof out, "ghost:", gn_slice_of(data, size));

    GN_CHECK(err == GN_OK || err == GN_E_NOT_FOUND || err == GN_E_LIMIT);
    GN_CHECK(strlen(out) == len && len <= size && !strpbrk(out, "\r\n\\<>"));
    GN_CHECK(err != GN_E_LIMIT || (size >= sizeof out && len == 0));
    check_ticket(gn_slice_of(data, size));
    return 0;
}
