/* rpc/redis/session.h - runs the commands of one Redis connection in order, without any I/O.
 *
 * Consecutive commands of a pipeline share one commit, and their replies are held back until it has succeeded.
 */
#ifndef GN_RPC_REDIS_SESSION_H
#define GN_RPC_REDIS_SESSION_H

#include "rpc/redis/backend.h"

struct gn_redis_session;

enum gn_redis_state {
    GN_REDIS_READY,
    GN_REDIS_COMMITTING, /* A commit, a message or a page of a listing is pending. */
    GN_REDIS_WAITING,    /* WAIT is counting replicas, or a command awaits the replica's start. */
    GN_REDIS_ENDED,      /* No more commands run. The owner sends the remaining output, and closes the connection. */
};

/* Borrows `backend`. After `wake`, the owner must call gn_redis_session_run from the event loop. `has_given_up` returns
 * true if the client has closed its side while it was waiting for a reply. Returns NULL if allocation fails. */
struct gn_redis_session *gn_redis_session_new(struct gn_redis_backend *backend, void (*wake)(void *owner),
                                              bool (*has_given_up)(void *owner), void *owner);
/* The state must be GN_REDIS_ENDED. */
void gn_redis_session_free(struct gn_redis_session *s);

/* Returns false while enough input is buffered. */
bool gn_redis_session_wants_input(const struct gn_redis_session *s);
void gn_redis_session_receive(struct gn_redis_session *s, struct gn_slice input);
/* Runs buffered commands, and ends the session if its token is no longer valid. */
enum gn_redis_state gn_redis_session_run(struct gn_redis_session *s);
/* Returns the next bytes for the client. The session pauses while too many bytes are unsent. */
const struct gn_buffer *gn_redis_session_output(struct gn_redis_session *s);
void gn_redis_session_sent(struct gn_redis_session *s, size_t len);
bool gn_redis_session_is_authenticated(const struct gn_redis_session *s);
size_t gn_redis_session_buffer_bytes(const struct gn_redis_session *s);
/* Returns the size of the commands that have not finished. */
size_t gn_redis_session_input_bytes(const struct gn_redis_session *s);
/* Returns the number of bytes that the incomplete first command is known to lack. */
size_t gn_redis_session_missing_bytes(const struct gn_redis_session *s);
/* Records the end of a wait for the budget. If the wait has failed, the session ends with an error. */
void gn_redis_session_end_wait(struct gn_redis_session *s, bool is_granted);
/* A throttled session limits its output to about GN_RPC_BUDGET_SMALL bytes. */
void gn_redis_session_throttle(struct gn_redis_session *s, bool is_throttled);
/* Frees the unsent output, and accepts no further output. */
void gn_redis_session_discard_output(struct gn_redis_session *s);
/* Returns true if the current command or transaction has had to wait, so that its client may have given up. */
bool gn_redis_session_has_waited(const struct gn_redis_session *s);
/* Makes gn_redis_session_run cancel the wait, and reply to each remaining command with an error. */
void gn_redis_session_abandon(struct gn_redis_session *s);
/* Makes gn_redis_session_run end the session, as soon as no commit is pending. */
void gn_redis_session_end(struct gn_redis_session *s);
/* Call this if the client has stopped reading. If the input and the output are both full, the client may be blocked in
 * sending a pipeline. The session then ends with an error and discards its input, so that the client can read. */
void gn_redis_session_break_deadlock(struct gn_redis_session *s);

#endif
