/* node/files/share/since.c - runs the steps of os_diff.h as short jobs, so that a cancelled call ends soon. */
#include "node/files/share/since.h"

#include "node/files/share/os_diff.h"
#include "node/files/share/os_walk.h"

#define BATCH_PAIRS 32U
#define BATCH_BYTES (UINT64_C(16) * 1024U * 1024U)
#define WARNING_MAX (GN_WALK_WARNING_MAX + 320U)
#define RENAMED_BYTES ((size_t)256 * 1024U) /* Limits the listed paths, so that a response fits into one line. */
#define NO_PATCH "the link has no patch, because "

struct since {
    const struct gn_files_env *env;
    struct gn_files_catalog *catalog;
    struct gn_api_call *call;
    struct gn_files_claim claim;
    struct gn_id version, older;
    struct gn_files_exclude *exclude;
    struct gn_slice unmatched[GN_FILES_EXCLUDE_PATTERNS];
    size_t unmatched_len;
    uint64_t version_size, manifest_size, changed_size, skipped, unreadable, omitted;
    bool is_folder, is_exposed, has_new_patch;
    char warning[WARNING_MAX];
    struct gn_job work;
    enum gn_err err;
    char older_private_files[GN_PRIVATE_MAX + 1U];
    uint8_t *version_bytes, *older_bytes; /* The manifests, into which the pairs point. */
    struct gn_api_renamed renamed[GN_API_RENAMED_MAX];
    size_t renamed_len, renamed_total;
    struct gn_files_pairs *search; /* NULL unless the bases of a folder are being chosen. */
    struct gn_diff_pair *pairs;
    size_t pairs_len;
    size_t unlisted; /* Number of pairs that were dropped because the index has no usable base. */
    struct gn_diff *diff;
    size_t batch_first;
    struct gn_blob_entry files[BATCH_PAIRS], bases[BATCH_PAIRS]; /* The entries of the pairs from `batch_first` on. */
    /* During the search, `files` has the entries of the next `unread_len` files, and `unread` points at the usable
     * ones. */
    const struct gn_blob_entry *unread[BATCH_PAIRS];
    size_t unread_len;
    struct gn_blob_entry patch;
};

static bool is_restricted(const struct gn_files_item *item)
{
    return item && (item->flags & (GN_BLOB_RESTRICTED | GN_BLOB_UNANNOUNCED));
}

bool gn_files_since_parse(struct gn_files_catalog *catalog, struct gn_id *older, struct gn_api_call *call,
                          const struct gn_files_share *req)
{
    struct gn_file_link link;
    *older = (struct gn_id){{0}};
    if (req->since.len == 0)
        return true;
    if (req->limited) {
        gn_api_fail(call, GN_E_PERMISSION, "a limited token cannot share a patch");
    } else if (gn_file_link_parse(&link, (const char *)req->since.data, req->since.len)) {
        gn_api_fail(call, GN_E_INVALID, "invalid link in \"since\": expected 'ghost:' followed by a 52-character id");
    } else if (req->restricted || link.restricted || is_restricted(gn_files_item_get(catalog, &link.root))) {
        gn_api_fail(call, GN_E_REFUSED,
                    req->restricted ? "cannot share a patch, because the new version is restricted to named peers"
                                    : "cannot share a patch, because the old version is restricted to named peers");
    } else {
        *older = link.root;
        return true;
    }
    return false;
}

/* ---- responding ---- */

static void add_warning(struct since *s, const char *text, const char *cause)
{
    const size_t len = strlen(s->warning);
    (void)snprintf(s->warning + len, sizeof s->warning - len, "%s%s%s", len > 0 ? "; " : "", text, cause);
}

static bool is_stopped(const struct since *s)
{
    return s->call->gone || gn_files_catalog_is_closing(s->catalog);
}

/* The patch of an earlier share of the same version may use a file that the patterns now exclude. */
static enum gn_err remove_earlier_patch(struct since *s)
{
    if (!s->exclude || s->has_new_patch)
        return GN_OK;
    const enum gn_err err = gn_files_item_remove_patch(s->catalog, &s->version);
    return err ? err : gn_files_items_flush(s->catalog);
}

