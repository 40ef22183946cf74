/* node/folders/folders.c - the list of a node's synced folders, and the API operations on them. */
#include "node/folders/folders.h"

#include <sodium.h>
#include <stdio.h>

#include "base/check.h"
#include "base/os_clock.h"
#include "base/os_file.h"
#include "node/folders/folder.h"
#include "node/folders/group_cache.h"
#include "node/folders/lineage.h"
#include "node/folders/place.h"
#include "node/loop/loop.h"
#include "node/spaces/replica/store.h"
#include "overlay/folder/path.h"

#define SPACE_TICKET_PREFIX "ghostspace:"
#define TRASH_AGE_MIN_S 3600U
#define TRASH_AGE_MAX_S (UINT64_C(3650) * 86400U)
#define TRASH_SIZE_MAX (UINT64_C(1) << 50U)
#define LAST_SURVEY_WAIT GN_MS(400) /* The time for naming the unsent files when a delivery has run out of time. */

/* A folder that starts as soon as the previous folder in its directory has closed. */
struct successor {
    struct gn_id id;
    struct gn_folders_settings settings;
    enum gn_folders_start start;
    struct gn_api_call *call;
    struct gn_api_call leave; /* Leaves the previous folder, and then frees this struct. */
    const struct gn_alloc *alloc;
};

struct slot {
    struct gn_list_node node;
    struct gn_folders *all;
    struct gn_id id;
    struct gn_synced_folder *folder;
    bool closing;
    struct gn_api_call *leave;   /* The call of a pending `leave`, or NULL. */
    struct successor *successor; /* The folder that replaces this closing folder, or NULL. */
    struct gn_api_call delivery;
};

struct gn_folders {
    struct gn_folders_env env;
    struct gn_workers *workers;
    struct gn_budget *budget;
    bool no_compression;
    struct gn_list slots;
    struct gn_group group; /* Each folder holds the group, and so do the server and the puller while they close. */
    struct gn_alarm delivered;
    size_t deliveries; /* The folders for which gn_folders_deliver is waiting. */
};

/* ---- The list ---- */

static struct slot *find_slot(const struct gn_folders *all, const struct gn_id *id)
{
    GN_LIST_FOR (n, &all->slots)
        if (gn_id_eq(&GN_CONTAINER_OF(n, struct slot, node)->id, id))
            return GN_CONTAINER_OF(n, struct slot, node);
    return NULL;
}

/* Returns the folder with this id. If there is none, fails the call and returns NULL. */
static struct gn_synced_folder *need_folder(const struct gn_folders *all, struct gn_api_call *call,
                                            const struct gn_id *id)
{
    const struct slot *slot = find_slot(all, id);
    if (slot && !slot->closing)
        return slot->folder;
    gn_api_fail(call, GN_E_NOT_FOUND, "this node has no synced folder with that id. See 'ghostnet folder list'");
    return NULL;
}

/* Starts the services that all folders share, unless they are running. */
static enum gn_err start_services(struct gn_folders *all)
{
    struct gn_folders_env *env = &all->env;
    if (!env->group_cache && !(env->group_cache = gn_group_cache_new(env->alloc)))
        return GN_E_NO_MEMORY;
    const struct gn_folder_transfer_env transfer = {.loop = env->loop,
                                                    .workers = all->workers,
                                                    .links = gn_host_links(env->host),
                                                    .budget = all->budget,
                                                    .no_compression = all->no_compression,
                                                    .group_cache = env->group_cache,
                                                    .self = *gn_host_id(env->host),
                                                    .alloc = env->alloc,
                                                    .log = env->log};
    enum gn_err err = env->server ? GN_OK : gn_folder_server_new(&env->server, &transfer);
    if (!err && !env->puller)
        err = gn_folder_puller_new(&env->puller, &transfer);
    if (!err && !env->probes)
        env->probes = gn_probe_server_new(env->host, env->alloc);
    return err || env->probes ? err : GN_E_NO_MEMORY;
}

/* Returns NULL if there is no memory. */
static struct gn_synced_folder *open_folder(struct gn_folders *all, const struct gn_id *id,
                                            const struct gn_folders_settings *settings, enum gn_folders_start start)
{
    struct slot *slot = start_services(all) ? NULL : gn_alloc_zeroed(all->env.alloc, 1, sizeof *slot);
    struct gn_synced_folder *folder = slot ? gn_synced_folder_new(&all->env, id, settings, start) : NULL;
    if (!folder) {
        gn_alloc_free(all->env.alloc, slot);
        return NULL;
    }
    *slot = (struct slot){.all = all, .id = *id, .folder = folder};
    gn_list_push_back(&all->slots, &slot->node);
    gn_group_hold(&all->group);
    return folder;
}

