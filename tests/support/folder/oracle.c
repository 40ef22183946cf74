/* tests/support/folder/oracle.c - knows which contents the users wrote and gave up, and judges the members' trees. */
#include "tests/support/folder/oracle.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "overlay/folder/path.h"

#define NO_TEXT SIZE_MAX

void gn_foracle_fail(struct gn_foracle *o, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    if (o->verdict[0] == '\0')
        (void)vsnprintf(o->verdict, sizeof o->verdict, format, args);
    va_end(args);
}

static unsigned index_of(const struct gn_fmember *m)
{
    return (unsigned)(m - m->swarm->members);
}

/* All texts have the same length, so that an edit cannot be recognized by the size. */
void gn_foracle_write(struct gn_foracle *o, const struct gn_fmember *m, char out[GN_FORACLE_TEXT_SIZE])
{
    GN_CHECK(o->len < GN_FORACLE_TEXTS_MAX);
    o->texts[o->len].writer = (uint8_t)index_of(m);
    (void)snprintf(out, GN_FORACLE_TEXT_SIZE, "t%04u", (unsigned)o->len++);
}

/* A file that has grown consists of several texts, and counts as the last one. */
static size_t number_of(const char *text)
{
    size_t number = 0;
    while (text[0] == 't' && strlen(text) > 5U)
        text += 5;
    if (text[0] != 't' || strlen(text) != 5U || strspn(text + 1, "0123456789") != 4U)
        return NO_TEXT;
    for (size_t i = 1; i < 5U; i++)
        number = 10U * number + (size_t)(text[i] - '0');
    return number < GN_FORACLE_TEXTS_MAX ? number : NO_TEXT;
}

static void add_text(void *data, const char *path, const struct gn_fdisk_inode *inode)
{
    struct gn_foracle_set *set = data;
    (void)path;
    if (number_of(inode->data) != NO_TEXT)
        set->has[number_of(inode->data)] = true;
}

static void collect_below(struct gn_foracle_set *set, const struct gn_fmember *m, const char *path)
{
    struct gn_fdisk_inode inode;
    if (gn_fdisk_find(&m->disk, path, &inode))
        add_text(set, path, &inode);
    gn_fdisk_walk(&m->disk, path, false, add_text, set);
}

void gn_foracle_collect(struct gn_foracle_set *set, const struct gn_fmember *m, bool with_own)
{
    struct gn_fdisk mounted = m->disk;
    mounted.unmounted = false;
    gn_fdisk_walk(&mounted, "", with_own, add_text, set);
}

/* The user of a read-only member can give up only that member's own texts. */
static void release(struct gn_foracle *o, const struct gn_fmember *m, size_t number)
{
    if (number < o->len && (m->writable || o->texts[number].writer == index_of(m)))
        o->texts[number].released = true;
}

void gn_foracle_release_text(struct gn_foracle *o, const struct gn_fmember *m, const char *text)
{
    release(o, m, number_of(text));
}

void gn_foracle_release(struct gn_foracle *o, const struct gn_fmember *m, const char *path)
{
    struct gn_foracle_set set = {{false}};
    collect_below(&set, m, path);
    for (size_t i = 0; i < o->len; i++) {
        if (set.has[i])
            release(o, m, i);
    }
}

void gn_foracle_move(struct gn_foracle *o, const struct gn_fmember *m, const char *path)
{
    struct gn_foracle_set set = {{false}};
    collect_below(&set, m, path);
    for (size_t i = 0; i < o->len; i++)
        o->texts[i].moved_by |= (uint8_t)(set.has[i] ? 1U << index_of(m) : 0U);
}

/* A moved text is excused too, because its removal may have been published before its new name. */
void gn_foracle_excuse(struct gn_foracle *o, const struct gn_fmember *m, const struct gn_foracle_set *before,
                       bool with_own)
{
    struct gn_foracle_set own = {{false}}, held[GN_FSWARM_MEMBERS_MAX] = {{{false}}};
    const struct gn_fswarm *s = m->swarm;
    gn_foracle_collect(&own, m, with_own);
    for (unsigned k = 0; k < s->len; k++) {
        if (k != index_of(m) && s->members[k].writable)
            gn_foracle_collect(&held[k], &s->members[k], false);
    }
    for (size_t i = 0; i < o->len; i++) {
        const bool moved = (o->texts[i].moved_by >> index_of(m) & 1U) != 0;
        unsigned heir = 0;
        while (heir < s->len && !held[heir].has[i])
            heir++;
        if (!before->has[i] || (own.has[i] && (with_own || !moved)))
            continue;
        if (moved || heir == s->len)
            o->texts[i].released = true;
        else
            o->texts[i].writer = (uint8_t)heir;
    }
}

