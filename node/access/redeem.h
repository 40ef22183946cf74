/* node/access/redeem.h - exchanges an invitation for a ticket before a join. */
#ifndef GN_NODE_ACCESS_REDEEM_H
#define GN_NODE_ACCESS_REDEEM_H

#include "node/state.h"

/* A join that needs a ticket. */
struct gn_api_join {
    const char *scheme; /* The prefix of the invitation and of the ticket, such as "ghostspace:". */
    /* Joins with `ticket`, and finishes `call`. The strings are valid until the function returns. */
    void (*run)(struct gn_node *n, struct gn_api_call *call, const char *ticket, const char *const *texts, size_t len);
    /* Fails `call` and returns false if the join of `space` cannot succeed with any ticket. May be NULL. */
    bool (*check)(struct gn_node *n, struct gn_api_call *call, const struct gn_id *space, const char *const *texts,
                  size_t len);
    const char *const *texts; /* The other strings of the request, which are passed to `run`. */
    size_t len;
    bool must_be_reader; /* The user has agreed only to receive, so a ticket that can write is refused. */
    bool is_offer;       /* The user knows the invitation only as an offer, so messages use that word. */
};

/* Returns false and does nothing unless `text` is an invitation. Otherwise takes over `call`, copies `join`, and
 * requests the ticket from the issuer unless a local check fails. Then calls join->run or fails the call. `text` may be
 * NULL. */
bool gn_api_redeem(struct gn_node *n, struct gn_api_call *call, const char *text, const struct gn_api_join *join);

#endif
