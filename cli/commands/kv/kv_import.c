/* cli/commands/kv/kv_import.c - checks a file of keys, and stores the keys in batches. */
#include <fnmatch.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "base/os_clock.h"
#include "cli/commands/common/names.h"
#include "cli/commands/common/value.h"
#include "cli/commands/kv/kv_bulk.h"
#include "cli/commands/kv/kv_saved.h"
#include "cli/commands/kv/own_keys.h"
#include "node/spaces/replica/cipher.h"
#include "overlay/spaces/ticket.h"
#include "rpc/api/kv_batch.h"
#include "rpc/json/kv_file.h"

/* Upper bound on the JSON size in bytes of one batch operation, without its key and value. */
#define OPERATION_OVERHEAD 96U
#define BATCH_TIMEOUT GN_SECONDS(60)
#define WARNINGS_SHOWN 20U

struct limits {
    size_t key, value;
    uint64_t ttl_s;
};

struct import {
    struct gn_cli *cli;
    const char *file; /* The name of the input file as it appears in messages. */
    gn_cli_kv_target_fn target_of;
    struct gn_rpc_target space;
    bool is_replicated, is_sealed, has_cipher, has_saved;
    struct gn_cipher cipher;
    struct limits limits;
    uint64_t ttl_s; /* Time to live in seconds from the option --ttl, or 0 if the option is absent. */
    struct gn_kv_file_item *items;
    size_t len, cap;
    size_t stored;
};

static int fail_for_memory(const struct import *im)
{
    return gn_cli_fail(GN_EXIT_FAILED, "%s: out of memory", im->cli->command->name);
}

/* ---- Checking the file ---- */

static int read_value_limit(struct import *im, const char *space)
{
    json_t *answer = NULL, *replica = NULL;
    size_t i = 0;
    const int code = gn_cli_request(im->cli, &(struct gn_rpc_request){.method = "GET", .target = "/v1/replicas"},
                                    GN_CLI_LOOKUP_TIMEOUT, NULL, &answer);
    json_array_foreach(json_object_get(answer, "replicas"), i, replica)
    {
        if (strcmp(gn_cli_text(replica, "id"), space) == 0 && gn_cli_number(replica, "value_max") > 0)
            im->limits.value = (size_t)gn_cli_number(replica, "value_max");
    }
    json_decref(answer);
    return code;
}

/* Asks the node whether the import's destination is a replicated space, and sets the limits on key size, value size
 * and time to live accordingly. */
static int inspect_space(struct import *im)
{
    json_t *answer = NULL, *space = NULL;
    size_t i = 0;
    const char *wanted = strrchr(im->space.text, '/') + 1;
    if (gn_cli_is_default_space(wanted)) { /* That space may not exist yet. */
        im->is_replicated = true;
        im->limits = (struct limits){GN_KV_ENTRY_KEY_MAX, GN_KV_ENTRY_VALUE_MAX, GN_API_KV_TTL_MAX_S};
        return GN_EXIT_DONE;
    }
    im->limits = (struct limits){GN_RECORD_SALT_MAX - 1U, GN_KV_ENTRY_VALUE_MAX, GN_RECORD_TTL_MAX};
    const int code = gn_cli_request(im->cli, &(struct gn_rpc_request){.method = "GET", .target = "/v1/spaces"},
                                    GN_CLI_LOOKUP_TIMEOUT, NULL, &answer);
    json_array_foreach(json_object_get(answer, "spaces"), i, space)
    {
        if (strcmp(gn_cli_text(space, "id"), wanted) != 0)
            continue;
        im->is_replicated = true;
        im->is_sealed = json_is_true(json_object_get(space, "sealed"));
        im->limits = im->is_sealed ? (struct limits){GN_CIPHER_NAME_MAX, GN_CIPHER_VALUE_MAX, GN_API_KV_TTL_MAX_S}
                                   : (struct limits){GN_KV_ENTRY_KEY_MAX, GN_KV_ENTRY_VALUE_MAX, GN_API_KV_TTL_MAX_S};
    }
    json_decref(answer);
    return im->is_replicated ? read_value_limit(im, wanted) : code;
}

/* Returns the time to live in seconds to request for `item`, or 0 to use the node's default. */
static uint64_t ttl_of(const struct import *im, const struct gn_kv_file_item *item)
{
    const gn_wall_s now = gn_os_clock_wall();
    if (item->expires)
        return item->expires > now ? item->expires - now : 1U;
    return item->ttl_s ? item->ttl_s : im->ttl_s;
}

