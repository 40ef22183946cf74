/* transport/nat/relay/circuits.c - maps between relayed addresses and relay tokens. */
#include "transport/nat/relay/circuits.h"

#include <string.h>

#include "base/slice.h"
#include "transport/nat/relay/relay_wire.h"

/* The key includes the relay's address, because two relays may issue the same token. */
struct gn_circuits_key {
    uint64_t token;
    uint8_t addr[GN_ADDR_WIRE_MAX];
    uint8_t zero[6];
};

static struct gn_circuits_key circuit_key_of(uint64_t token, const struct gn_addr *relay)
{
    struct gn_circuits_key key = {.token = token};

    (void)gn_addr_to_wire(key.addr, relay);
    return key;
}

void gn_circuits_init(struct gn_circuits *c, const struct gn_alloc *alloc, const uint8_t hash_key[16])
{
    gn_map_init(&c->names, alloc, sizeof(uint32_t), sizeof(struct gn_circuit), GN_CIRCUITS_MAX);
    gn_map_init(&c->tokens, alloc, sizeof(struct gn_circuits_key), sizeof(uint32_t), GN_CIRCUITS_MAX);
    gn_map_set_hash_key(&c->tokens, hash_key);
    c->last = 0;
}

void gn_circuits_fini(struct gn_circuits *c)
{
    gn_map_fini(&c->names);
    gn_map_fini(&c->tokens);
}

static struct gn_addr name_of(const struct gn_circuit *circuit, uint32_t number)
{
    return gn_addr_relayed(circuit->group, number);
}

enum gn_err gn_circuits_add(struct gn_circuits *c, struct gn_addr *name, const struct gn_circuit *circuit)
{
    const struct gn_circuits_key key = circuit_key_of(circuit->token, &circuit->relay.addr);
    const uint32_t number = c->last + 1U;
    const uint64_t group = gn_addr_group(&circuit->seen);
    struct gn_circuit added = *circuit;
    void *value = NULL;
    enum gn_err err = gn_map_add(&c->tokens, &value, &key);

    if (err) {
        return err;
    }
    *(uint32_t *)value = number;
    added.group = (uint32_t)(group ^ group >> 32);
    err = gn_map_set(&c->names, &number, &added);
    if (err) {
        (void)gn_map_remove(&c->tokens, &key);
        return err;
    }
    c->last = number;
    *name = name_of(&added, number);
    return GN_OK;
}

const struct gn_circuit *gn_circuits_get(const struct gn_circuits *c, const struct gn_addr *name)
{
    const uint32_t number = gn_addr_relayed_number(name);

    return gn_addr_is_relayed(name) ? gn_map_get(&c->names, &number) : NULL;
}

bool gn_circuits_find(const struct gn_circuits *c, struct gn_addr *name, const struct gn_id *relay, uint64_t token)
{
    const struct gn_circuit *circuit = NULL;
    uint32_t cursor = 0;

    while (gn_circuits_next(c, &cursor, name, &circuit)) {
        if (circuit->token == token && gn_id_eq(&circuit->relay.id, relay)) {
            return true;
        }
    }
    return false;
}

bool gn_circuits_seen(struct gn_circuits *c, const struct gn_id *relay, uint64_t token, const struct gn_addr *addr)
{
    struct gn_addr name;
    const struct gn_circuit *circuit = gn_circuits_find(c, &name, relay, token) ? gn_circuits_get(c, &name) : NULL;
    const uint32_t number = gn_addr_relayed_number(&name);

    if (!circuit) {
        return false;
    }
    struct gn_circuit changed = *circuit;

    changed.seen = *addr;
    return gn_map_set(&c->names, &number, &changed) == GN_OK;
}

void gn_circuits_set_limit(struct gn_circuits *c, const struct gn_id *relay, uint64_t token, uint32_t rate,
                           uint32_t burst)
{
    struct gn_addr name;

    if (gn_circuits_find(c, &name, relay, token)) {
        const uint32_t number = gn_addr_relayed_number(&name);
        struct gn_circuit *circuit = gn_map_get(&c->names, &number);

        circuit->rate = rate;
        circuit->burst = burst;
    }
}

