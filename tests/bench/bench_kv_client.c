/* tests/bench/bench_kv_client.c - the load generator of kv.py, which uses little CPU time.
 *
 *   bench_kv_client PORT PATH CLIENTS SECONDS RESPONSE-MIN FILE
 *
 * FILE contains encoded requests, each after its length as 32 bits in host byte order. If PATH is "-", they are
 * HTTP/1.1 requests, and each client has its own connection. Otherwise they are gRPC messages for the method PATH, and
 * the clients share one HTTP/2 connection, as they do in etcd's own library. The server is at 127.0.0.1:PORT.
 *
 * Each client waits for a response before it sends its next request. If SECONDS is 0, every request is sent once.
 * Otherwise the requests are repeated for that time. An error, or a response body of fewer than RESPONSE-MIN bytes,
 * ends the run with status 1. The result is one line of JSON. */
#include <fcntl.h>
#include <nghttp2/nghttp2.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "tests/bench/kv_sockets.h"

enum { CLIENTS_MAX = 256, SAMPLES_MAX = 1 << 22, RESPONSE_MAX = 1 << 22, PATIENCE_MS = 120000 };

struct client {
    double began;
    const uint8_t *unsent;
    size_t unsent_size, received;
    bool succeeded;
    char *response; /* HTTP/1.1 only */
};

struct run {
    const char *path;
    const uint8_t *requests;
    size_t size, at, response_min, client_count, pending, completed;
    double until; /* 0 if every request is sent once */
    float *samples;
    struct client clients[CLIENTS_MAX];
};

/* Assigns the next request to a client. Returns false at the end of the run. */
static bool start_request(struct run *r, struct client *c)
{
    double now = seconds_of(CLOCK_MONOTONIC);
    if (r->until > 0 ? now > r->until : r->at == r->size)
        return false;
    uint32_t size;
    r->at %= r->size;
    memcpy(&size, r->requests + r->at, sizeof size);
    require(size <= r->size - r->at - sizeof size, "the file of requests is truncated");
    const uint8_t *request = r->requests + r->at + sizeof size;
    *c = (struct client){.began = now, .unsent = request, .unsent_size = size, .response = c->response};
    r->at += sizeof size + size;
    r->pending++;
    return true;
}

static void finish_request(struct run *r, const struct client *c, size_t body_size)
{
    require(c->succeeded, c->response ? c->response : "a gRPC call failed");
    require(body_size >= r->response_min, "a response is too short");
    r->samples[r->completed++ % SAMPLES_MAX] = (float)(seconds_of(CLOCK_MONOTONIC) - c->began);
    r->pending--;
}

/* ---- HTTP/1.1 ---- */

/* Returns true when the response is complete. The bodies of both servers never contain the final chunk's bytes. */
static bool receive_response(struct run *r, struct client *c, int fd)
{
    ssize_t size = recv(fd, c->response + c->received, RESPONSE_MAX - 1 - c->received, 0);
    require(size > 0, "the connection was closed, or a response is too long");
    c->received += (size_t)size;
    c->response[c->received] = 0;
    const char *end = strstr(c->response, "\r\n\r\n");
    if (!end)
        return false;
    size_t body_size = c->received - (size_t)(end + 4 - c->response);
    const char *length = strcasestr(c->response, "\r\ncontent-length:");
    if (length && length < end ? body_size < strtoul(length + 17, NULL, 10)
                               : strcmp(c->response + c->received - 7, "\r\n0\r\n\r\n") != 0)
        return false;
    c->succeeded = strncmp(c->response, "HTTP/1.1 200", 12) == 0;
    finish_request(r, c, body_size);
    return true;
}

static void run_http1(struct run *r, uint16_t port)
{
    struct pollfd fds[CLIENTS_MAX];
    for (size_t i = 0; i < r->client_count; i++) {
        struct client *c = &r->clients[i];
        fds[i] = (struct pollfd){.fd = connect_to(port), .events = POLLIN};
        c->response = malloc(RESPONSE_MAX);
        require(c->response != NULL, "out of memory");
        if (start_request(r, c))
            send_all(fds[i].fd, c->unsent, c->unsent_size);
    }
    while (r->pending > 0) {
        require(poll(fds, r->client_count, PATIENCE_MS) > 0, "the server does not respond");
        for (size_t i = 0; i < r->client_count; i++) {
            struct client *c = &r->clients[i];
            if (fds[i].revents && receive_response(r, c, fds[i].fd) && start_request(r, c))
                send_all(fds[i].fd, c->unsent, c->unsent_size);
        }
    }
}

/* ---- gRPC ---- */

/* NOLINTNEXTLINE(readability-function-size): nghttp2 defines the parameters. */
static ssize_t read_message(nghttp2_session *session, int32_t stream, uint8_t *to, size_t capacity, uint32_t *flags,
                            nghttp2_data_source *source, void *data)
{
    (void)session, (void)stream, (void)data;
    struct client *c = source->ptr;
    size_t size = c->unsent_size < capacity ? c->unsent_size : capacity;
    memcpy(to, c->unsent, size);
    c->unsent += size;
    c->unsent_size -= size;
    if (c->unsent_size == 0)
        *flags |= NGHTTP2_DATA_FLAG_EOF;
    return (ssize_t)size;
}

