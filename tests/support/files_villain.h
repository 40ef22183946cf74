/* tests/support/files_villain.h - providers that misbehave: they speak the file protocol, and lie, stall or leave.
 *
 * Life: villain_start on a node without the file service .. villain_stop before that node ends. Threads: the loop's.
 * Purity: none.
 */
#ifndef GN_TESTS_SUPPORT_FILES_VILLAIN_H
#define GN_TESTS_SUPPORT_FILES_VILLAIN_H

#include "base/list.h"
#include "storage/blob/os_blob.h"
#include "tests/support/files_world.h"

enum villainy {
    VILLAIN_HONEST,
    VILLAIN_WRONG_BYTE,   /* flips a bit in the last leaf of every range */
    VILLAIN_WRONG_PROOF,  /* flips a bit in the proof */
    VILLAIN_WRONG_ROOT,   /* says that the file is another one */
    VILLAIN_WRONG_LENGTH, /* has nothing of it, and then all of a longer one */
    VILLAIN_SILENT,       /* takes requests, answers INFO only */
    VILLAIN_HALF,         /* stops in the middle of each range */
    VILLAIN_GARBAGE,      /* answers with bytes that are no reply */
    VILLAIN_LATE_INFO,    /* replies to INFO only when a request for a range has followed it */
    VILLAIN_TRICKLING,    /* Announces a long reply to INFO, whose bytes only villain_trickle sends. */
    VILLAIN_EAGER,        /* answers what was not asked */
    VILLAIN_UNFRAMED,     /* Declines the offer of frames, and is otherwise honest. */
    /* The following providers compress their frames. */
    VILLAIN_COMPRESSING,  /* Compresses all replies correctly. */
    VILLAIN_FALSE_SUMS,   /* Sends the checksum of a leaf of zeros for every leaf. */
    VILLAIN_SILENT_SUMS,  /* Stops responding at the first request for checksums. */
    VILLAIN_HUGE_FRAME,   /* Announces a frame with 4 GiB of content in place of a range. */
    VILLAIN_BROKEN_FRAME, /* Sends an invalid zstd payload in place of a range. */
};

struct villain {
    struct gn_blob_dir *dir;
    struct gn_blob *blob;
    struct gn_blob_entry entry;
    enum villainy how;
    struct gn_links *links;
    struct gn_list streams;
    unsigned requests; /* for ranges */
    unsigned sums_requests;
    unsigned proof_requests, swarm_requests; /* The requests for ranges with the flag WANT_PROOF or IN_BLOCKS. */
    unsigned held_until;      /* After the first range, no reply is sent until this many ranges have been requested. */
    uint32_t refused;         /* Bit N refuses request N + 1 with BUSY, and the last bit also all later requests. */
    unsigned honest_requests; /* VILLAIN_WRONG_BYTE starts to lie after this many ranges. */
    unsigned rejected_first;  /* This many streams are rejected, as by a provider that cannot accept a stream. */
    unsigned streams_opened;  /* This includes the rejected streams. */
};

/* Serves the file at `path` on node i's links. */
void villain_start(struct villain *v, struct world *w, unsigned i, const char *path, enum villainy how);
/* Returns true if flow control is holding back some of the replies. */
bool villain_has_unsent(const struct villain *v);
/* Sends a frame of one byte on each stream that has had a request. */
void villain_trickle(struct villain *v);
void villain_stop(struct villain *v);

/* Writes a client's offer of frames, without compression, which must be the first request of a stream. */
void villain_send_offer(struct gn_link_stream *stream);

#endif
