/* node/web/inbox.c - admits batches within the limits, and writes the slices of their files. */
#include "node/web/inbox.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/check.h"
#include "base/hash.h"
#include "base/os_clock.h"
#include "base/units.h"
#include "node/web/page.h"
#include "storage/blob/os_place.h"

#define LISTS_MAX 2U /* Maximum number of lists that are being received, each of which is held in memory. */
#define MESSAGE_MAX 256U
/* A folder counts as this size towards `size_max`. The first folders are free, so that a limit which equals the size of
 * the files admits an ordinary upload. */
#define FOLDER_BYTES UINT64_C(4096)
#define FREE_FOLDERS 1000U
/* The user may be typing an answer when a visitor withdraws the question. That answer must not accept the next list. */
#define QUESTION_PAUSE GN_SECONDS(3)
#define CONTINUABLE_MAX 16U /* A list is compared with this many batches, each of which costs a pass over the list. */

/* A request that writes a slice. It outlives its exchange while the file is being committed. */
struct gn_web_upload {
    struct gn_web_inbox *inbox;
    struct gn_web_batch *batch;
    struct gn_web_file *file;
    struct gn_exchange *x; /* NULL after the exchange has closed. */
    struct gn_job job;
    struct gn_web_commit commit;
    enum gn_err err; /* The result of the commit. */
    bool is_committing;
    char root_name[GN_WEB_NAME_MAX]; /* The final name of the root, if this file has completed it. */
};

/* A request that announces a batch. */
struct announcement {
    struct gn_web_inbox *inbox;
    struct gn_web_request request;
    bool accepts_batches;
};

static void respond_json(struct gn_exchange *x, unsigned status, struct gn_slice json)
{
    struct gn_web_fields fields;
    gn_web_fields_init(&fields, "application/json");
    gn_web_respond(x, status, &fields, json);
}

/* Takes `object`, which is NULL if memory has run out. */
static void respond_object(struct gn_exchange *x, json_t *object)
{
    char *text = json_dumps(object, JSON_COMPACT);
    if (text)
        respond_json(x, 200, gn_slice_str(text));
    else
        gn_web_respond_text(x, 503, "The other computer is out of memory.");
    free(text);
    json_decref(object);
}

/* ---- Batches ---- */

/* A stalled request may still have the part file open, which would keep its disk space in use. */
static void delete_part(const struct gn_web_inbox *in, const char *part)
{
    struct stat st;
    const int fd = openat(in->destination.fd, part, O_WRONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);
    (void)unlinkat(in->destination.fd, part, 0);
    if (fd < 0)
        return;
    if (fstat(fd, &st) == 0 && st.st_nlink == 0)
        (void)!ftruncate(fd, 0);
    (void)close(fd);
}

static void discard_part(const struct gn_web_inbox *in, struct gn_web_batch *b, struct gn_web_file *file)
{
    char part[GN_WEB_PART_NAME_MAX];
    gn_web_destination_name_part(part, &in->destination, b->number, (size_t)(file - b->selection.files));
    if (file->has_part)
        delete_part(in, part);
    b->stored -= file->stored;
    file->stored = file->checksum = 0;
    file->has_part = false;
}

/* Returns true if the batch was given up, and has finished files that a later list can continue. */
static bool is_remembered(const struct gn_web_batch *b)
{
    for (size_t i = 0; b->state > GN_WEB_BATCH_DONE && i < b->selection.roots_len; i++)
        if (b->selection.roots[i].files_done > 0)
            return true;
    return false;
}

static void release_if_ended(const struct gn_web_inbox *in, struct gn_web_batch *b)
{
    if (b->state < GN_WEB_BATCH_CANCELLED)
        return;
    for (size_t i = 0; i < b->selection.len; i++)
        if (b->selection.files[i].has_part)
            discard_part(in, b, &b->selection.files[i]);
    if (b->uploads == 0 && b->state != GN_WEB_BATCH_CANCELLED && !is_remembered(b))
        gn_web_selection_fini(&b->selection);
}

static void forget_batch(const struct gn_web_inbox *in, struct gn_web_batch *b)
{
    for (size_t i = 0; i < b->selection.roots_len; i++)
        b->selection.roots[i].files_done = 0;
    release_if_ended(in, b);
}

/* Frees the lists that have been continued, and forgets the oldest batches if the rest exceeds the limits of one list.
 * All clients without a cookie count as one visitor, so only the next list may continue the batch of such a client. */
static void trim_remembered(const struct gn_web_inbox *in)
{
    size_t files = 0, bytes = 0;
    for (size_t i = in->len; i-- > 0;) {
        struct gn_web_batch *b = in->batches[i];
        const bool is_useful = is_remembered(b) && b->visitor[0] != '\0';
        files += is_useful ? b->selection.len : 0U;
        bytes += is_useful ? b->selection.text_len : 0U;
        const bool fits = files <= GN_WEB_SELECTION_FILES_MAX && bytes <= GN_WEB_SELECTION_BYTES_MAX;
        if (b->state > GN_WEB_BATCH_DONE && !(is_useful && fits))
            forget_batch(in, b);
    }
}

