/* node/files/upkeep/copies.c - sends INFO to each provider, and then asks for the page of the progress map that shows
 * whether a folder is whole (docs/protocol/files.md, "File requests"). */
#include "node/files/upkeep/copies.h"

#include "base/check.h"
#include "base/os_clock.h"
#include "node/files/fetch/channel.h"
#include "node/files/lookup.h"
#include "node/loop/wait.h"

#define SURVEYS_MAX 8U
#define LIST_MAX 64U /* Each of the two lists has its own limit, so that many parts hide no whole copy. */
#define RETRY_AFTER GN_MS(500)

/* The first three states are reported, in this order. */
enum copy_state { COPY_WHOLE, COPY_PART, COPY_UNREACHABLE, COPY_ABSENT };

struct provider {
    struct gn_contact contact;
    enum copy_state state;            /* COPY_UNREACHABLE until the provider has responded. */
    struct gn_files_channel *channel; /* The channel of a pending query, or NULL. */
    gn_time_us retry_at;
};

struct survey {
    struct gn_list_node node;
    struct gn_files_copies *all;
    bool is_stopped; /* True once the call has finished. The survey then waits for its last events. */
    gn_api_copies_fn respond;
    void *respond_data;
    struct gn_id content, part_key;
    struct gn_files_lookup lookup;
    unsigned channels;                             /* Number of channels that can still report an event. */
    struct provider providers[2U * LIST_MAX + 1U]; /* The last place is reserved for this node. */
    size_t len, parts_len;
};

/* The call of a survey, which ends before the survey is freed. */
struct request {
    struct gn_wait wait;
    struct survey *survey; /* NULL if there was no memory. */
};

struct gn_files_copies {
    const struct gn_files_env *env;
    struct gn_files_catalog *catalog;
    struct gn_files_parts *parts;
    struct gn_files_channels *channels;
    struct gn_list surveys;
    struct gn_waits requests;
};

/* ---- querying one provider ---- */

/* With COPY_UNREACHABLE, the query is repeated until the survey's time is over. */
static void end_query(struct provider *p, enum copy_state state)
{
    struct gn_files_channel *channel = p->channel;
    p->channel = NULL;
    p->state = state;
    p->retry_at = gn_time_add(gn_os_clock_now(), RETRY_AFTER);
    if (channel)
        gn_files_channel_close(channel);
}

static void request_info(const struct survey *s, struct provider *p)
{
    if (gn_files_channel_query(p->channel, 0, &s->content))
        end_query(p, COPY_UNREACHABLE);
}

static void on_info(const struct survey *s, struct provider *p, const struct gn_file_wire_info *info)
{
    const struct gn_fetch_act last_page = {.range = GN_FILE_WIRE_PAGE_WHOLE, .pages = 1};
    const bool may_be_folder = info->length <= GN_MANIFEST_BYTES_MAX;
    if (!gn_files_channel_info_proves(info, &s->content))
        end_query(p, COPY_ABSENT);
    else if (!info->all || !may_be_folder)
        end_query(p, info->all ? COPY_WHOLE : COPY_PART);
    else if (gn_files_channel_query_map(p->channel, &s->content, &last_page))
        end_query(p, COPY_UNREACHABLE);
}

static enum copy_state state_of_refusal(uint8_t status)
{
    return status == GN_FILE_WIRE_BUSY ? COPY_UNREACHABLE : COPY_ABSENT;
}

static enum copy_state state_of_map(uint8_t status)
{
    if (status == GN_FILE_WIRE_OK)
        return COPY_PART;
    return status == GN_FILE_WIRE_BAD_RANGE ? COPY_WHOLE : state_of_refusal(status);
}

static void on_channel_event(void *owner, const struct gn_files_channel_event *ev)
{
    struct survey *s = owner;
    struct provider *p = &s->providers[ev->provider];
    s->channels -= ev->type == GN_FILES_CHANNEL_FREED;
    if (!p->channel)
        return;
    if (ev->type == GN_FILES_CHANNEL_LOST)
        p->channel = NULL; /* A lost channel must not be closed. */

    if (ev->type == GN_FILES_CHANNEL_UP)
        request_info(s, p);
    else if (ev->type == GN_FILES_CHANNEL_INFO)
        on_info(s, p, ev->info);
    else if (ev->type == GN_FILES_CHANNEL_MAP)
        end_query(p, state_of_map(ev->status));
    else if (ev->type == GN_FILES_CHANNEL_REFUSED)
        end_query(p, state_of_refusal(ev->status));
    else if (ev->type == GN_FILES_CHANNEL_LOST || (ev->type == GN_FILES_CHANNEL_READ && ev->err))
        end_query(p, COPY_UNREACHABLE);
}

