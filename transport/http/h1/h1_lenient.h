/* transport/http/h1/h1_lenient.h - the parts of the HTTP/1.1 parser that accept more in a response than in a request.
 */
#ifndef GN_TRANSPORT_HTTP_H1_H1_LENIENT_H
#define GN_TRANSPORT_HTTP_H1_H1_LENIENT_H

#include "transport/http/h1/h1_chunk.h"
#include "transport/http/h1/h1_head.h"

#define GN_H1_RESPONSE_FIELDS_MAX 256U

/* Works like gn_h1_head_response, but the allocation of *out has space for `fields_max` fields. */
GN_MUST_CHECK enum gn_err gn_h1_head_response_sized(struct gn_h1_head *out, size_t fields_max,
                                                    struct gn_h1_refusal *refusal, struct gn_slice bytes, bool to_head);
/* Works like gn_h1_chunk_read, but a size may have any leading zeros and trailing whitespace. A size or the data may
 * end with LF alone. */
enum gn_h1_chunk_result gn_h1_chunk_read_response(struct gn_h1_chunk *c, struct gn_slice *data, struct gn_slice *in);

#endif
