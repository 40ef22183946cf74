/* tests/bench/bench_gossip.c - N real nodes on loopback in one topic: how soon, how completely and for how many bytes
 * do random members hear each other?
 *
 * One process, one event loop; every node has its own socket, QUIC connections and signatures. Run it in a network
 * namespace of its own (gossip.sh): all traffic of the loopback interface counts. Prints one JSON object per line.
 */
#include <inttypes.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>

#include "base/check.h"
#include "base/os_clock.h"
#include "base/os_random.h"
#include "node/host/host.h"
#include "node/topics/topics.h"
#include "overlay/sodium_crypto.h"
#include "storage/store/mem_store.h"

#define NODES_MAX 256U
#define MESSAGES_MAX 4000U
#define PAYLOAD 256U
#define ETHERNET 14U /* the loopback interface counts a head of Ethernet that nobody sends */
#define SETTLE GN_SECONDS(20)
#define IDLE GN_SECONDS(10)
#define WARM 100U /* messages until there is a tree */

struct node {
    struct bench *bench;
    struct gn_store *store;
    struct gn_host *host;
    struct gn_topics *topics;
    struct gn_topics_subscription *subscription;
    struct gn_crypto crypto;
    struct gn_sodium_identity identity;
};

struct traffic {
    uint64_t bytes, packets;
};

struct bench {
    uv_loop_t loop;
    uv_timer_t tick;
    struct gn_uv_udp_pool *pool;
    struct gn_rng rng;
    struct node nodes[NODES_MAX];
    size_t nodes_len, messages, sent, rate;
    struct gn_id topic;
    gn_time_us began;
    uint32_t *latencies;
    size_t latencies_len;
    double cpu;
    struct traffic start, idle, loaded; /* idle: in IDLE */
};

static void print(const char *metric, double value, const char *unit)
{
    (void)printf("{\"bench\":\"gossip\",\"system\":\"ghostnet\",\"metric\":\"%s\",\"value\":%.3f,\"unit\":\"%s\"}\n",
                 metric, value, unit);
}

static double cpu_s(void)
{
    struct rusage u;
    (void)getrusage(RUSAGE_SELF, &u);
    return (double)(u.ru_utime.tv_sec + u.ru_stime.tv_sec) + (double)(u.ru_utime.tv_usec + u.ru_stime.tv_usec) / 1e6;
}

/* Sent over the loopback interface so far, heads of IP and UDP included. */
static struct traffic traffic(void)
{
    char line[512];
    struct traffic t = {0};
    FILE *f = fopen("/proc/net/dev", "r");
    while (f && fgets(line, sizeof line, f)) {
        const char *colon = strstr(line, "lo:");
        if (colon && sscanf(colon + 3, "%" SCNu64 " %" SCNu64, &t.bytes, &t.packets) != 2)
            t = (struct traffic){0};
    }
    if (f)
        (void)fclose(f);
    t.bytes -= ETHERNET * t.packets;
    return t;
}

static struct traffic since(const struct traffic *from)
{
    struct traffic now = traffic();
    return (struct traffic){.bytes = now.bytes - from->bytes, .packets = now.packets - from->packets};
}

/* ---- Messages ---- */

static void on_message(void *data, const struct gn_gossip_message *m)
{
    const struct node *n = data;
    struct bench *b = n->bench;
    uint64_t number = gn_load_u64(m->data.data);
    if (number < WARM || gn_id_eq(&m->publisher, gn_host_id(n->host)))
        return;
    b->latencies[b->latencies_len++] = (uint32_t)(gn_os_clock_now() - gn_load_u64(m->data.data + 8));
}

static void publish(struct bench *b)
{
    uint8_t data[PAYLOAD];
    struct gn_topics *t = b->nodes[gn_rng_below(&b->rng, b->nodes_len)].topics;
    gn_rng_bytes(&b->rng, data, sizeof data);
    gn_store_u64(data, b->sent++);
    gn_store_u64(data + 8, gn_os_clock_now());
    enum gn_err err = gn_topics_publish(t, &b->topic, gn_slice_of(data, sizeof data));
    if (err)
        (void)fprintf(stderr, "bench_gossip: publish: %s\n", gn_err_text(err));
}

/* ---- Nodes ---- */

static void start_node(struct bench *b, size_t index)
{
    static const struct gn_topics_listener listener = {.message = on_message};
    struct node *n = &b->nodes[index];
    struct gn_addr listen = {.ip = {127, 0, 0, 1}, .family = GN_ADDR_V4}, first[2];
    struct gn_host_config config = {.loop = &b->loop,
                                    .pool = b->pool,
                                    .alloc = gn_alloc_default(),
                                    .listen = &listen,
                                    .listen_len = 1,
                                    .links = true,
                                    .connections_max = 256};
    n->bench = b;
    config.overlay.mode = GN_MODE_SERVER;
    config.overlay.allow_private = true;
    gn_rng_bytes(&b->rng, config.identity_seed, sizeof config.identity_seed);
    gn_sodium_crypto_identity(&n->identity, config.identity_seed);
    gn_sodium_crypto_init(&n->crypto, &n->identity);
    enum gn_err err = gn_mem_store_new(&n->store, gn_alloc_default(), UINT64_C(64) << 20);
    config.store = n->store;
    if (!err)
        err = gn_host_new(&n->host, NULL, &config);
    GN_CHECK(!err);
    if (index > 0) {
        gn_op_id op;
        (void)gn_host_listen(b->nodes[0].host, first);
        struct gn_command join = {.type = GN_CMD_BOOTSTRAP,
                                  .contact = {.id = *gn_host_id(b->nodes[0].host), .addr = first[0]}};
        err = gn_host_command(n->host, &op, &join, NULL, NULL);
    }
    struct gn_topics_config topics = {
        .loop = &b->loop, .host = n->host, .alloc = gn_alloc_default(), .crypto = &n->crypto, .allow_private = true};
    if (!err)
        err = gn_topics_new(&n->topics, &topics);
    if (!err) {
        gn_topics_target(n->topics, &b->topic, gn_slice_str("bench"));
        err = gn_topics_subscribe(n->topics, &n->subscription, &b->topic, gn_slice_str("bench"), &listener, n);
    }
    GN_CHECK(!err);
}

