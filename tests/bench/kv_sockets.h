/* tests/bench/kv_sockets.h - the connections and gRPC calls of the load generators of kv.py. */
#ifndef GN_TESTS_BENCH_KV_SOCKETS_H
#define GN_TESTS_BENCH_KV_SOCKETS_H

#include <arpa/inet.h>
#include <netinet/tcp.h>
#include <nghttp2/nghttp2.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

static inline void require(bool condition, const char *failure)
{
    if (!condition) {
        (void)fprintf(stderr, "error: %s\n", failure);
        exit(1);
    }
}

static inline double seconds_of(clockid_t clock)
{
    struct timespec t;
    clock_gettime(clock, &t);
    return (double)t.tv_sec + (double)t.tv_nsec / 1e9;
}

static inline int connect_to(uint16_t port)
{
    struct sockaddr_in to = {.sin_family = AF_INET, .sin_port = htons(port), .sin_addr = {htonl(INADDR_LOOPBACK)}};
    int fd = socket(AF_INET, SOCK_STREAM, 0);
    int on = 1;
    require(fd >= 0 && connect(fd, (struct sockaddr *)&to, sizeof to) == 0, "cannot connect");
    require(setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on) == 0, "cannot set TCP_NODELAY");
    return fd;
}

static inline void send_all(int fd, const uint8_t *bytes, size_t size)
{
    while (size > 0) {
        ssize_t sent = send(fd, bytes, size, MSG_NOSIGNAL);
        require(sent > 0, "cannot send");
        bytes += sent;
        size -= (size_t)sent;
    }
}

static inline nghttp2_nv field(const char *name, const char *value)
{
    return (nghttp2_nv){(uint8_t *)(uintptr_t)name, (uint8_t *)(uintptr_t)value, strlen(name), strlen(value), 0};
}

/* The source of `body` also becomes the stream's user data. */
static inline void submit_call(nghttp2_session *session, const char *method, const nghttp2_data_provider *body)
{
    nghttp2_nv fields[] = {field(":method", "POST"), field(":scheme", "http"),
                           field(":path", method),   field(":authority", "127.0.0.1"),
                           field("te", "trailers"),  field("content-type", "application/grpc")};
    require(nghttp2_submit_request(session, NULL, fields, sizeof fields / sizeof *fields, body, body->source.ptr) > 0,
            "cannot start a call");
}

/* Sends all pending frames with as few system calls as possible. */
static inline void send_frames(nghttp2_session *session, int fd)
{
    static uint8_t buffer[1 << 18];
    const uint8_t *frame;
    size_t used = 0;
    for (ssize_t size; (size = nghttp2_session_mem_send(session, &frame)) != 0; used += (size_t)size) {
        require(size > 0 && (size_t)size <= sizeof buffer, "cannot encode a frame");
        if (used + (size_t)size > sizeof buffer) {
            send_all(fd, buffer, used);
            used = 0;
        }
        memcpy(buffer + used, frame, (size_t)size);
    }
    send_all(fd, buffer, used);
}

#endif
