/* node/transfer/backoff.h - suspends compression while the processor, and not the network, limits a stream. */
#ifndef GN_NODE_TRANSFER_BACKOFF_H
#define GN_NODE_TRANSFER_BACKOFF_H

#include "base/addr.h"
#include "base/time.h"

struct gn_budget;

/* A zeroed struct allows compression. */
struct gn_transfer_backoff {
    uint64_t pause, pause_left; /* The length of the last pause and the rest of that pause, in bytes. */
    gn_time_us idle;            /* Time that the network has waited for jobs, minus the time between those jobs. */
    gn_time_us slow;            /* Time that jobs have run ahead of a slow network since the last pause. */
    gn_time_us ended_at;        /* End of the last job. */
};

/* The observations during one compression job. */
struct gn_transfer_backoff_sample {
    gn_time_us started_at, ended_at;
    uint64_t input;  /* Bytes that the job has processed. */
    uint64_t acked;  /* Earlier bytes that the peer has acknowledged during the job. */
    uint64_t unsent; /* Earlier bytes that still wait for the network. */
};

/* Detects a fast network from a stream's acknowledgements. A zeroed struct has measured nothing. */
struct gn_transfer_backoff_gauge {
    gn_time_us started_at; /* Start of the current measurement, or 0. */
    uint64_t acked;        /* The stream's acknowledged bytes at that time. */
    bool is_fast;
};

/* Returns true if the peer runs on this machine and no upload limit applies. Only the processor limits such a stream,
 * so it is never compressed. `budget` may be NULL. */
bool gn_transfer_backoff_is_local(struct gn_addr peer, const struct gn_budget *budget);
/* Returns true if the next `bytes` should be compressed. Otherwise the bytes count towards the pause. */
bool gn_transfer_backoff_admit(struct gn_transfer_backoff *b, uint64_t bytes);
/* Starts a pause if the network is at least half as fast as the job, or mostly waits for jobs. */
void gn_transfer_backoff_record(struct gn_transfer_backoff *b, const struct gn_transfer_backoff_sample *job);
/* Returns true once the network has delivered 512 KiB at about 100 Mbit/s or more. `acked` counts all acknowledged
 * bytes of the stream. Always returns false under an upload limit, which allows such bursts. `budget` may be NULL. */
bool gn_transfer_backoff_is_fast(struct gn_transfer_backoff_gauge *g, uint64_t acked, const struct gn_budget *budget,
                                 gn_time_us now);

#endif
