/* tests/world/mainline_dht.c - carries queries to the model of Mainline, and returns its responses. */
#include "tests/world/mainline_dht.h"

#include "sim/engine/draw.h"
#include "transport/mainline/bencode.h"

#define NODES 60U
#define ROUND_TRIP_MAX_MS 120U /* Each node has a fixed round-trip time to the core of the internet. */

static struct {
    uint64_t seed;
    struct mainline_model *model;
    struct mainline_mix mix;
} mainline;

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

void mainline_set_programs(struct mainline_mix mix)
{
    mainline.mix = mix;
}

static void create(unsigned dead, unsigned old, unsigned lying)
{
    struct mainline_mix mix = mainline.mix;
    mix.dead = dead;
    mix.old = old;
    mix.lying = lying;
    /* Nodes that store nothing are additional, so that the DHT still has enough storing nodes. */
    mainline.model =
        mainline_model_new(mainline.seed, NODES * 100 / (100 - mix.transmission - mix.crawlers - mix.churn), mix);
    network_publish_mainline(
        (const struct gn_addr[]){mainline_model_addr(0, GN_ADDR_V4), mainline_model_addr(0, GN_ADDR_V6)});
}

static bool has_node(const struct gn_addr *addr)
{
    return mainline_model_node_at(mainline.model, addr) >= 0;
}

void mainline_dht_init(uint64_t seed)
{
    static const struct mainline_dht dht = {.create = create, .has_node = has_node, .respond = respond};
    mainline.seed = seed;
    mainline_init(&dht);
}
