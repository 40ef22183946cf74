/* rpc/redis/command.h - the tables of commands, and the data that a command receives. */
#ifndef GN_RPC_REDIS_COMMAND_H
#define GN_RPC_REDIS_COMMAND_H

#include "rpc/redis/batch.h"

#define GN_REDIS_NAME_MAX 128U
#define GN_REDIS_SYNTAX_ERROR "ERR syntax error"
#define GN_REDIS_INTEGER_ERROR "ERR value is not an integer or out of range"
#define GN_REDIS_ARITY_ERROR "ERR wrong number of arguments for '%s' command"
#define GN_REDIS_DATABASE_ERROR "ERR DB index is out of range: expected 0. The user name selects the space"
#define GN_REDIS_VERSION "7.0.0" /* Clients choose their commands by this number. */

enum gn_redis_flag {
    GN_REDIS_BATCHED = 1U, /* The command changes nothing but the batch, so it can be repeated, or be part of MULTI. */
    GN_REDIS_WRITES = 2U,
    GN_REDIS_BEFORE_AUTH = 4U,
    GN_REDIS_WHILE_SUBSCRIBED = 8U, /* The command is allowed for a RESP2 subscriber. */
    GN_REDIS_NOT_QUEUED = 16U,      /* The command also runs immediately after MULTI. */
    GN_REDIS_NO_DATABASE = 32U,     /* The command does not depend on the selected database. */
    GN_REDIS_PRIMARY = 1U << 6U,    /* The command requires the primary mode. */
    /* These flags distinguish the commands that share a function. */
    GN_REDIS_MILLISECONDS = 1U << 7U,
    GN_REDIS_ABSOLUTE = 1U << 8U,
    GN_REDIS_PATTERNS = 1U << 9U,
    GN_REDIS_SUBTRACTS = 1U << 10U,
    GN_REDIS_IF_ABSENT = 1U << 11U,
    /* COMMAND reports which arguments are keys. The last of these flags that is set applies. */
    GN_REDIS_ONE_KEY = 1U << 12U,
    GN_REDIS_TWO_KEYS = 1U << 13U,
    GN_REDIS_ALL_KEYS = 1U << 14U,
    GN_REDIS_PAIRS = 1U << 15U,
    GN_REDIS_KEYSPACE = 1U << 16U,            /* The command uses keys that its arguments do not name. */
    GN_REDIS_CONDITIONAL = 1U << 17U,         /* The command needs the turn of its keys (turn.h). */
    GN_REDIS_CONDITIONAL_OPTIONS = 1U << 18U, /* The command is SET, which needs the turn only with some options. */
    GN_REDIS_RENEWS = 1U << 19U,       /* The command sets an expiry, and is conditional unless that is all it does. */
    GN_REDIS_COUNTED_KEYS = 1U << 20U, /* The second argument is the number of keys that follow it. */
    GN_REDIS_ALONE = 1U << 21U,        /* The command can be part of MULTI, but shares no commit in a pipeline. */
};
#define GN_REDIS_FIRST_COUNTED_KEY 3U

/* A client that asks to cache a reply receives an invalidation directly after that reply. */
enum gn_redis_caching { GN_REDIS_NOT_CACHING, GN_REDIS_CACHING_REQUESTED, GN_REDIS_CACHING_NEXT };

/* The state of publisher.c while it sends the messages of a group. */
struct gn_redis_publisher {
    struct gn_api_call call;
    struct gn_redis_context *context;
    size_t reply_at;  /* The original position of the current message's reply. */
    size_t shortened; /* The bytes that failed messages have removed from the replies. */
};

struct gn_redis_context {
    const struct gn_redis_command *command;
    const struct gn_slice *args; /* args[0] is the command's name. */
    size_t len;
    struct gn_resp_writer reply;
    struct gn_redis_batch batch;
    struct gn_redis_backend *backend;
    const struct gn_redis_command *(*find_command)(struct gn_slice name); /* Returns NULL for an unknown name. */
    struct gn_redis_login login;
    struct gn_redis_listing *listing; /* The unfinished KEYS or DBSIZE, or NULL. */
    struct gn_redis_publisher publisher;
    enum gn_redis_caching caching;
    int64_t id;
    char name[GN_REDIS_NAME_MAX + 1U]; /* The name from CLIENT SETNAME. */
};

struct gn_redis_command {
    const char *name; /* NULL ends a table. */
    void (*run)(struct gn_redis_context *c);
    unsigned min, max; /* The number of words, including the name. A `max` of 0 means any number. */
    unsigned flags;
};

extern const struct gn_redis_command gn_redis_string_commands[];
extern const struct gn_redis_command gn_redis_update_commands[];
extern const struct gn_redis_command gn_redis_info_commands[];
extern const struct gn_redis_command gn_redis_listing_commands[];
extern const struct gn_redis_command gn_redis_handshake_commands[];

/* Reads the next page of c->listing, and finishes `call`. Ends the listing after its last page, or after a failure. */
void gn_redis_continue_listing(struct gn_redis_context *c, struct gn_api_call *call);
/* Replies with an error if it returns false. */
bool gn_redis_parse_integer(struct gn_redis_context *c, int64_t *out, struct gn_slice text);
/* Runs COMMAND. `tables` ends with NULL. */
void gn_redis_describe_commands(struct gn_redis_context *c, const struct gn_redis_command *const *tables);
/* Replies to a command that is in no table, and gives the reason if Redis has that command. */
void gn_redis_refuse(struct gn_resp_writer *reply, struct gn_slice name);

#endif
