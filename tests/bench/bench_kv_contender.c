/* tests/bench/bench_kv_contender.c - one client of kv.py whose requests depend on the responses.
 *
 *   bench_kv_contender WORK PORT NAME START END [SPACE FIELDS]
 *
 * WORK is "count", which increments the key NAME with conditional writes, or "lock", which acquires and releases the
 * lock NAME. With the NAME "A,B", each transaction increments both keys. START and END are times of the monotonic
 * clock, so that several clients work together. With SPACE and the header FIELDS, the server at 127.0.0.1:PORT is
 * ghostnet, and otherwise etcd. The output is the number of completed operations. */
#include <inttypes.h>
#include <unistd.h>

#include "tests/bench/kv_sockets.h"

enum { MESSAGE_MAX = 4096, GRPC_PREFIX = 5, LEASE_S = 600 };

struct message {
    uint8_t bytes[MESSAGE_MAX];
    size_t size;
};

struct contender {
    const char *name;
    struct counter {
        const char *name;
        uint64_t version, number; /* The last state that this client has seen. */
    } counters[2];
    size_t counters_len;
    int fd;

    /* ghostnet only */
    const char *space, *fields;
    int lock_fd;

    /* etcd only */
    nghttp2_session *session;
    struct message request, response;
    bool is_call_open, has_call_succeeded;
};

static void append(struct message *m, const void *bytes, size_t size)
{
    require(size < MESSAGE_MAX - m->size, "a message is too long");
    memcpy(m->bytes + m->size, bytes, size);
    m->size += size;
    m->bytes[m->size] = 0;
}

static void receive_more(struct message *m, int fd)
{
    uint8_t bytes[MESSAGE_MAX];
    const ssize_t size = recv(fd, bytes, sizeof bytes, 0);
    require(size > 0, "the connection was closed");
    append(m, bytes, (size_t)size);
}

/* ---- ghostnet ---- */

static const char *text_after(const struct message *m, const char *marker)
{
    const char *found = strcasestr((const char *)m->bytes, marker);
    return found ? found + strlen(marker) : NULL;
}

/* Returns 0 if the marker is missing. */
static uint64_t number_after(const struct message *m, const char *marker)
{
    const char *text = text_after(m, marker);
    return text ? strtoull(text, NULL, 10) : 0;
}

/* Returns the status. */
static uint64_t exchange(const struct contender *c, const char *request, struct message *response)
{
    send_all(c->fd, (const uint8_t *)request, strlen(request));
    response->size = 0;
    const char *body = NULL;
    while (!body || strlen(body) < number_after(response, "\r\ncontent-length:")) {
        receive_more(response, c->fd);
        body = text_after(response, "\r\n\r\n");
    }
    return number_after(response, "HTTP/1.1 ");
}

static void count_in_ghostnet(struct contender *c)
{
    char request[MESSAGE_MAX];
    struct message response;
    struct counter *counter = c->counters;
    for (;;) {
        /* etcd, too, responds when two members have stored a write. */
        (void)snprintf(request, sizeof request,
                       "PUT /v1/kv/%s/%s?wait=2 HTTP/1.1\r\n%sIf-Match: \"%" PRIu64 "\"\r\n"
                       "Content-Type: application/octet-stream\r\nContent-Length: 10\r\n\r\n%010" PRIu64,
                       c->space, c->name, c->fields, counter->version, counter->number + 1);
        const uint64_t status = exchange(c, request, &response);
        if (status == 200)
            break;
        require(status == 412, (const char *)response.bytes);
        (void)snprintf(request, sizeof request, "GET /v1/kv/%s/%s?latest=1 HTTP/1.1\r\n%s\r\n", c->space, c->name,
                       c->fields);
        require(exchange(c, request, &response) == 200, (const char *)response.bytes);
        counter->version = number_after(&response, "\r\netag: \"");
        counter->number = number_after(&response, "\r\n\r\n");
    }
    counter->version = number_after(&response, "\r\netag: \"");
    counter->number++;
}

