/* sim/scenario/trace.c - parses a churn trace, which records when nodes start and stop, into a list of steps that is
 * sorted by time. */
#include "sim/scenario/trace.h"

#include <limits.h>
#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "sim/scenario/distribution.h"
#include "sim/text/csv.h"

#define TIME_MAX (UINT64_C(1) << 62U)
/* As a Unix time in seconds, this is after the year 5000. In milliseconds, it is in 1973. */
#define UNIX_TIME_MAX GN_SECONDS(UINT64_C(100000000000))
#define UNUSED_SLOTS_MAX 10000U
#define COLUMNS_MAX 64U /* Maximum number of header columns that are searched for known column names. */

enum format { EVENTS, SESSIONS, AVT };

/* A start or stop of one node, as read from the trace. A session produces two rows. */
struct row {
    struct gn_slice name;
    /* Time of the start or stop. It is GN_TIME_NEVER for the end of a session that is still open, and for a node
     * without sessions in an .avt file. */
    gn_time_us at;
    uint32_t line;
    uint32_t place;
    enum gn_churn_act act;
    /* True if the row starts or stops the node. False if it has no effect, for example because sessions overlap. */
    bool is_step;
};

struct reader {
    struct gn_churn_trace *trace;
    struct gn_text_error *e;
    struct gn_csv table;
    enum format format;
    bool has_header;
    unsigned columns; /* Number of cells in the first row. */
    /* Indexes of the columns that hold the node, the start time and the end time in a table of sessions. */
    unsigned node_column, start_column, end_column;
    struct row *rows;
    size_t len, cap;
};

static enum gn_err fail_without_memory(const struct reader *r)
{
    return gn_text_fail(r->e, GN_E_NO_MEMORY, r->table.line, "out of memory");
}

static bool is_start(enum gn_churn_act act)
{
    return act == GN_CHURN_UP || act == GN_CHURN_NEW;
}

/* ---- Cells ---- */

/* Returns the index of `cell` in a NULL-terminated list, or -1. Case is ignored, because spreadsheets often capitalize
 * a cell. */
static int find_word(struct gn_slice cell, const char *const *words)
{
    for (int i = 0; words[i]; i++) {
        if (gn_text_same(cell, gn_slice_str(words[i]))) {
            return i;
        }
    }
    return -1;
}

static const char *const act_words[] = {"up", "new", "crash", "leave", NULL};
static const char *const node_words[] = {"place", "node", "peer",    "number",  "id",
                                         "host",  "name", "peer_id", "node_id", NULL};

/* Parses a time in seconds, and rounds it to microseconds. */
static bool read_time(const struct reader *r, gn_time_us *out, struct gn_slice cell)
{
    return gn_csv_decimal(&r->table, out, cell, 6) == GN_OK && *out < TIME_MAX;
}

/* ---- Format detection ---- */

static bool is_events_header(const struct gn_slice *cells, unsigned len)
{
    static const char *const times[] = {"seconds", "second", "s", "time", "t", "at", NULL};
    static const char *const acts[] = {"what", "act", "action", "event", "state", NULL};

    return len == 3 && find_word(cells[0], times) >= 0 && find_word(cells[1], node_words) >= 0 &&
           find_word(cells[2], acts) >= 0;
}

static unsigned find_column(const struct gn_slice *cells, unsigned len, const char *const *words)
{
    unsigned i = 0;

    while (i < len && find_word(cells[i], words) < 0) {
        i++;
    }
    return i;
}

static bool read_sessions_header(struct reader *r, const struct gn_slice *cells, unsigned len)
{
    static const char *const starts[] = {"start",  "begin",      "from",          "join",       "joined", "up",
                                         "online", "start_time", "session_start", "first_seen", NULL};
    static const char *const ends[] = {"end",  "stop",    "to",       "until",       "leave",     "left",
                                       "down", "offline", "end_time", "session_end", "last_seen", NULL};
    unsigned node = find_column(cells, len, node_words), start = find_column(cells, len, starts),
             end = find_column(cells, len, ends);

    if (node == len || start == len || end == len) {
        return false;
    }
    r->node_column = node;
    r->start_column = start;
    r->end_column = end;
    return true;
}

