/* sim/world/system/mainline.c - carries queries to the model of Mainline, and checks consent and privacy. */
#include "sim/world/system/mainline.h"

#include <string.h>

#include "sim/engine/draw.h"
#include "transport/mainline/bencode.h"

#define NODES 60U
#define SECRET_BYTES 12U
#define SECRETS_MAX 128U       /* Further secrets are not checked. */
#define ROUND_TRIP_MAX_MS 120U /* Each node has a fixed round-trip time to the core of the internet. */

static struct {
    uint64_t seed;
    struct mainline_model *model;
    struct mainline_mix mix;
    bool is_allowed[MACHINES_MAX];
    uint8_t secrets[SECRETS_MAX][SECRET_BYTES];
    size_t secrets_len;
    uint64_t server_bytes[MACHINES_MAX];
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
    if (!mainline.model || secret.len < SECRET_BYTES || mainline.secrets_len == SECRETS_MAX)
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

uint64_t mainline_take_server_bytes(unsigned node)
{
    const uint64_t bytes = mainline.server_bytes[node];
    mainline.server_bytes[node] = 0;
    return bytes;
}

static void inspect(const struct machine *m, const struct packet *p)
{
    const struct gn_slice data = gn_slice_of(p->data, p->len);
    const bool is_query = gn_slice_eq(gn_bencode_find(data, "y"), gn_slice_str("1:q"));
    if (gn_addr_same_ip(&p->to, &machine_at(0)->addrs[p->to.family == GN_ADDR_V6]))
        mainline.server_bytes[m->index] += p->len;
    if (!is_query && !(mainline.model && mainline_model_node_at(mainline.model, &p->to) >= 0))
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

static void respond(const struct packet *p)
{
    /* libtorrent adds a writer to its routing table in spite of `ro=1`, and later queries it. */
    static const char ping[] = "d1:ad2:id20:abcdefghij0123456789e1:q4:ping1:t2:aa1:v4:LT\2\1"
                               "1:y1:qe";
    const struct gn_slice query = gn_slice_of(p->data, p->len);
    uint8_t response[GN_KRPC_RESPONSE_MAX];
    const size_t len =
        mainline.model ? mainline_model_respond(mainline.model, response, query, &p->from, &p->to, scheduler_now()) : 0;
    if (len == 0)
        return;
    const gn_time_us delay = GN_MS(gn_draw_mix(mainline.seed ^ gn_addr_wide_group(&p->to)) % ROUND_TRIP_MAX_MS);
    network_send_from_outside(&p->to, &p->from, gn_slice_of(response, len), delay);
    if (gn_slice_eq(gn_bencode_find(query, "q"), gn_slice_str("3:put")))
        network_send_from_outside(&p->to, &p->from, gn_slice_str(ping), GN_SECONDS(5));
}

void mainline_init(uint64_t seed)
{
    mainline.seed = seed;
    network_set_outside(inspect, respond);
}

void mainline_set_programs(struct mainline_mix mix)
{
    mainline.mix = mix;
}

void mainline_create(unsigned dead, unsigned old, unsigned lying)
{
    struct mainline_mix mix = mainline.mix;
    if (mainline.model)
        return;
    mix.dead = dead;
    mix.old = old;
    mix.lying = lying;
    /* Nodes that store nothing are additional, so that the DHT still has enough storing nodes. */
    mainline.model =
        mainline_model_new(mainline.seed, NODES * 100 / (100 - mix.transmission - mix.crawlers - mix.churn), mix);
    network_publish_mainline(
        (const struct gn_addr[]){mainline_model_addr(0, GN_ADDR_V4), mainline_model_addr(0, GN_ADDR_V6)});
}
