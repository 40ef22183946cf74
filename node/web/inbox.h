/* node/web/inbox.h - the batches of files that browsers have announced, and the requests that upload them.
 *
 * A visitor has at most one unfinished batch. Announcing the same list again resumes that batch, and announcing another
 * list abandons it. The inbox remembers the finished files of such a batch until a later list continues them, so that
 * they are not stored twice. The page compares the checksums of all stored bytes first.
 * docs/protocol/codes.md, "Browsers", describes the requests.
 */
#ifndef GN_NODE_WEB_INBOX_H
#define GN_NODE_WEB_INBOX_H

#include "base/id.h"
#include "node/loop/loop.h"
#include "node/web/arrivals.h"
#include "node/web/destination.h"
#include "node/web/selection.h"
#include "node/web/shortfall.h"

#define GN_WEB_BATCHES_MAX 1000U

enum gn_web_batch_state {
    GN_WEB_BATCH_WAITING, /* The user has not answered the question yet. At most one batch is waiting. */
    GN_WEB_BATCH_ACCEPTED,
    GN_WEB_BATCH_CANCELLED, /* No file is expected any more, and the visitor has announced no other list. */
    GN_WEB_BATCH_DONE,
    GN_WEB_BATCH_DECLINED,
    GN_WEB_BATCH_ABANDONED,
};

struct gn_web_batch {
    size_t number;
    enum gn_web_batch_state state;
    struct gn_id digest; /* The hash of the list, or zeros after a file has become outdated. */
    char visitor[GN_WEB_TOKEN_LEN + 1U];
    char address[GN_ADDR_TEXT_MAX];
    struct gn_web_selection selection; /* Is emptied when no request and no later list can use it. */
    size_t files_done, uploads;
    size_t arrivals; /* The number of roots that this batch has completed. */
    uint64_t stored; /* The bytes in finished files and in part files. */
};

/* The callbacks report events for the terminal. Paths and names are untrusted text. */
struct gn_web_inbox_events {
    void (*announced)(void *data, struct gn_web_batch *b); /* The owner must call gn_web_inbox_decide, now or later. */
    void (*root_stored)(void *data, const char *path, const struct gn_web_root *root);
    void (*cancelled)(void *data, bool was_waiting);
    void (*failed)(void *data, const char *name, const char *reason); /* `name` is NULL for a refused list. */
};

/* The caller zeroes the struct, sets the fields from `destination` to `data`, and calls gn_web_inbox_init. The other
 * fields are read-only for the caller. */
struct gn_web_inbox {
    struct gn_web_destination destination;
    struct gn_group *group;
    uint64_t size_max; /* The limit on the total size of all batches, including a size for their folders. */
    const struct gn_web_inbox_events *events;
    void *data;
    struct gn_web_batch *batches[GN_WEB_BATCHES_MAX];
    size_t len;
    struct gn_web_batch *waiting;
    gn_time_us next_question_at; /* New lists are refused until this time, because a waiting batch was cancelled. */
    struct gn_web_shortfall shortfall; /* Has the files of abandoned batches that no accepted batch repeats. */
    struct gn_web_arrivals arrivals;
    size_t uploads, lists; /* Numbers of running requests. */
    size_t files_done;
    bool has_unnamed_folder; /* A complete folder could not be given its final name. */
    uint64_t bytes_done;
    uint64_t folders;      /* The number of folders in all roots that have been started on the disk. */
    gn_time_us written_at; /* The time at which data last arrived. */
};

/* The sums over the accepted batches that have not ended. */
struct gn_web_inbox_pending {
    uint64_t stored, total;
    size_t files_left;
};

void gn_web_inbox_init(struct gn_web_inbox *in);
/* Abandons the accepted batches, so that `shortfall` lists their files. Returns the number of missing files. No request
 * or job may be running. */
size_t gn_web_inbox_close(struct gn_web_inbox *in);
/* Deletes the part files. No request or job may be running. */
void gn_web_inbox_fini(struct gn_web_inbox *in);
/* Responds to a request for /arrivals or below /batches. If `accepts_batches` is false, only existing batches can
 * continue. */
void gn_web_inbox_respond(struct gn_web_inbox *in, const struct gn_web_request *r, bool accepts_batches);
/* Accepts or declines the waiting batch. */
void gn_web_inbox_decide(struct gn_web_inbox *in, bool is_accepted);
struct gn_web_inbox_pending gn_web_inbox_pending(const struct gn_web_inbox *in);

#endif
