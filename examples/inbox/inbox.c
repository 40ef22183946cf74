/* examples/inbox/inbox.c - receives files from peers over streams. Usage: inbox FOLDER
 *
 * The program prints a ticket, and stores the bytes of each stream in a numbered file in the current directory. A file
 * is kept only if its stream was complete.
 */
#include <fcntl.h>
#include <ghostnet/peer.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

/* Copies the stream to the file `name`. Returns false if the file is incomplete. */
static bool store(struct gn_peer_op *stream, int fd, const char *name)
{
    char data[65536];
    ssize_t len = -1;
    const int file = open(name, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (file < 0)
        return false;
    while ((len = read(fd, data, sizeof data)) > 0 && write(file, data, (size_t)len) == len)
        continue;
    /* read also returns 0 if the sender has crashed, so only the stream's result proves that nothing is missing. */
    const bool complete = len == 0 && gn_peer_stream_result(stream, NULL, GN_PEER_STREAM_INPUT, 0) == GN_OK;
    if (close(file) == 0 && complete)
        return true;
    (void)unlink(name);
    return false;
}

/* Serves one caller at a time until a call fails, and leaves that call's message in `why`. */
static void serve(struct gn_peer_op *listener, char *why)
{
    char caller[GN_PEER_KEY_MAX], name[32];
    struct gn_peer_op *stream = NULL;
    unsigned number = 0;
    for (int fd; gn_peer_accept(listener, why, &stream, &fd, caller, -1) == GN_OK;) {
        do
            (void)snprintf(name, sizeof name, "upload-%u", ++number);
        while (access(name, F_OK) == 0);
        const bool stored = store(stream, fd, name);
        (void)printf("%s %s from %s\n", stored ? "stored" : "discarded", name, caller);
        (void)fflush(stdout);
        if (stored && send(fd, "stored\n", 7, MSG_NOSIGNAL) == 7 && shutdown(fd, SHUT_WR) == 0 &&
            gn_peer_stream_result(stream, why, GN_PEER_STREAM_BOTH, -1) != GN_OK)
            (void)fprintf(stderr, "inbox: %s\n", why);
        gn_peer_op_free(stream); /* This aborts the stream unless it is complete. */
        (void)close(fd);
    }
}

int main(int argc, char **argv)
{
    char why[GN_PEER_WHY_MAX] = "usage: inbox FOLDER", *ticket = NULL;
    struct gn_peer *peer = NULL;
    struct gn_peer_op *listener = NULL;
    struct gn_peer_config config;
    gn_peer_config_init(&config);
    config.data_dir = argv[1];
    config.listen = getenv("LISTEN");
    if (argc == 2 && !gn_peer_new(&peer, why, &config) &&
        !gn_peer_listen(peer, why, &listener, "inbox", NULL, GN_PEER_LISTEN_TICKETS) &&
        !gn_peer_service_ticket(peer, why, &ticket, "inbox", "default", 0)) {
        (void)puts(ticket);
        (void)fflush(stdout);
        serve(listener, why);
    }
    (void)fprintf(stderr, "inbox: %s\n", why);
    free(ticket);
    gn_peer_op_free(listener);
    (void)gn_peer_close(peer);
    return 1;
}
