/* tests/world/mainline_dht.h - connects the tests' model of the Mainline DHT to the virtual internet. */
#ifndef GN_TESTS_WORLD_MAINLINE_DHT_H
#define GN_TESTS_WORLD_MAINLINE_DHT_H

#include "sim/world/system/mainline.h"
#include "tests/support/mainline_model.h"

void mainline_dht_init(uint64_t seed);
/* Sets the programs, the churn and the load of a DHT that has not been created yet. */
void mainline_set_programs(struct mainline_mix mix);

#endif
