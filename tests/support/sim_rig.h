/* tests/support/sim_rig.h - a simulated network for experiments: honest nodes, hostile ones, and single operations.
 *
 * Life: sim_rig_new .. sim_rig_free. Threads: one. Purity: pure; everything follows from the seed.
 * Where a scenario (sim/scenario/scenario.h) lets users do what they do, an experiment decides each step itself.
 */
#ifndef GN_TESTS_SUPPORT_SIM_RIG_H
#define GN_TESTS_SUPPORT_SIM_RIG_H

#include <stddef.h>
#include <stdint.h>

#include "overlay/io.h"
#include "sim/adversary/adversary.h"
#include "sim/testbed/oracle.h"
#include "sim/testbed/testbed.h"

struct sim_rig_config {
    uint64_t seed;
    uint32_t honest;
    uint32_t hostile;    /* places for hostile nodes, behind those of the honest ones */
    uint32_t one_subnet; /* This many of the last nodes, hostile or honest, share one /24. */
    struct gn_testbed_net net;
    uint8_t paths, without; /* as in struct gn_overlay_config */
};

struct sim_rig_op {
    bool done, found, crowded;
    enum gn_err err;
    uint32_t place;
    unsigned stored, queries, hops;
    unsigned stored_in_all; /* acknowledgements, those after its end too */
    gn_time_us elapsed;
    struct gn_publish_round round; /* REPUBLISH */
    struct gn_id target;
    struct gn_id closest[16];
    size_t closest_len;
};

#define SIM_RIG_OPS_MAX 65536U

struct sim_rig {
    struct sim_rig_config config;
    struct gn_testbed *testbed;
    struct gn_oracle oracle;
    struct gn_adversary *adversary;
    struct sim_rig_op *ops;
    uint32_t ops_len;
    uint32_t hostile_len;
    uint64_t draws;
};

/* All honest nodes have joined and had two minutes to settle. Aborts the test when memory is short. */
void sim_rig_new(struct sim_rig *r, const struct sim_rig_config *config);
void sim_rig_free(struct sim_rig *r);
void sim_rig_run(struct sim_rig *r, gn_time_us for_us);
uint64_t sim_rig_draw(struct sim_rig *r);
void sim_rig_id(struct sim_rig *r, struct gn_id *out);
uint32_t sim_rig_somebody(struct sim_rig *r);
/* A hostile node with this id at the next of the places for them. */
void sim_rig_add(struct sim_rig *r, enum gn_adversary_kind kind, const struct gn_id *id);
/* So many, all nearer to the key than the nearest honest node. */
void sim_rig_cluster(struct sim_rig *r, enum gn_adversary_kind kind, const struct gn_id *key, uint32_t number);
/* Begins an operation; it is done when sim_rig_run has run long enough. */
struct sim_rig_op *sim_rig_command(struct sim_rig *r, uint32_t place, struct gn_command *c);
struct sim_rig_op *sim_rig_find(struct sim_rig *r, uint32_t place, const struct gn_id *target, uint32_t flags);
struct sim_rig_op *sim_rig_get(struct sim_rig *r, uint32_t place, const struct gn_id *target, uint32_t flags);
/* Puts a value of its own (immutable, `len` bytes of it) and gives its target. */
struct sim_rig_op *sim_rig_put(struct sim_rig *r, uint32_t place, size_t len, uint32_t flags, struct gn_id *target);
/* The target such a put would have, for a node that is to be there before. Uses the same draw as the next
 * sim_rig_put. */
void sim_rig_put_target(struct sim_rig *r, uint32_t place, size_t len, struct gn_id *target);
/* Every honest node looks up so many random ids, within `within`: what they know of the network follows. */
void sim_rig_stir(struct sim_rig *r, unsigned each, gn_time_us within);
/* Honest nodes that hold this immutable value. */
unsigned sim_rig_holders(const struct sim_rig *r, const struct gn_id *target);

#endif
