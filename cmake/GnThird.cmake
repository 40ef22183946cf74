# GnThird.cmake - defines one INTERFACE target gn_<name> for each third-party library, so that no other file names a package.
#
# The minimum versions are those of Debian 12, the oldest that are tested. ./dev prints the same list on systems without apt.
# This file also handles the one difference between Debian 12 and 13, which is the name of the msgpack package.

find_package(PkgConfig REQUIRED)
find_package(Threads REQUIRED)

# All pkg-config modules and their linker flags. Programs that link libghostnet.a need them.
set(GN_MODULES "")
set(GN_LINKS -pthread)

# gn_third(TARGET MODULE...) defines TARGET from pkg-config modules, whose headers are treated as system headers.
# Each MODULE has the form NAME>=VERSION.
function(gn_third target)
    add_library(${target} INTERFACE)
    foreach(requirement IN LISTS ARGN)
        string(REGEX REPLACE ">=.*" "" module ${requirement})
        list(APPEND GN_MODULES ${module})
        pkg_check_modules(GN_PC_${module} REQUIRED IMPORTED_TARGET ${requirement})
        target_link_libraries(${target} INTERFACE PkgConfig::GN_PC_${module})
        list(APPEND GN_LINKS ${GN_PC_${module}_LDFLAGS})
    endforeach()
    set(GN_MODULES ${GN_MODULES} PARENT_SCOPE)
    set(GN_LINKS ${GN_LINKS} PARENT_SCOPE)
endfunction()

gn_third(gn_sodium libsodium>=1.0.18)
gn_third(gn_nettle nettle>=3.8)
gn_third(gn_gnutls gnutls>=3.7.9)
include(GnQuic)
gn_third(gn_uv libuv>=1.44 liburing>=2.3)
# The target of a disabled protocol is empty (see GnParts.cmake).
if(GN_HTTP2)
    gn_third(gn_nghttp2 libnghttp2>=1.52)
else()
    gn_third(gn_nghttp2)
endif()
gn_third(gn_zlib zlib>=1.2.13)
gn_third(gn_brotli libbrotlidec>=1.0.9 libbrotlienc>=1.0.9)
gn_third(gn_zstd libzstd>=1.5.4)
gn_third(gn_psl libpsl>=0.21)

# libunistring, on which GnuTLS and libpsl also depend, has no pkg-config file.
gn_third(gn_unistring)
find_path(GN_UNISTRING_INCLUDE unistr.h REQUIRED)
find_library(GN_UNISTRING_LIBRARY unistring REQUIRED)
target_include_directories(gn_unistring SYSTEM INTERFACE ${GN_UNISTRING_INCLUDE})
target_link_libraries(gn_unistring INTERFACE ${GN_UNISTRING_LIBRARY})
cmake_path(GET GN_UNISTRING_LIBRARY PARENT_PATH folder)
list(APPEND GN_LINKS -L${folder} -lunistring)

# Only the node needs the remaining libraries.
if(NOT GN_NODE)
    foreach(target gn_lmdb gn_jansson gn_qrencode gn_lua gn_portmap gn_msgpack)
        gn_third(${target})
    endforeach()
    return()
endif()
gn_third(gn_lmdb lmdb>=0.9.24)
if(GN_PC_lmdb_VERSION VERSION_GREATER_EQUAL 0.9.90)
    message(FATAL_ERROR "LMDB ${GN_PC_lmdb_VERSION} has an unsupported file format. Use a version from 0.9.24 to 0.9.89.")
endif()
gn_third(gn_jansson jansson>=2.14)
gn_third(gn_qrencode libqrencode>=4.1)
# Redis scripts are written for Lua 5.1. Later versions print numbers differently, so scripts would build other keys.
if(GN_SCRIPTS)
    gn_third(gn_lua lua5.1>=5.1.5)
else()
    gn_third(gn_lua)
endif()

# Port mapping: Debian's libnatpmp has no pkg-config file.
gn_third(gn_portmap miniupnpc>=2.2.4)
find_path(GN_NATPMP_INCLUDE natpmp.h REQUIRED)
find_library(GN_NATPMP_LIBRARY natpmp REQUIRED)
target_include_directories(gn_portmap SYSTEM INTERFACE ${GN_NATPMP_INCLUDE})
target_link_libraries(gn_portmap INTERFACE ${GN_NATPMP_LIBRARY})
target_link_libraries(gn_uv INTERFACE gn_portmap) # Only event loop code uses the port mapping libraries.

# pkg-config supplies only the name of the msgpack library and hints, because Debian 13's msgpack-c.pc contains relative paths.
pkg_search_module(GN_PC_MSGPACK REQUIRED msgpack-c>=4.0 msgpack>=4.0)
find_path(GN_MSGPACK_INCLUDE msgpack.h HINTS ${GN_PC_MSGPACK_INCLUDEDIR} ${GN_PC_MSGPACK_PREFIX}/include REQUIRED)
find_library(GN_MSGPACK_LIBRARY NAMES msgpack-c msgpackc HINTS ${GN_PC_MSGPACK_LIBDIR} ${GN_PC_MSGPACK_PREFIX}/lib REQUIRED)
add_library(gn_msgpack INTERFACE)
target_include_directories(gn_msgpack SYSTEM INTERFACE ${GN_MSGPACK_INCLUDE})
target_link_libraries(gn_msgpack INTERFACE ${GN_MSGPACK_LIBRARY})
foreach(library ${GN_NATPMP_LIBRARY} ${GN_MSGPACK_LIBRARY})
    cmake_path(GET library PARENT_PATH folder)
    list(APPEND GN_LINKS -L${folder})
endforeach()
list(APPEND GN_LINKS -lnatpmp -l${GN_PC_MSGPACK_LIBRARIES})
