/* tests/bench/bench_quic_perf.c - the "perf" protocol (draft-banks-quic-performance) on <ghostnet/quic.h>.
 *
 *   bench_quic_perf server ADDRESS:PORT CERT KEY [CLIENT-CA]
 *   bench_quic_perf client HOST PORT CA MODE N [CERT KEY]
 *
 * A request is a 64-bit size and any further bytes, and its response has that size. The server also returns empty
 * datagrams, and prints a line of JSON for each connection. The client prints one line at its end. Its modes are:
 * - down, up: transfer N bytes.
 * - requests: make N requests of 64 bytes, 50 at a time.
 * - connect: make N connections in a row, each with one request.
 * - oneway: send N unidirectional streams and an empty datagram.
 * - close: write N bytes in one call, and close immediately.
 * - pause: download N bytes beside a paused download.
 * - datagrams: offer N datagrams of 1,000 bytes a second for five seconds, beside an upload, and count the sent ones.
 * - h3: download /file over HTTP/3.
 *
 * ngtcp2's programs speak only HTTP/3. With that ALPN name, both sides therefore use a few constant frames, and each
 * response has 10 MB.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <uv.h>

#include <ghostnet/quic.h>

#define SIZE_BYTES 8U
#define REQUESTS_AT_ONCE 50U
#define DATAGRAM_BYTES 1000U
#define DATAGRAM_SECONDS 5U
#define LATE_NS 200000000U
#define ENDLESS UINT64_MAX
#define H3_BODY_BYTES 10000000U
#define H3_NO_ERROR 0x100U

enum mode { DOWN, UP, REQUESTS, CONNECT, ONEWAY, CLOSE, PAUSE, DATAGRAMS, H3, MODES };
static const char *const mode_names[MODES] = {"down",  "up",    "requests",  "connect", "oneway",
                                              "close", "pause", "datagrams", "h3"};

struct transfer {
    uint64_t unsent;
    unsigned size_len; /* The bytes of the request's size that a server has read. */
};

struct totals {
    bool is_h3;
    uint64_t ended_streams, datagrams, late_datagrams, delay_max_ns;
};

static const uint8_t zeros[65536];
static struct {
    struct gn_quic_endpoint *endpoint;
    struct gn_quic_connection *connection;
    const char *host;
    uint16_t port;
    enum mode mode;
    uint64_t count, started, finished, received, datagrams, offered, frees, began_ns;
    uv_timer_t timer;
    bool has_failed;
} client;

static void require(enum gn_err err, const char *action)
{
    if (err) {
        (void)fprintf(stderr, "cannot %s: %s\n", action, gn_err_text(err));
        exit(1);
    }
}

static void *allocate(size_t size)
{
    void *memory = calloc(1, size);
    require(memory ? GN_OK : GN_E_NO_MEMORY, "allocate");
    return memory;
}

/* getrusage would include the memory that the parent had before it executed this program. */
static unsigned long peak_memory_kb(void)
{
    FILE *file = fopen("/proc/self/status", "r");
    char text[4096] = "";
    if (!file)
        return 0;
    text[fread(text, 1, sizeof text - 1, file)] = '\0';
    (void)fclose(file);
    const char *field = strstr(text, "VmHWM:");
    return field ? strtoul(field + strlen("VmHWM:"), NULL, 10) : 0;
}

static void print_costs_and_end_line(void)
{
    (void)printf("\"cpu_s\": %.4f, \"rss_kb\": %lu}\n", (double)clock() / CLOCKS_PER_SEC, peak_memory_kb());
    (void)fflush(stdout);
}

static void fill(struct gn_quic_stream *s)
{
    struct transfer *t = gn_quic_stream_app(s);
    while (gn_quic_stream_room(s) > 0) {
        const size_t len = t->unsent < sizeof zeros ? (size_t)t->unsent : sizeof zeros;
        if (gn_quic_stream_write(s, gn_slice_of(zeros, len), len == t->unsent))
            return;
        t->unsent -= len;
    }
}

static void free_transfer(struct gn_quic_stream *s, const struct gn_quic_end *)
{
    free(gn_quic_stream_app(s));
}

/* ---- HTTP/3 ---- */

#define BYTES(literal) gn_slice_of(literal, sizeof(literal) - 1)

static void open_control_stream(struct gn_quic_connection *c)
{
    struct gn_quic_stream *s;
    require(gn_quic_stream_open(&s, c, true, NULL), "open a stream");
    require(gn_quic_stream_write(s, BYTES("\x00\x04\x00"), false), "write"); /* The stream's type and empty SETTINGS. */
}

