/* overlay/spaces/session.h - makes the replicas of two members equal: one conversation on a stream, bytes in and out.
 *
 * Life: gn_kv_session_new .. _free; borrows what its config points to. Threads: one owner. Purity: pure.
 *
 * Frames are `type u8 | length u24 | body`; docs/reference/protocol.md, "Spaces":
 *
 *   HELLO    1  version 1 u8 | proof 32 | nonce 16 | milliseconds since 1970 u64 | mark of the writers u64
 *   PUSH    11  like HELLO, and begins a push: ENTRIES and GIVEN follow immediately, and the only reply is RESULT
 *   WRITERS  2  grants one after the other (writers.h): before anything else, when the marks differ
 *   CLOCK   10  writer 32 | sig 64: proves which writer the sender is, and signs the clock of its HELLO
 *   MEMBERS  9  n times: id 32 | length u8 | address: other members that one may meet
 *   RANGES   3  records of overlay/sync/ranges.h
 *   ANSWERED 4  to a RANGES frame of the side that began: it has been answered completely
 *   ENTRIES  5  n times: length u24 | entry (entry.h)
 *   ASKED    6  the side that began has no more questions
 *   GIVEN    7  every entry that you lacked has been sent
 *   RESULT   8  entries taken u32, refused u32 and, why, one for each of enum gn_kv_refusal u32; then the stream ends
 *
 * proof = BLAKE2b-256("ghostnet/1 s" | role u8 | space | the side that began | the other, key = read key): only members
 * know the read key, and the ids are those of the QUIC connection.
 *
 * Reading never waits for writing: what a frame leads to is kept as small tasks. When there are too many of them some
 * are dropped, and gn_kv_session_was_cut says that another session is needed.
 */
#ifndef GN_OVERLAY_SPACES_SESSION_H
#define GN_OVERLAY_SPACES_SESSION_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/alloc.h"
#include "base/contact.h"
#include "base/err.h"
#include "base/id.h"
#include "base/slice.h"
#include "overlay/env.h"
#include "overlay/spaces/entry.h"
#include "overlay/spaces/writers.h"
#include "overlay/sync/ranges.h"

#define GN_KV_NONCE 16U
#define GN_KV_HELLO 69U      /* bytes of the frame, with its header */
#define GN_KV_PUSH_REPLY 28U /* bytes */
#define GN_KV_FRAME 60000U   /* a longer frame holds one entry only */
#define GN_KV_FRAME_MAX (GN_KV_ENTRY_MAX + 8U)
#define GN_KV_MEMBERS_MAX 32U
#define GN_KV_TASKS_MAX 131072U    /* of each kind: ranges to tell about, ranges to send */
#define GN_KV_RECORDS_MAX 4000000U /* that a peer may send in one session */
#define GN_KV_SIGN_OF_LIFE \
    { \
        5, 0, 0, 0 \
    }                                     /* ENTRIES without entries: may stand between any two frames */
#define GN_KV_SESSION_IDLE GN_SECONDS(10) /* the driver ends a session that is silent for longer */

/* How the session reads the replica. */
struct gn_kv_source {
    struct gn_sync_set set;
    /* The first entry of `range` at or behind the place `from`: its bytes (borrowed until the next call) and its place.
     * NOT_FOUND. */
    enum gn_err (*next)(void *ctx, struct gn_slice *entry, uint8_t place[GN_KV_PLACE],
                        const struct gn_sync_range *range, const uint8_t from[GN_KV_PLACE]);
    void *ctx;
};

struct gn_kv_session_config {
    const struct gn_alloc *alloc;
    const struct gn_crypto *crypto;
    const struct gn_kv_source *source;
    const struct gn_kv_writers *writers;
    uint8_t read_key[32];
    struct gn_id self, peer;
    const struct gn_id *writer; /* that crypto signs for; borrowed. NULL: we only read */
    bool proves_writer;         /* CLOCK is sent even if the clocks agree */
    bool begins;                /* we opened the stream */
    uint8_t nonce[GN_KV_NONCE]; /* random */
    uint64_t wall_ms;
    const struct gn_contact *members; /* to be named to the other; borrowed until the first write after its HELLO */
    size_t members_len;               /* more than GN_KV_MEMBERS_MAX are left out */
};

