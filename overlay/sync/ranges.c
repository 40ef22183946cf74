/* overlay/sync/ranges.c - encodes reconciliation records and turns received records into tasks. */
#include "overlay/sync/ranges.h"

#include <string.h>

#include "base/check.h"
#include "base/hash.h"

enum record { SPLIT = 1, LIST = 2, WANT = 3 };

#define TAG_DIGITS 8U
#define OWN_MAX 256U /* Maximum number of local items that are compared with a LIST record. */

/* ---- Digits of a place ---- */

static unsigned digit_at(const uint8_t place[GN_SYNC_PLACE], unsigned i)
{
    return i % 2U ? place[i / 2U] & 15U : place[i / 2U] >> 4U;
}

/* Returns the eight hex digits of the key hash `place` that follow its first `depth` digits, padded with zeros.
 * These digits are called the tag. */
static uint32_t tag_of(const uint8_t place[GN_SYNC_PLACE], unsigned depth)
{
    uint32_t tag = 0;
    for (unsigned i = depth; i < depth + TAG_DIGITS; i++)
        tag = tag << 4U | (i < GN_SYNC_DIGITS ? digit_at(place, i) : 0U);
    return tag;
}

static struct gn_sync_range subrange_of_tag(struct gn_sync_range range, uint32_t tag)
{
    for (unsigned i = 0; i < TAG_DIGITS && range.depth < GN_SYNC_DIGITS; i++)
        range = gn_sync_child(range, tag >> (28U - 4U * i) & 15U);
    return range;
}

/* ---- Encoding records ---- */

static void write_range(struct gn_writer *w, enum record type, const struct gn_sync_range *range)
{
    gn_writer_u8(w, (uint8_t)type);
    gn_writer_u8(w, range->depth);
    gn_writer_bytes(w, range->place, (range->depth + 1U) / 2U);
}

static enum gn_err read_range(struct gn_sync_range *range, struct gn_reader *in, unsigned depth_max)
{
    memset(range, 0, sizeof *range);
    range->depth = gn_reader_u8(in);
    if (range->depth > depth_max)
        return GN_E_MALFORMED;
    gn_reader_copy(in, range->place, (range->depth + 1U) / 2U);
    const bool padded = range->depth % 2U == 0 || digit_at(range->place, range->depth) == 0;
    return padded && !in->failed ? GN_OK : GN_E_MALFORMED;
}

/* Returns a keyed hash of the checksum of a range. The result is 0 only for an empty range. */
static uint64_t range_mark(const struct gn_ranges *r, const struct gn_set_sum *sum)
{
    uint8_t bytes[GN_SET_SUM_BYTES];
    if (sum->count == 0)
        return 0;
    gn_set_sum_write(bytes, sum);
    uint64_t mark = gn_hash_short(r->key, bytes, sizeof bytes);
    return mark ? mark : 1U;
}

static uint16_t item_mark(const struct gn_ranges *r, const struct gn_sync_item *item)
{
    return (uint16_t)gn_hash_short(r->key, item->hash.b, sizeof item->hash.b);
}

static enum gn_err write_split(const struct gn_ranges *r, struct gn_writer *out, const struct gn_sync_range *range)
{
    struct gn_set_sum sums[16];
    enum gn_err err = r->set->sums(r->set->ctx, sums, range);
    if (err)
        return err;
    write_range(out, SPLIT, range);
    for (unsigned i = 0; i < 16; i++)
        gn_writer_u64(out, range_mark(r, &sums[i]));
    return GN_OK;
}

static void write_list(const struct gn_ranges *r, struct gn_writer *out, const struct gn_sync_range *range,
                       const struct gn_sync_item *items, size_t len)
{
    GN_CHECK(len <= GN_RANGES_LIST_MAX);
    write_range(out, LIST, range);
    gn_writer_u8(out, (uint8_t)len);
    for (size_t i = 0; i < len; i++) {
        gn_writer_u32(out, tag_of(items[i].place, range->depth));
        gn_writer_u8(out, (uint8_t)(items[i].version >> 48U));
        gn_writer_u16(out, (uint16_t)(items[i].version >> 32U));
        gn_writer_u32(out, (uint32_t)items[i].version);
        gn_writer_u16(out, item_mark(r, &items[i]));
    }
}

struct gn_ranges_task gn_ranges_begin(void)
{
    return (struct gn_ranges_task){.act = GN_RANGES_ANSWER};
}

enum gn_err gn_ranges_write(const struct gn_ranges *r, struct gn_writer *out, const struct gn_ranges_task *task)
{
    struct gn_sync_item items[GN_RANGES_LIST_MAX + 1U];
    size_t len = 0;
    GN_CHECK(task->act != GN_RANGES_GIVE);
    if (task->act == GN_RANGES_WANT) {
        write_range(out, WANT, &task->range);
        return GN_OK;
    }
    if (task->range.depth > 0) {
        /* The entire set is always sent as a SPLIT, which is cheaper than a LIST if the two sets are equal. */
        enum gn_err err = r->set->items(r->set->ctx, items, &len, GN_RANGES_LIST_MAX + 1U, &task->range);
        if (err)
            return err;
    }
    if (task->range.depth == 0 || len > GN_RANGES_LIST_MAX)
        /* The range can be split, because a range of maximum depth holds at most one item. */
        return write_split(r, out, &task->range);
    write_list(r, out, &task->range, items, len);
    return GN_OK;
}

/* ---- Handling a SPLIT record ---- */

static void add_task(struct gn_ranges_tasks *tasks, enum gn_ranges_act act, struct gn_sync_range range)
{
    GN_CHECK(tasks->len < GN_RANGES_TASKS_MAX);
    tasks->items[tasks->len++] = (struct gn_ranges_task){.act = (uint8_t)act, .range = range};
}

