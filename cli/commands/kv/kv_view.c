/* cli/commands/kv/kv_view.c - lists the keys of a prefix, and merges them with the expired keys that must be kept. */
#include "cli/commands/kv/kv_view.h"

#include <stdlib.h>
#include <string.h>

#include "base/os_clock.h"
#include "cli/commands/kv/kv_bulk.h"
#include "cli/commands/kv/kv_listing.h"
#include "rpc/api/replicas.h"
#include "rpc/json/json.h"

struct gn_kv_view {
    struct gn_cli *cli;
    struct gn_rpc_target listing;
    const char *prefix, *self;
    json_t *entries;   /* The API's entries, sorted by key. A kept one has `missed_ms`, the time when it vanished. */
    json_t *content;   /* An object with the value of each entry. Both are NULL before the first update. */
    json_t *deletions; /* An object with the keys that have ended for certain since the last update. */
    struct gn_kv_proof needs;
    bool has_synced, is_started_offline;
};

struct gn_kv_view *gn_kv_view_new(struct gn_cli *cli, const char *space, const char *prefix, const char *self)
{
    struct gn_kv_view *v = malloc(sizeof *v);
    if (!v)
        return NULL;
    /* A replica that was off for a while has none of the held keys, so the first list needs a sync too. */
    *v = (struct gn_kv_view){
        .cli = cli, .prefix = prefix, .self = self, .deletions = json_object(), .needs.kind = GN_KV_PROOF_ANY_MEMBER};
    gn_rpc_target_init(&v->listing, "/v1/spaces/");
    gn_rpc_target_raw(&v->listing, space);
    gn_rpc_target_raw(&v->listing, "/entries?hosts=1");
    return v;
}

void gn_kv_view_free(struct gn_kv_view *v)
{
    if (!v)
        return;
    json_decref(v->entries);
    json_decref(v->content);
    json_decref(v->deletions);
    free(v);
}

void gn_kv_view_note_change(struct gn_kv_view *v, const json_t *change)
{
    const char *key = gn_cli_text(change, "key");
    const bool has_ended =
        json_is_true(json_object_get(change, "deleted")) && !json_is_true(json_object_get(change, "renewed"));
    if (has_ended && json_object_get(v->content, key)) /* Without memory, the key is kept like a held key. */
        (void)json_object_set_new(v->deletions, key, json_true());
    else
        (void)json_object_del(v->deletions, key);
}

static const char *key_at(const json_t *entries, size_t i)
{
    return gn_cli_text(json_array_get(entries, i), "key");
}

static int fail_without_memory(void)
{
    return gn_cli_fail(GN_EXIT_FAILED, "kv watch: out of memory");
}

struct collection {
    json_t *entries;
    size_t bytes;
    bool has_parts; /* True if the replica may have had parts of batches at the last page. */
};

static void note_parts(void *data, const json_t *page, bool)
{
    ((struct collection *)data)->has_parts = strcmp(gn_cli_text(page, "behind"), GN_API_SPACE_PARTS) == 0;
}

static int collect_entry(void *data, json_t *entry, json_int_t)
{
    struct collection *c = data;
    c->bytes += strlen(gn_cli_text(entry, "key")) + strlen(gn_cli_text(entry, "value_base64")) / 4U * 3U;
    if (c->bytes > GN_KV_VIEW_BYTES_MAX)
        return gn_cli_fail(GN_EXIT_REFUSED,
                           "kv watch: the keys and values exceed 32 MiB, which is the limit of --exec");
    return json_array_append(c->entries, entry) == 0 ? GN_EXIT_DONE : fail_without_memory();
}

/* Appends the replica's entries to `live`. */
static int read_entries(const struct gn_kv_view *v, json_t *live)
{
    struct collection c = {.entries = live};
    const int code = gn_kv_listing_read(&(struct gn_kv_listing){.cli = v->cli,
                                                                .target = &v->listing,
                                                                .prefix = v->prefix,
                                                                .on_page = note_parts,
                                                                .on_entry = collect_entry,
                                                                .data = &c});
    if (!code && c.has_parts) /* The command could install a private key beside the wrong certificate. */
        return gn_cli_fail(GN_EXIT_FAILED, "kv watch: the command must wait, because " GN_API_SPACE_PARTS ". Retrying");
    return code;
}

static bool is_from(const json_t *entry, const char *node)
{
    return strcmp(gn_cli_text(entry, "node"), node) == 0;
}

/* Returns true if another node may be renewing `entry`, even if no renewal reaches this node. */
static bool may_be_renewed(const struct gn_kv_view *v, const json_t *entry)
{
    return gn_cli_number(entry, "expires") != 0 && !is_from(entry, v->self) &&
           !json_object_get(v->deletions, gn_cli_text(entry, "key"));
}

/* Renewals cause no read, so the versions of kept entries can be outdated, and only break a tie. */
static bool has_lasted_longer(const json_t *entry, const json_t *other)
{
    const double later_ms = gn_cli_number(entry, "missed_ms") - gn_cli_number(other, "missed_ms");
    return later_ms != 0 ? later_ms > 0 : gn_cli_number(entry, "version") > gn_cli_number(other, "version");
}

/* Appends the live entries and the entries that must be kept to `out`, in sorted order. Sets `*kept` to the kept entry
 * that has expired last, whose writer is the most likely to respond. Returns false if there is no memory. */
