/* transport/nat/portmap/os_upnp.h - the blocking network calls of UPnP: the search, the description and SOAP actions.
 *
 * miniupnpc's own calls are not used, because they have no size limit, deadline, sender address or HTTP status. These
 * functions contact only the gateway. An HTTP exchange fails after GN_UPNP_RESPONSE_MAX bytes or 10 seconds.
 */
#ifndef GN_TRANSPORT_NAT_PORTMAP_OS_UPNP_H
#define GN_TRANSPORT_NAT_PORTMAP_OS_UPNP_H

#include "transport/nat/portmap/os_upnp_xml.h"

/* A gateway can have several devices, such as a media server. A search ignores the descriptions beyond this number. */
#define GN_UPNP_LOCATIONS_MAX 8U

/* Searches from the LAN address `client` for up to four seconds, and ignores responses from other hosts than `gateway`.
 * Calls `examine` with the distinct URLs of the descriptions. If that returns true, the search ends. */
void gn_os_upnp_search(const struct gn_addr *client, const struct gn_addr *gateway,
                       bool (*examine)(void *data, const struct gn_upnp_url *locations, size_t len), void *data);
/* Downloads a description, and returns the result of gn_upnp_read_description, or 0 if the download fails. */
size_t gn_os_upnp_describe(struct gn_upnp_service out[GN_UPNP_SERVICES_MAX], const struct gn_upnp_url *location);
/* Invokes an action, whose `arguments` are at most 512 bytes of XML. gn_upnp_read_result explains `element`. */
struct gn_upnp_result gn_os_upnp_call(const struct gn_upnp_service *service, const char *action, const char *arguments,
                                      const char *element);

#endif
