/* transport/quic/uv_quic.h - runs a QUIC endpoint on a libuv event loop and a UDP port.
 *
 * All functions must be called on the event loop's thread.
 */
#ifndef GN_QUIC_UV_QUIC_H
#define GN_QUIC_UV_QUIC_H

#include <uv.h>

#include "base/alloc.h"
#include "base/err.h"
#include "base/time.h"
#include "transport/quic/qengine.h"
#include "transport/udp/uv_udp.h"

struct gn_uv_quic;

struct gn_uv_quic_config {
    uv_loop_t *loop;
    struct gn_qengine *quic; /* The QUIC endpoint, which must outlive this driver. */
    struct gn_uv_udp *udp;   /* The UDP port, which must outlive this driver. */
    const struct gn_alloc *alloc;
    /* Receives each event. The callback may call any gn_qengine function except gn_qengine_free. */
    void (*event)(void *owner, const struct gn_qengine_event *event);
    void *owner;
    /* Wraps a batch of packets for a relayed address (gn_addr_relayed), by rewriting `buf` and the addresses in
     * `train`. Returns false if the path no longer exists, in which case the packets are dropped. May be NULL if
     * relays are not used. */
    bool (*relay)(void *relay_owner, struct gn_udp_train *train, uint8_t *buf);
    void *relay_owner;
};

GN_MUST_CHECK enum gn_err gn_uv_quic_new(struct gn_uv_quic **out, const struct gn_uv_quic_config *config);
/* Processes a datagram that gn_demux_classify has identified as QUIC. The resulting events are delivered during this
 * call, or at the latest by the next gn_uv_quic_pump. */
void gn_uv_quic_receive(struct gn_uv_quic *g, const struct gn_udp_packet *packet);
/* Delivers events, sends packets and sets the timer. Call this function from the port's `received` and `writable`
 * callbacks, and after any gn_qengine call that is made outside the `event` callback. */
void gn_uv_quic_pump(struct gn_uv_quic *g);
/* Makes the event loop call gn_uv_quic_pump soon. The calls of one loop iteration share a pump and its packets. */
void gn_uv_quic_schedule(struct gn_uv_quic *g);
/* Sets whether the driver's timer keeps the event loop running. */
void gn_uv_quic_ref(struct gn_uv_quic *g, bool on);
/* Returns the monotonic time in microseconds (uv_hrtime) that this driver passes to the endpoint. */
gn_time_us gn_uv_quic_now(void);
/* Stops the timer and frees `g` asynchronously. Calls `closed` afterwards, unless it is NULL. */
void gn_uv_quic_close(struct gn_uv_quic *g, void (*closed)(void *data), void *data);

#endif
