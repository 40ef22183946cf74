/* sim/scenario/group.h - the settings of a scenario's groups, and the assignment of the nodes to those groups. */
#ifndef GN_SIM_SCENARIO_GROUP_H
#define GN_SIM_SCENARIO_GROUP_H

#include "sim/scenario/scenario.h"

/* Returns the index of the group with this name, ignoring case, or s->groups_len if there is no such group. */
uint32_t gn_group_find(const struct gn_scenario *s, struct gn_slice name);
/* Copies the settings that a group can have from `s` to `g`. The name and the size of `g` do not change. */
void gn_group_copy_settings(struct gn_scenario_group *g, const struct gn_scenario *s);
/* Fills `out` with a scenario without groups, in which all nodes have the settings of `g`. */
void gn_group_as_scenario(struct gn_scenario *out, const struct gn_scenario *s, const struct gn_scenario_group *g);
/* Fills `out` with a copy of `s` in which churn, NATs and each operation are on if any group has them. */
void gn_group_union(struct gn_scenario *out, const struct gn_scenario *s);
bool gn_group_has_nats(const struct gn_scenario_group *g);
/* Returns true if the first nodes are kept public in spite of their settings, because every group has NATs. An empty
 * group without NAT leaves the network without public nodes, except among whole nodes, which need machine 0. */
bool gn_group_keeps_public(const struct gn_scenario *s, const struct gn_population *population);
/* Returns true, and describes the error in `e`, if the groups need more than `nodes` nodes. */
bool gn_group_find_excess(const struct gn_scenario *s, struct gn_text_error *e, uint32_t nodes);
/* Assigns `nodes` nodes to the groups, which must fit. The first nodes start the network, so the groups without NAT
 * are first, and among equals those without churn. Otherwise the groups keep their order. */
void gn_group_populate(struct gn_population *out, const struct gn_scenario *s, uint32_t nodes);

#endif
