/* sim/scenario/effects.c - detects scenario settings that have no effect because of the values of other settings. */
#include <string.h>

#include "base/units.h"
#include "sim/scenario/group.h"
#include "sim/scenario/params.h"

/* A group of settings that has an effect only if `holds` is true. */
struct rule {
    const char *section;
    const char *names; /* The names of the settings, with a space before and after each name. */
    bool holds;
    const char *why;
};

bool gn_scenario_has_nats(const struct gn_scenario *s)
{
    uint32_t percent = 0;

    for (size_t i = 0; i < GN_NAT_KINDS; i++) {
        percent += s->nat_percent[i];
    }
    return percent > 0;
}

static const char *find_broken(const struct rule *rules, size_t len, const struct gn_param *k)
{
    size_t name_len = strlen(k->name);

    for (size_t i = 0; i < len; i++) {
        if (rules[i].holds || strcmp(rules[i].section, k->section) != 0) {
            continue;
        }
        for (const char *at = strstr(rules[i].names, k->name); at; at = strstr(at + 1, k->name)) {
            if (at[-1] == ' ' && at[name_len] == ' ') {
                return rules[i].why;
            }
        }
    }
    return NULL;
}

static const char *check_churn_effect(const struct gn_scenario *s, const struct gn_param *k)
{
    const bool trace = s->trace_file[0] != '\0', leave = s->churn.session.kind != GN_DISTRIBUTION_NEVER;
    const struct rule rules[] = {
        {"churn", " model rate session offline warm_up core new_identity day ", !trace,
         "together with trace, which decides when nodes leave and return"},
        {"churn", " spare ", s->net.fidelity == GN_TESTBED_WHOLE, "without --fidelity whole"},
        {"churn", " trace_from ", trace, "without trace"},
        {"churn", " offline warm_up core new_identity day ", leave, "without session, rate or model"},
        {"churn", " warm_up new_identity day ", s->churn.offline.kind != GN_DISTRIBUTION_NEVER, "without offline"},
        {"churn", " graceful ", (leave && !trace) || s->restart_over > 0 || s->own.restart_over > 0,
         "without session, rate or restart_within"},
        {"churn", " crowd_at crowd_within ", s->cluster_percent > 0, "without crowd"},
        {"churn", " crash_at ", gn_scenario_is_any(s->crash), "without crash"},
        {"churn", " restart_at restart_down ", s->restart_over > 0, "without restart_within"},
        {GN_PARAMS_OWN, " churn.crash_at ", gn_scenario_is_any(s->own.crash), "without churn.crash"},
        {GN_PARAMS_OWN, " churn.restart_at churn.restart_down ", s->own.restart_over > 0,
         "without churn.restart_within"},
    };

    return find_broken(rules, sizeof rules / sizeof *rules, k);
}

static const char *check_workload_effect(const struct gn_scenario *s, const struct gn_param *k)
{
    const bool values = gn_scenario_has_values(s), keys = s->keys.count > 0;
    const struct rule rules[] = {
        {"users", " records ", values, "without put_every or [burst] puts"},
        {"users", " size ", s->put_every > 0, "without put_every"},
        {"users", " size ", !s->providers, "on provider records"},
        {"users", " renew ttl ", values || keys, "without put_every, [burst] puts or [keys] count"},
        {"users", " ttl ", keys || !s->providers || s->renew == GN_SCENARIO_ONCE,
         "on provider records unless renew = no"},
        {"burst", " at writers size then ", s->burst.puts > 0, "without puts"},
        {"burst", " size ", !s->providers, "on provider records"},
        {"burst", " concurrency ", s->burst.puts + s->burst.gets > 0 || keys, "without puts, gets or [keys] count"},
        {"burst", " gets_at ", s->burst.gets > 0, "without gets"},
        {"keys", " at update_at delete read_at ", keys, "without count"},
        {"scenario", " recover ", s->net.fidelity != GN_TESTBED_WHOLE || s->lookup_every > 0,
         "on whole nodes without [users] lookup_every"},
        {"nodes", " options ", s->net.fidelity == GN_TESTBED_WHOLE, "without --fidelity whole"},
        {GN_PARAMS_OWN, " nodes.options ", s->net.fidelity == GN_TESTBED_WHOLE, "without --fidelity whole"},
        {"workload", " program arguments on settle measure ", s->net.fidelity == GN_TESTBED_WHOLE,
         "without --fidelity whole"},
        {"workload", " arguments on settle ", s->workload.program[0] != '\0', "without program"},
    };

    return find_broken(rules, sizeof rules / sizeof *rules, k);
}

