/* tests/support/hostile_peer.c - runs the scripts of a hostile peer, and mutates them for libFuzzer. */
#include "tests/support/hostile_peer.h"

#include <string.h>

#include "base/check.h"
#include "base/minmax.h"
#include "base/poison.h"
#include "tests/support/fuzz_seeds.h"
#include "transport/quic/qconn.h"
#include "transport/quic/qstream.h"
#include "transport/quic/qwindow.h"

#define STEPS_MAX 64U
#define STEP_MAX 512U /* The longest step that a mutation adds, in bytes. */
#define STREAMS_KEPT 1024U
#define EDITED_MAX ((size_t)1 << 20U)
#define SPLITS_MAX 4096U
#define SEPARATOR_LEN (sizeof HOSTILE_SEPARATOR - 1U)
#define HEAD 3U

struct known_stream {
    gn_qengine_conn conn;
    int64_t id;
    uint8_t kind; /* The low four bits of the stream's first byte. */
};

static struct peer_state {
    const struct hostile_target *target;
    struct known_stream streams[STREAMS_KEPT];
    size_t streams_len;
    struct hostile_step edits[STEPS_MAX]; /* `a` is the number of writes that are still to be skipped. */
    size_t edits_len;
    unsigned deaf_kinds, mute_kinds, split, splits_left;
    bool is_scripted; /* The script is writing, and not the peer's own code. */
    const struct known_stream *delayed_on;
    size_t delayed_len;
} state;
static uint8_t edited[EDITED_MAX], delayed[EDITED_MAX];

/* ---- The redirected functions ---- */

/* The linker dictates these names. NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl*,readability-identifier-naming) */
typeof(gn_qstream_new) __real_gn_qstream_new, __wrap_gn_qstream_new;
typeof(gn_qstream_append) __real_gn_qstream_append, __wrap_gn_qstream_append;
typeof(gn_qstream_lend) __real_gn_qstream_lend, __wrap_gn_qstream_lend;
typeof(gn_qstream_wake) __real_gn_qstream_wake, __wrap_gn_qstream_wake;
typeof(gn_qstream_take) __real_gn_qstream_take, __wrap_gn_qstream_take;
typeof(gn_qwindow_consumed) __real_gn_qwindow_consumed, __wrap_gn_qwindow_consumed;

static struct known_stream *find_known(const struct gn_qstream *s)
{
    for (size_t i = state.target && s->link->q == state.target->peer ? state.streams_len : 0; i-- > 0;)
        if (state.streams[i].conn == s->link->id && state.streams[i].id == s->id)
            return &state.streams[i];
    return NULL;
}

static bool has_kind(const struct known_stream *k, unsigned kinds)
{
    return k && (kinds & (1U | 1U << k->kind)) != 0;
}

/* Edits the first `len` bytes of `edited`, and returns their new length. */
static size_t apply_edit(const struct known_stream *k, const struct hostile_step *edit, size_t len)
{
    struct gn_reader r;

    gn_reader_init(&r, edit->payload);
    const size_t number = gn_reader_u16(&r), at = number % len;
    const struct gn_slice bytes = gn_reader_take(&r, gn_min(gn_reader_left(&r), EDITED_MAX - len));
    const enum hostile_edit type = (enum hostile_edit)(edit->b % HOSTILE_EDITS);
    size_t total = len;

    if (type == HOSTILE_DELAY) {
        state.delayed_on = k;
        state.delayed_len = len;
        memcpy(delayed, edited, len);
        return 0;
    }
    for (size_t i = 0; type == HOSTILE_REPEAT && i < number && total + len <= EDITED_MAX; i++, total += len)
        memcpy(edited + total, edited, len);
    if (type == HOSTILE_INSERT)
        memmove(edited + at + bytes.len, edited + at, len - at);
    if (type == HOSTILE_INSERT || type == HOSTILE_CUT)
        total = (type == HOSTILE_CUT ? at : len) + bytes.len;
    for (size_t i = 0; type != HOSTILE_REPEAT && i < bytes.len && at + i < total; i++)
        edited[at + i] = bytes.data[i] ^ (type == HOSTILE_XOR ? edited[at + i] : 0);
    return total;
}