/* Starts a folder whose space was just entered, and finishes `call`. */
static void start_folder(struct gn_folders *all, struct gn_api_call *call, const struct gn_id *id,
                         const struct gn_folders_settings *settings, enum gn_folders_start start)
{
    const struct slot *slot = find_slot(all, id);
    if (gn_group_is_closing(&all->group) || (slot && slot->closing)) {
        gn_api_fail(call, GN_E_CLOSED, "the folder was stopped before it could start. See 'ghostnet folder list'");
        return;
    }
    struct gn_synced_folder *folder = slot ? slot->folder : open_folder(all, id, settings, start);
    if (folder)
        gn_synced_folder_join(folder, call, settings);
    else
        gn_api_fail(call, GN_E_NO_MEMORY, "the folder was added, but there is no memory to start it. Restart the node");
}

/* The database is deleted before the space. After a crash between the two, the folder is listed as paused. */
static void on_folder_closed(void *data)
{
    struct slot *slot = data;
    struct gn_folders *all = slot->all;
    GN_CHECK(slot->closing);
    gn_list_remove(&slot->node);
    if (slot->successor)
        start_folder(all, slot->successor->call, &slot->successor->id, &slot->successor->settings,
                     slot->successor->start);
    struct gn_api_call *proxy = slot->leave ? gn_attachment_proxy(all->env.spaces, all->env.alloc, slot->leave) : NULL;
    if (proxy)
        gn_spaces_leave(all->env.spaces, proxy, &(struct gn_api_space_leave){.space = slot->id});
    gn_alloc_free(all->env.alloc, slot);
    gn_group_release(&all->group);
}

static void leave_folder(struct slot *slot, struct gn_api_call *call)
{
    GN_CHECK(slot && !slot->closing);
    slot->closing = true;
    slot->leave = call;
    gn_synced_folder_close(slot->folder, true, on_folder_closed, slot);
}

void gn_folders_visit(struct gn_folders *all,
                      void (*visit)(void *data, const struct gn_api_folder *folder, enum gn_folders_state state),
                      void *data)
{
    struct gn_synced_folder_texts texts;
    struct gn_api_folder folder;
    if (!all)
        return;
    GN_LIST_FOR (n, &all->slots) {
        const struct slot *slot = GN_CONTAINER_OF(n, struct slot, node);
        if (!slot->closing)
            visit(data, &folder, gn_synced_folder_describe(slot->folder, &folder, &texts));
    }
}

bool gn_folders_has(const struct gn_folders *all, const struct gn_id *id)
{
    const struct slot *slot = find_slot(all, id);
    return slot && !slot->closing;
}

bool gn_folders_is_behind(struct gn_folders *all, const struct gn_id *id)
{
    const struct slot *slot = all ? find_slot(all, id) : NULL;
    return slot && !slot->closing && gn_synced_folder_is_behind(slot->folder);
}

void gn_folders_list(void *service, struct gn_api_call *call)
{
    struct gn_folders *all = service;
    struct gn_api_folder items[GN_REPLICAS_MAX];
    size_t len = 0, cap = 0;
    GN_LIST_FOR (n, &all->slots)
        cap++;
    struct gn_synced_folder_texts *texts = gn_alloc_zeroed(all->env.alloc, cap + 1U, sizeof *texts);
    if (!texts) {
        gn_api_fail(call, GN_E_NO_MEMORY, NULL);
        return;
    }
    GN_LIST_FOR (n, &all->slots) {
        const struct slot *slot = GN_CONTAINER_OF(n, struct slot, node);
        if (slot->closing)
            continue;
        (void)gn_synced_folder_describe(slot->folder, &items[len], &texts[len]);
        len++;
    }
    const struct gn_alloc *alloc = all->env.alloc;
    gn_api_done(call, &(struct gn_api_folders){.items = items, .len = len});
    gn_alloc_free(alloc, texts);
}

/* ---- Paths from the user ---- */