/* Returns true if the key of `item` has the form ID/KEY, and so selects its own destination. */
static bool names_space(const struct import *im, const struct gn_kv_file_item *item)
{
    struct gn_id space;
    return !gn_cli_value(im->cli, "space") && item->key.len > GN_ID_TEXT_LEN + 1U &&
           item->key.data[GN_ID_TEXT_LEN] == '/' &&
           gn_id_parse(&space, (const char *)item->key.data, GN_ID_TEXT_LEN) == GN_OK;
}

/* A batch belongs to one replicated space. */
static bool can_use_batches(const struct import *im)
{
    for (size_t i = 0; i < im->len; i++)
        if (names_space(im, &im->items[i]))
            return false;
    return im->is_replicated;
}

/* Returns false and sets f->problem if the node would refuse `item`. */
static bool check_item(const struct import *im, struct gn_kv_file *f, const struct gn_kv_file_item *item)
{
    const size_t key_max = names_space(im, item) ? GN_ID_TEXT_LEN + 1U + GN_KV_ENTRY_KEY_MAX : im->limits.key;
    if (item->key.len > key_max)
        (void)snprintf(f->problem, sizeof f->problem, "the key has %zu bytes, and the limit is %zu", item->key.len,
                       key_max);
    else if (item->value.len > im->limits.value)
        (void)snprintf(f->problem, sizeof f->problem, "the value has %zu bytes, and the limit is %zu%s",
                       item->value.len, im->limits.value,
                       item->value.len <= GN_KV_LARGE_VALUE_MAX ? ". " GN_KV_LARGE_ADVICE : "");
    else if (ttl_of(im, item) > im->limits.ttl_s)
        (void)snprintf(f->problem, sizeof f->problem,
                       "the key's time to live is too long: expected a ttl of at most %llu seconds",
                       (unsigned long long)im->limits.ttl_s);
    else
        return true;
    return false;
}

/* Gets the encryption key of the space from a read ticket. */
static int load_cipher(struct import *im)
{
    char target[GN_ID_TEXT_LEN + 32U];
    struct gn_kv_ticket ticket;
    json_t *answer = NULL;
    (void)snprintf(target, sizeof target, "/v1/spaces/%.52s/tickets", strrchr(im->space.text, '/') + 1);
    const int code = gn_cli_post(im->cli, &(struct gn_rpc_request){.target = target}, GN_CLI_LOOKUP_TIMEOUT,
                                 json_pack("{ss}", "right", "read"), &answer);
    const char *text = gn_cli_text(answer, "ticket");
    im->has_cipher = !code && gn_kv_ticket_parse(&ticket, text, strlen(text)) == GN_OK;
    if (im->has_cipher)
        gn_cipher_init(&im->cipher, &ticket.space, ticket.seal_key);
    gn_kv_ticket_wipe(&ticket);
    json_decref(answer);
    return code;
}

/* Decrypts `item` in the text of `f`, where the shorter plaintext fits. Sets f->problem if it returns false. */
static bool decrypt_item(const struct import *im, struct gn_kv_file *f, struct gn_kv_file_item *item)
{
    uint8_t name_bytes[GN_KV_ENTRY_KEY_MAX], *value_bytes = malloc(item->value.len + 1U);
    struct gn_slice name, value;
    const bool is_intact = value_bytes && im->has_cipher &&
                           !gn_cipher_show_name(&im->cipher, name_bytes, &name, item->key) &&
                           !gn_cipher_show_value(&im->cipher, value_bytes, &value, item->key, item->value);
    if (is_intact) {
        uint8_t *to = f->end - (f->end - item->key.data);
        item->key = gn_slice_of(memcpy(to, name.data, name.len), name.len);
        item->value = gn_slice_of(memcpy(to + name.len, value.data, value.len), value.len);
    } else {
        (void)snprintf(f->problem, sizeof f->problem, "cannot decrypt the line: %s",
                       value_bytes ? "expected an intact entry of this space" : "out of memory");
    }
    free(value_bytes);
    return is_intact;
}

static bool add_item(struct import *im, const struct gn_kv_file_item *item)
{
    if (GN_ARRAY_RESERVE(NULL, &im->items, &im->cap, im->len + 1U, 1024U, SIZE_MAX))
        return false;
    im->items[im->len++] = *item;
    return true;
}

