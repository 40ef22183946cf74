#include "transport/nat/portmap/os_upnp.h"

#include <errno.h>
#include <netinet/in.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/check.h"
#include "base/os_clock.h"
#include "transport/udp/os_sockaddr.h"

#define SSDP_PORT 1900U
#define SEARCH_SECONDS 2U /* A device may delay its response by this time. */
#define EXCHANGE_TIMEOUT GN_SECONDS(10)
/* A response that does not show its own end is complete after this pause, even if the connection stays open. */
#define FINAL_PAUSE GN_SECONDS(5)
#define SOAP_MAX 1280U

/* Returns false if the socket is not ready before `deadline`. */
static bool wait_for_socket(int fd, short events, gn_time_us deadline)
{
    for (gn_time_us now = gn_os_clock_now(); now < deadline; now = gn_os_clock_now()) {
        struct pollfd watched = {.fd = fd, .events = events};
        const int ready = poll(&watched, 1, (int)((deadline - now) / GN_MS(1)) + 1);
        if (ready > 0 || (ready < 0 && errno != EINTR))
            return ready > 0;
    }
    return false;
}

/* ---- SSDP ---- */

struct search {
    int fd;
    struct gn_addr gateway;
    struct gn_upnp_url locations[GN_UPNP_LOCATIONS_MAX];
    size_t len;
};

static bool bind_search_socket(int fd, const struct gn_addr *client)
{
    const unsigned char ttl = 2; /* UPnP Device Architecture 1.1, section 1.1.2. */
    struct gn_addr any_port = *client;
    struct sockaddr_storage local;
    any_port.port = 0;
    const socklen_t len = gn_os_sockaddr_set(&local, &any_port);
    (void)setsockopt(fd, IPPROTO_IP, IP_MULTICAST_TTL, &ttl, sizeof ttl);
    (void)setsockopt(fd, IPPROTO_IP, IP_MULTICAST_IF, client->ip, sizeof(struct in_addr));
    return bind(fd, (const struct sockaddr *)&local, len) == 0;
}

static void send_search(const struct search *s, const char *target)
{
    /* The gateway also gets a direct copy, because a host firewall admits only the response to that copy. */
    struct gn_addr receivers[] = {{.family = GN_ADDR_V4, .ip = {239, 255, 255, 250}}, s->gateway};
    char text[256];
    const int len = snprintf(text, sizeof text,
                             "M-SEARCH * HTTP/1.1\r\nHOST: 239.255.255.250:%u\r\nST: %s\r\n"
                             "MAN: \"ssdp:discover\"\r\nMX: %u\r\n\r\n",
                             SSDP_PORT, target, SEARCH_SECONDS);
    GN_CHECK(len > 0 && (size_t)len < sizeof text);
    for (size_t i = 0; i < GN_ARRAY_LEN(receivers); i++) {
        struct sockaddr_storage to;
        receivers[i].port = SSDP_PORT;
        const socklen_t to_len = gn_os_sockaddr_set(&to, &receivers[i]);
        (void)sendto(s->fd, text, (size_t)len, 0, (const struct sockaddr *)&to, to_len);
    }
}

/* Reads one datagram, and adds its location if that is new. */
static void receive_location(struct search *s)
{
    uint8_t datagram[GN_UPNP_SSDP_MAX];
    struct sockaddr_storage from;
    socklen_t from_len = sizeof from;
    struct gn_addr sender;
    struct gn_upnp_url url;
    const ssize_t got = recvfrom(s->fd, datagram, sizeof datagram, 0, (struct sockaddr *)&from, &from_len);
    const bool is_from_gateway = got > 0 && gn_os_sockaddr_get(&sender, &from) && gn_addr_same_ip(&sender, &s->gateway);
    if (!is_from_gateway || !gn_upnp_read_location(&url, gn_slice_of(datagram, (size_t)got), &s->gateway))
        return;
    for (size_t i = 0; i < s->len; i++)
        if (gn_addr_eq(&s->locations[i].server, &url.server) && strcmp(s->locations[i].path, url.path) == 0)
            return;
    if (s->len < GN_UPNP_LOCATIONS_MAX)
        s->locations[s->len++] = url;
}

void gn_os_upnp_search(const struct gn_addr *client, const struct gn_addr *gateway,
                       bool (*examine)(void *data, const struct gn_upnp_url *locations, size_t len), void *data)
{
    /* Routers of version 2 also respond to a search for version 1. */
    static const char *const targets[] = {"urn:schemas-upnp-org:device:InternetGatewayDevice:1",
                                          "urn:schemas-upnp-org:service:WANIPConnection:1"};
    struct search s = {.fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0), .gateway = *gateway};
    if (s.fd < 0)
        return;
    const bool is_bound = bind_search_socket(s.fd, client);
    for (size_t i = 0; is_bound && i < GN_ARRAY_LEN(targets); i++) {
        const gn_time_us deadline = gn_os_clock_now() + GN_SECONDS(SEARCH_SECONDS);
        s.len = 0;
        send_search(&s, targets[i]);
        while (wait_for_socket(s.fd, POLLIN, deadline))
            receive_location(&s);
        if (examine(data, s.locations, s.len))
            break;
    }
    (void)close(s.fd);
}

