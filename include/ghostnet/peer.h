/* include/ghostnet/peer.h - a peer inside of your program: values, files and messages, without a server.
 *
 *     struct gn_peer_config config;
 *     struct gn_peer *peer;
 *     char why[GN_PEER_WHY_MAX], key[GN_PEER_KEY_MAX];
 *
 *     gn_peer_config_init(&config);
 *     config.data_dir = "peer-data";
 *     if (gn_peer_new(&peer, why, &config) || gn_peer_join(peer, why, "192.168.1.5:4747") ||
 *         gn_peer_put(peer, why, key, "hello", 5))
 *         fprintf(stderr, "%s\n", why);
 *     gn_peer_close(peer);
 *
 * Life: gn_peer_new .. gn_peer_close; a program may have several, each with a data folder of its own. The same network
 * as `ghostnet run`, and the same rules: what is put lives for two hours, what is shared is served as long as the peer
 * runs.
 *
 * Threads: any, also several at once. The network runs on a thread of the peer's own, disk work on those of libuv. A
 * call waits until it is done, and may be made in a message callback, too. Messages come one after the other on one
 * thread, which nothing else needs: a callback may take its time. No signal is handled, nothing is printed, and no
 * error ends the process.
 *
 * Errors: 0, or what went wrong (ghostnet/errors.h). `why` is filled with one line for people that names the cause and
 * mostly what to do, "" after success; NULL: no text is wanted. Options of `ghostnet run` that it names, --listen say,
 * are those of struct gn_peer_config. CLOSED and CANCELLED: another thread closes the peer.
 *
 * Purity: none.
 */
#ifndef GN_GHOSTNET_PEER_H
#define GN_GHOSTNET_PEER_H

#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <ghostnet/errors.h>

#ifdef __cplusplus
extern "C" {
#endif

#define GN_PEER_WHY_MAX 512     /* these sizes count the terminator */
#define GN_PEER_KEY_MAX 53      /* of a value */
#define GN_PEER_ADDRESS_MAX 128 /* ID@HOST:PORT */

struct gn_peer;

/* Begin with gn_peer_config_init; all but data_dir may stay as it is. Later versions add fields at the end, and
 * programs that were compiled with fewer go on to work. Borrowed during gn_peer_new. */
struct gn_peer_config {
    size_t size;          /* gn_peer_config_init sets it */
    const char *data_dir; /* holds identity, values and unfinished downloads; made if it is missing */
    const char *listen;   /* UDP, "127.0.0.1:0" say; NULL: a free port on all interfaces */
    /* More options of `ghostnet run`, such as "network=team" or "mode=client"; NULL ends them. NULL: none. */
    const char *const *options;
    unsigned join_timeout_s;  /* without an answer; 0: 3, at most 60 */
    unsigned fetch_timeout_s; /* without progress; 0: 60 */
    /* Hears what the peer logs, a line without its end, on any of the peer's threads and inside of gn_peer_new. It must
     * not call the peer. NULL: it is not wanted. */
    void (*log)(void *data, const char *line);
    void *log_data;
};

static inline void gn_peer_config_init(struct gn_peer_config *config)
{
    memset(config, 0, sizeof *config);
    config->size = sizeof *config;
}

/* Opens the data folder and the port. LOCKED: another node or peer uses the folder. IN_USE: another program has the
 * port. INVALID: an option is wrong. PERMISSION, CORRUPT, NO_SPACE, ... After an error *peer is NULL. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_peer_new(struct gn_peer **peer, char why[GN_PEER_WHY_MAX],
                                                const struct gn_peer_config *config);
/* Ends everything: calls of other threads return with CANCELLED, and no callback runs any more. No call may begin
 * after it. A callback that runs is waited for. Downloads that it interrupts go on when a peer is opened on the folder
 * again. NULL is fine. REFUSED: called in a callback; the peer stays open. */
GN_EXPORT enum gn_err gn_peer_close(struct gn_peer *peer);

/* Joins the network of another node, "ID@HOST:PORT" or "HOST:PORT"; HOST may be a name. One is enough, and once: the
 * data folder remembers others. The option "bootstrap=ADDRESS" joins as soon as that node is there, and waits for
 * nothing. TIMEOUT, UNREACHABLE: it does not answer. NOT_FOUND: no such name. INVALID. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_peer_join(struct gn_peer *peer, char why[GN_PEER_WHY_MAX], const char *address);
/* Fills address with one that others can join. It may change with the network. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_peer_address(struct gn_peer *peer, char why[GN_PEER_WHY_MAX],
                                                    char address[GN_PEER_ADDRESS_MAX]);

/* Stores a value of up to 64 KiB on the nodes closest to its key, which is its hash. Fills key. UNREACHABLE: no node
 * took it; it is kept here and published again. LIMIT: it is too long. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_peer_put(struct gn_peer *peer, char why[GN_PEER_WHY_MAX],
                                                char key[GN_PEER_KEY_MAX], const void *value, size_t len);
/* Gives *value, to be released with free(): len bytes, and a NUL behind them. NOT_FOUND: no node has it. INVALID: this
 * is no key. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_peer_get(struct gn_peer *peer, char why[GN_PEER_WHY_MAX], char **value,
                                                size_t *len, const char *key);

/* Serves a file or folder from where it lies, and gives *link, which others fetch it with; to be released with free().
 * NOT_FOUND, PERMISSION, ... */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_peer_share(struct gn_peer *peer, char why[GN_PEER_WHY_MAX], char **link,
                                                  const char *path);
/* Fetches a file or folder to path, verified; into path when that is a folder. Returns when it is there. EXISTS:
 * something else is. TIMEOUT: no peer was found that has it, or none sends. INVALID: this is no link. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_peer_fetch(struct gn_peer *peer, char why[GN_PEER_WHY_MAX], const char *link,
                                                  const char *path);

/* Says something to all subscribers of a topic: up to 16 KiB. Waits some seconds for the first of them. LIMIT. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_peer_publish(struct gn_peer *peer, char why[GN_PEER_WHY_MAX], const char *topic,
                                                    const void *data, size_t len);

/* Lives until the callback returns. Later versions add fields at the end. */
struct gn_peer_message {
    const char *topic;
    const char *publisher; /* the id of the sender, which has signed it; also our own */
    const void *data;
    size_t len;
    uint64_t missed; /* just before it: lost on the way, or while 1,024 waited for the callback */
};
typedef void (*gn_peer_message_fn)(void *data, const struct gn_peer_message *message);

/* Hears a topic, 1 to 255 bytes of UTF-8, until gn_peer_unsubscribe. EXISTS: this peer does already. FULL. */
GN_EXPORT GN_MUST_CHECK enum gn_err gn_peer_subscribe(struct gn_peer *peer, char why[GN_PEER_WHY_MAX],
                                                      const char *topic, gn_peer_message_fn fn, void *data);
/* After it fn is not called any more; one that runs on another thread is waited for. NOT_FOUND: it was not subscribed.
 */
GN_EXPORT enum gn_err gn_peer_unsubscribe(struct gn_peer *peer, char why[GN_PEER_WHY_MAX], const char *topic);

#ifdef __cplusplus
}
#endif

#endif