static void count_pair_in_ghostnet(struct contender *c)
{
    char request[MESSAGE_MAX], body[MESSAGE_MAX / 4];
    struct message response;
    struct counter *pair = c->counters;
    for (;;) {
        const int size = snprintf(
            body, sizeof body,
            "{\"operations\":[{\"key\":\"%s\",\"value\":\"%010" PRIu64 "\",\"if_version\":%" PRIu64
            "},{\"key\":\"%s\",\"value\":\"%010" PRIu64 "\",\"if_version\":%" PRIu64 "}]}",
            pair[0].name, pair[0].number + 1, pair[0].version, pair[1].name, pair[1].number + 1, pair[1].version);
        (void)snprintf(
            request, sizeof request,
            "POST /v1/kv/%s?wait=2 HTTP/1.1\r\n%sContent-Type: application/json\r\nContent-Length: %d\r\n\r\n%s",
            c->space, c->fields, size, body);
        const uint64_t status = exchange(c, request, &response);
        if (status == 200)
            break;
        require(status == 412, (const char *)response.bytes);
        for (size_t i = 0; i < 2; i++) {
            (void)snprintf(request, sizeof request, "GET /v1/kv/%s/%s?latest=1 HTTP/1.1\r\n%s\r\n", c->space,
                           pair[i].name, c->fields);
            require(exchange(c, request, &response) == 200, (const char *)response.bytes);
            pair[i].version = number_after(&response, "\r\netag: \"");
            pair[i].number = number_after(&response, "\r\n\r\n");
        }
    }
    pair[0].version = pair[1].version = number_after(&response, "\"versions\":[");
    pair[0].number++;
    pair[1].number++;
}

static void lock_in_ghostnet(struct contender *c)
{
    char request[MESSAGE_MAX];
    struct message stream = {0};
    struct message response;
    (void)snprintf(request, sizeof request, "POST /v1/spaces/%s/locks/%s HTTP/1.1\r\n%sContent-Length: 0\r\n\r\n",
                   c->space, c->name, c->fields);
    send_all(c->lock_fd, (const uint8_t *)request, strlen(request));
    while (!text_after(&stream, "}"))
        receive_more(&stream, c->lock_fd);
    const uint64_t secret = number_after(&stream, "\"secret\":");
    require(secret > 0, (const char *)stream.bytes);
    (void)snprintf(request, sizeof request, "DELETE /v1/spaces/%s/locks/%s?secret=%" PRIu64 " HTTP/1.1\r\n%s\r\n",
                   c->space, c->name, secret, c->fields);
    require(exchange(c, request, &response) == 204, (const char *)response.bytes);
    while (!text_after(&stream, "\r\n0\r\n\r\n"))
        receive_more(&stream, c->lock_fd);
}

/* ---- Protocol buffers, with only the two wire types that etcd's messages use ---- */

static void add_varint(struct message *m, uint64_t value)
{
    for (; value >= 128; value >>= 7)
        append(m, &(uint8_t){(uint8_t)(value | 128)}, 1);
    append(m, &(uint8_t){(uint8_t)value}, 1);
}

static void add_number(struct message *m, unsigned field_number, uint64_t value)
{
    add_varint(m, field_number << 3);
    add_varint(m, value);
}

static void add_bytes(struct message *m, unsigned field_number, const void *bytes, size_t size)
{
    add_varint(m, field_number << 3 | 2);
    add_varint(m, size);
    append(m, bytes, size);
}

/* `bytes` is NULL for a number. A missing field is the number 0. */
struct value {
    const uint8_t *bytes;
    uint64_t size_or_number;
};

static uint64_t take_varint(const uint8_t **at)
{
    uint64_t value = 0;
    for (unsigned shift = 0; shift < 64; shift += 7) {
        const uint8_t byte = *(*at)++;
        value |= (uint64_t)(byte & 127) << shift;
        if (byte < 128)
            break;
    }
    return value;
}

