/* node/spaces/replica/groups.c - signs the open group, and writes, narrows and reads the records of groups. */
#include "node/spaces/replica/groups.h"

#include <string.h>

#include "base/check.h"
#include "overlay/sync/ranges.h"
#include "storage/spaces/lmdb_aux.h"

#define RECORD_MAX (GN_KV_PROOF_MAX + GN_KV_GROUP_MAX * GN_SPACE_GROUPS_PREFIX)

/* ---- Records ---- */

static struct gn_space_aux_id record_id(const struct gn_space_groups *g, uint8_t key[8], uint64_t number)
{
    gn_store_u64(key, number);
    return (struct gn_space_aux_id){.space = g->number, .kind = GN_SPACE_AUX_GROUP, .key = gn_slice_of(key, 8)};
}

/* Returns GN_E_CORRUPT if the record is missing or invalid. */
static enum gn_err read_group_record(struct gn_space_groups *g, struct gn_space_groups_record *out, uint64_t number)
{
    uint8_t key[8];
    struct gn_space_aux stored;
    struct gn_reader r;
    const struct gn_space_aux_id id = record_id(g, key, number);
    const enum gn_err err = gn_lmdb_aux_get(gn_lmdb_space_tables(g->db), &stored, &id);
    if (err)
        return err == GN_E_NOT_FOUND ? GN_E_CORRUPT : err;
    gn_reader_init(&r, stored.value);
    if (gn_kv_proof_decode(&out->proof, &r))
        return GN_E_CORRUPT;
    for (unsigned i = 0; i < out->proof.size; i++)
        if (out->proof.present & gn_kv_group_bit(i))
            gn_reader_copy(&r, out->places[i], GN_SPACE_GROUPS_PREFIX);
    return r.failed ? GN_E_CORRUPT : GN_OK;
}

static void narrow_record(struct gn_space_groups_record *record, uint64_t keep, const struct gn_id *leaves)
{
    struct gn_crypto crypto;
    gn_sodium_crypto_init(&crypto, NULL);
    gn_kv_proof_narrow(&record->proof, keep, leaves, &crypto);
}

/* Reduces the record to the entries in `keep`, and writes it. */
static enum gn_err write_group_record(struct gn_space_groups *g, struct gn_space_groups_record *record, uint64_t number,
                                      uint64_t keep, const struct gn_id *leaves)
{
    uint8_t key[8], bytes[RECORD_MAX];
    struct gn_writer w;
    narrow_record(record, keep, leaves);
    gn_writer_init(&w, bytes, sizeof bytes);
    gn_kv_proof_encode(&w, &record->proof);
    for (unsigned i = 0; i < record->proof.size; i++)
        if (keep & gn_kv_group_bit(i))
            gn_writer_bytes(&w, record->places[i], GN_SPACE_GROUPS_PREFIX);
    GN_CHECK(!w.overflow);
    const struct gn_space_aux aux = {
        .id = record_id(g, key, number), .value = gn_slice_of(bytes, w.len), .ends = UINT64_MAX};
    return gn_lmdb_aux_put(gn_lmdb_space_tables(g->db), &aux);
}

static enum gn_err write_releases(struct gn_space_groups *g)
{
    const uint64_t number = g->released.group, entries = g->released.entries;
    struct gn_space_groups_record record;
    uint8_t key[8];
    if (number == 0)
        return GN_OK;
    g->released.group = g->released.entries = 0;
    const enum gn_err err = read_group_record(g, &record, number);
    if (err) /* A damaged record must not prevent the replacement of its entries, because that repairs the replica. */
        return err == GN_E_CORRUPT ? GN_OK : err;
    const uint64_t keep = record.proof.present & ~entries;
    const struct gn_space_aux_id id = record_id(g, key, number);
    return keep ? write_group_record(g, &record, number, keep, g->released.leaves)
                : gn_lmdb_aux_remove(gn_lmdb_space_tables(g->db), &id);
}

enum gn_err gn_space_groups_release(struct gn_space_groups *g, uint64_t reference, const struct gn_id *hash)
{
    const uint64_t number = gn_space_groups_number_of(reference);
    const unsigned index = (unsigned)(reference % GN_KV_GROUP_MAX);
    if (reference == 0)
        return GN_OK;
    if (number == g->open) {
        g->stored &= ~gn_kv_group_bit(index);
        return GN_OK;
    }
    const enum gn_err err = number == g->released.group ? GN_OK : write_releases(g);
    g->released.group = number;
    g->released.entries |= gn_kv_group_bit(index);
    g->released.leaves[index] = *hash;
    return err;
}

/* ---- The open group ---- */

void gn_space_groups_init(struct gn_space_groups *g, struct gn_space_store *db, uint32_t number,
                          const struct gn_id *space)
{
    *g = (struct gn_space_groups){.db = db, .number = number, .space = *space};
}

void gn_space_groups_forget(struct gn_space_groups *g)
{
    g->open = g->stored = g->released.group = g->released.entries = 0;
    g->bytes = 0;
    g->record.proof.size = 0;
    gn_sodium_crypto_wipe(&g->signer);
}

enum gn_err gn_space_groups_close(struct gn_space_groups *g)
{
    struct gn_crypto crypto;
    enum gn_err err = write_releases(g);
    if (err || g->open == 0)
        return err;
    if (g->stored && !g->is_signed) {
        gn_sodium_crypto_init(&crypto, &g->signer);
        gn_kv_proof_sign(&g->record.proof, g->leaves, g->record.proof.size, &g->space, &crypto);
    }
    err = g->stored ? write_group_record(g, &g->record, g->open, g->stored, g->leaves) : GN_OK;
    gn_space_groups_forget(g);
    return err;
}

