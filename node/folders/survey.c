/* node/folders/survey.c - asks the members of a folder whether they have the content of this node's changes. */
#include "node/folders/survey.h"

#include <sodium.h>
#include <stdio.h>

#include "base/check.h"
#include "node/folders/probe.h"
#include "overlay/folder/path.h"

#define QUERIES_MAX 256U

struct gn_folders_survey {
    struct gn_folders_contents_config config;
    struct gn_folder_pull *pull;
    struct gn_list waiting;
    struct gn_folders_message *queries[QUERIES_MAX]; /* The index is the tag of the request. */
    size_t queries_len;
    bool ends_early;
    bool is_listed; /* The worker has sent all files. */
    struct gn_folders_unsent result;
};

static void add_unsent(struct gn_folders_paths *u, const char *path)
{
    const size_t len = strlen(u->names);
    if (u->count++ == 0)
        memcpy(u->names, path, gn_folder_path_cut(gn_slice_str(path), sizeof u->names - 1U));
    else if (len + strlen(", ") + strlen(path) < sizeof u->names)
        (void)snprintf(u->names + len, sizeof u->names - len, ", %s", path);
}

/* Starts the next waiting query in the free slot `tag`. */
static void start_query(struct gn_folders_survey *s, size_t tag)
{
    GN_CHECK(!s->queries[tag]);
    for (struct gn_folders_message *m; (m = gn_folders_message_pop(&s->waiting)); gn_alloc_free(s->config.alloc, m)) {
        struct gn_folder_pull_want want = {.tag = tag, .length = m->number, .staging = ""};
        memcpy(want.root.b, m->key.b, sizeof want.root.b);
        if (s->ends_early && s->result.files.count > 0)
            continue;
        if (want.length > 0 && gn_folder_pull_add(s->pull, &want) == GN_OK) {
            s->queries[tag] = m;
            s->queries_len++;
            return;
        }
        add_unsent(&s->result.files, m->data);
    }
}

static void on_query_done(void *data, uint64_t tag, enum gn_folder_pull_outcome outcome, enum gn_err err)
{
    struct gn_folders_survey *s = data;
    (void)err;
    GN_CHECK(tag < QUERIES_MAX && s->queries[tag]);
    if (outcome != GN_FOLDER_PULL_STAGED)
        add_unsent(&s->result.files, s->queries[tag]->data);
    gn_alloc_free(s->config.alloc, s->queries[tag]);
    s->queries[tag] = NULL;
    s->queries_len--;
    start_query(s, (size_t)tag);
}

static size_t list_members(void *data, struct gn_contact *out, size_t max)
{
    struct gn_attachment *space = ((struct gn_folders_survey *)data)->config.space;
    const size_t sources = gn_folders_contents_sources(space, out, max);
    size_t len = 0;
    for (size_t i = 0; i < sources; i++)
        if (gn_probe_is_available(gn_members_find(gn_attachment_members(space), &out[i].id)))
            out[len++] = out[i];
    return len;
}

void gn_folders_survey_receive(struct gn_folders_survey *s, struct gn_folders_message *m)
{
    GN_CHECK(!s->is_listed);
    if (m->type == GN_FOLDERS_UNSENT) {
        gn_list_push_back(&s->waiting, &m->node);
        return;
    }
    if (m->type == GN_FOLDERS_DELETED) {
        add_unsent(&s->result.deletions, m->data);
        if (m->number == 0)
            add_unsent(&s->result.held, m->data);
        gn_alloc_free(s->config.alloc, m);
        return;
    }
    s->is_listed = true;
    s->result.err = m->err;
    gn_alloc_free(s->config.alloc, m);
    for (size_t tag = 0; tag < QUERIES_MAX; tag++)
        start_query(s, tag);
}

const struct gn_folders_unsent *gn_folders_survey_result(const struct gn_folders_survey *s)
{
    return s->is_listed && s->queries_len == 0 ? &s->result : NULL;
}

struct gn_folders_survey *gn_folders_survey_new(const struct gn_folders_contents_config *config, struct gn_slice only,
                                                unsigned flags)
{
    static const struct gn_folder_pull_owner owner = {.members = list_members, .done = on_query_done};
    struct gn_folders_survey *s = gn_alloc_zeroed(config->alloc, 1, sizeof *s);
    if (!s)
        return NULL;
    s->config = *config;
    s->ends_early = only.len == 0 && !(flags & GN_FOLDERS_SURVEY_LEAVING);
    gn_list_init(&s->waiting);
    struct gn_folder_copies copies = {.path = config->root, .data = s};
    gn_attachment_channel_key(config->space, copies.seal_key);
    const enum gn_err err = gn_folder_pull_attach(&s->pull, config->puller, &copies, &owner);
    sodium_memzero(copies.seal_key, sizeof copies.seal_key);
    struct gn_folders_message *m = err ? NULL : gn_folders_message_new(config->alloc, GN_FOLDERS_SURVEY, only);
    if (!m) {
        gn_folders_survey_free(s);
        return NULL;
    }
    m->number = flags;
    gn_folders_worker_send(config->worker, m);
    return s;
}

void gn_folders_survey_free(struct gn_folders_survey *s)
{
    if (!s)
        return;
    gn_folder_pull_detach(s->pull);
    for (size_t tag = 0; tag < QUERIES_MAX; tag++)
        gn_alloc_free(s->config.alloc, s->queries[tag]);
    for (struct gn_folders_message *m; (m = gn_folders_message_pop(&s->waiting));)
        gn_alloc_free(s->config.alloc, m);
    gn_alloc_free(s->config.alloc, s);
}
