/* transport/udp/os_udp_send.c - sends datagrams, in batches and with segmentation offload. */
#include <errno.h>
#include <netinet/in.h>
#include <netinet/udp.h>
#include <string.h>
#include <sys/socket.h>

#include "base/addr_zone.h"
#include "transport/udp/os_sockaddr.h"
#include "transport/udp/os_udp.h"

/* Maximum number of datagrams in one offloaded send. This is the value of UDP_MAX_SEGMENTS before Linux 6.9. */
#define SEGMENTS_MAX 64U
/* Maximum payload of one offloaded send. It leaves space for the IPv6 and UDP headers within 65,535 bytes. */
#define MESSAGE_BYTES_MAX 65000U
#define ERRORS_PER_CALL 256U /* Maximum retries in one call of gn_os_udp_send. */

/* Buffer for control messages: packet info, traffic class and segment size. */
struct control {
    alignas(struct cmsghdr) uint8_t bytes[160];
};

static bool has_ip(const struct gn_addr *a)
{
    static const uint8_t none[sizeof a->ip];

    return a->family != GN_ADDR_NONE && memcmp(a->ip, none, sizeof none) != 0;
}

/* The arguments of one sendmmsg call. */
struct batch {
    struct mmsghdr messages[GN_OS_UDP_SEND_BATCH];
    struct iovec iov[GN_OS_UDP_SEND_BATCH];
    struct sockaddr_storage to[GN_OS_UDP_SEND_BATCH];
    struct control control[GN_OS_UDP_SEND_BATCH];
    size_t train[GN_OS_UDP_SEND_BATCH]; /* For each message, the index of its entry in `trains`. */
    unsigned count;
};

static void *put_control(struct msghdr *h, int level, int type, size_t len)
{
    struct cmsghdr *c = (struct cmsghdr *)(void *)((uint8_t *)h->msg_control + h->msg_controllen);

    c->cmsg_level = level;
    c->cmsg_type = type;
    c->cmsg_len = CMSG_LEN(len);
    h->msg_controllen += CMSG_SPACE(len);
    return CMSG_DATA(c);
}

static void write_control(struct msghdr *h, const struct gn_os_udp_out *o, size_t segment)
{
    const bool v6 = o->train.remote.family == GN_ADDR_V6;

    if (!o->no_source && o->train.local.family == o->train.remote.family && has_ip(&o->train.local)) {
        if (v6) {
            struct gn_addr source = o->train.local;
            struct in6_pktinfo info = {.ipi6_ifindex = gn_addr_zone_unpack(&source)};

            memcpy(&info.ipi6_addr, source.ip, sizeof info.ipi6_addr);
            memcpy(put_control(h, IPPROTO_IPV6, IPV6_PKTINFO, sizeof info), &info, sizeof info);
        } else {
            struct in_pktinfo info = {.ipi_addr = {0}};

            memcpy(&info.ipi_spec_dst, o->train.local.ip, sizeof info.ipi_spec_dst);
            memcpy(put_control(h, IPPROTO_IP, IP_PKTINFO, sizeof info), &info, sizeof info);
        }
    }
    if (o->train.ecn != 0) {
        const int class = o->train.ecn & 3;

        memcpy(put_control(h, v6 ? IPPROTO_IPV6 : IPPROTO_IP, v6 ? IPV6_TCLASS : IP_TOS, sizeof class), &class,
               sizeof class);
    }
    if (segment != 0) {
        const uint16_t size = (uint16_t)segment;

        memcpy(put_control(h, IPPROTO_UDP, UDP_SEGMENT, sizeof size), &size, sizeof size);
    }
}

/* Returns how many of the `left` unsent bytes fit into the next message. */
static size_t message_bytes(const struct gn_os_udp *s, const struct gn_udp_train *t, size_t left)
{
    if (t->segment >= left) {
        return left;
    }
    size_t segments = 1;

    if (s->gso) {
        segments = MESSAGE_BYTES_MAX / t->segment;
        segments = segments > SEGMENTS_MAX ? SEGMENTS_MAX : segments;
        segments = segments == 0 ? 1 : segments;
    }
    return segments * t->segment < left ? segments * t->segment : left;
}

static void add_message(struct batch *b, const struct gn_os_udp_out *o, size_t train, size_t at, size_t len)
{
    const unsigned i = b->count++;
    struct msghdr *h = &b->messages[i].msg_hdr;
    union {
        const uint8_t *in;
        void *out;
    } bytes = {.in = o->data + at}; /* iovec has no const pointer, but sendmsg only reads the data. */

    memset(&b->messages[i], 0, sizeof b->messages[i]);
    b->train[i] = train;
    b->iov[i] = (struct iovec){.iov_base = bytes.out, .iov_len = len};
    h->msg_name = &b->to[i];
    h->msg_namelen = gn_os_sockaddr_set(&b->to[i], &o->train.remote);
    h->msg_iov = &b->iov[i];
    h->msg_iovlen = 1;
    memset(&b->control[i], 0, sizeof b->control[i]);
    h->msg_control = b->control[i].bytes;
    h->msg_controllen = 0;
    write_control(h, o, len > o->train.segment ? o->train.segment : 0);
    if (h->msg_controllen == 0) {
        h->msg_control = NULL;
    }
}