/* Returns true if the cell is the end of a session that is still open. */
static bool is_open_end(struct gn_slice cell)
{
    static const char *const open_ends[] = {"-", "inf", "na", "nan", "null", NULL};

    return cell.len == 0 || find_word(cell, open_ends) >= 0;
}

/* Decides whether a first row such as "alice 0" is an open session, or a node without sessions in an .avt file. The
 * first longer row decides, because only a table of sessions has rows of three cells. */
static bool are_next_rows_sessions(const struct reader *r)
{
    struct gn_csv table = r->table;
    struct gn_slice line, cell;
    unsigned len = 2;

    while (len == 2 && gn_csv_line(&table, &line)) {
        for (len = 0; len < 4 && gn_csv_cell(&table, &cell, &line);) {
            len++;
        }
    }
    return len == 3;
}

/* Returns the format of a trace that has no header row. */
static enum format format_of_row(const struct reader *r, const struct gn_slice *cells, unsigned len)
{
    gn_time_us unused = 0;
    bool has_start = len >= 2 && read_time(r, &unused, cells[1]), has_end = len >= 3 && read_time(r, &unused, cells[2]);

    if (len == 2 && has_start) {
        return !gn_text_is(cells[1], "0") || are_next_rows_sessions(r) ? SESSIONS : AVT;
    }
    if (len == 3) {
        return has_end || (has_start && is_open_end(cells[2])) ? SESSIONS : EVENTS;
    }
    return has_end ? AVT : EVENTS;
}

/* Returns true if a first row has neither a time in its first two cells, nor the word of an event. */
static bool is_title(const struct reader *r, const struct gn_slice *cells, unsigned len)
{
    gn_time_us unused = 0;

    for (unsigned i = 0; i < len; i++) {
        if ((i < 2U && read_time(r, &unused, cells[i])) || (i == 2U && find_word(cells[i], act_words) >= 0)) {
            return false;
        }
    }
    return true;
}

static enum gn_err detect_format(struct reader *r, struct gn_slice line)
{
    struct gn_slice cells[COLUMNS_MAX];
    unsigned len = 0;

    while (len < COLUMNS_MAX && gn_csv_cell(&r->table, &cells[len], &line)) {
        len++;
    }
    r->columns = len < COLUMNS_MAX ? len : UINT_MAX;
    r->start_column = 1;
    r->end_column = 2;
    r->has_header = true;
    if (is_events_header(cells, len)) {
        r->format = EVENTS;
    } else if (read_sessions_header(r, cells, len)) {
        r->format = SESSIONS;
    } else if (is_title(r, cells, len)) {
        return gn_text_fail(r->e, GN_E_INVALID, r->table.line,
                            "the first row looks like a title, or like a header with unknown names. Start a title with "
                            "'#'. A header has the columns node, start and end, or time, node and event, with times "
                            "in seconds");
    } else {
        r->format = format_of_row(r, cells, len);
        r->has_header = false;
    }
    return GN_OK;
}

/* ---- Rows ---- */

static enum gn_err add_row(struct reader *r, struct gn_slice name, gn_time_us at, enum gn_churn_act act)
{
    if (r->len == GN_CHURN_TRACE_MAX) {
        return gn_text_fail(r->e, GN_E_LIMIT, r->table.line,
                            "the trace has more than the maximum of %u starts and stops", GN_CHURN_TRACE_MAX);
    }
    if (GN_ARRAY_RESERVE(r->trace->alloc, &r->rows, &r->cap, r->len + 1U, 256U, SIZE_MAX)) {
        return fail_without_memory(r);
    }
    r->rows[r->len++] = (struct row){.name = name, .at = at, .line = r->table.line, .act = act};
    return GN_OK;
}

static enum gn_err fail_milliseconds(const struct reader *r)
{
    return gn_text_fail(r->e, GN_E_INVALID, r->table.line,
                        "the time looks like a Unix time in milliseconds or a smaller unit: expected times in seconds");
}