static void check_written(void *data, const char *path, const struct gn_fdisk_inode *inode)
{
    struct gn_foracle *o = data;
    if (inode->data[0] != '\0' && number_of(inode->data) >= o->len)
        gn_foracle_fail(o, "invented: no user wrote the content of %s", path);
}

void gn_foracle_check_texts(struct gn_foracle *o, const struct gn_fswarm *s)
{
    struct gn_foracle_set shared = {{false}};
    gn_foracle_collect(&shared, s->members, false);
    for (unsigned k = 0; k < s->len; k++) {
        struct gn_foracle_set kept = shared;
        if (!s->members[k].writable)
            gn_foracle_collect(&kept, &s->members[k], false);
        gn_fdisk_walk(&s->members[k].disk, "", false, check_written, o);
        for (size_t i = 0; i < o->len; i++) {
            if (o->texts[i].writer == k && !o->texts[i].released && !kept.has[i])
                gn_foracle_fail(o, "lost: no user replaced t%04u of member %u, but no tree has it", (unsigned)i, k);
        }
    }
}

/* ---- Comparing trees ---- */

struct comparison {
    struct gn_foracle *oracle;
    const char *claim;
    const struct gn_fdisk *walked, *other;
    const struct gn_fdisk *reader; /* A disk whose user can make paths private without publishing that, or NULL. */
    struct gn_buffer exceptions;   /* Paths that may differ, as consecutive strings. */
};

/* A directory that contains a local change may stay, too. */
static bool is_exception(const struct comparison *c, const char *path)
{
    const char *paths = (const char *)c->exceptions.data;
    for (size_t at = 0; at < c->exceptions.len; at += strlen(paths + at) + 1U) {
        if (gn_folder_path_within(path, paths + at) || gn_folder_path_within(paths + at, path))
            return true;
    }
    return false;
}

static bool have_equal_modes(const struct comparison *c, uint8_t walked, uint8_t other)
{
    /* The winner of a conflict inherits the loser's protection, which stays local. */
    return ((walked ^ other) & ~GN_FOLDER_MODE_PROTECTED) == 0 ||
           (c->walked == c->reader && walked == (other | GN_FOLDER_MODE_PRIVATE)) ||
           (c->other == c->reader && other == (walked | GN_FOLDER_MODE_PRIVATE));
}

static void compare_entry(void *data, const char *path, const struct gn_fdisk_inode *a)
{
    struct comparison *c = data;
    const struct gn_fdisk_quirks *p = &c->walked->quirks, *q = &c->other->quirks;
    const bool attributes = !p->lacks_attributes && !q->lacks_attributes;
    struct gn_fdisk_inode b;
    if (is_exception(c, path))
        return;
    if (!gn_fdisk_find(c->other, path, &b) || strcmp(a->name, b.name) != 0)
        gn_foracle_fail(c->oracle, "%s: only one tree has %s", c->claim, path);
    else if (a->stat.kind != b.stat.kind || strcmp(a->data, b.data) != 0)
        gn_foracle_fail(c->oracle, "%s: %s holds '%s' and '%s'", c->claim, path, a->data, b.data);
    else if (attributes && !have_equal_modes(c, a->stat.mode, b.stat.mode))
        gn_foracle_fail(c->oracle, "%s: the modes of %s differ", c->claim, path);
    else if (attributes && a->stat.kind == GN_FOLDER_FILE && p->granularity_ns == q->granularity_ns &&
             a->stat.mtime_ns != b.stat.mtime_ns)
        gn_foracle_fail(c->oracle, "%s: the mtimes of %s differ", c->claim, path);
}

static void compare(struct comparison *c, const struct gn_fdisk *a, const struct gn_fdisk *b)
{
    c->walked = a;
    c->other = b;
    gn_fdisk_walk(a, "", false, compare_entry, c);
    c->walked = b;
    c->other = a;
    gn_fdisk_walk(b, "", false, compare_entry, c);
}

void gn_foracle_check_equal(struct gn_foracle *o, const char *claim, const struct gn_fdisk *a, const struct gn_fdisk *b)
{
    compare(&(struct comparison){.oracle = o, .claim = claim}, a, b);
}

static void add_exception(void *data, const struct gn_folder_problem *problem)
{
    struct comparison *c = data;
    if (problem->reason == GN_FOLDER_LOCAL_CHANGE)
        GN_CHECK(gn_buffer_append(&c->exceptions, NULL, problem->path, strlen(problem->path) + 1U));
}

void gn_foracle_check_reader(struct gn_foracle *o, struct gn_fmember *reader, const struct gn_fdisk *expected)
{
    struct comparison c = {.oracle = o, .claim = "unequal reader", .reader = &reader->disk};
    gn_folder_engine_problems(reader->engine, SIZE_MAX, add_exception, &c);
    compare(&c, &reader->disk, expected);
    gn_buffer_fini(&c.exceptions, NULL);
}
