/* cli/sim/timeline.c - stores events and samples within fixed limits. */
#include "cli/sim/timeline.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "rpc/json/json.h"

#define EVENTS_MAX 20000U /* The limit applies to the changes of state, and separately to the output. */
#define EVENTS_AFTER_FAILURE 1000U
#define SAMPLES_MAX 20000U /* All machines together have about this many intervals for each name. */
#define MACHINE_PREFIX "machine "

void gn_timeline_init(struct gn_timeline *t, const struct gn_plan_head *head)
{
    *t = (struct gn_timeline){
        .json = json_pack("{s:[],s:[],s:i,s:{},s:{}}", "states", "output", "omitted", 0, "counters", "gauges"),
        .interval_s = (double)head->end / 1e6 * head->nodes / SAMPLES_MAX};
}

static void append_event(struct gn_timeline *t, const struct gn_whole_event *e, const char *kind, uint32_t node,
                         const char *text)
{
    json_t *list = json_object_get(t->json, e->kind == GN_WHOLE_STATE ? "states" : "output");
    json_t *omitted = json_object_get(t->json, "omitted");

    if (json_array_size(list) >= EVENTS_MAX + (t->has_failure ? EVENTS_AFTER_FAILURE : 0)) {
        (void)json_integer_set(omitted, json_integer_value(omitted) + 1);
        if (t->has_failure) {
            return;
        }
        (void)json_array_remove(list, 0);
    }
    (void)json_array_append_new(list,
                                json_pack("{s:I,s:f,s:o,s:s,s:o}", "order", t->events++, "at_s", (double)e->at / 1e6,
                                          "machine", node == GN_WHOLE_NO_NODE ? json_null() : json_integer(node),
                                          "event", kind, "text", gn_json_text(text)));
}

/* The text of a program's violation begins with "machine N: ". */
static void append_failure(struct gn_timeline *t, const struct gn_whole_event *e)
{
    char text[sizeof e->name + sizeof e->text + 2U];
    const char *colon = strncmp(e->text, MACHINE_PREFIX, strlen(MACHINE_PREFIX)) == 0 ? strstr(e->text, ": ") : NULL;
    const uint32_t node = colon ? (uint32_t)strtoul(e->text + strlen(MACHINE_PREFIX), NULL, 10) : GN_WHOLE_NO_NODE;

    (void)snprintf(text, sizeof text, "%s: %s", e->name, colon ? colon + 2 : e->text);
    t->has_failure = true;
    append_event(t, e, "failure", node, text);
}

static json_t *field_or_new(json_t *object, const char *key, json_t *(*create)(void))
{
    if (!json_object_get(object, key)) {
        (void)json_object_set_new(object, key, create());
    }
    return json_object_get(object, key);
}

/* An interval keeps its extremes, so that a short peak stays visible. */
static void append_sample(const struct gn_timeline *t, const struct gn_whole_event *e, const char *kind)
{
    char machine[16];
    double at = (double)e->at / 1e6, began = 0, value = 0, least = 0, most = 0;

    (void)snprintf(machine, sizeof machine, "%u", (unsigned)e->node);
    json_t *list =
        field_or_new(field_or_new(json_object_get(t->json, kind), e->name, json_object), machine, json_array);
    const size_t len = json_array_size(list);
    const bool merges = len > 0 &&
                        json_unpack(json_array_get(list, len - 1U), "[ffff]", &began, &value, &least, &most) == 0 &&
                        at < began + t->interval_s;
    value = e->kind == GN_WHOLE_COUNTER ? value + e->value : e->value;
    if (merges) {
        (void)json_array_set_new(
            list, len - 1U,
            json_pack("[ffff]", began, value, value < least ? value : least, value > most ? value : most));
    } else {
        (void)json_array_append_new(list, json_pack("[ffff]", at, value, value, value));
    }
}

void gn_timeline_add(struct gn_timeline *t, const struct gn_whole_event *e)
{
    if (!t->json) {
        return;
    }
    if (e->kind == GN_WHOLE_STATE) {
        append_event(t, e, e->name, e->node, e->text);
    } else if (e->kind == GN_WHOLE_OUTPUT || e->kind == GN_WHOLE_WARNING) {
        append_event(t, e, e->kind == GN_WHOLE_OUTPUT ? "print" : "warning", e->node, e->text);
    } else if (e->kind == GN_WHOLE_FAILURE || (e->kind == GN_WHOLE_END && e->name[0])) {
        append_failure(t, e);
    } else if (e->kind == GN_WHOLE_COUNTER || e->kind == GN_WHOLE_GAUGE || e->kind == GN_WHOLE_RELAYED) {
        append_sample(t, e, e->kind == GN_WHOLE_COUNTER ? "counters" : "gauges");
    }
}
