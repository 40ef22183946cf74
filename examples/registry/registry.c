/* examples/registry/registry.c - a service registry. Usage: registry FOLDER TICKET NAME ADDRESS [NAME ADDRESS...]
 *
 * The program announces its services for as long as it runs, and prints the services that appear and disappear.
 */
#include <ghostnet/peer.h>
#include <stdio.h>
#include <stdlib.h>

#define SERVICES_MAX 256U

/* Announces `len` pairs of a name and an address. Runs until a call fails, and leaves that call's message in `why`. */
static void run_registry(struct gn_peer *peer, char *why, const char *space, char **pairs, size_t len)
{
    struct gn_peer_op *holds[SERVICES_MAX] = {NULL}, *watch = NULL;
    const char *ttl = getenv("TTL");
    const unsigned ttl_s = ttl ? (unsigned)strtoul(ttl, NULL, 10) : 4U;
    enum gn_err err = gn_peer_space_wait(peer, why, space, 3600); /* A hold requires the first sync. */
    for (size_t i = 0; i < len && !err; i++) {
        const char *name = pairs[2 * i], *address = pairs[2 * i + 1];
        const struct gn_peer_write service = {.key = name, .value = address, .len = strlen(address), .ttl_s = ttl_s};
        err = gn_peer_kv_hold(peer, why, &holds[i], space, &service);
    }
    if (!err)
        err = gn_peer_kv_watch(peer, why, &watch, space, NULL, GN_PEER_WATCH_ALL);
    while (!err || err == GN_E_AGAIN) {
        struct gn_peer_entry *change = NULL;
        err = GN_E_AGAIN; /* For a hold, GN_E_AGAIN means that the key is still held. */
        for (size_t i = 0; i < len && err == GN_E_AGAIN; i++)
            err = gn_peer_op_wait(holds[i], why, 0);
        if (err == GN_E_AGAIN)
            err = gn_peer_watch_next(watch, why, &change, 1000);
        if (change)
            (void)printf("%s %s\n", change->key, change->deleted ? "is gone" : change->value);
        (void)fflush(stdout);
        free(change);
    }
    gn_peer_op_free(watch);
    for (size_t i = 0; i < len; i++)
        gn_peer_op_free(holds[i]);
}

int main(int argc, char **argv)
{
    char why[GN_PEER_WHY_MAX] = "usage: registry FOLDER TICKET NAME ADDRESS [NAME ADDRESS...], with up to 256 services";
    char space[GN_PEER_KEY_MAX], bootstrap[GN_PEER_ADDRESS_MAX + 16];
    const char *options[] = {bootstrap, NULL}, *public_node = getenv("BOOTSTRAP");
    const size_t services = argc > 3 && argc % 2 == 1 ? (size_t)(argc - 3) / 2U : 0;
    struct gn_peer *peer = NULL;
    struct gn_peer_config config;
    gn_peer_config_init(&config);
    (void)snprintf(bootstrap, sizeof bootstrap, "bootstrap=%s", public_node ? public_node : "");
    config.data_dir = argv[1];
    config.listen = getenv("LISTEN");
    config.options = public_node ? options : NULL;
    if (services > 0 && services <= SERVICES_MAX && !gn_peer_new(&peer, why, &config) &&
        !gn_peer_space_join(peer, why, space, argv[2]))
        run_registry(peer, why, space, argv + 3, services);
    (void)fprintf(stderr, "registry: %s\n", why);
    (void)gn_peer_close(peer);
    return 1;
}
