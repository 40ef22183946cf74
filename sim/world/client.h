/* sim/world/client.h - an HTTP/1.1 client for the control API. The users reach the nodes only through this API. */
#ifndef GN_SIM_WORLD_CLIENT_H
#define GN_SIM_WORLD_CLIENT_H

#include <jansson.h>

#include "base/slice.h"
#include "sim/world/system/scheduler.h"

struct request;

struct response {
    unsigned node;
    unsigned status; /* 0 if the node was not running, or closed the connection before the response was complete. */
    struct gn_slice body;
    json_t *json; /* The parsed body, or NULL. */
};

struct call {
    unsigned node;
    json_t *json;          /* A JSON request body, which the client takes. May be NULL. */
    struct gn_slice bytes; /* A binary request body, which the client copies. */
    uint64_t if_version;   /* If not 0, the client sends this version in an If-Match header. */
    bool if_absent;        /* The client sends the header "If-None-Match: *". */
    bool is_remote;        /* The client runs on another machine, and uses the TCP listener. */
    bool may_fail;         /* The node's disk may fail, so the status 500 does not end the run. */
    bool is_detached;      /* The caller ignores the result of client_send, so the request can be freed. */
    /* If set, the client requests a stream and passes each line to this function. */
    void (*on_line)(void *context, json_t *line);
    void (*on_done)(void *context, const struct response *r); /* Called once, from the scheduler. May be NULL. */
    void *context;
};

/* Sends the request "METHOD /path". A status of 500 ends the run, because it indicates an internal error. */
struct request *client_send(const struct call *call, const char *format, ...) WORLD_PRINTF(2, 3);
/* Ends the program that sent the request, without a callback. With `is_silent`, the connection is never closed. A
 * remote client's machine has then lost power, and a local client is a proxy whose own client has vanished. */
void client_abandon(struct request *r, bool is_silent);
/* Like client_send, but runs the world until the response has arrived. The response is valid until the next call. This
 * function must not be called from an event. */
const struct response *client_wait(const struct call *call, const char *format, ...) WORLD_PRINTF(2, 3)
    __attribute__((returns_nonnull));
/* Returns a request that is still waiting for its response, and sets *node. Returns NULL if only streams are open. */
const char *client_pending(unsigned *node);

/* These functions read a field of a JSON object, and return "" or 0 if the field is missing. */
const char *text_field(const json_t *object, const char *name) __attribute__((returns_nonnull));
uint64_t number_field(const json_t *object, const char *name);

#endif