static enum gn_err open_next_group(struct gn_space_groups *g, bool is_signed)
{
    const enum gn_err err = gn_space_groups_close(g);
    g->open = gn_lmdb_space_last_change(g->db) + 1U;
    g->is_signed = is_signed;
    return err;
}

static bool has_room(const struct gn_space_groups *g, size_t count, size_t bytes)
{
    return g->record.proof.size + count <= GN_KV_GROUP_MAX && g->bytes + bytes <= GN_KV_GROUP_BYTES;
}

enum gn_err gn_space_groups_make_room(struct gn_space_groups *g, size_t count, size_t bytes)
{
    return has_room(g, count, bytes) ? GN_OK : gn_space_groups_close(g);
}

enum gn_err gn_space_groups_add(struct gn_space_groups *g, unsigned *index, const struct gn_sodium_identity *signer,
                                const struct gn_id *hash, size_t len)
{
    if (g->open == 0 || g->is_signed || !gn_id_eq(&g->signer.id, &signer->id) || !has_room(g, 1, len)) {
        const enum gn_err err = open_next_group(g, false);
        if (err)
            return err;
        g->signer = *signer;
    }
    *index = g->record.proof.size++;
    g->leaves[*index] = *hash;
    g->bytes += len;
    return GN_OK;
}

enum gn_err gn_space_groups_receive(struct gn_space_groups *g, const struct gn_kv_proof *proof,
                                    const struct gn_id *leaves)
{
    const enum gn_err err = open_next_group(g, true);
    g->record.proof = *proof;
    memcpy(g->leaves, leaves, proof->size * sizeof *leaves);
    return err;
}

uint64_t gn_space_groups_keep(struct gn_space_groups *g, unsigned index, const uint8_t place[GN_KV_PLACE])
{
    GN_CHECK(g->open != 0 && index < g->record.proof.size);
    g->stored |= gn_kv_group_bit(index);
    memcpy(g->record.places[index], place, GN_SPACE_GROUPS_PREFIX);
    return g->open * GN_KV_GROUP_MAX + index;
}

/* ---- Encoding a stored group ---- */

struct packing {
    struct gn_writer *out;
    struct gn_space_groups_packed *packed;
    uint64_t first_reference;
    uint64_t missing; /* Bit i is set if entry i has not been encoded yet. */
};

static unsigned next_missing(const struct packing *p)
{
    return (unsigned)__builtin_ctzll(p->missing);
}

/* Encodes the row if it holds the group's next entry. Returns false if it does not. */
static bool pack_row(struct packing *p, const struct gn_space_entry *row)
{
    if (row->group != p->first_reference + next_missing(p))
        return false;
    gn_kv_group_add(p->out, row->bytes);
    p->missing &= p->missing - 1U;
    p->packed->entries++;
    return true;
}

static bool pack_consecutive_row(void *data, const struct gn_space_entry *row)
{
    struct packing *p = data;
    if (!pack_row(p, row))
        return false;
    p->packed->through = row->change;
    return p->missing != 0;
}

/* Finds the group's next entry among the rows whose places start with `prefix`, and encodes it. */
static enum gn_err pack_row_by_place(struct gn_space_groups *g, struct packing *p,
                                     const uint8_t prefix[GN_SPACE_GROUPS_PREFIX])
{
    uint8_t place[GN_KV_PLACE] = {0};
    struct gn_space_entry row;
    memcpy(place, prefix, GN_SPACE_GROUPS_PREFIX);
    do {
        const enum gn_err err = gn_lmdb_space_next(g->db, &row, g->number, place);
        if (err)
            return err == GN_E_NOT_FOUND ? GN_E_CORRUPT : err;
        if (pack_row(p, &row))
            return GN_OK;
        memcpy(place, row.place, sizeof place);
    } while (memcmp(place, prefix, GN_SPACE_GROUPS_PREFIX) == 0 && gn_sync_next_place(place));
    return GN_E_CORRUPT;
}

enum gn_err gn_space_groups_pack(struct gn_space_groups *g, struct gn_writer *out,
                                 struct gn_space_groups_packed *packed, uint64_t number)
{
    struct gn_space_groups_record record;
    GN_CHECK(number != g->open);
    *packed = (struct gn_space_groups_packed){0};
    enum gn_err err = read_group_record(g, &record, number);
    if (err)
        return err;
    if (number == g->released.group) {
        const uint64_t keep = record.proof.present & ~g->released.entries;
        if (keep == 0)
            return GN_E_CORRUPT;
        narrow_record(&record, keep, g->released.leaves);
    }
    struct packing p = {
        .out = out, .packed = packed, .first_reference = number * GN_KV_GROUP_MAX, .missing = record.proof.present};
    gn_kv_group_begin(out, &record.proof);
    /* The entries have consecutive change numbers, unless one was stored again, for example when it expired. */
    err = gn_lmdb_space_peek_changes(g->db, g->number, number - 1U, pack_consecutive_row, &p);
    while (!err && p.missing)
        err = pack_row_by_place(g, &p, record.places[next_missing(&p)]);
    if (err || out->overflow)
        return err ? err : GN_E_CORRUPT;
    packed->present = record.proof.present;
    return GN_OK;
}
