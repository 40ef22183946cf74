/* node/doctor/nat.h - the reachability of this node, with the checks and the advice that explain it. */
#ifndef GN_NODE_DOCTOR_NAT_H
#define GN_NODE_DOCTOR_NAT_H

#include "node/api/api.h"

/* Storage for the data that a struct gn_api_nat points to. */
struct gn_api_nat_storage {
    struct gn_traversal_status reach;
    struct gn_traversal_nat_report nat;
    struct gn_addr observed;
};
/* Returns "public", "relayed", "private", "unproved", "behind-nat" or "unknown". */
const char *gn_api_reachability(struct gn_node *n);
/* Returns the result of gn_api_reachability, and adds the evidence for that result to the report `r`. */
const char *gn_api_check_reachability(struct gn_node *n, struct gn_machine_report *r);
/* Returns a static string with advice on making this node directly reachable. */
const char *gn_api_reach_advice(const struct gn_node *n);
/* Fills every field of `out` except `checks`, and adds the NAT checks to the report `r`. `out` points into `w`. */
void gn_api_describe_nat(struct gn_node *n, struct gn_api_nat *out, struct gn_api_nat_storage *w,
                         struct gn_machine_report *r);

#endif
