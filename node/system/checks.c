/* node/system/checks.c - the checks of `ghostnet doctor` that examine the machine. */
#include "node/system/checks.h"

#include <errno.h>
#include <limits.h>
#include <netinet/in.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "base/addr.h"
#include "base/check.h"
#include "base/os_clock.h"
#include "base/units.h"
#include "node/config/secret_files.h"
#include "node/system/os_datadir.h"
#include "transport/seal/seal.h"

#define DESCRIPTORS_FEW 256U
#define DISK_LOW (UINT64_C(64) << 20)
#define INODES_LOW 16U /* The node needs a few, because it replaces its small files through temporary ones. */
/* A limit on UDP socket buffers below this size causes a warning. The value is just below the Linux default of 208
 * KiB. */
#define BUFFER_SMALL (UINT64_C(200) << 10)

void gn_machine_say(struct gn_machine_report *r, const char *name, const char *status, const char *advice,
                    const char *format, ...)
{
    if (r->len == GN_MACHINE_CHECKS_MAX || (r->is_for_members && strcmp(status, "ok") == 0))
        return;
    struct gn_machine_check *c = &r->checks[r->len++];
    va_list args;
    *c = (struct gn_machine_check){.name = name, .status = status, .advice = advice};
    va_start(args, format);
    (void)vsnprintf(c->text, sizeof c->text, format, args);
    va_end(args);
}

void gn_machine_check_descriptors(struct gn_machine_report *r)
{
    struct rlimit limit;
    if (getrlimit(RLIMIT_NOFILE, &limit) != 0)
        return;
    bool few = limit.rlim_cur < DESCRIPTORS_FEW;
    gn_machine_say(r, "descriptors", few ? "warn" : "ok",
                   few ? "raise the limit with 'ulimit -n 4096', or with LimitNOFILE= in the systemd unit" : NULL,
                   "limit of %llu file descriptors", (unsigned long long)limit.rlim_cur);
}

/* Calls statvfs on the data folder, or on its nearest existing ancestor if the folder has not been created yet. */
static bool stat_disk(struct statvfs *disk, const char *data_dir)
{
    char path[PATH_MAX];
    int n = snprintf(path, sizeof path, "%s", data_dir);
    if (n <= 0 || (size_t)n >= sizeof path)
        return false;
    while (statvfs(path, disk) != 0) {
        char *slash = strrchr(path, '/');
        if (!slash || slash == path)
            return statvfs(slash ? "/" : ".", disk) == 0;
        *slash = '\0';
    }
    return true;
}

bool gn_machine_read_disk_free(uint64_t *out, const char *data_dir)
{
    struct statvfs disk;
    if (!stat_disk(&disk, data_dir) || disk.f_blocks == 0)
        return false;
    *out = (uint64_t)disk.f_bavail * disk.f_frsize;
    return true;
}

/* A file system without a fixed number of inodes, such as Btrfs, reports a total of zero. */
static bool lacks_inodes(const struct statvfs *disk)
{
    return disk->f_files > 0 && disk->f_favail < INODES_LOW;
}

bool gn_machine_is_disk_full(const char *data_dir)
{
    struct statvfs disk;
    return stat_disk(&disk, data_dir) && disk.f_blocks > 0 &&
           ((uint64_t)disk.f_bavail * disk.f_frsize < DISK_LOW || lacks_inodes(&disk));
}

void gn_machine_check_disk(struct gn_machine_report *r, const char *data_dir)
{
    struct statvfs disk;
    char text[GN_UNITS_TEXT_MAX];
    if (!stat_disk(&disk, data_dir))
        return;
    if (disk.f_blocks == 0) { /* Many FUSE file systems report a size of zero. */
        gn_machine_say(r, "disk", "ok", NULL, "the file system of %.120s does not report its free space", data_dir);
        return;
    }
    uint64_t left = (uint64_t)disk.f_bavail * disk.f_frsize;
    bool low = left < DISK_LOW;
    gn_units_show_size(text, left);
    if (!low && lacks_inodes(&disk))
        gn_machine_say(r, "disk", "fail", "delete files on that file system, or the node cannot create any",
                       "%s free for %.120s, but only %u inodes", text, data_dir, (unsigned)disk.f_favail);
    else
        gn_machine_say(r, "disk", low ? "fail" : "ok", low ? "free some disk space, or writes will soon fail" : NULL,
                       "%s free for %.120s", text, data_dir);
}

static void compare_clock_with_peers(struct gn_machine_report *r, const struct gn_seal_time *time)
{
    char by[GN_UNITS_TEXT_MAX];
    const char *side = time->ahead_s < 0 ? "behind" : "ahead of";
    const char *s = time->peers == 1 ? "" : "s";
    gn_units_show_duration(by, GN_SECONDS(time->ahead_s < 0 ? -time->ahead_s : time->ahead_s));
    if (time->state == GN_SEAL_TIME_WRONG)
        gn_machine_say(
            r, "clock", "fail",
            "set the clock (timedatectl set-ntp true). Until then, the node uses the time that its peers report",
            "this machine's clock is %s %s the clocks of %u peer%s", by, side, time->peers, s);
    else if (time->peers < time->heard)
        gn_machine_say(r, "clock", "warn", "compare this machine's clock with a reliable time source",
                       "peers do not agree on the time: %u of %u %s", time->peers, time->heard,
                       time->ahead_s == 0 ? "match this machine's clock"
                                          : "report a time that differs from this machine's clock");
    else if (time->ahead_s != 0)
        gn_machine_say(r, "clock", "warn", "find out which clock is wrong, and set it (timedatectl set-ntp true)",
                       "this machine's clock is %s %s the clocks of the only %u peer%s that reported a time", by, side,
                       time->peers, s);
    else
        gn_machine_say(r, "clock", "ok", NULL, "%u peer%s %s the same time", time->peers, s,
                       time->peers == 1 ? "has" : "have");
}

