/* cli/commands/kv/kv_listing.c - saves the pages of a listing and the changes since the first one, and merges both. */
#include "cli/commands/kv/kv_listing.h"

#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "base/check.h"
#include "base/minmax.h"
#include "cli/commands/common/value.h"
#include "cli/commands/kv/kv_spool.h"
#include "rpc/json/json.h"
#include "rpc/json/load.h"

#define ATTEMPTS 5U /* A listing starts again if the replica has forgotten a deletion since the first page. */
/* Writers that outrun the reader would keep it busy for ever. The changes may therefore have three times the size of
 * the pages, and this many bytes more, so that a small listing survives some large batches. */
#define CHANGES_ALLOWANCE ((uint64_t)64 << 20U)
#define CHANGES_FACTOR 3U
/* A page counts as this size even if it has only passed the changes of other prefixes. */
#define PAGE_COST_MIN 16384U

/* When an attempt reads the changes. */
enum method {
    CHANGES_AT_THE_END,
    CHANGES_AFTER_EACH_PAGE, /* The node remembers only a limited number of the keys that it has purged meanwhile. */
    NO_CHANGES,              /* This gives no snapshot, but a user must always be able to read the keys. */
};

/* The reason why an attempt has visited no key. */
enum obstacle { NO_OBSTACLE, CURSOR_REJECTED, OUTRUN };

struct change {
    char *key;
    size_t number;            /* The last change of a key has the highest number. */
    struct gn_kv_piece entry; /* The entry as JSON. Its length is 0 for a deletion. */
};

struct reading {
    const struct gn_kv_listing *config;
    struct gn_cli *cli;
    enum method method;
    struct gn_kv_spool *spool;
    struct gn_kv_piece *pages;
    size_t pages_len, pages_cap;
    uint64_t pages_bytes;
    struct change *changes;
    size_t changes_len, changes_cap;
    uint64_t changes_bytes;
    size_t next_change; /* The merge has passed the changes before this index. */
    json_int_t cursor;
    json_int_t snapshot_at; /* The time of the snapshot, or 0 while the pages and changes form none. */
    bool offers_changes;
    enum obstacle obstacle;
};

static int fail_for_room(const struct reading *r)
{
    return gn_cli_fail(GN_EXIT_FAILED,
                       "%s: the listing fits neither into the data folder, nor into $TMPDIR, nor into memory. Free "
                       "some space, or use a longer prefix",
                       r->cli->command->name);
}

static int fail_for_response(const struct reading *r)
{
    return gn_cli_fail(GN_EXIT_FAILED,
                       "%s: the node's response is not valid JSON. Check that the node runs the same version as this "
                       "command",
                       r->cli->command->name);
}

static struct gn_rpc_target target_at(const struct reading *r, const char *parameter, const char *position)
{
    struct gn_rpc_target target = *r->config->target;
    gn_rpc_target_query(&target, "prefix", gn_slice_str(r->config->prefix));
    gn_rpc_target_query(&target, parameter, gn_slice_str(position));
    return target;
}

static int request_page(const struct reading *r, struct gn_rpc_response *response, const struct gn_rpc_target *target)
{
    return gn_cli_request(r->cli, &(struct gn_rpc_request){.method = "GET", .target = target->text},
                          GN_CLI_LOOKUP_TIMEOUT, response, NULL);
}

static void report_page(struct reading *r, const json_t *page, bool is_first)
{
    r->offers_changes = json_object_get(page, "snapshot_at") != NULL;
    r->snapshot_at = json_integer_value(json_object_get(page, "snapshot_at"));
    if (r->config->on_page)
        r->config->on_page(r->config->data, page, is_first);
}

static bool has_more(const json_t *page)
{
    return json_is_true(json_object_get(page, "more"));
}

/* ---- The changes ---- */

static bool save_entry(struct reading *r, struct gn_kv_piece *out, const json_t *entry)
{
    char *text = json_dumps(entry, GN_JSON_PRINTED);
    const bool is_saved = text && gn_kv_spool_add(r->spool, out, gn_slice_str(text)) == GN_OK;
    free(text);
    return is_saved;
}

static bool save_change(struct reading *r, const json_t *entry)
{
    struct change change = {.number = r->changes_len};
    if (GN_ARRAY_RESERVE(NULL, &r->changes, &r->changes_cap, r->changes_len + 1U, 64, SIZE_MAX))
        return false;
    if (!json_is_true(json_object_get(entry, "deleted")) && !save_entry(r, &change.entry, entry))
        return false;
    change.key = strdup(gn_cli_text(entry, "key"));
    if (change.key)
        r->changes[r->changes_len++] = change;
    return change.key != NULL;
}

