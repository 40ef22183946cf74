/* rpc/api/codes.h - requests and results for sending, receiving and pairing with a short code. */
#ifndef GN_RPC_API_CODES_H
#define GN_RPC_API_CODES_H

#include <stddef.h>
#include <stdint.h>

#include "base/id.h"

#define GN_API_CODE_ACTIONS "send|receive|pair"
#define GN_API_CODE_STATES "running|asking|done|failed|cancelled"
#define GN_API_CODE_PATHS_MAX 64U
#define GN_API_CODES_RUNNING_MAX 4U
#define GN_API_CODES_MAX 16U /* Maximum number of listed exchanges. The oldest finished exchange is dropped first. */

enum gn_api_code_action { GN_API_CODE_SEND, GN_API_CODE_RECEIVE, GN_API_CODE_PAIR };
enum gn_api_code_state {
    GN_API_CODE_RUNNING,
    GN_API_CODE_ASKING,
    GN_API_CODE_DONE,
    GN_API_CODE_FAILED,
    GN_API_CODE_CANCELLED
};

struct gn_api_code_start {
    enum gn_api_code_action action;
    const char *const *paths; /* The absolute paths to send, or the one directory to receive into. */
    size_t paths_len;
    const char *code; /* The unvalidated code of the other side, or NULL to create a code. */
    const char *name; /* The unvalidated name that a pairing suggests for this machine, or NULL. */
    const char *via;  /* The unvalidated address of a public node that both sides can reach, or NULL. */
    bool internet;    /* The user agrees to the use of the Mainline DHT. */
    bool is_on_tcp;   /* The request did not arrive on the Unix socket. */
};

/* One run of `send`, `receive` or `pair`. A text is empty if it does not apply. */
struct gn_api_code {
    uint64_t id;
    enum gn_api_code_action action;
    enum gn_api_code_state state;
    const char *const *paths;
    size_t paths_len;
    const char *code;  /* The code for the other side, while the exchange runs. */
    const char *stage; /* The current activity, such as "waiting for the receiver". */
    uint64_t done, total;
    const char *question;
    uint64_t question_id;
    const char *const *messages; /* The latest messages and warnings, oldest first. */
    size_t messages_len;
    const char *error;
    struct gn_id peer; /* The paired machine, or zero. */
    bool restart;      /* A pairing has saved a new network, which the node joins when it restarts. */
};
struct gn_api_codes {
    const struct gn_api_code *items;
    size_t len;
};

struct gn_api_code_answer {
    uint64_t id;
    uint64_t question_id;
    bool accept;
};

#endif