/* The batches whose files a visitor's next list can continue, newest first. */
struct continuable {
    const struct gn_web_batch *items[CONTINUABLE_MAX];
    size_t len;
};

static struct continuable find_continuable(const struct gn_web_inbox *in, const char *visitor)
{
    struct continuable found = {.len = 0};
    for (size_t i = in->len; i-- > 0 && found.len < CONTINUABLE_MAX;) {
        const struct gn_web_batch *b = in->batches[i];
        if (strcmp(b->visitor, visitor) == 0 && (b->state < GN_WEB_BATCH_DONE || is_remembered(b)))
            found.items[found.len++] = b;
    }
    return found;
}

/* Removes the unfinished files among the first `len` files of `b` from the shortfall. */
static void expect_files(struct gn_web_inbox *in, const struct gn_web_batch *b, size_t len)
{
    for (size_t i = 0; i < len; i++)
        if (!b->selection.files[i].is_done)
            gn_web_shortfall_remove_file(&in->shortfall, b->visitor, b->selection.files[i].path);
}

/* Cancels or abandons a batch. Returns GN_E_FULL or GN_E_NO_MEMORY, and leaves the batch accepted, if its missing files
 * cannot be remembered. */
static enum gn_err stop_batch(struct gn_web_inbox *in, struct gn_web_batch *b, enum gn_web_batch_state state)
{
    for (size_t i = 0; b->state == GN_WEB_BATCH_ACCEPTED && i < b->selection.len; i++) {
        const struct gn_web_file *file = &b->selection.files[i];
        const enum gn_err err =
            file->is_done ? GN_OK : gn_web_shortfall_add_file(&in->shortfall, b->visitor, file->path);
        if (err) {
            expect_files(in, b, i);
            return err;
        }
    }
    b->state = state;
    release_if_ended(in, b);
    return GN_OK;
}

static void name_root(char out[GN_WEB_NAME_MAX], const struct gn_web_batch *b, const struct gn_web_root *root)
{
    const char *path = b->selection.files[root->first].path;
    (void)snprintf(out, GN_WEB_NAME_MAX, "%.*s", (int)strcspn(path, "/"), path);
}

/* Reads the finished files of a folder, which the user may have changed or deleted during an interruption. */
static enum gn_err verify_folder(const struct gn_web_inbox *in, const struct gn_web_batch *b,
                                 const struct gn_web_root *root)
{
    char path[GN_WEB_TARGET_MAX];
    enum gn_err err = GN_OK;
    uint32_t left = root->files;
    for (const struct gn_web_file *file = &b->selection.files[root->first]; !err && left > 0; file++) {
        if (&b->selection.roots[file->root] != root)
            continue;
        left--;
        (void)snprintf(path, sizeof path, "%s%s", root->folder->name, strchr(file->path, '/'));
        if (file->is_done && !file->is_numbered)
            err = gn_web_destination_verify(&in->destination, path, file);
    }
    return err;
}

/* Expects all files of `root` again, in a new folder. The old folder keeps its temporary name. */
static void restart_folder(struct gn_web_inbox *in, struct gn_web_batch *b, struct gn_web_root *root)
{
    for (struct gn_web_file *file = b->selection.files; file < b->selection.files + b->selection.len; file++) {
        if (&b->selection.roots[file->root] != root)
            continue;
        in->bytes_done -= file->is_done ? file->size : 0U;
        file->is_done = false;
        discard_part(in, b, file);
    }
    in->files_done -= root->files_done;
    b->files_done -= root->files_done;
    root->files_done = 0;
    root->folder = NULL;
}

static void report_root(struct gn_web_inbox *in, struct gn_web_batch *b, const struct gn_web_root *root,
                        const char *name)
{
    char path[GN_WEB_TARGET_MAX];
    (void)snprintf(path, sizeof path, "%s/%s", in->destination.path, name);
    b->arrivals++;
    gn_web_arrivals_add(&in->arrivals, b->visitor, name, root);
    in->events->root_stored(in->data, path, root);
}

/* Gives a complete folder its final name, and writes that name. After an error, the folder stays in the shortfall. */
static void finish_folder(struct gn_web_inbox *in, char final[GN_WEB_NAME_MAX], struct gn_web_batch *b,
                          struct gn_web_root *root)
{
    char name[GN_WEB_NAME_MAX];
    name_root(name, b, root);
    const enum gn_err err = gn_web_destination_finish_folder(&in->destination, final, root->folder->name, name);
    if (err) {
        in->has_unnamed_folder = true;
        in->events->failed(in->data, name, gn_err_text(err));
        return;
    }
    gn_web_shortfall_remove_folder(root->folder);
    root->folder = NULL;
    report_root(in, b, root, final);
}

