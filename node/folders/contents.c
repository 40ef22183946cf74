/* node/folders/contents.c - serves a folder's files, and downloads the content that its worker requests. */
#include "node/folders/contents.h"

#include <string.h>

#include <sodium.h>

#include "base/map.h"
#include "overlay/folder/growth.h"

struct gn_folders_contents {
    struct gn_folders_contents_config config;
    struct gn_folder_served *served;
    struct gn_folder_pull *pull;
    struct gn_map fetches; /* Maps the tag of a download to its struct gn_folders_message. */
    struct gn_folder_growth growth;
};

static bool locate_copy(void *data, char path[GN_FOLDER_COPY_PATH_MAX + 1U], const struct gn_merkle_hash *root,
                        bool only_current, unsigned nth)
{
    struct gn_folders_contents *c = data;
    struct gn_folder_root earlier;
    struct gn_merkle_hash current;
    if (gn_folders_worker_locate(c->config.worker, path, root, only_current, nth))
        return true;
    memcpy(earlier.b, root->b, sizeof earlier.b);
    const struct gn_folder_root *grown = only_current ? NULL : gn_folder_growth_find(&c->growth, &earlier);
    if (!grown)
        return false;
    memcpy(current.b, grown->b, sizeof current.b);
    return gn_folders_worker_locate(c->config.worker, path, &current, true, nth);
}

static void on_copy_changed(void *data, const char *path)
{
    struct gn_folders_contents *c = data;
    struct gn_folders_message *m = gn_folders_message_new(c->config.alloc, GN_FOLDERS_CHANGED, gn_slice_str(path));
    if (m) /* Without memory, the next request for the file reports the change again. */
        gn_folders_worker_send(c->config.worker, m);
}

/* Without its database, the node would deny having its own files, and the client would regard them as abandoned. */
static bool refuses_client(void *data, const struct gn_id *peer)
{
    const struct gn_folders_contents *c = data;
    return gn_attachment_refuses(c->config.space, peer) || !gn_folders_worker_can_locate(c->config.worker);
}

size_t gn_folders_contents_sources(struct gn_attachment *space, struct gn_contact *out, size_t max)
{
    const struct gn_members *members = gn_attachment_members(space);
    size_t len = 0;
    for (size_t i = 0; i < gn_members_len(members) && len < max; i++) {
        const struct gn_member *m = gn_members_at(members, i);
        if (!m->candidate && m->schedule.failures == 0 && !gn_attachment_refuses(space, &m->id))
            out[len++] = (struct gn_contact){.id = m->id, .addr = m->addr};
    }
    return len;
}

static size_t list_sources(void *data, struct gn_contact *out, size_t max)
{
    return gn_folders_contents_sources(((struct gn_folders_contents *)data)->config.space, out, max);
}

/* Removes a download from the table, and sends its result to the worker. */
static void answer_fetch(struct gn_folders_contents *c, uint64_t tag, enum gn_err err)
{
    struct gn_folders_message *m = *(struct gn_folders_message **)gn_map_get(&c->fetches, &tag);
    (void)gn_map_remove(&c->fetches, &tag);
    m->err = err;
    gn_folders_worker_send(c->config.worker, m);
}

static void on_pulled(void *data, uint64_t tag, enum gn_folder_pull_outcome outcome, enum gn_err err)
{
    if (outcome == GN_FOLDER_PULL_UNAVAILABLE)
        err = err == GN_E_NOT_FOUND ? err : GN_E_UNREACHABLE;
    else if (outcome == GN_FOLDER_PULL_FAILED && (err == GN_E_NOT_FOUND || err == GN_OK))
        err = GN_E_IO; /* The engine would take GN_E_NOT_FOUND to mean that no member has the content. */
    answer_fetch(data, tag, outcome == GN_FOLDER_PULL_STAGED ? GN_OK : err);
}

