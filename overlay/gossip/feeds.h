/* overlay/gossip/feeds.h - the feeds of one topic, their frames, and each neighbour's position in them.
 *
 * A feed is the log of one publisher's session. broadcast.c lists the rules that act on this state. This header is
 * internal to overlay/gossip.
 *
 * A neighbour can make a node remember only this much:
 *
 * - Frames count against the engine's budget, and eviction.c enforces that budget.
 * - A topic has at most 4,096 verified feeds. A further feed replaces the longest idle one.
 * - Of the last 65,536 to 131,072 replaced feeds, only the next number is kept, so that they cannot be replayed.
 * - The notes of one link create at most 512 unverified feeds, which expire after two minutes. Further notes about
 *   unknown feeds are ignored.
 * - The limits of 4,096 and 512 fall to 32 while the engine has 32,768 feeds.
 */
#ifndef GN_OVERLAY_GOSSIP_FEEDS_H
#define GN_OVERLAY_GOSSIP_FEEDS_H

#include "base/map.h"
#include "overlay/gossip/log.h"
#include "overlay/gossip/peer.h"

/* A new neighbour is added before an excess one is removed, so one more link than the active view's size is needed. */
#define GN_GOSSIP_FEED_LINKS (GN_GOSSIP_ACTIVE_MAX + 1U)
#define GN_GOSSIP_NO_LINK GN_GOSSIP_FEED_LINKS
#define GN_GOSSIP_ROUND 16384U                       /* Every neighbour gets a note after frames of this cost. */
#define GN_GOSSIP_TREE_CREDIT (2U * GN_GOSSIP_ROUND) /* The credit that an eager link has in each quiet feed. */
#define GN_GOSSIP_SMALL_FRAME 1400U                  /* A duplicate of up to this length is cheap. */

/* Iterates over the indices of the links that have a neighbour. */
#define GN_GOSSIP_EACH_LINK(i, feeds) \
    for (unsigned i = gn_gossip_feeds_next_link(feeds, 0); i < GN_GOSSIP_NO_LINK; \
         i = gn_gossip_feeds_next_link(feeds, i + 1U))

/* One neighbour in the topic. */
struct gn_gossip_link {
    struct gn_gossip_peer *peer; /* NULL if the link has no neighbour. */
    gn_time_us since;            /* The neighbour is owed the frames that have arrived from this time on. */
    gn_time_us notes_due;
    gn_time_us distrusted_until; /* The neighbour has noted frames, and has not delivered them on request. */
    gn_time_us duplicate_at;
    gn_time_us repeats_end; /* The time at which the public floor would have carried the repeated frames. */
    unsigned duplicates;    /* The consecutive duplicates that the tree has brought over this link. */
    unsigned unverified;    /* The unverified feeds that count against this link. */
    bool is_eager;          /* The link belongs to the tree. */
    bool is_member;         /* The neighbour has the floor of a member. */
    bool reads_notes;       /* The neighbour understands notes, and has been sent the greeting. */
    bool has_greeted;       /* The neighbour has stated its positions, so frames may be sent. */
    bool is_legacy;         /* The neighbour runs release 0.9.0 or 0.8.0. See legacy.h. */
};

/* One neighbour in one feed. */
struct gn_gossip_reader {
    /* The neighbour's last note. `needs` is 0 until the neighbour has shown that it knows the feed. */
    uint32_t needs, first, credit;
    enum gn_gossip_supply supply;

    uint32_t awaited;   /* The neighbour waits for a note with this number, or a higher one. */
    uint32_t start;     /* The neighbour's position while `needs` is 0. */
    uint32_t sent;      /* The next number to send. */
    uint32_t sent_end;  /* The number after the highest frame that was ever sent. */
    uint32_t told;      /* The number in this node's last note. */
    uint32_t announced; /* That number in a quiet feed on a lazy link, unless a request has followed. */
    uint32_t gap_told;  /* The value of `needs` for which the flag GAP was last sent. */
    uint32_t disputed;  /* The `next` of this node's own feed when the neighbour's greeting contradicted it, or 0. */
    uint32_t turn;      /* The step that last sent a frame. It wraps around. */
    uint64_t limit;     /* The offset up to which this neighbour lets the feed grow. */
    gn_time_us raise_at, note_at; /* The floor raises the limit, and a note is due. Each may be GN_TIME_NEVER. */
    bool must_note;               /* The note is sent even if the neighbour has all frames by then. */
    bool has_lower_floor;         /* `raise_at` is a turn at the floor of a member. */
    bool is_dropped;              /* The neighbour has lost a frame, and is not awaited. */
    bool is_blocked;              /* A frame waits for the stream. */
};