/* Copies a relative path without empty and "." components. Returns false if the path leaves the root or is too long. */
static bool normalize_path(char out[GN_FOLDER_PATH_MAX + 1U], const char *path)
{
    size_t len = 0;
    if (*path == '/' || strlen(path) > GN_FOLDER_PATH_MAX)
        return false;
    for (size_t name_len; *path; path += name_len + (path[name_len] == '/')) {
        name_len = strcspn(path, "/");
        if (name_len == 2 && strncmp(path, "..", 2) == 0)
            return false;
        if (name_len == 0 || (name_len == 1 && *path == '.'))
            continue;
        if (len > 0)
            out[len++] = '/';
        memcpy(out + len, path, name_len);
        len += name_len;
    }
    out[len] = '\0';
    return true;
}

#define ONLY_REFUSAL \
    "invalid selection: expected up to 64 paths inside the folder, relative to its root, with 4000 bytes in total"

/* Replaces the selection, unless `len` is 0. The root selects everything. Returns false if a path is invalid. */
static bool select_paths(struct gn_folders_settings *settings, const char *const *paths, size_t len)
{
    char path[GN_FOLDER_PATH_MAX + 1U];
    bool has_root = false;
    settings->only_len = len > 0 ? 0 : settings->only_len;
    for (size_t i = 0; i < len; i++) {
        if (!normalize_path(path, paths[i]) || (*path && !gn_folder_path_ok(gn_slice_str(path))) ||
            !gn_folders_settings_select(settings, path))
            return false;
        has_root |= !*path;
    }
    settings->only_len = has_root ? 0 : settings->only_len;
    return true;
}

/* ---- Adding and joining ---- */

struct adding {
    struct gn_folders_settings settings;
    struct gn_id id;                                            /* The folder to join, or zero for a new folder. */
    char ticket[GN_KV_TICKET_MAX + sizeof SPACE_TICKET_PREFIX]; /* The ticket of the folder's space, or "". */
    char why[GN_API_DETAIL_MAX];
    struct slot *replaced; /* The folder that has the root now and will be left, or NULL. */
};

/* A folder ticket is a space ticket with another prefix, so that the kv commands do not accept it by mistake. */
static enum gn_err read_ticket(struct adding *a, const char *text)
{
    struct gn_kv_ticket ticket = {0};
    const size_t prefix_len = strlen(GN_API_FOLDER_TICKET_PREFIX);
    const bool is_valid =
        strncmp(text, GN_API_FOLDER_TICKET_PREFIX, prefix_len) == 0 &&
        (size_t)snprintf(a->ticket, sizeof a->ticket, SPACE_TICKET_PREFIX "%s", text + prefix_len) < sizeof a->ticket &&
        gn_kv_ticket_parse(&ticket, a->ticket, strlen(a->ticket)) == GN_OK && ticket.seal == GN_KV_SEAL_OPEN;
    a->id = ticket.space;
    gn_kv_ticket_wipe(&ticket);
    return is_valid ? GN_OK : GN_E_INVALID;
}

/* Checks that the root does not overlap another folder. A folder may get a new root only while it is not syncing. */
static enum gn_err check_overlap(const struct gn_folders *all, struct adding *a, const struct gn_api_folder_add *req)
{
    struct gn_synced_folder_texts texts;
    struct gn_api_folder other;
    const char *root = a->settings.root;
    GN_LIST_FOR (n, &all->slots) {
        struct slot *slot = GN_CONTAINER_OF(n, struct slot, node);
        const enum gn_folders_state state = gn_synced_folder_describe(slot->folder, &other, &texts);
        const bool is_inside = gn_folders_place_contains(other.path, root);
        const bool contains = gn_folders_place_contains(root, other.path);
        const bool is_same = gn_id_eq(&slot->id, &a->id);
        const bool may_move = state == GN_FOLDERS_MISSING || state == GN_FOLDERS_PAUSED;
        if (is_same ? !slot->closing && (may_move || (is_inside && contains)) : !is_inside && !contains)
            continue;
        if (req->replace && is_inside && contains && !slot->closing) {
            a->replaced = slot;
            continue;
        }
        if (is_same)
            (void)snprintf(a->why, sizeof a->why,
                           "this node already syncs the folder at %.120s. To move the folder, pause it first",
                           other.path);
        else if (is_inside && contains)
            (void)snprintf(a->why, sizeof a->why, "%.150s is already a synced folder%s", root,
                           req->is_offer ? ". If the offered folder takes its place, accept it with --replace" : "");
        else
            (void)snprintf(a->why, sizeof a->why,
                           "cannot sync %.80s: it %s the synced folder %.80s. Folders cannot nest", root,
                           contains ? "contains" : "is inside", other.path);
        return GN_E_EXISTS;
    }
    return GN_OK;
}

