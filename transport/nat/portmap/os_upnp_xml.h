/* transport/nat/portmap/os_upnp_xml.h - reads a UPnP router's description and its SOAP replies with miniupnpc.
 *
 * Each document must be followed by a NUL, because miniupnpc 2.3.3 and earlier read one byte beyond a truncated tag.
 */
#ifndef GN_TRANSPORT_NAT_PORTMAP_OS_UPNP_XML_H
#define GN_TRANSPORT_NAT_PORTMAP_OS_UPNP_XML_H

#include "transport/nat/portmap/upnp_http.h"

#define GN_UPNP_TEXT_MAX 128U
#define GN_UPNP_SERVICES_MAX 2U

/* A WANIPConnection or WANPPPConnection service of the gateway. */
struct gn_upnp_service {
    struct gn_upnp_url control;
    char type[GN_UPNP_TEXT_MAX]; /* Has no line breaks. */
};

/* The outcome of a SOAP action. */
struct gn_upnp_result {
    enum gn_err err;              /* GN_OK, GN_E_REFUSED, or GN_E_UNREACHABLE if there was no reply. */
    uint32_t code;                /* The UPnP error code of a refusal, or 0 if the router gave none. */
    char value[GN_UPNP_TEXT_MAX]; /* The text of the requested element, which may be empty. */
};

/* Reads the description that was downloaded from `location`. Fills `out` with the first and the last connection
 * service, and returns their number. Omits a service whose control URL names another host than `location`. */
size_t gn_upnp_read_description(struct gn_upnp_service out[GN_UPNP_SERVICES_MAX], struct gn_slice document,
                                const struct gn_upnp_url *location);
/* Reads the reply to a SOAP action. Only the HTTP status 200 without an error code is a success. `element` names the
 * value to copy, and may be NULL. */
struct gn_upnp_result gn_upnp_read_result(uint32_t status, struct gn_slice document, const char *element);

#endif
