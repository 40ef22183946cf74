/* tests/nat/portmap_probe.c - a UDP port with a port mapping, for tests in the laboratory.
 *
 * usage: nat_portmap_probe ADDRESS:PORT
 * Prints a line for all news of the mapping and for each datagram that arrives. Ends with its input: "closed". */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/os_random.h"
#include "transport/nat/portmap/uv_portmap.h"

struct probe {
    uv_udp_t udp;
    uv_pipe_t input;
    struct gn_uv_portmap *portmap;
    char buffer[2048];
};

static void on_news(void *owner, const struct gn_portmap_news *news)
{
    static const char *const states[] = {
        [GN_PORTMAP_ASKING] = "asking",         [GN_PORTMAP_MAPPED] = "mapped",
        [GN_PORTMAP_CARRIER_NAT] = "carrier",   [GN_PORTMAP_REFUSED] = "refused",
        [GN_PORTMAP_NO_SERVICE] = "no-service", [GN_PORTMAP_NOT_NEEDED] = "not-needed",
    };
    char external[GN_ADDR_TEXT_MAX] = "-";
    (void)owner;
    if (news->external.family != GN_ADDR_NONE)
        gn_addr_print(external, &news->external);
    printf("%s %s %s %u\n", states[news->state], gn_portmap_way_name(news->way), external, (unsigned)news->lifetime_s);
}

static void on_closed(void *data)
{
    struct probe *p = data;
    puts("closed");
    uv_close((uv_handle_t *)&p->udp, NULL);
    uv_close((uv_handle_t *)&p->input, NULL);
}

static void on_buffer(uv_handle_t *handle, size_t suggested, uv_buf_t *buffer)
{
    struct probe *p = handle->data;
    (void)suggested;
    *buffer = uv_buf_init(p->buffer, sizeof p->buffer);
}

static void on_datagram(uv_udp_t *udp, ssize_t got, const uv_buf_t *buffer, const struct sockaddr *from, unsigned flags)
{
    (void)udp;
    (void)flags;
    if (got > 0 && from)
        printf("datagram %.*s\n", (int)got, buffer->base);
}

static void on_input(uv_stream_t *stream, ssize_t got, const uv_buf_t *buffer)
{
    struct probe *p = stream->data;
    (void)buffer;
    if (got >= 0)
        return;
    (void)uv_read_stop(stream);
    gn_uv_portmap_close(p->portmap, on_closed, p);
}

int main(int argc, char **argv)
{
    static struct probe p;
    struct gn_uv_portmap_config config = {.loop = uv_default_loop(), .told = on_news};
    struct sockaddr_in listen = {.sin_family = AF_INET};
    struct gn_rng rng;
    if (argc != 2 || gn_addr_parse(&config.listen, argv[1], strlen(argv[1])) || config.listen.family != GN_ADDR_V4) {
        fputs("usage: nat_portmap_probe ADDRESS:PORT\n", stderr);
        return 2;
    }
    (void)setvbuf(stdout, NULL, _IOLBF, 0);
    memcpy(&listen.sin_addr, config.listen.ip, 4);
    listen.sin_port = htons(config.listen.port);
    GN_CHECK(gn_os_random_seed(&rng) == GN_OK);
    config.rng = &rng;
    GN_CHECK(uv_udp_init(config.loop, &p.udp) == 0 && uv_pipe_init(config.loop, &p.input, 0) == 0);
    p.udp.data = p.input.data = &p;
    if (uv_udp_bind(&p.udp, (const struct sockaddr *)&listen, 0) != 0 || uv_pipe_open(&p.input, 0) != 0) {
        fputs("cannot listen, or the input is no pipe\n", stderr);
        return 1;
    }
    GN_CHECK(uv_udp_recv_start(&p.udp, on_buffer, on_datagram) == 0);
    GN_CHECK(uv_read_start((uv_stream_t *)&p.input, on_buffer, on_input) == 0);
    GN_CHECK(gn_uv_portmap_new(&p.portmap, &config) == GN_OK);
    (void)uv_run(config.loop, UV_RUN_DEFAULT);
    GN_CHECK(uv_loop_close(config.loop) == 0); /* nothing is left open */
    return 0;
}
