/* overlay/journal.h - everything that one node's overlay has heard, as bytes: enough to make it again, step by step.
 * What its transports write down goes into the same row.
 *
 * Life: plain values; what is read borrows the bytes and the room. Threads: any. Purity: pure.
 *
 * A journal is GN_JOURNAL_MAGIC, then items: length u32, kind u8, then the fields of one head, of inputs in their order
 * (overlay/io.h), and of an end with the routing table; between them pieces of the record of how peers were reached
 * (transport/traversal/io.h). Numbers have 8 bytes, big endian. It is read by the same build only: another one may draw
 * other random numbers. The head has the seed of those, so a journal is as secret as what it tells: which peers the
 * node talked to.
 */
#ifndef GN_OVERLAY_JOURNAL_H
#define GN_OVERLAY_JOURNAL_H

#include "overlay/io.h"
#include "overlay/overlay.h"

#define GN_JOURNAL_MAGIC "gnjourn1"
#define GN_JOURNAL_MAGIC_BYTES 8U
#define GN_JOURNAL_ENTRIES_MAX 512U /* records in one answer of the store */
#define GN_JOURNAL_ADDRS_MAX GN_SELF_ADDRS_MAX

enum gn_journal_kind { GN_JOURNAL_HEAD = 1, GN_JOURNAL_INPUT, GN_JOURNAL_END, GN_JOURNAL_REACH };

struct gn_journal_head {
    uint8_t seed[32];                /* of the overlay's random numbers */
    struct gn_overlay_config config; /* without a book */
    gn_time_us now;
    gn_wall_s wall;
};

struct gn_journal_item {
    enum gn_journal_kind kind;
    union {
        struct gn_journal_head head;
        struct gn_input input;
        struct gn_slice table; /* END: as gn_overlay_table gives it */
        struct gn_slice reach; /* REACH: not looked into here */
    } u;
};

/* What items point to that is no plain bytes. */
struct gn_journal_room {
    struct gn_store_entry entries[GN_JOURNAL_ENTRIES_MAX];
    struct gn_addr addrs[GN_JOURNAL_ADDRS_MAX];
    struct gn_addr known[GN_SELF_ADDRS_MAX + GN_SELF_OUTER_MAX];
};

/* Adds the item; when the writer overflows there was no room for it. INVALID: it has more than the limits above. */
GN_MUST_CHECK enum gn_err gn_journal_write(struct gn_writer *w, const struct gn_journal_item *item);
/* Reads the next item. NOT_FOUND: there is none. MALFORMED: it is cut short, or no item. */
GN_MUST_CHECK enum gn_err gn_journal_read(struct gn_journal_item *out, struct gn_journal_room *room,
                                          struct gn_reader *r);

#endif
