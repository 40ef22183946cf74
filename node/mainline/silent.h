/* node/mainline/silent.h - spaces out the queries to addresses that have stopped responding.
 *
 * The DHT, the spaces and the path searches each retry a lost peer, which together can cost tens of megabytes a day.
 * After 30 s of silence, the pause between two queries to an address grows with the duration of that silence. It stops
 * growing when all silent addresses together get one query every 30 s. Bootstrap addresses have a separate share of
 * the same size, so that absent peers do not delay the return to a server.
 */
#ifndef GN_NODE_MAINLINE_SILENT_H
#define GN_NODE_MAINLINE_SILENT_H

#include "base/addr.h"
#include "base/time.h"

#define GN_SILENT_MAX 256U /* A full table replaces the address that has been unused for the longest time. */

/* A zeroed struct is an empty table. */
struct gn_silent {
    struct gn_silent_addr {
        struct gn_addr addr;
        gn_time_us since;   /* Time of the first query without a response. */
        gn_time_us used_at; /* Time of the latest query, even if that query was dropped. */
        gn_time_us sent_at;
        uint8_t credit; /* Number of retries that need no pause. */
        bool is_bootstrap;
    } addrs[GN_SILENT_MAX];
    size_t len;
};

enum gn_silent_result {
    GN_SILENT_SEND,  /* The address is not known to be silent. */
    GN_SILENT_RETRY, /* The address is silent, and its pause has ended. */
    GN_SILENT_DROP,
};

/* Records a query to `to`, and decides whether the query is sent. */
enum gn_silent_result gn_silent_admit(struct gn_silent *s, const struct gn_addr *to, bool is_bootstrap, gn_time_us now);
/* Removes an address from which a packet has arrived. */
void gn_silent_remove(struct gn_silent *s, const struct gn_addr *addr);
/* Allows a few immediate retries to `addr`, or to every address if `addr` is NULL. */
void gn_silent_renew(struct gn_silent *s, const struct gn_addr *addr);

#endif
