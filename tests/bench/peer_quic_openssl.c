/* tests/bench/peer_quic_openssl.c - the protocol of bench_quic_perf.c on the QUIC of OpenSSL 3.5 or later.
 *
 *   peer_quic_openssl server ADDRESS:PORT CERT KEY
 *   peer_quic_openssl client ADDRESS PORT CA down|up|requests|connect N
 *
 * The calls block, so the server has one connection at a time, and the client sends its requests in batches of 50.
 */
#include <arpa/inet.h>
#include <endian.h>
#include <inttypes.h>
#include <openssl/err.h>
#include <openssl/quic.h>
#include <openssl/ssl.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#define BATCH 50U

static unsigned char bytes[65536];
static uint64_t received, streams;

static void require(bool holds, const char *action)
{
    if (!holds) {
        fprintf(stderr, "cannot %s\n", action);
        ERR_print_errors_fp(stderr);
        exit(1);
    }
}

static double seconds_of(clockid_t clock)
{
    struct timespec t;
    clock_gettime(clock, &t);
    return (double)t.tv_sec + (double)t.tv_nsec / 1e9;
}

static struct sockaddr_in address_of(const char *ip, const char *port)
{
    struct sockaddr_in at = {.sin_family = AF_INET, .sin_port = htons((uint16_t)strtoul(port, NULL, 10))};
    require(inet_pton(AF_INET, ip, &at.sin_addr) == 1, "parse the address");
    return at;
}

static void write_and_end(SSL *s, uint64_t left)
{
    if (left == 0)
        SSL_stream_conclude(s, 0);
    for (size_t len; left > 0; left -= len) {
        const bool is_last = left <= sizeof bytes;
        if (!SSL_write_ex2(s, bytes, is_last ? left : sizeof bytes, is_last ? SSL_WRITE_FLAG_CONCLUDE : 0, &len))
            return;
    }
}

static void read_to_end(SSL *s)
{
    for (size_t len; SSL_read_ex(s, bytes, sizeof bytes, &len);)
        received += len;
    streams += SSL_get_error(s, 0) == SSL_ERROR_ZERO_RETURN;
}

static int select_alpn(SSL *, const unsigned char **out, unsigned char *len, const unsigned char *, unsigned, void *)
{
    *out = (const unsigned char *)"perf";
    *len = 4;
    return SSL_TLSEXT_ERR_OK;
}

static void serve_connection(SSL *c)
{
    SSL_set_default_stream_mode(c, SSL_DEFAULT_STREAM_MODE_NONE);
    for (SSL *s; (s = SSL_accept_stream(c, 0)) != NULL; SSL_free(s)) {
        uint64_t size = 0;
        size_t len;
        SSL_read_ex(s, &size, sizeof size, &len);
        read_to_end(s);
        write_and_end(s, be64toh(size));
    }
}

static int run_server(SSL_CTX *ctx, char **argv)
{
    char *colon = strchr(argv[2], ':');
    require(colon, "parse the address");
    *colon = '\0';
    struct sockaddr_in at = address_of(argv[2], colon + 1);
    socklen_t len = sizeof at;
    const int fd = socket(AF_INET, SOCK_DGRAM | SOCK_NONBLOCK, 0);
    require(SSL_CTX_use_certificate_chain_file(ctx, argv[3]) &&
                SSL_CTX_use_PrivateKey_file(ctx, argv[4], SSL_FILETYPE_PEM),
            "read the certificate");
    SSL_CTX_set_alpn_select_cb(ctx, select_alpn, NULL);
    require(bind(fd, (void *)&at, len) == 0 && getsockname(fd, (void *)&at, &len) == 0, "bind");
    SSL *listener = SSL_new_listener(ctx, SSL_LISTENER_FLAG_NO_VALIDATE);
    require(listener && SSL_set_fd(listener, fd) && SSL_listen(listener), "listen");
    printf("%u\n", ntohs(at.sin_port));
    fflush(stdout);
    for (SSL *c; (c = SSL_accept_connection(listener, 0)) != NULL; SSL_free(c))
        serve_connection(c);
    return 1;
}

static void make_requests(SSL *c, unsigned count, uint64_t up, uint64_t down)
{
    const uint64_t size = htobe64(down);
    SSL *batch[BATCH];
    size_t len;
    for (unsigned i = 0; i < count; i++) {
        batch[i] = SSL_new_stream(c, 0);
        require(batch[i] && SSL_write_ex(batch[i], &size, sizeof size, &len), "send a request");
        write_and_end(batch[i], up);
    }
    for (unsigned i = 0; i < count; i++) {
        read_to_end(batch[i]);
        SSL_free(batch[i]);
    }
}

static void run_connection(SSL_CTX *ctx, char **argv, uint64_t count)
{
    struct sockaddr_in at = address_of(argv[2], argv[3]);
    const int fd = socket(AF_INET, SOCK_DGRAM | SOCK_NONBLOCK, 0);
    const char *mode = argv[5];
    SSL *c = SSL_new(ctx);
    require(c && connect(fd, (void *)&at, sizeof at) == 0 && SSL_set_fd(c, fd) && SSL_set1_host(c, argv[2]), "start");
    SSL_set_alpn_protos(c, (const unsigned char *)"\4perf", 5);
    SSL_set_default_stream_mode(c, SSL_DEFAULT_STREAM_MODE_NONE);
    require(SSL_connect(c) == 1, "connect");
    if (strcmp(mode, "requests") == 0) {
        for (uint64_t done = 0; done < count; done += BATCH)
            make_requests(c, BATCH, 56, 64);
    } else {
        make_requests(c, 1, strcmp(mode, "up") == 0 ? count : 0, strcmp(mode, "down") == 0 ? count : 1);
    }
    SSL_shutdown_ex(c, SSL_SHUTDOWN_FLAG_RAPID | SSL_SHUTDOWN_FLAG_NO_STREAM_FLUSH, NULL, 0);
    SSL_free(c);
    close(fd);
}

static int run_client(SSL_CTX *ctx, char **argv)
{
    const uint64_t count = strtoull(argv[6], NULL, 10);
    const double began = seconds_of(CLOCK_MONOTONIC);
    require(SSL_CTX_load_verify_file(ctx, argv[4]), "read the authorities");
    SSL_CTX_set_verify(ctx, SSL_VERIFY_PEER, NULL);
    for (uint64_t i = 0; i < (strcmp(argv[5], "connect") == 0 ? count : 1); i++)
        run_connection(ctx, argv, count);
    printf("{\"received\": %" PRIu64 ", \"streams\": %" PRIu64 ", \"wall_s\": %.4f, \"cpu_s\": %.4f}\n", received,
           streams, seconds_of(CLOCK_MONOTONIC) - began, seconds_of(CLOCK_PROCESS_CPUTIME_ID));
    return 0;
}

int main(int argc, char **argv)
{
    const bool serves = argc == 5 && strcmp(argv[1], "server") == 0;
    require(serves || argc == 7, "parse the arguments");
    SSL_CTX *ctx = SSL_CTX_new(serves ? OSSL_QUIC_server_method() : OSSL_QUIC_client_method());
    /* Both implementations then use the same cipher and the same key exchange. */
    require(ctx && SSL_CTX_set_ciphersuites(ctx, "TLS_AES_128_GCM_SHA256") &&
                SSL_CTX_set1_groups_list(ctx, "X25519:P-256"),
            "configure TLS");
    return serves ? run_server(ctx, argv) : run_client(ctx, argv);
}