static enum gn_err append_edited(struct gn_qstream *s, const struct known_stream *k, struct gn_slice data)
{
    const size_t overdue = state.delayed_on == k ? state.delayed_len : 0;
    size_t len = data.len, kept = 0;

    memcpy(edited, data.data, len);
    for (size_t i = 0; i < state.edits_len; i++) {
        struct hostile_step edit = state.edits[i];

        if (edit.a-- > 0)
            state.edits[kept++] = edit;
        else if (len > 0)
            len = apply_edit(k, &edit, len);
    }
    state.edits_len = kept;
    const enum gn_err err = len > 0 ? __real_gn_qstream_append(s, gn_slice_of(edited, len)) : GN_OK;

    if (err || overdue == 0)
        return err;
    state.delayed_on = NULL;
    return __real_gn_qstream_append(s, gn_slice_of(delayed, state.delayed_len));
}

enum gn_err __wrap_gn_qstream_new(struct gn_qengine_link *link, struct gn_qstream **out, int64_t id)
{
    if (state.target && link->q == state.target->peer && state.streams_len < STREAMS_KEPT)
        state.streams[state.streams_len++] = (struct known_stream){.conn = link->id, .id = id};
    return __real_gn_qstream_new(link, out, id);
}

enum gn_err __wrap_gn_qstream_append(struct gn_qstream *s, struct gn_slice data)
{
    struct known_stream *k = find_known(s);

    if (k && s->queued == 0 && s->given == 0)
        k->kind = data.data[0] & 15U;
    if (!k || state.is_scripted || data.len > EDITED_MAX)
        return __real_gn_qstream_append(s, data);
    if (has_kind(k, state.mute_kinds)) /* The first byte still identifies the kind of the stream. */
        return s->queued == 0 && s->given == 0 ? __real_gn_qstream_append(s, gn_slice_of(data.data, 1)) : GN_OK;
    return append_edited(s, k, data);
}

/* The peer sends a copy, and releases the buffer immediately. */
enum gn_err __wrap_gn_qstream_lend(struct gn_qstream *s, struct gn_slice data, void *token)
{
    if (!find_known(s))
        return __real_gn_qstream_lend(s, data, token);
    struct gn_qengine_segment *segment = gn_alloc_zeroed(s->link->q->alloc, 1, sizeof *segment);

    GN_CHECK(segment && __wrap_gn_qstream_append(s, data) == GN_OK);
    segment->token = token;
    gn_list_push_back(&s->link->q->released, &segment->node);
    return GN_OK;
}

void __wrap_gn_qstream_wake(struct gn_qstream *s)
{
    if (!state.is_scripted && !s->fin_sent && has_kind(find_known(s), state.mute_kinds))
        s->fin_wanted = false;
    __real_gn_qstream_wake(s);
}

static void split_first_chunk(struct gn_qstream *s, struct gn_qengine_chunk *first)
{
    struct gn_qengine_chunk *piece = gn_alloc_zeroed(s->link->q->alloc, 1, sizeof *piece);

    GN_CHECK(piece != NULL);
    piece->len = state.split;
    first->len -= piece->len;
    memcpy(piece->bytes, first->bytes, piece->len);
    memmove(first->bytes, first->bytes + piece->len, first->len);
    gn_poison(piece->bytes + piece->len, sizeof piece->bytes - piece->len);
    gn_list_push_front(&s->chunks, &piece->node);
    state.splits_left--;
}