/* Formats the position of `item` for a message. The entries of a JSON array can all be on one line. */
static const char *position_of(char out[40], const struct gn_kv_file_item *item)
{
    if (item->entry)
        (void)snprintf(out, 40, "%u: entry %u", item->line, item->entry);
    else
        (void)snprintf(out, 40, "%u", item->line);
    return out;
}

/* Returns true if the item must not replace a newer value. Older files of unsent writes have only their name to show
 * that their lines are saved. */
static bool is_guarded(const struct import *im, const struct gn_kv_file_item *item)
{
    const bool is_saved = item->is_saved || (item->version > 0 && fnmatch("*unsent-*.jsonl", im->file, 0) == 0);
    return is_saved && !gn_cli_value(im->cli, "overwrite");
}

static int parse_file(struct import *im, struct gn_kv_file *f)
{
    struct gn_kv_file_item item;
    size_t expired = 0, leased = 0, warnings = 0;
    char position[40];
    for (enum gn_err err; (err = gn_kv_file_next(f, &item)) != GN_E_NOT_FOUND;) {
        const int code = !err && item.is_sealed && !im->has_cipher ? load_cipher(im) : GN_EXIT_DONE;
        if (code)
            return code;
        if (err || (item.is_sealed && !decrypt_item(im, f, &item)) || !check_item(im, f, &item))
            return gn_cli_fail(GN_EXIT_USAGE, "%s:%s: %s. No keys were stored", im->file, position_of(position, &item),
                               f->problem);
        if (item.warning && warnings++ < WARNINGS_SHOWN)
            gn_cli_warn("%s:%s: %s", im->file, position_of(position, &item), item.warning);
        item.is_saved = is_guarded(im, &item);
        im->has_saved |= item.is_saved && item.key.len > 0;
        if (item.expires && item.expires <= gn_os_clock_wall())
            expired++;
        else if (item.is_leased && !im->ttl_s) /* Nothing would delete the key when its owner ends. */
            leased++;
        else if (item.key.len && !add_item(im, &item))
            return fail_for_memory(im);
    }
    if (gn_kv_file_ambiguity(f))
        return gn_cli_fail(GN_EXIT_USAGE, "%s: %s. No keys were stored", im->file, gn_kv_file_ambiguity(f));
    if (im->len + expired + leased == 0)
        gn_cli_warn("%s has no keys. Check the program that produced the input", im->file);
    if (warnings > WARNINGS_SHOWN)
        gn_cli_warn("%s: %zu more warning%s not shown", im->file, warnings - WARNINGS_SHOWN,
                    gn_cli_plural((double)(warnings - WARNINGS_SHOWN)));
    if (expired)
        gn_cli_say(im->cli, "skipping %zu expired key%s", expired, gn_cli_plural((double)expired));
    if (leased)
        gn_cli_warn("%s: skipping %zu key%s with a lease or a session, whose expiry time the file lacks. With --ttl, "
                    "all keys of the file are stored for that time",
                    im->file, leased, gn_cli_plural((double)leased));
    return GN_EXIT_DONE;
}

/* Orders items by their position in the file, into which their keys point. */
static int compare_positions(const void *left, const void *right)
{
    const struct gn_kv_file_item *x = left, *y = right;
    return (x->key.data > y->key.data) - (x->key.data < y->key.data);
}

static int compare_keys_and_positions(const void *left, const void *right)
{
    const struct gn_kv_file_item *x = left, *y = right;
    if (x->key.len != y->key.len)
        return x->key.len < y->key.len ? -1 : 1;
    const int order = memcmp(x->key.data, y->key.data, x->key.len);
    return order ? order : compare_positions(left, right);
}

/* If a key appears on several lines of the file, keeps only the last of those lines, because a batch must not
 * contain a key twice. */
static void drop_repeated_keys(struct import *im)
{
    size_t kept = 0;
    unsigned dropped = 0, replacement = 0;
    qsort(im->items, im->len, sizeof *im->items, compare_keys_and_positions);
    for (size_t i = 0; i < im->len; i++) {
        if (i + 1U == im->len || !gn_slice_eq(im->items[i].key, im->items[i + 1U].key)) {
            im->items[kept++] = im->items[i];
        } else if (dropped == 0) {
            dropped = im->items[i].line;
            replacement = im->items[i + 1U].line;
        }
    }
    if (dropped)
        gn_cli_warn("%s:%u: this key is also on line %u. The last value of a repeated key is stored", im->file,
                    replacement, dropped);
    im->len = kept;
}

