/* transport/tls/os_cert.c - loads and saves certificates as PEM files. */
#include <ghostnet/tls.h>

#include <sodium.h>

#include "base/os_clock.h"
#include "base/os_file.h"

#define PEM_MAX ((size_t)1 << 20)
/* Validity of a generated certificate in days. This is the longest that browsers accept from a certificate
 * authority. */
#define DAYS 397U
#define DAYS_LEFT 30U

enum gn_err gn_os_cert_read(struct gn_tls_cert *out, const struct gn_alloc *alloc, const char *chain_path,
                            const char *key_path)
{
    uint8_t *chain = NULL, *key = NULL;
    size_t chain_len = 0, key_len = 0;
    enum gn_err err = gn_os_file_read_text(alloc, &chain, &chain_len, chain_path, PEM_MAX);
    if (!err)
        err = gn_os_file_read_text(alloc, &key, &key_len, key_path, PEM_MAX);
    if (!err)
        err = gn_tls_cert_read(out, alloc, gn_slice_of(chain, chain_len), gn_slice_of(key, key_len));
    gn_alloc_free(alloc, chain);
    if (key)
        sodium_memzero(key, key_len);
    gn_alloc_free(alloc, key);
    return err;
}

/* Generates a certificate and writes both files. The key is written first, so that a new certificate never exists
 * without its key. */
static enum gn_err make_cert_files(struct gn_tls_cert *out, const struct gn_alloc *alloc, const char *chain_path,
                                   const char *key_path, const char *const *names, size_t names_len)
{
    enum gn_err err = gn_tls_cert_make(out, alloc, names, names_len, gn_os_clock_wall(), DAYS);
    if (err)
        return err;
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
    enum gn_err err = gn_os_cert_read(out, alloc, chain_path, key_path);
    if (err == GN_OK && gn_tls_cert_days_left(out, gn_os_clock_wall()) >= DAYS_LEFT)
        return GN_OK;
    if (err == GN_OK)
        gn_tls_cert_fini(out);
    /* GN_E_CONFLICT means that the key and the certificate do not match, which a crash between writing the two files
     * can cause. */
    else if (err != GN_E_NOT_FOUND && err != GN_E_CONFLICT)
        return err;
    return make_cert_files(out, alloc, chain_path, key_path, names, names_len);
}
