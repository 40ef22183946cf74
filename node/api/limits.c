/* node/api/limits.c - lists and changes the node's resource limits, with the names and syntax of the settings. */
#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "base/edit_distance.h"
#include "node/api/api.h"
#include "node/config/edit.h"

static const char *unit_of(enum gn_limit_kind which)
{
    switch (which) {
    case GN_LIMIT_UP:
    case GN_LIMIT_DOWN:
    case GN_LIMIT_PEER_UP:
    case GN_LIMIT_PEER_DOWN:
        return "bytes/s";
    case GN_LIMIT_CONNECTIONS:
        return "connections";
    case GN_LIMIT_NEW_PEERS:
        return "peers/s";
    case GN_LIMIT_MEMORY:
    case GN_LIMIT_MONTH:
    case GN_LIMIT_FETCHED:
    case GN_LIMIT_UPLOADED:
    case GN_LIMIT_STORE:
    case GN_LIMIT_KINDS:
        break;
    }
    return "bytes";
}

static uint64_t used_of(struct gn_node *n, const struct gn_limit_state *state, enum gn_limit_kind which)
{
    if (which == GN_LIMIT_CONNECTIONS)
        return gn_links_len(gn_host_links(n->host));
    if (which == GN_LIMIT_UPLOADED && n->files)
        return gn_files_uploaded_bytes(n->files);
    return which == GN_LIMIT_MONTH || (which == GN_LIMIT_MEMORY && state->used > 0) ? state->used : UINT64_MAX;
}

static struct gn_api_limits list_limits(struct gn_node *n, struct gn_api_limit items[GN_LIMIT_KINDS])
{
    struct gn_limit_state states[GN_LIMIT_KINDS];
    gn_limits_state(n->limits, states);
    for (unsigned i = 0; i < GN_LIMIT_KINDS; i++)
        items[i] = (struct gn_api_limit){.name = states[i].name,
                                         .value = states[i].value,
                                         .unit = unit_of((enum gn_limit_kind)i),
                                         .used = used_of(n, &states[i], (enum gn_limit_kind)i),
                                         .binds = states[i].binds,
                                         .scheduled = states[i].scheduled,
                                         .help = gn_config_row(gn_limits_setting(i))->help};
    return (struct gn_api_limits){.items = items, .len = GN_LIMIT_KINDS, .idle_month = gn_limits_idle_month(n->limits)};
}

void gn_api_limits(void *node, struct gn_api_call *call)
{
    struct gn_node *n = node;
    struct gn_api_limit items[GN_LIMIT_KINDS];
    if (!n->limits) {
        gn_api_fail(call, GN_E_CLOSED, NULL);
        return;
    }
    const struct gn_api_limits limits = list_limits(n, items);
    gn_api_done(call, &limits);
}

/* Parses `text` as a value of the setting `key`. Fills `why` after an error. */
static enum gn_err read_value(uint64_t *out, char why[GN_CONF_WHY_MAX], enum gn_config_key key, const char *text)
{
    struct gn_config scratch;
    enum gn_err err = gn_config_init(&scratch);
    why[0] = '\0';
    if (!err)
        err = gn_config_set(&scratch, why, key, text, GN_CONF_FROM_FLAG);
    if (!err)
        *out = gn_config_number(&scratch, key);
    gn_config_fini(&scratch);
    return err;
}

/* Returns the name of the limit that the user probably meant by `word`, or NULL. */
static const char *similar_limit(const char *word)
{
    struct gn_similar similar = gn_similar_to(word);
    const char *prefix = NULL; /* The longest name that `word` starts with, such as "up" for "upload-rate". */
    /* "upload" is spelled most like the disk limit "uploaded", but users usually mean the upload rate. */
    if (strcmp(word, "upload") == 0)
        return gn_limits_name(GN_LIMIT_UP);
    for (unsigned i = 0; i < GN_LIMIT_KINDS; i++) {
        const char *name = gn_limits_name((enum gn_limit_kind)i);
        gn_similar_try(&similar, name);
        if (strncmp(word, name, strlen(name)) == 0 && (!prefix || strlen(name) > strlen(prefix)))
            prefix = name;
    }
    return similar.best ? similar.best : prefix;
}