static void end(struct bench *b)
{
    for (size_t i = 0; i < b->nodes_len; i++) {
        gn_topics_close(b->nodes[i].topics);
        gn_host_close(b->nodes[i].host, NULL, NULL);
    }
    uv_close((uv_handle_t *)&b->tick, NULL);
}

/* ---- The run ---- */

static int compare_u32(const void *a, const void *b)
{
    uint32_t x = *(const uint32_t *)a, y = *(const uint32_t *)b;
    return (x > y) - (x < y);
}

static void report(struct bench *b)
{
    size_t len = b->latencies_len, wanted = b->messages * (b->nodes_len - 1U);
    double seconds = (double)b->messages / (double)b->rate, idle = (double)IDLE / 1e6;
    uint64_t received = 0, duplicates = 0;
    if (len == 0)
        return;
    qsort(b->latencies, len, sizeof *b->latencies, compare_u32);
    for (size_t i = 0; i < b->nodes_len; i++) {
        const struct gn_gossip_counters *c = gn_gossip_counters(gn_topics_gossip(b->nodes[i].topics));
        received += c->received;
        duplicates += c->duplicates;
    }
    double net = (double)b->loaded.bytes - (double)b->idle.bytes * seconds / idle;
    print("p50", (double)b->latencies[len / 2U] / 1e3, "ms");
    print("p95", (double)b->latencies[len * 95U / 100U] / 1e3, "ms");
    print("p99", (double)b->latencies[len * 99U / 100U] / 1e3, "ms");
    print("delivered", 100.0 * (double)len / (double)wanted, "%");
    print("bytes_per_payload_byte", net / (double)len / PAYLOAD, "x");
    print("packets_per_delivery", ((double)b->loaded.packets - (double)b->idle.packets * seconds / idle) / (double)len,
          "packets");
    print("duplicates_per_delivery", (double)duplicates / (double)(received - duplicates), "copies");
    print("idle_bytes_per_node", (double)b->idle.bytes / idle / (double)b->nodes_len, "B/s");
    print("cores", (cpu_s() - b->cpu) / seconds, "cores");
}

static void on_tick(uv_timer_t *timer)
{
    struct bench *b = timer->data;
    gn_time_us now = gn_os_clock_now() - b->began;
    if (now < SETTLE)
        return;
    if (b->start.packets == 0)
        b->start = traffic();
    if (now < SETTLE + IDLE)
        return;
    if (b->idle.packets == 0)
        b->idle = since(&b->start);
    if (b->sent == WARM && b->cpu <= 0.0) {
        b->start = traffic();
        b->cpu = cpu_s();
    }
    if (b->sent < WARM + b->messages) {
        publish(b);
        return;
    }
    if (b->loaded.packets == 0) {
        b->loaded = since(&b->start);
        (void)uv_timer_start(&b->tick, on_tick, 3000, 0); /* for the last ones */
        return;
    }
    report(b);
    end(b);
}

int main(int argc, char **argv)
{
    static struct bench b;
    b.nodes_len = argc > 1 ? strtoul(argv[1], NULL, 10) : 50;
    b.rate = argc > 2 ? strtoul(argv[2], NULL, 10) : 20;
    b.messages = argc > 3 ? strtoul(argv[3], NULL, 10) : 600;
    if (b.nodes_len < 2 || b.nodes_len > NODES_MAX || b.rate < 1 || b.rate > 1000 || b.messages < 1 ||
        b.messages > MESSAGES_MAX || sodium_init() < 0) {
        (void)fprintf(stderr, "usage: bench_gossip [NODES 2..%u] [MESSAGES A SECOND 1..1000] [MESSAGES 1..%u]\n",
                      NODES_MAX, MESSAGES_MAX);
        return 2;
    }
    b.latencies = calloc(b.messages * b.nodes_len, sizeof *b.latencies);
    GN_CHECK(b.latencies && uv_loop_init(&b.loop) == 0 && gn_os_random_seed(&b.rng) == GN_OK);
    GN_CHECK(gn_uv_udp_pool_new(&b.pool, &b.loop, gn_alloc_default()) == GN_OK);
    b.began = gn_os_clock_now();
    for (size_t i = 0; i < b.nodes_len; i++)
        start_node(&b, i);
    (void)uv_timer_init(&b.loop, &b.tick);
    b.tick.data = &b;
    (void)uv_timer_start(&b.tick, on_tick, 1000 / b.rate, 1000 / b.rate);
    (void)uv_run(&b.loop, UV_RUN_DEFAULT);
    gn_uv_udp_pool_close(b.pool);
    (void)uv_run(&b.loop, UV_RUN_DEFAULT);
    for (size_t i = 0; i < b.nodes_len; i++)
        gn_store_close(b.nodes[i].store);
    free(b.latencies);
    return uv_loop_close(&b.loop) == 0 ? 0 : 1;
}