struct gn_qengine_chunk *__wrap_gn_qstream_take(struct gn_qstream *s)
{
    struct gn_list_node *n = state.target ? gn_list_first(&s->chunks) : NULL;
    struct gn_qengine_chunk *first = n ? GN_CONTAINER_OF(n, struct gn_qengine_chunk, node) : NULL;
    struct known_stream *k = first && s->given == 0 && s->queued == 0 ? find_known(s) : NULL;

    if (k)
        k->kind = first->bytes[0] & 15U;
    if (first && s->link->q == state.target->victim && state.splits_left > 0 && first->len > state.split)
        split_first_chunk(s, first);
    return __real_gn_qstream_take(s);
}

void __wrap_gn_qwindow_consumed(struct gn_qstream *s, uint64_t len)
{
    if (!has_kind(find_known(s), state.deaf_kinds))
        __real_gn_qwindow_consumed(s, len);
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl*,readability-identifier-naming) */

/* ---- Steps ---- */

static const struct known_stream *select_stream(uint8_t selector)
{
    unsigned newer = selector >> 4U;

    for (size_t i = state.streams_len; i-- > 0;) {
        const struct known_stream *k = &state.streams[i];
        const struct gn_qengine_link *link = gn_qconn_find(state.target->peer, k->conn);

        if (link && gn_qstream_find(link, k->id) && has_kind(k, 1U << (selector & 15U)) && newer-- == 0)
            return k;
    }
    return NULL;
}

static void act_on_stream(const struct hostile_step *step)
{
    const struct known_stream *k = select_stream(step->a);
    struct gn_qengine *q = state.target->peer;
    const unsigned times = step->verb == HOSTILE_WRITE ? 1U << step->b % 17U : 1;
    enum gn_err err = GN_OK;

    if (k && step->verb == HOSTILE_RESET)
        (void)gn_qengine_stream_reset(q, k->conn, k->id, step->b);
    else if (k && step->verb == HOSTILE_STOP)
        (void)gn_qengine_stream_stop(q, k->conn, k->id, step->b);
    else
        for (unsigned i = 0; k && i < times && !err; i++)
            err = gn_qengine_stream_write(q, k->conn, k->id, step->payload, step->verb == HOSTILE_FINISH);
}

/* The streams use the newest connection to the victim. */
static void open_streams(const struct hostile_step *step)
{
    struct gn_qengine *q = state.target->peer;
    gn_qengine_conn conn = q->last_id;
    enum gn_err err = GN_OK;
    int64_t id = 0;

    for (; conn > 0; conn--) {
        const struct gn_qengine_link *link = gn_qconn_find(q, conn);

        if (link && link->conn && link->connected && gn_id_eq(&link->peer, &state.target->victim->id))
            break;
    }
    for (unsigned i = 0; i < 1U << step->a % 9U && !err; i++) {
        err = step->b & 2U ? gn_qengine_stream_open_oneway(q, &id, conn) : gn_qengine_stream_open(q, &id, conn);
        if (!err)
            err = gn_qengine_stream_write(q, conn, id, step->payload, step->b & 1U);
    }
}

static unsigned switch_kind(unsigned kinds, const struct hostile_step *step)
{
    const unsigned bit = 1U << (step->a & 15U);

    return step->b & 1U ? kinds & ~bit : kinds | bit;
}

static void run_step(const struct hostile_step *step)
{
    state.is_scripted = step->verb != HOSTILE_WORK;
    switch (step->verb) {
    case HOSTILE_WORK:
        state.target->work(step);
        break;
    case HOSTILE_EDIT:
        state.edits[state.edits_len++] = *step;
        break;
    case HOSTILE_WRITE:
    case HOSTILE_FINISH:
    case HOSTILE_RESET:
    case HOSTILE_STOP:
        act_on_stream(step);
        break;
    case HOSTILE_OPEN:
        open_streams(step);
        break;
    case HOSTILE_DEAF:
        state.deaf_kinds = switch_kind(state.deaf_kinds, step);
        break;
    case HOSTILE_MUTE:
        state.mute_kinds = switch_kind(state.mute_kinds, step);
        break;
    case HOSTILE_WINDOW:
        state.target->peer->config.stream_window = step->a + 1U;
        state.target->peer->stream_window_grows = false;
        break;
    case HOSTILE_SPLIT:
        state.split = step->a;
        state.splits_left = step->a > 0 ? SPLITS_MAX : 0;
        break;
    case HOSTILE_WAIT:
    case HOSTILE_VERBS:
        break;
    }
    state.is_scripted = false;
    state.target->wait(step->verb == HOSTILE_WAIT ? step->a : 0);
}

