#include "transport/nat/portmap/uv_portmap_upnp.h"

#include <miniupnpc/miniupnpc.h>
#include <miniupnpc/upnpcommands.h>
#include <miniupnpc/upnperrors.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/select.h>
#include <sys/socket.h>

#include "base/check.h"
#include "base/os_compat.h"

#define DISCOVERY_MS 2000
#define TTL 2
#define OTHER_PORTS 8U /* Number of further ports to try if another host has mapped the requested port. */
#define IP_TEXT 48U
#define SPARE_DESCRIPTORS 128 /* Other threads may open this many descriptors during one request. */

/* An error code of AddPortMapping (UPnP WANIPConnection:1, table 2.4.16). */
enum { CONFLICT = 718 };

/* State that the worker thread owns while `running` is true, and that the event loop owns otherwise. */
struct work {
    uv_mutex_t lock;
    uv_async_t *wake; /* Wakes the event loop when the worker thread has finished. NULL after gn_uv_upnp_close. */
    bool running;
    bool searched; /* True if a search for the router has finished and no mapping request has been made since. */
    bool found;    /* True if `urls` and `data` describe the gateway's service. */
    struct gn_addr found_at;
    struct UPNPUrls urls;
    struct IGDdatas data;
    struct gn_portmap_question question;
    bool only_prepare;
    struct gn_portmap_answer answer;
    /* The most recent request that succeeded, with the external port that the router granted. */
    struct gn_portmap_question granted;
};

struct gn_uv_upnp {
    uv_async_t wake;
    struct work *work;
    bool asked; /* True while a call of `answered` is pending. */
    struct gn_portmap_question next;
    bool next_waits;
    void (*answered)(void *owner, const struct gn_portmap_answer *answer);
    void *owner;
};

/* ---- Worker thread ---- */

static void print_ip(char out[IP_TEXT], const struct gn_addr *a)
{
    (void)snprintf(out, IP_TEXT, "%u.%u.%u.%u", a->ip[0], a->ip[1], a->ip[2], a->ip[3]);
}

/* Returns true if the URL's host is exactly `ip`. */
static bool url_is_at(const char *url, const char *ip)
{
    static const char scheme[] = "http://";
    size_t len = strlen(ip);
    return url && strncmp(url, scheme, sizeof scheme - 1) == 0 && strncmp(url + sizeof scheme - 1, ip, len) == 0 &&
           strchr(":/", url[sizeof scheme - 1 + len]) != NULL;
}

/* Removes all devices except the gateway from `list`, and returns the removed devices. */
static struct UPNPDev *without_others(struct UPNPDev **list, const char *gateway)
{
    struct UPNPDev *others = NULL;
    for (struct UPNPDev **at = list; *at;) {
        struct UPNPDev *device = *at;
        if (url_is_at(device->descURL, gateway)) {
            at = &device->pNext;
            continue;
        }
        *at = device->pNext;
        device->pNext = others;
        others = device;
    }
    return others;
}

static bool get_service(struct work *w, struct UPNPDev *list)
{
    char lan[IP_TEXT];
#if MINIUPNPC_API_VERSION >= 18
    char wan[IP_TEXT];
    const int not_a_router = 4;
    int kind = UPNP_GetValidIGD(list, &w->urls, &w->data, lan, sizeof lan, wan, sizeof wan);
#else
    const int not_a_router = 3;
    int kind = UPNP_GetValidIGD(list, &w->urls, &w->data, lan, sizeof lan);
#endif
    if (kind != 0 && kind != not_a_router)
        return true;
    if (kind != 0)
        FreeUPNPUrls(&w->urls);
    return false;
}

static void forget_router(struct work *w)
{
    if (w->found)
        FreeUPNPUrls(&w->urls);
    w->found = w->searched = false;
}

static void search_router(struct work *w)
{
    /* The UPnP device and service types to search for, in order. Version 2 routers also respond to a search for
     * version 1. */
    static const char *const services[] = {"urn:schemas-upnp-org:device:InternetGatewayDevice:1",
                                           "urn:schemas-upnp-org:service:WANIPConnection:1", NULL};
    char gateway[IP_TEXT], client[IP_TEXT];
    int error = 0;
    print_ip(gateway, &w->question.gateway);
    print_ip(client, &w->question.client);
    struct UPNPDev *list =
        upnpDiscoverDevices(services, DISCOVERY_MS, client, NULL, UPNP_LOCAL_PORT_ANY, 0, TTL, &error, 0);
    struct UPNPDev *others = without_others(&list, gateway);
    w->found = list && get_service(w, list);
    if (w->found && !url_is_at(w->urls.controlURL, gateway))
        forget_router(w); /* Reject a description whose control URL points to another host. */
    w->found_at = w->question.gateway;
    freeUPNPDevlist(list);
    freeUPNPDevlist(others);
}