void gn_machine_check_clock(struct gn_machine_report *r, const struct gn_seal_time *time)
{
    if (time && time->heard > 0 && (time->state != GN_SEAL_TIME_RIGHT || time->peers == time->heard))
        compare_clock_with_peers(r, time);
    else if (time && time->state == GN_SEAL_TIME_RIGHT)
        gn_machine_say(r, "clock", "ok", NULL, "%u of %u peers report the same time as this machine", time->peers,
                       time->heard);
    /* The date is impossibly early, which breaks record expiry and the rotation of encryption keys. */
    else if (gn_os_clock_wall() < GN_SEAL_TIME_SINCE)
        gn_machine_say(r, "clock", "fail", "set the clock (timedatectl set-ntp true)", "the clock is wrong");
    else
        gn_machine_say(r, "clock", "ok", NULL, "the clock looks plausible, but no peer has reported its time yet");
}

static uint64_t read_sysctl(const char *path)
{
    char line[32];
    FILE *f = fopen(path, "re");
    uint64_t n = f && fgets(line, sizeof line, f) ? strtoull(line, NULL, 10) : 0;
    if (f)
        (void)fclose(f);
    return n;
}

void gn_machine_check_buffers(struct gn_machine_report *r)
{
    uint64_t in = read_sysctl("/proc/sys/net/core/rmem_max"), out = read_sysctl("/proc/sys/net/core/wmem_max");
    if (in == 0 || out == 0)
        return; /* Skip the check, because these kernel settings are not visible inside a network namespace. */
    char in_text[GN_UNITS_TEXT_MAX], out_text[GN_UNITS_TEXT_MAX];
    bool small = in < BUFFER_SMALL || out < BUFFER_SMALL;
    gn_units_show_size(in_text, in);
    gn_units_show_size(out_text, out);
    gn_machine_say(r, "buffers", small ? "warn" : "ok",
                   small ? "raise net.core.rmem_max and net.core.wmem_max to 1 MiB or more" : NULL,
                   "UDP socket buffers are limited to %s for receiving and %s for sending", in_text, out_text);
}

static bool others_may_read(const char *data_dir, const char *name)
{
    char path[PATH_MAX];
    return gn_datadir_join(path, data_dir, name) == GN_OK && gn_secret_file_is_exposed(path);
}

void gn_machine_check_folder(struct gn_machine_report *r, const char *data_dir)
{
    struct stat st;
    if (stat(data_dir, &st) != 0 && errno == ENOENT)
        gn_machine_say(r, "folder", "ok", NULL, "%.120s will be created when the node first starts", data_dir);
    else if (access(data_dir, R_OK | W_OK | X_OK) != 0)
        gn_machine_say(r, "folder", "fail",
                       "check the folder's owner and permissions, or choose another folder with --data-dir",
                       "%.100s: %s", data_dir, strerror(errno));
    else if (others_may_read(data_dir, "identity.key") || others_may_read(data_dir, "api.token"))
        gn_machine_say(r, "folder", "fail", "chmod 600 identity.key api.token",
                       "other users can read the secrets in %.100s", data_dir);
    else
        gn_machine_say(r, "folder", "ok", NULL, "%.120s is writable and its secrets are private", data_dir);
}

static int bind_error(const struct gn_addr *addr)
{
    struct sockaddr_in6 v6 = {.sin6_family = AF_INET6, .sin6_port = htons(addr->port)};
    struct sockaddr_in v4 = {.sin_family = AF_INET, .sin_port = htons(addr->port)};
    bool is_v4 = addr->family == GN_ADDR_V4;
    memcpy(&v6.sin6_addr, addr->ip, sizeof v6.sin6_addr);
    memcpy(&v4.sin_addr, addr->ip, sizeof v4.sin_addr);
    int fd = socket(is_v4 ? AF_INET : AF_INET6, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return errno;
    int one = 1;
    (void)setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &one, sizeof one);
    int rc = is_v4 ? bind(fd, (struct sockaddr *)&v4, sizeof v4) : bind(fd, (struct sockaddr *)&v6, sizeof v6);
    int why = rc == 0 ? 0 : errno;
    (void)close(fd);
    return why;
}

void gn_machine_check_ports(struct gn_machine_report *r, const struct gn_config *config)
{
    for (size_t i = 0; i < gn_config_len(config, GN_CONF_LISTEN); i++) {
        const char *text = gn_config_text_at(config, GN_CONF_LISTEN, i);
        struct gn_addr addr;
        if (gn_addr_parse(&addr, text, strlen(text)))
            continue;
        const char *name = addr.family == GN_ADDR_V4 ? "udp4" : "udp6";
        int why = bind_error(&addr);
        if (why == 0)
            gn_machine_say(r, name, "ok", NULL, "%s is free", text);
        else if (why == EADDRINUSE)
            gn_machine_say(r, name, "fail", "choose another port with --listen (port 0 picks a free port)",
                           "another program is using UDP address %s", text);
        else
            gn_machine_say(r, name, addr.family == GN_ADDR_V6 ? "warn" : "fail", "choose another address with --listen",
                           "cannot use %s: %s", text, strerror(why));
    }
}
