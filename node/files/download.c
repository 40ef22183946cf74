/* node/files/download.c - transfers: their life, and what the scheduler wants done. */
#include "node/files/download.h"

#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "base/name.h"
#include "base/os_clock.h"
#include "base/os_file.h"
#include "base/os_random.h"
#include "base/utf8.h"
#include "node/files/announce.h"
#include "node/files/eviction.h"
#include "node/files/os_part.h"
#include "node/host/advice.h"
#include "node/limits/limits.h"
#include "overlay/files/fetch.h"
#include "overlay/files/manifest.h"
#include "overlay/files/manifest_path.h"
#include "overlay/files/wire.h"
#include "overlay/msg/record.h"
#include "overlay/sodium_crypto.h"
#include "storage/blob/os_blob_sync.h"

#define WINDOW (UINT64_C(64) * 1024U * 1024U) /* bytes asked for, all transfers together */
#define TRANSFERS_MAX 100U                    /* at work; more are refused */
#define TRANSFERS_KEPT 256U                   /* ended ones that are still listed */
/* A folder keeps more files open on longer round trips, because a file that is not open cannot be requested. */
#define TRANSFER_GETS_MIN 32U
#define TRANSFER_GETS_MAX GN_FETCH_FILES_MAX
#define TRANSFER_GET_RTT ((gn_time_us)60)                  /* microseconds of round trip for each open file */
#define TRANSFER_SHORT_BYTES (UINT64_C(8) * 1024U * 1024U) /* of open short files, which stay in memory */
#define TRANSFER_LONG_GETS 16U /* open files that are not short, on the shortest round trips */
#define TRANSFER_DETAIL 320U
#define RATE_EVERY GN_MS(500)
#define PROOF_FILE (UINT32_MAX - 1U) /* the file number of the request with which a provider proves itself */
#define PROOF_PATIENCE GN_SECONDS(15)

enum transfer_phase { TRANSFER_INFO, TRANSFER_MANIFEST, TRANSFER_FILES };

enum transfer_state { TRANSFER_RUNNING, TRANSFER_DONE, TRANSFER_FAILED, TRANSFER_CANCELLED };

/* Why nothing comes from a provider; the later ones say more about the file. */
enum transfer_trouble {
    TRANSFER_FINE,
    TRANSFER_OFFLINE,
    TRANSFER_BUSY,
    TRANSFER_PARTIAL,
    TRANSFER_SILENT,
    TRANSFER_LIED,
    TRANSFER_GONE,
    TRANSFER_UNREADABLE,
    TRANSFER_CHANGED,
};

struct provider {
    bool used;
    struct gn_addr addr;              /* the first address that was named; family NONE: none was */
    struct gn_files_channel *channel; /* NULL: not connected */
    bool knows_id;       /* the link names the provider, or the provider has proved that it knows the content id */
    bool too_old;        /* the provider does not understand blind requests */
    gn_time_us prove_by; /* the deadline for that proof; 0: no proof is awaited */
    enum transfer_trouble trouble;
    uint32_t trouble_file; /* the scheduler's; UINT32_MAX: all */
};

struct file {
    struct gn_files_part *get;
    uint32_t number; /* of the scheduler's file; UINT32_MAX: none */
};

struct transfer {
    struct gn_list_node node;
    struct gn_files_download *download;
    uint64_t id;
    struct gn_file_link link;
    char *link_text;
    char *path;      /* what was asked for; NULL: data folder */
    char *place;     /* where it goes: the file or folder itself; NULL: data folder */
    bool kind_known; /* link.folder was decided by the content, and is no longer a hint */
    bool overwrite;
    bool mend; /* only what a disk has damaged */
    enum transfer_state state;
    enum transfer_phase phase;
    enum gn_err err;
    char detail[TRANSFER_DETAIL];
    struct gn_fetch *fetch;     /* NULL: ended */
    struct provider *providers; /* GN_FETCH_PROVIDERS_MAX, most of its memory; NULL: it has ended long ago */
    uint32_t info_file;
    bool pumping, pump_again;
    bool pump_later;   /* with gn_files_download_settle */
    bool exposed;      /* the DHT knows the content id itself, so looking it up reveals nothing */
    unsigned searches; /* lookups of providers that are in flight */
    gn_time_us help_at, help_search_at;
    bool announced;
    bool awaits_room; /* in the data folder: its files begin when there is some */
    bool admitted;    /* there is, or no limit */
    struct gn_merkle_hash root;
    uint64_t length; /* of the content */
    /* a folder */
    uint8_t *manifest_bytes;
    struct gn_manifest manifest;
    size_t manifest_at;
    bool reading;      /* a thread reads the manifest, or syncs */
    bool resumed;      /* it was cut off, by a stop or a kill */
    bool synced;       /* the small files of the folder are on the disk */
    bool disk_missing; /* its disk is not mounted, and `detail` says so */
    bool syncing;      /* storage/blob/os_blob_sync.h: between begin and end */
    uint32_t lost_seen;
    unsigned rounds;     /* how often a failed sync has made the small files come again */
    uint64_t folder_ino; /* of the folder that it goes into; 0: not known yet */
    struct gn_files_work work;
    enum gn_err work_err;
    /* files */
    struct file *files; /* TRANSFER_GETS_MAX; at work, or waiting. NULL when `providers` is */
    size_t files_len, shorts_len;
    uint64_t short_bytes;
    gn_time_us rtt; /* the shortest round trip measured to any provider; 0: unknown */
    bool no_more;   /* all files have been begun */
    uint64_t total; /* bytes of all files; 0 = not known */
    uint64_t have;  /* of finished ones */
    bool stuck;     /* nothing has come for long, and `detail` says why */
    gn_time_us moved_at;
    uint64_t rate, rate_have;
    gn_time_us rate_at;
    uint32_t dropped;
    unsigned channels; /* also closed ones that have ranges on their way: it is not freed before them */
    struct gn_list watchers;
};

struct gn_files_download {
    const struct gn_files_env *env;
    struct gn_files_pool *pool;
    struct gn_files_catalog *catalog;
    struct gn_files_parts *gets;
    struct gn_files_channels *channels;
    struct gn_list transfers;
    uint64_t next_transfer, fetched_bytes;
    gn_time_us stuck_after;
    struct gn_rng rng;
    struct gn_crypto crypto; /* to read records of providers, which are verified already */
    struct gn_sodium_identity nobody;
    bool closing;
    bool pump_later; /* a transfer */
};

static void complete_transfer(struct transfer *t);
static void fill_files(struct transfer *t);
static void on_get_opened(void *owner, struct gn_files_part *g, enum gn_err err);
static void on_get_finished(void *owner, struct gn_files_part *g, enum gn_err err);
static enum gn_err choose_place(struct transfer *t);
static void end_transfer(struct transfer *t, enum transfer_state state, enum gn_err err, const char *detail);
static void close_channel(struct transfer *t, uint32_t provider);
static void pump_transfer(struct transfer *t);
static void free_transfer(struct transfer *t);
static void notify_watchers(struct transfer *t, bool ended);

/* ---- what it has ---- */

static struct file *file_of(struct transfer *t, const struct gn_files_part *g)
{
    size_t i = 0;
    while (i < t->files_len && t->files[i].get != g)
        i++;
    GN_CHECK(i < t->files_len);
    return &t->files[i];
}

static struct gn_files_part *find_file(const struct transfer *t, uint32_t number)
{
    for (size_t i = 0; t->fetch && number != UINT32_MAX && i < t->files_len; i++) {
        if (t->files[i].number == number)
            return t->files[i].get;
    }
    return NULL;
}

static uint64_t count_have(const struct transfer *t)
{
    uint64_t have = t->have;
    if (t->state != TRANSFER_RUNNING || t->phase != TRANSFER_FILES)
        return have;
    for (size_t i = 0; i < t->files_len; i++) {
        const struct gn_blob_part *part = gn_files_part_part(t->files[i].get);
        if (part)
            have += gn_blob_part_bytes(part);
    }
    return have;
}

/* ---- why nothing comes: which file, which peer, what is wrong with it, and whether waiting helps ---- */

#define NAME_SHOWN 100U
#define PEER_SHOWN 8 /* characters of an id, as lists show them: `ghostnet ping` takes them */

static void note_trouble(struct transfer *t, uint32_t provider, enum transfer_trouble why, uint32_t file)
{
    struct provider *p = &t->providers[provider];
    if (why == TRANSFER_BUSY && file == p->trouble_file && p->trouble > why)
        return; /* nothing new about the file, of which it has told more */
    p->trouble = why;
    p->trouble_file = file;
}

static const struct gn_files_part *find_waiting_file(const struct transfer *t)
{
    for (size_t i = 0; i < t->files_len; i++) {
        const struct gn_files_part *g = t->files[i].get;
        if (gn_files_part_state(g) == GN_FILES_GET_RUNNING && !gn_files_part_is_finishing(g))
            return g;
    }
    return NULL;
}

/* Below the folder that is fetched, or by itself. */
static const char *shown_name_of(const struct transfer *t, const struct gn_files_part *g)
{
    if (!g || t->phase != TRANSFER_FILES || !t->link.folder || !t->place)
        return t->link.name;
    return gn_files_part_what(g)->target + strlen(t->place) + 1U;
}

static void escape_name(char out[NAME_SHOWN + 1U], const char *name)
{
    char whole[3U * GN_BLOB_PATH_MAX + 1U];
    if (gn_name_escape(whole, sizeof whole, gn_slice_str(name), true))
        whole[0] = '\0';
    const size_t len = gn_utf8_cut((const uint8_t *)whole, strlen(whole), NAME_SHOWN);
    (void)snprintf(out, NAME_SHOWN + 1U, "%.*s", (int)len, whole);
}

/* What is wrong with this one, of what still matters. */
static enum transfer_trouble current_trouble(const struct transfer *t, const struct provider *p)
{
    if (p->channel && !gn_files_channel_up(p->channel))
        return TRANSFER_OFFLINE;
    if (p->trouble == TRANSFER_FINE && p->channel && gn_files_channel_owes_data(p->channel))
        return TRANSFER_SILENT;
    if (p->trouble == TRANSFER_FINE) /* and yet nothing comes */
        return p->channel ? TRANSFER_PARTIAL : TRANSFER_OFFLINE;
    const bool open = p->trouble_file == t->info_file || find_file(t, p->trouble_file);
    return p->trouble_file == UINT32_MAX || open ? p->trouble : TRANSFER_FINE;
}

struct blame {
    const struct gn_id *peer;
    struct gn_addr addr;
    enum transfer_trouble why;
    uint32_t file;
    unsigned offline; /* peers that may have it and cannot be asked */
};

