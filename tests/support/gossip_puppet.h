/* tests/support/gossip_puppet.h - sends member 0 of a gossip bus any notes and signed messages in a neighbour's name.
 */
#ifndef GN_TESTS_SUPPORT_GOSSIP_PUPPET_H
#define GN_TESTS_SUPPORT_GOSSIP_PUPPET_H

#include "overlay/gossip/frame.h"
#include "tests/support/gossip_bus.h"

/* A message of a publisher that is not a member of the bus. */
struct gossip_puppet_message {
    uint32_t session, number;
    size_t len;
    uint32_t age_s;
};

/* Each of these functions returns the result of the receiver's step. The frame's topic is set by the function. */
enum gn_err gossip_puppet_send(struct gossip_bus *b, size_t from, struct gn_gossip_frame frame);
enum gn_err gossip_puppet_note(struct gossip_bus *b, size_t from, enum gn_gossip_frame_type type,
                               struct gn_gossip_note note);
enum gn_err gossip_puppet_message(struct gossip_bus *b, size_t from, struct gossip_puppet_message message);
/* Returns the name of a feed in notes. NULL selects the publisher of gossip_puppet_message. */
uint64_t gossip_puppet_feed(const struct gn_id *publisher, uint32_t session);

#endif