/* ---- HTTP ---- */

/* Returns false if the response is too long or too slow. */
static bool receive_response(int fd, struct gn_upnp_response *r, gn_time_us deadline)
{
    uint8_t bytes[4096];
    gn_time_us until = deadline;
    while (wait_for_socket(fd, POLLIN, until)) {
        const ssize_t got = recv(fd, bytes, sizeof bytes, 0);
        if (got < 0 && (errno == EAGAIN || errno == EINTR))
            continue;
        /* A reset counts as the end, because it is how some routers close every connection. */
        if (got <= 0 || !gn_upnp_response_feed(r, gn_slice_of(bytes, (size_t)got)))
            return r->part != GN_UPNP_TOO_LONG;
        until = gn_time_min(deadline, gn_os_clock_now() + FINAL_PAUSE);
    }
    return until < deadline;
}

/* Sends a POST request with the further `fields` and `body`, or a GET request if both are empty. Gives the response,
 * which the caller must free, or returns NULL. */
static struct gn_upnp_response *exchange_with_gateway(const struct gn_upnp_url *url, const char *fields,
                                                      const char *body)
{
    const gn_time_us deadline = gn_os_clock_now() + EXCHANGE_TIMEOUT;
    char host[GN_ADDR_TEXT_MAX], request[sizeof url->path + SOAP_MAX + 512U];
    struct sockaddr_storage to;
    const socklen_t to_len = gn_os_sockaddr_set(&to, &url->server);
    gn_addr_print(host, &url->server);
    const int len = snprintf(request, sizeof request,
                             "%s %s HTTP/1.1\r\nHost: %s\r\nUser-Agent: POSIX/1.0 UPnP/1.1 ghostnet/1.0\r\n%s"
                             "Connection: Close\r\n\r\n%s",
                             *body ? "POST" : "GET", url->path, host, fields, body);
    GN_CHECK(len > 0 && (size_t)len < sizeof request);
    const int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd < 0)
        return NULL;
    struct gn_upnp_response *r = calloc(1, sizeof *r);
    const bool is_connecting = r && (connect(fd, (const struct sockaddr *)&to, to_len) == 0 || errno == EINPROGRESS);
    /* The request is sent in one piece, because some routers read only once. A new socket always has room for it. */
    const bool is_sent =
        is_connecting && wait_for_socket(fd, POLLOUT, deadline) && send(fd, request, (size_t)len, MSG_NOSIGNAL) == len;
    const bool is_received = is_sent && receive_response(fd, r, deadline);
    (void)close(fd);
    if (is_received)
        return r;
    free(r);
    return NULL;
}

size_t gn_os_upnp_describe(struct gn_upnp_service out[GN_UPNP_SERVICES_MAX], const struct gn_upnp_url *location)
{
    struct gn_upnp_response *r = exchange_with_gateway(location, "", "");
    const size_t len = r ? gn_upnp_read_description(out, gn_upnp_response_end(r), location) : 0;
    free(r);
    return len;
}

struct gn_upnp_result gn_os_upnp_call(const struct gn_upnp_service *service, const char *action, const char *arguments,
                                      const char *element)
{
    struct gn_upnp_result result = {.err = GN_E_UNREACHABLE};
    char body[SOAP_MAX], fields[2U * GN_UPNP_TEXT_MAX];
    const int len = snprintf(body, sizeof body,
                             "<?xml version=\"1.0\"?>\r\n"
                             "<s:Envelope xmlns:s=\"http://schemas.xmlsoap.org/soap/envelope/\" "
                             "s:encodingStyle=\"http://schemas.xmlsoap.org/soap/encoding/\">"
                             "<s:Body><u:%s xmlns:u=\"%s\">%s</u:%s></s:Body></s:Envelope>\r\n",
                             action, service->type, arguments, action);
    const int fields_len =
        snprintf(fields, sizeof fields, "Content-Length: %d\r\nContent-Type: text/xml\r\nSOAPAction: \"%s#%s\"\r\n",
                 len, service->type, action);
    GN_CHECK((size_t)len < sizeof body && (size_t)fields_len < sizeof fields);
    struct gn_upnp_response *r = exchange_with_gateway(&service->control, fields, body);
    if (r)
        result = gn_upnp_read_result(r->status, gn_upnp_response_end(r), element);
    free(r);
    return result;
}
