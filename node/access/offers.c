/* node/access/offers.c - stores the received folder offers as two named values.
 *
 * Each value is the format number 1 in one byte, followed by the entries. An entry is the expiry in 8 bytes, the length
 * of the message in 2 bytes, and the message. Offers with a lineage are in the second value, which 0.4.0 ignores.
 */
#include "node/access/offers.h"

#include <string.h>

#include "base/base32.h"
#include "base/check.h"
#include "base/hash.h"
#include "base/os_clock.h"
#include "base/utf8.h"
#include "node/host/host.h"
#include "rpc/api/access.h"
#include "rpc/api/folders.h"

#define ID_BYTES 5U
#define OFFER_WRITES 1U
#define OFFER_HAS_LINEAGE 2U

/* ---- The message ---- */

static bool has_lineage(const struct gn_folder_offer *offer)
{
    return !gn_id_is_zero(&offer->lineage.previous);
}

uint32_t gn_folder_offer_lifetime_s(const struct gn_folder_offer *offer)
{
    return has_lineage(offer) ? UINT32_MAX : GN_API_INVITATION_TTL_S;
}

struct gn_slice gn_folder_offer_encode(uint8_t out[GN_OFFER_MESSAGE_MAX], const struct gn_folder_offer *offer)
{
    struct gn_writer w;
    gn_writer_init(&w, out, GN_OFFER_MESSAGE_MAX);
    gn_writer_u8(&w, (uint8_t)((offer->write ? OFFER_WRITES : 0) | (has_lineage(offer) ? OFFER_HAS_LINEAGE : 0)));
    if (has_lineage(offer))
        gn_writer_bytes(&w, &offer->lineage, sizeof offer->lineage);
    gn_writer_u8(&w, (uint8_t)strlen(offer->name));
    gn_writer_bytes(&w, offer->name, strlen(offer->name));
    gn_writer_bytes(&w, offer->invitation, strlen(offer->invitation));
    GN_CHECK(!w.overflow);
    return gn_slice_of(out, w.len);
}

bool gn_folder_offer_decode(struct gn_folder_offer *out, struct gn_slice message)
{
    struct gn_service_remote issuer;
    struct gn_reader r;
    struct gn_id hash;
    gn_reader_init(&r, message);
    const unsigned flags = gn_reader_u8(&r);
    *out = (struct gn_folder_offer){.write = (flags & OFFER_WRITES) != 0};
    if (flags & OFFER_HAS_LINEAGE)
        gn_reader_copy(&r, &out->lineage, sizeof out->lineage);
    const unsigned name_len = gn_reader_u8(&r);
    if (r.failed || (flags & ~OFFER_WRITES) != (has_lineage(out) ? OFFER_HAS_LINEAGE : 0) || name_len == 0 ||
        name_len > GN_OFFER_NAME_MAX || memchr(message.data + r.at, '\0', gn_reader_left(&r)))
        return false;
    gn_reader_copy(&r, out->name, name_len);
    if (r.failed || gn_reader_left(&r) >= sizeof out->invitation || !gn_utf8_is_printable(out->name) ||
        strchr(out->name, '/'))
        return false;
    gn_reader_copy(&r, out->invitation, gn_reader_left(&r));
    if (gn_invitation_parse(&issuer, &out->folder, GN_API_FOLDER_TICKET_PREFIX, out->invitation))
        return false;
    out->sender = issuer.peer;
    gn_hash_256(&hash, message);
    gn_base32_encode(out->id, sizeof out->id, hash.b, ID_BYTES);
    return true;
}

/* ---- The list ---- */

static bool may_offer(const struct gn_offers *offers, const struct gn_id *peer)
{
    struct gn_id named; /* The owner of a named space could otherwise use the space's key as a node's identity. */
    return gn_names_find_peer(offers->names, &named, gn_names_of(offers->names, peer)) &&
           !gn_names_is_removed(offers->names, peer);
}

static bool read_offer(void *item, struct gn_reader *r)
{
    struct gn_folder_offer *offer = item;
    const gn_wall_s expires = gn_reader_u64(r);
    const bool is_valid = gn_folder_offer_decode(offer, gn_reader_take(r, gn_reader_u16(r)));
    offer->expires = expires;
    return is_valid;
}

static void write_offer(struct gn_writer *w, const void *item)
{
    const struct gn_folder_offer *offer = item;
    uint8_t buffer[GN_OFFER_MESSAGE_MAX];
    const struct gn_slice message = gn_folder_offer_encode(buffer, offer);
    gn_writer_u64(w, offer->expires);
    gn_writer_u16(w, (uint16_t)message.len);
    gn_writer_bytes(w, message.data, message.len);
}

static void write_plain_offer(struct gn_writer *w, const void *item)
{
    if (!has_lineage(item))
        write_offer(w, item);
}

