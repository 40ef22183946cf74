/* tests/nat/turn_probe.c - echoes datagrams that arrive at an address on a TURN server, for tests against other
 * people's.
 *
 * usage: nat_turn_probe SERVER:PORT USER PASSWORD PEER:PORT
 * Prints "ready RELAYED MAPPED", "bound", "datagram TEXT" for each, which goes back to the peer; "gone" after its input
 * has ended, or "failed CODE". */
#include <stdio.h>
#include <string.h>
#include <uv.h>

#include "base/check.h"
#include "base/os_clock.h"
#include "base/os_random.h"
#include "transport/nat/stun/turn.h"

struct probe {
    uv_udp_t udp;
    uv_pipe_t input;
    uv_timer_t timer;
    struct gn_turn turn;
    struct gn_addr peer;
    char buffer[2048];
};

static void finish(struct probe *p)
{
    uv_close((uv_handle_t *)&p->udp, NULL);
    uv_close((uv_handle_t *)&p->input, NULL);
    uv_close((uv_handle_t *)&p->timer, NULL);
}

static void print_ready(const struct gn_turn_event *ev)
{
    char relayed[GN_ADDR_TEXT_MAX], mapped[GN_ADDR_TEXT_MAX];
    gn_addr_print(relayed, &ev->relayed);
    gn_addr_print(mapped, &ev->mapped);
    printf("ready %s %s\n", relayed, mapped);
}

static void work(struct probe *p);

static void on_timer(uv_timer_t *timer)
{
    work(timer->data);
}

static void work(struct probe *p)
{
    struct gn_turn_event ev;
    gn_time_us now = gn_os_clock_now();
    for (gn_turn_step(&p->turn, &ev, now); ev.type != GN_TURN_NOTHING; gn_turn_step(&p->turn, &ev, now)) {
        uv_buf_t packet = uv_buf_init((char *)ev.packet, (unsigned)ev.len);
        if (ev.type == GN_TURN_SEND) {
            (void)uv_udp_try_send(&p->udp, &packet, 1, NULL);
        } else if (ev.type == GN_TURN_READY) {
            print_ready(&ev);
            GN_CHECK(gn_turn_bind(&p->turn, &p->peer, now) == GN_OK);
        } else if (ev.type == GN_TURN_BOUND) {
            puts("bound");
        } else {
            printf(ev.type == GN_TURN_GONE ? "gone\n" : "failed %u\n", ev.code);
            finish(p);
            return;
        }
    }
    gn_time_us next = gn_turn_deadline(&p->turn);
    (void)uv_timer_start(&p->timer, on_timer, gn_time_sub(next, now) / GN_MS(1) + 1, 0);
}

static void on_buffer(uv_handle_t *handle, size_t suggested, uv_buf_t *buffer)
{
    struct probe *p = handle->data;
    (void)suggested;
    *buffer = uv_buf_init(p->buffer, sizeof p->buffer);
}

static void echo(struct probe *p, const struct gn_addr *peer, struct gn_slice payload)
{
    uint8_t header[GN_TURN_CHANNEL_HEADER];
    printf("datagram %.*s\n", (int)payload.len, (const char *)payload.data);
    GN_CHECK(gn_turn_wrap(&p->turn, header, peer, payload.len, gn_os_clock_now()) == GN_OK);
    size_t at = (size_t)(payload.data - (const uint8_t *)p->buffer);
    uv_buf_t packet[2] = {uv_buf_init((char *)header, sizeof header),
                          uv_buf_init(p->buffer + at, (unsigned)payload.len)};
    (void)uv_udp_try_send(&p->udp, packet, 2, NULL);
}

static void on_datagram(uv_udp_t *udp, ssize_t got, const uv_buf_t *buffer, const struct sockaddr *from, unsigned flags)
{
    struct probe *p = udp->data;
    struct gn_slice payload;
    struct gn_addr peer;
    (void)flags;
    if (got <= 0 || !from)
        return;
    if (gn_turn_receive(&p->turn, &peer, &payload, (const uint8_t *)buffer->base, (size_t)got, gn_os_clock_now()))
        echo(p, &peer, payload);
    work(p);
}

static void on_input(uv_stream_t *stream, ssize_t got, const uv_buf_t *buffer)
{
    struct probe *p = stream->data;
    (void)buffer;
    if (got >= 0)
        return;
    (void)uv_read_stop(stream);
    gn_turn_close(&p->turn, gn_os_clock_now());
    work(p);
}

int main(int argc, char **argv)
{
    static struct probe p;
    struct sockaddr_in to = {.sin_family = AF_INET};
    struct gn_addr server;
    struct gn_rng rng;
    uv_loop_t *loop = uv_default_loop();
    if (argc != 5 || gn_addr_parse(&server, argv[1], strlen(argv[1])) || server.family != GN_ADDR_V4 ||
        gn_addr_parse(&p.peer, argv[4], strlen(argv[4]))) {
        fputs("usage: nat_turn_probe SERVER:PORT USER PASSWORD PEER:PORT\n", stderr);
        return 2;
    }
    (void)setvbuf(stdout, NULL, _IOLBF, 0);
    memcpy(&to.sin_addr, server.ip, 4);
    to.sin_port = htons(server.port);
    GN_CHECK(gn_os_random_seed(&rng) == GN_OK);
    GN_CHECK(gn_turn_init(&p.turn, gn_slice_str(argv[2]), gn_slice_str(argv[3]), &rng) == GN_OK);
    GN_CHECK(uv_udp_init(loop, &p.udp) == 0 && uv_pipe_init(loop, &p.input, 0) == 0 &&
             uv_timer_init(loop, &p.timer) == 0);
    p.udp.data = p.input.data = p.timer.data = &p;
    GN_CHECK(uv_udp_connect(&p.udp, (const struct sockaddr *)&to) == 0 && uv_pipe_open(&p.input, 0) == 0);
    GN_CHECK(uv_udp_recv_start(&p.udp, on_buffer, on_datagram) == 0);
    GN_CHECK(uv_read_start((uv_stream_t *)&p.input, on_buffer, on_input) == 0);
    work(&p);
    (void)uv_run(loop, UV_RUN_DEFAULT);
    GN_CHECK(uv_loop_close(loop) == 0);
    return 0;
}
