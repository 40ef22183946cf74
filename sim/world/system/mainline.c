/* sim/world/system/mainline.c - checks the packets for Mainline for consent and privacy. */
#include "sim/world/system/mainline.h"

#include <string.h>

#include "base/id.h"
#include "transport/mainline/bencode.h"

#define SECRET_BYTES 12U
#define SECRETS_MAX 128U /* Further secrets are not checked. */

static struct {
    const struct mainline_dht *dht;
    bool exists;
    bool is_allowed[MACHINES_MAX];
    uint8_t secrets[SECRETS_MAX][SECRET_BYTES];
    size_t secrets_len;
    uint64_t peer_bytes[MACHINES_MAX];
} mainline;

void mainline_allow(const struct machine *m)
{
    mainline.is_allowed[m->index] = true;
}

void mainline_inspect_name(const struct machine *m, const char *name)
{
    if (!mainline.is_allowed[m->index] && strcmp(name, NETWORK_MAINLINE_NAME) == 0)
        world_fail("consent", "node %u resolved a Mainline host, although its user has not enabled Mainline", m->index);
}

void mainline_add_secret(struct gn_slice secret)
{
    if (!mainline.exists || secret.len < SECRET_BYTES || mainline.secrets_len == SECRETS_MAX)
        return;
    for (size_t i = 0; i < mainline.secrets_len; i++)
        if (memcmp(mainline.secrets[i], secret.data, SECRET_BYTES) == 0)
            return;
    memcpy(mainline.secrets[mainline.secrets_len++], secret.data, SECRET_BYTES);
}

void mainline_add_secret_id(const char *text)
{
    struct gn_id id;
    if (gn_id_parse(&id, text, strlen(text)) != GN_OK)
        return;
    mainline_add_secret(gn_slice_str(text));
    mainline_add_secret(gn_slice_of(&id, sizeof id));
}

uint64_t mainline_take_peer_bytes(unsigned node)
{
    const uint64_t bytes = mainline.peer_bytes[node];
    mainline.peer_bytes[node] = 0;
    return bytes;
}

static void inspect(const struct machine *m, const struct packet *p)
{
    const struct gn_slice data = gn_slice_of(p->data, p->len);
    const bool is_query = gn_slice_eq(gn_bencode_find(data, "y"), gn_slice_str("1:q"));
    if (!is_query && gn_addr_is_usable(&p->to) && !machine_is_on_link(m, &p->to))
        mainline.peer_bytes[m->index] += p->len;
    if (!is_query && !(mainline.exists && mainline.dht->has_node(&p->to)))
        return;
    if (!mainline.is_allowed[m->index])
        world_fail("consent", "node %u sent a Mainline packet, although its user has not enabled Mainline", m->index);
    if (!is_query || gn_bencode_natural(gn_bencode_find(data, "ro")) != 1 || gn_addr_is_private(&p->to))
        world_fail("read-only", "node %u sent %zu bytes that are not a read-only query to a public Mainline node",
                   m->index, p->len);
    for (size_t i = 0; i < mainline.secrets_len; i++)
        if (memmem(p->data, p->len, mainline.secrets[i], SECRET_BYTES))
            world_fail("privacy", "a Mainline packet of node %u contains an id or a user's data", m->index);
}

void mainline_init(const struct mainline_dht *dht)
{
    mainline.dht = dht;
    network_set_outside(inspect, dht->respond);
}

void mainline_create(unsigned dead, unsigned old, unsigned lying)
{
    if (!mainline.exists)
        mainline.dht->create(dead, old, lying);
    mainline.exists = true;
}
