/* tests/fuzz/fuzz_portmap_replies.c - a router's SSDP, HTTP, XML and NAT-PMP replies, through miniupnpc and libnatpmp.
 *
 * The first byte selects the protocol, and the size of the pieces in which an HTTP response arrives. */
#include <arpa/inet.h>
#include <natpmp.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/check.h"
#include "base/minmax.h"
#include "tests/support/fuzz.h"
#include "tests/support/fuzz_seeds.h"
#include "transport/nat/portmap/os_upnp_xml.h"
#include "transport/nat/portmap/uv_portmap_natpmp.h"

enum { SSDP, HTTP, NATPMP, PROTOCOLS };

static const struct gn_upnp_url location = {.server = {.family = GN_ADDR_V4, .ip = {192, 168, 1, 1}, .port = 5000},
                                            .path = "/root.xml"};

/* ---- UPnP ---- */

static void check_url(const struct gn_upnp_url *url)
{
    GN_CHECK(gn_addr_same_ip(&url->server, &location.server) && url->server.port != 0);
    GN_CHECK(url->path[0] == '/' && memchr(url->path, '\0', sizeof url->path) && !strpbrk(url->path, "\r\n"));
}

static void read_documents(uint32_t status, struct gn_slice body)
{
    struct gn_upnp_service services[GN_UPNP_SERVICES_MAX];
    uint8_t *copy = malloc(body.len + 1U); /* With the exact size, a sanitizer finds each read beyond the NUL. */
    GN_CHECK(copy != NULL);
    memcpy(copy, body.data, body.len + 1U);
    const size_t len = gn_upnp_read_description(services, gn_slice_of(copy, body.len), &location);
    for (size_t i = 0; i < len; i++) {
        check_url(&services[i].control);
        GN_CHECK(services[i].type[0] != '\0' && !strpbrk(services[i].type, "\r\n"));
    }
    const struct gn_upnp_result result =
        gn_upnp_read_result(status, gn_slice_of(copy, body.len), "NewExternalIPAddress");
    GN_CHECK(result.err ? result.value[0] == '\0' : status == 200 && result.code == 0);
    free(copy);
}

static void read_http(struct gn_slice input, size_t piece)
{
    struct gn_upnp_response *r = calloc(1, sizeof *r);
    bool wants_more = true;
    GN_CHECK(r != NULL);
    for (size_t at = 0; at < input.len && wants_more; at += piece)
        wants_more = gn_upnp_response_feed(r, gn_slice_of(input.data + at, (size_t)gn_min(piece, input.len - at)));
    GN_CHECK(r->body_len <= input.len);
    read_documents(r->status, gn_upnp_response_end(r));
    free(r);
}

/* ---- NAT-PMP ---- */

static int router; /* The socket from which the router's datagrams are sent. */

static void connect_to_peer(int fd, int peer)
{
    struct sockaddr_in addr;
    socklen_t len = sizeof addr;
    GN_CHECK(getsockname(peer, (struct sockaddr *)&addr, &len) == 0 && connect(fd, (struct sockaddr *)&addr, len) == 0);
}

static int open_loopback_socket(void)
{
    const struct sockaddr_in addr = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    const int fd = socket(AF_INET, SOCK_DGRAM | SOCK_NONBLOCK, 0);
    GN_CHECK(fd >= 0 && bind(fd, (const struct sockaddr *)&addr, sizeof addr) == 0);
    return fd;
}

/* Replaces libnatpmp's function, which would connect to a fixed port. */
int initnatpmp(natpmp_t *p, int forcegw, in_addr_t forcedgw)
{
    (void)forcegw;
    *p = (natpmp_t){.s = open_loopback_socket(), .gateway = forcedgw};
    connect_to_peer(p->s, router);
    connect_to_peer(router, p->s);
    return 0;
}

struct exchange {
    struct gn_slice sent[16];
    size_t len;
    bool is_answered;
};

/* A mapping's port and lifetime must come from one complete datagram. */
static void on_answer(void *owner, const struct gn_portmap_answer *answer)
{
    struct exchange *x = owner;
    bool was_sent = false;
    for (size_t i = 0; i < x->len; i++)
        was_sent |= x->sent[i].len >= 16 && gn_load_u16(x->sent[i].data + 10) == answer->external.port &&
                    gn_load_u32(x->sent[i].data + 12) == answer->lifetime_s;
    GN_CHECK(!x->is_answered && (answer->err || was_sent));
    x->is_answered = true;
}

