/* node/spaces/replica/hidden.c - finds the hidden entries through the index of names. */
#include "node/spaces/replica/hidden.h"

enum gn_err gn_hidden_get(struct gn_replica *r, struct gn_kv_entry *out, const struct gn_kv_hidden_key *key)
{
    return gn_replica_find(r, out, gn_slice_of(key->b, sizeof key->b));
}

struct hidden_walk {
    gn_hidden_visit_fn visit;
    void *data;
};

static bool visit_hidden_row(void *data, const struct gn_space_entry *row)
{
    const struct hidden_walk *walk = data;
    struct gn_kv_entry e;
    if (!row->removed && gn_kv_entry_decode(&e, row->bytes) == GN_OK && gn_kv_is_hidden(e.key))
        walk->visit(walk->data, &e, row);
    return true;
}

enum gn_err gn_hidden_list(struct gn_replica *r, gn_hidden_visit_fn visit, void *data)
{
    struct gn_slice prefix = gn_kv_hidden_prefix();
    /* A replica that decrypts its keys indexes these entries under placeholders, which also start with a NUL byte. */
    if (gn_replica_ticket(r)->seal == GN_KV_SEAL_OPEN)
        prefix.len = 1;
    return gn_replica_list(r, prefix, gn_slice_of(NULL, 0), visit_hidden_row, &(struct hidden_walk){visit, data});
}

static void subtract_hidden(void *sum, const struct gn_kv_entry *e, const struct gn_space_entry *row)
{
    struct gn_id hash;
    struct gn_crypto crypto;
    (void)row; /* A listing does not fill in the row's hash. */
    gn_sodium_crypto_init(&crypto, NULL);
    gn_kv_entry_hash(&hash, e, &crypto);
    gn_set_sum_take(sum, &hash);
}

uint64_t gn_hidden_count_others(struct gn_replica *r, uint64_t *mark)
{
    struct gn_set_sum sum;
    if (gn_replica_sum(r, &sum) || gn_hidden_list(r, subtract_hidden, &sum))
        return 0;
    *mark = gn_replica_mark_of(&sum);
    return sum.count;
}
