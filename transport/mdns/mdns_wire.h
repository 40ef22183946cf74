/* transport/mdns/mdns_wire.h - reads and writes Multicast DNS messages (RFC 1035, RFC 6762). */
#ifndef GN_TRANSPORT_MDNS_MDNS_WIRE_H
#define GN_TRANSPORT_MDNS_MDNS_WIRE_H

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

/* An uncompressed name in wire format: length-prefixed labels, ending with an empty label. */
struct gn_mdns_name {
    uint8_t data[GN_MDNS_NAME_MAX];
    uint8_t len;
};

/* Parses a name such as "_ghostnet._udp.local". Returns GN_E_INVALID if a label is empty, or a label or the name is
 * too long. */
GN_MUST_CHECK enum gn_err gn_mdns_name_parse(struct gn_mdns_name *out, const char *text);
/* Prepends a label of arbitrary bytes. Returns GN_E_INVALID if the label is empty, or the label or the name is too
 * long. */
GN_MUST_CHECK enum gn_err gn_mdns_name_prepend(struct gn_mdns_name *name, struct gn_slice label);
/* Compares two names, ignoring ASCII case (RFC 6762 section 16). */
bool gn_mdns_name_eq(const struct gn_mdns_name *a, const struct gn_mdns_name *b);
/* Returns true if `name` is `parent` with exactly one label prepended. */
bool gn_mdns_name_is_child(const struct gn_mdns_name *name, const struct gn_mdns_name *parent);

/* A cursor over a received message, whose bytes it borrows. */
struct gn_mdns_message {
    struct gn_reader reader;
    /* Number of entries in each section that have not been read yet. `others` counts authority and additional
     * records. */
    uint16_t questions, answers, others;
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
    struct gn_slice data;       /* The raw data of a TXT, A or AAAA record. */
    struct gn_mdns_name target; /* The target of a PTR or SRV record. */
    uint16_t port;              /* The port of an SRV record. */
};

/* Parses the header. Returns GN_E_MALFORMED if it is truncated or the opcode is not 0. */
GN_MUST_CHECK enum gn_err gn_mdns_read(struct gn_mdns_message *out, struct gn_slice bytes);
/* Reads the next question. Returns false if none is left or the question is malformed. */
bool gn_mdns_next_question(struct gn_mdns_message *m, struct gn_mdns_question *out);
/* Reads the next record of class IN, skipping any unread questions. Returns false at the end or on an error. */
bool gn_mdns_next_record(struct gn_mdns_message *m, struct gn_mdns_record *out);

/* Starts a message. Add the questions and then the records, and check w->overflow at the end. */
void gn_mdns_put_header(struct gn_writer *w, bool response, uint16_t questions, uint16_t answers);
void gn_mdns_put_question(struct gn_writer *w, const struct gn_mdns_name *name, enum gn_mdns_type type);
void gn_mdns_put_ptr(struct gn_writer *w, const struct gn_mdns_name *name, const struct gn_mdns_name *target,
                     uint32_t ttl_s);
void gn_mdns_put_srv(struct gn_writer *w, const struct gn_mdns_name *name, const struct gn_mdns_name *target,
                     uint16_t port, uint32_t ttl_s);
void gn_mdns_put_txt(struct gn_writer *w, const struct gn_mdns_name *name, struct gn_slice data, uint32_t ttl_s);
void gn_mdns_put_addr(struct gn_writer *w, const struct gn_mdns_name *name, const struct gn_addr *addr, uint32_t ttl_s);
/* Adds an NSEC record which states that the name has only the types in the bit set `types` (RFC 6762 section 6.1). */
void gn_mdns_put_nsec(struct gn_writer *w, const struct gn_mdns_name *name, uint64_t types, uint32_t ttl_s);

#endif