/* Each datagram is preceded by its length. */
static void read_natpmp(struct gn_slice input)
{
    const struct gn_addr loopback = {.family = GN_ADDR_V4, .ip = {127, 0, 0, 1}, .port = 4747};
    const struct gn_portmap_question question = {
        .client = loopback, .gateway = loopback, .port = 4747, .lifetime_s = 60};
    struct exchange x = {0};
    struct gn_uv_natpmp *request = NULL;
    struct gn_reader r;
    uv_loop_t loop;
    router = open_loopback_socket();
    GN_CHECK(uv_loop_init(&loop) == 0 && gn_uv_natpmp_request(&request, &loop, &question, on_answer, &x) == GN_OK);
    for (gn_reader_init(&r, input); gn_reader_left(&r) > 0 && x.len < GN_ARRAY_LEN(x.sent) && !x.is_answered;) {
        const struct gn_slice datagram = gn_reader_take(&r, gn_reader_u8(&r) % 32U);
        x.sent[x.len++] = datagram;
        (void)send(router, datagram.len > 0 ? datagram.data : input.data, datagram.len, 0);
        (void)uv_run(&loop, UV_RUN_NOWAIT);
    }
    if (!x.is_answered)
        gn_uv_natpmp_cancel(request);
    (void)uv_run(&loop, UV_RUN_DEFAULT);
    GN_CHECK(uv_loop_close(&loop) == 0 && close(router) == 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct gn_upnp_url url;
    if (size == 0)
        return 0;
    const struct gn_slice input = gn_slice_of(data + 1, size - 1U);
    const size_t piece = data[0] / PROTOCOLS;
    if (data[0] % PROTOCOLS == HTTP)
        read_http(input, piece > 0 ? piece : size);
    else if (data[0] % PROTOCOLS == NATPMP)
        read_natpmp(input);
    else if (gn_upnp_read_location(&url, input, &location.server))
        check_url(&url);
    return 0;
}

/* ---- Seeds ---- */

#define SERVICE(type, url) \
    "<service><serviceType>urn:schemas-upnp-org:service:" type ":1</serviceType><controlURL>" url \
    "</controlURL><SCPDURL>/s</SCPDURL><eventSubURL>/e</eventSubURL></service>"

static void add_text_seed(unsigned first, const char *text)
{
    fuzz_seed_put_u8(first);
    fuzz_seed_put(text, strlen(text));
    fuzz_seed_end();
}

int LLVMFuzzerInitialize(int *argc, char ***argv)
{
    static const char *const responses[] = {
        "HTTP/1.1 200 OK\r\n\r\n<?xml version=\"1.0\"?><root xmlns='u' a=b><!-- c -->"
        "<URLBase>http://192.168.1.1:80/</URLBase>" SERVICE("WANIPConnection", "<![CDATA[ip]]>") "<x/></root>",
        "HTTP/1.0 200\nContent-Length: 999\n\n<root>" SERVICE("WANCommonInterfaceConfig", "/c")
            SERVICE("WANIPConnection", "/ip") SERVICE("WANPPPConnection", "http://192.168.1.1:81/ppp") "</root>",
        "HTTP/1.1 200 OK\r\n\r\n<s:Envelope><NewExternalIPAddress>50.1.2.3</NewExternalIPAddress>"
        "<NewPortListing>x</NewPortListing></s:Envelope>",
        "HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 500 Error\r\nTransfer-Encoding: chunked\r\n\r\n"
        "b;x\r\n<errorCode>\r\nF\r\n718</errorCode>\r\n0\r\n\r\n",
        /* miniupnpc reads one byte beyond each of these documents. */
        "HTTP/1.1 200 OK\n\n<a b=",
        "HTTP/1.1 200 OK\n\n<a:",
        "HTTP/1.1 200 OK\n\n<a> <",
    };
    static const uint8_t address[] = {12, 0, 128, 0, 0, 0, 0, 0, 1, 50, 1, 2, 3};
    static const uint8_t mapping[] = {0, 129, 0, 0, 0, 0, 0, 1, 0x12, 0x8b, 0x12, 0x8c, 0, 0, 0, 60};
    (void)argc, (void)argv;
    add_text_seed(SSDP, "HTTP/1.1 200 OK\r\nST: upnp:rootdevice\r\nLOCATION: http://192.168.1.1:5000/root.xml\r\n\r\n");
    for (size_t i = 0; i < GN_ARRAY_LEN(responses); i++) {
        add_text_seed(HTTP, responses[i]);
        add_text_seed(HTTP + PROTOCOLS, responses[i]);
    }
    for (unsigned len = 0; len <= sizeof mapping; len += 2) {
        fuzz_seed_put_u8(NATPMP);
        fuzz_seed_put(address, sizeof address);
        fuzz_seed_put_u8(len);
        fuzz_seed_put(mapping, len);
        fuzz_seed_end();
    }
    return 0;
}
