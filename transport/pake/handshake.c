/* transport/pake/handshake.c - runs CPace between a host and a guest, confirms the key, and counts the guesses. */
#include "transport/pake/handshake.h"

#include <sodium.h>
#include <string.h>

#include "base/check.h"

#define VERSION 1U
#define VERSION_GUARDED 2U
#define NONCE GN_HANDSHAKE_NONCE_BYTES
#define SHARE GN_CPACE_SHARE_BYTES
#define TAG 32U
#define HELLO_HEAD 4U /* The version, the purpose and the channel. */
#define CONTEXT_MAX 96U

static_assert(SHARE + TAG <= GN_HANDSHAKE_MESSAGE_MAX && TAG == GN_HANDSHAKE_BINDING_BYTES, "the messages must fit");

/* The inputs of CPace, with the buffers that they point to. */
struct inputs {
    struct gn_cpace_input cpace;
    char password[GN_CODE_TEXT_MAX];
    uint8_t context[CONTEXT_MAX];
};

static void write_channel(struct gn_writer *w, const struct gn_handshake_party *p)
{
    gn_writer_bytes(w, p->purpose == GN_CODE_SEND ? "ghostnet send" : "ghostnet pair", 13);
    gn_writer_bytes(w, p->net_id, sizeof p->net_id);
    gn_writer_u16(w, p->code.channel);
}

/* Argon2id makes it expensive for a storing node to find the channel that belongs to a key. */
static bool stretch_channel(struct gn_id *key, const struct gn_handshake_party *party)
{
    uint8_t input[sizeof key->b + 4U];
    memcpy(input, key->b, sizeof key->b);
    gn_store_u16(input + sizeof key->b, party->code.channel_words[0]);
    gn_store_u16(input + sizeof key->b + 2U, party->code.channel_words[1]);
    return crypto_pwhash(key->b, sizeof key->b, (const char *)input, sizeof input, party->net_id, 2, (size_t)64 << 20U,
                         crypto_pwhash_ALG_ARGON2ID13) == 0;
}

bool gn_handshake_channel_key(struct gn_id *out, const struct gn_handshake_party *party)
{
    uint8_t bytes[CONTEXT_MAX];
    struct gn_writer w;
    gn_writer_init(&w, bytes, sizeof bytes);
    write_channel(&w, party);
    (void)crypto_generichash(out->b, sizeof out->b, bytes, w.len, NULL, 0);
    return !party->code.is_long || stretch_channel(out, party);
}

bool gn_handshake_derive_guest_key(struct gn_handshake_party *party)
{
    memset(&party->guest_key, 0, sizeof party->guest_key);
    gn_store_u16(party->guest_key.b, party->code.channel);
    return !party->code.is_long || stretch_channel(&party->guest_key, party);
}

/* The channel identifier includes both node ids, so a node that relays the messages between two connections fails. */
static void fill_inputs(struct inputs *out, const struct gn_handshake *h)
{
    const struct gn_handshake_party *p = h->party;
    struct gn_writer w;
    gn_writer_init(&w, out->context, sizeof out->context);
    write_channel(&w, p);
    gn_writer_bytes(&w, p->is_host ? h->peer.b : p->self.b, GN_ID_BYTES);
    gn_writer_bytes(&w, p->is_host ? p->self.b : h->peer.b, GN_ID_BYTES);
    GN_CHECK(!w.overflow);
    gn_code_print(out->password, &p->code);
    out->cpace = (struct gn_cpace_input){.password = gn_slice_str(out->password),
                                         .channel = gn_slice_of(out->context, w.len),
                                         .session = gn_slice_of(h->session, sizeof h->session),
                                         .is_initiator = p->is_host};
}

