/* sim/testbed/regions.h - geographic regions. A region is named after a city, and includes the cities near it.
 *
 * With a latency table, a region is one row of the table, and the row's index takes the place of the city.
 */
#ifndef GN_SIM_TESTBED_REGIONS_H
#define GN_SIM_TESTBED_REGIONS_H

#include <stdint.h>

#define GN_REGIONS_MAX 6U

/* Packs a city and its percentage of the nodes (1 to 100) into one number, so that a plan can store the region. */
static inline uint32_t gn_regions_make(uint32_t city, uint32_t percent)
{
    return (city + 1U) << 7U | percent;
}
static inline uint32_t gn_regions_city(uint32_t region)
{
    return (region >> 7U) - 1U;
}
static inline uint32_t gn_regions_percent(uint32_t region)
{
    return region & 127U;
}
#define GN_REGIONS_MOST (217U << 7U | 100U)

/* Returns true if the number encodes a region. A hand-edited plan may contain numbers that do not. */
static inline bool gn_regions_is_set(uint32_t region)
{
    return region >> 7U != 0 && gn_regions_percent(region) > 0;
}

/* Returns the region of one of `places` simulated nodes, or GN_REGIONS_MAX if the node is in no region. Each region
 * has its share of the nodes to within one node. */
unsigned gn_regions_of(const uint32_t regions[GN_REGIONS_MAX], uint64_t seed, uint32_t place, uint32_t places);
/* Returns the region that contains a city, or a row of a latency table, or GN_REGIONS_MAX if no region does. */
unsigned gn_regions_around(const uint32_t regions[GN_REGIONS_MAX], uint32_t city, bool is_row);
/* Returns a random city in the region. */
uint32_t gn_regions_spot(const uint32_t regions[GN_REGIONS_MAX], unsigned region, uint64_t draw);

#endif
