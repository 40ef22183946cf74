/* examples/tutorials/tally/tally.c - counts the votes of other nodes.
 *
 * docs/library/peer-program.md explains this program.
 */
#include <ghostnet/peer.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#define SERVICE "tally.1" /* An incompatible version of the protocol would get a new name. */
#define MESSAGE_MAX 256
#define TIMEOUT_MS 30000
#define VOTERS_MAX 1000
#define WORKERS 8

struct stream {
    struct gn_peer_op *op;
    int fd;
    char why[GN_PEER_WHY_MAX]; /* The message of the last error. */
};

static bool fail(struct stream *s, const char *why)
{
    snprintf(s->why, sizeof s->why, "%s", why);
    return false;
}

/* ---- Messages ---- */

static bool receive_message(struct stream *s, char text[MESSAGE_MAX])
{
    size_t len = 0;
    while (len < MESSAGE_MAX) {
        if (poll(&(struct pollfd){.fd = s->fd, .events = POLLIN}, 1, TIMEOUT_MS) != 1)
            return fail(s, "the other node has sent nothing for 30 seconds");
        ssize_t got = read(s->fd, text + len, MESSAGE_MAX - len);
        if (got <= 0) {
            text[len] = '\0';
            return gn_peer_stream_result(s->op, s->why, GN_PEER_STREAM_INPUT, 0) == GN_OK;
        }
        len += (size_t)got;
    }
    return fail(s, "the message is longer than 255 bytes");
}

static bool send_message(struct stream *s, const char *text)
{
    size_t len = strlen(text);
    if (send(s->fd, text, len, MSG_NOSIGNAL) != (ssize_t)len || shutdown(s->fd, SHUT_WR) != 0)
        return fail(s, "the stream has failed");
    return true;
}

static void end_stream(struct stream *s, bool succeeded)
{
    if (!succeeded || gn_peer_stream_result(s->op, s->why, GN_PEER_STREAM_BOTH, TIMEOUT_MS) != GN_OK)
        fprintf(stderr, "tally: %s\n", s->why);
    gn_peer_op_free(s->op);
    if (s->fd >= 0)
        close(s->fd);
}

/* ---- Requests ---- */

static pthread_mutex_t votes_mutex = PTHREAD_MUTEX_INITIALIZER;
static struct {
    char voter[GN_PEER_KEY_MAX], choice[MESSAGE_MAX];
} votes[VOTERS_MAX];

static const char *vote(const char *voter, const char *choice)
{
    for (size_t i = 0; i < VOTERS_MAX; i++) {
        if (!votes[i].voter[0] || strcmp(votes[i].voter, voter) == 0) {
            snprintf(votes[i].voter, sizeof votes[i].voter, "%s", voter);
            snprintf(votes[i].choice, sizeof votes[i].choice, "%s", choice);
            return "ok";
        }
    }
    return "error too many voters";
}

static unsigned count(const char *choice)
{
    unsigned sum = 0;
    for (size_t i = 0; i < VOTERS_MAX && votes[i].voter[0]; i++)
        sum += strcmp(votes[i].choice, choice) == 0;
    return sum;
}

static bool respond(struct stream *s, const char *caller, const char *request)
{
    char response[MESSAGE_MAX] = "error expected 'vote CHOICE' or 'count CHOICE'";
    pthread_mutex_lock(&votes_mutex);
    if (strncmp(request, "vote ", 5) == 0)
        snprintf(response, sizeof response, "%s", vote(caller, request + 5));
    else if (strncmp(request, "count ", 6) == 0)
        snprintf(response, sizeof response, "ok %u", count(request + 6));
    pthread_mutex_unlock(&votes_mutex);
    return send_message(s, response);
}

/* ---- The server ---- */

static void *run_worker(void *listener)
{
    char caller[GN_PEER_KEY_MAX], request[MESSAGE_MAX];
    struct stream s;
    while (gn_peer_op_wait(listener, NULL, 0) == GN_E_AGAIN) { /* The listener is still running. */
        if (gn_peer_accept(listener, s.why, &s.op, &s.fd, caller, -1) == GN_OK)
            end_stream(&s, receive_message(&s, request) && respond(&s, caller, request));
    }
    return NULL;
}

static bool serve(struct gn_peer *peer)
{
    char why[GN_PEER_WHY_MAX], *ticket;
    struct gn_peer_op *listener;
    if (gn_peer_listen(peer, why, &listener, SERVICE, NULL, GN_PEER_LISTEN_TICKETS) ||
        gn_peer_service_ticket(peer, why, &ticket, SERVICE, "voters", 0)) {
        fprintf(stderr, "tally: %s\n", why);
        gn_peer_op_free(listener);
        return false;
    }

    sigset_t stop;
    sigemptyset(&stop);
    sigaddset(&stop, SIGINT);
    sigaddset(&stop, SIGTERM);
    pthread_sigmask(SIG_BLOCK, &stop, NULL); /* The workers inherit this mask. */
    puts(ticket);
    fflush(stdout);
    free(ticket);

    pthread_t workers[WORKERS];
    int started = 0, number;
    while (started < WORKERS && pthread_create(&workers[started], NULL, run_worker, listener) == 0)
        started++;
    if (started > 0)
        sigwait(&stop, &number);
    else
        fputs("tally: cannot start a thread\n", stderr);
    gn_peer_op_cancel(listener);
    for (int i = 0; i < started; i++)
        pthread_join(workers[i], NULL);
    gn_peer_op_free(listener);
    return started > 0;
}

/* ---- The client ---- */

static bool call(struct gn_peer *peer, const char *ticket, const char *request)
{
    char response[MESSAGE_MAX];
    struct stream s;
    bool answered = gn_peer_dial(peer, s.why, &s.op, &s.fd, ticket, SERVICE) == GN_OK && send_message(&s, request) &&
                    receive_message(&s, response);
    end_stream(&s, answered);
    if (answered)
        puts(response);
    return answered && strncmp(response, "ok", 2) == 0;
}

int main(int argc, char **argv)
{
    char why[GN_PEER_WHY_MAX];
    struct gn_peer_config config;
    struct gn_peer *peer;
    const char *bootstrap = getenv("TALLY_BOOTSTRAP");
    bool succeeded = false;
    if (argc != 2 && argc != 4) {
        fputs("usage: tally FOLDER [TICKET REQUEST]\n", stderr);
        return 2;
    }
    gn_peer_config_init(&config);
    config.data_dir = argv[1];
    config.listen = getenv("TALLY_LISTEN"); /* NULL selects a free port on all interfaces. */
    if (gn_peer_new(&peer, why, &config) || (bootstrap && gn_peer_join(peer, why, bootstrap)))
        fprintf(stderr, "tally: %s\n", why);
    else
        succeeded = argc == 2 ? serve(peer) : call(peer, argv[2], argv[3]);
    gn_peer_close(peer);
    return succeeded ? 0 : 1;
}