static int add_port_mapping(struct work *w, unsigned port, uint32_t lifetime_s)
{
    char client[IP_TEXT], outside[8], inside[8], life[12];
    print_ip(client, &w->question.client);
    (void)snprintf(outside, sizeof outside, "%u", port);
    (void)snprintf(inside, sizeof inside, "%u", (unsigned)w->question.client.port);
    (void)snprintf(life, sizeof life, "%u", (unsigned)lifetime_s);
    return UPNP_AddPortMapping(w->urls.controlURL, w->data.first.servicetype, outside, inside, client, "ghostnet",
                               "UDP", NULL, life);
}

/* Returns the router's external address with `port`. The result is 0.0.0.0 if the router has none, and has the
 * family GN_ADDR_NONE if the request failed. */
static struct gn_addr get_external_addr(struct work *w, unsigned port)
{
    char ip[IP_TEXT] = "", text[IP_TEXT + 8];
    struct gn_addr out = {0};
    int code = UPNP_GetExternalIPAddress(w->urls.controlURL, w->data.first.servicetype, ip);
    if (code > 0)
        return (struct gn_addr){.family = GN_ADDR_V4};
    if (code == UPNPCOMMAND_SUCCESS) {
        ip[sizeof ip - 1] = '\0';
        int len = snprintf(text, sizeof text, "%s:%u", ip, port);
        if (gn_addr_parse(&out, text, (size_t)len))
            out = (struct gn_addr){0};
    }
    return out;
}

/* Deletes this node's earlier mapping if the machine's LAN address has changed, because the router may still forward
 * the port to the old address. */
static void remove_outdated_mapping(struct work *w)
{
    char port[8], previous[IP_TEXT], client[IP_TEXT] = "", inside[8] = "";
    if (!gn_addr_eq(&w->granted.gateway, &w->question.gateway) || gn_addr_eq(&w->granted.client, &w->question.client))
        return;
    (void)snprintf(port, sizeof port, "%u", (unsigned)w->granted.port);
    print_ip(previous, &w->granted.client);
    if (UPNP_GetSpecificPortMappingEntry(w->urls.controlURL, w->data.first.servicetype, port, "UDP", NULL, client,
                                         inside, NULL, NULL, NULL) == UPNPCOMMAND_SUCCESS &&
        strcmp(client, previous) == 0)
        (void)UPNP_DeletePortMapping(w->urls.controlURL, w->data.first.servicetype, port, "UDP", NULL);
}

/* Adds a port mapping. If the router refuses it for any reason other than a port conflict, tries again with a
 * permanent lease. A router that grants only permanent leases should return error 725, but many return 402 or 501
 * instead. */
static int add_with_any_lease(struct work *w, unsigned port, uint32_t *lifetime_s)
{
    const int code = add_port_mapping(w, port, *lifetime_s);
    if (code <= 0 || code == CONFLICT || *lifetime_s == 0)
        return code;
    *lifetime_s = 0;
    return add_port_mapping(w, port, 0);
}

static void map_port(struct work *w)
{
    unsigned port = w->question.port;
    uint32_t lifetime_s = w->question.lifetime_s;
    remove_outdated_mapping(w);
    int code = add_with_any_lease(w, port, &lifetime_s);
    for (unsigned i = 0; code == CONFLICT && i < OTHER_PORTS; i++) {
        port = port == UINT16_MAX ? 1024 : port + 1;
        code = add_with_any_lease(w, port, &lifetime_s);
    }
    w->answer.external = get_external_addr(w, port);
    w->answer.lifetime_s = lifetime_s;
    w->answer.err = code > 0 ? GN_E_REFUSED : code < 0 ? GN_E_UNREACHABLE : GN_OK;
    if (!code && !gn_addr_is_usable(&w->answer.external))
        w->answer.err = GN_E_REFUSED; /* The mapping is useless, because the router has no external address. */
    if (!w->answer.err) {
        w->granted = w->question;
        w->granted.port = (uint16_t)port;
    }
}

/* Requests the mapping from the router. If the cached URLs fail, it searches for the router again, because a
 * restarted router may serve UPnP on a different port or path. */
static void find_router_and_map(struct work *w)
{
    const bool cached = w->found;
    if (cached)
        map_port(w);
    if (cached ? !w->answer.err : w->searched)
        return;
    forget_router(w);
    search_router(w);
    if (w->found)
        map_port(w);
}

static void unmap_port(struct work *w)
{
    char port[8];
    (void)snprintf(port, sizeof port, "%u", (unsigned)w->question.port);
    int code = UPNP_DeletePortMapping(w->urls.controlURL, w->data.first.servicetype, port, "UDP", NULL);
    w->answer.err = code ? GN_E_REFUSED : GN_OK;
}

static void free_work(struct work *w)
{
    forget_router(w);
    uv_mutex_destroy(&w->lock);
    free(w);
}