/* Removes the items that must not be stored, and leaves the others in the order of the file. */
static int select_items(struct import *im)
{
    int code = GN_EXIT_DONE;
    if (im->len == 0)
        return code;
    drop_repeated_keys(im);
    if (im->has_saved)
        code = gn_cli_kv_skip_newer(im->cli, im->items, &im->len, &im->space, im->is_replicated);
    qsort(im->items, im->len, sizeof *im->items, compare_positions);
    return code;
}

/* ---- Storing the keys ---- */

/* Stores the next key with a separate PUT request. */
static int store_one(struct import *im)
{
    const struct gn_kv_file_item *item = &im->items[im->stored];
    struct gn_rpc_target target;
    struct gn_rpc_request request = {.method = "PUT"};
    char key[GN_ID_TEXT_LEN + GN_KV_ENTRY_KEY_MAX + 2U], ttl[24];
    json_t *answer = NULL;
    (void)snprintf(key, sizeof key, "%.*s", (int)item->key.len, (const char *)item->key.data);
    (void)snprintf(ttl, sizeof ttl, "%llu", (unsigned long long)ttl_of(im, item));
    int code = im->target_of(im->cli, &target, key);
    if (code)
        return code;
    gn_rpc_target_query(&target, "ttl", gn_slice_str(ttl));
    code = gn_cli_add_wait(im->cli, &target, &request);
    if (!code)
        code = gn_cli_send_value(im->cli, &request, &target, item->value, &answer);
    if (!code && im->cli->json)
        gn_cli_print_json(answer);
    im->stored += !code;
    json_decref(answer);
    return code;
}

/* Returns a JSON array of write operations for as many keys from index `first` as fit into one batch request.
 * Returns NULL if memory runs out. */
static json_t *next_operations(const struct import *im, size_t first)
{
    json_t *operations = json_array();
    size_t bytes = OPERATION_OVERHEAD;
    for (size_t i = first; i < im->len && i - first < GN_API_KV_BATCH_MAX; i++) {
        const struct gn_kv_file_item *item = &im->items[i];
        const uint64_t ttl_s = ttl_of(im, item);
        /* JSON escaping can expand each byte of a key to six bytes, and each byte of a value to two bytes. */
        bytes += OPERATION_OVERHEAD + 6U * item->key.len + 2U * item->value.len;
        if (bytes > GN_API_KV_BATCH_BYTES)
            break;
        json_t *op = gn_kv_file_json(item->key, item->value);
        /* The condition protects a value that is written after the comparison with the saved line. */
        if (json_array_append_new(operations, op) ||
            (item->is_saved && json_object_set_new(op, "if_version", json_integer((json_int_t)item->version))) ||
            (ttl_s && json_object_set_new(op, "ttl", json_integer((json_int_t)ttl_s)))) {
            json_decref(operations);
            return NULL;
        }
    }
    return operations;
}

/* Prints one line for each key of a batch, with the fields that `kv put --json` prints for a single key. */
static void print_versions(const json_t *operations, const json_t *answer)
{
    for (size_t i = 0; i < json_array_size(operations); i++) {
        const json_int_t ttl_s = json_integer_value(json_object_get(json_array_get(operations, i), "ttl"));
        json_t *line = json_pack("{s:O,s:I,s:O}", "version", json_array_get(json_object_get(answer, "versions"), i),
                                 "expires", ttl_s ? (json_int_t)gn_os_clock_wall() + ttl_s : 0, "replicas",
                                 json_object_get(answer, "replicas"));
        if (line)
            gn_cli_print_json(line);
        json_decref(line);
    }
}

struct batch {
    const struct import *im;
    size_t first; /* The index of the batch's first key. */
    json_t *body;
    char *text; /* The encoded body, or NULL if memory has run out. */
};

static void *encode_batch(void *data)
{
    struct batch *b = data;
    b->body = json_pack("{s:o}", "operations", next_operations(b->im, b->first));
    b->text = b->body ? json_dumps(b->body, JSON_COMPACT) : NULL;
    return NULL;
}

static void free_batch(struct batch *b)
{
    json_decref(b->body);
    free(b->text);
}