/* The one that says most about the file: a peer that answered tells more than one that did not. */
static struct blame find_blame(const struct transfer *t)
{
    struct blame b = {.why = TRANSFER_FINE, .file = UINT32_MAX};
    for (uint32_t i = 0; i < GN_FETCH_PROVIDERS_MAX; i++) {
        const struct provider *p = &t->providers[i];
        if (!p->used || gn_id_is_zero(gn_fetch_provider_id(t->fetch, i)))
            continue;
        const enum transfer_trouble why = current_trouble(t, p);
        b.offline += why == TRANSFER_OFFLINE;
        if (why <= b.why)
            continue;
        b.peer = gn_fetch_provider_id(t->fetch, i);
        b.addr = p->addr;
        b.why = why;
        b.file = p->trouble_file;
    }
    return b;
}

/* What is wrong with the peer, before and behind the file's name, and what that means. */
static const struct {
    const char *before, *behind, *then;
} trouble_words[] = {
    [TRANSFER_OFFLINE] = {"cannot be reached, and nobody else is known who has ", "", NULL},
    [TRANSFER_BUSY] = {"is too busy to send ", "", "it goes on by itself"},
    [TRANSFER_PARTIAL] = {"has itself only a part of ", "", "it goes on when more of it is there"},
    [TRANSFER_SILENT] = {"has stopped sending ", "", "the download continues when the peer responds"},
    [TRANSFER_LIED] = {"sent something else than ", "", "waiting helps only if somebody else has it"},
    [TRANSFER_GONE] = {"does not have ", " any more", "it goes on when somebody shares it again"},
    [TRANSFER_UNREADABLE] = {"cannot read ", " from its disk", "it goes on when that is mended"},
    [TRANSFER_CHANGED] = {"has changed ", " since it was shared", "waiting does not help, ask for a new link"},
};

static void explain_waiting(const struct transfer *t, char out[TRANSFER_DETAIL])
{
    const struct blame b = find_blame(t);
    const struct gn_files_part *g = find_file(t, b.file);
    char name[NAME_SHOWN + 1U], peer[GN_ID_TEXT_LEN + 1U], addr[GN_ADDR_TEXT_MAX];
    if (b.why <= TRANSFER_SILENT &&
        gn_limits_explain_stall(t->download->env->limits, out, TRANSFER_DETAIL, b.why <= TRANSFER_OFFLINE))
        return;
    escape_name(name, shown_name_of(t, g ? g : find_waiting_file(t)));
    if (b.why == TRANSFER_FINE) {
        const bool alone = gn_overlay_peers_len(gn_host_overlay(t->download->env->host)) == 0;
        (void)snprintf(
            out, TRANSFER_DETAIL, "nobody is known who has %s: %s", name,
            alone ? "this node knows no peer to ask, see 'ghostnet doctor'"
            : t->link.is_public
                ? "the download continues when a node shares it"
                : "the download continues when a node shares it. If only older nodes have it, use 'fetch --public'");
        return;
    }
    gn_id_print(peer, b.peer);
    gn_addr_print(addr, &b.addr);
    const bool others = b.why != TRANSFER_OFFLINE && b.offline > 0;
    const char *advice =
        b.why == TRANSFER_OFFLINE ? gn_advice_unreachable(t->download->env->host, &b.addr) : trouble_words[b.why].then;
    (void)snprintf(out, TRANSFER_DETAIL, "peer %.*s at %s %s%s%s: %s", PEER_SHOWN, peer, addr,
                   trouble_words[b.why].before, name, trouble_words[b.why].behind,
                   others ? "it goes on if one comes back who has it, too" : advice);
}

/* Is there anything to come? Not while threads finish a file, or its disk is missing. */
static bool expects_bytes(const struct transfer *t)
{
    return !t->disk_missing && (t->phase == TRANSFER_INFO || find_waiting_file(t));
}

/* To be called now and then; moved: something has come since. */
static void note_waiting(struct transfer *t, bool moved, gn_time_us now)
{
    char detail[TRANSFER_DETAIL];
    if (moved || !expects_bytes(t) || t->moved_at == 0)
        t->moved_at = now;
    const bool stuck = gn_time_sub(now, t->moved_at) >= t->download->stuck_after;
    if (!stuck && t->stuck)
        t->detail[0] = '\0';
    t->stuck = stuck;
    if (!stuck)
        return;
    explain_waiting(t, detail);
    if (strcmp(detail, t->detail) == 0)
        return;
    memcpy(t->detail, detail, sizeof detail);
    GN_LOG(t->download->env->log, GN_LOG_WARN, "files.transfer.waits", GN_F_U64("transfer", t->id),
           GN_F_STR("why", t->detail));
}

/* ---- peers that may have the content: those of the link, and those that the DHT knows ---- */

#define HELP_EVERY GN_SECONDS(1)

/* The links dial a provider by its id. Its addresses are only hints for them. */
static void add_provider(struct transfer *t, const struct gn_id *id, const struct gn_addr *addrs, size_t addrs_len,
                         bool knows_id)
{
    const struct gn_files_env *env = t->download->env;
    uint32_t number = 0;
    if (!t->fetch || gn_id_eq(id, gn_host_id(env->host)))
        return;
    enum gn_err err = gn_fetch_provider_add(t->fetch, &number, id, gn_os_clock_now());
    if (err && err != GN_E_EXISTS)
        return;
    struct provider *p = &t->providers[number];
    if (!err) /* The number may have belonged to another provider. */
        *p = (struct provider){.used = true, .trouble_file = UINT32_MAX};
    p->knows_id = p->knows_id || knows_id;
    for (size_t i = 0; env->links && i < addrs_len; i++) {
        gn_links_hint(env->links, &(struct gn_contact){.id = *id, .addr = addrs[i]});
        if (!gn_addr_is_usable(&p->addr))
            p->addr = addrs[i];
    }
}

static void add_link_providers(struct transfer *t, const struct gn_file_link *link)
{
    for (size_t i = 0; i < link->peers_len; i++)
        add_provider(t, &link->peers[i].id, &link->peers[i].addr, 1, gn_id_eq(&link->root, &t->link.root));
}

static void on_provider_record(void *data, const struct gn_op_event *ev)
{
    struct transfer *t = data;
    struct gn_record r;
    if (ev->type == GN_OPEV_DONE) {
        t->searches--;
        pump_transfer(t);
        return;
    }
    if (ev->type != GN_OPEV_RECORD || gn_record_decode(&r, ev->record, &t->download->crypto) ||
        r.kind != GN_RECORD_PROVIDER)
        return;
    add_provider(t, &r.owner, r.addrs, r.addrs_len, gn_id_eq(&r.target, &t->link.root));
    pump_transfer(t);
}

static void look_up_providers(struct transfer *t, const struct gn_id *key)
{
    const struct gn_command command = {.type = GN_CMD_GET_PROVIDERS, .target = *key};
    const enum gn_err err = gn_files_op(t->download->pool, &command, on_provider_record, t);
    t->searches += !err;
    if (err)
        GN_LOG(t->download->env->log, GN_LOG_DEBUG, "files.search.failed", GN_F_ERR("err", err));
}

/* A lookup shows its key to the nodes on its path. The id itself is therefore looked up only if it is not a secret. */
static void search_providers(struct transfer *t)
{
    struct gn_id key;
    add_link_providers(t, &t->link);
    if (t->searches > 0)
        return;
    gn_discovery_key(&key, &t->link.root);
    look_up_providers(t, &key);
    t->exposed =
        t->exposed || t->link.is_public || gn_files_announce_is_exposed(t->download->env->store, &t->link.root);
    if (t->exposed)
        look_up_providers(t, &t->link.root);
}

static void name_providers_to(const struct transfer *t, struct transfer *other)
{
    add_link_providers(other, &t->link);
    for (uint32_t i = 0; i < GN_FETCH_PROVIDERS_MAX; i++) {
        const struct provider *p = &t->providers[i];
        if (p->used && !gn_id_is_zero(gn_fetch_provider_id(t->fetch, i))) /* zero: forgotten */
            add_provider(other, gn_fetch_provider_id(t->fetch, i), &p->addr, 1, p->knows_id && !other->link.folder);
    }
}

/* Files of t that another transfer fetches: it is told which peers have them. To be called now and then. */
static void help_waiting_files(struct transfer *t, gn_time_us now)
{
    bool waits = false;
    if (now < t->help_at)
        return;
    t->help_at = gn_time_add(now, HELP_EVERY);
    for (size_t i = 0; i < t->files_len; i++) {
        struct transfer *rival = gn_files_part_rival(t->files[i].get);
        if (!rival || rival == t)
            continue;
        name_providers_to(t, rival);
        waits = true;
    }
    if (waits && now >= t->help_search_at) { /* our scheduler has nothing to ask for, so it does not */
        t->help_search_at = gn_time_add(now, GN_FETCH_SEARCH_AGAIN);
        search_providers(t);
    }
}

/* ---- which transfers run, in the store: after a kill they go on ---- */

#define SAVED_NAME "files.transfers"

/* 1: without folder_ino. */
#define SAVED_VERSION 2U
#define SAVED_ENTRY_MAX (8U + 1U + 8U + 2U + GN_FILE_LINK_MAX + 2U + GN_BLOB_PATH_MAX)

_Static_assert(3U + TRANSFERS_MAX * SAVED_ENTRY_MAX <= GN_STORE_META_MAX, "all of them fit one value");

static void write_saved_text(struct gn_writer *w, const char *text)
{
    size_t len = text ? strlen(text) : 0;
    gn_writer_u16(w, (uint16_t)len);
    gn_writer_bytes(w, text, len);
}

static void write_transfer(struct gn_writer *w, const struct transfer *t)
{
    gn_writer_u64(w, t->id);
    gn_writer_u8(w, t->overwrite && !t->mend ? 1U : 0U);
    gn_writer_u64(w, t->folder_ino);
    write_saved_text(w, t->link_text);
    write_saved_text(w, t->place);
}

static void save_transfers(struct gn_files_download *d)
{
    struct gn_writer w;
    uint16_t n = 0;
    if (d->closing)
        return; /* what runs now goes on at the next start */
    GN_LIST_FOR (at, &d->transfers)
        n = (uint16_t)(n + (GN_CONTAINER_OF(at, struct transfer, node)->fetch != NULL));
    size_t cap = 3U + (size_t)n * SAVED_ENTRY_MAX;
    uint8_t *bytes = gn_alloc_zeroed(d->env->alloc, 1, cap);
    enum gn_err err = bytes ? GN_OK : GN_E_NO_MEMORY;
    if (!err) {
        gn_writer_init(&w, bytes, cap);
        gn_writer_u8(&w, SAVED_VERSION);
        gn_writer_u16(&w, n);
        GN_LIST_FOR (at, &d->transfers) {
            const struct transfer *t = GN_CONTAINER_OF(at, struct transfer, node);
            if (t->fetch)
                write_transfer(&w, t);
        }
        gn_host_flush(d->env->host);
        err = gn_store_meta_put(d->env->store, SAVED_NAME, gn_slice_of(bytes, w.len));
    }
    if (err)
        GN_LOG(d->env->log, GN_LOG_ERROR, "files.transfers.unsaved", GN_F_ERR("err", err));
    gn_alloc_free(d->env->alloc, bytes);
}

