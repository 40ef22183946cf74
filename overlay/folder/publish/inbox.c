/* overlay/folder/publish/inbox.c - holds the inputs from the space in memory until a transaction has stored their
 * effects. */
#include "overlay/folder/publish/inbox.h"

#include <stdlib.h>
#include <string.h>

#include "base/hash.h"

#define HEADER_LEN 25U

static int compare_keys(const void *a, const void *b)
{
    return memcmp(a, b, sizeof(struct gn_id));
}

bool gn_folder_inbox_push(struct gn_buffer *inbox, const struct gn_alloc *alloc, enum gn_folder_input input,
                          struct gn_slice data, struct gn_folder_origin origin)
{
    uint8_t *p = gn_buffer_room(inbox, alloc, HEADER_LEN + data.len);
    if (!p)
        return false;
    p[0] = (uint8_t)input;
    gn_store_u64(p + 1, data.len);
    gn_store_u64(p + 9, origin.published_at);
    gn_store_u64(p + 17, origin.writer);
    if (data.len > 0)
        memcpy(p + HEADER_LEN, data.data, data.len);
    if (input == GN_FOLDER_INPUT_RETAIN)
        qsort(p + HEADER_LEN, data.len / sizeof(struct gn_id), sizeof(struct gn_id), compare_keys);
    gn_buffer_grow(inbox, HEADER_LEN + data.len);
    return true;
}

bool gn_folder_inbox_deliver(const struct gn_buffer *inbox, struct gn_folder_groups *groups)
{
    struct gn_folder_store *s = groups->index->store;
    const struct gn_slice all = gn_buffer_slice(inbox);
    const size_t mark = s->scratch_used;
    bool synced = false;
    for (size_t at = 0; at < all.len; gn_folder_store_release(s, mark)) {
        const enum gn_folder_input input = (enum gn_folder_input)all.data[at];
        const struct gn_slice data = gn_slice_of(all.data + at + HEADER_LEN, (size_t)gn_load_u64(all.data + at + 1U));
        const struct gn_folder_origin origin = {gn_load_u64(all.data + at + 9U), gn_load_u64(all.data + at + 17U)};
        struct gn_id key;
        at += HEADER_LEN + data.len;
        switch (input) {
        case GN_FOLDER_INPUT_ADD:
            gn_hash_256(&key, data);
            gn_folder_groups_add(groups, &key, data, origin);
            break;
        case GN_FOLDER_INPUT_REMOVE:
        case GN_FOLDER_INPUT_REVOKE:
            memcpy(&key, data.data, sizeof key);
            gn_folder_groups_remove(groups, &key, input == GN_FOLDER_INPUT_REVOKE);
            break;
        case GN_FOLDER_INPUT_PUBLISHED:
            memcpy(&key, data.data, sizeof key);
            gn_folder_groups_acknowledge(groups, &key);
            break;
        case GN_FOLDER_INPUT_RETAIN:
            gn_folder_groups_retain(groups, data);
            break;
        case GN_FOLDER_INPUT_REPUBLISH:
            gn_folder_groups_republish(groups);
            break;
        case GN_FOLDER_INPUT_SYNCED:
            synced = true;
            break;
        }
    }
    return synced;
}
