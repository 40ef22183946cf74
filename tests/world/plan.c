/* tests/world/plan.c - parses and prints plans. */
#include "tests/world/plan.h"

#include <ctype.h>
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

static bool parse_number(uint64_t *out, const char *text, uint64_t max)
{
    char *end = NULL;
    if (!text || !isdigit((unsigned char)*text))
        return false;
    errno = 0;
    *out = strtoull(text, &end, 10);
    return errno == 0 && *end == '\0' && *out <= max;
}

/* Returns the start of the choice with this index, or NULL if there are fewer choices. */
static const char *choice_at(const char *choices, uint64_t index)
{
    for (; choices && index > 0; index--) {
        choices = strchr(choices, '|');
        choices = choices ? choices + 1 : NULL;
    }
    return choices;
}

static bool parse_value(uint64_t *out, const struct parameter *p, const char *text)
{
    if (!p->choices)
        return parse_number(out, text, p->max);
    for (*out = 0;; ++*out) {
        const char *choice = choice_at(p->choices, *out);
        if (!choice)
            return false;
        if (strcspn(choice, "|") == strlen(text) && strncmp(choice, text, strlen(text)) == 0)
            return true;
    }
}

static bool parse_argument(struct action *a, const char *word)
{
    for (size_t i = 0; i < PARAMETERS_MAX && a->verb->parameters[i].name; i++) {
        const struct parameter *p = &a->verb->parameters[i];
        const size_t len = strlen(p->name);
        uint64_t value = 0;
        if (strncmp(word, p->name, len) == 0 && word[len] == '=' && parse_value(&value, p, word + len + 1)) {
            a->args[i] = (unsigned)value;
            return true;
        }
    }
    return false;
}

static const struct verb *find_verb(const struct verb *const *tables, const char *name)
{
    for (; name && *tables; tables++)
        for (const struct verb *v = *tables; v->name; v++)
            if (strcmp(v->name, name) == 0)
                return v;
    return NULL;
}

static bool reject(const char *line, const char *problem, const char *word)
{
    fprintf(stderr, "world: invalid action '%s': %s%s\n", line, problem, word);
    return false;
}

bool plan_add(struct plan *p, const struct verb *const *tables, const char *line)
{
    char words[PLAN_LINE_MAX], *rest = NULL;
    uint64_t at_ms = 0;
    snprintf(words, sizeof words, "%s", line);
    if (!parse_number(&at_ms, strtok_r(words, " ", &rest), UINT32_MAX))
        return reject(line, "expected a time in milliseconds at the start", "");
    struct action a = {.at_ms = (uint32_t)at_ms, .verb = find_verb(tables, strtok_r(NULL, " ", &rest))};
    if (!a.verb)
        return reject(line, "unknown verb", "");
    for (const char *word = strtok_r(NULL, " ", &rest); word; word = strtok_r(NULL, " ", &rest))
        if (!parse_argument(&a, word))
            return reject(line, "unknown parameter, or value out of range: ", word);
    if (p->len == PLAN_ACTIONS_MAX)
        return reject(line, "the plan has too many actions", "");
    size_t at = p->len++;
    for (; at > 0 && p->actions[at - 1].at_ms > a.at_ms; at--)
        p->actions[at] = p->actions[at - 1];
    p->actions[at] = a;
    return true;
}

bool plan_read(struct plan *p, const struct verb *const *tables, const char *path)
{
    FILE *in = fopen(path, "re");
    char *line = NULL;
    size_t cap = 0;
    bool ok = true, seeded = false;
    if (!in) {
        fprintf(stderr, "world: cannot read %s: %s\n", path, strerror(errno));
        return false;
    }
    p->len = 0;
    while (ok && getline(&line, &cap, in) >= 0) {
        line[strcspn(line, "\r\n")] = '\0';
        if (line[0] == '#' || line[0] == '\0')
            continue;
        if (seeded)
            ok = plan_add(p, tables, line);
        else
            ok = seeded = strncmp(line, "seed ", 5) == 0 && parse_number(&p->seed, line + 5, UINT64_MAX);
    }
    free(line);
    fclose(in);
    if (!seeded)
        fprintf(stderr, "world: %s is not a plan: expected 'seed N' in the first line\n", path);
    return ok && seeded;
}

void plan_format_action(char out[PLAN_LINE_MAX], const struct action *a)
{
    snprintf(out, PLAN_LINE_MAX, "%" PRIu32 " %s", a->at_ms, a->verb->name);
    for (size_t i = 0; i < PARAMETERS_MAX && a->verb->parameters[i].name; i++) {
        const struct parameter *p = &a->verb->parameters[i];
        const char *choice = choice_at(p->choices, a->args[i]);
        const size_t len = strlen(out);
        if (choice)
            snprintf(out + len, PLAN_LINE_MAX - len, " %s=%.*s", p->name, (int)strcspn(choice, "|"), choice);
        else
            snprintf(out + len, PLAN_LINE_MAX - len, " %s=%u", p->name, a->args[i]);
    }
}

void plan_write(const struct plan *p, FILE *out)
{
    char line[PLAN_LINE_MAX];
    fprintf(out, "seed %" PRIu64 "\n", p->seed);
    for (size_t i = 0; i < p->len; i++) {
        plan_format_action(line, &p->actions[i]);
        fprintf(out, "%s\n", line);
    }
}