/* ---- its files: one, or those that a folder's manifest names ---- */

#define AWAY_AGAIN GN_SECONDS(2) /* a disk that is not mounted: how often to look */
#define ROUNDS_MAX 2U
#define QUICK_MAX \
    GN_FETCH_RANGE_BYTES /* such files of a folder have no state of their own: after a kill they come again */

static void fail_transfer(struct transfer *t, enum gn_err err, const char *detail)
{
    end_transfer(t, TRANSFER_FAILED, err, detail);
}

static enum gn_err add_wanted_file(struct transfer *t, const struct gn_blob_state *what, bool folder)
{
    struct gn_files_part_config config = {
        .what = *what,
        .folder = folder,
        .overwrite = t->overwrite,
        .mend = t->mend,
        .resumed = t->resumed,
        .single = t->phase == TRANSFER_FILES && !t->link.folder,
        .maybe_file = t->phase == TRANSFER_MANIFEST && !t->kind_known,
        .quick = t->phase == TRANSFER_FILES && t->link.folder && what->length <= QUICK_MAX,
        .owner = t,
        .opened = on_get_opened,
        .finished = on_get_finished,
    };
    GN_CHECK(t->files_len < TRANSFER_GETS_MAX);
    struct file *file = &t->files[t->files_len];
    enum gn_err err = gn_files_part_new(&file->get, t->download->gets, &config);
    file->number = UINT32_MAX;
    if (err)
        return err;
    t->files_len++;
    t->shorts_len += gn_files_part_is_short(file->get);
    t->short_bytes += gn_files_part_is_short(file->get) ? what->length : 0;
    return GN_OK;
}

static void drop_file(struct transfer *t, const struct gn_files_part *g)
{
    *file_of(t, g) = t->files[t->files_len - 1U];
    t->files_len--;
    t->shorts_len -= gn_files_part_is_short(g);
    t->short_bytes -= gn_files_part_is_short(g) ? gn_files_part_what(g)->length : 0;
}

static void drop_files(struct transfer *t, bool discard)
{
    while (t->files_len > 0)
        gn_files_part_end(t->files[--t->files_len].get, discard);
}

/* "<data folder>/<id>.data": content that is kept here. */
static enum gn_err set_own_target(const struct transfer *t, struct gn_blob_state *what)
{
    what->flags |= GN_BLOB_OWN_FILE;
    return gn_files_own_path(t->download->env, what->target, &what->id);
}

/* ---- what is fetched into the data folder has a limit: quota.c makes room, and lets those go on that wait for it ----
 */

static uint64_t limit_of_place(const struct transfer *t)
{
    const struct gn_files_env *env = t->download->env;
    const uint64_t limit = env->limits && !t->place ? gn_limits_value(env->limits, GN_LIMIT_FETCHED) : 0;
    return limit > 0 ? limit : UINT64_MAX;
}

/* Of those that are under way there. */
static uint64_t sum_admitted(const struct gn_files_download *d)
{
    uint64_t bytes = 0;
    GN_LIST_FOR (n, &d->transfers) {
        const struct transfer *t = GN_CONTAINER_OF(n, struct transfer, node);
        bytes += t->fetch && t->admitted ? t->total : 0;
    }
    return bytes;
}

static void refuse_room(struct transfer *t)
{
    fail_transfer(
        t, GN_E_QUOTA,
        "it does not fit the limit for fetched files, and nothing more can go: raise 'fetched', or fetch to a "
        "path of yours");
}

static bool has_room(const struct transfer *t)
{
    const uint64_t limit = limit_of_place(t);
    const struct gn_files_item *item = gn_files_item_get(t->download->catalog, &t->link.root);
    return limit == UINT64_MAX || (item && item->name && !item->path) || /* it is there already */
           t->total + sum_admitted(t->download) + gn_files_keep_bytes(t->download->catalog) <= limit;
}

/* True: its files do not begin now, or never will. */
static bool must_await_room(struct transfer *t)
{
    if (t->total > limit_of_place(t)) {
        refuse_room(t);
        return true;
    }
    t->admitted = has_room(t);
    t->awaits_room = !t->admitted;
    t->admitted = t->admitted && !t->place;
    if (t->awaits_room)
        (void)snprintf(t->detail, sizeof t->detail, "makes room in the data folder");
    return t->awaits_room;
}

static enum gn_err add_single(struct transfer *t)
{
    struct gn_blob_state what = {.id = t->link.root,
                                 .root = t->root,
                                 .length = t->length,
                                 .started_at = gn_os_clock_wall(),
                                 .folder_ino = t->place ? t->folder_ino : 0,
                                 .flags = t->link.private_files[0] ? GN_BLOB_PRIVATE : 0U};
    enum gn_err err = GN_OK;
    t->total = t->length;
    t->no_more = true;
    if (t->place)
        (void)snprintf(what.target, sizeof what.target, "%s", t->place);
    else
        err = set_own_target(t, &what);
    return err ? err : add_wanted_file(t, &what, false);
}

static enum gn_err add_manifest(struct transfer *t)
{
    struct gn_blob_state what = {.id = t->link.root,
                                 .root = t->root,
                                 .length = t->length,
                                 .flags = GN_BLOB_MANIFEST,
                                 .started_at = gn_os_clock_wall()};
    enum gn_err err = set_own_target(t, &what);
    return err ? err : add_wanted_file(t, &what, false);
}

/* Up to 64 MiB that an ended transfer does not need. */
static void drop_manifest(struct transfer *t)
{
    if (t->reading)
        return; /* the end of that comes here again */
    gn_alloc_free(t->download->env->alloc, t->manifest_bytes);
    t->manifest_bytes = NULL;
    t->manifest = (struct gn_manifest){0};
    if (t->syncing)
        gn_blob_sync_end(t->download->env->dir);
    t->syncing = false;
}

static void run_read_manifest(struct gn_files_work *w)
{
    struct transfer *t = GN_CONTAINER_OF(w, struct transfer, work);
    struct gn_blob_state what = {.id = t->link.root};
    size_t len = 0;
    t->work_err = set_own_target(t, &what);
    if (!t->work_err)
        t->work_err =
            gn_os_file_read(t->download->env->alloc, &t->manifest_bytes, &len, what.target, GN_MANIFEST_BYTES_MAX);
    if (!t->work_err)
        t->work_err = gn_manifest_open(&t->manifest, gn_slice_of(t->manifest_bytes, len));
}

static void begin_folder_files(struct transfer *t)
{
    /* A provider may have been connected while the content was still taken for a single file. */
    for (uint32_t i = 0; i < GN_FETCH_PROVIDERS_MAX; i++) {
        const struct provider *p = &t->providers[i];
        if (p->channel && gn_files_channel_up(p->channel) && !p->knows_id && p->prove_by == 0) {
            close_channel(t, i);
            gn_fetch_reconnect(t->fetch, i);
        }
    }
    t->lost_seen = gn_blob_sync_begin(t->download->env->dir);
    t->syncing = true;
    fill_files(t);
    pump_transfer(t);
}

static void on_manifest_read(struct gn_files_work *w)
{
    struct transfer *t = GN_CONTAINER_OF(w, struct transfer, work);
    t->reading = false;
    if (!t->fetch) {
        drop_manifest(t);
        return;
    }
    if (t->work_err) {
        fail_transfer(t, t->work_err,
                      gn_err_class(t->work_err) == GN_ERR_CLASS_PEER ? "the folder's list of files is malformed"
                                                                     : NULL);
        return;
    }
    t->phase = TRANSFER_FILES;
    t->total = t->manifest.total;
    if (!must_await_room(t))
        begin_folder_files(t);
}

static void start_reading_manifest(struct transfer *t)
{
    GN_CHECK(t->fetch && !t->reading && t->files_len == 0);
    t->reading = true;
    gn_files_work_heavy(t->download->pool, &t->work, run_read_manifest, on_manifest_read);
}

static enum gn_err add_manifest_entry(struct transfer *t, const struct gn_manifest_entry *e)
{
    struct gn_blob_state what = {.length = e->length, .started_at = gn_os_clock_wall()};
    bool folder = e->type == GN_MANIFEST_FOLDER;
    memcpy(what.root.b, e->root, sizeof what.root.b);
    if (!folder)
        gn_merkle_content_id(&what.id, e->length, &what.root);
    if (e->type == GN_MANIFEST_PROGRAM)
        what.flags |= GN_BLOB_EXECUTABLE;
    if (!folder && gn_private_has(t->link.private_files, t->manifest_at))
        what.flags |= GN_BLOB_PRIVATE;
    if (!t->place)
        return folder ? GN_OK : set_own_target(t, &what) == GN_OK ? add_wanted_file(t, &what, false) : GN_E_LIMIT;
    char path[GN_NAME_PATH_MAX + 1U];
    gn_manifest_path_decode(path, e->path);
    int n = snprintf(what.target, sizeof what.target, "%s/%s", t->place, path);
    if (n < 0 || (size_t)n >= sizeof what.target)
        return GN_E_LIMIT;
    what.root_len = (uint16_t)strlen(t->place);
    what.folder_ino = t->folder_ino;
    what.again = t->rounds > 0 && e->length <= QUICK_MAX;
    return add_wanted_file(t, &what, folder);
}

static size_t open_files_max(const struct transfer *t)
{
    const gn_time_us files = t->rtt / TRANSFER_GET_RTT;
    return files < TRANSFER_GETS_MIN   ? TRANSFER_GETS_MIN
           : files < TRANSFER_GETS_MAX ? (size_t)files
                                       : TRANSFER_GETS_MAX;
}

/* Returns true if another file of the folder may be opened. */
static bool has_place_for_file(const struct transfer *t)
{
    const size_t descriptors_allow = gn_files_parts_max(t->download->gets), longs = t->files_len - t->shorts_len;
    return t->files_len < open_files_max(t) && t->short_bytes < TRANSFER_SHORT_BYTES && longs < descriptors_allow &&
           longs < TRANSFER_LONG_GETS * open_files_max(t) / TRANSFER_GETS_MIN;
}

/* Short files are opened in batches, so that each step handles many of them, here and at the provider. */
static bool is_time_for_files(const struct transfer *t)
{
    return t->shorts_len + TRANSFER_GETS_MIN / 2U <= open_files_max(t);
}

/* ---- all files are here ---- */

