# GnThird.cmake - defines one INTERFACE target gn_<name> for each third-party library, so that no other file names a package.
#
# This file also handles the one difference between Debian 12 and 13, which is the name of the msgpack package.

find_package(PkgConfig REQUIRED)
find_package(Threads REQUIRED)

# All pkg-config modules and their linker flags. Programs that link libghostnet.a need them.
set(GN_MODULES "")
set(GN_LINKS -pthread)

# gn_third(TARGET MODULE...) defines TARGET from pkg-config modules, whose headers are treated as system headers.
function(gn_third target)
    add_library(${target} INTERFACE)
    foreach(module IN LISTS ARGN)
        pkg_check_modules(GN_PC_${module} REQUIRED IMPORTED_TARGET ${module})
        target_link_libraries(${target} INTERFACE PkgConfig::GN_PC_${module})
        list(APPEND GN_LINKS ${GN_PC_${module}_LDFLAGS})
    endforeach()
    set(GN_MODULES ${GN_MODULES} ${ARGN} PARENT_SCOPE)
    set(GN_LINKS ${GN_LINKS} PARENT_SCOPE)
endfunction()

gn_third(gn_sodium libsodium)
gn_third(gn_lmdb lmdb)
gn_third(gn_nettle nettle)
gn_third(gn_quic libngtcp2 libngtcp2_crypto_gnutls gnutls)
gn_third(gn_uv libuv liburing)
gn_third(gn_jansson jansson)
foreach(n 2 3)
    if(GN_HTTP${n})
        gn_third(gn_nghttp${n} libnghttp${n})
    else()
        gn_third(gn_nghttp${n}) # The target is empty if the protocol is disabled (see GnParts.cmake).
    endif()
endforeach()
gn_third(gn_zlib zlib)
gn_third(gn_brotli libbrotlidec libbrotlienc)
gn_third(gn_zstd libzstd)
gn_third(gn_psl libpsl)

# Port mapping: Debian's libnatpmp has no pkg-config file.
gn_third(gn_portmap miniupnpc)
find_path(GN_NATPMP_INCLUDE natpmp.h REQUIRED)
find_library(GN_NATPMP_LIBRARY natpmp REQUIRED)
target_include_directories(gn_portmap SYSTEM INTERFACE ${GN_NATPMP_INCLUDE})
target_link_libraries(gn_portmap INTERFACE ${GN_NATPMP_LIBRARY})
target_link_libraries(gn_uv INTERFACE gn_portmap) # Only event loop code uses the port mapping libraries.

# pkg-config supplies only the name of the msgpack library, because Debian 13's msgpack-c.pc contains relative paths.
pkg_search_module(GN_PC_MSGPACK REQUIRED msgpack-c msgpack)
find_path(GN_MSGPACK_INCLUDE msgpack.h REQUIRED)
find_library(GN_MSGPACK_LIBRARY NAMES msgpack-c msgpackc REQUIRED)
add_library(gn_msgpack INTERFACE)
target_include_directories(gn_msgpack SYSTEM INTERFACE ${GN_MSGPACK_INCLUDE})
target_link_libraries(gn_msgpack INTERFACE ${GN_MSGPACK_LIBRARY})
list(APPEND GN_LINKS -lnatpmp -l${GN_PC_MSGPACK_LIBRARIES})