/* Sends HEADERS with GET, https, the authority and the path, which use QPACK's static table. */
static void send_h3_request(struct gn_quic_connection *c)
{
    struct gn_quic_stream *s;
    open_control_stream(c);
    require(gn_quic_stream_open(&s, c, false, NULL), "open a stream");
    require(gn_quic_stream_write(s, BYTES("\x01\x16\x00\x00\xd1\xd7\x50\x09localhost\x51\x05/file"), true), "write");
}

/* Sends HEADERS with the status 200, and the start of a DATA frame of H3_BODY_BYTES. */
static void start_h3_response(struct gn_quic_stream *s, struct transfer *t)
{
    t->unsent = H3_BODY_BYTES;
    require(gn_quic_stream_write(s, BYTES("\x01\x03\x00\x00\xd9\x00\x80\x98\x96\x80"), false), "write");
}

/* ---- Server ---- */

static void on_accepted(struct gn_quic_connection *c)
{
    struct totals *totals = allocate(sizeof *totals);
    struct gn_quic_connection_info info;
    gn_quic_connection_set_app(c, totals);
    gn_quic_connection_info(c, &info);
    totals->is_h3 = strcmp(info.alpn, "h3") == 0;
    if (totals->is_h3)
        open_control_stream(c);
}

static void on_request(struct gn_quic_stream *s)
{
    gn_quic_stream_set_app(s, allocate(sizeof(struct transfer)));
}

static void on_request_data(struct gn_quic_stream *s, struct gn_slice data, bool last)
{
    struct transfer *t = gn_quic_stream_app(s);
    for (size_t i = 0; i < data.len && t->size_len < SIZE_BYTES; i++, t->size_len++)
        t->unsent = t->unsent << 8U | data.data[i];
    if (last) {
        struct totals *totals = gn_quic_connection_app(gn_quic_stream_connection(s));
        totals->ended_streams++;
        if (totals->is_h3 && !gn_quic_stream_is_oneway(s))
            start_h3_response(s, t);
        fill(s);
    }
}

/* A datagram starts with the time at which it was offered. Both programs run on one machine, and share its clock. */
static void on_server_datagram(struct gn_quic_connection *c, struct gn_slice data)
{
    struct totals *totals = gn_quic_connection_app(c);
    uint64_t offered_ns;
    totals->datagrams++;
    if (data.len < sizeof offered_ns) {
        if (gn_quic_send_datagram(c, data))
            gn_quic_connection_close(c, 1, "cannot return a datagram");
        return;
    }
    memcpy(&offered_ns, data.data, sizeof offered_ns);
    const uint64_t delay_ns = uv_hrtime() - offered_ns;
    totals->late_datagrams += delay_ns > LATE_NS;
    totals->delay_max_ns = delay_ns > totals->delay_max_ns ? delay_ns : totals->delay_max_ns;
}

static void on_server_close(struct gn_quic_connection *c, const struct gn_quic_end *end)
{
    struct totals *totals = gn_quic_connection_app(c);
    struct gn_quic_connection_info info;
    struct gn_tls_identity identity;
    gn_quic_connection_info(c, &info);
    const bool has_cert = gn_quic_connection_peer_cert(c, &identity) == GN_OK;
    (void)printf(
        "{\"error\": \"%s\", \"alpn\": \"%s\", \"client\": \"%s\", \"received\": %" PRIu64 ", \"streams\": %" PRIu64
        ", \"datagrams\": %" PRIu64 ", \"late\": %" PRIu64 ", \"delay_max_ms\": %" PRIu64 ", ",
        end->err ? gn_err_text(end->err) : "", info.alpn, has_cert ? identity.fingerprint : "", info.bytes_received,
        totals->ended_streams, totals->datagrams, totals->late_datagrams, totals->delay_max_ns / 1000000U);
    print_costs_and_end_line();
    free(totals);
}

/* ---- Client ---- */

/* Returns NULL if the server allows no more streams. */
static struct gn_quic_stream *request(uint64_t up, uint64_t down)
{
    struct gn_quic_stream *s;
    uint8_t size[SIZE_BYTES];
    if (gn_quic_stream_open(&s, client.connection, client.mode == ONEWAY, NULL))
        return NULL;
    struct transfer *t = allocate(sizeof *t);
    t->unsent = up;
    gn_quic_stream_set_app(s, t);
    for (unsigned i = 0; i < SIZE_BYTES; i++)
        size[i] = (uint8_t)(down >> (56U - 8U * i));
    client.started++;
    require(gn_quic_stream_write(s, gn_slice_of(size, sizeof size), false), "write");
    fill(s);
    return s;
}

