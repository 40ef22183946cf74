/* node/host/seeds.h - tracks the addresses of one bootstrap name, and chooses the addresses to contact.
 *
 * The module performs no I/O. The list is as long as the resolver's result, which a DNS message limits to 64 KiB.
 */
#ifndef GN_NODE_HOST_SEEDS_H
#define GN_NODE_HOST_SEEDS_H

#include "base/rng.h"
#include "overlay/overlay.h"

#define GN_SEEDS_CHOSEN_MAX 16U
/* The pause after an address was contacted. It doubles while the address is silent, and is longest after a reply. */
#define GN_SEEDS_PAUSE_MIN GN_SECONDS(15)
#define GN_SEEDS_PAUSE_MAX GN_MINUTES(10)
/* An address leads only to this node after this many consecutive samples have looped back. One reply proves nothing,
 * because a load balancer also chooses this node at times. With one other node, a series has odds of 1 in 65,536. */
#define GN_SEEDS_ECHOES 16U
/* An answered sample adds one point to an address, and a silent sample takes two. An address is steady once it has this
 * many points. A load balancer whose backends answer half of the samples needs about 240,000 samples for that. */
#define GN_SEEDS_STEADY 24U

struct gn_seed;

/* A zeroed struct is an empty list. */
struct gn_seeds {
    struct gn_seed *items;
    size_t len;
};

/* This node's own addresses and its routing table. */
struct gn_seeds_view {
    const struct gn_addr *own;
    size_t own_len;
    const struct gn_peer_info *peers;
    size_t peers_len;
};

void gn_seeds_fini(struct gn_seeds *s);
/* Replaces the addresses. An address that remains keeps its state. After GN_E_NO_MEMORY, the list is unchanged. */
GN_MUST_CHECK enum gn_err gn_seeds_replace(struct gn_seeds *s, const struct gn_addr *addrs, size_t len);
/* Marks the addresses that belong to this node or to live peers. Returns true if any address leads to a live peer. */
bool gn_seeds_match(struct gn_seeds *s, const struct gn_seeds_view *view);
void gn_seeds_note_reply(struct gn_seeds *s, const struct gn_contact *from, bool is_self, gn_time_us now);
/* Fills `out` with random addresses other than this node's, and returns their number. A node that `is_connected`
 * through this name gets at most one address, which is neither paused nor that of a live peer. */
size_t gn_seeds_choose(struct gn_seeds *s, struct gn_addr out[GN_SEEDS_CHOSEN_MAX], struct gn_rng *rng,
                       bool is_connected, gn_time_us now);
/* Chooses a random address, even an advertised one, because other nodes may share it. Returns false if there is none.
 */
bool gn_seeds_choose_sample(struct gn_seeds *s, struct gn_addr *out, struct gn_rng *rng);
void gn_seeds_note_sample(struct gn_seeds *s, const struct gn_addr *addr); /* Counts an answered sample. */
/* Counts samples that have looped back. Returns true if the address needs further samples. */
bool gn_seeds_note_echoes(struct gn_seeds *s, const struct gn_addr *addr, unsigned count);
/* Records that another node has responded to a sample. */
void gn_seeds_note_stranger(struct gn_seeds *s, const struct gn_addr *addr);
/* Returns an address that this node advertises although it leads to other nodes, or NULL. */
const struct gn_addr *gn_seeds_shared_own(const struct gn_seeds *s);

bool gn_seeds_has(const struct gn_seeds *s, const struct gn_addr *addr);
bool gn_seeds_has_own(const struct gn_seeds *s); /* Returns true if this node advertises one of the addresses. */
/* Returns true if the list is not empty, and every address leads to this node. */
bool gn_seeds_are_self(const struct gn_seeds *s);
/* Returns true if `addr` is in the list, and another node has responded there. */
bool gn_seeds_has_peer(const struct gn_seeds *s, const struct gn_addr *addr);
/* Returns true if the node `id` was the latest responder at one of the addresses. */
bool gn_seeds_has_responder(const struct gn_seeds *s, const struct gn_id *id);
/* Estimates the number of other nodes behind the name. A node may have an address in each family. */
size_t gn_seeds_count_nodes(const struct gn_seeds *s);
/* Returns the number of addresses that have been tried and have never responded. */
size_t gn_seeds_count_silent(const struct gn_seeds *s);
/* Returns true if more than half of the addresses of one family have responded or belong to this node. */
bool gn_seeds_has_majority(const struct gn_seeds *s);
bool gn_seeds_has_steady(const struct gn_seeds *s); /* See GN_SEEDS_STEADY. */

#endif
