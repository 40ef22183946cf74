/* node/streams/streams.c - creates the module for exposed services and port forwards, and applies its settings. */
#include "node/streams/streams.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

/* ---- Settings ---- */

/* Fills `out` with the configured service that has the name and the target of `current`. Returns false if the settings
 * have no such service. */
static bool find_configured_service(const struct gn_node_streams *s, struct gn_service_spec *out,
                                    const struct gn_config *settings, const struct gn_service_spec *current)
{
    char why[GN_SPEC_WHY_MAX];
    for (size_t i = 0; i < gn_config_len(settings, GN_CONF_EXPOSE); i++)
        if (gn_spec_service_line(out, why, gn_config_text_at(settings, GN_CONF_EXPOSE, i), &s->names) == GN_OK &&
            strcmp(out->name, current->name) == 0)
            return strcmp(out->target.text, current->target.text) == 0 &&
                   out->target.fallback.family == current->target.fallback.family;
    return false;
}

static bool is_same_forward(const struct gn_forward_spec *a, const struct gn_forward_spec *b)
{
    return gn_addr_eq(&a->listen, &b->listen) && gn_id_eq(&a->remote.peer, &b->remote.peer) &&
           strcmp(a->remote.name, b->remote.name) == 0 &&
           memcmp(a->remote.key, b->remote.key, sizeof a->remote.key) == 0;
}

static bool is_configured_forward(const struct gn_node_streams *s, const struct gn_config *settings,
                                  const struct gn_forward_spec *current)
{
    char why[GN_SPEC_WHY_MAX];
    struct gn_forward_spec spec;
    for (size_t i = 0; i < gn_config_len(settings, GN_CONF_FORWARD); i++)
        if (gn_spec_forward_line(&spec, why, gn_config_text_at(settings, GN_CONF_FORWARD, i), true, &s->names) ==
                GN_OK &&
            is_same_forward(&spec, current))
            return true;
    return false;
}

static void update_existing(struct gn_node_streams *s, const struct gn_config *settings)
{
    GN_LIST_FOR_SAFE (n, after, &s->services.list) {
        struct gn_service *service = GN_CONTAINER_OF(n, struct gn_service, node);
        struct gn_service_spec spec;
        if (service->permanent && find_configured_service(s, &spec, settings, &service->spec))
            gn_services_update(&s->services, service, &spec);
        else if (service->permanent && !service->checks_callers)
            gn_services_remove(&s->services, service);
    }
    GN_LIST_FOR_SAFE (n, after, &s->forwards.list) {
        struct gn_forward *f = GN_CONTAINER_OF(n, struct gn_forward, node);
        if (f->permanent && !is_configured_forward(s, settings, &f->spec))
            gn_forwards_remove(&s->forwards, f);
    }
}

static enum gn_err add_service(struct gn_node_streams *s, char why[GN_SPEC_WHY_MAX], const char *line)
{
    struct gn_service_spec spec;
    enum gn_err err = gn_spec_service_line(&spec, why, line, &s->names);
    /* A line without rules is valid, because removing the last `allow=` is the way to revoke the last peer. */
    if (!err && gn_spec_check_admits(why, &spec))
        GN_LOG(s->bridges.log, GN_LOG_WARN, "service.admits_nobody", GN_F_STR("service", spec.name));
    struct gn_service *service = err ? NULL : gn_services_find(&s->services, spec.name);
    if (err || (service && service->permanent))
        return err;
    err = gn_services_add(&s->services, &service, why, &spec);
    if (!err)
        service->permanent = true;
    return err;
}

static enum gn_err add_forward(struct gn_node_streams *s, char why[GN_SPEC_WHY_MAX], const char *line)
{
    struct gn_forward_spec spec;
    enum gn_err err = gn_spec_forward_line(&spec, why, line, true, &s->names);
    if (err)
        return err;
    GN_LIST_FOR (n, &s->forwards.list) {
        struct gn_forward *f = GN_CONTAINER_OF(n, struct gn_forward, node);
        if (f->permanent && is_same_forward(&f->spec, &spec)) {
            f->spec = spec; /* Copy the new settings, because the peer's addresses in them may have changed. */
            return GN_OK;
        }
    }
    err = gn_forwards_add_permanent(&s->forwards, why, &spec);
    return err == GN_E_IN_USE && !s->is_configured ? GN_OK : err;
}

