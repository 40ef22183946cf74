/* node/files/catalog/eviction.c - examines one candidate at a time. The candidate's providers are looked up in the DHT,
 * and each is asked to promise to keep the content and all files in it. */
#include "node/files/catalog/eviction.h"

#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/os_clock.h"
#include "node/files/lookup.h"
#include "overlay/files/wire.h"

/* Maximum number of providers that are asked whether they have a file that this node wants to evict. */
#define PROVIDERS_MAX 8U
#define PROMISES_PENDING_MAX 64U     /* Maximum number of requests for a promise that await their reply. */
#define REPLY_TIMEOUT GN_SECONDS(10) /* A provider that completes no reply for this long is skipped. */
#define TICK_SLICE GN_MS(10)         /* Maximum time per tick that is spent on choosing files to evict. */

struct gn_files_eviction {
    const struct gn_files_env *env;
    struct gn_files_catalog *catalog;
    const struct gn_files_unsharer *unsharer;
    struct gn_files_channels *channels;
    struct gn_list waiting; /* The queue of struct gn_files_clean. Only its first entry is processed. */
    bool working;           /* The first clean-up in the queue has started. */
    bool deciding;          /* True while a file is being considered for eviction. */
    bool dry;               /* The current clean-up is a dry run. */
    uint64_t remaining;     /* Cached bytes that remain once the evictions decided so far are complete. */
    /* `used_at` and `id` identify the item that is being considered for eviction. All items that sort before it have
     * been examined. */
    gn_wall_s used_at;
    struct gn_id id;
    bool begun; /* True if the current clean-up has already chosen an item, so `used_at` and `id` are valid. */
    /* The following fields describe the search for a peer that has the item to be evicted. */
    bool reading;
    struct gn_files_lookup lookup;
    struct gn_job work;
    enum gn_err work_err;
    struct gn_id *contents; /* The sorted ids of the item to be evicted and, for a folder, of its files. */
    size_t contents_len, requested, confirmed;
    struct gn_contact providers[PROVIDERS_MAX];
    size_t providers_len, provider;
    struct gn_files_channel *channel;
    gn_time_us received_at;
    /* Time (gn_os_clock_boot) at which the current provider was first asked to promise to keep the content. */
    gn_time_us promised_from;
};

static void try_next_provider(struct gn_files_eviction *k);

static struct gn_files_clean *current_clean(const struct gn_files_eviction *k)
{
    struct gn_list_node *n = gn_list_first(&k->waiting);
    return n ? GN_CONTAINER_OF(n, struct gn_files_clean, node) : NULL;
}

/* ---- choosing candidates ---- */

/* Returns true if the first item was used earlier than the second. Ties are broken by id. */
static bool comes_before(gn_wall_s used_at, const struct gn_id *id, gn_wall_s than, const struct gn_id *than_id)
{
    return used_at != than ? used_at < than : memcmp(id->b, than_id->b, sizeof id->b) < 0;
}

static const struct gn_files_item *find_candidate(const struct gn_files_eviction *k)
{
    const struct gn_files_item *found = NULL;
    for (const struct gn_files_item *item = NULL; (item = gn_files_root_next(k->catalog, item));) {
        const bool decided = k->begun && !comes_before(k->used_at, &k->id, item->used_at, &item->id);
        if (!gn_files_item_is_cached(item) || item->pinned || decided)
            continue;
        if (!found || comes_before(item->used_at, &item->id, found->used_at, &found->id))
            found = item;
    }
    return found;
}

uint64_t gn_files_cached_bytes(struct gn_files_catalog *catalog)
{
    uint64_t bytes = 0;
    for (const struct gn_files_item *item = NULL; (item = gn_files_root_next(catalog, item));)
        bytes += gn_files_item_is_cached(item) ? item->total : 0;
    return bytes;
}

/* ---- promises ----
 *
 * Two nodes that evict the same content concurrently could each rely on the other's copy. A copy is therefore
 * evicted only after a peer has promised to keep its own, and never while this node has promised to keep it. If both
 * nodes are evicting, the node with the smaller id refuses to promise.
 *
 * Repeated requests must not keep this node's disk full. Once a promise has blocked an eviction, no new promise is
 * made for any of the candidate's files until GN_FILE_WIRE_PROMISE after that promise has expired.
 */