static void end_since(struct since *s)
{
    char link[GN_FILE_LINK_MAX + 1U];
    struct gn_api_shared out = {.skipped = s->skipped,
                                .unreadable = s->unreadable,
                                .omitted = s->omitted,
                                .warning = s->warning,
                                .unmatched = s->unmatched,
                                .unmatched_len = s->unmatched_len,
                                .renamed = s->renamed,
                                .renamed_len = s->renamed_len,
                                .renamed_total = s->renamed_total};
    const struct gn_files_item *item = gn_files_item_get(s->catalog, &s->version);
    if (s->err)
        add_warning(s, "cannot create the patch: ", gn_err_text(s->err));
    const enum gn_err err = is_stopped(s) ? GN_E_CANCELLED : remove_earlier_patch(s);
    if (err) {
        gn_api_fail(s->call, err, NULL);
    } else if (!item || !item->name) {
        gn_api_fail(s->call, GN_E_NOT_FOUND, "the content was unshared while its patch was being created");
    } else {
        gn_files_item_describe(s->catalog, &out.file, link, item);
        out.file.exposed = s->is_exposed;
        gn_api_done(s->call, &out);
    }
    const struct gn_files_env *env = s->env;
    gn_files_claim_drop(&s->claim);
    gn_os_diff_free(s->diff);
    gn_files_pairs_free(s->search);
    gn_files_exclude_release(s->exclude);
    gn_alloc_free(env->alloc, s->pairs);
    gn_alloc_free(env->alloc, s->version_bytes);
    gn_alloc_free(env->alloc, s->older_bytes);
    gn_alloc_free(env->alloc, s);
    gn_files_ended(env);
}

/* ---- writing the patch ---- */

static void run_finish_patch(struct gn_job *w)
{
    struct since *s = GN_CONTAINER_OF(w, struct since, work);
    s->err = gn_os_diff_finish(s->diff, &s->patch, s->version_size + s->manifest_size);
}

static void list_renamed(struct since *s)
{
    size_t bytes = 0;
    for (size_t i = 0; i < s->pairs_len; i++) {
        const struct gn_diff_pair *pair = &s->pairs[i];
        if (pair->path.len == 0 || !pair->has_piece)
            continue;
        bytes += pair->path.len + pair->base_path.len;
        if (s->renamed_total++ < GN_API_RENAMED_MAX && bytes <= RENAMED_BYTES)
            s->renamed[s->renamed_len++] = (struct gn_api_renamed){.from = pair->base_path, .to = pair->path};
    }
}

static void on_patch_finished(struct gn_job *w)
{
    struct since *s = GN_CONTAINER_OF(w, struct since, work);
    const struct gn_files_item *item = gn_files_item_get(s->catalog, &s->version);
    const size_t missing = s->unlisted + gn_os_diff_missing(s->diff);
    if (!s->err && s->patch.length > 0 && item && item->name && !is_restricted(item)) {
        s->err = gn_files_item_set_patch(s->catalog, &s->version, &s->patch);
        s->has_new_patch = !s->err;
        list_renamed(s);
    }
    if (!s->err)
        s->err = gn_files_items_flush(s->catalog);
    if (s->patch.length > 0) /* The files are deleted only if the index lacks the patch. */
        gn_files_discard(s->catalog, &s->patch.id, GN_BLOB_OWN_FILE);
    if (!s->err && missing > 0)
        add_warning(s, s->patch.length > 0 ? "the patch omits some files, because " : NO_PATCH,
                    "files of the old version have changed or are missing. Share each version with --copy");
    end_since(s);
}