static bool merge_entries(const struct gn_kv_view *v, json_t *out, const json_t **kept, const json_t *live)
{
    const json_int_t now_ms = (json_int_t)gn_os_clock_wall_ms();
    size_t next = 0, i = 0;
    json_t *old = NULL;
    int failed = 0;
    json_array_foreach(v->entries, i, old)
    {
        const char *key = gn_cli_text(old, "key");
        while (next < json_array_size(live) && strcmp(key_at(live, next), key) < 0)
            failed |= json_array_append(out, json_array_get(live, next++));
        if (strcmp(key_at(live, next), key) == 0 || !may_be_renewed(v, old))
            continue;
        failed |= json_array_append(out, old);
        if (!json_object_get(old, "missed_ms"))
            failed |= json_object_set_new(old, "missed_ms", json_integer(now_ms));
        if (has_lasted_longer(old, *kept))
            *kept = old;
    }
    while (next < json_array_size(live))
        failed |= json_array_append(out, json_array_get(live, next++));
    return !failed;
}

/* Returns true if another node has renewed a key after `kept` fell silent. Renewals are a third of the time to live
 * apart, so a cut would have begun at least two thirds of that time before the expiry. */
static bool has_later_renewal(const struct gn_kv_view *v, const json_t *live, const json_t *kept)
{
    const double ttl_ms = gn_cli_number(kept, "expires") * 1000 - gn_cli_number(kept, "written_ms");
    const double silent_ms = gn_cli_number(kept, "missed_ms") - ttl_ms / 2;
    for (size_t i = 0; i < json_array_size(live); i++) {
        const json_t *entry = json_array_get(live, i);
        if (may_be_renewed(v, entry) && gn_cli_number(entry, "written_ms") > silent_ms)
            return true;
    }
    return false;
}

static bool has_other_renewer(const struct gn_kv_view *v, const json_t *entries, const char *node)
{
    for (size_t i = 0; i < json_array_size(entries); i++)
        if (may_be_renewed(v, json_array_get(entries, i)) && !is_from(json_array_get(entries, i), node))
            return true;
    return false;
}

/* Returns the sync that allows the view to drop the kept keys, of which `kept` has expired last. */
static struct gn_kv_proof choose_proof(const struct gn_kv_view *v, const json_t *kept, const json_t *merged,
                                       const json_t *live)
{
    const char *writer = gn_cli_text(kept, "node");
    /* If only one node has fallen silent, its failure is more likely than a cut. That guess must not empty the list. */
    const bool is_single_failure = json_array_size(live) > 0 && !has_other_renewer(v, merged, writer);
    if (is_single_failure || has_later_renewal(v, live, kept))
        return (struct gn_kv_proof){.kind = GN_KV_PROOF_ANY_MEMBER};
    struct gn_kv_proof proof = {.kind = GN_KV_PROOF_WRITER};
    (void)snprintf(proof.writer, sizeof proof.writer, "%s", writer);
    return proof;
}

static bool adopt_entries(struct gn_kv_view *v, json_t *entries)
{
    json_auto_t *content = json_object();
    for (size_t i = 0; i < json_array_size(entries); i++)
        if (json_object_set(content, key_at(entries, i), json_object_get(json_array_get(entries, i), "value_base64")))
            return false;
    json_decref(v->entries);
    json_decref(v->content);
    v->entries = json_incref(entries);
    v->content = json_incref(content);
    (void)json_object_clear(v->deletions);
    return true;
}

bool gn_kv_view_start_offline(struct gn_kv_view *v)
{
    if (v->has_synced || v->is_started_offline)
        return false;
    v->is_started_offline = true;
    return true;
}

int gn_kv_view_update(struct gn_kv_view *v, struct gn_kv_proof proof)
{
    if (!v->has_synced && !v->is_started_offline && proof.kind == GN_KV_PROOF_NONE)
        return GN_EXIT_DONE;
    json_auto_t *live = json_array(), *merged = json_array();
    const json_t *kept = NULL;
    const int code = read_entries(v, live);
    if (code)
        return code;
    if (!merge_entries(v, merged, &kept, live))
        return fail_without_memory();

    const struct gn_kv_proof needs = kept ? choose_proof(v, kept, merged, live) : GN_KV_NO_PROOF;
    const bool keeps_keys = proof.kind < needs.kind;
    if (!adopt_entries(v, keeps_keys ? merged : live))
        return fail_without_memory();
    v->has_synced |= proof.kind != GN_KV_PROOF_NONE;
    v->needs = keeps_keys ? needs : GN_KV_NO_PROOF;
    if (!v->has_synced) /* Any member can have keys that this node has missed. */
        v->needs = (struct gn_kv_proof){.kind = GN_KV_PROOF_ANY_MEMBER};
    return GN_EXIT_DONE;
}

struct gn_kv_proof gn_kv_view_needs(const struct gn_kv_view *v)
{
    return v->needs;
}

json_t *gn_kv_view_content(const struct gn_kv_view *v)
{
    return v->has_synced || json_object_size(v->content) > 0 ? v->content : NULL;
}

static int append_text(const char *text, size_t len, void *buffer)
{
    return gn_buffer_append(buffer, NULL, text, len) ? 0 : -1;
}

bool gn_kv_view_export(const struct gn_kv_view *v, struct gn_buffer *out)
{
    for (size_t i = 0; i < json_array_size(v->entries); i++) {
        json_auto_t *line = gn_cli_kv_export_line(json_array_get(v->entries, i));
        if (!line || json_dump_callback(line, append_text, out, GN_JSON_PRINTED) != 0 || append_text("\n", 1, out) != 0)
            return false;
    }
    return true;
}
