/* node/backup/os_sealed.c - reads and writes libsodium's secretstream format on a file descriptor. */
#include "node/backup/os_sealed.h"

#include <errno.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/os_io.h"
#include "node/system/os_container.h"

#define MAGIC "ghostnet backup\n"
#define MAGIC_LEN 16U
#define FORMAT_AT MAGIC_LEN
#define PASSES_AT (FORMAT_AT + 4U)
#define MEMORY_AT (PASSES_AT + 4U)
#define SALT_AT (MEMORY_AT + 8U)
#define STREAM_AT (SALT_AT + crypto_pwhash_SALTBYTES)
#define HEAD_LEN (STREAM_AT + crypto_secretstream_xchacha20poly1305_HEADERBYTES)
#define CHUNK_OVERHEAD crypto_secretstream_xchacha20poly1305_ABYTES

/* Upper limits for the Argon2id parameters, so that a malicious file cannot exhaust CPU time or memory. */
/* Argon2id's parameters for new files. The memory fits small machines, and the passes keep the time at about a second.
 */
#define PASSES 12U
#define MEMORY (UINT64_C(64) << 20)
#define PASSES_MAX 16U
#define MEMORY_MAX (UINT64_C(1) << 30)

struct gn_sealed {
    int fd;
    crypto_secretstream_xchacha20poly1305_state stream;
    uint8_t head[HEAD_LEN]; /* The file header, which is authenticated with the first chunk. */
    bool first;
    size_t len; /* The number of bytes in `plain` that are waiting to be encrypted. */
    uint8_t plain[GN_SEALED_PIECE];
    uint8_t sealed[GN_SEALED_PIECE + CHUNK_OVERHEAD];
};

static enum gn_err make_key(const struct gn_sealed *s, uint8_t key[crypto_secretstream_xchacha20poly1305_KEYBYTES],
                            struct gn_slice passphrase)
{
    const uint64_t memory = gn_load_u64(s->head + MEMORY_AT);
    /* Above a container's limit, the allocation would succeed and the kernel would kill the process afterwards. */
    const uint64_t limit = gn_container_memory_limit();
    if (limit != 0 && memory >= limit)
        return GN_E_NO_MEMORY;
    const int rc = crypto_pwhash(key, crypto_secretstream_xchacha20poly1305_KEYBYTES, (const char *)passphrase.data,
                                 passphrase.len, s->head + SALT_AT, gn_load_u32(s->head + PASSES_AT), (size_t)memory,
                                 crypto_pwhash_ALG_ARGON2ID13);
    return rc == 0 ? GN_OK : GN_E_NO_MEMORY;
}

static struct gn_sealed *new_sealed(int fd)
{
    struct gn_sealed *s = sodium_init() < 0 ? NULL : calloc(1, sizeof *s);
    if (s) {
        s->fd = fd;
        s->first = true;
    }
    return s;
}

enum gn_err gn_sealed_create(struct gn_sealed **out, int fd, enum gn_sealed_format format, struct gn_slice passphrase)
{
    uint8_t key[crypto_secretstream_xchacha20poly1305_KEYBYTES];
    struct gn_sealed *s = *out = new_sealed(fd);
    if (!s)
        return GN_E_NO_MEMORY;
    memcpy(s->head, MAGIC, MAGIC_LEN);
    gn_store_u32(s->head + FORMAT_AT, format);
    gn_store_u32(s->head + PASSES_AT, PASSES);
    gn_store_u64(s->head + MEMORY_AT, MEMORY);
    randombytes_buf(s->head + SALT_AT, crypto_pwhash_SALTBYTES);
    enum gn_err err = make_key(s, key, passphrase);
    if (!err && crypto_secretstream_xchacha20poly1305_init_push(&s->stream, s->head + STREAM_AT, key) != 0)
        err = GN_E_SYSTEM;
    sodium_memzero(key, sizeof key);
    if (!err)
        err = gn_os_io_write(fd, s->head, HEAD_LEN);
    if (err) {
        gn_sealed_close(s);
        *out = NULL;
    }
    return err;
}