/* The batch may continue an earlier one, so some or all of its files may be stored already. */
static void accept_batch(struct gn_web_inbox *in, struct gn_web_batch *b)
{
    char final[GN_WEB_NAME_MAX];
    expect_files(in, b, b->selection.len);
    for (struct gn_web_root *root = b->selection.roots; root < b->selection.roots + b->selection.roots_len; root++) {
        b->files_done += root->files_done;
        if (!root->folder || root->files_done < root->files)
            continue;
        if (verify_folder(in, b, root))
            restart_folder(in, b, root);
        else
            finish_folder(in, final, b, root);
    }
    b->state = b->files_done == b->selection.len ? GN_WEB_BATCH_DONE : GN_WEB_BATCH_ACCEPTED;
}

void gn_web_inbox_decide(struct gn_web_inbox *in, bool is_accepted)
{
    struct gn_web_batch *b = in->waiting;
    in->waiting = NULL;
    if (is_accepted)
        accept_batch(in, b);
    else
        b->state = GN_WEB_BATCH_DECLINED;
    release_if_ended(in, b);
}

struct gn_web_inbox_pending gn_web_inbox_pending(const struct gn_web_inbox *in)
{
    struct gn_web_inbox_pending sums = {.files_left = 0};
    for (size_t i = 0; i < in->len; i++) {
        const struct gn_web_batch *b = in->batches[i];
        if (b->state != GN_WEB_BATCH_ACCEPTED)
            continue;
        sums.stored += b->stored;
        sums.total += b->selection.total;
        sums.files_left += b->selection.len - b->files_done;
    }
    return sums;
}

static void respond_batch(struct gn_exchange *x, const struct gn_web_batch *b)
{
    static const char *const states[] = {
        [GN_WEB_BATCH_WAITING] = "waiting",     [GN_WEB_BATCH_ACCEPTED] = "accepted",
        [GN_WEB_BATCH_CANCELLED] = "cancelled", [GN_WEB_BATCH_DONE] = "done",
        [GN_WEB_BATCH_DECLINED] = "declined",   [GN_WEB_BATCH_ABANDONED] = "abandoned"};
    char json[MESSAGE_MAX];
    (void)snprintf(json, sizeof json, "{\"batch\":%zu,\"state\":\"%s\"}\n", b->number, states[b->state]);
    respond_json(x, 200, gn_slice_str(json));
}

static uint64_t uncounted_folders(const struct gn_web_root *root)
{
    return root->folders > root->counted_folders ? root->folders - root->counted_folders : 0U;
}

/* Returns the size of the files that `s` will add to the inbox's totals. */
static uint64_t outstanding_size(const struct gn_web_selection *s)
{
    uint64_t size = 0;
    for (size_t i = 0; i < s->len; i++)
        size += s->files[i].is_done ? 0U : s->files[i].size;
    return size;
}

static uint64_t outstanding_folders(const struct gn_web_selection *s)
{
    uint64_t folders = 0;
    for (size_t i = 0; i < s->roots_len; i++)
        folders += uncounted_folders(&s->roots[i]);
    return folders;
}

static uint64_t size_of_folders(uint64_t folders)
{
    return folders > FREE_FOLDERS ? FOLDER_BYTES * (folders - FREE_FOLDERS) : 0U;
}

/* Returns 0 if the files fit, and otherwise a status and a sentence in `why`. */
static unsigned check_limits(const struct gn_web_inbox *in, char why[MESSAGE_MAX], const struct gn_web_batch *added)
{
    const struct gn_web_selection *s = &added->selection;
    char size[GN_UNITS_TEXT_MAX], limit[GN_UNITS_TEXT_MAX];
    const struct gn_web_inbox_pending pending = gn_web_inbox_pending(in);
    uint64_t promised = in->bytes_done, folders = in->folders, held = s->len;
    for (size_t i = 0; i < in->len; i++) {
        const struct gn_web_batch *b = in->batches[i];
        promised += b->state == GN_WEB_BATCH_ACCEPTED ? outstanding_size(&b->selection) : 0U;
        folders += b->state == GN_WEB_BATCH_ACCEPTED ? outstanding_folders(&b->selection) : 0U;
        held += b->uploads == 0 && is_remembered(b) ? 0U : b->selection.len; /* See trim_remembered. */
    }
    promised += size_of_folders(folders);
    const uint64_t for_folders = size_of_folders(folders + outstanding_folders(s)) - size_of_folders(folders);
    const uint64_t needed = outstanding_size(s) + for_folders;
    const uint64_t allowed = in->size_max > promised ? in->size_max - promised : 0U;
    gn_units_show_size(size, needed);
    gn_units_show_size(limit, allowed);
    if (needed > allowed && strcmp(size, limit) == 0) { /* The rounding has hidden the difference. */
        (void)snprintf(size, sizeof size, "%" PRIu64 " bytes", needed);
        (void)snprintf(limit, sizeof limit, "%" PRIu64 " bytes", allowed);
    }
    (void)snprintf(why, MESSAGE_MAX, "The upload is %s, but the link accepts only %s%s.%s", size, limit,
                   promised ? " more" : "",
                   for_folders > 0 ? " Each folder after the first 1,000 counts as 4 KiB." : "");
    if (needed > allowed)
        return 413;
    (void)snprintf(why, MESSAGE_MAX, "A link accepts at most %u uploads, and at most %u files at a time.",
                   GN_WEB_BATCHES_MAX, GN_WEB_SELECTION_FILES_MAX);
    if (in->len == GN_WEB_BATCHES_MAX || held > GN_WEB_SELECTION_FILES_MAX)
        return 413;
    (void)snprintf(why, MESSAGE_MAX, "The disk has too little free space for %s.", size);
    return gn_web_destination_check_space(&in->destination, s->total - added->stored + pending.total - pending.stored,
                                          s->len + s->folders + pending.files_left)
               ? 507
               : 0;
}

