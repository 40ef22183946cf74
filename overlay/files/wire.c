/* overlay/files/wire.c - encodes and decodes the messages of the file protocol. */
#include "overlay/files/wire.h"

#include <string.h>

#define BLOCKS_WANTED 256U
#define MAP_FIRST (UINT32_C(1) << 29U)
#define LENGTH_MAX ((uint64_t)GN_FILE_WIRE_LEAVES_MAX * GN_FILE_WIRE_LEAF)
#define RANGE_BYTES_MAX (GN_FILE_WIRE_PROOF_MAX + GN_FILE_WIRE_GROUP * GN_FILE_WIRE_LEAF)

/* ---- requests ---- */

void gn_file_wire_request_write(uint8_t out[GN_FILE_WIRE_REQUEST], const struct gn_file_wire_request *r)
{
    out[0] = GN_FILE_WIRE_VERSION;
    out[1] = r->op;
    out[2] = r->flags;
    out[3] = 0;
    memcpy(out + 4, r->content.b, GN_ID_BYTES);
    gn_store_u32(out + 36, r->first);
    gn_store_u32(out + 40, r->count);
}

static bool range_ok(const struct gn_file_wire_request *r)
{
    return r->count > 0 && r->count <= GN_FILE_WIRE_GROUP && r->first < GN_FILE_WIRE_LEAVES_MAX &&
           r->first / GN_FILE_WIRE_GROUP == (r->first + (r->count - 1U)) / GN_FILE_WIRE_GROUP;
}

enum gn_err gn_file_wire_request_read(struct gn_file_wire_request *out, const uint8_t in[GN_FILE_WIRE_REQUEST])
{
    memset(out, 0, sizeof *out);
    if (in[0] != GN_FILE_WIRE_VERSION)
        return GN_E_VERSION;
    struct gn_file_wire_request r = {
        .op = in[1], .flags = in[2], .first = gn_load_u32(in + 36), .count = gn_load_u32(in + 40)};
    memcpy(r.content.b, in + 4, GN_ID_BYTES);
    bool ok = false;
    if (r.op == GN_FILE_WIRE_OP_INFO)
        ok = (r.flags & ~(unsigned)GN_FILE_WIRE_WANT_PROMISE) == 0 && r.first == 0 && r.count == 0;
    else if (r.op == GN_FILE_WIRE_OP_RANGE)
        ok = (r.flags & ~(unsigned)GN_FILE_WIRE_WANT_PROOF) == 0 && range_ok(&r);
    if (!ok || in[3] != 0)
        return GN_E_MALFORMED;
    *out = r;
    return GN_OK;
}

void gn_file_wire_blind_write(uint8_t out[GN_FILE_WIRE_BLIND], const struct gn_file_wire_request *r,
                              const struct gn_id *downloader, const struct gn_id *provider)
{
    struct gn_file_wire_request blind = *r;
    gn_discovery_key(&blind.content, &r->content);
    gn_file_wire_request_write(out, &blind);
    out[0] = GN_FILE_WIRE_BLIND_VERSION;
    gn_discovery_prove(out + GN_FILE_WIRE_REQUEST, &r->content, downloader, provider);
}

enum gn_err gn_file_wire_blind_read(struct gn_file_wire_request *out, const uint8_t in[GN_FILE_WIRE_BLIND])
{
    uint8_t plain[GN_FILE_WIRE_REQUEST];
    memcpy(plain, in, sizeof plain);
    plain[0] = in[0] == GN_FILE_WIRE_BLIND_VERSION ? GN_FILE_WIRE_VERSION : 0U;
    const uint8_t extra = GN_FILE_WIRE_IN_BLOCKS | (in[1] == GN_FILE_WIRE_OP_RANGE ? GN_FILE_WIRE_MAY_REFER : 0U);
    plain[2] &= (uint8_t)~extra;
    if (in[1] == GN_FILE_WIRE_OP_SUMS && in[2] == 0)
        plain[1] = GN_FILE_WIRE_OP_RANGE; /* Both operations allow the same ranges. */
    const enum gn_err err = gn_file_wire_request_read(out, plain);
    if (err)
        return err;
    out->op = in[1];
    out->flags = in[2];
    return GN_OK;
}

