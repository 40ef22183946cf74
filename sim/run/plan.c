/* sim/run/plan.c - the in-memory form of a plan. */
#include "sim/run/plan.h"

#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "base/check.h"
#include "sim/run/action.h"
#include "sim/testbed/latency.h"

#define MILLION 1000000U

const struct gn_plan_net_field gn_plan_net_fields[] = {
    {"loss", offsetof(struct gn_testbed_net, loss_ppm), MILLION},
    {"duplicate", offsetof(struct gn_testbed_net, duplicate_ppm), MILLION},
    {"reorder", offsetof(struct gn_testbed_net, reorder_ppm), MILLION},
    {"corrupt", offsetof(struct gn_testbed_net, corrupt_ppm), MILLION},
    {"jitter", offsetof(struct gn_testbed_net, jitter_percent), 100},
    {"latency", offsetof(struct gn_testbed_net, latency), GN_LATENCY_MATRIX},
    {"burst-gap", offsetof(struct gn_testbed_net, burst_gap_us), UINT32_MAX},
    {"burst", offsetof(struct gn_testbed_net, burst_us), UINT32_MAX},
    {"burst-loss", offsetof(struct gn_testbed_net, burst_loss_ppm), MILLION},
    {"up", offsetof(struct gn_testbed_net, up_kbit), GN_TESTBED_KBIT_MAX},
    {"down", offsetof(struct gn_testbed_net, down_kbit), GN_TESTBED_KBIT_MAX},
    {"queue", offsetof(struct gn_testbed_net, queue_bytes), UINT32_MAX},
    {"narrow", offsetof(struct gn_testbed_net, narrow_ppm), MILLION},
    {"mtu", offsetof(struct gn_testbed_net, mtu_bytes), 65535},
    {"nat-timeout", offsetof(struct gn_testbed_net, nat_timeout_us), UINT32_MAX},
    {"nat-rebind", offsetof(struct gn_testbed_net, nat_rebind_us), UINT32_MAX},
    {"nat-preserve", offsetof(struct gn_testbed_net, nat_preserve), 1},
    {"nat-hairpin", offsetof(struct gn_testbed_net, nat_hairpin), 1},
    {"disk-slow", offsetof(struct gn_testbed_net, disk_slow_ppm), MILLION},
    {"disk-delay", offsetof(struct gn_testbed_net, disk_slow_us), UINT32_MAX},
    {"disk-error", offsetof(struct gn_testbed_net, disk_error_ppm), MILLION},
    {"disk-forget", offsetof(struct gn_testbed_net, disk_forget_ppm), MILLION},
    {"disk-torn", offsetof(struct gn_testbed_net, disk_torn_ppm), MILLION},
    {"disk-spare", offsetof(struct gn_testbed_net, disk_spare), 1},
    {"fidelity", offsetof(struct gn_testbed_net, fidelity), GN_TESTBED_WHOLE},
    {"k", offsetof(struct gn_testbed_net, k), GN_TESTBED_K_MAX},
    {"alpha", offsetof(struct gn_testbed_net, alpha), GN_TESTBED_ALPHA_MAX},
    {"replicas", offsetof(struct gn_testbed_net, replicas), GN_TESTBED_K_MAX},
    {"slow", offsetof(struct gn_testbed_net, slow_us), (uint32_t)GN_SECONDS(1)},
    {"timeout", offsetof(struct gn_testbed_net, timeout_us), (uint32_t)GN_TUNING_TIMEOUT_MAX},
    {"refresh", offsetof(struct gn_testbed_net, refresh_s), 3600},
    {"region1", offsetof(struct gn_testbed_net, regions[0]), GN_REGIONS_MOST},
    {"region2", offsetof(struct gn_testbed_net, regions[1]), GN_REGIONS_MOST},
    {"region3", offsetof(struct gn_testbed_net, regions[2]), GN_REGIONS_MOST},
    {"region4", offsetof(struct gn_testbed_net, regions[3]), GN_REGIONS_MOST},
    {"region5", offsetof(struct gn_testbed_net, regions[4]), GN_REGIONS_MOST},
    {"region6", offsetof(struct gn_testbed_net, regions[5]), GN_REGIONS_MOST},
    {"no-key-transfer", offsetof(struct gn_testbed_net, no_key_transfer), 1},
    {"private", offsetof(struct gn_testbed_net, is_private), 1},
    {0},
};

