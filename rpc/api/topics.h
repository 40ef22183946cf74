/* rpc/api/topics.h - what a subscriber of a topic without neighbours hears, beside the events of rpc/api/api.h.
 *
 * Life: as in rpc/api/api.h. Threads: the loop's thread. Purity: declarations only.
 */
#ifndef GN_RPC_API_TOPICS_H
#define GN_RPC_API_TOPICS_H

#include "rpc/api/api.h"

/* Instead of a number of neighbours: there is none, and the event is the first member of a struct gn_api_topic_alone.
 */
#define GN_API_TOPIC_ALONE SIZE_MAX

struct gn_api_topic_alone {
    struct gn_api_topic_event event;
    const char *why;
};

#endif
