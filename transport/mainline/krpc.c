/* transport/mainline/krpc.c - the messages of the Mainline DHT. Dictionary keys are written in sorted order. */
#include "transport/mainline/krpc.h"

#include <string.h>

#include "base/check.h"
#include "transport/mainline/bencode.h"

static void put_string(struct gn_writer *w, const char *key, const void *data, size_t len)
{
    gn_bencode_put_string(w, key, strlen(key));
    gn_bencode_put_string(w, data, len);
}

/* Omits the field if `value` is negative. */
static void put_natural(struct gn_writer *w, const char *key, int64_t value)
{
    if (value < 0)
        return;
    gn_bencode_put_string(w, key, strlen(key));
    gn_bencode_put_natural(w, value);
}

/* Writes the arguments that sort after `id`, except for `want`. Returns the method's name. */
static const char *put_arguments(struct gn_writer *w, const struct gn_krpc_query *q)
{
    switch (q->method) {
    case GN_KRPC_GET:
        put_natural(w, "seq", q->seq);
        put_string(w, "target", q->target, GN_MAINLINE_ID);
        return "get";
    case GN_KRPC_PUT:
        put_string(w, "k", q->item->key, GN_MAINLINE_KEY);
        put_natural(w, "seq", q->item->seq);
        put_string(w, "sig", q->item->signature, GN_MAINLINE_SIGNATURE);
        put_string(w, "token", q->token.data, q->token.len);
        gn_bencode_put_raw(w, "1:v");
        gn_writer_bytes(w, q->item->encoded.data, q->item->encoded.len);
        return "put";
    case GN_KRPC_GET_PEERS:
        put_string(w, "info_hash", q->target, GN_MAINLINE_ID);
        return "get_peers";
    case GN_KRPC_ANNOUNCE_PEER:
        put_natural(w, "implied_port", 1);
        put_string(w, "info_hash", q->target, GN_MAINLINE_ID);
        put_natural(w, "port", q->port);
        put_string(w, "token", q->token.data, q->token.len);
        return "announce_peer";
    case GN_KRPC_FIND_NODE:
        break;
    }
    put_string(w, "target", q->target, GN_MAINLINE_ID);
    return "find_node";
}

size_t gn_krpc_write(uint8_t out[GN_KRPC_QUERY_MAX], const struct gn_krpc_query *q)
{
    struct gn_writer w;
    gn_writer_init(&w, out, GN_KRPC_QUERY_MAX);
    gn_bencode_put_raw(&w, "d1:ad");
    if (q->method == GN_KRPC_PUT)
        put_natural(&w, "cas", q->seq);
    put_string(&w, "id", q->id, GN_MAINLINE_ID);
    const char *method = put_arguments(&w, q);
    /* The list must not be empty, and nodes must ignore entries that they do not know. */
    if (q->want != GN_KRPC_WANT_SAME_FAMILY)
        gn_bencode_put_raw(&w, q->want == GN_KRPC_WANT_BOTH ? "4:wantl2:n42:n6e" : "4:wantl2:n0e");
    gn_bencode_put_raw(&w, "e");
    put_string(&w, "q", method, strlen(method));
    put_natural(&w, "ro", 1);
    put_string(&w, "t", q->transaction, GN_KRPC_TRANSACTION);
    gn_bencode_put_raw(&w, "1:y1:qe");
    GN_CHECK(!w.overflow);
    return w.len;
}

static struct gn_slice find_string(struct gn_slice dict, const char *key)
{
    return gn_bencode_string(gn_bencode_find(dict, key));
}

/* Returns the string's bytes if it has exactly `len` of them, and otherwise NULL. */
static const uint8_t *find_exactly(struct gn_slice dict, const char *key, size_t len)
{
    const struct gn_slice s = find_string(dict, key);
    return s.len == len ? s.data : NULL;
}

static void read_results(struct gn_krpc_response *out, struct gn_slice r)
{
    const struct gn_slice token = find_string(r, "token");
    if (token.len <= GN_KRPC_TOKEN_MAX)
        out->token = token;
    out->id = find_exactly(r, "id", GN_MAINLINE_ID);
    out->nodes = find_string(r, "nodes");
    out->nodes6 = find_string(r, "nodes6");
    out->peers = gn_bencode_elements(gn_bencode_find(r, "values"));
    out->item.seq = gn_bencode_natural(gn_bencode_find(r, "seq"));
    out->item.key = find_exactly(r, "k", GN_MAINLINE_KEY);
    out->item.signature = find_exactly(r, "sig", GN_MAINLINE_SIGNATURE);
    out->item.encoded = gn_bencode_find(r, "v");
}

bool gn_krpc_read(struct gn_krpc_response *out, struct gn_slice datagram)
{
    if (datagram.len == 0 || datagram.len > GN_KRPC_RESPONSE_MAX || datagram.data[0] != 'd')
        return false;
    const struct gn_slice message = gn_bencode_first(datagram);
    const uint8_t *type = find_exactly(message, "y", 1);
    *out = (struct gn_krpc_response){.transaction = find_exactly(message, "t", GN_KRPC_TRANSACTION),
                                     .item.seq = GN_KRPC_NO_SEQ};
    if (!type || !out->transaction)
        return false;
    const struct gn_slice ip = find_string(message, "ip");
    if (gn_addr_from_wire(&out->seen_as, ip.data, ip.len) != GN_OK)
        out->seen_as = (struct gn_addr){0};
    /* Only `y` decides the type, because libtorrent's errors also contain `r`. */
    if (*type == 'e') {
        struct gn_slice error = gn_bencode_elements(gn_bencode_find(message, "e"));
        out->is_error = true;
        out->error_code = gn_bencode_natural(gn_bencode_next(&error));
        return true;
    }
    if (*type == 'r')
        read_results(out, gn_bencode_find(message, "r"));
    return out->id != NULL;
}

bool gn_krpc_next_node(struct gn_slice *nodes, struct gn_mainline_contact *out, enum gn_addr_family family)
{
    const size_t addr_len = family == GN_ADDR_V4 ? 6 : 18, len = GN_MAINLINE_ID + addr_len;
    while (nodes->len >= len) {
        const uint8_t *entry = nodes->data;
        *nodes = gn_slice_of(entry + len, nodes->len - len);
        memcpy(out->id, entry, GN_MAINLINE_ID);
        if (gn_addr_from_wire(&out->addr, entry + GN_MAINLINE_ID, addr_len) == GN_OK && out->addr.family == family)
            return true;
    }
    return false;
}

bool gn_krpc_next_peer(struct gn_slice *peers, struct gn_addr *out)
{
    while (peers->len) {
        const struct gn_slice peer = gn_bencode_string(gn_bencode_next(peers));
        if (gn_addr_from_wire(out, peer.data, peer.len) == GN_OK)
            return true;
    }
    return false;
}