uint32_t gn_plan_net_get(const struct gn_testbed_net *net, const struct gn_plan_net_field *field)
{
    uint32_t value;

    memcpy(&value, (const uint8_t *)net + field->offset, sizeof value);
    return value;
}

void gn_plan_net_set(struct gn_testbed_net *net, const struct gn_plan_net_field *field, uint32_t value)
{
    memcpy((uint8_t *)net + field->offset, &value, sizeof value);
}

bool gn_plan_net_is_per_group(size_t offset)
{
    static const size_t offsets[] = {
        offsetof(struct gn_testbed_net, loss_ppm),      offsetof(struct gn_testbed_net, burst_gap_us),
        offsetof(struct gn_testbed_net, burst_us),      offsetof(struct gn_testbed_net, burst_loss_ppm),
        offsetof(struct gn_testbed_net, up_kbit),       offsetof(struct gn_testbed_net, down_kbit),
        offsetof(struct gn_testbed_net, queue_bytes),   offsetof(struct gn_testbed_net, nat_timeout_us),
        offsetof(struct gn_testbed_net, nat_rebind_us), offsetof(struct gn_testbed_net, nat_preserve)};
    bool found = false;

    for (size_t i = 0; i < GN_ARRAY_LEN(offsets); i++) {
        found |= offsets[i] == offset;
    }
    return found;
}

bool gn_plan_is_group_name(struct gn_slice name)
{
    for (size_t i = 0; i < name.len; i++) {
        const uint8_t c = name.data[i];
        const bool is_letter = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
        if (!is_letter && (i == 0 || c == 0 || !strchr("0123456789-_", c))) {
            return false;
        }
    }
    return name.len > 0 && name.len < GN_POPULATION_NAME_MAX;
}

void gn_plan_init(struct gn_plan *p, const struct gn_alloc *alloc)
{
    *p = (struct gn_plan){.alloc = alloc};
}

void gn_plan_fini(struct gn_plan *p)
{
    gn_alloc_free(p->alloc, p->entries);
    *p = (struct gn_plan){.alloc = p->alloc, .actions = p->actions};
}

enum gn_err gn_plan_add(struct gn_plan *p, const struct gn_plan_entry *e)
{
    GN_CHECK(p->len == 0 || p->entries[p->len - 1U].at <= e->at);
    if (GN_ARRAY_RESERVE(p->alloc, &p->entries, &p->cap, p->len + 1U, 64U, SIZE_MAX)) {
        return GN_E_NO_MEMORY;
    }
    p->entries[p->len++] = *e;
    return GN_OK;
}

size_t gn_plan_places(const struct gn_plan *p)
{
    size_t words = p->head.nodes / 64U + 1U, places = 0;
    uint64_t *seen = gn_alloc_zeroed(p->alloc, words, sizeof *seen);

    if (!seen) {
        return SIZE_MAX;
    }
    seen[0] = places = p->head.net.fidelity == GN_TESTBED_WHOLE; /* The bootstrap node needs no entry. */
    for (size_t i = 0; i < p->len; i++) {
        const struct gn_plan_entry *e = &p->entries[i];
        uint64_t bit = UINT64_C(1) << (e->place % 64U);
        bool begins = e->act == GN_ACTION_START || e->act == GN_ACTION_HOSTILE;
        if (begins && (seen[e->place / 64U] & bit) == 0) {
            seen[e->place / 64U] |= bit;
            places++;
        }
    }
    gn_alloc_free(p->alloc, seen);
    return places;
}
