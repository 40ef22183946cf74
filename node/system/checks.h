/* node/system/checks.h - checks the machine's open-file limit, disk, clock, UDP buffers, ports and QUIC library.
 *
 * The checks need no running node and change nothing. Each function appends its results to the caller's report.
 */
#ifndef GN_NODE_SYSTEM_CHECKS_H
#define GN_NODE_SYSTEM_CHECKS_H

#include <stddef.h>
#include <stdint.h>

#include "node/config/config.h"

#define GN_MACHINE_CHECKS_MAX 32U
#define GN_MACHINE_TEXT_MAX 224U

struct gn_machine_check {
    const char *name, *status; /* `status` is "ok", "warn" or "fail". */
    const char *advice;        /* Advice for the user, or NULL if no action is needed. */
    char text[GN_MACHINE_TEXT_MAX];
};

struct gn_machine_report {
    struct gn_machine_check checks[GN_MACHINE_CHECKS_MAX];
    size_t len;
    /* True if the report is for the members of a space. Such a report omits the checks that have passed. A check must
     * also omit its findings about other machines, which would mark every member, and any text that may be secret. */
    bool is_for_members;
};

/* Appends a result to the report, unless the report is full. `name`, `status` and `advice` are not copied, so they
 * should be string literals. */
__attribute__((format(printf, 5, 6))) void gn_machine_say(struct gn_machine_report *r, const char *name,
                                                          const char *status, const char *advice, const char *format,
                                                          ...);
void gn_machine_check_descriptors(struct gn_machine_report *r);
/* Checks the free space on the file system that holds, or will hold, the data folder. */
void gn_machine_check_disk(struct gn_machine_report *r, const char *data_dir);
/* Sets `*out` to those free bytes. Returns false, and leaves `*out` unchanged, if the number is unknown. */
bool gn_machine_read_disk_free(uint64_t *out, const char *data_dir);
bool gn_machine_is_disk_full(const char *data_dir); /* Returns true if that check would fail. */
struct gn_seal_time;
/* Compares the clock with the times that peers have reported. If `time` is NULL, only checks that the date is
 * plausible. */
void gn_machine_check_clock(struct gn_machine_report *r, const struct gn_seal_time *time);
/* Checks the largest buffer sizes that the kernel allows for a UDP socket. */
void gn_machine_check_buffers(struct gn_machine_report *r);
/* Checks that the data folder is writable and that no other user can read its secrets. */
void gn_machine_check_folder(struct gn_machine_report *r, const char *data_dir);
/* Checks that the configured UDP addresses can be bound. The check fails while a node is using those addresses. */
void gn_machine_check_ports(struct gn_machine_report *r, const struct gn_config *config);

#endif
