/* node/codes/offer.c - builds, encodes and validates the offer of `send`. */
#include "node/codes/offer.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/path.h"

enum gn_err gn_offer_add(struct gn_offer *offer, const char *link, const char *name)
{
    struct gn_file_link item;
    if (gn_file_link_parse(&item, link, strlen(link)) || !item.has_size || !item.name[0])
        return GN_E_INVALID;
    if (offer->len == GN_OFFER_ITEMS_MAX || item.size > (uint64_t)INT64_MAX - offer->total)
        return GN_E_LIMIT;
    if (name)
        (void)snprintf(item.file_name, sizeof item.file_name, "%s", name);
    if (!item.file_name[0])
        memcpy(item.file_name, item.name, sizeof item.file_name);
    if (item.folder)
        gn_path_unhide(item.file_name);
    gn_name_sanitize(item.name, gn_slice_str(item.file_name));
    item.restricted = true;
    item.is_public = false;
    item.peers_len = 0;
    for (size_t i = 0; i < offer->len; i++) {
        if (strcmp(offer->links[i].file_name, item.file_name) == 0)
            return GN_E_EXISTS;
    }
    struct gn_file_link *links = realloc(offer->links, (offer->len + 1U) * sizeof *links);
    if (!links)
        return GN_E_NO_MEMORY;
    offer->links = links;
    offer->links[offer->len++] = item;
    offer->total += item.size;
    return GN_OK;
}

json_t *gn_offer_encode(const struct gn_offer *offer, const char *address)
{
    char text[GN_FILE_LINK_MAX + 1U];
    json_t *links = json_array();
    for (size_t i = 0; i < offer->len; i++) {
        gn_file_link_print(text, &offer->links[i]);
        if (json_array_append_new(links, json_string(text)) != 0) {
            json_decref(links);
            return NULL;
        }
    }
    return json_pack("{s:s,s:s,s:o}", "type", "offer", "address", address, "links", links);
}

enum gn_err gn_offer_decode(struct gn_offer *offer, const json_t *message)
{
    const json_t *links = json_object_get(message, "links");
    enum gn_err err = json_array_size(links) > 0 ? GN_OK : GN_E_INVALID;
    for (size_t i = 0; !err && i < json_array_size(links); i++) {
        const char *link = json_string_value(json_array_get(links, i));
        err = link ? gn_offer_add(offer, link, NULL) : GN_E_INVALID;
    }
    return err;
}

void gn_offer_fini(struct gn_offer *offer)
{
    free(offer->links);
    *offer = (struct gn_offer){0};
}