static int compare_ids(const void *a, const void *b)
{
    return memcmp(a, b, sizeof(struct gn_id));
}

static bool is_leaving(const struct gn_files_eviction *k, const struct gn_id *content)
{
    return k->deciding && !k->reading && k->contents && !k->dry &&
           bsearch(content, k->contents, k->contents_len, sizeof *k->contents, compare_ids);
}

bool gn_files_eviction_promise(struct gn_files_eviction *k, const struct gn_id *content, const struct gn_id *peer)
{
    const struct gn_files_item *item = gn_files_item_get(k->catalog, content);
    if (!item || item->state != GN_FILES_SHARED || gn_files_is_unlisted_download(item) ||
        item->withheld > gn_os_clock_boot() ||
        (is_leaving(k, content) && compare_ids(gn_host_id(k->env->host), peer) < 0))
        return false;
    gn_files_item_promise(k->catalog, content, gn_os_clock_boot() + GN_FILE_WIRE_PROMISE);
    return true;
}

/* Returns true if this node has promised a peer to keep any file of the item to be evicted. In that case, it stops
 * making new promises for these files, so that they can be evicted later. */
static bool is_held_back(const struct gn_files_eviction *k)
{
    gn_time_us until = 0;
    for (size_t i = 0; i < k->contents_len; i++) {
        const struct gn_files_item *item = gn_files_item_get(k->catalog, &k->contents[i]);
        if (item && item->promised > until)
            until = item->promised;
    }
    if (until <= gn_os_clock_boot())
        return false;
    for (size_t i = 0; !k->dry && i < k->contents_len; i++)
        gn_files_item_withhold(k->catalog, &k->contents[i], until + GN_FILE_WIRE_PROMISE);
    return true;
}

/* ---- deciding on a candidate ---- */

static void forget_search(struct gn_files_eviction *k)
{
    if (k->channel)
        gn_files_channel_close(k->channel);
    k->channel = NULL;
    gn_files_lookup_cancel(&k->lookup);
    if (k->reading)
        return; /* A worker thread is still filling k->contents. */
    gn_alloc_free(k->env->alloc, k->contents);
    k->contents = NULL;
}

static void end_clean(struct gn_files_eviction *k, struct gn_files_clean *c, enum gn_err err)
{
    forget_search(k);
    k->working = k->deciding = false;
    gn_list_remove(&c->node);
    if (c->done)
        c->done(c, err);
}

/* Reports the decision about the item that was considered for eviction, and evicts the item if the decision allows
 * it. */
static void decide_candidate(struct gn_files_eviction *k, enum gn_files_eviction_result result)
{
    struct gn_files_clean *c = current_clean(k);
    const struct gn_files_item *item = gn_files_item_get(k->catalog, &k->id);
    forget_search(k);
    k->deciding = false;
    if (c && item && gn_files_item_is_cached(item) && !item->pinned) {
        /* This point is reached only if the item was not removed, shared or pinned during the search. */
        if (c->decided)
            c->decided(c, item, result);
        if (result == GN_FILES_REMOVED)
            k->remaining -= item->total < k->remaining ? item->total : k->remaining;
        if (result == GN_FILES_REMOVED && !c->dry) {
            GN_LOG(k->env->log, GN_LOG_INFO, "files.kept.removed", GN_F_ID("content", &k->id),
                   GN_F_U64("bytes", item->total));
            gn_files_unshare(k->unsharer, NULL, &k->id);
        }
    }
}

/* ---- finding a peer that has the complete candidate ---- */

static void request_promises(struct gn_files_eviction *k)
{
    while (k->requested < k->contents_len && k->requested - k->confirmed < PROMISES_PENDING_MAX) {
        const struct gn_id *content = &k->contents[k->requested];
        if (k->dry ? gn_files_channel_query(k->channel, (uint32_t)k->requested, content)
                   : gn_files_channel_query_promise(k->channel, (uint32_t)k->requested, content))
            return; /* A failed stream is reported by a LOST event, or the provider times out. */
        k->requested++;
    }
}

static void give_up_provider(struct gn_files_eviction *k)
{
    gn_files_channel_close(k->channel);
    k->channel = NULL;
    try_next_provider(k);
}

/* Returns true if the provider's first promise to keep the content could expire before the eviction is complete. */
static bool is_too_slow(const struct gn_files_eviction *k)
{
    return gn_os_clock_boot() - k->promised_from > GN_FILE_WIRE_PROMISE / 2U;
}