/* Encrypts and writes the buffered chunk. The first chunk also authenticates the file header. */
static enum gn_err push_piece(struct gn_sealed *s, unsigned char tag)
{
    (void)crypto_secretstream_xchacha20poly1305_push(&s->stream, s->sealed, NULL, s->plain, s->len, s->head,
                                                     s->first ? HEAD_LEN : 0, tag);
    const size_t len = s->len + CHUNK_OVERHEAD;
    s->first = false;
    s->len = 0;
    return gn_os_io_write(s->fd, s->sealed, len);
}

enum gn_err gn_sealed_write(struct gn_sealed *s, struct gn_slice bytes)
{
    while (bytes.len > 0) {
        if (s->len == GN_SEALED_PIECE) {
            const enum gn_err err = push_piece(s, 0);
            if (err)
                return err;
        }
        const size_t room = GN_SEALED_PIECE - s->len, len = bytes.len < room ? bytes.len : room;
        memcpy(s->plain + s->len, bytes.data, len);
        s->len += len;
        bytes = gn_slice_of(bytes.data + len, bytes.len - len);
    }
    return GN_OK;
}

enum gn_err gn_sealed_finish(struct gn_sealed *s)
{
    return push_piece(s, crypto_secretstream_xchacha20poly1305_TAG_FINAL);
}

static enum gn_err check_head(const struct gn_sealed *s, size_t len)
{
    if (len < PASSES_AT || memcmp(s->head, MAGIC, MAGIC_LEN) != 0)
        return GN_E_MALFORMED;
    const uint32_t format = gn_load_u32(s->head + FORMAT_AT);
    if (format < GN_SEALED_FORMAT_1 || format > GN_SEALED_FORMAT_4)
        return GN_E_VERSION;
    const uint32_t passes = gn_load_u32(s->head + PASSES_AT);
    const uint64_t memory = gn_load_u64(s->head + MEMORY_AT);
    return len < HEAD_LEN || passes == 0 || passes > PASSES_MAX || memory < crypto_pwhash_MEMLIMIT_MIN ||
                   memory > MEMORY_MAX
               ? GN_E_MALFORMED
               : GN_OK;
}

enum gn_err gn_sealed_open(struct gn_sealed **out, int fd, struct gn_slice passphrase)
{
    uint8_t key[crypto_secretstream_xchacha20poly1305_KEYBYTES] = {0};
    size_t len = 0;
    struct gn_sealed *s = *out = new_sealed(fd);
    if (!s)
        return GN_E_NO_MEMORY;
    enum gn_err err = gn_os_io_read(fd, s->head, HEAD_LEN, &len);
    if (!err)
        err = check_head(s, len);
    if (!err)
        err = make_key(s, key, passphrase);
    if (!err && crypto_secretstream_xchacha20poly1305_init_pull(&s->stream, s->head + STREAM_AT, key) != 0)
        err = GN_E_MALFORMED;
    sodium_memzero(key, sizeof key);
    if (err) {
        gn_sealed_close(s);
        *out = NULL;
    }
    return err;
}

enum gn_err gn_sealed_read(struct gn_sealed *s, struct gn_slice *piece, bool *last)
{
    unsigned long long plain_len = 0;
    unsigned char tag = 0;
    size_t len = 0;
    enum gn_err err = gn_os_io_read(s->fd, s->sealed, sizeof s->sealed, &len);
    if (err)
        return err;
    if (len < CHUNK_OVERHEAD)
        return GN_E_CLOSED;
    if (crypto_secretstream_xchacha20poly1305_pull(&s->stream, s->plain, &plain_len, &tag, s->sealed, len, s->head,
                                                   s->first ? HEAD_LEN : 0) != 0)
        return GN_E_AUTH;
    s->first = false;
    *last = tag == crypto_secretstream_xchacha20poly1305_TAG_FINAL;
    *piece = gn_slice_of(s->plain, (size_t)plain_len);
    return GN_OK;
}

void gn_sealed_close(struct gn_sealed *s)
{
    if (!s)
        return;
    sodium_memzero(s, sizeof *s);
    free(s);
}
