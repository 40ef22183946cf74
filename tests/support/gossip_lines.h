/* tests/support/gossip_lines.h - runs bursts through real gossip engines, on modelled lines and in virtual time.
 *
 * Each node has a line with a rate, and each pair of nodes has a delay. No packet is lost. The streams, the rate limit
 * and the retries of a waiting publisher follow node/topics. Every node subscribes to every topic. A workload always
 * has the same outcome.
 */
#ifndef GN_TESTS_SUPPORT_GOSSIP_LINES_H
#define GN_TESTS_SUPPORT_GOSSIP_LINES_H

#include "overlay/gossip/gossip.h"

#define GOSSIP_LINES_NODES 16U
#define GOSSIP_LINES_TOPICS 20U
#define GOSSIP_LINES_PATIENCE GN_SECONDS(18) /* A node refuses a message that has waited for this long. */

/* The behaviour of the last node. Unless that node is healthy, the outcome ignores its deliveries. */
enum gossip_lines_fault {
    GOSSIP_LINES_HEALTHY,
    GOSSIP_LINES_SLOW,    /* The node follows the protocol on its slow line. */
    GOSSIP_LINES_STALLED, /* The node stops at `fault_after`, and its connections stay open. */
    GOSSIP_LINES_LATE,    /* The node joins the topics at `fault_after`. */
    GOSSIP_LINES_MUTE,    /* The node sends no notes. */
    GOSSIP_LINES_SELFISH, /* The node forwards no frame, although its notes offer them. */
    GOSSIP_LINES_BOASTS,  /* The node forwards no frame, and its notes offer numbers that do not exist. */
    GOSSIP_LINES_RETURNS, /* The node boasts, and leaves and joins the topics again after each `fault_after`. */
    GOSSIP_LINES_CRAWLS,  /* The node's notes always request the first message. */
};

struct gossip_workload {
    uint64_t seed;
    /* The budget and the node's rate limit are divided by this number. With volumes and lines that are divided too, a
     * workload takes the same virtual time and less CPU time. */
    unsigned scale;
    bool is_space; /* The nodes trust each other, as the members of a space do. */
    unsigned nodes;
    unsigned publishers;  /* The first nodes publish, each in all topics that have a burst. */
    unsigned topics;      /* The topics that have a burst. */
    unsigned used_topics; /* Earlier messages in this many further topics have filled the budget. */
    gn_time_us stagger;   /* The burst of each topic starts this long after the previous one. */
    size_t message_len;
    uint64_t bytes;                          /* The size of all bursts together. */
    uint64_t client_rate;                    /* The bytes per second that one publishing program can submit. */
    uint64_t line_rates[GOSSIP_LINES_NODES]; /* The bytes per second in each direction. */
    gn_time_us rtt;                          /* The mean round-trip time. */
    enum gossip_lines_fault fault;
    gn_time_us fault_after; /* This time counts from the start of the bursts. */
};

struct gossip_outcome {
    uint64_t lost;           /* The deliveries that have not happened. */
    uint64_t skipped;        /* The sum of `missed`. */
    uint64_t unreported;     /* The lost deliveries that no `missed` has reported. */
    gn_time_us longest_wait; /* The longest time for which a publisher has waited with one message. */
    unsigned pauses;         /* The most pauses of over a second between the deliveries of one node. */
    gn_time_us duration;     /* The time from the start of the bursts to the last delivery. */
    uint64_t sent_bytes;     /* The bytes of all frames since the start of the bursts. */
    uint64_t published;
    uint64_t faulty_delivered, faulty_skipped; /* The deliveries and the sum of `missed` of the faulty node. */
};

/* Returns a workload of at least 1.5 times the budget, with random numbers of nodes, topics and publishers, and with
 * random lines. All nodes are healthy. */
struct gossip_workload gossip_workload_draw(uint64_t seed, unsigned scale);
struct gossip_outcome gossip_workload_run(const struct gossip_workload *w);

#endif