enum gn_err gn_node_streams_configure(struct gn_node_streams *s, char why[GN_SPEC_WHY_MAX],
                                      const struct gn_config *settings)
{
    const size_t services = gn_config_len(settings, GN_CONF_EXPOSE);
    char later[GN_SPEC_WHY_MAX];
    enum gn_err first = GN_OK;
    update_existing(s, settings);
    for (size_t i = 0; i < services + gn_config_len(settings, GN_CONF_FORWARD); i++) {
        char *message = first ? later : why;
        const enum gn_err err =
            i < services ? add_service(s, message, gn_config_text_at(settings, GN_CONF_EXPOSE, i))
                         : add_forward(s, message, gn_config_text_at(settings, GN_CONF_FORWARD, i - services));
        first = first ? first : err;
    }
    s->is_configured = true;
    return first;
}

/* ---- Peer names in settings ---- */

static enum gn_err parse_settings(char why[GN_SPEC_WHY_MAX], const struct gn_config *settings,
                                  const struct gn_spec_names *names)
{
    struct gn_service_spec service;
    struct gn_forward_spec forward;
    enum gn_err err = GN_OK;
    for (size_t i = 0; !err && i < gn_config_len(settings, GN_CONF_EXPOSE); i++)
        err = gn_spec_service_line(&service, why, gn_config_text_at(settings, GN_CONF_EXPOSE, i), names);
    for (size_t i = 0; !err && i < gn_config_len(settings, GN_CONF_FORWARD); i++)
        err = gn_spec_forward_line(&forward, why, gn_config_text_at(settings, GN_CONF_FORWARD, i), false, names);
    return err;
}

enum gn_err gn_node_streams_check_names(const struct gn_node_streams *s, char why[GN_SPEC_WHY_MAX],
                                        const struct gn_config *settings)
{
    return parse_settings(why, settings, &s->names);
}

static bool find_peer(const void *names, struct gn_id *out, struct gn_slice name)
{
    return gn_names_find_peer(names, out, name);
}

/* Accepts every name except the one that `data` points to. */
static bool is_other_name(const void *data, struct gn_id *out, struct gn_slice name)
{
    const struct gn_slice *excluded = data;
    (void)out;
    return name.len != excluded->len ||
           strncasecmp((const char *)name.data, (const char *)excluded->data, name.len) != 0;
}

bool gn_node_streams_uses_name(const struct gn_config *settings, struct gn_slice name)
{
    char why[GN_SPEC_WHY_MAX];
    return parse_settings(why, settings, &(struct gn_spec_names){.find = is_other_name, .data = &name}) != GN_OK;
}

/* ---- Lifetime ---- */

static void on_capacity(void *data)
{
    gn_forwards_resume(data);
}

enum gn_err gn_node_streams_new(struct gn_node_streams **out, const struct gn_node_streams_config *config)
{
    struct gn_node_streams *s = gn_alloc_zeroed(config->alloc, 1, sizeof *s);
    *out = NULL;
    if (!s)
        return GN_E_NO_MEMORY;
    s->bridges = (struct gn_bridges){.loop = config->loop,
                                     .alloc = config->alloc,
                                     .log = config->log,
                                     .links = gn_host_links(config->host),
                                     .trace = config->trace,
                                     .self = *gn_host_id(config->host),
                                     .on_capacity = on_capacity,
                                     .data = &s->forwards};
    s->services = (struct gn_services){
        .bridges = &s->bridges, .host = config->host, .names = config->names, .data_dir = config->data_dir};
    const enum gn_err err = gn_service_tickets_load(&s->services.tickets, config->alloc, config->store);
    if (err) {
        gn_stored_list_fini(&s->services.tickets);
        gn_alloc_free(config->alloc, s);
        return err;
    }
    gn_bridges_init(&s->bridges);
    gn_services_init(&s->services);
    s->names = (struct gn_spec_names){.find = find_peer, .data = config->names};
    s->forwards.bridges = &s->bridges;
    gn_list_init(&s->forwards.list);
    *out = s;
    return GN_OK;
}

static void free_streams(void *data)
{
    struct gn_node_streams *s = data;
    gn_alloc_free(s->bridges.alloc, s);
}

void gn_node_streams_close(struct gn_node_streams *s)
{
    if (!s)
        return;
    gn_bridges_close(&s->bridges, free_streams, s);
    for (struct gn_list_node *n; (n = gn_list_first(&s->forwards.list));)
        gn_forwards_remove(&s->forwards, GN_CONTAINER_OF(n, struct gn_forward, node));
    gn_services_close(&s->services);
}