/* Returns the limit that `req` names, and sets *value. Fails the call and returns GN_LIMIT_KINDS after an error. */
static enum gn_limit_kind parse_request(const struct gn_node *n, struct gn_api_call *call, uint64_t *value,
                                        const struct gn_api_limit_set_request *req)
{
    char why[GN_CONF_WHY_MAX];
    unsigned which = 0;
    while (which < GN_LIMIT_KINDS && strcmp(gn_limits_name((enum gn_limit_kind)which), req->name) != 0)
        which++;
    if (which == GN_LIMIT_KINDS || !n->limits) {
        char detail[GN_API_DETAIL_MAX];
        const char *similar = similar_limit(req->name);
        if (similar)
            (void)snprintf(detail, sizeof detail, "no such limit: '%.64s'. Did you mean '%s'?", req->name, similar);
        else
            (void)snprintf(detail, sizeof detail, "no such limit: '%.64s'. Run 'ghostnet limits' to list the limits",
                           req->name);
        gn_api_fail(call, n->limits ? GN_E_NOT_FOUND : GN_E_CLOSED, n->limits ? detail : NULL);
        return GN_LIMIT_KINDS;
    }
    const enum gn_err err = read_value(value, why, gn_limits_setting(which), req->value);
    if (err) {
        gn_api_fail(call, err == GN_E_LIMIT ? GN_E_INVALID : err, why[0] ? why : NULL);
        return GN_LIMIT_KINDS;
    }
    return (enum gn_limit_kind)which;
}

static void override_limit(void *node, struct gn_api_call *call, const struct gn_api_limit_set_request *req)
{
    struct gn_node *n = node;
    struct gn_api_limit items[GN_LIMIT_KINDS];
    uint64_t value = 0;
    const enum gn_limit_kind which = parse_request(n, call, &value, req);
    if (which == GN_LIMIT_KINDS)
        return;
    if (!gn_limits_may_set(n->limits, which, value)) {
        gn_api_fail(call, GN_E_UNSUPPORTED,
                    which == GN_LIMIT_STORE
                        ? "cannot change store-max while the node is running. Pass --save and restart the node"
                    : which == GN_LIMIT_MEMORY
                        ? "cannot set a memory limit, because this node started without one. Set the limit in "
                          "config.ini and restart the node"
                        : "cannot raise the connection limit above its startup value. Set connections-max in the "
                          "[transport] section of config.ini and restart the node");
        return;
    }
    gn_limits_override(n->limits, which, value);
    gn_api_done(call, &(struct gn_api_limit_saved){.limits = list_limits(n, items)});
}

/* The file is written first, so that a failure leaves the limit unchanged. */
static void save_limit(void *node, struct gn_api_call *call, const struct gn_api_limit_set_request *req)
{
    struct gn_node *n = node;
    struct gn_api_limit items[GN_LIMIT_KINDS];
    char why[GN_CONF_EDIT_WHY_MAX] = "this node is embedded in a program and has no configuration file";
    uint64_t value = 0;
    const enum gn_limit_kind which = parse_request(n, call, &value, req);
    if (which == GN_LIMIT_KINDS)
        return;
    if (n->config->values[gn_limits_setting(which)].source == GN_CONF_FROM_ENVIRONMENT) {
        gn_api_fail(call, GN_E_REFUSED,
                    "cannot save the limit, because a GHOSTNET_SET_ variable in the node's environment overrides it");
        return;
    }
    const enum gn_err err = n->hooks.save_setting
                                ? n->hooks.save_setting(n->hooks.owner, why, gn_limits_setting(which), req->value)
                                : GN_E_UNSUPPORTED;
    if (err) {
        gn_api_fail(call, err, why);
        return;
    }
    const bool applies = gn_limits_may_set(n->limits, which, value);
    if (applies)
        gn_limits_override(n->limits, which, value);
    gn_api_done(call, &(struct gn_api_limit_saved){.limits = list_limits(n, items), .needs_restart = !applies});
}

static void limit_set(void *node, struct gn_api_call *call, const struct gn_api_limit_set_request *req)
{
    if (req->save)
        save_limit(node, call, req);
    else
        override_limit(node, call, req);
}

const struct gn_api_ops gn_api_limits_ops = {.limits = gn_api_limits, .limit_set = limit_set};