static void run_diff_batch(struct gn_job *w)
{
    struct since *s = GN_CONTAINER_OF(w, struct since, work);
    const uint64_t until = gn_os_diff_bytes(s->diff) + BATCH_BYTES;
    for (size_t i = 0; !s->err && i < BATCH_PAIRS && s->batch_first + i < s->pairs_len;) {
        s->err = gn_os_diff_step(s->diff, &s->files[i], &s->bases[i]);
        const bool continues = gn_os_diff_bytes(s->diff) < until && !gn_os_diff_is_sampling(s->diff);
        i = continues ? gn_os_diff_position(s->diff) - s->batch_first : BATCH_PAIRS;
    }
}

/* A content that has left the index gets an entry without a path, which cannot be opened. */
static void load_entry(struct since *s, struct gn_blob_entry *out, const struct gn_id *id)
{
    if (gn_files_item_entry(s->catalog, out, id))
        memset(out, 0, sizeof *out);
}

static void continue_diff(struct gn_job *w)
{
    struct since *s = GN_CONTAINER_OF(w, struct since, work);
    if (s->err || is_stopped(s)) {
        end_since(s);
        return;
    }
    s->batch_first = gn_os_diff_position(s->diff);
    for (size_t i = 0; i < BATCH_PAIRS && s->batch_first + i < s->pairs_len; i++) {
        load_entry(s, &s->files[i], &s->pairs[s->batch_first + i].id);
        load_entry(s, &s->bases[i], &s->pairs[s->batch_first + i].base);
    }
    gn_api_part(s->call, &(struct gn_api_progress){.stage = "patch",
                                                   .done = gn_os_diff_bytes(s->diff),
                                                   .total = s->changed_size,
                                                   .files = s->pairs_len});
    if (s->batch_first < s->pairs_len)
        gn_job_start(&s->work, s->env->group, GN_JOB_HEAVY, run_diff_batch, continue_diff);
    else
        gn_job_start(&s->work, s->env->group, GN_JOB_HEAVY, run_finish_patch, on_patch_finished);
}

/* ---- pairing the files ---- */

static void begin_diff(struct since *s)
{
    size_t len = 0;
    for (size_t i = 0; !s->err && i < s->pairs_len; i++) {
        const struct gn_files_item *base = gn_files_item_get(s->catalog, &s->pairs[i].base);
        if (!base || is_restricted(base)) {
            s->unlisted++;
            continue;
        }
        s->changed_size += s->pairs[i].length;
        s->pairs[len++] = s->pairs[i];
    }
    s->pairs_len = len;
    if (!s->err && !(s->diff = gn_os_diff_new(s->env, &s->version, s->pairs, len)))
        s->err = GN_E_NO_MEMORY;
    continue_diff(&s->work);
}

static void run_read_batch(struct gn_job *w)
{
    struct since *s = GN_CONTAINER_OF(w, struct since, work);
    for (size_t i = 0; !s->err && i < s->unread_len && gn_files_pairs_peek(s->search, 0); i++)
        s->err = gn_files_pairs_read(s->search, s->unread[i]);
}

static bool may_read(const struct since *s, const struct gn_pairs_file *file)
{
    const struct gn_files_item *item = gn_files_item_get(s->catalog, &file->id);
    /* A link may have omitted the old version's list of private files. */
    const bool is_private_base = file->is_old && item && (item->flags & GN_BLOB_PRIVATE);
    return !is_restricted(item) && !is_private_base;
}

/* Loads the entries of the next files that the search reads. Returns false if no file is left. */
static bool load_unread_files(struct since *s)
{
    const struct gn_pairs_file *file;
    uint64_t bytes = 0;
    size_t len = 0;
    for (; len < BATCH_PAIRS && bytes < BATCH_BYTES && (file = gn_files_pairs_peek(s->search, len)); len++) {
        load_entry(s, &s->files[len], &file->id);
        s->unread[len] = may_read(s, file) ? &s->files[len] : NULL;
        bytes += file->length;
    }
    s->unread_len = len;
    return len > 0;
}

