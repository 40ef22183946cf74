/* node/doctor/mtu.h - the `ghostnet doctor` check for paths whose MTU is too small for QUIC.
 *
 * The check queries the kernel's routes and sends no packets. It must run on the event loop's thread.
 */
#ifndef GN_NODE_DOCTOR_MTU_H
#define GN_NODE_DOCTOR_MTU_H

struct gn_host;
struct gn_machine_report;

/* Adds a line to the report if the MTU of the path to a known peer is, or appears to be, too small. */
void gn_api_check_mtu(struct gn_host *host, struct gn_machine_report *r);

#endif
