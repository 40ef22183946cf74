#include "transport/quic/uv_qport.h"

#include <sodium.h>
#include <stdio.h>
#include <unistd.h>

#include "base/os_random.h"
#include "transport/tls/tls_cred.h"
#include "transport/udp/demux.h"

#define HOST_MAX 65U /* Buffer size for the machine's host name, including the NUL. */

static void on_port_packet(void *owner, const struct gn_udp_packet *packet)
{
    struct gn_uv_qport *p = owner;

    if (p->bytes_in) {
        *p->bytes_in += packet->len;
    }
    if (!p->closing && gn_demux_classify(NULL, packet->data, packet->len) == GN_DEMUX_QUIC) {
        gn_uv_quic_receive(p->driver, packet);
    }
}

static void pump_port(void *owner)
{
    struct gn_uv_qport *p = owner;

    if (!p->closing) {
        gn_uv_quic_pump(p->driver);
    }
}

static enum gn_err bind_port(struct gn_uv_udp *udp, struct gn_addr *bound, const struct gn_addr *addr)
{
    const enum gn_err err = gn_uv_udp_open(udp, addr);

    return err ? err : gn_uv_udp_bound(udp, bound, addr->family);
}

static enum gn_err open_sockets(struct gn_uv_qport *p, struct gn_addr *bound, const struct gn_uv_qport_config *config)
{
    const struct gn_uv_udp_config udp = {.pool = p->pool,
                                         .alloc = config->engine.alloc,
                                         .log = config->engine.log,
                                         .receive = on_port_packet,
                                         .received = pump_port,
                                         .writable = pump_port,
                                         .owner = p,
                                         .share_port = config->share_port};
    const enum gn_err err = gn_uv_udp_new(&p->udp, &udp);

    if (err) {
        return err;
    }
    if (config->addr.family != GN_ADDR_NONE) {
        return bind_port(p->udp, bound, &config->addr);
    }
    const enum gn_err six = bind_port(p->udp, bound, &(struct gn_addr){.family = GN_ADDR_V6});
    const enum gn_err four = bind_port(p->udp, bound, &(struct gn_addr){.family = GN_ADDR_V4});

    return six ? four : GN_OK; /* One family is enough. */
}

/* Derives the seed for connection ids and stateless reset tokens (RFC 9000 section 10.3). The seed survives a restart,
 * so clients learn immediately that their old connections are gone. It differs for each machine, port and label that
 * shares the certificate, so that none can be tricked into revealing another's token (section 21.11). */
static enum gn_err derive_server_seed(uint8_t out[32], const struct gn_uv_qport_config *config,
                                      const struct gn_addr *bound)
{
    char port[GN_ADDR_TEXT_MAX], host[HOST_MAX] = "", purpose[HOST_MAX + GN_ADDR_TEXT_MAX + 64];

    gn_addr_print(port, bound);
    (void)gethostname(host, sizeof host - 1); /* If this fails, the seed is derived with an empty host name. */
    (void)snprintf(purpose, sizeof purpose, "%.60s %s %s", config->server_label, port, host);
    return gn_tls_cred_secret(config->engine.foreign, out, purpose);
}

static enum gn_err create_engine(struct gn_uv_qport *p, const struct gn_uv_qport_config *config,
                                 const struct gn_addr *bound)
{
    struct gn_qengine_config engine = config->engine;
    enum gn_err err = config->server_label ? derive_server_seed(engine.seed, config, bound)
                                           : gn_os_random_fill(engine.seed, sizeof engine.seed);

    if (!err) {
        err = gn_os_random_fill(engine.rng_seed, sizeof engine.rng_seed);
    }
    if (!err) {
        err = gn_qengine_new(&p->engine, &engine, gn_uv_quic_now());
    }
    sodium_memzero(&engine, sizeof engine);
    return err;
}

static enum gn_err create_driver(struct gn_uv_qport *p, const struct gn_uv_qport_config *config)
{
    const struct gn_uv_quic_config driver = {.loop = config->loop,
                                             .quic = p->engine,
                                             .udp = p->udp,
                                             .alloc = config->engine.alloc,
                                             .event = config->event,
                                             .owner = config->owner};

    return gn_uv_quic_new(&p->driver, &driver);
}

enum gn_err gn_uv_qport_open(struct gn_uv_qport *p, struct gn_addr *bound, const struct gn_uv_qport_config *config)
{
    *p = (struct gn_uv_qport){.bytes_in = config->bytes_in};
    enum gn_err err = gn_uv_udp_pool_new(&p->pool, config->loop, config->engine.alloc);

    if (!err) {
        err = open_sockets(p, bound, config);
    }
    if (!err) {
        err = create_engine(p, config, bound);
    }
    if (!err) {
        err = create_driver(p, config);
    }
    if (err) {
        gn_uv_udp_close(p->udp, NULL, NULL);
        gn_uv_udp_pool_close(p->pool);
        gn_qengine_free(p->engine);
    }
    return err;
}

void gn_uv_qport_ref(struct gn_uv_qport *p, bool on)
{
    gn_uv_quic_ref(p->driver, on);
    gn_uv_udp_ref(p->udp, on);
}

static void on_sockets_closed(void *data)
{
    struct gn_uv_qport *p = data;

    gn_uv_udp_pool_close(p->pool);
    gn_qengine_free(p->engine);
    p->closed(p->closed_data);
}

static void on_port_driver_closed(void *data)
{
    struct gn_uv_qport *p = data;

    gn_uv_udp_close(p->udp, on_sockets_closed, p);
}

void gn_uv_qport_close(struct gn_uv_qport *p, void (*closed)(void *data), void *data)
{
    gn_uv_quic_pump(p->driver);
    p->closing = true;
    p->closed = closed;
    p->closed_data = data;
    gn_uv_qport_ref(p, true);
    gn_uv_quic_close(p->driver, on_port_driver_closed, p);
}
