/* transport/http/client/rules/alt_svc.h - parses HTTP/3 advertisements in the Alt-Svc field (RFC 7838 section 3). */
#ifndef GN_TRANSPORT_HTTP_CLIENT_RULES_ALT_SVC_H
#define GN_TRANSPORT_HTTP_CLIENT_RULES_ALT_SVC_H

#include <stdint.h>

#include "base/slice.h"

struct gn_alt_svc {
    uint16_t port; /* UDP port on which the same host serves HTTP/3. 0 means that the server no longer offers HTTP/3. */
    uint64_t max_age_s;
};

/* Parses an Alt-Svc value. Returns false, leaving *out unchanged, if the value neither advertises HTTP/3 on the same
 * host nor is "clear". Alternatives on other hosts are ignored, because they are rare and need extra certificate
 * checks. */
bool gn_alt_svc_read(struct gn_alt_svc *out, struct gn_slice value);

#endif
