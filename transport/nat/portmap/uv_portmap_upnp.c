#include "transport/nat/portmap/uv_portmap_upnp.h"

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "transport/nat/portmap/os_upnp.h"

#define OTHER_PORTS 8U /* Number of further ports to try if another host has mapped the requested port. */
#define IP_TEXT 48U

/* An error code of AddPortMapping (UPnP WANIPConnection:1, table 2.4.16). */
enum { CONFLICT = 718 };

/* State that the worker thread owns while `running` is true, and that the event loop owns otherwise. */
struct work {
    uv_mutex_t lock;
    uv_async_t *wake; /* Wakes the event loop when the worker thread has finished. NULL after gn_uv_upnp_close. */
    bool running;
    bool searched; /* True if a search for the router has finished and no mapping request has been made since. */
    bool found;    /* True if `service` is the gateway's service. */
    struct gn_addr found_at;
    struct gn_upnp_service service;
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

/* Returns the router's external address with `port`. The result is 0.0.0.0 if the router has none, and has the
 * family GN_ADDR_NONE if the request failed. */
static struct gn_addr get_external_addr(const struct gn_upnp_service *service, unsigned port)
{
    const struct gn_upnp_result result = gn_os_upnp_call(service, "GetExternalIPAddress", "", "NewExternalIPAddress");
    char text[sizeof result.value + 8U];
    struct gn_addr out;
    if (result.code > 0)
        return (struct gn_addr){.family = GN_ADDR_V4};
    const int len = snprintf(text, sizeof text, "%s:%u", result.value, port);
    const bool is_valid = gn_addr_parse(&out, text, (size_t)len) == GN_OK && out.family == GN_ADDR_V4;
    return is_valid ? out : (struct gn_addr){0};
}

static bool is_online(const struct gn_upnp_service *service, unsigned port)
{
    const struct gn_upnp_result status = gn_os_upnp_call(service, "GetStatusInfo", "", "NewConnectionStatus");
    if (strcmp(status.value, "Connected") != 0 && strcmp(status.value, "Up") != 0)
        return false;
    const struct gn_addr external = get_external_addr(service, port);
    return gn_addr_is_usable(&external) && !gn_addr_is_private(&external);
}

/* A router may also list connections that it does not use. Selects the first service that is connected and has a
 * public address. Otherwise selects the first service, because some routers do not report their status. */
static bool select_service(void *data, const struct gn_upnp_url *locations, size_t len)
{
    struct work *w = data;
    for (size_t i = 0; i < len; i++) {
        struct gn_upnp_service services[GN_UPNP_SERVICES_MAX];
        const size_t services_len = gn_os_upnp_describe(services, &locations[i]);
        for (size_t k = 0; k < services_len; k++) {
            const bool is_best = is_online(&services[k], w->question.client.port);
            if (is_best || !w->found)
                w->service = services[k];
            w->found = true;
            if (is_best)
                return true;
        }
    }
    return w->found;
}

static void forget_router(struct work *w)
{
    w->found = w->searched = false;
}

static void search_router(struct work *w)
{
    GN_CHECK(!w->found);
    gn_os_upnp_search(&w->question.client, &w->question.gateway, select_service, w);
    w->found_at = w->question.gateway;
}

/* Invokes an action on the mapping of the external `port`. `more` has the further arguments. */
static struct gn_upnp_result call_for_port(const struct work *w, const char *action, unsigned port, const char *more)
{
    char arguments[512];
    GN_CHECK(w->found && gn_addr_same_ip(&w->service.control.server, &w->question.gateway));
    (void)snprintf(arguments, sizeof arguments,
                   "<NewRemoteHost></NewRemoteHost><NewExternalPort>%u</NewExternalPort>"
                   "<NewProtocol>UDP</NewProtocol>%s",
                   port, more);
    return gn_os_upnp_call(&w->service, action, arguments, "NewInternalClient");
}

static struct gn_upnp_result add_port_mapping(const struct work *w, unsigned port, uint32_t lifetime_s)
{
    char client[IP_TEXT], more[320];
    print_ip(client, &w->question.client);
    (void)snprintf(more, sizeof more,
                   "<NewInternalPort>%u</NewInternalPort><NewInternalClient>%s</NewInternalClient>"
                   "<NewEnabled>1</NewEnabled><NewPortMappingDescription>ghostnet</NewPortMappingDescription>"
                   "<NewLeaseDuration>%u</NewLeaseDuration>",
                   (unsigned)w->question.client.port, client, (unsigned)lifetime_s);
    return call_for_port(w, "AddPortMapping", port, more);
}

/* Deletes this node's earlier mapping if the machine's LAN address has changed, because the router may still forward
 * the port to the old address. */
static void remove_outdated_mapping(struct work *w)
{
    char previous[IP_TEXT];
    if (!gn_addr_eq(&w->granted.gateway, &w->question.gateway) || gn_addr_eq(&w->granted.client, &w->question.client))
        return;
    print_ip(previous, &w->granted.client);
    const struct gn_upnp_result entry = call_for_port(w, "GetSpecificPortMappingEntry", w->granted.port, "");
    if (strcmp(entry.value, previous) == 0)
        (void)call_for_port(w, "DeletePortMapping", w->granted.port, "");
}

/* Adds a port mapping. If the router refuses it for any reason other than a port conflict, tries again with a
 * permanent lease. A router that grants only permanent leases should return error 725, but many return 402 or 501
 * instead. */
static struct gn_upnp_result add_with_any_lease(struct work *w, unsigned port, uint32_t *lifetime_s)
{
    const struct gn_upnp_result result = add_port_mapping(w, port, *lifetime_s);
    if (result.err != GN_E_REFUSED || result.code == CONFLICT || *lifetime_s == 0)
        return result;
    *lifetime_s = 0;
    return add_port_mapping(w, port, 0);
}

static void map_port(struct work *w)
{
    unsigned port = w->question.port;
    uint32_t lifetime_s = w->question.lifetime_s;
    remove_outdated_mapping(w);
    struct gn_upnp_result result = add_with_any_lease(w, port, &lifetime_s);
    for (unsigned i = 0; result.code == CONFLICT && i < OTHER_PORTS; i++) {
        port = port == UINT16_MAX ? 1024 : port + 1;
        result = add_with_any_lease(w, port, &lifetime_s);
    }
    w->answer.external = get_external_addr(&w->service, port);
    w->answer.lifetime_s = lifetime_s;
    w->answer.err = result.err;
    if (!result.err && !gn_addr_is_usable(&w->answer.external))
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
    w->answer.err = call_for_port(w, "DeletePortMapping", w->question.port, "").err ? GN_E_REFUSED : GN_OK;
}

static void free_work(struct work *w)
{
    uv_mutex_destroy(&w->lock);
    free(w);
}

static void ask_router(struct work *w)
{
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
}

static void *run_upnp_work(void *arg)
{
    struct work *w = arg;
    w->answer = (struct gn_portmap_answer){.err = GN_E_UNREACHABLE};
    ask_router(w);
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