/* Why entries were not taken. */
enum gn_kv_refusal {
    GN_KV_REFUSED_WRITER,    /* not a writer of this space */
    GN_KV_REFUSED_REVOKED,   /* not any more */
    GN_KV_REFUSED_AHEAD,     /* dated ahead: the writer's clock is wrong */
    GN_KV_REFUSED_SIGNATURE, /* or form */
    GN_KV_REFUSED_SPACE,     /* the disk or the store is full */
    GN_KV_REFUSALS
};

struct gn_kv_result {
    uint32_t taken; /* also those that were known */
    uint32_t refused[GN_KV_REFUSALS];
};

enum gn_kv_event_type {
    GN_KV_EVENT_NONE,   /* everything was read */
    GN_KV_EVENT_HELLO,  /* the other is a member; `clock_ms` is how far its clock is ahead of ours */
    GN_KV_EVENT_GRANT,  /* `grant`: perhaps news */
    GN_KV_EVENT_CLOCK,  /* `clock_ms` again: `writer` has signed it, which need not be one of this space */
    GN_KV_EVENT_MEMBER, /* `member`: the other knows it; nothing is proved */
    GN_KV_EVENT_ENTRY,  /* `entry`: judge and keep it, then call gn_kv_session_judged */
    GN_KV_EVENT_RESULT, /* what became of our entries: `result` */
};
struct gn_kv_event {
    enum gn_kv_event_type type;
    int64_t clock_ms;
    struct gn_id writer;
    struct gn_kv_grant grant;
    struct gn_contact member;
    struct gn_slice entry; /* borrowed until the next call */
    struct gn_kv_result result;
};

struct gn_kv_session;

/* Does this first frame of a stream come from a member of the space? */
bool gn_kv_session_knows(const uint8_t hello[GN_KV_HELLO], const struct gn_kv_session_config *config);
/* Does the first frame begin a push? Such a session is created like any other that we did not begin. */
bool gn_kv_session_is_push(const uint8_t hello[GN_KV_HELLO]);
/* The sender of a push needs no session. It writes the first frame, any number of entries, and the end, with a config
 * in which `begins` is set. The receiver must already have proved its membership. */
void gn_kv_push_begin(struct gn_writer *out, const struct gn_kv_session_config *config);
void gn_kv_push_entry(struct gn_writer *out, struct gn_slice entry);
void gn_kv_push_end(struct gn_writer *out);
/* Returns true if the reply is a RESULT frame that reports no refused entry. */
bool gn_kv_push_succeeded(const uint8_t reply[GN_KV_PUSH_REPLY]);
/* Do two clocks agree well enough for one to take what the other dates? */
bool gn_kv_clock_agrees(int64_t clock_ms);
GN_MUST_CHECK enum gn_err gn_kv_session_new(struct gn_kv_session **out, const struct gn_kv_session_config *config);
void gn_kv_session_free(struct gn_kv_session *s); /* NULL is fine */

/* Takes bytes off the front of *in until something happened. MALFORMED, VERSION; AUTH: no member; LIMIT: too many
 * records; NO_MEMORY; errors of the source. After an error the session is of no use. */
GN_MUST_CHECK enum gn_err gn_kv_session_read(struct gn_kv_session *s, struct gn_kv_event *event, struct gn_slice *in);
/* What became of an entry, in any order and at any time; the session does not end before it knows of all. OK, STALE and
 * EXPIRED (taken), NOT_FOUND, PERMISSION, LIMIT, AUTH, MALFORMED; any other is trouble of the store. */
void gn_kv_session_judged(struct gn_kv_session *s, enum gn_err verdict);
/* So many entries that were judged OK did not get onto the disk: the other hears that there was no room. */
void gn_kv_session_lost(struct gn_kv_session *s, uint32_t entries);
/* Fills `out` with whole frames; cap: at least GN_KV_FRAME_MAX. *len 0: nothing to say now. Errors of the source. */
GN_MUST_CHECK enum gn_err gn_kv_session_write(struct gn_kv_session *s, uint8_t *out, size_t *len, size_t cap);

/* Only the results are left to be exchanged: what was taken must be kept before ours is written. */
bool gn_kv_session_is_ending(const struct gn_kv_session *s);
/* Both sides have said everything. */
bool gn_kv_session_is_over(const struct gn_kv_session *s);
bool gn_kv_session_was_cut(const struct gn_kv_session *s);
/* The verdicts on the entries that were received so far. */
const struct gn_kv_result *gn_kv_session_result(const struct gn_kv_session *s);
/* Entries sent so far. */
uint64_t gn_kv_session_given(const struct gn_kv_session *s);

#endif
