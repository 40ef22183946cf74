/* tests/fuzz/fuzz_meeting.c - the decoders of Mainline items and of lobby packets.
 *
 * Anyone who knows a node's id can encrypt items for it, so the input is also used as the plain text of each item. */
#include <sodium.h>
#include <string.h>

#include "base/check.h"
#include "tests/support/fuzz.h"
#include "transport/meeting/items.h"
#include "transport/pake/lobby.h"

#define NONCE 24U
#define TAG 16U

static const struct gn_meeting_keys keys = {{1}, {2}};
static const uint8_t net_id[16] = {3};

static struct gn_slice encrypt_input(uint8_t *item, size_t len, struct gn_slice input)
{
    const size_t plain = len - NONCE - TAG;
    memset(item, 0, len);
    if (input.len > 0)
        memcpy(item + NONCE, input.data, input.len < plain ? input.len : plain);
    (void)crypto_aead_xchacha20poly1305_ietf_encrypt(item + NONCE, NULL, item + NONCE, plain, NULL, 0, NULL, item,
                                                     keys.cipher);
    return gn_slice_of(item, len);
}

static void check_record(struct gn_slice input)
{
    uint8_t item[GN_MEETING_RECORD_BYTES];
    struct gn_meeting_record record;
    GN_CHECK(gn_meeting_record_decode(&record, input, &keys) != GN_OK);
    (void)!gn_meeting_record_decode(&record, encrypt_input(item, sizeof item, input), &keys);
    GN_CHECK(record.endpoint.v4.family == GN_ADDR_NONE || !gn_addr_is_private(&record.endpoint.v4));
    GN_CHECK(record.candidates.addrs_len <= GN_MEETING_ADDRS_MAX && gn_meeting_record_eq(&record, &record));
}

static void check_mailbox(struct gn_slice input)
{
    uint8_t item[GN_MEETING_MAILBOX_BYTES];
    struct gn_meeting_identity self;
    struct gn_meeting_mailbox box;
    struct gn_meeting_request request;
    if (gn_meeting_mailbox_decode(&box, encrypt_input(item, sizeof item, input), &keys) || box.len == 0)
        return;
    for (size_t i = 1; i < box.len; i++)
        GN_CHECK(box.requests[i - 1U].time >= box.requests[i].time);
    (void)crypto_sign_seed_keypair(self.id.b, self.secret, keys.seed);
    GN_CHECK(gn_meeting_request_open(&request, &box.requests[0], &self) == GN_E_MALFORMED);
}

static void check_member_list(struct gn_slice input)
{
    uint8_t item[GN_MEETING_MEMBER_LIST_BYTES];
    struct gn_meeting_member_list member_list;
    if (gn_meeting_member_list_decode(&member_list, encrypt_input(item, sizeof item, input), &keys))
        return;
    for (size_t i = 0; i < member_list.len; i++)
        for (size_t j = i + 1U; j < member_list.len; j++)
            GN_CHECK(member_list.members[i].time >= member_list.members[j].time &&
                     !gn_id_eq(&member_list.members[i].id, &member_list.members[j].id));
}

/* A packet without the key never opens a lobby, and never causes a larger packet. */
static void check_lobby(struct gn_slice input)
{
    static uint8_t out[GN_LOBBY_PACKET_MAX];
    struct gn_lobbies lobbies = {0};
    struct gn_lobby_packet packet;
    struct gn_addr member = {.family = GN_ADDR_V4, .port = 1}, guest = {.family = GN_ADDR_V4, .port = 2};
    if (gn_lobby_decode(&packet, input, net_id))
        return;
    GN_CHECK(packet.type != GN_LOBBY_OPEN && !gn_lobby_serve(&lobbies, &packet, &guest, 1, 1));
    struct gn_lobby_packet open = {.type = GN_LOBBY_OPEN, .channel = packet.channel, .host = {{1}}, .time = 1};
    GN_CHECK(gn_lobby_serve(&lobbies, &open, &member, 1, 1));
    if (gn_lobby_serve(&lobbies, &packet, &guest, 1, 1))
        GN_CHECK(gn_lobby_encode(out, &packet, net_id) == input.len);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const struct gn_slice input = gn_slice_of(data, size);
    check_record(input);
    check_mailbox(input);
    check_member_list(input);
    check_lobby(input);
    return 0;
}