static enum gn_err handle_split(const struct gn_ranges *r, struct gn_ranges_tasks *tasks, struct gn_reader *in)
{
    struct gn_sync_range range;
    struct gn_set_sum sums[16];
    uint64_t marks[16];
    enum gn_err err = read_range(&range, in, GN_SYNC_DIGITS - 1U);
    for (unsigned i = 0; i < 16; i++)
        marks[i] = gn_reader_u64(in);
    if (err || in->failed)
        return GN_E_MALFORMED;
    err = r->set->sums(r->set->ctx, sums, &range);
    for (unsigned i = 0; i < 16 && !err; i++)
        if (marks[i] != range_mark(r, &sums[i]))
            add_task(tasks, marks[i] == 0 ? GN_RANGES_GIVE : GN_RANGES_ANSWER, gn_sync_child(range, i));
    return err;
}

/* ---- Handling a LIST record ---- */

struct listed {
    uint32_t tag;
    uint16_t mark;
    uint64_t version;
};

static enum gn_err read_list(struct listed *list, size_t *len, struct gn_sync_range *range, struct gn_reader *in)
{
    enum gn_err err = read_range(range, in, GN_SYNC_DIGITS);
    *len = gn_reader_u8(in);
    if (err || *len > GN_RANGES_LIST_MAX)
        return GN_E_MALFORMED;
    for (size_t i = 0; i < *len; i++) {
        list[i].tag = gn_reader_u32(in);
        list[i].version = (uint64_t)gn_reader_u8(in) << 48U;
        list[i].version |= (uint64_t)gn_reader_u16(in) << 32U;
        list[i].version |= gn_reader_u32(in);
        list[i].mark = gn_reader_u16(in);
        if (i > 0 && list[i].tag < list[i - 1].tag)
            return GN_E_MALFORMED;
    }
    return in->failed ? GN_E_MALFORMED : GN_OK;
}

struct comparison {
    const struct gn_ranges *r;
    struct gn_sync_range range;
    struct gn_ranges_tasks *tasks;
};

/* Compares the local and remote items whose key hashes have the same eight digits `tag`. Each side almost always has
 * at most one such item, and the side with the newer item sends it. If neither side is clearly newer, both sides
 * send their items. */
static void compare_tag(struct comparison *c, uint32_t tag, const struct gn_sync_item *own, size_t own_len,
                        const struct listed *theirs, size_t theirs_len)
{
    bool differ = own_len != theirs_len, ours_older = own_len == 0, theirs_older = theirs_len == 0;
    for (size_t i = 0; i < own_len && !differ; i++)
        differ = own[i].version != theirs[i].version || item_mark(c->r, &own[i]) != theirs[i].mark;
    if (own_len == 1 && theirs_len == 1) {
        ours_older = own->version < theirs->version;
        theirs_older = own->version > theirs->version;
    }
    if (differ && !ours_older)
        add_task(c->tasks, GN_RANGES_GIVE, subrange_of_tag(c->range, tag));
    if (differ && !theirs_older)
        add_task(c->tasks, GN_RANGES_WANT, subrange_of_tag(c->range, tag));
}

static void compare_lists(struct comparison *c, const struct gn_sync_item *own, size_t own_len,
                          const struct listed *theirs, size_t theirs_len)
{
    size_t i = 0, j = 0;
    while (i < own_len || j < theirs_len) {
        const uint32_t mine = i < own_len ? tag_of(own[i].place, c->range.depth) : UINT32_MAX;
        const uint32_t other = j < theirs_len ? theirs[j].tag : UINT32_MAX;
        const uint32_t tag = mine < other ? mine : other;
        size_t i_end = i, j_end = j;
        while (i_end < own_len && tag_of(own[i_end].place, c->range.depth) == tag)
            i_end++;
        while (j_end < theirs_len && theirs[j_end].tag == tag)
            j_end++;
        GN_CHECK(i_end > i || j_end > j);
        compare_tag(c, tag, own + i, i_end - i, theirs + j, j_end - j);
        i = i_end;
        j = j_end;
    }
}

static enum gn_err handle_list(const struct gn_ranges *r, struct gn_ranges_tasks *tasks, struct gn_reader *in)
{
    struct listed theirs[GN_RANGES_LIST_MAX];
    struct gn_sync_item own[OWN_MAX + 1U];
    struct comparison c = {.r = r, .tasks = tasks};
    size_t theirs_len = 0, own_len = 0;
    if (read_list(theirs, &theirs_len, &c.range, in))
        return GN_E_MALFORMED;
    if (theirs_len == 0) {
        add_task(tasks, GN_RANGES_GIVE, c.range);
        return GN_OK;
    }
    enum gn_err err = r->set->items(r->set->ctx, own, &own_len, OWN_MAX + 1U, &c.range);
    if (err)
        return err;
    if (own_len > OWN_MAX)
        /* There are too many local items to compare, so reply with a SPLIT. */
        add_task(tasks, GN_RANGES_ANSWER, c.range);
    else
        compare_lists(&c, own, own_len, theirs, theirs_len);
    return GN_OK;
}

/* ---- Dispatching a record ---- */

enum gn_err gn_ranges_step(const struct gn_ranges *r, struct gn_ranges_tasks *tasks, struct gn_reader *in)
{
    struct gn_sync_range range;
    tasks->len = 0;
    switch (gn_reader_u8(in)) {
    case SPLIT:
        return handle_split(r, tasks, in);
    case LIST:
        return handle_list(r, tasks, in);
    case WANT:
        if (read_range(&range, in, GN_SYNC_DIGITS))
            return GN_E_MALFORMED;
        add_task(tasks, GN_RANGES_GIVE, range);
        return GN_OK;
    default:
        return GN_E_MALFORMED;
    }
}
