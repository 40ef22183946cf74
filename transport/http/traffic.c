/* transport/http/traffic.c - counts the connections, bytes and WebSockets of a server, and adds up those of its
 * threads.
 */
#include "transport/http/traffic.h"

void gn_http_traffic_publish(struct gn_http_traffic *t)
{
    t->counts[GN_HTTP_TRAFFIC_OPEN] = t->counters->connections;
    t->counts[GN_HTTP_TRAFFIC_ACCEPTED] = t->counters->accepted;
    t->counts[GN_HTTP_TRAFFIC_REJECTED] = t->counters->rejected;
    t->counts[GN_HTTP_TRAFFIC_BYTES_IN] = t->counters->bytes_in;
    t->counts[GN_HTTP_TRAFFIC_BYTES_OUT] = t->counters->bytes_out;
    for (size_t i = 0; t->sum && i < GN_HTTP_TRAFFIC_KINDS; i++) {
        t->sum->counts[i] += t->counts[i] - t->published[i]; /* A gauge that has fallen wraps around correctly. */
        t->published[i] = t->counts[i];
    }
}

void gn_http_traffic_read(struct gn_http_traffic *t, uint64_t out[GN_HTTP_TRAFFIC_KINDS])
{
    /* Publishing first ensures that a later scrape on another thread never sees a counter fall. */
    gn_http_traffic_publish(t);
    for (size_t i = 0; i < GN_HTTP_TRAFFIC_KINDS; i++)
        out[i] = t->sum ? t->sum->counts[i] : t->counts[i];
}
