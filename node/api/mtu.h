/* node/api/mtu.h - the check of `ghostnet doctor` for paths that cannot carry QUIC's packets.
 *
 * Life: no state. Threads: the loop's. Purity: asks the kernel for routes, and sends nothing.
 */
#ifndef GN_NODE_API_MTU_H
#define GN_NODE_API_MTU_H

struct gn_host;
struct gn_machine_report;

/* Adds a line to the report if the path to a known peer is too narrow, or appears to be. */
void gn_api_check_mtu(struct gn_host *host, struct gn_machine_report *r);

#endif