/* The content under its name: from now on it is listed and served. */
static enum gn_err list_content(struct transfer *t)
{
    struct gn_files_download *d = t->download;
    struct gn_blob_entry entry;
    enum gn_err err = gn_files_item_entry(d->catalog, &entry, &t->link.root);
    if (!err && t->link.folder)
        err = gn_files_item_private(d->catalog, &t->link.root, t->link.private_files);
    if (!err)
        err = gn_files_item_put(d->catalog, &entry, t->link.name, t->place, t->total);
    return err ? err : gn_files_items_flush(d->catalog);
}

static void run_sync_small_files(struct gn_files_work *w)
{
    struct transfer *t = GN_CONTAINER_OF(w, struct transfer, work);
    t->work_err = gn_blob_sync_all(t->download->env->dir, &t->lost_seen);
}

/* Some of the small files are not on the disk, and it is not known which: all of them are written again. */
static bool write_small_files_again(struct transfer *t)
{
    if (t->rounds == ROUNDS_MAX)
        return false;
    GN_LOG(t->download->env->log, GN_LOG_ERROR, "files.disk.lost", GN_F_ID("content", &t->link.root),
           GN_F_ERR("err", t->work_err));
    t->rounds++;
    t->manifest_at = 0;
    t->no_more = false;
    t->synced = false;
    t->have = 0;
    return true;
}

static void on_small_files_synced(struct gn_files_work *w)
{
    struct transfer *t = GN_CONTAINER_OF(w, struct transfer, work);
    t->reading = false;
    t->synced = true;
    if (!t->fetch) {
        drop_manifest(t);
        return;
    }
    if (t->work_err && write_small_files_again(t))
        fill_files(t);
    else if (t->work_err)
        fail_transfer(t, t->work_err, NULL);
    else
        complete_transfer(t);
}

static void complete_transfer(struct transfer *t)
{
    if (t->link.folder && !t->synced) {
        t->reading = true;
        gn_files_work_heavy(t->download->pool, &t->work, run_sync_small_files, on_small_files_synced);
        return;
    }
    enum gn_err err = t->place ? gn_files_item_copied(t->download->catalog, &t->link.root, t->place) : GN_OK;
    const struct gn_files_item *item = gn_files_item_get(t->download->catalog, &t->link.root);
    if (!err && t->link.folder && t->manifest.entries == 0 && t->place)
        err = gn_os_part_mkdirs(t->place);
    if (!err && item && (!item->name || (t->place && item->path && strcmp(t->place, item->path) != 0)))
        err = list_content(t); /* it may be known from elsewhere: now it is here, too */
    else if (!err)
        err = gn_files_items_flush(t->download->catalog);
    if (!err && item && t->link.is_public)
        err = gn_files_item_set_public(t->download->catalog, &t->link.root, true);
    if (err) {
        fail_transfer(t, err, NULL);
        return;
    }
    t->have = t->total;
    gn_files_provide(t->download->catalog, &t->link.root, true);
    end_transfer(t, TRANSFER_DONE, GN_OK, NULL);
}

static void fill_files(struct transfer *t)
{
    struct gn_manifest_entry e;
    if (t->phase != TRANSFER_FILES || !t->fetch || t->reading || t->awaits_room)
        return;
    const bool add = is_time_for_files(t);
    while (!t->no_more && add && has_place_for_file(t)) {
        if (!gn_manifest_next(&t->manifest, &e, &t->manifest_at)) {
            t->no_more = true;
            break;
        }
        enum gn_err err = add_manifest_entry(t, &e);
        if (err) {
            fail_transfer(t, err, err == GN_E_LIMIT ? "a path in the folder is too long for this place" : NULL);
            return;
        }
    }
    if (t->no_more && t->files_len == 0)
        complete_transfer(t);
    else
        gn_files_parts_start(t->download->gets, gn_os_clock_now());
}

static enum gn_err switch_kind(struct transfer *t)
{
    gn_alloc_free(t->download->env->alloc, t->place);
    t->place = NULL;
    t->folder_ino = 0;
    t->link.folder = !t->link.folder;
    t->no_more = false;
    const enum gn_err err = choose_place(t);
    save_transfers(t->download);
    return err;
}

/* The link's `kind` is only a hint. Its length can rule out a manifest. If the content may be a manifest and a folder
 * is in the way of the file, an earlier fetch has probably created that folder. */
static enum gn_err guess_kind(struct transfer *t)
{
    const bool may_be_manifest = t->length >= GN_MANIFEST_BEGIN && t->length <= GN_MANIFEST_BYTES_MAX;
    if (t->kind_known)
        return GN_OK;
    if (t->link.folder)
        return may_be_manifest ? GN_OK : switch_kind(t);
    const bool size_fits_file = t->link.has_size && t->link.size == t->length;
    return may_be_manifest && !size_fits_file && t->place && gn_os_part_is_folder(t->place) ? switch_kind(t) : GN_OK;
}

/* From the length and root on. */
static void begin_wanted_files(struct transfer *t)
{
    enum gn_err err = guess_kind(t);
    if (err) {
        fail_transfer(t, err, NULL);
        return;
    }
    t->phase = t->link.folder ? TRANSFER_MANIFEST : TRANSFER_FILES;
    t->total = t->link.folder ? 0 : t->length;
    const uint32_t range_leaves = t->link.folder ? GN_MERKLE_GROUP_LEAVES : gn_file_wire_block_leaves(t->length);
    gn_fetch_set_range_bytes(t->fetch, (uint64_t)range_leaves * GN_MERKLE_LEAF);
    if (!t->link.folder && must_await_room(t))
        return;
    err = t->link.folder ? add_manifest(t) : add_single(t);
    if (err)
        fail_transfer(t, err, NULL);
    else
        gn_files_parts_start(t->download->gets, gn_os_clock_now());
}

/* ---- a file opens, and is finished ---- */

static void mark_present_ranges(struct transfer *t, const struct gn_files_part *g)
{
    const struct gn_blob_part *part = gn_files_part_part(g);
    const uint64_t leaves = gn_blob_part_leaves(part), size = gn_files_part_range_leaves(g);
    const uint32_t ranges = (uint32_t)((leaves + size - 1U) / size);
    uint64_t at, run; /* the next missing leaf: looked for once, not from each range anew */
    (void)gn_blob_part_missing(part, &at, &run, 0, 1);
    for (uint32_t r = 0; r < ranges; r++) {
        uint64_t first = r * size;
        uint64_t end = leaves - first < size ? leaves : first + size;
        if (at < first)
            (void)gn_blob_part_missing(part, &at, &run, first, 1);
        if (at >= end)
            gn_fetch_file_mark(t->fetch, file_of(t, g)->number, r);
    }
}

/* Thousands of small files open and end, many at a time: what the scheduler wants then is done once for all of them. */
static void pump_after(struct transfer *t, bool is_short)
{
    if (is_short)
        t->pump_later = t->download->pump_later = true;
    else
        pump_transfer(t);
}

static void schedule_ranges(struct transfer *t, struct gn_files_part *g)
{
    if (gn_blob_part_complete(gn_files_part_part(g))) {
        gn_files_part_finish(g);
        return;
    }
    enum gn_err err = gn_fetch_file_add(t->fetch, &file_of(t, g)->number, gn_files_part_what(g)->length);
    if (err) {
        fail_transfer(t, err, NULL);
        return;
    }
    mark_present_ranges(t, g);
    pump_after(t, gn_files_part_is_short(g));
}

static void fail_get(struct transfer *t, const struct gn_files_part *g, enum gn_err err)
{
    char detail[TRANSFER_DETAIL];
    const char *target = gn_files_part_what(g)->target;
    if (err == GN_E_REFUSED) {
        (void)snprintf(detail, sizeof detail, "a symbolic link leads out of the folder: %.160s", target);
        fail_transfer(t, err, detail);
        return;
    }
    if (err == GN_E_INVALID) {
        (void)snprintf(detail, sizeof detail, "the file system there cannot have a file of this name: %.160s", target);
        fail_transfer(t, err, detail);
        return;
    }
    if (err != GN_E_EXISTS) {
        fail_transfer(t, err, NULL);
        return;
    }
    (void)snprintf(detail, sizeof detail, "%s is at %.160s already",
                   gn_os_part_is_folder(target) ? "a folder" : "another file", target);
    fail_transfer(t, err, detail);
}

/* The folder is missing, or an empty one is in its place: what came already is on a disk that is not mounted. */
static void wait_for_disk(struct transfer *t, struct gn_files_part *g)
{
    if (!t->disk_missing)
        GN_LOG(t->download->env->log, GN_LOG_WARN, "files.transfer.away", GN_F_U64("transfer", t->id),
               GN_F_STR("path", t->place ? t->place : ""));
    t->disk_missing = true;
    (void)snprintf(t->detail, sizeof t->detail,
                   "waits for the disk of %.160s: it is not mounted, or the folder is gone",
                   t->place ? t->place : "the data folder");
    gn_files_part_retry(g, gn_time_add(gn_os_clock_now(), AWAY_AGAIN));
}

static void note_target_folder(struct transfer *t, const struct gn_files_part *g)
{
    const struct gn_blob_state *what = gn_files_part_what(g);
    if (t->disk_missing)
        t->detail[0] = '\0';
    t->disk_missing = false;
    if (t->folder_ino != 0 || !t->place || (what->flags & GN_BLOB_OWN_FILE))
        return;
    t->folder_ino = what->folder_ino;
    if (t->folder_ino != 0)
        save_transfers(t->download);
}

static void on_get_opened(void *owner, struct gn_files_part *g, enum gn_err err)
{
    struct transfer *t = owner;
    if (err == GN_E_AGAIN) {
        wait_for_disk(t, g);
        return;
    }
    if (!err)
        note_target_folder(t, g);
    if (err)
        fail_get(t, g, err);
    else
        schedule_ranges(t, g);
}

static enum gn_err index_file(const struct transfer *t, const struct gn_files_part *g)
{
    bool single = !t->link.folder;
    if (!gn_files_part_entry(g))
        return GN_OK;
    struct gn_blob_entry entry = *gn_files_part_entry(g);
    entry.flags |= gn_files_part_what(g)->flags;
    return gn_files_item_put(t->download->catalog, &entry, single ? t->link.name : NULL, single ? t->place : NULL,
                             t->total);
}

/* The content has arrived, and is not of the kind that the link suggested. */
static void restart_as_other_kind(struct transfer *t, struct gn_files_part *g)
{
    drop_file(t, g);
    gn_files_part_end(g, true);
    t->kind_known = true;
    const enum gn_err err = switch_kind(t);
    if (err)
        fail_transfer(t, err, NULL);
    else
        begin_wanted_files(t);
    pump_transfer(t);
}