/* Returns the position of the first separator at or after `at`, or `len`. */
static size_t find_separator(const uint8_t *script, size_t len, size_t at)
{
    const uint8_t *found = at < len ? memmem(script + at, len - at, HOSTILE_SEPARATOR, SEPARATOR_LEN) : NULL;

    return found ? (size_t)(found - script) : len;
}

/* The peer's send buffers have a header for every 512 bytes or more. */
static size_t count_peer_bytes(void)
{
    uint32_t cursor = 0;
    void *value = NULL;
    uint64_t bytes = 0;

    while (gn_map_next(&state.target->peer->links, &cursor, NULL, &value))
        bytes += (*(struct gn_qengine_link **)value)->unacked;
    return (size_t)(bytes + bytes / 4U + state.target->peer->held);
}

void hostile_run(struct gn_slice script, size_t heap_max)
{
    const size_t before = fuzz_heap_bytes();

    for (size_t at = 0, steps = 0; at < script.len && steps < STEPS_MAX; steps++) {
        const size_t end = find_separator(script.data, script.len, at);
        const uint8_t *p = script.data + at;

        if (end - at >= HEAD)
            run_step(&(struct hostile_step){.verb = (enum hostile_verb)(p[0] % HOSTILE_VERBS),
                                            .a = p[1],
                                            .b = p[2],
                                            .payload = gn_slice_of(p + HEAD, end - at - HEAD)});
        at = end + SEPARATOR_LEN;
    }
    GN_CHECK(fuzz_heap_bytes() <= before + heap_max + count_peer_bytes());
}

void hostile_begin(const struct hostile_target *target)
{
    state = (struct peer_state){.target = target};
}

void hostile_end(void)
{
    state.target = NULL;
}

/* ---- Seeds and mutations ---- */

void hostile_seed_step(enum hostile_verb verb, unsigned a, unsigned b, struct gn_slice payload)
{
    fuzz_seed_put((const uint8_t[HEAD]){(uint8_t)verb, (uint8_t)a, (uint8_t)b}, HEAD);
    fuzz_seed_put(payload.data, payload.len);
    fuzz_seed_put(HOSTILE_SEPARATOR, SEPARATOR_LEN);
}

void hostile_seed(enum hostile_verb verb, unsigned a, unsigned b)
{
    hostile_seed_step(verb, a, b, gn_slice_of(NULL, 0));
}

/* libFuzzer dictates these names. NOLINTBEGIN(readability-identifier-naming) */
__attribute__((weak)) size_t LLVMFuzzerMutate(uint8_t *data, size_t size, size_t max_size);
size_t LLVMFuzzerCustomMutator(uint8_t *data, size_t size, size_t max_size, unsigned seed);
/* NOLINTEND(readability-identifier-naming) */

/* Returns the start of a random step, or `size`. The first byte of an input is not part of its script. */
static size_t choose_step(struct gn_rng *rng, const uint8_t *data, size_t size)
{
    const size_t chosen = 1U + (size_t)gn_rng_below(rng, size + 1U);
    size_t at = 1, next = 1;

    for (; next <= chosen && at < size; next = find_separator(data, size, at) + SEPARATOR_LEN)
        at = next;
    return gn_min(at, size);
}

