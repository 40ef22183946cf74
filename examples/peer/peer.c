/* examples/peer/peer.c - a node that is embedded in a program. Usage: peer ID@HOST:PORT FILE LINK */
#include <ghostnet/ghostnet.h>
#include <stdio.h>
#include <stdlib.h>

static enum gn_err use_peer(struct gn_peer *peer, char *why, char **argv)
{
    char key[GN_PEER_KEY_MAX], *value = NULL, *link = NULL;
    size_t len = 0;
    enum gn_err err = gn_peer_join(peer, why, argv[1]);
    if (!err)
        err = gn_peer_put(peer, why, key, "hello", 5);
    if (!err)
        err = gn_peer_get(peer, why, &value, &len, key);
    if (!err)
        err = gn_peer_share(peer, why, &link, argv[2]);
    if (!err)
        err = gn_peer_fetch(peer, why, argv[3], ".");
    if (!err && printf("%s is %s\n%s\n", key, value, link) > 0 && fflush(stdout) == 0)
        (void)getchar(); /* Other nodes can download the file while the peer is open. */
    free(value);
    free(link);
    return err;
}

int main(int argc, char **argv)
{
    char why[GN_PEER_WHY_MAX] = "usage: peer ID@HOST:PORT FILE LINK";
    struct gn_peer *peer = NULL;
    struct gn_peer_config config;
    gn_peer_config_init(&config);
    config.data_dir = "peer-data";
    config.listen = "127.0.0.1:0"; /* Omit this line to listen on all interfaces. */
    enum gn_err err = argc == 4 ? gn_peer_new(&peer, why, &config) : GN_E_INVALID;
    if (!err)
        err = use_peer(peer, why, argv);
    if (err)
        (void)fprintf(stderr, "peer: %s\n", why);
    (void)gn_peer_close(peer);
    return err ? 1 : 0;
}