/* Sets r->obstacle, and prints nothing, if the node rejects the cursor. */
static int request_changes(struct reading *r, struct gn_rpc_response *response)
{
    char cursor[24];
    (void)snprintf(cursor, sizeof cursor, "%" JSON_INTEGER_FORMAT, r->cursor);
    const struct gn_rpc_target target = target_at(r, "changed_after", cursor);
    r->cli->is_optional = true;
    const int code = request_page(r, response, &target);
    r->cli->is_optional = false;
    if (code && response->status == 400)
        r->obstacle = CURSOR_REJECTED;
    if (!code || r->obstacle)
        return GN_EXIT_DONE;
    if (gn_rpc_client_interrupted(r->cli->client))
        return gn_cli_report_request_error(r->cli, GN_E_CANCELLED, response);
    return request_page(r, response, &target); /* This request reports a lasting error in the usual way. */
}

/* Reads up to the end of the change log. A key's last change counts even if its page is read later, because the log
 * also has every change that such a page can show. */
static int read_changes(struct reading *r)
{
    while (r->snapshot_at == 0) {
        struct gn_rpc_response response = {.status = 0};
        if (r->changes_bytes > CHANGES_FACTOR * r->pages_bytes + CHANGES_ALLOWANCE) {
            r->obstacle = OUTRUN;
            return GN_EXIT_DONE;
        }
        const int code = request_changes(r, &response);
        if (code || r->obstacle)
            return code;
        json_auto_t *page = gn_json_load(NULL, response.body);
        if (!page)
            return fail_for_response(r);
        report_page(r, page, false);
        if (!r->offers_changes) { /* The node has left its default space, or was replaced by an old one. */
            r->obstacle = CURSOR_REJECTED;
            return GN_EXIT_DONE;
        }
        const json_t *entries = json_object_get(page, "entries");
        for (size_t i = 0; i < json_array_size(entries); i++)
            if (!save_change(r, json_array_get(entries, i)))
                return fail_for_room(r);
        r->cursor = json_integer_value(json_object_get(page, "cursor"));
        r->changes_bytes += gn_max(response.body.len, PAGE_COST_MIN);
    }
    return GN_EXIT_DONE;
}

/* ---- The pages ---- */

static const char *last_key_of(const json_t *page)
{
    const json_t *entries = json_object_get(page, "entries");
    return gn_cli_text(json_array_get(entries, json_array_size(entries) - 1U), "key");
}

static bool save_page(struct reading *r, struct gn_slice body)
{
    if (GN_ARRAY_RESERVE(NULL, &r->pages, &r->pages_cap, r->pages_len + 1U, 16, SIZE_MAX) ||
        gn_kv_spool_add(r->spool, &r->pages[r->pages_len], body))
        return false;
    r->pages_len++;
    r->pages_bytes += body.len;
    return true;
}

static bool are_changes_due(const struct reading *r, const json_t *page)
{
    if (!r->offers_changes || r->method == NO_CHANGES)
        return false;
    return r->method == CHANGES_AFTER_EACH_PAGE || !has_more(page);
}

static int read_pages(struct reading *r)
{
    json_auto_t *previous = NULL;
    do {
        struct gn_rpc_response response;
        const struct gn_rpc_target target = target_at(r, "after", last_key_of(previous));
        int code = request_page(r, &response, &target);
        if (code)
            return code;
        json_auto_t *page = gn_json_load_last_items(response.body); /* The merge parses the other entries. */
        if (!page)
            return fail_for_response(r);
        if (has_more(page) && strcmp(last_key_of(page), last_key_of(previous)) <= 0)
            return gn_cli_fail(GN_EXIT_FAILED, "%s: the listing cannot continue after a key that is not valid UTF-8",
                               r->cli->command->name);
        if (!save_page(r, response.body))
            return fail_for_room(r);
        if (!previous)
            r->cursor = json_integer_value(json_object_get(page, "cursor"));
        report_page(r, page, !previous);
        if (are_changes_due(r, page))
            code = read_changes(r);
        if (code || r->obstacle)
            return code;
        json_decref(previous);
        previous = json_incref(page);
    } while (has_more(previous));
    return GN_EXIT_DONE;
}

/* ---- The merge ---- */

static int compare_changes_by_key(const void *left, const void *right)
{
    const struct change *a = left, *b = right;
    const int order = strcmp(a->key, b->key);
    return order ? order : (a->number > b->number) - (a->number < b->number);
}