static void start_query(struct survey *s, struct provider *p)
{
    const uint32_t number = (uint32_t)(p - s->providers);
    if (gn_files_channel_new(&p->channel, s->all->channels, &p->contact, number, on_channel_event, s)) {
        end_query(p, COPY_UNREACHABLE);
        return;
    }
    s->channels++;
    if (gn_files_channel_up(p->channel))
        request_info(s, p);
}

/* ---- finding the providers ---- */

/* The provider is dialled by its id, so its addresses are only hints. The next tick starts the query. */
static void add_provider(struct survey *s, const struct gn_id *id, const struct gn_addr *addrs, size_t addrs_len,
                         bool is_part)
{
    const struct gn_files_env *env = s->all->env;
    size_t i = 0;
    while (i < s->len && !gn_id_eq(&s->providers[i].contact.id, id))
        i++;
    const bool is_list_full = (is_part ? s->parts_len : s->len - s->parts_len) == LIST_MAX;
    if (gn_id_eq(id, gn_host_id(env->host)) || (i == s->len && is_list_full))
        return;
    for (size_t j = 0; env->links && j < addrs_len; j++)
        gn_links_hint(env->links, &(struct gn_contact){.id = *id, .addr = addrs[j]});
    if (i < s->len)
        return;
    struct provider *p = &s->providers[s->len++];
    *p = (struct provider){.contact.id = *id, .state = COPY_UNREACHABLE};
    if (addrs_len > 0)
        p->contact.addr = addrs[0];
    s->parts_len += is_part;
}

static void on_provider_found(struct gn_files_lookup *lookup, const struct gn_record *r)
{
    struct survey *s = GN_CONTAINER_OF(lookup, struct survey, lookup);
    add_provider(s, &r->owner, r->addrs, r->addrs_len, gn_id_eq(&r->target, &s->part_key));
}

/* ---- ending a survey ---- */

static enum copy_state state_of_own_copy(const struct survey *s)
{
    const struct gn_files_item *item = gn_files_item_get(s->all->catalog, &s->content);
    /* The receiver of a restricted share serves nothing. */
    const bool is_served = item && !item->lost && (item->audience || !(item->flags & GN_BLOB_RESTRICTED));
    if (is_served && gn_files_item_is_whole(item))
        return COPY_WHOLE;
    const bool is_downloading = gn_files_parts_progress(s->all->parts, &s->content) != NULL;
    return is_downloading || (is_served && gn_files_item_is_listed(item)) ? COPY_PART : COPY_ABSENT;
}

/* Ends all queries and lookups. */
static void stop_survey(struct gn_wait *wait)
{
    struct survey *s = GN_CONTAINER_OF(wait, struct request, wait)->survey;
    if (!s)
        return;
    s->is_stopped = true;
    gn_files_lookup_cancel(&s->lookup);
    for (struct provider *p = s->providers; p < s->providers + s->len; p++)
        end_query(p, p->state);
}

static void finish_survey(struct request *q)
{
    static const char *const names[] = {
        [COPY_WHOLE] = "whole", [COPY_PART] = "part", [COPY_UNREACHABLE] = "unreachable"};
    struct survey *s = q->survey;
    struct gn_api_copy items[GN_ARRAY_LEN(s->providers)];
    size_t len = 0;
    struct gn_api_call *call = gn_wait_end(&q->wait);
    s->providers[s->len++] =
        (struct provider){.contact.id = *gn_host_id(s->all->env->host), .state = state_of_own_copy(s)};
    for (size_t state = 0; state < GN_ARRAY_LEN(names); state++) {
        for (const struct provider *p = s->providers; p < s->providers + s->len; p++)
            if (p->state == state)
                items[len++] = (struct gn_api_copy){.id = p->contact.id, .state = names[state]};
    }
    s->respond(s->respond_data, call, items, len);
}

/* Starts the queries that are due. Returns true while the survey waits for a lookup or a provider. */
static bool advance_survey(struct survey *s, gn_time_us now)
{
    bool waits = s->lookup.running > 0;
    for (struct provider *p = s->providers; p < s->providers + s->len; p++) {
        if (p->state != COPY_UNREACHABLE)
            continue;
        waits = true;
        if (!p->channel && now >= p->retry_at)
            start_query(s, p);
    }
    return waits;
}

