/* tests/support/tls_pair.h - a TLS client and a TLS server that talk in memory.
 *
 * Life: caller's memory; begin .. end. Threads: one. Purity: not pure, tests only.
 */
#ifndef GN_TESTS_SUPPORT_TLS_PAIR_H
#define GN_TESTS_SUPPORT_TLS_PAIR_H

#include <stddef.h>
#include <stdint.h>

#include "transport/tls/tls.h"
#include "transport/tls/tls_cred.h"

struct gn_tls_side {
    struct gn_tls *tls;
    enum gn_tls_event_type end; /* MORE, or how it ended */
    bool opened;
    char reason[200];
    uint8_t got[4096]; /* the first bytes that came */
    size_t got_len;    /* all that came */
};

struct gn_tls_pair {
    struct gn_tls_side client, server;
    size_t piece; /* bytes given at a time; 0 = all */
};

/* Both credentials stay the caller's. */
void gn_tls_pair_begin(struct gn_tls_pair *p, struct gn_tls_cred *server, struct gn_tls_cred *client, const char *host,
                       struct gn_slice ticket);
void gn_tls_pair_end(struct gn_tls_pair *p);
/* Moves bytes until neither has any for the other. */
void gn_tls_pair_run(struct gn_tls_pair *p);
/* Queues a TLS 1.3 record of any content type, with at most 16 KiB. The side's handshake must be complete. */
void gn_tls_pair_forge(struct gn_tls_side *side, uint8_t type, struct gn_slice content);

#endif