void gn_circuits_count(struct gn_circuits *c, const struct gn_addr *name, size_t bytes)
{
    const uint32_t number = gn_addr_relayed_number(name);
    struct gn_circuit *circuit = gn_map_get(&c->names, &number);

    if (circuit) {
        circuit->carried = bytes < UINT32_MAX - circuit->carried ? circuit->carried + (uint32_t)bytes : UINT32_MAX;
    }
}

void gn_circuits_move_relay(struct gn_circuits *c, const struct gn_contact *relay)
{
    uint32_t cursor = 0;
    const void *number = NULL;
    void *value = NULL;

    while (gn_map_next(&c->names, &cursor, &number, &value)) {
        struct gn_circuit *circuit = value;

        if (!gn_id_eq(&circuit->relay.id, &relay->id)) {
            continue;
        }
        const struct gn_circuits_key old_key = circuit_key_of(circuit->token, &circuit->relay.addr);
        const struct gn_circuits_key key = circuit_key_of(circuit->token, &relay->addr);
        void *slot = NULL;

        /* If the new key cannot be added, the circuit stays at the old address until it is replaced. */
        if (gn_map_add(&c->tokens, &slot, &key) == GN_OK) {
            memcpy(slot, number, sizeof(uint32_t));
            (void)gn_map_remove(&c->tokens, &old_key);
            circuit->relay.addr = relay->addr;
        }
    }
}

void gn_circuits_remove(struct gn_circuits *c, const struct gn_addr *name)
{
    const struct gn_circuit *circuit = gn_circuits_get(c, name);
    const uint32_t number = gn_addr_relayed_number(name);

    if (circuit) {
        const struct gn_circuits_key key = circuit_key_of(circuit->token, &circuit->relay.addr);
        (void)gn_map_remove(&c->tokens, &key);
        (void)gn_map_remove(&c->names, &number);
    }
}

bool gn_circuits_next(const struct gn_circuits *c, uint32_t *cursor, struct gn_addr *name,
                      const struct gn_circuit **circuit)
{
    const void *key = NULL;
    void *value = NULL;

    if (!gn_map_next(&c->names, cursor, &key, &value)) {
        return false;
    }
    if (name) {
        uint32_t number = 0;
        memcpy(&number, key, sizeof number);
        *name = name_of(value, number);
    }
    if (circuit) {
        *circuit = value;
    }
    return true;
}

bool gn_circuits_wrap(const struct gn_circuits *c, struct gn_udp_train *train, uint8_t *buf)
{
    const struct gn_circuit *circuit = gn_circuits_get(c, &train->remote);
    const size_t segment = train->segment < train->len ? train->segment : train->len;

    if (!circuit || segment == 0) {
        return false;
    }
    const size_t packets = (train->len + segment - 1) / segment;

    for (size_t i = packets; i-- > 0;) { /* Work backwards, so that no packet is overwritten before it is moved. */
        const size_t len = i + 1 < packets ? segment : train->len - i * segment;
        uint8_t *to = buf + i * (segment + GN_RELAY_HEADER);

        memmove(to + GN_RELAY_HEADER, buf + i * segment, len);
        to[0] = GN_RELAY_PACKET;
        gn_store_u64(to + 1, circuit->token);
    }
    train->len += packets * GN_RELAY_HEADER;
    train->segment = segment + GN_RELAY_HEADER;
    train->remote = circuit->relay.addr;
    train->local = (struct gn_addr){.family = GN_ADDR_NONE};
    return true;
}

bool gn_circuits_unwrap(const struct gn_circuits *c, struct gn_udp_packet *inner, const struct gn_udp_packet *packet)
{
    if (packet->len <= GN_RELAY_HEADER || packet->data[0] != GN_RELAY_PACKET) {
        return false;
    }
    const struct gn_circuits_key key = circuit_key_of(gn_load_u64(packet->data + 1), &packet->remote);
    const uint32_t *number = gn_map_get(&c->tokens, &key);
    const struct gn_circuit *circuit = number ? gn_map_get(&c->names, number) : NULL;

    if (!circuit) {
        return false;
    }
    *inner = *packet;
    inner->data += GN_RELAY_HEADER;
    inner->len -= GN_RELAY_HEADER;
    inner->remote = name_of(circuit, *number);
    inner->local = gn_addr_relayed_local(&inner->remote);
    return true;
}