static struct gn_web_batch *find_unfinished(const struct gn_web_inbox *in, const char *visitor)
{
    for (size_t i = 0; i < in->len; i++)
        if (in->batches[i]->state < GN_WEB_BATCH_DONE && strcmp(in->batches[i]->visitor, visitor) == 0)
            return in->batches[i];
    return NULL;
}

/* Such a batch cannot be abandoned yet, because its file would then count neither as stored nor against the limits. */
static bool is_committing(const struct gn_web_batch *b)
{
    for (size_t i = 0; i < b->selection.len; i++)
        if (b->selection.files[i].upload && b->selection.files[i].upload->is_committing)
            return true;
    return false;
}

static void add_batch(struct gn_web_inbox *in, const struct gn_web_request *r, struct gn_slice list,
                      const struct gn_id *digest)
{
    char why[MESSAGE_MAX];
    const char *problem = "The other computer is out of memory.";
    struct gn_web_batch *b = calloc(1, sizeof *b), *earlier = find_unfinished(in, r->visitor);
    enum gn_err err = b ? gn_web_selection_decode(&b->selection, &problem, list) : GN_E_NO_MEMORY;
    if (!err && earlier && (err = stop_batch(in, earlier, GN_WEB_BATCH_ABANDONED)) != GN_OK)
        problem = "Too many files of earlier uploads are missing.";
    const struct continuable continuable = find_continuable(in, r->visitor);
    for (size_t i = 0; !err && i < continuable.len; i++)
        b->stored += gn_web_selection_continue(&b->selection, &continuable.items[i]->selection);
    (void)snprintf(why, sizeof why, "%s", problem);
    const unsigned status = err == GN_E_MALFORMED ? 400 : err ? 413 : check_limits(in, why, b);
    if (!status)
        gn_web_selection_take_over(&b->selection);
    trim_remembered(in);
    if (status) {
        if (b)
            gn_web_selection_fini(&b->selection);
        free(b);
        in->events->failed(in->data, NULL, why);
        gn_web_respond_text(r->x, status, why);
        return;
    }
    b->number = in->len;
    b->digest = *digest;
    memcpy(b->visitor, r->visitor, sizeof b->visitor);
    memcpy(b->address, r->address, sizeof b->address);
    in->waiting = in->batches[in->len++] = b;
    in->events->announced(in->data, b);
    respond_batch(r->x, b);
}

static void on_list(struct gn_exchange *x, struct gn_slice list)
{
    const struct announcement a = *(struct announcement *)x->app;
    const struct gn_web_batch *earlier = find_unfinished(a.inbox, a.request.visitor);
    struct gn_id digest;
    gn_hash_256(&digest, list);
    if (earlier && gn_id_eq(&earlier->digest, &digest))
        respond_batch(x, earlier);
    else if (!a.accepts_batches)
        gn_web_respond_text(x, 410, "This link accepts no more files.");
    else if (a.inbox->waiting)
        gn_web_respond_text(x, 503, "Another upload is waiting for confirmation.");
    else if (gn_os_clock_now() < a.inbox->next_question_at)
        gn_web_respond_text(x, 503, "An upload has just been withdrawn. Please wait a moment.");
    else if (earlier && is_committing(earlier))
        gn_web_respond_text(x, 503, "The other computer is busy.");
    else
        add_batch(a.inbox, &a.request, list, &digest);
}

static void on_list_closed(struct gn_exchange *x, bool complete)
{
    struct announcement *a = x->app;
    (void)complete;
    a->inbox->lists--;
    free(a);
}

static void collect_list(struct gn_web_inbox *in, const struct gn_web_request *r, bool accepts_batches)
{
    static const struct gn_exchange_handler handler = {.on_body = on_list, .on_close = on_list_closed};
    struct announcement *a = in->lists < LISTS_MAX ? malloc(sizeof *a) : NULL;
    if (!a) {
        gn_web_respond_text(r->x, 503, "The other computer is busy.");
        return;
    }
    *a = (struct announcement){.inbox = in, .request = *r, .accepts_batches = accepts_batches};
    in->lists++;
    r->x->handler = &handler;
    r->x->app = a;
    if (gn_exchange_collect(r->x, GN_WEB_SELECTION_BYTES_MAX))
        gn_exchange_abort(r->x);
}

