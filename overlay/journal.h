/* overlay/journal.h - a recording of all inputs of one node's overlay, from which the node can be replayed.
 *
 * A journal starts with GN_JOURNAL_MAGIC. Each item that follows has a length (u32), a kind (u8) and its fields. The
 * first item is the head, the inputs (overlay/io.h) follow in order, and the last item holds the final routing table.
 * Items that record NAT traversal (transport/traversal/io.h) are interleaved with the inputs. Numbers are 8 bytes long
 * and big endian.
 *
 * Only the build that wrote a journal can replay it, because another build may consume random numbers differently. A
 * journal must be kept secret, because it contains the random seed and shows which peers the node contacted.
 */
#ifndef GN_OVERLAY_JOURNAL_H
#define GN_OVERLAY_JOURNAL_H

#include "overlay/io.h"
#include "overlay/overlay.h"

#define GN_JOURNAL_MAGIC "gnjourn2" /* The last byte is the number of the format. */
#define GN_JOURNAL_MAGIC_BYTES 8U
#define GN_JOURNAL_ENTRIES_MAX 512U /* Maximum number of records in one store response. */
#define GN_JOURNAL_ADDRS_MAX GN_SELF_ADDRS_MAX

enum gn_journal_kind { GN_JOURNAL_HEAD = 1, GN_JOURNAL_INPUT, GN_JOURNAL_END, GN_JOURNAL_REACH };

struct gn_journal_head {
    uint8_t seed[32];                /* Seed of the overlay's random number generator. */
    struct gn_overlay_config config; /* The overlay's configuration. Its pointer fields are not recorded. */
    gn_time_us now;
    gn_wall_s wall;
};

struct gn_journal_item {
    enum gn_journal_kind kind;
    union {
        struct gn_journal_head head;
        struct gn_input input;
        struct gn_slice table; /* For GN_JOURNAL_END, the snapshot from gn_overlay_table. */
        struct gn_slice reach; /* For GN_JOURNAL_REACH, opaque data of the NAT traversal engine. */
    } u;
};

/* Storage for the arrays that a decoded item points to. */
struct gn_journal_room {
    struct gn_store_entry entries[GN_JOURNAL_ENTRIES_MAX];
    struct gn_addr addrs[GN_JOURNAL_ADDRS_MAX];
    struct gn_addr known[GN_SELF_ADDRS_MAX + GN_SELF_OUTER_MAX];
};

/* Appends an item to `w`. The caller must check `w` for overflow. Returns GN_E_INVALID if the item exceeds a limit
 * of the format. */
GN_MUST_CHECK enum gn_err gn_journal_write(struct gn_writer *w, const struct gn_journal_item *item);
/* Decodes the next item, which then points into `room` and the reader's bytes. Returns GN_E_NOT_FOUND at the end of
 * the journal, or GN_E_MALFORMED if the item is truncated or invalid. */
GN_MUST_CHECK enum gn_err gn_journal_read(struct gn_journal_item *out, struct gn_journal_room *room,
                                          struct gn_reader *r);

#endif
