/* node/spaces/locks/vote_file.c - reads and replaces the file of a voter. */
#include "node/spaces/locks/vote_file.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>

#include "base/hash.h"
#include "base/os_file.h"
#include "base/os_io.h"
#include "base/os_replace.h"
#include "overlay/locks/voter.h"

#define VOTE_FORMAT 1U
#define VOTE_HEAD 17U

/* The birth time is 0 on a file system that has none. */
static enum gn_err describe_inode(uint8_t head[VOTE_HEAD], const char *path)
{
    struct stat st;
    uint64_t birth = 0;
    if (stat(path, &st) != 0)
        return gn_err_from_errno(errno);
#ifdef STATX_BTIME
    struct statx x;
    if (statx(AT_FDCWD, path, 0, STATX_BTIME, &x) == 0 && (x.stx_mask & STATX_BTIME))
        birth = (uint64_t)x.stx_btime.tv_sec * 1000000000U + x.stx_btime.tv_nsec;
#endif
    head[0] = VOTE_FORMAT;
    gn_store_u64(head + 1, st.st_ino);
    gn_store_u64(head + 9, birth);
    return GN_OK;
}

static struct gn_id hash_vote(const uint8_t head[VOTE_HEAD], struct gn_slice record)
{
    struct gn_id hash;
    gn_hash_pieces(hash.b, sizeof hash.b, NULL, 0, (struct gn_slice[]){gn_slice_of(head, VOTE_HEAD), record}, 2);
    return hash;
}

enum gn_err gn_vote_file_write(const char *path, struct gn_slice record)
{
    struct gn_os_replacement file;
    uint8_t head[VOTE_HEAD] = {0};
    enum gn_err err = gn_os_replace_begin(&file, AT_FDCWD, path, 0600);
    if (err)
        return err;
    err = describe_inode(head, file.temporary);
    const struct gn_id hash = hash_vote(head, record);
    err = err ? err : gn_os_io_write(file.fd, head, sizeof head);
    err = err ? err : gn_os_io_write(file.fd, record.data, record.len);
    err = err ? err : gn_os_io_write(file.fd, hash.b, sizeof hash.b);
    if (err)
        gn_os_replace_discard(&file);
    return err ? err : gn_os_replace_commit(&file, path, GN_OS_REPLACE_DURABLE);
}

enum gn_err gn_vote_file_read(const struct gn_alloc *alloc, uint8_t **buffer, struct gn_slice *record, const char *path)
{
    uint8_t head[VOTE_HEAD] = {0};
    size_t len = 0;
    *record = gn_slice_of(NULL, 0);
    enum gn_err err = gn_os_file_read(alloc, buffer, &len, path, VOTE_HEAD + GN_VOTER_RECORD_MAX + GN_ID_BYTES);
    err = err ? err : describe_inode(head, path);
    if (err)
        return err;
    if (len < VOTE_HEAD + GN_ID_BYTES)
        return GN_E_CORRUPT;
    if ((*buffer)[0] != VOTE_FORMAT)
        return GN_E_VERSION;
    const struct gn_slice stored = gn_slice_of(*buffer + VOTE_HEAD, len - VOTE_HEAD - GN_ID_BYTES);
    const struct gn_id hash = hash_vote(*buffer, stored);
    if (memcmp(hash.b, stored.data + stored.len, GN_ID_BYTES) != 0)
        return GN_E_CORRUPT;
    if (memcmp(head, *buffer, VOTE_HEAD) != 0)
        return GN_E_STALE;
    *record = stored;
    return GN_OK;
}