/* Appends the files of which `b` has any bytes to a JSON array. Returns false if memory has run out. */
static bool append_stored_files(struct gn_buffer *json, const struct gn_web_batch *b)
{
    char item[MESSAGE_MAX];
    for (size_t i = 0; i < b->selection.len; i++) {
        const struct gn_web_file *file = &b->selection.files[i];
        if (file->stored == 0 || (file->is_done && !gn_web_selection_has_finished(&b->selection, file)))
            continue;
        (void)snprintf(item, sizeof item,
                       "%s{\"url\":\"batches/%zu/%zu\",\"line\":\"%016" PRIx64 "\",\"stored\":%" PRIu64
                       ",\"checksum\":\"%016" PRIx64 "\"}",
                       json->len > 1U ? "," : "", b->number, i, file->line, file->stored, file->checksum);
        if (!gn_buffer_append(json, gn_alloc_default(), item, strlen(item)))
            return false;
    }
    return true;
}

static void respond_stored_files(const struct gn_web_inbox *in, struct gn_exchange *x, const char *visitor)
{
    const struct continuable continuable = find_continuable(in, visitor);
    struct gn_buffer json = {.len = 0};
    bool is_complete = gn_buffer_append(&json, gn_alloc_default(), "[", 1);
    for (size_t i = 0; is_complete && i < continuable.len; i++)
        is_complete = append_stored_files(&json, continuable.items[i]);
    if (is_complete && gn_buffer_append(&json, gn_alloc_default(), "]\n", 2))
        respond_json(x, 200, gn_buffer_slice(&json));
    else
        gn_web_respond_text(x, 503, "The other computer is out of memory.");
    gn_buffer_fini(&json, gn_alloc_default());
}

/* The next list then starts a new batch, as it does after a file's size or time has changed. */
static void outdate_file(struct gn_exchange *x, struct gn_web_batch *b, uint64_t number)
{
    if (number < b->selection.len)
        b->selection.files[number].is_outdated = true;
    memset(&b->digest, 0, sizeof b->digest);
    respond_batch(x, b);
}

/* ---- What has arrived ---- */

static void respond_arrivals(const struct gn_web_inbox *in, const struct gn_web_request *r)
{
    const struct gn_web_batch *b = find_unfinished(in, r->visitor);
    size_t total = 0;
    for (size_t i = 0; i < in->len; i++)
        total += strcmp(in->batches[i]->visitor, r->visitor) == 0 ? in->batches[i]->arrivals : 0U;
    const bool is_awaited = b && b->state != GN_WEB_BATCH_CANCELLED;
    json_t *awaited =
        is_awaited ? json_pack("{s:I,s:I}", "files", (json_int_t)b->selection.len, "done", (json_int_t)b->files_done)
                   : NULL;
    /* With --many, all clients without a cookie count as one visitor, so they must not see that visitor's names. */
    const bool has_cookie = r->visitor[0] != '\0';
    const struct continuable continuable = find_continuable(in, r->visitor);
    json_t *roots = json_array();
    for (size_t i = 0; has_cookie && i < continuable.len; i++)
        gn_web_arrivals_list_incomplete(roots, &continuable.items[i]->selection);
    const size_t listed = has_cookie ? gn_web_arrivals_list(&in->arrivals, roots, r->visitor) : 0U;
    respond_object(
        r->x, json_pack("{s:o,s:I,s:o?}", "roots", roots, "omitted", (json_int_t)(total - listed), "awaited", awaited));
}

static void cancel_batch(struct gn_web_inbox *in, const struct gn_web_request *r)
{
    struct gn_web_batch *b = find_unfinished(in, r->visitor);
    if (!b || b->state == GN_WEB_BATCH_CANCELLED) {
        respond_arrivals(in, r);
    } else if (is_committing(b)) {
        gn_web_respond_text(r->x, 503, "The other computer is busy.");
    } else if (stop_batch(in, b, GN_WEB_BATCH_CANCELLED)) {
        gn_web_respond_text(r->x, 413, "Too many files of earlier uploads are missing.");
    } else {
        const bool was_waiting = in->waiting == b;
        if (was_waiting) {
            in->waiting = NULL;
            in->next_question_at = gn_time_add(gn_os_clock_now(), QUESTION_PAUSE);
        }
        memset(&b->digest, 0, sizeof b->digest); /* The same list must be accepted again. */
        in->events->cancelled(in->data, was_waiting);
        respond_arrivals(in, r);
    }
}

/* ---- Slices ---- */

static void respond_position(struct gn_exchange *x, unsigned status, const struct gn_web_file *file)
{
    char json[MESSAGE_MAX];
    (void)snprintf(json, sizeof json, "{\"stored\":%" PRIu64 ",\"done\":%s,\"checksum\":\"%016" PRIx64 "\"}\n",
                   file->stored, file->is_done ? "true" : "false", file->checksum);
    respond_json(x, status, gn_slice_str(json));
}

