/* rpc/api/space_topics.h - requests, results and events for the topics that belong to a space. */
#ifndef GN_RPC_API_SPACE_TOPICS_H
#define GN_RPC_API_SPACE_TOPICS_H

#include <string.h>

#include "base/utf8.h"
#include "rpc/api/topics.h"

#define GN_API_SPACE_MESSAGE_MAX 15360U        /* The rest of a gossip message holds the topic's name and the permit. */
#define GN_API_SPACE_LONG_MESSAGE_MAX 1048576U /* The limit in a space with large values. */
#define GN_API_TOPIC_UNREAD_MAX ((size_t)32 << 20) /* A program may fall behind as far as a node may. */
#define GN_API_TOPIC_INVALID "invalid topic name: expected 1 to 255 bytes of UTF-8"
#define GN_API_TOPIC_OUTAGE "the connection to the last neighbour has failed, so messages may be lost"

struct gn_api_space_publish {
    struct gn_id space;
    struct gn_slice topic, data;
    bool is_prompt; /* The message waits only for a member that makes progress, and for at most 2 s. */
};
struct gn_api_space_subscribe {
    struct gn_id space;
    struct gn_slice topic; /* A name, or a pattern of rpc/redis/pattern.h. A pattern also matches its own text. */
    bool is_literal;       /* `topic` is not a pattern, even if it has special characters. */
    bool is_bulk;          /* The client has many subscriptions, so it must not use the reserve of the space. */
    bool wants_losses;     /* Each loss in the space is reported immediately, as an event with `missed`. */
};
struct gn_api_audience {
    size_t subscribers; /* The matching subscriptions on this node. */
    size_t neighbours;  /* The neighbours through which a subscriber may be reached. */
};

static inline bool gn_api_space_topic_is_valid(struct gn_slice topic)
{
    return topic.len > 0 && topic.len <= GN_API_TOPIC_MAX && gn_utf8_is_text(topic.data, topic.len);
}

/* Removes the first line from `text`, which must not be empty, and returns that line without its LF or CRLF. */
static inline struct gn_slice gn_api_take_line(struct gn_slice *text)
{
    const uint8_t *start = text->data, *end = memchr(start, '\n', text->len);
    const size_t len = end ? (size_t)(end - start) : text->len;
    *text = end ? gn_slice_of(end + 1, text->len - len - 1U) : gn_slice_of(start + len, 0);
    return gn_slice_of(start, end && len > 0 && end[-1] == '\r' ? len - 1U : len);
}

#endif
