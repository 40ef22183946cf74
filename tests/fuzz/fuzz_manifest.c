/* tests/fuzz/fuzz_manifest.c - manifests from strangers: accepted bytes are exactly the encoding of what they list. */
#include <string.h>

#include "base/check.h"
#include "base/name.h"
#include "node/files/fetch/tree.h"
#include "overlay/files/manifest.h"
#include "tests/support/fuzz.h"

/* Returns the depth after following `path` from `depth`, or -1 if the path leaves the folder. */
static int follow_path(int depth, struct gn_slice path)
{
    for (size_t at = 0, len = 0; depth >= 0 && at < path.len; at += len + 1U) {
        const uint8_t *slash = memchr(path.data + at, '/', path.len - at);
        len = (slash ? (size_t)(slash - path.data) : path.len) - at;
        if (len > 2U || memcmp(path.data + at, "..", len) != 0)
            depth++;
        else if (len == 2U)
            depth--;
    }
    return depth;
}

static void check_links(const struct gn_manifest *m)
{
    struct gn_files_selection all;
    struct gn_files_tree tree;
    GN_CHECK(gn_files_selection_init(&all, gn_alloc_default(), m, NULL) == GN_OK);
    GN_CHECK(gn_files_tree_init(&tree, &all) == GN_OK);
    for (const struct gn_manifest_entry *e = tree.entries; e < tree.entries + tree.len; e++) {
        GN_CHECK(gn_files_tree_find(&tree, e->path) == e);
        if (e->type == GN_MANIFEST_SYMLINK && gn_files_tree_confines(&tree, e, NULL, NULL))
            GN_CHECK(e->target.data[0] != '/' && follow_path(follow_path(0, e->path) - 1, e->target) >= 0);
    }
    gn_files_tree_fini(&tree);
    gn_files_selection_fini(&all);
}

/* Only a link can add entries to those that the pattern selects. */
static void check_implied(const struct gn_manifest *m)
{
    struct gn_files_selection some;
    struct gn_manifest_entry e;
    uint32_t count = 0, links = 0, implied = 0;
    const enum gn_err err = gn_files_selection_init(&some, gn_alloc_default(), m, "*[a-m]");
    GN_CHECK(err == GN_OK || err == GN_E_NOT_FOUND);
    for (size_t end = 0; gn_files_selection_next(&some, &e, &end); count++) {
        const bool is_implied = gn_files_selection_is_marked(&some, some.next.index - 1U, GN_FILES_IMPLIED);
        implied += is_implied;
        links += e.type == GN_MANIFEST_SYMLINK && !is_implied;
    }
    GN_CHECK(count == some.count && (implied == 0 || links > 0));
    gn_files_selection_fini(&some);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct gn_manifest m;
    struct gn_manifest_entry e;
    struct gn_manifest_builder b;
    uint32_t entries = 0;
    GN_CHECK(!gn_manifest_entry_decode(&e, gn_slice_of(data, size)) || gn_manifest_entry_size(&e) == size);
    if (gn_manifest_open(&m, gn_slice_of(data, size)) != GN_OK) {
        GN_CHECK(m.entries == 0 && m.bytes.len == 0);
        return 0;
    }
    gn_manifest_builder_init(&b, gn_alloc_default());
    for (size_t at = 0; gn_manifest_next(&m, &e, &at); entries++) {
        struct gn_manifest_entry alone;
        const size_t len = gn_manifest_entry_size(&e);
        GN_CHECK(gn_name_path_ok(e.path));
        GN_CHECK(gn_manifest_entry_decode(&alone, gn_slice_of(data + at - len, len)) &&
                 gn_slice_eq(alone.path, e.path));
        GN_CHECK(gn_manifest_builder_add(&b, &e) == GN_OK);
    }
    GN_CHECK(entries == m.entries);
    GN_CHECK(gn_slice_eq(gn_manifest_builder_bytes(&b), gn_slice_of(data, size)));
    gn_manifest_builder_fini(&b);
    check_links(&m);
    check_implied(&m);
    return 0;
}
