/* nfqem.c - delay, jitter, loss, reordering and a rate for packets, in user space: for kernels without sch_netem.
 *
 * usage: nfqem QUEUE [delay=MS] [jitter=MS] [loss=PERCENT] [reorder=PERCENT] [rate=KBIT]
 * Packets come from a netfilter queue; the verdict is given when their time has come. */
#include <arpa/inet.h>
#include <libnetfilter_queue/libnetfilter_queue.h>
#include <linux/netfilter.h>
#include <poll.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/timerfd.h>
#include <time.h>
#include <unistd.h>

enum { WAITING_MAX = 10000, HEAD = 64, LINK_LAYER = 14 };
static const int64_t second = 1000000000;

struct waiting {
    int64_t due;
    uint32_t id;
};

struct link {
    double delay, jitter, loss, reorder, rate;
    int64_t free_at; /* when the line has sent what it was given */
    int64_t last;    /* jitter alone keeps the order */
    size_t len;
    struct waiting heap[WAITING_MAX];
};

static int64_t now_ns(void)
{
    struct timespec t;
    clock_gettime(CLOCK_MONOTONIC, &t);
    return t.tv_sec * second + t.tv_nsec;
}

static void push(struct link *l, struct waiting w)
{
    size_t at = l->len++;
    for (; at > 0 && l->heap[(at - 1) / 2].due > w.due; at = (at - 1) / 2)
        l->heap[at] = l->heap[(at - 1) / 2];
    l->heap[at] = w;
}

static uint32_t pop(struct link *l)
{
    uint32_t id = l->heap[0].id;
    struct waiting last = l->heap[--l->len];
    size_t at = 0, child;
    while ((child = 2 * at + 1) < l->len) {
        child += child + 1 < l->len && l->heap[child + 1].due < l->heap[child].due;
        if (l->heap[child].due >= last.due)
            break;
        l->heap[at] = l->heap[child];
        at = child;
    }
    l->heap[at] = last;
    return id;
}

static bool chance(double percent)
{
    return percent > 0 && drand48() * 100 < percent;
}

static int64_t due_of(struct link *l, size_t size)
{
    int64_t due = now_ns();
    if (l->rate > 0) {
        l->free_at = (l->free_at > due ? l->free_at : due) + (int64_t)((double)(size + LINK_LAYER) * 8e6 / l->rate);
        due = l->free_at;
    }
    if (chance(l->reorder)) /* jumps the queue, as in netem */
        return due;
    due += (int64_t)((l->delay + l->jitter * (2 * drand48() - 1)) * 1e6);
    if (l->reorder <= 0 && due <= l->last)
        due = l->last + 1;
    l->last = due;
    return due;
}

static int on_packet(struct nfq_q_handle *queue, struct nfgenmsg *message, struct nfq_data *data, void *arg)
{
    struct link *l = arg;
    const struct nfqnl_msg_packet_hdr *header = nfq_get_msg_packet_hdr(data);
    uint32_t id = ntohl(header->packet_id);
    unsigned char *ip;
    int copied = nfq_get_payload(data, &ip);
    size_t size = copied >= 4 ? (size_t)ip[2] << 8 | ip[3] : 0; /* only the head was copied: the length is in it */
    (void)message;
    if (chance(l->loss) || l->len == WAITING_MAX)
        return nfq_set_verdict(queue, id, NF_DROP, 0, NULL);
    push(l, (struct waiting){due_of(l, size), id});
    return 0;
}

static bool read_options(struct link *l, char **words)
{
    const struct {
        const char *name;
        double *value;
    } known[] = {{"delay=", &l->delay},
                 {"jitter=", &l->jitter},
                 {"loss=", &l->loss},
                 {"reorder=", &l->reorder},
                 {"rate=", &l->rate}};
    for (; *words; words++) {
        size_t i = 0, count = sizeof known / sizeof known[0];
        while (i < count && strncmp(*words, known[i].name, strlen(known[i].name)) != 0)
            i++;
        if (i == count)
            return false;
        *known[i].value = strtod(*words + strlen(known[i].name), NULL);
    }
    return true;
}

static void run(struct link *l, struct nfq_handle *handle, struct nfq_q_handle *queue, int timer)
{
    static char buffer[65536] __attribute__((aligned(8)));
    struct pollfd polled[2] = {{nfq_fd(handle), POLLIN, 0}, {timer, POLLIN, 0}};
    for (;;) {
        struct itimerspec next = {{0, 0}, {0, 0}};
        int64_t now = now_ns();
        while (l->len > 0 && l->heap[0].due <= now)
            nfq_set_verdict(queue, pop(l), NF_ACCEPT, 0, NULL);
        if (l->len > 0)
            next.it_value = (struct timespec){l->heap[0].due / second, l->heap[0].due % second};
        timerfd_settime(timer, TFD_TIMER_ABSTIME, &next, NULL);
        if (poll(polled, 2, -1) < 0)
            continue;
        if (polled[1].revents && read(timer, buffer, sizeof(uint64_t)) < 0)
            continue;
        for (int i = 0; polled[0].revents && i < 64; i++) {
            ssize_t got = recv(polled[0].fd, buffer, sizeof buffer, MSG_DONTWAIT);
            if (got <= 0)
                break;
            nfq_handle_packet(handle, buffer, (int)got);
        }
    }
}

int main(int argc, char **argv)
{
    static struct link l;
    struct nfq_handle *handle = nfq_open();
    struct nfq_q_handle *queue = NULL;
    int timer = timerfd_create(CLOCK_MONOTONIC, 0), on = 1;
    if (argc < 2 || !read_options(&l, argv + 2)) {
        fputs("usage: nfqem QUEUE [delay=MS] [jitter=MS] [loss=PERCENT] [reorder=PERCENT] [rate=KBIT]\n", stderr);
        return 2;
    }
    if (handle)
        queue = nfq_create_queue(handle, (uint16_t)strtoul(argv[1], NULL, 10), on_packet, &l);
    if (!queue || timer < 0 || nfq_set_mode(queue, NFQNL_COPY_PACKET, HEAD) < 0) {
        perror("nfqem");
        return 1;
    }
    nfq_set_queue_maxlen(queue, WAITING_MAX);
    nfnl_rcvbufsiz(nfq_nfnlh(handle), 16 << 20);
    setsockopt(nfq_fd(handle), SOL_NETLINK, 5 /* NETLINK_NO_ENOBUFS */, &on, sizeof on);
    srand48(getpid());
    run(&l, handle, queue, timer);
}