/* Decides whether to evict the item after the current provider has promised to keep all of its files. */
static void finish_provider(struct gn_files_eviction *k)
{
    if (is_too_slow(k))
        give_up_provider(k);
    else
        decide_candidate(k, is_held_back(k) ? GN_FILES_ONLY_HERE : GN_FILES_REMOVED);
}

static bool is_enough(const struct gn_files_eviction *k, const struct gn_files_channel_event *ev)
{
    return ev->info->all && (ev->info->promised || k->dry) &&
           gn_files_channel_info_proves(ev->info, &k->contents[ev->file]);
}

static void on_channel_event(void *owner, const struct gn_files_channel_event *ev)
{
    struct gn_files_eviction *k = owner;
    if (!k->channel || ev->provider != k->provider)
        return; /* The event comes from the channel of an earlier provider. */
    if (ev->type == GN_FILES_CHANNEL_UP || ev->type == GN_FILES_CHANNEL_INFO)
        k->received_at = gn_os_clock_now();
    if (ev->type == GN_FILES_CHANNEL_UP) {
        request_promises(k);
    } else if (ev->type == GN_FILES_CHANNEL_LOST) {
        k->channel = NULL;
        try_next_provider(k);
    } else if (ev->type == GN_FILES_CHANNEL_REFUSED || (ev->type == GN_FILES_CHANNEL_INFO && !is_enough(k, ev)) ||
               (ev->type == GN_FILES_CHANNEL_READ && ev->err)) {
        give_up_provider(k);
    } else if (ev->type == GN_FILES_CHANNEL_INFO) {
        k->confirmed++;
        if (k->confirmed == k->contents_len)
            finish_provider(k);
        else
            request_promises(k);
    }
}

static void try_next_provider(struct gn_files_eviction *k)
{
    k->requested = k->confirmed = 0;
    while (++k->provider <= k->providers_len) {
        k->received_at = gn_os_clock_now();
        k->promised_from = gn_os_clock_boot();
        if (gn_files_channel_new(&k->channel, k->channels, &k->providers[k->provider - 1U], (uint32_t)k->provider,
                                 on_channel_event, k) == GN_OK) {
            if (gn_files_channel_up(k->channel))
                request_promises(k);
            return;
        }
        k->channel = NULL;
    }
    decide_candidate(k, GN_FILES_ONLY_HERE);
}

static void on_lookup_ended(struct gn_files_lookup *lookup)
{
    struct gn_files_eviction *k = GN_CONTAINER_OF(lookup, struct gn_files_eviction, lookup);
    k->provider = 0;
    try_next_provider(k);
}

static void on_provider_found(struct gn_files_lookup *lookup, const struct gn_record *r)
{
    struct gn_files_eviction *k = GN_CONTAINER_OF(lookup, struct gn_files_eviction, lookup);
    if (k->providers_len == PROVIDERS_MAX || r->addrs_len == 0)
        return;
    for (size_t i = 0; i < k->providers_len; i++)
        if (gn_id_eq(&k->providers[i].id, &r->owner))
            return;
    k->providers[k->providers_len++] = (struct gn_contact){.id = r->owner, .addr = r->addrs[0]};
}

static void search_providers(struct gn_files_eviction *k)
{
    const struct gn_files_item *item = gn_files_item_get(k->catalog, &k->id);
    k->providers_len = 0;
    if (is_held_back(k) || !gn_files_lookup_start(&k->lookup, &k->id, item && (item->flags & GN_BLOB_PUBLIC)))
        decide_candidate(k, GN_FILES_ONLY_HERE);
}

static void run_read_contents(struct gn_job *w)
{
    struct gn_files_eviction *k = GN_CONTAINER_OF(w, struct gn_files_eviction, work);
    k->work_err = gn_files_folder_contents(k->catalog, &k->contents, &k->contents_len, &k->id);
    if (!k->work_err)
        qsort(k->contents, k->contents_len, sizeof *k->contents, compare_ids);
}

static void on_contents_read(struct gn_job *w)
{
    struct gn_files_eviction *k = GN_CONTAINER_OF(w, struct gn_files_eviction, work);
    k->reading = false;
    if (!k->deciding) { /* The clean-up was cancelled while the manifest was being read. */
        forget_search(k);
    } else if (k->work_err) {
        decide_candidate(k, GN_FILES_ONLY_HERE);
    } else {
        search_providers(k);
    }
}

