/* examples/registry/registry.c - a service registry. Usage: registry FOLDER TICKET NAME ADDRESS
 *
 * The program announces a service for as long as it runs, and prints the services that appear and disappear.
 */
#include <ghostnet/peer.h>
#include <stdio.h>
#include <stdlib.h>

/* Runs until a call fails, and leaves that call's message in `why`. */
static void run_registry(struct gn_peer *peer, char *why, const char *space, const char *name, const char *address)
{
    const struct gn_peer_write service = {.key = name, .value = address, .len = strlen(address), .ttl_s = 4};
    struct gn_peer_op *hold = NULL, *watch = NULL;
    enum gn_err err = gn_peer_kv_hold(peer, why, &hold, space, &service);
    if (!err)
        err = gn_peer_kv_watch(peer, why, &watch, space, NULL, GN_PEER_WATCH_ALL);
    while (!err || err == GN_E_AGAIN) {
        struct gn_peer_entry *change = NULL;
        err = gn_peer_op_wait(hold, why, 0); /* GN_E_AGAIN means that the key is still held. */
        if (err == GN_E_AGAIN)
            err = gn_peer_watch_next(watch, why, &change, 1000);
        if (change)
            (void)printf("%s %s\n", change->key, change->deleted ? "is gone" : change->value);
        (void)fflush(stdout);
        free(change);
    }
    gn_peer_op_free(watch);
    gn_peer_op_free(hold);
}

int main(int argc, char **argv)
{
    char why[GN_PEER_WHY_MAX] = "usage: registry FOLDER TICKET NAME ADDRESS", space[GN_PEER_KEY_MAX];
    struct gn_peer *peer = NULL;
    struct gn_peer_config config;
    gn_peer_config_init(&config);
    config.data_dir = argv[1];
    config.listen = getenv("LISTEN");
    if (argc == 5 && !gn_peer_new(&peer, why, &config) && !gn_peer_space_join(peer, why, space, argv[2]))
        run_registry(peer, why, space, argv[3], argv[4]);
    (void)fprintf(stderr, "registry: %s\n", why);
    (void)gn_peer_close(peer);
    return 1;
}