static enum gn_err add_session(struct reader *r, struct gn_slice name, gn_time_us start, gn_time_us end)
{
    if (start >= UNIX_TIME_MAX) {
        return fail_milliseconds(r);
    }
    if (end < start) {
        return gn_text_fail(r->e, GN_E_INVALID, r->table.line, "a session ends before it starts");
    }
    enum gn_err err = add_row(r, name, start, GN_CHURN_UP);
    return err != GN_OK ? err : add_row(r, name, end, GN_CHURN_CRASH);
}

static enum gn_err read_event(struct reader *r, struct gn_slice rest)
{
    struct gn_slice time, name, act, more;
    gn_time_us at = 0;

    const bool has_time = gn_csv_cell(&r->table, &time, &rest) && read_time(r, &at, time);
    if (has_time && at >= UNIX_TIME_MAX) {
        return fail_milliseconds(r);
    }
    if (!has_time || at > GN_DISTRIBUTION_MOST || !gn_csv_cell(&r->table, &name, &rest) || name.len == 0 ||
        !gn_csv_cell(&r->table, &act, &rest) || find_word(act, act_words) < 0 || gn_csv_cell(&r->table, &more, &rest)) {
        return gn_text_fail(
            r->e, GN_E_INVALID, r->table.line,
            "expected a time in seconds, a node number or name, and up, new, crash or leave%s",
            r->len > 0 ? "" : ". A trace can also have the columns node, start and end, or use the .avt format");
    }
    if (r->len > 0 && at < r->rows[r->len - 1U].at) {
        return gn_text_fail(r->e, GN_E_INVALID, r->table.line,
                            "the time is earlier than on the previous line; lines must be sorted by time");
    }
    return add_row(r, name, at, (enum gn_churn_act)find_word(act, act_words));
}

static enum gn_err read_session(struct reader *r, struct gn_slice rest)
{
    struct gn_slice cell, name = {0}, first = {0}, last = {0}, next = {0};
    gn_time_us start = 0, end = GN_TIME_NEVER, unused = 0;
    unsigned len = 0;

    for (; gn_csv_cell(&r->table, &cell, &rest); len++) {
        name = len == r->node_column ? cell : name;
        first = len == r->start_column ? cell : first;
        last = len == r->end_column ? cell : last;
        next = len == r->end_column + 1U ? cell : next;
    }
    /* Decimal commas between commas, or an unnamed column of row numbers, would shift the cells. A note after the end
     * of the session shows that the end is in its place. */
    const bool has_note = r->node_column < r->end_column && r->start_column < r->end_column && !is_open_end(next) &&
                          !read_time(r, &unused, next);
    if (r->has_header && len > r->columns && !has_note) {
        return gn_text_fail(r->e, GN_E_INVALID, r->table.line,
                            "the row has %u cells, but the header has %u. Name every column, and put a cell in quotes "
                            "if it contains the separator or a decimal comma",
                            len, r->columns);
    }
    bool is_open = is_open_end(last);
    if (name.len == 0 || !read_time(r, &start, first) || (!is_open && !read_time(r, &end, last)) ||
        (len > 3 && !r->has_header)) {
        return gn_text_fail(r->e, GN_E_INVALID, r->table.line,
                            "expected a node, and the start and end of a session in seconds");
    }
    return add_session(r, name, start, end);
}

static enum gn_err read_avt_line(struct reader *r, struct gn_slice rest)
{
    struct gn_slice name = {0}, first, last;
    uint64_t count = 0;
    gn_time_us start = 0, end = 0;
    bool good = gn_csv_cell(&r->table, &name, &rest) && name.len > 0 && gn_csv_cell(&r->table, &first, &rest) &&
                gn_text_decimal(&count, first, 0) == GN_OK;
    enum gn_err err = good && count == 0 ? add_row(r, name, GN_TIME_NEVER, GN_CHURN_UP) : GN_OK;

