# GnStatic.cmake - links ghostnet-static from Debian 13's archives. scripts/static.sh prepares the folder GN_STATIC_SYSROOT.

if(NOT GN_STATIC_SYSROOT)
    return()
endif()
set(archives ${GN_STATIC_SYSROOT}/usr/lib/${CMAKE_LIBRARY_ARCHITECTURE})
if(GN_LTO) # This build has no program that is linked without LTO.
    target_compile_options(gn_flags INTERFACE -fno-fat-lto-objects)
endif()

# These options keep the program within its size limit. No function of the program unwinds the stack, and the code of the
# command line is not on a hot path.
target_compile_options(gn_cli PRIVATE -Os)
target_compile_options(gn_flags INTERFACE -fno-asynchronous-unwind-tables -fno-unwind-tables -ffunction-sections -fdata-sections)

# Debian has no archive of libqrencode, so the library is compiled from Debian's source.
file(GLOB sources ${GN_STATIC_SYSROOT}/qrencode/*.c)
list(FILTER sources EXCLUDE REGEX "/qrenc\\.c$")
add_library(qrencode STATIC ${sources})
target_link_libraries(qrencode PRIVATE gn_flags)
target_compile_options(qrencode PRIVATE -w)
string(REGEX MATCH "^([0-9]+)\\.([0-9]+)\\.([0-9]+)" version ${GN_PC_libqrencode_VERSION})
target_compile_definitions(qrencode PRIVATE _GNU_SOURCE STATIC_IN_RELEASE=static HAVE_STRDUP HAVE_LIBPTHREAD VERSION="${version}"
    MAJOR_VERSION=${CMAKE_MATCH_1} MINOR_VERSION=${CMAKE_MATCH_2} MICRO_VERSION=${CMAKE_MATCH_3})

# Debian has no archive of p11-kit either. See packaging/static.c.
execute_process(COMMAND ${CMAKE_NM} -u ${archives}/libgnutls.a OUTPUT_VARIABLE symbols ERROR_QUIET COMMAND_ERROR_IS_FATAL ANY)
string(REGEX MATCHALL "p11_kit_[a-z0-9_]+" pkcs11 "${symbols}")
list(REMOVE_DUPLICATES pkcs11)
list(TRANSFORM pkcs11 REPLACE ".+" "LINKER:--defsym=\\0=gn_static_no_pkcs11")

# The folders are linked as files, because their targets would add the shared libraries.
list(TRANSFORM GN_FOLDERS REPLACE ".+" "$<TARGET_FILE:gn_\\0>" OUTPUT_VARIABLE folders)
list(REVERSE folders)

add_executable(ghostnet-static cli/main.c packaging/static.c)
add_dependencies(ghostnet-static ghostnet_commit gn_cli)
target_compile_definitions(ghostnet-static PRIVATE _GNU_SOURCE)
target_include_directories(ghostnet-static PRIVATE ${PROJECT_BINARY_DIR}/commit)
target_link_libraries(ghostnet-static PRIVATE gn_flags ${folders} $<TARGET_FILE:gn_quic_library> qrencode
    lua5.1 jansson msgpack-c lmdb gnutls hogweed nettle gmp tasn1 nghttp2
    brotlidec brotlienc brotlicommon zstd z psl idn2 unistring uv uring miniupnpc natpmp sodium m)
# With -B, the compiler prefers these archives and startup files to those of the build machine. CMake must not add -pie.
set_property(TARGET ghostnet-static PROPERTY POSITION_INDEPENDENT_CODE)
target_compile_options(ghostnet-static PRIVATE -fPIE)
target_link_options(ghostnet-static PRIVATE -static-pie -B${archives} ${pkcs11}
    LINKER:--gc-sections,-Map=ghostnet-static.map)
gn_link_options_if_supported(ghostnet-static PRIVATE -Wl,-z,pack-relative-relocs) # This option saves 350 kB on amd64.
gn_link_options_if_supported(ghostnet-static PRIVATE -fno-link-libatomic) # GCC would add an unused archive from outside the sysroot.