/* Fills a->settings from the request, and checks the root. */
static enum gn_err prepare_settings(struct gn_folders *all, struct adding *a, const struct gn_api_folder_add *req,
                                    bool joins)
{
    const struct slot *known = joins ? find_slot(all, &a->id) : NULL;
    if (known) { /* Joining again keeps the settings. */
        a->settings = *gn_synced_folder_settings(known->folder);
        a->settings.paused = false;
    }
    if (!select_paths(&a->settings, req->only, req->only_len)) {
        (void)snprintf(a->why, sizeof a->why, ONLY_REFUSAL);
        return GN_E_INVALID;
    }
    enum gn_err err = gn_folders_place_resolve(a->settings.root, a->why, req->path, joins);
    if (!err)
        err = gn_folders_place_check(a->why, a->settings.root, all->env.data_dir);
    if (!err)
        err = check_overlap(all, a, req);
    if (a->replaced) {
        a->settings = *gn_synced_folder_settings(a->replaced->folder);
        a->settings.paused = false;
    }
    return err;
}

enum gn_err gn_folders_check_join(struct gn_folders *all, char why[GN_API_DETAIL_MAX], const struct gn_id *id,
                                  const struct gn_api_folder_add *req)
{
    struct adding a = {.id = *id};
    const enum gn_err err = prepare_settings(all, &a, req, true);
    memcpy(why, a.why, sizeof a.why);
    return err;
}

static enum gn_err enter_folder(struct gn_folders *all, struct adding *a, const struct gn_api_folder_add *req)
{
    uint8_t bytes[GN_FOLDERS_SETTINGS_MAX];
    if (req->ticket && read_ticket(a, req->ticket))
        return GN_E_MALFORMED;
    enum gn_err err = prepare_settings(all, a, req, req->ticket != NULL);
    if (err)
        return err;
    err = gn_os_file_mkdirs(a->settings.root, 0700);
    if (err) {
        (void)snprintf(a->why, sizeof a->why, "cannot create %.150s: %s", a->settings.root, gn_err_text(err));
        return err;
    }
    err = gn_attachment_enter(all->env.spaces, &a->id, a->why, req->ticket ? a->ticket : NULL,
                              gn_folders_settings_encode(bytes, &a->settings));
    if (!err && !gn_id_is_zero(&req->lineage.previous)) /* After a failure, later offers lead to ordinary joins. */
        (void)!gn_folders_lineage_save(all->env.spaces, &a->id, &req->lineage);
    return err == GN_E_INVALID ? GN_E_MALFORMED : err;
}

/* If the space could not be deleted, the previous folder is listed as paused after the next start. */
static void free_successor(struct gn_api_call *leave, enum gn_err err, const char *detail, const void *result)
{
    struct successor *s = GN_CONTAINER_OF(leave, struct successor, leave);
    (void)err;
    (void)detail;
    (void)result;
    gn_alloc_free(s->alloc, s);
}

/* The new space exists already, so a failed join never costs the previous folder. */
static void replace_folder(struct gn_folders *all, struct gn_api_call *call, const struct adding *a,
                           const struct gn_api_folder_lineage *lineage)
{
    struct successor *s = gn_alloc_zeroed(all->env.alloc, 1, sizeof *s);
    if (!s) {
        gn_api_fail(call, GN_E_NO_MEMORY, NULL);
        return;
    }
    *s = (struct successor){
        .id = a->id, .settings = a->settings, .call = call, .leave.finish = free_successor, .alloc = all->env.alloc};
    /* An unrelated folder must not learn the history. */
    const bool continues = !gn_id_is_zero(&lineage->first) && !find_slot(all, &a->id) &&
                           gn_folders_lineage_replaces(all->env.spaces, lineage, &a->replaced->id);
    if (continues)
        gn_synced_folder_hand_over(a->replaced->folder, &a->id);
    s->start = continues ? GN_FOLDERS_START_SUCCESSOR : GN_FOLDERS_START_NEW;
    a->replaced->successor = s;
    leave_folder(a->replaced, &s->leave);
}