/* The response describes the file's root, because the command may end before the page can ask for the arrivals. */
static void respond_done(const struct gn_web_upload *u)
{
    char checksum[17];
    const struct gn_web_root *root = &u->batch->selection.roots[u->file->root];
    (void)snprintf(checksum, sizeof checksum, "%016" PRIx64, u->file->checksum);
    respond_object(u->x, json_pack("{s:I,s:b,s:s,s:I,s:o*}", "stored", (json_int_t)u->file->stored, "done", 1,
                                   "checksum", checksum, "root", (json_int_t)u->file->root, "arrival",
                                   gn_web_arrivals_describe(root->folder ? root->folder->name : u->root_name, root)));
}

static void fail_file(struct gn_web_inbox *in, struct gn_exchange *x, const struct gn_web_file *file, enum gn_err err)
{
    char why[MESSAGE_MAX];
    const char *reason =
        err == GN_E_CHANGED ? "data of this upload was changed or deleted on the disk" : gn_err_text(err);
    (void)snprintf(why, sizeof why, "The other computer cannot store the file: %s.", reason);
    in->events->failed(in->data, file->path, reason);
    if (x)
        gn_web_respond_text(x, 507, why);
}

static void free_upload(struct gn_web_upload *u)
{
    if (u->file->upload == u)
        u->file->upload = NULL;
    (void)close(u->commit.fd);
    u->inbox->uploads--;
    u->batch->uploads--;
    release_if_ended(u->inbox, u->batch);
    free(u);
}

static void finish_file(struct gn_web_upload *u)
{
    struct gn_web_inbox *in = u->inbox;
    struct gn_web_batch *b = u->batch;
    struct gn_web_root *root = &b->selection.roots[u->file->root];
    u->file->is_done = true;
    u->file->is_numbered = u->commit.is_numbered;
    u->file->has_part = false;
    in->files_done++;
    in->bytes_done += u->file->size;
    if (++b->files_done == b->selection.len)
        b->state = GN_WEB_BATCH_DONE;
    if (++root->files_done < root->files)
        return;
    if (root->is_folder) {
        finish_folder(in, u->root_name, b, root);
        return;
    }
    (void)snprintf(u->root_name, sizeof u->root_name, "%.255s", strrchr(u->commit.target, '/') + 1);
    report_root(in, b, root, u->root_name);
}

static void run_commit(struct gn_job *job)
{
    struct gn_web_upload *u = GN_CONTAINER_OF(job, struct gn_web_upload, job);
    u->err = gn_web_destination_commit(&u->inbox->destination, &u->commit);
}

static void end_commit(struct gn_web_upload *u)
{
    struct gn_exchange *x = u->x;
    u->inbox->written_at = gn_os_clock_now();
    if (!u->err)
        finish_file(u);
    else if (u->commit.is_damaged)
        discard_part(u->inbox, u->batch, u->file);
    const bool restarts = u->err == GN_E_CHANGED && u->commit.is_damaged && !u->file->was_damaged;
    if (restarts)
        u->file->was_damaged = true;
    if (u->err && !restarts) /* Responding may close the exchange, which must not free `u` yet. */
        fail_file(u->inbox, x, u->file, u->err);
    else if (x && restarts)
        respond_position(x, 409, u->file);
    else if (x)
        respond_done(u);
    u->is_committing = false;
    if (!u->x)
        free_upload(u);
}

static void run_verify_folder(struct gn_job *job)
{
    struct gn_web_upload *u = GN_CONTAINER_OF(job, struct gn_web_upload, job);
    u->err = verify_folder(u->inbox, u->batch, &u->batch->selection.roots[u->file->root]);
}

static void on_folder_verified(struct gn_job *job)
{
    struct gn_web_upload *u = GN_CONTAINER_OF(job, struct gn_web_upload, job);
    if (u->err)
        restart_folder(u->inbox, u->batch, &u->batch->selection.roots[u->file->root]);
    end_commit(u);
}

static void on_committed(struct gn_job *job)
{
    struct gn_web_upload *u = GN_CONTAINER_OF(job, struct gn_web_upload, job);
    const struct gn_web_root *root = &u->batch->selection.roots[u->file->root];
    if (!u->err && root->is_folder && root->files_done + 1U == root->files)
        gn_job_start(&u->job, u->inbox->group, GN_JOB_NORMAL, run_verify_folder, on_folder_verified);
    else
        end_commit(u);
}

static enum gn_err begin_folder(struct gn_web_inbox *in, struct gn_web_root *root, const char *name)
{
    struct gn_web_incomplete_folder *folder = gn_web_shortfall_add_folder(&in->shortfall);
    if (!folder)
        return GN_E_NO_MEMORY;
    const enum gn_err err = gn_web_destination_begin_folder(&in->destination, folder->name, name);
    if (err)
        gn_web_shortfall_remove_folder(folder);
    else
        root->folder = folder;
    return err;
}

