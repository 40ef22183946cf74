/* sim/engine/packets.c - packet pools. A handle consists of a size class and an item number in that class's pool. */
#include "sim/engine/packets.h"

#include <string.h>

#include "base/check.h"

#define SIZE_BITS 3U
#define NUMBER_BITS (GN_PACKETS_HANDLE_BITS - SIZE_BITS)
#define NUMBER_MASK ((UINT32_C(1) << NUMBER_BITS) - 1U)

/* Size classes in bytes, including the header. Most queries fit 192 bytes, a full response fits 1,280 bytes, and the
 * largest class holds a 64 KiB value. */
static const uint32_t sizes[GN_PACKETS_SIZES] = {128, 192, 256, 512, 1280, 4096, 16384, 81920};

/* Packets per block for each size class. A block holds about 4 KiB, or a single large packet. */
static const uint32_t places[GN_PACKETS_SIZES] = {32, 21, 16, 8, 3, 1, 1, 1};

void gn_packets_init(struct gn_packets *p, const struct gn_alloc *alloc)
{
    for (unsigned size = 0; size < GN_PACKETS_SIZES; size++) {
        gn_blocks_init(&p->sizes[size], alloc, sizes[size], places[size]);
    }
    p->len = 0;
}

void gn_packets_fini(struct gn_packets *p)
{
    for (unsigned size = 0; size < GN_PACKETS_SIZES; size++) {
        gn_blocks_fini(&p->sizes[size]);
    }
    p->len = 0;
}

enum gn_err gn_packets_take(struct gn_packets *p, uint32_t *handle, struct gn_packet **out, size_t body_len)
{
    unsigned size = 0;
    uint32_t number;
    void *item;

    while (size < GN_PACKETS_SIZES && sizeof(struct gn_packet) + body_len > sizes[size]) {
        size++;
    }
    if (size == GN_PACKETS_SIZES) {
        return GN_E_LIMIT;
    }
    enum gn_err err = gn_blocks_take(&p->sizes[size], &number, &item);
    if (err != GN_OK) {
        return err;
    }
    if (number > NUMBER_MASK) {
        gn_blocks_drop(&p->sizes[size], number);
        return GN_E_FULL;
    }
    *handle = (uint32_t)size << NUMBER_BITS | number;
    *out = item;
    (*out)->refs = 1;
    (*out)->body_len = (uint32_t)body_len;
    p->len++;
    return GN_OK;
}

struct gn_packet *gn_packets_get(const struct gn_packets *p, uint32_t handle)
{
    return gn_blocks_at(&p->sizes[handle >> NUMBER_BITS], handle & NUMBER_MASK);
}

void gn_packets_hold(struct gn_packets *p, uint32_t handle)
{
    GN_CHECK(gn_packets_get(p, handle)->refs > 0);
    gn_packets_get(p, handle)->refs++;
}

bool gn_packets_drop(struct gn_packets *p, uint32_t handle)
{
    struct gn_packet *packet = gn_packets_get(p, handle);

    GN_CHECK(packet->refs > 0);
    if (--packet->refs > 0) {
        return false;
    }
    gn_blocks_drop(&p->sizes[handle >> NUMBER_BITS], handle & NUMBER_MASK);
    p->len--;
    return true;
}

void gn_packets_trim(struct gn_packets *p)
{
    for (unsigned size = 0; size < GN_PACKETS_SIZES; size++) {
        gn_blocks_trim(&p->sizes[size]);
    }
}