/* ---- replies ---- */

void gn_file_wire_reply_write(uint8_t out[GN_FILE_WIRE_REPLY], const struct gn_file_wire_reply *r)
{
    out[0] = GN_FILE_WIRE_VERSION;
    out[1] = r->op;
    out[2] = r->status;
    out[3] = r->flags;
    gn_store_u32(out + 4, r->len);
}

static bool reply_ok(const struct gn_file_wire_reply *r)
{
    if (r->status > GN_FILE_WIRE_STATUS_LAST)
        return false;
    if (r->op != GN_FILE_WIRE_OP_INFO && r->op != GN_FILE_WIRE_OP_RANGE && r->op != GN_FILE_WIRE_OP_SUMS)
        return false;
    if (r->status == GN_FILE_WIRE_ELSEWHERE)
        return r->op == GN_FILE_WIRE_OP_RANGE && r->flags == 0 && r->len > 0 && r->len <= GN_FILE_WIRE_CONTACT_MAX;
    if (r->status != GN_FILE_WIRE_OK)
        return r->flags == 0 && r->len == 0;
    if (r->op == GN_FILE_WIRE_OP_SUMS)
        return r->flags == 0 && r->len > 0 && r->len % GN_FILE_WIRE_SUM == 0 &&
               r->len <= GN_FILE_WIRE_GROUP * GN_FILE_WIRE_SUM;
    if (r->op == GN_FILE_WIRE_OP_INFO) {
        if ((r->flags & ~(unsigned)GN_FILE_WIRE_PROMISED) == GN_FILE_WIRE_ALL)
            return r->len == GN_FILE_WIRE_INFO;
        return (r->flags == 0 || r->flags == GN_FILE_WIRE_BY_BLOCK || r->flags == GN_FILE_WIRE_BY_MEMBER_BLOCK) &&
               r->len > GN_FILE_WIRE_INFO && r->len <= GN_FILE_WIRE_INFO + GN_FILE_WIRE_BITS_MAX;
    }
    if (r->flags == GN_FILE_WIRE_HAS_PROOF)
        return r->len > GN_FILE_WIRE_PROOF + 32U && r->len <= RANGE_BYTES_MAX;
    return r->flags == 0 && r->len > 0 && r->len <= GN_FILE_WIRE_GROUP * GN_FILE_WIRE_LEAF;
}

enum gn_err gn_file_wire_reply_read(struct gn_file_wire_reply *out, const uint8_t in[GN_FILE_WIRE_REPLY])
{
    memset(out, 0, sizeof *out);
    if (in[0] != GN_FILE_WIRE_VERSION)
        return GN_E_VERSION;
    struct gn_file_wire_reply r = {.op = in[1], .status = in[2], .flags = in[3], .len = gn_load_u32(in + 4)};
    if (!reply_ok(&r))
        return GN_E_MALFORMED;
    *out = r;
    return GN_OK;
}

/* ---- availability ---- */

void gn_file_wire_info_write(uint8_t out[GN_FILE_WIRE_INFO], uint64_t length, const uint8_t root[32])
{
    gn_store_u64(out, length);
    memcpy(out + 8, root, 32);
}

static uint64_t count_units(uint64_t length, uint32_t leaves)
{
    const uint64_t unit = (uint64_t)leaves * GN_FILE_WIRE_LEAF;
    return length / unit + (length % unit != 0);
}

uint32_t gn_file_wire_coarse_block_leaves(uint64_t length)
{
    return count_units(length, GN_FILE_WIRE_GROUP) <= 1U ? GN_FILE_WIRE_GROUP : gn_file_wire_block_leaves(length);
}

uint32_t gn_file_wire_block_leaves(uint64_t length)
{
    uint32_t leaves = GN_FILE_WIRE_BLOCK_MIN;
    while (leaves < GN_FILE_WIRE_GROUP && count_units(length, leaves) > BLOCKS_WANTED)
        leaves *= 2U;
    return leaves;
}