/* Sets the absolute path of the file, and creates the folder of its root. */
static enum gn_err choose_target(struct gn_web_upload *u)
{
    char name[GN_WEB_NAME_MAX];
    struct gn_web_root *root = &u->batch->selection.roots[u->file->root];
    const char *rest = u->file->path + strcspn(u->file->path, "/");
    name_root(name, u->batch, root);
    const enum gn_err err = root->is_folder && !root->folder ? begin_folder(u->inbox, root, name) : GN_OK;
    const uint64_t folders = err ? 0U : uncounted_folders(root);
    u->inbox->folders += folders;
    root->counted_folders += (uint32_t)folders;
    (void)snprintf(u->commit.target, sizeof u->commit.target, "%s/%s%s", u->inbox->destination.path,
                   root->folder ? root->folder->name : name, rest);
    u->commit.root_len = root->is_folder ? strlen(u->commit.target) - strlen(rest) : 0U;
    return err;
}

/* Returns false, and aborts the request, if a newer request or a newer batch has replaced it. */
static bool is_current(struct gn_web_upload *u)
{
    if (u->x->ended)
        return false;
    if (u->file->upload == u && u->batch->state == GN_WEB_BATCH_ACCEPTED)
        return true;
    gn_exchange_abort(u->x);
    return false;
}

static void on_slice_end(struct gn_exchange *x)
{
    struct gn_web_upload *u = x->app;
    if (!is_current(u))
        return;
    if (u->file->stored < u->file->size) {
        respond_position(x, 200, u->file);
        return;
    }
    const enum gn_err err = choose_target(u);
    u->is_committing = !err;
    if (err)
        fail_file(u->inbox, x, u->file, err);
    else
        gn_job_start(&u->job, u->inbox->group, GN_JOB_NORMAL, run_commit, on_committed);
}

static void on_slice_data(struct gn_exchange *x, struct gn_slice data)
{
    struct gn_web_upload *u = x->app;
    if (!is_current(u))
        return;
    GN_CHECK(data.len <= u->file->size - u->file->stored); /* gn_exchange_stream enforces the limit. */
    u->inbox->written_at = gn_os_clock_now();
    while (data.len > 0) {
        const ssize_t len = pwrite(u->commit.fd, data.data, data.len, (off_t)u->file->stored);
        if (len <= 0) {
            fail_file(u->inbox, x, u->file, len < 0 ? gn_err_from_errno(errno) : GN_E_NO_SPACE);
            return;
        }
        u->file->checksum = gn_web_selection_checksum(u->file->checksum, gn_slice_of(data.data, (size_t)len));
        u->file->stored += (uint64_t)len;
        u->batch->stored += (uint64_t)len;
        data = gn_slice_of(data.data + len, data.len - (size_t)len);
    }
}

static void on_slice_closed(struct gn_exchange *x, bool complete)
{
    struct gn_web_upload *u = x->app;
    (void)complete;
    u->x = NULL;
    if (!u->is_committing)
        free_upload(u);
}

/* Opens the part file. If someone has deleted or resized that file, the upload starts again. */
static enum gn_err open_part(struct gn_web_upload *u)
{
    const struct gn_web_destination *d = &u->inbox->destination;
    const int flags = O_WRONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK;
    struct gn_web_commit *c = &u->commit;
    struct stat st;
    c->ordinal = (uint32_t)(u->file - u->batch->selection.files);
    c->file = u->file;
    gn_web_destination_name_part(c->part, d, u->batch->number, c->ordinal);
    c->fd = u->file->has_part ? openat(d->fd, c->part, flags) : -1;
    if (c->fd >= 0 && fstat(c->fd, &st) == 0 && (uint64_t)st.st_size == u->file->stored)
        return GN_OK;
    if (c->fd >= 0)
        (void)close(c->fd);
    discard_part(u->inbox, u->batch, u->file);
    const enum gn_err err = gn_place_create(&c->fd, d->fd, c->part, 0);
    u->file->has_part = !err;
    return err;
}

static void start_slice(struct gn_web_inbox *in, struct gn_exchange *x, struct gn_web_batch *b,
                        struct gn_web_file *file, uint64_t offset)
{
    static const struct gn_exchange_handler handler = {
        .on_data = on_slice_data, .on_end = on_slice_end, .on_close = on_slice_closed};
    struct gn_web_upload *u = calloc(1, sizeof *u);
    /* Other programs may have filled the disk since the batch was accepted. */
    enum gn_err err =
        u ? gn_web_destination_check_space(&in->destination, file->size - file->stored, 0) : GN_E_NO_MEMORY;
    if (!err) {
        *u = (struct gn_web_upload){.inbox = in, .batch = b, .file = file, .x = x};
        err = open_part(u);
    }
    if (err) {
        free(u);
        fail_file(in, x, file, err);
        return;
    }
    /* The connection of an earlier request may be dead without our knowledge. That request can write no more. */
    file->upload = u;
    in->uploads++;
    b->uploads++;
    x->handler = &handler;
    x->app = u;
    if (offset != file->stored)
        respond_position(x, 409, file);
    else if (gn_exchange_stream(x, file->size - file->stored))
        gn_exchange_abort(x);
}