void gn_folders_add(void *service, struct gn_api_call *call, const struct gn_api_folder_add *req)
{
    struct adding a = {0};
    const enum gn_err err = enter_folder(service, &a, req);
    sodium_memzero(a.ticket, sizeof a.ticket);
    if (err == GN_E_MALFORMED) {
        gn_api_fail(call, GN_E_INVALID,
                    req->ticket && strlen(req->ticket) > GN_KV_TICKET_MAX
                        ? GN_KV_TICKET_TOO_LONG
                        : "invalid or incomplete ticket: expected the full output of 'folder invite'");
        return;
    }
    if (err)
        gn_api_fail(call, err, a.why);
    else if (a.replaced)
        replace_folder(service, call, &a, &req->lineage);
    else
        start_folder(service, call, &a.id, &a.settings, GN_FOLDERS_START_NEW);
}

void gn_folders_take_over(struct gn_folders *all, struct gn_api_call *call, const struct gn_api_folder_takeover *req)
{
    char why[GN_API_DETAIL_MAX];
    struct gn_synced_folder *folder = need_folder(all, call, &req->folder);
    if (!folder)
        return;
    const char *reason = req->force ? NULL : gn_synced_folder_why_incomplete(folder);
    if (gn_attachment_ticket(gn_synced_folder_space(folder))->is_owner) {
        gn_api_fail(call, GN_E_EXISTS,
                    "this device already owns the folder. To add a device, run 'ghostnet folder offer'");
    } else if (reason) {
        (void)snprintf(
            why, sizeof why,
            "this device may lack files, because %s. Use a device that has a complete copy, or force the takeover",
            reason);
        gn_api_fail(call, GN_E_REFUSED, why);
    } else {
        struct gn_api_folder_add add = {
            .path = gn_synced_folder_settings(folder)->root, .replace = true, .lineage.previous = req->folder};
        add.lineage.first = gn_folders_lineage_first(all->env.spaces, &req->folder);
        gn_folders_add(all, call, &add);
    }
}

/* ---- Operations on one folder ---- */

void gn_folders_status(void *service, struct gn_api_call *call, const struct gn_id *id)
{
    struct gn_synced_folder *folder = need_folder(service, call, id);
    if (folder)
        gn_synced_folder_status(folder, call, false);
}

void gn_folders_control(void *service, struct gn_api_call *call, const struct gn_api_folder_control *req)
{
    struct gn_synced_folder *folder = need_folder(service, call, &req->folder);
    if (!folder)
        return;
    if (req->action == GN_API_FOLDER_FIND_UNSENT) {
        gn_synced_folder_find_unsent(folder, call);
        return;
    }
    if (req->action == GN_API_FOLDER_SCAN) {
        gn_synced_folder_status(folder, call, true);
        return;
    }
    if (req->action == GN_API_FOLDER_CONFIRM || req->action == GN_API_FOLDER_CHECK) {
        gn_synced_folder_command(folder, call, "",
                                 (struct gn_folders_command){.type = req->action == GN_API_FOLDER_CHECK
                                                                         ? GN_FOLDERS_VERIFY
                                                                         : GN_FOLDERS_CONFIRM});
        return;
    }
    struct gn_folders_settings settings = *gn_synced_folder_settings(folder);
    settings.paused = req->action == GN_API_FOLDER_PAUSE;
    gn_synced_folder_save(folder, call, &settings, false);
}

/* Runs a command whose `path` comes from the user, and may be NULL. */
static void run_on_path(struct gn_synced_folder *folder, struct gn_api_call *call, const char *path,
                        struct gn_folders_command command)
{
    char normal[GN_FOLDER_PATH_MAX + 1U] = "";
    if (folder && path && !normalize_path(normal, path))
        gn_api_fail(call, GN_E_INVALID, "invalid path: expected a path inside the folder, relative to its root");
    else if (folder)
        gn_synced_folder_command(folder, call, normal, command);
}