/* Returns a random seed, which is empty if there is none. */
static struct gn_slice choose_seed(struct gn_rng *rng)
{
    struct gn_slice seed = {.len = 0};
    size_t seeds = 0;

    while (fuzz_seed_get(&seed, seeds))
        seeds++;
    (void)fuzz_seed_get(&seed, (size_t)gn_rng_below(rng, seeds + (seeds == 0)));
    return seed;
}

/* Fills `out` with bytes among which small values are the most frequent. */
static void fill_with_small_bytes(struct gn_rng *rng, uint8_t *out, size_t len)
{
    gn_rng_bytes(rng, out, len);
    for (size_t i = 0; i < len; i++)
        out[i] >>= gn_rng_below(rng, 9);
}

enum mutation { REMOVE, REPEAT, INSERT_RANDOM, INSERT_FROM_SEED, SPLIT_ALL, EMPTY, NEW_PAYLOAD, MUTATIONS };

/* Writes the step that the mutation adds to the script, and returns its length. `old` is the chosen step. */
static size_t make_step(struct gn_rng *rng, uint8_t out[STEP_MAX], enum mutation mutation, struct gn_slice old)
{
    size_t len = HEAD + (size_t)gn_rng_below(rng, mutation == NEW_PAYLOAD ? 4 : 6);

    fill_with_small_bytes(rng, out, len);
    out[0] = (uint8_t)(mutation == SPLIT_ALL ? HOSTILE_SPLIT : gn_rng_below(rng, HOSTILE_VERBS));
    if (mutation == INSERT_FROM_SEED) {
        const struct gn_slice seed = choose_seed(rng);
        const size_t from = choose_step(rng, seed.data, seed.len);

        old = seed.len > 0 ? gn_slice_of(seed.data + from, find_separator(seed.data, seed.len, from) - from) : seed;
    }
    if ((mutation == REPEAT || mutation == INSERT_FROM_SEED) && old.len > 0) {
        len = gn_min(old.len, STEP_MAX - SEPARATOR_LEN);
        memcpy(out, old.data, len);
    }
    if ((mutation == EMPTY || mutation == NEW_PAYLOAD) && old.len >= HEAD)
        memcpy(out, old.data, HEAD);
    if (mutation == EMPTY) {
        out[2] = 0;
        len = HEAD;
    }
    memcpy(out + len, HOSTILE_SEPARATOR, SEPARATOR_LEN);
    return mutation == REMOVE ? 0 : len + SEPARATOR_LEN;
}

/* Two thirds of all mutations change a whole step. A third start again from a seed, because these targets are slow, and
 * the seeds would otherwise get few mutations in a large corpus. */
size_t LLVMFuzzerCustomMutator(uint8_t *data, size_t size, size_t max_size, unsigned seed)
{
    struct gn_rng rng;
    uint8_t step[STEP_MAX];

    gn_rng_init_test(&rng, seed, 0);
    const struct gn_slice start = choose_seed(&rng);

    if (gn_rng_below(&rng, 3) == 0 && start.len > 0 && start.len <= max_size) {
        size = start.len;
        memcpy(data, start.data, size);
    }
    if (size == 0 || gn_rng_below(&rng, 3) == 0)
        return LLVMFuzzerMutate(data, size, max_size);
    const enum mutation mutation = (enum mutation)gn_rng_below(&rng, MUTATIONS);
    const size_t at = mutation == SPLIT_ALL ? 1 : choose_step(&rng, data, size), end = find_separator(data, size, at);
    const size_t len = make_step(&rng, step, mutation, gn_slice_of(data + at, end - at));
    const bool replaces = mutation == REMOVE || mutation == EMPTY || mutation == NEW_PAYLOAD;
    const size_t rest = replaces ? gn_min(end + SEPARATOR_LEN, size) : at;

    if (at + len + size - rest > max_size)
        return size;
    memmove(data + at + len, data + rest, size - rest);
    memcpy(data + at, step, len);
    return at + len + size - rest;
}
