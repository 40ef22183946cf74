/* cli/sim/settings.c - the simulator's option --set, and the fields that identify the result of a run. */
#include <sodium.h>
#include <string.h>

#include "base/check.h"
#include "cli/sim/cli_sim.h"
#include "rpc/json/json.h"

size_t gn_cli_sim_changes(const struct gn_cli *cli, const char *out[GN_CLI_GIVEN_MAX])
{
    size_t len = 0;

    for (size_t i = 0; i < cli->given_len; i++) {
        if (strcmp(cli->given[i].option->name, "set") == 0) {
            out[len++] = cli->given[i].value;
        }
    }
    return len;
}

void gn_cli_sim_hash(char out[GN_CLI_SIM_HASH_MAX], struct gn_slice bytes)
{
    uint8_t hash[crypto_generichash_BYTES];

    (void)crypto_generichash(hash, sizeof hash, bytes.data, bytes.len, NULL, 0);
    (void)sodium_bin2hex(out, GN_CLI_SIM_HASH_MAX, hash, GN_CLI_SIM_HASH_MAX / 2U);
}

/* Lists the fields that hold only a placeholder, because the run had no samples for them. */
static json_t *list_not_measured(const json_t *document)
{
    static const struct {
        const char *object, *field, *samples;
    } fields[] = {{"lookups", "p50_ms", "judged"},          {"lookups", "p95_ms", "judged"},
                  {"lookups", "mean_hops", "judged"},       {"values", "read_p50_ms", "reads_found"},
                  {"values", "read_p95_ms", "reads_found"}, {"values", "overlap_percent", "acknowledged"},
                  {"values", "lost", "acknowledged"},       {"values", "put_p50_ms", "acknowledged"},
                  {"values", "put_p95_ms", "acknowledged"}, {"partitions", "whole_s", "whole"}};
    json_t *list = json_array();

    for (size_t i = 0; i < GN_ARRAY_LEN(fields); i++) {
        const json_t *object = json_object_get(document, fields[i].object);
        if (json_object_get(object, fields[i].field) &&
            json_integer_value(json_object_get(object, fields[i].samples)) == 0) {
            (void)json_array_append_new(list, json_sprintf("%s.%s", fields[i].object, fields[i].field));
        }
    }
    return list;
}

void gn_cli_sim_label_result(json_t *document, const struct gn_cli *cli, const char *settings_hash,
                             const char *ended_early)
{
    const char *changes[GN_CLI_GIVEN_MAX];
    size_t len = gn_cli_sim_changes(cli, changes);
    json_t *list = len > 0 ? json_array() : NULL;

    for (size_t i = 0; i < len; i++) {
        (void)json_array_append_new(list, gn_json_text(changes[i]));
    }
    if (list) {
        (void)json_object_set_new(document, "set", list);
    }
    if (settings_hash) {
        (void)json_object_set_new(document, "settings_hash", json_string(settings_hash));
    }
    if (ended_early) {
        (void)json_object_set_new(document, "ended_early", json_string(ended_early));
    }
    (void)json_object_set_new(document, "not_measured", list_not_measured(document));
}