static void respond_file(struct gn_web_inbox *in, struct gn_exchange *x, struct gn_web_batch *b, uint64_t number)
{
    uint8_t text[24];
    size_t len = 0;
    uint64_t offset = 0;
    struct gn_web_file *file = number < b->selection.len ? &b->selection.files[number] : NULL;
    if (b->state == GN_WEB_BATCH_DONE && number < b->files_done)
        respond_position(x, 200, &(struct gn_web_file){.is_done = true});
    else if (b->state != GN_WEB_BATCH_ACCEPTED)
        gn_web_respond_text(x, 403,
                            b->state == GN_WEB_BATCH_CANCELLED
                                ? "This upload was cancelled."
                                : "This upload was not accepted, or a newer one has replaced it.");
    else if (!file)
        gn_web_respond_text(x, 404, "The upload has no file with this number.");
    else if (file->is_done || x->request.method != GN_HTTP_PUT)
        respond_position(x, 200, file);
    else if (gn_router_query(text, &len, sizeof text, x->request.query, "offset") ||
             gn_http_number(&offset, gn_slice_of(text, len)))
        gn_web_respond_text(x, 400, "Expected the parameter offset, with a number.");
    else if (in->uploads == GN_WEB_UPLOADS_MAX || (file->upload && file->upload->is_committing))
        gn_web_respond_text(x, 503, "The other computer is busy.");
    else
        start_slice(in, x, b, file, offset);
}

void gn_web_inbox_respond(struct gn_web_inbox *in, const struct gn_web_request *r, bool accepts_batches)
{
    static const struct gn_route routes[] = {{GN_HTTP_POST, "/batches", 0},
                                             {GN_HTTP_GET, "/batches", 0},
                                             {GN_HTTP_DELETE, "/batches", 0},
                                             {GN_HTTP_GET, "/arrivals", 0},
                                             {GN_HTTP_GET, "/batches/{batch}", 0},
                                             {GN_HTTP_DELETE, "/batches/{batch}/{file}", 0},
                                             {GN_HTTP_GET, "/batches/{batch}/{file}", 0},
                                             {GN_HTTP_PUT, "/batches/{batch}/{file}", 0}};
    struct gn_router_match match;
    uint64_t numbers[2] = {0, 0};
    gn_router_find(&match, routes, GN_ARRAY_LEN(routes), r->x->request.method, r->path);
    bool is_valid = match.status == 200;
    for (size_t i = 0; is_valid && i < match.params_len && i < GN_ARRAY_LEN(numbers); i++)
        is_valid = gn_http_number(&numbers[i], match.params[i]) == GN_OK;
    struct gn_web_batch *b = is_valid && numbers[0] < in->len ? in->batches[numbers[0]] : NULL;
    if (is_valid && r->x->request.method == GN_HTTP_POST)
        collect_list(in, r, accepts_batches);
    else if (is_valid && gn_http_slice_is(r->path, "/arrivals"))
        respond_arrivals(in, r);
    else if (is_valid && match.params_len == 0 && r->x->request.method == GN_HTTP_DELETE)
        cancel_batch(in, r);
    else if (is_valid && match.params_len == 0)
        respond_stored_files(in, r->x, r->visitor);
    else if (!b || !gn_hash_equal(b->visitor, r->visitor, sizeof b->visitor))
        gn_web_respond_ended(r->x, 404);
    else if (match.params_len == 1)
        respond_batch(r->x, b);
    else if (r->x->request.method == GN_HTTP_DELETE)
        outdate_file(r->x, b, numbers[1]);
    else
        respond_file(in, r->x, b, numbers[1]);
}

void gn_web_inbox_init(struct gn_web_inbox *in)
{
    gn_web_shortfall_init(&in->shortfall, 2U * GN_WEB_SELECTION_FILES_MAX);
    gn_web_arrivals_init(&in->arrivals);
}

size_t gn_web_inbox_close(struct gn_web_inbox *in)
{
    const size_t missing = gn_web_inbox_pending(in).files_left + in->shortfall.files_len;
    enum gn_err err = GN_OK;
    for (size_t i = 0; !err && i < in->len; i++)
        err = in->batches[i]->state == GN_WEB_BATCH_ACCEPTED ? stop_batch(in, in->batches[i], GN_WEB_BATCH_ABANDONED)
                                                             : GN_OK;
    return missing;
}

void gn_web_inbox_fini(struct gn_web_inbox *in)
{
    gn_web_arrivals_fini(&in->arrivals);
    for (size_t i = 0; i < in->len; i++) {
        in->batches[i]->state = GN_WEB_BATCH_ABANDONED;
        forget_batch(in, in->batches[i]);
        free(in->batches[i]);
    }
    gn_web_shortfall_fini(&in->shortfall);
}
