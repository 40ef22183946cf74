/* node/peer/version.c - reports the library's version. The build checks that the headers and CMakeLists.txt agree on
 * it. */
#include <ghostnet/ghostnet.h>

const char *gn_version(void)
{
    return GN_VERSION;
}