void gn_folders_restore(void *service, struct gn_api_call *call, const struct gn_api_folder_restore *req)
{
    const enum gn_folders_message_type type = req->at != GN_API_FOLDER_NO_TIME ? GN_FOLDERS_REWIND
                                              : req->path                      ? GN_FOLDERS_RESTORE
                                                                               : GN_FOLDERS_UNDELETE;
    if ((req->dry_run || req->force) && type != GN_FOLDERS_REWIND)
        gn_api_fail(call, GN_E_INVALID, "the fields \"dry_run\" and \"force\" require the field \"at\"");
    else if (req->version && type != GN_FOLDERS_RESTORE)
        gn_api_fail(call, GN_E_INVALID, "a version requires the path of a file, and cannot be combined with a time");
    else
        run_on_path(need_folder(service, call, &req->folder), call, req->path,
                    (struct gn_folders_command){.type = type,
                                                .number = type == GN_FOLDERS_REWIND ? req->at : req->version,
                                                .dry_run = req->dry_run,
                                                .force = req->force});
}

void gn_folders_revert(void *service, struct gn_api_call *call, const struct gn_api_folder_restore *req)
{
    run_on_path(need_folder(service, call, &req->folder), call, req->path,
                (struct gn_folders_command){.type = GN_FOLDERS_REVERT});
}

static void run_on_filter(struct gn_folders *all, struct gn_api_call *call, enum gn_folders_message_type type,
                          const struct gn_api_folder_filter *req)
{
    char path[GN_FOLDER_PATH_MAX + 1U];
    (void)snprintf(path, sizeof path, "%.*s", (int)req->path.len, req->path.len ? (const char *)req->path.data : "");
    if (strlen(path) == req->path.len)
        run_on_path(need_folder(all, call, &req->folder), call, path,
                    (struct gn_folders_command){.type = type, .number = req->older_than_s});
    else
        gn_api_fail(call, GN_E_INVALID, "invalid path: expected at most 4000 bytes without a NUL");
}

void gn_folders_trash(void *service, struct gn_api_call *call, const struct gn_api_folder_filter *req)
{
    run_on_filter(service, call, GN_FOLDERS_TRASH, req);
}

void gn_folders_empty_trash(void *service, struct gn_api_call *call, const struct gn_api_folder_filter *req)
{
    run_on_filter(service, call, GN_FOLDERS_EMPTY, req);
}

void gn_folders_conflicts(void *service, struct gn_api_call *call, const struct gn_id *id)
{
    run_on_path(need_folder(service, call, id), call, NULL, (struct gn_folders_command){.type = GN_FOLDERS_CONFLICTS});
}

void gn_folders_compare(void *service, struct gn_api_call *call, const struct gn_api_folder_filter *req)
{
    run_on_filter(service, call, GN_FOLDERS_COMPARE, req);
}

void gn_folders_resolve(void *service, struct gn_api_call *call, const struct gn_api_folder_resolve *req)
{
    run_on_path(
        need_folder(service, call, &req->folder), call, req->path,
        (struct gn_folders_command){.type = GN_FOLDERS_RESOLVE, .number = req->keep == GN_API_FOLDER_KEEP_COPY});
}

void gn_folders_set(void *service, struct gn_api_call *call, const struct gn_api_folder_set *req)
{
    struct gn_synced_folder *folder = need_folder(service, call, &req->folder);
    if (!folder)
        return;
    struct gn_folders_settings settings = *gn_synced_folder_settings(folder);
    if (req->trash_age_s != GN_API_FOLDER_UNCHANGED)
        settings.trash_age_s = req->trash_age_s;
    if (req->trash_size != GN_API_FOLDER_UNCHANGED)
        settings.trash_size = req->trash_size;
    if (settings.trash_age_s != 0 && (settings.trash_age_s < TRASH_AGE_MIN_S || settings.trash_age_s > TRASH_AGE_MAX_S))
        gn_api_fail(call, GN_E_INVALID, "invalid age of the trash: expected 1 hour to 3650 days");
    else if (!select_paths(&settings, req->only, req->only_len))
        gn_api_fail(call, GN_E_INVALID, ONLY_REFUSAL);
    else if (settings.trash_size > TRASH_SIZE_MAX)
        gn_api_fail(call, GN_E_INVALID, "invalid size of the trash: expected at most 1024 TiB");
    else
        gn_synced_folder_save(folder, call, &settings, req->force);
}

/* ---- Members ---- */

bool gn_folders_is_writer(const struct gn_folders *all, const struct gn_id *id, const struct gn_id *member)
{
    const struct slot *slot = find_slot(all, id);
    return slot && !slot->closing && gn_attachment_is_writer(gn_synced_folder_space(slot->folder), member);
}