static void build_batch(struct batch *b, const struct gn_os_udp *s, const struct gn_os_udp_out *trains, size_t from,
                        size_t count)
{
    b->count = 0;
    for (size_t i = from; i < count && b->count < GN_OS_UDP_SEND_BATCH; i++) {
        size_t at = 0;

        while (at < trains[i].train.len && b->count < GN_OS_UDP_SEND_BATCH) {
            const size_t len = message_bytes(s, &trains[i].train, trains[i].train.len - at);

            add_message(b, &trains[i], i, at, len);
            at += len;
        }
    }
}

/* Advances past message `i`, whether it was sent or dropped. Returns the index of the first unfinished entry of
 * `trains`. */
static size_t advance_train(struct gn_os_udp *s, struct gn_os_udp_out *trains, const struct batch *b, unsigned i,
                            bool sent)
{
    struct gn_os_udp_out *o = &trains[b->train[i]];
    const size_t len = b->iov[i].iov_len;

    if (sent) {
        const size_t segment = o->train.segment < len ? o->train.segment : len;

        s->counters.packets_out += (len + segment - 1) / segment;
        s->counters.bytes_out += len;
    }
    o->data += len;
    o->train.len -= len;
    return o->train.len == 0 ? b->train[i] + 1 : b->train[i];
}

enum send_action { SEND_AGAIN, DROP, WAIT };

/* Decides whether to retry, drop or postpone a message that failed with errno `e`. */
static enum send_action handle_send_error(struct gn_os_udp *s, struct gn_os_udp_out *o, int e, bool segmented,
                                          bool *gso_suspected)
{
    struct gn_os_udp_counters *c = &s->counters;
    const bool sourced = !o->no_source && has_ip(&o->train.local);

    switch (e) {
    case EINTR:
        return SEND_AGAIN;
    case EAGAIN:
        c->again++;
        return WAIT;
    case EINVAL:
    case EADDRNOTAVAIL:
    case ENETUNREACH:
        if (sourced) { /* The source address may have been removed, so let the kernel choose another. */
            o->no_source = true;
            c->source_fallbacks++;
            return SEND_AGAIN;
        }
        if (e == EINVAL && segmented) {
            break;
        }
        c->unreachable++;
        return DROP;
    case EIO:
        if (segmented) {
            break;
        }
        c->other_errors++;
        return DROP;
    case EMSGSIZE:
        if (*gso_suspected) {
            /* The datagram is too large even without segmentation offload, so offload did not cause the earlier
             * failure. Enable it again. */
            s->gso = true;
            *gso_suspected = false;
        }
        c->too_big++;
        return DROP;
    case EPERM:
    case EACCES:
        c->not_permitted++;
        return DROP;
    case EHOSTUNREACH:
    case ENETDOWN:
        c->unreachable++;
        return DROP;
    case ECONNREFUSED:
        c->refused++;
        return SEND_AGAIN;
    default: /* Treat ENOBUFS, ENOMEM and other errors as packet loss. */
        c->other_errors++;
        return DROP;
    }
    s->gso = false;
    *gso_suspected = true;
    c->gso_fallbacks++;
    return SEND_AGAIN;
}

size_t gn_os_udp_send(struct gn_os_udp *s, struct gn_os_udp_out *trains, size_t count)
{
    struct batch b;
    size_t done = 0;
    unsigned errors = 0;
    bool gso_suspected = false;

    while (done < count) {
        build_batch(&b, s, trains, done, count);
        if (b.count == 0) { /* Skip an entry that has no bytes. */
            done++;
            continue;
        }
        s->counters.calls_out++;
        const int n = s->calls->sendmmsg(s->calls->ctx, s->fd, b.messages, b.count, 0);

        for (int i = 0; i < n; i++) {
            done = advance_train(s, trains, &b, (unsigned)i, true);
        }
        if (n > 0) {
            continue;
        }
        struct gn_os_udp_out *o = &trains[b.train[0]];
        enum send_action v =
            handle_send_error(s, o, n < 0 ? errno : EAGAIN, b.iov[0].iov_len > o->train.segment, &gso_suspected);

        if (v == SEND_AGAIN && ++errors > ERRORS_PER_CALL) {
            v = DROP;
        }
        if (v == WAIT) {
            break;
        }
        if (v == DROP) {
            done = advance_train(s, trains, &b, 0, false);
        }
    }
    return done;
}

/* Returns false if the kernel refused the datagram. */
static bool send_single(const struct gn_os_udp *s, const struct gn_os_udp_out *o, uint8_t ttl)
{
    const bool v6 = o->train.remote.family == GN_ADDR_V6;
    const int hops = ttl;
    struct batch b;

    b.count = 0;
    add_message(&b, o, 0, 0, o->train.len);
    struct msghdr *h = &b.messages[0].msg_hdr;

    if (ttl > 0) {
        h->msg_control = b.control[0].bytes;
        memcpy(put_control(h, v6 ? IPPROTO_IPV6 : IPPROTO_IP, v6 ? IPV6_HOPLIMIT : IP_TTL, sizeof hops), &hops,
               sizeof hops);
    }
    return sendmsg(s->fd, h, MSG_DONTWAIT) >= 0;
}

void gn_os_udp_send_now(const struct gn_os_udp *s, const struct gn_addr *to, const struct gn_addr *from, uint8_t ttl,
                        const uint8_t *data, size_t len)
{
    struct gn_os_udp_out o = {.train = {.remote = *to, .len = len, .segment = len}, .data = data};

    if (from) {
        o.train.local = *from;
    }
    if (!send_single(s, &o, ttl) && from) {
        o.no_source = true;
        (void)send_single(s, &o, ttl);
    }
}
