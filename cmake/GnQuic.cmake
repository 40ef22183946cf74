# GnQuic.cmake - defines the targets gn_quic and gn_nghttp3. GnThird.cmake includes this file.
#
# If GN_QUIC_SOURCES is set, ngtcp2 and nghttp3 are compiled from that folder into the library gn_quic_library. Otherwise,
# the system's libraries are used. CMake never downloads anything.

if(NOT GN_NODE)
    gn_third(gn_quic)
    gn_third(gn_nghttp3)
    target_link_libraries(gn_quic INTERFACE gn_gnutls)
    return()
endif()

set(GN_QUIC_SOURCES "" CACHE PATH "The folder of scripts/quic_sources.sh. If empty, the system's ngtcp2 and nghttp3 are used")
if(NOT GN_QUIC_SOURCES)
    gn_third(gn_quic libngtcp2>=0.12.1 libngtcp2_crypto_gnutls>=0.12.1)
    if(GN_HTTP3)
        gn_third(gn_nghttp3 libnghttp3>=0.8)
    else()
        gn_third(gn_nghttp3)
    endif()
    message(WARNING "This build uses the system's ngtcp2 ${GN_PC_libngtcp2_VERSION}, through which a peer can crash the process. "
        "To compile a patched copy instead, run '${PROJECT_SOURCE_DIR}/scripts/quic_sources.sh FOLDER', and add -DGN_QUIC_SOURCES=FOLDER.")
else()
    if(NOT EXISTS ${GN_QUIC_SOURCES}/recipe)
        message(FATAL_ERROR "Invalid GN_QUIC_SOURCES '${GN_QUIC_SOURCES}': expected a folder that scripts/quic_sources.sh has prepared.")
    endif()
    # The same checksum as quic_recipe in ./dev. An outdated folder would silently lack the latest patch.
    file(GLOB patches CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/transport/quic/patches/*.patch)
    set(recipe "")
    foreach(file ${PROJECT_SOURCE_DIR}/scripts/quic_sources.sh ${patches})
        file(SHA256 ${file} checksum)
        list(APPEND recipe ${checksum})
        set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${file})
    endforeach()
    file(STRINGS ${GN_QUIC_SOURCES}/recipe prepared)
    if(NOT prepared STREQUAL recipe)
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
endif()
target_link_libraries(gn_quic INTERFACE gn_gnutls)