/* Computes this side's share, and counts the guess that the share gives to the peer. */
static bool spend_guess(struct gn_handshake *h)
{
    struct inputs in;
    uint8_t random[GN_CPACE_SCALAR_BYTES];
    if (h->party->guesses >= GN_HANDSHAKE_GUESSES_MAX)
        return false;
    h->party->guesses++;
    fill_inputs(&in, h);
    gn_rng_bytes(&h->party->rng, random, sizeof random);
    const enum gn_err err = gn_cpace_start(&h->cpace, &in.cpace, random);
    sodium_memzero(random, sizeof random);
    sodium_memzero(&in, sizeof in);
    return err == GN_OK;
}

static bool derive_key(struct gn_handshake *h, const uint8_t peer_share[SHARE])
{
    struct inputs in;
    fill_inputs(&in, h);
    const enum gn_err err = gn_cpace_finish(&h->cpace, h->key, &in.cpace, peer_share);
    sodium_memzero(&in, sizeof in);
    return err == GN_OK;
}

static void derive_tag(uint8_t out[TAG], const struct gn_handshake *h, const char *label)
{
    (void)crypto_generichash(out, TAG, (const uint8_t *)label, strlen(label), h->key, sizeof h->key);
}

static bool is_tag_valid(const struct gn_handshake *h, const uint8_t tag[TAG], const char *label)
{
    uint8_t expected[TAG];
    derive_tag(expected, h, label);
    return sodium_memcmp(expected, tag, TAG) == 0;
}

static void write_hello_head(uint8_t out[HELLO_HEAD], const struct gn_handshake *h)
{
    out[0] = h->is_guarded ? VERSION_GUARDED : VERSION;
    out[1] = (uint8_t)h->party->purpose;
    gn_store_u16(out + 2, h->is_guarded ? 0U : h->party->code.channel);
}

/* The second half of a nonce proves that the node `author` knows the first words of a long code. */
static void complete_nonce(uint8_t nonce[NONCE], const struct gn_handshake_party *p, const struct gn_id *author)
{
    uint8_t input[GN_ID_BYTES + NONCE / 2U], hash[TAG];
    memcpy(input, author->b, GN_ID_BYTES);
    memcpy(input + GN_ID_BYTES, nonce, NONCE / 2U);
    (void)crypto_generichash(hash, sizeof hash, input, sizeof input, p->guest_key.b, sizeof p->guest_key.b);
    memcpy(nonce + NONCE / 2U, hash, NONCE / 2U);
}

static bool proves_guest_key(const struct gn_handshake *h, const uint8_t peer_nonce[NONCE])
{
    uint8_t expected[NONCE];
    memcpy(expected, peer_nonce, NONCE);
    complete_nonce(expected, h->party, &h->peer);
    return sodium_memcmp(expected, peer_nonce, NONCE) == 0;
}

/* A relay could try all channels and void the code, so half of the guesses are reserved for guests with the key. Guests
 * of release 0.2.0 send no proof, and use the other half. */
static bool admits_guest(const struct gn_handshake *h)
{
    return !h->party->code.is_long || proves_guest_key(h, h->session) ||
           (!h->is_guarded && h->party->guesses < GN_HANDSHAKE_GUESSES_MAX / 2U);
}

/* Each of the next four functions handles the message in h->in, and returns the length of the reply in h->out. */

static size_t on_hello(struct gn_handshake *h)
{
    uint8_t head[HELLO_HEAD];
    h->is_guarded = h->party->code.is_long && h->in[0] == VERSION_GUARDED;
    write_hello_head(head, h);
    memcpy(h->session, h->in + HELLO_HEAD, NONCE);
    gn_rng_bytes(&h->party->rng, h->session + NONCE, NONCE);
    if (h->is_guarded)
        complete_nonce(h->session + NONCE, h->party, &h->party->self);
    h->state = GN_HANDSHAKE_REFUSED;
    if (memcmp(head, h->in, sizeof head) != 0 || !admits_guest(h) || !spend_guess(h))
        return 0;
    h->state = GN_HANDSHAKE_SHARE_SENT;
    memcpy(h->out, h->session + NONCE, NONCE);
    memcpy(h->out + NONCE, h->cpace.share, SHARE);
    return NONCE + SHARE;
}