static int send_batch(struct import *im, const json_t *operations, const char *text)
{
    struct gn_rpc_target target = im->space;
    json_t *answer = NULL;
    struct gn_rpc_request request = {.method = "POST", .target = target.text, .body = gn_slice_str(text)};
    if (json_array_size(operations) < im->len) /* The keys of one request have nothing in common. */
        gn_rpc_target_query(&target, "independent", gn_slice_str("1"));
    int code = gn_cli_add_wait(im->cli, &target, &request);
    if (!code)
        code = gn_cli_request(im->cli, &request, BATCH_TIMEOUT, NULL, &answer);
    if (!code && im->cli->json)
        print_versions(operations, answer);
    im->stored += code ? 0 : json_array_size(operations);
    json_decref(answer);
    return code;
}

/* A second thread encodes the next batch while the node stores the current one. The next batch is sent only after the
 * response, so that a failed import has stored no key beyond the failed batch. */
static int store_batches(struct import *im)
{
    struct batch current = {.im = im};
    int code = GN_EXIT_DONE;
    (void)encode_batch(&current);
    while (!code && im->stored < im->len) {
        const json_t *operations = json_object_get(current.body, "operations");
        struct batch next = {.im = im, .first = current.first + json_array_size(operations)};
        pthread_t encoder;
        const bool is_ahead = next.first < im->len && pthread_create(&encoder, NULL, encode_batch, &next) == 0;
        code = current.text ? send_batch(im, operations, current.text) : fail_for_memory(im);
        free_batch(&current);
        if (is_ahead)
            (void)pthread_join(encoder, NULL);
        else
            (void)encode_batch(&next);
        current = next;
    }
    free_batch(&current);
    return code;
}

static int store_all(struct import *im)
{
    int code = can_use_batches(im) ? store_batches(im) : GN_EXIT_DONE;
    while (!code && im->stored < im->len)
        code = store_one(im);
    if (code)
        return gn_cli_fail(
            code, "%s:%u: the import stopped at this line, after %zu of %zu keys. You can safely run the import again",
            im->file, im->items[im->stored].line, im->stored, im->len);
    gn_cli_say(im->cli, "%zu key%s stored", im->stored, gn_cli_plural((double)im->stored));
    if (im->stored > 0 && !gn_cli_value(im->cli, "space"))
        gn_cli_say(im->cli, "keys without a space are in this node's default space");
    if (im->stored > 0 && !im->is_replicated)
        gn_cli_say(im->cli, GN_CLI_NETWORK_READS " these keys and their values");
    return GN_EXIT_DONE;
}

static enum gn_kv_file_mode mode_of(const struct gn_cli *cli)
{
    if (gn_cli_value(cli, "literal"))
        return GN_KV_FILE_LITERAL;
    return gn_cli_value(cli, "from") ? GN_KV_FILE_LENIENT : GN_KV_FILE_STRICT;
}

static int read_values_option(const struct gn_cli *cli, enum gn_kv_file_values *out)
{
    const char *text = gn_cli_value(cli, "values");
    if (!text)
        *out = GN_KV_VALUES_BY_FORM;
    else if (strcmp(text, "base64") == 0)
        *out = GN_KV_VALUES_BASE64;
    else if (strcmp(text, "plain") == 0)
        *out = GN_KV_VALUES_PLAIN;
    else
        return gn_cli_fail(GN_EXIT_USAGE, "invalid --values '%.40s': expected base64 or plain", text);
    return GN_EXIT_DONE;
}

int gn_cli_kv_import(struct gn_cli *cli, const char *path, gn_cli_kv_target_fn target_of)
{
    const bool from_stdin = strcmp(path, "-") == 0;
    struct import im = {.cli = cli, .file = from_stdin ? "stdin" : path, .target_of = target_of};
    uint8_t *text = NULL;
    size_t len = 0;
    enum gn_kv_file_values values = GN_KV_VALUES_BY_FORM;
    int code = read_values_option(cli, &values);
    if (!code)
        code = target_of(cli, &im.space, NULL);
    if (!code)
        code = gn_cli_read_ttl(cli, &im.ttl_s);
    if (!code)
        code = gn_cli_expect_stdin(cli, from_stdin ? "one KEY=VALUE per line" : NULL);
    if (!code)
        code = gn_cli_read_text(&text, &len, path);
    if (!code)
        code = inspect_space(&im);
    if (!code)
        code = parse_file(
            &im,
            &(struct gn_kv_file){
                .at = text, .end = text + len, .mode = mode_of(cli), .values = values, .accepts_sealed = im.is_sealed});
    if (!code)
        code = select_items(&im);
    if (!code)
        code = store_all(&im);
    gn_cipher_wipe(&im.cipher);
    free(im.items);
    free(text);
    return code;
}
