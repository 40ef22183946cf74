/* sim/world/system/mainline.h - connects the model of the Mainline DHT to the virtual internet, and inspects every
 * packet that a machine sends to it. */
#ifndef GN_SIM_WORLD_SYSTEM_MAINLINE_H
#define GN_SIM_WORLD_SYSTEM_MAINLINE_H

#include "sim/world/system/network.h"

/* A model of the DHT's nodes. */
struct mainline_dht {
    void (*create)(unsigned dead, unsigned old, unsigned lying);
    bool (*has_node)(const struct gn_addr *addr);
    void (*respond)(const struct packet *p);
};

/* Borrows `dht`, and starts the inspection of packets. No machine may use Mainline yet. */
void mainline_init(const struct mainline_dht *dht);
/* Creates the DHT with these percentages of faulty nodes, unless it exists already. */
void mainline_create(unsigned dead, unsigned old, unsigned lying);
/* Records that the machine's user has enabled Mainline. */
void mainline_allow(const struct machine *m);
/* Ends the run if `name` is Mainline's bootstrap host, and the machine's user has not enabled Mainline. */
void mainline_inspect_name(const struct machine *m, const char *name);
/* From now on, the run fails if a Mainline packet contains the first 12 bytes of `secret`. A shorter secret is ignored,
 * because random bytes could match it. */
void mainline_add_secret(struct gn_slice secret);
/* Adds the text and the binary form of an id as secrets. Does nothing if `text` is not an id. */
void mainline_add_secret_id(const char *text);
/* Returns the bytes of UDP payload that the node has sent to peers outside its LAN since the previous call. */
uint64_t mainline_take_peer_bytes(unsigned node);

#endif