static void start_call(struct run *r, struct client *c, nghttp2_session *session)
{
    const nghttp2_data_provider body = {.source.ptr = c, .read_callback = read_message};
    if (start_request(r, c))
        submit_call(session, r->path, &body);
}

/* NOLINTNEXTLINE(readability-function-size): nghttp2 defines the parameters. */
static int on_field(nghttp2_session *session, const nghttp2_frame *frame, const uint8_t *name, size_t name_size,
                    const uint8_t *value, size_t value_size, uint8_t flags, void *data)
{
    (void)name_size, (void)value_size, (void)flags, (void)data;
    struct client *c = nghttp2_session_get_stream_user_data(session, frame->hd.stream_id);
    if (strcmp((const char *)name, "grpc-status") == 0)
        c->succeeded = strcmp((const char *)value, "0") == 0;
    return 0;
}

static int on_data(nghttp2_session *session, uint8_t flags, int32_t stream, const uint8_t *bytes, size_t size,
                   void *data)
{
    (void)flags, (void)bytes, (void)data;
    struct client *c = nghttp2_session_get_stream_user_data(session, stream);
    c->received += size;
    return 0;
}

static int on_stream_close(nghttp2_session *session, int32_t stream, uint32_t error, void *data)
{
    struct client *c = nghttp2_session_get_stream_user_data(session, stream);
    require(error == 0, "the server reset a stream");
    finish_request(data, c, c->received);
    start_call(data, c, session);
    return 0;
}

static void run_grpc(struct run *r, uint16_t port)
{
    static uint8_t buffer[1 << 18];
    struct pollfd fd = {.fd = connect_to(port), .events = POLLIN};
    nghttp2_session_callbacks *callbacks;
    nghttp2_session *session;
    require(nghttp2_session_callbacks_new(&callbacks) == 0, "out of memory");
    nghttp2_session_callbacks_set_on_header_callback(callbacks, on_field);
    nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, on_data);
    nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, on_stream_close);
    require(nghttp2_session_client_new(&session, callbacks, r) == 0, "out of memory");
    nghttp2_settings_entry window = {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, RESPONSE_MAX};
    require(nghttp2_submit_settings(session, 0, &window, 1) == 0 &&
                nghttp2_session_set_local_window_size(session, 0, 0, RESPONSE_MAX) == 0,
            "cannot send the settings");
    for (size_t i = 0; i < r->client_count; i++)
        start_call(r, &r->clients[i], session);
    while (r->pending > 0) {
        send_frames(session, fd.fd);
        require(poll(&fd, 1, PATIENCE_MS) > 0, "the server does not respond");
        ssize_t size = recv(fd.fd, buffer, sizeof buffer, 0);
        require(size > 0 && nghttp2_session_mem_recv(session, buffer, (size_t)size) == size, "the connection failed");
    }
    nghttp2_session_del(session);
    nghttp2_session_callbacks_del(callbacks);
}

static int compare_samples(const void *a, const void *b)
{
    return (*(const float *)a > *(const float *)b) - (*(const float *)a < *(const float *)b);
}

int main(int argc, char **argv)
{
    static struct run r;
    static float samples[SAMPLES_MAX];
    struct stat file;
    require(argc == 7, "usage: bench_kv_client PORT PATH CLIENTS SECONDS RESPONSE-MIN FILE");
    int fd = open(argv[6], O_RDONLY);
    require(fd >= 0 && fstat(fd, &file) == 0, "cannot open the file of requests");
    r.size = (size_t)file.st_size;
    r.requests = mmap(NULL, r.size, PROT_READ, MAP_PRIVATE | MAP_POPULATE, fd, 0);
    require(r.requests != MAP_FAILED, "cannot read the file of requests");
    r.path = argv[2];
    r.client_count = strtoul(argv[3], NULL, 10);
    require(r.client_count >= 1 && r.client_count <= CLIENTS_MAX, "the number of clients must be from 1 to 256");
    r.response_min = strtoul(argv[5], NULL, 10);
    r.samples = samples;

    double seconds = strtod(argv[4], NULL);
    double cpu = seconds_of(CLOCK_PROCESS_CPUTIME_ID);
    double began = seconds_of(CLOCK_MONOTONIC);
    r.until = seconds > 0 ? began + seconds : 0;
    (strcmp(r.path, "-") == 0 ? run_http1 : run_grpc)(&r, (uint16_t)strtoul(argv[1], NULL, 10));
    seconds = seconds_of(CLOCK_MONOTONIC) - began;
    cpu = seconds_of(CLOCK_PROCESS_CPUTIME_ID) - cpu;

    size_t count = r.completed < SAMPLES_MAX ? r.completed : SAMPLES_MAX;
    qsort(samples, count, sizeof *samples, compare_samples);
    printf("{\"requests\": %zu, \"seconds\": %f, \"cpu\": %f, \"p99\": %f, \"slowest\": %f}\n", r.completed, seconds,
           cpu, (double)samples[count * 99 / 100], (double)samples[count > 0 ? count - 1 : 0]);
    return 0;
}
