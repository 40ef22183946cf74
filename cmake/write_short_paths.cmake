# write_short_paths.cmake - writes a forwarding header into HEADERS/short_paths for each header that is installed in HEADERS.
#
# Programs of earlier releases include <peer.h> or "base/id.h". HEADERS itself must not be on the include path, because its util.h
# and types.h would hide other headers with those names. A forwarding header therefore prefers any other header of its name.
# The compiler's option -idirafter has the same effect, but Go refuses that option, and CMake's pkg_check_modules drops it.

cmake_policy(VERSION 3.25)
get_filename_component(installed "$ENV{DESTDIR}${HEADERS}" ABSOLUTE)
file(GLOB_RECURSE paths RELATIVE ${installed} ${installed}/*.h)
list(FILTER paths EXCLUDE REGEX "^short_paths/")
foreach(path IN LISTS paths)
    string(REGEX REPLACE "[^/]+" ".." up ${path})
    file(CONFIGURE OUTPUT ${installed}/short_paths/${path} @ONLY CONTENT [[
/* This path is deprecated. New programs should include <ghostnet/ghostnet.h>. */
#if __has_include_next(<@path@>)
#pragma GCC system_header
#include_next <@path@>
#else
#include "@up@/@path@"
#endif
]])
    list(APPEND CMAKE_INSTALL_MANIFEST_FILES ${HEADERS}/short_paths/${path} ${HEADERS}/${path})
endforeach()
list(REMOVE_DUPLICATES CMAKE_INSTALL_MANIFEST_FILES)
