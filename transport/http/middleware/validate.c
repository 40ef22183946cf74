/* transport/http/middleware/validate.c - checks the configuration of an application before it serves requests. */
#include "transport/http/middleware/validate.h"

#include <string.h>

#include "base/log.h"
#include "transport/http/http.h"

/* Each of these functions returns a description of the first problem, or NULL. */

static const char *check_middleware(gn_middle_fn run, const void *c)
{
    if (run == gn_middle_timeout && !c)
        return "gn_middle_timeout requires a configuration";
    if (run == gn_middle_body && !c)
        return "gn_middle_body requires a configuration";
    if (run == gn_middle_rate && !(c && ((const struct gn_middle_rate *)c)->table))
        return "gn_middle_rate requires a table";
    if (run == gn_middle_bearer && !(c && ((const struct gn_middle_bearer *)c)->tokens))
        return "gn_middle_bearer requires a list of tokens";
    if (run == gn_middle_basic && !(c && ((const struct gn_middle_basic *)c)->users))
        return "gn_middle_basic requires a list of users";
    if (run == gn_middle_auth && !(c && ((const struct gn_middle_auth *)c)->allows))
        return "gn_middle_auth requires the function 'allows'";
    if (run == gn_middle_cors && !(c && ((const struct gn_middle_cors *)c)->origins))
        return "gn_middle_cors requires a list of origins";
    return NULL;
}

static const char *check_chain(const struct gn_middle *chain)
{
    const char *problem = NULL;
    for (; chain && chain->run && !problem; chain++)
        problem = check_middleware(chain->run, chain->config);
    return problem;
}

static const char *check_route(const struct gn_uv_app_route *route)
{
    if (!route->pattern)
        return "the route has no pattern";
    if (!route->handle && !(route->chain && route->chain->run))
        return "the route has no handler";
    if ((unsigned)route->method >= GN_HTTP_METHODS)
        return "the method is not a value of enum gn_http_method";
    return check_chain(route->chain);
}

enum gn_err gn_middle_validate(const struct gn_uv_app_config *config)
{
    const char *pattern = NULL;
    const char *problem = config->loop ? check_chain(config->chain) : "the loop is NULL";
    if (config->routes_len > 0 && !config->routes)
        problem = "routes is NULL, but routes_len is not 0";
    for (size_t i = 0; i < config->routes_len && !problem; i++) {
        pattern = config->routes[i].pattern;
        problem = check_route(&config->routes[i]);
        if (pattern && strstr(pattern, "...}/"))
            GN_LOG(config->log, GN_LOG_WARN, "app.route.not_subtree", GN_F_STR("route", pattern));
    }
    if (!problem)
        return GN_OK;
    GN_LOG(config->log, GN_LOG_ERROR, "app.config.invalid", GN_F_STR("reason", problem), GN_F_STR("route", pattern));
    return GN_E_INVALID;
}
