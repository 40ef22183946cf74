#include "transport/nat/portmap/uv_portmap_natpmp.h"

#include <errno.h>
#include <natpmp.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include "base/check.h"

#define TRIES 3U           /* Number of attempts per request. */
#define FIRST_WAIT_MS 250U /* The wait for a response doubles with each attempt (RFC 6886 section 3.1). */

/* The lengths of the responses, and the opcode of the response with the address (RFC 6886 sections 3.2 to 3.5). */
enum { REFUSAL_LEN = 4, ADDRESS_LEN = 12, MAPPING_LEN = 16, ADDRESS_OPCODE = 128 };

struct gn_uv_natpmp {
    natpmp_t lib;
    uv_poll_t poll;
    uv_timer_t timer;
    unsigned open; /* Number of libuv handles that are still open. */
    struct gn_portmap_question question;
    struct gn_portmap_answer answer;
    unsigned addresses; /* The number of responses with the external address, which precede the mapping request. */
    unsigned tries;     /* The number of times that the current request has been sent. */
    void (*answered)(void *owner, const struct gn_portmap_answer *answer);
    void *owner;
};

static struct gn_addr addr_from_in(in_addr_t in, uint16_t port)
{
    struct gn_addr a = {.family = GN_ADDR_V4, .port = port};
    memcpy(a.ip, &in, sizeof in);
    return a;
}

static void on_closed(uv_handle_t *handle)
{
    struct gn_uv_natpmp *n = handle->data;
    if (--n->open == 0)
        free(n);
}

void gn_uv_natpmp_cancel(struct gn_uv_natpmp *n)
{
    (void)uv_poll_stop(&n->poll);
    (void)closenatpmp(&n->lib);
    uv_close((uv_handle_t *)&n->poll, on_closed);
    uv_close((uv_handle_t *)&n->timer, on_closed);
}

static void finish_natpmp(struct gn_uv_natpmp *n, enum gn_err err)
{
    n->answer.err = err;
    n->answered(n->owner, &n->answer);
    gn_uv_natpmp_cancel(n);
}

static void on_timer(uv_timer_t *timer);

/* Counts an attempt, and sets the timer for the next one. */
static void wait_for_response(struct gn_uv_natpmp *n)
{
    GN_CHECK(n->tries < TRIES);
    (void)uv_timer_start(&n->timer, on_timer, (uint64_t)FIRST_WAIT_MS << n->tries++, 0);
}

/* Sends the mapping request. Returns false if sending failed. */
static bool ask_for_mapping(struct gn_uv_natpmp *n)
{
    const struct gn_portmap_question *q = &n->question;
    return sendnewportmappingrequest(&n->lib, NATPMP_PROTOCOL_UDP, q->client.port, q->lifetime_s ? q->port : 0,
                                     q->lifetime_s) >= 0;
}

static void on_response(struct gn_uv_natpmp *n, const natpmpresp_t *response)
{
    /* A slow router also responds to the repeated request for its address. libnatpmp then considers the mapping request
     * answered, so that request must be sent again. */
    if (response->type == NATPMP_RESPTYPE_PUBLICADDRESS && n->addresses++ < TRIES) {
        /* If the request fails, an address without a port would be taken for a carrier's NAT. */
        n->answer.external = addr_from_in(response->pnu.publicaddress.addr.s_addr, n->question.client.port);
        n->tries = 0;
        if (!ask_for_mapping(n))
            finish_natpmp(n, GN_E_UNREACHABLE);
        else
            wait_for_response(n);
    } else if (response->type == NATPMP_RESPTYPE_UDPPORTMAPPING && n->addresses > 0) {
        n->answer.external.port = response->pnu.newportmapping.mappedpublicport;
        n->answer.lifetime_s = response->pnu.newportmapping.lifetime;
        finish_natpmp(n, n->question.lifetime_s && !n->answer.lifetime_s ? GN_E_REFUSED : GN_OK);
    }
}

static void on_natpmp_refused(struct gn_uv_natpmp *n, int code)
{
    if (code == NATPMP_ERR_NETWORKFAILURE)
        n->answer.external = (struct gn_addr){.family = GN_ADDR_V4}; /* The router has no external address. */
    finish_natpmp(n, GN_E_REFUSED);
}

static bool is_whole_response(const uint8_t head[MAPPING_LEN], ssize_t len)
{
    const bool is_refusal = head[2] != 0 || head[3] != 0;
    if (is_refusal)
        return len >= REFUSAL_LEN;
    return len >= (head[1] == ADDRESS_OPCODE ? ADDRESS_LEN : MAPPING_LEN);
}

static void read_response(struct gn_uv_natpmp *n)
{
    natpmpresp_t response;
    uint8_t head[MAPPING_LEN] = {0};
    /* libnatpmp ignores a datagram's length, and would take the missing fields from its stack. */
    const ssize_t len = recv(n->lib.s, head, sizeof head, MSG_PEEK);
    if (len < 0 && errno == EAGAIN)
        return;
    const int rc = is_whole_response(head, len) ? readnatpmpresponseorretry(&n->lib, &response) : NATPMP_ERR_RECVFROM;
    if (rc == 0)
        on_response(n, &response);
    /* libnatpmp uses this range of codes for errors that the router returned. */
    else if (rc <= NATPMP_ERR_UNDEFINEDERROR && rc > NATPMP_TRYAGAIN)
        on_natpmp_refused(n, rc);
    else if (rc != NATPMP_TRYAGAIN)
        finish_natpmp(n, GN_E_UNREACHABLE);
}

/* Repeats the request. libnatpmp's own retransmission would first read a datagram whose length nobody has checked. */
static void on_timer(uv_timer_t *timer)
{
    struct gn_uv_natpmp *n = timer->data;
    const bool has_address = n->addresses > 0;
    if (n->tries < TRIES && (has_address ? ask_for_mapping(n) : sendpublicaddressrequest(&n->lib) >= 0))
        wait_for_response(n);
    else
        finish_natpmp(n, GN_E_UNREACHABLE);
}

static void on_poll(uv_poll_t *poll, int status, int events)
{
    (void)status;
    (void)events;
    read_response(poll->data);
}

enum gn_err gn_uv_natpmp_request(struct gn_uv_natpmp **out, uv_loop_t *loop, const struct gn_portmap_question *question,
                                 void (*answered)(void *owner, const struct gn_portmap_answer *answer), void *owner)
{
    struct gn_uv_natpmp *n = calloc(1, sizeof *n);
    in_addr_t gateway;
    if (!n)
        return GN_E_NO_MEMORY;
    *n = (struct gn_uv_natpmp){.question = *question, .answered = answered, .owner = owner, .open = 2};
    memcpy(&gateway, question->gateway.ip, sizeof gateway);
    if (initnatpmp(&n->lib, 1, gateway) != 0) {
        if (n->lib.s > 0) /* libnatpmp leaves its socket open when initialization fails. */
            (void)closenatpmp(&n->lib);
        free(n);
        return GN_E_DESCRIPTORS;
    }
    if (sendpublicaddressrequest(&n->lib) < 0 || uv_poll_init(loop, &n->poll, n->lib.s) != 0) {
        (void)closenatpmp(&n->lib);
        free(n);
        return GN_E_UNREACHABLE;
    }
    (void)uv_timer_init(loop, &n->timer);
    n->poll.data = n->timer.data = n;
    (void)uv_poll_start(&n->poll, UV_READABLE, on_poll);
    wait_for_response(n);
    *out = n;
    return GN_OK;
}