bool gn_folders_revokes(const struct gn_folders *all, const struct gn_api_folder_revoke *req,
                        const struct gn_id *member)
{
    const struct slot *slot = find_slot(all, &req->folder);
    const struct gn_attachment *space = slot ? gn_synced_folder_space(slot->folder) : NULL;
    char text[GN_ID_TEXT_LEN + 1];
    struct gn_id revoked, used;
    const bool exists = space && gn_attachment_find_writer(space, &revoked, req->writer) == GN_OK;
    if (!exists || !member)
        return exists;
    gn_id_print(text, member);
    return gn_attachment_find_writer(space, &used, gn_slice_str(text)) == GN_OK && gn_id_eq(&revoked, &used);
}

struct gn_id gn_folders_find_replaced(const struct gn_folders *all, const struct gn_id *offered,
                                      const struct gn_api_folder_lineage *lineage, const struct gn_id *sender)
{
    GN_LIST_FOR (n, &all->slots) {
        const struct slot *slot = GN_CONTAINER_OF(n, struct slot, node);
        struct gn_attachment *space = gn_synced_folder_space(slot->folder);
        const struct gn_member *m = gn_members_record(gn_attachment_members(space), sender);
        if (m && !m->candidate && !gn_attachment_refuses(space, sender) && !find_slot(all, offered) &&
            gn_folders_lineage_replaces(all->env.spaces, lineage, &slot->id))
            return slot->id;
    }
    return (struct gn_id){{0}};
}

static void on_ticket_exported(struct gn_api_call *inner, enum gn_err err, const char *detail, const void *result)
{
    const struct gn_api_ticket *ticket = result;
    char text[GN_KV_TICKET_MAX + sizeof GN_API_FOLDER_TICKET_PREFIX];
    if (err) {
        gn_api_fail(inner->asker, err, err == GN_E_REFUSED ? GN_FOLDERS_NOT_OWNER : detail);
        return;
    }
    (void)snprintf(text, sizeof text, GN_API_FOLDER_TICKET_PREFIX "%s", ticket->text + strlen(SPACE_TICKET_PREFIX));
    gn_api_done(inner->asker, &(struct gn_api_ticket){.text = text, .writer = ticket->writer});
    sodium_memzero(text, sizeof text);
}

void gn_folders_invite(void *service, struct gn_api_call *call, const struct gn_api_folder_invite *req)
{
    struct gn_folders *all = service;
    const struct gn_api_space_export_request export = {.space = req->folder,
                                                       .right = req->owner   ? GN_API_SPACE_OWN
                                                                : req->write ? GN_API_SPACE_WRITE
                                                                             : GN_API_SPACE_READ,
                                                       .name = req->name};
    struct gn_api_call inner = {.finish = on_ticket_exported, .asker = call};
    if (!need_folder(all, call, &req->folder))
        return;
    struct gn_api_call *proxy = gn_attachment_proxy(all->env.spaces, all->env.alloc, &inner);
    if (proxy) /* The call is finished before the function returns, so `inner` can be on the stack. */
        gn_spaces_export_ticket(all->env.spaces, proxy, &export);
}

void gn_folders_writers(void *service, struct gn_api_call *call, const struct gn_id *id)
{
    struct gn_folders *all = service;
    struct gn_api_call *proxy =
        need_folder(all, call, id) ? gn_attachment_proxy(all->env.spaces, all->env.alloc, call) : NULL;
    if (proxy)
        gn_spaces_writers(all->env.spaces, proxy, id);
}

void gn_folders_revoke(void *service, struct gn_api_call *call, const struct gn_api_folder_revoke *req)
{
    struct gn_folders *all = service;
    struct gn_api_space_revoke_request revocation = {.space = req->folder, .force = req->force};
    struct gn_synced_folder *folder = need_folder(all, call, &req->folder);
    if (!folder)
        return;
    const struct gn_attachment *space = gn_synced_folder_space(folder);
    const enum gn_err err = gn_attachment_ticket(space)->is_owner
                                ? gn_attachment_find_writer(space, &revocation.writer, req->writer)
                                : GN_E_REFUSED;
    if (err) {
        gn_api_fail(call, err,
                    err == GN_E_REFUSED   ? "only the folder's owner can revoke writers"
                    : err == GN_E_INVALID ? "several writers have this name. Use an id from 'folder members'"
                                          : "the folder has no writer with this id or name. See 'folder members'. "
                                            "Read access cannot be revoked");
        return;
    }
    struct gn_api_call *proxy = gn_attachment_proxy(all->env.spaces, all->env.alloc, call);
    if (proxy)
        gn_spaces_revoke_writer(all->env.spaces, proxy, &revocation);
}