static void on_get_finished(void *owner, struct gn_files_part *g, enum gn_err err)
{
    struct transfer *t = owner;
    if (err == GN_E_UNSUPPORTED && gn_files_part_is_other_kind(g)) {
        restart_as_other_kind(t, g);
        return;
    }
    if (err == GN_E_CORRUPT) { /* the disk has lost some of it: those ranges come again */
        GN_LOG(t->download->env->log, GN_LOG_ERROR, "files.disk.lost", GN_F_ID("content", &gn_files_part_what(g)->id));
        schedule_ranges(t, g);
        return;
    }
    if (!err) {
        note_target_folder(t, g); /* it may have been here already, and never been opened */
        err = index_file(t, g);
    }
    if (err) {
        fail_get(t, g, err);
        return;
    }
    const bool is_short = gn_files_part_is_short(g);
    if (t->phase == TRANSFER_FILES)
        t->have += gn_files_part_what(g)->length;
    drop_file(t, g);
    gn_files_part_end(g, false);
    if (t->phase == TRANSFER_MANIFEST)
        start_reading_manifest(t);
    else
        fill_files(t);
    pump_after(t, is_short);
}

/* Bytes of its files are verified and written. */
static void note_written(struct transfer *t, uint64_t bytes)
{
    t->download->fetched_bytes += bytes;
    if (!t->announced && t->fetch && !t->download->closing) {
        t->announced = true; /* others may have from us what we have already */
        gn_files_provide(t->download->catalog, &t->link.root, true);
    }
}

/* ---- its end ---- */

/* Another transfer fetches the same: what is here is its, too. */
static bool is_wanted_still(const struct transfer *t)
{
    GN_LIST_FOR (n, &t->download->transfers) {
        const struct transfer *other = GN_CONTAINER_OF(n, struct transfer, node);
        if (other != t && other->fetch && gn_id_eq(&other->link.root, &t->link.root))
            return true;
    }
    return false;
}

static void explain_error(struct transfer *t, enum gn_err err, const char *detail)
{
    const char *where = t->place ? t->place : "the data folder";
    if (detail)
        (void)snprintf(t->detail, sizeof t->detail, "%s", detail);
    else if (err == GN_E_NO_SPACE)
        (void)snprintf(t->detail, sizeof t->detail,
                       "no space left for %.120s: free some and fetch again, what is here is kept", where);
    else if (err == GN_E_EXISTS)
        (void)snprintf(t->detail, sizeof t->detail, "another file is at %.160s already", where);
    else
        (void)snprintf(t->detail, sizeof t->detail, "%s: %.160s", gn_err_text(err), where);
}

/* Ends it. detail may be NULL. */
static void end_transfer(struct transfer *t, enum transfer_state state, enum gn_err err, const char *detail)
{
    struct gn_files_download *d = t->download;
    struct gn_fetch *fetch = t->fetch;
    if (t->stuck)
        t->detail[0] = '\0';
    t->stuck = false;
    if (!fetch)
        return;
    t->have = count_have(t);
    t->state = state;
    t->err = err;
    t->rate = 0;
    if (err && !d->closing)
        explain_error(t, err, detail);
    t->fetch = NULL; /* from here on nothing is reported to it */
    for (uint32_t i = 0; i < GN_FETCH_PROVIDERS_MAX; i++)
        close_channel(t, i);
    gn_fetch_free(fetch);
    const bool discard = state == TRANSFER_CANCELLED || err == GN_E_QUOTA;
    drop_files(t, discard);
    drop_manifest(t);
    gn_files_ops_cancel(d->pool, t);
    const struct gn_files_item *item = gn_files_item_get(d->catalog, &t->link.root);
    bool wanted = (item && item->name) || is_wanted_still(t);
    if (t->announced && state != TRANSFER_DONE && !wanted)
        gn_files_provide(d->catalog, &t->link.root, false);
    if (discard && item && !wanted)
        gn_files_unshare(d->catalog, NULL, &t->link.root); /* the members that came already */
    GN_LOG(d->env->log, err && state == TRANSFER_FAILED ? GN_LOG_WARN : GN_LOG_INFO, "files.transfer.ended",
           GN_F_U64("transfer", t->id), GN_F_ERR("err", err), GN_F_U64("bytes", t->have));
    save_transfers(d);
    notify_watchers(t, true);
}

/* ---- what its providers say ---- */

static enum gn_fetch_failure failure_of(uint8_t status)
{
    if (status == GN_FILE_WIRE_NOT_HERE)
        return GN_FETCH_F_NOT_HERE;
    if (status == GN_FILE_WIRE_ELSEWHERE)
        return GN_FETCH_F_ELSEWHERE;
    if (status == GN_FILE_WIRE_OK) /* The channel could not use the reply. */
        return GN_FETCH_F_OURS;
    if (status == GN_FILE_WIRE_BUSY)
        return GN_FETCH_F_BUSY;
    return GN_FETCH_F_NOT_FOUND; /* also a provider that cannot read its disk, or whose file has changed */
}

static enum transfer_trouble trouble_of(uint8_t status)
{
    if (status == GN_FILE_WIRE_NOT_HERE || status == GN_FILE_WIRE_ELSEWHERE || status == GN_FILE_WIRE_OK)
        return TRANSFER_FINE;
    if (status == GN_FILE_WIRE_BUSY)
        return TRANSFER_BUSY;
    if (status == GN_FILE_WIRE_CHANGED)
        return TRANSFER_CHANGED;
    return status == GN_FILE_WIRE_FAILED ? TRANSFER_UNREADABLE : TRANSFER_GONE;
}

#define BLOCK_BITS_MAX 32U /* bytes: a file whose blocks are smaller than a group has at most 256 blocks */

/* Returns the provider's availability with one bit for each range. Earlier releases report groups only. */
static struct gn_slice bits_by_range(uint8_t blocks[BLOCK_BITS_MAX], const struct gn_files_part *g,
                                     const struct gn_file_wire_info *info)
{
    const uint32_t size = gn_files_part_range_leaves(g);
    if (info->all || info->by_block || size == GN_MERKLE_GROUP_LEAVES)
        return info->bits;
    memset(blocks, 0, BLOCK_BITS_MAX);
    for (uint32_t block = 0; block < 8U * BLOCK_BITS_MAX; block++) {
        if (gn_file_wire_bit(info->bits, block * size / GN_MERKLE_GROUP_LEAVES))
            gn_file_wire_bit_set(blocks, block);
    }
    return gn_slice_of(blocks, BLOCK_BITS_MAX);
}

static void note_available(struct transfer *t, uint32_t provider, uint32_t file, const struct gn_file_wire_info *info)
{
    const struct gn_files_part *g = find_file(t, file);
    uint8_t blocks[BLOCK_BITS_MAX];
    gn_time_us now = gn_os_clock_now();
    if (g && (info->length != gn_files_part_what(g)->length ||
              memcmp(info->root, gn_files_part_what(g)->root.b, sizeof info->root) != 0))
        gn_fetch_failed(t->fetch, provider, file, 0, GN_FETCH_F_LIE, now);
    else
        gn_fetch_available(t->fetch, provider, file, info->all, g ? bits_by_range(blocks, g, info) : info->bits, now);
}

/* A provider that the DHT named may only be posing as one. Requests for a folder's files would show it their number and
 * sizes, so it must first send the content's length and root, from which the id follows. Returns false if the provider
 * need not do that. */
static bool request_proof(struct transfer *t, uint32_t provider, gn_time_us now)
{
    struct provider *p = &t->providers[provider];
    if (p->knows_id || !t->link.folder)
        return false;
    p->prove_by = gn_time_add(now, PROOF_PATIENCE);
    if (gn_files_channel_query(p->channel, PROOF_FILE, &t->link.root))
        p->prove_by = now;
    return true;
}

static void accept_provider(struct transfer *t, uint32_t provider, const struct gn_file_wire_info *info)
{
    struct provider *p = &t->providers[provider];
    struct gn_merkle_hash root;
    memcpy(root.b, info->root, sizeof root.b);
    p->prove_by = 0;
    p->knows_id = gn_merkle_verify_id(&t->link.root, info->length, &root) == GN_OK;
    if (p->knows_id)
        gn_fetch_connected(t->fetch, provider, gn_os_clock_now());
    else
        gn_fetch_failed(t->fetch, provider, UINT32_MAX, 0, GN_FETCH_F_LIE, gn_os_clock_now());
}

static void measure_path(struct transfer *t, uint32_t provider)
{
    struct gn_fetch_path path;
    const struct gn_files_channel *c = t->providers[provider].channel;
    if (!c || !gn_files_channel_up(c))
        return;
    gn_files_channel_path(c, &path);
    gn_fetch_set_path(t->fetch, provider, &path);
    if (path.rtt > 0 && (t->rtt == 0 || path.rtt < t->rtt))
        t->rtt = path.rtt;
}

static void start_using_provider(struct transfer *t, uint32_t provider)
{
    const gn_time_us now = gn_os_clock_now();
    measure_path(t, provider);
    if (!request_proof(t, provider, now))
        gn_fetch_connected(t->fetch, provider, now);
}

static void learn_content(struct transfer *t, uint32_t provider, uint32_t file, const struct gn_file_wire_info *info)
{
    gn_time_us now = gn_os_clock_now();
    struct gn_merkle_hash root;
    if (!t->fetch)
        return;
    if (file == PROOF_FILE) {
        accept_provider(t, provider, info);
        return;
    }
    if (file != t->info_file) {
        note_available(t, provider, file, info);
        return;
    }
    memcpy(root.b, info->root, sizeof root.b);
    if (gn_merkle_verify_id(&t->link.root, info->length, &root)) {
        gn_fetch_failed(t->fetch, provider, file, 0, GN_FETCH_F_LIE, now);
        return;
    }
    t->providers[provider].knows_id = true;
    t->length = info->length;
    t->root = root;
    gn_fetch_done(t->fetch, provider, file, 0, now);
}

static void add_fellow_downloader(struct transfer *t, const struct gn_contact *other)
{
    uint32_t number = 0;
    add_provider(t, &other->id, &other->addr, 1, false);
    if (!gn_id_eq(&other->id, gn_host_id(t->download->env->host)) &&
        gn_fetch_provider_add(t->fetch, &number, &other->id, gn_os_clock_now()) == GN_E_EXISTS)
        gn_fetch_provider_is_partial(t->fetch, number);
}

static void note_refusal(struct transfer *t, const struct gn_files_channel_event *ev)
{
    const enum gn_fetch_failure why = failure_of(ev->status);
    const gn_time_us now = gn_os_clock_now();
    if (!t->fetch)
        return;
    if (ev->other)
        add_fellow_downloader(t, ev->other);
    if (ev->file == PROOF_FILE) {
        note_trouble(t, ev->provider, trouble_of(ev->status), UINT32_MAX);
        t->providers[ev->provider].prove_by = now; /* The next tick disconnects the provider. */
        return;
    }
    note_trouble(t, ev->provider, trouble_of(ev->status), ev->file);
    if (ev->op == GN_FILE_WIRE_OP_INFO && ev->file != t->info_file && why != GN_FETCH_F_BUSY)
        gn_fetch_available(t->fetch, ev->provider, ev->file, false, gn_slice_of(NULL, 0), now);
    else
        gn_fetch_failed(t->fetch, ev->provider, ev->file, ev->range, why, now);
}