static void start_fetch(struct gn_folders_contents *c, struct gn_folders_message *m, uint64_t tag)
{
    const char *old = m->data + strlen(m->data) + 1U;
    struct gn_folder_pull_want want = {
        .tag = tag, .length = m->number, .author = m->author, .staging = m->data, .old = *old ? old : NULL};
    memcpy(want.root.b, m->key.b, sizeof want.root.b);
    m->err = gn_map_get(&c->fetches, &tag) ? GN_E_AGAIN : gn_map_set(&c->fetches, &tag, &m);
    if (m->err) {
        gn_folders_worker_send(c->config.worker, m);
        return;
    }
    const enum gn_err err = gn_folder_pull_add(c->pull, &want);
    if (err)
        answer_fetch(c, tag, err);
}

void gn_folders_contents_request(struct gn_folders_contents *c, struct gn_folders_message *m)
{
    const uint64_t tag = gn_load_u64(m->key.b); /* If two roots share a tag, the second download is retried later. */
    if (m->type == GN_FOLDERS_FETCH) {
        start_fetch(c, m, tag);
        return;
    }
    struct gn_folders_message **open = gn_map_get(&c->fetches, &tag);
    if (m->type == GN_FOLDERS_GROWN) {
        struct gn_folder_root earlier, current;
        memcpy(earlier.b, m->key.b, sizeof earlier.b);
        memcpy(current.b, m->data, sizeof current.b);
        gn_folder_growth_add(&c->growth, &earlier, &current);
    } else if (open && gn_id_eq(&(*open)->key, &m->key)) {
        gn_folder_pull_cancel(c->pull, tag);
        answer_fetch(c, tag, GN_E_CANCELLED);
    }
    gn_alloc_free(c->config.alloc, m);
}

void gn_folders_contents_count(const struct gn_folders_contents *c, uint64_t *received, uint64_t *sent)
{
    *received += c && c->pull ? gn_folder_pull_bytes(c->pull) : 0;
    *sent += c && c->served ? gn_folder_serve_bytes(c->served) : 0;
}

static enum gn_err attach_contents(struct gn_folders_contents *c)
{
    static const struct gn_folder_pull_owner owner = {.members = list_sources, .done = on_pulled};
    const struct gn_folders_contents_config *config = &c->config;
    struct gn_folder_copies copies = {.path = config->root,
                                      .guard = config->guard,
                                      .data = c,
                                      .locate = locate_copy,
                                      .changed = on_copy_changed,
                                      .refuses = refuses_client};
    gn_attachment_channel_key(config->space, copies.seal_key);
    enum gn_err err = gn_folder_serve_attach(&c->served, config->server, &copies);
    if (!err)
        err = gn_folder_pull_attach(&c->pull, config->puller, &copies, &owner);
    sodium_memzero(copies.seal_key, sizeof copies.seal_key);
    return err;
}

struct gn_folders_contents *gn_folders_contents_new(const struct gn_folders_contents_config *config)
{
    struct gn_folders_contents *c = gn_alloc_zeroed(config->alloc, 1, sizeof *c);
    if (!c)
        return NULL;
    c->config = *config;
    gn_map_init(&c->fetches, config->alloc, sizeof(uint64_t), sizeof(struct gn_folders_message *),
                GN_FOLDER_FETCHES_MAX);
    const enum gn_err err = attach_contents(c);
    if (err)
        gn_folders_contents_free(c);
    return err ? NULL : c;
}

enum gn_err gn_folders_contents_rekey(struct gn_folders_contents *c)
{
    const void *key = NULL;
    gn_folder_pull_detach(c->pull);
    gn_folder_serve_detach(c->served);
    c->pull = NULL;
    c->served = NULL;
    for (uint32_t cursor = 0; gn_map_next(&c->fetches, &cursor, &key, NULL);) {
        uint64_t tag = 0;
        memcpy(&tag, key, sizeof tag); /* Map keys are not aligned. */
        answer_fetch(c, tag, GN_E_UNREACHABLE);
    }
    return attach_contents(c);
}

void gn_folders_contents_free(struct gn_folders_contents *c)
{
    void *value = NULL;
    if (!c)
        return;
    gn_folder_pull_detach(c->pull);
    gn_folder_serve_detach(c->served);
    for (uint32_t cursor = 0; gn_map_next(&c->fetches, &cursor, NULL, &value);)
        gn_alloc_free(c->config.alloc, *(struct gn_folders_message **)value);
    gn_map_fini(&c->fetches);
    gn_alloc_free(c->config.alloc, c);
}
