/* tests/support/hostile_peer.h - makes one of our own QUIC endpoints break any protocol, as a fuzz input directs.
 *
 * The hostile peer runs our ordinary code, so it has valid keys and sends every kind of message. A script edits,
 * repeats, reorders and withholds those messages before their encryption, and adds streams and bytes of its own.
 *
 * A script is a list of steps that HOSTILE_SEPARATOR divides. A step is `verb u8 | a u8 | b u8 | payload`. Where `a`
 * selects a stream, its low four bits are the stream's first byte, or 0 for any stream. Its high four bits count the
 * open streams, starting with the newest.
 *
 * The linker redirects some functions of transport/quic for a program that includes this header. Use only one thread.
 */
#ifndef GN_TESTS_SUPPORT_HOSTILE_PEER_H
#define GN_TESTS_SUPPORT_HOSTILE_PEER_H

#include "transport/quic/qengine.h"

#define HOSTILE_SEPARATOR "\xfe\xed"

enum hostile_verb {
    HOSTILE_WORK,   /* The target does the work that `a` and `b` select. */
    HOSTILE_WAIT,   /* Time passes. The duration doubles with each value of `a`. */
    HOSTILE_EDIT,   /* Applies the enum hostile_edit `b` to a write of the peer's own code, after `a` other writes. */
    HOSTILE_WRITE,  /* Writes the payload to the stream `a`, 2^b times. */
    HOSTILE_FINISH, /* Writes the payload to the stream `a`, and ends that stream. */
    HOSTILE_RESET,  /* Resets the stream `a` with the code `b`. */
    HOSTILE_STOP,   /* Sends STOP_SENDING for the stream `a` with the code `b`. */
    HOSTILE_OPEN,   /* Opens 2^a streams with the payload. In `b`, 1 ends them and 2 makes them unidirectional. */
    HOSTILE_DEAF,   /* Streams of the kind `a` get no credit, unless `b` is odd. */
    HOSTILE_MUTE,   /* The peer's own code writes nothing to streams of the kind `a`, unless `b` is odd. */
    HOSTILE_WINDOW, /* The streams of future connections have a receive window of `a` + 1 bytes. */
    HOSTILE_SPLIT,  /* The victim receives its next 4,096 pieces with at most `a` bytes each. */
    HOSTILE_VERBS
};

/* The payload of an edit is `position u16 | bytes`. The position wraps around at the length of the write. */
enum hostile_edit {
    HOSTILE_XOR,
    HOSTILE_OVERWRITE,
    HOSTILE_INSERT,
    HOSTILE_CUT,    /* The bytes replace the rest of the write. */
    HOSTILE_REPEAT, /* The position is the number of repetitions. */
    HOSTILE_DELAY,  /* The write follows the next write on its stream. */
    HOSTILE_EDITS
};

struct hostile_step {
    enum hostile_verb verb;
    uint8_t a, b;
    struct gn_slice payload;
};

struct hostile_target {
    struct gn_qengine *peer, *victim;
    void (*work)(const struct hostile_step *step);
    /* Delivers the pending packets, and lets a time pass that grows with `level`. That is 0 after most steps. */
    void (*wait)(unsigned level);
};

/* Starts to observe the streams of target->peer. `target` must stay valid until hostile_end. */
void hostile_begin(const struct hostile_target *target);
/* Runs the script, and aborts if the heap has grown by more than `heap_max` bytes beyond the peer's send buffers. */
void hostile_run(struct gn_slice script, size_t heap_max);
/* Call this function before the endpoints are freed. */
void hostile_end(void);

/* Appends a step to the next seed of fuzz_seeds.h. */
void hostile_seed_step(enum hostile_verb verb, unsigned a, unsigned b, struct gn_slice payload);
/* Appends a step without a payload. */
void hostile_seed(enum hostile_verb verb, unsigned a, unsigned b);

#endif
