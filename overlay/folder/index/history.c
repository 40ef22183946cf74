/* overlay/folder/index/history.c - records the earlier contents of each path. */
#include "overlay/folder/index/history.h"

#include <string.h>

#include "base/check.h"

#define AHEAD_MAX_S UINT64_C(86400)

static uint32_t earlier(uint32_t a, uint64_t b)
{
    return b < a ? (uint32_t)b : a;
}

static uint32_t later(uint32_t a, uint32_t b)
{
    return b > a ? b : a;
}

static bool has_bytes(const struct gn_folder_content *content)
{
    return content->kind == GN_FOLDER_FILE || content->kind == GN_FOLDER_SYMLINK;
}

#define OPEN_END (UINT64_C(1) << 32U) /* The end of a period of guessed dates that has not ended yet. */

bool gn_folder_history_is_misdated(const struct gn_folder_store *s, uint64_t made_at)
{
    return made_at > s->wall_s + AHEAD_MAX_S && s->setback_s == 0 && s->wall_s >= s->meta.watched_until;
}

void gn_folder_history_begin(struct gn_folder_store *s)
{
    /* With a slow clock, the history would claim to include the latest changes before its start. */
    const uint32_t start = later(s->wall_s, s->published_s);
    if (s->meta.history_from == 0)
        s->meta.history_from = start;
    if (s->meta.periods_from == 0)
        s->meta.periods_from = start;
}

void gn_folder_history_expect(struct gn_folder_row *row, uint64_t made_at)
{
    row->pending_since =
        earlier(row->pending_since ? row->pending_since : UINT32_MAX, made_at ? made_at : GN_FOLDER_LONG_AGO);
}

void gn_folder_history_expect_own(const struct gn_folder_store *s, struct gn_folder_row *row)
{
    gn_folder_history_expect(row, s->unwatched_since ? earlier(s->wall_s, s->unwatched_since) : s->wall_s);
}

void gn_folder_history_miss(struct gn_folder_row *row, uint64_t removed_at)
{
    GN_CHECK(row->pending_since != 0 && row->base.content.kind == GN_FOLDER_ABSENT);
    if (row->changed_at == 0)
        row->created_at = row->made_at = row->pending_since;
    if (removed_at > row->changed_at)
        row->changed_at = earlier(UINT32_MAX, removed_at);
}

static bool is_same_state(const struct gn_folder_content *a, const struct gn_folder_content *b)
{
    return gn_folder_content_eq(a, b) && (a->kind == GN_FOLDER_SYMLINK || a->mode == b->mode);
}

static void store_period(struct gn_folder_store *s, const struct gn_folder_period *p)
{
    struct gn_folder_key key = gn_folder_key_number(GN_FOLDER_T_HISTORY, p->until);
    struct gn_writer w = gn_folder_store_writer(s, sizeof *p + strlen(p->path));
    gn_folder_key_add_number(&key, ++s->meta.serial);
    gn_writer_u32(&w, (uint32_t)p->made_at);
    gn_writer_u32(&w, (uint32_t)p->since);
    gn_folder_content_write(&w, &p->content);
    gn_folder_string_write(&w, p->path);
    GN_CHECK(!w.overflow || s->error != GN_OK);
    gn_folder_store_put(s, &key, gn_slice_of(w.data, w.len));
}