static size_t on_host_share(struct gn_handshake *h)
{
    memcpy(h->session + NONCE, h->in, NONCE);
    h->state = GN_HANDSHAKE_REFUSED;
    if ((h->is_guarded && !proves_guest_key(h, h->in)) || !spend_guess(h) || !derive_key(h, h->in + NONCE))
        return 0;
    h->state = GN_HANDSHAKE_SHARE_SENT;
    memcpy(h->out, h->cpace.share, SHARE);
    derive_tag(h->out + SHARE, h, "guest proof");
    return SHARE + TAG;
}

static size_t on_guest_proof(struct gn_handshake *h)
{
    const bool valid = derive_key(h, h->in) && is_tag_valid(h, h->in + SHARE, "guest proof");
    h->state = valid ? GN_HANDSHAKE_CONFIRMED : GN_HANDSHAKE_WRONG_CODE;
    memset(h->out, 0, TAG);
    if (valid)
        derive_tag(h->out, h, "host proof");
    return TAG;
}

static size_t on_host_proof(struct gn_handshake *h)
{
    h->state = is_tag_valid(h, h->in, "host proof") ? GN_HANDSHAKE_CONFIRMED : GN_HANDSHAKE_WRONG_CODE;
    return 0;
}

static struct gn_slice write_hello(struct gn_handshake *h)
{
    gn_rng_bytes(&h->party->rng, h->session, NONCE);
    if (h->party->code.is_long)
        complete_nonce(h->session, h->party, &h->party->self);
    write_hello_head(h->out, h);
    memcpy(h->out + HELLO_HEAD, h->session, NONCE);
    return gn_slice_of(h->out, HELLO_HEAD + NONCE);
}

struct gn_slice gn_handshake_start(struct gn_handshake *h, struct gn_handshake_party *party, const struct gn_id *peer)
{
    *h = (struct gn_handshake){.party = party, .peer = *peer};
    return party->is_host ? gn_slice_of(h->out, 0) : write_hello(h);
}

struct gn_slice gn_handshake_start_guarded(struct gn_handshake *h, struct gn_handshake_party *party,
                                           const struct gn_id *peer)
{
    GN_CHECK(!party->is_host && party->code.is_long);
    *h = (struct gn_handshake){.party = party, .peer = *peer, .is_guarded = true};
    return write_hello(h);
}

struct gn_slice gn_handshake_feed(struct gn_handshake *h, struct gn_slice *data)
{
    /* The expected message, indexed by whether this side is the host and by the state. */
    static const struct {
        size_t len;
        size_t (*handle)(struct gn_handshake *h);
    } steps[2][2] = {{{NONCE + SHARE, on_host_share}, {TAG, on_host_proof}},
                     {{HELLO_HEAD + NONCE, on_hello}, {SHARE + TAG, on_guest_proof}}};
    if (h->state > GN_HANDSHAKE_SHARE_SENT || data->len == 0)
        return gn_slice_of(h->out, 0);
    const size_t missing = steps[h->party->is_host][h->state].len - h->in_len;
    const size_t len = data->len < missing ? data->len : missing;
    memcpy(h->in + h->in_len, data->data, len);
    *data = gn_slice_of(data->data + len, data->len - len);
    h->in_len = len < missing ? h->in_len + len : 0;
    return gn_slice_of(h->out, len < missing ? 0 : steps[h->party->is_host][h->state].handle(h));
}

void gn_handshake_binding(const struct gn_handshake *h, uint8_t out[GN_HANDSHAKE_BINDING_BYTES], bool of_host)
{
    GN_CHECK(h->state == GN_HANDSHAKE_CONFIRMED);
    derive_tag(out, h, of_host ? "host binding" : "guest binding");
}
