/* sim/world/scenario/dht.h - runs the lookups, puts and gets of a scenario's [users] through the API. */
#ifndef GN_SIM_WORLD_SCENARIO_DHT_H
#define GN_SIM_WORLD_SCENARIO_DHT_H

#include "sim/run/plan.h"

/* Borrows `head`. */
void dht_init(const struct gn_plan_head *head);
/* Executes a lookup, put, get or read-all. */
void dht_run(const struct gn_plan_entry *e);
/* Records that a machine has just started. */
void dht_note_start(unsigned node);
/* Records a fault or a start, after which lookups may fail for the scenario's time to recover. */
void dht_note_fault(void);

#endif
