# GnQuic.cmake - defines the targets gn_quic and gn_nghttp3. GnThird.cmake includes this file.
#
# A peer can crash the unpatched libraries before ngtcp2 1.27.1 and nghttp3 1.20.0, so a build uses the first of these:
#
#   1. The patched sources in the folder GN_QUIC_SOURCES, which are compiled into the library gn_quic_library.
#   2. The system's libraries, if they have at least those versions.
#   3. The patched sources, which scripts/quic_sources.sh downloads into the build folder.

if(NOT GN_NODE)
    gn_third(gn_quic)
    gn_third(gn_nghttp3)
    target_link_libraries(gn_quic INTERFACE gn_gnutls)
    return()
endif()

set(GN_QUIC_SOURCES "" CACHE PATH "A folder that scripts/quic_sources.sh has prepared. If empty, CMake finds or downloads the libraries")
set(quic_script ${PROJECT_SOURCE_DIR}/scripts/quic_sources.sh)
set(quic_download ${PROJECT_BINARY_DIR}/quic)

# gn_quic_is_current(FOLDER RESULT) sets RESULT to true if FOLDER was prepared with the current script and patches. An outdated
# folder would silently lack the latest patch. The checksums are those of quic_recipe in ./dev.
function(gn_quic_is_current folder result)
    file(GLOB patches CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/transport/quic/patches/*.patch)
    set(recipe "")
    foreach(file ${quic_script} ${patches})
        file(SHA256 ${file} checksum)
        list(APPEND recipe ${checksum})
        set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${file})
    endforeach()
    set(prepared "")
    if(EXISTS ${folder}/recipe)
        file(STRINGS ${folder}/recipe prepared)
        set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${folder}/recipe)
    endif()
    string(COMPARE EQUAL "${prepared}" "${recipe}" ${result})
    return(PROPAGATE ${result})
endfunction()

# gn_quic_download(FOLDER) prepares the patched sources in FOLDER, or stops the configuration.
function(gn_quic_download folder)
    message(STATUS "Downloading Debian's sources of ngtcp2 and nghttp3 into ${folder}")
    execute_process(COMMAND bash ${quic_script} ${folder} RESULT_VARIABLE status OUTPUT_VARIABLE log ERROR_VARIABLE log)
    if(NOT status EQUAL 0)
        message(NOTICE "${log}")
        message(FATAL_ERROR "Cannot download and patch the sources of ngtcp2 and nghttp3. Run 'scripts/quic_sources.sh FOLDER' on a "
            "machine with apt and a network, copy that folder to this machine, and add -DGN_QUIC_SOURCES=FOLDER. "
            "Alternatively, install ngtcp2 1.27.1 for GnuTLS and nghttp3 1.20.0, or later versions.")
    endif()
endfunction()

if(NOT GN_QUIC_SOURCES)
    set(quic_modules libngtcp2>=1.27.1 libngtcp2_crypto_gnutls>=1.27.1)
    set(http3_modules "")
    if(GN_HTTP3)
        set(http3_modules libnghttp3>=1.20.0)
    endif()
    pkg_check_modules(GN_PC_SAFE_QUIC QUIET ${quic_modules} ${http3_modules})
    if(GN_PC_SAFE_QUIC_FOUND)
        gn_third(gn_quic ${quic_modules})
        gn_third(gn_nghttp3 ${http3_modules})
        target_link_libraries(gn_quic INTERFACE gn_gnutls)
        return()
    endif()
    set(GN_QUIC_SOURCES ${quic_download})
endif()

gn_quic_is_current(${GN_QUIC_SOURCES} is_current)
if(GN_QUIC_SOURCES PATH_EQUAL quic_download)
    if(NOT is_current)
        gn_quic_download(${quic_download})
    endif()
    set_property(CACHE GN_QUIC_SOURCES PROPERTY VALUE ${quic_download}) # Some tests find the sources through the cache.
elseif(NOT EXISTS ${GN_QUIC_SOURCES}/recipe)
    message(FATAL_ERROR "Invalid GN_QUIC_SOURCES '${GN_QUIC_SOURCES}': expected a folder that scripts/quic_sources.sh has prepared.")
elseif(NOT is_current)
    message(FATAL_ERROR "${GN_QUIC_SOURCES} was prepared for another version of ghostnet. Run scripts/quic_sources.sh again.")
endif()

set(patterns ngtcp2/lib/*.c ngtcp2/crypto/shared.c ngtcp2/crypto/gnutls/gnutls.c)
if(GN_HTTP3)
    list(APPEND patterns nghttp3/lib/*.c nghttp3/lib/sfparse/sfparse.c)
endif()
list(TRANSFORM patterns PREPEND ${GN_QUIC_SOURCES}/)
file(GLOB sources CONFIGURE_DEPENDS ${patterns})
add_library(gn_quic_library STATIC ${sources})
target_link_libraries(gn_quic_library PRIVATE gn_flags gn_gnutls)
target_include_directories(gn_quic_library SYSTEM PUBLIC ${GN_QUIC_SOURCES}/include)
target_include_directories(gn_quic_library PRIVATE ${GN_QUIC_SOURCES}/ngtcp2/lib ${GN_QUIC_SOURCES}/ngtcp2/crypto)
# Without HAVE_EXPLICIT_BZERO, ngtcp2 does not erase its keys.
target_compile_definitions(gn_quic_library PRIVATE _GNU_SOURCE HAVE_ARPA_INET_H HAVE_NETINET_IN_H HAVE_UNISTD_H HAVE_ENDIAN_H
    HAVE_DECL_BE64TOH=1 HAVE_EXPLICIT_BZERO $<$<STREQUAL:${CMAKE_C_BYTE_ORDER},BIG_ENDIAN>:WORDS_BIGENDIAN>)
# The assertions stay, because a violated one would otherwise become undefined behaviour. Link-time optimisation would bypass
# the linker's option --wrap. A property of the sources takes precedence over gn_flags.
set_property(SOURCE ${sources} APPEND PROPERTY COMPILE_OPTIONS -w -UNDEBUG -fvisibility=hidden -fno-lto)
foreach(target gn_quic gn_nghttp3)
    gn_third(${target})
    target_link_libraries(${target} INTERFACE gn_quic_library)
endforeach()
target_link_libraries(gn_quic INTERFACE gn_gnutls)