static const char *check_topic_effect(const struct gn_scenario *s, const struct gn_param *k)
{
    const struct gn_gtrial_scenario *t = &s->topic;
    const struct rule shared[] = {{"scenario", " like name line nodes duration ", false, ""},
                                  {"network", " loss up down ", false, ""}};
    const struct rule rules[] = {
        {"topic", " recover ", t->crash_percent > 0, "without crash"},
        {"topic", " hostile ", t->hostile_kind != GN_GNET_HONEST, "without hostile_kind"},
        {"topic", " hostile_kind ", t->hostile_percent > 0, "without hostile"},
        {"topic", " publish_every spread stay ", t->subscribers > 0, "without subscribers"},
    };

    if (strcmp(k->section, "topic") == 0) {
        return s->is_topic ? find_broken(rules, sizeof rules / sizeof *rules, k) : "in a DHT scenario";
    }
    return find_broken(shared, sizeof shared / sizeof *shared, k) ? NULL : "in a topic scenario";
}

static const char *check_effect(const struct gn_scenario *s, const struct gn_param *k)
{
    const struct gn_testbed_net *n = &s->net;
    const struct rule rules[] = {
        {"network", " burst_loss ", n->burst_us > 0, "without burst_gap and burst_length"},
        {"network", " burst_gap burst_length ", n->burst_loss_ppm > 0, "without burst_loss"},
        {"network", " burst_length ", n->burst_gap_us > 0, "without burst_gap"},
        {"network", " burst_gap ", n->burst_us > 0, "without burst_length"},
        {"network", " queue ", n->up_kbit > 0 || n->down_kbit > 0, "without up or down"},
        {"network", " mtu ", n->narrow_ppm > 0, "without mtu_share"},
        {"partition", " kind groups at time vary ", s->cut_for > 0, "without for"},
        {"partition", " kind groups time ", !s->cut_varies, "together with vary = yes"},
        {"partition", " time ", s->cut_kind == GN_GROUPS_FLAPPING || s->cut_kind == GN_GROUPS_CLOGGED,
         "unless kind is flapping or clogged"},
        {"nat", " timeout rebind_every preserve_port hairpin ", gn_scenario_has_nats(s), "without nodes behind a NAT"},
        {"clock", " wrong ", s->drift_ppm > 0 || s->jump > 0, "without drift_ppm or jump"},
        {"clock", " drift_ppm jump jump_at ", s->clock_percent > 0, "without wrong"},
        {"clock", " jump_at ", s->jump > 0, "without jump"},
        {"clock", " freeze_every freeze_for ", s->freeze_every > 0 && s->freeze_for > 0,
         "unless both freeze_every and freeze_for are above 0s"},
        {"clock", " suspend_every suspend_for ", s->suspend_every > 0 && s->suspend_for > 0,
         "unless both suspend_every and suspend_for are above 0s"},
        {"disk", " slow ", n->disk_slow_us > 0, "without slow_by"},
        {"disk", " slow_by ", n->disk_slow_ppm > 0, "without slow"},
        {"disk", " torn ", n->disk_forget_ppm > 0, "without forget"},
        {"disk", " spare_last_copy ", n->fidelity != GN_TESTBED_WHOLE, "on whole nodes"},
        {"disk", " full ", s->full_for > 0, "without full_for"},
        {"disk", " full_at full_for ", s->full_percent > 0, "without full"},
        {"hostile", " sybils ", s->sybil_keys > 0 && gn_scenario_has_values(s),
         "without sybil_keys and [users] put_every"},
        {"hostile", " sybil_keys ", s->sybils > 0, "without sybils"},
        {"hostile", " kind at ", s->hostile_percent > 0 || s->sybils > 0, "without share or sybils"},
        {"regions", " gone ", s->gone_for > 0, "without gone_for"},
        {"regions", " cut ", s->severed_for > 0, "without cut_for"},
        {"regions", " gone_at ", s->gone_region > 0, "without gone"},
        {"regions", " cut_at cut_from ", s->severed_region > 0, "without cut"},
        {GN_PARAMS_OWN, " regions.gone_at ", s->own.gone_for > 0, "without regions.gone_for"},
        {GN_PARAMS_OWN, " regions.cut_at ", s->own.cut_for > 0, "without regions.cut_for"},
    };

    if (s->is_topic || strcmp(k->section, "topic") == 0) {
        return check_topic_effect(s, k);
    }
    const char *why = check_churn_effect(s, k);
    why = why ? why : check_workload_effect(s, k);
    return why ? why : find_broken(rules, sizeof rules / sizeof *rules, k);
}