    for (uint64_t i = 0; good && err == GN_OK && i < count; i++) {
        good = gn_csv_cell(&r->table, &first, &rest) && gn_csv_cell(&r->table, &last, &rest) &&
               read_time(r, &start, first) && read_time(r, &end, last);
        err = good ? add_session(r, name, start, end) : GN_OK;
    }
    if (err == GN_OK && (!good || gn_csv_cell(&r->table, &first, &rest))) {
        return gn_text_fail(
            r->e, GN_E_INVALID, r->table.line,
            "expected a node, its number of sessions, and the start and end of each session in "
            "seconds (the .avt format). A table of sessions with more than three columns needs a header row");
    }
    return err;
}

/* ---- From rows to steps ---- */

static int compare_numbers(uint64_t a, uint64_t b)
{
    return (a > b) - (a < b);
}

static int compare_names(const struct row *x, const struct row *y)
{
    return x->name.len != y->name.len ? compare_numbers(x->name.len, y->name.len)
                                      : memcmp(x->name.data, y->name.data, x->name.len);
}

static int by_name(const void *a, const void *b)
{
    return compare_names(a, b);
}

/* Orders the rows of each node by time. At equal times a session's start comes first, so adjacent sessions merge. */
static int by_place_and_time(const void *a, const void *b)
{
    const struct row *x = a, *y = b;

    return x->place != y->place ? compare_numbers(x->place, y->place)
           : x->at != y->at     ? compare_numbers(x->at, y->at)
                                : compare_numbers(x->act, y->act);
}

static int by_line(const void *a, const void *b)
{
    return compare_numbers(((const struct row *)a)->line, ((const struct row *)b)->line);
}

static int by_time_and_place(const void *a, const void *b)
{
    const struct row *x = a, *y = b;

    return x->at != y->at ? compare_numbers(x->at, y->at) : by_place_and_time(a, b);
}

/* Interprets each node name as the index of a simulated node. Returns false if a name is not a valid index, or if
 * the numbers are so far apart that they are probably ids. */
static bool use_numbers(struct reader *r)
{
    uint32_t places = 0;
    uint64_t number = 0;

    for (size_t i = 0; i < r->len; i++) {
        if (gn_text_decimal(&number, r->rows[i].name, 0) != GN_OK || number >= GN_CHURN_TRACE_NODES_MAX) {
            return false;
        }
        r->rows[i].place = (uint32_t)number;
        places = number >= places ? (uint32_t)number + 1U : places;
    }
    r->trace->places = places <= r->len + UNUSED_SLOTS_MAX ? places : 0;
    return r->trace->places > 0;
}

static enum gn_err assign_places(struct reader *r)
{
    struct gn_churn_trace *t = r->trace;

    t->numbered = r->format == EVENTS && use_numbers(r);
    if (t->numbered) {
        return GN_OK;
    }
    qsort(r->rows, r->len, sizeof *r->rows, by_name);
    for (size_t i = 0; i < r->len; i++) {
        t->places += i == 0 || compare_names(&r->rows[i], &r->rows[i - 1U]) != 0;
        r->rows[i].place = t->places - 1U;
    }
    return t->places <= GN_CHURN_TRACE_NODES_MAX
               ? GN_OK
               : gn_text_fail(r->e, GN_E_LIMIT, 0, "the trace has more than the maximum of %u nodes",
                              GN_CHURN_TRACE_NODES_MAX);
}

/* Checks that each node's starts and stops alternate. A node whose first event is a start is offline when the trace
 * begins. */
static enum gn_err check_events(struct reader *r)
{
    enum { UNSEEN, UP, DOWN };
    uint8_t *states = gn_alloc_zeroed(r->trace->alloc, r->trace->places, 1);
    enum gn_err err = states ? GN_OK : fail_without_memory(r);

    qsort(r->rows, r->len, sizeof *r->rows, by_line);
    for (size_t i = 0; states && err == GN_OK && i < r->len; i++) {
        struct row *row = &r->rows[i];
        uint8_t next = is_start(row->act) ? UP : DOWN;
        if (states[row->place] == next) {
            err = gn_text_fail(r->e, GN_E_INVALID, row->line, "node %.*s is already %s",
                               (int)(row->name.len < 60 ? row->name.len : 60), (const char *)row->name.data,
                               next == UP ? "up" : "down");
        }
        r->trace->absent[row->place] |= states[row->place] == UNSEEN && next == UP;
        states[row->place] = next;
        row->is_step = true;
    }
    gn_alloc_free(r->trace->alloc, states);
    return err;
}

