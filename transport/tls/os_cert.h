/* transport/tls/os_cert.h - loads certificates from PEM files and maintains a self-signed certificate.
 *
 * After a successful call, release *out with gn_tls_cert_fini. The functions may be called from any thread.
 */
#ifndef GN_TRANSPORT_TLS_OS_CERT_H
#define GN_TRANSPORT_TLS_OS_CERT_H

#include "transport/tls/tls_cert.h"

/* Loads a certificate chain and its private key from PEM files of up to 1 MiB. Returns the errors of gn_os_file_read
 * and gn_tls_cert_read. */
GN_MUST_CHECK enum gn_err gn_os_cert_read(struct gn_tls_cert *out, const struct gn_alloc *alloc, const char *chain_path,
                                          const char *key_path);
/* Works like gn_os_cert_read, but creates a self-signed certificate for `names` if the files are missing, do not
 * match each other, or expire within 30 days. The new certificate is valid for 13 months. Writes both files, the key
 * with mode 0600. */
GN_MUST_CHECK enum gn_err gn_os_cert_keep(struct gn_tls_cert *out, const struct gn_alloc *alloc, const char *chain_path,
                                          const char *key_path, const char *const *names, size_t names_len);

#endif
