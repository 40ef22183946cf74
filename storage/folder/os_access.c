/* storage/folder/os_access.c - sets the permissions, group and ACL of the files that a synced folder receives. */
#include "storage/folder/os_access.h"

#include <errno.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "base/os_owned.h"
#include "storage/folder/os_tree.h"

#define OTHERS ((mode_t)077) /* The permissions of the group and of all other users. */
#define EXECUTE ((mode_t)0111)

/* ---- ACLs, in the form in which Linux stores them ---- */

static const char *acl_name(bool is_default)
{
    return is_default ? "system.posix_acl_default" : "system.posix_acl_access";
}

static enum gn_err read_acl(struct gn_os_access *out, int fd)
{
    const ssize_t len = fgetxattr(fd, acl_name(out->is_default), out->acl, sizeof out->acl);
    out->acl_len = len > 0 ? (size_t)len : 0;
    if (len >= 0 || errno == ENODATA || errno == EOPNOTSUPP || errno == ENOSYS)
        return GN_OK;
    return errno == ERANGE ? GN_E_LIMIT : gn_os_tree_error(errno);
}

/* ---- Modes ---- */

bool gn_os_access_is_private(mode_t mode)
{
    return (mode & (S_ISDIR(mode) ? OTHERS : S_IRGRP | S_IROTH)) == 0;
}

bool gn_os_access_is_protected(mode_t mode)
{
    return (mode & (S_ISDIR(mode) ? S_IRWXO : S_IROTH)) == 0;
}

/* A class of users that may read an executable file may also run it. A private file may be executable by everyone. */
static mode_t apply_bits(mode_t mode, struct gn_os_access_bits bits, bool is_dir)
{
    if (!is_dir && bits.is_executable != ((mode & S_IXUSR) != 0))
        mode = bits.is_executable ? mode | S_IXUSR | (mode & 0044U) >> 2U : mode & ~EXECUTE;
    const mode_t denied = bits.is_private ? OTHERS : bits.is_protected ? S_IRWXO : 0;
    return is_dir || (mode & denied & ~EXECUTE) ? mode & ~denied : mode;
}

/* systemd's RestrictSUIDSGID refuses every mode with a setuid or setgid bit, even if the file has that bit already. */
static enum gn_err set_mode(int fd, mode_t mode)
{
    const mode_t plain = mode & ~(mode_t)(S_ISUID | S_ISGID);
    if (fchmod(fd, mode) == 0 || (errno == EPERM && plain != mode && fchmod(fd, plain) == 0))
        return GN_OK;
    return errno == EOPNOTSUPP || errno == ENOSYS || errno == EINVAL ? GN_E_UNSUPPORTED : gn_os_tree_error(errno);
}

enum gn_err gn_os_access_read(struct gn_os_access *out, int fd, mode_t umask)
{
    struct stat st;
    if (fstat(fd, &st) != 0)
        return gn_os_tree_error(errno);
    out->is_default = S_ISDIR(st.st_mode);
    out->owner = out->is_default ? geteuid() : st.st_uid;
    out->group = out->is_default && !(st.st_mode & S_ISGID) ? getegid() : st.st_gid;
    /* The owner can always write, because an interrupted transfer may have to open the file again. */
    out->mode = (out->is_default ? 0666 & ~umask : st.st_mode & 0777) | S_IRUSR | S_IWUSR;
    return read_acl(out, fd);
}

enum gn_err gn_os_access_copy(int fd, const struct stat *st, const struct gn_os_access *like,
                              struct gn_os_access_bits bits)
{
    struct stat now;
    mode_t mode = like->mode;
    const bool owner_set = st->st_uid != like->owner && geteuid() == 0 && fchown(fd, like->owner, like->group) == 0;
    const bool group_set = owner_set || st->st_gid == like->group || fchown(fd, (uid_t)-1, like->group) == 0;
    /* A mode that grants the group as much as all other users means the same for every group. */
    if (!group_set && !like->is_default && (like->acl_len > 0 || (mode >> 3U & 7U) != (mode & 7U)))
        bits.is_private = true;
    if (!gn_os_owned_set_acl(fd, like->acl, like->acl_len) || (like->acl_len > 0 && fstat(fd, &now) != 0))
        bits.is_private = true;
    else if (like->acl_len > 0 && like->is_default) /* A default ACL replaces the umask. */
        mode = (now.st_mode & 0666) | S_IRUSR | S_IWUSR;
    return set_mode(fd, apply_bits(mode, bits, false));
}

enum gn_err gn_os_access_change(int fd, const struct stat *st, struct gn_os_access_bits bits, mode_t umask)
{
    const mode_t old = st->st_mode & 07777, owner = old >> 6U & 7U;
    const bool opens = !bits.is_private && gn_os_access_is_private(st->st_mode);
    const bool unprotects = bits.unprotects && gn_os_access_is_protected(st->st_mode);
    const mode_t granted = opens ? owner << 3U | owner : unprotects ? old >> 3U & 7U : 0;
    const mode_t mode = apply_bits(old | (granted & ~umask), bits, S_ISDIR(st->st_mode));
    struct stat now;
    if (mode == old)
        return GN_OK;
    const enum gn_err err = set_mode(fd, mode);
    if (err || fstat(fd, &now) != 0)
        return err ? err : gn_os_tree_error(errno);
    return (now.st_mode & 07777) == old ? GN_E_UNSUPPORTED : GN_OK; /* Some file systems ignore the call. */
}
