/* sim/testbed/cities.h - measured round-trip times between 217 cities. */
#ifndef GN_SIM_TESTBED_CITIES_H
#define GN_SIM_TESTBED_CITIES_H

#include <stdint.h>

#include "base/time.h"

#define GN_CITIES 217U

/* Returns the round-trip time between two cities, or 0 if they are the same city. */
gn_time_us gn_cities_rtt(uint32_t a, uint32_t b);

/* Row a holds the round-trip time to each city b < a as two base-64 digits. Defined in cities_table.c. */
extern const char *const gn_cities_table[GN_CITIES];
/* City names without spaces, such as "Frankfurt" and "NewYork". */
extern const char *const gn_cities_names[GN_CITIES];

#endif