/* ---- Leaving, startup and shutdown ---- */

static void destroy_folders(void *data)
{
    struct gn_folders *all = data;
    GN_CHECK(gn_list_is_empty(&all->slots));
    gn_group_cache_free(all->env.group_cache);
    gn_probe_server_free(all->env.probes);
    gn_alloc_free(all->env.alloc, all);
}

void gn_folders_leave(void *service, struct gn_api_call *call, const struct gn_id *id)
{
    if (need_folder(service, call, id))
        leave_folder(find_slot(service, id), call);
}

static void on_folder_delivered(struct gn_api_call *call, enum gn_err err, const char *detail, const void *result)
{
    const struct slot *slot = GN_CONTAINER_OF(call, struct slot, delivery);
    const char *warning = err ? gn_err_text(err) : ((const struct gn_api_folder *)result)->warning;
    (void)detail;
    if (warning)
        GN_LOG(slot->all->env.log, GN_LOG_WARN, "folder.unsent", GN_F_ID("folder", &slot->id),
               GN_F_STR("detail", warning));
    slot->all->deliveries--;
    if (slot->all->deliveries == 0)
        gn_alarm_soon(&slot->all->delivered);
}

void gn_folders_deliver(struct gn_folders *all, gn_time_us until, void (*done)(void *data), void *data)
{
    gn_alarm_init(&all->delivered, &all->group, done, data);
    GN_LIST_FOR (n, &all->slots) {
        struct slot *slot = GN_CONTAINER_OF(n, struct slot, node);
        if (slot->closing)
            continue;
        all->deliveries++;
        slot->delivery.finish = on_folder_delivered;
        gn_synced_folder_depart(slot->folder, &slot->delivery, until);
    }
    const gn_time_us now = gn_os_clock_now();
    gn_alarm_at(&all->delivered, all->deliveries > 0 ? gn_time_max(now, until) + LAST_SURVEY_WAIT : now);
}

void gn_folders_close(struct gn_folders *all, void (*closed)(void *data), void *data)
{
    if (!all) {
        closed(data);
        return;
    }
    gn_probe_server_stop(all->env.probes);
    GN_LIST_FOR (n, &all->slots) {
        struct slot *slot = GN_CONTAINER_OF(n, struct slot, node);
        if (!slot->closing)
            gn_synced_folder_close(slot->folder, false, on_folder_closed, slot);
        slot->closing = true;
    }
    if (all->env.puller) {
        gn_group_hold(&all->group);
        gn_folder_puller_close(all->env.puller, gn_group_release, &all->group);
    }
    if (all->env.server) {
        gn_group_hold(&all->group);
        gn_folder_server_close(all->env.server, gn_group_release, &all->group);
    }
    gn_group_close(&all->group, closed, data);
}

enum gn_err gn_folders_new(struct gn_folders **out, const struct gn_folders_config *config)
{
    struct gn_folders_settings settings;
    struct gn_slice bytes;
    struct gn_id id;
    struct gn_folders *all = gn_alloc_zeroed(config->alloc, 1, sizeof *all);
    *out = all;
    if (!all)
        return GN_E_NO_MEMORY;
    all->env = (struct gn_folders_env){.loop = config->loop,
                                       .alloc = config->alloc,
                                       .log = config->log,
                                       .host = config->host,
                                       .spaces = config->spaces,
                                       .names = config->names,
                                       .data_dir = config->data_dir,
                                       .guard = config->guard,
                                       .warn = config->warn,
                                       .owner = config->owner};
    all->workers = config->workers;
    all->budget = config->budget;
    all->no_compression = config->no_compression;
    gn_group_init(&all->group, config->loop, NULL, destroy_folders, all);
    gn_list_init(&all->slots);
    for (size_t i = 0; gn_spaces_reserved_at(config->spaces, &id, &bytes, i); i++) {
        if (!gn_folders_settings_decode(&settings, bytes))
            return GN_E_VERSION;
        if (!open_folder(all, &id, &settings, GN_FOLDERS_START_STORED))
            return GN_E_NO_MEMORY;
    }
    return GN_OK;
}