/* Returns true if new descriptors of this thread are below FD_SETSIZE. miniupnpc aborts in FD_SET otherwise. */
static bool get_low_descriptors(void)
{
    if (gn_os_leave_descriptors())
        return true;
    const int next = socket(AF_UNIX, SOCK_STREAM, 0);
    if (next >= 0)
        (void)close(next);
    return next >= 0 && next < FD_SETSIZE - SPARE_DESCRIPTORS;
}

static void *ask_router(void *arg)
{
    struct work *w = arg;
    if (!get_low_descriptors())
        return NULL;
    if (!gn_addr_eq(&w->found_at, &w->question.gateway))
        forget_router(w);
    if (w->only_prepare) {
        forget_router(w);
        search_router(w);
    } else if (w->question.lifetime_s) {
        find_router_and_map(w);
    } else if (w->found) {
        unmap_port(w);
    }
    w->searched = w->only_prepare;
    return NULL;
}

/* ask_router needs a thread of its own, because that thread loses the descriptor that wakes the event loop. */
static void *run_upnp_work(void *arg)
{
    struct work *w = arg;
    pthread_t thread;
    w->answer = (struct gn_portmap_answer){.err = GN_E_UNREACHABLE};
    if (pthread_create(&thread, NULL, ask_router, w) == 0)
        (void)pthread_join(thread, NULL);
    uv_mutex_lock(&w->lock);
    w->running = false;
    bool orphan = !w->wake;
    if (!orphan)
        (void)uv_async_send(w->wake);
    uv_mutex_unlock(&w->lock);
    if (orphan)
        free_work(w);
    return NULL;
}

/* ---- Event loop ---- */

static bool is_running(struct work *w)
{
    uv_mutex_lock(&w->lock);
    bool running = w->running;
    uv_mutex_unlock(&w->lock);
    return running;
}

/* Starts a detached worker thread. If that fails, the request completes with GN_E_UNREACHABLE. */
static void start_upnp_work(struct gn_uv_upnp *u, const struct gn_portmap_question *question, bool only_prepare)
{
    pthread_attr_t detached;
    pthread_t thread;
    struct work *w = u->work;
    w->question = *question;
    w->only_prepare = only_prepare;
    w->running = true;
    bool ready = pthread_attr_init(&detached) == 0;
    if (ready) {
        (void)pthread_attr_setdetachstate(&detached, PTHREAD_CREATE_DETACHED);
        ready = pthread_create(&thread, &detached, run_upnp_work, w) == 0;
        (void)pthread_attr_destroy(&detached);
    }
    if (!ready) {
        w->running = false;
        w->answer = (struct gn_portmap_answer){.err = GN_E_UNREACHABLE};
        (void)uv_async_send(&u->wake);
    }
}

static void on_wake(uv_async_t *wake)
{
    struct gn_uv_upnp *u = GN_CONTAINER_OF(wake, struct gn_uv_upnp, wake);
    if (is_running(u->work))
        return;
    if (u->next_waits) {
        u->next_waits = false;
        start_upnp_work(u, &u->next, false);
    } else if (u->asked) {
        struct gn_portmap_answer answer = u->work->answer;
        u->asked = false;
        u->answered(u->owner, &answer);
    }
}

enum gn_err gn_uv_upnp_new(struct gn_uv_upnp **out, uv_loop_t *loop,
                           void (*answered)(void *owner, const struct gn_portmap_answer *answer), void *owner)
{
    struct gn_uv_upnp *u = calloc(1, sizeof *u);
    struct work *w = calloc(1, sizeof *w);
    if (!u || !w || uv_mutex_init(&w->lock) != 0)
        goto no_memory;
    if (uv_async_init(loop, &u->wake, on_wake) != 0) {
        uv_mutex_destroy(&w->lock);
        goto no_memory;
    }
    w->wake = &u->wake;
    u->work = w;
    u->answered = answered;
    u->owner = owner;
    *out = u;
    return GN_OK;
no_memory:
    free(u);
    free(w);
    return GN_E_NO_MEMORY;
}

void gn_uv_upnp_prepare(struct gn_uv_upnp *u, const struct gn_portmap_question *question)
{
    if (!is_running(u->work))
        start_upnp_work(u, question, true);
}

void gn_uv_upnp_request(struct gn_uv_upnp *u, const struct gn_portmap_question *question)
{
    GN_CHECK(!u->asked);
    u->asked = true;
    u->next = *question;
    u->next_waits = is_running(u->work);
    if (!u->next_waits)
        start_upnp_work(u, question, false);
}

static void on_closed(uv_handle_t *handle)
{
    free(GN_CONTAINER_OF((uv_async_t *)(void *)handle, struct gn_uv_upnp, wake));
}

void gn_uv_upnp_close(struct gn_uv_upnp *u)
{
    struct work *w = u->work;
    uv_mutex_lock(&w->lock);
    bool running = w->running;
    w->wake = NULL; /* If the worker thread is still running, clearing this pointer tells it to free `w` itself. */
    uv_mutex_unlock(&w->lock);
    if (!running)
        free_work(w);
    uv_close((uv_handle_t *)&u->wake, on_closed);
}
