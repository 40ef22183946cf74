/* transport/http/h1/h1_screen.h - splits an HTTP/1.1 head into its start line and fields, and checks their syntax.
 *
 * On invalid input, the functions fill *refusal and return GN_E_MALFORMED.
 */
#ifndef GN_TRANSPORT_HTTP_H1_H1_SCREEN_H
#define GN_TRANSPORT_HTTP_H1_H1_SCREEN_H

#include <stddef.h>

#include "base/err.h"
#include "base/slice.h"
#include "transport/http/h1/h1_head.h"

/* Splits a head. *line receives the start line without its CRLF. *fields receives the field lines with their CRLFs,
 * but without the final empty line. */
GN_MUST_CHECK enum gn_err gn_h1_screen_split(struct gn_slice *line, struct gn_slice *fields,
                                             struct gn_h1_refusal *refusal, struct gn_slice bytes);
/* Parses field lines of the form `token ":" value CRLF` into `head`, which may be NULL. Rejects line folding,
 * whitespace before the colon (RFC 9112 section 5.1), empty names and control characters other than tab. More than
 * `fields_max` fields are rejected with status 431. */
GN_MUST_CHECK enum gn_err gn_h1_screen_fields(struct gn_h1_head *head, struct gn_h1_refusal *refusal,
                                              struct gn_slice fields, size_t fields_max);
/* Parses `token SP target SP HTTP/1.x` into the method, target and minor version of *head. */
GN_MUST_CHECK enum gn_err gn_h1_screen_request_line(struct gn_h1_head *head, struct gn_h1_refusal *refusal,
                                                    struct gn_slice line, size_t target_max);
/* Parses `HTTP/1.x SP 3DIGIT SP reason` into the status and minor version of *head. */
GN_MUST_CHECK enum gn_err gn_h1_screen_status_line(struct gn_h1_head *head, struct gn_h1_refusal *refusal,
                                                   struct gn_slice line);
/* Fills *refusal and returns GN_E_MALFORMED. */
GN_MUST_CHECK enum gn_err gn_h1_screen_refuse(struct gn_h1_refusal *refusal, unsigned status, const char *reason);

#endif