static void note_read(struct transfer *t, const struct gn_files_channel_event *ev)
{
    const gn_time_us now = gn_os_clock_now();
    if (ev->moving) { /* in the middle of a range: a slow provider moves, too */
        t->moved_at = now;
        note_trouble(t, ev->provider, TRANSFER_FINE, UINT32_MAX);
    }
    if (ev->err && t->fetch) {
        GN_LOG(t->download->env->log, GN_LOG_WARN, "files.reply.bad",
               GN_F_ID("peer", gn_fetch_provider_id(t->fetch, ev->provider)), GN_F_ERR("err", ev->err));
        if (gn_err_class(ev->err) == GN_ERR_CLASS_PEER)
            gn_fetch_failed(t->fetch, ev->provider, UINT32_MAX, 0, GN_FETCH_F_LIE, now);
    }
}

static void end_range(struct transfer *t, const struct gn_files_channel_event *ev)
{
    const gn_time_us now = gn_os_clock_now();
    if (!t->fetch)
        return;
    if (!ev->err) {
        gn_fetch_done(t->fetch, ev->provider, ev->file, ev->range, now);
    } else if (gn_err_class(ev->err) == GN_ERR_CLASS_PEER) {
        GN_LOG(t->download->env->log, GN_LOG_WARN, "files.range.wrong",
               GN_F_ID("peer", gn_fetch_provider_id(t->fetch, ev->provider)), GN_F_ID("content", &t->link.root),
               GN_F_U64("range", ev->range));
        gn_fetch_failed(t->fetch, ev->provider, ev->file, ev->range, GN_FETCH_F_LIE, now);
    } else if (ev->err != GN_E_CANCELLED) {
        end_transfer(t, TRANSFER_FAILED, ev->err, NULL);
    }
}

static void lose_channel(struct transfer *t, const struct gn_files_channel_event *ev)
{
    struct provider *p = &t->providers[ev->provider];
    const bool was_up = gn_files_channel_up(p->channel);
    p->channel = NULL;
    p->prove_by = 0;
    if (ev->too_old && p->knows_id && t->fetch) {
        /* Nodes of earlier releases announce the id of everything that they have. */
        p->too_old = t->exposed = true;
        gn_fetch_reconnect(t->fetch, ev->provider);
        return;
    }
    if (!was_up)
        note_trouble(t, ev->provider, TRANSFER_OFFLINE, UINT32_MAX);
    if (!t->fetch)
        return;
    GN_LOG(t->download->env->log, GN_LOG_DEBUG, "files.provider.lost",
           GN_F_ID("peer", gn_fetch_provider_id(t->fetch, ev->provider)), GN_F_ERR("err", ev->err));
    gn_fetch_disconnected(t->fetch, ev->provider, gn_os_clock_now());
}

static void on_channel_event(void *owner, const struct gn_files_channel_event *ev)
{
    struct transfer *t = owner;
    switch (ev->type) {
    case GN_FILES_CHANNEL_UP:
        note_trouble(t, ev->provider, TRANSFER_FINE, UINT32_MAX);
        start_using_provider(t, ev->provider);
        break;
    case GN_FILES_CHANNEL_CAME:
        gn_fetch_progress(t->fetch, ev->provider, ev->bytes, gn_os_clock_now());
        return;
    case GN_FILES_CHANNEL_READ:
        note_read(t, ev);
        if (ev->idle)
            return;
        break;
    case GN_FILES_CHANNEL_INFO:
        learn_content(t, ev->provider, ev->file, ev->info);
        return; /* READ follows */
    case GN_FILES_CHANNEL_REFUSED:
        note_refusal(t, ev);
        return;
    case GN_FILES_CHANNEL_RANGE:
        if (ev->bytes > 0)
            note_written(t, ev->bytes);
        if (ev->ended)
            end_range(t, ev);
        if (ev->bytes == 0 && !ev->ended)
            return;
        break;
    case GN_FILES_CHANNEL_LOST:
        lose_channel(t, ev);
        break;
    case GN_FILES_CHANNEL_OVER:
        GN_CHECK(t->channels > 0);
        t->channels--;
        break;
    }
    pump_transfer(t);
}

static void close_channel(struct transfer *t, uint32_t provider)
{
    struct provider *p = &t->providers[provider];
    struct gn_files_channel *c = p->channel;
    if (!c)
        return;
    if (!gn_files_channel_up(c))
        note_trouble(t, provider, TRANSFER_OFFLINE, UINT32_MAX);
    else if (gn_files_channel_owes(c))
        note_trouble(t, provider, TRANSFER_SILENT, UINT32_MAX);
    p->channel = NULL;
    p->prove_by = 0;
    gn_files_channel_close(c);
}

/* ---- what the scheduler wants ---- */

static void connect_provider(struct transfer *t, uint32_t provider)
{
    struct provider *p = &t->providers[provider];
    const struct gn_contact peer = {.id = *gn_fetch_provider_id(t->fetch, provider), .addr = p->addr};
    if (gn_files_channel_new(&p->channel, t->download->channels, &peer, provider, on_channel_event, t)) {
        gn_fetch_disconnected(t->fetch, provider, gn_os_clock_now());
        return;
    }
    t->channels++;
    if (p->too_old)
        gn_files_channel_reveal(p->channel);
    if (gn_files_channel_up(p->channel))
        start_using_provider(t, provider);
}

static void lose_provider(struct transfer *t, uint32_t provider)
{
    close_channel(t, provider);
    gn_fetch_disconnected(t->fetch, provider, gn_os_clock_now());
}

static void query_file(struct transfer *t, const struct gn_fetch_act *act)
{
    struct gn_files_channel *c = t->providers[act->provider].channel;
    const struct gn_files_part *g = find_file(t, act->file);
    const struct gn_id *content = act->file == t->info_file ? &t->link.root : g ? &gn_files_part_what(g)->id : NULL;
    const bool in_blocks = g && gn_files_part_is_in_blocks(g);
    if (content && (!c || (in_blocks ? gn_files_channel_query_blocks(c, act->file, content)
                                     : gn_files_channel_query(c, act->file, content))))
        lose_provider(t, act->provider);
}

static void ask_for_range(struct transfer *t, const struct gn_fetch_act *act)
{
    struct gn_files_channel *c = t->providers[act->provider].channel;
    const struct gn_files_part *g = find_file(t, act->file);
    enum gn_err err = GN_E_CLOSED;
    if (act->file == t->info_file)
        err = c ? gn_files_channel_query(c, act->file, &t->link.root) : GN_E_CLOSED;
    else if (g && c)
        err = gn_files_channel_request(c, g, act->file, act->range, act->may_refer);
    if (err == GN_E_EXISTS)
        gn_fetch_done(t->fetch, act->provider, act->file, act->range, gn_os_clock_now());
    else if (err)
        lose_provider(t, act->provider);
}

static void note_dropped(struct transfer *t, const struct gn_fetch_act *act)
{
    static const char *const reasons[] = {"lied", "stalled", "not_found", "unreachable"};
    if (act->reason == GN_FETCH_LIED || act->reason == GN_FETCH_STALLED)
        note_trouble(t, act->provider, act->reason == GN_FETCH_LIED ? TRANSFER_LIED : TRANSFER_SILENT, UINT32_MAX);
    t->dropped += act->reason == GN_FETCH_LIED || act->reason == GN_FETCH_STALLED;
    GN_LOG(t->download->env->log, GN_LOG_INFO, "files.provider.dropped",
           GN_F_ID("peer", gn_fetch_provider_id(t->fetch, act->provider)), GN_F_STR("reason", reasons[act->reason]),
           GN_F_U64("transfer", t->id));
}

static void end_scheduled_file(struct transfer *t, uint32_t file)
{
    struct gn_files_part *g = find_file(t, file);
    if (file == t->info_file) {
        t->info_file = UINT32_MAX;
        begin_wanted_files(t);
    } else if (g) {
        file_of(t, g)->number = UINT32_MAX;
        gn_files_part_finish(g);
    }
}

static void do_fetch_act(struct transfer *t, const struct gn_fetch_act *act)
{
    switch (act->type) {
    case GN_FETCH_CONNECT:
        connect_provider(t, act->provider);
        return;
    case GN_FETCH_QUERY:
        query_file(t, act);
        return;
    case GN_FETCH_REQUEST:
        ask_for_range(t, act);
        return;
    case GN_FETCH_CLOSE:
        close_channel(t, act->provider);
        return;
    case GN_FETCH_DROPPED:
        note_dropped(t, act);
        return;
    case GN_FETCH_SEARCH:
        search_providers(t);
        return;
    case GN_FETCH_FILE_DONE:
        end_scheduled_file(t, act->file);
        return;
    }
}

/* Does what the scheduler wants. */
static void pump_transfer(struct transfer *t)
{
    struct gn_fetch_act act;
    t->pump_again = true;
    if (t->pumping)
        return;
    t->pumping = true;
    while (t->pump_again && t->fetch) {
        t->pump_again = false;
        while (t->fetch && gn_fetch_next(t->fetch, &act, gn_os_clock_now()))
            do_fetch_act(t, &act);
    }
    t->pumping = false;
}

void gn_files_download_settle(struct gn_files_download *d)
{
    if (!d->pump_later)
        return;
    d->pump_later = false;
    GN_LIST_FOR_SAFE (n, after, &d->transfers) {
        struct transfer *t = GN_CONTAINER_OF(n, struct transfer, node);
        if (!t->pump_later)
            continue;
        t->pump_later = false;
        pump_transfer(t);
    }
}

/* ---- its beginning ---- */

/* "DIR/", and "DIR/." as a command in that folder sends it: what is fetched keeps its name in there. */
static bool is_for_inside(const char *path)
{
    size_t len = strlen(path);
    return len == 0 || path[len - 1U] == '/' || (len >= 2U && strcmp(path + len - 2U, "/.") == 0);
}

static void choose_name(struct transfer *t)
{
    const char *slash = t->path ? strrchr(t->path, '/') : NULL;
    char id[GN_ID_TEXT_LEN + 1U];
    if (t->link.name[0])
        return;
    if (slash && !is_for_inside(t->path)) {
        gn_name_sanitize(t->link.name, gn_slice_str(slash + 1));
        return;
    }
    gn_id_print(id, &t->link.root);
    (void)snprintf(t->link.name, sizeof t->link.name, "ghost-%.16s", id);
}

