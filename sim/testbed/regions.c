/* sim/testbed/regions.c - assigns nodes to regions at random, and each city to the region with the lowest latency. */
#include "sim/testbed/regions.h"

#include "base/check.h"
#include "sim/engine/draw.h"
#include "sim/testbed/cities.h"

#define TRIES 256U       /* Attempts to draw a city of the region before falling back to the region's own city. */
#define RADIUS GN_MS(40) /* The longest round-trip time between a region's own city and its other cities. */

unsigned gn_regions_of(const uint32_t regions[GN_REGIONS_MAX], uint64_t seed, uint32_t place, uint32_t places)
{
    uint32_t rank = gn_draw_rank(gn_draw(seed, 0, GN_DRAW_IDENTITY, 1), place, places), percent = 0;

    for (unsigned i = 0; i < GN_REGIONS_MAX; i++) {
        percent += gn_regions_is_set(regions[i]) ? gn_regions_percent(regions[i]) : 0;
        if (rank < gn_draw_share(places, percent)) {
            return i;
        }
    }
    return GN_REGIONS_MAX;
}

static unsigned region_of_city(const uint32_t regions[GN_REGIONS_MAX], uint32_t city)
{
    unsigned best = GN_REGIONS_MAX;

    for (unsigned i = 0; i < GN_REGIONS_MAX; i++) {
        if (gn_regions_is_set(regions[i]) &&
            (best == GN_REGIONS_MAX ||
             gn_cities_rtt(gn_regions_city(regions[i]), city) < gn_cities_rtt(gn_regions_city(regions[best]), city))) {
            best = i;
        }
    }
    return best;
}

unsigned gn_regions_around(const uint32_t regions[GN_REGIONS_MAX], uint32_t city, bool is_row)
{
    unsigned region = 0;

    if (!is_row) {
        region = region_of_city(regions, city);
        return region < GN_REGIONS_MAX && gn_cities_rtt(gn_regions_city(regions[region]), city) <= RADIUS
                   ? region
                   : GN_REGIONS_MAX;
    }
    while (region < GN_REGIONS_MAX &&
           !(gn_regions_is_set(regions[region]) && gn_regions_city(regions[region]) == city)) {
        region++;
    }
    return region;
}

uint32_t gn_regions_spot(const uint32_t regions[GN_REGIONS_MAX], unsigned region, uint64_t draw)
{
    GN_CHECK(region < GN_REGIONS_MAX && gn_regions_is_set(regions[region]));
    for (unsigned i = 0; i < TRIES; i++) {
        uint32_t city = gn_draw_below(gn_draw_mix(draw + i), GN_CITIES);
        if (gn_regions_around(regions, city, false) == region) {
            return city;
        }
    }
    return gn_regions_city(regions[region]);
}