/* Two clocks date a change: the author's and this machine's, or this machine's before and after a setback. */
static void record_change(struct gn_folder_store *s, struct gn_folder_row *row)
{
    const struct gn_folder_content *old = &row->stored_base.content, *content = &row->base.content;
    const uint32_t steady_s = earlier(UINT32_MAX, (uint64_t)s->wall_s + s->setback_s);
    /* A file arrives unexpectedly only if its record was merged in format 2. */
    const uint32_t dated = row->pending_since              ? row->pending_since
                           : old->kind == GN_FOLDER_ABSENT ? GN_FOLDER_LONG_AGO
                                                           : s->wall_s;
    const uint32_t earliest = earlier(steady_s, dated);
    /* The periods of a path must not overlap, even if a faster clock has dated the previous change. */
    const uint32_t latest = later(later(row->is_own_change ? steady_s : s->wall_s, dated), row->changed_at);
    if (row->is_own_change && s->setback_s > 0) {
        if (s->first_guess_s == 0) { /* The node may stop before the clock is corrected. */
            s->first_guess_s = steady_s;
            store_period(s,
                         &(struct gn_folder_period){.path = GN_FOLDER_ANY_PATH, .since = steady_s, .until = OPEN_END});
        }
        s->last_guess_s = later(s->last_guess_s, latest);
    }
    if (old->kind == GN_FOLDER_DIR)
        store_period(s, &(struct gn_folder_period){.path = row->path,
                                                   .content = *old,
                                                   .made_at = earliest,
                                                   .since = later(row->created_at, row->changed_at),
                                                   .until = latest});
    if (old->kind == GN_FOLDER_ABSENT && row->changed_at == 0 &&
        (row->created_at == 0 || content->kind == GN_FOLDER_DIR)) {
        row->created_at = latest;
        row->made_at = row->pending_since && earliest < latest ? earliest : 0;
    }
    /* A first content with an older mtime may be a renamed file. An edit must not erase that evidence. */
    const int64_t first_s = old->mtime_ns / 1000000000;
    if (old->kind == GN_FOLDER_FILE && content->kind == GN_FOLDER_FILE && row->created_at == row->changed_at &&
        first_s < (int64_t)row->created_at)
        row->created_at = first_s > 0 ? (uint32_t)first_s : GN_FOLDER_LONG_AGO;
    if (has_bytes(old) || row->changed_at != 0)
        store_period(s, &(struct gn_folder_period){.path = row->path,
                                                   .content = has_bytes(old) ? *old : (struct gn_folder_content){0},
                                                   .made_at = row->made_at,
                                                   .since = row->changed_at,
                                                   .until = latest});
    else if (!has_bytes(content))
        return;
    row->pending_since = dated;
    row->changed_at = latest;
    row->made_at = earliest;
}

void gn_folder_history_update(struct gn_folder_store *s, struct gn_folder_row *row,
                              const struct gn_folder_content *goal)
{
    if (!is_same_state(&row->stored_base.content, &row->base.content))
        record_change(s, row);
    if (row->pending_since != 0 && !row->base.missing &&
        (row->base.unpublished || is_same_state(goal, &row->base.content))) {
        row->made_at = earlier(row->made_at, row->pending_since); /* A record can arrive after its successor. */
        row->pending_since = 0;
    }
}

void gn_folder_history_start_setback(struct gn_folder_store *s, uint64_t from, uint64_t to)
{
    store_period(s, &(struct gn_folder_period){.path = GN_FOLDER_REPEATED, .since = to, .until = from + 1U});
}

void gn_folder_history_end_setback(struct gn_folder_store *s, uint64_t error_s)
{
    struct gn_folder_period p;
    for (struct gn_folder_cursor c = gn_folder_history_after(s, OPEN_END - 1U); gn_folder_history_next(s, &c, &p);) {
        const bool is_from_earlier_run = p.since != s->first_guess_s;
        (void)gn_folder_store_del(s, &c.key);
        if (is_from_earlier_run || error_s > 0)
            store_period(
                s, &(struct gn_folder_period){.path = GN_FOLDER_ANY_PATH,
                                              .since = p.since,
                                              .until = is_from_earlier_run ? s->wall_s : s->last_guess_s + error_s});
    }
    s->first_guess_s = s->last_guess_s = 0;
}

struct gn_folder_cursor gn_folder_history_after(const struct gn_folder_store *s, uint64_t time)
{
    struct gn_folder_cursor c = gn_folder_store_cursor(s, gn_folder_key_table(GN_FOLDER_T_HISTORY));
    gn_folder_key_add_number(&c.key, time + 1U);
    return c;
}

bool gn_folder_history_next(struct gn_folder_store *s, struct gn_folder_cursor *c, struct gn_folder_period *out)
{
    struct gn_reader r;
    if (!gn_folder_store_next(s, c))
        return false;
    gn_reader_init(&r, c->value);
    out->until = gn_load_u64(c->key.b + 1);
    out->made_at = gn_reader_u32(&r);
    out->since = gn_reader_u32(&r);
    gn_folder_content_read(&r, &out->content);
    out->path = gn_folder_string_read(&r);
    return gn_folder_store_decoded(s, &r);
}

void gn_folder_history_trim(struct gn_folder_store *s, uint64_t max)
{
    struct gn_folder_cursor c = gn_folder_history_after(s, 0);
    struct gn_folder_period p;
    while (gn_folder_store_count(s, GN_FOLDER_T_HISTORY) > max && gn_folder_history_next(s, &c, &p)) {
        s->meta.periods_from = p.until > s->meta.periods_from ? p.until : s->meta.periods_from;
        (void)gn_folder_store_del(s, &c.key);
    }
}
