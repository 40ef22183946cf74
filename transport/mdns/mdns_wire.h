/* transport/mdns/mdns_wire.h - DNS messages as Multicast DNS uses them (RFC 1035, RFC 6762), read and written.
 *
 * Life: plain values over borrowed bytes, nothing to free. Threads: any. Purity: pure.
 */
#ifndef GN_TRANSPORT_MDNS_MDNS_WIRE_H
#define GN_TRANSPORT_MDNS_MDNS_WIRE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/addr.h"
#include "base/err.h"
#include "base/slice.h"

#define GN_MDNS_NAME_MAX 255U
#define GN_MDNS_LABEL_MAX 63U

enum gn_mdns_type {
    GN_MDNS_A = 1,
    GN_MDNS_PTR = 12,
    GN_MDNS_TXT = 16,
    GN_MDNS_AAAA = 28,
    GN_MDNS_SRV = 33,
    GN_MDNS_NSEC = 47,
    GN_MDNS_ANY = 255,
};

/* Labels, each after its length, and the empty one at the end: as on the wire, without compression. */
struct gn_mdns_name {
    uint8_t data[GN_MDNS_NAME_MAX];
    uint8_t len;
};

/* Labels as a text: "_ghostnet._udp.local". INVALID: one is empty or too long, or all together are. */
GN_MUST_CHECK enum gn_err gn_mdns_name_parse(struct gn_mdns_name *out, const char *text);
/* Another label before it, of any bytes. Same errors. */
GN_MUST_CHECK enum gn_err gn_mdns_name_prepend(struct gn_mdns_name *name, struct gn_slice label);
/* Upper and lower case are the same (RFC 6762 section 16). */
bool gn_mdns_name_eq(const struct gn_mdns_name *a, const struct gn_mdns_name *b);
/* `name` is one label more than `parent`. */
bool gn_mdns_name_is_child(const struct gn_mdns_name *name, const struct gn_mdns_name *parent);

/* A message that is being read. Borrows its bytes. */
struct gn_mdns_message {
    struct gn_reader reader;
    uint16_t questions, answers, others; /* that are left; others: authority and additional records */
    bool response;
};

struct gn_mdns_question {
    struct gn_mdns_name name;
    uint16_t type;
};

struct gn_mdns_record {
    struct gn_mdns_name name;
    uint16_t type;
    uint32_t ttl_s;
    struct gn_slice data;       /* TXT, A, AAAA: as it stands there */
    struct gn_mdns_name target; /* PTR, SRV */
    uint16_t port;              /* SRV */
};

/* MALFORMED: shorter than a header, or neither a query nor a response. */
GN_MUST_CHECK enum gn_err gn_mdns_read(struct gn_mdns_message *out, struct gn_slice bytes);
/* The next question; false when there is none left, or it is malformed. */
bool gn_mdns_next_question(struct gn_mdns_message *m, struct gn_mdns_question *out);
/* The next record, after all questions. Records of other classes than IN are passed over. */
bool gn_mdns_next_record(struct gn_mdns_message *m, struct gn_mdns_record *out);

/* Writing: the header first, then questions, then records; gn_writer tells whether it fitted. `unique`: receivers
 * forget other records of this name and type (section 10.2). */
void gn_mdns_put_header(struct gn_writer *w, bool response, uint16_t questions, uint16_t answers);
void gn_mdns_put_question(struct gn_writer *w, const struct gn_mdns_name *name, enum gn_mdns_type type);
void gn_mdns_put_ptr(struct gn_writer *w, const struct gn_mdns_name *name, const struct gn_mdns_name *target,
                     uint32_t ttl_s);
void gn_mdns_put_srv(struct gn_writer *w, const struct gn_mdns_name *name, const struct gn_mdns_name *target,
                     uint16_t port, uint32_t ttl_s);
void gn_mdns_put_txt(struct gn_writer *w, const struct gn_mdns_name *name, struct gn_slice data, uint32_t ttl_s);
void gn_mdns_put_addr(struct gn_writer *w, const struct gn_mdns_name *name, const struct gn_addr *addr, uint32_t ttl_s);
/* These types and no others exist under this name (section 6.1); each below 64. */
void gn_mdns_put_nsec(struct gn_writer *w, const struct gn_mdns_name *name, uint64_t types, uint32_t ttl_s);

#endif