size_t gn_file_wire_bits_len(uint64_t length, uint32_t leaves)
{
    return (size_t)((count_units(length, leaves) + 7U) / 8U);
}

enum gn_err gn_file_wire_info_read(struct gn_file_wire_info *out, struct gn_slice body, uint8_t flags)
{
    const bool all = (flags & GN_FILE_WIRE_ALL) != 0;
    struct gn_reader r;
    memset(out, 0, sizeof *out);
    gn_reader_init(&r, body);
    struct gn_file_wire_info info = {
        .length = gn_reader_u64(&r), .all = all, .promised = (flags & GN_FILE_WIRE_PROMISED) != 0};
    gn_reader_copy(&r, info.root, sizeof info.root);
    if (r.failed)
        return GN_E_MALFORMED;
    if (info.length > LENGTH_MAX)
        return GN_E_LIMIT;
    const uint32_t leaves = flags & GN_FILE_WIRE_BY_MEMBER_BLOCK ? gn_file_wire_block_leaves(info.length)
                            : flags & GN_FILE_WIRE_BY_BLOCK      ? gn_file_wire_coarse_block_leaves(info.length)
                                                                 : GN_FILE_WIRE_GROUP;
    info.bit_leaves = leaves;
    size_t want = all ? 0 : gn_file_wire_bits_len(info.length, leaves);
    if (gn_reader_left(&r) != want || (!all && info.length == 0))
        return GN_E_MALFORMED;
    info.bits = gn_reader_take(&r, want);
    unsigned used = (unsigned)(count_units(info.length, leaves) % 8U);
    if (want > 0 && used > 0 && (info.bits.data[want - 1U] & (0xffU >> used)) != 0)
        return GN_E_MALFORMED;
    *out = info;
    return GN_OK;
}

bool gn_file_wire_bit(struct gn_slice bits, uint64_t group)
{
    return group / 8U < bits.len && (bits.data[group / 8U] >> (7U - group % 8U)) & 1U;
}

void gn_file_wire_bit_set(uint8_t *bits, uint64_t group)
{
    bits[group / 8U] |= (uint8_t)(0x80U >> (group % 8U));
}

/* ---- progress maps ---- */

uint32_t gn_file_wire_map_first(uint32_t page)
{
    return MAP_FIRST + page * GN_FILE_WIRE_GROUP;
}

bool gn_file_wire_map_page(uint32_t *page, const struct gn_file_wire_request *r)
{
    *page = r->first % MAP_FIRST / GN_FILE_WIRE_GROUP;
    return r->op == GN_FILE_WIRE_OP_RANGE && r->flags == 0 && r->first == gn_file_wire_map_first(*page);
}

unsigned gn_file_wire_map_get(struct gn_slice map, uint32_t entry)
{
    return entry / 4U < map.len ? ((unsigned)map.data[entry / 4U] >> (6U - 2U * (entry % 4U))) & 3U : 0;
}

void gn_file_wire_map_set(uint8_t *map, uint32_t entry, enum gn_file_wire_progress progress)
{
    map[entry / 4U] |= (uint8_t)((unsigned)progress << (6U - 2U * (entry % 4U)));
}

/* ---- proofs ---- */

void gn_file_wire_proof_write(uint8_t out[GN_FILE_WIRE_PROOF], size_t uncles, size_t leaves)
{
    out[0] = (uint8_t)uncles;
    gn_store_u16(out + 1, (uint16_t)leaves);
}

enum gn_err gn_file_wire_proof_read(size_t *uncles, size_t *leaves, const uint8_t in[GN_FILE_WIRE_PROOF])
{
    *uncles = in[0];
    *leaves = gn_load_u16(in + 1);
    return *uncles <= GN_FILE_WIRE_UNCLES_MAX && *leaves > 0 && *leaves <= GN_FILE_WIRE_GROUP ? GN_OK : GN_E_MALFORMED;
}
