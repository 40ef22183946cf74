/* node/files/channel.h - a stream to one provider of files: requests out, replies in, ranges verified and written.
 *
 * Life: gn_files_channel_new .. freed by itself after the stream's end, when the last work of its ranges is done.
 * Threads: the loop's; works run on the pool. Purity: none.
 */
#ifndef GN_NODE_FILES_CHANNEL_H
#define GN_NODE_FILES_CHANNEL_H

#include "node/files/part.h"
#include "overlay/files/fetch.h"
#include "overlay/files/wire.h"

struct gn_files_channels; /* what all of them share */
struct gn_files_channel;

enum gn_files_channel_event_type {
    GN_FILES_CHANNEL_UP,      /* it stands: requests may go */
    GN_FILES_CHANNEL_ARRIVED, /* `bytes`, that are read now */
    /* They are read. err: the provider lied, or (no error of a peer) we have failed. `moving`: in the middle of a
     * range. `idle`: no need to ask for more just now. */
    GN_FILES_CHANNEL_READ,
    GN_FILES_CHANNEL_INFO,    /* what it has of `file` */
    GN_FILES_CHANNEL_REFUSED, /* it does not send what `op` asked for, of `file` and `range`: `status` */
    GN_FILES_CHANNEL_RANGE,   /* `bytes` of it are verified and written. `ended`: err says how, and nothing follows */
    GN_FILES_CHANNEL_LOST,    /* err; not after gn_files_channel_close. It is not to be used any more */
    GN_FILES_CHANNEL_FREED,   /* the last event */
};

struct gn_files_channel_event {
    enum gn_files_channel_event_type type;
    uint32_t provider, file, range; /* the owner's numbers */
    uint64_t bytes;
    enum gn_err err;
    bool moving, idle, ended;
    bool too_old;       /* LOST: the provider is of an earlier release, and does not understand blind requests */
    uint8_t op, status; /* overlay/files/wire.h */
    const struct gn_file_wire_info *info;
    const struct gn_contact *other; /* REFUSED with ELSEWHERE: the downloader that has the range */
};

/* Hears of everything from the loop. Inside of it the owner may do all but free itself. */
typedef void (*gn_files_channel_fn)(void *owner, const struct gn_files_channel_event *ev);

GN_MUST_CHECK enum gn_err gn_files_channels_new(struct gn_files_channels **out, const struct gn_files_env *env,
                                                struct gn_files_pool *pool, struct gn_files_parts *parts);
void gn_files_channels_free(struct gn_files_channels *all); /* a quiet one */

/* Gives out. UNSUPPORTED: a host without links. NO_MEMORY, errors of gn_links_open. */
GN_MUST_CHECK enum gn_err gn_files_channel_new(struct gn_files_channel **out, struct gn_files_channels *all,
                                               const struct gn_contact *peer, uint32_t provider, gn_files_channel_fn fn,
                                               void *owner);
/* Makes later requests carry the content id itself, as providers of earlier releases require. Call it only for a
 * provider that is known to have the id. By default requests are blind (overlay/files/discovery.h). */
void gn_files_channel_reveal(struct gn_files_channel *c);
/* Closes it: only RANGE and OVER come still, for what threads have of it. */
void gn_files_channel_close(struct gn_files_channel *c);
bool gn_files_channel_up(const struct gn_files_channel *c);
bool gn_files_channel_owes(const struct gn_files_channel *c);      /* a reply */
bool gn_files_channel_owes_data(const struct gn_files_channel *c); /* a reply to a request for a range */
/* It is not the provider that is slow: bytes of it wait for our threads or a limit, or its connection is busy with
 * other transfers of ours. */
bool gn_files_channel_is_excused(const struct gn_files_channel *c, gn_time_us now);
/* Like gn_files_channel_query, but the availability is reported by block if the provider supports that. */
GN_MUST_CHECK enum gn_err gn_files_channel_query_blocks(struct gn_files_channel *c, uint32_t file,
                                                        const struct gn_id *content);
/* Asks for what it has of a file. FULL, errors of gn_link_write. */
GN_MUST_CHECK enum gn_err gn_files_channel_query(struct gn_files_channel *c, uint32_t file,
                                                 const struct gn_id *content);
/* The same, and that all of it stays there for GN_FILE_WIRE_PROMISE: see info->promised. A node that does not know the
 * question ends the stream. */
GN_MUST_CHECK enum gn_err gn_files_channel_query_promise(struct gn_files_channel *c, uint32_t file,
                                                         const struct gn_id *content);
/* Requests the first block of a file whose unconfirmed length is `length`, directly after the channel's only pending
 * request. The reply is buffered. It is verified and written only if the next request is gn_files_channel_request for
 * the same leaves, and is discarded otherwise. Does nothing if the channels have too much memory in such buffers. */
void gn_files_channel_prefetch(struct gn_files_channel *c, const struct gn_id *content, uint64_t length);
/* Requests the missing leaves of a range, which has gn_files_part_range_leaves leaves. With `may_refer`, the provider
 * may reply ELSEWHERE. If the leaves were prefetched, events can be reported before this function returns. Returns
 * GN_E_EXISTS if no leaf is missing. Returns GN_E_CANCELLED if other leaves were prefetched; the caller should then
 * replace the channel, which cancels the prefetch. */
GN_MUST_CHECK enum gn_err gn_files_channel_request(struct gn_files_channel *c, const struct gn_files_part *g,
                                                   uint32_t file, uint32_t range, bool may_refer);
/* Fills `out` with the timing of the channel's connection, and the number of requests that its provider accepts. */
void gn_files_channel_path(const struct gn_files_channel *c, struct gn_fetch_path *out);

#endif