/* A file that is fetched into a folder keeps its name; a folder becomes the path itself, unless that says otherwise.
 * Where the link chooses a folder's name it is not a hidden one: programs obey all that is in such folders. */
static enum gn_err choose_place(struct transfer *t)
{
    char place[GN_BLOB_PATH_MAX + 1U];
    if (!t->path)
        return GN_OK;
    size_t len = strlen(t->path);
    bool inside = is_for_inside(t->path) || (!t->link.folder && gn_os_part_is_folder(t->path));
    if (len >= 2U && strcmp(t->path + len - 2U, "/.") == 0)
        len--;
    while (len > 1U && t->path[len - 1U] == '/')
        len--;
    char *name = t->link.file_name[0] ? t->link.file_name : t->link.name;
    if (inside && t->link.folder && name[0] == '.')
        name[0] = '_';
    int n = inside ? snprintf(place, sizeof place, "%.*s/%s", (int)len, t->path, name)
                   : snprintf(place, sizeof place, "%.*s", (int)len, t->path);
    if (n < 0 || (size_t)n >= sizeof place || place[0] != '/')
        return GN_E_INVALID;
    t->place = gn_files_text(t->download->env, place);
    return t->place ? GN_OK : GN_E_NO_MEMORY;
}

/* transfer.c */
static enum gn_err new_transfer(struct transfer **out, struct gn_files_download *d, const char *link, const char *path,
                                bool overwrite)
{
    struct transfer *t = gn_alloc_zeroed(d->env->alloc, 1, sizeof *t);
    *out = NULL;
    if (!t)
        return GN_E_NO_MEMORY;
    t->download = d;
    t->providers = gn_alloc_zeroed(d->env->alloc, GN_FETCH_PROVIDERS_MAX, sizeof *t->providers);
    t->files = gn_alloc_zeroed(d->env->alloc, TRANSFER_GETS_MAX, sizeof *t->files);
    t->overwrite = overwrite;
    t->info_file = UINT32_MAX;
    gn_list_init(&t->watchers);
    enum gn_err err = gn_file_link_parse(&t->link, link, strlen(link));
    const struct gn_files_item *known = err ? NULL : gn_files_item_get(d->catalog, &t->link.root);
    if (known && (known->name || (known->flags & GN_BLOB_MANIFEST)))
        t->link.folder = (known->flags & GN_BLOB_MANIFEST) != 0;
    if (!err) {
        t->link_text = gn_files_text(d->env, link);
        t->path = path ? gn_files_text(d->env, path) : NULL;
        err = !t->providers || !t->files || !t->link_text || (path && !t->path) ? GN_E_NO_MEMORY : GN_OK;
    }
    if (!err) {
        choose_name(t);
        err = choose_place(t);
    }
    if (!err)
        err = gn_fetch_new(&t->fetch, &(struct gn_fetch_config){.alloc = d->env->alloc, .rng = &d->rng});
    if (err) {
        free_transfer(t);
        return err;
    }
    t->total = t->link.has_size ? t->link.size : 0;
    gn_list_push_back(&d->transfers, &t->node);
    *out = t;
    return GN_OK;
}

static void free_transfer(struct transfer *t)
{
    struct gn_files_download *d = t->download;
    GN_CHECK(t->channels == 0 && t->files_len == 0 && !t->reading);
    gn_list_remove(&t->node);
    gn_fetch_free(t->fetch);
    gn_alloc_free(d->env->alloc, t->providers);
    gn_alloc_free(d->env->alloc, t->files);
    gn_alloc_free(d->env->alloc, t->manifest_bytes);
    gn_alloc_free(d->env->alloc, t->link_text);
    gn_alloc_free(d->env->alloc, t->path);
    gn_alloc_free(d->env->alloc, t->place);
    gn_alloc_free(d->env->alloc, t);
}

/* Length and root are known without asking: the content is empty, or it is here. */
static bool is_known_already(struct transfer *t)
{
    struct gn_id empty;
    gn_merkle_content_id(&empty, 0, &(struct gn_merkle_hash){{0}});
    if (gn_id_eq(&empty, &t->link.root))
        return true;
    const struct gn_files_item *item = gn_files_item_get(t->download->catalog, &t->link.root);
    if (!item || item->state != GN_FILES_SHARED)
        return false;
    t->length = item->length;
    t->root = item->root;
    return true;
}

static void begin_transfer(struct transfer *t)
{
    gn_files_tick_start(t->download->pool);
    add_link_providers(t, &t->link);
    if (is_known_already(t)) {
        begin_wanted_files(t);
        pump_transfer(t);
        return;
    }
    /* The question what the content is, as a file of one range: asked, timed and repeated like any other. */
    enum gn_err err = gn_fetch_file_add(t->fetch, &t->info_file, 1);
    if (err)
        end_transfer(t, TRANSFER_FAILED, err, NULL);
    else
        pump_transfer(t);
}

/* What a provider has of an open file. The file's length and root are proved: a peer that names others lies. */

/* The answer to INFO, already decoded. */

/* ---- looking in ---- */

static const char *transfer_state_name(const struct transfer *t)
{
    static const char *const ended[] = {"", "done", "failed", "cancelled"};
    if (t->state != TRANSFER_RUNNING)
        return ended[t->state];
    if (t->phase == TRANSFER_INFO || t->stuck)
        return "searching";
    if (t->phase == TRANSFER_FILES && t->no_more && t->files_len > 0) {
        for (size_t i = 0; i < t->files_len; i++) {
            if (gn_files_part_state(t->files[i].get) != GN_FILES_GET_FINISHING)
                return "fetching";
        }
        return "verifying";
    }
    return "fetching";
}

static void describe_transfer(const struct transfer *t, struct gn_api_transfer *out)
{
    struct gn_fetch_stats stats = {0};
    if (t->fetch)
        gn_fetch_stats(t->fetch, &stats);
    *out = (struct gn_api_transfer){.id = t->id,
                                    .root = t->link.root,
                                    .name = t->link.name,
                                    .path = t->place,
                                    .state = transfer_state_name(t),
                                    .size = t->total,
                                    .have = count_have(t),
                                    .rate = t->rate,
                                    .providers = stats.connected,
                                    .dropped = t->dropped,
                                    .err = t->err,
                                    .detail = t->detail[0] ? t->detail : NULL};
}

static void measure_rate(struct transfer *t, gn_time_us now)
{
    gn_time_us took = gn_time_sub(now, t->rate_at);
    uint64_t have = count_have(t);
    if (took < RATE_EVERY)
        return;
    uint64_t came = have > t->rate_have && t->rate_at > 0 ? have - t->rate_have : 0;
    uint64_t rate = came * GN_SECONDS(1) / took;
    note_waiting(t, came > 0, now);
    t->rate = t->rate == 0 ? rate : (t->rate + rate) / 2U;
    t->rate_have = have;
    t->rate_at = now;
}

static void share_window(struct gn_files_download *d)
{
    uint64_t n = gn_files_download_running(d);
    if (n == 0)
        return;
    GN_LIST_FOR (at, &d->transfers) {
        struct transfer *t = GN_CONTAINER_OF(at, struct transfer, node);
        if (t->fetch)
            gn_fetch_set_window(t->fetch, WINDOW / n);
    }
}

bool gn_files_download_tick(struct gn_files_download *d)
{
    gn_time_us now = gn_os_clock_now();
    share_window(d);
    GN_LIST_FOR_SAFE (n, after, &d->transfers) {
        struct transfer *t = GN_CONTAINER_OF(n, struct transfer, node);
        if (!t->fetch)
            continue;
        for (uint32_t i = 0; i < GN_FETCH_PROVIDERS_MAX; i++) {
            if (t->providers[i].channel && gn_files_channel_is_excused(t->providers[i].channel, now))
                gn_fetch_progress(t->fetch, i, 0, now);
            measure_path(t, i);
            if (t->providers[i].prove_by != 0 && now >= t->providers[i].prove_by)
                lose_provider(t, i);
        }
        measure_rate(t, now);
        help_waiting_files(t, now);
        pump_transfer(t);
        notify_watchers(t, false);
    }
    return gn_files_download_running(d) > 0;
}

size_t gn_files_download_running(const struct gn_files_download *d)
{
    size_t n = 0;
    GN_LIST_FOR (at, &d->transfers)
        n += GN_CONTAINER_OF(at, struct transfer, node)->fetch != NULL;
    return n;
}

uint64_t gn_files_download_bytes(const struct gn_files_download *d)
{
    return d->fetched_bytes;
}

size_t gn_files_download_describe(struct gn_files_download *d, struct gn_api_file *out)
{
    size_t len = 0;
    GN_LIST_FOR (at, &d->transfers) {
        const struct transfer *t = GN_CONTAINER_OF(at, struct transfer, node);
        const struct gn_files_item *item = gn_files_item_get(d->catalog, &t->link.root);
        if (!t->fetch || (item && item->name))
            continue;
        out[len++] = (struct gn_api_file){.root = t->link.root,
                                          .name = t->link.name,
                                          .path = t->place,
                                          .kind = t->link.folder ? "folder" : "file",
                                          .state = "fetching",
                                          .link = t->link_text,
                                          .size = t->total,
                                          .have = count_have(t)};
    }
    return len;
}

/* ---- fetch, list, watch, cancel: what the control API asks of transfers ---- */

struct watcher {
    struct gn_list_node node;
    struct gn_files_download *download;
    struct gn_api_call *call;
};

static struct transfer *find_transfer(struct gn_files_download *d, uint64_t id)
{
    GN_LIST_FOR (n, &d->transfers) {
        struct transfer *t = GN_CONTAINER_OF(n, struct transfer, node);
        if (t->id == id)
            return t;
    }
    return NULL;
}

static bool is_same_text(const char *a, const char *b)
{
    return a && b ? strcmp(a, b) == 0 : a == b;
}

/* Is the same content on its way? */
static struct transfer *find_twin(const struct transfer *t)
{
    GN_LIST_FOR (n, &t->download->transfers) {
        struct transfer *other = GN_CONTAINER_OF(n, struct transfer, node);
        if (other != t && other->fetch && gn_id_eq(&other->link.root, &t->link.root) &&
            is_same_text(other->place, t->place))
            return other;
    }
    return NULL;
}

static struct transfer *first_awaiting_room(const struct gn_files_download *d)
{
    GN_LIST_FOR (n, &d->transfers) {
        struct transfer *t = GN_CONTAINER_OF(n, struct transfer, node);
        if (t->fetch && t->awaits_room)
            return t;
    }
    return NULL;
}

uint64_t gn_files_download_kept_bytes(const struct gn_files_download *d)
{
    const struct transfer *next = first_awaiting_room(d);
    return sum_admitted(d) + (next ? next->total : 0);
}