static int load_piece(const struct reading *r, json_t **out, struct gn_kv_piece piece)
{
    struct gn_slice text;
    const enum gn_err err = gn_kv_spool_read(r->spool, &text, piece);
    if (err)
        return gn_cli_fail(GN_EXIT_FAILED, "%s: cannot read the temporary file: %s. The output is incomplete",
                           r->cli->command->name, gn_err_text(err));
    *out = gn_json_load(NULL, text);
    return *out ? GN_EXIT_DONE : fail_for_response(r);
}

/* Skips a key that has expired since its page, because the log reports an expiry only a moment later. */
static int visit_entry(const struct reading *r, json_t *entry)
{
    const json_int_t expires = json_integer_value(json_object_get(entry, "expires"));
    const bool has_expired = expires != 0 && expires <= r->snapshot_at;
    return has_expired ? GN_EXIT_DONE : r->config->on_entry(r->config->data, entry, r->cursor);
}

/* Visits the last change of each key up to and including `last_key`, or of all remaining keys if that is NULL. */
static int visit_changes_up_to(struct reading *r, const char *last_key)
{
    int code = GN_EXIT_DONE;
    while (!code && r->next_change < r->changes_len) {
        const struct change *c = &r->changes[r->next_change];
        if (last_key && strcmp(c->key, last_key) > 0)
            break;
        r->next_change++;
        const bool is_replaced = r->next_change < r->changes_len && strcmp(c->key, c[1].key) == 0;
        if (is_replaced || c->entry.len == 0)
            continue;
        json_auto_t *entry = NULL;
        code = load_piece(r, &entry, c->entry);
        if (!code)
            code = visit_entry(r, entry);
    }
    return code;
}

static int visit_page(struct reading *r, struct gn_kv_piece piece)
{
    json_auto_t *page = NULL;
    int code = load_piece(r, &page, piece);
    const json_t *entries = json_object_get(page, "entries");
    for (size_t i = 0; i < json_array_size(entries) && !code; i++) {
        json_t *entry = json_array_get(entries, i);
        const char *key = gn_cli_text(entry, "key");
        code = visit_changes_up_to(r, key);
        const bool has_changed = r->next_change > 0 && strcmp(r->changes[r->next_change - 1U].key, key) == 0;
        if (!code && !has_changed)
            code = visit_entry(r, entry);
    }
    return code;
}

static int merge_listing(struct reading *r)
{
    int code = GN_EXIT_DONE;
    if (r->changes_len > 1U)
        qsort(r->changes, r->changes_len, sizeof *r->changes, compare_changes_by_key);
    for (size_t i = 0; i < r->pages_len && !code; i++)
        code = visit_page(r, r->pages[i]);
    return code ? code : visit_changes_up_to(r, NULL);
}

/* ---- The whole listing ---- */

static void free_attempt(struct reading *r)
{
    for (size_t i = 0; i < r->changes_len; i++)
        free(r->changes[i].key);
    gn_alloc_free(NULL, r->changes);
    gn_alloc_free(NULL, r->pages);
    gn_kv_spool_free(r->spool);
}

static int attempt_listing(enum obstacle *obstacle, const struct gn_kv_listing *config, enum method method)
{
    struct reading r = {
        .config = config, .cli = config->cli, .method = method, .spool = gn_kv_spool_new(config->cli->data_dir)};
    int code = r.spool ? read_pages(&r) : fail_for_room(&r);
    if (!code && !r.obstacle)
        code = merge_listing(&r);
    *obstacle = r.obstacle;
    free_attempt(&r);
    return code;
}

int gn_kv_listing_read(const struct gn_kv_listing *config)
{
    enum obstacle obstacle = NO_OBSTACLE;
    int code = attempt_listing(&obstacle, config, CHANGES_AT_THE_END);
    for (unsigned attempts = 1; !code && obstacle == CURSOR_REJECTED && attempts < ATTEMPTS; attempts++)
        code = attempt_listing(&obstacle, config, CHANGES_AFTER_EACH_PAGE);
    if (code || !obstacle)
        return code;

    const char *why = obstacle == OUTRUN ? "the space changes faster than this command can read it"
                                         : "the replica has purged deleted keys during each attempt";
    code = attempt_listing(&obstacle, config, NO_CHANGES);
    if (code)
        return code;
    GN_CHECK(obstacle == NO_OBSTACLE);
    return gn_cli_fail(GN_EXIT_FAILED,
                       "%s: the keys were not read at one moment, because %s. Try again when fewer keys are written",
                       config->cli->command->name, why);
}
