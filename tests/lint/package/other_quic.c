/* other_quic.c - is linked beside libghostnet.a, and aborts the program unless the calls reach the system's ngtcp2. */
#include <dlfcn.h>
#include <ngtcp2/ngtcp2.h>
#include <stdlib.h>
#include <string.h>

__attribute__((constructor)) static void check_library(void)
{
    const ngtcp2_info *info = ngtcp2_version(0);
    Dl_info place;

    if (info->version_num != NGTCP2_VERSION_NUM || !dladdr(info, &place) || !strstr(place.dli_fname, "libngtcp2.so"))
        abort();
}
