/* overlay/kad/server/server_reply.h - builds the DHT server's replies within the size limit of each query.
 *
 * Each function returns an error if the outbox is full or memory runs out.
 */
#ifndef GN_OVERLAY_KAD_SERVER_SERVER_REPLY_H
#define GN_OVERLAY_KAD_SERVER_SERVER_REPLY_H

#include "overlay/kad/server/server.h"
#include "overlay/kad/server/token.h"

/* The parts of the overlay that the server uses. They do not change after the server has been created. */
struct gn_server_context {
    const struct gn_env *env;
    struct gn_overlay_counters *counters;
    struct gn_server_view view;
    bool allow_private; /* The routing table may contain private addresses, which must not be sent to public peers. */
    bool has_network_key, is_configured_server;
};

/* A decoded query, with the information that is needed to reply to it. */
struct gn_server_request {
    uint64_t reply_to;
    size_t reply_max;
    bool has_self;
    struct gn_id self; /* The requester's id, which is omitted from the returned contacts. */
    bool is_loopback;  /* The source address is a loopback address. */
    bool is_private;   /* The requester may be given private addresses. */
    bool has_token;
    uint8_t token[GN_TOKEN_BYTES];
    struct gn_msg_query q;
};

/* The records that were selected for the reply to a RECORDS query. */
struct gn_server_records {
    struct gn_slice records[GN_MSG_VALUES_MAX];
    struct gn_msg_place places[GN_MSG_VALUES_MAX];
    size_t len;
    bool more; /* More records may follow the position `last`. */
    struct gn_msg_place last;
};

/* The provider records that were selected for a page. */
struct gn_server_page {
    struct gn_slice records[GN_MSG_PAGE_MAX];
    uint64_t positions[GN_MSG_PAGE_MAX + 1U]; /* The position of each record, and that of the rest of the list. */
    size_t len;
};

/* Sends a reply with neither records nor contacts. */
enum gn_err gn_server_reply_status(const struct gn_server_context *s, struct gn_outbox *box,
                                   const struct gn_server_request *query, enum gn_msg_status status);
/* Sends a reply with as many contacts as fit, unless the query has the flag GN_MSG_NO_CONTACTS. */
enum gn_err gn_server_reply_contacts(const struct gn_server_context *s, struct gn_outbox *box,
                                     const struct gn_server_request *query, enum gn_msg_status status);
/* Sends a reply with a record, and fills the remaining space with contacts. If the record does not fit, it is
 * omitted and the status is `too_big`. */
enum gn_err gn_server_reply_record(const struct gn_server_context *s, struct gn_outbox *box,
                                   const struct gn_server_request *query, enum gn_msg_status status,
                                   enum gn_msg_status too_big, struct gn_slice record);
/* Sends a reply with as many of the provider records as fit, and reserves space for some contacts. */
enum gn_err gn_server_reply_list(const struct gn_server_context *s, struct gn_outbox *box,
                                 const struct gn_server_request *query, const struct gn_slice *records,
                                 size_t records_len);
/* Sends a reply with as many records of the page as fit and the position at which to continue, but no contacts. */
enum gn_err gn_server_reply_page(const struct gn_server_context *s, struct gn_outbox *box,
                                 const struct gn_server_request *query, const struct gn_server_page *page);
/* Sends the reply to a RECORDS query, with as many records as fit and the position at which to continue. */
enum gn_err gn_server_reply_records(const struct gn_server_context *s, struct gn_outbox *box,
                                    const struct gn_server_request *query, const struct gn_server_records *found);

#endif