static void request_more(struct gn_quic_connection *)
{
    while (client.started < client.count && client.started - client.finished < REQUESTS_AT_ONCE && request(56, 64))
        continue;
}

static void write_and_close(void)
{
    struct gn_quic_stream *s;
    uint8_t *bytes = allocate((size_t)client.count);
    require(gn_quic_stream_open(&s, client.connection, false, NULL), "open a stream");
    require(gn_quic_stream_write(s, gn_slice_of(bytes, (size_t)client.count), true), "write");
    free(bytes);
    gn_quic_connection_close(client.connection, 0, NULL);
}

static void count_and_free(void *, void *memory)
{
    client.frees++;
    free(memory);
}

/* The library frees memory during this call only if the datagram replaces one that was never sent. */
static void offer_datagram(struct gn_slice data)
{
    const uint64_t frees = client.frees;
    require(gn_quic_send_datagram(client.connection, data), "send a datagram");
    client.datagrams += client.frees == frees;
}

static void offer_datagrams(uv_timer_t *timer)
{
    const uint64_t now_ns = uv_hrtime(), total = client.count * DATAGRAM_SECONDS;
    const uint64_t due = (now_ns - client.began_ns) * client.count / 1000000000U;
    uint8_t bytes[DATAGRAM_BYTES] = {};
    memcpy(bytes, &now_ns, sizeof now_ns);
    for (; client.offered < due && client.offered < total; client.offered++)
        offer_datagram(gn_slice_of(bytes, sizeof bytes));
    if (client.offered == total) {
        (void)uv_timer_stop(timer);
        gn_quic_connection_close(client.connection, 0, NULL);
    }
}

static void on_connected(struct gn_quic_connection *c)
{
    if (client.mode == ONEWAY)
        require(gn_quic_send_datagram(c, gn_slice_of(NULL, 0)), "send a datagram");
    if (client.mode == REQUESTS || client.mode == ONEWAY) {
        request_more(c);
    } else if (client.mode == H3) {
        send_h3_request(c);
    } else if (client.mode == CLOSE) {
        write_and_close();
    } else if (client.mode == DATAGRAMS) {
        (void)request(ENDLESS, 0);
        client.began_ns = uv_hrtime();
        (void)uv_timer_start(&client.timer, offer_datagrams, 1, 1);
    } else if (client.mode == PAUSE) {
        gn_quic_stream_pause(request(0, ENDLESS), true);
        (void)request(0, client.count);
    } else {
        (void)request(client.mode == UP ? client.count : 0, client.mode == DOWN ? client.count : 1);
    }
}

static void on_response_data(struct gn_quic_stream *, struct gn_slice data, bool)
{
    client.received += data.len;
}

static void on_response_end(struct gn_quic_stream *s, const struct gn_quic_end *end)
{
    const bool has_many = client.mode == REQUESTS || client.mode == ONEWAY;
    free_transfer(s, end);
    client.finished += end->err == GN_OK;
    if (has_many && client.finished < client.count && end->err == GN_OK)
        request_more(client.connection);
    else
        gn_quic_connection_close(client.connection, client.mode == H3 ? H3_NO_ERROR : 0, NULL);
}

static void on_client_datagram(struct gn_quic_connection *, struct gn_slice)
{
    client.datagrams++;
}

static void dial(void)
{
    char text[GN_ADDR_TEXT_MAX];
    struct gn_addr addr;
    (void)snprintf(text, sizeof text, "%.40s:1", client.host);
    const bool is_address = gn_addr_parse(&addr, text, strlen(text)) == GN_OK;
    require(
        gn_quic_connect(&client.connection, client.endpoint, client.host, client.port, is_address ? &addr : NULL, NULL),
        "connect");
}

static void on_client_close(struct gn_quic_connection *, const struct gn_quic_end *end)
{
    (void)uv_timer_stop(&client.timer);
    if (end->err) {
        (void)fprintf(stderr, "%s\n", end->why);
        client.has_failed = true;
    } else if (client.mode == CONNECT && client.started < client.count) {
        dial();
    }
}

/* ---- Start ---- */

static struct gn_slice read_authorities(const char *path)
{
    static char text[65536];
    FILE *file = fopen(path, "r");
    if (!file)
        require(GN_E_NOT_FOUND, "read the authorities");
    const size_t len = fread(text, 1, sizeof text, file);
    (void)fclose(file);
    return gn_slice_of(text, len);
}

