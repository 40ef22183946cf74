/* cli/commands/kv/kv_saved.c - merges the sorted lines of an import with the pages of a listing. */
#include "cli/commands/kv/kv_saved.h"

#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "cli/commands/common/value.h"

/* Finds the versions of keys that are requested in sorted order. */
struct lookup {
    struct gn_cli *cli;
    const struct gn_rpc_target *space;
    json_t *page; /* NULL before the first request. */
    size_t next;  /* The entries of the page before this index sort before the last requested key. */
};

/* Orders keys as a listing does. */
static int compare_keys(struct gn_slice a, struct gn_slice b)
{
    const int order = memcmp(a.data, b.data, a.len < b.len ? a.len : b.len);
    return order ? order : (a.len > b.len) - (a.len < b.len);
}

static int compare_items(const void *left, const void *right)
{
    const struct gn_kv_file_item *x = left, *y = right;
    return compare_keys(x->key, y->key);
}

/* The page starts shortly before `key`, so that a few lines do not cause a listing of a large space. */
static int request_page(struct lookup *l, struct gn_slice key)
{
    struct gn_rpc_target target = *l->space;
    const json_t *entries = json_object_get(l->page, "entries");
    const struct gn_slice last = gn_slice_str(gn_cli_text(json_array_get(entries, l->next - 1U), "key"));
    const struct gn_slice before_key = gn_slice_of(key.data, key.len - 1U);
    GN_CHECK(key.len > 0);
    gn_rpc_target_query(&target, "after", compare_keys(last, before_key) > 0 ? last : before_key);
    json_decref(l->page);
    l->next = 0;
    return gn_cli_request(l->cli, &(struct gn_rpc_request){.method = "GET", .target = target.text},
                          GN_CLI_LOOKUP_TIMEOUT, NULL, &l->page);
}

/* Sets `*version` to the version of the key's live value, or to 0. Returns an exit code. */
static int find_version(struct lookup *l, uint64_t *version, struct gn_slice key)
{
    int code = GN_EXIT_DONE;
    *version = 0;
    while (!code) {
        const json_t *entry = json_array_get(json_object_get(l->page, "entries"), l->next);
        const int order = entry ? compare_keys(gn_slice_str(gn_cli_text(entry, "key")), key) : 0;
        if (!entry && (!l->page || json_is_true(json_object_get(l->page, "more")))) {
            code = request_page(l, key);
        } else if (order < 0) {
            l->next++;
        } else {
            *version = entry && order == 0 ? (uint64_t)json_integer_value(json_object_get(entry, "version")) : 0;
            break;
        }
    }
    return code;
}

int gn_cli_kv_skip_newer(struct gn_cli *cli, struct gn_kv_file_item *items, size_t *len,
                         const struct gn_rpc_target *space, bool is_replicated)
{
    struct lookup l = {.cli = cli, .space = space};
    size_t kept = 0, newer = 0, unchanged = 0;
    int code = GN_EXIT_DONE;
    qsort(items, *len, sizeof *items, compare_items);
    for (size_t i = 0; i < *len && !code; i++) {
        uint64_t live = 0;
        code = items[i].is_saved ? find_version(&l, &live, items[i].key) : GN_EXIT_DONE;
        /* The version of an own key is a counter instead of a time, so any such key may be newer. */
        if (live > items[i].version || (live > 0 && !is_replicated)) {
            newer++;
        } else if (live > 0 && live == items[i].version) {
            unchanged++; /* Writing the value again would replace a newer one that has not arrived yet. */
        } else {
            items[kept] = items[i];
            items[kept++].version = live;
        }
    }
    json_decref(l.page);
    if (code)
        return code;
    *len = kept;
    if (unchanged > 0)
        gn_cli_say(cli, "skipping %zu unchanged key%s", unchanged, gn_cli_plural((double)unchanged));
    if (newer > 0)
        gn_cli_warn("skipping %zu key%s with a newer value than the saved one. To replace newer values, use 'ghostnet "
                    "kv import --overwrite'",
                    newer, gn_cli_plural((double)newer));
    return GN_EXIT_DONE;
}