/* Skips the first `skipped` fields with that number. */
static struct value repeated_field_of(struct value message, unsigned field_number, size_t skipped)
{
    require(message.bytes != NULL, "a part of the response is missing");
    for (const uint8_t *at = message.bytes; at < message.bytes + message.size_or_number;) {
        const uint64_t tag = take_varint(&at);
        struct value value = {.size_or_number = take_varint(&at)};
        if ((tag & 7) == 2) {
            value.bytes = at;
            at += value.size_or_number;
        }
        if (tag >> 3 == field_number && skipped-- == 0)
            return value;
    }
    return (struct value){0};
}

static struct value field_of(struct value message, unsigned field_number)
{
    return repeated_field_of(message, field_number, 0);
}

/* ---- etcd ---- */

/* NOLINTNEXTLINE(readability-function-size): nghttp2 defines the parameters. */
static ssize_t read_request(nghttp2_session *session, int32_t stream, uint8_t *to, size_t capacity, uint32_t *flags,
                            nghttp2_data_source *source, void *data)
{
    (void)session, (void)stream, (void)source;
    const struct contender *c = data;
    require(c->request.size <= capacity, "a request does not fit into the flow control window");
    memcpy(to, c->request.bytes, c->request.size);
    *flags |= NGHTTP2_DATA_FLAG_EOF;
    return (ssize_t)c->request.size;
}

/* NOLINTNEXTLINE(readability-function-size): nghttp2 defines the parameters. */
static int on_field(nghttp2_session *session, const nghttp2_frame *frame, const uint8_t *name, size_t name_size,
                    const uint8_t *value, size_t value_size, uint8_t flags, void *data)
{
    (void)session, (void)frame, (void)name_size, (void)value_size, (void)flags;
    struct contender *c = data;
    if (strcmp((const char *)name, "grpc-status") == 0) {
        c->has_call_succeeded = strcmp((const char *)value, "0") == 0;
        c->is_call_open = false;
    }
    return 0;
}

static int on_data(nghttp2_session *session, uint8_t flags, int32_t stream, const uint8_t *bytes, size_t size,
                   void *data)
{
    (void)session, (void)flags, (void)stream;
    struct contender *c = data;
    append(&c->response, bytes, size);
    return 0;
}

/* The result is valid until the next call. */
static struct value call(struct contender *c, const char *method, const struct message *request)
{
    const uint8_t prefix[GRPC_PREFIX] = {0, 0, 0, (uint8_t)(request->size >> 8), (uint8_t)request->size};
    c->request.size = c->response.size = 0;
    append(&c->request, prefix, sizeof prefix);
    append(&c->request, request->bytes, request->size);
    submit_call(c->session, method, &(nghttp2_data_provider){.read_callback = read_request});
    for (c->is_call_open = true; c->is_call_open;) {
        struct message frames;
        frames.size = 0;
        send_frames(c->session, c->fd);
        receive_more(&frames, c->fd);
        require(nghttp2_session_mem_recv(c->session, frames.bytes, frames.size) >= 0, "the connection failed");
    }
    require(c->has_call_succeeded && c->response.size >= GRPC_PREFIX, "a gRPC call failed");
    return (struct value){c->response.bytes + GRPC_PREFIX, c->response.size - GRPC_PREFIX};
}

static void open_session(struct contender *c)
{
    nghttp2_session_callbacks *callbacks;
    require(nghttp2_session_callbacks_new(&callbacks) == 0, "out of memory");
    nghttp2_session_callbacks_set_on_header_callback(callbacks, on_field);
    nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, on_data);
    require(nghttp2_session_client_new(&c->session, callbacks, c) == 0, "out of memory");
    nghttp2_session_callbacks_del(callbacks);
    require(nghttp2_submit_settings(c->session, 0, NULL, 0) == 0, "cannot send the settings");

    struct message grant = {0};
    add_number(&grant, 1, LEASE_S);
    add_number(&grant, 2, (uint64_t)getpid());
    (void)call(c, "/etcdserverpb.Lease/LeaseGrant", &grant);
}

/* Adds a RequestOp of this kind to a branch of a transaction. */
static void add_operation(struct message *transaction, unsigned branch, unsigned kind, const struct message *arguments)
{
    struct message operation = {0};
    add_bytes(&operation, kind, arguments->bytes, arguments->size);
    add_bytes(transaction, branch, operation.bytes, operation.size);
}

