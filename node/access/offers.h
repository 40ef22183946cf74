/* node/access/offers.h - receives the folder offers of named peers, and keeps them in the node's store.
 *
 * docs/protocol/access.md, "Folder offers", specifies the message. An offer ends when it expires, or when its sender
 * loses its name or is removed. All functions must be called on the event loop's thread.
 */
#ifndef GN_NODE_ACCESS_OFFERS_H
#define GN_NODE_ACCESS_OFFERS_H

#include "base/log.h"
#include "node/access/messages.h"
#include "node/names/names.h"
#include "rpc/api/folders.h"
#include "storage/store/stored_list.h"
#include "transport/link/link_admission.h"

#define GN_OFFERS_VALUE "folder-offers" /* The name of the value in the store. */
#define GN_OFFERS_MAX 128U              /* Further offers are refused. */
#define GN_OFFERS_PER_PEER 32U
#define GN_OFFER_NAME_MAX 64U
#define GN_OFFER_MESSAGE_MAX (2U + sizeof(struct gn_api_folder_lineage) + GN_OFFER_NAME_MAX + GN_INVITATION_TEXT_MAX)

/* The one byte of a response. */
enum gn_offer_status { GN_OFFER_STORED, GN_OFFER_UNNAMED, GN_OFFER_FULL, GN_OFFER_FAILED };

struct gn_folder_offer {
    char id[9];
    struct gn_id folder, sender;
    struct gn_api_folder_lineage lineage;
    bool write;
    gn_wall_s expires;
    char name[GN_OFFER_NAME_MAX + 1U];
    char invitation[GN_INVITATION_TEXT_MAX];
};

/* A takeover's offer lasts 136 years, because clients expect every received offer to have an expiry. */
uint32_t gn_folder_offer_lifetime_s(const struct gn_folder_offer *offer);
/* Encodes the fields `write`, `lineage`, `name` and `invitation`. The result points into `out`. */
struct gn_slice gn_folder_offer_encode(uint8_t out[GN_OFFER_MESSAGE_MAX], const struct gn_folder_offer *offer);
/* Fills all fields except `expires`. Returns false if the message is invalid. */
bool gn_folder_offer_decode(struct gn_folder_offer *out, struct gn_slice message);

/* Set the borrowed pointers before use. `host` and `log` are NULL if no node is using the store. */
struct gn_offers {
    struct gn_host *host;
    struct gn_store *store;
    const struct gn_names *names;
    const struct gn_log *log;
    struct gn_link_admission admission;
};

void gn_offers_start(struct gn_offers *offers);
void gn_offers_stop(struct gn_offers *offers); /* Also accepts a zeroed struct. */
/* Loads the open offers, as gn_stored_list_load does. The items are of the type struct gn_folder_offer. */
GN_MUST_CHECK enum gn_err gn_offers_load(const struct gn_offers *offers, struct gn_stored_list *out);
/* Stores the offer in `message`, which replaces the sender's previous offer of the same folder. */
enum gn_offer_status gn_offers_receive(const struct gn_offers *offers, const struct gn_id *sender,
                                       struct gn_slice message);
/* Deletes the offer that has `text` as its id or invitation, if it exists. */
GN_MUST_CHECK enum gn_err gn_offers_delete(const struct gn_offers *offers, const char *text);

#endif