/* `identity` is NULL, or the paths of a certificate and its key. */
static struct gn_quic_endpoint *open_endpoint(struct gn_quic_endpoint_config config, const char *trust, char **identity)
{
    static const char *const names[] = {"perf", "perf-2", "h3"};
    const bool is_server = config.addr.family != GN_ADDR_NONE;
    struct gn_tls_cert cert;
    struct gn_quic_endpoint *e;
    struct gn_addr bound;
    const struct gn_tls_cred_config tls = {.alloc = gn_alloc_default(),
                                           .server = is_server,
                                           .certs = &cert,
                                           .certs_len = identity != NULL,
                                           .trust = trust ? read_authorities(trust) : gn_slice_of(NULL, 0),
                                           .clients = is_server && trust ? GN_TLS_CRED_CLIENTS_PROVEN
                                                                         : GN_TLS_CRED_CLIENTS_ANY,
                                           .alpn = client.mode == H3 ? names + 2 : names,
                                           .alpn_len = is_server           ? 3
                                                       : client.mode == H3 ? 1
                                                                           : 2};
    if (identity)
        require(gn_os_cert_read(&cert, tls.alloc, identity[0], identity[1]), "read the certificate");
    require(gn_tls_cred_new(&config.tls, &tls), "create the credentials");
    config.loop = uv_default_loop();
    require(gn_quic_endpoint_new(&e, &bound, &config), "open the port");
    gn_tls_cred_free(config.tls);
    if (identity)
        gn_tls_cert_fini(&cert);
    if (is_server) {
        (void)printf("%u\n", bound.port);
        (void)fflush(stdout);
    }
    return e;
}

static int run_server(int argc, char **argv)
{
    static const struct gn_quic_handler handler = {.on_open = on_accepted,
                                                   .on_stream = on_request,
                                                   .on_data = on_request_data,
                                                   .on_room = fill,
                                                   .on_stream_close = free_transfer,
                                                   .on_datagram = on_server_datagram,
                                                   .on_close = on_server_close};
    struct gn_quic_endpoint_config config = {.handler = &handler};
    require(gn_addr_parse(&config.addr, argv[2], strlen(argv[2])), "parse the address");
    (void)open_endpoint(config, argc > 5 ? argv[5] : NULL, argv + 3);
    return uv_run(uv_default_loop(), UV_RUN_DEFAULT);
}

static int run_client(int argc, char **argv)
{
    static const struct gn_quic_handler handler = {.on_open = on_connected,
                                                   .on_data = on_response_data,
                                                   .on_room = fill,
                                                   .on_stream_close = on_response_end,
                                                   .on_more_streams = request_more,
                                                   .on_datagram = on_client_datagram,
                                                   .on_close = on_client_close};
    while (client.mode < MODES && strcmp(argv[5], mode_names[client.mode]) != 0)
        client.mode++;
    require(client.mode < MODES ? GN_OK : GN_E_INVALID, "parse the mode");
    client.host = argv[2];
    client.port = (uint16_t)strtoul(argv[3], NULL, 10);
    client.count = strtoull(argv[6], NULL, 10);
    static struct gn_alloc alloc;
    alloc = *gn_alloc_default();
    alloc.free = count_and_free;
    const struct gn_quic_endpoint_config config = {.alloc = &alloc, .handler = &handler};
    client.endpoint = open_endpoint(config, argv[4], argc > 8 ? argv + 7 : NULL);
    (void)uv_timer_init(uv_default_loop(), &client.timer);
    client.began_ns = uv_hrtime();
    dial();
    (void)uv_run(uv_default_loop(), UV_RUN_DEFAULT);
    (void)printf("{\"received\": %" PRIu64 ", \"streams\": %" PRIu64 ", \"datagrams\": %" PRIu64 ", \"wall_s\": %.4f, ",
                 client.received, client.finished, client.datagrams, (double)(uv_hrtime() - client.began_ns) / 1e9);
    print_costs_and_end_line();
    return client.has_failed;
}

int main(int argc, char **argv)
{
    if (argc >= 5 && strcmp(argv[1], "server") == 0)
        return run_server(argc, argv);
    if (argc >= 7 && strcmp(argv[1], "client") == 0)
        return run_client(argc, argv);
    (void)fprintf(stderr, "usage: bench_quic_perf server ADDRESS:PORT CERT KEY [CLIENT-CA]\n"
                          "       bench_quic_perf client HOST PORT CA MODE N [CERT KEY]\n");
    return 2;
}
