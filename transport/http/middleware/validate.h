/* transport/http/middleware/validate.h - checks the configuration of an application before it serves requests. */
#ifndef GN_TRANSPORT_HTTP_MIDDLEWARE_VALIDATE_H
#define GN_TRANSPORT_HTTP_MIDDLEWARE_VALIDATE_H

#include <ghostnet/http_server.h>

/* Returns GN_E_INVALID and logs the cause if a route or a built-in middleware cannot work. */
GN_MUST_CHECK enum gn_err gn_middle_validate(const struct gn_uv_app_config *config);

#endif