/* Only window.c changes these fields. */
struct gn_gossip_flow {
    bool is_busy;   /* The feed has a source and a share of the window. Otherwise it is quiet, and uses the tree. */
    bool is_unread; /* No neighbour keeps up. */
    uint64_t limit; /* The offset up to which the feed may grow. */
    uint64_t held;  /* The cost of the frames that the slowest awaited neighbour has not acknowledged. */
    uint64_t round_end, urgent_end; /* The end of the log at the last round of notes, and at the last urgent one. */
    gn_time_us round_at;
};

/* Only repair.c changes these fields, except that notes.c clears `must_restart`. */
struct gn_gossip_repair {
    unsigned source; /* The link that has the credit, or that was asked for the frames of a quiet feed. */
    unsigned sender; /* The link that has brought the last new frame. */
    unsigned former; /* The source that was forgotten, until a new source is chosen. */
    unsigned attempts;
    uint32_t mark, owed; /* A wait ends at the number `mark`, and the source had noted `owed`. 0 means no wait. */
    uint32_t gap_noted;  /* The value of `next` at which this node last reported a gap. */
    gn_time_us marked_at;
    uint64_t marked_end;
    bool is_lacking; /* A neighbour has noted frames that this node can still get. */
    bool must_restart;
    bool was_requested; /* The last new frame has followed a request. */
};

struct gn_gossip_feed {
    struct gn_gossip_feeds *feeds;
    struct gn_list_node node;                     /* The entry in `verified` or in `unverified`. */
    struct gn_list_node noting, blocked, backlog; /* The entries in the lists with these names. */
    struct gn_timer timer;
    uint64_t key; /* The feed's name in notes. */
    struct gn_id publisher;
    uint32_t session;
    uint32_t next;              /* The next number to deliver. It is 0 until a signature has verified the feed. */
    uint32_t check;             /* The gn_gossip_kept_check of the last delivered frame, or 0. */
    unsigned named_by;          /* The link against which an unverified feed counts. */
    uint64_t end;               /* The cost of all delivered frames, which is the offset of the next frame. */
    uint32_t posts;             /* The posts of this node in those frames. */
    uint32_t confirmed;         /* The highest number that any neighbour has noted. */
    uint32_t awaited;           /* This node waits until its neighbours have noted this number. */
    uint32_t released;          /* The frames before this number are in the list `released`, or have been evicted. */
    gn_time_us advanced;        /* The time of the last delivery, or of the feed's creation. */
    gn_time_us turn_at;         /* While a local program is slow, the next frame waits until this time. */
    uint64_t credit_end;        /* The offset at which the source's credit ends. */
    uint64_t granted_end;       /* The highest such offset so far. */
    struct gn_gossip_log log;   /* The delivered frames. */
    struct gn_gossip_log early; /* The frames that wait for their delivery. */
    struct gn_gossip_flow flow;
    struct gn_gossip_repair repair;
    struct gn_gossip_reader readers[GN_GOSSIP_FEED_LINKS];
};

struct gn_gossip_feeds {
    struct gn_list_node node; /* The entry in the list `topics` of the core. */
    struct gn_gossip_core *core;
    struct gn_gossip_peers *peers;
    struct gn_id target;
    uint64_t tag;
    struct gn_gossip_link links[GN_GOSSIP_FEED_LINKS];
    gn_time_us alone_since; /* The time at which a link was last removed. */

    /* This node knows every feed that it has received since `known_since`. */
    gn_time_us known_since;
    gn_time_us head_start;               /* The membership counts as this much older. */
    struct gn_map by_key;                /* Maps a key to a pointer to the feed. */
    struct gn_list verified, unverified; /* The longest idle feed is first. */
    size_t verified_len, busy_len;
    struct gn_map replaced[2]; /* Each maps the key of a replaced feed to its `next`. The newer map is first. */
    gn_time_us replaced_at;
    struct gn_gossip_feed *own; /* The feed in which this node publishes, or NULL. */
    struct gn_list released;    /* The acknowledged frames, except for the last frame of each feed. */
    struct gn_list spared;      /* The other frames that were cached while their feed was quiet. */

    struct gn_list noting; /* The feeds in which a note is pending. */
    struct gn_timer notes_timer;
    gn_time_us lag, lag_deviation; /* The smoothed time from a note to its frame's arrival over the tree. */
    gn_time_us parent_rtt; /* The round-trip time of the link that has brought the last frame of a quiet feed. */
    enum gn_gossip_floor local_floor; /* The rate to which a slow program holds the deliveries. */
    gn_time_us local_turn_at;

