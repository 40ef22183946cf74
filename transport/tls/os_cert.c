/* transport/tls/os_cert.c - loads and saves certificates as PEM files. */
#include <ghostnet/tls.h>

#include <sodium.h>
#include <string.h>
#include <sys/stat.h>

#include "base/os_clock.h"
#include "base/os_file.h"
#include "transport/tls/tls_state.h"

#define PEM_MAX ((size_t)1 << 20)
/* Validity of a generated certificate in days. This is the longest that browsers accept from a certificate
 * authority. */
#define DAYS 397U
#define DAYS_LEFT 30U

enum gn_err gn_os_cert_read(struct gn_tls_cert *out, const struct gn_alloc *alloc, const char *chain_path,
                            const char *key_path)
{
    char why[GN_OS_FILE_WHY_MAX];
    uint8_t *chain = NULL, *key = NULL;
    size_t chain_len = 0, key_len = 0;
    enum gn_err err = gn_os_file_read_pasted(alloc, &chain, &chain_len, why, chain_path, PEM_MAX);
    if (!err)
        err = gn_os_file_read_pasted(alloc, &key, &key_len, why, key_path, PEM_MAX);
    if (!err)
        err = gn_tls_cert_read(out, alloc, gn_slice_of(chain, chain_len), gn_slice_of(key, key_len));
    gn_alloc_free(alloc, chain);
    if (key)
        sodium_memzero(key, key_len);
    gn_alloc_free(alloc, key);
    return err;
}

/* A dangling symbolic link counts as a file, because its target may only be unavailable for a while. */
static bool is_missing(const char *path)
{
    struct stat st;
    return lstat(path, &st) != 0;
}

static bool may_write_chain(const struct gn_alloc *alloc, const char *path)
{
    char why[GN_OS_FILE_WHY_MAX];
    uint8_t *pem = NULL;
    size_t len = 0;
    const enum gn_err err = gn_os_file_read_pasted(alloc, &pem, &len, why, path, PEM_MAX);
    const bool may_write =
        err ? err == GN_E_NOT_FOUND && is_missing(path) : gn_tls_cert_is_generated((const char *)pem);
    gn_alloc_free(alloc, pem);
    return may_write;
}

/* Writes a self-signed certificate for the key in `key_path`. A missing key is generated and written first, so that
 * the next call can continue after a crash. */
static enum gn_err make_cert_files(struct gn_tls_cert *out, const struct gn_alloc *alloc, const char *chain_path,
                                   const char *key_path, const char *const *names, size_t names_len)
{
    char why[GN_OS_FILE_WHY_MAX];
    struct gn_tls_cert_template t = {.names = names, .names_len = names_len, .now = gn_os_clock_wall(), .days = DAYS};
    uint8_t *key = NULL;
    enum gn_err err = gn_os_file_read_pasted(alloc, &key, &t.key.len, why, key_path, PEM_MAX);
    const bool needs_key = err == GN_E_NOT_FOUND && is_missing(key_path);
    t.key.data = key;
    if (!err || needs_key)
        err = gn_tls_cert_sign(out, alloc, &t);
    if (key)
        sodium_memzero(key, t.key.len);
    gn_alloc_free(alloc, key);
    if (err)
        return err;
    if (needs_key)
        err = gn_os_file_write(key_path, out->key.data, out->key.len, 0600);
    if (!err)
        err = gn_os_file_write(chain_path, out->chain.data, out->chain.len, 0644);
    if (err)
        gn_tls_cert_fini(out);
    return err;
}

enum gn_err gn_os_cert_keep(struct gn_tls_cert *out, const struct gn_alloc *alloc, const char *chain_path,
                            const char *key_path, const char *const *names, size_t names_len)
{
    const enum gn_err err = gn_os_cert_read(out, alloc, chain_path, key_path);
    const bool is_due = err ? err == GN_E_NOT_FOUND || err == GN_E_CONFLICT
                            : gn_tls_cert_days_left(out, gn_os_clock_wall()) < DAYS_LEFT;
    if (!is_due || strcmp(chain_path, key_path) == 0 || !may_write_chain(alloc, chain_path))
        return err;
    if (!err)
        gn_tls_cert_fini(out);
    return make_cert_files(out, alloc, chain_path, key_path, names, names_len);
}