void gn_files_download_admit_kept(struct gn_files_download *d)
{
    GN_LIST_FOR_SAFE (n, after, &d->transfers) {
        struct transfer *t = GN_CONTAINER_OF(n, struct transfer, node);
        if (!t->fetch || !t->awaits_room || !has_room(t))
            continue;
        t->awaits_room = false;
        t->detail[0] = '\0';
        t->admitted = t->link.folder; /* a file is looked at once more */
        if (t->link.folder)
            begin_folder_files(t);
        else
            begin_wanted_files(t);
    }
}

bool gn_files_download_refuse_kept(struct gn_files_download *d)
{
    struct transfer *t = first_awaiting_room(d);
    if (t)
        refuse_room(t);
    return t != NULL;
}

/* They are still listed, the oldest no more. */
static void forget_ended_transfers(struct gn_files_download *d)
{
    size_t n = 0;
    GN_LIST_FOR (at, &d->transfers)
        n++;
    GN_LIST_FOR_SAFE (at, after, &d->transfers) {
        struct transfer *t = GN_CONTAINER_OF(at, struct transfer, node);
        if (t->fetch || t->channels > 0)
            continue;
        gn_alloc_free(d->env->alloc, t->providers);
        gn_alloc_free(d->env->alloc, t->files);
        t->providers = NULL;
        t->files = NULL;
        if (n <= TRANSFERS_KEPT || t->reading || t->searches > 0 || !gn_list_is_empty(&t->watchers))
            continue;
        free_transfer(t);
        n--;
    }
}

static const char *explain_refusal(enum gn_err err)
{
    if (err == GN_E_INVALID)
        return "this is no link: a link is ghost: and 52 characters, then ?name=... (or the path is not absolute)";
    return err == GN_E_LIMIT ? "the link is too long" : NULL;
}

static void take_fetch(struct gn_files_download *d, struct gn_api_call *call, const struct gn_api_fetch *req, bool mend)
{
    struct transfer *t = NULL;
    struct gn_api_transfer out;
    if (d->closing || gn_files_download_running(d) >= TRANSFERS_MAX) {
        gn_api_fail(call, d->closing ? GN_E_CLOSED : GN_E_FULL, d->closing ? NULL : "too many transfers at once");
        return;
    }
    if (req->path && (req->path[0] != '/' || strlen(req->path) > GN_BLOB_PATH_MAX)) {
        gn_api_fail(call, GN_E_INVALID, "the path must be absolute and at most 4095 bytes");
        return;
    }
    enum gn_err err = new_transfer(&t, d, req->link, req->path, req->overwrite || mend);
    if (err) {
        gn_api_fail(call, err, explain_refusal(err));
        return;
    }
    struct transfer *twin = find_twin(t);
    if (twin) { /* this link may name a peer that has it */
        twin->link.is_public = twin->link.is_public || t->link.is_public;
        add_link_providers(twin, &t->link);
        pump_transfer(twin);
        free_transfer(t);
        t = twin;
    } else {
        t->id = d->next_transfer++;
        t->mend = mend;
        forget_ended_transfers(d);
        save_transfers(d);
        begin_transfer(t);
    }
    describe_transfer(t, &out);
    gn_api_done(call, &out);
}

void gn_files_download_fetch(struct gn_files_download *d, struct gn_api_call *call, const struct gn_api_fetch *req)
{
    take_fetch(d, call, req, false);
}

void gn_files_download_repair(struct gn_files_download *d, struct gn_api_call *call, const struct gn_api_fetch *req)
{
    take_fetch(d, call, req, true);
}

void gn_files_download_list(struct gn_files_download *d, struct gn_api_call *call)
{
    struct gn_api_transfers out = {0};
    size_t n = 0;
    GN_LIST_FOR (at, &d->transfers)
        n++;
    struct gn_api_transfer *items = gn_alloc_zeroed(d->env->alloc, n + 1U, sizeof *items);
    if (!items) {
        gn_api_fail(call, GN_E_NO_MEMORY, NULL);
        return;
    }
    GN_LIST_FOR (at, &d->transfers)
        describe_transfer(GN_CONTAINER_OF(at, struct transfer, node), &items[out.len++]);
    out.items = items;
    gn_api_done(call, &out);
    gn_alloc_free(d->env->alloc, items);
}

static void free_watcher(struct watcher *w)
{
    gn_list_remove(&w->node);
    w->call->work = NULL;
    w->call->cancel = NULL;
    gn_alloc_free(w->download->env->alloc, w);
}

static void on_watcher_cancel(struct gn_api_call *call)
{
    free_watcher(call->work);
    gn_api_fail(call, GN_E_CANCELLED, NULL);
}

void gn_files_download_watch(struct gn_files_download *d, struct gn_api_call *call, uint64_t id)
{
    struct transfer *t = find_transfer(d, id);
    struct gn_api_transfer now;
    if (!t) {
        gn_api_fail(call, GN_E_NOT_FOUND, "no such transfer");
        return;
    }
    describe_transfer(t, &now);
    if (!t->fetch) {
        gn_api_done(call, &now);
        return;
    }
    struct watcher *w = gn_alloc_zeroed(d->env->alloc, 1, sizeof *w);
    if (!w) {
        gn_api_fail(call, GN_E_NO_MEMORY, NULL);
        return;
    }
    w->download = d;
    w->call = call;
    call->work = w;
    call->cancel = on_watcher_cancel;
    gn_list_push_back(&t->watchers, &w->node);
    gn_api_part(call, &now);
}

/* transfer_api.c */
static void notify_watchers(struct transfer *t, bool ended)
{
    struct gn_api_transfer out;
    if (gn_list_is_empty(&t->watchers))
        return;

    describe_transfer(t, &out);
    if (ended) {
        for (struct gn_list_node *n; (n = gn_list_first(&t->watchers));) {
            struct watcher *w = GN_CONTAINER_OF(n, struct watcher, node);
            struct gn_api_call *call = w->call;
            free_watcher(w);
            gn_api_done(call, &out);
        }
        return;
    }
    GN_LIST_FOR_SAFE (n, after, &t->watchers)
        gn_api_part(GN_CONTAINER_OF(n, struct watcher, node)->call, &out);
}

void gn_files_download_cancel(struct gn_files_download *d, struct gn_api_call *call, uint64_t id)
{
    struct transfer *t = find_transfer(d, id);
    struct gn_api_transfer out;
    if (!t) {
        gn_api_fail(call, GN_E_NOT_FOUND, "no such transfer");
        return;
    }
    end_transfer(t, TRANSFER_CANCELLED, GN_E_CANCELLED, "cancelled");
    describe_transfer(t, &out);
    gn_api_done(call, &out);
}

/* ---- life ---- */

static char *read_saved_text(struct gn_files_download *d, struct gn_reader *r)
{
    struct gn_slice s = gn_reader_take(r, gn_reader_u16(r));
    char *text = r->failed ? NULL : gn_alloc_zeroed(d->env->alloc, 1, s.len + 1U);
    if (text && s.len > 0)
        memcpy(text, s.data, s.len);
    return text;
}

static void load_transfer(struct gn_files_download *d, struct gn_reader *r, uint8_t version)
{
    struct transfer *t = NULL;
    uint64_t id = gn_reader_u64(r);
    bool overwrite = gn_reader_u8(r) != 0;
    uint64_t folder_ino = version >= 2U ? gn_reader_u64(r) : 0;
    char *link = read_saved_text(d, r);
    char *path = read_saved_text(d, r);
    enum gn_err err = link && path ? GN_OK : GN_E_CORRUPT;
    if (!err)
        err = new_transfer(&t, d, link, path[0] ? path : NULL, overwrite);
    gn_alloc_free(d->env->alloc, link);
    gn_alloc_free(d->env->alloc, path);
    if (err) {
        GN_LOG(d->env->log, GN_LOG_WARN, "files.transfer.lost", GN_F_U64("transfer", id), GN_F_ERR("err", err));
        return;
    }
    t->id = id;
    t->resumed = t->announced = true;
    gn_files_provide_restore(d->catalog, &t->link.root);
    t->folder_ino = folder_ino;
    if (id >= d->next_transfer)
        d->next_transfer = id + 1U;
}

void gn_files_download_load(struct gn_files_download *d)
{
    struct gn_slice stored;
    struct gn_reader r;
    if (gn_store_meta_get(d->env->store, &stored, SAVED_NAME))
        return;                                                         /* a first start */
    uint8_t *copy = gn_alloc_zeroed(d->env->alloc, 1, stored.len + 1U); /* the store is used while it is read */
    if (!copy)
        return;
    if (stored.len > 0)
        memcpy(copy, stored.data, stored.len);
    gn_reader_init(&r, gn_slice_of(copy, stored.len));
    uint8_t version = gn_reader_u8(&r);
    uint16_t n = gn_reader_u16(&r);
    for (uint16_t i = 0; version >= 1U && version <= SAVED_VERSION && i < n && !r.failed; i++)
        load_transfer(d, &r, version);
    gn_alloc_free(d->env->alloc, copy);
    GN_LIST_FOR_SAFE (at, after, &d->transfers)
        begin_transfer(GN_CONTAINER_OF(at, struct transfer, node));
}

enum gn_err gn_files_download_new(struct gn_files_download **out, const struct gn_files_download_config *config)
{
    static const uint8_t no_seed[32];
    const struct gn_files_env *env = config->env;
    struct gn_files_download *d = gn_alloc_zeroed(env->alloc, 1, sizeof *d);
    *out = NULL;
    if (!d)
        return GN_E_NO_MEMORY;
    d->env = env;
    d->pool = config->pool;
    d->catalog = config->catalog;
    d->gets = config->gets;
    d->stuck_after = config->stuck_after;
    d->next_transfer = 1;
    gn_list_init(&d->transfers);
    gn_sodium_crypto_identity(&d->nobody, no_seed);
    gn_sodium_crypto_init(&d->crypto, &d->nobody);
    enum gn_err err = gn_os_random_seed(&d->rng);
    if (!err)
        err = gn_files_channels_new(&d->channels, env, d->pool, d->gets);
    if (err)
        gn_files_download_free(d);
    else
        *out = d;
    return err;
}

void gn_files_download_close(struct gn_files_download *d)
{
    d->closing = true;
    GN_LIST_FOR_SAFE (n, after, &d->transfers)
        end_transfer(GN_CONTAINER_OF(n, struct transfer, node), TRANSFER_FAILED, GN_E_CLOSED, NULL);
}

void gn_files_download_free(struct gn_files_download *d)
{
    if (!d)
        return;
    for (struct gn_list_node *n; (n = gn_list_first(&d->transfers));)
        free_transfer(GN_CONTAINER_OF(n, struct transfer, node));
    gn_files_channels_free(d->channels);
    gn_sodium_crypto_wipe(&d->nobody);
    gn_rng_wipe(&d->rng);
    gn_alloc_free(d->env->alloc, d);
}