static void check_survey(struct gn_wait *wait)
{
    struct request *q = GN_CONTAINER_OF(wait, struct request, wait);
    if (gn_wait_is_overdue(wait) || !advance_survey(q->survey, gn_os_clock_now()))
        finish_survey(q);
}

static void free_idle_surveys(struct gn_files_copies *all)
{
    GN_LIST_FOR_SAFE (n, after, &all->surveys) {
        struct survey *s = GN_CONTAINER_OF(n, struct survey, node);
        if (!s->is_stopped || s->channels > 0 || s->lookup.pending > 0)
            continue;
        gn_list_remove(n);
        gn_alloc_free(all->env->alloc, s);
    }
}

bool gn_files_copies_tick(struct gn_files_copies *all)
{
    gn_waits_check(&all->requests);
    free_idle_surveys(all);
    return !gn_list_is_empty(&all->surveys);
}

/* ---- starting a survey ---- */

static void start_survey(struct survey *s, const struct gn_file_link *link)
{
    s->content = link->root;
    gn_discovery_part_key(&s->part_key, &link->root);
    s->lookup =
        (struct gn_files_lookup){.env = s->all->env, .flags = GN_CMDF_FILL_FROM_PAGES, .found = on_provider_found};
    gn_files_lookup_init(&s->lookup);
    for (size_t i = 0; i < link->peers_len; i++)
        add_provider(s, &link->peers[i].id, &link->peers[i].addr, 1, false);
    if (!link->restricted && gn_files_lookup_start(&s->lookup, &link->root, link->is_public))
        gn_files_lookup_add(&s->lookup, &s->part_key);
    gn_files_tick_start(s->all->env);
}

void gn_files_copies_find(struct gn_files_copies *all, struct gn_api_call *call,
                          const struct gn_api_copies_request *req, gn_api_copies_fn respond, void *data)
{
    static const struct gn_wait_kind kind = {
        .size = sizeof(struct request), .check = check_survey, .release = stop_survey};
    const uint64_t timeout_s = req->timeout_s ? req->timeout_s : GN_API_COPIES_TIMEOUT_S;
    struct gn_file_link link;
    struct request *q = NULL;
    if (gn_file_link_parse(&link, req->link, strlen(req->link)))
        gn_api_fail(call, GN_E_INVALID, "invalid link: expected 'ghost:' followed by a 52-character id");
    else if (timeout_s > GN_API_COPIES_TIMEOUT_MAX_S)
        gn_api_fail(call, GN_E_INVALID, "invalid timeout: expected at most 600 seconds");
    else
        q = gn_wait_new(&all->requests, call, &kind, GN_SECONDS(timeout_s));
    if (!q)
        return;
    struct survey *s = gn_alloc_zeroed(all->env->alloc, 1, sizeof *s);
    if (!s) {
        gn_api_fail(gn_wait_end(&q->wait), GN_E_NO_MEMORY, NULL);
        return;
    }
    q->survey = s;
    s->all = all;
    s->respond = respond;
    s->respond_data = data;
    gn_list_push_back(&all->surveys, &s->node);
    start_survey(s, &link);
}

/* ---- life cycle ---- */

enum gn_err gn_files_copies_new(struct gn_files_copies **out, const struct gn_files_env *env,
                                struct gn_files_catalog *catalog, struct gn_files_parts *parts)
{
    struct gn_files_copies *all = gn_alloc_zeroed(env->alloc, 1, sizeof *all);
    *out = all;
    if (!all)
        return GN_E_NO_MEMORY;
    *all = (struct gn_files_copies){.env = env, .catalog = catalog, .parts = parts};
    const struct gn_waits_config requests = {.group = env->group,
                                             .alloc = env->alloc,
                                             .max = SURVEYS_MAX,
                                             .too_many =
                                                 "too many searches for copies: at most 8 can run at the same time"};
    gn_waits_init(&all->requests, &requests);
    gn_list_init(&all->surveys);
    return gn_files_channels_new(&all->channels, env, parts);
}

void gn_files_copies_close(struct gn_files_copies *all)
{
    gn_waits_close(&all->requests);
}

void gn_files_copies_free(struct gn_files_copies *all)
{
    if (!all)
        return;
    free_idle_surveys(all);
    GN_CHECK(gn_list_is_empty(&all->surveys));
    gn_files_channels_free(all->channels);
    gn_alloc_free(all->env->alloc, all);
}