/* Merges the overlapping sessions of each node, and makes the times relative to the earliest start. Sessions that
 * end at the latest time in the trace were cut off by the end of the recording, so their nodes stay online. */
static enum gn_err merge_sessions(struct reader *r)
{
    gn_time_us first = GN_TIME_NEVER, last = 0;
    size_t open = 0;

    qsort(r->rows, r->len, sizeof *r->rows, by_place_and_time);
    for (size_t i = 0; i < r->len; i++) {
        first = gn_time_min(first, r->rows[i].at);
        last = is_start(r->rows[i].act) ? last : gn_time_max(last, r->rows[i].at);
    }
    for (size_t i = 0; i < r->len; i++) {
        struct row *row = &r->rows[i];
        r->trace->absent[row->place] = true;
        open = i > 0 && row->place != row[-1].place ? 0 : open;
        row->is_step = is_start(row->act) ? open++ == 0 && row->at != GN_TIME_NEVER : --open == 0 && row->at != last;
        row->at -= first;
        if (row->is_step && row->at > 10U * GN_DISTRIBUTION_MOST) {
            return gn_text_fail(r->e, GN_E_INVALID, row->line,
                                "the trace spans more than ten years: expected times in seconds");
        }
    }
    qsort(r->rows, r->len, sizeof *r->rows, by_time_and_place);
    return GN_OK;
}

static enum gn_err make_steps(struct reader *r)
{
    struct gn_churn_trace *t = r->trace;
    enum gn_err err = assign_places(r);

    if (err != GN_OK) {
        return err;
    }
    t->absent = gn_alloc_zeroed(t->alloc, t->places, sizeof *t->absent);
    t->steps = gn_alloc_zeroed(t->alloc, r->len, sizeof *t->steps);
    if (!t->absent || !t->steps) {
        return fail_without_memory(r);
    }
    err = r->format == EVENTS ? check_events(r) : merge_sessions(r);
    for (size_t i = 0; err == GN_OK && i < r->len; i++) {
        const struct row *row = &r->rows[i];
        if (row->is_step) {
            t->steps[t->len++] = (struct gn_churn_step){.at = row->at, .place = row->place, .act = row->act};
        }
    }
    return err;
}

enum gn_err gn_churn_trace_parse(struct gn_churn_trace *out, struct gn_text_error *e, const struct gn_alloc *alloc,
                                 struct gn_slice text)
{
    struct reader r = {.trace = out, .e = e};
    struct gn_slice line;

    *out = (struct gn_churn_trace){.alloc = alloc, .numbered = true};
    *e = (struct gn_text_error){0};
    enum gn_err err = gn_csv_begin(&r.table, e, text, ' ');
    for (bool first = true; err == GN_OK && gn_csv_line(&r.table, &line); first = false) {
        if (first) {
            err = detect_format(&r, line);
        }
        if (err == GN_OK && (!first || !r.has_header)) {
            err = r.format == EVENTS     ? read_event(&r, line)
                  : r.format == SESSIONS ? read_session(&r, line)
                                         : read_avt_line(&r, line);
        }
    }
    if (err == GN_OK && r.len > 0) {
        err = make_steps(&r);
    }
    gn_alloc_free(alloc, r.rows);
    if (err != GN_OK) {
        gn_churn_trace_free(out);
    }
    return err;
}

void gn_churn_trace_skip(struct gn_churn_trace *t, gn_time_us from)
{
    size_t len = 0;

    for (size_t i = 0; i < t->len; i++) {
        struct gn_churn_step step = t->steps[i];
        if (step.at <= from) {
            t->absent[step.place] = !is_start(step.act);
        } else {
            step.at -= from;
            t->steps[len++] = step;
        }
    }
    t->len = len;
}

void gn_churn_trace_free(struct gn_churn_trace *t)
{
    if (t->alloc) {
        gn_alloc_free(t->alloc, t->steps);
        gn_alloc_free(t->alloc, t->absent);
    }
    *t = (struct gn_churn_trace){0};
}
