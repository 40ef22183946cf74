/* tests/world/plan.c - converts between the tests' actions and the entries of sim/run/plan.h. */
#include "tests/world/plan.h"

#include <string.h>

#include "base/check.h"
#include "base/os_file.h"
#include "sim/replay/plan_parse.h"
#include "sim/replay/shrink.h"
#include "sim/world/nodes.h"

#define VERBS_MAX 128U
#define FILE_MAX (1U << 20U)

static struct gn_action rows[VERBS_MAX + 1U];
static const struct verb *verbs[VERBS_MAX];

void plan_set_verbs(const struct verb *const *tables)
{
    for (size_t len = 0; *tables; tables++) {
        for (const struct verb *v = *tables; v->name; v++, len++) {
            const bool has_node = v->parameters[0].name && strcmp(v->parameters[0].name, "node") == 0;
            GN_CHECK(len < VERBS_MAX);
            verbs[len] = v;
            rows[len] =
                (struct gn_action){.name = v->name, .worldwide = !has_node, .options = v->parameters + has_node};
        }
    }
}

static struct gn_plan empty_plan(uint64_t seed)
{
    return (struct gn_plan){.alloc = gn_alloc_default(),
                            .actions = rows,
                            .head = {.seed = seed, .nodes = MACHINES_MAX, .end = GN_PLAN_END_MAX}};
}

static struct gn_plan_entry entry_of(const struct action *a)
{
    struct gn_plan_entry e = {.at = GN_MS(a->at_ms)};
    while (verbs[e.act] != a->verb)
        e.act++;
    e.place = rows[e.act].worldwide ? 0 : a->args[0];
    gn_action_pack(&e, &rows[e.act], a->args + !rows[e.act].worldwide);
    return e;
}

static void insert_entries(struct plan *p, const struct gn_plan *from)
{
    for (const struct gn_plan_entry *e = from->entries; e < from->entries + from->len; e++) {
        struct action a = {.at_ms = (uint32_t)(e->at / GN_MS(1)), .verb = verbs[e->act], .args = {e->place}};
        gn_action_unpack(a.args + !rows[e->act].worldwide, &rows[e->act], e);
        GN_CHECK(p->len < PLAN_ACTIONS_MAX);
        size_t at = p->len++;
        for (; at > 0 && p->actions[at - 1].at_ms > a.at_ms; at--)
            p->actions[at] = p->actions[at - 1];
        p->actions[at] = a;
    }
}

static bool insert_text(struct plan *p, const char *source, const char *text)
{
    struct gn_plan parsed = empty_plan(p->seed);
    struct gn_text_error error;
    const bool is_valid = gn_plan_parse(&parsed, &error, gn_slice_str(text)) == GN_OK;
    const bool fits = parsed.len <= PLAN_ACTIONS_MAX - p->len;
    if (is_valid && fits)
        insert_entries(p, &parsed);
    else
        fprintf(stderr, "world: %s:%u: %s\n", source, error.line, fits ? error.why : "the plan has too many actions");
    p->seed = parsed.head.seed;
    gn_plan_fini(&parsed);
    return is_valid && fits;
}

void plan_add(struct plan *p, uint32_t at_ms, const char *text)
{
    char plan[2U * GN_PLAN_TEXT_LINE_MAX];
    snprintf(plan, sizeof plan, GN_PLAN_TEXT_MAGIC " 1\nentries\n%u.%03u %s\nend 1", at_ms / 1000U, at_ms % 1000U,
             text);
    GN_CHECK(insert_text(p, text, plan));
}

bool plan_read(struct plan *p, const char *path)
{
    uint8_t *text = NULL;
    size_t len = 0;
    const enum gn_err err = gn_os_file_read(gn_alloc_default(), &text, &len, path, FILE_MAX);
    if (err)
        fprintf(stderr, "world: cannot read %s: %s\n", path, gn_err_text(err));
    p->len = 0;
    const bool is_valid = !err && insert_text(p, path, (const char *)text);
    gn_alloc_free(gn_alloc_default(), text);
    return is_valid;
}

void plan_format_action(char out[GN_PLAN_TEXT_LINE_MAX], const struct action *a)
{
    const struct gn_plan_entry e = entry_of(a);
    out[gn_plan_text_action(out, &rows[e.act], &e) - 1U] = '\0';
}

void plan_write(const struct plan *p, FILE *out)
{
    char text[GN_PLAN_TEXT_HEAD_MAX];
    gn_plan_text_head(text, &(struct gn_plan){.actions = rows, .head.seed = p->seed});
    fputs(text, out);
    for (size_t i = 0; i < p->len; i++) {
        plan_format_action(text, &p->actions[i]);
        fprintf(out, "%s\n", text);
    }
    gn_plan_text_end(text, p->len);
    fputs(text, out);
}

struct oracle {
    struct plan *plan;
    bool (*fails)(const struct plan *candidate);
};

/* Other seeds would take too long, and other node numbers would not match the options that name nodes. */
static enum gn_err try_candidate(void *context, bool *same, gn_time_us *at, const struct gn_plan *candidate)
{
    const struct oracle *o = context;
    o->plan->len = 0;
    insert_entries(o->plan, candidate);
    *at = GN_PLAN_END_MAX;
    *same = candidate->head.seed == o->plan->seed && candidate->head.nodes == MACHINES_MAX && o->fails(o->plan);
    return GN_OK;
}

void plan_shrink(struct plan *p, bool (*fails)(const struct plan *candidate))
{
    struct gn_plan best = empty_plan(p->seed);
    for (size_t i = 0; i < p->len; i++) {
        const struct gn_plan_entry e = entry_of(&p->actions[i]);
        GN_CHECK(gn_plan_add(&best, &e) == GN_OK);
    }
    GN_CHECK(gn_shrink(&best, &(struct gn_shrink_oracle){&(struct oracle){p, fails}, try_candidate}) == GN_OK);
    p->len = 0;
    insert_entries(p, &best);
    gn_plan_fini(&best);
}
