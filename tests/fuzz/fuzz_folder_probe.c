/* tests/fuzz/fuzz_folder_probe.c - the message in which a member of a synced folder reports its state. */
#include <string.h>

#include "base/check.h"
#include "node/folders/report.h"
#include "tests/support/fuzz.h"

#define STATE_AT (GN_PROBE_PROOF_BYTES + 8U)

static const uint8_t seal_key[32] = {1}, other_key[32] = {2};
static const struct gn_id sender = {{3}}, receiver = {{4}};
static const struct gn_probe_parties parties = {seal_key, &sender, &receiver};

static bool check_message(struct gn_slice message)
{
    struct gn_probe_report report;
    uint8_t again[GN_PROBE_REPORT_BYTES];
    if (!gn_probe_report_decode(&report, &parties, message))
        return false;
    const uint8_t state = message.data[STATE_AT];
    GN_CHECK(report.state == (state < GN_FOLDERS_STATES ? state : GN_FOLDERS_SYNCING));
    gn_probe_report_encode(again, &parties, &report);
    GN_CHECK(report.cause < GN_FOLDERS_CAUSES && memcmp(again, message.data, STATE_AT) == 0);
    /* A message is invalid in another folder, and when it is reflected to its sender. */
    GN_CHECK(!gn_probe_report_decode(&report, &(struct gn_probe_parties){other_key, &sender, &receiver}, message));
    GN_CHECK(!gn_probe_report_decode(&report, &(struct gn_probe_parties){seal_key, &receiver, &sender}, message));
    return true;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const uint8_t zeros[GN_PROBE_PROOF_BYTES];
    uint8_t message[2U * GN_PROBE_REPORT_BYTES] = {0};
    const size_t len = size < sizeof message ? size : sizeof message;
    (void)check_message(gn_slice_of(data, size));
    /* The fuzzer cannot guess a proof, so the input is also XORed with a valid message. */
    gn_probe_report_encode(message, &parties, &(struct gn_probe_report){0});
    for (size_t i = 0; i < len; i++)
        message[i] ^= data[i];
    const bool is_valid = len == GN_PROBE_REPORT_BYTES && memcmp(data, zeros, sizeof zeros) == 0;
    GN_CHECK(check_message(gn_slice_of(message, len)) == is_valid);
    return 0;
}