/* The transaction puts the next numbers if the keys' versions are unchanged, and otherwise reads the keys. etcd's
 * version counts the writes of a key, so it equals the counter. */
static void count_in_etcd(struct contender *c)
{
    enum { COMPARE = 1, SUCCESS = 2, FAILURE = 3, RANGE = 1, PUT = 2 };
    enum { SUCCEEDED = 2, RESPONSES = 3, KEY_VALUES = 2, VERSION = 4 };
    for (;;) {
        struct message transaction = {0};
        for (const struct counter *counter = c->counters; counter < c->counters + c->counters_len; counter++) {
            char number[32];
            struct message comparison = {0};
            struct message arguments = {0};
            add_bytes(&comparison, 3, counter->name, strlen(counter->name));
            add_number(&comparison, VERSION, counter->version);
            add_bytes(&transaction, COMPARE, comparison.bytes, comparison.size);
            add_bytes(&arguments, 1, counter->name, strlen(counter->name));
            add_operation(&transaction, FAILURE, RANGE, &arguments);
            add_bytes(&arguments, 2, number,
                      (size_t)snprintf(number, sizeof number, "%010" PRIu64, counter->version + 1));
            add_operation(&transaction, SUCCESS, PUT, &arguments);
        }

        const struct value response = call(c, "/etcdserverpb.KV/Txn", &transaction);
        if (field_of(response, SUCCEEDED).size_or_number)
            break;
        for (size_t i = 0; i < c->counters_len; i++) {
            const struct value range = field_of(repeated_field_of(response, RESPONSES, i), RANGE);
            const struct value entry = field_of(range, KEY_VALUES); /* Only the other counter may exist so far. */
            c->counters[i].version = entry.bytes ? field_of(entry, VERSION).size_or_number : 0;
        }
    }
    for (size_t i = 0; i < c->counters_len; i++)
        c->counters[i].version++;
}

static void lock_in_etcd(struct contender *c)
{
    struct message lock = {0};
    struct message unlock = {0};
    add_bytes(&lock, 1, c->name, strlen(c->name));
    add_number(&lock, 2, (uint64_t)getpid());
    const struct value key = field_of(call(c, "/v3lockpb.Lock/Lock", &lock), 2);
    require(key.bytes != NULL, "the lock has no key");
    add_bytes(&unlock, 1, key.bytes, key.size_or_number);
    (void)call(c, "/v3lockpb.Lock/Unlock", &unlock);
}

int main(int argc, char **argv)
{
    static struct contender c;
    require(argc == 6 || argc == 8, "usage: bench_kv_contender WORK PORT NAME START END [SPACE FIELDS]");
    const bool counts = strcmp(argv[1], "lock") != 0;
    const uint16_t port = (uint16_t)strtoul(argv[2], NULL, 10);
    void (*work)(struct contender *) = counts ? count_in_etcd : lock_in_etcd;
    c.name = argv[3];
    for (char *names = argv[3]; names && c.counters_len < 2; c.counters_len++)
        c.counters[c.counters_len] = (struct counter){.name = strsep(&names, ","), .version = argc == 8};
    c.fd = connect_to(port);
    if (argc == 8) {
        work = !counts ? lock_in_ghostnet : c.counters_len == 1 ? count_in_ghostnet : count_pair_in_ghostnet;
        c.space = argv[6];
        c.fields = argv[7];
        c.lock_fd = connect_to(port);
    } else {
        open_session(&c);
    }

    const double until_start = strtod(argv[4], NULL) - seconds_of(CLOCK_MONOTONIC);
    require(until_start > 0, "the client has started too late");
    (void)usleep((useconds_t)(until_start * 1e6));
    size_t completed = 0;
    for (const double end = strtod(argv[5], NULL); seconds_of(CLOCK_MONOTONIC) < end; completed++)
        work(&c);
    printf("%zu\n", completed);
    return 0;
}
