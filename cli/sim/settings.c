/* cli/sim/settings.c - the simulator's option --set, and the settings that it can change in a publish/subscribe
 * (topic) scenario. */
#include <string.h>

#include "base/units.h"
#include "cli/sim/cli_sim.h"
#include "rpc/json/json.h"
#include "sim/models/gossip/trial.h"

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

void gn_cli_sim_add_changes(json_t *document, const struct gn_cli *cli)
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
}

/* ---- Topic scenarios ---- */

enum topic_setting { CRASH, CHURN, HOSTILE, MESSAGES, PARTITION, WITHIN, RECOVER, TOPIC_SETTINGS };

static const struct {
    const char *name;
    const char *unit; /* The unit suffix that the value must have, such as "%", or NULL if the value is a duration. */
    /* Number of decimal places that the value may have. The value is stored multiplied by 10^places. */
    unsigned places;
    uint64_t least, most;
    const char *expected;
} topic_settings[TOPIC_SETTINGS] = {
    [CRASH] = {"topic.crash", "%", 0, 0, 95, "a whole percentage from 0% to 95%"},
    [CHURN] = {"topic.rate", "%/min", 4, 0, 1000000, "a rate from 0%/min to 100%/min"},
    [HOSTILE] = {"topic.hostile", "%", 0, 0, 60, "a whole percentage from 0% to 60%"},
    [MESSAGES] = {"topic.messages", "/s", 0, 1, 100, "a rate from 1/s to 100/s"},
    [PARTITION] = {"topic.partition", NULL, 0, 0, GN_HOURS(24), "a time from 0s to 24h"},
    [WITHIN] = {"topic.within", NULL, 0, GN_MS(100), GN_SECONDS(30), "a time from 100ms to 30s"},
    [RECOVER] = {"topic.recover", NULL, 0, 0, GN_SECONDS(30), "a time from 0s to 30s"},
};

static bool parse_topic_value(uint64_t *out, enum topic_setting which, struct gn_slice text)
{
    const char *unit = topic_settings[which].unit;
    size_t len = unit ? strlen(unit) : 0;
    bool good =
        unit ? text.len > len && memcmp(text.data + text.len - len, unit, len) == 0 &&
                   gn_text_decimal(out, gn_slice_of(text.data, text.len - len), topic_settings[which].places) == GN_OK
             : gn_units_parse_duration(out, (const char *)text.data, text.len) == GN_OK;

    return good && *out >= topic_settings[which].least && *out <= topic_settings[which].most;
}

static int read_topic_change(uint64_t values[TOPIC_SETTINGS], bool given[TOPIC_SETTINGS], const char *change)
{
    struct gn_slice name = {0}, value = gn_slice_str(change);
    struct gn_cli_choices names = {0};

    (void)gn_text_piece(&name, &value, '=');
    for (unsigned i = 0; i < TOPIC_SETTINGS; i++) {
        if (!gn_text_is(name, topic_settings[i].name)) {
            gn_cli_choices_add(&names, topic_settings[i].name);
        } else if (given[i]) {
            return gn_cli_fail(GN_EXIT_USAGE, "invalid --set: %s is set twice", topic_settings[i].name);
        } else {
            given[i] = true;
            return parse_topic_value(&values[i], (enum topic_setting)i, gn_text_trim(value))
                       ? -1
                       : gn_cli_fail(GN_EXIT_USAGE, "invalid --set '%.60s': expected %s", change,
                                     topic_settings[i].expected);
        }
    }
    return gn_cli_fail(GN_EXIT_USAGE, "invalid --set '%.60s': a topic scenario accepts %s", change, names.text);
}

int gn_cli_sim_change_topic(const struct gn_cli *cli, struct gn_gtrial_scenario *s)
{
    const char *changes[GN_CLI_GIVEN_MAX];
    size_t len = gn_cli_sim_changes(cli, changes);
    bool given[TOPIC_SETTINGS] = {0};
    uint64_t values[TOPIC_SETTINGS] = {
        [CRASH] = s->crash_percent, [CHURN] = s->churn_ppm_per_min, [HOSTILE] = s->hostile_percent,
        [MESSAGES] = s->talk_per_s, [PARTITION] = s->cut_for,       [WITHIN] = s->within,
        [RECOVER] = s->recover};

    for (size_t i = 0; i < len; i++) {
        int code = read_topic_change(values, given, changes[i]);
        if (code >= 0) {
            return code;
        }
    }
    if (values[HOSTILE] > 0 && s->hostile_percent == 0) {
        return gn_cli_fail(GN_EXIT_USAGE, "topic.hostile has no effect in %s. Use the scenario 'silencer' or 'liar'",
                           s->name);
    }
    if (given[RECOVER] && !given[CRASH] && s->crash_percent == 0) {
        return gn_cli_fail(GN_EXIT_USAGE, "topic.recover has no effect without topic.crash");
    }
    if (values[CRASH] + values[HOSTILE] > 95) {
        return gn_cli_fail(GN_EXIT_USAGE, "topic.crash and topic.hostile must not add up to more than 95%%");
    }
    s->crash_percent = (uint32_t)values[CRASH];
    s->churn_ppm_per_min = (uint32_t)values[CHURN];
    s->hostile_percent = (uint32_t)values[HOSTILE];
    s->talk_per_s = (uint32_t)values[MESSAGES];
    s->cut_for = values[PARTITION];
    s->within = values[WITHIN];
    s->recover = values[RECOVER];
    return -1;
}