    size_t frames, cost; /* The cached frames. */
    uint64_t received, published, duplicates, delivered, missed, evicted;
};

/* Initializes a zeroed struct. `core` and `peers` must outlive it. */
void gn_gossip_feeds_init(struct gn_gossip_feeds *fs, struct gn_gossip_core *core, struct gn_gossip_peers *peers,
                          const struct gn_id *target);
void gn_gossip_feeds_fini(struct gn_gossip_feeds *fs);

/* Returns the first link from `link` on that has a neighbour, or GN_GOSSIP_NO_LINK. */
static inline unsigned gn_gossip_feeds_next_link(const struct gn_gossip_feeds *fs, unsigned link)
{
    while (link < GN_GOSSIP_NO_LINK && !fs->links[link].peer)
        link++;
    return link;
}
/* Returns the link of `peer`, which may be NULL, or GN_GOSSIP_NO_LINK. */
unsigned gn_gossip_feeds_link_of(const struct gn_gossip_feeds *fs, const struct gn_gossip_peer *peer);
/* Returns the time for which this node wants earlier frames from a new neighbour. */
gn_time_us gn_gossip_feeds_age(const struct gn_gossip_feeds *fs);

uint64_t gn_gossip_feeds_key(const struct gn_gossip_feeds *fs, const struct gn_id *publisher, uint32_t session);
struct gn_gossip_feed *gn_gossip_feeds_find(const struct gn_gossip_feeds *fs, uint64_t key);
/* Returns the `next` of a feed that a full table has replaced, or 0. */
uint32_t gn_gossip_feeds_replaced_next(const struct gn_gossip_feeds *fs, uint64_t key);
/* Creates the unverified feed that a note on `link` has named. Returns NULL at a limit, or without memory. */
struct gn_gossip_feed *gn_gossip_feeds_name(struct gn_gossip_feeds *fs, uint64_t key, unsigned link);
/* Creates or verifies the feed of a signed frame. That feed must not be verified yet. Returns NULL without memory. */
struct gn_gossip_feed *gn_gossip_feeds_start(struct gn_gossip_feeds *fs, const struct gn_gossip_frame *first);
/* Frees the unverified feeds that only the neighbour on `link` has named. */
void gn_gossip_feeds_forget_link(struct gn_gossip_feeds *fs, unsigned link);
/* Frees the frames and the feeds that have expired. */
void gn_gossip_feeds_expire(struct gn_gossip_feeds *fs);
bool gn_gossip_feeds_are_sound(const struct gn_gossip_feeds *fs);

/* Forgets what the neighbour on `link` has noted, and places it at the first frame that it is owed. */
void gn_gossip_feed_rewind(struct gn_gossip_feed *f, unsigned link);
/* Returns the next number that the neighbour needs. */
static inline uint32_t gn_gossip_reader_position(const struct gn_gossip_reader *r)
{
    return r->needs > 0 ? r->needs : r->start;
}
/* Returns the offset of the first cached frame that has `number` or a later one, or else the end of the feed. */
uint64_t gn_gossip_feed_offset(const struct gn_gossip_feed *f, uint32_t number);
/* Returns the end of the gap if this node has evicted or skipped the message `number`, and otherwise 0. */
uint32_t gn_gossip_feed_gap_end(const struct gn_gossip_feed *f, uint32_t number);
/* Returns the number of this node's cached posts from `number` on. */
uint32_t gn_gossip_feed_count_posts(const struct gn_gossip_feed *f, uint32_t number);
/* Makes the feed's timer due. May be called between steps. */
void gn_gossip_feed_wake(struct gn_gossip_feed *f);

/* Copies a verified frame that the feed lacks into `early`. Returns NULL without memory. */
struct gn_gossip_kept *gn_gossip_feed_keep(struct gn_gossip_feed *f, const struct gn_gossip_frame *frame,
                                           const struct gn_id *id, struct gn_slice bytes);
/* Delivers the first frame of `early`, and reports the skipped numbers. After GN_E_NO_MEMORY, the frame is gone. */
enum gn_err gn_gossip_feed_deliver(struct gn_gossip_feed *f);
/* Lets the frames before `offset` be evicted first. */
void gn_gossip_feed_release(struct gn_gossip_feed *f, uint64_t offset);
/* Lets the other frames of a quiet feed be evicted last. */
void gn_gossip_feed_spare(struct gn_gossip_feed *f);
/* Frees the first frame of `log`, which must not be empty. */
void gn_gossip_feed_evict(struct gn_gossip_feed *f);

#endif
