/* examples/gossip-chat/gossip_chat.c - a chat without a server: gossip-chat NAME ROOM [ID@HOST:PORT] */
#include <sodium.h>
#include <stdio.h>
#include <string.h>
#include <uv.h>

#include "base/check.h"
#include "base/os_random.h"
#include "node/host/host.h"
#include "node/topics/topics.h"
#include "overlay/sodium_crypto.h"
#include "storage/store/mem_store.h"

#define LINE_MAX_BYTES 1000U

struct chat {
    uv_loop_t loop;
    uv_pipe_t input;
    uv_signal_t interrupt;
    struct gn_uv_udp_pool *pool;
    struct gn_store *store;
    struct gn_host *host;
    struct gn_topics *topics;
    struct gn_topics_subscription *subscription;
    struct gn_sodium_identity identity;
    struct gn_crypto crypto;
    struct gn_id room;
    const char *name;
    char line[LINE_MAX_BYTES];
    size_t line_len;
    bool ended;
};

/* ---- The room ---- */

/* Others may send anything: nothing of it may drive the terminal. */
static void print_tamed(struct gn_slice text)
{
    for (size_t i = 0; i < text.len; i++)
        (void)putchar(text.data[i] < ' ' || text.data[i] == 0x7f ? '?' : text.data[i]);
    (void)putchar('\n');
    (void)fflush(stdout);
}

static void on_message(void *data, const struct gn_gossip_message *m)
{
    const struct chat *c = data;
    if (!gn_id_eq(&m->publisher, gn_host_id(c->host)))
        print_tamed(m->data);
}

static void on_neighbour(void *data, const struct gn_contact *peer, bool up)
{
    const struct chat *c = data;
    (void)peer;
    (void)fprintf(stderr, "(%s: %zu connections to others)\n", up ? "joined" : "left",
                  gn_gossip_neighbours(gn_topics_gossip(c->topics), &c->room, NULL, 0));
}

static void publish_line(struct chat *c)
{
    char text[LINE_MAX_BYTES + 80U];
    int len = snprintf(text, sizeof text, "%.60s: %.*s", c->name, (int)c->line_len, c->line);
    enum gn_err err = gn_topics_publish(c->topics, &c->room, gn_slice_of(text, (size_t)len));
    if (err)
        (void)fprintf(stderr, "(not sent: %s)\n", gn_err_text(err));
    c->line_len = 0;
}

/* ---- The terminal ---- */

static void end_chat(struct chat *c)
{
    if (c->ended)
        return;
    c->ended = true;
    gn_topics_close(c->topics);
    gn_host_close(c->host, NULL, NULL);
    uv_close((uv_handle_t *)&c->input, NULL);
    uv_close((uv_handle_t *)&c->interrupt, NULL);
}

static void on_room(uv_handle_t *handle, size_t wanted, uv_buf_t *buf)
{
    static char bytes[4096];
    (void)handle;
    (void)wanted;
    *buf = uv_buf_init(bytes, sizeof bytes);
}

static void on_input(uv_stream_t *stream, ssize_t len, const uv_buf_t *buf)
{
    struct chat *c = stream->data;
    for (ssize_t i = 0; i < len; i++) {
        if (buf->base[i] == '\n')
            publish_line(c);
        else if (c->line_len < sizeof c->line)
            c->line[c->line_len++] = buf->base[i];
    }
    if (len < 0)
        end_chat(c);
}

static void on_interrupt(uv_signal_t *handle, int number)
{
    (void)number;
    end_chat(handle->data);
}

/* ---- The node ---- */

static enum gn_err open_node(struct chat *c)
{
    struct gn_addr listen = {.family = GN_ADDR_V4}; /* 0.0.0.0, any port */
    struct gn_host_config config = {.loop = &c->loop,
                                    .alloc = gn_alloc_default(),
                                    .listen = &listen,
                                    .listen_len = 1,
                                    .links = true,
                                    .connections_max = 64,
                                    .overlay = {.mode = GN_MODE_SERVER, .allow_private = true}};
    enum gn_err err = gn_uv_udp_pool_new(&c->pool, &c->loop, gn_alloc_default());
    if (!err)
        err = gn_mem_store_new(&c->store, gn_alloc_default(), UINT64_C(16) << 20);
    if (!err)
        err = gn_os_random_fill(config.identity_seed, sizeof config.identity_seed);
    if (err)
        return err;
    config.pool = c->pool;
    config.store = c->store;
    gn_sodium_crypto_identity(&c->identity, config.identity_seed);
    gn_sodium_crypto_init(&c->crypto, &c->identity);
    return gn_host_new(&c->host, NULL, &config);
}

static enum gn_err join_network(struct chat *c, const char *peer)
{
    struct gn_command command = {.type = GN_CMD_BOOTSTRAP};
    gn_op_id op;
    enum gn_err err = gn_contact_parse(&command.contact, peer, strlen(peer));
    return err ? err : gn_host_command(c->host, &op, &command, NULL, NULL);
}

static enum gn_err subscribe_to_room(struct chat *c, const char *room)
{
    static const struct gn_topics_listener listener = {.message = on_message, .neighbour = on_neighbour};
    struct gn_topics_config config = {
        .loop = &c->loop, .host = c->host, .alloc = gn_alloc_default(), .crypto = &c->crypto, .allow_private = true};
    enum gn_err err = gn_topics_new(&c->topics, &config);
    if (err)
        return err;
    gn_topics_target(c->topics, &c->room, gn_slice_str(room));
    return gn_topics_subscribe(c->topics, &c->subscription, &c->room, gn_slice_str(room), &listener, c);
}

static void tell_address(const struct chat *c, const char *room)
{
    struct gn_addr addrs[GN_HOST_ADDRS_MAX];
    size_t len = gn_host_addrs(c->host, addrs);
    for (size_t i = 0; i < len; i++) {
        char text[GN_CONTACT_TEXT_MAX];
        gn_contact_print(text, &(struct gn_contact){.id = *gn_host_id(c->host), .addr = addrs[i]});
        (void)fprintf(stderr, "(others join with: gossip-chat NAME %s %s)\n", room, text);
    }
}

int main(int argc, char **argv)
{
    static struct chat c;
    if (argc < 3 || argc > 4 || sodium_init() < 0) {
        (void)fprintf(stderr, "usage: gossip-chat NAME ROOM [ID@HOST:PORT of somebody]\n");
        return 2;
    }
    c.name = argv[1];
    GN_CHECK(uv_loop_init(&c.loop) == 0);
    enum gn_err err = open_node(&c);
    if (!err && argc == 4)
        err = join_network(&c, argv[3]);
    if (!err)
        err = subscribe_to_room(&c, argv[2]);
    if (err) {
        (void)fprintf(stderr, "gossip_chat: %s\n", gn_err_text(err));
        return 1;
    }
    tell_address(&c, argv[2]);
    (void)uv_pipe_init(&c.loop, &c.input, 0);
    (void)uv_signal_init(&c.loop, &c.interrupt);
    c.input.data = c.interrupt.data = &c;
    (void)uv_signal_start(&c.interrupt, on_interrupt, SIGINT);
    if (uv_pipe_open(&c.input, 0) != 0 || uv_read_start((uv_stream_t *)&c.input, on_room, on_input) != 0)
        end_chat(&c);
    (void)uv_run(&c.loop, UV_RUN_DEFAULT);
    gn_uv_udp_pool_close(c.pool);
    (void)uv_run(&c.loop, UV_RUN_DEFAULT);
    gn_store_close(c.store);
    gn_sodium_crypto_wipe(&c.identity);
    return 0;
}