static void write_takeover_offer(struct gn_writer *w, const void *item)
{
    if (has_lineage(item))
        write_offer(w, item);
}

static bool is_offer_open(const void *offers, const void *item)
{
    const struct gn_folder_offer *offer = item;
    return offer->expires > gn_os_clock_wall() && may_offer(offers, &offer->sender);
}

enum gn_err gn_offers_load(const struct gn_offers *offers, struct gn_stored_list *out)
{
    static const struct gn_stored_list_type type = {
        .item_size = sizeof(struct gn_folder_offer),
        .len_max = GN_OFFERS_MAX,
        .values = {{GN_OFFERS_VALUE, 10U + GN_OFFER_MESSAGE_MAX, read_offer, write_plain_offer, NULL},
                   {"takeover-offers", 10U + GN_OFFER_MESSAGE_MAX, read_offer, write_takeover_offer, NULL}}};
    const enum gn_err err = gn_stored_list_load(out, &type, gn_alloc_default(), offers->store);
    gn_stored_list_prune(out, is_offer_open, offers);
    return err;
}

static enum gn_err replace_offer(const struct gn_offers *offers, struct gn_stored_list *list,
                                 const struct gn_folder_offer *removed, const struct gn_folder_offer *added)
{
    if (offers->host)
        gn_host_flush(offers->host);
    return gn_stored_list_replace(list, removed, added, NULL, NULL);
}

enum gn_err gn_offers_delete(const struct gn_offers *offers, const char *text)
{
    struct gn_stored_list list;
    enum gn_err err = gn_offers_load(offers, &list);
    for (size_t i = list.len; !err && i > 0; i--) {
        const struct gn_folder_offer *offer = (const struct gn_folder_offer *)list.items + i - 1U;
        if (strcmp(offer->id, text) == 0 || strcmp(offer->invitation, text) == 0)
            err = replace_offer(offers, &list, offer, NULL);
    }
    gn_stored_list_fini(&list);
    return err;
}

/* Returns GN_E_FULL if a limit is reached. */
static enum gn_err insert_offer(const struct gn_offers *offers, struct gn_stored_list *list,
                                const struct gn_folder_offer *offer)
{
    const struct gn_folder_offer *all = list->items;
    size_t of_sender = 0;
    for (size_t i = 0; i < list->len; i++) {
        if (!gn_id_eq(&all[i].sender, &offer->sender))
            continue;
        if (gn_id_eq(&all[i].folder, &offer->folder))
            return replace_offer(offers, list, &all[i], offer);
        of_sender++;
    }
    return of_sender < GN_OFFERS_PER_PEER ? replace_offer(offers, list, NULL, offer) : GN_E_FULL;
}

/* ---- Receiving ---- */

enum gn_offer_status gn_offers_receive(const struct gn_offers *offers, const struct gn_id *sender,
                                       struct gn_slice message)
{
    struct gn_stored_list list = {.items = NULL};
    struct gn_folder_offer offer;
    if (!may_offer(offers, sender))
        return GN_OFFER_UNNAMED;
    const bool is_valid = gn_folder_offer_decode(&offer, message) && gn_id_eq(&offer.sender, sender);
    offer.expires = gn_os_clock_wall() + gn_folder_offer_lifetime_s(&offer);
    enum gn_err err = is_valid ? gn_offers_load(offers, &list) : GN_E_MALFORMED;
    if (!err || err == GN_E_CORRUPT) /* Senders can repeat lost offers, so damage must not block new ones. */
        err = insert_offer(offers, &list, &offer);
    gn_stored_list_fini(&list);
    GN_LOG(offers->log, err ? GN_LOG_WARN : GN_LOG_INFO, "offer.received", GN_F_ID("peer", sender),
           GN_F_ERR("err", err));
    return err == GN_E_FULL ? GN_OFFER_FULL : err ? GN_OFFER_FAILED : GN_OFFER_STORED;
}

static void on_offer_message(void *offers, struct gn_link_stream *link, struct gn_slice message)
{
    const uint8_t status = (uint8_t)gn_offers_receive(offers, &gn_link_peer(link)->id, message);
    if (gn_link_write(link, gn_slice_of(&status, 1), true))
        gn_link_abort(link, GN_LINK_INTERNAL);
}

void gn_offers_start(struct gn_offers *offers)
{
    static const struct gn_link_protocol protocol = {
        .kind = GN_LINK_OFFER, .message_max = GN_OFFER_MESSAGE_MAX, .message_min = 1, .admit = on_offer_message};
    gn_link_admission_start(&offers->admission, gn_host_links(offers->host), &protocol, offers);
}

void gn_offers_stop(struct gn_offers *offers)
{
    gn_link_admission_stop(&offers->admission);
}