static void continue_search(struct gn_job *w)
{
    struct since *s = GN_CONTAINER_OF(w, struct since, work);
    if (s->err || is_stopped(s)) {
        end_since(s);
        return;
    }
    if (load_unread_files(s)) {
        /* A client gives up on a silent node. */
        gn_api_part(s->call, &(struct gn_api_progress){.stage = "patch", .total = s->version_size});
        gn_job_start(&s->work, s->env->group, GN_JOB_HEAVY, run_read_batch, continue_search);
        return;
    }
    s->pairs = gn_files_pairs_take(s->search, &s->pairs_len);
    gn_files_pairs_free(s->search);
    s->search = NULL;
    begin_diff(s);
}

static void run_merge_manifests(struct gn_job *w)
{
    struct since *s = GN_CONTAINER_OF(w, struct since, work);
    struct gn_diff_version version = {.id = s->version};
    struct gn_diff_version older = {.id = s->older, .private_files = s->older_private_files, .exclude = s->exclude};
    s->err = gn_files_manifest_read(s->catalog, &s->version_bytes, &version.manifest, &s->version);
    if (!s->err)
        s->err = gn_files_manifest_read(s->catalog, &s->older_bytes, &older.manifest, &s->older);
    if (!s->err)
        s->err = gn_files_pairs_new(&s->search, s->env, &version, &older);
    s->manifest_size = version.manifest.bytes.len;
}

static void pair_single_files(struct since *s, const struct gn_files_item *older)
{
    s->pairs = gn_alloc_zeroed(s->env->alloc, 1, sizeof *s->pairs);
    s->err = s->pairs ? GN_OK : GN_E_NO_MEMORY;
    if (s->pairs && s->version_size > 0 && older->length > 0)
        s->pairs[s->pairs_len++] = (struct gn_diff_pair){
            .id = s->version, .base = s->older, .length = s->version_size, .base_length = older->length};
    begin_diff(s);
}

void gn_files_since_respond(const struct gn_files_env *env, struct gn_files_catalog *catalog, struct gn_api_call *call,
                            const struct gn_api_shared *result, const struct gn_id *older,
                            struct gn_files_exclude *exclude)
{
    if (gn_id_is_zero(older) || gn_id_eq(older, &result->file.root)) {
        gn_api_done(call, result);
        return;
    }
    struct since *s = gn_alloc_zeroed(env->alloc, 1, sizeof *s);
    if (!s) {
        gn_api_fail(call, GN_E_NO_MEMORY, NULL);
        return;
    }
    s->env = env;
    s->catalog = catalog;
    s->call = call;
    s->version = result->file.root;
    s->older = *older;
    s->exclude = gn_files_exclude_hold(exclude);
    for (; s->unmatched_len < result->unmatched_len; s->unmatched_len++)
        s->unmatched[s->unmatched_len] = result->unmatched[s->unmatched_len];
    s->version_size = result->file.size;
    s->skipped = result->skipped;
    s->unreadable = result->unreadable;
    s->omitted = result->omitted;
    s->is_exposed = result->file.exposed;
    s->is_folder = strcmp(result->file.kind, "folder") == 0;
    add_warning(s, result->warning ? result->warning : "", "");
    gn_group_hold(env->group);
    gn_files_claim(catalog, &s->claim, GN_FILES_CLAIM_HASH, NULL);
    const struct gn_files_item *item = gn_files_item_get(catalog, older);
    if (!item || is_restricted(item)) {
        add_warning(s, NO_PATCH, "this node does not have the old version");
        end_since(s);
    } else if (s->is_folder != ((item->flags & GN_BLOB_MANIFEST) != 0)) {
        add_warning(s, NO_PATCH, "one version is a folder, and the other is a single file");
        end_since(s);
    } else if (s->is_folder) {
        if (item->private_files)
            (void)snprintf(s->older_private_files, sizeof s->older_private_files, "%s", item->private_files);
        gn_job_start(&s->work, env->group, GN_JOB_HEAVY, run_merge_manifests, continue_search);
    } else if (item->name && gn_files_exclude_has(exclude, item->name, false)) {
        add_warning(s, NO_PATCH, "the patterns exclude the old file");
        end_since(s);
    } else {
        pair_single_files(s, item);
    }
}
