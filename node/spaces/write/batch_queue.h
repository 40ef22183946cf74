/* node/spaces/write/batch_queue.h - lets the large batches of an import take turns with the network.
 *
 * Storing a large batch blocks the event loop. If one batch follows another, the node sends only one burst of packets
 * between them, and the members receive almost nothing until the import has ended. A large batch therefore waits,
 * for a limited time, until the previous batches have been sent. The members then store one batch while this node
 * stores the next. All functions must be called on the event loop's thread.
 */
#ifndef GN_NODE_SPACES_WRITE_BATCH_QUEUE_H
#define GN_NODE_SPACES_WRITE_BATCH_QUEUE_H

#include "node/loop/loop.h"

struct gn_batch_queue {
    struct gn_list waiting;
    struct gn_alarm alarm;
    gn_time_us until; /* When the first waiting batch begins at the latest. */
    bool must_yield;  /* True until the loop has finished the turn that has prepared the first batch. */
    bool (*is_sending)(void *owner);
    void (*begin)(struct gn_list_node *batch);
    void *owner;
};

void gn_batch_queue_init(struct gn_batch_queue *t, struct gn_group *group, bool (*is_sending)(void *owner),
                         void (*begin)(struct gn_list_node *batch), void *owner);
/* Calls `begin` when the batch may be stored. That is in a later turn of the loop, unless the group is closing. */
void gn_batch_queue_add(struct gn_batch_queue *t, struct gn_list_node *batch);
/* Calls `begin` for all waiting batches. The group must be closing. */
void gn_batch_queue_close(struct gn_batch_queue *t);

#endif
