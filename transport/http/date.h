/* transport/http/date.h - parses the dates in HTTP fields and cookies. gn_h1_write_date formats them. */
#ifndef GN_TRANSPORT_HTTP_DATE_H
#define GN_TRANSPORT_HTTP_DATE_H

#include "base/err.h"
#include "base/slice.h"
#include "base/time.h"

/* Parses a date by the lenient cookie rules (RFC 6265 section 5.1.1), which cover all three HTTP date formats. A
 * date before 1970 becomes 0. Returns GN_E_INVALID if `text` is not a date. */
GN_MUST_CHECK enum gn_err gn_date_parse(gn_wall_s *out, struct gn_slice text);

/* Parses a date in one of the three GMT formats of RFC 9110 section 5.6.7, as preconditions require. Returns
 * GN_E_INVALID for any other text, and the caller must then ignore the field. */
GN_MUST_CHECK enum gn_err gn_date_parse_http(gn_wall_s *out, struct gn_slice text);

#endif