/* ---- processing the queue ---- */

static void begin_candidate(struct gn_files_eviction *k, struct gn_files_clean *c, const struct gn_files_item *item)
{
    k->begun = k->deciding = true;
    k->dry = c->dry;
    k->used_at = item->used_at;
    k->id = item->id;
    if (c->force) {
        decide_candidate(k, GN_FILES_REMOVED);
        return;
    }
    if (item->flags & GN_BLOB_MANIFEST) {
        k->reading = true;
        gn_job_start(&k->work, k->env->group, GN_JOB_HEAVY, run_read_contents, on_contents_read);
        return;
    }
    k->contents = gn_alloc_zeroed(k->env->alloc, 1, sizeof *k->contents);
    if (!k->contents) {
        end_clean(k, c, GN_E_NO_MEMORY);
        return;
    }
    k->contents[0] = item->id;
    k->contents_len = 1;
    search_providers(k);
}

/* Works through the queued clean-ups and their items. Stops when an item must wait for peers, the time limit of this
 * tick is reached, or the queue is empty. */
static void try_next_candidates(struct gn_files_eviction *k)
{
    const gn_time_us until = gn_os_clock_now() + TICK_SLICE;
    for (struct gn_files_clean *c;
         !k->deciding && !k->reading && (c = current_clean(k)) && gn_os_clock_now() < until;) {
        if (!k->working) {
            k->working = true;
            k->begun = false;
            k->remaining = gn_files_cached_bytes(k->catalog);
        }
        const struct gn_files_item *item = k->remaining > c->max_bytes ? find_candidate(k) : NULL;
        if (item)
            begin_candidate(k, c, item);
        else
            end_clean(k, c, k->remaining > c->max_bytes ? GN_E_QUOTA : GN_OK);
    }
}

void gn_files_eviction_start(struct gn_files_eviction *k, struct gn_files_clean *c)
{
    gn_list_push_back(&k->waiting, &c->node);
    gn_files_tick_start(k->env); /* The next tick starts the clean-up. */
}

void gn_files_eviction_cancel(struct gn_files_eviction *k, struct gn_files_clean *c)
{
    if (!gn_list_is_linked(&c->node))
        return;
    if (k->working && c == current_clean(k)) {
        forget_search(k);
        k->working = k->deciding = false;
    }
    gn_list_remove(&c->node);
}

static gn_time_us reply_timeout(const struct gn_files_eviction *k)
{
    struct gn_fetch_path path;
    gn_files_channel_path(k->channel, &path);
    return gn_time_max(REPLY_TIMEOUT, 4U * path.pto);
}

bool gn_files_eviction_tick(struct gn_files_eviction *k)
{
    try_next_candidates(k);
    if (k->channel && (gn_os_clock_now() - k->received_at > reply_timeout(k) || is_too_slow(k)))
        give_up_provider(k);
    return !gn_list_is_empty(&k->waiting);
}

/* ---- life cycle ---- */

enum gn_err gn_files_eviction_new(struct gn_files_eviction **out, const struct gn_files_env *env,
                                  struct gn_files_catalog *catalog, const struct gn_files_unsharer *unsharer,
                                  struct gn_files_parts *parts)
{
    struct gn_files_eviction *k = gn_alloc_zeroed(env->alloc, 1, sizeof *k);
    *out = k;
    if (!k)
        return GN_E_NO_MEMORY;
    k->env = env;
    k->catalog = catalog;
    k->unsharer = unsharer;
    gn_list_init(&k->waiting);
    k->lookup = (struct gn_files_lookup){.env = env, .found = on_provider_found, .ended = on_lookup_ended};
    gn_files_lookup_init(&k->lookup);
    return gn_files_channels_new(&k->channels, env, parts);
}

void gn_files_eviction_close(struct gn_files_eviction *k)
{
    for (struct gn_files_clean *c; (c = current_clean(k));)
        end_clean(k, c, GN_E_CLOSED);
}

void gn_files_eviction_free(struct gn_files_eviction *k)
{
    if (!k)
        return;
    GN_CHECK(gn_list_is_empty(&k->waiting) && !k->reading);
    gn_files_channels_free(k->channels);
    gn_alloc_free(k->env->alloc, k);
}
