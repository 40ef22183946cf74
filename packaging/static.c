/* packaging/static.c - keeps the static program from loading shared libraries. Only that program links this file. */
#include <nss.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/check.h"

/* The modules in the machine's /etc/nsswitch.conf need the machine's own C library, and would crash this program.
 * The services "files" and "dns" are part of glibc. */
__attribute__((constructor)) static void use_builtin_name_services(void)
{
    static const char *const databases[] = {"passwd", "group", "initgroups", "services", "protocols"};
    for (size_t i = 0; i < GN_ARRAY_LEN(databases); i++)
        GN_CHECK(__nss_configure_lookup(databases[i], "files") == 0);
    GN_CHECK(__nss_configure_lookup("hosts", "files dns") == 0);
}

/* Replaces every function of p11-kit. GnuTLS calls them only for PKCS #11 tokens, which ghostnet never uses. */
void gn_static_no_pkcs11(void);
__attribute__((used)) void gn_static_no_pkcs11(void)
{
    (void)fputs("ghostnet: the static program does not support PKCS #11. Use the Debian package or the tarball\n",
                stderr);
    abort();
}
