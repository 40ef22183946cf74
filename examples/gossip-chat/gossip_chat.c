/* examples/gossip-chat/gossip_chat.c - a chat room without a server. Usage: gossip-chat NAME ROOM [ID@HOST:PORT] */
#include <ftw.h>
#include <ghostnet/peer.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct chat {
    struct gn_peer *peer;
    const char *name, *room;
    char address[GN_PEER_ADDRESS_MAX]; /* This peer's address, which starts with its id. */
    char why[GN_PEER_WHY_MAX];         /* The message of the last failed call. */
};

static volatile sig_atomic_t interrupted;

static void on_interrupt(int number)
{
    (void)number;
    interrupted = 1;
}

/* Prints the messages of other peers. Control characters are replaced, so that a peer cannot control the terminal. */
static void print_message(void *data, const struct gn_peer_message *message)
{
    const struct chat *c = data;
    const unsigned char *text = message->data;
    if (strncmp(message->publisher, c->address, strlen(message->publisher)) == 0)
        return;
    for (size_t i = 0; i < message->len; i++)
        (void)putchar(text[i] < ' ' || text[i] == 0x7f ? '?' : text[i]);
    (void)putchar('\n');
    (void)fflush(stdout);
}

/* Publishes each line of standard input until the input ends, and reports when the number of connections changes. */
static void run_chat(struct chat *c)
{
    char line[1000], text[sizeof line + 64];
    size_t reported = 0, count = 0;
    (void)setvbuf(stdin, NULL, _IONBF, 0); /* poll cannot see lines that wait in the buffer of stdin. */
    while (!interrupted) {
        if (gn_peer_topic_neighbours(c->peer, NULL, &count, c->room) == GN_OK && count != reported)
            (void)fprintf(stderr, "(%zu connections to others)\n", count);
        reported = count;
        if (poll(&(struct pollfd){.fd = 0, .events = POLLIN}, 1, 250) <= 0)
            continue;
        if (!fgets(line, sizeof line, stdin))
            return;
        const int len = snprintf(text, sizeof text, "%.60s: %.*s", c->name, (int)strcspn(line, "\n"), line);
        if (gn_peer_publish(c->peer, c->why, c->room, text, (size_t)len))
            (void)fprintf(stderr, "(%s)\n", c->why);
    }
}

static int remove_entry(const char *path, const struct stat *st, int type, struct FTW *position)
{
    (void)st;
    (void)type;
    (void)position;
    return remove(path);
}

int main(int argc, char **argv)
{
    char folder[] = "/tmp/gossip-chat-XXXXXX"; /* A temporary data folder gives each run a new identity. */
    struct gn_peer_config config;
    if (argc < 3 || argc > 4) {
        (void)fprintf(stderr, "usage: gossip-chat NAME ROOM [ID@HOST:PORT]\n");
        return 2;
    }
    if (!mkdtemp(folder)) {
        perror("gossip-chat: cannot create a folder in /tmp");
        return 1;
    }
    struct chat c = {.name = argv[1], .room = argv[2]};
    (void)sigaction(SIGINT, &(struct sigaction){.sa_handler = on_interrupt}, NULL);
    gn_peer_config_init(&config);
    config.data_dir = folder;
    config.listen = getenv("LISTEN");
    const bool failed = gn_peer_new(&c.peer, c.why, &config) || (argc == 4 && gn_peer_join(c.peer, c.why, argv[3])) ||
                        gn_peer_address(c.peer, c.why, c.address) ||
                        gn_peer_subscribe(c.peer, c.why, c.room, print_message, &c);
    if (failed) {
        (void)fprintf(stderr, "gossip-chat: %s\n", c.why);
    } else {
        (void)fprintf(stderr, "(others join with: gossip-chat NAME %s %s)\n", c.room, c.address);
        run_chat(&c);
    }
    (void)gn_peer_close(c.peer);
    (void)nftw(folder, remove_entry, 8, FTW_DEPTH | FTW_PHYS);
    return failed;
}