const char *gn_scenario_why_unused(const struct gn_scenario *s, const struct gn_param *k)
{
    const char *why = check_effect(s, k);
    struct gn_scenario members;

    for (uint32_t i = 0; why && i < s->groups_len; i++) {
        gn_group_as_scenario(&members, s, &s->groups[i]);
        why = check_effect(&members, k) ? why : NULL;
    }
    return why;
}

bool gn_scenario_is_per_group(const struct gn_param *k)
{
    static const struct rule rules[] = {
        {"users", " lookup_every put_every get_every size ", false, ""},
        {"churn", " model rate session offline core graceful new_identity day ", false, ""},
        {"nat", " full_cone address_restricted port_restricted symmetric carrier blocked unsure ", false, ""},
        {"pass", " lookups_right lookup_p50 lookup_p95 reads_found read_p95 puts_ok put_p95 ", false, ""},
        {"pass", " traffic operations_ok operation_p95 ", false, ""},
    };
    const size_t net = offsetof(struct gn_scenario, net);

    return gn_params_is_own(k) || find_broken(rules, sizeof rules / sizeof *rules, k) ||
           (k->offset >= net && gn_plan_net_is_per_group(k->offset - net));
}

static bool find_late_in(const struct gn_scenario *s, struct gn_text_error *e, const char *group)
{
    char at[GN_UNITS_TEXT_MAX], duration[GN_UNITS_TEXT_MAX];

    for (size_t i = 0; i < gn_params_len; i++) {
        const struct gn_param *k = &gn_params[i];
        const struct gn_scenario_time *t = k->shape == GN_PARAM_WHEN ? gn_params_at(s, k) : NULL;
        if (t && t->percent == 0 && t->at > s->duration) {
            gn_units_print_duration(at, t->at);
            gn_units_print_duration(duration, s->duration);
            (void)gn_text_fail(e, GN_E_INVALID, 0,
                               "[%s%s%s] %s = %s is after the end of the measurement, which lasts %s", k->section,
                               group[0] ? " " : "", group, k->name, at, duration);
            return true;
        }
    }
    return false;
}

bool gn_scenario_find_late(const struct gn_scenario *s, struct gn_text_error *e)
{
    bool found = find_late_in(s, e, "");
    struct gn_scenario members;

    for (uint32_t i = 0; !found && i < s->groups_len; i++) {
        gn_group_as_scenario(&members, s, &s->groups[i]);
        found = find_late_in(&members, e, s->groups[i].name);
    }
    return found;
}

bool gn_scenario_needs_testbed(const struct gn_param *k)
{
    static const struct rule rules[] = {
        {"users", " records renew ttl ", false, ""},
        {"network", " private ", false, ""},
        {"nat", " carrier blocked hairpin ", false, ""},
        {"clock", " drift_ppm freeze_every ", false, ""},
        {"disk", " error forget full rot_every ", false, ""},
        {"hostile", " share sybils ", false, ""},
        {"overlay", " k alpha replicas slow timeout refresh key_transfer ", false, ""},
        {"burst", " puts gets ", false, ""},
        {"keys", " count ", false, ""},
    };

    return find_broken(rules, sizeof rules / sizeof *rules, k) != NULL;
}
